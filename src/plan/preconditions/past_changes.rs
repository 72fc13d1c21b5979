//! What the state records about earlier changes of the version.

use std::collections::BTreeMap;

use crate::units::{MemberName, Revision, Sha256, Timestamp, Version};

/// A run that changed the members' version, as recorded in the state directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LastRun {
    pub from: Version,
    pub to: Version,
    /// The digest of each member's binary before the run.
    pub binaries: BTreeMap<MemberName, Sha256>,
    pub backup: Option<BackupTaken>,
}

impl LastRun {
    /// Returns whether the run moved members to an older release.
    pub fn goes_down(&self) -> bool {
        self.from > self.to
    }
}

/// A backup that a run took before it stopped a member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BackupTaken {
    pub id: String,
    pub dir: String,
    /// When the backup was taken, in RFC 3339 format and UTC.
    pub taken_at: Timestamp,
    pub revision: Option<Revision>,
}

/// What the state records about earlier changes of the version. The fields are those of [`crate::plan::commands::rollback::RollbackInput`].
#[derive(Debug, Default)]
pub(crate) struct PastChanges {
    pub runs: Vec<LastRun>,
    pub backups: BTreeMap<Version, BackupTaken>,
    pub is_unverified: bool,
}
