//! What is done to one member: which binary, in which role, operation by operation.

use serde::{Deserialize, Serialize};

use crate::observe::settings::SettingsChange;
use crate::plan::model::Replacement;
use crate::spec::model::OnFailure;
use crate::units::{Bytes, MemberName, Sha256, Span, Version};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct MemberAction {
    pub member: MemberName,
    pub role: Role,
    pub from: Version,
    pub to: Version,
    pub binary: BinaryChange,
    /// In this order, each journaled.
    pub operations: Vec<Operation>,
    pub on_failure: OnFailure,
    /// How the member gets back to the older minor where its data cannot go with it: it leaves the cluster, and joins it
    /// again, empty. On the way up that is the way back; on the way back it is what the operations do. Also the note that lies
    /// beside its data meanwhile.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub readd: Option<Box<Replacement>>,
    /// Its files become these while it is down; and what they were again where it is put back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settings: Option<SettingsChange>,
}

impl MemberAction {
    /// The re-adding that this step performs or finishes.
    pub fn readds(&self) -> Option<&Replacement> {
        let begins = |operation: &Operation| matches!(operation, Operation::StartJoining { .. });
        self.readd.as_deref().filter(|_| self.operations.iter().any(begins))
    }

    /// Its binary is what it should be, and it is started again, or at last, for other options: these alone change, and go back.
    pub fn keeps_its_binary(&self) -> bool {
        let starts = self.operations.iter().any(|operation| matches!(operation, Operation::Start { .. }));
        let has_another_reason = !self.only_starts() || self.settings.is_some();
        self.from == self.to && self.binary.old_sha256.is_none() && starts && has_another_reason
    }

    /// The member is down and only has to be started, on the binary that is in place.
    pub fn only_starts(&self) -> bool {
        !self.operations.iter().any(|operation| matches!(operation, Operation::Stop { .. } | Operation::SwapBinary))
    }
}

/// As seen when the plan was made; the order among members is decided again by who leads at the time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "PlanRole"))]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    Follower,
    Leader,
    Down,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BinaryChange {
    /// The path that is started.
    pub path: String,
    pub old_sha256: Option<Sha256>,
    pub new_sha256: Sha256,
    /// Where the new one was staged.
    pub staged: String,
    /// Where the old one is kept.
    pub kept: String,
}

/// One effect on a member's host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "kebab-case")]
pub enum Operation {
    /// Where the version can and the member leads at that moment: leadership goes to another healthy voter.
    HandOver {
        how: HandOver,
    },
    Stop {
        timeout: Span,
    },
    /// The data directory as it is while the member is stopped, copied beside it as `FROM.quorate-RUN-vVERSION`.
    CopyDataDir {
        from: String,
        wal_dir: Option<String>,
        size: Bytes,
    },
    SwapBinary,
    /// The files that set its options, after the binary: what is cut off between the two is the new binary with the old
    /// settings, and any look at the member shows what they lack.
    RewriteSettings,
    Start {
        timeout: Span,
    },
    /// The note is written beside its data; then a healthy peer takes it off the list of members, by its id.
    LeaveCluster,
    /// A healthy peer adds it to the list again, with the same peer URLs, as a new member.
    JoinCluster,
    /// What it had is moved aside; an empty data directory takes the place.
    SetDataAside,
    /// Started as a member that joins a cluster that is there, whatever its configuration says of that; the configuration
    /// stays as it is. Once it answers, the note is removed.
    StartJoining {
        timeout: Span,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum HandOver {
    /// `MoveLeader` is called before the stop.
    MoveLeader,
    /// etcd hands over by itself when it is stopped.
    AtStop,
    /// The version cannot: an election follows.
    None,
}
