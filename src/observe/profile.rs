//! Builds a member's profile from its facts and the records of `probe/profile.sh`.

use super::member::Setup;
use super::probe_output::ProbeOutput;
use crate::erased::Order as _;
use crate::facts::inventory::{CertificateFacts, MemberFacts, Vitals};
use crate::facts::profile::{DATA_DIR, DATABASE, Facet, Profile, WAL_DIR};
use crate::facts::surroundings::{NearbyData, RunnerFault, RunnerState, Surroundings};
use crate::units::host_text::{identifier, sanitize};
use crate::units::{Timestamp, is_secret, without_secrets};

pub(super) fn of(output: &ProbeOutput, setup: &Setup, facts: &MemberFacts, vitals: &Vitals) -> Profile {
    let mut profile = Profile::default();
    add_binary(&mut profile, facts);
    add_options(&mut profile, facts);
    add_certificates(&mut profile, facts, vitals);
    let paths = named_paths(setup, facts);
    for record in &output.profile {
        let Some((kind, text)) = record.split_once(' ') else { continue };
        match kind {
            "kernel" => profile.set(Facet::Kernel, "release", clean(text)),
            "boot" => add_boot_time(&mut profile, text),
            "unit" => add_assignment(&mut profile, Facet::Unit, text),
            "limit" | "environment" => {
                let (pid, assignment) = text.split_once(' ').unwrap_or((text, ""));
                let facet = if kind == "limit" { Facet::Limit } else { Facet::Environment };
                if setup.pid.is_some_and(|own| pid.parse() == Ok(own)) {
                    add_assignment(&mut profile, facet, assignment);
                }
            }
            "mount" | "owner" => {
                let Some((value, path)) = text.split_once('|') else { continue };
                let facet = if kind == "mount" { Facet::Mount } else { Facet::Owner };
                for (name, _) in paths.iter().filter(|(_, own)| own == path) {
                    profile.set(facet, name, clean(value));
                }
            }
            _ => {}
        }
    }
    // A probe for single paths reports only those, and the others would seem to be missing.
    if profile.get(Facet::Mount, DATA_DIR).is_none() || vitals.is_data_hidden {
        profile.forget(&[Facet::Mount, Facet::Owner]);
    }
    profile
}

fn clean(text: &str) -> String {
    identifier(&without_secrets(text))
}

fn add_assignment(profile: &mut Profile, facet: Facet, assignment: &str) {
    profile.mark_observed(facet);
    if let Some((name, value)) = assignment.split_once('=').filter(|(_, value)| !value.is_empty()) {
        profile.set(facet, &clean(name), clean(value));
    }
}

/// The kernel derives the time from its clock, so the seconds vary.
fn add_boot_time(profile: &mut Profile, seconds: &str) {
    if let Ok(time) = seconds.parse().map(Timestamp::from_unix_seconds) {
        profile.set(Facet::Boot, "time", time.utc().strftime("%F %H:%M UTC").to_string());
    }
}

fn add_binary(profile: &mut Profile, facts: &MemberFacts) {
    let binary = &facts.binary;
    if binary.unseen {
        return;
    }
    let description = match (&binary.version, binary.sha256) {
        (Some(version), Some(sha256)) => format!("{version} (sha256 {})", sha256.short()),
        (Some(version), None) => version.to_string(),
        (None, Some(_)) => "a file that does not run".to_owned(),
        (None, None) => "missing".to_owned(),
    };
    profile.set(Facet::Binary, "etcd", description);
}

fn add_options(profile: &mut Profile, facts: &MemberFacts) {
    if facts.environment_unread {
        return;
    }
    // These count only at the first start, and some hold a token.
    let is_for_bootstrap = |name: &str| name.starts_with("initial-cluster") || name.starts_with("discovery");
    profile.mark_observed(Facet::Option);
    for option in facts.options.iter().filter(|option| option.effective) {
        let name = &option.name;
        if !is_secret(name) && !is_for_bootstrap(name) && !name.ends_with("token") && !name.ends_with("key") {
            profile.set(Facet::Option, &clean(name), clean(&option.value));
        }
    }
}

fn add_certificates(profile: &mut Profile, facts: &MemberFacts, vitals: &Vitals) {
    let describe = |certificate: &CertificateFacts| match certificate.sha256 {
        _ if certificate.problem.is_some() => "unusable".to_owned(),
        _ if !certificate.valid_now
            && let Some(validity) = certificate.validity =>
        {
            format!("valid only from {} to {}", validity.not_before, validity.not_after)
        }
        Some(sha256) if certificate.option.ends_with("ca-file") => format!("sha256 {}", sha256.short()),
        _ if certificate.server_only => "valid for servers only".to_owned(),
        _ => "valid".to_owned(),
    };
    profile.mark_observed(Facet::Certificate);
    for certificate in facts.certificates.iter().chain(&vitals.generated_certificates) {
        profile.set(Facet::Certificate, &certificate.option, describe(certificate));
    }
}

/// Names the paths by their use, which is the same for all members.
fn named_paths<'a>(setup: &Setup, facts: &'a MemberFacts) -> Vec<(&'a str, String)> {
    let data = &facts.data_dir;
    let mut paths = vec![
        (DATA_DIR, data.path.clone()),
        (WAL_DIR, data.wal_dir.clone().unwrap_or_else(|| format!("{}/member/wal", data.path))),
        (DATABASE, format!("{}/member/snap/db", data.path)),
        ("the binary", facts.binary.path.clone()),
    ];
    paths.extend(facts.config_file.clone().map(|path| ("config-file", path)));
    for option in facts.options.iter().filter(|option| option.effective && option.name.ends_with("-file")) {
        paths.push((&option.name, setup.host_path(&option.value)));
    }
    paths
}

/// Reads the records of `probe/runner.sh` and `probe/inherited.sh`.
pub(super) fn surroundings(records: &[String], pid: Option<u32>) -> Surroundings {
    let lacks = |what: &str| records.iter().any(|record| record.strip_prefix("lacks ") == Some(what));
    let mut found = Surroundings {
        is_run_unwritable: lacks("run-space"),
        may_lack_socket_reset: lacks("socket-reset"),
        ..Surroundings::default()
    };
    let Some(pid) = pid else {
        found.runner_fault = records.iter().find_map(|record| runner_fault(record.strip_prefix("runner ")?));
        let nearby = records.iter().filter_map(|record| record.strip_prefix("data-nearby ")?.split_once('|'));
        found.data_nearby = nearby
            .map(|(written, path)| NearbyData {
                written: sanitize(written.as_bytes()),
                path: sanitize(path.as_bytes()),
            })
            .collect();
        found.data_nearby.order();
        found.data_nearby.reverse();
        return found;
    };
    let of_kind = |kind: &str| {
        let prefix = format!("{kind} {pid} ");
        records.iter().filter_map(move |record| record.strip_prefix(&prefix))
    };
    for (name, value) in of_kind("environment").filter_map(|text| text.split_once('=')) {
        found.proxies.set(name, value);
    }
    found.next_proxies = found.proxies.clone();
    for (source, assignment) in of_kind("inherits").filter_map(|text| text.split_once('|')) {
        if let Some((name, value)) = assignment.split_once('=') {
            found.next_proxies.set(name, value);
        }
        found.inherited.push(format!("{} from {}", sanitize(assignment.as_bytes()), sanitize(source.as_bytes())));
    }
    found
}

fn runner_fault(record: &str) -> Option<RunnerFault> {
    let mut parts = record.splitn(3, ' ');
    let state = match parts.next()? {
        "failed" => RunnerState::Failed,
        "stopped" => RunnerState::Stopped,
        "masked" => RunnerState::Masked,
        "conflicting" => RunnerState::Conflicting,
        _ => RunnerState::Refusing,
    };
    let unit = sanitize(parts.next()?.as_bytes());
    let error = parts.next().filter(|text| !text.trim().is_empty()).map(|text| sanitize(text.as_bytes()));
    Some(RunnerFault { unit, state, error })
}
