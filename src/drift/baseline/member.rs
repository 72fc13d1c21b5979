//! One member's entry in the drift baseline.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::Outline;
use super::written::Written;
use crate::erased::{CollectMap as _, Order as _};
use crate::facts::inventory::{BOOTSTRAP_OPTIONS, MemberFacts};
use crate::facts::survey::SurveyedMember;
use crate::knowledge::Knowledge;
use crate::settings::is_as_declared;
use crate::spec::model::Cluster;
use crate::units::{Sha256, Timestamp, Version};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::drift) struct MemberBaseline {
    /// When this was first observed, in RFC 3339 format (UTC).
    pub seen_at: Timestamp,
    /// The digest of the unit file and its drop-ins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unit_sha256: Option<Sha256>,
    /// Those files, or the manifest. `None` if they could not be read, or only their digest was recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outline: Option<Outline>,
    /// The options that etcd knows, with their values.
    pub options: BTreeMap<String, String>,
    /// The environment of the process could not be read, so `options` lacks what is set there.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub environment_unread: bool,
    /// The version and digest of the running binary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub binary: Option<(Version, Sha256)>,
    /// The member's peer URLs in the cluster's member list.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub peer_urls: Vec<String>,
    /// It comes from a first observation, which no person has accepted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unreviewed: bool,
    /// The options that the spec has declared since. They are the spec's, and not accepted manual changes.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    declared: BTreeSet<String>,
}

impl MemberBaseline {
    /// Describes the member with the options in `facts`. What only its process shows is missing if it does not respond.
    pub fn observe(
        member: &SurveyedMember<'_>,
        facts: Option<&MemberFacts>,
        seen_at: Timestamp,
        knowledge: &Knowledge,
    ) -> Self {
        let unit_sha256 = member.host().and_then(|host| host.service()?.definition_sha256());
        let texts = member.host().map(|host| &host.vitals.definition);
        let texts = texts.filter(|texts| unit_sha256.is_some() && !texts.is_empty());
        Self {
            seen_at,
            unit_sha256,
            outline: texts.map(|texts| Outline::of(texts, knowledge)),
            options: facts.map(|facts| options_of(facts, knowledge)).unwrap_or_default(),
            environment_unread: facts.is_none_or(|facts| facts.environment_unread && facts.config_file.is_none()),
            binary: member.etcd().map(|etcd| etcd.server_version.clone()).zip(member.running_sha256()),
            peer_urls: peer_urls(member),
            is_unreviewed: true,
            declared: BTreeSet::new(),
        }
    }

    #[must_use]
    pub(super) fn accepted(self) -> Self {
        Self { is_unreviewed: false, ..self }
    }

    /// Whether a person has accepted that the member has this option, which then stays even in a cluster that quorate owns.
    pub fn keeps_option(&self, name: &str) -> bool {
        !self.is_unreviewed && self.options.contains_key(name) && !self.declared.contains(name)
    }

    pub(super) fn is_same(&self, other: &Self) -> bool {
        let without_timestamp = |one: &Self| Self { seen_at: Timestamp::EPOCH, ..one.clone() };
        without_timestamp(self) == without_timestamp(other)
    }

    /// Whether the unit or the manifest differs in more than etcd's options. Returns `None` if that is unknown.
    pub fn has_other_definition(&self, now: &Self) -> Option<bool> {
        let is_edited = self.unit_sha256? != now.unit_sha256?;
        Some(match (&self.outline, &now.outline) {
            (Some(then), Some(now)) => then != now || (is_edited && now.has_hidden_value()),
            _ => is_edited,
        })
    }

    /// Returns the entry with those differences of `now` that need no person's acceptance: what runs have written, what the spec
    /// declares, and what could not be observed before. `image` is the one that the member has now.
    pub(super) fn advanced(
        &self,
        now: &Self,
        written: Option<&Written>,
        cluster: &Cluster,
        image: Option<&str>,
    ) -> Self {
        if let Some(written) = written.filter(|written| written.is_created) {
            return written.inherited.taken_out_of(now.clone());
        }
        let mut next = self.clone();
        next.advance_options(now, written, cluster);
        if !self.is_unreviewed {
            next.declared.extend(cluster.settings.keys().cloned());
        }
        if self.unit_sha256.is_none() || (self.outline.is_none() && self.unit_sha256 == now.unit_sha256) {
            next.unit_sha256 = now.unit_sha256;
            next.outline.clone_from(&now.outline);
        }
        if let (Some(written), Some(accepted), Some(current)) = (written, &next.outline, &now.outline) {
            let may_add = |path: &str, line: &str| written.adds_line(path, line, image);
            let merged = accepted.merged(current, may_add, |path, line| written.removes_line(path, line));
            if merged == *current && written.edits_files() {
                next.unit_sha256 = now.unit_sha256;
            }
            next.outline = Some(merged);
        }
        if let Some((version, sha256)) = &now.binary {
            let is_installed = written.is_some_and(|written| written.binaries.contains(sha256));
            // The version has a check of its own. Until the options are accepted, this shows that they are of another one.
            let has_other_version = self.binary.as_ref().is_none_or(|(then, _)| then != version);
            if is_installed || (has_other_version && next.options == now.options) {
                next.binary.clone_from(&now.binary);
            }
        }
        if !now.peer_urls.is_empty() && (self.peer_urls.is_empty() || written.is_some_and(|it| it.has_new_peer_urls)) {
            next.peer_urls.clone_from(&now.peer_urls);
        }
        next
    }

    fn advance_options(&mut self, now: &Self, written: Option<&Written>, cluster: &Cluster) {
        // A member always has some options, so none means that they were not observed.
        if now.options.is_empty() {
            return;
        }
        if self.options.is_empty() {
            self.options.clone_from(&now.options);
            self.environment_unread = now.environment_unread;
            return;
        }
        let value = |name: &str| now.options.get(name).cloned();
        let by_runs = written.into_iter().flat_map(|written| &written.options);
        let by_runs = by_runs.filter(|(name, values)| values.contains(&value(name))).map(|(name, _)| name);
        let by_spec =
            cluster.settings.iter().filter(|(name, declared)| is_as_declared(name, value(name).as_deref(), declared));
        for name in by_runs.chain(by_spec.map(|(name, _)| name)) {
            self.set_option(name, value(name));
        }
    }

    pub(super) fn set_option(&mut self, name: &str, value: Option<String>) {
        match value {
            Some(value) => self.options.insert(name.to_owned(), value),
            None => self.options.remove(name),
        };
    }
}

pub(super) fn options_of(facts: &MemberFacts, knowledge: &Knowledge) -> BTreeMap<String, String> {
    let is_known = |name: &str| knowledge.flag(name).is_some() && !facts.is_guessed(name);
    // A membership change updates the bootstrap options without a restart, so only their configured values count.
    let next = facts.next_start.as_ref().filter(|next| !next.options.is_empty());
    let configured = next.map_or(&facts.options, |next| &next.options);
    let is_bootstrap = |name: &str| BOOTSTRAP_OPTIONS.contains(&name);
    let running = facts.options.iter().filter(|option| !is_bootstrap(&option.name));
    let options = running.chain(configured.iter().filter(|option| is_bootstrap(&option.name)));
    let options = options.filter(|option| option.effective && is_known(&option.name));
    options.map(|option| (option.name.clone(), option.value.clone())).collect_map()
}

fn peer_urls(member: &SurveyedMember<'_>) -> Vec<String> {
    let listed = member.etcd().and_then(|etcd| etcd.members.iter().find(|listed| listed.id == etcd.member_id));
    let mut urls = listed.map(|listed| listed.peer_urls.clone()).unwrap_or_default();
    urls.order();
    urls
}
