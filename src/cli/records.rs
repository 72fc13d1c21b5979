//! What the command line records about a run, and the report that it builds from those records.

use std::path::PathBuf;

use super::again;
use super::context::Context;
use super::failure::Failure;
use crate::backup::StoredBackup;
use crate::execute::event::UnexpectedLines;
use crate::session::{
    BackupSummary, CommandRule, Ran, Recorded, Records, Session, kept_backups, restored_at, rungs_before,
    unexpected_lines,
};
use crate::state::State;
use crate::units::{Hinted, Problem};
use crate::view::{
    Again, ReportInput, ReportedBackup, Reporter, RunRecord, RunSummary, report_failed_text, report_html,
};

/// Returns the run with the given ID, or the latest run.
pub(super) fn find_run(records: &Records, id: Option<&str>) -> Result<Recorded, Failure> {
    match id {
        Some(id) => records.run(id).map_err(Failure::from),
        None => records.runs()?.pop().ok_or_else(|| {
            Failure::hinted(
                CommandRule::IdKnown,
                "no runs have been recorded yet",
                "run quorate apply, backup, rollback or restore: each records a run",
            )
        }),
    }
}

/// `again` is the command that resumes the run.
pub(super) fn record(recorded: &Recorded, again: Again) -> RunRecord {
    let mut record = match &recorded.run {
        Ok(run) => RunRecord::new(&recorded.id, run.plan.as_ref().ok(), &run.journal.lines, recorded.is_under_way),
        Err(error) => RunRecord::unreadable(&recorded.id, &error.to_string()),
    };
    record.again = Some(again);
    record
}

pub(super) fn backup_summary(kept: &StoredBackup) -> BackupSummary {
    let manifest = &kept.manifest;
    BackupSummary {
        id: manifest.id.clone(),
        cluster: manifest.cluster.clone(),
        taken_at: manifest.taken_at,
        member: manifest.member.clone(),
        version: manifest.server_version.clone(),
        revision: manifest.v3.as_ref().map(|v3| v3.revision),
        size: manifest.size(),
        checks: manifest.checks.iter().map(ToString::to_string).collect(),
        disagreement: manifest.disagreement.clone(),
        dir: kept.path.display().to_string(),
    }
}

/// Writes the report of a run, then prints its summary. A report that cannot be written is only a warning.
pub(super) fn finish(context: &Context, session: &Session, ran: &Ran, reporter: &Reporter, again: Again) {
    let warn = |Problem { observed: why, .. }: &Problem| {
        tracing::warn!(%why, "could not write the report");
        context.screen.warn(|style| report_failed_text(why, style));
    };
    reporter.finish(&ran.ending, |summary| build_and_save(session, ran, summary, again).inspect_err(warn).ok());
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
    let stored: Again = serde_json::from_slice(&state.command(run)?).ok()?;
    Some(Again { words: stored.words.into_iter().map(with_current_spelling).collect(), ..stored })
}

/// Earlier releases have stored `-age-key` under its former name.
fn with_current_spelling(word: String) -> String {
    match word.strip_prefix("-identity=") {
        Some(file) => format!("-age-key={file}"),
        None => word,
    }
}

/// Records unexpected log lines for `runs show` and the report. Both also work without them.
pub(super) fn record_logs(state: &State, run: &str, logs: &[UnexpectedLines]) {
    // Names, strings and numbers always serialize.
    let text = serde_json::to_vec(logs).unwrap_or_default();
    if let Err(error) = state.keep_logs(run, &text) {
        tracing::warn!(%error, "cannot record the run's log lines");
    }
}

fn build_and_save(session: &Session, ran: &Ran, summary: &RunSummary, again: Again) -> Result<PathBuf, Problem> {
    let state = &session.state;
    let id = &ran.run.id;
    record_logs(state, id, &summary.unexpected);
    let recorded = Recorded { id: id.clone(), run: state.run(id), is_under_way: false };
    let html = html(state, recorded, again)?;
    save_report(state, id, &html)
}

pub(super) fn save_report(state: &State, id: &str, html: &str) -> Result<PathBuf, Problem> {
    state.keep_report(id, html).map_err(|error| error.problem())
}

pub(super) fn html(state: &State, recorded: Recorded, again: Again) -> Result<String, Problem> {
    let record = record(&recorded, again.clone());
    let run = recorded.run.map_err(|error| error.problem())?;
    let stored = kept_backups(&run);
    let backups: Vec<ReportedBackup> = stored
        .iter()
        .map(|stored| ReportedBackup { kept: backup_summary(stored), restored_at: restored_at(&run, stored) })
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
        again: Some(again),
        rungs_before: &before,
    };
    report_html(&input).map_err(Problem::observed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_command_is_suggested_with_the_current_options() {
        let dir = tempfile::tempdir().unwrap();
        let state = State::at(dir.path());
        let run = state.begin_run(&crate::view::testing::fixtures::paused_upgrade()).unwrap().id;
        state.keep_command(&run, br#"{"words":["quorate","restore","-identity=key.txt","b1"],"untold":[]}"#).unwrap();
        assert_eq!(recorded_command(&state, &run).unwrap().command(), "quorate restore -age-key=key.txt b1");
    }
}
