//! A step as a list of operations. The engine orders them, the journal refers to them, and the driver performs them.

use super::{
    Action, ClusterOp, DefragAction, HandOver, HookCall, Joining, MemberAction, MembershipAction, MembershipChange,
    Plan, ReplaceAction, RestoreAction, Step, TurnOp,
};
use crate::knowledge::RestoreMeans;
use crate::spec::hooks::HookPoint;
use crate::units::MemberName;

/// One journaled operation, with the parameters that its step has for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Operation<'a> {
    Cluster(&'a ClusterOp),
    Turn(&'a MemberAction, &'a TurnOp),
    /// Stop any process that a failed turn has left, undo the turn, and start the member. It is in no step's list.
    RollBack(&'a MemberAction),
    /// The hand-over before a defragmentation.
    HandOver(&'a MemberName, HandOver),
    /// A hook of a step that does not stop its member.
    Hook(&'a MemberName, &'a HookCall),
    Defragment(&'a DefragAction),
    /// The change itself. The five variants that follow precede or complete one.
    Membership(&'a MemberName, &'a MembershipChange),
    TransferLeadership {
        from: &'a MemberName,
        to: &'a MemberName,
    },
    StartAdded(&'a MemberName, &'a Joining),
    Promote(&'a MemberName, &'a Joining),
    /// Make sure that the survivor is stopped, because a reboot may have started it again.
    StopSurvivor(&'a MemberName),
    /// Restart the survivor without the arguments of its forced start, and raise its revision by this much meanwhile.
    RestartSurvivor(&'a MemberName, Option<u64>),
    /// Assemble a whole cluster from a v2 backup, on the controller.
    AssembleData(&'a RestoreAction),
    LayRestored(&'a RestoreAction),
    ReplaceData(&'a ReplaceAction),
    RevertData(&'a ReplaceAction),
    /// Install the binary and the options that match the data.
    ReplaceBinary(&'a ReplaceAction),
}

/// What an operation does to a member's process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Transition {
    Stop,
    /// The member runs afterwards. The operation may stop it first.
    Start,
}

impl Action {
    /// Returns the operations, in order.
    pub(crate) fn operations(&self) -> Vec<Operation<'_>> {
        match self {
            Self::Cluster(operation) => vec![Operation::Cluster(operation)],
            Self::Member(turn) => turn.operations.iter().map(|operation| Operation::Turn(turn, operation)).collect(),
            Self::Defragment(action) => action.operations(),
            Self::EndTurn { member, hooks } | Self::NotifyClients { member, hooks } => {
                hooks.iter().map(|call| Operation::Hook(member, call)).collect()
            }
            Self::Membership(action) => action.operations(),
            Self::LayRestored(action) if action.means == RestoreMeans::ForceNewCluster => {
                vec![Operation::AssembleData(action), Operation::LayRestored(action)]
            }
            Self::LayRestored(action) => vec![Operation::LayRestored(action)],
            Self::ReplaceData(action) => with_binary(Operation::ReplaceData(action), action),
            Self::RevertData(action) => with_binary(Operation::RevertData(action), action),
            Self::Finish { .. } => Vec::new(),
        }
    }
}

fn with_binary<'a>(exchange: Operation<'a>, action: &'a ReplaceAction) -> Vec<Operation<'a>> {
    if action.replacement.binary.is_none() && action.replacement.settings.is_none() {
        return vec![exchange];
    }
    vec![exchange, Operation::ReplaceBinary(action)]
}

impl DefragAction {
    fn operations(&self) -> Vec<Operation<'_>> {
        let hooks_at = |point| {
            let calls = self.hooks.iter().filter(move |call| call.hook.point == point);
            calls.map(|call| Operation::Hook(&self.member, call))
        };
        hooks_at(HookPoint::BeforeStop)
            .chain(self.hand_over.map(|how| Operation::HandOver(&self.member, how)))
            .chain([Operation::Defragment(self)])
            .chain(hooks_at(HookPoint::AfterStart))
            .collect()
    }
}

impl MembershipAction {
    pub(crate) fn operations(&self) -> Vec<Operation<'_>> {
        let member = &self.member;
        let change = Operation::Membership(member, &self.change);
        match &self.change {
            MembershipChange::Hold => Vec::new(),
            MembershipChange::Remove { transferee: Some(to), .. } => {
                vec![Operation::TransferLeadership { from: member, to }, change]
            }
            MembershipChange::Join(joining) if joining.as_learner => {
                vec![change, Operation::StartAdded(member, joining), Operation::Promote(member, joining)]
            }
            MembershipChange::Join(joining) => vec![change, Operation::StartAdded(member, joining)],
            MembershipChange::CopyAside { .. } | MembershipChange::BackUpData => {
                vec![Operation::StopSurvivor(member), change]
            }
            MembershipChange::ForceNewCluster { bump_revision, .. } => {
                vec![change, Operation::RestartSurvivor(member, *bump_revision)]
            }
            _ => vec![change],
        }
    }
}

impl<'a> Operation<'a> {
    /// Returns the member that it acts on, if that is exactly one.
    pub(crate) fn member(self) -> Option<&'a MemberName> {
        match self {
            Self::Cluster(operation) => operation.member(),
            Self::Turn(turn, _) | Self::RollBack(turn) => Some(&turn.member),
            Self::Defragment(action) => Some(&action.member),
            Self::ReplaceData(action) | Self::RevertData(action) | Self::ReplaceBinary(action) => Some(&action.member),
            Self::HandOver(member, _)
            | Self::Hook(member, _)
            | Self::Membership(member, _)
            | Self::TransferLeadership { from: member, .. }
            | Self::StartAdded(member, _)
            | Self::Promote(member, _)
            | Self::StopSurvivor(member)
            | Self::RestartSurvivor(member, _) => Some(member),
            Self::AssembleData(_) | Self::LayRestored(_) => None,
        }
    }

    /// Returns the members that it stops or starts. No match below has a wildcard, so a new operation has to answer this.
    pub(crate) fn transition(self) -> Option<(Transition, &'a [MemberName])> {
        let transition = match self {
            Self::Cluster(operation) => return operation.transition(),
            Self::Turn(_, operation) => operation.transition()?,
            Self::Membership(_, change) => change.transition()?,
            Self::StopSurvivor(_) => Transition::Stop,
            Self::RollBack(_) | Self::StartAdded(..) | Self::RestartSurvivor(..) => Transition::Start,
            Self::HandOver(..)
            | Self::Hook(..)
            | Self::Defragment(_)
            | Self::TransferLeadership { .. }
            | Self::Promote(..)
            | Self::AssembleData(_)
            | Self::LayRestored(_)
            | Self::ReplaceData(_)
            | Self::RevertData(_)
            | Self::ReplaceBinary(_) => return None,
        };
        Some((transition, std::slice::from_ref(self.member()?)))
    }

    /// Returns whether its effect, if it fails, starts the members again that the run has stopped so far.
    pub(crate) fn resumes_on_failure(self) -> bool {
        use MembershipChange::{BackUpData, CopyAside, ForceNewCluster, Suspend};
        match self {
            Self::Cluster(ClusterOp::CarryOver(carry)) => carry.resumes,
            Self::StopSurvivor(_)
            | Self::Membership(_, Suspend(_) | CopyAside { .. } | BackUpData | ForceNewCluster { .. }) => true,
            _ => false,
        }
    }

    pub(crate) fn hook(self) -> Option<&'a HookCall> {
        match self {
            Self::Hook(_, call) | Self::Turn(_, TurnOp::Hook(call)) => Some(call),
            _ => None,
        }
    }

    pub(crate) fn hook_point(self) -> Option<HookPoint> {
        self.hook().map(|call| call.hook.point)
    }

    /// Returns whether it can be abandoned midway. Such an operation needs no cleanup, and may take minutes.
    pub(crate) fn can_be_abandoned(self) -> bool {
        matches!(self, Self::Cluster(ClusterOp::TakeRaftSnapshots(_) | ClusterOp::RestoreKeys(_)))
    }

    /// Returns whether it goes on after its controller was suspended. It acts only through commands that their host refuses to
    /// a run that was overtaken, and one of them may still be running.
    pub(crate) fn outlasts_suspension(self) -> bool {
        use ClusterOp::{Prepare, PrepareMoves, ReadyData, Stage};
        matches!(
            self,
            Self::Cluster(Stage { .. } | Prepare { .. } | PrepareMoves { .. } | ReadyData { .. })
                | Self::AssembleData(_)
                | Self::LayRestored(_)
                | Self::Hook(..)
                | Self::Turn(_, TurnOp::CopyDataDir { .. } | TurnOp::Hook(_) | TurnOp::Reboot(_))
                | Self::Membership(
                    _,
                    MembershipChange::CopyAside { .. } | MembershipChange::BackUpData | MembershipChange::Trial(_)
                )
        )
    }

    /// Returns whether it only copies data, beside members that it leaves alone. A later run removes what is left of it.
    pub(crate) fn is_transfer(self) -> bool {
        use ClusterOp::{Backup, FinalBackup, ReadyData, Stage};
        matches!(
            self,
            Self::Cluster(Stage { .. } | Backup(_) | FinalBackup(_) | ReadyData { .. })
                | Self::AssembleData(_)
                | Self::LayRestored(_)
        )
    }
}

impl Step {
    /// Returns the operation at this index, or without one the rollback of the step.
    pub(crate) fn operation(&self, index: Option<usize>) -> Option<Operation<'_>> {
        match (index, &self.action) {
            (Some(index), action) => action.operations().get(index).copied(),
            (None, Action::Member(turn)) => Some(Operation::RollBack(turn)),
            (None, _) => None,
        }
    }
}

impl Plan {
    /// Returns the operations of the first stage, in the planned order.
    pub(crate) fn operations(&self) -> impl Iterator<Item = Operation<'_>> {
        self.steps().flat_map(|step| step.action.operations())
    }

    /// Returns the operations of the first stage that are a step by themselves.
    pub(crate) fn cluster_ops(&self) -> impl Iterator<Item = &ClusterOp> {
        self.steps().filter_map(|step| match &step.action {
            Action::Cluster(operation) => Some(operation),
            _ => None,
        })
    }

    /// Returns whether the member should serve after the last step.
    pub(crate) fn leaves_running(&self, member: &MemberName) -> bool {
        let own = self.operations().filter_map(Operation::transition).filter(|(_, members)| members.contains(member));
        match own.last() {
            Some((transition, _)) => transition == Transition::Start,
            None => self.basis.members.get(member).is_some_and(|was| was.server_version.is_some()),
        }
    }
}
