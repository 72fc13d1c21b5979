//! Applies a plan and then its forecast rungs, under one approval. Each rung is planned again just before it runs.

use std::time::Instant;

use crate::session::Planned;
use crate::session::frontend::{ApplyError, Completed, Frontend, Progress};
use crate::session::prelude::*;
use crate::units::Minor;

impl Session {
    /// Executes an approved plan, and then its later rungs.
    pub(crate) async fn apply_approved<F: Frontend>(&self, planned: Planned, frontend: &F) -> Result<Ending, F::Error> {
        let Planned { mut plan, mut live } = planned;
        let mut stop = frontend.stop_signal()?;
        let (goal, started) = (plan.goal().clone(), Instant::now());
        // A forecast may lack a rung, but a change that something keeps reverting must not be repeated forever.
        let max_rungs = 2 * plan.later.len() + 2;
        let mut completed = Completed::default();
        while !plan.is_empty() {
            let ending = self.run_plan(&plan, live, completed, stop.clone(), frontend).await?;
            completed = Completed { rungs: completed.rungs + 1, took: started.elapsed() };
            let (Ending::Succeeded, Some(next)) = (&ending, plan.later.first()) else {
                if ending == Ending::Succeeded && completed.rungs > 1 {
                    frontend.report(Progress::Finished { goal: &goal, completed });
                }
                return Ok(ending);
            };
            let (approved, soak) = (next.to.clone(), plan.declared.rollout.rung_soak);
            if !soak.is_zero() {
                frontend.report(Progress::Soaking { next: &approved, duration: soak });
                let _ = tokio::time::timeout(soak.duration(), stop.wait_for(Option::is_some)).await;
                if let Some(signal) = stop.borrow().clone() {
                    return Ok(Ending::Interrupted { signal });
                }
            }
            Planned { plan, live } = self.plan_declared(&[], frontend).await?;
            if self.until.is_some() {
                plan.stop_at(goal.minor());
            }
            if plan.summary.to != approved || completed.rungs > max_rungs {
                live.close().await;
                return Err(ApplyError::UnapprovedRung { approved, planned: plan.summary.to }.into());
            }
            let requested = stop.borrow().clone();
            if let Some(signal) = requested {
                live.close().await;
                return Ok(Ending::Interrupted { signal });
            }
            frontend.report(Progress::NextRung(&plan));
        }
        Ok(Ending::Succeeded)
    }
}

/// Drops the rungs after the minor version `until`.
pub(crate) fn stop_at(plan: &mut Plan, until: Option<Minor>) -> Result<(), ApplyError> {
    let Some(until) = until.filter(|minor| !plan.stop_at(*minor)) else { return Ok(()) };
    let mut rungs = vec![plan.summary.to.minor()];
    rungs.extend(plan.later.iter().map(|later| later.to.minor()));
    rungs.dedup();
    Err(ApplyError::NoRung { until, rungs })
}
