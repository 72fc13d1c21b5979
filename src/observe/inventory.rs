//! What was seen of a cluster, and what could not be seen. Plain data: the planner's view of the world.

mod data_dir;
mod failure;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use serde::{Deserialize, Serialize, Serializer};

pub use data_dir::{DataDirFacts, RollbackPointFacts, SnapFile, UNKNOWN_FILE_SYSTEM, V2Entries, V2Left};
pub(crate) use failure::Unobserved;
pub use failure::{Failure, FailureKind};

use crate::etcd::NO_TLS;
pub use crate::etcd::{Alarm, HashKv, ListedMember};
use crate::observe::settings::{KeptSettings, SettingsFile};
use crate::units::{
    Bytes, ClusterId, ClusterName, MemberId, MemberName, Minor, RaftIndex, RaftTerm, Revision, Sha256, Version,
};

/// Something that may not have been visible. The reason is a sentence for a person.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Seen<T> {
    Known(T),
    Unknown { why: String },
}

/// How the reason begins why a member's answers are not known, where it was not asked at all.
pub const NOT_ASKED: &str = "etcd was not asked: ";

/// How it begins where the member did not let us in: what it said, and what to do, follows.
pub const NOT_LET_IN: &str = "it does not let us in: ";

/// Part of the reason why a member was not asked, where a file that is needed for it was not found.
pub const NOT_THERE: &str = "is not there, or is no file";

/// Whether a member was asked and kept silent, by the reason why its answers are not known. Else we could not ask it, or it did not
/// let us in: it may serve others well.
#[doc(hidden)]
#[deprecated(note = "use `MemberView::failure`")]
#[must_use]
pub fn kept_silent(why: &str) -> bool {
    !why.starts_with(NOT_ASKED) && !why.starts_with(NOT_LET_IN) && !why.contains(NO_TLS)
}

impl<T> Seen<T> {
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

/// One look at a declared cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Inventory {
    pub cluster: ClusterName,
    /// When the look was taken, RFC 3339 in UTC; for people. No decision rests on it.
    pub taken_at: String,
    /// One for each declared member, in the order of the spec.
    pub members: Vec<MemberView>,
    /// Of the machine that quorate runs on. Empty where nobody asked.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub places_here: Vec<PlaceHere>,
}

/// A folder on the machine that quorate runs on, and the room there.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlaceHere {
    pub holds: Holds,
    pub path: String,
    pub free: Bytes,
    pub device: Device,
}

/// What is put there.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Holds {
    Backups,
    /// What is restored of a backup, to prove it.
    Trials,
}

impl Inventory {
    pub fn member(&self, name: &MemberName) -> Option<&MemberView> {
        self.members.iter().find(|member| &member.name == name)
    }
}

/// A declared member and its host, as seen.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberView {
    pub name: MemberName,
    /// How the host is called in messages: `root@10.0.0.1`, `local`.
    pub host_label: String,
    pub host: Seen<HostFacts>,
    /// What etcd itself answers; `Unknown` when it does not run or does not answer.
    pub etcd: Seen<EtcdFacts>,
    /// Why `etcd` is unknown, if it is. Not stored.
    #[serde(skip)]
    pub failure: Failure,
}

impl MemberView {
    /// Records that etcd's answers are unknown.
    pub(crate) fn set_unobserved(&mut self, unobserved: impl Into<Unobserved>) {
        let Unobserved { why, failure } = unobserved.into();
        (self.etcd, self.failure) = (Seen::Unknown { why }, failure);
    }
}

/// The number of the device that a file system is on: places with the same one, on one host, share its space.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Device(pub u64);

/// A file system, and what is free on it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Room {
    pub free: Bytes,
    pub device: Option<Device>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostFacts {
    pub hostname: String,
    /// As releases name it: `amd64`, `arm64`, `ppc64le`, `s390x`; else what `uname -m` says.
    pub arch: String,
    pub os: String,
    /// Whether systemd is the init system of the host.
    pub systemd: bool,
    /// Every process on the host that looks like etcd, the declared one or not.
    pub processes: Vec<EtcdProcess>,
    /// The unit of the spec (systemd runtime).
    pub unit: Option<UnitFacts>,
    /// What the `process` runtime keeps for this member, when it is there.
    pub managed: Option<ManagedProcess>,
    /// Members that have data in the folder of the `process` runtime, where the declared one is not there: their names, and the tokens of
    /// their clusters.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub beside: Vec<(String, String)>,
    /// The member's own: configuration, binary, data. `None` when nothing on the host looks like the declared member.
    pub member: Option<MemberFacts>,
    /// Free space where staged and kept binaries go (`/usr/local/lib/quorate`, or the process runtime's folder).
    pub store_free: Option<Bytes>,
    /// Nothing can be written there by the account that looked: CoreOS and Flatcar have a /usr that is read-only.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub store_read_only: bool,
    /// Quorate's commands do not run as root on this host. Not stored.
    #[serde(skip)]
    pub unprivileged: bool,
    pub store_device: Option<Device>,
    /// Free space in `/var/tmp`, where a v2 backup is made before it is pulled.
    pub scratch_free: Option<Bytes>,
    pub scratch_device: Option<Device>,
    /// Releases that quorate has put on this host before, with the digests of their `etcd`.
    pub staged: BTreeMap<Version, Sha256>,
    /// What those had that were kept for the way back, by the note beside each: `VERSION/etcd.sha256`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub kept_as: BTreeMap<Version, Sha256>,
    /// Files that set options, as they were before quorate changed them: the notes beside what is kept.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub kept_settings: Vec<KeptSettings>,
    /// The folder where the member's data is declared (or would go by default), when `member` is `None`: something
    /// may be left in it.
    pub data_without_member: Option<DataDirFacts>,
    /// What is where the `etcd` of a new member would go, when `member` is `None`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub binary_without_member: Option<BinaryFacts>,
    /// The certificates that a new member would have by the spec, when `member` is `None`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub certificates_without_member: Vec<CertificateFacts>,
    /// What looks like a member elsewhere, where neither the declared member nor its unit is there.
    #[serde(default, skip_serializing_if = "Elsewhere::is_empty")]
    pub elsewhere: Elsewhere,
    /// The certificate by which this member is asked, where the spec names one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_certificate: Option<CertificateFacts>,
    /// Ports that somebody listens on, where the member does not run.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub listening: BTreeSet<u16>,
    /// How the member's process ended and what it logged then, for a person, where it does not run. Of this look alone.
    #[serde(skip)]
    pub ended: Option<String>,
    /// Who changes this member right now: the record of the lock on its host. Of this look alone.
    #[serde(skip)]
    pub held_by: Option<String>,
    /// Sentences for a person: what could not be seen of this host, and why.
    pub notes: Vec<String>,
}

/// What looks like a member, though not like the declared one. A quick look: it does not go deep, and not into network file systems.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Elsewhere {
    /// Files of units that start an etcd.
    pub units: Vec<String>,
    /// Data directories with a member in them.
    pub data: Vec<String>,
    /// There was no time for all folders.
    #[serde(default)]
    pub unfinished: bool,
}

impl Elsewhere {
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// A process that looks like etcd.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EtcdProcess {
    pub pid: u32,
    /// Start time in clock ticks since boot: with the pid, tells one process from the next.
    pub started: u64,
    /// Resolved path of what it runs.
    pub exe: String,
    /// The file it was started from is no longer at that path (replaced or deleted since).
    pub exe_replaced: bool,
    /// It was stopped by a signal, and does nothing until another one lets it go on.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub suspended: bool,
    /// Digest of what it really runs. Only of the declared member's process (and what its unit holds besides): other
    /// processes are nobody's business here, and digests take time.
    pub exe_sha256: Option<Sha256>,
    /// The systemd unit its cgroup belongs to, if any.
    pub unit: Option<String>,
    /// It runs in a container, by its cgroup: systemd stops and starts another one than it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub in_container: bool,
    pub user: String,
    pub data_dir: Option<String>,
    /// Its `--name`, where an argument or variable says it.
    pub name: Option<String>,
    /// Its `--listen-client-urls`, as they are written there.
    #[serde(default)]
    pub listen_client_urls: Option<String>,
    pub is_declared_member: bool,
}

impl EtcdProcess {
    /// What it belongs to, for a person.
    #[must_use]
    pub fn owner(&self) -> &str {
        if self.in_container { "a container" } else { self.unit.as_deref().unwrap_or("no unit") }
    }
}

/// A systemd unit, by `systemctl show`.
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
    /// Services that systemd stops with it, for they require it or are part of it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub takes_along: Vec<String>,
    /// Digest of the unit file and all its drop-ins, in order.
    pub sha256: Option<Sha256>,
}

/// A member of the `process` runtime: its folder on the host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ManagedProcess {
    pub dir: String,
    /// From the pid file, when that process is alive and is this member's.
    pub pid: Option<u32>,
    pub args: Vec<String>,
}

/// The declared member on its host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberFacts {
    /// The file that is started, as the unit or the running process names it.
    pub binary: BinaryFacts,
    pub options: Vec<OptionFact>,
    /// Path of the config file, if the member uses one.
    pub config_file: Option<String>,
    /// The member's own arguments, without the program: what a new binary's flag parser must accept.
    pub args: Vec<String>,
    /// Digest over the arguments, environment and config file: what `settings` a plan was made for.
    pub options_sha256: Sha256,
    pub data_dir: DataDirFacts,
    pub certificates: Vec<CertificateFacts>,
    /// The files that set its options, as far as they could be read. Of this look alone; what a plan changes in them it holds
    /// by itself.
    #[serde(skip)]
    pub files: Vec<SettingsFile>,
    /// What its process has in its environment could not be read: options from there are those that its unit says by now. Of this look
    /// alone.
    #[serde(skip)]
    pub environment_unread: bool,
    /// What the next start will use, when it is not what the running process uses: its unit, environment files or
    /// arguments were changed since it was started.
    pub next_start: Option<NextStart>,
    /// Its unit starts a shell or a script around etcd: what the next start will use cannot be told. Of this look alone.
    #[serde(skip)]
    pub started_by_other: bool,
    /// Of this look alone.
    #[serde(skip)]
    pub restart: RestartFacts,
}

/// What a restart would meet, and no option shows.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RestartFacts {
    /// Its config file was written after its process had read it: the options are those of its next start.
    pub config_is_newer: bool,
    /// A file of data that its process has open, and that is not where its options say.
    pub open_elsewhere: Option<String>,
    pub denied: Vec<DeniedFile>,
}

/// A file that a member is started from, and that its own account may not use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeniedFile {
    pub path: String,
    pub needs: Permission,
    pub account: String,
    pub owner: String,
    /// Octal, such as `600`.
    pub mode: String,
}

/// What is done with a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Permission {
    Read,
    Run,
}

/// What a member will be started with next.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NextStart {
    pub args: Vec<String>,
    pub options: Vec<OptionFact>,
}

impl MemberFacts {
    /// What the next start brings, and what it drops, in words; `None` where that is nothing, however it is written.
    pub fn changes_at_next_start(&self) -> Option<(String, String)> {
        let set = |options: &[OptionFact]| -> BTreeSet<String> {
            let effective = options.iter().filter(|option| option.effective);
            effective.map(|option| format!("{}={}", option.name, option.value)).collect()
        };
        let (now, then) = (set(&self.options), set(&self.next_start.as_ref()?.options));
        let listed = |one: &BTreeSet<String>, other: &BTreeSet<String>| {
            let only: Vec<&str> = one.difference(other).map(String::as_str).collect();
            if only.is_empty() { "nothing".to_owned() } else { only.join(", ") }
        };
        (now != then).then(|| (listed(&then, &now), listed(&now, &then)))
    }

    /// Whether what a running member has for an option is not known: it may come from an environment that nobody could read.
    pub fn is_guessed(&self, name: &str) -> bool {
        self.environment_unread
            && self.config_file.is_none()
            && self.option(name).is_none_or(|option| option.source == OptionSource::Environment)
    }

    /// What an option is set to, in the order in which etcd itself decides.
    pub fn option(&self, name: &str) -> Option<&OptionFact> {
        self.options.iter().find(|option| option.name == name && option.effective)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BinaryFacts {
    /// Absolute.
    pub path: String,
    /// Where the path leads when it is a symbolic link.
    pub link_target: Option<String>,
    /// What `etcd --version` prints; `None` when it does not run or is not there.
    pub version: Option<Version>,
    pub sha256: Option<Sha256>,
    /// What the file was (device, inode, size, times) when its digest was taken: as long as that is so, the digest is true.
    /// Of this look alone; no decision stands on it.
    #[serde(skip)]
    pub print: Option<String>,
    pub size: Option<Bytes>,
    pub owner: String,
    /// Octal, such as `755`.
    pub mode: String,
    /// Whether it is there is not known: the account that looked may not look into its folder. Of this look alone.
    #[serde(skip)]
    pub unseen: bool,
    /// Nothing can be put into its folder by the account that looked.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub read_only: bool,
    /// An `etcdctl` lies beside it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub with_etcdctl: bool,
    /// Looked up only for a plan, and only when the file is not the declared version or not what the member runs.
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

/// Where an option of a member is set. Names are flag names without dashes (`listen-client-urls`).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OptionFact {
    pub name: String,
    pub value: String,
    pub source: OptionSource,
    /// False when another source wins (etcd: a config file hides flags and environment; a flag hides the environment).
    pub effective: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OptionSource {
    Argument,
    /// The environment of the process, or, for a stopped one, of the unit.
    Environment,
    ConfigFile {
        /// As written in the YAML: dots join the levels (`client-transport-security.cert-file`).
        key: String,
        /// Type of the YAML value: `string`, `int`, `bool`, `list`, …
        yaml_type: String,
    },
}

/// A certificate that the member uses, public part only.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertificateFacts {
    /// The option that names it: `cert-file`, `peer-cert-file`.
    pub option: String,
    pub path: String,
    /// Why a restart would fail on it, if so: it or its key cannot be read, or they do not fit. What is not known then is
    /// empty below.
    pub problem: Option<String>,
    /// Digest over what the files of the certificate and its key hold: only to tell whether they were changed.
    #[serde(default)]
    pub sha256: Option<Sha256>,
    pub subject: String,
    /// RFC 3339.
    pub not_before: String,
    pub not_after: String,
    /// Whether the moment of the look was inside the two.
    pub valid_now: bool,
    pub dns_names: Vec<String>,
    pub ip_addresses: Vec<String>,
    /// It is for servers alone (`serverAuth`): who asks with it is refused.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub server_only: bool,
    /// Members whose hosts find this one's address under none of those names, though they would have to. Looked up for the
    /// certificate that is shown to peers, where it does not name the address itself and the version is to change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_found_by: Vec<MemberName>,
}

/// What a member answers for itself.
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
    /// Where etcd was told to go down (`downgrade enable`): to this minor. Members that run a version without that call do
    /// not tell.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub downgrade_to: Option<Minor>,
    /// `/health`: `None` means healthy, else what it said.
    pub unhealthy: Option<String>,
    pub leader: Option<MemberId>,
    pub raft_term: Option<RaftTerm>,
    pub raft_index: Option<RaftIndex>,
    /// 3.4+.
    pub raft_applied_index: Option<RaftIndex>,
    pub revision: Option<Revision>,
    pub db_size: Option<Bytes>,
    pub db_size_in_use: Option<Bytes>,
    pub is_learner: bool,
    /// The member list as this member tells it, sorted by id.
    pub members: ListedMembers,
    pub alarms: Vec<Alarm>,
    /// Number of keys of the v2 API (`None`: this member does not serve v2).
    pub v2_keys: Option<u64>,
    /// What they take, about, with all directories.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub v2_size: Option<Bytes>,
    /// What else there is of the v2 API: users, roles, directories that hold nothing. Versions without it end at their start on these
    /// as well.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub v2_others: Vec<String>,
    /// Number of keys of the v3 API (`None`: this version has none).
    pub v3_keys: Option<u64>,
    /// HashKV at the revision that all members were asked for, where the version has it.
    pub hash_kv: Option<HashKv>,
    /// Open watch streams, from the member's metrics.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub watch_streams: Option<u64>,
    pub auth_enabled: Option<bool>,
    /// The first request that it did not let us make, with what to do. It answers others.
    #[serde(default)]
    pub denied: Option<String>,
    /// What to do about `denied`. Not stored.
    #[serde(skip)]
    pub denied_hints: Vec<String>,
}

/// A member list. Every member tells one, and nearly always the same; every gate of a plan asks for one: copies share their
/// entries, and are changed like a `Vec`.
#[derive(Debug, Clone, Default, Eq, Deserialize)]
#[serde(from = "Vec<ListedMember>")]
pub struct ListedMembers(Arc<Vec<ListedMember>>);

impl ListedMembers {
    /// Shares the entries of an equal list, where there is one.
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
