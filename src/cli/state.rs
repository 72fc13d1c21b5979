//! `quorate state migrate`: copies a local state to the store that the spec names.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use super::args::{Json, SpecOptions};
use super::context::{Context, Format};
use super::exit::Exit;
use super::failure::Failure;
use super::session::{self, failure_of};
use super::specs::expand_home;
use crate::session::CommandRule;
use crate::view::{json_line, migrated_json, migrated_text};

#[derive(Debug, Args)]
pub struct StateArgs {
    #[command(subcommand)]
    pub what: StateCommand,
}

#[derive(Debug, Subcommand)]
pub enum StateCommand {
    /// Copy the local runs, baselines and backups to the spec's S3 state.
    Migrate(MigrateArgs),
}

#[derive(Debug, Args)]
pub struct MigrateArgs {
    /// The local state directory. Defaults to `path` in the state block, or .quorate.
    #[arg(long, value_name = "DIR")]
    pub source: Option<PathBuf>,
    #[command(flatten)]
    pub json: Json,
    #[command(flatten)]
    pub declared: SpecOptions,
}

pub fn migrate(args: &MigrateArgs, context: &Context) -> Result<Exit, Failure> {
    let records = session::open_records(context)?;
    let refuse = |message: String, todo: &str| {
        Err(Failure::Ruled { rule: CommandRule::StateUsable, message, todo: vec![todo.to_owned()] })
    };
    if !records.state.is_shared() {
        let todo =
            "add `state \"s3\" { bucket = \"NAME\" }` to the spec's quorate block, then run `quorate state migrate`";
        return refuse("the spec names no store to copy the state to".to_owned(), todo);
    }
    let from = args.source.as_ref().map_or_else(|| records.state.dir().to_owned(), |dir| expand_home(dir));
    if !["runs", "backups", "lock", "seen-files.json"].iter().any(|name| from.join(name).exists()) {
        return refuse(format!("there is no local state in {}", from.display()), "name its directory with -source=DIR");
    }
    let migrated = super::runtime()?.block_on(records.migrate(&from)).map_err(failure_of)?;
    let (to, screen) = (records.state.location(), &context.screen);
    screen.out.write(&match screen.format {
        Format::Json => json_line(&migrated_json(&from, &to, &migrated)),
        Format::Human => migrated_text(&from, &to, &migrated, screen.style()),
    });
    Ok(Exit::Success)
}
