//! Chooses the backups that `keep_hourly`, `keep_daily` and `keep_weekly` keep.

use std::collections::BTreeMap;
use std::time::Duration;

use super::manifest::StoredBackup;
use crate::facts::identity::{IdentityRecord, KnownBackup, newest_sound};
use crate::spec::model::Retention;
use crate::units::Timestamp;

const HOUR: Duration = Duration::from_secs(3600);
const DAY: Duration = Duration::from_secs(24 * 3600);
/// The Unix epoch was a Thursday.
const DAYS_SINCE_MONDAY: u64 = 3;

/// Returns the ID and the time of each backup.
pub(crate) fn times_of(backups: &[StoredBackup]) -> Vec<(&str, Timestamp)> {
    let manifests = backups.iter().map(|kept| &kept.manifest);
    manifests.map(|manifest| (manifest.id.as_str(), manifest.taken_at)).collect()
}

/// Returns the date from which each backup's age is counted. `backups` has the oldest data first, so each was taken after those
/// before it, even if its own date is earlier.
pub(super) fn aging_dates(backups: &[StoredBackup]) -> Vec<Timestamp> {
    let mut latest = Timestamp::EPOCH;
    let mut dates = Vec::new();
    for backup in backups {
        latest = latest.max(backup.manifest.taken_at);
        dates.push(latest);
    }
    dates
}

/// A backup that has more data than its cluster, by its ID.
pub(crate) enum Ahead {
    OfLoss(String),
    /// The cluster has lost data, or was last observed before this backup.
    OfLastObservation(String),
}

/// Returns the backup with the data that the cluster may have lost. `backups` are its own, oldest first.
pub(crate) fn ahead(record: &IdentityRecord, backups: &[StoredBackup]) -> Option<Ahead> {
    let known: Vec<KnownBackup> = backups.iter().map(|backup| backup.manifest.known()).collect();
    // A run other than `backup` may not have read the backups before, and then has not noticed the loss.
    let mut record = record.clone();
    let observed = record.position.as_ref().and_then(|position| position.revision);
    known.iter().rev().for_each(|backup| record.merge_backup(backup));
    let recorded = record.position.as_ref().and_then(|position| position.revision);
    let best = newest_sound(Some(&record), &known)?.id.clone();
    match record.loss {
        Some(_) => Some(Ahead::OfLoss(best)),
        None => (observed.is_some() && recorded > observed).then_some(Ahead::OfLastObservation(best)),
    }
}

/// As in restic, keeps the newest backup of each of the last hours, days and weeks that have one, in UTC. Returns the
/// reason for each.
pub(crate) fn kept<'a>(retention: Retention, newest_first: &[(&'a str, Timestamp)]) -> BTreeMap<&'a str, String> {
    type Period = fn(Timestamp) -> u64;
    let rules: [(&str, u32, Period); 3] = [
        ("hour (keep_hourly)", retention.hourly, |time| time.period(HOUR)),
        ("day (keep_daily)", retention.daily, |time| time.period(DAY)),
        ("week (keep_weekly)", retention.weekly, |time| (time.period(DAY) + DAYS_SINCE_MONDAY) / 7),
    ];
    let mut kept = BTreeMap::new();
    for (name, count, period) in rules {
        // A wrong date is out of order, so the backups of one period need not be adjacent.
        let mut newest_of_period = BTreeMap::new();
        for (id, time) in newest_first {
            newest_of_period.entry(period(*time)).or_insert(*id);
        }
        let latest = newest_of_period.into_values().rev().take(count as usize);
        kept.extend(latest.map(|id| (id, format!("the newest of its {name}"))));
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::units::timestamp::time;

    #[test]
    fn periods_without_a_backup_do_not_count() {
        let times =
            ["12-28T10:40", "12-28T10:10", "12-28T03:00", "12-27T23:59", "12-27T08:00", "12-21T00:00", "11-01T12:00"];
        let backups = times.map(|at| (at, time(&format!("2026-{at}:00Z"))));
        let kept = |hourly, daily, weekly| {
            kept(Retention { hourly, daily, weekly, ..Retention::default() }, &backups)
                .into_keys()
                .rev()
                .collect::<Vec<_>>()
        };
        assert!(kept(0, 0, 0).is_empty());
        assert_eq!(kept(2, 0, 0), ["12-28T10:40", "12-28T03:00"]);
        assert_eq!(kept(0, 3, 0), ["12-28T10:40", "12-27T23:59", "12-21T00:00"]);
        // The 28th is a Monday.
        assert_eq!(kept(0, 0, 9), ["12-28T10:40", "12-27T23:59", "11-01T12:00"]);
    }

    #[test]
    fn a_date_that_is_too_early_takes_the_place_of_no_day() {
        let backups = ["12-28T10:00", "01-01T00:00", "12-28T08:00", "12-27T08:00", "12-26T08:00"]
            .map(|at| (at, time(&format!("2026-{at}:00Z"))));
        let kept = kept(Retention { daily: 3, ..Retention::default() }, &backups);
        assert_eq!(kept.into_keys().collect::<Vec<_>>(), ["12-26T08:00", "12-27T08:00", "12-28T10:00"]);
    }
}
