//! Gathers what `doctor` examines: two observations, the hosts' clocks, and one snapshot. Nothing is changed.

use std::collections::BTreeMap;
use std::time::Instant;

use futures_util::future::join_all;
use time::OffsetDateTime;

use crate::backup::BackupError;
use crate::doctor::{self, ClockOffset, Keys, Report};
use crate::etcd::SnapshotDb;
use crate::host::{Command, Host};
use crate::observe::{Observation, Purpose};
use crate::plan::model::StepId;
use crate::plan::survey::Survey;
use crate::session::observe::{PROBE_DEADLINE, Scope};
use crate::session::prelude::*;
use crate::units::Span;

impl Session {
    /// Reads the keys from `backup` if one is named, and otherwise from a member.
    pub(crate) async fn doctor(
        &self,
        window: Span,
        backup: Option<&str>,
        events: Events<'_>,
    ) -> Result<Report, SessionError> {
        // First, so that a mistyped ID does not cost the user the wait.
        let from_backup = match backup {
            Some(backup) => Some(self.keys_of_backup(backup, events).await?),
            None => None,
        };
        let live = self.observe_in(Purpose::Check, Scope::Present, Toggle::Off).await?;
        let (before, started) = (&live.observation.inventory, Instant::now());
        if from_backup.is_none() && before.members.iter().all(|view| !view.is_reached()) {
            return Err(self.nothing_observed_error(before));
        }
        events(Event::slow_operation(StepId(0), "sampling the members' metrics", Some(window.duration())));
        tokio::time::sleep(window.duration()).await;
        let mut after = self.observe_again(Purpose::Check, &self.cluster, &live.hosts).await;
        let (window, clocks) = (started.elapsed(), clocks(&live).await);
        // These load the members, so they follow the sample.
        after.compare_hashes(&self.modules.knowledge).await;
        let keys = match from_backup {
            Some(keys) => Ok(keys),
            None => self.keys_of_member(&after, events).await,
        };
        let input = doctor::Input {
            cluster: &self.cluster,
            policy: &self.drift,
            knowledge: &self.modules.knowledge,
            before,
            after: &after.inventory,
            window,
            clocks: &clocks,
            newest_backup: self
                .newest_backups
                .clone()
                .unwrap_or_default()
                .of(&self.cluster)
                .map_err(|error| error.seen),
            now: OffsetDateTime::now_utc(),
        };
        let report = doctor::examine(&input, self.status_of(&after.inventory), keys);
        live.close().await;
        Ok(report)
    }

    async fn keys_of_backup(&self, backup: &str, events: Events<'_>) -> Result<Keys, SessionError> {
        let opened = self.open_backup(backup, events).await?;
        let unusable = |reason: String| BackupError::Damaged { path: opened.kept.path.clone(), reason };
        let snapshot = opened.snapshot.as_ref().ok_or_else(|| unusable("it has no v3 snapshot".to_owned()))?;
        let usage = SnapshotDb::read(&snapshot.path, SnapshotDb::key_usage).await;
        Ok(Keys { source: format!("backup {backup}"), usage: usage.map_err(|error| unusable(error.to_string()))? })
    }

    /// Takes the snapshot from a follower if there is one. Its file has no name, so it cannot be left behind.
    async fn keys_of_member(&self, observation: &Observation, events: Events<'_>) -> Result<Keys, String> {
        let survey = Survey::from_inventory(&observation.inventory);
        let with_database = survey.serving_voters().filter(|(_, etcd)| etcd.db_size.is_some());
        let source =
            with_database.min_by_key(|(_, etcd)| (etcd.unhealthy.is_some(), etcd.leader == Some(etcd.member_id)));
        let source = source.and_then(|(view, _)| observation.clients.get_key_value(&view.name));
        let (name, client) = source.ok_or("no member serves a v3 database")?;
        let cannot_store = |error: std::io::Error| format!("cannot store a snapshot on this machine: {error}");
        let dir = self.state.scratch_dir().unwrap_or_else(|_| std::env::temp_dir());
        let mut file = tokio::fs::File::from_std(tempfile::tempfile_in(dir).map_err(cannot_store)?);
        let progress = |done, total| {
            events(Event::transfer(
                (StepId(0), None),
                format!("reading a snapshot of {name}"),
                (done, Some(total)),
                None,
            ));
        };
        client.snapshot(&mut file, &progress).await.map_err(|error| error.advised().seen)?;
        let usage = SnapshotDb::read_file(file.into_std().await, SnapshotDb::key_usage).await;
        Ok(Keys {
            source: format!("member {name}"),
            usage: usage.map_err(|error| format!("the snapshot of {name}: {error}"))?,
        })
    }
}

async fn clocks(live: &Live) -> BTreeMap<MemberName, ClockOffset> {
    let is_own = |name: &MemberName| live.observation.inventory.member(name).is_some_and(|view| !view.is_external);
    let each = live
        .hosts
        .iter()
        .filter(|(name, _)| is_own(name))
        .map(async |(name, host)| Some((name.clone(), clock(host.as_ref().ok()?).await?)));
    join_all(each).await.into_iter().flatten().collect()
}

/// The host read its clock at some point during the round trip.
async fn clock(host: &Host) -> Option<ClockOffset> {
    let now_ms = || i64::try_from(OffsetDateTime::now_utc().unix_timestamp_nanos() / 1_000_000).ok();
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
