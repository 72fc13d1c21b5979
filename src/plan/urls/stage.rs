//! The stages in which URLs change, and the options that each gives a member. A stage is due while any member lacks them, so an
//! interrupted run needs no record.

use super::Locator;
use super::list::{self, ADVERTISE_CLIENT, ADVERTISE_PEER, LISTEN_CLIENT, LISTEN_HTTP, LISTEN_PEER, Options};
use crate::plan::prelude::*;
use crate::spec::model::TlsMode;
use crate::spec::tls_settings;

/// In the order of execution.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stage {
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

impl Stage {
    const ALL: [Self; 4] = [Self::Addresses, Self::ServeTls, Self::PeerTls, Self::Clients];

    /// Returns the stages that the member has yet to pass.
    pub fn due<'a>(locator: Locator<'a>, member: &'a SurveyedMember<'_>) -> impl Iterator<Item = Self> + 'a {
        Self::ALL.into_iter().filter(move |stage| !stage.options(locator, member).is_empty())
    }

    pub fn first_due(locator: Locator<'_>, survey: &Survey<'_>) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|stage| survey.members.iter().any(|member| !stage.options(locator, member).is_empty()))
    }

    /// Returns the options in which the member differs from this stage.
    pub fn options(self, locator: Locator<'_>, member: &SurveyedMember<'_>) -> Options {
        let (cluster, mut options) = (locator.cluster, Options::new());
        let Some(facts) = member.facts().filter(|facts| facts.data_dir.has_member) else { return options };
        let Some(mode) = cluster.tls().filter(|_| self != Self::Addresses) else {
            return if self == Self::Addresses { locator.options(member) } else { options };
        };
        let defaults =
            tls_settings(&cluster.runtime, cluster.certificates.as_ref().is_some_and(|it| it.peer.is_some()));
        let add = |options: &mut Options, names: &[&str]| {
            for name in names.iter().filter(|name| list::value(facts, name).is_none_or(|value| value == "false")) {
                options.extend(
                    cluster
                        .settings
                        .get(*name)
                        .or(defaults.get(*name))
                        .map(|value| ((*name).to_owned(), value.clone())),
                );
            }
        };
        let has = |option: &str, scheme: &str| list::urls(facts, option).iter().any(|url| url.starts_with(scheme));
        let to_tls = |options: &mut Options, option: &str| {
            list::change(options, facts, option, |url| vec![with_scheme(url, "http:", "https:")])
        };
        let add_twins = |options: &mut Options, from: &str, to: &str| {
            for option in [LISTEN_CLIENT, LISTEN_HTTP].into_iter().filter(|option| !has(option, to)) {
                list::change(options, facts, option, |url| vec![url.to_owned(), with_scheme(url, from, to)]);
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
            (Self::Clients, TlsMode::Optional) => add_twins(&mut options, "https:", "http:"),
            (Self::Clients, TlsMode::Required) => {
                [ADVERTISE_CLIENT, LISTEN_CLIENT, LISTEN_HTTP]
                    .into_iter()
                    .for_each(|option| to_tls(&mut options, option));
                add(&mut options, &["trusted-ca-file", "client-cert-auth"]);
            }
        }
        // etcd requires it next to listen-client-urls.
        if options.contains_key(LISTEN_CLIENT) && list::value(facts, ADVERTISE_CLIENT).is_none() {
            options.entry(ADVERTISE_CLIENT.to_owned()).or_insert_with(|| list::urls(facts, ADVERTISE_CLIENT).join(","));
        }
        options
    }
}
