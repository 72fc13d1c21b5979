//! Compares a member's options with `settings`.

use crate::facts::inventory::MemberFacts;
use crate::facts::survey::SurveyedMember;
use crate::health::member::facts;

use crate::health::{Judged, NotMade};
use crate::knowledge::Knowledge;
use crate::settings::{is_as_declared, live};
use crate::spec::capabilities::MemberAccess;
use crate::spec::model::{Cluster, SettingsPolicy};
use crate::units::{Problem, fix, quorate};

pub(super) const ENVIRONMENT_UNREAD: &str = "quorate's account is not allowed to read the environment of the process";

/// Returns whether the member has another value than the declared one, under the option's name or an equivalent one.
pub(crate) fn differs(facts: &MemberFacts, name: &str, declared: &str, knowledge: &Knowledge) -> bool {
    !is_as_declared(name, live(facts, name, knowledge), declared)
}

/// An empty value counts as unset.
pub(crate) fn describe(name: &str, value: Option<&str>) -> String {
    match value {
        None | Some("") => format!("{name} is not set"),
        Some(value) => format!("{name} = \"{value}\""),
    }
}

pub(super) fn compare(cluster: &Cluster, member: &SurveyedMember<'_>, knowledge: &Knowledge) -> Judged {
    let options = match &member.view.pod {
        Some(pod) if member.view.access() == MemberAccess::EtcdApi && member.etcd().is_some() => &pod.options,
        _ => &facts(member)?.options,
    };
    let is_guessed = |name: &str| member.facts().is_some_and(|facts| facts.is_guessed(name));
    let (guessed, known): (Vec<_>, Vec<_>) = cluster.settings.iter().partition(|(name, _)| is_guessed(name));
    let mut problems = Vec::new();
    for (name, declared) in known {
        let live = crate::settings::live_among(options, name, knowledge);
        if is_as_declared(name, live, declared) {
            continue;
        }
        let problem = Problem::new(describe(name, Some(declared)), describe(name, live)).about(name);
        problems.push(match cluster.rollout.settings {
            SettingsPolicy::Keep => problem,
            SettingsPolicy::Rewrite => problem.fix(fix!(
                "run ",
                quorate!("plan"),
                " to see how the member gets the declared value, or change the spec"
            )),
        });
    }
    if problems.is_empty() && !guessed.is_empty() {
        return Err(NotMade::unknown(ENVIRONMENT_UNREAD));
    }
    Ok(problems)
}
