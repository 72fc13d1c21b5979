//! Availability: what a client of the cluster meets while a run works on it.
//!
//! All through a run one small request after the other goes through every member's client URL, at a bounded rate; what came of
//! each, and when, is kept here as counts, in bounded memory. [`record`] is the pure part: tries in, figures out. [`probe`] asks,
//! beside the driver, over connections of its own. It never disturbs: its errors are no errors of the run, it keeps no run from
//! ending, and it lets go of a member that is about to be stopped ([`quiet`]).
//!
//! **A stall** of the cluster is the time from one answer, through whichever member, to the next: what a client notices that
//! asks the next member when one does not answer. The writing client of the benchmarks counts alike. A stall of one member is
//! the time from one answer of it to the next. What is before the first answer is none; one that goes on is as long as it has
//! lasted so far. The pauses that the probe itself makes are in it, so figures of a pause between two tries (200 ms for one
//! member, by default) say nothing. Time in which the controller stood still, and nobody was asked, does not count.

mod histogram;
pub mod probe;
mod quiet;
mod record;
mod strip;
#[cfg(test)]
mod tests;

pub use crate::journal::availability::{Answers, Causes, Measured, Strip};
pub use quiet::{Away, Quiet};
pub use record::{Cause, Record, Stalled};
pub use strip::Mark;
