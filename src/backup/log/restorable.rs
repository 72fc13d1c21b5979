//! Decides what a change log can restore. Every command and metric that says so asks [`ChangeLog::restorable`].
//!
//! The decision rests on listings alone, so it is cheap enough for every `drift`. What only reading a file can show is in
//! the listings as a damage marker, which the recorder's upkeep, `backup verify` and `restore` write.

use std::collections::BTreeSet;
use std::time::Duration;

use super::catalog::{Base, Catalog, Extent, TimelineId};
use super::change_log::ChangeLog;
use crate::backup::error::BackupError;
use crate::backup::log_error::LogError;
use crate::facts::identity::KnownBackup;
use crate::facts::log_damage::{DamagedPart, LogDamage, LostPeriod};
use crate::units::{Revision, Timestamp};

/// A restore to a time may lack writes of this long before it, which reached the recorder after it. Times that differ by no more
/// than this do not contradict each other.
pub(crate) const TIME_TOLERANCE: Duration = Duration::from_secs(2);

/// Revisions that can all be restored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Range {
    pub timeline: TimelineId,
    /// Not empty. The range begins with the first.
    pub bases: Vec<Base>,
    pub last: Revision,
    pub until: Timestamp,
    /// Its timeline had later revisions, but a segment with the next one is missing or damaged.
    pub ends_at_hole: bool,
}

impl Range {
    fn hole(&self) -> Option<LogError> {
        self.ends_at_hole.then_some(LogError::Hole { after: self.last })
    }
}

/// A moment of the data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Target {
    Revision(Revision),
    Time(Timestamp),
    Latest,
}

impl Target {
    /// Returns the option of `restore` that selects it.
    pub fn option(self) -> String {
        match self {
            Self::Revision(revision) => format!("-to-revision={revision}"),
            Self::Time(time) => format!("-to-time={time}"),
            Self::Latest => "-to-time=latest".to_owned(),
        }
    }
}

/// How to reach a moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Route {
    pub timeline: TimelineId,
    pub base: Base,
    pub target: Target,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Restorable {
    pub catalog: Catalog,
    /// Oldest first.
    pub ranges: Vec<Range>,
    /// The IDs of the backups that are complete, and not known to be damaged.
    usable: BTreeSet<String>,
    /// The IDs of the cluster's backups that exist, but cannot be used.
    broken: BTreeSet<String>,
    /// The IDs of the usable ones that another member has contradicted.
    contradicted: BTreeSet<String>,
    /// See [`Catalog::unmarked_bases`].
    unmarked: Vec<(TimelineId, Base)>,
    keep_log: Duration,
}

impl ChangeLog {
    pub fn restorable(&self) -> Result<Restorable, BackupError> {
        let first = self.restorable_once()?;
        // A listing that runs during a merge can miss both the old segments and the new one.
        if first.ranges.iter().any(|range| range.ends_at_hole) { self.restorable_once() } else { Ok(first) }
    }

    fn restorable_once(&self) -> Result<Restorable, BackupError> {
        let catalog = self.catalog()?;
        if catalog.is_empty() {
            return Ok(Restorable::default());
        }
        let listing = self.backups.list()?;
        let is_own = |id: &String| {
            catalog.bases().any(|(_, base)| base.backup == *id) || self.backups.is_of_cluster(id, &self.scope)
        };
        let broken = listing.broken.into_iter().map(|backup| backup.id).filter(is_own).collect();
        let known: Vec<KnownBackup> = listing.complete.iter().map(|backup| backup.manifest.known()).collect();
        let usable = known.iter().map(|backup| backup.id.clone()).collect();
        Ok(Restorable {
            broken,
            contradicted: known.iter().filter(|backup| backup.flaw.is_some()).map(|backup| backup.id.clone()).collect(),
            unmarked: catalog.unmarked_bases(&known),
            keep_log: self.retention.keep_log.duration(),
            ..Restorable::new(catalog, usable)
        })
    }
}

impl Restorable {
    pub(super) fn new(catalog: Catalog, usable: BTreeSet<String>) -> Self {
        Self { ranges: ranges(&catalog, &usable), catalog, usable, ..Self::default() }
    }

    /// Leaves out a backup that has just turned out to be damaged.
    pub fn exclude_backup(&mut self, id: &str) {
        self.usable.remove(id);
        self.broken.insert(id.to_owned());
        self.ranges = ranges(&self.catalog, &self.usable);
    }

    /// Leaves out a segment that has just turned out to be damaged.
    pub(super) fn exclude_segment(&mut self, timeline: TimelineId, extent: Extent) {
        if let Some(timeline) = self.catalog.timelines.get_mut(&timeline)
            && timeline.segments.remove(&extent).is_some()
        {
            timeline.damaged.insert(extent);
            self.ranges = ranges(&self.catalog, &self.usable);
        }
    }

    /// Returns the time up to which the log is both recorded and restorable. A base alone does not show that a recorder
    /// runs.
    pub fn until(&self) -> Option<Timestamp> {
        let newest = self.ranges.iter().max_by_key(|range| (range.timeline.number, range.until))?;
        // A later timeline that has no base yet shows when this one ended at the latest.
        let until = self.catalog.start_after(newest.timeline).map_or(newest.until, |next| next.min(newest.until));
        Some(until.min(self.catalog.until()?))
    }

    /// Returns the newest base, if the end of the log can be restored from it.
    pub fn current_base(&self) -> Option<(TimelineId, Base)> {
        let is_current = |range: &&Range| Some(range.timeline) == self.catalog.newest_timeline() && !range.ends_at_hole;
        let range = self.ranges.last().filter(is_current)?;
        Some((range.timeline, range.bases.last()?.clone()))
    }

    /// Returns the bases whose backups are missing or damaged, and which no older base makes up for. Oldest first.
    pub fn lost_bases(&self) -> impl Iterator<Item = (TimelineId, &Base)> {
        let is_covered = |timeline: TimelineId, base: &Base| {
            let mut own = self.ranges.iter().filter(|range| range.timeline == timeline);
            own.any(|range| (range.bases[0].revision..=range.last).contains(&base.revision) && range.bases[0] <= *base)
        };
        self.catalog.bases().filter(move |(timeline, base)| !is_covered(*timeline, base))
    }

    /// Returns the broken backups, and what should be restorable at `now` by `keep_log` but is not.
    pub fn damage(&self, now: Timestamp) -> Vec<LogDamage> {
        let holes = self.ranges.iter().filter(|range| range.ends_at_hole).map(|range| {
            let part = DamagedPart::Segment { timeline: range.timeline.number, after: range.last };
            (part, self.lost_period(range.timeline, range.last, range.until))
        });
        let bases = self.lost_bases().map(|(timeline, base)| {
            (DamagedPart::Backup { id: base.backup.clone() }, self.lost_period(timeline, base.revision, base.at))
        });
        let losses = bases.chain(holes).filter(|(_, lost)| lost.until >= now - self.keep_log);
        let mut damage: Vec<LogDamage> = losses.map(|(part, lost)| LogDamage { part, lost: Some(lost) }).collect();
        for id in &self.broken {
            let part = DamagedPart::Backup { id: id.clone() };
            if damage.iter().all(|known| known.part != part) {
                damage.push(LogDamage { part, lost: None });
            }
        }
        damage
    }

    /// A loss that begins at this revision and time lasts until the next range, or the end of the timeline.
    fn lost_period(&self, timeline: TimelineId, revision: Revision, from: Timestamp) -> LostPeriod {
        let mut starts = self.ranges.iter().filter(|range| range.timeline == timeline).map(|range| &range.bases[0]);
        let next = starts.find(|base| (base.revision, base.at) > (revision, from)).map(|base| base.at);
        let until = next.or_else(|| Some(self.recorded_end(timeline)?.until));
        LostPeriod { from, until: until.unwrap_or(from).max(from) }
    }

    fn recorded_end(&self, timeline: TimelineId) -> Option<Extent> {
        self.catalog.timelines.get(&timeline)?.recorded_end()
    }

    /// A restore can bring a revision number back into use. It then means the newest one.
    pub fn route(&self, target: Target) -> Result<Route, LogError> {
        match target {
            Target::Latest => self.route_to_end(self.catalog.bases().last().ok_or(LogError::NoLog)?.0),
            Target::Revision(wanted) => self.route_to_revision(wanted),
            Target::Time(wanted) => self.route_to_time(wanted),
        }
    }

    /// Like [`Self::route`], for a time that was chosen by a clock that now shows `now`. If the recorder's clock is ahead of that
    /// one, the log's moment is earlier than the one that is meant.
    pub fn route_as_of(&self, target: Target, now: Timestamp) -> Result<Route, LogError> {
        let Target::Time(wanted) = target else { return self.route(target) };
        let route = match self.route_to_time(wanted) {
            Err(_) if wanted > now => return Err(LogError::Future { wanted, now }),
            route => route?,
        };
        match self.recorded_end(route.timeline) {
            Some(end) if end.until.since(now) > TIME_TOLERANCE => Err(LogError::ClockAhead { end: end.until, now }),
            _ => Ok(route),
        }
    }

    /// A contradicted base is used only if there is no other.
    fn route_in(&self, range: &Range, is_early_enough: impl Fn(&Base) -> bool, target: Target) -> Option<Route> {
        let bases = range.bases.iter().filter(|base| is_early_enough(base));
        let base = bases.max_by_key(|base| !self.contradicted.contains(&base.backup))?.clone();
        Some(Route { timeline: range.timeline, base, target })
    }

    /// Fails unless all that the timeline has recorded can be restored.
    pub fn route_to_end(&self, timeline: TimelineId) -> Result<Route, LogError> {
        let newest = self.ranges.iter().rfind(|range| range.timeline == timeline);
        if let Some((_, base)) = self.lost_bases().filter(|(own, _)| *own == timeline).last()
            && newest.is_none_or(|range| range.last < base.revision)
        {
            return Err(LogError::BaseMissing(base.backup.clone()));
        }
        let newest = newest.ok_or(LogError::NoLog)?;
        match newest.hole() {
            Some(hole) => Err(hole),
            None => self.route_in(newest, |_| true, Target::Revision(newest.last)).ok_or(LogError::NoLog),
        }
    }

    /// Fails if the log has recorded writes after `newest` that no base leads to.
    pub fn check_nothing_follows(&self, newest: &KnownBackup) -> Result<(), LogError> {
        let Some((timeline, _)) = self.catalog.bases().last() else { return Ok(()) };
        let is_later = |end: Extent| match timeline.cluster_id == newest.cluster_id {
            true => Some(end.last) > newest.revision && end.until >= newest.taken_at,
            false => end.until > newest.taken_at,
        };
        if self.recorded_end(timeline).is_some_and(is_later) { self.route_to_end(timeline).map(drop) } else { Ok(()) }
    }

    fn route_to_revision(&self, wanted: Revision) -> Result<Route, LogError> {
        for (id, timeline) in self.catalog.timelines.iter().rev() {
            let mut own = self.ranges.iter().filter(|range| range.timeline == *id);
            let range = own.rfind(|range| range.bases[0].revision <= wanted);
            let covering = range.filter(|range| wanted <= range.last);
            if let Some(route) = covering
                .and_then(|range| self.route_in(range, |base| base.revision <= wanted, Target::Revision(wanted)))
            {
                return Ok(route);
            }
            // If this timeline had the revision, that of an older one is other data under the same number.
            if timeline.recorded_end().is_some_and(|end| wanted <= end.last) {
                if let Some(hole) = range.and_then(Range::hole) {
                    return Err(hole);
                }
                if let Some(base) = timeline.bases.iter().rfind(|base| base.revision <= wanted) {
                    return Err(LogError::BaseMissing(base.backup.clone()));
                }
            }
        }
        Err(if self.ranges.is_empty() { LogError::NoLog } else { LogError::NoRevision(wanted) })
    }

    fn route_to_time(&self, wanted: Timestamp) -> Result<Route, LogError> {
        let range = self.ranges.iter().rfind(|range| range.bases[0].at <= wanted);
        let covering = range.filter(|range| wanted <= range.until);
        if let Some(route) =
            covering.and_then(|range| self.route_in(range, |base| base.at <= wanted, Target::Time(wanted)))
        {
            self.check_clock(route.timeline, wanted)?;
            return Ok(route);
        }
        let is_lost = |(timeline, base): &(TimelineId, &Base)| {
            let lost = self.lost_period(*timeline, base.revision, base.at);
            (lost.from..=lost.until).contains(&wanted)
        };
        if let Some((_, base)) = self.lost_bases().filter(is_lost).last() {
            return Err(LogError::BaseMissing(base.backup.clone()));
        }
        Err(match range {
            Some(range) if range.ends_at_hole => LogError::Hole { after: range.last },
            Some(range) if Some(range) == self.ranges.last() => LogError::Ended { wanted, end: range.until },
            _ if self.ranges.is_empty() => LogError::NoLog,
            _ => LogError::NoTime(wanted),
        })
    }

    /// Where a timeline begins before an earlier one ends, the recorder's clock has gone back, and nothing shows which of the two
    /// had the right time. Any moment of the earlier one may lack writes. Those of the later one that both have are ambiguous.
    fn check_clock(&self, own: TimelineId, wanted: Timestamp) -> Result<(), LogError> {
        for (id, timeline) in &self.catalog.timelines {
            let Some((end, next)) = timeline.recorded_end().zip(self.catalog.start_after(*id)) else { continue };
            let has_moment = timeline.start().is_some_and(|start| start <= wanted) && wanted <= end.until;
            if end.until.since(next) > TIME_TOLERANCE && (*id == own || has_moment) {
                return Err(LogError::ClockWentBack { from: end.until, to: next });
            }
        }
        Ok(())
    }

    pub fn route_from(&self, backup: &str, target: Target) -> Result<Route, LogError> {
        let unmarked = self.unmarked.iter().map(|(timeline, base)| (*timeline, base));
        match self.catalog.bases().chain(unmarked).find(|(_, base)| base.backup == backup) {
            Some((timeline, base)) if self.usable.contains(backup) => {
                Ok(Route { timeline, base: base.clone(), target })
            }
            Some(_) => Err(LogError::BaseMissing(backup.to_owned())),
            None => Err(LogError::NoBase(backup.to_owned())),
        }
    }

    /// Returns the next usable base in the timeline of this route.
    pub fn next_base(&self, route: &Route) -> Option<&Base> {
        let bases = &self.catalog.timelines.get(&route.timeline)?.bases;
        bases.iter().find(|base| **base > route.base && self.usable.contains(&base.backup))
    }

    /// Returns the route from a base to the next one, or to the last revision that its timeline ever had.
    pub fn route_to_next_base(&self, backup: &str) -> Option<Route> {
        let route = self.route_from(backup, Target::Latest).ok()?;
        let range = self.ranges.iter().find(|range| range.bases.contains(&route.base))?;
        let target = match (self.next_base(&route), self.recorded_end(route.timeline)) {
            (Some(next), _) => Target::Revision(next.revision),
            (None, Some(end)) if range.ends_at_hole => Target::Revision(end.last),
            (None, _) => Target::Latest,
        };
        Some(Route { target, ..route })
    }
}

fn ranges(catalog: &Catalog, usable: &BTreeSet<String>) -> Vec<Range> {
    let mut ranges: Vec<Range> = Vec::new();
    for (id, base) in catalog.bases().filter(|(_, base)| usable.contains(&base.backup)) {
        if let Some(range) = ranges.last_mut().filter(|range| range.timeline == id && base.revision <= range.last) {
            range.until = range.until.max(base.at);
            range.bases.push(base.clone());
            continue;
        }
        let timeline = &catalog.timelines[&id];
        let mut reached = Extent { after: base.revision, last: base.revision, until: base.at };
        for next in timeline.segments.keys().filter(|extent| extent.last >= base.revision) {
            if next.after <= reached.last {
                reached = reached.joined(*next);
            }
        }
        let ends_at_hole = timeline.recorded_end().is_some_and(|end| end.last > reached.last);
        let Extent { last, until, .. } = reached;
        ranges.push(Range { timeline: id, bases: vec![base.clone()], last, until, ends_at_hole });
    }
    ranges
}
