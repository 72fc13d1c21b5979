//! The session itself, its lock on the state, and its errors.

pub(super) mod backups_by_name;
pub(super) mod choose;
pub(super) mod context;
pub(super) mod error;
pub(crate) mod lock_wait;
pub(super) mod locks;
pub(super) mod registry;
pub(super) mod rules;
pub(super) mod secrets;
