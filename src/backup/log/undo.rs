//! Chooses the moment from which to restore the keys that a search has found deleted. No I/O and no clock.
//!
//! For ordinary keys, that is the revision before the deletion. A Kubernetes object may have had its `deletionTimestamp`
//! long before, and so may its namespace. So their writes are traced back to the first one with that timestamp.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::Serialize;

use super::restorable::Target;
use crate::erased::CollectMap as _;
use crate::etcd::Transaction;
use crate::formats::kubernetes::{self, Lifecycle};
use crate::plan::model::KeyFilter;
use crate::units::{Revision, Timestamp};

/// The log is read this far back from the earliest known sign of a deletion. An object's previous write may be months old,
/// so there has to be a limit.
const LOOKBACK: Duration = Duration::from_secs(3600);
/// A `deletionTimestamp` has whole seconds, and comes from another machine's clock.
const CLOCK_TOLERANCE: Duration = Duration::from_secs(5);

/// How to bring back what was deleted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Undo {
    pub accident: Accident,
    /// The first revision of the deletion. In Kubernetes, it may only have set a `deletionTimestamp`.
    pub began: Moment,
    /// The arguments of `quorate restore`. Empty if there is an obstacle.
    pub arguments: Vec<String>,
    pub obstacle: Option<UndoObstacle>,
    /// The Kubernetes objects whose deletion may have begun even earlier.
    #[serde(skip)]
    pub untraced: Vec<Vec<u8>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "of", rename_all = "kebab-case")]
pub(crate) enum Accident {
    Keys { first: Revision, last: Revision },
    Namespaces { names: Vec<String> },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum UndoObstacle {
    /// The objects already had their `deletionTimestamp` when the known history begins.
    BeganEarlier,
    /// Neither the cluster nor the change log can restore the moment before.
    NotRestorable,
}

impl Undo {
    pub fn target(&self) -> Target {
        target_before(self.began)
    }

    pub fn block(&mut self, obstacle: UndoObstacle) {
        self.obstacle = self.obstacle.or(Some(obstacle));
        self.arguments.clear();
    }
}

/// A revision number from before a restore may mean other data today.
fn target_before(moment: Moment) -> Target {
    match moment.at {
        Some(at) if !moment.is_current => Target::Time(at - Duration::from_millis(1)),
        _ => Target::Revision(Revision(moment.revision.0.saturating_sub(1))),
    }
}

/// A listed revision that deleted keys.
struct Listed {
    step: Step,
    keys: usize,
    objects: Vec<Vec<u8>>,
}

/// A revision, with its place in the search. Revision numbers cannot order those of different timelines.
#[derive(Clone, Copy)]
struct Step {
    age: u64,
    moment: Moment,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Event {
    Deleted,
    Created,
    Updated(Lifecycle),
}

/// Where the deletion of one object began.
#[derive(Clone, Copy)]
struct Beginning {
    step: Step,
    /// The time in its `deletionTimestamp`, if it had one.
    requested: Option<Timestamp>,
    /// The write before it has been seen.
    is_certain: bool,
}

/// The deletions that a search lists, and the earlier writes of the Kubernetes objects among them.
pub(super) struct Deletions {
    filter: KeyFilter,
    /// Newest first, as is every list here.
    listed: Vec<Listed>,
    trails: BTreeMap<Vec<u8>, Vec<(Step, Event)>>,
    /// The traced objects whose last write without a `deletionTimestamp` has not been seen yet.
    pending: BTreeSet<Vec<u8>>,
    /// The filter's namespaces whose deletion has not been seen yet.
    sought: BTreeSet<Vec<u8>>,
    earliest_sign: Option<Timestamp>,
    /// The time of the oldest revision so far, and the number of revisions.
    oldest: Option<Timestamp>,
    age: u64,
}

impl Deletions {
    pub fn new(filter: &KeyFilter) -> Self {
        let sought: BTreeSet<Vec<u8>> = filter.namespaces.iter().map(|name| kubernetes::namespace_key(name)).collect();
        Self {
            filter: filter.clone(),
            listed: Vec::new(),
            trails: sought.iter().map(|key| (key.clone(), Vec::new())).collect_map(),
            pending: BTreeSet::new(),
            sought,
            earliest_sign: None,
            oldest: None,
            age: 0,
        }
    }

    /// Notes the keys that a listed revision has deleted. Call it before [`Self::trace`].
    pub fn add_listed(&mut self, moment: Moment, deleted: &[&[u8]]) {
        // Without a filter, there is no restore of keys to suggest.
        if deleted.is_empty() || self.filter.is_empty() {
            return;
        }
        let objects: Vec<Vec<u8>> =
            deleted.iter().filter(|key| kubernetes::is_object(key)).map(|key| key.to_vec()).collect();
        let namespaces: BTreeSet<&str> = objects.iter().filter_map(|key| kubernetes::namespace_of(key)).collect();
        for key in objects.iter().cloned().chain(namespaces.into_iter().map(kubernetes::namespace_key)) {
            self.trails.entry(key.clone()).or_default();
            self.pending.insert(key);
            self.note_sign(moment.at);
        }
        self.listed.push(Listed { step: Step { age: self.age, moment }, keys: deleted.len(), objects });
    }

    pub fn trace(&mut self, transaction: &Transaction, moment: Moment) {
        let step = Step { age: self.age, moment };
        self.age += 1;
        self.oldest = moment.at.or(self.oldest);
        for change in transaction.changes.iter().rev() {
            let key = &change.record.key;
            let Some(trail) = self.trails.get_mut(key) else { continue };
            let event = match change.record.version {
                _ if change.is_deletion => Event::Deleted,
                1 if !Lifecycle::of(&change.record.value).is_terminating() => Event::Created,
                _ => Event::Updated(Lifecycle::of(&change.record.value)),
            };
            let is_active = matches!(event, Event::Created | Event::Updated(Lifecycle::Active));
            // A lease is renewed every few seconds, and one such write ends a trail as well as a thousand.
            if !is_active || trail.last().is_none_or(|(_, last)| *last != event) {
                trail.push((step, event));
            }
            let requested = match event {
                Event::Updated(Lifecycle::Terminating { since }) => Some(since),
                _ => None,
            };
            if (event == Event::Deleted || requested.is_some()) && self.sought.remove(key) {
                self.pending.insert(key.clone());
                self.note_sign(moment.at);
            }
            if is_active {
                self.pending.remove(key);
            } else if self.pending.contains(key) {
                self.note_sign(requested);
            }
        }
        // The cluster's own history has no times, so the lookback then begins with the log.
        if self.earliest_sign.is_none() && !self.pending.is_empty() {
            self.earliest_sign = moment.at;
        }
    }

    fn note_sign(&mut self, time: Option<Timestamp>) {
        self.earliest_sign = self.earliest_sign.into_iter().chain(time).min();
    }

    /// Whether older revisions would change nothing, or are too old to matter.
    pub fn is_traced(&self) -> bool {
        let has_looked_back =
            self.oldest.zip(self.earliest_sign).is_some_and(|(oldest, sign)| sign.since(oldest) > LOOKBACK);
        self.sought.is_empty() && (self.pending.is_empty() || has_looked_back)
    }

    /// Returns the undo of the largest listed accident, and that of the last deletion of each namespace in the filter.
    pub fn undos(&self) -> Vec<Undo> {
        let of_namespaces: Vec<Undo> =
            self.filter.namespaces.iter().filter_map(|name| self.undo_namespace(name)).collect();
        let accidents = self.listed.chunk_by(|later, earlier| is_same_accident(earlier.step.moment, later.step.moment));
        let largest = accidents.rev().max_by_key(|accident| accident.iter().map(|listed| listed.keys).sum::<usize>());
        let of_keys = largest.and_then(|accident| self.undo_accident(accident));
        let of_keys = of_keys.filter(|undo| of_namespaces.iter().all(|other| other.accident != undo.accident));
        of_keys.into_iter().chain(of_namespaces).collect()
    }

    fn undo_namespace(&self, name: &str) -> Option<Undo> {
        let key = kubernetes::namespace_key(name);
        let is_sign = |event: &Event| matches!(event, Event::Deleted | Event::Updated(Lifecycle::Terminating { .. }));
        let (step, _) = self.trails.get(&key)?.iter().find(|(_, event)| is_sign(event))?;
        let beginning = self.beginning(&key, *step);
        self.undo(Accident::Namespaces { names: vec![name.to_owned()] }, None, vec![(key, beginning)])
    }

    fn undo_accident(&self, accident: &[Listed]) -> Option<Undo> {
        let last = accident.first()?.step;
        let first = accident.last()?.step;
        let mut objects = Vec::new();
        let mut namespaces: BTreeMap<String, Beginning> = BTreeMap::new();
        for listed in accident {
            for key in &listed.objects {
                objects.push((key.clone(), self.beginning(key, listed.step)));
                let Some(name) = kubernetes::namespace_of(key) else { continue };
                let beginning = self.beginning(&kubernetes::namespace_key(name), listed.step);
                if beginning.requested.is_some() || beginning.step.age > listed.step.age {
                    namespaces.insert(name.to_owned(), beginning);
                }
            }
        }
        // Objects cannot be used without their namespace, whatever the filter was.
        if !namespaces.is_empty() {
            let names = namespaces.keys().cloned().collect();
            let traced = namespaces.into_iter().map(|(name, beginning)| (kubernetes::namespace_key(&name), beginning));
            return self.undo(Accident::Namespaces { names }, None, traced.collect());
        }
        self.undo(Accident::Keys { first: first.moment.revision, last: last.moment.revision }, Some(first), objects)
    }

    /// `first` is the accident's first deletion, if the objects do not tell.
    fn undo(&self, accident: Accident, first: Option<Step>, objects: Vec<(Vec<u8>, Beginning)>) -> Option<Undo> {
        let steps = objects.iter().map(|(_, beginning)| beginning.step).chain(first);
        let began = steps.max_by_key(|step| step.age)?.moment;
        let filter = match &accident {
            Accident::Namespaces { names } => &KeyFilter { namespaces: names.clone(), ..KeyFilter::default() },
            Accident::Keys { .. } => &self.filter,
        };
        let arguments = filter.options().chain([target_before(began).option()]).collect();
        let untraced: Vec<_> = objects.into_iter().filter(|(_, beginning)| !beginning.is_certain).collect();
        let is_before_log =
            |requested: Timestamp| self.oldest.is_some_and(|oldest| oldest.since(requested) > CLOCK_TOLERANCE);
        let began_earlier = untraced.iter().any(|(_, beginning)| beginning.requested.is_some_and(is_before_log));
        let untraced = untraced.into_iter().map(|(key, _)| key).collect();
        let mut undo = Undo { accident, began, arguments, obstacle: None, untraced };
        if began_earlier {
            undo.block(UndoObstacle::BeganEarlier);
        }
        Some(undo)
    }

    /// Follows an object back from `from` for as long as it was being deleted.
    fn beginning(&self, key: &[u8], from: Step) -> Beginning {
        let mut beginning = Beginning { step: from, requested: None, is_certain: false };
        let trail = self.trails.get(key).map(Vec::as_slice).unwrap_or_default();
        // If a namespace is encrypted, any update just before its removal may have been the one that began it.
        let is_namespace = kubernetes::namespace_of(key).is_some_and(|name| kubernetes::namespace_key(name) == key);
        let is_removed = trail.iter().any(|(step, event)| *event == Event::Deleted && step.age <= from.age);
        for (step, event) in &trail[trail.partition_point(|(step, _)| step.age < from.age)..] {
            let is_recent = step.moment.at.zip(from.moment.at).is_none_or(|(at, end)| end.since(at) < LOOKBACK);
            match *event {
                Event::Deleted if step.age == from.age => {}
                Event::Updated(Lifecycle::Terminating { since }) => {
                    beginning.step = *step;
                    beginning.requested = Some(since);
                }
                Event::Updated(Lifecycle::Unreadable) if is_namespace && is_removed && is_recent => {
                    beginning.step = *step
                }
                _ => return Beginning { is_certain: true, ..beginning },
            }
        }
        beginning
    }
}

/// A client may delete keys one by one.
fn is_same_accident(one: Moment, next: Moment) -> bool {
    const MAX_PAUSE: Duration = Duration::from_secs(5);
    const MAX_REVISIONS_BETWEEN: u64 = 100;
    let is_close = match one.at.zip(next.at) {
        Some((one, next)) => next.since(one) <= MAX_PAUSE,
        None => next.revision.0.abs_diff(one.revision.0) <= MAX_REVISIONS_BETWEEN,
    };
    one.is_current == next.is_current && is_close
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Moment {
    pub revision: Revision,
    /// When the recorder received it. Null if it is from the cluster's own history, which has no times.
    pub at: Option<Timestamp>,
    /// Rises whenever the log could not be continued, as after a restore. Revisions may then repeat.
    pub timeline: Option<u32>,
    /// Its number means the same in the cluster, which has not been restored since.
    pub is_current: bool,
}
