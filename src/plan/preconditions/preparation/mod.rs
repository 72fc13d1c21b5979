//! What has to happen before a member starts on a version: edits of its options, a backup, and the cures of etcd's hazards.
//! The checks ask whether that is possible, and the steps do it.

pub(crate) mod architecture;
pub(crate) mod backup;
pub(crate) mod first_write;
pub mod raft_snapshots;
pub(crate) mod settings;
pub(crate) mod v2_content;
