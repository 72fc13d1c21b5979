//! The lists of URLs in a member's options.

use std::collections::BTreeMap;
use std::net::IpAddr;

use crate::facts::inventory::MemberFacts;
use crate::facts::urls::{host_of, scheme_and_port};

pub const ADVERTISE_PEER: &str = "initial-advertise-peer-urls";
pub const LISTEN_PEER: &str = "listen-peer-urls";
pub const ADVERTISE_CLIENT: &str = "advertise-client-urls";
pub const LISTEN_CLIENT: &str = "listen-client-urls";
pub const LISTEN_HTTP: &str = "listen-client-http-urls";
pub const ANY_ADDRESS: &str = "0.0.0.0";

/// Options with their new values.
pub type Options = BTreeMap<String, String>;

pub fn value<'f>(facts: &'f MemberFacts, option: &str) -> Option<&'f str> {
    facts.option(option).map(|set| set.value.as_str()).filter(|value| !value.is_empty())
}

/// Returns the option's URLs, or etcd's default.
pub fn urls(facts: &MemberFacts, option: &str) -> Vec<String> {
    let default = match option {
        ADVERTISE_PEER | LISTEN_PEER => "http://localhost:2380",
        ADVERTISE_CLIENT | LISTEN_CLIENT => "http://localhost:2379",
        _ => "",
    };
    let from_address = url_from_address(facts, option);
    let list = value(facts, option).or(from_address.as_deref()).unwrap_or(default);
    let each = list.split(',').map(|url| url.trim().trim_end_matches('/'));
    each.filter(|url| !url.is_empty()).map(str::to_owned).collect()
}

/// Up to 2.3, etcd also takes a URL from the `HOST:PORT` options of 0.4.
fn url_from_address(facts: &MemberFacts, option: &str) -> Option<String> {
    // Later versions ignore a leftover variable such as `ETCD_ADDR`.
    if facts.binary.version.as_ref().is_some_and(|version| version.minor().major() > 2) {
        return None;
    }
    let (advertised, bound, certificate) = match option {
        ADVERTISE_PEER | LISTEN_PEER => ("peer-addr", "peer-bind-addr", "peer-cert-file"),
        ADVERTISE_CLIENT | LISTEN_CLIENT => ("addr", "bind-addr", "cert-file"),
        _ => return None,
    };
    let scheme = if value(facts, certificate).is_some() { "https" } else { "http" };
    let url_of = |name| value(facts, name).map(|address| format!("{scheme}://{address}"));
    match option {
        ADVERTISE_PEER | ADVERTISE_CLIENT => url_of(advertised),
        _ => url_of(bound).or_else(|| with_host(&url_of(advertised)?, ANY_ADDRESS)),
    }
}

/// Adds the option with each URL replaced by those that `change` returns, unless that leaves it as it is.
pub fn change(options: &mut Options, facts: &MemberFacts, option: &str, change: impl Fn(&str) -> Vec<String>) {
    let old = urls(facts, option);
    let all: Vec<String> = old.iter().flat_map(|url| change(url)).collect();
    if all == old {
        return;
    }
    // A port cannot be bound twice.
    let is_covered = |url: &String| with_host(url, ANY_ADDRESS).is_some_and(|any| any != *url && all.contains(&any));
    let new = all.iter().enumerate().filter(|(index, url)| !all[..*index].contains(url) && !is_covered(url));
    options.insert(option.to_owned(), new.map(|(_, url)| url.as_str()).collect::<Vec<_>>().join(","));
}

pub fn with_host(url: &str, host: &str) -> Option<String> {
    host_of(url)?;
    let (scheme, port) = scheme_and_port(url)?;
    let is_ipv6 = host.contains(':') && !host.starts_with('[');
    Some(if is_ipv6 { format!("{scheme}://[{host}]:{port}") } else { format!("{scheme}://{host}:{port}") })
}

pub fn is_ip(host: &str) -> bool {
    host.parse::<IpAddr>().is_ok()
}

pub fn is_loopback(host: &str) -> bool {
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

pub fn is_same_host(one: &str, other: &str) -> bool {
    let ip = |host: &str| if host == "localhost" { "127.0.0.1" } else { host }.parse::<IpAddr>().ok();
    one.eq_ignore_ascii_case(other) || (ip(one).is_some() && ip(one) == ip(other))
}

pub fn has_host(urls: &[String], host: &str) -> bool {
    urls.iter().filter_map(|url| host_of(url)).any(|own| is_same_host(own, host))
}

pub fn are_same(one: &[String], other: &[String]) -> bool {
    let contains = |all: &[String], url: &String| {
        all.iter().any(|listed| listed.trim_end_matches('/') == url.trim_end_matches('/'))
    };
    one.iter().all(|url| contains(other, url)) && other.iter().all(|url| contains(one, url))
}
