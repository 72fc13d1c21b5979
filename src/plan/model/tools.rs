//! The action that changes the `etcdctl` and `etcdutl` beside the members' binaries.

use serde::{Deserialize, Serialize};

use crate::units::{MemberName, Sha256, Version};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ToolChange {
    pub member: MemberName,
    pub path: String,
    /// `None` if the tool is missing or does not run.
    pub from: Option<Version>,
    pub source: ToolSource,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "kebab-case")]
pub enum ToolSource {
    /// A program of a release in the store.
    Staged { version: Version, path: String, sha256: Sha256 },
    /// The file that the last update has replaced.
    Previous,
}
