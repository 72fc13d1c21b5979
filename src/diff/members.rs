//! Compares the declared members with the member list and the hosts.

use super::DiffInput;
use crate::facts::inventory::{EtcdFacts, HostFacts};
use crate::facts::survey::{MemberState, Survey, SurveyedMember};
use crate::health::{Judged, member_list, one};
use crate::spec::model::Cluster;
use crate::units::Problem;

/// `survey` has the members that are declared present, so an absent one that is still listed counts as undeclared.
pub(super) fn compare(input: &DiffInput<'_>, survey: &Survey<'_>) -> Judged {
    let mut problems = member_list::declared(survey)?;
    problems.extend(member_list::started(survey)?);
    problems.extend(member_list::no_learner(survey)?);
    for member in &survey.members {
        problems.extend(member_list::listed(survey, member).unwrap_or_default());
    }
    let Some((_, etcd)) = survey.serving_voters().next() else {
        return Ok(problems);
    };
    if input.cluster.absent.is_empty() {
        return Ok(problems);
    }
    let all = Survey::from_inventory(input.inventory);
    let absent = input.cluster.absent.iter().filter_map(|absent| all.member(&absent.name));
    for member in absent.filter(|member| has_remains(input.cluster, member, etcd)) {
        let name = &member.view.name;
        problems.push(Problem::new(format!("{name} is absent"), format!("{name} is still on its host")).about(name));
    }
    Ok(problems)
}

pub(super) fn running(member: &SurveyedMember<'_>) -> Judged {
    let is_stopped = matches!(member.status, MemberState::Stopped { .. });
    one(is_stopped.then(|| Problem::new("it runs", "it is stopped")))
}

pub(crate) fn has_foreign_data(member: &SurveyedMember<'_>, cluster: &EtcdFacts) -> bool {
    let own = member.etcd().map(|etcd| etcd.cluster_id).or_else(|| member.facts()?.data_dir.cluster_id);
    own.is_some_and(|id| id != cluster.cluster_id)
}

/// Returns whether the host of an absent member still has something of it. The host may have been given to another
/// cluster since, whose member is left alone.
pub(crate) fn has_remains(spec: &Cluster, member: &SurveyedMember<'_>, cluster: &EtcdFacts) -> bool {
    let Some(facts) = member.facts() else { return false };
    let declared = spec.absent.iter().find(|declared| declared.name == member.view.name);
    let own_name = declared.map_or(&member.view.name, |declared| declared.name_on_host());
    let has_other_name = facts.option("name").is_some_and(|name| name.value != own_name.as_str());
    // An adopted member keeps its unit, so it is retired once it has neither data nor a process, and a reboot would not
    // start it.
    let is_enabled = member.host().and_then(HostFacts::service).is_some_and(|service| service.is_enabled());
    let is_empty = matches!(member.status, MemberState::NeverStarted { .. });
    let is_retired = !spec.runtime.is_managed() && is_empty && !is_enabled;
    !(has_other_name || has_foreign_data(member, cluster) || is_retired)
}
