//! How far the raft log of a member that cannot be asked has got.

use crate::units::{ClusterId, MemberId, RaftIndex};

/// Whose log a WAL is, and how far it has got.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LogEnd {
    pub member_id: MemberId,
    pub cluster_id: ClusterId,
    /// The last entry that the WAL records as committed.
    pub commit: RaftIndex,
    pub last: RaftIndex,
}

/// What a directory has that a run has moved aside.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AsideData {
    Empty,
    Log(LastWrite),
    NoReadableLog,
}

/// No later entry of a WAL changes keys, leases or users.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LastWrite {
    pub cluster_id: ClusterId,
    pub index: RaftIndex,
    /// The WAL has no write at all, so the data is as a restore has left it.
    pub precedes_log: bool,
}
