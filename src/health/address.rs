//! Compares each member's address in the spec, in its options and in the member list.

use serde::{Deserialize, Serialize};

use crate::facts::inventory::{HostAddresses, Inventory, ListedMember, MemberFacts};
use crate::facts::settings::KeptSettings;
use crate::facts::survey::SurveyedMember;
use crate::facts::url_list::{
    self, ADVERTISE_CLIENT, ADVERTISE_PEER, ANY_ADDRESS, LISTEN_CLIENT, LISTEN_HTTP, LISTEN_PEER, Options,
};
use crate::facts::urls::{host_of, scheme_and_port};
use crate::health::member::facts;
use crate::health::{Judged, NotMade, one};
use crate::knowledge::Crash;
use crate::spec::model::{Cluster, Member, SettingsPolicy};
use crate::units::{MemberId, MemberName, Minor, Problem, Version};

/// Whether the spec lets quorate edit the members' options.
pub(crate) fn may_edit(cluster: &Cluster) -> bool {
    cluster.runtime.is_managed() || cluster.rollout.settings == SettingsPolicy::Rewrite
}

/// Older versions are left alone, because no test covers their listeners.
pub(crate) fn can_change_urls(version: &Version) -> bool {
    version.minor() >= Minor::new(3, 4)
}

/// The host in a member's peer URL, and the other one that the spec has.
pub(crate) struct Mismatch {
    pub live: String,
    pub declared: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PeerUrlChange {
    pub(crate) id: MemberId,
    /// Empty if no member reports its list.
    pub(crate) from: Vec<String>,
    pub(crate) to: Vec<String>,
}

/// A member whose options have another address than the spec.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Move {
    pub from: String,
    pub to: String,
    /// `from` used to be its `address`. Otherwise the spec may always have differed.
    pub is_new_address: bool,
}

/// A member of the spec, and what its host has of it.
struct Located<'a, 's> {
    declared: &'a Member,
    facts: &'s MemberFacts,
}

/// The members of one cluster, with what is known of their addresses.
#[derive(Clone, Copy)]
pub(crate) struct Locator<'a> {
    pub cluster: &'a Cluster,
    pub inventory: &'a Inventory,
}

pub(crate) fn peer_host(member: &Member) -> &str {
    member.peer_url.as_deref().and_then(host_of).unwrap_or(member.address.trim_matches(['[', ']']))
}

impl<'a> Locator<'a> {
    pub(crate) fn declared(&self, member: &SurveyedMember<'_>) -> Option<&'a Member> {
        self.cluster.members.iter().find(|declared| declared.name == member.view.name)
    }

    /// Returns `None` unless the host has this member, as far as its name and version show.
    fn find<'s>(&self, member: &SurveyedMember<'s>) -> Option<Located<'a, 's>> {
        let declared = self.declared(member)?;
        let facts = member.facts().filter(|facts| !facts.is_guessed(ADVERTISE_PEER))?;
        let is_own = url_list::value(facts, "name").unwrap_or("default") == declared.name.as_str();
        (is_own && facts.binary.version.as_ref().is_some_and(can_change_urls)).then_some(Located { declared, facts })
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
        self.find(member).is_some_and(|Located { declared, .. }| {
            self.own_addresses(&declared.name).any(|own| *own != declared.address)
        })
    }

    /// Whether a URL on loopback is useless, because the members are on several hosts.
    pub fn is_unreachable(&self, url: &str) -> bool {
        host_of(url).is_some_and(url_list::is_loopback)
            && self.cluster.members.iter().filter(|member| !url_list::is_loopback(peer_host(member))).count() > 1
    }

    /// Returns `None` if the member's peer URL has the host that the spec has.
    pub fn mismatch(&self, member: &SurveyedMember<'_>) -> Option<Mismatch> {
        // The address of a member of a StatefulSet only names its pod.
        if member.view.pod.is_some() {
            return None;
        }
        let Located { declared, facts } = self.find(member)?;
        let urls = url_list::urls(facts, ADVERTISE_PEER);
        let declared = peer_host(declared);
        let live = urls.iter().find_map(|url| host_of(url))?;
        if url_list::has_host(&urls, declared) {
            return None;
        }
        Some(Mismatch { live: live.to_owned(), declared: declared.to_owned() })
    }

    /// Returns the move that the spec asks for. An adopted member's `address` may be only the way to its host, so a
    /// mismatch alone is not enough to move it.
    pub fn moved(&self, member: &SurveyedMember<'_>) -> Option<Move> {
        let (Located { declared, facts }, Mismatch { live: from, declared: to }) =
            self.find(member).zip(self.mismatch(member))?;
        let was_address = self.own_addresses(&declared.name).any(|own| *own == from)
            || (declared.peer_url.is_none() && (self.has_lost(member, &from) || was_moved(member, &to, &from)));
        let is_new_address = from != declared.address && was_address;
        let is_declared = declared.peer_url.is_some()
            || self.cluster.runtime.is_managed()
            || url_list::urls(facts, ADVERTISE_PEER).iter().all(|url| self.is_unreachable(url))
            || self.entry(member).is_some_and(|entry| url_list::has_host(&entry.peer_urls, &to));
        // A restore by hand leaves loopback in the member list, from where it may have got into the spec.
        let is_to_loopback = url_list::is_loopback(&to) && !url_list::is_loopback(&from);
        let has_option = url_list::value(facts, ADVERTISE_PEER).is_some();
        (is_new_address || (is_declared && has_option && !is_to_loopback)).then_some(Move { from, to, is_new_address })
    }

    pub fn on_host(&self, member: &SurveyedMember<'_>) -> HostAddresses {
        self.inventory.addresses.get(&member.view.name).map(|addresses| addresses.on_host).unwrap_or_default()
    }

    /// Returns the change of address that the member list is to get: with the member's options, or after they were edited by hand.
    pub(crate) fn new_address(&self, member: &SurveyedMember<'_>) -> Option<Move> {
        self.moved(member).or_else(|| {
            let PeerUrlChange { from, to, .. } = self.correction(member)?;
            let old = from.iter().filter_map(|url| host_of(url)).find(|host| !url_list::is_loopback(host))?;
            let new = to.iter().find_map(|url| host_of(url))?;
            (!url_list::has_host(&to, old)).then(|| Move {
                from: old.to_owned(),
                to: new.to_owned(),
                is_new_address: true,
            })
        })
    }

    /// Whether the member is to listen at an address that its host no longer has. One that it only advertises may be
    /// that of a NAT.
    fn has_lost(&self, member: &SurveyedMember<'_>, address: &str) -> bool {
        let listens_there = |facts| url_list::has_host(&url_list::urls(facts, LISTEN_PEER), address);
        self.on_host(member) == HostAddresses::OnlyDeclared && member.facts().is_some_and(listens_there)
    }

    /// Whether the member is to move, and its host has the new address only.
    pub fn has_host_moved(&self, member: &SurveyedMember<'_>) -> bool {
        self.on_host(member) == HostAddresses::OnlyDeclared && self.moved(member).is_some()
    }

    /// Whether the member is out of the cluster, because its host no longer has the address in its options.
    pub fn is_stranded(&self, member: &SurveyedMember<'_>) -> bool {
        let has_moved = self.on_host(member) == HostAddresses::OnlyDeclared
            || member.host().is_some_and(|host| host.crash == Some(Crash::AddressMissing));
        let has_leader = member.etcd().is_some_and(|etcd| etcd.leader.is_some());
        has_moved && !has_leader && self.moved(member).is_some()
    }

    /// Whether an unused address counts as a difference. One on another interface is taken for that of a management network.
    pub fn may_mean_move(&self, member: &SurveyedMember<'_>) -> bool {
        may_edit(self.cluster) && self.on_host(member) == HostAddresses::BothOnOneInterface
    }

    pub(crate) fn compare_unused(&self, member: &SurveyedMember<'_>) -> Judged {
        if !self.may_mean_move(member) {
            return one(None);
        }
        one(self.unused_address(member))
    }

    /// Describes an `address` that the host has, and that the member neither uses nor is to move to.
    pub fn unused_address(&self, member: &SurveyedMember<'_>) -> Option<Problem> {
        let has_both =
            matches!(self.on_host(member), HostAddresses::BothOnOneInterface | HostAddresses::OnSeparateInterfaces);
        let Mismatch { live, declared } = self.mismatch(member)?;
        if !has_both || self.moved(member).is_some() {
            return None;
        }
        let url = url_list::urls(member.facts()?, ADVERTISE_PEER).into_iter().next()?;
        if url_list::is_loopback(&declared) {
            return None;
        }
        let new_url = url_list::with_host(&url, &declared)?;
        let observed = format!("{} uses {live}, not its address {declared}", member.view.name);
        let hint = format!(
            "to move it, set peer_url = \"{new_url}\" in its block. If the address is only for SSH, set peer_url = \"{url}\""
        );
        Some(Problem::new(format!("address = \"{declared}\""), observed).about("address").fix(hint))
    }

    /// Compares the member's entry in the member list with its options.
    pub(crate) fn compare_listed(&self, member: &SurveyedMember<'_>) -> Judged {
        let entry = self.entry(member).ok_or_else(|| NotMade::unknown("its entry in the member list is unknown"))?;
        let found = format!("the member list has {}", entry.peer_urls.join(", "));
        if !entry.peer_urls.is_empty() && entry.peer_urls.iter().all(|url| self.is_unreachable(url)) {
            return one(Some(Problem::new("a peer URL that the other hosts can reach", found)));
        }
        let facts = facts(member)?;
        if facts.is_guessed(ADVERTISE_PEER) {
            return Err(NotMade::unknown("its options are unknown"));
        }
        let own = url_list::value(facts, ADVERTISE_PEER).map(|_| url_list::urls(facts, ADVERTISE_PEER));
        let Some(own) = own.filter(|own| !url_list::are_same(own, &entry.peer_urls)) else { return Ok(Vec::new()) };
        let problem = Problem::new(format!("{}, as in its options", own.join(", ")), found);
        if self.correction(member).is_some() || self.moved(member).is_some() {
            return one(Some(problem));
        }
        one(Some(problem.fix(format!(
            "set `peer_url` to the right one and apply, or make the two equal with `etcdctl member update {}`",
            entry.id
        ))))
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
    pub fn options(&self, member: &SurveyedMember<'_>) -> Options {
        let mut options = Options::new();
        let (Some(Move { from, to, is_new_address }), Some(Located { declared, facts })) =
            (self.moved(member), self.find(member))
        else {
            return options;
        };
        let has_own_network = facts.container.as_ref().is_some_and(|container| container.ports.is_some());
        let mut replace = |option: &str, new: &str| {
            let new = if option.starts_with("listen-") && (has_own_network || !url_list::is_ip(new)) {
                ANY_ADDRESS
            } else {
                new
            };
            url_list::change(&mut options, facts, option, |url| {
                let is_old = host_of(url).is_some_and(|host| url_list::is_same_host(host, &from));
                let moved = if is_old { url_list::with_host(url, new) } else { None };
                vec![moved.unwrap_or_else(|| url.to_owned())]
            });
        };
        [ADVERTISE_PEER, LISTEN_PEER].into_iter().for_each(|option| replace(option, &to));
        let address = declared.address.trim_matches(['[', ']']);
        let for_clients = declared.client_url.as_deref().and_then(host_of).unwrap_or(address);
        // Local clients may rely on a loopback listener, so it stays when the peer URL leaves loopback.
        let leaves_loopback = url_list::is_loopback(&from) && !url_list::is_loopback(&to);
        if is_new_address || (for_clients == to && !leaves_loopback) {
            replace(ADVERTISE_CLIENT, for_clients);
            [LISTEN_CLIENT, LISTEN_HTTP, "listen-metrics-urls"]
                .into_iter()
                .for_each(|option| replace(option, &self.listen_host(member)));
        }
        options
    }

    /// The address at which a moved member serves clients, if it did so at the old one.
    pub fn listen_host(&self, member: &SurveyedMember<'_>) -> String {
        let Some((Move { to, is_new_address, .. }, Located { declared, .. })) =
            self.moved(member).zip(self.find(member))
        else {
            return String::new();
        };
        if is_new_address { declared.address.trim_matches(['[', ']']).to_owned() } else { to }
    }

    /// Returns the peer URLs of the member's options, if they are the ones that the member list should have.
    pub fn right_urls(&self, member: &SurveyedMember<'_>) -> Option<Vec<String>> {
        self.served_urls(member, peer_host(self.declared(member)?))
    }

    /// Returns the peer URLs of the member's options, if it listens at them, and they have this host or replace loopback.
    fn served_urls(&self, member: &SurveyedMember<'_>, expected_host: &str) -> Option<Vec<String>> {
        let facts = self.find(member)?.facts;
        let urls = url_list::urls(facts, ADVERTISE_PEER);
        let listeners = url_list::urls(facts, LISTEN_PEER);
        let is_served = |url: &String| {
            let host = host_of(url).filter(|host| url_list::is_ip(host));
            let has_address = |own: &str| {
                host.is_none_or(|host| url_list::is_same_host(own, host)) || [ANY_ADDRESS, "::", ""].contains(&own)
            };
            listeners
                .iter()
                .any(|own| scheme_and_port(own) == scheme_and_port(url) && host_of(own).is_some_and(has_address))
        };
        let is_loopback = |url: &String| host_of(url).is_some_and(url_list::is_loopback);
        let is_listed_on_loopback = self.entry(member).is_some_and(|entry| entry.peer_urls.iter().all(is_loopback));
        let is_right =
            url_list::has_host(&urls, expected_host) || (is_listed_on_loopback && !urls.iter().any(is_loopback));
        (url_list::value(facts, ADVERTISE_PEER).is_some() && is_right && urls.iter().all(is_served)).then_some(urls)
    }

    /// Returns the change that gives the member list the URLs of the member's options.
    pub fn correction(&self, member: &SurveyedMember<'_>) -> Option<PeerUrlChange> {
        self.correction_to(member, self.right_urls(member)?)
    }

    /// Like [`Self::correction`], for a member that stays at its former address until a later stage moves it.
    pub(crate) fn correction_before_move(&self, member: &SurveyedMember<'_>) -> Option<PeerUrlChange> {
        let pending = self.moved(member).filter(|moved| moved.is_new_address && !self.has_host_moved(member))?;
        self.correction_to(member, self.served_urls(member, &pending.from)?)
    }

    fn correction_to(&self, member: &SurveyedMember<'_>, to: Vec<String>) -> Option<PeerUrlChange> {
        let entry = self.entry(member).filter(|entry| !entry.is_learner && !entry.name.is_empty())?;
        let is_own = member.etcd().is_some() || member.facts()?.data_dir.member_id.is_none_or(|id| id == entry.id);
        let has_data = member.facts()?.data_dir.has_member;
        (is_own && has_data && !url_list::are_same(&entry.peer_urls, &to)).then(|| PeerUrlChange {
            id: entry.id,
            from: entry.peer_urls.clone(),
            to,
        })
    }
}

/// Whether a marker file on the member's host shows that a run has changed its URLs from one host to the other.
fn was_moved(member: &SurveyedMember<'_>, from: &str, to: &str) -> bool {
    let names =
        |line: &String, host: &str| line.contains(&format!("//{host}:")) || line.contains(&format!("//[{host}]:"));
    let is_move = |kept: &KeptSettings| {
        let hunks = || kept.edit.hunks.iter();
        let old = || hunks().flat_map(|hunk| &hunk.old);
        old().any(|line| names(line, from))
            && !old().any(|line| names(line, to))
            && hunks().flat_map(|hunk| &hunk.new).any(|line| names(line, to))
    };
    let records = member.host().into_iter().flat_map(|host| &host.kept_settings);
    records.filter(|kept| kept.member == member.view.name).any(is_move)
}
