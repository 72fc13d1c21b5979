//! Removes the backups of a repository that the retention policy does not keep, once one that stays has been checked.

use std::collections::BTreeMap;

use super::error::BackupError;
use super::formats::identities::Identities;
use super::formats::manifest::{Listing, Manifest, StoredBackup};
use super::formats::scope::BackupScope;
use super::formats::surplus::{Pruning, decide_pruning};
use super::formats::trust::Trust;
use super::formats::undo_points;
use super::origin::Sifted;
use super::repository::Repository;
use super::stores::background::{Job, in_background};
use super::stores::folder;
use crate::facts::origin::DoubtReason;
use crate::spec::model::Cluster;

/// Backups that can be removed, because intact ones stay.
pub(crate) struct Surplus(Vec<StoredBackup>);

impl Repository {
    /// Decides which of the cluster's own backups to remove, without reading their data.
    pub fn pruning(
        &self,
        cluster: &Cluster,
        scope: &BackupScope,
        needed: &BTreeMap<String, String>,
    ) -> Result<Pruning, BackupError> {
        let Sifted { credible, doubtful } = self.sift(scope.own(self.list()?), &Trust::of(cluster))?;
        let mut pruning = among_credible(credible, cluster, scope, needed);
        pruning.keep.extend(doubtful.into_iter().map(|(backup, reason)| (backup, why_not_counted(reason))));
        Ok(pruning)
    }

    /// Returns what [`Self::pruning`] selects, after checking the backups that stay in their place. `just_verified` is the ID of
    /// one that this run has taken. It always stays, and is not read again.
    pub async fn surplus(
        &self,
        cluster: &Cluster,
        scope: &BackupScope,
        needed: &BTreeMap<String, String>,
        just_verified: Option<&str>,
    ) -> Result<Surplus, BackupError> {
        let credible = self.sift(scope.own(self.list()?), &Trust::of(cluster))?.credible;
        let mut needed = needed.clone();
        needed.extend(just_verified.map(|id| (id.to_owned(), "this run has taken it".to_owned())));
        let pruning = among_credible(credible, cluster, scope, &needed);
        for backup in to_check(&pruning, just_verified) {
            let this = self.clone();
            let backup = backup.clone();
            in_background(&|_| (), move |job| this.check_staying(&backup, job)).await?;
        }
        Ok(Surplus(pruning.remove))
    }

    /// Removes these backups, except those that the store retains.
    pub fn prune(&self, Surplus(backups): Surplus) -> Result<(), BackupError> {
        for backup in &backups {
            self.remove(backup)?;
        }
        folder::sweep(&*self.root)
    }

    /// Reads a backup that is to take the place of other data. A damaged one is marked, so that the next pruning does without it.
    pub(super) fn check_staying(&self, backup: &StoredBackup, job: &Job) -> Result<(), BackupError> {
        match self.read_files(backup, &Identities::default(), job).and_then(|()| self.verify_setup(backup)) {
            Err(error) if error.is_damage() => {
                // Without the marker, the next pruning ends here too, which is safe.
                let _ = self.mark_damaged(backup);
                Err(BackupError::StayingDamaged { id: backup.manifest.id.clone(), reason: error.to_string() })
            }
            read => read,
        }
    }
}

fn among_credible(
    credible: Vec<StoredBackup>,
    cluster: &Cluster,
    scope: &BackupScope,
    needed: &BTreeMap<String, String>,
) -> Pruning {
    // A run has found `needed` before it took its backup, which may be the one that shows a deletion.
    let mut all_needed = undo_points::kept(&credible);
    all_needed.extend(needed.clone());
    let own = Listing { complete: credible, broken: Vec::new() };
    decide_pruning(own, &scope.cluster, cluster.backup.keep, &all_needed)
}

/// Returns the backups to read, so that each one that is removed has an intact substitute. Usually that is just the newest.
fn to_check<'p>(pruning: &'p Pruning, just_verified: Option<&str>) -> Vec<&'p StoredBackup> {
    let is_verified = |backup: &&StoredBackup| Some(backup.manifest.id.as_str()) == just_verified;
    let newest_first = pruning.keep.iter().rev().map(|(backup, _)| backup);
    let candidates: Vec<&StoredBackup> = newest_first.clone().filter(is_verified).chain(newest_first).collect();
    let mut chosen = Vec::new();
    for removed in &pruning.remove {
        let substitute = candidates.iter().find(|kept| can_replace(&kept.manifest, &removed.manifest));
        if let Some(backup) = substitute.or(candidates.first())
            && !is_verified(backup)
            && !chosen.contains(backup)
        {
            chosen.push(*backup);
        }
    }
    chosen
}

/// An intact backup of what an accident has left is no substitute for one from before it.
fn can_replace(kept: &Manifest, removed: &Manifest) -> bool {
    let key_counts = removed.all_keys().zip(kept.all_keys());
    let follows_deletion = key_counts.is_some_and(|(had, has)| undo_points::is_mass_deletion(had, has));
    let follows_loss = kept.follows_loss() && !removed.follows_loss();
    kept.cluster_id == removed.cluster_id
        && !kept.precedes_restore
        && !kept.is_contradicted()
        && !follows_deletion
        && !follows_loss
}

/// Returns the reason for keeping a doubtful backup, in the form that [`Pruning`] has.
pub(crate) fn why_not_counted(reason: DoubtReason) -> String {
    let doubt = if reason == DoubtReason::DatedInFuture { "dated in the future" } else { "not signed" };
    format!("it is {doubt}, so pruning neither counts nor removes it")
}

#[cfg(test)]
mod tests {
    use super::super::formats::manifest::V3Content;
    use super::super::formats::manifest::tests::manifest;
    use super::*;
    use crate::units::{Bytes, ClusterId, Revision, Sha256};

    fn backup(id: &str, cluster_id: u64, keys: u64) -> StoredBackup {
        let manifest = Manifest {
            cluster_id: ClusterId(cluster_id),
            v3: Some(V3Content { size: Bytes(1), sha256: Sha256::of(b""), revision: Revision(1), keys: None }),
            key_count: Some(keys),
            ..manifest(id, "prod", "2026-11-21T01:00:00Z")
        };
        StoredBackup { path: id.into(), manifest }
    }

    fn checked(remove: &[StoredBackup], keep: &[StoredBackup], just_verified: Option<&str>) -> String {
        let keep = keep.iter().map(|backup| (backup.clone(), String::new())).collect();
        let pruning = Pruning { remove: remove.to_vec(), keep };
        to_check(&pruning, just_verified).into_iter().map(|backup| backup.manifest.id.as_str()).collect()
    }

    #[test]
    fn an_ordinary_pruning_reads_the_newest_backup_unless_its_run_has_verified_that() {
        let remove = [backup("a", 1, 10), backup("b", 1, 10)];
        let keep = [backup("c", 1, 10), backup("d", 1, 10)];
        assert_eq!(checked(&remove, &keep, None), "d");
        assert_eq!(checked(&remove, &keep, Some("d")), "");
        assert_eq!(checked(&[], &keep, None), "");
    }

    #[test]
    fn a_backup_of_other_data_is_no_substitute() {
        let remove = [backup("a", 1, 10)];
        assert_eq!(checked(&remove, &[backup("b", 1, 10), backup("emptied", 1, 1)], Some("emptied")), "b");
        assert_eq!(checked(&remove, &[backup("b", 1, 10), backup("other", 2, 10)], Some("other")), "b");
        assert_eq!(checked(&remove, &[backup("other", 2, 10)], None), "other");
    }
}
