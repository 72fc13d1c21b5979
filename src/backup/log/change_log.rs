//! Reads and writes the objects of one change log.

use std::path::Path;
use std::sync::Arc;

use super::block_queue::Sealed;
use super::catalog::{Base, Catalog, Objects, TimelineId, time_of};
use super::owners::{self, Inherited, SUFFIX, owner, owner_name, timeline};
#[cfg(test)]
use super::tests;
use crate::backup::error::BackupError;
use crate::backup::formats::damage;
use crate::backup::formats::directory::LOG_FOLDER;
use crate::backup::formats::limits::MAX_SEGMENT_SIZE;
use crate::backup::formats::manifest::StoredBackup;
use crate::backup::formats::scope::{BackupScope, Owner};
use crate::backup::formats::trust::{Trust, is_in_future};
use crate::backup::log_error::LogError;
use crate::backup::repository::Repository;
use crate::backup::stores::folder::{self, Withheld};
use crate::spec::model::{Cluster, Retention};
use crate::store::Folder;
use crate::units::Timestamp;

/// Names the recorder that started last. The cluster's identity follows it. The stored format fixes this key.
pub(super) const RECORDER: &str = "follower";

#[derive(Debug, Clone)]
pub(crate) struct ChangeLog {
    pub(super) folder: Arc<dyn Folder>,
    pub(super) withheld: Option<Withheld>,
    pub(super) retention: Retention,
    /// Clusters with one name share a folder, in which each sees only its own timelines.
    pub(super) scope: BackupScope,
    pub(super) inherited: Inherited,
    /// Where its bases are.
    pub(super) backups: Repository,
    pub(super) trust: Trust,
}

impl ChangeLog {
    pub fn of(cluster: &Cluster, scope: &BackupScope) -> Self {
        Self::at(Owner { scope, policy: &cluster.backup }).trusting(Trust::of(cluster))
    }

    pub fn trusting(self, trust: Trust) -> Self {
        Self { trust, ..self }
    }

    pub(in crate::backup) fn at(Owner { scope, policy }: Owner<'_>) -> Self {
        let key = format!("{LOG_FOLDER}/{}", scope.cluster);
        Self {
            folder: folder::of(policy).child(&key),
            withheld: Withheld::of(policy).map(|withheld| withheld.child(&key)),
            retention: policy.retention,
            scope: scope.clone(),
            inherited: Inherited::All,
            backups: Repository::of(policy),
            trust: Trust::default(),
        }
    }

    /// Returns the log as a recorder continues it. One that writes to the bucket must not see what was withheld earlier: it would
    /// leave a hole there, and merge plain segments into it.
    pub fn for_recording(self) -> Self {
        Self { withheld: self.withheld.filter(|withheld| withheld.takes_new_data), ..self }
    }

    /// Returns the part of the log that is in this folder.
    pub(super) fn only_in(&self, folder: &Arc<dyn Folder>) -> Self {
        Self { folder: folder.clone(), withheld: None, ..self.clone() }
    }

    /// Returns what is stored. [`Self::restorable`] decides what of it can be used.
    pub fn catalog(&self) -> Result<Catalog, BackupError> {
        Ok(Catalog::from_objects(&self.list()?))
    }

    /// Like [`Self::catalog`], without what is dated in the future, for comparing the log's times with those of other records.
    pub fn credible_catalog(&self) -> Result<Catalog, BackupError> {
        let mut objects = self.list()?;
        objects.retain(|key, stamp| !time_of(key).is_some_and(|date| is_in_future(date, || Some(*stamp))));
        Ok(Catalog::from_objects(&objects))
    }

    pub fn add_segment(&self, sealed: Sealed) -> Result<(), BackupError> {
        self.put(&sealed.extent.key(sealed.timeline), sealed.bytes)
    }

    pub fn add_base(&self, timeline: TimelineId, base: &Base) -> Result<(), BackupError> {
        self.put(&base.key(timeline), b"\n".to_vec())
    }

    /// Makes every later catalog leave the segment out, until it is written again.
    pub(super) fn mark_damaged(&self, segment: &str) -> Result<(), BackupError> {
        self.put(&format!("{segment}.{}", damage::MARKER), b"\n".to_vec())
    }

    /// Marks the segment that this error is about, if it is damaged, and returns whether it did. An account that may only
    /// read cannot.
    pub fn note_damage(&self, error: &BackupError) -> bool {
        let BackupError::Log(LogError::Segment { path, flaw, .. }) = error else { return false };
        let key = path.strip_prefix(self.folder.path()).ok().and_then(Path::to_str);
        flaw.is_damage() && key.is_some_and(|key| self.mark_damaged(key).is_ok())
    }

    pub fn set_recorder(&self, name: &str) -> Result<(), BackupError> {
        self.put(&self.recorder_key(), name.into())
    }

    pub fn has_other_recorder(&self, name: &str) -> Result<bool, BackupError> {
        Ok(self.get(&self.recorder_key())?.is_some_and(|found| found != name.as_bytes()))
    }

    /// Whether a recorder has started so recently that what it has stored cannot have expired.
    pub fn has_recent_recorder(&self, now: Timestamp) -> bool {
        let started = self.folder.files().ok().and_then(|mut objects| objects.remove(&self.recorder_key()));
        started.is_some_and(|stamp| now.since(stamp.changed_at()) < self.retention.keep_log.duration())
    }

    pub(super) fn recorder_key(&self) -> String {
        match &self.scope.record {
            Some(record) => format!("{RECORDER}-{}", owners::owner_name(record)),
            None => RECORDER.to_owned(),
        }
    }

    /// Returns the objects of the cluster's own timelines.
    pub(super) fn list(&self) -> Result<Objects, BackupError> {
        let mut objects = self.folder.files()?;
        if let Some(withheld) = &self.withheld {
            objects.extend(withheld.folder.files()?);
        }
        Ok(owners::only_own(objects, &self.scope, self.inherited))
    }

    /// Returns the cluster's backups that may decide what expires.
    pub(super) fn credible_backups(&self, backups: &[StoredBackup]) -> Result<Vec<StoredBackup>, BackupError> {
        Ok(self.backups.sift(backups.to_vec(), &self.trust)?.credible)
    }

    pub(super) fn get(&self, key: &str) -> Result<Option<Vec<u8>>, BackupError> {
        self.get_all(&[key.to_owned()]).remove(0)
    }

    pub(super) fn get_all(&self, keys: &[String]) -> Vec<Result<Option<Vec<u8>>, BackupError>> {
        let mut objects = self.folder.read_all(keys, MAX_SEGMENT_SIZE);
        if let Some(withheld) = &self.withheld {
            for (object, local) in objects.iter_mut().zip(withheld.folder.read_all(keys, MAX_SEGMENT_SIZE)) {
                if !matches!(local, Ok(None)) {
                    *object = local;
                }
            }
        }
        objects.into_iter().map(|object| Ok(object?)).collect()
    }

    pub(super) fn put(&self, key: &str, bytes: Vec<u8>) -> Result<(), BackupError> {
        #[cfg(test)]
        tests::damage::fail_if_asked(&self.folder.path())?;
        let withheld = self.withheld.as_ref().filter(|withheld| withheld.takes_new_data);
        Ok(withheld.map_or(&self.folder, |withheld| &withheld.folder).write(key, bytes)?)
    }

    pub(super) fn delete(&self, key: &str) -> Result<(), BackupError> {
        #[cfg(test)]
        tests::damage::fail_if_asked(&self.folder.path())?;
        self.withheld.iter().try_for_each(|withheld| withheld.folder.remove(key))?;
        Ok(self.folder.remove(key)?)
    }

    pub fn showing(&self, inherited: Inherited) -> Self {
        Self { inherited, ..self.clone() }
    }

    pub fn claim(&self, timeline: TimelineId) -> Result<(), BackupError> {
        let Some(record) = &self.scope.record else { return Ok(()) };
        self.put(&format!("{timeline}/{}{SUFFIX}", owner_name(record)), b"\n".to_vec())
    }

    /// Removes the markers of the timelines before `newest` that have nothing else.
    pub(in crate::backup) fn release_empty(&self, newest: Option<TimelineId>) -> Result<(), BackupError> {
        let objects = self.list()?;
        let in_use: Vec<TimelineId> =
            objects.keys().filter(|key| owner(key).is_none()).filter_map(|key| timeline(key)).collect();
        let is_empty = |key: &&String| timeline(key).is_some_and(|id| Some(id) < newest && !in_use.contains(&id));
        self.delete_in_order(objects.keys().filter(is_empty))
    }
}
