//! Checks of a member's database against its quota, and of its disk.

use super::cluster::NO_SPACE_HINT;
use super::{Judged, NotMade, member, one};
use crate::facts::inventory::{DataDirFacts, MemberFacts, UNKNOWN_FILE_SYSTEM};
use crate::facts::survey::SurveyedMember;
use crate::knowledge::Knowledge;
use crate::spec::capabilities::MemberAccess;
use crate::units::{Bytes, Problem, Version};

pub(crate) const QUOTA_OPTION: &str = "quota-backend-bytes";

/// A database at this percentage of its quota is too close to a NOSPACE alarm.
pub(crate) const QUOTA_SHARE_PERCENT: u64 = 95;

/// The default of `max-request-bytes`.
const LARGEST_REQUEST: Bytes = Bytes(1536 * 1024);

/// The space that must remain free on a file system.
pub(crate) const DISK_HEADROOM: Bytes = Bytes::mebi(64);

/// Most of a small database is often free, and reclaiming that is not worth blocking a member.
const MIN_RECLAIMABLE: Bytes = Bytes::mebi(128);

/// Returns whether a database of this size is far enough from a NOSPACE alarm.
pub(crate) fn has_room(size: Bytes, quota: Bytes) -> bool {
    size.0 / QUOTA_SHARE_PERCENT < quota.0 / 100
}

/// Returns whether even the largest request leaves room. etcd raises NOSPACE for a write that would exceed the quota, so
/// only then can a database of this size not be the reason for an alarm.
pub(crate) fn has_room_for_any_write(size: Bytes, quota: Bytes) -> bool {
    has_room(Bytes(size.0.saturating_add(LARGEST_REQUEST.0)), quota)
}

pub(crate) fn configured_quota(facts: &MemberFacts) -> Option<&str> {
    facts.option(QUOTA_OPTION).map(|option| option.value.as_str())
}

/// Returns `None` if there is no quota: a negative value disables it, and versions before 3.0 have no database.
pub(crate) fn effective_quota(value: Option<&str>, version: &Version, knowledge: &Knowledge) -> Option<Bytes> {
    // An empty value counts as unset.
    let value = value.filter(|value| !value.is_empty());
    knowledge.flag(QUOTA_OPTION)?.effective(value, version)?.trim().parse().ok().map(Bytes)
}

/// Returns the quota that a serving member runs with.
pub(crate) fn running_quota(member: &SurveyedMember<'_>, knowledge: &Knowledge) -> Option<Bytes> {
    let etcd = member.etcd()?;
    let Some(facts) = member.facts() else { return etcd.metrics.as_ref()?.quota };
    effective_quota(configured_quota(facts), &etcd.server_version, knowledge)
}

pub(crate) fn quota_room(member: &SurveyedMember<'_>, knowledge: &Knowledge) -> Judged {
    let etcd = member::etcd(member)?;
    let Some(size) = etcd.db_size else { return Ok(Vec::new()) };
    if member.view.access() == MemberAccess::EtcdApi && etcd.metrics.is_none() {
        return Err(NotMade::unknown("its metrics, which show the quota, cannot be read"));
    }
    one(running_quota(member, knowledge).filter(|quota| !has_room(size, *quota)).map(|quota| {
        let percent = u128::from(size.0) * 100 / u128::from(quota.0.max(1));
        let observed = format!("the database of {} is {size}: {percent} % of its quota of {quota}", member.view.name);
        Problem::new(format!("a database below {QUOTA_SHARE_PERCENT} % of its quota"), observed).fix(NO_SPACE_HINT())
    }))
}

/// Returns the size of the free pages, if they are worth a defragmentation.
pub(crate) fn reclaimable(size: Bytes, in_use: Bytes) -> Option<Bytes> {
    Some(Bytes(size.0.saturating_sub(in_use.0))).filter(|free| *free >= MIN_RECLAIMABLE && *free >= in_use)
}

pub(crate) fn fragmentation(member: &SurveyedMember<'_>) -> Judged {
    let etcd = member::etcd(member)?;
    // Versions before 3.4 do not report the size in use.
    let Some((size, in_use)) = etcd.db_size.zip(etcd.db_size_in_use) else { return Ok(Vec::new()) };
    one(reclaimable(size, in_use)
        .map(|free| Problem::new("a database that is mostly in use", format!("{free} of {size} is free space"))))
}

pub(crate) fn is_disk_full(data: &DataDirFacts) -> bool {
    data.file_system != UNKNOWN_FILE_SYSTEM && data.free < DISK_HEADROOM
}

pub(crate) fn disk_room(member: &SurveyedMember<'_>) -> Judged {
    let data = &member::facts(member)?.data_dir;
    if data.file_system == UNKNOWN_FILE_SYSTEM {
        return Err(NotMade::unknown("its free disk space is unknown"));
    }
    let or_move = match member.view.pod {
        Some(_) => "",
        None => ". To move the data to a larger disk, set the member's data_dir and apply",
    };
    one(is_disk_full(data).then(|| {
        let observed = format!("{} free; a member whose disk is full exits and does not start again", data.free);
        Problem::new(format!("at least {DISK_HEADROOM} free on the disk of {}", data.path), observed)
            .fix(format!("free up space on the disk of {}, or enlarge it{or_move}", data.path))
    }))
}
