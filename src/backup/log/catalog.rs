//! What a change log has stored, from a listing alone.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::backup::formats::damage;
use crate::backup::formats::trust::LogPoint;
use crate::erased::Order as _;
use crate::store::Stamp;
use crate::units::{ClusterId, Revision, Timestamp};

/// Later timelines sort after earlier ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TimelineId {
    pub number: u32,
    pub cluster_id: ClusterId,
    /// Keeps apart the timelines that two recorders begin at once.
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
    pub(super) fn parse(name: &str) -> Option<Self> {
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
    pub fn key(self, timeline: TimelineId) -> String {
        format!("{timeline}/{:020}-{:020}-{}.seg", self.after.0, self.last.0, self.until.unix_millis())
    }

    fn parse(name: &str) -> Option<Self> {
        let [after, last, until] = fields(name.strip_suffix(".seg")?)?.map(|number| number.parse().ok());
        Some(Self { after: Revision(after?), last: Revision(last?), until: Timestamp::from_unix_millis(until?) })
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
    pub fn key(&self, timeline: TimelineId) -> String {
        format!("{timeline}/{:020}-{}-{:08x}-{}.base", self.revision.0, self.at.unix_millis(), self.setup, self.backup)
    }

    fn parse(name: &str) -> Option<Self> {
        let [revision, at, setup, backup] = fields(name.strip_suffix(".base")?)?;
        let revision = Revision(revision.parse().ok()?);
        let at = Timestamp::from_unix_millis(at.parse().ok()?);
        Some(Self { revision, at, setup: u32::from_str_radix(setup, 16).ok()?, backup: backup.to_owned() })
    }
}

/// Returns the end of the segment or the time of the base with this key.
pub(super) fn time_of(key: &str) -> Option<Timestamp> {
    let name = key.split_once('/')?.1;
    let name = name.strip_suffix(damage::MARKER).and_then(|name| name.strip_suffix('.')).unwrap_or(name);
    Extent::parse(name).map(|extent| extent.until).or_else(|| Some(Base::parse(name)?.at))
}

#[derive(Debug, Clone, Default)]
pub(super) struct Timeline {
    /// With their sizes.
    pub segments: BTreeMap<Extent, u64>,
    /// The segments that were found damaged or gone. They are not among `segments`.
    pub damaged: BTreeSet<Extent>,
    /// In ascending order.
    pub bases: Vec<Base>,
}

fn furthest<'a>(extents: impl Iterator<Item = &'a Extent>) -> Option<Extent> {
    extents.max_by_key(|extent| (extent.last, extent.until)).copied()
}

impl Timeline {
    /// Returns the usable segment that reaches furthest.
    pub fn end(&self) -> Option<Extent> {
        furthest(self.segments.keys())
    }

    /// Returns the earliest time that it still has.
    pub fn start(&self) -> Option<Timestamp> {
        let of_segments = self.segments.keys().chain(&self.damaged).map(|extent| extent.until);
        of_segments.chain(self.bases.iter().map(|base| base.at)).min()
    }

    /// Returns how far the timeline once reached.
    pub fn recorded_end(&self) -> Option<Extent> {
        furthest(self.segments.keys().chain(&self.damaged))
    }
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Catalog {
    pub(super) timelines: BTreeMap<TimelineId, Timeline>,
    /// The keys of the damage markers whose segments have been written again.
    pub(super) outdated_markers: Vec<String>,
}

impl Catalog {
    /// Other objects are ignored.
    pub(super) fn from_objects(objects: &Objects) -> Self {
        let mut catalog = Self::default();
        for (key, stamp) in objects {
            let marked = key.strip_suffix(damage::MARKER).and_then(|key| key.strip_suffix('.'));
            let own_key = marked.unwrap_or(key);
            let Some((folder, name)) = own_key.split_once('/') else { continue };
            let Some(id) = TimelineId::parse(folder) else { continue };
            let extent = Extent::parse(name).filter(|extent| extent.key(id) == own_key && extent.after <= extent.last);
            if let Some(extent) = extent {
                let timeline = catalog.timelines.entry(id).or_default();
                if marked.is_none() {
                    timeline.segments.insert(extent, stamp.size);
                } else if objects.get(own_key).is_none_or(|segment| stamp.marks(*segment)) {
                    // The segment's key sorts first, so it has been added.
                    timeline.segments.remove(&extent);
                    timeline.damaged.insert(extent);
                } else {
                    catalog.outdated_markers.push(key.clone());
                }
            } else if let Some(base) = Base::parse(name).filter(|base| base.key(id) == *key) {
                catalog.timelines.entry(id).or_default().bases.push(base);
            }
        }
        catalog.timelines.values_mut().for_each(|timeline| timeline.bases.order());
        catalog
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

    pub fn end_point(&self) -> Option<LogPoint> {
        self.end().map(|(timeline, extent)| LogPoint { timeline: timeline.number, revision: extent.last })
    }

    /// The highest revision that any timeline has reached.
    pub fn highest_revision(&self) -> Option<Revision> {
        self.timelines.values().filter_map(Timeline::recorded_end).map(|extent| extent.last).max()
    }

    /// The time up to which a recorder has stored every write. An earlier timeline may have later times, from a wrong clock.
    pub fn until(&self) -> Option<Timestamp> {
        let ends = self.timelines.iter().filter_map(|(id, timeline)| Some((id.number, timeline.end()?.until)));
        ends.max().map(|(_, until)| until)
    }

    /// Returns the earliest time in the timelines that follow this one.
    pub(super) fn start_after(&self, earlier: TimelineId) -> Option<Timestamp> {
        let later = self.timelines.iter().filter(|(id, _)| id.number > earlier.number);
        later.filter_map(|(_, timeline)| timeline.start()).min()
    }

    /// Returns the marked bases, whether or not their backups exist.
    pub fn bases(&self) -> impl Iterator<Item = (TimelineId, &Base)> {
        self.timelines.iter().flat_map(|(id, timeline)| timeline.bases.iter().map(|base| (*id, base)))
    }
}

/// The objects of all timelines, by key.
pub(in crate::backup) type Objects = BTreeMap<String, Stamp>;
