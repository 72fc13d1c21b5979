//! Merges small segments, and removes what is older than `keep_log`.
//!
//! Each step leaves a valid log if it is interrupted: a merged segment is written before its parts are removed, and a base's
//! marker is removed before the segments that only it needs.

use std::collections::BTreeSet;
use std::time::Duration;

use super::block;
use super::catalog::{Base, Catalog, Extent, Timeline, TimelineId};
use super::change_log::ChangeLog;
use super::owners;
use super::restorable::Restorable;
use crate::backup::error::BackupError;
use crate::backup::formats::damage;
use crate::backup::formats::manifest::StoredBackup;
use crate::backup::stores::background::{Job, in_background};
use crate::facts::identity::KnownBackup;
use crate::units::{Revision, Timestamp};

const MAX_MERGED_SIZE: u64 = 8 * 1024 * 1024;
/// Of the bases that only shorten a replay, this many are kept over `keep_log`.
const KEPT_BASES: u32 = 7;

impl ChangeLog {
    /// Joins the segments of each period that has ended.
    pub fn merge(&self, catalog: &Catalog, now: Timestamp) -> Result<(), BackupError> {
        let period = |time: Timestamp| time.period(self.retention.merge_period());
        for (id, timeline) in &catalog.timelines {
            let mut groups: Vec<(Extent, u64, Vec<Extent>)> = Vec::new();
            for (&next, &size) in timeline.segments.iter().filter(|(extent, _)| period(extent.until) < period(now)) {
                match groups.last_mut() {
                    Some((all, total, parts))
                        if next.after <= all.last
                            && period(next.until) == period(all.until)
                            && *total + size <= MAX_MERGED_SIZE =>
                    {
                        *all = all.joined(next);
                        *total += size;
                        parts.push(next);
                    }
                    _ => groups.push((next, size, vec![next])),
                }
            }
            groups
                .iter()
                .filter(|(.., parts)| parts.len() > 1)
                .try_for_each(|(all, _, parts)| self.join(*id, *all, parts))?;
        }
        Ok(())
    }

    fn join(&self, timeline: TimelineId, all: Extent, parts: &[Extent]) -> Result<(), BackupError> {
        let keys: Vec<String> = parts.iter().map(|part| part.key(timeline)).collect();
        let mut merged = Vec::new();
        for (part, bytes) in parts.iter().zip(self.get_all(&keys)) {
            // A damaged or forged part would spoil those after it. A missing one was merged by another recorder.
            let is_intact = |bytes: &Vec<u8>| {
                let mut blocks = block::split(bytes, timeline, *part);
                blocks.all(|block| block.is_ok_and(|block| block.check_origin(&self.trust).is_ok()))
            };
            let Some(bytes) = bytes?.filter(is_intact) else { return Ok(()) };
            merged.extend(bytes);
        }
        self.put(&all.key(timeline), merged)?;
        self.delete_in_order(keys.iter().filter(|key| **key != all.key(timeline)))
    }

    /// Stops at an object that the store still retains, because the order may matter.
    pub(super) fn delete_in_order<'k>(&self, keys: impl IntoIterator<Item = &'k String>) -> Result<(), BackupError> {
        match keys.into_iter().try_for_each(|key| self.delete(key)) {
            Err(BackupError::Store(error)) if error.is_retained() => Ok(()),
            deleted => deleted,
        }
    }

    /// Returns the IDs of the bases that [`Self::prune`] would leave.
    pub fn needed_bases(&self, backups: &[StoredBackup], now: Timestamp) -> Result<Vec<String>, BackupError> {
        let catalog = self.catalog()?;
        let keys = self.expired_keys(&catalog, backups, now);
        let needed = catalog.bases().filter(|(timeline, base)| !keys.contains(&base.key(*timeline)));
        Ok(needed.map(|(_, base)| base.backup.clone()).collect())
    }

    /// Nothing expires after a loss of data until that is accepted, because the log may have the last writes before it. Nor
    /// does it while the newest backup is contradicted.
    pub(super) fn expired_keys(&self, catalog: &Catalog, backups: &[StoredBackup], now: Timestamp) -> Vec<String> {
        if backups.last().is_some_and(|newest| newest.manifest.follows_loss() || newest.manifest.is_contradicted()) {
            return Vec::new();
        }
        let known: Vec<KnownBackup> = backups.iter().map(|backup| backup.manifest.known()).collect();
        expired(catalog, &known, now, self.retention.keep_log.duration())
    }

    /// Removes what is older than `keep_log`, unless a restore may still need it.
    pub async fn prune(self, now: Timestamp) -> Result<(), BackupError> {
        in_background(&|_| (), move |job| self.remove_expired(now, &mut BTreeSet::new(), job)).await
    }

    /// Like [`Self::prune`], on the calling thread. `checked` has the backups that an earlier call has read for it, because a
    /// store that retains objects has the same ones expire in every round.
    pub(super) fn remove_expired(
        &self,
        now: Timestamp,
        checked: &mut BTreeSet<String>,
        job: &Job,
    ) -> Result<(), BackupError> {
        let catalog = self.catalog()?;
        let backups = self.scope.own(self.backups.list()?);
        let restoring = self.backups.unfinished_restores(&backups)?;
        if catalog.bases().any(|(_, base)| restoring.contains_key(&base.backup)) {
            return Ok(());
        }
        let credible = self.credible_backups(&backups)?;
        let keys = self.expired_keys(&catalog, &credible, now);
        let staying = substitutes(&catalog, &credible, &keys);
        checked.retain(|id| staying.iter().any(|backup| backup.manifest.id == *id));
        for backup in staying {
            if !checked.contains(&backup.manifest.id) {
                self.backups.check_staying(backup, job)?;
                checked.insert(backup.manifest.id.clone());
            }
        }
        self.delete_in_order(keys.iter().chain(&catalog.outdated_markers))?;
        if !keys.is_empty() && catalog.timelines.len() > 1 {
            self.release_empty(catalog.newest_timeline())?;
        }
        for id in catalog.timelines.keys().filter(|id| Some(**id) != catalog.newest_timeline()) {
            self.folder.remove_empty(&id.to_string());
        }
        Ok(())
    }
}

/// Returns the backups that take the place of the expired objects: in each timeline that loses any, the base from which all the rest
/// can be replayed, or else the cluster's newest backup.
fn substitutes<'b>(catalog: &Catalog, backups: &'b [StoredBackup], expired: &[String]) -> Vec<&'b StoredBackup> {
    let backup_of = |base: &Base| backups.iter().find(|backup| backup.manifest.id == base.backup);
    let mut substitutes = Vec::new();
    for (id, timeline) in &catalog.timelines {
        if expired.iter().any(|key| owners::timeline(key) == Some(*id)) {
            let mut staying = timeline.bases.iter().filter(|base| !expired.contains(&base.key(*id)));
            substitutes.extend(staying.find_map(backup_of).or(backups.last()));
        }
    }
    substitutes
}

/// Returns the time between the timelines, and from the end of the log to the next backup or to `now`. It does not count toward
/// `keep_log`, because a clock that jumps ahead looks just like it, and must not make the whole log expire.
fn unrecorded_time(catalog: &Catalog, backups: &[KnownBackup], now: Timestamp) -> Duration {
    let mut unrecorded = Duration::ZERO;
    let mut previous_end = None;
    for timeline in catalog.timelines.values() {
        let Some((start, end)) = timeline.start().zip(timeline.recorded_end()) else { continue };
        unrecorded += start.since(previous_end.unwrap_or(start));
        previous_end = Some(end.until);
    }
    let Some(end) = previous_end else { return unrecorded };
    let next_backup = backups.iter().map(|backup| backup.taken_at).filter(|taken_at| *taken_at > end).min();
    unrecorded + next_backup.unwrap_or(now).since(end)
}

/// Returns the keys to remove, in order. Every moment of the last `keep` that can be restored stays so. `backups` are the
/// cluster's usable ones, with the oldest data first.
pub(super) fn expired(catalog: &Catalog, backups: &[KnownBackup], now: Timestamp, keep: Duration) -> Vec<String> {
    let cutoff = now - keep - unrecorded_time(catalog, backups, now);
    let ranges = Restorable::new(catalog.clone(), backups.iter().map(|backup| backup.id.clone()).collect()).ranges;
    // However old it is, the log may have the newest copy of the data.
    let is_obsolete = |id: TimelineId, last: Revision, until: Timestamp| {
        let Some(newest) = backups.last().filter(|newest| newest.taken_at > until) else { return false };
        // The revisions of another history cannot be compared.
        let is_other_history =
            newest.cluster_id != id.cluster_id || ranges.iter().any(|later| later.timeline.number > id.number);
        until < cutoff && (is_other_history || newest.revision >= Some(last))
    };
    let mut keys = Vec::new();
    for (&id, timeline @ Timeline { segments, damaged, bases }) in &catalog.timelines {
        let has_ended = timeline.recorded_end().is_none_or(|end| is_obsolete(id, end.last, end.until));
        let own = ranges.iter().filter(|range| range.timeline == id && !is_obsolete(id, range.last, range.until));
        let kept: Vec<&Base> = own.flat_map(|range| kept_bases(&range.bases, cutoff, keep / KEPT_BASES)).collect();
        // A marker without a backup stays while it would be needed. It shows what is lost, and the backup may come back.
        let is_usable = |base: &Base| ranges.iter().any(|range| range.bases.contains(base));
        let is_replaced = |base: &Base| bases.iter().any(|later| later > base && later.at <= cutoff);
        let is_outdated = |base: &Base| base.at < cutoff && (has_ended || is_replaced(base));
        let (unneeded, staying): (Vec<&Base>, Vec<&Base>) =
            bases.iter().partition(|base| !kept.contains(base) && (is_usable(base) || is_outdated(base)));
        keys.extend(unneeded.iter().map(|base| base.key(id)));
        let is_expired = |extent: &&Extent| match staying.first() {
            Some(first) => extent.last <= first.revision && extent.until < first.at.min(cutoff),
            None => has_ended,
        };
        keys.extend(segments.keys().filter(is_expired).map(|extent| extent.key(id)));
        for segment in damaged.iter().filter(is_expired).map(|extent| extent.key(id)) {
            let marker = format!("{segment}.{}", damage::MARKER);
            keys.extend([segment, marker]);
        }
    }
    keys
}

/// Keeps the newest base before the cutoff, the last one, those that follow a change of users or version, and one in each
/// period.
fn kept_bases(bases: &[Base], cutoff: Timestamp, period: Duration) -> Vec<&Base> {
    let first = bases.iter().rposition(|base| base.at <= cutoff).unwrap_or(0);
    let mut kept: Vec<&Base> = bases[first..].iter().collect();
    kept.dedup_by(|next, previous| {
        Some(*next) != bases.last()
            && (next.setup, next.at.period(period)) == (previous.setup, previous.at.period(period))
    });
    kept
}
