//! Checks of each member on its host: whether it is running, matches the spec, and would survive a restart.

use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use crate::drift::cluster::{agreed_list, is_without_data};
use crate::drift::judge::{FindingText, Judge, Judged, one};
use crate::drift::memory::format_duration;
use crate::drift::status::quota;
use crate::drift::{CertificateEnd, Check, Input, RunOutcome, baseline, runtimes};
use crate::facts::inventory::{
    CertificateFacts, EtcdFacts, EtcdProcess, FailureKind, HostFacts, MemberFacts, NO_HOST_ACCESS, UNKNOWN_FILE_SYSTEM,
};
use crate::plan::survey::{MemberState, Survey, SurveyedMember};
use crate::plan::{DISK_HEADROOM, QUOTA_SHARE_PERCENT, query_failure_hint};
use crate::settings::{is_as_declared, live};
use crate::spec::model::SettingsPolicy;
use crate::units::{Bytes, Sha256, Version};

pub fn check(input: &Input<'_>, survey: &Survey<'_>, member: &SurveyedMember<'_>, judge: &mut Judge) {
    let mut record = |check, judged| judge.record(check, Some(member.view), judged);
    record(Check::HostReachable, host_reachable(member));
    let unless_empty_cluster =
        |judged| if is_without_data(survey) { Err("no member has any data".to_owned()) } else { judged };
    record(Check::MemberFound, unless_empty_cluster(found(member)));
    record(Check::MemberHasData, unless_empty_cluster(has_data(member)));
    record(Check::MemberRunning, unless_empty_cluster(running(member)));
    record(Check::MemberAnswers, disconnected(survey, member).map_or_else(|| responds(member), |text| one(Some(text))));
    record(Check::MemberAsked, queried(member));
    record(Check::LetIn, authorized(member));
    record(Check::MembersHealthy, healthy(member));
    record(Check::MemberNamed, named(survey, member));
    record(Check::MemberListed, listed(survey, member));
    record(
        Check::PeerUrlsUnchanged,
        require_usable_baseline(input).and_then(|()| baseline::check_peer_urls(input, member)),
    );
    record(Check::QuotaRoom, quota_headroom(input, member));
    record(Check::Fragmentation, fragmentation(member));
    record(Check::DiskData, disk_data(member));
    record(Check::VersionAsDeclared, version(input, member));
    record(Check::BinaryOnDisk, binary_too_old(input, survey, member).unwrap_or_else(|| binary_on_disk(member)));
    record(Check::BinaryOfRelease, binary_of_release(input, survey, member));
    for (check, judged) in runtimes::checks(input, member) {
        record(check, judged);
    }
    record(Check::SettingsAsDeclared, settings(input, member));
    let options = require_usable_baseline(input).and_then(|()| baseline::options(input, member, facts(member)?));
    record(Check::OptionsUnchanged, options);
    record(Check::DataDirAsDeclared, data_dir(input, member));
    record(Check::NextStart, next_start(member));
    record(Check::CertificateReadable, certificates(member, readable));
    record(Check::CertificateValid, certificates(member, valid));
    record(Check::CertificateLasts, certificates(member, |certificate| expires_soon(input, certificate)));
}

/// Returns the expiry times of all members' certificates.
pub fn certificate_expiries(survey: &Survey<'_>) -> Vec<CertificateEnd> {
    let expiries_of = |member: &SurveyedMember<'_>| {
        let quorate_certificate = member.host().and_then(|host| host.client_certificate.as_ref());
        let known = member.facts().into_iter().flat_map(|facts| &facts.certificates).chain(quorate_certificate);
        let known = known.filter(|certificate| !certificate.not_after.is_empty());
        known
            .map(|certificate| CertificateEnd {
                member: member.view.name.clone(),
                option: certificate.option.clone(),
                path: certificate.path.clone(),
                not_after: certificate.not_after.clone(),
            })
            .collect::<Vec<_>>()
    };
    survey.members.iter().flat_map(expiries_of).collect()
}

pub(super) fn host<'a>(member: &SurveyedMember<'a>) -> Result<&'a HostFacts, String> {
    member
        .host()
        .ok_or_else(|| if member.view.is_external { NO_HOST_ACCESS } else { "its host is unreachable" }.to_owned())
}

pub(super) fn facts<'a>(member: &SurveyedMember<'a>) -> Result<&'a MemberFacts, String> {
    host(member)?;
    member.facts().ok_or_else(|| "the member was not found on its host".to_owned())
}

fn etcd<'a>(member: &SurveyedMember<'a>) -> Result<&'a EtcdFacts, String> {
    can_query(member)?;
    member.etcd().ok_or_else(|| no_response_reason(member))
}

/// Fails with the reason if the member was not found, or the one endpoint does not lead to it.
fn can_query(member: &SurveyedMember<'_>) -> Result<(), String> {
    match member.status {
        MemberState::HostUnknown { why } if member.is_behind_endpoint() => Err(why.to_owned()),
        _ if member.view.is_external => Ok(()),
        _ => facts(member).map(drop),
    }
}

/// Returns why there is no response from a member.
pub fn no_response_reason(member: &SurveyedMember<'_>) -> String {
    let text = match member.status {
        MemberState::Silent { kind, .. } if kind.is_not_asked() => "etcd was not queried",
        MemberState::Silent { kind: FailureKind::Denied { .. }, .. } => "etcd denied access",
        _ => "etcd does not respond",
    };
    text.to_owned()
}

fn process<'a>(member: &SurveyedMember<'a>) -> Option<&'a EtcdProcess> {
    member.host()?.processes.iter().find(|process| process.is_declared_member)
}

fn host_reachable(member: &SurveyedMember<'_>) -> Judged {
    match member.status {
        _ if member.view.is_external => Err(NO_HOST_ACCESS.to_owned()),
        MemberState::HostUnknown { why } => {
            one(Some(FindingText::new("its host is reachable", why).with_hints(&member.view.failure.hints)))
        }
        _ => Ok(Vec::new()),
    }
}

fn found(member: &SurveyedMember<'_>) -> Judged {
    let host = host(member)?;
    if !matches!(member.status, MemberState::Absent { .. }) {
        return Ok(Vec::new());
    }
    let others: Vec<String> = host
        .processes
        .iter()
        .map(|process| format!("pid {} of {} runs {}", process.pid, process.owner(), process.exe))
        .collect();
    let mut details = vec!["no unit, process or directory of this member".to_owned()];
    details.extend(others);
    details.extend(host.notes.iter().cloned());
    one(Some(FindingText::new("the member exists on its host", details.join("; "))))
}

fn has_data(member: &SurveyedMember<'_>) -> Judged {
    facts(member)?;
    let MemberState::NeverStarted { facts } = member.status else { return Ok(Vec::new()) };
    one(Some(FindingText::new(
        "the member has its data",
        format!("it is configured, but there is no member data in {}", facts.data_dir.path),
    )))
}

fn running(member: &SurveyedMember<'_>) -> Judged {
    let facts = facts(member)?;
    if !matches!(member.status, MemberState::Stopped { .. } | MemberState::NeverStarted { .. }) {
        return Ok(Vec::new());
    }
    let host = host(member)?;
    let state = host.service().map(|service| format!("; {}", service.describe_stopped())).unwrap_or_default();
    let ended = host.ended.as_ref().map(|ended| format!(": {ended}")).unwrap_or_default();
    one(Some(FindingText::new(
        "the member is running",
        format!(
            "no {} process is running{ended}{state}",
            if facts.container.is_some() { "etcd" } else { &facts.binary.path }
        ),
    )))
}

/// Behind one endpoint, only the metrics of the member that answers show that another is down.
fn disconnected(survey: &Survey<'_>, member: &SurveyedMember<'_>) -> Option<FindingText> {
    let witness = crate::plan::links::misses(survey, member)?;
    Some(FindingText::new("the member is connected to its peers", format!("{witness} has no connection to it")))
}

fn responds(member: &SurveyedMember<'_>) -> Judged {
    can_query(member)?;
    match member.status {
        MemberState::HostUnknown { why } if member.denial().is_none() => {
            let text = FindingText::new("the member responds at its client URL", why);
            one(Some(
                text.todo("check that it runs, its `client_url`, and the `client` block")
                    .with_hints(&member.view.failure.hints),
            ))
        }
        MemberState::Silent { why, kind: FailureKind::NoAnswer | FailureKind::Tls, .. } => {
            one(Some(FindingText::new("a running member responds", why).with_hints(&member.view.failure.hints)))
        }
        MemberState::Stopped { .. } | MemberState::NeverStarted { .. } => Err("it is not running".to_owned()),
        _ => Ok(Vec::new()),
    }
}

fn queried(member: &SurveyedMember<'_>) -> Judged {
    can_query(member)?;
    match member.status {
        MemberState::Silent { why, kind, .. } if kind.is_not_asked() => {
            one(Some(FindingText::new("a running member can be queried", why).todo(query_failure_hint(member))))
        }
        MemberState::Stopped { .. } | MemberState::NeverStarted { .. } => Err("it is not running".to_owned()),
        _ => Ok(Vec::new()),
    }
}

fn authorized(member: &SurveyedMember<'_>) -> Judged {
    can_query(member)?;
    match member.status {
        MemberState::Silent { kind: FailureKind::Denied { .. }, .. } | MemberState::Serving { .. } => {}
        MemberState::HostUnknown { .. } if member.denial().is_some() => {}
        MemberState::Silent { .. } | MemberState::HostUnknown { .. } => return Err(no_response_reason(member)),
        _ => return Err("it is not running".to_owned()),
    }
    one(member
        .denial()
        .map(|(reason, hints)| FindingText::new("the member accepts quorate's requests", reason).with_hints(hints)))
}

fn healthy(member: &SurveyedMember<'_>) -> Judged {
    // Members report themselves unhealthy while an alarm is active, and the alarm has its own finding.
    let reason = etcd(member)?.unhealthy.as_ref().filter(|_| etcd(member).is_ok_and(|etcd| etcd.alarms.is_empty()));
    one(reason.map(|reason| FindingText::new("the member is healthy", format!("it reports {reason}"))))
}

fn named(survey: &Survey<'_>, member: &SurveyedMember<'_>) -> Judged {
    can_query(member)?;
    let list = match member.etcd() {
        Some(etcd) => etcd.members.as_slice(),
        None => agreed_list(survey)?,
    };
    let name = member.view.name.as_str();
    let other = member.entry_in(list).filter(|listed| !listed.name.is_empty() && listed.name != name);
    one(other.map(|listed| FindingText::new(name, format!("etcd lists it as {} ({})", listed.name, listed.id))))
}

fn listed(survey: &Survey<'_>, member: &SurveyedMember<'_>) -> Judged {
    let list = agreed_list(survey)?;
    if member.etcd().is_some_and(|etcd| survey.is_in_other_cluster(etcd)) {
        return Err("it serves another cluster".to_owned());
    }
    let name = member.view.name.as_str();
    one(member
        .entry_in(list)
        .is_none()
        .then(|| FindingText::new(format!("{name} is a member"), "it is not in the cluster's member list")))
}

fn quota_headroom(input: &Input<'_>, member: &SurveyedMember<'_>) -> Judged {
    let etcd = etcd(member)?;
    if member.view.is_external && etcd.metrics.is_none() {
        return Err("its metrics, which show the quota, cannot be read".to_owned());
    }
    let (Some(size), Some(quota)) = (etcd.db_size, quota(member, input.knowledge)) else { return Ok(Vec::new()) };
    let percent = u128::from(size.0) * 100 / u128::from(quota.0.max(1));
    one((percent >= u128::from(QUOTA_SHARE_PERCENT)).then(|| {
        FindingText::new(
            format!("a database below {QUOTA_SHARE_PERCENT} % of its quota of {quota}"),
            format!("{size}, {percent} %"),
        )
    }))
}

/// Most of a small database is often free, and reclaiming that is not worth blocking a member.
const MIN_RECLAIMABLE: Bytes = Bytes::mebi(128);

fn fragmentation(member: &SurveyedMember<'_>) -> Judged {
    let etcd = etcd(member)?;
    // Versions before 3.4 do not report the size in use.
    let Some((size, in_use)) = etcd.db_size.zip(etcd.db_size_in_use) else { return Ok(Vec::new()) };
    let free = Bytes(size.0.saturating_sub(in_use.0));
    one((free >= MIN_RECLAIMABLE && free >= in_use)
        .then(|| FindingText::new("a database that is mostly in use", format!("{free} of {size} is free space"))))
}

/// Checks the free disk space. A member whose disk is full exits and does not start again.
fn disk_data(member: &SurveyedMember<'_>) -> Judged {
    let data = &facts(member)?.data_dir;
    if data.file_system == UNKNOWN_FILE_SYSTEM {
        return Err("its free disk space is unknown".to_owned());
    }
    one((data.free < DISK_HEADROOM).then(|| {
        FindingText::new(
            format!("at least {DISK_HEADROOM} free on the disk of {}", data.path),
            format!("{} free; a member whose disk is full exits and does not start again", data.free),
        )
        .todo(format!("free up space on that disk, or enlarge it: {}", data.path))
    }))
}

fn version(input: &Input<'_>, member: &SurveyedMember<'_>) -> Judged {
    let (declared, runs) = (&input.cluster.version, &etcd(member)?.server_version);
    one((runs != declared).then(|| FindingText::new(declared.to_string(), runs.to_string())))
}

/// Detects a member that is down and whose binary is too old to start in its cluster.
fn binary_too_old(input: &Input<'_>, survey: &Survey<'_>, member: &SurveyedMember<'_>) -> Option<Judged> {
    let cluster = crate::plan::steps::repair::too_old_for(member, survey, input.knowledge)?;
    let binary = &member.facts()?.binary;
    let found = format!("the file is {}, which cannot start in a {cluster} cluster", binary.version.as_ref()?);
    Some(one(Some(FindingText::new(format!("{} is a {cluster} release", binary.path), found))))
}

/// Checks that a restart would start the same binary that is running.
fn binary_on_disk(member: &SurveyedMember<'_>) -> Judged {
    let binary = &facts(member)?.binary;
    let Some(process) = process(member) else { return Err("it is not running".to_owned()) };
    if binary.path.is_empty() {
        return Err("quorate's account is not allowed to see which binary the process runs".to_owned());
    }
    if binary.unseen {
        return Err(format!("quorate's account is not allowed to read the directory of {}", binary.path));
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
        let found = FindingText::new(declared, format!("it names {}", container.image));
        return one((binary.sha256 != process.exe_sha256).then_some(found));
    }
    let declared = format!("{} is the running binary ({runs})", binary.path);
    if binary.size.is_none() {
        let copy = format!(
            "while the member is still running, run this on its host: cp /proc/{}/exe {}, then restore the file's \
             owner",
            process.pid, binary.path
        );
        return one(Some(FindingText::new(declared, "the file does not exist").todo(copy)));
    }
    let (Some(file), Some(running)) = (binary.sha256, process.exe_sha256) else {
        return Err("cannot compute the digest of the file or of the running binary".to_owned());
    };
    let version = binary.version.as_ref().map_or_else(|| "of unknown version".to_owned(), Version::to_string);
    one((file != running)
        .then(|| FindingText::new(declared, format!("the file is {version}, sha256 {}", file.short()))))
}

/// Compares a binary with the release only if it reports the declared version. Another version has its own finding.
fn binary_of_release(input: &Input<'_>, survey: &Survey<'_>, member: &SurveyedMember<'_>) -> Judged {
    let (host, facts, declared) = (host(member)?, facts(member)?, &input.cluster.version);
    let pin = input.releases.iter().find(|pin| pin.version == *declared && pin.arch == host.arch);
    let Some(release) = pin.and_then(|pin| pin.binaries.get("etcd")) else {
        let known = require_usable_baseline(input).ok().and_then(|()| baseline::binary(input, member));
        let changed = known.clone().filter(|found| !found.is_empty());
        return changed.or(compare_binary_with_peers(survey, member)?).or(known).ok_or_else(|| {
            format!("etcd {declared} for linux-{} is not cached, and a drift check does not fetch releases", host.arch)
        });
    };
    let running = process(member).and_then(|process| process.exe_sha256);
    let running = running.filter(|_| member.etcd().is_some_and(|etcd| etcd.server_version == *declared));
    let file = facts.binary.sha256.filter(|_| facts.binary.version.as_ref() == Some(declared));
    if running.is_none() && file.is_none() {
        return Err(format!("neither the running binary nor the file on disk is {declared}"));
    }
    let mismatches = [("the process runs", running), ("the file has", file)];
    let mismatches: Vec<String> = mismatches
        .into_iter()
        .filter_map(|(what, digest)| Some((what, digest?)))
        .filter(|(_, digest)| *digest != release.sha256)
        .map(|(what, digest)| format!("{what} sha256 {}", digest.short()))
        .collect();
    one((!mismatches.is_empty()).then(|| {
        FindingText::new(
            format!("etcd {declared}, sha256 {}", release.sha256.short()),
            format!("{}: {}", facts.binary.path, mismatches.join(", ")),
        )
    }))
}

/// Compares a member's binary with those of the other members when the release is not cached. One version should have
/// the same digest on all hosts of one architecture. Returns `None` if nothing differs, which proves nothing.
fn compare_binary_with_peers(
    survey: &Survey<'_>,
    member: &SurveyedMember<'_>,
) -> Result<Option<Vec<FindingText>>, String> {
    let runs = |one: &SurveyedMember<'_>| Some((host(one).ok()?.arch.clone(), one.etcd()?.server_version.clone()));
    let digest = |one: &SurveyedMember<'_>| process(one)?.exe_sha256;
    let (kind, Some(own)) = (runs(member), digest(member)) else { return Ok(None) };
    let same_kind = survey.members.iter().filter(|one| runs(one) == kind);
    let digests: Vec<Sha256> = same_kind.filter_map(digest).collect();
    let count = |wanted: &Sha256| digests.iter().filter(|digest| *digest == wanted).count();
    // In a tie, the member that comes first in the spec wins.
    let most_common = digests.iter().rev().max_by_key(|digest| count(digest));
    let Some(most_common) = most_common.filter(|most_common| **most_common != own) else { return Ok(None) };
    let version = member.etcd().map(|etcd| etcd.server_version.to_string()).unwrap_or_default();
    let declared = format!("etcd {version} as on the other members, sha256 {}", most_common.short());
    Ok(Some(vec![FindingText::new(declared, format!("the process runs sha256 {}", own.short()))]))
}

fn settings(input: &Input<'_>, member: &SurveyedMember<'_>) -> Judged {
    let facts = facts(member)?;
    let (guessed, known): (Vec<_>, Vec<_>) =
        input.cluster.settings.iter().partition(|(name, _)| facts.is_guessed(name));
    let todo = match input.cluster.rollout.settings {
        SettingsPolicy::Keep => Check::SettingsAsDeclared.rule().fix,
        SettingsPolicy::Rewrite => {
            "run `quorate plan` to see how the member gets the declared value, or change the spec"
        }
    };
    let differing = known.into_iter().filter_map(|(name, declared)| {
        let live = live(facts, name, input.knowledge);
        (!is_as_declared(name, live, declared)).then(|| {
            let found = live.map_or_else(|| format!("{name} is not set"), |value| format!("{name} = \"{value}\""));
            FindingText::new(format!("{name} = \"{declared}\""), found).about(name).todo(todo)
        })
    });
    let differing: Vec<FindingText> = differing.collect();
    if differing.is_empty() && !guessed.is_empty() {
        return Err("quorate's account is not allowed to read the environment of the process".to_owned());
    }
    Ok(differing)
}

/// Checks that the baseline is usable. An unfinished run may have changed members without recording their final state.
pub(super) fn require_usable_baseline(input: &Input<'_>) -> Result<(), String> {
    match &input.memory.last_run {
        Ok(Some(run)) if run.outcome == RunOutcome::UnderWay => {
            Err("a run is in progress and may change it".to_owned())
        }
        Ok(Some(run)) if run.outcome != RunOutcome::Succeeded && !input.memory.is_baseline_newer_than(run) => {
            Err("the last run did not finish, and may have changed it".to_owned())
        }
        _ => Ok(()),
    }
}

fn data_dir(input: &Input<'_>, member: &SurveyedMember<'_>) -> Judged {
    let facts = facts(member)?;
    let declared = input.cluster.members.iter().find(|declared| declared.name == member.view.name);
    if facts.is_guessed("data-dir") && facts.option("data-dir").is_none() {
        return Err("quorate's account is not allowed to read the environment of the process".to_owned());
    }
    let wanted =
        declared.and_then(|declared| declared.data_dir.as_ref()).filter(|wanted| **wanted != facts.data_dir.path);
    one(wanted.map(|wanted| FindingText::new(wanted, facts.data_dir.path.as_str())))
}

fn next_start(member: &SurveyedMember<'_>) -> Judged {
    let facts = facts(member)?;
    if facts.started_by_other {
        return Err("its unit does not start etcd directly, so the options of the next start are unknown".to_owned());
    }
    if let Some(open) = &facts.restart.open_elsewhere {
        let found = format!("it writes to {open}, but its config file sets data-dir to {}", facts.data_dir.path);
        return one(Some(FindingText::new("a restart keeps the member's running configuration", found)));
    }
    let Some((adds, drops)) = facts.changes_at_next_start() else { return Ok(Vec::new()) };
    let found = format!("its configuration differs from the running one: a restart adds {adds} and drops {drops}");
    one(Some(FindingText::new("a restart keeps the member's running configuration", found)))
}

fn certificates(member: &SurveyedMember<'_>, judge: impl Fn(&CertificateFacts) -> Option<FindingText>) -> Judged {
    let quorate_certificate = host(member)?.client_certificate.iter();
    let certificates = facts(member)?.certificates.iter().chain(quorate_certificate);
    Ok(certificates.filter_map(|one| Some(judge(one)?.about(&one.option))).collect())
}

fn describe_certificate(certificate: &CertificateFacts) -> String {
    format!("{} ({})", certificate.path, certificate.option)
}

fn readable(certificate: &CertificateFacts) -> Option<FindingText> {
    let problem = certificate.problem.as_ref()?;
    Some(FindingText::new(
        "the member can read its certificates and keys, and they match",
        format!("{}: {problem}", describe_certificate(certificate)),
    ))
}

fn valid(certificate: &CertificateFacts) -> Option<FindingText> {
    (certificate.problem.is_none() && !certificate.valid_now).then(|| {
        let found = format!(
            "{} is valid from {} to {}",
            describe_certificate(certificate),
            certificate.not_before,
            certificate.not_after
        );
        FindingText::new("certificates are currently valid", found)
    })
}

/// Checks that a certificate does not expire soon. In a file with several CAs, the first may have expired while another
/// is valid, which is not a finding.
fn expires_soon(input: &Input<'_>, certificate: &CertificateFacts) -> Option<FindingText> {
    let min_validity = input.policy.certificates;
    let end = OffsetDateTime::parse(&certificate.not_after, &Rfc3339).ok().filter(|_| certificate.valid_now)?;
    let left = std::time::Duration::try_from(end - input.now).ok()?;
    (left <= min_validity.duration()).then(|| {
        let found = format!(
            "{} expires at {}, in {}",
            describe_certificate(certificate),
            certificate.not_after,
            format_duration(left)
        );
        FindingText::new(format!("certificates are valid for more than {min_validity}"), found)
    })
}
