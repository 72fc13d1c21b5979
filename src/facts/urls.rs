//! The parts of the URLs in options and member lists.

use crate::spec::model::{Cluster, Member};

/// Returns the host of a URL, or `None` for a Unix socket.
pub(crate) fn host_of(url: &str) -> Option<&str> {
    let (scheme, rest) = url.split_once("://")?;
    if scheme.starts_with("unix") {
        return None;
    }
    let authority = rest.split('/').next().unwrap_or_default();
    match authority.strip_prefix('[') {
        Some(ipv6) => ipv6.split(']').next(),
        None => Some(authority.rsplit_once(':').map_or(authority, |(host, _)| host)),
    }
}

/// Returns the host and the port of a URL.
pub(crate) fn address_of(url: &str) -> Option<(&str, u16)> {
    Some((host_of(url)?, url.trim_end_matches('/').rsplit_once(':')?.1.parse().ok()?))
}

/// Returns the scheme and the port of a URL.
pub(crate) fn scheme_and_port(url: &str) -> Option<(&str, &str)> {
    let (scheme, rest) = url.split_once("://")?;
    let (_, port) = rest.rsplit_once(':')?;
    Some((scheme, port.trim_end_matches('/')))
}

/// Whether two URLs have the same host and port, whatever their schemes.
pub(crate) fn is_same_place(one: &str, other: &str) -> bool {
    one == other || address_of(one).is_some_and(|address| address_of(other) == Some(address))
}

impl Cluster {
    /// Whether a peer URL is the member's declared one or, if the spec gives it none, at its address.
    pub(crate) fn is_address_of(&self, member: &Member, peer_url: &str) -> bool {
        let is_at_address = member.peer_url.is_none() && host_of(peer_url) == Some(&member.address);
        is_at_address || self.is_peer_url_of(member, peer_url)
    }
}
