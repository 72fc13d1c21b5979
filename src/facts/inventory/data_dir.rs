//! A member's data directory, and the files next to it.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{Device, FreeSpace};
use crate::facts::identity::HostMarker;
use crate::facts::inventory::Observed;
use crate::facts::raft::RaftMembers;
use crate::units::{Bytes, ClusterId, MemberId, MemberName, Minor, RaftIndex, Timestamp, Version, is_below};

/// The placeholder for a file system's type if its free space could not be observed.
pub const UNKNOWN_FILE_SYSTEM: &str = "unknown";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DataDirFacts {
    pub path: String,
    /// It contains a `member` directory, so etcd has run here.
    pub has_member: bool,
    pub owner: String,
    pub mode: String,
    /// The total size of the directory.
    pub size: Bytes,
    /// The size of `member/snap/db`.
    pub db_size: Option<Bytes>,
    /// The newest `member/snap/*.snap`: its size, from which etcd's upgrade guides estimate v2 data, and its raft
    /// index.
    pub newest_snap: Option<SnapFile>,
    /// v2 paths with hidden names (starting with `_`), which no listing shows. They come from that snapshot or from the
    /// start of the WAL, and may have been deleted since.
    pub v2_hidden: Vec<String>,
    /// User data in the v2 store of a member that does not serve the v2 API. Only checked if the declared version does
    /// not allow such data.
    pub v2_left: Option<V2Left>,
    /// The v2 entries in the WAL after the newest raft snapshot. `None` if the WAL was not read, or not completely.
    pub wal_v2_entries: Option<V2Entries>,
    /// The size of the WAL files if there is no raft snapshot, in which case they hold all v2 data. Preallocated files
    /// (3.x) are not counted, because their used size is unknown.
    pub log_size: Option<Bytes>,
    /// The cluster version at the start of the log that a restart replays: at the newest snapshot, or at the very first
    /// entry.
    pub log_begins: Option<Minor>,
    /// The last cluster version in the WAL. Only read if the member is not running, and only for versions that write it
    /// as a key of the v2 store.
    pub log_ends: Option<Minor>,
    /// There is data but no WAL. A start would create a new WAL, and with it a new cluster.
    pub lacks_log: bool,
    /// The dedicated WAL directory (`--wal-dir`). Its size is `wal_size`.
    pub wal_dir: Option<String>,
    pub wal_size: Option<Bytes>,
    /// Free space next to the WAL directory, where its copy goes. This may be a different file system from the data.
    pub wal_room: Option<FreeSpace>,
    pub free: Bytes,
    pub device: Option<Device>,
    /// Free space in the parent directory, where copies go. Only reported if that is on another file system.
    pub beside: Option<FreeSpace>,
    pub file_system: String,
    /// Rollback points of earlier runs next to the directory, newest first.
    pub rollback_points: Vec<RollbackPointFacts>,
    /// The raw text of the marker file that quorate writes before it replaces the data of a whole cluster, and removes
    /// afterwards.
    pub replacing: Option<String>,
    /// The member was started after that marker file was written, so it may hold acknowledged writes.
    pub ran_since: bool,
    /// That marker file exists, but the data is not marked as replacement data.
    pub not_put_in_place: bool,
    /// The directory is a mount point. Files next to it are on another file system, and are visible even if the disk is
    /// not mounted.
    pub is_mount_point: bool,
    /// Runs that have moved data aside here in order to replace it.
    pub set_aside: Vec<String>,
    /// Runs whose data is still staged here, ready to be moved into place.
    pub laid_ready: Vec<String>,
    /// The mount point of a disk that should hold the directory according to /etc/fstab, but is not mounted. Only
    /// checked if there is no data.
    pub unmounted: Option<String>,
    /// The WAL has entries that are only written under a leader, so the cluster may hold acknowledged writes. Only read
    /// if the member is not running.
    pub has_served: bool,
    /// The member was started without data, and has never had a leader since.
    pub is_blank: bool,
    /// The ID of the member that created the WAL. Only read if the member is not running; otherwise etcd reports it.
    pub member_id: Option<MemberId>,
    /// The ID of the cluster in which the WAL was created. Only read if the member is not running; otherwise etcd
    /// reports it.
    pub cluster_id: Option<ClusterId>,
    /// The marker file beside the directory, which says whose member it is.
    pub(crate) marker: Option<Arc<HostMarker>>,
    /// The members in the newest raft snapshot. `None` if there is none, or the version does not keep stale voters.
    pub(crate) snapshot_members: Option<Observed<Arc<RaftMembers>>>,
}

impl DataDirFacts {
    /// Returns its path in the container, if it is on no volume. The host then reaches it only through the process.
    pub(crate) fn path_without_volume(&self) -> Option<&str> {
        Some(self.path.strip_prefix("/proc/")?.split_once("/root")?.1)
    }

    /// Returns the members in the newest raft snapshot, if raft has other ones there than the member list.
    pub(crate) fn stale_snapshot(&self) -> Option<&RaftMembers> {
        self.snapshot_members.as_ref()?.known().map(Arc::as_ref).filter(|members| members.are_stale())
    }

    /// Returns the WAL directory, if it is outside the data directory.
    pub fn outer_wal_dir(&self) -> Option<&String> {
        self.wal_dir.as_ref().filter(|wal| !is_below(wal, &self.path))
    }
}

/// Why a member's data cannot become a cluster of one.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Damage {
    #[error("its database file is truncated or corrupt")]
    Database,
    #[error("its database ends at raft index {applied}, before its snapshot at {snapshot}")]
    BehindSnapshot { applied: RaftIndex, snapshot: RaftIndex },
    #[error("its WAL is corrupt at {path}")]
    Log { path: String },
    #[error("it is a learner")]
    Learner,
}

/// A copy of a member's data that a run made while the member was stopped.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RollbackPointFacts {
    pub path: String,
    /// The copy of the WAL directory, if that is outside the data directory.
    pub wal_path: Option<String>,
    /// The member, according to the marker file next to the copy.
    pub member: MemberName,
    pub run: String,
    /// The version that the member ran until then.
    pub version: Version,
    /// When the copy was taken, as RFC 3339 in UTC.
    pub taken_at: Timestamp,
    /// The member's last observed raft index before it was stopped.
    pub raft_index: Option<RaftIndex>,
    /// The cluster that the member belonged to. A restore changes this ID.
    pub cluster_id: Option<ClusterId>,
    pub member_id: Option<MemberId>,
    /// The IDs of all cluster members when the copy was taken. Empty if unknown.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub listed: BTreeSet<MemberId>,
    /// The member's peer URLs at that time. Empty if unknown.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub peer_urls: Vec<String>,
    /// The run that rolled back to an earlier state, so that this copy is no longer part of the cluster's history.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub given_up: Option<String>,
    /// A file in the copy was modified after it was taken, which means that an etcd ran on it.
    pub changed_since: bool,
    /// The number of WAL and snapshot files in the copy, including its copy of a WAL directory.
    pub files: u64,
    /// The number of those files when the copy was taken.
    pub files_then: Option<u64>,
}

impl RollbackPointFacts {
    /// Whether no files are known to be missing from the copy. A member without its WAL would start a new cluster.
    pub fn is_whole(&self) -> bool {
        self.files_then.is_none_or(|expected| expected == self.files)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SnapFile {
    pub size: Bytes,
    pub index: RaftIndex,
    /// The snapshot contains v2 keys, which may have been deleted since.
    pub v2_keys: bool,
}

/// The v2 keys, users, roles and empty directories in the newest raft snapshot and the WAL after it. Keys with a TTL
/// are not counted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct V2Left {
    pub keys: u64,
    /// The first few of them, formatted for display.
    pub first: Vec<String>,
    /// The WAL has written further keys, which may have expired since.
    pub may_have_more: bool,
}

/// Which v2 entries a raft log holds. Each variant includes the ones before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum V2Entries {
    None,
    /// Member attributes and the cluster version, which etcd 3.5 and older write as v2 entries.
    Metadata,
    /// A membership change that is not replayed with the first entries, or that the snapshot already has. etcd 3.6 may save a snapshot
    /// before it gets to the first kind, whose v2 store already has the change. Its next start then rejects the change, and counts the
    /// votes of the old members.
    LateMembershipChange,
    /// Other v2 requests: writes, quorum reads, health checks and key expiry.
    Requests,
}
