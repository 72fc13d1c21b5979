//! `quorate backup`: takes and verifies a backup, or lists, verifies and prunes stored ones.

use std::path::{Path, PathBuf};
use std::sync::Mutex;

use crate::backup::{BackupError, Identities, Repository, StoredBackup, open_path};
use crate::cli::fleet::args::FleetOptions;
use crate::cli::fleet::driver::{Driver, RUNS};
use crate::cli::fleet::report::{self, Report};
use crate::cli::prelude::*;
use crate::cli::records::{self, backup_summary};
use crate::cli::signals::Signals;
use crate::execute::event::{Event, UnexpectedLines};
use crate::journal::Ending;
use crate::session::fleet::pool;
use crate::session::fleet::waves::Skip;
use crate::session::{BrokenBackup, CommandRule, Events, Session, SessionError};
use crate::units::Bytes;
use crate::view::fleet::{FleetCommand, Outcome, Row, cluster_heading};
use crate::view::{
    BackupSummary, KeptBackup, PruneReport, Verified, backup_json, backup_list_json, backup_list_text, backups_text,
    json_line, prune_json, prune_text, unexpected_text, verified_json, verified_text,
};

/// Take and verify a backup, or manage existing backups.
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(in crate::cli) struct BackupArgs {
    #[command(subcommand)]
    subcommand: Option<BackupCommand>,
    #[command(flatten)]
    json: Json,
    #[command(flatten)]
    declared: SpecOptions,
    #[command(flatten)]
    fleet: FleetOptions,
}

subcommands! {
    enum BackupCommand {
        List(ListArgs),
        Verify(VerifyArgs),
        Prune(PruneArgs),
    }
}

impl Command for BackupArgs {
    const EXAMPLES: &[Example] = &[
        example("quorate backup", "Take a backup and verify it."),
        example("quorate backup verify all", "Verify all stored backups."),
    ];
    const DOES_WORK: bool = true;

    fn run(&self, invocation: &Invocation) -> Result<Exit, Failure> {
        match &self.subcommand {
            Some(subcommand) => subcommand.run(invocation),
            None => invocation.on_spec(&self.declared, |context| run(self, context)),
        }
    }

    fn candidates(&self, line: &PartialLine) -> Option<Vec<String>> {
        self.subcommand.as_ref()?.candidates(line)
    }

    fn subcommand_examples(path: &str) -> &'static [Example] {
        BackupCommand::examples(path)
    }
}

/// List stored backups.
#[derive(Debug, Args)]
struct ListArgs {
    #[command(flatten)]
    json: Json,
    #[command(flatten)]
    declared: SpecOptions,
}

impl Command for ListArgs {
    const EXAMPLES: &[Example] = &[example("quorate backup list", "List the stored backups, and why each is kept.")];

    fn run(&self, invocation: &Invocation) -> Result<Exit, Failure> {
        invocation.on_spec(&self.declared, list)
    }
}

/// Verify a backup's files against their recorded checksums.
#[derive(Debug, Args)]
struct VerifyArgs {
    /// A backup ID, `all`, a backup directory or s3:// URL, or a file from `etcdctl snapshot save`.
    #[arg(value_name = "ID")]
    id: String,
    /// A file with an age identity that decrypts the backup. Can be repeated.
    #[arg(long, value_name = "FILE")]
    identity: Vec<PathBuf>,
    #[command(flatten)]
    json: Json,
    #[command(flatten)]
    declared: SpecOptions,
}

impl Command for VerifyArgs {
    const EXAMPLES: &[Example] = &[
        example("quorate backup verify all", "Verify all stored backups."),
        example("quorate backup verify 20260131T101500Z-1f0a -json", "Verify one backup, with JSON output."),
        example("quorate backup verify /var/backups/etcd.db", "Verify a file from `etcdctl snapshot save`."),
    ];

    fn run(&self, invocation: &Invocation) -> Result<Exit, Failure> {
        invocation.on_spec(&self.declared, |context| verify(self, context))
    }

    fn candidates(&self, line: &PartialLine) -> Option<Vec<String>> {
        Some(std::iter::once(ALL.to_owned()).chain(line.stored_ids(&self.declared)?.backup_ids()).collect())
    }
}

/// Remove the oldest backups, according to the spec's retention settings.
#[derive(Debug, Args)]
struct PruneArgs {
    /// Show what would be removed, without removing it.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    json: Json,
    #[command(flatten)]
    declared: SpecOptions,
}

impl Command for PruneArgs {
    const EXAMPLES: &[Example] = &[
        example("quorate backup prune -dry-run", "Preview what would be removed."),
        example("quorate backup prune", "Remove the oldest backups."),
    ];

    fn run(&self, invocation: &Invocation) -> Result<Exit, Failure> {
        invocation.on_spec(&self.declared, |context| prune(self, context))
    }
}

/// The ID that makes `verify` check every backup.
const ALL: &str = "all";

fn run(args: &BackupArgs, context: &Context) -> Result<Exit, Failure> {
    if args.fleet.is_fleet(context)? {
        return run_fleet(&args.fleet, context);
    }
    let screen = &context.screen;
    let reporter = screen.reporter(None);
    let session = session::open_locked(context, "backup")?;
    let (result, signal) = runtime()?.block_on(async {
        let signals = Signals::listen()?;
        let result = take(context, &session, &signals, &|event| reporter.event(&event)).await;
        Ok::<_, Failure>((result, signals.requested()))
    })?;
    reporter.close();
    let (backup, unexpected) = match (result, signal) {
        (Ok(taken), _) => taken,
        (Err(failure), None) => return Err(failure),
        (Err(failure), Some(signal)) => {
            again::in_failure(context, failure).show(screen);
            return Ok(Exit::of(&Ending::Interrupted { signal }));
        }
    };
    screen.print(
        || backup_json(&backup),
        |style| unexpected_text(&unexpected, style) + &backups_text(std::slice::from_ref(&backup), style),
    );
    Ok(Exit::Success)
}

/// A backup disrupts no member, so waves and shared hosts do not apply.
fn run_fleet(options: &FleetOptions, context: &Context) -> Result<Exit, Failure> {
    let fleet = options.open(context)?;
    let driver = Driver::of_fleet(context, options, &fleet)?;
    let signals = driver.listen()?;
    let (screen, progress) = (&context.screen, driver.progress(fleet.clusters.len()));
    let reports = pool::each(&fleet.clusters, driver.parallelism(RUNS), |selected| {
        let name = &selected.cluster.name;
        if let Some(signal) = signals.requested() {
            return Report::new(Row::of_skip(name, &Skip::Signal(signal)), String::new()).finished(&progress, screen);
        }
        progress.start(name);
        let (mut session, context) = (fleet.session(selected), driver.context_of(name, &progress));
        let reporter = context.screen.reporter(None);
        let taken = driver.run(async {
            session::lock_for_run(&context, &mut session, "backup")?;
            // The table has what a person needs from the events.
            let events = |event| {
                if screen.format == Format::Json {
                    reporter.event(&event);
                }
            };
            take(&context, &session, &signals, &events).await
        });
        let report = match taken {
            Ok((backup, unexpected)) => {
                let out = match screen.format {
                    Format::Json => json_line(&backup_json(&backup)),
                    Format::Human if unexpected.is_empty() => String::new(),
                    Format::Human => {
                        cluster_heading(name, screen.style()) + &unexpected_text(&unexpected, screen.style())
                    }
                };
                Report::new(Row::of_backup(&backup), out)
            }
            Err(failure) => {
                let mut report = Report::of_failure(name, failure, &context, &session.sensitive);
                if signals.requested().is_some() {
                    report.row.outcome = Outcome::Interrupted;
                }
                report
            }
        };
        report.finished(&progress, screen)
    });
    let rows = report::show(screen, FleetCommand::Backup, reports, None);
    Ok(signals.requested().map_or_else(|| report::exit_of(&rows), |signal| Exit::of(&Ending::Interrupted { signal })))
}

/// Takes a backup under the session's lock. Also returns, and records, the unexpected lines that the members logged.
async fn take(
    context: &Context,
    session: &Session,
    signals: &Signals,
    events: Events<'_>,
) -> Result<(BackupSummary, Vec<UnexpectedLines>), Failure> {
    let unexpected = Mutex::new(Vec::new());
    let watch = |event: Event| {
        if let (Event::UnexpectedLog(log), Ok(mut unexpected)) = (&event, unexpected.lock()) {
            unexpected.push(log.clone());
        }
        events(event);
    };
    let backup = session::take_backup(session, signals.stop(), &watch).await?;
    let unexpected = unexpected.into_inner().unwrap_or_default();
    records::record_command(session.state(), &backup.id, &again::command(context, &["backup"], &session.sensitive));
    records::record_logs(session.state(), &backup.id, &unexpected);
    Ok((backup, unexpected))
}

fn list(context: &Context) -> Result<Exit, Failure> {
    let mut listed = Vec::new();
    let mut broken = Vec::new();
    for cluster_backups in session::open_records(context)?.backups().map_err(failure_of)? {
        listed.extend(cluster_backups.complete.iter().map(|kept| KeptBackup {
            backup: backup_summary(kept),
            needed: cluster_backups.needed.get(&kept.manifest.id).cloned(),
        }));
        broken.extend(cluster_backups.broken);
    }
    broken.sort();
    broken.dedup();
    let screen = &context.screen;
    let broken: Vec<String> = broken.into_iter().map(|one| one.why).collect();
    screen.print(|| backup_list_json(&listed, &broken), |style| backup_list_text(&listed, &broken, style));
    Ok(Exit::Success)
}

fn verify(args: &VerifyArgs, context: &Context) -> Result<Exit, Failure> {
    let is_path = args.id != ALL && (args.id.contains('/') || Path::new(&args.id).exists());
    let verified = if is_path { vec![verify_path(args, context)?] } else { verify_stored_backups(args, context)? };
    context.screen.print(|| verified_json(&verified), |style| verified_text(&verified, style));
    Ok(if verified.iter().all(|one| one.problem.is_none()) { Exit::Success } else { Exit::Error })
}

/// Verifies a snapshot file, a backup directory or a backup's URL. Only the URL needs a spec, for the store's endpoint.
fn verify_path(args: &VerifyArgs, context: &Context) -> Result<Verified, Failure> {
    let path = Path::new(&args.id);
    let clusters = if path.starts_with("s3://") { session::open_records(context)?.clusters } else { Vec::new() };
    let read = match Repository::locate(path, clusters.iter().find_map(|cluster| cluster.s3_service())) {
        Ok(Some(found)) => return Ok(Verified { id: args.id.clone(), ..verify_each(args, &[found])?.remove(0) }),
        Ok(None) => runtime()?.block_on(open_path(path)).map(|opened| opened.kept.manifest.size()),
        Err(error @ BackupError::Store(_)) => return Err(not_verified(error)),
        Err(error) => Err(error),
    };
    let (size, problem) = read.map_or_else(|error| (Bytes(0), Some(error.to_string())), |size| (size, None));
    Ok(Verified { id: args.id.clone(), size, problem, decrypted: None })
}

fn verify_each(args: &VerifyArgs, backups: &[(Repository, StoredBackup)]) -> Result<Vec<Verified>, Failure> {
    let files: Vec<_> = args.identity.iter().map(|path| specs::expand_home(path)).collect();
    let is_encrypted = |kept: &StoredBackup| kept.manifest.encryption.is_some();
    let needs_identity = backups.iter().any(|(_, kept)| is_encrypted(kept));
    let identities =
        if needs_identity { Identities::load(&files).map_err(not_verified)? } else { Identities::default() };
    let runtime = runtime()?;
    let verify = |(repository, kept): &(Repository, StoredBackup)| {
        let problem = match runtime.block_on(repository.verify(kept, &identities)) {
            // An outage says nothing about the backup.
            Err(BackupError::Store(error)) if !error.is_about_object() => return Err(not_verified(error.into())),
            verified => verified.err().map(|error| error.to_string()),
        };
        let decrypted = is_encrypted(kept).then(|| !identities.is_empty() && problem.is_none());
        Ok(Verified { id: kept.manifest.id.clone(), size: kept.manifest.size(), problem, decrypted })
    };
    backups.iter().map(verify).collect()
}

fn not_verified(error: BackupError) -> Failure {
    failure_of(SessionError::Backup(error))
}

fn verify_stored_backups(args: &VerifyArgs, context: &Context) -> Result<Vec<Verified>, Failure> {
    let mut chosen = Vec::new();
    let mut broken = Vec::new();
    let records = session::open_records(context)?;
    for (cluster, cluster_backups) in records.clusters.iter().zip(records.backups().map_err(failure_of)?) {
        let is_selected = |id: &str| args.id == ALL || id == args.id;
        let selected = cluster_backups.complete.into_iter().filter(|kept| is_selected(&kept.manifest.id));
        chosen.extend(selected.map(|kept| (Repository::of(&cluster.backup), kept)));
        broken.extend(cluster_backups.broken.into_iter().filter(|one| is_selected(&one.id)));
    }
    broken.sort();
    broken.dedup();
    if chosen.is_empty() && broken.is_empty() && args.id != ALL {
        return Err(Failure::hinted(
            CommandRule::IdKnown,
            format!("backup {:?} does not exist", args.id),
            "run `quorate backup list` to list the backups, or pass the path of a snapshot file",
        ));
    }
    let mut verified = verify_each(args, &chosen)?;
    // A backup whose manifest cannot be read also fails verification.
    let to_failed =
        |one: BrokenBackup| Verified { id: one.id, size: Bytes(0), problem: Some(one.why), decrypted: None };
    verified.extend(broken.into_iter().map(to_failed));
    Ok(verified)
}

fn prune(args: &PruneArgs, context: &Context) -> Result<Exit, Failure> {
    let mut session = session::open(context)?;
    if !args.dry_run {
        session::lock_for_task(context, &mut session, "backup prune")?;
    }
    let pruning = session.pruning().map_err(failure_of)?;
    if !args.dry_run {
        session.prune().map_err(failure_of)?;
    }
    let kept =
        pruning.keep.iter().map(|(kept, why)| KeptBackup { backup: backup_summary(kept), needed: Some(why.clone()) });
    let report = PruneReport {
        dry_run: args.dry_run,
        removed: pruning.remove.iter().map(backup_summary).collect(),
        kept: kept.collect(),
    };
    context.screen.print(|| prune_json(&report), |style| prune_text(&report, style));
    Ok(Exit::Success)
}
