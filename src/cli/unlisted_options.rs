//! Options that a command shares with others, but rejects or has no use for. They are still parsed, so that a script can
//! pass the same ones to every command, but the help leaves them out.

use clap::{Arg, Command};

const NEVER_ASKING: &[&str] = &["validate", "fmt", "cert init", "show", "explain", "man", "completion", "version"];

/// These may ask for a variable, but contact no host.
const OFFLINE: &[&str] = &[
    "output",
    "runs",
    "runs show",
    "report",
    "state list",
    "state mv",
    "state rm",
    "state migrate",
    "unlock",
    "backup list",
    "backup verify",
    "maintain pause",
    "maintain resume",
    "maintain dismiss",
];

/// `path` is a command such as `backup list`.
pub(super) fn hide(mut command: Command, path: &str, globals: &[Arg]) -> Command {
    let unlisted: &[&str] = match path {
        "apply" | "maintain" | "restart" => &["shard"],
        "state mv" | "state rm" => &["cluster", "ask_become_pass"],
        _ if NEVER_ASKING.contains(&path) => &["input", "ask_become_pass"],
        _ if OFFLINE.contains(&path) => &["ask_become_pass"],
        _ => &[],
    };
    for id in unlisted {
        command = match globals.iter().find(|global| global.get_id() == id) {
            // A command's own definition takes the place of the inherited one.
            Some(global) => command.arg(global.clone().hide(true)),
            None => command.mut_arg(id, |own| own.hide(true)),
        };
    }
    command
}
