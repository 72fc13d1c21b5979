//! Restores a backup next to a member's data directory while the member is still running. The result,
//! `DATA.quorate-in-ID`, has the owner, mode and label of `DATA` and can replace it.

use std::path::Path;
use std::time::Duration;

use crate::host::Host;
use crate::runtime::data_swap::check_id;
use crate::runtime::response::run_script;
use crate::runtime::{RuntimeError, Site, scripts};
use crate::site::{check_path, room_for_restore};
use crate::units::{Bytes, MemberName, Sha256};

/// The timeout for checking the current state.
const CHECK_TIMEOUT: Duration = Duration::from_secs(60);

/// The base timeout of a restore, and the rate at which its size adds to that.
const BASE_TIMEOUT: Duration = Duration::from_secs(120);
const BYTES_PER_SECOND: u64 = 4 * 1024 * 1024;

/// A request to restore one member's data.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RestoreRequest<'a> {
    /// The ID of the run, which is used in the names of the new files.
    pub id: &'a str,
    /// The member's account, which gets the data unless it can write to the present directory.
    pub user: Option<&'a str>,
    pub from: RestoreFrom<'a>,
    /// The file on the controller to send.
    pub file: &'a Path,
    pub size: Bytes,
    /// The digest of the file. For a snapshot, the one at its end saves the host a pass.
    pub sha256: Sha256,
}

/// The type of the file that is sent, and how it is restored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RestoreFrom<'a> {
    /// A v3 snapshot, which is restored on the host with a tool from the release.
    Snapshot {
        tool: &'a str,
        identity: Identity<'a>,
        unsupported_arch: Option<&'a str>,
        /// The tool's `--bump-revision`, which is used with `--mark-compacted`.
        bump_revision: Option<u64>,
    },
    /// A packed data directory, which only needs to be unpacked.
    DataDir,
}

/// The member's identity in the restored cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity<'a> {
    pub name: &'a MemberName,
    /// All members with their peer URLs.
    pub initial_cluster: &'a [(MemberName, Vec<String>)],
    pub token: &'a str,
}

/// The staged result of a restore.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StagedRestore {
    pub path: String,
    pub size: Bytes,
    /// Unrelated files and directories in the data directory that are too large to carry over.
    pub left: Vec<String>,
    /// Whether an earlier attempt of the same run had already staged it completely.
    pub already: bool,
}

/// Sends the backup and restores it next to the member's data directory. It is safe to repeat.
pub async fn restore_beside(
    host: &Host,
    site: &Site,
    request: &RestoreRequest<'_>,
    progress: &(dyn Fn(Bytes) + Send + Sync),
) -> Result<StagedRestore, RuntimeError> {
    let id = check_id(request.id)?;
    let user = request.user.unwrap_or_default();
    let wal = site.wal_dir.as_deref().unwrap_or_default();
    let need = (room_for_restore(request.size).0 / 1024).to_string();
    let room = run_script(host, scripts::RESTORE_DIR, &[&site.data_dir, wal, id, &need, user], CHECK_TIMEOUT).await?;
    if room.require("state")? != "already" {
        let dir = check_path("directory", room.require("room")?)?;
        match request.from {
            RestoreFrom::Snapshot { .. } => {
                host.send_snapshot(request.file, &format!("{dir}/snapshot.db"), request.sha256, progress).await?;
            }
            RestoreFrom::DataDir => {
                host.send_file(request.file, &format!("{dir}/data.tar.gz"), 0o600, request.sha256, progress).await?;
            }
        }
    }
    let deadline = BASE_TIMEOUT + Duration::from_secs(request.size.0 / BYTES_PER_SECOND);
    let response = match &request.from {
        RestoreFrom::Snapshot { tool, identity, unsupported_arch, bump_revision } => {
            let tool = check_path("tool", tool)?;
            let (initial, own) = identity.as_options()?;
            let arch = unsupported_arch.unwrap_or_default();
            let name = identity.name.as_str();
            let bump = bump_revision.map(|bump| bump.to_string()).unwrap_or_default();
            let args =
                [site.data_dir.as_str(), wal, id, user, &tool, name, &initial, identity.token, &own, arch, &bump];
            run_script(host, scripts::RESTORE_SNAPSHOT, &args, deadline).await?
        }
        RestoreFrom::DataDir => {
            run_script(host, scripts::UNPACK_DATA, &[&site.data_dir, wal, id, user], deadline).await?
        }
    };
    Ok(StagedRestore {
        path: response.require("path")?.to_owned(),
        size: Bytes(response.require_number::<u64>("size")?.saturating_mul(1024)),
        left: response.texts("left"),
        already: response.require("state")? == "already",
    })
}

impl Identity<'_> {
    /// Returns the values of `--initial-cluster` and of the member's `--initial-advertise-peer-urls`.
    fn as_options(&self) -> Result<(String, String), RuntimeError> {
        let mut initial = Vec::new();
        let mut own = Vec::new();
        for (name, urls) in self.initial_cluster {
            for url in urls {
                let plain = url.contains("://") && !url.contains([',', '=']) && !url.chars().any(char::is_control);
                if !plain {
                    return Err(RuntimeError::invalid("peer URL", url, "is not a plain URL"));
                }
                initial.push(format!("{name}={url}"));
            }
            if name == self.name {
                own.clone_from(urls);
            }
        }
        if own.is_empty() {
            let value = self.name.to_string();
            return Err(RuntimeError::Value { what: "member", value, rule: "has no peer URL" });
        }
        Ok((initial.join(","), own.join(",")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_is_named_with_all_its_peers() {
        let name = |text: &str| text.parse::<MemberName>().unwrap();
        let peers = vec![
            (name("m1"), vec!["http://10.0.0.11:2380".to_owned(), "http://10.1.0.11:2380".to_owned()]),
            (name("m2"), vec!["http://10.0.0.12:2380".to_owned()]),
        ];
        let m1 = name("m1");
        let (initial, own) = Identity { name: &m1, initial_cluster: &peers, token: "t" }.as_options().unwrap();
        assert_eq!(initial, "m1=http://10.0.0.11:2380,m1=http://10.1.0.11:2380,m2=http://10.0.0.12:2380");
        assert_eq!(own, "http://10.0.0.11:2380,http://10.1.0.11:2380");
        let unknown = name("m9");
        assert!(Identity { name: &unknown, initial_cluster: &peers, token: "t" }.as_options().is_err());
        for bad in ["10.0.0.1:2380", "http://a,b=http://c", "http://a\nb"] {
            let peers = vec![(name("m1"), vec![bad.to_owned()])];
            assert!(Identity { name: &m1, initial_cluster: &peers, token: "t" }.as_options().is_err(), "{bad:?}");
        }
    }

    #[test]
    fn ids_cannot_escape_the_directory() {
        for bad in ["", "../x", "a b", "a/b", &"x".repeat(65)] {
            assert!(check_id(bad).is_err(), "{bad:?}");
        }
        assert!(check_id("20261121T120000Z-0a1b2c3d").is_ok());
    }
}
