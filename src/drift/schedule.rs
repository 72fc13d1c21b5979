//! Recognizes the schedule on which a cluster is backed up.

use std::time::Duration;

use crate::facts::identity::KnownBackup;
use crate::units::Span;

/// This many backups at equal intervals are no coincidence.
const REGULAR_BACKUPS: usize = 4;
/// Shorter intervals come from a script's loop rather than from a timer.
const MIN_INFERRED_INTERVAL: Duration = Duration::from_secs(4 * 60);

/// Returns the interval between the backups, if they have one. The backup service records it, and that of cron or another
/// timer shows in their times. `backups` has the oldest first.
pub(crate) fn interval<'a>(backups: impl DoubleEndedIterator<Item = &'a KnownBackup>) -> Option<Span> {
    let newest_first: Vec<_> = backups.rev().filter(|backup| backup.is_scheduled).collect();
    // A few backups by hand do not end a schedule, but one that has replaced it comes first.
    (0..newest_first.len().min(REGULAR_BACKUPS))
        .find_map(|skipped| newest_first[skipped].interval.or_else(|| regular_interval(&newest_first[skipped..])))
}

fn regular_interval(newest_first: &[&KnownBackup]) -> Option<Span> {
    let pairs = newest_first.get(..REGULAR_BACKUPS)?.windows(2);
    let gaps: Vec<Duration> = pairs.map(|pair| pair[0].taken_at.since(pair[1].taken_at)).collect();
    let shortest = *gaps.iter().min()?;
    let longest = *gaps.iter().max()?;
    (shortest >= MIN_INFERRED_INTERVAL && longest <= shortest + shortest / 5).then(|| longest.into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::units::{ClusterId, Timestamp};

    fn at(minute: u64) -> KnownBackup {
        let taken_at = Timestamp::from_unix_millis(minute * 60_000);
        KnownBackup {
            id: minute.to_string(),
            taken_at,
            served_until: taken_at,
            cluster_id: ClusterId(1),
            revision: None,
            record: None,
            is_scheduled: true,
            raft_index: Default::default(),
            precedes_restore: false,
            flaw: None,
            interval: None,
            is_moment: false,
        }
    }

    fn minutes(backups: &[KnownBackup]) -> Option<u64> {
        interval(backups.iter()).map(|interval| interval.duration().as_secs() / 60)
    }

    #[test]
    fn a_timer_is_recognized_and_backups_by_hand_are_not() {
        assert_eq!(minutes(&[0, 60, 121, 180].map(at)), Some(61));
        assert_eq!(minutes(&[0, 60, 120, 180, 187].map(at)), Some(60));
        assert_eq!(minutes(&[0, 60, 120].map(at)), None);
        assert_eq!(minutes(&[0, 45, 300, 310].map(at)), None);
        assert_eq!(minutes(&[0, 1, 2, 3].map(at)), None);
        assert_eq!(minutes(&[0, 60, 120, 180].map(|minute| KnownBackup { is_scheduled: false, ..at(minute) })), None);
    }

    #[test]
    fn the_interval_of_a_service_holds_until_another_schedule_replaces_it() {
        let hourly = KnownBackup { interval: Some(Span::from_secs(3600)), ..at(0) };
        assert_eq!(minutes(&[hourly.clone(), at(10)]), Some(60));
        assert_eq!(minutes(&[hourly, at(1440), at(2880), at(4320)]), Some(1440));
    }
}
