//! Decides whose each declared member is.

use super::member_evidence::MemberEvidence;
use super::{Case, Need, data, known};
use crate::facts::identity::{Conflict, ForeignMember, ForeignOwner, IdentityRecord, IdentityVerdict};
use crate::facts::inventory::ListedMember;
use crate::facts::urls::is_same_place;
use crate::health::member_list::newest;
use crate::spec::model::Member;
use crate::units::{ClusterId, ClusterName};

pub(super) fn judge(case: &Case<'_>, own: Option<&IdentityRecord>) -> Result<IdentityVerdict, Need> {
    let has_data = case.members.iter().any(|member| member.has_data);
    // A member without data counts only if all are so, as when no disk is mounted. Otherwise its host has been reused.
    let relevant = case.members.iter().filter(|member| member.has_data || !has_data);
    let mut foreign = Vec::new();
    for member in relevant {
        // A rebuild has found the host empty, and was given up before it put any data there.
        if !member.has_data && member.surveyed.view.unfinished_rebuild().is_some() {
            continue;
        }
        let owner = other_owner(case, own, member)?;
        foreign.extend(owner.map(|owner| foreign_member(member, owner)));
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
    let with_data = case.members.iter().filter(|member| member.has_data);
    let owner = ForeignOwner::Marker { names: own.names.clone(), identity: own.identity };
    let foreign = with_data.map(|member| match (member.marker, &member.created_for) {
        (None, Some(name)) => foreign_member(member, ForeignOwner::Token(name.clone())),
        _ => foreign_member(member, owner.clone()),
    });
    Ok(IdentityVerdict::Conflict(Conflict::Members(foreign.collect())))
}

/// The conflict if the serving members turn out to be another cluster, which nothing names.
pub(super) fn all_unknown(case: &Case<'_>) -> Conflict {
    let serving = case.members.iter().filter(|member| member.surveyed.etcd().is_some());
    Conflict::Members(serving.map(|member| foreign_member(member, ForeignOwner::Unknown)).collect())
}

fn foreign_member(member: &MemberEvidence<'_>, owner: ForeignOwner) -> ForeignMember {
    ForeignMember {
        member: member.surveyed.view.name.clone(),
        is_running: member.surveyed.has_process(),
        cluster_id: member.cluster_id,
        owner,
    }
}

/// Returns `None` if the member is the declared cluster's. Its data may still be that of another, which the checks of health
/// report, and which a replacement or a restore cures.
fn other_owner(
    case: &Case<'_>,
    own: Option<&IdentityRecord>,
    member: &MemberEvidence<'_>,
) -> Result<Option<ForeignOwner>, Need> {
    let is_known = |record: &IdentityRecord| member.cluster_id.is_some_and(|id| record.cluster_ids.contains(&id));
    let has_own_id = own.is_some_and(is_known);
    if let Some(record) = member.marker.map(|marker| &marker.record) {
        if own.is_some_and(|own| own.is_same_cluster(record)) {
            return Ok(None);
        }
        // Otherwise the marker is left over from an earlier cluster on this host.
        if !has_own_id || is_known(record) {
            return Ok(Some(ForeignOwner::Marker { names: record.names.clone(), identity: record.identity }));
        }
    }
    if has_own_id && let Some(own) = own {
        return Ok(is_twin(case, own, member)?.then_some(ForeignOwner::Twin));
    }
    let is_own_name =
        |name: &ClusterName| *name == case.cluster.name || own.is_some_and(|own| own.names.contains(name));
    if let Some(name) = member.created_for.as_ref().filter(|name| !is_own_name(name)) {
        return Ok(Some(ForeignOwner::Token(name.clone())));
    }
    match own {
        Some(own) if member.has_data && !is_in_own_place(case, own, member)? => Ok(Some(ForeignOwner::Unknown)),
        _ => Ok(None),
    }
}

/// A member whose disk has moved to another machine has the same anchor as a twin, but also the cluster's data.
fn is_twin(case: &Case<'_>, own: &IdentityRecord, member: &MemberEvidence<'_>) -> Result<bool, Need> {
    let anchors = own.identity.anchor.zip(member.anchor);
    let is_on_other_machine = anchors.is_some_and(|(recorded, observed)| recorded.contradicts(observed));

    if !is_on_other_machine || case.has_marker_of(own) {
        return Ok(false);
    }
    Ok(!data::has_own_keys(case, own)?)
}

/// Whether a member with an unknown cluster ID is where the declared cluster has one, or is meant to.
fn is_in_own_place(case: &Case<'_>, own: &IdentityRecord, member: &MemberEvidence<'_>) -> Result<bool, Need> {
    let serving = case.survey.serving().filter(|(_, etcd)| own.cluster_ids.contains(&etcd.cluster_id));
    let mut listed = serving.flat_map(|(_, etcd)| &etcd.members).flat_map(|entry| &entry.peer_urls);
    let is_listed = listed.any(|listed| member.peer_urls.iter().any(|url| is_same_place(listed, url)));
    if member.is_being_replaced || is_listed || member.peer_urls.iter().any(|url| own.has_member_at(url)) {
        return Ok(true);
    }
    // A member that cannot be queried shows no ID, and a pin alone shows no place.
    if member.cluster_id.is_none() && (own.members.is_empty() || member.peer_urls.is_empty()) {
        return Ok(true);
    }
    // They may have a newer record.
    case.evidence.backups.or_need(Need::Backups)?;
    let rewind = data::unrecorded_rewind(case, own)?;
    if rewind.is_some_and(|rewind| rewind.addresses.iter().any(|address| address == member.address)) {
        return Ok(true);
    }
    is_restored_on_new_hosts(case, own, member.cluster_id)
}

/// A copy that was seeded from a backup has the same keys, so the cluster must also have left its old hosts. External
/// members have no marker that would tell such a copy from the original.
fn is_restored_on_new_hosts(case: &Case<'_>, own: &IdentityRecord, id: Option<ClusterId>) -> Result<bool, Need> {
    if !case.cluster.runtime.has_hosts() || !data::is_restored(case) {
        return Ok(false);
    }
    let is_only_cluster = case.members.iter().all(|member| member.cluster_id.is_none_or(|other| Some(other) == id));
    if !is_only_cluster || id != known::observed_id(case) {
        return Ok(false);
    }
    if !data::has_own_keys(case, own)? {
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
        let own = case.members.iter().find(|member| member.surveyed.view.name == declared.name);
        own.is_some_and(|member| member.has_data) || is_listed_at_its_address(declared)
    };
    list.is_none_or(|list| list.len() == case.cluster.members.len()) && case.cluster.members.iter().all(is_member)
}
