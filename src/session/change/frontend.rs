//! What a change needs from its caller: approval, a display, and a way to be stopped.

use std::time::Duration;

use super::run::Ran;
use crate::execute::StopSignal;
use crate::plan::model::{Note, Plan, StageSubject};
use crate::session::base::{Events, SessionError};
use crate::units::{Minor, Span, Version};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Approval {
    InAdvance,
    /// The answer took time, so the cluster is observed again before the plan is executed.
    AfterPrompt,
}

/// Approves a change and shows its progress. It neither plans nor executes.
pub(crate) trait Frontend {
    type Error: From<ApplyError>;

    /// Fails unless the plan is approved, with each of its open decisions.
    fn approve(&self, plan: &Plan) -> Result<Approval, Self::Error>;

    /// Whether plans are only shown.
    fn is_dry_run(&self) -> bool;

    /// Like [`Self::show_planning`], for planning that reports its own progress.
    async fn show_slow_planning<T>(
        &self,
        planning: impl AsyncFnOnce(Events<'_>) -> Result<T, SessionError>,
    ) -> Result<T, Self::Error>;

    /// Shows the events of `planning` while it runs.
    async fn show_planning<T>(
        &self,
        planning: impl AsyncFnOnce(Events<'_>) -> Result<T, SessionError>,
    ) -> Result<T, Self::Error>;

    /// Shows the events of `run` while it runs, and then its summary.
    async fn show_run(
        &self,
        plan: &Plan,
        completed: Completed,
        run: impl AsyncFnOnce(Events<'_>) -> Result<Ran, SessionError>,
    ) -> Result<Ran, Self::Error>;

    fn report(&self, progress: ApplyProgress<'_>);

    /// Called once, after approval. From then on, an interruption must only set the returned signal.
    fn stop_signal(&self) -> Result<StopSignal, Self::Error>;
}

/// An event outside a run.
pub(crate) enum ApplyProgress<'a> {
    Planned(&'a Plan),
    /// The run changes nothing more, although its connections are still open.
    RunEnded,
    Soaking {
        next: &'a Version,
        duration: Span,
    },
    NextStage {
        plan: &'a Plan,
        completed: Completed,
        /// The warnings of the earlier stages.
        shown: &'a [Note],
    },
    /// Every stage has succeeded.
    Finished {
        approved: &'a Plan,
        completed: Completed,
    },
}

/// The stages that have run under one approval.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Completed {
    pub rungs: usize,
    pub took: Duration,
}

/// A plan that is not what the user asked for or approved.
pub(crate) enum ApplyError {
    /// No rung leads to the minor version at which the user wants to stop.
    NoRung { until: Minor, rungs: Vec<Minor> },
    /// These facts changed while the user was asked.
    Changed(Vec<String>),
    /// The next stage is not one that the approved plan listed.
    UnapprovedStage { subject: StageSubject, version: Version },
}
