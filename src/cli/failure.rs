//! Command failures, and how they are printed.

use std::path::Path;

use super::exit::Exit;
use super::screen::{Format, Screen};
use crate::plan::model::Refusal;
use crate::session::frontend::ApplyError;
use crate::session::{CommandRule, Session, SessionError};
use crate::spec::Diagnostic;
use crate::state::StateError;
use crate::state::plan_file::PlanFileError;
use crate::units::Advised;
use crate::view::{
    Again, diagnostics_json, diagnostics_text, error_json, refusals_json, refusals_text, ruled_error_text, stale_json,
    stale_text,
};
use crate::watch::Trouble;

pub enum Failure {
    /// The spec is invalid. Contains its errors and warnings.
    Spec(Vec<miette::Report>),
    /// There is no safe plan.
    Refused {
        cluster: String,
        refusals: Vec<Refusal>,
        /// Earlier stages of the same command have run.
        follows_changes: bool,
    },
    /// A saved plan is stale. Each difference is one sentence.
    Stale {
        differences: Vec<String>,
        /// The command that creates a new plan, in backticks.
        anew: String,
    },
    /// The command line is invalid.
    Usage(String),
    /// Any other error, with its rule, message and hints.
    Ruled { rule: CommandRule, message: String, todo: Vec<String> },
}

impl Failure {
    pub fn ruled(rule: CommandRule, message: impl Into<String>) -> Self {
        Self::Ruled { rule, message: message.into(), todo: Vec::new() }
    }

    pub(super) fn hinted(rule: CommandRule, message: impl Into<String>, hint: &str) -> Self {
        Self::Ruled { rule, message: message.into(), todo: vec![hint.to_owned()] }
    }

    pub(super) fn of_spec(found: Vec<Diagnostic>) -> Self {
        Self::Spec(reports(found))
    }

    pub fn advised(rule: CommandRule, Advised { seen, advice }: Advised) -> Self {
        Self::Ruled { rule, message: seen, todo: advice }
    }

    /// Adds the current command's options to the suggested commands.
    pub fn with_options(mut self, again: &Again) -> Self {
        let change = |advice: &mut String| *advice = again.complete_hint(advice);
        match &mut self {
            Self::Ruled { rule, todo, .. } => {
                *todo = advice(*rule, todo).iter().map(|one| again.complete_hint(one)).collect()
            }
            Self::Refused { refusals, .. } => refusals.iter_mut().map(|refusal| &mut refusal.fix).for_each(change),
            Self::Stale { anew, .. } => change(anew),
            Self::Spec(_) | Self::Usage(_) => {}
        }
        self
    }

    /// Summarizes the failure for the drift service, which keeps running. For an invalid spec, only the first error is
    /// kept.
    pub fn summarize(&self) -> Trouble {
        let (rule, seen, todo) = match self {
            Self::Spec(reports) => {
                let first = reports.first();
                let rule = first.and_then(|report| report.code()).map(|rule| rule.to_string()).unwrap_or_default();
                let what = first.map(ToString::to_string).unwrap_or_default();
                let todo = "run `quorate validate` to see all errors and their locations".to_owned();
                return Trouble { rule, seen: format!("the spec is not valid: {what}"), todo: vec![todo] };
            }
            Self::Refused { refusals, .. } if let Some(first) = refusals.iter().min() => {
                return Trouble { rule: first.rule.clone(), seen: first.seen.clone(), todo: vec![first.fix.clone()] };
            }
            Self::Refused { cluster, .. } => {
                (CommandRule::StepDone, format!("the plan for cluster {cluster} was refused"), vec![])
            }
            Self::Stale { differences, .. } => (CommandRule::SavedPlanHolds, differences.join("; "), vec![]),
            Self::Usage(message) => (CommandRule::CommandLine, message.clone(), advice(CommandRule::CommandLine, &[])),
            Self::Ruled { rule, message, todo } => (*rule, message.clone(), advice(*rule, todo)),
        };
        Trouble { rule: rule.name().to_owned(), seen, todo }
    }

    /// Prints the failure: as JSON on standard output if `-json` is set, and otherwise as text on standard error.
    pub fn show(&self, screen: &Screen) -> Exit {
        match screen.format {
            Format::Json => screen.out.write(&screen.json(self.json())),
            Format::Human => screen.err.write(&self.text(screen)),
        }
        Exit::Error
    }

    pub(super) fn text(&self, screen: &Screen) -> String {
        let style = screen.err_terminal.style;
        match self {
            Self::Spec(reports) => diagnostics_text(diagnostics(reports), style),
            Self::Refused { cluster, refusals, follows_changes: true } => {
                crate::view::later_refusals_text(cluster, refusals, style)
            }
            Self::Refused { cluster, refusals, .. } => refusals_text(cluster, refusals, style),
            Self::Stale { differences, anew } => stale_text(differences, anew, style),
            Self::Usage(message) => {
                let rule = CommandRule::CommandLine;
                ruled_error_text(message, &advice(rule, &[]), rule.name(), style)
            }
            Self::Ruled { rule, message, todo } => ruled_error_text(message, &advice(*rule, todo), rule.name(), style),
        }
    }

    pub(super) fn json(&self) -> serde_json::Value {
        match self {
            Self::Spec(reports) => diagnostics_json(diagnostics(reports)),
            Self::Refused { cluster, refusals, .. } => refusals_json(cluster, refusals),
            Self::Stale { differences, .. } => stale_json(differences),
            Self::Usage(message) => {
                let rule = CommandRule::CommandLine;
                error_json(message, &advice(rule, &[]), Some(rule.name()))
            }
            Self::Ruled { rule, message, todo } => error_json(message, &advice(*rule, todo), Some(rule.name())),
        }
    }
}

/// Returns the error's own hints, or the rule's default hint if there are none.
fn advice(rule: CommandRule, own: &[String]) -> Vec<String> {
    if own.is_empty() { vec![rule.advice()] } else { own.to_vec() }
}

pub fn diagnostics(reports: &[miette::Report]) -> impl Iterator<Item = &dyn miette::Diagnostic> {
    reports.iter().map(|report| -> &dyn miette::Diagnostic { &**report })
}

impl From<PlanFileError> for Failure {
    fn from(error: PlanFileError) -> Self {
        let rule = match &error {
            PlanFileError::Read { .. }
            | PlanFileError::Write { .. }
            | PlanFileError::NotAFile { .. }
            | PlanFileError::NotForPlans { .. } => CommandRule::FileUsable,
            PlanFileError::Unsaveable { .. }
            | PlanFileError::Empty { .. }
            | PlanFileError::TooLarge { .. }
            | PlanFileError::CutShort { .. }
            | PlanFileError::NotJson { .. }
            | PlanFileError::NotAPlan { .. }
            | PlanFileError::OlderFormat { .. }
            | PlanFileError::NewerFormat { .. }
            | PlanFileError::Damaged { .. }
            | PlanFileError::Edited { .. } => CommandRule::SavedPlanWhole,
        };
        Self::hinted(rule, error.to_string(), error.fix())
    }
}

/// For commands that use the state directory without opening a session.
impl From<StateError> for Failure {
    fn from(error: StateError) -> Self {
        failure_of(error.into())
    }
}

impl From<ApplyError> for Failure {
    fn from(error: ApplyError) -> Self {
        match error {
            ApplyError::NoRung { until, rungs } => {
                let rungs = rungs.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
                Self::Usage(format!("-until {until}: this plan has no rung to {until}, only to {rungs}"))
            }
            ApplyError::Changed(differences) => {
                let message = format!(
                    "these facts changed after the plan was shown: {}\nthe approved plan is stale, so nothing was changed",
                    differences.join("; ")
                );
                Self::hinted(CommandRule::Approved, message, "run the same command again to create a new plan")
            }
            ApplyError::UnapprovedStage { subject, version } => Self::hinted(
                CommandRule::Approved,
                format!(
                    "the next stage ({}, at {version}) is not in the approved plan",
                    crate::view::subject_name(subject)
                ),
                "run `quorate plan` to see the remaining work, then `quorate apply` to continue",
            ),
        }
    }
}

pub(super) fn session_failure(error: SessionError, session: &Session) -> Failure {
    match error {
        SessionError::Refused(refusals) => {
            Failure::Refused { cluster: session.cluster.name.to_string(), refusals, follows_changes: false }
        }
        error => failure_of(error),
    }
}

pub fn failure_of(error: SessionError) -> Failure {
    match error {
        SessionError::Spec(diagnostics) => Failure::of_spec(diagnostics.0),
        SessionError::Stale(differences) => Failure::Stale { differences, anew: "`quorate plan -out=FILE`".to_owned() },
        SessionError::Refused(refusals) => {
            Failure::Refused { cluster: String::new(), refusals, follows_changes: false }
        }
        error => {
            let explained = error.explain();
            // Errors that carry their own rule were handled above.
            let rule = error.rule().unwrap_or(CommandRule::StepDone);
            Failure::Ruled { rule, message: explained.seen, todo: explained.todo }
        }
    }
}

/// Converts diagnostics for the view, with paths relative to the current directory.
pub fn reports(mut found: Vec<Diagnostic>) -> Vec<miette::Report> {
    // Only used in messages: on failure, paths stay absolute.
    let here = std::env::current_dir().unwrap_or_default();
    for place in found.iter_mut().filter_map(|one| one.place.as_mut()) {
        if let Ok(short) = Path::new(&place.file).strip_prefix(&here) {
            place.file = short.display().to_string();
        }
    }
    found.into_iter().map(miette::Report::new).collect()
}

pub(super) fn report_output_error(screen: &Screen, why: &str) {
    let rule = CommandRule::FileUsable;
    let message = format!("cannot write to standard output: {why}");
    let text = ruled_error_text(&message, &[rule.advice()], rule.name(), screen.err_terminal.style);
    screen.err.write(&text);
}
