//! The engine decides which directive comes next, without I/O or a clock. Its state is the fold of the journal's
//! entries, so starting and resuming are the same.

mod failure_hints;
mod hooks;
mod kept_down;
mod manual_recovery;

use std::collections::BTreeSet;

use crate::journal::{Effect, EffectResult, Ending, Entry, GateStage};
use crate::knowledge::RestoreMeans;
use crate::plan::model::{Action, Gate, HookCall, MemberAction, MembershipChange, Operation, Plan, Step, StepId};
use crate::spec::hooks::HookPoint;
use crate::spec::model::OnFailure;
use crate::units::{MemberName, Minor, Problem, fix};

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
        effect: Effect,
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

/// The details of a gate failure, apart from its reasons.
struct GateFailureDetails<'e> {
    culprits: &'e [MemberName],
    unhealthy: &'e [MemberName],
    dead: &'e [MemberName],
    cluster_version: Option<Minor>,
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
                effect: Effect::PutBack { member: action.member.clone() },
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
                && matches!(step.action, Action::StopAll { .. } | Action::MarkReplacement(_) | Action::ReplaceData(_))
        });
        let ends = |step: &Step| matches!(step.action, Action::EndReplacement { .. });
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
        let has_fixed_order = self.plan.corrects_voters || self.plan.client_urls.is_some();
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
        if let Action::Certificates(action) = &step.action {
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
        match effects(step).into_iter().nth(next) {
            Some(effect) => Directive::Perform { step, effect },
            None => self.await_after(id),
        }
    }

    fn await_after(&self, id: StepId) -> Directive<'p> {
        let Some(step) = self.plan.step(id) else {
            return unknown_step(id);
        };
        let is_ending_early = self.early_ending(None).is_some();
        let keep = |gate: &&Gate| !is_ending_early || !gate.is_fixed_wait();
        Directive::Await { step, stage: GateStage::After, gates: step.after.iter().filter(keep).cloned().collect() }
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
        let more = self.plan.step(id).is_some_and(|step| next < effects(step).len());
        if more { Phase::Effects { step: id, next } } else { Phase::GatesAfter { step: id } }
    }

    fn effect_failed(&self, id: StepId, index: usize, mut failure: Problem) -> Phase {
        let action = self.plan.step(id).and_then(|step| match &step.action {
            Action::Member(action) => Some(action),
            _ => None,
        });
        let stopped = |action: &MemberAction| {
            action.operations.iter().take(index + 1).any(|operation| matches!(operation, Operation::Stop { .. }))
                || !action.operations.iter().any(|operation| matches!(operation, Operation::Stop { .. }))
        };
        let swapped = |action: &MemberAction| {
            let changes = |operation: &Operation| match operation {
                Operation::SwapBinary => true,
                Operation::RewriteSettings => action.keeps_its_binary(),
                _ => false,
            };
            action.operations.iter().take(index).any(changes)
        };
        // A member that was already down, on the binary that is being replaced, may not start with that binary.
        let was_down = |action: &MemberAction| {
            let has = |wanted: fn(&Operation) -> bool| action.operations.iter().any(wanted);
            let stops = has(|operation| matches!(operation, Operation::Stop { .. }));
            let swaps = has(|operation| matches!(operation, Operation::SwapBinary));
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
            _ if self.cluster_is_down() => failure.fixes = [self.hints_while_down(), failure.fixes].concat(),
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

    fn gate_failed(&mut self, id: StepId, stage: GateStage, why: &str, details: &GateFailureDetails<'_>) {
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

pub(super) fn can_roll_back(action: &MemberAction) -> bool {
    action.binary.old_sha256.is_some() || (action.keeps_its_binary() && action.settings.is_some())
}

fn is_health_gate(gate: &Gate) -> bool {
    matches!(gate, Gate::AllHealthy { .. } | Gate::AllServe { .. })
}

/// Returns the gates for a member that was rolled back. It must serve again, on its old version.
fn undo_gates(step: &Step, action: &MemberAction) -> Vec<Gate> {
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

/// Returns the effects of a step, in order.
pub fn effects(step: &Step) -> Vec<Effect> {
    match &step.action {
        Action::Compact { .. } => vec![Effect::Compact],
        Action::Defragment(action) => {
            let member = || action.member.clone();
            let transfer = action
                .hand_over
                .map(|how| Effect::Operate { member: member(), operation: Operation::HandOver { how } });
            let hooks = |point| {
                let calls = action.hooks.iter().filter(move |call| call.hook.point == point);
                calls.map(move |call| Effect::Operate { member: member(), operation: Operation::Hook(call.clone()) })
            };
            let work = transfer.into_iter().chain([Effect::Defragment { member: member() }]);
            hooks(HookPoint::BeforeStop).chain(work).chain(hooks(HookPoint::AfterStart)).collect()
        }
        Action::EndTurn { member, hooks } => {
            let run =
                |call: &HookCall| Effect::Operate { member: member.clone(), operation: Operation::Hook(call.clone()) };
            hooks.iter().map(run).collect()
        }
        Action::Certificates(_) => vec![Effect::Certificates],
        Action::DisarmNoSpace { .. } => vec![Effect::DisarmNoSpace],
        Action::Stage { .. } => vec![Effect::Stage],
        Action::Preflight { .. } => vec![Effect::Preflight],
        Action::Prepare { .. } => vec![Effect::Prepare],
        Action::Backup(_) => vec![Effect::Backup],
        Action::CompareData { .. } => vec![Effect::CompareData],
        Action::ReplaceTools { .. } => vec![Effect::ReplaceTools],
        Action::RepairBinary(_) => vec![Effect::RepairBinary],
        Action::FirstWrite(_) => vec![Effect::FirstWrite],
        Action::DeleteV2Keys { .. } => vec![Effect::DeleteV2Keys],
        Action::Auth(_) => vec![Effect::Auth],
        Action::RestoreKeys(_) => vec![Effect::RestoreKeys],
        Action::TakeRaftSnapshots(_) => vec![Effect::TakeRaftSnapshots],
        Action::EnableDowngrade(_) => vec![Effect::EnableDowngrade],
        Action::CancelDowngrade(_) => vec![Effect::CancelDowngrade],
        Action::Member(action) => action
            .operations
            .iter()
            .map(|operation| Effect::Operate { member: action.member.clone(), operation: operation.clone() })
            .collect(),
        Action::InstallMember(action) => vec![Effect::Create { member: action.member.clone() }],
        Action::CreateMember(action) => vec![Effect::Create { member: action.member.clone() }],
        Action::StartTogether { .. } => vec![Effect::StartTogether],
        Action::ReadyData { .. } => vec![Effect::ReadyData],
        Action::LayRestored(action) if action.means == RestoreMeans::ForceNewCluster => {
            vec![Effect::AssembleData, Effect::LayRestored]
        }
        Action::LayRestored(_) => vec![Effect::LayRestored],
        Action::CompareRestored { .. } => vec![Effect::CompareRestored],
        Action::StopAll { .. } => vec![Effect::StopAll],
        Action::MarkReplacement(_) => vec![Effect::MarkReplacement],
        Action::ReplaceData(action) => {
            let mut effects = vec![Effect::ReplaceData { member: action.member.clone() }];
            if action.replacement.binary.is_some() || action.replacement.settings.is_some() {
                effects.push(Effect::ReplaceBinary { member: action.member.clone() });
            }
            effects
        }
        Action::EndReplacement { .. } => vec![Effect::EndReplacement],
        Action::Finish { .. } => Vec::new(),
        Action::Membership(action) => {
            let effect = |&operation| Effect::Membership { member: action.member.clone(), operation };
            action.change.operations().iter().map(effect).collect()
        }
    }
}

/// Returns whether a run can end before this effect without leaving a member down.
fn stop_is_safe(step: &Step, next: usize) -> bool {
    match &step.action {
        Action::Defragment(_) => effects(step).get(next).and_then(Effect::hook_point) != Some(HookPoint::AfterStart),
        Action::Member(action) => {
            !action.operations.iter().take(next).any(|operation| matches!(operation, Operation::Stop { .. }))
                && action.operations.iter().skip(next).any(|operation| matches!(operation, Operation::Stop { .. }))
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
