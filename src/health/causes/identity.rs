//! The spec leads to another cluster or to old addresses, or the cluster has lost data.

use super::{Cause, CauseKind, Cure, CureStep, DiagnosisInput, HostAction, SpecEdit, names};
use crate::facts::identity::{Conflict, ForeignMember, ForeignOwner, Identification, IdentityRecord, KnownBackup};
use crate::facts::inventory::{ListedMember, MemberView};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::facts::urls::host_of;
use crate::health::causes::RepairCommand;
use crate::health::identity::checks::{self, describe_branch_history, describe_conflict, describe_loss};
use crate::health::member_list::newest;
use crate::units::{ClusterId, MemberName, quorate};

/// It is the only cause, because all else that was observed is about the wrong cluster.
pub(super) fn wrong_cluster(input: &DiagnosisInput<'_>) -> Option<Cause> {
    let found = input.inventory.identity.as_deref()?;
    let conflict = found.conflict()?;
    let (members, cures) = match conflict {
        Conflict::Members(foreign) => {
            (foreign.iter().map(|one| one.member.clone()).collect(), cures_for_members(input, found, foreign))
        }
        Conflict::State { .. } => {
            let correct = CureStep::edit(SpecEdit::SetIdentity, None, &[], "correct `identity` in the spec".to_owned());
            let id = Survey::from_inventory(input.inventory).cluster_id();
            let accept = id.map(|id| Cure::of([accept(id)]).when("if the pin was changed for a rebuilt cluster"));
            (Vec::new(), [Cure::of([correct])].into_iter().chain(accept).collect())
        }
    };
    let summary = describe_conflict(input.cluster, found, conflict);
    Some(Cause { summary, cures, ..Cause::new(CauseKind::WrongCluster, members) }.affecting_others(true))
}

fn cures_for_members(input: &DiagnosisInput<'_>, found: &Identification, foreign: &[ForeignMember]) -> Vec<Cure> {
    let name = &input.cluster.name;
    let own = found.record.as_ref().filter(|own| own.names.contains(name));
    let mut cures = vec![Cure::of(foreign.iter().map(|one| correct_address(input, own, &one.member)))];
    let id = only_cluster(input, foreign);
    let has_other_name = foreign.iter().any(|one| match &one.owner {
        ForeignOwner::Marker { names, .. } => !names.contains(name),
        ForeignOwner::Token(_) => true,
        ForeignOwner::Twin | ForeignOwner::Unknown => false,
    });
    match (id, &found.record) {
        (Some(id), _) if !has_other_name => {
            let cure = Cure::of([accept(id)]).when(format!("only if {name} was really rebuilt there"));
            cures.push(cure.risk("Quorate then changes that cluster as the spec says."));
        }
        (Some(_), Some(record)) if own.is_none() => {
            let identity = record.identity.to_string();
            let text = format!("set identity = \"{identity}\" in the cluster block");
            let pin = CureStep::edit(SpecEdit::SetIdentity, None, &[("identity", &identity)], text);
            cures.push(Cure::of([pin]).when(format!("only if {name} is another name for that cluster")));
        }
        _ if foreign.iter().all(|one| !one.is_running) => {
            let members = foreign.iter().map(|one| &one.member);
            let text = "remove its etcd, its data directory and the .quorate.json file beside that";
            let remove = CureStep::on_hosts(HostAction::RemoveMember, members, text);
            cures.push(Cure::of([remove]).when("if that cluster no longer needs the host"));
        }
        _ => {}
    }
    cures
}

fn correct_address(input: &DiagnosisInput<'_>, own: Option<&IdentityRecord>, name: &MemberName) -> CureStep {
    let recorded = own.and_then(|own| own.members.iter().find(|known| known.name == name.as_str()));
    let declared = input.cluster.members.iter().find(|declared| declared.name == *name);
    let mut text = format!("correct the address of {name}");
    if let Some(known) = recorded
        && !declared.is_some_and(|declared| input.cluster.is_address_of(declared, &known.peer_url))
    {
        text.push_str(&format!(", which was last seen at {}", known.peer_url));
    }
    CureStep::edit(SpecEdit::SetAddress, Some(name), &[], text)
}

/// Returns the other cluster's ID, if every declared member with data belongs to it. Only then can the spec mean it.
fn only_cluster(input: &DiagnosisInput<'_>, foreign: &[ForeignMember]) -> Option<ClusterId> {
    for view in &input.inventory.members {
        let has_data = view.etcd.known().is_some() || view.data_dir().is_some_and(|data| data.has_member);
        if has_data && foreign.iter().all(|one| one.member != view.name) {
            return None;
        }
    }
    let mut ids = foreign.iter().filter_map(|one| one.cluster_id);
    let first = ids.next()?;
    ids.all(|id| id == first).then_some(first)
}

pub(super) fn accept(id: ClusterId) -> CureStep {
    CureStep::command(quorate!("state", "accept", id))
}

/// Restores the best backup if one is known, and otherwise lets the user choose.
pub(super) fn restore(input: &DiagnosisInput<'_>) -> Cure {
    let backup = input.inventory.identity.as_deref().and_then(Identification::latest);
    let has_no_backup = input.inventory.identity.as_deref().is_some_and(Identification::has_no_backup);
    let has_database = |view: &MemberView| view.data_dir().is_some_and(|data| data.db_size.is_some() && !data.is_blank);
    match backup {
        Some(KnownBackup { id, taken_at, .. }) => {
            let risk = format!("Writes after {} are lost.", taken_at.whole_second());
            Cure::of([CureStep::command(quorate!("restore", id))]).risk(risk)
        }
        None if has_no_backup && input.inventory.members.iter().any(has_database) => {
            let step = CureStep::command(quorate!("restore", "-from-hosts"))
                .for_purpose("to restore the newest intact database file on the hosts");
            Cure::of([step])
                .when("as there is no backup")
                .risk("That may lack the last writes, which only a WAL has, and it has no v2 keys.")
        }
        None if has_no_backup => {
            let find = CureStep::on_hosts(
                HostAction::UseOwnTool,
                [],
                "find a snapshot file from another tool, because the store has no backup",
            );
            Cure::of([find, CureStep::command(quorate!("restore", "FILE"))])
                .risk("Writes after that snapshot are lost.")
        }
        None => super::data::restore(),
    }
}

/// Only a person knows which branch has the writes that matter, so no cure moves data from one to the other.
pub(super) fn fork(input: &DiagnosisInput<'_>, survey: &Survey<'_>) -> Option<Cause> {
    let found = input.inventory.identity.as_deref()?;
    let summary = checks::fork(found)?.observed;
    let own = found.record.as_ref()?;
    let id = survey.cluster_id().or_else(|| Some(own.position.as_ref()?.cluster_id))?;

    let urls = found.rivals.iter().flat_map(|rival| &rival.members).map(|member| member.peer_url.as_str());
    let urls: Vec<&str> = urls.filter(|url| !own.has_member_at(url)).collect();
    let place = if urls.is_empty() { "the other site".to_owned() } else { urls.join(", ") };
    let stop_other = CureStep::on_hosts(HostAction::UseOwnTool, [], format!("stop and disable etcd at {place}"));
    let keep_this = Cure::of([stop_other, accept(id)])
        .when("if this is the branch to keep")
        .risk("What clients have written to the other branch stays only there.");

    let members = input.cluster.members.iter().map(|member| &member.name).filter(|name| !found.returned.contains(name));
    let mut steps = vec![CureStep::on_hosts(HostAction::Stop, members, "stop and disable etcd on this branch's hosts")];
    if !own.is_given_up() {
        steps.push(CureStep::on_hosts(HostAction::UseOwnTool, [], "accept that branch with its own spec"));
    }
    let keep_other = Cure::of(steps)
        .when("if the other is the branch to keep")
        .risk("What clients have written to this branch stays only here, so back it up first.");

    let cures = if own.is_given_up() { vec![keep_other, keep_this] } else { vec![keep_this, keep_other] };
    let cause = Cause { summary, cures, ..Cause::new(CauseKind::Forked, Vec::new()) };
    let others = found.rivals.iter().map(|rival| format!("other: {}", describe_branch_history(rival)));
    Some(cause.evidence([format!("this: {}", describe_branch_history(own))]).evidence(others))
}

pub(super) fn lost_data(input: &DiagnosisInput<'_>, survey: &Survey<'_>) -> Option<Cause> {
    let found = input.inventory.identity.as_deref()?;
    let (recorded, loss) = found.loss()?;
    let restore = if !input.cluster.runtime.has_hosts() && !super::pods::is_changeable(input.inventory) {
        let backup = found.latest().map_or("BACKUP", |backup| &backup.id);
        let export = CureStep::command(quorate!("backup", "export", "-out=snapshot.db", backup));
        let own_tool =
            CureStep::on_hosts(HostAction::UseOwnTool, [], "restore that file with the tool that runs the cluster");
        Cure::of([export, own_tool])
    } else {
        restore(input).when("if a disk is not mounted, stop the members and mount it. Otherwise")
    };
    let id = survey.cluster_id().unwrap_or(loss.cluster_id);
    let accept = Cure::of([accept(id)])
        .when("if the cluster was emptied or rebuilt on purpose, or has its data again")
        .risk("Retention may then remove the backups that have the old data.");
    let cures = recover_from_stopped(survey).into_iter().chain([restore, accept]).collect();
    Some(Cause { cures, ..Cause::new(CauseKind::DataLost, Vec::new()).evidence([describe_loss(recorded, loss)]) })
}

/// The members that serve may have started empty while another, which has the data, was down.
fn recover_from_stopped(survey: &Survey<'_>) -> Option<Cure> {
    let has_served = |member: &SurveyedMember<'_>| member.view.data_dir().is_some_and(|data| data.has_served);
    if !survey.any_serving() {
        return None;
    }
    let survivor = &survey.stopped().find(has_served)?.view.name;
    let serving = survey.serving().map(|(view, _)| &view.name);
    let stop = CureStep::on_hosts(HostAction::Stop, serving, "stop etcd");
    let recover = CureStep::repair(RepairCommand::Recover { from: Some(survivor.clone()), lost: Vec::new() });
    let cure = Cure::of([stop, recover]).when(format!("if {survivor}, which is stopped, still has the data"));
    Some(cure.risk("Writes since the loss are lost."))
}

/// Returns a member's entry, if the member list has it at another address than the spec.
pub(super) fn entry_elsewhere<'a>(
    input: &DiagnosisInput<'_>,
    survey: &Survey<'a>,
    name: &MemberName,
) -> Option<&'a ListedMember> {
    let member = survey.member(name)?;
    if !input.inventory.listed_elsewhere.contains(name) {
        return None;
    }
    member.entry_in(newest(survey)?)
}

/// One member at a new address is an ordinary replacement. The spec is outdated if it has addresses that the members have
/// left, and may be if the cluster serves although most of its declared members do not.
pub(super) fn outdated_spec(input: &DiagnosisInput<'_>, survey: &Survey<'_>) -> Option<Cause> {
    let moved: Vec<_> = input
        .cluster
        .members
        .iter()
        .filter_map(|declared| Some((declared, entry_elsewhere(input, survey, &declared.name)?)))
        .collect();
    let record = input.inventory.identity.as_ref().and_then(|found| found.record.as_ref());
    let former =
        || record.iter().flat_map(|record| &record.former_urls).chain(input.last_seen.iter().map(|(_, url)| url));
    let has_left = moved.iter().any(|(declared, _)| former().any(|url| input.cluster.is_address_of(declared, url)));
    if moved.is_empty() || survey.infer_quorum() != Some(true) {
        return None;
    }
    let is_ordinary_replacement = !has_left && survey.has_quorum();
    if is_ordinary_replacement {
        return None;
    }
    let members: Vec<MemberName> = moved.iter().map(|(declared, _)| declared.name.clone()).collect();
    let mut evidence = Vec::new();
    let mut edits = Vec::new();
    for (declared, entry) in &moved {
        let name = &declared.name;
        let urls = entry.peer_urls.join(", ");
        evidence.push(format!("{name}: the spec has {}, but the member list has {urls}", declared.address));
        let address = entry.peer_urls.first().and_then(|url| host_of(url)).unwrap_or_default();
        let text = format!("declare {name} at {address}");
        edits.push(CureStep::edit(SpecEdit::SetAddress, Some(name), &[("address", address)], text));
    }
    let update = Cure::of(edits).when("to bring the spec up to date");
    let replaced = if input.cluster.rollout.removes_unlisted { [].iter() } else { members.iter() };
    let replace =
        Cure::of([CureStep::apply(replaced)]).when(format!("to move {} to the declared hosts", names(&members)));
    let mut cause = Cause::new(CauseKind::SpecOutdated, members).evidence(evidence).cure(update).cure(replace);
    if has_left {
        cause.summary = format!("the spec is outdated: {}", cause.summary);
    }
    Some(cause.affecting_others(true))
}
