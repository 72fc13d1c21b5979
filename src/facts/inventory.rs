//! What was observed of a cluster, and what could not be. This plain data is the planner's view of the world.

mod container;
mod data_dir;
mod failure;
mod launch;
mod vitals;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use serde::{Deserialize, Serialize, Serializer};

pub use container::{CaKeyState, ContainerFacts, Engine, Mount, PodFacts};
pub(crate) use data_dir::Damage;
pub use data_dir::{DataDirFacts, RollbackPointFacts, SnapFile, UNKNOWN_FILE_SYSTEM, V2Entries, V2Left};
pub(crate) use failure::Unobserved;
pub use failure::{Failure, FailureKind};
pub(crate) use launch::{ComposeFacts, LaunchProblem, Launcher, StartScript};
pub use launch::{LaunchFacts, PublishedPort};
pub(crate) use vitals::{Dial, DialOutcome, Limit, RecentLog, Vitals};

use crate::etcd::NO_TLS;
pub use crate::etcd::{Alarm, HashKv, ListedMember};
pub(crate) use crate::etcd::{KeyUsage, Metrics, Usage};
use crate::facts::settings::{KeptSettings, SettingsFile};
use crate::knowledge::Crash;
use crate::units::{
    Bytes, ClusterId, ClusterName, MemberId, MemberName, Minor, RaftIndex, RaftTerm, Revision, Sha256, Version,
};

/// A value that was observed, or a human-readable reason why it is unknown.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Observed<T> {
    Known(T),
    Unknown { why: String },
}

/// The prefix of the reason if the member was not queried at all.
pub const NOT_ASKED: &str = "etcd was not queried: ";

/// The prefix of the reason if the member denied access. The member's response and a hint follow.
pub const NOT_LET_IN: &str = "access denied: ";

/// Part of the reason why a member was not queried, if a required file was not found.
pub const NOT_THERE: &str = "does not exist or is not a file";

/// Why the host of an external member is unknown, and why a check that needs it is not made.
pub(crate) const NO_HOST_ACCESS: &str = "runtime \"external\" has no access to its host";

/// Whether the reason means that the member was queried and did not respond. Otherwise it could not be queried or
/// denied access, and it may still be serving other clients.
#[doc(hidden)]
#[deprecated(note = "use `MemberView::failure`")]
pub fn kept_silent(why: &str) -> bool {
    !why.starts_with(NOT_ASKED) && !why.starts_with(NOT_LET_IN) && !why.contains(NO_TLS)
}

impl<T> Observed<T> {
    pub fn known(&self) -> Option<&T> {
        match self {
            Self::Known(value) => Some(value),
            Self::Unknown { .. } => None,
        }
    }

    pub fn why(&self) -> Option<&str> {
        match self {
            Self::Known(_) => None,
            Self::Unknown { why } => Some(why),
        }
    }
}

/// One observation of a declared cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Inventory {
    pub cluster: ClusterName,
    /// The time of the observation, as RFC 3339 in UTC. For display only: no decision depends on it.
    pub taken_at: String,
    /// One entry for each declared member, in the order of the spec.
    pub members: Vec<MemberView>,
    /// Directories on the controller. Empty if they were not checked.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub places_here: Vec<PlaceHere>,
    /// What is known of the members' addresses, from their hosts and from earlier observations.
    #[serde(skip)]
    pub(crate) addresses: std::collections::BTreeMap<MemberName, Addresses>,
    /// `None` unless the users and roles were looked up.
    #[serde(skip)]
    pub(crate) auth: Option<Observed<super::auth::AuthFacts>>,
    /// The members that could not be queried, and that have acknowledged the leader's newest entries.
    #[serde(skip)]
    pub(crate) up_to_date: BTreeSet<MemberId>,
    /// The members that are declared absent and still run. Only looked up if no other member has data.
    #[serde(skip)]
    pub(crate) running_absent: Vec<MemberName>,
}

/// An `address` may only be the way to a host. It is the member's own if its peer URL has ever had it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Addresses {
    /// Each declared address that the member's peer URL has had.
    pub own: std::collections::BTreeSet<String>,
    /// Only looked up if the member's peer URL has another address than the spec.
    pub on_host: HostAddresses,
}

/// Which the host has: the declared address, and the one in the member's peer URL.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum HostAddresses {
    /// It was not looked up, or the host does not have the declared address, as behind NAT.
    #[default]
    Unknown,
    OnlyDeclared,
    BothOnOneInterface,
    OnSeparateInterfaces,
}

/// A directory on the controller, and its free space.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlaceHere {
    pub holds: Holds,
    pub path: String,
    pub free: Bytes,
    pub device: Device,
}

/// What a directory on the controller is used for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Holds {
    Backups,
    /// Test restores that verify a backup.
    Trials,
}

impl Inventory {
    /// Returns the inventory of some of the members.
    pub(crate) fn only(&self, is_wanted: impl Fn(&MemberName) -> bool) -> Self {
        let mut some = self.clone();
        some.members.retain(|view| is_wanted(&view.name));
        some
    }

    /// Returns the inventory of the members that the spec declares present.
    pub(crate) fn without_absent(&self, cluster: &crate::spec::model::Cluster) -> Cow<'_, Self> {
        let is_absent = |name: &MemberName| cluster.absent.iter().any(|absent| absent.name == *name);
        match self.members.iter().any(|view| is_absent(&view.name)) {
            true => Cow::Owned(self.only(|name| !is_absent(name))),
            false => Cow::Borrowed(self),
        }
    }

    pub fn member(&self, name: &MemberName) -> Option<&MemberView> {
        self.members.iter().find(|member| &member.name == name)
    }
}

/// The observed state of a declared member and its host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberView {
    pub name: MemberName,
    /// The host's name in messages: `root@10.0.0.1`, `local`.
    pub host_label: String,
    pub host: Observed<HostFacts>,
    /// What etcd itself reports. `Unknown` if it is not running or does not respond.
    pub etcd: Observed<EtcdFacts>,
    /// Why `etcd` is unknown, if it is. Not stored.
    #[serde(skip)]
    pub failure: Failure,
    /// Another tool runs the member, so its host is never observed. Not stored.
    #[serde(skip)]
    pub is_external: bool,
}

impl MemberView {
    /// Whether the host or the member has responded.
    pub(crate) fn is_reached(&self) -> bool {
        self.host.known().is_some() || self.etcd.known().is_some()
    }

    /// Records that etcd's answers are unknown.
    pub(crate) fn set_unobserved(&mut self, unobserved: impl Into<Unobserved>) {
        let Unobserved { why, failure } = unobserved.into();
        (self.etcd, self.failure) = (Observed::Unknown { why }, failure);
    }
}

/// The device number of a file system. Paths with the same number on one host share its space.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Device(pub u64);

/// A file system and its free space.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FreeSpace {
    pub free: Bytes,
    pub device: Option<Device>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostFacts {
    pub hostname: String,
    /// The architecture as etcd releases name it (`amd64`, `arm64`, `ppc64le`, `s390x`), otherwise the output of `uname
    /// -m`.
    pub arch: String,
    pub os: String,
    /// Whether systemd is the init system of the host.
    pub systemd: bool,
    /// Every process on the host that looks like etcd, whether or not it is the declared member.
    pub processes: Vec<EtcdProcess>,
    /// The unit that the spec names (systemd runtime).
    pub unit: Option<UnitFacts>,
    /// The `process` runtime's files for this member, if they exist.
    pub managed: Option<ManagedProcess>,
    /// The manifest that the spec names (`static_pod` runtime).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pod: Option<PodFacts>,
    /// The static pods on the host that run etcd.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub etcd_manifests: Vec<String>,
    /// How Docker and podman start etcd on the host. Not stored.
    #[serde(skip)]
    pub launch: LaunchFacts,
    /// The names and cluster tokens of other members with data in the `process` runtime's directory, if the declared
    /// member is absent.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub beside: Vec<(String, String)>,
    /// The member's configuration, binary and data. `None` if nothing on the host looks like the declared member.
    pub member: Option<MemberFacts>,
    /// Free space for staged and saved binaries (in `/usr/local/lib/quorate`, or the process runtime's directory).
    pub store_free: Option<Bytes>,
    /// The probing account cannot write to the release store. CoreOS and Flatcar have a read-only /usr.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub store_read_only: bool,
    /// Quorate's commands do not run as root on this host. Not stored.
    #[serde(skip)]
    pub unprivileged: bool,
    pub store_device: Option<Device>,
    /// Free space in `/var/tmp`, where a v2 backup is created before it is downloaded.
    pub scratch_free: Option<Bytes>,
    pub scratch_device: Option<Device>,
    /// Releases that quorate has staged on this host, with the digests of their `etcd` binaries.
    pub staged: BTreeMap<Version, Sha256>,
    /// The recorded digests of the binaries saved for rollback, from `VERSION/etcd.sha256`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub kept_as: BTreeMap<Version, Sha256>,
    /// Settings files as they were before quorate changed them, from the marker files next to the saved copies.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub kept_settings: Vec<KeptSettings>,
    /// The declared or default data directory, if `member` is `None`. It may contain leftover data.
    pub data_without_member: Option<DataDirFacts>,
    /// The file at the path where a new member's `etcd` would be installed, if `member` is `None`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub binary_without_member: Option<BinaryFacts>,
    /// The certificates that the spec gives a new member, if `member` is `None`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub certificates_without_member: Vec<CertificateFacts>,
    /// Signs of a member in other locations, if neither the declared member nor its unit exists.
    #[serde(default, skip_serializing_if = "Elsewhere::is_empty")]
    pub elsewhere: Elsewhere,
    /// The client certificate for connecting to this member, if the spec names one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_certificate: Option<CertificateFacts>,
    /// Ports that are in use, if the member is not running.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub listening: BTreeSet<u16>,
    /// How the member's process exited and what it last logged, for display, if it is not running. Not stored.
    #[serde(skip)]
    pub ended: Option<String>,
    /// What kept the member from running, if its exit or its last log lines tell. Not stored.
    #[serde(skip)]
    pub crash: Option<Crash>,
    /// Not stored.
    #[serde(skip)]
    pub(crate) vitals: Vitals,
    /// The record of the host lock, which identifies the run that is changing this member. Not stored.
    #[serde(skip)]
    pub held_by: Option<String>,
    /// Human-readable notes on what could not be observed on this host, and why.
    pub notes: Vec<String>,
}

/// Signs of a member other than the declared one. The search is shallow and skips network file systems.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Elsewhere {
    /// Unit files that start an etcd.
    pub units: Vec<String>,
    /// Data directories that contain a member.
    pub data: Vec<String>,
    /// The search timed out before it covered all directories.
    #[serde(default)]
    pub unfinished: bool,
}

impl Elsewhere {
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// A process that looks like etcd.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EtcdProcess {
    pub pid: u32,
    /// The start time in clock ticks since boot. Together with the PID, it identifies the process.
    pub started: u64,
    /// The resolved path of its executable.
    pub exe: String,
    /// The executable was replaced or deleted after the process started.
    pub exe_replaced: bool,
    /// The process was stopped by a signal, and does nothing until another signal continues it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub suspended: bool,
    /// The digest of the running executable. Only computed for the declared member and other processes in its unit,
    /// because the rest are irrelevant and hashing takes time.
    pub exe_sha256: Option<Sha256>,
    /// The systemd unit its cgroup belongs to, if any.
    pub unit: Option<String>,
    /// Its cgroup shows that it runs in a container, so systemd stops and starts a different process.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub in_container: bool,
    pub user: String,
    pub data_dir: Option<String>,
    /// Its `--name`, if an argument or environment variable sets it.
    pub name: Option<String>,
    /// Its `--listen-client-urls`, verbatim.
    #[serde(default)]
    pub listen_client_urls: Option<String>,
    pub is_declared_member: bool,
}

impl EtcdProcess {
    /// Returns what the process belongs to, for display.
    pub fn owner(&self) -> &str {
        if self.in_container { "a container" } else { self.unit.as_deref().unwrap_or("no unit") }
    }
}

/// A systemd unit, as `systemctl show` reports it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnitFacts {
    pub name: String,
    /// `loaded`, `not-found`, `masked`, …
    pub load_state: String,
    /// `active`, `inactive`, `failed`, `activating`, …
    pub active_state: String,
    pub sub_state: String,
    /// `enabled`, `disabled`, `static`, …
    pub file_state: String,
    pub main_pid: Option<u32>,
    pub need_daemon_reload: bool,
    /// `notify`, `simple`, …
    pub kind: String,
    pub restart: String,
    pub fragment_path: Option<String>,
    pub drop_ins: Vec<String>,
    pub timeout_stop_us: Option<u64>,
    /// Services that systemd stops together with this unit, because they require it or are part of it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub takes_along: Vec<String>,
    /// The digest of the unit file and all its drop-ins, in order.
    pub sha256: Option<Sha256>,
}

/// A member of the `process` runtime, and its directory on the host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ManagedProcess {
    pub dir: String,
    /// The PID from the PID file, if that process is alive and belongs to this member.
    pub pid: Option<u32>,
    pub args: Vec<String>,
}

/// The declared member on its host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberFacts {
    /// The executable, as the unit or the running process names it.
    pub binary: BinaryFacts,
    /// Set if the member runs from an image.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub container: Option<ContainerFacts>,
    pub options: Vec<OptionFact>,
    /// The path of the config file, if the member uses one.
    pub config_file: Option<String>,
    /// The member's arguments, without the program name. A new binary's flag parser must accept them.
    pub args: Vec<String>,
    /// The digest of the arguments, environment and config file. It identifies the `settings` that a plan was made for.
    pub options_sha256: Sha256,
    pub data_dir: DataDirFacts,
    pub certificates: Vec<CertificateFacts>,
    /// The readable files that set the member's options. Not stored: a plan records its own changes to them.
    #[serde(skip)]
    pub files: Vec<SettingsFile>,
    /// The process's environment could not be read, so options from the environment are taken from the unit's current
    /// definition. Not stored.
    #[serde(skip)]
    pub environment_unread: bool,
    /// What the next start will use, if that differs from the running process because the unit, environment files or
    /// arguments changed after it started.
    pub next_start: Option<NextStart>,
    /// The unit starts etcd through a shell or a script, so the options of the next start are unknown. Not stored.
    #[serde(skip)]
    pub started_by_other: bool,
    /// Not stored.
    #[serde(skip)]
    pub restart: RestartFacts,
}

/// Conditions that affect a restart and that no option shows.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RestartFacts {
    /// The config file was modified after the process read it, so the options are those of the next start.
    pub config_is_newer: bool,
    /// A data file that the process has open outside the location that its options name.
    pub open_elsewhere: Option<String>,
    pub denied: Vec<DeniedFile>,
}

/// A file that a member needs to start, and that its account cannot access.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeniedFile {
    pub path: String,
    pub needs: Permission,
    pub account: String,
    pub owner: String,
    /// Octal, such as `600`.
    pub mode: String,
}

/// The kind of access that a file is needed for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Permission {
    Read,
    Run,
}

/// The options that describe the cluster to a member without data. etcd ignores them otherwise, so quorate updates them
/// without a restart.
pub(crate) const BOOTSTRAP_OPTIONS: [&str; 2] = ["initial-cluster", "initial-cluster-state"];

/// The arguments and options of a member's next start.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NextStart {
    pub args: Vec<String>,
    pub options: Vec<OptionFact>,
}

impl MemberFacts {
    /// Returns the options that the next start adds and those that it drops, as text. Returns `None` if the effective
    /// options are the same, however they are written.
    pub fn changes_at_next_start(&self) -> Option<(String, String)> {
        let set = |options: &[OptionFact]| -> BTreeSet<String> {
            let effective = options.iter().filter(|option| option.effective);
            let effective = effective.filter(|option| !BOOTSTRAP_OPTIONS.contains(&option.name.as_str()));
            effective.map(|option| format!("{}={}", option.name, option.value)).collect()
        };
        let (now, next) = (set(&self.options), set(&self.next_start.as_ref()?.options));
        let difference = |one: &BTreeSet<String>, other: &BTreeSet<String>| {
            let only: Vec<&str> = one.difference(other).map(String::as_str).collect();
            if only.is_empty() { "nothing".to_owned() } else { only.join(", ") }
        };
        (now != next).then(|| (difference(&next, &now), difference(&now, &next)))
    }

    /// Whether a running member's value for an option is uncertain, because it may come from an unreadable environment.
    pub fn is_guessed(&self, name: &str) -> bool {
        self.environment_unread
            && self.config_file.is_none()
            && self.option(name).is_none_or(|option| option.source == OptionSource::Environment)
    }

    /// Returns the effective value of an option, following etcd's own precedence.
    pub fn option(&self, name: &str) -> Option<&OptionFact> {
        self.options.iter().find(|option| option.name == name && option.effective)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BinaryFacts {
    /// The absolute path.
    pub path: String,
    /// The target, if the path is a symbolic link.
    pub link_target: Option<String>,
    /// The version that `etcd --version` prints. `None` if the file is missing or does not run.
    pub version: Option<Version>,
    pub sha256: Option<Sha256>,
    /// The file's fingerprint (device, inode, size, times) when it was hashed. The digest is valid while this is
    /// unchanged. Not stored, and no decision depends on it.
    #[serde(skip)]
    pub print: Option<String>,
    pub size: Option<Bytes>,
    pub owner: String,
    /// Octal, such as `755`.
    pub mode: String,
    /// It is unknown whether the file exists, because the probing account cannot access its directory. Not stored.
    #[serde(skip)]
    pub unseen: bool,
    /// The probing account cannot write to its directory.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub read_only: bool,
    /// There is an `etcdctl` next to it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub with_etcdctl: bool,
    /// Only looked up if the spec updates them. The error says why that failed.
    #[serde(skip)]
    pub(crate) tools: Option<Result<super::tools::Tools, String>>,
    /// Only looked up for a plan, and only if the file is not the declared version or not the one that the member runs.
    #[serde(skip)]
    pub package: Option<OwningPackage>,
    /// Free space on the file system of the binary.
    pub free: Option<Bytes>,
    pub device: Option<Device>,
}

/// The system package that installs a member's binary.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OwningPackage {
    pub name: String,
    /// The binary's path as the package lists it.
    pub path: String,
    pub manager: PackageManager,
    /// dpkg has a local diversion for the file, or the package is excluded from yum and dnf.
    pub is_protected: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PackageManager {
    Dpkg,
    Rpm,
}

/// An option of a member, and where it is set. Names are flag names without the leading dashes (`listen-client-urls`).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OptionFact {
    pub name: String,
    pub value: String,
    pub source: OptionSource,
    /// False if another source takes precedence. In etcd, a config file overrides flags and the environment, and a flag
    /// overrides the environment.
    pub effective: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OptionSource {
    Argument,
    /// The environment of the process, or of the unit if the member is stopped.
    Environment,
    ConfigFile {
        /// The key as written in the YAML, with levels joined by dots (`client-transport-security.cert-file`).
        key: String,
        /// The type of the YAML value: `string`, `int`, `bool`, `list`, …
        yaml_type: String,
    },
}

/// The public part of a certificate that the member uses.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertificateFacts {
    /// The option that names it: `cert-file`, `peer-cert-file`.
    pub option: String,
    pub path: String,
    /// Why a restart would fail, if it would: the certificate or its key is unreadable, or they do not match. Fields
    /// that are unknown as a result are empty.
    pub problem: Option<String>,
    /// The digest of the certificate and key files. Only used to detect changes.
    #[serde(default)]
    pub sha256: Option<Sha256>,
    pub subject: String,
    /// The start of the validity period, as RFC 3339.
    pub not_before: String,
    pub not_after: String,
    /// Whether the certificate was valid at the time of the observation.
    pub valid_now: bool,
    pub dns_names: Vec<String>,
    pub ip_addresses: Vec<String>,
    /// The certificate is for servers only (`serverAuth`), so etcd refuses clients that present it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub server_only: bool,
    /// Members whose hosts cannot resolve any of the certificate's names to this member's address, although they need
    /// to. Only checked for the peer certificate, if it does not list the address itself and the version is about to
    /// change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_found_by: Vec<MemberName>,
}

/// What a member reports about itself.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EtcdFacts {
    pub member_id: MemberId,
    pub cluster_id: ClusterId,
    /// `etcdserver` of `/version`.
    pub server_version: Version,
    /// `etcdcluster` of `/version`; `None` for `not_decided`.
    pub cluster_version: Option<Version>,
    /// `storage` of `/version` (3.6+).
    pub storage_version: Option<Version>,
    /// The target minor version of an enabled downgrade (`downgrade enable`). Members whose version lacks that call do
    /// not report it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub downgrade_to: Option<Minor>,
    /// The result of `/health`: `None` if healthy, otherwise the reason.
    pub unhealthy: Option<String>,
    pub leader: Option<MemberId>,
    pub raft_term: Option<RaftTerm>,
    pub raft_index: Option<RaftIndex>,
    /// Reported by etcd 3.4 and later.
    pub raft_applied_index: Option<RaftIndex>,
    pub revision: Option<Revision>,
    pub db_size: Option<Bytes>,
    pub db_size_in_use: Option<Bytes>,
    pub is_learner: bool,
    /// The member list as this member reports it, sorted by ID.
    pub members: ListedMembers,
    pub alarms: Vec<Alarm>,
    /// The number of v2 keys. `None` if this member does not serve v2.
    pub v2_keys: Option<u64>,
    /// The approximate size of the v2 keys, including all directories.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub v2_size: Option<Bytes>,
    /// Other v2 content: users, roles and empty directories. Versions without the v2 API also refuse to start if these
    /// exist.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub v2_others: Vec<String>,
    /// The number of v3 keys. `None` if this version has no v3 API.
    pub v3_keys: Option<u64>,
    /// HashKV at the revision that was requested from all members, if the version supports it.
    pub hash_kv: Option<HashKv>,
    /// Open watch streams, from the member's metrics.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub watch_streams: Option<u64>,
    pub auth_enabled: Option<bool>,
    /// The first request that the member denied, with a hint. The member responds to other requests.
    #[serde(default)]
    pub denied: Option<String>,
    /// What to do about `denied`. Not stored.
    #[serde(skip)]
    pub denied_hints: Vec<String>,
    /// Not stored.
    #[serde(skip)]
    pub metrics: Option<Arc<Metrics>>,
}

/// A member list that shares its entries between clones and can be modified like a `Vec`. Sharing matters because every
/// member reports a list, nearly always the same one, and every gate of a plan refers to one.
#[derive(Debug, Clone, Default, Eq, Deserialize)]
#[serde(from = "Vec<ListedMember>")]
pub struct ListedMembers(Arc<Vec<ListedMember>>);

impl ListedMembers {
    /// Shares the entries of an equal list, if there is one.
    #[must_use]
    pub fn shared_with<'a>(self, mut others: impl Iterator<Item = &'a Self>) -> Self {
        others.find(|other| **other == self).cloned().unwrap_or(self)
    }
}

impl From<Vec<ListedMember>> for ListedMembers {
    fn from(members: Vec<ListedMember>) -> Self {
        Self(Arc::new(members))
    }
}

impl FromIterator<ListedMember> for ListedMembers {
    fn from_iter<I: IntoIterator<Item = ListedMember>>(members: I) -> Self {
        Vec::from_iter(members).into()
    }
}

impl PartialEq for ListedMembers {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0) || self.0 == other.0
    }
}

impl Deref for ListedMembers {
    type Target = Vec<ListedMember>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl DerefMut for ListedMembers {
    fn deref_mut(&mut self) -> &mut Self::Target {
        Arc::make_mut(&mut self.0)
    }
}

impl<'a> IntoIterator for &'a ListedMembers {
    type Item = &'a ListedMember;
    type IntoIter = std::slice::Iter<'a, ListedMember>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.iter()
    }
}

impl<'a> IntoIterator for &'a mut ListedMembers {
    type Item = &'a mut ListedMember;
    type IntoIter = std::slice::IterMut<'a, ListedMember>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter_mut()
    }
}

impl Serialize for ListedMembers {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.as_slice().serialize(serializer)
    }
}

crate::units::renamed!(self: FreeSpace as Room, Observed as Seen);
