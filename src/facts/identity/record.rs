//! The record of a cluster's identity and history. The state, each host and each backup have a copy.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::lineage::{BranchPoint, Settlement};
use super::{BackupFlaw, KeySample};
use crate::facts::urls::is_same_place;
use crate::units::{BranchId, ClusterId, ClusterIdentity, ClusterName, RaftIndex, Revision, Span, Timestamp};

/// The number of earlier peer URLs that a record keeps.
const MAX_FORMER_URLS: usize = 32;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct IdentityRecord {
    pub identity: ClusterIdentity,
    /// The names that specs have given the cluster.
    pub names: BTreeSet<ClusterName>,
    /// Every cluster ID that it has had.
    pub cluster_ids: BTreeSet<ClusterId>,
    /// When its current history began: at the latest restore, recovery or accepted loss. Revisions can only be compared
    /// within one history.
    #[serde(rename = "history", default, skip_serializing_if = "Option::is_none")]
    pub history_started_at: Option<Timestamp>,
    /// How far that history is known to have come.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub position: Option<Position>,
    /// Set once the cluster has been observed behind that position, which then stays as it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub loss: Option<Loss>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub members: Vec<KnownMember>,
    /// When those members were first observed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub members_since: Option<Timestamp>,
    /// The peer URLs that members have left, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub former_urls: Vec<String>,
    /// The rebuilds that have led to this branch of the cluster, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lineage: Vec<BranchPoint>,
    /// A time at which the branch served, where the position does not show that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub served_at: Option<Timestamp>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settlement: Option<Settlement>,
    /// Set if `restore -as-copy` has built the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copy_of: Option<CopySource>,
}

/// The cluster whose data a copy began with.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct CopySource {
    pub cluster: ClusterName,
    /// Null if neither the spec nor the backup has one.
    pub identity: Option<ClusterIdentity>,
}

/// A point in a cluster's history.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "HistoryPosition"))]
pub(crate) struct Position {
    pub at: Timestamp,
    pub cluster_id: ClusterId,
    /// Null if it is unknown, or the version has none.
    pub revision: Option<Revision>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub raft_index: Option<RaftIndex>,
    /// Changes of v2 keys raise no revision, so the raft index stands for them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_v2_keys: bool,
    /// The first keys. Empty if there were none, or they were not read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keys: Vec<KeySample>,
    /// The raft log shows that the cluster was built from a snapshot.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_restored: bool,
}

/// The first observation of a cluster that had lost data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "DataLoss"))]
pub(crate) struct Loss {
    pub at: Timestamp,
    pub cluster_id: ClusterId,
    pub revision: Option<Revision>,
    /// It had its first keys, as after a machine's snapshot was reverted, so those cannot show that the data is back.
    pub had_own_data: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct KnownMember {
    pub name: String,
    pub peer_url: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_url: Option<String>,
}

/// What a backup's manifest shows about its cluster. The last moment of a change log counts as a backup too.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct KnownBackup {
    pub id: String,
    pub taken_at: Timestamp,
    /// The same, or for a base the end of its change log.
    pub served_until: Timestamp,
    pub cluster_id: ClusterId,
    pub revision: Option<Revision>,
    /// It has at least the entries up to this one.
    pub raft_index: RaftIndex,
    /// `None` if an earlier release took it.
    pub record: Option<IdentityRecord>,
    /// A person or a schedule has asked for it, and not a change.
    pub is_scheduled: bool,
    /// The interval of the service that took it.
    pub interval: Option<Span>,
    /// It has to be replayed from the change log.
    pub is_moment: bool,
    /// A restore took it, of the data that it then replaced.
    pub precedes_restore: bool,
    pub flaw: Option<BackupFlaw>,
}

/// Whose a backup with the cluster's name is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ownership {
    Own,
    /// It has no identity, and a cluster ID that is not on record. It may be from before a restore.
    Unknown,
    Other,
}

impl Position {
    pub fn new(at: Timestamp, cluster_id: ClusterId, revision: Option<Revision>) -> Self {
        Self { at, cluster_id, revision, raft_index: None, has_v2_keys: false, keys: Vec::new(), is_restored: false }
    }

    /// Whether anything had ever been written. An empty key space is at revision 1.
    pub fn has_data(&self) -> bool {
        self.revision > Some(Revision(1)) || self.has_v2_keys
    }

    /// Whether it is ahead of a position with the same cluster ID.
    pub fn is_ahead_of(&self, other: &Self) -> bool {
        let revisions = self.revision.zip(other.revision);
        let indexes = if self.has_v2_keys { self.raft_index.zip(other.raft_index) } else { None };
        revisions.is_some_and(|(own, other)| own > other) || indexes.is_some_and(|(own, other)| own > other)
    }

    /// Returns the later of two positions in one history.
    fn later(self, other: Self) -> Self {
        if self.cluster_id != other.cluster_id {
            return if other.at > self.at { other } else { self };
        }
        let rank = |position: &Self| (position.revision, position.raft_index, position.at);
        let is_other_later = rank(&other) > rank(&self);
        let (mut later, earlier) = if is_other_later { (other, self) } else { (self, other) };
        if later.keys.is_empty() {
            later.keys = earlier.keys;
        }
        later.is_restored |= earlier.is_restored;
        later
    }
}

impl KnownBackup {
    /// Whether it was taken after a loss of data that had not been accepted.
    pub fn follows_loss(&self) -> bool {
        self.record.as_ref().is_some_and(|record| record.loss.is_some())
    }

    pub fn branch(&self) -> BranchId {
        self.record.as_ref().map_or(BranchId::ORIGINAL, IdentityRecord::branch)
    }

    pub fn is_of_namesake_copy(&self) -> bool {
        self.record.as_ref().is_some_and(IdentityRecord::is_namesake_copy)
    }

    fn position(&self) -> Position {
        Position::new(self.taken_at, self.cluster_id, self.revision)
    }
}

impl IdentityRecord {
    /// Returns a record that has nothing but the identity.
    pub fn new(identity: ClusterIdentity, name: ClusterName) -> Self {
        Self {
            identity,
            names: BTreeSet::from([name]),
            cluster_ids: BTreeSet::from([identity.first_id]),
            history_started_at: None,
            position: None,
            loss: None,
            members: Vec::new(),
            members_since: None,
            former_urls: Vec::new(),
            lineage: Vec::new(),
            served_at: None,
            settlement: None,
            copy_of: None,
        }
    }

    /// Returns the record of a cluster of which only a cluster ID is known.
    pub fn of_cluster_id(id: ClusterId, name: ClusterName) -> Self {
        Self::new(ClusterIdentity { first_id: id, anchor: None }, name)
    }

    /// Whether the identity is this cluster's. A checkout that first observes a cluster after a restore derives it from the
    /// cluster ID of that time.
    pub fn has_identity(&self, identity: ClusterIdentity) -> bool {
        if identity.first_id == self.identity.first_id {
            return self.identity.matches(identity);
        }
        self.cluster_ids.contains(&identity.first_id)
    }

    pub fn is_copy(&self) -> bool {
        self.copy_of.is_some()
    }

    /// Whether it is a copy with the name of its source. That name alone always means the source.
    pub fn is_namesake_copy(&self) -> bool {
        self.copy_of.as_ref().is_some_and(|source| self.names.iter().eq([&source.cluster]))
    }

    /// The spec of a copy may keep the pin of its source.
    pub fn satisfies_pin(&self, pin: ClusterIdentity) -> bool {
        let source = self.copy_of.as_ref().and_then(|source| source.identity);
        self.has_identity(pin) || source.is_some_and(|source| source.matches(pin))
    }

    pub fn is_same_cluster(&self, other: &Self) -> bool {
        self.has_identity(other.identity) || other.has_identity(self.identity)
    }

    /// Returns the first record of each cluster.
    pub fn distinct<'r>(records: impl Iterator<Item = &'r Self>) -> Vec<&'r Self> {
        let mut clusters: Vec<&Self> = Vec::new();
        for record in records {
            if !clusters.iter().any(|known| known.is_same_cluster(record)) {
                clusters.push(record);
            }
        }
        clusters
    }

    /// What another branch has stored since the two parted is as foreign as another cluster's backup.
    pub fn ownership(&self, backup: &KnownBackup) -> Ownership {
        match self.ownership_of(backup.cluster_id, backup.record.as_ref()) {
            Ownership::Own if !self.includes(backup.branch(), backup.taken_at) => Ownership::Other,
            ownership => ownership,
        }
    }

    /// Like [`Self::ownership`], whatever branch the backup is of.
    pub fn ownership_of(&self, cluster_id: ClusterId, record: Option<&Self>) -> Ownership {
        match record {
            Some(record) if self.is_same_cluster(record) => Ownership::Own,
            Some(_) => Ownership::Other,
            None if self.cluster_ids.contains(&cluster_id) => Ownership::Own,
            None if self.is_copy() => Ownership::Other,
            None => Ownership::Unknown,
        }
    }

    /// Adds what another record of the same cluster knows.
    pub fn merge(&mut self, other: &Self) {
        if self.identity.anchor.is_none() && self.identity.first_id == other.identity.first_id {
            self.identity = other.identity;
        }
        self.names.extend(other.names.iter().cloned());
        self.cluster_ids.extend(&other.cluster_ids);
        if other.settlement > self.settlement {
            self.settlement.clone_from(&other.settlement);
        }
        if self.copy_of.is_none() {
            self.copy_of.clone_from(&other.copy_of);
        }
        // Each branch has its own members and its own history.
        if self.branch() != other.branch() {
            return;
        }
        self.served_at = self.served_at.max(other.served_at);
        self.add_former_urls(other.former_urls.iter().cloned());
        if self.members.is_empty() {
            self.members.clone_from(&other.members);
        }
        if other.members_since > self.members_since
            && let Some(since) = other.members_since
        {
            self.set_members(other.members.clone(), since);
            self.members_since = Some(since);
        } else {
            self.add_former_urls(other.members.iter().map(|member| member.peer_url.clone()));
        }
        let is_same_history = other.history_started_at == self.history_started_at;
        // A loss freezes the position, so a record that has none yet may be further and still outdated.
        let reveals_loss = is_same_history && self.loss.is_none() && other.loss.is_some();
        if other.history_started_at > self.history_started_at || reveals_loss {
            self.history_started_at = other.history_started_at;
            self.position.clone_from(&other.position);
            self.loss.clone_from(&other.loss);
        } else if is_same_history && let Some(position) = &other.position {
            self.reach(position.clone());
        }
    }

    /// When the history began, advanced or was found lost, whichever came last.
    pub fn last_updated(&self) -> Option<Timestamp> {
        let advanced_at = self.position.as_ref().map(|position| position.at);
        let lost_at = self.loss.as_ref().map(|loss| loss.at);
        self.history_started_at.max(advanced_at).max(lost_at)
    }

    /// Adds what one of the cluster's own backups shows.
    pub fn merge_backup(&mut self, backup: &KnownBackup) {
        if let Some(record) = &backup.record {
            self.merge(record);
        }
        let has_current_id = self.position.as_ref().is_none_or(|position| position.cluster_id == backup.cluster_id);
        if has_current_id && self.is_in_history(backup) {
            self.reach(backup.position());
        }
    }

    /// Records that the current history has come this far. Nothing that follows a loss belongs to it.
    pub fn reach(&mut self, position: Position) {
        if self.loss.as_ref().is_some_and(|loss| position.at >= loss.at) {
            return;
        }
        self.cluster_ids.insert(position.cluster_id);
        self.position = Some(match self.position.take() {
            Some(known) => known.later(position),
            None => position,
        });
    }

    /// Begins a history that sorts after the current one, even if this machine's clock is behind.
    pub fn begin_history(&mut self, now: Timestamp) {
        let after_current = self.history_started_at.map(|began| began.next_millisecond());
        self.history_started_at = Some(now).max(after_current);
        self.position = None;
        self.loss = None;
    }

    pub fn is_in_history(&self, backup: &KnownBackup) -> bool {
        match &backup.record {
            Some(record) => record.history_started_at == self.history_started_at && record.loss.is_none(),
            None => Some(backup.taken_at) > self.history_started_at,
        }
    }

    /// Records the member list, and the peer URLs that are no longer in it.
    pub fn set_members(&mut self, members: Vec<KnownMember>, now: Timestamp) {
        if members == self.members {
            return;
        }
        let former = std::mem::replace(&mut self.members, members);
        self.members_since = Some(now).max(self.members_since);
        self.add_former_urls(former.into_iter().map(|member| member.peer_url));
    }

    fn add_former_urls(&mut self, urls: impl Iterator<Item = String>) {
        let mut former = std::mem::take(&mut self.former_urls);
        for url in urls {
            if !former.contains(&url) {
                former.push(url);
            }
        }
        former.retain(|url| !self.has_member_at(url));
        self.former_urls = former.split_off(former.len().saturating_sub(MAX_FORMER_URLS));
    }

    /// Whether a member is on record at the host and port of this URL.
    pub fn has_member_at(&self, peer_url: &str) -> bool {
        self.members.iter().any(|member| is_same_place(&member.peer_url, peer_url))
    }
}
