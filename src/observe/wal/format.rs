//! The format of etcd's write-ahead log, which all versions share: a sequence of length-prefixed protobuf records.
//! See `wal/decoder.go` for the frames and `wal/wal.go` (`Create`, `cut`) for the record types.

pub(crate) mod new_log;

use crc_fast::CrcAlgorithm;
use prost::Message as _;

use crate::facts::inventory::V2Entries;
use crate::facts::log_end::LogEnd;
use crate::units::{ClusterId, MemberId, RaftIndex};

const METADATA_RECORD: i64 = 1;
const ENTRY_RECORD: i64 = 2;
const STATE_RECORD: i64 = 3;
const CHECKSUM_RECORD: i64 = 4;
const SNAPSHOT_RECORD: i64 = 5;

/// `raftpb.EntryNormal`. The other entry types are membership changes.
const NORMAL_ENTRY: i32 = 0;

/// `raftpb.ConfChangeUpdateNode`, which changes a peer URL and no vote.
const UPDATE_OF_MEMBER: i32 = 2;

/// The low 56 bits of a frame header hold the record's length.
const LENGTH_BITS: u64 = 0x00ff_ffff_ffff_ffff;

/// Set when the record is padded to eight bytes.
const HAS_PADDING: u64 = 1 << 63;

/// A longer record is not a torn write, because it is far above etcd's request size limit.
const MAX_TORN_RECORD: u64 = 16 * 1024 * 1024;

/// etcd replays its log in batches of 1 MiB, and takes snapshots only between them. This much is surely in the first.
const FIRST_BATCH_BYTES: usize = 1_000_000;

/// `walpb.Record`.
#[derive(Clone, PartialEq, prost::Message)]
struct WalRecord {
    #[prost(int64, tag = "1")]
    kind: i64,
    /// The CRC-32C of the data of all records so far.
    #[prost(uint32, tag = "2")]
    checksum: u32,
    #[prost(bytes = "vec", tag = "3")]
    data: Vec<u8>,
}

/// `etcdserverpb.Metadata`.
#[derive(Clone, PartialEq, prost::Message)]
struct Metadata {
    #[prost(uint64, tag = "1")]
    member_id: u64,
    #[prost(uint64, tag = "2")]
    cluster_id: u64,
}

/// `walpb.Snapshot`.
#[derive(Clone, PartialEq, prost::Message)]
struct Snapshot {
    #[prost(uint64, tag = "1")]
    index: u64,
    #[prost(uint64, tag = "2")]
    term: u64,
    /// A `raftpb.ConfState`, from 3.5 on.
    #[prost(bytes = "vec", tag = "3")]
    configuration: Vec<u8>,
}

/// `raftpb.HardState`.
#[derive(Clone, PartialEq, prost::Message)]
struct HardState {
    #[prost(uint64, tag = "1")]
    term: u64,
    #[prost(uint64, tag = "3")]
    commit: u64,
}

/// `raftpb.Entry`.
#[derive(Clone, PartialEq, prost::Message)]
struct Entry {
    #[prost(int32, tag = "1")]
    kind: i32,
    #[prost(uint64, tag = "2")]
    term: u64,
    #[prost(uint64, tag = "3")]
    index: u64,
    #[prost(bytes = "vec", tag = "4")]
    data: Vec<u8>,
}

/// `raftpb.ConfChange`, the payload of a membership change.
#[derive(Clone, PartialEq, prost::Message)]
struct MembershipChange {
    #[prost(int32, tag = "2")]
    kind: i32,
}

/// An entry's payload is a v2 `Request` or an `InternalRaftRequest`. Field 2 is the method of the first, and a nested v2
/// `Request` in the second, where v3 requests leave it out.
#[derive(Clone, PartialEq, prost::Message)]
struct V2Request {
    #[prost(bytes = "vec", optional, tag = "2")]
    method: Option<Vec<u8>>,
    #[prost(bytes = "vec", tag = "3")]
    path: Vec<u8>,
}

/// An `InternalRaftRequest`, if it is one of those that change no key, lease or user.
#[derive(Clone, PartialEq, prost::Message)]
struct V3Request {
    #[prost(oneof = "NoWrite", tags = "3, 10, 1012, 1013, 1102, 1106, 1107, 1202, 1300, 1301")]
    no_write: Option<NoWrite>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
enum NoWrite {
    #[prost(bytes, tag = "3")]
    Range(Vec<u8>),
    #[prost(bytes, tag = "10")]
    Alarm(Vec<u8>),
    #[prost(bytes, tag = "1012")]
    Authenticate(Vec<u8>),
    #[prost(bytes, tag = "1013")]
    AuthStatus(Vec<u8>),
    #[prost(bytes, tag = "1102")]
    UserGet(Vec<u8>),
    #[prost(bytes, tag = "1106")]
    UserList(Vec<u8>),
    #[prost(bytes, tag = "1107")]
    RoleList(Vec<u8>),
    #[prost(bytes, tag = "1202")]
    RoleGet(Vec<u8>),
    #[prost(bytes, tag = "1300")]
    ClusterVersionSet(Vec<u8>),
    #[prost(bytes, tag = "1301")]
    MemberAttributesSet(Vec<u8>),
}

enum Frame {
    /// A record, and the number of bytes that its frame takes.
    Record(WalRecord, usize),
    /// The bytes end inside the frame.
    Incomplete,
    /// Zeros: etcd preallocates its files, and has written nothing from here on.
    End,
    /// Corrupt, or being written at this moment.
    Invalid,
}

fn frame(bytes: &[u8]) -> Frame {
    let Some((header, rest)) = bytes.split_first_chunk::<8>() else { return Frame::Incomplete };
    let header = u64::from_le_bytes(*header);
    let Ok(length) = usize::try_from(header & LENGTH_BITS) else { return Frame::Invalid };
    if length == 0 {
        return Frame::End;
    }
    let padding = if header & HAS_PADDING == 0 { 0 } else { usize::from(header.to_le_bytes()[7] & 7) };
    let Some(padded) = rest.get(..length.saturating_add(padding)) else { return Frame::Incomplete };
    WalRecord::decode(&padded[..length]).map_or(Frame::Invalid, |record| Frame::Record(record, 8 + padded.len()))
}

/// Returns the member and cluster that wrote a WAL file, from its first bytes. Returns `None` if it is not a WAL file
/// or is truncated.
pub fn owner_of(mut head: &[u8]) -> Option<(MemberId, ClusterId)> {
    while let Frame::Record(record, size) = frame(head) {
        if record.kind == METADATA_RECORD {
            let metadata = Metadata::decode(record.data.as_slice()).ok()?;
            let owner = (MemberId(metadata.member_id), ClusterId(metadata.cluster_id));
            return (metadata.cluster_id != 0).then_some(owner);
        }
        head = &head[size..];
    }
    None
}

/// Returns whether every record of a WAL file has the right checksum. etcd itself cuts off a write that a crash has torn, which is at
/// the end of the newest file.
pub(crate) fn is_intact(mut bytes: &[u8], is_newest: bool) -> bool {
    let mut checksum = None;
    loop {
        let is_valid = match frame(bytes) {
            Frame::Record(record, size) => {
                let expected = if record.kind == CHECKSUM_RECORD {
                    None
                } else {
                    checksum.map(|before: u32| {
                        let mut digest =
                            crc_fast::Digest::new_with_init_state(CrcAlgorithm::Crc32Iscsi, u64::from(!before));
                        digest.update(&record.data);
                        digest.finalize()
                    })
                };
                checksum = Some(record.checksum);
                expected.is_none_or(|expected| expected == u64::from(record.checksum)).then_some(size)
            }
            Frame::End | Frame::Incomplete if bytes.iter().all(|&byte| byte == 0) => return checksum.is_some(),
            Frame::End | Frame::Incomplete | Frame::Invalid => None,
        };
        let Some(size) = is_valid else {
            // In a torn write, nothing follows the record that it began.
            let length = bytes.first_chunk().map_or(0, |header| u64::from_le_bytes(*header) & LENGTH_BITS);
            let written = bytes.iter().rposition(|&byte| byte != 0).unwrap_or_default() as u64;
            return is_newest && checksum.is_some() && length <= MAX_TORN_RECORD && written < length + 7;
        };
        bytes = &bytes[size..];
    }
}

/// Gives the files of one WAL another member and cluster ID. Each checksum covers all records before it, also in earlier files.
pub(crate) struct OwnerChange {
    metadata: Vec<u8>,
    checksum: crc_fast::Digest,
}

impl OwnerChange {
    pub(crate) fn to(member_id: MemberId, cluster_id: ClusterId) -> Self {
        let metadata = Metadata { member_id: member_id.0, cluster_id: cluster_id.0 }.encode_to_vec();
        Self { metadata, checksum: crc_fast::Digest::new(CrcAlgorithm::Crc32Iscsi) }
    }

    /// Returns the new content of the next file, or `None` if it is damaged. Its frames are padded, which etcd reads from 3.0 on.
    pub(crate) fn rewrite(&mut self, mut bytes: &[u8]) -> Option<Vec<u8>> {
        if !is_intact(bytes, false) {
            return None;
        }
        let mut rewritten = Vec::new();
        while let Frame::Record(mut record, size) = frame(bytes) {
            if record.kind == METADATA_RECORD {
                record.data.clone_from(&self.metadata);
            }
            self.checksum.update(&record.data);
            record.checksum = u32::try_from(self.checksum.finalize()).ok()?;
            rewritten.extend(padded_frame(&record));
            bytes = &bytes[size..];
        }
        Some(rewritten)
    }
}

/// Reads the files of a WAL, each in chunks.
pub(crate) trait FileScan {
    /// Consumes the next bytes of the current file.
    fn feed(&mut self, bytes: &[u8]) -> ScanProgress;

    /// Returns the start of a frame whose end has not been read yet.
    fn pending(&mut self) -> &mut Vec<u8>;
}

impl FileScan for EndScan {
    fn feed(&mut self, bytes: &[u8]) -> ScanProgress {
        Self::feed(self, bytes)
    }

    fn pending(&mut self) -> &mut Vec<u8> {
        &mut self.pending
    }
}

fn padded_frame(record: &WalRecord) -> Vec<u8> {
    let record = record.encode_to_vec();
    let padding = (8 - record.len() % 8) % 8;
    let mut header = record.len() as u64;
    if padding > 0 {
        header |= HAS_PADDING | (padding as u64) << 56;
    }
    [header.to_le_bytes().as_slice(), &record, &vec![0; padding]].concat()
}

/// Appends `bytes` to `pending`, and passes each complete record in it to `each`.
fn read_records(pending: &mut Vec<u8>, bytes: &[u8], mut each: impl FnMut(&WalRecord)) -> ScanProgress {
    pending.extend_from_slice(bytes);
    let mut used = 0;
    loop {
        match frame(&pending[used..]) {
            Frame::Record(record, size) => {
                each(&record);
                used += size;
            }
            Frame::Incomplete => {
                pending.drain(..used);
                return ScanProgress::More;
            }
            Frame::End | Frame::Invalid => return ScanProgress::FileDone,
        }
    }
}

/// Finds the [`LogEnd`] in the newest file of a WAL.
#[derive(Default)]
pub(crate) struct EndScan {
    owner: Option<Metadata>,
    commit: u64,
    last: u64,
    last_membership_change: u64,
    last_write: u64,
    pending: Vec<u8>,
}

impl EndScan {
    /// Consumes the next bytes of the file.
    pub(crate) fn feed(&mut self, bytes: &[u8]) -> ScanProgress {
        read_records(&mut self.pending, bytes, |record| {
            let data = record.data.as_slice();
            match record.kind {
                METADATA_RECORD => self.owner = Metadata::decode(data).ok(),
                STATE_RECORD => self.commit = HardState::decode(data).map_or(self.commit, |state| state.commit),
                // A new leader may overwrite entries, so the last one counts and not the highest.
                ENTRY_RECORD => {
                    let Ok(entry) = Entry::decode(data) else { return };
                    self.last = entry.index;
                    if entry.kind != NORMAL_ENTRY {
                        self.last_membership_change = entry.index;
                    } else if may_write(&entry.data) {
                        self.last_write = self.last_write.max(entry.index);
                    }
                }
                _ => {}
            }
        })
    }

    /// Prepares for the next file of the same WAL.
    pub(crate) fn start_file(&mut self) {
        self.pending.clear();
    }

    /// Returns the last entry that adds, removes or updates a member, or 0.
    pub(crate) fn last_membership_change(&self) -> RaftIndex {
        RaftIndex(self.last_membership_change)
    }

    /// Returns the highest entry that may change keys, leases or users, or 0.
    pub(crate) fn last_write(&self) -> RaftIndex {
        RaftIndex(self.last_write)
    }

    /// Returns `None` if the file is not a WAL, or nothing in it was ever committed.
    pub(crate) fn result(&self) -> Option<LogEnd> {
        if self.commit == 0 {
            return None;
        }
        let owner = self.owner.as_ref()?;
        Some(LogEnd {
            member_id: MemberId(owner.member_id),
            cluster_id: ClusterId(owner.cluster_id),
            commit: RaftIndex(self.commit),
            last: RaftIndex(self.last.max(self.commit)),
        })
    }
}

/// Finds the v2 entries that a member would replay at its next start: those after its newest raft snapshot.
pub(crate) struct Scan {
    snapshot: u64,
    /// etcd ignores a snapshot file that its WAL does not record, and replays from an older one.
    snapshot_recorded: bool,
    /// Every entry after the snapshot was seen, up to this index.
    reached: u64,
    /// The size of those entries.
    entry_bytes: usize,
    found: V2Entries,
    /// The start of a frame whose end has not been read yet.
    pending: Vec<u8>,
}

/// Whether a scan wants more of the current file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ScanProgress {
    More,
    FileDone,
}

impl Scan {
    pub(crate) fn after(snapshot: Option<RaftIndex>) -> Self {
        let index = snapshot.map_or(0, |index| index.0);
        let snapshot_recorded = snapshot.is_none();
        let found = V2Entries::None;
        Self { snapshot: index, snapshot_recorded, reached: index, entry_bytes: 0, found, pending: Vec::new() }
    }

    pub(crate) fn start_file(&mut self) {
        self.pending.clear();
    }

    /// Consumes the next bytes of the current file.
    pub(crate) fn feed(&mut self, bytes: &[u8]) -> ScanProgress {
        let mut pending = std::mem::take(&mut self.pending);
        let progress = read_records(&mut pending, bytes, |record| self.record(record));
        self.pending = pending;
        progress
    }

    /// Returns the number of buffered bytes of an incomplete frame.
    pub(crate) fn pending(&self) -> usize {
        self.pending.len()
    }

    /// Whether no further entry can change the result.
    pub(crate) fn is_decided(&self) -> bool {
        self.found == V2Entries::Requests
    }

    /// Returns `None` unless the scan saw every entry that the member has applied, without a gap.
    pub(crate) fn result(&self, applied: RaftIndex) -> Option<V2Entries> {
        let complete = self.snapshot_recorded && self.reached >= applied.0;
        (complete || self.is_decided()).then_some(self.found)
    }

    fn record(&mut self, record: &WalRecord) {
        match record.kind {
            SNAPSHOT_RECORD => {
                let snapshot = Snapshot::decode(record.data.as_slice());
                self.snapshot_recorded |= snapshot.is_ok_and(|snapshot| snapshot.index == self.snapshot);
            }
            ENTRY_RECORD => {
                let Ok(entry) = Entry::decode(record.data.as_slice()) else { return };
                if entry.index <= self.snapshot || entry.index > self.reached.saturating_add(1) {
                    return;
                }
                // A new leader may overwrite uncommitted entries, so the index can go back. The overwritten ones still count.
                self.reached = entry.index;
                self.entry_bytes = self.entry_bytes.saturating_add(record.data.len());
                if entry.kind == NORMAL_ENTRY {
                    self.found = self.found.max(classify(&entry.data));
                    return;
                }
                // A snapshot that is recorded after a change which it does not cover was saved during a replay.
                let is_late = self.entry_bytes > FIRST_BATCH_BYTES || !self.snapshot_recorded;
                let change = MembershipChange::decode(entry.data.as_slice());
                if is_late && !change.is_ok_and(|change| change.kind == UPDATE_OF_MEMBER) {
                    self.found = self.found.max(V2Entries::LateMembershipChange);
                }
            }
            _ => {}
        }
    }
}

/// Follows `applyEntryNormal` and `v2ToV3Request` of etcd 3.6. A payload that cannot be decoded counts as the worst kind.
fn classify(payload: &[u8]) -> V2Entries {
    let Ok(request) = V2Request::decode(payload) else { return V2Entries::Requests };
    let Some(method_or_nested) = &request.method else { return V2Entries::None };
    if is_metadata(&request) || V2Request::decode(method_or_nested.as_slice()).is_ok_and(|nested| is_metadata(&nested))
    {
        V2Entries::Metadata
    } else {
        V2Entries::Requests
    }
}

/// Elections, restarts, logins and some reads add entries too. Any entry that is not known to be one of those counts as a write.
fn may_write(payload: &[u8]) -> bool {
    if payload.is_empty() {
        return false;
    }
    let Ok(request) = V2Request::decode(payload) else { return true };
    match request.method.as_deref() {
        None => !V3Request::decode(payload).is_ok_and(|request| request.no_write.is_some()),
        Some(b"QGET" | b"SYNC") => false,
        Some(_) => classify(payload) != V2Entries::Metadata,
    }
}

fn is_metadata(request: &V2Request) -> bool {
    let member = request.path.strip_prefix(b"/0/members/").and_then(|rest| rest.strip_suffix(b"/attributes"));
    let is_attributes = member.is_some_and(|id| (1..=16).contains(&id.len()) && id.iter().all(u8::is_ascii_hexdigit));
    request.method.as_deref() == Some(b"PUT") && (is_attributes || request.path == b"/0/version")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn framed(kind: i64, data: Vec<u8>) -> Vec<u8> {
        padded_frame(&WalRecord { kind, checksum: 0, data })
    }

    #[test]
    fn a_wal_with_a_new_owner_has_valid_checksums() {
        let metadata = Metadata { member_id: 1, cluster_id: 2 }.encode_to_vec();
        let record = WalRecord { kind: METADATA_RECORD, checksum: crc_fast::crc32_iscsi(&metadata), data: metadata };
        let file = [framed(CHECKSUM_RECORD, Vec::new()), padded_frame(&record), vec![0; 64]].concat();
        let owner = (MemberId(u64::MAX), ClusterId(7));
        let mut change = OwnerChange::to(owner.0, owner.1);
        let files = [change.rewrite(&file).unwrap(), change.rewrite(&file).unwrap()];
        assert!(files.iter().all(|file| owner_of(file) == Some(owner) && is_intact(file, false)));
        assert_ne!(files[0], files[1], "the second file continues the checksum of the first");
        assert_eq!(change.rewrite(&file[..20]), None);
    }

    #[test]
    fn only_entries_that_may_change_data_count_as_writes() {
        let v3_put = vec![0x22, 0x03, 0x0a, 0x01, b'k'];
        let v3_range = vec![0x1a, 0x03, 0x0a, 0x01, b'k'];
        let login = V3Request { no_write: Some(NoWrite::Authenticate(Vec::new())) }.encode_to_vec();
        for write in [v3_put, v2("PUT", "/1/key"), v2("DELETE", "/1/key"), vec![0xff]] {
            assert!(may_write(&write), "{write:?}");
        }
        for other in [Vec::new(), v3_range, login, v2("QGET", "/1/key"), v2("SYNC", ""), v2("PUT", "/0/version")] {
            assert!(!may_write(&other), "{other:?}");
        }
    }

    #[test]
    fn only_a_torn_write_at_the_very_end_is_tolerated() {
        let mut file = framed(CHECKSUM_RECORD, Vec::new());
        let mut all = Vec::new();
        for data in [&b"the first entry, long enough"[..], b"the second entry, long enough"] {
            all.extend_from_slice(data);
            let record = WalRecord { kind: ENTRY_RECORD, checksum: crc_fast::crc32_iscsi(&all), data: data.to_vec() };
            let record = record.encode_to_vec();
            file.extend((record.len() as u64).to_le_bytes().into_iter().chain(record));
        }
        let end = file.len();
        file.resize(4096, 0);
        assert!(is_intact(&file, false));
        let changed = |at: std::ops::Range<usize>, byte: u8| {
            let mut file = file.clone();
            file[at].fill(byte);
            file
        };
        let torn = changed(end - 10..end, 0);
        assert!(is_intact(&torn, true) && !is_intact(&torn, false));
        assert!(!is_intact(&changed(40..41, b'x'), true), "a changed byte in an earlier record");
        assert!(!is_intact(&changed(end - 1..end, b'x'), true), "a changed byte in a whole last record");
        assert!(!is_intact(&[0; 4096], true));
    }

    fn log(cluster_id: u64) -> Vec<u8> {
        let metadata = Metadata { member_id: 7, cluster_id }.encode_to_vec();
        [framed(4, Vec::new()), framed(METADATA_RECORD, metadata), framed(2, vec![1; 40]), vec![0; 64]].concat()
    }

    #[test]
    fn reads_the_owner_of_a_log() {
        assert_eq!(owner_of(&log(0xcafe)), Some((MemberId(7), ClusterId(0xcafe))));
    }

    #[test]
    fn a_truncated_or_foreign_file_has_no_owner() {
        let whole = log(0xcafe);
        let needed = 2 * 8 + framed(4, Vec::new()).len();
        for length in 0..needed {
            assert_eq!(owner_of(&whole[..length]), None, "{length}");
        }
        for bytes in [&[0_u8; 512][..], &[0xff; 512], b"#!/bin/sh\necho this is no log at all\n", &log(0)] {
            assert_eq!(owner_of(bytes), None);
        }
    }

    fn v2(method: &str, path: &str) -> Vec<u8> {
        V2Request { method: Some(method.into()), path: path.into() }.encode_to_vec()
    }

    fn nested(request: Vec<u8>) -> Vec<u8> {
        V2Request { method: Some(request), path: Vec::new() }.encode_to_vec()
    }

    /// A v3 put (field 4) of this value.
    fn v3_put(value: &[u8]) -> Vec<u8> {
        [&[0x22, u8::try_from(value.len()).unwrap()], value].concat()
    }

    fn entry(index: u64, data: Vec<u8>) -> Vec<u8> {
        framed(ENTRY_RECORD, Entry { kind: NORMAL_ENTRY, term: 1, index, data }.encode_to_vec())
    }

    fn snapshot(index: u64) -> Vec<u8> {
        framed(SNAPSHOT_RECORD, Snapshot { index, ..Snapshot::default() }.encode_to_vec())
    }

    /// The result must not depend on where the reads end.
    fn scan(records: &[Vec<u8>], snapshot: Option<u64>, applied: u64) -> Option<V2Entries> {
        let file = [records.concat(), vec![0; 64]].concat();
        let results = [1, 7, file.len()].map(|chunk_size| {
            let mut scan = Scan::after(snapshot.map(RaftIndex));
            let _ = file.chunks(chunk_size).find(|chunk| scan.feed(chunk) == ScanProgress::FileDone);
            scan.result(RaftIndex(applied))
        });
        assert!(results.iter().all(|result| *result == results[0]), "{results:?}");
        results[0]
    }

    #[test]
    fn finds_the_end_of_a_log() {
        let end = |records: &[Vec<u8>]| {
            let mut scan = EndScan::default();
            let file = [records.concat(), vec![0; 64]].concat();
            let _ = file.chunks(7).find(|chunk| scan.feed(chunk) == ScanProgress::FileDone);
            scan.result().map(|end| (end.member_id.0, end.commit.0, end.last.0))
        };
        let owner = || framed(METADATA_RECORD, Metadata { member_id: 7, cluster_id: 9 }.encode_to_vec());
        let state = |commit| framed(STATE_RECORD, HardState { term: 1, commit }.encode_to_vec());
        let put = |index| entry(index, v3_put(b"x"));
        assert_eq!(end(&[owner(), put(1), state(1), put(2), put(3)]), Some((7, 1, 3)));
        assert_eq!(end(&[owner(), put(1), put(2), put(3), put(2), state(1)]), Some((7, 1, 2)), "overwritten");
        assert_eq!(end(&[owner(), state(40)]), Some((7, 40, 40)), "a new file");
        assert_eq!(end(&[owner(), put(1)]), None);
        assert_eq!(end(&[put(1), state(1)]), None);
    }

    #[test]
    fn classifies_entries_as_etcd_3_6_does() {
        for (payload, expected) in [
            (Vec::new(), V2Entries::None),
            (v3_put(b"value"), V2Entries::None),
            (v3_put(&v2("QGET", "/1/looks-like-v2")), V2Entries::None),
            (v2("PUT", "/0/version"), V2Entries::Metadata),
            (v2("PUT", "/0/members/8e9e05c52164694d/attributes"), V2Entries::Metadata),
            (nested(v2("PUT", "/0/version")), V2Entries::Metadata),
            (v2("PUT", "/1/0/version"), V2Entries::Requests),
            (v2("DELETE", "/0/version"), V2Entries::Requests),
            (v2("QGET", ""), V2Entries::Requests),
            (v2("SYNC", ""), V2Entries::Requests),
            (nested(v2("PUT", "/1/key")), V2Entries::Requests),
            (vec![0xff; 3], V2Entries::Requests),
        ] {
            assert_eq!(scan(&[entry(1, payload.clone())], None, 1), Some(expected), "{payload:?}");
        }
    }

    #[test]
    fn entries_up_to_the_snapshot_do_not_count() {
        let log = [entry(1, v2("QGET", "")), entry(2, v2("PUT", "/0/version")), entry(3, v3_put(b"x"))];
        let with_snapshot = |index| scan(&[&log[..], &[snapshot(index)]].concat(), Some(index), 3);
        assert_eq!(scan(&log, None, 3), Some(V2Entries::Requests));
        assert_eq!(with_snapshot(1), Some(V2Entries::Metadata));
        assert_eq!(with_snapshot(2), Some(V2Entries::None));
    }

    #[test]
    fn a_membership_change_counts_only_after_the_first_batch() {
        let change = |index| framed(ENTRY_RECORD, Entry { kind: 1, term: 1, index, data: Vec::new() }.encode_to_vec());
        let large = |index| entry(index, V2Request { method: None, path: vec![0; FIRST_BATCH_BYTES] }.encode_to_vec());
        assert_eq!(scan(&[change(1), large(2)], None, 2), Some(V2Entries::None));
        assert_eq!(scan(&[large(1), change(2)], None, 2), Some(V2Entries::LateMembershipChange));
        let put = entry(1, v3_put(b"x"));
        assert_eq!(scan(&[put.clone(), snapshot(1), change(2)], Some(1), 2), Some(V2Entries::None));
        assert_eq!(scan(&[put, change(2), snapshot(1)], Some(1), 2), Some(V2Entries::LateMembershipChange));
    }

    #[test]
    fn an_incomplete_scan_proves_nothing() {
        let put = |index| entry(index, v3_put(b"x"));
        assert_eq!(scan(&[put(1), put(2), put(2), put(3)], None, 3), Some(V2Entries::None));
        assert_eq!(scan(&[put(1), put(2)], None, 3), None, "the log ends early");
        assert_eq!(scan(&[put(1), put(3)], None, 3), None, "an entry is missing");
        assert_eq!(scan(&[put(2), put(3)], None, 3), None, "the first file is missing");
        assert_eq!(scan(&[put(1), framed(0, vec![1])[..9].to_vec(), put(2)], None, 2), None, "a record is corrupt");
        assert_eq!(scan(&[put(1), put(2), put(3)], Some(2), 3), None, "the snapshot is not recorded");
    }
}
