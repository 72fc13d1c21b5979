//! `quorate backup`: takes and verifies a backup, or lists and prunes stored ones.

mod export;
mod log;
mod service;
mod take;
mod verify;

use clap::Args;
use export::ExportArgs;
use log::LogArgs;
use service::ServiceOptions;
use take::take;
use verify::VerifyArgs;

use crate::cli::args::{CommonOptions, LockingOptions};
use crate::cli::command::{Command, Example, Invocation, PartialLine, SpecCommand, Subcommands, example, subcommands};
use crate::cli::context::Context;
use crate::cli::exit::Exit;
use crate::cli::failure::{Failure, session_failure};
use crate::cli::fleet::args::{ClusterOptions, FleetOptions};
use crate::cli::fleet::driver::{Driver, RUNS};
use crate::cli::fleet::report::{self, Report};
use crate::cli::records::backup_summary;
use crate::cli::screen::Format;
use crate::cli::session::runtime;
use crate::cli::signals::Signals;
use crate::cli::{again, session};
use crate::erased::Order as _;
use crate::session::change_log::LogListing;
use crate::session::fleet::pool;
use crate::session::fleet::waves::Skip;
use crate::session::{BackupAccess, BackupFor, BackupStore, LockFor, Observer};
use crate::units::Timestamp;
use crate::view::fleet::{ClusterOutcome, FleetCommand, Row, cluster_heading};
use crate::view::output::Output;
use crate::view::records::backup_list::{
    KeptBackup, backup_list_text, backups_and_logs_json, verbose_backup_list_text,
};
use crate::view::records::change_log::log_listing_text;
use crate::view::{PruneReport, backups_text, json_line, prune_text, unexpected_text};

/// Take and verify a backup, or manage existing backups.
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(in crate::cli) struct BackupArgs {
    #[command(subcommand)]
    subcommand: Option<BackupCommand>,
    #[command(flatten)]
    service: ServiceOptions,
    #[command(flatten)]
    common: LockingOptions,
    #[command(flatten)]
    fleet: FleetOptions,
}

subcommands! {
    enum BackupCommand {
        List(ListArgs),
        Log(LogArgs),
        Verify(VerifyArgs),
        Export(ExportArgs),
        Prune(PruneArgs),
    }
}

impl Command for BackupArgs {
    const EXAMPLES: &[Example] = &[
        example("quorate backup", "Take a backup and verify it."),
        example("quorate backup -every=1h -all", "Back up all clusters every hour, until SIGTERM."),
        example("quorate backup -follow -listen=127.0.0.1:9798", "Record every change, and serve /metrics."),
        example("quorate backup verify all", "Verify all stored backups."),
    ];
    const DOES_WORK: bool = true;

    fn run(&self, invocation: &Invocation) -> Result<Exit, Failure> {
        match &self.subcommand {
            Some(subcommand) => subcommand.run(invocation),
            None => invocation.on_spec(|context| run(self, context)),
        }
    }

    fn candidates(&self, line: &PartialLine) -> Option<Vec<String>> {
        self.subcommand.as_ref()?.candidates(line)
    }

    fn subcommand_examples(path: &str) -> &'static [Example] {
        BackupCommand::examples(path)
    }
}

/// List stored backups, and the ranges that the change log can restore.
#[derive(Debug, Args)]
struct ListArgs {
    /// Also show each backup's source, revision, path and checks.
    #[arg(long)]
    verbose: bool,
    #[command(flatten)]
    common: CommonOptions,
    #[command(flatten)]
    clusters: ClusterOptions,
}

impl SpecCommand for ListArgs {
    const IS_OFFLINE: bool = true;
    const EXAMPLES: &[Example] = &[example("quorate backup list", "List the stored backups, and why each is kept.")];

    fn run(&self, context: &Context) -> Result<Exit, Failure> {
        let mut listed = Vec::new();
        let mut broken = Vec::new();
        let mut records = self.clusters.open_records(context)?;
        let mut logs = LogListing::default();
        if !self.clusters.narrows(context) {
            records.include_undeclared()?;
        }
        for (cluster, cluster_backups) in records.clusters.iter().zip(records.backups()?) {
            logs.add(cluster, &records.change_log(cluster))?;
            listed.extend(cluster_backups.complete.iter().map(|kept| KeptBackup {
                backup: backup_summary(kept),
                needed: cluster_backups.needed.get(&kept.manifest.id).cloned(),
            }));
            broken.extend(cluster_backups.broken);
        }
        broken.order();
        broken.dedup();
        let screen = &context.screen;
        let broken: Vec<String> = broken.into_iter().map(|one| one.why).collect();
        screen.print(
            || backups_and_logs_json(&listed, &broken, &logs),
            |style| {
                let backups = match self.verbose {
                    true => verbose_backup_list_text(&listed, &broken, style),
                    false => backup_list_text(&listed, &broken, Timestamp::now(), style),
                };
                backups + &log_listing_text(&logs, style)
            },
        );
        Ok(Exit::Success)
    }
}

/// Remove the oldest backups, according to the spec's retention settings.
#[derive(Debug, Args)]
struct PruneArgs {
    /// Show what would be removed, without removing it.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    common: LockingOptions,
}

impl SpecCommand for PruneArgs {
    const EXAMPLES: &[Example] = &[
        example("quorate backup prune -dry-run", "Preview what would be removed."),
        example("quorate backup prune", "Remove the oldest backups."),
    ];

    fn run(&self, context: &Context) -> Result<Exit, Failure> {
        let mut session = session::open(context)?;
        let runtime = runtime()?;
        runtime
            .block_on(Observer::new(&session).settle_backup_scope())
            .map_err(|error| session_failure(error, &session.cluster))?;
        if !self.dry_run {
            session::lock(context, &mut session, "backup prune", LockFor::Task)?;
        }
        let store = BackupStore::new(&session, BackupAccess::default());
        if !self.dry_run {
            runtime.block_on(store.change_log().prune(Timestamp::now()))?;
        }
        let mut pruning = store.pruning()?;
        if !self.dry_run {
            runtime.block_on(store.prune())?;
            let left = store.pruning()?.remove;
            let retained = pruning.remove.extract_if(.., |backup| left.iter().any(|it| it.path == backup.path));
            pruning.keep.extend(retained.map(|backup| (backup, "the store does not allow removing it yet".to_owned())));
        }
        let kept = pruning
            .keep
            .iter()
            .map(|(kept, why)| KeptBackup { backup: backup_summary(kept), needed: Some(why.clone()) });
        let report = PruneReport {
            dry_run: self.dry_run,
            removed: pruning.remove.iter().map(backup_summary).collect(),
            kept: kept.collect(),
        };
        context.screen.show(&Output::BackupPrune { prune: &report }, |style| prune_text(&report, style));
        Ok(Exit::Success)
    }
}

fn run(args: &BackupArgs, context: &Context) -> Result<Exit, Failure> {
    if args.service.is_set() {
        return service::run(&args.service, &args.fleet, context);
    }
    if args.fleet.is_fleet(context)? {
        return run_fleet(&args.fleet, context);
    }
    let screen = &context.screen;
    let reporter = screen.reporter(None);
    let session = session::open_locked(context, "backup")?;
    let (result, signal) = runtime()?.block_on(async {
        let signals = Signals::listen()?;
        let result = take(context, &session, BackupFor::Person, &signals, &|event| reporter.event(&event)).await;
        Ok::<_, Failure>((result, signals.requested()))
    })?;
    reporter.close();
    let (backup, unexpected) = match (result, signal) {
        (Ok(taken), _) => taken,
        (Err(failure), None) => return Err(failure),
        (Err(failure), Some(signal)) => {
            again::in_failure(context, failure).show(screen);
            return Ok(Exit::interrupted(&signal));
        }
    };
    screen.show(&Output::Backup { backup: &backup }, |style| {
        unexpected_text(&unexpected, style) + &backups_text(std::slice::from_ref(&backup), style)
    });
    Ok(if backup.disagreement.is_some() { Exit::Found } else { Exit::Success })
}

/// A backup disrupts no member, so waves and shared hosts do not apply.
fn run_fleet(options: &FleetOptions, context: &Context) -> Result<Exit, Failure> {
    let fleet = options.open(context)?;
    let driver = Driver::of_fleet(context, options, &fleet)?;
    let signals = driver.listen()?;
    let screen = &context.screen;
    let progress = driver.progress(fleet.clusters.len());
    let reports = pool::each(&fleet.clusters, driver.parallelism(RUNS), |selected| {
        let name = &selected.cluster.name;
        if let Some(signal) = signals.requested() {
            return Report::new(Row::of_skip(name, &Skip::Signal(signal)), String::new()).finished(&progress, screen);
        }
        progress.start(name);
        let mut session = fleet.session(selected);
        let context = driver.context_of(name, &progress);
        let reporter = context.screen.reporter(None);
        session.lock_wait.stop = Some(signals.stop());
        let taken = driver.run(async {
            session::lock(&context, &mut session, "backup", LockFor::Run)?;
            // The table has what a person needs from the events.
            let events = |event| {
                if screen.format == Format::Json {
                    reporter.event(&event);
                }
            };
            take(&context, &session, BackupFor::Person, &signals, &events).await
        });
        let report = match taken {
            Ok((backup, unexpected)) => {
                let out = match screen.format {
                    Format::Json => json_line(&Output::Backup { backup: &backup }.to_value()),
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
                    report.row.outcome = ClusterOutcome::Interrupted;
                }
                report
            }
        };
        report.finished(&progress, screen)
    });
    let rows = report::show(screen, FleetCommand::Backup, reports, None);
    Ok(signals.requested().map_or_else(|| report::exit_of(&rows), |signal| Exit::interrupted(&signal)))
}
