//! A member's location on its host, and where quorate stores releases there.

use crate::spec::model::Runtime;
use crate::units::Version;

use super::error::RuntimeError;
use super::layout;

/// The maximum path length: PATH_MAX minus the suffixes that this module adds.
const MAX_PATH_BYTES: usize = 3800;

/// What every operation needs to know about a member on its host. All paths are absolute.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Site {
    pub service: Service,
    /// The binary that is started.
    pub binary: String,
    pub data_dir: String,
    /// A dedicated WAL directory outside the data directory.
    pub wal_dir: Option<String>,
}

/// What runs the member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Service {
    /// The unit name, including `.service`.
    Systemd { unit: String },
    /// The member's directory.
    Process { dir: String },
    /// The kubelet. The site's `binary` is the manifest.
    StaticPod { image: super::ImageSite },
    /// Docker or podman.
    Container { container: super::ContainerSite },
}

/// Returns the directory in which quorate stores releases on a host.
pub fn store_dir(runtime: &Runtime) -> Result<String, RuntimeError> {
    layout(runtime).store_dir()
}

/// Returns the path at which a release's program is staged: `STORE/VERSION/etcd`.
#[must_use]
pub fn staged_path(store: &str, version: &Version, program: &str) -> String {
    format!("{store}/{version}/{program}")
}

/// Checks that a path is safe to pass to a script (absolute, normalized and on one line), and returns it without a
/// trailing slash.
pub(super) fn check_path(what: &'static str, path: &str) -> Result<String, RuntimeError> {
    let invalid = |rule| Err(RuntimeError::Value { what, value: path.chars().take(200).collect(), rule });
    let path_trimmed = path.trim_end_matches('/');
    if !path.starts_with('/') {
        invalid("is not an absolute path")
    } else if path_trimmed.is_empty() {
        invalid("is the root of the file system")
    } else if path.len() > MAX_PATH_BYTES {
        invalid("is too long for a path")
    } else if path.chars().any(char::is_control) {
        invalid("contains a control character")
    } else if path.split('/').any(|part| part == "..") {
        invalid("contains \"..\"")
    } else {
        Ok(path_trimmed.to_owned())
    }
}

pub(super) fn check_unit(unit: &str) -> Result<&str, RuntimeError> {
    let good = |c: char| c.is_ascii_alphanumeric() || "-_.@:\\".contains(c);
    if unit.ends_with(".service")
        && unit.len() <= 255
        && unit.chars().all(good)
        && unit.starts_with(|c: char| c.is_ascii_alphanumeric())
    {
        return Ok(unit);
    }
    let value = unit.chars().take(200).collect();
    Err(RuntimeError::Value {
        what: "unit",
        value,
        rule: "is not a valid service name: use letters, digits and -_.@:, followed by .service",
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::spec::model::Process;

    #[test]
    fn paths_must_be_absolute_normalized_and_on_one_line() {
        assert_eq!(check_path("x", "/var/lib/etcd//").unwrap(), "/var/lib/etcd");
        for bad in
            ["", "/", "//", "a", "./a", "/a/../b", "/a\nb", "/a\0", "/\u{1b}[1m", &format!("/{}", "x".repeat(9000))]
        {
            assert!(check_path("x", bad).is_err(), "{bad:?}");
        }
    }

    #[test]
    fn units_are_plain_service_names() {
        for good in ["etcd.service", "etcd@m1.service", "etcd-a_b.service"] {
            assert!(check_unit(good).is_ok(), "{good}");
        }
        for bad in ["etcd", "-x.service", "a b.service", "../x.service", "a/b.service", "$(x).service", ".service"] {
            assert!(check_unit(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn a_process_member_has_a_directory_with_its_name() {
        let process = Process { dir: "/srv/etcd/".into() };
        let site = Site::process(&process, &"m1".parse().unwrap(), None, None).unwrap();
        assert_eq!((site.binary.as_str(), site.data_dir.as_str()), ("/srv/etcd/m1/etcd", "/srv/etcd/m1/data"));
        let store = store_dir(&Runtime::Process(process)).unwrap();
        assert_eq!(staged_path(&store, &Version::new(3, 2, 32), "etcd"), "/srv/etcd/.quorate/3.2.32/etcd");
    }
}
