//! The members and the raft position that a database records.

use std::collections::{BTreeMap, BTreeSet};

use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use serde::{Deserialize, Serialize};

use super::bolt::{BoltError, field};
use super::holdings::Entries;
use super::snapshot_db::{META_BUCKET, SnapshotDb};
use crate::erased::Order as _;
use crate::units::{ClusterId, MemberId, MemberName, RaftIndex, RaftPosition, RaftTerm};

const MEMBERS: &[u8] = b"members";
const REMOVED_MEMBERS: &[u8] = b"members_removed";
/// In the `meta` bucket. The last two exist from 3.5 on.
const APPLIED_INDEX: &[u8] = b"consistent_index";
const TERM: &[u8] = b"term";
const VOTERS: &[u8] = b"confState";

/// A value of the `members` bucket, as a voter.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredMember {
    pub id: u64,
    #[serde(rename = "peerURLs")]
    pub peer_urls: Vec<String>,
    #[serde(default)]
    pub name: String,
    #[serde(rename = "clientURLs", default, skip_serializing_if = "Vec::is_empty")]
    pub client_urls: Vec<String>,
}

/// The cluster that members start as.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct StoredCluster {
    pub id: ClusterId,
    pub members: BTreeMap<MemberName, StoredMember>,
    pub removed: BTreeSet<MemberId>,
    /// The cluster version. Without one, the first leader decides it.
    pub version: Option<String>,
}

impl StoredCluster {
    /// Derives the IDs as etcd does from `initial-cluster` and its token (`membership.NewMember` and `genID`).
    pub fn new(peer_urls: &BTreeMap<MemberName, Vec<String>>, token: &str) -> Self {
        let mut members = BTreeMap::new();
        for (name, urls) in peer_urls {
            let mut peer_urls = urls.clone();
            peer_urls.order();
            let id = id_of(format!("{}{token}", peer_urls.concat()).as_bytes());
            members
                .insert(name.clone(), StoredMember { id, peer_urls, name: name.to_string(), client_urls: Vec::new() });
        }
        let cluster = Self { id: ClusterId(0), members, removed: BTreeSet::new(), version: None };
        let ids: Vec<u8> = cluster.voters().into_iter().flat_map(u64::to_be_bytes).collect();
        Self { id: ClusterId(id_of(&ids)), ..cluster }
    }

    /// Returns the IDs in ascending order.
    pub fn voters(&self) -> Vec<u64> {
        let mut ids: Vec<u64> = self.members.values().map(|member| member.id).collect();
        ids.order();
        ids
    }

    pub(super) fn write_to(&self, buckets: &mut BTreeMap<Vec<u8>, Entries>, position: RaftPosition) {
        let key = |id: u64| format!("{id:x}").into_bytes();
        // Strings and numbers always serialize.
        let members =
            self.members.values().map(|member| (key(member.id), serde_json::to_vec(member).unwrap_or_default()));
        buckets.insert(MEMBERS.into(), members.collect());
        buckets
            .insert(REMOVED_MEMBERS.into(), self.removed.iter().map(|id| (key(id.0), b"removed".to_vec())).collect());

        let meta = buckets.entry(META_BUCKET.into()).or_default();
        meta.insert(APPLIED_INDEX.into(), position.index.0.to_be_bytes().into());
        // A version that does not know these two would leave them outdated for the one after it.
        if let Some(term) = meta.get_mut(TERM) {
            *term = position.term.0.to_be_bytes().into();
        }
        if let Some(voters) = meta.get_mut(VOTERS) {
            *voters = serde_json::json!({ "voters": self.voters(), "auto_leave": false }).to_string().into();
        }
    }
}

fn id_of(bytes: &[u8]) -> u64 {
    // SHA-1 has 20 bytes.
    field(digest(&SHA1_FOR_LEGACY_USE_ONLY, bytes).as_ref(), 0).map_or(0, u64::from_be_bytes)
}

/// Reads the last applied entry from the `meta` bucket. Its term is 0 before 3.5.
pub(super) fn applied_position(meta: &Entries) -> Result<RaftPosition, BoltError> {
    let number = |key: &[u8]| meta.get(key).map_or(Ok(0), |bytes| field(bytes, 0).map(u64::from_be_bytes));
    Ok(RaftPosition { index: RaftIndex(number(APPLIED_INDEX)?), term: RaftTerm(number(TERM)?) })
}

impl SnapshotDb {
    pub(crate) fn applied_position(&self) -> Result<RaftPosition, BoltError> {
        applied_position(&self.entries(META_BUCKET)?)
    }

    /// Returns the recorded cluster with only these members, and all others as removed. Fails with one that is not recorded.
    pub(crate) fn cluster_of(
        &self,
        id: ClusterId,
        kept: &BTreeMap<MemberName, MemberId>,
    ) -> Result<Result<StoredCluster, MemberName>, BoltError> {
        let entries = self.entries(MEMBERS)?;
        let mut members = BTreeMap::new();
        for (name, id) in kept {
            let entry = entries.get(format!("{:x}", id.0).as_bytes());
            let Some(member) = entry.and_then(|entry| serde_json::from_slice(entry).ok()) else {
                return Ok(Err(name.clone()));
            };
            members.insert(name.clone(), member);
        }
        let all = entries.into_keys().chain(self.entries(REMOVED_MEMBERS)?.into_keys());
        let ids = all.filter_map(|key| u64::from_str_radix(str::from_utf8(&key).ok()?, 16).ok()).map(MemberId);
        let removed = ids.filter(|id| kept.values().all(|own| own != id)).collect();
        let version =
            self.entries(b"cluster")?.remove(&b"clusterVersion"[..]).and_then(|text| String::from_utf8(text).ok());
        Ok(Ok(StoredCluster { id, members, removed, version }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// etcd logs these IDs when it starts with its defaults.
    #[test]
    fn the_ids_are_those_that_etcd_derives() {
        let urls = BTreeMap::from([("default".parse().unwrap(), vec!["http://localhost:2380".to_owned()])]);
        let cluster = StoredCluster::new(&urls, "etcd-cluster");
        assert_eq!(cluster.voters(), [0x8e9e_05c5_2164_694d]);
        assert_eq!(cluster.id, ClusterId(0xcdf8_1819_4e3a_8c32));
    }
}
