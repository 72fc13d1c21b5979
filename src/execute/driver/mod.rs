//! The driver performs the engine's directives. It only journals the intent, acts, and journals the outcome.

mod ending;
mod gates;
mod heartbeat;
mod link;
mod timer;

use std::future::poll_fn;
use std::task::Poll;
use std::time::Duration;

use tokio::sync::watch;

use crate::clock::{Clock, Stopwatch, millis};
use crate::execute::driver::heartbeat::{Activity, AwaitedMember, Heartbeat};
use crate::execute::driver::link::LinkWatch;
use crate::execute::driver::timer::TimerWatch;
use crate::execute::effects::Performer;
use crate::execute::effects::stale_voters::{self, Cleared, NotCleared};
use crate::execute::engine::{Directive, Engine};
use crate::execute::gates::Judgement;
use crate::execute::gates::observer::Observer;
use crate::execute::gates::wait::{Wait, gates_failed_entry};
use crate::execute::interfaces::environment::{
    AvailabilityProbe, Environment, Events, FinalStats, JournalWriter, TurnMoment,
};
use crate::execute::interfaces::error::ExecuteError;
use crate::execute::interfaces::event::Event;
use crate::journal::{EffectResult, Ending, Entry, GateStage, OperationRef};
use crate::plan::model::{Gate, Operation, Plan, Step, StepId};
use crate::spec::hooks::HookPoint;
use crate::units::{Problem, fix, quorate};

/// The interval between checks for a client stall while an effect runs.
const STALL_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// How long a wait for a member continues after SIGTERM. Most members are up by then, and whatever sent the signal usually kills
/// the process after 30 seconds. Ctrl-C does not end a wait, because its user can press it again.
const TERMINATION_GRACE: Duration = Duration::from_secs(15);
const TERMINATE: &str = "SIGTERM";
const INTERRUPT: &str = "SIGINT";

/// Holds the name of the signal once a stop has been requested.
pub type StopSignal = watch::Receiver<Option<String>>;

/// The records of one run.
pub(crate) struct RunRecords<'a> {
    pub id: &'a str,
    /// The journal's first entry.
    pub started: Entry,
    pub journal: &'a mut dyn JournalWriter,
    pub watcher: &'a mut dyn AvailabilityProbe,
    pub events: Events<'a>,
}

/// Executes a plan in any environment, and returns its outcome.
pub(crate) async fn drive(
    plan: &Plan,
    world: &Environment<'_>,
    run: RunRecords<'_>,
    mut stop: StopSignal,
) -> Result<Ending, ExecuteError> {
    let RunRecords { id, started, journal, watcher, events } = run;
    let activity = Activity::default();
    let counted = |event: Event| {
        activity.record(&event);
        events(event);
    };
    let mut driver = Driver {
        engine: Engine::new(plan),
        world,
        journal,
        observer: Observer::new(world),
        performer: Performer::new(plan, world, id, &counted),
        clock: world.clock.stopwatch(),

        must_observe_again: false,
        was_step_skipped: false,
        log_cleared_for: None,
        unopposed: None,
        watcher,
        stall_written: false,
        suspended_wait: None,
        terminated_at: None,
        link: LinkWatch { suspensions: world.clock.suspensions(), ..LinkWatch::default() },
        timer: TimerWatch::default(),
        activity: &activity,
        events,
    };
    driver.write(started)?;
    let reporting = driver.watcher.report(events);
    // Keep probing availability until the very end, because the disks are busiest right after the last step.
    let performed = tokio::select! {
        biased;
        performed = driver.perform_and_clean_up(&mut stop) => performed,
        never = reporting => match never {},
    };
    let availability = driver.watcher.end(events).await;
    let ending = match performed {
        Ok(ending) => ending,
        Err(error) => {
            driver.warn_member_down();
            return Err(error);
        }
    };
    driver.write_availability(availability)?;
    driver.write(Entry::RunEnded { ending: ending.clone() })?;
    Ok(ending)
}

struct Driver<'a> {
    engine: Engine<'a>,
    world: &'a Environment<'a>,
    journal: &'a mut dyn JournalWriter,
    observer: Observer<'a>,
    performer: Performer<'a>,
    /// All times are measured from this instant.
    clock: Stopwatch<'a>,
    /// A hook has run since then, which may have done anything to the cluster, or a log was cleared.
    must_observe_again: bool,
    /// The last effect concerned the whole cluster and found nothing to do, so the observation before it still holds.
    was_step_skipped: bool,
    /// The last step whose member was shown to have a log that is safe to restart on.
    log_cleared_for: Option<StepId>,
    /// The last moment at which no person and no host had an objection.
    unopposed: Option<(StepId, TurnMoment)>,
    watcher: &'a mut dyn AvailabilityProbe,
    stall_written: bool,
    /// A wait that was interrupted to journal a stop request or a stall.
    suspended_wait: Option<(StepId, GateStage, Wait)>,
    /// When SIGTERM was journaled.
    terminated_at: Option<Duration>,
    link: LinkWatch,
    timer: TimerWatch<'a>,
    activity: &'a Activity,
    events: &'a (dyn Fn(Event) + Send + Sync),
}

impl<'a> Driver<'a> {
    /// Makes sure that the step's member does not restart on a log that can give it stale voters.
    async fn clear_log(&mut self, step: &Step, stop: &mut StopSignal, stop_known: bool) -> Result<(), ExecuteError> {
        let started = self.clock.elapsed();
        let cleared = tokio::select! {
            biased;
            cleared = stale_voters::clear_before(&self.performer, step, &mut self.observer) => cleared,
            _ = stop_requested(stop), if !stop_known => return Ok(()),
        };
        if cleared.is_err() && self.is_link_at_fault(step.id, stop).await {
            return Ok(());
        }
        self.log_cleared_for = Some(step.id);
        match cleared {
            Ok(cleared) => {
                self.must_observe_again |= cleared == Cleared::ByNoOps;
                Ok(())
            }
            Err(NotCleared(reason)) => {
                let judgement = Judgement { waiting: vec![reason], ..Judgement::default() };
                let waited = self.clock.elapsed().saturating_sub(started);
                self.write(gates_failed_entry(GateStage::Before, step.id, judgement, waited))
            }
        }
    }

    async fn perform_all(&mut self, stop: &mut StopSignal) -> Result<Ending, ExecuteError> {
        let mut stop_written = false;
        let mut lock_lost = false;
        loop {
            self.write_stall()?;
            let requested = stop.borrow().clone();
            if let Some(signal) = requested
                && !stop_written
            {
                self.terminated_at = (signal == TERMINATE).then(|| self.clock.elapsed());
                self.write(Entry::StopRequested { signal })?;
                stop_written = true;
            }
            if !lock_lost && let Some(reason) = self.link.lost_lock.clone() {
                lock_lost = true;
                self.write(Entry::LockLost { reason })?;
            }
            if let Some(ending) = &self.link.ending {
                return Ok(ending.clone());
            }
            let directive = self.engine.directive();
            if self.was_out_of_touch() {
                let step = match &directive {
                    Directive::Await { step, .. } | Directive::Perform { step, .. } => step.id,
                    Directive::End(_) => StepId(0),
                };
                self.regain_locks(step, stop).await;
                continue;
            }
            match directive {
                Directive::End(ending) => return Ok(ending),
                Directive::Await { stage: GateStage::After, .. }
                    if self.suspended_wait.is_some() && self.is_grace_over() =>
                {
                    return Ok(Ending::Interrupted { signal: TERMINATE.to_owned() });
                }
                Directive::Await { step, stage, gates } => {
                    if stage == GateStage::Before {
                        self.performer.begin_flush_before(step);
                    }
                    self.watcher.turn_to(step.id);
                    if stage == GateStage::Before && !stop_written {
                        tokio::select! {
                            biased;
                            () = self.performer.warm_up(step) => {}
                            _ = stop_requested(stop) => continue,
                        }
                    }
                    let entry = self.await_gates(step, stage, &gates, stop, stop_written).await;
                    if let Some(entry) = entry {
                        let is_over = matches!(entry, Entry::StepDone { .. } | Entry::StepUndone { .. });
                        self.write(entry)?;
                        if is_over {
                            self.write_step_availability(step.id)?;
                        }
                    }
                }
                Directive::Perform { step, index, operation } => {
                    self.watcher.turn_to(step.id);
                    if !self.has_kept_locks(step.id, stop).await {
                        continue;
                    }
                    self.check_timer(step, operation, stop).await;
                    if self.link.ending.is_some() || self.link.lost_lock.is_some() != lock_lost {
                        continue;
                    }
                    if self.timer.must_repeat_step {
                        self.repeat_step(step, stop, stop_written).await?;
                        continue;
                    }
                    if self.engine.is_before_a_stop() && self.log_cleared_for != Some(step.id) {
                        self.clear_log(step, stop, stop_written).await?;
                        continue;
                    }
                    if let Some(moment) = self.engine.turn_moment(operation)
                        && self.unopposed != Some((step.id, moment))
                    {
                        match self.find_objection(step, moment).await {
                            Some(_) if self.is_link_at_fault(step.id, stop).await => {}
                            Some(reason) => return Ok(self.engine.yielding(step.id, reason)),
                            None => self.unopposed = Some((step.id, moment)),
                        }
                        continue;
                    }
                    if self.observation_is_stale() {
                        let entry = self.await_gates(step, GateStage::Before, &step.before, stop, stop_written).await;
                        if let Some(entry) = entry {
                            self.write(entry)?;
                        }
                        continue;
                    }
                    if self.engine.begins_a_turn() && self.is_window_closed() {
                        return Ok(Ending::WindowClosed { before: step.id });
                    }
                    // Such a hook may send clients back to the member.
                    if operation.hook_point() == Some(HookPoint::AfterStart) {
                        let gates: Vec<Gate> = step.after.iter().filter(|gate| !gate.is_watch()).cloned().collect();
                        match self.await_gates(step, GateStage::After, &gates, stop, stop_written).await {
                            Some(Entry::StepDone { .. }) => {}
                            Some(failure) => {
                                self.write(failure)?;
                                continue;
                            }
                            None if self.is_grace_over() => {
                                return Ok(Ending::Interrupted { signal: TERMINATE.to_owned() });
                            }
                            None => continue,
                        }
                    }
                    self.must_observe_again |= operation.hook_point().is_some();
                    let through = self.performer.last_sent_with(operation);
                    let effect = OperationRef { through, ..OperationRef::new(index, operation) };
                    match self.write(Entry::Intent { step: step.id, effect: effect.clone() }) {
                        // A shared state renews its lock with each intent.
                        Err(ExecuteError::State(error)) if !lock_lost && error.is_lost_lock() => {
                            self.link.lost_lock = Some(error.to_string());
                            continue;
                        }
                        // The store of a shared state may be behind the same link as the hosts.
                        Err(_) if self.is_link_at_fault(step.id, stop).await => continue,
                        written => written?,
                    }
                    // Writing the intent can take any time.
                    if self.was_out_of_touch() {
                        continue;
                    }
                    self.note_effect(operation);
                    let started = self.world.clock.stopwatch();
                    let Some(result) = self.perform(step, operation, stop, &mut stop_written).await else {
                        self.is_link_at_fault(step.id, stop).await;
                        continue;
                    };
                    let took_ms = millis(started.elapsed());
                    if matches!(result, EffectResult::Failed { .. } | EffectResult::Refused { .. }) {
                        self.timer.is_in_doubt = true;
                        // The intent stays without an outcome, and the engine asks for the same effect again.
                        if self.is_link_at_fault(step.id, stop).await || self.is_timer_at_fault().await {
                            continue;
                        }
                    }
                    self.link.excuses = 0;
                    self.was_step_skipped =
                        matches!((operation, &result), (Operation::Cluster(_), EffectResult::Skipped { .. }));
                    self.write(Entry::Outcome { step: step.id, effect, result, took_ms })?;
                }
            }
        }
    }

    /// Performs one effect to completion. An effect may take minutes, so stop requests and client stalls are journaled
    /// as soon as they occur.
    ///
    /// Returns `None` if the effect was abandoned, because what it has observed or its locks may be outdated.
    async fn perform(
        &mut self,
        step: &Step,
        operation: Operation<'_>,
        stop: &mut StopSignal,
        stop_written: &mut bool,
    ) -> Option<EffectResult> {
        let logs = self.performer.watch_logs().await;
        let heartbeat = Heartbeat { world: self.world, events: self.events, activity: self.activity, step: step.id };
        let is_wait = AwaitedMember::of(operation, self.world).is_some() && self.engine.may_end_a_wait();
        let needs_locks = self.needs_current_locks(operation);
        let suspensions = self.link.suspensions;
        let Self {
            world,
            performer,
            observer,
            journal,
            engine,
            events,
            watcher,
            stall_written,
            terminated_at,
            clock,
            ..
        } = self;
        let mut unguarded = std::pin::pin!(performer.perform(step, operation, observer));
        // The check precedes every poll, so an effect that wakes up sends no further request to etcd, Kubernetes or a store.
        let mut performing = poll_fn(|context| {
            let was_suspended = world.clock.suspensions() != suspensions && !operation.outlasts_suspension();
            if was_suspended || (needs_locks && world.observer.have_locks_lapsed()) {
                return Poll::Ready(None);
            }
            unguarded.as_mut().poll(context).map(Some)
        });
        let mut hopeless = std::pin::pin!(heartbeat.run(operation, logs));
        // The member is launched first, however long ago the signal came.
        let started = clock.elapsed();
        loop {
            let grace_end = if is_wait { terminated_at.map(|at| at.max(started) + TERMINATION_GRACE) } else { None };
            let grace_left = grace_end.map(|end| end.saturating_sub(clock.elapsed()));
            let entry = tokio::select! {
                biased;
                result = &mut performing => return result,
                signal = stop_requested(stop), if !*stop_written => Entry::StopRequested { signal },
                entry = until_stalled(&**watcher, world.clock), if !*stall_written => entry,
                failure = &mut hopeless => return Some(failure),
                () = sleep_if_some(world.clock, grace_left) => return Some(EffectResult::LeftOff),
            };
            // If the journal cannot be written now, finish the effect first and report the error afterwards.
            let Ok(line) = journal.append(entry) else { return performing.await };
            match &line.entry {
                Entry::StopRequested { signal } => {
                    *stop_written = true;
                    *terminated_at = (signal == TERMINATE).then(|| clock.elapsed());
                }
                _ => *stall_written = true,
            }
            // A person is waiting after Ctrl-C. A job that is terminated should rather finish its backup.
            let is_ctrl_c = matches!(&line.entry, Entry::StopRequested { signal } if signal == INTERRUPT);
            engine.record(&line.entry);
            events(Event::Journal(line));
            if operation.can_be_abandoned() || (is_ctrl_c && operation.is_transfer()) {
                return Some(EffectResult::LeftOff);
            }
        }
    }

    /// What cannot be checked counts as an objection.
    async fn find_objection(&self, step: &Step, moment: TurnMoment) -> Option<String> {
        let found = self.world.host_work?.find_objection(self.performer.plan, step, moment).await;
        found.unwrap_or_else(|error| Some(format!("it cannot be checked whether the step may go on now: {error}")))
    }

    fn is_window_closed(&self) -> bool {
        self.performer.plan.window().is_some_and(|window| !window.is_open(self.world.clock.wall().into()))
    }

    /// Returns whether a wait must end because of SIGTERM.
    fn is_grace_over(&self) -> bool {
        let is_over = |at: Duration| self.clock.elapsed() >= at + TERMINATION_GRACE;
        self.terminated_at.is_some_and(is_over) && self.engine.may_end_a_wait()
    }

    /// Journals a client stall that exceeded the spec's limit.
    fn write_stall(&mut self) -> Result<(), ExecuteError> {
        if let Some(entry) = stall(self.watcher)
            && !self.stall_written
        {
            self.stall_written = true;
            self.write(entry)?;
        }
        Ok(())
    }

    /// Journals the availability during a finished step. For the step that ends the run, it is journaled at the end.
    fn write_step_availability(&mut self, step: StepId) -> Result<(), ExecuteError> {
        match self.watcher.end_step(step) {
            Some(answers) => self.write(Entry::Availability { step: Some(step), answers }),
            None => Ok(()),
        }
    }

    /// Journals the remaining availability data at the end of the run.
    fn write_availability(&mut self, availability: FinalStats) -> Result<(), ExecuteError> {
        for (step, answers) in availability.steps {
            self.write(Entry::Availability { step: Some(step), answers })?;
        }
        match availability.whole {
            Some(answers) => self.write(Entry::Availability { step: None, answers }),
            None => Ok(()),
        }
    }

    /// Warns about a member that is left stopped when the run aborts because the journal cannot be written.
    fn warn_member_down(&self) {
        if self.performer.timed_member().is_some() {
            self.performer.announce_timer();
        } else if let Some(member) = self.engine.stopped_member() {
            (self.events)(Event::notice(
                Problem::observed(format!("{member} was stopped and has not been restarted")).fix(fix!(
                    "Once the journal is writable, run ",
                    quorate!("apply"),
                    " to start it"
                )),
            ));
        }
    }

    /// Returns whether the current member is about to be stopped on an outdated observation, which happens if the
    /// controller was suspended, and after a hook.
    fn observation_is_stale(&self) -> bool {
        self.engine.is_before_a_stop() && (self.must_observe_again || self.observer.is_readiness_outdated())
    }

    fn write(&mut self, entry: Entry) -> Result<(), ExecuteError> {
        let line = self.journal.append(entry)?;
        self.engine.record(&line.entry);
        (self.events)(Event::Journal(line));
        Ok(())
    }
}

async fn sleep_if_some(clock: &dyn Clock, duration: Option<Duration>) {
    match duration {
        Some(duration) => clock.sleep(duration).await,
        None => std::future::pending().await,
    }
}

/// Waits for a stop request and returns the name of its signal.
async fn stop_requested(stop: &mut StopSignal) -> String {
    match stop.wait_for(Option::is_some).await {
        Ok(signal) => signal.clone().unwrap_or_default(),
        Err(_) => std::future::pending().await,
    }
}

/// Returns the journal entry for a stall that exceeded the spec's limit, if there is one.
fn stall(watcher: &dyn AvailabilityProbe) -> Option<Entry> {
    let (stalled, longest, limit) = watcher.stalled()?;
    Some(Entry::StallTooLong { step: stalled.step, stalled_ms: millis(longest), bound_ms: millis(limit) })
}

async fn until_stalled(watcher: &dyn AvailabilityProbe, clock: &dyn Clock) -> Entry {
    loop {
        if let Some(entry) = stall(watcher) {
            return entry;
        }
        clock.sleep(STALL_POLL_INTERVAL).await;
    }
}
