//! What came of a run: gathered from its events, shown at its end.

use std::time::Duration;

use serde::Serialize;
use serde_json::Value;

use crate::execute::availability::{Answers, Measured};
use crate::execute::event::{Event, KnownCause, UnexpectedLines};
use crate::journal::{Detail, Effect, EffectResult, Ending, Entry, Line};
use crate::plan::model::{Action, Kind, Plan, StepId};
use crate::units::{Bytes, MemberName, RaftIndex, Revision, Version};
use crate::view::again::Again;
use crate::view::output::Output;
use crate::view::plans::phrases::{effect, effect_name, title};
use crate::view::progress::availability::{answers_sentence, stall_sentence};
use crate::view::terminal::page::{Page, Style, Tone, cell};
use crate::view::terminal::words::{checks, count, grouped, lasting, listed, milliseconds};

/// Most log lines of a member that are shown at the end; the journal and the host have all.
const MOST_LOG_LINES: usize = 20;
/// Of lines that did not end a run, the first kinds are enough: all are in the report.
const MOST_KINDS: usize = 5;

/// A run that has ended, or is under way.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RunSummary {
    pub run: Option<String>,
    pub cluster: String,
    pub kind: Kind,
    /// What ran when the plan was made.
    #[serde(skip)]
    pub from: Option<Version>,
    pub to: Version,
    /// All steps of the plan, in order.
    pub steps: Vec<StepSummary>,
    pub backups: Vec<BackupMade>,
    pub rollback_points: Vec<RollbackPointMade>,
    pub unexpected: Vec<UnexpectedLines>,
    pub failures: Vec<Failure>,
    /// What clients met, where that was watched.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub availability: Option<Answers>,
    pub took_ms: u64,
    pub ending: Option<Ending>,
    /// The run starts members that were all down, and changes none.
    #[serde(skip)]
    pub only_starts: bool,
    /// It gives members other options, and none another binary.
    #[serde(skip)]
    pub only_options: bool,
    /// Keys of the v2 API are deleted by it.
    #[serde(skip)]
    pub deletes_keys: bool,
    /// The declared version, where this run does not lead to it and no other follows by itself.
    #[serde(skip)]
    pub still_declared: Option<Version>,
    /// Members that a rollback leaves on the newer minor: one that finishes a re-adding does nothing else.
    #[serde(skip)]
    pub not_back: Vec<MemberName>,
    /// What goes on with it, should it end before it is done.
    #[serde(skip)]
    pub again: Again,
    /// How many members the cluster has: each leaves its rollback point in the run that changes it.
    #[serde(skip)]
    pub members: usize,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct StepSummary {
    pub step: StepId,
    pub title: String,
    pub done: bool,
    /// Effects and waits.
    pub took_ms: u64,
    /// What clients met during it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub availability: Option<Measured>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BackupMade {
    pub id: String,
    pub dir: String,
    pub size: Bytes,
    pub revision: Option<Revision>,
    pub checks: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RollbackPointMade {
    pub member: MemberName,
    pub at: String,
    pub path: String,
    pub size: Bytes,
    pub raft_index: Option<RaftIndex>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Failure {
    pub step: StepId,
    pub member: Option<MemberName>,
    pub what: String,
    pub reason: String,
    pub log: Vec<String>,
}

impl RunSummary {
    pub fn new(plan: &Plan, again: Again) -> Self {
        let step = |step: &crate::plan::model::Step| StepSummary {
            step: step.id,
            title: title(&step.action),
            done: false,
            took_ms: 0,
            availability: None,
        };
        Self {
            run: None,
            cluster: plan.cluster.to_string(),
            kind: plan.kind,
            from: plan.summary.from.clone(),
            to: plan.summary.to.clone(),
            steps: plan.steps().map(step).collect(),
            backups: Vec::new(),
            rollback_points: Vec::new(),
            unexpected: Vec::new(),
            failures: Vec::new(),
            availability: None,
            took_ms: 0,
            ending: None,
            only_starts: plan.kind == Kind::Upgrade
                && plan.summary.from.as_ref() == Some(&plan.summary.to)
                && plan.steps().any(|step| matches!(step.action, Action::StartTogether { .. })),
            only_options: plan.changes_options_alone(),
            deletes_keys: plan.steps().any(|step| matches!(step.action, Action::DeleteV2Keys { .. })),
            still_declared: Some(plan.declared.version.clone())
                .filter(|_| matches!(plan.kind, Kind::Upgrade | Kind::Rollback) && plan.later.is_empty())
                .filter(|declared| *declared != plan.summary.to),
            not_back: not_back(plan),
            again,
            members: plan.declared.members.len(),
        }
    }

    pub fn add(&mut self, event: &Event) {
        match event {
            Event::Journal(line) => self.add_line(line),
            Event::UnexpectedLog(log) => self.unexpected.push(log.clone()),
            Event::Waiting { .. } | Event::Progress { .. } | Event::Strip { .. } | Event::Notice { .. } => {}
        }
    }

    pub fn end(&mut self, ending: &Ending, took: Duration) {
        let mut ending = ending.clone();
        // Who reads JSON gets the very commands that a person does.
        if let Ending::Failed { todo, .. } = &mut ending {
            todo.iter_mut().for_each(|what| *what = self.again.told_in(what));
        }
        self.ending = Some(ending);
        self.took_ms = u64::try_from(took.as_millis()).unwrap_or(u64::MAX);
    }

    #[must_use]
    pub fn json(&self) -> Value {
        Output::Summary { summary: self }.to_value()
    }

    fn add_line(&mut self, line: &Line) {
        match &line.entry {
            Entry::RunStarted { run, .. } => self.run = Some(run.clone()),
            Entry::ReadyFor { step, waited_ms, .. } => self.spend(*step, *waited_ms),
            Entry::StepDone { step, waited_ms, .. } => {
                self.spend(*step, *waited_ms);
                if let Some(known) = self.steps.iter_mut().find(|known| known.step == *step) {
                    known.done = true;
                }
            }
            Entry::StepUndone { step, waited_ms, .. } | Entry::GateFailed { step, waited_ms, .. } => {
                self.spend(*step, *waited_ms);
            }
            Entry::Outcome { step, effect, result, took_ms } => {
                self.spend(*step, *took_ms);
                match result {
                    EffectResult::Done { detail } => self.keep(detail, effect, &line.at),
                    EffectResult::Skipped { .. } | EffectResult::AlreadyDone { .. } | EffectResult::LeftOff => {}
                    EffectResult::Refused { reason, .. } => self.fail(*step, effect, reason, &[]),
                    EffectResult::Failed { reason, log, .. } => self.fail(*step, effect, reason, log),
                }
            }
            Entry::Availability { step: None, answers } => self.availability = Some(answers.clone()),
            Entry::Availability { step: Some(step), answers } => {
                if let Some(known) = self.steps.iter_mut().find(|known| known.step == *step) {
                    known.availability = Some(answers.cluster.clone());
                }
            }
            Entry::Intent { .. }
            | Entry::StopRequested { .. }
            | Entry::LockLost { .. }
            | Entry::StallTooLong { .. }
            | Entry::FellSilent { .. }
            | Entry::RunEnded { .. } => {}
        }
    }

    fn spend(&mut self, step: StepId, ms: u64) {
        if let Some(known) = self.steps.iter_mut().find(|known| known.step == step) {
            known.took_ms = known.took_ms.saturating_add(ms);
        }
    }

    fn keep(&mut self, detail: &Detail, what: &Effect, at: &str) {
        match (detail, effect(what, None).0) {
            (Detail::Backup { id, dir, size, revision, checks }, _) => self.backups.push(BackupMade {
                id: id.clone(),
                dir: dir.clone(),
                size: *size,
                revision: *revision,
                checks: checks.clone(),
            }),
            (Detail::RollbackPoint { path, size, raft_index }, Some(member)) => {
                self.rollback_points.push(RollbackPointMade {
                    member: member.clone(),
                    at: at.to_owned(),
                    path: path.clone(),
                    size: *size,
                    raft_index: *raft_index,
                });
            }
            _ => {}
        }
    }

    fn fail(&mut self, step: StepId, what: &Effect, reason: &str, log: &[String]) {
        self.failures.push(Failure {
            step,
            member: effect(what, None).0.cloned(),
            what: effect_name(what).to_owned(),
            reason: reason.to_owned(),
            log: log.to_vec(),
        });
    }
}

const LABEL: usize = 10;

/// What was done, what is left of it, and what to do next.
#[must_use]
pub fn summary_text(summary: &RunSummary, style: Style) -> String {
    let mut page = Page::new(style);
    write_summary(&mut page, summary, true);
    page.finish()
}

/// `logs`: whether it is known what members have logged.
pub(in crate::view) fn write_summary(page: &mut Page, summary: &RunSummary, logs: bool) {
    // Where somebody has to do something, that is the last thing said: it does not scroll away.
    let is_done = matches!(summary.ending, Some(Ending::Succeeded));
    if is_done {
        write_ending(page, summary);
    }
    write_steps(page, summary);
    write_availability(page, summary);
    write_kept(page, summary);
    if logs {
        write_unexpected(page, summary);
    }
    if !is_done {
        page.blank();
        write_ending(page, summary);
    }
}

fn not_back(plan: &Plan) -> Vec<MemberName> {
    if plan.kind != Kind::Rollback || plan.readding().is_none() {
        return Vec::new();
    }
    let has_step = |name: &MemberName| {
        plan.steps().any(|step| matches!(&step.action, Action::Member(action) if action.member == *name))
    };
    let is_newer = |version: &Version| version.minor() > plan.summary.to.minor();
    let newer = plan.basis.members.iter().filter(|(_, member)| member.server_version.as_ref().is_some_and(is_newer));
    newer.map(|(name, _)| name.clone()).filter(|name| !has_step(name)).collect()
}

pub(in crate::view) fn row(page: &mut Page, label: &str, text: &str) {
    page.row(2, &[cell(Tone::Faint, label, LABEL)], Tone::Plain, text);
}

/// What came of the run, in one sentence.
pub(in crate::view) fn ending_sentence(summary: &RunSummary) -> (Tone, String) {
    let took = milliseconds(summary.took_ms);
    let (cluster, to) = (&summary.cluster, &summary.to);
    let named = |id: StepId| {
        let title = summary.steps.iter().find(|step| step.step == id).map(|step| format!(", {}", step.title));
        format!("step {}{}", id.0, title.unwrap_or_default())
    };
    match &summary.ending {
        Some(Ending::Succeeded) => {
            let what = match summary.kind {
                Kind::Create => format!("is created at {to}"),
                Kind::Upgrade if summary.only_starts => "is started".to_owned(),
                Kind::Upgrade | Kind::Downgrade | Kind::NothingToDo => format!("is at {to}"),
                Kind::Backup => "is backed up".to_owned(),
                Kind::Rollback if !summary.not_back.is_empty() => {
                    format!("has all its members again, and is not back at {to} yet")
                }
                Kind::Rollback => format!("is back at {to}"),
                Kind::Restore => format!("is restored, at {to}"),
            };
            (Tone::Good, format!("Done in {took}: cluster {cluster} {what}."))
        }
        Some(Ending::Held { before }) => {
            (Tone::Warn, format!("Held after {took}, before {}: the spec says hold_before.", named(*before)))
        }
        Some(Ending::Interrupted { signal }) => {
            (Tone::Warn, format!("Interrupted by {signal} after {took}, at a safe place."))
        }
        Some(Ending::Failed { step, reason, .. }) => {
            let place = step.map(|id| format!(" at {}", named(id))).unwrap_or_default();
            (Tone::Bad, format!("Failed after {took}{place}: {reason}"))
        }
        None => (Tone::Warn, format!("Cluster {cluster}: the run has not ended, {took} so far.")),
    }
}

/// From where a run was held.
pub(in crate::view) fn way_back(summary: &RunSummary) -> String {
    match (summary.kind, &summary.from) {
        (Kind::Downgrade, Some(from)) => {
            format!(
                "declare version = \"{from}\" and apply: the downgrade is cancelled, and members that are done go up again"
            )
        }
        _ if summary.only_options => {
            let keys = if summary.deletes_keys {
                "; keys of the v2 API that were deleted come back with the backup alone (`quorate restore`)"
            } else {
                ""
            };
            format!(
                "declare the options that were there before (where there was none, etcd's default), and apply: members that \
                 have the new ones are restarted{keys}"
            )
        }
        _ => {
            let rollback = summary.again.as_command("rollback").in_words();
            // Only of a run that was held is it known that the last member has not been taken.
            let later = match summary.ending {
                Some(Ending::Held { .. }) => "",
                _ => "; once all have run the new version, it tells which ways are left, and what each costs",
            };
            format!("run {rollback}: it puts back what was changed, one member after the other{later}")
        }
    }
}

/// Of a member that was put back.
pub(in crate::view) fn runs_as_before(summary: &RunSummary, member: &MemberName) -> String {
    let what = if summary.only_options { "with its old options" } else { "its old binary" };
    format!("{member} runs {what} again")
}

fn write_ending(page: &mut Page, summary: &RunSummary) {
    let (tone, sentence) = ending_sentence(summary);
    page.text(0, tone, &sentence);
    match &summary.ending {
        Some(Ending::Held { .. }) => {
            let again = summary.again.in_words();
            row(page, "go on", &format!("run {again}: after a run that was held here, the next one goes on"));
            row(page, "go back", &way_back(summary));
        }
        Some(Ending::Interrupted { .. }) => {
            let again = summary.again.in_words();
            row(page, "go on", &format!("run {again}: it looks at what is there, and finishes"));
            if summary.kind == Kind::Upgrade {
                row(page, "go back", &way_back(summary));
            }
        }
        Some(Ending::Failed { rolled_back, todo, .. }) => {
            if let Some(member) = rolled_back {
                row(page, "put back", &runs_as_before(summary, member));
            }
            write_failures(page, summary);
            for log in summary.unexpected.iter().filter(|log| !log.causes.is_empty()) {
                let causes: Vec<String> = log.causes.iter().map(known_cause).collect();
                row(page, "cause", &format!("{}: {}", log.member, causes.join("; ")));
            }
            for (place, what) in todo.iter().enumerate() {
                row(page, if place == 0 { "do" } else { "" }, &format!("{}. {what}", place + 1));
            }
        }
        Some(Ending::Succeeded) => {
            let apply = || summary.again.as_command("apply").in_words();
            match &summary.still_declared {
                _ if !summary.not_back.is_empty() => {
                    let rollback = summary.again.as_command("rollback").in_words();
                    let left = listed(&summary.not_back.iter().map(MemberName::as_str).collect::<Vec<_>>());
                    row(page, "go on", &format!("run {rollback}: it takes {left} back as well"));
                }
                Some(declared) if summary.kind == Kind::Rollback => {
                    let to = &summary.to;
                    row(
                        page,
                        "spec",
                        &format!("declares {declared} still: declare version = \"{to}\", or {} goes up again", apply()),
                    );
                }
                Some(declared) => row(page, "go on", &format!("run {}: {declared} is declared", apply())),
                None => {}
            }
        }
        None => {}
    }
    if let Some(run) = &summary.run {
        row(page, "run", run);
    }
}

fn write_failures(page: &mut Page, summary: &RunSummary) {
    let told = match &summary.ending {
        Some(Ending::Failed { reason, .. }) => reason.as_str(),
        _ => "",
    };
    for failure in &summary.failures {
        let whose = failure.member.as_ref().map(|member| format!("{member}: ")).unwrap_or_default();
        // The first line says it already, in full.
        let reason = if told.contains(&failure.reason) { "as above" } else { failure.reason.as_str() };
        row(page, "failed", &format!("step {}, {whose}{}: {reason}", failure.step.0, failure.what));
        write_log(page, &failure.log);
    }
}

fn write_log(page: &mut Page, lines: &[String]) {
    let hidden = lines.len().saturating_sub(MOST_LOG_LINES);
    for line in &lines[hidden..] {
        page.row(2 + LABEL, &[cell(Tone::Faint, "|", 2)], Tone::Plain, line);
    }
    if hidden > 0 {
        page.text(2 + LABEL, Tone::Faint, &format!("and {} more", grouped(hidden as u64)));
    }
}

/// A line of each kind, and how often it was said.
fn write_kinds(page: &mut Page, log: &UnexpectedLines) {
    let shown = &log.lines[..log.lines.len().min(MOST_KINDS)];
    for line in shown {
        let text =
            if line.times > 1 { format!("{} times: {}", grouped(line.times), line.text) } else { line.text.clone() };
        page.row(2 + LABEL, &[cell(Tone::Faint, "|", 2)], Tone::Plain, &text);
    }
    let hidden = log.number().saturating_sub(shown.iter().map(|line| line.times).sum());
    if hidden > 0 {
        page.text(2 + LABEL, Tone::Faint, &format!("and {} more, in the report of the run", grouped(hidden)));
    }
}

pub(in crate::view) fn write_steps(page: &mut Page, summary: &RunSummary) {
    let done: Vec<&StepSummary> = summary.steps.iter().filter(|step| step.done).collect();
    let left: Vec<&StepSummary> = summary.steps.iter().filter(|step| !step.done).collect();
    let named = |steps: &[&StepSummary], times: fn(&StepSummary) -> String| {
        steps
            .iter()
            .map(|step| format!("{} {}{}", step.step.0, step.title, times(step)))
            .collect::<Vec<_>>()
            .join(" · ")
    };
    if !done.is_empty() {
        row(page, "done", &named(&done, |step| format!(" {}", lasting(Duration::from_millis(step.took_ms)))));
    }
    if !left.is_empty() {
        row(page, "not done", &named(&left, |_| String::new()));
    }
}

pub(in crate::view) fn write_availability(page: &mut Page, summary: &RunSummary) {
    let Some(answers) = &summary.availability else {
        let known = summary.steps.iter().filter(|step| step.availability.is_some()).count();
        if known > 0 {
            let steps = count(known, "step", "steps");
            row(
                page,
                "clients",
                &format!("known of {steps} only, for the run was cut off: its report has the figures"),
            );
        }
        return;
    };
    row(page, "clients", &answers_sentence(answers));
    if let Some(stall) = stall_sentence(summary, answers) {
        row(page, "", &stall);
    }
}

pub(in crate::view) fn write_kept(page: &mut Page, summary: &RunSummary) {
    for backup in &summary.backups {
        let revision = backup.revision.map(|at| format!(", revision {}", grouped(at.0))).unwrap_or_default();
        let checks = checks(&backup.checks);
        row(
            page,
            "backup",
            &format!("{}: {}{revision}, in {}; verified: {checks}", backup.id, backup.size, backup.dir),
        );
    }
    for point in &summary.rollback_points {
        let index = point.raft_index.map(|at| format!(", raft index {}", grouped(at.0))).unwrap_or_default();
        row(page, "rollback", &format!("{}: {}, {}{index}, taken {}", point.member, point.path, point.size, point.at));
    }
    if !summary.rollback_points.is_empty() {
        let of_this_run = summary.rollback_points.len();
        let number = count(of_this_run, "rollback point", "rollback points");
        let others = if of_this_run < summary.members {
            " of this run; those of the other members, if any, are of the runs before it"
        } else {
            ""
        };
        row(page, "", &format!("{number}{others}. {}", use_of_points(summary)));
    }
}

/// What rollback points are good for.
pub(in crate::view) fn use_of_points(summary: &RunSummary) -> String {
    summary.again.told_in(match summary.kind {
        Kind::Downgrade => {
            "The way back up is an upgrade, which loses nothing: these are kept for the worst case. Never put one back \
             alone"
        }
        _ => {
            "`quorate rollback` says whether they are needed. They are of different moments: put back only all together, never one \
             alone and never by starting all at once"
        }
    })
}

pub(in crate::view) fn not_read(member: &MemberName, why: &str) -> String {
    format!("the log of {member} was not read, and what it says of this run is not known: {why}")
}

/// Log lines of the time of a task that has no summary; nothing where there were none.
#[must_use]
pub fn unexpected_text(logs: &[UnexpectedLines], style: Style) -> String {
    if logs.is_empty() {
        return String::new();
    }
    let mut page = Page::new(style);
    write_logs(&mut page, logs, true);
    page.finish()
}

fn write_unexpected(page: &mut Page, summary: &RunSummary) {
    if summary.unexpected.is_empty() {
        row(page, "logs", "no unexpected line");
        return;
    }
    // Of a run that failed causes stand beside the reason.
    write_logs(page, &summary.unexpected, !matches!(summary.ending, Some(Ending::Failed { .. })));
}

fn write_logs(page: &mut Page, logs: &[UnexpectedLines], with_causes: bool) {
    for log in logs {
        if let Some(why) = &log.unread {
            page.row(2, &[cell(Tone::Warn, "logs", LABEL)], Tone::Plain, &not_read(&log.member, why));
            continue;
        }
        let number = usize::try_from(log.number()).unwrap_or(usize::MAX);
        let text = format!("{}: {}", log.member, count(number, "unexpected line", "unexpected lines"));
        page.row(2, &[cell(Tone::Warn, "logs", LABEL)], Tone::Plain, &text);
        write_kinds(page, log);
        for cause in log.causes.iter().filter(|_| with_causes) {
            page.row(2, &[cell(Tone::Warn, "cause", LABEL)], Tone::Plain, &known_cause(cause));
        }
    }
}

/// What a line in a log is known to mean, and where to read what to do.
fn known_cause(cause: &KnownCause) -> String {
    format!("{} What to do says `quorate explain {}`", cause.what, cause.name)
}
