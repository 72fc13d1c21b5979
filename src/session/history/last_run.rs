//! Whether the latest run was interrupted or paused.

use crate::journal::{Ending, Entry};
use crate::plan::Held;
use crate::plan::membership::{History, RunOutcome};
use crate::session::Session;
use crate::session::records::{changing_runs, has_succeeded};

/// Returns the outcome of a run whose journal ends with this entry.
pub(crate) fn outcome_after(entry: &Entry) -> RunOutcome {
    match entry {
        Entry::RunEnded { ending: Ending::Succeeded | Ending::WindowClosed { .. } | Ending::Postponed { .. } } => {
            RunOutcome::Succeeded
        }
        Entry::RunEnded { ending: Ending::Failed { .. } } => RunOutcome::Failed,
        _ => RunOutcome::Unfinished,
    }
}

impl Session {
    /// Returns whether the latest run that changes the cluster was started but did not succeed.
    pub(in crate::session) fn was_interrupted(&self) -> bool {
        let newest = changing_runs(&self.state, &self.cluster.name).ok().and_then(|mut runs| runs.next());
        newest.and_then(|(_, run)| run.ok()).is_some_and(|run| !run.journal.lines.is_empty() && !has_succeeded(&run))
    }

    /// An unreadable run hides the ones before it.
    pub(in crate::session) fn membership_history(&self) -> History {
        let runs = changing_runs(&self.state, &self.cluster.name).into_iter().flatten();
        let started = runs.map_while(|(_, run)| run.ok()).filter(|run| !run.journal.lines.is_empty());
        let runs = started.map_while(|run| Some((run.plan.ok()?, outcome_after(&run.journal.lines.last()?.entry))));
        History::from_runs(&self.cluster, runs)
    }

    /// Like [`Self::was_interrupted`], but only for a rollback.
    pub(in crate::session) fn rollback_was_interrupted(&self) -> bool {
        let newest = || changing_runs(&self.state, &self.cluster.name).ok()?.next()?.1.ok()?.plan.ok();
        self.was_interrupted() && newest().is_some_and(|plan| plan.kind.rolls_back())
    }

    /// Returns where the latest run paused. An unreadable run counts as not paused, so the next run pauses again.
    pub(in crate::session) fn paused_at(&self) -> Option<Held> {
        let (id, run) = changing_runs(&self.state, &self.cluster.name).ok()?.next()?;
        let run = run.ok()?;
        match &run.journal.lines.last()?.entry {
            Entry::RunEnded { ending: Ending::Held { before } } => Held::from_run(&id, &run.plan.ok()?, *before),
            _ => None,
        }
    }
}
