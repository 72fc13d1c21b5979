//! What follows a failed operation or gate: the rollback of a member, or the end of the run.

use super::{Engine, Phase};
use crate::journal::GateStage;
use crate::plan::model::{Action, Gate, MemberAction, Step, StepId, TurnOp};
use crate::spec::model::OnFailure;
use crate::units::{MemberName, Minor, Problem, fix};

/// The details of a gate failure, apart from its reasons.
pub(super) struct GateFailureDetails<'e> {
    pub culprits: &'e [MemberName],
    pub unhealthy: &'e [MemberName],
    pub dead: &'e [MemberName],
    pub cluster_version: Option<Minor>,
}

impl Engine<'_> {
    pub(super) fn effect_failed(&self, id: StepId, index: usize, mut failure: Problem) -> Phase {
        let action = self.plan.step(id).and_then(|step| match &step.action {
            Action::Member(action) => Some(action),
            _ => None,
        });
        let stopped = |action: &MemberAction| {
            action.operations.iter().take(index + 1).any(|operation| matches!(operation, TurnOp::Stop { .. }))
                || !action.operations.iter().any(|operation| matches!(operation, TurnOp::Stop { .. }))
        };
        let swapped = |action: &MemberAction| {
            let changes = |operation: &TurnOp| match operation {
                TurnOp::SwapBinary => true,
                TurnOp::RewriteSettings => action.keeps_its_binary(),
                _ => false,
            };
            action.operations.iter().take(index).any(changes)
        };
        // A member that was already down, on the binary that is being replaced, may not start with that binary.
        let was_down = |action: &MemberAction| {
            let has = |wanted: fn(&TurnOp) -> bool| action.operations.iter().any(wanted);
            let stops = has(|operation| matches!(operation, TurnOp::Stop { .. }));
            let swaps = has(|operation| matches!(operation, TurnOp::SwapBinary));
            !stops && swaps && !swapped(action)
        };
        match action {
            Some(action) if was_down(action) => {
                failure.fixes.push(fix!("fix the cause of this error"));
                failure.fixes.push(self.rerun_hint());
            }
            // Without a swap, the old binary is still in place, so the member is restarted whatever the failure policy.
            Some(action)
                if stopped(action)
                    && can_roll_back(action)
                    && (action.on_failure == OnFailure::RollbackMember || !swapped(action)) =>
            {
                return Phase::RollingBack { step: id, failure };
            }
            Some(action) if stopped(action) => failure.fixes.extend(self.manual_recovery_hints(id)),
            _ if self.cluster_is_down() && self.hint_to_skip_backup(id).is_none() => {
                failure.fixes = [self.hints_while_down(), failure.fixes].concat()
            }
            // No member was stopped.
            _ => {
                if failure.fixes.is_empty() {
                    failure.fixes.push(fix!("fix the cause of this error"));
                }
                failure.fixes.push(self.rerun_hint());
                failure.fixes.extend(self.hint_to_skip_backup(id));
            }
        }
        self.ended(id, failure, None)
    }

    pub(super) fn gate_failed(&mut self, id: StepId, stage: GateStage, why: &str, details: &GateFailureDetails<'_>) {
        let reason = match stage {
            GateStage::Before => format!("not ready for the step: {why}"),
            GateStage::After => format!("after the step: {why}"),
            GateStage::Undo => format!("after the rollback: {why}"),
        };
        // The same gates precede the `after_start` hooks.
        if stage == GateStage::After && matches!(self.phase, Phase::Effects { .. }) {
            self.phase = Phase::GatesAfter { step: id };
        }
        self.phase = match (&self.phase, stage) {
            (Phase::GatesAfter { .. }, GateStage::After) if self.should_roll_back(id, details) => {
                Phase::RollingBack { step: id, failure: Problem::observed(reason) }
            }
            (Phase::GatesUndo { failure, .. }, GateStage::Undo) => {
                let reason = format!("{}; {reason}", failure.observed);
                let todo = [failure.fixes.clone(), self.manual_recovery_hints(id)].concat();
                self.ended(id, Problem::observed(reason).fixes(todo), None)
            }
            (Phase::GatesAfter { .. }, _)
                if self.member_of(id).is_some_and(|member| details.unhealthy.contains(&member)) =>
            {
                self.ended(id, Problem::observed(reason).fixes(self.manual_recovery_hints(id)), None)
            }
            _ if self.cluster_is_down() => {
                self.ended(id, Problem::observed(reason).fixes(self.hints_while_down()), None)
            }
            _ => self.ended(id, Problem::observed(reason).fixes(self.hints_for_culprits(details.culprits)), None),
        };
    }

    /// Returns whether to roll back the member. Stopping it again helps only if it is not serving and all others are
    /// observed to be (faults E2 and E3, as opposed to E5). A member whose process has died needs no stop, so whatever
    /// else is wrong, it is better to start it on a binary that works. Once the cluster version has changed, a running
    /// member cannot be rolled back, because the old binary would exit.
    fn should_roll_back(&self, id: StepId, details: &GateFailureDetails<'_>) -> bool {
        let checks_all_members = |step: &Step| step.after.iter().any(is_health_gate);
        // In a cluster of two, the other member cannot be healthy without this one.
        let is_pair = self.plan.declared.members.len() == 2;
        let is_at_fault =
            |member: &MemberName| details.unhealthy.contains(member) && (details.unhealthy.len() == 1 || is_pair);
        let version_advanced =
            |action: &MemberAction| details.cluster_version.is_some_and(|minor| minor > action.from.minor());
        self.plan.step(id).is_some_and(|step| match &step.action {
            Action::Member(action) => {
                action.on_failure == OnFailure::RollbackMember
                    && can_roll_back(action)
                    && (details.dead.contains(&action.member)
                        || (!version_advanced(action) && checks_all_members(step) && is_at_fault(&action.member)))
            }
            _ => false,
        })
    }
}

pub(in crate::execute) fn can_roll_back(action: &MemberAction) -> bool {
    action.binary.old_sha256.is_some() || (action.keeps_its_binary() && action.settings.is_some())
}

fn is_health_gate(gate: &Gate) -> bool {
    matches!(gate, Gate::AllHealthy { .. } | Gate::AllServe { .. })
}

/// Returns the gates for a member that was rolled back. It must serve again, on its old version.
pub(super) fn undo_gates(step: &Step, action: &MemberAction) -> Vec<Gate> {
    let longest = |wanted: fn(&&Gate) -> bool| step.after.iter().filter(wanted).map(Gate::within).max();
    let any = longest(|_| true).unwrap_or_default();
    let health =
        step.after.iter().find(|gate| is_health_gate(gate)).cloned().unwrap_or(Gate::AllHealthy { within: any });
    let within = health.within();
    let mut gates = vec![health, Gate::OneLeader { within }];
    let own = action.keeps_its_binary().then_some(action.binary.new_sha256);
    if let Some(sha256) = action.binary.old_sha256.or(own) {
        let member = action.member.clone();
        let version = action.from.clone();
        let within = longest(|gate| matches!(gate, Gate::RunsVersion { .. })).unwrap_or(any);
        gates.push(Gate::RunsVersion { member, version, sha256, within });
    }
    gates
}
