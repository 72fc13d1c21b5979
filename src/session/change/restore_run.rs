//! Executes a restore, and keeps its source available until it has succeeded.

use super::run::{Executor, Ran};
use crate::backup::{BackupError, Repository, StoredBackup, packed_set};
use crate::execute::StopSignal;
use crate::execute::event::Event;
use crate::journal::Ending;
use crate::plan::model::Plan;
use crate::session::base::{Events, SessionError};
use crate::session::observation::Live;
use crate::units::Hinted;

impl Executor<'_> {
    /// Executes a restore plan, and removes its packed data on success. A marker file protects the backup from pruning
    /// in the meantime.
    pub async fn execute_restore(
        &self,
        plan: &Plan,
        live: &Live,
        stop: StopSignal,
        events: Events<'_>,
    ) -> Result<Ran, SessionError> {
        let Some(restore) = &live.restore else { return self.execute(plan, live, stop, events).await };
        // A copy leaves no marker among the backups of its source, and removes none.
        let scope = self.store.backup_scope();
        let is_copy = scope.record.as_ref().is_some_and(|own| own.is_copy());
        let backup = restore.opened.stored().filter(|backup| !is_copy || scope.owns(&backup.manifest));
        let holder = self.lock.map(|lock| lock.holder.line()).unwrap_or_default();
        if let Some(Err(error)) = backup.map(|backup| self.store.repository_of(backup)?.begin_restore(backup, &holder))
        {
            // Not fatal: a user who cannot write to the directory cannot prune it either.
            events(Event::notice(error.problem().context("cannot mark the backup as being restored")));
        }
        let ran = self.execute(plan, live, stop, events).await?;
        if ran.ending == Ending::Succeeded {
            // Cleanup errors do not fail the restore.
            let report = |error: &dyn Hinted| {
                events(Event::notice(error.problem().context("cannot remove the restore's leftover files")));
            };
            for dir in [&restore.packed_dir, &self.state.restores_dir(&self.cluster.name)?] {
                if let Err(error) = packed_set::forget(dir) {
                    report(&error);
                }
            }
            if let Err(error) = self.end_restores(backup) {
                report(&error);
            }
        }
        Ok(ran)
    }

    /// Removes the restore markers, including those of earlier restores that were abandoned for this one.
    fn end_restores(&self, restored: Option<&StoredBackup>) -> Result<(), BackupError> {
        let repository = Repository::of(&self.cluster.backup);
        let others = repository.list().map(|listing| listing.complete).unwrap_or_default();
        let scope = self.store.backup_scope();
        let mut abandoned = others.iter().filter(|kept| scope.may_own(&kept.manifest));
        abandoned.try_for_each(|kept| repository.end_restore(kept))?;
        restored.map_or(Ok(()), |kept| self.store.repository_of(kept)?.end_restore(kept))
    }

    /// Keeps keys from the cluster's own history from before the first write until after the last, so that the same
    /// command can always finish.
    pub(super) async fn execute_key_restore(
        &self,
        plan: &Plan,
        live: &Live,
        stop: StopSignal,
        events: Events<'_>,
    ) -> Result<Ran, SessionError> {
        let Some(from_history) = &live.keys_from_history else { return self.execute(plan, live, stop, events).await };
        from_history.save()?;
        let ran = self.execute(plan, live, stop, events).await?;
        if ran.ending == Ending::Succeeded
            && let Err(error) = from_history.file.remove()
        {
            events(Event::notice(format!("cannot remove the restore's copy of the keys: {error}")));
        }
        Ok(ran)
    }
}
