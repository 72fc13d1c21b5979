//! The shell functions by which scripts read, write and run files, so that no other account on the host can redirect them.

use super::Command;

/// The functions that resolve, open and read paths.
macro_rules! path_helpers {
    () => {
        include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/src/host/paths.sh"))
    };
}
pub(crate) use path_helpers;

/// Those, and the functions that change and run files.
macro_rules! file_helpers {
    () => {
        concat!(
            $crate::host::path_helpers!(),
            include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/src/host/files.sh")),
            include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/src/host/programs.sh")),
        )
    };
}
pub(crate) use file_helpers;

macro_rules! load {
    () => {
        "quorate_script=$(dd bs=1 count=\"$1\" 2>/dev/null); shift"
    };
}

/// Runs a script that precedes the data on standard input. Its first argument is the script's length. With the helpers, a script is
/// too long for the command line of some SSH servers, and would fill the log of sudo.
pub(super) const LOADER: &str = concat!(load!(), "; eval \"$quorate_script\"");

/// The part of [`LOADER`] that reads the script.
pub(super) const LOAD: &str = load!();

impl Command {
    /// Runs a constant script, which can read `input`.
    pub(crate) fn script(text: &str, args: &[&str], input: &[u8]) -> Self {
        let length = text.len().to_string();
        let words = [&["-c", LOADER, "sh", &length], args].concat();
        Self::new("sh", &words).stdin([text.as_bytes(), input].concat())
    }

    /// Prints a file.
    pub(crate) fn read_file(path: &str) -> Self {
        Self::script(concat!(path_helpers!(), "from_file \"$1\" cat"), &[path], &[])
    }

    /// Creates a directory, unless anything has that path.
    pub(crate) fn make_missing_dir(path: &str) -> Self {
        Self::script(concat!(file_helpers!(), "[ -e \"$1\" ] || make_dir \"$1\""), &[path], &[])
    }

    /// Removes a directory with its contents.
    pub(crate) fn remove_tree(path: &str) -> Self {
        Self::script(concat!(file_helpers!(), "remove_tree \"$1\""), &[path], &[])
    }
}
