//! Finds the members that could not connect to their peers again. etcd reads its CA only at the start, and keeps its
//! connections, so a cluster with such members looks healthy.

use super::connect::Hosts;
use crate::erased::join_all;
use crate::facts::inventory::{Inventory, ListedMember, Observed};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::health::member_list;
use crate::runtime::peer_trial::{self, PeerTrial};
use crate::units::MemberName;

/// Costs a round trip for a member with peer TLS or a proxy. The times of its files prove nothing, because a copy can keep them.
pub(super) async fn look_up(inventory: &mut Inventory, hosts: &Hosts) {
    let survey = Survey::from_inventory(inventory);
    let Some(list) = member_list::newest(&survey) else { return };
    let each = survey.members.iter().map(async |member| {
        let host = hosts.get(&member.view.name)?.as_ref().ok()?;
        let peers = peer_urls(&survey, member, list);
        let failed = peer_trial::run(host, &trial(member, &peers)?).await.ok()?;
        let rejecting = peers.iter().filter(|(_, url)| failed.rejected.iter().any(|rejected| rejected == url));
        let mut rejected_by: Vec<MemberName> = rejecting.map(|(name, _)| (*name).clone()).collect();
        rejected_by.dedup();
        Some((rejected_by, failed.cut_off))
    });
    let results = join_all(each).await;
    for (view, result) in inventory.members.iter_mut().zip(results) {
        if let (Observed::Known(host), Some((rejected_by, cut_off))) = (&mut view.host, result) {
            host.vitals.rejected_by = rejected_by;
            host.vitals.cut_off_by_proxy = cut_off;
        }
    }
}

/// Returns the URLs of the other members that respond.
fn peer_urls<'a>(
    survey: &'a Survey<'a>,
    member: &SurveyedMember<'_>,
    list: &'a [ListedMember],
) -> Vec<(&'a MemberName, &'a str)> {
    let mut urls = Vec::new();
    for peer in survey.members.iter().filter(|peer| peer.view.name != member.view.name && peer.etcd().is_some()) {
        let own = peer.entry_in(list).into_iter().flat_map(|entry| &entry.peer_urls);
        urls.extend(own.filter(|url| url.starts_with("http")).map(|url| (&peer.view.name, url.as_str())));
    }
    urls
}

fn trial<'a>(member: &SurveyedMember<'a>, peers: &[(&MemberName, &'a str)]) -> Option<PeerTrial<'a>> {
    let vitals = &member.host()?.vitals;
    let identity = vitals.peer_identity.as_ref();
    let urls = || peers.iter().map(|(_, url)| *url);
    let with_certificate: Vec<&str> = urls().filter(|url| identity.is_some() && url.starts_with("https:")).collect();
    // The proxy may be reachable only from the network of the container.
    let has_own_network = member.facts()?.container.as_ref().is_some_and(|container| container.ports.is_some());
    let is_diverted = |url: &&str| !has_own_network && vitals.surroundings.proxies.divert(url);
    let through_proxy: Vec<&str> = urls().filter(is_diverted).collect();
    if with_certificate.is_empty() && through_proxy.is_empty() {
        return None;
    }
    Some(PeerTrial { pid: member.own_process()?.pid, identity, with_certificate, through_proxy })
}
