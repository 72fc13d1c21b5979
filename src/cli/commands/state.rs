//! `quorate state`: lists, accepts, renames and removes the state's clusters, and copies a local state to a store.

use std::path::PathBuf;

use clap::Args;

use crate::cli::args::{CommonOptions, LockingOptions};
use crate::cli::command::{Command, Example, Invocation, SpecCommand, Subcommands, example, subcommands};
use crate::cli::context::Context;
use crate::cli::exit::Exit;
use crate::cli::failure::{Failure, session_failure};
use crate::cli::session::runtime;
use crate::cli::{session, specs};
use crate::session::identity::AcceptError;
use crate::session::state_clusters::{ClusterError, MovedRecords, Patience};
use crate::session::{CommandRule, LockFor, LockWait, Observer, Records, Session};
use crate::units::{ClusterId, ClusterName, Fix, fix, quorate};
use crate::view::output::Output;
use crate::view::records::clusters;

/// Manage the state.
#[derive(Debug, Args)]
pub(in crate::cli) struct StateArgs {
    #[command(subcommand)]
    subcommand: StateCommand,
}

subcommands! {
    enum StateCommand {
        List(ListArgs),
        Accept(AcceptArgs),
        Mv(MoveArgs),
        Rm(RemoveArgs),
        Migrate(MigrateArgs),
    }
}

impl Command for StateArgs {
    const EXAMPLES: &[Example] = &[
        example("quorate state list", "List the clusters of the state and the spec."),
        example("quorate state migrate", "Copy the local state to the spec's shared state."),
    ];

    fn run(&self, invocation: &Invocation) -> Result<Exit, Failure> {
        self.subcommand.run(invocation)
    }

    fn subcommand_examples(path: &str) -> &'static [Example] {
        StateCommand::examples(path)
    }
}

/// List the clusters of the state and the spec.
#[derive(Debug, Args)]
struct ListArgs {
    #[command(flatten)]
    common: CommonOptions,
}

impl SpecCommand for ListArgs {
    const IS_OFFLINE: bool = true;
    const EXAMPLES: &[Example] = &[example("quorate state list", "List the clusters, with their IDs and runs.")];

    fn run(&self, context: &Context) -> Result<Exit, Failure> {
        let listed = session::open_records(context)?.list_clusters()?;
        let result = Output::StateList { count: listed.len(), clusters: &listed };
        context.screen.show(&result, |style| clusters::list_text(&listed, style));
        Ok(Exit::Success)
    }
}

/// Accept the cluster at the declared addresses as the declared one, after a rebuild, a fork or a loss of data.
#[derive(Debug, Args)]
struct AcceptArgs {
    /// The ID of the cluster to accept, as `status` shows it.
    #[arg(value_name = "CLUSTER_ID")]
    cluster_id: ClusterId,
    #[command(flatten)]
    common: LockingOptions,
}

impl SpecCommand for AcceptArgs {
    const EXAMPLES: &[Example] = &[example(
        "quorate state accept cdf818194e3a8c32",
        "Accept the rebuilt cluster, with the data that it has now.",
    )];
    const DOES_WORK: bool = true;

    fn run(&self, context: &Context) -> Result<Exit, Failure> {
        runtime()?.block_on(async {
            let mut session = session::open(context)?;
            session::lock(context, &mut session, "state accept", LockFor::Task)?;
            let observer = Observer::new(&session);
            let accepted =
                session::observe(context, &observer, async |events| observer.accept(self.cluster_id, events).await);
            let accepted = &accepted.await.map_err(|error| accept_failure(error, &session))?;
            context.screen.show(&Output::StateAccept { accepted }, |style| clusters::accepted_text(accepted, style));
            Ok(Exit::Success)
        })
    }
}

fn accept_failure(error: AcceptError, session: &Session) -> Failure {
    let (rule, hint) = match error {
        AcceptError::Session(error) => return session_failure(error, &session.cluster),
        AcceptError::NoCluster | AcceptError::OtherId { .. } => {
            (CommandRule::ClusterChosen, fix!("run ", quorate!("status"), " to see what is at the declared addresses"))
        }
        AcceptError::Pinned { own, .. } => (
            CommandRule::ClusterChosen,
            fix!("if this spec is meant for that cluster, set identity = \"{own}\" in the cluster block first"),
        ),
        AcceptError::NotSaved => (CommandRule::StateUsable, fix!("make the state writable, and try again")),
    };
    Failure::hinted(rule, error.to_string(), &hint)
}

/// Move the runs, backups and baseline of a cluster that was renamed in the spec.
#[derive(Debug, Args)]
struct MoveArgs {
    /// The name that the state has.
    #[arg(value_name = "OLD")]
    old: ClusterName,
    /// The name that the spec has.
    #[arg(value_name = "NEW")]
    new: ClusterName,
    #[command(flatten)]
    common: LockingOptions,
}

impl SpecCommand for MoveArgs {
    const EXAMPLES: &[Example] = &[example("quorate state mv etcd prod", "Follow the renaming of etcd to prod.")];
    const DOES_WORK: bool = true;

    fn run(&self, context: &Context) -> Result<Exit, Failure> {
        change(context, |records, patience| records.rename_cluster(&self.old, &self.new, patience))
    }
}

/// Forget a cluster that the spec no longer declares. Its members and backups are left alone.
#[derive(Debug, Args)]
struct RemoveArgs {
    /// The name that the state has.
    #[arg(value_name = "NAME")]
    name: ClusterName,
    #[command(flatten)]
    common: LockingOptions,
}

impl SpecCommand for RemoveArgs {
    const EXAMPLES: &[Example] = &[example("quorate state rm staging", "Forget the cluster staging.")];
    const DOES_WORK: bool = true;

    fn run(&self, context: &Context) -> Result<Exit, Failure> {
        change(context, |records, patience| records.remove_cluster(&self.name, patience))
    }
}

fn change(
    context: &Context,
    change: impl FnOnce(&Records, Patience<'_>) -> Result<MovedRecords, ClusterError>,
) -> Result<Exit, Failure> {
    // The arguments name the clusters, and a suggested command may carry -cluster along.
    let records = session::open_records(&Context { cluster: None, ..context.clone() })?;
    let wait = LockWait { timeout: context.lock_timeout, stop: None };
    let moved = change(&records, (&wait, &|locked| session::report_wait(context, locked))).map_err(failure)?;
    context.screen.show(&Output::StateChange { change: &moved }, |style| clusters::moved_text(&moved, style));
    Ok(Exit::Success)
}

fn failure(error: ClusterError) -> Failure {
    let hint = match error {
        ClusterError::Session(error) => return error.into(),
        ClusterError::Unknown(_) | ClusterError::TwoClusters { .. } => {
            fix!("run ", quorate!("state", "list"), " to see the clusters and their IDs")
        }
        ClusterError::Declared(_) | ClusterError::NotDeclared(_) => {
            fix!("rename or remove the cluster's block in the spec first, and run ", quorate!("plan", "-all"))
        }
    };
    Failure::hinted(CommandRule::ClusterChosen, error.to_string(), hint)
}

/// Copy the local runs, baselines and backups to the spec's shared state.
#[derive(Debug, Args)]
struct MigrateArgs {
    /// The local state directory. Defaults to `path` in the state block, or .quorate.
    #[arg(long, value_name = "DIR")]
    source: Option<PathBuf>,
    #[command(flatten)]
    common: CommonOptions,
}

impl SpecCommand for MigrateArgs {
    const EXAMPLES: &[Example] =
        &[example("quorate state migrate -source=/srv/old/.quorate", "Copy the state in another directory.")];

    fn run(&self, context: &Context) -> Result<Exit, Failure> {
        let records = session::open_records(context)?;
        let refuse = |message: String, todo: Fix| Err(Failure::hinted(CommandRule::StateUsable, message, todo));
        if !records.state.is_shared() {
            let todo = fix!(
                "add a `state \"s3\"` or `state \"azurerm\"` block to the spec's quorate block, then run ",
                quorate!("state", "migrate")
            );
            return refuse("the spec names no store to copy the state to".to_owned(), todo);
        }
        let from = self.source.as_ref().map_or_else(|| records.state.dir().to_owned(), |dir| specs::expand_home(dir));
        if !["runs", "backups", "lock", "seen-files.json"].iter().any(|name| from.join(name).exists()) {
            return refuse(
                format!("there is no local state in {}", from.display()),
                fix!("name its directory with -source=DIR"),
            );
        }
        let clusters = &runtime()?.block_on(records.migrate(&from))?;
        let to = records.state.location();
        let result = Output::StateMigrate { from: from.display().to_string(), to: to.display().to_string(), clusters };
        context.screen.show(&result, |style| clusters::migrated_text(&from, &to, clusters, style));
        Ok(Exit::Success)
    }
}
