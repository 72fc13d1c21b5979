//! What the state, the hosts and the backups record about a cluster's identity, and what comparing that with an observation
//! has found.

mod branches;
mod lineage;
mod marker;
mod newest;
mod record;
mod sample;

use std::collections::BTreeSet;

pub(crate) use branches::Branches;
pub(crate) use marker::{Declaration, HostMarker, MARKER_SUFFIX, RebuildAttempt, RunNote, Topic};
pub use newest::Disagreement;
pub(crate) use newest::{BackupFlaw, DataPosition, newest_sound};
pub(crate) use record::{CopySource, IdentityRecord, KnownBackup, KnownMember, Loss, Ownership, Position};
pub(crate) use sample::{KeySample, Likeness};

use crate::units::{ClusterId, ClusterIdentity, ClusterName, MemberName, Problem};

/// Whose cluster is at the declared addresses, and whether it still has its data.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Identification {
    /// What is known of the declared cluster after this observation. `None` if it has never been observed.
    pub record: Option<IdentityRecord>,
    pub identity: IdentityVerdict,
    pub data: DataVerdict,
    /// The backups with the cluster's name, oldest first. `None` if the store was not read.
    pub backups: Option<Result<Vec<KnownBackup>, Problem>>,
    pub branch_basis: BranchBasis,
    /// The other branches that have ever served.
    pub other_branches: Vec<IdentityRecord>,
    /// Those of them that claim the identity beside the declared members. The cluster has forked if there is any.
    pub rivals: Vec<IdentityRecord>,
    /// The declared members that a recovery has left behind, and that serve as a second cluster.
    pub returned: Vec<MemberName>,
}

/// What shows which branch of the cluster the spec means.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BranchBasis {
    /// No rebuild is on record.
    OnlyBranch,
    /// The declared members have its data.
    Members,
    /// They show no data, but the records or the user leave one choice.
    Records,
    /// The user has to choose.
    Undecided,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum IdentityVerdict {
    /// No declared member has data that could be identified.
    Unobserved,
    Own,
    /// The cluster has exactly the declared members, but its hosts know it only by these other names.
    OtherName(BTreeSet<ClusterName>),
    Conflict(Conflict),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Conflict {
    /// These declared members belong to other clusters.
    Members(Vec<ForeignMember>),
    /// The spec pins one cluster, and the state has the records of another.
    State { pinned: ClusterIdentity, recorded: ClusterIdentity },
}

/// A declared member at whose address there is a member of another cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ForeignMember {
    pub member: MemberName,
    pub is_running: bool,
    /// `None` if it neither responds nor has a readable WAL.
    pub cluster_id: Option<ClusterId>,
    pub owner: ForeignOwner,
}

/// What shows that a member belongs to another cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ForeignOwner {
    Marker {
        names: BTreeSet<ClusterName>,
        identity: ClusterIdentity,
    },
    /// Quorate created it for the cluster with this name.
    Token(ClusterName),
    /// It has the declared cluster's IDs, on another machine.
    Twin,
    /// Nothing links it to the declared cluster.
    Unknown,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum DataVerdict {
    /// No declared member has data, or they are not the declared cluster.
    NotApplicable,
    Unknown(DataDoubt),
    Kept,
    /// The record has the [`Loss`].
    Lost,
}

/// Why the data cannot be compared with the record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DataDoubt {
    NoQuorum,
    /// A run may be replacing the data.
    RunUnderWay,
    /// Some members have the recorded cluster's data, and others do not.
    MixedData,
}

impl Identification {
    pub fn conflict(&self) -> Option<&Conflict> {
        match &self.identity {
            IdentityVerdict::Conflict(conflict) => Some(conflict),
            _ => None,
        }
    }

    /// Returns the recorded position, and how the cluster has fallen behind it.
    pub fn loss(&self) -> Option<(&Position, &Loss)> {
        if self.data != DataVerdict::Lost {
            return None;
        }
        let record = self.record.as_ref()?;
        record.position.as_ref().zip(record.loss.as_ref())
    }

    /// Whether the record may be stored under the declared name.
    pub fn is_confirmed(&self) -> bool {
        matches!(self.identity, IdentityVerdict::Own | IdentityVerdict::Unobserved)
    }

    /// Returns the backups that are the cluster's own or, if it has no known identity, all that have its name. They
    /// may be unsound.
    pub fn own_backups(&self) -> impl DoubleEndedIterator<Item = &KnownBackup> {
        let named = self.named_backups().filter(|backup| !backup.is_moment);
        named.filter(|backup| match &self.record {
            Some(own) => own.ownership(backup) == Ownership::Own,
            None => !backup.is_of_namesake_copy(),
        })
    }

    /// Returns the newest sound data in the store, unless it is unclear which cluster is meant.
    pub fn latest(&self) -> Option<&KnownBackup> {
        self.newest_sound_of(self.named_backups())
    }

    /// Like [`Self::latest`], without the change log.
    pub fn latest_backup(&self) -> Option<&KnownBackup> {
        self.newest_sound_of(self.named_backups().filter(|backup| !backup.is_moment))
    }

    fn newest_sound_of<'b>(&self, named: impl Iterator<Item = &'b KnownBackup>) -> Option<&'b KnownBackup> {
        match &self.record {
            Some(_) if self.branch_basis == BranchBasis::Undecided => return None,
            Some(record) => return newest_sound(Some(record), named),
            None => {}
        }
        let branches = match self.stored_clusters()[..] {
            [] => Branches::default(),
            [only] => Branches::gather(only, [], self.backups.as_ref()?.as_ref().ok()?),
            _ => return None,
        };
        if !branches.has_rebuild() {
            return newest_sound(None, named.filter(|backup| !backup.is_of_namesake_copy()));
        }
        let [only] = branches.open()[..] else { return None };
        newest_sound(Some(only), named)
    }

    /// Returns the newest record of each cluster that has backups under the declared name, apart from copies.
    pub fn stored_clusters(&self) -> Vec<&IdentityRecord> {
        let records = self.named_backups().rev().filter_map(|backup| backup.record.as_ref());
        IdentityRecord::distinct(records.filter(|record| !record.is_namesake_copy()))
    }

    /// Whether the store was read, and has no backup under the declared name but damaged ones.
    pub fn has_no_backup(&self) -> bool {
        matches!(&self.backups, Some(Ok(backups)) if backups.iter().all(|backup| backup.flaw == Some(BackupFlaw::Damaged)))
    }

    fn named_backups(&self) -> impl DoubleEndedIterator<Item = &KnownBackup> {
        self.backups.iter().flatten().flatten()
    }
}
