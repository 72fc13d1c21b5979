//! Adds the end of each timeline to a cluster's backups, so that the two can be compared.

use super::catalog::{Base, Catalog, Timeline, TimelineId};
use super::replay::ReplayedId;
use crate::erased::Order as _;
use crate::facts::identity::KnownBackup;

impl Catalog {
    /// Returns `backups` with the last moment of each timeline that is further than its bases. Both have the oldest data first.
    pub fn add_ends(&self, mut backups: Vec<KnownBackup>) -> Vec<KnownBackup> {
        for timeline in self.timelines.values() {
            let Some(end) = timeline.recorded_end() else { continue };
            let is_base = |backup: &&mut KnownBackup| timeline.bases.iter().any(|base| base.backup == backup.id);
            for backup in backups.iter_mut().filter(is_base) {
                backup.served_until = backup.served_until.max(end.until);
            }
            let Some(place) = newest_base(timeline, &backups) else { continue };
            let base = &backups[place];
            if base.revision >= Some(end.last) {
                continue;
            }
            let moment = KnownBackup {
                id: ReplayedId { base: &base.id, revision: end.last }.to_string(),
                taken_at: end.until,
                served_until: end.until,
                revision: Some(end.last),
                is_moment: true,
                ..base.clone()
            };
            let earlier = backups[place..].iter().take_while(|backup| !follows(backup, &moment)).count();
            backups.insert(place + earlier, moment);
        }
        backups
    }

    /// Returns the backups that no marker makes bases, but that a timeline can be replayed on.
    pub(super) fn unmarked_bases(&self, backups: &[KnownBackup]) -> Vec<(TimelineId, Base)> {
        let each = self.timelines.iter().map(|(id, timeline)| (*id, unmarked_bases(timeline, backups)));
        each.flat_map(|(id, bases)| bases.into_iter().map(move |base| (id, base))).collect()
    }
}

/// Returns the place of the backup to replay the end of the timeline on. The log has no users, so the newest one is the best.
fn newest_base(timeline: &Timeline, backups: &[KnownBackup]) -> Option<usize> {
    let unmarked = unmarked_bases(timeline, backups);
    let place_of = |base: &Base| backups.iter().position(|backup| backup.id == base.backup);
    let mut places: Vec<usize> = timeline.bases.iter().chain(&unmarked).filter_map(place_of).collect();
    places.order_by_key(|place| (backups[*place].flaw.is_none(), backups[*place].data_position()));
    places.pop()
}

/// A run's backup is such a one, if it is of the same history as an earlier base.
fn unmarked_bases(timeline: &Timeline, backups: &[KnownBackup]) -> Vec<Base> {
    let Some(end) = timeline.recorded_end() else { return Vec::new() };
    let marked: Vec<(&Base, &KnownBackup)> = timeline
        .bases
        .iter()
        .filter_map(|base| Some((base, backups.iter().find(|backup| backup.id == base.backup)?)))
        .collect();
    let mut bases = Vec::new();
    for backup in backups.iter().filter(|backup| backup.is_sound() && !backup.is_moment) {
        let Some(revision) = backup.revision.filter(|revision| *revision <= end.last) else { continue };
        let earlier = marked.iter().rfind(|(base, known)| base.revision <= revision && is_same_history(known, backup));
        if let Some((earlier, _)) = earlier
            && marked.iter().all(|(base, _)| base.backup != backup.id)
        {
            bases.push(Base {
                revision,
                at: backup.taken_at.max(earlier.at),
                setup: earlier.setup,
                backup: backup.id.clone(),
            });
        }
    }
    bases
}

fn is_same_history(one: &KnownBackup, other: &KnownBackup) -> bool {
    let has_same_ids = one.cluster_id == other.cluster_id && one.branch() == other.branch();
    has_same_ids && other.record.is_some() && one.record.as_ref().is_some_and(|record| record.is_in_history(other))
}

/// Whether a backup that follows the base of a moment also follows the moment. A log may go on into another history, whose
/// revisions cannot be compared with those of its base.
fn follows(backup: &KnownBackup, moment: &KnownBackup) -> bool {
    match is_same_history(moment, backup) {
        true => backup.revision >= moment.revision,
        false => backup.taken_at > moment.taken_at,
    }
}
