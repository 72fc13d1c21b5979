//! Keeps a cluster to its own backups and change log, in a store that it shares with others of its name.

use crate::backup::{Manifest, StoredBackup};
use crate::facts::identity::{BranchBasis, IdentityRecord, Ownership};
use crate::health::identity::checks::describe_branch;
use crate::plan::base::findings::Findings;
use crate::plan::commands::rebuild::copy;
use crate::plan::preconditions::data_swap::{self, Notes};
use crate::plan::preconditions::identity::Intent;
use crate::plan::preconditions::identity::branches::{StoredRecords, check_choice};
use crate::plan::rules::PlanRule;
use crate::session::base::{BackupsByName, SessionError};
use crate::session::observation::observe::Live;
use crate::session::observation::observer::Observer;
use crate::session::stored::StoreRole;
use crate::units::{Problem, fix, quorate};

impl Observer<'_> {
    /// Makes the store's `backup_scope` as narrow as it can be, for a command that chooses or removes backups by itself. In a fresh
    /// checkout, or if the cluster has several branches, that takes an observation.
    pub(crate) async fn settle_backup_scope(&self) -> Result<BranchBasis, SessionError> {
        let stored = self.stored_records()?;
        if self.store.role == StoreRole::Own {
            let has_one_branch =
                |known: IdentityRecord| known.lineage.is_empty() && !stored.branches_of(&known).has_rebuild();
            if self.store.access.branch.is_none() && self.store.known_record().is_some_and(has_one_branch) {
                return Ok(BranchBasis::OnlyBranch);
            }
            if let Some(basis) = self.observe_branch().await? {
                return Ok(basis);
            }
        }
        self.history
            .set_observed_record(stored.choose(self.cluster, self.store.access.branch).map_err(SessionError::Refused)?);
        Ok(BranchBasis::Records)
    }

    /// Returns `None` if neither the spec, the state nor the hosts know the cluster.
    async fn observe_branch(&self) -> Result<Option<BranchBasis>, SessionError> {
        let mut live = self.check().await?;
        Box::pin(self.consult_backups(&mut live)).await;
        let identified = self.require_identity(&live, Intent::Preserve);
        let found = live.observation.inventory.identity.take();
        live.close().await;
        identified?;
        let Some(found) = found.filter(|found| found.record.is_some()) else { return Ok(None) };
        check_choice(&found, self.store.access.branch).map_err(SessionError::Refused)?;
        Ok(Some(found.branch_basis))
    }

    pub(in crate::session) fn stored_records(&self) -> Result<StoredRecords, SessionError> {
        let backups = BackupsByName::read(self.cluster, self.state)?;
        Ok(StoredRecords { backups, published: self.branches_by_name().records(&self.store.trust())? })
    }

    /// Refuses a backup from the cluster's store that is another cluster's. One that the user names by its path is meant to be,
    /// and so is one that this state took of an earlier cluster with the name, such as the final backup of `destroy`.
    pub(in crate::session) fn require_own_backup(
        &self,
        live: &Live,
        backup: &StoredBackup,
    ) -> Result<(), SessionError> {
        let StoredBackup { path, manifest } = backup;
        self.require_identity(live, live.intent)?;
        let inventory = &live.observation.inventory;
        let is_being_restored =
            matches!(data_swap::notes(inventory), Notes::One(note) if note.stored_backup() == manifest.id);
        let Some(own) = self.store.backup_scope().record else { return Ok(()) };
        if own.ownership(&manifest.known()) != Ownership::Other || is_being_restored {
            return Ok(());
        }
        if let Some(source) = &own.copy_of {
            return Err(SessionError::Refused(copy::not_the_source(source)));
        }
        let Some(other) = &manifest.identity else { return Ok(()) };
        let id = &manifest.id;
        let observed = if own.is_same_cluster(other) {
            format!("backup {id} is of {}; this spec is {}", describe_branch(other), describe_branch(&own))
        } else if self
            .state
            .runs_of(&self.cluster.name)
            .is_ok_and(|runs| runs.iter().any(|run| run == crate::state::run_of_backup(id)))
        {
            return Ok(());
        } else {
            let name = &self.cluster.name;
            format!(
                "backup {id} is of {} ({}); this spec is {name} ({})",
                manifest.cluster, other.identity, own.identity
            )
        };
        let mut findings = Findings::default();
        findings.rule(PlanRule::BackupOfAnotherCluster).refuse(
            Problem::observed(observed).expected("an ID selects only among the cluster's own backups").fix(fix!(
                "run ",
                quorate!("backup", "list"),
                format!(
                    " to see those. To seed this cluster with the other's data, name the backup by its path, {}",
                    path.display()
                )
            )),
        );
        Err(SessionError::Refused(findings.refusals))
    }

    /// Where the records leave a choice of branches, the backup that the user has named makes it.
    pub(in crate::session) async fn follow_branch_of(
        &self,
        live: &mut Live,
        manifest: &Manifest,
    ) -> Result<(), SessionError> {
        let basis = live.observation.inventory.identity.as_ref().map(|found| found.branch_basis);
        if basis == Some(BranchBasis::Undecided) && self.store.access.branch.is_none() {
            live.evidence.chosen_branch = manifest.identity.as_ref().map(IdentityRecord::branch);
            self.identify(&mut live.observation, &mut live.evidence).await;
        }
        let Some(found) = live.observation.inventory.identity.as_deref() else { return Ok(()) };
        check_choice(found, self.store.access.branch).map_err(SessionError::Refused)
    }

    /// A cluster that comes back from its own store with nothing else on record takes its identity from the backup.
    pub(in crate::session) async fn adopt_identity_of(
        &self,
        live: &mut Live,
        manifest: &Manifest,
    ) -> Result<(), SessionError> {
        if live.observation.inventory.own_record().is_some() || manifest.cluster != self.cluster.name {
            return Ok(());
        }
        let legacy = || IdentityRecord::of_cluster_id(manifest.cluster_id, manifest.cluster.clone());
        let record = manifest.identity.clone().unwrap_or_else(legacy);
        if record.is_namesake_copy() {
            return Err(SessionError::Refused(copy::backup_of_copy(&manifest.id, &record)));
        }
        live.evidence.recorded = Some(record);
        self.identify(&mut live.observation, &mut live.evidence).await;
        Ok(())
    }
}
