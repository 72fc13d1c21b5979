//! Keeps the store's record of the members' files up to date.

use super::run::Executor;
use crate::backup::{BackupError, BranchStore, Repository, load_signing_key};
use crate::crypto::SigningKey;
use crate::execute::event::Event;
use crate::execute::record_setup;
use crate::facts::inventory::Inventory;
use crate::observe::Purpose;
use crate::session::base::Events;
use crate::session::observation::Live;
use crate::units::{Hinted, Problem, Timestamp, fix, quorate};

impl Executor<'_> {
    /// Records the members' files in the store. `observed` is how a run has left them, if that is known.
    pub(in crate::session) async fn renew_setup(&self, live: &Live, observed: Option<&Inventory>, events: Events<'_>) {
        let stored = match load_signing_key(&self.store.trust()) {
            Ok(key) => self.store_setup(live, observed, key.as_ref()).await.map_err(|error| error.problem()),
            Err(error) => Err(error.problem()),
        };
        match stored {
            Ok(()) => self.history.note_setup_change(None),
            Err(problem) => {
                let text = Problem::observed(format!(
                    "the store has no record of the members' new files, which a rebuild needs: {problem}"
                ))
                .fix(fix!("Run ", quorate!("backup")));
                events(Event::notice(text));
            }
        }
    }

    async fn store_setup(
        &self,
        live: &Live,
        observed: Option<&Inventory>,
        key: Option<&SigningKey>,
    ) -> Result<(), BackupError> {
        if !self.cluster.runtime.has_hosts() {
            return Ok(());
        }
        let scope = self.store.backup_scope();
        let repository = Repository::of(&self.cluster.backup);
        let backups = scope.own(repository.list()?);
        // Without a backup there is nothing to rebuild from, and the first one records the files itself.
        if backups.is_empty() {
            return Ok(());
        }
        let is_whole =
            |inventory: &&Inventory| self.cluster.members.iter().all(|member| inventory.member(&member.name).is_some());
        let inventory = match observed.filter(is_whole) {
            Some(inventory) => inventory,
            None => &Box::pin(self.observer.observe_again(Purpose::Check, self.cluster, &live.hosts)).await.inventory,
        };
        let recorded = record_setup(self.cluster, &self.modules.knowledge, &live.observed_hosts(inventory)).await;
        if recorded.setup.is_empty() {
            let reason = "no member's files could be read".to_owned();
            return Err(BackupError::File { path: self.cluster.backup.dir.clone(), reason });
        }
        // The clock that has dated the backup may be ahead of this one.
        let newest = backups.iter().rfind(|backup| !repository.is_dated_in_future(backup));
        let at = Timestamp::now().max(newest.map(|backup| backup.manifest.known().taken_at).unwrap_or_default());
        BranchStore::of(self.cluster, &scope).renew_setup(&recorded.setup, at, key)
    }
}
