//! Calls the `session` module on behalf of the commands, and converts its errors for display.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::watch;

use super::context::{Context, Format, Screen};
use super::failure::Failure;
use super::{report, specs};
use crate::drift::Drift;
use crate::drift::status::Status;
use crate::execute::StopSignal;
use crate::execute::event::Event;
use crate::journal::Entry;
use crate::plan::maintenance::Job;
use crate::plan::model::{Plan, StepId};
use crate::plan::restore::Begin;
use crate::plan::rollback::RollbackRequest;
use crate::session::{CommandRule, Records, Session, SessionError};
use crate::spec::{Diagnostic, Inputs};
use crate::state::timestamp;
use crate::units::ClusterName;
use crate::view::fleet::cluster_heading;
use crate::view::{
    AbortReport, Again, BackupSummary, Output, Reporter, Terminal, TerminalKind, diagnostics_text, stale_lock_text,
};

pub use crate::session::{Events, Live, Planned, Ran, RollbackPlanned};

/// Opens a session for the spec in the context's directory.
pub fn open(context: &Context) -> Result<Session, Failure> {
    let inputs = specs::inputs(context)?;
    let session = Session::open(&context.dir, &inputs, context.cluster.as_deref());
    let session = session.map_err(|error| failure(error, context))?;
    warn(context, &session.warnings);
    Ok(session)
}

/// Checks that the spec declares the cluster named by `-cluster`.
pub fn check_name(context: &Context) -> Result<(), Failure> {
    let Some(name) = &context.cluster else { return Ok(()) };
    crate::session::check_declared(&context.dir, &specs::inputs(context)?, name)
        .map_err(|error| failure(error, context))
}

/// Opens the spec's stored records, for commands that only read them.
pub fn open_records(context: &Context) -> Result<Records, Failure> {
    records(context, Records::open)
}

/// Returns the sensitive variables, if the spec can be read. Prints no diagnostics.
pub fn sensitive(context: &Context) -> Option<Vec<String>> {
    Some(Records::open(&context.dir, &specs::inputs(context).ok()?, context.cluster.as_deref()).ok()?.sensitive)
}

/// Opens the spec's recorded runs.
pub fn open_runs(context: &Context) -> Result<Records, Failure> {
    records(context, Records::of_runs)
}

fn records(
    context: &Context,
    open: impl FnOnce(&Path, &Inputs, Option<&str>) -> Result<Records, SessionError>,
) -> Result<Records, Failure> {
    let inputs = specs::inputs(context)?;
    let records = open(&context.dir, &inputs, context.cluster.as_deref()).map_err(|error| failure(error, context))?;
    warn(context, &records.warnings);
    Ok(records)
}

/// Takes the lock, and reports if the previous holder never released it.
pub fn lock_for_run(context: &Context, session: &mut Session, command: &str) -> Result<(), Failure> {
    session.lock_for_run(command).map_err(failure_of)?;
    report_stale_lock(context, session);
    Ok(())
}

pub fn lock_for_task(context: &Context, session: &mut Session, command: &str) -> Result<(), Failure> {
    session.lock_for_task(command).map_err(failure_of)?;
    report_stale_lock(context, session);
    Ok(())
}

fn report_stale_lock(context: &Context, session: &Session) {
    if let Some(holder) = session.left_by()
        && context.screen.format == Format::Human
    {
        context.screen.err.write(&stale_lock_text(holder, context.screen.err_terminal.style));
    }
}

/// Prints the warnings of a valid spec to standard error, apart from the result.
pub(super) fn warn(context: &Context, warnings: &[Diagnostic]) {
    if !warnings.is_empty() && context.screen.format == Format::Human {
        let reports = specs::reports(warnings.to_vec());
        let style = context.screen.err_terminal.style;
        context.screen.err.write(&diagnostics_text(super::failure::diagnostics(&reports), style));
    }
}

/// Observes the cluster, resolves the releases, and plans.
pub async fn make_plan(
    session: &Session,
    replace: &[crate::units::MemberName],
    events: Events<'_>,
) -> Result<Planned, Failure> {
    session.plan_replacing(replace, events).await.map_err(|error| session_failure(error, session))
}

/// Observes the cluster, and plans a restart or a defragmentation.
pub(super) async fn make_maintenance(session: &Session, job: Job, events: Events<'_>) -> Result<Planned, Failure> {
    session.plan_maintenance(job, events).await.map_err(|error| session_failure(error, session))
}

/// Opens and test-restores the backup, observes the cluster, and plans.
pub async fn make_restore(
    session: &Session,
    backup: &str,
    begin: Begin,
    bump_revision: Option<u64>,
    events: Events<'_>,
) -> Result<Planned, Failure> {
    session
        .plan_restore_with_bump(backup, begin, bump_revision, events)
        .await
        .map_err(|error| session_failure(error, session))
}

/// Executes a restore plan.
pub async fn execute_restore(
    session: &Session,
    (plan, again): (&Plan, &Again),
    live: &Live,
    events: Events<'_>,
) -> Result<Ran, Failure> {
    let signals = Signals::listen()?;
    let (stop, events) = signals.for_run(session, (plan, again), events);
    session.execute_restore(plan, live, stop, &events).await.map_err(|error| session_failure(error, session))
}

/// Observes the cluster, and plans a rollback.
pub async fn make_rollback(
    session: &Session,
    request: &RollbackRequest,
    events: Events<'_>,
) -> Result<RollbackPlanned, Failure> {
    session.plan_rollback(request, events).await.map_err(|error| session_failure(error, session))
}

/// Awaits an observation. If it is slow, reports what it is waiting for and the timeout.
pub async fn with_wait_notice<T>(
    screen: &Screen,
    reporter: &Reporter,
    timeout_text: String,
    observation: impl Future<Output = T>,
) -> T {
    const LIVE_NOTICE_DELAY: Duration = Duration::from_millis(500);
    /// The further delay before printing a line to a pipe or a CI log.
    const LINE_NOTICE_DELAY: Duration = Duration::from_secs(2);
    let mut observation = std::pin::pin!(observation);
    tokio::select! {
        biased;
        done = &mut observation => return done,
        () = tokio::time::sleep(LIVE_NOTICE_DELAY) => {}
    }
    let what = format!("checking the members; waiting {timeout_text}");
    if screen.format == Format::Human && screen.terminal.kind == TerminalKind::Live {
        // Install the handler before drawing a line that Ctrl-C could leave behind.
        let interrupts = interrupts_before_run();
        reporter.event(&Event::slow_operation(StepId(0), what, None));
        tokio::select! {
            biased;
            done = &mut observation => return done,
            () = next_signal(interrupts) => {
                // Otherwise the shell prompt would appear on the live line.
                reporter.close();
                std::process::exit(128 + SignalKind::interrupt().as_raw_value());
            }
        }
    }
    // Use standard error, because a program may be parsing standard output.
    tokio::select! {
        biased;
        done = &mut observation => done,
        () = tokio::time::sleep(LINE_NOTICE_DELAY) => {
            let label = screen.label.as_ref().map(|cluster| format!("{cluster}: ")).unwrap_or_default();
            screen.err.write(&format!("{} {label}{what}\n", timestamp()));
            observation.await
        }
    }
}

/// Whether signal handlers are already installed. If so, a run is active or about to start, and handles its own
/// shutdown.
static HANDLERS_INSTALLED: AtomicBool = AtomicBool::new(false);

/// Listens for Ctrl-C, unless a run already handles signals.
fn interrupts_before_run() -> Option<Signal> {
    if HANDLERS_INSTALLED.load(Ordering::Relaxed) { None } else { signal(SignalKind::interrupt()).ok() }
}

async fn next_signal(signals: Option<Signal>) {
    if let Some(mut signals) = signals
        && signals.recv().await.is_some()
    {
        return;
    }
    std::future::pending().await
}

/// Observes the status of each member once.
pub async fn status(session: &Session) -> Result<Status, Failure> {
    session.status().await.map_err(|error| session_failure(error, session))
}

/// Checks for drift once.
pub async fn drift(session: &Session) -> Result<Drift, Failure> {
    session.drift().await.map_err(|error| session_failure(error, session))
}

/// Opens a session for a saved plan. A plan does not contain certificates that the spec read from files. In that case
/// the spec is read again with the original options, and must declare the same cluster.
pub fn open_for_saved(context: &Context, plan: &Plan) -> Result<Session, Failure> {
    if plan.declared.has_sealed() {
        let mut context = context.clone();
        context.cluster.get_or_insert_with(|| plan.cluster.to_string());
        context.inputs = [context.saved_with.inputs(), context.inputs].concat();
        return open(&context);
    }
    Session::of_saved(plan).map_err(|error| failure(error, context))
}

/// Observes the cluster again. Refuses a stale plan, and lists the differences.
pub async fn open_saved(session: &Session, plan: &Plan, events: Events<'_>) -> Result<Live, Failure> {
    session.reopen(plan, events).await.map_err(|error| match session_failure(error, session) {
        Failure::Stale { differences, .. } => {
            Failure::Stale { differences, anew: format!("`quorate {} -out=FILE`", plan.made_by_words()) }
        }
        other => other,
    })
}

/// Executes a plan.
pub async fn execute(
    session: &Session,
    (plan, again): (&Plan, &Again),
    live: &Live,
    signals: &Signals,
    events: Events<'_>,
) -> Result<Ran, Failure> {
    let (stop, events) = signals.for_run(session, (plan, again), events);
    session.execute(plan, live, stop, &events).await.map_err(|error| session_failure(error, session))
}

/// Handles signals across all runs of a command. The first signal stops the current step at a safe point. The second
/// exits immediately, and reports the state of each member.
pub struct Signals {
    stop: StopSignal,
    exit_summary: Arc<Mutex<ActiveRuns>>,
}

/// The summary of each cluster's active run, printed on a forced exit.
type ActiveRuns = BTreeMap<ClusterName, AbortReport>;

impl Signals {
    pub fn listen() -> Result<Self, Failure> {
        HANDLERS_INSTALLED.store(true, Ordering::Relaxed);
        let exit_summary = Arc::default();
        Ok(Self { stop: stop_on_signals(&exit_summary)?, exit_summary })
    }

    /// Returns a channel that holds the signal's name once a stop is requested.
    pub fn stop(&self) -> StopSignal {
        self.stop.clone()
    }

    /// Returns the signal that requested a stop, if any.
    pub fn requested(&self) -> Option<String> {
        self.stop.borrow().clone()
    }

    #[doc(hidden)]
    #[deprecated = "renamed to `requested`"]
    pub fn asked(&self) -> Option<String> {
        self.requested()
    }

    /// Sleeps for the given duration. Returns early with the signal's name if a stop is requested.
    pub async fn sleep(&self, duration: Duration) -> Option<String> {
        let mut stop = self.stop.clone();
        tokio::select! {
            () = tokio::time::sleep(duration) => self.requested(),
            signal = stop.wait_for(Option::is_some) => signal.ok().and_then(|signal| signal.clone()),
        }
    }

    #[doc(hidden)]
    #[deprecated = "renamed to `sleep`"]
    pub async fn rest(&self, duration: Duration) -> Option<String> {
        self.sleep(duration).await
    }

    /// Returns a run's stop signal, and an event handler that also records what to report after a second signal.
    fn for_run<'a>(
        &'a self,
        session: &'a Session,
        (plan, again): (&Plan, &'a Again),
        events: Events<'a>,
    ) -> (StopSignal, impl Fn(crate::execute::event::Event) + Send + Sync + 'a) {
        self.exit_summary().insert(session.cluster.name.clone(), AbortReport::new(plan, again.clone()));
        let recording = move |event| {
            if let Event::Journal(line) = &event
                && let Entry::RunStarted { run, .. } = &line.entry
            {
                report::record_command(session.state(), run, again);
            }
            if let Some(summary) = self.exit_summary().get_mut(&session.cluster.name) {
                summary.add(&event);
            }
            events(event);
        };
        (self.stop.clone(), recording)
    }

    /// Marks the run as finished, so that a later signal prints nothing about it.
    pub fn end_run(&self) {
        self.exit_summary().clear();
    }

    /// Like [`Self::end_run`], while other clusters may still have runs.
    pub(super) fn end_run_of(&self, cluster: &ClusterName) {
        self.exit_summary().remove(cluster);
    }

    #[doc(hidden)]
    #[deprecated = "renamed to `end_run`"]
    pub fn run_is_over(&self) {
        self.end_run()
    }

    fn exit_summary(&self) -> std::sync::MutexGuard<'_, ActiveRuns> {
        self.exit_summary.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Takes a backup and verifies it.
pub async fn take_backup(session: &Session, stop: StopSignal, events: Events<'_>) -> Result<BackupSummary, Failure> {
    session.backup(stop, events).await.map_err(|error| session_failure(error, session))
}

/// A repeat of the same signal within this window counts as one request, because `timeout` signals both its command and
/// the process group.
const DEBOUNCE: Duration = Duration::from_millis(500);

fn stop_on_signals(exit_summary: &Arc<Mutex<ActiveRuns>>) -> Result<StopSignal, Failure> {
    let (sender, receiver) = watch::channel(None);
    let kinds =
        [(SignalKind::interrupt(), "SIGINT"), (SignalKind::terminate(), "SIGTERM"), (SignalKind::hangup(), "SIGHUP")];
    for (kind, name) in kinds {
        let mut signals = signal(kind).map_err(|error| {
            Failure::ruled(CommandRule::MachineFit, format!("cannot install a handler for {name}: {error}"))
        })?;
        let (sender, exit_summary) = (sender.clone(), exit_summary.clone());
        tokio::spawn(async move {
            let mut last_received: Option<Instant> = None;
            while signals.recv().await.is_some() {
                if last_received.is_some_and(|last_received| last_received.elapsed() < DEBOUNCE) {
                    continue;
                }
                last_received = Some(Instant::now());
                let second = sender.borrow().is_some();
                if second && name != "SIGHUP" {
                    // Hold the lock until exit, so that the run cannot print anything after this summary.
                    let exit_summary = exit_summary.lock().unwrap_or_else(PoisonError::into_inner);
                    for (cluster, run) in exit_summary.iter() {
                        let terminal = Terminal::of_stderr(None);
                        let heading = (exit_summary.len() > 1).then(|| cluster_heading(cluster, terminal.style));
                        let text = heading.unwrap_or_default() + &run.text(name, terminal.style);
                        Output::stderr().write(&format!("{}\n{text}", terminal.without_live_lines()));
                    }
                    std::process::exit(128 + kind.as_raw_value());
                }
                sender.send_if_modified(|requested| {
                    requested.is_none().then(|| *requested = Some(name.to_owned())).is_some()
                });
            }
        });
    }
    Ok(receiver)
}

pub(super) fn session_failure(error: SessionError, session: &Session) -> Failure {
    match error {
        SessionError::Refused(refusals) => Failure::Refused { cluster: session.cluster.name.to_string(), refusals },
        error => failure_of(error),
    }
}

fn failure(error: SessionError, context: &Context) -> Failure {
    match error {
        SessionError::Refused(refusals) => {
            Failure::Refused { cluster: context.cluster.clone().unwrap_or_default(), refusals }
        }
        error => failure_of(error),
    }
}

pub fn failure_of(error: SessionError) -> Failure {
    match error {
        SessionError::Spec(diagnostics) => specs::failure(diagnostics.0),
        SessionError::Stale(differences) => Failure::Stale { differences, anew: "`quorate plan -out=FILE`".to_owned() },
        SessionError::Refused(refusals) => Failure::Refused { cluster: String::new(), refusals },
        error => {
            let explained = error.explain();
            // Errors that carry their own rule were handled above.
            let rule = error.rule().unwrap_or(CommandRule::StepDone);
            Failure::Ruled { rule, message: explained.seen, todo: explained.todo }
        }
    }
}

#[doc(hidden)]
#[deprecated = "renamed"]
pub use self::with_wait_notice as patiently;
