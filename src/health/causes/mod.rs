//! Turns an observation into root causes, each with its evidence and its cures. No I/O and no clock.
//!
//! `status`, `drift`, `import`, `doctor`, refused plans and failed runs all take their advice from here. The checks of
//! [`crate::health`] report symptoms, and [`cause_of`] finds the cause of each.

mod access;
mod cause;
mod comparison;
pub(crate) mod crash_loop;
mod cure;
mod data;
pub(crate) mod external;
mod history;
mod identity;
mod member_fault;
mod member_list;
mod network;

mod outage;
mod pods;
mod quota;
mod repair;
mod replication;
mod runner;
mod shared;
mod silence;
#[cfg(test)]
pub(crate) mod tests;
mod unfinished;

pub(crate) use cause::{Cause, CauseKind, Symptom, cause_of};
pub(crate) use comparison::healthy_profile;
pub(crate) use cure::{Cure, CureAction, CureStep, RepairCommand};
pub(crate) use history::{FailedCommand, LeftByRun, RunHistory, avoid_repetition};

use crate::facts::inventory::Inventory;
use crate::facts::survey::Survey;
use crate::knowledge::Knowledge;
use crate::spec::model::Cluster;
use crate::units::{ClusterId, HostAction, MemberName, SpecEdit, Timestamp};

#[derive(Clone, Copy)]
pub(crate) struct DiagnosisInput<'a> {
    pub cluster: &'a Cluster,
    /// The members that are declared present.
    pub inventory: &'a Inventory,
    pub knowledge: &'a Knowledge,
    /// Each member that has served, with the peer URL that it had when it was last accepted.
    pub last_seen: &'a [(MemberName, String)],
    /// The ID that the members last agreed on.
    pub last_cluster_id: Option<ClusterId>,
    pub history: &'a RunHistory,
    pub now: Timestamp,
}

/// Returns the causes in the order in which to cure them.
pub(crate) fn diagnose(input: &DiagnosisInput<'_>) -> Vec<Cause> {
    let mut causes = find_causes(input);
    add_differences(input, &mut causes);
    if let Some(failed) = &input.history.failed {
        avoid_repetition(input.cluster, input.inventory, failed, &mut causes);
    }
    history::wait_for_run(input.history, &mut causes);
    causes
}

fn add_differences(input: &DiagnosisInput<'_>, causes: &mut [Cause]) {
    let survey = Survey::from_inventory(input.inventory);
    for cause in causes.iter_mut().filter(|cause| cause.kind.may_follow_from_setup()) {
        for member in cause.members.iter().filter_map(|name| survey.member(name)) {
            let deviations = comparison::deviations(input, &survey, member);
            cause.differences.extend(deviations.iter().map(|deviation| format!("{}: {deviation}", member.view.name)));
        }
        shared::explain(input, &survey, cause);
    }
}

fn find_causes(input: &DiagnosisInput<'_>) -> Vec<Cause> {
    if let Some(cause) = identity::wrong_cluster(input) {
        return vec![cause];
    }
    let survey = Survey::from_inventory(input.inventory);
    // Two clusters would look like one with a broken network, whose repair ends one of them.
    if input.inventory.identity.as_ref().is_some_and(|found| !found.returned.is_empty()) {
        return Vec::from_iter(identity::fork(input, &survey));
    }
    // Members are meant to be down while their data is swapped, and must not be started.
    if let Some(causes) = unfinished::data_swap(input, &survey) {
        return causes;
    }
    if let Some(cause) = unfinished::destruction(input, &survey).or_else(|| member_list::separate_clusters(&survey)) {
        return vec![cause];
    }
    if survey.any_serving() && survey.cluster_id().is_none() {
        return Vec::new();
    }
    let mut faults = match input.cluster.runtime.has_hosts() {
        false => external::causes(input, &survey),
        true => faults(input, &survey),
    };
    unfinished::explain_by_recovery(input, &survey, &mut faults);
    // Every other repair is refused until the loss has been restored or accepted.
    faults.splice(..0, identity::lost_data(input, &survey));
    faults.splice(..0, identity::fork(input, &survey));
    // Every command that repairs a cluster refuses until it can query the members.
    access::causes(&survey, &faults).into_iter().chain(faults).collect()
}

fn faults(input: &DiagnosisInput<'_>, survey: &Survey<'_>) -> Vec<Cause> {
    let may_hide_data = survey.members.iter().any(runner::may_hide_data);
    if !may_hide_data && let Some(cause) = data::nowhere(input, survey).or_else(|| data::outvoted(input, survey)) {
        return vec![cause];
    }
    if let Some(cause) = identity::outdated_spec(input, survey) {
        return vec![cause];
    }
    let mut causes = Vec::from_iter(network::expired_certificates(input, survey));
    causes.extend(network::premature_certificates(input, survey));
    // A restart would not help with such certificates.
    if causes.is_empty() {
        causes.extend(network::replaced_ca(survey));
    }
    let moved = network::moved_members(input, survey);
    // A member that has yet to move is restarted by that.
    if moved.is_none() {
        causes.extend(network::removed_source_addresses(survey));
    }
    if causes.is_empty() && moved.is_none() {
        causes.extend(network::mismatched_certificates(survey));
    }
    if causes.is_empty() && moved.is_none() {
        causes.extend(network::broken_links(survey));
    }
    let stale = replication::stale_voters(input, survey);
    let is_cut_off = !causes.is_empty() || moved.iter().chain(&stale).any(|cause| cause.affects_others);
    let mut outages = outage::causes(input, survey, is_cut_off);
    let is_moved = |name: &MemberName| moved.as_ref().is_some_and(|it| it.members.contains(name));
    let follows = |kind| matches!(kind, CauseKind::AddressChanged | CauseKind::Stopped | CauseKind::Unresponsive);
    outages.retain(|cause| !(follows(cause.kind) && cause.members.iter().all(is_moved)));
    causes.extend(moved);
    // Stale voters block the cure of most outages, but their own cure needs a quorum.
    let can_correct = survey.infer_quorum() == Some(true)
        && stale
            .iter()
            .flat_map(|cause| &cause.members)
            .any(|name| survey.member(name).is_some_and(|member| member.has_process()));
    match can_correct {
        true => causes.extend(stale.into_iter().chain(outages)),
        false => causes.extend(outages.into_iter().chain(stale)),
    }
    // A change of the member list is refused while another voter falls behind.
    let behind = replication::not_replicating(survey, &causes);
    let position = causes.iter().position(|cause| cause.kind.may_need_member_change()).unwrap_or(causes.len());
    causes.splice(position..position, behind);
    causes.extend(cause::independent_causes(input, survey));
    // Any of the causes above brings elections with it.
    if causes.is_empty() {
        causes.extend(network::repeated_elections(survey, input.inventory.time_on_hosts(input.now)));
    }
    causes.extend(unfinished::upgrade(input, survey));
    causes
}

fn names<'a>(members: impl IntoIterator<Item = &'a MemberName>) -> String {
    crate::units::listed(members.into_iter().map(MemberName::as_str))
}
