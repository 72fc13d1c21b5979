//! A backup whose files are on the controller, ready to be restored.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::directory::PartDir;
use super::manifest::{Manifest, StoredBackup};
use crate::backup::error::BackupError;
use crate::facts::origin::Doubts;
use crate::spec::model::Verify;
use crate::units::Version;
use crate::units::{Bytes, Sha256};

/// A backup whose files match its manifest.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Opened {
    pub kept: StoredBackup,
    pub snapshot: Option<BackupFile>,
    pub v2_archive: Option<BackupFile>,
    /// Holds the files, if the backup is in a bucket, compressed or encrypted.
    pub(crate) plain: Option<PlainCopy>,
    pub(crate) origin: Origin,
    /// What is not proved about who wrote it.
    pub(crate) doubts: Doubts,
}

impl BackupFile {
    /// A smaller snapshot is test-restored in about a second, and hashed in a moment.
    pub(crate) fn is_large(&self) -> bool {
        self.size >= Bytes::mebi(32)
    }
}

impl Opened {
    /// Describes a backup by its manifest alone, to plan a restore that is not run.
    pub(crate) fn unread(kept: StoredBackup) -> Self {
        let file = |size, sha256| BackupFile { path: PathBuf::new(), size, sha256 };
        let snapshot = kept.manifest.v3.as_ref().map(|part| file(part.size, part.sha256));
        let v2_archive = kept.manifest.v2.as_ref().map(|part| file(part.size, part.sha256));
        Self { kept, snapshot, v2_archive, plain: None, origin: Origin::Stored, doubts: Doubts::default() }
    }

    /// Whether this is a plain snapshot file. Its manifest was derived from the file, and names no cluster or member.
    pub(crate) fn is_snapshot_file(&self) -> bool {
        matches!(self.origin, Origin::SnapshotFile | Origin::UnverifiedFile | Origin::Database)
    }

    pub(crate) fn is_large(&self) -> bool {
        self.snapshot.as_ref().is_some_and(BackupFile::is_large)
    }

    /// Whether a manifest that can be believed records a test restore of this whole backup by that release.
    pub(crate) fn was_tested_by(&self, release: &Version) -> bool {
        let manifest = &self.kept.manifest;
        let is_trusted = self.origin == Origin::Stored && self.doubts.used.is_empty();
        is_trusted && manifest.verify == Verify::Restore && manifest.tools_version == *release
    }

    pub(crate) fn is_database(&self) -> bool {
        self.origin == Origin::Database
    }

    /// Returns the stored backup that it cannot be opened again without. A file belongs to the user, and is never pruned.
    pub(crate) fn stored(&self) -> Option<&StoredBackup> {
        match &self.origin {
            Origin::Stored => Some(&self.kept),
            Origin::Replay(base) => Some(base),
            Origin::SnapshotFile | Origin::UnverifiedFile | Origin::Database => None,
        }
    }

    /// Returns a path that [`open_path`] opens without a network or an identity, for as long as `self` exists.
    pub(crate) async fn as_local_backup(&self) -> Result<&Path, BackupError> {
        if self.is_snapshot_file() {
            return Ok(&self.kept.path);
        }
        let Some(plain) = self.plain.as_ref() else { return Ok(&self.kept.path) };
        Manifest { setup: None, ..self.kept.manifest.to_plain() }.write(&plain.dir).await?;
        Ok(&plain.dir)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Origin {
    Stored,
    SnapshotFile,
    /// A snapshot file whose content has yet to be compared with the checksum at its end.
    UnverifiedFile,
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

/// The plain local copy of a backup that is stored elsewhere, compressed or encrypted. It is removed when the last clone is dropped.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PlainCopy {
    pub dir: PathBuf,
    _scratch: Arc<PartDir>,
}

impl PlainCopy {
    pub(in crate::backup) fn below(scratch: Arc<PartDir>, dir: PathBuf) -> Self {
        Self { dir, _scratch: scratch }
    }

    pub(in crate::backup) fn in_scratch(scratch: Arc<PartDir>) -> Self {
        Self { dir: scratch.path().to_owned(), _scratch: scratch }
    }
}
