//! Checks of the cluster's history: the last run, the latest backup, and any unfinished replacement of its data.

use std::time::Duration;

use crate::drift::judge::Judge;
use crate::drift::{Check, Input, LastRun, LogDamage, NewestBackup, RunOutcome};
use crate::facts::survey::Survey;
use crate::health::{Judged, NotMade, one};
use crate::plan::commands::unattended::Owed;
use crate::plan::model::Refusal;
use crate::plan::options_differ;
use crate::plan::preconditions::checks::plain_data;
use crate::plan::preconditions::data_swap::{self, Notes};
use crate::units::{Age, Problem, Span, Timestamp, fix, quorate};

/// Fewer may be missed while another run has the lock.
const MISSED_INTERVALS: u32 = 3;

pub fn check(input: &Input<'_>, survey: &Survey<'_>, judge: &mut Judge) {
    judge.record(Check::ReplacementUnderWay, None, replacement(input));
    judge.record(Check::RunFinished, None, last_run(input, survey));
    if input.memory.has_damaged_baseline() {
        let observed = "the baseline in the state is damaged, so manual changes before now cannot be found";
        judge.record(Check::BaselineIntact, None, one(Some(Problem::new("the baseline is intact", observed))));
    }
    if let Some(max_age) = input.policy.backup {
        judge.record(Check::BackupRecent, None, newest_backup(input, max_age));
    } else if let Ok(Some(newest)) = &input.memory.newest_backup
        && let Some(interval) = newest.interval
    {
        judge.record(Check::BackupRecent, None, schedule_kept(input, newest, interval));
    } else if input.policy.expects_backups && matches!(input.memory.newest_backup, Ok(None)) {
        let problem = Problem::new("a backup, because the spec has a `backup` block", "no backup of this cluster");
        judge.record(Check::BackupRecent, None, one(Some(problem)));
    }
    if let Some(until) = &input.memory.log_until {
        judge.record(Check::LogCurrent, None, log_current(input, until));
        judge.record(Check::LogIntact, None, log_intact(input));
    }
}

/// The finding rests on the spec alone, because the backups that were withheld may be on another controller.
pub fn check_encryption_chosen(input: &Input<'_>, judge: &mut Judge) {
    let policy = &input.cluster.backup;
    if policy.store().is_none() {
        return;
    }
    let problem = plain_data::missing_choice(policy).map(|problem| Problem {
        observed: format!("{}. New ones stay on the machine that takes them", problem.observed),
        ..problem
    });
    judge.record(Check::EncryptionChosen, None, one(problem));
}

pub fn nothing_owed(owed: &Result<Vec<Owed>, String>) -> Judged {
    let problem = |owed: &Owed| {
        let subject = match owed {
            Owed::Turn(turn) => turn.member.as_str(),
            Owed::Job { task, .. } => task.word(),
            Owed::UnreadableRun { run } => run,
            Owed::ClientUrls { .. } => "clients",
        };
        Problem::new("every turn and every job is finished", owed.to_string()).about(subject).fix(owed.hint())
    };
    Ok(owed.as_ref().map_err(NotMade::unknown)?.iter().map(problem).collect())
}

/// A store that cannot be read is a finding, because nothing can be restored from it either.
fn log_current(input: &Input<'_>, until: &Result<Timestamp, String>) -> Judged {
    let timeout = input.cluster.backup.retention.log_timeout();
    let until = match until {
        Ok(until) => *until,
        Err(why) => {
            let text = Problem::new("the backups and any change log can be restored", why);
            return one(Some(text.with_hints(&input.memory.backup_hints)));
        }
    };
    let end = until.whole_second();
    let declared = format!("a change log no more than {} behind", Span::from(timeout));
    if until.since(input.now) > timeout {
        let observed = format!("it ends at {end}, in the future, so it is unknown whether its recorder runs");
        let hint = fix!("check the clocks of this machine and of the one that runs ", quorate!("backup", "-follow"));
        return one(Some(Problem::new(declared, observed).fix(hint)));
    }
    let lag = input.now.since(until);
    one((lag > timeout)
        .then(|| Problem::new(declared, format!("what it can restore ends at {end}, {} ago", format_duration(lag)))))
}

fn log_intact(input: &Input<'_>) -> Judged {
    let damage =
        input.memory.log_damage.as_ref().ok_or_else(|| NotMade::unknown("the store of the backups cannot be read"))?;
    let finding = |damage: &LogDamage| {
        Problem::new("the backups and the change log are intact", damage.to_string()).about(&damage.part)
    };
    Ok(damage.iter().map(finding).collect())
}

fn replacement(input: &Input<'_>) -> Judged {
    match data_swap::notes(input.inventory) {
        _ if !input.cluster.runtime.has_hosts() => {
            Err(NotMade::not_applicable(crate::facts::inventory::NO_HOST_ACCESS))
        }
        Notes::None => {
            let unreachable: Vec<&str> = input
                .inventory
                .members
                .iter()
                .filter(|view| view.host.known().is_none())
                .map(|view| view.name.as_str())
                .collect();
            if unreachable.is_empty() {
                Ok(Vec::new())
            } else {
                Err(NotMade::unknown(format!("the hosts of {} are unreachable", unreachable.join(", "))))
            }
        }
        // The planner reports which run started it, and which command finishes it.
        Notes::One(_) | Notes::Wrong(_) => {
            let refusals = data_swap::refusals(input.inventory).into_iter();
            let text = |refusal: Refusal| {
                Problem::new("no replacement of the cluster's data is in progress", &refusal.observed)
                    .fix(fix!(refusal.joined_fix(), "; until then, do not start any member manually"))
            };
            Ok(refusals.map(text).collect())
        }
    }
}

/// Reports an unsuccessful run until the cluster matches the spec, and `apply` has confirmed that.
fn last_run(input: &Input<'_>, survey: &Survey<'_>) -> Judged {
    let LastRun { id, outcome } = match &input.memory.last_run {
        Ok(Some(run)) if input.memory.is_baseline_newer_than(run) && is_as_declared(input, survey) => {
            return Ok(Vec::new());
        }
        Ok(Some(run)) => run,
        Ok(None) => return Ok(Vec::new()),
        Err(why) => return Err(NotMade::unknown(why)),
    };
    let how = match outcome {
        RunOutcome::Succeeded | RunOutcome::UnderWay => return Ok(Vec::new()),
        RunOutcome::Held => "is paused".to_owned(),
        RunOutcome::Interrupted { signal } => format!("was interrupted by {signal}"),
        RunOutcome::Failed { reason } => format!("failed: {reason}"),
        RunOutcome::Died { after_signal: Some(signal) } => {
            format!("was terminated after {signal} had asked it to stop")
        }
        RunOutcome::Died { after_signal: None } => {
            "ended without a final status because its controller died".to_owned()
        }
        RunOutcome::Unreadable { reason } => format!("cannot be read: {reason}"),
    };
    if is_as_declared(input, survey) {
        let text =
            Problem::new("the last run has finished", format!("run {id} {how}; the members have the declared version"));
        let accept = fix!("run ", quorate!("apply"), ", which ends this finding if it has nothing to do");
        // A paused restart, reboot or defragmentation leaves no difference from the spec, so `apply` would abandon it.
        let hint = match outcome {
            RunOutcome::Held => {
                fix!("run ", quorate!("runs", "show", id), " for the command that continues it. Otherwise ", accept)
            }
            _ => accept,
        };
        return one(Some(text.fix(hint)));
    }
    let text = Problem::new("the last run succeeded", format!("run {id} {how}"));
    one(Some(text.fix(fix!(
        "run ",
        quorate!("plan"),
        " to see the remaining steps, and ",
        quorate!("runs", "show", id),
        " to see what was done"
    ))))
}

/// Returns whether all members are serving with the declared version and options, and the cluster version matches. If
/// so, whatever a run left undone has since been done or is no longer wanted.
fn is_as_declared(input: &Input<'_>, survey: &Survey<'_>) -> bool {
    let wanted = &input.cluster.version;
    survey.members.iter().all(|member| {
        let differs = member.facts().is_some_and(|facts| options_differ(input.cluster, facts, input.knowledge));
        !differs
            && member.etcd().is_some_and(|etcd| {
                etcd.server_version == *wanted
                    && etcd.cluster_version.as_ref().is_some_and(|version| version.minor() == wanted.minor())
            })
    })
}

fn newest_backup(input: &Input<'_>, max_age: Age) -> Judged {
    let declared = format!("a backup no older than {max_age}");
    let backup = match &input.memory.newest_backup {
        Ok(Some(backup)) => backup,
        Ok(None) => return one(Some(Problem::new(declared, "no backup of this cluster"))),
        Err(why) => return one(Some(Problem::new(declared, why).with_hints(&input.memory.backup_hints))),
    };
    not_older_than(input, backup, max_age.duration(), declared)
}

fn schedule_kept(input: &Input<'_>, newest: &NewestBackup, interval: Span) -> Judged {
    let declared = format!("a backup every {}, as so far", format_duration(interval.duration()));
    not_older_than(input, newest, interval.duration().saturating_mul(MISSED_INTERVALS), declared)
}

fn not_older_than(input: &Input<'_>, backup: &NewestBackup, max_age: Duration, declared: String) -> Judged {
    let Some(age) = backup.age(input.now) else {
        let NewestBackup { id, taken_at, .. } = backup;
        let observed = format!("the latest backup, {id}, is dated {taken_at}, in the future, so its age is unknown");
        let hint = fix!("check the clocks of this machine and of the one that took it, then run ", quorate!("backup"));
        return one(Some(Problem::new(declared, observed).fix(hint)));
    };
    one((age > max_age).then(|| {
        Problem::new(
            declared,
            format!("the latest backup, {}, was taken at {}, {} ago", backup.id, backup.taken_at, format_duration(age)),
        )
    }))
}

/// Formats a duration in days if it is two days or more, otherwise in hours and minutes.
pub fn format_duration(time: Duration) -> String {
    const DAY: u64 = 24 * 3600;
    match time.as_secs() {
        seconds if seconds >= 2 * DAY => format!("{} days", seconds / DAY),
        seconds if seconds >= 60 => Span::from_secs(seconds / 60 * 60).to_string(),
        seconds => Span::from_secs(seconds).to_string(),
    }
}
