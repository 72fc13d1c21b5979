//! What one stored run has done, step by step.

use super::last_run::outcome_after;
use crate::journal::{Detail, Effect, EffectResult, Ending, Entry, Line};
use crate::plan::changes::membership::RunOutcome;
use crate::plan::model::{Operation, Plan, StepId};
use crate::runtime::hook;
use crate::spec::hooks::HookPoint;
use crate::state::StoredRun;
use crate::units::{MemberName, Timestamp};

pub(super) struct ReadRun {
    pub id: String,
    pub plan: Plan,
    pub lines: Vec<Line>,
    /// The time of its last journal line.
    pub ended_at: Timestamp,
    pub outcome: RunOutcome,
}

impl ReadRun {
    /// Returns `None` if the plan is unreadable, or the run has not started.
    pub fn new(run: StoredRun) -> Option<Self> {
        let last = run.journal.lines.last()?;
        let ended_at = last.at;
        let outcome = outcome_after(&last.entry);
        Some(Self { id: run.id, plan: run.plan.ok()?, lines: run.journal.lines, ended_at, outcome })
    }

    pub fn has_begun(&self, id: StepId) -> bool {
        self.intents(id).next().is_some() || self.has_done(id)
    }

    pub fn has_done(&self, id: StepId) -> bool {
        self.entries().any(|entry| matches!(entry, Entry::StepDone { step, .. } if *step == id))
    }

    pub fn has_started(&self, id: StepId) -> bool {
        self.completed(id).any(|effect| {
            matches!(effect, Effect::Operate { operation: Operation::Start { .. }, .. } | Effect::PutBack { .. })
        })
    }

    pub fn has_left_stopped(&self, id: StepId) -> bool {
        let has_stopped =
            self.intents(id).any(|effect| matches!(effect, Effect::Operate { operation: Operation::Stop { .. }, .. }));
        has_stopped && !self.has_started(id) && !self.has_done(id)
    }

    /// Counts the step's `after_start` hooks that have succeeded.
    pub fn last_hooks_done(&self, id: StepId) -> usize {
        self.completed(id).filter(|effect| effect.hook_point() == Some(HookPoint::AfterStart)).count()
    }

    pub fn has_failed_at_last_hook(&self) -> bool {
        self.entries().any(|entry| {
            matches!(entry, Entry::Outcome { effect, result: EffectResult::Failed { .. }, .. }
                if effect.hook_point() == Some(HookPoint::AfterStart))
        })
    }

    /// Returns by when a hook of the step has ended, if the controller has died while it ran.
    pub fn orphaned_hook_ends_by(&self, id: StepId) -> Option<Timestamp> {
        let last = self.entries().rfind(|entry| matches!(entry, Entry::Intent { .. } | Entry::Outcome { .. }))?;
        match last {
            Entry::Intent { step, effect: Effect::Operate { operation: Operation::Hook(call), .. } } if *step == id => {
                Some(self.ended_at + hook::max_duration(call.hook.timeout.duration()))
            }
            _ => None,
        }
    }

    pub fn has_begun_defragmenting(&self, id: StepId) -> bool {
        self.intents(id).any(|effect| matches!(effect, Effect::Defragment { .. }))
    }

    pub fn was_held(&self) -> bool {
        matches!(self.entries().next_back(), Some(Entry::RunEnded { ending: Ending::Held { .. } }))
    }

    pub fn was_postponed(&self) -> bool {
        matches!(self.entries().next_back(), Some(Entry::RunEnded { ending: Ending::Postponed { .. } }))
    }

    pub fn rebooted_from(&self, id: StepId) -> Option<String> {
        self.intents(id).find_map(|effect| match effect {
            Effect::Operate { operation: Operation::Reboot(reboot), .. } => Some(reboot.boot_id.clone()),
            _ => None,
        })
    }

    /// Returns the members that it has defragmented or rebooted, or has set out to replace.
    pub fn handled_members(&self) -> Vec<MemberName> {
        let declared = self.plan.declared.members.iter().map(|member| &member.name);
        let replaced = declared.filter(|name| self.plan.adds(name) && !self.was_postponed());
        let others = self.entries().filter_map(|entry| match entry {
            Entry::Outcome {
                step,
                result: EffectResult::Done { detail: Detail::Defragmented { .. } | Detail::Rebooted { .. } },
                ..
            } => self.plan.step(*step)?.action.disrupts(),
            _ => None,
        });
        replaced.chain(others).cloned().collect()
    }

    fn entries(&self) -> impl DoubleEndedIterator<Item = &Entry> {
        self.lines.iter().map(|line| &line.entry)
    }

    fn intents(&self, id: StepId) -> impl Iterator<Item = &Effect> {
        self.entries().filter_map(move |entry| match entry {
            Entry::Intent { step, effect } if *step == id => Some(effect),
            _ => None,
        })
    }

    fn completed(&self, id: StepId) -> impl Iterator<Item = &Effect> {
        self.entries().filter_map(move |entry| match entry {
            Entry::Outcome {
                step, effect, result: EffectResult::Done { .. } | EffectResult::Skipped { .. }, ..
            } if *step == id => Some(effect),
            _ => None,
        })
    }
}
