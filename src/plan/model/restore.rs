//! The parts of a whole-cluster restore that it does not share with a rollback ([`super::replace`]): the backup, and
//! the data directories built from it while the members are still running.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::facts::inventory::HashKv;
use crate::knowledge::RestoreMeans;
use crate::units::{Bytes, ClusterId, ClusterName, MemberName, Minor, Revision, Sha256, Timestamp, Version};

/// The backup to restore, and what it contains.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RestoreSource {
    pub id: String,
    /// The backup's directory on the controller, or the snapshot file.
    pub path: PathBuf,
    pub cluster: ClusterName,
    /// The cluster ID that etcd reported when the backup was taken.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster_id: Option<ClusterId>,
    /// When the backup was taken, in RFC 3339 format and UTC.
    pub taken_at: Timestamp,
    /// The member that the backup was taken from. `version` is the version that it ran.
    pub member: MemberName,
    pub version: Version,
    pub proof: Proof,
    pub v3: Option<SavedV3>,
    pub v2: Option<SavedV2>,
    /// Set for a plain snapshot file, which records little about its origin. `cluster` is then the cluster being
    /// restored, `taken_at` is the file's modification time, `member` is `unknown`, and `version` only selects the
    /// restore rule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshot_file: Option<SnapshotFile>,
    /// What shows that a snapshot is not of the cluster that it is to replace.
    #[serde(skip)]
    pub why_foreign: Option<String>,
    /// The restore raises the revision by this much, and marks all earlier revisions compacted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bump_revision: Option<u64>,
}

/// The user's departures from what a restore, a rollback or a recovery does by default.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default)]
pub struct RestoreChoices {
    /// The value of `-bump-revision`.
    pub bump_revision: Option<u64>,
    pub skips_backup: bool,
    /// The backup's leases and their keys come back in place of today's.
    pub restores_leases: bool,
    /// The backup's users and roles come back in place of today's.
    pub restores_users: bool,
}

impl RestoreChoices {
    pub(super) fn is_default(&self) -> bool {
        *self == Self::default()
    }

    pub(crate) fn options(&self) -> Vec<String> {
        let switches = [
            (self.skips_backup, "-skip-backup"),
            (self.restores_leases, "-restore-leases"),
            (self.restores_users, "-restore-users"),
        ];
        let switches = switches.into_iter().filter(|(is_set, _)| *is_set).map(|(_, name)| name.to_owned());
        switches.chain(self.bump_revision.map(|bump| format!("-bump-revision={bump}"))).collect()
    }
}

/// What a file from `etcdctl snapshot save` records about its origin.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SnapshotFile {
    /// The version of the data, if the cluster had decided one.
    pub minor: Option<Minor>,
    /// It is a member's `member/snap/db`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_database: bool,
}

/// How the backup's content was determined.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "PlanProof"))]
#[serde(rename_all = "kebab-case")]
pub enum Proof {
    /// By a test restore: it was restored and started in a scratch directory, with the target release.
    Trial,
    /// By the test restore that the target release made when the backup was taken. A manifest that can be believed records it.
    Recorded,
    /// From its manifest, because the spec sets `verify = "hash"` or the release has not been fetched yet.
    Manifest,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SavedV3 {
    pub size: Bytes,
    /// The snapshot's revision. Without a test restore, this is a lower bound.
    pub revision: Revision,
    /// The count and digest of all keys, if they were read.
    pub keys: Option<(u64, Sha256)>,
    pub hash_kv: Option<HashKv>,
    /// The kinds of alarm that were active when the backup was taken, if the test restore showed any.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub alarms: BTreeSet<String>,
    /// The target of a downgrade that was enabled when the backup was taken, which the snapshot records (3.6+).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub told_down_to: Option<Minor>,
    /// The keys look as if kube-apiserver wrote them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub kubernetes: bool,
    /// The snapshot was compacted at its revision, to fit the quota.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub without_history: bool,
    /// The highest revision that the cluster is known to have reached, by its backups, its change log and earlier restores.
    #[serde(skip)]
    pub highest_revision: Revision,
    #[serde(skip)]
    pub has_authentication: bool,
    /// The backup has a NOSPACE alarm, which was removed from the snapshot.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub without_no_space_alarm: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SavedV2 {
    pub size: Bytes,
    pub keys: Option<(u64, Sha256)>,
}

impl RestoreSource {
    /// Returns the etcd version that wrote the backup, as precisely as it is known.
    pub(crate) fn written_by(&self) -> String {
        match &self.snapshot_file {
            None => self.version.to_string(),
            Some(SnapshotFile { minor: Some(minor), .. }) => minor.to_string(),
            Some(SnapshotFile { minor: None, .. }) => "an unknown version".to_owned(),
        }
    }

    /// Returns the total size of the backup's files.
    pub fn size(&self) -> Bytes {
        let v2 = self.v2.as_ref().map_or(0, |v2| v2.size.0);
        Bytes(self.v3.as_ref().map_or(0, |v3| v3.size.0).saturating_add(v2))
    }
}

/// Build a data directory from the backup next to each member's current one, on all hosts in parallel.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RestoreAction {
    /// See [`super::Replacement::id`]. Also part of the new cluster's token.
    pub id: Option<String>,
    pub backup: String,
    /// The release whose tools perform the restore.
    pub version: Version,
    pub means: RestoreMeans,
    /// The backup has had no test restore yet. That runs while the hosts receive it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub tests_restore: bool,
    pub members: BTreeMap<MemberName, RestoreMember>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RestoreMember {
    pub data_dir: String,
    pub wal_dir: Option<String>,
    pub peer_urls: Vec<String>,
    /// The member's account. It owns the restored data, unless it can write to the data directory that exists.
    pub user: Option<String>,
    /// The trial start on the staged data, for a member that does not show that it can run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trial: Option<crate::site::Trial>,
}
