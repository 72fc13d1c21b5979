//! Finds each cluster's newest backup for `drift`. Clusters often share a backup directory, which a sweep reads only once.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};

use crate::backup::Repository;
use crate::drift::NewestBackup;
use crate::spec::model::{BackupPolicy, Cluster};
use crate::units::{Advised, ClusterName, Hinted};

/// The newest backup of each cluster in one place, or why that place cannot be read.
type Newest = Result<BTreeMap<ClusterName, NewestBackup>, Advised>;

/// The directories that have been read.
#[derive(Default)]
pub(super) struct NewestBackups(Mutex<BTreeMap<PathBuf, Newest>>);

impl NewestBackups {
    pub(super) fn of(&self, cluster: &Cluster) -> Result<Option<NewestBackup>, Advised> {
        let own = |newest: &Newest| newest.as_ref().map(|all| all.get(&cluster.name).cloned()).map_err(Advised::clone);
        // In S3, each cluster has its own folder.
        if cluster.backup.s3.is_some() {
            return own(&read(&cluster.backup));
        }
        let mut dirs = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        own(dirs.entry(cluster.backup.dir.clone()).or_insert_with(|| read(&cluster.backup)))
    }
}

fn read(policy: &BackupPolicy) -> Newest {
    let mut backups = Repository::of(policy).list().map_err(|error| error.advised())?.complete;
    backups.sort_by(|one, other| one.manifest.taken_at.cmp(&other.manifest.taken_at));
    let manifests = backups.into_iter().map(|kept| kept.manifest);
    // A later entry replaces an earlier one.
    Ok(manifests.map(|it| (it.cluster, NewestBackup { id: it.id, taken_at: it.taken_at })).collect())
}
