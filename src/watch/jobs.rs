//! Notifies a cluster's receivers of what `maintain` has done, and of what it could not do.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use serde_json::Value;

use super::Trouble;
use super::send::{ALERTS, Sender};
use crate::plan::commands::unattended::Chore;
use crate::spec::model::DriftPolicy;
use crate::units::{ClusterName, Span, Timestamp};
use crate::view::fleet::ClusterOutcome;
use crate::view::health::notice::{JobNotice, job_alert_json, job_json};

/// While a webhook is down, this many of a cluster's notifications are kept for it.
const MAX_UNDELIVERED: usize = 20;

/// How long the alert about a finished job stays in Alertmanager.
const FINISHED_ALERT: Duration = Duration::from_secs(300);

/// Any other alert is renewed in each round, which may take this much longer than the interval.
const MAX_ROUND: Duration = Duration::from_secs(6 * 3600);

pub(crate) struct JobNotifier {
    sender: Sender,
    every: Span,
    clusters: BTreeMap<ClusterName, Notified>,
}

#[derive(Default)]
struct Notified {
    /// What has gone wrong in this round, for each job or for the cluster.
    current: BTreeMap<Option<Chore>, JobNotice>,
    /// The same for the round before, as far as this round has not come to it.
    earlier: BTreeMap<Option<Chore>, JobNotice>,
    undelivered: VecDeque<Value>,
}

impl JobNotifier {
    pub fn new(every: Span) -> Self {
        Self { sender: Sender::default(), every, clusters: BTreeMap::new() }
    }

    /// The webhook gets a problem once, however many rounds it lasts.
    pub async fn notify(&mut self, policy: &DriftPolicy, notice: JobNotice) -> Vec<Trouble> {
        let now = Timestamp::now();
        let cluster = notice.cluster.clone();
        let notified = self.clusters.entry(cluster.clone()).or_default();
        let earlier = notified.earlier.remove(&notice.task);
        if policy.webhook.is_some() && earlier.as_ref() != Some(&notice) {
            notified.undelivered.push_back(job_json(&notice, now));
            notified.undelivered.drain(..notified.undelivered.len().saturating_sub(MAX_UNDELIVERED));
        }
        let is_finished = notice.outcome == ClusterOutcome::Applied;
        let valid_for = if is_finished { FINISHED_ALERT } else { self.every.duration() + MAX_ROUND };
        let resolved = earlier.filter(|earlier| earlier.outcome != notice.outcome);
        let mut alerts = Vec::from_iter(resolved.map(|earlier| job_alert_json(&earlier, now)));
        alerts.push(job_alert_json(&notice, now + valid_for));
        if !is_finished {
            notified.current.insert(notice.task, notice);
        }
        self.send(policy, &cluster, alerts).await
    }

    /// Resolves the problems that this round has not met again.
    pub async fn end_round(&mut self, policy: &DriftPolicy, cluster: &ClusterName) -> Vec<Trouble> {
        let Some(notified) = self.clusters.get_mut(cluster) else { return Vec::new() };
        let resolved = std::mem::replace(&mut notified.earlier, std::mem::take(&mut notified.current));
        let alerts = resolved.values().map(|notice| job_alert_json(notice, Timestamp::now())).collect();
        self.send(policy, cluster, alerts).await
    }

    async fn send(&mut self, policy: &DriftPolicy, cluster: &ClusterName, alerts: Vec<Value>) -> Vec<Trouble> {
        let mut failures = Vec::new();
        if let (Some(url), Some(notified)) = (&policy.webhook, self.clusters.get_mut(cluster)) {
            while let Some(body) = notified.undelivered.front() {
                if let Err(why) = self.sender.post(url, None, body, "the webhook").await {
                    failures.push(why);
                    break;
                }
                notified.undelivered.pop_front();
            }
        }
        if !alerts.is_empty()
            && let Some(url) = policy.alertmanager.as_ref()
        {
            failures.extend(self.sender.post(url, Some(ALERTS), &Value::Array(alerts), "Alertmanager").await.err());
        }
        failures
            .into_iter()
            .map(|why| crate::drift::trouble::not_delivered(format!("cluster {cluster}: {why}")))
            .collect()
    }
}
