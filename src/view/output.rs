//! The top-level object of every JSON output. The doc comments become the descriptions in docs/reference/schema.

use serde::Serialize;
use serde_json::Value;

use crate::doctor::DoctorReport;
use crate::drift::status::Status;
use crate::drift::sweep::Shards;
use crate::drift::{Drift, Finding};
use crate::execute::event::Event;
use crate::facts::holds::{Hold, Reservation};
use crate::health::causes::Cause;
use crate::journal::Line;
use crate::plan::commands::rollback::PointSet;
use crate::plan::commands::unattended::{Chore, Owed};
use crate::plan::model::{Plan, Refusal};
use crate::plan::preconditions::grounds::Grounds;
use crate::session::BackupSummary;
use crate::session::rehearse::Rehearsal;
use crate::state::Holder;
use crate::units::{ClusterName, MemberName, Minor, Revision, Sha256, Timestamp, Version};
use crate::view::explain::Explained;
use crate::view::fleet::{ClusterOutcome, FleetCommand, Row};
use crate::view::json::JSON_FORMAT;
use crate::view::progress::summary::SummaryJson;
use crate::view::records::backup_list::KeptBackup;
use crate::view::records::history::RunRecord;
use crate::view::records::maintenance::{CleanReport, PruneReport, Verified};

#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "kebab-case")]
pub(crate) enum Output<'a> {
    /// A plan: `plan`, `show`, `apply`, `rollback`, `restore`.
    Plan {
        cluster: &'a ClusterName,
        /// Whether there is anything to do.
        changes: bool,
        /// How many members are created, started or changed.
        members_changed: usize,
        /// The digest of the plan, by which a run refers to it.
        sha256: Sha256,
        plan: &'a Plan,
        /// What must be accepted by name before the plan changes anything.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        decisions: Vec<super::plans::decisions::DecisionEntry<'a>>,
        /// The latest rehearsal of the same change, without the checks' output. From `plan`, and for a saved plan.
        #[serde(skip_serializing_if = "Option::is_none")]
        rehearsal: Option<&'a Rehearsal>,
    },
    /// The member can stop now: `prepare-stop`.
    StopPrepared {
        cluster: &'a ClusterName,
        member: &'a MemberName,
        leader: Option<&'a MemberName>,
        reservation: &'a Reservation,
    },
    /// The pauses and the reservation that the state now has: `maintain pause`, `maintain resume`, `prepare-stop -release`.
    Holds { cluster: &'a ClusterName, holds: &'a [Hold] },
    /// What was taken off the record: `maintain dismiss`.
    Dismissed { cluster: &'a ClusterName, dismissed: &'a [Owed] },
    /// What a webhook receives when a job has ended or cannot be done: `maintain`.
    Maintenance {
        cluster: &'a ClusterName,
        at: crate::units::Timestamp,
        /// A one-line summary.
        text: &'a str,
        /// Null if it is about the cluster as a whole.
        task: Option<Chore>,
        outcome: ClusterOutcome,
    },
    /// No host asks for a reboot: `reboot -if-required`.
    NoReboot { cluster: &'a ClusterName },
    /// The result of a rehearsal on a clone: `rehearse`.
    Rehearsal { rehearsal: &'a Rehearsal },
    /// The current state of the cluster: `status`.
    Status {
        /// Whether the cluster is healthy.
        well: bool,
        status: &'a Status,
    },
    /// Measurements of the cluster, and findings by severity: `doctor`.
    Doctor {
        /// Whether the cluster is healthy, and all findings are only advice.
        well: bool,
        doctor: &'a DoctorReport,
    },
    /// Differences from the spec, and health problems: `drift`.
    Drift {
        /// The number of findings.
        count: usize,
        drift: &'a Drift,
    },
    /// The manual changes of a cluster: `plan -refresh-only`, `apply -refresh-only`.
    Refresh {
        cluster: &'a ClusterName,
        /// What becomes the drift baseline.
        changes: &'a [Finding],
        /// What stays a finding, because it differs from the spec or its member does not respond.
        remaining: &'a [Finding],
        /// Whether this command has accepted `changes`.
        accepted: bool,
    },
    /// The closing table of a command on many clusters: `status`, `drift`, `plan`, `apply`, `backup`. `apply` prints the
    /// table of its plan first.
    Fleet {
        command: FleetCommand,
        count: usize,
        clusters: &'a [Row],
        /// The merged shards: `drift -collect`.
        #[serde(skip_serializing_if = "Option::is_none")]
        shards: Option<&'a Shards>,
    },
    /// What a webhook receives when the findings change: `drift -every`.
    DriftChange {
        cluster: &'a str,
        /// When the backup was taken, in RFC 3339.
        at: Timestamp,
        /// A one-line summary.
        text: String,
        sight: Reachability,
        /// Why the check failed.
        why: Option<&'a str>,
        appeared: &'a [Finding],
        gone: &'a [Finding],
        /// The current number of findings, or null if the check failed.
        count: Option<usize>,
    },
    /// The spec written for an existing cluster: `import`.
    Import {
        file: String,
        cluster: &'a str,
        version: &'a Version,
        members: &'a [String],
        /// What a plan reports other than "no changes", and permissions that the account lacks.
        problems: Vec<crate::units::Fix>,
        /// What is wrong with the cluster, as `status` reports it.
        causes: &'a [Cause],
        /// Why the runtime is `external`, if it is.
        #[serde(skip_serializing_if = "Option::is_none")]
        external: Option<&'a str>,
    },
    /// The hosts that an import would contact: `import -inventory -dry-run`.
    Inventory { count: usize, hosts: &'a [crate::view::import::Login] },
    /// The values of the spec's `output` blocks by name: `output` without a name.
    Outputs { outputs: std::collections::BTreeMap<&'a str, OutputEntry> },
    /// The available kinds of rollback, when none was chosen: `rollback`, `plan -rollback`.
    RollbackChoices {
        cluster: &'a ClusterName,
        from: &'a Version,
        to: &'a Version,
        cluster_version: Minor,
        points: Option<PointsOption<'a>>,
        /// The reasons why there are no usable rollback points.
        points_missing: &'a [String],
        restore: Option<RestoreOption<'a>>,
        /// How etcd can downgrade the cluster, if it can.
        downgrade: Option<&'a str>,
        /// The version to declare so that `apply` downgrades the cluster.
        declare: Option<&'a Version>,
    },
    /// There is nothing to roll back: `rollback`, `plan -rollback`.
    NothingToRollBack { cluster: &'a str, why: &'a str },
    /// The reasons why there is no safe plan.
    Refused { cluster: &'a str, count: usize, refusals: Vec<RefusalJson<'a>> },
    /// What has changed since a saved plan was made.
    Stale {
        /// A rule name for `explain`.
        rule: &'a str,
        count: usize,
        differences: &'a [String],
    },
    /// The progress of a run.
    Event {
        /// The cluster, in a command on many clusters.
        #[serde(skip_serializing_if = "Option::is_none")]
        cluster: Option<&'a ClusterName>,
        /// When the backup was taken, in RFC 3339.
        at: Timestamp,
        /// The event's log line, or empty if it has none.
        message: String,
        event: &'a Event,
    },
    /// The outcome of a run.
    Summary { summary: SummaryJson<'a> },
    /// The stored backups: `backup list`.
    Backups {
        count: usize,
        backups: &'a [KeptBackup],
        /// Directories that are not valid backups, each with the reason.
        broken: Vec<String>,
        /// What the change logs can restore, oldest first. There is a gap between any two ranges of a cluster.
        #[serde(skip_serializing_if = "<[_]>::is_empty")]
        ranges: &'a [crate::session::change_log::LogRange],
        /// The damaged or missing files of the change logs and their backups.
        #[serde(skip_serializing_if = "<[_]>::is_empty")]
        damage: &'a [crate::session::change_log::ClusterDamage],
    },
    /// The revisions that changed some keys, oldest first: `backup log`.
    BackupLog {
        count: usize,
        revisions: &'a [crate::backup::log::Found],
        /// How to bring back what was deleted.
        #[serde(skip_serializing_if = "<[_]>::is_empty")]
        undo: &'a [crate::backup::log::Undo],
    },
    /// A snapshot file that was written: `backup export`.
    BackupExport { export: &'a crate::session::Exported },
    /// One line of `backup -every` or `backup -follow`.
    BackupEvent {
        at: crate::units::Timestamp,
        cluster: &'a ClusterName,
        event: &'a crate::session::follow::ServiceEvent,
    },
    /// The result of verifying backups: `backup verify`.
    BackupVerify { count: usize, bad: usize, backups: &'a [Verified] },
    /// Backups that were removed, or would be: `backup prune`.
    BackupPrune { prune: &'a PruneReport },
    /// A new backup: `backup`.
    Backup { backup: &'a BackupSummary },
    /// The stored runs: `runs`.
    Runs { count: usize, runs: &'a [RunRecord] },
    /// One run: `runs show`.
    Run {
        run: &'a RunRecord,
        /// Whether the last line of the journal is incomplete because the controller died while writing it.
        torn: bool,
        journal: &'a [Line],
        summary: Option<SummaryJson<'a>>,
    },
    /// The location of a run's report: `report`.
    Report { run: &'a str, path: String, bytes: usize },
    /// Leftover files on the hosts and the controller: `clean`.
    Clean { clean: &'a CleanReport },
    /// The clusters of the state and the spec: `state list`.
    StateList { count: usize, clusters: &'a [crate::session::state_clusters::ListedCluster] },
    /// The cluster that was accepted as the declared one: `state accept`.
    StateAccept { accepted: &'a crate::session::identity::Accepted },
    /// A cluster that was renamed or removed: `state mv`, `state rm`.
    StateChange { change: &'a crate::session::state_clusters::MovedRecords },
    /// What was copied from a local state to a shared one: `state migrate`.
    StateMigrate { from: String, to: String, clusters: &'a [crate::session::Migrated] },
    /// The state lock and its holder: `unlock`.
    Unlock { state: LockState, holder: Option<&'a Holder>, unlocked: bool },
    /// Errors and warnings in the spec: `validate`, and any command given an invalid spec.
    Diagnostics { valid: bool, error_count: usize, warning_count: usize, diagnostics: Vec<DiagnosticEntry> },
    /// Any other error, with hints.
    Error {
        /// The cluster, in a command on many clusters.
        #[serde(skip_serializing_if = "Option::is_none")]
        cluster: Option<&'a ClusterName>,
        /// A rule name for `explain`, if the error has one.
        rule: Option<&'a str>,
        message: &'a str,
        todo: &'a [crate::units::Fix],
    },
    /// The meaning of a name: `explain NAME`.
    Explanation {
        name: &'a str,
        is: Explained<'a>,
        /// The etcd versions and sources behind a rule about clusters.
        #[serde(skip_serializing_if = "Option::is_none")]
        grounds: Option<Grounds>,
    },
    /// All names that can be explained: `explain`.
    Names { names: Vec<NameEntry<'a>> },
    /// The version of quorate: `version`.
    Version {
        version: &'a str,
        /// The format of saved plans.
        plan_format: u32,
        /// The latest known patch of each supported minor version of etcd.
        #[serde(skip_serializing_if = "Option::is_none")]
        etcd_releases: Option<Vec<String>>,
        /// The date of the newest of them, as YYYY-MM-DD.
        #[serde(skip_serializing_if = "Option::is_none")]
        etcd_facts_date: Option<&'a str>,
    },
}

impl Output<'_> {
    /// The object with its `type` and `format`. Keys are sorted.
    pub(crate) fn to_value(&self) -> Value {
        #[derive(Serialize)]
        struct Versioned<'a> {
            format: u32,
            #[serde(flatten)]
            output: &'a Output<'a>,
        }
        serde_json::json!(Versioned { format: JSON_FORMAT, output: self })
    }
}

#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct OutputEntry {
    pub sensitive: bool,
    /// Null if the output is sensitive. `output NAME` prints it.
    pub value: Value,
}

/// Whether the cluster can be checked, compared with the previous check.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Reachability {
    AsBefore,
    Lost,
    Back,
}

/// A rollback to the members' rollback points.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct PointsOption<'a> {
    pub set: &'a PointSet,
    /// How many raft entries would be lost, if known.
    pub lost_raft_entries: Option<u64>,
    /// When the backup was taken, in RFC 3339.
    pub taken_last: Timestamp,
}

/// A rollback by restoring a backup.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct RestoreOption<'a> {
    pub id: &'a str,
    pub dir: &'a str,
    /// When the backup was taken, in RFC 3339.
    pub taken_at: Timestamp,
    pub revision: Option<Revision>,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum LockState {
    Free,
    Held,
    /// A holder on another machine never released it.
    Left,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct DiagnosticEntry {
    pub severity: Level,
    /// A rule name for `explain`.
    #[cfg_attr(test, schemars(with = "String"))]
    pub rule: Option<String>,
    pub summary: String,
    pub help: Option<String>,
    pub labels: Vec<Label>,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Level {
    Error,
    Warning,
    Advice,
}

/// A position in the spec. Lines and columns start at 1.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Label {
    pub text: Option<String>,
    /// Absent if the position is unknown, and null if the source has no name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub file: Option<Option<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "usize"))]
    pub line: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "usize"))]
    pub column: Option<usize>,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct NameEntry<'a> {
    pub name: &'a str,
    pub what: &'a str,
}

/// One reason why a plan was refused. There may be several.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "Refusal"))]
pub(crate) struct RefusalJson<'a> {
    /// The stable name of the rule.
    rule: &'a str,
    member: Option<&'a crate::units::MemberName>,
    host: Option<&'a str>,
    /// What was observed.
    seen: &'a str,
    /// What is expected.
    must: &'a str,
    /// How to fix it.
    fix: crate::units::Fix,
    source: Option<&'a str>,
    /// The file changes that quorate would make if the spec allowed them, in `diff -u` format.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    diff: &'a [String],
}

impl<'a> From<&'a Refusal> for RefusalJson<'a> {
    fn from(refusal: &'a Refusal) -> Self {
        Self {
            rule: refusal.rule.as_str(),
            member: refusal.member.as_ref(),
            host: refusal.host.as_deref(),
            seen: &refusal.observed,
            must: &refusal.expected,
            fix: refusal.joined_fix(),
            source: refusal.source.as_deref(),
            diff: &refusal.diff,
        }
    }
}
