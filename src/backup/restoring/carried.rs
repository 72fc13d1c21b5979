//! A backup's snapshot with today's leases and users in place of its own. It stays on the controller until the restore has
//! succeeded, because all members must get the same file, and what it was made from is gone once they have stopped.

use std::path::Path;

use super::packed_set;
use crate::backup::error::BackupError;
use crate::backup::formats::manifest::{SNAPSHOT, V3Content};
use crate::backup::formats::opened::{BackupFile, Opened, Origin};
use crate::backup::formats::rebuilt;
use crate::etcd::snapshot::read_trailer;
use crate::etcd::{DatabaseEdit, Holdings, SnapshotDb};

/// Writes the snapshot for the restore `run` below `dir`. It has the holdings `old`, and gets `new`.
pub(crate) async fn write(
    opened: &Opened,
    (old, new): (Holdings, Holdings),
    is_bumped_later: bool,
    (dir, run): (&Path, &str),
) -> Result<Option<Opened>, BackupError> {
    let Some(source) = &opened.snapshot else { return Ok(None) };
    // The result gets a new checksum.
    super::snapshot_file::verify_file(&mut opened.clone(), &|_| ()).await?;
    let run_dir = packed_set::begin(dir, run)?;
    let part = tempfile::NamedTempFile::new_in(&run_dir).map_err(|error| BackupError::file(&run_dir, &error))?;
    let path = run_dir.join(SNAPSHOT);
    let written = SnapshotDb::read(&source.path, move |db| {
        let edit = DatabaseEdit { holdings: Some((&old, &new)), bump: None, is_bumped_later };
        db.write_edited(&edit, part.reopen()?)?;
        rebuilt::add_trailer(part.reopen()?)?;
        part.persist(path).map_err(|failed| failed.error)?;
        Ok(())
    });
    written.await.map_err(|error| rebuilt::error(&run_dir, error))?;
    open(opened, dir, run).await
}

/// Returns the backup with the snapshot that `run` has written, if this machine has that.
pub(crate) async fn open(opened: &Opened, dir: &Path, run: &str) -> Result<Option<Opened>, BackupError> {
    let path = packed_set::run_dir(dir, run)?.join(SNAPSHOT);
    let Some(trailer) = read_trailer(&path) else { return Ok(None) };
    let revisions = SnapshotDb::read(&path, SnapshotDb::revisions).await;
    let revision = revisions.map_err(|error| BackupError::not_a_snapshot(&path, &error))?.current;
    let mut carried = opened.clone();
    if carried.origin == Origin::UnverifiedFile {
        carried.origin = Origin::SnapshotFile;
    }
    carried.kept.manifest.v3 = Some(V3Content { size: trailer.size, sha256: trailer.sha256, revision, keys: None });
    carried.snapshot = Some(BackupFile { path, size: trailer.size, sha256: trailer.sha256 });
    Ok(Some(carried))
}

pub(crate) fn exists(dir: &Path, run: &str) -> bool {
    packed_set::run_dir(dir, run).is_ok_and(|run_dir| run_dir.join(SNAPSHOT).is_file())
}
