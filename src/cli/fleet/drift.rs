//! `quorate drift` on many clusters: once, on a schedule, as one shard, or merged from shards.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use time::OffsetDateTime;

use super::driver::{Driver, READS};
use super::report::{self, Report};
use crate::cli::args::DriftArgs;
use crate::cli::context::{Context, Format, Screen};
use crate::cli::drift::{log_style, print_problems, write, write_failed};
use crate::cli::exit::Exit;
use crate::cli::failure::Failure;
use crate::cli::{again, session};
use crate::drift::latest::CHECK_TIMEOUT;
use crate::drift::sweep::{Checked, LastSweep, SHARD_FORMAT, Shard, ShardResult, Shards};
use crate::drift::trouble::Trouble;
use crate::execute::StopSignal;
use crate::session::CommandRule;
use crate::session::fleet::{Fleet, pool};
use crate::units::{ClusterName, Hinted, Span};
use crate::view::fleet::{FleetCommand, FleetProgress, Outcome, Row, fleet_json, fleet_markdown, shard_gap};
use crate::view::health::drift::{sweep_junit, sweep_log_text};
use crate::view::health::metrics::{sweep_metrics, sweep_service_metrics};
use crate::view::{Output, ProgressFormat, drift_json, drift_markdown, drift_text, json_line};
use crate::watch;

const DEFAULT_MAX_AGE: Duration = Duration::from_secs(3600);

pub(in crate::cli) fn run(args: &DriftArgs, context: &Context) -> Result<Exit, Failure> {
    let started = Instant::now();
    let (checks, shards, stored) = match args.every {
        Some(every) => return run_on_schedule(args, every, context),
        // Otherwise the previous files would still report healthy clusters.
        None => check_or_collect(args, context).or_else(|failure| {
            write_failed(args, "", started, &failure)?;
            Err(failure)
        })?,
    };
    let screen = &context.screen;
    let is_missing = |checked: &Checked| shards.as_ref().is_some_and(|(_, missing)| missing.contains(&checked.cluster));
    let reports = checks.iter().map(|checked| {
        let report = report_on(checked, args.markdown, screen);
        match (is_missing(checked), screen.format) {
            // The table explains each shard once.
            (true, Format::Human) => Report::new(Row { outcome: Outcome::Missing, ..report.row }, String::new()),
            (true, Format::Json) => Report::new(Row { outcome: Outcome::Missing, ..report.row }, report.out),
            // A sweep has printed each cluster's JSON already.
            (false, Format::Json) if shards.is_none() => Report::new(report.row, String::new()),
            (false, _) => report,
        }
    });
    let (reports, shards) = (reports.collect(), shards.as_ref().map(|(shards, _)| shards));
    let rows = if args.markdown {
        let rows = report::show_details(screen, reports);
        screen.out.write(&fleet_markdown(&rows, shards));
        rows
    } else {
        report::show(screen, FleetCommand::Drift, reports, shards)
    };
    if let Some(path) = &args.prometheus {
        write(path, &sweep_metrics(&checks, shards))?;
    }
    if let Some(path) = &args.junit {
        write(path, &sweep_junit(&checks))?;
    }
    stored?;
    Ok(if shards.is_some_and(|shards| !shards.missing.is_empty()) { Exit::Error } else { report::exit_of(&rows) })
}

/// The shards that were merged, and the clusters that none of them reported on.
type Collected = (Shards, BTreeSet<ClusterName>);
/// The checks, their shards if they were collected, and whether a shard could store them.
type Swept = (Vec<Checked>, Option<Collected>, Result<(), Failure>);

fn check_or_collect(args: &DriftArgs, context: &Context) -> Result<Swept, Failure> {
    let fleet = super::open(&args.fleet, context)?;
    if args.shards.collect {
        return collect(args, &fleet, context).map(|(checks, collected)| (checks, Some(collected), Ok(())));
    }
    let driver = Driver::new(context, &args.fleet, fleet.clusters.iter().map(|selected| &selected.cluster))?;
    let (checks, stored) = store(args, &fleet, sweep(&driver, &fleet, &driver.progress(fleet.clusters.len()), None));
    Ok((checks, None, stored))
}

/// Checks every cluster. Once `stop` has a value, the remaining checks are abandoned.
fn sweep(driver: &Driver<'_>, fleet: &Fleet, progress: &FleetProgress, stop: Option<&StopSignal>) -> Vec<Checked> {
    let screen = &driver.context.screen;
    let checks = pool::each(&fleet.clusters, driver.parallelism(READS), |selected| {
        let (name, started) = (&selected.cluster.name, Instant::now());
        progress.start(name);
        let (session, context) = (fleet.session(selected), driver.context_of(name, progress));
        let stopped = async {
            match stop.cloned() {
                Some(mut stop) => drop(stop.wait_for(Option::is_some).await),
                None => std::future::pending().await,
            }
        };
        let checked = driver.run(async {
            tokio::select! {
                biased;
                () = stopped => Ok(None),
                drift = tokio::time::timeout(CHECK_TIMEOUT, session::drift(&session)) => drift.ok().transpose().map(Some),
            }
        });
        let drift = match checked.transpose()? {
            Ok(Some(mut drift)) => {
                again::in_findings(&context, &mut drift.findings, &session.sensitive);
                Ok(drift)
            }
            Ok(None) => Err(Trouble::timed_out()),
            Err(failure) => {
                Err(failure.with_options(&again::command(&context, &["plan"], &session.sensitive)).summarize())
            }
        };
        let checked = Checked { cluster: name.clone(), drift, took: started.elapsed(), at: OffsetDateTime::now_utc() };
        report_on(&checked, false, screen).finished(progress, screen);
        Some(checked)
    });
    checks.into_iter().flatten().collect()
}

fn report_on(checked: &Checked, markdown: bool, screen: &Screen) -> Report {
    let row = Row::of_check(checked);
    let Ok(drift) = &checked.drift else { return Report::of_error(row, screen) };
    let out = match screen.format {
        Format::Json => json_line(&drift_json(drift)),
        Format::Human if drift.is_none() => String::new(),
        Format::Human if markdown => drift_markdown(drift),
        Format::Human => drift_text(drift, screen.style()),
    };
    Report::new(row, out)
}

/// Stores the checks if they are a shard's, and hands them back.
fn store(args: &DriftArgs, fleet: &Fleet, clusters: Vec<Checked>) -> (Vec<Checked>, Result<(), Failure>) {
    let Some(shard) = args.fleet.shard else { return (clusters, Ok(())) };
    let (sweep, finished_at) = (args.shards.sweep.clone(), OffsetDateTime::now_utc());
    let result = ShardResult { format: SHARD_FORMAT, shard, sweep, finished_at, clusters };
    let stored = fleet.store_shard(&result).map_err(session::failure_of);
    (result.clusters, stored)
}

/// Returns a check for every selected cluster. It is a failed one if no shard has reported on that cluster.
fn collect(args: &DriftArgs, fleet: &Fleet, context: &Context) -> Result<(Vec<Checked>, Collected), Failure> {
    let (name, max_age) = (args.shards.sweep.as_deref(), args.shards.max_age.map_or(DEFAULT_MAX_AGE, Span::duration));
    let Some((shards, mut reported)) = fleet.collect_shards(name, max_age).map_err(session::failure_of)? else {
        let sweep = name.map(|name| format!(" of sweep {name}")).unwrap_or_default();
        return Err(Failure::Ruled {
            rule: CommandRule::ShardsReported,
            message: format!("no shard{sweep} has stored a result in {}", fleet.state_location().display()),
            todo: Vec::new(),
        });
    };
    let program = again::program(context.chdir.as_deref());
    let mut missing = BTreeSet::new();
    let check_of = |cluster: &ClusterName| {
        if let Some(mut checked) = reported.remove(cluster) {
            for finding in checked.drift.iter_mut().flat_map(|drift| &mut drift.findings) {
                finding.todo = program.complete_hint(&finding.todo);
            }
            return checked;
        }
        missing.insert(cluster.clone());
        let shard = Shard::of(cluster, shards.count);
        let seen = match shards.missing.iter().find(|gap| gap.index == shard.index) {
            Some(gap) => shard_gap(gap, shards.count),
            None => format!("shard {shard} ran with a spec that lacks this cluster"),
        };
        let drift = Err(Failure::ruled(CommandRule::ShardsReported, seen).summarize());
        Checked { cluster: cluster.clone(), drift, took: Duration::ZERO, at: OffsetDateTime::now_utc() }
    };
    let checks = fleet.clusters.iter().map(|selected| &selected.cluster.name).map(check_of).collect();
    Ok((checks, (shards, missing)))
}

/// Sweeps until a signal arrives. An invalid spec is an error at startup, and a failed check of every cluster after that.
fn run_on_schedule(args: &DriftArgs, every: Span, context: &Context) -> Result<Exit, Failure> {
    let driver = {
        let fleet = super::open(&args.fleet, context)?;
        Driver::new(context, &args.fleet, fleet.clusters.iter().map(|selected| &selected.cluster))?
    };
    let (signals, screen) = (driver.listen()?, &context.screen);
    let sweep_once = || {
        let fleet = super::open(&args.fleet, context).map_err(|failure| failure.summarize())?;
        // The log gets a summary of each sweep instead.
        let silent = || Output::to(std::io::sink());
        let progress = FleetProgress::new(fleet.clusters.len(), ProgressFormat::Json, silent(), silent());
        let checks = sweep(&driver, &fleet, &progress, Some(&signals.stop()));
        if signals.requested().is_some() {
            return Ok(Vec::new());
        }
        let (checks, stored) = store(args, &fleet, checks);
        if let Err(failure) = stored {
            failure.show(screen);
        }
        Ok(checks.into_iter().zip(fleet.clusters).map(|(checked, selected)| (checked, selected.drift)).collect())
    };
    let on_sweep = |last: &LastSweep, problems: &[Trouble]| {
        let rows: Vec<Row> = last.clusters.iter().map(Row::of_check).collect();
        screen.out.write(&match screen.format {
            Format::Json => json_line(&fleet_json(FleetCommand::Drift, &rows, None)),
            Format::Human => sweep_log_text(&rows, OffsetDateTime::now_utc(), log_style(&screen.terminal)),
        });
        print_problems(problems, screen);
        if let Some(path) = &args.prometheus
            && let Err(failure) = write(path, &sweep_service_metrics(last))
        {
            failure.show(screen);
        }
    };
    let options = watch::Options { every, listen: args.listen };
    let ran = watch::fleet::run(driver.runtime.handle(), options, sweep_once, on_sweep, signals.stop());
    ran.map_err(|error| Failure::advised(CommandRule::MachineFit, error.advised()))?;
    Ok(Exit::Success)
}
