//! What the backup service knows of each cluster: when its next backup is due, and what to serve as metrics.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use http::StatusCode;
use parking_lot::Mutex;

use super::serve::{METRICS, PLAIN, text};
use super::{WatchError, serve_at};
use crate::session::BackupSummary;
use crate::session::follow::{ServiceEvent, Task};
use crate::units::{ClusterName, Timestamp};
use crate::view::health::metrics::{BackupMetrics, backup_metrics};

/// After a failed backup, as while another run has the lock.
const RETRY_DELAY: Duration = Duration::from_secs(60);
/// A problem that lasts is logged once in this time.
const REPEAT_DELAY: Duration = Duration::from_secs(300);

#[derive(Default)]
struct Known {
    metrics: BackupMetrics,
    failed_at: Option<Timestamp>,
    logged: BTreeMap<Task, (String, Timestamp)>,
}

#[derive(Clone, Default)]
pub(crate) struct Board(Arc<Mutex<BTreeMap<ClusterName, Known>>>);

impl Board {
    /// Serves `/metrics` and `/healthz` for as long as the runtime runs.
    pub async fn serve(&self, address: Option<SocketAddr>) -> Result<(), WatchError> {
        let board = self.clone();
        let pages = move |path: &str| match path {
            "/metrics" => text(
                StatusCode::OK,
                METRICS,
                backup_metrics(board.0.lock().iter().map(|(name, it)| (name, &it.metrics))),
            ),
            "/healthz" => text(StatusCode::OK, PLAIN, "ok\n".to_owned()),
            _ => text(StatusCode::NOT_FOUND, PLAIN, "/metrics /healthz\n".to_owned()),
        };
        serve_at(address, Arc::new(pages)).await.map(drop)
    }

    /// Forgets the clusters that are no longer selected.
    pub fn retain(&self, is_selected: impl Fn(&ClusterName) -> bool) {
        self.0.lock().retain(|name, _| is_selected(name));
    }

    pub fn knows(&self, cluster: &ClusterName) -> bool {
        self.0.lock().contains_key(cluster)
    }

    /// Adds a cluster with its newest stored backup, so that a restart of the service keeps the schedule.
    pub fn add(&self, cluster: &ClusterName, newest: Option<&BackupSummary>) {
        let newest = newest.map(|backup| (backup.taken_at, backup.size));
        self.0.lock().entry(cluster.clone()).or_default().metrics.newest = newest;
    }

    /// Returns the time until a cluster's next backup.
    pub fn due_in(&self, cluster: &ClusterName, every: Duration) -> Duration {
        let now = Timestamp::now();
        // After the clock has gone back, waiting for it to return would suspend the backups.
        let left = |since: Timestamp, delay: Duration| match since > now {
            true => Duration::ZERO,
            false => delay.saturating_sub(now.since(since)),
        };
        match self.0.lock().get(cluster).map(|known| (known.failed_at, known.metrics.newest)) {
            Some((Some(failed), _)) => left(failed, every.min(RETRY_DELAY)),
            Some((None, Some((taken, _)))) => left(taken, every),
            _ => Duration::ZERO,
        }
    }

    /// Returns whether the event is worth a line in the service's log.
    pub fn record(&self, cluster: &ClusterName, event: &ServiceEvent) -> bool {
        let mut clusters = self.0.lock();
        let now = Timestamp::now();
        let Known { metrics, failed_at, logged } = clusters.entry(cluster.clone()).or_default();
        match event {
            ServiceEvent::Stored { revision, until } => {
                metrics.log = Some((*revision, *until));
                return false;
            }
            ServiceEvent::Checked { damaged } => {
                metrics.damaged = Some(*damaged as u64);
                return false;
            }
            // Another attempt would find the same, so the next one keeps to the schedule.
            ServiceEvent::BackedUp { backup } if backup.disagreement.is_some() => {
                metrics.newest = Some((now, backup.size));
                *failed_at = None;
                metrics.failures += 1;
            }
            ServiceEvent::BackedUp { backup } => {
                metrics.newest = Some((now, backup.size));
                *failed_at = None;
                metrics.backups += 1;
                logged.remove(&Task::Backup);
            }
            ServiceEvent::StandingBy => (metrics.log, metrics.damaged) = (None, None),
            ServiceEvent::NewTimeline { .. } => metrics.timelines += 1,
            ServiceEvent::Watching { .. } => drop(logged.remove(&Task::Watch)),
            ServiceEvent::BackupDue { .. } | ServiceEvent::CatchingUp { .. } | ServiceEvent::Damaged { .. } => {}
            ServiceEvent::Problem { task, message, .. } => {
                if *task == Task::Backup {
                    *failed_at = Some(now);
                    metrics.failures += 1;
                } else {
                    metrics.log_errors += 1;
                }
                // These messages name the object or the revision at hand, which changes while the problem lasts.
                let is_same = |last: &String| last == message || matches!(task, Task::Store | Task::Check);
                if logged.get(task).is_some_and(|(last, at)| is_same(last) && now.since(*at) < REPEAT_DELAY) {
                    return false;
                }
                logged.insert(*task, (message.clone(), now));
            }
        }
        true
    }
}
