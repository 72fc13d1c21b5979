//! Opens a backup for a restore: the directory of a stored backup, or a plain snapshot file.

use std::path::Path;

use super::snapshot_file;
use crate::backup::error::BackupError;
use crate::backup::formats::identities::Identities;
use crate::backup::formats::manifest::{Manifest, StoredBackup};
use crate::backup::formats::opened::Opened;
use crate::backup::repository::Repository;
use crate::units::Bytes;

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
    use crate::backup::formats::listing::list;
    use crate::backup::repository::choose;

    #[test]
    fn missing_backup_error_lists_the_available_ones() {
        let root = tempfile::tempdir().unwrap();
        let error_for = |which| choose(list(root.path()).unwrap(), root.path(), which).unwrap_err().to_string();
        let error = error_for("20261121T000000Z-00000000");
        assert!(error.contains("20261121T000000Z-00000000") && error.contains("none"), "{error}");
        assert!(error_for("\u{1b}[31m").contains("\\u{1b}"));
    }
}
