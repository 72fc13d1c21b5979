//! Where a cluster's branch comes from.
//!
//! A rebuild or a recovery that leaves a quorum of the old members behind cannot know that those are gone for good. So it
//! begins a new branch, which shares the old one's past up to that moment, and nothing that the old one does later.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{IdentityRecord, KnownMember};
use crate::units::{BranchId, Timestamp};

/// The beginning of a branch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct BranchPoint {
    pub id: BranchId,
    pub at: Timestamp,
    /// The members of the previous branch that were neither stopped nor restored.
    pub left_behind: Vec<KnownMember>,
}

/// The user's choice of the branch that keeps the identity. The latest one counts.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Settlement {
    pub at: Timestamp,
    pub kept: BranchId,
    /// The branches that had served beside it.
    pub given_up: BTreeSet<BranchId>,
}

impl IdentityRecord {
    pub fn branch(&self) -> BranchId {
        self.lineage.last().map_or(BranchId::ORIGINAL, |point| point.id)
    }

    /// `None` for the original branch.
    pub fn branch_began_at(&self) -> Option<Timestamp> {
        self.lineage.last().map(|point| point.at)
    }

    /// A record that was made from a pin alone may stand for any branch.
    pub fn knows_branch(&self) -> bool {
        self.last_served().is_some() || self.history_started_at.is_some() || !self.lineage.is_empty()
    }

    /// Returns when this branch parted from another, if it descends from that.
    pub fn parted_from(&self, ancestor: BranchId) -> Option<Timestamp> {
        let mut previous = BranchId::ORIGINAL;
        for point in &self.lineage {
            if previous == ancestor {
                return Some(point.at);
            }
            previous = point.id;
        }
        None
    }

    /// Whether what `branch` had at that time is part of this branch's past.
    pub fn includes(&self, branch: BranchId, at: Timestamp) -> bool {
        branch == self.branch() || self.parted_from(branch).is_some_and(|parted| at < parted)
    }

    /// An inherited backup may be the only one of a cluster that still runs, until the user has said that it does not.
    pub fn may_prune(&self, branch: BranchId) -> bool {
        if branch == self.branch() {
            return true;
        }
        let Some(settlement) = &self.settlement else { return false };
        settlement.kept == self.branch() && !settlement.given_up.contains(&branch)
    }

    pub fn is_given_up(&self) -> bool {
        self.settlement.as_ref().is_some_and(|settlement| settlement.given_up.contains(&self.branch()))
    }

    /// False while the run that begins the branch has not brought it up.
    pub fn has_branch_served(&self) -> bool {
        self.served_at >= self.branch_began_at()
    }

    /// The latest time at which the branch is known to have served.
    pub fn last_served(&self) -> Option<Timestamp> {
        let last_change = self.position.as_ref().map(|position| position.at);
        self.served_at.max(last_change)
    }

    /// Forgets whatever has an impossible date, because the later one wins wherever two records are merged. A branch that
    /// claims to begin at such a date then counts as one that has not served.
    pub fn forget_dates(&mut self, is_impossible: &dyn Fn(Timestamp) -> bool) {
        self.served_at.take_if(|at| is_impossible(*at));
        self.members_since.take_if(|at| is_impossible(*at));
        self.settlement.take_if(|settlement| is_impossible(settlement.at));
        let position_at = self.position.as_ref().map(|position| position.at);
        let loss_at = self.loss.as_ref().map(|loss| loss.at);
        // A position means nothing without its history, nor a loss without its position.
        if [self.history_started_at, position_at, loss_at].into_iter().flatten().any(is_impossible) {
            self.history_started_at = None;
            self.position = None;
            self.loss = None;
        }
    }

    /// Whether this branch has served after the other one began, so that it may have writes that the other lacks.
    pub fn has_served_beside(&self, other: &Self) -> bool {
        self.last_served() >= other.branch_began_at()
    }

    /// Begins a branch after all that is on record, even if this machine's clock is behind. Does nothing unless the members
    /// that are left behind could form a quorum.
    pub fn begin_branch(&mut self, id: BranchId, left_behind: Vec<KnownMember>, now: Timestamp) {
        if left_behind.len() <= self.members.len() / 2 {
            return;
        }
        let latest = self.last_served().max(self.settlement.as_ref().map(|settlement| settlement.at));
        self.lineage.push(BranchPoint { id, at: later_than(latest, now), left_behind });
    }

    /// Gives the identity to this branch.
    pub fn settle(&mut self, rivals: &[Self], now: Timestamp) {
        let earlier = self.settlement.take();
        let latest = earlier.as_ref().map(|earlier| earlier.at).max(self.branch_began_at());
        let mut given_up = earlier.map(|earlier| earlier.given_up).unwrap_or_default();
        given_up.extend(rivals.iter().map(Self::branch));
        given_up.remove(&self.branch());
        // No rival counts as its successor from now on.
        let newest_rival = rivals.iter().filter_map(Self::branch_began_at).max();
        self.served_at = self.served_at.max(newest_rival);
        self.settlement = Some(Settlement { at: later_than(latest, now), kept: self.branch(), given_up });
    }

    /// Returns each branch that this one has left since the last settlement, with the members that stayed there.
    pub fn unsettled_ancestors(&self) -> Vec<Self> {
        let settled_at = self.settlement.as_ref().map(|settlement| settlement.at);
        let unsettled = self.lineage.iter().enumerate().filter(|(_, point)| Some(point.at) > settled_at);
        unsettled.map(|(depth, _)| self.ancestor(depth)).collect()
    }

    /// Returns the latest branch in which a member with this name was left behind.
    pub fn ancestor_with(&self, name: &str) -> Option<Self> {
        let has_member = |point: &BranchPoint| point.left_behind.iter().any(|member| member.name == name);
        self.lineage.iter().rposition(has_member).map(|depth| self.ancestor(depth))
    }

    fn ancestor(&self, depth: usize) -> Self {
        let mut members = self.lineage[depth].left_behind.clone();
        members.retain(|member| !self.has_member_at(&member.peer_url));
        Self {
            lineage: self.lineage[..depth].to_vec(),
            members,
            members_since: None,
            former_urls: Vec::new(),
            history_started_at: None,
            position: None,
            loss: None,
            served_at: None,
            ..self.clone()
        }
    }
}

fn later_than(latest: Option<Timestamp>, now: Timestamp) -> Timestamp {
    latest.map_or(now, |latest| latest.next_millisecond().max(now))
}
