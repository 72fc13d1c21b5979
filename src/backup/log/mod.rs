//! The change log of a cluster: every revision since a base backup, in a directory or a bucket beside the backups.
//!
//! A timeline is one unbroken history. It has segments, which are sequences of checksummed blocks of whole revisions, and a
//! marker for each backup that those can be replayed on. Names say what an object covers, so one listing describes the
//! whole log. Objects never change, and readers skip what they have seen, so overlapping segments do no harm: they result
//! from a retry, from an interrupted merge, or from a second recorder. `docs/reference/state.md` has the format.

mod block;
mod block_queue;
mod catalog;
pub(in crate::backup) mod change_log;
mod ends;
mod owners;
mod read;
mod replay;
mod restorable;
mod scrub;
mod search;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) mod testing;
#[cfg(test)]
mod tests;
mod transfer;
mod undo;
mod upkeep;

pub(crate) use block_queue::{BlockQueue, Position, tail_digest};
pub(crate) use catalog::{Base, Extent, TimelineId};
pub(crate) use change_log::ChangeLog;
pub(crate) use owners::Inherited;
pub(crate) use replay::{LogCheck, parse_replayed_id};
pub(crate) use restorable::{Restorable, Route, TIME_TOLERANCE, Target};
pub(crate) use scrub::Upkeep;
pub(crate) use search::{Found, Matches, Recorded, Search, SearchResult};
pub(crate) use transfer::Copied;
pub(crate) use undo::{Accident, Undo, UndoObstacle};

pub use super::log_error::LogError;
