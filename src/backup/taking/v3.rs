//! Backs up the v3 key space: takes a snapshot, and verifies that it can be restored and matches the live cluster.

use std::io::{self, Read as _};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::{OnceCell, SetOnce};

use super::programs::{Release, deadline_for};
use super::receive::{Received, receive};
use super::request::{Progress, Request, V3Compare, V3Part};
use super::test_restore::{Start, TestRestore};
use super::v3_compare::{LiveMember, LiveSummary, ReadPlan, Verified};
use super::witnesses::{self, EarlySnapshots, MemberHashes, Verdicts, hash_witnesses};
use crate::backup::error::BackupError;
use crate::backup::formats::checksum::Checksum;
use crate::backup::formats::directory;
use crate::backup::formats::manifest::{Check, SNAPSHOT, V3Content};
use crate::backup::stores::arriving::Arrival;
use crate::erased::{join_all, tasks};
use crate::etcd::snapshot::SnapshotFacts;
use crate::etcd::{Client, KeysHash, SnapshotDb};
use crate::facts::identity::Disagreement;
use crate::units::{Bytes, Hinted, RaftIndex, Revision};

/// The size of the digest at the end of a snapshot, which is not part of the database.
pub(in crate::backup) const TRAILER_SIZE: u64 = 32;
/// Progress is reported in steps of this many bytes.
const PROGRESS_STEP: u64 = 256 * 1024;

/// A snapshot on disk.
pub(in crate::backup) struct Saved {
    facts: SnapshotFacts,
    checksum: Checksum,
    /// The snapshot must include this revision.
    min_revision: Revision,
    /// The revision that its database ends at.
    revision: Revision,
    /// Every raft snapshot up to this index was on the member's disk, with its db, before this snapshot was taken.
    pub applied: RaftIndex,
    hash: OnceCell<Option<KeysHash>>,
    /// The witnesses that have been read already.
    witnessed: MemberHashes,
}

impl Saved {
    /// Reads the whole file in `dir`, once. Returns `None` if it is unreadable, which a test restore then reports.
    pub(in crate::backup) async fn hash(&self, dir: &Path) -> Option<KeysHash> {
        let revision = self.revision;
        let read =
            async || SnapshotDb::read(&dir.join(SNAPSHOT), move |db| db.hash_keys(revision)).await.ok().flatten();
        *self.hash.get_or_init(read).await
    }

    pub(in crate::backup) fn content(&self) -> V3Content {
        V3Content { size: self.facts.size, sha256: self.facts.sha256, revision: self.revision, keys: None }
    }
}

/// Streams a snapshot into the directory. `witnesses` are those whose snapshots it will be compared with.
pub(in crate::backup) async fn save(
    request: &Request<'_>,
    part: V3Part,
    witnesses: &[LiveMember<'_>],
    dir: &Path,
    arrival: Option<&Arrival>,
    checks: &mut Vec<Check>,
) -> Result<Saved, BackupError> {
    let client = request.source.client;
    let applied = client.status().await?.raft_index;
    // After a linearizable read on this member, it has every acknowledged write.
    let min_revision = client.linearizable_read().await?;
    if let Some(wanted) = part.not_older_than
        && min_revision < wanted
    {
        let member = request.source.name.to_string();
        return Err(BackupError::TooOld { member, found: min_revision, wanted });
    }
    let path = dir.join(SNAPSHOT);
    let reported = AtomicU64::new(0);
    let announced_size = SetOnce::new();
    let progress = |done: Bytes, of: Bytes| {
        let _ = announced_size.set(of);
        if done == of || done.0 >= reported.load(Ordering::Relaxed) + PROGRESS_STEP {
            reported.store(done.0, Ordering::Relaxed);
            (request.progress)(Progress::Snapshot { done, of });
        }
    };
    let own = async {
        let received = receive(client, &path, arrival, &progress).await?;
        let _ = announced_size.set(received.facts.size);
        Ok::<_, BackupError>(received)
    };
    let early = async { Ok(EarlySnapshots::receive(witnesses, dir, *announced_size.wait().await).await) };
    let (Received { facts, checksum }, early) = tokio::try_join!(own, early)?;
    checks.push(Check {
        what: "snapshot hash".to_owned(),
        result: format!("{} bytes, SHA-256 {} as sent by etcd", facts.size.0, facts.sha256),
    });
    checks.push(Check {
        what: "snapshot age".to_owned(),
        result: format!(
            "includes at least revision {min_revision}{}",
            part.not_older_than.map(|wanted| format!(" (minimum {wanted})")).unwrap_or_default()
        ),
    });
    let revision =
        SnapshotDb::read(&path, |db| Ok(db.revisions()?.current)).await.unwrap_or_default().max(min_revision);
    let witnessed = early.hash(revision).await;
    Ok(Saved { facts, checksum, min_revision, revision, applied, hash: OnceCell::new(), witnessed })
}

/// A test restore that has passed.
pub(in crate::backup) struct Tested {
    pub content: V3Content,
    pub checks: Vec<Check>,
    /// Empty unless snapshots were compared. It includes the source.
    pub hashes: MemberHashes,
    pub disagreement: Option<Disagreement>,
}

/// Restores the snapshot, starts it, and compares it with `witnesses`, or with the member that it was taken from.
/// If they do not confirm it, `reserve` votes too.
pub(in crate::backup) async fn verify_by_restore(
    request: &Request<'_>,
    part: V3Part,
    (witnesses, reserve): (&[LiveMember<'_>], &[LiveMember<'_>]),
    (release, dir): (&Release, &Path),
    saved: &Saved,
) -> Result<Tested, BackupError> {
    let path = dir.join(SNAPSHOT);
    let size = saved.facts.size;
    let data_dir = dir.join("trial-v3");
    let plan = ReadPlan::of(&path).await?;
    let revision = plan.revision;
    let source = LiveMember { name: request.source.name, client: request.source.client };
    let restore = async {
        let within = deadline_for(size);
        (request.progress)(Progress::Restoring { within });
        release.restore_snapshot(&path, &data_dir, size).await?;
        (request.progress)(Progress::Starting { within });
        // The restore command of some releases has been observed to modify its input file.
        let (copy, intact) =
            tokio::join!(TestRestore::start(release, &data_dir, size, Start::Plain), saved.checksum.verify(&path));
        let copy = copy?;
        if let Err(error) = intact {
            copy.stop().await;
            return Err(error);
        }
        (request.progress)(Progress::Comparing { within });
        Ok::<_, BackupError>(copy)
    };
    let summarize = async || join_all(witnesses.iter().map(|witness| witness.summarize(part.compare, &plan))).await;
    let read_live = async {
        Ok(match part.compare {
            V3Compare::Snapshots => {
                let unread = witnesses.iter().filter(|witness| !saved.witnessed.contains_key(witness.name));
                let unread: Vec<LiveMember<'_>> = unread.copied().collect();
                let mut hashes = hash_witnesses(&unread, revision, (dir, size), request.progress).await;
                hashes.extend(saved.witnessed.clone());
                (None, hashes)
            }
            V3Compare::HashKv | V3Compare::Digest if witnesses.is_empty() => {
                (Some(vec![source.summarize(part.compare, &plan).await]), MemberHashes::new())
            }
            V3Compare::HashKv | V3Compare::Digest => (Some(summarize().await), MemberHashes::new()),
        })
    };
    let ((live, mut hashes), copy) = tokio::try_join!(read_live, restore)?;
    let vote = async |hashes: &mut MemberHashes, own: KeysHash| {
        let silent = witnesses.iter().chain(reserve).filter(|member| !hashes.contains_key(member.name));
        let silent: Vec<LiveMember<'_>> = silent.copied().collect();
        hashes.extend(hash_witnesses(&silent, revision, (dir, size), request.progress).await);
        match witnesses::majority_against(own, hashes) {
            Some(name) => Err(BackupError::Outvoted { source_member: source.name.clone(), majority: name.clone() }),
            None => Ok(()),
        }
    };
    let compared = async {
        check_revision(&copy.client, revision, saved).await?;
        let has_hashes = live.is_none() && (witnesses.is_empty() || !hashes.is_empty());
        // The copy has the snapshot's bytes. Its count shows that etcd finds the same keys in them.
        if has_hashes
            && let Some(own) = saved.hash(dir).await
            && copy.client.count_keys_at(revision).await.map_err(BackupError::from_restored_copy)? == own.keys
        {
            if hashes.values().any(|hash| *hash != own) {
                vote(&mut hashes, own).await?;
            }
            let checks = witnesses::checks(own, &hashes);
            let disagreement = witnesses::disagreement(&witnesses::verdicts(own, &hashes));
            hashes.insert(source.name.clone(), own);
            return Ok((None, checks, disagreement));
        }
        let live = match live {
            Some(live) => live,
            None => summarize().await,
        };
        let mut compared = compare(part, (witnesses, source), live, &copy.client, &plan).await?;
        // `HashKV` also covers history, so the keys in the members' snapshots decide where those can be had.
        let is_in_doubt = compared.verdicts.values().any(|agrees| !agrees)
            || (compared.verdicts.is_empty() && !witnesses.is_empty() && !reserve.is_empty());
        if is_in_doubt && let Some(own) = saved.hash(dir).await {
            let mut votes = MemberHashes::new();
            vote(&mut votes, own).await?;
            compared.verdicts.extend(witnesses::verdicts(own, &votes));
        }
        compared.problems.push(compared.verified.check);
        Ok::<_, BackupError>((compared.verified.keys, compared.problems, witnesses::disagreement(&compared.verdicts)))
    };
    let compared = compared.await;
    copy.stop().await;
    let removed = tokio::fs::remove_dir_all(&data_dir).await;
    let (keys, checks, disagreement) = compared?;
    removed.map_err(|error| BackupError::file(&data_dir, &error))?;
    Ok(Tested { content: V3Content { revision, keys, ..saved.content() }, checks, hashes, disagreement })
}

/// The copy may be ahead of the snapshot, because its leases expire while it runs.
async fn check_revision(copy: &Client, snapshot_revision: Revision, saved: &Saved) -> Result<(), BackupError> {
    let restored = copy.status().await.map_err(BackupError::from_restored_copy)?.revision.min(snapshot_revision);
    let wanted = snapshot_revision.max(saved.min_revision);
    if restored < wanted {
        let restored = restored.to_string();
        let live = format!("{wanted} at the time of the snapshot");
        return Err(BackupError::Differs { what: "revision", restored, live });
    }
    Ok(())
}

/// A copy that a witness or the source has confirmed.
struct Compared {
    verified: Verified,
    /// One for each witness that has not confirmed it.
    problems: Vec<Check>,
    verdicts: Verdicts,
}

/// `live` has the summary of each witness, or without any perhaps that of the source. A witness that fails or has different data
/// must not fail the backup. If none confirms it, the source decides.
async fn compare(
    part: V3Part,
    (witnesses, source): (&[LiveMember<'_>], LiveMember<'_>),
    live: Vec<Result<LiveSummary, BackupError>>,
    copy: &Client,
    plan: &ReadPlan,
) -> Result<Compared, BackupError> {
    let mut live = live.into_iter();
    let mut confirmed = None;
    let mut problems = Vec::new();
    let mut verdicts = Verdicts::new();
    for (witness, summary) in witnesses.iter().zip(&mut live) {
        match async { witness.compare(summary?, copy, plan).await }.await {
            Ok(verified) => {
                verdicts.insert(witness.name.clone(), true);
                confirmed = Some(verified);
            }
            Err(error) => {
                if matches!(error, BackupError::Differs { .. }) {
                    verdicts.insert(witness.name.clone(), false);
                }
                let what = format!("comparison with follower {}", witness.name);
                problems.push(Check { what, result: format!("failed: {}", error.problem().observed) });
            }
        }
    }
    let verified = match (confirmed, live.next()) {
        (Some(verified), _) => verified,
        (None, Some(summary)) => source.compare(summary?, copy, plan).await?,
        (None, None) => source.compare(source.summarize(part.compare, plan).await?, copy, plan).await?,
    };
    Ok(Compared { verified, problems, verdicts })
}

/// Copies the database of a saved snapshot, without its trailing digest, to `member/snap/db` in a data directory.
pub(in crate::backup) async fn install_db(dir: &Path, data_dir: &Path, size: Bytes) -> Result<(), BackupError> {
    let from = dir.join(SNAPSHOT);
    let to = data_dir.join("member/snap/db");
    if let Some(parent) = to.parent() {
        tokio::fs::create_dir_all(parent).await.map_err(|error| BackupError::file(parent, &error))?;
    }
    copy_database(&from, &to, size).await
}

/// Copies the database out of a snapshot of this size, without its trailing digest.
pub(in crate::backup) async fn copy_database(from: &Path, to: &Path, size: Bytes) -> Result<(), BackupError> {
    let source = std::fs::File::open(from).map_err(|error| BackupError::file(from, &error))?;
    let mut source = source.take(size.0.saturating_sub(TRAILER_SIZE));
    let mut file = directory::create_file(to).await?.into_std().await;
    // Between two files, this makes a reflink where the file system has them.
    let copied = tasks::spawn_blocking(move || io::copy(&mut source, &mut file)).await;
    copied.map_err(io::Error::other).flatten().map(drop).map_err(|error| BackupError::file(to, &error))
}
