//! What raft itself knows of the members. It may differ from the member list, and from what the members report.

use std::collections::{BTreeMap, BTreeSet};

use crate::facts::inventory::EtcdFacts;
use crate::units::MemberId;
use crate::units::{RaftIndex, RaftTerm};

/// The members of a cluster by their role.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Roles {
    pub voters: BTreeSet<MemberId>,
    pub learners: BTreeSet<MemberId>,
}

impl Roles {
    pub fn insert(&mut self, id: MemberId, is_learner: bool) {
        if is_learner {
            self.learners.insert(id);
        } else {
            self.voters.insert(id);
        }
    }

    pub fn quorum(&self) -> usize {
        self.voters.len() / 2 + 1
    }

    pub fn contains(&self, id: MemberId) -> bool {
        self.voters.contains(&id) || self.learners.contains(&id)
    }
}

/// The members that one member's raft counts, and those of its member list at the same moment.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct RaftMembers {
    pub counted: Roles,
    pub listed: Roles,
}

impl RaftMembers {
    pub fn are_stale(&self) -> bool {
        self.counted != self.listed
    }

    /// Whether a majority of the listed voters may lack a write that a majority of the counted ones has committed. That
    /// takes a cluster that has grown by two members or more.
    pub fn may_be_disjoint(&self) -> bool {
        self.counted.quorum() + self.listed.quorum() <= self.listed.voters.len()
    }

    /// Whether the member is listed, but raft does not know it. As the leader, that raft sends it nothing.
    pub fn leave_out(&self, id: MemberId) -> bool {
        self.listed.contains(id) && !self.counted.contains(id)
    }
}

/// The leader's record of the other members.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RaftProgress {
    pub leader: MemberId,
    pub members: RaftMembers,
    /// The members that have acknowledged all entries that the leader had when it was first asked.
    pub up_to_date: BTreeSet<MemberId>,
    /// The members that respond and have not done so in time, each with the number of entries that it lacks.
    pub behind: BTreeMap<MemberId, u64>,
}

impl RaftProgress {
    /// Whether the leader counts stale voters, and enough of those follow it.
    pub fn commits_with_stale_voters(&self) -> bool {
        let counted = &self.members.counted;
        self.members.are_stale() && counted.voters.intersection(&self.up_to_date).count() >= counted.quorum()
    }
}

/// Returns the leader of the newest term in which any member has one.
pub(crate) fn current_leader<'a>(members: impl Iterator<Item = &'a EtcdFacts>) -> Option<MemberId> {
    members.filter(|etcd| etcd.leader.is_some()).max_by_key(|etcd| etcd.raft_term)?.leader
}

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
