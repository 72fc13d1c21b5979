//! What the driver tells while it works. The view turns these into a terminal, lines, or JSON; nothing else prints.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::execute::wait::millis;
use crate::journal::Line;
use crate::plan::model::StepId;
use crate::units::{Bytes, MemberName};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum Event {
    /// A line of the journal was written.
    Journal(Line),
    /// Gates are being judged and do not hold yet.
    Waiting {
        step: StepId,
        for_what: Vec<String>,
        waited_ms: u64,
        bound_ms: u64,
        /// All gates pass, and only the soak time is left.
        #[serde(skip)]
        soaking: bool,
    },
    /// Bytes are moving, or something takes its time.
    Progress {
        step: StepId,
        member: Option<MemberName>,
        what: String,
        done: Bytes,
        total: Option<Bytes>,
        /// How long it may take in all.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        bound_ms: Option<u64>,
        /// It is given up where no byte moves for so long.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        stall_ms: Option<u64>,
    },
    /// Log lines of the time of the run that nobody expected.
    UnexpectedLog(UnexpectedLines),
    /// How members answered in the last seconds, for a terminal: twice a second. JSON has the `availability` entries of the
    /// journal instead.
    Strip { members: Vec<MemberStrip> },
    /// Something a person should know that changes nothing.
    Notice { text: String },
}

impl Event {
    /// Something that takes its time, at most `bound`, and moves no bytes that could be counted.
    pub fn takes_time(step: StepId, what: impl Into<String>, bound: Option<Duration>) -> Self {
        let (bound_ms, stall_ms) = (bound.map(millis), None);
        Self::Progress { step, member: None, what: what.into(), done: Bytes(0), total: None, bound_ms, stall_ms }
    }
}

/// The first of the lines that say the same: others of its kind differ in times, numbers and ids alone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct LogLine {
    pub text: String,
    /// So many there were.
    pub times: u64,
}

/// What a member logged while a run worked, and nobody expected; or that nobody knows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct UnexpectedLines {
    pub member: MemberName,
    pub lines: Vec<LogLine>,
    /// Lines of further kinds.
    pub left_out: u64,
    /// Why its log was not read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unread: Option<String>,
    /// What is known to have such lines for a symptom.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub causes: Vec<KnownCause>,
}

/// A fact of `modules/etcd` that a log line shows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct KnownCause {
    pub what: String,
    /// What `explain` knows it by.
    pub name: String,
}

/// The last seconds of one member.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct MemberStrip {
    pub member: MemberName,
    /// One letter for each `cell_ms`, the newest last; which, is told at the strip of a whole run.
    pub letters: String,
    pub cell_ms: u64,
    /// How long its last answer took.
    pub took_ms: Option<u64>,
    /// How long ago that was.
    pub silent_ms: Option<u64>,
}

impl UnexpectedLines {
    /// How many there were in all.
    #[must_use]
    pub fn number(&self) -> u64 {
        self.lines.iter().map(|line| line.times).sum::<u64>().saturating_add(self.left_out)
    }
}
