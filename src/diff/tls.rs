//! How each member uses TLS, and whether the members agree.

use std::borrow::Cow;
use std::fmt;

use crate::facts::inventory::MemberFacts;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::facts::url_list::{self, ADVERTISE_CLIENT, ADVERTISE_PEER, LISTEN_CLIENT};
use crate::facts::urls::host_of;
use crate::health::{Judged, one};
use crate::spec::model::Cluster;
use crate::spec::tls_settings;
use crate::units::{MemberName, Problem};

/// Either option makes a member require a certificate from its HTTPS clients. Each is listed with the value that turns it off.
pub(super) const CLIENT_AUTH: [(&str, &str); 2] = [("client-cert-auth", "false"), ("trusted-ca-file", "")];

pub(crate) fn is_on(facts: &MemberFacts, option: &str) -> bool {
    url_list::value(facts, option)
        .is_some_and(|value| !["false", "f", "0"].contains(&value.to_ascii_lowercase().as_str()))
}

pub(super) fn requires_certificate(facts: &MemberFacts) -> bool {
    CLIENT_AUTH.iter().any(|(option, _)| is_on(facts, option))
}

fn has_scheme(urls: &[String], scheme: &str) -> bool {
    urls.iter().any(|url| url.starts_with(scheme))
}

pub(super) fn advertises_plain(facts: &MemberFacts) -> bool {
    has_scheme(&url_list::urls(facts, ADVERTISE_CLIENT), "http:")
}

pub(super) fn serves_tls(facts: &MemberFacts) -> bool {
    has_scheme(&url_list::urls(facts, LISTEN_CLIENT), "https:")
}

/// Returns an option's URLs without those on loopback, unless it has no others.
pub(super) fn for_other_hosts(facts: &MemberFacts, option: &str) -> Vec<String> {
    let mut urls = url_list::urls(facts, option);
    let is_open = |url: &String| host_of(url).is_some_and(|host| !url_list::is_loopback(host));
    if urls.iter().any(is_open) {
        urls.retain(is_open);
    }
    urls
}

/// What a member offers to other hosts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Usage {
    pub has_peer_tls: bool,
    pub serves_plain: bool,
    pub serves_tls: bool,
    pub requires_certificate: bool,
}

/// What most members do.
pub(super) struct CommonUsage<'a> {
    usage: Usage,
    /// The first of those members.
    model: &'a MemberName,
}

impl Usage {
    pub fn of(facts: &MemberFacts) -> Self {
        let listeners = for_other_hosts(facts, LISTEN_CLIENT);
        let serves_tls = has_scheme(&listeners, "https:");
        Self {
            has_peer_tls: has_scheme(&url_list::urls(facts, ADVERTISE_PEER), "https:"),
            serves_plain: has_scheme(&listeners, "http:"),
            serves_tls,
            requires_certificate: serves_tls && requires_certificate(facts),
        }
    }

    /// Without its options, only the member list shows what a member uses.
    fn of_member(member: &SurveyedMember<'_>) -> Option<Self> {
        if let Some(facts) = member.facts() {
            let is_known = facts.data_dir.has_member && url_list::value(facts, LISTEN_CLIENT).is_some();
            return (is_known && !facts.is_guessed(LISTEN_CLIENT)).then(|| Self::of(facts));
        }
        let entry = member.entry_in(&member.etcd()?.members).filter(|entry| !entry.client_urls.is_empty())?;
        Some(Self {
            has_peer_tls: has_scheme(&entry.peer_urls, "https:"),
            serves_plain: has_scheme(&entry.client_urls, "http:"),
            serves_tls: has_scheme(&entry.client_urls, "https:"),
            requires_certificate: false,
        })
    }

    /// A tie goes to the first member.
    pub(super) fn most_common<'a>(survey: &Survey<'a>) -> Option<CommonUsage<'a>> {
        let mut groups: Vec<(Self, &MemberName, usize)> = Vec::new();
        for member in &survey.members {
            let Some(usage) = Self::of_member(member) else { continue };
            match groups.iter_mut().find(|(other, ..)| *other == usage) {
                Some((.., count)) => *count += 1,
                None => groups.push((usage, &member.view.name, 1)),
            }
        }
        groups.into_iter().rev().max_by_key(|(.., count)| *count).map(|(usage, model, _)| CommonUsage { usage, model })
    }
}

impl fmt::Display for Usage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let peers = if self.has_peer_tls { "HTTPS" } else { "HTTP" };
        let clients = match (self.serves_plain, self.serves_tls) {
            (true, true) => "HTTP and HTTPS",
            (false, true) => "HTTPS",
            (_, false) => "HTTP",
        };
        let certificates = if self.requires_certificate { " with client certificates" } else { "" };
        write!(formatter, "{peers} for peers, and {clients}{certificates} for clients")
    }
}

/// Compares a member with the `usual` one. With `tls` in the spec, each is compared with that instead.
pub(super) fn compare(cluster: &Cluster, member: &SurveyedMember<'_>, usual: Option<&CommonUsage<'_>>) -> Judged {
    let Some((own, CommonUsage { usage: usual, model })) = Usage::of_member(member).zip(usual) else {
        return Ok(Vec::new());
    };
    if cluster.tls().is_some() {
        return Ok(Vec::new());
    }
    let hint = match cluster.runtime.has_hosts() {
        false => "configure the members alike, with the tool that runs them",
        true => {
            "quorate cannot turn TLS off. To make the members alike, declare a `certificates` block with tls = \"optional\" \
             or \"required\", and apply. \"optional\" keeps HTTP for clients"
        }
    };
    let problem = Problem::new(format!("{usual}, like {model}"), format!("{} uses {own}", member.view.name));
    one((own != *usual).then(|| problem.about("tls").fix(hint)))
}

/// Returns the spec without the TLS that the members have yet to get, for a stage that comes before they do.
pub(crate) fn as_far_as_reached<'c>(cluster: &'c Cluster, survey: &Survey<'_>) -> Cow<'c, Cluster> {
    let mut reached = Cow::Borrowed(cluster);
    let serving = || survey.members.iter().filter(|member| member.etcd().is_some()).filter_map(SurveyedMember::facts);
    let is_lacking = |option: &str| cluster.tls().is_some() && serving().any(|facts| !is_on(facts, option));
    for option in tls_settings(&cluster.runtime, false).keys().filter(|option| is_lacking(option)) {
        if cluster.settings.get(option).is_some_and(|value| value != "false") {
            reached.to_mut().settings.remove(option);
        }
    }
    let without_tls = |url: &mut Option<String>| *url = url.take().map(|url| url.replacen("https:", "http:", 1));
    if is_lacking("cert-file") {
        reached.to_mut().members.iter_mut().for_each(|member| without_tls(&mut member.client_url));
    }
    if is_lacking("peer-cert-file") {
        reached.to_mut().members.iter_mut().for_each(|member| without_tls(&mut member.peer_url));
    }
    reached
}
