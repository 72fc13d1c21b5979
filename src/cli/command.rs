//! What a command declares, and what it is run with.

use std::path::PathBuf;

use super::args::{Parsed, VariableInput};
use super::context::{Context, environment};
use super::exit::Exit;
use super::failure::Failure;
use super::screen::Screen;
use super::{again, specs, values};
use crate::session::StoredIds;
use crate::spec::default_state_dir;
use crate::state::State;

/// A command, implemented by its arguments. Their doc comments are its help.
pub(super) trait Command {
    const EXAMPLES: &[Example];
    /// Whether the command works on a cluster. If so, it keeps its exit code when its output cannot be written, because
    /// the work was done either way.
    const DOES_WORK: bool = false;

    fn run(&self, invocation: &Invocation) -> Result<Exit, Failure>;

    /// Returns the IDs or names that complete the command's argument, if it takes any.
    fn candidates(&self, _line: &PartialLine) -> Option<Vec<String>> {
        None
    }

    fn subcommand_examples(_path: &str) -> &'static [Example] {
        &[]
    }
}

/// A [`Command`] that always runs [on the spec](Invocation::on_spec).
pub(super) trait SpecCommand {
    const EXAMPLES: &[Example];
    const DOES_WORK: bool = false;
    /// Whether it usually connects to neither the hosts nor etcd.
    const IS_OFFLINE: bool = false;

    fn run(&self, context: &Context) -> Result<Exit, Failure>;

    fn candidates(&self, _line: &PartialLine) -> Option<Vec<String>> {
        None
    }
}

impl<T: SpecCommand> Command for T {
    const EXAMPLES: &[Example] = <T as SpecCommand>::EXAMPLES;
    const DOES_WORK: bool = <T as SpecCommand>::DOES_WORK;

    fn run(&self, invocation: &Invocation) -> Result<Exit, Failure> {
        let run = |context: &Context| SpecCommand::run(self, context);
        if T::IS_OFFLINE { invocation.on_records(run) } else { invocation.on_spec(run) }
    }

    fn candidates(&self, line: &PartialLine) -> Option<Vec<String>> {
        SpecCommand::candidates(self, line)
    }
}

/// A choice among commands. [`subcommands!`] implements it.
pub(super) trait Subcommands {
    fn run(&self, invocation: &Invocation) -> Result<Exit, Failure>;
    fn does_work(&self) -> bool;
    fn candidates(&self, line: &PartialLine) -> Option<Vec<String>>;
    /// `path` is a command's name, optionally followed by that of a subcommand.
    fn examples(path: &str) -> &'static [Example];
}

/// Defines an enum of commands, in the order of the help. A variant's name in kebab case is the command's name.
macro_rules! subcommands {
    ($vis:vis enum $name:ident { $($variant:ident($args:ty)),+ $(,)? }) => {
        #[derive(Debug, clap::Subcommand)]
        $vis enum $name {
            $($variant($args)),+
        }

        impl $crate::cli::command::Subcommands for $name {
            fn run(&self, invocation: &Invocation) -> Result<Exit, Failure> {
                match self { $(Self::$variant(args) => Command::run(args, invocation)),+ }
            }

            fn does_work(&self) -> bool {
                match self { $(Self::$variant(_) => <$args as Command>::DOES_WORK),+ }
            }

            fn candidates(&self, line: &$crate::cli::command::PartialLine) -> Option<Vec<String>> {
                match self { $(Self::$variant(args) => Command::candidates(args, line)),+ }
            }

            fn examples(path: &str) -> &'static [Example] {
                let (name, inner) = path.split_once(' ').map_or((path, None), |(name, inner)| (name, Some(inner)));
                $(if name.replace('-', "") == stringify!($variant).to_lowercase() {
                    return inner.map_or(<$args as Command>::EXAMPLES, <$args as Command>::subcommand_examples);
                })+
                &[]
            }
        }
    };
}
pub(super) use subcommands;

/// An example command line and its description.
pub struct Example {
    pub line: &'static str,
    pub what: &'static str,
}

pub(super) const fn example(line: &'static str, what: &'static str) -> Example {
    Example { line, what }
}

/// A command line that is being run.
pub(super) struct Invocation {
    pub parsed: Parsed,
    pub screen: Screen,
    /// Returns the definition of all commands, for the commands that describe the others.
    pub definition: fn() -> clap::Command,
    pub examples_of: fn(&str) -> &'static [Example],
}

impl Invocation {
    /// Returns the context without prompting for unset variables.
    pub(super) fn context(&self) -> Result<Context, Failure> {
        Context::new(&self.parsed, self.screen.clone())
    }

    /// Prompts for unset variables, and runs a command on the spec. Adds the current options to the commands that a
    /// failure suggests.
    pub(super) fn on_spec(&self, command: impl FnOnce(&Context) -> Result<Exit, Failure>) -> Result<Exit, Failure> {
        let context = values::prompt_for_unset(self.context()?)?;
        command(&context).map_err(|failure| again::in_failure(&context, failure))
    }

    /// Like [`Self::on_spec`], but does not ask for the secrets that only a connection needs.
    fn on_records(&self, command: impl FnOnce(&Context) -> Result<Exit, Failure>) -> Result<Exit, Failure> {
        let context = values::prompt_for_offline(self.context()?)?;
        command(&context).map_err(|failure| again::in_failure(&context, failure))
    }

    /// Like [`Self::on_records`], but skips the prompts if the default state directory exists, because its runs can be
    /// shown without the values.
    pub(super) fn on_runs(&self, command: impl FnOnce(&Context) -> Result<Exit, Failure>) -> Result<Exit, Failure> {
        let mut context = self.context()?;
        if !State::is_local_in(&default_state_dir(&context.dir)) {
            context = values::prompt_for_offline(context)?;
        }
        command(&context).map_err(|failure| again::in_failure(&context, failure))
    }
}

/// A command line that the user is still typing.
pub(super) struct PartialLine {
    /// The spec's directory. The process has not changed to it.
    pub dir: PathBuf,
    pub inputs: Vec<VariableInput>,
    pub cluster: Option<String>,
}

impl PartialLine {
    pub(super) fn stored_ids(&self) -> Option<StoredIds> {
        let given = self.inputs.iter().map(|input| match input {
            VariableInput::File(path) => VariableInput::File(self.dir.join(path)),
            other => other.clone(),
        });
        let inputs = specs::inputs_of(&given.collect::<Vec<_>>(), environment()).ok()?;
        Some(StoredIds::of_spec(&self.dir, &inputs, self.cluster.as_deref()))
    }
}
