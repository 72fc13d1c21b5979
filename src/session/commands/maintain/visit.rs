//! What one round of maintenance finds and does in one cluster.

use super::MaintenanceCheck;
use crate::plan::commands::unattended::{Agenda, Chore, Delay, DueChore, Hindrance};
use crate::session::commands::fleet::Selected;
use crate::session::commands::fleet::waves::Skip;

/// `R` is the caller's report of a failure.
pub(crate) struct Visit<'f, R> {
    pub selected: &'f Selected,
    /// `None` if the cluster could not be checked.
    pub check: Option<MaintenanceCheck>,
    pub done: Vec<DueChore>,
    pub failed: Vec<Chore>,
    pub setback: Option<Setback<R>>,
}

/// Why a cluster's work has not been done.
pub(crate) enum Setback<R> {
    Skipped(Skip),
    /// Nothing has changed, so the other chores can still be done.
    Refused(R),
    /// A run has ended in failure, which is on record.
    RunFailed(R),
    /// An error outside a run, or an interruption.
    Aborted(R),
}

impl<'f, R> Visit<'f, R> {
    pub fn new(selected: &'f Selected) -> Self {
        Self { selected, check: None, done: Vec::new(), failed: Vec::new(), setback: None }
    }

    fn agenda(&self) -> Option<&Agenda> {
        match self.check.as_ref()? {
            MaintenanceCheck::Agenda(agenda) | MaintenanceCheck::RunUnderWay { agenda, .. } => Some(agenda),
            MaintenanceCheck::NotDeclared => None,
        }
    }

    pub fn due(&self, chore: Chore) -> Option<&DueChore> {
        let has_failed = matches!(self.setback, Some(Setback::RunFailed(_) | Setback::Aborted(_)));
        match &self.check {
            Some(MaintenanceCheck::Agenda(agenda)) if !has_failed => agenda.due.iter().find(|due| due.chore == chore),
            _ => None,
        }
    }

    /// Returns the chores that are needed and not done.
    pub fn pending(&self) -> Vec<Chore> {
        let Some(agenda) = self.agenda() else { return Vec::new() };
        let due = agenda.due.iter().filter(|due| !self.done.contains(due));
        due.chain(agenda.waiting.iter().map(|(waiting, _)| waiting)).map(|due| due.chore).collect()
    }

    pub fn is_paused(&self) -> bool {
        self.agenda().is_some_and(|agenda| !agenda.pauses.is_empty())
    }

    /// Whether the chore is still to be done here, or may be. A later wave must not be the first to try it.
    pub fn holds_later_waves(&self, chore: Chore) -> bool {
        let is_unknown = self.check.is_none() && self.selected.cluster.maintenance.is_some();
        is_unknown || self.pending().contains(&chore) || self.agenda().is_some_and(|agenda| agenda.is_held_back(chore))
    }

    /// Records that the rest of a chore has to wait.
    pub fn postpone(&mut self, rest: DueChore, delay: Delay) {
        let Some(MaintenanceCheck::Agenda(agenda)) = &mut self.check else { return };
        agenda.due.retain(|due| due.chore != rest.chore);
        agenda.waiting.push((rest, delay));
    }

    /// Records that the turns that were to be finished are still owed.
    pub fn keep_owed(&mut self) {
        let Some(MaintenanceCheck::Agenda(agenda)) = &mut self.check else { return };
        agenda.due.retain(|due| due.chore != Chore::Finish);
        agenda.hindrances.extend(agenda.settled.drain(..).map(Hindrance::Owed));
    }
}
