//! How the clocks of the hosts and of the controller differ.

use std::fmt;
use std::time::Duration;

use serde::Serialize;

use super::inventory::Inventory;
use crate::erased::Order as _;
use crate::units::{MemberName, Span, Timestamp};

/// A probe cannot measure much less than this on a slow host.
const MAX_SKEW_SECONDS: u64 = 60;

/// A clock that differs from that of most hosts by more than a minute.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ClockSkew {
    /// The member whose host has the clock, or null for the machine that runs quorate.
    pub member: Option<MemberName>,
    /// Negative if it is behind.
    pub seconds_ahead: i64,
}

impl Inventory {
    /// Returns what most hosts' clocks show when the controller's shows `now`.
    pub(crate) fn time_on_hosts(&self, now: Timestamp) -> Timestamp {
        let ahead = self.median_offset();
        let distance = Duration::from_secs(ahead.unsigned_abs());
        if ahead < 0 { now - distance } else { now + distance }
    }

    pub(crate) fn clock_skews(&self) -> Vec<ClockSkew> {
        let median = self.median_offset();
        let hosts = self.clock_offsets().map(|(name, ahead)| (Some(name.clone()), ahead));
        let all = [(None, 0)].into_iter().chain(hosts);
        let skews = all.map(|(member, ahead)| ClockSkew { member, seconds_ahead: ahead - median });
        skews.filter(|skew| skew.seconds_ahead.unsigned_abs() > MAX_SKEW_SECONDS).collect()
    }

    /// Returns by how many seconds each host is ahead of the controller.
    pub(crate) fn clock_offsets(&self) -> impl Iterator<Item = (&MemberName, i64)> {
        self.members.iter().filter_map(|view| Some((&view.name, view.host.known()?.vitals.clock_seconds_ahead?)))
    }

    /// The controller breaks a tie.
    fn median_offset(&self) -> i64 {
        let mut offsets: Vec<i64> = self.clock_offsets().map(|(_, ahead)| ahead).collect();
        if offsets.len().is_multiple_of(2) {
            offsets.push(0);
        }
        offsets.order();
        offsets[offsets.len() / 2]
    }
}

impl fmt::Display for ClockSkew {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let minutes = (self.seconds_ahead.unsigned_abs() + 30) / 60;
        let distance = Span::from(Duration::from_secs(minutes * 60));
        let direction = if self.seconds_ahead < 0 { "behind" } else { "ahead of" };
        match &self.member {
            Some(member) => write!(f, "the clock of {member} is {distance} {direction} the other hosts"),
            None => write!(f, "the clock of this machine is {distance} {direction} the hosts"),
        }
    }
}
