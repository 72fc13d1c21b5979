//! The kinds of change from which the commands build their plans.

pub(crate) mod auth;
pub(crate) mod certificates;
pub(crate) mod create;
pub(super) mod data_move;
pub(crate) mod going_back;
pub(in crate::plan) mod host_repairs;
pub(super) mod kubeadm;
pub(crate) mod maintenance;
pub(crate) mod membership;
pub(crate) mod missing_parts;
pub mod readd;
pub(super) mod stopped;
pub(super) mod tools;
pub(crate) mod urls;
pub(crate) mod versions;
