//! Reads what a stopped member's database has gained since an earlier revision, without transferring the rest.
//!
//! Records are ordered by revision, so the later ones are in the last leaves. All other buckets are small.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;

use prost::Message as _;

use super::bolt::{Bolt, BoltError, BoltNode, PageVisitor};
use super::bolt_writer::BoltWriter;
use super::history::Head;
use super::holdings::{Entries, Holdings};
use super::snapshot_db::{
    COMPACTION_KEYS, FINISHED_COMPACTION, KEY_BUCKET, META_BUCKET, SCHEDULED_COMPACTION, SnapshotDb, position,
    revision_of,
};
use super::stored_cluster::applied_position;
use crate::units::{RaftPosition, Revision};

/// Some pages of a database that does not change. A read fails with [`BoltError::Unfetched`] until it has all that it needs.
pub(crate) struct PartialDatabase {
    file: File,
    bolt: Bolt,
}

/// The end of a database.
pub(crate) struct DatabaseTail {
    after: Revision,
    /// The records after that revision, by position.
    records: Entries,
    buckets: BTreeMap<Vec<u8>, Entries>,
    compacted: Revision,
    /// Set if a compaction may have removed later records. It has the earlier leased keys whose record is still there, and which
    /// were therefore not deleted by one of those.
    surviving: Option<BTreeSet<Vec<u8>>>,
}

impl PartialDatabase {
    /// This much of a file has both meta pages, even if they are the largest that Linux has.
    pub const HEAD_SIZE: u64 = 72 * 1024;

    /// `file` is empty, and `head` is the beginning of the database.
    pub fn new(file: File, head: &[u8]) -> Result<Self, BoltError> {
        file.write_all_at(head, 0)?;
        let Bolt { page_size, used_pages, .. } = Bolt::open(file.try_clone()?)?;
        file.set_len(used_pages.checked_mul(page_size).ok_or(BoltError::Corrupt)?)?;
        let mut bolt = Bolt::open(file.try_clone()?)?;
        bolt.fetched = Some((0..head.len() as u64 / page_size).collect());
        Ok(Self { file, bolt })
    }

    pub fn page_size(&self) -> u64 {
        self.bolt.page_size
    }

    pub fn used_pages(&self) -> u64 {
        self.bolt.used_pages
    }

    /// Fails if `bytes` is not all of those pages.
    pub fn add(&mut self, ids: Range<u64>, bytes: &[u8]) -> Result<(), BoltError> {
        if bytes.len() as u64 != (ids.end - ids.start) * self.page_size() {
            return Err(BoltError::Corrupt);
        }
        self.file.write_all_at(bytes, ids.start * self.page_size())?;
        self.bolt.fetched.get_or_insert_default().extend(ids);
        Ok(())
    }

    pub fn applied_position(&self) -> Result<RaftPosition, BoltError> {
        applied_position(&self.meta()?)
    }

    fn meta(&self) -> Result<Entries, BoltError> {
        let bucket = self.bucket_values()?.remove(META_BUCKET).ok_or(BoltError::NotEtcd)?;
        self.read_bucket(&bucket, &|_, _| true)
    }

    fn bucket_values(&self) -> Result<Entries, BoltError> {
        let mut collector = Collector { follows: &|_, _| true, entries: Entries::new() };
        self.bolt.walk(&self.bolt.root_bucket()?, &mut collector)?;
        Ok(collector.entries)
    }

    fn read_bucket(&self, value: &[u8], follows: Follows<'_>) -> Result<Entries, BoltError> {
        let mut collector = Collector { follows, entries: Entries::new() };
        self.bolt.walk(&self.bolt.root_of(value)?, &mut collector)?;
        Ok(collector.entries)
    }

    /// Returns all but the records that a database had when it had these holdings.
    pub fn tail_after(&self, earlier: &Holdings) -> Result<DatabaseTail, BoltError> {
        let after = earlier.revision;
        let meta = self.meta()?;
        let mut compacted = Revision(0);
        for position in COMPACTION_KEYS.iter().filter_map(|key| meta.get(key.as_bytes())) {
            compacted = compacted.max(revision_of(position)?);
        }
        let mut doubted = BTreeSet::new();
        if compacted > after {
            doubted.extend(earlier.keys.values().map(|record| Revision(record.mod_revision.unsigned_abs())));
        }
        let has_wanted_records = |first: &[u8], next: Option<&[u8]>| match (revision_of(first), next.map(revision_of)) {
            (Ok(first), Some(Ok(last))) if first <= last => {
                last > after || doubted.range(first..=last).next().is_some()
            }
            _ => true,
        };

        // The missing pages of all buckets are asked for at once, because each request is a round trip in the downtime.
        let mut unfetched = Vec::new();
        let mut buckets = BTreeMap::new();
        for (name, value) in self.bucket_values()? {
            let follows: Follows<'_> = if name == KEY_BUCKET { &has_wanted_records } else { &|_, _| true };
            match self.read_bucket(&value, follows) {
                Err(BoltError::Unfetched(ranges)) => unfetched.extend(ranges),
                entries => drop(buckets.insert(name, entries?)),
            }
        }
        if !unfetched.is_empty() {
            return Err(BoltError::Unfetched(unfetched));
        }

        let mut earlier_records = buckets.remove(KEY_BUCKET).ok_or(BoltError::NotEtcd)?;
        let records = earlier_records.split_off(&position(Revision(after.0.saturating_add(1)), 0, false));
        let surviving = if compacted > after { Some(surviving_keys(earlier, &earlier_records)?) } else { None };
        Ok(DatabaseTail { after, records, buckets, compacted, surviving })
    }
}

/// A compaction removes records in the order of their revisions, so a key's record goes before the one that has deleted it.
fn surviving_keys(earlier: &Holdings, records: &Entries) -> Result<BTreeSet<Vec<u8>>, BoltError> {
    let mut keys = BTreeSet::new();
    for (position, record) in records {
        let revision = revision_of(position)?;
        let key = Head::decode(&record[..]).map_err(|_| BoltError::Corrupt)?.key;
        if earlier.keys.get(&key).is_some_and(|held| held.mod_revision.unsigned_abs() == revision.0) {
            keys.insert(key);
        }
    }
    Ok(keys)
}

type Follows<'a> = &'a dyn Fn(&[u8], Option<&[u8]>) -> bool;

struct Collector<'a> {
    follows: Follows<'a>,
    entries: Entries,
}

impl PageVisitor for Collector<'_> {
    fn follows(&self, first: &[u8], next: Option<&[u8]>) -> bool {
        (self.follows)(first, next)
    }

    fn visit(&mut self, _: Range<u64>, node: &BoltNode<'_>) -> Result<(), BoltError> {
        if let BoltNode::Leaf(entries) = node {
            self.entries.extend(entries.iter().map(|(key, value)| (key.to_vec(), value.to_vec())));
        }
        Ok(())
    }
}

impl DatabaseTail {
    /// Returns the holdings of the whole database. `earlier` are those that the tail was read after.
    pub fn holdings(&self, earlier: &Holdings) -> Result<Holdings, BoltError> {
        let last_record = self.records.keys().next_back().map_or(Ok(self.after), |position| revision_of(position))?;
        let mut holdings = Holdings::of_buckets(last_record.max(self.compacted), |name| {
            Ok(self.buckets.get(name).cloned().unwrap_or_default())
        })?;
        for (key, record) in &earlier.keys {
            let has_survived = self.surviving.as_ref().is_none_or(|surviving| surviving.contains(key));
            if has_survived && holdings.has_lease(record.lease) {
                holdings.keys.insert(key.clone(), record.clone());
            }
        }
        self.records.iter().try_for_each(|(position, record)| holdings.apply(position, record))?;
        Ok(holdings)
    }

    /// Whether clients have changed anything since `earlier`, which has the revision that the tail was read after.
    pub fn adds_to(&self, earlier: &SnapshotDb) -> Result<bool, BoltError> {
        let is_as_before = |name: &[u8], entries: &Entries| earlier.entries(name).map(|before| before == *entries);
        for (name, entries) in self.buckets.iter().filter(|(name, _)| *name != META_BUCKET) {
            if !is_as_before(name, entries)? {
                return Ok(true);
            }
        }
        Ok(!self.records.is_empty() || !self.is_complete())
    }

    /// Whether the earlier database and this tail together have every record.
    pub fn is_complete(&self) -> bool {
        self.compacted <= self.after
    }
}

impl SnapshotDb {
    /// Writes this database without its free pages, followed by a tail that is complete.
    pub(crate) fn write_with_tail(&self, tail: Option<&DatabaseTail>, to: File) -> Result<File, BoltError> {
        let mut writer = BoltWriter::new(to)?;
        self.bolt.for_each(&self.keys, |position, record| Ok(writer.put(position, record)?))?;
        tail.iter().flat_map(|tail| &tail.records).try_for_each(|(position, record)| writer.put(position, record))?;
        writer.end_bucket(KEY_BUCKET)?;

        let mut buckets = self.small_buckets()?;
        if let Some(tail) = tail {
            let finished = buckets.get(META_BUCKET).and_then(|meta| meta.get(FINISHED_COMPACTION.as_bytes())).cloned();
            buckets.clone_from(&tail.buckets);
            // These records may include some that a later compaction has removed, so etcd has to repeat that.
            let meta = buckets.entry(META_BUCKET.into()).or_default();
            meta.remove(FINISHED_COMPACTION.as_bytes());
            meta.extend(finished.map(|position| (FINISHED_COMPACTION.into(), position)));
            if tail.compacted > Revision(0) {
                meta.insert(SCHEDULED_COMPACTION.into(), position(tail.compacted, 0, false));
            }
        }
        for (name, entries) in &buckets {
            entries.iter().try_for_each(|(key, value)| writer.put(key, value))?;
            writer.end_bucket(name)?;
        }
        Ok(writer.finish()?)
    }
}
