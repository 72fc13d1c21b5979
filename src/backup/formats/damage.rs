//! Remembers that a stored file was found damaged, so that commands which only list the store know it too.
//!
//! A marker beside the file records that. It counts only until the file is written again, so a file that is put back from
//! a copy needs no further step.

use std::fs::Metadata;
use std::os::unix::fs::MetadataExt as _;

use crate::backup::error::BackupError;
use crate::etcd::snapshot::SnapshotFileError;
use crate::store::Listed;
use crate::units::Timestamp;

/// The name of the marker in a backup's folder, and the extension of that of a segment.
pub(in crate::backup) const MARKER: &str = "damaged";

/// Changes whenever a file is written. Only the stamps of one store can be compared.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(in crate::backup) struct Stamp {
    pub size: u64,
    /// Seconds and nanoseconds, by the store's clock.
    changed: (i64, i64),
}

impl Stamp {
    /// The time of the last change of the inode, because copying can preserve the modification time.
    pub fn of_file(metadata: &Metadata) -> Self {
        Self { size: metadata.len(), changed: (metadata.ctime(), metadata.ctime_nsec()) }
    }

    pub fn of_object(object: &Listed) -> Self {
        Self { size: object.size, changed: (object.modified, 0) }
    }

    /// An account that writes the file cannot choose this time.
    pub fn changed_at(self) -> Timestamp {
        Timestamp::from_unix_millis(u64::try_from(self.changed.0).unwrap_or_default().saturating_mul(1000))
    }

    /// Whether a marker with this stamp still describes the file.
    pub fn marks(self, file: Self) -> bool {
        self.changed >= file.changed
    }
}

impl BackupError {
    /// Whether a backup's file was read and is not what was written. An outage or a wrong key says nothing about it.
    pub(crate) fn is_damage(&self) -> bool {
        match self {
            Self::SnapshotFile(SnapshotFileError::Unreadable { .. }) => false,
            Self::SnapshotFile(_) | Self::Damaged { .. } => true,
            _ => false,
        }
    }
}
