//! Finds what a member's `client_url` and `peer_url` declare and no stage changes, such as a port.

use crate::facts::survey::SurveyedMember;
use crate::facts::url_list::{self, ADVERTISE_CLIENT, ADVERTISE_PEER, LISTEN_CLIENT};
use crate::facts::urls::{host_of, scheme_and_port};
use crate::health::Judged;
use crate::health::address::{Locator, peer_host};
use crate::health::member::facts;
use crate::spec::model::{Cluster, Member};
use crate::units::Problem;

/// One of a member's two URLs.
struct Comparison<'a> {
    attribute: &'static str,
    declared: String,
    /// The advertised URLs come first.
    live: Vec<String>,
    /// The host that one of them must have, unless it is about to change.
    host: Option<&'a str>,
}

pub(super) fn compare(locator: Locator<'_>, member: &SurveyedMember<'_>) -> Judged {
    let facts = facts(member)?;
    if !facts.data_dir.has_member {
        return Ok(Vec::new());
    }
    let Some(declared) = locator.declared(member) else { return Ok(Vec::new()) };
    let comparisons = [peer(locator, member, declared), client(locator, member, declared)];
    let compares_scheme = locator.cluster.tls().is_none();
    Ok(comparisons.into_iter().flatten().filter_map(|comparison| comparison.problem(compares_scheme)).collect())
}

/// An adopted member's URL is declared only if its block has it. `settings` may override both.
fn is_declared(cluster: &Cluster, url: Option<&String>, option: &str) -> bool {
    (url.is_some() || cluster.runtime.is_managed()) && !cluster.settings.contains_key(option)
}

/// Unlike [`url_list::urls`], this is empty if the option is not set. Old versions have other options for it.
fn configured(member: &SurveyedMember<'_>, option: &str) -> Vec<String> {
    let facts = member.facts().filter(|facts| url_list::value(facts, option).is_some());
    facts.map(|facts| url_list::urls(facts, option)).unwrap_or_default()
}

fn peer<'a>(locator: Locator<'_>, member: &SurveyedMember<'_>, declared: &'a Member) -> Option<Comparison<'a>> {
    let mut live = configured(member, ADVERTISE_PEER);
    live.extend(locator.entry(member).iter().flat_map(|entry| entry.peer_urls.iter().cloned()));
    is_declared(locator.cluster, declared.peer_url.as_ref(), ADVERTISE_PEER).then(|| Comparison {
        attribute: "peer_url",
        declared: locator.cluster.peer_url(declared),
        live,
        host: locator.moved(member).is_none().then(|| peer_host(declared)),
    })
}

fn client<'a>(locator: Locator<'_>, member: &SurveyedMember<'_>, declared: &'a Member) -> Option<Comparison<'a>> {
    let mut live = configured(member, ADVERTISE_CLIENT);
    live.extend(locator.entry(member).iter().flat_map(|entry| entry.client_urls.iter().cloned()));
    live.extend(configured(member, LISTEN_CLIENT));
    // A name, and any host of an adopted member, may only be what its certificate is checked against.
    let is_advertised =
        |host: &&str| locator.cluster.runtime.is_managed() && url_list::is_ip(host) && locator.moved(member).is_none();
    is_declared(locator.cluster, declared.client_url.as_ref(), ADVERTISE_CLIENT).then(|| Comparison {
        attribute: "client_url",
        declared: locator.cluster.client_url(declared),
        live,
        host: declared.client_url.as_deref().and_then(host_of).filter(is_advertised),
    })
}

impl Comparison<'_> {
    fn problem(&self, compares_scheme: bool) -> Option<Problem> {
        let Self { attribute, declared, live, host } = self;
        let first = live.first()?;
        let (scheme, port) = scheme_and_port(declared)?;
        let on_port = || live.iter().filter_map(|url| scheme_and_port(url)).filter(|(_, own)| *own == port);
        let declare = format!("set {attribute} = \"{first}\" in its block");
        let hint = if on_port().next().is_none() {
            format!("quorate cannot change a port: {declare}, or change the member's options by hand")
        } else if compares_scheme && on_port().all(|(own, _)| own != scheme) {
            match scheme {
                "https" => format!("to turn TLS on, set `tls` in a `certificates` block. Otherwise {declare}"),
                _ => format!(
                    "quorate cannot turn TLS off: declare the `certificates` block with `tls` again, or {declare}"
                ),
            }
        } else if host.is_some_and(|host| !url_list::has_host(live, host)) {
            format!("quorate moves a member only together with its peer URL, and from etcd 3.4 on: {declare}")
        } else {
            return None;
        };
        Some(
            Problem::new(format!("{attribute} = \"{declared}\""), format!("it is at {first}"))
                .about(attribute)
                .fix(hint),
        )
    }
}
