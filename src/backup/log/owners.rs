//! Which cluster each timeline belongs to. The recorder marks its timeline with an object `IDENTITY.owner`.

use std::collections::BTreeMap;

use super::{ChangeLog, Objects, TimelineId};
use crate::backup::{BackupError, BackupScope};
use crate::units::ClusterIdentity;

const SUFFIX: &str = ".owner";

impl ChangeLog {
    pub fn claim(&self, timeline: TimelineId) -> Result<(), BackupError> {
        let Some(record) = &self.scope.record else { return Ok(()) };
        self.put(&format!("{timeline}/{}{SUFFIX}", record.identity), b"\n".to_vec())
    }

    /// Removes the markers of the timelines before `newest` that have nothing else.
    pub(super) fn release_empty(&self, newest: Option<TimelineId>) -> Result<(), BackupError> {
        let objects = self.list()?;
        let in_use: Vec<TimelineId> =
            objects.keys().filter(|key| owner(key).is_none()).filter_map(|key| timeline(key)).collect();
        let is_empty = |key: &&String| timeline(key).is_some_and(|id| Some(id) < newest && !in_use.contains(&id));
        self.delete_in_order(objects.keys().filter(is_empty))
    }
}

fn timeline(key: &str) -> Option<TimelineId> {
    TimelineId::parse(key.split_once('/')?.0)
}

fn owner(key: &str) -> Option<ClusterIdentity> {
    key.split_once('/')?.1.strip_suffix(SUFFIX)?.parse().ok()
}

/// A timeline of an earlier release has no marker, and is recognized by its cluster ID.
pub(super) fn only_own(mut objects: Objects, scope: &BackupScope) -> Objects {
    let Some(record) = &scope.record else { return objects };
    let mut is_own: BTreeMap<TimelineId, bool> = BTreeMap::new();
    for (id, owner) in objects.keys().filter_map(|key| timeline(key).zip(owner(key))) {
        *is_own.entry(id).or_default() |= record.has_identity(owner);
    }
    objects.retain(|key, _| {
        timeline(key).is_some_and(|id| is_own.get(&id).copied().unwrap_or(record.cluster_ids.contains(&id.cluster_id)))
    });
    objects
}
