//! Creates backup directories atomically: a backup is written to a hidden directory next to its final name, and renamed
//! at the end. The leftovers of a killed controller are recognized by its PID and removed by the next one.

use std::fs::{File, TryLockError};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use crate::backup::error::BackupError;
use crate::git_ignore;
use crate::store::{self, if_exists};

pub(in crate::backup) const PRIVATE_FILE: u32 = 0o600;
/// The maximum length of a backup's name.
const MAX_ID_LEN: usize = 100;
/// The suffix of directories that are being created or removed: `.ID.PID.part`.
const PART: &str = "part";

/// A backup directory in progress. It is removed on drop unless it was kept.
#[derive(Debug)]
pub(crate) struct PartDir {
    path: PathBuf,
    destination: PathBuf,
    /// Shows that it is in use to a controller in another PID namespace.
    _lock: File,
}

impl PartialEq for PartDir {
    fn eq(&self, other: &Self) -> bool {
        self.path == other.path
    }
}

impl Eq for PartDir {}

impl PartDir {
    pub(in crate::backup) fn create(dir: &Path, id: &str) -> Result<Self, BackupError> {
        check_id(id)?;
        create_hidden(dir)?;
        sweep(dir);
        let destination = dir.join(id);
        if destination.symlink_metadata().is_ok() {
            return Err(BackupError::AlreadyThere { path: destination });
        }
        let path = hidden(dir, id);
        remove_tree(&path)?;
        create_private(&path)?;
        let lock = File::open(&path).map_err(|error| BackupError::file(&path, &error))?;
        // Not every file system has locks.
        let _ = lock.try_lock_shared();
        Ok(Self { path, destination, _lock: lock })
    }

    /// Creates a directory that is never kept.
    pub(crate) fn temporary(dir: &Path) -> Result<Self, BackupError> {
        static COUNT: AtomicU64 = AtomicU64::new(0);
        Self::create(dir, &format!("plain-{}", COUNT.fetch_add(1, Ordering::Relaxed)))
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Renames the directory to its final name, which makes it a backup.
    pub(in crate::backup) fn keep(self) -> Result<PathBuf, BackupError> {
        sync_dir(&self.path)?;
        std::fs::rename(&self.path, &self.destination).map_err(|error| BackupError::file(&self.destination, &error))?;
        if let Some(parent) = self.destination.parent() {
            sync_dir(parent)?;
        }
        Ok(self.destination.clone())
    }
}

impl Drop for PartDir {
    fn drop(&mut self) {
        // After `keep`, this path no longer exists.
        let _ = std::fs::remove_dir_all(&self.path);
    }
}

/// Removes a stored backup. It is renamed first, so that a half-removed one is never mistaken for a backup.
pub(in crate::backup) fn remove(dir: &Path, id: &str) -> Result<(), BackupError> {
    check_id(id)?;
    let path = dir.join(id);
    let renamed = hidden(dir, id);
    std::fs::rename(&path, &renamed).map_err(|error| BackupError::file(&path, &error))?;
    std::fs::remove_dir_all(&renamed).map_err(|error| BackupError::file(&renamed, &error))
}

fn hidden(dir: &Path, id: &str) -> PathBuf {
    dir.join(format!(".{id}.{}.{PART}", std::process::id()))
}

pub(in crate::backup) fn check_id(id: &str) -> Result<(), BackupError> {
    let is_safe = id.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
    if is_safe && id.starts_with(|c: char| c.is_ascii_alphanumeric()) && id.len() <= MAX_ID_LEN {
        return Ok(());
    }
    Err(BackupError::Id { id: id.chars().take(MAX_ID_LEN).flat_map(char::escape_debug).collect() })
}

pub(in crate::backup) fn create_private(path: &Path) -> Result<(), BackupError> {
    store::create_private_dir(path).map_err(|error| BackupError::file(path, &error))
}

/// Removes a directory with its contents, if it exists.
pub(in crate::backup) fn remove_tree(path: &Path) -> Result<(), BackupError> {
    if_exists(std::fs::remove_dir_all(path)).map(drop).map_err(|error| BackupError::file(path, &error))
}

/// Creates the directory of a cluster's backups, which may be inside a checkout.
fn create_hidden(dir: &Path) -> Result<(), BackupError> {
    create_private(dir)?;
    if git_ignore::is_hidden(dir) {
        return Ok(());
    }
    git_ignore::hide_dir(dir).map_err(|error| BackupError::file(dir, &error))
}

/// Creates a file that only this user can read.
pub(in crate::backup) async fn create_file(path: &Path) -> Result<tokio::fs::File, BackupError> {
    let file = tokio::fs::File::options().write(true).create_new(true).mode(PRIVATE_FILE).open(path).await;
    file.map_err(|error| BackupError::file(path, &error))
}

pub(in crate::backup) fn sync_dir(path: &Path) -> Result<(), BackupError> {
    store::sync_dir(path).map_err(|error| BackupError::file(path, &error))
}

/// Returns the directories of unfinished backups whose controller has exited.
pub fn orphans(dir: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    entries.map(|entry| entry.path()).filter(|path| is_orphan(path)).collect()
}

/// Removes one of the directories that [`orphans`] returns.
pub fn remove_orphan(path: &Path) -> Result<(), BackupError> {
    if !is_orphan(path) {
        return Err(BackupError::File {
            path: path.to_owned(),
            reason: "not a leftover of an unfinished backup".to_owned(),
        });
    }
    std::fs::remove_dir_all(path).map_err(|error| BackupError::file(path, &error))
}

/// Removes the leftovers of controllers that have exited. Errors are ignored, because they must not prevent a backup.
fn sweep(dir: &Path) {
    for path in orphans(dir) {
        let _ = std::fs::remove_dir_all(path);
    }
}

fn is_orphan(path: &Path) -> bool {
    let is_locked = |dir: File| matches!(dir.try_lock(), Err(TryLockError::WouldBlock));
    path.file_name().and_then(|name| name.to_str()).is_some_and(names_no_process)
        && !File::open(path).is_ok_and(is_locked)
}

fn names_no_process(name: &str) -> bool {
    let Some(rest) = name.strip_prefix('.').and_then(|name| name.strip_suffix(PART)) else { return false };
    let Some(pid) = rest.strip_suffix('.').and_then(|rest| rest.rsplit('.').next()) else { return false };
    let Ok(pid) = pid.parse::<u32>() else { return false };
    pid != std::process::id() && Path::new("/proc/self").exists() && !Path::new(&format!("/proc/{pid}")).exists()
}

/// The folder of all logs. It cannot be the name of a backup.
pub(in crate::backup) const LOG_FOLDER: &str = "_log";

/// It cannot be the name of a backup.
pub(in crate::backup) const BRANCH_FOLDER: &str = "_branches";

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn a_backup_of_another_pid_namespace_is_no_orphan() {
        let root = tempfile::tempdir().unwrap();
        let part = PartDir::create(root.path(), "b1").unwrap();
        std::fs::rename(part.path(), root.path().join(".b1.4194999.part")).unwrap();
        assert_eq!(orphans(root.path()), Vec::<PathBuf>::new());
    }

    #[test]
    fn directory_is_complete_or_absent() {
        let root = tempfile::tempdir().unwrap();
        let dir = root.path().join("backups");
        let part = PartDir::create(&dir, "b1").unwrap();
        let mode = part.path().metadata().unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o700);
        std::fs::write(part.path().join("x"), "1").unwrap();
        drop(part);
        let left: Vec<_> = std::fs::read_dir(&dir).unwrap().map(|entry| entry.unwrap().file_name()).collect();
        assert_eq!(left, [".gitignore"]);

        let part = PartDir::create(&dir, "b1").unwrap();
        std::fs::write(part.path().join("x"), "1").unwrap();
        assert_eq!(part.keep().unwrap(), dir.join("b1"));
        assert!(dir.join("b1/x").exists());
        assert!(matches!(PartDir::create(&dir, "b1"), Err(BackupError::AlreadyThere { .. })));
        remove(&dir, "b1").unwrap();
        assert_eq!(std::fs::read_dir(&dir).unwrap().count(), left.len());
    }

    #[test]
    fn name_cannot_escape_the_directory() {
        let root = tempfile::tempdir().unwrap();
        for id in ["", "..", ".", "a/b", "/etc", "-x", "a\nb", &"x".repeat(101)] {
            assert!(matches!(PartDir::create(root.path(), id), Err(BackupError::Id { .. })), "{id:?}");
        }
    }

    #[test]
    fn only_leftovers_of_dead_controllers_are_removed() {
        let root = tempfile::tempdir().unwrap();
        // Above the largest possible PID.
        let stale = root.path().join(".b1.4194999.part");
        let own = root.path().join(format!(".b2.{}.part", std::process::id()));
        let others = [".hidden", "b3", ".b4.part", ".b5.x.part"].map(|name| root.path().join(name));
        for path in others.iter().chain([&stale, &own]) {
            std::fs::create_dir(path).unwrap();
        }
        drop(PartDir::create(root.path(), "b6").unwrap());
        assert!(!stale.exists() && own.exists());
        assert!(others.iter().all(|path| path.exists()));
    }
}
