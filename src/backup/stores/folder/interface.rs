//! The one interface through which backups and the change log are stored.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::backup::error::BackupError;
use crate::backup::formats::damage::Stamp;
use crate::backup::formats::limits;
use crate::backup::formats::manifest::{Listing, Manifest, StoredBackup};
use crate::store::StoreError;
use crate::units::Bytes;

/// Writes the files of a new backup, the manifest last, and returns that.
pub(in crate::backup) type WriteBackup<'a> = &'a dyn Fn(&dyn Folder) -> Result<Manifest, BackupError>;

/// A directory, or a prefix in a bucket. A key is a relative path. Every call blocks.
pub(in crate::backup) trait Folder: std::fmt::Debug + Send + Sync {
    fn child(&self, key: &str) -> Arc<dyn Folder>;

    /// Returns the path or the URL.
    fn path(&self) -> PathBuf;

    /// Whether other programs can use the files in place.
    fn is_local(&self) -> bool;

    /// Returns the files in this folder and in those directly below it, by key.
    fn files(&self) -> Result<BTreeMap<String, Stamp>, BackupError>;

    /// Reads whole files, with `None` for one that does not exist. One that is larger than `max` is an error.
    fn read_all(&self, keys: &[String], max: Bytes) -> Vec<Result<Option<Vec<u8>>, BackupError>>;

    fn read_one(&self, key: &str, max: Bytes) -> Result<Option<Vec<u8>>, BackupError> {
        self.read_all(&[key.to_owned()], max).remove(0)
    }

    /// Creates or replaces a file, atomically and durably.
    fn write(&self, key: &str, bytes: Vec<u8>) -> Result<(), BackupError>;

    /// Removes a file, if it exists.
    fn remove(&self, key: &str) -> Result<(), BackupError>;

    /// Removes a folder, if it is empty and has not disappeared with its last file.
    fn remove_empty(&self, _key: &str) {}

    /// Streams a file that is expected to have `size` bytes.
    fn open(&self, key: &str, size: Bytes) -> io::Result<Box<dyn Read>>;

    fn create(&self, key: &str) -> Result<Box<dyn Sink>, BackupError>;

    fn backups(&self) -> Result<Listing, BackupError>;

    /// Returns a backup's manifest, whatever state its other files are in.
    fn manifest(&self, id: &str) -> Option<Manifest>;

    /// Adds a backup, which listings show only once it is whole.
    fn add_backup(&self, id: &str, write: WriteBackup<'_>) -> Result<Manifest, BackupError>;

    /// Returns `false`, and leaves the backup whole, if the store still retains it.
    fn remove_backup(&self, id: &str) -> Result<bool, BackupError>;

    /// Removes what killed uploads and removals left.
    fn sweep(&self) -> Result<(), BackupError> {
        Ok(())
    }

    /// Returns the local directories that killed backups left.
    fn orphans(&self) -> Vec<PathBuf> {
        Vec::new()
    }

    /// Returns who is restoring each backup that has a restore marker, by ID.
    fn unfinished_restores(&self, backups: &[StoredBackup]) -> Result<BTreeMap<String, String>, BackupError>;

    /// Reads a small file whose size is known.
    fn read(&self, key: &str, size: Bytes) -> Result<Vec<u8>, BackupError> {
        let read = self.open(key, size).and_then(|file| limits::read_to_end(file, size));
        read.map_err(|error| stream_error(&self.path().join(key), error))
    }
}

/// A file that is being written.
pub(in crate::backup) trait Sink: Write {
    fn finish(self: Box<Self>) -> io::Result<()>;
}

pub(in crate::backup) fn stream_error(path: &Path, error: io::Error) -> BackupError {
    error.downcast::<StoreError>().map_or_else(|error| BackupError::file(path, &error), BackupError::Store)
}
