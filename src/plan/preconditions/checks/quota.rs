//! The database quota. A cluster that has reached it is normally refused, except by the plans that make room. No plan may
//! give a member a quota that the database does not fit.

use std::collections::BTreeMap;

use crate::erased::CollectMap as _;
use crate::facts::inventory::{Alarm, MemberFacts};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::health::capacity::{
    QUOTA_OPTION, QUOTA_SHARE_PERCENT, configured_quota, effective_quota, has_room, running_quota,
};
use crate::knowledge::Knowledge;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::base::transition::Transition;
use crate::plan::preconditions::preparation::settings::at_start;
use crate::plan::rules::PlanRule;
use crate::spec::model::Cluster;
use crate::units::{Bytes, MemberName, Problem, Version};

/// Returns the quota of a member that has only the declared settings.
pub fn declared(cluster: &Cluster, knowledge: &Knowledge) -> Option<Bytes> {
    effective_quota(cluster.settings.get(QUOTA_OPTION).map(String::as_str), &cluster.version, knowledge)
}

/// Returns the quota of a member that starts `version` with its present options.
pub fn at_next_start(facts: &MemberFacts, version: &Version, knowledge: &Knowledge) -> Option<Bytes> {
    effective_quota(configured_quota(&at_start(facts)), version, knowledge)
}

/// Returns each member's quota once it has started with the declared settings.
pub fn after_restart(cluster: &Cluster, survey: &Survey<'_>, knowledge: &Knowledge) -> BTreeMap<MemberName, Bytes> {
    let declared = cluster.settings.get(QUOTA_OPTION).map(String::as_str);
    let quota = |member: &SurveyedMember<'_>| {
        let facts = at_start(member.facts()?);
        let value = declared.or(reverted(member)).or(configured_quota(&facts));
        let quota = effective_quota(value, &cluster.version, knowledge)?;
        Some((member.view.name.clone(), quota))
    };
    survey.members.iter().filter_map(quota).collect_map()
}

fn reverted<'a>(member: &SurveyedMember<'a>) -> Option<&'a str> {
    member.view.host.known()?.vitals.reverts.options.get(QUOTA_OPTION).map(String::as_str)
}

/// Returns whether every serving member's database fits these quotas.
pub fn all_fit(survey: &Survey<'_>, quotas: &BTreeMap<MemberName, Bytes>) -> bool {
    survey
        .serving()
        .all(|(view, etcd)| etcd.db_size.zip(quotas.get(&view.name)).is_none_or(|(size, quota)| has_room(size, *quota)))
}

/// Refuses to lower a member's quota to one that its database does not fit, whether the spec declares it, the plan reverts it,
/// or an edit of the member's files waits for a restart.
pub fn check_lowered(input: &Input<'_>, survey: &Survey<'_>, path: &Transition, findings: &mut Findings) {
    let Input { cluster, knowledge, .. } = *input;
    let is_declared = cluster.settings.contains_key(QUOTA_OPTION);
    let quotas = after_restart(cluster, survey, knowledge);
    let largest = largest_database(&survey.members);
    let mut too_large = None;
    for member in &survey.members {
        let name = &member.view.name;
        let (Some(facts), Some(&quota)) = (member.facts(), quotas.get(name)) else { continue };
        let (size, current) = match member.etcd() {
            Some(etcd) => (etcd.db_size, running_quota(member, knowledge)),
            // A stopped member catches up with the others.
            None => (largest, at_next_start(facts, &cluster.version, knowledge)),
        };
        let Some(size) = size.filter(|size| !has_room(*size, quota) && is_lower(quota, current)) else { continue };
        if is_declared {
            too_large = too_large.max(Some((size, quota)));
        } else if path.left.contains(name) {
            let (subject, place) = match reverted(member) {
                Some(_) => (format!("without its undeclared option, {name} would have"), "in `settings`"),
                None => (format!("the next start of {name} has"), "on its host or in `settings`"),
            };
            findings.rule(PlanRule::QuotaRoom).member(member.view).refuse(too_small(&subject, quota, size, place));
        }
    }
    if let Some((size, quota)) = too_large {
        findings.rule(PlanRule::QuotaRoom).refuse(too_small("`settings` declares", quota, size, "in `settings`"));
    }
}

/// Refuses a joining member whose quota the database does not fit, unless another member's quota is as low.
pub fn check_joining(
    member: &SurveyedMember<'_>,
    quota: Option<Bytes>,
    others: &[SurveyedMember<'_>],
    knowledge: &Knowledge,
    findings: &mut Findings,
) {
    let Some((size, quota)) = largest_database(others).zip(quota) else { return };
    let lowest = others.iter().filter_map(|other| running_quota(other, knowledge)).min();
    if !has_room(size, quota) && is_lower(quota, lowest) {
        let subject = format!("{member} would join with");
        let place = "in `settings`, or in the member's own files if it keeps them";
        findings.rule(PlanRule::QuotaRoom).member(member.view).refuse(too_small(&subject, quota, size, place));
    }
}

fn largest_database(members: &[SurveyedMember<'_>]) -> Option<Bytes> {
    members.iter().filter_map(|member| member.etcd()?.db_size).max()
}

/// `current` is `None` if there is no quota.
fn is_lower(quota: Bytes, current: Option<Bytes>) -> bool {
    current.is_none_or(|current| quota < current)
}

fn too_small(subject: &str, quota: Bytes, size: Bytes, place: &str) -> Problem {
    let ample = size.0.saturating_mul(2);
    Problem::observed(format!("{subject} a {QUOTA_OPTION} of {quota}, but the database is {size}"))
        .expected(format!(
            "the database must stay below {QUOTA_SHARE_PERCENT} % of the quota, because one member's NOSPACE alarm stops \
             writes in the whole cluster"
        ))
        .fix(format!("check the unit of the value, and set a larger one, such as {ample}, {place}"))
}

pub fn has_alarm(survey: &Survey<'_>) -> bool {
    survey.serving().flat_map(|(_, etcd)| &etcd.alarms).any(|alarm| alarm.kind == Alarm::NO_SPACE)
}

/// Returns whether NOSPACE is active, or may be raised at any moment.
pub fn is_exhausted(survey: &Survey<'_>, knowledge: &Knowledge) -> bool {
    let is_full = |member: &SurveyedMember<'_>| {
        let size = member.etcd().and_then(|etcd| etcd.db_size);
        size.zip(running_quota(member, knowledge)).is_some_and(|(size, quota)| !has_room(size, quota))
    };
    has_alarm(survey) || survey.members.iter().any(is_full)
}

/// Returns whether the plan works on a full cluster. It never does while versions change.
pub fn is_tolerated(survey: &Survey<'_>, path: &Transition, knowledge: &Knowledge) -> bool {
    path.from == path.to
        && !path.cluster_version_behind
        && path.downgrade_target.is_none()
        && is_exhausted(survey, knowledge)
}

/// Returns whether the cluster is full, and the spec declares a quota that gives every member room.
pub fn is_raised(cluster: &Cluster, survey: &Survey<'_>, path: &Transition, knowledge: &Knowledge) -> bool {
    cluster.settings.contains_key(QUOTA_OPTION)
        && is_tolerated(survey, path, knowledge)
        && all_fit(survey, &after_restart(cluster, survey, knowledge))
}

/// Withdraws the refusals of a full cluster. Any other alarm is still refused.
pub fn tolerate(survey: &Survey<'_>, findings: &mut Findings) {
    findings.refusals.retain(|refusal| !refusal.is(PlanRule::QuotaRoom));
    let mut alarms = survey.serving().flat_map(|(_, etcd)| &etcd.alarms);
    if has_alarm(survey) && alarms.all(|alarm| alarm.kind == Alarm::NO_SPACE) {
        findings.refusals.retain(|refusal| !refusal.is(PlanRule::NoAlarm));
        let text = "NOSPACE is active: etcd rejects writes until every member has room and the alarm is disarmed";
        findings.rule(PlanRule::NoAlarm).warn(text);
    }
}
