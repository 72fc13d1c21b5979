//! Reads chosen keys and their leases, and writes keys that have not changed since.

use std::ops::Range;

use super::client::Client;
use super::error::EtcdError;
use super::pages::Pages;
use super::{pb, rpc};
use crate::units::{Bytes, Revision};

/// etcd's default limit of 128 operations covers a transaction and those in it.
const MAX_PUTS: usize = 64;
/// A third of etcd's default limit for a request.
const MAX_REQUEST_SIZE: usize = 512 * 1024;

#[derive(Clone, PartialEq, Eq)]
pub(crate) struct ConditionalPut {
    pub key: Vec<u8>,
    pub value: Vec<u8>,
    pub lease: i64,
    /// The key's last modification, or 0 if it must not exist.
    pub expected: i64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PutOutcome {
    Written,
    KeyChanged,
    LeaseGone,
}

impl ConditionalPut {
    /// Estimates the space that the put takes in etcd's database. A leaf holds two records at least, in whole pages.
    pub(crate) fn stored_size(&self) -> Bytes {
        const PAGE_SIZE: u64 = 4096;
        /// The record's position, its numbers and its entry in the leaf.
        const OVERHEAD: u64 = 64;
        let size = (self.key.len() + self.value.len()) as u64 + OVERHEAD;
        Bytes(if size < PAGE_SIZE / 4 { size * 4 / 3 } else { (2 * size).next_multiple_of(PAGE_SIZE) / 2 })
    }

    fn operation(&self) -> pb::RequestOp {
        use pb::request_op::Request;
        let compare = is_unchanged(&self.key, self.expected);
        let put = pb::PutRequest { key: self.key.clone(), value: self.value.clone(), lease: self.lease };
        let success = vec![pb::RequestOp { request: Some(Request::RequestPut(put)) }];
        pb::RequestOp { request: Some(Request::RequestTxn(pb::TxnRequest { compare: vec![compare], success })) }
    }
}

fn is_unchanged(key: &[u8], modified: i64) -> pb::Compare {
    pb::Compare {
        target: pb::compare::CompareTarget::Mod.into(),
        key: key.to_vec(),
        target_union: Some(pb::compare::TargetUnion::ModRevision(modified)),
    }
}

impl Client {
    /// Returns the wanted keys of a range, as of a revision that this member has.
    pub(crate) async fn keys_in(
        &self,
        Range { start, end }: Range<Vec<u8>>,
        revision: Revision,
        is_wanted: impl Fn(&[u8]) -> bool,
    ) -> Result<Vec<pb::KeyValue>, EtcdError> {
        let ends = [end];
        let mut pages = Pages::starting_at(self, start, &ends);
        let mut keys = Vec::new();
        while let Some(page) = pages.next(Some(revision)).await? {
            keys.extend(page.keys.into_iter().filter(|record| is_wanted(&record.key)));
            if page.range.end == ends[0] {
                break;
            }
        }
        Ok(keys)
    }

    /// Returns whether this member has compacted its history up to `revision`, or further. That revision can then still be
    /// read and watched, but some of its changes may be gone.
    pub(crate) async fn has_compacted(&self, revision: Revision) -> Result<bool, EtcdError> {
        let previous = Revision(revision.0.saturating_sub(1));
        match self.keys_in(vec![0]..vec![0, 0], previous, |_| false).await {
            Err(EtcdError::Compacted { .. }) => Ok(true),
            read => read.map(|_| false),
        }
    }

    /// Returns the first keys that begin with `dir` and a slash.
    pub(crate) async fn keys_below(&self, dir: &str, limit: i64) -> Result<Vec<pb::KeyValue>, EtcdError> {
        let key = format!("{dir}/").into_bytes();
        // The digit follows the slash in ASCII.
        let range_end = format!("{dir}0").into_bytes();
        let request = pb::RangeRequest { key, range_end, limit, ..Default::default() };
        Ok(self.range("Range (keys of clients)", request, self.deadline()).await?.kvs)
    }

    /// Returns the seconds that a lease was granted for, or `None` if it has expired or was revoked.
    pub(crate) async fn lease_ttl(&self, id: i64) -> Result<Option<i64>, EtcdError> {
        let response = self.call(rpc::LEASE_TIME_TO_LIVE, pb::LeaseTimeToLiveRequest { id }).await?;
        Ok(Some(response.granted_ttl).filter(|granted| *granted > 0))
    }

    /// Makes as many of the first puts as fit one request, and returns an outcome for each of those.
    pub(crate) async fn put_some(&self, puts: &[ConditionalPut]) -> Result<Vec<PutOutcome>, EtcdError> {
        let sizes = puts.iter().take(MAX_PUTS).scan(0, |size, put| {
            *size += 2 * put.key.len() + put.value.len();
            Some(*size)
        });
        let mut count = sizes.take_while(|size| *size <= MAX_REQUEST_SIZE).count().max(1).min(puts.len());
        loop {
            let (said, error) = match self.put_all(&puts[..count]).await {
                Err(ref error @ EtcdError::Refused { ref said, .. }) => (said.clone(), error.clone()),
                outcomes => return outcomes,
            };
            // These refuse the whole request, before any of it is applied.
            let is_lease_gone = said.contains("lease not found");
            let is_too_much =
                ["too many operations", "too large", "larger than max"].iter().any(|it| said.contains(it));
            match count {
                1 if is_lease_gone => return Ok(vec![PutOutcome::LeaseGone]),
                2.. if is_lease_gone || is_too_much => count /= 2,
                _ => return Err(error),
            }
        }
    }

    async fn put_all(&self, puts: &[ConditionalPut]) -> Result<Vec<PutOutcome>, EtcdError> {
        const CALL: &str = "Txn";
        let request =
            pb::TxnRequest { compare: Vec::new(), success: puts.iter().map(ConditionalPut::operation).collect() };
        let responses = self.call(rpc::TXN, request).await?.responses;
        if responses.len() != puts.len() {
            return Err(self.unexpected(CALL, "a response to each operation", responses.len().to_string()));
        }
        let is_written = |response: &pb::ResponseOp| response.response_txn.as_ref().is_some_and(|txn| txn.succeeded);
        Ok(responses
            .iter()
            .map(|it| if is_written(it) { PutOutcome::Written } else { PutOutcome::KeyChanged })
            .collect())
    }
}

impl Client {
    /// Returns whether any lease exists (3.3+).
    pub(crate) async fn has_leases(&self) -> Result<bool, EtcdError> {
        Ok(!self.call(rpc::LEASE_LEASES, ()).await?.leases.is_empty())
    }
}
