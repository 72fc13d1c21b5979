//! What a restore of a whole cluster has beside what it shares with a rollback ([`super::replace`]): the backup, and the data
//! directories that are made of it while the members still run.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::knowledge::RestoreMeans;
use crate::observe::inventory::HashKv;
use crate::units::{Bytes, ClusterId, ClusterName, MemberName, Minor, Revision, Sha256, Version};

/// The backup that is restored, and what it was found to hold.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RestoreSource {
    pub id: String,
    /// Its folder on the controller, or the snapshot file.
    pub path: PathBuf,
    pub cluster: ClusterName,
    /// As etcd told it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster_id: Option<ClusterId>,
    /// RFC 3339, UTC.
    pub taken_at: String,
    /// Whom it was taken from, and what that ran.
    pub member: MemberName,
    pub version: Version,
    pub proof: Proof,
    pub v3: Option<SavedV3>,
    pub v2: Option<SavedV2>,
    /// Set for a plain snapshot file, which records little about its origin. `cluster` is then the cluster that is restored,
    /// `taken_at` is the file's modification time, `member` is `unknown`, and `version` only selects the restore rule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshot_file: Option<SnapshotFile>,
    /// The restore raises the revision by this much, and marks all earlier revisions compacted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bump_revision: Option<u64>,
}

/// What a file from `etcdctl snapshot save` records about its origin.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SnapshotFile {
    /// The version of the data, if the cluster had decided one.
    pub minor: Option<Minor>,
}

/// How it is known what the backup holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "PlanProof"))]
#[serde(rename_all = "kebab-case")]
pub enum Proof {
    /// It was restored and started in a scratch place, with the release that it is restored to.
    Trial,
    /// By its manifest: the spec says `verify = "hash"`, or the release is not at hand yet.
    Manifest,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SavedV3 {
    pub size: Bytes,
    /// Without a trial restore, the one that it holds at least.
    pub revision: Revision,
    /// Number and digest of all keys, where they were read.
    pub keys: Option<(u64, Sha256)>,
    pub hash_kv: Option<HashKv>,
    /// Kinds of alarms that were raised when it was taken, as far as the trial restore showed them.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub alarms: BTreeSet<String>,
    /// etcd had been told to go down to this minor when it was taken, and remembers that (3.6+).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub told_down_to: Option<Minor>,
    /// The keys look as if kube-apiserver wrote them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub kubernetes: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SavedV2 {
    pub size: Bytes,
    pub keys: Option<(u64, Sha256)>,
}

impl RestoreSource {
    /// The etcd version that wrote it, as precisely as that is known.
    pub(crate) fn written_by(&self) -> String {
        match &self.snapshot_file {
            None => self.version.to_string(),
            Some(SnapshotFile { minor: Some(minor) }) => minor.to_string(),
            Some(SnapshotFile { minor: None }) => "an unknown version".to_owned(),
        }
    }

    /// Of all files.
    pub fn size(&self) -> Bytes {
        let v2 = self.v2.as_ref().map_or(0, |v2| v2.size.0);
        Bytes(self.v3.as_ref().map_or(0, |v3| v3.size.0).saturating_add(v2))
    }
}

/// Make a data directory for each member out of the backup, beside its own, on all hosts at once.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RestoreAction {
    /// As in [`super::Replacement::id`]; part of the new cluster's token.
    pub id: Option<String>,
    pub backup: String,
    /// Whose tools do it.
    pub version: Version,
    pub means: RestoreMeans,
    pub members: BTreeMap<MemberName, RestoreMember>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RestoreMember {
    pub data_dir: String,
    pub wal_dir: Option<String>,
    pub peer_urls: Vec<String>,
    /// Whom the data shall belong to where there is no data directory yet.
    pub user: Option<String>,
}
