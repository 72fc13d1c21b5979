//! The command-line interface.
//!
//! Reads the arguments, the environment and the user's answers, calls the other modules, prints the views of their
//! results, and returns an exit code. Each command has one file in `commands/`, and the other files are what commands
//! share. Nothing here observes a cluster or makes decisions about one.

mod again;
mod approve;
mod args;
mod argv;
mod candidates;
mod command;
mod commands;
mod completion;
mod context;
mod definition;
mod etcdctl;
mod exit;
mod failure;
mod fleet;
mod frontend;
mod guard;
mod inventory;
mod records;
mod refresh;
mod screen;
pub mod session;
mod signals;
mod source;
mod specs;
#[cfg(test)]
mod suggestion_tests;
mod typed;
mod usage;
mod values;
mod var_flag;
mod wait_notice;

use std::ffi::OsString;
use std::process::ExitCode;

use args::Parsed;
pub use argv::with_double_dashes;
use command::{Invocation, Subcommands as _};
pub use definition::{definition, examples_of};
pub use exit::{Exit, MEANINGS};
pub use failure::Failure;
use screen::LOG_VARIABLE;
pub use screen::Screen;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::prelude::*;

use crate::session::CommandRule;

/// The program's entry point.
pub fn main() -> ExitCode {
    if let Some(code) = crate::sandbox::confine_if_asked().or_else(crate::session::rehearse::work_if_asked) {
        return code;
    }
    // A core dump would have the keys and the data that are in memory.
    #[cfg(target_os = "linux")]
    let _ = rustix::process::set_dumpable_behavior(rustix::process::DumpableBehavior::NotDumpable);
    let exit = guard::protect(|| run(std::env::args_os().collect()));
    crate::state::remove_scratch();
    exit.into()
}

/// Runs one command line. `argv` starts with the program name.
fn run(argv: Vec<OsString>) -> Exit {
    if let Some(line) = candidates::requested_line(&argv) {
        return candidates::print(line);
    }
    let argv = with_double_dashes(argv);
    if let Err(failure) = var_flag::check(&argv) {
        return failure.show(&Screen::of_line(&argv));
    }
    let (command, parsed) = match definition::parse(&argv) {
        Ok(line) => line,
        Err(error) => return usage::show(&error, &argv),
    };
    let invocation = Invocation { screen: Screen::of_process(&parsed), parsed, definition, examples_of };
    let Invocation { parsed, screen, .. } = &invocation;
    let result = start_logging()
        .and_then(|()| change_directory(parsed))
        .and_then(|()| values::prompt_for_sudo(parsed, screen))
        .and_then(|()| command.run(&invocation));
    let program = again::program(parsed.global.chdir.as_deref());
    let exit = result.unwrap_or_else(|failure| failure.with_options(&program).show(screen));
    let Some(why) = screen.out.failure() else { return exit };
    failure::report_output_error(screen, &why);
    if command.does_work() { exit } else { Exit::Error }
}

/// Applies `-chdir`, as if quorate had been started in that directory.
fn change_directory(parsed: &Parsed) -> Result<(), Failure> {
    let Some(dir) = &parsed.global.chdir else { return Ok(()) };
    std::env::set_current_dir(specs::expand_home(dir)).map_err(|error| {
        Failure::ruled(CommandRule::FileUsable, format!("-chdir={}: cannot change directory: {error}", dir.display()))
    })
}

/// Starts the optional debug logging to standard error.
fn start_logging() -> Result<(), Failure> {
    let Some(wanted) = std::env::var_os(LOG_VARIABLE).filter(|value| !value.is_empty()) else { return Ok(()) };
    let to_failure =
        |reason: String| Failure::Usage(format!("{LOG_VARIABLE}: {reason}; use a level, such as \"debug\""));
    let wanted = wanted.into_string().map_err(|_| to_failure("not valid UTF-8".to_owned()))?;
    let filter = log_directives(&wanted).parse::<Targets>().map_err(|error| to_failure(error.to_string()))?;
    let lines = tracing_subscriber::fmt::layer().with_writer(std::io::stderr);
    tracing_subscriber::registry().with(lines).with(filter).try_init().map_err(|error| to_failure(error.to_string()))
}

/// A bare level applies only to quorate, because libraries would log the data that passes through them.
fn log_directives(wanted: &str) -> String {
    const LEVELS: [&str; 5] = ["error", "warn", "info", "debug", "trace"];
    let lower = wanted.to_ascii_lowercase();
    if LEVELS.contains(&lower.as_str()) { format!("quorate={lower}") } else { wanted.to_owned() }
}
