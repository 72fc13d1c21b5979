//! What the observation of one declared member shows about its cluster.

use std::borrow::Cow;

use crate::facts::identity::HostMarker;
use crate::facts::inventory::{Inventory, MemberView};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::spec::model::Cluster;
use crate::units::{Anchor, ClusterId, ClusterName};

/// A declared member that exists at its address.
pub(super) struct MemberEvidence<'a> {
    pub surveyed: &'a SurveyedMember<'a>,
    pub address: &'a str,
    pub has_data: bool,
    pub cluster_id: Option<ClusterId>,
    pub anchor: Option<Anchor>,
    /// `None` also if the member has left the marker's cluster.
    pub marker: Option<&'a HostMarker>,
    /// The cluster that quorate created it for.
    pub created_for: Option<ClusterName>,
    pub peer_urls: Vec<&'a str>,
    /// A restore or a rollback is replacing its data.
    pub is_being_replaced: bool,
}

/// Leaves out the absent members, whose hosts may have been given to another cluster. They stay if the cluster runs only on
/// them, and if they show no cluster ID, by which the planner would know to leave them alone.
pub(super) fn relevant<'i>(cluster: &Cluster, inventory: &'i Inventory) -> Cow<'i, Inventory> {
    let is_absent = |view: &MemberView| cluster.absent.iter().any(|absent| absent.name == view.name);

    if cluster.absent.is_empty() || !inventory.members.iter().any(|view| !is_absent(view) && view.has_data()) {
        return Cow::Borrowed(inventory);
    }
    let is_known_by_marker_only = |view: &MemberView| {
        let shows_id = view.etcd.known().is_some() || view.data_dir().is_some_and(|data| data.cluster_id.is_some());
        view.marker().is_some() && !shows_id
    };
    let mut relevant = inventory.clone();
    relevant.members.retain(|view| !is_absent(view) || is_known_by_marker_only(view));
    Cow::Owned(relevant)
}

pub(super) fn all<'a>(cluster: &'a Cluster, survey: &'a Survey<'a>) -> Vec<MemberEvidence<'a>> {
    survey.members.iter().filter_map(|member| evidence_of(cluster, member)).collect()
}

fn evidence_of<'a>(cluster: &'a Cluster, member: &'a SurveyedMember<'a>) -> Option<MemberEvidence<'a>> {
    let declared = cluster.members.iter().chain(&cluster.absent).find(|declared| declared.name == member.view.name)?;
    let etcd = member.etcd();
    let data = member.view.data_dir();
    let has_data = etcd.is_some() || data.is_some_and(|data| data.has_member);
    if !has_data && member.facts().is_none() {
        return None;
    }
    let member_id = etcd.map(|etcd| etcd.member_id).or_else(|| data?.member_id);
    let machine = member.host().map(|host| host.machine_id.as_deref().unwrap_or(&host.hostname));
    let mut peer_urls = member.peer_urls();
    if let Some(entry) = etcd.and_then(|etcd| member.entry_in(&etcd.members)) {
        peer_urls.extend(entry.peer_urls.iter().map(String::as_str));
    }
    let token = member.facts().and_then(|facts| facts.option("initial-cluster-token"));
    Some(MemberEvidence {
        surveyed: member,
        address: &declared.address,
        has_data,
        cluster_id: etcd.map(|etcd| etcd.cluster_id).or_else(|| data?.cluster_id),
        anchor: member_id.zip(machine).map(|(id, machine)| Anchor::new(id, machine)),
        marker: member.view.marker().filter(|marker| !marker.has_left),
        created_for: token.and_then(|token| token_owner(&token.value)),
        peer_urls,
        is_being_replaced: data.is_some_and(|data| data.replacing.is_some()),
    })
}

/// Returns the name in a token that quorate has generated: `quorate-NAME-TIME`.
fn token_owner(token: &str) -> Option<ClusterName> {
    let (name, time) = token.strip_prefix("quorate-")?.rsplit_once('-')?;
    let is_time = time.contains('T') && time.starts_with(|first: char| first.is_ascii_digit());
    if !is_time {
        return None;
    }
    name.parse().ok()
}
