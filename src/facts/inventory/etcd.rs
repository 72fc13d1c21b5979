//! What a member reports through etcd's API.

use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use serde::{Deserialize, Serialize, Serializer};

use super::{Alarm, HashKv, ListedMember, Metrics};
use crate::units::{Bytes, ClusterId, MemberId, Minor, RaftIndex, RaftTerm, Revision, Version};

/// What a member reports about itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EtcdFacts {
    pub member_id: MemberId,
    pub cluster_id: ClusterId,
    /// `etcdserver` of `/version`.
    pub server_version: Version,
    /// `etcdcluster` of `/version`; `None` for `not_decided`.
    pub cluster_version: Option<Version>,
    /// `storage` of `/version` (3.6+).
    pub storage_version: Option<Version>,
    /// The target minor version of an enabled downgrade (`downgrade enable`). Members whose version lacks that call do
    /// not report it.
    pub downgrade_to: Option<Minor>,
    /// The result of `/health`: `None` if healthy, otherwise the reason.
    pub unhealthy: Option<IllHealth>,
    pub leader: Option<MemberId>,
    pub raft_term: Option<RaftTerm>,
    pub raft_index: Option<RaftIndex>,
    /// Reported by etcd 3.4 and later.
    pub raft_applied_index: Option<RaftIndex>,
    pub revision: Option<Revision>,
    pub db_size: Option<Bytes>,
    pub db_size_in_use: Option<Bytes>,
    pub is_learner: bool,
    /// The member list as this member reports it, sorted by ID.
    pub members: ListedMembers,
    pub alarms: Vec<Alarm>,
    /// The number of v2 keys. `None` if this member does not serve v2.
    pub v2_keys: Option<u64>,
    /// The approximate size of the v2 keys, including all directories.
    pub v2_size: Option<Bytes>,
    /// Other v2 content: users, roles and empty directories. Versions without the v2 API also refuse to start if these
    /// exist.
    pub v2_others: Vec<String>,
    /// The number of v3 keys. `None` if this version has no v3 API.
    pub v3_keys: Option<u64>,
    /// The hash of its data at the revision that was requested from all members, from `HashKV` or from a snapshot.
    pub hash_kv: Option<HashKv>,
    /// Open watch streams, from the member's metrics.
    pub watch_streams: Option<u64>,
    pub auth_enabled: Option<bool>,
    /// The first request that the member denied, with a hint. The member responds to other requests.
    pub denied: Option<String>,
    /// What to do about `denied`.
    pub denied_hints: Vec<crate::units::Fix>,
    pub metrics: Option<Arc<Metrics>>,
}

/// A member list that shares its entries between clones and can be modified like a `Vec`. Sharing matters because every
/// member reports a list, nearly always the same one, and every gate of a plan refers to one.
#[derive(Debug, Clone, Default, Eq, Deserialize)]
#[serde(from = "Vec<ListedMember>")]
pub struct ListedMembers(Arc<Vec<ListedMember>>);

impl ListedMembers {
    /// Shares the entries of an equal list, if there is one.
    #[must_use]
    pub fn shared_with<'a>(self, mut others: impl Iterator<Item = &'a Self>) -> Self {
        others.find(|other| **other == self).cloned().unwrap_or(self)
    }
}

impl From<Vec<ListedMember>> for ListedMembers {
    fn from(members: Vec<ListedMember>) -> Self {
        Self(Arc::new(members))
    }
}

impl FromIterator<ListedMember> for ListedMembers {
    fn from_iter<I: IntoIterator<Item = ListedMember>>(members: I) -> Self {
        Vec::from_iter(members).into()
    }
}

impl PartialEq for ListedMembers {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0) || self.0 == other.0
    }
}

impl Deref for ListedMembers {
    type Target = Vec<ListedMember>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl DerefMut for ListedMembers {
    fn deref_mut(&mut self) -> &mut Self::Target {
        Arc::make_mut(&mut self.0)
    }
}

impl<'a> IntoIterator for &'a ListedMembers {
    type Item = &'a ListedMember;
    type IntoIter = std::slice::Iter<'a, ListedMember>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.iter()
    }
}

impl<'a> IntoIterator for &'a mut ListedMembers {
    type Item = &'a mut ListedMember;
    type IntoIter = std::slice::IterMut<'a, ListedMember>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter_mut()
    }
}

impl Serialize for ListedMembers {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.as_slice().serialize(serializer)
    }
}

/// Why a member that responds does not count as healthy.
#[derive(Debug, Clone, PartialEq, Eq, strum::Display)]
pub enum IllHealth {
    /// Quorate has only stopped waiting for these requests.
    #[strum(to_string = "timed out: {0}")]
    TimedOut(String),
    /// What the member has answered, or how the requests have failed.
    #[strum(to_string = "{0}")]
    Reported(String),
}

impl EtcdFacts {
    pub(crate) fn has_timed_out(&self) -> bool {
        matches!(self.unhealthy, Some(IllHealth::TimedOut(_)))
    }

    /// Completes a sentence that begins with the member's name.
    pub(crate) fn describe_ill_health(&self) -> Option<String> {
        Some(match self.unhealthy.as_ref()? {
            IllHealth::TimedOut(requests) => format!("has not answered its health check in time: {requests}"),
            IllHealth::Reported(reason) => format!("reports that it is unhealthy: {reason}"),
        })
    }
}
