//! Reads the blocks of a timeline in order, while a recorder may be merging its segments.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use super::block::{self, Block};
use super::block_queue::Position;
use super::catalog::{Catalog, Extent, TimelineId};
use super::change_log::ChangeLog;
use crate::backup::error::BackupError;
use crate::backup::log_error::{Flaw, LogError};
use crate::facts::origin::Doubt;
use crate::units::Revision;

/// Segments are fetched this many at a time.
const READ_AHEAD: usize = 8;
/// A listing that runs during a merge can miss both the old segments and the new one.
const MAX_LISTINGS: u32 = 3;

/// Why a visitor of blocks failed.
pub(super) enum Failed {
    Block(Flaw),
    Other(BackupError),
}

impl ChangeLog {
    /// Visits the blocks that end at or after `from`, without a hole between them. Some may overlap. Returns the
    /// doubts about them.
    pub(super) fn read(
        &self,
        timeline: TimelineId,
        from: Revision,
        mut visit: impl FnMut(&Block<'_>) -> Result<ControlFlow<()>, Failed>,
    ) -> Result<BTreeSet<Doubt>, BackupError> {
        let mut doubts = BTreeSet::new();
        let mut position = from;
        let mut listings = 0;
        'listing: while listings < MAX_LISTINGS {
            listings += 1;
            let segments = self.catalog()?.timelines.remove(&timeline).unwrap_or_default().segments;
            let extents: Vec<Extent> = segments.into_keys().filter(|extent| extent.last >= position).collect();
            for extents in extents.chunks(READ_AHEAD) {
                let keys: Vec<String> = extents.iter().map(|extent| extent.key(timeline)).collect();
                for (extent, bytes) in extents.iter().zip(self.get_all(&keys)) {
                    let Some(bytes) = bytes? else { continue 'listing };
                    if extent.after > position {
                        continue 'listing;
                    }
                    for block in block::split(&bytes, timeline, *extent) {
                        let (block, flawed) = match block {
                            Ok(block) if block.extent().last < position => continue,
                            Err(_) if extent.last <= position => break,
                            block => (block, |flaw| self.flawed(timeline, *extent, flaw, position)),
                        };
                        let block = block.map_err(flawed)?;
                        doubts.extend(block.check_origin(&self.trust).map_err(flawed)?);
                        match visit(&block) {
                            Ok(ControlFlow::Continue(())) => {}
                            Ok(ControlFlow::Break(())) => return Ok(doubts),
                            Err(Failed::Block(flaw)) => return Err(flawed(flaw)),
                            Err(Failed::Other(error)) => return Err(error),
                        }
                        if block.extent().last > position {
                            position = block.extent().last;
                            listings = 1;
                        }
                    }
                }
            }
            return Ok(doubts);
        }
        Err(LogError::Hole { after: position }.into())
    }

    pub(super) fn flawed(&self, timeline: TimelineId, extent: Extent, flaw: Flaw, after: Revision) -> BackupError {
        LogError::Segment { path: self.folder.path().join(extent.key(timeline)), flaw, after }.into()
    }

    /// Whether a restore would refuse the newest block for its signature, which no listing shows.
    pub fn ends_unsigned(&self, catalog: &Catalog) -> bool {
        let Some((timeline, extent)) = catalog.end() else { return false };
        if !self.trust.expects_signatures() && self.trust.recorders.is_none() {
            return false;
        }
        let Ok(Some(bytes)) = self.get(&extent.key(timeline)) else { return false };
        let last = block::split(&bytes, timeline, extent).map_while(Result::ok).last();
        last.is_some_and(|block| block.check_origin(&self.trust).is_err())
    }

    /// Returns where a recorder can continue the newest timeline, unless its end is damaged or lacks its signature.
    pub fn end(&self, catalog: &Catalog) -> Result<Option<Position>, BackupError> {
        let Some((&timeline, Some(extent))) =
            catalog.timelines.iter().next_back().map(|(id, timeline)| (id, timeline.end()))
        else {
            return Ok(None);
        };
        let bytes = self.get(&extent.key(timeline))?.ok_or(LogError::Hole { after: extent.after })?;
        let blocks: Result<Vec<_>, _> = block::split(&bytes, timeline, extent).collect();
        let last = blocks.ok().and_then(|blocks| blocks.into_iter().rfind(|block| block.extent().last == extent.last));
        let last = last.filter(|block| block.check_origin(&self.trust).is_ok());
        Ok(last.map(|block| Position { timeline, revision: extent.last, until: extent.until, tail: block.header.tail }))
    }
}
