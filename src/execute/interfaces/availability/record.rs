//! Records which member responded when and how fast, for each step and for the whole run. It has no clock: every `now`
//! is the monotonic time since the run started.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::clock::millis;
use crate::erased::{CollectMap as _, Order as _};
use crate::execute::interfaces::availability::histogram::Histogram;
use crate::execute::interfaces::availability::strip::{LIVE_CELL, Mark, RecentStrip, RunStrip};
use crate::execute::interfaces::availability::{Answers, Causes, Measured, Strip};
use crate::execute::interfaces::event::MemberStrip;
use crate::plan::model::StepId;
use crate::spec::model::Probe;
use crate::units::MemberName;

/// Why a request failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    Unreachable,
    Late,
    Refused,
}

/// The outcome of one request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RequestOutcome {
    Answered,
    Failed(Cause),
}

/// A cluster stall that exceeded the limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Stalled {
    /// The current step when the stall was detected.
    pub step: Option<StepId>,
}

#[derive(Debug, Default, Clone)]
struct Tally {
    tries: u64,
    causes: Causes,
    times: Histogram,
    stall: Duration,
    stalled_at: Option<Duration>,
}

impl Tally {
    fn count(&mut self, outcome: RequestOutcome, took: Duration) {
        self.tries += 1;
        match outcome {
            RequestOutcome::Answered => self.times.add(took),
            RequestOutcome::Failed(Cause::Unreachable) => self.causes.unreachable += 1,
            RequestOutcome::Failed(Cause::Late) => self.causes.late += 1,
            RequestOutcome::Failed(Cause::Refused) => self.causes.refused += 1,
        }
    }

    fn update_stall(&mut self, silence: Silence) {
        let Some(last) = silence.last else { return };
        let gap = silence.measured_until.saturating_sub(last);
        if gap > self.stall {
            self.stall = gap;
            self.stalled_at = Some(last);
        }
    }

    fn measured(&self) -> Measured {
        let Causes { unreachable, late, refused } = self.causes;
        let quantile = |percent| self.times.quantile(percent).map(|took| millis(took + ROUND_UP));
        Measured {
            tries: self.tries,
            errors: unreachable + late + refused,
            causes: self.causes,
            p50_ms: quantile(50),
            p99_ms: quantile(99),
            stall_ms: millis(self.stall),
            stalled_at_ms: self.stalled_at.map(millis),
        }
    }
}

/// Rounds up to whole milliseconds, so that no latency is reported as 0.
const ROUND_UP: Duration = Duration::from_micros(999);

#[derive(Debug, Default, Clone)]
struct Tallies {
    cluster: Tally,
    members: BTreeMap<MemberName, Tally>,
}

#[derive(Debug, Default)]
struct Member {
    /// It has not joined yet, or has left.
    is_left_out: bool,
    silence: Silence,
    took: Option<Duration>,
    whole: RunStrip,
    /// Has a mark wherever the controller could not measure.
    unmeasured: RunStrip,
    recent: RecentStrip,
}

impl Member {
    fn advance(&mut self, now: Duration, max_gap: Duration) {
        if let Some(since) = self.silence.advance(now, max_gap) {
            self.unmeasured.note(Mark::Failed, since, now);
        }
    }

    fn letters(&self, cell: Duration) -> String {
        let mut letters: Vec<char> = self.whole.letters(cell).chars().collect();
        let not_asked = Mark::NotAsked.letter();
        for (index, _) in self.unmeasured.letters(cell).chars().enumerate().filter(|(_, mark)| *mark != not_asked) {
            letters.resize(letters.len().max(index + 1), not_asked);
            if letters[index] == not_asked {
                letters[index] = Strip::UNKNOWN;
            }
        }
        letters.into_iter().collect()
    }
}

/// The time since the last response, without the time in which the controller could not measure.
#[derive(Debug, Default, Clone, Copy)]
struct Silence {
    /// The last response, moved later by the unmeasured time since.
    last: Option<Duration>,
    measured_until: Duration,
}

impl Silence {
    /// Notes that the controller can measure now. After a longer gap than `max_gap`, returns since when it could not.
    fn advance(&mut self, now: Duration, max_gap: Duration) -> Option<Duration> {
        let since = self.measured_until;
        self.measured_until = since.max(now);
        let gap = now.saturating_sub(since);
        if gap <= max_gap {
            return None;
        }
        self.last = Some(self.last? + gap);
        Some(since)
    }
}

/// The statistics of a run, for each member and each unfinished step.
#[derive(Debug)]
pub struct Record {
    probe: Probe,
    max_stall: Option<Duration>,
    members: BTreeMap<MemberName, Member>,
    /// The time since the last response from any member.
    silence: Silence,
    step: Option<StepId>,
    steps: BTreeMap<StepId, Tallies>,
    all: Tallies,
    stalled: Option<Stalled>,
}

impl Record {
    /// `bound` is the longest cluster stall that is allowed.
    pub fn new(probe: Probe, members: impl IntoIterator<Item = MemberName>, max_stall: Option<Duration>) -> Self {
        Self {
            probe,
            max_stall,
            members: members.into_iter().map(|name| (name, Member::default())).collect_map(),
            silence: Silence::default(),
            step: None,
            steps: BTreeMap::new(),
            all: Tallies::default(),
            stalled: None,
        }
    }

    /// Attributes the following requests to this step.
    pub fn enter_step(&mut self, step: StepId) {
        self.step = Some(step);
    }

    /// Measures only these members from now on.
    pub(in crate::execute) fn restrict_to(&mut self, voters: &[MemberName]) {
        for (name, member) in &mut self.members {
            member.is_left_out = !voters.contains(name);
            if member.is_left_out {
                member.silence.last = None;
                member.took = None;
            }
        }
    }

    pub(in crate::execute) fn is_measured(&self, name: &MemberName) -> bool {
        self.members.get(name).is_some_and(|member| !member.is_left_out)
    }

    /// Records a request that ended at `now`, over a link that is known to have worked. See [`Self::confirm_link`].
    pub(in crate::execute) fn record_over_link(
        &mut self,
        name: &MemberName,
        (outcome, took): (RequestOutcome, Duration),
        now: Duration,
        max_gap: Duration,
    ) {
        if outcome == RequestOutcome::Answered {
            self.silence.advance(now, max_gap);
        }
        self.confirm_link(name, now, max_gap);
        self.count(name, outcome, took, now);
    }

    /// Advances the time for a member whose link is known to work now. A longer gap than `max_gap` since the last such moment
    /// is unknown. The cluster is silent only for as long as the links to most members work.
    pub(in crate::execute) fn confirm_link(&mut self, name: &MemberName, now: Duration, max_gap: Duration) {
        if let Some(member) = self.members.get_mut(name) {
            member.advance(now, max_gap);
        }
        let measured = self.members.values().filter(|member| !member.is_left_out);
        let mut moments: Vec<Duration> = measured.map(|member| member.silence.measured_until).collect();
        moments.order();
        if let Some(&for_most) = moments.get(moments.len().saturating_sub(1) / 2) {
            self.silence.advance(for_most, max_gap);
        }
        self.update_stalls();
    }

    fn count(&mut self, name: &MemberName, outcome: RequestOutcome, took: Duration, now: Duration) {
        let Some(member) = self.members.get_mut(name).filter(|member| !member.is_left_out) else { return };
        let mark = match outcome {
            RequestOutcome::Answered => Mark::of_answer(took),
            RequestOutcome::Failed(_) => Mark::Failed,
        };
        member.whole.note(mark, now.saturating_sub(took), now);
        member.recent.note(mark, now.saturating_sub(took), now);
        for tallies in active_tallies(&mut self.all, &mut self.steps, self.step) {
            tallies.cluster.count(outcome, took);
            tallies.members.entry(name.clone()).or_default().count(outcome, took);
        }
        if outcome == RequestOutcome::Answered {
            self.silence.last = self.silence.last.max(Some(now));
            member.silence.last = member.silence.last.max(Some(now));
            member.took = Some(took);
        }
    }

    fn update_stalls(&mut self) {
        for tallies in active_tallies(&mut self.all, &mut self.steps, self.step) {
            tallies.cluster.update_stall(self.silence);
            for (name, member) in &self.members {
                if member.silence.last.is_some() {
                    tallies.members.entry(name.clone()).or_default().update_stall(member.silence);
                }
            }
        }
        if let (Some(max_stall), Some(last), None) = (self.max_stall, self.silence.last, self.stalled)
            && self.silence.measured_until.saturating_sub(last) > max_stall
        {
            self.stalled = Some(Stalled { step: self.step });
        }
    }

    /// Marks the time since each member's link last worked as unknown, if that is longer than `max_gap`. Call it at the end.
    pub(in crate::execute) fn close(&mut self, now: Duration, max_gap: Duration) {
        for member in self.members.values_mut().filter(|member| !member.is_left_out) {
            member.advance(now, max_gap);
        }
    }

    /// Returns the first stall that exceeded the limit.
    pub fn stalled(&self) -> Option<Stalled> {
        self.stalled
    }

    /// Returns the longest cluster stall so far.
    pub fn longest_stall(&self) -> Duration {
        self.all.cluster.stall
    }

    /// Returns the statistics of a finished step, or `None` if no request was sent during it.
    pub fn end_step(&mut self, step: StepId) -> Option<Answers> {
        // Requests belong to no step until the next one starts.
        self.step.take_if(|now| *now == step);
        let tallies = self.steps.remove(&step)?;
        (tallies.cluster.tries > 0).then(|| self.answers(&tallies, None))
    }

    /// Returns the steps that have started but not finished.
    pub fn open_steps(&self) -> Vec<StepId> {
        self.steps.keys().copied().collect()
    }

    /// Returns the statistics of the whole run, or `None` if no request was sent.
    pub fn whole(&self) -> Option<Answers> {
        let cell = self.members.values().map(|member| member.whole.cell().max(member.unmeasured.cell())).max()?;
        let letters = self.members.iter().map(|(name, member)| (name.clone(), member.letters(cell)));
        let strip = Strip { cell_ms: millis(cell), members: letters.collect_map() };
        (self.all.cluster.tries > 0).then(|| self.answers(&self.all, Some(strip)))
    }

    fn answers(&self, tallies: &Tallies, strip: Option<Strip>) -> Answers {
        let members = tallies.members.iter().map(|(name, tally)| (name.clone(), tally.measured())).collect_map();
        Answers { probe: self.probe, cluster: tallies.cluster.measured(), members, strip }
    }

    /// Returns each member's availability over the last few seconds.
    pub fn recent(&mut self, now: Duration) -> Vec<MemberStrip> {
        let each = self.members.iter_mut().map(|(name, member)| MemberStrip {
            member: name.clone(),
            letters: member.recent.letters(now),
            cell_ms: millis(LIVE_CELL),
            took_ms: member.took.map(|took| millis(took + ROUND_UP)),
            silent_ms: member.silence.last.map(|last| millis(member.silence.measured_until.saturating_sub(last))),
        });
        each.collect()
    }
}

/// Returns the tallies to update: the run's and the current step's.
fn active_tallies<'r>(
    all: &'r mut Tallies,
    steps: &'r mut BTreeMap<StepId, Tallies>,
    step: Option<StepId>,
) -> impl Iterator<Item = &'r mut Tallies> {
    std::iter::once(all).chain(step.map(|step| steps.entry(step).or_default()))
}
