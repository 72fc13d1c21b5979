//! Warns clients of the endpoints that a membership change takes away.

use std::collections::BTreeSet;

use super::Purpose;
use super::changes::Changes;
use super::joining::Joiners;
use crate::plan::findings::Findings;
use crate::plan::rules::PlanRule;
use crate::spec::listed;
use crate::spec::model::{HoldPoint, Rollout};

/// Warns if a client URL of the member list does not exist afterwards.
pub fn warn(
    rollout: &Rollout,
    changes: &Changes<'_>,
    joiners: &Joiners,
    purpose: Purpose<'_>,
    findings: &mut Findings,
) {
    let kept = changes.list.iter().filter(|listed| !changes.removes(listed.id)).flat_map(|listed| &listed.client_urls);
    let after: BTreeSet<&str> =
        kept.chain(joiners.values().flat_map(|joiner| &joiner.client_urls)).map(String::as_str).collect();
    let before = match purpose {
        Purpose::Apply => changes.list,
        Purpose::Recovery { former } => former,
    };
    let before = before.iter().flat_map(|listed| &listed.client_urls).map(String::as_str);
    let removed: BTreeSet<&str> = before.filter(|url| !after.contains(url)).collect();
    if removed.is_empty() {
        return;
    }
    let endpoints = after.into_iter().collect::<Vec<_>>().join(",");
    let mut text = format!("clients lose {}. They need these endpoints: {endpoints}", listed(removed));
    let removes_serving = changes.all.iter().any(|change| change.is_up() && !change.joins);
    if removes_serving && !joiners.is_empty() && rollout.hold_before != Some(HoldPoint::Remove) {
        text.push_str(". To update them after the additions, set hold_before = \"remove\" in the `rollout` block");
    }
    findings.rule(PlanRule::ClientUrls).warn(text);
}
