//! What `maintain`, `prepare-stop` and `reboot` print besides plans and runs.

use serde_json::Value;

use crate::plan::unattended::{Agenda, Chore, DueChore, Hindrance};
use crate::session::maintain::MaintenanceCheck;
use crate::units::{ClusterName, Timestamp};
use crate::view::fleet::{Outcome, Row};
use crate::view::output::Output;
use crate::view::prelude::*;
use crate::view::terminal::words::{listed, names};

fn line(tone: Tone, text: &str, style: Style) -> String {
    let mut page = Page::new(style.unwrapped());
    page.text(0, tone, text);
    page.finish()
}

pub(crate) fn no_reboot_json(cluster: &ClusterName) -> Value {
    Output::NoReboot { cluster }.to_value()
}

pub(crate) fn no_reboot_text(cluster: &ClusterName, style: Style) -> String {
    line(Tone::Strong, &format!("No host of cluster {cluster} asks for a reboot."), style)
}

pub(crate) fn stop_prepared_json(cluster: &ClusterName, member: &MemberName, leader: Option<&MemberName>) -> Value {
    Output::StopPrepared { cluster, member, leader }.to_value()
}

pub(crate) fn stop_prepared_text(member: &MemberName, leader: Option<&MemberName>, style: Style) -> String {
    let leadership = match leader {
        Some(leader) if leader == member => " It stays the leader until then.".to_owned(),
        Some(leader) => format!(" The leader is {leader}."),
        None => String::new(),
    };
    line(Tone::Good, &format!("{member} can stop now.{leadership}"), style)
}

/// The result of `maintain` for one cluster. The service passes the time.
pub(crate) fn maintenance_line(row: &Row, at: Option<Timestamp>, style: Style) -> String {
    let time = at.map(|at| format!("{at} ")).unwrap_or_default();
    line(row.outcome.tone(), &format!("{time}Cluster {}: {}.", row.cluster, row.detail.trim_end_matches('.')), style)
}

/// Describes what is left after the chores that are `done`.
pub(crate) fn maintenance_row(cluster: &ClusterName, done: &[DueChore], left: &MaintenanceCheck) -> Row {
    let (outcome, detail) = match left {
        MaintenanceCheck::NotDeclared => {
            (Outcome::NoChanges, "nothing is due, because it has no maintenance block".to_owned())
        }
        MaintenanceCheck::RunUnderWay { run } => (Outcome::Skipped, format!("maintenance waits for run {run}")),
        MaintenanceCheck::Agenda(agenda) => describe_agenda(done, agenda),
    };
    Row::new(cluster, outcome, None, detail)
}

fn describe_agenda(done: &[DueChore], agenda: &Agenda) -> (Outcome, String) {
    let describe_all = |chores: &[DueChore]| listed(&chores.iter().map(describe_chore).collect::<Vec<_>>());
    let (mut outcome, mut parts) = (Outcome::NoChanges, Vec::new());
    if !done.is_empty() {
        outcome = Outcome::Applied;
        parts.push(format!("finished {}", describe_all(done)));
    }
    if !agenda.waiting.is_empty() {
        outcome = Outcome::Paused;
        parts.push(format!("{} must wait for the window", describe_all(&agenda.waiting)));
    }
    if !agenda.hindrances.is_empty() {
        outcome = Outcome::Blocked;
        let reasons: Vec<String> = agenda.hindrances.iter().map(describe_hindrance).collect();
        parts.push(format!("left to a person: {}", reasons.join("; ")));
    }
    (outcome, if parts.is_empty() { "nothing is due".to_owned() } else { parts.join("; ") })
}

fn noun(chore: Chore) -> &'static str {
    match chore {
        Chore::Replace => "replacement",
        Chore::Renew => "certificate renewal",
        Chore::Defrag => "defragmentation",
        Chore::Reboot => "reboot",
    }
}

fn describe_chore(DueChore { chore, members }: &DueChore) -> String {
    match members.as_slice() {
        [] => format!("the rest of the {}", noun(*chore)),
        members => format!("the {} of {}", noun(*chore), names(members)),
    }
}

fn describe_hindrance(hindrance: &Hindrance) -> String {
    match hindrance {
        Hindrance::Fault { summary } => summary.clone(),
        Hindrance::NotServing(member) => format!("{member} is not known to be serving"),
        Hindrance::UnfinishedRun { run } => format!("run {run} is not finished, so repeat its command"),
        Hindrance::SecondFailure { member, run } => {
            format!("{member} is damaged, less than a day after run {run} set out to replace it")
        }
        Hindrance::FailedBefore { chore, run } => format!("the {} has failed in run {run}", noun(*chore)),
        Hindrance::RebootedBefore { member, run } => {
            format!("the host of {member} asks for a reboot, less than a day after run {run} rebooted it")
        }
        Hindrance::MoreThanRenewal => "the certificates need more than a renewal, which is a job for apply".to_owned(),
        Hindrance::Unknown { chore: Chore::Defrag, member } => {
            format!("{member} does not report how much of its database is free, which takes etcd 3.4")
        }
        Hindrance::Unknown { chore, member } => format!("it is unknown whether {member} needs a {}", noun(*chore)),
    }
}
