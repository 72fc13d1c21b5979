//! The drift checks and their stable names. A check that the planner also makes uses the planner's name.

use serde::Deserialize;
use serde::Deserializer;
use serde::Serialize;
use serde::Serializer;

use crate::diagnosis::Symptom;
use crate::plan::rules;
use crate::units::Rule;
use crate::units::RuleKind;

/// Defines [`Check`] from one table, with each check's name, severity and nature.
macro_rules! checks {
    ($($check:ident: $name:literal, $severity:ident, $nature:ident;)+) => {
        /// A drift check. `quorate explain NAME` describes each one.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Check {
            $($check,)+
        }

        impl Check {
            pub const ALL: [Self; [$($name,)+].len()] = [$(Self::$check,)+];

            const fn metadata(self) -> (&'static str, Severity, Nature) {
                match self {
                    $(Self::$check => ($name, Severity::$severity, Nature::$nature),)+
                }
            }
        }
    };
}

checks! {
    // Checks of the whole cluster.
    ClusterIdentity: "cluster-identity", Critical, Unwell;
    DataKept: "data-kept", Critical, Unwell;
    ClusterCreated: "cluster-created", Critical, Unwell;
    OneCluster: "one-cluster", Critical, Unwell;
    OneLeader: "one-leader", Critical, Unwell;
    LeaderStable: "leader-stable", Warning, Unwell;
    PeerLinks: "peer-links", Critical, Unwell;
    MemberListAgreed: "member-list-agreed", Critical, Unwell;
    MemberDeclared: "member-declared", Warning, Undeclared;
    MemberStarted: "member-started", Critical, Unwell;
    MemberNamesUnique: "member-names-unique", Warning, Unwell;
    NoLearner: "no-learner", Warning, Undeclared;
    NoAlarm: "no-alarm", Critical, Unwell;
    OneVersion: "one-version", Warning, Unwell;
    ClusterVersionFollows: "cluster-version-follows", Warning, Undeclared;
    DataEqual: "data-equal", Critical, Unwell;
    ReplacementUnderWay: "replacement-under-way", Critical, Unwell;
    RunFinished: "run-finished", Warning, Undeclared;
    NothingOwed: "nothing-owed", Critical, Undeclared;
    BackupRecent: "backup-recent", Warning, Undeclared;
    LogCurrent: "log-current", Warning, Undeclared;
    LogIntact: "log-intact", Warning, Undeclared;
    AuthAsDeclared: "auth-as-declared", Warning, Undeclared;
    AuthUndeclared: "auth-undeclared", Warning, Undeclared;
    ReleaseExposure: "release-exposure", Warning, Undeclared;
    // Checks of each member.
    HostReachable: "host-reachable", Critical, Unwell;
    MemberFound: "member-found", Critical, Unwell;
    MemberHasData: "member-has-data", Critical, Unwell;
    MemberRunning: "member-running", Critical, Unwell;
    MemberAnswers: "member-answers", Critical, Unwell;
    MemberAsked: "member-asked", Warning, Unwell;
    LetIn: "let-in", Warning, Unwell;
    MembersHealthy: "members-healthy", Critical, Unwell;
    MemberReplicates: "member-replicates", Critical, Unwell;
    RaftVoters: "raft-voters", Critical, Unwell;
    MemberNamed: "member-named", Warning, Undeclared;
    MemberListed: "member-listed", Critical, Unwell;
    PeerUrlsUnchanged: "peer-urls-unchanged", Warning, Undeclared;
    PeerUrlListed: "peer-url-listed", Warning, Undeclared;
    UrlsAsDeclared: "urls-as-declared", Warning, Undeclared;
    QuotaRoom: "quota-room", Critical, Unwell;
    Fragmentation: "fragmentation", Warning, Undeclared;
    DiskData: "disk-data", Critical, Unwell;
    VersionAsDeclared: "version-as-declared", Warning, Undeclared;
    BinaryOnDisk: "binary-on-disk", Critical, Unwell;
    BinaryOfRelease: "binary-of-release", Warning, Undeclared;
    UnitLoaded: "unit-loaded", Critical, Unwell;
    UnitReloaded: "unit-reloaded", Warning, Undeclared;
    UnitEnabled: "unit-enabled", Warning, Undeclared;
    MemberInUnit: "member-in-unit", Warning, Undeclared;
    MemberInFolder: "member-in-folder", Warning, Undeclared;
    UnitUnchanged: "unit-unchanged", Warning, Undeclared;
    ManifestUnchanged: "manifest-unchanged", Warning, Undeclared;
    SettingsAsDeclared: "settings-as-declared", Warning, Undeclared;
    OptionsUnchanged: "options-unchanged", Warning, Undeclared;
    DataDirAsDeclared: "data-dir-as-declared", Warning, Undeclared;
    NextStart: "next-start", Warning, Undeclared;
    CertificateReadable: "certificate-readable", Critical, Unwell;
    CertificateValid: "certificate-valid", Critical, Unwell;
    CertificateLasts: "certificate-lasts", Warning, Undeclared;
    NoForcedCluster: "no-forced-cluster", Critical, Unwell;
    LogThere: "log-there", Critical, Unwell;
    DataAtNextStart: "data-at-next-start", Critical, Unwell;
    StartPermitted: "start-permitted", Critical, Unwell;
    MemberRestartable: "member-restartable", Warning, Undeclared;
    KubeadmCaKey: "kubeadm-ca-key", Warning, Undeclared;
    CertificatesAsDeclared: "certificates-as-declared", Warning, Undeclared;
    ToolsAsDeclared: "tools-as-declared", Warning, Undeclared;
}

/// How urgently a finding needs attention.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "DriftSeverity"))]
#[serde(rename_all = "kebab-case")]
pub enum Severity {
    /// The cluster works, but differs from the spec.
    Warning,
    /// Something is broken, or would break at the next failure or restart.
    Critical,
}

impl Severity {
    pub const fn word(self) -> &'static str {
        match self {
            Self::Warning => "warning",
            Self::Critical => "critical",
        }
    }
}

/// The kind of problem that a finding indicates.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Nature {
    /// The cluster is unhealthy, regardless of the spec. `status` shows these findings.
    Unwell,
    /// The cluster differs from the spec.
    Undeclared,
}

impl Check {
    pub const fn name(self) -> &'static str {
        self.metadata().0
    }

    pub const fn severity(self) -> Severity {
        self.metadata().1
    }

    pub const fn nature(self) -> Nature {
        self.metadata().2
    }

    /// Returns the names of the checks that a spec may ignore. Critical findings are always reported.
    pub fn ignorable_names() -> impl Iterator<Item = &'static str> {
        Self::ALL.iter().filter(|check| check.severity() == Severity::Warning).map(|check| check.name())
    }

    /// Returns whether a healthy cluster may fail this check briefly, such as during a leader election or while a
    /// member exits.
    pub const fn may_be_transient(self) -> bool {
        matches!(self, Self::OneLeader | Self::MembersHealthy | Self::MemberAnswers | Self::PeerLinks)
            || matches!(self, Self::MemberReplicates | Self::RaftVoters)
    }

    /// Returns what a finding of this check shows, if a diagnosis may explain it.
    pub(crate) fn symptom(self) -> Option<Symptom> {
        Some(match self {
            Self::ClusterIdentity => Symptom::WrongCluster,
            Self::DataKept => Symptom::DataLost,
            Self::HostReachable => Symptom::HostDown,
            Self::MemberFound
            | Self::MemberHasData
            | Self::MemberRunning
            | Self::MemberAnswers
            | Self::MemberListed
            | Self::LogThere => Symptom::Down,
            Self::MemberAsked | Self::LetIn => Symptom::NoAccess,
            Self::DiskData => Symptom::DiskSpace,
            Self::OneLeader | Self::MembersHealthy | Self::MemberReplicates => Symptom::NoQuorum,
            Self::RaftVoters => Symptom::StaleVoters,
            Self::OneCluster => Symptom::OtherCluster,
            Self::ClusterCreated => Symptom::NoCluster,
            Self::MemberStarted => Symptom::Unstarted,
            Self::NoLearner => Symptom::Learner,
            Self::MemberDeclared => Symptom::Undeclared,
            Self::CertificateValid => Symptom::Certificate,
            Self::PeerLinks => Symptom::BrokenLink,
            Self::LeaderStable => Symptom::Elections,
            Self::NoAlarm => Symptom::Alarm,
            Self::QuotaRoom => Symptom::Quota,
            Self::DataEqual => Symptom::DataDiffers,
            Self::ReplacementUnderWay => Symptom::DataSwap,
            Self::OneVersion => Symptom::Versions,
            _ => return None,
        })
    }

    /// Returns the rule that `explain` shows for this check.
    pub fn rule(self) -> &'static Rule {
        let own = RULES.iter().find(|rule| rule.name == self.name());
        // A test checks that every name has a rule.
        own.or_else(|| rules::find(self.name())).unwrap_or(&NO_RULE)
    }
}

impl Serialize for Check {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

impl<'de> Deserialize<'de> for Check {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let name = String::deserialize(deserializer)?;
        let found = Self::ALL.into_iter().find(|check| check.name() == name);
        found.ok_or_else(|| serde::de::Error::custom(format!("this version of quorate has no check {name:?}")))
    }
}

const NO_RULE: Rule = rule("", "", "", "");

const fn rule(name: &'static str, what: &'static str, why: &'static str, fix: &'static str) -> Rule {
    Rule { name, kind: RuleKind::Drift, what, why, fix }
}

macro_rules! described {
    ($($name:literal, $what:literal, $why:literal, $fix:literal;)+) => { &[$(rule($name, $what, $why, $fix)),+] };
}

/// The rules of the drift-only checks, sorted by name. The other checks use the planner's rules.
pub const RULES: &[Rule] = described! {
    "auth-undeclared",
        "Every user and role is in the `auth` block.",
        "An undeclared one keeps its access, because quorate leaves it alone.",
        "Declare it. To delete it, declare it with state = \"absent\".";
    "backup-recent",
        "The latest backup is no older than `backup` in the `drift` block allows.",
        "If the cluster is lost, so is everything written since that backup.",
        "Run `quorate backup`, and find out why the scheduled backup did not run.";
    "binary-of-release",
        "A member's running binary, and the file that it is started from, have the digest of the declared release's \
         `etcd`.",
        "A binary that reports the right version but differs from the release was rebuilt or modified.",
        "Find out where the binary came from. Replace it with the release's binary and restart the member.";
    "certificate-lasts",
        "A member's certificates remain valid for longer than `certificates` in the `drift` block requires.",
        "Peers and clients refuse to connect to a member with an expired certificate.",
        "Renew the certificate before it expires.";
    "cluster-created",
        "At least one declared member has data.",
        "Without data there is no cluster: it was never created, its creation was interrupted, or all of its data is \
         lost.",
        "Run `quorate plan` to see which case applies, and `quorate apply` to create a new cluster. If the cluster \
         existed, check that the disks are mounted, or restore it with `quorate restore`.";
    "cluster-version-follows",
        "The cluster version is the minor version that all members run.",
        "An upgrade is not complete, and the new version's features are unavailable, until the cluster version has \
         changed.",
        "Run `quorate plan` to see the remaining steps.";
    "fragmentation",
        "Free pages take less than half of a member's database file, or less than 128 MB.",
        "The file never shrinks by itself. Its free pages count toward the quota, and make backups larger.",
        "Run `quorate defrag`.";
    "leader-stable",
        "Not every voter has seen six leader changes: in the last 15 minutes by its log, or since it started at a rate of \
         four in 15 minutes or more.",
        "Requests fail or wait during each election.",
        "Run `quorate doctor` to find the slow member or link.";
    "log-current",
        "The store of the backups can be read, and a change log in it can restore all but the last 30 seconds, or three \
         times `log_interval`.",
        "Writes after its end cannot be restored, and etcd may compact them before the recorder is back.",
        "Check the service that runs `quorate backup -follow`, and read its log.";
    "log-intact",
        "No backup of a cluster with a change log is damaged, and nothing that the log recorded within `keep_log` is lost.",
        "A lost period cannot be restored, and whatever damaged one file may damage more.",
        "Find out what changed the store. Copy the file back if you have it elsewhere, or else remove a damaged backup. A \
         lost period is reported until it is older than `keep_log`; to accept it sooner, add \"log-intact\" to `ignore` in \
         the `drift` block.";
    "member-restartable",
        "The member passes every other check that `plan` makes before it restarts a member.",
        "Otherwise the problem shows only when an upgrade is refused, or when the member does not come back from a reboot.",
        "Follow the advice in the finding. Its subject in JSON is the name of the planner's rule.";
    "member-running",
        "Every declared member is running.",
        "Each member that is down reduces the number of failures that the cluster can tolerate.",
        "Check the member's log for why it exited. If it has its data and is in the cluster's member list, `quorate \
         apply` starts it. If its data is damaged or lost, run `quorate apply -replace=NAME`, or `quorate recover` if that is \
         so on a majority.";
    "one-version",
        "All members run the same version.",
        "A cluster with two versions is only partly upgraded. The new version's features are unavailable, and \
         rolling back gets harder over time.",
        "Run `quorate plan` to see the remaining steps.";
    "options-unchanged",
        "A member has the same startup options as at the end of the last `apply`, or at the first check. Declared \
         options are compared with the spec instead.",
        "A manual change makes one member differ from the others, with no record of why.",
        "Revert the change, or run `quorate apply` to accept it if it is intended.";
    "peer-urls-unchanged",
        "Each member has the same peer URLs in the member list as at the end of the last `apply`, or at the first \
         check.",
        "At another URL, its peers may reach nothing or the wrong server. That only shows when they next connect.",
        "Run `quorate apply`. It accepts a URL that is also in the member's options, and otherwise reverts the change.";
    "run-finished",
        "The last run that set out to change the cluster succeeded, or the cluster matches the spec anyway.",
        "A paused, interrupted or failed run leaves the cluster in an intermediate state.",
        "Run `quorate plan` to see the remaining steps, and `quorate runs show ID` to see what was done.";
    "unit-unchanged",
        "A member's unit and its drop-ins are the same as at the end of the last `apply`, or at the first check.",
        "The unit sets a member's limits, restart policy and user account, so a manual change may not show until it \
         is too late.",
        "Check `systemctl cat UNIT` on the member's host. Revert the change, or run `quorate apply` to accept it if \
         it is intended.";
    "manifest-unchanged",
        "A static pod's manifest is the same as at the end of the last `apply`, or at the first check.",
        "`kubeadm upgrade` writes the manifest again, which may bring back an older image or drop options.",
        "Make etcd.local in the ConfigMap kubeadm-config match the spec. Then run `quorate apply` to restore the declared \
         state, or to accept the change.";
    "version-as-declared",
        "Every member runs the declared version.",
        "A member with another version was changed outside a plan, or has not been upgraded yet.",
        "Run `quorate plan` to see the steps to the declared version, or declare the version that is running.";
};

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_check_has_a_unique_name_and_is_explained() {
        let names: BTreeSet<&str> = Check::ALL.iter().map(|check| check.name()).collect();
        assert_eq!(names.len(), Check::ALL.len());
        for check in Check::ALL {
            let rule = check.rule();
            assert_eq!(rule.name, check.name());
            assert!(!rule.what.is_empty() && !rule.fix.is_empty(), "{}", rule.name);
        }
    }

    #[test]
    fn every_drift_rule_has_a_check_and_no_planner_rule() {
        for rule in RULES {
            assert!(Check::ALL.iter().any(|check| check.name() == rule.name), "{}", rule.name);
            assert!(rules::find(rule.name).is_none(), "{} is defined twice", rule.name);
        }
    }
}
