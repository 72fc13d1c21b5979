//! The steps that replace a whole cluster's data and start it again, from the phase recorded on the hosts.

use crate::plan::model::{
    Action, BinaryChange, Gate, MemberAction, Moment, Operation, ReplaceAction, Replacement, ReplacementPhase, Role,
    Step, Undo,
};
use crate::plan::steps::upgrade::{CAUGHT_UP_ENTRIES, StepList};
use crate::plan::summary::estimate;
use crate::plan::survey::{MemberState, Survey};
use crate::spec::model::{Cluster, OnFailure};
use crate::units::{MemberName, Sha256};

/// Returns the remaining steps for the replacement's current phase.
pub fn steps(cluster: &Cluster, survey: &Survey<'_>, replacement: &Replacement) -> Vec<Step> {
    let mut steps = StepList::default();
    if replacement.phase == ReplacementPhase::Replacing {
        add_preparation(survey, replacement, &mut steps);
        replace(cluster, replacement, &mut steps);
        mark(replacement, ReplacementPhase::Starting, &mut steps);
    }
    start(cluster, survey, replacement, &mut steps);
    end(cluster, survey, replacement, &mut steps);
    steps.list
}

fn add_preparation(survey: &Survey<'_>, replacement: &Replacement, steps: &mut StepList) {
    let members: Vec<MemberName> = replacement.members.keys().cloned().collect();
    let size = replacement.members.values().map(|member| member.size).max().unwrap_or_default();
    push(
        steps,
        Action::Preflight { version: replacement.to.clone(), members: members.clone() },
        "finds options that the old binary does not recognize before any member is stopped",
        Undo::NothingToUndo,
        Vec::new(),
    );
    push(
        steps,
        Action::ReadyData { id: replacement.id.clone(), members: replacement.members.clone() },
        "copying while the members are running keeps the points intact and shortens the downtime",
        Undo::NothingToUndo,
        Vec::new(),
    );
    if let Some(step) = steps.list.last_mut() {
        step.estimate = estimate::read(size);
    }
    let swapped: Vec<MemberName> = survey
        .members
        .iter()
        .filter(|member| {
            let change = replacement.members.get(&member.view.name).and_then(|planned| planned.binary.as_ref());
            change.is_some_and(|change| {
                member.facts().is_some_and(|facts| Some(change.new_sha256) != facts.binary.sha256)
            })
        })
        .map(|member| member.view.name.clone())
        .collect();
    if !swapped.is_empty() {
        push(
            steps,
            Action::Prepare { members: swapped },
            "the kept binaries are verified and staged next to the new ones",
            Undo::NothingToUndo,
            Vec::new(),
        );
    }
}

fn replace(cluster: &Cluster, replacement: &Replacement, steps: &mut StepList) {
    let members: Vec<MemberName> = replacement.members.keys().cloned().collect();
    push(
        steps,
        Action::StopAll { members, timeout: cluster.rollout.stop_timeout },
        "all members are rolled back together, because none may keep data from the newer version",
        Undo::StopAgain,
        Vec::new(),
    );
    mark(replacement, ReplacementPhase::Replacing, steps);
    for (name, member) in &replacement.members {
        push(
            steps,
            Action::ReplaceData(Box::new(ReplaceAction {
                member: name.clone(),
                id: replacement.id.clone(),
                from: replacement.from.clone(),
                to: replacement.to.clone(),
                replacement: member.clone(),
            })),
            "takes two renames and a binary swap, and deletes nothing",
            Undo::MoveBack,
            Vec::new(),
        );
    }
}

fn mark(replacement: &Replacement, phase: ReplacementPhase, steps: &mut StepList) {
    let why = match phase {
        ReplacementPhase::Replacing => {
            "if the run is interrupted after this, the next run detects the rollback and either finishes it or refuses"
        }
        ReplacementPhase::Starting => "records that all data is replaced, so members only have to be started",
        ReplacementPhase::Joining => "records that the quorum has served, so its writes are never discarded",
    };
    let action = Action::MarkReplacement(Box::new(Replacement { phase, ..replacement.clone() }));
    push(steps, action, why, Undo::NothingToUndo, Vec::new());
}

/// Adds the steps that start the members: all of them, except those that an interrupted run already started.
fn start(cluster: &Cluster, survey: &Survey<'_>, replacement: &Replacement, steps: &mut StepList) {
    let rollout = &cluster.rollout;
    let resumed = replacement.phase != ReplacementPhase::Replacing;
    let joins = replacement.phase == ReplacementPhase::Joining;
    let up = |name: &MemberName| resumed && has_process(survey, name);
    // Once the first quorum has served, any running member may be the leader, including one that was due to start
    // later.
    let others_up = replacement.then.iter().filter(|name| joins && up(name));
    let mut serving: Vec<MemberName> = replacement.first.iter().chain(others_up).cloned().collect();
    let runs = |name: &MemberName| {
        let sha256 = digest(replacement, name)?;
        let (member, version) = (name.clone(), replacement.to.clone());
        Some(Gate::RunsVersion { member, version, sha256, within: rollout.ready_timeout })
    };
    let down: Vec<MemberName> = replacement.first.iter().filter(|name| !up(name)).cloned().collect();
    if !down.is_empty() {
        let mut after: Vec<Gate> = replacement.first.iter().filter_map(runs).collect();
        after.push(Gate::Serving { members: serving.clone(), within: rollout.ready_timeout });
        push(
            steps,
            Action::StartTogether { members: down },
            "exactly a quorum starts first and includes the longest log, so no other member can win the election and \
             none of that log is lost",
            Undo::StopAgain,
            after,
        );
    }
    mark(replacement, ReplacementPhase::Joining, steps);
    if let Some(step) = steps.list.last_mut() {
        step.before = vec![Gate::Serving { members: serving.clone(), within: rollout.ready_timeout }];
    }
    for name in &replacement.then {
        if !serving.contains(name) {
            serving.push(name.clone());
        }
        let Some(sha256) = digest(replacement, name).filter(|_| !up(name)) else { continue };
        let mut after: Vec<Gate> = runs(name).into_iter().collect();
        after.push(Gate::CaughtUp {
            member: name.clone(),
            entries: CAUGHT_UP_ENTRIES,
            within: rollout.catch_up_timeout,
        });
        after.push(Gate::Serving { members: serving.clone(), within: rollout.ready_timeout });
        let path = binary(replacement, name).map_or_else(String::new, |binary| binary.path.clone());
        let action = MemberAction {
            member: name.clone(),
            role: Role::Down,
            from: replacement.to.clone(),
            to: replacement.to.clone(),
            binary: BinaryChange {
                old_sha256: None,
                new_sha256: sha256,
                staged: path.clone(),
                kept: path.clone(),
                path,
            },
            operations: vec![Operation::Start { timeout: rollout.ready_timeout }],
            on_failure: OnFailure::Halt,
            readd: None,
            settings: None,
        };
        let duration = estimate::member(&action.operations, &after);
        let why = "its log is shorter, so it starts too late to be elected and catches up from the others".to_owned();
        steps.push(Action::Member(action), why, (Vec::new(), after), Undo::StopAgain, duration);
    }
}

/// Returns the steps that cancel a replacement.
pub fn cancel_steps(replacement: &Replacement) -> Vec<Step> {
    let mut steps = StepList::default();
    push(
        &mut steps,
        Action::EndReplacement { gives_up: replacement.id.clone(), members: replacement.members.clone() },
        "no data was replaced, so removing the marker files leaves all members as they were",
        Undo::NothingToUndo,
        Vec::new(),
    );
    steps.list
}

/// Returns whether the member has a process, whether or not it responds.
pub fn has_process(survey: &Survey<'_>, name: &MemberName) -> bool {
    let member = survey.member(name);
    member.is_some_and(|member| matches!(member.standing, MemberState::Serving { .. } | MemberState::Silent { .. }))
}

fn binary<'r>(replacement: &'r Replacement, name: &MemberName) -> Option<&'r BinaryChange> {
    replacement.members.get(name)?.binary.as_ref()
}

fn digest(replacement: &Replacement, name: &MemberName) -> Option<Sha256> {
    binary(replacement, name).map(|binary| binary.new_sha256)
}

fn end(cluster: &Cluster, survey: &Survey<'_>, replacement: &Replacement, steps: &mut StepList) {
    let rollout = &cluster.rollout;
    let within = rollout.gate_timeout;
    let mut health_gates = vec![Gate::AllHealthy { within }, Gate::OneLeader { within }];
    health_gates.push(Gate::DeclaredMembers { names: replacement.members.keys().cloned().collect(), within });
    let minor = replacement.to.minor();
    let mut after = health_gates.clone();
    after.push(Gate::ClusterVersion { minor, within: rollout.version_timeout });
    if !rollout.soak.is_zero() {
        after.push(Gate::Soak { span: rollout.soak });
    }
    push(
        steps,
        Action::Finish { version: replacement.to.clone(), minor },
        "all members must be serving at the old cluster version",
        Undo::NothingToUndo,
        after,
    );
    let size = survey.serving().filter_map(|(_, etcd)| etcd.db_size).max().unwrap_or_default();
    steps.push(
        Action::CompareData { moment: Moment::AtTheEnd },
        "confirms that the start order was correct: all members must hold the same data".to_owned(),
        (health_gates, Vec::new()),
        Undo::NothingToUndo,
        estimate::read(size),
    );
    push(
        steps,
        Action::EndReplacement { gives_up: None, members: replacement.members.clone() },
        "the rollback is complete, so other commands are allowed again",
        Undo::NothingToUndo,
        Vec::new(),
    );
}

fn push(steps: &mut StepList, action: Action, why: &str, undo: Undo, after: Vec<Gate>) {
    let duration = match &action {
        Action::StartTogether { .. } => estimate::START,
        Action::Finish { .. } => estimate::member(&[], &after),
        _ => estimate::SHORT,
    };
    steps.push(action, why.to_owned(), (Vec::new(), after), undo, duration);
}
