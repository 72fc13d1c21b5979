//! Turns a backup into what a restore puts on the hosts.

mod agreement;
pub(super) mod assemble;
pub(super) mod draft;
pub(super) mod examine;
pub(super) mod export;
pub(super) mod key_scan;
mod new_ids;
pub(super) mod open;
pub mod packed_set;
pub(super) mod shrink;
pub(super) mod snapshot_file;
pub(super) mod unleased;
mod unpack;
