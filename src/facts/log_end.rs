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
