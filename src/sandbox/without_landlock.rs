//! Stands in for `landlock.rs` on other systems than little-endian Linux.

use std::ffi::OsString;
use std::path::Path;
use std::process::ExitCode;

use super::{Access, Sandbox};

pub(super) fn offered() -> Option<Sandbox> {
    None
}

/// Returns a command that fails, so that no program runs unconfined by mistake.
pub(super) fn prefix(_helper: &Path, _access: &Access) -> Vec<OsString> {
    vec!["false".into()]
}

pub(crate) fn confine_if_asked() -> Option<ExitCode> {
    None
}
