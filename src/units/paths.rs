//! Helpers for host paths, which are plain strings, and for file extensions.

use std::path::Path;

/// Resolves `path` against `base` and removes trailing slashes.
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

/// Returns whether `path` is inside a directory, comparing only the text of the paths.
pub fn is_below(path: &str, dir: &str) -> bool {
    path.strip_prefix(dir).is_some_and(|rest| rest.starts_with('/'))
}

/// Returns whether a file name has this extension, ignoring case.
pub(crate) fn has_extension(path: &Path, wanted: &str) -> bool {
    path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case(wanted))
}
