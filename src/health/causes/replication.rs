//! Why voters that respond do not count toward quorum.

use super::{Cause, CauseKind, Cure, CureStep, DiagnosisInput, HostAction, SpecEdit, data, names, silence};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::health::causes::RepairCommand;
use crate::health::cluster::display_name;
use crate::health::raft_voters::{self, Precautions};
use crate::health::replication::{self, Shortfall};
use crate::units::MemberName;

pub(super) fn stale_voters(input: &DiagnosisInput<'_>, survey: &Survey<'_>) -> Option<Cause> {
    let stale = raft_voters::stale(survey);
    let members: Vec<MemberName> = stale.iter().map(|(member, _)| member.view.name.clone()).collect();
    members.first()?;
    let evidence = stale.iter().map(|(member, counted)| {
        format!("{}: raft {}", member.view.name, raft_voters::describe(counted, |id| display_name(survey, id)))
    });
    let is_leader_stale = survey.progress().is_some_and(|progress| progress.members.are_stale());
    let cure = cure_of_stale_voters(input, survey, stale.iter().map(|(member, _)| member).collect());
    let cause = Cause::new(CauseKind::StaleVoters, members).evidence(evidence).cure(cure);
    Some(cause.affecting_others(is_leader_stale || survey.is_outvoted()))
}

fn cure_of_stale_voters(input: &DiagnosisInput<'_>, survey: &Survey<'_>, stale: Vec<&SurveyedMember<'_>>) -> Cure {
    let correct = Cure::of([CureStep::repair(RepairCommand::CorrectVoters)]);
    if !input.cluster.runtime.has_hosts() {
        let upgrade = CureStep::edit(SpecEdit::SetVersion, None, &[("version", "3.7")], String::new());
        Cure::of([upgrade]).risk("Writes may stop at each restart until then.")
    } else if stale.iter().all(|member| member.stale_snapshot().is_none()) {
        // Quorate cannot read the snapshot, or the voters have another origin.
        data::restore().when("once the clients are stopped and a backup is taken")
    } else if !stale.iter().any(|member| member.has_process()) {
        Cure::of([CureStep::apply([])]).when("to start the members, and correct them where that is safe")
    } else if let Some(precautions) = raft_voters::precautions(survey)
        && survey.infer_quorum() == Some(true)
    {
        cure_without_left_out(survey, &precautions)
    } else if survey.infer_quorum() == Some(true) {
        correct.risk("No write is lost, but writes may stop for some seconds at each restart.")
    } else if survey.members.iter().all(SurveyedMember::has_process) {
        Cure::of([CureStep::recover([])]).risk("That recovers the cluster from the newest log.")
    } else {
        correct.when("once the cluster has a quorum again")
    }
}

fn cure_without_left_out(survey: &Survey<'_>, precautions: &Precautions<'_>) -> Cure {
    let stop = |members: &[SurveyedMember<'_>], why: &str| {
        let may_run = members.iter().filter(|member| member.has_process() || member.host().is_none());
        let may_run: Vec<&MemberName> = may_run.map(|member| &member.view.name).collect();
        let text = format!("stop etcd on {}{why}", names(may_run.iter().copied()));
        (!may_run.is_empty()).then(|| CureStep::on_hosts(HostAction::Stop, may_run, text))
    };
    if precautions.can_do_without {
        let stop = stop(&precautions.left_out, ", which lack the newest writes and must not vote meanwhile");
        Cure::of(stop.into_iter().chain([CureStep::repair(RepairCommand::CorrectVoters), CureStep::apply([])]))
            .risk("No write is lost, but writes may stop for some seconds at each restart.")
    } else {
        Cure::of(stop(&survey.members, "").into_iter().chain([CureStep::recover([])]))
            .risk("The cluster is down until it is rebuilt from the newest log.")
    }
}

/// Returns a cause for the voters that fall short although their connections open, unless `known` explains that.
pub(super) fn not_replicating(survey: &Survey<'_>, known: &[Cause]) -> Vec<Cause> {
    let is_explained =
        |name: &MemberName| known.iter().any(|cause| cause.affects_others || cause.members.contains(name));
    let mut lagging = replication::falling_short(survey);
    lagging.retain(|(member, shortfall)| *shortfall != Shortfall::NotCounted && !is_explained(&member.view.name));
    if let Some(leader) = leader_that_reaches_none(survey, &lagging) {
        return vec![lagging_voters(survey, &lagging, leader)];
    }
    lagging.iter().map(|voter| lagging_voters(survey, std::slice::from_ref(voter), &voter.0.view.name)).collect()
}

/// Returns the leader if it has several followers and all are behind, because then its own link is the likely fault.
fn leader_that_reaches_none<'a>(
    survey: &Survey<'a>,
    lagging: &[(SurveyedMember<'_>, Shortfall)],
) -> Option<&'a MemberName> {
    let followers = survey.serving_voters().count().saturating_sub(1);
    let behind = lagging.iter().filter(|(_, shortfall)| matches!(shortfall, Shortfall::Behind { .. })).count();
    if followers < 2 || behind < followers {
        return None;
    }
    let (leader, _) = survey.serving_voters().find(|(_, etcd)| Some(etcd.member_id) == survey.acting_leader())?;
    Some(&leader.name)
}

/// `suspect` is the member whose links the user should check.
fn lagging_voters(survey: &Survey<'_>, lagging: &[(SurveyedMember<'_>, Shortfall)], suspect: &MemberName) -> Cause {
    let members: Vec<MemberName> = lagging.iter().map(|(member, _)| member.view.name.clone()).collect();
    let mut evidence = Vec::new();
    for (member, shortfall) in lagging {
        let name = &member.view.name;
        evidence.push(format!("{name} responds, but {shortfall}"));
        if let Some((_, line)) = member.host().and_then(|host| silence::from_log(survey, host)) {
            evidence.push(format!("{name}: {line}"));
        }
    }
    let others = survey.serving_voters().map(|(view, _)| &view.name).filter(|name| *name != suspect);
    let check_links = format!(
        "check the links from {suspect} to {}. One that drops large packets still opens connections, so compare \
         the MTU of the hosts with that of the path, for example with `ping -M do -s 1472`",
        names(others)
    );
    let repair = Cure::of([CureStep::on_hosts(HostAction::RepairNetwork, [suspect], check_links)]);
    let wait = match members.as_slice() {
        [name] => format!("wait if it is catching up, or else give {name} a faster disk or more CPU"),
        _ => format!("wait if they are catching up, or else give {} faster disks or more CPU", names(&members)),
    };
    let speed_up = Cure::of([CureStep::on_hosts(HostAction::SpeedUp, &members, wait)]).when("if the links work");
    Cause::new(CauseKind::NotReplicating, members).evidence(evidence).cure(repair).cure(speed_up)
}
