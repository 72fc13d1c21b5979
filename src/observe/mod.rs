//! Observes every host and every member, in parallel.
//!
//! The inputs are the declared cluster and open connections. The output is an [`inventory::Inventory`]: what was
//! observed, and what could not be observed and why. An unreachable host is a fact, not an error. This module changes
//! nothing.
//!
//! An observation takes at most three round trips to a host: the probe; a second for paths that the probe could not
//! know, or for the certificates of the etcd connection; and a third for those certificates if a config file names
//! them. Before a version change there is a fourth, if peers know each other only by host name or if v2 keys may be
//! hidden. A member that does not respond or has seen many elections, or a link that seems broken, costs one more. etcd
//! itself is queried concurrently over forwarded connections.

use crate::facts::inventory;
mod access;
pub(crate) mod addresses;
pub(crate) mod auth;
mod certificates;
pub(crate) mod clients;
mod container;
pub(crate) mod data_check;
mod definition;
mod elections;
mod endpoint;
mod etcd_query;
mod exit;
mod external;
mod facts;
mod file_cache;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) mod fuzzing;
pub(crate) mod links;
mod member;
mod missing_parts;
mod observation;
mod patience;
pub mod peer_names;
mod probe;
mod probe_output;
mod profile;
pub(crate) mod progress;
pub(crate) mod proxy;
mod records;
mod restart;
mod runtimes;
mod silent;
pub(crate) mod snap_file;
mod specifiers;
pub(crate) mod stateful_set;
#[cfg(test)]
mod tests;
pub mod v2_left;
pub(crate) mod wal;

pub(crate) use access::{as_reached, declared_login, tls_files};
pub(crate) use endpoint::{following_data, redirected};
pub use etcd_query::{QuickOptions, quick, served_as};
pub use file_cache::FileCache;
pub(crate) use observation::{
    MemberObservation, Observation, ObserveOptions, Purpose, combine_observations, observe_member,
};
