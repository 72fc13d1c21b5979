//! Each member while a run goes on, in a few words: what it runs, or what is being done to it.

use std::collections::BTreeMap;

use crate::execute::event::Event;
use crate::journal::{Effect, EffectResult, Entry};
use crate::plan::model::{Action, Operation, Plan, StepId};
use crate::units::{MemberName, Version};
use crate::view::plans::phrases::effect_name;
use crate::view::progress::last_words::touched;

/// Follows a run.
pub struct Members {
    actions: BTreeMap<StepId, Action>,
    to: Version,
    states: BTreeMap<MemberName, String>,
}

impl Members {
    pub fn new(plan: &Plan) -> Self {
        let state = |name: &MemberName| match plan.basis.members.get(name).and_then(|seen| seen.server_version.as_ref())
        {
            Some(version) => format!("runs {version}"),
            None => "does not run".to_owned(),
        };
        Self {
            actions: plan.steps().map(|step| (step.id, step.action.clone())).collect(),
            to: plan.summary.to.clone(),
            states: plan.declared.members.iter().map(|member| (member.name.clone(), state(&member.name))).collect(),
        }
    }

    /// All members, where this event changed anything of them.
    pub fn tell(&mut self, event: &Event) -> Option<&BTreeMap<MemberName, String>> {
        let line = match event {
            Event::Journal(line) => line,
            Event::Waiting { step, for_what, .. } => return self.waits(*step, for_what),
            _ => return None,
        };
        let (members, state) = match &line.entry {
            Entry::Intent { step, effect } => (self.concerned(*step, effect), during(effect)),
            Entry::Outcome { step, effect, result, .. } => {
                (self.concerned(*step, effect), after(effect, result)?.to_owned())
            }
            Entry::StepDone { step, .. } => match self.actions.get(step)? {
                Action::Member(action) => (vec![action.member.clone()], format!("done, runs {}", action.to)),
                Action::StartTogether { members } => (members.clone(), format!("runs {}", self.to)),
                _ => return None,
            },
            Entry::StepUndone { step, .. } => match self.actions.get(step)? {
                Action::Member(action) => (vec![action.member.clone()], format!("runs {} again", action.from)),
                _ => return None,
            },
            _ => return None,
        };
        for member in members {
            self.states.insert(member, state.clone());
        }
        Some(&self.states)
    }

    /// The members that an effect does something to.
    fn concerned(&self, step: StepId, effect: &Effect) -> Vec<MemberName> {
        match effect {
            Effect::ReplaceData { member } | Effect::ReplaceBinary { member } => vec![member.clone()],
            _ => touched(effect, self.actions.get(&step)),
        }
    }

    /// Only time has to pass: the member is up.
    fn waits(&mut self, step: StepId, for_what: &[String]) -> Option<&BTreeMap<MemberName, String>> {
        let Action::Member(action) = self.actions.get(&step)? else { return None };
        let state = self.states.get_mut(&action.member)?;
        if state != COMES_UP || !for_what.iter().all(|what| what.starts_with("soak:")) {
            return None;
        }
        WATCHED.clone_into(state);
        Some(&self.states)
    }
}

const COMES_UP: &str = "comes up";

/// Until the next thing is done to it, or it is started.
const DOWN: &str = "down";

/// Of a member that was started, and of which all is well but that this has to last.
const WATCHED: &str = "healthy, watched";

fn during(effect: &Effect) -> String {
    match effect {
        Effect::StopAll | Effect::Operate { operation: Operation::Stop { .. }, .. } => "stopping".to_owned(),
        Effect::StartTogether
        | Effect::Operate { operation: Operation::Start { .. } | Operation::StartJoining { .. }, .. } => {
            "starting".to_owned()
        }
        Effect::ReplaceData { .. }
        | Effect::ReplaceBinary { .. }
        | Effect::Operate {
            operation:
                Operation::CopyDataDir { .. } | Operation::SwapBinary | Operation::RewriteSettings | Operation::SetDataAside,
            ..
        } => format!("down: {}", effect_name(effect)),
        _ => effect_name(effect).to_owned(),
    }
}

/// What it is until the next effect begins, where that is another thing than the effect itself.
fn after(effect: &Effect, result: &EffectResult) -> Option<&'static str> {
    let is_start = matches!(
        effect,
        Effect::StartTogether
            | Effect::PutBack { .. }
            | Effect::Operate { operation: Operation::Start { .. } | Operation::StartJoining { .. }, .. }
    );
    let leaves_it_down = matches!(
        effect,
        Effect::StopAll
            | Effect::ReplaceData { .. }
            | Effect::ReplaceBinary { .. }
            | Effect::Operate { operation: Operation::Stop { .. }, .. }
    );
    match result {
        EffectResult::Failed { .. } | EffectResult::Refused { .. } => Some("failed"),
        EffectResult::Done { .. } | EffectResult::AlreadyDone { .. } if is_start => Some(COMES_UP),
        EffectResult::Done { .. } | EffectResult::Skipped { .. } if leaves_it_down => Some(DOWN),
        EffectResult::Done { .. }
        | EffectResult::AlreadyDone { .. }
        | EffectResult::Skipped { .. }
        | EffectResult::LeftOff => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::testing::fixtures::{upgrade, whole_rollback};
    use crate::view::testing::runs;

    #[test]
    fn each_member_is_told_by_what_is_done_to_it() {
        insta::assert_snapshot!(told(&upgrade(), runs::good().0));
    }

    /// One that is down for long is never said to be stopping.
    #[test]
    fn members_whose_data_is_replaced_are_down_until_they_are_started() {
        let plan = whole_rollback();
        insta::assert_snapshot!(told(&plan, runs::all_done(&plan)));
    }

    fn told(plan: &Plan, events: Vec<Event>) -> String {
        let mut members = Members::new(plan);
        let mut seen = vec![members.states.values().cloned().collect::<Vec<_>>().join(" | ")];
        for event in events {
            if let Some(states) = members.tell(&event) {
                let now = states.values().cloned().collect::<Vec<_>>().join(" | ");
                if seen.last() != Some(&now) {
                    seen.push(now);
                }
            }
        }
        seen.join("\n")
    }
}
