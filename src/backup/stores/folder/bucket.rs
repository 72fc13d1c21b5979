//! Backups in a bucket: a folder for each, with the same files as a local one.
//!
//! A bucket cannot rename a folder. Instead, a backup exists once its manifest does, and a marker object tells an
//! unfinished upload or removal from a backup that has lost its manifest.

use std::collections::BTreeMap;
use std::io::{self, Read};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use super::interface::{Folder, Sink, WriteBackup};
use crate::backup::error::BackupError;
use crate::backup::formats::damage::{self, Stamp};
use crate::backup::formats::limits::MAX_RECORD_SIZE;
use crate::backup::formats::manifest::{Broken, CHECKSUM_FILE, FILE, Listing, Manifest, StoredBackup};
use crate::backup::formats::{directory, unfinished};
use crate::erased::CollectMap as _;
use crate::store::{Bucket, Listed, Object, StoreError, Upload};
use crate::units::{Bytes, Timestamp};

const INCOMPLETE: &str = "incomplete";
/// A younger upload may still be in progress, in a run with another state.
const ABANDONED_AFTER: Duration = Duration::from_secs(24 * 3600);

impl Folder for Bucket {
    fn child(&self, key: &str) -> Arc<dyn Folder> {
        Arc::new(Self::child(self, key))
    }

    fn path(&self) -> PathBuf {
        self.url("")
    }

    fn is_local(&self) -> bool {
        false
    }

    fn files(&self) -> Result<BTreeMap<String, Stamp>, BackupError> {
        Ok(self.list("")?.iter().map(|object| (object.key.clone(), Stamp::of_object(object))).collect_map())
    }

    fn read_all(&self, keys: &[String], max: Bytes) -> Vec<Result<Option<Vec<u8>>, BackupError>> {
        let objects = self.get_all(keys, max.0).into_iter();
        objects.map(|object| Ok(object?.map(|object| object.bytes))).collect()
    }

    fn write(&self, key: &str, bytes: Vec<u8>) -> Result<(), BackupError> {
        Ok(self.put(key, bytes)?)
    }

    fn remove(&self, key: &str) -> Result<(), BackupError> {
        Ok(self.delete(key)?)
    }

    fn open(&self, key: &str, size: Bytes) -> io::Result<Box<dyn Read>> {
        Ok(Box::new(self.download(key, size.0)))
    }

    fn create(&self, key: &str) -> Result<Box<dyn Sink>, BackupError> {
        Ok(Box::new(self.upload(key)))
    }

    fn backups(&self) -> Result<Listing, BackupError> {
        let mut folders = folders(self)?;
        folders.retain(|_, files| !is_unfinished(files));
        let keys: Vec<String> =
            folders.keys().flat_map(|id| [FILE, CHECKSUM_FILE].map(|name| format!("{id}/{name}"))).collect();
        let mut objects = self.get_all(&keys, MAX_RECORD_SIZE.0).into_iter();
        let mut listing = Listing::default();
        for (id, files) in folders {
            let mut next = || objects.next().unwrap_or(Ok(None));
            match read_backup(self, &id, &files, (next(), next())) {
                Ok(backup) => listing.complete.push(backup),
                Err(BackupError::Store(error)) if !error.is_about_object() && !error.is_archived() => {
                    return Err(error.into());
                }
                Err(error) => listing.broken.push(Broken { id, error }),
            }
        }
        listing.sort();
        Ok(listing)
    }

    fn manifest(&self, id: &str) -> Option<Manifest> {
        let object = self.child(id).get(FILE, MAX_RECORD_SIZE.0).ok()??;
        Manifest::parse(&object.bytes, None, &self.url(id)).ok()
    }

    fn add_backup(&self, id: &str, write: WriteBackup<'_>) -> Result<Manifest, BackupError> {
        directory::check_id(id)?;
        let folder = self.child(id);
        if folder.get(FILE, MAX_RECORD_SIZE.0)?.is_some() {
            return Err(BackupError::AlreadyThere { path: self.url(id) });
        }
        folder.put(INCOMPLETE, b"\n".to_vec())?;
        let written = write(&folder);
        // If this fails, a complete backup is still valid, and the rest is removed by a later pruning.
        let _ = if written.is_ok() {
            folder.delete(INCOMPLETE).map_err(BackupError::from)
        } else {
            self.remove_backup(id).map(drop)
        };
        written
    }

    fn remove_backup(&self, id: &str) -> Result<bool, BackupError> {
        directory::check_id(id)?;
        let folder = self.child(id);
        let objects = folder.list("")?;
        // Writing the marker again would restart its retention.
        let is_marked = objects.iter().any(|object| object.key == INCOMPLETE);
        if !is_marked {
            folder.put(INCOMPLETE, b"\n".to_vec())?;
        }
        if !folder.delete_unless_retained(FILE)? {
            folder.delete_unless_retained(INCOMPLETE)?;
            return Ok(false);
        }
        let others = objects.iter().map(|object| object.key.as_str()).filter(|key| ![FILE, INCOMPLETE].contains(key));
        for key in others.chain([INCOMPLETE]) {
            // The marker stays with what is retained, for a later sweep.
            if !folder.delete_unless_retained(key)? {
                break;
            }
        }
        Ok(true)
    }

    fn sweep(&self) -> Result<(), BackupError> {
        let before = (Timestamp::now() - ABANDONED_AFTER).unix_seconds();
        let is_old = |files: &BTreeMap<String, Listed>| files.values().all(|object| object.modified < before);
        let mut abandoned = folders(self)?.into_iter().filter(|(_, files)| is_unfinished(files) && is_old(files));
        abandoned.try_for_each(|(id, _)| self.remove_backup(&id).map(drop))
    }

    fn unfinished_restores(&self, _backups: &[StoredBackup]) -> Result<BTreeMap<String, String>, BackupError> {
        let marked = folders(self)?.into_iter().filter(|(_, files)| files.contains_key(unfinished::NAME));
        let with_record = |(id, _): (String, _)| {
            let marker = self.child(&id).get(unfinished::NAME, unfinished::MAX_MARKER_SIZE).ok().flatten();
            (id, marker.map(|object| String::from_utf8_lossy(&object.bytes).into_owned()).unwrap_or_default())
        };
        Ok(marked.map(with_record).collect_map())
    }
}

impl Sink for Upload {
    fn finish(self: Box<Self>) -> io::Result<()> {
        Self::finish(*self).map_err(io::Error::other)
    }
}

/// The objects of each folder, by name.
type Folders = BTreeMap<String, BTreeMap<String, Listed>>;

fn folders(bucket: &Bucket) -> Result<Folders, BackupError> {
    let mut folders = Folders::new();
    for object in bucket.list("")? {
        let Some((id, name)) = object.key.split_once('/') else { continue };
        if directory::check_id(id).is_ok() && !name.contains('/') {
            folders.entry(id.to_owned()).or_default().insert(name.to_owned(), object.clone());
        }
    }
    Ok(folders)
}

fn is_unfinished(files: &BTreeMap<String, Listed>) -> bool {
    files.contains_key(INCOMPLETE) && !files.contains_key(FILE)
}

type Fetched = Result<Option<Object>, StoreError>;

fn read_backup(
    bucket: &Bucket,
    id: &str,
    files: &BTreeMap<String, Listed>,
    (manifest, checksum): (Fetched, Fetched),
) -> Result<StoredBackup, BackupError> {
    let path = bucket.url(id);
    let missing = |name: &str| BackupError::Damaged { path: path.join(name), reason: "it does not exist".to_owned() };
    let text = manifest?.ok_or_else(|| missing(FILE))?.bytes;
    let manifest = Manifest::parse(&text, checksum?.map(|object| object.bytes).as_deref(), &path)?;
    let backup = StoredBackup { path: path.clone(), manifest };
    let stamp_of = |name: &str| files.get(name).map(Stamp::of_object);
    backup.check_is(id, stamp_of(damage::MARKER), |name| stamp_of(name).ok_or_else(|| missing(name)))?;
    Ok(backup)
}
