//! Rolls back before the cluster version has advanced. The kept binaries replace the new ones one member at a time,
//! with the same gates as an upgrade. No data is lost.

use crate::erased::Order as _;
use crate::facts::settings::SettingsChange;
use crate::facts::survey::{MemberState, Survey, SurveyedMember};
use crate::plan::base::draft::Draft;
use crate::plan::base::findings::Findings;
use crate::plan::base::transition::Transition;
use crate::plan::base::{estimate, releases};
use crate::plan::changes::{going_back, readd};
use crate::plan::commands::rollback::binaries::{self, MemberVersions, is_on, version};
use crate::plan::commands::rollback::{Rollback, RollbackInput};
use crate::plan::model::{
    Action, BinaryChange, ClusterOp, Gate, Kind, MemberAction, Moment, Refusal, ReleasePin, Replacement, Role, Step,
    TurnOp, Undo,
};
use crate::plan::preconditions::checks::{health, hosts, quorum};
use crate::plan::preconditions::preparation::settings;
use crate::plan::rules::PlanRule;
use crate::plan::steps::summary::clients;
use crate::plan::steps::upgrade::{self, StepInputs, cluster_gates, health_gates_by_name, member_gates};
use crate::plan::steps::watch::{self, Place};
use crate::plan::steps::{bring_up, rolling, stage_op};
use crate::spec::model::OnFailure;
use crate::units::{Problem, RuleId, Version};

/// A member to roll back, and how.
struct MemberRollback<'a> {
    member: SurveyedMember<'a>,
    binary: BinaryChange,
    /// The edits that revert the upgrade's changes to its settings files, if any.
    settings: Option<SettingsChange>,
    /// The release to stage first, if the old binary was not kept.
    release: Option<&'a ReleasePin>,
    /// The member is down or unhealthy. It goes first, because the other steps wait until all members are healthy.
    needs_recovery: bool,
    /// Set if the old binary cannot read the member's data, so that it must leave the cluster and rejoin.
    readd: Option<Box<Replacement>>,
}

pub fn plan(
    from: &RollbackInput<'_>,
    survey: &Survey<'_>,
    versions: &MemberVersions,
    to: &Version,
    mut findings: Findings,
) -> Result<Rollback, Vec<Refusal>> {
    let cluster = from.input.cluster;
    let left = survey.members.iter().filter(|member| !is_on(member, to)).map(|member| member.view.name.clone());
    let path = Transition { from: to.clone(), ..Transition::restart(&versions.newest, left.collect()) };
    let mut changes = Vec::new();
    for member in survey.members.iter().filter(|member| path.left.contains(&member.view.name)) {
        let Some(binary) = binaries::swap_back_change(from, survey, member, to, &mut findings) else { continue };
        let readd = readd::needed(from.input.knowledge, survey, member, to, &binary);
        let settings = going_back::options::change(&from.input, member, to);
        let release = binaries::release_for(from, member, to);
        let needs_recovery = member.etcd().is_none_or(|etcd| etcd.unhealthy.is_some());
        changes.push(MemberRollback { member: *member, binary, settings, release, needs_recovery, readd });
    }
    check(from, survey, &path, &changes, &mut findings);
    let readded: Vec<_> =
        changes.iter().filter(|change| change.readd.is_some()).map(|change| &change.member.view.name).collect();
    readd::check_rollback(survey, &readded, to, &mut findings);
    findings.stop_if_refused()?;
    let mut releases: Vec<ReleasePin> = Vec::new();
    for pin in changes.iter().filter_map(|change| change.release) {
        if !releases.contains(pin) {
            releases.push(pin.clone());
        }
    }
    let steps = steps(&StepInputs::new(&from.input, survey, &path), changes, to);
    quorum::warn_downtime(cluster, survey, &steps, &mut findings);
    let mut clients = clients::notes(&from.input, &versions.newest, &steps);
    if !readded.is_empty() {
        clients.push(readd::FOR_CLIENTS.to_owned());
    }
    let draft = Draft::new(Kind::Rollback, Some(&versions.newest), to).steps(steps, clients).releases(&releases);
    Ok(draft.finish(&from.input, survey, findings).into())
}

fn check(
    from: &RollbackInput<'_>,
    survey: &Survey<'_>,
    path: &Transition,
    changes: &[MemberRollback<'_>],
    findings: &mut Findings,
) {
    health::check(from.input.cluster, survey, from.input.knowledge, findings);
    // A failing member is no reason to refuse its own rollback. Rolling back the first such member may also restore
    // quorum.
    let with_one_more = survey.serving_voters().count().saturating_add(1);
    let first_makes_quorum = changes.iter().any(|change| change.needs_recovery) && with_one_more >= survey.quorum();
    let is_fixed_by_rollback = |refusal: &Refusal| match refusal.plan_rule() {
        Some(PlanRule::MemberAnswers | PlanRule::MembersHealthy | PlanRule::MemberReplicates) => {
            changes.iter().any(|change| refusal.member.as_ref() == Some(&change.member.view.name))
        }
        Some(PlanRule::OneLeader) => first_makes_quorum,
        _ => false,
    };
    findings.refusals.retain(|refusal| !is_fixed_by_rollback(refusal));
    if survey.leader().is_none() {
        // Drop the health check's note about starting all stopped members as they are, which this plan does not do.
        findings.checks.retain(|check| check.rule != RuleId::from(PlanRule::OneLeader));
        if first_makes_quorum {
            let text = "there is no quorum or leader now; rolling back the first member restores both";
            findings.later(PlanRule::OneLeader, text);
        } else if findings.refusals.iter().all(|refusal| !refusal.is(PlanRule::OneLeader)) {
            findings.rule(PlanRule::OneLeader).refuse(
        Problem::observed(health::describe_voters_up(survey))
            .expected(
                "rolling back one member must be enough for a quorum, because members are rolled back one at a time",
            )
            .fix(
                "start a stopped member that has the old binary, or roll one back by hand: copy the kept binary to \
             its path and start it",
            ),
    );
        }
    }
    hosts::check(&from.input, survey, path, findings);
    quorum::check(&from.input, survey, path, findings);
}

fn steps(from: &StepInputs<'_>, mut changes: Vec<MemberRollback<'_>>, to: &Version) -> Vec<Step> {
    let leader = from.survey.leader();
    // Stopped members go first: they need no quorum, and may restore it for the running ones.
    let is_down = |change: &MemberRollback<'_>| matches!(change.member.status, MemberState::Stopped { .. });
    changes.order_by_key(|change| match (change.needs_recovery, leader == Some(&change.member.view.name)) {
        (true, _) if is_down(change) => 0,
        (true, _) => 1,
        (false, false) => 2,
        (false, true) => 3,
    });
    let mut steps = Vec::new();
    start_members_on_old_binary(from, to, &mut steps);
    stage(from, &changes, to, &mut steps);
    let members: Vec<_> = changes.iter().map(|change| change.member.view.name.clone()).collect();
    if !members.is_empty() {
        let why = "finds options added since the upgrade that the old binary does not recognize, before any member is \
                   stopped";
        steps.push(Step::new(ClusterOp::Preflight { version: to.clone(), members: members.clone() }, why));
        let swapped: Vec<_> =
            changes.iter().filter(|change| swaps(change)).map(|change| change.member.view.name.clone()).collect();
        if !swapped.is_empty() {
            let why = "the kept binary is verified and staged next to the new one, so the swap is a single rename \
                       while the member is down";
            steps.push(Step::new(ClusterOp::Prepare { members: swapped }, why));
        }
    }
    let readds = changes.iter().any(|change| change.readd.is_some());
    let health_gates = if readds { health_gates_by_name(from) } else { cluster_gates(from) };
    let unhealthy_count = changes.iter().filter(|change| change.needs_recovery).count();
    for (index, change) in changes.iter().enumerate() {
        steps.push(member_step(from, change, to, &health_gates, index + 1 >= unhealthy_count));
    }
    let why = if readds {
        "all members must be serving, with the declared member list and an unchanged cluster version"
    } else {
        "all members must be serving, with an unchanged member list and cluster version"
    };
    upgrade::finish_at(from, to, why, health_gates.clone(), &mut steps);
    let why = "all members must hold the same data";
    steps.push(Step::compare_data(Moment::AtTheEnd, from.survey, why).before(health_gates));
    steps
}

/// Adds steps for stopped members that already have the old binary and only have to be started.
fn start_members_on_old_binary(from: &StepInputs<'_>, to: &Version, steps: &mut Vec<Step>) {
    for member in &from.survey.members {
        let (MemberState::Stopped { facts }, true) = (member.status, is_on(member, to)) else { continue };
        let Some(sha256) = facts.binary.sha256 else { continue };
        let name = member.view.name.clone();
        let settings = settings::rollback_change(member, to);
        let action = MemberAction {
            operations: bring_up::start_operations(settings.as_ref(), from),
            settings,
            ..MemberAction::in_place(&name, to, &facts.binary.path, sha256)
        };
        let after = member_gates(from, &name, to, sha256);
        let why = format!("{name} is down and already on {to}, so it only has to be started");
        steps.push(Step::turn(action, after, why).undo(Undo::StopAgain));
    }
}

/// Stages the old release on hosts that did not keep its binary, as after a manual upgrade.
fn stage(from: &StepInputs<'_>, changes: &[MemberRollback<'_>], to: &Version, steps: &mut Vec<Step>) {
    let not_kept: Vec<_> = changes.iter().filter(|change| change.release.is_some()).collect();
    if not_kept.is_empty() {
        return;
    }
    let size =
        not_kept.iter().filter_map(|change| change.release).map(releases::release_size).max().unwrap_or_default();
    let members = not_kept.iter().map(|change| change.member.view.name.clone()).collect();
    let action = stage_op(from.cluster, to, members, vec!["etcd".to_owned()]);
    let why = format!(
        "etcd {to} was not kept on these hosts, so its release is staged and verified before any member is stopped"
    );
    steps.push(Step::new(action, why).takes(estimate::transfer(size)));
}

fn swaps(change: &MemberRollback<'_>) -> bool {
    change.member.facts().is_some_and(|facts| facts.binary.sha256 != Some(change.binary.new_sha256))
}

/// Returns the step that rolls back one member. `ends_healthy` is false while other members are still unhealthy.
fn member_step(
    from: &StepInputs<'_>,
    change: &MemberRollback<'_>,
    to: &Version,
    health_gates: &[Gate],
    ends_healthy: bool,
) -> Step {
    let name = change.member.view.name.clone();
    let rollout = &from.cluster.rollout;
    let running = version(&change.member).cloned().unwrap_or_else(|| from.path.to.clone());
    let role = rolling::role(&change.member, from.survey.leader());
    let operations = operations(from, change, role, &running);
    let stops = operations.iter().any(|operation| matches!(operation, TurnOp::Stop { .. }));
    let mut before = if change.needs_recovery { Vec::new() } else { health_gates.to_vec() };
    if stops {
        before.extend(rolling::quorum_gate(from, &name));
    }
    if !change.needs_recovery {
        // If the cluster version has advanced in the meantime, the old binary would not start.
        before.push(Gate::ClusterVersion { minor: to.minor(), within: rollout.gate_timeout });
    }
    let mut after = member_gates(from, &name, to, change.binary.new_sha256);
    if ends_healthy {
        after.extend_from_slice(health_gates);
        after.extend(rolling::settle_gate(from, &change.member));
        // It has run this binary before.
        after.extend(watch::after_turn(from.cluster, &change.member, Place::Later));
    }
    let why = match (change.needs_recovery, role) {
        (true, Role::Down) => {
            format!("{name} is down, so it goes first: the other steps wait until all members are healthy")
        }
        (true, _) => format!("{name} is unhealthy on {running}, so it goes first"),
        (false, Role::Leader) => "the leader goes last, so leadership changes only once".to_owned(),
        (false, _) => "stopping a follower does not cause an election".to_owned(),
    };
    let drain = clients::drain_time(from.survey, from.knowledge, &running);
    let duration = estimate::member_with_drain(&operations, &after, drain);
    let action = MemberAction {
        member: name,
        role,
        from: running,
        to: to.clone(),
        binary: change.binary.clone(),
        operations,
        // If the step fails, a member that was healthy on the newer binary can return to it.
        on_failure: if change.needs_recovery { OnFailure::Halt } else { rollout.on_failure },
        readd: change.readd.clone(),
        settings: change.settings.clone(),
        corrects_voters: false,
        data_move: None,
    };
    let undo = if change.readd.is_some() { Undo::NothingToUndo } else { Undo::SwapBack };
    Step::new(Action::Member(action), why).before(before).after(after).undo(undo).takes(duration)
}

fn operations(from: &StepInputs<'_>, change: &MemberRollback<'_>, role: Role, running: &Version) -> Vec<TurnOp> {
    let rollout = &from.cluster.rollout;
    let mut operations = Vec::new();
    if role != Role::Down {
        operations.extend(rolling::hand_over(from, running).map(|how| TurnOp::HandOver { how }));
    }
    // A running process that does not respond must be stopped too.
    if change.member.has_process() {
        operations.push(TurnOp::Stop { timeout: rollout.stop_timeout });
    }
    if change.readd.is_some() {
        operations.extend(readd::operations(change.settings.as_ref(), rollout.ready_timeout));
        return operations;
    }
    // The reverse of the upgrade order, so that an interruption between the two again leaves the newer binary with the
    // older settings.
    operations.extend(change.settings.as_ref().map(|_| TurnOp::RewriteSettings));
    if swaps(change) {
        operations.push(TurnOp::SwapBinary);
    }
    operations.push(TurnOp::Start { timeout: rollout.ready_timeout });
    operations
}
