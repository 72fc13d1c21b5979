//! Turns the revisions that a recorder receives into blocks, and queues those until they are stored. No I/O and no clock.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::time::Duration;

use prost::Message as _;

use super::block::{self, Checkpoint, Header, Payload};
use super::catalog::{Extent, TimelineId};
use crate::crypto::SigningKey;
use crate::etcd::{HashKv, Transaction};
use crate::units::{Hasher, Revision, Timestamp};

/// A block is sealed early at this size, before compression.
const MAX_BLOCK_SIZE: usize = 1024 * 1024;
/// Queued blocks are stored together up to this size.
const MAX_SEGMENT_SIZE: usize = 4 * 1024 * 1024;
/// With this much queued, the recorder stops reading, and relies on etcd's history.
const MAX_QUEUED: usize = 16 * 1024 * 1024;
const MAX_CONFIRMATIONS: usize = 64;

/// How far a timeline reaches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Position {
    pub timeline: TimelineId,
    pub revision: Revision,
    /// See [`Extent::until`].
    pub until: Timestamp,
    /// The digest of that revision, if it has been seen.
    pub tail: Option<u64>,
}

/// A segment to store.
#[derive(Clone)]
pub(crate) struct Sealed {
    pub timeline: TimelineId,
    pub extent: Extent,
    pub(super) bytes: Vec<u8>,
    pub blocks: usize,
}

/// Identifies a revision, so that a recorder notices a history that was rewound and has since passed it again. Headers are
/// not encrypted, so only 16 bits depend on the values: too few to confirm a guess at a secret.
pub(crate) fn tail_digest(transaction: &Transaction) -> u64 {
    let mut heads = Hasher::default();
    let mut values = Hasher::default();
    for crate::etcd::KeyChange { record, .. } in &transaction.changes {
        heads.update([record.create_revision, record.version, record.lease].map(i64::to_be_bytes).as_flattened());
        heads.update(&record.key);
        values.update(&record.value);
    }
    heads.finish().0[..6].iter().chain(&values.finish().0[..2]).fold(0, |digest, byte| digest << 8 | u64::from(*byte))
}

pub(crate) struct BlockQueue {
    position: Position,
    recipients: Vec<String>,
    key: Option<SigningKey>,
    /// The next block's payload. Encoded messages can be concatenated.
    open: Vec<u8>,
    /// The revision and the time that the sealed blocks reach.
    sealed: (Revision, Timestamp),
    /// A block without revisions is due once `until` reaches this time.
    due: Option<Timestamp>,
    /// Revisions that the cluster was at, and that have not arrived yet, with the times at which it was asked.
    confirmations: VecDeque<(Revision, Timestamp)>,
    queue: VecDeque<Sealed>,
    queued: usize,
}

impl BlockQueue {
    pub fn new(position: Position, recipients: Vec<String>, key: Option<SigningKey>) -> Self {
        let (open, confirmations, queue) = Default::default();
        let sealed = (position.revision, position.until);
        Self { position, recipients, key, open, sealed, due: Some(position.until), confirmations, queue, queued: 0 }
    }

    pub fn position(&self) -> Position {
        self.position
    }

    /// Continues in another timeline. What was recorded so far is still stored.
    pub fn switch(&mut self, position: Position) -> io::Result<()> {
        self.seal_now()?;
        let queue = std::mem::take(&mut self.queue);
        let recipients = std::mem::take(&mut self.recipients);
        let key = self.key.take();
        *self = Self { queue, queued: self.queued, ..Self::new(position, recipients, key) };
        Ok(())
    }

    pub fn set_tail(&mut self, tail: u64) {
        self.position.tail = Some(tail);
    }

    /// `transactions` must be the next revisions. Returns whether enough is queued for a whole segment.
    pub fn add(&mut self, mut transactions: Vec<Transaction>, ttls: BTreeMap<i64, i64>) -> io::Result<bool> {
        transactions.iter_mut().for_each(|transaction| transaction.not_before = self.position.until.unix_millis());
        let Some(last) = transactions.last() else { return Ok(false) };
        self.position.revision = Revision(last.revision);
        self.position.tail = Some(tail_digest(last));
        // So that the time of the last write is soon covered, if no other follows.
        self.store_through(Timestamp::from_unix_millis(last.at));
        self.open.extend(Payload { transactions, ttls, ..Payload::default() }.encode_to_vec());
        self.advance();
        if self.open.len() >= MAX_BLOCK_SIZE {
            self.seal_now()?;
        }
        Ok(self.queued >= MAX_SEGMENT_SIZE)
    }

    pub fn add_checkpoint(&mut self, HashKv { revision, hash, compact_revision }: HashKv) {
        let checkpoints = vec![Checkpoint { revision: revision.0, compacted: compact_revision.0, hash }];
        self.open.extend(Payload { checkpoints, ..Payload::default() }.encode_to_vec());
    }

    /// Notes that the cluster is compacted at this revision by now.
    pub fn add_compaction(&mut self, compacted: Revision) {
        let compactions = BTreeMap::from([(self.position.revision.max(compacted).0, compacted.0)]);
        self.open.extend(Payload { compactions, ..Payload::default() }.encode_to_vec());
    }

    /// Notes the result of a linearizable read that was sent at `asked`.
    pub fn confirm(&mut self, revision: Revision, asked: Timestamp) {
        if self.confirmations.len() < MAX_CONFIRMATIONS {
            self.confirmations.push_back((revision, asked));
        }
        self.advance();
    }

    fn advance(&mut self) {
        while let Some((_, asked)) =
            self.confirmations.pop_front_if(|(revision, _)| *revision <= self.position.revision)
        {
            self.position.until = self.position.until.max(asked);
        }
    }

    pub fn is_behind(&self) -> bool {
        !self.confirmations.is_empty()
    }

    pub fn is_full(&self) -> bool {
        self.queued >= MAX_QUEUED
    }

    /// Asks for a block as soon as one can cover `time`.
    pub fn store_through(&mut self, time: Timestamp) {
        self.due = self.due.max(Some(time));
    }

    /// Seals a block if there is anything to store, or if the last one is `heartbeat` old.
    pub fn seal(&mut self, heartbeat: Duration) -> io::Result<()> {
        let until = self.position.until;
        let is_due = self.due.is_some_and(|due| due <= until) || until.since(self.sealed.1) >= heartbeat;
        if is_due || !self.open.is_empty() { self.seal_now() } else { Ok(()) }
    }

    pub fn seal_now(&mut self) -> io::Result<()> {
        let Position { timeline, revision: last, until, tail } = self.position;
        // A block with only a checkpoint must not take the name of the one before.
        let until =
            if last == self.sealed.0 { until.max(self.sealed.1.next_millisecond()) } else { until.max(self.sealed.1) };
        let extent = Extent { after: self.sealed.0, last, until };
        let header = Header {
            timeline: timeline.to_string(),
            after: extent.after.0,
            last: last.0,
            until: until.unix_millis(),
            tail,
            ..Header::default()
        };
        let bytes = block::encode(header, &self.open, &self.recipients, self.key.as_ref())?;
        self.open = Vec::new();
        self.sealed = (last, until);
        self.due = self.due.filter(|due| *due > until);
        self.queued += bytes.len();
        self.queue.push_back(Sealed { timeline, extent, bytes, blocks: 1 });
        Ok(())
    }

    /// Returns the oldest blocks as one segment. They stay queued until [`Self::mark_stored`].
    pub fn next_segment(&self) -> Option<Sealed> {
        let mut segment = self.queue.front()?.clone();
        for block in self.queue.iter().skip(1) {
            if block.timeline != segment.timeline || segment.bytes.len() + block.bytes.len() > MAX_SEGMENT_SIZE {
                break;
            }
            segment.bytes.extend(&block.bytes);
            segment.extent = segment.extent.joined(block.extent);
            segment.blocks += 1;
        }
        Some(segment)
    }

    pub fn mark_stored(&mut self, blocks: usize) {
        self.queued -= self.queue.drain(..blocks).map(|block| block.bytes.len()).sum::<usize>();
    }
}
