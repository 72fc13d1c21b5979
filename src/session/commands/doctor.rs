//! Gathers what `doctor` examines: two observations, the hosts' clocks, and snapshots. Nothing is changed.

use std::collections::BTreeMap;
use std::fs::File;
use std::time::Instant;

use super::drift::{nothing_observed_error, status_with};
use super::sources::open_backup;
use crate::backup::BackupError;
use crate::doctor::{self, ClockOffset, DoctorReport, Keys};
use crate::drift;
use crate::erased::{CollectMap as _, Order as _, join_all, tasks};
use crate::etcd::{Client, HashKv, History, SnapshotDb};
use crate::execute::event::Event;
use crate::facts::inventory::Observed;
use crate::facts::survey::Survey;
use crate::host::{Command, Host};
use crate::observe::{Observation, Purpose};
use crate::plan::model::StepId;
use crate::session::base::{Events, SessionError};
use crate::session::observation::{Live, Observer, PROBE_DEADLINE};
use crate::spec::capabilities::MemberAccess;
use crate::spec::model::{DriftPolicy, Toggle};
use crate::state::State;
use crate::units::{Hinted, MemberName, Revision, Span, Timestamp};

/// Reads the keys from `backup` if one is named, and otherwise from a member.
pub(crate) async fn run_doctor(
    observer: &Observer<'_>,
    window: Span,
    backup: Option<&str>,
    events: Events<'_>,
) -> Result<DoctorReport, SessionError> {
    // First, so that a mistyped ID does not cost the user the wait.
    let from_backup = match backup {
        Some(backup) => Some(keys_of_backup(observer, backup, events).await?),
        None => None,
    };
    let mut live = observer.check().await?;
    Box::pin(observer.consult_backups(&mut live)).await;
    let before = &live.observation.inventory;
    let started = Instant::now();
    if from_backup.is_none() && before.members.iter().all(|view| !view.is_reached()) {
        return Err(nothing_observed_error(observer.cluster, before));
    }
    events(Event::slow_operation(StepId(0), "sampling the members' metrics", Some(window.duration())));
    tokio::time::sleep(window.duration()).await;
    let mut after = observer.observe_again(Purpose::Check, observer.cluster, &live.hosts).await;
    after.inventory.identity.clone_from(&before.identity);
    after.inventory.listed_elsewhere.clone_from(&before.listed_elsewhere);
    let window = started.elapsed();
    let clocks = clocks(&live).await;
    // These load the members, so they follow the sample.
    let policy = DriftPolicy { compare_small: Toggle::On, ..observer.drift.clone() };
    let asks_for_hashes = drift::compares_hashes(&policy, &after.inventory);
    if asks_for_hashes {
        after.compare_hashes(&observer.modules.knowledge).await;
    }
    let keys = match from_backup {
        Some(keys) => Ok(keys),
        None => read_snapshots(observer.state, &mut after, !asks_for_hashes, events).await,
    };
    let input = doctor::DoctorInput {
        cluster: observer.cluster,
        policy: observer.drift,
        knowledge: &observer.modules.knowledge,
        before,
        after: &after.inventory,
        window,
        clocks: &clocks,
        newest_backup: crate::session::planning::drift_input::newest_backup(before).map_err(|error| error.observed),
        now: Timestamp::now(),
    };
    let status =
        status_with(observer, &after.inventory, &|causes| observer.revise_advice(&after.inventory, None, None, causes));
    let report = doctor::examine(&input, status, keys);
    live.close().await;
    Ok(report)
}

async fn keys_of_backup(observer: &Observer<'_>, backup: &str, events: Events<'_>) -> Result<Keys, SessionError> {
    let opened = open_backup(observer, backup, events).await?;
    let unusable = |reason: String| BackupError::Damaged { path: opened.kept.path.clone(), reason };
    let snapshot = opened.snapshot.as_ref().ok_or_else(|| unusable("it has no v3 snapshot".to_owned()))?;
    let usage = SnapshotDb::read(&snapshot.path, SnapshotDb::key_usage).await;
    Ok(Keys { source: format!("backup {backup}"), usage: usage.map_err(|error| unusable(error.to_string()))? })
}

/// Measures the keys in the snapshot of a follower, if there is one. With `hashes_all`, also computes each member's hash
/// from a snapshot of its own, one at a time, which does not make its clients wait as `HashKV` would.
async fn read_snapshots(
    state: &State,
    observation: &mut Observation,
    hashes_all: bool,
    events: Events<'_>,
) -> Result<Keys, String> {
    let survey = Survey::from_inventory(&observation.inventory);
    let mut voters: Vec<_> = survey.serving_voters().filter(|(_, etcd)| etcd.db_size.is_some()).collect();
    voters.order_by_key(|(_, etcd)| (etcd.unhealthy.is_some(), etcd.leader == Some(etcd.member_id)));
    let hashed_at = if hashes_all { voters.iter().filter_map(|(_, etcd)| etcd.revision).min() } else { None };
    let names: Vec<MemberName> = voters.iter().map(|(view, _)| view.name.clone()).collect();
    let mut keys = None;
    for name in names.iter().take(if hashes_all { names.len() } else { 1 }) {
        let Some(client) = observation.clients.get(name) else { continue };
        let snapshot = snapshot_of(state, name, client, events).await;
        if keys.is_none() {
            keys = Some(key_usage(name, &snapshot).await);
        }
        let hash = match (snapshot, hashed_at) {
            (Ok(snapshot), Some(revision)) => hash_of(snapshot, revision).await,
            _ => None,
        };
        let view = observation.inventory.members.iter_mut().find(|view| view.name == *name);
        if let Some(Observed::Known(etcd)) = view.map(|view| &mut view.etcd) {
            etcd.hash_kv = hash.or(etcd.hash_kv);
        }
    }
    keys.ok_or("no member serves a v3 database")?
}

async fn snapshot_of(state: &State, name: &MemberName, client: &Client, events: Events<'_>) -> Result<File, String> {
    let dir = state.scratch_dir().unwrap_or_else(|_| std::env::temp_dir());
    let progress = |done, total| {
        let what = format!("reading a snapshot of {name}");
        events(Event::transfer(StepId(0), None, what, done, Some(total), None));
    };
    client.temporary_snapshot(&dir, &progress).await.map_err(|error| error.problem().observed)
}

async fn key_usage(name: &MemberName, snapshot: &Result<File, String>) -> Result<Keys, String> {
    let unreadable = |error: &dyn std::fmt::Display| format!("the snapshot of {name}: {error}");
    let file = snapshot.as_ref()?.try_clone().map_err(|error| unreadable(&error))?;
    let usage = SnapshotDb::read_file(file, SnapshotDb::key_usage).await.map_err(|error| unreadable(&error))?;
    Ok(Keys { source: format!("member {name}"), usage })
}

/// The report says so if a member has no hash.
async fn hash_of(snapshot: File, revision: Revision) -> Option<HashKv> {
    // Nothing is appended, so the second file stays empty.
    let hash = move || History::open(snapshot, tempfile::tempfile()?)?.hash_of_keys(revision);
    tasks::spawn_blocking(hash).await.ok()?.ok()?
}

async fn clocks(live: &Live) -> BTreeMap<MemberName, ClockOffset> {
    let is_own = |name: &MemberName| {
        live.observation.inventory.member(name).is_some_and(|view| view.access() != MemberAccess::EtcdApi)
    };
    let each = live
        .hosts
        .iter()
        .filter(|(name, _)| is_own(name))
        .map(async |(name, host)| Some((name.clone(), clock(host.as_ref().ok()?).await?)));
    join_all(each).await.into_iter().flatten().collect_map()
}

/// The host read its clock at some point during the round trip.
async fn clock(host: &Host) -> Option<ClockOffset> {
    let now_ms = || i64::try_from(Timestamp::now().unix_millis()).ok();
    let sent = now_ms()?;
    let output = host.run(&Command::new("date", &["+%s %N"]).deadline(PROBE_DEADLINE.duration())).await.ok()?;
    let half = (now_ms()? - sent).max(0) / 2;
    let text = String::from_utf8_lossy(&output.stdout);
    let mut words = text.split_whitespace();
    let seconds: u32 = words.next()?.parse().ok()?;
    // BusyBox may print no nanoseconds.
    let nanos = words.next().and_then(|nanos| nanos.parse::<u32>().ok());
    let (fraction, resolution) = nanos.map_or((500, 500), |nanos| (i64::from(nanos / 1_000_000), 1));
    let ahead_ms = i64::from(seconds) * 1000 + fraction - (sent + half);
    Some(ClockOffset { ahead_ms, uncertainty_ms: half.unsigned_abs() + resolution })
}
