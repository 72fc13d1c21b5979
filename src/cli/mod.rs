//! The command-line interface.
//!
//! Reads the arguments, the environment and the user's answers, calls the other modules, prints the views of their
//! results, and returns an exit code. Each command has one file. Nothing here observes a cluster or makes decisions
//! about one.

mod again;
mod apply;
mod approve;
mod args;
mod argv;
mod backup;
mod cert;
mod clean;
mod completion;
mod context;
mod destroy;
mod drift;
mod examples;
mod exit;
mod explain;
mod failure;
mod fleet;
mod fmt;
mod graph;
mod guard;
mod import;
mod import_inventory;
mod logging;
mod maintenance;
mod man;
mod output;
mod plan;
mod recover;
mod rehearse;
mod report;
mod restore;
mod rollback;
mod runs;
pub mod session;
mod show;
mod specs;
mod state;
mod status;
mod typed;
mod unlock;
mod usage;
mod validate;
mod values;
mod var_flag;
mod version;

use std::ffi::OsString;
use std::process::ExitCode;

pub use args::command as definition;
pub use argv::with_double_dashes;
pub use context::{Context, Format, Screen, VariableInput};
pub use examples::{Example, of as examples_of};
pub use exit::{Exit, MEANINGS, Meaning};
pub use failure::Failure;

use args::{Command, Parsed};

use crate::plan::maintenance::Job;
use crate::session::CommandRule;

/// The program's entry point.
pub fn main() -> ExitCode {
    if let Some(code) = crate::session::rehearse::work_if_asked() {
        return code;
    }
    guard::protect(|| run(std::env::args_os().collect())).into()
}

/// Runs one command line. `argv` starts with the program name.
fn run(argv: Vec<OsString>) -> Exit {
    if let Some(line) = completion::requested_line(&argv) {
        return completion::print_candidates(line);
    }
    let argv = argv::with_double_dashes(argv);
    if let Err(failure) = var_flag::check(&argv) {
        return failure.show(&Screen::of_line(&argv));
    }
    let parsed = match args::parse(&argv) {
        Ok(parsed) => parsed,
        Err(error) => return usage::show(&error, &argv),
    };
    let screen = Screen::of_process(&parsed);
    let does_work = matches!(
        parsed.command,
        Command::Restart(_)
            | Command::Defrag(_)
            | Command::Destroy(_)
            | Command::Apply(_)
            | Command::Backup(_)
            | Command::Rollback(_)
            | Command::Recover(_)
            | Command::Restore(_)
    );
    let chdir = parsed.global.chdir.clone();
    let result = logging::start().and_then(|()| change_directory(&parsed)).and_then(|()| dispatch(parsed, &screen));
    let exit = result.unwrap_or_else(|failure| failure.with_options(&again::program(chdir.as_deref())).show(&screen));
    check_output_written(&screen, exit, does_work)
}

/// Fails the command if its output could not be written. A command that works on a cluster keeps its exit code, because
/// the work was done either way.
fn check_output_written(screen: &Screen, exit: Exit, does_work: bool) -> Exit {
    let Some(why) = screen.out.failure() else { return exit };
    report_output_error(screen, &why);
    if does_work { exit } else { Exit::Error }
}

fn report_output_error(screen: &Screen, why: &str) {
    let rule = CommandRule::FileUsable;
    let message = format!("cannot write to standard output: {why}");
    let text = crate::view::ruled_error_text(&message, &[rule.advice()], rule.name(), screen.err_terminal.style);
    screen.err.write(&text);
}

/// Applies `-chdir`, as if quorate had been started in that directory.
fn change_directory(parsed: &Parsed) -> Result<(), Failure> {
    let Some(dir) = &parsed.global.chdir else { return Ok(()) };
    std::env::set_current_dir(specs::expand_home(dir)).map_err(|error| {
        Failure::ruled(CommandRule::FileUsable, format!("-chdir={}: cannot change directory: {error}", dir.display()))
    })
}

fn dispatch(parsed: Parsed, screen: &Screen) -> Result<Exit, Failure> {
    let context = |declared: &args::SpecOptions| Context::new(declared, &parsed, screen.clone());
    let with_values = |declared: &args::SpecOptions| values::prompt_for_unset(context(declared)?);
    let for_runs = |declared: &args::SpecOptions| values::prompt_for_unset_unless_state_exists(context(declared)?);
    match &parsed.command {
        Command::Recover(args) => run_on_spec(with_values(&args.run.declared)?, |context| recover::run(args, context)),
        Command::Restart(args) => {
            run_on_spec(with_values(&args.declared)?, |context| maintenance::run(Job::Restart, args, context))
        }
        Command::Defrag(args::DefragArgs { compact, run }) => {
            let job = Job::Defrag { compact: *compact };
            run_on_spec(with_values(&run.declared)?, |context| maintenance::run(job, run, context))
        }
        Command::Destroy(args) => run_on_spec(with_values(&args.run.declared)?, |context| destroy::run(args, context)),
        Command::Rehearse(args) => run_on_spec(with_values(&args.declared)?, |context| rehearse::run(args, context)),
        Command::Plan(args) => run_on_spec(with_values(&args.declared)?, |context| plan::run(args, context)),
        // A saved plan contains its variable values.
        Command::Apply(args) if args.plan_file.is_some() => apply::run(args, &context(&args.declared)?),
        Command::Apply(args) => run_on_spec(with_values(&args.declared)?, |context| apply::run(args, context)),
        Command::Status(args) => run_on_spec(with_values(&args.declared)?, |context| status::run(args, context)),
        Command::Drift(args) => run_on_spec(with_values(&args.declared)?, |context| drift::run(args, context)),
        Command::Import(args) => import::run(args, parsed.global.chdir.as_deref(), screen, &context::environment()),
        Command::Restore(args) => run_on_spec(with_values(&args.declared)?, |context| restore::run(args, context)),
        Command::Rollback(args) => run_on_spec(with_values(&args.declared)?, |context| rollback::run(args, context)),
        Command::Show(args) => show::run(args, screen),
        Command::Graph(args) if args.file.is_some() => graph::run(args, &context(&args.declared)?),
        Command::Graph(args) => run_on_spec(with_values(&args.declared)?, |context| graph::run(args, context)),
        Command::Validate(args) => validate::run(&context(&args.declared)?),
        Command::Output(args) => output::run(args, &with_values(&args.declared)?),
        Command::Cert(args) => match &args.what {
            cert::CertCommand::Init(args) => cert::init(args, screen),
            cert::CertCommand::Client(args) => {
                run_on_spec(with_values(&args.declared)?, |context| cert::client(args, context))
            }
        },
        Command::Fmt(args) => fmt::run(args, screen),
        Command::Backup(args) => match &args.what {
            None => run_on_spec(with_values(&args.declared)?, |context| backup::run(args, context)),
            Some(args::BackupCommand::List(args)) => run_on_spec(with_values(&args.declared)?, backup::list),
            Some(args::BackupCommand::Verify(args)) => {
                run_on_spec(with_values(&args.declared)?, |context| backup::verify(args, context))
            }
            Some(args::BackupCommand::Prune(args)) => {
                run_on_spec(with_values(&args.declared)?, |context| backup::prune(args, context))
            }
        },
        Command::Runs(args) => match &args.what {
            None => run_on_spec(for_runs(&args.declared)?, runs::list),
            Some(args::RunsCommand::Show(args)) => {
                run_on_spec(for_runs(&args.declared)?, |context| runs::show(args, context))
            }
        },
        Command::Report(args) => run_on_spec(for_runs(&args.declared)?, |context| report::run(args, context)),
        Command::Clean(args) => run_on_spec(with_values(&args.declared)?, |context| clean::run(args, context)),
        Command::State(state::StateArgs { what: state::StateCommand::Migrate(args) }) => {
            run_on_spec(with_values(&args.declared)?, |context| state::migrate(args, context))
        }
        Command::Unlock(args) => run_on_spec(with_values(&args.declared)?, |context| unlock::run(args, context)),
        Command::Explain(args) => explain::run(args, screen),
        Command::Completion(args) => Ok(completion::run(args, screen)),
        Command::Man(args) => man::run(args, screen),
        Command::Version(_) => Ok(version::run(screen)),
    }
}

/// Runs a command on a spec, and adds this command's options to the commands that a failure suggests.
fn run_on_spec(context: Context, command: impl FnOnce(&Context) -> Result<Exit, Failure>) -> Result<Exit, Failure> {
    command(&context).map_err(|failure| again::in_failure(&context, failure))
}

/// Builds the async runtime for commands that contact hosts. With two workers, one can compute digests while the other
/// keeps connections alive. More would only cost memory.
fn runtime() -> Result<tokio::runtime::Runtime, Failure> {
    /// Limits the threads for file I/O, each of which has its own stack.
    const MAX_BLOCKING_THREADS: usize = 8;
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .max_blocking_threads(MAX_BLOCKING_THREADS)
        .enable_all()
        .build()
        .map_err(|error| Failure::ruled(CommandRule::MachineFit, format!("cannot start threads: {error}")))
}
