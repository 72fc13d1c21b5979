//! Checks that a member would restart with its current data and configuration, whichever binary it gets.

use crate::facts::inventory::BOOTSTRAP_OPTIONS;
use crate::facts::inventory::{DeniedFile, MemberFacts, OptionFact};
use crate::facts::settings::SettingsKind;
use crate::facts::surroundings::RunnerState;
use crate::facts::survey::SurveyedMember;
use crate::health::volume::missing_volume;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::rules::PlanRule;
use crate::units::Problem;

/// Checks a member that will be stopped and started.
pub fn check(member: &SurveyedMember<'_>, findings: &mut Findings) {
    let Some(facts) = member.facts() else { return };
    check_volume(member, findings);
    check_inheritance(member, findings);
    if let Some(host) = member.host().filter(|host| host.vitals.is_account_missing) {
        let account = host.vitals.account.as_deref().unwrap_or_default();
        findings.rule(PlanRule::StartPermitted).member(member.view).refuse(
            Problem::new(
                "a member must have its account, or it fails to restart",
                format!("the account {account} does not exist"),
            )
            .fix(format!("create it again, with the number that owns {}", facts.data_dir.path)),
        );
    }
    for program in member.host().into_iter().flat_map(|host| &host.vitals.unusable_programs) {
        findings.rule(PlanRule::StartPermitted).member(member.view).refuse(
            Problem::observed(format!("its unit runs {program} before etcd, but that is missing or not executable"))
                .expected("every ExecStartPre of a member's unit must succeed, or it fails to restart")
                .fix("install that program, or remove the line and run `systemctl daemon-reload`"),
        );
    }
    for untried in member.host().into_iter().flat_map(|host| &host.vitals.untried) {
        findings
            .rule(PlanRule::StartUnproved)
            .member(member.view)
            .warn(format!("its next start is not proved: {untried}"));
    }
    for file in &facts.restart.denied {
        refuse_denied(member, file, findings);
    }
    match data_dir_change_in_options(facts).or_else(|| data_dir_change_in_config_file(facts)) {
        Some(seen) => refuse_data_dir_change(member, &seen, findings),
        None => warn_pending_changes(member, facts, findings),
    }
}

/// Returns why the member's next start would differ from its last one, or why that cannot be ruled out.
pub(crate) fn doubt_about_next_start(member: &SurveyedMember<'_>) -> Option<String> {
    let mut findings = Findings::default();
    check(member, &mut findings);
    // That is a decision of its own, which the spec may accept.
    findings.warnings.into_iter().find(|warning| !warning.is(PlanRule::StartUnproved)).map(|warning| warning.observed)
}

pub(in crate::plan) fn check_volume(member: &SurveyedMember<'_>, findings: &mut Findings) {
    if let Some(problem) = missing_volume(member.view) {
        findings.rule(PlanRule::ContainerReplaceable).member(member.view).refuse(problem);
    }
}

/// A replacement must not remove a member that nothing could start again.
pub(in crate::plan) fn check_runner(member: &SurveyedMember<'_>, findings: &mut Findings) {
    let Some(runner) = member.host().and_then(|host| host.vitals.surroundings.runner_fault.as_ref()) else { return };
    if !runner.is_mount() && !matches!(runner.state, RunnerState::Failed | RunnerState::Masked) {
        return;
    }
    let unit = &runner.unit;
    findings.rule(PlanRule::MemberCanJoin).member(member.view).refuse(
        Problem::observed(format!("it needs {unit}, which is not active"))
            .expected("a member must be able to start before the member list changes")
            .fix(format!("correct what {unit} reports (`journalctl -u {unit}`), and start it")),
    );
}

/// Compares what the next start gets from its host with what the process has.
fn check_inheritance(member: &SurveyedMember<'_>, findings: &mut Findings) {
    let (Some(host), Some(etcd)) = (member.host(), member.etcd()) else { return };
    let surroundings = &host.vitals.surroundings;
    if let Some(url) = host.vitals.cut_off_by_proxy.iter().find(|url| surroundings.next_proxies.divert(url)) {
        return findings.rule(PlanRule::ProxySparesPeers).member(member.view).refuse(
            Problem::new("a restarted member must reach its peers", format!("its proxy does not reach {url}"))
                .fix("add the addresses of all members to its NO_PROXY, or remove the proxy. Then restart the member"),
        );
    }
    if surroundings.inherited.is_empty() {
        return;
    }
    let changes = crate::units::listed(surroundings.inherited.iter().map(String::as_str));
    let observed = format!("its next start gets {changes}, which the running process does not have");
    let mut peer_urls =
        etcd.members.iter().filter(|entry| entry.id != etcd.member_id).flat_map(|entry| &entry.peer_urls);
    match peer_urls.find(|url| surroundings.next_proxies.divert(url) && !surroundings.proxies.divert(url)) {
        Some(url) => findings.rule(PlanRule::ProxySparesPeers).member(member.view).refuse(
            Problem::new(
                "a restarted member must reach its peers",
                format!("{observed}. It would connect to {url} through that proxy"),
            )
            .fix("add the addresses of all members to NO_PROXY there, or remove the proxy"),
        ),
        None if surroundings.inherited.iter().any(|change| is_option(change)) => {
            findings.rule(PlanRule::UnreviewedEdit).member(member.view).warn(observed);
        }
        None => findings.rule(PlanRule::NextStart).member(member.view).warn(observed),
    }
}

/// Checks that a running member writes to its configured data directory, before that directory is read.
pub fn check_data_dir(member: &SurveyedMember<'_>, findings: &mut Findings) {
    if let Some(seen) = member.facts().and_then(data_dir_change_in_config_file) {
        refuse_data_dir_change(member, &seen, findings);
    }
}

fn data_dir_change_in_options(facts: &MemberFacts) -> Option<String> {
    // There is nothing to compare if the options for the next start are unknown.
    let next = facts.next_start.as_ref().filter(|next| !next.options.is_empty())?;
    ["data-dir", "wal-dir"].into_iter().find_map(|name| {
        let value_in = |options: &[OptionFact]| {
            let set = options.iter().find(|option| option.name == name && option.effective);
            set.map_or("none", |option| option.value.trim_end_matches('/')).to_owned()
        };
        let now = value_in(&facts.options);
        let at_restart = value_in(&next.options);
        (now != at_restart).then(|| format!("runs with {name} {now}, but would restart with {name} {at_restart}"))
    })
}

fn data_dir_change_in_config_file(facts: &MemberFacts) -> Option<String> {
    let (open, file) = facts.restart.open_elsewhere.as_ref().zip(facts.config_file.as_ref())?;
    let wal = facts.data_dir.wal_dir.as_ref().map(|wal| format!(" and wal-dir {wal}")).unwrap_or_default();
    Some(format!("writes to {open}, but {file} would restart it with data-dir {}{wal}", facts.data_dir.path))
}

fn refuse_data_dir_change(member: &SurveyedMember<'_>, seen: &str, findings: &mut Findings) {
    findings.rule(PlanRule::DataAtNextStart).member(member.view).refuse(
        Problem::observed(format!("{member} {seen}, because its configuration changed after it started"))
            .expected("a member must find its data after a restart")
            .fix("revert that option. To move the data, then change data_dir or wal-dir in the spec"),
    );
}

fn refuse_denied(member: &SurveyedMember<'_>, file: &DeniedFile, findings: &mut Findings) {
    let DeniedFile { path, needs, account, owner, mode } = file;
    let verb = needs.verb();
    findings.rule(PlanRule::StartPermitted).member(member.view).refuse(
        Problem::observed(format!(
            "the account {account}, which runs {member}, cannot {verb} {path} (owner {owner}, mode {mode}; a parent \
             directory may also deny access)"
        ))
        .expected("a member must be able to run its binary, read its config file and write to its data, or it fails to restart")
        .fix(format!("allow {account} to {verb} the file (chmod, chown), then plan again")),
    );
}

fn warn_pending_changes(member: &SurveyedMember<'_>, facts: &MemberFacts, findings: &mut Findings) {
    let name = &member.view.name;
    let via_wrapper = facts.started_by_other.then(|| {
        format!(
            "the unit of {name} does not start etcd directly, so quorate cannot tell whether {name} would restart \
             with its current options. Check that its configuration has not changed since it started"
        )
    });
    let edited_file = if has_unknown_edit(member, facts) { facts.config_file.as_ref() } else { None };
    let in_file = edited_file.map(|file| {
        format!(
            "{file} was modified after {name} read it. The restart applies the new content, and quorate cannot tell \
             what that changes. If the change should not be part of this run, revert the file first"
        )
    });
    let in_options = facts.changes_at_next_start().map(|(added, dropped)| {
        format!("its configuration changed after it started: the restart adds {added} and drops {dropped}")
    });
    // A wrapper always hides its options, so asking about it would be no help.
    if let Some(text) = via_wrapper {
        findings.rule(PlanRule::NextStart).member(name).warn(text);
    }
    for text in [in_file, in_options].into_iter().flatten() {
        findings.rule(PlanRule::UnreviewedEdit).member(name).warn(text);
    }
}

/// Whether a pending edit is known, and only sets options to what the spec declares, or adds some that the declared version lacks.
/// The plan removes or refuses those.
pub(in crate::plan) fn is_edit_harmless(input: &Input<'_>, member: &SurveyedMember<'_>) -> bool {
    let (Some(host), Some(facts)) = (member.host(), member.facts()) else { return false };
    if has_unknown_edit(member, facts) || host.vitals.surroundings.inherited.iter().any(|change| is_option(change)) {
        return false;
    }
    let Some(next) = &facts.next_start else { return true };
    let value_in = |options: &[OptionFact], name: &str| {
        options.iter().find(|option| option.effective && option.name == name).map(|option| option.value.clone())
    };
    let mut names = facts.options.iter().chain(&next.options).map(|option| option.name.as_str());
    names.all(|name| {
        let now = value_in(&facts.options, name);
        let then = value_in(&next.options, name);
        let is_declared = then.is_some() && then.as_ref() == input.cluster.settings.get(name);
        let is_foreign = now.is_none() && !input.knowledge.has_flag(name, &input.cluster.version);
        now == then || is_declared || is_foreign || BOOTSTRAP_OPTIONS.contains(&name)
    })
}

fn is_option(inherited: &str) -> bool {
    inherited.starts_with("ETCD_")
}

fn has_unknown_edit(member: &SurveyedMember<'_>, facts: &MemberFacts) -> bool {
    facts.restart.config_is_newer && !has_own_last_edit(member, facts)
}

/// Whether the config file is as a run has left it, which edits `initial-cluster` without a restart.
fn has_own_last_edit(member: &SurveyedMember<'_>, facts: &MemberFacts) -> bool {
    let Some(file) = facts.files.iter().find(|file| file.kind == SettingsKind::ConfigFile) else { return false };
    let mut records = member.host().into_iter().flat_map(|host| &host.kept_settings);
    records
        .any(|kept| kept.member == member.view.name && kept.edit.path == file.path && kept.edit.after == file.sha256())
}
