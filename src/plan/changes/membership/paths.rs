//! Shows where the paths of a new member of an adopted cluster come from, wherever the existing members differ in them.

use super::derive::{Model, flags};
use crate::facts::survey::Survey;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::rules::PlanRule;
use crate::spec::model::Member;
use crate::units::{Problem, listed};

/// Call it after the checks of the member's host, because a refusal about such a path gets the explanation too.
pub(in crate::plan) fn explain(input: &Input<'_>, new: &Member, findings: &mut Findings) {
    let survey = Survey::from_inventory(input.inventory);
    let Some(model) = Model::find(input.cluster, &survey, new) else { return };
    let from = &model.declared.name;
    let is_declared = |option: &str| match option {
        "data-dir" => new.data_dir.is_some(),
        option => new.paths.contains_key(option) || input.cluster.settings.contains_key(option),
    };
    let mut derived_paths = Vec::new();
    for (option, value) in flags(model.facts, model.version, input.knowledge) {
        if !value.starts_with('/') || option == "config-file" || is_declared(option) {
            continue;
        }
        let derived = model.derive(option, value);
        let is_shared = model.other.is_some_and(|other| other.option(option).is_some_and(|set| set.value == value));
        let path = derived.as_ref().map_or_else(|| model.substitute(value), |derived| derived.value.clone());
        let declaration = match option {
            "data-dir" => "set data_dir in its block".to_owned(),
            _ if input.cluster.runtime.is_host_service() => format!("set paths = {{ {option} = \"…\" }} in its block"),
            _ => format!("link {path} to it"),
        };
        let origin = match derived {
            Some(derived) if derived.by.is_empty() => {
                // With one member to go by, a path may be its own without showing it.
                (!is_shared).then(|| format!("{option} {path} is that of {from}"))
            }
            Some(derived) => {
                let words = listed(derived.by.iter().map(ToString::to_string));
                derived_paths.push(format!("{option} {path} (by its {words})"));
                Some(format!("{option} {path} follows that of {from}, by its {words}"))
            }
            None => {
                let origin = format!(
                    "{option} {path} is borrowed from {from}, because the members' paths follow no rule that quorate knows"
                );
                let problem = Problem::observed(&origin).fix(format!("For another, {declaration}"));
                findings.rule(PlanRule::MemberFiles).member(&new.name).warn(problem);
                Some(origin)
            }
        };
        let Some(origin) = origin else { continue };
        let own_refusals = findings.refusals.iter_mut().filter(|refusal| refusal.member.as_ref() == Some(&new.name));
        for refusal in own_refusals.filter(|refusal| refusal.observed.contains(&path)) {
            refusal.extend_fix(format!(". The {origin}. For another, {declaration}"));
        }
    }
    if !derived_paths.is_empty() {
        let text = format!("its paths follow those of {from}: {}", derived_paths.join(", "));
        findings.rule(PlanRule::MemberFiles).member(&new.name).warn(text);
    }
}
