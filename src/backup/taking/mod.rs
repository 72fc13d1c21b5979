//! Takes a backup, and verifies it by a test restore.

pub(super) mod launcher;
pub(super) mod network;
pub(super) mod programs;
mod receive;
pub(super) mod relay;
pub(super) mod request;
mod root_login;
pub(super) mod stopped;
pub(super) mod take;
pub(super) mod test_restore;
pub(super) mod v2;
pub mod v2_compare;
pub(super) mod v3;
pub(super) mod v3_compare;
pub(super) mod witnesses;
