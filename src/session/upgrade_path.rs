//! Applies a plan and then its forecast rungs, under one approval. Each rung is planned again just before it runs.

use std::time::{Duration, Instant};

use crate::journal::Ending;
use crate::plan::model::Plan;
use crate::session::{Live, Planned};
use crate::units::{Span, Version};

/// The progress of a multi-version upgrade.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Completed {
    pub rungs: usize,
    pub took: Duration,
}

/// An event between runs.
pub(crate) enum PathEvent<'a> {
    Soaking { next: &'a Version, duration: Span },
    NextRung(&'a Plan),
    Finished { goal: &'a Version, completed: Completed },
}

pub(crate) enum PathOutcome {
    Ended(Ending),
    /// The next rung no longer leads to the version that the user approved.
    Unapproved {
        approved: Version,
        planned: Version,
    },
}

/// The caller's side of the loop: it shows progress and receives signals.
pub(crate) trait Frontend {
    type Error;

    async fn plan(&self) -> Result<Planned, Self::Error>;
    async fn run(&self, plan: &Plan, live: Live, completed: Completed) -> Result<Ending, Self::Error>;
    fn report(&self, event: PathEvent<'_>);
    /// Waits, unless a signal arrives first. Returns that signal.
    async fn sleep(&self, duration: Duration) -> Option<String>;
    fn pending_signal(&self) -> Option<String>;
}

pub(crate) async fn apply<F: Frontend>(frontend: &F, mut plan: Plan, mut live: Live) -> Result<PathOutcome, F::Error> {
    let interrupted = |signal| Ok(PathOutcome::Ended(Ending::Interrupted { signal }));
    let (goal, started) = (plan.goal().clone(), Instant::now());
    let mut completed = Completed::default();
    while !plan.is_empty() {
        let ending = frontend.run(&plan, live, completed).await?;
        completed = Completed { rungs: completed.rungs + 1, took: started.elapsed() };
        let (Ending::Succeeded, Some(next)) = (&ending, plan.later.first()) else {
            if ending == Ending::Succeeded && completed.rungs > 1 {
                frontend.report(PathEvent::Finished { goal: &goal, completed });
            }
            return Ok(PathOutcome::Ended(ending));
        };
        let (approved, soak) = (next.to.clone(), plan.declared.rollout.rung_soak);
        if !soak.is_zero() {
            frontend.report(PathEvent::Soaking { next: &approved, duration: soak });
            if let Some(signal) = frontend.sleep(soak.duration()).await {
                return interrupted(signal);
            }
        }
        Planned { plan, live } = frontend.plan().await?;
        plan.stop_at(goal.minor());
        if plan.summary.to != approved {
            live.close().await;
            return Ok(PathOutcome::Unapproved { approved, planned: plan.summary.to });
        }
        if let Some(signal) = frontend.pending_signal() {
            live.close().await;
            return interrupted(signal);
        }
        frontend.report(PathEvent::NextRung(&plan));
    }
    Ok(PathOutcome::Ended(Ending::Succeeded))
}
