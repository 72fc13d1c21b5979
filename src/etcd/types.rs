//! etcd responses that are also stored in plans and journals.

use serde::{Deserialize, Serialize};

use crate::units::{MemberId, Revision};

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ListedMember {
    pub id: MemberId,
    /// Empty for a member that was added and has never started.
    pub name: String,
    pub peer_urls: Vec<String>,
    pub client_urls: Vec<String>,
    pub is_learner: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Alarm {
    pub member: MemberId,
    /// The kind of alarm: `NOSPACE` or `CORRUPT`.
    pub kind: String,
}

impl Alarm {
    /// The alarm for a database that has reached its quota. The cluster rejects writes until it is disarmed.
    pub const NO_SPACE: &str = "NOSPACE";
    /// The alarm for a member whose data differs. The cluster rejects reads and writes until it is disarmed.
    pub(crate) const CORRUPT: &str = "CORRUPT";
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct HashKv {
    pub revision: Revision,
    pub hash: u32,
    pub compact_revision: Revision,
}
