//! Paths: those on hosts, which are texts here, and file extensions.

use std::path::Path;

/// A path without trailing slashes, from the folder it starts at.
#[must_use]
pub fn absolute(path: &str, base: &str) -> String {
    let path = match path.starts_with('/') {
        true => path.to_owned(),
        false => format!("{}/{}", base.trim_end_matches('/'), path.trim_start_matches("./")),
    };
    match path.trim_end_matches('/') {
        "" => "/".to_owned(),
        trimmed => trimmed.to_owned(),
    }
}

/// Whether a path lies within a folder, by their names alone.
#[must_use]
pub fn is_below(path: &str, folder: &str) -> bool {
    path.strip_prefix(folder).is_some_and(|rest| rest.starts_with('/'))
}

/// Whether a file name has this extension, in upper or lower case.
pub(crate) fn has_extension(path: &Path, wanted: &str) -> bool {
    path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case(wanted))
}
