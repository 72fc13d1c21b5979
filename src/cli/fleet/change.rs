//! Plans a change of many clusters, asks for one approval, and runs the waves.

use super::args::FleetOptions;
use super::driver::{Driver, RUNS};
use super::plan::{self, FleetJob};
use super::{report, waves};
use crate::cli::approve::{self, ApprovalRequest};
use crate::cli::context::Context;
use crate::cli::exit::Exit;
use crate::cli::failure::Failure;
use crate::plan::model::Plan;
use crate::view::fleet::{ClusterOutcome, FleetCommand, approval_scope};

pub(in crate::cli) fn run(
    job: FleetJob,
    options: &FleetOptions,
    request: &ApprovalRequest,
    context: &Context,
) -> Result<Exit, Failure> {
    if options.shard.is_some() {
        return Err(Failure::Usage(plan::NO_SHARDS.to_owned()));
    }
    let fleet = options.open(context)?;
    let screen = &context.screen;
    if !request.auto_approve && !request.is_dry_run {
        let hints = request.non_interactive_hints(context, &fleet.sensitive());
        approve::can_ask_for(&format!("{} requires approval of the plan", request.command), &hints, screen)?;
    }
    let driver = Driver::of_fleet(context, options, &fleet)?;
    let (plan, reports) = plan::make(&driver, &fleet, options, job);
    if plan.clusters.is_empty() {
        return Ok(report::exit_of(&report::show(screen, job.command(), reports, None)));
    }
    let mut rows = report::show(screen, FleetCommand::Plan, reports, None);
    if request.is_dry_run {
        return Ok(report::exit_of(&rows));
    }
    if !request.auto_approve {
        let _entered = driver.runtime.enter();
        driver.release_interrupts();
        approve::ask_about(&approval_scope(&plan.clusters, driver.parallelism(RUNS)), request.command, screen)?;
    }
    rows.retain(|row| row.outcome != ClusterOutcome::Changes);
    let open = |_: &mut Context, plan: &Plan| {
        let place = fleet.clusters.binary_search_by(|selected| selected.cluster.name.cmp(&plan.cluster));
        // Every plan was made from one of these clusters.
        let mut session = fleet.session(&fleet.clusters[place.expect("a planned cluster is selected")]);
        session.stop_at_minor(job.until());
        session.add_unlisted_members_of(plan);
        Ok(session)
    };
    waves::apply(&driver, job, &plan, rows, open)
}
