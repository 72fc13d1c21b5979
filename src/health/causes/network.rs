//! Causes between members: certificates, changed addresses, broken links, and repeated elections.

use std::collections::BTreeSet;

use super::{Cause, CauseKind, Cure, CureStep, DiagnosisInput, HostAction, SpecEdit, names};
use crate::erased::Order as _;
use crate::facts::inventory::Validity;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::health::address::Locator;
use crate::health::certificates::{self, Mismatch};
use crate::health::{elections, links};
use crate::knowledge::Crash;
use crate::units::{MemberName, Timestamp, quorate};

pub(super) fn expired_certificates(input: &DiagnosisInput<'_>, survey: &Survey<'_>) -> Option<Cause> {
    let now = input.inventory.time_on_hosts(input.now);
    let expired = |validity: Validity| (validity.not_after < now).then(|| format!("expired at {}", validity.not_after));
    invalid_certificates(input, survey, CauseKind::CertificateExpired, expired)
}

pub(super) fn premature_certificates(input: &DiagnosisInput<'_>, survey: &Survey<'_>) -> Option<Cause> {
    let now = input.inventory.time_on_hosts(input.now);
    let premature = |validity: Validity| {
        (now < validity.not_before).then(|| format!("is not valid before {}", validity.not_before))
    };
    invalid_certificates(input, survey, CauseKind::CertificateNotYetValid, premature)
}

/// A certificate that only its own host rejects is left out, because the clock of that host is at fault.
fn invalid_certificates(
    input: &DiagnosisInput<'_>,
    survey: &Survey<'_>,
    kind: CauseKind,
    describe_fault: impl Fn(Validity) -> Option<String>,
) -> Option<Cause> {
    let invalid = survey.members.iter().filter_map(|member| {
        let name = &member.view.name;
        let mut rejected =
            member.facts()?.certificates.iter().filter(|it| !it.valid_now && it.option.ends_with("cert-file"));
        rejected.find_map(|it| Some((name.clone(), format!("{name}: {} {}", it.path, describe_fault(it.validity?)?))))
    });
    let (members, evidence): (Vec<_>, Vec<_>) = invalid.unzip();
    if members.is_empty() {
        return None;
    }
    let by_hand =
        CureStep::on_hosts(HostAction::FixCertificates, &members, "renew those files the way they were issued");
    let cause = Cause::new(kind, members).evidence(evidence).affecting_others(true);
    if input.cluster.certificates.is_some() {
        return Some(cause.cure(Cure::of([CureStep::apply([])])));
    }
    let block = CureStep::edit(
        SpecEdit::AddCertificates,
        None,
        &[],
        "add a `certificates` block with the CA and its key".to_owned(),
    );
    Some(cause.cure(Cure::of([block, CureStep::apply([])])).cure(Cure::of([by_hand]).when("without the CA's key")))
}

/// Every host has a new CA and certificates from it, but some processes still trust the previous one. They live on the connections
/// that they have, so one that restarted alone would be cut off.
pub(super) fn replaced_ca(survey: &Survey<'_>) -> Option<Cause> {
    let mut involved = BTreeSet::new();
    let mut outdated = BTreeSet::new();
    for member in &survey.members {
        for peer in member.host()?.vitals.rejected_by.iter().filter_map(|name| survey.member(name)) {
            if !peer.host()?.vitals.has_loaded_peer_authorities {
                involved.extend([&member.view.name, &peer.view.name]);
                outdated.insert(&peer.view.name);
            }
        }
    }
    if outdated.is_empty() || !certificates::files_agree(survey) {
        return None;
    }
    let hosts = names(outdated.iter().copied());
    let together = if outdated.len() > 1 { " at the same time" } else { "" };
    let text = format!("restart etcd on {hosts}{together}");
    let restart = CureStep::on_hosts(HostAction::Restart, outdated.iter().copied(), text);
    let risk = "Writes pause until a quorum is back. If the clients' CA was replaced too, they need new certificates.";
    let text = "put the previous CA and certificates back, restart any member that has started since, and rotate the CA in steps";
    let revert = CureStep::on_hosts(HostAction::FixCertificates, involved.iter().copied(), text);
    let cause = Cause::new(CauseKind::CaNotLoaded, involved.into_iter().cloned().collect())
        .evidence([format!("the CA that {hosts} loaded at the start has not issued the peer certificates on disk")])
        .cure(Cure::of([restart]).when("to use the new CA").risk(risk))
        .cure(Cure::of([revert]).when("if clients must not be interrupted"));
    Some(cause.affecting_others(true))
}

/// Finds the members that are out of touch with their peers, and whose files show why.
pub(super) fn mismatched_certificates(survey: &Survey<'_>) -> Option<Cause> {
    let broken = links::broken(survey);
    let is_out_of_touch = |member: &&SurveyedMember<'_>| match member.etcd() {
        Some(etcd) => etcd.leader.is_none() || broken.iter().flatten().any(|name| **name == member.view.name),
        None if member.has_process() => member.view.failure.kind.is_unresponsive() || !survey.any_serving(),
        None => member.host().is_some_and(|host| host.crash == Some(Crash::StartTimedOut)),
    };
    let mut members = Vec::new();
    let mut evidence = Vec::new();
    let mut steps = Vec::new();
    for member in survey.members.iter().filter(is_out_of_touch) {
        let Some(mismatch) = certificates::mismatch(survey, member) else { continue };
        let name = &member.view.name;
        let (observed, repair) = describe_mismatch(&mismatch);
        members.push(name.clone());
        evidence.push(format!("{name}: {observed}"));
        steps.push(CureStep::on_hosts(HostAction::FixCertificates, [name], format!("on {name}, {repair}")));
    }
    members.first()?;
    Some(
        Cause::new(CauseKind::CertificateMismatch, members)
            .evidence(evidence)
            .cure(Cure::of(steps))
            .affecting_others(true),
    )
}

/// Returns what was observed, and the repair.
fn describe_mismatch(mismatch: &Mismatch<'_>) -> (String, String) {
    match mismatch {
        Mismatch::WrongHost { certificate, host } => {
            let covered: Vec<&str> =
                certificate.ip_addresses.iter().chain(&certificate.dns_names).map(String::as_str).collect();
            (
                format!("{} is for {}, but its peer URL has {host}", certificate.path, covered.join(", ")),
                format!("replace {} and its key with a certificate for {host}", certificate.path),
            )
        }
        Mismatch::Untrusted { certificate, by, ca_file } => (
            format!("no CA in {} on {by} has issued {}", ca_file.path, certificate.path),
            format!("replace {} and its key with a certificate from a CA that the others trust", certificate.path),
        ),
        Mismatch::TrustsNoPeer { ca_file } => (
            format!("no CA in {} has issued the certificates of its peers", ca_file.path),
            format!("add the CA of the other members to {}, and restart etcd", ca_file.path),
        ),
    }
}

/// Finds the members whose peer connections hang, because their source address was removed while they ran.
pub(super) fn removed_source_addresses(survey: &Survey<'_>) -> Option<Cause> {
    let affected = survey.members.iter().filter_map(|member| {
        let name = &member.view.name;
        let sources = &member.host()?.vitals.stale_sources;
        (!sources.is_empty())
            .then(|| (name.clone(), format!("{name} has peer connections from {}", sources.join(", "))))
    });
    let (members, evidence): (Vec<_>, Vec<_>) = affected.unzip();
    if members.is_empty() {
        return None;
    }
    let text = format!("restart etcd on {}, so that it connects from the new address", names(&members));
    let cure = Cure::of([CureStep::on_hosts(HostAction::Restart, &members, text)]);
    Some(Cause::new(CauseKind::SourceAddressRemoved, members).evidence(evidence).cure(cure).affecting_others(true))
}

/// Returns a cause for each member with several broken links, and for each other link.
pub(super) fn broken_links(survey: &Survey<'_>) -> Vec<Cause> {
    let mut links = links::broken_with_silent(survey);
    let mut causes = Vec::new();
    for culprit in links::at_fault(links.clone()) {
        let own: Vec<_> = links.extract_if(.., |link| link.contains(&culprit)).collect();
        let mut ends: Vec<MemberName> = own.iter().flatten().copied().cloned().collect();
        ends.order();
        ends.dedup();
        let is_deaf =
            |name: &&MemberName| survey.member(name).is_some_and(|member| links::listens_only_locally(survey, member));
        if let Some(name) = ends.iter().find(is_deaf) {
            causes.push(local_listener(name));
            continue;
        }
        let text = if own.iter().all(|link| links::has_unresolved_name(survey, *link)) {
            format!("make those names resolve on {}, in DNS or /etc/hosts", names(&ends))
        } else {
            format!("check the routes, firewalls and peer certificates between {}", names(&ends))
        };
        let cure = Cure::of([CureStep::on_hosts(HostAction::RepairNetwork, &ends, text)]);
        let evidence = own.iter().flat_map(|link| links::evidence(survey, *link));
        let members = if own.len() == 1 { ends } else { vec![culprit.clone()] };
        causes.push(Cause::new(CauseKind::LinkBroken, members).evidence(evidence).cure(cure).affecting_others(true));
    }
    causes
}

fn local_listener(name: &MemberName) -> Cause {
    let text = format!("on {name}, make sure that listen-peer-urls has the host's address, and restart etcd");
    Cause::new(CauseKind::LinkBroken, vec![name.clone()])
        .evidence([format!("the process of {name} listens for peers only on localhost")])
        .cure(Cure::of([CureStep::on_hosts(HostAction::FixOptions, [name], text)]))
        .affecting_others(true)
}

pub(super) fn repeated_elections(survey: &Survey<'_>, now: Timestamp) -> Option<Cause> {
    let evidence = elections::leader_stable(survey, now).ok()?.pop()?.observed;
    let doctor = Cure::of([CureStep::command(quorate!("doctor", "-for=1m"))]).when("to measure the disks and links");
    let Some(elections::SlowMember { name: culprit, evidence: why }) =
        elections::slow_member(&elections::voters_metrics(survey).ok()?)
    else {
        return Some(Cause::new(CauseKind::RepeatedElections, Vec::new()).evidence([evidence]).cure(doctor));
    };
    let text = format!("give {culprit} a faster disk or more CPU, or move other load off its host");
    let cure = Cure::of([CureStep::on_hosts(HostAction::SpeedUp, [culprit], text)]);
    Some(
        Cause::new(CauseKind::RepeatedElections, vec![culprit.clone()])
            .evidence([evidence, why])
            .cure(cure)
            .cure(doctor),
    )
}

/// Finds members whose declared address differs from the member list.
pub(super) fn moved_members(input: &DiagnosisInput<'_>, survey: &Survey<'_>) -> Option<Cause> {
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
                "That recovers the cluster at the new addresses from the newest log. The last writes may be lost.";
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
