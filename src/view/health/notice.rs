//! The payloads of change notifications, for a webhook and for Alertmanager.

use serde_json::{Value, json};
use std::time::Duration;

use crate::drift::change::{Change, Key, Sight};
use crate::drift::{Drift, Finding, Severity};
use crate::plan::commands::unattended::Chore;
use crate::units::{ClusterName, Timestamp};
use crate::view::fleet::{ClusterOutcome, Row};
use crate::view::health::drift::{headline, subject};
use crate::view::output::{Output, Reachability};

/// Renders a change for a webhook. `text` is a one-line summary, in the field that chat services display.
pub fn change_json(cluster: &str, at: Timestamp, drift: Option<&Drift>, change: &Change) -> Value {
    let (sight, why) = match &change.sight {
        Sight::AsBefore => (Reachability::AsBefore, None),
        Sight::Lost { why } => (Reachability::Lost, Some(why.as_str())),
        Sight::Back => (Reachability::Back, None),
    };
    Output::DriftChange {
        cluster,
        at,
        text: line(cluster, drift, change),
        sight,
        why,
        appeared: &change.appeared,
        gone: &change.gone,
        count: drift.map(|drift| drift.findings.len()),
    }
    .to_value()
}

fn line(cluster: &str, drift: Option<&Drift>, change: &Change) -> String {
    let Some(drift) = drift else {
        let why = match &change.sight {
            Sight::Lost { why } => why.as_str(),
            Sight::AsBefore | Sight::Back => "unknown reason",
        };
        return format!("Cannot check cluster {cluster}: {why}");
    };
    let named = |findings: &[Finding]| {
        let each = findings.iter().map(|finding| format!("{}: {}", subject(finding), finding.rule.name()));
        each.collect::<Vec<_>>().join(", ")
    };
    let mut text = headline(drift);
    if !change.appeared.is_empty() {
        text.push_str(&format!(" New: {}.", named(&change.appeared)));
    }
    if !change.gone.is_empty() {
        text.push_str(&format!(" Resolved: {}.", named(&change.gone)));
    }
    text
}

/// An Alertmanager alert.
pub enum Alert<'a> {
    Finding {
        finding: &'a Finding,
        since: Timestamp,
    },
    /// The drift check failed.
    Blind {
        why: &'a str,
        since: Timestamp,
    },
}

/// Renders the body of `POST /api/v2/alerts`. Resolved alerts end now. Active ones expire after `holds` unless they are
/// sent again.
pub fn alerts_json(
    cluster: &str,
    at: Timestamp,
    active: &[Alert<'_>],
    resolved: &[Alert<'_>],
    valid_for: Duration,
) -> Value {
    let until = at + valid_for;
    let active = active.iter().map(|alert| alert_json(cluster, alert, until));
    let resolved = resolved.iter().map(|alert| alert_json(cluster, alert, at));
    Value::Array(active.chain(resolved).collect())
}

fn alert_json(cluster: &str, alert: &Alert<'_>, until: Timestamp) -> Value {
    match alert {
        Alert::Blind { why, since } => json!({
            "labels": { "alertname": "QuorateLookFailed", "cluster": cluster, "severity": Severity::Critical.word() },
            "annotations": { "summary": format!("cannot check cluster {cluster}"), "found": why },
            "startsAt": since,
            "endsAt": until,
        }),
        Alert::Finding { finding, since } => {
            let Key { check, member, subject: detail } = Key::of(finding);
            let mut labels = json!({
                "alertname": "QuorateDrift",
                "cluster": cluster,
                "check": check.name(),
                "severity": finding.severity().word(),
            });
            // Omit empty labels, which Alertmanager treats as absent.
            if let Some(member) = member {
                labels["member"] = json!(member);
            }
            if !detail.is_empty() {
                labels["subject"] = json!(detail);
            }
            json!({
                "labels": labels,
                "annotations": {
                    "summary": format!("{}: {}", subject(finding), check.name()),
                    "declared": finding.expected,
                    "found": finding.observed,
                    "todo": finding.joined_fix(),
                },
                "startsAt": since,
                "endsAt": until,
            })
        }
    }
}

/// What has become of a job of `maintain`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct JobNotice {
    pub cluster: ClusterName,
    /// `None` if it is about the cluster as a whole.
    pub task: Option<Chore>,
    pub outcome: ClusterOutcome,
    text: String,
}

impl JobNotice {
    pub fn new(task: Option<Chore>, row: &Row) -> Self {
        let detail = row.error.as_ref().map_or(&row.detail, |error| &error.observed).trim_end_matches('.');
        let text = match (task, row.outcome) {
            (Some(task), ClusterOutcome::Failed | ClusterOutcome::Refused | ClusterOutcome::Interrupted) => {
                format!("Cluster {}: {} {}: {detail}.", row.cluster, task.noun(), row.outcome.word())
            }
            _ => format!("Cluster {}: {detail}.", row.cluster),
        };
        Self { cluster: row.cluster.clone(), task, outcome: row.outcome, text }
    }
}

pub(crate) fn job_json(JobNotice { cluster, task, outcome, text }: &JobNotice, at: Timestamp) -> Value {
    Output::Maintenance { cluster, at, text, task: *task, outcome: *outcome }.to_value()
}

/// Renders one alert, which Alertmanager resolves at `ends_at`.
pub(crate) fn job_alert_json(notice: &JobNotice, ends_at: Timestamp) -> Value {
    let severity = match notice.outcome {
        ClusterOutcome::Failed => Severity::Critical.word(),
        ClusterOutcome::Refused | ClusterOutcome::Blocked => Severity::Warning.word(),
        _ => "info",
    };
    let mut labels = json!({
        "alertname": "QuorateMaintenance",
        "cluster": notice.cluster,
        "outcome": notice.outcome,
        "severity": severity,
    });
    if let Some(task) = notice.task {
        labels["task"] = json!(task);
    }
    json!({ "labels": labels, "annotations": { "summary": notice.text }, "endsAt": ends_at })
}
