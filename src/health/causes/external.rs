//! The causes of a cluster that another tool runs. Its hosts are unknown, and that tool has to make most repairs.

use super::cure::{CureAction, assignments};
use super::{
    Cause, CauseKind, Cure, CureStep, DiagnosisInput, HostAction, SpecEdit, data, member_list, names, network,
    replication,
};
use crate::facts::survey::{MemberState, Survey, SurveyedMember};
use crate::health::links;

pub(super) fn causes(input: &DiagnosisInput<'_>, survey: &Survey<'_>) -> Vec<Cause> {
    let mut causes = super::pods::causes(input, survey);
    causes.extend(unreachable(survey));
    causes.extend(network::broken_links(survey));
    causes.extend(replication::stale_voters(input, survey));
    causes.extend(replication::not_replicating(survey, &causes));
    causes.extend(data::inconsistency(input, survey));
    causes.extend(super::quota::diagnose(input, survey));
    causes.extend(data::stale_alarms(input, survey));
    causes.extend(member_list::learners(survey));
    if causes.is_empty() {
        causes.extend(network::repeated_elections(survey, input.inventory.time_on_hosts(input.now)));
    }
    if !super::pods::is_changeable(input.inventory) {
        causes.iter_mut().for_each(|cause| leave_to_own_tool(&mut cause.cures));
    }
    causes
}

fn unreachable(survey: &Survey<'_>) -> Option<Cause> {
    let evidence = |member: &SurveyedMember<'_>| {
        let (name, MemberState::HostUnknown { why }) = (&member.view.name, member.status) else { return None };
        let text = match links::misses(survey, member) {
            Some(witness) => format!("{witness} has no connection to {name}"),
            None if member.view.failure.kind.is_unresponsive() && !super::pods::has_trouble(member) => why.to_owned(),
            None => return None,
        };
        Some((name.clone(), text))
    };
    let (members, evidence): (Vec<_>, Vec<_>) = survey.members.iter().filter_map(evidence).unzip();
    members.first()?;
    let text =
        format!("check {} with the tool that runs the cluster, and the route to the client URLs", names(&members));
    let cure = Cure::of([CureStep::on_hosts(HostAction::UseOwnTool, &members, text)]);
    let has_quorum = survey.infer_quorum() == Some(true);
    Some(Cause::new(CauseKind::Unreachable, members).evidence(evidence).cure(cure).affecting_others(!has_quorum))
}

/// Rewords the steps that quorate would refuse.
pub(crate) fn leave_to_own_tool(cures: &mut [Cure]) {
    for cure in cures {
        cure.steps.retain(|step| !matches!(&step.action, CureAction::Command { args } if args[..] == ["apply"]));
        for step in &mut cure.steps {
            let what = match &step.action {
                CureAction::Command { args } if args[0] == "apply" => {
                    format!(
                        "replace {}",
                        crate::units::listed(args.iter().filter_map(|it| it.strip_prefix("-replace=")))
                    )
                }
                CureAction::Command { args } if args[0] == "restore" => "restore a backup".to_owned(),
                CureAction::Edit { edit: SpecEdit::SetSettings | SpecEdit::SetVersion, attributes, .. } => {
                    let pairs: Vec<_> =
                        attributes.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
                    format!("set {}", assignments(&pairs))
                }
                _ => continue,
            };
            *step =
                CureStep::on_hosts(HostAction::UseOwnTool, [], format!("{what} with the tool that runs the cluster"));
        }
    }
}
