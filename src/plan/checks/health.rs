//! Health: is the cluster, as it is now, one that may be touched? Every answer is a check or a refusal.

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

/// A database at this share of its quota is too near to the NOSPACE alarm to begin.
pub const QUOTA_SHARE_PERCENT: u64 = 95;

/// Checks everything that must hold of the cluster as a whole.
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
    // Without a leader, and from 3.3 on with an alarm, members say that they are not healthy: that is no news then.
    // What could not be asked for counts as unhealthy too, and has its own refusal.
    if led && free_of_alarms && let_in {
        healthy(survey, findings);
    } else if !survey.anybody_serves() && survey.stopped().next().is_some() && survey.voters_out_of_sight() > 0 {
        // Who could not be asked is refused for, and may serve well. That others are down would not be told at all.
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
                    must: "every host of the cluster can be looked at: a gate cannot hold on what nobody sees"
                        .to_owned(),
                    fix: "make the host reachable by `ssh` as the spec says, then plan again".to_owned(),
                }
                .with_hints(&member.view.failure.hints),
                None,
            );
        }
    }
}

/// Whether every member that answers lets us ask for all that a run asks for. Silent ones have their reason elsewhere.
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
                must: "the members let quorate ask for everything that the run will ask for: what is denied in the \
                       middle of it would stop it there"
                    .to_owned(),
                fix: "set `user` and `password` in the `client` block, of a user with the role root".to_owned(),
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
                    seen: format!("the process of {} runs, and {why}", member.view.name),
                    must: "every member that runs can be asked how it is".to_owned(),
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
                    must: "each declared member of a cluster that exists is on its host: a new, empty member is never \
                           put in place of an old one"
                        .to_owned(),
                    fix: advice::for_unreadable_member(host).unwrap_or_else(|| where_it_may_be(cluster, host)),
                },
                None,
            ),
            Standing::NeverStarted { facts } => findings.refuse(
                PlanRule::MemberHasData,
                Some(member.view),
                Words {
                    seen: format!("configured, with no member data in {}", facts.data_dir.path),
                    must: "a member that is to be upgraded has its data: started without, it would be a stranger to \
                           its cluster"
                        .to_owned(),
                    fix:
                        "find where its data went (another data-dir? a disk not mounted?) before anything is started; \
                          where a creation failed and it has never run: undo what was changed in the spec since and \
                          apply again, or remove by hand what that creation made on the hosts"
                            .to_owned(),
                },
                None,
            ),
            Standing::HostUnknown { .. } | Standing::Stopped { .. } | Standing::Serving { .. } => {}
        }
    }
}

/// What to do about a member that could not be asked, by the reason why.
pub(crate) fn cure_of_not_asked(member: &Surveyed<'_>) -> &'static str {
    if member.view.failure.kind == FailureKind::FileMissing {
        "correct the path (in the `client` block, where it has one), or put the file there"
    } else if member.host().is_some_and(|host| host.unprivileged) {
        "let quorate read the file (`become = \"sudo\"` in the `connection` block), or give the `client` block a certificate \
         of its own"
    } else {
        "correct that file or URL, in the member's configuration or in the `client` block"
    }
}

/// What on the hosts looks like etcd, where no declared member is found on any of them: nothing new is put beside it.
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
                    "`adopt = true` takes over the members that the declared unit runs".to_owned()
                } else {
                    "a cluster is created only where nothing of etcd is: a new, empty member is never put in place of \
                     an old one"
                        .to_owned()
                },
                fix: advice::for_unreadable_member(host).unwrap_or_else(|| {
                    "if this is the member, correct the `runtime` block (`unit`, `adopt`, `dir`) or the member's own `unit` or `data_dir` \
                      so that it is found; if it is of no use any more, remove it by hand; a copy that is to be kept, pack it"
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
        "no unit, no process and no data directory of this member".to_owned()
    } else {
        format!("the member is not found, but there is {}", found.join(", and "))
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
            "where that is the member, say unit = \"{unit}\" in the `runtime` block; where members run under different units, \
             each in its `member` block"
        );
    }
    "check the member's address, and the `runtime` block (unit name, folder); where members run under different units, each \
     `member` block may have its own `unit`; adding members is not what a version change does"
        .to_owned()
}

fn silent(survey: &Survey<'_>, view: &MemberView, (why, facts): (&str, &MemberFacts)) -> Words {
    let mut seen = format!("the process of {} runs and etcd does not answer: {why}", view.name);
    let mut fix = format!(
        "see its log; check listen-client-urls ({}) and the `client` block of the spec",
        facts.option("listen-client-urls").map_or("not set", |option| option.value.as_str())
    );
    // One that comes back with what it had before the others were restored looks for peers that are no more.
    if let (Some(own), Some(live)) = (facts.data_dir.cluster_id, survey.cluster_id())
        && own != live
    {
        seen.push_str(&format!("; its data is of cluster {own}, and the members that serve are of cluster {live}"));
        FOREIGN_DATA.clone_into(&mut fix);
    }
    Words { seen, must: "a running member answers on its client URL".to_owned(), fix }.with_hints(&view.failure.hints)
}

/// What to do about a member with data of another cluster.
const FOREIGN_DATA: &str = "find the member's own data directory and put it in place, or correct `data-dir`; if its data is lost, \
                            take the member off the cluster and add it again, empty";

/// Members that serve under one id, each for itself.
pub fn apart(names: &[&str], one: &EtcdFacts) -> String {
    format!(
        "{} are no cluster together: each runs a cluster of its own, and is member {} there ({})",
        crate::spec::listed(names.iter().copied()),
        one.member_id,
        match one.members.len() {
            1 => "alone".to_owned(),
            number => format!("one of {number}"),
        }
    )
}

/// What to do about it.
pub const NEVER_JOINED: &str = "where a package started them when it was installed and they hold nothing: remove that package and its data \
                                directory, then quorate creates the cluster; where one of them holds your data, declare that one alone";

/// Whether all that serve belong to one cluster. What is done to a cluster must not be done to a member of another.
pub fn one_cluster(survey: &Survey<'_>, findings: &mut Findings) -> bool {
    let namesakes = survey.namesakes();
    if let Some((_, first)) = namesakes.first() {
        let names: Vec<&str> = namesakes.iter().map(|(view, _)| view.name.as_str()).collect();
        findings.refuse(
            PlanRule::OneCluster,
            None,
            Words {
                seen: apart(&names, first),
                must: "all declared members belong to one cluster".to_owned(),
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
            must: "all declared members belong to one cluster".to_owned(),
            fix: "check the addresses in the spec; where they are right, stop the member that was started on the data of \
                  another cluster, and find its own data"
                .to_owned(),
        },
        None,
    );
    false
}

/// Whether members that are down, and would be started, have data of their own: not a copy of another one's, and not its data.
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
                seen: format!("{name} is down, and its data is that of {other} (member {id})"),
                must: "a member is started on its own data: two with the same id shut each other out".to_owned(),
                fix: format!(
                    "put the data of {name} back in its place; where it is gone, remove {name} from the cluster and add it anew, empty"
                ),
            },
            None,
        );
    }
}

/// Where nobody serves who could tell, a rollback point beside the data does: it says of which member it is.
fn id_by_points(member: &Surveyed<'_>) -> Option<MemberId> {
    let data = &member.facts()?.data_dir;
    let is_its_own =
        |point: &&RollbackPointFacts| point.member == member.view.name && point.cluster_id == data.cluster_id;
    data.rollback_points.iter().find(is_its_own)?.member_id
}

/// Whether members that are down, and would be started, have data of the cluster that serves; where none serves, of one.
pub fn data_of_one_cluster(survey: &Survey<'_>, findings: &mut Findings) {
    data_of_own(survey, findings);
    let of_data = survey.stopped().filter_map(|member| Some((member.view, member.facts()?.data_dir.cluster_id?)));
    let of_data: Vec<(&MemberView, ClusterId)> = of_data.collect();
    let serves = survey.cluster_id();
    let Some(expected) = serves.or_else(|| of_data.first().map(|(_, id)| *id)) else { return };
    if of_data.iter().all(|(_, id)| *id == expected) {
        return;
    }
    let each = of_data.iter().map(|(view, id)| format!("{} is down, and its data is of cluster {id}", view.name));
    let serving = serves.map(|id| format!("the members that serve are of cluster {id}"));
    findings.refuse(
        PlanRule::DataOfOneCluster,
        None,
        Words {
            seen: serving.into_iter().chain(each).collect::<Vec<_>>().join("; "),
            must:
                "a member is started on data of its own cluster: on that of another one it would serve old or foreign \
                   keys to clients, or not come up"
                    .to_owned(),
            fix: FOREIGN_DATA.to_owned(),
        },
        None,
    );
}

/// Whether all that serve see one leader.
fn leader(survey: &Survey<'_>, findings: &mut Findings) -> bool {
    if !survey.anybody_serves() {
        return false;
    }
    if let Some(leader) = survey.leader() {
        findings.pass(PlanRule::OneLeader, format!("all members see {leader} as leader"));
        return true;
    }
    let serving = survey.serving_voters().count();
    if serving < survey.quorum() && serving + survey.stopped_voters().count() >= survey.quorum() {
        let down: Vec<MemberName> = survey.stopped().map(|member| member.view.name.clone()).collect();
        findings.later(
            PlanRule::OneLeader,
            format!(
                "{serving} of {} voters serve, which is no quorum and no leader: {} started first, all at once",
                survey.voters(),
                whom(&down, "is", "are")
            ),
        );
        return false;
    }
    // All see one that was not seen itself: that has a refusal of its own, unless it is down.
    let agreed = survey.agreed(|etcd| etcd.leader).flatten();
    if agreed.is_some_and(|id| !is_down(id, survey)) && !findings.refusals.is_empty() {
        return true;
    }
    let views: Vec<String> = survey
        .serving()
        .map(|(view, etcd)| {
            let sees = etcd.leader.map_or_else(|| "no leader".to_owned(), |id| called(id, survey));
            format!("{} sees {sees}", view.name)
        })
        .collect();
    findings.refuse(
        PlanRule::OneLeader,
        None,
        Words {
            seen: format!("{}{}", views.join(", "), down(survey)),
            must: "all members see one leader, and it is a declared member that serves".to_owned(),
            fix: if down(survey).is_empty() {
                "wait for the election to end; if it does not, check the network between the peers".to_owned()
            } else {
                "start the members that are down (their data is there), then plan again".to_owned()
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
                    seen: format!("{} says it is not healthy: {said}", view.name),
                    must: "all members are healthy before one is stopped".to_owned(),
                    fix: "see its log, bring it to health, then plan again".to_owned(),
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

/// Who is down, and why where that is known.
fn started_first(survey: &Survey<'_>) -> String {
    let down: Vec<MemberName> = survey.stopped().map(|member| member.view.name.clone()).collect();
    let why = |member: Surveyed<'_>| Some(format!("; {}: {}", member.view.name, member.host()?.ended.as_ref()?));
    let why: String = survey.stopped().filter_map(why).collect();
    format!("{} started first{why}", whom(&down, "is", "are"))
}

/// By which no writes are taken: a member has used up its space.
pub(crate) const NO_SPACE: &str = "NOSPACE";

/// What to do about an alarm of this kind.
pub(crate) fn cure_of_alarm(kind: &str) -> &'static str {
    match kind {
        NO_SPACE => {
            "compact, defragment each member, then `etcdctl alarm disarm`; after that raise quota-backend-bytes if needed"
        }
        "CORRUPT" => "find the member whose data differs (HashKV), replace it, then `etcdctl alarm disarm`",
        _ => "find its cause, then `etcdctl alarm disarm`",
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
                must: "no alarm is raised when a rung begins".to_owned(),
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
        // Below zero there is none.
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
                    must: format!("the database is below {QUOTA_SHARE_PERCENT} % of its quota"),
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
            must: "all members hold the same data".to_owned(),
            fix: "find the member that is wrong and replace it (remove, add with an empty data directory) before the \
                  version changes"
                .to_owned(),
        },
        None,
    );
}
