//! The earlier runs, as the state directory stores them. A rollback reads them with the product's own function.

use crate::journal::{Entry, JOURNAL_FORMAT, Line};
use crate::plan::changes::membership::{History, RunOutcome};
use crate::plan::commands::rollback::LastRun;
use crate::plan::model::{Kind, Plan};
use crate::session::{changes, outcome_after};
use crate::sim::replacement_files::run_id;
use crate::spec::model::Cluster;
use crate::units::{ClusterName, Timestamp};

/// Numbers all runs, and keeps the journals of upgrades if the trial needs them.
#[derive(Debug, Default)]
pub struct PastRuns {
    number: u32,
    keeps: bool,
    runs: Vec<(String, Plan, Vec<Line>)>,
    writes_to: Option<usize>,
    outcomes: Vec<(Plan, RunOutcome)>,
}

impl PastRuns {
    pub fn kept() -> Self {
        Self { keeps: true, ..Self::default() }
    }

    /// Returns what a fresh checkout has. Its runs get other numbers.
    pub fn of_colleague(&self) -> Self {
        Self { number: self.number + 100, ..Self::default() }
    }

    pub fn start_run(&mut self, plan: &Plan) -> u32 {
        self.number += 1;
        self.writes_to = None;
        if self.keeps && matches!(plan.kind, Kind::Upgrade | Kind::Downgrade) {
            self.writes_to = Some(self.runs.len());
            self.runs.push((run_id(self.number), plan.clone(), Vec::new()));
        }
        self.number
    }

    pub fn write(&mut self, plan: &Plan, entry: &Entry) {
        // Only runs since the first membership change matter to a later one.
        let is_relevant = matches!(plan.kind, Kind::Membership | Kind::Recover) || !self.outcomes.is_empty();
        match (entry, self.outcomes.last_mut()) {
            (Entry::RunStarted { .. }, _) if is_relevant => self.outcomes.push((plan.clone(), RunOutcome::Unfinished)),
            (Entry::RunEnded { .. }, Some((_, outcome))) => *outcome = outcome_after(entry),
            _ => {}
        }
        let Some((_, _, lines)) = self.writes_to.and_then(|place| self.runs.get_mut(place)) else { return };
        let seq = lines.len() as u64 + 1;
        lines.push(Line { format: JOURNAL_FORMAT, seq, at: Timestamp::EPOCH, entry: entry.clone() });
    }

    pub fn membership_history(&self, cluster: &Cluster) -> History {
        History::from_runs(cluster, self.outcomes.iter().rev().map(|(plan, outcome)| (plan, *outcome)))
    }

    /// Returns the last upgrade that changed a member's binary.
    pub fn last(&self, cluster: &ClusterName) -> Option<LastRun> {
        let newest_first = self.runs.iter().rev().map(|(_, plan, lines)| (plan, lines.as_slice()));
        changes(cluster, newest_first, None).into_iter().next()
    }
}
