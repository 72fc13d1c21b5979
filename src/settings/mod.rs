//! Finds the options of a member that another version does not accept, and computes a minimal edit of the file that
//! sets each one. Everything else is preserved byte for byte.
//!
//! The inputs are the observed member (its options with their sources, and its files), a version, and knowledge of the
//! options. The outputs are the changed files with the resulting options, and a reason for each option that cannot be
//! rewritten. All functions are pure.
//!
//! This module never touches a host, never decides whether a rewrite is allowed, and knows no option by name:
//! replacements are data. Each edited file is parsed again, and returned only if it has exactly the intended options.

mod command_line;
mod config_file;
mod config_value;
mod container;
mod decide;
mod drop_in;
mod environment;
mod from_variables;
mod member;
pub(crate) mod mounts;
mod preview;
mod probes;
pub(crate) mod revert;
#[cfg(test)]
mod tests;
mod unit;
mod unit_variables;

pub use config_value::{line_to_write, type_wanted};
pub(crate) use decide::{
    FEATURE_GATES, gates, is_as_declared, is_default, live, live_among, older_form, substitute_value,
};
pub use member::{RequiredOptions, Rewrite, rewrite};
pub(crate) use preview::after_change;
pub(crate) use probes::adapted as adapted_probes;
