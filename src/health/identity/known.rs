//! Gathers what is known of the declared cluster into one record.

use super::member_evidence::{self, MemberEvidence};
use super::{Case, Evidence, Need, data};
use crate::facts::identity::{Branches, Conflict, HostMarker, IdentityRecord, KnownBackup, Ownership};
use crate::facts::inventory::Inventory;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::health::cluster::is_without_data;
use crate::spec::model::Cluster;
use crate::units::{ClusterId, ClusterIdentity, ClusterName};

/// The pin decides which cluster is meant, or else the state. Without either, it is the one at the declared addresses.
pub(super) fn own_record(case: &Case<'_>) -> Result<Option<IdentityRecord>, Need> {
    let Case { cluster, evidence, .. } = *case;
    let has_marker = case.members.iter().any(|member| member.marker.is_some());
    let is_first_contact = evidence.recorded.is_none() && !has_marker && observed_id(case).is_some();
    let is_blank = |member: &SurveyedMember<'_>| member.view.data_dir().is_some_and(|data| data.is_blank);
    if is_first_contact || is_without_data(case.survey) || case.survey.members.iter().any(is_blank) {
        evidence.backups.or_need(Need::Backups)?;
    }
    if let Some(mut copy) = copy_on_hosts(case).or(evidence.new_copy.as_ref()).cloned() {
        merge_all(case, &mut copy);
        return Ok(Some(copy));
    }
    let mut own = match (cluster.identity, &evidence.recorded) {
        (Some(pin), Some(recorded)) if recorded.satisfies_pin(pin) => recorded.clone(),
        (Some(pin), _) => IdentityRecord::new(pin, cluster.name.clone()),
        (None, Some(recorded)) => recorded.clone(),
        (None, None) => match of_hosts(case).or_else(|| of_observation(case)) {
            Some(record) => record,
            None => return Ok(None),
        },
    };
    if cluster.identity.is_some() || evidence.recorded.is_some() {
        own.names.insert(cluster.name.clone());
    }
    add_anchor(case, &mut own);
    merge_all(case, &mut own);
    Ok(Some(own))
}

/// Returns the copy that this spec has built. For a state that knows another cluster, a copy is a wrong address.
fn copy_on_hosts<'a>(case: &Case<'a>) -> Option<&'a IdentityRecord> {
    let Case { cluster, evidence, .. } = *case;
    let mut records = all_markers(case).filter(|marker| !marker.has_left).map(|marker| &marker.record);
    let copy = records.find(|record| record.is_copy() && record.names.contains(&cluster.name))?;
    let is_meant = match (&evidence.new_copy, &evidence.recorded) {
        (Some(new), _) => new.copy_of == copy.copy_of,
        (None, Some(_)) => false,
        (None, None) => cluster.identity.is_none_or(|pin| copy.satisfies_pin(pin)),
    };
    is_meant.then_some(copy)
}

pub(super) fn branches(case: &Case<'_>, own: &IdentityRecord, returned: Option<&IdentityRecord>) -> Branches {
    let markers = all_markers(case).map(|marker| &marker.record);
    let records = markers.chain(&case.evidence.recorded).chain(&case.evidence.branches).chain(returned);
    Branches::gather(own, records, backups(case.evidence))
}

/// Makes `own` the record of that branch.
pub(super) fn follow_branch(case: &Case<'_>, own: &mut IdentityRecord, branch: &IdentityRecord) {
    let mut followed = IdentityRecord { identity: own.identity, ..branch.clone() };
    followed.merge(own);
    merge_all(case, &mut followed);
    *own = followed;
}

fn merge_all(case: &Case<'_>, own: &mut IdentityRecord) {
    let markers = all_markers(case).map(|marker| &marker.record);
    let records: Vec<&IdentityRecord> = markers.chain(&case.evidence.recorded).collect();
    // A backup may link the pin to the state's record, so the records come both before and after the backups.
    merge_records(own, &records);
    // The newest comes first, because it has the current cluster ID.
    for backup in backups(case.evidence).iter().rev() {
        if own.ownership(backup) == Ownership::Own {
            own.merge_backup(backup);
        }
    }
    merge_records(own, &records);
}

fn merge_records(own: &mut IdentityRecord, records: &[&IdentityRecord]) {
    for record in records {
        if own.is_same_cluster(record) {
            own.merge(record);
        }
    }
}

fn backups(evidence: &Evidence) -> &[KnownBackup] {
    evidence.backups.made().and_then(|listed| listed.as_deref().ok()).unwrap_or_default()
}

fn all_markers<'a>(case: &Case<'a>) -> impl Iterator<Item = &'a HostMarker> {
    case.survey.members.iter().filter_map(|member| member.view.marker())
}

/// Returns the cluster that most serving members belong to or, if none serves, the one whose data all the others have.
pub(super) fn observed_id(case: &Case<'_>) -> Option<ClusterId> {
    if case.survey.any_serving() {
        return case.survey.cluster_id();
    }
    let mut ids = case.members.iter().filter_map(|member| member.cluster_id);
    let first = ids.next()?;
    ids.all(|id| id == first).then_some(first)
}

/// A marker with another name counts only if it knows the member's cluster ID, because the host may have been reused.
fn of_hosts(case: &Case<'_>) -> Option<IdentityRecord> {
    let observed = observed_id(case);
    let has_name = |marker: &&HostMarker| marker.record.names.contains(&case.cluster.name);
    let knows_id = |marker: &&HostMarker| observed.is_some_and(|id| marker.record.cluster_ids.contains(&id));
    let mut markers = case.members.iter().filter_map(|member| member.marker);
    let by_name = markers.clone().filter(has_name).max_by_key(knows_id);
    if let Some(marker) = by_name.or(markers.find(knows_id)) {
        return Some(marker.record.clone());
    }
    if observed.is_some() {
        return None;
    }
    // A host that the cluster has left shows where it has moved.
    let forwarding = all_markers(case).filter(|marker| marker.has_left).find(has_name)?;
    Some(forwarding.record.clone())
}

/// Derives the record of a cluster that has none. Its backups, if they have one, are merged into it.
fn of_observation(case: &Case<'_>) -> Option<IdentityRecord> {
    let id = observed_id(case)?;
    let name = members_of(case, id).find_map(|member| member.created_for.clone());
    let derived = derive(case, id, name.unwrap_or_else(|| case.cluster.name.clone()));
    let mut stored = backups(case.evidence).iter().rev().filter_map(|backup| backup.record.as_ref());
    Some(stored.find(|record| record.is_same_cluster(&derived)).cloned().unwrap_or(derived))
}

fn derive(case: &Case<'_>, id: ClusterId, name: ClusterName) -> IdentityRecord {
    let anchor = members_of(case, id).filter_map(|member| member.anchor).min();
    IdentityRecord::new(ClusterIdentity { first_id: id, anchor }, name)
}

fn members_of<'a>(case: &Case<'a>, id: ClusterId) -> impl Iterator<Item = &'a MemberEvidence<'a>> {
    case.members.iter().filter(move |member| member.cluster_id == Some(id))
}

/// The records of earlier releases have only a cluster ID.
fn add_anchor(case: &Case<'_>, own: &mut IdentityRecord) {
    let members = || members_of(case, own.identity.first_id);
    if own.identity.anchor.is_none() && members().all(|member| member.marker.is_none()) {
        own.identity.anchor = members().filter_map(|member| member.anchor).min();
    }
}

pub(super) fn conflict_with_pin(case: &Case<'_>, own: Option<&IdentityRecord>) -> Option<Conflict> {
    let pinned = case.cluster.identity?;
    let recorded = case.evidence.recorded.as_ref()?;
    let is_same = own?.is_same_cluster(recorded);
    (!is_same).then_some(Conflict::State { pinned, recorded: recorded.identity })
}

/// Returns the observed cluster's ID, and the record under which it becomes the declared one with the data that it has now.
/// Returns `None` unless all members with data belong to one cluster.
///
/// A cluster that has an identity keeps it. Any other takes the place of the declared one, and inherits its backups.
pub(crate) fn accepted_record(
    cluster: &Cluster,
    inventory: &Inventory,
    evidence: &Evidence,
    own: Option<&IdentityRecord>,
) -> Option<(ClusterId, IdentityRecord)> {
    let inventory = member_evidence::relevant(cluster, inventory);
    let survey = Survey::from_inventory(&inventory);
    let members = member_evidence::all(cluster, &survey);
    let case = Case { cluster, survey: &survey, members: &members, evidence };
    let id = observed_id(&case)?;
    if members.iter().filter_map(|member| member.cluster_id).any(|other| other != id) {
        return None;
    }
    let mut markers = members.iter().filter_map(|member| member.marker);
    let marked = markers.find(|marker| marker.record.cluster_ids.contains(&id)).map(|marker| &marker.record);
    let mut record = match (marked, own) {
        (Some(marked), Some(own)) if own.is_same_cluster(marked) => own.clone(),
        (Some(marked), _) => marked.clone(),
        (None, Some(own)) => own.clone(),
        (None, None) => derive(&case, id, cluster.name.clone()),
    };
    record.names.insert(cluster.name.clone());
    record.cluster_ids.insert(id);
    data::begin_history(&case, &mut record);
    data::record_observation(&case, &mut record);
    Some((id, record))
}
