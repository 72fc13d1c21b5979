//! The step that gives a member the parts that its host has lost.

use serde::{Deserialize, Serialize};

use crate::facts::missing_parts::MissingPart;
use crate::site::CopiedFile;
use crate::units::MemberName;

/// Nothing that the host has is replaced, and the member is not started.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct MissingParts {
    pub parts: Vec<MissingPart>,
    /// Where the files come from.
    pub source: FileSource,
    /// The files, unless a backup has them.
    pub texts: Vec<CopiedFile>,
    /// The staged release, if the binary is missing.
    pub release_dir: Option<String>,
    pub data_dir: String,
    /// Further files of the member. A new account gets the number of its predecessor, if that still owns one of them.
    pub owned: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "kebab-case")]
pub(crate) enum FileSource {
    Spec,
    Member { name: MemberName },
    Backup,
}
