//! Which backups in a store are a cluster's own. Several clusters may have its name.

use super::manifest::{Listing, Manifest, StoredBackup};
use crate::facts::identity::{BackupFlaw, IdentityRecord, KnownBackup, Ownership};
use crate::spec::model::BackupPolicy;
use crate::units::{BranchId, ClusterName};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct BackupScope {
    pub cluster: ClusterName,
    /// Without one, every backup with the name counts.
    pub record: Option<IdentityRecord>,
}

impl BackupScope {
    pub fn by_name(cluster: &ClusterName) -> Self {
        Self { cluster: cluster.clone(), record: None }
    }

    pub fn ownership(&self, manifest: &Manifest) -> Ownership {
        match &self.record {
            _ if manifest.cluster != self.cluster => Ownership::Other,
            Some(own) if own.knows_branch() => own.ownership(&manifest.known()),
            Some(own) => own.ownership_of(manifest.cluster_id, manifest.identity.as_ref()),
            None => Ownership::Own,
        }
    }

    pub fn owns(&self, manifest: &Manifest) -> bool {
        self.ownership(manifest) == Ownership::Own
    }

    /// Whether nothing shows that the backup is another cluster's.
    pub fn may_own(&self, manifest: &Manifest) -> bool {
        self.ownership(manifest) != Ownership::Other
    }

    /// Whether a backup that it owns is not also that of an earlier branch, which may still run.
    pub fn may_prune(&self, manifest: &Manifest) -> bool {
        self.record.as_ref().is_none_or(|own| own.may_prune(manifest.branch()))
    }

    /// Returns the cluster's own complete backups, oldest first.
    pub fn own(&self, listing: Listing) -> Vec<StoredBackup> {
        listing.complete.into_iter().filter(|backup| self.owns(&backup.manifest)).collect()
    }
}

impl Manifest {
    pub(crate) fn branch(&self) -> BranchId {
        self.identity.as_ref().map_or(BranchId::ORIGINAL, IdentityRecord::branch)
    }

    pub(crate) fn known(&self) -> KnownBackup {
        let taken_at = self.taken_at;
        KnownBackup {
            id: self.id.clone(),
            taken_at,
            served_until: taken_at,
            cluster_id: self.cluster_id,
            revision: self.v3.as_ref().map(|v3| v3.revision),
            raft_index: self.raft_index,
            record: self.identity.clone(),
            is_scheduled: self.is_scheduled(),
            interval: self.interval,
            is_moment: false,
            precedes_restore: self.precedes_restore,
            flaw: self.is_contradicted().then_some(BackupFlaw::Contradicted),
        }
    }

    pub(crate) fn is_contradicted(&self) -> bool {
        self.disagreement.as_ref().is_some_and(|disagreement| !disagreement.has_majority)
    }

    /// Whether it was taken after a loss of data that had not been accepted.
    pub(crate) fn follows_loss(&self) -> bool {
        self.identity.as_ref().is_some_and(|record| record.loss.is_some())
    }
}

/// A cluster with one of its names, and where its backups are under that name.
#[derive(Clone, Copy)]
pub(crate) struct Owner<'a> {
    pub scope: &'a BackupScope,
    pub policy: &'a BackupPolicy,
}
