//! The drift baseline: the options and units that members had when they were last accepted.

use super::parts::{BackupStore, ClusterHistory, StoreRole};
use super::records::changing_runs;
use crate::drift::Baseline;
use crate::facts::identity::IdentityRecord;
use crate::facts::inventory::Inventory;
use crate::health::causes::FailedCommand;
use crate::health::identity::Evidence;
use crate::plan::commands::apply::FormerName;
use crate::plan::model::Plan;
use crate::session::base::SessionError;
use crate::units::{ClusterId, ClusterName, Problem, fix, quorate};

impl ClusterHistory<'_> {
    /// Records what a run is about to write, so that it is not taken for a manual change.
    pub(in crate::session) fn expect_changes(&self, plan: &Plan, inventory: &Inventory) {
        let before = self.baseline().unwrap_or_default();
        self.save_baseline(&before, &before.clone().expecting(self.cluster, plan, inventory, &self.modules.knowledge));
    }

    /// Records that the runs so far have ended, and moves what they have written into the baseline.
    pub(in crate::session) fn conclude_runs(&self, inventory: &Inventory) {
        let before = self.baseline().unwrap_or_default();
        let newest = changing_runs(self.state, &self.cluster.name).ok().and_then(|mut runs| runs.next());
        let next = before
            .advanced(self.cluster, inventory, &self.modules.knowledge)
            .with_addresses(self.cluster, inventory)
            .after(newest.map(|(id, _)| id));
        let mut next = self.identified(next, inventory);
        next.remember_healthy(inventory);
        self.save_baseline(&before, &next);
    }

    /// Returns the baseline with the members as they are, which also ends the report of a damaged one.
    pub(in crate::session) fn renewed_baseline(&self, inventory: &Inventory) -> Baseline {
        let before = self.baseline().unwrap_or_default();
        let mut next = before.renewed(inventory, &self.modules.knowledge).with_addresses(self.cluster, inventory);
        next.was_damaged = false;
        next
    }

    /// Stores [`Self::renewed_baseline`], and returns whether that has worked.
    pub(in crate::session) fn accept_members(&self, inventory: &Inventory) -> bool {
        let next = self.renewed_baseline(inventory);
        self.save_baseline(&self.baseline().unwrap_or_default(), &next);
        self.baseline()
            .is_some_and(|stored| !stored.was_damaged && stored.renewed(inventory, &self.modules.knowledge) == stored)
    }

    /// A member that is observed for the first time has no baseline, so its current options become one.
    pub(in crate::session) fn remember_new_members(&self, inventory: &Inventory, evidence: &Evidence) -> Baseline {
        let before = self.baseline().unwrap_or_default();
        let declared = inventory
            .only(|name| self.cluster.absent.iter().all(|absent| absent.name != *name || absent.unlisted.is_none()));
        let next = before.with_new_members(&declared, &self.modules.knowledge).with_addresses(self.cluster, inventory);
        let mut next = self.identified(next, inventory);
        let found = inventory.identity.as_deref();
        let is_conflict = found.is_some_and(|found| found.conflict().is_some());
        if is_conflict || (next.cluster_id.is_some() && next.claimed_id.is_some()) {
            // The baseline is that of another cluster.
            next = Baseline::clone(&before).claiming(next.claimed_id);
        } else if (!evidence.is_run_under_way || !before.tracks_identity)
            && let Some(found) = found
        {
            // Otherwise that run stores the record, and this write could undo its own.
            next = next.with_identity(found);
            next.remember_healthy(&declared);
        }
        self.save_baseline(&before, &next);
        next
    }

    /// Stores what an observation has found of the cluster's identity.
    pub(in crate::session) fn save_identity(&self, inventory: &Inventory) {
        let Some(found) = inventory.identity.as_deref().filter(|found| found.is_confirmed()) else { return };
        let before = self.baseline().unwrap_or_default();
        self.save_baseline(&before, &before.clone().with_identity(found));
    }

    /// Stores this record in the place of the state's, and returns whether that has worked.
    pub(in crate::session) fn replace_identity(&self, record: &IdentityRecord, id: ClusterId) -> bool {
        let before = self.baseline().unwrap_or_default();
        let mut next = before.clone().without_identity().identifying(self.cluster, id);
        next.identity = Some(record.clone());
        self.save_baseline(&before, &next);
        self.baseline()
            .and_then(|stored| stored.identity)
            .is_some_and(|stored| stored.history_started_at == record.history_started_at)
    }

    pub(in crate::session) fn forget_identity(&self) {
        self.set_observed_record(None);
        self.update_baseline(|baseline| *baseline = baseline.clone().without_identity());
    }

    /// Returns the name and the baseline of the observed cluster, if the state has it under a name that the spec has dropped.
    pub(in crate::session) fn baseline_under_former_name(
        &self,
        inventory: &Inventory,
    ) -> Option<(ClusterName, Baseline)> {
        let registry = self.registry?;
        let is_claimed = registry.claim(self.cluster, agreed_id(inventory)?);
        let name =
            registry.claimed_by(&self.cluster.name).filter(|name| is_claimed && !registry.declared.contains(name))?;
        let baseline = registry.baseline(&name).ok()??;
        Some((name, baseline))
    }

    /// Records the ID that the members agree on, unless the state has it under another name.
    fn identified(&self, baseline: Baseline, inventory: &Inventory) -> Baseline {
        let Some(id) = agreed_id(inventory) else { return baseline };
        let registry = if baseline.cluster_id == Some(id) { None } else { self.registry };
        // A saved plan has no registry, and cannot tell that a claim has ended.
        let is_claimed = self.registry.is_none() && baseline.claimed_id == Some(id);
        if is_claimed || registry.is_some_and(|registry| registry.claim(self.cluster, id)) {
            return baseline.claiming(Some(id));
        }
        baseline.identifying(self.cluster, id)
    }

    /// Returns the other name under which the state has this cluster. If no member responds, that is judged by their addresses.
    pub(in crate::session) fn former_name(&self, inventory: &Inventory) -> Option<FormerName> {
        let registry = self.registry?;
        let name = match agreed_id(inventory) {
            Some(_) => registry.claimed_by(&self.cluster.name)?,
            None => registry.undeclared_at(self.cluster)?,
        };
        Some(FormerName { has_served: self.state.has_served(&name), name })
    }

    /// Refuses to add records of this cluster to those of another, as after two names were swapped in the spec.
    pub(in crate::session) fn check_records_are_its_own(&self, baseline: &Baseline) -> Result<(), SessionError> {
        let other = self.registry.and_then(|registry| registry.claimed_by(&self.cluster.name));
        if baseline.cluster_id.is_none() {
            return Ok(());
        }
        let Some(other) = other else { return Ok(()) };
        let name = &self.cluster.name;
        let error = Problem::observed(format!(
            "the members of {name} are those of the cluster that the state calls {other}, and the runs and backups of {name} \
             are those of another cluster"
        ));
        let hint = fix!(
            "give the clusters their earlier names again. Then rename one at a time to a name that is free, each \
             with ",
            quorate!("state", "mv", "OLD", "NEW")
        );
        Err(SessionError::Cluster(error.fix(hint)))
    }

    /// Records the run that is about to change the members' files, or with `None` that the store has them.
    pub(in crate::session) fn note_setup_change(&self, run: Option<&str>) {
        self.update_baseline(|baseline| baseline.setup_changed_by = run.map(str::to_owned));
    }

    /// Records the command that has failed, or with `None` that one has succeeded since.
    pub(in crate::session) fn remember_failure(&self, failed: Option<FailedCommand>) {
        self.update_baseline(|baseline| baseline.failed = failed);
    }

    pub(in crate::session) fn baseline(&self) -> Option<Baseline> {
        let text = self.state.baseline(&self.cluster.name);
        if !text.is_empty() {
            return Some(Baseline::parse(&text));
        }
        // A bucket leaves no object half written, and one that has just failed is not waited for again.
        if self.cluster.shared_state.is_some() {
            return None;
        }
        match self.state.stored_baseline(&self.cluster.name) {
            // A crash can leave the file empty.
            Ok(stored) => stored.as_deref().map(Baseline::parse),
            // A state that cannot be read at all is reported as such.
            Err(_) => self.state.run_ids().is_ok().then(Baseline::damaged),
        }
    }

    /// Does nothing if there is no baseline.
    fn update_baseline(&self, change: impl FnOnce(&mut Baseline)) {
        let Some(before) = self.baseline() else { return };
        let mut next = before.clone();
        change(&mut next);
        self.save_baseline(&before, &next);
    }

    fn save_baseline(&self, before: &Baseline, next: &Baseline) {
        if (before != next || before.needs_rewrite)
            && let Ok(text) = serde_json::to_vec(next)
        {
            self.state.save_baseline(&self.cluster.name, &text);
        }
    }

    pub(in crate::session) fn observed_record(&self) -> Option<IdentityRecord> {
        self.identified.lock().clone()
    }

    pub(in crate::session) fn set_observed_record(&self, record: Option<IdentityRecord>) {
        *self.identified.lock() = record;
    }
}

impl BackupStore<'_> {
    /// Returns the record from this session's latest observation, or else from the state.
    pub(in crate::session) fn known_record(&self) -> Option<IdentityRecord> {
        // The state is that of the copy.
        if self.role == StoreRole::CopySource {
            return self.history.observed_record();
        }
        self.history.observed_record().or_else(|| self.history.baseline()?.into_record(self.cluster))
    }
}

fn agreed_id(inventory: &Inventory) -> Option<ClusterId> {
    let mut ids = inventory.members.iter().filter_map(|view| Some(view.etcd.known()?.cluster_id));
    let first = ids.next()?;
    ids.all(|id| id == first).then_some(first)
}
