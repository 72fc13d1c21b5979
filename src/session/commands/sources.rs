//! Opens what a restore or an export reads: a stored backup, a file, or a moment of the change log.

use std::path::Path;

use super::latest::{LATEST, Latest, find_latest};
use super::salvage::salvage;
use crate::backup::log::{ChangeLog, LogError, Restorable, Route, Target, parse_replayed_id};
use crate::backup::{self, BackupError, BackupScope, Identities, Opened, Repository, StoredBackup};
use crate::execute::event::Event;
use crate::facts::data_swap::stored_id;
use crate::plan::commands::rebuild::copy;
use crate::plan::model::StepId;
use crate::session::base::{Events, SessionError};
use crate::session::observation::Observer;
use crate::session::stored::{BackupStore, StoreRole};
use crate::spec::model::{Cluster, StoreLocation};
use crate::units::{Bytes, Hinted, Timestamp};

/// What to restore from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum RestoreOrigin {
    /// An ID, `latest`, a path or a URL.
    Backup(String),
    Log(Target),
    /// The newest intact database file of a member.
    Hosts,
}

impl RestoreOrigin {
    /// Returns the command-line argument that selects it.
    pub(crate) fn argument(&self) -> String {
        match self {
            Self::Backup(backup) => backup.clone(),
            Self::Log(target) => target.option(),
            Self::Hosts => "-from-hosts".to_owned(),
        }
    }
}

pub(super) async fn open_source(
    observer: &Observer<'_>,
    source: &RestoreOrigin,
    events: Events<'_>,
) -> Result<Opened, SessionError> {
    let target = match source {
        RestoreOrigin::Backup(backup_ref) => return open_backup(observer, backup_ref, events).await,
        RestoreOrigin::Hosts => {
            return open_backup(observer, &Box::pin(salvage(observer, events)).await?, events).await;
        }
        RestoreOrigin::Log(target) => *target,
    };
    Box::pin(observer.settle_backup_scope()).await?;
    if let Some(source) = observer.store.backup_scope().record.and_then(|own| own.copy_of)
        && observer.store.change_log().catalog()?.is_empty()
    {
        return Err(SessionError::Refused(copy::not_the_source(&source)));
    }
    if target == Target::Latest {
        return open_latest(observer, find_latest(observer).await?, events).await;
    }
    replay(&observer.store, &observer.store.change_log(), |log| log.route_as_of(target, Timestamp::now()), events).await
}

async fn open_latest(observer: &Observer<'_>, latest: Latest, events: Events<'_>) -> Result<Opened, SessionError> {
    let store = &observer.store;
    let Some(revision) = latest.log_end else { return open_stored(store, latest.backup, events).await };
    let log = store.change_log();
    let base = &latest.backup.manifest.id;
    let first = log.restorable()?.route_from(base, Target::Revision(revision));
    let first = first.map_err(|error| SessionError::NotRestorable(error.into()))?;
    // Another base takes over if this one turns out to be damaged.
    let route = |log: &Restorable| {
        let marked = log.route_to_end(first.timeline)?;
        let own = log.route_from(base, marked.target).ok().filter(|own| own.base.revision >= marked.base.revision);
        Ok(own.unwrap_or(marked))
    };
    replay(store, &log, route, events).await
}

async fn open_stored(
    store: &BackupStore<'_>,
    backup: StoredBackup,
    events: Events<'_>,
) -> Result<Opened, SessionError> {
    let repository = Repository::of(&store.cluster.backup);
    let opened = fetch(store, &repository, backup.clone(), events).await;
    if let Err(error) = &opened {
        note_damage(store, &repository, &backup, error);
    }
    opened
}

/// Whether the user has named a place, and not something in the cluster's own store.
pub(super) fn is_named_by_path(cluster: &Cluster, source: &RestoreOrigin) -> bool {
    matches!(source, RestoreOrigin::Backup(backup_ref) if is_path(cluster, backup_ref))
}

fn is_path(cluster: &Cluster, backup_ref: &str) -> bool {
    let is_id = backup_ref == LATEST || cluster.backup.dir.join(backup_ref).is_dir();
    backup_ref.contains('/') || (!is_id && Path::new(backup_ref).exists())
}

/// If a base or a segment turns out to be damaged, looks for another route, such as one from an older base.
async fn replay(
    store: &BackupStore<'_>,
    log: &ChangeLog,
    route: impl Fn(&Restorable) -> Result<Route, LogError>,
    events: Events<'_>,
) -> Result<Opened, SessionError> {
    let repository = Repository::of(&store.cluster.backup);

    let mut damaged_bases = Vec::<String>::new();
    let mut damage = None::<SessionError>;
    for _ in 0..MAX_ROUTES {
        let mut restorable = log.restorable().map_err(SessionError::NotRestorable)?;
        damaged_bases.iter().for_each(|id| restorable.exclude_backup(id));
        let route = match route(&restorable) {
            Ok(route) => route,
            Err(error) => return Err(damage.unwrap_or(SessionError::NotRestorable(error.into()))),
        };
        if let Some(damage) = damage.take() {
            let text = format!("{}; replaying from backup {} instead", damage.problem().observed, route.base.backup);
            events(Event::notice(text));
        }
        let stored = repository.get(&route.base.backup).map_err(SessionError::NotRestorable)?;
        let identities = store.identities().map_err(SessionError::NotRestorable)?;
        let base = match fetch_with(store, &repository, stored.clone(), &identities, events).await {
            Err(error) if note_damage(store, &repository, &stored, &error) => {
                damaged_bases.push(route.base.backup);
                damage = Some(error);
                continue;
            }
            base => base?,
        };
        // The result is about as large as its base.
        let size = base.kept.manifest.size();
        let progress = |done| {
            let total = (done < size).then_some(size);
            events(Event::transfer(StepId(0), None, "replaying the change log", done, total, None));
        };
        match log.restore(&route, base, &identities, &store.state.scratch_dir()?, &progress).await {
            Err(error) if store.role == StoreRole::Own && log.note_damage(&error) => {
                damage = Some(SessionError::NotRestorable(error))
            }
            replayed => return replayed.map_err(SessionError::NotRestorable),
        }
    }
    Err(damage.unwrap_or(SessionError::NotRestorable(LogError::NoLog.into())))
}

/// Hosts and plans name the backup of an interrupted restore by its ID. If the spec's backup directory has no such
/// backup, an earlier run may have recorded its path.
pub(super) async fn open_backup(
    observer: &Observer<'_>,
    backup_ref: &str,
    events: Events<'_>,
) -> Result<Opened, SessionError> {
    let repository = Repository::of(&observer.cluster.backup);
    let policy = &observer.cluster.backup;
    if is_path(observer.cluster, backup_ref) {
        return open_at(&observer.store, Path::new(backup_ref), events).await;
    }
    if backup_ref == LATEST {
        let latest = find_latest(observer).await?;
        if let (Some(revision), Some(_)) = (latest.log_end, &latest.backup.manifest.v2) {
            return Err(SessionError::NotRestorable(
                LogError::LacksV2Keys { backup: latest.backup.manifest.id, revision }.into(),
            ));
        }
        return Box::pin(open_latest(observer, latest, events)).await;
    }
    let not_there = match repository.get(backup_ref) {
        Ok(backup) => return open_stored(&observer.store, backup, events).await,
        Err(error) => SessionError::NotRestorable(error),
    };
    if let Some(id) = parse_replayed_id(backup_ref) {
        // The base says whose timeline it is.
        let log = ChangeLog::of(observer.cluster, &BackupScope::by_name(&observer.cluster.name))
            .trusting(observer.store.trust_in_log());
        return replay(&observer.store, &log, |log| log.route_from(id.base, Target::Revision(id.revision)), events)
            .await;
    }
    let recorded = observer.state.run_ids()?.iter().rev().find_map(|run| {
        observer.state.run_head(run).filter(|head| head.cluster == observer.cluster.name && !head.kind.only_reads())?;
        let plan = observer.state.run(run).ok()?.plan.ok()?;
        let backup = plan.restored_from().filter(|backup| stored_id(&backup.id) == backup_ref)?;
        let is_elsewhere = backup.path != policy.dir.join(backup_ref);
        (is_elsewhere && (backup.path.exists() || StoreLocation::is_url(&backup.path))).then(|| backup.path.clone())
    });
    let recorded = match recorded {
        None => super::salvage::decrypt_salvaged(observer)?,
        found => found,
    };
    if let Some(path) = recorded {
        let opened = open_at(&observer.store, &path, events).await?;
        // A nightly job may have overwritten a snapshot file.
        if opened.kept.manifest.id == backup_ref {
            return Ok(opened);
        }
    }
    Err(not_there)
}

/// Opens a backup directory, the URL of a backup, or a snapshot file.
async fn open_at(store: &BackupStore<'_>, path: &Path, events: Events<'_>) -> Result<Opened, SessionError> {
    match Repository::locate(path, store.cluster.store_of(path)).map_err(SessionError::NotRestorable)? {
        Some((repository, backup)) => fetch(store, &repository, backup, events).await,
        None => {
            let size = Bytes(path.metadata().map_or(0, |metadata| metadata.len()));
            let opened = backup::open_path(path, &store.state.scratch_dir()?, &report_reading(size, events)).await;
            opened.map_err(SessionError::NotRestorable)
        }
    }
}

/// Returns whether the backup is damaged, and then marks it, unless the store is a copy's source or the account may only read.
fn note_damage(store: &BackupStore<'_>, repository: &Repository, backup: &StoredBackup, error: &SessionError) -> bool {
    let is_damaged = matches!(error, SessionError::NotRestorable(error) if BackupError::is_damage(error));
    if is_damaged && store.role == StoreRole::Own {
        let _ = repository.mark_damaged(backup);
    }
    is_damaged
}

async fn fetch(
    store: &BackupStore<'_>,
    from: &Repository,
    backup: StoredBackup,
    events: Events<'_>,
) -> Result<Opened, SessionError> {
    let identities = match backup.manifest.encryption {
        Some(_) => store.identities().map_err(SessionError::NotRestorable)?,
        None => Identities::default(),
    };
    fetch_with(store, from, backup, &identities, events).await
}

async fn fetch_with(
    store: &BackupStore<'_>,
    from: &Repository,
    backup: StoredBackup,
    identities: &Identities,
    events: Events<'_>,
) -> Result<Opened, SessionError> {
    let doubts = store.check_origin(from, &backup)?;
    if backup.manifest.is_contradicted() {
        let id = &backup.manifest.id;
        events(Event::notice(format!(
            "backup {id} may have wrong data, because another member had other data when it was taken"
        )));
    }
    let progress = report_reading(backup.manifest.size(), events);
    let scratch = store.state.scratch_dir()?;
    let opened = if store.trust().expects_signatures() {
        from.open_copy(backup, identities, &scratch, &progress).await
    } else {
        from.open(backup, identities, &scratch, &progress).await
    };
    let mut opened = opened.map_err(SessionError::NotRestorable)?;
    opened.doubts.used.extend(doubts);
    Ok(opened)
}

pub(super) fn report_reading(total: Bytes, events: Events<'_>) -> impl Fn(Bytes) + Send + Sync {
    move |done| {
        if total >= MIN_REPORTED_SIZE {
            events(Event::transfer(StepId(0), None, "reading the backup", done, Some(total), None));
        }
    }
}

/// Less is read in a moment.
const MIN_REPORTED_SIZE: Bytes = Bytes::mebi(4);

/// Each route that is given up has cost the reading of a base.
const MAX_ROUTES: usize = 16;
