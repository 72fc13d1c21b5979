//! Writes a backup's snapshot to a file of the user's, as `etcdctl snapshot save` would have.

use std::fs::File;
use std::path::Path;

use super::{BackupError, BackupFile};
use crate::etcd::snapshot;

/// The file appears whole or not at all, is private, and never replaces another.
pub(crate) async fn export(snapshot: &BackupFile, to: &Path) -> Result<(), BackupError> {
    let file_error = |error: std::io::Error| BackupError::Export { path: to.to_owned(), reason: error.to_string() };
    let dir = to.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let mut part = tempfile::Builder::new().prefix(".quorate-part-").tempfile_in(dir).map_err(file_error)?;
    let mut from = File::open(&snapshot.path).map_err(|error| BackupError::file(&snapshot.path, &error))?;
    std::io::copy(&mut from, part.as_file_mut()).map_err(file_error)?;
    part.as_file().sync_all().map_err(file_error)?;
    snapshot::verify(part.path(), None).await?;
    part.persist_noclobber(to).map(drop).map_err(|refused| file_error(refused.error))
}
