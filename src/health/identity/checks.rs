//! Reports an [`Identification`] as the two checks of identity and of data.

use std::collections::BTreeSet;

use crate::facts::identity::{
    Conflict, DataDoubt, DataVerdict, ForeignMember, ForeignOwner, Identification, IdentityRecord, IdentityVerdict,
    Loss, Position,
};
use crate::facts::survey::Survey;
use crate::health::cluster::is_without_data;
use crate::health::{Judged, NotMade, one};
use crate::spec::model::Cluster;
use crate::units::{ClusterName, Problem, listed};

pub(crate) fn identity(cluster: &Cluster, survey: &Survey<'_>, found: &Identification) -> Judged {
    match &found.identity {
        IdentityVerdict::Own | IdentityVerdict::OtherName(_) => Ok(Vec::new()),
        IdentityVerdict::Unobserved if is_without_data(survey) => Err(NotMade::not_applicable("no member has data")),
        IdentityVerdict::Unobserved => Err(NotMade::unknown("no member shows which cluster it belongs to")),
        IdentityVerdict::Conflict(conflict) => {
            let expected = format!("the declared addresses lead to cluster {}", cluster.name);
            one(Some(Problem::new(expected, describe_conflict(cluster, found, conflict))))
        }
    }
}

/// A fork is critical, but refuses no command of a person, because each branch still has to be run.
pub(crate) fn fork(found: &Identification) -> Option<Problem> {
    let own = found.record.as_ref()?;
    if found.rivals.is_empty() {
        return None;
    }
    let rivals: Vec<String> = found.rivals.iter().map(describe_branch).collect();
    let rivals = listed(rivals.iter());
    let observed = match own.is_given_up() {
        true => format!("the cluster has forked, and this branch was given up for {rivals}"),
        false => format!("the cluster has forked: it shares its identity with {rivals}"),
    };
    Some(Problem::new("only one cluster has this identity", observed).about("fork"))
}

/// A command could take either side of the fork for the cluster.
pub(crate) fn both_branches_declared(found: &Identification) -> Option<Problem> {
    if found.returned.is_empty() {
        return None;
    }
    let names = listed(found.returned.iter().map(|name| name.as_str()));
    let observed =
        format!("the cluster has forked: {names} have returned after a recovery, and serve as a second cluster");
    let fix = "stop etcd on them. To back up their writes first, use a copy of the spec that declares only them";
    Some(Problem::observed(observed).fix(fix))
}

/// `branch 5a1c77e0 at http://10.0.0.21:2380`.
pub(crate) fn describe_branch(record: &IdentityRecord) -> String {
    let branch = record.branch();
    match &record.members[..] {
        [] => format!("branch {branch}"),
        [only] => format!("branch {branch} at {}", only.peer_url),
        [first, rest @ ..] => format!("branch {branch} at {} and {} more", first.peer_url, rest.len()),
    }
}

/// Like [`describe_branch`], with the times by which the user can choose one.
pub(crate) fn describe_branch_history(record: &IdentityRecord) -> String {
    let time = |at: crate::units::Timestamp| at.whole_second();
    let began = record.branch_began_at().map(|at| format!("rebuilt at {}", time(at)));
    let served = record.last_served().map(|at| format!("last known to serve at {}", time(at)));
    let times: Vec<String> = began.into_iter().chain(served).collect();
    format!("{} ({})", describe_branch(record), times.join(", "))
}

/// Describes a cluster that its hosts know only by another name.
pub(crate) fn other_name(cluster: &Cluster, found: &Identification) -> Option<Problem> {
    let IdentityVerdict::OtherName(names) = &found.identity else { return None };
    let names = describe_names(names);
    let own = &cluster.name;
    let identity = found.record.as_ref()?.identity;
    let problem = Problem::new(
        format!("the hosts know the cluster as {own}"),
        format!("the declared members serve {names}; this spec is {own}"),
    );
    Some(problem.fix(format!(
        "Check the addresses. If {own} is another name for {names}, set identity = \"{identity}\" in the cluster block"
    )))
}

pub(crate) fn data_kept(found: &Identification) -> Judged {
    match found.data {
        DataVerdict::NotApplicable => Err(NotMade::not_applicable("no member of the declared cluster was found")),
        DataVerdict::Unknown(DataDoubt::NoQuorum) => Err(NotMade::unknown("no quorum confirms the revision")),
        DataVerdict::Unknown(DataDoubt::RunUnderWay) => Err(NotMade::unknown("a run may be replacing the data")),
        DataVerdict::Unknown(DataDoubt::MixedData) => {
            Err(NotMade::unknown("the members have the data of different clusters"))
        }
        DataVerdict::Kept | DataVerdict::Lost => one(found.loss().map(|(recorded, loss)| {
            Problem::new("the cluster has every revision that is on record", describe_loss(recorded, loss))
        })),
    }
}

/// Shows both sides: `10.0.0.11 serves prod; this spec is staging`.
pub(crate) fn describe_conflict(cluster: &Cluster, found: &Identification, conflict: &Conflict) -> String {
    let members = match conflict {
        Conflict::Members(members) => members,
        Conflict::State { pinned, recorded } => {
            return format!("the spec pins the identity {pinned}; the state is that of the cluster {recorded}");
        }
    };
    let mut groups: Vec<(String, Vec<&ForeignMember>)> = Vec::new();
    for member in members {
        let owner = describe_owner(cluster, member);
        match groups.iter_mut().find(|(other, _)| *other == owner) {
            Some((_, group)) => group.push(member),
            None => groups.push((owner, vec![member])),
        }
    }
    let each: Vec<String> = groups.iter().map(|(owner, group)| describe_group(cluster, owner, group)).collect();
    let is_named = |member: &ForeignMember| match &member.owner {
        ForeignOwner::Marker { names, .. } => !names.contains(&cluster.name),
        ForeignOwner::Token(_) => true,
        ForeignOwner::Twin | ForeignOwner::Unknown => false,
    };
    let identity = if members.iter().all(is_named) { None } else { found.record.as_ref() };
    let identity = identity.map(|own| format!(" ({})", own.identity)).unwrap_or_default();
    format!("{}; this spec is {}{identity}", each.join(", and "), cluster.name)
}

fn describe_group(cluster: &Cluster, owner: &str, group: &[&ForeignMember]) -> String {
    let declared = |member: &&ForeignMember| {
        cluster.members.iter().chain(&cluster.absent).find(|declared| declared.name == member.member)
    };
    let place = |declared: &crate::spec::model::Member| {
        let is_shared =
            cluster.members.iter().any(|other| other.address == declared.address && other.name != declared.name);
        if is_shared { format!("{} ({})", declared.address, declared.name) } else { declared.address.clone() }
    };
    let places: Vec<String> = group.iter().filter_map(declared).map(place).collect();
    let verb = match (group.iter().all(|member| member.is_running), group.len()) {
        (true, 1) => "serves",
        (true, _) => "serve",
        (false, 1) => "has a member of",
        (false, _) => "have members of",
    };
    format!("{} {verb} {owner}", listed(places.iter()))
}

fn describe_owner(cluster: &Cluster, member: &ForeignMember) -> String {
    match (&member.owner, member.cluster_id) {
        (ForeignOwner::Marker { names, identity }, _) if names.contains(&cluster.name) => {
            format!("another cluster named {} ({identity})", cluster.name)
        }
        (ForeignOwner::Marker { names, .. }, _) => describe_names(names),
        (ForeignOwner::Token(name), _) => name.to_string(),
        (ForeignOwner::Twin, _) => "a cluster with the same ID on another machine".to_owned(),
        (ForeignOwner::Unknown, Some(id)) => format!("the unknown cluster {id}"),
        (ForeignOwner::Unknown, None) => "an unknown cluster".to_owned(),
    }
}

/// Lists clusters that have one name, each with its identity and an address.
pub(crate) fn describe_clusters(records: &[&IdentityRecord]) -> String {
    let describe = |record: &&IdentityRecord| {
        let place = record.members.first().map(|member| format!(" at {}", member.peer_url)).unwrap_or_default();
        format!("{}{place}", record.identity)
    };
    let each: Vec<String> = records.iter().map(describe).collect();
    listed(each.iter())
}

fn describe_names(names: &BTreeSet<ClusterName>) -> String {
    names.iter().map(ClusterName::as_str).collect::<Vec<_>>().join(" or ")
}

pub(crate) fn describe_loss(recorded: &Position, loss: &Loss) -> String {
    let time = |at: crate::units::Timestamp| at.whole_second();
    let before = match recorded.revision.filter(|revision| revision.0 > 1) {
        Some(revision) => format!("it had revision {revision} at {}", time(recorded.at)),
        None => format!("it had its data at {}", time(recorded.at)),
    };
    let after = match loss.revision {
        _ if loss.cluster_id != recorded.cluster_id => {
            format!("other data under the new cluster ID {}", loss.cluster_id)
        }
        Some(revision) if loss.revision < recorded.revision => format!("only revision {revision}"),
        _ if recorded.has_v2_keys => "a shorter raft log".to_owned(),
        _ => "other data".to_owned(),
    };
    format!("{before}, but {after} at {}, and no restore explains that", time(loss.at))
}
