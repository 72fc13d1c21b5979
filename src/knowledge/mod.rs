//! Facts about etcd versions.
//!
//! The input is the built-in `modules/etcd/*.hcl` files, optionally overlaid with a user's directory. The output is
//! typed facts: the minor versions and each rung's requirements, hazards and rollback rule, as well as options by
//! version, releases, features, log patterns and wait times. Every fact has a stable name and a source. Loading checks
//! the data for gaps, so a rung without a rollback rule is an error up front.
//!
//! This module answers "does fact F apply to version V". It makes no decisions, reads no hosts and knows nothing about
//! plans. No other module compares versions to establish an etcd fact.

mod backup;
mod block;
mod config;
mod error;
mod explain;
mod fact;
mod fatal;
mod feature;
mod files;
mod flag;
mod flaw;
mod listeners;
mod load;
mod log;
mod os_error;
mod pattern;
mod release;
mod requirement;
mod rung;
mod timing;
mod versions;

#[cfg(test)]
mod tests;

#[cfg(test)]
pub use config::LooksAt;
#[cfg(test)]
pub use fact::Source;
#[cfg(test)]
pub use log::LogMoment;
#[cfg(test)]
pub use rung::OldBinary;
use std::path::Path;

pub use backup::{BackupRule, KeySpace, RestoreMeans, RestoreRule};
pub use config::{Condition, ConfigRule, ConfigRuleKind, Effect, YamlType};
pub use error::KnowledgeError;
pub use explain::{Explanation, FactKind};
pub use fact::Fact;
pub(crate) use fatal::{Crash, Stall, fatal_message, most_repeated_warning, peer_error};
pub use feature::{ClientApi, Feature, FeatureFact, Features};
pub use files::option_types;
pub use flag::{Flag, FlagKind, FlagState, Replacement};
pub(crate) use flaw::{ClientChange, Flaw, FlawCondition, FlawKind};
pub(crate) use listeners::{may_lose_plain_listener, plain_listener_fix};
pub use log::{LogLevel, LogPattern, LogVerdict};
pub(crate) use os_error::{Errno, OsError};
pub use release::{Defect, Line, ReleaseStatus, Support, Weight};
pub use requirement::{Check, Hazard, HazardCure, HazardKind, Requirement, Severity, When};
pub use rung::{Affected, Change, Downgrade, MixedRollback, RollbackMethod, Rung};
pub use timing::Timing;
pub use versions::Versions;

use crate::units::{Minor, Version};

/// All known facts. They are loaded once and then shared read-only.
#[derive(Debug, Clone)]
pub struct Knowledge {
    /// The minor versions, in ascending order.
    minors: Vec<Minor>,
    lines: Vec<Line>,
    flaws: Vec<Flaw>,
    client_changes: Vec<ClientChange>,
    rungs: Vec<Rung>,
    flags: Vec<Flag>,
    features: Vec<FeatureFact>,
    config_rules: Vec<ConfigRule>,
    logs: Vec<LogPattern>,
    backups: Vec<BackupRule>,
    restores: Vec<RestoreRule>,
    timing: Timing,
    notes: Vec<Fact>,
    without_snap_files: Vec<Versions>,
}

impl Knowledge {
    /// Loads the facts that are built into this binary.
    pub fn embedded() -> Result<Self, KnowledgeError> {
        load::assemble("this binary", &files::built_in())
    }

    /// Loads the built-in facts, overlaid with the files in `dir`. A file replaces the built-in file with the same path
    /// (such as `rungs/3.1-3.2.hcl`), and other files are added.
    pub fn load(dir: Option<&Path>) -> Result<Self, KnowledgeError> {
        match dir {
            None => Self::embedded(),
            Some(dir) => load::assemble(&dir.display().to_string(), &files::with_overlay(dir)?),
        }
    }

    /// Returns the minor versions, lowest first.
    pub fn minors(&self) -> &[Minor] {
        &self.minors
    }

    pub fn next_minor(&self, minor: Minor) -> Option<Minor> {
        let index = self.minors.binary_search(&minor).ok()?;
        self.minors.get(index + 1).copied()
    }

    pub fn previous_minor(&self, minor: Minor) -> Option<Minor> {
        let index = self.minors.binary_search(&minor).ok()?;
        self.minors.get(index.checked_sub(1)?).copied()
    }

    pub fn rung(&self, from: Minor, to: Minor) -> Option<&Rung> {
        self.rungs.iter().find(|rung| rung.from == from && rung.to == to)
    }

    /// Returns whether any version on the upgrade path, up to and including `to`, rejects user data in the v2 store.
    pub fn path_rejects_v2_content(&self, from: Minor, to: &Version) -> bool {
        let ahead = self.rungs.iter().filter(|rung| rung.from >= from && rung.to <= to.minor());
        ahead.flat_map(|rung| &rung.requirements).any(|requirement| matches!(requirement.check, Check::NoV2Content {}))
    }

    /// Whether the rung from `from` toward `to` depends on the v2 entries in the members' WALs.
    pub(crate) fn next_rung_rejects_v2_entries(&self, from: Minor, to: &Version) -> bool {
        let next = self.rungs.iter().filter(|rung| rung.from == from && rung.to <= to.minor());
        next.flat_map(|rung| &rung.hazards).any(|hazard| matches!(hazard.hazard, HazardKind::V2EntriesInWal { .. }))
    }

    /// Whether a rung between these versions begins to read the members from a database that may have them wrong.
    pub(crate) fn path_trusts_stored_members(&self, from: Minor, to: Minor) -> bool {
        let rungs = self.rungs.iter().filter(|rung| rung.from >= from && rung.to <= to);
        let mut hazards = rungs.flat_map(|rung| &rung.hazards);
        hazards.any(|hazard| matches!(hazard.hazard, HazardKind::MembershipStoresDiffer { .. }))
    }

    /// Returns the rung that leads to this minor version, if etcd can downgrade a cluster that has completed it.
    pub fn rung_down_from(&self, minor: Minor) -> Option<&Rung> {
        let rung = self.rung(self.previous_minor(minor)?, minor)?;
        rung.downgrade.as_ref().map(|_| rung)
    }

    /// Returns the lowest minor version to which a cluster at `minor` can be downgraded without data loss.
    pub fn lowest_by_downgrade(&self, minor: Minor) -> Option<Minor> {
        let mut lowest = None;
        while let Some(rung) = self.rung_down_from(lowest.unwrap_or(minor)) {
            lowest = Some(rung.from);
        }
        lowest
    }

    pub fn rungs(&self) -> &[Rung] {
        &self.rungs
    }

    /// Returns the releases of a minor version.
    pub fn line(&self, minor: Minor) -> Option<&Line> {
        self.lines.iter().find(|line| line.minor == minor)
    }

    /// Returns the minor versions that still get fixes, lowest first.
    pub(crate) fn supported_lines(&self) -> impl Iterator<Item = &Line> {
        self.lines.iter().filter(|line| line.support == Support::Supported)
    }

    /// The date of the newest release that the facts list.
    pub(crate) fn date(&self) -> Option<&str> {
        self.supported_lines().filter_map(|line| line.released.as_deref()).max()
    }

    pub(crate) fn newest_release_date(&self) -> Option<jiff::civil::Date> {
        self.date()?.parse().ok()
    }

    /// Whether the version saves each raft snapshot as a `.snap` file. Otherwise any such file is a leftover.
    pub(crate) fn writes_snap_files(&self, version: &Version) -> bool {
        !self.without_snap_files.iter().any(|versions| versions.contains(version))
    }

    pub fn release_status(&self, version: &Version) -> ReleaseStatus<'_> {
        let released = self.lines.iter().filter(|line| line.support != Support::PreRelease);
        let newest = released.map(|line| line.minor).max().unwrap_or(version.minor());
        self.line(version.minor()).map_or(ReleaseStatus::UnknownMinor { newest }, |line| line.release_status(version))
    }

    /// Returns the latest patch release of a minor version, which a multi-version upgrade uses.
    pub fn latest(&self, minor: Minor) -> Option<&Version> {
        self.line(minor).map(|line| &line.latest)
    }

    /// Returns the known defects of a version, whether or not it is a target.
    pub fn defects<'a>(&'a self, version: &'a Version) -> impl Iterator<Item = &'a Defect> {
        let lines = self.lines.iter().filter(|line| line.minor == version.minor());
        lines.flat_map(|line| &line.defects).filter(|defect| defect.versions.contains(version))
    }

    pub fn features(&self, version: &Version) -> Features {
        feature::features_of(&self.features, version)
    }

    /// Returns whether it is safe to make this member propose an entry that needs `feature` to be applied. Every
    /// version that can be in its cluster must have the feature. The cluster version is the lowest minor version among
    /// the members, and the others are at most one above it. If the cluster version is unknown, the minor versions
    /// directly below and above the member's are assumed to be present.
    pub fn all_apply(&self, feature: Feature, server: &Version, cluster: Option<&Version>) -> bool {
        let own = server.minor();
        let lowest = cluster.map(Version::minor).or_else(|| self.previous_minor(own)).unwrap_or(own).min(own);
        let highest = if cluster.is_some() { self.next_minor(lowest) } else { self.next_minor(own) };
        let Some(fact) = self.features.iter().find(|fact| fact.feature == feature) else { return false };
        [Some(lowest), Some(own), highest].into_iter().flatten().all(|minor| fact.versions.touches(minor))
    }

    pub fn flag(&self, name: &str) -> Option<&Flag> {
        self.flags.binary_search_by(|flag| flag.name.as_str().cmp(name)).ok().and_then(|index| self.flags.get(index))
    }

    pub fn flag_state(&self, name: &str, version: &Version) -> FlagState<'_> {
        self.flag(name).map_or(FlagState::Unknown, |flag| flag.state(version))
    }

    /// Returns whether a version has an option with this name.
    pub fn has_flag(&self, name: &str, version: &Version) -> bool {
        !matches!(self.flag_state(name, version), FlagState::Absent { .. } | FlagState::Unknown)
    }

    pub fn flags(&self) -> &[Flag] {
        &self.flags
    }

    /// Returns the rules that a member's configuration must satisfy to run this version.
    pub fn config_rules<'a>(&'a self, version: &'a Version) -> impl Iterator<Item = &'a ConfigRule> {
        self.config_rules.iter().filter(|rule| rule.versions.contains(version))
    }

    pub fn backup_rules<'a>(&'a self, version: &'a Version) -> impl Iterator<Item = &'a BackupRule> {
        self.backups.iter().filter(|rule| rule.versions.contains(version))
    }

    /// Returns whether this version has a v2 store, and the tool that backs it up.
    pub fn backs_up_v2(&self, version: &Version) -> bool {
        self.backup_rules(version).any(|rule| rule.saves == KeySpace::V2)
    }

    /// Returns how to restore a backup of one version to another, or `None` if that is not allowed.
    pub fn restore_rule(&self, saves: KeySpace, taken_on: &Version, into: &Version) -> Option<&RestoreRule> {
        self.restores.iter().find(|rule| rule.saves == saves && rule.of.contains(taken_on) && rule.into.contains(into))
    }

    /// Returns all rules for restoring a backup that was taken on this version.
    pub fn restore_rules<'a>(
        &'a self,
        saves: KeySpace,
        taken_on: &'a Version,
    ) -> impl Iterator<Item = &'a RestoreRule> {
        self.restores.iter().filter(move |rule| rule.saves == saves && rule.of.contains(taken_on))
    }

    pub fn timing(&self) -> &Timing {
        &self.timing
    }

    /// Classifies a log line of a member with this version.
    pub fn classify_log_line(&self, version: &Version, line: &str) -> LogVerdict<'_> {
        log::classify(&self.logs, version, line)
    }
}
