//! The steps that replace a whole cluster's data and start it again, from the phase recorded on the hosts.

use super::RollbackInput;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::plan::base::estimate;
use crate::plan::base::input::Input;
use crate::plan::changes::going_back::{revisions, safety_backup};
use crate::plan::model::{
    Action, BackupAction, BinaryChange, CarryOver, ClusterOp, Gate, LeftData, MemberAction, Moment, ReplaceAction,
    Replacement, ReplacementPhase, Step, TurnOp, Undo,
};
use crate::plan::steps::{backup, watch};
use crate::spec::model::Cluster;
use crate::units::MemberName;

/// Returns the remaining steps for the replacement's current phase.
pub fn steps(
    from: &RollbackInput<'_>,
    survey: &Survey<'_>,
    replacement: &Replacement,
    first_backup: Option<BackupAction>,
) -> Vec<Step> {
    let Input { cluster, knowledge, .. } = from.input;
    let has_final_backup = !from.skips_backup && (replacement.id.is_some() || safety_backup::is_final_due(survey));
    let mut steps = Vec::new();
    if replacement.phase == ReplacementPhase::Replacing {
        add_preparation(survey, replacement, &mut steps);
        if let Some(action) = first_backup {
            backup::push_steps(cluster, survey, action, "today's data can be restored in turn", &mut steps);
        }
        let why = "all members are rolled back together, because none may keep data from the newer version";
        steps.push(Step::stop_all(replacement.members.keys().cloned().collect(), &cluster.rollout, why));
        if revisions::has_database(knowledge, &replacement.to) {
            let id = replacement.id.clone();
            let members = replacement.members.clone();
            steps.push(Step::carry_over(CarryOver { resumes: id.is_none(), id, members, is_in_place: false }));
        }
        replace(replacement, &mut steps);
        steps.push(mark(replacement, ReplacementPhase::Starting));
    }
    start(cluster, survey, replacement, &mut steps);
    verify(cluster, survey, replacement, &mut steps);
    if has_final_backup {
        steps.push(Step::final_backup(LeftData::Replaced { id: replacement.id.clone() }, &replacement.from));
    }
    steps.push(Step::end_replacement(
        replacement,
        None,
        "the rollback is complete, so other commands are allowed again",
    ));
    steps
}

fn add_preparation(survey: &Survey<'_>, replacement: &Replacement, steps: &mut Vec<Step>) {
    let members: Vec<MemberName> = replacement.members.keys().cloned().collect();
    let size = replacement.members.values().map(|member| member.size).max().unwrap_or_default();
    let why = "finds options that the old binary does not recognize before any member is stopped";
    let preflight = ClusterOp::Preflight { version: replacement.to.clone(), members: members.clone() };
    steps.push(Step::new(preflight, why));
    let why = "copying while the members are running keeps the points intact and shortens the downtime";
    let stage = ClusterOp::ReadyData { id: replacement.id.clone(), members: replacement.members.clone() };
    steps.push(Step::new(stage, why).takes(estimate::read(size)));
    let swapped = survey.names_where(|member| {
        let both = binary(replacement, &member.view.name).zip(member.facts());
        both.is_some_and(|(change, facts)| Some(change.new_sha256) != facts.binary.sha256)
    });
    if !swapped.is_empty() {
        let why = "the kept binaries are verified and staged next to the new ones";
        steps.push(Step::new(ClusterOp::Prepare { members: swapped }, why));
    }
}

fn replace(replacement: &Replacement, steps: &mut Vec<Step>) {
    steps.push(mark(replacement, ReplacementPhase::Replacing));
    for (name, member) in &replacement.members {
        let why = "takes two renames and a binary swap, and deletes nothing";
        let swap = Action::ReplaceData(Box::new(ReplaceAction {
            member: name.clone(),
            id: replacement.id.clone(),
            from: replacement.from.clone(),
            to: replacement.to.clone(),
            replacement: member.clone(),
        }));
        steps.push(Step::new(swap, why).undo(Undo::MoveBack));
    }
}

fn mark(replacement: &Replacement, phase: ReplacementPhase) -> Step {
    let why = match phase {
        ReplacementPhase::Replacing => {
            "if the run is interrupted after this, the next run detects the rollback and either finishes it or refuses"
        }
        ReplacementPhase::Starting => "records that all data is replaced, so members only have to be started",
        ReplacementPhase::Joining => "records that the quorum has served, so its writes are never discarded",
    };
    let action = ClusterOp::MarkReplacement(Box::new(Replacement { phase, ..replacement.clone() }));
    Step::new(action, why)
}

/// Adds the steps that start the members: all of them, except those that an interrupted run already started.
fn start(cluster: &Cluster, survey: &Survey<'_>, replacement: &Replacement, steps: &mut Vec<Step>) {
    let rollout = &cluster.rollout;
    let resumed = replacement.phase != ReplacementPhase::Replacing;
    let joins = replacement.phase == ReplacementPhase::Joining;
    let up = |name: &MemberName| resumed && survey.member(name).is_some_and(SurveyedMember::has_process);
    // Once the first quorum has served, any running member may be the leader, including one that was due to start
    // later.
    let others_up = replacement.then.iter().filter(|name| joins && up(name));
    let mut serving: Vec<MemberName> = replacement.first.iter().chain(others_up).cloned().collect();
    let runs =
        |name: &MemberName| Some(Gate::runs(rollout, name, &replacement.to, binary(replacement, name)?.new_sha256));
    let down: Vec<MemberName> = replacement.first.iter().filter(|name| !up(name)).cloned().collect();
    if !down.is_empty() {
        let mut after: Vec<Gate> = replacement.first.iter().filter_map(runs).collect();
        after.push(Gate::Serving { members: serving.clone(), within: rollout.ready_timeout });
        let why = "exactly a quorum starts first and includes the longest log, so no other member can win the election and \
             none of that log is lost";
        steps.push(Step::start_together(down, why).after(after));
    }
    let has_served = Gate::Serving { members: serving.clone(), within: rollout.ready_timeout };
    steps.push(mark(replacement, ReplacementPhase::Joining).before(vec![has_served]));
    for name in &replacement.then {
        if !serving.contains(name) {
            serving.push(name.clone());
        }
        let Some(binary) = binary(replacement, name) else { continue };
        if up(name) {
            continue;
        }
        let mut after: Vec<Gate> = runs(name).into_iter().collect();
        after.push(Gate::caught_up(rollout, name));
        after.push(Gate::Serving { members: serving.clone(), within: rollout.ready_timeout });
        let action = MemberAction {
            operations: vec![TurnOp::Start { timeout: rollout.ready_timeout }],
            ..MemberAction::in_place(name, &replacement.to, &binary.path, binary.new_sha256)
        };
        let why = "its log is shorter, so it starts too late to be elected and catches up from the others";
        steps.push(Step::turn(action, after, why).undo(Undo::StopAgain));
    }
}

fn binary<'r>(replacement: &'r Replacement, name: &MemberName) -> Option<&'r BinaryChange> {
    replacement.members.get(name)?.binary.as_ref()
}

fn verify(cluster: &Cluster, survey: &Survey<'_>, replacement: &Replacement, steps: &mut Vec<Step>) {
    let rollout = &cluster.rollout;
    let health_gates = Gate::health_by_name(replacement.members.keys().cloned().collect(), false, rollout.gate_timeout);
    let minor = replacement.to.minor();
    let mut after = health_gates.clone();
    after.push(Gate::ClusterVersion { minor, within: rollout.version_timeout });
    after.extend(watch::after_start_of_all(rollout));
    let why = "all members must be serving at the old cluster version";
    let finish = Action::Finish { version: replacement.to.clone(), minor };
    steps.push(Step::new(finish, why).takes(estimate::member(&[], &after)).after(after));
    let why = "confirms that the start order was correct: all members must hold the same data";
    steps.push(Step::compare_data(Moment::AtTheEnd, survey, why).before(health_gates));
}
