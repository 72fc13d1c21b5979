//! Takes one backup from start to finish.

use std::path::Path;
use std::time::Instant;

use super::programs::Release;
use super::request::{Purpose, Request, V2Part, V3Compare, V3Part};
use super::v2::{self, TakeOutcome};
use super::v3;
use super::v3_compare::LiveMember;
use super::witnesses::MemberHashes;
use crate::backup::error::BackupError;
use crate::backup::formats::directory::PartDir;
use crate::backup::formats::manifest::{
    self, Check, Manifest, SNAPSHOT, StoredBackup, V2_ARCHIVE, V2Content, V3Content,
};
use crate::backup::formats::setup_files::SetupFiles;
use crate::backup::stores::arriving::Arrival;
use crate::backup::stores::signed;
use crate::crypto::SigningKey;
use crate::etcd::{SnapshotDb, VersionAnswer};
use crate::facts::identity::{Disagreement, IdentityRecord};
use crate::facts::setup::ClusterSetup;
use crate::spec::model::Verify;
use crate::store::Directory;
use crate::store::if_exists;
use crate::units::{MemberId, RaftIndex};

/// How many times a backup is attempted if the cluster changes in a way that makes the comparison impossible.
const ATTEMPTS: u32 = 3;

/// What a backup records besides the data.
#[derive(Default)]
pub(in crate::backup) struct Circumstances<'a> {
    pub record: Option<IdentityRecord>,
    pub purpose: Purpose,
    pub setup: ClusterSetup,
    /// Those for whom the secrets in the setup are encrypted.
    pub recipients: &'a [String],
    /// Set if an upload follows the snapshot.
    pub arrival: Option<Arrival>,
    /// The other members, which are asked if no witness confirms the backup.
    pub reserve: &'a [LiveMember<'a>],
}

/// The source member's identity and raft index.
struct Identity {
    version: VersionAnswer,
    member_id: MemberId,
    raft_index: RaftIndex,
}

/// A backup's contents, with the checks that it has passed.
#[derive(Default)]
struct Parts {
    v3: Option<V3Content>,
    v2: Option<V2Content>,
    key_count: Option<u64>,
    checks: Vec<Check>,
    users: SnapshotUsers,
    hashes: MemberHashes,
    disagreement: Option<Disagreement>,
}

/// The programs whose keys are in a snapshot, as far as they need more than the snapshot.
#[derive(Clone, Copy, Default)]
pub(super) struct SnapshotUsers {
    kubernetes: bool,
    needs_server_token: bool,
}

impl SnapshotUsers {
    /// Reads up to the whole snapshot. Without one, there are no users.
    pub(super) async fn find(snapshot: &Path) -> Self {
        let find = |db: &SnapshotDb| {
            let kubernetes = db.has_kubernetes_keys()?;
            Ok(Self { kubernetes, needs_server_token: kubernetes && db.has_bootstrap_key().unwrap_or(false) })
        };
        SnapshotDb::read(snapshot, find).await.unwrap_or_default()
    }
}

/// What each attempt at a backup works with.
#[derive(Clone, Copy)]
struct Attempt<'a> {
    request: &'a Request<'a>,
    witnesses: &'a [LiveMember<'a>],
    reserve: &'a [LiveMember<'a>],
    /// `None` without a test restore.
    release: Option<&'a Release>,
    dir: &'a Path,
    arrival: Option<&'a Arrival>,
}

/// A verified backup that no listing shows yet. Dropping it removes it.
pub(in crate::backup) struct HiddenBackup {
    pub(super) part: PartDir,
    pub manifest: Manifest,
    pub hashes: MemberHashes,
}

impl HiddenBackup {
    pub fn sign(&self, key: Option<&SigningKey>) -> Result<(), BackupError> {
        let folder = Directory(self.part.path().to_owned());
        signed::write_signature(&folder, manifest::FILE, &self.manifest.text(), key)
    }

    pub fn keep(self) -> Result<StoredBackup, BackupError> {
        Ok(StoredBackup { path: self.part.keep()?, manifest: self.manifest })
    }
}

/// Takes one backup. On error, nothing is left behind.
///
/// Compares the test restore with `witnesses`, which spares the source the reads.
pub(in crate::backup) async fn take_hidden(
    request: &Request<'_>,
    witnesses: &[LiveMember<'_>],
    Circumstances { record, purpose, setup, recipients, arrival, reserve }: Circumstances<'_>,
) -> Result<HiddenBackup, BackupError> {
    let started = Instant::now();
    let part = PartDir::create(request.dir, request.id)?;
    let identity = identify(request).await?;
    let release = match request.verify {
        Verify::Restore => Some(Release::find(&request.tools).await?),
        Verify::Hash => None,
    };
    let attempt =
        Attempt { request, witnesses, reserve, release: release.as_ref(), dir: part.path(), arrival: arrival.as_ref() };
    let parts = collect(attempt).await?;
    let setup = write_setup(part.path(), &setup, recipients, parts.users)?;
    let manifest = Manifest {
        format: Manifest::FORMAT,
        id: request.id.to_owned(),
        cluster: request.cluster.clone(),
        cluster_id: request.source.cluster_id,
        identity: record,
        member: request.source.name.clone(),
        member_id: identity.member_id,
        server_version: identity.version.server,
        cluster_version: identity.version.cluster,
        tools_version: request.tools.version.clone(),
        before: request.before.cloned(),
        precedes_change: matches!(purpose, Purpose::Change | Purpose::Restore),
        precedes_restore: purpose == Purpose::Restore,
        interval: purpose.interval(),
        key_count: parts.key_count,
        taken_at: request.now.whole_second(),
        duration_ms: u64::try_from(started.elapsed().as_millis()).unwrap_or(u64::MAX),
        verify: request.verify,
        raft_index: identity.raft_index,
        v3: parts.v3,
        v2: parts.v2,
        checks: parts.checks,
        disagreement: parts.disagreement,
        encryption: None,
        setup,
        compression: None,
    };
    manifest.write(part.path()).await?;
    Ok(HiddenBackup { part, manifest, hashes: parts.hashes })
}

async fn identify(request: &Request<'_>) -> Result<Identity, BackupError> {
    let client = request.source.client;
    let version = client.version().await?;
    let member = request.source.name.to_string();
    if request.v3.is_none() && request.v2.is_none() {
        return Err(BackupError::Nothing);
    }
    let (found, member_id, raft_index) = if request.v3.is_some() {
        let status = client.status().await?;
        (status.cluster_id, status.member_id, status.raft_index)
    } else {
        let status = client.v2_status().await?;
        (status.cluster_id, status.member_id, status.raft_index)
    };
    if found != request.source.cluster_id {
        return Err(BackupError::AnotherCluster { member, found, expected: request.source.cluster_id });
    }
    Ok(Identity { version, member_id, raft_index })
}

async fn collect(attempt: Attempt<'_>) -> Result<Parts, BackupError> {
    let mut meanwhile = "";
    for _ in 0..ATTEMPTS {
        match take_parts(attempt).await? {
            TakeOutcome::Done(parts) => return Ok(parts),
            TakeOutcome::Again(what) => meanwhile = what,
        }
        for name in [SNAPSHOT, V2_ARCHIVE] {
            let path = attempt.dir.join(name);
            if_exists(tokio::fs::remove_file(&path).await).map_err(|error| BackupError::file(&path, &error))?;
        }
    }
    Err(BackupError::TooBusy { attempts: ATTEMPTS, meanwhile })
}

/// Makes one attempt, taking the v3 snapshot first. Its db must be neither older than the raft snapshot in the v2
/// backup nor newer than that backup's end, because etcd skips v3 entries up to the index recorded in the db.
async fn take_parts(attempt: Attempt<'_>) -> Result<TakeOutcome<Parts>, BackupError> {
    let Attempt { request, dir, arrival, .. } = attempt;
    let mut parts = Parts::default();
    let mut saved = None;
    if let Some(part) = request.v3 {
        let compares_snapshots = attempt.release.is_some() && part.compare == V3Compare::Snapshots;
        let witnesses = if compares_snapshots { attempt.witnesses } else { &[] };
        let taken = v3::save(request, part, witnesses, dir, arrival, &mut parts.checks).await?;
        parts.v3 = Some(taken.content());
        saved = Some((part, taken));
    }
    let mut pulled = None;
    if let Some(part) = request.v2 {
        match pull(request, part, dir, saved.as_ref(), &mut parts).await? {
            TakeOutcome::Done(taken) => pulled = Some(taken),
            TakeOutcome::Again(what) => return Ok(TakeOutcome::Again(what)),
        }
    }
    let snapshot = dir.join(SNAPSHOT);
    // A member would walk its whole index to count the keys, and its writes would wait.
    let hash = async { saved.as_ref()?.1.hash(dir).await };
    let (restored, hash, users) = tokio::join!(
        test_restore(attempt, saved.as_ref(), pulled.as_ref(), &mut parts),
        hash,
        SnapshotUsers::find(&snapshot)
    );
    restored?;
    Ok(TakeOutcome::Done(Parts { users, key_count: hash.map(|hash| hash.keys), ..parts }))
}

async fn test_restore(
    Attempt { request, witnesses, reserve, release, dir, .. }: Attempt<'_>,
    saved: Option<&(V3Part, v3::Saved)>,
    pulled: Option<&v2::Pulled>,
    parts: &mut Parts,
) -> Result<(), BackupError> {
    let Some(release) = release else { return Ok(()) };
    if let Some((part, saved)) = saved {
        let tested = v3::verify_by_restore(request, *part, (witnesses, reserve), (release, dir), saved).await?;
        parts.v3 = Some(tested.content);
        parts.checks.extend(tested.checks);
        parts.hashes = tested.hashes;
        parts.disagreement = tested.disagreement;
    }
    if let Some(pulled) = pulled {
        let snapshot_size = saved.map(|(_, saved)| saved.content().size);
        let (content, checks) = v2::verify_by_restore(request.progress, release, dir, pulled, snapshot_size).await?;
        parts.v2 = Some(content);
        parts.checks.extend(checks);
    }
    Ok(())
}

async fn pull(
    request: &Request<'_>,
    part: V2Part<'_>,
    dir: &Path,
    saved: Option<&(V3Part, v3::Saved)>,
    parts: &mut Parts,
) -> Result<TakeOutcome<v2::Pulled>, BackupError> {
    let pulled = v2::pull(request, part, dir).await?;
    if let Some((_, saved)) = saved
        && let TakeOutcome::Again(what) = v2::check_compatible(&pulled, saved)
    {
        return Ok(TakeOutcome::Again(what));
    }
    let content = pulled.content();
    let logs = pulled.contents.wal_files;
    let newest = content
        .snap_index
        .map_or_else(|| "no raft snapshot".to_owned(), |index| format!("newest raft snapshot at index {index}"));
    parts.checks.push(Check {
        what: "v2 backup, archive".to_owned(),
        result: format!(
            "complete, SHA-256 {}, {logs} WAL {}, {newest}",
            content.sha256.short(),
            if logs == 1 { "file" } else { "files" }
        ),
    });
    parts.v2 = Some(content);
    Ok(TakeOutcome::Done(pulled))
}

/// Also notes what the snapshot in `dir` needs besides itself. Returns `None` if there is nothing to record.
pub(super) fn write_setup(
    dir: &Path,
    setup: &ClusterSetup,
    recipients: &[String],
    SnapshotUsers { kubernetes, needs_server_token }: SnapshotUsers,
) -> Result<Option<SetupFiles>, BackupError> {
    if setup.is_empty() && !needs_server_token {
        return Ok(None);
    }
    let mut files = SetupFiles::write(dir, setup, recipients, kubernetes)?;
    files.needs_server_token = needs_server_token;
    Ok(Some(files))
}
