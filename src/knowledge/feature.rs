//! The features and APIs of each version.

use super::block::Reader;
use super::error::Problem;
use super::fact::Fact;
use super::versions::Versions;
use crate::units::Version;

macro_rules! features {
    ($($(#[$doc:meta])* $variant:ident = $name:literal,)+) => {
        /// A feature that the code queries. Each has exactly one `feature` block in the data, which lists the versions
        /// that have it.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Feature {
            $($(#[$doc])* $variant,)+
        }

        impl Feature {
            pub const ALL: &[Self] = &[$(Self::$variant,)+];

            /// Returns the name of the feature's fact in the data.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)+
                }
            }
        }
    };
}

features! {
    /// Defragmentation is not known to damage the database.
    SafeDefrag = "safe-defrag",
    /// A snapshot from the leader may arrive during a defragmentation.
    DefragDuringSnapshot = "defrag-during-snapshot",
    /// `force-new-cluster` keeps the entries that the database already contains.
    ForcedStartKeepsApplied = "forced-start-keeps-applied",
    /// The gRPC API on the client port, which quorate uses to talk to members.
    V3Api = "v3-api",
    /// The binary is able to serve the v2 API.
    V2Api = "v2-api",
    /// The v2 API is enabled by default.
    V2ApiByDefault = "v2-api-by-default",
    /// `/version` returns JSON with `etcdserver` and `etcdcluster`. Earlier versions return one line of text.
    VersionIsJson = "version-is-json",
    /// `/version` and Status report the storage version.
    StorageVersion = "storage-version",
    /// A GET of `/health` waits until the raft log grows.
    HealthWaitsForLog = "health-waits-for-log",
    /// A GET of `/health` writes a v2 entry to the raft log.
    HealthProposesEntry = "health-proposes-entry",
    /// A GET of `/health` writes a v2 entry to the raft log if the member serves the v2 API.
    HealthProposesEntryWithV2 = "health-proposes-entry-with-v2",
    /// The member applies v2 API entries. Without this feature, it panics on one.
    AppliesV2Entries = "applies-v2-entries",
    /// The raft log records the cluster version as a key of the v2 store.
    ClusterVersionInV2Store = "cluster-version-in-v2-store",
    /// The member applies entries of the Alarm RPC. Without this feature, it panics on one.
    AppliesAlarmEntries = "applies-alarm-entries",
    /// `/health` is false while an alarm is active.
    HealthFalseOnAlarm = "health-false-on-alarm",
    /// The member notifies systemd when it is ready (`sd_notify`).
    TellsReady = "tells-ready",
    /// `/livez` and `/readyz`.
    LivezReadyz = "livez-readyz",
    Metrics = "metrics",
    V2LeaderPath = "v2-leader-path",
    HashKv = "hash-kv",
    /// A login with a nonexistent user name reveals whether authentication is disabled.
    LoginTellsOff = "login-tells-off",
    /// `listen-client-urls` accepts a Unix socket.
    UnixClientSockets = "unix-client-sockets",
    /// The member reads its certificate and key for every new connection.
    ReloadsCertificates = "reloads-certificates",
    MoveLeader = "move-leader",
    /// The leader transfers leadership by itself when it is stopped.
    HandsOverAtStop = "hands-over-at-stop",
    Learners = "learners",
    /// Status has `raftAppliedIndex`, `errors`, `dbSizeInUse`, `isLearner`.
    AppliedIndexInStatus = "applied-index-in-status",
    LeaseTimeToLive = "lease-time-to-live",
    LinearizableMemberList = "linearizable-member-list",
    CorruptAlarm = "corrupt-alarm",
    /// The Downgrade RPC may be used. 3.5 has it too, but it must not be called there.
    DowngradeApi = "downgrade-api",
    /// The leader also checks the cluster version on the first commit of a term.
    VersionBumpOnNewTerm = "version-bump-on-new-term",
    PreVoteByDefault = "pre-vote-by-default",
    ConfigFile = "config-file",
    /// The config file's path may come from the environment.
    ConfigFileFromEnvironment = "config-file-from-environment",
    Etcdutl = "etcdutl",
    /// A restore can bump the revision.
    BumpRevision = "bump-revision",
    /// The v3 database is the source of truth for membership.
    MembersByDatabase = "members-by-database",
    /// A raft snapshot that is saved during a replay can leave raft with former voters.
    KeepsStaleVoters = "keeps-stale-voters",
    /// A watch can ask for large responses in parts.
    WatchFragments = "watch-fragments",
    SnapshotRestoreInEtcdctl = "snapshot-restore-in-etcdctl",
    GatewayV3Alpha = "gateway-v3alpha",
    GatewayV3Beta = "gateway-v3beta",
    GatewayV3 = "gateway-v3",
    /// Log lines are JSON by default.
    JsonLogsByDefault = "json-logs-by-default",
    /// Runs on arm64 and s390x only with ETCD_UNSUPPORTED_ARCH.
    NeedsUnsupportedArchSwitch = "needs-unsupported-arch-switch",
    /// Runs on ppc64le without ETCD_UNSUPPORTED_ARCH.
    SupportsPpc64le = "supports-ppc64le",
    /// After a raft snapshot from the leader, a starting member serves only once another entry is committed.
    PublishWaitsForEntry = "publish-waits-for-entry",
}

/// The API that is used to read a member's state and back up its data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClientApi {
    V2,
    V3,
}

/// The features of one version.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Features {
    set: Vec<Feature>,
}

impl Features {
    pub fn has(&self, feature: Feature) -> bool {
        self.set.contains(&feature)
    }

    /// The value that `ETCD_UNSUPPORTED_ARCH` must have on a host of this architecture, if the version needs it there.
    pub(crate) fn unsupported_arch<'a>(&self, arch: &'a str) -> Option<&'a str> {
        let is_needed = match arch {
            "amd64" => false,
            "ppc64le" => self.has(Feature::NeedsUnsupportedArchSwitch) && !self.has(Feature::SupportsPpc64le),
            "arm64" | "s390x" => self.has(Feature::NeedsUnsupportedArchSwitch),
            unknown => !unknown.is_empty(),
        };
        is_needed.then_some(arch)
    }

    pub fn api(&self) -> ClientApi {
        if self.has(Feature::V3Api) { ClientApi::V3 } else { ClientApi::V2 }
    }
}

/// A feature and the versions that have it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FeatureFact {
    pub fact: Fact,
    pub feature: Feature,
    pub versions: Versions,
}

impl FeatureFact {
    pub(super) fn read(mut reader: Reader) -> Result<Self, Problem> {
        let fact = reader.fact()?;
        let versions = reader.required("in")?;
        let feature = Feature::ALL.iter().copied().find(|feature| feature.name() == fact.name);
        let Some(feature) = feature else {
            return Err(reader.problem("the code uses no feature with this name"));
        };
        reader.finish()?;
        Ok(Self { fact, feature, versions })
    }
}

pub(super) fn features_of(facts: &[FeatureFact], version: &Version) -> Features {
    Features { set: facts.iter().filter(|fact| fact.versions.contains(version)).map(|fact| fact.feature).collect() }
}
