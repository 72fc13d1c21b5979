//! Members that quorate cannot query, and that may serve their clients all the same. No cure for that touches a member.

use std::collections::BTreeMap;

use super::{Cause, CauseKind, Cure, CureStep, HostAction};
use crate::facts::inventory::FailureKind;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::health::{links, member, member_list};
use crate::spec::capabilities::MemberAccess;

/// `explained` are the other causes, which may already account for a failed handshake.
pub(super) fn causes(survey: &Survey<'_>, explained: &[Cause]) -> Vec<Cause> {
    let has_bad_certificate = |member: &SurveyedMember<'_>| {
        let mut own = explained.iter().filter(|cause| cause.members.contains(&member.view.name));
        own.any(|cause| {
            matches!(
                cause.kind,
                CauseKind::CertificateExpired
                    | CauseKind::CertificateNotYetValid
                    | CauseKind::CertificateMismatch
                    | CauseKind::CaNotLoaded
            )
        })
    };
    let mut by_kind: BTreeMap<CauseKind, Vec<&SurveyedMember<'_>>> = BTreeMap::new();
    for member in
        survey.members.iter().filter(|member| member.has_process() || member.view.access() == MemberAccess::EtcdApi)
    {
        let kind = match member.view.failure.kind {
            _ if member.denial().is_some() => CauseKind::LoginDenied,
            FailureKind::Tunnel => CauseKind::ForwardingRefused,
            FailureKind::Tls if !has_bad_certificate(member) => CauseKind::HandshakeFailed,
            FailureKind::NotAsked | FailureKind::FileMissing if member.has_process() => CauseKind::ClientFilesUnusable,
            _ => continue,
        };
        by_kind.entry(kind).or_default().push(member);
    }
    by_kind.into_iter().map(|(kind, members)| cause(survey, kind, &members)).collect()
}

fn cause(survey: &Survey<'_>, kind: CauseKind, group: &[&SurveyedMember<'_>]) -> Cause {
    let mut by_hint: BTreeMap<crate::units::Fix, Vec<_>> = BTreeMap::new();
    for member in group {
        let denial = member::authorized(member).unwrap_or_default().pop().filter(|problem| !problem.fixes.is_empty());
        by_hint
            .entry(denial.map_or_else(|| member::query_failure_hint(member), |problem| problem.joined_fix()))
            .or_default()
            .push(&member.view.name);
    }
    let steps = by_hint.into_iter().map(|(hint, names)| CureStep::on_hosts(HostAction::GrantAccess, names, hint));
    let error = |member: &&SurveyedMember<'_>| {
        member.denial().map(|(error, _)| error).or(member.view.etcd.why()).map(str::to_owned)
    };
    Cause::new(kind, group.iter().map(|member| member.view.name.clone()).collect())
        .evidence(group.iter().filter_map(|member| sign_of_life(survey, member)))
        .evidence(group.iter().filter_map(error))
        .cure(Cure::of(steps))
}

/// Returns whether the member has acknowledged the leader's newest entry.
pub(super) fn is_up_to_date(survey: &Survey<'_>, member: &SurveyedMember<'_>) -> bool {
    let entry = member_list::newest(survey).and_then(|list| member.entry_in(list));
    entry.is_some_and(|entry| survey.progress().is_some_and(|progress| progress.up_to_date.contains(&entry.id)))
}

/// Returns what the others report of a member that cannot be queried, if that shows that it is still there.
pub(super) fn sign_of_life(survey: &Survey<'_>, member: &SurveyedMember<'_>) -> Option<String> {
    let name = &member.view.name;
    if is_up_to_date(survey, member) {
        return Some(format!("the leader reports that {name} is connected and up to date"));
    } else if member.host().is_some() || member.etcd().is_some() {
        return None;
    }
    // The metric counts only without a dial, because it does not notice a host that has lost its power.
    if let Some(is_reached) = links::is_reached(survey, name) {
        return is_reached.then(|| format!("other hosts can connect to the peer port of {name}"));
    }
    let id = member.entry_in(member_list::newest(survey)?)?.id;
    let mut metrics = survey.serving_in_cluster().filter_map(|(_, etcd)| etcd.metrics.as_ref());
    let is_connected = metrics.any(|metrics| metrics.active_peers.values().any(|ids| ids.contains(&id)));
    is_connected.then(|| format!("the other members are still connected to {name}"))
}
