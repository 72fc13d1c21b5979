//! Opens a plain snapshot file, as `etcdctl snapshot save` writes it, or a member's database, for a restore or a
//! verification. Either may be compressed.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::unpack::{MAX_UNPACKED_SIZE, Packing, Unpacker};
use crate::backup::error::BackupError;
use crate::backup::formats::directory::PartDir;
use crate::backup::formats::manifest::{Manifest, StoredBackup, V3Content};
use crate::backup::formats::opened::{BackupFile, Opened, Origin, PlainCopy};
use crate::backup::formats::rebuilt;
use crate::backup::stores::background::in_background;
use crate::etcd::SnapshotDb;
use crate::etcd::snapshot::{self, SnapshotFileError};
use crate::facts::origin::Doubts;
use crate::spec::model::Verify;
use crate::units::{Bytes, ClusterId, MemberId, RaftIndex, Revision, Sha256, Timestamp, Version};

/// The placeholder for the names of the cluster and the member, which a snapshot does not record.
const UNKNOWN: &str = "unknown";

/// Checks the file and describes it in a manifest that exists only in memory.
///
/// The ID is derived from the content, so an interrupted restore accepts the same snapshot at any path, and no other
/// snapshot at the same path. Values that a snapshot does not record are zero or [`UNKNOWN`]. The file is never
/// modified.
pub(in crate::backup) async fn open(
    path: &Path,
    scratch: &Path,
    progress: &(dyn Fn(Bytes) + Send + Sync),
) -> Result<Opened, BackupError> {
    let unpacked = unpack(path, scratch).await?;
    let content = unpacked.as_ref().map_or(path, |unpacked| &unpacked.path);
    let size = Bytes(path.metadata().map_or(0, |metadata| metadata.len()));
    // The caller only knows the size of its file.
    let progress = |done: Bytes| progress(done.min(size));
    match snapshot::verify_and_digest(content, None, &progress).await {
        Ok((facts, sha256)) => {
            let snapshot = BackupFile { path: content.to_owned(), size: facts.size, sha256 };
            let opened = describe(path, snapshot, facts.sha256, Origin::SnapshotFile).await?;
            Ok(Opened { plain: unpacked.map(|unpacked| unpacked.holder), ..opened })
        }
        Err(SnapshotFileError::NoDigest { .. }) => from_database(path, content, scratch).await,
        Err(error) => Err(explain(path, error)),
    }
}

struct Unpacked {
    path: PathBuf,
    holder: PlainCopy,
}

/// Returns `None` if the file is not compressed.
async fn unpack(path: &Path, scratch: &Path) -> Result<Option<Unpacked>, BackupError> {
    let Some(packing) = Packing::of(path) else { return Ok(None) };
    let scratch = Arc::new(PartDir::temporary(scratch)?);
    let path = path.to_owned();
    in_background(&|_| (), move |job| {
        let path = Unpacker { path: &path, dir: scratch.path(), limit: MAX_UNPACKED_SIZE, job }.unpack(packing)?;
        Ok(Some(Unpacked { path, holder: PlainCopy::in_scratch(scratch) }))
    })
    .await
}

/// Opens a snapshot file without reading all of it. If that fails, [`open`] finds the cause.
///
/// Nothing may rely on the data until [`verify_file`] or `etcdutl snapshot restore` has checked it.
pub(crate) async fn open_unverified(path: &Path) -> Option<Opened> {
    let path = std::path::absolute(path).ok()?;
    let facts = snapshot::read_trailer(&path)?;
    let file = BackupFile { path: path.clone(), size: facts.size, sha256: facts.sha256 };
    describe(&path, file, facts.sha256, Origin::UnverifiedFile).await.ok()
}

/// Does what [`open_unverified`] has left out. Any other backup is already verified.
pub(crate) async fn verify_file(
    opened: &mut Opened,
    progress: &(dyn Fn(Bytes) + Send + Sync),
) -> Result<(), BackupError> {
    let (Origin::UnverifiedFile, Some(file)) = (&opened.origin, &mut opened.snapshot) else { return Ok(()) };
    let verified = snapshot::verify_and_digest(&file.path, Some(file.sha256), progress).await;
    (_, file.sha256) = verified.map_err(|error| explain(&file.path, error))?;
    opened.origin = Origin::SnapshotFile;
    Ok(())
}

async fn describe(path: &Path, snapshot: BackupFile, sha256: Sha256, origin: Origin) -> Result<Opened, BackupError> {
    let contents = SnapshotDb::read(&snapshot.path, |db| Ok((db.revisions()?.current, db.minor()?))).await;
    let (revision, minor) = contents.map_err(|error| BackupError::not_a_snapshot(path, &error))?;
    let modified = path.metadata().and_then(|metadata| metadata.modified());
    let modified = modified.map_err(|error| BackupError::not_a_snapshot(path, &error))?;
    let cluster_version = minor.map(|minor| Version::new(minor.major(), minor.number(), 0));
    let version = cluster_version.clone().unwrap_or(Version::new(0, 0, 0));
    let manifest = Manifest {
        disagreement: None,
        format: Manifest::FORMAT,
        id: format!("snapshot-{}", hex::encode(&sha256.0[..8])),
        // The constant is a valid name.
        cluster: UNKNOWN.parse().expect("a cluster name"),
        cluster_id: ClusterId(0),
        member: UNKNOWN.parse().expect("a member name"),
        member_id: MemberId(0),
        server_version: version.clone(),
        cluster_version,
        tools_version: version,
        before: None,
        precedes_change: false,
        precedes_restore: false,
        interval: None,
        key_count: None,
        taken_at: Timestamp::from(modified).whole_second(),
        duration_ms: 0,
        verify: Verify::Hash,
        raft_index: RaftIndex(0),
        v3: Some(V3Content { size: snapshot.size, sha256, revision, keys: None }),
        v2: None,
        checks: Vec::new(),
        encryption: None,
        setup: None,
        compression: None,
        identity: None,
    };
    let kept = StoredBackup { path: path.to_owned(), manifest };
    Ok(Opened { kept, snapshot: Some(snapshot), v2_archive: None, plain: None, origin, doubts: Doubts::default() })
}

/// A database has no checksum. Copying its records checks its structure, and leaves out its free pages.
async fn from_database(path: &Path, content: &Path, scratch: &Path) -> Result<Opened, BackupError> {
    let scratch = Arc::new(PartDir::temporary(scratch)?);
    let plain = Some(PlainCopy::in_scratch(scratch.clone()));
    let file = std::fs::File::open(content).map_err(|error| BackupError::not_a_snapshot(path, &error))?;
    let source = path.to_owned();
    let rebuild = in_background(&|_| (), move |_| {
        let history = rebuilt::open(file, &source, scratch.path())?;
        rebuilt::write(&history, Revision(0), (&source, scratch.path()))
    });
    let (snapshot, sha256) = rebuild.await?;
    Ok(Opened { plain, ..describe(path, snapshot, sha256, Origin::Database).await? })
}

/// Rewords the error for a file that may never have been a snapshot.
fn explain(path: &Path, error: SnapshotFileError) -> BackupError {
    let reason = match error {
        SnapshotFileError::Unreadable { reason, .. } => format!("it cannot be read: {reason}"),
        SnapshotFileError::TooSmall { size, .. } => format!("it has only {size} bytes"),
        SnapshotFileError::Cut { size, .. } => {
            format!("no snapshot has {size} bytes, so it is truncated, encrypted, or another kind of file")
        }
        SnapshotFileError::Damaged { .. } => "its content does not match the checksum at its end".to_owned(),
        SnapshotFileError::NotADatabase { .. } => "it does not contain a bbolt database".to_owned(),
        SnapshotFileError::AnotherSnapshot { .. } => "another snapshot has replaced it since the plan".to_owned(),
        SnapshotFileError::NoDigest { .. } => return error.into(),
    };
    BackupError::not_a_snapshot(path, &reason)
}

#[cfg(test)]
mod tests {
    use crate::units::{Hinted, Sha256};

    #[tokio::test]
    async fn other_files_are_refused_with_the_cause() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("etcd.db");
        let sealed = |content: Vec<u8>| [content.as_slice(), &Sha256::of(&content).0].concat();
        let mut only_magic = vec![0; 4096];
        only_magic[16..20].copy_from_slice(&0xED0C_DAEDu32.to_le_bytes());
        for (content, cause) in [
            (Vec::new(), "only 0 bytes"),
            (vec![1; 4096], "not a bbolt database"),
            (vec![1; 5000], "truncated"),
            (vec![1; 4096 + 32], "does not match the checksum"),
            (sealed(vec![1; 4096]), "does not contain a bbolt database"),
            (sealed(only_magic), "format version 2"),
        ] {
            std::fs::write(&path, content).unwrap();
            let error = crate::backup::open_path(&path, dir.path(), &|_| ()).await.unwrap_err().with_fixes();
            assert!(error.contains(cause) && error.contains("etcdctl snapshot save"), "{error}");
        }
    }
}
