//! Reads past revisions from a member's snapshot, which has all history since the last compaction.
//!
//! This costs the member one snapshot, however many revisions there are. See [`super::watch`] for what a watch costs.

use std::fs::File;
use std::ops::{ControlFlow, RangeInclusive};
use std::path::Path;

use prost::Message as _;
use tokio::io::BufWriter;
use tokio::sync::mpsc;

use super::bolt::{BoltError, Direction};
use super::client::Client;
use super::error::EtcdError;
use super::pb;
use super::snapshot::{CALL, SnapshotProgress};
use super::snapshot_db::{SnapshotDb, is_deletion, revision_of};
use super::watch::{BATCH_SIZE, KeyChange, MAX_REVISION_SIZE, Transaction, WatchEnd, Watched};
use crate::erased::tasks;
use crate::units::Revision;

/// etcd sends 32 KiB at a time, and each write to a file is a trip to another thread.
const WRITE_BUFFER_SIZE: usize = 1024 * 1024;

impl Client {
    /// Saves a snapshot in `dir`. The file has no name, so it cannot be left behind.
    pub(crate) async fn temporary_snapshot(
        &self,
        dir: &Path,
        progress: SnapshotProgress<'_>,
    ) -> Result<File, EtcdError> {
        let file = tempfile::tempfile_in(dir).map_err(|error| EtcdError::Sink {
            endpoint: self.label().to_owned(),
            request: CALL.to_owned(),
            reason: format!("{}: {error}", dir.display()),
        })?;
        let mut file = BufWriter::with_capacity(WRITE_BUFFER_SIZE, tokio::fs::File::from_std(file));
        self.snapshot(&mut file, progress).await?;
        Ok(file.into_inner().into_std().await)
    }
}

/// Revisions of a snapshot, oldest first, as a watch would have returned them.
pub(crate) struct Backlog(mpsc::Receiver<Result<Watched, BoltError>>);

impl Backlog {
    /// Reads the revisions after the start of `revisions`, and before them that one, if it is still whole and not too
    /// large. Reading stops when this is dropped.
    pub(crate) fn read(snapshot: File, revisions: RangeInclusive<Revision>) -> Self {
        let (sender, receiver) = mpsc::channel(2);
        // It ends with the receiver.
        drop(tasks::spawn_blocking(move || {
            let send = |revisions| match sender.blocking_send(Ok(Watched::Revisions(revisions))) {
                Ok(()) => ControlFlow::Continue(()),
                Err(_) => ControlFlow::Break(()),
            };
            let end = SnapshotDb::open(snapshot).and_then(|db| send_batches(&db, revisions, send));
            if let Some(end) = end.transpose() {
                let _ = sender.blocking_send(end.map(Watched::Ended));
            }
        }));
        Self(receiver)
    }

    /// Returns `None` after the last revision.
    pub(crate) async fn next(&mut self) -> Result<Option<Watched>, BoltError> {
        self.0.recv().await.transpose()
    }
}

fn send_batches(
    db: &SnapshotDb,
    revisions: RangeInclusive<Revision>,
    send: impl Fn(Vec<Transaction>) -> ControlFlow<()>,
) -> Result<Option<WatchEnd>, BoltError> {
    let start = *revisions.start();
    let compacted = db.compacted()?;
    if compacted > start {
        return Ok(Some(WatchEnd::Compacted));
    }
    let mut batch = Vec::new();
    let mut batch_size = 0;
    let mut end = None;
    db.visit_history(revisions, Direction::Forward, |transaction| {
        let size = transaction.encoded_len();
        if size as u64 > MAX_REVISION_SIZE.0 {
            if transaction.revision == start.0 {
                return ControlFlow::Continue(());
            }
            end = Some(WatchEnd::TooLarge);
            return ControlFlow::Break(());
        }
        batch.push(transaction);
        batch_size += size;
        if batch_size < BATCH_SIZE {
            return ControlFlow::Continue(());
        }
        batch_size = 0;
        send(std::mem::take(&mut batch))
    })?;
    if !batch.is_empty() {
        let _ = send(batch);
    }
    Ok(end)
}

impl SnapshotDb {
    /// Visits these revisions until `visit` breaks. Those up to the last compaction are left out, because they are no
    /// longer whole. They have no times.
    pub(crate) fn visit_history(
        &self,
        revisions: RangeInclusive<Revision>,
        direction: Direction,
        mut visit: impl FnMut(Transaction) -> ControlFlow<()>,
    ) -> Result<(), BoltError> {
        let compacted = self.compacted()?;
        let mut visit = |mut transaction: Transaction| {
            if direction == Direction::Backward {
                transaction.changes.reverse();
            }
            visit(transaction)
        };
        let mut open: Option<Transaction> = None;
        let mut add = |position: &[u8], record: &[u8]| {
            let revision = revision_of(position)?;
            if revision <= compacted || !revisions.contains(&revision) {
                return Ok(ControlFlow::Continue(()));
            }
            if let Some(whole) = open.take_if(|transaction| transaction.revision != revision.0)
                && visit(whole).is_break()
            {
                return Ok(ControlFlow::Break(()));
            }
            let record = pb::KeyValue::decode(record).map_err(|_| BoltError::Corrupt)?;
            let transaction = open.get_or_insert_with(|| Transaction { revision: revision.0, ..Default::default() });
            transaction.changes.push(KeyChange::new(is_deletion(position), record));
            Ok(ControlFlow::Continue(()))
        };
        let stopped = self.bolt.scan(&self.keys, direction, |position, record| match add(position, record) {
            Ok(flow) => flow.map_break(Ok),
            Err(error) => ControlFlow::Break(Err::<(), BoltError>(error)),
        })?;
        stopped.transpose()?;
        if let Some(last) = open {
            let _ = visit(last);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::etcd::{History, empty_database};

    /// Revision N puts key N twice as often as the one before, and deletes the one before.
    fn transaction(revision: u64) -> Transaction {
        let key = |revision: u64, number: u64| format!("{revision}/{number}").into_bytes();
        let put = |number| {
            let record = pb::KeyValue { key: key(revision, number), value: vec![7; 4096], ..Default::default() };
            KeyChange::new(false, record)
        };
        let deletion = KeyChange::new(true, pb::KeyValue { key: key(revision - 1, 0), ..Default::default() });
        Transaction { revision, changes: (0..1 << revision).map(put).chain([deletion]).collect(), ..Default::default() }
    }

    fn snapshot(compacted: u64) -> File {
        let mut history = History::open(empty_database(), tempfile::tempfile().unwrap()).unwrap();
        (2..=9).for_each(|revision| history.append(&transaction(revision)).unwrap());
        history.write(Revision(compacted), tempfile::tempfile().unwrap()).unwrap()
    }

    async fn read(compacted: u64, from: u64, to: u64) -> (Vec<Transaction>, Option<WatchEnd>) {
        let mut backlog = Backlog::read(snapshot(compacted), Revision(from)..=Revision(to));
        let mut all = Vec::new();
        loop {
            match backlog.next().await.unwrap() {
                Some(Watched::Revisions(transactions)) => all.extend(transactions),
                Some(Watched::Ended(end)) => return (all, Some(end)),
                None => return (all, None),
            }
        }
    }

    #[tokio::test]
    async fn a_backlog_has_whole_revisions_unless_they_are_compacted() {
        assert!(read(0, 3, 8).await == ((3..=8).map(transaction).collect(), None));
        assert!(read(3, 3, 9).await == ((4..=9).map(transaction).collect(), None));
        assert!(read(4, 3, 9).await == (Vec::new(), Some(WatchEnd::Compacted)));
    }

    #[test]
    fn history_is_the_same_backward() {
        let mut visited = Vec::new();
        let visit = |transaction: Transaction| {
            let flow = if transaction.revision == 5 { ControlFlow::Break(()) } else { ControlFlow::Continue(()) };
            visited.push(transaction);
            flow
        };
        let db = SnapshotDb::open(snapshot(2)).unwrap();
        db.visit_history(Revision(1)..=Revision(8), Direction::Backward, visit).unwrap();
        assert!(visited == (5..=8).rev().map(transaction).collect::<Vec<_>>());
    }
}
