//! Repairs on a member's host that need no restart.

use serde::{Deserialize, Serialize};

use crate::facts::reverts::ModeChange;
use crate::units::MemberName;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct HostRepair {
    pub member: MemberName,
    /// The unit that is enabled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub enables: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub modes: Vec<ModeChange>,
}
