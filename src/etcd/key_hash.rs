//! Hashes the keys in a snapshot. Unlike `HashKV`, that makes no write wait.

use std::collections::HashSet;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::ops::ControlFlow;

use crc_fast::{CrcAlgorithm, Digest};
use prost::Message;

use super::bolt::BoltError;
use super::digest::Digester;
use super::snapshot_db::{is_bump, is_deletion, revision_of};
use super::{HashKv, KeyDigest, Record, SnapshotDb};
use crate::units::Revision;

/// A record without its value, which decoding skips.
#[derive(Message)]
struct VersionedKey {
    #[prost(bytes, tag = "1")]
    key: Vec<u8>,
    #[prost(int64, tag = "4")]
    version: i64,
}

/// The keys at one revision. Members with the same keys have the same hash, however far each has compacted its history.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct KeysHash {
    pub revision: Revision,
    pub hash: u32,
    pub keys: u64,
}

impl From<KeysHash> for HashKv {
    /// No history is hashed, as after a compaction at that revision.
    fn from(KeysHash { revision, hash, .. }: KeysHash) -> Self {
        Self { revision, hash, compact_revision: revision }
    }
}

impl SnapshotDb {
    /// Returns `None` if the snapshot ends before `revision`, or has been compacted past it.
    pub(crate) fn hash_keys(&self, revision: Revision) -> Result<Option<KeysHash>, BoltError> {
        if !(self.compacted()?..=self.revisions()?.current).contains(&revision) {
            return Ok(None);
        }
        let mut digest = Digest::new(CrcAlgorithm::Crc32Iscsi);
        let mut keys = 0;
        self.visit_current(revision, |position, record| {
            digest.update(position);
            digest.update(record);
            keys += 1;
            ControlFlow::Continue(())
        })?;
        Ok(Some(KeysHash { revision, hash: digest.finalize() as u32, keys }))
    }

    /// Returns up to `limit` keys, those that were written last.
    pub(crate) fn newest_keys(&self, limit: usize) -> Result<Vec<Record>, BoltError> {
        let mut records = Vec::new();
        self.visit_current(self.revisions()?.current, |_, record| {
            records.push(Record::decode(record));
            if records.len() < limit { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        })?;
        records.into_iter().map(|record| record.map_err(|_| BoltError::Corrupt)).collect()
    }

    /// Returns what [`super::Client::digest_at`] would for a restored copy. All keys are held in memory.
    pub(crate) fn key_digest(&self) -> Result<KeyDigest, BoltError> {
        let mut digest = Digester::default();
        for record in self.current_keys(|_| true)? {
            digest.update(&record);
        }
        Ok(digest.finish(Some(self.revisions()?.current)))
    }

    /// Visits the record that each key had at `revision`, from the newest to the oldest.
    fn visit_current(
        &self,
        revision: Revision,
        mut visit: impl FnMut(&[u8], &[u8]) -> ControlFlow<()>,
    ) -> Result<(), BoltError> {
        let compacted = self.finished_compaction()?;
        // The keys whose older records are still to come. A database can have millions, so only their hashes are kept.
        let mut superseded: HashSet<u64> = HashSet::new();
        let mut head = VersionedKey::default();
        let mut step = |position: &[u8], record: &[u8]| {
            let written_at = revision_of(position)?;
            if written_at > revision {
                return Ok(ControlFlow::Continue(()));
            }
            head.clear();
            head.merge(record).map_err(|_| BoltError::Corrupt)?;
            let key = BuildHasherDefault::<DefaultHasher>::default().hash_one(&head.key);
            // Before a first version there can only be a deletion, and a compaction leaves each key one record.
            let has_older = head.version != 1 && written_at >= compacted;
            let is_newest = if has_older { superseded.insert(key) } else { !superseded.remove(&key) };
            let is_current = is_newest && !is_deletion(position) && !is_bump(&head.key);
            Ok(if is_current { visit(position, record) } else { ControlFlow::Continue(()) })
        };
        let ended = self.bolt.scan_backwards(&self.keys, |position, record| match step(position, record) {
            Ok(flow) => flow.map_break(Ok),
            Err(error) => ControlFlow::Break(Err(error)),
        })?;
        ended.unwrap_or(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use std::fs::File;

    use super::*;
    use crate::etcd::{History, KeyChange, Transaction, empty_database};

    /// Each write is a key with its version, where 0 is a deletion. The first has revision 2.
    fn database(writes: &[(&str, i64)], value: &str, compacted: u64) -> SnapshotDb {
        let mut history = History::open(empty_database(), tempfile::tempfile().unwrap()).unwrap();
        for (revision, &(key, version)) in (2..).zip(writes) {
            let record = Record { key: key.into(), version, value: value.into(), ..Record::default() };
            let changes = vec![KeyChange::new(version == 0, record)];
            history.append(&Transaction { revision, changes, ..Transaction::default() }).unwrap();
        }
        let file: File = history.write(Revision(compacted), tempfile::tempfile().unwrap()).unwrap();
        SnapshotDb::open(file).unwrap()
    }

    const WRITES: [(&str, i64); 9] =
        [("a", 1), ("b", 1), ("a", 2), ("c", 1), ("b", 0), ("a", 3), ("b", 1), ("c", 0), ("a", 4)];

    #[test]
    fn the_hash_ignores_history_and_later_writes() {
        for (count, keys) in (1..).zip([1, 2, 2, 3, 2, 2, 3, 2, 2]) {
            let revision = Revision(count as u64 + 1);
            let expected = database(&WRITES[..count], "v", 0).hash_keys(revision).unwrap().unwrap();
            assert_eq!(expected.keys, keys, "at {revision}");
            for compacted in 0..=revision.0 {
                let hash = database(&WRITES, "v", compacted).hash_keys(revision).unwrap();
                assert_eq!(hash, Some(expected), "compacted at {compacted}");
            }
            assert_ne!(database(&WRITES, "w", 0).hash_keys(revision).unwrap(), Some(expected));
        }
    }

    #[test]
    fn a_revision_that_the_snapshot_lacks_has_no_hash() {
        let db = database(&WRITES, "v", 5);
        assert_eq!(db.hash_keys(Revision(4)).unwrap(), None);
        assert_eq!(db.hash_keys(Revision(11)).unwrap(), None);
    }

    #[test]
    fn the_newest_keys_are_current() {
        let newest = database(&WRITES, "v", 0).newest_keys(5).unwrap();
        let found: Vec<_> = newest.iter().map(|record| (record.key.as_slice(), record.version)).collect();
        assert_eq!(found, [(&b"a"[..], 4), (&b"b"[..], 1)]);
    }
}
