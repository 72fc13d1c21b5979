//! The causes that Kubernetes knows, for the members of a StatefulSet.

use std::collections::BTreeMap;

use super::{Cause, CauseKind, Cure, CureStep, DiagnosisInput, HostAction, names};
use crate::facts::inventory::ListedMember;
use crate::facts::pod::{MemberPod, PodTroubleKind as Trouble};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::health::pods::crowded_node;
use crate::spec::model::{Runtime, StatefulSet};
use crate::units::MemberName;

struct Troubled<'a> {
    member: &'a MemberName,
    pod: &'a MemberPod,
    evidence: &'a str,
}

pub(super) fn causes(input: &DiagnosisInput<'_>, survey: &Survey<'_>) -> Vec<Cause> {
    let Runtime::StatefulSet(set) = &input.cluster.runtime else { return Vec::new() };
    let has_quorum = survey.infer_quorum() == Some(true);
    let mut by_kind: BTreeMap<Trouble, Vec<Troubled<'_>>> = BTreeMap::new();
    for member in &survey.members {
        let Some(pod) = &member.view.pod else { continue };
        let Some(trouble) = &pod.trouble else { continue };
        // Most probes ask for etcd's health, and then only repeat another cause.
        if trouble.kind == Trouble::ProbeFails && member.etcd().is_some_and(|etcd| etcd.unhealthy.is_some()) {
            continue;
        }
        let (kind, evidence) = match trouble.kind {
            Trouble::CrashLoop | Trouble::ProbeFails | Trouble::Removed if is_unlisted(member, pod, survey) => {
                (Trouble::Removed, "the member list does not have it")
            }
            other => (other, trouble.evidence.as_str()),
        };
        let troubled = Troubled { member: &member.view.name, pod, evidence };
        by_kind.entry(kind).or_default().push(troubled);
    }
    if !has_quorum && by_kind.len() > 1 {
        by_kind.remove(&Trouble::ProbeFails);
    }
    let mut causes = Vec::new();
    for (trouble, group) in by_kind {
        let members: Vec<MemberName> = group.iter().map(|troubled| troubled.member.clone()).collect();
        let step = CureStep::on_hosts(HostAction::UseOwnTool, &members, advice(trouble, set, group[0].pod));
        let crowded = if trouble == Trouble::NodeLost { crowded_node(survey) } else { None };
        let repair = if is_changeable(input.inventory) { repair(trouble, &members, has_quorum) } else { None };
        let cause = Cause::new(kind_of(trouble), members)
            .evidence(group.iter().map(|troubled| format!("{}: {}", troubled.member, troubled.evidence)))
            .evidence(
                crowded.map(|node| format!("quorum depends on node {}, which has {}", node.name, names(&node.members))),
            );
        let mut cause = cause.affecting_others(!has_quorum);
        // Nothing in the pod can be corrected for a removed member.
        if trouble != Trouble::Removed || repair.is_none() {
            cause.cures.push(Cure::of([step]));
        }
        cause.cures.extend(repair);
        causes.push(cause);
    }
    causes.extend(inaccessible(survey));
    causes
}

/// A member that was added, but has not started, is listed only by its URL.
fn is_unlisted(member: &SurveyedMember<'_>, pod: &MemberPod, survey: &Survey<'_>) -> bool {
    let Some(list) = survey.agreed_list() else { return false };
    let own_urls = pod.option("initial-advertise-peer-urls").unwrap_or_default();
    let is_own = |entry: &ListedMember| {
        entry.name == member.view.name.as_str() || entry.peer_urls.iter().any(|url| own_urls.contains(url))
    };
    member.etcd().is_none() && !list.iter().any(is_own)
}

/// Whether the members are in a StatefulSet that quorate may change.
pub(crate) fn is_changeable(inventory: &crate::facts::inventory::Inventory) -> bool {
    inventory
        .stateful_set()
        .is_some_and(|set| !matches!(set.manager, Some(crate::facts::pod::SetManager::Operator { .. })))
}

fn repair(trouble: Trouble, members: &[MemberName], has_quorum: bool) -> Option<Cure> {
    let cure = match trouble {
        Trouble::Removed if has_quorum => {
            return Some(
                Cure::of([CureStep::apply(members)]).when("unless that was intended (then set state = \"absent\")"),
            );
        }
        Trouble::CrashLoop if has_quorum => Cure::of([CureStep::apply(members)]),
        Trouble::CrashLoop | Trouble::Removed => {
            Cure::of([CureStep::recover([])]).risk("writes that only those members had are lost")
        }
        _ => return None,
    };
    Some(cure.when("if the data is lost or damaged, or the cluster rejects it"))
}

pub(super) fn has_trouble(member: &SurveyedMember<'_>) -> bool {
    member.view.pod.as_ref().is_some_and(|pod| pod.trouble.is_some())
}

fn inaccessible(survey: &Survey<'_>) -> Option<Cause> {
    let is_hidden = |member: &&SurveyedMember<'_>| member.view.failure.kind.is_not_asked() && !has_trouble(member);
    let hidden: Vec<_> = survey.members.iter().filter(is_hidden).collect();
    let why = hidden.first()?.view.etcd.why().map(str::to_owned);
    let members: Vec<MemberName> = hidden.iter().map(|member| member.view.name.clone()).collect();
    let hints = survey.failure_hints_of(&members).into_iter();
    let cure = Cure::of(hints.map(|hint| CureStep::on_hosts(HostAction::GrantAccess, &members, hint)));
    Some(Cause::new(CauseKind::PodInaccessible, members).evidence(why).cure(cure))
}

fn kind_of(trouble: Trouble) -> CauseKind {
    match trouble {
        Trouble::StoppedByRun => CauseKind::Stopped,
        Trouble::Missing => CauseKind::PodMissing,
        Trouble::NodeLost => CauseKind::NodeLost,
        Trouble::Terminating => CauseKind::PodTerminating,
        Trouble::Pending => CauseKind::PodPending,
        Trouble::ImageNotPulled => CauseKind::ImageNotPulled,
        Trouble::OutOfMemory => CauseKind::OutOfMemory,
        Trouble::VolumeFull => CauseKind::DiskFull,
        Trouble::Removed => CauseKind::Removed,
        Trouble::CrashLoop => CauseKind::CrashLoop,
        Trouble::ProbeFails => CauseKind::ProbeFails,
    }
}

fn advice(trouble: Trouble, set: &StatefulSet, pod: &MemberPod) -> String {
    let context = set.context.as_ref().map(|name| format!(" --context='{}'", name.replace('\'', r"'\''")));
    let kubectl = format!("kubectl{} -n {}", context.unwrap_or_default(), set.namespace);
    let describe = format!("`{kubectl} describe pod {}`", pod.name);
    match trouble {
        Trouble::Missing => format!(
            "see `{kubectl} describe statefulset {}`. If it was scaled down, scale it up again: etcd still counts the \
             member. To remove one, declare it absent while the cluster has a quorum",
            set.name
        ),
        Trouble::NodeLost => format!(
            "bring node {} back. Do not force the deletion of its pods, which may still run",
            pod.node.as_deref().unwrap_or_default()
        ),
        Trouble::StoppedByRun => "repeat the command that stopped it, unless that is still running".to_owned(),
        Trouble::Terminating => format!("wait for the new pod. If the old one stays, see {describe}"),
        Trouble::Pending => format!("provide what the pod waits for, which {describe} shows"),
        Trouble::ImageNotPulled => "make the image available, or correct its name or its pull secret".to_owned(),
        Trouble::OutOfMemory => format!("raise the memory limit of container {} in the StatefulSet", pod.container),
        Trouble::VolumeFull => format!("expand the claim of its volume, which {describe} names. Delete no file in it"),
        Trouble::Removed => "have the operator add it again, with an empty volume".to_owned(),
        Trouble::CrashLoop => format!(
            "correct what `{kubectl} logs --previous {} -c {}` reports. Keep its volume, because an empty member \
             cannot rejoin under its old ID",
            pod.name, pod.container
        ),
        Trouble::ProbeFails => format!("unless it has just started, check the probes in {describe}, and its log"),
    }
}
