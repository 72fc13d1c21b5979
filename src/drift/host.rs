//! Records the checks of each member: those of its health, and whether it matches the spec and would survive a restart.

use super::manual::ManualChanges;
use super::restart::unless_untried;
use crate::diff::{Aspect, Diff, UrlChange};
use crate::drift::judge::Judge;
use crate::drift::memory::format_duration;
use crate::drift::{CertificateEnd, Check, Input, runtimes};
use crate::facts::inventory::CertificateFacts;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::health::certificates::{at_next_start, describe, readable, valid};
use crate::health::cluster::is_without_data;
use crate::health::member::{self, NOT_RUNNING, facts, host};
use crate::health::{Judged, NotMade, one};
use crate::plan::preconditions::checks::options::fatal_at_next_start;
use crate::units::{Problem, Sha256, Version};

pub(super) const STARTED_BY_WRAPPER: &str =
    "its unit does not start etcd directly, so the options of the next start are unknown";
pub fn check(input: &Input<'_>, survey: &Survey<'_>, member: &SurveyedMember<'_>, diff: &Diff, judge: &mut Judge) {
    let compared = |aspect| diff.judged(aspect, Some(&member.view.name));
    let mut record = |check, judged| judge.record(check, Some(member.view), judged);
    let unless_empty_cluster =
        |judged| if is_without_data(survey) { Err(NotMade::not_applicable("no member has any data")) } else { judged };
    let manual = ManualChanges::find(input, survey, member);
    for check in Check::ALL {
        let judged = match check {
            Check::MemberFound => Some(unless_empty_cluster(member::found(input.cluster, member))),
            Check::MemberHasData => Some(unless_empty_cluster(member::has_data(member))),
            Check::MemberRunning => Some(unless_empty_cluster(member::running(member))),
            Check::PeerUrlsUnchanged => Some(manual.peer_urls.clone()),
            _ => check.definition().judge_member(survey, member, input.knowledge),
        };
        if let Some(judged) = judged {
            record(check, judged);
        }
    }
    record(Check::VersionAsDeclared, compared(Aspect::Version));
    record(Check::BinaryOnDisk, binary_too_old(input, survey, member).unwrap_or_else(|| binary_on_disk(member)));
    record(Check::BinaryOfRelease, binary_of_release(input, survey, member, &manual));
    for (check, judged) in runtimes::checks(input, member, &manual) {
        record(check, judged);
    }
    record(Check::SettingsAsDeclared, compared(Aspect::Options));
    record(Check::OptionsUnchanged, manual.options);
    if let Some(modes) = manual.modes {
        record(Check::ModesAsCreated, modes);
    }
    record(Check::DataDirAsDeclared, compared(Aspect::DataDir));
    record(Check::NextStart, next_start(input, member));
    record(
        Check::CertificateReadable,
        unless_untried(Check::CertificateReadable, member, certificates(member, readable)),
    );
    record(Check::CertificateValid, certificates(member, valid));
    // It needs the same files, so it is unknown or does not apply in the same cases.
    let at_next_start = certificates(member, |_| None).and(one(at_next_start(survey, member)));
    record(Check::CaAtNextStart, unless_untried(Check::CaAtNextStart, member, at_next_start));
    record(Check::CertificateLasts, certificates(member, |certificate| expires_soon(input, certificate)));
}

/// Returns the expiry times of all members' certificates.
pub fn certificate_expiries(survey: &Survey<'_>) -> Vec<CertificateEnd> {
    let expiries_of = |member: &SurveyedMember<'_>| {
        let quorate_certificate = member.host().and_then(|host| host.client_certificate.as_ref());
        let known = member.facts().into_iter().flat_map(|facts| &facts.certificates).chain(quorate_certificate);
        let generated = member.host().into_iter().flat_map(|host| &host.vitals.generated_certificates);
        known
            .chain(generated)
            .filter_map(|certificate| {
                Some(CertificateEnd {
                    member: member.view.name.clone(),
                    option: certificate.option.clone(),
                    path: certificate.path.clone(),
                    not_after: certificate.validity?.not_after,
                })
            })
            .collect::<Vec<_>>()
    };
    survey.members.iter().flat_map(expiries_of).collect()
}

/// Detects a member that is down and whose binary is too old to start in its cluster.
fn binary_too_old(input: &Input<'_>, survey: &Survey<'_>, member: &SurveyedMember<'_>) -> Option<Judged> {
    let cluster = crate::plan::preconditions::checks::safe_start::too_old_for(member, survey, input.knowledge)?;
    let binary = &member.facts()?.binary;
    let found = format!("the file is {}, which cannot start in a {cluster} cluster", binary.version.as_ref()?);
    Some(one(Some(Problem::new(format!("{} is a {cluster} release", binary.path), found))))
}

/// Checks that a restart would start the same binary that is running.
fn binary_on_disk(member: &SurveyedMember<'_>) -> Judged {
    let binary = &facts(member)?.binary;
    let Some(process) = member.own_process() else { return Err(NotMade::not_applicable(NOT_RUNNING)) };
    if binary.path.is_empty() {
        return Err(NotMade::unknown("quorate's account is not allowed to see which binary the process runs"));
    }
    if binary.unseen {
        return Err(NotMade::unknown(format!(
            "quorate's account is not allowed to read the directory of {}",
            binary.path
        )));
    }
    let runs = match (member.etcd(), process.exe_sha256) {
        (Some(etcd), Some(digest)) => format!("{}, sha256 {}", etcd.server_version, digest.short()),
        (Some(etcd), None) => etcd.server_version.to_string(),
        (None, digest) => {
            digest.map_or_else(|| "version unknown".to_owned(), |digest| format!("sha256 {}", digest.short()))
        }
    };
    if let Some(container) = &facts(member)?.container {
        let declared = format!("{} names the running image ({runs})", binary.path);
        let found = Problem::new(declared, format!("it names {}", container.image));
        return one((binary.sha256 != process.exe_sha256).then_some(found));
    }
    let declared = format!("{} is the running binary ({runs})", binary.path);
    if binary.size.is_none() {
        let copy = format!(
            "while the member is still running, run this on its host: cp /proc/{}/exe {}, then restore the file's \
             owner",
            process.pid, binary.path
        );
        return one(Some(Problem::new(declared, "the file does not exist").fix(copy)));
    }
    let (Some(file), Some(running)) = (binary.sha256, process.exe_sha256) else {
        return Err(NotMade::unknown("cannot compute the digest of the file or of the running binary"));
    };
    let version = binary.version.as_ref().map_or_else(|| "of unknown version".to_owned(), Version::to_string);
    one((file != running).then(|| Problem::new(declared, format!("the file is {version}, sha256 {}", file.short()))))
}

/// Compares a binary with the release only if it reports the declared version. Another version has its own finding.
fn binary_of_release(
    input: &Input<'_>,
    survey: &Survey<'_>,
    member: &SurveyedMember<'_>,
    manual: &ManualChanges,
) -> Judged {
    let host = host(member)?;
    let facts = facts(member)?;
    let declared = &input.cluster.version;
    let pin = input.releases.iter().find(|pin| pin.version == *declared && pin.arch == host.arch);
    let staged = if manual.reverts.running_binary { host.staged.get(declared).copied() } else { None };
    let Some(release) = pin.and_then(|pin| Some(pin.binaries.get("etcd")?.sha256)).or(staged) else {
        let known = manual.binary.clone();
        let changed = known.clone().filter(|found| !found.is_empty());
        return changed.or(compare_binary_with_peers(survey, member)).or(known).ok_or_else(|| {
            let arch = &host.arch;
            NotMade::unknown(format!(
                "etcd {declared} for linux-{arch} is not cached, and a drift check does not fetch releases"
            ))
        });
    };
    let running = member.own_process().and_then(|process| process.exe_sha256);
    let running = if member.etcd().is_some_and(|etcd| etcd.server_version == *declared) { running } else { None };
    let file = if facts.binary.version.as_ref() == Some(declared) { facts.binary.sha256 } else { None };
    if running.is_none() && file.is_none() {
        return Err(NotMade::not_applicable(format!("neither the running binary nor the file on disk is {declared}")));
    }
    let mismatches = [("the process runs", running), ("the file has", file)];
    let mismatches: Vec<String> = mismatches
        .into_iter()
        .filter_map(|(what, digest)| Some((what, digest?)))
        .filter(|(_, digest)| *digest != release)
        .map(|(what, digest)| format!("{what} sha256 {}", digest.short()))
        .collect();
    one((!mismatches.is_empty()).then(|| {
        Problem::new(
            format!("etcd {declared}, sha256 {}", release.short()),
            format!("{}: {}", facts.binary.path, mismatches.join(", ")),
        )
    }))
}

/// Compares a member's binary with those of the other members when the release is not cached. One version should have
/// the same digest on all hosts of one architecture. Returns `None` if nothing differs, which proves nothing.
fn compare_binary_with_peers(survey: &Survey<'_>, member: &SurveyedMember<'_>) -> Option<Vec<Problem>> {
    let runs = |one: &SurveyedMember<'_>| Some((host(one).ok()?.arch.clone(), one.etcd()?.server_version.clone()));
    let digest = |one: &SurveyedMember<'_>| one.own_process()?.exe_sha256;
    let kind = runs(member);
    let own = digest(member)?;
    let same_kind = survey.members.iter().filter(|one| runs(one) == kind);
    let digests: Vec<Sha256> = same_kind.filter_map(digest).collect();
    let count = |wanted: &Sha256| digests.iter().filter(|digest| *digest == wanted).count();
    // In a tie, the member that comes first in the spec wins.
    let most_common = digests.iter().rev().max_by_key(|digest| count(digest));
    let most_common = most_common.filter(|most_common| **most_common != own)?;
    let version = member.etcd().map(|etcd| etcd.server_version.to_string()).unwrap_or_default();
    let declared = format!("etcd {version} as on the other members, sha256 {}", most_common.short());
    Some(vec![Problem::new(declared, format!("the process runs sha256 {}", own.short()))])
}

fn next_start(input: &Input<'_>, member: &SurveyedMember<'_>) -> Judged {
    let facts = facts(member)?;
    if !fatal_at_next_start(input.cluster, member, input.knowledge).is_empty() {
        return Err(NotMade::not_applicable("the member would not start with its new configuration"));
    }
    if facts.started_by_other {
        return Err(NotMade::not_applicable(STARTED_BY_WRAPPER));
    }
    if let Some(open) = &facts.restart.open_elsewhere {
        let found = format!("it writes to {open}, but its config file sets data-dir to {}", facts.data_dir.path);
        return one(Some(Problem::new("a restart keeps the member's running configuration", found)));
    }
    let Some((adds, drops)) = facts.changes_at_next_start() else { return Ok(Vec::new()) };
    let found = format!("its configuration differs from the running one: a restart adds {adds} and drops {drops}");
    one(Some(Problem::new("a restart keeps the member's running configuration", found)))
}

fn certificates(member: &SurveyedMember<'_>, judge: impl Fn(&CertificateFacts) -> Option<Problem>) -> Judged {
    let quorate_certificate = host(member)?.client_certificate.iter();
    let certificates = facts(member)?.certificates.iter().chain(quorate_certificate);
    Ok(certificates.filter_map(|one| Some(judge(one)?.about(&one.option))).collect())
}

/// Checks that a certificate does not expire soon. In a file with several CAs, the first may have expired while another
/// is valid, which is not a finding.
fn expires_soon(input: &Input<'_>, certificate: &CertificateFacts) -> Option<Problem> {
    let min_validity = input.policy.certificates;
    if !certificate.valid_now {
        return None;
    }
    let end = certificate.validity?.not_after;
    let now = input.inventory.time_on_hosts(input.now);
    let left = end.since(now);
    (end >= now && left <= min_validity.duration()).then(|| {
        let found = format!("{} expires at {end}, in {}", describe(certificate), format_duration(left));
        Problem::new(format!("certificates are valid for more than {min_validity}"), found)
    })
}

/// Records whether a member's URLs match the spec, the member list and the other members.
pub fn check_urls(member: &SurveyedMember<'_>, diff: &Diff, judge: &mut Judge) {
    let compared = |aspect| diff.judged(aspect, Some(&member.view.name));
    judge.record(Check::PeerUrlListed, Some(member.view), compared(Aspect::ListedUrls));
    let problems = |aspect| compared(aspect).unwrap_or_default();
    // The values of a later change depend on the earlier ones.
    let mut changes = UrlChange::ALL.into_iter().map(|change| problems(Aspect::Urls(change)));
    let mut found = changes.find(|found| !found.is_empty()).unwrap_or_default();
    found.extend([Aspect::FixedUrls, Aspect::TlsAgreement, Aspect::UnusedAddress].into_iter().flat_map(problems));
    let judged = if found.is_empty() { compared(Aspect::FixedUrls) } else { Ok(found) };
    judge.record(Check::UrlsAsDeclared, Some(member.view), judged);
}
