//! Compares a snapshot with snapshots of other members, where `HashKV` would make their clients wait.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::Path;

use super::request::Progress;
use super::v3_compare::LiveMember;
use crate::backup::formats::manifest::Check;
use crate::erased::join_all;
use crate::etcd::{Client, KeysHash, SnapshotDb, SnapshotSpace, hash_replicas};
use crate::facts::identity::Disagreement;
use crate::units::{Bytes, MemberName, Revision, listed};

/// The members' keys at one revision, as their own snapshots have them.
pub(crate) type MemberHashes = BTreeMap<MemberName, KeysHash>;

/// The snapshots of distant witnesses, which were received beside the backup's own.
#[derive(Default)]
pub(super) struct EarlySnapshots(Vec<(MemberName, File)>);

impl EarlySnapshots {
    /// Call it once the source's snapshot has begun, so that these have all its revisions. Nearby witnesses are left for
    /// [`hash_witnesses`], which reads them during the test restore.
    pub async fn receive(witnesses: &[LiveMember<'_>], dir: &Path, size: Bytes) -> Self {
        // The backup and its test restore come on top.
        let space = SnapshotSpace { dir, size, reserved: Bytes(2 * size.0) };
        if space.capacity() < witnesses.len() as u64 {
            return Self::default();
        }
        let receive = async |witness: &LiveMember<'_>| {
            witness.client.is_far().await.then_some(())?;
            witness.client.linearizable_read().await.ok()?;
            Some((witness.name.clone(), witness.client.temporary_snapshot(dir, &|_, _| ()).await.ok()?))
        };
        Self(join_all(witnesses.iter().map(receive)).await.into_iter().flatten().collect())
    }

    pub async fn hash(self, revision: Revision) -> MemberHashes {
        let hash = async |(name, file)| {
            Some((name, SnapshotDb::read_file(file, move |db| db.hash_keys(revision)).await.ok()??))
        };
        join_all(self.0.into_iter().map(hash)).await.into_iter().flatten().collect()
    }
}

/// Leaves out a member that fails, or has compacted the revision.
pub(super) async fn hash_witnesses(
    witnesses: &[LiveMember<'_>],
    revision: Revision,
    (dir, size): (&Path, Bytes),
    progress: &(dyn Fn(Progress) + Send + Sync),
) -> MemberHashes {
    // After this read, a member has applied the revision.
    let current = witnesses.iter().map(async |witness| witness.client.linearizable_read().await.map(|_| *witness));
    let current: Vec<LiveMember<'_>> = join_all(current).await.into_iter().flatten().collect();
    let clients: Vec<&Client> = current.iter().map(|witness| witness.client).collect();

    let received = parking_lot::Mutex::new(vec![0; clients.len()]);
    let report = |position: usize, done: Bytes, each: Bytes| {
        let mut received = received.lock();
        received[position] = done.0;
        let done = Bytes(received.iter().sum());
        progress(Progress::Witnesses { done, of: done.max(Bytes(each.0 * received.len() as u64)) });
    };
    // The test restore makes its copy meanwhile.
    let space = SnapshotSpace { dir, size, reserved: size };
    let mut hashes = MemberHashes::new();
    for (witness, hash) in current.iter().zip(hash_replicas(&clients, revision, space, &report).await) {
        match hash {
            Ok(hash) => hashes.extend(hash.map(|hash| (witness.name.clone(), hash))),
            Err(error) => tracing::debug!(%error, "a member's snapshot is not compared"),
        }
    }
    hashes
}

/// Returns one of two witnesses that agree with each other, if none agrees with the backup.
pub(super) fn majority_against(own: KeysHash, witnesses: &MemberHashes) -> Option<&MemberName> {
    let votes = |hash: KeysHash| witnesses.values().filter(|other| **other == hash).count();
    witnesses.iter().find(|(_, hash)| votes(own) == 0 && votes(**hash) > 1).map(|(name, _)| name)
}

/// Whether each member that could be compared has the backup's data.
pub(super) type Verdicts = BTreeMap<MemberName, bool>;

pub(super) fn verdicts(own: KeysHash, witnesses: &MemberHashes) -> Verdicts {
    witnesses.iter().map(|(name, hash)| (name.clone(), *hash == own)).collect()
}

pub(super) fn disagreement(verdicts: &Verdicts) -> Option<Disagreement> {
    let members: Vec<MemberName> =
        verdicts.iter().filter(|(_, agrees)| !**agrees).map(|(name, _)| name.clone()).collect();
    // The source has the backup's data too.
    let agreeing = 1 + verdicts.len() - members.len();
    (!members.is_empty()).then_some(Disagreement { has_majority: agreeing > members.len(), members })
}

/// Records which members agree with the backup. One that differs does not fail it, because the source may be the right one.
pub(super) fn checks(own: KeysHash, witnesses: &MemberHashes) -> Vec<Check> {
    let (equal, different): (Vec<_>, Vec<_>) = witnesses.iter().partition(|(_, hash)| **hash == own);
    let describe = |hash: &KeysHash| format!("{} keys, hash {:08x}", hash.keys, hash.hash);
    let mut checks: Vec<Check> = different
        .into_iter()
        .map(|(name, hash)| Check {
            what: format!("comparison with follower {name}"),
            result: format!("failed: it has {}", describe(hash)),
        })
        .collect();
    let verdict = match equal.as_slice() {
        [] => "is not confirmed by another member".to_owned(),
        _ => format!("matches {}", listed(equal.iter().map(|(name, _)| name.as_str()))),
    };
    checks.push(Check {
        what: format!("test restore, all keys at revision {}", own.revision),
        result: format!("{} {verdict}", describe(&own)),
    });
    checks
}
