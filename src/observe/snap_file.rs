//! The file of a raft snapshot, `member/snap/TERM-INDEX.snap`. It has the members twice: as raft's configuration, and in the
//! v2 store. See `etcdserver/api/snap/snapshotter.go` for the format.

use std::collections::{BTreeMap, BTreeSet};

use prost::Message as _;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::erased::json;
use crate::etcd::StoredCluster;
use crate::facts::raft::{RaftMembers, Roles};
use crate::units::{MemberId, RaftIndex, RaftPosition, RaftTerm};

/// `snappb.Snapshot`.
#[derive(Clone, PartialEq, prost::Message)]
struct Envelope {
    /// The CRC-32C of `data`.
    #[prost(uint32, tag = "1")]
    checksum: u32,
    #[prost(bytes = "vec", tag = "2")]
    data: Vec<u8>,
}

/// `raftpb.Snapshot`.
#[derive(Clone, PartialEq, prost::Message)]
struct Snapshot {
    /// The v2 store, as JSON.
    #[prost(bytes = "vec", tag = "1")]
    store: Vec<u8>,
    #[prost(message, required, tag = "2")]
    metadata: Metadata,
}

/// `raftpb.SnapshotMetadata`.
#[derive(Clone, PartialEq, prost::Message)]
struct Metadata {
    #[prost(message, required, tag = "1")]
    configuration: Configuration,
    #[prost(uint64, tag = "2")]
    index: u64,
    #[prost(uint64, tag = "3")]
    term: u64,
}

/// `raftpb.ConfState`, without the fields of joint consensus, which etcd does not use.
#[derive(Clone, PartialEq, prost::Message)]
struct Configuration {
    #[prost(uint64, repeated, packed = "false", tag = "1")]
    voters: Vec<u64>,
    #[prost(uint64, repeated, packed = "false", tag = "2")]
    learners: Vec<u64>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Store {
    root: Node,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Node {
    #[serde(default)]
    value: String,
    children: Option<BTreeMap<String, Node>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct RaftAttributes {
    #[serde(default)]
    is_learner: bool,
}

impl Node {
    fn child(&self, name: &str) -> Option<&Self> {
        self.children.as_ref()?.get(name)
    }
}

/// A raft snapshot whose checksum is right.
pub(crate) struct RaftSnapshotFile {
    snapshot: Snapshot,
    members: RaftMembers,
}

impl RaftSnapshotFile {
    /// Returns `None` if the file is incomplete or damaged, or lists no voter.
    pub fn parse(bytes: &[u8]) -> Option<Self> {
        let snapshot = unseal(bytes)?;
        let configuration = &snapshot.metadata.configuration;
        let ids = |ids: &[u64]| ids.iter().copied().map(MemberId).collect();
        let counted = Roles { voters: ids(&configuration.voters), learners: ids(&configuration.learners) };
        let listed = listed_in(&snapshot.store).filter(|listed| !listed.voters.is_empty())?;
        Some(Self { snapshot, members: RaftMembers { counted, listed } })
    }

    pub fn members(&self) -> &RaftMembers {
        &self.members
    }

    /// Returns the file with the members of its v2 store as raft's configuration. At a start, etcd rejects the membership
    /// changes that this store already has, and applies the later ones. Raft then ends with the current members.
    pub fn corrected(mut self) -> Vec<u8> {
        let Roles { voters, learners } = self.members.listed;
        self.snapshot.metadata.configuration = Configuration {
            voters: voters.into_iter().map(|id| id.0).collect(),
            learners: learners.into_iter().map(|id| id.0).collect(),
        };
        seal(&self.snapshot)
    }
}

/// The v2 store of a raft snapshot, with raft's configuration. It has etcd's own keys below `/0`, and those of clients below `/1`.
#[derive(Clone)]
pub(crate) struct V2Store {
    store: Value,
    configuration: Configuration,
}

/// What a member has before its first raft snapshot.
impl Default for V2Store {
    fn default() -> Self {
        let namespaces = ["0", "1"].map(|name| (name.to_owned(), directory(&format!("/{name}"), Map::new())));
        Self {
            store: json!({ "Root": directory("/", Map::from_iter(namespaces)) }),
            configuration: Configuration::default(),
        }
    }
}

impl V2Store {
    /// Returns `None` if the file is damaged.
    pub fn of_snapshot(file: &[u8]) -> Option<Self> {
        let Snapshot { store, metadata } = unseal(file)?;
        let store: Value = serde_json::from_slice(&store).ok()?;
        store["Root"]["Children"].is_object().then_some(Self { store, configuration: metadata.configuration })
    }

    pub fn with_members_of(mut self, cluster: &StoredCluster) -> Self {
        self.store["Root"]["Children"]["0"] = own_keys(cluster);
        self.configuration = Configuration { voters: cluster.voters(), learners: Vec::new() };
        self
    }

    /// Returns raft's configuration, as a WAL records it.
    pub fn configuration(&self) -> Vec<u8> {
        self.configuration.encode_to_vec()
    }

    /// Returns the name and the content of a raft snapshot at `position`.
    pub fn to_snapshot(&self, position: RaftPosition) -> (String, Vec<u8>) {
        let RaftPosition { index: RaftIndex(index), term: RaftTerm(term) } = position;
        let metadata = Metadata { configuration: self.configuration.clone(), index, term };
        (format!("{term:016x}-{index:016x}.snap"), seal(&Snapshot { store: self.store.to_string().into(), metadata }))
    }
}

/// See `membership/storev2.go`.
fn own_keys(cluster: &StoredCluster) -> Value {
    let mut members = Map::new();
    for member in cluster.members.values() {
        let path = format!("/0/members/{:x}", member.id);
        let mut keys = Map::new();
        add_key(&mut keys, &path, "raftAttributes", &json!({ "peerURLs": member.peer_urls }).to_string());
        add_key(
            &mut keys,
            &path,
            "attributes",
            &json!({ "name": member.name, "clientURLs": member.client_urls }).to_string(),
        );
        members.insert(format!("{:x}", member.id), directory(&path, keys));
    }
    let mut removed = Map::new();
    for id in &cluster.removed {
        add_key(&mut removed, "/0/removed_members", &format!("{:x}", id.0), "");
    }
    let mut own = Map::new();
    own.insert("members".to_owned(), directory("/0/members", members));
    own.insert("removed_members".to_owned(), directory("/0/removed_members", removed));
    if let Some(version) = &cluster.version {
        add_key(&mut own, "/0", "version", version);
    }
    directory("/0", own)
}

fn directory(path: &str, children: Map<String, Value>) -> Value {
    json!({ "Path": path, "Value": "", "Children": children })
}

fn add_key(children: &mut Map<String, Value>, parent: &str, name: &str, value: &str) {
    children.insert(name.to_owned(), json!({ "Path": format!("{parent}/{name}"), "Value": value, "Children": null }));
}

/// Returns the voters that raft starts with, without reading the v2 store.
pub(crate) fn counted_voters(bytes: &[u8]) -> Option<BTreeSet<MemberId>> {
    Some(unseal(bytes)?.metadata.configuration.voters.into_iter().map(MemberId).collect())
}

fn unseal(bytes: &[u8]) -> Option<Snapshot> {
    let envelope = Envelope::decode(bytes).ok()?;
    if crc_fast::crc32_iscsi(&envelope.data) != envelope.checksum {
        return None;
    }
    Snapshot::decode(envelope.data.as_slice()).ok()
}

fn seal(snapshot: &Snapshot) -> Vec<u8> {
    let data = snapshot.encode_to_vec();
    Envelope { checksum: crc_fast::crc32_iscsi(&data), data }.encode_to_vec()
}

fn listed_in(store: &[u8]) -> Option<Roles> {
    let store: Store = serde_json::from_slice(store).ok()?;
    let mut listed = Roles::default();
    for (id, member) in store.root.child("0")?.child("members")?.children.as_ref()? {
        let attributes: RaftAttributes = json::from_str(&member.child("raftAttributes")?.value).ok()?;
        listed.insert(id.parse().ok()?, attributes.is_learner);
    }
    Some(listed)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Lists the voters a and b and the learner c.
    fn file(voters: &[u64]) -> Vec<u8> {
        let member =
            |attributes: &str| json!({ "Children": { "raftAttributes": { "Value": attributes, "Children": null } } });
        let members = json!({ "a": member("{}"), "b": member("{}"), "c": member(r#"{"isLearner":true}"#) });
        let store = json!({ "Root": { "Children": { "0": { "Children": { "members": { "Children": members } } } } } });
        let configuration = Configuration { voters: voters.to_vec(), learners: vec![0xc] };
        seal(&Snapshot {
            store: store.to_string().into_bytes(),
            metadata: Metadata { configuration, index: 9, term: 2 },
        })
    }

    #[test]
    fn the_correction_changes_only_the_configuration() {
        let stale = RaftSnapshotFile::parse(&file(&[0xa, 0xd])).unwrap();
        assert!(stale.members().are_stale());
        assert_eq!(stale.corrected(), file(&[0xa, 0xb]));
        assert!(!RaftSnapshotFile::parse(&file(&[0xb, 0xa])).unwrap().members().are_stale());
    }

    #[test]
    fn a_truncated_or_changed_file_is_not_read() {
        let whole = file(&[0xa, 0xb]);
        for length in 0..whole.len() {
            assert!(RaftSnapshotFile::parse(&whole[..length]).is_none(), "{length}");
        }
        let mut changed = whole;
        *changed.last_mut().unwrap() ^= 1;
        assert!(RaftSnapshotFile::parse(&changed).is_none());
    }
}
