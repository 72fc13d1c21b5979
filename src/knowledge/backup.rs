//! How each version's data is backed up, and into which releases a backup can be restored.

use serde::{Deserialize, Serialize};

use super::block::Reader;
use super::error::Problem;
use super::fact::Fact;
use super::versions::Versions;

/// A method of backing up a cluster's data.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BackupRule {
    #[serde(skip)]
    pub fact: Fact,
    #[serde(rename = "in")]
    pub versions: Versions,
    pub saves: KeySpace,
    pub means: BackupMeans,
    /// The versions on which the backup misses acknowledged writes unless a barrier precedes it.
    pub barrier_needed: Option<Versions>,
    /// The number of quorum reads, through the member being backed up, that form the barrier.
    #[serde(default)]
    pub barrier_reads: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum KeySpace {
    V2,
    V3,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum BackupMeans {
    /// The Snapshot RPC of the v3 API. The snapshot includes its own digest.
    Snapshot,
    /// `etcdctl backup` of a running member's data directory.
    EtcdctlBackup,
    /// `etcdutl backup`, which replaced `etcdctl backup` in 3.5.
    EtcdutlBackup,
}

impl BackupRule {
    pub(super) fn read(reader: &mut Reader) -> Result<Self, Problem> {
        let read = Self { fact: reader.fact()?, ..reader.rest()? };
        if read.barrier_needed.is_some() != (read.barrier_reads > 0) {
            return Err(reader.problem("`barrier_needed` and `barrier_reads` must be set together"));
        }
        Ok(read)
    }
}

/// A method of creating a cluster from a backup.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RestoreRule {
    #[serde(skip)]
    pub fact: Fact,
    /// The versions that the backup may be taken on.
    pub of: Versions,
    /// The versions that the restored cluster may run.
    pub into: Versions,
    pub saves: KeySpace,
    pub means: RestoreMeans,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum RestoreMeans {
    EtcdctlSnapshotRestore,
    /// `etcdutl snapshot restore`, which replaced the etcdctl command in 3.5.
    EtcdutlSnapshotRestore,
    /// One member is started from the backed-up log, and the others are added to it.
    ForceNewCluster,
}

impl RestoreRule {
    pub(super) fn read(reader: &mut Reader) -> Result<Self, Problem> {
        let read = Self { fact: reader.fact()?, ..reader.rest()? };
        if (read.saves == KeySpace::V2) != (read.means == RestoreMeans::ForceNewCluster) {
            return Err(reader.problem("`force-new-cluster` must be used for v2 keys, and only for them"));
        }
        Ok(read)
    }
}
