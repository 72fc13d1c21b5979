//! Renders the list of stored runs, and the steps of one run from its journal.

use std::time::Duration;

use serde::Serialize;
use serde_json::Value;

use crate::execute::event::UnexpectedLines;
use crate::journal::{Ending, Entry, Line, stop_signal};
use crate::plan::model::{Command, Kind, Plan};
use crate::units::{Fix, Timestamp, fix, quorate};
use crate::view::again::Again;
use crate::view::output::Output;
use crate::view::plans::actions::operations;
use crate::view::progress::narrate::Narrator;
use crate::view::progress::summary::RunSummary;
use crate::view::progress::summary_text::{row, write_availability, write_kept, write_steps, write_summary};
use crate::view::terminal::page::{Page, Style, Tone, cell};
use crate::view::terminal::words::{count, milliseconds, sentence};

/// A summary of one run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RunRecord {
    pub id: String,
    pub cluster: Option<String>,
    pub kind: Option<Kind>,
    pub from: Option<String>,
    pub to: Option<String>,
    /// The final version of the multi-version upgrade, if more rungs were planned after this one.
    pub on_the_way_to: Option<String>,
    pub who: Option<String>,
    pub controller: Option<String>,
    pub began: Option<Timestamp>,
    /// The time of the last journal line.
    pub last: Option<Timestamp>,
    pub took_ms: Option<u64>,
    #[serde(flatten)]
    pub state: RunStatus,
    #[serde(skip)]
    pub command: Option<Command>,
    /// The command that resumes the run, if known.
    #[serde(skip)]
    pub again: Option<Again>,
}

/// The status of a run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "RunState"))]
#[serde(tag = "state", rename_all = "kebab-case")]
pub enum RunStatus {
    Ended {
        ending: Ending,
    },
    /// The run is in progress and holds the state lock.
    #[default]
    UnderWay,
    /// The journal has no final entry, and the run is no longer active.
    Died {
        /// The effect that was started and has no recorded outcome.
        in_hand: Option<String>,
        /// The signal that had asked the run to stop. A second signal makes it exit immediately.
        after_signal: Option<String>,
    },
    Unreadable {
        reason: String,
    },
}

impl RunRecord {
    /// Describes the outcome, with the next step for a run that died.
    pub(in crate::view) fn describe_outcome(&self) -> (Tone, String) {
        let (tone, how) = describe_state(&self.state);
        let mut how = Fix::from(how);
        if matches!(self.state, RunStatus::Died { .. }) {
            match self.command.as_ref().map(Command::name) {
                None | Some("apply" | "backup") => {
                    how.push(fix!("; run ", quorate!("plan"), " to see the remaining work"))
                }
                Some(command) => how.push(fix!("; run ", quorate!(command), " to continue")),
            }
        }
        match &self.again {
            Some(again) => (tone, again.complete(how).to_plain_text()),
            None => (tone, how.to_plain_text()),
        }
    }

    pub fn new(id: &str, plan: Option<&Plan>, lines: &[Line], is_under_way: bool) -> Self {
        let first = lines.first().map(|line| line.at);
        let last = lines.last().map(|line| line.at);
        let mut record = Self {
            id: id.to_owned(),
            cluster: plan.map(|plan| plan.cluster.to_string()),
            kind: plan.map(|plan| plan.kind),
            from: plan.and_then(|plan| plan.summary.from.as_ref()).map(ToString::to_string),
            to: plan.map(|plan| plan.summary.to.to_string()),
            on_the_way_to: plan.filter(|plan| !plan.later.is_empty()).map(|plan| plan.goal().to_string()),
            took_ms: first
                .zip(last)
                .filter(|(first, last)| first <= last)
                .map(|(first, last)| crate::clock::millis(last.since(first))),
            command: plan.map(|plan| plan.request.command.clone()),
            began: first,
            last,
            state: state(plan, lines, is_under_way),
            ..Self::default()
        };
        if let Some(Entry::RunStarted { cluster, who, controller, .. }) = lines.first().map(|line| &line.entry) {
            record.cluster = Some(cluster.clone());
            record.who = Some(who.clone());
            record.controller = Some(controller.clone());
        }
        record
    }

    pub fn unreadable(id: &str, reason: &str) -> Self {
        Self { id: id.to_owned(), state: RunStatus::Unreadable { reason: reason.to_owned() }, ..Self::default() }
    }

    fn has_succeeded(&self) -> bool {
        matches!(self.state, RunStatus::Ended { ending: Ending::Succeeded })
    }

    /// Returns whether this run completed what an earlier run of the same cluster left unfinished.
    fn finished(&self, earlier: &Self) -> bool {
        if self.cluster != earlier.cluster || !self.has_succeeded() || earlier.has_succeeded() {
            return false;
        }
        if [self.kind, earlier.kind].into_iter().flatten().any(Kind::ends_cluster) {
            return self.kind == earlier.kind;
        }
        let changes = |run: &Self| run.kind.is_some_and(|kind| !kind.only_reads() && !kind.is_maintenance());
        let is_repeat = self.kind == earlier.kind && self.kind.is_some_and(Kind::is_maintenance);
        self.cluster.is_some() && self.to == earlier.to && (is_repeat || changes(self) && changes(earlier))
    }

    pub(in crate::view) fn description(&self) -> String {
        let to = self.to.as_deref().unwrap_or("?");
        match (self.kind, &self.from) {
            (None, _) => "unknown operation (the plan is unreadable)".to_owned(),
            (Some(Kind::Upgrade | Kind::Downgrade), Some(from)) if from == to => format!("restarts at {to}"),
            (Some(Kind::Upgrade | Kind::Downgrade), Some(from)) => {
                let goal = self.on_the_way_to.as_ref().map(|goal| format!(" (target {goal})"));
                format!("{from} to {to}{}", goal.unwrap_or_default())
            }
            (Some(kind @ (Kind::Restart | Kind::Defrag | Kind::Certificates)), _) => format!("{kind} at {to}"),
            (Some(Kind::Reconfigure), _) => format!("restarts at {to}"),
            (Some(Kind::Start), _) => format!("start at {to}"),
            (Some(Kind::Reboot), _) => "reboot of the hosts".to_owned(),
            (Some(Kind::Destroy), _) => "destruction".to_owned(),
            (Some(Kind::Urls), _) => "change of URLs".to_owned(),
            (Some(Kind::Tools), _) => "update of the tools".to_owned(),
            (Some(Kind::RepairHosts), _) => "repair of units and modes".to_owned(),
            (Some(Kind::MoveData), _) => "move of data".to_owned(),
            (Some(Kind::NotifyClients), _) => "update of the clients".to_owned(),
            (Some(Kind::EditKubeadmConfig), _) => "update of kubeadm-config".to_owned(),
            (Some(Kind::Auth), _) => "change of users".to_owned(),
            (Some(Kind::RestoreKeys), _) => "restore of keys".to_owned(),
            (Some(Kind::InstallMissing), _) => "installation of missing parts".to_owned(),
            (Some(Kind::Backup), _) => "backup".to_owned(),
            (Some(Kind::Membership), _) => format!("membership change at {to}"),
            (Some(Kind::Recover), _) => format!("recovery at {to}"),
            (Some(Kind::Create), _) => format!("creation at {to}"),
            (Some(kind), _) => format!("{kind} {to}"),
        }
    }
}

fn state(plan: Option<&Plan>, lines: &[Line], is_under_way: bool) -> RunStatus {
    if let Some(Entry::RunEnded { ending }) = lines.last().map(|line| &line.entry) {
        return RunStatus::Ended { ending: ending.clone() };
    }
    if is_under_way {
        return RunStatus::UnderWay;
    }
    let in_hand = match lines.last().map(|line| &line.entry) {
        Some(Entry::Intent { step, effect }) => {
            let suffix = effect.member.as_ref().map(|member| format!(" of {member}")).unwrap_or_default();
            Some(format!("step {}: {}{suffix}", step.0, operations::name_of(plan, *step, effect)))
        }
        _ => None,
    };
    RunStatus::Died { in_hand, after_signal: stop_signal(lines).map(str::to_owned) }
}

fn describe_state(state: &RunStatus) -> (Tone, String) {
    match state {
        RunStatus::Ended { ending } => describe_ending(ending),
        RunStatus::UnderWay => (Tone::Strong, "in progress".to_owned()),
        RunStatus::Died { in_hand, after_signal } => {
            let during = in_hand.as_ref().map(|what| format!(" in {what}")).unwrap_or_default();
            let why = match after_signal {
                Some(signal) => format!("exited immediately{during}, after {signal} had requested a stop"),
                None => format!("ended unexpectedly{during}: the controller died"),
            };
            (Tone::Bad, why)
        }
        RunStatus::Unreadable { reason } => (Tone::Bad, format!("cannot be read: {reason}")),
    }
}

pub(in crate::view) fn describe_ending(ending: &Ending) -> (Tone, String) {
    match ending {
        Ending::Succeeded => (Tone::Good, "succeeded".to_owned()),
        Ending::WindowClosed { before } => (Tone::Plain, format!("window closed before step {}", before.0)),
        Ending::Postponed { before, .. } => (Tone::Plain, format!("postponed before step {}", before.0)),
        Ending::Held { before } => (Tone::Warn, format!("paused before step {}", before.0)),
        Ending::Interrupted { signal } => (Tone::Warn, format!("interrupted by {signal}")),
        Ending::Failed { step, reason, rolled_back, .. } => {
            let place = step.map(|step| format!(" at step {}", step.0)).unwrap_or_default();
            let back = rolled_back.as_ref().map(|member| format!("; {member} was rolled back to its old binary"));
            (Tone::Bad, format!("failed{place}: {reason}{}", back.unwrap_or_default()))
        }
    }
}

/// Renders a list of runs, oldest first.
pub fn runs_text(runs: &[RunRecord], style: Style) -> String {
    let mut page = Page::new(style);
    for (place, run) in runs.iter().enumerate() {
        let (tone, how) = run.describe_outcome();
        page.text(0, Tone::Strong, &run.id);
        if let Some(cluster) = &run.cluster {
            let took = match (&run.state, &run.began, run.took_ms) {
                (RunStatus::UnderWay, Some(began), _) => format!(", since {}", began.whole_second()),
                (_, _, Some(ms)) => format!(", {}", milliseconds(ms)),
                _ => String::new(),
            };
            let by = run.who.as_deref().zip(run.controller.as_deref());
            let by = by.map(|(who, controller)| format!(", by {who} on {controller}")).unwrap_or_default();
            page.text(2, Tone::Plain, &format!("cluster {cluster}, {}{by}{took}", run.description()));
        }
        page.text(2, tone, &how);
        if let Some(later) = runs[place + 1..].iter().find(|later| later.finished(run)) {
            page.text(2, Tone::Good, &format!("its target was reached later, by run {}", later.id));
        }
        page.blank();
    }
    page.text(0, Tone::Strong, &format!("{}.", count(runs.len(), "run")));
    if let Some(last) = runs.last() {
        let hint = fix!("Run ", quorate!("runs", "show", "ID"), " to see the steps of a run.");
        page.text(0, Tone::Faint, &last.again.clone().unwrap_or_default().complete(hint).to_plain_text());
    }
    page.finish()
}

pub fn runs_json(runs: &[RunRecord]) -> Value {
    Output::Runs { count: runs.len(), runs }.to_value()
}

/// Renders one run step by step. `torn` says whether the last line of its journal was truncated. `unexpected` has the
/// members' unexpected log lines, if they were recorded.
pub fn history_text(
    record: &RunRecord,
    plan: Option<&Plan>,
    (lines, torn): (&[Line], bool),
    unexpected: Option<&[UnexpectedLines]>,
    style: Style,
) -> String {
    let mut page = Page::new(style);
    let cluster = record.cluster.as_deref().unwrap_or("?");
    page.text(0, Tone::Strong, &format!("Run {} of cluster {cluster}: {}", record.id, record.description()));
    page.blank();
    write_timeline(&mut page, plan, lines);
    if torn {
        page.text(0, Tone::Warn, "The last line was truncated by a crash, and is omitted.");
    }
    page.blank();
    let summary = summary(plan, lines, record, unexpected);
    match (&record.state, &summary) {
        (RunStatus::Ended { .. }, Some(summary)) => write_summary(&mut page, summary, unexpected.is_some()),
        (_, summary) => {
            let (tone, how) = record.describe_outcome();
            page.text(0, tone, &format!("{}.", sentence(&how)));
            row(&mut page, "run", &record.id);
            if let Some(summary) = summary {
                write_steps(&mut page, summary);
                write_availability(&mut page, summary);
                write_kept(&mut page, summary);
            }
        }
    }
    page.finish()
}

pub fn history_json(
    record: &RunRecord,
    plan: Option<&Plan>,
    (lines, torn): (&[Line], bool),
    unexpected: Option<&[UnexpectedLines]>,
) -> Value {
    let summary = summary(plan, lines, record, unexpected);
    Output::Run { run: record, torn, journal: lines, summary: summary.as_ref().map(RunSummary::to_json) }.to_value()
}

pub(in crate::view) fn summary(
    plan: Option<&Plan>,
    lines: &[Line],
    record: &RunRecord,
    unexpected: Option<&[UnexpectedLines]>,
) -> Option<RunSummary> {
    let plan = plan?;
    let words = || std::iter::once("quorate".to_owned()).chain(plan.finishing_arguments()).collect();
    let again = record.again.clone().unwrap_or_else(|| Again { words: words(), untold: Vec::new() });
    let mut summary = RunSummary::new(plan, again);
    lines.iter().for_each(|line| summary.run.record(line));
    summary.unexpected = unexpected.unwrap_or_default().to_vec();
    summary.took_ms = record.took_ms.unwrap_or_default();
    if let RunStatus::Ended { ending } = &record.state {
        summary.end(ending, Duration::from_millis(summary.took_ms));
    }
    Some(summary)
}

fn write_timeline(page: &mut Page, plan: Option<&Plan>, lines: &[Line]) {
    /// The width of `2026-01-02T15:04:05.678Z` and a space.
    const TIME: usize = 25;
    let narrator = Narrator::new(plan);
    for line in lines {
        for (tone, text, below) in narrator.recount(line) {
            page.row(0, &[cell(Tone::Faint, &line.at.to_string(), TIME)], tone, &text);
            for line in below {
                page.row(TIME, &[cell(Tone::Faint, "|", 2)], Tone::Plain, &line);
            }
        }
    }
}
