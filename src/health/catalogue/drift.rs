//! What `drift` and `status` need to know of a check.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::Check;
use crate::health::causes::Symptom;

/// How urgently a finding needs attention.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "DriftSeverity"))]
#[serde(rename_all = "kebab-case")]
pub enum Severity {
    /// The cluster works, but differs from the spec.
    Warning,
    /// Something is broken, or would break at the next failure or restart.
    Critical,
}

impl Severity {
    pub const fn word(self) -> &'static str {
        match self {
            Self::Warning => "warning",
            Self::Critical => "critical",
        }
    }
}

/// The kind of problem that a finding indicates.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Nature {
    /// The cluster is unhealthy, regardless of the spec. `status` shows these findings.
    Unhealthy,
    /// The cluster differs from the spec.
    Undeclared,
}

impl Check {
    pub const fn name(self) -> &'static str {
        self.definition().rule.name
    }

    /// Returns the names of the checks that a spec may ignore. Critical findings are always reported.
    pub fn ignorable_names() -> impl Iterator<Item = &'static str> {
        Self::ALL.iter().filter(|check| check.severity() == Severity::Warning).map(|check| check.name())
    }

    /// Returns whether a healthy cluster may fail this check briefly, such as during a leader election or while a
    /// member exits.
    pub const fn may_be_transient(self) -> bool {
        matches!(self, Self::OneLeader | Self::MembersHealthy | Self::MemberAnswers | Self::PeerLinks)
            || matches!(self, Self::MemberReplicates | Self::RaftVoters)
    }

    /// Returns what a finding of this check shows, if a cause may explain it.
    pub(crate) fn symptom(self) -> Option<Symptom> {
        self.definition().symptom
    }
}

impl Serialize for Check {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

impl<'de> Deserialize<'de> for Check {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let name = String::deserialize(deserializer)?;
        let found = Self::ALL.into_iter().find(|check| check.name() == name);
        found.ok_or_else(|| serde::de::Error::custom(format!("this version of quorate has no check {name:?}")))
    }
}
