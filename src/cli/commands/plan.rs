//! `quorate plan`: shows the planned changes, and optionally saves them.

use std::ops::ControlFlow;
use std::path::PathBuf;

use clap::Args;

use super::rollback::{self, RollbackOptions};
use crate::cli::args::{AcceptOptions, LockingOptions, parse_minor};
use crate::cli::command::{Example, SpecCommand, example};
use crate::cli::context::Context;
use crate::cli::exit::Exit;
use crate::cli::failure::{Failure, session_failure};
use crate::cli::fleet::args::FleetOptions;
use crate::cli::fleet::driver::Driver;
use crate::cli::fleet::plan::NO_SHARDS;
use crate::cli::fleet::{self, report};
use crate::cli::screen::Format;
use crate::cli::session::runtime;
use crate::cli::{again, refresh, session};
use crate::plan::model::accept_options;
use crate::session::upgrade_path::stop_at;
use crate::session::{ClusterHistory, CommandRule, Events, Existence, Observer, Planned, Planner, run_under_way};
use crate::state::plan_file as file;
use crate::units::{MemberName, Minor};
use crate::view::fleet::{ClusterOutcome, FleetCommand, next_step_text};
use crate::view::{active_run_text, saved_text};

/// Show the changes required by the current spec.
#[derive(Debug, Args)]
pub(in crate::cli) struct PlanArgs {
    /// Save the plan to a file, for use with `quorate apply FILE`.
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Return a detailed exit code: 0 if the cluster matches the spec, 2 if it differs from the spec or the drift baseline.
    #[arg(long)]
    detailed_exitcode: bool,
    /// Stop at this minor version, such as 3.4, instead of the declared version.
    #[arg(long, value_name = "MINOR", value_parser = parse_minor)]
    until: Option<Minor>,
    /// Replace this member with a copy of the others, in place or at its new address. Can be repeated.
    #[arg(long, value_name = "NAME", conflicts_with = "rollback")]
    replace: Vec<MemberName>,
    /// Plan a new, empty cluster, although the store has backups of one with its name.
    #[arg(long, conflicts_with = "rollback")]
    new_cluster: bool,
    /// Plan a rollback, as `rollback` would perform it.
    #[arg(long)]
    rollback: bool,
    /// Only show the manual changes that `apply -refresh-only` would accept.
    #[arg(long, conflicts_with_all = ["out", "until", "replace", "new_cluster", "rollback", "parallelism"])]
    refresh_only: bool,
    #[command(flatten)]
    method: RollbackOptions,
    /// Also show gates, timeouts, digests, sources and passed checks.
    #[arg(long)]
    verbose: bool,
    #[command(flatten)]
    accept: AcceptOptions,
    #[command(flatten)]
    common: LockingOptions,
    #[command(flatten)]
    fleet: FleetOptions,
}

impl SpecCommand for PlanArgs {
    const EXAMPLES: &[Example] = &[
        example("quorate plan", "Preview the changes."),
        example("quorate plan -out=prod.plan", "Save the plan to apply it later."),
        example("quorate plan -var etcd_version=3.5.33 -until=3.4", "Override the version, and stop at 3.4."),
        example("quorate plan -detailed-exitcode -json", "In CI: exit with 2 if there are changes."),
        example("quorate plan -refresh-only", "Show what was changed by hand."),
        example("quorate plan -rollback", "Preview a rollback."),
        example("quorate plan -all -out=fleet.plan", "Plan every cluster of the spec, and save the plan."),
    ];

    fn run(&self, context: &Context) -> Result<Exit, Failure> {
        if self.refresh_only {
            let has_changes = refresh::run(context, &self.fleet, None)?;
            return Ok(if self.detailed_exitcode && has_changes { Exit::Changes } else { Exit::Success });
        }
        if self.fleet.is_fleet(context)? {
            return run_fleet(self, context);
        }
        if !self.rollback && (self.method.points || self.method.to.is_some()) {
            return Err(Failure::Usage("-points and -to require -rollback".to_owned()));
        }
        if !self.rollback && self.method.undo_restore {
            return Err(Failure::Usage("-undo-restore requires -rollback".to_owned()));
        }
        if self.rollback && self.until.is_some() {
            return Err(Failure::Usage("-until cannot be used with -rollback".to_owned()));
        }
        if let Some(path) = &self.out {
            file::check_place(path)?;
        }
        let mut session = session::open(context)?;
        session::await_active_run(context, &session)?;
        let screen = &context.screen;
        // Print this first, because the active run may cause a refusal.
        if let (Format::Human, Ok(Some(run))) = (screen.format, run_under_way(&session.state)) {
            screen.err.write(&active_run_text(&run, screen.err_terminal.style));
        }
        let made = runtime()?.block_on(async {
            if !self.rollback {
                session::add_unlisted_members(context, &mut session).await;
            }
            let existence = if self.new_cluster { Existence::New } else { Existence::Unstated };
            let planner = Planner::new(Observer::new(&session).expecting(existence)).stopping_at(self.until);
            let Planned { plan, live } = if self.rollback {
                match rollback::make(&self.method, context, &session, &planner).await? {
                    ControlFlow::Continue(planned) => planned,
                    ControlFlow::Break(exit) => return Ok(Err(exit)),
                }
            } else {
                let planning = async |events: Events<'_>| planner.plan_apply(&self.replace, Vec::new(), events).await;
                let planned = session::observe(context, &planner.observer, planning).await;
                let mut planned = planned.map_err(|error| session_failure(error, &session.cluster))?;
                stop_at(&mut planned.plan, self.until)?;
                planned
            };
            tracing::info!(round_trips = ?live.round_trips(), "observed the hosts");
            live.close().await;
            Ok::<_, Failure>(Ok(plan))
        })?;
        let mut plan = match made {
            Ok(plan) => plan,
            Err(exit) => return Ok(exit),
        };
        let rehearsal = ClusterHistory::new(&session).attach_rehearsal(&mut plan)?;
        plan.accept(&context.accepted);
        // Save before printing, so that the file exists once the output says so.
        if let Some(path) = &self.out {
            let spec_options = again::given(context, &session.sensitive);
            plan.request.given = spec_options.words;
            plan.request.hidden = spec_options.untold;
            plan.spec_dir = Some(context.dir.clone());
            file::save(&plan, path)?;
        }
        screen.out.write(&screen.render_plan(&plan, rehearsal.as_ref()));
        let next_command = match &self.out {
            Some(path) => {
                let mut again = again::apply_saved(context, path, plan.declared.has_sealed(), &session.sensitive);
                again.words.extend(accept_options(&plan.open_rules()));
                again
            }
            None => again::command(context, &plan.approving_arguments(), &session.sensitive),
        };
        screen.print_text(|style| saved_text(&plan, self.out.as_deref(), &next_command, style));
        Ok(if self.detailed_exitcode && plan.finds_differences() { Exit::Changes } else { Exit::Success })
    }
}

fn run_fleet(args: &PlanArgs, context: &Context) -> Result<Exit, Failure> {
    if args.new_cluster {
        return Err(Failure::Usage("-new-cluster works on one cluster: use -cluster=NAME".to_owned()));
    }
    if args.rollback
        || args.method.points
        || args.method.cancel
        || args.method.undo_restore
        || args.method.to.is_some()
        || !args.replace.is_empty()
    {
        return Err(Failure::Usage("-rollback and -replace work on one cluster: use -cluster=NAME".to_owned()));
    }
    if let Some(path) = &args.out {
        if args.fleet.shard.is_some() {
            return Err(Failure::Usage(NO_SHARDS.to_owned()));
        }
        file::check_place(path)?;
    }
    let fleet = args.fleet.open(context)?;
    let driver = Driver::of_fleet(context, &args.fleet, &fleet)?;
    let (plan, reports) =
        fleet::plan::make(&driver, &fleet, &args.fleet, fleet::plan::FleetJob::Apply { until: args.until });
    let is_complete = reports.iter().all(|report| report.row.error.is_none());
    // Save before printing, so that the file exists once the output says so.
    let saved = if is_complete { args.out.as_deref().map(|path| file::save_fleet(&plan, path)) } else { None };
    let screen = &context.screen;
    let rows = report::show(screen, FleetCommand::Plan, reports, None);
    saved.transpose()?;
    match (&args.out, is_complete) {
        (Some(path), false) => {
            let message = format!("{} was not written, because some clusters have no plan", path.display());
            let hint = "fix those clusters, or leave them out with -cluster or -select";
            return Err(Failure::hinted(CommandRule::SavedPlanWhole, message, hint));
        }
        _ if screen.format == Format::Json => {}
        (Some(path), true) => {
            let reads_spec = plan.clusters.iter().any(|cluster| cluster.plan.declared.has_sealed());
            let unselected = Context { cluster: None, ..context.clone() };
            let again = again::apply_saved(&unselected, path, reads_spec, &fleet.sensitive());
            screen.out.write(&next_step_text(Some(path), &again, screen.style()));
        }
        (None, _) if plan.clusters.is_empty() || args.fleet.shard.is_some() => {}
        (None, _) => {
            let mut again = again::command(context, &["apply"], &fleet.sensitive());
            again.words.extend(fleet::plan::options(&args.fleet, args.until));
            screen.out.write(&next_step_text(None, &again, screen.style()));
        }
    }
    let has_changes = rows.iter().any(|row| row.outcome == ClusterOutcome::Changes);
    Ok(match report::exit_of(&rows) {
        Exit::Success if args.detailed_exitcode && has_changes => Exit::Changes,
        exit => exit,
    })
}
