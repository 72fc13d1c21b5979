//! Moves the files of backups to and from directories and buckets.

pub(super) mod arriving;
pub(super) mod background;
pub(super) mod branch_store;
pub(super) mod copy;
pub(super) mod encoding;
pub(super) mod folder;
pub(super) mod setup;
pub(super) mod signed;
