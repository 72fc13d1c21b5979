//! The steps of a restore. All slow work is done while the members are still running. Then all members stop, their data
//! is replaced by renames, they start, and their data is compared with the backup.

use std::collections::BTreeMap;

use crate::facts::inventory::{Alarm, MemberFacts};
use crate::facts::survey::Survey;
use crate::health::exposure::version_of;
use crate::knowledge::RestoreMeans;
use crate::plan::base::input::Input;
use crate::plan::base::releases::Pins;
use crate::plan::base::{estimate, releases};
use crate::plan::changes::create;
use crate::plan::commands::restore::resume;
use crate::plan::model::{
    Action, BackupAction, BinaryChange, CarryOver, ClusterOp, CreateAction, DowngradeOrder, Gate, LeftData, Proof,
    ReplaceAction, Replacement, ReplacementPhase, RestoreAction, RestoreMember, RestoreSource, Step, Undo,
};
use crate::plan::preconditions::data_swap::{Notes, notes};
use crate::plan::preconditions::path::downgrade_path;
use crate::plan::steps::stage_op;
use crate::units::{MemberName, Sha256};

/// The decisions that the steps are built from.
pub struct StepInputs<'a> {
    pub input: &'a Input<'a>,
    pub survey: &'a Survey<'a>,
    pub backup: &'a RestoreSource,
    pub means: RestoreMeans,
    /// The marker files on the hosts do not record the current phase yet.
    pub records_phase: bool,
    /// The ID of the run whose restore is being finished.
    pub id: Option<String>,
    pub members: BTreeMap<MemberName, RestoreMember>,
    pub binaries: BTreeMap<MemberName, BinaryChange>,
    pub to_make: Vec<CreateAction>,
    pub safety_backup: Option<BackupAction>,
    pub has_final_backup: bool,
    pub replacement: Replacement,
    pub pins: &'a Pins<'a>,
}

/// Returns all steps.
pub fn steps(from: &StepInputs<'_>) -> Vec<Step> {
    let mut steps = Vec::new();
    if resume::replaces(&from.replacement) {
        add_preparation(from, &mut steps);
        if let Some(action) = from.safety_backup.clone() {
            let why = "today's data can be restored in turn. The backup is taken while the restored data is staged";
            crate::plan::steps::backup::push_steps(from.input.cluster, from.survey, action, why, &mut steps);
        }
        stop_and_replace(from, &mut steps);
    } else if from.records_phase || from.replacement.has_holdings {
        // The later steps learn from the marker that the data is no longer just the backup.
        steps.push(mark_starting_step(from));
    }
    start_and_verify(from, &mut steps);
    steps
}

/// Adds the preparation steps, which do not affect clients.
fn add_preparation(from: &StepInputs<'_>, steps: &mut Vec<Step>) {
    let cluster = from.input.cluster;
    let size = releases::largest_size(from.pins);
    let programs = programs(from);
    if !programs.is_empty() {
        let why = "the programs that later steps need are staged and verified on all hosts";
        let stage = stage_op(cluster, &cluster.version, names(from), programs);
        steps.push(Step::new(stage, why).takes(estimate::transfer(size)));
    }
    steps.extend(create::preflight(&cluster.version, &from.to_make));
    for create in &from.to_make {
        let why = "the member does not exist yet, so it is created, and started only once it has its data";
        let action = ClusterOp::CreateMember(Box::new(create.clone()));
        steps.push(Step::new(action, why).undo(Undo::RemoveCreated));
    }
    let changed: Vec<MemberName> = from.binaries.keys().cloned().collect();
    if !changed.is_empty() {
        let why = "an option that this version does not recognize would keep the member from starting";
        let action = ClusterOp::Preflight { version: cluster.version.clone(), members: changed.clone() };
        steps.push(Step::new(action, why));
        let why = "the current binary is kept, and the swap becomes a single rename";
        steps.push(Step::new(ClusterOp::Prepare { members: changed }, why).takes(estimate::read(size)));
    }
    let why = match from.means {
        RestoreMeans::ForceNewCluster => {
            "a whole cluster is built from the backup on this machine and compared with it key by key, and each \
             member's data is then sent to its host, all while the members are still running"
        }
        _ => "every member is restored from the same file, with a new cluster ID, while the members are still running",
    };
    let action = Action::LayRestored(Box::new(RestoreAction {
        id: from.id.clone(),
        backup: from.backup.id.clone(),
        version: cluster.version.clone(),
        means: from.means,
        members: from.members.clone(),
        tests_restore: false,
    }));
    steps.push(Step::new(action, why).takes(estimate::backup(from.backup.size(), crate::spec::model::Verify::Restore)));
}

/// Returns the programs needed on the hosts: `etcd` if a binary is replaced, or all programs for a new member.
fn programs(from: &StepInputs<'_>) -> Vec<String> {
    if !from.to_make.is_empty() {
        return releases::programs(from.input.releases);
    }
    if from.binaries.is_empty() { Vec::new() } else { vec!["etcd".to_owned()] }
}

fn stop_and_replace(from: &StepInputs<'_>, steps: &mut Vec<Step>) {
    let rollout = &from.input.cluster.rollout;
    let existing = from.survey.names_where(|member| member.facts().is_some());
    if !existing.is_empty() {
        let why = "no member may serve the old data while others serve the restored data";
        steps.push(Step::stop_all(existing, rollout, why));
    }
    if from.means != RestoreMeans::ForceNewCluster {
        let resumes = notes(from.input.inventory) == Notes::None;
        let members = from.replacement.members.clone();
        steps.push(Step::carry_over(CarryOver { id: from.id.clone(), members, is_in_place: false, resumes }));
    }
    let why = "the marker files show later runs that a restore is in progress, and block other operations";
    let action = ClusterOp::MarkReplacement(Box::new(from.replacement.clone()));
    steps.push(Step::new(action, why).undo(Undo::MoveBack));
    for (name, replacement) in &from.replacement.members {
        let replacement = crate::plan::model::MemberReplacement {
            // There is no binary change if the right binary is already installed.
            binary: from.binaries.get(name).cloned(),
            ..replacement.clone()
        };
        let why = "the existing data is moved aside and kept, and the restored data is renamed into place";
        let action = Action::ReplaceData(Box::new(ReplaceAction {
            member: name.clone(),
            id: from.id.clone(),
            from: from.survey.member(name).and_then(version_of).unwrap_or(&from.replacement.from).clone(),
            to: from.replacement.to.clone(),
            replacement,
        }));
        steps.push(Step::new(action, why).undo(Undo::MoveBack));
    }
    steps.push(mark_starting_step(from));
}

fn mark_starting_step(from: &StepInputs<'_>) -> Step {
    let why = "records that all members have their restored data, before any is started";
    let marker = Replacement { phase: ReplacementPhase::Starting, ..from.replacement.clone() };
    Step::new(ClusterOp::MarkReplacement(Box::new(marker)), why).undo(Undo::MoveBack)
}

fn start_and_verify(from: &StepInputs<'_>, steps: &mut Vec<Step>) {
    let rollout = &from.input.cluster.rollout;
    let version = &from.replacement.to;
    let all = names(from);
    let runs = all.iter().filter_map(|name| Some(Gate::runs(rollout, name, version, binary_of(from, name)?)));
    let after =
        runs.chain(Gate::health_by_name(all.clone(), may_be_full(from.backup), rollout.ready_timeout)).collect();
    let why = "the members have identical data and need each other for quorum";
    steps.push(Step::start_together(all, why).after(after));
    if let Some(to) = from.backup.v3.as_ref().and_then(|v3| v3.told_down_to) {
        let fact = downgrade_path::downgrade_fact_name(from.input.knowledge, to);
        let why = "the backup records a downgrade in progress, which would hold the cluster version back";
        let action = ClusterOp::CancelDowngrade(DowngradeOrder { to, fact, within: rollout.version_timeout });
        steps.push(Step::new(action, why));
    }
    steps.push(create::start::await_cluster_version(rollout, version));
    let why = "each member's data must match the backup exactly";
    let former_members = from.replacement.member_list.iter().map(|member| member.id).collect();
    let action = ClusterOp::CompareRestored { backup: Box::new(from.backup.clone()), former_members };
    steps.push(Step::new(action, why).takes(estimate::read(from.backup.size())));
    if let Some(id) = from.replacement.over.clone().filter(|_| from.has_final_backup) {
        steps.push(Step::final_backup(LeftData::Superseded { id }, &from.replacement.from));
    }
    if from.has_final_backup && from.replacement.members.values().any(|member| !member.was_empty) {
        steps.push(Step::final_backup(LeftData::Replaced { id: from.id.clone() }, &from.replacement.from));
    }
    let why = "the restore is complete, so other commands are allowed again";
    steps.push(Step::end_replacement(&from.replacement, None, why));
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
