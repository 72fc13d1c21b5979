//! Checks of the whole cluster: its identity, leader, alarms, versions and data.

use std::collections::{BTreeMap, BTreeSet};

use super::{Judged, NotMade, member, member_list, one};
use crate::facts::inventory::Metrics;
use crate::facts::inventory::{Alarm, EtcdFacts, Inventory};
use crate::facts::survey::{MemberState, Survey, SurveyedMember};
use crate::units::Revision;
use crate::units::{Bytes, ConstFix, Fix, MemberId, MemberName, Problem, const_fix, fix, listed, quorate};

/// `HashKV` reads every record of the database, and the member's writes wait meanwhile. Within both limits, that takes no longer
/// than the 50 ms or so that a transfer of leadership does.
const MAX_CHEAP_SIZE: Bytes = Bytes::mebi(64);
const MAX_CHEAP_RECORDS: u64 = 50_000;

/// What the smallest record takes in the database, with its share of the page.
const MIN_RECORD_SIZE: u64 = 100;

/// Returns whether `HashKV` is harmless on every member. If not, their data is compared by snapshots.
pub(crate) fn is_cheap_to_hash(inventory: &Inventory) -> bool {
    inventory.members.iter().filter_map(|view| view.etcd.known()).all(is_cheap_member)
}

pub(crate) fn is_cheap_member(etcd: &EtcdFacts) -> bool {
    let size = etcd.db_size_in_use.or(etcd.db_size).unwrap_or_default();
    is_cheap_database(size, etcd.revision.unwrap_or_default(), etcd.v3_keys, etcd.metrics.as_deref())
}

pub(crate) fn is_cheap_database(
    size: Bytes,
    revision: Revision,
    counted: Option<u64>,
    metrics: Option<&Metrics>,
) -> bool {
    let history = revision.0.saturating_sub(metrics.and_then(|metrics| metrics.compacted).unwrap_or_default().0);
    let records =
        metrics.and_then(|metrics| metrics.keys).or(counted).map_or(u64::MAX, |keys| keys.saturating_add(history));
    size < MAX_CHEAP_SIZE && records.min(size.0 / MIN_RECORD_SIZE) < MAX_CHEAP_RECORDS
}

/// The hint for a cluster that is at its quota.
pub(crate) const NO_SPACE_HINT: ConstFix = const_fix!(
    "run ",
    quorate!("defrag", "-compact"),
    ", or raise quota-backend-bytes in `settings` and apply that alone"
);

/// Fails if the one endpoint of an external cluster hides members.
pub(crate) fn require_all_visible(survey: &Survey<'_>) -> Result<(), NotMade> {
    match survey.members.iter().any(SurveyedMember::is_behind_endpoint) {
        true => Err(NotMade::not_applicable("the one endpoint does not lead to every member")),
        false => Ok(()),
    }
}

fn require_response(survey: &Survey<'_>) -> Result<(), NotMade> {
    if survey.any_serving() {
        return Ok(());
    }
    // A member that could not be queried may still be serving other clients.
    let hidden = survey.members.iter().find(|member| member.is_running_unseen());
    Err(hidden.map_or_else(|| NotMade::unknown("no member responds"), member::no_response))
}

/// Fails unless some member serves the declared cluster. The checks of the cluster use only those members, and a member of
/// another cluster is a problem of its own.
pub(crate) fn require_serving_member(survey: &Survey<'_>) -> Result<(), NotMade> {
    require_response(survey)?;
    match survey.cluster_id() {
        Some(_) => Ok(()),
        None => {
            Err(NotMade::unknown("the members serve different clusters, and it is unclear which is the declared one"))
        }
    }
}

/// Formats a value for each member that serves the declared cluster, such as `m1 3.1.20, m2 3.2.32`.
pub(crate) fn describe_each(survey: &Survey<'_>, value: impl Fn(&EtcdFacts) -> String) -> String {
    let each = survey.serving_in_cluster().map(|(view, etcd)| format!("{} {}", view.name, value(etcd)));
    each.collect::<Vec<_>>().join(", ")
}

pub(crate) fn display_name(survey: &Survey<'_>, id: MemberId) -> String {
    survey.listed_name(id).map_or_else(|| format!("member {id}"), str::to_owned)
}

/// Returns whether every host was reached and no declared member has data. That is reported once, not as a missing
/// member on each host.
pub(crate) fn is_without_data(survey: &Survey<'_>) -> bool {
    !survey.members.is_empty() && survey.members.iter().all(|member| has_data(member) == Some(false))
}

/// Returns `None` if the member's data directory cannot be read.
fn has_data(member: &SurveyedMember<'_>) -> Option<bool> {
    let runner_fault = member.host().and_then(|host| host.vitals.surroundings.runner_fault.as_ref());
    match member.status {
        MemberState::HostUnknown { .. } => None,
        MemberState::Absent { .. } if runner_fault.is_some() => None,
        MemberState::NeverStarted { .. } if runner_fault.is_some_and(|runner| runner.is_mount()) => None,
        MemberState::Absent { host } if host.vitals.data_in_stopped_container.is_some() => None,
        MemberState::Absent { host } => Some(host.data_without_member.as_ref().is_some_and(|data| data.has_member)),
        MemberState::NeverStarted { .. } => Some(false),
        MemberState::Stopped { .. } | MemberState::Silent { .. } | MemberState::Serving { .. } => Some(true),
    }
}

pub(crate) fn created(inventory: &Inventory, survey: &Survey<'_>) -> Judged {
    if survey.members.iter().any(|member| has_data(member) == Some(true)) {
        return Ok(Vec::new());
    }
    if !is_without_data(survey) {
        return Err(NotMade::unknown("the data of some members cannot be read"));
    }
    let installed = survey.members.iter().filter(|member| member.facts().is_some()).count();
    let observed = match installed {
        _ if !inventory.running_absent.is_empty() => {
            let names = listed(inventory.running_absent.iter().map(MemberName::as_str));
            format!("the cluster runs only on members that are declared absent: {names}")
        }
        0 => "no member exists on its host".to_owned(),
        _ => format!("{installed} of {} members are installed, but none has ever had data", survey.members.len()),
    };
    one(Some(Problem::new("a cluster whose members have data", observed)))
}

pub(crate) fn one_cluster(survey: &Survey<'_>) -> Judged {
    require_response(survey)?;
    let expected = "all members belong to one cluster";
    let duplicates = survey.duplicate_ids();
    if let Some((_, first)) = duplicates.first() {
        let observed = format!(
            "{} do not form one cluster: each runs its own cluster as member {} ({})",
            listed(duplicates.iter().map(|(view, _)| view.name.as_str())),
            first.member_id,
            match first.members.len() {
                1 => "alone".to_owned(),
                number => format!("one of {number}"),
            }
        );
        return one(Some(Problem::new(expected, observed).fix(
            "if a package started them on install and they hold no data, remove the package and its data directory so \
             that quorate can create the cluster. If one of them holds your data, declare only that member",
        )));
    }
    one((survey.cluster_ids().len() > 1).then(|| {
        let each = survey.serving().map(|(view, etcd)| format!("{} belongs to cluster {}", view.name, etcd.cluster_id));
        Problem::new(expected, each.collect::<Vec<_>>().join(", ")).fix(
            "check the addresses in the spec. If they are right, stop the member that was started on another cluster's \
             data, and find its own data",
        )
    }))
}

pub(crate) fn one_leader(survey: &Survey<'_>) -> Judged {
    require_serving_member(survey)?;
    // The leader may be a member that is not declared, or whose host is unreachable.
    let is_agreed = survey.agreed(|etcd| etcd.leader).flatten().is_some() && survey.infer_quorum() == Some(true);
    one((survey.leader().is_none() && !is_agreed).then(|| leader_problem(survey)))
}

/// Describes the leaders that the members report.
pub(crate) fn leader_problem(survey: &Survey<'_>) -> Problem {
    let leader = |etcd: &EtcdFacts| etcd.leader.map_or_else(|| "no leader".to_owned(), |id| display_name(survey, id));
    let mut observed = describe_each(survey, |etcd| format!("reports {}", leader(etcd)));
    let down: Vec<&str> = survey.stopped().map(|member| member.view.name.as_str()).collect();
    for name in &down {
        observed.push_str(&format!(", {name} is down"));
    }
    if survey.infer_quorum() == Some(false) {
        let serving = survey.serving_voters().count();
        let voters = survey.voters();
        observed.push_str(&format!("; {serving} of {voters} voters respond, which is not a quorum"));
    }
    let hint = match down.is_empty() {
        true => "wait for the election to finish; if it does not, check the network between the peers".to_owned(),
        false => format!("start the members that are down ({}); a quorum elects a leader by itself", down.join(", ")),
    };
    Problem::new("all members report the same leader, and it responds", observed).fix(hint)
}

pub(crate) fn alarms<'a>(survey: &Survey<'a>) -> BTreeSet<&'a Alarm> {
    survey.serving_in_cluster().flat_map(|(_, etcd)| &etcd.alarms).collect()
}

/// Returns whether the alarm is about a member that has left. etcd keeps it, and it blocks the others all the same. The ID 0
/// stands for a member that etcd could not identify.
pub(crate) fn is_stale(survey: &Survey<'_>, alarm: &Alarm) -> bool {
    let is_unlisted = member_list::newest(survey).is_some_and(|list| list.iter().all(|entry| entry.id != alarm.member));
    is_unlisted && alarm.member != MemberId(0)
}

pub(crate) fn no_alarm(survey: &Survey<'_>) -> Judged {
    require_serving_member(survey)?;
    let alarms = alarms(survey);
    if alarms.is_empty() && survey.infer_quorum() == Some(false) {
        return Err(NotMade::unknown("listing alarms requires a quorum, and there is none"));
    }
    if alarms.is_empty() && survey.serving_voters().all(|(_, etcd)| member::is_health_denied(etcd)) {
        return Err(NotMade::unknown("etcd denied access"));
    }
    let problem = |alarm: &Alarm| {
        let observed = format!("alarm {} on {}", alarm.kind, display_name(survey, alarm.member));
        let problem = Problem::new("no alarm is active", observed).about(format!("{} {}", alarm.kind, alarm.member));
        Problem { member: survey.name_of(alarm.member).cloned(), ..problem.fix(alarm_hint(survey, alarm)) }
    };
    Ok(alarms.into_iter().map(problem).collect())
}

fn alarm_hint(survey: &Survey<'_>, alarm: &Alarm) -> Fix {
    match alarm.kind.as_str() {
        _ if is_stale(survey, alarm) => fix!("that member no longer exists, so run `etcdctl alarm disarm`"),
        Alarm::NO_SPACE => NO_SPACE_HINT(),
        Alarm::CORRUPT => fix!(
            "replace it with ",
            quorate!("apply", format!("-replace={}", survey.listed_name(alarm.member).unwrap_or("NAME"))),
            ", which also disarms the alarm. If it is another member whose data differs (HashKV), stop that one, \
             run `etcdctl alarm disarm`, and replace it instead"
        ),
        _ => fix!("fix the cause, then run `etcdctl alarm disarm`"),
    }
}

pub(crate) fn one_version(survey: &Survey<'_>) -> Judged {
    require_serving_member(survey)?;
    if survey.agreed(|etcd| &etcd.server_version).is_some() {
        return require_all_visible(survey).map(|()| Vec::new());
    }
    let observed = describe_each(survey, |etcd| etcd.server_version.to_string());
    one(Some(Problem::new("all members run the same version", observed)))
}

/// `the hash is 169feed2 on m1 and m2; 3f3e7ebd on m3`.
pub(crate) fn describe_hashes(groups: &BTreeMap<u32, Vec<&MemberName>>) -> String {
    let group = |(hash, members): (&u32, &Vec<&MemberName>)| {
        format!("{hash:08x} on {}", listed(members.iter().map(|name| name.as_str())))
    };
    format!("the hash is {}", groups.iter().map(group).collect::<Vec<_>>().join("; "))
}

pub(crate) fn data_equal(survey: &Survey<'_>) -> Judged {
    require_serving_member(survey)?;
    let groups = survey.by_hash().unwrap_or_default();
    if groups.len() > 1 {
        let observed = format!("the members' data differs: {}", describe_hashes(&groups));
        let hint = fix!("run ", quorate!("doctor"), ", which names the member to replace");
        return one(Some(Problem::new("all members have the same data", observed).fix(hint)));
    }
    require_all_visible(survey)?;
    match groups.values().map(Vec::len).sum::<usize>() == survey.members.len() {
        true => Ok(Vec::new()),
        false => Err(NotMade::unknown("not all members returned a hash at the same revision")),
    }
}
