//! Drift metrics in the Prometheus text format, for the node exporter's textfile collector or `/metrics`.

use std::time::Duration;

use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use crate::drift::latest::Last;
use crate::drift::{Drift, Outcome, Severity};
use crate::units::escape::escape;

/// The result of a drift check, for metrics.
#[derive(Debug, Clone, Copy)]
pub enum Looked<'a> {
    Seen(&'a Drift),
    /// The check failed.
    Failed,
}

/// Renders all metrics of one cluster. `took` is the check's duration, and `at` its end time.
#[must_use]
pub fn drift_metrics(cluster: &str, outcome: Looked<'_>, took: Duration, at: OffsetDateTime) -> String {
    let mut page = Metrics { out: String::new(), cluster: label(cluster) };
    page.head("quorate_drift_up", "Whether the last drift check completed (1) or failed (0).");
    page.line("quorate_drift_up", "", if matches!(outcome, Looked::Seen(_)) { "1" } else { "0" });
    page.head("quorate_drift_looked_at_seconds", "Unix time at which the last drift check ended.");
    page.line("quorate_drift_looked_at_seconds", "", &at.unix_timestamp().to_string());
    page.head("quorate_drift_look_duration_seconds", "Duration of the last drift check, in seconds.");
    page.line("quorate_drift_look_duration_seconds", "", &format!("{:.3}", took.as_secs_f64()));
    if let Looked::Seen(drift) = outcome {
        page.write_drift(drift);
    }
    page.out
}

/// Renders the service's metrics: the last check, and counters since startup. Before the first check there are only the
/// counters, at 0.
#[must_use]
pub fn watch_metrics(last: Option<&Last>) -> String {
    let counts = last.map(|last| last.counts).unwrap_or_default();
    let cluster = last.and_then(|last| last.cluster.as_ref()).map_or("", |cluster| cluster.as_str());
    let mut out = match last {
        Some(last) => {
            let outcome = last.drift.as_ref().map_or(Looked::Failed, Looked::Seen);
            drift_metrics(cluster, outcome, last.took, last.at)
        }
        None => String::new(),
    };
    for (name, help, value) in [
        ("quorate_drift_looks_total", "Total number of drift checks.", counts.looks),
        (
            "quorate_drift_looks_failed_total",
            "Total number of drift checks that failed to complete.",
            counts.failed_looks,
        ),
        ("quorate_drift_notices_total", "Total number of notifications to a webhook or Alertmanager.", counts.notices),
        (
            "quorate_drift_notices_failed_total",
            "Total number of notifications that could not be delivered.",
            counts.failed_notices,
        ),
    ] {
        out.push_str(&format!("# HELP {name} {help}\n# TYPE {name} counter\n{name} {value}\n"));
    }
    out
}

struct Metrics {
    out: String,
    cluster: String,
}

impl Metrics {
    fn head(&mut self, name: &str, help: &str) {
        self.out.push_str(&format!("# HELP {name} {help}\n# TYPE {name} gauge\n"));
    }

    fn line(&mut self, name: &str, labels: &str, value: &str) {
        let comma = if labels.is_empty() { "" } else { "," };
        self.out.push_str(&format!("{name}{{cluster=\"{}\"{comma}{labels}}} {value}\n", self.cluster));
    }

    fn write_drift(&mut self, drift: &Drift) {
        self.head("quorate_drift_findings", "Number of findings in the last drift check, by severity.");
        for severity in [Severity::Critical, Severity::Warning] {
            let labels = format!("severity=\"{}\"", severity.word());
            self.line("quorate_drift_findings", &labels, &drift.count(severity).to_string());
        }
        self.head(
            "quorate_drift_finding",
            "Number of findings in the last drift check, by check and member. The member is empty for cluster-wide \
             findings.",
        );
        for result in drift.checks.iter().filter(|result| result.outcome == Outcome::Found) {
            let member = result.member.as_ref().map(|member| label(member.as_str())).unwrap_or_default();
            let own = drift
                .findings
                .iter()
                .filter(|finding| finding.check == result.check && finding.member == result.member);
            let labels = format!(
                "check=\"{}\",severity=\"{}\",member=\"{member}\"",
                result.check.name(),
                result.check.severity().word()
            );
            self.line("quorate_drift_finding", &labels, &own.count().to_string());
        }
        self.head("quorate_drift_checks", "Number of individual checks in the last drift check, by outcome.");
        let word_of = |outcome: &Outcome| match outcome {
            Outcome::Holds => "holds",
            Outcome::Found => "found",
            Outcome::Ignored => "ignored",
            Outcome::NotMade { .. } => "not-made",
        };
        for word in ["holds", "found", "ignored", "not-made"] {
            let number = drift.checks.iter().filter(|result| word_of(&result.outcome) == word).count();
            self.line("quorate_drift_checks", &format!("outcome=\"{word}\""), &number.to_string());
        }
        self.head("quorate_drift_run_under_way", "Whether a run is changing the cluster (1) or not (0).");
        self.line("quorate_drift_run_under_way", "", if drift.under_way.is_some() { "1" } else { "0" });
        self.head("quorate_certificate_not_after_seconds", "Unix time at which a member's certificate expires.");
        for end in &drift.certificates {
            let Some(at) = seconds(&end.not_after) else { continue };
            let labels = format!(
                "member=\"{}\",option=\"{}\",path=\"{}\"",
                label(end.member.as_str()),
                label(&end.option),
                label(&end.path)
            );
            self.line("quorate_certificate_not_after_seconds", &labels, &at.to_string());
        }
        if let Some(at) = drift.newest_backup.as_deref().and_then(seconds) {
            self.head("quorate_backup_newest_seconds", "Unix time at which the newest backup was taken.");
            self.line("quorate_backup_newest_seconds", "", &at.to_string());
        }
    }
}

fn seconds(timestamp: &str) -> Option<i64> {
    Some(OffsetDateTime::parse(timestamp, &Rfc3339).ok()?.unix_timestamp())
}

/// Escapes a label value: hidden characters are made visible, and the format's three special characters are escaped.
fn label(text: &str) -> String {
    escape(text).replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}
