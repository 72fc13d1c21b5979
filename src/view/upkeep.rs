//! What `maintain`, `prepare-stop` and `reboot` print besides plans and runs.

use crate::facts::holds::{Hold, Reservation};
use crate::plan::commands::unattended::{Agenda, Chore, Delay, DueChore, Expiring, Hindrance, MAX_REPLACEMENTS, Owed};
use crate::session::maintain::MaintenanceCheck;
use crate::units::{ClusterName, MemberName, Timestamp, group_pairs, listed, quorate};
use crate::view::fleet::{ClusterOutcome, Row};
use crate::view::terminal::page::{Style, Tone, paragraph};

fn line(tone: Tone, text: &str, style: Style) -> String {
    paragraph(tone, text, style.unwrapped())
}

pub(crate) fn no_reboot_text(cluster: &ClusterName, style: Style) -> String {
    line(Tone::Strong, &format!("No host of cluster {cluster} asks for a reboot."), style)
}

pub(crate) fn stop_prepared_text(
    member: &MemberName,
    leader: Option<&MemberName>,
    reservation: &Reservation,
    style: Style,
) -> String {
    let leadership = match leader {
        Some(leader) if leader == member => " It stays the leader until then.".to_owned(),
        Some(leader) => format!(" The leader is {leader}."),
        None => String::new(),
    };
    let until = reservation.until.whole_second();
    let reserved = match reservation.process {
        Some(_) => format!("No other member may stop until it is back, or until {until}."),
        None => format!("No other member may stop until {until}."),
    };
    line(Tone::Good, &format!("{member} can stop now.{leadership}"), style) + &line(Tone::Plain, &reserved, style)
}

pub(crate) fn holds_text(cluster: &ClusterName, holds: &[Hold], style: Style) -> String {
    if holds.is_empty() {
        return line(Tone::Good, &format!("Cluster {cluster}: the state has no pause and no reservation."), style);
    }
    holds.iter().map(|hold| line(Tone::Warn, &format!("Cluster {cluster}: {hold}."), style)).collect()
}

pub(crate) fn dismissed_text(dismissed: &[Owed], style: Style) -> String {
    if dismissed.is_empty() {
        return line(Tone::Strong, "There is nothing to dismiss.", style);
    }
    dismissed.iter().map(|owed| line(Tone::Strong, &format!("Dismissed: {owed}."), style)).collect()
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
            (ClusterOutcome::NoChanges, "nothing is due, because it has no maintenance block".to_owned())
        }
        MaintenanceCheck::RunUnderWay { run, .. } => {
            (ClusterOutcome::Skipped, format!("maintenance waits for run {run}"))
        }
        MaintenanceCheck::Agenda(agenda) => describe_agenda(done, agenda),
    };
    Row::new(cluster, outcome, None, detail)
}

fn describe_agenda(done: &[DueChore], agenda: &Agenda) -> (ClusterOutcome, String) {
    let describe_all = |chores: &[DueChore]| listed(chores.iter().map(describe_chore).collect::<Vec<_>>());
    let mut outcome = ClusterOutcome::NoChanges;
    let mut parts = Vec::new();
    if !done.is_empty() {
        outcome = ClusterOutcome::Applied;
        parts.push(format!("finished {}", describe_all(done)));
    }
    for (delay, chores) in group_pairs(agenda.waiting.iter().map(|(chore, delay)| (delay, chore.clone()))) {
        let reason = match delay {
            Delay::Window => " for the window".to_owned(),
            Delay::Held(hold) => format!(", because {hold}"),
            Delay::HostBusy(obstacle) => format!(", because {obstacle}"),
            Delay::OrphanedHook { ends_by } => {
                format!(" until {ends_by}, because a hook of the killed run may still be at work")
            }
            Delay::Postponed { reason } => format!(", because {reason}"),
            // The hindrances say why.
            Delay::OtherWork => continue,
        };
        outcome = ClusterOutcome::Paused;
        parts.push(format!("{} must wait{reason}", describe_all(&chores)));
    }
    if !agenda.hindrances.is_empty() {
        outcome = ClusterOutcome::Blocked;
        let reasons: Vec<String> = agenda.hindrances.iter().map(describe_hindrance).collect();
        parts.push(format!("left to a person: {}", reasons.join("; ")));
    }
    if parts.is_empty() {
        parts.push("nothing is due".to_owned());
        parts.extend(agenda.pauses.iter().map(Hold::to_string));
    }
    (outcome, parts.join("; "))
}

fn describe_chore(DueChore { chore, members, .. }: &DueChore) -> String {
    match members.as_slice() {
        [] => format!("the rest of the {}", chore.noun()),
        members => format!("the {} of {}", chore.noun(), listed(members)),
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
        Hindrance::Owed(owed @ Owed::Turn(_)) => {
            format!("{owed} ({} or {} ends that)", quorate!("maintain"), quorate!("maintain", "dismiss"))
        }
        Hindrance::Owed(owed) => format!("{owed} ({} lets maintenance go on)", quorate!("maintain", "dismiss")),
        Hindrance::TooManyReplacements { member } => {
            format!("{member} is damaged, and {MAX_REPLACEMENTS} members were already replaced within a week")
        }
        Hindrance::CopiedMajority { member, copies } => format!(
            "{member} may be the member with the right data, because the members have differed with no majority, and {} may \
             have copied the leader's database since",
            listed(copies)
        ),
        Hindrance::UnitByHand { member, state } => {
            format!("{member} needs a repair, but its unit was {state} by hand")
        }
        Hindrance::UnreviewedEdit { chore, member, doubt } => {
            let edit = "its unit or its options may have been edited, and no apply has accepted them";
            format!("the {} of {member} is not done unattended: {}", chore.noun(), doubt.as_deref().unwrap_or(edit))
        }
        Hindrance::Expires { what, at } => {
            let date = at.date();
            match what {
                Expiring::Members => {
                    format!("certificates expire on {date}, so renew them now with {}", quorate!("apply"))
                }
                Expiring::Authority => format!("the CA expires on {date}, and no certificate outlasts it"),
                Expiring::Controller => format!("the certificate of the `client` block expires on {date}"),
            }
        }
        Hindrance::RebootedBefore { member, run } => {
            format!("the host of {member} asks for a reboot, less than a day after run {run} rebooted it")
        }
        Hindrance::MoreThanRenewal => "the certificates need more than a renewal, which is a job for apply".to_owned(),
        Hindrance::UnsyncedDefrag { member } => format!(
            "{member} needs a defragmentation, after which its release can lose writes in a crash. Upgrade etcd, or run {} \
             and then `sync` on each host",
            quorate!("defrag")
        ),
        Hindrance::Unknown { chore: Chore::Defrag, member } => {
            format!("{member} does not report how much of its database is free, which takes etcd 3.4")
        }
        Hindrance::Unknown { chore, member } => format!("it is unknown whether {member} needs a {}", chore.noun()),
    }
}
