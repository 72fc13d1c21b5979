//! Logs whose recorder's clock has jumped, and which therefore have a timeline for each clock.

use super::*;

const HOUR: u64 = DAY / 24;

fn hour(number: u64) -> Timestamp {
    Timestamp::from_unix_millis(number * HOUR)
}

/// Each timeline has a base at its first hour, and one revision in each hour up to its last.
fn catalog(timelines: &[(u64, u64)]) -> Catalog {
    let mut keys = Vec::new();
    let mut revision = 1;
    for (number, &(first, last)) in (1..).zip(timelines) {
        let id = TimelineId { number, ..TIMELINE };
        keys.push(Base { backup: format!("b{number}"), ..base(revision, first * HOUR) }.key(id));
        for until in first + 1..=last {
            keys.push(Extent { after: Revision(revision), last: Revision(revision + 1), until: hour(until) }.key(id));
            revision += 1;
        }
    }
    Catalog::from_objects(&keys.into_iter().map(|key| (key, Stamp::default())).collect())
}

/// Returns the number of the timeline that has the moment.
fn timeline_at(timelines: &[(u64, u64)], wanted: u64, now: u64) -> Result<u32, LogError> {
    let route = with_all_bases(catalog(timelines)).route_as_of(Target::Time(hour(wanted)), hour(now));
    route.map(|route| route.timeline.number)
}

#[test]
fn a_clock_that_was_ahead_for_a_while_gives_no_moment_its_own_data() {
    let timelines = [(10, 12), (20, 21), (13, 15)];
    assert_eq!(timeline_at(&timelines, 11, 30).unwrap(), 1);
    assert_eq!(timeline_at(&timelines, 14, 30).unwrap(), 3);
    assert!(matches!(timeline_at(&timelines, 20, 30), Err(LogError::Ended { .. })));
    assert_eq!(with_all_bases(catalog(&timelines)).until(), Some(hour(15)));
}

#[test]
fn a_moment_is_refused_if_the_clock_went_back_after_it_or_passed_it_twice() {
    let timelines = [(10, 20), (17, 25)];
    assert!(matches!(timeline_at(&timelines, 12, 30), Err(LogError::ClockWentBack { .. })));
    assert!(matches!(timeline_at(&timelines, 18, 30), Err(LogError::ClockWentBack { .. })));
    assert_eq!(timeline_at(&timelines, 21, 30).unwrap(), 2);
    let log = with_all_bases(catalog(&timelines));
    assert_eq!(log.route(Target::Revision(Revision(3))).unwrap().timeline.number, 1);
}

#[test]
fn a_moment_is_refused_while_the_recorder_is_ahead() {
    assert!(matches!(timeline_at(&[(10, 20)], 12, 17), Err(LogError::ClockAhead { .. })));
    assert_eq!(timeline_at(&[(10, 20)], 12, 20).unwrap(), 1);
}

#[test]
fn a_jump_ahead_makes_nothing_expire() {
    let expired = |timelines: &[(u64, u64)], now| {
        let catalog = catalog(timelines);
        let backups: Vec<_> = catalog.bases().map(|(_, base)| backup_of(base)).collect();
        upkeep::expired(&catalog, &backups, hour(now), Duration::from_millis(24 * HOUR)).len()
    };
    assert_eq!(expired(&[(100, 110), (900, 901)], 901), 0);
    assert_eq!(expired(&[(100, 110), (900, 926)], 926), 11, "the base and the segments of the first timeline");
}
