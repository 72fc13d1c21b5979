//! Extends the database of a snapshot with later revisions, without starting etcd.
//!
//! The records are written as etcd would have stored them. So no lease can expire meanwhile, no request limit applies, and
//! the result has the original's `HashKV`.

use std::cell::OnceCell;
use std::collections::{BTreeMap, HashSet};
use std::fs::File;

use crc_fast::{CrcAlgorithm, Digest};
use prost::Message as _;

use super::bolt::{BoltError, field};
use super::bolt_writer::BoltWriter;
use super::lifetimes::{KeyEffect, KeyIndex, Lifetimes};
use super::snapshot_db::{COMPACTION_KEYS, SnapshotDb, is_deletion, is_no_space, position, revision_of};
use super::spill::{SpillFile, Stream};
use super::{HashKv, KeyChange, Record, Transaction};
use crate::units::Revision;

/// For a lease that was gone before its TTL could be read. Its keys were then short-lived too.
const UNKNOWN_TTL: i64 = 60;

/// A key-value message without its value, which decoding skips.
#[derive(prost::Message)]
pub(super) struct Head {
    #[prost(bytes, tag = "1")]
    pub key: Vec<u8>,
    #[prost(int64, tag = "6")]
    pub lease: i64,
}

/// A value of the `lease` bucket.
#[derive(prost::Message)]
pub(super) struct Lease {
    #[prost(int64, tag = "1")]
    pub id: i64,
    #[prost(int64, tag = "2")]
    pub ttl: i64,
}

fn effect_of(position: &[u8], lease: i64) -> KeyEffect {
    if is_deletion(position) { KeyEffect::Delete } else { KeyEffect::Put { lease } }
}

pub(crate) struct History {
    base: SnapshotDb,
    scratch: SpillFile,
    /// The appended records, each as its position and its message.
    appended: Stream,
    index: KeyIndex,
    lifetimes: OnceCell<Lifetimes>,
    /// The leases that any record has.
    used_leases: HashSet<i64>,
    /// The TTLs of leases that the base may not have.
    pub ttls: BTreeMap<i64, i64>,
    revision: Revision,
    compacted: Revision,
    keeps_no_space: bool,
}

impl History {
    /// Reads and checks every record of `base`. `scratch` is an empty file.
    pub(crate) fn open(base: File, scratch: File) -> Result<Self, BoltError> {
        let base = SnapshotDb::open(base)?;
        let scratch = SpillFile::new(scratch);
        let mut index = KeyIndex::new();
        let mut used_leases = HashSet::new();
        base.bolt.for_each(&base.keys, |position, record| {
            let Head { key, lease } = Head::decode(record).map_err(|_| BoltError::Corrupt)?;
            used_leases.extend((lease != 0).then_some(lease));
            Ok(index.add(&scratch, revision_of(position)?, &key, effect_of(position, lease))?)
        })?;
        Ok(Self {
            revision: base.revisions()?.current,
            compacted: base.compacted()?,
            base,
            scratch,
            appended: Stream::default(),
            index,
            lifetimes: OnceCell::new(),
            used_leases,
            ttls: BTreeMap::new(),
            keeps_no_space: true,
        })
    }

    pub(crate) fn revision(&self) -> Revision {
        self.revision
    }

    /// `transaction` must have the next revision.
    pub(crate) fn append(&mut self, transaction: &Transaction) -> Result<(), BoltError> {
        self.revision = Revision(transaction.revision);
        self.lifetimes.take();
        for (number, change) in (0..).zip(&transaction.changes) {
            let position = position(self.revision, number, change.is_deletion);
            let lease = change.record.lease;
            self.appended.write_field(&self.scratch, &position)?;
            self.appended.write_field(&self.scratch, &change.record.encode_to_vec())?;
            self.index.add(&self.scratch, self.revision, &change.record.key, effect_of(&position, lease))?;
            self.used_leases.extend((lease != 0).then_some(lease));
        }
        Ok(())
    }

    /// Appends one revision that deletes every key with a lease, if there is any.
    pub(crate) fn delete_leased_keys(&mut self) -> Result<(), BoltError> {
        let keys = self.index.leased_keys(&self.scratch)?;
        if keys.is_empty() {
            return Ok(());
        }
        let deletion = |key| KeyChange { is_deletion: true, record: Record { key, ..Record::default() } };
        let changes = keys.into_iter().map(deletion).collect();
        self.append(&Transaction { revision: self.revision.0 + 1, changes, ..Transaction::default() })
    }

    fn lifetimes(&self) -> Result<&Lifetimes, BoltError> {
        if let Some(known) = self.lifetimes.get() {
            return Ok(known);
        }
        let resolved = self.index.resolve(&self.scratch)?;
        Ok(self.lifetimes.get_or_init(|| resolved))
    }

    /// Visits each record's position and message, with its revision and the one that ended it.
    fn for_each(
        &self,
        mut visit: impl FnMut(&[u8], &[u8], (Revision, Revision)) -> Result<(), BoltError>,
    ) -> Result<(), BoltError> {
        let mut ends = self.index.ends(self.lifetimes()?, &self.scratch);
        let mut visit = |position: &[u8], record: &[u8]| {
            let ended_at = ends.next().ok_or(BoltError::Corrupt)??;
            visit(position, record, (revision_of(position)?, ended_at))
        };
        self.base.bolt.for_each(&self.base.keys, &mut visit)?;
        let mut appended = self.appended.reader(&self.scratch);
        let mut position = Vec::new();
        let mut record = Vec::new();
        while !appended.is_at_end()? {
            appended.read_field(&mut position)?;
            appended.read_field(&mut record)?;
            visit(&position, &record)?;
        }
        Ok(())
    }

    /// Computes what etcd's `HashKV` returned for the revisions of each checkpoint (`mvcc/hash.go`), where that can be
    /// known.
    pub(crate) fn hashes(&self, checkpoints: &[HashKv]) -> Result<Vec<Option<u32>>, BoltError> {
        let mut digest = Digest::new(CrcAlgorithm::Crc32Iscsi);
        digest.update(b"key");
        let mut states = vec![(digest, false); checkpoints.len()];
        self.for_each(|position, record, (revision, ended_at)| {
            for (checkpoint, (digest, has_keys)) in checkpoints.iter().zip(&mut states) {
                let is_current = ended_at > checkpoint.revision;
                if revision <= checkpoint.revision && (is_current || revision > checkpoint.compact_revision) {
                    digest.update(position);
                    digest.update(record);
                    *has_keys |= is_current;
                }
            }
            Ok(())
        })?;
        let hash = |(checkpoint, (digest, has_keys)): (&HashKv, (Digest, bool))| {
            // Without any key, etcd hashes whatever its compaction has not removed yet.
            let is_known = (has_keys || checkpoint.compact_revision.0 == 0)
                && (self.compacted..checkpoint.revision).contains(&checkpoint.compact_revision)
                && checkpoint.revision <= self.revision;
            is_known.then(|| digest.finalize() as u32)
        };
        Ok(checkpoints.iter().zip(states).map(hash).collect())
    }

    /// Returns what `HashKV` would return for `revision` after a compaction just before it. That depends on the keys at
    /// that revision, and not on their history. Returns `None` if it is compacted, or there are no keys.
    pub(crate) fn hash_of_keys(&self, revision: Revision) -> Result<Option<HashKv>, BoltError> {
        let wanted = HashKv { revision, compact_revision: Revision(revision.0.saturating_sub(1)), hash: 0 };
        Ok(self.hashes(&[wanted])?.pop().flatten().map(|hash| HashKv { hash, ..wanted }))
    }

    /// Makes [`Self::write`] leave out the NOSPACE alarms.
    pub(crate) fn disarm_no_space(&mut self) {
        self.keeps_no_space = false;
    }

    /// Writes the database, compacted at `compacted` unless the base was at a later revision.
    pub(crate) fn write(&self, compacted: Revision, to: File) -> Result<File, BoltError> {
        let compacted = compacted.max(self.compacted);
        let mut writer = BoltWriter::new(to)?;
        for (name, _) in self.base.bolt.buckets()? {
            if name == b"key" {
                self.for_each(|position, record, (revision, ended_at)| {
                    let is_kept = revision > compacted || ended_at > compacted;
                    Ok(if is_kept { writer.put(position, record) } else { Ok(()) }?)
                })?;
            } else {
                let mut entries = self.base.entries(&name)?;
                if name == b"lease" {
                    self.update_leases(&mut entries)?;
                } else if name == b"alarm" && !self.keeps_no_space {
                    entries.retain(|alarm, _| !is_no_space(alarm));
                } else if name == b"meta" && compacted.0 > 0 {
                    entries.extend(COMPACTION_KEYS.map(|key| (key.into(), position(compacted, 0, false))));
                }
                entries.iter().try_for_each(|(key, value)| writer.put(key, value))?;
            }
            writer.end_bucket(&name)?;
        }
        Ok(writer.finish()?)
    }

    /// A watch shows a lease only through its keys. So one that has lost them all counts as gone, and one of the base that
    /// never had any is kept.
    fn update_leases(&self, leases: &mut BTreeMap<Vec<u8>, Vec<u8>>) -> Result<(), BoltError> {
        if self.base.revisions()?.current == self.revision {
            return Ok(());
        }
        let attached = &self.lifetimes()?.attached_leases;
        let is_gone = |id: i64| self.used_leases.contains(&id) && !attached.contains(&id);
        leases.retain(|key, _| !field(key, 0).map(i64::from_be_bytes).is_ok_and(is_gone));
        for &id in attached {
            let key = id.to_be_bytes().to_vec();
            let ttl = self.ttls.get(&id).copied();
            if ttl.is_some() || !leases.contains_key(&key) {
                leases.insert(key, Lease { id, ttl: ttl.unwrap_or(UNKNOWN_TTL) }.encode_to_vec());
            }
        }
        Ok(())
    }
}

/// Returns a database at revision 1.
#[cfg(test)]
pub(crate) fn empty_database() -> File {
    let mut writer = BoltWriter::new(tempfile::tempfile().unwrap()).unwrap();
    ["key", "lease", "meta"].into_iter().for_each(|name| writer.end_bucket(name.as_bytes()).unwrap());
    writer.finish().unwrap()
}
