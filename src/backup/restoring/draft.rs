//! The controller's copy of a backup's database, which a restore edits, and the test of the result.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::path::Path;

use tempfile::NamedTempFile;

use crate::backup::error::BackupError;
use crate::backup::formats::directory::{self, PartDir};
use crate::backup::formats::opened::Opened;
use crate::backup::formats::rebuilt;
use crate::backup::taking::programs::{LONE_NAME, LONE_PEER_URL, Release};
use crate::backup::taking::request::Tools;
use crate::backup::taking::test_restore::{Start, TestRestore};
use crate::backup::taking::v3::TRAILER_SIZE;
use crate::erased::tasks;
use crate::etcd::{BoltError, StoredCluster};
use crate::units::{Bytes, Hasher, Revision};

/// Copies the database of the backup's snapshot to `scratch`. It is verified on the way, because the file may not be Quorate's own, and
/// a nightly job may have replaced it since the plan.
pub(crate) async fn copy_database(opened: &Opened, scratch: &Path) -> Result<NamedTempFile, BackupError> {
    let (Some(snapshot), Some(recorded)) = (opened.snapshot.clone(), &opened.kept.manifest.v3) else {
        return Err(BackupError::not_a_snapshot(&opened.kept.path, &"it has no v3 keys"));
    };
    let mut copy = NamedTempFile::new_in(scratch).map_err(|error| BackupError::file(scratch, &error))?;
    let source = File::open(&snapshot.path).map_err(|error| BackupError::file(&snapshot.path, &error))?;
    let copied = tasks::spawn_blocking(move || {
        let mut source = source.take(snapshot.size.0.saturating_sub(TRAILER_SIZE));
        let mut hasher = Hasher::default();
        let mut buffer = vec![0; 256 * 1024];
        while let read @ 1.. = source.read(&mut buffer)? {
            hasher.update(&buffer[..read]);
            copy.write_all(&buffer[..read])?;
        }
        Ok((copy, hasher.finish()))
    });
    let (copy, digest) =
        copied.await.map_err(io::Error::other).flatten().map_err(|error| BackupError::file(scratch, &error))?;
    if digest != recorded.sha256 {
        return Err(BackupError::not_a_snapshot(
            &opened.kept.path,
            &"its content does not match the checksum at its end",
        ));
    }
    Ok(copy)
}

/// Returns the cluster of one that a test starts as.
pub(crate) fn lone_cluster() -> StoredCluster {
    // The constant is a valid name.
    let name = LONE_NAME.parse().expect("a member name");
    StoredCluster::new(&BTreeMap::from([(name, vec![LONE_PEER_URL.to_owned()])]), "quorate-trial")
}

/// A member's data. The small files are each a name and the content.
pub(crate) struct DataFiles<'a> {
    pub database: &'a Path,
    pub raft_snapshot: (String, Vec<u8>),
    pub wal: (String, Vec<u8>),
}

/// Starts the release on these files, and returns the revision at which it serves. `edit` gets the copy of the database first.
pub(crate) async fn test_start(
    files: DataFiles<'_>,
    edit: impl FnOnce(&File) -> Result<(), BoltError> + Send + 'static,
    tools: &Tools<'_>,
    scratch: &Path,
) -> Result<Revision, BackupError> {
    let release = Release::find(tools).await?;
    let work_dir = PartDir::temporary(scratch)?;
    let data_dir = work_dir.path().join("v3");
    for (subdirectory, (name, content)) in [("member/snap", &files.raft_snapshot), ("member/wal", &files.wal)] {
        let dir = data_dir.join(subdirectory);
        directory::create_private(&dir)?;
        std::fs::write(dir.join(name), content).map_err(|error| BackupError::file(&dir, &error))?;
    }
    let source = files.database.to_owned();
    let target = data_dir.join("member/snap/db");
    let copied = tasks::spawn_blocking(move || {
        let size = std::fs::copy(source, &target)?;
        edit(&File::options().read(true).write(true).open(target)?)?;
        Ok(Bytes(size))
    });
    let copied = copied.await.map_err(|error| BoltError::Io(io::Error::other(error))).flatten();
    let size = copied.map_err(|error| rebuilt::error(&data_dir, error))?;
    let copy = TestRestore::start(&release, &data_dir, size, Start::Plain).await?;
    let status = copy.client.status().await;
    copy.stop().await;
    Ok(status.map_err(BackupError::from_restored_copy)?.revision)
}
