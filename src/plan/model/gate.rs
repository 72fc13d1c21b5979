//! Gates: what must hold before and after a step.

use serde::{Deserialize, Serialize};

use crate::observe::inventory::ListedMembers;
use crate::units::{Bytes, MemberName, Minor, RaftIndex, Sha256, Span, Version};

/// Something that must hold. Judged by [`crate::execute`] on fresh observations, by pure functions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "kebab-case")]
pub enum Gate {
    /// Every member answers, says it is healthy, and no alarm is raised.
    AllHealthy { within: Span },
    /// The same of a restored cluster, which may be full: what it was made of holds that alarm as well.
    AllServe { within: Span },
    /// All see the same leader.
    OneLeader { within: Span },
    /// The member list is this one, on every member.
    MemberList { members: ListedMembers, within: Span },
    /// Without this member the other voters hold quorum, all healthy and caught up.
    QuorumWithout { member: MemberName, within: Span },
    /// The member runs this binary and says so.
    RunsVersion { member: MemberName, version: Version, sha256: Sha256, within: Span },
    /// The member's raft index is at most `entries` behind the leader's.
    CaughtUp { member: MemberName, entries: RaftIndex, within: Span },
    /// All stay healthy for so long.
    Soak { span: Span },
    /// The guides' wait for large v2 data.
    V2Settle { span: Span, size: Bytes, source: String },
    /// The cluster version has moved, on every member.
    ClusterVersion { minor: Minor, within: Span },
    /// Members that still run a newer minor have brought their storage down to this one, which older binaries read.
    StorageReadable { minor: Minor, within: Span },
    /// These members answer, are healthy, and see one leader that is among them. The others may be down.
    Serving { members: Vec<MemberName>, within: Span },
    /// The created cluster's members are the declared ones.
    DeclaredMembers { names: Vec<MemberName>, within: Span },
}

impl Gate {
    /// The bound of the wait.
    pub fn within(&self) -> Span {
        match self {
            Self::AllHealthy { within }
            | Self::AllServe { within }
            | Self::OneLeader { within }
            | Self::MemberList { within, .. }
            | Self::QuorumWithout { within, .. }
            | Self::RunsVersion { within, .. }
            | Self::CaughtUp { within, .. }
            | Self::ClusterVersion { within, .. }
            | Self::StorageReadable { within, .. }
            | Self::Serving { within, .. }
            | Self::DeclaredMembers { within, .. } => *within,
            Self::Soak { span } | Self::V2Settle { span, .. } => *span,
        }
    }
}
