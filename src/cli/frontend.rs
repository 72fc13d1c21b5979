//! The terminal's side of a change: it asks for approval, shows progress and receives signals.

use std::cell::{Cell, OnceCell};

use super::approve::{self, ApprovalRequest, InterruptGuard};
use super::context::Context;
use super::exit::Exit;
use super::failure::{Failure, session_failure};
use super::screen::Format;
use super::signals::Signals;
use super::{again, records, session};
use crate::execute::StopSignal;
use crate::plan::model::Plan;
use crate::plan::rules::PlanRule;
use crate::session::frontend::{ApplyProgress, Approval, Completed, Frontend};
use crate::session::{Change, Events, Observer, Planned, Planner, Ran, Session, SessionError};
use crate::units::Span;
use crate::view::stage_text;

/// Runs a command that locks the cluster, plans once, asks for approval and executes the plan. The plan is shown before
/// a terminal is required, so that it can be previewed without one.
pub(super) fn plan_and_run(
    context: &Context,
    request: &ApprovalRequest,
    plan: impl AsyncFnOnce(&Planner<'_>, Events<'_>) -> Result<Planned, SessionError>,
) -> Result<Exit, Failure> {
    session::runtime()?.block_on(async {
        let session = session::open_locked(context, request.command)?;
        let planner = Planner::new(Observer::new(&session));
        let terminal = TerminalFrontend::new(context, &session, &planner, Some(request));
        let planned = terminal.show_planning(async |events| plan(&planner, events).await).await?;
        Ok(Exit::of(&terminal.change().apply_once(planned).await?))
    })
}

pub(super) struct TerminalFrontend<'a> {
    context: &'a Context,
    session: &'a Session,
    planner: &'a Planner<'a>,
    /// `None` if the plan has been approved already.
    request: Option<&'a ApprovalRequest>,
    /// Options to insert before the last argument of the command that finishes an interrupted run.
    resume_options: &'a [String],
    /// Handles Ctrl-C from the prompt until `signals` does.
    interrupt_guard: Cell<Option<InterruptGuard>>,
    signals: OnceCell<Signals>,
    has_run: Cell<bool>,
}

impl<'a> TerminalFrontend<'a> {
    pub(super) fn new(
        context: &'a Context,
        session: &'a Session,
        planner: &'a Planner<'a>,
        request: Option<&'a ApprovalRequest>,
    ) -> Self {
        Self {
            context,
            session,
            planner,
            request,
            resume_options: &[],
            interrupt_guard: Cell::new(None),
            signals: OnceCell::new(),
            has_run: Cell::new(false),
        }
    }

    /// Starts a change that is shown here, with the decisions that the command line accepts.
    pub(super) fn change(&self) -> Change<'_, Self> {
        Change::new(self.planner, self, self.context.accepted.clone())
    }

    /// Uses the signals of a command that runs on several clusters.
    pub(super) fn with_signals(self, signals: &Signals) -> Self {
        Self { signals: signals.clone().into(), ..self }
    }

    pub(super) fn with_resume_options(self, resume_options: &'a [String]) -> Self {
        Self { resume_options, ..self }
    }

    fn signals(&self) -> Result<&Signals, Failure> {
        drop(self.interrupt_guard.take());
        if let Some(signals) = self.signals.get() {
            return Ok(signals);
        }
        let signals = Signals::listen()?;
        Ok(self.signals.get_or_init(|| signals))
    }

    fn failure(&self, error: SessionError) -> Failure {
        let mut failure = session_failure(error, &self.session.cluster);
        if let Failure::Refused { follows_changes, .. } = &mut failure {
            *follows_changes = self.has_run.get();
        }
        failure
    }
}

impl Frontend for TerminalFrontend<'_> {
    type Error = Failure;

    fn is_dry_run(&self) -> bool {
        self.request.is_some_and(|request| request.is_dry_run)
    }

    fn approve(&self, plan: &Plan) -> Result<Approval, Failure> {
        let Some(request) = self.request else { return Ok(Approval::InAdvance) };
        if request.auto_approve || approve::why_cannot_prompt(&self.context.screen).is_some() {
            let command = || request.accepting(plan.open_rules(), self.context, &self.session.sensitive);
            approve::require_decided(plan, command)?;
        }
        if request.auto_approve {
            return Ok(Approval::InAdvance);
        }
        self.interrupt_guard.set(approve::ask(self.context, plan, request, &self.session.sensitive)?);
        Ok(Approval::AfterPrompt)
    }

    async fn show_planning<T>(
        &self,
        planning: impl AsyncFnOnce(Events<'_>) -> Result<T, SessionError>,
    ) -> Result<T, Failure> {
        let planned = session::observe(self.context, &self.planner.observer, planning).await;
        planned.map_err(|error| self.failure(error))
    }

    async fn show_slow_planning<T>(
        &self,
        planning: impl AsyncFnOnce(Events<'_>) -> Result<T, SessionError>,
    ) -> Result<T, Failure> {
        let reporter = self.context.screen.reporter(None);
        let planned = planning(&|event| reporter.event(&event)).await;
        reporter.close();
        planned.map_err(|error| self.failure(error))
    }

    async fn show_run(
        &self,
        plan: &Plan,
        completed: Completed,
        run: impl AsyncFnOnce(Events<'_>) -> Result<Ran, SessionError>,
    ) -> Result<Ran, Failure> {
        self.has_run.set(true);
        let mut again = again::finish(self.context, plan, &self.session.sensitive);
        let last = again.words.pop();
        again.words.extend(self.resume_options.iter().cloned().chain(last));
        let reporter = self.context.screen.reporter(Some((plan, again.clone())));
        reporter.set_completed_rungs(completed);
        let show = |event| reporter.event(&event);
        let ran = run(&self.signals()?.for_run(self.session, (plan, &again), &show)).await;
        // Close before an error is printed too, so that the progress display does not overwrite it.
        reporter.close();
        let ran = ran.map_err(|error| session_failure(error, &self.session.cluster))?;
        records::finish(self.context, self.session, &ran, &reporter, again);
        Ok(ran)
    }

    fn report(&self, progress: ApplyProgress<'_>) {
        let screen = &self.context.screen;
        match progress {
            ApplyProgress::NextStage { plan, completed, shown }
                if screen.format == Format::Human && !screen.verbose =>
            {
                screen.out.write(&stage_text(plan, completed.rungs, shown, screen.style()));
            }
            ApplyProgress::Planned(plan) | ApplyProgress::NextStage { plan, .. } => screen.show_plan(plan),
            ApplyProgress::RunEnded => {
                if let Some(signals) = self.signals.get() {
                    signals.end_run_of(&self.session.cluster.name);
                }
            }
            ApplyProgress::Soaking { next, duration } => {
                screen.notice(format!("the next stage, to {next}, starts in {duration} (rung_soak)"));
            }
            ApplyProgress::Finished { approved, completed } => {
                if completed.rungs > 1 {
                    let goal = approved.goal();
                    let took = Span::from_secs(completed.took.as_secs());
                    screen.notice(format!("completed {} stages in {took}; the cluster runs {goal}", completed.rungs));
                }
                // This is the one warning about what to do after the run, and the plan may have scrolled away.
                for note in approved.warnings.iter().filter(|note| note.is(PlanRule::OldAddress)) {
                    screen.notice(note.clone().under(()));
                }
            }
        }
    }

    fn stop_signal(&self) -> Result<StopSignal, Failure> {
        Ok(self.signals()?.stop())
    }
}
