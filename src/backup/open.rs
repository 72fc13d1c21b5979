//! Opens a backup for a restore: a stored backup, by its ID or directory, or a plain snapshot file.

use std::path::{Path, PathBuf};

use super::manifest::{self, Listing, Manifest, SNAPSHOT, StoredBackup, V2_ARCHIVE};
use super::{BackupError, PlainCopy, snapshot_file, verify_stored};
use crate::units::{Bytes, Sha256};

/// A backup whose files match its manifest.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Opened {
    pub kept: StoredBackup,
    pub snapshot: Option<BackupFile>,
    pub v2_archive: Option<BackupFile>,
    /// Holds the files, if the backup is in a bucket or encrypted.
    pub(crate) plain: Option<PlainCopy>,
    pub(crate) origin: Origin,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Origin {
    Stored,
    SnapshotFile,
    /// A member's `member/snap/db`, which was made into a snapshot.
    Database,
    /// The change log was replayed on this backup.
    Replay(Box<StoredBackup>),
}

/// One file of a backup, with the digest of its entire content.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BackupFile {
    pub path: PathBuf,
    pub size: Bytes,
    pub sha256: Sha256,
}

impl Opened {
    /// Describes a backup by its manifest alone, to plan a restore that is not run.
    pub(crate) fn unread(kept: StoredBackup) -> Self {
        let file = |size, sha256| BackupFile { path: PathBuf::new(), size, sha256 };
        let snapshot = kept.manifest.v3.as_ref().map(|part| file(part.size, part.sha256));
        let v2_archive = kept.manifest.v2.as_ref().map(|part| file(part.size, part.sha256));
        Self { kept, snapshot, v2_archive, plain: None, origin: Origin::Stored }
    }

    /// Whether this is a plain snapshot file. Its manifest was derived from the file, and names no cluster or member.
    pub(crate) fn is_snapshot_file(&self) -> bool {
        matches!(self.origin, Origin::SnapshotFile | Origin::Database)
    }

    pub(crate) fn is_database(&self) -> bool {
        self.origin == Origin::Database
    }

    /// Returns the stored backup that it cannot be opened again without. A file belongs to the user, and is never pruned.
    pub(crate) fn stored(&self) -> Option<&StoredBackup> {
        match &self.origin {
            Origin::Stored => Some(&self.kept),
            Origin::Replay(base) => Some(base),
            Origin::SnapshotFile | Origin::Database => None,
        }
    }

    /// Returns a path that [`open_path`] opens without a network or an identity, for as long as `self` exists.
    pub(crate) async fn as_local_backup(&self) -> Result<&Path, BackupError> {
        if self.is_snapshot_file() {
            return Ok(&self.kept.path);
        }
        let Some(plain) = self.plain.as_ref() else { return Ok(&self.kept.path) };
        Manifest { encryption: None, setup: None, ..self.kept.manifest.clone() }.write(&plain.dir).await?;
        Ok(&plain.dir)
    }
}

/// Opens a backup. `which` is an ID in `dir`, or the path of a backup directory or snapshot file.
pub async fn open(dir: &Path, which: &str) -> Result<Opened, BackupError> {
    let path = Path::new(which);
    if which.contains('/') || (path.exists() && !dir.join(which).is_dir()) {
        return open_path(path, &std::env::temp_dir()).await;
    }
    open_stored(choose(manifest::list(dir)?, dir, which)?).await
}

/// Opens a backup directory, a snapshot file or a member's database.
pub(crate) async fn open_path(path: &Path, scratch: &Path) -> Result<Opened, BackupError> {
    let path = std::path::absolute(path).map_err(|error| BackupError::file(path, &error))?;
    let metadata =
        path.metadata().map_err(|error| BackupError::NoPath { path: path.clone(), reason: error.to_string() })?;
    if metadata.is_file() {
        return snapshot_file::open(&path, scratch).await;
    }
    if !metadata.is_dir() {
        return Err(BackupError::not_a_snapshot(path, &"it is not a regular file"));
    }
    let manifest = Manifest::read(&path)?;
    open_stored(StoredBackup { path, manifest }).await
}

pub(super) async fn open_stored(kept: StoredBackup) -> Result<Opened, BackupError> {
    if kept.manifest.encryption.is_some() {
        return Err(BackupError::no_identity(&kept));
    }
    verify_stored(&kept).await?;
    let file = async |name: &str, exists: bool| {
        if !exists {
            return Ok(None);
        }
        let path = kept.path.join(name);
        let (size, sha256) = manifest::file_digest(&path).await?;
        Ok::<_, BackupError>(Some(BackupFile { path, size, sha256 }))
    };
    let snapshot = file(SNAPSHOT, kept.manifest.v3.is_some()).await?;
    let v2_archive = file(V2_ARCHIVE, kept.manifest.v2.is_some()).await?;
    if snapshot.is_none() && v2_archive.is_none() {
        let reason = "its manifest lists nothing to restore".to_owned();
        return Err(BackupError::Damaged { path: kept.path, reason });
    }
    Ok(Opened { kept, snapshot, v2_archive, plain: None, origin: Origin::Stored })
}

pub(super) fn choose(listing: Listing, dir: &Path, which: &str) -> Result<StoredBackup, BackupError> {
    let ids: Vec<String> = listing.complete.iter().map(|kept| kept.manifest.id.clone()).collect();
    listing.find(which)?.ok_or_else(|| BackupError::NoSuch {
        which: which.chars().take(100).flat_map(char::escape_debug).collect(),
        dir: dir.to_owned(),
        there: if ids.is_empty() { "none".to_owned() } else { ids.join(", ") },
    })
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
