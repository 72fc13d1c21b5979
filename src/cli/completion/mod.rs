//! `quorate completion`: generates shell completion scripts.
//!
//! The scripts are generated here rather than by a library, so that options are offered with one dash, as documented,
//! and values complete after either a space or `=`. The templates are `script.bash`, `script.zsh` and `script.fish`,
//! and their tables come from the clap definition. For IDs and names, the scripts call quorate while the user types
//! (`candidates.rs`).

use std::ffi::OsString;

use clap::{Arg, Command};

use super::args::{CompletionArgs, Shell, command};
use super::context::Screen;
use super::exit::Exit;
use crate::view::Output;

mod bash;
mod candidates;
mod fish;
mod zsh;

pub use candidates::requested_line;

pub fn run(args: &CompletionArgs, screen: &Screen) -> Exit {
    screen.out.write(&script(args.shell));
    Exit::Success
}

/// Prints the candidates for the next word. Never reports an error to the shell.
pub fn print_candidates(line: &[OsString]) -> Exit {
    Output::stdout().write(&candidates::text(line));
    Exit::Success
}

fn script(shell: Shell) -> String {
    let places = places();
    match shell {
        Shell::Bash => bash::script(&places),
        Shell::Zsh => zsh::script(&places),
        Shell::Fish => fish::script(&places),
    }
}

/// A position on the command line, such as after `quorate`, `quorate plan` or `quorate backup list`.
struct Place {
    /// The command path, such as `backup list`. Empty at the top level.
    path: String,
    /// The name and description of each subcommand.
    commands: Vec<(String, String)>,
    options: Vec<Choice>,
    /// The positional argument, if the command takes one.
    argument: Option<Value>,
}

/// An option: its name without dashes, and the value that it takes.
struct Choice {
    name: String,
    about: String,
    value: Option<Value>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Value {
    File,
    Directory,
    OneOf(Vec<String>),
    /// A command name, optionally followed by a subcommand.
    Commands,
    /// An ID or a name, listed by calling quorate.
    Dynamic,
    /// An ID, a name or a directory.
    DynamicOrDirectory,
    /// Free text, with nothing to offer.
    Free,
}

fn places() -> Vec<Place> {
    let mut top = command();
    top.build();
    let mut places = Vec::new();
    add(&top, "", &mut places);
    places
}

fn add(command: &Command, path: &str, places: &mut Vec<Place>) {
    // The subcommands of `help` only repeat the command tree.
    let is_help = command.get_name() == "help";
    let inner: Vec<&Command> = if is_help { Vec::new() } else { command.get_subcommands().collect() };
    places.push(Place {
        path: path.to_owned(),
        commands: inner.iter().map(|inner| (inner.get_name().to_owned(), first_line(inner.get_about()))).collect(),
        options: command.get_opts().chain(flags(command)).filter_map(choice).collect(),
        argument: match (is_help, path) {
            (true, "help") => Some(Value::Commands),
            (true, _) => {
                Some(Value::OneOf(command.get_subcommands().map(|inner| inner.get_name().to_owned()).collect()))
            }
            // Other arguments called NAME are free text, so the value name alone is not enough.
            (false, "explain") => Some(Value::Dynamic),
            (false, _) => command.get_positionals().next().map(value),
        },
    });
    for inner in inner {
        add(inner, format!("{path} {}", inner.get_name()).trim_start(), places);
    }
}

fn flags(command: &Command) -> impl Iterator<Item = &Arg> {
    command.get_arguments().filter(|arg| !arg.is_positional() && !takes_value(arg))
}

fn takes_value(arg: &Arg) -> bool {
    arg.get_action().takes_values()
}

fn choice(arg: &Arg) -> Option<Choice> {
    let name = arg.get_long()?.to_owned();
    Some(Choice { name, about: first_line(arg.get_help()), value: takes_value(arg).then(|| value(arg)) })
}

/// The option whose value is one of the spec's clusters.
const CLUSTER: &str = "cluster";

/// Classifies an argument by its value name in the help. `-cluster` is a special case, because other NAME values are
/// free text.
fn value(arg: &Arg) -> Value {
    let choices = arg.get_possible_values();
    if !choices.is_empty() {
        return Value::OneOf(choices.iter().map(|choice| choice.get_name().to_owned()).collect());
    }
    if arg.get_id() == CLUSTER {
        return Value::Dynamic;
    }
    match arg.get_value_names().and_then(|names| names.first()).map(clap::builder::Str::as_str) {
        Some("FILE" | "PLANFILE" | "PREFIX") => Value::File,
        Some("DIR") => Value::Directory,
        Some("ID") => Value::Dynamic,
        Some("BACKUP") => Value::DynamicOrDirectory,
        Some("COMMAND") => Value::Commands,
        _ => Value::Free,
    }
}

fn first_line(text: Option<&clap::builder::StyledStr>) -> String {
    let text = text.map(ToString::to_string).unwrap_or_default();
    text.lines().next().unwrap_or_default().trim_end_matches('.').to_owned()
}

/// Lists the options that take a value, for scripts that identify an option by name alone. A name must therefore take the
/// same kind of value in every command. `-out` is a file in most commands and a directory in `man`, but file completion
/// includes directories.
fn options_with_values(places: &[Place]) -> Vec<(&str, &Value)> {
    let mut all: Vec<(&str, &Value)> = Vec::new();
    for option in places.iter().flat_map(|place| &place.options) {
        if let Some(value) = &option.value
            && !all.iter().any(|(name, _)| *name == option.name)
        {
            all.push((&option.name, value));
        }
    }
    all.retain(|(name, _)| !is_switch(places, name));
    all
}

/// Returns whether some command has the option without a value, as `fmt` has `-check`. The word after it is then
/// completed as usual in every command.
fn is_switch(places: &[Place], name: &str) -> bool {
    places.iter().flat_map(|place| &place.options).any(|option| option.name == name && option.value.is_none())
}

/// Returns the names of the options whose value matches `wanted`.
fn names_of(places: &[Place], wanted: impl Fn(&Value) -> bool) -> Vec<&str> {
    options_with_values(places).into_iter().filter(|(_, value)| wanted(value)).map(|(name, _)| name).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_option_takes_the_same_value_in_every_command() {
        let places = places();
        for option in places.iter().flat_map(|place| &place.options) {
            let known = options_with_values(&places).into_iter().find(|(name, _)| *name == option.name);
            let known = known.map(|(_, value)| value);
            let is_path = |value: Option<&Value>| matches!(value, Some(Value::File | Value::Directory));
            let (a_file, here) = (known == Some(&Value::File), option.value.as_ref());
            let offers_nothing = known.is_none() && is_switch(&places, &option.name);
            assert!(
                known == here || a_file && is_path(here) || offers_nothing,
                "-{}: {known:?}, {here:?}",
                option.name
            );
        }
    }

    #[test]
    fn all_commands_and_options_are_offered_with_one_dash() {
        let marker = regex::Regex::new("@[A-Z_]+@").unwrap();
        for shell in [Shell::Bash, Shell::Zsh, Shell::Fish] {
            let script = script(shell);
            for word in ["plan", "prune", "detailed-exitcode", "chdir", "var-file"] {
                assert!(script.contains(word), "{shell:?} lacks {word}");
            }
            assert!(!script.contains("--detailed-exitcode"), "{script}");
            assert!(script.contains(candidates::WORD), "{shell:?} does not complete IDs");
            assert!(!marker.is_match(&script), "a table is missing: {script}");
        }
    }

    #[test]
    fn values_are_classified_by_their_value_name() {
        let places = places();
        let value_of =
            |name: &str| options_with_values(&places).into_iter().find(|(known, _)| *known == name).unwrap().1;
        assert_eq!(
            (value_of("out"), value_of("chdir"), value_of("cluster")),
            (&Value::File, &Value::Directory, &Value::Dynamic)
        );
        assert_eq!(value_of("name"), &Value::Free);
        let at = |path: &str| places.iter().find(|place| place.path == path).unwrap();
        assert_eq!(at("help").argument, Some(Value::Commands));
        assert_eq!(at("show").argument, Some(Value::File));
        for command_path in ["runs show", "report", "backup verify", "explain"] {
            assert_eq!(at(command_path).argument, Some(Value::Dynamic), "{command_path}");
        }
        assert_eq!(at("restore").argument, Some(Value::DynamicOrDirectory));
        assert!(matches!(&at("completion").argument, Some(Value::OneOf(shells)) if shells.len() == 3));
        assert!(at("backup").commands.iter().any(|(name, _)| name == "verify"));
    }
}
