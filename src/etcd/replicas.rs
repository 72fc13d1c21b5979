//! Reads the databases of several members from their snapshots, which no client waits for.

use std::path::Path;
use std::time::{Duration, Instant};

use futures_util::stream::{self, StreamExt};

use super::snapshot::CALL;
use super::{BoltError, Client, EtcdError, KeysHash, SnapshotDb};
use crate::units::{Bytes, Revision};

/// From nearby members, more snapshots at once would only compete for the controller's link.
const MAX_AT_ONCE: u64 = 2;
/// A stream carries one window in each round trip. From this round trip on, that limits a snapshot more than most links do.
const FAR: Duration = Duration::from_millis(20);

impl Client {
    /// Returns whether snapshots arrive sooner side by side.
    pub(crate) async fn is_far(&self) -> bool {
        // The first request may have to connect, or meet a busy member.
        for _ in 0..2 {
            let began = Instant::now();
            if self.status().await.is_err() || began.elapsed() < FAR {
                return false;
            }
        }
        true
    }
}

/// Called with a member's position in the list, the bytes received from it so far, and the size that it announced.
pub(crate) type ReplicaProgress<'a> = &'a (dyn Fn(usize, Bytes, Bytes) + Send + Sync);

/// Where the snapshots are kept while they are read.
#[derive(Clone, Copy)]
pub(crate) struct SnapshotSpace<'a> {
    pub dir: &'a Path,
    /// The size of one snapshot.
    pub size: Bytes,
    /// What must stay free for other work.
    pub reserved: Bytes,
}

impl SnapshotSpace<'_> {
    /// Returns how many snapshots fit, with a quarter of one to spare for growth.
    pub(crate) fn capacity(self) -> u64 {
        let Ok(stats) = rustix::fs::statvfs(self.dir) else { return 0 };
        let free = stats.f_bavail.saturating_mul(stats.f_frsize);
        free.saturating_sub(self.reserved.0 + self.size.0 / 4) / self.size.0.max(1)
    }
}

/// Calls `read` with each member's snapshot, and returns the results in that order.
pub(crate) async fn read_replicas<T: Send + 'static>(
    clients: &[&Client],
    space: SnapshotSpace<'_>,
    progress: ReplicaProgress<'_>,
    read: impl Fn(&SnapshotDb) -> Result<T, BoltError> + Copy + Send + 'static,
) -> Vec<Result<T, EtcdError>> {
    let is_limited = clients.len() as u64 > MAX_AT_ONCE && !clients[0].is_far().await;
    let at_once = space.capacity().min(if is_limited { MAX_AT_ONCE } else { clients.len() as u64 });
    let read_one = async |position: usize| {
        let client = clients[position];
        if at_once == 0 {
            let reason = format!("{} has no space for {}", space.dir.display(), space.size);
            return Err(EtcdError::Sink { endpoint: client.label().to_owned(), request: CALL.to_owned(), reason });
        }
        let file = client.temporary_snapshot(space.dir, &|done, total| progress(position, done, total)).await?;
        let found = SnapshotDb::read_file(file, read).await;
        found.map_err(|error| client.snapshot_error(error.to_string()))
    };
    stream::iter(0..clients.len()).map(read_one).buffered(at_once.max(1) as usize).collect().await
}

/// Hashes each member's keys at a revision that all have applied. A member that has compacted it has no hash.
pub(crate) async fn hash_replicas(
    clients: &[&Client],
    revision: Revision,
    space: SnapshotSpace<'_>,
    progress: ReplicaProgress<'_>,
) -> Vec<Result<Option<KeysHash>, EtcdError>> {
    read_replicas(clients, space, progress, move |db| db.hash_keys(revision)).await
}
