//! What raft itself knows of the members. It may differ from the member list, and from what the members report.

use std::collections::{BTreeMap, BTreeSet};

use crate::facts::inventory::EtcdFacts;
use crate::units::MemberId;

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
