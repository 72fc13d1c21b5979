//! Checks that the other members resolve the names in a member's peer certificate to that member.
//!
//! Since 3.2, a member accepts a peer whose certificate lists the address that it connects from, or a name that
//! resolves to it (`checkCertSAN` in etcd's pkg/transport/listener_tls.go). Each member resolves the names on its own
//! host, so the lookup runs there. It is skipped if the certificate lists the address itself.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use crate::erased::{CollectMap as _, join_all};
use crate::facts::inventory::{CertificateFacts, MemberView, Observed};
use crate::facts::peer_identity::{OPTIONS, names_address, peer_address, shown_to_peers};
use crate::host::{Host, Privilege, Script};
use crate::spec::model::Cluster;
use crate::units::MemberName;

const SCRIPT: &str = include_str!("names.sh");
/// The maximum number of names that are looked up for one certificate.
const MAX_NAMES: usize = 16;

/// A member whose peer certificate identifies it only by DNS names.
struct NamedPeer {
    member: MemberName,
    address: IpAddr,
    names: Vec<String>,
}

impl NamedPeer {
    fn from_view(view: &MemberView, cluster: &Cluster) -> Option<Self> {
        let certificate = peer_certificate(view)?;
        let declared = cluster.members.iter().find(|declared| declared.name == view.name)?;
        let address = peer_address(view.etcd.known(), &declared.address)?;
        let by_name = !certificate.dns_names.is_empty() && !names_address(certificate, address);
        // Anything else cannot be looked up.
        let is_name = |name: &&String| {
            name.starts_with(|first: char| first.is_ascii_alphanumeric() || first == '*')
                && name.chars().all(|letter| letter.is_ascii_alphanumeric() || "*-._".contains(letter))
        };
        let names = certificate.dns_names.iter().filter(is_name).take(MAX_NAMES).cloned().collect();
        by_name.then_some(Self { member: view.name.clone(), address, names })
    }

    fn queries(&self) -> impl Iterator<Item = String> {
        let names = self.names.iter().filter(|name| !name.starts_with('*')).map(|name| format!("name={name}"));
        std::iter::once(format!("address={}", self.address)).chain(names)
    }

    /// Follows etcd: the address must resolve to one of the names, or one of the names to the address.
    fn is_found(&self, found: &BTreeMap<String, BTreeSet<String>>) -> bool {
        let resolves_to = |query: String, wanted: &dyn Fn(&str) -> bool| {
            found.get(&query).is_some_and(|words| words.iter().any(|word| wanted(word)))
        };
        self.names.iter().any(|name| match name.strip_prefix('*') {
            Some(domain) => resolves_to(format!("address={}", self.address), &|word| word.ends_with(domain)),
            None => {
                resolves_to(format!("address={}", self.address), &|word| word == name)
                    || resolves_to(format!("name={name}"), &|word| word.parse() == Ok(self.address))
            }
        })
    }
}

fn peer_certificate(view: &MemberView) -> Option<&CertificateFacts> {
    let facts = view.host.known()?.member.as_ref()?;
    shown_to_peers(&facts.certificates).filter(|certificate| certificate.problem.is_none())
}

/// Resolves the names on the other members' hosts, where needed, in one round trip per host within `deadline`. `nonce`
/// marks the script's output.
pub async fn look_up(
    cluster: &Cluster,
    members: &mut [MemberView],
    hosts: &BTreeMap<MemberName, Result<Host, String>>,
    (nonce, deadline): (&str, Duration),
) {
    let named: Vec<NamedPeer> = members.iter().filter_map(|view| NamedPeer::from_view(view, cluster)).collect();
    if named.is_empty() {
        return;
    }
    let each = hosts.iter().filter_map(|(name, host)| Some((name, host.as_ref().ok()?)));
    let each = each.map(async |(name, host)| {
        let others = || named.iter().filter(|named| named.member != *name);
        let queries: Vec<String> = others().flat_map(NamedPeer::queries).collect();
        let found = resolve_on_host(host, &queries, (nonce, deadline)).await?;
        Some((name, others().filter(|named| !named.is_found(&found)).map(|named| &named.member).collect::<Vec<_>>()))
    });
    for (name, unresolved) in join_all(each).await.into_iter().flatten() {
        for view in members.iter_mut().filter(|view| unresolved.contains(&&view.name)) {
            let Observed::Known(host) = &mut view.host else { continue };
            let certificates = host.member.iter_mut().flat_map(|facts| &mut facts.certificates);
            for certificate in certificates.filter(|certificate| OPTIONS.contains(&certificate.option.as_str())) {
                certificate.not_found_by.push(name.clone());
            }
        }
    }
}

/// Returns the host's result for each query, or `None` if the lookup failed.
async fn resolve_on_host(
    host: &Host,
    queries: &[String],
    (nonce, deadline): (&str, Duration),
) -> Option<BTreeMap<String, BTreeSet<String>>> {
    if queries.is_empty() {
        return None;
    }
    let script = Script { name: "look up names", text: SCRIPT, privilege: Privilege::Elevated, deadline };
    let args: Vec<&str> = std::iter::once(nonce).chain(queries.iter().map(String::as_str)).collect();
    let output = host.script(&script, &args).await.ok()?;
    let found = read(&String::from_utf8_lossy(&output.stdout), nonce);
    (!found.is_empty()).then_some(found)
}

fn read(text: &str, nonce: &str) -> BTreeMap<String, BTreeSet<String>> {
    let lines = text.lines().filter_map(|line| line.strip_prefix(nonce)?.strip_prefix(' '));
    let words = lines.filter_map(|line| {
        let mut words = line.split_whitespace().map(str::to_owned);
        Some((words.next()?, words.collect()))
    });
    words.collect_map()
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::spec::model::{Become, Connection};

    fn named(names: &[&str]) -> NamedPeer {
        let names = names.iter().map(|&name| name.to_owned()).collect();
        NamedPeer { member: "m1".parse().unwrap(), address: "10.0.0.11".parse().unwrap(), names }
    }

    /// The cases of etcd's own `checkCertSAN`.
    #[test]
    fn names_are_matched_as_etcd_does() {
        let output = "Welcome\n\nn1 name=m1.example 10.0.0.11 STREAM m1.example 10.0.0.11 DGRAM\n\
                      \nn1 address=10.0.0.11 10.0.0.11 host-11.rack.example\n\nn1 name=old.example \nn2 name=x 10.0.0.11\n";
        let found = read(output, "n1");
        for accepted in
            [&["m1.example"][..], &["old.example", "m1.example"], &["host-11.rack.example"], &["*.rack.example"]]
        {
            assert!(named(accepted).is_found(&found), "{accepted:?}");
        }
        for refused in [&["old.example"][..], &["*.example.org"], &["x"], &["never-asked.example"], &[]] {
            assert!(!named(refused).is_found(&found), "{refused:?}");
        }
    }

    #[tokio::test]
    async fn names_are_resolved_on_a_real_host() {
        let connection = Connection::Local { become_: Become::No };
        let host = Host::connect(&connection, Path::new("/nonexistent")).await.unwrap();
        let queries = ["name=localhost", "name=no-such-name.invalid", "address=127.0.0.1"].map(str::to_owned);
        let found = resolve_on_host(&host, &queries, ("n1", Duration::from_secs(20))).await.unwrap();
        assert_eq!(found.len(), 3, "{found:?}");
        let local = NamedPeer { address: "127.0.0.1".parse().unwrap(), ..named(&["localhost"]) };
        assert!(local.is_found(&found) && !named(&["no-such-name.invalid"]).is_found(&found), "{found:?}");
    }
}
