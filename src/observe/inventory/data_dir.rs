//! The data directory of a member, and what lies beside it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Device, Room};
use crate::units::{Bytes, ClusterId, MemberId, MemberName, Minor, RaftIndex, Version, is_below};

/// In the place of a file system's name where its room could not be seen.
pub const UNKNOWN_FILE_SYSTEM: &str = "unknown";

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataDirFacts {
    pub path: String,
    /// There is a `member` folder in it: etcd has run here.
    pub has_member: bool,
    pub owner: String,
    pub mode: String,
    /// Of everything below it.
    pub size: Bytes,
    /// `member/snap/db`.
    pub db_size: Option<Bytes>,
    /// Newest `member/snap/*.snap`: its size, by which the guides estimate v2 data, and its raft index.
    pub newest_snap: Option<SnapFile>,
    /// Paths of the v2 API with hidden names (they begin with `_`), by that snapshot or by the begin of the log: no listing shows
    /// them. They may be gone by now.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub v2_hidden: Vec<String>,
    /// Users' own content of the v2 store, where the member does not serve the API that would show it. Looked for only where the
    /// declared version does not bear it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub v2_left: Option<V2Left>,
    /// The v2 entries in the WAL after the newest raft snapshot. `None` if the WAL was not read, or not completely.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wal_v2_entries: Option<V2Entries>,
    /// What is in the files of its log, where there is no such snapshot: all v2 data is there then. Of a file whose
    /// room is only reserved (3.x) nothing is known, and it does not count.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log_size: Option<Bytes>,
    /// The cluster version where the log begins that a start goes through: at that snapshot, or at the first entry of all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log_begins: Option<Minor>,
    /// The cluster version that was decided last, by its log. Read only where the member does not run; versions that write it
    /// otherwise than as a key of the v2 store do not tell.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log_ends: Option<Minor>,
    /// There is data, and no log: a start would begin one, and with it a new cluster.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lacks_log: bool,
    /// A WAL directory of its own (`--wal-dir`), and its size.
    pub wal_dir: Option<String>,
    pub wal_size: Option<Bytes>,
    /// Where a copy of that WAL directory goes: beside it, which may be on another file system than the data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wal_room: Option<Room>,
    pub free: Bytes,
    pub device: Option<Device>,
    /// Where copies go, in the folder that it is in: told where that is on another file system.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub beside: Option<Room>,
    pub file_system: String,
    /// Rollback points of earlier runs beside it, the newest first.
    pub rollback_points: Vec<RollbackPointFacts>,
    /// The note that quorate puts there before it replaces the data of a whole cluster, and removes at the end: its text,
    /// as it was read.
    pub replacing: Option<String>,
    /// The member was started since that note was written: what it holds may have been acknowledged.
    #[serde(default)]
    pub ran_since: bool,
    /// There is that note, and the data lacks the mark of what a replacement puts in place.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub not_put_in_place: bool,
    /// A disk is mounted right there: what lies beside the directory is on another one, and is seen without it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_mount_point: bool,
    /// Runs that have moved data aside here, to put other data in its place.
    #[serde(default)]
    pub set_aside: Vec<String>,
    /// Runs whose data still lies here ready to be put in place.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub laid_ready: Vec<String>,
    /// The place of a disk that is to hold it by /etc/fstab, and is not mounted. Looked for only where there is no data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unmounted: Option<String>,
    /// Its log holds what is written only where there is a leader: the cluster may hold what was acknowledged. Read only where the
    /// member does not run.
    #[serde(default)]
    pub has_served: bool,
    /// Of the member that began its log. Read only where the member does not run; else etcd says it.
    #[serde(default)]
    pub member_id: Option<MemberId>,
    /// Of the cluster that its log was begun in. Read only where the member does not run; else etcd says it.
    #[serde(default)]
    pub cluster_id: Option<ClusterId>,
}

impl DataDirFacts {
    /// The WAL directory, where it is not part of the data directory.
    pub fn outer_wal_dir(&self) -> Option<&String> {
        self.wal_dir.as_ref().filter(|wal| !is_below(wal, &self.path))
    }
}

/// A copy of a member's data that a run made while the member was stopped.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RollbackPointFacts {
    pub path: String,
    /// Its copy of a WAL directory outside the data directory.
    pub wal_path: Option<String>,
    /// What the note beside it says.
    pub member: MemberName,
    pub run: String,
    /// That the member ran up to then.
    pub version: Version,
    /// RFC 3339, UTC.
    pub taken_at: String,
    /// How far the member was when last seen before it was stopped.
    pub raft_index: Option<RaftIndex>,
    /// Of the cluster that the member was of: after a restore it is of another one.
    pub cluster_id: Option<ClusterId>,
    pub member_id: Option<MemberId>,
    /// Ids of all members of the cluster when it was taken. Empty where that is not known.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub listed: BTreeSet<MemberId>,
    /// Where its peers reached the member then. Empty where that is not known.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub peer_urls: Vec<String>,
    /// The run that went back to before it was taken: what it is of is no part of the cluster's history any more.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub given_up: Option<String>,
    /// A file in it was written to after it was taken: somebody ran on it.
    pub changed_since: bool,
    /// Files of log and snapshots in it, and in its copy of a WAL directory.
    pub files: u64,
    /// The same when it was taken.
    pub files_then: Option<u64>,
}

impl RollbackPointFacts {
    /// Nothing was taken out of it, as far as that is known. A member without its log would begin a new cluster.
    pub fn is_whole(&self) -> bool {
        self.files_then.is_none_or(|then| then == self.files)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapFile {
    pub size: Bytes,
    pub index: RaftIndex,
    /// It holds keys of the v2 API, which may have been deleted since.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub v2_keys: bool,
}

/// Keys, users, roles and empty directories of the v2 API, by the newest raft snapshot and the log after it. One that expires is
/// not counted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct V2Left {
    pub keys: u64,
    /// The first of them, as they are named to people.
    pub first: Vec<String>,
}

/// Which v2 entries a raft log holds. Each variant includes the ones before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum V2Entries {
    None,
    /// Member attributes and the cluster version, which etcd 3.5 and older write as v2 entries.
    Metadata,
    /// Other v2 requests: writes, quorum reads, health checks and key expiry.
    Requests,
}
