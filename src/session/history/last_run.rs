//! Whether the newest run was interrupted or paused.

use crate::journal::{Ending, Entry};
use crate::plan::Held;
use crate::plan::model::Kind;
use crate::session::Session;
use crate::session::records::{changing_runs, has_succeeded};

impl Session {
    /// Whether the newest run that changed the cluster was begun, and did not reach what it was for.
    pub(in crate::session) fn cut_off(&self) -> bool {
        let newest = changing_runs(&self.state, &self.cluster.name).ok().and_then(|mut runs| runs.next());
        newest.and_then(|(_, run)| run.ok()).is_some_and(|run| !run.journal.lines.is_empty() && !has_succeeded(&run))
    }

    /// The same, and it was a rollback.
    pub(in crate::session) fn rollback_was_cut_off(&self) -> bool {
        let newest = || changing_runs(&self.state, &self.cluster.name).ok()?.next()?.1.ok()?.plan.ok();
        self.cut_off() && newest().is_some_and(|plan| plan.kind == Kind::Rollback)
    }

    /// A run that cannot be read counts as one that was not held: the next one stops once more.
    pub(in crate::session) fn held(&self) -> Option<Held> {
        let (id, run) = changing_runs(&self.state, &self.cluster.name).ok()?.next()?;
        let run = run.ok()?;
        match &run.journal.lines.last()?.entry {
            Entry::RunEnded { ending: Ending::Held { before } } => Held::of(&id, &run.plan.ok()?, *before),
            _ => None,
        }
    }
}
