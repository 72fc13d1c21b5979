//! Backups in a directory on the controller.

use std::collections::BTreeMap;
use std::fs::{DirEntry, File};
use std::io::{self, ErrorKind, Read};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::interface::{Folder, Sink, WriteBackup};
use crate::atomic_file::{self, WriteMode};
use crate::backup::error::BackupError;
use crate::backup::formats::damage::Stamp;
use crate::backup::formats::directory::{self, PRIVATE_FILE, PartDir};
use crate::backup::formats::listing;
use crate::backup::formats::manifest::{Listing, Manifest, StoredBackup};
use crate::backup::formats::{limits, unfinished};
use crate::erased::CollectMap as _;
use crate::units::Bytes;

#[derive(Debug)]
pub(in crate::backup) struct LocalFolder(pub PathBuf);

impl Folder for LocalFolder {
    fn child(&self, key: &str) -> Arc<dyn Folder> {
        Arc::new(Self(self.0.join(key)))
    }

    fn path(&self) -> PathBuf {
        self.0.clone()
    }

    fn is_local(&self) -> bool {
        true
    }

    fn files(&self) -> Result<BTreeMap<String, Stamp>, BackupError> {
        let mut paths = Vec::new();
        for path in entries(&self.0)? {
            if path.is_dir() {
                paths.extend(entries(&path)?);
            } else {
                paths.push(path);
            }
        }
        let stamped = |path: &PathBuf| {
            let key = path.strip_prefix(&self.0).ok()?.display().to_string();
            Some((key, Stamp::of_file(&path.metadata().ok()?)))
        };
        Ok(paths.iter().filter_map(stamped).collect_map())
    }

    fn read_all(&self, keys: &[String], max: Bytes) -> Vec<Result<Option<Vec<u8>>, BackupError>> {
        let read = |path: PathBuf| match limits::read(&path, max) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            read => read.map(Some).map_err(|error| BackupError::file(path, &error)),
        };
        keys.iter().map(|key| read(self.0.join(key))).collect()
    }

    fn write(&self, key: &str, bytes: Vec<u8>) -> Result<(), BackupError> {
        let path = self.0.join(key);
        if let Some(dir) = path.parent().filter(|dir| !dir.is_dir()) {
            directory::create_private(dir)?;
            dir.ancestors().skip(1).take(3).try_for_each(directory::sync_dir)?;
        }
        atomic_file::write(&path, &bytes, WriteMode::Private).map_err(|error| BackupError::file(path, &error))
    }

    fn remove(&self, key: &str) -> Result<(), BackupError> {
        let path = self.0.join(key);
        match std::fs::remove_file(&path) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(BackupError::file(path, &error)),
            _ => Ok(()),
        }
    }

    fn remove_empty(&self, key: &str) {
        // This fails unless it is empty.
        let _ = std::fs::remove_dir(self.0.join(key));
    }

    fn open(&self, key: &str, _size: Bytes) -> io::Result<Box<dyn Read>> {
        Ok(Box::new(limits::open(&self.0.join(key))?))
    }

    fn create(&self, key: &str) -> Result<Box<dyn Sink>, BackupError> {
        let path = self.0.join(key);
        let file = File::options().write(true).create_new(true).mode(PRIVATE_FILE).open(&path);
        Ok(Box::new(file.map_err(|error| BackupError::file(&path, &error))?))
    }

    fn backups(&self) -> Result<Listing, BackupError> {
        listing::list(&self.0)
    }

    fn manifest(&self, id: &str) -> Option<Manifest> {
        Manifest::read(&self.0.join(id)).ok()
    }

    fn add_backup(&self, id: &str, write: WriteBackup<'_>) -> Result<Manifest, BackupError> {
        let part = PartDir::create(&self.0, id)?;
        let manifest = write(&Self(part.path().to_owned()))?;
        part.keep()?;
        Ok(manifest)
    }

    fn remove_backup(&self, id: &str) -> Result<bool, BackupError> {
        directory::remove(&self.0, id).map(|()| true)
    }

    fn orphans(&self) -> Vec<PathBuf> {
        directory::orphans(&self.0)
    }

    fn unfinished_restores(&self, backups: &[StoredBackup]) -> Result<BTreeMap<String, String>, BackupError> {
        let marked =
            |backup: &StoredBackup| Some((backup.manifest.id.clone(), unfinished::unfinished_restore(&backup.path)?));
        Ok(backups.iter().filter_map(marked).collect_map())
    }
}

fn entries(dir: &Path) -> Result<Vec<PathBuf>, BackupError> {
    let found: Vec<DirEntry> = match limits::entries(dir) {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => Vec::new(),
        found => found.map_err(|error| BackupError::file(dir, &error))?,
    };
    Ok(found.iter().map(DirEntry::path).collect())
}

impl Sink for File {
    fn finish(self: Box<Self>) -> io::Result<()> {
        self.sync_all()
    }
}
