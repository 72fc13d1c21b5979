//! The backup of the data that a restore or a rollback replaces, in case that was a mistake.

use crate::facts::inventory::{Alarm, EtcdFacts};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::model::BackupAction;
use crate::plan::preconditions::checks::disk_space;
use crate::plan::rules::PlanRule;
use crate::plan::steps::backup;
use crate::spec::model::Verify;
use crate::units::Version;

/// Returns the backup to take while the members still run, or `None` if the cluster has no quorum, or nothing to lose. `to` is the
/// release that the run has for a test restore.
pub(in crate::plan) fn action(
    input: &Input<'_>,
    survey: &Survey<'_>,
    to: Option<&Version>,
    findings: &mut Findings,
) -> Option<BackupAction> {
    let members = || survey.serving_in_cluster().map(|(_, etcd)| etcd);
    if survey.infer_quorum() != Some(true) || members().all(is_empty) {
        return None;
    }
    let running = members().map(|etcd| &etcd.server_version).max()?;
    let mut action = backup::action(input.cluster, survey, input.knowledge, to.unwrap_or(running))?;
    // An emergency must not wait for a second release, nor fail because the members disagree.
    let can_read = |etcd: &EtcdFacts| {
        let live = etcd.server_version.minor();
        to.is_some_and(|to| live == to.minor() || input.knowledge.next_minor(live) == Some(to.minor()))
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
        refusal.extend_fix(". To go on without a backup of today's data, add -skip-backup");
        findings.refusals.push(refusal);
    }
    findings.later(PlanRule::BackupBeforeRestore, "today's data is backed up before any member stops");
    Some(action)
}

/// Whether the members may leave data that is worth a backup once they have stopped.
pub(in crate::plan) fn is_final_due(survey: &Survey<'_>) -> bool {
    let has_nothing =
        survey.infer_quorum() == Some(true) && survey.serving_in_cluster().all(|(_, etcd)| is_empty(etcd));
    !has_nothing && survey.members.iter().any(SurveyedMember::has_data_on_disk)
}

fn is_empty(etcd: &EtcdFacts) -> bool {
    let is_unwritten = etcd.v3_keys == Some(0) && etcd.revision.is_some_and(|revision| revision.0 <= 1);
    is_unwritten && etcd.v2_keys.unwrap_or(0) == 0 && etcd.auth_enabled != Some(true)
}
