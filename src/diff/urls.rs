//! The changes of URLs in their order, and the options that each gives a member. A change is due while any member lacks
//! them, so an interrupted run needs no record.

use crate::diff::{may_edit, tls};
use crate::facts::inventory::MemberFacts;
use crate::facts::survey::SurveyedMember;
use crate::facts::url_list::{
    self, ADVERTISE_CLIENT, ADVERTISE_PEER, LISTEN_CLIENT, LISTEN_HTTP, LISTEN_PEER, Options,
};
use crate::health::Judged;
use crate::health::address::Locator;
use crate::health::member::facts;
use crate::spec::model::TlsMode;
use crate::spec::tls_settings;
use crate::units::Problem;

/// In the order of execution.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum UrlChange {
    Addresses,
    /// Each member gets its certificates, so that it can dial peers with TLS, and serves clients with both schemes.
    ServeTls,
    /// One peer port cannot serve both schemes, so each member switches at its restart.
    PeerTls,
    /// HTTP listeners are dropped for `required`, and come back for `optional`.
    Clients,
}

fn with_scheme(url: &str, from: &str, to: &str) -> String {
    url.strip_prefix(from).map_or_else(|| url.to_owned(), |rest| format!("{to}{rest}"))
}

impl UrlChange {
    pub const ALL: [Self; 4] = [Self::Addresses, Self::ServeTls, Self::PeerTls, Self::Clients];

    pub(super) fn compare(self, locator: Locator<'_>, member: &SurveyedMember<'_>) -> Judged {
        let facts = facts(member)?;
        let problem = |(option, value): (String, String)| {
            let describe = |value: Option<&str>| match value.filter(|value| !value.is_empty()) {
                Some(value) => format!("{option} = \"{value}\""),
                None => format!("{option} is not set"),
            };
            let problem =
                Problem::new(describe(Some(&value)), describe(url_list::value(facts, &option))).about(&option);
            match may_edit(locator.cluster) {
                true => problem,
                false => {
                    problem.fix("correct the spec, or set settings = \"rewrite\" in the `rollout` block and apply")
                }
            }
        };
        Ok(self.options(locator, member).into_iter().map(problem).collect())
    }

    /// Returns the options in which the member differs from this change. An empty value unsets one.
    pub fn options(self, locator: Locator<'_>, member: &SurveyedMember<'_>) -> Options {
        let cluster = locator.cluster;
        let mut options = Options::new();
        let Some(facts) = member.facts().filter(|facts| facts.data_dir.has_member) else { return options };
        if self == Self::Addresses {
            return locator.options(member);
        }
        let Some(mode) = cluster.tls() else { return options };
        let defaults =
            tls_settings(&cluster.runtime, cluster.certificates.as_ref().is_some_and(|policy| policy.peer.is_some()));
        // What `settings` declares counts before the default, even if it turns an option off.
        let add = |options: &mut Options, names: &[&str]| {
            for name in names {
                let live = url_list::value(facts, name);
                let wanted = cluster.settings.get(*name).or(defaults.get(*name));
                if let Some(wanted) = wanted.filter(|wanted| live.is_none_or(|live| live == "false" && live != *wanted))
                {
                    options.insert((*name).to_owned(), wanted.clone());
                }
            }
        };
        let has =
            |option: &str, scheme: &str| tls::for_other_hosts(facts, option).iter().any(|url| url.starts_with(scheme));
        let to_tls = |options: &mut Options, option: &str| {
            url_list::change(options, facts, option, |url| vec![with_scheme(url, "http:", "https:")])
        };
        let add_twins = |options: &mut Options, from: &str, to: &str| {
            for option in [LISTEN_CLIENT, LISTEN_HTTP].into_iter().filter(|option| !has(option, to)) {
                url_list::change(options, facts, option, |url| vec![url.to_owned(), with_scheme(url, from, to)]);
            }
        };
        match (self, mode) {
            (Self::Addresses, _) => {}
            (Self::ServeTls, _) => {
                add(&mut options, &["cert-file", "key-file", "peer-cert-file", "peer-key-file"]);
                if has(ADVERTISE_PEER, "http:") {
                    add(&mut options, &["peer-trusted-ca-file", "peer-client-cert-auth"]);
                }
                add_twins(&mut options, "http:", "https:");
            }
            (Self::PeerTls, _) => {
                [ADVERTISE_PEER, LISTEN_PEER].into_iter().for_each(|option| to_tls(&mut options, option))
            }
            (Self::Clients, TlsMode::Optional) => {
                let others = || locator.inventory.members.iter().filter_map(|view| view.host.known()?.member.as_ref());
                // A cluster that was created this way advertises HTTPS, and its clients never knew anything else.
                if !has(LISTEN_CLIENT, "http:") || others().any(tls::advertises_plain) {
                    url_list::change(&mut options, facts, ADVERTISE_CLIENT, |url| {
                        vec![with_scheme(url, "https:", "http:")]
                    });
                }
                add_twins(&mut options, "https:", "http:");
                // Only some members require certificates if the move to `required` was interrupted. If all do, their users
                // may log in by them.
                let is_lenient = |other: &MemberFacts| tls::serves_tls(other) && !tls::requires_certificate(other);
                let is_declared = tls::CLIENT_AUTH.iter().any(|(name, _)| cluster.settings.contains_key(*name));
                if tls::requires_certificate(facts) && !is_declared && others().any(is_lenient) {
                    let set = tls::CLIENT_AUTH.into_iter().filter(|(name, _)| tls::is_on(facts, name));
                    options.extend(set.map(|(name, off)| (name.to_owned(), off.to_owned())));
                }
            }
            (Self::Clients, TlsMode::Required) => {
                [ADVERTISE_CLIENT, LISTEN_CLIENT, LISTEN_HTTP]
                    .into_iter()
                    .for_each(|option| to_tls(&mut options, option));
                add(&mut options, &["trusted-ca-file", "client-cert-auth"]);
            }
        }
        // etcd requires it next to listen-client-urls.
        if options.contains_key(LISTEN_CLIENT) && url_list::value(facts, ADVERTISE_CLIENT).is_none() {
            options
                .entry(ADVERTISE_CLIENT.to_owned())
                .or_insert_with(|| url_list::urls(facts, ADVERTISE_CLIENT).join(","));
        }
        options
    }
}
