//! Chooses the backups that can undo a mass deletion or a restore. They are kept whatever the spec says.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::manifest::StoredBackup;
use super::retention::aging_dates;

/// Measured against the newest backup, so that neither a wrong clock nor a pause in the backups ends it.
const RETENTION: Duration = Duration::from_secs(30 * 24 * 3600);

/// Two consecutive backups, between which most keys have disappeared.
struct Deletion<'a> {
    before: &'a str,
    after: &'a str,
    lost_keys: u64,
}

/// Whether most keys are gone, given their numbers before and after.
pub(in crate::backup) fn is_mass_deletion(had: u64, has: u64) -> bool {
    has < had.div_ceil(2)
}

/// Returns the reason for keeping each, by ID. `backups` are one cluster's, oldest first.
pub(crate) fn kept(backups: &[StoredBackup]) -> BTreeMap<String, String> {
    let mut kept = BTreeMap::new();
    let Some(newest) = backups.last() else { return kept };
    let expired = aging_dates(backups).partition_point(|date| newest.manifest.taken_at.since(*date) >= RETENTION);
    let recent: BTreeSet<&str> = backups[expired..].iter().map(|backup| backup.manifest.id.as_str()).collect();
    let is_recent = |backup: &StoredBackup| recent.contains(backup.manifest.id.as_str());

    let counted: Vec<_> = backups.iter().filter_map(|backup| Some((backup, backup.manifest.all_keys()?))).collect();
    let mut deletions = Vec::new();
    for (&(before, had), &(after, has)) in counted.iter().zip(counted.iter().skip(1)) {
        if is_mass_deletion(had, has) && is_recent(after) {
            deletions.push(Deletion { before: &before.manifest.id, after: &after.manifest.id, lost_keys: had - has });
        }
    }
    // A queue may be emptied every hour, so not all of them can be kept.
    let largest = deletions.iter().max_by_key(|deletion| deletion.lost_keys);
    for Deletion { before, after, .. } in deletions.last().into_iter().chain(largest) {
        // Without the second, new keys would hide the deletion from the next pruning.
        kept.entry((*after).to_owned()).or_insert_with(|| "the first one after most keys disappeared".to_owned());
        kept.insert((*before).to_owned(), "the last one before most keys disappeared, kept for 30 days".to_owned());
    }

    for backup in backups.iter().filter(|backup| backup.manifest.precedes_restore && is_recent(backup)) {
        kept.insert(backup.manifest.id.clone(), "it has what a restore replaced, and is kept for 30 days".to_owned());
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::super::manifest::tests::manifest;
    use super::super::manifest::{Listing, Manifest, V3Content};
    use super::super::surplus::decide_pruning;
    use super::*;
    use crate::units::{Bytes, Revision, Sha256};

    fn backup(hour: u64, keys: u64) -> StoredBackup {
        let first = manifest(&hour.to_string(), "prod", "2026-11-01T00:00:00Z");
        let v3 = V3Content { size: Bytes(1), sha256: Sha256::of(b""), revision: Revision(hour), keys: None };
        let taken_at = first.taken_at + Duration::from_secs(hour * 3600);
        StoredBackup { path: "b".into(), manifest: Manifest { taken_at, v3: Some(v3), key_count: Some(keys), ..first } }
    }

    /// Prunes after each backup with `keep = 1`, and returns the hours of those that are left.
    fn left_of(backups: impl IntoIterator<Item = StoredBackup>) -> Vec<String> {
        let mut complete = Vec::new();
        for backup in backups {
            complete.push(backup);
            let needed = kept(&complete);
            let pruning =
                decide_pruning(Listing { complete, broken: Vec::new() }, &"prod".parse().unwrap(), 1, &needed);
            complete = pruning.keep.into_iter().map(|(backup, _)| backup).collect();
        }
        complete.into_iter().map(|backup| backup.manifest.id).collect()
    }

    fn hourly(keys: &[u64]) -> Vec<StoredBackup> {
        (0..).zip(keys).map(|(hour, keys)| backup(hour, *keys)).collect()
    }

    #[test]
    fn the_backup_before_a_mass_deletion_outlasts_new_keys_for_30_days() {
        let backups = hourly(&[90, 100, 3, 40, 80, 120]);
        assert_eq!(left_of(backups.clone()), ["1", "2", "5"]);
        assert_eq!(left_of(backups.into_iter().chain([backup(722, 120)])), ["722"]);
        assert_eq!(left_of(hourly(&[100, 50, 30, 30])), ["3"], "half of the keys are not most of them");
    }

    #[test]
    fn a_deletion_that_is_dated_too_early_does_not_expire_at_once() {
        let mut backups = vec![backup(1000, 100), backup(1001, 3), backup(1002, 3)];
        backups[1].manifest.taken_at = backup(0, 0).manifest.taken_at;
        assert_eq!(left_of(backups), ["1000", "1001", "1002"]);
    }

    #[test]
    fn of_many_deletions_the_largest_and_the_latest_count() {
        assert_eq!(left_of(hourly(&[1000, 1, 9, 1, 9, 1, 9, 1, 2])), ["0", "1", "6", "7", "8"]);
    }

    #[test]
    fn the_backup_of_a_restore_stays_for_30_days_and_displaces_none() {
        let mut backups = hourly(&[9, 9, 9, 9]);
        backups.iter_mut().for_each(|backup| backup.manifest.precedes_change = true);
        backups[1].manifest.precedes_restore = true;
        assert_eq!(left_of(backups[..2].to_vec()), ["0", "1"]);
        assert_eq!(left_of(backups.clone()), ["1", "3"]);
        assert_eq!(left_of(backups.into_iter().chain([backup(721, 9)])), ["3", "721"]);
    }
}
