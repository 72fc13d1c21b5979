//! A member's place on its host: its paths and service, the files that create it, and what quorate leaves there. Pure,
//! so that the planner decides them and `runtime` only writes them.

mod container;
mod create_spec;
mod layout;
mod leftover;
mod manifest;
pub(crate) mod moves;
mod trial;
mod unit;

pub(crate) use container::{mounts as container_mounts, render_container_unit};
pub(crate) use create_spec::{CopiedFile, CopiedService, CreateSpec, UnitTemplate, member_args};
#[cfg(test)]
pub(crate) use layout::Layout;
#[cfg(test)]
pub(crate) use layout::systemd_site;
pub(crate) use layout::{KnownPaths, layout};
pub use leftover::{Leftover, LeftoverKind};
pub(crate) use manifest::render_manifest;
pub use trial::{Trial, TrialProgram};
pub(crate) use unit::{Templates, UNIT_TEMPLATE_FILE, check_user, render_unit, systemd_quote};

use crate::facts::inventory::{ContainerFacts, Engine};
use crate::facts::settings::SettingsKind;
use crate::units::{Bytes, Fix, Hinted, Version};

#[derive(Debug, thiserror::Error)]
pub(crate) enum SiteError {
    /// A value that is unsafe to use in a script, a path or a unit file.
    #[error("{what} {value:?} {rule}")]
    Value { what: &'static str, value: String, rule: &'static str },
    #[error("template {name}: {reason}")]
    Template { name: String, reason: String },
}

impl Hinted for SiteError {
    fn fixes(&self) -> Vec<Fix> {
        let hint = "fix the template, or remove it to use the built-in one";
        Vec::from_iter(matches!(self, Self::Template { .. }).then(|| hint.into()))
    }
}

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
#[expect(clippy::large_enum_variant, reason = "there is only one for each member")]
pub enum Service {
    /// The unit name, including `.service`.
    Systemd { unit: String },
    /// The member's directory.
    Process { dir: String },
    /// The kubelet. The site's `binary` is the manifest.
    StaticPod { image: ImageSite },
    /// Docker or podman.
    Container { container: ContainerSite },
    /// The controller of a StatefulSet. The host is a helper pod.
    StatefulSet { image: ImageSite },
    /// Another tool.
    External,
}

/// Returns the path at which a release's program is staged: `STORE/VERSION/etcd`.
pub fn staged_path(store: &str, version: &Version, program: &str) -> String {
    format!("{store}/{version}/{program}")
}

/// Checks that a path is safe to pass to a script (absolute, normalized and on one line), and returns it without a
/// trailing slash.
pub(crate) fn check_path(what: &'static str, path: &str) -> Result<String, SiteError> {
    let invalid = |rule| Err(SiteError::Value { what, value: path.chars().take(200).collect(), rule });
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

pub(crate) fn check_unit(unit: &str) -> Result<&str, SiteError> {
    let good = |c: char| c.is_ascii_alphanumeric() || "-_.@:\\".contains(c);
    if unit.ends_with(".service")
        && unit.len() <= 255
        && unit.chars().all(good)
        && unit.starts_with(|c: char| c.is_ascii_alphanumeric())
    {
        return Ok(unit);
    }
    let value = unit.chars().take(200).collect();
    Err(SiteError::Value {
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
        let site = process.site(&"m1".parse().unwrap(), KnownPaths::default()).unwrap();
        assert_eq!((site.binary.as_str(), site.data_dir.as_str()), ("/srv/etcd/m1/etcd", "/srv/etcd/m1/data"));
        let store = process.store_dir().unwrap();
        assert_eq!(staged_path(&store, &Version::new(3, 2, 32), "etcd"), "/srv/etcd/.quorate/3.2.32/etcd");
    }
}

/// What is needed to change a member's image.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ImageSite {
    pub(crate) engine: Engine,
    pub(crate) store: String,
    pub(crate) file_kind: SettingsKind,
    /// The image that the member's file named when it was observed.
    pub(crate) observed: Option<String>,
    /// The service whose image it is, and the file with the project's variables, if the file is a Compose file.
    pub(crate) service: Option<String>,
    pub(crate) env_file: Option<String>,
}

impl ImageSite {
    pub(crate) fn new(store: String, facts: &ContainerFacts) -> Self {
        let ContainerFacts { engine, file_kind, image, name: service, env_file, .. } = facts.clone();
        Self { engine, store, file_kind, observed: Some(image), service, env_file }
    }

    fn unobserved(store: String, engine: Engine, file_kind: SettingsKind) -> Self {
        Self { engine, store, file_kind, observed: None, service: None, env_file: None }
    }
}

/// What is needed to stop and start a container. The site's `binary` is the file that names its image.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ContainerSite {
    /// Quorate has created its unit.
    pub(crate) is_managed: bool,
    pub(crate) image: ImageSite,
    pub(crate) unit: Option<String>,
    pub(crate) compose_file: Option<String>,
    /// The container's name, or its Compose service.
    pub(crate) name: Option<String>,
    pub(crate) facts: Option<ContainerFacts>,
}

/// The disk space that etcd allocates at its first start, whatever the data: the current WAL file and the next one.
pub const FIRST_LOG: Bytes = Bytes::mebi(2 * 64);

/// Returns the disk space that a restore of this size needs next to the data directory: the restored data, the packed
/// file or the trial copy beside it, and what etcd allocates at startup.
#[must_use]
pub fn room_for_restore(size: Bytes) -> Bytes {
    Bytes(size.0.saturating_mul(2).saturating_add(FIRST_LOG.0))
}
