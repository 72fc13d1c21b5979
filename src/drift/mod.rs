//! Finds where a live cluster differs from its spec or is unhealthy.
//!
//! The input is the declared cluster, one observation of it, the etcd knowledge, the history from the state directory
//! and the current time. The output is a [`Drift`], which lists every check with its outcome and every finding with its
//! declared and observed values, or a [`status::Status`], which describes each member. All functions are pure: no I/O
//! and no clock. The checks of health are those of `health`, which the planner refuses on under the same
//! names.

mod baseline;
pub mod change;
mod cluster;
mod finding;
mod fixes;
mod host;
mod judge;
pub(crate) mod latest;
pub(crate) mod left;
mod manual;
pub(crate) mod memory;
pub(crate) mod muting;
mod restart;
mod restorable;
mod runtimes;
pub(crate) mod schedule;
pub mod status;
pub(crate) mod sweep;
#[cfg(test)]
pub(crate) mod tests;
pub(crate) mod trouble;

use std::collections::BTreeSet;
use std::time::Duration;

pub use baseline::Baseline;
pub use finding::Finding;
use judge::Judge;
pub(crate) use manual::with_reverts;
use restart::RestartBlockers;
use serde::{Deserialize, Serialize};

use crate::diff::certificates::Observed;
use crate::diff::{Aspect, Diff, obsolete};
use crate::erased::Order as _;
use crate::facts::identity::KnownBackup;
use crate::facts::inventory::Inventory;
use crate::facts::log_damage::LogDamage;
use crate::facts::survey::Survey;
pub(crate) use crate::health::catalogue::{Check, Severity};
use crate::health::causes::{self, Cause, RunHistory};
use crate::health::exposure::Exposure;
use crate::health::{NotMade, one};
use crate::knowledge::Knowledge;
use crate::plan::commands::rebuild::outlook::RestoreOutlook;
use crate::plan::commands::unattended::Owed;
use crate::plan::model::ReleasePin;
use crate::spec::model::{Cluster, DriftPolicy, ExposurePolicy, ToolPolicy};
use crate::units::{ClusterName, MemberName, Span, Timestamp, Version};

/// The input of drift detection.
#[derive(Clone, Copy)]
pub struct Input<'a> {
    pub cluster: &'a Cluster,
    pub policy: &'a DriftPolicy,
    pub inventory: &'a Inventory,
    pub knowledge: &'a Knowledge,
    /// The declared release for each architecture, if it is on this machine. A drift check never fetches a release.
    pub releases: &'a [ReleasePin],
    /// The user's template for the units that quorate creates.
    pub unit_template: Option<&'a str>,
    pub memory: &'a Memory,
    pub now: Timestamp,
}

/// The history of a cluster, from the state directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Memory {
    /// The latest run that set out to change the cluster, or why the runs cannot be read.
    pub last_run: Result<Option<LastRun>, String>,
    /// The latest backup of the cluster, or why the backups cannot be read.
    pub newest_backup: Result<Option<NewestBackup>, String>,
    /// What to do if the backups cannot be read.
    pub backup_hints: Vec<crate::units::Fix>,
    /// The time up to which the change log can restore every write, or why it can restore nothing. `None` if the store is
    /// known to have no log.
    pub log_until: Option<Result<Timestamp, String>>,
    /// `None` if there is no log, or it cannot be read.
    pub log_damage: Option<Vec<LogDamage>>,
    /// The baseline of the members' startup options, if an earlier check recorded one.
    pub as_left: Option<Baseline>,
}

impl Memory {
    fn has_damaged_baseline(&self) -> bool {
        self.as_left.as_ref().is_some_and(|as_left| as_left.was_damaged)
    }

    /// Returns whether `apply` has found nothing left to do since `run`.
    fn is_baseline_newer_than(&self, run: &LastRun) -> bool {
        self.as_left.as_ref().is_some_and(|as_left| as_left.is_after_run(&run.id))
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewestBackup {
    pub id: String,
    /// When the cluster was observed, in RFC 3339 format (UTC).
    pub taken_at: Timestamp,
    /// Set if the cluster is backed up on a schedule.
    pub interval: Option<Span>,
}

impl NewestBackup {
    /// The clocks of two controllers may differ by this much.
    const CLOCK_TOLERANCE: Duration = Duration::from_secs(60);

    /// Chooses among backups that have the oldest data first. One that is dated in the future has an unknown age, but is no
    /// older than the one before it, which therefore stands in for it.
    pub(crate) fn among(backups: &[&KnownBackup], now: Timestamp) -> Option<Self> {
        let dated = backups.iter().rfind(|backup| backup.taken_at <= now + Self::CLOCK_TOLERANCE);
        let newest = dated.or(backups.last())?;
        let interval = schedule::interval(backups.iter().copied());
        Some(Self { id: newest.id.clone(), taken_at: newest.taken_at.whole_second(), interval })
    }

    /// Returns `None` if it is dated in the future.
    pub(crate) fn age(&self, now: Timestamp) -> Option<Duration> {
        (self.taken_at <= now + Self::CLOCK_TOLERANCE).then(|| now.since(self.taken_at))
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LastRun {
    pub id: String,
    pub outcome: RunOutcome,
}

/// The outcome or current status of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RunOutcome {
    Succeeded,
    /// Paused at the spec's `hold_before` or `hold_after`.
    Held,
    Interrupted {
        signal: String,
    },
    Failed {
        reason: String,
    },
    /// Running: it currently holds the state lock.
    UnderWay,
    /// The journal has no final entry, and no process is left to write one.
    Died {
        /// The signal that had asked the run to stop, if any. A second signal terminates a run immediately.
        after_signal: Option<String>,
    },
    Unreadable {
        reason: String,
    },
}

/// The result of a drift check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Drift {
    pub cluster: ClusterName,
    pub declared: Version,
    /// The versions that the responding members run, in ascending order.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub running: BTreeSet<Version>,
    /// When the cluster was observed, in RFC 3339 format (UTC).
    pub looked_at: Timestamp,
    /// The ID of a run in progress, if any. Whatever it is changing is in an intermediate state.
    pub under_way: Option<String>,
    /// The findings that this run explains. No notification is sent about them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) muted: Vec<change::Key>,
    /// Every check and its outcome: the cluster's checks first, then each member's in the order of the spec.
    pub checks: Vec<CheckResult>,
    pub findings: Vec<Finding>,
    /// The root causes of the findings, in the order in which to cure them. Some findings may have none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub causes: Vec<Cause>,
    /// The expiry times of the members' certificates.
    pub certificates: Vec<CertificateEnd>,
    /// When the latest backup was taken, in RFC 3339 format. `None` if there is no backup or the time is unknown.
    pub newest_backup: Option<Timestamp>,
    /// The known flaws of the members' releases. Absent if that is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) exposure: Option<Exposure>,
    /// Findings that are not drift, because the spec does not ask for their check.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) advice: Vec<Finding>,
}

/// A check and its outcome.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CheckResult {
    pub check: Check,
    /// The member that was checked, or `None` for the whole cluster.
    pub member: Option<MemberName>,
    #[serde(flatten)]
    pub outcome: Outcome,
    /// The check was not made although it applies, because something that it reads could not be read.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unknown: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "outcome", rename_all = "kebab-case")]
pub enum Outcome {
    Holds,
    Found,
    /// The spec ignores what this check would find.
    Ignored,
    /// The check does not apply, or is `unknown`.
    NotMade {
        why: String,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CertificateEnd {
    pub member: MemberName,
    pub option: String,
    pub path: String,
    /// The expiry time, in RFC 3339 format.
    pub not_after: Timestamp,
}

/// Keeps the causes that show in a finding. The others are ignored by the spec, or no matter of health.
fn causes_of(findings: &[Finding], mut causes: Vec<Cause>) -> Vec<Cause> {
    causes.retain(|cause| findings.iter().any(|finding| finding.cause(std::slice::from_ref(cause)).is_some()));
    causes
}

impl Drift {
    pub fn is_none(&self) -> bool {
        self.findings.is_empty()
    }

    /// Returns the checks that should have run and could not.
    pub(crate) fn unknown(&self) -> impl Iterator<Item = &CheckResult> {
        self.checks.iter().filter(|result| result.unknown)
    }

    /// Returns whether every check that applies has passed, or is ignored.
    pub(crate) fn is_clear(&self) -> bool {
        self.is_none() && self.unknown().next().is_none()
    }

    pub fn count(&self, severity: Severity) -> usize {
        self.findings.iter().filter(|finding| finding.severity() == severity).count()
    }

    /// Returns the exposure if it is only advice, which it is unless the spec makes it a check or ignores it.
    pub(crate) fn advised_exposure(&self) -> Option<&Exposure> {
        let is_a_check = self.checks.iter().any(|result| result.check == Check::ReleaseExposure);
        self.exposure.as_ref().filter(|exposure| !exposure.is_none() && !is_a_check)
    }

    /// Returns whether no host could be reached, in which case nothing is known.
    pub fn no_host_reached(&self) -> bool {
        let reached =
            self.checks.iter().filter(|made| matches!(made.check, Check::HostReachable | Check::MemberAnswers));
        reached.map(|made| &made.outcome).all(|outcome| *outcome != Outcome::Holds)
    }
}

/// Plans the suggested commands, which takes more of the state than a check does.
pub(crate) type ReviseAdvice<'a> = &'a dyn Fn(&mut [Cause]);

/// What only some callers observe. Each is either its value, or why it could not be read.
#[derive(Default)]
pub(crate) struct Extras<'a> {
    /// The members' files and the declared CAs.
    pub certificates: Option<&'a Result<Observed, String>>,
    /// `None` if the cluster has never had hooks or maintenance.
    pub owed: Option<Result<Vec<Owed>, String>>,
    pub history: RunHistory,
    pub revise_advice: Option<ReviseAdvice<'a>>,
    pub restore: Option<Result<RestoreOutlook, NotMade>>,
}

/// Compares the observed cluster with the spec and checks its health.
pub(crate) fn find(input: &Input<'_>, extras: &Extras<'_>) -> Drift {
    let certificates = extras.certificates;
    let diff = Diff::between(&crate::diff::DiffInput {
        cluster: input.cluster,
        inventory: input.inventory,
        knowledge: input.knowledge,
        certificates: certificates.and_then(|observed| observed.as_ref().ok()),
    });
    let cluster = obsolete::without_obsolete_settings(input.cluster, input.inventory, input.knowledge).cluster;
    let input = &Input { cluster: &cluster, ..*input };
    let survey = Survey::from_inventory(input.inventory);
    let blockers = RestartBlockers::find(input);
    let mut judge = Judge::new(input.policy);
    cluster::check(input, &survey, &mut judge);
    memory::check(input, &survey, &mut judge);
    if let Some(owed) = &extras.owed {
        judge.record(Check::NothingOwed, None, memory::nothing_owed(owed));
    }
    cluster::check_auth(input, &diff, &mut judge);
    if input.cluster.updates_kubeadm {
        let outgrown = crate::diff::kubeadm::outgrown_image(input.cluster, input.inventory);
        let judged =
            diff.judged(Aspect::Kubeadm, None).map(|differences| differences.into_iter().chain(outgrown).collect());
        judge.record(Check::SettingsAsDeclared, None, judged);
    }
    let exposure = Exposure::find(&input.cluster.version, &survey, input.knowledge);
    if input.policy.releases == ExposurePolicy::Warn || input.policy.ignore.contains(Check::ReleaseExposure.name()) {
        judge.record(Check::ReleaseExposure, None, exposure.clone().and_then(|exposure| one(exposure.problem())));
    }
    for member in &survey.members {
        host::check(input, &survey, member, &diff, &mut judge);
        host::check_urls(member, &diff, &mut judge);
        if let Some(observed) = certificates {
            let judged = match observed {
                Ok(_) => diff.judged(Aspect::Certificates, Some(&member.view.name)),
                Err(why) => Err(NotMade::unknown(why)),
            };
            judge.record(Check::CertificatesAsDeclared, Some(member.view), judged);
        }
        if input.cluster.tools == ToolPolicy::Update {
            judge.record(
                Check::ToolsAsDeclared,
                Some(member.view),
                diff.judged(Aspect::Tools, Some(&member.view.name)),
            );
        }
        blockers.report(input, &survey, member, &mut judge);
    }
    let mut advice =
        extras.restore.as_ref().map(|outlook| restorable::check(input, outlook, &mut judge)).unwrap_or_default();
    // This comes after the restore's check, which a critical finding would suppress.
    memory::check_encryption_chosen(input, &mut judge);
    let outdated = crate::health::exposure::outdated_facts(&survey, input.knowledge, input.now);
    advice.extend(fixes::as_advice(input, Check::ReleaseExposure, Vec::from_iter(outdated)));
    advice.extend(fixes::as_advice(input, Check::Clocks, cluster::check_clocks(input.inventory, &mut judge)));
    let (checks, found) = judge.finish();
    let last_seen = input.memory.as_left.as_ref().map(Baseline::last_seen).unwrap_or_default();
    let Input { cluster, inventory, knowledge, now, .. } = *input;
    let last_cluster_id = input.memory.as_left.as_ref().and_then(|baseline| baseline.cluster_id);
    let mut causes = causes::diagnose(&causes::DiagnosisInput {
        cluster,
        inventory,
        knowledge,
        last_seen: &last_seen,
        last_cluster_id,
        history: &extras.history,
        now,
    });
    if let Some(revise) = extras.revise_advice {
        revise(&mut causes);
    }
    let mut findings = fixes::advise(found, &causes, inventory);
    let causes = causes_of(&findings, causes);
    // Critical findings come first. Otherwise the order of the checks is kept.
    findings.order_by_key(|finding| finding.severity() != Severity::Critical);
    let last_run = input.memory.last_run.as_ref().ok().and_then(Option::as_ref);
    let newest_backup = input.memory.newest_backup.as_ref().ok().and_then(Option::as_ref);
    Drift {
        cluster: input.cluster.name.clone(),
        declared: input.cluster.version.clone(),
        running: survey.members.iter().filter_map(|it| Some(it.etcd()?.server_version.clone())).collect(),
        looked_at: input.inventory.taken_at,
        under_way: last_run.filter(|run| run.outcome == RunOutcome::UnderWay).map(|run| run.id.clone()),
        muted: Vec::new(),
        checks,
        findings,
        causes,
        certificates: host::certificate_expiries(&survey),
        newest_backup: newest_backup.map(|backup| backup.taken_at),
        exposure: exposure.ok(),
        advice,
    }
}
