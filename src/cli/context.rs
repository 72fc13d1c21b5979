//! What every command needs to know: where the spec is, what was given to it, and where to write.

use std::ffi::OsString;
use std::path::PathBuf;

use super::args::{Declared, Parsed};
use super::failure::Failure;
use crate::plan::model::Plan;
use crate::session::CommandRule;
use crate::spec::read_pipe;
use crate::view::{
    Clock, Color, Face, Output, Reporter, Style, Terminal, TerminalKind, json_line, plan_json, plan_text,
    verbose_plan_text,
};

/// A variable value of the command line, not looked into yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum VariableInput {
    /// `NAME=VALUE`, as written.
    Value(String),
    File(PathBuf),
    /// A file that is a pipe, and what came through it or why nothing did.
    Piped(PathBuf, Result<Vec<u8>, String>),
}

/// What a command line gave to a spec.
#[derive(Debug, Clone, Default)]
pub struct Given {
    /// Of `-var`, `-var-file` and `-cluster`.
    pub words: Vec<String>,
    /// Those whose values may be secret, without them.
    pub untold: Vec<String>,
}

impl Given {
    /// The values and files among the words, in their order.
    pub fn inputs(&self) -> Vec<VariableInput> {
        let (mut inputs, mut words) = (Vec::new(), self.words.iter());
        while let Some(word) = words.next() {
            inputs.extend(match word.as_str() {
                "-var" => words.next().cloned().map(VariableInput::Value),
                _ => word.strip_prefix("-var-file=").map(|path| VariableInput::File(path.into())),
            });
        }
        inputs
    }
}

/// What was asked for, for commands that read the spec.
#[derive(Clone)]
pub struct Context {
    /// Where the spec is. Absolute.
    pub dir: PathBuf,
    /// `-var` and `-var-file`, in order: the later wins.
    pub inputs: Vec<VariableInput>,
    /// The environment, for `QUORATE_VAR_name`.
    pub environment: Vec<(String, String)>,
    /// `-cluster`.
    pub cluster: Option<String>,
    /// `-chdir`, as written.
    pub chdir: Option<PathBuf>,
    /// What was given when the plan that is applied was saved.
    pub saved_with: Given,
    pub screen: Screen,
}

impl Context {
    pub fn new(declared: &Declared, parsed: &Parsed, screen: Screen) -> Result<Self, Failure> {
        let dir = std::env::current_dir().map_err(|error| {
            Failure::ruled(CommandRule::FileUsable, format!("the current folder cannot be read: {error}"))
        })?;
        // A command may look at the values several times, and a pipe gives them once.
        let read = |input: &VariableInput| match input {
            VariableInput::File(path) => read_pipe(path).map(|text| VariableInput::Piped(path.clone(), text)),
            VariableInput::Value(_) | VariableInput::Piped(..) => None,
        };
        let inputs = parsed.inputs.iter().map(|input| read(input).unwrap_or_else(|| input.clone())).collect();
        let chdir = parsed.global.chdir.clone();
        Ok(Self {
            dir,
            inputs,
            environment: environment(),
            cluster: declared.cluster.clone(),
            chdir,
            saved_with: Given::default(),
            screen,
        })
    }
}

/// Of this process. A name or value that is not text cannot be a variable's.
pub fn environment() -> Vec<(String, String)> {
    let text = |(name, value): (std::ffi::OsString, std::ffi::OsString)| {
        Some((name.into_string().ok()?, value.into_string().ok()?))
    };
    std::env::vars_os().filter_map(text).collect()
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    Human,
    Json,
}

/// Where a command writes, and what can be shown there.
#[derive(Clone)]
pub struct Screen {
    pub out: Output,
    pub terminal: Terminal,
    pub err: Output,
    pub err_terminal: Terminal,
    pub format: Format,
    /// Whether questions may be asked, as far as the command line says.
    pub input: bool,
    /// `-verbose`.
    pub verbose: bool,
}

impl Screen {
    pub fn of_process(parsed: &Parsed) -> Self {
        Self {
            input: parsed.global.input,
            verbose: parsed.wants_verbose(),
            ..Self::new(parsed.global.no_color, parsed.wants_json())
        }
    }

    /// For a line that cannot be read as a whole: what it says of the screen is as good as ever. It has two dashes.
    pub fn of_line(argv: &[OsString]) -> Self {
        let says = |option: &str| argv.iter().skip(1).take_while(|word| *word != "--").any(|word| *word == option);
        Self::new(says("--no-color"), says("--json"))
    }

    fn new(no_color: bool, json: bool) -> Self {
        let color = no_color.then_some(Color::Off);
        Self {
            out: Output::stdout(),
            terminal: Terminal::of_stdout(color),
            err: Output::stderr(),
            err_terminal: Terminal::of_stderr(color),
            format: if json { Format::Json } else { Format::Human },
            input: true,
            verbose: false,
        }
    }

    pub fn style(&self) -> Style {
        self.terminal.style
    }

    /// Prints a plan as JSON, in full, or as a short diff.
    pub(super) fn show_plan(&self, plan: &Plan) {
        self.out.write(&match self.format {
            Format::Json => json_line(&plan_json(plan)),
            Format::Human if self.verbose => verbose_plan_text(plan, self.style()),
            Format::Human => plan_text(plan, self.style()),
        });
    }

    /// What tells of a run, or of a task without a plan.
    pub fn reporter(&self, plan: Option<(&Plan, crate::view::Again)>) -> Reporter {
        // Log lines between lines that are drawn over would tear both.
        let is_logging = std::env::var_os(super::logging::VARIABLE).is_some_and(|value| !value.is_empty());
        let face = match (self.format, self.terminal.kind) {
            (Format::Json, _) => Face::Json,
            (Format::Human, TerminalKind::Live) if !is_logging => Face::Live,
            (Format::Human, _) => Face::Lines,
        };
        Reporter::new(plan, face, self.style(), self.out.clone(), Clock::system()).verbose(self.verbose)
    }
}
