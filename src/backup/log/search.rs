//! Finds the newest revisions that changed some keys.

use std::ops::ControlFlow;

use serde::Serialize;

use super::block;
use super::catalog::{Catalog, Extent, TimelineId};
use super::change_log::ChangeLog;
use super::undo::{Deletions, Moment, Undo};
use crate::backup::error::BackupError;
use crate::backup::formats::identities::Identities;
use crate::erased::Order as _;
use crate::etcd::{KeyChange, Transaction};
use crate::plan::model::KeyFilter;
use crate::units::host_text::key_name;
use crate::units::{Revision, Timestamp};

#[derive(Debug, Clone)]
pub(crate) struct Search {
    pub filter: KeyFilter,
    pub only_deletions: bool,
    pub limit: usize,
}

/// Where a revision was read.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Recorded {
    /// In the cluster's own history, which has no times.
    InCluster,
    InLog {
        timeline: u32,
        is_current: bool,
    },
}

/// What one revision did to the keys that were asked for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "LoggedRevision"))]
pub(crate) struct Found {
    #[serde(flatten)]
    pub moment: Moment,
    pub written: usize,
    pub deleted: usize,
    pub first_key: String,
}

pub(crate) struct SearchResult {
    /// Oldest first.
    pub found: Vec<Found>,
    /// How to undo the deletions among them.
    pub undos: Vec<Undo>,
}

/// Collects the result of a search from revisions that are added newest first.
pub(crate) struct Matches {
    search: Search,
    /// Newest first.
    found: Vec<Found>,
    deletions: Deletions,
}

impl Matches {
    pub fn new(search: Search) -> Self {
        Self { deletions: Deletions::new(&search.filter), search, found: Vec::new() }
    }

    /// Breaks once no older revision is needed.
    pub fn add(&mut self, transaction: &Transaction, recorded: Recorded) -> ControlFlow<()> {
        let revision = Revision(transaction.revision);
        let moment = match recorded {
            Recorded::InCluster => Moment { revision, at: None, timeline: None, is_current: true },
            Recorded::InLog { timeline, is_current } => Moment {
                revision,
                at: Some(Timestamp::from_unix_millis(transaction.at)),
                timeline: Some(timeline),
                is_current,
            },
        };
        if self.found.len() < self.search.limit {
            self.list(transaction, moment);
        }
        self.deletions.trace(transaction, moment);
        if self.is_complete() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }

    fn list(&mut self, transaction: &Transaction, moment: Moment) {
        let Search { filter, only_deletions, .. } = &self.search;
        let matches = |change: &&KeyChange| filter.is_empty() || filter.matches(&change.record.key);
        let changes: Vec<&KeyChange> = transaction.changes.iter().filter(matches).collect();
        let Some(first) = changes.iter().find(|change| change.is_deletion || !only_deletions) else { return };
        let deleted: Vec<&[u8]> =
            changes.iter().filter(|change| change.is_deletion).map(|change| change.record.key.as_slice()).collect();
        let written = changes.len() - deleted.len();
        let first_key = key_name(&first.record.key);
        self.found.push(Found { moment, written, deleted: deleted.len(), first_key });
        self.deletions.add_listed(moment, &deleted);
    }

    pub fn is_complete(&self) -> bool {
        self.found.len() >= self.search.limit && self.deletions.is_traced()
    }

    pub fn finish(mut self) -> SearchResult {
        self.found.reverse();
        SearchResult { found: self.found, undos: self.deletions.undos() }
    }
}

impl ChangeLog {
    /// Adds the log's revisions to `matches`. `current` is the timeline that the cluster continues.
    pub fn search(
        &self,
        catalog: &Catalog,
        current: Option<TimelineId>,
        identities: &Identities,
        matches: &mut Matches,
    ) -> Result<(), BackupError> {
        let with_revisions = |catalog: &Catalog, id: TimelineId| {
            let segments = catalog.timelines.get(&id).into_iter().flat_map(|timeline| timeline.segments.keys());
            let mut extents: Vec<Extent> = segments.copied().filter(|extent| extent.after < extent.last).collect();
            extents.order_by_key(|extent| extent.last);
            extents
        };
        for &id in catalog.timelines.keys().rev() {
            let recorded = Recorded::InLog { timeline: id.number, is_current: current == Some(id) };
            let mut extents = with_revisions(catalog, id);
            // Revisions above it have been added, or are newer than the catalog.
            let mut floor = extents.last().map(|extent| extent.last).unwrap_or_default();
            while let Some(extent) = extents.pop() {
                if extent.after >= floor {
                    continue;
                }
                let Some(bytes) = self.get(&extent.key(id))? else {
                    // It has been merged or pruned.
                    extents = with_revisions(&self.catalog()?, id);
                    extents.retain(|other| *other != extent);
                    continue;
                };
                let flawed = |flaw| self.flawed(id, extent, flaw, extent.after);
                let mut blocks = block::split(&bytes, id, extent).collect::<Result<Vec<_>, _>>().map_err(flawed)?;
                blocks.order_by_key(|block| block.extent().last);
                for block in blocks.iter().rev() {
                    block.check_origin(&self.trust).map_err(flawed)?;
                    let transactions = block.payload(identities).map_err(flawed)?.transactions;
                    let mut unseen = transactions.iter().rev().filter(|transaction| transaction.revision <= floor.0);
                    if unseen.try_for_each(|transaction| matches.add(transaction, recorded)).is_break() {
                        return Ok(());
                    }
                    floor = floor.min(block.extent().after);
                }
            }
        }
        Ok(())
    }
}
