//! Gates: the conditions that must pass before and after a step.

use serde::{Deserialize, Serialize};

use crate::facts::inventory::ListedMembers;
use crate::units::{Bytes, MemberId, MemberName, Minor, RaftIndex, Sha256, Span, Version};

/// A condition that must pass. [`crate::execute`] evaluates it with a pure function of a fresh observation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "kebab-case")]
pub enum Gate {
    /// Every member responds and reports healthy, and no alarm is active.
    AllHealthy { within: Span },
    /// Every member responds and reports healthy. A NOSPACE alarm is allowed, because a restored backup may contain
    /// one, or because the plan makes room.
    AllServe { within: Span },
    /// All members report the same leader.
    OneLeader { within: Span },
    /// Every member reports this member list.
    MemberList { members: ListedMembers, within: Span },
    /// Without this member, the healthy and caught-up voters still form a quorum.
    QuorumWithout { member: MemberName, within: Span },
    /// The member runs this binary and reports this version.
    RunsVersion { member: MemberName, version: Version, sha256: Sha256, within: Span },
    /// The member's raft index is at most `entries` behind the leader's.
    CaughtUp { member: MemberName, entries: RaftIndex, within: Span },
    /// The member has committed what it has applied, reaches the other voters, and has at least `watchers` watch streams. From
    /// then on, every gate of the run fails if its process is replaced.
    Settled { member: MemberName, watchers: u64, within: Span },
    /// All members stay healthy for this duration.
    Soak { span: Span },
    /// The wait that etcd's upgrade guides recommend for a large v2 store.
    V2Settle { span: Span, size: Bytes, source: String },
    /// Every member reports this cluster version.
    ClusterVersion { minor: Minor, within: Span },
    /// Members that still run a newer minor version have migrated their storage to this one, which older binaries can
    /// read.
    StorageReadable { minor: Minor, within: Span },
    /// These members respond, are healthy, and agree on a leader among themselves. The others may be down.
    Serving { members: Vec<MemberName>, within: Span },
    /// The members of the created cluster are exactly the declared ones.
    DeclaredMembers { names: Vec<MemberName>, within: Span },
    /// These members are healthy and caught up, agree on the leader, and list voters with exactly these peer URLs,
    /// which are sorted. Other members may be down.
    Voters {
        members: Vec<MemberName>,
        peer_urls: Vec<String>,
        /// The members whose CORRUPT alarm is allowed, because the plan disarms it.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        corrupt: Vec<MemberId>,
        /// A NOSPACE alarm is allowed.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        no_space: bool,
        within: Span,
    },
}

impl Gate {
    pub(crate) fn is_fixed_wait(&self) -> bool {
        matches!(self, Self::Soak { .. } | Self::V2Settle { .. })
    }

    /// Returns whether the gate only watches a member that already serves.
    pub(crate) fn is_watch(&self) -> bool {
        self.is_fixed_wait() || matches!(self, Self::Settled { .. })
    }

    /// Returns the gate's timeout, or its duration if it is a fixed wait.
    pub fn within(&self) -> Span {
        match self {
            Self::AllHealthy { within }
            | Self::AllServe { within }
            | Self::OneLeader { within }
            | Self::MemberList { within, .. }
            | Self::QuorumWithout { within, .. }
            | Self::RunsVersion { within, .. }
            | Self::CaughtUp { within, .. }
            | Self::Settled { within, .. }
            | Self::ClusterVersion { within, .. }
            | Self::StorageReadable { within, .. }
            | Self::Serving { within, .. }
            | Self::DeclaredMembers { within, .. }
            | Self::Voters { within, .. } => *within,
            Self::Soak { span } | Self::V2Settle { span, .. } => *span,
        }
    }
}
