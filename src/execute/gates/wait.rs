//! Tracks one wait for gates: whether they pass, whether the wait has failed, and when to poll again. Time is passed in
//! as readings of a monotonic clock, so that the same code runs in the driver and in virtual time.

use std::time::Duration;

use crate::clock::millis;
use crate::execute::gates::{GateObservation, Judgement};
use crate::journal::{Entry, GateStage};
use crate::plan::model::{Action, Gate, Step, StepId};
use crate::units::{MemberName, RaftTerm};

/// The initial interval between polls. It grows to [`EARLY_POLL_INTERVAL`], and in a long wait to [`MAX_POLL_INTERVAL`].
const MIN_POLL_INTERVAL: Duration = Duration::from_millis(15);
const MAX_POLL_INTERVAL: Duration = Duration::from_millis(500);
const EARLY_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Starts, elections and the cluster version take less than this.
const LONG_WAIT: Duration = Duration::from_secs(6);

/// The interval between progress reports.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(500);

/// The initial and the maximum interval between `/health` requests during a wait. A member that has just started
/// becomes healthy quickly, but on older versions each request writes a raft entry.
const MIN_HEALTH_INTERVAL: Duration = Duration::from_millis(100);
const MAX_HEALTH_INTERVAL: Duration = Duration::from_secs(1);

/// An observation of responsive hosts takes less time than this.
const MAX_OBSERVATION_TIME: Duration = crate::clock::MIN_SUSPENSION;

/// The number of consecutive observations in which a process must be dead before a wait fails.
const MAX_HOPELESS_POLLS: u32 = 2;

/// The number of elections that are tolerated during a timed wait while all members run. Each one restarts the timer.
const MAX_ELECTIONS: u32 = 3;

/// How often in one wait the time during which the controller was suspended is discounted.
const MAX_SUSPENSIONS: u32 = 8;

/// One wait for gates. Every `now` is a reading of the same clock.
pub struct Wait {
    awaited: Vec<Gate>,
    /// When the wait started, for reporting.
    since: Duration,
    /// When the wait started, shifted by the time that does not count.
    adjusted_start: Duration,
    /// The last clock reading.
    last_reading: Duration,
    suspensions: u32,
    /// Since when all gates other than the timed waits have passed without interruption.
    steady_since: Option<Duration>,
    term: Option<RaftTerm>,
    elections: u32,
    /// Each gate's timeout, and since when it has been failing. `None` for a timed wait.
    gates: Vec<Option<GateTimer>>,
    /// The overall timeout, however the gates flap. It is the sum of all their timeouts.
    total_timeout: Duration,
    /// The wait's current timeout, according to the last evaluation.
    timeout: Duration,
    last_reported: Option<Duration>,
    pause: Duration,
    /// What is left of the timed waits, if all other gates pass.
    time_left: Option<Duration>,
    hopeless_polls: u32,
    health_checked_at: Option<Duration>,
    health_interval: Duration,
    /// Whether the last observation with a health check found only timed waits remaining.
    health_confirmed: bool,
}

/// The timer of a gate that waits for a condition.
struct GateTimer {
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
        let timer_for = |gate: &Gate| match gate {
            Gate::Soak { .. } | Gate::V2Settle { .. } => None,
            gate => Some(GateTimer {
                within: gate.within().duration(),
                is_start: matches!(gate, Gate::RunsVersion { .. }),
                unmet_since: None,
            }),
        };
        let longest = gates.iter().map(|gate| gate.within().duration()).max().unwrap_or_default();
        Self {
            awaited: gates.to_vec(),
            since: now,
            adjusted_start: now,
            last_reading: now,
            suspensions: 0,
            steady_since: None,
            term: None,
            elections: 0,
            gates: gates.iter().map(timer_for).collect(),
            total_timeout: gates.iter().fold(Duration::ZERO, |sum, gate| sum.saturating_add(gate.within().duration())),
            timeout: longest,
            last_reported: None,
            pause: MIN_POLL_INTERVAL,
            time_left: None,
            hopeless_polls: 0,
            health_checked_at: None,
            health_interval: MIN_HEALTH_INTERVAL,
            health_confirmed: false,
        }
    }

    /// Resumes an interrupted wait. If the gates have changed, their timers restart, but the overall wait time
    /// continues.
    #[must_use]
    pub fn resume(self, gates: &[Gate], now: Duration) -> Self {
        if self.awaited == gates {
            self
        } else {
            Self { since: self.since, adjusted_start: self.adjusted_start, ..Self::new(gates, now) }
        }
    }

    /// Returns the current timeout, measured from the start of the wait.
    pub fn timeout(&self) -> Duration {
        self.timeout
    }

    pub fn elapsed(&self, now: Duration) -> Duration {
        now.saturating_sub(self.since)
    }

    /// Returns whether progress has been reported.
    pub fn has_reported(&self) -> bool {
        self.last_reported.is_some()
    }

    pub fn steady(&self, now: Duration) -> Duration {
        self.steady_since.map_or(Duration::ZERO, |since| now.saturating_sub(since))
    }

    /// Returns whether the next observation should check health. That happens periodically, and whenever a final health
    /// check is all that remains.
    pub fn should_check_health(&mut self, now: Duration) -> bool {
        self.discount_suspension(now);
        let due = self.health_checked_at.is_none_or(|at| now.saturating_sub(at) >= self.health_interval);
        let nearly_done = self.steady_since.is_some() && !self.health_confirmed;
        if due || nearly_done {
            if self.health_checked_at.is_some() {
                self.health_interval = (self.health_interval * 2).min(MAX_HEALTH_INTERVAL);
            }
            self.health_checked_at = Some(now);
        }
        due || nearly_done
    }

    /// Processes one evaluation of the gates.
    pub fn update(&mut self, judgement: Judgement, includes_health: bool, now: Duration) -> Verdict {
        let was_suspended = self.discount_suspension(now);
        if was_suspended {
            return Verdict::Wait { tell: None };
        }
        self.hopeless_polls = if judgement.hopeless { self.hopeless_polls + 1 } else { 0 };
        if judgement.passes() && includes_health {
            return Verdict::Holds;
        }
        let only_time_is_missing = judgement.culprits.is_empty();
        let had_election = self.term.is_some() && judgement.term > self.term;
        self.term = self.term.max(judgement.term);
        if only_time_is_missing && had_election && self.steady_since.is_some() {
            self.steady_since = None;
            self.elections += 1;
            if self.elections > MAX_ELECTIONS {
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
            // The last poll of a timed wait checks the health again.
            self.health_confirmed =
                (self.health_confirmed || includes_health) && judgement.time_left > MAX_POLL_INTERVAL;
            self.steady_since.get_or_insert(now);
        } else {
            self.health_confirmed = false;
            self.steady_since = None;
        }
        self.time_left = only_time_is_missing.then_some(judgement.time_left);
        let overdue = self.is_overdue(&judgement, now);
        if self.hopeless_polls >= MAX_HOPELESS_POLLS || (overdue && !only_time_is_missing) {
            return Verdict::Failed(judgement);
        }
        let since_reported =
            self.last_reported.map_or(Duration::MAX, |last_reported| now.saturating_sub(last_reported));
        // If all gates pass and only the final health check remains, there is nothing to report.
        let should_report = since_reported >= PROGRESS_INTERVAL
            && self.elapsed(now) >= PROGRESS_INTERVAL
            && !judgement.waiting.is_empty();
        if should_report {
            self.last_reported = Some(now);
        }
        Verdict::Wait { tell: should_report.then_some(judgement.waiting) }
    }

    /// Returns whether the controller was paused since the last reading (suspended, or on a frozen machine), or a host
    /// did not respond. Nothing was observed during that time, so it does not count, and an observation that started
    /// before it is discarded.
    fn discount_suspension(&mut self, now: Duration) -> bool {
        let gap = now.saturating_sub(self.last_reading);
        self.last_reading = now;
        if gap <= MAX_OBSERVATION_TIME || self.suspensions == MAX_SUSPENSIONS {
            return false;
        }
        self.suspensions += 1;
        let since = self.gates.iter_mut().flatten().filter_map(|gate| gate.unmet_since.as_mut());
        for instant in since.chain(self.steady_since.as_mut()).chain([&mut self.adjusted_start]) {
            *instant = instant.saturating_add(gap);
        }
        self.hopeless_polls = 0;
        true
    }

    /// Returns whether the wait has timed out. Each gate has its own timeout, which runs from when it first failed and
    /// restarts if it passes and fails again. Until the current member is up, only its start is timed, because the
    /// other gates cannot pass before that.
    fn is_overdue(&mut self, judgement: &Judgement, now: Duration) -> bool {
        let mut left: Option<Duration> = None;
        for (index, gate) in self.gates.iter_mut().enumerate() {
            let Some(gate) = gate else { continue };
            if !judgement.unmet.contains(&index) || (judgement.not_up && !gate.is_start) {
                gate.unmet_since = None;
                continue;
            }
            let unmet_since = *gate.unmet_since.get_or_insert(now);
            let unmet = now.saturating_sub(unmet_since);
            if unmet > gate.within {
                return true;
            }
            let gate_left = gate.within - unmet;
            left = Some(left.map_or(gate_left, |left| left.min(gate_left)));
        }
        self.timeout = self.elapsed(now).saturating_add(left.unwrap_or(judgement.time_left));
        now.saturating_sub(self.adjusted_start) > self.total_timeout
    }

    /// Returns the delay before the next poll.
    pub fn pause(&mut self) -> Duration {
        if let Some(time_left) = self.time_left {
            return time_left.clamp(MIN_POLL_INTERVAL, MAX_POLL_INTERVAL);
        }
        let pause = self.pause;
        let longest = if self.elapsed(self.last_reading) < LONG_WAIT { EARLY_POLL_INTERVAL } else { MAX_POLL_INTERVAL };
        self.pause = (self.pause * 3 / 2).min(longest);
        pause
    }
}

/// Returns the journal entry for gates that have passed.
pub fn gates_passed_entry(
    stage: GateStage,
    step: &Step,
    observation: &GateObservation,
    leader: Option<MemberName>,
    waited: Duration,
) -> Entry {
    let at_target = at_target(step, observation);
    let step = step.id;
    match stage {
        GateStage::Before => Entry::ReadyFor { step, leader, at_target, waited_ms: millis(waited) },
        GateStage::After => Entry::StepDone { step, leader, waited_ms: millis(waited) },
        GateStage::Undo => Entry::StepUndone { step, leader, waited_ms: millis(waited) },
    }
}

fn at_target(step: &Step, observation: &GateObservation) -> Vec<MemberName> {
    match &step.action {
        Action::Member(action) if action.from.minor() != action.to.minor() => {
            observation.others_at(action).cloned().collect()
        }
        _ => Vec::new(),
    }
}

/// Returns the journal entry for gates that did not pass in time.
pub fn gates_failed_entry(stage: GateStage, step: StepId, judgement: Judgement, waited: Duration) -> Entry {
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
