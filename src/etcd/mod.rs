//! A client for etcd members (v3 over gRPC, v2 over HTTP), and the snapshot file format.
//!
//! The input is an [`Endpoint`]: a way to open a byte stream to one member's client port, and TLS material. The outputs
//! are typed responses, or an [`EtcdError`] that names the endpoint, the request and what was received. Facts about
//! versions are passed in as arguments. This module never trusts a response (every body, list and wait has a limit),
//! never retries (except once, if a member requires a login), never contacts another endpoint, and knows nothing about
//! hosts or plans.

mod accounts;
mod admin;
mod backlog;
mod bolt;
mod bolt_patch;
mod bolt_writer;
mod client;
mod compare;
mod denied;
mod digest;
mod edit;
mod error;
mod first_keys;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) mod fuzzing;
mod grpc;
mod handshake;
mod history;
mod holdings;
mod http;
mod key_hash;
mod key_ranges;
mod key_usage;
mod keys;

mod lifetimes;
mod login;
mod maintenance;
mod members;
mod metrics;
mod pages;
mod pb;
mod progress;
mod replicas;
mod responses;
mod rpc;
pub mod snapshot;
mod snapshot_db;
mod sparse;
mod spill;
mod stored_cluster;
mod stream;
mod tail;
mod tls;
mod types;
mod v2;
mod v2_members;
mod v2tree;
mod v3;
mod verify;
mod watch;

#[cfg(test)]
pub(crate) mod testing;
#[cfg(test)]
mod tests;

#[cfg(test)]
pub use error::Denial;

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
#[cfg(any(test, feature = "sim"))]
pub use v2tree::V2Node;

pub(crate) use accounts::{Accounts, AuthRequest};
pub(crate) use admin::EtcdAdmin;
pub(crate) use backlog::Backlog;
pub(crate) use bolt::{BoltError, Direction};
pub(crate) use bolt_patch::DatabasePatch;
pub use client::Client;
pub(crate) use compare::{Comparison, KeyMismatch, PageMismatch, compare_copy, compare_members};
pub(crate) use edit::{DatabaseEdit, DatabaseEditor};
pub(crate) use error::quote_untrusted;
pub use error::{EtcdError, NOT_FOR_LEARNERS};
pub(crate) use handshake::{Handshake, accepts, handshake};
pub(crate) use history::History;
#[cfg(test)]
pub(crate) use history::empty_database;
pub(crate) use holdings::Holdings;
pub(crate) use key_hash::KeysHash;
pub(crate) use key_usage::{KeyUsage, Usage};
pub(crate) use keys::{ConditionalPut, PutOutcome};
pub(crate) use stored_cluster::StoredCluster;
pub(crate) use tail::{DatabaseTail, PartialDatabase};

pub use login::Login;
pub(crate) use members::MemberRequest;
pub(crate) use metrics::Metrics;
pub(crate) use pb::KeyValue as Record;
pub(crate) use replicas::{ReplicaProgress, SnapshotSpace, hash_replicas, read_replicas};
pub(crate) use snapshot_db::is_from_patroni;
pub(crate) use snapshot_db::{KeyScan, SnapshotDb};
pub(crate) use sparse::PageRange;
pub use types::{Alarm, HashKv, ListedMember};
pub use v2tree::{V2Key, V2Tree};
pub(crate) use watch::{KeyChange, MAX_REVISION_SIZE, MAX_WATCHED_BACKLOG, Transaction, Watch, WatchEnd, Watched};

use crate::units::{Bytes, ClusterId, MemberId, RaftIndex, RaftTerm, Revision, Sha256};

/// Opens a byte stream to a member's client port, through a host's connection or directly. A TCP stream must have
/// Nagle's algorithm disabled. Otherwise each gRPC call waits 40 ms for a delayed acknowledgment (observed on
/// loopback).
pub type Dialer = Arc<
    dyn Fn() -> Pin<Box<dyn Future<Output = std::io::Result<Box<dyn crate::host::ByteStream>>> + Send>> + Send + Sync,
>;

/// TLS material as PEM text. It is kept in memory only.
#[derive(Clone, Default)]
pub struct TlsAccess {
    pub ca_pem: Option<String>,
    pub cert_pem: Option<String>,
    pub key_pem: Option<String>,
    /// The certificate that the member presents, as read from its host.
    pub shown_pem: Option<String>,
    /// The name or address that the server's certificate must be valid for: the host of the client URL.
    pub server_name: String,
    /// The clock by which the server's certificate must be valid.
    pub clock: crate::clock::HostClock,
}

impl TlsAccess {
    /// Adds CAs to those that the member's certificate is verified with.
    pub(crate) fn also_trust(&mut self, pem: &str) {
        let present = self.ca_pem.as_deref().or(self.shown_pem.as_deref()).unwrap_or_default();
        self.ca_pem = Some(format!("{present}\n{pem}"));
    }
}

/// A port on which a member serves `/version`, `/health` and the v2 API.
#[derive(Clone)]
pub struct HttpPort {
    pub label: String,
    pub dial: Dialer,
    pub tls: Option<TlsAccess>,
}

/// One member's client endpoint.
#[derive(Clone)]
pub struct Endpoint {
    /// For messages: `m1 (https://10.0.0.11:2379)`.
    pub label: String,
    pub dial: Dialer,
    pub tls: Option<TlsAccess>,
    /// The ports on which the member may serve HTTP, most likely first. Since 3.4.25 and 3.5.8,
    /// `listen-client-http-urls` moves HTTP off the gRPC port. Empty if both are at `dial`.
    pub http: Vec<HttpPort>,
    /// The user to log in as, if authentication is enabled.
    pub login: Option<Login>,
    /// The timeout of each request, from dialing to the end of the response. If a login is needed, the login and the
    /// retry have the same timeout. For a streamed response (snapshot, v2 tree), it limits the wait for the headers and
    /// is the window in which the stream must make progress.
    pub deadline: Duration,
}

impl Endpoint {
    /// The endpoint of a member that does not exist yet.
    pub(crate) fn closed(label: String) -> Self {
        let dial: Dialer = Arc::new(|| Box::pin(async { Err(std::io::ErrorKind::ConnectionRefused.into()) }));
        Self { label, dial, tls: None, http: Vec::new(), login: None, deadline: Duration::from_secs(1) }
    }

    /// Changes the TLS material of every port that has any.
    pub(crate) fn with_tls(mut self, change: &dyn Fn(&mut TlsAccess)) -> Self {
        self.http.iter_mut().filter_map(|port| port.tls.as_mut()).chain(&mut self.tls).for_each(change);
        self
    }
}

/// A summary of the v2 store's contents.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct V2Content {
    pub keys: u64,
    /// The size of all keys and directories as JSON, which approximates their size in a raft snapshot.
    pub size: crate::units::Bytes,
    /// `user root`, `role guest`, `directory /empty`.
    pub others: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VersionAnswer {
    pub server: crate::units::Version,
    pub cluster: Option<crate::units::Version>,
    pub storage: Option<crate::units::Version>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Health {
    Healthy,
    Unhealthy { said: String },
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StatusAnswer {
    pub member_id: MemberId,
    pub cluster_id: ClusterId,
    pub revision: Revision,
    pub version: String,
    pub db_size: Bytes,
    pub db_size_in_use: Option<Bytes>,
    pub leader: Option<MemberId>,
    pub raft_index: RaftIndex,
    pub raft_term: RaftTerm,
    pub raft_applied_index: Option<RaftIndex>,
    pub errors: Vec<String>,
    pub is_learner: bool,
    /// The target minor version, if a downgrade is enabled (3.6+).
    pub downgrade_to: Option<crate::units::Minor>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct V2Status {
    pub member_id: MemberId,
    pub cluster_id: ClusterId,
    pub leader: Option<MemberId>,
    pub raft_index: RaftIndex,
    pub raft_term: RaftTerm,
}

/// A summary of a key space: the number of keys, and one digest of all of them.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct KeyDigest {
    pub revision: Option<Revision>,
    pub keys: u64,
    pub digest: Sha256,
}

/// The consistency level of a read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Consistency {
    /// Needs a quorum, and sees every acknowledged write.
    Linearizable,
    /// Served by the member alone, without a quorum. It may be stale.
    Serializable,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AuthState {
    On,
    Off,
    /// The client may be authenticated by its certificate, and no response reveals the state.
    Unknown,
}
