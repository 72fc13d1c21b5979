//! `quorate backup verify`: checks stored backups, the change log after them, and snapshot files.

use std::path::Path;

use clap::Args;

use crate::backup::{BackupError, Identities, Repository, StoredBackup, Trust, open_path};
use crate::cli::args::CommonOptions;
use crate::cli::command::{Example, PartialLine, SpecCommand, example};
use crate::cli::context::Context;
use crate::cli::exit::Exit;
use crate::cli::failure::{Failure, session_failure};
use crate::cli::fleet::args::ClusterOptions;
use crate::cli::session;
use crate::cli::session::runtime;
use crate::cli::source::TrustOptions;
use crate::erased::Order as _;
use crate::facts::log_damage::DamagedPart;
use crate::facts::origin::Doubts;
use crate::plan::preconditions::origin;
use crate::session::{
    BackupAccess, BrokenBackup, CommandRule, LATEST, Observer, change_log, doubts_about, find_latest,
};
use crate::spec::model::StoreLocation;
use crate::units::{Bytes, Hinted, Timestamp, fix, quorate};
use crate::view::{Verified, verified_json, verified_text, warnings_text};

/// Verify a backup against its checksums, and replay the change log after it.
#[derive(Debug, Args)]
pub(super) struct VerifyArgs {
    /// A backup ID, `latest`, `all`, a backup directory or URL, a file from `etcdctl snapshot save`, or a member/snap/db.
    #[arg(value_name = "ID", required_unless_present_any = ["all", "select"])]
    id: Option<String>,
    #[command(flatten)]
    trust: TrustOptions,
    #[command(flatten)]
    common: CommonOptions,
    #[command(flatten)]
    clusters: ClusterOptions,
}

impl VerifyArgs {
    fn id(&self) -> &str {
        self.id.as_deref().unwrap_or(ALL)
    }
}

impl SpecCommand for VerifyArgs {
    const EXAMPLES: &[Example] = &[
        example("quorate backup verify all", "Verify all stored backups."),
        example("quorate backup verify 20260131T101500Z-1f0a -json", "Verify one backup, with JSON output."),
        example("quorate backup verify /var/backups/etcd.db", "Verify a file from `etcdctl snapshot save`."),
    ];

    fn run(&self, context: &Context) -> Result<Exit, Failure> {
        let verified = match self.id() {
            LATEST => verify_stored_backups(&latest_id(self, context)?, self, context)?,
            path if path != ALL && (path.contains('/') || Path::new(path).exists()) => {
                vec![verify_path(self, context)?]
            }
            id => verify_stored_backups(id, self, context)?,
        };
        context.screen.print(|| verified_json(&verified), |style| verified_text(&verified, style));
        Ok(if verified.iter().all(|one| one.problem.is_none()) { Exit::Success } else { Exit::Error })
    }

    fn candidates(&self, line: &PartialLine) -> Option<Vec<String>> {
        Some(std::iter::once(ALL.to_owned()).chain(line.stored_ids()?.backup_ids()).collect())
    }
}

/// The ID that makes `verify` check every backup.
const ALL: &str = "all";

fn latest_id(args: &VerifyArgs, context: &Context) -> Result<String, Failure> {
    let session = session::open(context)?;
    let access = BackupAccess { allows_unsigned: args.trust.allow_unsigned, ..BackupAccess::default() };
    let observer = Observer::new(&session).with_access(access);
    let latest =
        runtime()?.block_on(find_latest(&observer)).map_err(|error| session_failure(error, &session.cluster))?;
    Ok(latest.backup.manifest.id)
}

/// Verifies a snapshot file, a backup directory or a backup's URL. Only the URL needs a spec, for the store's endpoint.
fn verify_path(args: &VerifyArgs, context: &Context) -> Result<Verified, Failure> {
    let path = Path::new(args.id());
    let clusters = if StoreLocation::is_url(path) { session::open_records(context)?.clusters } else { Vec::new() };
    let read = match Repository::locate(path, clusters.iter().find_map(|cluster| cluster.store_of(path))) {
        Ok(Some((repository, kept))) => {
            let identities = identities(args, [&kept])?;
            let error = unless_outage(runtime()?.block_on(repository.verify(&kept, &identities)))?.err();
            return Ok(Verified { id: args.id().to_owned(), ..backup_result(&kept, error, &identities) });
        }
        Ok(None) => runtime()?.block_on(open_path(path, &std::env::temp_dir(), &|_| ())),
        Err(error @ BackupError::Store(_)) => return Err(error.into()),
        Err(error) => Err(error),
    };
    Ok(match read {
        Ok(opened) => {
            Verified { is_database: opened.is_database(), ..result(args.id(), opened.kept.manifest.size(), None) }
        }
        Err(error) => result(args.id(), Bytes(0), Some(error.to_string())),
    })
}

fn result(id: &str, size: Bytes, problem: Option<String>) -> Verified {
    Verified { id: id.to_owned(), size, problem: problem.map(Into::into), ..Verified::default() }
}

fn identities<'a>(
    args: &VerifyArgs,
    backups: impl IntoIterator<Item = &'a StoredBackup>,
) -> Result<Identities, Failure> {
    if !backups.into_iter().any(|kept| kept.manifest.encryption.is_some()) {
        return Ok(Identities::default());
    }
    Ok(Identities::load(&args.trust.key_files())?)
}

/// An outage says nothing about a backup, so it is an error and no result.
fn unless_outage<T>(result: Result<T, BackupError>) -> Result<Result<T, BackupError>, Failure> {
    match result {
        Err(BackupError::Store(error)) if !error.is_about_object() => Err(BackupError::Store(error).into()),
        other => Ok(other),
    }
}

fn backup_result(kept: &StoredBackup, error: Option<BackupError>, identities: &Identities) -> Verified {
    let needs_other_key = matches!(error, Some(BackupError::WrongIdentity { .. }));
    let problem = error.map(|error| error.to_string());
    let decrypted = kept.manifest.encryption.as_ref().map(|_| !identities.is_empty() && problem.is_none());
    Verified { decrypted, needs_other_key, ..result(&kept.manifest.id, kept.manifest.size(), problem) }
}

fn verify_stored_backups(wanted: &str, args: &VerifyArgs, context: &Context) -> Result<Vec<Verified>, Failure> {
    let mut chosen = Vec::new();
    let mut broken = Vec::new();
    let records = args.clusters.open_records(context)?;
    for (cluster, cluster_backups) in records.clusters.iter().zip(records.backups()?) {
        let is_selected = |id: &str| wanted == ALL || id == wanted;
        let selected = cluster_backups.complete.into_iter().filter(|kept| is_selected(&kept.manifest.id));
        chosen.extend(selected.map(|kept| (cluster, kept)));
        broken.extend(cluster_backups.broken.into_iter().filter(|one| is_selected(&one.id)));
    }
    broken.order();
    broken.dedup();
    if chosen.is_empty() && broken.is_empty() && wanted != ALL {
        return Err(Failure::hinted(
            CommandRule::IdKnown,
            format!("backup {wanted:?} does not exist"),
            fix!("run ", quorate!("backup", "list"), " to list the backups, or pass the path of a snapshot file"),
        ));
    }
    let identities = identities(args, chosen.iter().map(|(_, kept)| kept))?;
    let runtime = runtime()?;
    let mut verified = Vec::new();
    let mut doubts = Doubts::default();
    for backups in chosen.chunk_by(|(one, _), (other, _)| one.name == other.name) {
        let cluster = backups[0].0;
        let repository = Repository::of(&cluster.backup);
        let trust = Trust::of(cluster).allowing_unsigned(args.trust.allow_unsigned);
        let log = records.change_log(cluster).trusting(trust.clone());
        let restorable = log.restorable()?;
        let scratch = records.state.scratch_dir().unwrap_or_else(|_| std::env::temp_dir());
        for (_, kept) in backups {
            let found = doubts_about(kept, &repository, &records.state, &trust)?;
            if let Some(doubt) = trust.refuses(&found) {
                verified.push(result(&kept.manifest.id, kept.manifest.size(), Some(origin::problem(doubt).observed)));
                continue;
            }
            doubts.used.extend(found);
            let checked = unless_outage(runtime.block_on(repository.verify(kept, &identities)))?;
            if checked.as_ref().is_err_and(BackupError::is_damage) {
                // An account that may only read cannot, and the result says so either way.
                let _ = repository.mark_damaged(kept);
            }
            let mut one = backup_result(kept, checked.err(), &identities);
            if one.problem.is_none() {
                let replay = change_log::verify(cluster, &log, &restorable, kept, &identities, &scratch);
                match unless_outage(runtime.block_on(replay))? {
                    Ok(log) => one.log = log,
                    Err(error) => {
                        one.problem = Some(
                            error.problem().context("it is intact, but the change log after it is not").paragraph(),
                        );
                    }
                }
            }
            verified.push(one);
        }
    }
    context.screen.warn(|style| warnings_text(&origin::warnings(&doubts), style));
    // A base that is gone is in no listing of the backups.
    if wanted == ALL {
        for cluster in &records.clusters {
            for damage in records.change_log(cluster).restorable()?.damage(Timestamp::now()) {
                let DamagedPart::Backup { id } = &damage.part else { continue };
                if broken.iter().all(|one| one.id != *id) && verified.iter().all(|one| one.id != *id) {
                    verified.push(result(id, Bytes(0), Some(damage.to_string())));
                }
            }
        }
    }
    // A backup whose manifest cannot be read also fails verification.
    verified.extend(broken.into_iter().map(|BrokenBackup { id, why }| result(&id, Bytes(0), Some(why))));
    Ok(verified)
}
