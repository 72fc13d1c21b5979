//! Lists the backups that have a cluster's name. Clusters often share a backup directory, which a sweep reads only once.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use parking_lot::Mutex;

use crate::backup::log::ChangeLog;
use crate::backup::{BackupError, BackupScope, Listing, Manifest, Repository, StoredBackup, Trust};
use crate::facts::identity::{BackupFlaw, KnownBackup};
use crate::spec::model::{BackupPolicy, Cluster};
use crate::state::State;
use crate::units::{ClusterName, Hinted as _, Problem};

/// The backups in one place.
#[derive(Default)]
struct Listed {
    /// Oldest first, including the damaged ones.
    by_name: BTreeMap<ClusterName, Vec<StoredBackup>>,
    damaged: BTreeSet<String>,
}

/// The directories that have been read, or why they cannot be.
#[derive(Default)]
pub(in crate::session) struct BackupsByName(Mutex<BTreeMap<PathBuf, Result<Listed, Problem>>>);

impl BackupsByName {
    /// Includes the last moment of each change log.
    pub(in crate::session) fn of(&self, cluster: &Cluster, state: &State) -> Result<Vec<KnownBackup>, Problem> {
        let read = || Listed::read(&cluster.backup, state).map_err(|error| error.problem());
        // In a bucket, each name has its own folder.
        let named = match cluster.backup.store() {
            Some(_) => read()?.only(&cluster.name),
            None => {
                let mut dirs = self.0.lock();
                dirs.entry(cluster.backup.dir.clone())
                    .or_insert_with(read)
                    .as_ref()
                    .map_err(Problem::clone)?
                    .only(&cluster.name)
            }
        };
        named.evidence(cluster).map_err(|error| error.problem())
    }

    /// Like [`Self::of`], from a new listing.
    pub(in crate::session) fn read(cluster: &Cluster, state: &State) -> Result<Vec<KnownBackup>, BackupError> {
        Listed::read(&cluster.backup, state)?.evidence(cluster)
    }
}

impl Listed {
    fn read(policy: &BackupPolicy, state: &State) -> Result<Self, BackupError> {
        let repository = Repository::of(policy);
        let Listing { mut complete, broken } = repository.list()?;
        let mut listed = Self::default();
        for id in broken.into_iter().map(|broken| broken.id) {
            let in_state = || serde_json::from_slice::<Manifest>(&state.backup_manifest(&id)?).ok();
            complete.extend(repository.of_broken(&id, in_state));
            listed.damaged.insert(id);
        }
        let mut all = Listing { complete, broken: Vec::new() };
        all.sort();
        for backup in all.complete {
            listed.by_name.entry(backup.manifest.cluster.clone()).or_default().push(backup);
        }
        Ok(listed)
    }

    fn only(&self, name: &ClusterName) -> Self {
        let by_name = self.by_name.get(name).map(|backups| (name.clone(), backups.clone())).into_iter().collect();
        Self { by_name, damaged: self.damaged.clone() }
    }

    fn evidence(&self, cluster: &Cluster) -> Result<Vec<KnownBackup>, BackupError> {
        let Some(backups) = self.by_name.get(&cluster.name) else { return Ok(Vec::new()) };
        let mut known = Repository::of(&cluster.backup).evidence(backups, &Trust::of(cluster))?;
        for backup in known.iter_mut().filter(|backup| self.damaged.contains(&backup.id)) {
            backup.flaw = Some(BackupFlaw::Damaged);
        }
        // A log that cannot be read adds nothing. The check `log-current` reports it.
        let log = ChangeLog::of(cluster, &BackupScope::by_name(&cluster.name));
        Ok(log.credible_catalog().unwrap_or_default().add_ends(known))
    }
}
