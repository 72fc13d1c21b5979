//! `quorate report`: writes the report of a recorded run. Every run also writes one when it ends.

use std::path::{Path, PathBuf};

use super::args::ReportArgs;
use super::context::{Context, Format};
use super::exit::Exit;
use super::failure::Failure;
use super::session;
use super::{again, backup, runs};
use crate::execute::event::UnexpectedLines;
use crate::plan::file;
use crate::session::{
    CommandRule, Ran, Recorded, Records, Session, kept_backups, restored_at, rungs_before, unexpected_lines,
};
use crate::state::State;
use crate::units::{Advised, Hinted};
use crate::view::{
    Again, ReportInput, ReportedBackup, Reporter, RunRecord, RunSummary, json_line, report_failed_text, report_html,
    report_json, report_text,
};

pub fn run(args: &ReportArgs, context: &Context) -> Result<Exit, Failure> {
    let records = session::open_runs(context)?;
    let recorded = runs::find_run(&records, args.id.as_deref())?;
    let recorded = Recorded { run: Ok(recorded.run?), ..recorded };
    let id = recorded.id.clone();
    let unusable = |error| Failure::advised(CommandRule::StateUsable, error);
    let again = resume_command(context, &records, &id);
    let html = html(&records.state, recorded, Some(again)).map_err(unusable)?;
    if args.out.as_deref() == Some(Path::new("-")) {
        context.screen.out.write(&html);
        return Ok(Exit::Success);
    }
    let path = match &args.out {
        Some(path) => {
            file::write(html.as_bytes(), path)?;
            path.clone()
        }
        None => save_report(&records.state, &id, &html).map_err(unusable)?,
    };
    let screen = &context.screen;
    screen.out.write(&match screen.format {
        Format::Json => json_line(&report_json(&id, &path, html.len())),
        Format::Human => report_text(&path, screen.style()),
    });
    Ok(Exit::Success)
}

/// Writes the report of a run, then prints its summary. A report that cannot be written is only a warning.
pub(super) fn finish(context: &Context, session: &Session, ran: &Ran, reporter: &Reporter, again: Again) {
    let screen = &context.screen;
    let warn = |Advised { seen: why, .. }: &Advised| {
        tracing::warn!(%why, "could not write the report");
        if screen.format == Format::Human {
            screen.err.write(&report_failed_text(why, screen.err_terminal.style));
        }
    };
    reporter
        .finish_with_report(&ran.ending, |summary| build_and_save(session, ran, summary, again).inspect_err(warn).ok());
}

/// Records the command at the start of a run, for later reports.
pub(super) fn record_command(state: &State, run: &str, again: &Again) {
    // Strings always serialize.
    let text = serde_json::to_vec(again).unwrap_or_default();
    if let Err(error) = state.keep_command(run, &text) {
        tracing::warn!(%error, "cannot record the run's command");
    }
}

/// Returns the command that resumes a run.
pub(super) fn resume_command(context: &Context, records: &Records, id: &str) -> Again {
    match recorded_command(&records.state, id) {
        // Use the original options: without its variables, the spec may declare a different version.
        Some(again) => again::from_here(context, again),
        None => again::command(context, &["apply"], &records.sensitive),
    }
}

fn recorded_command(state: &State, run: &str) -> Option<Again> {
    serde_json::from_slice(&state.command(run)?).ok()
}

/// Records unexpected log lines for `runs show` and the report. Both also work without them.
pub(super) fn record_logs(state: &State, run: &str, logs: &[UnexpectedLines]) {
    // Names, strings and numbers always serialize.
    let text = serde_json::to_vec(logs).unwrap_or_default();
    if let Err(error) = state.keep_logs(run, &text) {
        tracing::warn!(%error, "cannot record the run's log lines");
    }
}

fn build_and_save(session: &Session, ran: &Ran, summary: &RunSummary, again: Again) -> Result<PathBuf, Advised> {
    let (state, id) = (session.state(), &ran.run.id);
    record_logs(state, id, &summary.unexpected);
    let recorded = Recorded { id: id.clone(), run: state.run(id), is_under_way: false };
    let html = html(state, recorded, Some(again))?;
    save_report(state, id, &html)
}

fn save_report(state: &State, id: &str, html: &str) -> Result<PathBuf, Advised> {
    state.keep_report(id, html).map_err(|error| error.advised())
}

fn html(state: &State, recorded: Recorded, again: Option<Again>) -> Result<String, Advised> {
    let record = RunRecord { again: again.clone(), ..runs::record(&recorded) };
    let run = recorded.run.map_err(|error| error.advised())?;
    let stored = kept_backups(&run);
    let backups: Vec<ReportedBackup> = stored
        .iter()
        .map(|stored| ReportedBackup { kept: backup::summary(stored), restored_at: restored_at(&run, stored) })
        .collect();
    let unexpected = unexpected_lines(state, &run.id);
    let before: Vec<RunRecord> = rungs_before(state, &run)
        .iter()
        .map(|earlier| RunRecord::new(&earlier.id, earlier.plan.as_ref().ok(), &earlier.journal.lines, false))
        .collect();
    let input = ReportInput {
        record: &record,
        plan: run.plan.as_ref().ok(),
        lines: &run.journal.lines,
        torn: run.journal.torn,
        backups: &backups,
        unexpected: unexpected.as_deref(),
        again,
        rungs_before: &before,
    };
    report_html(&input).map_err(|seen| Advised { seen, advice: Vec::new() })
}
