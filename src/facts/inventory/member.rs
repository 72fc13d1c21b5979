//! What a member's host shows of it: its binary, options and certificates.

use std::collections::BTreeSet;

use super::{ContainerFacts, DataDirFacts, Device};
use crate::facts::settings::SettingsFile;
use crate::units::{Bytes, MemberName, Sha256, Timestamp, Version};

/// The declared member on its host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberFacts {
    /// The executable, as the unit or the running process names it.
    pub binary: BinaryFacts,
    /// Set if the member runs from an image.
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
    pub files: Vec<SettingsFile>,
    /// The process's environment could not be read, so options from the environment are taken from the unit's current
    /// definition.
    pub environment_unread: bool,
    /// What the next start will use, if that differs from the running process because the unit, environment files or
    /// arguments changed after it started.
    pub next_start: Option<NextStart>,
    /// The unit starts etcd through a shell or a script, so the options of the next start are unknown.
    pub started_by_other: bool,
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
    Write,
    Run,
}

impl Permission {
    pub(crate) fn verb(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Write => "write to",
            Self::Run => "run",
        }
    }
}

/// The options that describe the cluster to a member without data. etcd ignores them otherwise, so quorate updates them
/// without a restart.
pub(crate) const BOOTSTRAP_OPTIONS: [&str; 2] = ["initial-cluster", "initial-cluster-state"];

/// The arguments and options of a member's next start.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NextStart {
    pub args: Vec<String>,
    pub options: Vec<OptionFact>,
}

impl MemberFacts {
    /// The values that are stored anyway, and so are no secret in any of the member's files.
    pub(crate) fn public_values(&self) -> impl Iterator<Item = &str> {
        let of_container = self.container.iter().flat_map(|container| container.name.iter().chain([&container.image]));
        self.options.iter().map(|option| &option.value).chain(of_container).map(String::as_str)
    }

    /// Whether its etcd is a file on the host, and not part of an image.
    pub(crate) fn has_binary_on_host(&self) -> bool {
        self.container.is_none()
    }

    /// Whether the paths in its options are those of the host, and not of mounts.
    pub(crate) fn sees_host_paths(&self) -> bool {
        self.container.is_none()
    }

    /// Whether an engine gives it its command and variables, so that those of a unit do not reach it.
    pub(crate) fn is_launched_by_engine(&self) -> bool {
        self.container.is_some()
    }

    /// Returns the options that the next start adds and those that it drops, as text. Returns `None` if the effective
    /// options are the same, however they are written.
    pub fn changes_at_next_start(&self) -> Option<(String, String)> {
        let set = |options: &[OptionFact]| -> BTreeSet<String> {
            let effective = options.iter().filter(|option| option.effective);
            let effective = effective.filter(|option| !BOOTSTRAP_OPTIONS.contains(&option.name.as_str()));
            effective.map(|option| format!("{}={}", option.name, option.value)).collect()
        };
        let now = set(&self.options);
        let next = set(&self.next_start.as_ref()?.options);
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

#[derive(Debug, Clone, PartialEq, Eq)]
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
    pub print: Option<String>,
    pub size: Option<Bytes>,
    /// Octal, such as `755`.
    pub mode: String,
    /// It is unknown whether the file exists, because the probing account cannot access its directory.
    pub unseen: bool,
    /// The probing account cannot write to its directory.
    pub read_only: bool,
    /// There is an `etcdctl` next to it.
    pub with_etcdctl: bool,
    /// Only looked up if the spec updates them. The error says why that failed.
    pub(crate) tools: Option<Result<crate::facts::tools::Tools, String>>,
    /// Only looked up for a plan, and only if the file is not the declared version or not the one that the member runs.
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
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OptionFact {
    pub name: String,
    pub value: String,
    pub source: OptionSource,
    /// False if another source takes precedence. In etcd, a config file overrides flags and the environment, and a flag
    /// overrides the environment.
    pub effective: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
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
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CertificateFacts {
    /// The option that names it: `cert-file`, `peer-cert-file`.
    pub option: String,
    pub path: String,
    /// Why a restart would fail, if it would: the certificate or its key is unreadable, or they do not match. Fields
    /// that are unknown as a result are empty.
    pub problem: Option<String>,
    /// The digest of the certificate and key files. Only used to detect changes.
    pub sha256: Option<Sha256>,
    pub subject: String,
    /// `None` if the file has no certificate.
    pub validity: Option<Validity>,
    /// Whether the certificate was valid at the time of the observation.
    pub valid_now: bool,
    pub dns_names: Vec<String>,
    pub ip_addresses: Vec<String>,
    /// The certificate is for servers only (`serverAuth`), so etcd refuses clients that present it.
    pub server_only: bool,
    /// Members whose hosts cannot resolve any of the certificate's names to this member's address, although they need
    /// to. Only checked for the peer certificate, if it does not list the address itself and the version is about to
    /// change.
    pub not_found_by: Vec<MemberName>,
}

/// The first and the last moment at which a certificate is valid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Validity {
    pub not_before: Timestamp,
    pub not_after: Timestamp,
}

impl Validity {
    pub fn includes(self, time: Timestamp) -> bool {
        (self.not_before..=self.not_after).contains(&time)
    }
}
