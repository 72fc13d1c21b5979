//! Restores a backup next to a member's data directory while the member is still running. The result,
//! `DATA.quorate-in-ID`, has the owner, mode and label of `DATA` and can replace it.

use std::path::Path;
use std::time::Duration;

use crate::host::Host;
use crate::runtime::data_swap::check_id;
use crate::runtime::response::run_script;
use crate::runtime::{RuntimeError, Site, scripts};
use crate::site::{check_path, room_for_restore};
use crate::units::{Bytes, Sha256};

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
    pub from: RestoreFrom,
    /// The file on the controller to send.
    pub file: &'a Path,
    pub size: Bytes,
    /// The digest of the file. For a snapshot, it is the one at its end.
    pub sha256: Sha256,
}

/// The type of the file that is sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RestoreFrom {
    /// A v3 snapshot. It becomes the database of a draft, which a [patch](super::data_patch) completes.
    Snapshot,
    /// A packed data directory, which only needs to be unpacked.
    DataDir,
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
    let digest = if request.from == RestoreFrom::Snapshot { request.sha256.to_string() } else { String::new() };
    let room =
        run_script(host, scripts::RESTORE_DIR, &[&site.data_dir, wal, id, &need, user, &digest], CHECK_TIMEOUT).await?;
    if room.require("state")? != "already" {
        let dir = check_path("directory", room.require("room")?)?;
        match request.from {
            RestoreFrom::Snapshot => {
                host.send_snapshot(request.file, &format!("{dir}/snapshot.db"), request.sha256, progress).await?;
            }
            RestoreFrom::DataDir => {
                host.send_file(request.file, &format!("{dir}/data.tar.gz"), 0o600, request.sha256, progress).await?;
            }
        }
    }
    let deadline = BASE_TIMEOUT + Duration::from_secs(request.size.0 / BYTES_PER_SECOND);
    let script = match request.from {
        RestoreFrom::Snapshot => scripts::STAGE_SNAPSHOT,
        RestoreFrom::DataDir => scripts::UNPACK_DATA,
    };
    let response = run_script(host, script, &[&site.data_dir, wal, id, user, &digest], deadline).await?;
    Ok(StagedRestore {
        path: response.require("path")?.to_owned(),
        size: Bytes(response.require_number::<u64>("size")?.saturating_mul(1024)),
        left: response.texts("left"),
        already: response.require("state")? == "already",
    })
}
