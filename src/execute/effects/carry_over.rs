//! The effects that need the data as the stopped members have left it: older data gets what clients hold, and a backup gets the rest.

use super::data_swap::{replacement_id, restart_stopped};
use super::{Performer, done, skipped};
use crate::execute::interfaces::environment::WholeBackup;
use crate::execute::interfaces::error::Performed;
use crate::journal::{Detail, EffectResult, FailureCause};
use crate::plan::model::{CarryOver, FinalBackup, LeftData, Step};
use crate::units::{Hinted as _, Problem, fix, quorate};

pub async fn carry_over(performer: &mut Performer<'_>, step: &Step, order: &CarryOver) -> Performed {
    let id = replacement_id(performer, order.id.as_deref());
    let carried = performer.world.older_data.carry_over(&performer.turn_of_all(step)?, id, order).await;
    match carried {
        Ok(edited) => {
            // A restore has its bump in the plan.
            if edited.is_bumped && !performer.plan.kind.restores() {
                performer.notice(format!("the revision is bumped to {}", edited.revision));
            }
            performer.edited = Some(edited);
            Ok(done(Detail::Nothing))
        }
        // A lost link repeats the effect, and its members must stay as they are until then.
        Err(error) if order.resumes && performer.world.observer.is_link_steady().await => {
            let stopped: Vec<_> = performer.stopped_together.iter().collect();
            let problems = [vec![error.problem()], restart_stopped(performer, &stopped).await].concat();
            let Problem { observed, fixes, .. } = Problem::merge(&problems);
            Ok(EffectResult::failure(observed, Vec::new(), fixes, Some(FailureCause::Undone)))
        }
        Err(error) => Err(error),
    }
}

/// A run that could take no backup before the stop is an emergency, which a store that is down must not hold up.
pub async fn back_up_left_data(performer: &mut Performer<'_>, step: &Step, order: &FinalBackup) -> Performed {
    let first = performer.first_backup.as_ref().filter(|_| !matches!(order.of, LeftData::Superseded { .. }));
    let taken = performer.world.backups.take_final(&performer.turn_of_all(step)?, order, first).await;
    let why_not = match taken {
        Ok(Some(backup)) => {
            performer.undo_hints.push(undo_hint(performer, order, &backup));
            return Ok(backup.detail.map_or_else(|| skipped("nothing was written after the first backup"), done));
        }
        Err(error) if first.is_some() => return Err(error),
        Err(error) => error.problem().observed,
        Ok(None) => "no member has left a database that can be read".to_owned(),
    };
    let lacking = if first.is_some() { "the writes after this run's backup are" } else { "the previous data is" };
    performer
        .undo_hints
        .push(Problem::observed(format!("{lacking} only on the hosts, in what was moved aside: {why_not}")));
    Ok(skipped(&why_not))
}

fn undo_hint(performer: &Performer<'_>, order: &FinalBackup, backup: &WholeBackup) -> Problem {
    let WholeBackup { id, lacks_signature, later_writes_on, .. } = backup;
    let data = match order.of {
        LeftData::InPlace { .. } => "the data of the destroyed cluster",
        LeftData::Superseded { .. } => "the data from before the interrupted restore",
        LeftData::Replaced { .. } | LeftData::Undone { .. } | LeftData::Survivor => {
            "the data that this run has replaced"
        }
    };
    let observed = match later_writes_on {
        None => format!("backup {id} has {data}, up to the last write"),
        Some(member) => format!(
            "backup {id} has {data}, except for writes that only the files of {member} have. Those were moved aside"
        ),
    };
    // A destroyed cluster has no later users, which a restore could not know.
    let is_destroyed = matches!(order.of, LeftData::InPlace { .. });
    let command = match (is_destroyed, lacks_signature) {
        (false, false) => quorate!("restore", id),
        (false, true) => quorate!("restore", "-allow-unsigned", id),
        (true, false) => quorate!("restore", "-restore-users", id),
        (true, true) => quorate!("restore", "-restore-users", "-allow-unsigned", id),
    };
    let version = &order.version;
    Problem::observed(observed).fix(match version.minor() > performer.plan.summary.to.minor() {
        true => fix!("To bring it back, declare version = \"{version}\" and run ", command),
        false => fix!("To bring it back, run ", command),
    })
}
