//! The operations that are a step by themselves, each with its parameters.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{DataMove, MemberReplacement, Replacement, RestoreSource, Transition, UnfinishedMove};
use crate::facts::inventory::V2Entries;
use crate::facts::kubeadm::KubeadmChange;
use crate::site::CreateSpec;
use crate::spec::model::Verify;
use crate::units::{Bytes, MemberId, MemberName, Minor, Revision, Sha256, Span, Version};

/// An operation that is the only one of its step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
#[expect(private_interfaces, reason = "the programs in `tests/` read only some of the parameters")]
pub enum ClusterOp {
    /// Discard the history before `revision`, and wait until every member has freed the space.
    Compact {
        revision: Revision,
        /// The timeout for each member.
        within: Span,
    },
    /// Disarm NOSPACE, provided that each of these members is below its quota.
    DisarmNoSpace {
        quotas: BTreeMap<MemberName, Bytes>,
    },
    /// Copy a release's programs to several hosts in parallel, next to the existing ones. Does not affect running
    /// members.
    Stage {
        version: Version,
        members: Vec<MemberName>,
        folder: String,
        /// The programs that a later step uses on the host. The others would only waste time and disk space.
        programs: Vec<String>,
    },
    /// Test each member's actual arguments against the new binary's flag parser.
    Preflight {
        version: Version,
        members: Vec<MemberName>,
    },
    /// Keep a copy of each member's old binary and stage the new one next to it, so that the swap is a single rename.
    /// Does not affect running members.
    Prepare {
        members: Vec<MemberName>,
    },
    /// End the moves of data that earlier runs have begun, and copy the bulk for the new ones. Does not affect running members.
    PrepareMoves {
        members: Vec<MemberName>,
        moves: Vec<DataMove>,
        unfinished: Vec<UnfinishedMove>,
    },
    /// Have every member store the member list again, and check the result in its snapshot.
    RewriteMemberList,
    Backup(BackupAction),
    /// Compare the data of all members at one revision.
    CompareData {
        moment: Moment,
    },
    /// Put and delete one key through the v3 API, in a cluster that has never had a v3 write. A newer version treats a
    /// database without any write as data loss.
    FirstWrite(FirstWrite),
    /// Delete all v2 keys, because the next minor version has no v2 store. The preceding backup contains them.
    #[strum(serialize = "delete-v2-keys")]
    DeleteV2Keys {
        /// A member that serves the v2 API.
        through: MemberName,
        /// The number of keys at planning time.
        keys: u64,
        /// The paths whose names start with `_`, which listings do not show.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        hidden: Vec<String>,
        /// Other v2 content that is deleted too, such as `user root`, `role guest` or `directory /empty`.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        others: Vec<String>,
    },
    /// Propose raft no-ops until each of these members has taken a raft snapshot that covers its whole log as of the
    /// start of the step. Does not change any data.
    TakeRaftSnapshots(RaftSnapshots),
    /// Enable a downgrade by one minor version (`downgrade validate`, then `enable`). The leader lowers the cluster
    /// version, and each member lowers its storage version. No member is stopped.
    EnableDowngrade(DowngradeOrder),
    /// Cancel the downgrade (`downgrade cancel`). The cluster version advances again once all members run the newer
    /// minor version.
    CancelDowngrade(DowngradeOrder),
    /// Replace a binary that a package or a person has installed. A serving member is not restarted.
    RepairBinary(BinaryRepair),
    /// Enable a member's unit, or correct the modes of its files. The member is not restarted.
    RepairHost(super::HostRepair),
    /// Writes the files that a backup records of a member, without starting it.
    InstallMember(InstallAction),
    /// Delete the files that were installed for a member of a copy.
    UninstallMember {
        member: MemberName,
    },
    #[strum(serialize = "create")]
    CreateMember(Box<CreateAction>),
    /// Start newly created members at the same time, because none can become healthy alone.
    StartTogether {
        members: Vec<MemberName>,
        /// The members whose raft snapshot first gets the listed voters.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        corrected: Vec<MemberName>,
    },
    /// Stage a copy of each member's rollback point next to its data directory. Does not affect running members or the
    /// rollback point itself.
    ReadyData {
        /// See [`Replacement::id`].
        id: Option<String>,
        members: BTreeMap<MemberName, MemberReplacement>,
    },
    /// Stop all members at the same time. Allowed only if [`Kind::may_stop_all`] is true for the plan. If one fails to
    /// stop, the others are started again.
    StopAll {
        members: Vec<MemberName>,
        timeout: Span,
    },
    /// Give older data the leases, the users, the revision and the raft position that the stopped members have left.
    CarryOver(Box<super::CarryOver>),
    /// Store the data that the members had when they stopped. It takes the place of the run's earlier backup.
    FinalBackup(Box<super::FinalBackup>),
    /// Write the marker file next to every data directory. This happens before the first directory is replaced, and
    /// again with the next phase before the first member starts.
    MarkReplacement(Box<Replacement>),
    /// Check that every member's data matches the backup.
    CompareRestored {
        backup: Box<RestoreSource>,
        /// The IDs that the members had before the restore. None of them may serve.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        former_members: Vec<MemberId>,
    },
    /// Remove the marker files once all members are serving.
    EndReplacement {
        /// The run that started the replacement, if it is canceled before any data was replaced.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        gives_up: Option<String>,
        /// The amount by which an undone restore has raised the revision of the previous data.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        bump_revision: Option<u64>,
        members: BTreeMap<MemberName, MemberReplacement>,
    },
    /// Write or check certificate files. Does not disrupt a member.
    Certificates(super::CertificateAction),
    /// Write keys as they once were, each only if it is still as the plan saw it.
    RestoreKeys(Box<super::KeyRestore>),
    /// Change users and roles, or turn authentication on or off.
    Auth(super::AuthAction),
    /// Replace the command-line tools beside the members' binaries. Does not affect running members.
    ReplaceTools {
        tools: Vec<super::ToolChange>,
    },
    /// Make the ConfigMap `kubeadm-config` describe the members.
    EditKubeadmConfig {
        changes: Vec<KubeadmChange>,
    },
}

impl ClusterOp {
    /// Returns the member that it changes, if it changes exactly one.
    pub(crate) fn member(&self) -> Option<&MemberName> {
        match self {
            Self::CreateMember(action) => Some(&action.member),
            Self::InstallMember(action) => Some(&action.member),
            Self::RepairBinary(action) => Some(&action.member),
            Self::RepairHost(repair) => Some(&repair.member),
            Self::UninstallMember { member } => Some(member),
            _ => None,
        }
    }

    /// Returns the members that it stops or starts.
    pub(super) fn transition(&self) -> Option<(Transition, &[MemberName])> {
        match self {
            Self::StopAll { members, .. } => Some((Transition::Stop, members)),
            Self::StartTogether { members, .. } => Some((Transition::Start, members)),
            Self::RepairBinary(repair) => {
                repair.is_down.then_some((Transition::Stop, std::slice::from_ref(&repair.member)))
            }
            Self::Compact { .. }
            | Self::DisarmNoSpace { .. }
            | Self::Stage { .. }
            | Self::Preflight { .. }
            | Self::RewriteMemberList
            | Self::Prepare { .. }
            | Self::PrepareMoves { .. }
            | Self::Backup(_)
            | Self::CompareData { .. }
            | Self::FirstWrite(_)
            | Self::DeleteV2Keys { .. }
            | Self::TakeRaftSnapshots(_)
            | Self::EnableDowngrade(_)
            | Self::CancelDowngrade(_)
            | Self::RepairHost(_)
            | Self::InstallMember(_)
            | Self::UninstallMember { .. }
            | Self::CreateMember(_)
            | Self::ReadyData { .. }
            | Self::CarryOver(_)
            | Self::FinalBackup(_)
            | Self::MarkReplacement(_)
            | Self::CompareRestored { .. }
            | Self::EndReplacement { .. }
            | Self::Certificates(_)
            | Self::RestoreKeys(_)
            | Self::Auth(_)
            | Self::ReplaceTools { .. }
            | Self::EditKubeadmConfig { .. } => None,
        }
    }
}

/// The repair of a member's binary that a package or a person has replaced.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BinaryRepair {
    pub member: MemberName,
    pub path: String,
    /// The version of the file that is replaced.
    pub from: Version,
    pub to: Version,
    pub old_sha256: Sha256,
    pub new_sha256: Sha256,
    pub staged: String,
    /// The member is not serving. Its unit is stopped first to end any crash loop, and a later step starts it.
    pub is_down: bool,
}

/// A downgrade to enable or cancel in etcd.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct DowngradeOrder {
    /// The target minor version of the downgrade.
    pub to: Minor,
    /// The fact in `modules/etcd` that describes the downgrade.
    pub fact: String,
    /// The timeout for etcd to respond and apply the request.
    pub within: Span,
}

/// The key that [`ClusterOp::FirstWrite`] writes. If the run is interrupted between the put and the delete, the key
/// remains with an empty value.
pub const FIRST_KEY: &str = "quorate-first-write";

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct FirstWrite {
    /// The hazard of the rung that the write clears.
    pub hazard: String,
    /// The members that must have applied the write before any of them is stopped.
    pub members: Vec<MemberName>,
    /// The timeout for the whole step.
    pub within: Span,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RaftSnapshots {
    /// The hazard of the rung that the snapshots clear.
    pub hazard: String,
    #[serde(default)]
    pub v2_keys: V2KeysInSnapshot,
    /// The v2 entries that the new version can replay. A member whose WAL has no others needs no snapshot. If this
    /// field is absent, every member takes one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accepted: Option<V2Entries>,
    /// Each member's configured number of entries between raft snapshots.
    pub members: BTreeMap<MemberName, u64>,
    /// The estimated number of no-ops needed. Informational only.
    pub no_ops: u64,
    /// The timeout for the whole step.
    pub within: Span,
}

/// Whether the raft snapshots may contain v2 keys.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum V2KeysInSnapshot {
    /// The new version exits at startup if it finds v2 keys.
    #[default]
    Refused,
    Kept,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Moment {
    BeforeFirstStop,
    AtTheEnd,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BackupAction {
    pub member: MemberName,
    pub verify: Verify,
    /// A snapshot of the v3 key space, with the minimum revision that it must have.
    pub v3: Option<V3Backup>,
    pub v2: Option<V2Backup>,
    /// The release whose tools take and restore the backup.
    pub tools: Version,
    /// The interval of the service that takes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub interval: Option<Span>,
    /// It is the second backup of its run, and has the cluster as the run leaves it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub follows_change: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct V3Backup {
    pub not_older_than: Revision,
    /// Whether the restored copy is compared by `HashKV`. If the live version lacks it, all keys are read instead.
    pub compare_by_hash_kv: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct V2Backup {
    pub data_dir: String,
    pub wal_dir: Option<String>,
    /// The estimated size. Informational only.
    pub size: Option<Bytes>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CreateAction {
    pub member: MemberName,
    pub version: Version,
    pub binary_path: String,
    pub staged_dir: String,
    pub data_dir: String,
    pub args: Vec<String>,
    /// The account that the member runs as (systemd only).
    pub user: Option<String>,
    /// The content of the unit file to write (systemd only).
    pub unit_file: Option<String>,
    /// The inputs from which the other fields are derived.
    pub spec: CreateSpec,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct InstallAction {
    pub(crate) member: MemberName,
    /// The paths that are written. Their content is in no plan.
    pub(crate) files: Vec<String>,
    /// The directories that are created. An empty one that exists gets its recorded owner and mode.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) directories: Vec<String>,
    /// Where the release's programs are installed, unless a file is there.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) programs: Vec<String>,
    /// The certificates among the files that are signed again.
    pub(crate) reissued: Vec<String>,
    /// The amount by which the restore that follows raises the revision.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) bump_revision: Option<u64>,
    /// Set if the host is not empty, and gets only these parts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) missing: Option<Box<super::MissingParts>>,
}
