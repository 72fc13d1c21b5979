//! Causes between members that run: expired certificates, broken links, and repeated elections.

use std::time::Duration;

use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::{Cause, CauseKind, Cure, HostAction, Input, SpecEdit, Step, names};
use crate::facts::inventory::{CertificateFacts, Metrics};
use crate::plan::links;
use crate::plan::survey::Survey;
use crate::units::{MemberName, Span};

/// etcd's own alert fires at this many leader changes in [`ELECTION_WINDOW`].
pub(crate) const ELECTIONS_IN_WINDOW: u64 = 4;
const ELECTION_WINDOW: Duration = Duration::from_secs(15 * 60);
/// A rolling restart of five members causes fewer.
const MIN_ELECTIONS: u64 = 6;
/// A leader that waits this long for its disk misses five heartbeats at the default interval.
const STALL: Duration = Duration::from_millis(500);

pub(super) fn expired_certificates(input: &Input<'_>, survey: &Survey<'_>) -> Option<Cause> {
    let has_expired = |it: &&CertificateFacts| {
        let is_past = OffsetDateTime::parse(&it.not_after, &Rfc3339).is_ok_and(|end| end < input.now);
        !it.valid_now && is_past && it.option.ends_with("cert-file")
    };
    let expired = survey.members.iter().filter_map(|member| {
        let certificate = member.facts()?.certificates.iter().find(has_expired)?;
        let name = &member.view.name;
        Some((name.clone(), format!("{name}: {} expired at {}", certificate.path, certificate.not_after)))
    });
    let (members, evidence): (Vec<_>, Vec<_>) = expired.unzip();
    if members.is_empty() {
        return None;
    }
    let by_hand = Step::on_hosts(HostAction::FixCertificates, &members, "renew them the way they were issued");
    let cause = Cause::new(CauseKind::CertificateExpired, members).evidence(evidence).affecting_others(true);
    if input.cluster.certificates.is_some() {
        return Some(cause.cure(Cure::of([Step::apply([])])));
    }
    let block = Step::edit(
        SpecEdit::AddCertificates,
        None,
        &[],
        "add a `certificates` block with the CA and its key".to_owned(),
    );
    Some(cause.cure(Cure::of([block, Step::apply([])])).cure(Cure::of([by_hand]).when("without the CA's key")))
}

/// Returns a cause for each member with several broken links, and for each other link.
pub(super) fn broken_links(survey: &Survey<'_>) -> Vec<Cause> {
    let mut links = links::broken(survey);
    let peer_url = |name: &MemberName| {
        let member = survey.member(name)?;
        Some(format!("{name} at {}", member.entry_in(&member.etcd()?.members)?.peer_urls.join(", ")))
    };
    let mut causes = Vec::new();
    for culprit in links::at_fault(links.clone()) {
        let own: Vec<_> = links.extract_if(.., |link| link.contains(&culprit)).collect();
        let mut ends: Vec<MemberName> = own.iter().flatten().copied().cloned().collect();
        ends.sort();
        ends.dedup();
        let text = format!("check the routes, firewalls and peer certificates between {}", names(&ends));
        let cure = Cure::of([Step::on_hosts(HostAction::RepairNetwork, &ends, text)]);
        let urls: Vec<String> = ends.iter().filter_map(peer_url).collect();
        let evidence = format!("etcd_network_active_peers is 0 at both ends: {}", urls.join("; "));
        let members = if own.len() == 1 { ends } else { vec![culprit.clone()] };
        causes.push(Cause::new(CauseKind::LinkBroken, members).evidence([evidence]).cure(cure).affecting_others(true));
    }
    causes
}

/// Returns the leader changes of a process and its age, if they are too many for that time.
pub(crate) fn frequent_elections(metrics: &Metrics, now: OffsetDateTime) -> Option<(u64, Span)> {
    let changes = metrics.leader_changes.saturating_sub(1);
    let age = u64::try_from(now.unix_timestamp()).ok()?.saturating_sub(metrics.started_at?);
    let is_frequent = changes.saturating_mul(ELECTION_WINDOW.as_secs()) >= ELECTIONS_IN_WINDOW.saturating_mul(age);
    (changes >= MIN_ELECTIONS && is_frequent).then_some((changes, Span::from_secs(age)))
}

/// Every voter must have seen the elections, so a repair that restarts one also ends the report.
pub(crate) fn repeated_elections(survey: &Survey<'_>, now: OffsetDateTime) -> Option<Cause> {
    let voters = survey.serving_voters().map(|(view, etcd)| Some((&view.name, &**etcd.metrics.as_ref()?)));
    let voters: Vec<(&MemberName, &Metrics)> = voters.collect::<Option<_>>()?;
    let counts: Vec<_> = voters.iter().map(|(_, metrics)| frequent_elections(metrics, now)).collect::<Option<_>>()?;
    let (changes, age) = counts.into_iter().max()?;
    let doctor = Cure::of([Step::command(&["doctor", "-for=1m"])]).when("to measure the disks and links");
    let evidence = format!("there were {changes} leader changes in {age}");
    let Some((culprit, why)) = slow_member(&voters) else {
        return Some(Cause::new(CauseKind::RepeatedElections, Vec::new()).evidence([evidence]).cure(doctor));
    };
    let text = format!("give {culprit} a faster disk or more CPU, or move other load off its host");
    let cure = Cure::of([Step::on_hosts(HostAction::SpeedUp, [culprit], text)]);
    Some(
        Cause::new(CauseKind::RepeatedElections, vec![culprit.clone()])
            .evidence([evidence, why])
            .cure(cure)
            .cure(doctor),
    )
}

/// Blames a member by what only it can cause: its own disk stalls, or heartbeats that it sent late as the leader. The
/// members that time out and start elections are its victims.
pub(crate) fn slow_member<'a>(members: &[(&'a MemberName, &Metrics)]) -> Option<(&'a MemberName, String)> {
    let outlier = |count: &dyn Fn(&Metrics) -> u64| {
        let mut counts: Vec<(u64, &MemberName)> = members.iter().map(|(name, it)| (count(it), *name)).collect();
        counts.sort();
        let (most, name) = counts.pop()?;
        (most > counts.last().map_or(0, |(next, _)| next.saturating_mul(3))).then_some((name, most))
    };
    if let Some((name, stalls)) = outlier(&|metrics| metrics.wal_fsync.count_above(STALL)) {
        return Some((name, format!("{name}: {stalls} WAL syncs took more than {}", Span::from(STALL))));
    }
    let (name, late) = outlier(&|metrics| metrics.late_heartbeats)?;
    Some((name, format!("{name}: it sent {late} heartbeats late as the leader")))
}
