//! What each way back takes back in time, and what it leaves as it is today.
//!
//! The rule behind the table: only the data goes back. What clients hold, how the members are reached and whom they trust does
//! not, because today's clients depend on it, and a retired CA, a plain port or a deleted user must not return.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Action, ClusterOp, Kind, MemberReplacement, MembershipAction, MembershipChange, Operation, Plan};
use crate::units::{MemberName, Revision, Timestamp, Version};
use std::collections::BTreeMap;

/// What older data gets from today's cluster before it serves.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Carry {
    /// The leases, and the keys that have one.
    pub leases: bool,
    /// The users, the roles, and whether authentication is on.
    pub users: bool,
    /// The member of a quorum that a first reading comes from, while the members still run.
    pub source: Option<MemberName>,
    /// The cluster has no quorum, but the files of one have today's leases. Without either, the older data keeps those of its own
    /// leases that are longer than its age.
    pub leases_are_in_files: bool,
    /// The IDs under which an interrupted `-undo-restore` has moved those files aside.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub undone_by: BTreeSet<String>,
    /// The spec or a member shows that today's cluster uses authentication.
    pub uses_authentication: bool,
    /// When the older data was current.
    pub data_of: Timestamp,
}

/// The edit of older data while all members are stopped.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct CarryOver {
    /// See [`Replacement::id`](super::Replacement::id).
    pub id: Option<String>,
    pub members: BTreeMap<MemberName, MemberReplacement>,
    /// The older data is already back in place, as after an undo. Otherwise it is staged.
    pub is_in_place: bool,
    /// No data has been replaced yet, so the members are started again if the edit fails.
    pub resumes: bool,
}

/// The backup of the data that stopped members have left.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct FinalBackup {
    pub of: LeftData,
    /// The version that wrote the data.
    pub version: Version,
}

/// Where the data of stopped members is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "kebab-case")]
pub(crate) enum LeftData {
    /// `destroy` has yet to move it aside. If an interrupted run has taken the first backup, this is its ID.
    InPlace { first_backup: Option<String> },
    /// A restore or a rollback has moved it aside. See [`Replacement::id`](super::Replacement::id).
    Replaced { id: Option<String> },
    /// The interrupted restore with this ID has moved it aside, and this one has started over.
    Superseded { id: String },
    /// It is the restored data, which this run or the interrupted ones with these IDs have moved aside.
    Undone { ids: BTreeSet<String> },
    /// The survivor of a lost quorum has it in place.
    Survivor,
}

/// A way to return a cluster to an earlier version or to earlier data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WayBack {
    /// The old binaries are swapped back, before the cluster version has risen.
    Rollback,
    Downgrade,
    Points,
    Restore,
    Recovery,
    Rebuild,
}

/// Something that a cluster has, and that may have changed since the moment to go back to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub(crate) enum ClusterPart {
    Data,
    Revisions,
    Leases,
    Members,
    Addresses,
    Certificates,
    Users,
    Options,
    Paths,
    Tools,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fate {
    GoesBack,
    /// The revision is raised above any that a client has seen.
    Bumped,
    AsDeclared,
    Stays,
}

impl WayBack {
    #[cfg(test)]
    pub const ALL: [Self; 6] =
        [Self::Rollback, Self::Downgrade, Self::Points, Self::Restore, Self::Recovery, Self::Rebuild];

    pub fn rewinds_data(self) -> bool {
        match self {
            Self::Rollback | Self::Downgrade => false,
            Self::Points | Self::Restore | Self::Recovery | Self::Rebuild => true,
        }
    }

    /// Returns the most that can happen to a part. [`Plan::fate_of`] knows what a plan really does.
    pub fn fate_of(self, part: ClusterPart) -> Fate {
        use ClusterPart::{Addresses, Certificates, Data, Leases, Members, Options, Paths, Revisions, Tools, Users};
        match (part, self) {
            (Data | Revisions | Leases | Users, _) if self.rewinds_data() => Fate::GoesBack,
            (Data | Revisions | Leases | Users, _) => Fate::Stays,
            (Members | Addresses | Certificates | Options, Self::Rebuild) => Fate::AsDeclared,
            (Members, Self::Restore | Self::Recovery) => Fate::AsDeclared,
            // Rollback points have the member list, so they are refused if it has changed.
            (Members | Addresses | Certificates | Paths, _) => Fate::Stays,
            (Options | Tools, Self::Recovery | Self::Rebuild) => Fate::Stays,
            // Only as far as they have changed with the version.
            (Options | Tools, Self::Rollback | Self::Downgrade | Self::Points | Self::Restore) => Fate::GoesBack,
        }
    }
}

impl ClusterPart {
    pub const ALL: [Self; 10] = [
        Self::Data,
        Self::Revisions,
        Self::Leases,
        Self::Members,
        Self::Addresses,
        Self::Certificates,
        Self::Users,
        Self::Options,
        Self::Paths,
        Self::Tools,
    ];

    /// Returns the part that an option of etcd sets.
    pub fn of_option(name: &str) -> Self {
        const TRUST: [&str; 9] =
            ["cert", "ca-file", "key-file", "crl-file", "tls", "cipher", "auth-token", "cors", "host-"];
        if name.ends_with("-urls") {
            Self::Addresses
        } else if matches!(name, "data-dir" | "wal-dir") {
            Self::Paths
        } else if TRUST.iter().any(|word| name.contains(word)) {
            Self::Certificates
        } else {
            Self::Options
        }
    }
}

impl Plan {
    /// Returns `None` for a plan that takes nothing back.
    pub(crate) fn way_back(&self) -> Option<WayBack> {
        let replaces_data = self.replacement().is_some();
        match self.kind {
            _ if self.is_empty() || self.request.undoes_restore() || self.removes_copy() => None,
            Kind::Rollback if replaces_data => Some(WayBack::Points),
            Kind::Rollback if self.members_changed() > 0 => Some(WayBack::Rollback),
            Kind::Downgrade => Some(WayBack::Downgrade),
            Kind::Restore => Some(WayBack::Restore),
            Kind::Recover if self.moves_back().is_none() => Some(WayBack::Recovery),
            Kind::Install => Some(WayBack::Rebuild),
            _ => None,
        }
    }

    /// Whether an earlier run has replaced the data, so that this plan only starts and checks the members.
    pub(crate) fn has_gone_back(&self) -> bool {
        match self.way_back() {
            Some(WayBack::Points | WayBack::Restore) => {
                !self.steps().any(|step| step.action.data_replacement().is_some())
            }
            Some(WayBack::Recovery) => self.survivor().is_none(),
            _ => false,
        }
    }

    /// Returns what this plan does to a part.
    pub(crate) fn fate_of(&self, part: ClusterPart) -> Fate {
        let Some(way) = self.way_back() else { return Fate::Stays };
        let edits_options = |action: &Action| match action {
            Action::Member(turn) => turn.settings.is_some(),
            Action::ReplaceData(swap) | Action::RevertData(swap) => swap.replacement.settings.is_some(),
            _ => false,
        };
        let replaces_tools = self.cluster_ops().any(|operation| matches!(operation, ClusterOp::ReplaceTools { .. }));
        match (way.fate_of(part), part) {
            (Fate::GoesBack, ClusterPart::Revisions) if self.revision_bump().is_some() => Fate::Bumped,
            (Fate::GoesBack, ClusterPart::Leases) if self.keeps_leases() => Fate::Stays,
            (Fate::GoesBack, ClusterPart::Users) if self.keeps_users() => Fate::Stays,
            (Fate::GoesBack, ClusterPart::Users) if self.declared.auth.is_some() => Fate::AsDeclared,
            (Fate::GoesBack, ClusterPart::Options) if !self.steps().any(|step| edits_options(&step.action)) => {
                Fate::Stays
            }
            (Fate::GoesBack, ClusterPart::Tools) if !replaces_tools && !self.updates_tools_later() => Fate::Stays,
            (fate, _) => fate,
        }
    }

    fn keeps_leases(&self) -> bool {
        let is_today = |carry: &Carry| carry.leases && (carry.source.is_some() || carry.leases_are_in_files);
        self.carry.as_deref().map_or(self.has_holdings() && !self.request.choices.restores_leases, is_today)
    }

    /// The files of members without a quorum may be outdated, so declared users are set as well then.
    fn keeps_users(&self) -> bool {
        match &self.carry {
            Some(carry) => carry.users && (carry.source.is_some() || self.declared.auth.is_none()),
            None => self.has_holdings() && !self.request.choices.restores_users && self.declared.auth.is_none(),
        }
    }

    /// Whether the run that this plan finishes has given the data today's holdings.
    fn has_holdings(&self) -> bool {
        self.replacement().is_some_and(|replacement| replacement.has_holdings)
    }

    fn updates_tools_later(&self) -> bool {
        self.stages.contains(&super::StageSubject::Tools)
    }

    /// Returns what to add to a member's older data at `revision`. The planner does not know that revision, and so has counted
    /// from zero. Adding all of that would double the revision with each rollback.
    pub(crate) fn bump_at(&self, revision: Revision, planned: u64) -> u64 {
        let counts_from_zero = self.request.choices.bump_revision.is_none() && self.kind.rolls_back();
        if counts_from_zero && planned > revision.0 { planned - revision.0 } else { planned }
    }

    pub(crate) fn carry_over(&self) -> Option<&CarryOver> {
        self.cluster_ops().find_map(|operation| match operation {
            ClusterOp::CarryOver(carry) => Some(&**carry),
            _ => None,
        })
    }

    /// Whether it promises a bump to data that it stages, but has no step for that, as the plans of 0.5.0 do.
    pub(crate) fn lacks_carry_over(&self) -> bool {
        let stages_data = self.cluster_ops().any(|operation| matches!(operation, ClusterOp::ReadyData { .. }));
        stages_data && self.revision_bump().is_some() && self.carry_over().is_none()
    }

    pub(crate) fn has_final_backup(&self) -> bool {
        self.cluster_ops().any(|operation| matches!(operation, ClusterOp::FinalBackup(_)))
    }

    /// Returns the amount by which the plan raises the revision.
    pub(crate) fn revision_bump(&self) -> Option<u64> {
        self.operations().find_map(|operation| match operation {
            Operation::Cluster(ClusterOp::MarkReplacement(replacement)) => replacement.bump_revision,
            Operation::Cluster(ClusterOp::EndReplacement { bump_revision, .. }) => *bump_revision,
            Operation::Cluster(ClusterOp::InstallMember(action)) => action.bump_revision,
            Operation::RestartSurvivor(_, bump_revision) => bump_revision,
            _ => None,
        })
    }

    /// Gives the bump to the operations that apply it.
    pub(crate) fn set_revision_bump(&mut self, bump: u64) {
        let has_marker = self.replacement().is_some();
        for action in self.actions_mut() {
            let amount = match action {
                Action::Cluster(ClusterOp::MarkReplacement(replacement)) => &mut replacement.bump_revision,
                Action::Cluster(ClusterOp::EndReplacement { bump_revision, .. }) if !has_marker => bump_revision,
                Action::Cluster(ClusterOp::InstallMember(action)) => &mut action.bump_revision,
                Action::Membership(MembershipAction {
                    change: MembershipChange::ForceNewCluster { bump_revision, .. },
                    ..
                }) => bump_revision,
                _ => continue,
            };
            *amount = Some(bump);
        }
    }
}
