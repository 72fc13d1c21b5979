//! Checks of the whole cluster: its ID, leader, member list and version.

use std::collections::BTreeSet;

use crate::drift::judge::{Judge, Judged, Words, one};
use crate::drift::{Check, Input, host};
use crate::observe::inventory::{EtcdFacts, ListedMember, MemberView};
use crate::plan::checks::health;
use crate::plan::cure_of_alarm;
use crate::plan::survey::{Standing, Survey, Surveyed};
use crate::spec::model::Toggle;
use crate::units::{MemberId, Minor, Version};

pub fn check(input: &Input<'_>, survey: &Survey<'_>, judge: &mut Judge) {
    let mut take = |check, judged| judge.take(check, None, judged);
    take(Check::ClusterCreated, created(survey));
    take(Check::OneCluster, one_cluster(survey));
    take(Check::OneLeader, one_leader(survey));
    take(Check::MemberListAgreed, member_list_agreed(survey));
    take(Check::MemberDeclared, member_declared(survey));
    take(Check::MemberStarted, member_started(survey));
    take(Check::MemberNamesUnique, names_unique(survey));
    take(Check::NoLearner, no_learner(survey));
    take(Check::NoAlarm, no_alarm(survey));
    take(Check::OneVersion, one_version(survey));
    take(Check::ClusterVersionFollows, cluster_version(survey));
    if input.policy.compare_hashes == Toggle::On {
        take(Check::DataEqual, data_equal(survey));
    }
}

/// Returns whether every host was reached and no declared member has data. That is reported once, not as a missing
/// member on each host.
pub fn is_without_data(survey: &Survey<'_>) -> bool {
    !survey.members.is_empty() && survey.members.iter().all(|member| has_data(member) == Some(false))
}

/// Returns `None` if the member's host is unreachable.
fn has_data(member: &Surveyed<'_>) -> Option<bool> {
    match member.standing {
        Standing::HostUnknown { .. } => None,
        Standing::Absent { .. } | Standing::NeverStarted { .. } => Some(false),
        Standing::Stopped { .. } | Standing::Silent { .. } | Standing::Serving { .. } => Some(true),
    }
}

fn created(survey: &Survey<'_>) -> Judged {
    if survey.members.iter().any(|member| has_data(member) == Some(true)) {
        return Ok(Vec::new());
    }
    if !is_without_data(survey) {
        return Err("some hosts are unreachable".to_owned());
    }
    let made = survey.members.iter().filter(|member| matches!(member.standing, Standing::NeverStarted { .. })).count();
    let found = match made {
        0 => "no member exists on its host".to_owned(),
        made => format!("{made} of {} members are installed, but none has ever had data", survey.members.len()),
    };
    one(Some(Words::new("a cluster whose members have data", found)))
}

/// Formats a value for each member that serves the declared cluster, such as `m1 3.1.20, m2 3.2.32`.
fn each(survey: &Survey<'_>, value: impl Fn(&EtcdFacts) -> String) -> String {
    each_of(survey.serving_together(), value)
}

fn each_of<'a>(
    members: impl Iterator<Item = (&'a MemberView, &'a EtcdFacts)>,
    value: impl Fn(&EtcdFacts) -> String,
) -> String {
    members.map(|(view, etcd)| format!("{} {}", view.name, value(etcd))).collect::<Vec<_>>().join(", ")
}

fn somebody_answers(survey: &Survey<'_>) -> Result<(), String> {
    if survey.anybody_serves() {
        return Ok(());
    }
    // A member that could not be queried may still be serving other clients.
    let unasked = survey
        .members
        .iter()
        .find(|member| matches!(member.standing, Standing::Silent { kind, .. } if !kind.is_unresponsive()));
    Err(unasked.map_or_else(|| "no member responds".to_owned(), host::silent))
}

/// Checks that some member serves the declared cluster. The cluster checks use only those members, and a member of
/// another cluster gets its own finding.
fn somebody_serves_it(survey: &Survey<'_>) -> Result<(), String> {
    somebody_answers(survey)?;
    if survey.cluster_id().is_some() {
        return Ok(());
    }
    Err("the members serve different clusters, and it is unclear which is the declared one".to_owned())
}

fn one_cluster(survey: &Survey<'_>) -> Judged {
    somebody_answers(survey)?;
    let namesakes = survey.namesakes();
    if let Some((_, first)) = namesakes.first() {
        let names: Vec<&str> = namesakes.iter().map(|(view, _)| view.name.as_str()).collect();
        let found = health::apart(&names, first);
        return one(Some(Words::new("all members belong to one cluster", found).todo(health::NEVER_JOINED)));
    }
    one((survey.cluster_ids().len() > 1).then(|| {
        let belongs = |etcd: &EtcdFacts| format!("belongs to {}", etcd.cluster_id);
        Words::new("all members belong to one cluster", each_of(survey.serving(), belongs))
    }))
}

fn one_leader(survey: &Survey<'_>) -> Judged {
    somebody_serves_it(survey)?;
    if survey.leader().is_some() {
        return Ok(Vec::new());
    }
    // The leader may be a member that is not declared, or whose host is unreachable.
    let one_is_seen = survey.agreed(|etcd| etcd.leader).flatten().is_some();
    if one_is_seen && survey.holds_quorum() == Some(true) {
        return Ok(Vec::new());
    }
    let called = |id: MemberId| survey.listed_name(id).map_or_else(|| format!("member {id}"), str::to_owned);
    let sees = each(survey, |etcd| format!("sees {}", etcd.leader.map_or_else(|| "no leader".to_owned(), called)));
    let serving = survey.serving_voters().count();
    let found = if survey.holds_quorum() != Some(false) {
        sees
    } else {
        format!("{serving} of {} voters respond, which is not a quorum; {sees}", survey.voters())
    };
    let words = Words::new("all members see the same leader, and it responds", found);
    let down: Vec<&str> = survey.stopped().map(|member| member.view.name.as_str()).collect();
    one(Some(if survey.holds_quorum() == Some(false) && !down.is_empty() {
        words.todo(format!(
            "start the members that are down ({}); once a quorum is running, it elects a leader automatically",
            down.join(", ")
        ))
    } else {
        words
    }))
}

fn identities(members: &[ListedMember]) -> BTreeSet<(u64, &[String], bool)> {
    members.iter().map(|member| (member.id.0, member.peer_urls.as_slice(), member.is_learner)).collect()
}

fn member_list_agreed(survey: &Survey<'_>) -> Judged {
    somebody_serves_it(survey)?;
    let differ = survey.agreed(|etcd| identities(&etcd.members)).is_none();
    let list = |etcd: &EtcdFacts| {
        let names: Vec<String> = etcd.members.iter().map(|member| format!("{} {}", member.name, member.id)).collect();
        format!("lists [{}]", names.join(", "))
    };
    one(differ.then(|| Words::new("all members report the same member list", each(survey, list))))
}

/// Returns the member list, if all members that serve the declared cluster agree on it.
pub fn agreed_list<'a>(survey: &Survey<'a>) -> Result<&'a [ListedMember], String> {
    somebody_serves_it(survey)?;
    let agreed = survey.agreed(|etcd| identities(&etcd.members)).is_some();
    let list = survey.serving_together().next().map(|(_, etcd)| etcd.members.as_slice());
    list.filter(|_| agreed).ok_or_else(|| "the members report different member lists".to_owned())
}

fn told(listed: &ListedMember) -> String {
    let name = if listed.name.is_empty() { "(unnamed)" } else { listed.name.as_str() };
    format!("{name} ({}) at {}", listed.id, listed.peer_urls.join(", "))
}

fn declared_names(survey: &Survey<'_>) -> String {
    survey.members.iter().map(|member| member.view.name.as_str()).collect::<Vec<_>>().join(", ")
}

/// Finds cluster members that the spec does not declare. A member that has never started has no name yet, and is
/// reported by `member_started`.
fn member_declared(survey: &Survey<'_>) -> Judged {
    let list = agreed_list(survey)?;
    // A member that is down, or serves another cluster, is identified by its name or its peer URLs.
    let is_elsewhere = |member: &Surveyed<'_>| member.etcd().is_none_or(|etcd| survey.is_stranger(etcd));
    let is_it = |member: &Surveyed<'_>, listed: &ListedMember| {
        member.view.name.as_str() == listed.name || member.entry_in(list).is_some_and(|entry| entry.id == listed.id)
    };
    let is_declared = |listed: &ListedMember| {
        survey.name_of(listed.id).is_some()
            || survey.members.iter().any(|member| is_elsewhere(member) && is_it(member, listed))
    };
    let unknown = list.iter().filter(|listed| !listed.name.is_empty() && !is_declared(listed));
    Ok(unknown
        .map(|listed| {
            Words::new(
                format!("the members are {}", declared_names(survey)),
                format!("the cluster has a member {}", told(listed)),
            )
            .about(listed.id)
        })
        .collect())
}

fn member_started(survey: &Survey<'_>) -> Judged {
    let never = agreed_list(survey)?.iter().filter(|listed| listed.name.is_empty());
    Ok(never
        .map(|listed| {
            Words::new(
                "every listed member has started",
                format!("member {} was added but has never started", told(listed)),
            )
            .about(listed.id)
        })
        .collect())
}

fn names_unique(survey: &Survey<'_>) -> Judged {
    let list = agreed_list(survey)?;
    let mut seen = BTreeSet::new();
    let twice = list.iter().filter(|listed| !listed.name.is_empty() && !seen.insert(&listed.name));
    Ok(twice
        .map(|listed| {
            Words::new(
                "each member has a unique name",
                format!("two members are named {}; one is {}", listed.name, told(listed)),
            )
            .about(listed.id)
        })
        .collect())
}

fn no_learner(survey: &Survey<'_>) -> Judged {
    let learners = agreed_list(survey)?.iter().filter(|listed| listed.is_learner);
    Ok(learners
        .map(|listed| Words::new("all members are voters", format!("{} is a learner", told(listed))).about(listed.id))
        .collect())
}

fn no_alarm(survey: &Survey<'_>) -> Judged {
    somebody_serves_it(survey)?;
    let alarms: BTreeSet<_> = survey.serving_together().flat_map(|(_, etcd)| &etcd.alarms).collect();
    if alarms.is_empty() && survey.holds_quorum() == Some(false) {
        return Err("listing alarms requires a quorum, and there is none".to_owned());
    }
    let about = |id: MemberId| survey.listed_name(id).map_or_else(|| format!("member {id}"), str::to_owned);
    Ok(alarms
        .into_iter()
        .map(|alarm| {
            Words::new("no alarm is active", format!("{} on {}", alarm.kind, about(alarm.member)))
                .about(format!("{} {}", alarm.kind, alarm.member))
                .todo(cure_of_alarm(&alarm.kind))
        })
        .collect())
}

fn one_version(survey: &Survey<'_>) -> Judged {
    somebody_serves_it(survey)?;
    let differ = survey.agreed(|etcd| &etcd.server_version).is_none();
    one(differ
        .then(|| Words::new("all members run the same version", each(survey, |etcd| etcd.server_version.to_string()))))
}

/// Checks the cluster version. It is skipped while members run different minor versions, because the cluster version
/// must then lag behind some of them.
fn cluster_version(survey: &Survey<'_>) -> Judged {
    somebody_serves_it(survey)?;
    let Some(minor) = survey.agreed(|etcd| etcd.server_version.minor()) else {
        return Err("the members run different minor versions".to_owned());
    };
    let of = |etcd: &EtcdFacts| etcd.cluster_version.as_ref().map(Version::minor);
    if survey.serving_together().all(|(_, etcd)| of(etcd) == Some(minor)) {
        return Ok(Vec::new());
    }
    let shown = |of: Option<Minor>| {
        of.map_or_else(|| "reports that it is not decided".to_owned(), |minor| format!("reports {minor}"))
    };
    let found = match survey.agreed(of) {
        Some(Some(minor)) => format!("all report {minor}"),
        _ => each(survey, |etcd| shown(of(etcd))),
    };
    one(Some(Words::new(format!("cluster version {minor}, which all members run"), found)))
}

fn data_equal(survey: &Survey<'_>) -> Judged {
    somebody_serves_it(survey)?;
    let hashes: Vec<_> = survey.serving_together().filter_map(|(view, etcd)| Some((view, etcd.hash_kv?))).collect();
    let Some((_, first)) = hashes.first() else {
        return Err("no member returned a hash of its data".to_owned());
    };
    let comparable = hashes.len() == survey.members.len()
        && hashes
            .iter()
            .all(|(_, hash)| hash.revision == first.revision && hash.compact_revision == first.compact_revision);
    if hashes.iter().all(|(_, hash)| hash.hash == first.hash) || !comparable {
        return if comparable {
            Ok(Vec::new())
        } else {
            Err("not all members returned a hash at the same revision".to_owned())
        };
    }
    let found =
        hashes.iter().map(|(view, hash)| format!("{} {:08x}", view.name, hash.hash)).collect::<Vec<_>>().join(", ");
    one(Some(Words::new(
        "all members have the same data",
        format!("hashes at revision {} differ: {found}", first.revision),
    )))
}
