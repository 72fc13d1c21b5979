//! Chooses the key ranges for reading a whole key space page by page.
//!
//! etcd walks its index from the start of a range to the end, whatever the limit, because it reports the number of keys
//! in the range. Paging with an open range end is therefore quadratic, and up to 3.1 every walk blocks writes.
//!
//! If a snapshot of the key space is available, a sample of its keys splits it into ranges of about a page, and etcd
//! walks each key about once.
//!
//! Otherwise the cursor treats keys as bit strings and ends each range where a bit prefix of its start ends. It
//! lengthens the prefix when a range holds many pages, and shortens it when a range is exhausted. Consecutive ranges
//! always touch, so a poor choice costs time but never skips a key.

use std::collections::BTreeSet;

use super::v3::{FIRST_KEY, NO_END};

/// A range that holds more pages than this is narrowed.
const MAX_PAGES_IN_RANGE: u64 = 4;

/// The keys from `start` up to, but not including, `end`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct KeyRange {
    pub start: Vec<u8>,
    /// [`NO_END`] for an open range.
    pub end: Vec<u8>,
}

/// What the cursor needs to know about a page.
pub(super) struct PageBounds<'a> {
    /// The first and the last key, unless the page is empty.
    pub keys: Option<(&'a [u8], &'a [u8])>,
    /// Whether the range holds keys after this page.
    pub more: bool,
    /// An estimate of how many pages the range holds.
    pub pages_in_range: u64,
}

#[derive(Debug, Clone)]
pub(super) struct RangeCursor<'a> {
    /// Keys in ascending order at which ranges end. Empty if none are known.
    splits: &'a [Vec<u8>],
    /// `None` after the last page.
    range: Option<KeyRange>,
    last_key: Option<Vec<u8>>,
    /// Prefix lengths at which keys have diverged. Widening stops at each, because the next keys are likely found there.
    forks: BTreeSet<usize>,
    /// How many extra bits the next widening drops. Doubles with every empty range, to cross a long shared prefix quickly.
    stride: usize,
}

impl<'a> RangeCursor<'a> {
    pub(super) fn new(splits: &'a [Vec<u8>]) -> Self {
        Self::starting_at(FIRST_KEY.to_vec(), splits)
    }

    pub(super) fn starting_at(start: Vec<u8>, splits: &'a [Vec<u8>]) -> Self {
        let range = Some(up_to_next_split(start, splits));
        Self { splits, range, last_key: None, forks: BTreeSet::new(), stride: 0 }
    }

    /// Returns the range to request next, or `None` when all keys have been read.
    pub(super) fn range(&self) -> Option<&KeyRange> {
        self.range.as_ref()
    }

    /// Moves past a page of the current range.
    pub(super) fn advance(&mut self, page: &PageBounds<'_>) {
        let Some(KeyRange { end, .. }) = self.range.take() else { return };
        let Some((first, last)) = page.keys else {
            self.stride = self.stride.saturating_mul(2).max(1);
            self.range = self.range_after(end);
            return;
        };
        let from_previous = self.last_key.replace(last.to_vec()).map(|previous| shared_bits(&previous, first));
        let within = (first != last).then(|| shared_bits(first, last));
        self.forks.extend(from_previous.into_iter().chain(within));
        self.stride = 0;
        if !page.more {
            self.range = self.range_after(end);
            return;
        }
        let narrower = if page.pages_in_range > MAX_PAGES_IN_RANGE {
            within
                .or(from_previous)
                .and_then(|bits| prefix_end(last, bits))
                .filter(|narrower| end == NO_END || *narrower < end)
        } else {
            None
        };
        self.range = Some(KeyRange { start: [last, &[0]].concat(), end: narrower.unwrap_or(end) });
    }

    /// Returns the range that starts at the end of an exhausted one.
    fn range_after(&self, start: Vec<u8>) -> Option<KeyRange> {
        if start == NO_END {
            return None;
        }
        if !self.splits.is_empty() {
            return Some(up_to_next_split(start, self.splits));
        }
        // An end is a prefix whose last bit is set. Without that bit it covers the exhausted range and its sibling.
        let parent =
            (start.len() * 8).saturating_sub(start.last().map_or(0, |byte| byte.trailing_zeros() as usize) + 1);
        let fork = self.forks.range(..=parent).next_back().copied().unwrap_or(0);
        let bits = parent.saturating_sub(self.stride).max(fork);
        let end = prefix_end(&start, bits).unwrap_or_else(|| NO_END.to_vec());
        Some(KeyRange { start, end })
    }
}

fn up_to_next_split(start: Vec<u8>, splits: &[Vec<u8>]) -> KeyRange {
    let end = splits.get(splits.partition_point(|split| *split <= start)).map_or(NO_END, Vec::as_slice).to_vec();
    KeyRange { start, end }
}

/// Returns the length in bits of the longest common prefix.
fn shared_bits(one: &[u8], other: &[u8]) -> usize {
    let bytes = one.iter().zip(other).take_while(|(one, other)| one == other).count();
    let bits = one.get(bytes).zip(other.get(bytes)).map_or(0, |(one, other)| (one ^ other).leading_zeros());
    bytes * 8 + bits as usize
}

/// Returns the smallest key above all that share the first `bits` bits of `key`, if there is one.
fn prefix_end(key: &[u8], bits: usize) -> Option<Vec<u8>> {
    let mask = |bit: usize| 0x80u8 >> (bit % 8);
    let last_zero = (0..bits.min(key.len() * 8)).rev().find(|&bit| key[bit / 8] & mask(bit) == 0)?;
    let mut end = key[..=last_zero / 8].to_vec();
    end[last_zero / 8] = (end[last_zero / 8] | mask(last_zero)) & !(mask(last_zero) - 1);
    Some(end)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[derive(Debug, Default)]
    struct Cost {
        requests: usize,
        /// Index entries that etcd visits.
        walked: usize,
    }

    /// Reads `keys` from a model of etcd's Range call, and asserts that each comes once, in order.
    fn read_all(keys: impl IntoIterator<Item = Vec<u8>>, limit: usize, splits: &[Vec<u8>]) -> Cost {
        let keys: Vec<Vec<u8>> = keys.into_iter().collect::<BTreeSet<_>>().into_iter().collect();
        let mut cursor = RangeCursor::new(splits);
        let mut cost = Cost::default();
        let mut read = 0;
        while let Some(KeyRange { start, end }) = cursor.range() {
            let from = keys.partition_point(|key| key < start);
            let to = keys.partition_point(|key| end == NO_END || key < end);
            assert_eq!(from, read, "the range starts at the first unread key");
            let page = &keys[from..to.min(from + limit)];
            read += page.len();
            cost.requests += 1;
            cost.walked += to - from;
            cursor.advance(&PageBounds {
                keys: page.first().zip(page.last()).map(|(first, last)| (first.as_slice(), last.as_slice())),
                more: read < to,
                pages_in_range: ((to - from) / limit) as u64,
            });
        }
        assert_eq!(read, keys.len());
        cost
    }

    fn scrambled(number: u64) -> u64 {
        number.wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(29).wrapping_mul(0xbf58_476d_1ce4_e5b9)
    }

    #[test]
    fn common_key_layouts_are_read_in_near_linear_time() {
        const KEYS: u64 = 50_000;
        const LIMIT: usize = 50;
        type Layout = fn(u64) -> Vec<u8>;
        let layouts: [(&str, Layout); 6] = [
            ("padded", |n| format!("key/{n:08}").into()),
            ("unpadded", |n| format!("key/{n}").into()),
            ("hexadecimal", |n| format!("/sessions/{:016x}", scrambled(n)).into()),
            ("binary", |n| scrambled(n).to_be_bytes().into()),
            ("tenants", |n| format!("/tenant-{}/a/long/path/that/all/keys/share/{n}", n / 400).into()),
            ("kubernetes", |n| {
                let kind = ["configmaps", "events", "pods", "secrets"][(n % 4) as usize];
                format!("/registry/{kind}/team-{}/app-{}-7d9f8c6b5-{:x}", n % 13, n % 7, scrambled(n) >> 40).into()
            }),
        ];
        for (name, layout) in layouts {
            let cost = read_all((0..KEYS).map(layout), LIMIT, &[]);
            // With an open range end, each of the 1,000 pages would walk half the keys on average: 500 times KEYS.
            assert!(cost.walked <= 12 * KEYS as usize, "{name}: {cost:?}");
            assert!(cost.requests <= 5 * KEYS as usize / LIMIT, "{name}: {cost:?}");

            let sample: BTreeSet<_> = (0..KEYS).filter(|&n| (scrambled(n) >> 32) % 25 == 7).map(layout).collect();
            let cost = read_all((0..KEYS).map(layout), LIMIT, &Vec::from_iter(sample));
            assert!(cost.walked <= 2 * KEYS as usize, "{name} with splits: {cost:?}");
        }
    }

    #[test]
    fn a_key_space_of_one_page_takes_one_request() {
        assert_eq!(read_all([], 10, &[]).requests, 1);
        assert_eq!(read_all((1..=10).map(|byte| vec![byte]), 10, &[]).requests, 1);
    }

    proptest! {
        #[test]
        fn every_key_is_read_once(
            keys in prop::collection::vec(
                prop::collection::vec(prop::sample::select(vec![0u8, 1, b'a', b'b', 0x7f, 0x80, 0xfe, 0xff]), 1..6),
                0..200,
            ),
            limit in 1usize..6,
            splits in prop::collection::btree_set(prop::collection::vec(any::<u8>(), 0..3), 0..3),
        ) {
            read_all(keys, limit, &Vec::from_iter(splits));
        }
    }
}
