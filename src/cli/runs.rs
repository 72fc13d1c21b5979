//! `quorate runs`: lists recorded runs with their time, user and outcome.

use super::args::RunsShowArgs;
use super::context::{Context, Format};
use super::exit::Exit;
use super::failure::Failure;
use super::report::resume_command;
use super::session::{self, failure_of};
use crate::session::{CommandRule, Recorded, Records};
use crate::view::{RunRecord, history_json, history_text, json_line, runs_json, runs_text};

pub fn list(context: &Context) -> Result<Exit, Failure> {
    let records = session::open_runs(context)?;
    let recorded = records.runs().map_err(failure_of)?;
    let to_record =
        |run: &Recorded| RunRecord { again: Some(resume_command(context, &records, &run.id)), ..record(run) };
    let runs: Vec<RunRecord> = recorded.iter().map(to_record).collect();
    let screen = &context.screen;
    screen.out.write(&match screen.format {
        Format::Json => json_line(&runs_json(&runs)),
        Format::Human => runs_text(&runs, screen.style()),
    });
    Ok(Exit::Success)
}

pub fn show(args: &RunsShowArgs, context: &Context) -> Result<Exit, Failure> {
    let records = session::open_runs(context)?;
    let recorded = find_run(&records, args.id.as_deref())?;
    let record = RunRecord { again: Some(resume_command(context, &records, &recorded.id)), ..record(&recorded) };
    let run = recorded.run?;
    let unexpected = records.unexpected_lines(&run.id);
    let (plan, journal) = (run.plan.as_ref().ok(), &run.journal);
    let screen = &context.screen;
    screen.out.write(&match screen.format {
        Format::Json => json_line(&history_json(&record, plan, (&journal.lines, journal.torn), unexpected.as_deref())),
        Format::Human => {
            history_text(&record, plan, (&journal.lines, journal.torn), unexpected.as_deref(), screen.style())
        }
    });
    Ok(Exit::Success)
}

/// Returns the run with the given ID, or the latest run.
pub(super) fn find_run(records: &Records, id: Option<&str>) -> Result<Recorded, Failure> {
    match id {
        Some(id) => records.run(id).map_err(failure_of),
        None => records.runs().map_err(failure_of)?.pop().ok_or_else(|| Failure::Ruled {
            rule: CommandRule::IdKnown,
            message: "no runs have been recorded yet".to_owned(),
            todo: vec!["run quorate apply, backup, rollback or restore: each records a run".to_owned()],
        }),
    }
}

pub(super) fn record(recorded: &Recorded) -> RunRecord {
    match &recorded.run {
        Ok(run) => RunRecord::new(&recorded.id, run.plan.as_ref().ok(), &run.journal.lines, recorded.is_under_way),
        Err(error) => RunRecord::unreadable(&recorded.id, &error.to_string()),
    }
}
