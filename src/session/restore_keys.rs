//! Reads the chosen keys from a source and from the cluster, and plans to write what differs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};

use crate::backup::log::{LogError, Target};
use crate::backup::{BackupError, Opened};
use crate::etcd::{Client, ConditionalPut, EtcdError, Record, SnapshotDb};
use crate::execute::ExecuteError;
use crate::execute::restore_keys::KeyWrites;
use crate::plan::model::{KeyDiff, KeyFilter, KeyRestore, KeySource};
use crate::plan::restore::{DATABASE_WARNING, keys};
use crate::session::prelude::*;
use crate::session::{Planned, Source, run};
use crate::units::Revision;

const PARALLEL_LEASE_READS: usize = 32;

type Keys = BTreeMap<Vec<u8>, Record>;

pub(crate) struct KeyRequest {
    pub source: Source,
    pub filter: KeyFilter,
    pub overwrites: bool,
}

impl Session {
    pub(crate) async fn plan_key_restore(
        &self,
        request: &KeyRequest,
        events: Events<'_>,
    ) -> Result<Planned, SessionError> {
        let KeyRequest { source, filter, overwrites } = request;
        // A replay takes time, so it comes before the observation, unless the cluster's history may do.
        let mut opened = match source {
            Source::Log(Target::Revision(_)) => None,
            _ => Some(self.open_source(source, events).await?),
        };
        let mut live = self.observe(Toggle::Off).await?;
        let through = self.decide(&mut live, events, |input, _| Ok(keys::member(input)?)).await;
        let through = through.map_err(|error| self.with_diagnosis(error, &live))?;
        let client = run::client(&live, &through)?;
        let etcd = |error: EtcdError| SessionError::from(ExecuteError::from(error));
        let now = client.linearizable_read().await.map_err(etcd)?;
        let mut from_history = None;
        if let Source::Log(Target::Revision(revision)) = *source {
            from_history = match read_live(&client, filter, revision.min(now)).await {
                Ok(keys) if revision <= now => Some((keys, KeySource { backup: None, revision, taken_at: None })),
                Ok(_) | Err(EtcdError::Compacted { .. }) => None,
                Err(error) => return Err(etcd(error)),
            };
            if from_history.is_none() {
                opened =
                    Some(self.open_source(source, events).await.map_err(|error| not_in_history(error, revision, now))?);
            }
        }
        let (wanted, source) = match (from_history, &opened) {
            (Some(read), _) => read,
            (None, Some(opened)) => self.read_backup(opened, filter, events).await?,
            (None, None) => return Err(SessionError::NotRestorable(LogError::NoLog.into())),
        };
        let current =
            read_live(&client, filter, client.linearizable_read().await.map_err(etcd)?).await.map_err(etcd)?;
        let leases = live_leases(&client, wanted.values()).await.map_err(etcd)?;
        let (diff, puts) = compare((wanted, &current), &leases, *overwrites);
        let restore = KeyRestore { through, filter: filter.clone(), overwrites: *overwrites, source, diff };
        let plan = self.decide(&mut live, events, |input, gathered| keys::decide(input, &restore, gathered)).await?;
        let source = opened.as_ref().and_then(Opened::stored).map(|backup| backup.manifest.id.clone());
        live.key_writes = Some(Arc::new(KeyWrites { client, puts, source }));
        Ok(Planned { plan, live })
    }

    async fn read_backup(
        &self,
        opened: &Opened,
        filter: &KeyFilter,
        events: Events<'_>,
    ) -> Result<(Keys, KeySource), SessionError> {
        let (path, manifest, filter) = (&opened.kept.path, &opened.kept.manifest, filter.clone());
        let unusable =
            |why: &dyn std::fmt::Display| SessionError::NotRestorable(BackupError::not_a_snapshot(path, &why));
        let snapshot = opened.snapshot.as_ref().ok_or_else(|| unusable(&"it has only v2 keys"))?;
        let read = SnapshotDb::read(&snapshot.path, move |db| {
            Ok((db.current_keys(|key| filter.matches(key))?, db.revisions()?))
        });
        let (keys, revisions) = read.await.map_err(|error| unusable(&error))?;
        if opened.is_database() {
            events(Event::Notice { text: DATABASE_WARNING.to_owned() });
        }
        // An ID only resolves in the spec's backup directory.
        let is_own = *path == self.cluster.backup.dir.join(&manifest.id);
        let backup = Some(if is_own { manifest.id.clone() } else { path.display().to_string() });
        let taken_at = Some(manifest.taken_at.clone()).filter(|_| !opened.is_snapshot_file());
        Ok((
            keys.into_iter().map(|it| (it.key.clone(), it)).collect(),
            KeySource { backup, revision: revisions.current, taken_at },
        ))
    }
}

fn not_in_history(error: SessionError, revision: Revision, now: Revision) -> SessionError {
    match error {
        SessionError::NotRestorable(BackupError::Log(LogError::NoLog | LogError::NoRevision(_))) => {
            SessionError::NotRestorable(LogError::NotInHistory { revision, now }.into())
        }
        other => other,
    }
}

async fn read_live(client: &Client, filter: &KeyFilter, revision: Revision) -> Result<Keys, EtcdError> {
    let mut keys = Keys::new();
    for range in filter.ranges() {
        keys.extend(client.keys_in(range, revision).await?.into_iter().map(|it| (it.key.clone(), it)));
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
    Ok(ttls.into_iter().flatten().collect())
}

fn compare(
    (wanted, current): (Keys, &Keys),
    leases: &BTreeMap<i64, i64>,
    overwrites: bool,
) -> (KeyDiff, Vec<ConditionalPut>) {
    let mut diff =
        KeyDiff { newer: current.keys().filter(|key| !wanted.contains_key(*key)).count(), ..KeyDiff::default() };
    let mut puts = Vec::new();
    for Record { key, value, lease, .. } in wanted.into_values() {
        match current.get(&key) {
            Some(now) if now.value == value && now.lease == lease => diff.equal += 1,
            _ if lease != 0 && !leases.contains_key(&lease) => diff.lease_gone.add(&key),
            Some(_) if !overwrites => diff.differ.add(&key),
            now => {
                if now.is_some() { &mut diff.overwrite } else { &mut diff.create }.add(&key);
                puts.push(ConditionalPut { expected: now.map_or(0, |it| it.mod_revision), key, value, lease });
            }
        }
    }
    (diff, puts)
}
