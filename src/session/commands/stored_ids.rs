//! Lists stored run and backup IDs from directory names alone, for shell completion.

use std::path::{Path, PathBuf};

use crate::backup;
use crate::erased::Order as _;
use crate::spec::model::BackupPolicy;
use crate::spec::{Inputs, default_backup_dir, default_state_dir, load};
use crate::state::ids_in;

/// The maximum number of backups to offer, since each one needs a file check.
const MAX_BACKUPS: usize = 1000;

/// The directories of a spec's runs and backups. They need not exist, and are never created.
pub struct StoredIds {
    state_dir: PathBuf,
    backup_dirs: Vec<PathBuf>,
}

impl StoredIds {
    /// Returns the directories for the named cluster, or for all clusters. Uses the defaults if the spec is invalid.
    pub fn of_spec(dir: &Path, inputs: &Inputs, cluster: Option<&str>) -> Self {
        let Ok(loaded) = load(dir, inputs) else {
            let state_dir = default_state_dir(dir);
            return Self { backup_dirs: vec![default_backup_dir(&state_dir)], state_dir };
        };
        let clusters = loaded.spec.clusters.into_iter();
        let wanted = clusters.filter(|one| cluster.is_none_or(|name| one.name.as_str() == name));
        let mut backup_dirs: Vec<PathBuf> = wanted.map(|cluster| local_dir(cluster.backup)).collect();
        backup_dirs.order();
        backup_dirs.dedup();
        Self { state_dir: loaded.spec.settings.state_dir, backup_dirs }
    }

    /// Returns the run IDs, newest first, or none if the directory is unreadable.
    pub fn run_ids(&self) -> Vec<String> {
        ids_in(&self.state_dir.join("runs"))
    }

    /// Returns the names of the directories that contain a manifest, newest first. The manifests are not read.
    pub fn backup_ids(&self) -> Vec<String> {
        let ids_of_backups = |dir: &PathBuf| {
            let is_backup = |id: &String| backup::has_manifest(&dir.join(id));
            ids_in(dir).into_iter().filter(is_backup).take(MAX_BACKUPS).collect::<Vec<_>>()
        };
        let mut ids: Vec<String> = self.backup_dirs.iter().flat_map(ids_of_backups).collect();
        ids.order_by(|one, other| other.cmp(one));
        ids.dedup();
        ids
    }
}

/// A bucket is too slow to list for a completion.
fn local_dir(policy: BackupPolicy) -> PathBuf {
    if policy.store().is_some() { policy.withheld_dir.path().to_owned() } else { policy.dir }
}
