//! Checks that the cluster is healthy enough to change. Each result is a passed check or a refusal.

use std::collections::BTreeSet;

use crate::knowledge::Knowledge;
use crate::observe::inventory::{EtcdFacts, FailureKind, HostFacts, MemberFacts, MemberView, RollbackPointFacts};
use crate::plan::checks::findings::{Findings, Words, whom};
use crate::plan::checks::{advice, member_list};
use crate::plan::create::in_the_way;
use crate::plan::rules::PlanRule;
use crate::plan::survey::{Standing, Survey, Surveyed};
use crate::spec::model::Cluster;
use crate::units::{Bytes, ClusterId, MemberId, MemberName};

/// A database at this percentage of its quota is too close to a NOSPACE alarm to start a run.
pub const QUOTA_SHARE_PERCENT: u64 = 95;

/// Runs all cluster-wide checks.
pub fn check(cluster: &Cluster, survey: &Survey<'_>, knowledge: &Knowledge, findings: &mut Findings) {
    reachable(survey, findings);
    answering(cluster, survey, findings);
    let let_in = let_in(survey, findings);
    if !one_cluster(survey, findings) {
        return;
    }
    data_of_one_cluster(survey, findings);
    member_list::check(cluster, survey, findings);
    let led = leader(survey, findings);
    let free_of_alarms = alarms(survey, findings);
    // Members report unhealthy when there is no leader, and from 3.3 on when an alarm is active, so that would only
    // repeat a refusal. A denied request also counts as unhealthy and has its own refusal.
    if led && free_of_alarms && let_in {
        healthy(survey, findings);
    } else if !survey.anybody_serves() && survey.stopped().next().is_some() && survey.voters_out_of_sight() > 0 {
        // Members that could not be queried have their own refusals and may be healthy. Without this, the stopped
        // members would not be reported at all.
        findings.later(PlanRule::MembersHealthy, format!("down: {}", started_first(survey)));
    }
    quota(survey, knowledge, findings);
    equal_data(survey, findings);
}

fn reachable(survey: &Survey<'_>, findings: &mut Findings) {
    for member in &survey.members {
        if let Standing::HostUnknown { why } = member.standing {
            findings.refuse(
                PlanRule::HostReachable,
                Some(member.view),
                Words {
                    seen: why.to_owned(),
                    must: "every host of the cluster must be reachable, because a gate cannot pass for a host that \
                         cannot be observed"
                        .to_owned(),
                    fix: "make the host reachable over `ssh` with the spec's connection settings, then plan again"
                        .to_owned(),
                }
                .with_hints(&member.view.failure.hints),
                None,
            );
        }
    }
}

/// Checks that every responding member authorizes all requests that a run makes, and returns whether they do.
/// Unresponsive members are reported elsewhere.
pub fn let_in(survey: &Survey<'_>, findings: &mut Findings) -> bool {
    let mut all = true;
    for member in &survey.members {
        let Some((seen, hints)) = member.denial() else { continue };
        all = false;
        findings.refuse(
            PlanRule::LetIn,
            Some(member.view),
            Words {
                seen: seen.to_owned(),
                must: "quorate must be authorized for every request of the run, because a denied request would stop \
                     the run partway"
                    .to_owned(),
                fix: "set `user` and `password` in the `client` block to a user with the root role".to_owned(),
            }
            .with_hints(hints),
            None,
        );
    }
    all
}

fn answering(cluster: &Cluster, survey: &Survey<'_>, findings: &mut Findings) {
    if survey.members.iter().all(|member| member.facts().is_none()) {
        hosts_empty(cluster, survey, findings);
        return;
    }
    for member in &survey.members {
        match member.standing {
            Standing::Silent { why, kind, .. } if kind.is_not_asked() => findings.refuse(
                PlanRule::MemberAsked,
                Some(member.view),
                Words {
                    seen: format!("the process of {} is running, but {why}", member.view.name),
                    must: "quorate must be able to query every running member".to_owned(),
                    fix: cure_of_not_asked(member).to_owned(),
                },
                None,
            ),
            Standing::Silent { kind: FailureKind::Denied { .. }, .. } => {}
            Standing::Silent { why, facts, .. } => {
                findings.refuse(
                    PlanRule::MemberAnswers,
                    Some(member.view),
                    silent(survey, member.view, (why, facts)),
                    None,
                );
            }
            Standing::Absent { host } => findings.refuse(
                PlanRule::MemberFound,
                Some(member.view),
                Words {
                    seen: not_recognized(cluster, host),
                    must: "each declared member of an existing cluster must be on its host; quorate never creates an \
                         empty member in place of an existing one"
                        .to_owned(),
                    fix: advice::for_unreadable_member(host).unwrap_or_else(|| where_it_may_be(cluster, host)),
                },
                None,
            ),
            Standing::NeverStarted { facts } => findings.refuse(
                PlanRule::MemberHasData,
                Some(member.view),
                Words {
                    seen: format!("the member is configured, but has no data in {}", facts.data_dir.path),
                    must: "a member must have its data to be upgraded; without it, it could not rejoin its cluster"
                        .to_owned(),
                    fix: "find its data before starting anything: check data-dir, and check that its disk is mounted. \
                         If the member has never run because a creation failed, revert any spec changes made since \
                         and apply again, or remove by hand what that creation left on the hosts"
                        .to_owned(),
                },
                None,
            ),
            Standing::HostUnknown { .. } | Standing::Stopped { .. } | Standing::Serving { .. } => {}
        }
    }
}

/// Returns the hint for a member that could not be queried, based on the reason.
pub(crate) fn cure_of_not_asked(member: &Surveyed<'_>) -> &'static str {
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
        let Standing::Absent { host } = member.standing else { continue };
        if in_the_way(cluster, host).is_empty() {
            continue;
        }
        findings.refuse(
            PlanRule::HostsEmpty,
            Some(member.view),
            Words {
                seen: not_recognized(cluster, host),
                must: if !cluster.runtime.is_managed() {
                    "with `adopt = true`, the declared unit must be the one that runs the member".to_owned()
                } else {
                    "a cluster is created only on hosts with no trace of etcd; quorate never creates an empty member \
                     in place of an existing one"
                        .to_owned()
                },
                fix: advice::for_unreadable_member(host).unwrap_or_else(|| {
                    "if this is the member, correct the `runtime` block (`unit`, `adopt`, `dir`) or the member's own \
                     `unit` or `data_dir`. If it is no longer needed, remove it by hand. If it is a copy that you \
                     want to keep, pack it into an archive"
                        .to_owned()
                }),
            },
            None,
        );
    }
}

fn not_recognized(cluster: &Cluster, host: &HostFacts) -> String {
    let found = in_the_way(cluster, host);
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

fn where_it_may_be(cluster: &Cluster, host: &HostFacts) -> String {
    let units: BTreeSet<&str> = host.processes.iter().filter_map(|process| process.unit.as_deref()).collect();
    if let ([unit], true) = (units.iter().collect::<Vec<_>>().as_slice(), !cluster.runtime.is_managed()) {
        return format!(
            "if that is the member, set unit = \"{unit}\" in the `runtime` block, or in its `member` block if \
             members run under different units"
        );
    }
    "check the member's address and the `runtime` block (unit name, directory). If members run under different \
     units, set `unit` in each `member` block. A version change does not add members"
        .to_owned()
}

fn silent(survey: &Survey<'_>, view: &MemberView, (why, facts): (&str, &MemberFacts)) -> Words {
    let mut seen = format!("the process of {} is running, but etcd does not respond: {why}", view.name);
    let mut fix = format!(
        "check its log, its listen-client-urls ({}) and the `client` block of the spec",
        facts.option("listen-client-urls").map_or("not set", |option| option.value.as_str())
    );
    // A member that returns with its data from before a restore tries to reach a cluster that no longer exists.
    if let (Some(own), Some(live)) = (facts.data_dir.cluster_id, survey.cluster_id())
        && own != live
    {
        seen.push_str(&format!(
            "; its data belongs to cluster {own}, but the serving members belong to cluster {live}"
        ));
        FOREIGN_DATA.clone_into(&mut fix);
    }
    Words { seen, must: "a running member must respond on its client URL".to_owned(), fix }
        .with_hints(&view.failure.hints)
}

/// The hint for a member that has another cluster's data.
const FOREIGN_DATA: &str = "find and restore the member's own data directory, or correct `data-dir`. If its data is lost, remove the member \
     from the cluster and add it again with an empty data directory";

/// Describes members that run separate clusters under the same member ID.
pub fn apart(names: &[&str], one: &EtcdFacts) -> String {
    format!(
        "{} do not form one cluster: each runs its own cluster as member {} ({})",
        crate::spec::listed(names.iter().copied()),
        one.member_id,
        match one.members.len() {
            1 => "alone".to_owned(),
            number => format!("one of {number}"),
        }
    )
}

/// The hint for members that run separate clusters.
pub const NEVER_JOINED: &str = "if a package started them on install and they hold no data, remove the package and its data directory so that \
     quorate can create the cluster. If one of them holds your data, declare only that member";

/// Checks that all serving members belong to one cluster, and returns whether they do. A run must never touch a member
/// of another cluster.
pub fn one_cluster(survey: &Survey<'_>, findings: &mut Findings) -> bool {
    let namesakes = survey.namesakes();
    if let Some((_, first)) = namesakes.first() {
        let names: Vec<&str> = namesakes.iter().map(|(view, _)| view.name.as_str()).collect();
        findings.refuse(
            PlanRule::OneCluster,
            None,
            Words {
                seen: apart(&names, first),
                must: "all declared members must belong to the same cluster".to_owned(),
                fix: NEVER_JOINED.to_owned(),
            },
            None,
        );
        return false;
    }
    if survey.cluster_ids().len() <= 1 {
        return true;
    }
    let each: Vec<String> =
        survey.serving().map(|(view, etcd)| format!("{} belongs to cluster {}", view.name, etcd.cluster_id)).collect();
    findings.refuse(
        PlanRule::OneCluster,
        None,
        Words {
            seen: each.join(", "),
            must: "all declared members must belong to the same cluster".to_owned(),
            fix: "check the addresses in the spec. If they are right, stop the member that was started on another \
                 cluster's data, and find its own data"
                .to_owned(),
        },
        None,
    );
    false
}

/// Checks that each stopped member has its own data, not another member's or a copy of it.
fn data_of_own(survey: &Survey<'_>, findings: &mut Findings) {
    let owner = |member: &Surveyed<'_>| {
        let of_data = member.facts().and_then(|facts| facts.data_dir.member_id);
        member.etcd().map(|etcd| etcd.member_id).or(of_data)
    };
    for member in survey.stopped() {
        let name = &member.view.name;
        let Some(id) = member.facts().and_then(|facts| facts.data_dir.member_id) else { continue };
        let is_other = |other: &&Surveyed<'_>| other.view.name != *name && owner(other) == Some(id);
        let twice = survey.members.iter().find(is_other).map(|other| other.view.name.to_string());
        let list = survey.serving_together().next().map(|(_, etcd)| &etcd.members);
        let own = list.and_then(|list| member.entry_in(list)).filter(|own| own.id != id);
        let listed = own.and_then(|_| survey.listed_name(id)).map(str::to_owned);
        let is_of_points = |other: &&Surveyed<'_>| id_by_points(other) == Some(id);
        let swapped = id_by_points(&member)
            .filter(|own| *own != id)
            .and_then(|_| survey.members.iter().find(is_of_points))
            .map(|other| other.view.name.to_string());
        let Some(other) = twice.or(listed).or(swapped) else { continue };
        findings.refuse(
            PlanRule::DataOfOneCluster,
            Some(member.view),
            Words {
                seen: format!("{name} is down, and its data belongs to {other} (member {id})"),
                must: "a member must start on its own data, because two members with the same ID lock each other out"
                    .to_owned(),
                fix: format!(
                    "restore the data of {name}. If it is lost, remove {name} from the cluster and add it again with \
                     an empty data directory"
                ),
            },
            None,
        );
    }
}

/// Returns the member ID recorded in the member's rollback points, which is available even if no member is serving.
fn id_by_points(member: &Surveyed<'_>) -> Option<MemberId> {
    let data = &member.facts()?.data_dir;
    let is_its_own =
        |point: &&RollbackPointFacts| point.member == member.view.name && point.cluster_id == data.cluster_id;
    data.rollback_points.iter().find(is_its_own)?.member_id
}

/// Checks that the data of stopped members belongs to the serving cluster, or to a single cluster if no member is
/// serving.
pub fn data_of_one_cluster(survey: &Survey<'_>, findings: &mut Findings) {
    data_of_own(survey, findings);
    let of_data = survey.stopped().filter_map(|member| Some((member.view, member.facts()?.data_dir.cluster_id?)));
    let of_data: Vec<(&MemberView, ClusterId)> = of_data.collect();
    let serves = survey.cluster_id();
    let Some(expected) = serves.or_else(|| of_data.first().map(|(_, id)| *id)) else { return };
    if of_data.iter().all(|(_, id)| *id == expected) {
        return;
    }
    let each = of_data.iter().map(|(view, id)| format!("{} is down, and its data belongs to cluster {id}", view.name));
    let serving = serves.map(|id| format!("the serving members belong to cluster {id}"));
    findings.refuse(
        PlanRule::DataOfOneCluster,
        None,
        Words {
            seen: serving.into_iter().chain(each).collect::<Vec<_>>().join("; "),
            must:
                "a member must start on its own cluster's data, or it would serve stale or wrong keys to clients, or \
                 fail to start"
                    .to_owned(),
            fix: FOREIGN_DATA.to_owned(),
        },
        None,
    );
}

/// Checks that all serving members report the same leader, and returns whether they do.
fn leader(survey: &Survey<'_>, findings: &mut Findings) -> bool {
    if !survey.anybody_serves() {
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
                whom(&down, "is", "are")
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
            let sees = etcd.leader.map_or_else(|| "no leader".to_owned(), |id| called(id, survey));
            format!("{} reports {sees}", view.name)
        })
        .collect();
    findings.refuse(
        PlanRule::OneLeader,
        None,
        Words {
            seen: format!("{}{}", views.join(", "), down(survey)),
            must: "all members must report the same leader, which must be a declared member that is serving".to_owned(),
            fix: if down(survey).is_empty() {
                "wait for the election to finish; if it does not, check the network between the peers".to_owned()
            } else {
                "start the stopped members (they have their data), then plan again".to_owned()
            },
        },
        None,
    );
    false
}

fn called(id: MemberId, survey: &Survey<'_>) -> String {
    survey.listed_name(id).map_or_else(|| format!("member {id}"), str::to_owned)
}

fn is_down(id: MemberId, survey: &Survey<'_>) -> bool {
    let name = called(id, survey);
    survey.stopped().any(|stopped| stopped.view.name.as_str() == name)
}

fn down(survey: &Survey<'_>) -> String {
    survey.stopped().map(|member| format!(", {} is down", member.view.name)).collect()
}

fn healthy(survey: &Survey<'_>, findings: &mut Findings) {
    let mut well = 0;
    for (view, etcd) in survey.serving() {
        match &etcd.unhealthy {
            None => well += 1,
            Some(said) => findings.refuse(
                PlanRule::MembersHealthy,
                Some(view),
                Words {
                    seen: format!("{} reports that it is unhealthy: {said}", view.name),
                    must: "all members must be healthy before one is stopped".to_owned(),
                    fix: "check its log, fix the cause, then plan again".to_owned(),
                },
                None,
            ),
        }
    }
    let all = survey.members.len();
    let down = survey.stopped().count();
    if well == all {
        findings.pass(PlanRule::MembersHealthy, format!("{well} of {well} members healthy"));
    } else if well + down == all {
        findings.later(PlanRule::MembersHealthy, format!("{well} of {all} members healthy: {}", started_first(survey)));
    }
}

/// Lists the stopped members, with the reason that each exited if it is known.
fn started_first(survey: &Survey<'_>) -> String {
    let down: Vec<MemberName> = survey.stopped().map(|member| member.view.name.clone()).collect();
    let why = |member: Surveyed<'_>| Some(format!("; {}: {}", member.view.name, member.host()?.ended.as_ref()?));
    let why: String = survey.stopped().filter_map(why).collect();
    format!("{} started first{why}", whom(&down, "is", "are"))
}

/// The alarm that etcd raises when a member exceeds its quota. It blocks all writes.
pub(crate) const NO_SPACE: &str = "NOSPACE";

/// Returns the hint for an alarm of this kind.
pub(crate) fn cure_of_alarm(kind: &str) -> &'static str {
    match kind {
        NO_SPACE => {
            "compact, defragment each member, and run `etcdctl alarm disarm`; then raise quota-backend-bytes if needed"
        }
        "CORRUPT" => "find the member whose data differs (HashKV), replace it, then run `etcdctl alarm disarm`",
        _ => "fix the cause, then run `etcdctl alarm disarm`",
    }
}

fn alarms(survey: &Survey<'_>, findings: &mut Findings) -> bool {
    let alarms: BTreeSet<_> = survey.serving().flat_map(|(_, etcd)| &etcd.alarms).collect();
    let none = alarms.is_empty();
    for alarm in alarms {
        let about = survey.name_of(alarm.member).map_or_else(|| alarm.member.to_string(), MemberName::to_string);
        let fix = cure_of_alarm(&alarm.kind);
        findings.refuse(
            PlanRule::NoAlarm,
            survey.members.iter().find(|member| member.view.name.as_str() == about).map(|member| member.view),
            Words {
                seen: format!("alarm {} on {about}", alarm.kind),
                must: "no alarm may be active when a rung starts".to_owned(),
                fix: fix.to_owned(),
            },
            None,
        );
    }
    none
}

fn quota(survey: &Survey<'_>, knowledge: &Knowledge, findings: &mut Findings) {
    // Versions before 3.0 have no database, and no such option.
    let Some(flag) = knowledge.flag("quota-backend-bytes") else { return };
    for member in &survey.members {
        let (Some(facts), Some(etcd)) = (member.facts(), member.etcd()) else {
            continue;
        };
        let set = facts.option(&flag.name).map(|option| option.value.as_str());
        // A negative value disables the quota.
        let Some(quota) = flag.effective(set, &etcd.server_version).and_then(|quota| quota.trim().parse().ok()) else {
            continue;
        };
        let quota = Bytes(quota);
        if let Some(size) = etcd.db_size
            && size.0 / QUOTA_SHARE_PERCENT >= quota.0 / 100
        {
            findings.refuse(
                PlanRule::QuotaRoom,
                Some(member.view),
                Words {
                    seen: format!(
                        "the database of {} is {size}: {} % of its quota of {quota}",
                        member.view.name,
                        u128::from(size.0) * 100 / u128::from(quota.0.max(1))
                    ),
                    must: format!("the database must be below {QUOTA_SHARE_PERCENT} % of its quota"),
                    fix: "compact and defragment, or raise quota-backend-bytes, before the upgrade".to_owned(),
                },
                None,
            );
        }
    }
}

fn equal_data(survey: &Survey<'_>, findings: &mut Findings) {
    let hashes: Vec<_> = survey.serving().filter_map(|(view, etcd)| Some((view, etcd.hash_kv?))).collect();
    let Some((_, first)) = hashes.first() else {
        return;
    };
    let comparable = hashes
        .iter()
        .all(|(_, hash)| hash.revision == first.revision && hash.compact_revision == first.compact_revision);
    if !comparable {
        return;
    }
    if hashes.iter().all(|(_, hash)| hash.hash == first.hash) {
        if hashes.len() == survey.members.len() {
            findings.pass(PlanRule::DataEqual, format!("HashKV at revision {} equal on all members", first.revision));
        }
        return;
    }
    let each: Vec<String> = hashes.iter().map(|(view, hash)| format!("{} {:08x}", view.name, hash.hash)).collect();
    findings.refuse(
        PlanRule::DataEqual,
        None,
        Words {
            seen: format!("HashKV at revision {} differs: {}", first.revision, each.join(", ")),
            must: "all members must hold the same data".to_owned(),
            fix: "before changing the version, find the inconsistent member and replace it (remove it, then add it \
                 with an empty data directory)"
                .to_owned(),
        },
        None,
    );
}
