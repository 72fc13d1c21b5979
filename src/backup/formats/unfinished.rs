//! A backup that is being restored has a marker file in its own directory until the restore is complete. The run that
//! prunes backups may use a different state directory from the one that restores.

use std::fs::File;
use std::io::{ErrorKind, Read as _, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use super::directory::{PRIVATE_FILE, sync_dir};
use super::limits;
use crate::backup::error::BackupError;

pub(in crate::backup) const NAME: &str = "being-restored.json";
/// The maximum number of bytes that are read from the marker file.
pub(in crate::backup) const MAX_MARKER_SIZE: u64 = 4096;

/// Writes the marker file before the first effect of a restore. `who` identifies the run in one line.
pub fn begin_restore(backup: &Path, who: &str) -> Result<(), BackupError> {
    let path = backup.join(NAME);
    let write = || {
        let mut options = File::options();
        let mut file = options.write(true).create(true).truncate(true).mode(PRIVATE_FILE).open(&path)?;
        file.write_all(format!("{who}\n").as_bytes())?;
        file.sync_all()
    };
    write().map_err(|error| BackupError::file(&path, &error))?;
    sync_dir(backup)
}

/// Removes the marker file once the restore is complete.
pub fn end_restore(backup: &Path) -> Result<(), BackupError> {
    let path = backup.join(NAME);
    match std::fs::remove_file(&path) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(BackupError::file(&path, &error)),
        _ => Ok(()),
    }
}

/// Returns who started a restore of this backup and has not finished it. An unreadable marker file still counts, and
/// yields an empty string.
pub fn unfinished_restore(backup: &Path) -> Option<String> {
    let file = match limits::open(&backup.join(NAME)) {
        Err(error) if error.kind() == ErrorKind::NotFound => return None,
        Err(_) => return Some(String::new()),
        Ok(file) => file,
    };
    let mut text = Vec::new();
    let _ = file.take(MAX_MARKER_SIZE).read_to_end(&mut text);
    Some(String::from_utf8_lossy(&text).lines().next().unwrap_or_default().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn restore_marker_exists_until_the_restore_ends() {
        let backup = tempfile::tempdir().unwrap();
        assert_eq!(unfinished_restore(backup.path()), None);
        end_restore(backup.path()).unwrap();
        begin_restore(backup.path(), "a long record of an earlier run").unwrap();
        // The first restore was killed, and another one starts.
        begin_restore(backup.path(), "another run").unwrap();
        assert_eq!(unfinished_restore(backup.path()).as_deref(), Some("another run"));
        end_restore(backup.path()).unwrap();
        assert_eq!(unfinished_restore(backup.path()), None);
    }

    #[test]
    fn unreadable_marker_counts() {
        let backup = tempfile::tempdir().unwrap();
        std::fs::create_dir(backup.path().join(NAME)).unwrap();
        assert_eq!(unfinished_restore(backup.path()).as_deref(), Some(""));
    }
}
