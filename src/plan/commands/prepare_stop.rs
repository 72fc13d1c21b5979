//! Decides whether something other than Quorate may stop a member now.

use std::collections::{BTreeMap, BTreeSet};

use crate::facts::holds::{Hold, Reservation};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::base::transition::Transition;
use crate::plan::commands::unattended::Owed;
use crate::plan::model::{Gate, Note, Refusal, StopConditions, accept_options};
use crate::plan::preconditions::checks::{health, hosts, options, quorum, restart, safe_start};
use crate::plan::preconditions::data_swap;
use crate::plan::rules::PlanRule;
use crate::plan::steps::rolling;
use crate::plan::steps::upgrade::{CAUGHT_UP_ENTRIES, StepInputs};
use crate::spec::model::{Cluster, SettingsPolicy};
use crate::units::{Invocation, MemberName, Problem, RuleId, fix, quorate};

/// Refuses while another member may be about to stop, or may still be out of service.
pub(crate) fn check_turn(name: &MemberName, holds: &[Hold], owed: &[Owed]) -> Result<(), Vec<Refusal>> {
    let mut findings = Findings::default();
    for hold in holds {
        let Hold::Reservation(Reservation { member, .. }) = hold else { continue };
        if member != name {
            findings.rule(PlanRule::NotReserved).member(member).refuse(
                Problem::observed(hold.to_string())
                    .expected("only one member may stop at a time")
                    .fix(fix!("wait, or if {member} is back, run ", quorate!("prepare-stop", "-release", member))),
            );
        }
    }
    for other in owed.iter().filter(|owed| owed.turn().is_some_and(|turn| turn.member != *name && turn.hooks.is_some()))
    {
        findings.rule(PlanRule::NothingOwed).refuse(
            Problem::observed(other.to_string())
                .expected("every other member must be back in service")
                .fix(other.hint()),
        );
    }
    findings.stop_if_refused()
}

/// Returns the gates to check right before the stop. The members may run different versions, because the other tool may be in the
/// middle of an upgrade.
pub(crate) fn decide(
    input: &Input<'_>,
    name: &MemberName,
    accepted: &BTreeSet<RuleId>,
) -> Result<StopConditions, Vec<Refusal>> {
    let Input { cluster, knowledge, .. } = *input;
    data_swap::check(input.inventory)?;
    let survey = Survey::from_inventory(input.inventory);
    let mut findings = Findings::default();
    health::check(cluster, &survey, knowledge, &mut findings);
    health::check_quorum_after_stop(&survey, knowledge, &mut findings);
    safe_start::check(&survey, &mut findings);
    if let Some(member) = survey.member(name) {
        restart::check_volume(member, &mut findings);
    }
    let others: Vec<_> = survey.members.iter().filter(|member| member.view.name != *name).collect();
    for other in others.iter().filter(|other| other.etcd().is_none()) {
        findings.rule(PlanRule::MembersHealthy).member(other.view).refuse(
            Problem::observed(format!("{other} is not serving"))
                .expected("all other members must be healthy before one is stopped")
                .fix(fix!("run ", quorate!("status"), ", which names the cure")),
        );
    }
    findings.stop_if_refused()?;

    let within = cluster.rollout.gate_timeout;
    let Some(etcd) = survey.member(name).and_then(SurveyedMember::etcd) else {
        // A member that is stopped already can be stopped again, so that a playbook can be repeated.
        let members = others.iter().map(|other| other.view.name.clone()).collect();
        let gates = vec![Gate::Serving { members, within }];
        return Ok(StopConditions { member: name.clone(), gates, hand_over: None });
    };
    let path = Transition::restart(&etcd.server_version, [name.clone()].into_iter().collect());
    quorum::check(input, &survey, &path, &mut findings);
    check_next_start(input, &survey, name, &mut findings);
    findings.stop_if_refused()?;
    require_decided(cluster, name, &findings.warnings, accepted)?;

    let inputs = StepInputs::new(input, &survey, &path);
    let mut gates = vec![Gate::AllHealthy { within }, Gate::OneLeader { within }];
    gates.extend(rolling::quorum_gate(&inputs, name));
    for other in others {
        gates.push(Gate::CaughtUp { member: other.view.name.clone(), entries: CAUGHT_UP_ENTRIES, within });
    }
    Ok(StopConditions { member: name.clone(), gates, hand_over: rolling::hand_over(&inputs, &etcd.server_version) })
}

/// Makes the checks of `restart` that show whether the member would start again.
fn check_next_start(input: &Input<'_>, survey: &Survey<'_>, name: &MemberName, findings: &mut Findings) {
    let Some(member) = survey.member(name) else { return };
    // The other tool may have installed another release already, and it starts the member with the files as they are.
    let Some(version) = member.facts().and_then(|facts| facts.binary.version.as_ref()) else {
        // A binary that cannot be run has no version.
        return restart::check(member, findings);
    };
    let mut cluster = Cluster { settings: BTreeMap::new(), version: version.clone(), ..input.cluster.clone() };
    cluster.rollout.settings = SettingsPolicy::Keep;
    let input = Input { cluster: &cluster, ..*input };
    let path = Transition::restart(version, [name.clone()].into());
    hosts::check(&input, survey, &path, findings);
    options::check(&input, &path, &survey.members, findings);
}

/// Refuses for the decisions that `restart` has too, unless the caller or the spec has accepted them.
fn require_decided(
    cluster: &Cluster,
    name: &MemberName,
    warnings: &[Note],
    accepted: &BTreeSet<RuleId>,
) -> Result<(), Vec<Refusal>> {
    let is_open = |note: &&Note| {
        let is_of_stop = note.is(PlanRule::StartUnproved) || note.is(PlanRule::QuorumUnproved);
        is_of_stop && !accepted.contains(&note.rule) && !cluster.accepts(&note.rule)
    };
    let open: Vec<&Note> = warnings.iter().filter(is_open).collect();
    if open.is_empty() {
        return Ok(());
    }
    let rules = open.iter().map(|note| note.rule.clone()).chain(accepted.iter().cloned()).collect();
    let command =
        Invocation::new([vec!["prepare-stop".to_owned()], accept_options(&rules), vec![name.to_string()]].concat());
    Err(open.into_iter().map(|note| note.undecided(command.clone())).collect())
}
