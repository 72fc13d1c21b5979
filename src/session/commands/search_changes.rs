//! Searches a cluster's own history and its change log, for `backup log`.

use std::ops::RangeInclusive;
use std::path::Path;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};

use crate::backup::BackupError;
use crate::backup::log::{Found, Matches, Recorded, Restorable, Search, SearchResult, Target, Undo, UndoObstacle};
use crate::etcd::{Client, Direction, EtcdError, SnapshotDb, Transaction, Watched};
use crate::execute::ExecuteError;
use crate::execute::event::Event;
use crate::facts::log_damage::LogDamage;
use crate::facts::survey::Survey;
use crate::formats::kubernetes::Lifecycle;
use crate::plan::commands::restore::keys;
use crate::plan::model::StepId;
use crate::plan::preconditions::identity::Intent;
use crate::session::base::{Events, SessionError};
use crate::session::change::run;
use crate::session::observation::Live;
use crate::session::planning::Planner;
use crate::units::{ClusterId, Revision, Timestamp};

/// The newest revisions are read by a watch, in one round of etcd's. Older ones are read from a snapshot.
const WATCHED_REVISIONS: u64 = 1000;
/// The most objects whose state before an accident is read from the cluster, and how many at a time.
const MAX_CHECKED_OBJECTS: usize = 1000;
const PARALLEL_READS: usize = 16;

pub(crate) struct Searched {
    /// Oldest first.
    pub found: Vec<Found>,
    pub undos: Vec<Undo>,
    /// The time at which the log ends, if the cluster cannot be read.
    pub unread_after: Option<Timestamp>,
    /// The revisions up to this one are only in the change log, and there is no key to decrypt it.
    pub encrypted_until: Option<Revision>,
    /// Revisions may be missing from the result because of it.
    pub damage: Vec<LogDamage>,
}

/// The revisions that a cluster has not compacted.
struct History {
    live: Live,
    client: Client,
    cluster_id: ClusterId,
    compacted: Revision,
    last: Revision,
}

/// Searches the history that the cluster has after the end of the change log, and then the log.
pub(crate) async fn search_changes(
    planner: &Planner<'_>,
    search: &Search,
    is_live: bool,
    events: Events<'_>,
) -> Result<Searched, SessionError> {
    if !is_live {
        Box::pin(planner.observer.settle_backup_scope()).await?;
    }
    let log = planner.observer.store.change_log();
    let restorable = if is_live { Restorable::default() } else { log.restorable()? };
    let end = restorable.catalog.end();
    let lacks_key = end.is_some() && planner.observer.store.lacks_decryption_key()?;
    let mut current = end.map(|(timeline, _)| timeline);
    let in_cluster = async {
        let history = open_history(planner).await?;
        let continued =
            end.filter(|(timeline, end)| timeline.cluster_id == history.cluster_id && end.last <= history.last);
        current = continued.map(|(timeline, _)| timeline);
        // An empty store is at revision 1.
        let logged = if lacks_key { None } else { continued.map(|(_, end)| end.last) };
        let after = logged.unwrap_or(Revision(1)).max(history.compacted);
        let scratch = planner.history.state.scratch_dir().unwrap_or_else(|_| std::env::temp_dir());
        let matches = history.search(Matches::new(search.clone()), after, &scratch, events).await?;
        Ok::<_, SessionError>((history, matches))
    };
    let (history, mut matches) = match in_cluster.await {
        Ok((history, matches)) => (Some(history), matches),
        Err(_) if end.is_some() => (None, Matches::new(search.clone())),
        Err(error) => return Err(error),
    };
    let mut encrypted_until = None;
    if let (true, Some(history)) = (lacks_key, &history) {
        encrypted_until = (history.compacted > Revision(1) && !matches.is_complete()).then_some(history.compacted);
    } else if end.is_some() && !matches.is_complete() {
        let searched = log.search(&restorable.catalog, current, &planner.observer.store.identities()?, &mut matches);
        if let Err(error) = &searched {
            log.note_damage(error);
        }
        searched?;
    }
    let SearchResult { found, mut undos } = matches.finish();
    for undo in &mut undos {
        check_undo(undo, history.as_ref(), &restorable).await.map_err(ExecuteError::from)?;
    }
    let unread_after = if history.is_none() { end.map(|(_, end)| end.until) } else { None };
    if let Some(history) = history {
        history.live.close().await;
    }
    Ok(Searched { found, undos, unread_after, encrypted_until, damage: restorable.damage(Timestamp::now()) })
}

/// Reads from a follower if there is one, which spares the leader.
async fn open_history(planner: &Planner<'_>) -> Result<History, SessionError> {
    let mut live = planner.observer.check().await?;
    live.intent = Intent::Preserve;
    let leader = planner.decide_or_diagnose(&mut live, &|_| (), |input, _| Ok(keys::member(input)?)).await?;
    let survey = Survey::from_inventory(&live.observation.inventory);
    let follower = survey.serving_voters().find(|(view, etcd)| view.name != leader && etcd.unhealthy.is_none());
    let client = run::client(&live, follower.map_or(&leader, |(view, _)| &view.name))?;
    let last = client.linearizable_read().await.map_err(ExecuteError::from)?;
    let compacted = client.metrics().await.ok().and_then(|metrics| metrics.compacted).unwrap_or_default();
    let cluster_id = client.status().await.map_err(ExecuteError::from)?.cluster_id;
    Ok(History { live, client, cluster_id, compacted, last })
}

impl History {
    /// Adds the revisions after `after`, newest first.
    async fn search(
        &self,
        mut matches: Matches,
        after: Revision,
        scratch: &Path,
        events: Events<'_>,
    ) -> Result<Matches, SessionError> {
        let mut unread = self.last;
        let watched_after = after.max(Revision(self.last.0.saturating_sub(WATCHED_REVISIONS)));
        let watched = self.watch(Revision(watched_after.0 + 1)..=self.last).await.map_err(ExecuteError::from)?;
        if let Some(transactions) = watched {
            let _ = transactions.iter().rev().try_for_each(|transaction| matches.add(transaction, Recorded::InCluster));
            unread = watched_after;
        }
        if unread <= after || matches.is_complete() {
            return Ok(matches);
        }
        let progress = |done, total| {
            events(Event::transfer(StepId(0), None, "reading the history".to_owned(), done, Some(total), None));
        };
        let snapshot = self.client.temporary_snapshot(scratch, &progress).await.map_err(ExecuteError::from)?;
        let read = SnapshotDb::read_file(snapshot, move |db| {
            let add = |transaction: Transaction| matches.add(&transaction, Recorded::InCluster);
            db.visit_history(Revision(after.0 + 1)..=unread, Direction::Backward, add)?;
            Ok(matches)
        });
        Ok(read.await.map_err(|error| BackupError::not_a_snapshot(self.client.label(), &error))?)
    }

    /// Returns `None` if a watch cannot deliver all these revisions.
    async fn watch(&self, revisions: RangeInclusive<Revision>) -> Result<Option<Vec<Transaction>>, EtcdError> {
        let mut all: Vec<Transaction> = Vec::new();
        if revisions.is_empty() {
            return Ok(Some(all));
        }
        let mut watch = self.client.watch(*revisions.start()).await?;
        while all.last().is_none_or(|last| last.revision < revisions.end().0) {
            match tokio::time::timeout(self.client.hash_deadline(), watch.next()).await.ok().transpose()? {
                Some(Watched::Revisions(transactions)) => all.extend(transactions),
                Some(Watched::Ended(_)) | None => return Ok(None),
            }
        }
        all.retain(|transaction| transaction.revision <= revisions.end().0);
        Ok(Some(all))
    }

    /// Returns whether any of these objects had a `deletionTimestamp` at the revision, or `None` if that is compacted.
    async fn has_terminating(&self, objects: &[Vec<u8>], revision: Revision) -> Result<Option<bool>, EtcdError> {
        // The smallest key shows whether the revision can be read, even if there is no object to check.
        let keys = objects.iter().take(MAX_CHECKED_OBJECTS).cloned().chain([vec![0]]);
        let reads = stream::iter(keys).map(async |key| {
            let end = [key.as_slice(), &[0]].concat();
            let records = self.client.keys_in(key..end, revision, |_| true).await?;
            Ok(records.iter().any(|record| Lifecycle::of(&record.value).is_terminating()))
        });
        match reads.buffer_unordered(PARALLEL_READS).try_collect::<Vec<bool>>().await {
            Err(EtcdError::Compacted { .. }) => Ok(None),
            read => Ok(Some(read?.contains(&true))),
        }
    }
}

/// Withdraws an undo that `restore` would refuse, or that Kubernetes would revert.
async fn check_undo(undo: &mut Undo, history: Option<&History>, log: &Restorable) -> Result<(), EtcdError> {
    let in_history = match (undo.target(), history) {
        (Target::Revision(revision), Some(history)) => history.has_terminating(&undo.untraced, revision).await?,
        _ => None,
    };
    match in_history {
        Some(true) => undo.block(UndoObstacle::BeganEarlier),
        None if log.route(undo.target()).is_err() => undo.block(UndoObstacle::NotRestorable),
        Some(false) | None => {}
    }
    Ok(())
}
