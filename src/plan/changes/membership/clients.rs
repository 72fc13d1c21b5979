//! Warns of the endpoints that a membership change takes away, or has a hook update the clients.

use std::collections::BTreeSet;

use super::Purpose;
use super::changes::Changes;
use super::joining::Joiners;
use crate::facts::url_list::is_loopback;
use crate::facts::urls::host_of;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::model::Note;
use crate::plan::rules::PlanRule;
use crate::plan::steps::clients::has_hooks;
use crate::plan::steps::clients::{ClientUrls, Turnover};
use crate::spec::model::{HoldPoint, Rollout};
use crate::units::Problem;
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
    // Every host may advertise the same loopback URL, which is no use to a client elsewhere.
    let is_shared_loopback =
        |url: &str| host_of(url).is_some_and(is_loopback) && before.clone().filter(|it| *it == url).count() > 1;
    let keeps_one = before.clone().any(|url| after.contains(url) && !is_shared_loopback(url));
    let removed: BTreeSet<&str> = before.filter(|url| !after.contains(*url)).collect();
    if removed.is_empty() {
        return;
    }
    let endpoints = after.into_iter().collect::<Vec<_>>().join(",");
    let mut problem =
        Problem::observed(format!("clients lose {}. They need these endpoints: {endpoints}", listed(removed)));
    let removes_serving = changes.all.iter().any(|change| change.is_up() && !change.joins);
    let has_no_pause = removes_serving && !joiners.is_empty() && rollout.hold_before != Some(HoldPoint::Remove);
    if has_no_pause {
        problem =
            problem.fix("To update them after the additions, set hold_before = \"remove\" in the `rollout` block");
    }
    let rule = if has_no_pause && !keeps_one { PlanRule::EndpointsReplaced } else { PlanRule::ClientUrls };
    findings.rule(rule).warn(problem);
}

/// For the stage that adds members if all declared ones are new. The next stage removes the old ones, and by then sees endpoints
/// that stay.
pub fn ask_about_all_new(input: &Input<'_>) -> Option<Note> {
    if input.cluster.rollout.hold_before == Some(HoldPoint::Remove) || has_hooks(input) {
        return None;
    }
    let problem = Problem::observed("all members are replaced, so clients lose every endpoint that they know");
    let fix = "To update them after the additions, set hold_before = \"remove\" in the `rollout` block";
    Some(Note::warning(PlanRule::EndpointsReplaced, problem.fix(fix)))
}
