//! What was observed of a cluster, and what could not be. This plain data is the planner's view of the world.

mod container;
mod data_dir;
mod etcd;
mod failure;
mod host;
mod launch;
mod member;
mod vitals;

use std::borrow::Cow;
use std::collections::BTreeSet;

pub use container::{CaKeyState, ContainerFacts, Engine, Mount, PodFacts};
pub(crate) use data_dir::{Damage, DataDirFacts, RollbackPointFacts, SnapFile, UNKNOWN_FILE_SYSTEM, V2Entries, V2Left};
pub use etcd::{EtcdFacts, IllHealth, ListedMembers};
pub(crate) use failure::{Failure, FailureKind, Unobserved};
pub use host::{Device, Elsewhere, EtcdProcess, FreeSpace, HostFacts, ManagedProcess, UnitFacts};
pub(crate) use launch::{ComposeFacts, LaunchFacts, LaunchProblem, Launcher, PublishedPort, StartScript};
pub(crate) use member::{
    BOOTSTRAP_OPTIONS, BinaryFacts, CertificateFacts, DeniedFile, MemberFacts, NextStart, OptionFact, OptionSource,
    OwningPackage, PackageManager, Permission, RestartFacts, Validity,
};
pub(crate) use vitals::{Dial, DialOutcome, KeyFile, Limit, PeerIdentity, RecentLog, Untried, Vitals};

pub(crate) use crate::etcd::{Alarm, HashKv, KeyUsage, ListedMember, Metrics, Usage};
use crate::facts::identity::{HostMarker, Identification, IdentityRecord, RebuildAttempt};
use crate::spec::capabilities::MemberAccess;
use crate::units::{Bytes, MemberName, Timestamp};

/// A value that was observed, or a human-readable reason why it is unknown.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Observed<T> {
    Known(T),
    Unknown { why: String },
}

/// Why the host of an external member is unknown, and why a check that needs it is not made.
pub(crate) const NO_HOST_ACCESS: &str = "runtime \"external\" has no access to its host";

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
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Inventory {
    /// The time of the observation, as RFC 3339 in UTC. For display only: no decision depends on it.
    pub taken_at: Timestamp,
    /// One entry for each declared member, in the order of the spec.
    pub members: Vec<MemberView>,
    /// Directories on the controller. Empty if they were not checked.
    pub places_here: Vec<PlaceHere>,
    /// What is known of the members' addresses, from their hosts and from earlier observations.
    pub(crate) addresses: std::collections::BTreeMap<MemberName, Addresses>,
    /// `None` unless the users and roles were looked up.
    pub(crate) auth: Option<Observed<super::auth::AuthFacts>>,
    /// `None` unless it was looked up. The inner `None` stands for external etcd.
    pub(crate) kubeadm: Option<Observed<Option<super::kubeadm::LocalEtcd>>>,
    /// The hashes are from snapshots, which may be up to a day old. A member without one could not be compared.
    pub(crate) has_compared_snapshots: bool,
    /// `None` if no leader responds.
    pub(crate) progress: Option<Observed<super::raft::RaftProgress>>,
    /// The members that are declared absent and still run. Only looked up if no other member has data.
    pub(crate) running_absent: Vec<MemberName>,
    /// The members that the member list has at another address, and whose data is not at the declared one.
    pub(crate) listed_elsewhere: BTreeSet<MemberName>,
    /// `None` unless the observation was compared with the records.
    pub(crate) identity: Option<Box<Identification>>,
}

/// An `address` may only be the way to a host. It is the member's own if its peer URL has ever had it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Addresses {
    /// Each declared address that the member's peer URL has had.
    pub own: std::collections::BTreeSet<String>,
    /// Only looked up if the member's peer URL has another address than the spec.
    pub on_host: HostAddresses,
    /// Only looked up if the member is to move, and does not serve at the declared address.
    pub moved_data: Option<MovedData>,
}

/// How the data on the declared host compares with what the member has acknowledged to the leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MovedData {
    Current,
    LacksEntries(u64),
    Unreadable,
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
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlaceHere {
    pub holds: Holds,
    pub path: String,
    pub free: Bytes,
    pub device: Device,
}

/// What a directory on the controller is used for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Holds {
    Backups,
    /// Test restores that verify a backup.
    Trials,
}

impl Inventory {
    /// Returns what is known of the declared cluster.
    pub(crate) fn own_record(&self) -> Option<&IdentityRecord> {
        self.identity.as_ref()?.record.as_ref()
    }

    /// Returns the least access that the observation had to any member.
    pub(crate) fn access(&self) -> MemberAccess {
        self.members.iter().map(MemberView::access).min().unwrap_or(MemberAccess::Host)
    }

    pub(crate) fn stateful_set(&self) -> Option<&super::pod::SetFacts> {
        self.members.iter().find_map(|view| Some(&view.pod.as_ref()?.set))
    }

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
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberView {
    pub name: MemberName,
    /// The host's name in messages: `root@10.0.0.1`, `local`.
    pub host_label: String,
    pub host: Observed<HostFacts>,
    /// What etcd itself reports. `Unknown` if it is not running or does not respond.
    pub etcd: Observed<EtcdFacts>,
    /// Why `etcd` is unknown, if it is.
    pub failure: Failure,
    /// The member was observed through etcd's API alone.
    pub is_external: bool,
    /// Set for a member of a StatefulSet, if Kubernetes has answered.
    pub pod: Option<Box<super::pod::MemberPod>>,
}

impl MemberView {
    /// Returns how the observation has reached the member.
    pub(crate) fn access(&self) -> MemberAccess {
        match (self.is_external, &self.pod) {
            (true, _) => MemberAccess::EtcdApi,
            (false, Some(_)) => MemberAccess::HelperPod,
            (false, None) => MemberAccess::Host,
        }
    }

    /// Returns a member of which nothing is known yet.
    pub(crate) fn unobserved(name: MemberName, host_label: String, access: MemberAccess) -> Self {
        Self {
            name,
            host_label,
            host: Observed::Unknown { why: NO_HOST_ACCESS.to_owned() },
            etcd: Observed::Unknown { why: String::new() },
            failure: Failure::default(),
            pod: None,
            is_external: access == MemberAccess::EtcdApi,
        }
    }

    /// Whether the host, Kubernetes or the member has responded.
    pub(crate) fn is_reached(&self) -> bool {
        self.pod.is_some() || self.host.known().is_some() || self.etcd.known().is_some()
    }

    /// Returns the member's data directory, or the one that it would get.
    pub(crate) fn data_dir(&self) -> Option<&DataDirFacts> {
        let host = self.host.known()?;
        host.member.as_ref().map(|facts| &facts.data_dir).or(host.data_without_member.as_ref())
    }

    pub(crate) fn marker(&self) -> Option<&HostMarker> {
        self.data_dir()?.marker.as_deref()
    }

    pub(crate) fn has_data(&self) -> bool {
        self.etcd.known().is_some() || self.data_dir().is_some_and(|data| data.has_member)
    }

    /// Returns the attempt of a restore that has found the host empty, and has not finished.
    pub(crate) fn unfinished_rebuild(&self) -> Option<RebuildAttempt> {
        let data = self.data_dir()?;
        if data.has_member && data.replacing.is_none() {
            return None;
        }
        self.marker()?.rebuild
    }

    /// Records that etcd's answers are unknown.
    pub(crate) fn set_unobserved(&mut self, unobserved: impl Into<Unobserved>) {
        (self.etcd, self.failure) = unobserved.into().split();
    }
}
