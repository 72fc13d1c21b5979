//! Opens a backup for a restore: a stored backup, by its ID or directory, or a plain snapshot file.

use std::path::Path;

use super::snapshot_file;
use crate::backup::error::BackupError;
use crate::backup::formats::identities::Identities;
use crate::backup::formats::manifest::{self, Manifest, StoredBackup};
use crate::backup::formats::opened::Opened;
use crate::backup::repository::{Repository, choose};
use crate::units::Bytes;

/// Opens a backup. `which` is an ID in `dir`, or the path of a backup directory or snapshot file.
pub async fn open(dir: &Path, which: &str) -> Result<Opened, BackupError> {
    let path = Path::new(which);
    if which.contains('/') || (path.exists() && !dir.join(which).is_dir()) {
        return open_path(path, &std::env::temp_dir(), &|_| ()).await;
    }
    let backup = choose(manifest::list(dir)?, dir, which)?;
    Repository::in_dir(dir).open(backup, &Identities::default(), &std::env::temp_dir(), &|_| ()).await
}

/// Opens a backup directory, or a snapshot file or a member's database, which may be compressed.
pub(crate) async fn open_path(
    path: &Path,
    scratch: &Path,
    progress: &(dyn Fn(Bytes) + Send + Sync),
) -> Result<Opened, BackupError> {
    let path = std::path::absolute(path).map_err(|error| BackupError::file(path, &error))?;
    let metadata =
        path.metadata().map_err(|error| BackupError::NoPath { path: path.clone(), reason: error.to_string() })?;
    if metadata.is_file() {
        return snapshot_file::open(&path, scratch, progress).await;
    }
    if !metadata.is_dir() {
        return Err(BackupError::not_a_snapshot(path, &"it is not a regular file"));
    }
    let manifest = Manifest::read(&path)?;
    Repository::in_dir(&path).open(StoredBackup { path, manifest }, &Identities::default(), scratch, progress).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn missing_backup_error_lists_the_available_ones() {
        let root = tempfile::tempdir().unwrap();
        let error = open(root.path(), "20261121T000000Z-00000000").await.unwrap_err().to_string();
        assert!(error.contains("20261121T000000Z-00000000") && error.contains("none"), "{error}");
        assert!(open(root.path(), "").await.is_err());
        assert!(open(root.path(), "../etc").await.is_err());
        assert!(open(root.path(), "/nowhere").await.is_err());
        assert!(open(root.path(), "\u{1b}[31m").await.unwrap_err().to_string().contains("\\u{1b}"));
    }
}
