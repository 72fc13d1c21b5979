//! A histogram of durations, as Prometheus clients keep it.

use std::time::Duration;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Histogram {
    /// Each upper bound, in ascending order, with the number of samples up to it. The last bucket has no bound.
    cumulative: Vec<(Option<Duration>, u64)>,
}

impl Histogram {
    /// A real histogram has about 16.
    const MAX_BUCKETS: usize = 64;

    /// Adds the next bucket. `count` includes the samples of all earlier ones.
    pub fn add_bucket(&mut self, bound: Option<Duration>, count: u64) {
        if self.cumulative.len() < Self::MAX_BUCKETS {
            self.cumulative.push((bound, count.max(self.count())));
        }
    }

    pub fn count(&self) -> u64 {
        self.cumulative.last().map_or(0, |(_, count)| *count)
    }

    /// Each upper bound with the samples of its own bucket.
    pub fn buckets(&self) -> impl Iterator<Item = (Option<Duration>, u64)> {
        let before = std::iter::once(0).chain(self.cumulative.iter().map(|(_, count)| *count));
        self.cumulative.iter().zip(before).map(|((bound, count), before)| (*bound, count - before))
    }

    /// The samples that were added after `earlier`.
    pub fn since(&self, earlier: &Self) -> Self {
        let mut added = Self::default();
        for (index, (bound, count)) in self.cumulative.iter().enumerate() {
            added.add_bucket(*bound, count.saturating_sub(earlier.cumulative.get(index).map_or(0, |(_, it)| *it)));
        }
        added
    }

    /// Interpolates within a bucket, as Prometheus does. Beyond the last bound, returns that bound.
    pub fn quantile(&self, share: f64) -> Option<Duration> {
        let mut rank = share * self.count() as f64;
        let mut lower = Duration::ZERO;
        for (bound, count) in self.buckets() {
            let upper = bound.unwrap_or(lower);
            if count > 0 && rank <= count as f64 {
                return Some(lower + upper.saturating_sub(lower).mul_f64(rank / count as f64));
            }
            rank -= count as f64;
            lower = upper;
        }
        None
    }

    /// The number of samples that are certainly longer than `limit`.
    pub fn count_above(&self, limit: Duration) -> u64 {
        let up_to = self.cumulative.iter().find(|(bound, _)| bound.is_none_or(|bound| bound >= limit));
        self.count() - up_to.map_or(0, |(_, count)| *count)
    }

    /// Sorts samples into etcd's buckets for disk latency.
    #[cfg(test)]
    pub fn of(samples: &[(u64, u64)]) -> Self {
        let mut histogram = Self::default();
        for bound in (0..14).map(|power| Some(1 << power)).chain([None]) {
            let below = samples.iter().filter(|(ms, _)| bound.is_none_or(|bound| *ms <= bound));
            histogram.add_bucket(bound.map(Duration::from_millis), below.map(|(_, count)| count).sum());
        }
        histogram
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_and_differences() {
        let before = Histogram::of(&[(1, 900)]);
        let after = Histogram::of(&[(1, 900), (12, 100)]);
        assert_eq!(after.quantile(0.95), Some(Duration::from_millis(12)));
        assert_eq!(after.since(&before), Histogram::of(&[(12, 100)]));
        assert_eq!(after.count_above(Duration::from_millis(8)), 100);
        assert_eq!(after.count_above(Duration::from_millis(10)), 0);
        assert_eq!(before.since(&after).quantile(0.99), None);
        assert_eq!(Histogram::of(&[(60_000, 1)]).quantile(0.99), Some(Duration::from_millis(8192)));
    }
}
