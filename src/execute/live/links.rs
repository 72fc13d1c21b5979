//! Tries the links between members during a run. A restart may have changed what a member can reach.

use std::sync::Arc;
use std::time::Duration;

use crate::erased::CollectMap as _;
use crate::erased::join_all;
use crate::etcd::{Client, Dialer, Endpoint, TlsAccess};
use crate::execute::interfaces::environment::Links;
use crate::execute::interfaces::error::ExecuteError;
use crate::execute::live::world::{MemberWorld, World};
use crate::facts::inventory::{Dial, EtcdFacts};
use crate::facts::urls::{host_of, scheme_and_port};
use crate::health::links::are_disconnected;
use crate::observe::links::{self, Peer};
use crate::runtime::{layout, read_certificates, read_key};
use crate::state::new_id;
use crate::units::{MemberName, absolute};

/// A dial gives up after two seconds.
const DIAL_DEADLINE: Duration = Duration::from_secs(8);

/// One member's evidence of its links.
struct End<'a> {
    name: &'a MemberName,
    /// With its metrics, which show what the process itself can reach: a proxy or a sandbox affects no dial from its host.
    etcd: EtcdFacts,
    /// These show the packets that are silently dropped, which the metrics do not.
    dials: Vec<Dial>,
}

impl End<'_> {
    fn fails_to_dial(&self, other: &Self) -> bool {
        let mut dials = self.dials.iter().filter(|dial| dial.to == *other.name).peekable();
        dials.peek().is_some() && dials.all(|dial| dial.outcome.has_failed())
    }
}

/// Finds the pairs that cannot exchange messages. For that, it is enough that one of the two can connect to the other, which
/// also keeps a link working while a run changes the address of one end.
pub(super) async fn observe(world: &World, members: &[(&MemberName, &EtcdFacts)]) -> Links {
    let urls_of = |&(name, etcd): &(&MemberName, &EtcdFacts)| {
        let entries = etcd.members.iter().filter(|entry| entry.id == etcd.member_id);
        let urls = entries.flat_map(|entry| &entry.peer_urls);
        urls.map(|url| Peer { name: name.clone(), url: url.clone() }).collect::<Vec<_>>()
    };
    let peers: Vec<Peer> = members.iter().flat_map(urls_of).collect();
    let ends = join_all(members.iter().map(|(name, etcd)| observe_end(world, name, etcd, &peers))).await;
    let ends: Vec<End<'_>> = ends.into_iter().flatten().collect();
    let mut broken = Vec::new();
    for (index, one) in ends.iter().enumerate() {
        for other in &ends[index + 1..] {
            if are_disconnected(&one.etcd, &other.etcd) || (one.fails_to_dial(other) && other.fails_to_dial(one)) {
                broken.push([one.name.clone(), other.name.clone()]);
            }
        }
    }
    let metrics = ends.into_iter().filter_map(|end| Some((end.name.clone(), end.etcd.metrics?))).collect_map();
    Links { broken, metrics }
}

async fn observe_end<'a>(world: &World, name: &'a MemberName, etcd: &EtcdFacts, peers: &[Peer]) -> Option<End<'a>> {
    let member = world.member(name).ok()?;
    let dial = async {
        let declared = world.cluster.members.iter().find(|declared| declared.name == *name)?;
        let container = member.facts.as_ref().and_then(|facts| facts.container.as_ref());
        let has_own_network = container.is_some_and(|container| container.ports.is_some());
        let peers = links::remote_peers(&world.cluster, declared, peers);
        if has_own_network || peers.is_empty() || !world.cluster.runtime.has_hosts() {
            return None;
        }
        Some(links::dial(&member.host, peers, None, &new_id(), DIAL_DEADLINE).await)
    };
    let (metrics, dials) = tokio::join!(member.client.metrics(), dial);
    let etcd = EtcdFacts { metrics: metrics.ok().map(Into::into), ..etcd.clone() };
    Some(End { name, etcd, dials: dials.unwrap_or_default() })
}

/// Connects to a peer port as another member would: from its host, and with its certificate.
///
/// Succeeds without a request if the URL has no TCP port, or the member has no CA to verify it with. Without forwarding, no
/// request can come from the host, and etcd would reject the certificate from any other address.
pub(super) async fn connect_as_peer(world: &World, from: &MemberName, url: &str) -> Result<(), ExecuteError> {
    let MemberWorld { host, facts, client, .. } = world.member(from)?;
    if host.dials_directly() {
        return Ok(());
    }
    let port = scheme_and_port(url).and_then(|(_, port)| port.parse::<u16>().ok());
    let (Some(address), Some(port), Some(facts)) = (host_of(url), port, facts) else { return Ok(()) };
    let path = |options: [&str; 2]| {
        let value = &options.into_iter().find_map(|name| facts.option(name).filter(|set| !set.value.is_empty()))?.value;
        let path = absolute(value, &layout(&world.cluster.runtime).working_dir(from));
        Some(facts.container.as_ref().and_then(|container| container.host_path(&path)).unwrap_or(path))
    };
    let mut tls = None;
    if url.starts_with("https:") {
        let files = [
            ["peer-trusted-ca-file", "peer-ca-file"],
            ["peer-client-cert-file", "peer-cert-file"],
            ["peer-client-key-file", "peer-key-file"],
        ];
        let [Some(ca), Some(cert), Some(key)] = files.map(path) else { return Ok(()) };
        let ca_pem = Some(read_certificates(host, &ca).await?);
        let cert_pem = Some(read_certificates(host, &cert).await?);
        tls = Some(TlsAccess {
            ca_pem,
            cert_pem,
            key_pem: Some(read_key(host, &key).await?),
            shown_pem: None,
            server_name: address.to_owned(),
            clock: host.clock(),
        });
    }
    let host = host.clone();
    let address = address.to_owned();
    let deadline = client.deadline();
    let dial: Dialer = Arc::new(move || {
        let host = host.clone();
        let address = address.clone();
        Box::pin(async move { host.dial(&address, port, deadline).await.map_err(std::io::Error::other) })
    });
    let peer =
        Client::new(Endpoint { label: "its peer port".to_owned(), dial, tls, http: Vec::new(), login: None, deadline });
    let answer = peer.version().await;
    peer.close().await;
    Ok(answer.map(drop)?)
}
