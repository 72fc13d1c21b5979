//! Runs the `before_job` hooks, which may keep a job from starting.

use super::hooks::{describe_failure, launch};
use crate::execute::interfaces::environment::{Events, Turn};
use crate::execute::interfaces::error::ExecuteError;
use crate::execute::live::world::World;
use crate::plan::model::Plan;
use crate::plan::steps::hooks::{self, Veto};
use crate::runtime::hook::HookOutcome;

/// The status with which a hook says "not now". Any other failure means that the hook is broken.
const NOT_NOW: i32 = 1;

/// Returns the first veto.
pub(crate) async fn ask_hooks(
    world: &World,
    plan: &Plan,
    run: &str,
    events: Events<'_>,
) -> Result<Option<Veto>, ExecuteError> {
    let Some(step) = plan.steps().next().map(|step| step.id) else { return Ok(None) };
    for (member, call) in hooks::before_job(plan) {
        let HookOutcome { exit, output } = launch(world, &Turn { plan, run, step, member, events }, &call).await?;
        let is_deliberate = matches!(exit, Ok(Some(NOT_NOW)));
        if let Some(failure) = describe_failure(exit, call.hook.timeout) {
            let last_line = output.into_iter().rfind(|line| !line.trim().is_empty());
            return Ok(Some(Veto { member: member.clone(), is_deliberate, failure, last_line }));
        }
    }
    Ok(None)
}
