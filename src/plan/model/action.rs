//! What a step does, each kind with all that it needs.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::observe::inventory::V2Entries;
use crate::plan::model::{MemberAction, MemberReplacement, ReplaceAction, Replacement, RestoreAction, RestoreSource};
use crate::runtime::CreateSpec;
use crate::spec::model::Verify;
use crate::units::{Bytes, MemberName, Minor, Revision, Sha256, Span, Version};

/// What a step does. Closed: the engine matches it exhaustively.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "kebab-case")]
pub enum Action {
    /// Put programs of a release beside what is there, on several hosts at once. Nothing that runs is touched.
    Stage {
        version: Version,
        members: Vec<MemberName>,
        folder: String,
        /// Those that a later step uses on the host; the rest would only cost time and room.
        programs: Vec<String>,
    },
    /// Run the new binary's own flag parser on each member's real arguments.
    Preflight {
        version: Version,
        members: Vec<MemberName>,
    },
    /// Keep each member's old binary, and lay the new one beside it, so that a swap is one rename. Nothing that runs is
    /// touched.
    Prepare {
        members: Vec<MemberName>,
    },
    Backup(BackupAction),
    /// Ask all members for `HashKV` at one revision and compare.
    CompareData {
        moment: Moment,
    },
    /// Put one key through the v3 API and delete it again, where nothing was ever written: a new version takes a database
    /// without any write for lost data.
    FirstWrite(FirstWrite),
    /// Delete all keys of the v2 API, for the next minor has none. The backup before it holds them.
    DeleteV2Keys {
        /// A member that serves that API.
        through: MemberName,
        /// As counted when the plan was made.
        keys: u64,
        /// Paths whose names begin with `_`: no listing shows them.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        hidden: Vec<String>,
        /// What goes with them: `user root`, `role guest`, `directory /empty`.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        others: Vec<String>,
    },
    /// Raft no-ops until each of these members has taken a raft snapshot that covers all that is in its log when the step
    /// begins. Nothing of the data changes.
    TakeRaftSnapshots(RaftSnapshots),
    /// Tell etcd to go down one minor (`downgrade validate`, then `enable`): the leader takes the cluster version down, and
    /// each member the version of its storage. No member is stopped.
    EnableDowngrade(DowngradeOrder),
    /// Take that back (`downgrade cancel`): once all members run the newer minor, the cluster version goes up again.
    CancelDowngrade(DowngradeOrder),
    /// Replace the older binary that a package has installed. A member that serves is not restarted.
    RepairBinary(BinaryRepair),
    /// Stop, swap, start one member.
    Member(MemberAction),
    CreateMember(Box<CreateAction>),
    /// Start members that were just made, at once: none can be healthy alone.
    StartTogether {
        members: Vec<MemberName>,
    },
    /// Lay a copy of each member's rollback point beside its data directory. Nothing that runs is touched, and the point
    /// itself stays as it is.
    ReadyData {
        /// As in [`Replacement::id`].
        id: Option<String>,
        members: BTreeMap<MemberName, MemberReplacement>,
    },
    /// Stop all members at the same time. Only in a plan whose [`Kind::may_stop_all`]. Where one does not stop, those that
    /// did are started again.
    StopAll {
        members: Vec<MemberName>,
        timeout: Span,
    },
    /// Write the note beside every data directory, on all hosts: before the first is replaced, and again, with the next
    /// phase, before the first member is started.
    MarkReplacement(Box<Replacement>),
    /// Make each member's data directory out of a backup, beside its own. Nothing that runs is touched.
    LayRestored(Box<RestoreAction>),
    /// Other data in the place of one stopped member's.
    ReplaceData(Box<ReplaceAction>),
    /// Every member holds what the backup holds.
    CompareRestored {
        backup: Box<RestoreSource>,
    },
    /// Remove the notes: all members serve.
    EndReplacement {
        /// The run that had begun it, where nothing of it is done.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        gives_up: Option<String>,
        members: BTreeMap<MemberName, MemberReplacement>,
    },
    /// Nothing is done; the gates of the step are what completes the rung.
    Finish {
        version: Version,
        minor: Minor,
    },
}

/// The binary of one member, which a package has replaced with an older one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BinaryRepair {
    pub member: MemberName,
    pub path: String,
    /// The package's version.
    pub from: Version,
    pub to: Version,
    pub old_sha256: Sha256,
    pub new_sha256: Sha256,
    pub staged: String,
    /// The member does not serve. Its unit is stopped first, to end a crash loop, and a later step starts it.
    pub is_down: bool,
}

/// What etcd is told about going down, or was.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct DowngradeOrder {
    /// The minor that the cluster goes down to.
    pub to: Minor,
    /// The fact of `modules/etcd` that says how.
    pub fact: String,
    /// For etcd to answer, and to have done it.
    pub within: Span,
}

/// The key of [`Action::FirstWrite`]. Should the run end between the two, it is left, and holds nothing.
pub const FIRST_KEY: &str = "quorate-first-write";

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct FirstWrite {
    /// The hazard of the rung that it clears.
    pub hazard: String,
    /// Those who have to have it before one of them is stopped.
    pub members: Vec<MemberName>,
    /// For all of it.
    pub within: Span,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RaftSnapshots {
    /// The hazard of the rung that they clear.
    pub hazard: String,
    #[serde(default)]
    pub v2_keys: V2KeysInSnapshot,
    /// The v2 entries that the new version can replay. A member whose WAL holds no others needs no snapshot. Without this
    /// field, every member takes one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accepted: Option<V2Entries>,
    /// By member: entries between two raft snapshots, as it is configured.
    pub members: BTreeMap<MemberName, u64>,
    /// As many no-ops as it takes, by what was seen; for people.
    pub no_ops: u64,
    /// For all of it.
    pub within: Span,
}

/// Whether keys of the v2 API may be in the raft snapshots that are taken.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum V2KeysInSnapshot {
    /// The new version ends at its start when it finds some.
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
    /// A snapshot of the v3 key space, not older than this revision.
    pub v3: Option<V3Backup>,
    pub v2: Option<V2Backup>,
    /// The release whose tools take and restore it.
    pub tools: Version,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct V3Backup {
    pub not_older_than: Revision,
    /// How the restored copy is compared: the live version has `HashKV`, or all keys are read.
    pub compare_by_hash_kv: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct V2Backup {
    pub data_dir: String,
    pub wal_dir: Option<String>,
    /// Estimated; for people.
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
    /// The account it runs as (systemd).
    pub user: Option<String>,
    /// The unit file as it will be written (systemd).
    pub unit_file: Option<String>,
    /// What all of this is made from.
    pub spec: CreateSpec,
}
