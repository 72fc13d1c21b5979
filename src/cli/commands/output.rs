//! `quorate output`: prints the values of the spec's `output` blocks, without contacting any host.

use clap::Args;

use crate::cli::args::CommonOptions;
use crate::cli::command::{Command, Example, Invocation, example};
use crate::cli::exit::Exit;
use crate::cli::failure::Failure;
use crate::cli::screen::Format;
use crate::cli::{session, specs, values};
use crate::spec::{self, did_you_mean, quoted};
use crate::units::escape::{escape_json, escape_lines};
use crate::units::some_of;
use crate::view::{TerminalKind, json_line, outputs};

/// Show the values of the spec's outputs, without contacting any host.
#[derive(Debug, Args)]
pub(in crate::cli) struct OutputArgs {
    /// The output to print, even if it is sensitive. Without a name, all are printed, with sensitive values hidden.
    #[arg(value_name = "NAME")]
    name: Option<String>,
    /// Print a string, number or bool without quotes or a newline, for use in scripts.
    #[arg(long, requires = "name", conflicts_with = "json")]
    raw: bool,
    #[command(flatten)]
    common: CommonOptions,
}

impl Command for OutputArgs {
    const EXAMPLES: &[Example] = &[
        example("quorate output", "Show all outputs."),
        example("quorate output -raw endpoints", "Print one string, for a script."),
        example("quorate output -json endpoints", "Print one value as JSON."),
    ];

    fn run(&self, invocation: &Invocation) -> Result<Exit, Failure> {
        let context = &values::prompt_for_offline(invocation.context()?)?;
        let all =
            spec::outputs(&context.dir, &specs::offline_inputs(context)?).map_err(|found| Failure::of_spec(found.0))?;
        session::check_name(context)?;
        let screen = &context.screen;
        let Some(name) = &self.name else {
            match screen.format {
                Format::Json => screen.out.write(&json_line(&outputs::all_json(&all))),
                Format::Human if all.is_empty() => screen.err.write(outputs::NONE),
                Format::Human => screen.out.write(&outputs::all_text(&all)),
            }
            return Ok(Exit::Success);
        };
        let Some(output) = all.get(name) else {
            let names = || all.keys().map(String::as_str);
            let hint = match did_you_mean(name, names()) {
                Some(near) => format!("did you mean {near}?"),
                None if all.is_empty() => "it has no output blocks".to_owned(),
                None => format!("it has {}", some_of(names())),
            };
            return Err(Failure::Usage(format!("the spec has no output {}; {hint}", quoted(name))));
        };
        screen.out.write(&match (&output.text, screen.format) {
            (_, Format::Json) => escape_json(&output.json) + "\n",
            _ if !self.raw => outputs::value_text(output) + "\n",
            (Some(text), _) if matches!(screen.terminal.kind, TerminalKind::Live) => escape_lines(text),
            // A file or a script needs the exact bytes.
            (Some(text), _) => text.clone(),
            (None, _) => {
                let message = format!("-raw prints only a string, number or bool; use -json for the output {name}");
                return Err(Failure::Usage(message));
            }
        });
        Ok(Exit::Success)
    }
}
