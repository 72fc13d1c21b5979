//! Which members a plan leaves running.

use super::{Action, MembershipChange, Operation, Plan};
use crate::units::MemberName;

impl Plan {
    /// Returns whether the member should serve after the last step.
    pub(crate) fn leaves_running(&self, member: &MemberName) -> bool {
        let was_responding = self.basis.members.get(member).is_some_and(|was| was.server_version.is_some());
        self.steps().filter_map(|step| step.action.leaves_running(member)).last().unwrap_or(was_responding)
    }
}

impl Action {
    /// Returns `None` if the action neither stops nor starts the member.
    fn leaves_running(&self, member: &MemberName) -> Option<bool> {
        match self {
            Self::StopAll { members, .. } => members.contains(member).then_some(false),
            Self::StartTogether { members } => members.contains(member).then_some(true),
            Self::Member(turn) if turn.member == *member => turn.operations.iter().rev().find_map(|it| match it {
                Operation::Stop { .. } => Some(false),
                Operation::Start { .. } | Operation::StartJoining { .. } => Some(true),
                _ => None,
            }),
            Self::Membership(action) if action.member == *member => match action.change {
                MembershipChange::Join(_) | MembershipChange::ForceNewCluster { .. } => Some(true),
                MembershipChange::Remove { .. }
                | MembershipChange::Retire(_)
                | MembershipChange::Suspend(_)
                | MembershipChange::CopyAside { .. }
                | MembershipChange::MoveBack { .. } => Some(false),
                _ => None,
            },
            _ => None,
        }
    }
}
