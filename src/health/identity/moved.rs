//! Finds the members that the cluster has at other addresses than the spec, as after a move that this checkout has missed.

use std::collections::BTreeSet;

use crate::facts::identity::{IdentityRecord, KnownMember};
use crate::facts::inventory::{EtcdFacts, Inventory, ListedMember};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::facts::urls::is_same_place;
use crate::health::member_list::newest;
use crate::spec::model::Cluster;
use crate::units::MemberName;

/// Returns the declared members that the member list has at another address, and whose data is not at the declared one.
pub(crate) fn listed_elsewhere(cluster: &Cluster, inventory: &Inventory) -> BTreeSet<MemberName> {
    let survey = Survey::from_inventory(inventory);
    if !cluster.runtime.has_hosts() {
        return BTreeSet::new();
    }
    let Some(list) = newest(&survey) else { return BTreeSet::new() };
    let is_at_its_address = |member: &SurveyedMember<'_>, entry: &ListedMember| {
        let declared = cluster.members.iter().find(|declared| declared.name == member.view.name);
        declared.is_none_or(|declared| entry.peer_urls.iter().any(|url| cluster.is_address_of(declared, url)))
    };
    let is_elsewhere = |member: &&SurveyedMember<'_>| {
        member.entry_in(list).is_some_and(|entry| {
            !has_data_of(inventory, member, entry)
                && !is_at_its_address(member, entry)
                && !entry.peer_urls.iter().any(|url| is_configured_for(member, url))
        })
    };
    let elsewhere: BTreeSet<_> =
        survey.members.iter().filter(is_elsewhere).map(|member| member.view.name.clone()).collect();
    // An `address` may be only the way to a host, while the members use another network. The others would show that.
    let mut serving = survey.members.iter().filter(|member| member.etcd().is_some());
    let are_addresses_in_use =
        serving.any(|member| member.entry_in(list).is_some_and(|entry| is_at_its_address(member, entry)));
    if are_addresses_in_use { elsewhere } else { BTreeSet::new() }
}

/// A host that a member has left keeps the data of the removed member, whose unit may go on restarting it.
fn has_data_of(inventory: &Inventory, member: &SurveyedMember<'_>, entry: &ListedMember) -> bool {
    if member.etcd().is_some() {
        return true;
    }
    let Some(data) = member.view.data_dir().filter(|data| data.has_member) else { return false };
    if let Some(id) = data.member_id {
        return id == entry.id;
    }
    let markers = inventory.members.iter().filter_map(|view| view.marker());
    !markers.flat_map(|marker| &marker.record.former_urls).any(|url| is_configured_for(member, url))
}

fn is_configured_for(member: &SurveyedMember<'_>, peer_url: &str) -> bool {
    member.peer_urls().iter().any(|own| is_same_place(own, peer_url))
}

/// Whether a declared member is at this peer URL, by the spec or by its options.
fn is_declared(cluster: &Cluster, survey: &Survey<'_>, peer_url: &str) -> bool {
    cluster.members.iter().any(|declared| {
        let observed = survey.member(&declared.name);
        cluster.is_address_of(declared, peer_url) || observed.is_some_and(|member| is_configured_for(member, peer_url))
    })
}

/// Returns the members on record that the spec does not declare.
pub(crate) fn undeclared<'r>(
    cluster: &Cluster,
    inventory: &Inventory,
    record: &'r IdentityRecord,
) -> Vec<&'r KnownMember> {
    let survey = Survey::from_inventory(inventory);
    record.members.iter().filter(|member| !is_declared(cluster, &survey, &member.peer_url)).collect()
}

/// Returns the peer URLs of the cluster's undeclared voters, if they are a quorum and one of the `asked` members shows that
/// the cluster serves. `inventory` has the declared members.
pub(crate) fn serving_elsewhere(
    cluster: &Cluster,
    inventory: &Inventory,
    record: &IdentityRecord,
    asked: &Inventory,
) -> Vec<String> {
    let survey = Survey::from_inventory(inventory);
    let is_declared_entry = |etcd: &EtcdFacts, entry: &ListedMember| {
        let mut serving = survey.serving().map(|(_, declared)| (declared.cluster_id, declared.member_id));
        serving.any(|ids| ids == (etcd.cluster_id, entry.id))
            || entry.peer_urls.iter().any(|url| is_declared(cluster, &survey, url))
    };
    for view in &asked.members {
        let Some(etcd) = view.etcd.known().filter(|etcd| etcd.leader.is_some()) else { continue };
        // An old address may belong to another cluster by now.
        let is_own = match view.marker().filter(|marker| !marker.has_left) {
            Some(marker) => record.is_same_cluster(&marker.record),
            None => record.cluster_ids.contains(&etcd.cluster_id),
        };
        let voters = || etcd.members.iter().filter(|entry| !entry.is_learner);
        let undeclared: Vec<_> = voters().filter(|entry| !is_declared_entry(etcd, entry)).collect();
        if is_own && undeclared.len() > voters().count() / 2 {
            return undeclared.into_iter().flat_map(|entry| entry.peer_urls.clone()).collect();
        }
    }
    Vec::new()
}
