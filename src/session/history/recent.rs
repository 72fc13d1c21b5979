//! What the runs of the last day have done to each member.

use std::time::Duration;

use super::last_run::outcome_after;
use crate::journal::{Detail, Effect, EffectResult};
use crate::plan::membership::RunOutcome;
use crate::plan::model::{Kind, Operation, StepId};
use crate::plan::reboot::EarlierTurn;
use crate::plan::unattended::{Chore, RecentRun};
use crate::session::prelude::*;
use crate::session::records::{changing_runs, has_succeeded};
use crate::units::Timestamp;

const DAY: Duration = Duration::from_secs(24 * 3600);

struct ReadRun {
    id: String,
    plan: Plan,
    entries: Vec<Entry>,
    age: Duration,
    outcome: RunOutcome,
}

impl Session {
    /// Newest first. An unreadable run is an error, because the limits on unattended work depend on these.
    fn runs_of_last_day(&self) -> Result<Vec<ReadRun>, SessionError> {
        let mut runs = Vec::new();
        for (id, run) in changing_runs(&self.state, &self.cluster.name)? {
            let run = run?;
            let (Some(last), Ok(plan)) = (run.journal.lines.last(), run.plan) else { continue };
            let age = Timestamp::parse(&last.at).map_or(Duration::ZERO, |at| Timestamp::now().since(at));
            if age > DAY {
                break;
            }
            let outcome = outcome_after(&last.entry);
            runs.push(ReadRun {
                id,
                plan,
                entries: run.journal.lines.into_iter().map(|line| line.entry).collect(),
                age,
                outcome,
            });
        }
        Ok(runs)
    }

    pub(in crate::session) fn recent_runs(&self) -> Result<Vec<RecentRun>, SessionError> {
        let summarize = |run: ReadRun| RecentRun {
            chore: Chore::of(&run.plan),
            handled: run.handled_members(),
            current: run.current_member().cloned(),
            id: run.id,
            age: run.age,
            outcome: run.outcome,
        };
        Ok(self.runs_of_last_day()?.into_iter().map(summarize).collect())
    }

    /// Returns the members' turns in the reboots since the last one that succeeded.
    pub(in crate::session) fn unfinished_reboots(&self) -> Result<Vec<EarlierTurn>, SessionError> {
        let runs = self.runs_of_last_day()?;
        let reboots = runs.iter().filter(|run| run.plan.kind == Kind::Reboot);
        let mut turns = Vec::new();
        for run in reboots.take_while(|run| run.outcome != RunOutcome::Succeeded) {
            for step in run.plan.steps() {
                let Some(member) = step.action.disrupts().cloned() else { continue };
                let rebooted_from = run.rebooted_from(step.id);
                // A step that only starts a stopped member finishes no turn.
                let counts = rebooted_from.is_some() || !step.action.hooks().is_empty();
                turns.push(EarlierTurn { member, rebooted_from, is_done: counts && run.has_done(step.id) });
            }
        }
        Ok(turns)
    }

    /// Returns the latest run if a person has started it, and has neither finished it nor accepted what it left.
    pub(in crate::session) fn unfinished_attended_run(&self) -> Result<Option<String>, SessionError> {
        let Some((id, run)) = changing_runs(&self.state, &self.cluster.name)?.next() else { return Ok(None) };
        let run = run?;
        let is_settled = has_succeeded(&run)
            || run.plan.as_ref().is_ok_and(|plan| plan.is_unattended)
            || self.baseline().is_some_and(|baseline| baseline.is_after_run(&id));
        Ok((!is_settled).then_some(id))
    }
}

impl ReadRun {
    fn has_done(&self, id: StepId) -> bool {
        self.entries.iter().any(|entry| matches!(entry, Entry::StepDone { step, .. } if *step == id))
    }

    fn rebooted_from(&self, id: StepId) -> Option<String> {
        self.entries.iter().find_map(|entry| match entry {
            Entry::Intent { step, effect: Effect::Operate { operation: Operation::Reboot(reboot), .. } }
                if *step == id =>
            {
                Some(reboot.boot_id.clone())
            }
            _ => None,
        })
    }

    fn current_member(&self) -> Option<&MemberName> {
        let latest = self.entries.iter().rev().find_map(|entry| match entry {
            Entry::Intent { step, .. } => Some(*step),
            _ => None,
        });
        self.plan.step(latest.filter(|step| !self.has_done(*step))?)?.action.disrupts()
    }

    fn handled_members(&self) -> Vec<MemberName> {
        let replaced = self.plan.declared.members.iter().map(|member| &member.name).filter(|name| self.plan.adds(name));
        let others = self.entries.iter().filter_map(|entry| match entry {
            Entry::Outcome {
                step,
                result: EffectResult::Done { detail: Detail::Defragmented { .. } | Detail::Rebooted { .. } },
                ..
            } => self.plan.step(*step)?.action.disrupts(),
            _ => None,
        });
        replaced.chain(others).cloned().collect()
    }
}
