//! Writes the WAL that edited data starts with, and finds the entries that it takes over from the old one.

use crc_fast::CrcAlgorithm;
use prost::Message as _;

use super::{
    CHECKSUM_RECORD, ENTRY_RECORD, Entry, FileScan, HardState, METADATA_RECORD, Metadata, NORMAL_ENTRY,
    SNAPSHOT_RECORD, STATE_RECORD, ScanProgress, Snapshot, WalRecord, classify, may_write, padded_frame, read_records,
};
use crate::facts::inventory::V2Entries;
use crate::units::{ClusterId, MemberId, RaftIndex, RaftPosition, RaftTerm};

/// Returns the name and the content of a WAL that begins with a raft snapshot at `start`, and has the entries of `tail` after it,
/// all committed.
pub(crate) fn new_log(
    (member, cluster): (MemberId, ClusterId),
    start: RaftPosition,
    configuration: Vec<u8>,
    tail: &LogTail,
) -> (String, Vec<u8>) {
    let RaftPosition { index: RaftIndex(index), term: RaftTerm(term) } = start;
    let mut records = vec![
        (CHECKSUM_RECORD, Vec::new()),
        (METADATA_RECORD, Metadata { member_id: member.0, cluster_id: cluster.0 }.encode_to_vec()),
        (SNAPSHOT_RECORD, Snapshot { index, term, configuration }.encode_to_vec()),
    ];
    for (index, entry) in (index + 1..).zip(&tail.entries) {
        records.push((ENTRY_RECORD, Entry { term, index, ..entry.clone() }.encode_to_vec()));
    }
    records.push((STATE_RECORD, HardState { term, commit: index + tail.entries.len() as u64 }.encode_to_vec()));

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
    /// The last entry that the database has.
    pub applied: RaftIndex,
    /// Whether to keep the v3 writes after that.
    pub v3_writes: bool,
    /// What changes the v2 store after this index, which is that of the raft snapshot with the store.
    pub v2_after: Option<RaftIndex>,
}

/// The committed entries that [`KeptEntries`] selects.
///
/// etcd's own keys are in the v2 store too, and count in its indexes. Those name keys, and decide conditional requests. So if clients
/// have made v2 requests, the tail also has the membership changes and etcd's own requests between them.
#[derive(Clone, Default)]
pub(crate) struct LogTail {
    /// Each with its index in the old log.
    entries: Vec<Entry>,
    applied: RaftIndex,
    /// The highest index and term that the log has.
    pub end: RaftPosition,
}

impl LogTail {
    pub fn v3_writes(&self) -> usize {
        self.entries.iter().filter(|entry| is_v3(entry)).count()
    }

    pub fn has_v2_requests(&self) -> bool {
        self.entries.iter().any(|entry| entry.kind == NORMAL_ENTRY && classify(&entry.data) == V2Entries::Requests)
    }

    /// How many of the first entries the database already has. etcd applies those only to the v2 store.
    pub fn applied_entries(&self) -> u64 {
        self.entries.partition_point(|entry| entry.index <= self.applied.0) as u64
    }

    pub fn without_v3_writes(mut self) -> Self {
        self.entries.retain(|entry| !is_v3(entry));
        self
    }

    pub fn only_v3_writes(mut self) -> Self {
        self.entries.retain(is_v3);
        self
    }
}

fn is_v3(entry: &Entry) -> bool {
    entry.kind == NORMAL_ENTRY && classify(&entry.data) == V2Entries::None
}

/// Collects a [`LogTail`] from the files of a WAL.
#[derive(Default)]
pub(crate) struct TailScan {
    kept: KeptEntries,
    entries: Vec<Entry>,
    /// Every entry up to this index is either not wanted, or was seen.
    reached: u64,
    commit: u64,
    term: u64,
    pending: Vec<u8>,
}

impl KeptEntries {
    /// Returns the index after which the log has to be read.
    pub fn start(self) -> Option<RaftIndex> {
        self.v2_after.into_iter().chain(self.v3_after()).min()
    }

    fn v3_after(self) -> Option<RaftIndex> {
        self.v3_writes.then_some(self.applied)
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
        let commit = self.commit.max(self.kept.applied.0);
        self.entries.retain(|entry| entry.index <= commit);
        let tail = LogTail {
            entries: self.entries,
            applied: self.kept.applied,
            end: RaftPosition { index: RaftIndex(self.reached), term: RaftTerm(self.term) },
        };
        Some(if tail.has_v2_requests() { tail } else { tail.only_v3_writes() })
    }

    fn entry(&mut self, entry: Entry) {
        if entry.index > self.reached.saturating_add(1) {
            return;
        }
        // A new leader may overwrite uncommitted entries.
        self.entries.truncate(self.entries.partition_point(|earlier| earlier.index < entry.index));
        self.reached = entry.index.max(self.kept.start().unwrap_or_default().0);
        let after = match is_v3(&entry) {
            true => self.kept.v3_after().filter(|_| may_write(&entry.data)),
            false => self.kept.v2_after,
        };
        if after.is_some_and(|after| entry.index > after.0) {
            self.entries.push(entry);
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
    use super::super::{EndScan, V2Request, is_intact};
    use super::*;

    const START: RaftPosition = RaftPosition { index: RaftIndex(100), term: RaftTerm(7) };

    /// A v3 put is field 4 of a request.
    fn put(value: u8) -> Vec<u8> {
        vec![0x22, 1, value]
    }

    fn normal(data: Vec<u8>) -> Entry {
        Entry { kind: NORMAL_ENTRY, data, ..Entry::default() }
    }

    fn v2_put(path: &str) -> Entry {
        normal(V2Request { method: Some(b"PUT".to_vec()), path: path.into() }.encode_to_vec())
    }

    fn log_with(entries: Vec<Entry>) -> Vec<u8> {
        new_log((MemberId(3), ClusterId(9)), START, Vec::new(), &LogTail { entries, ..LogTail::default() }).1
    }

    fn log_of(payloads: &[Vec<u8>]) -> Vec<u8> {
        log_with(payloads.iter().cloned().map(normal).collect())
    }

    fn scan(file: &[u8], kept: KeptEntries) -> Option<LogTail> {
        let mut scan = TailScan::new(kept);
        for chunk in file.chunks(5) {
            scan.feed(chunk);
        }
        scan.result()
    }

    fn tail_of(file: &[u8], applied: u64) -> Option<LogTail> {
        scan(file, KeptEntries { applied: RaftIndex(applied), v3_writes: true, v2_after: None })
    }

    fn indexes(tail: &LogTail) -> Vec<u64> {
        tail.entries.iter().map(|entry| entry.index).collect()
    }

    #[test]
    fn v2_requests_keep_everything_that_counts_in_the_v2_index() {
        let membership_change = Entry { kind: NORMAL_ENTRY + 1, ..Entry::default() };
        let mut entries = vec![membership_change, v2_put("/0/version"), normal(put(1))];
        let kept = KeptEntries { applied: RaftIndex(103), v3_writes: false, v2_after: Some(START.index) };
        assert_eq!(indexes(&scan(&log_with(entries.clone()), kept).unwrap()), [0; 0]);

        entries.push(v2_put("/1/key"));
        let tail = scan(&log_with(entries), kept).unwrap();
        assert_eq!((indexes(&tail), tail.applied_entries()), (vec![101, 102, 104], 2));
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
        assert_eq!(indexes(&tail), [102, 103]);
        assert_eq!(tail.end, RaftPosition { index: RaftIndex(104), ..START });
        assert!(tail_of(&file, 50).is_none(), "the entries from 51 on are missing");
    }
}
