//! Refuses unless the cluster is healthy enough to change. The checks themselves are those of [`crate::health`]. This module
//! says why a plan needs each, and defers those that pass once the plan has started the stopped members.

use std::collections::BTreeSet;

use crate::facts::survey::{MemberState, Survey, SurveyedMember};
use crate::health::{self, links, member, member_list, raft_voters, replication, traces};
use crate::knowledge::Knowledge;
use crate::plan::base::findings::{Findings, names_with_verb};
use crate::plan::preconditions::checks::{external, own_data};
use crate::plan::rules::PlanRule;
use crate::spec::capabilities::MemberAccess;
use crate::spec::model::Cluster;
use crate::units::{ConstFix, MemberName, Problem, const_fix, fix};

/// The hint for a cluster without quorum.
const RECOVER_HINT: ConstFix = const_fix!("If a majority of the members is lost, run ", quorate!("recover"));

/// Runs all cluster-wide checks.
pub fn check(cluster: &Cluster, survey: &Survey<'_>, knowledge: &Knowledge, findings: &mut Findings) {
    check_reachable(survey, findings);
    check_responding(cluster, survey, findings);
    let let_in = all_authorized(survey, findings);
    if !one_cluster(survey, findings) {
        return;
    }
    own_data::check_data_cluster_ids(survey, findings);
    check_member_list(survey, findings);
    let has_leader = leader(survey, findings);
    let free_of_alarms = alarms(survey, findings);
    // Members report unhealthy when there is no leader, and from 3.3 on when an alarm is active, so that would only
    // repeat a refusal. A denied request also counts as unhealthy and has its own refusal.
    if has_leader && free_of_alarms && let_in {
        healthy(survey, findings);
    } else if !survey.any_serving() && survey.stopped().next().is_some() && survey.unobserved_voters() > 0 {
        // Members that could not be queried have their own refusals and may be healthy. Without this, the stopped
        // members would not be reported at all.
        findings.later(PlanRule::MembersHealthy, format!("down: {}", describe_stopped(survey)));
    }
    check_raft_voters(survey, knowledge, findings);
    suggest_recovery(survey, findings);
    check_required(survey, knowledge, findings);
    equal_data(survey, findings);
}

/// Makes the checks that the catalogue requires of every change, whatever the others have found.
fn check_required(survey: &Survey<'_>, knowledge: &Knowledge, findings: &mut Findings) {
    for &rule in PlanRule::ALL {
        let definition = rule.definition();
        let Some(expected) = definition.requirement() else { continue };
        if let Some(judged) = definition.judge_cluster(survey) {
            findings.require(rule, None, judged, &expected);
        }
        for member in &survey.members {
            if let Some(judged) = definition.judge_member(survey, member, knowledge) {
                findings.require(rule, Some(member.view), judged, &expected);
            }
        }
    }
}

fn check_raft_voters(survey: &Survey<'_>, knowledge: &Knowledge, findings: &mut Findings) {
    let expected = "raft must count the voters of the member list, or stopping one member may halt all writes";
    for member in &survey.members {
        match raft_voters::as_listed(survey, member, knowledge) {
            // Starting it can only help. A plan that corrects it says so.
            Ok(_) if !member.has_process() => {}
            judged => {
                findings.require(PlanRule::RaftVoters, Some(member.view), judged, expected);
            }
        }
    }
}

/// Adds the hint to the refusals that a lost quorum causes, if too few members have their data to restore it.
fn suggest_recovery(survey: &Survey<'_>, findings: &mut Findings) {
    use PlanRule::{HostReachable, MemberFound, MemberHasData, OneLeader};

    use crate::facts::inventory::FailureKind;
    let with_data = survey.members.iter().filter(|member| member.has_data_on_disk()).count();
    let is_hidden = |member: &SurveyedMember<'_>| member.view.failure.kind == FailureKind::HostDenied;
    if with_data == 0
        || survey.members.iter().any(is_hidden)
        || with_data >= survey.quorum()
        || survey.infer_quorum() == Some(true)
    {
        return;
    }
    for refusal in &mut findings.refusals {
        if [HostReachable, MemberFound, MemberHasData, OneLeader].into_iter().any(|rule| refusal.is(rule)) {
            refusal.extend_fix(fix!(". ", RECOVER_HINT()));
        }
    }
}

pub fn check_reachable(survey: &Survey<'_>, findings: &mut Findings) {
    let expected =
        "every host of the cluster must be reachable, because a gate cannot pass for a host that cannot be observed";
    for member in &survey.members {
        if let MemberState::HostUnknown { why } = member.status
            && member.view.access() == MemberAccess::EtcdApi
        {
            external::refuse_unobserved(member, why, findings);
        }
        findings.require(PlanRule::HostReachable, Some(member.view), member::host_reachable(member), expected);
    }
}

/// Checks that every responding member authorizes all requests that a run makes, and returns whether they do.
/// Unresponsive members are reported elsewhere.
pub fn all_authorized(survey: &Survey<'_>, findings: &mut Findings) -> bool {
    let expected =
        "quorate must be authorized for every request of the run, because a denied request would stop the run partway";
    let mut is_authorized = true;
    for member in &survey.members {
        is_authorized &= findings.require(PlanRule::LetIn, Some(member.view), member::authorized(member), expected);
    }
    is_authorized
}

/// Refuses for each running member that no request could be sent to, and returns whether there is none.
pub fn all_queried(survey: &Survey<'_>, findings: &mut Findings) -> bool {
    let expected = "quorate must be able to query every running member";
    let mut is_queried = true;
    for member in &survey.members {
        is_queried &= findings.require(PlanRule::MemberAsked, Some(member.view), member::queried(member), expected);
    }
    is_queried
}

fn check_responding(cluster: &Cluster, survey: &Survey<'_>, findings: &mut Findings) {
    if survey.members.iter().all(|member| member.facts().is_none()) {
        hosts_empty(cluster, survey, findings);
        return;
    }
    all_queried(survey, findings);
    for member in survey.members.iter().filter(|member| member.etcd().is_none()) {
        let view = Some(member.view);
        let expected = "a running member must respond on its client URL";
        findings.require(PlanRule::MemberAnswers, view, member::responds(survey, member), expected);
        let expected = "each declared member of an existing cluster must be on its host; quorate never creates an empty \
                        member in place of an existing one";
        findings.require(PlanRule::MemberFound, view, member::found(cluster, member), expected);
        let expected = "a member must have its data to be upgraded; without it, it could not rejoin its cluster";
        findings.require(PlanRule::MemberHasData, view, member::has_data(member), expected);
    }
}

/// Refuses if no declared member was found but a host has traces of etcd, so that nothing new is created next to them.
pub(in crate::plan) fn hosts_empty(cluster: &Cluster, survey: &Survey<'_>, findings: &mut Findings) {
    for member in &survey.members {
        let MemberState::Absent { host } = member.status else { continue };
        if traces::conflicts(cluster, host).is_empty() {
            continue;
        }
        findings.rule(PlanRule::HostsEmpty).member(member.view).refuse(
            Problem::observed(traces::describe_missing_member(cluster, host))
                .expected(if !cluster.runtime.is_managed() {
                    "with `adopt = true`, the declared unit must be the one that runs the member".to_owned()
                } else {
                    "a cluster is created only on hosts with no trace of etcd; quorate never creates an empty \
                     member in place of an existing one"
                        .to_owned()
                })
                .fix(traces::unreadable_member_hint(host).unwrap_or_else(|| {
                    "if this is the member, correct the `runtime` block (`unit`, `adopt`, `dir`) or the member's \
                     own `unit` or `data_dir`. If it is no longer needed, remove it by hand. If it is a copy \
                     that you want to keep, pack it into an archive"
                        .to_owned()
                })),
        );
    }
}

/// Checks that all serving members belong to one cluster, and returns whether they do. A run must never touch a member
/// of another cluster.
pub fn one_cluster(survey: &Survey<'_>, findings: &mut Findings) -> bool {
    let expected = "all declared members must belong to the same cluster";
    findings.require(PlanRule::OneCluster, None, health::cluster::one_cluster(survey), expected)
}

/// Checks that all serving members report the same leader, and returns whether they do.
fn leader(survey: &Survey<'_>, findings: &mut Findings) -> bool {
    if !survey.any_serving() {
        return false;
    }
    if let Some(leader) = survey.leader() {
        findings.pass(PlanRule::OneLeader, format!("all members report {leader} as the leader"));
        return true;
    }
    let serving = survey.serving_voters().count();
    let voters = survey.voters();
    let down: Vec<MemberName> = survey.stopped().map(|member| member.view.name.clone()).collect();
    if serving < survey.quorum() && serving + survey.stopped_voters().count() >= survey.quorum() {
        let down = names_with_verb(&down, "is", "are");
        let text = format!(
            "{serving} of {voters} voters up, so there is no quorum and no leader: {down} started first, all at once"
        );
        findings.later(PlanRule::OneLeader, text);
        return false;
    }
    // All members report a leader that could not be observed. That member has its own refusal, unless it is stopped.
    let is_down = |id| down.iter().any(|name| Some(name.as_str()) == survey.listed_name(id));
    if survey.agreed(|etcd| etcd.leader).flatten().is_some_and(|id| !is_down(id)) && !findings.refusals.is_empty() {
        return true;
    }
    let expected = "all members must report the same leader, which must be a declared member that is serving";
    findings.rule(PlanRule::OneLeader).refuse(health::cluster::leader_problem(survey).expected(expected));
    false
}

fn healthy(survey: &Survey<'_>, findings: &mut Findings) {
    let expected = "all members must be healthy before one is stopped";
    let mut healthy_count = 0;
    for member in survey.members.iter().filter(|member| member.etcd().is_some()) {
        let view = Some(member.view);
        if findings.require(PlanRule::MembersHealthy, view, member::healthy(member), expected)
            && findings.require(PlanRule::MemberReplicates, view, replication::replicates(survey, member), expected)
        {
            healthy_count += 1;
        }
    }
    let all = survey.members.len();
    let down = survey.stopped().count();
    let broken_links = links::connected(survey).unwrap_or_default();
    if !broken_links.is_empty() {
        broken_links.into_iter().for_each(|link| findings.rule(PlanRule::PeerLinks).warn(link.observed));
    } else if healthy_count == all {
        findings.pass(PlanRule::MembersHealthy, format!("{healthy_count} of {healthy_count} members healthy"));
    } else if healthy_count + down == all {
        let text = format!("{healthy_count} of {all} members healthy: {}", describe_stopped(survey));
        findings.later(PlanRule::MembersHealthy, text);
    }
}

/// For a plan that stops or removes a member.
pub fn check_quorum_after_stop(survey: &Survey<'_>, knowledge: &Knowledge, findings: &mut Findings) {
    for member in survey.members.iter().filter(|member| member.etcd().is_some()) {
        if let Err(health::NotMade::Unknown(why)) = raft_voters::as_listed(survey, member, knowledge)
            && member.view.access() != MemberAccess::EtcdApi
        {
            findings.rule(PlanRule::QuorumUnproved).warn(format!("the voters of {member} are unknown: {why}"));
        }
    }
    let judged = links::connected(survey);
    if let Err(health::NotMade::Unknown(why)) = &judged
        && survey.members.iter().all(|member| member.etcd().is_some())
    {
        let rule = if links::are_reported(survey) { PlanRule::PeerLinks } else { PlanRule::QuorumUnproved };
        findings.rule(rule).warn(why.as_str());
    }
    let expected = "all voters must be connected before one is stopped, or the others may have no quorum";
    findings.require(PlanRule::PeerLinks, None, judged, expected);
}

pub fn describe_voters_up(survey: &Survey<'_>) -> String {
    format!("{} of {} voters are up; quorum is {}", survey.serving_voters().count(), survey.voters(), survey.quorum())
}

/// Lists the stopped members, with the reason that each exited if it is known.
fn describe_stopped(survey: &Survey<'_>) -> String {
    let down: Vec<MemberName> = survey.stopped().map(|member| member.view.name.clone()).collect();
    let why = |member: SurveyedMember<'_>| Some(format!("; {member}: {}", member.host()?.ended.as_ref()?));
    let why: String = survey.stopped().filter_map(why).collect();
    format!("{} started first{why}", names_with_verb(&down, "is", "are"))
}

fn alarms(survey: &Survey<'_>, findings: &mut Findings) -> bool {
    let problems = health::cluster::no_alarm(survey).unwrap_or_default();
    let is_free = problems.is_empty();
    for problem in problems {
        let member = problem.member.as_ref().and_then(|name| survey.member(name)).map(|member| member.view);
        findings
            .rule(PlanRule::NoAlarm)
            .member(member)
            .refuse(problem.expected("no alarm may be active when a change starts"));
    }
    is_free
}

fn equal_data(survey: &Survey<'_>, findings: &mut Findings) {
    let judged = health::cluster::data_equal(survey);
    if let (Ok([]), Some(Some(hash))) = (judged.as_deref(), survey.agreed(|etcd| etcd.hash_kv)) {
        findings.pass(PlanRule::DataEqual, format!("the data at revision {} is equal on all members", hash.revision));
    }
    findings.require(PlanRule::DataEqual, None, judged, "all members must hold the same data");
}

/// Refuses unless the cluster's member list matches the declared members and their names.
fn check_member_list(survey: &Survey<'_>, findings: &mut Findings) {
    let expected = "all members must report the same member list";
    findings.require(PlanRule::MemberListAgreed, None, member_list::agreed(survey), expected);
    let Some(list) = survey.agreed_list() else { return };
    let before = findings.refusals.len();
    check_entries(survey, findings);
    let expected = "each member must have a unique name, or quorate cannot tell which one a host runs";
    findings.require(PlanRule::MemberNamesUnique, None, member_list::names_unique(survey), expected);
    for member in &survey.members {
        let expected = "the label of a `member` block must be the member's name in etcd";
        findings.require(PlanRule::MemberNamed, Some(member.view), member_list::named(survey, member), expected);
    }
    for member in &survey.members {
        if matches!(member.status, MemberState::Stopped { .. } | MemberState::Serving { .. }) {
            let expected = "every declared member must be in the cluster's member list";
            findings.require(PlanRule::MemberListed, Some(member.view), member_list::listed(survey, member), expected);
        }
    }
    if findings.refusals.len() == before {
        findings.pass(PlanRule::MemberListAgreed, format!("{} members, all declared, all agree", list.len()));
    }
}

/// Refuses once for each entry, by the first check that it fails.
fn check_entries(survey: &Survey<'_>, findings: &mut Findings) {
    // If only learners respond, their list may predate a promotion, and a voter has to be started first.
    let learners =
        if survey.serving_voters().next().is_some() { member_list::no_learner(survey) } else { Ok(Vec::new()) };
    let checks = [
        (PlanRule::NoLearner, learners, "the member list must have no learners before the version changes"),
        (
            PlanRule::MemberStarted,
            member_list::started(survey),
            "every listed member must have started; one that never responds blocks the cluster version from advancing \
             and counts against quorum",
        ),
        (
            PlanRule::MemberDeclared,
            member_list::declared(survey),
            "the spec must declare every member, because all of them are upgraded and checked at each gate",
        ),
    ];
    let mut refused = BTreeSet::new();
    for (rule, judged, expected) in checks {
        for problem in judged.unwrap_or_default() {
            if refused.insert(problem.subject.clone()) {
                findings.rule(rule).refuse(problem.expected(expected));
            }
        }
    }
}
