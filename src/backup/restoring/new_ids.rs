//! Gives a v2 backup a new member ID and cluster ID where `etcdctl backup` has not.
//!
//! The etcdctl of 3.5 writes new IDs into the raft snapshot, but copies the old ones into the WAL (`translateWAL` in
//! `etcdutl/backup_command.go`), from which etcd takes them.

use std::path::Path;

use super::agreement::files_in;
use crate::backup::error::BackupError;
use crate::observe::wal::format::{OwnerChange, owner_of};
use crate::units::{ClusterId, MemberId};

/// `copy` is what `etcdctl backup` has made of the data directory `original`.
pub(super) fn ensure_new_ids(original: &Path, copy: &Path) -> Result<(), BackupError> {
    let (old_member, old_cluster) = owner(original)?;
    let (member, cluster) = owner(copy)?;
    if member != old_member && cluster != old_cluster {
        return Ok(());
    }
    let random = || getrandom::u64().map_err(|error| file_error(copy, &format!("no new ID is available: {error}")));
    let mut change = OwnerChange::to(MemberId(random()?), ClusterId(random()?));
    for path in files_in(&copy.join("member/wal"), "wal").unwrap_or_default() {
        let rewritten = change.rewrite(&read(&path)?).ok_or_else(|| file_error(&path, "it is damaged"))?;
        std::fs::write(&path, rewritten).map_err(|error| BackupError::file(&path, &error))?;
    }
    Ok(())
}

fn owner(data_dir: &Path) -> Result<(MemberId, ClusterId), BackupError> {
    let dir = data_dir.join("member/wal");
    let newest = files_in(&dir, "wal").and_then(|mut files| files.pop());
    let path = newest.ok_or_else(|| file_error(&dir, "it has no WAL file"))?;
    owner_of(&read(&path)?).ok_or_else(|| file_error(&path, "it names no member"))
}

fn read(path: &Path) -> Result<Vec<u8>, BackupError> {
    std::fs::read(path).map_err(|error| BackupError::file(path, &error))
}

fn file_error(path: &Path, reason: &str) -> BackupError {
    BackupError::File { path: path.to_owned(), reason: reason.to_owned() }
}
