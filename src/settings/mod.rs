//! Settings: what of a member's options another version does not accept, and the exact change of the very file in which
//! each is set: minimal, all else kept byte by byte.
//!
//! In: what was seen of a member (options with their sources, its files), a version, and knowledge of the options. Out: the
//! changed files with the options that they then come to, and for each option that cannot be rewritten the reason. Pure.
//!
//! This room never touches a host, never decides whether a rewrite is allowed, and knows no option by name: what takes an
//! option's place is data. What is edited is read again, and given out only where it says exactly what it should.

mod command_line;
mod config_file;
mod config_value;
mod decide;
mod drop_in;
mod environment;
mod from_variables;
mod member;
mod shell;
#[cfg(test)]
mod tests;
mod unit;
mod unit_variables;

pub use config_value::{line_to_write, type_wanted};
pub(crate) use decide::substitute_value;
pub use decide::{FEATURE_GATES, gates, is_as_declared, live, older_form};
pub use member::{Rewrite, Unfit, Wanted, rewrite};
