//! What a runtime implies for its members, whatever is observed. Other modules ask these questions instead of matching on
//! [`Runtime`]. Every match here is exhaustive, so a new runtime has to answer each one.

use std::path::Path;

use super::model::{ContainerEngine, External, Member, Ownership, Process, Runtime, store_dir};
use crate::units::MemberName;

/// The data directory of a new systemd member, unless the spec sets one.
pub const DEFAULT_DATA_DIR: &str = "/var/lib/etcd";

/// How Quorate reaches a member, whatever runs it. Each allows all that the one before does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum MemberAccess {
    EtcdApi,
    /// A pod with the member's volumes and images takes the place of its host.
    HelperPod,
    Host,
}

/// What starts a member when its host boots.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BootStart<'a> {
    Unit(&'a str),
    /// The container engine does, if the container has a restart policy.
    Engine,
    Nothing,
}

/// How many members of a cluster one host can run.
#[derive(Clone, Copy)]
pub(crate) enum MembersPerHost<'a> {
    One {
        unit: &'a str,
    },
    OnePerContainerName {
        default: Option<&'a String>,
    },
    /// Only their ports must differ. They have no units.
    Any,
}

impl Member {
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
            Runtime::Process(_) | Runtime::StaticPod(_) | Runtime::External(_) | Runtime::StatefulSet(_) => {}
        }
        runtime
    }
}

impl Runtime {
    pub(crate) const API_ONLY: Self = Self::External(External::DIRECT);

    pub(crate) fn processes_in(dir: String) -> Self {
        Self::Process(Process { dir })
    }

    /// The label of its block.
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::Systemd(_) => "systemd",
            Self::Process(_) => "process",
            Self::StaticPod(_) => "static_pod",
            Self::Container(_) => "container",
            Self::External(_) => "external",
            Self::StatefulSet(_) => "statefulset",
        }
    }

    /// Returns the host directory for staged releases and old binaries.
    pub fn store(&self) -> String {
        match self {
            Self::Systemd(systemd) => systemd.store_dir.clone(),
            Self::StaticPod(pod) => pod.store_dir.clone(),
            Self::Container(container) => container.store_dir.clone(),
            Self::External(_) => store_dir(),
            Self::StatefulSet(_) => super::model::StatefulSet::STORE.to_owned(),
            Self::Process(Process { dir }) => format!("{}/.quorate", dir.trim_end_matches('/')),
        }
    }

    /// Returns the directory and name of the host lock that a run holds. The lock belongs to the resource that it
    /// protects from concurrent runs: the unit (in which case a reboot clears it), or the directory that contains all
    /// members of the process runtime.
    pub fn lock(&self) -> (String, String) {
        match self {
            Self::Systemd(systemd) => ("/run/quorate".to_owned(), systemd.unit.clone()),
            Self::Process(_) | Self::External(_) | Self::StatefulSet(_) => (self.store(), "members".to_owned()),
            Self::Container(container) => {
                let other = if container.compose_file.is_some() { "compose" } else { "containers" };
                ("/run/quorate".to_owned(), container.unit.clone().unwrap_or_else(|| other.to_owned()))
            }
            Self::StaticPod(pod) => {
                let name = pod.manifest.rsplit('/').next().unwrap_or_default();
                ("/run/quorate".to_owned(), name.replace(|c: char| !c.is_ascii_alphanumeric() && c != '.', "-"))
            }
        }
    }

    /// Returns whether quorate creates the members, as opposed to adopting them.
    pub fn is_managed(&self) -> bool {
        match self {
            Self::Systemd(systemd) => systemd.ownership == Ownership::Managed,
            Self::Process(_) => true,
            Self::StaticPod(pod) => pod.managed,
            Self::Container(container) => container.engine.is_some(),
            Self::External(_) | Self::StatefulSet(_) => false,
        }
    }

    /// Whether a member keeps running when the files that set its options are edited.
    pub(crate) fn edits_without_restart(&self) -> bool {
        match self {
            Self::Systemd(_) | Self::Process(_) | Self::Container(_) | Self::StatefulSet(_) => true,
            Self::StaticPod(_) | Self::External(_) => false,
        }
    }

    /// Whether a host is expected to run only one etcd, which may then use the standard ports on loopback.
    pub(crate) fn has_dedicated_hosts(&self) -> bool {
        match self {
            Self::Systemd(_) | Self::StaticPod(_) | Self::Container(_) => true,
            Self::Process(_) | Self::External(_) | Self::StatefulSet(_) => false,
        }
    }

    /// The account that a created member runs as. `None` means the account that Quorate connects with.
    pub(crate) fn service_account(&self) -> Option<&str> {
        match self {
            Self::Systemd(systemd) => Some(&systemd.user),
            Self::Process(_) | Self::StaticPod(_) | Self::Container(_) | Self::External(_) | Self::StatefulSet(_) => {
                None
            }
        }
    }

    /// The data directory of a created member whose block does not set one.
    pub(crate) fn default_data_dir(&self, member: &MemberName) -> String {
        match self {
            Self::Systemd(_) | Self::StaticPod(_) | Self::Container(_) | Self::External(_) | Self::StatefulSet(_) => {
                DEFAULT_DATA_DIR.to_owned()
            }
            Self::Process(process) => format!("{}/{member}/data", process.dir.trim_end_matches('/')),
        }
    }

    /// Where creation installs `etcd`, if that is a shared directory that may already contain one.
    pub(crate) fn shared_install_path(&self) -> Option<String> {
        match self {
            Self::Systemd(systemd) => {
                self.is_managed().then(|| format!("{}/etcd", systemd.bin_dir.trim_end_matches('/')))
            }
            Self::Process(_) | Self::StaticPod(_) | Self::Container(_) | Self::External(_) | Self::StatefulSet(_) => {
                None
            }
        }
    }

    /// Whether a member runs from an image instead of a binary on its host.
    pub(crate) fn uses_images(&self) -> bool {
        match self {
            Self::Systemd(_) | Self::Process(_) | Self::External(_) => false,
            Self::StaticPod(_) | Self::Container(_) | Self::StatefulSet(_) => true,
        }
    }

    /// The most access that a command can get. What it has got is in its inventory.
    pub(crate) fn best_access(&self) -> MemberAccess {
        match self {
            Self::External(_) => MemberAccess::EtcdApi,
            Self::StatefulSet(_) => MemberAccess::HelperPod,
            Self::Systemd(_) | Self::Process(_) | Self::StaticPod(_) | Self::Container(_) => MemberAccess::Host,
        }
    }

    /// Whether Quorate works on the machines of the members.
    pub(crate) fn has_hosts(&self) -> bool {
        self.best_access() == MemberAccess::Host
    }

    /// Whether one URL stands for all members.
    pub(crate) fn has_one_endpoint(&self) -> bool {
        match self {
            Self::External(external) => external.endpoint.is_some(),
            Self::Systemd(_) | Self::Process(_) | Self::StaticPod(_) | Self::Container(_) | Self::StatefulSet(_) => {
                false
            }
        }
    }

    /// Whether all members get their options and URLs from one definition, which also says how many there are.
    pub(crate) fn shares_one_template(&self) -> bool {
        match self {
            Self::StatefulSet(_) => true,
            Self::Systemd(_) | Self::Process(_) | Self::StaticPod(_) | Self::Container(_) | Self::External(_) => false,
        }
    }

    /// Whether each start gives a member another IP address under the same name.
    pub(crate) fn changes_address_at_start(&self) -> bool {
        match self {
            Self::StatefulSet(_) => true,
            Self::Systemd(_) | Self::Process(_) | Self::StaticPod(_) | Self::Container(_) | Self::External(_) => false,
        }
    }

    /// The place of a member, if one can exist only together with all those before it.
    pub(crate) fn position_of(&self, member: &Member) -> Option<impl Ord + use<>> {
        match self {
            Self::StatefulSet(_) => Some(super::model::StatefulSet::ordinal_of(member)),
            Self::Systemd(_) | Self::Process(_) | Self::StaticPod(_) | Self::Container(_) | Self::External(_) => None,
        }
    }

    /// The systemd unit of a member.
    pub(crate) fn unit(&self) -> Option<&str> {
        match self {
            Self::Systemd(systemd) => Some(&systemd.unit),
            Self::Container(container) => container.unit.as_deref(),
            Self::Process(_) | Self::StaticPod(_) | Self::External(_) | Self::StatefulSet(_) => None,
        }
    }

    pub(crate) fn boot_start(&self) -> BootStart<'_> {
        match self {
            Self::Systemd(systemd) => BootStart::Unit(&systemd.unit),
            Self::StaticPod(_) => BootStart::Unit("kubelet.service"),
            Self::Container(container) => container.unit.as_deref().map_or(BootStart::Engine, BootStart::Unit),
            Self::Process(_) | Self::External(_) | Self::StatefulSet(_) => BootStart::Nothing,
        }
    }

    pub(crate) fn members_per_host(&self) -> MembersPerHost<'_> {
        match self {
            Self::Systemd(systemd) => MembersPerHost::One { unit: &systemd.unit },
            Self::Container(container) => match &container.unit {
                Some(unit) => MembersPerHost::One { unit },
                None => MembersPerHost::OnePerContainerName {
                    default: container.service.as_ref().or(container.name.as_ref()),
                },
            },
            Self::Process(_) | Self::StaticPod(_) | Self::External(_) | Self::StatefulSet(_) => MembersPerHost::Any,
        }
    }

    /// Whether a member can name its own container or Compose service.
    pub(crate) fn has_container_names(&self) -> bool {
        match self {
            Self::Container(container) => container.unit.is_none() || container.compose_file.is_some(),
            Self::Systemd(_) | Self::Process(_) | Self::StaticPod(_) | Self::External(_) | Self::StatefulSet(_) => {
                false
            }
        }
    }

    /// Whether a member runs a binary that is installed on a host of its own.
    pub(crate) fn is_host_service(&self) -> bool {
        self.has_dedicated_hosts() && !self.uses_images()
    }

    /// A file that starts the member as soon as it exists.
    pub(crate) fn watched_file(&self) -> Option<&str> {
        match self {
            Self::StaticPod(pod) => Some(&pod.manifest),
            Self::Systemd(_) | Self::Process(_) | Self::Container(_) | Self::External(_) | Self::StatefulSet(_) => None,
        }
    }

    /// The engine of the containers that Quorate creates.
    pub(crate) fn declared_engine(&self) -> Option<ContainerEngine> {
        match self {
            Self::Container(container) => container.engine,
            Self::Systemd(_) | Self::Process(_) | Self::StaticPod(_) | Self::External(_) | Self::StatefulSet(_) => None,
        }
    }

    /// Returns the runtime that creates a member like an adopted one, which runs this binary as this user.
    pub(crate) fn creating_like(&self, binary: &str, user: &str) -> Option<Self> {
        match self {
            Self::Systemd(systemd) => Some(Self::Systemd(super::model::Systemd {
                ownership: Ownership::Managed,
                user: user.to_owned(),
                bin_dir: binary.rsplit_once('/')?.0.to_owned(),
                ..systemd.clone()
            })),
            Self::Process(_) | Self::StaticPod(_) | Self::Container(_) | Self::External(_) | Self::StatefulSet(_) => {
                Some(self.clone())
            }
        }
    }

    /// What tells this member from one of another cluster at the same address. Empty if only its port does.
    pub(crate) fn service_name(&self, member: &Member) -> String {
        match self {
            Self::Systemd(systemd) => member.unit.as_ref().unwrap_or(&systemd.unit).clone(),
            Self::Process(_) => String::new(),
            Self::StaticPod(pod) => pod.manifest.clone(),
            Self::Container(container) => {
                let unit = member.unit.as_ref().or(container.unit.as_ref()).cloned();
                let name = member.container.as_ref().or(container.name.as_ref()).cloned();
                unit.unwrap_or_else(|| container.compose_file.iter().cloned().chain(name).collect())
            }
            Self::External(external) => external.endpoint.clone().unwrap_or_default(),
            Self::StatefulSet(set) => format!("{}/{}", set.context.as_deref().unwrap_or_default(), set.namespace),
        }
    }

    /// Whether an engine starts the members from files of the user, so that one start cannot be given more arguments.
    pub(crate) fn has_fixed_command(&self) -> bool {
        match self {
            Self::Container(_) => true,
            Self::Systemd(_) | Self::Process(_) | Self::StaticPod(_) | Self::External(_) | Self::StatefulSet(_) => {
                false
            }
        }
    }

    /// Whether the members are on the nodes of a Kubernetes control plane.
    pub(crate) fn serves_kubernetes(&self) -> bool {
        match self {
            Self::StaticPod(_) => true,
            Self::Systemd(_) | Self::Process(_) | Self::Container(_) | Self::External(_) | Self::StatefulSet(_) => {
                false
            }
        }
    }

    /// Whether a package of the host's distribution may own a member's binary.
    pub(crate) fn may_use_packaged_binary(&self) -> bool {
        match self {
            Self::Systemd(_) => true,
            // Each member has its own copy.
            Self::Process(_) => false,
            Self::StaticPod(_) | Self::Container(_) | Self::External(_) | Self::StatefulSet(_) => false,
        }
    }

    /// Whether an etcd that runs `exe` may belong to a cluster that keeps its releases in the same [`store`](Self::store).
    pub(crate) fn may_share_store_with(&self, exe: &Path) -> bool {
        match self {
            Self::Systemd(_) | Self::StaticPod(_) | Self::Container(_) | Self::External(_) | Self::StatefulSet(_) => {
                true
            }
            // A binary that runs from the store itself is already known to be in use.
            Self::Process(process) => exe.starts_with(&process.dir) && !exe.starts_with(self.store()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::spec::model::{Systemd, store_dir};

    fn systemd(ownership: Ownership) -> Runtime {
        let unit = "etcd.service".to_owned();
        let bin_dir = "/opt/bin/".to_owned();
        let user = "etcd".to_owned();
        Runtime::Systemd(Systemd { unit, ownership, bin_dir, user, store_dir: store_dir() })
    }

    fn process() -> Runtime {
        Runtime::Process(Process { dir: "/srv/etcd/".to_owned() })
    }

    #[test]
    fn only_a_managed_unit_installs_into_a_shared_directory() {
        assert_eq!(systemd(Ownership::Managed).shared_install_path().as_deref(), Some("/opt/bin/etcd"));
        assert_eq!(systemd(Ownership::Adopted).shared_install_path(), None);
        assert_eq!(process().shared_install_path(), None);
    }

    #[test]
    fn processes_share_a_store_only_within_their_directory() {
        let shares = |exe: &str| process().may_share_store_with(Path::new(exe));
        assert!(shares("/srv/etcd/other/etcd"));
        assert!(!shares("/srv/etcd/.quorate/3.5.33/etcd"));
        assert!(!shares("/srv/etcd2/m1/etcd"));
        assert!(systemd(Ownership::Adopted).may_share_store_with(Path::new("/usr/bin/etcd")));
    }
}
