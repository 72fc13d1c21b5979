//! The backup of the cluster that a restore replaces, in case the wrong backup was chosen.

use crate::facts::inventory::{Alarm, EtcdFacts};
use crate::facts::survey::Survey;
use crate::plan::base::findings::Findings;
use crate::plan::commands::restore::RestoreInput;
use crate::plan::model::BackupAction;
use crate::plan::preconditions::checks::disk_space;
use crate::plan::rules::PlanRule;
use crate::plan::steps::backup;
use crate::spec::model::Verify;

/// Returns `None` if the cluster has no quorum, or nothing to lose.
pub(super) fn action(from: &RestoreInput<'_>, survey: &Survey<'_>, findings: &mut Findings) -> Option<BackupAction> {
    let input = &from.input;
    let members = || survey.serving_in_cluster().map(|(_, etcd)| etcd);
    if from.choices.skips_backup || survey.infer_quorum() != Some(true) || members().all(is_empty) {
        return None;
    }
    let to = &input.cluster.version;
    let mut action = backup::action(input.cluster, survey, input.knowledge, to)?;
    // An emergency must not wait for a second release, nor fail because the members disagree.
    let can_read = |etcd: &EtcdFacts| {
        let live = etcd.server_version.minor();
        live == to.minor() || input.knowledge.next_minor(live) == Some(to.minor())
    };
    let is_corrupt = |etcd: &EtcdFacts| etcd.alarms.iter().any(|alarm| alarm.kind == Alarm::CORRUPT);
    let mut cluster = input.cluster.clone();
    if !members().all(can_read) || members().any(is_corrupt) {
        action.verify = Verify::Hash;
        cluster.backup.verify = Verify::Hash;
    }

    let mut obstacles = Findings::default();
    backup::check(&cluster, survey, input.knowledge, &mut obstacles);
    disk_space::check_controller(input, survey, &action, &mut obstacles);
    for mut refusal in obstacles.refusals {
        refusal.extend_fix(". To restore without a backup of today's data, add -skip-backup");
        findings.refusals.push(refusal);
    }
    findings.later(PlanRule::BackupBeforeRestore, "today's data is backed up before any member stops");
    Some(action)
}

fn is_empty(etcd: &EtcdFacts) -> bool {
    let is_unwritten = etcd.v3_keys == Some(0) && etcd.revision.is_some_and(|revision| revision.0 <= 1);
    is_unwritten && etcd.v2_keys.unwrap_or(0) == 0 && etcd.auth_enabled != Some(true)
}
