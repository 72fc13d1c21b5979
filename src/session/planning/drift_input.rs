//! Gathers what a drift check needs besides an observation.

use super::releases::pin;
use crate::artifact::{Platform, in_cache};
use crate::backup::log::LogError;
use crate::drift::{self, LastRun, Memory, NewestBackup, RunOutcome};
use crate::facts::inventory::Inventory;
use crate::journal::{Ending, Entry, stop_signal};
use crate::plan::declared_releases;
use crate::plan::model::{Plan, ReleasePin};
use crate::session::base::{SessionError, run_under_way};
use crate::session::observation::Observer;
use crate::session::stored::{BackupStore, ClusterHistory, changing_runs};
use crate::state::StoredRun;
use crate::units::{Hinted, Problem, Timestamp};

pub(in crate::session) fn input<'a>(
    observer: &'a Observer<'_>,
    inventory: &'a Inventory,
    releases: &'a [ReleasePin],
    memory: &'a Memory,
) -> drift::Input<'a> {
    drift::Input {
        cluster: observer.cluster,
        policy: observer.drift,
        inventory,
        knowledge: &observer.modules.knowledge,
        releases,
        unit_template: observer.modules.templates.own_text(),
        memory,
        now: Timestamp::now(),
    }
}

pub(in crate::session) async fn releases_in_cache(
    history: &ClusterHistory<'_>,
    inventory: &Inventory,
) -> Vec<ReleasePin> {
    let cache = history.state.cache_dir();
    let mut found = Vec::new();
    for (version, arch) in declared_releases(history.cluster, inventory) {
        let release = in_cache(&history.cluster.releases, &version, &Platform::linux(&arch), &cache).await;
        found.extend(release.as_ref().map(pin));
    }
    found
}

/// Returns what the state alone has on record.
pub(in crate::session) fn memory_of_state(history: &ClusterHistory<'_>) -> Memory {
    // First, because only the next read reports a store that has gone away.
    let as_left = history.baseline();
    let last_run = last_changing_run(history).map_err(|error| error.problem().observed);
    Memory { last_run, newest_backup: Ok(None), backup_hints: Vec::new(), log_until: None, log_damage: None, as_left }
}

/// Adds the backups and the change log to `of_state`.
pub(in crate::session) fn with_store(of_state: Memory, store: &BackupStore<'_>, inventory: &Inventory) -> Memory {
    let newest_backup = newest_backup(inventory);
    // A store that has just failed is not waited for again.
    let log = match &newest_backup {
        Ok(_) => store.change_log().restorable().map_err(|error| error.problem()),
        Err(error) => Err(error.clone()),
    };
    let log = match log {
        Ok(log) if store.change_log().ends_unsigned(&log.catalog) => {
            Err(match store.cluster.backup_signers.is_empty() {
                true => {
                    Problem::observed("the end of the change log was not written by a recorder that the state knows")
                        .fix("find out who writes to the store. If that is your recorder, give it this state")
                }
                false => Problem::observed("the change log is not signed by a key in signed_by")
                    .fix("restart the recorder with such a key"),
            })
        }
        other => other,
    };
    let backup_hints = log.as_ref().err().map(|error| error.fixes.clone()).unwrap_or_default();
    let newest_backup = newest_backup.map_err(|error| error.observed);
    let (log_until, log_damage) = match log {
        Err(error) => (Some(Err(error.observed)), None),
        Ok(log) if log.catalog.is_empty() => {
            let has_started = store.change_log().has_recent_recorder(Timestamp::now());
            (has_started.then(|| Err("a recorder has started, but the change log has no base".to_owned())), None)
        }
        Ok(log) => {
            let until = log.until().ok_or_else(|| LogError::NoLog.to_string());
            (Some(until), Some(log.damage(Timestamp::now())))
        }
    };
    Memory { newest_backup, backup_hints, log_until, log_damage, ..of_state }
}

/// An unreadable run counts, because it could belong to this cluster and could have changed it.
fn last_changing_run(history: &ClusterHistory<'_>) -> Result<Option<LastRun>, SessionError> {
    let under_way = run_under_way(history.state)?;
    let newest = changing_runs(history.state, &history.cluster.name)?.next();
    Ok(newest.map(|(id, run)| {
        let outcome = match run {
            Ok(run) => match outcome(&run, under_way.as_deref() == Some(id.as_str())) {
                RunOutcome::UnderWay => RunOutcome::UnderWay,
                // Routine work changes nothing that a person would have to accept. The ledger has what it has left.
                _ if run.plan.as_ref().is_ok_and(is_routine) => RunOutcome::Succeeded,
                outcome => outcome,
            },
            Err(error) => RunOutcome::Unreadable { reason: SessionError::from(error).problem().observed },
        };
        LastRun { id, outcome }
    }))
}

/// Returns the cluster's own newest backup. The observation must have been compared with the backups.
pub(in crate::session) fn newest_backup(inventory: &Inventory) -> Result<Option<NewestBackup>, Problem> {
    let Some(found) = &inventory.identity else { return Ok(None) };
    if let Some(Err(error)) = &found.backups {
        return Err(error.clone());
    }
    Ok(NewestBackup::among(&found.own_backups().collect::<Vec<_>>(), Timestamp::now()))
}

fn is_routine(plan: &Plan) -> bool {
    plan.request.is_unattended && !plan.kind.changes_members()
}

fn outcome(run: &StoredRun, is_under_way: bool) -> RunOutcome {
    match run.journal.lines.last().map(|line| &line.entry) {
        Some(Entry::RunEnded { ending }) => match ending {
            Ending::Succeeded | Ending::WindowClosed { .. } | Ending::Postponed { .. } => RunOutcome::Succeeded,
            Ending::Held { .. } => RunOutcome::Held,
            Ending::Interrupted { signal } => RunOutcome::Interrupted { signal: signal.clone() },
            Ending::Failed { reason, .. } => RunOutcome::Failed { reason: reason.clone() },
        },
        _ if is_under_way => RunOutcome::UnderWay,
        _ => RunOutcome::Died { after_signal: stop_signal(&run.journal.lines).map(str::to_owned) },
    }
}
