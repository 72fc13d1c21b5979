//! Converts command-line errors to the standard form: a message and hints.

use std::ffi::OsString;
use std::path::Path;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, Command};

use super::definition::definition;
use super::failure::Failure;
use super::{again, var_flag};
use crate::session::CommandRule;
use crate::spec::{did_you_mean, quoted};
use crate::units::{ConstFix, Fix, Invocation, Problem, const_fix, fix, listed};

/// Options that users know from Terraform, each with a hint about quorate's equivalent.
const FOREIGN_OPTIONS: [(&str, ConstFix); 9] = [
    (
        "target",
        const_fix!(
            "a cluster is always upgraded as a whole; to stop partway, use -until=MINOR, or hold_after or hold_before in \
         the `rollout` block"
        ),
    ),
    ("yes", const_fix!("use `-auto-approve` to skip approval")),
    ("dry-run", const_fix!("run ", quorate!("plan"), " to preview the changes")),
    ("watch", const_fix!("run ", quorate!("drift", "-every=1m"), " to check repeatedly")),
    ("parallelism", const_fix!("members are always changed one at a time, so that the others keep quorum")),
    ("lock", const_fix!("locking cannot be disabled; run ", quorate!("unlock"), " to remove a stale lock")),
    ("lock-timeout", const_fix!("a run does not wait for a lock; it fails and reports the holder")),
    ("refresh", const_fix!("every plan observes the live cluster")),
    ("destroy", const_fix!("run ", quorate!("destroy"), ", which shows its plan before it asks")),
];

/// Commands that users know from other tools, each with a hint about quorate's equivalent.
const FOREIGN_COMMANDS: &[(&str, ConstFix)] = &[
    ("start", const_fix!("run ", quorate!("apply"), " to start members that are down")),
    (
        "init",
        const_fix!(
            "no initialization is needed: write a spec (or generate one from a running cluster with ",
            mention!("import"),
            "), then run ",
            quorate!("plan")
        ),
    ),
    ("upgrade", const_fix!("set the new version in the spec, then run ", quorate!("apply"))),
    (
        "downgrade",
        const_fix!(
            "set the older version in the spec, then run ",
            quorate!("apply"),
            "; or run ",
            quorate!("rollback"),
            " to undo the last upgrade"
        ),
    ),
    ("refresh", const_fix!("run ", quorate!("apply", "-refresh-only"), " to review and accept manual changes")),
    ("output", const_fix!("run ", quorate!("status", "-json"), " for addresses, versions and other details")),
    ("snapshot", const_fix!("run ", quorate!("backup"), " to take and verify a snapshot")),
];

/// `argv` is the command line that clap rejected, including the program name.
pub fn failure(error: &clap::Error, argv: &[OsString]) -> Failure {
    let typed = Typed::new(argv);
    let (message, mut todo) = typed.describe(error);
    todo.push(fix!("run ", typed.invocation().with_args(["-help".to_owned()]), " for usage"));
    Failure::ruled(CommandRule::CommandLine, Problem::observed(message).fixes(todo))
        .with_options(&again::program(typed.chdir()))
}

fn suggest(hints: &str) -> Fix {
    fix!("did you mean {hints}?")
}

/// The command that a line refers to, as far as it could be recognized.
struct Typed {
    /// The full name, such as `quorate backup list`.
    name: String,
    command: Command,
    /// All arguments of the line.
    line: Vec<String>,
}

impl Typed {
    fn new(argv: &[OsString]) -> Self {
        let all = definition();
        let line: Vec<String> = argv.iter().skip(1).map(|word| word.to_string_lossy().into_owned()).collect();
        let mut typed = Self { name: "quorate".to_owned(), command: all.clone(), line };
        let mut is_value = false;
        for word in argv.iter().skip(1).filter_map(|word| word.to_str()) {
            if std::mem::take(&mut is_value) {
                continue;
            }
            if let Some(option) = word.strip_prefix("--") {
                let takes_value = |one: &Arg| one.get_long() == Some(option) && one.get_action().takes_values();
                is_value = typed.command.get_arguments().chain(all.get_arguments()).any(takes_value);
            } else if let Some(inner) = typed.command.find_subcommand(word).cloned() {
                typed = Self { name: format!("{} {word}", typed.name), command: inner, line: typed.line };
            }
        }
        typed
    }

    fn invocation(&self) -> Invocation {
        Invocation::new(self.name.split(' ').skip(1).map(str::to_owned).collect())
    }

    /// Returns the option with the value that follows it, if it takes one.
    fn with_value(&self, option: &str) -> String {
        let takes_value = |one: &Arg| one.get_long() == option.strip_prefix("--") && one.get_action().takes_values();
        match self.line.iter().skip_while(|word| *word != option).nth(1) {
            Some(value) if self.command.get_arguments().any(takes_value) => format!("{option}={value}"),
            _ => option.to_owned(),
        }
    }

    /// Returns whether a word is a command or option of quorate or another tool, or a misspelled option.
    fn knows(&self, word: &str) -> bool {
        let option = word.strip_prefix("--").and_then(|option| option.split([' ', '=', '[']).next());
        let is_global = |option| definition().get_arguments().any(|known| known.get_long() == Some(option));
        self.name.split(' ').any(|command| command == word)
            || option.is_some_and(|option| is_global(option) || !self.alternatives(option).is_empty())
    }

    /// Returns the value of `-chdir`.
    fn chdir(&self) -> Option<&Path> {
        let apart = || self.line.iter().skip_while(|word| *word != "--chdir").nth(1).map(String::as_str);
        self.line.iter().find_map(|word| word.strip_prefix("--chdir=")).or_else(apart).map(Path::new)
    }

    /// Returns the error message and its hints.
    fn describe(&self, error: &clap::Error) -> (String, Vec<Fix>) {
        let text = |kind| texts(error, kind).into_iter().next().unwrap_or_default();
        let argument = text(ContextKind::InvalidArg);
        let name = &self.name;
        let rejected = if argument.is_empty() { text(ContextKind::InvalidSubcommand) } else { argument.clone() };
        match error.kind() {
            ErrorKind::InvalidSubcommand | ErrorKind::UnknownArgument | ErrorKind::ArgumentConflict
                if !self.knows(&rejected) && var_flag::may_hold_value(&self.line, &rejected) =>
            {
                let redacted = format!(
                    "{name} got an unexpected argument, which is not shown because it may be a sensitive value"
                );
                (redacted, vec![Fix::from(var_flag::HINT)])
            }
            ErrorKind::InvalidSubcommand => {
                let word = text(ContextKind::InvalidSubcommand);
                let names = self.command.get_subcommands().map(Command::get_name);
                let hints = match FOREIGN_COMMANDS.iter().find(|(name, _)| *name == word && self.name == "quorate") {
                    Some((_, alternatives)) => vec![alternatives()],
                    None => Vec::from_iter(did_you_mean(&word, names).map(suggest)),
                };
                (format!("{name} has no command {}", quoted(&word)), hints)
            }
            ErrorKind::UnknownArgument => match argument.strip_prefix("--") {
                Some(option) if self.command.get_arguments().any(|known| known.get_long() == Some(option)) => {
                    let typed = self.line.iter().find(|word| word.split('=').next() == Some(argument.as_str()));
                    let typed = match (option, typed) {
                        // Only the spec knows whether the value is sensitive.
                        ("var", _) => "--var NAME=VALUE".to_owned(),
                        (_, Some(typed)) if *typed != argument => typed.clone(),
                        _ => self.with_value(&argument),
                    };
                    let option = with_one_dash(&argument);
                    let typed = with_one_dash(&typed);
                    let words = match typed.strip_prefix("-var ") {
                        Some(value) => vec!["-var".to_owned(), value.to_owned()],
                        None => vec![typed],
                    };
                    (
                        format!("{option} must come after the command"),
                        vec![fix!("run ", self.invocation().with_args(words))],
                    )
                }
                Some(option) => {
                    (format!("{name} has no option {}", quoted(&with_one_dash(&argument))), self.alternatives(option))
                }
                None => (format!("{name} does not accept the argument {}", quoted(&argument)), vec![]),
            },
            ErrorKind::InvalidValue | ErrorKind::ValueValidation => {
                let argument = plain(&argument);
                let value = text(ContextKind::InvalidValue);
                let value = if value.is_empty() { value } else { quoted(&value) };
                let known = texts(error, ContextKind::ValidValue);
                let message = match std::error::Error::source(error).map(ToString::to_string) {
                    _ if value.is_empty() => format!("{argument} requires a value"),
                    Some(why) if why.contains(&value) => format!("{argument}: {why}"),
                    Some(why) => format!("{argument} cannot be {value}: {why}"),
                    None => format!("{argument} cannot be {value}"),
                };
                (message, if known.is_empty() { vec![] } else { vec![fix!("use one of: ", listed(known))] })
            }
            ErrorKind::TooManyValues => {
                let value = quoted(&text(ContextKind::InvalidValue));
                (format!("{} takes no value, but {value} was given", plain(&argument)), vec![])
            }
            ErrorKind::MissingRequiredArgument => {
                let missing: Vec<String> = texts(error, ContextKind::InvalidArg).iter().map(|one| plain(one)).collect();
                (format!("{name} requires {}", listed(missing.iter())), vec![])
            }
            ErrorKind::ArgumentConflict => {
                let one = plain(&rejected);
                let others = texts(error, ContextKind::PriorArg);
                let others: Vec<String> = others.iter().map(|one| plain(one)).collect();
                match others.as_slice() {
                    [] => (format!("{one} cannot be used with the other arguments"), vec![]),
                    [same] if *same == one => (format!("{one} was given more than once"), vec![]),
                    _ => (format!("{one} cannot be used with {}", listed(others.iter())), vec![]),
                }
            }
            // For rare errors, use the first line of clap's message.
            _ => {
                let all = error.to_string();
                let first = all.lines().next().unwrap_or_default();
                (with_one_dash(first.strip_prefix("error: ").unwrap_or(first)), vec![])
            }
        }
    }

    /// Returns the hint for another tool's option, or otherwise suggests a similar option.
    fn alternatives(&self, option: &str) -> Vec<Fix> {
        match FOREIGN_OPTIONS.iter().find(|(name, _)| *name == option) {
            Some((_, alternatives)) => vec![alternatives()],
            None => {
                let names = self.command.get_arguments().filter_map(|argument| argument.get_long());
                did_you_mean(option, names).map(|hints| suggest(&format!("-{hints}"))).into_iter().collect()
            }
        }
    }
}

fn texts(error: &clap::Error, kind: ContextKind) -> Vec<String> {
    match error.get(kind) {
        Some(ContextValue::String(text)) => vec![text.clone()],
        Some(ContextValue::Strings(texts)) => texts.clone(),
        _ => vec![],
    }
}

/// Formats an argument as the documentation does: `HOST` for `[HOST]...`, `-out <FILE>` for `--out <FILE>`.
fn plain(argument: &str) -> String {
    let is_option = argument.starts_with('-');
    let bare = argument.trim_end_matches("...").trim_matches(['[', ']', '<', '>']);
    if is_option { with_one_dash(argument) } else { bare.to_owned() }
}

/// Rewrites options with one dash, as the documentation does. clap only knows them with two.
pub fn with_one_dash(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut before = ' ';
    let mut rest = text.chars().peekable();
    while let Some(character) = rest.next() {
        let begins_option = character == '-' && !before.is_alphanumeric() && before != '-' && rest.peek() == Some(&'-');
        if begins_option {
            let mut ahead = rest.clone();
            ahead.next();
            if ahead.next().is_some_and(|letter| letter.is_ascii_alphabetic()) {
                rest.next();
            }
        }
        out.push(character);
        before = character;
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_option_before_the_command_gets_a_hint() {
        let argv: Vec<OsString> = ["quorate", "--cluster=x", "status"].map(OsString::from).into();
        let error = definition().try_get_matches_from(&argv).unwrap_err();
        let (message, todo) = Typed::new(&argv).describe(&error);
        assert_eq!(message, "-cluster must come after the command");
        assert_eq!(todo, ["run `quorate status -cluster=x`".into()]);
    }

    #[test]
    fn hints_keep_chdir_and_values_but_not_secrets() {
        for (line, suggested) in [
            ("quorate --chdir=p --cluster prod status", "`quorate -chdir=p status -cluster=prod`"),
            ("quorate --chdir p --var pw=hunter2 plan", "`quorate -chdir=p plan -var NAME=VALUE`"),
            ("quorate --chdir=p upgrade", "`quorate -chdir=p apply`"),
        ] {
            let argv: Vec<OsString> = line.split(' ').map(OsString::from).collect();
            let error = definition().try_get_matches_from(&argv).unwrap_err();
            let todo: Vec<String> = failure(&error, &argv).summarize().fixes.iter().map(Fix::to_string).collect();
            assert!(todo[0].ends_with(suggested), "{line}: {todo:?}");
        }
    }

    #[test]
    fn options_are_shown_with_one_dash() {
        assert_eq!(with_one_dash("tip: '--detailed-exitcode' exists"), "tip: '-detailed-exitcode' exists");
        assert_eq!(with_one_dash("a--b --- -- '--x' <--y>"), "a--b --- -- '-x' <-y>");
    }
}
