//! Extends the database of a snapshot with later revisions, without starting etcd.
//!
//! The records are written as etcd would have stored them. So no lease can expire meanwhile, no request limit applies, and
//! the result has the original's `HashKV`.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::fs::File;
use std::io::{BufRead as _, BufReader, BufWriter, Read as _, Seek as _, Write as _};

use crc_fast::{CrcAlgorithm, Digest};
use prost::Message as _;

use super::bolt::{BoltError, field};
use super::bolt_writer::BoltWriter;
use super::snapshot_db::{COMPACTION_KEYS, SnapshotDb, is_deletion, is_no_space, position, revision_of};
use super::{HashKv, KeyChange, Record, Transaction};
use crate::units::Revision;

const BUFFER_SIZE: usize = 1024 * 1024;
/// For a lease that was gone before its TTL could be read. Its keys were then short-lived too.
const UNKNOWN_TTL: i64 = 60;

/// A key-value message without its value, which decoding skips.
#[derive(prost::Message)]
struct Head {
    #[prost(bytes, tag = "1")]
    key: Vec<u8>,
    #[prost(int64, tag = "6")]
    lease: i64,
}

/// A value of the `lease` bucket.
#[derive(prost::Message)]
struct Lease {
    #[prost(int64, tag = "1")]
    id: i64,
    #[prost(int64, tag = "2")]
    ttl: i64,
}

#[derive(Default)]
struct Index {
    /// For each record, the revision from which on it is no longer its key's value. That is 0 for a deletion.
    ended_at: Vec<Revision>,
    /// The record and the lease of each key that exists.
    current: HashMap<Box<[u8]>, (usize, i64)>,
    used_leases: HashSet<i64>,
}

impl Index {
    fn add(&mut self, revision: Revision, (key, lease): (&[u8], i64), is_deletion: bool) {
        let entry = (self.ended_at.len(), lease);
        let previous = match self.current.get_mut(key) {
            _ if is_deletion => self.current.remove(key),
            Some(known) => Some(std::mem::replace(known, entry)),
            None => self.current.insert(key.into(), entry),
        };
        if let Some((record, _)) = previous {
            self.ended_at[record] = revision;
        }
        self.ended_at.push(Revision(if is_deletion { 0 } else { u64::MAX }));
        self.used_leases.extend((lease != 0).then_some(lease));
    }
}

pub(crate) struct History {
    base: SnapshotDb,
    /// The appended records, each as its sizes, position and message.
    appended: BufWriter<File>,
    index: Index,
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
        let mut index = Index::default();
        base.bolt.for_each(&base.keys, |position, record| {
            let Head { key, lease } = Head::decode(record).map_err(|_| BoltError::Corrupt)?;
            index.add(revision_of(position)?, (&key, lease), is_deletion(position));
            Ok(())
        })?;
        let revision = base.revisions()?.current;
        let compacted = base.compacted()?;
        let appended = BufWriter::with_capacity(BUFFER_SIZE, scratch);
        Ok(Self { base, appended, index, ttls: BTreeMap::new(), revision, compacted, keeps_no_space: true })
    }

    pub(crate) fn revision(&self) -> Revision {
        self.revision
    }

    /// `transaction` must have the next revision.
    pub(crate) fn append(&mut self, transaction: &Transaction) -> Result<(), BoltError> {
        self.revision = Revision(transaction.revision);
        for (number, change) in (0..).zip(&transaction.changes) {
            let position = position(self.revision, number, change.is_deletion);
            let record = change.record.encode_to_vec();
            for part in [&position.len().to_ne_bytes()[..], &record.len().to_ne_bytes(), &position, &record] {
                self.appended.write_all(part)?;
            }
            self.index.add(self.revision, (&change.record.key, change.record.lease), change.is_deletion);
        }
        Ok(())
    }

    /// Appends one revision that deletes every key with a lease, if there is any.
    pub(crate) fn delete_leased_keys(&mut self) -> Result<(), BoltError> {
        let leased = self.index.current.iter().filter(|(_, (_, lease))| *lease != 0);
        let keys: BTreeSet<Vec<u8>> = leased.map(|(key, _)| key.to_vec()).collect();
        if keys.is_empty() {
            return Ok(());
        }
        let deletion = |key| KeyChange { is_deletion: true, record: Record { key, ..Record::default() } };
        let changes = keys.into_iter().map(deletion).collect();
        self.append(&Transaction { revision: self.revision.0 + 1, changes, ..Transaction::default() })
    }

    /// Visits each record's position and message, with its revision and the one that ended it. Nothing may be appended
    /// afterwards.
    fn for_each(
        &self,
        mut visit: impl FnMut(&[u8], &[u8], (Revision, Revision)) -> Result<(), BoltError>,
    ) -> Result<(), BoltError> {
        let mut ends = self.index.ended_at.iter();
        let mut visit = |position: &[u8], record: &[u8]| {
            visit(position, record, (revision_of(position)?, *ends.next().ok_or(BoltError::Corrupt)?))
        };
        self.base.bolt.for_each(&self.base.keys, &mut visit)?;
        let mut file = self.appended.get_ref();
        file.rewind()?;
        let mut appended = BufReader::with_capacity(BUFFER_SIZE, file.chain(self.appended.buffer()));
        let mut sizes = [[0; size_of::<usize>()]; 2];
        let mut bytes = Vec::new();
        while !appended.fill_buf()?.is_empty() {
            appended.read_exact(sizes.as_flattened_mut())?;
            let [position, record] = sizes.map(usize::from_ne_bytes);
            bytes.resize(position + record, 0);
            appended.read_exact(&mut bytes)?;
            visit(&bytes[..position], &bytes[position..])?;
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
        for (name, bucket) in self.base.bolt.buckets()? {
            if name == b"key" {
                self.for_each(|position, record, (revision, ended_at)| {
                    let is_kept = revision > compacted || ended_at > compacted;
                    Ok(if is_kept { writer.put(position, record) } else { Ok(()) }?)
                })?;
            } else {
                let mut entries = BTreeMap::new();
                self.base.bolt.for_each(&bucket, |key, value| {
                    entries.insert(key.to_vec(), value.to_vec());
                    Ok(())
                })?;
                if name == b"lease" {
                    self.update_leases(&mut entries);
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
    fn update_leases(&self, leases: &mut BTreeMap<Vec<u8>, Vec<u8>>) {
        if self.base.revisions().is_ok_and(|base| base.current == self.revision) {
            return;
        }
        let attached: BTreeSet<i64> = self.index.current.values().map(|(_, id)| *id).filter(|id| *id != 0).collect();
        let is_gone = |id: i64| self.index.used_leases.contains(&id) && !attached.contains(&id);
        leases.retain(|key, _| !field(key, 0).map(i64::from_be_bytes).is_ok_and(is_gone));
        for id in attached {
            let key = id.to_be_bytes().to_vec();
            let ttl = self.ttls.get(&id).copied();
            if ttl.is_some() || !leases.contains_key(&key) {
                leases.insert(key, Lease { id, ttl: ttl.unwrap_or(UNKNOWN_TTL) }.encode_to_vec());
            }
        }
    }
}

/// Returns a database at revision 1.
#[cfg(test)]
pub(crate) fn empty_database() -> File {
    let mut writer = BoltWriter::new(tempfile::tempfile().unwrap()).unwrap();
    ["key", "lease", "meta"].into_iter().for_each(|name| writer.end_bucket(name.as_bytes()).unwrap());
    writer.finish().unwrap()
}
