//! What clients experienced during a run, as the journal records it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::spec::model::Probe;
use crate::units::MemberName;

/// How clients were served, during one step or all of a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Answers {
    /// What was asked.
    pub probe: Probe,
    /// Through all members together; its stall is the longest time in which no member answered.
    pub cluster: Measured,
    /// Through each; its stall is the longest time in which this member did not answer.
    pub members: BTreeMap<MemberName, Measured>,
    /// Of the whole run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub strip: Option<Strip>,
}

/// Figures of many tries.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Measured {
    pub tries: u64,
    /// How many of them were not answered; all causes together.
    pub errors: u64,
    pub causes: Causes,
    /// Half of the answers took no longer than this.
    pub p50_ms: Option<u64>,
    pub p99_ms: Option<u64>,
    /// The longest stall.
    pub stall_ms: u64,
    /// When it began, since the run did; null where there was no stall.
    pub stalled_at_ms: Option<u64>,
}

/// Why tries were not answered.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Causes {
    /// Nothing listens, or the connection broke.
    pub unreachable: u64,
    /// No answer in time.
    pub late: u64,
    /// etcd answered with an error.
    pub refused: u64,
}

/// Answers over time, by member: one letter for each span of `cell_ms`, from the begin of the run on. The worst of the span
/// counts: `.` answered, `o` after 100 ms or more, `O` after 500 ms or more, `x` not answered, `-` not asked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Strip {
    pub cell_ms: u64,
    pub members: BTreeMap<MemberName, String>,
}
