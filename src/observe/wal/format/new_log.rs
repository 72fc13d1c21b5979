//! Writes the WAL that edited data starts with, and finds the entries that it takes over from the old one.

use crc_fast::CrcAlgorithm;
use prost::Message as _;

use super::{
    CHECKSUM_RECORD, ENTRY_RECORD, Entry, FileScan, HardState, METADATA_RECORD, Metadata, NORMAL_ENTRY,
    SNAPSHOT_RECORD, STATE_RECORD, ScanProgress, Snapshot, WalRecord, classify, may_write, padded_frame, read_records,
};
use crate::facts::inventory::V2Entries;
use crate::units::{ClusterId, MemberId, RaftIndex, RaftPosition, RaftTerm};

/// Returns the name and the content of a WAL that begins with a raft snapshot at `start`, and has these committed entries after it.
pub(crate) fn new_log(
    (member, cluster): (MemberId, ClusterId),
    start: RaftPosition,
    configuration: Vec<u8>,
    payloads: &[Vec<u8>],
) -> (String, Vec<u8>) {
    let RaftPosition { index: RaftIndex(index), term: RaftTerm(term) } = start;
    let mut records = vec![
        (CHECKSUM_RECORD, Vec::new()),
        (METADATA_RECORD, Metadata { member_id: member.0, cluster_id: cluster.0 }.encode_to_vec()),
        (SNAPSHOT_RECORD, Snapshot { index, term, configuration }.encode_to_vec()),
    ];
    for (index, data) in (index + 1..).zip(payloads) {
        records.push((ENTRY_RECORD, Entry { kind: NORMAL_ENTRY, term, index, data: data.clone() }.encode_to_vec()));
    }
    records.push((STATE_RECORD, HardState { term, commit: index + payloads.len() as u64 }.encode_to_vec()));

    let mut checksum = crc_fast::Digest::new(CrcAlgorithm::Crc32Iscsi);
    let mut content = Vec::new();
    for (kind, data) in records {
        checksum.update(&data);
        content.extend(padded_frame(&WalRecord { kind, checksum: checksum.finalize() as u32, data }));
    }
    (format!("{:016x}-{index:016x}.wal", 0), content)
}

/// The entries that a new log has to take over from an old one, because the files that it begins with lack their effect.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct KeptEntries {
    /// The v2 requests after this index, which is that of the raft snapshot with the v2 store.
    pub v2_after: Option<RaftIndex>,
    /// The v3 writes after this index, which is the last that the database has.
    pub v3_after: Option<RaftIndex>,
}

/// The committed entries that [`KeptEntries`] selects.
#[derive(Debug, Clone, Default)]
pub(crate) struct LogTail {
    pub payloads: Vec<Vec<u8>>,
    /// The highest index and term that the log has.
    pub end: RaftPosition,
}

impl LogTail {
    pub fn has_v3_writes(&self) -> bool {
        self.payloads.iter().any(|payload| is_v3(payload))
    }

    pub fn without_v3_writes(mut self) -> Self {
        self.payloads.retain(|payload| !is_v3(payload));
        self
    }
}

fn is_v3(payload: &[u8]) -> bool {
    classify(payload) == V2Entries::None
}

/// Collects a [`LogTail`] from the files of a WAL.
#[derive(Default)]
pub(crate) struct TailScan {
    kept: KeptEntries,
    /// Each with its index.
    entries: Vec<(u64, Vec<u8>)>,
    /// Every entry up to this index is either not wanted, or was seen.
    reached: u64,
    commit: u64,
    term: u64,
    pending: Vec<u8>,
}

impl KeptEntries {
    /// Returns the index after which the log has to be read.
    pub fn start(self) -> Option<RaftIndex> {
        self.v2_after.into_iter().chain(self.v3_after).min()
    }
}

impl TailScan {
    pub(crate) fn new(kept: KeptEntries) -> Self {
        Self { kept, reached: kept.start().unwrap_or_default().0, ..Self::default() }
    }

    /// Returns `None` if the log lacks entries that were committed.
    pub(crate) fn result(mut self) -> Option<LogTail> {
        if self.reached < self.commit {
            return None;
        }
        // The database has only committed entries, even if the WAL has not recorded that yet.
        let commit = self.commit.max(self.kept.v3_after.unwrap_or_default().0);
        self.entries.retain(|(index, ..)| *index <= commit);
        Some(LogTail {
            payloads: self.entries.into_iter().map(|(.., payload)| payload).collect(),
            end: RaftPosition { index: RaftIndex(self.reached), term: RaftTerm(self.term) },
        })
    }

    fn entry(&mut self, entry: Entry) {
        if entry.index > self.reached.saturating_add(1) {
            return;
        }
        // A new leader may overwrite uncommitted entries.
        self.entries.truncate(self.entries.partition_point(|(index, ..)| *index < entry.index));
        self.reached = entry.index.max(self.kept.start().unwrap_or_default().0);
        if entry.kind != NORMAL_ENTRY {
            return;
        }
        let after = match classify(&entry.data) {
            V2Entries::None if may_write(&entry.data) => self.kept.v3_after,
            V2Entries::Requests => self.kept.v2_after,
            _ => None,
        };
        if after.is_some_and(|after| entry.index > after.0) {
            self.entries.push((entry.index, entry.data));
        }
    }
}

impl FileScan for TailScan {
    fn feed(&mut self, bytes: &[u8]) -> ScanProgress {
        let mut pending = std::mem::take(&mut self.pending);
        let progress = read_records(&mut pending, bytes, |record| match record.kind {
            ENTRY_RECORD => Entry::decode(record.data.as_slice()).into_iter().for_each(|entry| self.entry(entry)),
            STATE_RECORD => {
                let Ok(state) = HardState::decode(record.data.as_slice()) else { return };
                self.commit = state.commit;
                self.term = state.term;
            }
            _ => {}
        });
        self.pending = pending;
        progress
    }

    fn pending(&mut self) -> &mut Vec<u8> {
        &mut self.pending
    }
}

#[cfg(test)]
mod tests {
    use super::super::{EndScan, is_intact};
    use super::*;

    const START: RaftPosition = RaftPosition { index: RaftIndex(100), term: RaftTerm(7) };

    /// A v3 put is field 4 of a request.
    fn put(value: u8) -> Vec<u8> {
        vec![0x22, 1, value]
    }

    fn log_of(payloads: &[Vec<u8>]) -> Vec<u8> {
        new_log((MemberId(3), ClusterId(9)), START, Vec::new(), payloads).1
    }

    fn tail_of(file: &[u8], applied: u64) -> Option<LogTail> {
        let mut scan = TailScan::new(KeptEntries { v2_after: None, v3_after: Some(RaftIndex(applied)) });
        for chunk in file.chunks(5) {
            scan.feed(chunk);
        }
        scan.result()
    }

    #[test]
    fn a_new_log_is_intact_and_has_its_entries_committed() {
        let file = log_of(&[put(1), put(2)]);
        assert!(is_intact(&file, true));
        let mut scan = EndScan::default();
        scan.feed(&file);
        let end = scan.result().unwrap();
        assert_eq!((end.member_id, end.commit, end.last), (MemberId(3), RaftIndex(102), RaftIndex(102)));
    }

    #[test]
    fn only_committed_writes_that_the_database_lacks_are_kept() {
        let mut file = log_of(&[put(1), put(2), put(3)]);
        let uncommitted = Entry { kind: NORMAL_ENTRY, term: 7, index: 104, data: put(4) };
        file.extend(padded_frame(&WalRecord { kind: ENTRY_RECORD, checksum: 0, data: uncommitted.encode_to_vec() }));
        let tail = tail_of(&file, 101).unwrap();
        assert_eq!(tail.payloads, [put(2), put(3)]);
        assert_eq!(tail.end, RaftPosition { index: RaftIndex(104), ..START });
        assert!(tail_of(&file, 50).is_none(), "the entries from 51 on are missing");
    }
}
