//! A rollback point is a copy of a member's data directory, taken when the member was stopped and kept next to it on
//! the same disk. Restoring all members' points together, and starting them in the one safe order, rolls back a
//! cluster.

use std::collections::BTreeSet;
use std::time::Duration;

use super::copy_progress::{CopyProgress, while_copying};
use super::data_swap::{RENAME_DEADLINE, check_id};
use super::response::{Response, ScriptCall};
use crate::host::Host;
use crate::runtime::response::run_script;
use crate::runtime::{RuntimeError, Site, scripts};
use crate::site::check_path;
use crate::units::{Bytes, ClusterId, MemberId, MemberName, RaftIndex, Timestamp, Version};

/// The timeout for flushing a large copy to a slow disk.
pub const FLUSH_DEADLINE: Duration = Duration::from_secs(1800);

/// The metadata of a rollback point that is to be taken.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CopyRequest {
    pub member: MemberName,
    /// The ID of the run that takes it.
    pub run: String,
    /// The version that the member has run until now.
    pub version: Version,
    pub raft_index: Option<RaftIndex>,
    /// The member's cluster. A point is restored only together with points of the same cluster.
    pub cluster_id: Option<ClusterId>,
    pub member_id: Option<MemberId>,
    /// The IDs of all members of the cluster at that time. The point of a member that had already been removed is never
    /// restored with the others.
    pub listed: BTreeSet<MemberId>,
    /// The member's peer URLs, where its peers would look for it after a rollback.
    pub peer_urls: Vec<String>,
    /// The time in RFC 3339 format (UTC), for display.
    pub taken_at: Timestamp,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RollbackPoint {
    /// `DATA.quorate-RUN-vVERSION`. Its marker file has the same name plus `.json`.
    pub path: String,
    pub wal_path: Option<String>,
    pub size: Bytes,
    /// False if this run had already made an identical copy.
    pub copied: bool,
}

impl CopyRequest {
    /// Returns the suffix that follows `.quorate-` in the name of the copy.
    fn suffix(&self) -> Result<String, RuntimeError> {
        Ok(format!("{}-v{}", super::data_swap::check_id(&self.run)?, self.version))
    }

    /// Returns the contents of the marker file. The script adds the number of WAL and snapshot files in the copy.
    fn note(&self) -> String {
        serde_json::json!({
            "format": 1,
            "member": self.member,
            "run": self.run,
            "version": self.version,
            "taken_at": self.taken_at,
            "raft_index": self.raft_index,
            "cluster_id": self.cluster_id,
            "member_id": self.member_id,
            "listed": self.listed,
            "peer_urls": self.peer_urls,
        })
        .to_string()
    }
}

/// Copies a stopped member's data, preserving owner, modes, times and attributes, and sharing blocks if the file system
/// can. Refuses if a process has the data open. An identical copy from the same run is reused, and one that is older
/// than the data is made again. The copy is not flushed: see [`flush_rollback_point`].
pub async fn copy_data_dir(
    host: &Host,
    site: &Site,
    request: &CopyRequest,
    deadline: Duration,
    progress: CopyProgress<'_>,
) -> Result<RollbackPoint, RuntimeError> {
    let call = copy_call(site, request, deadline)?;
    let dirs: Vec<&str> = std::iter::once(site.data_dir.as_str()).chain(site.wal_dir.as_deref()).collect();
    copied(&while_copying(host, &dirs, &request.suffix()?, progress, call.run(host)).await?)
}

pub(super) fn copy_call(site: &Site, request: &CopyRequest, deadline: Duration) -> Result<ScriptCall, RuntimeError> {
    let wal = site.wal_dir.as_deref().unwrap_or_default();
    Ok(ScriptCall::new(scripts::COPY_DATA, &[&site.data_dir, wal, &request.suffix()?, &request.note()], deadline))
}

pub(super) fn copied(response: &Response) -> Result<RollbackPoint, RuntimeError> {
    Ok(RollbackPoint {
        path: response.require("path")?.to_owned(),
        wal_path: response.get("wal-path").map(str::to_owned),
        size: Bytes(response.require_number::<u64>("size")?.saturating_mul(1024)),
        copied: response.require("copied")? == "yes",
    })
}

/// Copies the large files of a running member, so that [`copy_data_dir`] only has to bring them up to date. Returns false if
/// that would not help on this host.
pub(crate) async fn copy_ahead(
    host: &Host,
    site: &Site,
    request: &CopyRequest,
    deadline: Duration,
    progress: CopyProgress<'_>,
) -> Result<bool, RuntimeError> {
    let suffix = request.suffix()?;
    let args = [site.data_dir.as_str(), site.wal_dir.as_deref().unwrap_or_default(), &suffix, "copy"];
    let copying = run_script(host, scripts::COPY_AHEAD, &args, deadline);
    let dirs: Vec<&str> = std::iter::once(site.data_dir.as_str()).chain(site.wal_dir.as_deref()).collect();
    Ok(while_copying(host, &dirs, &format!("{suffix}-ahead"), progress, copying).await?.require("copied")? == "yes")
}

/// Reads the database and its copy from [`copy_ahead`] into the host's page cache, and returns whether they fit. It
/// changes no file.
pub(crate) async fn preload_copy(host: &Host, site: &Site) -> Result<bool, RuntimeError> {
    Ok(run_script(host, scripts::PRELOAD_COPY, &[&site.data_dir], FLUSH_DEADLINE).await?.get("loaded").is_some())
}

/// Removes what [`copy_ahead`] has copied.
pub(crate) async fn discard_copy_ahead(host: &Host, site: &Site) -> Result<(), RuntimeError> {
    let args = [site.data_dir.as_str(), site.wal_dir.as_deref().unwrap_or_default(), "", "discard"];
    run_script(host, scripts::COPY_AHEAD, &args, FLUSH_DEADLINE).await.map(drop)
}

/// Flushes a copy to disk, so that it survives a power failure. Call it after the member is back up, so that no client
/// waits for it.
pub async fn flush_rollback_point(host: &Host, point: &RollbackPoint) -> Result<(), RuntimeError> {
    run_script(host, scripts::FLUSH, &dirs(point), FLUSH_DEADLINE).await.map(drop)
}

/// Stores a digest next to the copy, so that corruption is detected before any member is stopped for a rollback.
pub async fn seal_rollback_point(host: &Host, point: &RollbackPoint) -> Result<(), RuntimeError> {
    run_script(host, scripts::SEAL, &dirs(point), FLUSH_DEADLINE).await.map(drop)
}

/// Marks these points as part of a history that `run` abandons by rolling back to before they were taken.
pub async fn abandon_points(host: &Host, run: &str, points: &[String]) -> Result<(), RuntimeError> {
    if points.is_empty() {
        return Ok(());
    }
    let mut args = vec![check_id(run)?.to_owned()];
    for point in points {
        args.push(check_path("rollback point", point)?);
    }
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    run_script(host, scripts::ABANDON_POINTS, &args, RENAME_DEADLINE).await.map(drop)
}

fn dirs(point: &RollbackPoint) -> Vec<&str> {
    std::iter::once(point.path.as_str()).chain(point.wal_path.as_deref()).collect()
}
