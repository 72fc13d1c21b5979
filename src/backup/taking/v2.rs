//! Backs up the v2 key space: runs `etcdctl backup` on a live data directory, downloads the result, and verifies that
//! it can be restored and matches the live cluster.

use std::path::Path;
use std::time::Duration;

use tokio::io::AsyncWriteExt;

use super::network::Network;
use super::programs::{Release, deadline_for};
use super::receive::Inspected;
use super::request::{Progress, Request, V2Part};
use super::test_restore::{Start, TestRestore};
use super::{v2_compare, v3};
use crate::backup::error::BackupError;
use crate::backup::formats::archive::{self, Contents, PACKED_LIMIT};
use crate::backup::formats::directory;
use crate::backup::formats::manifest::{Check, V2_ARCHIVE, V2Content};
use crate::etcd::{Client, Consistency, EtcdError, V2Tree};
use crate::host::{Command, Host, Output, Privilege};
use crate::spec::model::Verify;
use crate::units::{Bytes, Hasher, Sha256};

/// The timeout for creating the backup on the host and downloading it.
const PULL_TIMEOUT: Duration = Duration::from_secs(30 * 60);
/// `etcdctl` reads the WAL while etcd writes it, and fails if it catches a partial record.
const TOOL_ATTEMPTS: u32 = 3;
/// Progress is reported in steps of this many bytes.
const PROGRESS_STEP: u64 = 256 * 1024;

const PULL_V2: &str = concat!(crate::host::file_helpers!(), include_str!("pull-v2.sh"));
const TOOL_FAILED: i32 = 71;

/// A v2 backup on disk.
pub(in crate::backup) struct Pulled {
    size: Bytes,
    sha256: Sha256,
    pub contents: Contents,
    live: Option<LiveTrees>,
}

/// The live keys before and after the backup was made.
struct LiveTrees {
    before: V2Tree,
    after: V2Tree,
}

impl Pulled {
    pub(in crate::backup) fn content(&self) -> V2Content {
        V2Content { size: self.size, sha256: self.sha256, snap_index: self.contents.snap_index, keys: None }
    }
}

/// Commits pending writes with a barrier, creates the backup on the host, and downloads it.
pub(in crate::backup) async fn pull(
    request: &Request<'_>,
    part: V2Part<'_>,
    dir: &Path,
) -> Result<Pulled, BackupError> {
    let client = request.source.client;
    let Some(etcdctl) = request.tools.host_etcdctl else {
        return Err(BackupError::NoHostTool { host: request.source.host.label().to_owned() });
    };
    let before = read_live_tree(request).await?;
    barrier(client).await?;
    let member_dir = format!("{}/member", part.data_dir);
    let log = LeftV2Log {
        host: request.source.host,
        etcdctl,
        member_dir: &member_dir,
        wal_dir: part.wal_dir.unwrap_or_default(),
    };
    let pulled = download(&log, dir, request.progress).await?;
    let after = read_live_tree(request).await?;
    Ok(Pulled { live: before.zip(after).map(|(before, after)| LiveTrees { before, after }), ..pulled })
}

/// A member's raft log on its host, with the tool that backs up its v2 keys.
pub(crate) struct LeftV2Log<'a> {
    pub host: &'a Host,
    pub etcdctl: &'a str,
    /// The directory that has `snap`.
    pub member_dir: &'a str,
    /// Empty if the WAL is in that directory too.
    pub wal_dir: &'a str,
}

/// Creates the backup on the host, and downloads it.
pub(super) async fn download(
    log: &LeftV2Log<'_>,
    dir: &Path,
    progress: &(dyn Fn(Progress) + Send + Sync),
) -> Result<Pulled, BackupError> {
    let path = dir.join(V2_ARCHIVE);
    let mut attempt = 0;
    let (size, sha256) = loop {
        attempt += 1;
        let mut hash = Hasher::default();
        let mut size = 0;
        let mut reported = 0;
        let report = |size| progress(Progress::V2 { done: Bytes(size), within: PULL_TIMEOUT });
        let inspect = |bytes: &[u8]| {
            hash.update(bytes);
            size += bytes.len() as u64;
            if size >= reported + PROGRESS_STEP {
                reported = size;
                report(size);
            }
        };
        let mut file = Inspected { to: directory::create_file(&path).await?, inspect };
        let args = [log.etcdctl, log.member_dir, log.wal_dir];
        let mut command = Command::script(PULL_V2, &args, &[]).deadline(PULL_TIMEOUT);
        command.privilege = Privilege::Elevated;
        let output = log.host.receive(&command, &mut file, PACKED_LIMIT).await?;
        if output.success() {
            file.flush().await.and(file.to.sync_all().await).map_err(|error| BackupError::file(&path, &error))?;
            report(size);
            break (Bytes(size), hash.finish());
        }
        if output.status != Some(TOOL_FAILED) || attempt == TOOL_ATTEMPTS {
            return Err(pull_error(&output));
        }
        tokio::fs::remove_file(&path).await.map_err(|error| BackupError::file(&path, &error))?;
    };
    Ok(Pulled { size, sha256, contents: archive::read(&path, None).await?, live: None })
}

/// Without a barrier, 3.x would miss the last acknowledged write, because its commit is not in the WAL yet.
async fn barrier(client: &Client) -> Result<(), EtcdError> {
    match client.v2_barrier().await {
        // The WAL must still reach as far as the v3 snapshot. Like the two quorum reads, any two entries see to that.
        Err(EtcdError::V2NotServed { .. }) => {
            client.raft_noop().await?;
            client.raft_noop().await
        }
        passed => passed,
    }
}

/// Returns `None` if nothing is compared, or if the v2 API is off.
async fn read_live_tree(request: &Request<'_>) -> Result<Option<V2Tree>, EtcdError> {
    if request.verify == Verify::Hash {
        return Ok(None);
    }
    match request.source.client.v2_tree(Consistency::Linearizable).await {
        Err(EtcdError::V2NotServed { .. }) => Ok(None),
        read => read.map(Some),
    }
}

fn pull_error(output: &Output) -> BackupError {
    let command = match output.status {
        Some(70) => "creating a directory in /var/tmp on the host",
        Some(72) => "etcdctl backup (it created no backup)",
        Some(73) => "packing the backup on the host",
        _ => "etcdctl backup",
    };
    let status = output.status.map_or_else(|| "killed".to_owned(), |code| format!("exit {code}"));
    let tail = &output.stderr[output.stderr.len().saturating_sub(400)..];
    BackupError::Tool { command: command.to_owned(), status, said: crate::etcd::quote_untrusted(tail) }
}

/// Unpacks the backup, starts it, and compares all keys. On 3.x, `dir` also has a snapshot of the same member.
pub(in crate::backup) async fn verify_by_restore(
    progress: &(dyn Fn(Progress) + Send + Sync),
    release: &Release,
    dir: &Path,
    pulled: &Pulled,
    snapshot_size: Option<Bytes>,
) -> Result<(V2Content, Vec<Check>), BackupError> {
    let mut content = pulled.content();
    progress(Progress::Unpacking);
    let data_dir = dir.join("trial-v2");
    archive::read(&dir.join(V2_ARCHIVE), Some(&data_dir)).await?;
    let mut size = pulled.size;
    if let Some(snapshot_size) = snapshot_size {
        v3::install_db(dir, &data_dir, snapshot_size).await?;
        size = Bytes(size.0 + snapshot_size.0);
    }
    let within = deadline_for(size);
    progress(Progress::Starting { within });
    let network = Network::isolate(release.listens_on).await;
    let copy = TestRestore::start(release, &data_dir, size, Start::ForceNewCluster { network: &network }).await?;
    progress(Progress::Comparing { within });
    let restored = copy.client.v2_tree(Consistency::Linearizable).await;
    copy.stop().await;
    let removed = tokio::fs::remove_dir_all(&data_dir).await;
    let restored = restored.map_err(BackupError::from_restored_copy)?;
    removed.map_err(|error| BackupError::file(&data_dir, &error))?;
    let digest = restored.digest();
    let outcome = match &pulled.live {
        Some(live) => compare(live, &restored)?,
        None => format!("{} are readable; not compared, because no member serves the v2 API", digest.keys),
    };
    let check = Check {
        what: "test restore, all v2 keys and directories".to_owned(),
        result: format!("{outcome}; hidden keys cannot be listed; restored {}", network.describe()),
    };
    content.keys = Some(digest);
    Ok((content, vec![check]))
}

fn compare(live: &LiveTrees, restored: &V2Tree) -> Result<String, BackupError> {
    let compared = v2_compare::compare(&live.before, &live.after, restored)
        .map_err(|problem| BackupError::V2Differs { problem })?;
    Ok(format!(
        "{} match the live cluster; {} changed during the backup; {} expired",
        compared.equal, compared.changed_meanwhile, compared.expired
    ))
}

/// Requests a retry if the raft snapshot in the backup is newer than the v3 snapshot, because etcd cannot start from
/// that pair.
pub(in crate::backup) fn check_compatible(pulled: &Pulled, saved: &v3::Saved) -> TakeOutcome<()> {
    match pulled.contents.snap_index {
        Some(index) if index > saved.applied => TakeOutcome::Again("took a raft snapshot in the meantime"),
        _ => TakeOutcome::Done(()),
    }
}

/// The result of work that a busy cluster can invalidate without anything being wrong.
pub(in crate::backup) enum TakeOutcome<T> {
    Done(T),
    /// The work must be repeated. The text says what the cluster did in the meantime.
    Again(&'static str),
}
