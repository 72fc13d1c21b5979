//! Hosts: is the way each member is run one that can be stopped and started safely?

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::time::Duration;

use crate::knowledge::{FlagState, Knowledge};
use crate::observe::inventory::{CertificateFacts, MemberFacts, MemberView};
use crate::plan::checks::findings::{Findings, Words, whom};
use crate::plan::checks::{advice, architecture, declared, packages, restart};
use crate::plan::layout;
use crate::plan::path::target::Way;
use crate::plan::rules::PlanRule;
use crate::plan::runtimes::planner;
use crate::plan::steps::settings;
use crate::plan::survey::{Standing, Survey, Surveyed};
use crate::settings::{is_as_declared, line_to_write, live};
use crate::spec::model::{Cluster, Member, SettingsPolicy, Toggle};
use crate::units::{Bytes, MemberName};

/// Checks all hosts.
pub fn check(cluster: &Cluster, survey: &Survey<'_>, way: &Way, knowledge: &Knowledge, findings: &mut Findings) {
    let before = findings.refusals.len();
    let has_own_units = cluster.members.iter().any(|member| member.unit.is_some());
    for member in &survey.members {
        // A member that is done is not touched again.
        if way.left.contains(&member.view.name) {
            binary(member, findings);
            binary_of_others(member, findings);
            beside_the_binary(cluster, member, findings);
            restart::check(member, findings);
            architecture::check_rung(cluster, way, member, knowledge, findings);
        }
        // To look each up among a thousand takes a while.
        let runtime = match has_own_units {
            true => Cow::Owned(cluster.runtime_of(&member.view.name)),
            false => Cow::Borrowed(&cluster.runtime),
        };
        planner(&runtime).check_member(cluster, member, knowledge, findings);
        certificates(member, findings);
    }
    etcdctl_stays(cluster, survey, way, findings);
    let is_replaced =
        |member: &&Surveyed<'_>| member.facts().is_some_and(|facts| facts.binary.version.as_ref() != Some(&way.to));
    packages::warn_package_owned(survey.members.iter().filter(is_replaced), findings);
    if findings.refusals.len() == before {
        findings.pass(PlanRule::HostsReady, "units or processes found, certificates hold");
    }
}

/// What the spec declares of members that exist, held against what they have.
pub fn check_declared(cluster: &Cluster, survey: &Survey<'_>, knowledge: &Knowledge, findings: &mut Findings) {
    // What the declared version would not start with is a slip of the spec; so is a name that is not known, and that nobody has.
    let has = |option: &str| {
        survey.members.iter().any(|member| member.facts().is_some_and(|facts| facts.option(option).is_some()))
    };
    let is_slip = |option: &str| match knowledge.flag_state(option, &cluster.version) {
        FlagState::Absent { .. } => true,
        FlagState::Unknown => !has(option),
        _ => false,
    };
    for (option, value) in cluster.settings.iter().filter(|(option, _)| is_slip(option)) {
        declared::refuse_setting((option, value), &cluster.version, knowledge, findings);
    }
    for member in &survey.members {
        options_declared(cluster, member, (knowledge, &is_slip), findings);
        binary_in_place(member, findings);
    }
}

pub(crate) fn election_timeout(member: &Surveyed<'_>, knowledge: &Knowledge) -> Duration {
    let version = member.etcd().map(|etcd| &etcd.server_version);
    let version = version.or_else(|| member.facts()?.binary.version.as_ref());
    let set = member.facts().and_then(|facts| facts.option("election-timeout")).map(|option| option.value.as_str());
    let value = knowledge.flag("election-timeout").zip(version).and_then(|(flag, at)| flag.effective(set, at));
    Duration::from_millis(value.and_then(|value| value.trim().parse().ok()).unwrap_or_default())
}

/// What lies about the binary that changes, and stays as it is: people would find it at odds with the member.
fn beside_the_binary(cluster: &Cluster, member: &Surveyed<'_>, findings: &mut Findings) {
    let (Some(facts), Some(etcd)) = (member.facts(), member.etcd()) else { return };
    let (present, declared, path) = (&etcd.server_version, &cluster.version, &facts.binary.path);
    let own = member.host().and_then(|host| host.processes.iter().find(|process| process.is_declared_member));
    let file = own.map_or(path, |process| &process.exe);
    let folder = file.rsplit_once('/').map_or("", |(folder, _)| folder);
    if present == declared {
        return;
    }
    if let Some(target) = &facts.binary.link_target {
        let new = layout::staged(&cluster.runtime, declared, "etcd");
        let text = format!("{path} is a link to {target}: it will lead to {new}, and {target} stays as it is");
        findings.warn(PlanRule::BinaryLink, Some(&member.view.name), text, None);
    } else if folder.contains(&present.to_string()) {
        let text = format!(
            "the new binary goes to {file}, where the old one is: a folder that is named for {present}. To have one named for {declared}, let \
             the unit start it from there first"
        );
        findings.warn(PlanRule::BinaryFolder, Some(&member.view.name), text, None);
    }
}

/// Of all members at once: it is the same with each.
fn etcdctl_stays(cluster: &Cluster, survey: &Survey<'_>, way: &Way, findings: &mut Findings) {
    let mut beside: BTreeMap<&str, Vec<MemberName>> = BTreeMap::new();
    for member in survey.members.iter().filter(|member| way.left.contains(&member.view.name)) {
        let (Some(facts), Some(etcd)) = (member.facts(), member.etcd()) else { continue };
        if facts.binary.with_etcdctl && etcd.server_version.minor() != cluster.version.minor() {
            let folder = facts.binary.path.rsplit_once('/').map_or("", |(folder, _)| folder);
            beside.entry(folder).or_default().push(member.view.name.clone());
        }
    }
    for (folder, members) in beside {
        let text = format!(
            "{folder}/etcdctl stays at the version that {}: only what serves is changed. That of {} is in the release's archive",
            whom(&members, "has", "have"),
            cluster.version
        );
        findings.warn(PlanRule::EtcdctlStays, None, text, None);
    }
}

/// What another etcd is started from as well: it comes up with the new version when it is started next.
fn binary_of_others(member: &Surveyed<'_>, findings: &mut Findings) {
    let (Some(host), Some(facts)) = (member.host(), member.facts()) else { return };
    let path = &facts.binary.path;
    // What a process runs is told without links, also without those among its folders.
    let own = host.processes.iter().find(|process| process.is_declared_member).map(|process| &process.exe);
    let file = own.or(facts.binary.link_target.as_ref()).unwrap_or(path);
    let others = host.processes.iter().filter(|process| !process.is_declared_member && process.exe == *file);
    let others: Vec<String> = others.map(|process| format!("pid {} (of {})", process.pid, process.owner())).collect();
    if !others.is_empty() {
        let text = format!(
            "{path} on {} is run by {} as well, which is none of this cluster: when it is started next, it comes up with what is there \
             then, which is the new version, or, where a member is put back, the old one again. Take both clusters up one right after the \
             other, or give each a binary of its own",
            host.hostname,
            others.join(", ")
        );
        findings.warn(PlanRule::BinaryOfOthers, Some(&member.view.name), text, None);
    }
}

/// A member that runs on, while the file that it was started from is gone, does not come back from its next restart.
fn binary_in_place(member: &Surveyed<'_>, findings: &mut Findings) {
    let (Standing::Serving { facts, .. } | Standing::Silent { facts, .. }) = member.standing else {
        return;
    };
    if facts.binary.size.is_some() {
        return;
    }
    if facts.binary.unseen {
        findings.refuse(
            PlanRule::BinaryOnDisk,
            Some(member.view),
            Words {
                seen: match facts.binary.path.as_str() {
                    "" => {
                        format!("{} runs, and the account that quorate uses may not see which binary", member.view.name)
                    }
                    path => format!(
                        "{} runs, and the account that quorate uses may not look into the folder of its binary {path}",
                        member.view.name
                    ),
                },
                must: "what a member is started from can be seen, and changed".to_owned(),
                fix: match member.host() {
                    Some(host) if host.unprivileged => advice::BECOME_ROOT.to_owned(),
                    _ => "find out what denies root access on that host (SELinux, a squashed NFS mount)".to_owned(),
                },
            },
            None,
        );
        return;
    }
    let process = member.host().and_then(|host| host.processes.iter().find(|process| process.is_declared_member));
    let copy = process.map_or_else(
        || "put the binary that it runs back at that path".to_owned(),
        |process| format!("on that host, `cp /proc/{}/exe {}`, with the owner it had", process.pid, facts.binary.path),
    );
    findings.refuse(
        PlanRule::BinaryOnDisk,
        Some(member.view),
        Words {
            seen: format!("{} runs, and its binary {} is not there", member.view.name, facts.binary.path),
            must: "the file that a member is started from is the one that it runs, or the one that is declared"
                .to_owned(),
            fix: format!("while it still runs: {copy}; then plan again"),
        },
        None,
    );
}

/// The size of a rollback point of a member: its data directory, and its WAL where that is elsewhere.
pub fn rollback_point_size(facts: &MemberFacts) -> Bytes {
    let wal = facts.data_dir.wal_size.filter(|_| facts.data_dir.wal_dir.is_some()).unwrap_or_default();
    Bytes(facts.data_dir.size.0.saturating_add(wal.0))
}

/// Whether members leave rollback points: all of those that are to be changed, or none, since they are of use only all
/// together.
pub fn takes_rollback_points(cluster: &Cluster, survey: &Survey<'_>, way: &Way) -> Toggle {
    let wanted = cluster.rollback_points.enabled == Toggle::On && way.is_rung();
    if wanted && too_large_for_rollback_points(cluster, survey, way).is_empty() { Toggle::On } else { Toggle::Off }
}

/// Members whose data is above the limit of the spec, and how large it is.
pub fn too_large_for_rollback_points<'s>(
    cluster: &Cluster,
    survey: &'s Survey<'_>,
    way: &Way,
) -> Vec<(&'s Surveyed<'s>, Bytes)> {
    let left = survey.members.iter().filter(|member| way.left.contains(&member.view.name));
    left.filter_map(|member| Some((member, rollback_point_size(member.facts()?))))
        .filter(|(_, size)| *size > cluster.rollback_points.max_size)
        .collect()
}

/// What would be started must be something that can be told: a member that is down is started on it.
fn binary(member: &Surveyed<'_>, findings: &mut Findings) {
    let Standing::Stopped { facts } = member.standing else {
        return;
    };
    if facts.binary.version.is_none() || facts.binary.sha256.is_none() {
        findings.refuse(
            PlanRule::MemberBinary,
            Some(member.view),
            Words {
                seen: format!("{} is down, and {} is not there or does not run", member.view.name, facts.binary.path),
                must: "the binary of a member that is down says its version: what wrote its data is known".to_owned(),
                fix: "put the release there that the other members run, start the member, then plan again".to_owned(),
            },
            None,
        );
    }
}

fn options_declared(
    cluster: &Cluster,
    member: &Surveyed<'_>,
    (knowledge, is_slip): (&Knowledge, &dyn Fn(&str) -> bool),
    findings: &mut Findings,
) {
    let Some(facts) = member.facts() else {
        return;
    };
    let may_change = cluster.rollout.settings == SettingsPolicy::Rewrite;
    let beyond_reach = settings::beyond_reach(cluster, member, knowledge);
    for (name, declared) in cluster.settings.iter().filter(|(name, _)| !is_slip(name)) {
        let live = live(facts, name, knowledge);
        let why = beyond_reach.get(name);
        let is_place = settings::is_place(name);
        if is_as_declared(name, live, declared) || (may_change && why.is_none() && !is_place) {
            continue;
        }
        let is = live.map_or_else(|| "not set".to_owned(), |value| format!("\"{value}\""));
        let as_told = if facts.is_guessed(name) {
            ", as its unit says by now: what its process has, the account that quorate uses may not read"
        } else {
            ""
        };
        let present =
            member.etcd().map(|etcd| &etcd.server_version).filter(|present| !knowledge.has_flag(name, present));
        let fix = match present {
            Some(present) => format!(
                "take it out of `settings` until all members run {}: {present} does not know it",
                cluster.version
            ),
            None => match facts
                .config_file
                .as_ref()
                .map(|file| (file, line_to_write(name, declared, &cluster.version, knowledge)))
            {
                Some((file, Ok(line))) => {
                    format!("write {line} in {file} and restart the member, or take it out of `settings`")
                }
                Some((_, Err(_))) => {
                    "start the member by arguments instead of its config file, or take it out of `settings`".to_owned()
                }
                None => "set it where the member is configured and restart it, or take it out of `settings`".to_owned(),
            },
        };
        let instead = match why {
            _ if is_place => " (with the data: it does not move by itself)".to_owned(),
            Some(why) => format!(" (by hand: {why})"),
            None => {
                "; or say settings = \"rewrite\" in the `rollout` block: quorate then sets it, and restarts one member \
                     after the other"
                    .to_owned()
            }
        };
        findings.refuse(
            PlanRule::SettingsAsDeclared,
            Some(member.view),
            Words {
                seen: format!("{name} is {is} on {}{as_told}", member.view.name),
                must: format!("the spec declares {name} = \"{declared}\""),
                fix: format!("{fix}{instead}"),
            },
            None,
        );
    }
    if let (Some(wanted), actual) = (declared_data_dir(cluster, member), &facts.data_dir.path)
        && wanted != actual
    {
        findings.refuse(
            PlanRule::DataDirAsDeclared,
            Some(member.view),
            Words {
                seen: format!("{} keeps its data in {actual}", member.view.name),
                must: format!("the spec says data_dir = \"{wanted}\""),
                fix: "correct data_dir in the spec, or leave it out".to_owned(),
            },
            None,
        );
    }
}

fn declared_data_dir<'c>(cluster: &'c Cluster, member: &Surveyed<'_>) -> Option<&'c str> {
    let is_it = |declared: &&Member| declared.data_dir.is_some() && declared.name == member.view.name;
    cluster.members.iter().find(is_it)?.data_dir.as_deref()
}

pub fn certificates(member: &Surveyed<'_>, findings: &mut Findings) {
    if let Some(facts) = member.facts() {
        let fix = "put the files right (owner, mode, content), or correct the path";
        certificates_hold(member.view, &facts.certificates, fix, findings);
    }
}

/// Of a member that is there, or is to be made. `fix`: what to do where one cannot be used.
pub fn certificates_hold(view: &MemberView, certificates: &[CertificateFacts], fix: &str, findings: &mut Findings) {
    for certificate in certificates {
        if let Some(problem) = &certificate.problem {
            findings.refuse(
                PlanRule::CertificateReadable,
                Some(view),
                Words {
                    seen: format!("{} ({}): {problem}", certificate.path, certificate.option),
                    must: "a member can read the certificates and keys that it uses, and they fit: else a restart would fail"
                        .to_owned(),
                    fix: fix.to_owned(),
                },
                None,
            );
        } else if !certificate.valid_now {
            findings.refuse(
                PlanRule::CertificateValid,
                Some(view),
                Words {
                    seen: format!(
                        "{} ({}) is valid from {} to {}",
                        certificate.path, certificate.option, certificate.not_before, certificate.not_after
                    ),
                    must: "certificates are valid now: a restarted member would not be let in by its peers".to_owned(),
                    fix: "renew the certificate first".to_owned(),
                },
                None,
            );
        }
    }
}
