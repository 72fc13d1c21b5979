//! The drift baseline: what each member was started with when that was last accepted. A spec declares few options and nothing
//! about an adopted unit, so other manual changes are found by comparing with it.
//!
//! A member's first observation becomes its entry. After that, a run adds only what it has written, and only
//! `apply -refresh-only` accepts anything else.

mod member;
mod outline;
mod unaccepted;
mod written;

use std::collections::{BTreeMap, BTreeSet};

pub(super) use member::MemberBaseline;
pub(super) use outline::Outline;
use serde::{Deserialize, Serialize};
use unaccepted::Unaccepted;
use written::Written;

use crate::drift::Check;
use crate::erased::CollectMap as _;
use crate::facts::identity::{BranchBasis, Identification, IdentityRecord};
use crate::facts::inventory::{Addresses, Inventory, MemberFacts};
use crate::facts::profile::Profile;
use crate::facts::redaction::redact;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::facts::url_list;
use crate::health::causes::{FailedCommand, healthy_profile};
use crate::health::identity::forks::is_at_declared_addresses;
use crate::knowledge::Knowledge;
use crate::plan::model::Plan;
use crate::plan::preconditions::preparation::settings::at_start;
use crate::spec::model::{Cluster, Connection, DriftPolicy, Member};
use crate::units::{ClusterId, ClusterName, MemberName, Sha256, Timestamp};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Baseline {
    members: BTreeMap<MemberName, MemberBaseline>,
    /// What runs have set out to write, until an observation after a successful one has moved it into `members`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    written: BTreeMap<MemberName, Written>,
    /// The manual changes that runs have found on each member, also those that are reverted by now.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    unaccepted: BTreeMap<MemberName, Unaccepted>,
    /// The latest run after which `apply` has found nothing left to do, or that has succeeded.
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
    /// The stored text has values that may be secrets, as release 0.5.0 wrote it, and has to be replaced.
    #[serde(skip)]
    pub(crate) needs_rewrite: bool,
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

impl Baseline {
    /// Reads a stored baseline. A damaged one is not taken for a missing one, which the next observation would silently replace.
    pub(crate) fn parse(text: &[u8]) -> Self {
        let Ok(stored) = serde_json::from_slice::<Self>(text) else { return Self::damaged() };
        let redacted = stored.clone().redacted();
        Self { needs_rewrite: redacted != stored, ..redacted }
    }

    fn redacted(mut self) -> Self {
        for outline in self.members.values_mut().filter_map(|member| member.outline.as_mut()) {
            outline.lines_mut().for_each(|line| *line = redact(line));
        }
        self.written.values_mut().for_each(Written::redact);
        self.unaccepted.values_mut().for_each(Unaccepted::redact);
        self.healthy.values_mut().for_each(Profile::redact_options);
        self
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

    /// Accepts the members as they are. Those that do not respond keep their entries, because half of the facts are unknown.
    pub fn renewed(&self, inventory: &Inventory, knowledge: &Knowledge) -> Self {
        let mut next = self.clone();
        for member in Survey::from_inventory(inventory).members.iter().filter(|member| member.etcd().is_some()) {
            next.unaccepted.remove(&member.view.name);
            next.replace(
                &member.view.name,
                MemberBaseline::observe(member, member.facts(), inventory.taken_at, knowledge).accepted(),
            );
        }
        next
    }

    /// Records what the plan will write, in addition to what unfinished runs may have written.
    pub(crate) fn expecting(
        mut self,
        cluster: &Cluster,
        plan: &Plan,
        inventory: &Inventory,
        knowledge: &Knowledge,
    ) -> Self {
        let survey = Survey::from_inventory(inventory);
        let mut on_any_member = Unaccepted::default();
        for member in &survey.members {
            let facts = member.facts().map(at_start);
            let now = MemberBaseline::observe(member, facts.as_deref(), inventory.taken_at, knowledge);
            let Some(accepted) = self.entry(cluster, member, &now) else { continue };
            let changes = Unaccepted::between(&accepted, &now);
            on_any_member.extend(&changes);
            self.unaccepted.entry(member.view.name.clone()).or_default().extend(&changes);
        }
        self.unaccepted.retain(|_, changes| !changes.is_empty());
        for member in &survey.members {
            let written = self.written.entry(member.view.name.clone()).or_default();
            written.add(plan, member, knowledge);
            if written.is_created {
                written.inherited.extend(&on_any_member);
            }
            if let Some(changes) = self.unaccepted.get(&member.view.name).filter(|_| plan.way_back().is_some()) {
                written.leave_out(changes);
            }
        }
        self.written.retain(|_, written| *written != Written::default());
        self
    }

    /// Moves what runs have written into the entries of the members that respond. Manual changes stay out.
    pub(crate) fn advanced(&self, cluster: &Cluster, inventory: &Inventory, knowledge: &Knowledge) -> Self {
        let mut next = self.with_new_members(inventory, knowledge);
        for member in Survey::from_inventory(inventory).members.iter().filter(|member| member.etcd().is_some()) {
            let now = MemberBaseline::observe(member, member.facts(), inventory.taken_at, knowledge);
            if let Some(entry) = next.entry(cluster, member, &now) {
                next.replace(&member.view.name, entry);
            }
        }
        next
    }

    /// Keeps the time at which an unchanged entry was first observed.
    fn replace(&mut self, name: &MemberName, entry: MemberBaseline) {
        self.written.remove(name);
        if self.members.get(name).is_none_or(|before| !before.is_same(&entry)) {
            self.members.insert(name.clone(), entry);
        }
    }

    /// Returns what the member is compared with, if it is observed as `now`.
    pub(super) fn entry(
        &self,
        cluster: &Cluster,
        member: &SurveyedMember<'_>,
        now: &MemberBaseline,
    ) -> Option<MemberBaseline> {
        let name = &member.view.name;
        let image = member.facts().and_then(|facts| facts.container.as_ref()).map(|container| container.image.as_str());
        Some(self.members.get(name)?.advanced(now, self.written.get(name), cluster, image))
    }

    /// Records that nothing is left of `run` to finish.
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

    /// Returns whether nothing is left of `run` to finish.
    pub fn is_after_run(&self, run: &str) -> bool {
        self.after_run.as_deref() == Some(run)
    }

    /// Adds entries for new members, and the text of a unit of which only the digest was recorded.
    pub fn with_new_members(&self, inventory: &Inventory, knowledge: &Knowledge) -> Self {
        let mut next = self.clone();
        for member in Survey::from_inventory(inventory).members.iter().filter(|member| member.etcd().is_some()) {
            let observe = || MemberBaseline::observe(member, member.facts(), inventory.taken_at, knowledge);
            let entry = next.members.entry(member.view.name.clone()).or_insert_with(observe);
            let sha256 = member.host().and_then(|host| host.service()?.definition_sha256());
            if entry.outline.is_none() && sha256.is_some() && entry.unit_sha256 == sha256 {
                entry.outline = observe().outline;
            }
        }
        next
    }

    /// Whether the member's next start may use a unit or options that are not those of the baseline. The options of a running
    /// member are in effect already.
    pub(crate) fn has_pending_edit(
        &self,
        cluster: &Cluster,
        member: &SurveyedMember<'_>,
        policy: &DriftPolicy,
        knowledge: &Knowledge,
    ) -> bool {
        let is_checked = |check: Check| !policy.ignore.contains(check.name());
        if self.was_damaged && (is_checked(Check::UnitUnchanged) || is_checked(Check::OptionsUnchanged)) {
            return true;
        }
        let now = MemberBaseline::observe(member, member.facts(), Timestamp::EPOCH, knowledge);
        let Some(before) = self.entry(cluster, member, &now) else { return false };
        let has_unit = member.host().is_some_and(|host| host.unit.is_some());
        let has_other_unit = has_unit && before.has_other_definition(&now) == Some(true);
        let has_other_options = |facts: &MemberFacts| {
            let mut then = before.options.clone();
            then.retain(|name, _| !facts.is_guessed(name));
            !member.has_process() && !before.environment_unread && then != now.options
        };
        (has_other_unit && is_checked(Check::UnitUnchanged))
            || (member.facts().is_some_and(has_other_options) && is_checked(Check::OptionsUnchanged))
    }
}
