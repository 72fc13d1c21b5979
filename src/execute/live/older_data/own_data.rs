//! Makes a draft of data that the members have written themselves. It keeps their IDs and their v2 store.

use std::collections::BTreeMap;
use std::io::Read as _;

use super::draft::Draft;
use crate::backup::BackupError;
use crate::erased::{join_all, tasks};
use crate::etcd::{SnapshotDb, StoredCluster};
use crate::execute::interfaces::environment::Turn;
use crate::execute::interfaces::error::ExecuteError;
use crate::execute::interfaces::event::Event;
use crate::execute::live::member_files::{MemberDatabase, MemberFiles, newest_first};
use crate::execute::live::world::World;
use crate::host::{Command, TRANSFER_STALL};
use crate::observe::snap_file::V2Store;
use crate::observe::wal;
use crate::observe::wal::format::new_log::{KeptEntries, LogTail};
use crate::runtime::RuntimeError;
use crate::runtime::data_patch::replace_database;
use crate::runtime::stored_data::{DataLocation, inspect_log};
use crate::units::{Bytes, Hasher, MemberName, RaftIndex, Sha256};

/// A raft snapshot has the whole v2 store.
const MAX_RAFT_SNAPSHOT: Bytes = Bytes::mebi(4096);

/// What becomes of committed writes that the log has and the database lacks, as after a crash.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Unapplied {
    /// They were not written before the moment to go back to, and could undo what is carried over.
    Drop,
    /// etcd applies them when it starts.
    Keep,
}

pub(super) struct OwnData<'w> {
    world: &'w World,
    /// The member with the newest data.
    pub source: MemberName,
    pub draft: Draft,
}

impl<'w> OwnData<'w> {
    /// Takes the newest of these, for a cluster of all their members.
    pub async fn read(
        world: &'w World,
        turn: &Turn<'_>,
        locations: Vec<(MemberName, DataLocation)>,
        unapplied: Unapplied,
    ) -> Result<Self, ExecuteError> {
        let databases = newest_first(world, locations.clone()).await?;
        if let Some((member, location)) =
            locations.into_iter().find(|(name, _)| databases.iter().all(|it| it.files.member != name))
        {
            return Err(ExecuteError::DataUnread { member, what: "the database", path: location.data });
        }
        let newest = databases.first().ok_or(ExecuteError::NoMembers)?;
        let copy = newest.copy(world, turn).await?.ok_or_else(|| newest.files.unreadable("the database"))?;
        let cluster = cluster_of(&databases, copy.path()).await?;
        let source = std::path::PathBuf::from(newest.path());
        let (mut draft, (v2_store, log)) =
            tokio::try_join!(Draft::open(copy, &source, cluster), read_log(newest, unapplied))?;
        draft.v2_store = v2_store;
        draft.log = log;
        Ok(Self { world, source: newest.files.member.clone(), draft })
    }

    /// Gives the targets the database. Call it before any edit.
    pub async fn send(&self, turn: &Turn<'_>, targets: &[(MemberName, DataLocation)]) -> Result<(), ExecuteError> {
        let path = self.draft.path();
        let local_error = |error: std::io::Error| BackupError::file(path, &error);
        let file = std::fs::File::open(path).map_err(local_error)?;
        let hashed = tasks::spawn_blocking(move || digest(file)).await.map_err(std::io::Error::other);
        let (size, sha256) = hashed.flatten().map_err(local_error)?;
        let each = targets.iter().map(async |(name, location)| {
            let progress = |sent: Bytes| {
                let what = format!("the database to {name}");
                (turn.events)(Event::transfer(turn.step, Some(name), what, sent, Some(size), Some(TRANSFER_STALL)));
            };
            let host = &self.world.member(name)?.host;
            Ok::<_, ExecuteError>(replace_database(host, location, turn.run, (path, sha256), &progress).await?)
        });
        join_all(each).await.into_iter().collect()
    }
}

/// Each member's ID is in its own WAL, and the rest in the newest database, of which `copy` is a copy.
async fn cluster_of(databases: &[MemberDatabase<'_>], copy: &std::path::Path) -> Result<StoredCluster, ExecuteError> {
    let owners =
        join_all(databases.iter().map(|database| wal::read_owner(database.files.host, &database.files.wal_dir))).await;
    let mut ids = BTreeMap::new();
    let mut cluster_id = None;
    for (database, owner) in databases.iter().zip(owners) {
        let (member, cluster) = owner.ok_or_else(|| database.files.unreadable("the WAL"))?;
        if *cluster_id.get_or_insert(cluster) != cluster {
            return Err(database.files.unreadable("a WAL that is in one cluster with those of the others"));
        }
        ids.insert(database.files.member.clone(), member);
    }
    let id = cluster_id.ok_or(ExecuteError::NoMembers)?;
    let read = SnapshotDb::read(copy, move |db| db.cluster_of(id, &ids)).await;
    let cluster = read.map_err(|error| BackupError::not_a_snapshot(databases[0].path(), &error))?;
    cluster.map_err(|member| ExecuteError::DataUnread {
        member,
        what: "the member list entry",
        path: databases[0].path(),
    })
}

/// Returns the v2 store of the member's last raft snapshot, and the entries that the new log needs after it.
async fn read_log(database: &MemberDatabase<'_>, unapplied: Unapplied) -> Result<(V2Store, LogTail), ExecuteError> {
    let MemberFiles { host, member_dir, wal_dir, .. } = &database.files;
    let applied = database.applied;
    let files = inspect_log(host, member_dir, wal_dir).await?;
    let newest = files.snapshots.into_iter().max();
    let store = match &newest {
        // The member has stopped while it received this one, and etcd has yet to take the database that came with it.
        Some((index, _)) if *index > applied.index && applied.index > RaftIndex(0) => {
            return Err(database.files.unreadable("a database that is as new as the raft snapshot"));
        }
        Some((_, name)) => {
            let mut file = Vec::new();
            let command = Command::read_file(&format!("{member_dir}/snap/{name}"));
            host.receive(&command, &mut file, MAX_RAFT_SNAPSHOT).await.map_err(RuntimeError::from)?;
            V2Store::of_snapshot(&file).ok_or_else(|| database.files.unreadable("the raft snapshot"))?
        }
        None => V2Store::default(),
    };
    let snapshot_index = newest.map(|(index, _)| index).unwrap_or_default();
    let kept = KeptEntries {
        applied: applied.index.max(snapshot_index),
        v3_writes: unapplied == Unapplied::Keep,
        v2_after: files.may_have_v2_requests.then_some(snapshot_index),
    };
    let log = wal::read_tail(host, wal_dir, kept).await.ok_or_else(|| database.files.unreadable("the WAL"))?;
    Ok((store, log))
}

fn digest(mut file: std::fs::File) -> std::io::Result<(Bytes, Sha256)> {
    let mut hasher = Hasher::default();
    let mut buffer = vec![0; 256 * 1024];
    while let read @ 1.. = file.read(&mut buffer)? {
        hasher.update(&buffer[..read]);
    }
    Ok((Bytes(file.metadata()?.len()), hasher.finish()))
}
