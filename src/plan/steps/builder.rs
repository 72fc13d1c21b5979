//! Builds steps, and the gates that many of them have.

use crate::facts::survey::Survey;
use crate::health::cluster::is_cheap_member;
use crate::plan::base::estimate;
use crate::plan::model::{
    Action, CarryOver, ClusterOp, FinalBackup, Gate, LeftData, MemberAction, MembershipAction, MembershipChange,
    Moment, Replacement, Step, StepId, Undo,
};
use crate::plan::steps::upgrade::CAUGHT_UP_ENTRIES;
use crate::spec::model::{Cluster, Rollout};
use crate::units::Bytes;
use crate::units::{MemberName, Sha256, Span, Version};

impl Step {
    /// Returns a short step without gates, which changes nothing that is in use. It is numbered with its plan.
    pub(in crate::plan) fn new(action: impl Into<Action>, why: impl Into<String>) -> Self {
        let before = Vec::new();
        let after = Vec::new();
        let undo = Undo::NothingToUndo;
        Self { id: StepId(0), action: action.into(), why: why.into(), before, after, undo, estimate: estimate::SHORT }
    }

    pub(in crate::plan) fn membership(member: &MemberName, change: MembershipChange, why: impl Into<String>) -> Self {
        Self::new(Action::Membership(MembershipAction { member: member.clone(), change }), why)
    }

    /// Returns a member's turn, which takes as long as its operations and the fixed waits in `after`.
    pub(in crate::plan) fn turn(action: MemberAction, after: Vec<Gate>, why: impl Into<String>) -> Self {
        let duration = estimate::member(&action.operations, &after);
        Self::new(Action::Member(action), why).after(after).takes(duration)
    }

    pub(in crate::plan) fn start_together(members: Vec<MemberName>, why: impl Into<String>) -> Self {
        let start = ClusterOp::StartTogether { members, corrected: Vec::new() };
        Self::new(start, why).undo(Undo::StopAgain).takes(estimate::START)
    }

    pub(in crate::plan) fn stop_all(members: Vec<MemberName>, rollout: &Rollout, why: &str) -> Self {
        Self::new(ClusterOp::StopAll { members, timeout: rollout.stop_timeout }, why).undo(Undo::StopAgain)
    }

    pub(in crate::plan) fn compare_data(moment: Moment, survey: &Survey<'_>, why: &str) -> Self {
        let sizes = || survey.serving().filter_map(|(_, etcd)| etcd.db_size);
        let duration = match survey.serving().all(|(_, etcd)| is_cheap_member(etcd)) {
            true => estimate::read(sizes().max().unwrap_or_default()),
            false => estimate::transfer(Bytes(sizes().map(|size| size.0).sum())),
        };
        Self::new(ClusterOp::CompareData { moment }, why).takes(duration)
    }

    /// `gives_up` is the ID of the run whose replacement is abandoned instead of completed.
    pub(in crate::plan) fn end_replacement(replacement: &Replacement, gives_up: Option<String>, why: &str) -> Self {
        let members = replacement.members.clone();
        Self::new(ClusterOp::EndReplacement { gives_up, members, bump_revision: None }, why)
    }

    pub(in crate::plan) fn carry_over(order: CarryOver) -> Self {
        let why = "clients must find their locks, their logins and a later revision before any member serves";
        Self::new(ClusterOp::CarryOver(Box::new(order)), why)
    }

    pub(in crate::plan) fn final_backup(of: LeftData, version: &Version) -> Self {
        let why = "only the files of the stopped members have every write that they have acknowledged";
        Self::new(ClusterOp::FinalBackup(Box::new(FinalBackup { of, version: version.clone() })), why)
    }

    pub(in crate::plan) fn before(self, before: Vec<Gate>) -> Self {
        Self { before, ..self }
    }

    pub(in crate::plan) fn after(self, after: Vec<Gate>) -> Self {
        Self { after, ..self }
    }

    /// Has the same gates before and after the step.
    pub(in crate::plan) fn between(self, gates: Vec<Gate>) -> Self {
        self.before(gates.clone()).after(gates)
    }

    pub(in crate::plan) fn undo(self, undo: Undo) -> Self {
        Self { undo, ..self }
    }

    pub(in crate::plan) fn takes(self, estimate: Span) -> Self {
        Self { estimate, ..self }
    }
}

/// Returns the operation that stages these programs of a release on the hosts of `members`.
pub(in crate::plan) fn stage_op(
    cluster: &Cluster,
    version: &Version,
    members: Vec<MemberName>,
    programs: Vec<String>,
) -> ClusterOp {
    ClusterOp::Stage { version: version.clone(), members, folder: cluster.runtime.store(), programs }
}

impl Gate {
    pub(in crate::plan) fn runs(rollout: &Rollout, member: &MemberName, version: &Version, sha256: Sha256) -> Self {
        Self::RunsVersion { member: member.clone(), version: version.clone(), sha256, within: rollout.ready_timeout }
    }

    pub(in crate::plan) fn caught_up(rollout: &Rollout, member: &MemberName) -> Self {
        Self::CaughtUp { member: member.clone(), entries: CAUGHT_UP_ENTRIES, within: rollout.catch_up_timeout }
    }

    /// Returns the gates of a healthy cluster whose members are known by name, because their IDs may be new.
    pub(in crate::plan) fn health_by_name(names: Vec<MemberName>, may_be_full: bool, within: Span) -> Vec<Self> {
        let health = if may_be_full { Self::AllServe { within } } else { Self::AllHealthy { within } };
        vec![health, Self::OneLeader { within }, Self::DeclaredMembers { names, within }]
    }
}
