//! The root causes that a diagnosis can name.

use serde::{Deserialize, Serialize};

use super::{Cure, DiagnosisInput, data, names, quota};
use crate::facts::survey::Survey;
use crate::units::{Fix, MemberName, fix, one_line};

/// Why a cluster is unhealthy, and what to do about it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Cause {
    pub(crate) kind: CauseKind,
    /// The declared members at fault. Empty if the cause lies with none of them.
    pub(crate) members: Vec<MemberName>,
    /// The cause in one sentence.
    pub(crate) summary: String,
    /// What was observed.
    pub(crate) evidence: Vec<String>,
    /// How the members differ from the healthy ones, and from their own last healthy observation.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) differences: Vec<String>,
    /// Alternatives, the safest first. One of them is enough.
    pub(crate) cures: Vec<Cure>,
    /// Other members fail their checks because of it.
    pub(crate) affects_others: bool,
}

/// What a failed check shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Symptom {
    HostDown,
    /// A running member cannot be queried, or denies a request.
    NoAccess,
    /// A member does not serve.
    Down,
    DiskSpace,
    /// There is no leader, or a member reports that it is unhealthy.
    NoQuorum,
    OtherCluster,
    NoCluster,
    Unstarted,
    Learner,
    Undeclared,
    Certificate,
    BrokenLink,
    Elections,
    Alarm,
    Quota,
    DataDiffers,
    DataSwap,
    Versions,
    WrongCluster,
    DataLost,
    StaleVoters,
}

/// Defines the kinds, each with the symptoms that it explains, and its summary for one member and for several. A cause that
/// depends on no other also names the function that finds it.
macro_rules! kinds {
    ($($kind:ident: $($symptom:ident)|+, $one:literal, $many:literal $(, found by $find:expr)?;)+) => {
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        #[cfg_attr(test, derive(schemars::JsonSchema))]
        #[serde(rename_all = "kebab-case")]
        pub(crate) enum CauseKind {
            $($kind,)+
        }

        pub(super) fn independent_causes(input: &DiagnosisInput<'_>, survey: &Survey<'_>) -> Vec<Cause> {
            let mut causes = Vec::new();
            $($(causes.extend($find(input, survey));)?)+
            causes
        }

        impl CauseKind {
            pub(super) fn explains(self, symptom: Symptom) -> bool {
                match self {
                    $(Self::$kind => matches!(symptom, $(Symptom::$symptom)|+),)+
                }
            }

            /// `NAMES` stands for the subject.
            fn summaries(self) -> [&'static str; 2] {
                match self {
                    $(Self::$kind => [$one, $many],)+
                }
            }
        }
    };
}

// Members that are down are reported in this order: those that only have to be started come first.
kinds! {
    Stopped: Down, "NAMES is stopped", "NAMES are stopped";
    PartsMissing: Down, "NAMES has its data, but a part of its installation is missing", "NAMES have their data, but parts of their installation are missing";
    RunnerFails: Down, "the program that should start NAMES does not", "the programs that should start NAMES do not";
    StartTimedOut: Down, "systemd gave up on the start of NAMES", "systemd gave up on the start of NAMES";
    Suspended: Down, "the process of NAMES is suspended", "the processes of NAMES are suspended";
    DiskUnmounted: Down, "the data disk of NAMES is not mounted", "the data disks of NAMES are not mounted";
    WrongDataDir: Down, "NAMES does not use its declared data directory",
        "NAMES do not use their declared data directories";
    DiskFull: Down | DiskSpace, "the disk of NAMES is full", "the disks of NAMES are full";
    DiskFailing: Down, "the disk of NAMES reports errors", "the disks of NAMES report errors";
    OutOfMemory: Down, "NAMES ran out of memory", "NAMES ran out of memory";
    TooManyFiles: Down, "NAMES ran out of file descriptors", "NAMES ran out of file descriptors";
    TooManyThreads: Down, "NAMES cannot start another thread", "NAMES cannot start other threads";
    FileSizeLimited: Down, "NAMES may not write files as large as its data", "NAMES may not write files as large as their data";
    CpuThrottled: Down, "NAMES gets too little CPU time to respond", "NAMES get too little CPU time to respond";
    DiskStalled: Down, "NAMES waits for its disk", "NAMES wait for their disks";
    DatabaseLocked: Down, "NAMES waits for its database to open", "NAMES wait for their databases to open";
    CatchingUp: Down, "NAMES is receiving the leader's database", "NAMES are receiving the leader's database";
    ClientPortBlocked: Down, "NAMES follows the leader, but its client port does not respond",
        "NAMES follow the leader, but their client ports do not respond";
    PeerSchemeDiffers: Down, "NAMES and its peers disagree on whether to use TLS", "NAMES disagree on whether to use TLS";
    PeerCertificateRejected: Down, "NAMES and its peers reject each other's certificates",
        "NAMES and their peers reject each other's certificates";
    NameUnresolved: Down, "NAMES cannot resolve a name in a peer URL", "NAMES cannot resolve a name in a peer URL";
    PortInUse: Down, "another process has a port of NAMES", "other processes have ports of NAMES";
    AddressChanged: Down, "NAMES is configured for an address that its host does not have",
        "NAMES are configured for addresses that their hosts do not have";
    PermissionDenied: Down, "NAMES is denied access to a file or port", "NAMES are denied access to files or ports";
    CertificateUnusable: Down, "NAMES cannot load a certificate", "NAMES cannot load their certificates";
    OptionsRejected: Down, "etcd rejects the options of NAMES", "etcd rejects the options of NAMES";
    BinaryTooOld: Down, "the binary of NAMES is too old for its cluster",
        "the binaries of NAMES are too old for their cluster";
    BinaryUnfit: Down, "NAMES cannot run its installed binary", "NAMES cannot run their installed binaries";
    SetupDiffers: Down, "NAMES fails because it is set up differently", "NAMES fail because they are set up differently";
    SystemError: Down, "the operating system refuses a call of NAMES", "the operating system refuses calls of NAMES";
    Crashed: Down, "NAMES exits with an error, and quorate does not know why",
        "NAMES exit with errors, and quorate does not know why";
    RestartLoop: Down, "NAMES restarts in a loop, and quorate does not know why",
        "NAMES restart in a loop, and quorate does not know why";
    Unresponsive: Down, "NAMES is running, but does not respond, and quorate does not know why",
        "NAMES are running, but do not respond, and quorate does not know why";
    HostInaccessible: Down | HostDown, "quorate has no access to the host of NAMES",
        "quorate has no access to the hosts of NAMES";
    HostUnreachable: Down | HostDown, "the host of NAMES is unreachable", "the hosts of NAMES are unreachable";
    PodInaccessible: Down | NoAccess, "quorate has no access to the pod of NAMES", "quorate has no access to the pods of NAMES";
    PodMissing: Down, "NAMES has no pod", "NAMES have no pods";
    PodPending: Down, "the pod of NAMES is pending", "the pods of NAMES are pending";
    PodTerminating: Down, "the pod of NAMES is terminating", "the pods of NAMES are terminating";
    NodeLost: Down, "the node of NAMES is not ready", "NAMES are on nodes that are not ready";
    ImageNotPulled: Down, "the image of NAMES cannot be pulled", "the image of NAMES cannot be pulled";
    CrashLoop: Down, "NAMES exits, and Kubernetes restarts it", "NAMES exit, and Kubernetes restarts them";
    ProbeFails: Down, "a probe of NAMES fails", "probes of NAMES fail";
    Unreachable: Down, "NAMES cannot be reached", "NAMES cannot be reached";
    MemberMissing: Down, "the host of NAMES has no trace of it", "the hosts of NAMES have no trace of them";
    DataMissing: Down, "NAMES has lost its data", "NAMES have lost their data";
    DatabaseDamaged: Down, "NAMES crashes at every start, because its database file is damaged",
        "NAMES crash at every start, because their database files are damaged";
    WalDamaged: Down, "NAMES cannot start, because its WAL is damaged or missing",
        "NAMES cannot start, because their WALs are damaged or missing";
    ForeignData: Down | OtherCluster, "NAMES has the data of another cluster", "NAMES have the data of another cluster";
    Removed: Down, "NAMES was removed from the cluster", "NAMES were removed from the cluster";
    NotAdded: Down, "NAMES is declared, but not in the cluster", "NAMES are declared, but not in the cluster";
    VoterNeverStarted: Down | Unstarted, "NAMES was added as a voter, but never started",
        "NAMES were added as voters, but never started";
    LearnerNeverStarted: Down | Unstarted | Learner, "NAMES was added as a learner, but never started",
        "NAMES were added as learners, but never started";
    LearnerNotPromoted: Learner, "NAMES is still a learner", "NAMES are still learners";
    Undeclared: Undeclared | Learner, "NAMES is in the cluster, but not in the spec", "NAMES are in the cluster, but not in the spec";
    NotRemoved: Undeclared | Learner, "NAMES is declared absent, but still in the cluster",
        "NAMES are declared absent, but still in the cluster";
    NoLeader: NoQuorum, "NAMES is running, but has no leader", "NAMES are running, but elect no leader";
    CertificateExpired: Certificate | BrokenLink, "a certificate of NAMES has expired", "certificates of NAMES have expired";
    CertificateNotYetValid: Certificate | BrokenLink, "a certificate of NAMES is not valid yet",
        "certificates of NAMES are not valid yet";
    CertificateMismatch: Down | BrokenLink, "the peer certificate of NAMES does not fit its cluster",
        "the peer certificates of NAMES do not fit their cluster";
    CaNotLoaded: Certificate | Down | BrokenLink, "the CA of NAMES was replaced, and etcd loads it only at a restart", "the CA of NAMES was replaced, and etcd loads it only at a restart";
    SourceAddressRemoved: Down | NoQuorum | BrokenLink,
        "NAMES still connects to its peers from an address that its host no longer has",
        "NAMES still connect to their peers from addresses that their hosts no longer have";
    LinkBroken: BrokenLink, "NAMES is cut off from several peers", "NAMES cannot reach each other";
    NotReplicating: NoQuorum, "the leader's entries do not reach NAMES in time", "the leader's entries do not reach NAMES in time";
    StaleVoters: StaleVoters, "raft on NAMES counts other voters than the member list has",
        "raft on NAMES counts other voters than the member list has";
    RepeatedElections: Elections, "the leader keeps changing, because NAMES is slow", "the leader keeps changing";
    DataDiffers: Down | DataDiffers | Alarm, "NAMES has different data from the others", "NAMES have different data",
        found by data::inconsistency;
    QuotaReached: Quota | Alarm, "the database of NAMES is at its quota", "the databases of NAMES are at their quota",
        found by quota::diagnose;
    StaleAlarm: Alarm, "NAMES has left the cluster, but its alarm is still active",
        "members have left the cluster, but their alarms are still active", found by data::stale_alarms;
    OnlyAbsentRun: NoCluster, "the cluster runs only on NAMES, which is declared absent",
        "the cluster runs only on NAMES, which are declared absent";
    NotCreated: NoCluster, "no member has data, and none has been seen serving",
        "no member has data, and none has been seen serving";
    AllDataLost: NoCluster | Down, "NAMES has lost its data", "all members have lost their data";
    WrongHosts: NoCluster, "the spec names only an empty host, and not where the cluster was last seen",
        "the spec names only empty hosts, and not those where the cluster was last seen";
    UnfinishedRun: DataSwap, "a run that replaces data did not finish", "a run that replaces data did not finish";
    PartlyDestroyed: Down, "the cluster is partly destroyed, by a run that did not finish",
        "the cluster is partly destroyed, by a run that did not finish";
    Destroyed: NoCluster, "the cluster was destroyed", "the cluster was destroyed";
    UnfinishedRecovery: Down | HostDown | Unstarted | Learner | OtherCluster, "a recovery did not finish", "a recovery did not finish";
    SeparateClusters: OtherCluster, "NAMES is a cluster of its own", "NAMES are separate clusters with the same member ID";
    UnfinishedUpgrade: Versions, "a change of version is not finished", "a change of version is not finished";
    WrongCluster: WrongCluster, "the address of NAMES leads to another cluster", "the addresses of NAMES lead to another cluster";
    Forked: WrongCluster, "the cluster has forked", "the cluster has forked";
    DataLost: DataLost, "the cluster has lost data", "the cluster has lost data";
    SpecOutdated: Down | HostDown, "the cluster has NAMES at another address than the spec",
        "the cluster has NAMES at other addresses than the spec";
    ForwardingRefused: NoAccess, "quorate's requests are not forwarded to NAMES",
        "quorate's requests are not forwarded to NAMES";
    ClientFilesUnusable: NoAccess, "quorate lacks a usable certificate or URL for NAMES",
        "quorate lacks a usable certificate or URL for NAMES";
    HandshakeFailed: Down, "quorate gets no TLS connection to NAMES", "quorate gets no TLS connection to NAMES";
    LoginDenied: NoAccess, "NAMES denies quorate's requests", "NAMES deny quorate's requests";
}

impl CauseKind {
    /// Whether it only describes the symptom.
    pub(crate) fn is_unexplained(self) -> bool {
        matches!(
            self,
            Self::Crashed | Self::RestartLoop | Self::Unresponsive | Self::ClientPortBlocked | Self::SystemError
        )
    }

    pub(super) fn may_follow_from_setup(self) -> bool {
        let is_in_cluster =
            matches!(self, Self::NoLeader | Self::LinkBroken | Self::NotReplicating | Self::RepeatedElections);
        let is_of_files = matches!(
            self,
            Self::DatabaseDamaged | Self::WalDamaged | Self::CertificateMismatch | Self::HandshakeFailed
        );
        (self <= Self::Unresponsive && self != Self::PartsMissing) || is_in_cluster || is_of_files
    }

    /// Whether its cure may add, replace, promote or remove a member, because a start is not enough.
    pub(super) fn may_need_member_change(self) -> bool {
        (Self::HostUnreachable..=Self::NotRemoved).contains(&self) || self == Self::DataDiffers
    }

    /// Whether every finding follows from it.
    pub(crate) fn explains_everything(self) -> bool {
        matches!(self, Self::WrongCluster | Self::PartlyDestroyed | Self::Destroyed | Self::SeparateClusters)
    }
}

impl Cause {
    pub(super) fn new(kind: CauseKind, members: Vec<MemberName>) -> Self {
        let summary = kind.summaries()[usize::from(members.len() != 1)].replace("NAMES", &names(&members));
        Self {
            kind,
            members,
            summary,
            evidence: Vec::new(),
            differences: Vec::new(),
            cures: Vec::new(),
            affects_others: false,
        }
    }

    /// For an entry of the member list that is not a declared member.
    pub(super) fn about(kind: CauseKind, subject: &str) -> Self {
        Self { summary: kind.summaries()[0].replace("NAMES", subject), ..Self::new(kind, Vec::new()) }
    }

    pub(super) fn evidence(mut self, evidence: impl IntoIterator<Item = String>) -> Self {
        self.evidence.extend(evidence.into_iter().map(|text| one_line(&text)));
        self
    }

    pub(super) fn cure(mut self, cure: Cure) -> Self {
        self.cures.push(cure);
        self
    }

    pub(super) fn affecting_others(self, affects_others: bool) -> Self {
        Self { affects_others, ..self }
    }

    /// The cause and its cures as one fix.
    pub(crate) fn fix(&self) -> Fix {
        fix!(&self.summary, ". ", Fix::join(self.cures.iter().map(Cure::fix), " "))
    }

    /// Whether it only keeps quorate from seeing the members, which may be healthy.
    pub(crate) fn is_about_access(&self) -> bool {
        use CauseKind::{
            ClientFilesUnusable, ForwardingRefused, HandshakeFailed, HostInaccessible, LoginDenied, PodInaccessible,
        };
        matches!(
            self.kind,
            ClientFilesUnusable
                | ForwardingRefused
                | HandshakeFailed
                | HostInaccessible
                | LoginDenied
                | PodInaccessible
        )
    }

    /// Whether a second observation may differ, as during an election or between two crashes.
    pub(crate) fn may_be_transient(&self) -> bool {
        matches!(self.kind, CauseKind::Unresponsive | CauseKind::NoLeader | CauseKind::LinkBroken)
            || matches!(self.kind, CauseKind::NotReplicating | CauseKind::StaleVoters)
    }

    /// Whether a failed run cannot succeed when it is repeated, whatever is done on the hosts.
    pub(crate) fn needs_other_command(&self) -> bool {
        use CauseKind::{DataDiffers, DatabaseDamaged, WalDamaged};
        matches!(self.kind, DatabaseDamaged | WalDamaged | DataDiffers)
    }

    /// Whether it is news after a failed run, which itself leaves members stopped, missing or at another version.
    pub(crate) fn explains_failed_run(&self) -> bool {
        use CauseKind as Kind;
        let is_on_host = matches!(
            self.kind,
            Kind::HostUnreachable | Kind::HostInaccessible | Kind::DiskFull | Kind::DiskFailing | Kind::Suspended
        );
        let is_in_cluster = matches!(
            self.kind,
            Kind::LinkBroken
                | Kind::QuotaReached
                | Kind::CertificateExpired
                | Kind::CertificateNotYetValid
                | Kind::StaleVoters
        );
        self.needs_other_command() || is_on_host || is_in_cluster
    }
}

/// Returns the cause of a symptom of one member, or of the whole cluster.
pub(crate) fn cause_of<'c>(causes: &'c [Cause], symptom: Symptom, member: Option<&MemberName>) -> Option<&'c Cause> {
    let is_at_fault = |cause: &Cause| member.is_some_and(|name| cause.members.contains(name));
    let is_own = |cause: &&Cause| match symptom {
        Symptom::NoQuorum => is_at_fault(cause),
        _ => cause.kind.explains(symptom) && (member.is_none() || is_at_fault(cause)),
    };
    let follows = matches!(symptom, Symptom::NoQuorum | Symptom::Down);
    causes.iter().find(is_own).or_else(|| causes.iter().find(|cause| follows && cause.affects_others))
}
