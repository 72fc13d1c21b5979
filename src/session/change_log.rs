//! Lists, searches, verifies and prunes a cluster's change log.

use std::collections::VecDeque;
use std::path::Path;

use serde::Serialize;

use crate::backup::log::{Catalog, ChangeLog, Found, LogCheck, Search};
use crate::backup::{BackupError, Identities, Repository, StoredBackup};
use crate::etcd::{Client, EtcdError, Watched};
use crate::execute::ExecuteError;
use crate::observe::Purpose;
use crate::plan::restore::keys;
use crate::session::observe::Scope;
use crate::session::prelude::*;
use crate::session::records::times_of;
use crate::session::run;
use crate::units::{ClusterId, Revision, Timestamp};

/// Revisions that can all be restored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct LogRange {
    pub cluster: ClusterName,
    pub timeline: u32,
    pub first_revision: Revision,
    pub last_revision: Revision,
    pub from: Timestamp,
    pub until: Timestamp,
    /// The backups that it can be replayed from.
    pub bases: Vec<String>,
    /// A segment after it is missing.
    pub ends_at_hole: bool,
}

/// Returns the catalog without the bases whose backups are gone.
pub(crate) fn catalog(cluster: &Cluster) -> Result<Catalog, BackupError> {
    let catalog = ChangeLog::of(cluster).catalog()?;
    let backups = if catalog.is_empty() { Vec::new() } else { Repository::of(&cluster.backup).list()?.complete };
    Ok(catalog.with_backups(|id| backups.iter().any(|kept| kept.manifest.id == id)))
}

pub(crate) fn ranges(cluster: &Cluster) -> Result<Vec<LogRange>, BackupError> {
    let ranges = catalog(cluster)?.ranges().into_iter().map(|range| LogRange {
        cluster: cluster.name.clone(),
        timeline: range.timeline.number,
        first_revision: range.bases[0].revision,
        last_revision: range.last,
        from: range.bases[0].at,
        until: range.until,
        bases: range.bases.into_iter().map(|base| base.backup).collect(),
        ends_at_hole: range.ends_at_hole,
    });
    Ok(ranges.collect())
}

/// Removes what is older than `keep_log`, unless a restore may still need it.
pub(crate) fn prune(cluster: &Cluster) -> Result<(), BackupError> {
    let (log, repository) = (ChangeLog::of(cluster), Repository::of(&cluster.backup));
    let (catalog, backups) = (log.catalog()?, repository.list()?.complete);
    let restoring = repository.unfinished_restores(&backups)?;
    if catalog.bases().any(|base| restoring.contains_key(&base.backup)) {
        return Ok(());
    }
    log.prune(&catalog, &times_of(&backups, cluster), Timestamp::now())
}

/// Verifies the log from a backup to the next base. Returns `None` if the backup is no base.
pub(crate) async fn verify(
    (cluster, catalog): (&Cluster, &Catalog),
    backup: &StoredBackup,
    identities: &Identities,
    scratch: &Path,
) -> Result<Option<LogCheck>, BackupError> {
    let Some(route) = catalog.route_to_next_base(&backup.manifest.id) else { return Ok(None) };
    let base = match backup.manifest.encryption {
        Some(_) if identities.is_empty() => None,
        _ => Some(Repository::of(&cluster.backup).open(backup.clone(), identities, scratch, &|_| ()).await?),
    };
    ChangeLog::of(cluster).verify((&route, base), identities, scratch).await.map(Some)
}

impl Session {
    /// Searches the change log, and after its end the history that the cluster has not compacted. If the cluster cannot be
    /// read, also returns the time at which the log ends.
    pub(crate) async fn search_changes(
        &self,
        search: &Search,
        is_live: bool,
    ) -> Result<(Vec<Found>, Option<Timestamp>), SessionError> {
        let log = ChangeLog::of(&self.cluster);
        let catalog = if is_live { Catalog::default() } else { log.catalog()? };
        let Some((timeline, end)) = catalog.end() else {
            return Ok((self.search_cluster(search, None).await?.0, None));
        };
        let mut found = log.search(catalog, search, &Identities::load(&self.identity_files)?)?;
        let later = self.search_cluster(search, Some((timeline.cluster_id, end.last))).await.ok();
        let is_continued = later.as_ref().is_none_or(|(_, is_continued)| *is_continued);
        found.iter_mut().for_each(|it| it.is_current = is_continued && it.timeline == Some(timeline.number));
        let unread = later.is_none().then_some(end.until);
        found.extend(later.into_iter().flat_map(|(later, _)| later));
        found.drain(..found.len().saturating_sub(search.limit));
        Ok((found, unread))
    }

    /// Begins after the end of the log if the cluster continues it, and returns whether it does.
    async fn search_cluster(
        &self,
        search: &Search,
        end: Option<(ClusterId, Revision)>,
    ) -> Result<(Vec<Found>, bool), SessionError> {
        let mut live = self.observe_in(Purpose::Check, Scope::Present, Toggle::Off).await?;
        let member = self.decide(&mut live, &|_| (), |input, _| Ok(keys::member(input)?)).await;
        let client = run::client(&live, &member.map_err(|error| self.with_diagnosis(error, &live))?)?;
        let found = async {
            let (last, cluster_id) = (client.linearizable_read().await?, client.status().await?.cluster_id);
            let after =
                end.filter(|(id, revision)| *id == cluster_id && *revision <= last).map(|(_, revision)| revision);
            // An empty store is at revision 1.
            Ok::<_, EtcdError>((
                search_history(&client, search, (after.unwrap_or(Revision(1)), last)).await?,
                after.is_some(),
            ))
        };
        let found = found.await;
        live.close().await;
        Ok(found.map_err(ExecuteError::from)?)
    }
}

async fn search_history(
    client: &Client,
    search: &Search,
    (mut seen, last): (Revision, Revision),
) -> Result<Vec<Found>, EtcdError> {
    let mut found = VecDeque::new();
    while seen < last {
        let mut watch = client.watch(Revision(seen.0 + 1)).await?;
        while seen < last {
            let deadline = client.hash_deadline();
            let stalled =
                |_| EtcdError::Deadline { endpoint: client.label().to_owned(), request: "Watch".to_owned(), deadline };
            match tokio::time::timeout(deadline, watch.next()).await.map_err(stalled)?? {
                // The changes of that revision itself may be incomplete.
                Watched::Compacted(revision) => {
                    seen = revision.max(Revision(seen.0 + 1));
                    break;
                }
                Watched::Revisions(transactions) => {
                    found.extend(transactions.iter().filter_map(|transaction| search.examine(transaction, None)));
                    found.drain(..found.len().saturating_sub(search.limit));
                    seen = transactions.last().map_or(seen, |transaction| Revision(transaction.revision));
                }
            }
        }
    }
    Ok(found.into())
}
