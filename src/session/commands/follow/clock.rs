//! Notices that the wall clock has jumped. The times in one timeline must come from one steady clock.

use std::time::Duration;

use crate::clock::since_boot;
use crate::units::Timestamp;

/// NTP adjusts both clocks alike, unless it steps the wall clock.
const MAX_STEP: Duration = Duration::from_secs(1);

/// The wall clock, for as long as it advances with the time since boot. That includes the time in which the machine sleeps.
#[derive(Clone, Copy)]
pub(super) struct SteadyClock {
    booted_at: Timestamp,
}

impl SteadyClock {
    pub fn start() -> Self {
        Self { booted_at: Timestamp::now() - since_boot() }
    }

    /// Returns `None` if the wall clock has jumped since the start.
    pub fn now(self) -> Option<Timestamp> {
        // The process may be paused between two readings.
        let earliest = self.booted_at + since_boot() - MAX_STEP;
        let now = Timestamp::now();
        let latest = self.booted_at + since_boot() + MAX_STEP;
        (earliest..=latest).contains(&now).then_some(now)
    }
}
