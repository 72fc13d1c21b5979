//! The simulated restart timer, its fence, and the invariants about both.

use std::collections::VecDeque;

use crate::plan::model::TurnOp;
use crate::runtime::restart_timer::{TIMER_DELAY, TimerOrder, TimerOutcome, TimerReport, TimerRequest, TimerState};
use crate::runtime::{CopyRequest, TurnRequest};
use crate::runtime::{Refusal, RuntimeError};
use crate::sim::bridge::{ActiveRun, SimMember};
use crate::sim::controller::Sim;
use crate::sim::member::Member;
use crate::sim::mutation::Mutation;
use crate::sim::replacement_files::run_number;
use crate::sim::world::{MemberNo, ReleaseNo, TICK, World};

/// A stopped member must have been started this long after the last contact, or after the end of its last script.
const MAX_TIME_ALONE: u64 = 60_000;

/// The longest that a copy takes. It outlasts the timer's delay.
const MAX_COPY_TIME: u64 = 90_000;

/// During a longer copy, the controller is suspended until its timer has expired.
const MIN_OUTLASTING_COPY: u64 = 70_000;

#[derive(Debug, Clone)]
pub struct Timer {
    run: u32,
    /// The binaries that fit the member's options.
    binaries: Vec<Option<ReleaseNo>>,
    /// What a command under the timer has replaced.
    previous_binary: Option<Option<ReleaseNo>>,
    previous_settings: Option<String>,
    /// What the host was sent along with the stop, and does even without its controller.
    rest_of_turn: VecDeque<TurnPart>,
    is_expired: bool,
    report: Option<TimerReport>,
}

#[derive(Debug, Clone)]
enum TurnPart {
    Copy(CopyRequest),
    Swap,
    Start,
}

/// What one host knows about its controller and its stopped member.
#[derive(Debug, Clone, Default)]
pub struct Watch {
    pub timer: Option<Timer>,
    contact_at: u64,
    script_ends_at: u64,
    duty: Duty,
}

/// What must become of a member that a controller has stopped.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Duty {
    #[default]
    None,
    ComeBack,
    StayDown,
    /// Its timer has started it, so the controller must not change its files before it has stopped it again.
    StartedByTimer,
}

impl Watch {
    pub fn note_start(&mut self) {
        self.duty = Duty::None;
    }
}

impl World {
    pub fn advance_timer(&mut self, no: MemberNo) {
        let now = self.now;
        let is_in_contact = self.reachable(no) && self.awake_run.is_some();
        let awake_run = self.awake_run;
        let watch = &mut self.members[no].watch;
        if is_in_contact && watch.timer.as_ref().is_none_or(|timer| Some(timer.run) == awake_run) {
            watch.contact_at = now;
        }
        if let Some(timer) = &mut watch.timer {
            timer.is_expired |= u128::from(now - watch.contact_at) >= TIMER_DELAY.as_millis();
            let is_free = now >= watch.script_ends_at || self.mutation == Some(Mutation::TimerIgnoresScripts);
            if timer.is_expired && timer.report.is_none() && is_free {
                self.bring_back(no);
            }
        }
        if !is_in_contact {
            self.continue_turn(no);
        }
        self.check_comeback(no);
    }

    pub(super) fn accept_turn(&mut self, no: MemberNo, turn: &TurnRequest<'_>) {
        let Some(timer) = &mut self.members[no].watch.timer else { return };
        timer.rest_of_turn.extend(turn.copy.as_ref().map(|(request, _)| TurnPart::Copy(request.clone())));
        timer.rest_of_turn.extend(turn.swap.map(|_| TurnPart::Swap));
        timer.rest_of_turn.extend(turn.start.map(|_| TurnPart::Start));
    }

    /// Performs the next part of a turn on a host that is alone, unless its script dies with the connection.
    fn continue_turn(&mut self, no: MemberNo) {
        let Member { watch, process, .. } = &mut self.members[no];
        let is_between_parts = process.is_none() && watch.duty == Duty::ComeBack && self.now >= watch.script_ends_at;
        let Some(timer) = watch.timer.as_mut().filter(|timer| !timer.is_expired && is_between_parts) else { return };
        let Some(part) = timer.rest_of_turn.pop_front() else { return };
        let goes_on = !self.rng.percent(25)
            && match part {
                TurnPart::Copy(request) => {
                    let has_point = self.members[no].points.iter().any(|point| point.run == run_number(&request.run));
                    has_point || self.take_point(no, &request).is_ok()
                }
                TurnPart::Swap => {
                    let member = &mut self.members[no];
                    if let (Some(new), Some(timer)) = (member.prepared.take(), &mut member.watch.timer) {
                        timer.previous_binary.get_or_insert(member.binary.replace(new));
                    }
                    true
                }
                TurnPart::Start => {
                    self.members[no].watch.timer = None;
                    self.start(no);
                    true
                }
            };
        if let (false, Some(timer)) = (goes_on, &mut self.members[no].watch.timer) {
            timer.rest_of_turn.clear();
        }
    }

    fn bring_back(&mut self, no: MemberNo) {
        let keeps_binary = self.mutation == Some(Mutation::TimerUndoesHalf);
        let member = &mut self.members[no];
        let Some(timer) = member.watch.timer.clone() else { return };
        let is_changed = timer.previous_binary.is_some() || timer.previous_settings.is_some();
        let is_undone = !is_changed || member.process.is_none();
        if is_undone {
            if !keeps_binary {
                member.binary = timer.previous_binary.unwrap_or(member.binary);
            }
            if let Some(text) = timer.previous_settings {
                member.settings.text = text;
            }
        }
        let fits = !is_undone || keeps_binary || timer.binaries.contains(&member.binary);
        let outcome = if fits { TimerOutcome::Started } else { TimerOutcome::OtherBinary };
        let report = TimerReport { member: member.name.to_string(), run: timer.run.to_string(), is_undone, outcome };
        self.log(|_| report.to_string());
        if let Some(timer) = &mut self.members[no].watch.timer {
            timer.report = Some(report);
        }
        if fits && self.members[no].process.is_none() {
            self.check_timer_start(no);
            self.start(no);
            self.members[no].watch.duty = Duty::StartedByTimer;
        } else {
            // Its process hangs, or another party has replaced its binary.
            self.members[no].watch.duty = Duty::None;
        }
    }

    fn check_timer_start(&mut self, no: MemberNo) {
        let member = &self.members[no];
        let name = &member.name;
        if self.now < member.watch.script_ends_at {
            self.violate("timer-waits", format!("the timer starts {name} while a script copies its data"));
        } else if member.watch.duty == Duty::StayDown {
            self.violate("stays-down", format!("the timer starts {name}, which must stay down"));
        } else {
            self.check_settings_match_binary(no);
        }
    }

    fn check_comeback(&mut self, no: MemberNo) {
        let member = &self.members[no];
        let alone_since = member.watch.contact_at.max(member.watch.script_ends_at);
        if member.watch.duty == Duty::ComeBack
            && member.process.is_none()
            && self.now > alone_since + MAX_TIME_ALONE
            && !self.invariants.changed_externally[no]
        {
            self.violate("comes-back", format!("{} is still down a minute after the last contact", member.name));
        }
    }

    fn arm(&mut self, no: MemberNo, run: u32, binaries: Vec<Option<ReleaseNo>>) {
        let watch = &mut self.members[no].watch;
        watch.contact_at = self.now;
        watch.timer = Some(Timer {
            run,
            binaries,
            previous_binary: None,
            previous_settings: None,
            rest_of_turn: VecDeque::new(),
            is_expired: false,
            report: None,
        });
    }

    fn expire(&mut self, no: MemberNo) {
        if let Some(timer) = &mut self.members[no].watch.timer {
            timer.is_expired = true;
        }
    }

    fn is_timer_at_work(&self, no: MemberNo) -> bool {
        self.members[no].watch.timer.as_ref().is_some_and(|timer| timer.is_expired && timer.report.is_none())
    }
}

impl Sim {
    /// What a command does when it has locked the hosts.
    pub(super) fn expire_earlier_timers(&mut self) {
        let world = &mut self.world;
        for no in 0..world.members.len() {
            if world.members[no].watch.timer.is_none() || !world.reachable(no) {
                continue;
            }
            world.expire(no);
            while world.is_timer_at_work(no) {
                world.advance(TICK);
            }
            world.members[no].watch.timer = None;
            for _ in 0..MAX_TIME_ALONE / TICK {
                let answers_as_healthy = world.is_ready(no) && world.is_healthy(no);
                if world.members[no].process.is_none() || answers_as_healthy {
                    break;
                }
                world.advance(TICK);
            }
        }
    }

    /// Lets time pass after a crash. Sometimes the user stays away for longer than any timer takes.
    pub(super) fn stay_away(&mut self) {
        let is_any_stopped = self.world.members.iter().any(|member| member.watch.duty == Duty::ComeBack);
        if is_any_stopped && self.world.rng.percent(50) {
            self.world.advance(MAX_COPY_TIME + MAX_TIME_ALONE + TICK);
        }
    }
}

impl ActiveRun<'_> {
    /// Runs a command that changes a host, unless the fence refuses it.
    pub(super) fn behind_fence<T>(
        &mut self,
        no: MemberNo,
        act: impl FnOnce(&mut Self) -> Result<T, Refusal>,
    ) -> Result<T, Refusal> {
        if !self.fenced[no] {
            return act(self);
        }
        let member = &self.sim.world.members[no];
        let is_armed = member.watch.timer.as_ref().is_some_and(|timer| !timer.is_expired);
        if !is_armed && !self.sim.mutated(Mutation::NoFence) {
            self.fenced_off[no] = true;
            return Err(Refusal::Failed);
        }
        let binary = member.binary;
        let settings = member.settings.text.clone();
        let result = act(self);
        if let (Err(_), Some(timer)) = (&result, &mut self.sim.world.members[no].watch.timer) {
            timer.rest_of_turn.clear();
        }

        let world = &mut self.sim.world;
        let member = &mut world.members[no];
        let has_new_binary = member.binary != binary;
        let has_new_settings = member.settings.text != settings;
        if let Some(timer) = &mut member.watch.timer {
            if has_new_binary {
                timer.previous_binary.get_or_insert(binary);
            }
            if has_new_settings {
                timer.previous_settings.get_or_insert(settings);
            }
        }
        if (has_new_binary || has_new_settings) && member.watch.duty == Duty::StartedByTimer {
            let what = format!("the files of {} change after its timer has started it", member.name);
            world.violate("fenced", what);
        }
        result
    }

    /// A controller may freeze anywhere between a stop and the start.
    pub(super) fn maybe_freeze(&mut self, no: MemberNo) {
        if self.fenced[no] && self.sim.world.members[no].process.is_none() {
            self.sim.suspend();
        }
    }

    pub(super) fn note_stop(&mut self, no: MemberNo) {
        let starts = |operation: &TurnOp| matches!(operation, TurnOp::Start { .. });
        let is_rolling = self.plan.replacement().is_none()
            && self.member_action().is_some_and(|action| action.operations.iter().any(starts));
        self.sim.world.members[no].watch.duty = if is_rolling { Duty::ComeBack } else { Duty::StayDown };
        let arms_always = matches!(
            self.sim.mutation,
            Some(
                Mutation::TimerInRemoval
                    | Mutation::TimerInRestore
                    | Mutation::TimerInRecovery
                    | Mutation::TimerWithPoints
            )
        );
        if arms_always && !is_rolling {
            let binaries = vec![self.sim.world.members[no].binary];
            self.sim.world.arm(no, self.number, binaries);
        }
    }

    pub(super) fn disarm_at_start(&mut self, no: MemberNo) {
        if std::mem::take(&mut self.fenced[no]) {
            self.sim.world.members[no].watch.timer = None;
        }
    }

    /// A member that a failed run has left stopped stays so, unless the run could not reach its timer.
    pub(super) fn note_failure(&mut self) {
        for (no, member) in self.sim.world.members.iter_mut().enumerate() {
            if member.watch.duty == Duty::ComeBack && !self.fenced[no] {
                member.watch.duty = Duty::StayDown;
            }
        }
    }
}

impl SimMember<'_> {
    pub(super) async fn arm(&self, request: &TimerRequest<'_>) -> Result<(), RuntimeError> {
        let no = self.no;
        let arming = self.command_outside_fence("arm the restart timer", |run| {
            if run.sim.mutated(Mutation::NoTimer) {
                return Ok(false);
            }
            let world = &mut run.sim.world;
            let binaries = request.binaries.iter().map(|digest| world.release_of(*digest)).collect();
            world.arm(no, run.number, binaries);
            Ok(true)
        });
        let is_armed = arming.await?;
        self.bridge.with(|run| run.fenced[no] = is_armed);
        Ok(())
    }

    pub(super) async fn settle(&self, order: TimerOrder) -> Result<TimerState, RuntimeError> {
        let no = self.no;
        if !self.bridge.with(|run| run.fenced[no]) {
            return Ok(TimerState::Gone);
        }
        let ordering = self.command_outside_fence("check the restart timer", |run| {
            if order == TimerOrder::Expire {
                run.sim.world.expire(no);
            }
            Ok(())
        });
        ordering.await?;
        let is_idle =
            |world: &World| world.now >= world.members[no].watch.script_ends_at && !world.is_timer_at_work(no);
        self.bridge.wait_until(MAX_COPY_TIME + TICK, is_idle).await;
        Ok(self.bridge.with(|run| {
            let is_blind = run.sim.mutated(Mutation::NoFence);
            let stays = run.sim.mutated(Mutation::TimerAfterHalt);
            let watch = &mut run.sim.world.members[no].watch;
            let is_armed = watch.timer.as_ref().is_some_and(|timer| !timer.is_expired);
            if order == TimerOrder::Resume && (is_armed || is_blind) {
                return TimerState::Armed;
            }
            run.fenced[no] = false;
            run.fenced_off[no] = false;
            if is_armed && stays {
                return TimerState::Gone;
            }
            watch.timer.take().and_then(|timer| timer.report).map_or(TimerState::Gone, TimerState::Expired)
        }))
    }

    /// Makes the script that has just run under the timer take long at times, as the copy of a large database does.
    pub(super) fn prolong_script(run: &mut ActiveRun<'_>, no: MemberNo) {
        let world = &mut run.sim.world;
        if !run.fenced[no] || !world.rng.percent(10) {
            return;
        }
        run.sim.counts.long_copies += 1;
        let takes = world.rng.between(1, MAX_COPY_TIME / TICK) * TICK;
        world.members[no].watch.script_ends_at = world.now + takes;
        // A random fault would rarely meet such a script.
        if takes > MIN_OUTLASTING_COPY {
            world.suspended_for = MAX_TIME_ALONE;
            run.sim.suspend();
        }
    }

    pub(super) async fn await_script(&self) {
        self.bridge.wait_until(MAX_COPY_TIME, |world| world.now >= world.members[self.no].watch.script_ends_at).await;
    }
}
