//! The change of version that one rolling pass makes, and where each member stands in it.

use std::collections::BTreeSet;

use crate::facts::inventory::MemberFacts;
use crate::facts::survey::{MemberState, SurveyedMember};
use crate::knowledge::{Knowledge, Rung};
use crate::units::{MemberName, Minor, Sha256, Version};

/// The transition from the cluster's current state to the declared version.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Transition {
    /// The version of the members that still have to change. If they differ, the lowest, or the highest in a downgrade.
    pub from: Version,
    pub to: Version,
    /// The members that do not run the target yet. Within one minor version, also those whose options differ from the
    /// spec.
    pub left: BTreeSet<MemberName>,
    /// Whether the cluster version still has to change.
    pub cluster_version_behind: bool,
    pub direction: Direction,
    /// The target minor version of the downgrade that is enabled in etcd (`downgrade enable`), if any.
    pub downgrade_target: Option<Minor>,
}

/// Whether members get a newer release or an older one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    /// To a newer minor version, or another patch.
    Up,
    /// To the previous minor version, if etcd supports that downgrade.
    Down,
}

impl Transition {
    /// Returns a pass over the members in `left` that keeps their version.
    pub(crate) fn restart(version: &Version, left: BTreeSet<MemberName>) -> Self {
        let from = version.clone();
        let to = version.clone();
        Self { from, to, left, cluster_version_behind: false, direction: Direction::Up, downgrade_target: None }
    }

    /// Returns whether nothing is left to do.
    pub fn is_done(&self) -> bool {
        self.left.is_empty() && !self.cluster_version_behind && !self.cancels()
    }

    pub fn is_downgrade(&self) -> bool {
        self.direction == Direction::Down
    }

    /// Returns whether the run must cancel an enabled downgrade, which would hold the cluster version below the target.
    pub fn cancels(&self) -> bool {
        !self.is_downgrade() && self.downgrade_target.is_some_and(|minor| minor < self.to.minor())
    }

    /// Returns the knowledge about the rung that is upgraded or downgraded.
    pub fn rung<'k>(&self, knowledge: &'k Knowledge) -> Option<&'k Rung> {
        match self.direction {
            Direction::Up => knowledge.rung(self.live_minor(), self.to.minor()),
            Direction::Down => knowledge.rung(self.to.minor(), self.live_minor()),
        }
    }

    pub fn is_rung(&self) -> bool {
        self.live_minor() != self.to.minor()
    }

    /// Returns the minor version of the cluster as a whole. In a downgrade, this is the one that it is leaving.
    pub fn live_minor(&self) -> Minor {
        self.from.minor()
    }
}

/// Returns whether the member serves from the binary on its disk, and that is `to`.
pub fn runs(member: &SurveyedMember<'_>, to: &Version) -> bool {
    matches!(member.status, MemberState::Serving { etcd, .. } if etcd.server_version == *to)
        && !member.binary_was_replaced()
}

/// Returns whether the plan replaces the member's binary, as opposed to only starting it.
pub fn needs_change(member: &SurveyedMember<'_>, path: &Transition) -> bool {
    let only_to_start = stopped(member).is_some_and(|stopped| *stopped.version == path.to);
    path.left.contains(&member.view.name) && !only_to_start
}

/// Returns the version that a member runs, or would start with.
pub fn version_of<'a>(member: &SurveyedMember<'a>) -> Option<&'a Version> {
    member.etcd().map(|etcd| &etcd.server_version).or_else(|| stopped(member).map(|stopped| stopped.version))
}

/// A stopped member, and the binary that it would start with.
pub struct StoppedMember<'a> {
    pub facts: &'a MemberFacts,
    pub version: &'a Version,
    pub sha256: Sha256,
}

/// Returns `None` unless the member is stopped and its binary reports its version.
pub fn stopped<'a>(member: &SurveyedMember<'a>) -> Option<StoppedMember<'a>> {
    let MemberState::Stopped { facts } = member.status else {
        return None;
    };
    Some(StoppedMember { facts, version: facts.binary.version.as_ref()?, sha256: facts.binary.sha256? })
}
