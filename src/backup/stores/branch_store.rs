//! What the store has of each branch of a cluster besides its data: that it exists, and how its members run now.
//!
//! The folder is small, so that `status` can afford to read it. A branch writes only its own files.

use std::path::Path;
use std::sync::Arc;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::folder::interface::Folder;
use super::folder::{self, LocalFolder};
use super::setup::RenewedSetup;
use crate::backup::error::BackupError;
use crate::backup::formats::directory::BRANCH_FOLDER;
use crate::backup::formats::scope::{BackupScope, Owner};
use crate::facts::identity::IdentityRecord;
use crate::facts::setup::ClusterSetup;
use crate::spec::model::Cluster;
use crate::units::{BranchId, ClusterIdentity, Timestamp};

const RECORD: &str = "record.json";
const SETUP: &str = "setup.json";

#[derive(Debug, Clone)]
pub(crate) struct BranchStore {
    folder: Arc<dyn Folder>,
    scope: BackupScope,
    recipients: Vec<String>,
}

impl BranchStore {
    pub fn of(cluster: &Cluster, scope: &BackupScope) -> Self {
        Self::at(Owner { scope, policy: &cluster.backup })
    }

    pub(in crate::backup) fn at(Owner { scope, policy }: Owner<'_>) -> Self {
        Self {
            folder: folder::of(policy).child(&format!("{BRANCH_FOLDER}/{}", scope.cluster)),
            scope: scope.clone(),
            recipients: policy.encrypt_to.clone(),
        }
    }

    /// Shows the other branches that this one exists, and which of them the user has given up.
    pub fn publish(&self, record: &IdentityRecord) -> Result<(), BackupError> {
        // The file is not encrypted, so it must reveal nothing about single keys.
        let mut record = record.clone();
        if let Some(position) = &mut record.position {
            position.keys.clear();
        }
        self.write(&record, RECORD, &record)
    }

    /// Returns what the branches have published. A damaged file is left out, because backups have the same record.
    pub fn records(&self) -> Result<Vec<IdentityRecord>, BackupError> {
        let files = self.files(RECORD)?;
        Ok(files.iter().filter_map(|file| self.parse(file).ok()).collect())
    }

    pub fn renew_setup(&self, setup: &ClusterSetup, at: Timestamp) -> Result<(), BackupError> {
        let Some(record) = &self.scope.record else { return Ok(()) };
        let renewed = RenewedSetup::new(setup, &self.recipients, at);
        self.write(record, SETUP, &renewed.map_err(|error| BackupError::file(self.folder.path(), &error))?)
    }

    /// Returns the newest record of the members' files in this branch's past, apart from those in backups.
    pub fn renewed_setup(&self) -> Result<Option<RenewedSetup>, BackupError> {
        let Some(record) = &self.scope.record else { return Ok(None) };
        let mut own = Vec::new();
        for file in self.files(SETUP)? {
            let renewed: RenewedSetup = self.parse(&file)?;
            if record.includes(file.branch, renewed.at) {
                own.push(renewed);
            }
        }
        Ok(own.into_iter().max_by_key(|renewed| renewed.at))
    }

    /// Copies what is missing of the cluster's files among the backups in `dir`.
    pub fn copy_from(&self, dir: &Path) -> Result<(), BackupError> {
        let folder = Arc::new(LocalFolder(dir.join(BRANCH_FOLDER).join(self.scope.cluster.as_str())));
        self.copy_missing(&Self { folder, ..self.clone() })
    }

    pub(in crate::backup) fn move_to(&self, to: &Self) -> Result<(), BackupError> {
        to.copy_missing(self)?;
        for file in self.files("")? {
            if self.scope.record.as_ref().is_none_or(|own| own.may_prune(file.branch)) {
                self.folder.remove(&file.key)?;
            }
        }
        Ok(())
    }

    fn copy_missing(&self, from: &Self) -> Result<(), BackupError> {
        let present = self.folder.files()?;
        for file in from.files("")?.into_iter().filter(|file| !present.contains_key(&file.key)) {
            self.folder.write(&file.key, file.content)?;
        }
        Ok(())
    }

    fn write(&self, record: &IdentityRecord, suffix: &str, content: &impl Serialize) -> Result<(), BackupError> {
        // Strings and numbers always serialize.
        let json = serde_json::to_vec_pretty(content).unwrap_or_default();
        self.folder.write(&format!("{}.{}.{suffix}", record.identity, record.branch()), json)
    }

    /// Reads the cluster's files whose names end in `suffix`.
    fn files(&self, suffix: &str) -> Result<Vec<BranchFile>, BackupError> {
        let mut files = Vec::new();
        for key in self.folder.files()?.into_keys().filter(|key| key.ends_with(suffix)) {
            let Some((identity, branch)) = owner(&key) else { continue };
            if self.scope.record.as_ref().is_some_and(|own| !own.has_identity(identity)) {
                continue;
            }
            if let Some(content) = self.folder.read_all(std::slice::from_ref(&key)).remove(0)? {
                files.push(BranchFile { key, branch, content });
            }
        }
        Ok(files)
    }

    fn parse<T: DeserializeOwned>(&self, file: &BranchFile) -> Result<T, BackupError> {
        let path = self.folder.path().join(&file.key);
        serde_json::from_slice(&file.content)
            .map_err(|_| BackupError::File { path, reason: "it is damaged".to_owned() })
    }
}

struct BranchFile {
    key: String,
    branch: BranchId,
    content: Vec<u8>,
}

fn owner(key: &str) -> Option<(ClusterIdentity, BranchId)> {
    let mut parts = key.split('.');
    let identity = parts.next()?.parse().ok()?;
    Some((identity, parts.next()?.parse().ok()?))
}
