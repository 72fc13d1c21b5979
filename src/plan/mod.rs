//! The planner. Turns the spec, the inventory, the knowledge and the available releases into a [`model::Plan`], or
//! returns every reason to refuse.
//!
//! Planning is a pure function with no I/O, clock or randomness, so the same input gives the same bytes. All decisions
//! are made here and none in [`crate::execute`]. Each step has a reason, each gate states what it waits for, and each
//! refusal gives the observation, the rule and the fix.

pub(crate) mod advice;
pub(crate) mod apply;
pub(crate) mod auth;
pub(crate) mod backup;
pub mod basis;
pub(crate) mod certificates;
pub(crate) mod checks;
pub(crate) mod clients;
pub(crate) mod comparison;
mod compat;
pub(crate) mod correct_voters;
pub(crate) mod create;
pub(crate) mod cures;
mod data_move;
pub(crate) mod data_swap;
pub(crate) mod decision;
pub(crate) mod destroy;
mod draft;
pub(crate) mod estimate;
pub(crate) mod external;
pub(crate) mod findings;
pub(crate) mod first_member;
pub(crate) mod fleet;
pub(crate) mod going_back;
pub mod grounds;
mod hold;
pub(crate) mod hooks;
pub(crate) mod identity;
mod images;
mod input;
mod kubeadm;
pub mod layout;
pub mod leftovers;
pub(crate) mod maintenance;
pub(crate) mod membership;
pub mod model;
pub(crate) mod needs;
pub(crate) mod origin;
mod pass;
pub(crate) mod past_changes;
pub(crate) mod path;
pub(crate) mod preparation;
pub(crate) mod prepare_stop;
mod projection;
pub(crate) mod provenance;
pub mod readd;
pub(crate) mod reboot;
pub(crate) mod rebuild;
pub(crate) mod recover;
pub(crate) mod releases;
pub(crate) mod relocate;
mod restartable;
pub mod restore;
pub mod rollback;
pub mod rules;
mod stages;
pub(crate) mod steps;
mod stopped;
pub(crate) mod summary;
mod tools;
pub(crate) mod transition;
pub(crate) mod unattended;
pub(crate) mod urls;
pub(crate) mod versions;

#[cfg(any(test, feature = "fuzz"))]
#[cfg_attr(not(test), allow(dead_code))]
pub(crate) mod testing;
#[cfg(test)]
pub(crate) mod tests;

pub use backup::{PlannedBackup, plan as plan_backup};
pub use checks::advice::IN_A_CONTAINER;
pub use checks::declared::{InvalidSetting, invalid_settings as slips_of_settings};
pub use compat::*;
pub use create::refused as refused_creation;
pub use hold::Held;
pub(crate) use images::images_for;
pub use input::{Creation, Input};
pub use preparation::raft_snapshots;
pub use preparation::settings::{differ as options_differ, kept_name as kept_settings_name};
pub use releases::declared_releases;
pub(crate) use restartable::restart_refusals;
pub use summary::pace;
pub use versions::{plan, wanted_releases};
