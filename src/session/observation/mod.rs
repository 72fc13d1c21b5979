//! Locks a cluster, connects to it, and observes and identifies it.

mod connect;
mod connector;
mod diagnosis;
mod hashes;
pub(crate) mod identity;
pub(super) mod lookups;
mod observe;
pub(super) mod observer;
mod peer_trials;
mod stateful_set;
mod timers;

pub(super) use connect::{Hosts, clock_of};
pub(super) use connector::NeedsFiles;
pub(super) use hashes::LargeData;
pub(super) use observe::{FromHistory, Live, OpenNeighbor, PROBE_DEADLINE, Scope, run_on_hosts};
pub(super) use observer::{Existence, Observer};
