//! What a backup is taken from, with which tools, and how far it is.

use std::path::Path;
use std::time::Duration;

use crate::etcd::{Client, Login};
use crate::host::Host;
use crate::spec::model::Verify;
use crate::units::{Bytes, ClusterId, ClusterName, MemberName, Revision, Span, Timestamp, Version};

/// A request to take one backup.
pub struct Request<'a> {
    pub cluster: &'a ClusterName,
    /// The name of the backup's directory. IDs sort by time.
    pub id: &'a str,
    /// The backup directory on the controller.
    pub dir: &'a Path,
    /// The run's target version, if the run changes the cluster after this backup.
    pub before: Option<&'a Version>,
    pub verify: Verify,
    pub source: Source<'a>,
    /// The v3 key space. Always set for 3.x.
    pub v3: Option<V3Part>,
    /// The v2 key space.
    pub v2: Option<V2Part<'a>>,
    pub tools: Tools<'a>,
    pub now: Timestamp,
    pub progress: &'a (dyn Fn(Progress) + Send + Sync),
}

/// Why a backup is taken.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// A person or a schedule has asked for it. Only Quorate's own service has an `interval`.
    Requested { interval: Option<Span> },
    /// A run takes it along with a change.
    Change,
    /// A restore takes it of the data that it is about to replace.
    Restore,
}

impl Purpose {
    pub(in crate::backup) fn interval(self) -> Option<Span> {
        match self {
            Self::Requested { interval } => interval,
            Self::Change | Self::Restore => None,
        }
    }
}

impl Default for Purpose {
    fn default() -> Self {
        Self::Requested { interval: None }
    }
}

/// The member that the backup is taken from.
pub struct Source<'a> {
    pub name: &'a MemberName,
    pub host: &'a Host,
    pub client: &'a Client,
    /// The cluster that the plan was made for. A different cluster at the same address is refused.
    pub cluster_id: ClusterId,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct V3Part {
    /// The snapshot must include this revision.
    pub not_older_than: Option<Revision>,
    pub compare: V3Compare,
}

/// How a restored copy is compared with the live cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum V3Compare {
    /// By HashKV, which both the live member and the release must support (3.3+). Falls back to a digest if the live
    /// cluster was compacted in the meantime.
    HashKv,
    /// By a digest of all keys at the restored revision.
    Digest,
    /// By the keys in the snapshots of other members. No client waits for that, and no page of keys takes a round trip.
    Snapshots,
}

#[derive(Debug, Clone, Copy)]
pub struct V2Part<'a> {
    /// The path on the member's host.
    pub data_dir: &'a str,
    pub wal_dir: Option<&'a str>,
}

/// The binaries of one release.
pub struct Tools<'a> {
    pub version: &'a Version,
    /// The release's `etcdctl` on the member's host. Only needed for v2.
    pub host_etcdctl: Option<&'a str>,
    /// A directory on the controller with `etcd`, `etcdctl` and, since 3.6, `etcdutl`. Only needed for
    /// `Verify::Restore`.
    pub local_release_dir: &'a Path,
    /// Where the restored copy listens.
    pub listens_on: TrialListens,
    /// The login for the restored copy, which has the same users as the original cluster.
    pub login: Option<Login>,
}

/// Where a restored copy listens, depending on what its release supports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TrialListens {
    /// On a socket in a private directory.
    UnixSocket,
    Loopback,
}

/// The current phase of a backup.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Progress {
    Snapshot {
        done: Bytes,
        of: Bytes,
    },
    /// Taking the v2 backup. `within` is the timeout for all of it.
    V2 {
        done: Bytes,
        within: Duration,
    },
    /// Unpacking the v2 backup for its test restore.
    Unpacking,
    /// Restoring a copy from the backup. This and starting the copy each have the timeout `within`.
    Restoring {
        within: Duration,
    },
    Starting {
        within: Duration,
    },
    /// Comparing the copy with the live cluster. `within` is the timeout of each request.
    Comparing {
        within: Duration,
    },
    /// Receiving the snapshots of the members that the backup is compared with.
    Witnesses {
        done: Bytes,
        of: Bytes,
    },
    /// Encrypting or uploading the verified backup.
    Storing {
        done: Bytes,
        of: Bytes,
    },
}
