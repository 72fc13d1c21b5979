//! Decides which backup `latest` means.

use crate::backup::{BackupError, Manifest, Repository, StoredBackup};
use crate::plan::commands::restore;
use crate::session::base::context::Session;
use crate::session::base::error::SessionError;
use crate::session::stored::origin::doubts_about;

/// The word that stands for a backup's ID. A file with this name is `./latest`.
pub(crate) const LATEST: &str = "latest";

impl Session {
    /// Returns the backup with the cluster's newest data that can be restored. If none can, returns the newest all the same, so
    /// that the restore's refusal gives the reason.
    pub(crate) async fn latest_backup(&self) -> Result<StoredBackup, SessionError> {
        Box::pin(self.settle_backup_scope()).await?;
        let repository = Repository::of(&self.cluster.backup);
        let mut backups = self.backup_scope().own(repository.list().map_err(SessionError::NotRestorable)?);
        // Otherwise a repeated restore would undo the first.
        backups.retain(|backup| !backup.manifest.precedes_restore);
        let trust = self.trust();
        let mut dated_in_future = None::<&StoredBackup>;
        for backup in backups.iter().rev().filter(|backup| self.is_worth_restoring(&backup.manifest)) {
            let doubts = doubts_about(backup, &repository, &self.state, &trust).map_err(SessionError::NotRestorable)?;
            if trust.passes_over(&doubts).is_none() {
                // An impossible date gains a backup nothing, and must not cost the writes that only it has.
                let later = dated_in_future.filter(|other| other.manifest.has_later_data_than(&backup.manifest));
                return Ok(later.unwrap_or(backup).clone());
            }
            if trust.refuses(&doubts).is_none() {
                dated_in_future.get_or_insert(backup);
            }
        }
        backups.pop().ok_or_else(|| {
            let dir = self.cluster.backup.dir.clone();
            SessionError::NotRestorable(BackupError::NoSuch { which: LATEST.to_owned(), dir, there: "none".to_owned() })
        })
    }

    /// A backup from after a loss of data has only what was left.
    fn is_worth_restoring(&self, manifest: &Manifest) -> bool {
        let knowledge = &self.modules.knowledge;
        !manifest.follows_loss()
            && restore::is_known(knowledge, &manifest.server_version, manifest.v2.is_some(), &self.cluster.version)
    }
}
