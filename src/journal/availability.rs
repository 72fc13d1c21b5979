//! What clients experienced during a run, as the journal records it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::spec::model::Probe;
use crate::units::MemberName;

/// The availability that clients observed during one step or a whole run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Answers {
    /// The kind of request that was sent.
    pub probe: Probe,
    /// Results across all members. The stall is the longest period in which no member responded.
    pub cluster: Measured,
    /// Results for each member. The stall is the longest period in which that member did not respond.
    pub members: BTreeMap<MemberName, Measured>,
    /// The timeline of responses. Only present for a whole run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub strip: Option<Strip>,
}

/// Statistics for a series of probe requests.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Measured {
    pub tries: u64,
    /// The number of failed requests, from all causes.
    pub errors: u64,
    pub causes: Causes,
    /// The median response time.
    pub p50_ms: Option<u64>,
    pub p99_ms: Option<u64>,
    /// The longest stall.
    pub stall_ms: u64,
    /// The start of the longest stall, relative to the start of the run. Null if there was no stall.
    pub stalled_at_ms: Option<u64>,
}

/// Failed requests, by cause.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Causes {
    /// The connection was refused or broke.
    pub unreachable: u64,
    /// The request timed out.
    pub late: u64,
    /// etcd returned an error.
    pub refused: u64,
}

/// A timeline of responses for each member, with one character per `cell_ms` since the start of the run. Each cell
/// shows its worst result: `.` responded, `o` took 100 ms or more, `O` took 500 ms or more, `x` did not respond, `-`
/// not probed, `?` unknown because the controller could not measure.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Strip {
    pub cell_ms: u64,
    pub members: BTreeMap<MemberName, String>,
}

impl Strip {
    pub(crate) const UNKNOWN: char = '?';

    /// Returns for how long nothing is known about most members.
    pub(crate) fn unknown_ms(&self) -> u64 {
        let mut counts: Vec<usize> = Vec::new();
        for letters in self.members.values() {
            counts.resize(counts.len().max(letters.len()), 0);
            for (index, _) in letters.match_indices(Self::UNKNOWN) {
                counts[index] += 1;
            }
        }
        let cells = counts.into_iter().filter(|count| count * 2 > self.members.len()).count();
        self.cell_ms.saturating_mul(cells as u64)
    }
}
