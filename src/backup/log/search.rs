//! Finds the newest revisions that changed some keys.

use serde::Serialize;

use super::{Catalog, ChangeLog, block};
use crate::backup::{BackupError, Identities};
use crate::etcd::Transaction;
use crate::plan::model::{KeyFilter, key_name};
use crate::units::{Revision, Timestamp};

#[derive(Debug, Clone)]
pub(crate) struct Search {
    pub filter: KeyFilter,
    pub only_deletions: bool,
    pub limit: usize,
}

/// What one revision did to the keys that were asked for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "LoggedRevision"))]
pub(crate) struct Found {
    pub revision: Revision,
    /// When the follower received it. Null if it is from the cluster's own history, which has no times.
    pub at: Option<Timestamp>,
    /// Rises whenever the log could not be continued, as after a restore. Revisions may then repeat.
    pub timeline: Option<u32>,
    /// Its number means the same in the cluster, which has not been restored since.
    pub is_current: bool,
    pub written: usize,
    pub deleted: usize,
    pub first_key: String,
}

impl Search {
    pub fn examine(&self, transaction: &Transaction, timeline: Option<u32>) -> Option<Found> {
        let changes =
            || transaction.changes.iter().filter(|it| self.filter.is_empty() || self.filter.matches(&it.record.key));
        let first = changes().find(|change| change.is_deletion || !self.only_deletions)?;
        let deleted = changes().filter(|change| change.is_deletion).count();
        Some(Found {
            revision: Revision(transaction.revision),
            at: timeline.map(|_| Timestamp(transaction.at)),
            timeline,
            is_current: true,
            written: changes().count() - deleted,
            deleted,
            first_key: key_name(&first.record.key),
        })
    }
}

impl ChangeLog {
    /// Returns the matches, oldest first.
    pub fn search(
        &self,
        catalog: Catalog,
        search: &Search,
        identities: &Identities,
    ) -> Result<Vec<Found>, BackupError> {
        let mut found = Vec::new();
        'timelines: for (id, timeline) in catalog.timelines.into_iter().rev() {
            // Revisions above it have been examined.
            let (mut floor, mut segments) = (Revision(u64::MAX), timeline.segments);
            let mut extents: Vec<_> = Vec::new();
            loop {
                if !segments.is_empty() {
                    extents = std::mem::take(&mut segments).into_keys().filter(|it| it.after < it.last).collect();
                    extents.sort_by_key(|extent| extent.last);
                }
                let Some(extent) = extents.pop() else { break };
                if extent.after >= floor {
                    continue;
                }
                let Some(bytes) = self.get(&extent.key(id))? else {
                    // It has been merged or pruned.
                    segments = self.catalog()?.timelines.remove(&id).unwrap_or_default().segments;
                    segments.remove(&extent);
                    continue;
                };
                let flawed = |flaw| self.flawed((id, extent), flaw, extent.after);
                let mut blocks = block::split(&bytes, id, extent).collect::<Result<Vec<_>, _>>().map_err(flawed)?;
                blocks.sort_by_key(|block| block.extent().last);
                for block in blocks.iter().rev() {
                    let transactions = block.payload(identities).map_err(flawed)?.transactions;
                    let unseen = transactions.iter().rev().filter(|it| it.revision <= floor.0);
                    found.extend(unseen.filter_map(|transaction| search.examine(transaction, Some(id.number))));
                    floor = floor.min(block.extent().after);
                    if found.len() >= search.limit {
                        break 'timelines;
                    }
                }
            }
        }
        found.truncate(search.limit);
        found.reverse();
        Ok(found)
    }
}
