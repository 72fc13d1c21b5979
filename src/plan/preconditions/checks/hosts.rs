//! Checks that each member is run in a way that can be stopped and started safely.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::time::Duration;

use super::shared_binary;
use crate::diff::data::{destination, is_movable};
use crate::diff::{may_edit, options};
use crate::facts::data_move::DataPart;
use crate::facts::inventory::{CertificateFacts, MemberFacts, MemberView};
use crate::facts::survey::{MemberState, Survey, SurveyedMember};
use crate::health;
use crate::health::exposure::version_of;
use crate::health::traces::{self, missed_data_dir, other_data_dir};
use crate::knowledge::{FlagState, Knowledge};
use crate::plan::base::findings::{Findings, names_with_verb};
use crate::plan::base::input::Input;
use crate::plan::base::layout;
use crate::plan::base::transition::Transition;
use crate::plan::preconditions::checks::runtimes::planner;
use crate::plan::preconditions::checks::{architecture, declared, packages, restart};
use crate::plan::preconditions::preparation::settings;
use crate::plan::rules::PlanRule;
use crate::settings::{line_to_write, live};
use crate::spec::model::{Cluster, SettingsPolicy, Toggle, ToolPolicy};
use crate::units::{Bytes, MemberName, Problem};

/// A program that root does not control runs under an account without rights, which may not be allowed to execute it.
pub(crate) const IF_INSTALLED: &str =
    "If it is there, let only root write to it and to the directories above it, or let every account run it";

/// Checks all hosts.
pub fn check(input: &Input<'_>, survey: &Survey<'_>, path: &Transition, findings: &mut Findings) {
    let cluster = input.cluster;
    let before = findings.refusals.len();
    let has_own_units = cluster.members.iter().any(|member| member.unit.is_some() || member.container.is_some());
    for member in &survey.members {
        // A member that is already upgraded is not touched again.
        if path.left.contains(&member.view.name) {
            binary(member, findings);
            shared_binary::check(member, &path.to, findings);
            warn_misleading_binary_path(cluster, member, findings);
            restart::check(member, findings);
            architecture::check_rung(input, path, member, findings);
        }
        // A lookup for each member is slow with a thousand members.
        let runtime = match has_own_units {
            true => Cow::Owned(cluster.runtime_of(&member.view.name)),
            false => Cow::Borrowed(&cluster.runtime),
        };
        planner(&runtime).check_member(input, member, findings);
        certificates(member, findings);
        if path.left.contains(&member.view.name)
            && let Some(problem) = health::certificates::at_next_start(survey, member)
        {
            findings.rule(PlanRule::CaAtNextStart).member(member.view).refuse(problem);
        }
    }
    if cluster.tools == ToolPolicy::Keep {
        warn_etcdctl_not_upgraded(cluster, survey, path, findings);
    }
    let is_replaced = |member: &&SurveyedMember<'_>| {
        member.facts().is_some_and(|facts| facts.binary.version.as_ref() != Some(&path.to))
    };
    packages::warn_package_owned(survey.members.iter().filter(is_replaced), Some(&path.to), findings);
    if findings.refusals.len() == before {
        findings.pass(PlanRule::HostsReady, "units or processes found, certificates valid");
    }
}

/// Checks that a run could take its lock on each host.
pub(in crate::plan) fn check_lockable(cluster: &Cluster, survey: &Survey<'_>, findings: &mut Findings) {
    let (directory, _) = cluster.runtime.lock();
    let is_blocked = |member: &&SurveyedMember<'_>| {
        directory.starts_with("/run/") && member.host().is_some_and(|host| host.vitals.surroundings.is_run_unwritable)
    };
    for member in survey.members.iter().filter(is_blocked) {
        findings.rule(PlanRule::DiskRoom).member(member.view).refuse(
            Problem::observed(format!(
                "no run can take its lock on the host of {member}, because /run is full or read-only"
            ))
            .expected(format!("every change needs a lock in {directory}"))
            .fix("free up space in /run. If the journal has filled it, run `journalctl --vacuum-size=50M` there"),
        );
    }
}

/// Checks that the runtime can start the member, and that its certificates are usable.
pub fn check_service(input: &Input<'_>, member: &SurveyedMember<'_>, findings: &mut Findings) {
    let Input { cluster, .. } = *input;
    planner(&cluster.runtime_of(&member.view.name)).check_member(input, member, findings);
    certificates(member, findings);
}

/// Compares the spec's declarations with the configuration of the existing members.
pub fn check_declared(cluster: &Cluster, survey: &Survey<'_>, knowledge: &Knowledge, findings: &mut Findings) {
    // An option is a mistake in the spec if the declared version rejects it, or if it is unknown and no member has it.
    let has = |option: &str| {
        survey.members.iter().any(|member| member.facts().is_some_and(|facts| facts.option(option).is_some()))
    };
    let is_invalid = |option: &str| match knowledge.flag_state(option, &cluster.version) {
        FlagState::Absent { .. } => true,
        FlagState::Unknown => !has(option),
        _ => false,
    };
    for (option, value) in cluster.settings.iter().filter(|(option, _)| is_invalid(option)) {
        declared::refuse_setting(option, value, &cluster.version, knowledge, findings);
    }
    for member in &survey.members {
        check_declared_options(cluster, member, knowledge, &is_invalid, findings);
        check_binary_exists(member, findings);
    }
}

pub(crate) fn election_timeout(member: &SurveyedMember<'_>, knowledge: &Knowledge) -> Duration {
    let version = version_of(member);
    let set = member.facts().and_then(|facts| facts.option("election-timeout")).map(|option| option.value.as_str());
    let value = knowledge.flag("election-timeout").zip(version).and_then(|(flag, at)| flag.effective(set, at));
    Duration::from_millis(value.and_then(|value| value.trim().parse().ok()).unwrap_or_default())
}

/// Warns if the binary's symlink target or directory name will no longer match the member's version.
fn warn_misleading_binary_path(cluster: &Cluster, member: &SurveyedMember<'_>, findings: &mut Findings) {
    let (Some(facts), Some(etcd)) = (member.facts(), member.etcd()) else { return };
    let present = &etcd.server_version;
    let declared = &cluster.version;
    let path = &facts.binary.path;
    let own = member.own_process();
    let file = own.map_or(path, |process| &process.exe);
    let dir = file.rsplit_once('/').map_or("", |(dir, _)| dir);
    if present == declared || !facts.has_binary_on_host() {
        return;
    }
    if let Some(target) = &facts.binary.link_target {
        let new = layout::staged(&cluster.runtime, declared, "etcd");
        let text = format!("{path} is a symlink to {target}; it will point to {new}, and {target} is left unchanged");
        findings.rule(PlanRule::BinaryLink).member(member.view).warn(text);
    } else if dir.contains(&present.to_string()) {
        let text = format!(
            "the new binary replaces the old one at {file}, in a directory named after {present}. To use a directory \
             named after {declared}, first have the unit start etcd from there"
        );
        findings.rule(PlanRule::BinaryFolder).member(member.view).warn(text);
    }
}

/// Warns that etcdctl is not upgraded, with one warning for all members that share a path.
fn warn_etcdctl_not_upgraded(cluster: &Cluster, survey: &Survey<'_>, path: &Transition, findings: &mut Findings) {
    let mut by_dir: BTreeMap<&str, Vec<MemberName>> = BTreeMap::new();
    for member in survey.members.iter().filter(|member| path.left.contains(&member.view.name)) {
        let (Some(facts), Some(etcd)) = (member.facts(), member.etcd()) else { continue };
        // Before a downgrade, etcdctl has either stayed at the older version or knows all of its commands.
        if facts.binary.with_etcdctl && etcd.server_version.minor() < cluster.version.minor() {
            let dir = facts.binary.path.rsplit_once('/').map_or("", |(dir, _)| dir);
            by_dir.entry(dir).or_default().push(member.view.name.clone());
        }
    }
    for (dir, members) in by_dir {
        let text = format!(
            "{dir}/etcdctl stays at the version that {} now. To update it to {}, add release {{ tools = \"update\" }}",
            names_with_verb(&members, "has", "have"),
            cluster.version
        );
        findings.rule(PlanRule::EtcdctlStays).warn(text);
    }
}

/// Refuses if a running member's binary is missing from disk, because the member could not restart.
fn check_binary_exists(member: &SurveyedMember<'_>, findings: &mut Findings) {
    let (MemberState::Serving { facts: Some(facts), .. } | MemberState::Silent { facts, .. }) = member.status else {
        return;
    };
    if facts.binary.size.is_some() {
        return;
    }
    let path = &facts.binary.path;
    let problem = if let Some(container) = &facts.container {
        Problem::observed(format!("{path} names the image {}, which the host does not have", container.image))
            .expected("the image of the next start must be the running one or the declared release")
            .fix("name the running image in that file again, or pull this one; then plan again")
    } else if facts.binary.unseen {
        let obstacle = match path.as_str() {
            "" => "lacks permission to identify its binary".to_owned(),
            path => format!("cannot access the directory of its binary {path}"),
        };
        Problem::observed(format!("{member} is running, but quorate's account {obstacle}"))
            .expected("quorate must be able to read and replace a member's binary")
            .fix(match member.host() {
                Some(host) if host.unprivileged => traces::BECOME_ROOT,
                _ => "find out what denies root access on that host (SELinux, a squashed NFS mount)",
            })
    } else {
        let copy = match member.own_process() {
            Some(process) => {
                format!("run `cp /proc/{}/exe {path}` on that host and restore the file's owner", process.pid)
            }
            None => "restore the running binary at that path".to_owned(),
        };
        Problem::observed(format!("{member} is running, but its binary {path} is missing"))
            .expected("the binary on disk must be the running one or the declared release")
            .fix(format!("while the member is still running, {copy}; then plan again"))
    };
    findings.rule(PlanRule::BinaryOnDisk).member(member.view).refuse(problem);
}

/// Returns the size of a member's rollback point: its data directory, plus its WAL if that is stored elsewhere.
pub fn rollback_point_size(facts: &MemberFacts) -> Bytes {
    let wal = facts.data_dir.wal_dir.as_ref().and(facts.data_dir.wal_size).unwrap_or_default();
    Bytes(facts.data_dir.size.0.saturating_add(wal.0))
}

/// Returns whether rollback points are taken. Either all members to be changed take one or none does, because a
/// rollback needs the full set.
pub fn takes_rollback_points(cluster: &Cluster, survey: &Survey<'_>, path: &Transition) -> Toggle {
    let wanted = cluster.rollback_points.enabled == Toggle::On && path.is_rung();
    if wanted && too_large_for_rollback_points(cluster, survey, path).is_empty() { Toggle::On } else { Toggle::Off }
}

/// Returns the members whose data exceeds `rollback_points.max_size`, with their sizes.
pub fn too_large_for_rollback_points<'s>(
    cluster: &Cluster,
    survey: &'s Survey<'_>,
    path: &Transition,
) -> Vec<(&'s SurveyedMember<'s>, Bytes)> {
    let left = survey.members.iter().filter(|member| path.left.contains(&member.view.name));
    left.filter_map(|member| Some((member, rollback_point_size(member.facts()?))))
        .filter(|(_, size)| *size > cluster.rollback_points.max_size)
        .collect()
}

/// Checks that a stopped member's binary can be identified, because the member will be started on it.
fn binary(member: &SurveyedMember<'_>, findings: &mut Findings) {
    let MemberState::Stopped { facts } = member.status else {
        return;
    };
    if facts.binary.version.is_none() || facts.binary.sha256.is_none() {
        let (what, fix) = match &facts.container {
            Some(container) => {
                (&container.image, format!("name the image that the other members run in {}", facts.binary.path))
            }
            None => (
                &facts.binary.path,
                "install the release that the other members run at that path, start the member".to_owned(),
            ),
        };
        findings.rule(PlanRule::MemberBinary).member(member.view).refuse(
            Problem::observed(format!("{member} is down, and {what} is missing or does not run"))
                .expected(
                    "the binary of a stopped member must report its version, so that quorate knows which version \
                     wrote its data",
                )
                .fix(format!("{fix}, then plan again. {IF_INSTALLED}")),
        );
    }
}

fn check_declared_options(
    cluster: &Cluster,
    member: &SurveyedMember<'_>,
    knowledge: &Knowledge,
    is_invalid: &dyn Fn(&str) -> bool,
    findings: &mut Findings,
) {
    let Some(facts) = member.facts() else {
        return;
    };
    let may_change = cluster.rollout.settings == SettingsPolicy::Rewrite;
    let not_rewritable = settings::unsettable_options(cluster, member, knowledge);
    for (name, declared) in cluster.settings.iter().filter(|(name, _)| !is_invalid(name)) {
        let live = live(facts, name, knowledge);
        let why = not_rewritable.get(name);
        let is_location = settings::is_data_location(name);
        if is_location && destination(cluster, member, DataPart::Wal).is_some() {
            continue;
        }
        if !options::differs(facts, name, declared, knowledge) || (may_change && why.is_none() && !is_location) {
            continue;
        }
        let live_text = live.map_or_else(|| "not set".to_owned(), |value| format!("\"{value}\""));
        let caveat = if facts.is_guessed(name) {
            ", according to its current unit (quorate's account cannot read the settings of the running process)"
        } else {
            ""
        };
        let present =
            member.etcd().map(|etcd| &etcd.server_version).filter(|present| !knowledge.has_flag(name, present));
        let fix = match (present, &facts.config_file) {
            (Some(present), _) => format!(
                "remove it from `settings` until all members run {}, because {present} does not recognize it",
                cluster.version
            ),
            _ if declared.is_empty() => "remove it from the member's configuration, and restart the member".to_owned(),
            (None, Some(file)) => match line_to_write(name, declared, &cluster.version, knowledge) {
                Ok(line) => format!("write {line} in {file} and restart the member, or remove it from `settings`"),
                Err(_) => "configure the member with arguments instead of a config file, or remove the option from \
                           `settings`"
                    .to_owned(),
            },
            (None, None) => {
                "set it in the member's configuration and restart the member, or remove it from `settings`".to_owned()
            }
        };
        let instead = match why {
            _ if is_location => format!(" (move the WAL too){}", consent_to_move(cluster)),
            Some(why) => format!(" (quorate cannot change it: {why})"),
            None => "; or set settings = \"rewrite\" in the `rollout` block to have quorate set it and restart the \
                 members one at a time"
                .to_owned(),
        };
        findings.rule(PlanRule::SettingsAsDeclared).member(member.view).refuse(
            Problem::observed(format!("{name} is {live_text} on {member}{caveat}"))
                .expected(format!("the spec declares {name} = \"{declared}\""))
                .fix(format!("{fix}{instead}")),
        );
    }
    if let Some(wanted) = other_data_dir(cluster, member)
        && !is_movable(cluster, member)
    {
        findings.rule(PlanRule::DataDirAsDeclared).member(member.view).refuse(
            Problem::observed(format!("{member} keeps its data in {}", facts.data_dir.path))
                .expected(format!("the spec sets data_dir = \"{wanted}\""))
                .fix(format!("correct data_dir in the spec, or remove it{}", consent_to_move(cluster))),
        );
    }
}

fn consent_to_move(cluster: &Cluster) -> &'static str {
    if may_edit(cluster) || cluster.runtime.shares_one_template() {
        return "";
    }
    ". To have quorate move it, set settings = \"rewrite\" in the `rollout` block"
}

/// A member whose `data-dir` was mistyped looks as if it had lost its data.
pub(crate) fn check_data_not_elsewhere(cluster: &Cluster, survey: &Survey<'_>, findings: &mut Findings) {
    for member in &survey.members {
        let Some(facts) = member.facts() else { continue };
        let Some(wanted) = missed_data_dir(cluster, member) else {
            continue;
        };
        findings.rule(PlanRule::DataDirAsDeclared).member(member.view).refuse(
            Problem::observed(format!("{member} is configured with {}, which has no data", facts.data_dir.path))
                .expected(format!("the spec sets data_dir = \"{wanted}\", where its data may still be"))
                .fix(
                    "correct the member's data-dir and start it. If the new directory is right, correct data_dir in \
                 the spec",
                ),
        );
    }
}

pub fn certificates(member: &SurveyedMember<'_>, findings: &mut Findings) {
    if let Some(facts) = member.facts() {
        let fix = "fix the files (owner, mode, content), or correct the path";
        check_certificate_files(member.view, &facts.certificates, fix, findings);
    }
}

/// Checks the certificates of an existing or new member. `fix` is the hint for an unusable one.
pub fn check_certificate_files(
    view: &MemberView,
    certificates: &[CertificateFacts],
    fix: &str,
    findings: &mut Findings,
) {
    for certificate in certificates {
        if let Some(problem) = health::certificates::readable(certificate) {
            let expected =
                "a member's certificates and keys must be readable and match each other, or it fails to restart";
            findings.rule(PlanRule::CertificateReadable).member(view).refuse(problem.fix(fix).expected(expected));
        } else if let Some(problem) = health::certificates::valid(certificate) {
            let expected = "certificates must be currently valid, or the member's peers reject it after a restart";
            let problem = problem.fix("renew the certificate first");
            findings.rule(PlanRule::CertificateValid).member(view).refuse(problem.expected(expected));
        }
    }
}
