//! Stored runs, backups and locks.

pub(crate) mod backup_list;
pub(crate) mod change_log;
pub(crate) mod clusters;
pub(crate) mod history;
pub(crate) mod maintenance;
