//! The drift service for many clusters: it sweeps them on a schedule, and notifies each cluster's own receivers.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::runtime::Handle;
use tokio::sync::watch;

use super::change::NotificationState;
use super::send::Sender;
use super::{Counts, Latest, MaintenanceBoard, Options, Published, Trouble, WatchError, schedule, start_server};
use crate::drift::sweep::{Checked, LastSweep};
use crate::spec::model::DriftPolicy;
use crate::units::{ClusterName, Span, Timestamp};

/// After this many failed notifications in a row, a receiver gets no more until the next sweep. Otherwise a receiver that
/// is down would cost half a minute for each cluster.
const MAX_FAILURES: u32 = 3;

/// Each cluster's check and policy, or why the spec cannot be read.
pub(crate) type Swept = Result<Vec<(Checked, DriftPolicy)>, Trouble>;

/// Runs the service until `stop` has a value. `sweep` blocks, and must return early once it has.
pub(crate) fn run(
    runtime: &Handle,
    options: Options,
    maintenance: Option<MaintenanceBoard>,
    sweep: impl Fn() -> Swept,
    on_sweep: impl Fn(&LastSweep, &[Trouble]),
    mut stop: watch::Receiver<Option<String>>,
) -> Result<(), WatchError> {
    let published = Arc::new(Published { maintenance, ..Published::default() });
    let server = runtime.block_on(start_server(options, &published))?;
    let mut service = Service::default();
    loop {
        let started = Instant::now();
        let swept = sweep();
        let rest = async {
            let (clusters, mut problems) = service.record(swept);
            let mut last = LastSweep { clusters: clusters.into(), took: started.elapsed(), counts: service.counts };
            published.set(Latest::Fleet(last.clone()));
            // An alert must last until the next sweep has finished.
            problems.extend(service.notify(&last.clusters, Span::from(options.every.duration() + last.took)).await);
            last.counts = service.counts;
            on_sweep(&last, &problems);
            published.set(Latest::Fleet(last));
            tokio::time::sleep(schedule::pause(options.every, started.elapsed(), schedule::random())).await;
        };
        let is_stopped = runtime.block_on(async {
            tokio::select! {
                // First, so that the results of an abandoned sweep are never sent.
                biased;
                _ = stop.wait_for(Option::is_some) => true,
                () = rest => false,
            }
        });
        if is_stopped {
            break;
        }
    }
    if let Some(server) = server {
        server.abort();
    }
    Ok(())
}

#[derive(Default)]
struct Service {
    sender: Sender,
    counts: Counts,
    clusters: BTreeMap<ClusterName, (DriftPolicy, NotificationState)>,
}

impl Service {
    /// Returns the sweep's checks. If the spec cannot be read, the check of every known cluster has failed.
    fn record(&mut self, swept: Swept) -> (Vec<Checked>, Vec<Trouble>) {
        let (checks, problems): (Vec<Checked>, _) = match swept {
            Ok(results) => {
                let mut before = std::mem::take(&mut self.clusters);
                let keep = |(checked, policy): (Checked, DriftPolicy)| {
                    let notified = before.remove(&checked.cluster).map(|(_, notified)| notified).unwrap_or_default();
                    self.clusters.insert(checked.cluster.clone(), (policy, notified));
                    checked
                };
                (results.into_iter().map(keep).collect(), Vec::new())
            }
            Err(trouble) => {
                let failed = |cluster: &ClusterName| Checked {
                    cluster: cluster.clone(),
                    drift: Err(trouble.clone()),
                    took: Duration::ZERO,
                    at: Timestamp::now(),
                };
                (self.clusters.keys().map(failed).collect(), vec![trouble])
            }
        };
        self.counts.looks += checks.len() as u64;
        self.counts.failed_looks += checks.iter().filter(|checked| checked.drift.is_err()).count() as u64;
        (checks, problems)
    }

    async fn notify(&mut self, checks: &[Checked], every: Span) -> Vec<Trouble> {
        let mut problems = Vec::new();
        let mut failures = BTreeMap::<String, u32>::new();
        for checked in checks {
            let Some((policy, notified)) = self.clusters.get_mut(&checked.cluster) else { continue };
            let receivers = [
                (&policy.webhook, DriftPolicy { alertmanager: None, ..policy.clone() }),
                (&policy.alertmanager, DriftPolicy { webhook: None, ..policy.clone() }),
            ];
            for (url, one_receiver) in receivers {
                let Some(url) = url else { continue };
                let failures = failures.entry(url.0.clone()).or_default();
                if *failures >= MAX_FAILURES {
                    continue;
                }
                let sent_before = self.counts.notices;
                let failed =
                    self.sender.notify(&one_receiver, notified, &checked.to_last(), every, &mut self.counts).await;
                if self.counts.notices > sent_before {
                    *failures = if failed.is_empty() { 0 } else { *failures + 1 };
                }
                let named = |one: Trouble| Trouble {
                    observed: format!("cluster {}: {}", checked.cluster, one.observed),
                    ..one
                };
                problems.extend(failed.into_iter().map(named));
            }
        }
        problems
    }
}
