//! Calls the `session` module on behalf of the commands, and converts its errors for display.

use std::path::Path;

use super::context::Context;
use super::failure::{Failure, diagnostics, reports, session_failure};
use super::specs;
pub use super::wait_notice::with_wait_notice;
use crate::erased::tasks::Runtime;
use crate::plan::model::Plan;
use crate::session::fleet::Fleet;
use crate::session::{
    CommandRule, LockFor, LockWait, Observer, Planner, Records, Session, SessionError, SpecCheck, unlisted,
    where_saved_stops,
};
pub(crate) use crate::session::{Events, Planned};
use crate::spec::{Diagnostic, Inputs};
use crate::state::StateError;
use crate::units::Invocation;
use crate::units::{Minor, fix};
use crate::view::notes::lock_wait_text;
use crate::view::{diagnostics_text, stale_lock_text};

/// Builds the async runtime for commands that contact hosts. With two workers, one can compute digests while the other
/// keeps connections alive. More would only cost memory.
pub(super) fn runtime() -> Result<Runtime, Failure> {
    /// Limits the threads for file I/O, each of which has its own stack.
    const MAX_BLOCKING_THREADS: usize = 8;
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .max_blocking_threads(MAX_BLOCKING_THREADS)
        .enable_all()
        .build()
        .map(Runtime)
        .map_err(|error| Failure::ruled(CommandRule::MachineFit, format!("cannot start threads: {error}")))
}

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

/// Opens the spec's recorded runs.
pub fn open_runs(context: &Context) -> Result<Records, Failure> {
    records(context, Records::of_runs)
}

fn records(
    context: &Context,
    open: impl FnOnce(&Path, &Inputs, Option<&str>) -> Result<Records, SessionError>,
) -> Result<Records, Failure> {
    let inputs = specs::offline_inputs(context)?;
    let records = open(&context.dir, &inputs, context.cluster.as_deref()).map_err(|error| failure(error, context))?;
    warn(context, &records.warnings);
    Ok(records)
}

/// Opens a session, and locks it for a run of `command`.
pub(super) fn open_locked(context: &Context, command: &str) -> Result<Session, Failure> {
    let mut session = open(context)?;
    lock(context, &mut session, command, LockFor::Run)?;
    Ok(session)
}

/// Takes the lock, and reports if the previous holder never released it.
pub(super) fn lock(context: &Context, session: &mut Session, command: &str, purpose: LockFor) -> Result<(), Failure> {
    session.lock_wait.timeout = context.lock_timeout;
    session.lock(command, purpose, |locked| report_wait(context, locked))?;
    if let Some(holder) = session.left_by() {
        context.screen.warn(|style| stale_lock_text(holder, style));
    }
    Ok(())
}

pub(super) fn report_wait(context: &Context, locked: &StateError) {
    context.screen.warn(|style| lock_wait_text(locked, context.lock_timeout, style));
}

/// With `-lock-timeout`, waits until no run is changing the cluster. A plan takes no lock itself.
pub(super) fn await_active_run(context: &Context, session: &Session) -> Result<(), Failure> {
    if context.lock_timeout.is_zero() {
        return Ok(());
    }
    let wait = LockWait { timeout: context.lock_timeout, stop: None };
    Ok(wait.retry(|| session.state.check_unlocked(), |locked| report_wait(context, locked))?)
}

/// Prints the warnings of a valid spec to standard error, apart from the result. JSON has them in the result.
pub(super) fn warn(context: &Context, warnings: &[Diagnostic]) {
    context.screen.warnings.lock().clear();
    warn_also(context, warnings.to_vec());
}

/// Warns about the clusters that only the state has. Call it after observing the fleet, which reveals those that were
/// renamed.
pub(super) fn warn_about_state(context: &Context, fleet: &Fleet) {
    warn_also(context, fleet.undeclared_warnings());
}

fn warn_also(context: &Context, warnings: Vec<Diagnostic>) {
    let warnings = reports(warnings);
    if !warnings.is_empty() {
        context.screen.warn(|style| diagnostics_text(diagnostics(&warnings), style));
    }
    context.screen.warnings.lock().extend(warnings);
}

/// Awaits a task that observes the cluster. Shows its events, and what it is waiting for if it is slow.
pub(super) async fn observe<T>(
    context: &Context,
    observer: &Observer<'_>,
    task: impl AsyncFnOnce(Events<'_>) -> T,
) -> T {
    let reporter = context.screen.reporter(None);
    let events = |event| reporter.event(&event);
    let result = with_wait_notice(&context.screen, &reporter, observer.describe_timeouts(), task(&events)).await;
    observer.report_timers(&events);
    reporter.close();
    result
}

/// Call this before planning what the spec declares.
pub(super) async fn add_unlisted_members(context: &Context, session: &mut Session) {
    let reporter = context.screen.reporter(None);
    Box::pin(unlisted::add_unlisted_members(session, &|event| reporter.event(&event))).await;
    reporter.close();
}

/// Opens a session for a saved plan. A plan does not contain certificates that the spec read from files. In that case
/// the spec is read again with the original options, and must declare the same cluster.
///
/// With `-check-spec`, the session takes nothing from the plan but the name of its cluster.
pub fn open_for_saved(context: &Context, plan: &Plan, check: Option<&SpecCheck>) -> Result<Session, Failure> {
    if check.is_some() {
        return open(&Context { cluster: Some(plan.cluster.to_string()), ..context.clone() });
    }
    if plan.declared.has_sealed() {
        return open_spec_of(context, plan);
    }
    Session::of_saved(plan).map_err(|error| failure(error, context))
}

/// Reads the spec in the context's directory, with the options that the plan was made with.
pub(super) fn open_spec_of(context: &Context, plan: &Plan) -> Result<Session, Failure> {
    let mut context = context.clone();
    context.cluster.get_or_insert_with(|| plan.cluster.to_string());
    context.inputs = [context.saved_with.inputs(), context.inputs].concat();
    let mut session = open(&context)?;
    unlisted::add_unlisted_members_of(&mut session.cluster, plan);
    Ok(session)
}

/// Completes the spec for a saved plan that is checked against it. Returns the minor version at which that plan stops.
pub(super) async fn align_with_saved(context: &Context, session: &mut Session, plan: &Plan) -> Option<Minor> {
    add_unlisted_members(context, session).await;
    where_saved_stops(plan, &session.cluster)
}

/// Observes the cluster for a saved plan. Returns the plan to execute, which is a new one under `-check-spec`.
pub(super) async fn prepare_saved(
    context: &Context,
    planner: &Planner<'_>,
    plan: &Plan,
    check: Option<&SpecCheck>,
) -> Result<Planned, Failure> {
    let preparing = async |events: Events<'_>| Box::pin(planner.prepare_saved(plan, check, events)).await;
    let prepared = observe(context, &planner.observer, preparing).await;
    let mut prepared = prepared.map_err(|error| session_failure(error, planner.cluster));
    if let Err(Failure::Stale { replan, .. }) = &mut prepared {
        *replan = fix!(Invocation::new(plan.planning_arguments()).with_args(["-out=FILE".to_owned()]));
    }
    prepared
}

fn failure(error: SessionError, context: &Context) -> Failure {
    Failure::in_cluster(error, context.cluster.as_deref().unwrap_or_default())
}
