//! The engine decides which directive comes next, without I/O or a clock. Its state is the fold of the journal's
//! entries, so starting and resuming are the same.

mod failure_hints;
mod failures;
mod hooks;
mod kept_down;
mod manual_recovery;

use std::collections::BTreeSet;

pub(super) use self::failures::can_roll_back;
use self::failures::{GateFailureDetails, undo_gates};
use crate::journal::{EffectResult, Ending, Entry, FailureCause, GateStage};
use crate::plan::model::{
    Action, ClusterOp, Gate, MemberAction, MembershipChange, Operation, Plan, Step, StepId, TurnOp,
};
use crate::spec::hooks::HookPoint;
use crate::units::{MemberName, Problem, fix};

/// What the driver must do next.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Directive<'p> {
    /// Evaluate these gates on fresh observations until they pass or time out.
    Await {
        step: &'p Step,
        stage: GateStage,
        gates: Vec<Gate>,
    },
    Perform {
        step: &'p Step,
        /// The operation's position in the step. `None` for the rollback of the step.
        index: Option<usize>,
        operation: Operation<'p>,
    },
    End(Ending),
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Phase {
    /// Between steps: the next step is picked and its gates are evaluated.
    Between,
    /// The effect with this index is next, or in flight.
    Effects {
        step: StepId,
        next: usize,
    },
    GatesAfter {
        step: StepId,
    },
    RollingBack {
        step: StepId,
        failure: Problem,
    },
    GatesUndo {
        step: StepId,
        failure: Problem,
    },
    Ended(Ending),
}

/// How often in one run a member may be postponed because it has just become leader. If leadership changes more often
/// than this, waiting for a better moment is pointless.
const MAX_DEFERRALS: u32 = 16;

pub struct Engine<'p> {
    plan: &'p Plan,
    done: BTreeSet<StepId>,
    /// How often a member step was postponed because its member was the leader when its turn came.
    deferrals: u32,
    leader: Option<MemberName>,
    stop_requested: Option<String>,
    lock_lost: Option<String>,
    stalled: Option<(Option<StepId>, Problem)>,
    phase: Phase,
}

impl<'p> Engine<'p> {
    /// Creates an engine at the start of a plan.
    pub fn new(plan: &'p Plan) -> Self {
        Self {
            plan,
            done: BTreeSet::new(),
            deferrals: 0,
            leader: plan.summary.leader.clone(),
            stop_requested: None,
            lock_lost: None,
            stalled: None,
            phase: Phase::Between,
        }
    }

    pub fn directive(&self) -> Directive<'p> {
        match &self.phase {
            Phase::Between => self.between(),
            Phase::Effects { step, next } => self.effect(*step, *next),
            Phase::GatesAfter { step } => self.await_after(*step),
            Phase::RollingBack { step, .. } => self.with_member(*step, |step, action| Directive::Perform {
                step,
                index: None,
                operation: Operation::RollBack(action),
            }),
            Phase::GatesUndo { step, .. } => self.with_member(*step, |step, action| Directive::Await {
                step,
                stage: GateStage::Undo,
                gates: undo_gates(step, action),
            }),
            Phase::Ended(ending) => Directive::End(ending.clone()),
        }
    }

    /// Returns whether a running member is about to be disrupted, and its step has done nothing yet that makes it too
    /// late to recheck the preceding gates.
    pub fn is_before_a_stop(&self) -> bool {
        match &self.phase {
            Phase::Effects { step, next } => {
                self.plan.step(*step).is_some_and(|step| step.action.disrupts().is_some() && stop_is_safe(step, *next))
            }
            _ => false,
        }
    }

    /// Applies a journal entry. Entries that do not concern the engine change nothing.
    pub fn record(&mut self, entry: &Entry) {
        match entry {
            Entry::ReadyFor { step, leader, at_target, .. } => self.ready(*step, leader.clone(), at_target),
            Entry::Outcome { step, result, .. } => self.outcome(*step, result),
            Entry::StepDone { step, leader, .. } | Entry::StepUndone { step, leader, .. } => {
                self.gates_passed(*step, leader.clone());
            }
            Entry::GateFailed { step, stage, reasons, culprits, unwell: unhealthy, dead, cluster_version, .. } => {
                let details = GateFailureDetails { culprits, unhealthy, dead, cluster_version: *cluster_version };
                self.gate_failed(*step, *stage, &reasons.join("; "), &details);
            }
            Entry::StopRequested { signal } => self.stop_requested = Some(signal.clone()),
            Entry::LockLost { reason } => self.lock_lost = Some(reason.clone()),
            Entry::RunEnded { ending } => self.phase = Phase::Ended(ending.clone()),
            Entry::StallTooLong { step, bound_ms, .. } => {
                self.stalled = Some((*step, self.stall_too_long(*bound_ms)));
            }
            Entry::RunStarted { .. } | Entry::Intent { .. } | Entry::Availability { .. } | Entry::FellSilent { .. } => {
            }
        }
    }

    fn between(&self) -> Directive<'p> {
        let Some(step) = self.pick() else {
            return Directive::End(Ending::Succeeded);
        };
        if let Some(ending) = self.early_ending(None)
            && !self.cluster_is_down()
        {
            return Directive::End(ending);
        }
        if self.pauses_after_first_member() || self.pauses_before(step, &[]) {
            return Directive::End(Ending::Held { before: step.id });
        }
        Directive::Await { step, stage: GateStage::Before, gates: step.before.clone() }
    }

    /// Returns whether all members were stopped, by this plan or by one that this plan finishes, and are not all back
    /// yet. Ctrl-C must not leave a cluster in that state.
    fn cluster_is_down(&self) -> bool {
        let started = self.plan.steps().any(|step| {
            self.done.contains(&step.id)
                && matches!(
                    step.action,
                    Action::Cluster(ClusterOp::StopAll { .. } | ClusterOp::MarkReplacement(_))
                        | Action::ReplaceData(_)
                        | Action::RevertData(_)
                )
        });
        let ends = |step: &Step| matches!(step.action, Action::Cluster(ClusterOp::EndReplacement { .. }));
        started && self.plan.steps().any(|step| ends(step) && !self.done.contains(&step.id))
    }

    /// Returns the next step in plan order, except that the leader waits until the other members of its rung are done.
    fn pick(&self) -> Option<&'p Step> {
        let next = self.plan.steps().find(|step| !self.done.contains(&step.id))?;
        if self.disrupts_leader(next) {
            return self.other_members_of_rung(next).next().or(Some(next));
        }
        Some(next)
    }

    /// Returns whether the step disrupts the last observed leader, and can wait. While the leader counts stale voters, some
    /// members cannot start. The lists for the clients are made for the planned order too.
    fn disrupts_leader(&self, step: &Step) -> bool {
        let has_fixed_order = self.plan.request.corrects_voters() || self.plan.client_urls.is_some();
        !has_fixed_order && step.action.disrupts().is_some_and(|member| self.leader.as_ref() == Some(member))
    }

    /// Returns the other unfinished member steps of the same rung.
    fn other_members_of_rung(&self, step: &Step) -> impl Iterator<Item = &'p Step> {
        let rung = self.plan.rungs.iter().find(|rung| rung.steps.iter().any(|other| other.id == step.id));
        let id = step.id;
        rung.into_iter()
            .flat_map(|rung| &rung.steps)
            .filter(move |other| other.id != id && other.action.disrupts().is_some())
            .filter(|other| !self.done.contains(&other.id))
    }

    /// Returns the outcome with which the run must end early, at the next safe point, if there is one.
    fn early_ending(&self, step: Option<StepId>) -> Option<Ending> {
        if let Some(reason) = &self.lock_lost {
            let todo =
                vec![fix!("run ", self.command(), " again to reacquire the locks and finish from the current state")];
            return Some(Ending::failure(step, reason.clone(), None, todo));
        }
        if let Some((step, Problem { observed: reason, fixes: todo, .. })) = self.stalled.clone() {
            return Some(Ending::failure(step, reason, None, todo));
        }
        let signal = self.stop_requested.clone()?;
        if self.is_forcing() { None } else { Some(Ending::Interrupted { signal }) }
    }

    /// Returns whether the run may end while it waits for a member, without leaving the whole cluster down.
    pub(super) fn may_end_a_wait(&self) -> bool {
        !self.cluster_is_down() && !self.is_forcing()
    }

    /// Returns whether a recovery has stopped members, and its survivor does not serve yet.
    fn is_forcing(&self) -> bool {
        let has = |is_done: bool, is_wanted: fn(&MembershipChange) -> bool| {
            let mut steps = self.plan.steps().filter(|step| self.done.contains(&step.id) == is_done);
            steps.any(|step| step.membership_change().is_some_and(|(_, change)| is_wanted(change)))
        };
        has(true, |change| matches!(change, MembershipChange::Suspend(_)))
            && has(false, |change| matches!(change, MembershipChange::ForceNewCluster { .. }))
    }

    /// Returns the member that was stopped and has not been restarted, if there is one.
    pub fn stopped_member(&self) -> Option<MemberName> {
        match self.phase {
            Phase::Effects { step, next } if self.plan.step(step).is_some_and(|step| !stop_is_safe(step, next)) => {
                self.member_of(step)
            }
            Phase::RollingBack { step, .. } => self.member_of(step),
            _ => None,
        }
    }

    /// Returns whether the plan has a pause after its first member, and that is done. It need not be the first in the plan,
    /// because the leader waits.
    fn pauses_after_first_member(&self) -> bool {
        self.plan.pauses_after_first_member() && self.plan.turns().iter().any(|(id, _)| self.done.contains(id))
    }

    /// Returns whether the run must pause before this step. It pauses before the last member of a rung if the spec asks
    /// for that, unless the plan records that it has already paused there. Members that already run the new minor
    /// version, for whatever reason, count as done.
    fn pauses_before(&self, step: &Step, at_target: &[MemberName]) -> bool {
        if let Action::Cluster(ClusterOp::Certificates(action)) = &step.action {
            return action.pauses;
        }
        if let Some((_, change)) = step.membership_change() {
            return *change == MembershipChange::Hold;
        }
        let is_left = |other: &Step| self.member_of(other.id).is_some_and(|member| !at_target.contains(&member));
        let is_last = matches!(step.action, Action::Member(_)) && !self.other_members_of_rung(step).any(is_left);
        is_last
            && self.plan.rungs.iter().any(|rung| {
                let pauses =
                    rung.no_return.as_ref().is_some_and(|point| point.hold.is_some() && point.goes_on.is_none());
                pauses && rung.steps.iter().any(|other| other.id == step.id)
            })
    }

    fn effect(&self, id: StepId, next: usize) -> Directive<'p> {
        let Some(step) = self.plan.step(id) else {
            return unknown_step(id);
        };
        // A stop request is honored as long as the current member is still running.
        if let Some(ending) = self.early_ending(Some(id))
            && stop_is_safe(step, next)
            && !self.cluster_is_down()
        {
            return Directive::End(ending);
        }
        match step.operation(Some(next)) {
            Some(operation) => Directive::Perform { step, index: Some(next), operation },
            None => self.await_after(id),
        }
    }

    fn await_after(&self, id: StepId) -> Directive<'p> {
        let Some(step) = self.plan.step(id) else {
            return unknown_step(id);
        };
        let is_ending_early = self.early_ending(None).is_some();
        let keep = |gate: &&Gate| !is_ending_early || !gate.is_watch();
        let mut gates: Vec<Gate> = step.after.iter().filter(keep).cloned().collect();
        if let Some(longer) = self.soak_of_postponed(step) {
            for gate in gates.iter_mut().filter(|gate| matches!(gate, Gate::Soak { .. })) {
                *gate = longer.clone();
            }
        }
        Directive::Await { step, stage: GateStage::After, gates }
    }

    /// The first member of a pass soaks longest. If that one was postponed, the member that has taken its place does.
    fn soak_of_postponed(&self, step: &Step) -> Option<&'p Gate> {
        let rung = self.plan.rungs.iter().find(|rung| rung.steps.iter().any(|other| other.id == step.id))?;
        let mut turns = rung.steps.iter().filter(|other| other.action.disrupts().is_some());
        if step.action.disrupts().is_none() || turns.clone().any(|turn| self.done.contains(&turn.id)) {
            return None;
        }
        turns.next()?.after.iter().find(|gate| matches!(gate, Gate::Soak { .. }))
    }

    fn with_member(&self, id: StepId, then: impl FnOnce(&'p Step, &'p MemberAction) -> Directive<'p>) -> Directive<'p> {
        match self.plan.step(id) {
            Some(step) => match &step.action {
                Action::Member(action) => then(step, action),
                _ => unknown_step(id),
            },
            None => unknown_step(id),
        }
    }

    fn ready(&mut self, id: StepId, leader: Option<MemberName>, at_target: &[MemberName]) {
        // If no observation was needed, keep the last observed leader.
        if leader.is_some() {
            self.leader = leader;
        }
        let Some(step) = self.plan.step(id) else {
            return;
        };
        // The gates are checked again after a hook. The member has been prepared by then, so it keeps its turn.
        let hooks_done = self.leading_hooks_done(step);
        if hooks_done > 0 {
            self.phase = self.after_effect(id, hooks_done);
            return;
        }
        if self.disrupts_leader(step)
            && self.deferrals < MAX_DEFERRALS
            && self.other_members_of_rung(step).next().is_some()
        {
            self.deferrals += 1;
            // This also applies if the gates were being rechecked just before the stop.
            self.phase = Phase::Between;
            return;
        }
        self.phase = if self.pauses_before(step, at_target) {
            Phase::Ended(Ending::Held { before: id })
        } else {
            self.after_effect(id, 0)
        };
    }

    fn outcome(&mut self, id: StepId, result: &EffectResult) {
        if let (Phase::Effects { step, .. }, EffectResult::AlreadyDone { .. }) = (&self.phase, result)
            && *step == id
        {
            self.phase = Phase::GatesAfter { step: id };
            return;
        }
        if *result == EffectResult::LeftOff
            && let Some(ending) = self.early_ending(Some(id))
        {
            self.phase = Phase::Ended(ending);
            return;
        }
        if let (Phase::Effects { step, next }, EffectResult::Refused { reason, .. }) = (&self.phase, result)
            && *step == id
            && self.plan.step(id).is_some_and(|step| stop_is_safe(step, *next))
        {
            let todo = [result.fixes(), vec![self.rerun_hint()]].concat();
            self.phase = self.ended(id, Problem::observed(reason.clone()).fixes(todo), None);
            return;
        }
        if let (Phase::Effects { step, .. }, EffectResult::Failed { reason, .. }) = (&self.phase, result)
            && *step == id
            && self.plan.carry_over().is_some()
            && result.failure_cause() == Some(FailureCause::Undone)
        {
            // The members run on their own data again.
            let todo = [result.fixes(), vec![self.rerun_hint()]].concat();
            self.phase = self.ended(id, Problem::observed(reason.clone()).fixes(todo), None);
            return;
        }
        let failed = match result {
            EffectResult::Failed { reason, .. } | EffectResult::Refused { reason, .. } => {
                Some(Problem::observed(reason.clone()).fixes(result.fixes()))
            }
            EffectResult::LeftOff => Some(Problem::observed("it was interrupted partway".to_owned())),
            EffectResult::Done { .. } | EffectResult::Skipped { .. } | EffectResult::AlreadyDone { .. } => None,
        };
        self.phase = match (&self.phase, failed) {
            (Phase::Effects { step, next }, None) if *step == id => self.after_effect(id, next + 1),
            (Phase::Effects { step, next }, Some(failure)) if *step == id => self
                .host_work_failed(id, *next, result, &failure)
                .unwrap_or_else(|| self.effect_failed(id, *next, failure)),
            (Phase::RollingBack { step, failure }, None) if *step == id => {
                Phase::GatesUndo { step: id, failure: failure.clone() }
            }
            (Phase::RollingBack { step, failure }, Some(rollback_failure)) if *step == id => {
                let reason =
                    format!("{}; rolling back the member also failed: {}", failure.observed, rollback_failure.observed);
                // If another party changed the files, it is up to the user what happens to them.
                let is_refused = matches!(result, EffectResult::Refused { .. });
                let rest = if is_refused { vec![self.rerun_hint()] } else { self.manual_recovery_hints(id) };
                let todo = [failure.fixes.clone(), rollback_failure.fixes, rest].concat();
                self.ended(id, Problem::observed(reason).fixes(todo), None)
            }
            (phase, _) => phase.clone(),
        };
    }

    fn after_effect(&self, id: StepId, next: usize) -> Phase {
        let more = self.plan.step(id).is_some_and(|step| next < step.action.operations().len());
        if more { Phase::Effects { step: id, next } } else { Phase::GatesAfter { step: id } }
    }

    fn gates_passed(&mut self, id: StepId, leader: Option<MemberName>) {
        // If no observation was needed, keep the last observed leader.
        if leader.is_some() {
            self.leader = leader;
        }
        self.phase = match &self.phase {
            Phase::GatesAfter { step } if *step == id => {
                self.done.insert(id);
                Phase::Between
            }
            Phase::GatesUndo { step, failure } if *step == id => {
                let mut failure = failure.clone();
                failure.fixes.push(fix!("find the cause in the error and the log lines, and fix it"));
                failure.fixes.push(self.rerun_hint());
                self.ended(id, failure, self.member_of(id))
            }
            phase => phase.clone(),
        };
    }

    fn ended(&self, id: StepId, failure: Problem, rolled_back: Option<MemberName>) -> Phase {
        let Problem { observed: reason, fixes: mut todo, .. } = failure;
        todo.extend(self.downgrade_hint(id));
        Phase::Ended(Ending::failure(Some(id), reason, rolled_back, todo))
    }

    fn member_of(&self, id: StepId) -> Option<MemberName> {
        match &self.plan.step(id)?.action {
            Action::Member(action) => Some(action.member.clone()),
            _ => None,
        }
    }
}

/// Returns whether a run can end before this effect without leaving a member down.
fn stop_is_safe(step: &Step, next: usize) -> bool {
    match &step.action {
        Action::Defragment(_) => {
            step.operation(Some(next)).and_then(Operation::hook_point) != Some(HookPoint::AfterStart)
        }
        Action::Member(action) => {
            !action.operations.iter().take(next).any(|operation| matches!(operation, TurnOp::Stop { .. }))
                && action.operations.iter().skip(next).any(|operation| matches!(operation, TurnOp::Stop { .. }))
        }
        _ => next == 0,
    }
}

/// Fails the run. A journal that refers to a step that is not in the plan belongs to another plan.
fn unknown_step<'p>(id: StepId) -> Directive<'p> {
    Directive::End(Ending::failure(
        Some(id),
        format!("the journal refers to step {}, which is not in this plan", id.0),
        None,
        Vec::new(),
    ))
}
