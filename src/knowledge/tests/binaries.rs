//! Checks the options of each version against the flag parser of the real etcd binary.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use super::super::{FlagKind, FlagState};
use super::knowledge;
use crate::etcd::testing;

/// Returns etcd's error for these arguments, if any. `etcd ARGUMENTS --version` parses the arguments without starting
/// anything (etcdmain/config.go, `parse`). Warnings about ignored options may precede the error.
fn parse_error(etcd: &Path, arguments: &[String]) -> Option<String> {
    let output = Command::new(etcd).args(arguments).arg("--version").env_clear().stdin(Stdio::null()).output().unwrap();
    if output.status.success() {
        return None;
    }
    let text = [output.stderr, output.stdout].concat();
    let text = String::from_utf8_lossy(&text);
    let refusal = text.lines().find(|line| line.starts_with("flag provided but") || line.starts_with("invalid "));
    Some(refusal.unwrap_or_else(|| panic!("{}: {text}", etcd.display())).to_owned())
}

fn is_unknown(parse_error: &str) -> bool {
    parse_error.contains("flag provided but not defined")
}

/// Returns an argument with a value of the right type. etcd's own types may still reject it.
fn argument(name: &str, kind: FlagKind) -> String {
    let value = match kind {
        FlagKind::Bool => "true",
        FlagKind::Duration => "1s",
        FlagKind::Int | FlagKind::Int64 | FlagKind::Uint | FlagKind::Uint64 => "1",
        FlagKind::String | FlagKind::Value | FlagKind::Ignored => "x",
    };
    format!("--{name}={value}")
}

/// Returns the options that etcd reports as unknown. It recognizes all the others.
fn unknown_options(etcd: &Path, mut arguments: Vec<String>) -> BTreeSet<String> {
    let mut unknown = BTreeSet::new();
    while let Some(complaint) = parse_error(etcd, &arguments) {
        // In `flag provided but not defined: -x` and `invalid value "x" for flag -x: …`, the last word that starts with
        // a dash is the flag.
        let named = complaint.split([' ', ':']).rfind(|word| word.starts_with('-')).unwrap_or_default();
        let name = named.trim_start_matches('-').to_owned();
        let before = arguments.len();
        arguments.retain(|argument| !argument.starts_with(&format!("--{name}=")));
        assert_eq!(arguments.len() + 1, before, "{}: {complaint}", etcd.display());
        if is_unknown(&complaint) {
            unknown.insert(name);
        }
    }
    unknown
}

/// Returns the options in etcd's help, from lines such as `  --name 'default'`.
fn options_in_help(etcd: &Path) -> BTreeSet<String> {
    let output = Command::new(etcd).arg("--help").env_clear().stdin(Stdio::null()).output().unwrap();
    let text = [output.stderr, output.stdout].concat();
    let parse_line = |line: &str| {
        let option = line.trim_start().strip_prefix('-')?.trim_start_matches('-');
        let name: String = option.chars().take_while(|c| c.is_ascii_alphanumeric() || *c == '-').collect();
        (line.starts_with([' ', '\t']) && !name.is_empty()).then_some(name)
    };
    String::from_utf8_lossy(&text).lines().filter_map(parse_line).collect()
}

fn the_parser_agrees(text: &str) {
    let release = testing::release(text);
    let etcd: PathBuf = release.join("etcd");
    let knowledge = knowledge();
    let version = super::version(text);
    let mut accepted = Vec::new();
    let mut absent = BTreeSet::new();
    for flag in knowledge.flags().iter().filter(|flag| !["version", "help", "h"].contains(&flag.name.as_str())) {
        match flag.state(&version) {
            FlagState::Absent { .. } | FlagState::Unknown => {
                absent.insert(flag.name.clone());
            }
            FlagState::Accepted | FlagState::Deprecated | FlagState::Ignored => {
                accepted.push(argument(&flag.name, flag.kind));
            }
        }
    }
    assert!(accepted.len() > 30 && absent.len() > 20, "{} and {}", accepted.len(), absent.len());
    assert_eq!(
        unknown_options(&etcd, accepted),
        BTreeSet::new(),
        "the data lists these as options of {text}, but it rejects them"
    );
    // The facts follow etcd's main branch, which has removed these since.
    let is_removed_later = |name: &str| text == "3.8.0-alpha.0" && ["max-snapshots", "v2-deprecation"].contains(&name);
    let wrongly_absent: Vec<_> = absent
        .iter()
        .filter(|name| !is_removed_later(name))
        .filter(|name| !parse_error(&etcd, &[format!("--{name}=1")]).is_some_and(|complaint| is_unknown(&complaint)))
        .collect();
    assert_eq!(
        wrongly_absent,
        Vec::<&String>::new(),
        "the data says that {text} lacks these options, but it accepts them"
    );
    // The help of 3.7.1 lists two options that it no longer accepts.
    let missing_from_data: Vec<_> = options_in_help(&etcd)
        .into_iter()
        .filter(|name| !is_removed_later(name))
        .filter(|name| !["h", "help", "version"].contains(&name.as_str()))
        .filter(|name| matches!(knowledge.flag_state(name, &version), FlagState::Absent { .. } | FlagState::Unknown))
        .filter(|name| !parse_error(&etcd, &[format!("--{name}=1")]).is_some_and(|complaint| is_unknown(&complaint)))
        .collect();
    assert_eq!(missing_from_data, Vec::<String>::new(), "these options are in the help of {text}, but not in the data");
}

macro_rules! the_parser_agrees {
    ($($name:ident $version:literal)*) => {$(
        #[test]
        #[ignore = "needs etcd"]
        fn $name() {
            the_parser_agrees($version);
        }
    )*};
}

the_parser_agrees! {
    options_of_2_1 "2.1.1"
    options_of_2_2 "2.2.5"
    options_of_2_3 "2.3.8"
    options_of_3_0 "3.0.17"
    options_of_3_1 "3.1.20"
    options_of_3_2 "3.2.32"
    options_of_3_3 "3.3.27"
    options_of_3_4 "3.4.23"
    options_of_3_5 "3.5.33"
    options_of_3_6 "3.6.14"
    options_of_3_7 "3.7.1"
    options_of_3_8 "3.8.0-alpha.0"
}
