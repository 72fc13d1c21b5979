//! How a trial start runs etcd.

use serde::{Deserialize, Serialize};

/// How to start etcd for a trial.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Trial {
    /// What to run for a member that does not exist yet. Otherwise the member's own service is used.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub program: Option<TrialProgram>,
    /// They follow the service's own arguments. A program or an image has none, and gets only these.
    pub arguments: Vec<String>,
    /// `ETCD_UNSUPPORTED_ARCH`, if a program or an image needs it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unsupported_arch: Option<String>,
    /// Start on a copy of the member's data, in a network of its own, instead of on an empty directory.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub copies_data: bool,
    /// More arguments for a second start, which asks the real peers for their member list and then exits. That proves that they
    /// and the member accept each other's certificates.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub contact: Vec<String>,
    /// The restore whose staged data is copied instead of the member's. Only its run knows that ID.
    #[serde(skip)]
    pub staged_by: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TrialProgram {
    pub binary: String,
    /// The service account, which is created if it is missing.
    pub account: Option<String>,
}
