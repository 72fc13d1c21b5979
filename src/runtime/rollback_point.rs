//! Rollback points: a member's data directory as it was when it was stopped, beside it on the same disk. Put back all
//! together, and started in the one safe order, they take a cluster back.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::host::Host;
use crate::units::{Bytes, ClusterId, MemberId, MemberName, RaftIndex, Version};

use super::answer::ask;
use super::copied::{CopyProgress, while_copying};
use super::error::RuntimeError;
use super::replace::{RENAME_DEADLINE, check_id};
use super::scripts;
use super::site::{Site, check_path};

/// To put a large copy on a slow disk.
pub const FLUSH_DEADLINE: Duration = Duration::from_secs(1800);

/// What a rollback point is of.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CopyRequest {
    pub member: MemberName,
    /// Id of the run that takes it.
    pub run: String,
    /// Version that the member had until now.
    pub version: Version,
    pub raft_index: Option<RaftIndex>,
    /// Of the cluster that the member is of: a point goes back only together with those of the same one.
    pub cluster_id: Option<ClusterId>,
    pub member_id: Option<MemberId>,
    /// Ids of all members of that cluster then: a point of one that was removed before goes back with no other.
    pub listed: BTreeSet<MemberId>,
    /// Where its peers reach the member: there they would look for it again.
    pub peer_urls: Vec<String>,
    /// RFC 3339 in UTC, for people.
    pub taken_at: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RollbackPoint {
    /// `DATA.quorate-RUN-vVERSION`; the note is beside it, with `.json` after the name.
    pub path: String,
    pub wal_path: Option<String>,
    pub size: Bytes,
    pub took: Duration,
    /// False when an equal copy of this run was there already.
    pub copied: bool,
}

impl CopyRequest {
    /// What is added to the name of the data directory, after `.quorate-`.
    fn suffix(&self) -> Result<String, RuntimeError> {
        let plain = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
        if self.run.is_empty() || self.run.len() > 64 || !self.run.chars().all(plain) {
            let value = self.run.chars().take(80).collect();
            return Err(RuntimeError::Value { what: "run id", value, rule: "is not made of letters, digits, - and _" });
        }
        Ok(format!("{}-v{}", self.run, self.version))
    }

    /// The script adds how many files of log and snapshots the copy has.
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

/// Copies the data of a stopped member. Owner, modes, times and attributes are kept; blocks are shared where the file
/// system can. Refuses while a process has the data open. An equal copy of the same run is kept; one that is older than
/// the data is made again. Not flushed: see [`flush_rollback_point`].
pub async fn copy_data_dir(
    host: &Host,
    site: &Site,
    request: &CopyRequest,
    deadline: Duration,
    progress: CopyProgress<'_>,
) -> Result<RollbackPoint, RuntimeError> {
    let wal = site.wal_dir.as_deref().unwrap_or_default();
    let (suffix, note) = (request.suffix()?, request.note());
    let args = [site.data_dir.as_str(), wal, &suffix, &note];
    let copying = ask(host, scripts::COPY_DATA, &args, deadline);
    let folders: Vec<&str> = std::iter::once(site.data_dir.as_str()).chain(site.wal_dir.as_deref()).collect();
    let answer = while_copying(host, &folders, &suffix, progress, copying).await?;
    Ok(RollbackPoint {
        path: answer.need("path")?.to_owned(),
        wal_path: answer.get("wal-path").map(str::to_owned),
        size: Bytes(answer.need_number::<u64>("size")?.saturating_mul(1024)),
        took: answer.span("took")?,
        copied: answer.need("copied")? == "yes",
    })
}

/// Puts a copy on the disk, so that it outlives a power cut. For when the member is up again: nobody waits for it then.
pub async fn flush_rollback_point(host: &Host, point: &RollbackPoint) -> Result<(), RuntimeError> {
    ask(host, scripts::FLUSH, &folders(point), FLUSH_DEADLINE).await.map(drop)
}

/// Notes a digest of the copy beside it: should the disk forget a part of it, that is told before any member is stopped for it.
pub async fn seal_rollback_point(host: &Host, point: &RollbackPoint) -> Result<(), RuntimeError> {
    ask(host, scripts::SEAL, &folders(point), FLUSH_DEADLINE).await.map(drop)
}

/// Notes that these points of a member are of a history that run `run` gives up, by going back to before they were taken.
pub async fn give_up_points(host: &Host, run: &str, points: &[String]) -> Result<(), RuntimeError> {
    if points.is_empty() {
        return Ok(());
    }
    let mut args = vec![check_id(run)?.to_owned()];
    for point in points {
        args.push(check_path("rollback point", point)?);
    }
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    ask(host, scripts::GIVE_UP_POINTS, &args, RENAME_DEADLINE).await.map(drop)
}

fn folders(point: &RollbackPoint) -> Vec<&str> {
    std::iter::once(point.path.as_str()).chain(point.wal_path.as_deref()).collect()
}
