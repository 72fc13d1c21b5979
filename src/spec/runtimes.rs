//! The `runtime` block, as plain data.

use serde::{Deserialize, Serialize};

/// How members are run on their hosts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "kebab-case")]
pub enum Runtime {
    Systemd(Systemd),
    Process(Process),
    StaticPod(StaticPod),
    Container(Container),
    External(External),
    #[serde(rename = "statefulset")]
    StatefulSet(StatefulSet),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Systemd {
    /// The unit name, including `.service`. Defaults to `etcd.service`. A member can override it.
    pub unit: String,
    pub ownership: Ownership,
    /// The directory for the binaries of a new member. An adopted member keeps its existing path.
    pub bin_dir: String,
    /// The account that a new member runs as.
    pub user: String,
    /// The directory for staged releases and old binaries.
    #[serde(default = "store_dir")]
    pub store_dir: String,
}

/// Returns the default store directory, `/usr/local/lib/quorate`.
pub fn store_dir() -> String {
    "/usr/local/lib/quorate".to_owned()
}

/// Who owns the unit file and the flags.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Ownership {
    /// The user or another tool owns them, and quorate changes only what the spec declares (`adopt = true`).
    Adopted,
    /// Quorate generates them from the runtime's template.
    Managed,
}

/// Plain processes that quorate itself starts and stops, without root.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Process {
    /// An absolute path. Each member has a subdirectory with its binary, arguments, log and data.
    pub dir: String,
}

/// A pod that the kubelet runs from a manifest on each host, as kubeadm sets it up.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct StaticPod {
    /// The path of the manifest.
    pub manifest: String,
    /// Quorate creates the members.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub managed: bool,
    /// The directory for the programs of staged and old images.
    pub store_dir: String,
}

impl StaticPod {
    pub(crate) const KUBEADM_MANIFEST: &str = "/etc/kubernetes/manifests/etcd.yaml";
}

/// A container of Docker or podman for each member. `name` is set, or at least one of `unit` and `compose_file`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Container {
    /// The unit that starts the container. A member can override it.
    pub unit: Option<String>,
    /// The Compose file that defines the container.
    pub compose_file: Option<String>,
    /// The service in that file. Defaults to the only one that runs etcd.
    pub service: Option<String>,
    /// The name of a container that only its engine starts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Set if quorate creates the members, each as a unit that runs this engine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) engine: Option<ContainerEngine>,
    /// The directory for the programs of staged and old images.
    pub store_dir: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum ContainerEngine {
    Docker,
    Podman,
}

impl Container {
    /// The name of a container that quorate creates.
    pub(crate) fn created_name(&self) -> Option<String> {
        self.engine?;
        Some(
            self.unit
                .as_ref()?
                .trim_end_matches(".service")
                .replace(|letter: char| !letter.is_ascii_alphanumeric(), "-"),
        )
    }

    /// The unit as an adopted one, so that it gets the same checks.
    pub(crate) fn as_systemd(&self) -> Option<Systemd> {
        let unit = self.unit.clone()?;
        let store_dir = self.store_dir.clone();
        Some(Systemd { unit, ownership: Ownership::Adopted, bin_dir: String::new(), user: String::new(), store_dir })
    }

    /// The file that is expected to define the container, before its host is observed.
    pub(crate) fn definition_path(&self) -> String {
        let unit = || format!("/etc/systemd/system/{}", self.unit.as_deref().unwrap_or_default());
        let bare = self.name.as_ref().map(|name| format!("{}/containers/{name}", self.store_dir));
        self.compose_file.clone().or(bare).unwrap_or_else(unit)
    }
}

/// Members that another tool runs. Quorate knows them only through their client URLs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct External {
    /// The only URL that quorate can reach, such as that of a port forward or a load balancer.
    pub(crate) endpoint: Option<String>,
    /// The port of `listen-client-http-urls`, on the loopback address of each host.
    pub(crate) http_port: Option<u16>,
}

impl External {
    /// Each member is reached on its own.
    pub(crate) const DIRECT: Self = Self { endpoint: None, http_port: None };
}

/// Members that are the pods of a StatefulSet. Quorate reaches them through the API server of Kubernetes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct StatefulSet {
    /// The context in the kubeconfig, if it is not the current one.
    pub(crate) context: Option<String>,
    pub(crate) namespace: String,
    pub(crate) name: String,
    /// The container that runs etcd. If unset, it is detected.
    pub(crate) container: Option<String>,
    /// Tells it from a StatefulSet of the same name in another Kubernetes cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) uid: Option<String>,
    /// The image of the helper pods, if it is not Debian's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) helper_image: Option<String>,
}

impl StatefulSet {
    /// Where a helper pod has the store, which is on the member's volume.
    pub(crate) const STORE: &str = "/quorate/volume/store";

    /// The path under which plans show a field of etcd's container.
    pub(crate) fn path_of(&self, field: &str) -> String {
        format!("/statefulset/{}/{field}", self.name)
    }

    pub(crate) fn parse_name(name: &str) -> Result<String, &'static str> {
        let is_plain = name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-');
        if is_plain && (1..=63).contains(&name.len()) && !name.starts_with('-') {
            return Ok(name.to_owned());
        }
        Err("A name in Kubernetes has up to 63 lowercase letters, digits and hyphens.")
    }

    /// A member's address is the name of its pod, or a DNS name that begins with that.
    pub(crate) fn pod_of(member: &super::model::Member) -> &str {
        member.address.split('.').next().unwrap_or_default()
    }

    pub(crate) fn ordinal_of(member: &super::model::Member) -> Option<u32> {
        Self::pod_of(member).rsplit('-').next()?.parse().ok()
    }
}
