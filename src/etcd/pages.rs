//! Reads the v3 key space page by page, in bounded key ranges.

use std::time::Duration;

use super::client::Client;
use super::error::EtcdError;
use super::key_ranges::{KeyRange, PageBounds, RangeCursor};
use super::pb;
use super::v3::NO_END;
use crate::units::{Bytes, Revision};

/// The maximum size of a page. A single key with its value cannot be larger (etcd's own limit is 1.5 MB by default).
pub(super) const PAGE_LIMIT: Bytes = Bytes::mebi(16);
/// The target size of a page: large enough that the round trip does not matter, and small enough for memory.
const TARGET_PAGE_SIZE: Bytes = Bytes::mebi(1);
/// The first page is small, because the size of the values is not known yet.
const FIRST_PAGE_KEYS: u64 = 16;
/// The maximum number of keys in a page, however small they are. Up to 3.1, etcd blocks writes while it reads a page.
const MAX_PAGE_KEYS: u64 = 2_000;

/// The slowest connection that a page's timeout allows for, in bytes per second. The timeout covers twice the target
/// page size.
const MIN_BYTES_PER_SECOND: u64 = 32 * 1024;
/// The extra time for a page, in addition to the normal request timeout.
const PAGE_TIME: Duration = Duration::from_secs(2 * TARGET_PAGE_SIZE.0 / MIN_BYTES_PER_SECOND);

const CALL: &str = "Range (digest)";

/// All keys of one range at one revision.
pub(super) struct Page {
    pub keys: Vec<pb::KeyValue>,
    pub range: KeyRange,
    pub revision: Revision,
}

/// A position in one member's key space. The ranges of consecutive pages touch, and together cover every key.
#[derive(Clone)]
pub(super) struct Pages<'a> {
    client: &'a Client,
    cursor: RangeCursor<'a>,
    limit: u64,
}

impl<'a> Pages<'a> {
    /// `splits` are keys in ascending order at which to end ranges, if any are known.
    pub(super) fn new(client: &'a Client, splits: &'a [Vec<u8>]) -> Self {
        Self { client, cursor: RangeCursor::new(splits), limit: FIRST_PAGE_KEYS }
    }

    pub(super) fn starting_at(client: &'a Client, start: Vec<u8>, splits: &'a [Vec<u8>]) -> Self {
        Self { client, cursor: RangeCursor::starting_at(start, splits), limit: FIRST_PAGE_KEYS }
    }

    /// Returns the next page at `revision`, or at the member's newest revision. A page may be empty. An error does not
    /// move the position.
    pub(super) async fn next(&mut self, revision: Option<Revision>) -> Result<Option<Page>, EtcdError> {
        let Some(mut range) = self.cursor.range().cloned() else { return Ok(None) };
        let response = loop {
            match self.client.read_range(&range, revision, self.limit).await {
                Err(error) if self.limit > 1 && needs_smaller_page(&error) => self.limit = (self.limit / 8).max(1),
                response => break response?,
            }
        };
        let revision = match revision {
            Some(revision) => revision,
            None => self.client.revision(CALL, self.client.header(CALL, response.header)?.revision)?,
        };
        let keys = response.kvs;
        if !keys.is_empty() {
            let bytes: usize = keys.iter().map(|kv| kv.key.len() + kv.value.len() + 32).sum();
            self.limit = next_limit(keys.len() as u64, bytes as u64);
        }
        self.cursor.advance(&PageBounds {
            keys: keys.first().zip(keys.last()).map(|(first, last)| (first.key.as_slice(), last.key.as_slice())),
            more: response.more,
            pages_in_range: u64::try_from(response.count).unwrap_or(0) / self.limit,
        });
        if let Some(next) = self.cursor.range() {
            range.end.clone_from(&next.start);
        }
        Ok(Some(Page { keys, range, revision }))
    }
}

impl Client {
    /// Reads the first `limit` keys of a range from this member's own store.
    pub(super) async fn read_range(
        &self,
        range: &KeyRange,
        revision: Option<Revision>,
        limit: u64,
    ) -> Result<pb::RangeResponse, EtcdError> {
        // etcd treats revision 0 as the newest.
        let revision = revision.unwrap_or(Revision(0));
        let request = pb::RangeRequest {
            key: range.start.clone(),
            range_end: range.end.clone(),
            limit: i64::try_from(limit).unwrap_or(i64::MAX),
            revision: self.signed(CALL, revision)?,
            serializable: true,
            ..pb::RangeRequest::default()
        };
        let response = self.range(CALL, request, self.inner.endpoint.deadline + PAGE_TIME).await;
        let response = response.map_err(|error| error.for_revision(revision))?;
        // Keys outside the range would make the caller loop forever.
        let is_inside = |kv: &pb::KeyValue| kv.key >= range.start && (range.end == NO_END || kv.key < range.end);
        if !response.kvs.iter().all(is_inside) {
            return Err(self.unexpected(CALL, "keys in the requested range", "a key outside it".to_owned()));
        }
        Ok(response)
    }
}

/// Whether the page was too large for the client, or for a slow connection.
fn needs_smaller_page(error: &EtcdError) -> bool {
    match error {
        EtcdError::Refused { said: message, .. } => {
            message.contains("message length too large") || message.contains("larger than max")
        }
        other => matches!(other, EtcdError::Deadline { .. }),
    }
}

/// Returns how many keys the next page should have, after one of `keys` keys and `bytes` bytes.
fn next_limit(keys: u64, bytes: u64) -> u64 {
    let average = (bytes / keys.max(1)).max(1);
    (TARGET_PAGE_SIZE.0 / average).clamp(1, MAX_PAGE_KEYS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_limit_follows_the_value_size() {
        assert_eq!(next_limit(256, 256 * 100), MAX_PAGE_KEYS);
        assert_eq!(next_limit(1, PAGE_LIMIT.0), 1);
        assert_eq!(next_limit(0, 0), MAX_PAGE_KEYS);
        assert!((200..=300).contains(&next_limit(10, 10 * 4096)));
    }
}
