//! Warns of the endpoints that a membership change takes away, or has a hook update the clients.

use std::collections::BTreeSet;

use super::Purpose;
use super::changes::Changes;
use super::joining::Joiners;
use crate::plan::base::findings::Findings;
use crate::plan::rules::PlanRule;
use crate::plan::steps::clients::{ClientUrls, Turnover};
use crate::spec::model::{HoldPoint, Rollout};
use crate::units::listed;

pub fn urls_after(changes: &Changes<'_>, joiners: &Joiners) -> ClientUrls {
    let kept = changes.list.iter().filter(|listed| !changes.removes(listed.id)).flat_map(|listed| &listed.client_urls);
    kept.chain(joiners.values().flat_map(|joiner| &joiner.client_urls)).cloned().collect()
}

pub fn turnover(changes: &Changes<'_>, joiners: &Joiners) -> Turnover {
    let mut turnover = Turnover::default();
    for change in changes.all.iter().filter(|change| change.is_up()) {
        let urls = change.entry.iter().flat_map(|entry| entry.client_urls.clone());
        turnover.leaving.insert(change.name().clone(), urls.collect());
    }
    for (name, joiner) in joiners {
        turnover.arriving.insert(name.clone(), joiner.client_urls.iter().cloned().collect());
    }
    turnover
}

/// Warns if a client URL of the member list does not exist afterwards.
pub fn warn(
    rollout: &Rollout,
    changes: &Changes<'_>,
    joiners: &Joiners,
    purpose: Purpose<'_>,
    findings: &mut Findings,
) {
    let after = urls_after(changes, joiners);
    let before = match purpose {
        Purpose::Apply => changes.list,
        Purpose::Recovery { former, .. } => former,
    };
    let before = before.iter().flat_map(|listed| &listed.client_urls).map(String::as_str);
    let removed: BTreeSet<&str> = before.filter(|url| !after.contains(*url)).collect();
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
