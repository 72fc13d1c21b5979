//! The command-line arguments.

use std::ffi::OsString;
use std::fmt::Write as _;
use std::net::SocketAddr;
use std::os::unix::ffi::OsStrExt as _;
use std::path::PathBuf;

use clap::parser::ValueSource;
use clap::{ArgMatches, Args, CommandFactory as _, FromArgMatches as _, Parser, Subcommand};

use super::argv::parse_bool_flag;
use super::context::VariableInput;
use super::examples;
use super::exit;
use super::fleet::args::{FleetOptions, SweepOptions};
use crate::import::Target;
use crate::units::{ClusterName, Minor, Span, SpanError, Version};

const ENVIRONMENT: &str = "\
Environment:
  QUORATE_VAR_name  set the variable \"name\"
  QUORATE_LOG       log to standard error at this level, such as debug
  NO_COLOR, CLICOLOR, CLICOLOR_FORCE, TERM=dumb, COLUMNS

Options take one dash or two. Run `quorate COMMAND -h` for help on a command.";

/// Provision and upgrade etcd clusters from a declarative spec, one member at a time.
///
/// Quorate reads the .hcl files in the current directory. Run `plan` to preview the changes and `apply` to make them.
#[derive(Debug, Parser)]
#[command(name = "quorate", version)]
#[command(arg_required_else_help = true)]
struct CommandLine {
    #[command(flatten)]
    global: Global,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Args)]
pub struct Global {
    /// Switch to a different working directory before running the command.
    #[arg(long, global = true, value_name = "DIR")]
    pub chdir: Option<PathBuf>,
    /// Disable colored output.
    #[arg(long, global = true)]
    pub no_color: bool,
    /// Set -input=false to fail instead of prompting for input.
    #[arg(long, global = true, value_name = "BOOL", default_value_t = true, action = clap::ArgAction::Set)]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "true", hide_default_value = true, hide_possible_values = true)]
    pub input: bool,
}

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Show the changes required by the current spec.
    Plan(PlanArgs),
    /// Create or update the cluster, or apply a saved plan.
    Apply(ApplyArgs),
    /// Try the declared change on a throwaway clone of the cluster.
    Rehearse(super::rehearse::RehearseArgs),
    /// Show the current status of the cluster and its members.
    Status(StatusArgs),
    /// Check the cluster for drift from the spec and for health problems.
    Drift(DriftArgs),
    /// Generate a spec from an existing cluster, without changing it.
    Import(ImportArgs),
    /// Roll back to the previous version.
    Rollback(RollbackArgs),
    /// Rebuild a cluster that has lost its quorum from the member with the newest log.
    Recover(super::recover::RecoverArgs),
    /// Restart all members, one at a time.
    Restart(MaintenanceArgs),
    /// Defragment all members, one at a time, and disarm NOSPACE once there is room.
    Defrag(DefragArgs),
    /// Back up a cluster that quorate created, stop it, and move its members aside.
    Destroy(super::destroy::DestroyArgs),
    /// Create a CA, or issue a client certificate.
    Cert(super::cert::CertArgs),
    /// Show a saved plan.
    Show(ShowArgs),
    /// Generate a graph of a plan's steps, rollbacks and point of no return.
    Graph(GraphArgs),
    /// Check whether the spec is valid, without contacting any host.
    Validate(ValidateArgs),
    /// Show the values of the spec's outputs, without contacting any host.
    Output(super::output::OutputArgs),
    /// Reformat spec files in the standard style.
    Fmt(FmtArgs),
    /// Take and verify a backup, or manage existing backups.
    Backup(BackupArgs),
    /// Restore the cluster from a backup, discarding all later writes.
    Restore(RestoreArgs),
    /// List recorded runs, or show the steps of one run.
    Runs(RunsArgs),
    /// Write a self-contained HTML report of a recorded run.
    Report(ReportArgs),
    /// Remove files that quorate no longer needs from the hosts.
    Clean(CleanArgs),
    /// Manage the state.
    State(super::state::StateArgs),
    /// Remove a stale lock left by another machine.
    Unlock(UnlockArgs),
    /// Explain a rule, gate, etcd fact, option or rung.
    Explain(ExplainArgs),
    /// Generate a shell completion script.
    Completion(CompletionArgs),
    /// Show a command's manual page, or write all pages to a directory.
    Man(ManArgs),
    /// Show the current quorate version.
    Version(VersionArgs),
}

/// Options of the commands that read the spec.
#[derive(Debug, Args)]
pub struct SpecOptions {
    /// Set a value for a variable. Can be repeated. The last -var or -var-file takes precedence.
    #[arg(long, value_name = "NAME=VALUE")]
    pub var: Vec<String>,
    /// Load variable values from a file. Can be repeated. The last -var or -var-file takes precedence.
    #[arg(long, value_name = "FILE")]
    pub var_file: Vec<PathBuf>,
    /// Select a cluster, if the spec declares more than one.
    #[arg(long, value_name = "NAME")]
    pub cluster: Option<String>,
}

#[derive(Debug, Args)]
pub struct Json {
    /// Produce machine-readable output, one JSON object per line.
    #[arg(long)]
    pub json: bool,
}

#[derive(Debug, Args)]
pub struct PlanArgs {
    /// Save the plan to a file, for use with `quorate apply FILE`.
    #[arg(long, value_name = "FILE")]
    pub out: Option<PathBuf>,
    /// Return a detailed exit code: 0 for no changes, 2 for changes.
    #[arg(long)]
    pub detailed_exitcode: bool,
    /// Stop at this minor version, such as 3.4, instead of the declared version.
    #[arg(long, value_name = "MINOR", value_parser = parse_minor)]
    pub until: Option<Minor>,
    /// Rebuild this member from the others, in place or at its new address. Can be repeated.
    #[arg(long, value_name = "NAME", conflicts_with = "rollback")]
    pub replace: Vec<crate::units::MemberName>,
    /// Plan a rollback, as `rollback` would perform it.
    #[arg(long)]
    pub rollback: bool,
    #[command(flatten)]
    pub back: RollbackOptions,
    /// Also show gates, timeouts, digests, sources and passed checks.
    #[arg(long)]
    pub verbose: bool,
    #[command(flatten)]
    pub json: Json,
    #[command(flatten)]
    pub declared: SpecOptions,
    #[command(flatten)]
    pub(crate) fleet: FleetOptions,
}

#[derive(Debug, Args)]
pub struct ApplyArgs {
    /// A plan saved by `plan -out`. It is applied without asking for approval.
    #[arg(value_name = "PLANFILE", conflicts_with_all = ["cluster", "all", "select", "shard"])]
    pub plan_file: Option<PathBuf>,
    /// Do not ask for confirmation.
    #[arg(long)]
    pub auto_approve: bool,
    /// Stop at this minor version, such as 3.4, instead of the declared version.
    #[arg(long, value_name = "MINOR", value_parser = parse_minor, conflicts_with = "plan_file")]
    pub until: Option<Minor>,
    /// Rebuild this member from the others, in place or at its new address. Can be repeated.
    #[arg(long, value_name = "NAME", conflicts_with = "plan_file")]
    pub replace: Vec<crate::units::MemberName>,
    /// Show the plan in full, and report every operation of the run.
    #[arg(long)]
    pub verbose: bool,
    #[command(flatten)]
    pub json: Json,
    #[command(flatten)]
    pub declared: SpecOptions,
    #[command(flatten)]
    pub(crate) fleet: FleetOptions,
}

/// Parses the interval between drift checks. The minimum keeps the checks from overloading a host.
fn parse_interval(text: &str) -> Result<Span, String> {
    const MIN_INTERVAL: Span = Span::from_secs(1);
    let interval: Span = text.parse().map_err(|error: SpanError| error.to_string())?;
    if interval < MIN_INTERVAL { Err(format!("must be at least {MIN_INTERVAL}")) } else { Ok(interval) }
}

fn parse_listen_address(text: &str) -> Result<SocketAddr, String> {
    // As in Prometheus exporters, a bare port means all addresses. The IPv6 wildcard also accepts IPv4.
    let address = match text.strip_prefix("localhost:") {
        Some(port) => format!("127.0.0.1:{port}"),
        None if text.starts_with(':') => format!("[::]{text}"),
        None => text.to_owned(),
    };
    address.parse().map_err(|_| "expected an address and a port, such as 127.0.0.1:9799 or :9799".to_owned())
}

/// Accepts `3.4` but not `3.4.23`, because the plan chooses the patch version.
fn parse_minor(text: &str) -> Result<Minor, String> {
    let minor = text.parse::<Minor>().ok().filter(|minor| minor.to_string() == text);
    minor.ok_or_else(|| "expected a minor version, such as 3.4".to_owned())
}

/// Options that select the kind of rollback.
#[derive(Debug, Args)]
pub struct RollbackOptions {
    /// The version to roll back to, if it cannot be determined automatically.
    #[arg(long, value_name = "VERSION")]
    pub to: Option<Version>,
    /// Restore the rollback points of all members. Writes made since they were taken are lost.
    #[arg(long)]
    pub points: bool,
    /// Cancel a -points rollback or a restore that was interrupted before any data was replaced.
    #[arg(long, conflicts_with_all = ["points", "to"])]
    pub cancel: bool,
}

#[derive(Debug, Args)]
pub struct MaintenanceArgs {
    /// Do not ask for confirmation.
    #[arg(long)]
    pub auto_approve: bool,
    /// Show the plan in full, and report every operation of the run.
    #[arg(long)]
    pub verbose: bool,
    #[command(flatten)]
    pub json: Json,
    #[command(flatten)]
    pub declared: SpecOptions,
}

#[derive(Debug, Args)]
pub struct DefragArgs {
    /// First discard all history before the current revision.
    #[arg(long)]
    pub compact: bool,
    #[command(flatten)]
    pub run: MaintenanceArgs,
}

#[derive(Debug, Args)]
pub struct StatusArgs {
    /// Also show each member's host, raft state, disk and process.
    #[arg(long)]
    pub verbose: bool,
    #[command(flatten)]
    pub json: Json,
    #[command(flatten)]
    pub declared: SpecOptions,
    #[command(flatten)]
    pub(crate) fleet: FleetOptions,
}

#[derive(Debug, Args)]
pub struct DriftArgs {
    /// Produce Markdown, with a table of declared and observed values.
    #[arg(long, conflicts_with = "json")]
    pub markdown: bool,
    /// Repeat the check at this interval, such as 15m, until SIGTERM.
    #[arg(long, value_name = "DURATION", value_parser = parse_interval, conflicts_with_all = ["markdown", "junit"])]
    pub every: Option<Span>,
    /// Serve /metrics, /healthz and a status page on this address, such as 127.0.0.1:9799.
    #[arg(long, value_name = "ADDRESS:PORT", value_parser = parse_listen_address, requires = "every")]
    pub listen: Option<SocketAddr>,
    /// Also write a JUnit report to this file, for CI.
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// Also write metrics to this file, for the node exporter's textfile collector, which requires a .prom suffix.
    #[arg(long, value_name = "FILE")]
    pub prometheus: Option<PathBuf>,
    #[command(flatten)]
    pub json: Json,
    #[command(flatten)]
    pub declared: SpecOptions,
    #[command(flatten)]
    pub(crate) fleet: FleetOptions,
    #[command(flatten)]
    pub(crate) shards: SweepOptions,
}

#[derive(Debug, Args)]
pub struct ImportArgs {
    /// SSH destinations as NAME=USER@ADDRESS:PORT (only ADDRESS is required), or endpoints as http://ADDRESS:2379. One
    /// host is enough if the others are reachable at the addresses in their peer URLs.
    #[arg(value_name = "HOST")]
    pub hosts: Vec<Target>,
    /// Take the hosts and their SSH settings from an Ansible inventory, in INI or YAML.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["hosts", "local"])]
    pub inventory: Option<PathBuf>,
    /// The inventory's group that contains the members.
    #[arg(long, value_name = "NAME", default_value = "etcd", requires = "inventory", conflicts_with_all = ["hosts", "local"])]
    pub group: String,
    /// The file to write, or `-` for standard output. Creates missing directories, and never overwrites a file.
    #[arg(long, value_name = "FILE", default_value = "cluster.hcl")]
    pub out: PathBuf,
    /// The name of the cluster in the generated spec.
    #[arg(long, value_name = "NAME", default_value = "etcd")]
    pub name: ClusterName,
    /// The systemd unit of the members. If it does not exist, the unit that runs etcd is detected.
    #[arg(long, value_name = "UNIT", default_value = "etcd.service")]
    pub unit: String,
    /// The SSH user for hosts that do not specify one.
    #[arg(long, value_name = "USER", conflicts_with = "local")]
    pub user: Option<String>,
    /// Run commands on the hosts with `sudo -n`.
    #[arg(long, conflicts_with = "local")]
    pub sudo: bool,
    /// The SSH configuration file to use instead of ~/.ssh/config.
    #[arg(long, value_name = "FILE", conflicts_with = "local")]
    pub ssh_config: Option<PathBuf>,
    /// The SSH private key to use.
    #[arg(long, value_name = "FILE", conflicts_with = "local")]
    pub identity: Option<PathBuf>,
    /// Import from this machine, without SSH.
    #[arg(long, conflicts_with = "hosts")]
    pub local: bool,
    /// The directory in which quorate runs the members as plain processes. Refers to this machine if no host is given.
    /// On remote hosts it is detected automatically.
    #[arg(long, value_name = "DIR", conflicts_with = "unit")]
    pub process: Option<PathBuf>,
    /// An etcd user with the root role, if authentication is enabled. The password is read from
    /// QUORATE_VAR_etcd_password.
    #[arg(long, value_name = "NAME")]
    pub etcd_user: Option<String>,
    /// The path of a client certificate on the hosts, if the members' own certificates cannot be used as one.
    #[arg(long, value_name = "PATH", requires = "client_key")]
    pub client_cert: Option<String>,
    /// The path of the client certificate's key on the hosts.
    #[arg(long, value_name = "PATH", requires = "client_cert")]
    pub client_key: Option<String>,
    /// The CA that signed the members' certificates, if it differs from their `trusted-ca-file`.
    #[arg(long, value_name = "PATH")]
    pub client_ca: Option<String>,
    /// The release URL to write into the spec, with ${version} and ${arch} placeholders.
    #[arg(long, value_name = "URL")]
    pub release: Option<String>,
    #[command(flatten)]
    pub json: Json,
}

/// Far below etcd's 63 bits, and exact in every JSON reader.
const MAX_REVISION_BUMP: u64 = 1_000_000_000_000_000;

#[derive(Debug, Args)]
pub struct RestoreArgs {
    /// A backup ID, a backup directory or s3:// URL, or a file from `etcdctl snapshot save`.
    #[arg(value_name = "BACKUP")]
    pub backup: String,
    /// A file with an age identity that decrypts the backup. Can be repeated.
    #[arg(long, value_name = "FILE")]
    pub identity: Vec<PathBuf>,
    /// Raise the revision by N and mark earlier revisions compacted, so that watchers reload. Recommended for Kubernetes.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=MAX_REVISION_BUMP))]
    pub bump_revision: Option<u64>,
    /// Start from scratch, ignoring an earlier restore or rollback. Its data is also moved aside.
    #[arg(long = "from-scratch", alias = "anew")]
    pub anew: bool,
    /// Do not ask for confirmation.
    #[arg(long)]
    pub auto_approve: bool,
    /// Show the plan in full, and report every operation of the run.
    #[arg(long)]
    pub verbose: bool,
    #[command(flatten)]
    pub json: Json,
    #[command(flatten)]
    pub declared: SpecOptions,
}

#[derive(Debug, Args)]
pub struct RollbackArgs {
    #[command(flatten)]
    pub back: RollbackOptions,
    /// Do not ask for confirmation.
    #[arg(long)]
    pub auto_approve: bool,
    /// Show the plan in full, and report every operation of the run.
    #[arg(long)]
    pub verbose: bool,
    #[command(flatten)]
    pub json: Json,
    #[command(flatten)]
    pub declared: SpecOptions,
}

#[derive(Debug, Args)]
pub struct ShowArgs {
    /// A plan saved by `plan -out`.
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// Produce GitHub Markdown, for a pull request.
    #[arg(long, conflicts_with = "json")]
    pub markdown: bool,
    /// Also show gates, timeouts, digests, sources and passed checks.
    #[arg(long)]
    pub verbose: bool,
    #[command(flatten)]
    pub json: Json,
}

#[derive(Debug, Args)]
pub struct GraphArgs {
    /// A plan saved by `plan -out`. By default, a new plan is created.
    #[arg(value_name = "FILE", conflicts_with_all = ["cluster", "var", "var_file"])]
    pub file: Option<PathBuf>,
    /// Produce Graphviz DOT instead of Mermaid.
    #[arg(long)]
    pub dot: bool,
    #[command(flatten)]
    pub declared: SpecOptions,
}

#[derive(Debug, Args)]
pub struct ValidateArgs {
    #[command(flatten)]
    pub json: Json,
    #[command(flatten)]
    pub declared: SpecOptions,
}

#[derive(Debug, Args)]
pub struct FmtArgs {
    /// Check formatting without writing files. Exits with 3 if a file is not formatted.
    #[arg(long)]
    pub check: bool,
    /// Display diffs of formatting changes.
    #[arg(long)]
    pub diff: bool,
    /// Also process files in subdirectories.
    #[arg(long)]
    pub recursive: bool,
    /// Set -write=false to leave files unchanged. Unlike -check, this exits with 0.
    #[arg(long, value_name = "BOOL", default_value_t = true, action = clap::ArgAction::Set)]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "true", hide_default_value = true, hide_possible_values = true)]
    pub write: bool,
    /// Set -list=false to omit the names of files whose formatting differs.
    #[arg(long, value_name = "BOOL", default_value_t = true, action = clap::ArgAction::Set)]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "true", hide_default_value = true, hide_possible_values = true)]
    pub list: bool,
    /// Files or directories to format, or `-` for standard input. Defaults to the current directory.
    #[arg(value_name = "FILE")]
    pub paths: Vec<PathBuf>,
}

#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct BackupArgs {
    #[command(subcommand)]
    pub what: Option<BackupCommand>,
    #[command(flatten)]
    pub json: Json,
    #[command(flatten)]
    pub declared: SpecOptions,
    #[command(flatten)]
    pub(crate) fleet: FleetOptions,
}

#[derive(Debug, Subcommand)]
pub enum BackupCommand {
    /// List stored backups.
    List(RecordsArgs),
    /// Verify a backup's files against their recorded checksums.
    Verify(BackupVerifyArgs),
    /// Remove the oldest backups, according to the spec's retention settings.
    Prune(BackupPruneArgs),
}

/// Options of the commands that list stored records.
#[derive(Debug, Args)]
pub struct RecordsArgs {
    #[command(flatten)]
    pub json: Json,
    #[command(flatten)]
    pub declared: SpecOptions,
}

#[derive(Debug, Args)]
pub struct BackupVerifyArgs {
    /// A backup ID, `all`, a backup directory or s3:// URL, or a file from `etcdctl snapshot save`.
    #[arg(value_name = "ID")]
    pub id: String,
    /// A file with an age identity that decrypts the backup. Can be repeated.
    #[arg(long, value_name = "FILE")]
    pub identity: Vec<PathBuf>,
    #[command(flatten)]
    pub json: Json,
    #[command(flatten)]
    pub declared: SpecOptions,
}

#[derive(Debug, Args)]
pub struct BackupPruneArgs {
    /// Show what would be removed, without removing it.
    #[arg(long)]
    pub dry_run: bool,
    #[command(flatten)]
    pub json: Json,
    #[command(flatten)]
    pub declared: SpecOptions,
}

#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct RunsArgs {
    #[command(subcommand)]
    pub what: Option<RunsCommand>,
    #[command(flatten)]
    pub json: Json,
    #[command(flatten)]
    pub declared: SpecOptions,
}

#[derive(Debug, Subcommand)]
pub enum RunsCommand {
    /// Show the steps of one run.
    Show(RunsShowArgs),
}

#[derive(Debug, Args)]
pub struct RunsShowArgs {
    /// The run ID. Defaults to the latest run.
    #[arg(value_name = "ID")]
    pub id: Option<String>,
    #[command(flatten)]
    pub json: Json,
    #[command(flatten)]
    pub declared: SpecOptions,
}

#[derive(Debug, Args)]
pub struct ReportArgs {
    /// The run ID. Defaults to the latest run.
    #[arg(value_name = "ID")]
    pub id: Option<String>,
    /// The file to write, or `-` for standard output. Defaults to report.html in the run's directory.
    #[arg(long, value_name = "FILE")]
    pub out: Option<PathBuf>,
    #[command(flatten)]
    pub json: Json,
    #[command(flatten)]
    pub declared: SpecOptions,
}

#[derive(Debug, Args)]
pub struct CleanArgs {
    /// Also remove the files needed to roll back the last upgrade.
    #[arg(long)]
    pub all: bool,
    /// Show what would be removed, without removing it.
    #[arg(long)]
    pub dry_run: bool,
    /// Do not ask for confirmation.
    #[arg(long)]
    pub auto_approve: bool,
    #[command(flatten)]
    pub json: Json,
    #[command(flatten)]
    pub declared: SpecOptions,
}

#[derive(Debug, Args)]
pub struct UnlockArgs {
    /// Do not ask for confirmation.
    #[arg(long)]
    pub force: bool,
    #[command(flatten)]
    pub json: Json,
    #[command(flatten)]
    pub declared: SpecOptions,
}

#[derive(Debug, Args)]
pub struct ExplainArgs {
    /// The name to explain, such as one-leader, leftover-v2-entries-3.6, a rung (3.5-3.6) or an etcd option (enable-v2,
    /// --enable-v2, ETCD_ENABLE_V2). By default, lists all names.
    #[arg(value_name = "NAME", allow_hyphen_values = true)]
    pub name: Option<String>,
    /// A directory of custom knowledge, like `modules` in a spec. Defaults to that of the spec in the current
    /// directory.
    #[arg(long, value_name = "DIR")]
    pub modules: Option<PathBuf>,
    #[command(flatten)]
    pub json: Json,
}

#[derive(Debug, Args)]
pub struct CompletionArgs {
    /// The shell to generate completions for.
    #[arg(value_name = "bash|zsh|fish")]
    pub shell: Shell,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Shell {
    Bash,
    Zsh,
    Fish,
}

#[derive(Debug, Args)]
pub struct ManArgs {
    /// The command, such as plan or backup list. Defaults to the page for quorate itself.
    #[arg(value_name = "COMMAND", num_args = 0..=2, conflicts_with = "out")]
    pub command: Vec<String>,
    /// Write the pages of all commands to this directory, creating it if needed.
    #[arg(long, value_name = "DIR")]
    pub out: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub struct VersionArgs {
    #[command(flatten)]
    pub json: Json,
}

/// A parsed command line.
pub struct Parsed {
    pub global: Global,
    pub command: Command,
    /// `-var` and `-var-file` options, in command-line order.
    pub inputs: Vec<VariableInput>,
}

impl Parsed {
    pub fn wants_verbose(&self) -> bool {
        match &self.command {
            Command::Recover(args) => args.run.verbose,
            Command::Restart(run) | Command::Defrag(DefragArgs { run, .. }) => run.verbose,
            Command::Destroy(args) => args.run.verbose,
            Command::Rehearse(args) => args.verbose,
            Command::Plan(PlanArgs { verbose, .. })
            | Command::Apply(ApplyArgs { verbose, .. })
            | Command::Show(ShowArgs { verbose, .. })
            | Command::Rollback(RollbackArgs { verbose, .. })
            | Command::Restore(RestoreArgs { verbose, .. })
            | Command::Status(StatusArgs { verbose, .. }) => *verbose,
            _ => false,
        }
    }

    pub fn wants_json(&self) -> bool {
        match &self.command {
            Command::Recover(args) => args.run.json.json,
            Command::Restart(run) | Command::Defrag(DefragArgs { run, .. }) => run.json.json,
            Command::Destroy(args) => args.run.json.json,
            Command::Plan(args) => args.json.json,
            Command::Rehearse(args) => args.json.json,
            Command::Apply(args) => args.json.json,
            Command::Rollback(args) => args.json.json,
            Command::Restore(args) => args.json.json,
            Command::Status(args) => args.json.json,
            Command::Drift(args) => args.json.json,
            Command::Import(args) => args.json.json,
            Command::Show(args) => args.json.json,
            Command::Validate(args) => args.json.json,
            Command::Output(args) => args.json.json,
            Command::Backup(args) => match &args.what {
                None => args.json.json,
                Some(BackupCommand::List(args)) => args.json.json,
                Some(BackupCommand::Verify(args)) => args.json.json,
                Some(BackupCommand::Prune(args)) => args.json.json,
            },
            Command::Runs(args) => match &args.what {
                None => args.json.json,
                Some(RunsCommand::Show(args)) => args.json.json,
            },
            Command::Report(args) => args.json.json,
            Command::Clean(args) => args.json.json,
            Command::State(super::state::StateArgs { what: super::state::StateCommand::Migrate(args) }) => {
                args.json.json
            }
            Command::Unlock(args) => args.json.json,
            Command::Explain(args) => args.json.json,
            Command::Version(args) => args.json.json,
            Command::Cert(_) | Command::Fmt(_) | Command::Graph(_) | Command::Completion(_) | Command::Man(_) => false,
        }
    }
}

/// Returns the clap definition, with examples at the end of each command's help.
#[must_use]
pub fn command() -> clap::Command {
    with_examples(CommandLine::command(), "")
}

fn with_examples(command: clap::Command, path: &str) -> clap::Command {
    let inner: Vec<String> = command.get_subcommands().map(|inner| inner.get_name().to_owned()).collect();
    let examples = examples::text(examples::of(path));
    let mut command = match path {
        // A user who runs plain `quorate` wants the list of commands, so keep the rest short.
        "" => command
            .after_help(format!("{examples}\n\nRun `quorate help` for exit codes and environment variables."))
            .after_long_help(format!("{}\n{ENVIRONMENT}\n\n{examples}", exit_codes())),
        _ => command.after_help(examples),
    };
    for name in inner {
        let path = format!("{path} {name}").trim_start().to_owned();
        command = command.mut_subcommand(name, |inner| with_examples(inner, &path));
    }
    command
}

fn exit_codes() -> String {
    let mut text = "Exit codes:\n".to_owned();
    for row in exit::MEANINGS {
        let codes: Vec<String> = row.codes.iter().map(ToString::to_string).collect();
        let _ = writeln!(text, "  {}\n      {}", codes.join(", "), row.meaning);
    }
    text
}

/// Boolean flags that default to true.
const ON_BY_DEFAULT: [&str; 3] = ["input", "write", "list"];

/// Normalizes Terraform-style boolean flags: `-auto-approve=true` becomes the plain flag, and `-auto-approve=false` is
/// dropped.
fn normalize_bool_flags(argv: &[OsString], command: &clap::Command) -> Vec<OsString> {
    let rest = argv.iter().position(|arg| arg == "--").unwrap_or(argv.len());
    let plain = argv[..rest].iter().filter_map(|arg| {
        let Some((name, is_on)) = parse_bool_flag(arg.as_bytes()) else { return Some(arg.clone()) };
        match action_of(name, command) {
            Some(clap::ArgAction::SetTrue) => is_on.then(|| format!("--{name}").into()),
            Some(clap::ArgAction::Set) if ON_BY_DEFAULT.contains(&name) => Some(format!("--{name}={is_on}").into()),
            _ => Some(arg.clone()),
        }
    });
    plain.chain(argv[rest..].iter().cloned()).collect()
}

/// Finds the action of the named option in a command or its subcommands.
fn action_of<'c>(name: &str, command: &'c clap::Command) -> Option<&'c clap::ArgAction> {
    let is_named =
        |arg: &&clap::Arg| arg.get_long() == Some(name) || arg.get_all_aliases().is_some_and(|all| all.contains(&name));
    let own = command.get_arguments().find(is_named).map(clap::Arg::get_action);
    own.or_else(|| command.get_subcommands().find_map(|inner| action_of(name, inner)))
}

pub fn parse(argv: &[OsString]) -> Result<Parsed, clap::Error> {
    let command = command();
    let argv = normalize_bool_flags(argv, &command);
    let matches = command.try_get_matches_from(argv)?;
    let line = CommandLine::from_arg_matches(&matches)?;
    let mut innermost = &matches;
    while let Some((_, inner)) = innermost.subcommand() {
        innermost = inner;
    }
    let inputs = inputs_in_order(innermost);
    Ok(Parsed { global: line.global, command: line.command, inputs })
}

/// Later values take precedence, so the order across both options matters.
fn inputs_in_order(matches: &ArgMatches) -> Vec<VariableInput> {
    let mut inputs: Vec<(usize, VariableInput)> = Vec::new();
    collect(matches, "var", &mut inputs, |text: &String| VariableInput::Value(text.clone()));
    collect(matches, "var_file", &mut inputs, |path: &PathBuf| VariableInput::File(path.clone()));
    inputs.sort_by_key(|(place, _)| *place);
    inputs.into_iter().map(|(_, input)| input).collect()
}

fn collect<T: Clone + Send + Sync + 'static>(
    matches: &ArgMatches,
    id: &str,
    inputs: &mut Vec<(usize, VariableInput)>,
    make: impl Fn(&T) -> VariableInput,
) {
    // Commands without variables do not have these options.
    if !matches!(matches.try_contains_id(id), Ok(true)) || matches.value_source(id) != Some(ValueSource::CommandLine) {
        return;
    }
    let values = matches.get_many::<T>(id).into_iter().flatten();
    inputs.extend(matches.indices_of(id).into_iter().flatten().zip(values.map(make)));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::argv::with_double_dashes;

    fn parsed(line: &str) -> Result<Parsed, clap::Error> {
        parse(&with_double_dashes(line.split(' ').map(OsString::from).collect()))
    }

    fn error(line: &str) -> String {
        match parsed(line) {
            Ok(_) => panic!("{line}: accepted"),
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn the_definition_is_valid() {
        command().debug_assert();
    }

    #[test]
    fn variables_keep_their_order() {
        let line = parsed("quorate plan -var a=1 -var-file f.hclvars --var=b=2 -var-file=g -var c=").unwrap();
        let value = |text: &str| VariableInput::Value(text.to_owned());
        let file = |path: &str| VariableInput::File(path.into());
        assert_eq!(line.inputs, [value("a=1"), file("f.hclvars"), value("b=2"), file("g"), value("c=")]);
    }

    #[test]
    fn global_options_work_before_and_after_the_command() {
        for line in ["quorate -chdir=prod -no-color plan", "quorate plan -no-color -chdir prod"] {
            let parsed = parsed(line).unwrap();
            assert_eq!(parsed.global.chdir, Some("prod".into()));
            assert!(parsed.global.no_color);
        }
    }

    #[test]
    fn prompts_can_be_disabled() {
        assert!(parsed("quorate apply").unwrap().global.input);
        assert!(parsed("quorate plan -input").unwrap().global.input);
        assert!(!parsed("quorate plan -input=false").unwrap().global.input);
        assert!(!parsed("quorate plan -input=0").unwrap().global.input);
        assert!(error("quorate plan -input=no").contains("no"));
    }

    #[test]
    fn boolean_flags_accept_a_value() {
        assert!(parsed("quorate plan -json=true").unwrap().wants_json());
        assert!(!parsed("quorate plan -json=False").unwrap().wants_json());
        assert!(error("quorate plan -json=yes").contains("json"));
        assert!(error("quorate plan -jsn=true").contains("--json"));
    }

    #[test]
    fn a_misspelled_name_gets_a_suggestion() {
        assert!(error("quorate aply").contains("apply"));
        assert!(error("quorate plan -detailed-exit-code").contains("--detailed-exitcode"));
        assert!(error("quorate apply -auto-aprove").contains("--auto-approve"));
    }

    #[test]
    fn a_saved_plan_conflicts_with_cluster() {
        assert!(error("quorate apply plan.q -cluster=prod").contains("cannot be used with"));
        assert!(parsed("quorate apply plan.q -auto-approve").is_ok());
    }

    #[test]
    fn subcommands_accept_variables() {
        let line = parsed("quorate backup prune -dry-run -var a=1 -json").unwrap();
        assert_eq!(line.inputs, [VariableInput::Value("a=1".to_owned())]);
        assert!(line.wants_json());
        assert!(parsed("quorate runs show 20260101T000000Z-a -var-file x").unwrap().inputs.len() == 1);
        assert!(error("quorate backup verify").contains("<ID>"));
        assert!(error("quorate backup -json list").contains("cannot be used with"));
    }

    #[test]
    fn every_command_and_argument_has_help() {
        let top = CommandLine::command();
        let inner = top.get_subcommands().flat_map(clap::Command::get_subcommands);
        for command in top.get_subcommands().chain(inner) {
            assert!(command.get_about().is_some(), "{}", command.get_name());
            for arg in command.get_arguments() {
                assert!(arg.get_help().is_some(), "{} {}", command.get_name(), arg.get_id());
            }
        }
    }
}
