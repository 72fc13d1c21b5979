//! Tests of the whole planner: the plan or refusals for each state that a cluster can be in, and invariants of all
//! plans over random clusters.

mod advice;
mod anew;
mod architecture;
mod authentication;
pub(crate) mod builders;
mod climbs;
mod config_file;
mod creation;
mod descents;
mod down;
mod hosts;
mod large;
mod membership;
mod obsolete;
mod options;
mod output;
mod packages;
mod properties;
mod random;
mod readd;
mod restores;
mod rollback;
mod rollout;
mod saved;
mod settings;
mod strangers;
mod upgrades;
mod versions;
