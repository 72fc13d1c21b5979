//! The one fold of a journal: what a run has done so far. The live view, the summary, the abort report, the HTML report and the
//! history all read it.

use std::collections::BTreeMap;
use std::time::Duration;

use super::availability::{Answers, Measured};
use super::member_state::Members;
use super::{Detail, EffectResult, Ending, Entry, Line, MemberState};
use crate::plan::model::{Operation, Plan, StepId};
use crate::units::{MemberName, Timestamp};

#[derive(Debug, Clone)]
pub(crate) struct RunState {
    pub plan: Plan,
    pub id: Option<String>,
    /// The time of the latest entry.
    pub updated_at: Timestamp,
    pub ending: Option<Ending>,
    /// The availability during the whole run, if it was measured.
    pub availability: Option<Answers>,
    /// The most members that a failed gate has found to have exited.
    pub most_exited: usize,
    /// The members that did not respond after the last step.
    pub down_at_end: Vec<MemberName>,
    members: Members,
    steps: BTreeMap<StepId, StepState>,
    attempts: Vec<Attempt>,
    /// The operations that a host was sent along with the last one that was begun, and that have no intent of their own yet.
    sent_ahead: Vec<Attempt>,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct StepState {
    /// When the gates after it passed.
    pub done_at: Option<Timestamp>,
    /// The time spent in its operations and waits.
    pub took_ms: u64,
    pub availability: Option<Measured>,
    /// The failed requests to each member.
    pub failed_requests: BTreeMap<MemberName, u64>,
}

/// An operation that was begun. It is attempted again if the link or a suspension has cut it short.
#[derive(Debug, Clone)]
struct Attempt {
    step: StepId,
    index: Option<usize>,
    outcome: Option<Outcome>,
}

#[derive(Debug, Clone)]
pub(crate) struct Outcome {
    pub step: StepId,
    pub result: EffectResult,
    pub at: Timestamp,
    took: Duration,
}

impl Outcome {
    /// Later writes may be missing from a backup, whose checks take long.
    pub fn began_at(&self) -> Timestamp {
        self.at - self.took
    }

    pub fn detail(&self) -> Option<&Detail> {
        let EffectResult::Done { detail } = &self.result else { return None };
        Some(detail)
    }
}

impl RunState {
    pub fn new(plan: Plan, lines: &[Line]) -> Self {
        let mut state = Self {
            id: None,
            updated_at: Timestamp::EPOCH,
            ending: None,
            availability: None,
            most_exited: 0,
            down_at_end: Vec::new(),
            members: Members::new(&plan),
            steps: BTreeMap::new(),
            attempts: Vec::new(),
            sent_ahead: Vec::new(),
            plan,
        };
        for line in lines {
            state.record(line);
        }
        state
    }

    pub fn record(&mut self, Line { at, entry, .. }: &Line) {
        self.updated_at = *at;
        self.members.record(&self.plan, entry);
        match entry {
            Entry::RunStarted { run, .. } => self.id = Some(run.clone()),
            Entry::Intent { step, effect } => {
                self.attempts.push(Attempt { step: *step, index: effect.index, outcome: None });
                self.sent_ahead
                    .retain(|later| later.step == *step && effect.index.is_some() && later.index > effect.index);
                if let Some((first, last)) = effect.index.zip(effect.through) {
                    let later = (first + 1..=last).take_while(|index| {
                        self.plan.step(*step).is_some_and(|step| step.operation(Some(*index)).is_some())
                    });
                    self.sent_ahead =
                        later.map(|index| Attempt { step: *step, index: Some(index), outcome: None }).collect();
                }
            }
            Entry::Outcome { step, effect, result, took_ms } => {
                self.spend(*step, *took_ms);
                let took = Duration::from_millis(*took_ms);
                let outcome = Some(Outcome { step: *step, result: result.clone(), at: *at, took });
                if !result.is_success() {
                    self.sent_ahead.clear();
                }
                self.attempts.pop_if(|begun| begun.outcome.is_none());
                self.attempts.push(Attempt { step: *step, index: effect.index, outcome });
            }
            Entry::ReadyFor { step, waited_ms, .. } | Entry::StepUndone { step, waited_ms, .. } => {
                self.spend(*step, *waited_ms);
            }
            Entry::StepDone { step, waited_ms, .. } => self.spend(*step, *waited_ms).done_at = Some(*at),
            Entry::GateFailed { step, waited_ms, dead, .. } => {
                self.spend(*step, *waited_ms);
                self.most_exited = self.most_exited.max(dead.len());
            }
            Entry::Availability { step: None, answers } => self.availability = Some(answers.clone()),
            Entry::Availability { step: Some(step), answers } => {
                let state = self.steps.entry(*step).or_default();
                state.availability = Some(answers.cluster.clone());
                state.failed_requests =
                    answers.members.iter().map(|(name, measured)| (name.clone(), measured.errors)).collect();
            }
            Entry::RunEnded { ending } => self.ending = Some(ending.clone()),
            Entry::FellSilent { members } => self.down_at_end = members.keys().cloned().collect(),
            Entry::StopRequested { .. } | Entry::LockLost { .. } | Entry::StallTooLong { .. } => {}
        }
    }

    fn spend(&mut self, step: StepId, ms: u64) -> &mut StepState {
        let state = self.steps.entry(step).or_default();
        state.took_ms = state.took_ms.saturating_add(ms);
        state
    }

    pub fn members(&self) -> &BTreeMap<MemberName, MemberState> {
        &self.members.0
    }

    pub fn step(&self, id: StepId) -> StepState {
        self.steps.get(&id).cloned().unwrap_or_default()
    }

    pub fn has_done(&self, id: StepId) -> bool {
        self.steps.get(&id).is_some_and(|step| step.done_at.is_some())
    }

    pub fn has_begun(&self, id: StepId) -> bool {
        self.has_done(id) || self.attempts.iter().any(|attempt| attempt.step == id)
    }

    /// Returns each operation that was begun, or that a host may have begun by itself, in order.
    pub fn begun(&self) -> impl DoubleEndedIterator<Item = Operation<'_>> {
        self.attempts.iter().chain(&self.sent_ahead).filter_map(|attempt| self.operation(attempt))
    }

    pub fn begun_in(&self, id: StepId) -> impl Iterator<Item = Operation<'_>> {
        let all = self.attempts.iter().chain(&self.sent_ahead);
        all.filter(move |attempt| attempt.step == id).filter_map(|attempt| self.operation(attempt))
    }

    /// Returns each operation that has ended, in order.
    pub fn outcomes(&self) -> impl DoubleEndedIterator<Item = (Operation<'_>, &Outcome)> {
        self.attempts.iter().filter_map(|attempt| Some((self.operation(attempt)?, attempt.outcome.as_ref()?)))
    }

    /// Returns the operations of the step that have succeeded.
    pub fn completed_in(&self, id: StepId) -> impl Iterator<Item = Operation<'_>> {
        let completed = self.outcomes().filter(move |(_, outcome)| outcome.step == id && outcome.result.is_success());
        completed.map(|(operation, _)| operation)
    }

    /// Returns the operation that was begun last, if its outcome is unknown.
    pub fn in_progress(&self) -> Option<(StepId, Operation<'_>)> {
        let attempt = self.attempts.last().filter(|attempt| attempt.outcome.is_none())?;
        Some((attempt.step, self.operation(attempt)?))
    }

    fn operation(&self, attempt: &Attempt) -> Option<Operation<'_>> {
        self.plan.step(attempt.step)?.operation(attempt.index)
    }
}
