//! The summary of a run, which is shown at its end.

use std::time::Duration;

use serde::Serialize;
use serde_json::Value;

use crate::clock::millis;
use crate::execute::event::{Event, UnexpectedLines};
use crate::execute::interfaces::availability::{Answers, Measured};
use crate::journal::{Detail, EffectResult, Ending, RunState};
use crate::plan::model::{Kind, Plan, Step, StepId};
use crate::units::{Bytes, ClusterName, MemberName, RaftIndex, Revision, Timestamp, Version};
use crate::view::again::Again;
use crate::view::output::Output;
use crate::view::plans::actions::{describe, operations};
use crate::view::progress::drill::DrillFigures;

/// A run that has ended or is in progress.
#[derive(Debug, Clone)]
pub struct RunSummary {
    pub(crate) run: RunState,
    pub unexpected: Vec<UnexpectedLines>,
    pub took_ms: u64,
    /// Its commands have the user's options.
    pub ending: Option<Ending>,
    /// The command that resumes the run if it ends early.
    pub again: Again,
}

/// A run that has ended or is in progress.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "RunSummary"))]
pub(crate) struct SummaryJson<'a> {
    run: Option<&'a str>,
    cluster: &'a ClusterName,
    kind: Kind,
    to: &'a Version,
    /// All steps of the plan, in order.
    steps: Vec<StepSummary>,
    backups: Vec<BackupMade>,
    rollback_points: Vec<RollbackPointMade>,
    unexpected: &'a [UnexpectedLines],
    failures: Vec<Failure>,
    /// Availability during the run, if it was measured.
    #[serde(skip_serializing_if = "Option::is_none")]
    availability: Option<&'a Answers>,
    took_ms: u64,
    ending: Option<&'a Ending>,
    /// Set for the run of `restore -as-copy` that starts the copy.
    #[serde(skip_serializing_if = "Option::is_none")]
    drill: Option<DrillFigures>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct StepSummary {
    pub step: StepId,
    pub title: String,
    pub done: bool,
    /// Time spent in effects and waits.
    pub took_ms: u64,
    /// Availability during the step.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub availability: Option<Measured>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BackupMade {
    pub id: String,
    pub dir: String,
    pub size: Bytes,
    pub revision: Option<Revision>,
    pub checks: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disagreement: Option<crate::facts::identity::Disagreement>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RollbackPointMade {
    pub member: MemberName,
    pub at: Timestamp,
    pub path: String,
    pub size: Bytes,
    pub raft_index: Option<RaftIndex>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Failure {
    pub step: StepId,
    pub member: Option<MemberName>,
    pub what: String,
    pub reason: String,
    pub log: Vec<String>,
}

impl RunSummary {
    pub fn new(plan: &Plan, again: Again) -> Self {
        Self { run: RunState::new(plan.clone(), &[]), unexpected: Vec::new(), took_ms: 0, ending: None, again }
    }

    pub fn add(&mut self, event: &Event) {
        match event {
            Event::Journal(line) => self.run.record(line),
            Event::UnexpectedLog(log) => self.unexpected.push(log.clone()),
            Event::Waiting { .. } | Event::Progress { .. } | Event::Strip { .. } | Event::Notice { .. } => {}
        }
    }

    pub fn end(&mut self, ending: &Ending, took: Duration) {
        let mut ending = ending.clone();
        // JSON output suggests the same commands as text output.
        ending.set_fixes(self.again.complete_all(ending.fixes()));
        self.ending = Some(ending);
        self.took_ms = millis(took);
    }

    pub(crate) fn plan(&self) -> &Plan {
        &self.run.plan
    }

    pub fn json(&self) -> Value {
        Output::Summary { summary: self.to_json() }.to_value()
    }

    pub(crate) fn to_json(&self) -> SummaryJson<'_> {
        let plan = self.plan();
        SummaryJson {
            run: self.run.id.as_deref(),
            cluster: &plan.cluster,
            kind: plan.kind,
            to: &plan.summary.to,
            steps: self.steps(),
            backups: self.backups(),
            rollback_points: self.rollback_points(),
            unexpected: &self.unexpected,
            failures: self.failures(),
            availability: self.run.availability.as_ref(),
            took_ms: self.took_ms,
            ending: self.ending.as_ref(),
            drill: DrillFigures::of(&self.run),
        }
    }

    pub fn steps(&self) -> Vec<StepSummary> {
        let summarize = |step: &Step| {
            let state = self.run.step(step.id);
            StepSummary {
                step: step.id,
                title: describe(self.plan(), &step.action).title(),
                done: state.done_at.is_some(),
                took_ms: state.took_ms,
                availability: state.availability,
            }
        };
        self.plan().steps().map(summarize).collect()
    }

    pub fn backups(&self) -> Vec<BackupMade> {
        let made = self.run.outcomes().filter_map(|(_, outcome)| match outcome.detail()?.clone() {
            Detail::Backup { id, dir, size, revision, checks, disagreement } => {
                Some(BackupMade { id, dir, size, revision, checks, disagreement })
            }
            _ => None,
        });
        let mut made: Vec<BackupMade> = made.collect();
        // A final backup takes the place of the first.
        if self.plan().has_final_backup() {
            made.drain(..made.len().saturating_sub(1));
        }
        made
    }

    pub fn rollback_points(&self) -> Vec<RollbackPointMade> {
        let made = self.run.outcomes().filter_map(|(operation, outcome)| match outcome.detail()?.clone() {
            Detail::RollbackPoint { path, size, raft_index } => {
                Some(RollbackPointMade { member: operation.member()?.clone(), at: outcome.at, path, size, raft_index })
            }
            _ => None,
        });
        made.collect()
    }

    pub fn failures(&self) -> Vec<Failure> {
        let failures = self.run.outcomes().filter_map(|(operation, outcome)| {
            let (reason, log) = match outcome.result.clone() {
                EffectResult::Refused { reason, .. } => (reason, Vec::new()),
                EffectResult::Failed { reason, log, .. } => (reason, log),
                _ => return None,
            };
            let what = operations::describe(self.plan(), operation).name.to_owned();
            Some(Failure { step: outcome.step, member: operation.member().cloned(), what, reason, log })
        });
        failures.collect()
    }
}
