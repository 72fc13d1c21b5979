//! Builds the steps of a plan.

pub(crate) mod backup;
pub(crate) mod bring_up;
mod builder;
pub(crate) mod defrag;
pub(crate) mod first_write;
pub mod raft_snapshots;
pub mod readd;
pub(crate) mod repair;
pub(crate) mod rolling;
pub(crate) mod settings;
pub(crate) mod settle;
pub(crate) mod start;
pub(crate) mod upgrade;
pub(crate) mod v2_content;
