//! A place in the raft log, and where a new log begins.

use super::{RaftIndex, RaftTerm};

/// Logins and elections add entries that no database records.
const INDEX_MARGIN: u64 = 10_000_000;
const TERM_MARGIN: u64 = 1_000;
/// Only a damaged file has a higher index or term.
const MAX_COUNTER: u64 = 1 << 62;

/// A place in the raft log.
///
/// Clients hold both numbers. A member lets a request with one of etcd's default tokens wait until the log has reached the index of
/// its login, and Patroni rejects a member whose term is below one that it has seen.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RaftPosition {
    pub index: RaftIndex,
    pub term: RaftTerm,
}

impl RaftPosition {
    /// Returns the higher index and the higher term.
    pub(crate) fn at_least(self, other: Self) -> Self {
        Self { index: self.index.max(other.index), term: self.term.max(other.term) }
    }

    /// Returns where a new log begins, so that no client is ahead of it. `is_certain` means that the cluster got no further than this.
    pub(crate) fn start_of_new_log(self, is_certain: bool) -> Self {
        let margin = if is_certain { INDEX_MARGIN } else { 100 * INDEX_MARGIN };
        let index = RaftIndex((self.index.0.min(MAX_COUNTER) + margin / 2).next_multiple_of(margin));
        Self { index, term: RaftTerm(self.term.0.min(MAX_COUNTER) + TERM_MARGIN) }
    }

    /// Whether a raft snapshot at this index is the one that a new log begins with.
    pub(crate) fn is_start_of_new_log(index: RaftIndex) -> bool {
        index.0.is_multiple_of(INDEX_MARGIN)
    }
}
