//! `quorate apply` on many clusters: one plan, one approval, and then the waves.

use std::time::Instant;

use super::args::FleetOptions;
use super::driver::{Driver, RUNS};
use super::plan;
use super::report::{self, Report};
use crate::cli::args::ApplyArgs;
use crate::cli::context::{Context, Format, Given};
use crate::cli::exit::Exit;
use crate::cli::failure::Failure;
use crate::cli::session::{self, Signals};
use crate::cli::{again, apply, approve};
use crate::drift::status::Role;
use crate::journal::Ending;
use crate::plan::fleet::{ClusterPlan, FleetPlan, Wave};
use crate::plan::model::{Kind, Plan};
use crate::session::fleet::waves::{self, Verdict};
use crate::session::{CommandRule, Session};
use crate::view::fleet::{FleetCommand, Outcome, Row, approval_scope, resume_text};

pub(in crate::cli) fn run(args: &ApplyArgs, context: &Context) -> Result<Exit, Failure> {
    if args.fleet.shard.is_some() {
        return Err(Failure::Usage(plan::NO_SHARDS.to_owned()));
    }
    if !args.replace.is_empty() {
        return Err(Failure::Usage("-replace works on one cluster: use -cluster=NAME".to_owned()));
    }
    let (fleet, screen) = (super::open(&args.fleet, context)?, &context.screen);
    if !args.auto_approve {
        let request = approve::Request {
            command: "apply",
            planned_by: Some(&["plan"]),
            options: plan::options(&args.fleet, args.until),
        };
        let hints = request.non_interactive_hints(context, &fleet.sensitive());
        approve::can_ask_for("apply requires approval of the plan", &hints, screen)?;
    }
    let driver = Driver::new(context, &args.fleet, fleet.clusters.iter().map(|selected| &selected.cluster))?;
    let (plan, reports) = plan::make(&driver, &fleet, &args.fleet, args.until);
    if plan.clusters.is_empty() {
        return Ok(report::exit_of(&report::show(screen, FleetCommand::Apply, reports, None)));
    }
    let mut rows = report::show(screen, FleetCommand::Plan, reports, None);
    if !args.auto_approve {
        let _entered = driver.runtime.enter();
        driver.release_interrupts();
        approve::ask_about(&approval_scope(&plan.clusters, driver.parallelism(RUNS)), "apply", screen)?;
    }
    rows.retain(|row| row.outcome != Outcome::Changes);
    let open = |_: &mut Context, plan: &Plan| {
        let place = fleet.clusters.binary_search_by(|selected| selected.cluster.name.cmp(&plan.cluster));
        // Every plan was made from one of these clusters.
        let mut session = fleet.session(&fleet.clusters[place.expect("a planned cluster is selected")]);
        session.stop_at_minor(args.until);
        Ok(session)
    };
    perform(&driver, &plan, rows, open)
}

/// Applies a saved plan, which needs no further approval.
pub(in crate::cli) fn saved(plan: &FleetPlan, options: &FleetOptions, context: &Context) -> Result<Exit, Failure> {
    let declared = || plan.clusters.iter().map(|cluster| &cluster.plan.declared);
    let reads_spec = declared().any(|cluster| cluster.has_sealed());
    apply::check_no_variables(context, reads_spec)?;
    // Follow-up commands need the plan's spec directory, wherever this command was run.
    let elsewhere = Some(plan.spec_dir.clone()).filter(|dir| *dir != context.dir && !reads_spec);
    let context = &Context { chdir: elsewhere.or(context.chdir.clone()), ..context.clone() };
    let driver = Driver::new(context, options, declared())?;
    plan::show(plan, false, &context.screen);
    if plan.clusters.is_empty() {
        return Ok(Exit::Success);
    }
    perform(&driver, plan, Vec::new(), |context, plan| {
        context.saved_with = Given { words: plan.given.clone(), untold: plan.untold.clone() };
        session::open_for_saved(context, plan).map(Session::in_fleet)
    })
}

/// Runs the waves, and prints the table with `others`, the clusters that the plan does not change.
fn perform(
    driver: &Driver<'_>,
    plan: &FleetPlan,
    others: Vec<Row>,
    open: impl Fn(&mut Context, &Plan) -> Result<Session, Failure> + Sync,
) -> Result<Exit, Failure> {
    let signals = driver.listen()?;
    let screen = &driver.context.screen;
    let blank_line = || screen.out.write(if screen.format == Format::Human { "\n" } else { "" });
    blank_line();
    let progress = driver.progress(plan.clusters.len());
    let run = |cluster: &ClusterPlan| {
        let name = &cluster.plan.cluster;
        progress.start(name);
        let mut context = driver.context_of(name, &progress);
        let (verdict, mut report) = match open(&mut context, &cluster.plan) {
            Ok(session) => run_one(driver, &context, session, &cluster.plan, &signals),
            Err(failure) => {
                // The spec could not be read, so any value may be a secret.
                let context = Context { inputs: Vec::new(), ..context };
                (Verdict::Unfinished, Report::of_failure(name, failure, &context, &[]))
            }
        };
        (report.row.wave, report.row.version) = (cluster.wave.0, Row::of_plan(&cluster.plan).version);
        (verdict, report.finished(&progress, screen))
    };
    let skip = |cluster: &ClusterPlan, why| {
        Report::new(Row::of_skipped_plan(cluster, &why), String::new()).finished(&progress, screen)
    };
    let mut reports = waves::apply(&plan.clusters, driver.parallelism(RUNS), || signals.requested(), run, skip);
    reports.extend(others.into_iter().map(|row| Report::new(row, String::new())));
    reports.sort_by_cached_key(|report| (Wave(report.row.wave), report.row.cluster.clone()));
    blank_line();
    let rows = report::show(screen, FleetCommand::Apply, reports, None);
    let is_done = rows.iter().all(|row| matches!(row.outcome, Outcome::Applied | Outcome::NoChanges));
    if !is_done && screen.format == Format::Human {
        let mut again = again::program(driver.context.chdir.as_deref());
        again.words.extend(["apply".to_owned()].into_iter().chain(plan.given.iter().cloned()));
        again.untold.clone_from(&plan.untold);
        screen.out.write(&resume_text(&again, screen.style()));
    }
    let signal = signals.requested().filter(|_| !is_done);
    Ok(signal.map_or_else(|| report::exit_of(&rows), |signal| Exit::of(&Ending::Interrupted { signal })))
}

fn run_one(
    driver: &Driver<'_>,
    context: &Context,
    mut session: Session,
    plan: &Plan,
    signals: &Signals,
) -> (Verdict, Report) {
    let (started, mut has_begun) = (Instant::now(), false);
    let ending = driver.run(async {
        session::lock_for_run(context, &mut session, "apply")?;
        let reporter = context.screen.reporter(None);
        let live = session::open_saved(&session, plan, &|event| reporter.event(&event)).await.map_err(as_unapproved)?;
        has_begun = true;
        apply::follow_path(context, &session, signals, plan.clone(), live).await
    });
    let verdict = match &ending {
        Ok(Ending::Succeeded) if !plan.leaves_changes() => Verdict::Done,
        Ok(Ending::Failed { .. }) | Err(_) if has_begun && plan.kind != Kind::Create && !is_up(driver, &session) => {
            Verdict::Disrupted
        }
        _ => Verdict::Unfinished,
    };
    let report = match ending {
        Ok(ending) => Report::new(Row::of_run(plan, &ending, started.elapsed()), String::new()),
        Err(failure) => Report::of_failure(&plan.cluster, failure, context, &session.sensitive),
    };
    (verdict, report)
}

/// Returns whether every member is known to be serving.
fn is_up(driver: &Driver<'_>, session: &Session) -> bool {
    let is_serving = |role| matches!(role, Role::Leader | Role::Follower | Role::Learner);
    driver.run(session::status(session)).is_ok_and(|status| status.members.iter().all(|member| is_serving(member.role)))
}

/// A cluster that has changed since the plan was made is not planned again, because that plan was never approved.
fn as_unapproved(failure: Failure) -> Failure {
    let Failure::Stale { differences, .. } = failure else { return failure };
    Failure::Ruled {
        rule: CommandRule::SavedPlanHolds,
        message: format!("it changed after the plan was approved, so it was left alone\n{}", differences.join("\n")),
        todo: vec!["run `quorate plan` to see what it needs now".to_owned()],
    }
}
