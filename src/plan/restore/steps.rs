//! The steps of a restore. All slow work is done while the members are still running. Then all members stop, their data
//! is replaced by renames, they start, and their data is compared with the backup.

use std::collections::BTreeMap;

use crate::knowledge::RestoreMeans;
use crate::observe::inventory::{Alarm, MemberFacts};
use crate::plan::model::{
    Action, BinaryChange, CreateAction, DowngradeOrder, Gate, Proof, ReleasePin, ReplaceAction, Replacement,
    ReplacementPhase, RestoreAction, RestoreMember, RestoreSource, Step, StepId, Undo,
};
use crate::plan::path::downgrade_path;
use crate::plan::restore::resume;
use crate::plan::summary::estimate;
use crate::plan::survey::Survey;
use crate::plan::{Input, create};
use crate::units::{MemberName, Sha256, Span, Version};

/// The decisions that the steps are built from.
pub struct StepInputs<'a> {
    pub input: &'a Input<'a>,
    pub survey: &'a Survey<'a>,
    pub backup: &'a RestoreSource,
    pub means: RestoreMeans,
    /// The marker files on the hosts do not record the current phase yet.
    pub tells_phase: bool,
    /// The ID of the run whose restore is being finished.
    pub id: Option<String>,
    pub members: BTreeMap<MemberName, RestoreMember>,
    pub binaries: BTreeMap<MemberName, BinaryChange>,
    pub to_make: Vec<CreateAction>,
    pub replacement: Replacement,
    pub pins: &'a BTreeMap<String, &'a ReleasePin>,
}

/// Returns all steps, numbered.
pub fn steps(from: &StepInputs<'_>) -> Vec<Step> {
    let mut steps = Vec::new();
    if resume::replaces(&from.replacement) {
        add_preparation(from, &mut steps);
        stop_and_replace(from, &mut steps);
    } else if from.tells_phase {
        steps.push(mark_starting_step(from));
    }
    start_and_verify(from, &mut steps);
    for (number, step) in (1..).zip(&mut steps) {
        step.id = StepId(number);
    }
    steps
}

fn step(action: Action, why: &str, undo: Undo, estimate: Span) -> Step {
    Step { id: StepId(0), action, why: why.to_owned(), before: Vec::new(), after: Vec::new(), undo, estimate }
}

/// Adds the preparation steps, which do not affect clients.
fn add_preparation(from: &StepInputs<'_>, steps: &mut Vec<Step>) {
    let cluster = from.input.cluster;
    let size = from.pins.values().map(|pin| crate::plan::steps::upgrade::release_size(pin)).max().unwrap_or_default();
    let programs = programs(from);
    if !programs.is_empty() {
        let folder = cluster.runtime.store();
        steps.push(step(
            Action::Stage { version: cluster.version.clone(), members: names(from), folder, programs },
            "the programs that later steps need are staged and verified on all hosts",
            Undo::NothingToUndo,
            estimate::transfer(size),
        ));
    }
    steps.extend(create::preflight(&cluster.version, &from.to_make));
    for create in &from.to_make {
        steps.push(step(
            Action::CreateMember(Box::new(create.clone())),
            "the member does not exist yet, so it is created, and started only once it has its data",
            Undo::RemoveCreated,
            Span::from_secs(1),
        ));
    }
    let changed: Vec<MemberName> = from.binaries.keys().cloned().collect();
    if !changed.is_empty() {
        steps.push(step(
            Action::Preflight { version: cluster.version.clone(), members: changed.clone() },
            "an option that this version does not recognize would keep the member from starting",
            Undo::NothingToUndo,
            Span::from_secs(1),
        ));
        steps.push(step(
            Action::Prepare { members: changed },
            "the current binary is kept, and the swap becomes a single rename",
            Undo::NothingToUndo,
            estimate::read(size),
        ));
    }
    let why = match from.means {
        RestoreMeans::ForceNewCluster => {
            "a whole cluster is built from the backup on this machine and compared with it key by key, and each \
             member's data is then sent to its host, all while the members are still running"
        }
        _ => "every member is restored from the same file, with a new cluster ID, while the members are still running",
    };
    steps.push(step(
        Action::LayRestored(Box::new(RestoreAction {
            id: from.id.clone(),
            backup: from.backup.id.clone(),
            version: cluster.version.clone(),
            means: from.means,
            members: from.members.clone(),
        })),
        why,
        Undo::NothingToUndo,
        estimate::backup(from.backup.size(), crate::spec::model::Verify::Restore),
    ));
}

/// Returns the programs needed on the hosts: the restore tool, `etcd` if a binary is replaced, or all programs for a
/// new member.
fn programs(from: &StepInputs<'_>) -> Vec<String> {
    if !from.to_make.is_empty() {
        return create::programs(from.input.releases);
    }
    let mut programs = Vec::new();
    if !from.binaries.is_empty() {
        programs.push("etcd".to_owned());
    }
    if from.means != RestoreMeans::ForceNewCluster {
        programs.push(from.means.tool().to_owned());
    }
    programs
}

fn stop_and_replace(from: &StepInputs<'_>, steps: &mut Vec<Step>) {
    let rollout = &from.input.cluster.rollout;
    let existing: Vec<MemberName> = from
        .survey
        .members
        .iter()
        .filter(|member| member.facts().is_some())
        .map(|member| member.view.name.clone())
        .collect();
    if !existing.is_empty() {
        steps.push(step(
            Action::StopAll { members: existing, timeout: rollout.stop_timeout },
            "no member may serve the old data while others serve the restored data",
            Undo::StopAgain,
            Span::from_secs(1),
        ));
    }
    steps.push(step(
        Action::MarkReplacement(Box::new(from.replacement.clone())),
        "the marker files show later runs that a restore is in progress, and block other operations",
        Undo::MoveBack,
        Span::from_secs(1),
    ));
    for (name, replacement) in &from.replacement.members {
        let replacement = crate::plan::model::MemberReplacement {
            // There is no binary change if the right binary is already installed.
            binary: from.binaries.get(name).cloned(),
            ..replacement.clone()
        };
        steps.push(step(
            Action::ReplaceData(Box::new(ReplaceAction {
                member: name.clone(),
                id: from.id.clone(),
                from: version_of(from, name),
                to: from.replacement.to.clone(),
                replacement,
            })),
            "the existing data is moved aside and kept, and the restored data is renamed into place",
            Undo::MoveBack,
            Span::from_secs(1),
        ));
    }
    steps.push(mark_starting_step(from));
}

fn mark_starting_step(from: &StepInputs<'_>) -> Step {
    step(
        Action::MarkReplacement(Box::new(Replacement {
            phase: ReplacementPhase::Starting,
            ..from.replacement.clone()
        })),
        "records that all members have their restored data, before any is started",
        Undo::MoveBack,
        Span::from_secs(1),
    )
}

fn version_of(from: &StepInputs<'_>, name: &MemberName) -> Version {
    let member = from.survey.member(name);
    let running = member.and_then(|member| member.etcd()).map(|etcd| etcd.server_version.clone());
    let on_disk = || member.and_then(|member| member.facts()).and_then(|facts| facts.binary.version.clone());
    running.or_else(on_disk).unwrap_or_else(|| from.replacement.from.clone())
}

fn start_and_verify(from: &StepInputs<'_>, steps: &mut Vec<Step>) {
    let rollout = &from.input.cluster.rollout;
    let (within, all) = (rollout.ready_timeout, names(from));
    let mut start = step(
        Action::StartTogether { members: all.clone() },
        "the members have identical data and need each other for quorum",
        Undo::StopAgain,
        estimate::START,
    );
    start.after.extend(all.iter().filter_map(|name| {
        let (member, version) = (name.clone(), from.replacement.to.clone());
        Some(Gate::RunsVersion { member, version, sha256: binary_of(from, name)?, within })
    }));
    start.after.extend([
        if may_be_full(from.backup) { Gate::AllServe { within } } else { Gate::AllHealthy { within } },
        Gate::OneLeader { within },
        Gate::DeclaredMembers { names: all, within },
    ]);
    steps.push(start);
    if let Some(to) = from.backup.v3.as_ref().and_then(|v3| v3.told_down_to) {
        let fact = downgrade_path::downgrade_fact_name(from.input.knowledge, to);
        steps.push(step(
            Action::CancelDowngrade(DowngradeOrder { to, fact, within: rollout.version_timeout }),
            "the backup records a downgrade in progress, which would hold the cluster version back",
            Undo::NothingToUndo,
            estimate::SHORT,
        ));
    }
    let (version, minor) = (from.replacement.to.clone(), from.replacement.to.minor());
    let mut finish = step(
        Action::Finish { version, minor },
        "every member must report the cluster version",
        Undo::NothingToUndo,
        estimate::VERSION_MOVES,
    );
    finish.after.push(Gate::ClusterVersion { minor, within: rollout.version_timeout });
    steps.push(finish);
    steps.push(step(
        Action::CompareRestored { backup: Box::new(from.backup.clone()) },
        "each member's data must match the backup exactly",
        Undo::NothingToUndo,
        estimate::read(from.backup.size()),
    ));
    steps.push(step(
        Action::EndReplacement { gives_up: None, members: from.replacement.members.clone() },
        "the restore is complete, so other commands are allowed again",
        Undo::NothingToUndo,
        Span::from_secs(1),
    ));
}

/// Returns whether the backup may contain a NOSPACE alarm. Without a test restore that is unknown.
fn may_be_full(backup: &RestoreSource) -> bool {
    backup.v3.as_ref().is_some_and(|v3| v3.alarms.contains(Alarm::NO_SPACE) || backup.proof == Proof::Manifest)
}

/// Returns the digest of the binary that the member will run: the new one, or the one already installed.
fn binary_of(from: &StepInputs<'_>, name: &MemberName) -> Option<Sha256> {
    if let Some(change) = from.binaries.get(name) {
        return Some(change.new_sha256);
    }
    let member = from.survey.member(name)?;
    let on_disk = member.facts().and_then(|facts: &MemberFacts| facts.binary.sha256);
    let arch = &member.host()?.arch;
    on_disk.or_else(|| Some(from.pins.get(arch)?.binaries.get("etcd")?.sha256))
}

fn names(from: &StepInputs<'_>) -> Vec<MemberName> {
    from.input.cluster.members.iter().map(|member| member.name.clone()).collect()
}
