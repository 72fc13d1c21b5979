//! The message after a second signal aborts a run: the last known state of each member.

use std::collections::BTreeMap;

use crate::erased::CollectMap as _;
use crate::execute::event::Event;
use crate::journal::{Effect, EffectResult, Entry};
use crate::plan::model::{Action, Operation, Plan};
use crate::units::{MemberName, fix, mention};
use crate::view::again::Again;
use crate::view::plans::actions::describe;
use crate::view::plans::phrases::effect;
use crate::view::plans::refusal::error_text;
use crate::view::terminal::page::Style;

const UNTOUCHED: &str = "was not stopped by this run";
const STOPPING: &str = "was being stopped";
const DOWN: &str = "is down: it was stopped";
const STARTING: &str = "was being started";
const STARTED: &str = "was started, but is not known to be healthy yet";
const START_FAILED: &str = "is down: it failed to start";
const DONE: &str = "is up: its step is done";
const UNEXPECTED_BINARY: &str = "runs a binary that the plan did not expect, and was left unchanged";
const ROLLING_BACK: &str = "was being rolled back to its old binary";
const ROLLED_BACK: &str = "was rolled back to its old binary, but is not known to be healthy yet";
const UNDONE: &str = "is up again on its old binary";

/// Tracks a run so that it can be described if it is aborted.
pub struct AbortReport {
    plan: Plan,
    again: Again,
    run: Option<String>,
    members: BTreeMap<MemberName, &'static str>,
    /// The effect that has started and has no outcome yet.
    begun: Option<String>,
}

impl AbortReport {
    pub fn new(plan: &Plan, again: Again) -> Self {
        let members = plan.declared.members.iter().map(|member| (member.name.clone(), UNTOUCHED)).collect_map();
        Self { plan: plan.clone(), again, run: None, members, begun: None }
    }

    pub fn add(&mut self, event: &Event) {
        let Event::Journal(line) = event else { return };
        match &line.entry {
            Entry::RunStarted { run, .. } => self.run = Some(run.clone()),
            Entry::Intent { step, effect: begun } => {
                let action = self.plan.step(*step).map(|step| &step.action);
                let (member, what) = effect(begun, action);
                let title = || action.map(|action| describe(&self.plan, action).title()).unwrap_or_default();
                let subject = member.map_or_else(title, ToString::to_string);
                self.begun = Some(format!("{subject}: {what}"));
                let members = touched(begun, action);
                self.set_state(members, state_when_begun(begun));
            }
            Entry::Outcome { step, effect, result, .. } => {
                self.begun = None;
                let members = touched(effect, self.plan.step(*step).map(|step| &step.action));
                self.set_state(members, state_after(effect, result));
            }
            Entry::StepDone { step, .. } => self.set_step_state(*step, DONE),
            Entry::StepUndone { step, .. } => self.set_step_state(*step, UNDONE),
            Entry::ReadyFor { .. }
            | Entry::GateFailed { .. }
            | Entry::StopRequested { .. }
            | Entry::LockLost { .. }
            | Entry::Availability { .. }
            | Entry::StallTooLong { .. }
            | Entry::FellSilent { .. }
            | Entry::RunEnded { .. } => {}
        }
    }

    fn set_step_state(&mut self, step: crate::plan::model::StepId, state: &'static str) {
        if let Some(Action::Member(action)) = self.plan.step(step).map(|step| &step.action) {
            self.members.insert(action.member.clone(), state);
        }
    }

    fn set_state(&mut self, members: Vec<MemberName>, state: Option<&'static str>) {
        let Some(state) = state else { return };
        for member in members {
            self.members.insert(member, state);
        }
    }

    /// Renders the state in which the run leaves the members.
    pub fn text(&self, signal: &str, style: Style) -> String {
        let mut message = format!("aborted by a second {signal}");
        if let Some(begun) = &self.begun {
            message.push_str(&format!("\nin progress, outcome unknown: {begun}"));
        }
        for (member, state) in &self.members {
            message.push_str(&format!("\n{member} {state}"));
        }
        let mut todo = vec![fix!("run ", self.again.invocation(), " to start any stopped member and continue")];
        if let Some(run) = &self.run {
            todo.push(self.again.complete(fix!(mention!("runs", "show", run), " shows what was done")));
        }
        error_text(&message, &todo, None, style)
    }
}

/// The members that an effect starts or stops.
pub(in crate::view) fn touched(effect: &Effect, action: Option<&Action>) -> Vec<MemberName> {
    match (effect, action) {
        (Effect::Operate { member, .. } | Effect::PutBack { member }, _) => vec![member.clone()],
        (Effect::StopAll, Some(Action::StopAll { members, .. }))
        | (Effect::StartTogether, Some(Action::StartTogether { members })) => members.clone(),
        _ => Vec::new(),
    }
}

fn state_when_begun(effect: &Effect) -> Option<&'static str> {
    match effect {
        Effect::Operate { operation: Operation::Stop { .. }, .. } | Effect::StopAll => Some(STOPPING),
        Effect::Operate { operation: Operation::Start { .. }, .. } | Effect::StartTogether => Some(STARTING),
        Effect::PutBack { .. } => Some(ROLLING_BACK),
        _ => None,
    }
}

fn state_after(effect: &Effect, result: &EffectResult) -> Option<&'static str> {
    let failed = matches!(result, EffectResult::Failed { .. });
    if let (Effect::Operate { .. } | Effect::PutBack { .. }, EffectResult::Refused { .. }) = (effect, result) {
        return Some(UNEXPECTED_BINARY);
    }
    match effect {
        Effect::Operate { operation: Operation::Stop { .. }, .. }
            if matches!(result, EffectResult::AlreadyDone { .. }) =>
        {
            Some(UNTOUCHED)
        }
        // A member that failed to stop may still be running.
        Effect::Operate { operation: Operation::Stop { .. }, .. } | Effect::StopAll => (!failed).then_some(DOWN),
        Effect::Operate { operation: Operation::Start { .. }, .. } | Effect::StartTogether => {
            Some(if failed { START_FAILED } else { STARTED })
        }
        Effect::PutBack { .. } => Some(if failed { START_FAILED } else { ROLLED_BACK }),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::journal::{Detail, JOURNAL_FORMAT, Line};
    use crate::plan::model::Step;
    use crate::units::timestamp::time;
    use crate::view::testing::fixtures::upgrade;

    #[test]
    fn an_aborted_run_reports_the_state_of_each_member() {
        let plan = upgrade();
        let steps: Vec<&Step> = plan.steps().filter(|step| matches!(step.action, Action::Member(_))).collect();
        let again =
            Again { words: ["quorate", "apply", "-var", "a=1"].map(str::to_owned).to_vec(), untold: Vec::new() };
        let mut words = AbortReport::new(&plan, again);
        let mut record = |entry| {
            let at = time("2026-01-02T03:04:05.678Z");
            words.add(&Event::Journal(Line { format: JOURNAL_FORMAT, seq: 1, at, entry }));
        };
        record(Entry::StepDone { step: steps[0].id, leader: None, waited_ms: 0 });
        let done = || EffectResult::Done { detail: Detail::Nothing };
        for effect in crate::execute::engine::effects(steps[1]) {
            let is_swap = matches!(effect, Effect::Operate { operation: Operation::SwapBinary, .. });
            record(Entry::Intent { step: steps[1].id, effect: effect.clone() });
            if is_swap {
                break;
            }
            record(Entry::Outcome { step: steps[1].id, effect, result: done(), took_ms: 1 });
        }
        let text = words.text("SIGINT", Style::plain(100));
        let member = |step: &Step| match &step.action {
            Action::Member(action) => action.member.clone(),
            _ => unreachable!(),
        };
        let [first, second, third] = [member(steps[0]), member(steps[1]), member(steps[2])];
        for line in [
            "aborted by a second SIGINT".to_owned(),
            format!("in progress, outcome unknown: {second}: install the new binary"),
            format!("{first} is up: its step is done"),
            format!("{second} is down: it was stopped"),
            format!("{third} was not stopped by this run"),
            "quorate apply -var a=1".to_owned(),
        ] {
            assert!(text.contains(&line), "{line} is not in: {text}");
        }
    }
}
