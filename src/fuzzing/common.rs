//! Helpers for the targets: input splitting, scratch directories and output assertions.

use std::path::{Path, PathBuf};

use crate::view;

/// Separates the texts of one input.
const SEPARATOR: &[u8] = b"\n=====\n";

thread_local! {
    /// One directory for the whole run, because creating one per input would take longer than most inputs.
    static SCRATCH_DIR: tempfile::TempDir = tempfile::tempdir().expect("cannot create a temporary directory");
}

/// Splits an input into its texts. Returns at least one.
pub(crate) fn parts(bytes: &[u8]) -> Vec<&[u8]> {
    let mut found = Vec::new();
    let mut rest = bytes;
    while let Some(at) = rest.windows(SEPARATOR.len()).position(|window| window == SEPARATOR) {
        found.push(&rest[..at]);
        rest = &rest[at + SEPARATOR.len()..];
    }
    found.push(rest);
    found
}

/// Splits an input into its kind, taken from the first byte, and the rest.
pub(crate) fn choose(bytes: &[u8], kinds: u8) -> Option<(u8, &[u8])> {
    let (first, rest) = bytes.split_first()?;
    Some((first.wrapping_sub(b'0') % kinds, rest))
}

/// Returns an empty directory with this name, removing whatever the previous input left in it.
pub(crate) fn scratch(name: &str) -> PathBuf {
    let path = SCRATCH_DIR.with(|root| root.path().join(name));
    match std::fs::remove_dir_all(&path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => panic!("{}: {error}", path.display()),
        _ => {}
    }
    std::fs::create_dir_all(&path).expect("cannot create a temporary directory");
    path
}

/// Returns the named scratch directory, as the last input left it.
#[cfg(test)]
pub(crate) fn last_scratch(name: &str) -> PathBuf {
    SCRATCH_DIR.with(|root| root.path().join(name))
}

/// Returns the relative paths of all files and directories under a directory.
pub(crate) fn list_recursively(root: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut open = vec![root.to_owned()];
    while let Some(dir) = open.pop() {
        for entry in std::fs::read_dir(&dir).expect("the directory exists").flatten() {
            found.push(entry.path().strip_prefix(root).expect("the entry is inside the directory").to_owned());
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                open.push(entry.path());
            }
        }
    }
    found.sort();
    found
}

/// Asserts that the text has no control or invisible characters, except newlines.
pub(crate) fn assert_displayable(text: &str) {
    let hidden = text.chars().find(|c| *c != '\n' && crate::units::escape::is_hidden(*c));
    assert_eq!(hidden, None, "shown: {text:?}");
}

/// Asserts that text on its way to the view has no control characters (except newlines) and no bidirectional overrides,
/// so that it is also safe in a log or a file.
pub(crate) fn assert_no_control_chars(text: &str) {
    let is_bidi_control = |c: char| matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    let hidden = text.chars().find(|c| *c != '\n' && (c.is_control() || is_bidi_control(*c)));
    assert_eq!(hidden, None, "passed on: {text:?}");
}

/// Asserts that the value prints as safely escaped JSON that parses back to the same value.
pub(crate) fn assert_safe_json(value: &serde_json::Value) {
    let line = view::json_line(value);
    assert_displayable(&line);
    let back: serde_json::Value = serde_json::from_str(&line).expect("the output is valid JSON");
    assert_eq!(&back, value);
}
