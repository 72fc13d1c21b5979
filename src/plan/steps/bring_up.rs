//! Starts stopped members before any other step.

use std::collections::BTreeSet;

use crate::facts::settings::SettingsChange;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::plan::base::findings::{Findings, names_with_verb};
use crate::plan::base::input::Input;
use crate::plan::base::transition::{StoppedMember, Transition, stopped, version_of};
use crate::plan::base::{estimate, layout};
use crate::plan::model::{Action, Gate, MemberAction, Step, TurnOp, Undo};
use crate::plan::preconditions::preparation::settings;
use crate::plan::rules::PlanRule;
use crate::plan::steps::upgrade::{StepInputs, cluster_gates, member_gates, with_readd_rollback};
use crate::plan::steps::watch::{self, Place};
use crate::units::{MemberName, Problem, Sha256, Version};

/// Refuses a version change while a member is down, as every upgrade guide requires: the operator has to find out why.
/// An interrupted run may continue, whichever members went down during or after it.
pub fn check(input: &Input<'_>, survey: &Survey<'_>, path: &Transition, findings: &mut Findings) {
    let versions: BTreeSet<&Version> = survey.members.iter().filter_map(version_of).chain([&path.from]).collect();
    if input.cut_off || path.from == path.to || path.downgrade_target.is_some() || versions.len() > 1 {
        return;
    }
    for member in survey.stopped() {
        let name = &member.view.name;
        // A run has already started, perhaps from another machine, because runs stage the release before they stop a
        // member.
        if member.host().is_some_and(|host| host.staged.contains_key(&path.to)) {
            continue;
        }
        // Another refusal for this member may be the cause, and has a better hint.
        if findings.refusals.iter().any(|refusal| refusal.member.as_ref() == Some(name)) {
            continue;
        }
        let ended = member.host().and_then(|host| host.ended.as_ref());
        findings.rule(PlanRule::MembersHealthy).member(member.view).refuse(
            Problem::observed(
                ended.map_or_else(|| format!("{name} is down"), |ended| format!("{name} is down: {ended}")),
            )
            .expected("all members must be healthy before the cluster's version changes")
            .fix(format!(
                "find the cause. To start stopped members, apply a spec that declares the running version, {}. Then \
                 plan again",
                path.from
            )),
        );
    }
}

/// Adds the steps that start the stopped members, if there are any.
pub fn start_stopped(from: &StepInputs<'_>, steps: &mut Vec<Step>) {
    if from.survey.has_quorum() { start_one_by_one(from, steps) } else { start_together(from, steps) }
}

/// Starts all stopped members at once, each on its installed binary. Used when the serving members lack quorum, which a
/// single started member might wait for forever.
fn start_together(from: &StepInputs<'_>, steps: &mut Vec<Step>) {
    let down: Vec<_> = from.survey.stopped().filter_map(|member| Some((member.view, stopped(&member)?))).collect();
    let members: Vec<MemberName> = down.iter().map(|(view, _)| view.name.clone()).collect();
    if members.is_empty() {
        return;
    }
    for member in from.survey.stopped() {
        rewrite_settings_first(from, &member, steps);
    }
    let rollout = &from.cluster.rollout;
    let per_member =
        down.iter().flat_map(|(view, stopped)| member_gates(from, &view.name, stopped.version, stopped.sha256));
    let mut after: Vec<Gate> = per_member.collect();
    after.extend(cluster_gates(from));
    after.extend(watch::after_start_of_all(rollout));
    let why = format!(
        "{} down and the serving members lack quorum, so the stopped members start first and together, because none \
         can become healthy alone",
        names_with_verb(&members, "is", "are")
    );
    let estimate = estimate::member(&[TurnOp::Start { timeout: rollout.ready_timeout }], &after);
    steps.push(Step::start_together(members, why).after(after).takes(estimate));
}

/// Adds a separate step that rewrites a member's settings for its installed binary, before it starts with the others.
fn rewrite_settings_first(from: &StepInputs<'_>, member: &SurveyedMember<'_>, steps: &mut Vec<Step>) {
    let Some(StoppedMember { facts, version, sha256 }) = stopped(member) else { return };
    let Some(settings) = settings_for_start(from, member, version) else { return };
    let old = if *version == from.path.to { kept_binary(from, member) } else { None };
    let path = &facts.binary.path;
    let action = MemberAction {
        from: old.map_or_else(|| version.clone(), |old| old.version),
        operations: vec![TurnOp::RewriteSettings],
        settings: Some(settings),
        ..MemberAction::in_place(&member.view.name, version, path, sha256)
    };
    let why = format!("{} is down, and its options do not match the installed {version}", action.member);
    steps.push(Step::new(Action::Member(action), why));
}

/// Starts stopped members one at a time on their installed binaries. No backup or other step starts until all members
/// are healthy.
fn start_one_by_one(from: &StepInputs<'_>, steps: &mut Vec<Step>) {
    let mut down = from.survey.members.iter().filter_map(|member| Some((member, stopped(member)?))).peekable();
    while let Some((member, StoppedMember { facts, version, sha256 })) = down.next() {
        let name = member.view.name.clone();
        let is_new = *version == from.path.to;
        // When a downgrade is being canceled, a stopped member may still have the newer storage version, which the
        // older binary cannot read.
        let can_roll_back = is_new && (from.path.is_downgrade() || from.path.downgrade_target.is_none());
        let old = if can_roll_back { kept_binary(from, member) } else { None };
        let change = settings_for_start(from, member, version);
        let operations = start_operations(change.as_ref(), from);
        let settings = match &old {
            Some(old) => settings::with_earlier_changes(member, &old.version, change),
            None => change.or_else(|| settings::recorded_options_change(member, version, from.knowledge)),
        };
        let mut action = MemberAction {
            operations,
            on_failure: from.cluster.rollout.on_failure,
            settings,
            ..MemberAction::in_place(&name, version, &facts.binary.path, sha256)
        };
        if let Some(old) = &old {
            action.from = old.version.clone();
            action.binary.old_sha256 = Some(old.sha256);
            action.binary.kept = layout::staged(&from.cluster.runtime, &old.version, "etcd");
        }
        let action = with_readd_rollback(from, member, action);
        let mut after = member_gates(from, &name, version, sha256);
        // The cluster-wide gates can pass only after the last stopped member has started.
        if down.peek().is_none() {
            after.extend(cluster_gates(from));
            after.extend(watch::after_turn(from.cluster, member, Place::First));
        }
        let why = if !facts.data_dir.has_member {
            format!("{name} was created but has never served, so it only has to be started")
        } else if is_new {
            format!("{name} is down and already has {version}, so it only has to be started")
        } else {
            format!("{name} is down, and all members must be healthy before any other change")
        };
        let undo = match (&old, &action.readd) {
            (Some(_), Some(_)) => Undo::Readd,
            (Some(_), None) => Undo::SwapBack,
            (None, _) => Undo::StopAgain,
        };
        steps.push(Step::turn(action, after, why).undo(undo));
    }
}

/// Returns the settings edits that a stopped member needs for its installed binary. An interrupted run may have swapped
/// the binary, in either direction, without updating the settings files.
pub fn settings_for_start(
    from: &StepInputs<'_>,
    member: &SurveyedMember<'_>,
    version: &Version,
) -> Option<SettingsChange> {
    if *version == from.path.to {
        settings::change(from.cluster, from.path, member, from.knowledge)
    } else {
        settings::to_start(from.cluster, member, from.survey, version, from.knowledge)
    }
}

/// Returns the operations that start a member, after a settings rewrite if it needs one.
pub fn start_operations(settings: Option<&SettingsChange>, from: &StepInputs<'_>) -> Vec<TurnOp> {
    let start = TurnOp::Start { timeout: from.cluster.rollout.ready_timeout };
    settings.map(|_| TurnOp::RewriteSettings).into_iter().chain([start]).collect()
}

struct KeptBinary {
    version: Version,
    sha256: Sha256,
}

/// Returns the binary that an interrupted run kept on the member's host: the newest of the rung's starting minor
/// version.
fn kept_binary(from: &StepInputs<'_>, member: &SurveyedMember<'_>) -> Option<KeptBinary> {
    let kept = member.host()?.staged.iter().rev();
    let is_older = |version: &Version| from.path.is_downgrade() || *version < from.path.to;
    let (version, sha256) =
        kept.into_iter().find(|(version, _)| version.minor() == from.path.live_minor() && is_older(version))?;
    Some(KeptBinary { version: version.clone(), sha256: *sha256 })
}
