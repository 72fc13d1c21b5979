//! Derives a new member of an adopted cluster from the existing ones.

use std::borrow::Cow;
use std::collections::BTreeMap;

use super::own_words::{Derived, OwnWords};
use crate::diff::tls;
use crate::facts::inventory::{Inventory, ListedMember, MemberFacts};
use crate::facts::redaction::StorableText;
use crate::facts::settings::SettingsKind;
use crate::facts::survey::{MemberState, Survey};
use crate::facts::url_list::with_host;
use crate::facts::urls::host_of;
use crate::health::exposure::version_of;
use crate::health::missing_parts::has_all_options;
use crate::knowledge::Knowledge;
use crate::site::UnitTemplate;
use crate::spec::model::{Cluster, Member};
use crate::units::Version;

/// The options that a new member gets from its own block, or must not have.
const NOT_COPIED: [&str; 11] = [
    "name",
    "data-dir",
    "config-file",
    "force-new-cluster",
    "listen-client-urls",
    "advertise-client-urls",
    "listen-peer-urls",
    "initial-advertise-peer-urls",
    "initial-cluster",
    "initial-cluster-state",
    "initial-cluster-token",
];

/// The existing member that a new one is derived from.
#[derive(Clone, Copy)]
pub struct Model<'a> {
    pub declared: &'a Member,
    pub facts: &'a MemberFacts,
    pub version: &'a Version,
    /// Its entry in the member list, if it responds.
    listed: Option<&'a ListedMember>,
    user: &'a str,
    /// A second member, which shows what differs between members.
    pub other: Option<&'a MemberFacts>,
    words: OwnWords<'a>,
    words_of_other: OwnWords<'a>,
    words_of_new: OwnWords<'a>,
}

impl<'a> Model<'a> {
    /// Returns the first serving member. If none is serving, as in a recovery, returns the first one that has data.
    pub fn find(cluster: &'a Cluster, survey: &Survey<'a>, new: &'a Member) -> Option<Self> {
        let words_of_new = OwnWords::of(new, survey.member(&new.name));
        let mut models = cluster.members.iter().filter_map(|declared| {
            let member = survey.member(&declared.name)?;
            let facts = member.facts()?;
            let etcd = member.etcd();
            let is_model = match etcd {
                Some(etcd) => !survey.is_in_other_cluster(etcd),
                None => facts.data_dir.has_member && !survey.any_serving(),
            };
            let host = member.host()?;
            // The owner of the data may be a number that has no account.
            let account = host.unit.as_ref().map(|_| host.vitals.account.as_deref().unwrap_or("root"));
            let user = member.own_process().map(|process| process.user.as_str()).or(account);
            let words = OwnWords::of(declared, Some(member));
            (is_model && has_all_options(member)).then_some(Self {
                declared,
                facts,
                version: version_of(member)?,
                listed: etcd.and_then(|etcd| member.entry_in(&etcd.members)),
                user: user.unwrap_or(&facts.data_dir.owner),
                other: None,
                words,
                words_of_other: words,
                words_of_new,
            })
        });
        let first = models.next()?;
        Some(match models.next() {
            Some(second) => Self { other: Some(second.facts), words_of_other: second.words, ..first },
            None => first,
        })
    }

    /// Replaces the words that stand for this member with those of the new one.
    pub fn substitute(&self, text: &str) -> String {
        self.words.replace_all(text, self.words_of_new).value
    }

    /// Returns the new member's value of an option. Returns `None` if the members differ in it, and no rule explains how. A value
    /// that they share is copied as it is, even if it happens to contain a member's name.
    pub fn derive(&self, option: &str, value: &str) -> Option<Derived> {
        let of_other = self.other.and_then(|other| match option {
            "data-dir" => Some(&other.data_dir.path),
            option => other.option(option).map(|set| &set.value),
        });
        match of_other {
            Some(text) => self.words.replace_like(value, self.words_of_new, (self.words_of_other, text)),
            None => Some(self.words.replace_all(value, self.words_of_new)),
        }
    }

    fn adapt(&self, option: &str, value: &str) -> String {
        self.derive(option, value).map_or_else(|| self.substitute(value), |derived| derived.value)
    }
}

/// Returns a spec under which quorate would create `new` like the existing members: with their account, paths, ports
/// and options. Returns `None` if the spec itself does, or if an adopted member keeps the service that its host has.
pub(crate) fn derived_cluster(
    cluster: &Cluster,
    inventory: &Inventory,
    new: &Member,
    knowledge: &Knowledge,
) -> Option<Cluster> {
    let survey = Survey::from_inventory(inventory);
    // A member joins with as much TLS as the others have, and then gets the rest with them.
    let cluster = &super::unlisted::with_sources(cluster, inventory);
    let reached = tls::as_far_as_reached(cluster, &survey);
    let lacks_tls = matches!(reached, Cow::Owned(_));
    let cluster = reached.as_ref();
    let new = cluster.present_member(&new.name)?;
    if cluster.runtime.is_managed() {
        return lacks_tls.then(|| Cluster { members: vec![new.clone()], ..cluster.clone() });
    }
    if !matches!(survey.member(&new.name)?.status, MemberState::Absent { .. }) {
        return None;
    }
    let model = Model::find(cluster, &survey, new)?;
    let Model { facts, version, listed, user, .. } = model;
    // The new host is checked before it has a container, so paths must be the host's.
    let container = facts.container.as_ref().filter(|container| container.file_kind.starts_container());
    let on_host =
        |value: &str| container.map_or(value.to_owned(), |container| super::trial::with_host_paths(value, container));
    let mut settings = BTreeMap::new();
    for (name, value) in flags(facts, version, knowledge) {
        if !NOT_COPIED.contains(&name) && !name.starts_with("discovery") {
            settings.insert(name.to_owned(), on_host(&model.adapt(name, value)));
        }
    }
    for (name, own_url) in [("listen-client-urls", &new.client_url), ("listen-peer-urls", &new.peer_url)] {
        let urls = facts.option(name).map(|urls| replace_word(&urls.value, &model.declared.address, &new.address));
        let urls = urls.filter(|urls| own_url.is_none() && urls.split(',').all(|url| can_listen(url, new)));
        settings.extend(urls.map(|urls| (name.to_owned(), urls)));
    }
    settings.extend(cluster.settings.iter().map(|(name, value)| (name.clone(), on_host(value))));
    settings.extend(new.paths.clone());

    let url = |listed: Option<&Vec<String>>, option: &str| {
        let configured = || facts.option(option)?.value.split(',').next();
        with_host(listed.and_then(|urls| urls.first()).map(String::as_str).or_else(configured)?, &new.address)
    };
    let client_url = || url(listed.map(|entry| &entry.client_urls), "advertise-client-urls");
    let peer_url = || url(listed.map(|entry| &entry.peer_urls), "initial-advertise-peer-urls");
    let member = Member {
        client_url: new.client_url.clone().or_else(client_url),
        peer_url: new.peer_url.clone().or_else(peer_url),
        data_dir: new.data_dir.clone().or(Some(model.adapt("data-dir", &facts.data_dir.path))),
        ..new.clone()
    };
    let runtime = cluster.runtime.creating_like(&facts.binary.path, user)?;
    Some(Cluster { members: vec![member], runtime, settings, ..cluster.clone() })
}

/// Returns the member's manifest as the model for that of a new static pod, unless it may contain a secret.
pub(super) fn manifest_template(facts: &MemberFacts) -> Option<UnitTemplate> {
    let file = facts.files.iter().find(|file| file.kind == SettingsKind::Manifest)?;
    let public: Vec<&str> = facts.public_values().collect();
    let StorableText::Complete(text) = StorableText::of(&file.text, &public) else { return None };
    Some(UnitTemplate { name: file.path.clone(), text })
}

/// Returns the member's effective options that `version` accepts as flags, wherever they are set.
pub fn flags<'f>(facts: &'f MemberFacts, version: &Version, knowledge: &Knowledge) -> Vec<(&'f str, &'f str)> {
    let set = facts.options.iter().filter(|option| option.effective && !option.value.is_empty());
    let known = set.filter(|option| knowledge.has_flag(&option.name, version));
    known.map(|option| (option.name.as_str(), option.value.as_str())).collect()
}

/// Returns whether the new member's host can bind to the URL, which is not so if it has another of the model's addresses.
fn can_listen(url: &str, new: &Member) -> bool {
    let Some(host) = host_of(url) else { return false };
    let is_local = |ip: std::net::IpAddr| ip.is_loopback() || ip.is_unspecified() || host == new.address;
    host == "localhost" || host.parse().is_ok_and(is_local)
}

/// Replaces `old` where it is not part of a longer word or number.
pub fn replace_word(text: &str, old: &str, new: &str) -> String {
    replace_whole(text, old, new, char::is_alphanumeric)
}

/// Replaces `old` where no letter or digit precedes it, and no character that `continues` it follows.
pub fn replace_whole(text: &str, old: &str, new: &str, continues: fn(char) -> bool) -> String {
    let mut replaced = String::new();
    let mut from = 0;
    for (start, _) in text.match_indices(old) {
        let end = start + old.len();
        if !text[..start].ends_with(char::is_alphanumeric) && !text[end..].starts_with(continues) {
            replaced.extend([&text[from..start], new]);
            from = end;
        }
    }
    replaced + &text[from..]
}
