//! Compares each member's address in the spec, in its options and in the member list.

use super::list::{
    self, ADVERTISE_CLIENT, ADVERTISE_PEER, ANY_ADDRESS, LISTEN_CLIENT, LISTEN_HTTP, LISTEN_PEER, Options,
};
use crate::facts::inventory::ListedMember;
use crate::facts::urls::host_of;
use crate::knowledge::Crash;
use crate::plan::create::scheme_and_port;
use crate::plan::model::PeerUrlChange;
use crate::plan::prelude::*;
use crate::spec::model::Member;

/// A member whose options have another address than the spec.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Move {
    pub from: String,
    pub to: String,
    /// `from` used to be its `address`. Otherwise the spec may always have differed.
    pub is_new_address: bool,
}

/// The members of one cluster, with what is known of their addresses.
#[derive(Clone, Copy)]
pub(crate) struct Locator<'a> {
    pub cluster: &'a Cluster,
    pub inventory: &'a Inventory,
}

fn peer_host(member: &Member) -> &str {
    member.peer_url.as_deref().and_then(host_of).unwrap_or(member.address.trim_matches(['[', ']']))
}

impl<'a> Locator<'a> {
    pub fn of(input: &Input<'a>) -> Self {
        Self { cluster: input.cluster, inventory: input.inventory }
    }

    /// Returns `None` unless the host has this member, as far as its name and version show.
    fn find<'s>(&self, member: &SurveyedMember<'s>) -> Option<(&'a Member, &'s MemberFacts)> {
        let declared = self.cluster.members.iter().find(|it| it.name == member.view.name)?;
        let facts = member.facts().filter(|facts| !facts.is_guessed(ADVERTISE_PEER))?;
        let is_own = list::value(facts, "name").unwrap_or("default") == declared.name.as_str();
        (is_own && facts.binary.version.as_ref().is_some_and(super::is_supported)).then_some((declared, facts))
    }

    pub fn entry(&self, member: &SurveyedMember<'_>) -> Option<&'a ListedMember> {
        let voters = self.inventory.members.iter().filter_map(|view| view.etcd.known()).filter(|etcd| !etcd.is_learner);
        member.entry_in(&voters.max_by_key(|etcd| etcd.raft_index)?.members)
    }

    fn own_addresses(&self, name: &MemberName) -> impl Iterator<Item = &'a String> + use<'a> {
        self.inventory.addresses.get(name).into_iter().flat_map(|addresses| &addresses.own)
    }

    /// Whether the member has had another address than the declared one.
    pub fn has_former_address(&self, member: &SurveyedMember<'_>) -> bool {
        self.find(member)
            .is_some_and(|(declared, _)| self.own_addresses(&declared.name).any(|own| *own != declared.address))
    }

    /// Whether a URL on loopback is useless, because the members are on several hosts.
    pub fn is_unreachable(&self, url: &str) -> bool {
        host_of(url).is_some_and(list::is_loopback)
            && self.cluster.members.iter().filter(|it| !list::is_loopback(peer_host(it))).count() > 1
    }

    pub fn moved(&self, member: &SurveyedMember<'_>) -> Option<Move> {
        let (declared, facts) = self.find(member)?;
        let (urls, to) = (list::urls(facts, ADVERTISE_PEER), peer_host(declared));
        let from = urls.iter().find_map(|url| host_of(url)).filter(|_| !list::has_host(&urls, to))?;
        let is_new_address = from != declared.address && self.own_addresses(&declared.name).any(|own| own == from);
        let is_declared = declared.peer_url.is_some()
            || self.cluster.runtime.is_managed()
            || urls.iter().all(|url| self.is_unreachable(url))
            || self.entry(member).is_some_and(|entry| list::has_host(&entry.peer_urls, to));
        let moves = is_new_address || (is_declared && list::value(facts, ADVERTISE_PEER).is_some());
        moves.then(|| Move { from: from.to_owned(), to: to.to_owned(), is_new_address })
    }

    /// Whether the member is out of the cluster, because its host no longer has the address in its options.
    pub fn is_stranded(&self, member: &SurveyedMember<'_>) -> bool {
        let has_moved = self.inventory.addresses.get(&member.view.name).is_some_and(|it| it.has_host_moved)
            || member.host().is_some_and(|host| host.crash == Some(Crash::AddressMissing));
        let has_leader = member.etcd().is_some_and(|etcd| etcd.leader.is_some());
        has_moved && !has_leader && self.moved(member).is_some()
    }

    /// Returns the URL attributes of the member's block that still have an earlier `address`.
    pub fn outdated_attributes(&self, declared: &Member) -> Vec<&'static str> {
        let is_former =
            |host: &str| host != declared.address && self.own_addresses(&declared.name).any(|own| own == host);
        let attributes = [("client_url", &declared.client_url), ("peer_url", &declared.peer_url)];
        attributes
            .into_iter()
            .filter(|(_, url)| url.as_deref().and_then(host_of).is_some_and(is_former))
            .map(|(name, _)| name)
            .collect()
    }

    /// Returns the options that move the member.
    pub(super) fn options(&self, member: &SurveyedMember<'_>) -> Options {
        let mut options = Options::new();
        let (Some(Move { from, to, is_new_address }), Some((declared, facts))) =
            (self.moved(member), self.find(member))
        else {
            return options;
        };
        let has_own_network = facts.container.as_ref().is_some_and(|container| container.ports.is_some());
        let mut replace = |option: &str, new: &str| {
            let new =
                if option.starts_with("listen-") && (has_own_network || !list::is_ip(new)) { ANY_ADDRESS } else { new };
            list::change(&mut options, facts, option, |url| {
                let is_old = host_of(url).is_some_and(|host| list::is_same_host(host, &from));
                vec![list::with_host(url, new).filter(|_| is_old).unwrap_or_else(|| url.to_owned())]
            });
        };
        [ADVERTISE_PEER, LISTEN_PEER].into_iter().for_each(|option| replace(option, &to));
        let address = declared.address.trim_matches(['[', ']']);
        let for_clients = declared.client_url.as_deref().and_then(host_of).unwrap_or(address);
        if is_new_address || (for_clients == to && !list::is_loopback(&from)) {
            replace(ADVERTISE_CLIENT, for_clients);
            [LISTEN_CLIENT, LISTEN_HTTP, "listen-metrics-urls"]
                .into_iter()
                .for_each(|option| replace(option, &self.listen_host(member)));
        }
        options
    }

    /// The address at which a moved member serves clients, if it did so at the old one.
    pub fn listen_host(&self, member: &SurveyedMember<'_>) -> String {
        let Some((Move { to, is_new_address, .. }, (declared, _))) = self.moved(member).zip(self.find(member)) else {
            return String::new();
        };
        if is_new_address { declared.address.trim_matches(['[', ']']).to_owned() } else { to }
    }

    /// Returns the peer URLs of the member's options, if they are the ones that the member list should have.
    pub fn right_urls(&self, member: &SurveyedMember<'_>) -> Option<Vec<String>> {
        let (declared, facts) = self.find(member)?;
        let (urls, listeners) = (list::urls(facts, ADVERTISE_PEER), list::urls(facts, LISTEN_PEER));
        let is_served = |url: &String| {
            let host = host_of(url).filter(|host| list::is_ip(host));
            let has_address = |own: &str| {
                host.is_none_or(|host| list::is_same_host(own, host)) || [ANY_ADDRESS, "::", ""].contains(&own)
            };
            listeners
                .iter()
                .any(|own| scheme_and_port(own) == scheme_and_port(url) && host_of(own).is_some_and(has_address))
        };
        let is_loopback = |url: &String| host_of(url).is_some_and(list::is_loopback);
        let is_listed_on_loopback = self.entry(member).is_some_and(|entry| entry.peer_urls.iter().all(is_loopback));
        let is_right =
            list::has_host(&urls, peer_host(declared)) || (is_listed_on_loopback && !urls.iter().any(is_loopback));
        (list::value(facts, ADVERTISE_PEER).is_some() && is_right && urls.iter().all(is_served)).then_some(urls)
    }

    /// Returns the change that gives the member list the URLs of the member's options.
    pub fn correction(&self, member: &SurveyedMember<'_>) -> Option<PeerUrlChange> {
        let (entry, to) =
            (self.entry(member).filter(|entry| !entry.is_learner && !entry.name.is_empty())?, self.right_urls(member)?);
        let is_own = member.etcd().is_some() || member.facts()?.data_dir.member_id.is_none_or(|id| id == entry.id);
        let has_data = member.facts()?.data_dir.has_member;
        (is_own && has_data && !list::are_same(&entry.peer_urls, &to)).then(|| PeerUrlChange {
            id: entry.id,
            from: entry.peer_urls.clone(),
            to,
        })
    }
}
