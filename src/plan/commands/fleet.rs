//! The plan for several clusters: each one's own plan, and what orders their runs.

use std::collections::BTreeSet;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::plan::model::Plan;

/// The changes to several clusters, which are approved together.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct FleetPlan {
    /// The clusters that change, by wave and then by name.
    pub clusters: Vec<ClusterPlan>,
    /// The options that select the clusters and set variables, for a command that continues the work.
    pub given: Vec<String>,
    /// The options among those whose values may be secret, with the values omitted.
    pub untold: Vec<String>,
    /// The absolute path of the spec directory.
    pub spec_dir: PathBuf,
}

/// One cluster's part of a fleet plan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct ClusterPlan {
    pub wave: Wave,
    /// Clusters that have one of these in common are never changed at the same time.
    pub hosts: BTreeSet<HostId>,
    pub plan: Plan,
}

/// A cluster's `wave`, or null for a cluster without one. Those go last, so that marking a canary is enough.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(transparent)]
pub(crate) struct Wave(pub Option<u32>);

impl Ord for Wave {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.0.is_none(), self.0).cmp(&(other.0.is_none(), other.0))
    }
}

impl PartialOrd for Wave {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

/// One way to recognize a host. A host has several, because a spec may reach it under different names.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum HostId {
    /// The machine that quorate runs on.
    Local,
    /// An SSH destination.
    Ssh { destination: String, port: Option<u16>, config_file: Option<PathBuf> },
    /// The kernel's boot ID, which differs even between hosts that were cloned from one image.
    Boot(String),
    /// The host name, for a host whose boot ID cannot be read.
    Name(String),
}

impl Plan {
    /// Returns whether a successful run still leaves declared changes, because it starts members as they are.
    pub(crate) fn leaves_changes(&self) -> bool {
        use crate::plan::rules::PlanRule::{ClusterAnswers, MembersAbove, MembersOfTwoMinors, SettingsAsDeclared};
        let rules = [ClusterAnswers, MembersAbove, MembersOfTwoMinors, SettingsAsDeclared].map(|rule| rule.name());
        let warns = self.later.is_empty() && self.warnings.iter().any(|note| rules.contains(&note.rule.as_str()));
        warns && !self.precedes_refusal
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clusters_without_a_wave_go_last() {
        let mut waves = [None, Some(10), Some(0), Some(2)].map(Wave);
        waves.sort();
        assert_eq!(waves.map(|wave| wave.0), [Some(0), Some(2), Some(10), None]);
    }
}
