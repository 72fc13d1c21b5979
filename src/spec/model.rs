//! The evaluated and validated spec. This is plain data: nothing here reads a file.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};

pub use super::auth::Auth;
pub use super::location::{S3Location, SharedState};
pub use super::runtimes::{Container, External, Ownership, Process, Runtime, StaticPod, Systemd, store_dir};
use crate::pki::KeyType;
use crate::units::{Age, Bytes, ClusterName, MemberName, Minor, Sha256, Span, Version};

/// The spec of one directory, with all variables, locals and functions evaluated.
#[derive(Debug, Clone, PartialEq)]
pub struct Spec {
    /// The directory that the spec was read from. Relative paths are resolved against it.
    pub dir: PathBuf,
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
    #[serde(default, skip_serializing_if = "ToolPolicy::is_keep")]
    pub(crate) tools: ToolPolicy,
    pub client: ClientAccess,
    /// The declared etcd options, keyed by flag name without dashes, with values as etcd reads them. Other options are
    /// left unchanged.
    pub settings: BTreeMap<String, String>,
    pub rollout: Rollout,
    pub backup: BackupPolicy,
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

impl ToolPolicy {
    fn is_keep(&self) -> bool {
        *self == Self::Keep
    }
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

    /// Returns the cluster's runtime with this member's overrides.
    pub(crate) fn runtime_under(&self, runtime: &Runtime) -> Runtime {
        let mut runtime = runtime.clone();
        match &mut runtime {
            Runtime::Systemd(systemd) => systemd.unit = self.unit.clone().unwrap_or(systemd.unit.clone()),
            Runtime::Container(container) => {
                container.unit = self.unit.clone().or(container.unit.take());
                let own = if container.compose_file.is_some() { &mut container.service } else { &mut container.name };
                *own = self.container.clone().or(own.take());
            }
            Runtime::Process(_) | Runtime::StaticPod(_) | Runtime::External(_) => {}
        }
        runtime
    }
}

/// How to connect to a member's host.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "kebab-case")]
pub enum Connection {
    /// The machine that quorate runs on.
    Local {
        become_: Become,
    },
    Ssh(Ssh),
}

/// A connection through the system's `ssh`, which honors `~/.ssh/config`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Ssh {
    /// The destination passed to `ssh`: the member's address, unless `host` sets another, such as an alias in
    /// ~/.ssh/config.
    pub destination: String,
    pub user: Option<String>,
    pub port: Option<u16>,
    pub identity_file: Option<PathBuf>,
    /// The file to use instead of ~/.ssh/config.
    pub config_file: Option<PathBuf>,
    /// The file to use instead of ~/.ssh/known_hosts.
    pub known_hosts_file: Option<PathBuf>,
    pub connect_timeout: Span,
    /// How long to keep trying to reconnect after the connection is lost.
    pub reconnect_for: Span,
    pub become_: Become,
    /// The answer to sudo's prompt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) become_password: Option<Password>,
    /// `forward = false`: the controller connects to etcd itself.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) dials_directly: bool,
}

/// Whether commands run as the login user or through `sudo -n`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Become {
    No,
    Sudo,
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
        let has_ca = self.runtime.is_external() && self.client.ca.is_some();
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
fn bracketed(address: &str) -> String {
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
    /// The placeholder in a saved plan. It is not a digest, because a digest could reveal a weak password. The plan
    /// does not depend on the password, so it may change before the apply.
    Sealed,
}

impl std::fmt::Debug for Password {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Inline(_) => f.write_str("Inline(…)"),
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

/// The `certificates` block.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Certificates {
    pub ca_cert: Pem,
    pub ca_key: Pem,
    #[cfg_attr(test, schemars(with = "String"))]
    pub validity: Age,
    #[cfg_attr(test, schemars(with = "String"))]
    pub renew_before: Age,
    /// Further CAs that members accept.
    pub trust: Vec<Pem>,
    /// Further host names and addresses for every server certificate.
    pub names: Vec<String>,
    /// Whether a rotation pauses before the members present certificates from the new CA.
    pub holds_before_reissue: bool,
    /// The CA of the peer ports. Without it, `ca_cert` and `trust` apply to both ports.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peer: Option<DeclaredCa>,
    /// Whether one port may come to accept a CA of the other, although the members keep them apart.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_ca_merge: bool,
    /// Whether to keep kubeadm's `ca.key` and its etcd client certificates in step with the CA.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub update_kubeadm: bool,
    /// If unset, the members' URLs are left alone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<TlsMode>,
    #[serde(default, skip_serializing_if = "KeyType::is_default")]
    pub(crate) key_type: KeyType,
}

/// Whether clients must use TLS. Peers use it in both modes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum TlsMode {
    Optional,
    Required,
}

impl Certificates {
    /// The CA of the client ports.
    pub(crate) fn client_ca(&self) -> DeclaredCa {
        DeclaredCa { ca_cert: self.ca_cert.clone(), ca_key: self.ca_key.clone(), trust: self.trust.clone() }
    }

    fn has_sealed(&self) -> bool {
        self.client_ca().has_sealed() || self.peer.as_ref().is_some_and(DeclaredCa::has_sealed)
    }

    fn sealed(&self) -> Self {
        let DeclaredCa { ca_cert, ca_key, trust } = self.client_ca().sealed();
        Self { ca_cert, ca_key, trust, peer: self.peer.as_ref().map(DeclaredCa::sealed), ..self.clone() }
    }
}

/// The CA that signs for one port, and the further CAs that the port accepts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct DeclaredCa {
    pub ca_cert: Pem,
    pub ca_key: Pem,
    pub trust: Vec<Pem>,
}

impl DeclaredCa {
    fn has_sealed(&self) -> bool {
        [&self.ca_cert, &self.ca_key].into_iter().chain(&self.trust).any(|pem| matches!(pem, Pem::Sealed(_)))
    }

    fn sealed(&self) -> Self {
        let trust = self.trust.iter().map(Pem::sealed).collect();
        Self { ca_cert: self.ca_cert.sealed(), ca_key: self.ca_key.sealed(), trust }
    }
}

/// A certificate or key.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Pem {
    /// An absolute path on the member's host.
    OnHost(String),
    /// The PEM text, read by `file()` on the controller. It is never stored or shown, and serializing it is an error.
    #[serde(skip)]
    Inline(String),
    /// The digest that replaces inline PEM text in a saved plan.
    Sealed(Sha256),
    /// In place of a CA's key: the command that signs with it.
    SignCommand(Vec<String>),
}

impl Pem {
    /// Returns a copy that is safe to store, with inline text replaced by its digest.
    pub fn sealed(&self) -> Self {
        match self {
            Self::Inline(text) => Self::Sealed(Sha256::of(text.as_bytes())),
            other => other.clone(),
        }
    }
}

impl std::fmt::Debug for Pem {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::OnHost(path) => write!(f, "OnHost({path:?})"),
            Self::Inline(_) => f.write_str("Inline(…)"),
            Self::Sealed(digest) => write!(f, "Sealed({digest})"),
            Self::SignCommand(words) => write!(f, "SignCommand({words:?})"),
        }
    }
}

/// The `rollout` block: safety settings and timeouts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Rollout {
    /// Whether a cluster of one or two members may lose quorum while a member is restarted or defragmented.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_downtime: bool,
    /// Whether `apply` removes the members that have no block.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) removes_unlisted: bool,
    /// How long all members must stay healthy after each member is changed. Defaults to 10 s.
    pub soak: Span,
    /// How long to wait between the rungs of a multi-version upgrade. Defaults to no wait.
    #[serde(default, skip_serializing_if = "Span::is_zero")]
    pub rung_soak: Span,
    /// Where the run pauses until the user continues it.
    pub hold_before: Option<HoldPoint>,
    pub on_failure: OnFailure,
    /// The timeout for a started member to become healthy. Defaults to 10 min, because a large database is slow to
    /// open.
    pub ready_timeout: Span,
    /// The timeout for a rebooted host to accept a login again. Defaults to 20 min.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) reboot_timeout: Option<Span>,
    /// The timeout for a member to exit after SIGTERM. It is never shorter than etcd's own shutdown can take. Defaults
    /// to 60 s.
    pub stop_timeout: Span,
    /// The timeout for the cluster version to change after the last member is healthy. Defaults to 60 s.
    pub version_timeout: Span,
    /// The timeout for a member to catch up with the leader's raft index. Defaults to 10 min.
    pub catch_up_timeout: Span,
    /// The timeout for a gate to pass before a member is stopped. Defaults to 60 s.
    pub gate_timeout: Span,
    /// The wait per member when v2 data exceeds 50 MB. Defaults to 2 min, as etcd's upgrade guides recommend.
    pub v2_settle: Span,
    /// Whether the data of all members is compared by HashKV before the first stop and at the end.
    pub compare_hashes: Toggle,
    /// How to handle options that the new version does not accept.
    #[serde(default)]
    pub settings: SettingsPolicy,
    /// How to handle v2 keys before upgrading to a version without the v2 API.
    #[serde(default, skip_serializing_if = "V2Content::is_kept")]
    pub v2_content: V2Content,
    /// Whether etcd users may be changed during a run.
    #[serde(default, skip_serializing_if = "Users::may_change")]
    pub users: Users,
    #[serde(default, skip_serializing_if = "PreReleases::are_refused")]
    pub pre_releases: PreReleases,
    #[serde(default, skip_serializing_if = "Availability::is_default")]
    pub availability: Availability,
}

impl Rollout {
    /// A physical server can take ten minutes. Plans omit this default.
    pub(crate) const REBOOT_TIMEOUT: Span = Span::from_secs(20 * 60);
}

/// How client availability is probed during a run, and how long a stall is allowed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Availability {
    pub probe: Probe,
    /// Probes per second for each member. Defaults to 5.
    pub rate: u32,
    /// The longest cluster stall that is allowed. Unlimited if unset.
    pub max_stall: Option<Span>,
}

impl Default for Availability {
    fn default() -> Self {
        Self { probe: Probe::Read, rate: 5, max_stall: None }
    }
}

impl Availability {
    fn is_default(&self) -> bool {
        *self == Self::default()
    }

    /// Returns the interval between two probes of one member.
    pub fn pause(&self) -> Duration {
        Duration::from_secs(1) / self.rate.max(1)
    }
}

/// The request used to probe each member during a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Probe {
    /// A linearizable read of a key that need not exist.
    Read,
    /// A write to a key dedicated to quorate.
    Write,
    Off,
}

/// How to handle options that the new version does not accept.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum SettingsPolicy {
    /// Refuse the plan and leave the existing configuration unchanged.
    #[default]
    Keep,
    /// Rewrite the options as part of the member's step.
    Rewrite,
}

/// How to handle v2 keys before upgrading to a version without the v2 API.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "SpecV2Content"))]
#[serde(rename_all = "kebab-case")]
pub enum V2Content {
    /// Refuse the rung.
    #[default]
    Keep,
    /// Delete the keys after taking a backup that contains them.
    Delete,
}

impl V2Content {
    /// Plans omit this default.
    fn is_kept(&self) -> bool {
        *self == Self::Keep
    }
}

/// Whether etcd users, roles and passwords may change during a run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Users {
    #[default]
    MayChange,
    /// The operator guarantees that they do not change.
    Frozen,
}

impl Users {
    /// Plans omit this default.
    #[allow(clippy::trivially_copy_pass_by_ref)] // serde passes a reference
    fn may_change(&self) -> bool {
        *self == Self::MayChange
    }
}

/// Whether alphas, betas and release candidates may be declared.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum PreReleases {
    #[default]
    Refuse,
    Allow,
}

impl PreReleases {
    /// Plans omit this default.
    #[allow(clippy::trivially_copy_pass_by_ref)] // serde passes a reference
    fn are_refused(&self) -> bool {
        *self == Self::Refuse
    }
}

/// An on/off switch, used where a `bool` would be unclear.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Toggle {
    On,
    Off,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum HoldPoint {
    /// Right before the step that completes a rung.
    NoReturn,
    /// After the additions, before the first serving member is removed for good.
    Remove,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum OnFailure {
    /// If a member's new binary does not come up, roll the member back and then halt the run.
    RollbackMember,
    /// Halt the run and leave the member as it is.
    Halt,
}

/// The `backup` block.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BackupPolicy {
    /// An absolute path on the controller, or the URL of `s3`. Defaults to `backups/` in the state.
    pub dir: PathBuf,
    /// This cluster's folder, if the backups are in an S3-compatible store.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub s3: Option<S3Location>,
    /// The age recipients that new backups are encrypted to, if any.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub encrypt_to: Vec<String>,
    /// The number of backups to keep for this cluster.
    pub keep: u32,
    pub verify: Verify,
    #[serde(default, skip_serializing_if = "Retention::is_default")]
    pub retention: Retention,
}

/// What is kept besides the newest backups.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Retention {
    /// The numbers of hours, days and weeks whose newest backup is kept.
    pub(crate) hourly: u32,
    pub(crate) daily: u32,
    pub(crate) weekly: u32,
    /// How often a follower stores new revisions.
    pub(crate) log_interval: Span,
    /// How far back the change log reaches.
    #[cfg_attr(test, schemars(with = "String"))]
    pub(crate) keep_log: Age,
}

impl Default for Retention {
    fn default() -> Self {
        Self { hourly: 0, daily: 0, weekly: 0, log_interval: Span::from_secs(1), keep_log: Age::from_days(7) }
    }
}

impl Retention {
    fn is_default(&self) -> bool {
        *self == Self::default()
    }

    /// How often a follower shows that it is running while nothing is written.
    pub(crate) fn heartbeat(self) -> std::time::Duration {
        self.log_interval.max(Span::from_secs(10)).duration()
    }

    /// A log that is older than this has stopped.
    pub(crate) fn log_timeout(self) -> std::time::Duration {
        self.heartbeat() * 3
    }

    /// The segments of each such period are merged.
    pub(crate) fn merge_period(self) -> std::time::Duration {
        self.log_interval.duration() * 300
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Verify {
    /// Restore the backup into a scratch etcd and compare its contents with the live cluster.
    Restore,
    /// Check the digest that etcd sent with the snapshot.
    Hash,
}

/// The `drift` block: what counts as drift besides differences from the spec, and where to send notifications.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DriftPolicy {
    /// Report certificates that expire within this time. Defaults to 30 days.
    pub certificates: Age,
    /// The maximum age of the newest backup. If unset, no backup is required.
    pub backup: Option<Age>,
    /// Whether each check compares the data of all members by HashKV, which reads the whole database.
    pub compare_hashes: Toggle,
    /// Whether it compares small databases anyway. On unless the spec sets `compare_hashes`.
    pub compare_small: Toggle,
    /// The names of checks to skip because their findings are intended.
    pub ignore: BTreeSet<String>,
    /// The names of checks that need not be able to run. Their findings are still reported.
    pub ignore_unknown: BTreeSet<String>,
    pub(crate) releases: ExposurePolicy,
    /// The URL to notify of changes.
    pub webhook: Option<NoticeUrl>,
    /// The base URL of an Alertmanager.
    pub alertmanager: Option<NoticeUrl>,
}

/// How `drift` and `doctor` report the known flaws of a release.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ExposurePolicy {
    /// They do not change the exit code.
    Advise,
    Warn,
}

impl Default for DriftPolicy {
    fn default() -> Self {
        Self {
            certificates: Age::from_days(30),
            backup: None,
            compare_hashes: Toggle::Off,
            compare_small: Toggle::On,
            ignore: BTreeSet::new(),
            ignore_unknown: BTreeSet::new(),
            releases: ExposurePolicy::Advise,
            webhook: None,
            alertmanager: None,
        }
    }
}

/// An `http` or `https` URL. It may contain a token, so it is never stored or shown.
#[derive(Clone, PartialEq, Eq)]
pub struct NoticeUrl(pub String);

impl std::fmt::Debug for NoticeUrl {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("NoticeUrl(…)")
    }
}

/// The `rollback_points` block: copies of each member's data directory, taken while it is stopped.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RollbackPoints {
    pub enabled: Toggle,
    /// A larger data directory is not copied, and the plan reports that. Defaults to 20 GB.
    pub max_size: Bytes,
}
