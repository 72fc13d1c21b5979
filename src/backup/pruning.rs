//! Removes the backups of a repository that the retention policy does not keep.

use std::collections::BTreeMap;

use super::error::BackupError;
use super::formats::manifest::Listing;
use super::formats::scope::BackupScope;
use super::formats::surplus::{Pruning, decide_pruning};
use super::formats::trust::Trust;
use super::formats::undo_points;
use super::origin::Sifted;
use super::repository::Repository;
use crate::facts::origin::DoubtReason;
use crate::spec::model::Cluster;

impl Repository {
    /// Decides which of the cluster's own backups to remove.
    pub fn pruning(
        &self,
        cluster: &Cluster,
        scope: &BackupScope,
        needed: &BTreeMap<String, String>,
    ) -> Result<Pruning, BackupError> {
        let Sifted { credible, doubtful } = self.sift(scope.own(self.list()?), &Trust::of(cluster))?;
        // A run has found `needed` before it took its backup, which may be the one that shows a deletion.
        let mut all_needed = undo_points::kept(&credible);
        all_needed.extend(needed.clone());
        let own = Listing { complete: credible, broken: Vec::new() };
        let mut pruning = decide_pruning(own, &scope.cluster, cluster.backup.keep, &all_needed);
        pruning.keep.extend(doubtful.into_iter().map(|(backup, reason)| (backup, why_not_counted(reason))));
        Ok(pruning)
    }

    /// Removes the backups that [`Self::pruning`] selects, except those that the store retains, and returns their IDs.
    pub fn prune(
        &self,
        cluster: &Cluster,
        scope: &BackupScope,
        needed: &BTreeMap<String, String>,
    ) -> Result<Vec<String>, BackupError> {
        let mut removed = Vec::new();
        for backup in self.pruning(cluster, scope, needed)?.remove {
            if self.remove(&backup)? {
                removed.push(backup.manifest.id);
            }
        }
        self.root.sweep()?;
        Ok(removed)
    }
}

/// Returns the reason for keeping a doubtful backup, in the form that [`Pruning`] has.
pub(crate) fn why_not_counted(reason: DoubtReason) -> String {
    let doubt = if reason == DoubtReason::DatedInFuture { "dated in the future" } else { "not signed" };
    format!("it is {doubt}, so pruning neither counts nor removes it")
}
