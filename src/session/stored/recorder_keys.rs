//! Proves who has written a change log in a bucket, where the spec has no `signed_by`. The recorder signs with a key that it has
//! generated, and the state has the public half, as it has the digests of backups.

use super::parts::{BackupStore, StoreRole};
use crate::backup::log::ChangeLog;
use crate::backup::{RecorderKeys, Trust};
use crate::crypto::SigningKey;
use crate::session::base::SessionError;
use crate::state::{MaintenanceRecord, StateError, write_private};

impl BackupStore<'_> {
    fn uses_recorder_keys(&self) -> bool {
        // The state of a copy says nothing about the log of its source.
        self.role == StoreRole::Own && self.cluster.backup.store().is_some() && self.cluster.backup_signers.is_empty()
    }

    fn recorder_keys(&self) -> Result<Option<RecorderKeys>, StateError> {
        self.state.read_record(&self.cluster.name, MaintenanceRecord::Recorders)
    }

    /// Without the state, the log is used with the warning that nothing proves its origin.
    pub(in crate::session) fn trust_in_log(&self) -> Trust {
        let recorders = self.uses_recorder_keys().then(|| self.recorder_keys().ok().flatten());
        self.trust().with_recorders(recorders.flatten())
    }

    /// Returns this machine's key for the log, once the state has its public half. Returns `None` if the log needs no such key.
    pub(in crate::session) fn enroll_recorder(&self, log: &ChangeLog) -> Result<Option<SigningKey>, SessionError> {
        if !self.uses_recorder_keys() {
            return Ok(None);
        }
        let local = |reason| SessionError::Scratch { reason };
        let path = self.state.recorder_key_path()?;
        let key = match std::fs::read(&path).ok().and_then(|text| SigningKey::parse(&text).ok()) {
            Some(key) => key,
            None => {
                let key = SigningKey::generate().map_err(local)?;
                write_private(&path, key.to_text().map_err(local)?.as_bytes())?;
                key
            }
        };
        let mut recorders = match self.recorder_keys()? {
            Some(recorders) => recorders,
            None => RecorderKeys { public_keys: Vec::new(), unproved_until: log.catalog()?.end_point() },
        };
        let public_key = key.public_key().map_err(local)?;
        if !recorders.public_keys.contains(&public_key) {
            recorders.public_keys.push(public_key);
            self.state.write_record(&self.cluster.name, MaintenanceRecord::Recorders, &recorders)?;
        }
        Ok(Some(key))
    }
}
