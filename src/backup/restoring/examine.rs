//! Determines what a stored backup contains, by a test restore with the release that it will be restored to. A backup
//! that does not start is never restored for real.

use std::collections::BTreeSet;
use std::path::Path;

use crate::backup::error::BackupError;
use crate::backup::formats::archive;
use crate::backup::formats::directory::PartDir;
use crate::backup::formats::manifest::Manifest;
use crate::backup::formats::opened::Opened;
use crate::backup::taking::network::Network;
use crate::backup::taking::programs::Release;
use crate::backup::taking::request::Tools;
use crate::backup::taking::test_restore::{Start, TestRestore};
use crate::backup::taking::v3;
use crate::etcd::{Consistency, EtcdError, HashKv, KeyDigest, V2Tree};
use crate::units::{Bytes, Minor, Revision};

/// What every restored member must contain.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Examined {
    pub v3: Option<ExaminedV3>,
    /// Also `None` if there was no test restore.
    pub v2: Option<V2Tree>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExaminedV3 {
    pub revision: Revision,
    /// The digest of all keys. `None` if no test restore has read them, and the manifest has no digest.
    pub keys: Option<KeyDigest>,
    /// The HashKV of the restored copy, if the release supports it.
    pub hash_kv: Option<HashKv>,
    /// The kinds of alarms in the backup. A restored cluster inherits them.
    pub alarms: BTreeSet<String>,
    /// The target of an enabled downgrade, which a restored cluster inherits.
    pub told_down_to: Option<Minor>,
}

impl Examined {
    /// Returns what the manifest records, without a test restore.
    pub fn by_manifest(manifest: &Manifest) -> Self {
        let v3 = manifest.v3.as_ref();
        let v3 = v3.map(|v3| ExaminedV3 {
            revision: v3.revision,
            keys: v3.keys.clone(),
            hash_kv: None,
            alarms: BTreeSet::new(),
            told_down_to: None,
        });
        Self { v3, v2: None }
    }
}

/// How much of the restored copy is read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ExamineBy {
    Keys,
    /// It only has to start. The members are then compared with the file.
    Start,
}

pub(crate) async fn examine(
    by: ExamineBy,
    opened: &Opened,
    tools: &Tools<'_>,
    scratch: &Path,
) -> Result<Examined, BackupError> {
    let release = Release::find(tools).await?;
    let work_dir = PartDir::temporary(scratch)?;
    let v3 = examine_v3(by, opened, &release, work_dir.path()).await?;
    let v2 = examine_v2(opened, &release, work_dir.path()).await?;
    Ok(Examined { v3, v2 })
}

async fn examine_v3(
    by: ExamineBy,
    opened: &Opened,
    release: &Release,
    work_dir: &Path,
) -> Result<Option<ExaminedV3>, BackupError> {
    let Some(snapshot) = &opened.snapshot else { return Ok(None) };
    let data_dir = work_dir.join("v3");
    let recorded_keys = match by {
        ExamineBy::Start => None,
        ExamineBy::Keys => opened.kept.manifest.v3.as_ref().and_then(|recorded| recorded.keys.as_ref()),
    };

    release.restore_snapshot(&snapshot.path, &data_dir, snapshot.size).await?;
    let trial = TestRestore::start(release, &data_dir, snapshot.size, Start::Plain).await?;
    let read = read_v3(&trial, by).await;
    trial.stop().await;
    let removed = tokio::fs::remove_dir_all(&data_dir).await;
    let examined = read?;
    removed.map_err(|error| BackupError::file(&data_dir, &error))?;
    if let Some(keys) = recorded_keys
        && Some((keys.keys, keys.digest)) != examined.keys.as_ref().map(|keys| (keys.keys, keys.digest))
    {
        let describe = |keys: &KeyDigest| format!("{} keys, digest {}", keys.keys, keys.digest.short());
        return Err(BackupError::Differs {
            what: "keys",
            restored: examined.keys.as_ref().map(describe).unwrap_or_default(),
            live: format!("{} when the backup was taken", describe(keys)),
        });
    }
    Ok(Some(examined))
}

async fn read_v3(trial: &TestRestore, by: ExamineBy) -> Result<ExaminedV3, BackupError> {
    let status = trial.client.status().await.map_err(BackupError::from_restored_copy)?;
    let revision = status.revision;
    let told_down_to = status.downgrade_to;

    let (hash_kv, keys) = match by {
        ExamineBy::Start => (None, None),
        ExamineBy::Keys => {
            let keys = trial.client.digest_at(Some(revision)).await.map_err(BackupError::from_restored_copy)?;
            (hash_of(trial, revision).await?, Some(keys))
        }
    };
    let alarms = trial.client.alarms().await.map_err(BackupError::from_restored_copy)?;
    let alarms = alarms.into_iter().map(|alarm| alarm.kind).collect();
    Ok(ExaminedV3 { revision, keys, hash_kv, alarms, told_down_to })
}

async fn hash_of(trial: &TestRestore, revision: Revision) -> Result<Option<HashKv>, BackupError> {
    match trial.client.hash_kv(revision).await {
        Ok(hash) => Ok(Some(hash)),
        // Older versions have no hash for the revision of a compaction.
        Err(error) if error.is_unsupported() || matches!(error, EtcdError::Compacted { .. }) => Ok(None),
        Err(error) => Err(BackupError::from_restored_copy(error)),
    }
}

async fn examine_v2(opened: &Opened, release: &Release, work_dir: &Path) -> Result<Option<V2Tree>, BackupError> {
    let Some(packed) = &opened.v2_archive else { return Ok(None) };
    let data_dir = work_dir.join("v2");
    let size = unpack(opened, &data_dir).await?;
    let network = Network::isolate(release.listens_on).await;
    let trial = TestRestore::start(
        release,
        &data_dir,
        Bytes(size.0 + packed.size.0),
        Start::ForceNewCluster { network: &network },
    )
    .await?;
    let read = trial.client.v2_tree(Consistency::Linearizable).await;
    trial.stop().await;
    let removed = tokio::fs::remove_dir_all(&data_dir).await;
    let tree = read.map_err(BackupError::from_restored_copy)?;
    removed.map_err(|error| BackupError::file(&data_dir, &error))?;
    Ok(Some(tree))
}

/// Unpacks the v2 backup into a data directory, with the snapshot's database if there is one. Returns the approximate
/// size.
pub(in crate::backup) async fn unpack(opened: &Opened, data_dir: &Path) -> Result<Bytes, BackupError> {
    let Some(packed) = &opened.v2_archive else { return Ok(Bytes::default()) };
    archive::read(&packed.path, Some(data_dir)).await?;
    let mut size = packed.size;
    if let Some(snapshot) = &opened.snapshot {
        v3::copy_database(&snapshot.path, &data_dir.join("member/snap/db"), snapshot.size).await?;
        size = Bytes(size.0 + snapshot.size.0);
    }
    Ok(size)
}
