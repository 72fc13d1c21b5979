//! Foresees that a change of members completes an upgrade.
//!
//! etcd keeps the cluster version down only while a member on the older minor is in the member list. Once the last of
//! those is removed, the version rises within seconds, and no member can join on the older one any more.

use super::Purpose;
use super::changes::Changes;
use crate::knowledge::Knowledge;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::model::{Gate, Step};
use crate::plan::rules::PlanRule;
use crate::units::{Minor, Version};

/// Returns the minor version that the cluster leaves behind, if the changes make its version rise.
pub fn minor_left_behind(changes: &Changes<'_>, purpose: Purpose<'_>, knowledge: &Knowledge) -> Option<Minor> {
    let before = match purpose {
        Purpose::Apply if changes.all.iter().all(|change| change.entry.is_none()) => return None,
        Purpose::Apply => changes.kept.iter().filter_map(|member| member.etcd()?.cluster_version.as_ref()).max(),
        // Without a quorum no member may report the cluster version, but the binaries show an unfinished upgrade.
        Purpose::Recovery { .. } => {
            changes.all.iter().filter_map(|change| change.member.facts()?.binary.version.as_ref()).min()
        }
    };
    // A new cluster reports 3.0 for its first seconds, which is no rung away.
    before.map(Version::minor).filter(|minor| knowledge.rung(*minor, changes.version.minor()).is_some())
}

/// Warns of the rise, and has the last step wait for it, so that the next stage finds what was predicted.
pub fn announce(input: &Input<'_>, old: Minor, new: Minor, steps: &mut [Step], findings: &mut Findings) {
    findings.rule(PlanRule::RemovalEndsUpgrade).warn(format!(
        "point of no return: no member on {old} stays in the member list, so the cluster version rises to {new}. \
         The binaries of {old} can then no longer be swapped back"
    ));
    if let Some(last) = steps.last_mut() {
        last.after.push(Gate::ClusterVersion { minor: new, within: input.cluster.rollout.version_timeout });
    }
}
