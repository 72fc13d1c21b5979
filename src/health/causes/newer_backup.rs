//! The change log, or a backup, may have writes that never reached the survivors of a lost quorum. A restore then loses less than
//! a recovery.

use std::fmt;

use super::{Cause, CauseKind, Cure, CureStep, RepairCommand};
use crate::facts::identity::{KnownBackup, Ownership};
use crate::facts::inventory::Inventory;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::units::{ClusterId, Invocation, Revision, quorate};

/// The backup, or the end of the change log, with the highest revision.
pub(crate) struct FurthestBackup<'a> {
    backup: &'a KnownBackup,
    pub revision: Revision,
}

impl<'a> FurthestBackup<'a> {
    /// Considers only the current history of the cluster with this ID, because revisions of another cannot be compared.
    pub fn among(backups: &'a [KnownBackup], inventory: &Inventory, cluster_id: ClusterId) -> Option<Self> {
        let is_current = |backup: &KnownBackup| {
            let Some(own) = inventory.own_record() else { return true };
            // A change log goes on from its old base after a recovery that has lost nothing.
            let continues = backup.is_moment && own.history_started_at.is_none_or(|start| backup.taken_at > start);
            own.ownership(backup) == Ownership::Own && (own.is_in_history(backup) || continues)
        };
        let comparable = backups.iter().filter(|backup| backup.cluster_id == cluster_id && is_current(backup));
        comparable.filter_map(|backup| Some(Self { backup, revision: backup.revision? })).max_by_key(|it| it.revision)
    }

    pub fn restore_command(&self) -> Invocation {
        if self.backup.is_moment {
            quorate!("restore", "-to-time=latest")
        } else {
            quorate!("restore", &self.backup.id)
        }
    }
}

impl fmt::Display for FurthestBackup<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let KnownBackup { id, taken_at, is_moment, .. } = self.backup;
        if *is_moment {
            write!(f, "the change log reaches revision {} at {}", self.revision, taken_at.whole_second())
        } else {
            write!(f, "backup {id} has revision {}", self.revision)
        }
    }
}

/// Returns whether the backups could change the advice. Otherwise their store, which may be down, need not be read.
pub(crate) fn suggest_recovery(causes: &[Cause]) -> bool {
    causes.iter().any(|cause| position_of_recovery(cause).is_some())
}

/// Offers a restore before each recovery that would lose more. If the revision of a survivor is unknown, `recover` finds it, and
/// the restore comes second.
pub(crate) fn lead_to_newer_backup(inventory: &Inventory, backups: &[KnownBackup], causes: &mut [Cause]) {
    let survey = Survey::from_inventory(inventory);
    let of_data = || survey.members.iter().find_map(|member| member.facts()?.data_dir.cluster_id);
    let Some(cluster_id) = survey.cluster_id().or_else(of_data) else { return };
    let Some(furthest) = FurthestBackup::among(backups, inventory, cluster_id) else { return };
    let highest = survey.serving_voters().filter_map(|(_, etcd)| etcd.revision).max();
    if highest.is_some_and(|revision| revision >= furthest.revision) {
        return;
    }
    let known = highest.filter(|_| !survey.members.iter().any(has_unknown_revision));
    // A member is seldom behind a backup, so that would be noise in nearly every outage.
    if known.is_none() && !furthest.backup.is_moment {
        return;
    }
    for cause in causes {
        let Some(position) = position_of_recovery(cause) else { continue };
        let recovery = &mut cause.cures[position];
        let restore = with_restore(recovery, inventory, &furthest);
        match known {
            Some(revision) => {
                let risk = format!("That loses less than a recovery: {furthest}, and the members only {revision}.");
                recovery.when = Some(format!("to give up the writes after revision {revision} instead"));
                cause.cures.insert(position, restore.risk(risk));
            }
            None => {
                let risk = format!("That loses only later writes: {furthest}.");
                let restore = restore.when("if the recovery reports that the change log has more").risk(risk);
                cause.cures.insert(position + 1, restore);
            }
        }
    }
}

fn has_unknown_revision(member: &SurveyedMember<'_>) -> bool {
    member.etcd().is_none() && member.facts().is_some_and(|facts| facts.data_dir.has_member)
}

/// Returns the first cure that begins a recovery from the newest log.
fn position_of_recovery(cause: &Cause) -> Option<usize> {
    if cause.kind == CauseKind::UnfinishedRecovery {
        return None;
    }
    let recovers = |step: &CureStep| matches!(step.repair, Some(RepairCommand::Recover { from: None, .. }));
    cause.cures.iter().position(|cure| cure.steps.iter().any(recovers))
}

/// Returns the cure with a restore in the place of its recovery. A restore needs the hosts of all declared members.
fn with_restore(recovery: &Cure, inventory: &Inventory, furthest: &FurthestBackup<'_>) -> Cure {
    let mut steps = Vec::new();
    for step in &recovery.steps {
        let Some(RepairCommand::Recover { lost, .. }) = &step.repair else {
            steps.push(step.clone());
            continue;
        };
        steps.extend(lost.iter().filter(|name| inventory.member(name).is_some()).map(CureStep::set_absent));
        steps.push(CureStep::command(furthest.restore_command()));
    }
    Cure { when: recovery.when.clone(), steps, risk: None }
}
