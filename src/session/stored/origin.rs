//! Compares what the backup store has with the state and the spec's keys.

use super::parts::BackupStore;
use crate::backup::{BackupError, Identities, Manifest, Repository, Sifted, StoredBackup, Trust, load_signing_key};
use crate::crypto::SigningKey;
use crate::facts::identity::KnownBackup;
use crate::facts::origin::Doubt;
use crate::plan::preconditions::origin;
use crate::session::base::SessionError;
use crate::state::State;
use crate::units::{Hinted, Problem};

/// Returns what is in doubt about a backup. The state knows only those that its own runs have taken.
pub(crate) fn doubts_about(
    backup: &StoredBackup,
    repository: &Repository,
    state: &State,
    trust: &Trust,
) -> Result<Vec<Doubt>, BackupError> {
    let text = state.backup_manifest(&backup.manifest.id);
    let recorded = text.and_then(|text| serde_json::from_slice::<Manifest>(&text).ok());
    repository.doubts(backup, recorded.as_ref(), trust)
}

/// Returns the key for a command that cannot do its work without signing, if the spec asks for signatures.
pub(in crate::session) fn require_signing_key(trust: &Trust) -> Result<Option<SigningKey>, SessionError> {
    load_signing_key(trust).map_err(|error| SessionError::Refused(origin::cannot_sign(error.problem())))
}

impl BackupStore<'_> {
    pub(in crate::session) fn identities(&self) -> Result<Identities, BackupError> {
        Identities::load(&self.access.identity_files)
    }

    /// Whether new backups and the change log are encrypted, and the user has given no key for them.
    pub(in crate::session) fn lacks_decryption_key(&self) -> Result<bool, BackupError> {
        Ok(!self.cluster.backup.encrypt_to.is_empty() && self.identities()?.is_empty())
    }

    /// Returns the backups of all clusters with this one's name.
    pub(in crate::session) fn known_by_name(&self) -> Result<Vec<KnownBackup>, Problem> {
        self.backups_by_name.cloned().unwrap_or_default().of(self.cluster, self.state)
    }

    pub(in crate::session) fn trust(&self) -> Trust {
        Trust::of(self.cluster).allowing_unsigned(self.access.allows_unsigned)
    }

    /// Returns the cluster's own backups, or none if the store cannot be read.
    pub(crate) fn sifted_backups(&self) -> Sifted {
        let repository = Repository::of(&self.cluster.backup);
        let own = self.backup_scope().own(repository.list().unwrap_or_default());
        repository.sift(own, &self.trust()).unwrap_or_default()
    }

    /// Refuses a backup that must not be used, and otherwise returns the doubts that the user has to see.
    pub(in crate::session) fn check_origin(
        &self,
        repository: &Repository,
        backup: &StoredBackup,
    ) -> Result<Vec<Doubt>, SessionError> {
        let trust = self.trust();
        let doubts = doubts_about(backup, repository, self.state, &trust).map_err(SessionError::NotRestorable)?;
        match trust.refuses(&doubts) {
            Some(doubt) => Err(SessionError::Refused(origin::refusal(doubt))),
            None => Ok(doubts),
        }
    }
}
