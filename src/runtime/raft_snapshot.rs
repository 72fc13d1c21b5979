//! Finds and corrects a member's raft snapshots. etcd writes these files itself, and their names contain their raft index.

use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use super::response::run_script_with_input;
use crate::host::{Command, Host};
use crate::observe::snap_file::RaftSnapshotFile;
use crate::runtime::response::run_script;
use crate::runtime::service::MARGIN;
use crate::runtime::{RuntimeError, Site, scripts};
use crate::units::{RaftIndex, Sha256};

/// The timeout for listing one directory and scanning one file in it.
const SCAN_TIMEOUT: Duration = Duration::from_secs(60);

/// The newest raft snapshot of a member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RaftSnapshot {
    pub index: RaftIndex,
    /// The first v2 key or directory in the snapshot, whether or not the member serves the v2 API.
    pub v2_key: Option<String>,
}

/// Returns the member's newest raft snapshot, or `None` if it has never taken one.
pub async fn newest_raft_snapshot(host: &Host, site: &Site) -> Result<Option<RaftSnapshot>, RuntimeError> {
    let response = run_script(host, scripts::NEWEST_SNAP, &[&site.data_dir], SCAN_TIMEOUT).await?;
    let index = response.get("snap").and_then(RaftIndex::of_snap_file);
    Ok(index.map(|index| RaftSnapshot { index, v2_key: response.get("v2-keys").map(str::to_owned) }))
}

/// Gives raft the listed members in the newest snapshot of a stopped member. Returns where the old file is kept, or `None` if
/// it had them already.
pub(super) async fn correct_raft_snapshot(host: &Host, site: &Site, run: &str) -> Result<Option<String>, RuntimeError> {
    let data = site.data_dir.as_str();
    let response = run_script(host, scripts::NEWEST_SNAP, &[data], SCAN_TIMEOUT).await?;
    let Some(name) = response.get("snap") else { return Ok(None) };
    let path = format!("{data}/member/snap/{name}");
    let old = host.run(&Command::read_file(&path)).await?.stdout;
    let file =
        RaftSnapshotFile::parse(&old).ok_or_else(|| response.malformed(&format!("{path} cannot be read"), ""))?;
    if !file.members().are_stale() {
        return Ok(None);
    }
    let new = file.corrected();
    let args = [data, name, &Sha256::of(&old).to_string(), &Sha256::of(&new).to_string(), run];
    run_script_with_input(host, scripts::REPLACE_SNAP, &args, BASE64_STANDARD.encode(new).as_bytes(), MARGIN).await?;
    Ok(Some(format!("{data}/member/{name}.quorate-{run}")))
}
