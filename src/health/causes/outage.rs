//! Members that do not serve. The cure of each depends on all of them, because that decides whether quorum can be had.

use std::collections::BTreeMap;

use super::data::UNLESS_UNMOUNTED;
use super::member_fault::{self, Listing, MemberFault, Outlook};
use super::member_list::{self, Stray};
use super::repair::Repair;
use super::{Cause, CauseKind, Cure, CureStep, DiagnosisInput, HostAction, SpecEdit, names};
use crate::facts::inventory::ListedMember;
use crate::facts::missing_parts::MissingPart;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::health::member_list::newest;
use crate::health::missing_parts::can_be_derived;
use crate::health::traces::is_emptied;
use crate::health::{links, missing_parts};
use crate::spec::capabilities::MemberAccess;
use crate::units::{Fix, MemberName, fix, listed, quorate};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Quorum {
    Held,
    /// Enough voters have their data, so no write has to be given up.
    Revivable,
    /// Too few of the voters that can be observed have their data.
    Lost,
}

struct Outage<'a> {
    survey: &'a Survey<'a>,
    list: Option<&'a [ListedMember]>,
    faults: Vec<MemberFault<'a>>,
    strays: Vec<Stray<'a>>,
    /// The voters that serve, or could.
    survivors: Vec<&'a MemberName>,
    /// Whether any of them has data that `recover` could keep.
    can_recover: bool,
    /// The cure if none has.
    restore: Cure,
    quorum: Quorum,
}

/// `is_partitioned` says that another cause already keeps members from reaching each other.
pub(super) fn causes<'a>(input: &DiagnosisInput<'_>, survey: &'a Survey<'a>, is_partitioned: bool) -> Vec<Cause> {
    let outage = Outage::new(input, survey);
    // Members at the same limit need different cures if it has ended some of them.
    let mut by_kind: BTreeMap<(CauseKind, bool), Vec<&MemberFault<'_>>> = BTreeMap::new();
    for fault in outage.faults.iter().filter(|fault| !outage.is_victim(fault, is_partitioned)) {
        by_kind.entry((fault.kind, fault.outlook == Outlook::Running)).or_default().push(fault);
    }
    let (first, last): (Vec<_>, Vec<_>) =
        by_kind.values().partition(|group| group[0].kind < CauseKind::HostUnreachable);
    let mut causes: Vec<Cause> = first.into_iter().map(|group| outage.of_members(group)).collect();
    for cause in causes.iter_mut().filter(|cause| cause.kind == CauseKind::PartsMissing) {
        cause.cures = missing_part_cures(input, survey, &cause.members);
    }
    causes.extend(outage.strays.iter().map(|stray| outage.of_stray(stray)));
    causes.extend(last.into_iter().map(|group| outage.of_members(group)));
    if causes.is_empty() && !is_partitioned {
        causes.extend(outage.without_leader());
    }
    causes.extend(member_list::learners(survey));
    causes
}

impl<'a> Outage<'a> {
    fn new(input: &DiagnosisInput<'_>, survey: &'a Survey<'a>) -> Self {
        let list = newest(survey);
        let mut faults = Vec::new();
        let mut survivors = Vec::new();
        let mut can_recover = false;
        for member in &survey.members {
            let listing = match list {
                Some(list) => {
                    member_list::entry_of(input.cluster, member, list).map_or(Listing::Absent, Listing::Listed)
                }
                None => Listing::Unknown,
            };
            let fault = member_fault::of(input, survey, member, listing);
            let has_data = fault
                .as_ref()
                .is_none_or(|it| matches!(it.outlook, Outlook::Running | Outlook::Startable | Outlook::Hidden));
            if has_data && listing.may_be_voter() {
                survivors.push(&member.view.name);
                can_recover |= !is_emptied(input.inventory, member);
            }
            faults.extend(fault);
        }
        let quorum = match survey.infer_quorum() {
            Some(true) => Quorum::Held,
            // A member that is started gets the listed voters first, and can then win an election.
            _ if survey.is_outvoted()
                && faults.iter().all(|it| !matches!(it.outlook, Outlook::Startable | Outlook::Hidden)) =>
            {
                Quorum::Lost
            }
            _ if survivors.len() >= survey.quorum() => Quorum::Revivable,
            _ => Quorum::Lost,
        };
        let strays = list.map(|list| member_list::strays(input.cluster, survey, list)).unwrap_or_default();
        Self { survey, list, faults, strays, survivors, can_recover, restore: super::identity::restore(input), quorum }
    }

    fn with(&self, outlook: Outlook) -> impl Iterator<Item = &'a MemberName> {
        self.faults.iter().filter(move |fault| fault.outlook == outlook).map(|fault| fault.member)
    }

    /// Too few voters have their data, and no unreachable host could bring more.
    fn only_recovery_helps(&self) -> bool {
        self.quorum == Quorum::Lost && self.with(Outlook::Unknown).next().is_none()
    }

    /// A member that starts without quorum does not respond until there is one. `recover` starts a stopped one.
    fn is_victim(&self, fault: &MemberFault<'_>, is_partitioned: bool) -> bool {
        match fault.kind {
            CauseKind::Unresponsive | CauseKind::RestartLoop => self.quorum != Quorum::Held || is_partitioned,
            // A member also logs these about a peer that is at fault, or gone.
            CauseKind::PeerCertificateRejected | CauseKind::PeerSchemeDiffers | CauseKind::NameUnresolved => {
                let is_gone = |other: &MemberFault<'_>| matches!(other.outlook, Outlook::Unknown | Outlook::Lost);
                let waits_for_lost_peer = self.quorum != Quorum::Held && self.faults.iter().any(is_gone);
                fault.outlook == Outlook::Running && (is_partitioned || waits_for_lost_peer)
            }
            CauseKind::Stopped | CauseKind::StartTimedOut => self.only_recovery_helps(),
            _ => false,
        }
    }

    fn of_members(&self, group: &[&MemberFault<'a>]) -> Cause {
        let members: Vec<MemberName> = group.iter().map(|fault| fault.member.clone()).collect();
        let kind = group[0].kind;
        let outlook = group[0].outlook;
        let cures = match outlook {
            Outlook::Hidden => vec![Cure::of([self.reach(&members)])],
            Outlook::Unknown => self.for_hosts(&members),
            Outlook::Lost | Outlook::New if self.quorum == Quorum::Lost => {
                vec![if kind == CauseKind::DataMissing { self.recovery_unless_unmounted() } else { self.recovery() }]
            }
            Outlook::Lost | Outlook::New => {
                [self.replacement(kind, group)].into_iter().chain(self.removal(kind, &members)).collect()
            }
            Outlook::Running | Outlook::Startable => self.for_start(kind, group, &members),
        };
        let evidence = group.iter().filter_map(|it| Some(format!("{}: {}", it.member, it.evidence.as_ref()?)));
        Cause { cures, ..Cause::new(kind, members) }
            .evidence(evidence)
            .affecting_others(self.quorum != Quorum::Held && outlook != Outlook::Hidden)
    }

    fn of_stray(&self, stray: &Stray<'_>) -> Cause {
        let cures = match self.quorum {
            Quorum::Lost if stray.has_started() => {
                let declare = stray.declaration(false).map(|step| Cure::of([step]).when("if its host is up"));
                declare.into_iter().chain([self.recovery()]).collect()
            }
            Quorum::Lost => vec![self.recovery_unless("unless that member can still be started")],
            _ => stray.cures(&self.strays, &CureStep::apply(self.with(Outlook::Lost))),
        };
        Cause { cures, ..stray.cause() }.affecting_others(self.quorum != Quorum::Held && !stray.entry.is_learner)
    }

    fn can_apply_start(&self, kind: CauseKind) -> bool {
        // `apply` starts members only if it has no member to add or remove, and can observe all of them. It starts every
        // one that is down, so the repairs of the later causes would have to come first.
        let is_ready = |other: &MemberFault<'_>| {
            other.outlook == Outlook::Startable && (other.kind <= kind || other.repair.is_none())
        };
        // It also needs to see their data, and waits for the health of the others, which a broken link may rule out.
        let is_hidden = |member: &SurveyedMember<'_>| member.host().is_some_and(|host| host.vitals.is_data_hidden);
        self.strays.is_empty()
            && self.faults.iter().all(is_ready)
            && !self.survey.members.iter().any(is_hidden)
            && links::broken(self.survey).is_empty()
    }

    fn for_start(&self, kind: CauseKind, group: &[&MemberFault<'a>], members: &[MemberName]) -> Vec<Cure> {
        let them = names(members);
        let start = match kind {
            CauseKind::Unresponsive => Some(CureStep::on_hosts(
                HostAction::Restart,
                members,
                format!("restart {them}, unless the log shows progress"),
            )),
            _ if group[0].outlook == Outlook::Running => None,
            _ if self.only_recovery_helps() => None,
            CauseKind::BinaryUnfit | CauseKind::BinaryTooOld => Some(CureStep::apply([])),
            _ if self.can_apply_start(kind) => Some(CureStep::apply([])),
            _ => Some(CureStep::on_hosts(HostAction::Start, members, format!("start {them} by hand"))),
        };
        let mut cures = vec![Cure::of(repairs(group).chain(start))];
        if kind == CauseKind::DiskFull
            && self.survey.members.iter().all(|member| member.view.access() == MemberAccess::Host)
        {
            cures.push(Cure::move_data(members).when("to move the data to a larger disk"));
        }
        let replace = || CureStep::apply(members.iter().chain(self.with(Outlook::Lost)));
        match (kind, self.quorum) {
            (CauseKind::DiskFailing, Quorum::Held) => {
                cures.push(Cure::of([replace()]).when("if the errors have damaged its data"));
            }
            (CauseKind::DiskUnmounted, Quorum::Held) => {
                cures.push(Cure::of([replace()]).when("if that disk is lost"));
            }
            (CauseKind::Crashed | CauseKind::DiskFailing | CauseKind::DiskUnmounted, Quorum::Revivable) => {
                cures.push(self.recovery().when("if too few members can be started"));
            }
            (CauseKind::AddressChanged, _) => {
                let edit = |name| {
                    let text = format!("set the new `address` and `peer_url` of {name}");
                    CureStep::edit(SpecEdit::SetAddress, Some(name), &[], text)
                };
                let then = if self.quorum == Quorum::Held || members.len() == 1 {
                    CureStep::apply([])
                } else {
                    CureStep::recover([])
                };
                cures.push(Cure::of(members.iter().map(edit).chain([then])).when("to keep the new address"));
            }
            _ => {}
        }
        cures
    }

    fn replacement(&self, kind: CauseKind, group: &[&MemberFault<'a>]) -> Cure {
        let cure = Cure::of(repairs(group).chain([CureStep::apply(self.with(Outlook::Lost))]));
        let are_others_up = self.faults.iter().all(|it| matches!(it.outlook, Outlook::Lost | Outlook::New));
        match kind {
            _ if !are_others_up => cure.when("once the other members are up"),
            CauseKind::MemberMissing | CauseKind::ForeignData => cure.when("if the address in the spec is right"),
            CauseKind::Removed => cure.when("unless that was intended (then set state = \"absent\")"),
            CauseKind::DataMissing => cure.when(UNLESS_UNMOUNTED),
            _ => cure,
        }
    }

    /// The alternative to a replacement, for members that the cluster still counts.
    fn removal(&self, kind: CauseKind, members: &[MemberName]) -> Option<Cure> {
        let is_listed = |name: &MemberName| self.list.into_iter().flatten().any(|entry| entry.name == name.as_str());
        if self.quorum != Quorum::Held || !members.iter().all(is_listed) {
            return None;
        }
        let apply = CureStep::apply(self.with(Outlook::Lost).filter(|name| !members.contains(name)));
        let cure = Cure::of(members.iter().map(CureStep::set_absent).chain([apply]));
        let purpose = format!("to do without {}", names(members));
        Some(match kind {
            CauseKind::MemberMissing | CauseKind::ForeignData => {
                cure.when(format!("{purpose}, if the address in the spec is right"))
            }
            _ => cure.when(purpose),
        })
    }

    fn reach(&self, members: &[MemberName]) -> CureStep {
        // Hosts that fail together have much the same hints.
        let hints = self.survey.failure_hints_of(&members[..1]);
        let how = if hints.is_empty() { Fix::default() } else { fix!(" (", Fix::join(hints, "; "), ")") };
        let hosts = if members.len() == 1 { "host" } else { "hosts" };
        CureStep::on_hosts(HostAction::MakeReachable, members, fix!("make the {hosts} reachable", how))
    }

    fn for_hosts(&self, members: &[MemberName]) -> Vec<Cure> {
        let them = names(members);
        let hosts = if members.len() == 1 { "host" } else { "hosts" };
        let entry = |name: &MemberName| self.list?.iter().find(|entry| entry.name == name.as_str());
        let reach = Cure::of([self.reach(members)]).when("to lose nothing");
        if self.quorum == Quorum::Lost {
            return vec![reach, self.recovery()];
        }
        let new_address = |name: &MemberName| {
            CureStep::edit(SpecEdit::SetAddress, Some(name), &[], format!("set the address of a new host for {name}"))
        };
        let replace = CureStep::apply(members.iter().chain(self.with(Outlook::Lost)));
        let replace = Cure::of(members.iter().map(new_address).chain([replace]));
        if self.list.is_none() || members.iter().any(|name| entry(name).is_some()) {
            let later = if self.quorum == Quorum::Held { "" } else { " and the others are up" };
            let mut cures = vec![reach, replace.when(format!("if the {hosts} cannot come back{later}"))];
            cures.extend(self.removal(CauseKind::HostUnreachable, members));
            return cures;
        }
        // After a recovery, the old hosts have the old cluster's data.
        vec![
            replace.when(format!("to add {them} to the cluster")),
            Cure::of(members.iter().map(CureStep::set_absent)).when(format!("to do without {them}")),
        ]
    }

    fn recovery_unless(&self, unless: &str) -> Cure {
        let cure = self.recovery();
        let condition = match &cure.when {
            Some(lost) => format!("{lost}, and {unless}"),
            None => unless.to_owned(),
        };
        cure.when(condition)
    }

    /// Data that seems lost may be on a disk that is not mounted, and a recovery would then lose writes for nothing.
    fn recovery_unless_unmounted(&self) -> Cure {
        let cure = self.recovery();
        let condition = match &cure.when {
            Some(lost) => format!("{UNLESS_UNMOUNTED}, {lost}"),
            None => UNLESS_UNMOUNTED.to_owned(),
        };
        cure.when(condition)
    }

    /// The cure for a lost quorum.
    fn recovery(&self) -> Cure {
        let undeclared =
            self.strays.iter().filter(|stray| stray.has_started()).filter_map(|stray| stray.label.as_ref());
        let lost: Vec<&MemberName> = self.with(Outlook::Unknown).chain(undeclared).collect();
        let cure = if !self.can_recover {
            self.restore.clone()
        } else {
            let stops = self.faults.iter().filter(|fault| fault.outlook == Outlook::Lost).collect::<Vec<_>>();
            let revision = self.survey.serving_voters().filter_map(|(_, etcd)| etcd.revision).max();
            let which =
                revision.map_or_else(|| "The last writes".to_owned(), |it| format!("Writes after revision {it}"));
            Cure::of(repairs(&stops).chain([CureStep::recover(lost.iter().copied())]))
                .risk(format!("That recovers the cluster from the newest intact log. {which} may be lost."))
        };
        match lost.len() {
            0 => cure,
            1 => cure.when(format!("if {} is lost for good", names(lost))),
            _ => cure.when(format!("if {} are lost for good", names(lost))),
        }
    }

    /// All members run, and nothing else explains why they have no leader.
    fn without_leader(&self) -> Option<Cause> {
        let has_leader = self.survey.serving_voters().any(|(_, etcd)| etcd.leader.is_some());
        let may_serve_unseen = self.survey.members.iter().any(SurveyedMember::is_running_unseen);
        // Without any answer, only members that are seen to fail show that there is no leader.
        let is_seen_failing = !self.faults.is_empty() && !may_serve_unseen;
        let is_known = self.survey.any_serving() || is_seen_failing;
        if has_leader || !is_known {
            return None;
        }
        let members: Vec<MemberName> = self.survivors.iter().copied().cloned().collect();
        let text = "check that the members reach each other at their peer URLs, and accept each other's certificates";
        let network = Cure::of([CureStep::on_hosts(HostAction::RepairNetwork, &members, text)]);
        let evidence = self.faults.iter().filter_map(|it| Some(format!("{}: {}", it.member, it.evidence.as_ref()?)));
        let logged = self.survey.members.iter().filter(|member| member.etcd().is_some()).filter_map(|member| {
            let (_, message) = member.host()?.vitals.log.as_ref()?.stall.as_ref()?;
            Some(format!("{}: it logs: {message}", member.view.name))
        });
        let mut cause = Cause::new(CauseKind::NoLeader, members).evidence(logged).evidence(evidence).cure(network);
        if self.list.is_none() {
            cause =
                cause.cure(self.recovery().when("if the cluster has other voters, and they are gone or never started"));
        }
        Some(cause.affecting_others(true))
    }
}

/// Returns a step for each distinct repair.
fn repairs(group: &[&MemberFault<'_>]) -> impl Iterator<Item = CureStep> + use<> {
    let mut distinct: Vec<(&Repair, Vec<&MemberName>)> = Vec::new();
    for fault in group {
        let Some(repair) = &fault.repair else { continue };
        match distinct.iter_mut().find(|(other, _)| *other == repair) {
            Some((_, members)) => members.push(fault.member),
            None => distinct.push((repair, vec![fault.member])),
        }
    }
    let steps: Vec<CureStep> = distinct.iter().map(|(repair, members)| repair.step(members)).collect();
    steps.into_iter()
}

/// The cures for members that have their data, but have lost another part. None of them touches the data.
fn missing_part_cures(input: &DiagnosisInput<'_>, survey: &Survey<'_>, members: &[MemberName]) -> Vec<Cure> {
    let mut parts: Vec<&MissingPart> = Vec::new();
    for member in members.iter().filter_map(|name| survey.member(name)) {
        for part in missing_parts::of(input.inventory, survey, member) {
            if !parts.contains(&part) {
                parts.push(part);
            }
        }
    }
    // The members of one cause either all run or are all down. `apply` leaves the files of a running one alone.
    let are_running = members.iter().filter_map(|name| survey.member(name)).any(|member| member.has_process());
    let start = match are_running {
        true => CureStep::on_hosts(HostAction::Restart, members, format!("restart {}, one at a time", names(members))),
        false => CureStep::apply([]),
    };
    let from_backup = Cure::of([CureStep::command(quorate!("restore", "-missing-files")), start.clone()]);
    let has_backup = input.inventory.identity.as_ref().is_some_and(|found| found.own_backups().next().is_some());
    let (derived, others): (Vec<_>, Vec<_>) =
        parts.into_iter().partition(|part| can_be_derived(input.cluster, survey, part));
    if others.is_empty() && are_running {
        return vec![from_backup];
    }
    if others.is_empty() {
        let is_copied = !input.cluster.runtime.is_managed() && derived.iter().any(|part| part.has_options());
        let mut cures = vec![Cure::of([CureStep::apply([])])];
        if is_copied && has_backup {
            cures.push(from_backup.when("to use its own files from the backup, and not copies of another member's"));
        }
        return cures;
    }
    let lacks_tls_file = others.iter().any(|part| matches!(part, MissingPart::TlsFile { .. }));
    let action = if lacks_tls_file { HostAction::FixCertificates } else { HostAction::FixOptions };
    let text = format!("on {}, install {} again", names(members), listed(others.iter().map(ToString::to_string)));
    let by_hand = Cure::of([CureStep::on_hosts(action, members, text), start]);
    if has_backup && (!lacks_tls_file || input.cluster.backup.include_keys) {
        vec![from_backup, by_hand.when("if the backup lacks them")]
    } else {
        vec![by_hand]
    }
}
