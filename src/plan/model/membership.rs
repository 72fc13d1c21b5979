//! The steps of a membership change, each for one member.

use serde::{Deserialize, Serialize};

use super::Transition;
use crate::facts::settings::SettingsChange;
use crate::health::address::PeerUrlChange;
use crate::site::Trial;
use crate::units::{Bytes, ClusterId, MemberId, MemberName};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct MembershipAction {
    pub member: MemberName,
    pub change: MembershipChange,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum MembershipChange {
    /// Check that a new member's host and these members can reach each other's peer URLs.
    CheckPeers { peer_urls: Vec<String>, peers: Vec<MemberName> },
    /// Remove the member from the member list.
    Remove {
        id: MemberId,
        /// The member that takes over if this one is the leader. `None` if leadership cannot be transferred.
        transferee: Option<MemberName>,
    },
    /// Stop and disable a member that is not in the member list, and move its data aside.
    Retire(Retirement),
    /// Add the member to the member list, start it, and promote it once it has caught up.
    #[strum(serialize = "add")]
    Join(Joining),
    /// Write the new member list into the member's bootstrap options. It is not restarted.
    SetInitialCluster(SettingsChange),
    /// Disarm, through this member, the CORRUPT alarms about members that are no longer in the member list.
    DisarmCorrupt { members: Vec<MemberId> },
    /// Stop the survivor of a lost quorum, and copy its data next to the original.
    #[strum(serialize = "copy-data")]
    CopyAside { size: Bytes },
    /// Stop the survivor, and store a backup of its files, because a copy does not fit on its host.
    #[strum(serialize = "back-up-data")]
    BackUpData,
    /// Start the survivor once with these extra arguments, which remove all other members, and then without them.
    #[strum(serialize = "force")]
    ForceNewCluster {
        arguments: Vec<String>,
        /// The cluster that its data belongs to, and which it continues.
        cluster_id: ClusterId,
        /// The members that the user named as lost.
        lost: Vec<MemberName>,
        /// The amount by which the revision is raised between the two starts.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        bump_revision: Option<u64>,
    },
    /// Start a member that is about to join in a scratch directory, as a cluster of one.
    Trial(Trial),
    /// Stop a member for a recovery, and keep a reboot from starting it unless it is the survivor. Its data stays in place.
    Suspend(Suspension),
    /// Bring back the data, and any other files, that this run has moved aside.
    MoveBack { run: String },
    /// Pause before this member is removed (`hold_before = "remove"`).
    Hold,
    /// Issue or extend its certificates.
    Certify(super::Certification),
    /// Write its new URLs into its options, while it is down.
    SetUrls(SettingsChange),
    /// Change its peer URLs in the member list, without a restart.
    UpdatePeerUrls {
        change: PeerUrlChange,
        /// It is running, so the other members first try the new URLs.
        is_listening: bool,
    },
}

/// What is undone if the recovery fails before its survivor has served.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Suspension {
    pub starts_again: bool,
    pub enables_again: bool,
}

/// What is moved aside when a member leaves its host. Each path gets the suffix `.quorate-replaced-RUN`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Retirement {
    pub data_dir: String,
    pub wal_dir: Option<String>,
    /// The unit, binary and configuration stay, because quorate did not create them.
    pub keeps_service: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Joining {
    pub peer_urls: Vec<String>,
    /// False if the version has no learners, so that the member votes as soon as it is added.
    pub as_learner: bool,
    /// The extra arguments of the first start, for a member whose own configuration does not make it join. If they
    /// stand in for its config file, it is then restarted without them.
    pub first_start: Vec<String>,
    /// How the member is retired again if it fails to join.
    pub on_failure: Retirement,
}

impl Joining {
    /// Returns whether the first start ignores the member's config file. Otherwise it only differs from later starts in
    /// options that etcd ignores once the member has data.
    pub(crate) fn bypasses_config_file(&self) -> bool {
        self.first_start.iter().any(|argument| argument == "--config-file=")
    }
}

impl MembershipChange {
    pub(super) fn transition(&self) -> Option<Transition> {
        match self {
            // A member exits once it learns of its removal.
            Self::Remove { .. } | Self::Retire(_) | Self::Suspend(_) | Self::MoveBack { .. } => Some(Transition::Stop),
            Self::ForceNewCluster { .. } => Some(Transition::Start),
            // A new member is started by the operation that follows, and a trial starts a process of its own.
            Self::Join(_)
            | Self::Trial(_)
            | Self::CheckPeers { .. }
            | Self::SetInitialCluster(_)
            | Self::DisarmCorrupt { .. }
            | Self::CopyAside { .. }
            | Self::BackUpData
            | Self::Hold
            | Self::Certify(_)
            | Self::SetUrls(_)
            | Self::UpdatePeerUrls { .. } => None,
        }
    }
}

impl super::Action {
    /// Returns the change that it makes to a member's entry in the list.
    pub(crate) fn peer_url_change(&self) -> Option<(&MemberName, &PeerUrlChange)> {
        match self {
            Self::Membership(MembershipAction { member, change: MembershipChange::UpdatePeerUrls { change, .. } }) => {
                Some((member, change))
            }
            Self::Member(restart) => restart.operations.iter().find_map(|operation| match operation {
                super::TurnOp::UpdatePeerUrls(change) => Some((&restart.member, change)),
                _ => None,
            }),
            _ => None,
        }
    }
}

impl super::Step {
    pub(crate) fn membership_change(&self) -> Option<(&MemberName, &MembershipChange)> {
        match &self.action {
            super::Action::Membership(action) => Some((&action.member, &action.change)),
            _ => None,
        }
    }
}

impl super::Plan {
    fn membership_changes(&self) -> impl Iterator<Item = (&MemberName, &MembershipChange)> {
        self.steps().filter_map(super::Step::membership_change)
    }

    /// Returns whether the plan removes the member from the member list or from its host.
    pub(crate) fn removes(&self, name: &MemberName) -> bool {
        self.has_membership_change(name, |change| {
            matches!(change, MembershipChange::Remove { .. } | MembershipChange::Retire(_))
        })
    }

    /// Like [`Self::removes`], but not for a new pod, which is retired only to keep it from starting too early.
    pub(crate) fn removes_existing(&self, name: &MemberName) -> bool {
        let is_listed = self.has_membership_change(name, |change| matches!(change, MembershipChange::Remove { .. }));
        let has_data = self.basis.members.get(name).is_some_and(|member| member.has_data == Some(true));
        let is_new_pod = self.declared.runtime.shares_one_template() && self.adds(name) && !is_listed && !has_data;
        self.removes(name) && !is_new_pod
    }

    /// Returns whether the plan adds the member to the member list.
    pub(crate) fn adds(&self, name: &MemberName) -> bool {
        self.joining_of(name).is_some()
    }

    pub(crate) fn edits_initial_cluster(&self, name: &MemberName) -> bool {
        self.has_membership_change(name, |change| matches!(change, MembershipChange::SetInitialCluster(_)))
    }

    /// Returns the member that the plan makes a cluster of one.
    pub(crate) fn survivor(&self) -> Option<&MemberName> {
        self.membership_changes()
            .find_map(|(member, change)| matches!(change, MembershipChange::ForceNewCluster { .. }).then_some(member))
    }

    /// Returns the member whose data the plan brings back for a recovery, which is planned afterwards.
    pub(crate) fn moves_back(&self) -> Option<&MemberName> {
        let mut changes = self.membership_changes();
        changes.find_map(|(member, change)| matches!(change, MembershipChange::MoveBack { .. }).then_some(member))
    }

    /// Returns the cluster's ID. In a recovery, it may be known only from the survivor's data.
    pub(crate) fn cluster_id(&self) -> Option<ClusterId> {
        let of_survivor = self.membership_changes().find_map(|(_, change)| match change {
            MembershipChange::ForceNewCluster { cluster_id, .. } => Some(*cluster_id),
            _ => None,
        });
        of_survivor.or(self.basis.cluster_id)
    }

    pub(crate) fn joining_of(&self, name: &MemberName) -> Option<&Joining> {
        self.membership_changes().find_map(|(member, change)| match change {
            MembershipChange::Join(joining) if member == name => Some(joining),
            _ => None,
        })
    }

    pub(crate) fn tries(&self, name: &MemberName) -> bool {
        self.has_membership_change(name, |change| matches!(change, MembershipChange::Trial(_)))
    }

    pub(crate) fn retires(&self, name: &MemberName) -> bool {
        self.has_membership_change(name, |change| matches!(change, MembershipChange::Retire(_)))
    }

    pub(crate) fn disarms_corrupt(&self) -> bool {
        let disarms = |change: &MembershipChange| matches!(change, MembershipChange::DisarmCorrupt { .. });
        self.declared.members.iter().any(|member| self.has_membership_change(&member.name, disarms))
    }

    pub(crate) fn has_membership_change(
        &self,
        name: &MemberName,
        is_wanted: impl Fn(&MembershipChange) -> bool,
    ) -> bool {
        self.membership_changes().any(|(member, change)| member == name && is_wanted(change))
    }
}
