//! Decides whose each declared member is.

use super::sighting::Sighting;
use super::{Case, Need, data, known};
use crate::facts::identity::{Conflict, ForeignMember, ForeignOwner, IdentityRecord, IdentityVerdict};
use crate::facts::inventory::ListedMember;
use crate::facts::urls::is_same_place;
use crate::health::member_list::newest;
use crate::spec::model::Member;
use crate::units::{ClusterId, ClusterName};

pub(super) fn judge(case: &Case<'_>, own: Option<&IdentityRecord>) -> Result<IdentityVerdict, Need> {
    let has_data = case.sightings.iter().any(|sighting| sighting.has_data);
    // A member without data counts only if all are so, as when no disk is mounted. Otherwise its host has been reused.
    let relevant = case.sightings.iter().filter(|sighting| sighting.has_data || !has_data);
    let mut foreign = Vec::new();
    for sighting in relevant {
        // A rebuild has found the host empty, and was given up before it put any data there.
        if !sighting.has_data && sighting.member.view.unfinished_rebuild().is_some() {
            continue;
        }
        let owner = other_owner(case, own, sighting)?;
        foreign.extend(owner.map(|owner| foreign_member(sighting, owner)));
    }
    if !foreign.is_empty() {
        return Ok(IdentityVerdict::Conflict(Conflict::Members(foreign)));
    }
    if !has_data {
        return Ok(IdentityVerdict::Unobserved);
    }
    let Some(own) = own else { return Ok(IdentityVerdict::Unobserved) };
    if own.names.contains(&case.cluster.name) {
        return Ok(IdentityVerdict::Own);
    }
    if has_declared_members(case) {
        return Ok(IdentityVerdict::OtherName(own.names.clone()));
    }
    let with_data = case.sightings.iter().filter(|sighting| sighting.has_data);
    let owner = ForeignOwner::Marker { names: own.names.clone(), identity: own.identity };
    let foreign = with_data.map(|sighting| match (sighting.marker, &sighting.created_for) {
        (None, Some(name)) => foreign_member(sighting, ForeignOwner::Token(name.clone())),
        _ => foreign_member(sighting, owner.clone()),
    });
    Ok(IdentityVerdict::Conflict(Conflict::Members(foreign.collect())))
}

/// The conflict if the serving members turn out to be another cluster, which nothing names.
pub(super) fn all_unknown(case: &Case<'_>) -> Conflict {
    let serving = case.sightings.iter().filter(|sighting| sighting.member.etcd().is_some());
    Conflict::Members(serving.map(|sighting| foreign_member(sighting, ForeignOwner::Unknown)).collect())
}

fn foreign_member(sighting: &Sighting<'_>, owner: ForeignOwner) -> ForeignMember {
    ForeignMember {
        member: sighting.member.view.name.clone(),
        is_running: sighting.member.has_process(),
        cluster_id: sighting.cluster_id,
        owner,
    }
}

/// Returns `None` if the member is the declared cluster's. Its data may still be that of another, which the checks of health
/// report, and which a replacement or a restore cures.
fn other_owner(
    case: &Case<'_>,
    own: Option<&IdentityRecord>,
    sighting: &Sighting<'_>,
) -> Result<Option<ForeignOwner>, Need> {
    let is_known = |record: &IdentityRecord| sighting.cluster_id.is_some_and(|id| record.cluster_ids.contains(&id));
    let has_own_id = own.is_some_and(is_known);
    if let Some(record) = sighting.marker.map(|marker| &marker.record) {
        if own.is_some_and(|own| own.is_same_cluster(record)) {
            return Ok(None);
        }
        // Otherwise the marker is left over from an earlier cluster on this host.
        if !has_own_id || is_known(record) {
            return Ok(Some(ForeignOwner::Marker { names: record.names.clone(), identity: record.identity }));
        }
    }
    if has_own_id && let Some(own) = own {
        return Ok(is_twin(case, own, sighting)?.then_some(ForeignOwner::Twin));
    }
    let is_own_name =
        |name: &ClusterName| *name == case.cluster.name || own.is_some_and(|own| own.names.contains(name));
    if let Some(name) = sighting.created_for.as_ref().filter(|name| !is_own_name(name)) {
        return Ok(Some(ForeignOwner::Token(name.clone())));
    }
    match own {
        Some(own) if sighting.has_data && !is_in_own_place(case, own, sighting)? => Ok(Some(ForeignOwner::Unknown)),
        _ => Ok(None),
    }
}

/// A member whose disk has moved to another machine has the same anchor as a twin, but also the cluster's data.
fn is_twin(case: &Case<'_>, own: &IdentityRecord, sighting: &Sighting<'_>) -> Result<bool, Need> {
    let anchors = own.identity.anchor.zip(sighting.anchor);
    let is_on_other_machine = anchors.is_some_and(|(recorded, observed)| recorded.contradicts(observed));
    let is_marked = |other: &Sighting<'_>| other.marker.is_some_and(|marker| own.is_same_cluster(&marker.record));
    if !is_on_other_machine || case.sightings.iter().any(is_marked) {
        return Ok(false);
    }
    Ok(!data::has_own_keys(case, own)?)
}

/// Whether a member with an unknown cluster ID is where the declared cluster has one, or is meant to.
fn is_in_own_place(case: &Case<'_>, own: &IdentityRecord, sighting: &Sighting<'_>) -> Result<bool, Need> {
    let serving = case.survey.serving().filter(|(_, etcd)| own.cluster_ids.contains(&etcd.cluster_id));
    let mut listed = serving.flat_map(|(_, etcd)| &etcd.members).flat_map(|entry| &entry.peer_urls);
    let is_listed = listed.any(|listed| sighting.peer_urls.iter().any(|url| is_same_place(listed, url)));
    if sighting.is_being_replaced || is_listed || sighting.peer_urls.iter().any(|url| own.has_member_at(url)) {
        return Ok(true);
    }
    // A member that cannot be queried shows no ID, and a pin alone shows no place.
    if sighting.cluster_id.is_none() && (own.members.is_empty() || sighting.peer_urls.is_empty()) {
        return Ok(true);
    }
    // They may have a newer record.
    case.evidence.backups.or_need(Need::Backups)?;
    let rewind = data::unrecorded_rewind(case, own)?;
    if rewind.is_some_and(|rewind| rewind.addresses.iter().any(|address| address == sighting.address)) {
        return Ok(true);
    }
    is_restored_on_new_hosts(case, own, sighting.cluster_id)
}

/// A copy that was seeded from a backup has the same keys, so the cluster must also have left its old hosts. External
/// members have no marker that would tell such a copy from the original.
fn is_restored_on_new_hosts(case: &Case<'_>, own: &IdentityRecord, id: Option<ClusterId>) -> Result<bool, Need> {
    let is_whole = case.sightings.iter().all(|sighting| sighting.cluster_id.is_none_or(|other| Some(other) == id));
    let is_restored = !case.cluster.runtime.is_external() && data::is_restored(case);
    if !is_restored || id != known::observed_id(case) || !is_whole || !data::has_own_keys(case, own)? {
        return Ok(false);
    }
    Ok(case.evidence.elsewhere.or_need(Need::Elsewhere(Box::new(own.clone())))?.is_empty())
}

/// Whether the spec declares the cluster's members and no others.
fn has_declared_members(case: &Case<'_>) -> bool {
    let list = newest(case.survey);
    let is_listed_at_its_address = |declared: &Member| {
        let is_at_address =
            |entry: &ListedMember| entry.peer_urls.iter().any(|url| case.cluster.is_address_of(declared, url));
        list.is_some_and(|list| list.iter().any(is_at_address))
    };
    let is_member = |declared: &Member| {
        let own = case.sightings.iter().find(|sighting| sighting.member.view.name == declared.name);
        own.is_some_and(|sighting| sighting.has_data) || is_listed_at_its_address(declared)
    };
    list.is_none_or(|list| list.len() == case.cluster.members.len()) && case.cluster.members.iter().all(is_member)
}
