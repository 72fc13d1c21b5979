//! Checks that the cluster is healthy enough to change. Each result is a passed check or a refusal.

use std::collections::{BTreeMap, BTreeSet};

use crate::facts::inventory::{Alarm, FailureKind, RollbackPointFacts};
use crate::plan::checks::findings::names_with_verb;
use crate::plan::checks::{advice, member_list, quota};
use crate::plan::create::conflicts;
use crate::plan::prelude::*;
use crate::plan::{external, links};
use crate::units::{ClusterId, MemberId};

/// `HashKV` reads the whole database, and the member's writes wait meanwhile. Below this size, that is some milliseconds.
pub(crate) const MAX_CHEAP_HASH: Bytes = Bytes::mebi(64);

/// A database at this percentage of its quota is too close to a NOSPACE alarm to start a run.
pub const QUOTA_SHARE_PERCENT: u64 = 95;

/// Runs all cluster-wide checks.
pub fn check(cluster: &Cluster, survey: &Survey<'_>, knowledge: &Knowledge, findings: &mut Findings) {
    check_reachable(survey, findings);
    check_responding(cluster, survey, findings);
    let let_in = all_authorized(survey, findings);
    if !one_cluster(survey, findings) {
        return;
    }
    check_data_cluster_ids(survey, findings);
    member_list::check(cluster, survey, findings);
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
    suggest_recovery(survey, findings);
    quota_room(survey, knowledge, findings);
    equal_data(survey, findings);
}

/// Adds the hint to the refusals that a lost quorum causes, if too few members have their data to restore it.
fn suggest_recovery(survey: &Survey<'_>, findings: &mut Findings) {
    use PlanRule::{HostReachable, MemberFound, MemberHasData, OneLeader};
    let has_data = |member: &&SurveyedMember<'_>| member.facts().is_some_and(|facts| facts.data_dir.has_member);
    let with_data = survey.members.iter().filter(has_data).count();
    if with_data == 0 || with_data >= survey.quorum() || survey.infer_quorum() == Some(true) {
        return;
    }
    for refusal in &mut findings.refusals {
        if [HostReachable, MemberFound, MemberHasData, OneLeader].into_iter().any(|rule| refusal.is(rule)) {
            refusal.fix = format!("{}. {RECOVER_HINT}", refusal.fix.trim_end_matches('.'));
        }
    }
}

pub fn check_reachable(survey: &Survey<'_>, findings: &mut Findings) {
    for member in &survey.members {
        let MemberState::HostUnknown { why } = member.status else { continue };
        if member.view.is_external {
            external::refuse_unobserved(member, why, findings);
        } else {
            findings.rule(PlanRule::HostReachable).member(member.view).refuse(Finding { observed: why,
expected: "every host of the cluster must be reachable, because a gate cannot pass for a host that \
                           cannot be observed",
hint: "make the host reachable over `ssh` with the spec's connection settings, then plan again. If it \
                       is lost, set state = \"absent\" in its block, or change its address and run `quorate apply \
                       -replace=NAME`" }
                .with_hints(&member.view.failure.hints));
        }
    }
}

/// Checks that every responding member authorizes all requests that a run makes, and returns whether they do.
/// Unresponsive members are reported elsewhere.
pub fn all_authorized(survey: &Survey<'_>, findings: &mut Findings) -> bool {
    let mut authorized = true;
    for member in &survey.members {
        let Some((seen, hints)) = member.denial() else { continue };
        authorized = false;
        findings.rule(PlanRule::LetIn).member(member.view).refuse(
            Finding {
                observed: seen,
                expected: "quorate must be authorized for every request of the run, because a denied request would \
                           stop the run partway",
                hint: "set `user` and `password` in the `client` block to a user with the root role",
            }
            .with_hints(hints),
        );
    }
    authorized
}

fn check_responding(cluster: &Cluster, survey: &Survey<'_>, findings: &mut Findings) {
    if survey.members.iter().all(|member| member.facts().is_none()) {
        hosts_empty(cluster, survey, findings);
        return;
    }
    for member in &survey.members {
        match member.status {
            MemberState::Silent { why, kind, .. } if kind.is_not_asked() => {
                findings.rule(PlanRule::MemberAsked).member(member.view).refuse(Finding {
                    observed: format!("the process of {} is running, but {why}", member.view.name),
                    expected: "quorate must be able to query every running member",
                    hint: query_failure_hint(member).to_owned(),
                })
            }
            MemberState::Silent { kind: FailureKind::Denied { .. }, .. } => {}
            MemberState::Silent { why, facts, .. } => {
                findings.rule(PlanRule::MemberAnswers).member(member.view).refuse(unresponsive_text(
                    survey,
                    member.view,
                    (why, facts),
                ));
            }
            MemberState::Absent { host } => findings.rule(PlanRule::MemberFound).member(member.view).refuse(Finding {
                observed: describe_missing_member(cluster, host),
                expected: "each declared member of an existing cluster must be on its host; quorate never creates an \
                           empty member in place of an existing one",
                hint: advice::for_unreadable_member(host).unwrap_or_else(|| missing_member_hint(cluster, host)),
            }),
            MemberState::NeverStarted { facts } => {
                findings.rule(PlanRule::MemberHasData).member(member.view).refuse(Finding {
                    observed: format!("the member is configured, but has no data in {}", facts.data_dir.path),
                    expected: "a member must have its data to be upgraded; without it, it could not rejoin its cluster",
                    hint: format!(
                        "check data-dir, and check that its disk is mounted. If the data is lost, replace the member: \
                         `quorate apply -replace={}`. If it has never run because a creation failed, revert any spec \
                         changes made since and apply again",
                        member.view.name
                    ),
                })
            }
            MemberState::HostUnknown { .. } | MemberState::Stopped { .. } | MemberState::Serving { .. } => {}
        }
    }
}

/// Returns the hint for a member that could not be queried, based on the reason.
pub(crate) fn query_failure_hint(member: &SurveyedMember<'_>) -> &'static str {
    if member.view.failure.kind == FailureKind::FileMissing {
        "correct the path (in the `client` block, if it is set there), or create the file"
    } else if member.host().is_some_and(|host| host.unprivileged) {
        "give quorate read access to the file (`become = \"sudo\"` in the `connection` block), or set a dedicated \
         certificate in the `client` block"
    } else {
        "correct that file or URL, in the member's configuration or in the `client` block"
    }
}

/// Refuses if no declared member was found but a host has traces of etcd, so that nothing new is created next to them.
pub(in crate::plan) fn hosts_empty(cluster: &Cluster, survey: &Survey<'_>, findings: &mut Findings) {
    for member in &survey.members {
        let MemberState::Absent { host } = member.status else { continue };
        if conflicts(cluster, host).is_empty() {
            continue;
        }
        findings.rule(PlanRule::HostsEmpty).member(member.view).refuse(Finding {
            observed: describe_missing_member(cluster, host),
            expected: if !cluster.runtime.is_managed() {
                "with `adopt = true`, the declared unit must be the one that runs the member".to_owned()
            } else {
                "a cluster is created only on hosts with no trace of etcd; quorate never creates an empty member in \
                 place of an existing one"
                    .to_owned()
            },
            hint: advice::for_unreadable_member(host).unwrap_or_else(|| {
                "if this is the member, correct the `runtime` block (`unit`, `adopt`, `dir`) or the member's own \
                 `unit` or `data_dir`. If it is no longer needed, remove it by hand. If it is a copy that you want to \
                 keep, pack it into an archive"
                    .to_owned()
            }),
        });
    }
}

fn describe_missing_member(cluster: &Cluster, host: &HostFacts) -> String {
    let found = conflicts(cluster, host);
    let mut seen = if found.is_empty() {
        "found no unit, process or data directory for this member".to_owned()
    } else {
        format!("the member was not found, but the host has {}", found.join(", and "))
    };
    if !cluster.runtime.is_managed() {
        if let Some(missing) = host.service().and_then(|service| service.describe_missing()) {
            seen.push_str(&format!("; {missing}"));
        }
        for process in &host.processes {
            seen.push_str(&format!("; pid {} belongs to {}", process.pid, process.owner()));
        }
    }
    for note in &host.notes {
        seen.push_str(&format!("; {note}"));
    }
    seen
}

fn missing_member_hint(cluster: &Cluster, host: &HostFacts) -> String {
    let units: BTreeSet<&str> = host.processes.iter().filter_map(|process| process.unit.as_deref()).collect();
    if let ([unit], true) = (units.iter().collect::<Vec<_>>().as_slice(), !cluster.runtime.is_managed()) {
        return format!(
            "if that is the member, set unit = \"{unit}\" in the `runtime` block, or in its `member` block if \
             members run under different units"
        );
    }
    "check the member's address and the `runtime` block (unit name, directory). If members run under different \
     units, set `unit` in each `member` block. If the member is lost, run `quorate apply -replace=NAME`"
        .to_owned()
}

fn unresponsive_text(survey: &Survey<'_>, view: &MemberView, (why, facts): (&str, &MemberFacts)) -> Finding {
    let mut seen = format!("the process of {} is running, but etcd does not respond: {why}", view.name);
    let fix = format!(
        "check its log, its listen-client-urls ({}) and the `client` block of the spec",
        facts.option("listen-client-urls").map_or("not set", |option| option.value.as_str())
    );
    let must = "a running member must respond on its client URL".to_owned();
    // A member that returns with its data from before a restore tries to reach a cluster that no longer exists.
    if let (Some(own), Some(live)) = (facts.data_dir.cluster_id, survey.cluster_id())
        && own != live
    {
        seen.push_str(&format!(
            "; its data belongs to cluster {own}, but the serving members belong to cluster {live}"
        ));
        return Finding { observed: seen, expected: must, hint: FOREIGN_DATA_HINT }.with_hints(&view.failure.hints);
    }
    let mut text = Finding { observed: seen, expected: must, hint: fix }.with_hints(&view.failure.hints);
    // After a TLS failure, the spec is more likely to be at fault than the member.
    if view.failure.kind.is_unresponsive() && survey.has_quorum() {
        text.hint.push_str(&format!(". If it cannot be repaired, run `quorate apply -replace={}`", view.name));
    } else if view.failure.kind.is_unresponsive() {
        text.hint.push_str(&format!(". {RECOVER_HINT}"));
    }
    text
}

/// The hint for a cluster without quorum.
const RECOVER_HINT: &str = "If a majority of the members is lost, run `quorate recover`";

/// The hint for a member that has another cluster's data.
const FOREIGN_DATA_HINT: &str = "find and restore the member's own data directory, or correct `data-dir`. If its \
     data is lost, replace the member with `quorate apply -replace=NAME`";

/// Describes members that run separate clusters under the same member ID.
pub fn describe_separate_clusters(names: &[&str], etcd: &EtcdFacts) -> String {
    format!(
        "{} do not form one cluster: each runs its own cluster as member {} ({})",
        crate::spec::listed(names.iter().copied()),
        etcd.member_id,
        match etcd.members.len() {
            1 => "alone".to_owned(),
            number => format!("one of {number}"),
        }
    )
}

/// The hint for members that run separate clusters.
pub const SEPARATE_CLUSTERS_HINT: &str = "if a package started them on install and they hold no data, remove the package and its data directory so that \
     quorate can create the cluster. If one of them holds your data, declare only that member";

/// Checks that all serving members belong to one cluster, and returns whether they do. A run must never touch a member
/// of another cluster.
pub fn one_cluster(survey: &Survey<'_>, findings: &mut Findings) -> bool {
    let duplicates = survey.duplicate_ids();
    if let Some((_, first)) = duplicates.first() {
        let names: Vec<&str> = duplicates.iter().map(|(view, _)| view.name.as_str()).collect();
        findings.rule(PlanRule::OneCluster).refuse(Finding {
            observed: describe_separate_clusters(&names, first),
            expected: "all declared members must belong to the same cluster",
            hint: SEPARATE_CLUSTERS_HINT,
        });
        return false;
    }
    if survey.cluster_ids().len() <= 1 {
        return true;
    }
    let memberships: Vec<String> =
        survey.serving().map(|(view, etcd)| format!("{} belongs to cluster {}", view.name, etcd.cluster_id)).collect();
    findings.rule(PlanRule::OneCluster).refuse(Finding {
        observed: memberships.join(", "),
        expected: "all declared members must belong to the same cluster",
        hint: "check the addresses in the spec. If they are right, stop the member that was started on another \
               cluster's data, and find its own data",
    });
    false
}

/// Checks that each stopped member has its own data, not another member's or a copy of it.
fn check_own_data(survey: &Survey<'_>, findings: &mut Findings) {
    let owner = |member: &SurveyedMember<'_>| {
        let id_in_data = member.facts().and_then(|facts| facts.data_dir.member_id);
        member.etcd().map(|etcd| etcd.member_id).or(id_in_data)
    };
    for member in survey.stopped() {
        let name = &member.view.name;
        let Some(id) = member.facts().and_then(|facts| facts.data_dir.member_id) else { continue };
        let is_other = |other: &&SurveyedMember<'_>| other.view.name != *name && owner(other) == Some(id);
        let duplicate = survey.members.iter().find(is_other).map(|other| other.view.name.to_string());
        let list = survey.serving_in_cluster().next().map(|(_, etcd)| &etcd.members);
        let own = list.and_then(|list| member.entry_in(list)).filter(|own| own.id != id);
        let listed = own.and_then(|_| survey.listed_name(id)).map(str::to_owned);
        let has_id_in_points = |other: &&SurveyedMember<'_>| id_from_rollback_points(other) == Some(id);
        let swapped = id_from_rollback_points(&member)
            .filter(|own| *own != id)
            .and_then(|_| survey.members.iter().find(has_id_in_points))
            .map(|other| other.view.name.to_string());
        let Some(other) = duplicate.or(listed).or(swapped) else { continue };
        findings.rule(PlanRule::DataOfOneCluster).member(member.view).refuse(Finding {
            observed: format!("{name} is down, and its data belongs to {other} (member {id})"),
            expected: "a member must start on its own data, because two members with the same ID lock each other out",
            hint: format!("restore the data of {name}. If it is lost, run `quorate apply -replace={name}`"),
        });
    }
}

/// Returns the member ID recorded in the member's rollback points, which is available even if no member is serving.
fn id_from_rollback_points(member: &SurveyedMember<'_>) -> Option<MemberId> {
    let data = &member.facts()?.data_dir;
    let is_its_own =
        |point: &&RollbackPointFacts| point.member == member.view.name && point.cluster_id == data.cluster_id;
    data.rollback_points.iter().find(is_its_own)?.member_id
}

/// Checks that the data of stopped members belongs to the serving cluster, or to a single cluster if no member is
/// serving.
pub fn check_data_cluster_ids(survey: &Survey<'_>, findings: &mut Findings) {
    check_own_data(survey, findings);
    let data_ids = survey.stopped().filter_map(|member| Some((member.view, member.facts()?.data_dir.cluster_id?)));
    let data_ids: Vec<(&MemberView, ClusterId)> = data_ids.collect();
    let live_id = survey.cluster_id();
    let Some(expected) = live_id.or_else(|| data_ids.first().map(|(_, id)| *id)) else { return };
    if data_ids.iter().all(|(_, id)| *id == expected) {
        return;
    }
    let stopped =
        data_ids.iter().map(|(view, id)| format!("{} is down, and its data belongs to cluster {id}", view.name));
    let serving = live_id.map(|id| format!("the serving members belong to cluster {id}"));
    findings.rule(PlanRule::DataOfOneCluster).refuse(Finding {
        observed: serving.into_iter().chain(stopped).collect::<Vec<_>>().join("; "),
        expected: "a member must start on its own cluster's data, or it would serve stale or wrong keys to clients, or \
                   fail to start",
        hint: FOREIGN_DATA_HINT,
    });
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
    if serving < survey.quorum() && serving + survey.stopped_voters().count() >= survey.quorum() {
        let down: Vec<MemberName> = survey.stopped().map(|member| member.view.name.clone()).collect();
        findings.later(
            PlanRule::OneLeader,
            format!(
                "{serving} of {} voters up, so there is no quorum and no leader: {} started first, all at once",
                survey.voters(),
                names_with_verb(&down, "is", "are")
            ),
        );
        return false;
    }
    // All members report a leader that could not be observed. That member has its own refusal, unless it is stopped.
    let agreed = survey.agreed(|etcd| etcd.leader).flatten();
    if agreed.is_some_and(|id| !is_down(id, survey)) && !findings.refusals.is_empty() {
        return true;
    }
    let views: Vec<String> = survey
        .serving()
        .map(|(view, etcd)| {
            let reported = etcd.leader.map_or_else(|| "no leader".to_owned(), |id| display_name(id, survey));
            format!("{} reports {reported}", view.name)
        })
        .collect();
    findings.rule(PlanRule::OneLeader).refuse(Finding {
        observed: format!("{}{}", views.join(", "), down(survey)),
        expected: "all members must report the same leader, which must be a declared member that is serving",
        hint: if down(survey).is_empty() {
            "wait for the election to finish; if it does not, check the network between the peers".to_owned()
        } else {
            "start the stopped members (they have their data), then plan again".to_owned()
        },
    });
    false
}

fn display_name(id: MemberId, survey: &Survey<'_>) -> String {
    survey.listed_name(id).map_or_else(|| format!("member {id}"), str::to_owned)
}

fn is_down(id: MemberId, survey: &Survey<'_>) -> bool {
    let name = display_name(id, survey);
    survey.stopped().any(|stopped| stopped.view.name.as_str() == name)
}

fn down(survey: &Survey<'_>) -> String {
    survey.stopped().map(|member| format!(", {} is down", member.view.name)).collect()
}

fn healthy(survey: &Survey<'_>, findings: &mut Findings) {
    let mut healthy_count = 0;
    for (view, etcd) in survey.serving() {
        match &etcd.unhealthy {
            None => healthy_count += 1,
            Some(reason) => findings.rule(PlanRule::MembersHealthy).member(view).refuse(Finding {
                observed: format!("{} reports that it is unhealthy: {reason}", view.name),
                expected: "all members must be healthy before one is stopped",
                hint: "check its log, fix the cause, then plan again",
            }),
        }
    }
    let all = survey.members.len();
    let down = survey.stopped().count();
    let broken_links = links::broken(survey);
    if !broken_links.is_empty() {
        broken_links.iter().for_each(|link| findings.rule(PlanRule::PeerLinks).warn(links::describe(link)));
    } else if healthy_count == all {
        findings.pass(PlanRule::MembersHealthy, format!("{healthy_count} of {healthy_count} members healthy"));
    } else if healthy_count + down == all {
        findings.later(
            PlanRule::MembersHealthy,
            format!("{healthy_count} of {all} members healthy: {}", describe_stopped(survey)),
        );
    }
}

/// Lists the stopped members, with the reason that each exited if it is known.
fn describe_stopped(survey: &Survey<'_>) -> String {
    let down: Vec<MemberName> = survey.stopped().map(|member| member.view.name.clone()).collect();
    let why = |member: SurveyedMember<'_>| Some(format!("; {}: {}", member.view.name, member.host()?.ended.as_ref()?));
    let why: String = survey.stopped().filter_map(why).collect();
    format!("{} started first{why}", names_with_verb(&down, "is", "are"))
}

/// The alarm that etcd raises when a member exceeds its quota. It blocks all writes.
pub(crate) const NO_SPACE: &str = "NOSPACE";

/// Returns the hint for an alarm of this kind.
pub(crate) fn alarm_hint(kind: &str) -> &'static str {
    match kind {
        NO_SPACE => "run `quorate defrag -compact`, or raise quota-backend-bytes in `settings` and apply that alone",
        "CORRUPT" => {
            "replace the member whose data differs (HashKV) with `quorate apply -replace=NAME`. If the alarm is about \
             another member, stop the differing one and run `etcdctl alarm disarm` first"
        }
        _ => "fix the cause, then run `etcdctl alarm disarm`",
    }
}

fn alarms(survey: &Survey<'_>, findings: &mut Findings) -> bool {
    let alarms: BTreeSet<_> = survey.serving().flat_map(|(_, etcd)| &etcd.alarms).collect();
    let none = alarms.is_empty();
    for alarm in alarms {
        let member_name = survey.name_of(alarm.member).map_or_else(|| alarm.member.to_string(), MemberName::to_string);
        let mut fix = alarm_hint(&alarm.kind).to_owned();
        if let Some(name) = survey.listed_name(alarm.member).filter(|_| alarm.kind == Alarm::CORRUPT) {
            fix = format!(
                "replace it with `quorate apply -replace={name}`, which also disarms the alarm. If it is another \
                 member whose data differs (HashKV), stop that one, run `etcdctl alarm disarm`, and replace it instead"
            );
        }
        findings
            .rule(PlanRule::NoAlarm)
            .member(
                survey.members.iter().find(|member| member.view.name.as_str() == member_name).map(|member| member.view),
            )
            .refuse(Finding {
                observed: format!("alarm {} on {member_name}", alarm.kind),
                expected: "no alarm may be active when a rung starts",
                hint: fix,
            });
    }
    none
}

fn quota_room(survey: &Survey<'_>, knowledge: &Knowledge, findings: &mut Findings) {
    for member in &survey.members {
        if let Some(size) = member.etcd().and_then(|etcd| etcd.db_size)
            && let Some(quota) = quota::running(member, knowledge)
            && !quota::has_room(size, quota)
        {
            findings.rule(PlanRule::QuotaRoom).member(member.view).refuse(Finding {
                observed: format!(
                    "the database of {} is {size}: {} % of its quota of {quota}",
                    member.view.name,
                    u128::from(size.0) * 100 / u128::from(quota.0.max(1))
                ),
                expected: format!("the database must be below {QUOTA_SHARE_PERCENT} % of its quota"),
                hint: alarm_hint(NO_SPACE).to_owned(),
            });
        }
    }
}

/// `HashKV is 169feed2 on m1 and m2; 3f3e7ebd on m3`.
pub(crate) fn describe_hashes(groups: &BTreeMap<u32, Vec<&MemberName>>) -> String {
    let group = |(hash, members): (&u32, &Vec<&MemberName>)| {
        format!("{hash:08x} on {}", crate::spec::listed(members.iter().map(|name| name.as_str())))
    };
    format!("HashKV is {}", groups.iter().map(group).collect::<Vec<_>>().join("; "))
}

fn equal_data(survey: &Survey<'_>, findings: &mut Findings) {
    let Some(groups) = survey.by_hash() else { return };
    if groups.len() > 1 {
        findings.rule(PlanRule::DataEqual).refuse(Finding {
            observed: format!("the members' data differs: {}", describe_hashes(&groups)),
            expected: "all members must hold the same data",
            hint: "run `quorate doctor`, which names the member to replace",
        });
    } else if let Some(Some(hash)) = survey.agreed(|etcd| etcd.hash_kv)
        && survey.serving().count() == survey.members.len()
    {
        findings.pass(PlanRule::DataEqual, format!("HashKV at revision {} equal on all members", hash.revision));
    }
}
