//! Checks of the whole cluster: its ID, leader, member list and version.

use std::collections::BTreeSet;

use crate::diagnosis::network;
use crate::drift::judge::{FindingText, Judge, Judged, one};
use crate::drift::{Check, Input, host};
use crate::facts::inventory::{EtcdFacts, Inventory, ListedMember, MemberView};
use crate::knowledge::Feature;
use crate::plan::checks::health;
use crate::plan::survey::{MemberState, Survey, SurveyedMember};
use crate::plan::{MAX_CHEAP_HASH, alarm_hint, links};
use crate::spec::model::{DriftPolicy, Toggle};
use crate::units::{MemberId, MemberName, Minor, Version};

pub fn check(input: &Input<'_>, survey: &Survey<'_>, judge: &mut Judge) {
    let mut record = |check, judged| judge.record(check, None, judged);
    record(Check::ClusterCreated, created(survey));
    record(Check::OneCluster, one_cluster(survey));
    record(Check::OneLeader, one_leader(survey));
    record(Check::LeaderStable, leader_stable(input, survey));
    record(Check::PeerLinks, peer_links(survey));
    record(Check::MemberListAgreed, member_list_agreed(survey));
    record(Check::MemberDeclared, member_declared(survey));
    record(Check::MemberStarted, member_started(survey));
    record(Check::MemberNamesUnique, names_unique(survey));
    record(Check::NoLearner, no_learner(survey));
    record(Check::NoAlarm, no_alarm(survey));
    record(Check::OneVersion, one_version(survey));
    record(Check::ClusterVersionFollows, cluster_version(survey));
    let can_hash = |etcd: &EtcdFacts| input.knowledge.features(&etcd.server_version).has(Feature::HashKv);
    if compares_hashes(input.policy, input.inventory) {
        if input.policy.compare_hashes == Toggle::On || survey.serving().any(|(_, etcd)| can_hash(etcd)) {
            record(Check::DataEqual, data_equal(survey));
        }
    } else if input.policy.compare_small == Toggle::On {
        let why = format!("the database has {MAX_CHEAP_HASH} or more; set compare_hashes = true in the `drift` block");
        record(Check::DataEqual, Err(why));
    }
}

/// Returns whether a check asks the members for the hashes of their data.
pub(crate) fn compares_hashes(policy: &DriftPolicy, inventory: &Inventory) -> bool {
    let mut sizes = inventory.members.iter().filter_map(|view| view.etcd.known()?.db_size);
    policy.compare_hashes == Toggle::On
        || (policy.compare_small == Toggle::On && sizes.all(|size| size < MAX_CHEAP_HASH))
}

fn leader_stable(input: &Input<'_>, survey: &Survey<'_>) -> Judged {
    require_serving_member(survey)?;
    let cause = network::repeated_elections(survey, input.now);
    one(cause.map(|cause| FindingText::new("the leader rarely changes", cause.evidence.join("; "))))
}

fn peer_links(survey: &Survey<'_>) -> Judged {
    require_serving_member(survey)?;
    if survey.members.iter().any(SurveyedMember::is_behind_endpoint) {
        return Err(ONE_ENDPOINT.to_owned());
    }
    let finding = |link: &[&MemberName; 2]| {
        FindingText::new("all voters are connected", links::describe(link)).about(format!("{} {}", link[0], link[1]))
    };
    Ok(links::broken(survey).iter().map(finding).collect())
}

const ONE_ENDPOINT: &str = "the one endpoint does not lead to every member";

/// Returns whether every host was reached and no declared member has data. That is reported once, not as a missing
/// member on each host.
pub fn is_without_data(survey: &Survey<'_>) -> bool {
    !survey.members.is_empty() && survey.members.iter().all(|member| has_data(member) == Some(false))
}

/// Returns `None` if the member's host is unreachable.
fn has_data(member: &SurveyedMember<'_>) -> Option<bool> {
    match member.status {
        MemberState::HostUnknown { .. } => None,
        MemberState::Absent { host } => Some(host.data_without_member.as_ref().is_some_and(|data| data.has_member)),
        MemberState::NeverStarted { .. } => Some(false),
        MemberState::Stopped { .. } | MemberState::Silent { .. } | MemberState::Serving { .. } => Some(true),
    }
}

fn created(survey: &Survey<'_>) -> Judged {
    if survey.members.iter().any(|member| has_data(member) == Some(true)) {
        return Ok(Vec::new());
    }
    if !is_without_data(survey) {
        return Err("some hosts are unreachable".to_owned());
    }
    let installed =
        survey.members.iter().filter(|member| matches!(member.status, MemberState::NeverStarted { .. })).count();
    let found = match installed {
        0 => "no member exists on its host".to_owned(),
        installed => {
            format!("{installed} of {} members are installed, but none has ever had data", survey.members.len())
        }
    };
    one(Some(FindingText::new("a cluster whose members have data", found)))
}

/// Formats a value for each member that serves the declared cluster, such as `m1 3.1.20, m2 3.2.32`.
fn describe_each(survey: &Survey<'_>, value: impl Fn(&EtcdFacts) -> String) -> String {
    describe_members(survey.serving_in_cluster(), value)
}

fn describe_members<'a>(
    members: impl Iterator<Item = (&'a MemberView, &'a EtcdFacts)>,
    value: impl Fn(&EtcdFacts) -> String,
) -> String {
    members.map(|(view, etcd)| format!("{} {}", view.name, value(etcd))).collect::<Vec<_>>().join(", ")
}

fn require_response(survey: &Survey<'_>) -> Result<(), String> {
    if survey.any_serving() {
        return Ok(());
    }
    // A member that could not be queried may still be serving other clients.
    let not_queried = survey
        .members
        .iter()
        .find(|member| matches!(member.status, MemberState::Silent { kind, .. } if !kind.is_unresponsive()));
    Err(not_queried.map_or_else(|| "no member responds".to_owned(), host::no_response_reason))
}

/// Checks that some member serves the declared cluster. The cluster checks use only those members, and a member of
/// another cluster gets its own finding.
fn require_serving_member(survey: &Survey<'_>) -> Result<(), String> {
    require_response(survey)?;
    if survey.cluster_id().is_some() {
        return Ok(());
    }
    Err("the members serve different clusters, and it is unclear which is the declared one".to_owned())
}

fn one_cluster(survey: &Survey<'_>) -> Judged {
    require_response(survey)?;
    let namesakes = survey.duplicate_ids();
    if let Some((_, first)) = namesakes.first() {
        let names: Vec<&str> = namesakes.iter().map(|(view, _)| view.name.as_str()).collect();
        let found = health::describe_separate_clusters(&names, first);
        return one(Some(
            FindingText::new("all members belong to one cluster", found).todo(health::SEPARATE_CLUSTERS_HINT),
        ));
    }
    one((survey.cluster_ids().len() > 1).then(|| {
        let belongs = |etcd: &EtcdFacts| format!("belongs to {}", etcd.cluster_id);
        FindingText::new("all members belong to one cluster", describe_members(survey.serving(), belongs))
    }))
}

fn one_leader(survey: &Survey<'_>) -> Judged {
    require_serving_member(survey)?;
    if survey.leader().is_some() {
        return Ok(Vec::new());
    }
    // The leader may be a member that is not declared, or whose host is unreachable.
    let leader_agreed = survey.agreed(|etcd| etcd.leader).flatten().is_some();
    if leader_agreed && survey.infer_quorum() == Some(true) {
        return Ok(Vec::new());
    }
    let display_name = |id: MemberId| survey.listed_name(id).map_or_else(|| format!("member {id}"), str::to_owned);
    let sees = describe_each(survey, |etcd| {
        format!("sees {}", etcd.leader.map_or_else(|| "no leader".to_owned(), display_name))
    });
    let serving = survey.serving_voters().count();
    let found = if survey.infer_quorum() != Some(false) {
        sees
    } else {
        format!("{serving} of {} voters respond, which is not a quorum; {sees}", survey.voters())
    };
    let finding = FindingText::new("all members see the same leader, and it responds", found);
    let down: Vec<&str> = survey.stopped().map(|member| member.view.name.as_str()).collect();
    one(Some(if survey.infer_quorum() == Some(false) && !down.is_empty() {
        finding.todo(format!(
            "start the members that are down ({}); once a quorum is running, it elects a leader automatically",
            down.join(", ")
        ))
    } else {
        finding
    }))
}

fn identities(members: &[ListedMember]) -> BTreeSet<(u64, &[String], bool)> {
    members.iter().map(|member| (member.id.0, member.peer_urls.as_slice(), member.is_learner)).collect()
}

fn member_list_agreed(survey: &Survey<'_>) -> Judged {
    require_serving_member(survey)?;
    let differ = survey.agreed(|etcd| identities(&etcd.members)).is_none();
    let list = |etcd: &EtcdFacts| {
        let names: Vec<String> = etcd.members.iter().map(|member| format!("{} {}", member.name, member.id)).collect();
        format!("lists [{}]", names.join(", "))
    };
    one(differ.then(|| FindingText::new("all members report the same member list", describe_each(survey, list))))
}

/// Returns the member list, if all members that serve the declared cluster agree on it.
pub fn agreed_list<'a>(survey: &Survey<'a>) -> Result<&'a [ListedMember], String> {
    require_serving_member(survey)?;
    let agreed = survey.agreed(|etcd| identities(&etcd.members)).is_some();
    let list = survey.serving_in_cluster().next().map(|(_, etcd)| etcd.members.as_slice());
    list.filter(|_| agreed).ok_or_else(|| "the members report different member lists".to_owned())
}

fn describe_member(listed: &ListedMember) -> String {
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
    let is_elsewhere = |member: &SurveyedMember<'_>| member.etcd().is_none_or(|etcd| survey.is_in_other_cluster(etcd));
    let matches_entry = |member: &SurveyedMember<'_>, listed: &ListedMember| {
        member.view.name.as_str() == listed.name || member.entry_in(list).is_some_and(|entry| entry.id == listed.id)
    };
    let is_declared = |listed: &ListedMember| {
        survey.name_of(listed.id).is_some()
            || survey.members.iter().any(|member| is_elsewhere(member) && matches_entry(member, listed))
    };
    let unknown = list.iter().filter(|listed| !listed.name.is_empty() && !is_declared(listed));
    Ok(unknown
        .map(|listed| {
            FindingText::new(
                format!("the members are {}", declared_names(survey)),
                format!("the cluster has a member {}", describe_member(listed)),
            )
            .about(listed.id)
        })
        .collect())
}

fn member_started(survey: &Survey<'_>) -> Judged {
    let unstarted = agreed_list(survey)?.iter().filter(|listed| listed.name.is_empty());
    Ok(unstarted
        .map(|listed| {
            FindingText::new(
                "every listed member has started",
                format!("member {} was added but has never started", describe_member(listed)),
            )
            .about(listed.id)
        })
        .collect())
}

fn names_unique(survey: &Survey<'_>) -> Judged {
    let list = agreed_list(survey)?;
    let mut seen = BTreeSet::new();
    let duplicates = list.iter().filter(|listed| !listed.name.is_empty() && !seen.insert(&listed.name));
    Ok(duplicates
        .map(|listed| {
            FindingText::new(
                "each member has a unique name",
                format!("two members are named {}; one is {}", listed.name, describe_member(listed)),
            )
            .about(listed.id)
        })
        .collect())
}

fn no_learner(survey: &Survey<'_>) -> Judged {
    let learners = agreed_list(survey)?.iter().filter(|listed| listed.is_learner);
    Ok(learners
        .map(|listed| {
            FindingText::new("all members are voters", format!("{} is a learner", describe_member(listed)))
                .about(listed.id)
        })
        .collect())
}

fn no_alarm(survey: &Survey<'_>) -> Judged {
    require_serving_member(survey)?;
    let alarms: BTreeSet<_> = survey.serving_in_cluster().flat_map(|(_, etcd)| &etcd.alarms).collect();
    if alarms.is_empty() && survey.infer_quorum() == Some(false) {
        return Err("listing alarms requires a quorum, and there is none".to_owned());
    }
    let display_name = |id: MemberId| survey.listed_name(id).map_or_else(|| format!("member {id}"), str::to_owned);
    Ok(alarms
        .into_iter()
        .map(|alarm| {
            FindingText::new("no alarm is active", format!("{} on {}", alarm.kind, display_name(alarm.member)))
                .about(format!("{} {}", alarm.kind, alarm.member))
                .todo(alarm_hint(&alarm.kind))
        })
        .collect())
}

fn one_version(survey: &Survey<'_>) -> Judged {
    require_serving_member(survey)?;
    let differ = survey.agreed(|etcd| &etcd.server_version).is_none();
    if !differ && survey.members.iter().any(SurveyedMember::is_behind_endpoint) {
        return Err(ONE_ENDPOINT.to_owned());
    }
    one(differ.then(|| {
        FindingText::new(
            "all members run the same version",
            describe_each(survey, |etcd| etcd.server_version.to_string()),
        )
    }))
}

/// Checks the cluster version. It is skipped while members run different minor versions, because the cluster version
/// must then lag behind some of them.
fn cluster_version(survey: &Survey<'_>) -> Judged {
    require_serving_member(survey)?;
    let Some(minor) = survey.agreed(|etcd| etcd.server_version.minor()) else {
        return Err("the members run different minor versions".to_owned());
    };
    if survey.serving().any(|(view, etcd)| view.is_external && etcd.metrics.is_none()) {
        return Err("only a member's HTTP port reports the cluster version".to_owned());
    }
    if survey.members.iter().any(SurveyedMember::is_behind_endpoint) {
        return Err(ONE_ENDPOINT.to_owned());
    }
    let reported_minor = |etcd: &EtcdFacts| etcd.cluster_version.as_ref().map(Version::minor);
    if survey.serving_in_cluster().all(|(_, etcd)| reported_minor(etcd) == Some(minor)) {
        return Ok(Vec::new());
    }
    let describe = |reported_minor: Option<Minor>| {
        reported_minor.map_or_else(|| "reports that it is not decided".to_owned(), |minor| format!("reports {minor}"))
    };
    let found = match survey.agreed(reported_minor) {
        Some(Some(minor)) => format!("all report {minor}"),
        _ => describe_each(survey, |etcd| describe(reported_minor(etcd))),
    };
    one(Some(FindingText::new(format!("cluster version {minor}, which all members run"), found)))
}

fn data_equal(survey: &Survey<'_>) -> Judged {
    require_serving_member(survey)?;
    let groups = survey.by_hash().unwrap_or_default();
    if groups.len() > 1 {
        return one(Some(FindingText::new("all members have the same data", health::describe_hashes(&groups))));
    }
    match groups.values().map(Vec::len).sum::<usize>() == survey.members.len() {
        true => Ok(Vec::new()),
        false => Err("not all members returned a hash at the same revision".to_owned()),
    }
}
