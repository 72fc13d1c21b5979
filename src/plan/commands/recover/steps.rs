//! Orders the steps that restore quorum.

use super::RecoveryRequest;
use super::survivor::Survivor;
use crate::erased::Order as _;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::plan::base::estimate;
use crate::plan::base::input::Input;
use crate::plan::model::{Action, ClusterOp, Gate, MembershipChange, Step, Suspension, Undo};
use crate::plan::preconditions::checks::hosts::rollback_point_size;
use crate::spec::capabilities::MemberAccess;

/// Puts the forced start after the steps that only prove something, and before the membership change. The other members are
/// stopped for it, because a majority of them would be a second cluster with the same ID. Their data stays in place until the
/// survivor serves.
pub fn with_forced_start(
    input: &Input<'_>,
    request: &RecoveryRequest,
    survivor: &Survivor<'_>,
    mut steps: Vec<Step>,
) -> Vec<Step> {
    let proves = |step: &&Step| {
        matches!(step.action, Action::Cluster(ClusterOp::Stage { .. } | ClusterOp::Preflight { .. }))
            || matches!(step.membership_change(), Some((_, MembershipChange::Trial(_))))
    };
    let later = steps.split_off(steps.iter().take_while(proves).count());
    let retires = |step: &Step| matches!(step.membership_change(), Some((_, MembershipChange::Retire(_))));
    let (mut retirements, rest): (Vec<Step>, Vec<Step>) = later.into_iter().partition(retires);

    let name = survivor.name();
    steps.push(suspend(&survivor.member, true, "its data must not change while it is copied"));
    if survivor.has_space_for_copy() {
        let size = rollback_point_size(survivor.facts);
        let why = "a forced start rewrites its log, so the original is kept";
        steps.push(Step::membership(name, MembershipChange::CopyAside { size }, why).takes(estimate::transfer(size)));
    } else if survivor.can_be_backed_up(input) {
        let why = "a forced start rewrites its data, and its host has no space for a copy";
        let size = survivor.facts.data_dir.db_size.unwrap_or_default();
        steps.push(Step::membership(name, MembershipChange::BackUpData, why).takes(estimate::transfer(size)));
    }
    let survey = Survey::from_inventory(input.inventory);
    let others = retirements.iter().filter_map(|step| survey.member(step.membership_change()?.0));
    // Next to a survivor that an earlier run has forced, the others must stay down whatever happens.
    let why = "with its data, it could form a second cluster with other old members";
    steps.extend(others.map(|member| suspend(member, request.forced.is_none(), why)));
    steps.push(force(input, request, survivor));

    for step in &mut retirements {
        "the survivor serves, so the cluster can no longer use this data".clone_into(&mut step.why);
    }
    steps.extend(retirements.into_iter().chain(rest));
    steps
}

/// A member without data is never started again, because it could found a cluster.
fn suspend(member: &SurveyedMember<'_>, may_resume: bool, why: &str) -> Step {
    let has_data = member.facts().is_some_and(|facts| facts.data_dir.has_member && !facts.data_dir.lacks_log);
    let service = member.host().and_then(|host| host.service());
    let suspension = Suspension {
        starts_again: may_resume
            && has_data
            && (member.has_process() || service.is_some_and(|service| service.is_starting())),
        enables_again: may_resume && has_data && service.is_some_and(|service| service.is_enabled()),
    };
    Step::membership(&member.view.name, MembershipChange::Suspend(suspension), why).undo(Undo::StartAgain)
}

fn force(input: &Input<'_>, request: &RecoveryRequest, survivor: &Survivor<'_>) -> Step {
    let name = survivor.name();
    let arguments = match input.cluster.runtime.best_access() == MemberAccess::HelperPod {
        // The start is made outside the member's pod, as a trial is.
        true => survivor.forced_trial(input.knowledge).arguments,
        false => survivor.forced_arguments(input.knowledge),
    };
    let cluster_id = survivor.cluster_id;
    let lost = request.lost.clone();
    let force = MembershipChange::ForceNewCluster { arguments, cluster_id, lost, bump_revision: None };
    let mut peer_urls = survivor.peer_urls(input.cluster);
    peer_urls.order();
    let within = input.cluster.rollout.gate_timeout;
    let alone = Gate::Voters { members: vec![name.clone()], peer_urls, corrupt: Vec::new(), no_space: true, within };
    let why = format!("without quorum, the member list can only be rewritten by force; {}", survivor.reason);
    Step::membership(name, force, why).after(vec![alone]).undo(Undo::MoveBack).takes(estimate::START)
}
