//! Reads metadata from the database in a snapshot file, without starting etcd.
//!
//! Bucket and key names are those of etcd's `server/storage/schema`, unchanged since 3.0.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::ops::ControlFlow;
use std::path::Path;

use memchr::memmem;
use prost::Message as _;

use super::bolt::{Bolt, BoltError, Bucket, Direction, field};
use super::history::Head;
use super::key_usage::{Counter, KeyUsage};
use super::pb;
use crate::erased::tasks;
use crate::units::{MemberId, Minor, RaftIndex, Revision};

/// One key is sampled for about this many bytes of records, which is half a page.
const BYTES_PER_SPLIT: u64 = 512 * 1024;
/// A small record counts as this many bytes, so that at least one in 1,024 is sampled.
const MIN_RECORD_WEIGHT: u64 = 512;

pub(super) const KEY_BUCKET: &[u8] = b"key";
pub(super) const META_BUCKET: &[u8] = b"meta";
/// The size of a record's key, without the mark of a deletion.
pub(super) const POSITION_SIZE: usize = 17;

/// In the `meta` bucket.
pub(super) const COMPACTION_KEYS: [&str; 2] = [FINISHED_COMPACTION, SCHEDULED_COMPACTION];
pub(super) const FINISHED_COMPACTION: &str = "finishedCompactRev";
pub(super) const SCHEDULED_COMPACTION: &str = "scheduledCompactRev";

/// Returns the key of a record: its revision and its index in the transaction, and a mark for a deletion.
pub(super) fn position(revision: Revision, index: u64, is_deletion: bool) -> Vec<u8> {
    [&revision.0.to_be_bytes()[..], b"_", &index.to_be_bytes(), if is_deletion { b"t" } else { b"" }].concat()
}

pub(super) fn revision_of(position: &[u8]) -> Result<Revision, BoltError> {
    field(position, 0).map(|bytes| Revision(u64::from_be_bytes(bytes)))
}

/// A revision bump leaves a record without a key, which no client can read.
pub(super) fn is_bump(key: &[u8]) -> bool {
    key.is_empty()
}

pub(super) fn is_deletion(position: &[u8]) -> bool {
    position.get(POSITION_SIZE) == Some(&b't')
}

/// Each key of the `alarm` bucket is a message.
pub(super) fn is_no_space(alarm: &[u8]) -> bool {
    pb::AlarmMember::decode(alarm).is_ok_and(|raised| raised.alarm() == pb::AlarmType::Nospace)
}

/// Whether a record looks as if kube-apiserver wrote it: under its default prefix, in its protobuf envelope, or its
/// compactor's key.
fn is_from_kubernetes(key: &[u8], value: &[u8]) -> bool {
    key.starts_with(b"/registry/") || value.starts_with(b"k8s\0") || key == b"compact_rev_key"
}

/// Whether a record looks like the one with which a node of Patroni announces itself.
pub(crate) fn is_from_patroni(key: &[u8], value: &[u8]) -> bool {
    value.starts_with(b"{")
        && memmem::find(key, b"/members/").is_some()
        && memmem::find(value, b"\"api_url\"").is_some()
}

#[derive(Default)]
pub(crate) struct KeyScan {
    pub is_kubernetes: bool,
    pub has_patroni: bool,
    /// How many were read.
    pub records: u64,
}

/// The revisions that a snapshot ends at.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SnapshotRevisions {
    /// The revision of the cluster when the snapshot was taken.
    pub current: Revision,
    /// The newest revision with a record. It is lower than `current` if the last writes were deletions that have been
    /// compacted.
    pub last_record: Revision,
}

pub(crate) struct SnapshotDb {
    pub(super) bolt: Bolt,
    pub(super) keys: Bucket,
}

impl SnapshotDb {
    /// Opens the file and runs `read` off the async threads.
    pub(crate) async fn read<T: Send + 'static>(
        path: &Path,
        read: impl FnOnce(&Self) -> Result<T, BoltError> + Send + 'static,
    ) -> Result<T, BoltError> {
        Self::read_file(File::open(path)?, read).await
    }

    pub(crate) async fn read_file<T: Send + 'static>(
        file: File,
        read: impl FnOnce(&Self) -> Result<T, BoltError> + Send + 'static,
    ) -> Result<T, BoltError> {
        let task = tasks::spawn_blocking(move || read(&Self::open(file)?));
        task.await.map_err(std::io::Error::other)?
    }

    pub(super) fn open(file: File) -> Result<Self, BoltError> {
        let bolt = Bolt::open(file)?;
        Ok(Self { keys: bolt.bucket("key")?.ok_or(BoltError::NotEtcd)?, bolt })
    }

    /// Returns the current keys that `is_wanted` selects, in ascending order.
    pub(crate) fn current_keys(&self, is_wanted: impl Fn(&[u8]) -> bool) -> Result<Vec<pb::KeyValue>, BoltError> {
        let mut keys = BTreeMap::new();
        self.bolt.for_each(&self.keys, |position, record| {
            let record = pb::KeyValue::decode(record).map_err(|_| BoltError::Corrupt)?;
            if is_deletion(position) {
                keys.remove(&record.key);
            } else if !is_bump(&record.key) && is_wanted(&record.key) {
                keys.insert(record.key.clone(), record);
            }
            Ok(())
        })?;
        Ok(keys.into_values().collect())
    }

    /// Measures all records in one pass.
    pub(crate) fn key_usage(&self) -> Result<KeyUsage, BoltError> {
        let mut counter = Counter::default();
        let malformed = self.bolt.scan_backwards(&self.keys, |revision, record| {
            let Ok(Head { key, .. }) = Head::decode(record) else { return ControlFlow::Break(()) };
            counter.add(&key, revision.len() + record.len(), is_deletion(revision));
            ControlFlow::Continue(())
        })?;
        if malformed.is_some() { Err(BoltError::Corrupt) } else { Ok(counter.finish()) }
    }

    pub(crate) fn revisions(&self) -> Result<SnapshotRevisions, BoltError> {
        let last = self.bolt.scan_backwards(&self.keys, |key, _| ControlFlow::Break(revision_of(key)))?;
        let last_record = last.transpose()?.unwrap_or(Revision(0));
        // An empty store is at revision 1.
        Ok(SnapshotRevisions { current: last_record.max(Revision(1)).max(self.compacted()?), last_record })
    }

    pub(crate) fn has_authentication(&self) -> Result<bool, BoltError> {
        Ok(self.value("auth", "authEnabled")?.is_some_and(|flag| flag[..] == [1]))
    }

    /// Returns the revision of the last compaction, even if that has not finished, or 0.
    pub(super) fn compacted(&self) -> Result<Revision, BoltError> {
        COMPACTION_KEYS.iter().try_fold(Revision(0), |newest, name| match self.value("meta", name)? {
            Some(position) => Ok(newest.max(revision_of(&position)?)),
            None => Ok(newest),
        })
    }

    /// Returns the revision up to which the history has really been removed, or 0.
    pub(super) fn finished_compaction(&self) -> Result<Revision, BoltError> {
        self.value("meta", FINISHED_COMPACTION)?.map_or(Ok(Revision(0)), |position| revision_of(&position))
    }

    /// Returns a sample of the keys, in ascending order, that splits the key space into ranges of at most a page or
    /// two.
    pub(crate) fn splits(&self) -> Result<Vec<Vec<u8>>, BoltError> {
        let mut splits = BTreeSet::new();
        self.bolt.scan_backwards(&self.keys, |revision, record| {
            // Sample by hash, because a fixed stride could fall in step with a client that writes to several prefixes
            // in turn.
            let draw = BuildHasherDefault::<DefaultHasher>::default().hash_one(revision) % BYTES_PER_SPLIT;
            if draw < (record.len() as u64).max(MIN_RECORD_WEIGHT) {
                splits.extend(pb::KeyValue::decode(record).ok().map(|kv| kv.key));
            }
            ControlFlow::<()>::Continue(())
        })?;
        Ok(splits.into_iter().collect())
    }

    /// Returns the minor version of the data: the cluster version, or the storage version (3.6+) if that is newer.
    pub(crate) fn minor(&self) -> Result<Option<Minor>, BoltError> {
        let recorded = [self.value("cluster", "clusterVersion")?, self.value("meta", "storageVersion")?];
        Ok(recorded.into_iter().flatten().filter_map(|text| String::from_utf8(text).ok()?.parse().ok()).max())
    }

    pub(crate) fn has_kubernetes_keys(&self) -> Result<bool, BoltError> {
        self.has_key(Direction::Backward, is_from_kubernetes)
    }

    /// Reads up to `limit` records, until one is from Kubernetes.
    pub(crate) fn scan_for_kubernetes(&self, direction: Direction, limit: u64) -> Result<KeyScan, BoltError> {
        let mut scan = KeyScan::default();
        self.has_key(direction, |key, value| {
            scan.records += 1;
            scan.has_patroni |= is_from_patroni(key, value);
            scan.is_kubernetes = is_from_kubernetes(key, value);
            scan.is_kubernetes || scan.records == limit
        })?;
        Ok(scan)
    }

    /// Whether it has the key in which k3s and RKE2 store their CAs: `/bootstrap/` and 12 digits of the token's hash.
    pub(crate) fn has_bootstrap_key(&self) -> Result<bool, BoltError> {
        self.has_key(Direction::Backward, |key, _| {
            key.strip_prefix(b"/bootstrap/").is_some_and(|hash| hash.len() == 12)
        })
    }

    fn has_key(
        &self,
        direction: Direction,
        mut is_wanted: impl FnMut(&[u8], &[u8]) -> bool,
    ) -> Result<bool, BoltError> {
        // Millions of records reuse its buffers.
        let mut kv = pb::KeyValue::default();
        let found = self.bolt.scan(&self.keys, direction, |_, record| {
            kv.clear();
            match kv.merge(record).is_ok() && is_wanted(&kv.key, &kv.value) {
                true => ControlFlow::Break(()),
                false => ControlFlow::Continue(()),
            }
        })?;
        Ok(found.is_some())
    }

    /// Whether a restored cluster would inherit an alarm or an enabled downgrade.
    pub(crate) fn has_alarm_or_downgrade(&self) -> Result<bool, BoltError> {
        let downgrade = self.value("cluster", "downgrade")?.unwrap_or_default();
        if serde_json::from_slice::<serde_json::Value>(&downgrade).is_ok_and(|downgrade| downgrade["enabled"] == true) {
            return Ok(true);
        }
        let Some(alarms) = self.bolt.bucket("alarm")? else { return Ok(false) };
        Ok(self.bolt.scan_backwards(&alarms, |_, _| ControlFlow::Break(()))?.is_some())
    }

    pub(crate) fn has_no_space_alarm(&self) -> Result<bool, BoltError> {
        let Some(alarms) = self.bolt.bucket("alarm")? else { return Ok(false) };
        let found = self.bolt.scan_backwards(&alarms, |alarm, _| match is_no_space(alarm) {
            true => ControlFlow::Break(()),
            false => ControlFlow::Continue(()),
        })?;
        Ok(found.is_some())
    }

    /// Fails if the file is truncated, or a page of it is unreadable.
    pub(crate) fn check_pages(&self) -> Result<(), BoltError> {
        self.bolt.check()
    }

    /// Returns the last raft entry that the database contains.
    pub(crate) fn applied_index(&self) -> Result<RaftIndex, BoltError> {
        Ok(self.applied_position()?.index)
    }

    pub(crate) fn is_learner(&self, member: MemberId) -> Result<bool, BoltError> {
        let entry = self.value("members", &format!("{:x}", member.0))?.unwrap_or_default();
        Ok(serde_json::from_slice::<serde_json::Value>(&entry).is_ok_and(|entry| entry["isLearner"] == true))
    }

    /// Returns the peer URLs of the members that the cluster had.
    pub(crate) fn peer_urls(&self) -> Result<Vec<String>, BoltError> {
        #[derive(serde::Deserialize)]
        struct Member {
            #[serde(rename = "peerURLs")]
            peer_urls: Vec<String>,
        }
        let members = self.entries(b"members")?.into_values();
        Ok(members
            .filter_map(|entry| serde_json::from_slice::<Member>(&entry).ok())
            .flat_map(|it| it.peer_urls)
            .collect())
    }

    /// Returns those of the first `limit` keys that have not been deleted.
    pub(crate) fn first_keys(&self, limit: usize) -> Result<Vec<pb::KeyValue>, BoltError> {
        let mut first: BTreeMap<Vec<u8>, Option<pb::KeyValue>> = BTreeMap::new();
        self.bolt.for_each(&self.keys, |position, record| {
            let key = Head::decode(record).map_err(|_| BoltError::Corrupt)?.key;
            if first.len() < limit || first.last_key_value().is_some_and(|(last, _)| key <= *last) {
                first.insert(key, pb::KeyValue::decode(record).ok().filter(|_| !is_deletion(position)));
            }
            if first.len() > limit {
                first.pop_last();
            }
            Ok(())
        })?;
        Ok(first.into_values().flatten().collect())
    }

    fn value(&self, bucket: &str, key: &str) -> Result<Option<Vec<u8>>, BoltError> {
        self.bolt.bucket(bucket)?.map_or(Ok(None), |bucket| self.bolt.get(&bucket, key))
    }
}
