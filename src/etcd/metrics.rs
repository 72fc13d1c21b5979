//! The series of a member's `/metrics` that tell how its disk, its links and its leader are doing.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::http::HttpRequest;
use super::{Client, EtcdError};
use crate::units::{Bytes, Histogram, MemberId, Revision};

/// All counters and histograms run from the start of the process.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Metrics {
    /// The start of the process by its host's clock, in seconds since the Unix epoch.
    pub(crate) started_at: Option<u64>,
    pub(crate) wal_fsync: Histogram,
    pub(crate) backend_commit: Histogram,
    pub(crate) round_trips: BTreeMap<MemberId, Histogram>,
    /// The peers that each member has a connection to. etcd reports only its own, since 3.4.
    pub(crate) active_peers: BTreeMap<MemberId, BTreeSet<MemberId>>,
    /// Includes the first leader that the process saw.
    pub(crate) leader_changes: u64,
    /// Heartbeats that the member sent late while it was the leader.
    pub(crate) late_heartbeats: u64,
    pub(crate) slow_applies: u64,
    /// The databases that a leader has sent it.
    pub(crate) snapshots_received: u64,
    pub(crate) watch_streams: Option<u64>,
    pub(crate) quota: Option<Bytes>,
    /// Rises with each change to users and roles.
    pub(crate) auth_revision: Option<u64>,
    pub(crate) keys: Option<u64>,
    /// The revision of the last compaction (3.4+).
    pub(crate) compacted: Option<Revision>,
}

impl Metrics {
    /// Parses the Prometheus text format. Lines of other series, and malformed ones, are skipped.
    pub(crate) fn parse(text: &str) -> Self {
        let mut metrics = Self::default();
        for line in text.lines().filter(|line| line.starts_with("etcd_") || line.starts_with("process_start")) {
            let Some((series, value)) = line.rsplit_once(' ') else { continue };
            let (name, labels) = series.split_once('{').unwrap_or((series, ""));
            if let Ok(value) = value.parse::<f64>() {
                metrics.add(name, labels, value as u64);
            }
        }
        metrics
    }

    /// Authentication cannot be enabled without the user root, and adding a user raises the revision above 1. But etcd 3.0 had no
    /// such revision, so users from then do not show.
    pub(crate) fn shows_no_users(&self) -> bool {
        self.auth_revision.is_some_and(|revision| revision <= 1)
    }

    fn add(&mut self, name: &str, labels: &str, value: u64) -> Option<()> {
        let label = |name: &str| {
            let mut pairs = labels.trim_end_matches('}').split(',').filter_map(|pair| pair.split_once('='));
            pairs.find(|(key, _)| *key == name).map(|(_, text)| text.trim_matches('"'))
        };
        let member = |name: &str| label(name)?.parse::<MemberId>().ok();
        let bound = || Some(Duration::try_from_secs_f64(label("le")?.parse().ok()?).ok());
        match name {
            "etcd_disk_wal_fsync_duration_seconds_bucket" => self.wal_fsync.add_bucket(bound()?, value),
            "etcd_disk_backend_commit_duration_seconds_bucket" => self.backend_commit.add_bucket(bound()?, value),
            "etcd_network_peer_round_trip_time_seconds_bucket" => {
                self.round_trips.entry(member("To")?).or_default().add_bucket(bound()?, value);
            }
            "etcd_network_active_peers" => {
                let peers = self.active_peers.entry(member("Local")?).or_default();
                if value > 0 {
                    peers.extend(member("Remote"));
                }
            }
            "etcd_server_leader_changes_seen_total" => self.leader_changes = value,
            "etcd_server_heartbeat_send_failures_total" => self.late_heartbeats = value,
            "etcd_network_snapshot_receive_success" => {
                self.snapshots_received = self.snapshots_received.saturating_add(value);
            }
            "etcd_server_slow_apply_total" => self.slow_applies = value,
            "etcd_debugging_mvcc_watch_stream_total" => self.watch_streams = Some(value),
            "etcd_server_quota_backend_bytes" => self.quota = (value > 0).then_some(Bytes(value)),
            "etcd_debugging_auth_revision" => self.auth_revision = Some(value),
            "etcd_debugging_mvcc_keys_total" => self.keys = Some(value),
            "etcd_debugging_mvcc_compact_revision" => self.compacted = Some(Revision(value)),
            "process_start_time_seconds" => self.started_at = Some(value),
            _ => {}
        }
        Some(())
    }
}

impl Client {
    pub(crate) async fn metrics(&self) -> Result<Metrics, EtcdError> {
        let response = self.send_expecting_ok(&HttpRequest::get(super::http::METRICS_PATH)).await?;
        Ok(Metrics::parse(&String::from_utf8_lossy(&response.body)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_known_series_and_skips_the_rest() {
        let metrics = Metrics::parse(
            "# HELP etcd_server_slow_apply_total Slow applies.\n\
             etcd_server_slow_apply_total 1.5e+06\n\
             etcd_network_active_peers{Local=\"a\",Remote=\"b\"} 1\n\
             etcd_network_active_peers{Local=\"a\",Remote=\"c\"} 0\n\
             etcd_network_active_peers{Local=\"\n\
             etcd_disk_wal_fsync_duration_seconds_bucket{le=\"0.001\"} 3\n\
             etcd_disk_wal_fsync_duration_seconds_bucket{le=\"+Inf\"} 4\n\
             etcd_server_leader_changes_seen_total many\n\
             process_start_time_seconds 1.79832960012e+09\n",
        );
        assert_eq!(metrics.active_peers, [(MemberId(0xa), [MemberId(0xb)].into())].into());
        assert_eq!((metrics.slow_applies, metrics.leader_changes, metrics.wal_fsync.count()), (1_500_000, 0, 4));
        assert_eq!(metrics.started_at, Some(1_798_329_600));
    }
}
