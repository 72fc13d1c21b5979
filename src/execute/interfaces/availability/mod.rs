//! Measures the availability that clients see during a run.
//!
//! Throughout a run, small requests are sent to every member's client URL, one at a time and at a limited rate. Their
//! outcomes and times are kept as counts, in bounded memory. [`record`] is the pure part, which turns attempts into
//! statistics. `live::probe` sends the requests alongside the driver, over its own connections. It never interferes with
//! the run: its errors do not fail the run, it does not delay the end of the run, and it disconnects from a member that
//! is about to be stopped ([`quiet`]).
//!
//! A **stall** of the cluster is the time between two consecutive responses from any members. That is what a client
//! notices if it fails over to the next member, and the benchmarks' writing client measures it the same way. A stall of
//! one member is the time between two of its responses. The time before the first response is not a stall, and an
//! ongoing stall counts with its length so far. Stalls include the probe's own pauses, so values around the probe
//! interval (by default 200 ms for one member) are meaningless. Time in which the controller could not measure, because
//! it was suspended or its link was slow or lost, is unknown and does not count.

mod histogram;
mod quiet;
mod record;
mod strip;
#[cfg(test)]
mod tests;

pub use quiet::{Away, Quiet};
pub(crate) use record::{Cause, Record, RequestOutcome, Stalled};
pub(in crate::execute) use strip::LIVE_CELL;
pub use strip::Mark;

pub use crate::journal::availability::{Answers, Causes, Measured, Strip};
