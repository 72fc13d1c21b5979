//! Validates member addresses and URLs. Validation is strict because they are used in command arguments.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use super::super::text;

const MAX_NAME_LEN: usize = 253;
const MAX_LABEL_LEN: usize = 63;

/// Validates and normalizes an IP address or DNS name: IPv6 without brackets, and names in lowercase.
pub fn host(given: &str) -> Result<String, String> {
    let shown = text::quoted(given);
    if given.contains("://") {
        return Err(format!("{shown} is a URL, but an address must be a host name or IP address."));
    }
    let bare = given.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
    if let Ok(address) = bare.unwrap_or(given).parse::<IpAddr>() {
        if bare.is_some() && address.is_ipv4() {
            return Err(format!("{shown} is an IPv4 address. Brackets are only for IPv6 addresses."));
        }
        return check_unicast(address).map(|()| address.to_string()).map_err(|why| format!("{shown} {why}"));
    }
    if given.contains(['[', ']', '%']) || given.matches(':').count() > 1 {
        return Err(format!("{shown} is not a valid IP address. It must not include a zone (%eth0) or a port."));
    }
    if let Some((name, port)) = given.split_once(':') {
        return Err(format!(
            "{shown} includes a port ({}). Write {} and set the ports in client_url and peer_url.",
            text::quoted(port),
            text::quoted(name)
        ));
    }
    dns_name(given).map_err(|why| format!("{shown} {why}"))?;
    Ok(given.to_ascii_lowercase())
}

fn check_unicast(address: IpAddr) -> Result<(), String> {
    match address {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) | IpAddr::V6(Ipv6Addr::UNSPECIFIED) => {
            Err("is the wildcard address. A member needs an address that other hosts can reach.".to_owned())
        }
        address if address.is_multicast() || address == IpAddr::V4(Ipv4Addr::BROADCAST) => {
            Err("is a multicast or broadcast address.".to_owned())
        }
        _ => Ok(()),
    }
}

fn dns_name(name: &str) -> Result<(), String> {
    if name.is_empty() {
        return Err("is empty.".to_owned());
    }
    if name.len() > MAX_NAME_LEN {
        return Err(format!("is longer than {MAX_NAME_LEN} characters."));
    }
    // A trailing dot makes the name absolute. It is kept, because it changes how the name is resolved.
    let name = name.strip_suffix('.').unwrap_or(name);
    for label in name.split('.') {
        let plain = label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
        if label.is_empty() || label.len() > MAX_LABEL_LEN || !plain || label.starts_with('-') || label.ends_with('-') {
            return Err("is not a valid IP address or host name. A host name consists of letters, digits and \"-\", \
                 separated by dots."
                .to_owned());
        }
    }
    let last = name.rsplit('.').next().unwrap_or_default();
    if last.bytes().all(|byte| byte.is_ascii_digit()) {
        return Err("is not a valid IP address. Expected four numbers from 0 to 255, without leading zeros.".to_owned());
    }
    Ok(())
}

/// Formats a host and port for use in a URL.
pub fn with_port(host: &str, port: u16) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

/// A normalized `http://host:port` or `https://host:port` URL.
pub struct EndpointUrl {
    pub text: String,
    /// `host:port`, which must be unique among members.
    pub endpoint: String,
}

/// Validates and normalizes a member URL. `port` is the default port, used in hints.
pub fn endpoint_url(given: &str, port: u16) -> Result<EndpointUrl, String> {
    let shown = text::quoted(given);
    let (scheme, rest) = given
        .split_once("://")
        .filter(|(scheme, _)| matches!(*scheme, "http" | "https"))
        .ok_or_else(|| format!("{shown} does not start with http:// or https://."))?;
    let rest = rest.strip_suffix('/').unwrap_or(rest);
    if given.contains(',') {
        return Err(format!("{shown} contains several URLs. Specify only the one that is reachable from other hosts."));
    }
    if rest.contains('@') {
        return Err("An etcd URL must not contain a user or password (\"@\").".to_owned());
    }
    if rest.contains(['/', '?', '#']) {
        return Err(format!("{shown} contains a path. An etcd URL must end after the port."));
    }
    if rest.matches(':').count() > 1 && !rest.starts_with('[') {
        let (address, port) = match rest.rsplit_once(':') {
            Some((address, last)) if address.parse::<Ipv6Addr>().is_ok() && last == port.to_string() => (address, port),
            _ => (rest, port),
        };
        return Err(format!("{shown} needs brackets around the IPv6 address: {scheme}://[{address}]:{port}."));
    }
    let (name, port) =
        split_port(rest).ok_or_else(|| format!("{shown} has no port. Add one, such as {scheme}://{rest}:{port}."))?;
    let host = host(name)?;
    let port = port
        .parse::<u16>()
        .ok()
        .filter(|number| *number > 0 && port.bytes().all(|byte| byte.is_ascii_digit()))
        .ok_or_else(|| format!("{} is not a valid port. Expected a number from 1 to 65535.", text::quoted(port)))?;
    let endpoint = with_port(&host, port);
    Ok(EndpointUrl { text: format!("{scheme}://{endpoint}"), endpoint })
}

/// Splits at the colon before the port. An IPv6 address must be in brackets.
fn split_port(authority: &str) -> Option<(&str, &str)> {
    if let Some(end) = authority.find(']') {
        let (host, rest) = authority.split_at(end + 1);
        return rest.strip_prefix(':').map(|port| (host, port));
    }
    authority.rsplit_once(':').filter(|(host, _)| !host.contains(':'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_normalized() {
        for (given, wanted) in [
            ("10.0.0.11", "10.0.0.11"),
            ("[FD00::1]", "fd00::1"),
            ("fd00:0:0::1", "fd00::1"),
            ("Etcd-0.Example.org", "etcd-0.example.org"),
            ("localhost", "localhost"),
            ("etcd-0.example.org.", "etcd-0.example.org."),
        ] {
            assert_eq!(host(given).as_deref(), Ok(wanted));
        }
    }

    #[test]
    fn invalid_addresses_are_rejected() {
        let long = "x".repeat(10_000);
        for bad in [
            "",
            "-rf",
            "a b",
            "a;b",
            "$(reboot)",
            "a\nb",
            "10.0.0.256",
            "10.0.0.011",
            "1.2.3",
            "::",
            "0.0.0.0",
            "a..b",
            "http://a",
            "a:2379",
            "10.0.0.1:2379",
            "[::1",
            "::1]",
            "[10.0.0.1]",
            "fe80::1%eth0",
            "ä.example",
            "a_b",
            "../a",
            "224.0.0.1",
            &long,
            ".",
            "a..",
            "10.0.0.1.",
            "-a.b",
        ] {
            assert!(host(bad).is_err(), "{bad:?}");
        }
    }

    #[test]
    fn urls_need_scheme_host_and_port() {
        assert_eq!(endpoint_url("https://[::1]:2379/", 2379).map(|url| url.text).as_deref(), Ok("https://[::1]:2379"));
        for bad in [
            "",
            "10.0.0.1:2379",
            "ftp://a:1",
            "http://a",
            "http://a:0",
            "http://a:65536",
            "http://a:x",
            "http://a:1/x",
            "http://u:p@a:1",
            "http://::1:2379",
            "http://[::1]",
            "http://a:1?x",
            "http://a:+1",
            "unix://a:1",
            "http://:1",
        ] {
            assert!(endpoint_url(bad, 2379).is_err(), "{bad:?}");
        }
    }
}
