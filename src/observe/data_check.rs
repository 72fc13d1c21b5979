//! Checks a member's data without starting etcd on it. The files are only read, and are examined on the controller.

use std::path::Path;
use std::time::Duration;

use tempfile::NamedTempFile;
use tokio::io::{AsyncWrite, AsyncWriteExt as _};

use super::inventory::{Damage, DataDirFacts};
use super::wal;
use crate::etcd::{BoltError, SnapshotDb};
use crate::host::{Command, Host, HostError};
use crate::units::{Bytes, MemberId, RaftIndex, Revision};

const READ_DEADLINE: Duration = Duration::from_secs(3600);
/// etcd starts a new WAL file after 64 MB, and the last batch of entries may exceed that.
const MAX_WAL_FILE: Bytes = Bytes::mebi(1024);

#[derive(Debug, thiserror::Error)]
pub(crate) enum ReadError {
    #[error(transparent)]
    Host(#[from] HostError),
    #[error("cannot keep a copy of the database on this machine: {0}")]
    Local(#[from] std::io::Error),
}

/// Returns what would keep member `id` from starting as a cluster of one. The database is copied to the directory `scratch`.
pub(crate) async fn find_damage(
    host: &Host,
    (data, id): (&DataDirFacts, MemberId),
    scratch: &Path,
) -> Result<Option<Damage>, ReadError> {
    let Some(copy) = copy_database(host, &data.path, scratch).await? else { return Ok(Some(Damage::Database)) };
    let read_all = move |db: &SnapshotDb| Ok((db.check_pages()?, db.applied_index()?, db.is_learner(id)?));
    let applied = match SnapshotDb::read(copy.path(), read_all).await {
        Ok(((), _, true)) => return Ok(Some(Damage::Learner)),
        Ok(((), applied, false)) => applied,
        Err(BoltError::Io(error)) if error.kind() != std::io::ErrorKind::UnexpectedEof => return Err(error.into()),
        Err(_) => return Ok(Some(Damage::Database)),
    };

    let snapshot = data.newest_snap.as_ref().map_or(RaftIndex(0), |snap| snap.index);
    // etcd then takes the database that came with the snapshot, if that is still there.
    let received = format!("{}/member/snap/{:016x}.snap.db", data.path, snapshot.0);
    if applied < snapshot && !host.run(&Command::new("test", &["-f", &received])).await?.success() {
        return Ok(Some(Damage::BehindSnapshot { applied, snapshot }));
    }

    let Some((dir, listing)) = wal::list(host, &data.path, data.wal_dir.as_deref()).await else {
        return Ok(Some(Damage::Log {
            path: data.wal_dir.clone().unwrap_or_else(|| format!("{}/member/wal", data.path)),
        }));
    };
    // etcd reads all files when it searches for its snapshots.
    let names = wal::files_from(&listing, RaftIndex(0));
    for (number, name) in (1..).zip(&names) {
        let path = format!("{dir}/{name}");
        let mut bytes = Vec::new();
        if !read(host, &path, &mut bytes, MAX_WAL_FILE).await? || !wal::format::is_intact(&bytes, number == names.len())
        {
            return Ok(Some(Damage::Log { path }));
        }
    }
    Ok(None)
}

/// Returns whether the host could read the whole file.
async fn read(
    host: &Host,
    path: &str,
    to: &mut (dyn AsyncWrite + Send + Unpin),
    limit: Bytes,
) -> Result<bool, HostError> {
    Ok(host.receive(&Command::read_file(path).deadline(READ_DEADLINE), to, limit).await?.success())
}

/// Copies the database in `data_dir` to `dir` on the controller, if it can be read.
pub(crate) async fn copy_database(host: &Host, data_dir: &str, dir: &Path) -> Result<Option<NamedTempFile>, ReadError> {
    copy_database_file(host, &format!("{data_dir}/member/snap/db"), dir).await
}

pub(crate) async fn copy_database_file(
    host: &Host,
    path: &str,
    dir: &Path,
) -> Result<Option<NamedTempFile>, ReadError> {
    let copy = NamedTempFile::new_in(dir)?;
    let mut file = tokio::fs::File::from_std(copy.reopen()?);
    let is_whole = read(host, path, &mut file, Bytes(u64::MAX)).await?;
    file.flush().await?;
    Ok(is_whole.then_some(copy))
}

/// Returns a copy of a member's database with its revision, unless it is missing or damaged.
pub(crate) async fn copy_intact_database(
    host: &Host,
    data: &DataDirFacts,
    dir: &Path,
) -> Result<Option<(Revision, NamedTempFile)>, ReadError> {
    let Some(copy) = copy_database(host, &data.path, dir).await? else { return Ok(None) };
    let check = |db: &SnapshotDb| {
        db.check_pages()?;
        Ok(db.revisions()?.current)
    };
    Ok(SnapshotDb::read(copy.path(), check).await.ok().map(|revision| (revision, copy)))
}

/// Returns how far a member's database has got, if it can be copied to the directory `scratch` and read.
pub(crate) async fn database_revision(host: &Host, data: &DataDirFacts, scratch: &Path) -> Option<Revision> {
    let copy = copy_database(host, &data.path, scratch).await.ok()??;
    let read = |db: &SnapshotDb| Ok(db.revisions()?.current);
    SnapshotDb::read(copy.path(), read).await.ok()
}
