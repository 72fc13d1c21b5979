//! `quorate backup`: takes and verifies a backup, or lists, verifies and prunes stored ones.

use std::path::Path;
use std::sync::Mutex;

use super::args::{BackupArgs, BackupPruneArgs, BackupVerifyArgs};
use super::context::{Context, Format};
use super::exit::Exit;
use super::failure::Failure;
use super::session::{self, Signals, failure_of};
use super::{again, report};
use crate::backup::{BackupError, Identities, Repository, StoredBackup, open_path};
use crate::execute::event::{Event, UnexpectedLines};
use crate::journal::Ending;
use crate::session::{BrokenBackup, CommandRule, Events, Session, SessionError};
use crate::units::Bytes;
use crate::view::{
    BackupSummary, KeptBackup, PruneReport, Verified, backup_json, backup_list_json, backup_list_text, backups_text,
    json_line, prune_json, prune_text, unexpected_text, verified_json, verified_text,
};

/// The ID that makes `verify` check every backup.
pub(super) const ALL: &str = "all";

pub fn run(args: &BackupArgs, context: &Context) -> Result<Exit, Failure> {
    if args.fleet.is_fleet(context)? {
        return super::fleet::backup::run(&args.fleet, context);
    }
    let screen = &context.screen;
    let reporter = screen.reporter(None);
    let mut session = session::open(context)?;
    session::lock_for_run(context, &mut session, "backup")?;
    let (result, signal) = super::runtime()?.block_on(async {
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
    screen.out.write(&match screen.format {
        Format::Json => json_line(&backup_json(&backup)),
        Format::Human => {
            let logs = unexpected_text(&unexpected, screen.style());
            format!("{logs}{}", backups_text(std::slice::from_ref(&backup), screen.style()))
        }
    });
    Ok(Exit::Success)
}

/// Takes a backup under the session's lock. Also returns, and records, the unexpected lines that the members logged.
pub(super) async fn take(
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
    report::record_command(session.state(), &backup.id, &again::command(context, &["backup"], &session.sensitive));
    report::record_logs(session.state(), &backup.id, &unexpected);
    Ok((backup, unexpected))
}

pub fn list(context: &Context) -> Result<Exit, Failure> {
    let mut listed = Vec::new();
    let mut broken = Vec::new();
    for cluster_backups in session::open_records(context)?.backups().map_err(failure_of)? {
        listed.extend(cluster_backups.complete.iter().map(|kept| KeptBackup {
            backup: summary(kept),
            needed: cluster_backups.needed.get(&kept.manifest.id).cloned(),
        }));
        broken.extend(cluster_backups.broken);
    }
    broken.sort();
    broken.dedup();
    let screen = &context.screen;
    let broken: Vec<String> = broken.into_iter().map(|one| one.why).collect();
    screen.out.write(&match screen.format {
        Format::Json => json_line(&backup_list_json(&listed, &broken)),
        Format::Human => backup_list_text(&listed, &broken, screen.style()),
    });
    Ok(Exit::Success)
}

pub fn verify(args: &BackupVerifyArgs, context: &Context) -> Result<Exit, Failure> {
    let is_path = args.id != ALL && (args.id.contains('/') || Path::new(&args.id).exists());
    let verified = if is_path { vec![verify_path(args, context)?] } else { verify_stored_backups(args, context)? };
    let screen = &context.screen;
    screen.out.write(&match screen.format {
        Format::Json => json_line(&verified_json(&verified)),
        Format::Human => verified_text(&verified, screen.style()),
    });
    Ok(if verified.iter().all(|one| one.problem.is_none()) { Exit::Success } else { Exit::Error })
}

/// Verifies a snapshot file, a backup directory or a backup's URL. Only the URL needs a spec, for the store's endpoint.
fn verify_path(args: &BackupVerifyArgs, context: &Context) -> Result<Verified, Failure> {
    let path = Path::new(&args.id);
    let clusters = if path.starts_with("s3://") { session::open_records(context)?.clusters } else { Vec::new() };
    let read = match Repository::locate(path, clusters.iter().find_map(|cluster| cluster.s3_service())) {
        Ok(Some(found)) => return Ok(Verified { id: args.id.clone(), ..verify_each(args, &[found])?.remove(0) }),
        Ok(None) => super::runtime()?.block_on(open_path(path)).map(|opened| opened.kept.manifest.size()),
        Err(error @ BackupError::Store(_)) => return Err(not_verified(error)),
        Err(error) => Err(error),
    };
    let (size, problem) = read.map_or_else(|error| (Bytes(0), Some(error.to_string())), |size| (size, None));
    Ok(Verified { id: args.id.clone(), size, problem, decrypted: None })
}

fn verify_each(args: &BackupVerifyArgs, backups: &[(Repository, StoredBackup)]) -> Result<Vec<Verified>, Failure> {
    let files: Vec<_> = args.identity.iter().map(|path| super::specs::expand_home(path)).collect();
    let is_encrypted = |kept: &StoredBackup| kept.manifest.encryption.is_some();
    let needs_identity = backups.iter().any(|(_, kept)| is_encrypted(kept));
    let identities =
        if needs_identity { Identities::load(&files).map_err(not_verified)? } else { Identities::default() };
    let runtime = super::runtime()?;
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

fn verify_stored_backups(args: &BackupVerifyArgs, context: &Context) -> Result<Vec<Verified>, Failure> {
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
        return Err(Failure::Ruled {
            rule: CommandRule::IdKnown,
            message: format!("backup {:?} does not exist", args.id),
            todo: vec!["run `quorate backup list` to list the backups, or pass the path of a snapshot file".to_owned()],
        });
    }
    let mut verified = verify_each(args, &chosen)?;
    // A backup whose manifest cannot be read also fails verification.
    let to_failed =
        |one: BrokenBackup| Verified { id: one.id, size: Bytes(0), problem: Some(one.why), decrypted: None };
    verified.extend(broken.into_iter().map(to_failed));
    Ok(verified)
}

pub fn prune(args: &BackupPruneArgs, context: &Context) -> Result<Exit, Failure> {
    let mut session = session::open(context)?;
    if !args.dry_run {
        session::lock_for_task(context, &mut session, "backup prune")?;
    }
    let pruning = session.pruning().map_err(failure_of)?;
    if !args.dry_run {
        session.prune().map_err(failure_of)?;
    }
    let kept = pruning.keep.iter().map(|(kept, why)| KeptBackup { backup: summary(kept), needed: Some(why.clone()) });
    let report = PruneReport {
        dry_run: args.dry_run,
        removed: pruning.remove.iter().map(summary).collect(),
        kept: kept.collect(),
    };
    let screen = &context.screen;
    screen.out.write(&match screen.format {
        Format::Json => json_line(&prune_json(&report)),
        Format::Human => prune_text(&report, screen.style()),
    });
    Ok(Exit::Success)
}

pub(super) fn summary(kept: &StoredBackup) -> BackupSummary {
    let manifest = &kept.manifest;
    BackupSummary {
        id: manifest.id.clone(),
        cluster: manifest.cluster.clone(),
        taken_at: manifest.taken_at.clone(),
        member: manifest.member.clone(),
        version: manifest.server_version.clone(),
        revision: manifest.v3.as_ref().map(|v3| v3.revision),
        size: manifest.size(),
        checks: manifest.checks.iter().map(ToString::to_string).collect(),
        dir: kept.path.display().to_string(),
    }
}
