//! What a runtime implies for its members, whatever is observed. Other modules ask these questions instead of matching on
//! [`Runtime`]. Every match here is exhaustive, so a new runtime has to answer each one.

use std::path::Path;

use super::model::{Ownership, Process, Runtime, store_dir};
use crate::units::MemberName;

/// The data directory of a new systemd member, unless the spec sets one.
pub const DEFAULT_DATA_DIR: &str = "/var/lib/etcd";

impl Runtime {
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

    /// Whether a command that needs the members' files starts pods that take the place of their hosts.
    pub(crate) fn has_helper_pods(&self) -> bool {
        matches!(self, Self::StatefulSet(_))
    }

    /// Whether quorate has no access to the machines of the members. With [helper pods](Self::has_helper_pods), the inventory
    /// says whether it has their files.
    pub(crate) fn is_external(&self) -> bool {
        matches!(self, Self::External(_) | Self::StatefulSet(_))
    }

    /// Whether an engine starts the members from files of the user, so that one start cannot be given more arguments.
    pub(crate) fn has_fixed_command(&self) -> bool {
        matches!(self, Self::Container(_))
    }

    /// Whether the members are on the nodes of a Kubernetes control plane.
    pub(crate) fn serves_kubernetes(&self) -> bool {
        matches!(self, Self::StaticPod(_))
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
