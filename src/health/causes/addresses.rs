//! Members whose hosts have other addresses than the member list.

use super::{Cause, CauseKind, Cure, CureStep, DiagnosisInput, HostAction, names};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::health::address::Locator;
use crate::units::MemberName;

/// Finds members whose declared address differs from the member list.
pub(super) fn moved(input: &DiagnosisInput<'_>, survey: &Survey<'_>) -> Option<Cause> {
    let locator = Locator { cluster: input.cluster, inventory: input.inventory };
    let has_quorum = survey.infer_quorum() == Some(true);
    let evidence = |member: &SurveyedMember<'_>| {
        let name = member.view.name.clone();
        let text = match locator.moved(member) {
            Some(moved) if locator.is_stranded(member) => {
                format!("{name}: its host has moved from {} to {}", moved.from, moved.to)
            }
            _ => {
                let change = locator.correction(member)?;
                if has_quorum || !member.has_process() {
                    return None;
                }
                format!("{name}: it is at {}, but the member list has {}", change.to.join(", "), change.from.join(", "))
            }
        };
        Some((name, text))
    };
    let (members, evidence): (Vec<MemberName>, Vec<String>) = survey.members.iter().filter_map(evidence).unzip();
    let is_stranded = survey.members.iter().any(|member| locator.is_stranded(member));
    let cures = match members.len() {
        0 => return None,
        1 if !is_stranded => return None,
        count if has_quorum || count == 1 => vec![Cure::of([CureStep::apply([])])],
        _ => {
            let text = format!("give the hosts of {} their old addresses as well", names(&members));
            let risk =
                "That rebuilds the cluster at the new addresses from the newest log. The last writes may be lost.";
            vec![
                Cure::of([CureStep::on_hosts(HostAction::RestoreAddress, &members, text), CureStep::apply([])])
                    .when("to lose nothing"),
                Cure::of([CureStep::recover([])]).risk(risk).when("if the old addresses are gone for good"),
            ]
        }
    };
    Some(
        Cause { cures, ..Cause::new(CauseKind::AddressChanged, members) }
            .evidence(evidence)
            .affecting_others(!has_quorum),
    )
}
