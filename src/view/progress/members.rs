//! Each member's state during a run, in a few words.

use std::collections::BTreeMap;

use crate::erased::CollectMap as _;
use crate::execute::event::Event;
use crate::journal::{Effect, EffectResult, Entry};
use crate::plan::model::{Action, Operation, Plan, StepId};
use crate::units::{MemberName, Version};
use crate::view::plans::phrases::effect_name;
use crate::view::progress::abort_report::touched;

/// What is shown beside a member's name.
#[derive(Debug, Clone, Default)]
pub struct MemberState {
    pub text: String,
    pub activity: Activity,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Activity {
    /// The text only says which version the member ran when it was last observed.
    Running,
    /// The member was started, and its gates have not passed yet.
    Starting,
    #[default]
    Other,
}

impl From<String> for MemberState {
    fn from(text: String) -> Self {
        Self { text, activity: Activity::Other }
    }
}

fn running(text: String) -> MemberState {
    MemberState { text, activity: Activity::Running }
}

/// Tracks the members' states through the events of a run.
pub struct Members {
    actions: BTreeMap<StepId, Action>,
    to: Version,
    states: BTreeMap<MemberName, MemberState>,
}

impl Members {
    pub fn new(plan: &Plan) -> Self {
        let state = |name: &MemberName| match plan.basis.members.get(name).and_then(|seen| seen.server_version.as_ref())
        {
            Some(version) => running(format!("runs {version}")),
            None => "not running".to_owned().into(),
        };
        Self {
            actions: plan.steps().map(|step| (step.id, step.action.clone())).collect_map(),
            to: plan.summary.to.clone(),
            states: plan.declared.members.iter().map(|member| (member.name.clone(), state(&member.name))).collect_map(),
        }
    }

    /// Returns all states if the event may have changed any.
    pub fn update(&mut self, event: &Event) -> Option<&BTreeMap<MemberName, MemberState>> {
        let line = match event {
            Event::Journal(line) => line,
            Event::Waiting { step, soaking: true, .. } => return self.waiting(*step),
            _ => return None,
        };
        let (members, state) = match &line.entry {
            Entry::Intent { step, effect } => (self.affected(*step, effect), during(effect).into()),
            Entry::Outcome { step, effect, result, .. } => (self.affected(*step, effect), after(effect, result)?),
            Entry::StepDone { step, .. } => match self.actions.get(step)? {
                Action::Defragment(action) => (vec![action.member.clone()], "done, defragmented".to_owned().into()),
                Action::Member(action) => (vec![action.member.clone()], format!("done, runs {}", action.to).into()),
                Action::StartTogether { members } => (members.clone(), running(format!("runs {}", self.to))),
                _ => return None,
            },
            Entry::StepUndone { step, .. } => match self.actions.get(step)? {
                Action::Member(action) => (vec![action.member.clone()], running(format!("runs {} again", action.from))),
                _ => return None,
            },
            _ => return None,
        };
        for member in members {
            self.states.insert(member, state.clone());
        }
        Some(&self.states)
    }

    /// The members that an effect changes.
    fn affected(&self, step: StepId, effect: &Effect) -> Vec<MemberName> {
        match effect {
            Effect::Defragment { member } | Effect::ReplaceData { member } | Effect::ReplaceBinary { member } => {
                vec![member.clone()]
            }
            _ => touched(effect, self.actions.get(&step)),
        }
    }

    /// A member whose only remaining gate is the soak is healthy.
    fn waiting(&mut self, step: StepId) -> Option<&BTreeMap<MemberName, MemberState>> {
        let Action::Member(action) = self.actions.get(&step)? else { return None };
        let state = self.states.get_mut(&action.member)?;
        if state.activity != Activity::Starting {
            return None;
        }
        *state = SOAKING.to_owned().into();
        Some(&self.states)
    }
}

const STARTED: &str = "started, not ready yet";

/// The state between the operations on a stopped member.
const DOWN: &str = "down";

/// The state of a restarted member that has to stay healthy for the soak time.
const SOAKING: &str = "healthy, soaking";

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

/// The member's state after an effect, if that differs from its state during the effect.
fn after(effect: &Effect, result: &EffectResult) -> Option<MemberState> {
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
        EffectResult::Failed { .. } | EffectResult::Refused { .. } => Some("failed".to_owned().into()),
        EffectResult::Done { .. } | EffectResult::AlreadyDone { .. } if is_start => {
            Some(MemberState { text: STARTED.to_owned(), activity: Activity::Starting })
        }
        EffectResult::Done { .. } | EffectResult::Skipped { .. } if leaves_it_down => Some(DOWN.to_owned().into()),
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
    fn member_states_follow_the_run() {
        insta::assert_snapshot!(states_during(&upgrade(), runs::good().0));
    }

    /// A member must not be shown as stopping while it is down.
    #[test]
    fn members_whose_data_is_replaced_are_down_until_they_are_started() {
        let plan = whole_rollback();
        insta::assert_snapshot!(states_during(&plan, runs::all_done(&plan)));
    }

    fn states_during(plan: &Plan, events: Vec<Event>) -> String {
        let mut members = Members::new(plan);
        let mut seen = vec![members.states.values().map(|state| state.text.clone()).collect::<Vec<_>>().join(" | ")];
        for event in events {
            if let Some(states) = members.update(&event) {
                let now = states.values().map(|state| state.text.clone()).collect::<Vec<_>>().join(" | ");
                if seen.last() != Some(&now) {
                    seen.push(now);
                }
            }
        }
        seen.join("\n")
    }
}
