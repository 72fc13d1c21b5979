//! A person may have changed a member for a reason that the spec does not know yet, such as an outage.

use crate::diff::options::describe;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::plan::base::input::Input;
use crate::plan::model::{Note, Plan};
use crate::plan::preconditions::checks::options::fatal_at_next_start;
use crate::plan::rules::PlanRule;
use crate::settings::live;
use crate::units::{Problem, group_pairs, listed};

/// Returns a decision for each manual change that the plan reverts by a restart.
pub(in crate::plan) fn decisions(plan: &Plan, input: &Input<'_>) -> Vec<Note> {
    let survey = Survey::from_inventory(input.inventory);
    let is_restarted = |member: &&SurveyedMember<'_>| {
        plan.steps_of_all_stages().any(|step| step.action.disrupts() == Some(&member.view.name))
    };
    // A change with which the member does not start cannot have fixed anything, and a repair must not wait for an answer.
    let works = |member: &&SurveyedMember<'_>| {
        member.etcd().is_some() && fatal_at_next_start(input.cluster, member, input.knowledge).is_empty()
    };
    let mut found = Vec::new();
    for member in survey.members.iter().filter(works).filter(is_restarted) {
        found.extend(changes(member, input).into_iter().map(|change| (change, member.view.name.clone())));
    }
    let decision = |(change, members): (String, Vec<_>)| {
        let observed = format!("this run reverts a manual change on {}: {change}", listed(&members));
        let fix = (PlanRule::ManualChange.definition().rule.fix)();
        Note::warning(PlanRule::ManualChange, Problem::observed(observed).fix(fix))
    };
    group_pairs(found).into_iter().map(decision).collect()
}

fn changes(member: &SurveyedMember<'_>, input: &Input<'_>) -> Vec<String> {
    let (Some(host), Some(facts)) = (member.host(), member.facts()) else { return Vec::new() };
    let reverts = &host.vitals.reverts;
    let at_start = crate::plan::preconditions::preparation::settings::at_start(facts);
    let option = |name: &String| {
        let value = live(&at_start, name, input.knowledge).or_else(|| live(facts, name, input.knowledge));
        describe(name, value)
    };
    let mut changes: Vec<String> = reverts.manual_options.iter().map(option).collect();
    if reverts.definition.is_some() {
        changes.push("the unit, a drop-in or the manifest was edited".to_owned());
    }
    if reverts.running_binary {
        changes.push("another build of etcd runs".to_owned());
    }
    changes
}
