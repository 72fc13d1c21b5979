//! The result of a rehearsal, and how it is stored for later plans of the same change.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::execute::event::UnexpectedLines;
use crate::session::prelude::*;
use crate::state::{make_private_dir, write_private};
use crate::units::{ClusterId, Sha256};

const FOLDER: &str = "rehearsals";

/// A finished rehearsal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Rehearsal {
    pub id: String,
    pub cluster: ClusterName,
    /// When it started, in RFC 3339.
    pub at: String,
    pub passed: bool,
    pub from: Version,
    pub to: Version,
    /// The ID of the backup that the clone was restored from. Null for a fresh one, which is not kept.
    pub backup: Option<String>,
    /// The ID of the clone.
    pub clone_id: Option<ClusterId>,
    /// The live options that the clone ran without.
    pub omitted_options: Vec<String>,
    /// The phases in order. Only the last one can have failed.
    pub phases: Vec<Phase>,
    /// The directory of a clone that is still running. It has the scripts `run` and `remove`.
    pub kept: Option<PathBuf>,
    /// The HTML report.
    pub report: PathBuf,
}

impl Rehearsal {
    /// Returns whether the clone matched the spec from the start.
    pub(crate) fn changed_nothing(&self) -> bool {
        self.phases.iter().any(|phase| phase.kind == PhaseKind::Apply && phase.skipped.is_some())
    }
}

/// One part of a rehearsal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Phase {
    pub kind: PhaseKind,
    /// The members' versions at the end of the phase.
    pub versions: BTreeMap<MemberName, Version>,
    pub took_ms: u64,
    /// Why the phase failed.
    pub failure: Option<String>,
    /// Why there was nothing to do.
    pub skipped: Option<String>,
    /// The end of the check's output, or of the log of a member that failed.
    pub output: String,
    /// The longest time in which no member responded.
    pub stall_ms: Option<u64>,
    pub unexpected: Vec<UnexpectedLines>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum PhaseKind {
    Restore,
    Apply,
    Rollback,
    CheckBefore,
    CheckMixed,
    CheckRolledBack,
    CheckAfter,
}

impl PhaseKind {
    /// Returns what a check receives in `QUORATE_PHASE`, or `None` if this is not a check.
    pub fn check_name(self) -> Option<&'static str> {
        match self {
            Self::Restore | Self::Apply | Self::Rollback => None,
            Self::CheckBefore => Some("before"),
            Self::CheckMixed => Some("mixed"),
            Self::CheckRolledBack => Some("rolled-back"),
            Self::CheckAfter => Some("after"),
        }
    }
}

/// Returns a key that is the same for all plans that lead from the same members, versions and options to the same ones.
pub(super) fn change_key(plan: &Plan) -> String {
    let live = plan.basis.members.iter().map(|(name, member)| (name, &member.server_version, member.options_sha256));
    let path: Vec<_> = std::iter::once(&plan.summary.to).chain(plan.later.iter().map(|later| &later.to)).collect();
    let declared = &plan.declared;
    let members: Vec<_> = declared.members.iter().map(|member| &member.name).collect();
    let policies = (declared.rollout.settings, declared.rollout.v2_content);
    let change = (plan.kind, plan.basis.cluster_id, Vec::from_iter(live), path, &declared.settings, members, policies);
    // Names, versions and digests always serialize.
    let digest = Sha256::of(&serde_json::to_vec(&change).unwrap_or_default());
    format!("{FOLDER}/{}/{digest}.json", plan.cluster)
}

impl Session {
    /// Returns the latest rehearsal of this plan's change. One that cannot be read counts as none.
    pub(crate) fn rehearsal_of(&self, plan: &Plan) -> Option<Rehearsal> {
        if plan.is_empty() {
            return None;
        }
        serde_json::from_slice(&self.state.get_object(&change_key(plan)).ok()??).ok()
    }

    pub(super) fn rehearsal_report(&self, id: &str) -> PathBuf {
        self.state.dir().join(FOLDER).join(self.cluster.name.as_str()).join(format!("{id}.html"))
    }

    /// Stores the result and its report.
    pub(crate) fn save_rehearsal(&self, plan: &Plan, rehearsal: &Rehearsal, html: &str) -> Result<(), SessionError> {
        if let Some(dir) = rehearsal.report.parent() {
            make_private_dir(dir)?;
        }
        write_private(&rehearsal.report, html.as_bytes())?;
        // Later plans need only the verdict. A check's output may hold data, which must not spread to a shared state.
        let mut brief = rehearsal.clone();
        brief.kept = None;
        brief.phases.iter_mut().for_each(|phase| phase.output.clear());
        Ok(self.state.put_object(&change_key(plan), &serde_json::to_vec(&brief).unwrap_or_default())?)
    }
}
