//! The driver's wait for gates.

use std::time::Duration;

use super::{Driver, StopSignal, TERMINATE};
use crate::clock::millis;
use crate::execute::effects::log_watch::{LogWatch, READ_INTERVAL};
use crate::execute::effects::logs::Logs;
use crate::execute::gates::alarm::Change;
use crate::execute::gates::wait::{Verdict, Wait, gates_failed_entry, gates_passed_entry};
use crate::execute::gates::{GateObservation, Judgement, judge};
use crate::execute::interfaces::event::Event;
use crate::journal::{Entry, GateStage};
use crate::plan::model::{Gate, Step};

/// If an observation takes longer than this, the driver reports what it is waiting for.
const SLOW_OBSERVATION: Duration = Duration::from_secs(1);

const LOG_READ_TIMEOUT: Duration = Duration::from_secs(3);

impl Driver<'_> {
    /// Polls until the gates pass or a failing gate times out. Returns `None` if a stop was requested, clients
    /// stalled or the link was lost, in which case the engine must be asked for a new directive.
    pub(super) async fn await_gates(
        &mut self,
        step: &Step,
        stage: GateStage,
        gates: &[Gate],
        stop: &mut StopSignal,
        stop_known: bool,
    ) -> Option<Entry> {
        if gates.is_empty() {
            self.must_observe_again = false;
            self.observer.ready_at = None;
            return Some(gates_passed_entry(stage, step, &GateObservation::default(), None, Duration::ZERO));
        }
        let mut wait = match self.suspended_wait.take().filter(|(id, at, _)| *id == step.id && *at == stage) {
            Some((_, _, wait)) => wait.resume(gates, self.clock.elapsed()),
            None => Wait::new(gates, self.clock.elapsed()),
        };
        let awaits_cluster_version = gates.iter().any(|gate| matches!(gate, Gate::ClusterVersion { .. }));
        let mut is_unchanged = stage == GateStage::Before || std::mem::take(&mut self.was_step_skipped);
        let mut logs: Option<Logs> = None;
        let mut member_logs: Option<LogWatch> = None;
        let mut next_read = self.clock.elapsed() + READ_INTERVAL;
        loop {
            let ask_health = wait.should_check_health(self.clock.elapsed());
            let observed_at = self.world.clock.stopwatch();
            // A step's preceding gates are often the same as the previous step's final gates.
            let may_reuse = std::mem::take(&mut is_unchanged) && ask_health;
            let unresponsive = self.observer.pending_host();
            let poll_started = self.clock.elapsed();
            let timeout = wait.timeout();
            let observer = &mut self.observer;
            let observing = async {
                if may_reuse { observer.fresh_for(gates).await } else { observer.observation(gates, ask_health).await }
            };
            let observation = self
                .world
                .clock
                .report_while(SLOW_OBSERVATION, observing, || {
                    let (for_what, timeout) = match unresponsive.now() {
                        Some((member, within)) => {
                            (format!("the host of {member} to respond"), wait.elapsed(poll_started) + within)
                        }
                        None if wait.has_reported() => return,
                        None => ("the members to respond".to_owned(), timeout),
                    };
                    (self.events)(Event::Waiting {
                        step: step.id,
                        for_what: vec![for_what],
                        waited_ms: millis(wait.elapsed(self.clock.elapsed())),
                        bound_ms: millis(timeout),
                        soaking: false,
                    });
                })
                .await;
            let raised_alarm =
                if stage == GateStage::After { self.find_raised_alarm(step, &observation).await } else { None };
            if self.was_suspended() {
                self.suspended_wait = Some((step.id, stage, wait));
                return None;
            }
            // No alarm ends by itself, and clients cannot write meanwhile.
            if let Some(judgement) = raised_alarm {
                return Some(gates_failed_entry(stage, step.id, judgement, wait.elapsed(self.clock.elapsed())));
            }
            // The gates get their whole time again once the link is back.
            if observation.responding().next().is_none() && self.is_link_at_fault(step.id, stop).await {
                return None;
            }
            let now = self.clock.elapsed();
            let mut judgement = judge(gates, &observation, wait.steady(now));
            let soaking = judgement.soaking;
            if let Some(member_logs) = &member_logs {
                explain(&mut judgement, member_logs, stage);
            }
            let has_culprit = !judgement.culprits.is_empty();
            if stage == GateStage::Undo && has_culprit && self.is_grace_over() {
                judgement.waiting.push(format!("{TERMINATE} has ended the wait"));
                return Some(gates_failed_entry(stage, step.id, judgement, wait.elapsed(now)));
            }
            match wait.update(judgement, ask_health, now) {
                Verdict::Holds => {
                    self.link.excuses = 0;
                    if stage == GateStage::Before {
                        self.observer.ready_at = Some(observed_at);
                        self.must_observe_again = false;
                    }
                    return Some(gates_passed_entry(
                        stage,
                        step,
                        &observation,
                        observation.leader().cloned(),
                        wait.elapsed(now),
                    ));
                }
                Verdict::Failed(_) if self.is_link_at_fault(step.id, stop).await => return None,
                Verdict::Failed(mut judgement) => {
                    if let Some(logs) = &logs {
                        judgement.waiting.extend(logs.unreachable_peers(self.world, &observation).await);
                    }
                    return Some(gates_failed_entry(stage, step.id, judgement, wait.elapsed(now)));
                }
                Verdict::Wait { tell: report } => {
                    if let Some(for_what) = report {
                        // If the cluster version does not change, the leader's log from this point on will say why.
                        if awaits_cluster_version && logs.is_none() {
                            let mut from_here = Logs::default();
                            from_here.mark(self.world).await;
                            logs = Some(from_here);
                        }
                        (self.events)(Event::Waiting {
                            step: step.id,
                            for_what,
                            waited_ms: millis(wait.elapsed(now)),
                            bound_ms: millis(wait.timeout()),
                            soaking,
                        });
                    }
                }
            }
            let is_terminated = stage == GateStage::After && self.is_grace_over();
            if is_terminated || (!self.stall_written && self.watcher.stalled().is_some()) {
                self.suspended_wait = Some((step.id, stage, wait));
                return None;
            }
            if has_culprit && now >= next_read {
                let mut watch = match member_logs.take() {
                    Some(watch) => watch,
                    None => self.performer.watch_logs().await,
                };
                // A host that does not respond must not hold up the gates.
                tokio::select! {
                    biased;
                    () = watch.read(self.world) => {}
                    () = self.world.clock.sleep(LOG_READ_TIMEOUT) => {}
                }
                member_logs = Some(watch);
                next_read = self.clock.elapsed() + READ_INTERVAL;
            }
            let pause = wait.pause();
            if stop_known {
                self.world.clock.sleep(pause).await;
            } else {
                tokio::select! {
                    biased;
                    _ = stop.changed() => {
                        self.suspended_wait = Some((step.id, stage, wait));
                        return None;
                    }
                    () = self.world.clock.sleep(pause) => {}
                }
            }
        }
    }

    /// Returns the step's failure if its change has raised NOSPACE, and its member can safely be stopped again.
    async fn find_raised_alarm(&mut self, step: &Step, observation: &GateObservation) -> Option<Judgement> {
        let world = self.world;
        let change = Change::of(step, |name| world.member(name).ok()?.facts, world.knowledge)?;
        change.failure(observation)?;
        let gates = change.gates_for_rollback();
        let confirmed = self.observer.observation(&gates, true).await;
        change.failure(&confirmed).filter(|_| judge(&gates, &confirmed, Duration::MAX).passes())
    }
}

/// Adds what the members at fault have logged, and gives up on a step whose members cannot become healthy.
fn explain(judgement: &mut Judgement, logs: &LogWatch, stage: GateStage) {
    if stage == GateStage::After
        && !judgement.unwell.is_empty()
        && let Some(why) = logs.why_hopeless()
    {
        judgement.waiting.push(why);
        judgement.hopeless = true;
    } else if let Some(quote) = judgement.culprits.iter().find_map(|member| logs.quote(member)) {
        judgement.waiting.push(quote);
    }
}
