//! Observe: one look at every host and every member, in parallel.
//!
//! In come the declared cluster and open connections; out goes an [`inventory::Inventory`]: what was seen, and what
//! could not be seen and why. An unreachable host is a fact, not an error. This room changes nothing anywhere.
//!
//! A look is at most three exchanges with a host: the probe; a second one where the first could not know a path, or for the
//! certificates of the connection to etcd; a third for these where a config file names them. A fourth before a version changes,
//! where peers know each other by names alone, or where keys of the v2 API may be out of sight. etcd itself is asked over
//! forwarded connections, all at once.

mod access;
mod answer;
mod certificates;
pub(crate) mod config_file;
pub(crate) mod environment_file;
mod etcd_answers;
mod facts;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) mod fuzzing;
pub mod inventory;
mod look;
mod member;
pub(crate) mod options;
pub mod peer_names;
mod probe;
mod records;
mod restart;
pub(crate) mod runtimes;
mod seen_files;
pub mod settings;
mod specifiers;
pub(crate) mod systemd;
#[cfg(test)]
mod tests;
mod text;
pub mod v2_left;
pub(crate) mod wal;

pub use access::login;
pub use etcd_answers::{QuickOptions, quick, served_as};
pub use look::{Look, Observation, ObserveOptions, conclude, look_at};
pub use member::declared_data_dir;
pub use seen_files::SeenFiles;

pub use crate::spec::capabilities::DEFAULT_DATA_DIR;
