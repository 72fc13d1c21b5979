//! The planner. Turns the spec, the inventory, the knowledge and the available releases into a [`model::Plan`], or
//! returns every reason to refuse.
//!
//! Planning is a pure function with no I/O, clock or randomness, so the same input gives the same bytes. All decisions
//! are made here and none in [`crate::execute`]. Each step has a reason, each gate states what it waits for, and each
//! refusal gives the observation, the rule and the fix.

pub(crate) mod base;
pub(crate) mod changes;
pub(crate) mod commands;
pub mod model;
pub(crate) mod preconditions;
pub mod rules;
pub(crate) mod steps;

#[cfg(any(test, feature = "fuzz"))]
#[cfg_attr(not(test), allow(dead_code))]
pub(crate) mod testing;
#[cfg(test)]
pub(crate) mod tests;

pub use base::hold::Held;
pub use base::input::{Creation, Input, MissingRelease};
pub use base::releases::declared_releases;
pub use changes::create::refused as refused_creation;
pub(crate) use commands::restartable::restart_refusals;
pub use preconditions::checks::declared::{InvalidSetting, invalid_settings};
pub use preconditions::checks::spec_hints::IN_A_CONTAINER;
pub(crate) use preconditions::images::images_for;
pub use preconditions::preparation::settings::{differ as options_differ, kept_name as kept_settings_name};
