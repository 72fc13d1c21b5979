//! Handles options that a unit builds from variables that etcd also reads itself, such as `--name=${ETCD_NAME}` behind
//! a shell in the RHEL 7 package. Newer versions exit if an option is set in both ways. Users edit the variable, so the
//! argument is removed.

use std::collections::BTreeSet;

use crate::settings::command_line::WordChange;
use crate::settings::unit::{Command, changed, plain};
use crate::units::option_variable;

/// A unit file from whose command some arguments were removed.
pub struct StrippedCommand {
    pub path: String,
    pub text: String,
    pub options: BTreeSet<String>,
}

/// Removes the arguments that repeat their own variables, for the `selected` options. Returns `None` if there are none.
pub fn remove_repeated_arguments(
    files: &[(&str, &str)],
    command: &Command,
    selected: &dyn Fn(&str) -> bool,
) -> Result<Option<StrippedCommand>, String> {
    let words = plain(command);
    let mut changes = vec![WordChange::Stays; words.len()];
    let mut options = BTreeSet::new();
    for (index, word) in words.iter().enumerate() {
        let Some(argument) = word.strip_prefix("--").or_else(|| word.strip_prefix('-')) else { continue };
        let (option, value, count) = match argument.split_once('=') {
            Some((option, value)) => (option, value, 1),
            None => (argument, words.get(index + 1).map_or("", String::as_str), 2),
        };
        let name = option_variable(option);
        if selected(option) && (value == format!("${{{name}}}") || value == format!("${name}")) {
            changes[index..index + count].fill(WordChange::Becomes(Vec::new()));
            options.insert(option.to_owned());
        }
    }
    if options.is_empty() {
        return Ok(None);
    }
    let (path, text) = changed(files, command, &changes)?;
    Ok(Some(StrippedCommand { path, text, options }))
}

/// Whether the command refers to a variable.
pub fn uses(command: &Command, name: &str) -> bool {
    let continues_name = |rest: &str| rest.starts_with(|next: char| next.is_ascii_alphanumeric() || next == '_');
    let is_in = |text: &str| {
        let bare = format!("${name}");
        text.contains(&format!("${{{name}"))
            || text.match_indices(&bare).any(|(at, _)| !continues_name(&text[at + bare.len()..]))
    };
    command.line.iter().any(|word| is_in(&word.raw))
}
