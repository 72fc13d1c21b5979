//! The summary of a run, which is collected from its events and shown at its end.

use std::path::Path;
use std::time::Duration;

use serde::Serialize;
use serde_json::Value;

use crate::execute::event::{Event, UnexpectedLines};
use crate::execute::interfaces::availability::{Answers, Measured};
use crate::journal::{Detail, Effect, EffectResult, Ending, Entry, Line};
use crate::plan::model::accept_options;
use crate::plan::model::{Action, Kind, MembershipOperation, Operation, Plan, PlanKind, StageSubject, StepId};
use crate::plan::rules::PlanRule;
use crate::units::{Bytes, Fix, MemberName, RaftIndex, Revision, Timestamp, Version, fix, listed, mention, quorate};
use crate::view::again::Again;
use crate::view::output::Output;
use crate::view::plans::actions::describe;
use crate::view::plans::phrases::{effect, effect_name};
use crate::view::progress::availability::{answers_sentence, stall_sentence};
use crate::view::progress::drill::DrillFigures;
use crate::view::progress::logs;
use crate::view::terminal::page::{LABEL, Page, Style, Tone, cell};
use crate::view::terminal::words::{checks, count, format_duration, grouped, milliseconds};

/// A run that has ended or is in progress.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RunSummary {
    pub run: Option<String>,
    pub cluster: String,
    pub kind: Kind,
    /// The version at plan time.
    #[serde(skip)]
    pub from: Option<Version>,
    pub to: Version,
    /// All steps of the plan, in order.
    pub steps: Vec<StepSummary>,
    pub backups: Vec<BackupMade>,
    pub rollback_points: Vec<RollbackPointMade>,
    pub unexpected: Vec<UnexpectedLines>,
    pub failures: Vec<Failure>,
    /// Availability during the run, if it was measured.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub availability: Option<Answers>,
    pub took_ms: u64,
    pub ending: Option<Ending>,
    /// Set for the run of `restore -as-copy` that starts the copy.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) drill: Option<DrillFigures>,
    #[serde(skip)]
    removes_copy: bool,
    /// The member that was started last, until its step has ended.
    #[serde(skip)]
    pub(crate) awaited: Option<MemberName>,
    /// The run only starts members that were all down.
    #[serde(skip)]
    pub only_starts: bool,
    #[serde(skip)]
    pub(crate) only_ends_turns: bool,
    /// A pause is that of a rotation which the spec has not asked for, so continuing is a decision.
    #[serde(skip)]
    pub(crate) awaits_clients: bool,
    #[serde(skip)]
    subject: Option<StageSubject>,
    #[serde(skip)]
    restarts_only: Vec<MemberName>,
    /// The run pauses once one of these steps is done.
    #[serde(skip)]
    pauses_after: Vec<StepId>,
    /// The run only brings back data for a recovery.
    #[serde(skip)]
    pub only_moves_back: bool,
    /// The run changes options but no binary.
    #[serde(skip)]
    pub only_options: bool,
    /// The run deletes v2 keys.
    #[serde(skip)]
    pub deletes_keys: bool,
    /// The declared version, if this run does not reach it and no later rung follows automatically.
    #[serde(skip)]
    pub still_declared: Option<Version>,
    /// Members that a rollback leaves on the newer minor version, because it only finishes re-adding one member.
    #[serde(skip)]
    pub not_back: Vec<MemberName>,
    /// The command that resumes the run if it ends early.
    #[serde(skip)]
    pub again: Again,
    /// The size of the cluster. Each member gets its rollback point in the run that changes it.
    #[serde(skip)]
    pub members: usize,
    /// The run takes the data of a Kubernetes cluster back in time.
    #[serde(skip)]
    pub rewinds_kubernetes: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct StepSummary {
    pub step: StepId,
    pub title: String,
    pub done: bool,
    /// Time spent in effects and waits.
    pub took_ms: u64,
    /// Availability during the step.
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
    pub at: Timestamp,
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
    pub(crate) fn kind(&self) -> PlanKind {
        PlanKind::from_stored(self.kind, self.subject)
    }

    pub fn new(plan: &Plan, again: Again) -> Self {
        let step = |step: &crate::plan::model::Step| StepSummary {
            step: step.id,
            title: describe(plan, &step.action).title(),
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
            drill: DrillFigures::of(plan),
            removes_copy: plan.removes_copy(),
            awaited: None,
            only_starts: plan.kind().upgrades()
                && plan.summary.from.as_ref() == Some(&plan.summary.to)
                && plan.steps().any(|step| matches!(step.action, Action::StartTogether { .. })),
            only_ends_turns: plan.only_ends_turns(),
            awaits_clients: plan.kind().changes_certificates()
                && plan.declared.certificates.as_ref().is_some_and(|block| !block.holds_before_reissue),
            subject: plan.stages.first().copied(),
            restarts_only: plan.restarts_only.iter().cloned().collect(),
            pauses_after: match plan.pauses_after_first_member() {
                true => plan.turns().into_iter().map(|(id, _)| id).collect(),
                false => Vec::new(),
            },
            only_moves_back: plan.moves_back().is_some(),
            only_options: plan.changes_options_alone(),
            deletes_keys: plan.steps().any(|step| matches!(step.action, Action::DeleteV2Keys { .. })),
            still_declared: ((plan.kind().upgrades() || plan.kind().rolls_back())
                && plan.later.is_empty()
                && !plan.precedes_refusal)
                .then(|| plan.declared.version.clone())
                .filter(|declared| *declared != plan.summary.to),
            not_back: left_on_newer_minor(plan),
            again,
            members: plan.declared.members.len(),
            // A resumed run may have no marker left to write, but it always removes them.
            rewinds_kubernetes: plan.declared.runtime.serves_kubernetes()
                && plan.copy.is_none()
                && (plan.replacement().is_some()
                    || plan.steps().any(|step| matches!(step.action, Action::EndReplacement { gives_up: None, .. }))),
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
        // JSON output suggests the same commands as text output.
        ending.set_fixes(self.again.complete_all(ending.fixes()));
        self.ending = Some(ending);
        self.took_ms = u64::try_from(took.as_millis()).unwrap_or(u64::MAX);
    }

    pub fn json(&self) -> Value {
        Output::Summary { summary: self }.to_value()
    }

    fn add_line(&mut self, line: &Line) {
        if let Some(drill) = &mut self.drill {
            drill.add_line(line);
        }
        match &line.entry {
            Entry::Intent { effect: Effect::Operate { member, operation: Operation::Start { .. } }, .. }
            | Entry::Intent { effect: Effect::Membership { member, operation: MembershipOperation::Start }, .. } => {
                self.awaited = Some(member.clone());
            }
            Entry::StepDone { .. } | Entry::StepUndone { .. } => self.awaited = None,
            _ => {}
        }
        match &line.entry {
            Entry::RunStarted { run, .. } => self.run = Some(run.clone()),
            Entry::ReadyFor { step, waited_ms, .. } => self.add_time(*step, *waited_ms),
            Entry::StepDone { step, waited_ms, .. } => {
                self.add_time(*step, *waited_ms);
                if let Some(known) = self.steps.iter_mut().find(|known| known.step == *step) {
                    known.done = true;
                }
            }
            Entry::StepUndone { step, waited_ms, .. } | Entry::GateFailed { step, waited_ms, .. } => {
                self.add_time(*step, *waited_ms);
            }
            Entry::Outcome { step, effect, result, took_ms } => {
                self.add_time(*step, *took_ms);
                match result {
                    EffectResult::Done { detail } => self.record_artifact(detail, effect, line.at),
                    EffectResult::Skipped { .. } | EffectResult::AlreadyDone { .. } | EffectResult::LeftOff => {}
                    EffectResult::Refused { reason, .. } => self.record_failure(*step, effect, reason, &[]),
                    EffectResult::Failed { reason, log, .. } => self.record_failure(*step, effect, reason, log),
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

    fn add_time(&mut self, step: StepId, ms: u64) {
        if let Some(known) = self.steps.iter_mut().find(|known| known.step == step) {
            known.took_ms = known.took_ms.saturating_add(ms);
        }
    }

    fn record_artifact(&mut self, detail: &Detail, what: &Effect, at: Timestamp) {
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
                    at,
                    path: path.clone(),
                    size: *size,
                    raft_index: *raft_index,
                });
            }
            _ => {}
        }
    }

    fn record_failure(&mut self, step: StepId, what: &Effect, reason: &str, log: &[String]) {
        self.failures.push(Failure {
            step,
            member: effect(what, None).0.cloned(),
            what: effect_name(what).to_owned(),
            reason: reason.to_owned(),
            log: log.to_vec(),
        });
    }
}

/// `report` is the path of the run's HTML report.
pub(in crate::view) fn summary_text(
    summary: &RunSummary,
    verbose: bool,
    report: Option<&Path>,
    style: Style,
) -> String {
    let mut page = Page::new(style);
    if verbose {
        write_details(&mut page, summary, true);
    } else {
        write_overview(&mut page, summary);
    }
    if let Some(path) = report {
        row(&mut page, "report", path.display().to_string());
    }
    write_outcome(&mut page, summary, verbose);
    page.finish()
}

/// Writes the detailed summary. `has_logs` is false if the members' log lines were not kept.
pub(in crate::view) fn write_summary(page: &mut Page, summary: &RunSummary, has_logs: bool) {
    write_details(page, summary, has_logs);
    write_outcome(page, summary, true);
}

fn write_details(page: &mut Page, summary: &RunSummary, has_logs: bool) {
    if let Some(run) = &summary.run {
        row(page, "run", run);
    }
    write_steps(page, summary);
    write_availability(page, summary);
    write_kept(page, summary);
    if has_logs && summary.unexpected.is_empty() {
        row(page, "logs", "no unexpected lines");
    }
    logs::write_lines(page, &summary.unexpected);
}

fn write_overview(page: &mut Page, summary: &RunSummary) {
    write_availability(page, summary);
    for backup in &summary.backups {
        row(page, "backup", format!("{} ({}, verified)", backup.dir, backup.size));
    }
    if !summary.rollback_points.is_empty() {
        let points = count(summary.rollback_points.len(), "rollback point", "rollback points");
        row(page, "kept", format!("{points}, next to the data directories"));
    }
    logs::write_count(page, &summary.unexpected);
    // Otherwise the outcome quotes the log of the member that failed.
    if summary.failures.iter().all(|failure| failure.log.is_empty()) {
        logs::write_top_messages(page, &summary.unexpected);
    }
}

fn left_on_newer_minor(plan: &Plan) -> Vec<MemberName> {
    if !plan.kind().rolls_back() || plan.readding().is_none() {
        return Vec::new();
    }
    let has_step = |name: &MemberName| {
        plan.steps().any(|step| matches!(&step.action, Action::Member(action) if action.member == *name))
    };
    let is_newer = |version: &Version| version.minor() > plan.summary.to.minor();
    let newer = plan.basis.members.iter().filter(|(_, member)| member.server_version.as_ref().is_some_and(is_newer));
    newer.map(|(name, _)| name.clone()).filter(|name| !has_step(name)).collect()
}

pub(in crate::view) fn row(page: &mut Page, label: &str, text: impl Into<Fix>) {
    page.hint(2, cell(Tone::Faint, label, LABEL), text);
}

/// The outcome of the run in one sentence.
pub(in crate::view) fn ending_sentence(summary: &RunSummary) -> (Tone, String) {
    let took = milliseconds(summary.took_ms);
    let cluster = &summary.cluster;
    let to = &summary.to;
    let named = |id: StepId| {
        let title = summary.steps.iter().find(|step| step.step == id).map(|step| format!(", {}", step.title));
        format!("step {}{}", id.0, title.unwrap_or_default())
    };
    match &summary.ending {
        Some(Ending::Succeeded) => {
            let what = match summary.kind() {
                PlanKind::MoveData => "has its data where the spec says".to_owned(),
                PlanKind::NotifyClients => "has given its URLs to the clients".to_owned(),
                PlanKind::EditKubeadmConfig => "is described by kubeadm-config".to_owned(),
                PlanKind::Restart if summary.only_ends_turns => "has all its members back in service".to_owned(),
                PlanKind::Restart if !summary.restarts_only.is_empty() => {
                    format!("is healthy after the restart of {}", listed(&summary.restarts_only))
                }
                PlanKind::Restart => "is restarted".to_owned(),
                PlanKind::Reboot => "is healthy after the reboots".to_owned(),
                PlanKind::Defrag => "is defragmented".to_owned(),
                PlanKind::Certificates => "has its new certificate files".to_owned(),
                PlanKind::Destroy if summary.removes_copy => "(the copy) is destroyed".to_owned(),
                PlanKind::Destroy => "is destroyed".to_owned(),
                PlanKind::Create => format!("is created at {to}"),
                PlanKind::Upgrade if summary.only_starts => "is started".to_owned(),
                PlanKind::Upgrade | PlanKind::Downgrade | PlanKind::NothingToDo => format!("is at {to}"),
                PlanKind::Backup => "is backed up".to_owned(),
                PlanKind::Urls => "has its new URLs".to_owned(),
                PlanKind::Auth => "has the declared users and roles".to_owned(),
                PlanKind::Tools => format!("has the tools of {to}"),
                PlanKind::RestoreKeys => "has the restored keys".to_owned(),
                PlanKind::Rollback if !summary.not_back.is_empty() => {
                    format!("has all its members again, but is not back at {to} yet")
                }
                PlanKind::Rollback => format!("is back at {to}"),
                PlanKind::Install => "has its members installed. The backup is not restored yet".to_owned(),
                PlanKind::InstallMissing => "has the missing parts again. No member was started yet".to_owned(),
                PlanKind::Restore => match &summary.drill {
                    Some(drill) => format!("is a separate copy of {}, at {to}", drill.source),
                    None => format!("is restored, at {to}"),
                },
                PlanKind::Recover if summary.only_moves_back => {
                    "has the data back in place, but no quorum yet".to_owned()
                }
                PlanKind::Recover => "has quorum again".to_owned(),
                PlanKind::Membership => "has the declared members".to_owned(),
            };
            (Tone::Good, format!("Done in {took}: cluster {cluster} {what}."))
        }
        Some(Ending::Held { before }) => {
            let is_after_first =
                summary.steps.iter().any(|step| step.done && summary.pauses_after.contains(&step.step));
            let why = if is_after_first {
                "the spec sets hold_after"
            } else if summary.awaits_clients {
                "the members now trust the new CA, and the clients must too"
            } else {
                "the spec sets hold_before"
            };
            (Tone::Warn, format!("Paused after {took}, before {}: {why}.", named(*before)))
        }
        Some(Ending::Postponed { before, reason }) => {
            (Tone::Warn, format!("Paused after {took}, before {}: {reason}.", named(*before)))
        }
        Some(Ending::WindowClosed { before }) => {
            (Tone::Warn, format!("Paused after {took}, before {}: the maintenance window has closed.", named(*before)))
        }
        Some(Ending::Interrupted { signal }) => match &summary.awaited {
            Some(member) => (
                Tone::Warn,
                format!("Interrupted by {signal} after {took}. {member} was started, but may not be healthy."),
            ),
            None => (Tone::Warn, format!("Interrupted by {signal} after {took}, at a safe point.")),
        },
        Some(Ending::Failed { step, reason, .. }) => {
            let location = step.map(|id| format!(" at {}", named(id))).unwrap_or_default();
            (Tone::Bad, format!("Failed after {took}{location}: {reason}"))
        }
        None => (Tone::Warn, format!("Cluster {cluster}: the run has not ended after {took}.")),
    }
}

/// How to roll back a run that was paused or interrupted.
pub(in crate::view) fn rollback_hint(summary: &RunSummary) -> Fix {
    match (summary.kind(), &summary.from) {
        (PlanKind::Recover, _) => {
            fix!("to use another member's data instead, stop all members and run ", quorate!("recover", "-from=NAME"))
        }
        (PlanKind::Urls, _) => fix!("declare the previous addresses and apply. TLS between the members stays"),
        (PlanKind::MoveData, _) => crate::view::plans::actions::moves::UNDO.into(),
        (PlanKind::NotifyClients | PlanKind::EditKubeadmConfig, _) => {
            fix!("apply the previous spec")
        }
        (PlanKind::Tools, _) => fix!("each replaced tool is kept beside the new one, as .NAME.quorate-previous"),
        (PlanKind::InstallMissing, _) => fix!("nothing was replaced, so there is nothing to roll back"),
        (PlanKind::Auth, _) => fix!("declare the previous users and roles, and apply"),
        (PlanKind::Certificates, _) => {
            fix!("declare the previous CA as ca_cert, keep the new one in trust, and apply")
        }
        (PlanKind::Membership, _) => {
            fix!("declare the previous members and apply: a removed member joins again as a new one")
        }
        (PlanKind::Destroy, _) => {
            fix!("while no member has been moved aside, apply starts them again; after that, restore the final backup")
        }
        (PlanKind::Downgrade, Some(from)) => {
            fix!(
                "declare version = \"{from}\" and apply: this cancels the downgrade and upgrades the changed members again"
            )
        }
        // `rollback` takes a mixed cluster to the older version, which is where this run is going.
        (_, Some(from)) if *from > summary.to => {
            fix!("declare version = \"{from}\" and apply: this upgrades the changed members again")
        }
        _ if summary.only_options => {
            let keys = if summary.deletes_keys {
                fix!("; deleted v2 keys can only be restored from the backup (", mention!("restore", "BACKUP"), ")")
            } else {
                fix!("")
            };
            fix!(
                "declare the previous options (or etcd's defaults, if they were not set) and apply: this \
                 restarts the changed members",
                keys
            )
        }
        _ => {
            let rollback = summary.again.as_command("rollback").invocation();
            // Only a paused run is certain to have left the last member unchanged.
            let later = match summary.ending {
                Some(Ending::Held { .. }) => "",
                _ => "; if all have run the new version, it lists the remaining options and their costs",
            };
            fix!("run ", rollback, " to revert the changed members one by one{later}")
        }
    }
}

/// Describes a member that was rolled back.
pub(in crate::view) fn runs_as_before(summary: &RunSummary, member: &MemberName) -> String {
    if matches!(summary.kind(), PlanKind::Restart | PlanKind::Reboot | PlanKind::Certificates) {
        return format!("{member} runs again");
    }
    let what = if summary.only_options { "with its old options" } else { "its old binary" };
    format!("{member} runs {what} again")
}

fn write_outcome(page: &mut Page, summary: &RunSummary, verbose: bool) {
    let failed = matches!(summary.ending, Some(Ending::Failed { .. }));
    if !failed {
        logs::write_causes(page, &summary.unexpected);
    }
    page.paragraph_break();
    let (tone, sentence) = ending_sentence(summary);
    page.text(0, tone, &sentence);
    for [label, value] in summary.drill.iter().flat_map(DrillFigures::rows) {
        row(page, &label, value);
    }
    if summary.rewinds_kubernetes && summary.ending == Some(Ending::Succeeded) {
        let components = "kube-apiserver, kube-controller-manager and kube-scheduler on every control-plane node (move \
                          their manifests out of the folder and back), then the kubelets: they still cache the replaced data";
        row(page, "restart", components);
    }
    match &summary.ending {
        Some(Ending::Held { .. }) => {
            let mut again = summary.again.clone();
            if summary.awaits_clients {
                again.words.extend(accept_options(&[PlanRule::CaNewToClients.into()].into()));
                row(page, "continue", fix!("once every client trusts the new CA, run ", again.invocation()));
            } else {
                row(page, "continue", fix!("run ", again.invocation(), ", which continues past this point"));
            }
            if !summary.kind().repeats_members() {
                row(page, "roll back", rollback_hint(summary));
            }
        }
        Some(Ending::Postponed { .. }) => row(page, "continue", fix!("later, run ", summary.again.invocation())),
        Some(Ending::WindowClosed { .. }) => {
            row(page, "continue", fix!("in the next window, run ", summary.again.invocation()));
        }
        Some(Ending::Interrupted { .. }) => {
            let again = summary.again.invocation();
            row(page, "continue", fix!("run ", again, " to finish from the cluster's current state"));
            if summary.kind().upgrades() {
                row(page, "roll back", rollback_hint(summary));
            }
        }
        Some(ending @ Ending::Failed { rolled_back, .. }) => {
            if let Some(member) = rolled_back {
                row(page, "reverted", runs_as_before(summary, member));
            }
            write_failures(page, summary, verbose);
            logs::write_causes(page, &summary.unexpected);
            for (index, what) in ending.fixes().iter().enumerate() {
                row(page, if index == 0 { "fix" } else { "" }, fix!(format!("{}. ", index + 1), what));
            }
        }
        Some(Ending::Succeeded) if summary.kind().ends_cluster() => {
            let run = summary.run.as_deref().unwrap_or("RUN");
            row(page, "kept", format!("each member's data on its host, as PATH.quorate-replaced-{run}"));
            for backup in &summary.backups {
                let mut restore = summary.again.as_command("restore");
                restore.words.push(backup.id.clone());
                row(page, "undo", fix!("run ", restore.invocation(), format!(" with version = \"{}\"", summary.to)));
            }
        }
        Some(Ending::Succeeded) => {
            let apply = || summary.again.as_command("apply").invocation();
            match &summary.still_declared {
                _ if !summary.not_back.is_empty() => {
                    let rollback = summary.again.as_command("rollback").invocation();
                    let left = listed(summary.not_back.iter().map(MemberName::as_str).collect::<Vec<_>>());
                    row(page, "continue", fix!("run ", rollback, " to roll back {left} too"));
                }
                Some(declared) if summary.kind().rolls_back() => {
                    let to = &summary.to;
                    row(
                        page,
                        "spec",
                        fix!("still declares {declared}: set version = \"{to}\", or ", apply(), " will upgrade again"),
                    );
                }
                Some(declared) => {
                    row(page, "continue", fix!("run ", apply(), " to reach {declared}, which the spec declares"))
                }
                None => {}
            }
        }
        None => {}
    }
}

fn write_failures(page: &mut Page, summary: &RunSummary, verbose: bool) {
    let headline = match &summary.ending {
        Some(Ending::Failed { reason, .. }) => reason.as_str(),
        _ => "",
    };
    let first_with_log = summary.failures.iter().position(|failure| !failure.log.is_empty());
    for (index, failure) in summary.failures.iter().enumerate() {
        let member = failure.member.as_ref().map(|member| format!("{member}: ")).unwrap_or_default();
        let reason = if headline.contains(&failure.reason) { "see above" } else { failure.reason.as_str() };
        row(page, "failed", format!("step {}, {member}{}: {reason}", failure.step.0, failure.what));
        if verbose {
            logs::write_failure_lines(page, &failure.log);
        } else if first_with_log == Some(index) {
            logs::write_failure_messages(page, &failure.log);
        }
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
        row(page, "done", named(&done, |step| format!(" {}", format_duration(Duration::from_millis(step.took_ms)))));
    }
    if !left.is_empty() {
        row(page, "not done", named(&left, |_| String::new()));
    }
}

pub(in crate::view) fn write_availability(page: &mut Page, summary: &RunSummary) {
    let Some(answers) = &summary.availability else {
        let known = summary.steps.iter().filter(|step| step.availability.is_some()).count();
        if known > 0 {
            let steps = count(known, "step", "steps");
            row(page, "clients", format!("measured for only {steps}, because the run was interrupted; see the report"));
        }
        return;
    };
    row(page, "clients", answers_sentence(answers));
    if let Some(stall) = stall_sentence(summary, answers) {
        row(page, "", &stall);
    }
}

pub(in crate::view) fn write_kept(page: &mut Page, summary: &RunSummary) {
    for backup in &summary.backups {
        let revision = backup.revision.map(|at| format!(", revision {}", grouped(at.0))).unwrap_or_default();
        let checks = checks(&backup.checks);
        row(page, "backup", format!("{}: {}{revision}, in {}; verified: {checks}", backup.id, backup.size, backup.dir));
    }
    for point in &summary.rollback_points {
        let index = point.raft_index.map(|at| format!(", raft index {}", grouped(at.0))).unwrap_or_default();
        row(page, "rollback", format!("{}: {}, {}{index}, taken {}", point.member, point.path, point.size, point.at));
    }
    if !summary.rollback_points.is_empty() {
        let of_this_run = summary.rollback_points.len();
        let number = count(of_this_run, "rollback point", "rollback points");
        let others =
            if of_this_run < summary.members { " from this run; any others are from earlier runs" } else { "" };
        row(page, "", fix!("{number}{others}. ", use_of_points(summary)));
    }
}

/// How to use the rollback points.
pub(in crate::view) fn use_of_points(summary: &RunSummary) -> Fix {
    summary.again.complete(match summary.kind() {
        PlanKind::Downgrade => {
            fix!(
                "To undo the downgrade, upgrade again, which loses nothing. These copies are a last resort: \
                 never restore just one"
            )
        }
        _ => {
            fix!(
                mention!("rollback"),
                " shows whether they are needed. They were taken at different times, so never restore just one, \
                 and never start all members from them at once"
            )
        }
    })
}
