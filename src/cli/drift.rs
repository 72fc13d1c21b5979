//! `quorate drift`: reports drift and health problems, once or on a schedule.

use std::path::Path;
use std::time::Instant;

use time::OffsetDateTime;

use super::again;
use super::args::DriftArgs;
use super::context::{Context, Format};
use super::exit::Exit;
use super::failure::Failure;
use super::session::{self, Signals};
use crate::atomic_file::{self, Kind};
use crate::session::CommandRule;
use crate::spec::cluster_names;
use crate::units::{Hinted, Span};
use crate::view::{
    Looked, Terminal, TerminalKind, drift_json, drift_junit, drift_junit_failed, drift_markdown, drift_metrics,
    drift_text, error_json, json_line, look_text, ruled_error_text, watch_metrics,
};
use crate::watch::{self, Last, Look, Trouble};

pub fn run(args: &DriftArgs, context: &Context) -> Result<Exit, Failure> {
    match args.every {
        Some(every) => go_on(args, every, context),
        None => once(args, context),
    }
}

fn once(args: &DriftArgs, context: &Context) -> Result<Exit, Failure> {
    let began = Instant::now();
    // Write the files for an invalid spec or a failed check too. Otherwise the previous files would still report a
    // healthy cluster.
    let session = session::open(context).or_else(|failure| {
        // Best effort: alerts are keyed by the cluster name.
        let declared = cluster_names(&context.dir);
        let only = Some(declared.as_slice()).filter(|names| names.len() == 1).and_then(|names| names.first());
        let cluster = context.cluster.as_ref().or(only).map_or("", String::as_str);
        write_failed(args, cluster, began, &failure)?;
        Err(failure)
    })?;
    let reporter = context.screen.reporter(None);
    let look = session::patiently(&context.screen, &reporter, session.patience(), session::drift(&session));
    let looked = super::runtime()?.block_on(look);
    reporter.close();
    let name = session.cluster.name.as_str();
    let mut drift = looked.or_else(|failure| {
        write_failed(args, name, began, &failure)?;
        Err(failure)
    })?;
    again::in_findings(context, &mut drift.findings, &session.sensitive);
    if let Some(path) = &args.prometheus {
        write(path, &drift_metrics(name, Looked::Seen(&drift), began.elapsed(), OffsetDateTime::now_utc()))?;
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
fn write_failed(args: &DriftArgs, cluster: &str, began: Instant, failure: &Failure) -> Result<(), Failure> {
    let now = OffsetDateTime::now_utc();
    if let Some(path) = &args.prometheus {
        write(path, &drift_metrics(cluster, Looked::Failed, began.elapsed(), now))?;
    }
    if let Some(path) = &args.junit {
        write(path, &drift_junit_failed(cluster, &failure.in_brief().seen, now))?;
    }
    Ok(())
}

/// Checks on a schedule until a signal arrives. An invalid spec is an error at startup, and a failed check after that.
fn go_on(args: &DriftArgs, every: Span, context: &Context) -> Result<Exit, Failure> {
    session::open(context)?;
    let options = watch::Options { every, listen: args.listen };
    super::runtime()?.block_on(async {
        let signals = Signals::listen()?;
        let said = |last: &Last, problems: &[Trouble]| tell(args, context, last, problems);
        let ran = watch::run(options, async || look(context).await, said, signals.stop()).await;
        ran.map_err(|error| Failure::advised(CommandRule::MachineFit, error.advised()))
    })?;
    Ok(Exit::Success)
}

/// Runs one check. The spec is reloaded each time, because it may have changed.
async fn look(context: &Context) -> Look {
    let session = match session::open(context) {
        Ok(session) => session,
        Err(failure) => return Look { cluster: None, policy: None, drift: Err(failure.in_brief()) },
    };
    let mut drift = session::drift(&session).await.map_err(|failure| failure.in_brief());
    if let Ok(drift) = &mut drift {
        again::in_findings(context, &mut drift.findings, &session.sensitive);
    }
    Look { cluster: Some(session.cluster.name.clone()), policy: Some(session.drift.clone()), drift }
}

fn tell(args: &DriftArgs, context: &Context, last: &Last, problems: &[Trouble]) {
    let screen = &context.screen;
    let style = |terminal: &Terminal| match terminal.kind {
        TerminalKind::Live => terminal.style,
        TerminalKind::Lines => terminal.style.in_whole_lines(),
    };
    screen.out.write(&match (screen.format, &last.drift) {
        (Format::Json, Ok(drift)) => json_line(&drift_json(drift)),
        (Format::Json, Err(Trouble { rule, seen, todo })) => json_line(&error_json(seen, todo, Some(rule))),
        (Format::Human, _) => look_text(last, style(&screen.terminal)),
    });
    for Trouble { rule, seen, todo } in problems {
        match screen.format {
            Format::Json => screen.out.write(&json_line(&error_json(seen, todo, Some(rule)))),
            Format::Human => screen.err.write(&ruled_error_text(seen, todo, rule, style(&screen.err_terminal))),
        }
    }
    if let Some(path) = &args.prometheus
        && let Err(failure) = write(path, &watch_metrics(Some(last)))
    {
        failure.show(screen);
    }
}

fn write(path: &Path, text: &str) -> Result<(), Failure> {
    atomic_file::write(path, text.as_bytes(), Kind::Public).map_err(|why| Failure::Ruled {
        rule: CommandRule::FileUsable,
        message: format!("cannot write {}: {why}", path.display()),
        todo: vec!["choose a file in a writable directory".to_owned()],
    })
}
