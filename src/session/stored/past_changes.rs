//! The runs and backups that a rollback can go back to.

use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::path::Path;

use super::parts::{BackupStore, ClusterHistory};
use super::records::changing_runs;
use crate::backup::{Manifest, Repository, Sifted, has_manifest};
use crate::erased::CollectMap as _;
use crate::journal::{Detail, RunState};
use crate::plan::commands::rollback::{BackupTaken, LastRun};
use crate::plan::model::{MemberAction, Operation, Plan, TurnOp};
use crate::plan::preconditions::past_changes::PastChanges;
use crate::session::base::SessionError;
use crate::state::{StateError, StoredRun};
use crate::units::{ClusterName, MemberName, Sha256, Version};

impl BackupStore<'_> {
    pub(in crate::session) fn past_changes(&self, to: Option<&Version>) -> Result<PastChanges, SessionError> {
        let runs = self.history.changes(to)?;
        let backups = self.backups_by_version();
        Ok(PastChanges { runs, backups, is_unverified: self.history.rollback_was_interrupted() })
    }

    /// Returns the newest backup of each etcd version. Unreadable backups are skipped, and a doubtful one counts only if
    /// its version has no other.
    fn backups_by_version(&self) -> BTreeMap<Version, BackupTaken> {
        let Sifted { credible, doubtful } = self.sifted_backups();
        let doubtful = doubtful.into_iter().map(|(backup, _)| backup);
        doubtful
            .chain(credible)
            .map(|kept| {
                let dir = kept.path.display().to_string();
                let revision = kept.manifest.v3.map(|v3| v3.revision);
                let Manifest { id, taken_at, server_version, .. } = kept.manifest;
                (server_version, BackupTaken { id, dir, taken_at, revision })
            })
            .collect_map()
    }
}

impl ClusterHistory<'_> {
    /// Returns the runs that changed member binaries, newest first, back to the one that moved away from the version
    /// `left`.
    fn changes(&self, left: Option<&Version>) -> Result<Vec<LastRun>, SessionError> {
        // Stop at an unreadable run: it may be an upgrade, so an earlier run must not be mistaken for the latest.
        let read = |(_, run): (String, Result<StoredRun, StateError>)| {
            let run = run.ok()?;
            Some(RunState::new(run.plan.ok()?, &run.journal.lines))
        };
        let mut changes =
            changes(&self.cluster.name, changing_runs(self.state, &self.cluster.name)?.map_while(read), left);
        for run in &mut changes {
            // The backup may have been removed since, or migrated to a bucket.
            run.backup = run.backup.take().and_then(|backup| {
                match Repository::of(&self.cluster.backup).find(&backup.id).ok().flatten() {
                    Some(found) => Some(BackupTaken { dir: found.path.display().to_string(), ..backup }),
                    None => has_manifest(Path::new(&backup.dir)).then_some(backup),
                }
            });
        }
        Ok(changes)
    }
}

/// Merges the changes of an interrupted run and the runs that resumed it, since they have the same target version.
/// Stops at the run that moved away from the version `left`, or after the latest change if `left` is `None`.
pub(crate) fn changes(
    cluster: &ClusterName,
    newest_first: impl IntoIterator<Item = impl Borrow<RunState>>,
    left: Option<&Version>,
) -> Vec<LastRun> {
    let mut changes: Vec<LastRun> = Vec::new();
    for run in newest_first {
        let run: &RunState = run.borrow();
        let plan = &run.plan;
        if plan.cluster != *cluster || !plan.kind.moves_to_declared_version() || !started_version_change(run) {
            continue;
        }
        let Some(found) = change_record(run) else { continue };
        match changes.last_mut() {
            None => changes.push(found),
            Some(last) if last.to == found.to && last.goes_down() == found.goes_down() => {
                for (name, digest) in found.binaries {
                    last.binaries.entry(name).or_insert(digest);
                }
                let (low, high) = if last.from < found.from {
                    (last.from.clone(), found.from)
                } else {
                    (found.from, last.from.clone())
                };
                last.from = if last.goes_down() { high } else { low };
                last.backup = last.backup.take().or(found.backup);
            }
            Some(last) if left.is_none_or(|version| last.from == *version) => break,
            Some(_) => changes.push(found),
        }
    }
    changes
}

/// Returns whether the run started to change a member's version. This includes a plain restart, when the new binary was
/// already in place.
fn started_version_change(run: &RunState) -> bool {
    run.begun().any(|operation| match operation {
        Operation::Turn(_, TurnOp::HandOver { .. }) => false,
        Operation::Turn(turn, _) => turn.from != turn.to,
        _ => false,
    })
}

fn change_record(run: &RunState) -> Option<LastRun> {
    let plan = &run.plan;
    let changed: Vec<&MemberAction> = plan.member_actions().filter(|action| action.from != action.to).collect();
    let binaries: BTreeMap<MemberName, Sha256> =
        changed.iter().filter_map(|action| Some((action.member.clone(), action.binary.old_sha256?))).collect_map();
    let from = changed.iter().map(|action| &action.from);
    let from = if plan.kind.downgrades() { from.max() } else { from.min() };
    let from = from?.clone();
    // A resumed run may back up a member that has the new version already. The old version cannot restore that.
    let is_of_old_version = backed_up_version(plan).is_none_or(|version| version.minor() == from.minor());
    let backup = if is_of_old_version { backup(run) } else { None };
    Some(LastRun { from, to: plan.summary.to.clone(), binaries, backup })
}

/// Returns the version of the member that the plan takes its backup from.
fn backed_up_version(plan: &Plan) -> Option<&Version> {
    plan.basis.members.get(&plan.backup_member()?)?.server_version.as_ref()
}

fn backup(run: &RunState) -> Option<BackupTaken> {
    run.outcomes().find_map(|(_, outcome)| {
        let Detail::Backup { id, dir, revision, .. } = outcome.detail()? else { return None };
        Some(BackupTaken { id: id.clone(), dir: dir.clone(), taken_at: outcome.began_at(), revision: *revision })
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::journal::{EffectResult, Entry, JOURNAL_FORMAT, Line, OperationRef};
    use crate::plan::model::Action;
    use crate::units::Timestamp;
    use crate::units::timestamp::time;
    use crate::view::testing::fixtures::upgrade;

    /// If the new binary was installed beforehand, the members are only restarted. That still counts as an upgrade.
    #[test]
    fn an_upgrade_without_a_swap_is_the_last_one() {
        let plan = upgrade();
        let step =
            plan.steps().find(|step| matches!(&step.action, Action::Member(turn) if turn.from != turn.to)).unwrap();
        let after_intent = |is_wanted: fn(&Operation<'_>) -> bool| {
            let (index, operation) =
                step.action.operations().into_iter().enumerate().find(|(_, it)| is_wanted(it)).unwrap();
            let entry = Entry::Intent { step: step.id, effect: OperationRef::new(Some(index), operation) };
            let line = Line { format: JOURNAL_FORMAT, seq: 1, at: Timestamp::EPOCH, entry };
            changes(&plan.cluster, [RunState::new(plan.clone(), &[line])], None).pop()
        };
        assert_eq!(
            after_intent(|it| matches!(it, Operation::Turn(_, TurnOp::Stop { .. }))).unwrap().to,
            plan.summary.to
        );
        assert!(after_intent(|it| matches!(it, Operation::Turn(_, TurnOp::HandOver { .. }))).is_none());
    }

    /// Writes that arrive while a backup is being checked are not in it.
    #[test]
    fn a_backup_dates_from_its_start() {
        let plan = upgrade();
        let first = plan.steps().next().unwrap();
        let step = first.id;
        let effect = OperationRef::new(Some(0), first.operation(Some(0)).unwrap());
        let id = "b1".to_owned();
        let dir = "backups/b1".to_owned();
        let size = crate::units::Bytes(1);
        let detail = Detail::Backup { id, dir, size, revision: None, checks: Vec::new(), disagreement: None };
        let result = EffectResult::Done { detail };
        let line = Line {
            format: JOURNAL_FORMAT,
            seq: 1,
            at: time("2026-01-02T03:04:05.678Z"),
            entry: Entry::Outcome { step, effect, result, took_ms: 66_000 },
        };
        assert_eq!(backup(&RunState::new(plan, &[line])).unwrap().taken_at.to_string(), "2026-01-02T03:02:59.678Z");
    }
}
