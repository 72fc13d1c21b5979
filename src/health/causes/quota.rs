//! The causes of NOSPACE: the data fills the quota, some members have too low a quota, or the alarm has outlived its reason.

use super::data::current_alarms;
use super::{Cause, CauseKind, Cure, CureStep, DiagnosisInput, RepairCommand, names};
use crate::facts::inventory::Alarm;
use crate::facts::survey::Survey;
use crate::health::capacity::{QUOTA_OPTION, effective_quota, has_room, has_room_for_any_write, running_quota};
use crate::spec::model::SettingsPolicy;
use crate::units::{Bytes, MemberName, quorate};

/// The database of a serving member that has a quota.
struct Database<'a> {
    member: &'a MemberName,
    size: Bytes,
    quota: Bytes,
    has_alarm: bool,
}

impl Database<'_> {
    /// A write that is larger than the remaining room raises the alarm too.
    fn is_full(&self) -> bool {
        !has_room(self.size, self.quota) || (self.has_alarm && !has_room_for_any_write(self.size, self.quota))
    }
}

pub(super) fn diagnose(input: &DiagnosisInput<'_>, survey: &Survey<'_>) -> Option<Cause> {
    let alarms = current_alarms(survey, Alarm::NO_SPACE);
    let mut databases = Vec::new();
    for member in &survey.members {
        let Some(etcd) = member.etcd().filter(|etcd| !survey.is_in_other_cluster(etcd)) else { continue };
        let Some((size, quota)) = etcd.db_size.zip(running_quota(member, input.knowledge)) else { continue };
        let has_alarm = alarms.iter().any(|alarm| alarm.member == etcd.member_id);
        databases.push(Database { member: &member.view.name, size, quota, has_alarm });
    }
    let full: Vec<&Database<'_>> = databases.iter().filter(|database| database.is_full()).collect();
    let Some((size, quota)) = full.iter().map(|database| (database.size, database.quota)).max() else {
        return outlived_alarm(&databases);
    };
    let alarm = if alarms.is_empty() { "" } else { ", and etcd has raised a NOSPACE alarm" };
    let members = full.iter().map(|database| database.member.clone()).collect();
    let mut cause =
        Cause::new(CauseKind::QuotaReached, members).evidence([format!("{size} of {quota} are used{alarm}")]);

    // Discarding history is the wrong price for a quota that only some members have.
    let is_ample = |other: &Bytes| *other > quota && has_room_for_any_write(size, *other);
    if let Some(higher) = databases.iter().map(|database| database.quota).filter(is_ample).min() {
        let lower = names(full.iter().map(|database| database.member));
        cause.summary =
            format!("the quota of {lower} is lower than that of other members, and too low for the database");
        let declared = input.cluster.settings.get(QUOTA_OPTION).map(String::as_str);
        let declared = declared.and_then(|value| effective_quota(Some(value), &input.cluster.version, input.knowledge));
        let is_planned =
            declared.as_ref().is_some_and(is_ample) && input.cluster.rollout.settings == SettingsPolicy::Rewrite;
        return Some(cause.cure(if is_planned { Cure::of([CureStep::apply([])]) } else { set_quota(input, higher) }));
    }
    let compact = Cure::of([CureStep::repair(RepairCommand::Compact)]).risk("That discards the history of all keys.");
    let raise = set_quota(input, Bytes(size.max(quota).0.saturating_mul(2)));
    Some(cause.cure(compact).cure(raise.when("if the live keys need the space")))
}

fn set_quota(input: &DiagnosisInput<'_>, quota: Bytes) -> Cure {
    Cure::of([CureStep::settings(input.cluster, &[(QUOTA_OPTION, quota.0.to_string().as_str())]), CureStep::apply([])])
}

/// etcd keeps an alarm after room was made, as by a run that was interrupted before it could disarm it.
fn outlived_alarm(databases: &[Database<'_>]) -> Option<Cause> {
    let alarmed: Vec<&Database<'_>> = databases.iter().filter(|database| database.has_alarm).collect();
    let (size, quota) = alarmed.iter().map(|database| (database.size, database.quota)).max()?;
    let members = alarmed.iter().map(|database| database.member.clone()).collect();
    let disarm = CureStep::command(quorate!("defrag")).for_purpose("to disarm it, which keeps all history");
    let mut cause = Cause::new(CauseKind::QuotaReached, members)
        .evidence([format!("only {size} of {quota} are used")])
        .cure(Cure::of([disarm]));
    let members = names(alarmed.iter().map(|database| database.member));
    cause.summary = format!("the NOSPACE alarm of {members} is still active, although there is room again");
    Some(cause)
}
