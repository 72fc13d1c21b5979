//! Decides which backups exceed the number to keep, and removes them from a directory.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::manifest::{Listing, StoredBackup};
use super::retention::aging_dates;
use crate::spec::model::Verify;
use crate::units::{ClusterId, ClusterName, Minor, Timestamp};

/// The newest backup of each etcd minor version is kept until the cluster's newest backup is this much younger. It is
/// the only way to roll back across several rungs.
const MINOR_RETENTION: Duration = Duration::from_secs(30 * 24 * 3600);

/// Which backups to remove and which to keep.
#[derive(Debug, Default)]
pub struct Pruning {
    /// Oldest first.
    pub remove: Vec<StoredBackup>,
    /// Each with the reason for keeping it.
    pub keep: Vec<(StoredBackup, String)>,
}

/// What has been seen of one cluster's backups so far, going from newest to oldest.
#[derive(Default)]
struct Newer {
    scheduled: usize,
    by_runs: usize,
    /// One of them was verified by a test restore.
    restored: bool,
    minors: BTreeSet<Minor>,
    newest: Option<Timestamp>,
}

/// Decides which backups of `cluster` to remove. It keeps the newest `keep` scheduled ones, as many of those that runs
/// have taken, the newest with a test restore, the newest
/// of each minor version for a limited time, and those that a run may still need (`needed` maps an ID to the reason).
/// Each etcd cluster ID is pruned separately, because different clusters may share a name and a restore changes the ID.
pub fn decide_pruning(
    listing: Listing,
    cluster: &ClusterName,
    keep: u32,
    needed: &BTreeMap<String, String>,
) -> Pruning {
    let backups: Vec<_> = listing.complete.into_iter().filter(|backup| &backup.manifest.cluster == cluster).collect();
    let mut newer: BTreeMap<ClusterId, Newer> = BTreeMap::new();
    let mut pruning = Pruning::default();
    let dates = aging_dates(&backups);
    for (backup, date) in backups.into_iter().zip(dates).rev() {
        if backup.manifest.is_contradicted() && !newer.contains_key(&backup.manifest.cluster_id) {
            pruning.keep.push((backup, "another member contradicts it, and no newer one is good".to_owned()));
            continue;
        }
        // It may have wrong data, or just what the user wanted to be rid of, so it takes the place of no other.
        if backup.manifest.precedes_restore || backup.manifest.is_contradicted() {
            match needed.get(&backup.manifest.id) {
                Some(why) => pruning.keep.push((backup, why.clone())),
                None => pruning.remove.push(backup),
            }
            continue;
        }
        let newer = newer.entry(backup.manifest.cluster_id).or_default();
        let is_newest_restored =
            backup.manifest.verify == Verify::Restore && !std::mem::replace(&mut newer.restored, true);
        let minor = backup.manifest.server_version.minor();
        let newest = newer.newest.get_or_insert(backup.manifest.taken_at);
        let is_newest_of_minor = newer.minors.insert(minor) && newest.since(date) < MINOR_RETENTION;
        let (count, group) = match backup.manifest.is_scheduled() {
            true => (&mut newer.scheduled, "with its cluster ID"),
            false => (&mut newer.by_runs, "that runs have taken"),
        };
        let rank = *count;
        *count += 1;
        if let Some(why) = needed.get(&backup.manifest.id) {
            pruning.keep.push((backup, why.clone()));
        } else if rank < keep.max(1) as usize {
            pruning.keep.push((backup, format!("one of the newest {keep} {group}")));
        } else if is_newest_restored {
            pruning.keep.push((backup, "the newest verified by a test restore".to_owned()));
        } else if is_newest_of_minor {
            pruning.keep.push((backup, format!("the newest of etcd {minor}, kept for 30 days")));
        } else {
            pruning.remove.push(backup);
        }
    }
    pruning.keep.reverse();
    pruning.remove.reverse();
    pruning
}
