//! Finds a member's raft snapshots. etcd writes these files itself, and their names contain their raft index.

use std::time::Duration;

use crate::runtime::prelude::*;
use crate::units::RaftIndex;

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
