//! Lists the backups that have a cluster's name. Clusters often share a backup directory, which a sweep reads only once.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};

use crate::backup::Repository;
use crate::facts::identity::KnownBackup;
use crate::spec::model::{BackupPolicy, Cluster};
use crate::units::{Advised, ClusterName, Hinted};

/// The backups of each name in one place, oldest first, or why that place cannot be read.
type Listed = Result<BTreeMap<ClusterName, Vec<KnownBackup>>, Advised>;

/// The directories that have been read.
#[derive(Default)]
pub(super) struct BackupsByName(Mutex<BTreeMap<PathBuf, Listed>>);

impl BackupsByName {
    pub(super) fn of(&self, cluster: &Cluster) -> Result<Vec<KnownBackup>, Advised> {
        let named = |listed: &Listed| match listed {
            Ok(all) => Ok(all.get(&cluster.name).cloned().unwrap_or_default()),
            Err(error) => Err(error.clone()),
        };
        // In S3, each name has its own folder.
        if cluster.backup.s3.is_some() {
            return named(&read(&cluster.backup));
        }
        let mut dirs = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        named(dirs.entry(cluster.backup.dir.clone()).or_insert_with(|| read(&cluster.backup)))
    }
}

fn read(policy: &BackupPolicy) -> Listed {
    let mut by_name: BTreeMap<ClusterName, Vec<KnownBackup>> = BTreeMap::new();
    for backup in Repository::of(policy).list().map_err(|error| error.advised())?.complete {
        by_name.entry(backup.manifest.cluster.clone()).or_default().push(backup.manifest.known());
    }
    Ok(by_name)
}
