//! The events that the driver emits. The view renders them for a terminal, as plain lines or as JSON. Nothing else
//! prints.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::clock::millis;
use crate::journal::Line;
use crate::plan::model::StepId;
use crate::units::{Bytes, Fix, MemberName, Problem};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum Event {
    /// A journal entry was written.
    Journal(Line),
    /// The run is waiting for gates that do not pass yet, or for a member. For any other slow operation, `for_what` is empty
    /// and `bound_ms` is 0.
    Waiting {
        step: StepId,
        for_what: Vec<String>,
        waited_ms: u64,
        bound_ms: u64,
        /// All gates pass, and only the soak time is left.
        #[serde(skip)]
        soaking: bool,
    },
    /// A transfer or another slow operation is in progress.
    Progress {
        step: StepId,
        member: Option<MemberName>,
        what: String,
        done: Bytes,
        total: Option<Bytes>,
        /// The timeout of the whole operation.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        bound_ms: Option<u64>,
        /// The operation fails if no data is transferred for this long.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        stall_ms: Option<u64>,
    },
    /// Unexpected lines that a member logged during the run.
    UnexpectedLog(UnexpectedLines),
    /// The members' availability over the last few seconds, sent twice a second for a terminal. JSON output has the
    /// journal's `availability` entries instead.
    Strip { members: Vec<MemberStrip> },
    /// An informational message that does not affect the run.
    Notice { text: Fix },
}

impl Event {
    pub(crate) fn notice(notice: impl Into<Problem>) -> Self {
        Self::Notice { text: notice.into().paragraph() }
    }

    /// Returns a progress event for a transfer, which fails after `stall` without progress.
    pub(crate) fn transfer(
        step: StepId,
        member: Option<&MemberName>,
        what: impl Into<String>,
        done: Bytes,
        total: Option<Bytes>,
        stall: Option<Duration>,
    ) -> Self {
        let member = member.cloned();
        let what = what.into();
        let stall_ms = stall.map(millis);
        Self::Progress { step, member, what, done, total, bound_ms: None, stall_ms }
    }

    /// Returns a progress event for a slow operation that transfers no countable bytes, with an optional timeout.
    pub fn slow_operation(step: StepId, what: impl Into<String>, bound: Option<Duration>) -> Self {
        let bound_ms = bound.map(millis);
        let stall_ms = None;
        Self::Progress { step, member: None, what: what.into(), done: Bytes(0), total: None, bound_ms, stall_ms }
    }
}

/// The first of a group of log lines that differ only in times, numbers and IDs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct LogLine {
    pub text: String,
    /// The number of lines in the group.
    pub times: u64,
}

/// The unexpected or unrecognized lines that a member logged during a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct UnexpectedLines {
    pub member: MemberName,
    pub lines: Vec<LogLine>,
    /// The number of further lines, from groups that are not shown.
    pub left_out: u64,
    /// Why the member's log could not be read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unread: Option<String>,
    /// The known causes of these lines.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub causes: Vec<KnownCause>,
}

/// A fact in `modules/etcd` that a log line is a symptom of.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct KnownCause {
    pub what: String,
    /// The name that `explain` accepts for the fact.
    pub name: String,
}

/// One member's availability over the last few seconds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct MemberStrip {
    pub member: MemberName,
    /// One letter for each `cell_ms`, newest last. The letters are the same as in the strip of a whole run.
    pub letters: String,
    pub cell_ms: u64,
    /// The latency of the member's last response.
    pub took_ms: Option<u64>,
    /// The time since that response.
    pub silent_ms: Option<u64>,
}

impl UnexpectedLines {
    /// Returns the total number of lines.
    pub fn number(&self) -> u64 {
        self.lines.iter().map(|line| line.times).sum::<u64>().saturating_add(self.left_out)
    }
}
