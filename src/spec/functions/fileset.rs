//! `fileset`: the regular files below a directory whose paths match a pattern.

use std::io::ErrorKind;
use std::path::Path;

use globset::GlobBuilder;

use super::super::value::Value;
use super::files::{cleaned, resolve};
use super::{Call, CallError, argument_error};

/// The maximum number of directory entries that one call looks at.
const MAX_ENTRIES: usize = 200_000;
/// How deep `**` goes. It also ends a loop of symbolic links.
const MAX_DEPTH: usize = 32;

pub fn matching(call: &mut Call) -> Result<Value, CallError> {
    let dir = resolve(&call.text(0)?, call.dir, call.home).map_err(|reason| argument_error(0, reason))?;
    let pattern = cleaned(call.text(1)?.trim_start_matches('/'));
    let glob = GlobBuilder::new(&pattern).literal_separator(true).empty_alternates(true).build();
    let matcher = glob.map_err(|_| argument_error(1, "The pattern is not a valid glob."))?.compile_matcher();
    // Only the directories that the pattern can reach are listed.
    let wildcard = pattern.find(['*', '?', '[', '{', '\\']).unwrap_or(pattern.len());
    let (start, rest) = pattern.split_at(pattern[..wildcard].rfind('/').map_or(0, |slash| slash + 1));
    let depth = if rest.contains("**") { MAX_DEPTH } else { rest.matches('/').count() };
    let files = files_below(&dir, start, depth).map_err(|reason| argument_error(0, reason))?;
    Ok(Value::set_of(files.into_iter().filter(|path| matcher.is_match(path)).map(Value::String).collect()))
}

/// Lists the files in `dir/start` and up to `depth` levels below it, by their paths relative to `dir`.
fn files_below(dir: &Path, start: &str, depth: usize) -> Result<Vec<String>, String> {
    let mut files = Vec::new();
    let mut pending = vec![(start.to_owned(), depth)];
    let mut count = 0;
    let unreadable = |error: std::io::Error| format!("Cannot list a directory: {error}.");
    while let Some((prefix, depth)) = pending.pop() {
        let entries = match dir.join(&prefix).read_dir() {
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => continue,
            entries => entries.map_err(unreadable)?,
        };
        for entry in entries {
            let entry = entry.map_err(unreadable)?;
            count += 1;
            if count > MAX_ENTRIES {
                return Err(format!("The pattern covers more than {MAX_ENTRIES} files. Name a smaller directory."));
            }
            let path = format!("{prefix}{}", entry.file_name().to_string_lossy());
            match entry.path().metadata() {
                Ok(found) if found.is_file() => files.push(path),
                Ok(found) if found.is_dir() && depth > 0 => pending.push((path + "/", depth - 1)),
                _ => {}
            }
        }
    }
    Ok(files)
}
