//! The context of a command: the spec's directory, its variable values, and where to print.

use std::ffi::OsString;
use std::path::PathBuf;

use super::args::{Parsed, SpecOptions};
use super::failure::Failure;
use crate::plan::model::Plan;
use crate::session::CommandRule;
use crate::spec::read_pipe;
use crate::units::ClusterName;
use crate::view::{
    Clock, Color, Output, ProgressFormat, Reporter, Style, Terminal, TerminalKind, json_line, plan_json, plan_text,
    verbose_plan_text,
};

/// An unparsed `-var` or `-var-file` option.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum VariableInput {
    /// `NAME=VALUE`, as written.
    Value(String),
    File(PathBuf),
    /// A variable file that is a pipe, with its content or the read error.
    Piped(PathBuf, Result<Vec<u8>, String>),
}

/// The variable and cluster options of a command line.
#[derive(Debug, Clone, Default)]
pub struct Given {
    /// The `-var`, `-var-file` and `-cluster` arguments.
    pub words: Vec<String>,
    /// The options whose values may be sensitive, without those values.
    pub untold: Vec<String>,
}

impl Given {
    /// Returns the `-var` and `-var-file` options, in order.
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

/// The inputs of a command that reads the spec.
#[derive(Clone)]
pub struct Context {
    /// The absolute path of the spec's directory.
    pub dir: PathBuf,
    /// `-var` and `-var-file` options, in order. Later ones take precedence.
    pub inputs: Vec<VariableInput>,
    /// The environment, for `QUORATE_VAR_name`.
    pub environment: Vec<(String, String)>,
    /// `-cluster`.
    pub cluster: Option<String>,
    /// `-chdir`, as written.
    pub chdir: Option<PathBuf>,
    /// The options with which the plan being applied was saved.
    pub saved_with: Given,
    pub screen: Screen,
}

impl Context {
    pub fn new(declared: &SpecOptions, parsed: &Parsed, screen: Screen) -> Result<Self, Failure> {
        let dir = std::env::current_dir().map_err(|error| {
            Failure::ruled(CommandRule::FileUsable, format!("cannot read the current directory: {error}"))
        })?;
        // A command may read the values several times, but a pipe can be read only once.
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

/// Returns the process environment. Entries that are not UTF-8 cannot be variables, and are skipped.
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

/// A command's output streams and their capabilities.
#[derive(Clone)]
pub struct Screen {
    pub out: Output,
    pub terminal: Terminal,
    pub err: Output,
    pub err_terminal: Terminal,
    pub format: Format,
    /// Whether the command line allows prompts.
    pub input: bool,
    /// `-verbose`.
    pub verbose: bool,
    /// The cluster to name in each line of progress, in a command on many clusters.
    pub(crate) label: Option<ClusterName>,
}

impl Screen {
    pub fn of_process(parsed: &Parsed) -> Self {
        Self {
            input: parsed.global.input,
            verbose: parsed.wants_verbose(),
            ..Self::new(parsed.global.no_color, parsed.wants_json())
        }
    }

    /// Builds a screen from the `--no-color` and `--json` of a command line that cannot be parsed. `argv` must already
    /// have double dashes.
    pub fn of_line(argv: &[OsString]) -> Self {
        let has_option =
            |option: &str| argv.iter().skip(1).take_while(|word| *word != "--").any(|word| *word == option);
        Self::new(has_option("--no-color"), has_option("--json"))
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
            label: None,
        }
    }

    pub fn style(&self) -> Style {
        self.terminal.style
    }

    /// Prints a plan as JSON, in full, or as a short diff.
    pub(super) fn show_plan(&self, plan: &Plan) {
        self.out.write(&self.render_plan(plan));
    }

    pub(super) fn render_plan(&self, plan: &Plan) -> String {
        match self.format {
            Format::Json => json_line(&plan_json(plan)),
            Format::Human if self.verbose => verbose_plan_text(plan, self.style()),
            Format::Human => plan_text(plan, self.style()),
        }
    }

    /// Returns the progress reporter for a run, or for a task without a plan.
    pub fn reporter(&self, plan: Option<(&Plan, crate::view::Again)>) -> Reporter {
        Reporter::new(plan, self.progress_format(), self.style(), self.out.clone(), Clock::system())
            .verbose(self.verbose)
            .labeled(self.label.clone())
    }

    pub(super) fn progress_format(&self) -> ProgressFormat {
        // Log lines would corrupt a display that is redrawn in place.
        let is_logging = std::env::var_os(super::logging::VARIABLE).is_some_and(|value| !value.is_empty());
        match (self.format, self.terminal.kind) {
            (Format::Json, _) => ProgressFormat::Json,
            (Format::Human, TerminalKind::Live) if !is_logging => ProgressFormat::Live,
            (Format::Human, _) => ProgressFormat::Lines,
        }
    }
}
