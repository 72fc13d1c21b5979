//! Takes a backup from the files of a stopped member.

use std::fs::File;
use std::path::Path;
use std::time::Instant;

use super::programs::Release;
use super::request::{Purpose, Tools};
use super::take::{HiddenBackup, SnapshotUsers, write_setup};
use super::test_restore::{Start, TestRestore};
use super::v2::{self, LeftV2Log};
use super::witnesses::MemberHashes;
use crate::backup::error::BackupError;
use crate::backup::formats::directory::{self, PartDir};
use crate::backup::formats::manifest::{Check, Manifest, SNAPSHOT, V3Content};
use crate::backup::formats::rebuilt;
use crate::etcd::{DatabaseTail, SnapshotDb};
use crate::facts::identity::IdentityRecord;
use crate::facts::setup::ClusterSetup;
use crate::spec::model::Verify;
use crate::units::{ClusterId, ClusterName, MemberId, MemberName, RaftIndex, Timestamp, Version};

pub(crate) struct StoppedRequest<'a> {
    pub cluster: &'a ClusterName,
    pub id: &'a str,
    pub member: &'a MemberName,
    /// As its WAL has them, if that is readable.
    pub owner: Option<(MemberId, ClusterId)>,
    /// The version that wrote the data.
    pub version: &'a Version,
    pub database: Option<LeftDatabase>,
    pub v2: Option<LeftV2Log<'a>>,
    /// The backup that was taken while the members still ran.
    pub first: Option<&'a Manifest>,
    pub record: Option<IdentityRecord>,
    pub setup: ClusterSetup,
    pub purpose: Purpose,
    pub verify: Verify,
    pub tools: Tools<'a>,
    pub now: Timestamp,
}

/// The member's database on the controller: a copy, or an earlier snapshot with what was written after it.
pub(crate) struct LeftDatabase {
    pub file: File,
    pub tail: Option<DatabaseTail>,
}

struct WrittenSnapshot {
    content: V3Content,
    keys: Option<u64>,
    applied: RaftIndex,
}

/// Writes the backup below `dir`. `recipients` are those for whom the secrets in the setup are encrypted.
pub(in crate::backup) async fn take_hidden(
    mut request: StoppedRequest<'_>,
    dir: &Path,
    recipients: &[String],
) -> Result<HiddenBackup, BackupError> {
    let started = Instant::now();
    let part = PartDir::create(dir, request.id)?;
    let snapshot = part.path().join(SNAPSHOT);
    let written = match request.database.take() {
        Some(database) => Some(write_snapshot(database, &snapshot).await?),
        None => None,
    };
    let pulled = match &request.v2 {
        Some(log) => Some(v2::download(log, part.path(), &|_| ()).await?),
        None => None,
    };
    let mut checks = vec![Check {
        what: "source".to_owned(),
        result: format!("the files of {} after it had stopped", request.member),
    }];
    let mut v2 = pulled.as_ref().map(v2::Pulled::content);
    if request.verify == Verify::Restore {
        let release = Release::find(&request.tools).await?;
        if let Some(written) = &written {
            checks.push(test_restore(&release, part.path(), written).await?);
        }
        if let Some(pulled) = &pulled {
            let size = written.as_ref().map(|written| written.content.size);
            let (content, more) = v2::verify_by_restore(&|_| (), &release, part.path(), pulled, size).await?;
            v2 = Some(content);
            checks.extend(more);
        }
    }

    let setup = write_setup(part.path(), &request.setup, recipients, SnapshotUsers::find(&snapshot).await)?;
    let first = request.first;
    let (member_id, cluster_id) =
        request.owner.unwrap_or((MemberId(0), first.map_or(ClusterId(0), |first| first.cluster_id)));
    let manifest = Manifest {
        format: Manifest::FORMAT,
        id: request.id.to_owned(),
        cluster: request.cluster.clone(),
        cluster_id,
        identity: request.record,
        member: request.member.clone(),
        member_id,
        server_version: request.version.clone(),
        cluster_version: first.and_then(|first| first.cluster_version.clone()),
        tools_version: request.tools.version.clone(),
        before: first.and_then(|first| first.before.clone()),
        precedes_change: true,
        precedes_restore: request.purpose == Purpose::Restore,
        interval: None,
        key_count: written.as_ref().and_then(|written| written.keys),
        taken_at: request.now.whole_second(),
        duration_ms: u64::try_from(started.elapsed().as_millis()).unwrap_or(u64::MAX),
        verify: request.verify,
        raft_index: written
            .as_ref()
            .map(|written| written.applied)
            .max(first.map(|first| first.raft_index))
            .unwrap_or_default(),
        v3: written.map(|written| written.content),
        v2,
        checks,
        disagreement: None,
        encryption: None,
        setup,
        compression: None,
    };
    manifest.write(part.path()).await?;
    Ok(HiddenBackup { part, manifest, hashes: MemberHashes::new() })
}

async fn write_snapshot(
    LeftDatabase { file, tail }: LeftDatabase,
    path: &Path,
) -> Result<WrittenSnapshot, BackupError> {
    directory::create_file(path).await?;
    let output = File::options().read(true).write(true).open(path).map_err(|error| BackupError::file(path, &error))?;
    let write = move |db: &SnapshotDb| {
        let output = db.write_with_tail(tail.as_ref(), output)?;
        let sealed = rebuilt::add_trailer(output.try_clone()?)?;
        output.sync_all()?;
        Ok(sealed)
    };
    let (size, sha256, _) = SnapshotDb::read_file(file, write).await.map_err(|error| rebuilt::error(path, error))?;
    let describe = move |db: &SnapshotDb| {
        let revision = db.revisions()?.current;
        let content = V3Content { size, sha256, revision, keys: None };
        Ok(WrittenSnapshot {
            content,
            keys: db.hash_keys(revision)?.map(|hash| hash.keys),
            applied: db.applied_index()?,
        })
    };
    SnapshotDb::read(path, describe).await.map_err(|error| rebuilt::error(path, error))
}

/// No member is left to compare it with, so it has to start, and etcd has to find the keys that the file has.
async fn test_restore(release: &Release, dir: &Path, written: &WrittenSnapshot) -> Result<Check, BackupError> {
    let V3Content { size, revision, .. } = written.content;
    let data_dir = dir.join("trial-v3");
    release.restore_snapshot(&dir.join(SNAPSHOT), &data_dir, size).await?;
    let copy = TestRestore::start(release, &data_dir, size, Start::Plain).await?;
    let counted = copy.client.count_keys_at(revision).await;
    copy.stop().await;
    directory::remove_tree(&data_dir)?;
    let keys = counted.map_err(BackupError::from_restored_copy)?;
    if let Some(expected) = written.keys.filter(|expected| *expected != keys) {
        return Err(BackupError::Differs { what: "keys", restored: keys.to_string(), live: expected.to_string() });
    }
    Ok(Check { what: format!("test restore, all keys at revision {revision}"), result: format!("{keys} keys") })
}
