//! Gathers what `doctor` examines: two observations, the hosts' clocks, and a snapshot. Nothing is changed.

use std::collections::BTreeMap;
use std::time::Instant;

use super::drift::{nothing_observed_error, status_with};
use super::sources::open_backup;
use crate::backup::BackupError;
use crate::doctor::{self, ClockOffset, DoctorReport, Keys};
use crate::erased::{CollectMap as _, join_all};
use crate::etcd::SnapshotDb;
use crate::execute::event::Event;
use crate::host::{Command, Host};
use crate::observe::Purpose;
use crate::plan::model::StepId;
use crate::session::base::{Events, SessionError};
use crate::session::observation::{LargeData, Live, Observer, PROBE_DEADLINE};
use crate::spec::capabilities::MemberAccess;
use crate::spec::model::Toggle;
use crate::units::{MemberName, Span, Timestamp};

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
    if crate::facts::survey::Survey::from_inventory(&after.inventory).is_authentication_on() {
        crate::observe::auth::look_up(observer.cluster, &mut after).await;
    }
    // These load the members, so they follow the sample.
    match observer.drift.compare_hashes {
        Toggle::On => after.compare_hashes(&observer.modules.knowledge).await,
        Toggle::Off => observer.add_hashes(&mut after, LargeData::AsRecorded).await,
    }
    let keys = match from_backup {
        Some(keys) => Ok(keys),
        None => {
            let progress = |name: &MemberName, done, total| {
                let what = format!("reading a snapshot of {name}");
                events(Event::transfer(StepId(0), Some(name), what, done, Some(total), None));
            };
            let found = observer.read_snapshot(&after, &progress, SnapshotDb::key_usage).await;
            found.map(|(name, usage)| Keys { source: format!("member {name}"), usage })
        }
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
