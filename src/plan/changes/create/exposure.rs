//! Asks before a new cluster is open to the network. Members that join or rebuild an existing cluster take it as it is.

use crate::facts::url_list::is_loopback;
use crate::facts::urls::host_of;
use crate::plan::base::findings::Findings;
use crate::plan::rules::PlanRule;
use crate::spec::model::{Cluster, TlsMode};
use crate::units::listed;

pub(super) fn check(cluster: &Cluster, findings: &mut Findings) {
    let client_urls =
        network_urls(cluster, "listen-client-urls", cluster.members.iter().map(|it| cluster.client_url(it)));
    let peer_urls = network_urls(cluster, "listen-peer-urls", cluster.members.iter().map(|it| cluster.peer_url(it)));
    let is_plain = |urls: &[String]| urls.iter().any(|url| url.starts_with("http:"));
    // A CA file makes etcd require a certificate, whatever client-cert-auth is.
    let client_ca = setting(cluster, "trusted-ca-file");
    let peer_ca = setting(cluster, "peer-trusted-ca-file");
    let has_logins = cluster.auth.as_ref().is_some_and(|auth| auth.enabled);

    let mut gaps = Vec::new();
    if cluster.tls() != Some(TlsMode::Optional) && !client_urls.is_empty() {
        if client_ca.is_none() && !has_logins {
            gaps.push("read and write all keys");
        } else if is_plain(&client_urls) {
            gaps.push("connect to the client port without TLS");
        }
    }
    if is_plain(&peer_urls) || (!peer_urls.is_empty() && peer_ca.is_none()) {
        gaps.push("pose as a member");
    }
    if !gaps.is_empty() {
        let text = format!("without TLS and client certificates, anyone on the network can {}", listed(gaps));
        findings.rule(PlanRule::OpenToNetwork).warn(text);
        return;
    }

    let has_one_ca = match &cluster.certificates {
        Some(block) if block.allow_ca_merge => false,
        Some(block) => block.peer.as_ref().is_none_or(|peer| peer.ca_cert == block.ca_cert),
        None => client_ca == peer_ca,
    };
    let checks_names =
        ["peer-cert-allowed-cn", "peer-cert-allowed-hostname"].iter().any(|it| setting(cluster, it).is_some());
    if has_one_ca && !checks_names && !peer_urls.is_empty() {
        let text = "one CA signs for clients and peers, so a client's certificate also opens the peer port";
        findings.rule(PlanRule::SharedCa).warn(text);
    }
}

fn setting<'c>(cluster: &'c Cluster, option: &str) -> Option<&'c str> {
    cluster.settings.get(option).map(String::as_str).filter(|value| !value.is_empty())
}

/// Returns the URLs that other machines can reach, among those of the members and of an option in `settings`.
fn network_urls(cluster: &Cluster, option: &str, of_members: impl Iterator<Item = String>) -> Vec<String> {
    let declared =
        setting(cluster, option).into_iter().flat_map(|list| list.split(',')).map(|url| url.trim().to_owned());
    let is_on_network = |url: &String| url.starts_with("http") && !host_of(url).is_some_and(is_loopback);
    of_members.chain(declared).filter(is_on_network).collect()
}
