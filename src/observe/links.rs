//! Has each host dial the peer URLs of the members on other hosts.
//!
//! The probe runs before the member list is known, so it dials the URLs that the members are expected to have. A host gets
//! another round trip only if the list turns out to have others, or to confirm that a dial fails.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use futures_util::future::join;

use crate::erased::{CollectMap as _, join_all};
use crate::facts::inventory::{Dial, DialOutcome, Inventory, Observed, Unobserved};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::facts::url_list;
use crate::facts::urls::address_of;
use crate::health::address::Locator;
use crate::health::member_list;
use crate::host::Host;
use crate::observe::ObserveOptions;
use crate::observe::probe::{self, ProbeRequest};
use crate::observe::probe_output::ProbeOutput;
use crate::spec::model::{Cluster, Member};
use crate::units::MemberName;

/// A host dials no more URLs than this. etcd is not meant for more than seven members.
const MAX_DIALS: usize = 32;

/// A peer URL to dial.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Peer {
    pub name: MemberName,
    pub url: String,
}

impl Peer {
    /// Returns `None` if there is nothing to try from another host.
    fn address(&self) -> Option<(&str, u16)> {
        let is_plain = |host: &str| {
            !host.starts_with('-')
                && host.chars().all(|letter| letter.is_ascii_alphanumeric() || ".:-_".contains(letter))
        };
        address_of(&self.url).filter(|(host, _)| !host.is_empty() && is_plain(host) && !url_list::is_loopback(host))
    }
}

/// Returns each member's URL as it was last seen, or else as the spec implies.
pub(crate) fn expected_peers(cluster: &Cluster, last_seen: &[(MemberName, String)]) -> Vec<Peer> {
    let peer = |member: &Member| {
        let seen = last_seen.iter().find(|(name, _)| *name == member.name).map(|(_, url)| url.clone());
        Peer { name: member.name.clone(), url: seen.unwrap_or_else(|| cluster.peer_url(member)) }
    };
    cluster.members.iter().map(peer).collect()
}

/// Returns those of `peers` that are on another host than `member`.
pub(crate) fn remote_peers(cluster: &Cluster, member: &Member, peers: &[Peer]) -> Vec<Peer> {
    let is_remote = |peer: &&Peer| {
        cluster.members.iter().any(|other| other.name == peer.name && other.connection != member.connection)
    };
    peers.iter().filter(|peer| peer.address().is_some()).filter(is_remote).take(MAX_DIALS).cloned().collect()
}

/// Returns the probe's arguments.
pub(super) fn arguments(peers: &[Peer]) -> impl Iterator<Item = String> {
    peers.iter().filter_map(Peer::address).map(|(host, port)| format!("dial={host} {port}"))
}

/// Returns the results that the probe has for `peers`.
pub(super) fn dials(output: &ProbeOutput, peers: &[Peer]) -> Vec<Dial> {
    let dial = |peer: &Peer| {
        let (host, port) = peer.address()?;
        let outcome = *output.dialed.get(&format!("{host} {port}"))?;
        Some(Dial { to: peer.name.clone(), url: peer.url.clone(), outcome })
    };
    peers.iter().filter_map(dial).collect()
}

/// Has the host dial `peers`, from the network of a process if one is given.
pub(crate) async fn dial(
    host: &Host,
    peers: Vec<Peer>,
    network_of: Option<u32>,
    nonce: &str,
    deadline: Duration,
) -> Vec<Dial> {
    let items: Vec<String> = arguments(&peers).chain(network_of.map(|pid| format!("network-of={pid}"))).collect();
    match probe::run(host, &ProbeRequest::paths_only(None), &[], &items, nonce, deadline).await {
        Ok(output) => dials(&output, &peers),
        Err(_) => {
            peers.into_iter().map(|Peer { name, url }| Dial { to: name, url, outcome: DialOutcome::NotTried }).collect()
        }
    }
}

/// What one host has found so far, and what it has yet to dial.
struct Remainder {
    member: MemberName,
    settled: Vec<Dial>,
    open: Vec<Peer>,
    /// The process whose network is not the host's.
    network_of: Option<u32>,
}

/// Brings the dials in line with the member list. `expected` are the URLs that the probe was given.
pub(crate) async fn complete(
    cluster: &Cluster,
    inventory: &mut Inventory,
    hosts: &BTreeMap<MemberName, Result<Host, Unobserved>>,
    expected: &[Peer],
    options: &ObserveOptions<'_>,
) {
    let survey = Survey::from_inventory(inventory);
    let peers = actual_peers(Locator { cluster, inventory }, &survey, expected);
    let remainders = cluster.members.iter().filter_map(|member| remainder(cluster, &survey, member, &peers));
    let each = remainders.map(async |Remainder { member, mut settled, open, network_of }| {
        if !open.is_empty()
            && let Some(Ok(host)) = hosts.get(&member)
        {
            settled.extend(dial(host, open, network_of, &options.nonce, options.probe_deadline).await);
        }
        (member, settled)
    });
    let (dials, mut stale) = join(join_all(each), stale_sources(&survey, hosts, &peers)).await;
    let mut results: BTreeMap<MemberName, Vec<Dial>> = dials.into_iter().collect_map();
    for view in &mut inventory.members {
        if let Observed::Known(host) = &mut view.host {
            host.vitals.dials = results.remove(&view.name).unwrap_or_default();
            host.vitals.stale_sources = stale.remove(&view.name).unwrap_or_default();
        }
    }
}

/// New connections work after an address is removed, so no dial shows that etcd's own ones hang.
async fn stale_sources(
    survey: &Survey<'_>,
    hosts: &BTreeMap<MemberName, Result<Host, Unobserved>>,
    peers: &[Peer],
) -> BTreeMap<MemberName, Vec<String>> {
    let running = || survey.members.iter().filter(|member| member.has_process());
    let is_cut_off = |member: &SurveyedMember<'_>| {
        member.etcd().is_none_or(|etcd| etcd.leader.is_none() || etcd.unhealthy.is_some())
    };
    let ports: Vec<String> = peers.iter().filter_map(Peer::address).map(|(_, port)| port.to_string()).collect();
    if ports.len() < 2 || !running().any(is_cut_off) {
        return BTreeMap::new();
    }
    let ports = ports.join(" ");
    let each = running().map(async |member| {
        let host = hosts.get(&member.view.name)?.as_ref().ok()?;
        Some((member.view.name.clone(), super::addresses::stale_sources(host, &ports).await))
    });
    join_all(each).await.into_iter().flatten().collect_map()
}

/// Returns the URLs of the members that run, or may. One whose entry in the member list is outdated has a finding of its
/// own, and a broken link would stand in the way of the plan that corrects it.
fn actual_peers(locator: Locator<'_>, survey: &Survey<'_>, expected: &[Peer]) -> Vec<Peer> {
    let urls = |member: &SurveyedMember<'_>| -> Vec<String> {
        let name = &member.view.name;
        let has_moved = locator.has_host_moved(member);
        if has_moved || locator.correction(member).is_some() || (member.host().is_some() && !member.has_process()) {
            return Vec::new();
        }
        match member_list::newest(survey) {
            Some(list) => member.entry_in(list).map(|entry| entry.peer_urls.clone()).unwrap_or_default(),
            None if member.host().is_some() => member.peer_urls().into_iter().map(str::to_owned).collect(),
            None => expected.iter().filter(|peer| peer.name == *name).map(|peer| peer.url.clone()).collect(),
        }
    };
    let peers = |member: &SurveyedMember<'_>| {
        let name = member.view.name.clone();
        urls(member).into_iter().map(move |url| Peer { name: name.clone(), url })
    };
    survey.members.iter().flat_map(peers).collect()
}

fn remainder(cluster: &Cluster, survey: &Survey<'_>, member: &Member, peers: &[Peer]) -> Option<Remainder> {
    let source = survey.member(&member.name)?;
    let host = source.host()?;
    let facts = source.facts()?;
    let has_own_network = facts.container.as_ref().is_some_and(|container| container.ports.is_some());
    let network_of = if has_own_network { source.own_process().map(|process| process.pid) } else { None };
    let mut remainder = Remainder { member: member.name.clone(), settled: Vec::new(), open: Vec::new(), network_of };
    for peer in remote_peers(cluster, member, peers) {
        let is_observed = survey.member(&peer.name).is_some_and(|target| target.host().is_some());
        let earlier = host.vitals.dials.iter().find(|dial| dial.to == peer.name && dial.url == peer.url);
        // A name may resolve only inside the container.
        let is_name = peer.address().is_some_and(|(host, _)| host.parse::<IpAddr>().is_err());
        match earlier {
            Some(dial) if !dial.outcome.has_failed() || !is_observed => remainder.settled.push(dial.clone()),
            // Only whether a host that cannot be observed is still there matters to a member that is down.
            _ if is_observed && !source.has_process() => {}
            _ if has_own_network && is_name => {
                remainder.settled.push(Dial { to: peer.name, url: peer.url, outcome: DialOutcome::NotTried });
            }
            _ => remainder.open.push(peer),
        }
    }
    Some(remainder)
}
