//! Descriptions of quorate's built-in checks and gates, each under a stable rule name. Facts about etcd itself are in
//! `modules/etcd`.

mod certificates;
mod destroy;
mod gates;
mod hosts;
mod maintenance;
mod members;
mod membership;
mod pods;
mod recover;
mod recovery;
mod settings;
mod versions;

use crate::knowledge::Fact;
use crate::plan::model::{Check, Note, Refusal};
use crate::units::{Rule, RuleKind};

/// Returns the rule called `name`.
#[must_use]
pub fn find(name: &str) -> Option<&'static Rule> {
    RULES.iter().find(|rule| rule.name == name)
}

const fn check(name: &'static str, what: &'static str, why: &'static str, fix: &'static str) -> Rule {
    Rule { name, kind: RuleKind::Check, what, why, fix }
}

const fn gate(name: &'static str, what: &'static str, why: &'static str, fix: &'static str) -> Rule {
    Rule { name, kind: RuleKind::Gate, what, why, fix }
}

/// Defines [`PlanRule`] and [`RULES`] from one list, so that every variant has an explanation.
macro_rules! plan_rules {
    ($($variant:ident => $rule:path,)+) => {
        /// A check of the planner, or a gate of a run.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        #[non_exhaustive]
        pub enum PlanRule {
            $($variant,)+
        }

        impl PlanRule {
            const ALL: &[Self] = &[$(Self::$variant,)+];

            /// The stable name in plans, in JSON and for `quorate explain`.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $rule.name,)+
                }
            }
        }

        /// All rules: the checks by name, then the gates.
        pub const RULES: &[Rule] = &[$($rule,)+];
    };
}

plan_rules! {
    BackupNotTried => recovery::BACKUP_NOT_TRIED,
    BackupHoldsAlarm => recovery::BACKUP_HOLDS_ALARM,
    BackupOfAnotherCluster => recovery::BACKUP_OF_ANOTHER_CLUSTER,
    BinaryFolder => hosts::BINARY_FOLDER,
    BinaryOfPackage => hosts::BINARY_OF_PACKAGE,
    BinaryLink => hosts::BINARY_LINK,
    BinaryOfOthers => hosts::BINARY_OF_OTHERS,
    BinaryOfTheData => hosts::BINARY_OF_THE_DATA,
    BinaryOnDisk => hosts::BINARY_ON_DISK,
    CaRotation => certificates::CA_ROTATION,
    CaSeparation => certificates::CA_SEPARATION,
    CaUsable => certificates::CA_USABLE,
    CertificateReadable => settings::CERTIFICATE_READABLE,
    CertificateValid => settings::CERTIFICATE_VALID,
    CertificatesExpired => certificates::CERTIFICATES_EXPIRED,
    CertificatesManaged => certificates::CERTIFICATES_MANAGED,
    ClusterAnswers => members::CLUSTER_ANSWERS,
    ClusterVersionAboutToMove => versions::CLUSTER_VERSION_ABOUT_TO_MOVE,
    ClusterVersionDecided => versions::CLUSTER_VERSION_DECIDED,
    ConfigValueType => settings::CONFIG_VALUE_TYPE,
    DataAtNextStart => settings::DATA_AT_NEXT_START,
    DataDirAsDeclared => settings::DATA_DIR_AS_DECLARED,
    DataEqual => members::DATA_EQUAL,
    DataOfOneCluster => members::DATA_OF_ONE_CLUSTER,
    DefragSafe => maintenance::DEFRAG_SAFE,
    DiskBackup => hosts::DISK_BACKUP,
    DiskBinary => hosts::DISK_BINARY,
    DiskData => hosts::DISK_DATA,
    DiskRollbackPoint => hosts::DISK_ROLLBACK_POINT,
    DiskHere => hosts::DISK_HERE,
    DiskRoom => hosts::DISK_ROOM,
    DiskStore => hosts::DISK_STORE,
    DowngradeUnderWay => versions::DOWNGRADE_UNDER_WAY,
    EtcdctlStays => hosts::ETCDCTL_STAYS,
    HostReachable => hosts::HOST_REACHABLE,
    CreatedByQuorate => destroy::CREATED_BY_QUORATE,
    FinalBackup => destroy::FINAL_BACKUP,
    CreatedOnce => members::CREATED_ONCE,
    HostsEmpty => hosts::HOSTS_EMPTY,
    DataDiskMounted => hosts::DATA_DISK_MOUNTED,
    PortsFree => hosts::PORTS_FREE,
    CertificatesFitUrls => settings::CERTIFICATES_FIT_URLS,
    HostsReady => hosts::HOSTS_READY,
    LetIn => members::LET_IN,
    LogThere => hosts::LOG_THERE,
    MemberAnswers => members::MEMBER_ANSWERS,
    MemberAsked => members::MEMBER_ASKED,
    MemberBinary => hosts::MEMBER_BINARY,
    MemberCanBeMade => hosts::MEMBER_CAN_BE_MADE,
    MemberDeclared => members::MEMBER_DECLARED,
    MemberFound => members::MEMBER_FOUND,
    MemberHasData => members::MEMBER_HAS_DATA,
    MemberInFolder => hosts::MEMBER_IN_FOLDER,
    MemberInUnit => hosts::MEMBER_IN_UNIT,
    MemberListed => members::MEMBER_LISTED,
    MemberListAgreed => members::MEMBER_LIST_AGREED,
    MemberName => recovery::MEMBER_NAME,
    MemberNamed => members::MEMBER_NAMED,
    MemberNamesUnique => members::MEMBER_NAMES_UNIQUE,
    MemberNotDeclared => members::MEMBER_NOT_DECLARED,
    MemberStarted => members::MEMBER_STARTED,
    MembersAbove => versions::MEMBERS_ABOVE,
    MembersDown => recovery::MEMBERS_DOWN,
    MembersHealthy => members::MEMBERS_HEALTHY,
    MembersMade => members::MEMBERS_MADE,
    MembersOfTwoMinors => versions::MEMBERS_OF_TWO_MINORS,
    MembersNearClusterVersion => versions::MEMBERS_NEAR_CLUSTER_VERSION,
    NextStart => settings::NEXT_START,
    NoAlarm => members::NO_ALARM,
    NoForcedCluster => settings::NO_FORCED_CLUSTER,
    NoLearner => members::NO_LEARNER,
    NoStepDown => versions::NO_STEP_DOWN,
    NothingToHoldBefore => versions::NOTHING_TO_HOLD_BEFORE,
    NothingToAdopt => members::NOTHING_TO_ADOPT,
    OldBinaryKept => recovery::OLD_BINARY_KEPT,
    OneCluster => members::ONE_CLUSTER,
    OneLeader => members::ONE_LEADER,
    OneMinorAtATime => versions::ONE_MINOR_AT_A_TIME,
    OneRelease => maintenance::ONE_RELEASE,
    SettingsRewritten => settings::SETTINGS_REWRITTEN,
    OptionRemoved => settings::OPTION_REMOVED,
    OptionThatGuards => settings::OPTION_THAT_GUARDS,
    OptionWithoutEffect => settings::OPTION_WITHOUT_EFFECT,
    PointsNeeded => recovery::POINTS_NEEDED,
    QuorumWithoutMember => members::QUORUM_WITHOUT_MEMBER,
    QuotaRoom => members::QUOTA_ROOM,
    ReleaseAvailable => versions::RELEASE_AVAILABLE,
    ReleaseChecksum => versions::RELEASE_CHECKSUM,
    ReleaseKnown => versions::RELEASE_KNOWN,
    ReplacementNote => recovery::REPLACEMENT_NOTE,
    ReplacementUnderWay => recovery::REPLACEMENT_UNDER_WAY,
    ServedMeanwhile => recovery::SERVED_MEANWHILE,
    RestoreKnown => recovery::RESTORE_KNOWN,
    RestoreLosesWrites => recovery::RESTORE_LOSES_WRITES,
    RevisionsGoBack => recovery::REVISIONS_GO_BACK,
    BumpRevisionSupported => recovery::BUMP_REVISION_SUPPORTED,
    RollbackPoints => recovery::ROLLBACK_POINTS,
    RollbackTarget => recovery::ROLLBACK_TARGET,
    RoomForRestore => hosts::ROOM_FOR_RESTORE,
    RungKnown => versions::RUNG_KNOWN,
    SettingsAsDeclared => settings::SETTINGS_AS_DECLARED,
    SettingsObsolete => settings::SETTINGS_OBSOLETE,
    StartPermitted => hosts::START_PERMITTED,
    StopTimeout => hosts::STOP_TIMEOUT,
    SystemdThere => hosts::SYSTEMD_THERE,
    TrialLetIn => recovery::TRIAL_LET_IN,
    UnitTakesAlong => hosts::UNIT_TAKES_ALONG,
    BackupThroughQuorum => recovery::BACKUP_THROUGH_QUORUM,
    StoreWritable => hosts::STORE_WRITABLE,
    BinaryReplaceable => hosts::BINARY_REPLACEABLE,
    UnsupportedArch => hosts::UNSUPPORTED_ARCH,
    UnitLeavesBinary => hosts::UNIT_LEAVES_BINARY,
    UnitEnabled => hosts::UNIT_ENABLED,
    UnitLoaded => hosts::UNIT_LOADED,
    UnitReloaded => hosts::UNIT_RELOADED,
    V2BackupPossible => recovery::V2_BACKUP_POSSIBLE,
    V2KeysNotInBackup => recovery::V2_KEYS_NOT_IN_BACKUP,
    WalDir => settings::WAL_DIR,
    WayBackByAddingAgain => recovery::WAY_BACK_BY_ADDING_AGAIN,
    WayDownKnown => versions::WAY_DOWN_KNOWN,
    WritesLost => recovery::WRITES_LOST,
    ContainerMembership => pods::CONTAINER_MEMBERSHIP,
    ContainerReplaceable => pods::CONTAINER_REPLACEABLE,
    KubeadmCaKey => certificates::KUBEADM_CA_KEY,
    KubeadmConfig => pods::KUBEADM_CONFIG,
    KubeletRunning => pods::KUBELET_RUNNING,
    OneManifest => pods::ONE_MANIFEST,
    ProbesValid => pods::PROBES_VALID,
    ClientUrls => membership::CLIENT_URLS,
    InitialCluster => membership::INITIAL_CLUSTER,
    MemberCanJoin => membership::MEMBER_CAN_JOIN,
    MemberFiles => membership::MEMBER_FILES,
    MemberRetired => membership::MEMBER_RETIRED,
    ReplacedOnce => membership::REPLACED_ONCE,
    MembershipFirst => membership::MEMBERSHIP_FIRST,
    MembershipQuorum => membership::MEMBERSHIP_QUORUM,
    MembershipSupported => membership::MEMBERSHIP_SUPPORTED,
    OddVoters => membership::ODD_VOTERS,
    LostMembers => recover::LOST_MEMBERS,
    QuorumLost => recover::QUORUM_LOST,
    RecoveryLosesWrites => recover::RECOVERY_LOSES_WRITES,
    SurvivorFound => recover::SURVIVOR_FOUND,
    AllHealthy => gates::ALL_HEALTHY,
    AllServe => gates::ALL_SERVE,
    MemberList => gates::MEMBER_LIST,
    QuorumWithout => gates::QUORUM_WITHOUT,
    RunsVersion => gates::RUNS_VERSION,
    CaughtUp => gates::CAUGHT_UP,
    ClusterVersion => gates::CLUSTER_VERSION,
    StorageReadable => gates::STORAGE_READABLE,
    Serving => gates::SERVING,
    DeclaredMembers => gates::DECLARED_MEMBERS,
    Soak => gates::SOAK,
    V2Settle => gates::V2_SETTLE,
    Voters => membership::VOTERS,
}

impl PlanRule {
    /// Returns the rule with this stable name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|rule| rule.name() == name)
    }
}

/// A fact from `modules/etcd` that the planner reports under without looking it up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FactRule {
    OptionsAccepted,
    NoV2Content,
    V2ApiOff,
}

/// What a finding can be reported under: a rule of the planner, or a fact from `modules/etcd`.
pub(crate) trait RuleName {
    fn rule_name(&self) -> &str;
}

impl RuleName for PlanRule {
    fn rule_name(&self) -> &str {
        self.name()
    }
}

impl RuleName for FactRule {
    fn rule_name(&self) -> &str {
        match self {
            Self::OptionsAccepted => "options-accepted",
            Self::NoV2Content => "no-v2-content",
            Self::V2ApiOff => "v2-api-off",
        }
    }
}

impl RuleName for &Fact {
    fn rule_name(&self) -> &str {
        &self.name
    }
}

/// Adds typed access to the `rule` field, which is a string because it may also name a fact.
macro_rules! rule_accessors {
    ($($finding:ty),+) => {$(
        impl $finding {
            /// The planner's rule, or `None` if `rule` names a fact about etcd.
            #[must_use]
            pub fn plan_rule(&self) -> Option<PlanRule> {
                PlanRule::from_name(&self.rule)
            }

            /// Whether this was reported under `rule`.
            #[must_use]
            pub fn is(&self, rule: PlanRule) -> bool {
                self.rule == rule.name()
            }
        }
    )+};
}

rule_accessors!(Check, Note, Refusal);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::knowledge::FactKind;
    use crate::plan::testing::KNOWLEDGE;

    #[test]
    fn every_name_identifies_one_rule_and_no_fact() {
        for &rule in PlanRule::ALL {
            assert_eq!(PlanRule::from_name(rule.name()), Some(rule));
            let fact = KNOWLEDGE.explain(rule.name()).filter(|fact| fact.kind != FactKind::Option);
            assert!(fact.is_none(), "{} is also the name of a fact", rule.name());
        }
    }

    #[test]
    fn every_fact_rule_is_explained() {
        for rule in [FactRule::OptionsAccepted, FactRule::NoV2Content, FactRule::V2ApiOff] {
            assert!(KNOWLEDGE.explain(rule.rule_name()).is_some(), "{rule:?}");
        }
    }

    /// Covers the gate names as they appear in plans and journals.
    #[test]
    fn every_gate_is_explained() {
        use crate::observe::inventory::ListedMembers;
        use crate::plan::model::Gate;
        use crate::units::{MemberName, Minor, RaftIndex, Sha256, Span, Version};
        let (within, member): (Span, MemberName) = (Span::from_secs(1), "m1".parse().unwrap());
        let version = Version::new(3, 2, 32);
        let gates = [
            Gate::AllHealthy { within },
            Gate::AllServe { within },
            Gate::OneLeader { within },
            Gate::MemberList { members: ListedMembers::default(), within },
            Gate::QuorumWithout { member: member.clone(), within },
            Gate::RunsVersion { member: member.clone(), version, sha256: Sha256::of(b""), within },
            Gate::CaughtUp { member: member.clone(), entries: RaftIndex(1), within },
            Gate::ClusterVersion { minor: Minor::new(3, 2), within },
            Gate::StorageReadable { minor: Minor::new(3, 6), within },
            Gate::Serving { members: vec![member], within },
            Gate::DeclaredMembers { names: Vec::new(), within },
            Gate::Soak { span: within },
            Gate::Voters { members: Vec::new(), peer_urls: Vec::new(), corrupt: Vec::new(), no_space: false, within },
        ];
        for gate in gates {
            let value = serde_json::to_value(&gate).unwrap();
            let name = value["type"].as_str().unwrap();
            assert!(find(name).is_some(), "no rule explains the gate {name}");
        }
        assert!(find("v2-settle").is_some());
    }
}
