//! Causes that the members have in common, and that no comparison between them can find.

use super::comparison::{Deviation, deviations};
use super::{Cause, CauseKind, Cure, CureStep, DiagnosisInput, HostAction, names, repair};
use crate::facts::profile::Facet;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::units::MemberName;

/// Gives a cause that only describes its symptom a first cure.
pub(super) fn explain(input: &DiagnosisInput<'_>, survey: &Survey<'_>, cause: &mut Cause) {
    let is_about_peers = matches!(cause.kind, CauseKind::NoLeader | CauseKind::LinkBroken | CauseKind::NotReplicating);
    if !is_about_peers && !cause.kind.is_unexplained() {
        return;
    }
    let members: Vec<&SurveyedMember<'_>> = cause.members.iter().filter_map(|name| survey.member(name)).collect();
    if members.iter().any(|member| uses_proxy(input, member)) {
        // One that does not respond, or that the others still reach, has the same fault.
        let diverted = survey.members.iter().filter(|member| uses_proxy(input, member));
        let diverted: Vec<&MemberName> = diverted.map(|member| &member.view.name).collect();
        let them = names(diverted.iter().copied());
        cause.evidence.insert(0, format!("{them}: HTTP_PROXY or HTTPS_PROXY diverts the connections to the peers"));
        let text =
            format!("on {them}, add the addresses of all members to NO_PROXY or remove the proxy, and restart etcd");
        cause.cures.insert(0, Cure::of([CureStep::on_hosts(HostAction::FixOptions, diverted, text)]));
    } else if let Some(change) = shared_change(input, survey, &members) {
        let step = repair::revert(&change, members[0]).step(&Vec::from_iter(&cause.members));
        cause.cures.insert(0, Cure::of([step]).when("to undo what has changed on all of them"));
    }
}

fn uses_proxy(input: &DiagnosisInput<'_>, member: &SurveyedMember<'_>) -> bool {
    let Some(host) = member.host() else { return false };
    let others = input.inventory.members.iter().filter(|view| view.name != member.view.name);
    let mut urls = others.filter_map(|view| view.host.known()?.member.as_ref()?.option("initial-advertise-peer-urls"));
    urls.any(|urls| urls.value.split(',').any(|url| host.vitals.surroundings.proxies.divert(url)))
}

/// Returns a setting that has changed alike on several members since they were last healthy, if that has cost the quorum.
fn shared_change(
    input: &DiagnosisInput<'_>,
    survey: &Survey<'_>,
    members: &[&SurveyedMember<'_>],
) -> Option<Deviation> {
    let [first, others @ ..] = members else { return None };
    if others.is_empty() || survey.has_quorum() {
        return None;
    }
    let mut changes = deviations(input, survey, first);
    changes.retain(|change| {
        change.has_changed && matches!(change.facet, Facet::Option | Facet::Environment | Facet::Unit)
    });
    for other in others {
        let of_other = deviations(input, survey, other);
        changes.retain(|change| of_other.contains(change));
    }
    // A drop-in only carries the change.
    changes.into_iter().min_by_key(|change| change.name == "DropInPaths")
}
