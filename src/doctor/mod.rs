//! Explains a slow or growing cluster from two observations and one snapshot. No I/O and no clock.

mod database;
mod finding;
mod latency;
mod measure;
#[cfg(test)]
mod tests;
mod upkeep;

use std::collections::BTreeMap;
use std::time::Duration;

pub(crate) use finding::DoctorFinding;
pub(crate) use latency::{COMMIT, FSYNC, Limits, ROUND_TRIP};
pub(crate) use measure::{ClockOffset, Latency, Link, Measured, format_latency};
use serde::Serialize;

use crate::drift::status::Status;
use crate::drift::{NewestBackup, Outcome};
use crate::erased::Order as _;
use crate::facts::inventory::{Inventory, KeyUsage};
use crate::facts::survey::Survey;
use crate::health::catalogue::{DoctorCheck, DoctorSeverity};
use crate::health::causes::Cure;
use crate::health::exposure::Exposure;
use crate::knowledge::Knowledge;
use crate::spec::capabilities::MemberAccess;
use crate::spec::model::{Cluster, DriftPolicy};
use crate::units::{MemberName, Timestamp};

pub(crate) struct DoctorInput<'a> {
    pub cluster: &'a Cluster,
    pub policy: &'a DriftPolicy,
    pub knowledge: &'a Knowledge,
    /// The observations at the start and at the end of `window`.
    pub before: &'a Inventory,
    pub after: &'a Inventory,
    pub window: Duration,
    pub clocks: &'a BTreeMap<MemberName, ClockOffset>,
    /// `Err` says why the backups cannot be listed.
    pub newest_backup: Result<Option<NewestBackup>, String>,
    pub now: Timestamp,
}

#[derive(Debug, Clone, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct DoctorReport {
    /// The status at the end of the sample, for which hashes were compared.
    pub status: Status,
    pub sampled_ms: u64,
    /// The most severe first.
    pub findings: Vec<DoctorFinding>,
    /// The members that responded.
    pub members: Vec<Measured>,
    pub links: Vec<Link>,
    pub keys: Option<Keys>,
    /// The known flaws of the members' releases. Absent if that is unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub exposure: Option<Exposure>,
    /// What could not be checked, and why.
    pub unchecked: Vec<String>,
}

/// What fills the database.
#[derive(Debug, Clone, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Keys {
    /// The member or the backup that was read.
    pub source: String,
    #[serde(flatten)]
    pub usage: KeyUsage,
}

impl DoctorReport {
    pub fn is_healthy(&self) -> bool {
        self.status.is_healthy() && self.findings.iter().all(|finding| finding.severity == DoctorSeverity::Advice)
    }
}

/// `keys` may say why no snapshot was read.
pub(crate) fn examine(input: &DoctorInput<'_>, status: Status, keys: Result<Keys, String>) -> DoctorReport {
    let survey = Survey::from_inventory(input.after);
    let (members, links) = measure::all(input, &survey);
    let mut unchecked = Vec::new();
    let keys = keys.inspect_err(|why| unchecked.push(format!("what fills the database: {why}"))).ok();
    for member in members.iter().filter(|member| member.wal_fsync.is_none()) {
        unchecked.push(format!("the disk of {}: its metrics have no samples", member.name));
    }
    if survey.by_hash().is_none_or(|groups| groups.values().map(Vec::len).sum::<usize>() < members.len()) {
        unchecked.push("whether the members' data is equal: not all were hashed at the same revision".to_owned());
    }
    if status.is_healthy() {
        for result in &status.unknown {
            if let Outcome::NotMade { why } = &result.outcome {
                let member = result.member.as_ref().map(|name| format!(" of {name}")).unwrap_or_default();
                unchecked.push(format!("{}{member}: {why}", result.check.name()));
            }
        }
    }
    if let Err(why) = &input.newest_backup {
        unchecked.push(format!("the backups: {why}"));
    }
    let usage = keys.as_ref().map(|keys| &keys.usage);
    let mut findings = latency::findings(input, &survey, &members, &links);
    findings.extend(database::findings(input, &members, usage));
    let exposure = Exposure::find(&input.cluster.version, &survey, input.knowledge).ok();
    if exposure.is_none() {
        unchecked.push("security advisories: no member runs a release that quorate knows".to_owned());
    }
    findings.extend(upkeep::findings(input, &survey, usage));
    findings.extend(upkeep::gateway_users(input, &survey));
    findings.extend(exposure.as_ref().and_then(|exposure| upkeep::exposure(input, exposure)));
    if input.cluster.runtime.best_access() == MemberAccess::Host {
        let is_about_disk =
            |finding: &&mut DoctorFinding| matches!(finding.check, DoctorCheck::WalFsync | DoctorCheck::BackendCommit);
        for finding in findings.iter_mut().filter(is_about_disk) {
            finding.cures.push(Cure::move_data(&finding.members).when("once a faster disk is mounted"));
        }
    }
    findings.order_by_key(|finding| finding.severity);
    if !input.cluster.runtime.has_hosts() {
        unchecked.push(
            "the hosts' clocks, and the members' timeouts and compaction: there is no access to the hosts".to_owned(),
        );
        let hidden = survey.members.iter().filter(|member| member.is_behind_endpoint());
        unchecked
            .extend(hidden.map(|member| format!("{}: the one endpoint leads to another member", member.view.name)));
        findings.iter_mut().for_each(|finding| crate::health::causes::external::leave_to_own_tool(&mut finding.cures));
    }
    let sampled_ms = u64::try_from(input.window.as_millis()).unwrap_or(u64::MAX);
    DoctorReport { status, sampled_ms, findings, members, links, keys, exposure, unchecked }
}
