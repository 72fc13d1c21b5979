//! Lists the backups in a directory.

use std::path::{Path, PathBuf};

use super::damage;
use super::directory::{BRANCH_FOLDER, LOG_FOLDER};
use super::manifest::{Broken, Listing, Manifest, StoredBackup};
use super::order;
use crate::backup::error::BackupError;
use crate::store::{Stamp, bounded, if_exists};

impl Listing {
    pub(crate) fn sort(&mut self) {
        order::sort(&mut self.complete);
    }
}

/// Reads all manifests. A missing directory has no backups.
pub fn list(dir: &Path) -> Result<Listing, BackupError> {
    let entries = if_exists(bounded::entries(dir)).map_err(|error| BackupError::file(dir, &error))?;
    let mut listing = Listing::default();
    for entry in entries.unwrap_or_default() {
        let path = entry.path();
        let hidden = entry.file_name().to_string_lossy().starts_with('.');
        let is_reserved = entry.file_name() == LOG_FOLDER || entry.file_name() == BRANCH_FOLDER;
        if hidden || is_reserved || !entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            continue;
        }
        let id = entry.file_name().to_string_lossy().into_owned();
        match read_backup(path, &id) {
            Ok(backup) => listing.complete.push(backup),
            Err(error) => listing.broken.push(Broken { id, error }),
        }
    }
    listing.sort();
    Ok(listing)
}

/// Reads the backup in a directory with this name.
fn read_backup(path: PathBuf, id: &str) -> Result<StoredBackup, BackupError> {
    let manifest = Manifest::read(&path)?;
    let backup = StoredBackup { path, manifest };
    let marker = backup.path.join(damage::MARKER).metadata().ok().as_ref().map(Stamp::of_file);
    backup.check_is(id, marker, |name| {
        let path = backup.path.join(name);
        Ok(Stamp::of_file(&path.metadata().map_err(|error| BackupError::damaged(&path, &error))?))
    })?;
    Ok(backup)
}

/// Returns the complete backup with this ID, if any. A run that resumes after a controller crash uses this.
pub fn find(dir: &Path, id: &str) -> Result<Option<StoredBackup>, BackupError> {
    Ok(list(dir)?.complete.into_iter().find(|backup| backup.manifest.id == id))
}
