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
use crate::units::{Fix, Problem, TypedFixes, fix, quorate};
use crate::view::{
    Again, diagnostics_json, diagnostics_text, error_json, failure_text, refusals_json, refusals_text, stale_json,
    stale_plan_text,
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
        typed: TypedFixes,
    },
    /// The command line is invalid.
    Usage(String),
    /// Any other error, with its rule, message and hints.
    Ruled { rule: CommandRule, message: String, todo: Vec<String>, typed: TypedFixes },
}

impl Failure {
    pub fn ruled(rule: CommandRule, message: impl Into<String>) -> Self {
        Self::with_fixes(rule, message.into(), Vec::new())
    }

    pub(super) fn with_fixes(rule: CommandRule, message: String, fixes: Vec<Fix>) -> Self {
        Self::Ruled { rule, message, todo: Fix::texts(&fixes), typed: TypedFixes(fixes) }
    }

    pub(super) fn of_problem(rule: CommandRule, problem: Problem) -> Self {
        Self::with_fixes(rule, problem.observed, problem.fixes)
    }

    /// Returns the error's own fixes, or that of its rule if there are none.
    fn fixes(&self) -> Vec<Fix> {
        match self {
            Self::Ruled { rule, todo, .. } if todo.is_empty() => vec![rule.fix()],
            Self::Ruled { todo, typed, .. } => typed.of(todo),
            Self::Usage(_) => vec![CommandRule::CommandLine.fix()],
            Self::Spec(_) | Self::Stale { .. } | Self::Refused { .. } => Vec::new(),
        }
    }

    pub(super) fn stale(differences: Vec<String>, replan: Fix) -> Self {
        Self::Stale { differences, anew: replan.to_string(), typed: TypedFixes(vec![replan]) }
    }

    pub(super) fn hinted(rule: CommandRule, message: impl Into<String>, fix: impl Into<Fix>) -> Self {
        Self::with_fixes(rule, message.into(), vec![fix.into()])
    }

    pub(super) fn of_spec(found: Vec<Diagnostic>) -> Self {
        Self::Spec(reports(found))
    }

    /// Adds the current command's options to the suggested commands.
    pub fn with_options(self, again: &Again) -> Self {
        let fixes = self.fixes();
        match self {
            Self::Ruled { rule, message, .. } => Self::with_fixes(rule, message, again.complete_all(fixes)),
            Self::Refused { cluster, mut refusals, follows_changes } => {
                for refusal in &mut refusals {
                    refusal.set_fix(again.complete(refusal.typed_fix()));
                }
                Self::Refused { cluster, refusals, follows_changes }
            }
            Self::Stale { differences, anew, typed } => Self::stale(differences, again.complete(typed.of_one(&anew))),
            Self::Spec(_) | Self::Usage(_) => self,
        }
    }

    /// Summarizes the failure for the drift service, which keeps running. For an invalid spec, only the first error is
    /// kept.
    pub fn summarize(&self) -> Trouble {
        let (rule, seen, todo) = match self {
            Self::Spec(reports) => {
                let first = reports.first();
                let rule = first.and_then(|report| report.code()).map(|rule| rule.to_string()).unwrap_or_default();
                let what = first.map(ToString::to_string).unwrap_or_default();
                let todo = fix!("run ", quorate!("validate"), " to see all errors and their locations");
                return Trouble::new(rule, format!("the spec is not valid: {what}"), vec![todo]);
            }
            Self::Refused { refusals, .. } if let Some(first) = refusals.iter().min() => {
                return Trouble::new(first.rule.clone(), first.seen.clone(), vec![first.typed_fix()]);
            }
            Self::Refused { cluster, .. } => {
                (CommandRule::StepDone, format!("the plan for cluster {cluster} was refused"), vec![])
            }
            Self::Stale { differences, .. } => (CommandRule::SavedPlanHolds, differences.join("; "), vec![]),
            Self::Usage(message) => (CommandRule::CommandLine, message.clone(), self.fixes()),
            Self::Ruled { rule, message, .. } => (*rule, message.clone(), self.fixes()),
        };
        Trouble::new(rule.name().to_owned(), seen, todo)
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
            Self::Stale { differences, anew, typed } => stale_plan_text(differences, typed.of_one(anew), style),
            Self::Usage(message) => {
                let rule = CommandRule::CommandLine;
                failure_text(message, &self.fixes(), rule.name(), style)
            }
            Self::Ruled { rule, message, .. } => failure_text(message, &self.fixes(), rule.name(), style),
        }
    }

    pub(super) fn json(&self) -> serde_json::Value {
        match self {
            Self::Spec(reports) => diagnostics_json(diagnostics(reports)),
            Self::Refused { cluster, refusals, .. } => refusals_json(cluster, refusals),
            Self::Stale { differences, .. } => stale_json(differences),
            Self::Usage(message) => {
                let rule = CommandRule::CommandLine;
                error_json(message, &Fix::texts(&self.fixes()), Some(rule.name()))
            }
            Self::Ruled { rule, message, .. } => error_json(message, &Fix::texts(&self.fixes()), Some(rule.name())),
        }
    }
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
                fix!("run ", quorate!("plan"), " to see the remaining work, then ", quorate!("apply"), " to continue"),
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
        SessionError::Stale(differences) => Failure::stale(differences, fix!(quorate!("plan", "-out=FILE"))),
        SessionError::Refused(refusals) => {
            Failure::Refused { cluster: String::new(), refusals, follows_changes: false }
        }
        error => {
            let explained = error.explained();
            // Errors that carry their own rule were handled above.
            let rule = error.rule().unwrap_or(CommandRule::StepDone);
            Failure::with_fixes(rule, explained.observed, explained.fixes)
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
    let text = failure_text(&message, &[rule.fix()], rule.name(), screen.err_terminal.style);
    screen.err.write(&text);
}
