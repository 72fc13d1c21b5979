//! Loads and validates the HCL spec.
//!
//! The inputs are the `.hcl` files of one directory, variable values and the environment. The result is a
//! [`model::Spec`], or all errors at once, each with file, line, column and snippet. This module never contacts a host
//! and makes no planning decisions.
//!
//! `source` reads a file, `scan` tokenizes it and rejects input that the parser cannot handle safely, and `parse`
//! builds a syntax tree. `module_files` reads the modules, and `instance` evaluates each use of one.
//! `variables` and `locals` resolve names, and `eval` and `functions` evaluate expressions as
//! OpenTofu does. `dynamic` expands dynamic blocks. `blocks` decodes and validates each block through `section`, with
//! one file per block type. `format` formats source text.

mod absent;
pub(crate) mod auth;
mod azure;
mod blocks;
pub(crate) mod capabilities;
mod constant;
mod decimal;
mod diagnostic;
mod dynamic;
mod eval;
mod format;
mod functions;
pub(crate) mod hooks;
mod instance;
mod json;
mod load;
mod locals;
mod location;
pub(crate) mod maintenance;
mod mismatch;
pub mod model;
mod module_files;
mod names;
mod number;
mod parse;
mod rule;
mod runtimes;
mod scan;
pub mod schemes;
mod section;
mod sensitive;
mod shared;
mod source;
mod takes;
mod text;
mod types;
mod unify;
mod value;
mod variables;

#[cfg(test)]
mod tests;

pub(crate) use blocks::output::OutputValue;
pub(crate) use blocks::{default_backup_dir, default_backup_of, default_state_dir, is_reserved_option, tls_settings};
pub use diagnostic::{Diagnostic, Diagnostics, Severity};
pub use format::{format, text_of};
pub(crate) use load::{
    Inputs, Loaded, Names, UnfitSetting, VarArgument, check, cluster_names, declared_clusters, load, outputs,
    spec_files, unset_variables,
};
pub use rule::{RULES, SpecRule};
pub use sensitive::without_values;
pub(crate) use source::{MAX_FILE_BYTES, read_data, read_pipe};
pub use takes::{OptionName, Takes};
pub use text::{did_you_mean, quoted};
