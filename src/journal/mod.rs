//! The journal of a run: one JSON object per line, written and fsynced before the effect that it announces.
//!
//! The engine folds the entries to decide what is next. Every view, and the history, reads them through [`RunState`].

pub(crate) mod availability;
mod member_state;
mod operation_ref;
mod run_state;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use self::availability::Answers;
pub(crate) use self::member_state::{MemberPhase, MemberState};
pub use self::operation_ref::OperationRef;
pub(crate) use self::run_state::RunState;
use crate::plan::model::StepId;
use crate::units::{
    Bytes, Fix, Hinted, MemberId, MemberName, Minor, RaftIndex, Revision, Sha256, Timestamp, Version, one_line,
};

/// The format version of a journal line.
pub const JOURNAL_FORMAT: u32 = 2;

/// One line of the journal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Line {
    pub format: u32,
    /// The sequence number, from 1 and without gaps.
    pub seq: u64,
    /// The time in RFC 3339, UTC. Informational only: no decision depends on it.
    pub at: Timestamp,
    #[serde(flatten)]
    pub entry: Entry,
}

/// An event that has happened or is about to happen.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "entry", rename_all = "kebab-case")]
pub enum Entry {
    RunStarted {
        run: String,
        cluster: String,
        /// The ID of the plan that was approved.
        plan: Sha256,
        who: String,
        controller: String,
        pid: u32,
        /// The rules of the decisions that the user has accepted.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        accepted: Vec<crate::units::RuleId>,
    },
    /// The gates before a step passed. `leader` is the leader at that moment. `at_target` lists the other members that
    /// already ran the step's target minor version.
    ReadyFor {
        step: StepId,
        leader: Option<MemberName>,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        at_target: Vec<MemberName>,
        waited_ms: u64,
    },
    /// An effect is about to be performed.
    Intent {
        step: StepId,
        effect: OperationRef,
    },
    Outcome {
        step: StepId,
        effect: OperationRef,
        result: EffectResult,
        took_ms: u64,
    },
    /// The gates after a step passed, so the step is complete.
    StepDone {
        step: StepId,
        leader: Option<MemberName>,
        waited_ms: u64,
    },
    /// The member was rolled back to its old binary and is serving.
    StepUndone {
        step: StepId,
        leader: Option<MemberName>,
        waited_ms: u64,
    },
    /// The gates did not pass before their timeout.
    GateFailed {
        step: StepId,
        stage: GateStage,
        reasons: Vec<String>,
        /// The members that keep the gates from passing.
        culprits: Vec<MemberName>,
        /// The culprits that are unhealthy. The others only report a membership that differs from the plan.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        unwell: Vec<MemberName>,
        /// The culprits whose process is known to have exited.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        dead: Vec<MemberName>,
        /// The highest cluster version that a member reported. It determines whether the old binary can still be
        /// restored.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cluster_version: Option<Minor>,
        waited_ms: u64,
    },
    /// A signal (Ctrl-C, SIGTERM) requested a stop.
    StopRequested {
        signal: String,
    },
    /// A lock was lost. A run that still holds another brings its step to a safe stop, and any other ends at once.
    LockLost {
        reason: String,
    },
    /// The availability that clients observed during a step, or during the whole run if `step` is null.
    Availability {
        step: Option<StepId>,
        answers: Answers,
    },
    /// No member responded for longer than the spec's `slo` allows. The current step is brought to a safe stop.
    StallTooLong {
        /// The step that was running when the stall was detected.
        step: Option<StepId>,
        /// The length of the stall when this entry was written.
        stalled_ms: u64,
        bound_ms: u64,
    },
    /// Members that responded after the last step but not at the end of the run, each with the observed problem.
    FellSilent {
        members: BTreeMap<MemberName, String>,
    },
    RunEnded {
        ending: Ending,
    },
}

impl Entry {
    /// Returns whether this entry and all earlier ones must be fsynced before the run continues. Other entries are
    /// synced with the next intent, and the run changes nothing until then.
    pub fn needs_sync(&self) -> bool {
        match self {
            Self::ReadyFor { .. } | Self::Outcome { .. } | Self::StepDone { .. } | Self::Availability { .. } => false,
            Self::RunStarted { .. }
            | Self::Intent { .. }
            | Self::StepUndone { .. }
            | Self::GateFailed { .. }
            | Self::StopRequested { .. }
            | Self::LockLost { .. }
            | Self::StallTooLong { .. }
            | Self::FellSilent { .. }
            | Self::RunEnded { .. } => true,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum GateStage {
    Before,
    After,
    /// While a member is being rolled back to its old binary.
    Undo,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "result", rename_all = "kebab-case")]
pub enum EffectResult {
    Done {
        detail: Detail,
    },
    /// There was nothing to do: the effect was already in place, or does not apply.
    Skipped {
        why: String,
    },
    /// The member is already in the step's target state. The remaining effects are skipped, and the gates verify the
    /// result.
    AlreadyDone {
        why: String,
    },
    /// The run is stopping, and this effect can be abandoned at any point. The next run starts it again.
    LeftOff,
    /// The live state does not match the plan, so the effect was not started and changed nothing.
    Refused {
        reason: String,
        todo: Vec<Fix>,
    },
    Failed {
        reason: String,
        log: Vec<String>,
        /// Hints for fixing the failure, if any are known.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        todo: Vec<Fix>,
        /// Set if later runs need to know how it failed.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cause: Option<FailureCause>,
    },
}

/// A way in which an effect can fail that later decisions depend on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub enum FailureCause {
    /// Every member exited right after it was started, so none of them has served.
    AllMembersExited,
    /// A forced start or the edit of older data failed, and the members have their original data again.
    Undone,
    /// The member is left stopped, because a hook has changed what it would run, or its host has not come back.
    CannotStart,
}

/// Returns the first signal that asked the run to stop.
pub fn stop_signal(lines: &[Line]) -> Option<&str> {
    lines.iter().find_map(|line| match &line.entry {
        Entry::StopRequested { signal } => Some(signal.as_str()),
        _ => None,
    })
}

impl EffectResult {
    /// Builds a failure without hints.
    pub fn failed(error: &str, log: Vec<String>) -> Self {
        Self::failure(one_line(error), log, Vec::new(), None)
    }

    pub(crate) fn from_error(error: &impl Hinted, log: Vec<String>) -> Self {
        Self::failure(one_line(&error.to_string()), log, error.fixes(), None)
    }

    pub(crate) fn failure(reason: String, log: Vec<String>, fixes: Vec<Fix>, cause: Option<FailureCause>) -> Self {
        Self::Failed { reason, log, todo: fixes, cause }
    }

    pub(crate) fn refusal(reason: String, fixes: Vec<Fix>) -> Self {
        Self::Refused { reason, todo: fixes }
    }

    pub(crate) fn fixes(&self) -> Vec<Fix> {
        match self {
            Self::Failed { todo, .. } | Self::Refused { todo, .. } => todo.clone(),
            _ => Vec::new(),
        }
    }

    pub(crate) fn failure_cause(&self) -> Option<FailureCause> {
        let Self::Failed { cause, .. } = self else { return None };
        *cause
    }

    /// Returns whether the operation's effect is in place.
    pub(crate) fn is_success(&self) -> bool {
        matches!(self, Self::Done { .. } | Self::Skipped { .. })
    }
}

/// The details recorded for a completed effect.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum Detail {
    /// The history before this revision is discarded on every member.
    Compacted {
        revision: Revision,
    },
    /// The size of the member's database file before and after.
    Defragmented {
        before: Bytes,
        after: Bytes,
    },
    /// The end of what a hook has printed.
    HookOutput {
        lines: Vec<String>,
    },
    /// The host's new boot ID.
    Rebooted {
        boot_id: String,
    },
    /// The members whose NOSPACE alarm was disarmed.
    Disarmed {
        members: Vec<MemberId>,
    },
    Nothing,
    Staged {
        bytes: Bytes,
        already_there: u32,
    },
    Preflight {
        accepted: Vec<(MemberName, u32)>,
    },
    Backup {
        id: String,
        dir: String,
        size: Bytes,
        revision: Option<Revision>,
        checks: Vec<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        disagreement: Option<crate::facts::identity::Disagreement>,
    },
    DataEqual {
        revision: Revision,
        hash: u32,
        members: u32,
    },
    /// All keys were read from every member and compared, because the version has no `HashKV`.
    KeysEqual {
        members: u32,
        v3: Option<KeysCompared>,
        v2: Option<KeysCompared>,
    },
    /// The revision after the first write, which every member has reached.
    FirstWrite {
        revision: Revision,
    },
    /// The number of v2 API keys that were deleted. None remain.
    V2KeysDeleted {
        keys: u64,
    },
    /// The keys that were written, and those that had been created, or had lost their lease, since the plan.
    KeysRestored {
        written: usize,
        skipped: usize,
    },
    /// The index of each member's latest raft snapshot.
    RaftSnapshots {
        no_ops: u64,
        reached: Vec<(MemberName, RaftIndex)>,
    },
    /// The members report that a downgrade to this minor version is enabled.
    DowngradeEnabled {
        to: Minor,
    },
    /// The members report that the downgrade to this minor version is canceled.
    DowngradeCancelled {
        to: Minor,
    },
    HandedOver {
        to: MemberName,
    },
    /// The path of each member's old binary.
    Prepared {
        kept: Vec<(MemberName, String)>,
    },
    Stopped {
        took_ms: u64,
    },
    RollbackPoint {
        path: String,
        size: Bytes,
        raft_index: Option<RaftIndex>,
    },
    Swapped {
        path: String,
        version: Version,
    },
    /// The rewritten files that set the member's options.
    Rewritten {
        paths: Vec<String>,
    },
    Started {
        pid: u32,
    },
    /// The copies of the data that were staged for the members.
    DataReady {
        size: Bytes,
        already: u32,
    },
    /// A cluster was assembled from a v2 backup. `size` is the packed size sent to each host.
    Assembled {
        members: u32,
        size: Bytes,
    },
    /// Each member's data matches the backup.
    AsInBackup {
        members: u32,
        revision: Option<Revision>,
        v3: Option<KeysCompared>,
        v2: Option<KeysCompared>,
    },
    AllStopped {
        took_ms: u64,
    },
    /// The path to which a member's data was moved.
    Replaced {
        aside: String,
    },
    /// The member is no longer in any member list.
    LeftCluster {
        id: MemberId,
    },
    /// The member is in every member list, under a new ID.
    JoinedCluster {
        id: MemberId,
    },
    /// The member left and rejoined with no data and its old binary. Records its former ID and where its data was
    /// moved.
    Readded {
        was: MemberId,
        aside: String,
    },
    /// The copy of a survivor's data from before its forced start.
    CopiedAside {
        path: String,
        size: Bytes,
    },
    /// The learner is a voter in every member list.
    Promoted {
        id: MemberId,
    },
    /// The paths to which a removed member's data and files were moved.
    Retired {
        aside: Vec<String>,
    },
}

/// The number of keys compared in one keyspace, and their digest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct KeysCompared {
    pub keys: u64,
    pub digest: Sha256,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "ending", rename_all = "kebab-case")]
pub enum Ending {
    Succeeded,
    /// The run paused at the spec's `hold_before` or `hold_after`.
    Held {
        before: StepId,
    },
    /// A signal stopped the run at a safe point.
    Interrupted {
        signal: String,
    },
    Failed {
        step: Option<StepId>,
        reason: String,
        rolled_back: Option<MemberName>,
        todo: Vec<Fix>,
    },
    /// The maintenance window closed between two members. Nothing is left half done.
    WindowClosed {
        before: StepId,
    },
    /// An unattended run has yielded to a person, a host or another tool, before it stopped the next member.
    Postponed {
        before: StepId,
        reason: String,
    },
}

impl Ending {
    pub(crate) fn failure(
        step: Option<StepId>,
        reason: String,
        rolled_back: Option<MemberName>,
        fixes: Vec<Fix>,
    ) -> Self {
        Self::Failed { step, reason, rolled_back, todo: fixes }
    }

    pub(crate) fn fixes(&self) -> Vec<Fix> {
        match self {
            Self::Failed { todo, .. } => todo.clone(),
            _ => Vec::new(),
        }
    }

    pub(crate) fn set_fixes(&mut self, fixes: Vec<Fix>) {
        if let Self::Failed { todo, .. } = self {
            *todo = fixes;
        }
    }
}
