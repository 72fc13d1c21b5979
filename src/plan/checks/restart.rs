//! Restart: would a member that is stopped come back as it runs now, whatever its binary?

use crate::observe::inventory::{DeniedFile, MemberFacts, OptionFact, Permission};
use crate::plan::checks::findings::{Findings, Words};
use crate::plan::rules::PlanRule;
use crate::plan::survey::Surveyed;

/// Checks one that is to be stopped and started.
pub fn check(member: &Surveyed<'_>, findings: &mut Findings) {
    let Some(facts) = member.facts() else { return };
    for file in &facts.restart.denied {
        refuse_denied(member, file, findings);
    }
    match other_data_by_options(facts).or_else(|| other_data_by_config_file(facts)) {
        Some(seen) => refuse_other_data(member, &seen, findings),
        None => warn_of_changes(member, facts, findings),
    }
}

/// Checks one whose data directory is read while it runs: that is the one it writes to.
pub fn check_data_dir(member: &Surveyed<'_>, findings: &mut Findings) {
    if let Some(seen) = member.facts().and_then(other_data_by_config_file) {
        refuse_other_data(member, &seen, findings);
    }
}

fn other_data_by_options(facts: &MemberFacts) -> Option<String> {
    // Where it could not be told what is set, there is nothing to compare.
    let next = facts.next_start.as_ref().filter(|next| !next.options.is_empty())?;
    ["data-dir", "wal-dir"].into_iter().find_map(|name| {
        let of = |options: &[OptionFact]| {
            let set = options.iter().find(|option| option.name == name && option.effective);
            set.map_or("none", |option| option.value.trim_end_matches('/')).to_owned()
        };
        let (now, then) = (of(&facts.options), of(&next.options));
        (now != then).then(|| format!("runs with {name} {now}, and would be started with {name} {then}"))
    })
}

fn other_data_by_config_file(facts: &MemberFacts) -> Option<String> {
    let (open, file) = facts.restart.open_elsewhere.as_ref().zip(facts.config_file.as_ref())?;
    let wal = facts.data_dir.wal_dir.as_ref().map(|wal| format!(" and wal-dir {wal}")).unwrap_or_default();
    Some(format!("writes to {open}, and {file} would start it with data-dir {}{wal}", facts.data_dir.path))
}

fn refuse_other_data(member: &Surveyed<'_>, seen: &str, findings: &mut Findings) {
    findings.refuse(
        PlanRule::DataAtNextStart,
        Some(member.view),
        Words {
            seen: format!("{} {seen}: its configuration was changed since it was started", member.view.name),
            must: "a member that is restarted finds its data".to_owned(),
            fix: "put that option back to what it was; to move the data, do that first, by itself: stop the member, move \
                  it, start the member"
                .to_owned(),
        },
        None,
    );
}

fn refuse_denied(member: &Surveyed<'_>, file: &DeniedFile, findings: &mut Findings) {
    let DeniedFile { path, needs, account, owner, mode } = file;
    let verb = match needs {
        Permission::Read => "read",
        Permission::Run => "run",
    };
    findings.refuse(
        PlanRule::StartPermitted,
        Some(member.view),
        Words {
            seen: format!(
                "the account {account} that runs {} cannot {verb} {path} (owner {owner}, mode {mode}, or a folder above it)",
                member.view.name
            ),
            must: "a member can run its binary and read its config file: else a restart would fail".to_owned(),
            fix: format!("let {account} {verb} it (chmod, chown), then plan again"),
        },
        None,
    );
}

fn warn_of_changes(member: &Surveyed<'_>, facts: &MemberFacts, findings: &mut Findings) {
    let name = &member.view.name;
    let by_other = facts.started_by_other.then(|| {
        format!(
            "the unit of {name} does not start etcd itself: whether a restart brings {name} the options that it runs with now cannot be \
             told. See that its configuration was not changed since it was started"
        )
    });
    let in_file = facts.config_file.as_ref().filter(|_| facts.restart.config_is_newer).map(|file| {
        format!(
            "{file} was written after {name} had read it: the restart brings what it says now, and what that changes cannot be told. \
             Where it was not meant to come with this run, put the file back first"
        )
    });
    let in_options = facts.changes_at_next_start().map(|(brings, drops)| {
        format!("its configuration was changed since it was started: the restart brings {brings} and drops {drops}")
    });
    for text in [by_other, in_file, in_options].into_iter().flatten() {
        findings.warn(PlanRule::NextStart, Some(name), text, None);
    }
}
