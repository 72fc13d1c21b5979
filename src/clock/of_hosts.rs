//! The time on the hosts, by which members accept or reject certificates.

use std::time::Duration;

use super::since_boot;
use crate::units::Timestamp;

/// A host's clock. It runs on from one reading, whatever happens to the controller's wall clock afterwards. Without a
/// reading, it is that wall clock.
#[derive(Debug, Clone, Copy, Default)]
pub struct HostClock {
    reading: Option<Reading>,
    /// For the clock of several hosts, how far the slowest is behind it.
    lag: Duration,
}

#[derive(Debug, Clone, Copy)]
struct Reading {
    time: Timestamp,
    /// The controller's uptime at that moment.
    at: Duration,
}

impl HostClock {
    /// `reported` is the whole second that the host has read at some point since the uptime `asked_at`.
    pub(crate) fn from_reading(reported: Timestamp, asked_at: Duration) -> Self {
        let at = since_boot();
        // The controller's clock is the more exact one, as long as it agrees with the reading.
        let latest = reported + (at.saturating_sub(asked_at) + Duration::from_secs(1));
        Self { reading: Some(Reading { time: Timestamp::now().clamp(reported, latest), at }), lag: Duration::ZERO }
    }

    /// Returns the median, which one wrong host cannot move far. The controller breaks a tie.
    pub(crate) fn of_cluster(hosts: impl IntoIterator<Item = Self>) -> Self {
        let mut clocks: Vec<Self> = hosts.into_iter().filter(|clock| clock.reading.is_some()).collect();
        let slowest = clocks.iter().map(|clock| clock.now()).min();
        if clocks.len().is_multiple_of(2) {
            clocks.push(Self::default());
        }
        clocks.sort_by_cached_key(|clock| clock.now());
        let median = clocks[clocks.len() / 2];
        Self { lag: slowest.map(|slowest| median.now().since(slowest)).unwrap_or_default(), ..median }
    }

    pub(crate) fn now(self) -> Timestamp {
        match self.reading {
            Some(Reading { time, at }) => time + since_boot().saturating_sub(at),
            None => Timestamp::now(),
        }
    }

    pub(crate) fn lag(self) -> Duration {
        self.lag
    }

    /// Returns by how many whole seconds it is ahead of the controller's clock, if it was read.
    pub(crate) fn seconds_ahead(self) -> Option<i64> {
        self.reading?;
        let host = self.now();
        let controller = Timestamp::now();
        let seconds = |duration: Duration| i64::try_from(duration.as_secs()).unwrap_or(i64::MAX);
        Some(seconds(host.since(controller)) - seconds(controller.since(host)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: i64 = 3600;

    fn ahead_by(seconds: i64) -> HostClock {
        HostClock::from_reading(Timestamp::from_unix_seconds(Timestamp::now().unix_seconds() + seconds), since_boot())
    }

    fn hours_ahead(clock: HostClock) -> i64 {
        (clock.now().unix_seconds() - Timestamp::now().unix_seconds() + HOUR / 2).div_euclid(HOUR)
    }

    #[test]
    fn one_wrong_host_does_not_move_the_time_of_the_cluster() {
        let cluster = |hours: &[i64]| HostClock::of_cluster(hours.iter().map(|hours| ahead_by(hours * HOUR)));
        assert_eq!(hours_ahead(cluster(&[])), 0);
        assert_eq!(hours_ahead(cluster(&[-2])), -2);
        assert_eq!(hours_ahead(cluster(&[0, 900])), 0);
        assert_eq!(hours_ahead(cluster(&[-2, -2, 900])), -2);
        assert_eq!((cluster(&[-5, 1, 1]).lag().as_secs() + 1800) / 3600, 6);
    }
}
