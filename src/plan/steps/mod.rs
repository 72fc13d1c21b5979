//! The steps that several kinds of change share.

pub(crate) mod backup;
pub(crate) mod bring_up;
mod builder;
pub(crate) mod defrag;
pub(crate) mod readd;
pub(crate) mod rolling;
pub(crate) mod settle;
pub(crate) mod upgrade;

pub(super) use builder::action;
