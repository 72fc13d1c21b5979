//! Spec: reads HCL and says what a person declared.
//!
//! In come the `.hcl` files of one directory, variable values and the environment; out goes a [`model::Spec`], or all
//! errors at once, each with file, line, column and snippet. This room never talks to a host and never decides what
//! to do.
//!
//! The way of a text: `source` reads it, `scan` splits it into tokens and refuses what would harm the parser, `parse`
//! makes a syntax tree, `variables` and `locals` find values for names, `eval` and `functions` evaluate as OpenTofu does,
//! `blocks` reads and checks, each block in a file of its own, through `section`. `format` lays out text.

mod blocks;
pub(crate) mod capabilities;
mod constant;
mod decimal;
mod diagnostic;
mod eval;
mod format;
mod functions;
mod json;
mod load;
mod locals;
mod mismatch;
pub mod model;
mod names;
mod number;
mod parse;
mod rule;
mod scan;
pub mod schemes;
mod section;
mod sensitive;
mod source;
mod takes;
mod text;
mod types;
mod unify;
mod value;
mod variables;

#[cfg(test)]
mod tests;

pub use blocks::{default_backup_dir, default_state_dir, is_said_elsewhere};
pub use diagnostic::{Diagnostic, Diagnostics, Place, Severity};
pub use format::{format, text_of};
pub use load::{GivenOnLine, Inputs, Loaded, Names, UnfitSetting, check, cluster_names, load, unset_variables};
pub use rule::{RULES, SpecRule};
pub use sensitive::without_values;
pub use source::read_pipe;
pub use takes::{OptionName, Takes};
pub use text::{did_you_mean, listed, quoted};
