//! Makes a controller that returns late find out what the restart timer has done, before its next effect.

use std::time::Duration;

use super::{Driver, StopSignal};
use crate::clock::Stopwatch;
use crate::execute::effects::restart_timer::{Continuation, TurnPhase};
use crate::execute::gates::Judgement;
use crate::execute::gates::wait::gates_failed_entry;
use crate::execute::interfaces::error::ExecuteError;
use crate::journal::{Ending, Entry, GateStage};
use crate::plan::model::{Operation, Step, TurnOp};
use crate::runtime::restart_timer::{TIMER_DELAY, TimerOrder};

/// A tool that deletes every terminating pod would otherwise keep a run restarting its member for ever.
const MAX_RELEASES: u32 = 3;

/// What the driver knows about the timer of the current member.
#[derive(Default)]
pub(super) struct TimerWatch<'a> {
    /// The link was lost or an effect has failed, so the timer may have expired or be gone.
    pub is_in_doubt: bool,
    /// The member runs again, so its step must begin with its gates again.
    pub must_repeat_step: bool,
    /// The member was already released before the latest effect.
    was_released: bool,
    /// How often that has happened in this run.
    releases: u32,
    /// The latest effect's phase, and when it began.
    latest: Option<(TurnPhase, Stopwatch<'a>)>,
}

fn phase_before(operation: Operation<'_>) -> TurnPhase {
    match operation {
        Operation::Turn(_, TurnOp::Stop { .. }) => TurnPhase::Stopping,
        Operation::Turn(_, TurnOp::Start { .. }) | Operation::RollBack(_) => TurnPhase::Starting,
        _ => TurnPhase::Stopped,
    }
}

impl Driver<'_> {
    pub(super) fn note_effect(&mut self, operation: Operation<'_>) {
        self.timer.is_in_doubt = false;
        self.timer.latest = Some((phase_before(operation), self.world.clock.stopwatch()));
    }

    /// Checks the timer if it may have expired. Its fence would refuse a script, but not a hook on the controller.
    pub(super) async fn check_timer(&mut self, step: &Step, operation: Operation<'_>, stop: &mut StopSignal) {
        // A host that has the whole turn checks the timer itself.
        let has_sent_turn = self.performer.has_sent_turn();
        let is_long_ago = |at: Stopwatch<'_>| at.age() > TIMER_DELAY / 2 && !has_sent_turn;
        self.timer.was_released = self.performer.is_member_released().await;
        self.timer.releases += u32::from(self.timer.was_released);
        let may_have_expired = self.timer.is_in_doubt
            || self.timer.was_released
            || self.timer.latest.is_some_and(|(_, at)| is_long_ago(at));
        let is_stop_repeated = phase_before(operation) == TurnPhase::Stopping
            && self.timer.latest.is_some_and(|(phase, _)| phase == TurnPhase::Stopping);
        while may_have_expired && self.performer.timed_member().is_some() && self.link.ending.is_none() {
            match self.performer.check_timer(step, phase_before(operation), &mut self.observer).await {
                // A rollback begins with whatever it finds.
                Ok(Continuation::RepeatStep) if !matches!(operation, Operation::RollBack(_)) => {
                    self.timer.must_repeat_step = true;
                }
                Ok(_) => {}
                Err(_) if self.is_link_at_fault(step.id, stop).await => continue,
                // The effect is left to the fence, and reports what is wrong with the host.
                Err(_) => {}
            }
            break;
        }
        // Without a timer, nothing starts a member that has stopped after all, so the gates of its stop cannot pass again.
        if is_stop_repeated && self.performer.timed_member().is_none() && self.performer.is_member_stopped(step).await {
            self.must_observe_again = false;
            self.observer.ready_at = None;
        }
    }

    /// Returns whether an effect has failed only because the timer had expired, or the member was released meanwhile.
    pub(super) async fn is_timer_at_fault(&self) -> bool {
        if self.performer.timed_member().is_some_and(|member| member.host.is_fenced_off()) {
            return true;
        }
        !self.timer.was_released && self.performer.is_member_released().await
    }

    /// Waits for the step's gates again, whose entry returns the engine to the start of the step.
    pub(super) async fn repeat_step(
        &mut self,
        step: &Step,
        stop: &mut StopSignal,
        stop_known: bool,
    ) -> Result<(), ExecuteError> {
        self.log_cleared_for = None;
        let entry = match self.performer.prepare_to_repeat(step).await {
            Ok(()) if self.timer.releases >= MAX_RELEASES => {
                Some(not_ready(step, format!("pods were deleted during their turn {MAX_RELEASES} times in this run")))
            }
            Ok(()) => self.await_gates(step, GateStage::Before, &step.before, stop, stop_known).await,
            Err(_) if self.is_link_at_fault(step.id, stop).await => None,
            Err(error) => Some(not_ready(step, error.to_string())),
        };
        let Some(entry) = entry else { return Ok(()) };
        self.timer.must_repeat_step = false;
        self.write(entry)
    }

    /// Leaves no timer behind.
    pub(super) async fn end_timer(&self, ending: &Ending) {
        match self.timer.latest {
            // The member may have stopped, although the run has ended as if it had not.
            Some((TurnPhase::Stopping, _)) => self.performer.end_timer(TimerOrder::Expire).await,
            // The start goes on without the controller, and disarms the timer itself.
            Some((TurnPhase::Starting, _)) if matches!(ending, Ending::Interrupted { .. }) => {}
            // The member stays as the failure has left it, which is what the run reports.
            _ => self.performer.end_timer(TimerOrder::Disarm).await,
        }
    }
}

fn not_ready(step: &Step, reason: String) -> Entry {
    let judgement = Judgement { waiting: vec![reason], ..Judgement::default() };
    gates_failed_entry(GateStage::Before, step.id, judgement, Duration::ZERO)
}
