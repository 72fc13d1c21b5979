//! Refuses a URL in an argument that takes a path, whichever command has it.

use std::path::PathBuf;

use clap::builder::{PathBufValueParser, TypedValueParser as _, ValueParser};

use crate::units::looks_like_url;

/// Adds the check to the command's own arguments, but not to those of its subcommands.
pub(super) fn refuse_urls(command: clap::Command) -> clap::Command {
    command.mut_args(|arg| {
        if arg.get_value_parser().type_id() != ValueParser::path_buf().type_id() {
            return arg;
        }
        arg.value_parser(PathBufValueParser::new().try_map(local_path))
    })
}

fn local_path(path: PathBuf) -> Result<PathBuf, &'static str> {
    if path.to_str().is_some_and(looks_like_url) {
        return Err("it looks like a URL, but must be a path on this machine. If it is one, begin it with ./");
    }
    Ok(path)
}
