//! Rollback points: which of those on the hosts belong together, and in which order they may be started.

use std::collections::BTreeSet;

use crate::observe::inventory::RollbackPointFacts;
use crate::plan::rollback::PointSet;
use crate::plan::survey::{Survey, Surveyed};
use crate::units::{ClusterId, MemberName, Version};

/// The points of one version, of all members; or which members have none.
///
/// Each member gives the newest that it has. They may be of several runs: an upgrade that was cut off and gone on with
/// leaves some of the first run. That is as good: what makes them safe is that each is what its member was when it was
/// stopped, and that the one with the longest log is started first. But all must be of one cluster, and of the one that
/// runs: a restore makes another one, whose members would not talk to each other, and whose indexes say nothing here. And
/// where the newest cannot be used no older one steps in for it: it would lack what the others say was acknowledged.
pub fn find(survey: &Survey<'_>, version: &Version) -> Result<PointSet, Vec<String>> {
    let cluster = cluster_of(survey, version);
    let mut found = Vec::new();
    let mut missing = Vec::new();
    for member in &survey.members {
        match newest(member, version, cluster) {
            Ok(point) => found.push((member.view.name.clone(), point.clone())),
            Err(why) => missing.push(why),
        }
    }
    if missing.is_empty() {
        missing.extend(of_other_members(&found));
    }
    missing.extend(found.iter().filter_map(|(name, point)| moved_since(survey, name, point)));
    if !missing.is_empty() {
        return Err(missing);
    }
    // The longest log first; where indexes are equal, or one is not known, the one that was taken last.
    let all_known = found.iter().all(|(_, point)| point.raft_index.is_some());
    let length = |point: &RollbackPointFacts| point.raft_index.filter(|_| all_known);
    found.sort_by(|(_, a), (_, b)| (length(b), &b.taken_at).cmp(&(length(a), &a.taken_at)));
    let longest = found.first().and_then(|(_, point)| point.raft_index);
    let now = survey.serving_together().filter_map(|(_, etcd)| etcd.raft_index).max();
    let lost = longest.zip(now).map(|(then, now)| now.0.saturating_sub(then.0));
    Ok(PointSet { version: version.clone(), members: found, lost })
}

/// The list of members comes back as the last point has it. One that had left by then would not start; those that have left since would
/// count for the quorum, and never come.
fn of_other_members(found: &[(MemberName, RollbackPointFacts)]) -> Vec<String> {
    let last = found.iter().filter(|(_, point)| !point.listed.is_empty());
    let Some((_, last)) = last.max_by(|(_, a), (_, b)| a.taken_at.cmp(&b.taken_at)) else { return Vec::new() };
    let gone = found.iter().filter_map(|(name, point)| {
        let id = point.member_id.filter(|id| !last.listed.contains(id))?;
        Some(format!(
            "{name}: {} is of member {id}, which had left the cluster when the last of them was taken: it would not start \
             with the others",
            point.path
        ))
    });
    let fewer = (last.listed.len() > found.len()).then(|| {
        format!(
            "{} is of a cluster of {} members, and {} are declared: they would wait for those that have left",
            last.path,
            last.listed.len(),
            found.len()
        )
    });
    gone.chain(fewer).collect()
}

/// Peer URLs come back as well: the others would look for a member where it was.
fn moved_since(survey: &Survey<'_>, name: &MemberName, point: &RollbackPointFacts) -> Option<String> {
    let now =
        survey.serving_together().flat_map(|(_, etcd)| &etcd.members).find(|listed| listed.name == name.as_str())?;
    let has_moved = !point.peer_urls.is_empty() && !now.peer_urls.iter().any(|url| point.peer_urls.contains(url));
    has_moved.then(|| {
        format!(
            "{name}: by {} its peers would look for it at {}, and it is at {} now (`etcdctl member update` moves it back)",
            point.path, point.peer_urls.join(","), now.peer_urls.join(",")
        )
    })
}

/// The cluster whose points may be used: the one that members serve; where none does, the one that most of them have data of;
/// else that of the point that was taken last.
fn cluster_of(survey: &Survey<'_>, version: &Version) -> Option<ClusterId> {
    let of_data = || survey.members.iter().filter_map(|member| member.facts()?.data_dir.cluster_id);
    let of_most = || of_data().find(|id| of_data().filter(|other| other == id).count() * 2 > of_data().count());
    survey.cluster_id().or_else(of_most).or_else(|| {
        let points = survey.members.iter().flat_map(|member| of_version(member, version));
        points.max_by(|a, b| a.taken_at.cmp(&b.taken_at)).and_then(|point| point.cluster_id)
    })
}

fn of_version<'a>(member: &Surveyed<'a>, version: &Version) -> impl Iterator<Item = &'a RollbackPointFacts> {
    let points = member.facts().map(|facts| facts.data_dir.rollback_points.as_slice()).unwrap_or_default();
    points.iter().filter(|point| point.member == member.view.name && point.version == *version)
}

/// Points of the member that are of what comes after this one. Both it and what it grew from stay good.
pub fn taken_after<'a>(
    member: &Surveyed<'a>,
    point: &'a RollbackPointFacts,
) -> impl Iterator<Item = &'a RollbackPointFacts> {
    let points = member.facts().map(|facts| facts.data_dir.rollback_points.as_slice()).unwrap_or_default();
    let is_later = move |other: &RollbackPointFacts| match (other.raft_index, point.raft_index) {
        (Some(other), Some(this)) if other != this => other > this,
        _ => other.taken_at > point.taken_at,
    };
    points.iter().filter(move |other| other.given_up.is_none() && other.path != point.path && is_later(other))
}

fn newest<'a>(
    member: &Surveyed<'a>,
    version: &Version,
    cluster: Option<ClusterId>,
) -> Result<&'a RollbackPointFacts, String> {
    let name = &member.view.name;
    let Some(data) = member.facts().map(|facts| &facts.data_dir) else {
        return Err(format!("{name}: nothing was seen of it"));
    };
    let is_of_cluster = |point: &RollbackPointFacts| point.cluster_id.zip(cluster).is_none_or(|(of, now)| of == now);
    let by_time = |a: &&RollbackPointFacts, b: &&RollbackPointFacts| a.taken_at.cmp(&b.taken_at);
    let usable = |point: &&RollbackPointFacts| is_of_cluster(point) && point.given_up.is_none();
    let Some(point) = of_version(member, version).filter(usable).max_by(by_time) else {
        return Err(match of_version(member, version).max_by(by_time) {
            Some(point) => not_of_this_history(name, point, cluster),
            None => format!("{name}: no rollback point of {version} beside {}", data.path),
        });
    };
    if point.changed_since {
        return Err(format!("{name}: {} was written to after it was taken", point.path));
    }
    if data.outer_wal_dir().is_some() && point.wal_path.is_none() {
        return Err(format!("{name}: {} has no copy of the WAL directory", point.path));
    }
    if !point.is_whole() {
        let then = point.files_then.unwrap_or_default();
        return Err(format!(
            "{name}: {} has {} files of log and snapshots; it had {then} when it was taken",
            point.path, point.files
        ));
    }
    Ok(point)
}

fn not_of_this_history(name: &MemberName, point: &RollbackPointFacts, cluster: Option<ClusterId>) -> String {
    let path = &point.path;
    if let Some(run) = &point.given_up {
        return format!("{name}: {path} is of what run {run} gave up, when it went back to before that was taken");
    }
    let id = |id: Option<ClusterId>| id.map(|id| id.to_string()).unwrap_or_default();
    format!(
        "{name}: {path} is of cluster {}, and the cluster is {} now: it was restored since, and a member would not talk to \
         the others",
        id(point.cluster_id),
        id(cluster)
    )
}

/// The version below this one of which all members have a point; of several, the one that was taken last.
pub fn newest_version_below(survey: &Survey<'_>, below: &Version) -> Option<Version> {
    let versions: BTreeSet<&Version> = survey
        .members
        .iter()
        .filter_map(Surveyed::facts)
        .flat_map(|facts| &facts.data_dir.rollback_points)
        .map(|point| &point.version)
        .filter(|version| *version < below)
        .collect();
    let sets = versions.into_iter().filter_map(|version| find(survey, version).ok());
    sets.max_by(|a, b| a.taken_last().cmp(b.taken_last())).map(|set| set.version)
}
