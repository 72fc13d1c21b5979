//! Reads the chosen keys from a source and from the cluster, and plans to write what differs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};

use super::sources::{RestoreOrigin, is_named_by_path, open_source};
use crate::backup::log::{LogError, Target};
use crate::backup::saved_keys::SavedKeys;
use crate::backup::{BackupError, StoredBackup};
use crate::erased::CollectMap as _;
use crate::etcd::{Client, ConditionalPut, EtcdError, Record, SnapshotDb};
use crate::execute::ExecuteError;
use crate::execute::event::Event;
use crate::execute::interfaces::environment::KeyWrites;
use crate::facts::origin::Doubts;
use crate::facts::survey::Survey;
use crate::formats::kubernetes;
use crate::plan::commands::restore::key_choice::{self, KeyEffects, Keys, Namespaces};
use crate::plan::commands::restore::{DATABASE_WARNING, keys};
use crate::plan::model::{KeyFilter, KeyRestore, KeySource};
use crate::plan::preconditions::identity::Intent;
use crate::plan::preconditions::origin;
use crate::plan::rules::PlanRule;
use crate::session::base::{Events, SessionError};
use crate::session::change::run;
use crate::session::observation::{FromHistory, Observer};
use crate::session::planning::{Planned, Planner};
use crate::units::{ClusterId, Revision, Timestamp};

const PARALLEL_LEASE_READS: usize = 32;

pub(crate) struct KeyRequest {
    pub source: RestoreOrigin,
    pub filter: KeyFilter,
    pub overwrites: bool,
    pub restores_leases: bool,
}

/// The chosen keys as the source has them.
struct Wanted {
    keys: Keys,
    source: KeySource,
    /// The ID of the stored backup that they come from.
    backup: Option<String>,
    /// The backup or the replayed moment that they come from. `None` for a snapshot file, which names no cluster.
    stored: Option<StoredBackup>,
    /// Where to keep them, if they come from the cluster's own history.
    keep_in: Option<SavedKeys>,
    doubts: Doubts,
}

enum Reading {
    Done(Box<Wanted>),
    NeedsCluster(Revision),
    /// The change log shows the revision of a time, but cannot be decrypted.
    NeedsClusterOf(ClusterId, Revision),
}

pub(crate) async fn plan_key_restore(
    planner: &Planner<'_>,
    request: &KeyRequest,
    events: Events<'_>,
) -> Result<Planned, SessionError> {
    let KeyRequest { source, filter, overwrites, restores_leases } = request;
    // A replay takes time, so it comes before the observation, unless the cluster's history may do.
    let reading = match source {
        RestoreOrigin::Log(Target::Revision(revision)) => Reading::NeedsCluster(*revision),
        RestoreOrigin::Log(Target::Time(time)) if planner.observer.store.lacks_decryption_key()? => {
            locate_time(&planner.observer, *time).await?
        }
        _ => Reading::Done(Box::new(read_source(&planner.observer, source, filter, events).await?)),
    };
    let mut live = planner.observer.observe_to(Intent::ReplaceData).await?;
    let through = planner.decide_or_diagnose(&mut live, events, |input, _| Ok(keys::member(input)?)).await?;
    let client = run::client(&live, &through)?;
    let wanted = match reading {
        Reading::Done(wanted) => *wanted,
        Reading::NeedsClusterOf(id, _)
            if Survey::from_inventory(&live.observation.inventory).cluster_id() != Some(id) =>
        {
            read_source(&planner.observer, source, filter, events).await?
        }
        Reading::NeedsCluster(revision) | Reading::NeedsClusterOf(_, revision) => {
            read_revision(&planner.observer, &client, revision, filter, events).await?
        }
    };
    if let Some(backup) = wanted.stored.as_ref()
        && !is_named_by_path(planner.cluster, source)
    {
        planner.observer.require_own_backup(&live, backup)?;
    }
    let now = client.linearizable_read().await.map_err(ExecuteError::from)?;
    let current = read_live(&client, filter, now).await.map_err(ExecuteError::from)?;
    let leases = match restores_leases {
        true => Some(live_leases(&client, wanted.keys.values()).await.map_err(ExecuteError::from)?),
        false => None,
    };
    let key_choice::KeyChoice { diff, puts } = key_choice::choose(&wanted.keys, &current, leases.as_ref(), *overwrites);
    let effects = KeyEffects::of(&puts, &read_namespaces(&client, &puts).await.map_err(ExecuteError::from)?);
    let from_history = wanted.keep_in.map(|file| FromHistory { file, records: wanted.keys.into_values().collect() });
    let restore = KeyRestore { through, filter: filter.clone(), overwrites: *overwrites, source: wanted.source, diff };
    let plan =
        planner.decide(&mut live, events, |input, gathered| keys::decide(input, &restore, &effects, gathered)).await;
    match (&plan, &from_history) {
        // The advice is to make room, which compacts the history, or to wait, during which it may be.
        (Err(SessionError::Refused(refusals)), Some(from_history))
            if refusals.iter().any(|refusal| refusal.is(PlanRule::QuotaRoom) || refusal.is(PlanRule::ObjectsStay)) =>
        {
            from_history.save()?;
        }
        (Ok(plan), Some(from_history)) if plan.is_empty() => from_history.file.remove()?,
        _ => {}
    }
    live.key_writes = Some(Arc::new(KeyWrites { client, puts, source: wanted.backup }));
    live.keys_from_history = from_history;
    let mut plan = plan?;
    plan.request.choices.restores_leases = *restores_leases;
    plan.warnings.extend(origin::warnings(&wanted.doubts));
    Ok(Planned { plan, live })
}

/// The extents of the log's blocks are not encrypted. Every restore begins a new timeline, and compacts the earlier revisions.
async fn locate_time(observer: &Observer<'_>, time: Timestamp) -> Result<Reading, SessionError> {
    Box::pin(observer.settle_backup_scope()).await?;
    let log = observer.store.change_log();
    let route = log.restorable()?.route_as_of(Target::Time(time), Timestamp::now());
    let route = route.map_err(|error| SessionError::NotRestorable(error.into()))?;
    Ok(Reading::NeedsClusterOf(route.timeline.cluster_id, log.revision_before(&route, time)?))
}

/// Reads from the cluster's history, or else from what an earlier attempt has kept of it, or else from the change log.
async fn read_revision(
    observer: &Observer<'_>,
    client: &Client,
    revision: Revision,
    filter: &KeyFilter,
    events: Events<'_>,
) -> Result<Wanted, SessionError> {
    let now = client.linearizable_read().await.map_err(ExecuteError::from)?;
    let cluster_id = client.status().await.map_err(ExecuteError::from)?.cluster_id;
    let file = SavedKeys::of(
        &observer.state.lasting_scratch_dir()?,
        cluster_id,
        revision,
        filter,
        &observer.cluster.backup.encrypt_to,
    );
    let mut keys = None;
    if revision <= now {
        keys = match read_live(client, filter, revision).await {
            Err(EtcdError::Compacted { .. }) => file.load(&observer.store.identities()?)?.map(by_key),
            read => Some(read.map_err(ExecuteError::from)?),
        };
    }
    if let Some(keys) = keys {
        let source = KeySource { backup: None, revision, taken_at: None };
        return Ok(Wanted { keys, source, backup: None, stored: None, keep_in: Some(file), doubts: Doubts::default() });
    }
    match read_source(observer, &RestoreOrigin::Log(Target::Revision(revision)), filter, events).await {
        Err(SessionError::NotRestorable(BackupError::Log(LogError::NoLog | LogError::NoRevision(_)))) => {
            Err(SessionError::NotRestorable(LogError::NotInHistory { revision, now }.into()))
        }
        read => read,
    }
}

async fn read_source(
    observer: &Observer<'_>,
    source: &RestoreOrigin,
    filter: &KeyFilter,
    events: Events<'_>,
) -> Result<Wanted, SessionError> {
    let opened = open_source(observer, source, events).await?;
    let path = &opened.kept.path;
    let manifest = &opened.kept.manifest;
    let filter = filter.clone();
    let unusable = |why: &dyn std::fmt::Display| SessionError::NotRestorable(BackupError::not_a_snapshot(path, &why));
    let snapshot = opened.snapshot.as_ref().ok_or_else(|| unusable(&"it has only v2 keys"))?;
    let read =
        SnapshotDb::read(&snapshot.path, move |db| Ok((db.current_keys(|key| filter.matches(key))?, db.revisions()?)));
    let (records, revisions) = read.await.map_err(|error| unusable(&error))?;
    if opened.is_database() {
        events(Event::notice(DATABASE_WARNING.to_owned()));
    }
    // An ID only resolves in the spec's backup directory.
    let is_own = *path == observer.cluster.backup.dir.join(&manifest.id);
    let backup = Some(if is_own { manifest.id.clone() } else { path.display().to_string() });
    let taken_at = if opened.is_snapshot_file() { None } else { Some(manifest.taken_at) };
    Ok(Wanted {
        keys: by_key(records),
        source: KeySource { backup, revision: revisions.current, taken_at },
        backup: opened.stored().map(|backup| backup.manifest.id.clone()),
        stored: (!opened.is_snapshot_file()).then(|| opened.kept.clone()),
        keep_in: None,
        doubts: opened.doubts.clone(),
    })
}

fn by_key(records: Vec<Record>) -> Keys {
    records.into_iter().map(|record| (record.key.clone(), record)).collect_map()
}

async fn read_live(client: &Client, filter: &KeyFilter, revision: Revision) -> Result<Keys, EtcdError> {
    let mut keys = Keys::new();
    for range in filter.ranges() {
        keys.extend(by_key(client.keys_in(range, revision, |key| filter.matches(key)).await?));
    }
    Ok(keys)
}

/// Returns the TTL of each lease of these keys that still exists.
pub(super) async fn live_leases(
    client: &Client,
    keys: impl Iterator<Item = &Record>,
) -> Result<BTreeMap<i64, i64>, EtcdError> {
    let ids: BTreeSet<i64> = keys.map(|record| record.lease).filter(|id| *id != 0).collect();
    let each = stream::iter(ids).map(async |id| Ok::<_, EtcdError>(client.lease_ttl(id).await?.map(|ttl| (id, ttl))));
    let ttls: Vec<_> = each.buffer_unordered(PARALLEL_LEASE_READS).try_collect().await?;
    Ok(ttls.into_iter().flatten().collect_map())
}

/// Reads the namespaces whose state decides whether the written objects stay.
async fn read_namespaces(client: &Client, puts: &[ConditionalPut]) -> Result<Namespaces, EtcdError> {
    let mut namespaces = Namespaces::new();
    for name in key_choice::namespaces_to_check(puts) {
        let record = client.get(&kubernetes::namespace_key(name)).await?;
        namespaces.insert(name.to_owned(), record.map(|record| record.value));
    }
    Ok(namespaces)
}
