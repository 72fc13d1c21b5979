//! `quorate state migrate`: copies a local state to the store that the spec names.

use std::path::PathBuf;

use crate::cli::prelude::*;
use crate::session::CommandRule;
use crate::view::{migrated_json, migrated_text};

/// Manage the state.
#[derive(Debug, Args)]
pub(in crate::cli) struct StateArgs {
    #[command(subcommand)]
    subcommand: StateCommand,
}

subcommands! {
    enum StateCommand {
        Migrate(MigrateArgs),
    }
}

impl Command for StateArgs {
    const EXAMPLES: &[Example] = &[example("quorate state migrate", "Copy the local state to the spec's S3 state.")];

    fn run(&self, invocation: &Invocation) -> Result<Exit, Failure> {
        self.subcommand.run(invocation)
    }

    fn subcommand_examples(path: &str) -> &'static [Example] {
        StateCommand::examples(path)
    }
}

/// Copy the local runs, baselines and backups to the spec's S3 state.
#[derive(Debug, Args)]
struct MigrateArgs {
    /// The local state directory. Defaults to `path` in the state block, or .quorate.
    #[arg(long, value_name = "DIR")]
    source: Option<PathBuf>,
    #[command(flatten)]
    json: Json,
    #[command(flatten)]
    declared: SpecOptions,
}

impl Command for MigrateArgs {
    const EXAMPLES: &[Example] =
        &[example("quorate state migrate -source=/srv/old/.quorate", "Copy the state in another directory.")];

    fn run(&self, invocation: &Invocation) -> Result<Exit, Failure> {
        invocation.on_spec(&self.declared, |context| migrate(self, context))
    }
}

fn migrate(args: &MigrateArgs, context: &Context) -> Result<Exit, Failure> {
    let records = session::open_records(context)?;
    let refuse = |message: String, todo: &str| Err(Failure::hinted(CommandRule::StateUsable, message, todo));
    if !records.state.is_shared() {
        let todo =
            "add `state \"s3\" { bucket = \"NAME\" }` to the spec's quorate block, then run `quorate state migrate`";
        return refuse("the spec names no store to copy the state to".to_owned(), todo);
    }
    let from = args.source.as_ref().map_or_else(|| records.state.dir().to_owned(), |dir| specs::expand_home(dir));
    if !["runs", "backups", "lock", "seen-files.json"].iter().any(|name| from.join(name).exists()) {
        return refuse(format!("there is no local state in {}", from.display()), "name its directory with -source=DIR");
    }
    let migrated = runtime()?.block_on(records.migrate(&from)).map_err(failure_of)?;
    let (to, screen) = (records.state.location(), &context.screen);
    screen.print(|| migrated_json(&from, &to, &migrated), |style| migrated_text(&from, &to, &migrated, style));
    Ok(Exit::Success)
}
