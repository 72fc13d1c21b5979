//! The marker file beside a member's data directory, which says whose member it is.

use serde::{Deserialize, Serialize};

use super::IdentityRecord;
use crate::units::{MemberName, Revision, Sha256, Timestamp};

/// What the marker file's path has after that of the data directory.
pub(crate) const MARKER_SUFFIX: &str = ".quorate.json";

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HostMarker {
    #[serde(flatten)]
    pub record: IdentityRecord,
    /// The member was removed. The marker only shows where the cluster went.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_left: bool,
    /// What the spec of the latest `apply` declared.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub declared: Vec<Declaration>,
    /// Set from the first step of a restore that found this host empty, until that restore has succeeded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rebuild: Option<RebuildAttempt>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RebuildAttempt {
    /// A digest of what the spec declared of the members' files. `None` until those are all written.
    pub installed_for: Option<Sha256>,
    /// The backup's revision, before any bump.
    pub revision: Option<Revision>,
}

/// One thing that a spec declares, and the run that last changed it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Declaration {
    pub topic: Topic,
    /// A version, an address or a digest. `None` if the spec has dropped it.
    pub value: Option<String>,
    /// The value before `changed_by`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub changed_by: Option<RunNote>,
    /// For a setting, whether a run has written it. The members may have had it before the spec did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub is_written: Option<bool>,
}

impl Declaration {
    /// Returns the option, if a run has set it. That stays on record after the spec has dropped it.
    pub fn written_option(&self) -> Option<&str> {
        let Topic::Setting(name) = &self.topic else { return None };
        let has_changed = self.value.is_some() && self.changed_by.is_some();
        self.is_written.unwrap_or(has_changed).then_some(name)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Topic {
    Version,
    Member(MemberName),
    Setting(String),
    Certificates,
    Users,
}

/// A run, and where it was started.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct RunNote {
    pub at: Timestamp,
    pub run: String,
    pub who: String,
    pub controller: String,
    /// The state directory on that machine.
    pub dir: String,
}

impl HostMarker {
    pub fn of(record: &IdentityRecord) -> Self {
        Self { record: record.clone(), has_left: false, declared: Vec::new(), rebuild: None }
    }

    /// Returns `None` for a damaged file, which the next run replaces.
    pub fn parse(text: &[u8]) -> Option<Self> {
        serde_json::from_slice(text).ok()
    }
}
