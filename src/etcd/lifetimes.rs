//! Finds the revision at which each record stopped being its key's value.
//!
//! That takes a map of all keys, which would need a gigabyte for ten million. So the keys are spread over partitions in a
//! scratch file, and only one partition is in memory at a time. All records of a key are in the same one.

use std::collections::{BTreeSet, HashMap};
use std::hash::{BuildHasher as _, RandomState};
use std::io;

use super::spill::{SpillFile, Stream, StreamReader};
use crate::units::Revision;

/// A byte names a partition.
const PARTITIONS: usize = 256;
/// A record that is still its key's value.
const NEVER: Revision = Revision(u64::MAX);
/// A deletion is never a value.
const AT_ONCE: Revision = Revision(0);

/// What a record does to its key.
#[derive(Clone, Copy)]
pub(super) enum KeyEffect {
    /// The lease is 0 for a key without one.
    Put {
        lease: i64,
    },
    Delete,
}

/// The keys of all records, in the order of their revisions.
pub(super) struct KeyIndex {
    hasher: RandomState,
    partitions: Vec<Stream>,
    partition_of_record: Vec<u8>,
}

/// A key that exists after the last record.
struct CurrentKey {
    /// Counts the records of its partition.
    record: usize,
    lease: i64,
}

struct ResolvedPartition {
    ends: Vec<Revision>,
    current: HashMap<Box<[u8]>, CurrentKey>,
}

/// The result of resolving a [`KeyIndex`]. It is outdated once another record is added.
pub(super) struct Lifetimes {
    /// For each partition, the ends of its records.
    ends: Vec<Stream>,
    /// The leases of the keys that exist.
    pub attached_leases: BTreeSet<i64>,
}

impl KeyIndex {
    pub(super) fn new() -> Self {
        let partitions = std::iter::repeat_with(Stream::default).take(PARTITIONS).collect();
        Self { hasher: RandomState::new(), partitions, partition_of_record: Vec::new() }
    }

    pub(super) fn add(
        &mut self,
        file: &SpillFile,
        revision: Revision,
        key: &[u8],
        effect: KeyEffect,
    ) -> io::Result<()> {
        let [number, ..] = self.hasher.hash_one(key).to_ne_bytes();
        self.partition_of_record.push(number);
        let partition = &mut self.partitions[usize::from(number)];
        partition.write_number(file, revision.0)?;
        partition.write_field(file, key)?;
        // A deletion has an empty field in place of the lease.
        match effect {
            KeyEffect::Put { lease } => partition.write_field(file, &lease.to_ne_bytes()),
            KeyEffect::Delete => partition.write_field(file, &[]),
        }
    }

    pub(super) fn resolve(&self, file: &SpillFile) -> io::Result<Lifetimes> {
        let mut lifetimes = Lifetimes { ends: Vec::new(), attached_leases: BTreeSet::new() };
        for partition in &self.partitions {
            let resolved = resolve_partition(partition.reader(file))?;
            let mut ends = Stream::default();
            for end in resolved.ends {
                ends.write_number(file, end.0)?;
            }
            lifetimes.ends.push(ends);
            lifetimes.attached_leases.extend(resolved.current.values().map(|key| key.lease).filter(|id| *id != 0));
        }
        Ok(lifetimes)
    }

    /// Returns the keys that exist and have a lease.
    pub(super) fn leased_keys(&self, file: &SpillFile) -> io::Result<BTreeSet<Vec<u8>>> {
        let mut keys = BTreeSet::new();
        for partition in &self.partitions {
            let current = resolve_partition(partition.reader(file))?.current;
            keys.extend(current.into_iter().filter(|(_, found)| found.lease != 0).map(|(key, _)| key.into_vec()));
        }
        Ok(keys)
    }

    /// Returns, for each record in turn, the revision from which on it is no longer its key's value.
    pub(super) fn ends<'s>(
        &'s self,
        lifetimes: &'s Lifetimes,
        file: &'s SpillFile,
    ) -> impl Iterator<Item = io::Result<Revision>> + 's {
        let mut readers: Vec<StreamReader<'s>> = lifetimes.ends.iter().map(|ends| ends.reader(file)).collect();
        self.partition_of_record.iter().map(move |number| readers[usize::from(*number)].read_number().map(Revision))
    }
}

fn resolve_partition(mut records: StreamReader<'_>) -> io::Result<ResolvedPartition> {
    let mut ends = Vec::new();
    let mut current = HashMap::<Box<[u8]>, CurrentKey>::new();
    let mut key = Vec::new();
    let mut lease = Vec::new();
    while !records.is_at_end()? {
        let revision = Revision(records.read_number()?);
        records.read_field(&mut key)?;
        records.read_field(&mut lease)?;
        let previous = match lease.first_chunk() {
            Some(lease) => {
                let latest = CurrentKey { record: ends.len(), lease: i64::from_ne_bytes(*lease) };
                ends.push(NEVER);
                current.insert(key.as_slice().into(), latest)
            }
            None => {
                ends.push(AT_ONCE);
                current.remove(key.as_slice())
            }
        };
        if let Some(previous) = previous {
            ends[previous.record] = revision;
        }
    }
    Ok(ResolvedPartition { ends, current })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_record_ends_at_the_next_one_of_its_key() {
        const KEYS: u64 = 3000;
        let file = SpillFile::new(tempfile::tempfile().unwrap());
        let mut index = KeyIndex::new();
        // The keys are so long that the partitions do not fit in their last chunks.
        let key = |number: u64| format!("{number:02000}").into_bytes();
        let mut expected = Vec::new();
        for number in 0..KEYS {
            index.add(&file, Revision(2 + number), &key(number), KeyEffect::Put { lease: 7 }).unwrap();
            expected.push(Revision(2 + KEYS + number));
        }
        for number in 0..KEYS {
            let (effect, end) = match number {
                0 => (KeyEffect::Put { lease: 9 }, NEVER),
                _ if number % 2 == 0 => (KeyEffect::Put { lease: 0 }, NEVER),
                _ => (KeyEffect::Delete, AT_ONCE),
            };
            index.add(&file, Revision(2 + KEYS + number), &key(number), effect).unwrap();
            expected.push(end);
        }

        let lifetimes = index.resolve(&file).unwrap();
        let ends: Vec<Revision> = index.ends(&lifetimes, &file).map(Result::unwrap).collect();
        assert_eq!(ends, expected);
        assert_eq!(lifetimes.attached_leases, BTreeSet::from([9]));
        assert_eq!(index.leased_keys(&file).unwrap(), BTreeSet::from([key(0)]));
    }
}
