//! Compares the test restore of a snapshot with the live cluster.
//!
//! The live side is read as soon as the snapshot is on disk, while the copy is still being restored, because a compaction
//! can make the snapshot's revision unreadable at any time. If that happens anyway, the keys are compared one by one.

use std::path::{Path, PathBuf};

use tokio::sync::OnceCell;

use super::request::V3Compare;
use crate::backup::error::BackupError;
use crate::backup::formats::manifest::Check;
use crate::etcd::{Client, Comparison, EtcdError, HashKv, KeyDigest, KeyMismatch, SnapshotDb, compare_copy};
use crate::units::{MemberName, Revision};

/// A live member that a copy is compared with.
#[derive(Clone, Copy)]
pub(crate) struct LiveMember<'a> {
    pub name: &'a MemberName,
    pub client: &'a Client,
}

/// What to read from the copy and the live member, derived from the snapshot file.
pub(in crate::backup) struct ReadPlan {
    pub revision: Revision,
    snapshot: PathBuf,
    splits: OnceCell<Vec<Vec<u8>>>,
}

impl ReadPlan {
    pub(in crate::backup) async fn of(snapshot: &Path) -> Result<Self, BackupError> {
        let revisions = SnapshotDb::read(snapshot, SnapshotDb::revisions).await;
        let revision = revisions.map_err(|error| BackupError::not_a_snapshot(snapshot, &error))?.current;
        Ok(Self { revision, snapshot: snapshot.to_owned(), splits: OnceCell::new() })
    }

    /// Returns the keys at which to split the key space into ranges. That takes a pass over the snapshot, which a comparison
    /// by hash does without.
    async fn splits(&self) -> Result<&[Vec<u8>], BackupError> {
        let splits = self.splits.get_or_try_init(|| SnapshotDb::read(&self.snapshot, SnapshotDb::splits)).await;
        Ok(splits.map_err(|error| BackupError::not_a_snapshot(&self.snapshot, &error))?)
    }
}

/// A live member's key space at the snapshot's revision.
pub(in crate::backup) enum LiveSummary {
    Hash(HashKv),
    Digest(KeyDigest),
    /// The revision was compacted before it could be read.
    Compacted,
}

/// A comparison that passed.
pub(in crate::backup) struct Verified {
    pub check: Check,
    /// The digest of the copy, if all its keys were read.
    pub keys: Option<KeyDigest>,
}

impl LiveMember<'_> {
    pub(in crate::backup) async fn summarize(
        &self,
        method: V3Compare,
        plan: &ReadPlan,
    ) -> Result<LiveSummary, BackupError> {
        let at = plan.revision;
        // After this barrier a follower has applied the snapshot's revision.
        self.client.linearizable_read().await?;
        if method == V3Compare::HashKv {
            match self.client.hash_kv(at).await {
                Err(error) if has_no_hash(&error) => {}
                hash => return Ok(LiveSummary::Hash(hash?)),
            }
        }
        match self.client.digest_in_ranges(at, plan.splits().await?).await {
            Err(EtcdError::Compacted { .. }) => Ok(LiveSummary::Compacted),
            digest => Ok(LiveSummary::Digest(digest?)),
        }
    }

    /// Compares `copy` with this member, whose summary at the same revision is `live`.
    pub(in crate::backup) async fn compare(
        &self,
        live: LiveSummary,
        copy: &Client,
        plan: &ReadPlan,
    ) -> Result<Verified, BackupError> {
        let at = plan.revision;
        if let LiveSummary::Hash(live) = live
            && hashes_match(live, copy, at).await?
        {
            let check = Check {
                what: format!("test restore, HashKV at revision {at}"),
                result: format!("{:08x} matches the live cluster", live.hash),
            };
            return Ok(Verified { check, keys: None });
        }
        let summary = |digest: &KeyDigest| format!("{} keys, digest {}", digest.keys, digest.digest.short());
        let (restored, changed_since) = match live {
            LiveSummary::Digest(live) => {
                let restored =
                    copy.digest_in_ranges(at, plan.splits().await?).await.map_err(BackupError::from_restored_copy)?;
                if restored != live {
                    let at_revision = |digest| format!("{} at revision {at}", summary(digest));
                    let restored = at_revision(&restored);
                    let live = at_revision(&live);
                    return Err(BackupError::Differs { what: "keys", restored, live });
                }
                (restored, 0)
            }
            // The live member has already accepted these credentials, so a denial comes from the copy.
            LiveSummary::Hash(_) | LiveSummary::Compacted => {
                match compare_copy(copy, self.client, at, plan.splits().await?)
                    .await
                    .map_err(BackupError::from_restored_copy)?
                {
                    Comparison::Equal(coverage) => (coverage.digest, coverage.changed_since),
                    Comparison::Differs(mismatch) => return Err(key_differs(&mismatch)),
                }
            }
        };
        let except = match changed_since {
            0 => String::new(),
            keys => {
                format!(", except for {keys} that clients have changed or deleted since (the revision was compacted)")
            }
        };
        let check = Check {
            what: format!("test restore, all keys at revision {at}"),
            result: format!("{} matches the live cluster{except}", summary(&restored)),
        };
        Ok(Verified { check, keys: Some(restored) })
    }
}

/// Whether the error means that no hash is available. Up to 3.4, the exact revision of a compaction has no hash,
/// although its keys can be read.
fn has_no_hash(error: &EtcdError) -> bool {
    error.is_unsupported() || matches!(error, EtcdError::Compacted { .. })
}

/// Returns false if the hashes cannot be compared, and an error if they differ.
async fn hashes_match(live: HashKv, copy: &Client, at: Revision) -> Result<bool, BackupError> {
    let restored = match copy.hash_kv(at).await {
        Err(error) if has_no_hash(&error) => return Ok(false),
        hash => hash.map_err(BackupError::from_restored_copy)?,
    };
    if live.compact_revision != restored.compact_revision {
        return Ok(false);
    }
    if live.hash != restored.hash {
        return Err(BackupError::Differs {
            what: "HashKV",
            restored: format!("{:08x} at revision {at}", restored.hash),
            live: format!("{:08x}", live.hash),
        });
    }
    Ok(true)
}

fn key_differs(mismatch: &KeyMismatch) -> BackupError {
    let state = |modified: Option<Revision>| match modified {
        Some(revision) => format!("has {} as written at revision {revision}", mismatch.key),
        None => format!("lacks {}", mismatch.key),
    };
    BackupError::Differs { what: "keys", restored: state(mismatch.copy), live: state(mismatch.live) }
}
