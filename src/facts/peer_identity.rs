//! The address and the certificate by which its peers identify a member.

use std::net::IpAddr;

use crate::facts::inventory::{CertificateFacts, EtcdFacts};

/// The options that name the certificate for outgoing peer connections, in order of precedence.
pub(crate) const OPTIONS: [&str; 2] = ["peer-client-cert-file", "peer-cert-file"];

/// Returns the address that a member connects to its peers from, as far as it is known: that of its peer URL, or the
/// declared one.
pub fn peer_address(etcd: Option<&EtcdFacts>, declared: &str) -> Option<IpAddr> {
    let listed = etcd.and_then(|etcd| etcd.members.iter().find(|listed| listed.id == etcd.member_id));
    let url = listed.and_then(|listed| listed.peer_urls.first()).and_then(|url| url.parse::<http::Uri>().ok());
    let host = url.as_ref().and_then(http::Uri::host).unwrap_or(declared);
    host.trim_matches(['[', ']']).parse().ok()
}

/// Whether a certificate lists the IP address itself.
pub fn names_address(certificate: &CertificateFacts, address: IpAddr) -> bool {
    certificate.ip_addresses.iter().any(|named| named.parse() == Ok(address))
}

/// Returns the certificate that a member uses to connect to its peers.
pub fn shown_to_peers(certificates: &[CertificateFacts]) -> Option<&CertificateFacts> {
    OPTIONS.iter().find_map(|option| certificates.iter().find(|certificate| certificate.option == *option))
}
