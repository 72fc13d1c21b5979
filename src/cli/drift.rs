//! `quorate drift`: reports drift and health problems, once or on a schedule.

use std::path::Path;
use std::time::Instant;

use time::OffsetDateTime;

use super::again;
use super::args::DriftArgs;
use super::context::{Context, Format, Screen};
use super::exit::Exit;
use super::failure::Failure;
use super::session::{self, Signals};
use crate::atomic_file::{self, Kind};
use crate::session::CommandRule;
use crate::spec::cluster_names;
use crate::units::{Hinted, Span};
use crate::view::{
    Looked, Style, Terminal, TerminalKind, check_log_text, drift_json, drift_junit, drift_junit_failed, drift_markdown,
    drift_metrics, drift_text, error_json, json_line, ruled_error_text, watch_metrics,
};
use crate::watch::{self, CheckResult, Last, Trouble};

pub fn run(args: &DriftArgs, context: &Context) -> Result<Exit, Failure> {
    if args.shards.sweep.is_some() && !args.shards.collect && args.fleet.shard.is_none() {
        return Err(Failure::Usage("-sweep requires -shard or -collect".to_owned()));
    }
    if args.shards.collect || args.fleet.is_fleet(context)? {
        return super::fleet::drift::run(args, context);
    }
    match args.every {
        Some(every) => run_on_schedule(args, every, context),
        None => run_once(args, context),
    }
}

fn run_once(args: &DriftArgs, context: &Context) -> Result<Exit, Failure> {
    let started = Instant::now();
    // Write the files for an invalid spec or a failed check too. Otherwise the previous files would still report a
    // healthy cluster.
    let session = session::open(context).or_else(|failure| {
        // Best effort: alerts are keyed by the cluster name.
        let declared = cluster_names(&context.dir);
        let only = Some(declared.as_slice()).filter(|names| names.len() == 1).and_then(|names| names.first());
        let cluster = context.cluster.as_ref().or(only).map_or("", String::as_str);
        write_failed(args, cluster, started, &failure)?;
        Err(failure)
    })?;
    let reporter = context.screen.reporter(None);
    let check =
        session::with_wait_notice(&context.screen, &reporter, session.describe_timeouts(), session::drift(&session));
    let checked = super::runtime()?.block_on(check);
    reporter.close();
    let name = session.cluster.name.as_str();
    let mut drift = checked.or_else(|failure| {
        write_failed(args, name, started, &failure)?;
        Err(failure)
    })?;
    again::in_findings(context, &mut drift.findings, &session.sensitive);
    if let Some(path) = &args.prometheus {
        write(path, &drift_metrics(name, Looked::Seen(&drift), started.elapsed(), OffsetDateTime::now_utc()))?;
    }
    if let Some(path) = &args.junit {
        write(path, &drift_junit(&drift))?;
    }
    let screen = &context.screen;
    screen.out.write(&match screen.format {
        Format::Json => json_line(&drift_json(&drift)),
        Format::Human if args.markdown => drift_markdown(&drift),
        Format::Human => drift_text(&drift, screen.style()),
    });
    Ok(if drift.is_none() { Exit::Success } else { Exit::Found })
}

/// Writes the metrics and JUnit files for a failed check.
pub(super) fn write_failed(
    args: &DriftArgs,
    cluster: &str,
    started: Instant,
    failure: &Failure,
) -> Result<(), Failure> {
    let now = OffsetDateTime::now_utc();
    if let Some(path) = &args.prometheus {
        write(path, &drift_metrics(cluster, Looked::Failed, started.elapsed(), now))?;
    }
    if let Some(path) = &args.junit {
        write(path, &drift_junit_failed(cluster, &failure.summarize().seen, now))?;
    }
    Ok(())
}

/// Checks on a schedule until a signal arrives. An invalid spec is an error at startup, and a failed check after that.
fn run_on_schedule(args: &DriftArgs, every: Span, context: &Context) -> Result<Exit, Failure> {
    session::open(context)?;
    let options = watch::Options { every, listen: args.listen };
    super::runtime()?.block_on(async {
        let signals = Signals::listen()?;
        let on_check = |last: &Last, problems: &[Trouble]| print_check(args, context, last, problems);
        let ran = watch::run(options, async || check_drift(context).await, on_check, signals.stop()).await;
        ran.map_err(|error| Failure::advised(CommandRule::MachineFit, error.advised()))
    })?;
    Ok(Exit::Success)
}

/// Runs one check. The spec is reloaded each time, because it may have changed.
async fn check_drift(context: &Context) -> CheckResult {
    let session = match session::open(context) {
        Ok(session) => session,
        Err(failure) => return CheckResult { cluster: None, policy: None, drift: Err(failure.summarize()) },
    };
    let mut drift = session::drift(&session).await.map_err(|failure| failure.summarize());
    if let Ok(drift) = &mut drift {
        again::in_findings(context, &mut drift.findings, &session.sensitive);
    }
    CheckResult { cluster: Some(session.cluster.name.clone()), policy: Some(session.drift.clone()), drift }
}

fn print_check(args: &DriftArgs, context: &Context, last: &Last, problems: &[Trouble]) {
    let screen = &context.screen;
    screen.out.write(&match (screen.format, &last.drift) {
        (Format::Json, Ok(drift)) => json_line(&drift_json(drift)),
        (Format::Json, Err(Trouble { rule, seen, todo })) => json_line(&error_json(seen, todo, Some(rule))),
        (Format::Human, _) => check_log_text(last, log_style(&screen.terminal)),
    });
    print_problems(problems, screen);
    if let Some(path) = &args.prometheus
        && let Err(failure) = write(path, &watch_metrics(Some(last)))
    {
        failure.show(screen);
    }
}

pub(super) fn print_problems(problems: &[Trouble], screen: &Screen) {
    for Trouble { rule, seen, todo } in problems {
        match screen.format {
            Format::Json => screen.out.write(&json_line(&error_json(seen, todo, Some(rule)))),
            Format::Human => screen.err.write(&ruled_error_text(seen, todo, rule, log_style(&screen.err_terminal))),
        }
    }
}

pub(super) fn log_style(terminal: &Terminal) -> Style {
    match terminal.kind {
        TerminalKind::Live => terminal.style,
        TerminalKind::Lines => terminal.style.unwrapped(),
    }
}

pub(super) fn write(path: &Path, text: &str) -> Result<(), Failure> {
    atomic_file::write(path, text.as_bytes(), Kind::Public).map_err(|why| Failure::Ruled {
        rule: CommandRule::FileUsable,
        message: format!("cannot write {}: {why}", path.display()),
        todo: vec!["choose a file in a writable directory".to_owned()],
    })
}
