//! Arms a member's [restart timer](crate::runtime::restart_timer) at its stop, and deals with what the timer has done.

use crate::execute::effects::{Performer, data_move};
use crate::execute::gates::observer::Observer;
use crate::execute::interfaces::environment::MemberHandle;
use crate::execute::interfaces::error::ExecuteError;
use crate::host::HostError;
use crate::journal::EffectResult;
use crate::plan::model::{Action, MemberAction, Step};
use crate::runtime::restart_timer::{TIMER_DELAY, TimerOrder, TimerRequest, TimerState};
use crate::runtime::{Digest, MemberNow, RuntimeError};
use crate::runtime::{SentTurn, TurnRequest};
use crate::units::MemberName;
use crate::units::{Hinted, Problem, Sha256, Span, fix};
use futures_util::future::join_all;

/// Whether a member's stop may go ahead.
pub(super) enum StopGuard {
    /// It has its timer, or needs none. Its host may also have got the whole turn.
    Cleared(Option<SentTurn>),
    /// The member stays as it is.
    Refused(EffectResult),
}

/// Arms the timer for the stop with which a member's turn begins. If there is one, the host also gets `turn`.
pub(super) async fn arm_for_turn(
    performer: &Performer<'_>,
    action: &MemberAction,
    turn: Option<&TurnRequest<'_>>,
) -> Result<StopGuard, ExecuteError> {
    if !performer.plan.has_timer_for(action) {
        return Ok(StopGuard::Cleared(None));
    }
    let member = performer.world.member(&action.member)?;
    let new = action.binary.new_sha256;
    let binaries = match action.binary.old_sha256 {
        // Without a change of options, the member is whole with either binary.
        Some(old) if action.settings.is_none() => vec![old, new],
        Some(old) => vec![old],
        None => vec![new],
    };
    let on_disk = member.facts.and_then(|facts| facts.binary.sha256);
    // Such a member cannot restart as it is, so its turn is a repair.
    if action.from != action.to && on_disk.is_some_and(|digest| !binaries.contains(&digest)) {
        warn_of_no_timer(
            performer,
            action,
            "its binary was replaced already, and does not fit its present options".into(),
        );
        return Ok(StopGuard::Cleared(None));
    }
    let why = match arm(performer, action, binaries, turn).await? {
        Ok(sent) => return Ok(StopGuard::Cleared(sent)),
        Err(why) => why,
    };
    if performer.plan.may_stop_without_timer(&action.member) {
        warn_of_no_timer(performer, action, why);
        return Ok(StopGuard::Cleared(None));
    }
    let reason =
        format!("{} was not stopped, because its restart timer cannot be armed: {}", action.member, why.observed);
    let fix = fix!("remove that obstacle. Without the timer, the member would stay down if the run were interrupted");
    Ok(StopGuard::Refused(EffectResult::refusal(reason, [why.fixes, vec![fix]].concat())))
}

/// Arms the timer for the stop of a rollback. If that of the turn is still armed, it already leads back to the member as it was.
pub(super) async fn arm_for_rollback(performer: &Performer<'_>, action: &MemberAction) -> Result<(), ExecuteError> {
    if performer.world.member(&action.member)?.host.has_timer() || !performer.plan.has_timer_for(action) {
        return Ok(());
    }
    // A full disk or a quota must not keep a member from its rollback.
    if let Err(why) = arm(performer, action, vec![action.binary.new_sha256], None).await? {
        warn_of_no_timer(performer, action, why);
    }
    Ok(())
}

/// Makes the member's present files the ones that its timer returns to.
pub(super) async fn arm_again(performer: &Performer<'_>, action: &MemberAction) -> Result<(), ExecuteError> {
    disarm(performer, action).await?;
    arm_for_rollback(performer, action).await
}

pub(super) async fn disarm(performer: &Performer<'_>, action: &MemberAction) -> Result<(), ExecuteError> {
    let host = performer.world.member(&action.member)?.host;
    match host.settle_timer(TimerOrder::Disarm).await? {
        TimerState::Expired(report) => Err(RuntimeError::from(HostError::Start {
            host: host.label().to_owned(),
            command: "roll back".to_owned(),
            reason: report.to_string(),
        })
        .into()),
        TimerState::Armed | TimerState::Gone | TimerState::Lost => Ok(()),
    }
}

/// The inner error is why the host or Kubernetes does not allow a timer.
async fn arm(
    performer: &Performer<'_>,
    action: &MemberAction,
    binaries: Vec<Sha256>,
    turn: Option<&TurnRequest<'_>>,
) -> Result<Result<Option<SentTurn>, Problem>, ExecuteError> {
    let new_dir = performer.plan.move_of(&action.member).map(|planned| planned.record.to.as_str());
    let request = TimerRequest { member: &action.member, run: performer.run, binaries, new_dir };
    let runtime = &performer.world.member(&action.member)?.runtime;
    let armed = match turn {
        Some(turn) => runtime.send_turn(&request, turn).await.map(Some),
        None => runtime.arm_timer(&request).await.map(|()| None),
    };
    match armed {
        Err(error @ (RuntimeError::Refused { .. } | RuntimeError::Host(HostError::Kubernetes { .. }))) => {
            Ok(Err(error.problem()))
        }
        armed => Ok(Ok(armed?)),
    }
}

fn warn_of_no_timer(performer: &Performer<'_>, action: &MemberAction, why: Problem) {
    let member = &action.member;
    performer
        .notice(why.context(format!("{member} has no restart timer, so it stays down if this run is interrupted now")));
}

/// What a step can do after its controller was out of touch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::execute) enum Continuation {
    /// The member is as the run has left it.
    GoOn,
    /// The member has been started meanwhile, or was given its previous files.
    RepeatStep,
}

/// How far a member's turn has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::execute) enum TurnPhase {
    /// The stop has no outcome, so the member may or may not run.
    Stopping,
    Stopped,
    /// The next effect starts the member or rolls it back. Either begins with what it finds.
    Starting,
}

impl<'a> Performer<'a> {
    /// Returns a member on whose host this run has a timer.
    pub(in crate::execute) fn timed_member(&self) -> Option<&'a MemberHandle<'a>> {
        self.world.members.values().find(|member| member.host.has_timer())
    }

    /// Returns whether something other than the run is known to have ended the stop of the member that has a timer.
    pub(in crate::execute) async fn is_member_released(&self) -> bool {
        let Some(member) = self.timed_member() else { return false };
        member.runtime.is_released().await.unwrap_or(false)
    }

    /// Returns whether a host may be further in its member's turn than the run knows.
    pub(in crate::execute) fn has_sent_turn(&self) -> bool {
        self.sent_turn.is_some()
    }

    /// Finds out what the timer of the step's member has done.
    pub(in crate::execute) async fn check_timer(
        &mut self,
        step: &Step,
        phase: TurnPhase,
        observer: &mut Observer<'_>,
    ) -> Result<Continuation, ExecuteError> {
        let Action::Member(action) = &step.action else { return Ok(Continuation::GoOn) };
        let member = self.world.member(&action.member)?;
        // A host that has the whole turn may be anywhere in it, so it is made to finish or undo that.
        let phase = if self.has_sent_turn() && phase == TurnPhase::Stopped { TurnPhase::Stopping } else { phase };
        // The gates of a stop need a running member.
        let order = if phase == TurnPhase::Stopping { TimerOrder::Expire } else { TimerOrder::Resume };
        let state = member.host.settle_timer(order).await?;
        if self.sent_turn.take().is_some() && self.prepared.remove(&action.member).is_some() {
            // The host may have used the prepared file, and the swap of a second attempt makes its own.
            let _ = member.runtime.installer().discard_swap(&member.site.binary).await;
        }
        let was_undone = match state {
            TimerState::Armed if member.runtime.is_released().await? => {
                member.host.settle_timer(TimerOrder::Expire).await?;
                self.notice(format!(
                    "the pod of {} was deleted during its turn, and so is started again",
                    action.member
                ));
                true
            }
            TimerState::Armed => return Ok(Continuation::GoOn),
            TimerState::Expired(report) => {
                self.notice(report.to_string());
                report.is_undone
            }
            TimerState::Gone | TimerState::Lost => false,
        };
        observer.forget(&action.member);
        if !was_undone && (phase == TurnPhase::Starting || self.is_member_stopped(step).await) {
            return Ok(Continuation::GoOn);
        }
        self.swapped.remove(&action.member);
        observer.forget_binary(&action.member);
        Ok(Continuation::RepeatStep)
    }

    /// Returns whether the step's member is known to be stopped.
    pub(in crate::execute) async fn is_member_stopped(&self, step: &Step) -> bool {
        let Some(Ok(member)) = step.action.disrupts().map(|name| self.world.member(name)) else { return false };
        matches!(member.runtime.is_running(Digest::Skip).await, Ok(MemberNow::Stopped))
    }

    /// Returns those of `members` that are known to run.
    pub(in crate::execute) async fn running_among(&self, members: &[&MemberName]) -> Vec<MemberName> {
        let each = members.iter().map(async |&name| {
            let now = self.world.member(name).ok()?.runtime.is_running(Digest::Skip).await.ok()?;
            matches!(now, MemberNow::Running(_)).then(|| name.clone())
        });
        join_all(each).await.into_iter().flatten().collect()
    }

    /// Discards what the first attempt at a step has made of the member's data, which has changed since.
    pub(in crate::execute) async fn prepare_to_repeat(&mut self, step: &Step) -> Result<(), ExecuteError> {
        if let Some(member) = step.action.disrupts() {
            self.flushes.forget(member);
        }
        data_move::begin_again(self, step).await
    }

    /// Ends a timer that is still armed when its run ends.
    pub(in crate::execute) async fn end_timer(&self, order: TimerOrder) {
        let Some(member) = self.timed_member() else { return };
        match member.host.settle_timer(order).await {
            Ok(TimerState::Expired(report)) if order == TimerOrder::Disarm => self.notice(report.to_string()),
            Ok(_) => {}
            Err(_) => self.announce_timer(),
        }
    }

    /// Reports that a stopped member is left to its timer.
    pub(in crate::execute) fn announce_timer(&self) {
        if let Some(member) = self.timed_member() {
            let host = member.host.label();
            let delay = Span::from(TIMER_DELAY);
            self.notice(format!("the stopped member on {host} starts by itself {delay} after the last contact"));
        }
    }
}
