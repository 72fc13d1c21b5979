//! Each member's version before and after a run, from the plan and the journal.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::erased::CollectMap as _;
use crate::journal::{Detail, Effect, EffectResult, Entry, GateStage, Line};
use crate::plan::model::{Action, MembershipAction, MembershipChange, Plan};
use crate::units::MemberName;

#[derive(Debug, Default, Clone)]
struct After {
    /// The version that the member was observed serving.
    version: Option<String>,
    /// A note about the installed binary, if the member was not observed serving.
    binary: Option<String>,
}

/// Returns each member's name, its version before and after, and an optional note.
pub fn versions(plan: &Plan, lines: &[Line]) -> Vec<Value> {
    let before: BTreeMap<&MemberName, Option<String>> = plan
        .declared
        .members
        .iter()
        .map(|member| &member.name)
        .chain(plan.basis.members.keys())
        .map(|name| {
            let observed = plan.basis.members.get(name).and_then(|member| member.server_version.as_ref());
            (name, observed.map(ToString::to_string))
        })
        .collect_map();
    let mut after: BTreeMap<&MemberName, After> =
        before.iter().map(|(name, version)| (*name, After { version: version.clone(), binary: None })).collect_map();
    for line in lines {
        follow(plan, &line.entry, &mut after);
    }
    let each = before.into_iter().map(|(name, before)| {
        let after = after.get(name).cloned().unwrap_or_default();
        let note = after.binary.map(|what| format!("{what}; the member was not observed serving"));
        json!({
            "name": name,
            "changed": before != after.version,
            "before": before.unwrap_or_else(|| "not serving".to_owned()),
            "after": after.version.unwrap_or_else(|| "not observed serving".to_owned()),
            "note": note,
        })
    });
    each.collect()
}

fn follow<'a>(plan: &'a Plan, entry: &'a Entry, after: &mut BTreeMap<&'a MemberName, After>) {
    match entry {
        Entry::Outcome { effect, result: EffectResult::Done { detail }, .. } => match (effect, detail) {
            (Effect::Operate { member, .. } | Effect::ReplaceBinary { member }, Detail::Swapped { version, .. }) => {
                after.entry(member).or_default().binary = Some(format!("the {version} binary is installed"));
            }
            (Effect::Operate { member, .. }, Detail::Stopped { .. }) => after.entry(member).or_default().version = None,
            (Effect::PutBack { member }, _) => {
                let old = plan.basis.members.get(member).and_then(|member| member.server_version.as_ref());
                *after.entry(member).or_default() = After { version: old.map(ToString::to_string), binary: None };
            }
            (Effect::StopAll, _) => after.values_mut().for_each(|member| member.version = None),
            (
                Effect::Membership { member, .. },
                Detail::LeftCluster { .. } | Detail::Stopped { .. } | Detail::Retired { .. },
            ) => {
                after.entry(member).or_default().version = None;
            }
            _ => {}
        },
        Entry::Outcome { effect: Effect::PutBack { member }, result: EffectResult::Failed { .. }, .. } => {
            let old = plan.basis.members.get(member).and_then(|member| member.server_version.as_ref());
            let old = old.map_or_else(|| "its old binary".to_owned(), |old| format!("the {old} binary"));
            *after.entry(member).or_default() =
                After { version: None, binary: Some(format!("the rollback to {old} failed")) };
        }
        Entry::GateFailed { step, stage: GateStage::After, culprits, unwell, dead, .. } => {
            let fails = |member: &MemberName| unwell.contains(member) || dead.contains(member);
            if let Some(Action::Member(action)) = plan.step(*step).map(|step| &step.action)
                && !culprits.contains(&action.member)
            {
                *after.entry(&action.member).or_default() =
                    After { version: Some(action.to.to_string()), binary: None };
            }
            for (_, member) in after.iter_mut().filter(|(name, _)| fails(name)) {
                member.version = None;
            }
        }
        Entry::FellSilent { members } => {
            members.keys().for_each(|member| after.entry(member).or_default().version = None)
        }
        Entry::StepDone { step, .. } => {
            let Some(step) = plan.step(*step) else { return };
            let mut serves = |member: &'a MemberName, version: String| {
                *after.entry(member).or_default() = After { version: Some(version), binary: None };
            };
            match &step.action {
                Action::Member(action) => serves(&action.member, action.to.to_string()),
                Action::Membership(MembershipAction {
                    member,
                    change: MembershipChange::Join(_) | MembershipChange::ForceNewCluster { .. },
                }) => {
                    serves(member, plan.summary.to.to_string());
                }
                Action::StartTogether { members } => {
                    members.iter().for_each(|member| serves(member, plan.summary.to.to_string()));
                }
                _ => {}
            }
        }
        _ => {}
    }
}
