//! The drift baseline: what each member was started with when that was last accepted, which happens at the end of a
//! run, on an `apply` with no changes, or on the very first check. A spec declares few options and nothing about an
//! adopted unit, so other manual changes are detected by comparing with this baseline.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::drift::{Check, Input};
use crate::erased::{CollectMap as _, Order as _};
use crate::facts::identity::{BranchBasis, Identification, IdentityRecord};
use crate::facts::inventory::{Addresses, BOOTSTRAP_OPTIONS, Inventory, MemberFacts, OptionSource};
use crate::facts::profile::Profile;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::facts::url_list;
use crate::health::causes::{FailedCommand, healthy_profile};
use crate::health::identity::forks::is_at_declared_addresses;
use crate::health::{Judged, NotMade, one};
use crate::knowledge::Knowledge;
use crate::spec::model::{Cluster, Connection, DriftPolicy, Member};
use crate::units::{ClusterId, ClusterName, ConstFix, MemberName, Problem, Sha256, Timestamp, Version, const_fix};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Baseline {
    members: BTreeMap<MemberName, MemberBaseline>,
    /// The latest run at the time the baseline was accepted. The baseline includes that run's changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    after_run: Option<String>,
    /// Each declared address that a member's peer URL has had. None is dropped, because a rollback may bring one back.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    addresses: BTreeMap<MemberName, BTreeSet<String>>,
    /// The ID that the members last agreed on, by which a renamed cluster is recognized.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) cluster_id: Option<ClusterId>,
    /// Where those members were declared. An ID is not enough, because clusters in separate networks can have the same.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    places: BTreeSet<Sha256>,
    /// The ID that the members have now, if the state has that cluster under another name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) claimed_id: Option<ClusterId>,
    /// The cluster's names before `state mv`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) former_names: BTreeSet<ClusterName>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) identity: Option<IdentityRecord>,
    /// The cluster's other branches. A fork stays on record, even if the other side can no longer be reached.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) other_branches: Vec<IdentityRecord>,
    /// The run that may have changed the members' files, until the store has a record of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) setup_changed_by: Option<String>,
    /// False in the baseline of an earlier release, from which the identity has yet to be derived.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) tracks_identity: bool,
    /// Each member's profile when it was last healthy.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) healthy: BTreeMap<MemberName, Profile>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) failed: Option<FailedCommand>,
    /// It has replaced one that could not be read. No person has accepted `members` since, so they may have manual changes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) was_damaged: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct MemberBaseline {
    /// When this was first observed, in RFC 3339 format (UTC).
    pub(super) seen_at: Timestamp,
    /// The digest of the unit file and its drop-ins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) unit_sha256: Option<Sha256>,
    /// The options that etcd knows, with their values.
    options: BTreeMap<String, String>,
    /// The environment of the process could not be read, so `options` lacks what is set there.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    environment_unread: bool,
    /// The version and digest of the running binary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    binary: Option<(Version, Sha256)>,
    /// The member's peer URLs in the cluster's member list.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    peer_urls: Vec<String>,
}

impl MemberBaseline {
    /// Returns `None` unless the member responds, because half of the facts would be unknown.
    fn observe(member: &SurveyedMember<'_>, seen_at: Timestamp, knowledge: &Knowledge) -> Option<Self> {
        let facts = member.facts();
        let etcd = member.etcd()?;
        let service = member.host().and_then(|host| host.service());
        Some(Self {
            seen_at,
            unit_sha256: service.and_then(|service| service.definition_sha256()),
            options: facts.map(|facts| options_of(facts, knowledge)).unwrap_or_default(),
            environment_unread: facts.is_none_or(|facts| facts.environment_unread && facts.config_file.is_none()),
            binary: member.running_sha256().map(|sha256| (etcd.server_version.clone(), sha256)),
            peer_urls: peer_urls(member),
        })
    }

    fn is_same(&self, other: &Self) -> bool {
        let without_timestamp = |one: &Self| Self { seen_at: Timestamp::EPOCH, ..one.clone() };
        without_timestamp(self) == without_timestamp(other)
    }
}

/// Returns a digest of how each member is reached, which is the same in every checkout of the spec.
fn places(cluster: &Cluster) -> BTreeSet<Sha256> {
    let place = |member: &Member| {
        let ssh = match &member.connection {
            Connection::Ssh(ssh) => {
                Some((&ssh.destination, ssh.port, ssh.config_file.as_ref().and_then(|it| it.file_name()?.to_str())))
            }
            Connection::Local { .. } => None,
        };
        // Strings and numbers always serialize.
        Sha256::of(&serde_json::to_vec(&(ssh, &member.address, &member.client_url)).unwrap_or_default())
    };
    cluster.members.iter().map(place).collect()
}

fn options_of(facts: &MemberFacts, knowledge: &Knowledge) -> BTreeMap<String, String> {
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

impl Baseline {
    /// Reads a stored baseline. A damaged one is not taken for a missing one, which the next observation would silently replace.
    pub(crate) fn parse(text: &[u8]) -> Self {
        serde_json::from_slice(text).unwrap_or_else(|_| Self::damaged())
    }

    /// The identity record comes back from the hosts and the backups, as in a fresh checkout.
    pub(crate) fn damaged() -> Self {
        Self { was_damaged: true, tracks_identity: true, ..Self::default() }
    }

    pub(crate) fn remember_healthy(&mut self, inventory: &Inventory) {
        let survey = Survey::from_inventory(inventory);
        let mut are_all_healthy = true;
        for member in &survey.members {
            match healthy_profile(&survey, member) {
                // Its next start would differ from the one that has worked.
                Some(_)
                    if member.binary_was_replaced()
                        || member.facts().is_none_or(|facts| facts.restart.config_is_newer) => {}
                Some(profile) => self.healthy.entry(member.view.name.clone()).or_default().update(profile),
                None => are_all_healthy = false,
            }
        }
        self.failed.take_if(|failed| are_all_healthy && !failed.left_healthy);
    }

    /// Returns each member with the peer URL that it had.
    pub(crate) fn last_seen(&self) -> Vec<(MemberName, String)> {
        self.members.iter().filter_map(|(name, it)| Some((name.clone(), it.peer_urls.first()?.clone()))).collect()
    }

    pub(crate) fn addresses(&self) -> BTreeMap<MemberName, Addresses> {
        self.addresses
            .iter()
            .map(|(name, own)| (name.clone(), Addresses { own: own.clone(), ..Addresses::default() }))
            .collect_map()
    }

    /// Records the declared addresses that are in the members' peer URLs.
    pub(crate) fn with_addresses(mut self, cluster: &Cluster, inventory: &Inventory) -> Self {
        for member in &cluster.members {
            let facts = inventory.member(&member.name).and_then(|view| view.host.known()?.member.as_ref());
            let accepted = || self.members.get(&member.name).map(|it| it.peer_urls.clone()).unwrap_or_default();
            if url_list::has_host(
                &facts.map_or_else(accepted, |facts| url_list::urls(facts, url_list::ADVERTISE_PEER)),
                &member.address,
            ) {
                self.addresses.entry(member.name.clone()).or_default().insert(member.address.clone());
            }
        }
        self
    }

    /// Returns a baseline of the current observation. Members that cannot be observed keep their old entries.
    pub fn renewed(&self, inventory: &Inventory, knowledge: &Knowledge) -> Self {
        let survey = Survey::from_inventory(inventory);
        let observed = survey.members.iter().filter_map(|member| {
            let now = MemberBaseline::observe(member, inventory.taken_at, knowledge)?;
            // Keep the time at which this state was first observed.
            let before = self.members.get(&member.view.name).filter(|before| before.is_same(&now));
            Some((member.view.name.clone(), before.cloned().unwrap_or(now)))
        });
        let mut members = self.members.clone();
        members.extend(observed);
        Self { members, ..self.clone() }
    }

    /// Records that the baseline was accepted after `run`.
    #[must_use]
    pub fn after(self, run: Option<String>) -> Self {
        Self { after_run: run.or(self.after_run), ..self }
    }

    /// Records that `cluster` has this ID.
    pub(crate) fn identifying(self, cluster: &Cluster, id: ClusterId) -> Self {
        Self { cluster_id: Some(id), claimed_id: None, places: places(cluster), ..self }
    }

    /// Returns whether a member of `cluster` is declared where one of these members was, or `None` if that is unknown.
    pub(crate) fn is_at(&self, cluster: &Cluster) -> Option<bool> {
        (!self.places.is_empty()).then(|| !self.places.is_disjoint(&places(cluster)))
    }

    /// Adds what an observation has found. Another command may have stored a newer record meanwhile.
    pub(crate) fn with_identity(mut self, found: &Identification) -> Self {
        self.tracks_identity |= found.record.is_some();
        let Some(mut record) = found.record.clone() else { return self };
        // A copy that has not served yet may never be built, as after a dry run.
        let is_only_planned = record.is_copy() && record.position.is_none();
        if !found.is_confirmed() || found.branch_basis == BranchBasis::Undecided || is_only_planned {
            return self;
        }
        if let Some(stored) = self.identity.as_ref().filter(|stored| record.is_same_cluster(stored)) {
            record.merge(stored);
        }
        self.identity = Some(record);
        self.other_branches.clone_from(&found.other_branches);
        self
    }

    /// Returns the record for a command that observes nothing. In a shared state, the other side of a fork may have written last.
    pub(crate) fn into_record(self, cluster: &Cluster) -> Option<IdentityRecord> {
        let last = self.identity?;
        if cluster.shared_state.is_none() || is_at_declared_addresses(cluster, &last) {
            return Some(last);
        }
        let mut rivals = self.other_branches.into_iter().filter(|other| other.has_served_beside(&last));
        let declared = rivals.rfind(|other| is_at_declared_addresses(cluster, other));
        Some(declared.unwrap_or(last))
    }

    /// Forgets which cluster this is, because a new one takes its name.
    pub(crate) fn without_identity(self) -> Self {
        Self { identity: None, other_branches: Vec::new(), tracks_identity: true, cluster_id: None, ..self }
    }

    pub(crate) fn claiming(self, claimed_id: Option<ClusterId>) -> Self {
        Self { claimed_id, ..self }
    }

    pub(crate) fn follows_a_run(&self) -> bool {
        self.after_run.is_some()
    }

    /// Returns whether the baseline was accepted after `run`.
    pub fn is_after_run(&self, run: &str) -> bool {
        self.after_run.as_deref() == Some(run)
    }

    /// Adds entries for new members only. Existing entries stay, because their current state has not been accepted.
    pub fn with_new_members(&self, inventory: &Inventory, knowledge: &Knowledge) -> Self {
        let mut next = Self::default().renewed(inventory, knowledge);
        next.members.extend(self.members.clone());
        Self { members: next.members, ..self.clone() }
    }

    /// Whether the member's next start may use a unit or options that are not those of the baseline. The options of a running
    /// member are in effect already.
    pub(crate) fn has_pending_edit(
        &self,
        member: &SurveyedMember<'_>,
        policy: &DriftPolicy,
        knowledge: &Knowledge,
    ) -> bool {
        let is_checked = |check: Check| !policy.ignore.contains(check.name());
        if self.was_damaged && (is_checked(Check::UnitUnchanged) || is_checked(Check::OptionsUnchanged)) {
            return true;
        }
        let Some(before) = self.members.get(&member.view.name) else { return false };
        let unit = member.host().and_then(|host| host.unit.as_ref()?.sha256);
        let has_other_unit = before.unit_sha256.zip(unit).is_some_and(|(then, now)| then != now);
        let has_other_options = |facts: &MemberFacts| {
            let mut then = before.options.clone();
            then.retain(|name, _| !facts.is_guessed(name));
            !member.has_process() && !before.environment_unread && then != options_of(facts, knowledge)
        };
        (has_other_unit && is_checked(Check::UnitUnchanged))
            || (member.facts().is_some_and(has_other_options) && is_checked(Check::OptionsUnchanged))
    }

    /// Returns the members whose entries differ in `next`.
    pub fn changed<'a>(&'a self, next: &'a Self) -> impl Iterator<Item = &'a MemberName> {
        let differs = |(name, before): (&'a MemberName, &MemberBaseline)| {
            next.members.get(name).is_some_and(|now| !now.is_same(before)).then_some(name)
        };
        self.members.iter().filter_map(differs)
    }
}

pub(super) const REVERT_OR_ACCEPT_HINT: ConstFix =
    const_fix!("revert the change, or run ", quorate!("apply"), " to accept it if it is intended");

pub(super) fn known<'a>(input: &'a Input<'_>, member: &SurveyedMember<'_>) -> Result<&'a MemberBaseline, NotMade> {
    if input.memory.has_damaged_baseline() {
        return Err(NotMade::unknown("the baseline is damaged"));
    }
    let as_left = input.memory.as_left.as_ref().and_then(|as_left| as_left.members.get(&member.view.name));
    as_left.ok_or_else(|| match input.memory.last_run {
        Ok(_) => NotMade::unknown("no baseline has been recorded yet"),
        Err(_) => NotMade::unknown("the state, which has its baseline, cannot be read"),
    })
}

/// Compares the running binary's digest with the baseline, to detect another build of the same version.
pub fn binary(input: &Input<'_>, member: &SurveyedMember<'_>) -> Option<Vec<Problem>> {
    let before = known(input, member).ok()?;
    let (version, old) = before.binary.as_ref()?;
    let now = member.running_sha256()?;
    if member.etcd().is_none_or(|etcd| etcd.server_version != *version) {
        return None;
    }
    let declared = || format!("etcd {version} as of {}, sha256 {}", before.seen_at.whole_second(), old.short());
    let found = (*old != now).then(|| Problem::new(declared(), format!("the process runs sha256 {}", now.short())));
    Some(found.into_iter().collect())
}

pub fn check_peer_urls(input: &Input<'_>, member: &SurveyedMember<'_>) -> Judged {
    crate::health::member::etcd(member)?;
    let before = known(input, member)?;
    let now = peer_urls(member);
    if before.peer_urls.is_empty() || now.is_empty() {
        return Err(NotMade::unknown("its peer URLs are unknown"));
    }
    one((before.peer_urls != now).then(|| {
        let declared = format!("{}, as of {}", before.peer_urls.join(", "), before.seen_at.whole_second());
        Problem::new(declared, now.join(", "))
    }))
}

/// Compares a member's options with the baseline. Options that the spec declares are compared with the spec instead.
pub fn options(input: &Input<'_>, member: &SurveyedMember<'_>, facts: &MemberFacts) -> Judged {
    let before = known(input, member)?;
    let now = options_of(facts, input.knowledge);
    let names: BTreeSet<&String> = before.options.keys().chain(now.keys()).collect();
    let was_unread = |name: &str| {
        before.environment_unread
            && !before.options.contains_key(name)
            && facts.option(name).is_some_and(|option| option.source == OptionSource::Environment)
    };
    let is_comparable = |name: &str| !facts.is_guessed(name) && !was_unread(name);
    let undeclared =
        names.into_iter().filter(|name| !input.cluster.settings.contains_key(*name) && is_comparable(name));
    let describe = |name: &str, value: Option<&String>| match value {
        Some(value) => format!("{name} = \"{value}\""),
        None => format!("{name} is not set"),
    };
    let differing = undeclared.filter(|name| before.options.get(*name) != now.get(*name)).map(|name| {
        let declared = format!("{}, as of {}", describe(name, before.options.get(name)), before.seen_at.whole_second());
        Problem::new(declared, describe(name, now.get(name))).about(name).fix(REVERT_OR_ACCEPT_HINT())
    });
    Ok(differing.collect())
}
