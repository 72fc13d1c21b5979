//! The fuzz target for segments, and its seeds.

use std::collections::BTreeMap;

use prost::Message as _;

use super::block::{self, Header, Payload};
use super::catalog::{Extent, TimelineId};
use crate::backup::formats::identities::Identities;
use crate::etcd::{KeyChange, Record, Transaction};
use crate::units::{ClusterId, Revision, Timestamp};

pub(super) const TIMELINE: TimelineId = TimelineId { number: 1, cluster_id: ClusterId(7), nonce: 0 };
const EXTENT: Extent = Extent {
    after: Revision(1),
    last: Revision(3),
    until: Timestamp::from_utc(jiff::civil::datetime(1970, 1, 1, 0, 0, 0, 9_000_000)),
};

/// Puts one key.
pub(super) fn transaction(revision: u64, at: u64) -> Transaction {
    let mod_revision = revision.cast_signed();
    let record =
        Record { key: b"key".to_vec(), value: revision.to_string().into_bytes(), mod_revision, ..Record::default() };
    Transaction { revision, at, changes: vec![KeyChange { is_deletion: false, record }], not_before: 0 }
}

fn sealed(payload: &[u8]) -> Vec<u8> {
    let header = Header { timeline: TIMELINE.to_string(), after: 1, last: 3, until: 9, ..Header::default() };
    block::encode(header, payload, &[], None).unwrap()
}

/// Reads a segment, or with `is_payload` the block around a payload. Whatever is accepted has exactly its revisions.
pub(crate) fn read_segment(bytes: &[u8], is_payload: bool) {
    let segment = if is_payload { sealed(bytes) } else { bytes.to_vec() };
    let payloads = block::split(&segment, TIMELINE, EXTENT).map(|block| block?.payload(&Identities::default()));
    if let Ok(payloads) = payloads.collect::<Result<Vec<_>, _>>() {
        let transactions = payloads.into_iter().flat_map(|payload| payload.transactions);
        assert!(
            transactions
                .map(|transaction| transaction.revision)
                .collect::<std::collections::BTreeSet<_>>()
                .into_iter()
                .eq([2, 3])
        );
    }
}

/// A valid segment, and its payload.
#[cfg_attr(not(test), expect(dead_code))]
pub(crate) fn seeds() -> [Vec<u8>; 2] {
    let transactions = vec![transaction(2, 1), transaction(3, 2)];
    let payload = Payload { transactions, ttls: BTreeMap::from([(1, 60)]), ..Payload::default() }.encode_to_vec();
    [sealed(&payload), payload]
}
