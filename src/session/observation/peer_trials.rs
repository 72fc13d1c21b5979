//! Finds the members that could not connect to their peers again. etcd reads its CA only at the start, and keeps its
//! connections, so a cluster with such members looks healthy.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::OnceCell;

use crate::erased::join_all;
use crate::etcd::Dialer;
use crate::etcd::accepts;
use crate::facts::inventory::MemberFacts;
use crate::facts::inventory::{FailureKind, Inventory, ListedMember, Observed, PeerIdentity, Untried};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::facts::url_list::{LISTEN_PEER, urls};
use crate::facts::urls::address_of;
use crate::facts::urls::scheme_and_port;
use crate::health::member_list;
use crate::host::Host;
use crate::observe::proxy;
use crate::pki::to_pem;
use crate::runtime::read_key;
use crate::session::observation::connect::Hosts;
use crate::units::MemberName;

const DIAL_TIMEOUT: Duration = Duration::from_secs(5);

/// What the new connections of one member have shown.
#[derive(Default)]
pub(super) struct PeerTrials {
    rejected_by: Vec<MemberName>,
    cut_off: Vec<String>,
    untried: Vec<Untried>,
}

struct Peer<'a> {
    member: &'a SurveyedMember<'a>,
    url: &'a str,
}

impl Peer<'_> {
    /// Whether it may reject a certificate that its CA has signed.
    fn has_further_conditions(&self) -> bool {
        let options = ["peer-cert-allowed-cn", "peer-cert-allowed-hostname", "peer-crl-file"];
        self.member.facts().is_none_or(|facts| options.iter().any(|name| facts.option(name).is_some()))
    }

    /// While URLs change, the member list may have one that the process does not serve. The check of the links covers that.
    fn serves_tls(&self) -> bool {
        let listens = |facts: &MemberFacts| {
            // A container may publish its port under another number.
            let is_mapped = facts.container.as_ref().is_some_and(|container| container.ports.is_some());
            let is_same = |own: &String| {
                own.starts_with("https:") && (is_mapped || scheme_and_port(own) == scheme_and_port(self.url))
            };
            urls(facts, LISTEN_PEER).iter().any(is_same)
        };
        self.url.starts_with("https:") && self.member.facts().is_none_or(listens)
    }
}

/// Returns a result for each member of the inventory, in order.
pub(super) async fn run(inventory: &Inventory, hosts: &Hosts) -> Vec<PeerTrials> {
    let survey = Survey::from_inventory(inventory);
    let list = member_list::newest(&survey).unwrap_or_default();
    let each = survey.members.iter().map(async |member| try_peers(member, &peers(&survey, member, list), hosts).await);
    join_all(each).await.into_iter().map(Option::unwrap_or_default).collect()
}

pub(super) fn record(inventory: &mut Inventory, results: Vec<PeerTrials>) {
    for (view, trials) in inventory.members.iter_mut().zip(results) {
        if let Observed::Known(host) = &mut view.host {
            host.vitals.rejected_by = trials.rejected_by;
            host.vitals.cut_off_by_proxy = trials.cut_off;
            host.vitals.untried.extend(trials.untried);
        }
    }
}

/// Returns the URLs of the other members that respond, or that reject quorate since their CA file has changed.
fn peers<'a>(survey: &'a Survey<'a>, member: &SurveyedMember<'_>, list: &'a [ListedMember]) -> Vec<Peer<'a>> {
    let mut peers = Vec::new();
    for other in survey.members.iter().filter(|other| other.view.name != member.view.name) {
        let has_new_ca_file = other.host().is_some_and(|host| !host.vitals.has_loaded_peer_authorities);
        let urls: Vec<&str> = if other.etcd().is_some() {
            other.entry_in(list).into_iter().flat_map(|entry| &entry.peer_urls).map(String::as_str).collect()
        } else if other.view.failure.kind == FailureKind::Tls && has_new_ca_file {
            other.peer_urls()
        } else {
            continue;
        };
        peers.extend(urls.into_iter().filter(|url| url.starts_with("http")).map(|url| Peer { member: other, url }));
    }
    peers
}

/// Returns `None` if the member does not run, or its host cannot be observed.
async fn try_peers(member: &SurveyedMember<'_>, peers: &[Peer<'_>], hosts: &Hosts) -> Option<PeerTrials> {
    member.own_process()?;
    let host = hosts.get(&member.view.name)?.as_ref().ok()?;
    let vitals = &member.host()?.vitals;
    let proxies = &vitals.surroundings.proxies;
    // The proxy may be reachable only from the network of the container.
    let has_own_network = member.facts()?.container.as_ref().is_some_and(|container| container.ports.is_some());

    let with_tls: Vec<(&Peer<'_>, &PeerIdentity)> = peers
        .iter()
        .filter(|peer| peer.serves_tls())
        .filter_map(|peer| Some(peer).zip(vitals.peer_identity.as_ref()))
        .collect();
    let diverted: Vec<&str> =
        peers.iter().map(|peer| peer.url).filter(|url| !has_own_network && proxies.divert(url)).collect();
    let key = OnceCell::new();
    let dialing = |identity| DialingMember { member, host, identity, key: &key };
    let (trusted, reached) = tokio::join!(
        join_all(with_tls.iter().map(|(peer, identity)| is_trusted(dialing(identity), peer, hosts))),
        join_all(diverted.iter().map(|url| proxy::reaches(host, proxies.proxy_for(url), url))),
    );

    let mut trials = PeerTrials::default();
    for ((peer, _), is_trusted) in with_tls.iter().zip(trusted) {
        let peer = peer.member.view.name.clone();
        match is_trusted {
            Some(true) => {}
            Some(false) => trials.rejected_by.push(peer),
            None => trials.untried.push(Untried::PeerTrust { peer }),
        }
    }
    trials.rejected_by.dedup();
    for (url, is_reached) in diverted.into_iter().map(str::to_owned).zip(reached) {
        match is_reached {
            Some(true) => {}
            Some(false) => trials.cut_off.push(url),
            None => trials.untried.push(Untried::Proxy { url }),
        }
    }
    Some(trials)
}

struct DialingMember<'a> {
    member: &'a SurveyedMember<'a>,
    host: &'a Host,
    identity: &'a PeerIdentity,
    /// Its private key, which is read from the host only if a handshake needs it.
    key: &'a OnceCell<Option<String>>,
}

/// Returns whether the peer's process accepts the certificate. Its CA file shows that, if it has not changed since the process
/// started and nothing else decides. Otherwise it takes a handshake.
async fn is_trusted(from: DialingMember<'_>, peer: &Peer<'_>, hosts: &Hosts) -> Option<bool> {
    let DialingMember { member, host, identity, key } = from;
    let vitals = peer.member.host().map(|host| &host.vitals).filter(|vitals| vitals.has_loaded_peer_authorities);
    let by_file = vitals.map(|vitals| vitals.peer_authorities.iter().any(|ca| ca.anchors(&identity.chain)));
    let mut certificates = member.facts().into_iter().flat_map(|facts| &facts.certificates);
    let is_server_only = certificates.any(|own| own.path == identity.certificate && own.server_only);
    // A firewall usually keeps the controller from the peer port, and each attempt would wait for its timeout.
    if by_file == Some(true) && (host.dials_directly() || !(is_server_only || peer.has_further_conditions())) {
        return by_file;
    }
    let key = key.get_or_init(async || read_key(host, &identity.key).await.ok()).await;
    let by_handshake = match (key, dialer(host, peer, hosts)) {
        (Some(key), Some(dial)) => accepts(&dial, (&to_pem(&identity.chain), key)).await,
        _ => None,
    };
    by_handshake.or(by_file)
}

fn dialer(from: &Host, peer: &Peer<'_>, hosts: &Hosts) -> Option<Dialer> {
    let (address, port) = address_of(peer.url)?;
    // Only a pod needs its own connection for that, so a peer whose host is unreachable can still be tried.
    let to = hosts.get(&peer.member.view.name).and_then(|host| host.as_ref().ok()).unwrap_or(from).clone();
    let from = from.clone();
    let address = address.to_owned();
    Some(Arc::new(move || {
        let from = from.clone();
        let to = to.clone();
        let address = address.clone();
        Box::pin(async move { to.dial_from(&from, (&address, port), DIAL_TIMEOUT).await })
    }))
}
