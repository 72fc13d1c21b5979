//! What `quorate maintain` may do, and when.

use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};

use crate::units::{Bytes, Timestamp};

/// The `maintenance` block.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Maintenance {
    pub window: Option<Window>,
    pub defrag: Option<DefragThreshold>,
    pub renew_certificates: bool,
    pub reboot_if_required: bool,
    pub replace_damaged: bool,
}

/// A member is defragmented once its database file reaches both limits.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct DefragThreshold {
    pub free_percent: u8,
    pub min_gain: Bytes,
}

impl DefragThreshold {
    pub fn is_reached(&self, size: Bytes, in_use: Bytes) -> bool {
        let free = size.0.saturating_sub(in_use.0);
        free >= self.min_gain.0 && free.saturating_mul(100) >= size.0.saturating_mul(self.free_percent.into())
    }
}

/// The times at which maintenance may start on a member, by the wall clock of one time zone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Window {
    /// The days on which it opens. Monday is 0.
    pub days: Vec<i8>,
    /// Seconds after midnight.
    pub from: i32,
    /// Seconds after midnight. Unless it is later than `from`, the window closes on the next day.
    pub to: i32,
    /// A name in the IANA time zone database.
    pub zone: String,
}

impl Window {
    pub fn is_open(&self, now: Timestamp) -> bool {
        let (Ok(zone), Ok(instant)) = (TimeZone::get(&self.zone), jiff::Timestamp::from_second(now.unix_seconds()))
        else {
            return false;
        };
        let local = zone.to_datetime(instant);
        let second = seconds_after_midnight(local.time());
        let opened_today = self.days.contains(&local.weekday().to_monday_zero_offset()) && second >= self.from;
        if self.from < self.to {
            return opened_today && second < self.to;
        }
        let opened_yesterday = self.days.contains(&local.weekday().previous().to_monday_zero_offset());
        opened_today || (opened_yesterday && second < self.to)
    }

    /// Returns the first minute from `start` on at which it is open, if there is one within two weeks.
    pub fn next_open(&self, start: Timestamp) -> Option<Timestamp> {
        const MINUTES: u64 = 15 * 24 * 60;
        (0..MINUTES).map(|minute| start + std::time::Duration::from_mins(minute)).find(|time| self.is_open(*time))
    }
}

pub(super) fn seconds_after_midnight(time: jiff::civil::Time) -> i32 {
    i32::from(time.hour()) * 3600 + i32::from(time.minute()) * 60 + i32::from(time.second())
}

#[cfg(test)]
mod tests {
    use crate::units::timestamp::time;

    use super::*;

    const SATURDAY: i8 = 5;
    const SUNDAY: i8 = 6;

    fn in_berlin(day: i8, from_hour: i32, to_hour: i32) -> Window {
        Window { days: vec![day], from: from_hour * 3600, to: to_hour * 3600, zone: "Europe/Berlin".to_owned() }
    }

    /// Checks every minute of the three days before and after the opening.
    fn assert_open_only(window: &Window, opens: Timestamp, hours: i64) {
        for minute in -3 * 1440..3 * 1440 {
            let now = Timestamp::from_unix_seconds(opens.unix_seconds() + minute * 60);
            assert_eq!(window.is_open(now), (0..hours * 60).contains(&minute), "{now}");
        }
    }

    #[test]
    fn a_window_past_midnight_belongs_to_the_day_on_which_it_opens() {
        assert_open_only(&in_berlin(SUNDAY, 22, 2), time("2026-01-11T21:00:00Z"), 4);
        assert_open_only(&in_berlin(SATURDAY, 22, 0), time("2026-01-10T21:00:00Z"), 2);
        assert_open_only(&in_berlin(SATURDAY, 0, 0), time("2026-01-09T23:00:00Z"), 24);
    }

    #[test]
    fn the_window_is_shorter_when_the_clocks_go_forward() {
        assert_open_only(&in_berlin(SUNDAY, 1, 5), time("2026-03-29T00:00:00Z"), 3);
        assert_open_only(&in_berlin(SUNDAY, 2, 4), time("2026-03-29T01:00:00Z"), 1);
        assert_open_only(&in_berlin(SUNDAY, 2, 3), time("2026-03-29T01:00:00Z"), 0);
    }

    #[test]
    fn the_window_is_longer_when_the_clocks_go_back() {
        assert_open_only(&in_berlin(SUNDAY, 1, 5), time("2026-10-24T23:00:00Z"), 5);
        assert_open_only(&in_berlin(SATURDAY, 23, 3), time("2026-10-24T21:00:00Z"), 5);
    }

    #[test]
    fn a_defragmentation_needs_both_the_share_and_the_gain() {
        let threshold = DefragThreshold { free_percent: 45, min_gain: Bytes(100) };
        assert!(threshold.is_reached(Bytes(1000), Bytes(550)));
        assert!(!threshold.is_reached(Bytes(1000), Bytes(551)));
        assert!(!threshold.is_reached(Bytes(100), Bytes(1)));
    }
}
