//! Lists the backups that have a cluster's name. Clusters often share a backup directory, which a sweep reads only once.

use std::collections::BTreeMap;
use std::path::PathBuf;

use parking_lot::Mutex;

use crate::backup::log::{ChangeLog, ReplayedId};
use crate::backup::{BackupError, BackupScope, Listing, Repository, StoredBackup, Trust};
use crate::facts::identity::KnownBackup;
use crate::spec::model::{BackupPolicy, Cluster};
use crate::units::{ClusterName, Hinted, Problem};

/// The backups of each name in one place, oldest first, or why that place cannot be read.
type Listed = Result<BTreeMap<ClusterName, Vec<StoredBackup>>, Problem>;

/// The directories that have been read.
#[derive(Default)]
pub(in crate::session) struct BackupsByName(Mutex<BTreeMap<PathBuf, Listed>>);

impl BackupsByName {
    /// Includes the last moment of each change log.
    pub(in crate::session) fn of(&self, cluster: &Cluster) -> Result<Vec<KnownBackup>, Problem> {
        evidence(cluster, &self.stored(cluster)?).map_err(|error| error.problem())
    }

    /// Like [`Self::of`], for a store that has been listed.
    pub(in crate::session) fn in_listing(cluster: &Cluster, listing: Listing) -> Result<Vec<KnownBackup>, BackupError> {
        let mut named = listing.complete;
        named.retain(|backup| backup.manifest.cluster == cluster.name);
        evidence(cluster, &named)
    }

    fn stored(&self, cluster: &Cluster) -> Result<Vec<StoredBackup>, Problem> {
        let named = |listed: &Listed| match listed {
            Ok(all) => Ok(all.get(&cluster.name).cloned().unwrap_or_default()),
            Err(error) => Err(error.clone()),
        };
        // In a bucket, each name has its own folder.
        if cluster.backup.store().is_some() {
            return named(&read(&cluster.backup));
        }
        let mut dirs = self.0.lock();
        named(dirs.entry(cluster.backup.dir.clone()).or_insert_with(|| read(&cluster.backup)))
    }
}

fn evidence(cluster: &Cluster, backups: &[StoredBackup]) -> Result<Vec<KnownBackup>, BackupError> {
    let known = Repository::of(&cluster.backup).evidence(backups, &Trust::of(cluster))?;
    Ok(with_last_moments(cluster, known))
}

/// A log that cannot be read adds nothing. The check `log-current` reports it.
fn with_last_moments(cluster: &Cluster, mut backups: Vec<KnownBackup>) -> Vec<KnownBackup> {
    if backups.is_empty() {
        return backups;
    }
    let catalog = ChangeLog::of(cluster, &BackupScope::by_name(&cluster.name)).credible_catalog().unwrap_or_default();
    for (base, end) in catalog.bases_with_ends() {
        let Some(place) = backups.iter().position(|backup| backup.id == base.backup) else { continue };
        let backup = &mut backups[place];
        backup.served_until = backup.served_until.max(end.until);
        if end.last <= base.revision {
            continue;
        }
        let moment = KnownBackup {
            id: ReplayedId { base: &base.backup, revision: end.last }.to_string(),
            taken_at: end.until,
            revision: Some(end.last),
            is_moment: true,
            ..backup.clone()
        };
        let earlier = backups[place..].iter().take_while(|backup| !follows(backup, &moment)).count();
        backups.insert(place + earlier, moment);
    }
    backups
}

/// Whether a backup that follows the base of a moment also follows the moment. A log may go on into another history, whose
/// revisions cannot be compared with those of its base.
fn follows(backup: &KnownBackup, moment: &KnownBackup) -> bool {
    let is_same_history = moment.record.as_ref().is_some_and(|record| record.is_in_history(backup));
    if is_same_history && backup.cluster_id == moment.cluster_id {
        return (backup.revision, backup.taken_at) > (moment.revision, moment.taken_at);
    }
    backup.taken_at > moment.taken_at
}

fn read(policy: &BackupPolicy) -> Listed {
    let mut by_name: BTreeMap<ClusterName, Vec<StoredBackup>> = BTreeMap::new();
    for backup in Repository::of(policy).list().map_err(|error| error.problem())?.complete {
        by_name.entry(backup.manifest.cluster.clone()).or_default().push(backup);
    }
    Ok(by_name)
}
