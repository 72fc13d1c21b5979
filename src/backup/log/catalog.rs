//! What a change log covers, from the names of its objects alone.

use std::collections::BTreeMap;
use std::fmt;

use super::LogError;
use crate::units::{ClusterId, Revision, Timestamp};

/// Later timelines sort after earlier ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TimelineId {
    pub number: u32,
    pub cluster_id: ClusterId,
    /// Keeps apart the timelines that two followers begin at once.
    pub nonce: u32,
}

impl fmt::Display for TimelineId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:06}-{:016x}-{:08x}", self.number, self.cluster_id.0, self.nonce)
    }
}

fn fields<const N: usize>(name: &str) -> Option<[&str; N]> {
    name.splitn(N, '-').collect::<Vec<_>>().try_into().ok()
}

impl TimelineId {
    fn parse(name: &str) -> Option<Self> {
        let [number, cluster_id, nonce] = fields(name)?;
        Some(Self {
            number: number.parse().ok()?,
            cluster_id: cluster_id.parse().ok()?,
            nonce: u32::from_str_radix(nonce, 16).ok()?,
        })
    }
}

/// The revisions of a block or segment. It has none if it only shows that time has passed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Extent {
    pub after: Revision,
    pub last: Revision,
    /// No write after `last` was acknowledged before this time.
    pub until: Timestamp,
}

impl Extent {
    pub(super) fn key(self, timeline: TimelineId) -> String {
        format!("{timeline}/{:020}-{:020}-{}.seg", self.after.0, self.last.0, self.until.0)
    }

    fn parse(name: &str) -> Option<Self> {
        let [after, last, until] = fields(name.strip_suffix(".seg")?)?.map(|number| number.parse().ok());
        Some(Self { after: Revision(after?), last: Revision(last?), until: Timestamp(until?) })
    }

    /// `next` must continue or overlap it.
    pub(super) fn joined(self, next: Self) -> Self {
        Self { after: self.after, last: self.last.max(next.last), until: self.until.max(next.until) }
    }
}

/// A backup that the log can be replayed on.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Base {
    pub revision: Revision,
    /// When it was finished, so it has no later write.
    pub at: Timestamp,
    /// A digest of what a watch does not show: the users and roles, and the cluster version.
    pub setup: u32,
    pub backup: String,
}

impl Base {
    pub(super) fn key(&self, timeline: TimelineId) -> String {
        format!("{timeline}/{:020}-{}-{:08x}-{}.base", self.revision.0, self.at.0, self.setup, self.backup)
    }

    fn parse(name: &str) -> Option<Self> {
        let [revision, at, setup, backup] = fields(name.strip_suffix(".base")?)?;
        let (revision, at) = (Revision(revision.parse().ok()?), Timestamp(at.parse().ok()?));
        Some(Self { revision, at, setup: u32::from_str_radix(setup, 16).ok()?, backup: backup.to_owned() })
    }
}

#[derive(Debug, Clone, Default)]
pub(super) struct Timeline {
    /// With their sizes.
    pub segments: BTreeMap<Extent, u64>,
    /// In ascending order.
    pub bases: Vec<Base>,
}

impl Timeline {
    /// Returns the segment that reaches furthest.
    pub fn end(&self) -> Option<Extent> {
        self.segments.keys().max_by_key(|extent| (extent.last, extent.until)).copied()
    }
}

/// Revisions that can all be restored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Range {
    pub timeline: TimelineId,
    /// Not empty. The range begins with the first.
    pub bases: Vec<Base>,
    pub last: Revision,
    pub until: Timestamp,
    /// Its timeline has later revisions, but a segment before them is missing.
    pub ends_at_hole: bool,
}

impl Range {
    fn route(&self, is_early_enough: impl Fn(&Base) -> bool, target: Target) -> Option<Route> {
        let base = self.bases.iter().rfind(|base| is_early_enough(base))?.clone();
        Some(Route { timeline: self.timeline, base, target })
    }
}

/// A moment of the data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Target {
    Revision(Revision),
    Time(Timestamp),
    Latest,
}

/// How to reach a moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Route {
    pub timeline: TimelineId,
    pub base: Base,
    pub target: Target,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Catalog {
    pub(super) timelines: BTreeMap<TimelineId, Timeline>,
    /// The newest base whose backup is gone.
    missing: Option<(TimelineId, Base)>,
}

impl Catalog {
    /// Other objects are ignored.
    pub(super) fn from_objects(objects: impl IntoIterator<Item = (String, u64)>) -> Self {
        let mut timelines: BTreeMap<TimelineId, Timeline> = BTreeMap::new();
        for (key, size) in objects {
            let Some((Some(id), name)) = key.split_once('/').map(|(id, name)| (TimelineId::parse(id), name)) else {
                continue;
            };
            if let Some(extent) = Extent::parse(name).filter(|it| it.key(id) == key && it.after <= it.last) {
                timelines.entry(id).or_default().segments.insert(extent, size);
            } else if let Some(base) = Base::parse(name).filter(|base| base.key(id) == key) {
                timelines.entry(id).or_default().bases.push(base);
            }
        }
        timelines.values_mut().for_each(|timeline| timeline.bases.sort());
        Self { timelines, missing: None }
    }

    /// Forgets the bases whose backups are gone or damaged.
    pub fn with_backups(mut self, exists: impl Fn(&str) -> bool) -> Self {
        for (id, timeline) in &mut self.timelines {
            let last = timeline.bases.extract_if(.., |base| !exists(&base.backup)).last();
            self.missing = last.map(|base| (*id, base)).or(self.missing);
        }
        self
    }

    /// Returns the missing backup without which the end of the log cannot be restored.
    pub fn lost_base(&self) -> Option<&str> {
        let (reached, (timeline, base)) =
            (self.ranges().pop().map(|it| (it.timeline, it.last)), self.missing.as_ref()?);
        (reached < Some((*timeline, base.revision))).then_some(&base.backup)
    }

    pub fn is_empty(&self) -> bool {
        self.timelines.is_empty()
    }

    pub fn newest_timeline(&self) -> Option<TimelineId> {
        self.timelines.keys().next_back().copied()
    }

    /// The newest timeline, and the segment at its end.
    pub fn end(&self) -> Option<(TimelineId, Extent)> {
        self.timelines.iter().rev().find_map(|(id, timeline)| Some((*id, timeline.end()?)))
    }

    /// The time up to which a follower has stored every write.
    pub fn until(&self) -> Option<Timestamp> {
        self.timelines.values().filter_map(Timeline::end).map(|extent| extent.until).max()
    }

    pub fn bases(&self) -> impl Iterator<Item = &Base> {
        self.timelines.values().flat_map(|timeline| &timeline.bases)
    }

    /// Returns the newest base, if the end of the log can be restored from it.
    pub fn current_base(&self) -> Option<(TimelineId, Base)> {
        let mut range =
            self.ranges().pop().filter(|it| Some(it.timeline) == self.newest_timeline() && !it.ends_at_hole)?;
        Some((range.timeline, range.bases.pop()?))
    }

    /// Oldest first.
    pub fn ranges(&self) -> Vec<Range> {
        let mut ranges: Vec<Range> = Vec::new();
        for (id, timeline) in &self.timelines {
            for base in &timeline.bases {
                if let Some(range) = ranges.last_mut().filter(|it| it.timeline == *id && base.revision <= it.last) {
                    range.until = range.until.max(base.at);
                    range.bases.push(base.clone());
                    continue;
                }
                let start = Extent { after: base.revision, last: base.revision, until: base.at };
                let later = timeline.segments.keys().filter(|extent| extent.last >= base.revision);
                let Extent { last, until, .. } =
                    later.fold(
                        start,
                        |reached, next| if next.after <= reached.last { reached.joined(*next) } else { reached },
                    );
                let ends_at_hole = timeline.end().is_some_and(|end| end.last > last);
                ranges.push(Range { timeline: *id, bases: vec![base.clone()], last, until, ends_at_hole });
            }
        }
        ranges
    }

    /// A restore can bring a revision number back into use. It then means the newest one.
    pub fn route(&self, target: Target) -> Result<Route, LogError> {
        if let Some(backup) = self.lost_base().filter(|_| target == Target::Latest) {
            return Err(LogError::BaseMissing(backup.to_owned()));
        }
        let ranges = self.ranges();
        let newest = ranges.last().ok_or(LogError::NoLog)?;
        let hole = |range: &Range| range.ends_at_hole.then_some(LogError::Hole { after: range.last });
        match target {
            Target::Latest => match hole(newest) {
                Some(hole) => Err(hole),
                None => newest.route(|_| true, Target::Revision(newest.last)).ok_or(LogError::NoLog),
            },
            Target::Revision(wanted) => {
                for range in ranges.iter().rev() {
                    let Some(route) = range.route(|base| base.revision <= wanted, target) else { continue };
                    let is_in_timeline = self.timelines[&range.timeline].end().is_some_and(|end| wanted <= end.last);
                    match hole(range) {
                        _ if wanted <= range.last => return Ok(route),
                        Some(hole) if is_in_timeline => return Err(hole),
                        _ => {}
                    }
                }
                Err(LogError::NoRevision(wanted))
            }
            Target::Time(wanted) => {
                let mut begun =
                    ranges.iter().rev().filter_map(|it| Some((it, it.route(|base| base.at <= wanted, target)?)));
                let (range, route) = begun.next().ok_or(LogError::NoTime(wanted))?;
                match hole(range) {
                    _ if wanted <= range.until => Ok(route),
                    Some(hole) => Err(hole),
                    None if range == newest => Err(LogError::Ended { wanted, end: range.until }),
                    None => Err(LogError::NoTime(wanted)),
                }
            }
        }
    }

    pub fn route_from(&self, backup: &str, target: Target) -> Result<Route, LogError> {
        let route = |(id, timeline): (&TimelineId, &Timeline)| {
            let base = timeline.bases.iter().find(|base| base.backup == backup)?.clone();
            Some(Route { timeline: *id, base, target })
        };
        self.timelines.iter().find_map(route).ok_or_else(|| LogError::NoBase(backup.to_owned()))
    }

    /// Returns the route from a base to the next one, or to the end of its timeline.
    pub fn route_to_next_base(&self, backup: &str) -> Option<Route> {
        let route = self.route_from(backup, Target::Latest).ok()?;
        let next = self.timelines[&route.timeline].bases.iter().find(|base| **base > route.base);
        Some(Route { target: next.map_or(Target::Latest, |next| Target::Revision(next.revision)), ..route })
    }
}
