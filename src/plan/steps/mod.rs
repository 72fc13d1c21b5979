//! The steps that several kinds of change share.

pub(crate) mod backup;
pub(crate) mod bring_up;
mod builder;
pub(crate) mod clients;
pub(crate) mod defrag;
pub(crate) mod first_member;
pub(crate) mod hooks;
pub(super) mod pass;
pub(super) mod projection;
pub(crate) mod readd;
pub(crate) mod rolling;
pub(super) mod stages;
pub(crate) mod summary;
pub(crate) mod upgrade;
pub(super) mod watch;

pub(super) use builder::stage_op;
