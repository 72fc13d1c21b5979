//! The files of a backup, and what they say.

pub(super) mod archive;
pub(super) mod checksum;
pub(super) mod damage;
pub(super) mod directory;
pub(super) mod identities;
pub(crate) mod kept_file;
pub(super) mod limits;
pub(super) mod listing;
pub(super) mod manifest;
pub(super) mod opened;
mod order;
pub(super) mod pack;
pub(super) mod rebuilt;
pub(super) mod removed;
pub(crate) mod retention;
pub(crate) mod saved_keys;
pub(super) mod scope;
pub(super) mod setup_files;
pub(super) mod signing;
pub(super) mod surplus;
pub(super) mod trust;
pub(crate) mod undo_points;
pub(super) mod unfinished;
