//! Tracks one wait for gates: whether they pass, whether the wait has failed, and when to poll again. Time is passed in
//! as readings of a monotonic clock, so that the same code runs in the driver and in virtual time.

use std::time::Duration;

use crate::execute::gates::{Judgement, Look};
use crate::journal::{Entry, GateStage};
use crate::plan::model::{Action, Gate, Step, StepId};
use crate::units::{MemberName, RaftTerm};

/// The initial interval between polls. It grows up to [`SLOWEST_LOOK`].
const FIRST_PAUSE: Duration = Duration::from_millis(15);
const SLOWEST_LOOK: Duration = Duration::from_millis(500);

/// The interval between progress reports.
const TELL_EVERY: Duration = Duration::from_millis(500);

/// The initial and the maximum interval between `/health` requests during a wait. A member that has just started
/// becomes healthy quickly, but on older versions each request writes a raft entry.
const FIRST_HEALTH_PAUSE: Duration = Duration::from_millis(100);
const HEALTH_EVERY: Duration = Duration::from_secs(1);

/// An observation of responsive hosts takes less time than this.
const LONGEST_LOOK: Duration = Duration::from_secs(10);

/// The number of consecutive observations in which a process must be dead before a wait fails.
const HOPELESS_LOOKS: u32 = 2;

/// The number of elections that are tolerated during a timed wait while all members run. Each one restarts the timer.
const MOST_ELECTIONS: u32 = 3;

/// How often in one wait the time during which the controller was suspended is discounted.
const MOST_STANDSTILLS: u32 = 8;

/// One wait for gates. Every `now` is a reading of the same clock.
pub struct Wait {
    asked: Vec<Gate>,
    /// When the wait started, for reporting.
    since: Duration,
    /// When the wait started, shifted by the time that does not count.
    begun: Duration,
    /// The last clock reading.
    read: Duration,
    standstills: u32,
    /// Since when all gates other than the timed waits have passed without interruption.
    steady_since: Option<Duration>,
    term: Option<RaftTerm>,
    elections: u32,
    /// Each gate's timeout, and since when it has been failing. `None` for a timed wait.
    gates: Vec<Option<Bounded>>,
    /// The overall timeout, however the gates flap. It is the sum of all their timeouts.
    at_last: Duration,
    /// The wait's current timeout, according to the last evaluation.
    bound: Duration,
    told: Option<Duration>,
    pause: Duration,
    hopeless_looks: u32,
    health_asked: Option<Duration>,
    health_pause: Duration,
    /// Whether the last observation with a health check found only timed waits remaining.
    health_seen: bool,
}

/// The timer of a gate that waits for a condition.
struct Bounded {
    within: Duration,
    /// Whether the gate checks that the current member has started. The other gates' timers start only once it is up.
    is_start: bool,
    unmet_since: Option<Duration>,
}

/// What an observation means for the wait.
pub enum Verdict {
    Holds,
    Failed(Judgement),
    Wait { tell: Option<Vec<String>> },
}

impl Wait {
    pub fn new(gates: &[Gate], now: Duration) -> Self {
        let bounded = |gate: &Gate| match gate {
            Gate::Soak { .. } | Gate::V2Settle { .. } => None,
            gate => Some(Bounded {
                within: gate.within().duration(),
                is_start: matches!(gate, Gate::RunsVersion { .. }),
                unmet_since: None,
            }),
        };
        let longest = gates.iter().map(|gate| gate.within().duration()).max().unwrap_or_default();
        Self {
            asked: gates.to_vec(),
            since: now,
            begun: now,
            read: now,
            standstills: 0,
            steady_since: None,
            term: None,
            elections: 0,
            gates: gates.iter().map(bounded).collect(),
            at_last: gates.iter().fold(Duration::ZERO, |sum, gate| sum.saturating_add(gate.within().duration())),
            bound: longest,
            told: None,
            pause: FIRST_PAUSE,
            hopeless_looks: 0,
            health_asked: None,
            health_pause: FIRST_HEALTH_PAUSE,
            health_seen: false,
        }
    }

    /// Resumes an interrupted wait. If the gates have changed, their timers restart, but the overall wait time
    /// continues.
    #[must_use]
    pub fn go_on(self, gates: &[Gate], now: Duration) -> Self {
        if self.asked == gates { self } else { Self { since: self.since, begun: self.begun, ..Self::new(gates, now) } }
    }

    /// Returns the current timeout, measured from the start of the wait.
    pub fn bound(&self) -> Duration {
        self.bound
    }

    pub fn elapsed(&self, now: Duration) -> Duration {
        now.saturating_sub(self.since)
    }

    /// Returns whether progress has been reported.
    pub fn has_told(&self) -> bool {
        self.told.is_some()
    }

    pub fn steady(&self, now: Duration) -> Duration {
        self.steady_since.map_or(Duration::ZERO, |since| now.saturating_sub(since))
    }

    /// Returns whether the next observation should check health. That happens periodically, and whenever a final health
    /// check is all that remains.
    pub fn asks_health(&mut self, now: Duration) -> bool {
        self.stood_still(now);
        let due = self.health_asked.is_none_or(|at| now.saturating_sub(at) >= self.health_pause);
        let nearly_done = self.steady_since.is_some() && !self.health_seen;
        if due || nearly_done {
            if self.health_asked.is_some() {
                self.health_pause = (self.health_pause * 2).min(HEALTH_EVERY);
            }
            self.health_asked = Some(now);
        }
        due || nearly_done
    }

    /// Processes one evaluation of the gates.
    pub fn take(&mut self, judgement: Judgement, asked_health: bool, now: Duration) -> Verdict {
        if self.stood_still(now) {
            return Verdict::Wait { tell: None };
        }
        self.hopeless_looks = if judgement.hopeless { self.hopeless_looks + 1 } else { 0 };
        if judgement.holds() && asked_health {
            return Verdict::Holds;
        }
        let only_time_is_missing = judgement.culprits.is_empty();
        let voted = self.term.is_some() && judgement.term > self.term;
        self.term = self.term.max(judgement.term);
        if only_time_is_missing && voted && self.steady_since.take().is_some() {
            self.elections += 1;
            if self.elections > MOST_ELECTIONS {
                let waiting = vec![format!(
                    "the members keep electing a new leader although no member is stopped: {} elections since all \
                     were healthy, and the raft term is now {}",
                    self.elections,
                    self.term.unwrap_or_default().0
                )];
                return Verdict::Failed(Judgement { waiting, ..judgement });
            }
        }
        if only_time_is_missing {
            self.health_seen |= asked_health;
            self.steady_since.get_or_insert(now);
        } else {
            self.health_seen = false;
            self.steady_since = None;
        }
        let overdue = self.is_overdue(&judgement, now);
        if self.hopeless_looks >= HOPELESS_LOOKS || (overdue && !only_time_is_missing) {
            return Verdict::Failed(judgement);
        }
        let since_told = self.told.map_or(Duration::MAX, |told| now.saturating_sub(told));
        // If all gates pass and only the final health check remains, there is nothing to report.
        let tell = since_told >= TELL_EVERY && self.elapsed(now) >= TELL_EVERY && !judgement.waiting.is_empty();
        if tell {
            self.told = Some(now);
        }
        Verdict::Wait { tell: tell.then_some(judgement.waiting) }
    }

    /// Returns whether the controller was paused since the last reading (suspended, or on a frozen machine), or a host
    /// did not respond. Nothing was observed during that time, so it does not count, and an observation that started
    /// before it is discarded.
    fn stood_still(&mut self, now: Duration) -> bool {
        let gap = now.saturating_sub(self.read);
        self.read = now;
        if gap <= LONGEST_LOOK || self.standstills == MOST_STANDSTILLS {
            return false;
        }
        self.standstills += 1;
        let since = self.gates.iter_mut().flatten().filter_map(|gate| gate.unmet_since.as_mut());
        for instant in since.chain(self.steady_since.as_mut()).chain([&mut self.begun]) {
            *instant = instant.saturating_add(gap);
        }
        self.hopeless_looks = 0;
        true
    }

    /// Returns whether the wait has timed out. Each gate has its own timeout, which runs from when it first failed and
    /// restarts if it passes and fails again. Until the current member is up, only its start is timed, because the
    /// other gates cannot pass before that.
    fn is_overdue(&mut self, judgement: &Judgement, now: Duration) -> bool {
        let mut left: Option<Duration> = None;
        for (place, gate) in self.gates.iter_mut().enumerate() {
            let Some(gate) = gate else { continue };
            if !judgement.unmet.contains(&place) || (judgement.not_up && !gate.is_start) {
                gate.unmet_since = None;
                continue;
            }
            let unmet = now.saturating_sub(*gate.unmet_since.get_or_insert(now));
            if unmet > gate.within {
                return true;
            }
            let of_gate = gate.within - unmet;
            left = Some(left.map_or(of_gate, |left| left.min(of_gate)));
        }
        self.bound = self.elapsed(now).saturating_add(left.unwrap_or(judgement.time_left));
        now.saturating_sub(self.begun) > self.at_last
    }

    /// Returns the delay before the next poll.
    pub fn pause(&mut self) -> Duration {
        let pause = self.pause;
        self.pause = (self.pause * 3 / 2).min(SLOWEST_LOOK);
        pause
    }
}

/// Returns the journal entry for gates that have passed.
pub fn held(stage: GateStage, step: &Step, look: &Look, leader: Option<MemberName>, waited: Duration) -> Entry {
    let at_target = at_target(step, look);
    let step = step.id;
    match stage {
        GateStage::Before => Entry::ReadyFor { step, leader, at_target, waited_ms: millis(waited) },
        GateStage::After => Entry::StepDone { step, leader, waited_ms: millis(waited) },
        GateStage::Undo => Entry::StepUndone { step, leader, waited_ms: millis(waited) },
    }
}

fn at_target(step: &Step, look: &Look) -> Vec<MemberName> {
    match &step.action {
        Action::Member(action) if action.from.minor() != action.to.minor() => look.others_at(action).cloned().collect(),
        _ => Vec::new(),
    }
}

/// Returns the journal entry for gates that did not pass in time.
pub fn not_held(stage: GateStage, step: StepId, judgement: Judgement, waited: Duration) -> Entry {
    Entry::GateFailed {
        step,
        stage,
        reasons: judgement.waiting,
        culprits: judgement.culprits.into_iter().collect(),
        unwell: judgement.unwell.into_iter().collect(),
        dead: judgement.dead.into_iter().collect(),
        cluster_version: judgement.cluster_version,
        waited_ms: millis(waited),
    }
}

pub fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// How long the observation before a stop stays valid. After that, the gates are checked again. The controller may be
/// paused between the two, for example if a laptop is closed or the process is suspended.
pub const LOOK_HOLDS: Duration = Duration::from_secs(30);

/// Returns whether an observation is too old to stop a member on. The monotonic clock stops while the machine sleeps,
/// and the wall clock may jump, so the larger age is used.
pub fn is_stale(by_clock: Duration, by_wall_clock: Duration) -> bool {
    by_clock.max(by_wall_clock) > LOOK_HOLDS
}
