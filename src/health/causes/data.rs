//! Causes in the cluster's data: it is nowhere, or differs between members.

use super::{Cause, CauseKind, Cure, CureStep, DiagnosisInput, HostAction, SpecEdit, names};
use crate::erased::Order as _;
use crate::facts::identity::Identification;
use crate::facts::inventory::Alarm;
use crate::facts::survey::{MemberState, Survey, SurveyedMember};
use crate::facts::urls::host_of;
use crate::health::cluster::{alarms, describe_hashes, is_stale};
use crate::health::traces::{conflicts, is_emptied, other_data_dir};
use crate::units::{MemberName, quorate};

/// The condition of a cure for missing data.
pub(super) const UNLESS_UNMOUNTED: &str = "if a disk is not mounted, mount it. Otherwise";

pub(super) fn restore() -> Cure {
    let steps = [CureStep::command(quorate!("backup", "list")), CureStep::command(quorate!("restore", "BACKUP"))];
    Cure::of(steps).risk("Writes after that backup are lost.")
}

/// Every host was reached, and none has data where its member looks for it.
pub(super) fn nowhere(input: &DiagnosisInput<'_>, survey: &Survey<'_>) -> Option<Cause> {
    let mut cause = explain_empty_hosts(input, survey)?;
    let nearby = survey.members.iter().filter(|member| member.facts().is_some()).filter_map(|member| {
        let name = &member.view.name;
        let nearby = member.host()?.vitals.surroundings.data_nearby.iter();
        let places: Vec<String> = nearby.map(|data| format!("{} (written {} UTC)", data.path, data.written)).collect();
        (!places.is_empty()).then(|| (name, format!("{name}: there is member data in {}", places.join(", "))))
    });
    let (members, evidence): (Vec<_>, Vec<_>) = nearby.unzip();
    if !members.is_empty() {
        let step =
            CureStep::on_hosts(HostAction::FixOptions, members, "correct data-dir there, and data_dir in the spec");
        let cure = Cure::of([step, CureStep::apply([])])
            .when(format!("{UNLESS_UNMOUNTED}, if that data was written until this cluster stopped"))
            .risk("An older copy lacks the later writes.");
        cause.cures.insert(0, cure);
        cause.evidence.extend(evidence);
    }
    Some(cause)
}

fn explain_empty_hosts(input: &DiagnosisInput<'_>, survey: &Survey<'_>) -> Option<Cause> {
    let is_empty = |member: &SurveyedMember<'_>| match member.status {
        MemberState::Absent { host } => conflicts(input.cluster, host).is_empty(),
        MemberState::NeverStarted { facts } => {
            facts.data_dir.unmounted.is_none() && other_data_dir(input.cluster, member).is_none()
        }
        _ => is_emptied(input.inventory, member),
    };
    if !survey.members.iter().all(is_empty) {
        return None;
    }
    if let Some(first) = input.inventory.running_absent.first() {
        let keep = |name| {
            let text = format!("set state = \"present\" for {name}");
            CureStep::edit(SpecEdit::SetState, Some(name), &[("state", "present")], text)
        };
        let cure = Cure::of([keep(first), CureStep::apply([])])
            .when("to move its data to the new members, which copy it from one that stays");
        return Some(Cause::new(CauseKind::OnlyAbsentRun, input.inventory.running_absent.clone()).cure(cure));
    }
    let members = survey.members.iter().map(|member| member.view.name.clone()).collect();
    let is_declared = |host: &str| {
        let mut declared = input.cluster.members.iter();
        declared.any(|it| it.address == host || host_of(&input.cluster.peer_url(it)) == Some(host))
    };
    let last_seen = last_seen(input);
    let old_hosts = last_seen.iter().filter_map(|(name, url)| Some((name, host_of(url)?)));
    let old_hosts: Vec<(&MemberName, &str)> = old_hosts.collect();
    let restore = || super::identity::restore(input);
    let backup = input.inventory.identity.as_deref().and_then(|found| found.own_backups().next_back());
    let has_existed = backup.is_some() || input.cluster.identity.is_some();
    if has_existed && old_hosts.is_empty() {
        let evidence =
            backup.map(|backup| format!("the store has backups of a cluster with this name, such as {}", backup.id));
        let cause =
            Cause::new(CauseKind::AllDataLost, members).evidence(evidence).cure(restore().when(UNLESS_UNMOUNTED));
        return Some(match input.cluster.identity {
            Some(_) => cause,
            None => cause.cure(
                Cure::of([CureStep::command(quorate!("apply", "-new-cluster"))]).when("to create a new, empty cluster"),
            ),
        });
    }
    if old_hosts.is_empty() {
        let create = Cure::of([CureStep::apply([])]).when("to create a new cluster");
        return Some(Cause::new(CauseKind::NotCreated, members).cure(create).cure(restore().when("if it had data")));
    }
    if old_hosts.iter().any(|(_, host)| is_declared(host)) {
        return Some(Cause::new(CauseKind::AllDataLost, members).cure(restore().when(UNLESS_UNMOUNTED)));
    }
    let declare = |(name, host): &(&MemberName, &str)| {
        let is_declared = survey.member(name).is_some();
        let edit = if is_declared { SpecEdit::SetAddress } else { SpecEdit::AddMember };
        CureStep::edit(edit, Some(name), &[("address", *host)], format!("declare {name} at {host}"))
    };
    let back = Cure::of(old_hosts.iter().map(declare).chain([CureStep::command(quorate!("status"))]));
    let source =
        input.inventory.identity.as_deref().and_then(Identification::latest).map_or("BACKUP", |backup| &backup.id);
    let copy = Cure::of([CureStep::command(quorate!("restore", "-as-copy", source))]);
    let cause = Cause::new(CauseKind::WrongHosts, members)
        .cure(back.when("the old members may still be serving: to move them a few at a time"))
        .cure(copy.when(
            "if this is a copy of another cluster's directory, use one without its state. There, to copy its data too",
        ))
        .cure(restore().when("if the old hosts are gone"));
    Some(cause)
}

/// The hosts and the backups may know of a later move than the baseline.
fn last_seen(input: &DiagnosisInput<'_>) -> Vec<(MemberName, String)> {
    let record = input.inventory.identity.as_ref().and_then(|found| found.record.as_ref());
    let members = record.iter().flat_map(|record| &record.members);
    let known: Vec<_> =
        members.filter_map(|member| Some((member.name.parse().ok()?, member.peer_url.clone()))).collect();
    if known.is_empty() { input.last_seen.to_vec() } else { known }
}

/// Most members serve another cluster than the one on record, whose data a minority still has. Replacing that minority, as
/// for any other foreign data, would discard the last copy.
pub(super) fn outvoted(input: &DiagnosisInput<'_>, survey: &Survey<'_>) -> Option<Cause> {
    let (recorded, served) =
        input.last_cluster_id.zip(survey.cluster_id()).filter(|(recorded, served)| recorded != served)?;
    let has_recorded = |member: &&SurveyedMember<'_>| {
        member.etcd().map(|etcd| etcd.cluster_id).or_else(|| member.facts()?.data_dir.cluster_id) == Some(recorded)
    };
    let keepers: Vec<&MemberName> =
        survey.members.iter().filter(has_recorded).map(|member| &member.view.name).collect();
    keepers.first()?;
    let others: Vec<MemberName> = survey.serving_in_cluster().map(|(view, _)| view.name.clone()).collect();
    let kept = names(keepers.iter().copied());
    let them = names(&others);
    let text = format!("stop {them}, and correct their addresses or give them back their own data");
    let stop = CureStep::on_hosts(HostAction::Stop, keepers.iter().copied(), format!("stop {kept}"));
    let accept = Cure::of([stop, CureStep::apply(keepers.iter().copied())])
        .when("only if the cluster was restored or rebuilt on purpose")
        .risk(format!("That moves the last data of cluster {recorded} aside."));
    let cause = Cause::new(CauseKind::ForeignData, others.clone())
        .evidence([format!("they serve cluster {served}, but the state records {recorded}, whose data is on {kept}")])
        .cure(Cure::of([CureStep::on_hosts(HostAction::Stop, &others, text)]))
        .cure(accept);
    Some(cause.affecting_others(true))
}

/// Returns the alarms of one kind about the members that still exist.
pub(super) fn current_alarms<'a>(survey: &Survey<'a>, kind: &str) -> Vec<&'a Alarm> {
    alarms(survey).into_iter().filter(|alarm| alarm.kind == kind && !is_stale(survey, alarm)).collect()
}

/// Whatever raised such an alarm has left with its member, so no data has to be touched.
pub(super) fn stale_alarms(_: &DiagnosisInput<'_>, survey: &Survey<'_>) -> Option<Cause> {
    let stale: Vec<&Alarm> = alarms(survey).into_iter().filter(|alarm| is_stale(survey, alarm)).collect();
    let cause = match stale.as_slice() {
        [] => return None,
        [alarm] => Cause::about(CauseKind::StaleAlarm, &format!("member {}", alarm.member)),
        _ => Cause::new(CauseKind::StaleAlarm, Vec::new()),
    };
    let evidence =
        stale.iter().map(|alarm| format!("{} on {}, which the member list does not have", alarm.kind, alarm.member));
    // That also disarms the alarms of the other members, whose causes have to be cured first.
    let cure = Cure::of([CureStep::on_hosts(HostAction::DisarmAlarm, [], "run `etcdctl alarm disarm`")]);
    let cure = if stale.len() < alarms(survey).len() { cure.when("once the other alarms are cured") } else { cure };
    Some(cause.evidence(evidence).cure(cure).affecting_others(true))
}

/// The members' hashes differ, or etcd has raised a CORRUPT alarm.
pub(super) fn inconsistency(_: &DiagnosisInput<'_>, survey: &Survey<'_>) -> Option<Cause> {
    let alarms = current_alarms(survey, Alarm::CORRUPT).into_iter();
    let mut accused: Vec<Option<&MemberName>> = alarms.map(|alarm| survey.name_of(alarm.member)).collect();
    accused.order();
    accused.dedup();
    let groups = survey.by_hash().unwrap_or_default();
    if groups.len() < 2 && accused.is_empty() {
        return None;
    }
    let mut evidence: Vec<String> = accused
        .iter()
        .map(|name| {
            name.map_or_else(|| "etcd has raised a CORRUPT alarm".to_owned(), |it| format!("{it} has a CORRUPT alarm"))
        })
        .collect();
    if groups.len() > 1 {
        evidence.push(describe_hashes(&groups));
    }
    let majority = groups.values().find(|members| members.len() >= survey.quorum());
    let others = || groups.values().filter(|members| Some(*members) != majority).flatten().copied();
    let culprits: Vec<MemberName> = match groups.len() {
        0 | 1 => accused.iter().flatten().copied().cloned().collect(),
        _ => others().cloned().collect(),
    };
    let cause =
        |members| Cause::new(CauseKind::DataDiffers, members).evidence(evidence).affecting_others(!accused.is_empty());
    let is_split_without_majority = groups.len() > 1 && majority.is_none();
    if culprits.is_empty() || is_split_without_majority {
        let members: Vec<MemberName> = survey.serving_in_cluster().map(|(view, _)| view.name.clone()).collect();
        let text = "find the members that are wrong with `etcdctl endpoint hashkv --cluster` and their logs";
        let replace = Cure::of([
            CureStep::on_hosts(HostAction::ReadLog, &members, text),
            CureStep::command(quorate!("apply", "-replace=NAME")),
        ]);
        return Some(cause(members).cure(replace).cure(restore().when("if no member can be trusted")));
    }
    // A leader with damaged data accuses its followers, and a replacement disarms only the alarm of its own member.
    let mut steps = Vec::new();
    if accused.iter().flatten().any(|name| !culprits.contains(name)) {
        steps.push(CureStep::on_hosts(HostAction::Stop, &culprits, format!("stop {}", names(&culprits))));
        steps.push(CureStep::on_hosts(HostAction::DisarmAlarm, [], "run `etcdctl alarm disarm`"));
    }
    steps.push(CureStep::apply(&culprits));
    let mut cause = cause(culprits).cure(Cure::of(steps));
    if let (Some(majority), [culprit], 2..) = (majority, cause.members.as_slice(), groups.len()) {
        cause.summary = format!("{culprit} has different data from {}", names(majority.iter().copied()));
    }
    Some(cause)
}
