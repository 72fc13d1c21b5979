//! One cluster's result, in a few words.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::Serialize;

use crate::drift::status::Status;
use crate::drift::sweep::Checked;
use crate::drift::trouble::{StoredTrouble, Trouble};
use crate::drift::{Finding, Severity};
use crate::health::exposure::Exposure;
use crate::journal::Ending;
use crate::plan::commands::fleet::ClusterPlan;
use crate::plan::model::Plan;
use crate::session::BackupSummary;
use crate::session::fleet::waves::Skip;
use crate::units::{ClusterName, Version, distinct};
use crate::view::health::drift::unknown_count;
use crate::view::health::status::members_up;
use crate::view::plans::plan::{change_summary, version_path};
use crate::view::records::history::describe_ending;
use crate::view::rehearsal::result_word;
use crate::view::terminal::page::Tone;
use crate::view::terminal::words::{count, format_duration};

/// The result for one cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "FleetRow"))]
pub(crate) struct Row {
    pub cluster: ClusterName,
    /// The cluster's `wave`, for `plan` and `apply`.
    pub wave: Option<u32>,
    pub outcome: ClusterOutcome,
    /// The running versions (`status`, `drift`, `backup`), or the planned path (`plan`, `apply`).
    pub version: Option<String>,
    /// The known flaws of its release (`drift`).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub exposure: Option<Exposure>,
    /// A one-line summary.
    pub detail: String,
    /// Why the command failed for this cluster.
    #[serde(serialize_with = "serialize_error")]
    #[cfg_attr(test, schemars(with = "Option<StoredTrouble>"))]
    pub error: Option<Trouble>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, strum::IntoStaticStr)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "FleetOutcome"))]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "lowercase")]
pub(crate) enum ClusterOutcome {
    Healthy,
    #[strum(serialize = "no drift")]
    NoDrift,
    #[strum(serialize = "backed up")]
    BackedUp,
    Applied,
    #[strum(serialize = "to change")]
    Changes,
    #[strum(serialize = "unchanged")]
    NoChanges,
    Unhealthy,
    Drifted,
    /// No drift was found, but some checks could not run.
    Unknown,
    Paused,
    Interrupted,
    /// The cluster was not started, because of another cluster or a signal.
    Skipped,
    /// There is no safe plan.
    Refused,
    Failed,
    /// No shard has reported on the cluster.
    Missing,
    /// `maintain` leaves something to a person.
    Blocked,
}

impl ClusterOutcome {
    pub(in crate::view) fn word(self) -> &'static str {
        self.into()
    }

    pub(in crate::view) fn tone(self) -> Tone {
        match self {
            Self::Healthy | Self::NoDrift | Self::BackedUp | Self::Applied => Tone::Good,
            Self::NoChanges => Tone::Plain,
            Self::Changes | Self::Drifted | Self::Unknown | Self::Paused | Self::Interrupted | Self::Skipped => {
                Tone::Warn
            }
            Self::Unhealthy | Self::Refused | Self::Failed | Self::Missing | Self::Blocked => Tone::Bad,
        }
    }
}

impl Row {
    pub(in crate::view) fn new(
        cluster: &ClusterName,
        outcome: ClusterOutcome,
        version: Option<String>,
        detail: String,
    ) -> Self {
        Self { cluster: cluster.clone(), wave: None, outcome, version, exposure: None, detail, error: None }
    }

    pub(crate) fn of_error(cluster: &ClusterName, outcome: ClusterOutcome, error: Trouble) -> Self {
        let detail = error.observed.lines().next().unwrap_or_default().to_owned();
        Self { error: Some(error), ..Self::new(cluster, outcome, None, detail) }
    }

    pub(crate) fn of_status(status: &Status) -> Self {
        let (outcome, detail) = match status.is_healthy() {
            true if status.unknown.is_empty() => (ClusterOutcome::Healthy, members_up(status)),
            true => {
                (ClusterOutcome::Healthy, format!("{}; {}", members_up(status), unknown_count(status.unknown.len())))
            }
            false => (ClusterOutcome::Unhealthy, format!("{}; {}", members_up(status), failed_checks(&status.wrong))),
        };
        let version = joined(&status.members.iter().filter_map(|member| member.version.clone()).collect());
        Self::new(&status.cluster, outcome, version, with_run(detail, status.under_way.as_deref()))
    }

    pub(crate) fn of_check(checked: &Checked) -> Self {
        let drift = match &checked.drift {
            Ok(drift) => drift,
            Err(error) => return Self::of_error(&checked.cluster, ClusterOutcome::Failed, error.clone()),
        };
        let findings = count(drift.findings.len(), "finding");
        let checks = failed_checks(&drift.findings);
        let (outcome, detail) = match drift.count(Severity::Critical) {
            _ if drift.is_clear() => (ClusterOutcome::NoDrift, String::new()),
            _ if drift.is_none() => (ClusterOutcome::Unknown, unknown_count(drift.unknown().count())),
            0 => (ClusterOutcome::Drifted, format!("{findings}: {checks}")),
            critical => (ClusterOutcome::Drifted, format!("{findings} ({critical} critical): {checks}")),
        };
        let detail = with_run(detail, drift.under_way.as_deref());
        Self { exposure: drift.exposure.clone(), ..Self::new(&drift.cluster, outcome, joined(&drift.running), detail) }
    }

    pub(crate) fn of_doctor(report: &crate::doctor::DoctorReport) -> Self {
        let mut row = Self::of_status(&report.status);
        if !report.is_healthy() {
            row.outcome = ClusterOutcome::Unhealthy;
        }
        let checks: BTreeSet<&str> = report.findings.iter().map(|finding| finding.check.name()).collect();
        if !checks.is_empty() {
            row.detail.push_str(&format!("; {}", Vec::from_iter(checks).join(", ")));
        }
        if !report.unchecked.is_empty() {
            row.detail.push_str(&format!("; {} not measured", report.unchecked.len()));
        }
        row
    }

    pub(crate) fn of_plan(plan: &Plan) -> Self {
        let (outcome, detail) = match plan.is_empty() {
            true if plan.finds_differences() => {
                (ClusterOutcome::Changes, "nothing to apply, but it does not match the spec".to_owned())
            }
            true => (ClusterOutcome::NoChanges, String::new()),
            false if plan.rehearsal.is_none() => (ClusterOutcome::Changes, change_summary(plan)),
            false => {
                let result = result_word(plan);
                (ClusterOutcome::Changes, format!("rehearsal {result}; {}", change_summary(plan)))
            }
        };
        Self::new(&plan.cluster, outcome, Some(version_path(plan).join(" -> ")), detail)
    }

    pub(crate) fn of_run(plan: &Plan, ending: &Ending, took: Duration) -> Self {
        let described = || describe_ending(ending).1;
        let (outcome, detail) = match ending {
            Ending::Succeeded if plan.leaves_changes() => {
                (ClusterOutcome::Paused, "its members are started, but changes remain".to_owned())
            }
            Ending::Succeeded if plan.differences_left > 0 && !plan.precedes_refusal => {
                (ClusterOutcome::Applied, format!("took {}; it still differs from the spec", format_duration(took)))
            }
            Ending::Succeeded => (ClusterOutcome::Applied, format!("took {}", format_duration(took))),
            Ending::Held { .. } | Ending::WindowClosed { .. } | Ending::Postponed { .. } => {
                (ClusterOutcome::Paused, described())
            }
            Ending::Interrupted { .. } => (ClusterOutcome::Interrupted, described()),
            Ending::Failed { .. } => (ClusterOutcome::Failed, described()),
        };
        Self { outcome, detail, ..Self::of_plan(plan) }
    }

    pub(crate) fn of_skip(cluster: &ClusterName, why: &Skip) -> Self {
        let detail = match why {
            Skip::EarlierWave(other) => format!("waits for {other}, which is in an earlier wave"),
            Skip::SharedHost(other) => format!("shares a host with {other}, which has a member down"),
            Skip::Signal(signal) => format!("not started, because of {signal}"),
        };
        Self::new(cluster, ClusterOutcome::Skipped, None, detail)
    }

    pub(crate) fn of_skipped_plan(skipped: &ClusterPlan, why: &Skip) -> Self {
        let version = Self::of_plan(&skipped.plan).version;
        Self { wave: skipped.wave.0, version, ..Self::of_skip(&skipped.plan.cluster, why) }
    }

    pub(crate) fn of_backup(backup: &BackupSummary) -> Self {
        let detail = format!(
            "{} ({}, {})",
            backup.id,
            backup.size,
            crate::view::terminal::words::verdict(backup.disagreement.as_ref())
        );
        let outcome = if backup.disagreement.is_some() { ClusterOutcome::Unhealthy } else { ClusterOutcome::BackedUp };
        Self::new(&backup.cluster, outcome, Some(backup.version.to_string()), detail)
    }
}

fn joined(versions: &BTreeSet<Version>) -> Option<String> {
    (!versions.is_empty()).then(|| versions.iter().map(ToString::to_string).collect::<Vec<_>>().join(", "))
}

/// Names each failed check once, in the order of the findings.
fn failed_checks(findings: &[Finding]) -> String {
    distinct(findings.iter().map(|finding| finding.rule.name())).join(", ")
}

fn with_run(detail: String, under_way: Option<&str>) -> String {
    match (under_way, detail.is_empty()) {
        (None, _) => detail,
        (Some(_), true) => "a run is in progress".to_owned(),
        (Some(_), false) => format!("a run is in progress; {detail}"),
    }
}

fn serialize_error<S: serde::Serializer>(error: &Option<Trouble>, serializer: S) -> Result<S::Ok, S::Error> {
    error.clone().map(StoredTrouble::from).serialize(serializer)
}
