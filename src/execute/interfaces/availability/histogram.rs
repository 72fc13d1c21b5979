//! A latency histogram with bounded memory. Its quantiles are accurate to one sixteenth.

use std::collections::BTreeMap;
use std::time::Duration;

/// The number of buckets for each power of two. A quantile is too high by less than one part in this many.
const PARTS: u32 = 16;
const PARTS_BITS: u32 = PARTS.ilog2();

/// Longer latencies are clamped to this. No request has such a long timeout.
const MAX_US: u64 = 1 << 36;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Histogram {
    /// The count of each bucket. There are at most about 500 buckets.
    counts: BTreeMap<u32, u64>,
    total: u64,
}

impl Histogram {
    pub fn add(&mut self, took: Duration) {
        let us = u64::try_from(took.as_micros()).unwrap_or(u64::MAX).min(MAX_US);
        *self.counts.entry(bucket(us)).or_default() += 1;
        self.total += 1;
    }

    /// Returns the given percentile, rounded up to the end of its bucket, or `None` if the histogram is empty.
    pub fn quantile(&self, percent: u64) -> Option<Duration> {
        let wanted = self.total.saturating_mul(percent).div_ceil(100).max(1);
        let mut cumulative = 0;
        self.counts.iter().find_map(|(bucket, count)| {
            cumulative += count;
            (cumulative >= wanted).then(|| Duration::from_micros(end_of(*bucket)))
        })
    }
}

/// Returns the bucket of a latency. Each value below [`PARTS`] microseconds has its own bucket. Above that, each power
/// of two has [`PARTS`] buckets.
fn bucket(us: u64) -> u32 {
    match us.checked_ilog2() {
        Some(power) if power >= PARTS_BITS => {
            let part = u32::try_from(us >> (power - PARTS_BITS)).unwrap_or(u32::MAX) - PARTS;
            (power - PARTS_BITS + 1) * PARTS + part
        }
        // The value is below 16, so it fits.
        _ => u32::try_from(us).unwrap_or(0),
    }
}

/// Returns the largest latency in a bucket.
fn end_of(bucket: u32) -> u64 {
    match (bucket / PARTS).checked_sub(1) {
        None => u64::from(bucket),
        Some(shift) => (u64::from(PARTS + bucket % PARTS + 1) << shift) - 1,
    }
}
