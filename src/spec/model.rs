//! The evaluated and validated spec. This is plain data: nothing here reads a file.

mod backup;
mod certificates;
mod connection;
mod decisions;
mod drift;
mod rollout;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

pub use backup::{BackupPolicy, Retention, RollbackPoints, Verify, WithheldDir};
pub use certificates::{Certificates, DeclaredCa, Pem, TlsMode};
pub use connection::{Become, Connection, Ssh};
pub(crate) use decisions::StandingDecision;
pub(crate) use drift::{DriftPolicy, ExposurePolicy, NoticeUrl};
pub use rollout::{
    Availability, HoldPoint, OnFailure, PreReleases, Probe, Rollout, SettingsPolicy, Toggle, Users, V2Content,
};
use serde::{Deserialize, Serialize};

pub use super::auth::Auth;
pub(crate) use super::azure::{AzureAccount, AzureCloud};
pub use super::location::{SharedState, StoreKind, StoreLocation};
pub(crate) use super::runtimes::{
    Container, ContainerEngine, External, Ownership, Process, Runtime, StatefulSet, StaticPod, Systemd, store_dir,
};
use crate::units::{Absent, ClusterIdentity, ClusterName, MemberName, Minor, Sha256, Version};

/// The spec of one directory, with all variables, locals and functions evaluated.
#[derive(Debug, Clone, PartialEq)]
pub struct Spec {
    pub settings: ToolSettings,
    /// At least one; names are unique.
    pub clusters: Vec<Cluster>,
    /// The `drift` block of each cluster. It does not affect plans and is not stored in them.
    pub drift: BTreeMap<ClusterName, DriftPolicy>,
    /// The `labels` and `wave` of each cluster. They do not affect its plan either.
    pub(crate) placement: BTreeMap<ClusterName, Placement>,
}

/// A cluster's place among the others.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Placement {
    /// What `-select` matches.
    pub labels: BTreeMap<String, String>,
    /// Clusters with a lower wave are applied first, and those without one last.
    pub wave: Option<u32>,
}

/// The `quorate` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ToolSettings {
    /// The directory for runs, backups and downloads, set by `state "local" { path = … }`. Defaults to `.quorate` next
    /// to the spec.
    pub state_dir: PathBuf,
    /// If set, it holds the records, and the directory only downloads and temporary files.
    pub shared_state: Option<SharedState>,
    /// A user directory, laid out like `modules/`, that overrides the built-in modules.
    pub modules_dir: Option<PathBuf>,
}

/// One `cluster` block.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Cluster {
    pub name: ClusterName,
    /// The cluster that the spec is meant for, whatever answers at its addresses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) identity: Option<ClusterIdentity>,
    pub version: Version,
    /// The release to use for an intermediate minor version, instead of the latest known one.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub via: BTreeMap<Minor, Version>,
    /// The members, in spec order. There is at least one, and names and addresses are unique.
    pub members: Vec<Member>,
    /// The members with `state = "absent"`. They are removed from the cluster, and otherwise ignored.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub absent: Vec<Member>,
    pub runtime: Runtime,
    /// The release sources, in spec order. The first that has a release is used. Defaults to upstream.
    pub releases: Vec<ReleaseSource>,
    #[serde(default, skip_serializing_if = "crate::units::is_default")]
    pub(crate) tools: ToolPolicy,
    /// A program that only a host has supplied may run on the controller only in a complete sandbox.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) requires_sandbox: bool,
    /// It may also run without any, because the spec sets `require_sandbox = false`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) allows_no_sandbox: bool,
    /// The decisions that the spec accepts in every plan.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) accepted: BTreeSet<StandingDecision>,
    pub client: ClientAccess,
    /// The declared etcd options, keyed by flag name without dashes, with values as etcd reads them. Other options are
    /// left unchanged.
    pub settings: BTreeMap<String, String>,
    pub rollout: Rollout,
    pub backup: BackupPolicy,
    /// The public keys in `signed_by` of the `backup` block.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) backup_signers: Vec<String>,
    pub rollback_points: RollbackPoints,
    /// The store that holds its runs and its lock, unless the state is local.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shared_state: Option<SharedState>,
    /// If unset, certificates are left alone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificates: Option<Certificates>,
    /// If unset, users and roles are left alone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub auth: Option<Auth>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) hooks: Vec<super::hooks::Hook>,
    /// `apply` keeps the ConfigMap `kubeadm-config` like the members.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) updates_kubeadm: bool,
    /// If unset, `maintain` does nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) maintenance: Option<super::maintenance::Maintenance>,
}

/// What happens to the `etcdctl` and `etcdutl` beside a member's binary.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum ToolPolicy {
    #[default]
    Keep,
    /// They follow the declared version.
    Update,
}

/// One `member` block, with the cluster's defaults applied.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Member {
    pub name: MemberName,
    /// The IP address or host name of the host. By default, the member also listens on it.
    pub address: String,
    pub connection: Connection,
    /// Defaults to `http://ADDRESS:2379`. An adopted cluster uses the URL that etcd reports.
    pub client_url: Option<String>,
    /// Defaults to `http://ADDRESS:2380`.
    pub peer_url: Option<String>,
    /// The data directory. A new member is created with it, and an adopted member must already use it.
    pub data_dir: Option<String>,
    /// The member's systemd unit, if it differs from the runtime's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unit: Option<String>,
    /// The member's Compose service or container name, if it differs from the runtime's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub container: Option<String>,
    /// The files of a member that is created in an adopted cluster, by their options, where the other members do not show them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) paths: BTreeMap<String, String>,
    /// Set if the member has no block, and was found in the cluster under `unlisted_members = "remove"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) unlisted: Option<Unlisted>,
}

/// How etcd knows a member that the spec no longer lists. If a new member has taken its name, Quorate calls it `NAME-at-ADDRESS`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Unlisted {
    pub name: MemberName,
    pub id: crate::units::MemberId,
}

impl Member {
    /// The name in the member's own options and paths.
    pub(crate) fn name_on_host(&self) -> &MemberName {
        self.unlisted.as_ref().map_or(&self.name, |unlisted| &unlisted.name)
    }

    pub(crate) fn ssh(&self) -> Option<&Ssh> {
        match &self.connection {
            Connection::Ssh(ssh) => Some(ssh),
            Connection::Local { .. } => None,
        }
    }

    fn has_sealed(&self) -> bool {
        self.ssh().is_some_and(|ssh| ssh.become_password == Some(Password::Sealed))
    }

    fn sealed(&self) -> Self {
        let mut sealed = self.clone();
        if let Connection::Ssh(Ssh { become_password: Some(password), .. }) = &mut sealed.connection {
            *password = Password::Sealed;
        }
        sealed
    }
}

/// A declared image. `version` is a placeholder in its name, as in [`UrlSource::url`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ImageSource {
    pub image: String,
}

/// Where releases come from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "kebab-case")]
pub enum ReleaseSource {
    /// `https://github.com/etcd-io/etcd/releases/download/…`
    Upstream,
    Url(UrlSource),
    Image(ImageSource),
}

impl ReleaseSource {
    /// Whether the archives come from upstream, with or without pinned checksums.
    pub(crate) fn is_upstream(&self) -> bool {
        match self {
            Self::Upstream => true,
            Self::Url(source) => source.url == UrlSource::upstream_url(),
            Self::Image(_) => false,
        }
    }
}

/// A declared release source. In `url`, `${version}`, `${arch}` and `${os}` are filled in for each release.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct UrlSource {
    /// The URL template, fully evaluated except for `version`, `arch` and `os`. These names remain as placeholders
    /// between `\u{1}` and `\u{2}` (see [`UrlSource::expand`]). The scheme is `https://`, `http://` (requires a
    /// checksum), or `file://` for a .tar.gz or a directory with the binaries.
    pub url: String,
    /// The pinned digests of the archives at `url`, keyed by `VERSION-ARCH`, or by `VERSION` for all architectures.
    pub sha256: BTreeMap<String, Sha256>,
    /// The URL template of a `SHA256SUMS` file.
    pub sha256sums: Option<String>,
}

impl UrlSource {
    /// Returns the URL template of the upstream archives. It is the `url` of a `release` block that sets only
    /// checksums.
    pub(crate) fn upstream_url() -> String {
        let [version, os, arch] = ["version", "os", "arch"].map(Self::placeholder);
        format!("https://github.com/etcd-io/etcd/releases/download/v{version}/etcd-v{version}-{os}-{arch}.tar.gz")
    }

    /// Returns the placeholder for a name that is filled in per release, not when the spec is loaded.
    pub fn placeholder(name: &str) -> String {
        format!("\u{1}{name}\u{2}")
    }

    /// Returns whether a secret was removed when the plan was saved.
    fn has_sealed(&self) -> bool {
        [Some(&self.url), self.sha256sums.as_ref()].into_iter().flatten().any(|url| url.contains(SEALED))
    }

    /// Returns a copy without secrets, for storing in a plan.
    fn sealed(&self) -> Self {
        let sha256sums = self.sha256sums.as_deref().map(without_secrets);
        Self { url: without_secrets(&self.url), sha256: self.sha256.clone(), sha256sums }
    }

    /// Fills in a URL template for one release.
    pub fn expand(template: &str, version: &Version, arch: &str, os: &str) -> String {
        template
            .replace(&Self::placeholder("version"), &version.to_string())
            .replace(&Self::placeholder("arch"), arch)
            .replace(&Self::placeholder("os"), os)
    }
}

/// Replaces the potentially secret part of a URL in a saved plan. The plan does not depend on that part, so it may
/// change before the apply.
const SEALED: &str = "(sealed)";

/// Removes the query from a URL or URL template, because it may contain a token. (URLs with a user and password are
/// rejected.)
fn without_secrets(url: &str) -> String {
    url.split_once('?').map_or_else(|| url.to_owned(), |(base, _)| format!("{base}?{SEALED}"))
}

impl Cluster {
    /// Returns the member of this name, unless it is declared absent.
    pub(crate) fn present_member(&self, name: &MemberName) -> Option<&Member> {
        self.members.iter().find(|member| member.name == *name)
    }

    /// Returns the cluster's runtime with the member's overrides applied. Use this instead of `runtime` for anything
    /// that concerns a single member.
    pub fn runtime_of(&self, name: &MemberName) -> Runtime {
        let member = self.members.iter().chain(&self.absent).find(|member| member.name == *name);
        member.map_or_else(|| self.runtime.clone(), |member| member.runtime_under(&self.runtime))
    }

    pub(crate) fn tls(&self) -> Option<TlsMode> {
        self.certificates.as_ref()?.tls
    }

    /// Returns the cluster with its absent members among the others.
    pub(crate) fn with_absent(&self) -> Self {
        Self { members: [self.members.as_slice(), &self.absent].concat(), absent: Vec::new(), ..self.clone() }
    }

    /// Returns a member's client URL based on the spec alone.
    pub fn client_url(&self, member: &Member) -> String {
        let has_ca = !self.runtime.has_hosts() && self.client.ca.is_some();
        let scheme = if self.settings.contains_key("cert-file") || has_ca { "https" } else { "http" };
        member.client_url.clone().unwrap_or_else(|| format!("{scheme}://{}:2379", bracketed(&member.address)))
    }

    /// Returns a member's peer URL based on the spec alone.
    pub fn peer_url(&self, member: &Member) -> String {
        let scheme = if self.settings.contains_key("peer-cert-file") { "https" } else { "http" };
        member.peer_url.clone().unwrap_or_else(|| format!("{scheme}://{}:2380", bracketed(&member.address)))
    }

    /// Whether `url` is the member's declared peer URL, apart from the scheme. That differs until a declared `tls` is applied.
    pub(crate) fn is_peer_url_of(&self, member: &Member, url: &str) -> bool {
        let declared = self.peer_url(member);
        let [own, other] = [declared.as_str(), url].map(|url| url.split_once("://").map_or(url, |(_, rest)| rest));
        own == other
    }

    /// Returns whether a secret was removed when the plan was saved. If so, the spec must be loaded again.
    pub fn has_sealed(&self) -> bool {
        let is_sealed = |source: &ReleaseSource| matches!(source, ReleaseSource::Url(source) if source.has_sealed());
        self.client.has_sealed()
            || self.members.iter().chain(&self.absent).any(Member::has_sealed)
            || self.certificates.as_ref().is_some_and(Certificates::has_sealed)
            || self.auth.as_ref().is_some_and(Auth::has_sealed)
            || self.releases.iter().any(is_sealed)
    }

    /// Returns a copy without secrets, for storing in a plan.
    pub fn sealed(&self) -> Self {
        let seal = |source: &ReleaseSource| match source {
            ReleaseSource::Upstream | ReleaseSource::Image(_) => source.clone(),
            ReleaseSource::Url(source) => ReleaseSource::Url(source.sealed()),
        };
        Self {
            client: self.client.sealed(),
            members: self.members.iter().map(Member::sealed).collect(),
            absent: self.absent.iter().map(Member::sealed).collect(),
            certificates: self.certificates.as_ref().map(Certificates::sealed),
            auth: self.auth.as_ref().map(Auth::sealed),
            releases: self.releases.iter().map(seal).collect(),
            ..self.clone()
        }
    }
}

/// Wraps an IPv6 address in brackets for use in a URL.
pub(crate) fn bracketed(address: &str) -> String {
    if address.contains(':') && !address.starts_with('[') { format!("[{address}]") } else { address.to_owned() }
}

/// The `client` block: how to connect to etcd.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ClientAccess {
    pub ca: Option<Pem>,
    pub cert: Option<Pem>,
    /// The client key. If the spec sets no credentials and the members serve TLS, the member's own certificate, key and
    /// CA are used.
    pub key: Option<Pem>,
    /// The user to log in as when authentication is enabled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login: Option<UserLogin>,
}

/// The credentials of an etcd user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct UserLogin {
    pub user: String,
    pub password: Password,
}

#[derive(Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Password {
    /// The plaintext password. It is never stored or shown, and serializing it is an error.
    #[serde(skip)]
    Inline(String),
    #[serde(skip)]
    Absent(Absent),
    /// The placeholder in a saved plan. It is not a digest, because a digest could reveal a weak password. The plan
    /// does not depend on the password, so it may change before the apply.
    Sealed,
}

impl std::fmt::Debug for Password {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Inline(_) => f.write_str("Inline(…)"),
            Self::Absent(absent) => write!(f, "Absent({absent:?})"),
            Self::Sealed => f.write_str("Sealed"),
        }
    }
}

impl ClientAccess {
    /// Returns whether a secret was removed when the plan was saved.
    fn has_sealed(&self) -> bool {
        [&self.ca, &self.cert, &self.key].into_iter().any(|pem| matches!(pem, Some(Pem::Sealed(_))))
            || self.login.as_ref().is_some_and(|login| login.password == Password::Sealed)
    }

    /// Returns a copy without secrets, for storing in a plan.
    fn sealed(&self) -> Self {
        let seal = |pem: &Option<Pem>| pem.as_ref().map(Pem::sealed);
        let login = self.login.as_ref().map(|login| UserLogin { user: login.user.clone(), password: Password::Sealed });
        Self { ca: seal(&self.ca), cert: seal(&self.cert), key: seal(&self.key), login }
    }
}
