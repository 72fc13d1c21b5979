//! Keeps private keys and backups out of git. They are often written beside the spec, where `git add` would take them.

use std::fs::{self, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

const FILE: &str = ".gitignore";

const EVERYTHING: &[u8] = b"# Quorate keeps backups, data and keys here.\n*\n";

/// Whether everything is ignored in this directory or in one above it.
pub(crate) fn is_hidden(dir: &Path) -> bool {
    dir.ancestors().any(|dir| fs::read(dir.join(FILE)).is_ok_and(|content| content.ends_with(b"\n*\n")))
}

/// Ignores everything in a directory that is Quorate's own, unless it has a `.gitignore` already.
pub(crate) fn hide_dir(dir: &Path) -> io::Result<()> {
    match OpenOptions::new().write(true).create_new(true).mode(0o600).open(dir.join(FILE)) {
        Ok(mut file) => file.write_all(EVERYTHING),
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
        Err(error) => Err(error),
    }
}

/// Adds a file to the `.gitignore` beside it.
pub(crate) fn hide_file(path: &Path) -> io::Result<()> {
    let mut pattern = String::from("/");
    for character in path.file_name().unwrap_or_default().to_string_lossy().chars() {
        match character {
            '*' | '?' | '[' | '\\' | ' ' => pattern.extend(['\\', character]),
            // A pattern has no other way to match a line break.
            '\n' | '\r' => pattern.push('?'),
            _ => pattern.push(character),
        }
    }
    let list = path.with_file_name(FILE);
    let mut file = OpenOptions::new().append(true).create(true).open(&list)?;
    let content = String::from_utf8_lossy(&fs::read(&list)?).into_owned();
    if content.lines().any(|line| line == pattern) {
        return Ok(());
    }
    let separator = if content.is_empty() || content.ends_with('\n') { "" } else { "\n" };
    file.write_all(format!("{separator}{pattern}\n").as_bytes())
}
