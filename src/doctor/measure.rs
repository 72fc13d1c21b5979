//! What happened between the two observations.

use std::time::Duration;

use serde::Serialize;

use super::DoctorInput;
use crate::facts::inventory::{EtcdFacts, Metrics};
use crate::facts::survey::Survey;
use crate::health::{capacity, links};
use crate::units::{Bytes, Histogram, MemberName};

/// With fewer disk syncs during the sample, those since the start of the process are used.
const MIN_DISK_SAMPLES: u64 = 10;
/// Less growth during the sample is noise, because pages are allocated and freed in batches.
const MIN_GROWTH: Bytes = Bytes(256 * 1024);

#[derive(Debug, Clone, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Measured {
    pub name: MemberName,
    pub wal_fsync: Option<Latency>,
    pub backend_commit: Option<Latency>,
    /// During the sample.
    pub leader_changes: u64,
    /// Requests that took etcd longer than its warning limit to apply, during the sample.
    pub slow_applies: u64,
    pub clock: Option<ClockOffset>,
    pub db_size: Option<Bytes>,
    pub db_size_in_use: Option<Bytes>,
    pub quota: Option<Bytes>,
    /// Bytes a second, if the database grew during the sample.
    pub growth: Option<Bytes>,
    /// At that rate, and without a compaction.
    pub seconds_to_quota: Option<u64>,
}

/// A host's clock minus that of the controller.
#[derive(Debug, Clone, Copy, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct ClockOffset {
    pub ahead_ms: i64,
    /// The true offset is within this of `ahead_ms`.
    pub uncertainty_ms: u64,
}

#[derive(Debug, Clone, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Link {
    pub from: MemberName,
    pub to: MemberName,
    pub is_broken: bool,
    pub round_trip: Option<Latency>,
}

/// Percentiles are interpolated within etcd's buckets, which double in width.
#[derive(Debug, Clone, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "DoctorLatency"))]
pub(crate) struct Latency {
    pub p50_us: u64,
    pub p99_us: u64,
    pub samples: u64,
    /// The sample had too few, so these are all since the member started.
    pub since_start: bool,
    /// Each bucket's upper bound in microseconds, with its own count. The last has no bound.
    pub buckets: Vec<(Option<u64>, u64)>,
    #[serde(skip)]
    pub histogram: Histogram,
}

impl Latency {
    fn of(after: &Histogram, before: Option<&Histogram>, min_samples: u64) -> Option<Self> {
        let recent = before.map(|before| after.since(before)).filter(|recent| recent.count() >= min_samples);
        let since_start = recent.is_none();
        let histogram = recent.unwrap_or_else(|| after.clone());
        let micros = |time: Duration| u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
        Some(Self {
            p50_us: micros(histogram.quantile(0.5)?),
            p99_us: micros(histogram.quantile(0.99)?),
            samples: histogram.count(),
            since_start,
            buckets: histogram.buckets().map(|(bound, count)| (bound.map(micros), count)).collect(),
            histogram,
        })
    }

    pub fn p50(&self) -> Duration {
        Duration::from_micros(self.p50_us)
    }

    pub fn p99(&self) -> Duration {
        Duration::from_micros(self.p99_us)
    }

    /// `p50 1.2 ms, p99 41 ms in 310 samples`.
    pub fn describe(&self) -> String {
        let p50 = format_latency(self.p50());
        let p99 = format_latency(self.p99());
        format!(
            "p50 {p50}, p99 {p99} in {} samples{}",
            self.samples,
            if self.since_start { " since its start" } else { "" }
        )
    }
}

/// `0.4 ms`, `41 ms`, `1.2 s`.
pub(crate) fn format_latency(time: Duration) -> String {
    match time.as_secs_f64() * 1000.0 {
        ms @ ..9.95 => format!("{ms:.1} ms"),
        ms @ ..999.5 => format!("{ms:.0} ms"),
        ms => format!("{:.1} s", ms / 1000.0),
    }
}

pub(super) fn all(input: &DoctorInput<'_>, survey: &Survey<'_>) -> (Vec<Measured>, Vec<Link>) {
    let mut members = Vec::new();
    let mut all_links = Vec::new();
    let none = Metrics::default();
    let broken = links::broken(survey);
    for (view, etcd) in survey.serving_in_cluster() {
        let earlier = input.before.member(&view.name).and_then(|view| view.etcd.known());
        let after = etcd.metrics.as_deref().unwrap_or(&none);
        // A restart resets all counters.
        let before = earlier.and_then(|etcd| etcd.metrics.as_deref()).filter(|it| it.started_at == after.started_at);
        let added = |count: fn(&Metrics) -> u64| before.map_or(0, |before| count(after).saturating_sub(count(before)));
        let quota = survey.member(&view.name).and_then(|member| capacity::running_quota(member, input.knowledge));
        let growth = earlier.and_then(|earlier| growth(earlier, etcd, input.window));
        let left = quota.zip(used(etcd)).map(|(quota, used)| quota.0.saturating_sub(used.0));
        members.push(Measured {
            name: view.name.clone(),
            wal_fsync: Latency::of(&after.wal_fsync, before.map(|it| &it.wal_fsync), MIN_DISK_SAMPLES),
            backend_commit: Latency::of(&after.backend_commit, before.map(|it| &it.backend_commit), MIN_DISK_SAMPLES),
            leader_changes: added(|metrics| metrics.leader_changes),
            slow_applies: added(|metrics| metrics.slow_applies),
            clock: input.clocks.get(&view.name).copied(),
            db_size: etcd.db_size,
            db_size_in_use: etcd.db_size_in_use,
            quota,
            growth,
            seconds_to_quota: left.zip(growth).and_then(|(left, growth)| left.checked_div(growth.0)),
        });
        for (peer, peer_etcd) in survey.serving_in_cluster().filter(|(peer, _)| peer.name != view.name) {
            let id = peer_etcd.member_id;
            let earlier = before.map(|before| &before.round_trips);
            all_links.push(Link {
                from: view.name.clone(),
                to: peer.name.clone(),
                is_broken: broken.iter().any(|link| link.contains(&&view.name) && link.contains(&&peer.name)),
                round_trip: after
                    .round_trips
                    .get(&id)
                    .and_then(|it| Latency::of(it, earlier.and_then(|all| all.get(&id)), 1)),
            });
        }
    }
    (members, all_links)
}

/// Free pages are used again before the file grows.
fn used(etcd: &EtcdFacts) -> Option<Bytes> {
    etcd.db_size_in_use.or(etcd.db_size)
}

fn growth(before: &EtcdFacts, after: &EtcdFacts, window: Duration) -> Option<Bytes> {
    let added = used(after)?.0.checked_sub(used(before)?.0).filter(|added| *added >= MIN_GROWTH.0)?;
    (window >= Duration::from_secs(1)).then(|| Bytes((added as f64 / window.as_secs_f64()) as u64))
}
