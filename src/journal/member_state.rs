//! What a run has done to each member's process, from the transitions of its operations.

use std::collections::BTreeMap;

use super::{Detail, EffectResult, Entry, GateStage};
use crate::erased::CollectMap as _;
use crate::plan::model::{Action, Operation, Plan, Step, Transition};
use crate::units::{MemberName, Version};

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct MemberState {
    pub phase: MemberPhase,
    /// The version that it was last observed serving, unless it has stopped or failed since.
    pub serves: Option<Version>,
    /// The version of a binary that the run has installed, until the member serves with it.
    pub installed: Option<Version>,
    /// The run has begun to undo its turn.
    pub is_rolled_back: bool,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum MemberPhase {
    /// The run has neither stopped nor started it.
    #[default]
    Untouched,
    Stopping,
    Stopped,
    Starting,
    /// The gates after its start have not passed yet.
    Started,
    /// The gates after its start have passed.
    Serving,
    /// An operation that stops or starts it has failed or was cut short, so it may or may not run.
    InDoubt,
}

#[derive(Debug, Clone)]
pub(super) struct Members(pub BTreeMap<MemberName, MemberState>);

impl Members {
    pub fn new(plan: &Plan) -> Self {
        let names = plan.declared.members.iter().map(|member| &member.name).chain(plan.basis.members.keys());
        let state = |name| {
            let serves = plan.basis.members.get(name).and_then(|observed| observed.server_version.clone());
            MemberState { serves, ..MemberState::default() }
        };
        Self(names.map(|name| (name.clone(), state(name))).collect_map())
    }

    pub fn record(&mut self, plan: &Plan, entry: &Entry) {
        match entry {
            Entry::Intent { step, effect } if let Some(operation) = effect.resolve(plan, *step) => {
                self.begin(operation)
            }
            Entry::Outcome { step, effect, result, .. } if let Some(operation) = effect.resolve(plan, *step) => {
                self.end(operation, result);
            }
            Entry::StepDone { step, .. } | Entry::StepUndone { step, .. } if let Some(step) = plan.step(*step) => {
                self.confirm(plan, step, |_| true);
            }
            Entry::GateFailed { step, stage: GateStage::After, culprits, unwell, dead, .. } => {
                // Gates that fail because of another member have still observed this one.
                if let Some(step) = plan.step(*step).filter(|step| matches!(step.action, Action::Member(_))) {
                    self.confirm(plan, step, |member| !culprits.contains(member));
                }
                for name in unwell.iter().chain(dead) {
                    self.member(name).serves = None;
                }
            }
            Entry::FellSilent { members } => members.keys().for_each(|name| self.member(name).serves = None),
            _ => {}
        }
    }

    fn member(&mut self, name: &MemberName) -> &mut MemberState {
        self.0.entry(name.clone()).or_default()
    }

    fn begin(&mut self, operation: Operation<'_>) {
        let Some((transition, names)) = operation.transition() else { return };
        for name in names {
            let member = self.member(name);
            member.is_rolled_back |= matches!(operation, Operation::RollBack(_));
            member.phase = match (transition, member.phase) {
                (Transition::Stop, MemberPhase::Stopped) => MemberPhase::Stopped,
                (Transition::Stop, _) => MemberPhase::Stopping,
                (Transition::Start, _) => MemberPhase::Starting,
            };
        }
    }

    fn end(&mut self, operation: Operation<'_>, result: &EffectResult) {
        if let (EffectResult::Done { detail: Detail::Swapped { version, .. } }, Some(name)) =
            (result, operation.member())
        {
            self.member(name).installed = Some(version.clone());
        }
        if matches!(result, EffectResult::Failed { .. }) && operation.resumes_on_failure() {
            let stopped = self.0.values_mut().filter(|member| member.phase == MemberPhase::Stopped);
            stopped.for_each(|member| member.phase = MemberPhase::InDoubt);
        }
        // A learner whose promotion fails is retired again.
        if let (Operation::Promote(name, _), EffectResult::Failed { .. }) = (operation, result) {
            self.member(name).phase = MemberPhase::InDoubt;
        }
        let Some((transition, names)) = operation.transition() else { return };
        for name in names {
            let member = self.member(name);
            member.phase = match (transition, result) {
                (Transition::Stop, EffectResult::Done { .. } | EffectResult::Skipped { .. }) => MemberPhase::Stopped,
                (Transition::Start, EffectResult::Done { .. } | EffectResult::Skipped { .. }) => MemberPhase::Started,
                // The member was found in the state that its step leads to, or in one that forbids the step.
                (Transition::Stop, EffectResult::AlreadyDone { .. } | EffectResult::Refused { .. })
                    if member.phase == MemberPhase::Stopping && member.serves.is_some() =>
                {
                    member.phase = MemberPhase::Untouched;
                    continue;
                }
                (_, EffectResult::AlreadyDone { .. }) => MemberPhase::Started,
                (_, EffectResult::Refused { .. } | EffectResult::Failed { .. } | EffectResult::LeftOff) => {
                    MemberPhase::InDoubt
                }
            };
            member.serves = None;
        }
    }

    /// Records that the gates of the step have seen the members serve that it starts.
    fn confirm(&mut self, plan: &Plan, step: &Step, is_observed: impl Fn(&MemberName) -> bool) {
        let last = step.action.operations().into_iter().filter_map(Operation::transition).next_back();
        let Some((Transition::Start, names)) = last else { return };
        for name in names.iter().filter(|name| is_observed(name)) {
            let member = self.member(name);
            let version = match &step.action {
                Action::Member(turn) if member.is_rolled_back => &turn.from,
                Action::Member(turn) => &turn.to,
                _ => &plan.summary.to,
            };
            member.serves = Some(version.clone());
            member.installed = None;
            if member.phase != MemberPhase::Untouched {
                member.phase = MemberPhase::Serving;
            }
        }
    }
}
