//! Long options with one dash, as in Terraform: `-auto-approve` and `--auto-approve` are the same.

use std::ffi::OsString;
use std::os::unix::ffi::{OsStrExt as _, OsStringExt as _};

/// Adds a second dash to each `-name` and `-name=value` before a `--`.
///
/// Single letters (`-h`), negative numbers, a lone `-` and options with two dashes are unchanged. Arguments need not be
/// UTF-8.
pub fn with_double_dashes(argv: Vec<OsString>) -> Vec<OsString> {
    let mut only_values = false;
    argv.into_iter()
        .enumerate()
        .map(|(place, arg)| {
            only_values |= place > 0 && arg == "--";
            if place == 0 || only_values || !is_long_with_one_dash(arg.as_bytes()) {
                return arg;
            }
            let mut bytes = vec![b'-'];
            bytes.extend_from_slice(arg.as_bytes());
            OsString::from_vec(bytes)
        })
        .collect()
}

/// Parses a boolean flag with a value, as Go's flag package does: `-json=true`, `-auto-approve=0`.
fn parse_bool_flag(arg: &[u8]) -> Option<(&str, bool)> {
    let (name, value) = std::str::from_utf8(arg).ok()?.strip_prefix("--")?.split_once('=')?;
    match value {
        "1" | "t" | "T" | "true" | "TRUE" | "True" => Some((name, true)),
        "0" | "f" | "F" | "false" | "FALSE" | "False" => Some((name, false)),
        _ => None,
    }
}

fn is_long_with_one_dash(arg: &[u8]) -> bool {
    let [b'-', first, rest @ ..] = arg else { return false };
    first.is_ascii_alphabetic() && !rest.is_empty() && rest[0] != b'='
}

/// Boolean flags that default to true.
const ON_BY_DEFAULT: [&str; 3] = ["input", "write", "list"];

/// Normalizes Terraform-style boolean flags: `-auto-approve=true` becomes the plain flag, and `-auto-approve=false` is
/// dropped.
pub(super) fn normalize_bool_flags(argv: &[OsString], command: &clap::Command) -> Vec<OsString> {
    let rest = argv.iter().position(|arg| arg == "--").unwrap_or(argv.len());
    let plain = argv[..rest].iter().filter_map(|arg| {
        let Some((name, is_on)) = parse_bool_flag(arg.as_bytes()) else { return Some(arg.clone()) };
        match action_of(name, command) {
            Some(clap::ArgAction::SetTrue) => is_on.then(|| format!("--{name}").into()),
            Some(clap::ArgAction::Set) if ON_BY_DEFAULT.contains(&name) => Some(format!("--{name}={is_on}").into()),
            _ => Some(arg.clone()),
        }
    });
    plain.chain(argv[rest..].iter().cloned()).collect()
}

/// Finds the action of the named option in a command or its subcommands.
fn action_of<'c>(name: &str, command: &'c clap::Command) -> Option<&'c clap::ArgAction> {
    let own = command.get_arguments().find(|arg| arg.get_long() == Some(name)).map(clap::Arg::get_action);
    own.or_else(|| command.get_subcommands().find_map(|inner| action_of(name, inner)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn changed(args: &[&str]) -> Vec<String> {
        let argv = std::iter::once("-quorate").chain(args.iter().copied()).map(OsString::from).collect();
        with_double_dashes(argv).into_iter().skip(1).map(|arg| arg.into_string().unwrap()).collect()
    }

    #[test]
    fn long_options_get_a_second_dash() {
        assert_eq!(
            changed(&["-chdir=prod", "plan", "-out", "p", "--json", "-var", "a=-b", "-var=c=d"]),
            ["--chdir=prod", "plan", "--out", "p", "--json", "--var", "a=-b", "--var=c=d"]
        );
    }

    #[test]
    fn other_arguments_are_unchanged() {
        for same in ["-h", "-", "-5", "-12", "--", "-=x", "-h=1", "", "plan", "--x-y", "-_x"] {
            assert_eq!(changed(&[same]), [same]);
        }
    }

    #[test]
    fn after_two_dashes_everything_is_a_value() {
        assert_eq!(changed(&["show", "--", "-json"]), ["show", "--", "-json"]);
    }

    #[test]
    fn non_utf8_arguments_pass_through() {
        let odd = OsString::from_vec(vec![b'-', b'v', b'a', b'r', b'=', 0xff]);
        let result = with_double_dashes(vec!["quorate".into(), odd]);
        assert_eq!(result[1].as_bytes(), b"--var=\xff");
    }
}
