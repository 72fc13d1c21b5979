//! Writes a snapshot file on the controller, from a database and any revisions that were replayed on it.

use std::fs::File;
use std::io::{self, Read as _, Seek as _, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use super::directory::PRIVATE_FILE;
use super::manifest::SNAPSHOT;
use super::opened::BackupFile;
use crate::backup::error::BackupError;
use crate::etcd::{BoltError, History};
use crate::units::{Bytes, Hasher, Revision, Sha256};

/// `database` is the file at `path`.
pub(in crate::backup) fn open(database: File, path: &Path, scratch: &Path) -> Result<History, BackupError> {
    let scratch = tempfile::tempfile_in(scratch).map_err(|error| BackupError::file(scratch, &error))?;
    History::open(database, scratch).map_err(|error| BackupError::not_a_snapshot(path, &error))
}

pub(in crate::backup) fn open_path(path: &Path, scratch: &Path) -> Result<History, BackupError> {
    open(File::open(path).map_err(|error| BackupError::file(path, &error))?, path, scratch)
}

pub(crate) fn error(path: &Path, error: BoltError) -> BackupError {
    match error {
        BoltError::Io(error) => BackupError::file(path, &error),
        other => BackupError::not_a_snapshot(path, &other),
    }
}

/// Returns the new file in `dir`, and the digest at its end. `source` is for messages.
pub(in crate::backup) fn write(
    history: &History,
    compacted: Revision,
    (source, dir): (&Path, &Path),
) -> Result<(BackupFile, Sha256), BackupError> {
    let path = dir.join(SNAPSHOT);
    let file_error = |error| BackupError::file(&path, &error);
    let file =
        File::options().read(true).write(true).create_new(true).mode(PRIVATE_FILE).open(&path).map_err(file_error)?;
    let file = history.write(compacted, file).map_err(|error| match error {
        BoltError::Io(error) => file_error(error),
        other => BackupError::not_a_snapshot(source, &other),
    })?;
    let (size, trailer, sha256) = add_trailer(file).map_err(file_error)?;
    Ok((BackupFile { path, size, sha256 }, trailer))
}

/// Returns the final size, the digest of the database, and that of the whole file.
pub(in crate::backup) fn add_trailer(mut file: File) -> io::Result<(Bytes, Sha256, Sha256)> {
    let mut hash = Hasher::default();
    let mut buffer = vec![0; 256 * 1024];
    file.rewind()?;
    while let read @ 1.. = file.read(&mut buffer)? {
        hash.update(&buffer[..read]);
    }
    let trailer = hash.clone().finish();
    file.write_all(&trailer.0)?;
    Ok((Bytes(file.stream_position()?), trailer, hash.finish_with(trailer.0)))
}
