//! Replays a change log on a base backup, compares the result with the recorded hashes, and makes a snapshot of it.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::Arc;

use serde::Serialize;

use super::change_log::ChangeLog;
use super::read::Failed;
use super::restorable::{Route, TIME_TOLERANCE, Target};
use crate::backup::error::BackupError;
use crate::backup::formats::directory::PartDir;
use crate::backup::formats::identities::Identities;
use crate::backup::formats::manifest::{Manifest, StoredBackup, V3Content};
use crate::backup::formats::opened::{Opened, Origin, PlainCopy};
use crate::backup::formats::rebuilt;
use crate::backup::log_error::LogError;
use crate::backup::stores::background::{Job, in_background};
use crate::etcd::{HashKv, History};
use crate::facts::origin::Doubts;
use crate::units::{Bytes, Revision, Timestamp};

/// Each one costs a pass over the data.
const MAX_CHECKPOINTS: usize = 16;

/// The ID of a replayed backup, `BASE-rREVISION`.
pub(crate) struct ReplayedId<'a> {
    pub base: &'a str,
    pub revision: Revision,
}

impl std::fmt::Display for ReplayedId<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}-r{}", self.base, self.revision)
    }
}

pub(crate) fn parse_replayed_id(id: &str) -> Option<ReplayedId<'_>> {
    let (base, revision) = id.rsplit_once("-r")?;
    Some(ReplayedId { base, revision: Revision(revision.parse().ok()?) })
}

/// How far the log after a base was verified.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct LogCheck {
    pub(crate) last_revision: Revision,
    /// The checkpoints whose `HashKV` the replay reproduced. Null if it was not replayed, for lack of an identity.
    pub(crate) checkpoints: Option<usize>,
}

struct Replay {
    history: History,
    /// When the last revision arrived.
    at: Timestamp,
    /// By revision.
    checkpoints: BTreeMap<Revision, HashKv>,
    /// The last compaction that was known when the last revision was stored.
    compacted: Revision,
    /// About the base and the blocks.
    doubts: Doubts,
}

impl Replay {
    /// Compares evenly spaced checkpoints, among them the last, and returns their number.
    fn compare(&self, most: usize, base: &Path) -> Result<usize, BackupError> {
        let reached: Vec<HashKv> =
            self.checkpoints.range(..=self.history.revision()).map(|(_, checkpoint)| *checkpoint).collect();
        let mut chosen: Vec<HashKv> =
            reached.iter().rev().step_by(reached.len().div_ceil(most).max(1)).copied().collect();
        chosen.reverse();
        if chosen.is_empty() {
            return Ok(0);
        }
        let hashes = self.history.hashes(&chosen).map_err(|error| rebuilt::error(base, error))?;
        let known = chosen.iter().zip(hashes).filter_map(|(checkpoint, hash)| Some((checkpoint, hash?)));
        known.into_iter().try_fold(0, |count, (&HashKv { revision, hash: recorded, .. }, replayed)| {
            match replayed == recorded {
                true => Ok(count + 1),
                false => Err(LogError::Differs { revision, replayed, recorded }.into()),
            }
        })
    }
}

/// A recorder does not ask for the hashes of a large database. The next base then shows whether a replay is exact.
fn checkpoint_of(snapshot: &Path, scratch: &Path) -> Result<Option<HashKv>, BackupError> {
    let history = rebuilt::open_path(snapshot, scratch)?;
    history.hash_of_keys(history.revision()).map_err(|error| rebuilt::error(snapshot, error))
}

impl ChangeLog {
    /// Returns the moment at the end of `route` as a backup. Its ID leads to the same data again.
    pub async fn restore(
        &self,
        route: &Route,
        base: Opened,
        identities: &Identities,
        scratch: &Path,
        progress: &(dyn Fn(Bytes) + Send + Sync),
    ) -> Result<Opened, BackupError> {
        let log = self.clone();
        let route = route.clone();
        let identities = identities.clone();
        let scratch = Arc::new(PartDir::temporary(scratch)?);
        let result = scratch.path().join(crate::backup::formats::manifest::SNAPSHOT);
        let progress = |read: Bytes| progress(Bytes(read.0 + result.metadata().map_or(0, |written| written.len())));
        in_background(&progress, move |job| {
            let replay = log.replay(&route, &base, &identities, scratch.path(), job)?;
            replay.compare(2, &base.kept.path)?;
            let revision = replay.history.revision();
            let (snapshot, sha256) =
                rebuilt::write(&replay.history, replay.compacted, (&base.kept.path, scratch.path()))?;
            let manifest = Manifest {
                id: ReplayedId { base: &route.base.backup, revision }.to_string(),
                taken_at: replay.at.whole_second(),
                v3: Some(V3Content { size: snapshot.size, sha256, revision, keys: None }),
                v2: None,
                before: None,
                checks: Vec::new(),
                ..base.kept.manifest.to_plain()
            };
            Ok(Opened {
                kept: StoredBackup { path: base.kept.path.with_file_name(&manifest.id), manifest },
                snapshot: Some(snapshot),
                v2_archive: None,
                plain: Some(PlainCopy::in_scratch(scratch)),
                origin: Origin::Replay(Box::new(base.kept)),
                doubts: replay.doubts,
            })
        })
        .await
    }

    /// Replays `route`, and compares checkpoints on the way, and the result with the base at its end, if that is given.
    /// Without its own base, only checks that the segments are intact.
    pub async fn verify(
        &self,
        route: &Route,
        base: Option<Opened>,
        next_base: Option<Opened>,
        identities: &Identities,
        scratch: &Path,
    ) -> Result<LogCheck, BackupError> {
        let log = self.clone();
        let route = route.clone();
        let identities = identities.clone();
        let scratch = PartDir::temporary(scratch)?;
        in_background(&|_| (), move |job| {
            let Some(base) = base else { return log.check_segments(&route) };
            let at_end = next_base.as_ref().and_then(|next| next.snapshot.as_ref());
            let at_end = at_end.map(|snapshot| checkpoint_of(&snapshot.path, scratch.path())).transpose()?.flatten();
            let mut replay = log.replay(&route, &base, &identities, scratch.path(), job)?;
            replay.checkpoints.extend(at_end.map(|checkpoint| (checkpoint.revision, checkpoint)));
            let checkpoints = Some(replay.compare(MAX_CHECKPOINTS, &base.kept.path)?);
            Ok(LogCheck { last_revision: replay.history.revision(), checkpoints })
        })
        .await
    }

    /// Returns the last revision that is known to be from before the time of `route`. Unlike a replay, that needs no decryption key,
    /// and may be earlier by the time between two blocks.
    pub fn revision_before(&self, route: &Route, time: Timestamp) -> Result<Revision, BackupError> {
        let mut revision = route.base.revision;
        self.read(route.timeline, revision, |block| {
            if block.extent().until > time {
                return Ok(ControlFlow::Break(()));
            }
            revision = revision.max(block.extent().last);
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(revision)
    }

    fn check_segments(&self, route: &Route) -> Result<LogCheck, BackupError> {
        let mut last = route.base.revision;
        let is_reached = |last| matches!(route.target, Target::Revision(wanted) if last >= wanted);
        self.read(route.timeline, last, |block| {
            last = block.extent().last;
            Ok(if is_reached(last) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
        })?;
        match route.target {
            Target::Revision(wanted) if last < wanted => Err(LogError::Hole { after: last }.into()),
            _ => Ok(LogCheck { last_revision: last, checkpoints: None }),
        }
    }

    fn replay(
        &self,
        route: &Route,
        base: &Opened,
        identities: &Identities,
        scratch: &Path,
        job: &Job,
    ) -> Result<Replay, BackupError> {
        let is_of_timeline = base.kept.manifest.cluster_id == route.timeline.cluster_id;
        let snapshot = if is_of_timeline { base.snapshot.as_ref() } else { None };
        let path = &snapshot.ok_or_else(|| LogError::NoBase(route.base.backup.clone()))?.path;
        let history = rebuilt::open_path(path, scratch)?;
        let start = history.revision();
        let mut replay = Replay {
            history,
            at: route.base.at,
            checkpoints: BTreeMap::new(),
            compacted: Revision(0),
            doubts: base.doubts.clone(),
        };
        match route.target {
            Target::Revision(wanted) if wanted < start => return Err(LogError::NoRevision(wanted).into()),
            Target::Revision(wanted) if wanted == start => return Ok(replay),
            _ => {}
        }
        let mut is_reached = route.target == Target::Latest;
        let mut compactions = BTreeMap::new();
        let doubts = self.read(route.timeline, start, |block| {
            job.advance(block.size()).map_err(|error| Failed::Other(BackupError::file(scratch, &error)))?;
            let payload = block.payload(identities).map_err(Failed::Block)?;
            let before = replay.history.revision();
            let mut is_done = false;
            for transaction in payload.transactions.iter().filter(|transaction| transaction.revision > before.0) {
                let revision = replay.history.revision();
                let at = Timestamp::from_unix_millis(transaction.at);
                let from = Timestamp::from_unix_millis(transaction.not_before);
                is_done = match route.target {
                    Target::Time(wanted) if at > wanted && wanted.since(from) > TIME_TOLERANCE => {
                        return Err(Failed::Other(LogError::NoTimes { from, to: at, revision }.into()));
                    }
                    Target::Time(wanted) => at > wanted,
                    Target::Revision(wanted) => revision == wanted,
                    Target::Latest => false,
                };
                if is_done {
                    break;
                }
                replay.history.append(transaction).map_err(|error| Failed::Other(rebuilt::error(scratch, error)))?;
                replay.at = at;
            }
            let revision = replay.history.revision();
            let checkpoints =
                payload.checkpoints.into_iter().map(HashKv::from).filter(|checkpoint| checkpoint.revision >= start);
            for checkpoint in checkpoints {
                replay.checkpoints.insert(checkpoint.revision, checkpoint);
                compactions.insert(checkpoint.revision.0, checkpoint.compact_revision.0);
            }
            compactions.extend(payload.compactions);
            // Only blocks with a replayed revision count, so that a time and its revision give the same snapshot.
            if revision > before {
                replay.history.ttls.extend(payload.ttls);
                let last = compactions.range(..=revision.0).next_back();
                replay.compacted = Revision(last.map_or(0, |(_, compacted)| *compacted));
            }
            is_done |= match route.target {
                Target::Time(wanted) => block.extent().until >= wanted,
                Target::Revision(wanted) => revision == wanted,
                Target::Latest => false,
            };
            is_reached |= is_done;
            Ok(if is_done { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
        })?;
        replay.doubts.used.extend(doubts);
        match route.target {
            _ if is_reached => Ok(replay),
            Target::Time(wanted) if wanted <= route.base.at => Ok(replay),
            _ => Err(LogError::Hole { after: replay.history.revision() }.into()),
        }
    }
}
