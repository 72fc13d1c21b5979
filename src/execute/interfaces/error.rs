//! Errors that occur while a plan is executed.

use std::time::Duration;

use crate::backup::BackupError;
use crate::etcd::EtcdError;
use crate::journal::EffectResult;
use crate::runtime::RuntimeError;
use crate::state::StateError;
use crate::units::{Fix, Hinted, MemberName, Minor, Version};

#[derive(Debug, thiserror::Error)]
pub enum ExecuteError {
    #[error("cannot observe the host of {member}: {why}")]
    HostUnobserved { member: MemberName, why: String },
    #[error("{member} of cluster {cluster} cannot stop now: {why}")]
    CannotStop { cluster: crate::units::ClusterName, member: MemberName, why: String },
    #[error(transparent)]
    Runtime(#[from] RuntimeError),
    #[error(transparent)]
    Etcd(#[from] EtcdError),
    #[error(transparent)]
    State(#[from] StateError),
    #[error(transparent)]
    Backup(#[from] BackupError),
    #[error("the plan has no cluster ID, so a backup could be of another cluster")]
    NoCluster,
    #[error("the plan refers to {member}, which the spec does not declare")]
    UnknownMember { member: MemberName },
    #[error("release {version} for {arch} was not fetched for this plan")]
    NoRelease { version: Version, arch: String },
    #[error("{member}: its host was unreachable when the plan was made")]
    NotSeen { member: MemberName },
    #[error("the plan restores {wanted}, but {} was opened", .opened.as_deref().unwrap_or("no backup"))]
    NoBackup { wanted: String, opened: Option<String> },
    #[error("the step needs the members' hosts, and this run reaches only etcd's API")]
    NoHosts,
    #[error("the step names no member to act on")]
    NoMembers,
    #[error("the values of the keys were not read for this run")]
    NoKeyValues,
    #[error("{member} cannot be started in isolation on its host, which a trial start needs")]
    NotIsolated { member: MemberName },
    #[error("{member}: its old binary is neither at its path nor still running, so it could not be rolled back")]
    OldBinaryGone { member: MemberName },
    #[error(
        "{member}: cannot roll back to {from} because the cluster version is now {minor} and the old binary would \
         exit, so the new binary was restarted"
    )]
    NoWayBack { member: MemberName, minor: Minor, from: Version },
    #[error(
        "{member}: cannot confirm that the cluster version still matches {from}, because no leader responds and all \
         other members may run the new minor version; the old binary might exit, so the new binary was restarted"
    )]
    WayBackNotKnown { member: MemberName, from: Version },
    #[error("{member}: not stopped, because no leader was observed for {waited:?} and it may be the leader itself")]
    LeaderNotSeen { member: MemberName, waited: Duration },
    #[error("{member} is the leader, and no other member is healthy and caught up enough to take over")]
    NoHeir { member: MemberName },
    #[error("{member} is still the leader {waited:?} after the leadership transfer was requested")]
    StillLeads { member: MemberName, waited: Duration },
    #[error("{member} has given up its leadership, but the members agree on no leader {waited:?} later")]
    NoAgreedLeader { member: MemberName, waited: Duration },
    #[error("the CAs in the `certificates` block have changed since the plan was made")]
    CaChanged,
    #[error("{member}: {path}: {problem}")]
    Certificate { member: MemberName, path: String, problem: String },
    #[error(
        "user {user:?} was created without a password, and cannot be created again while quorate or etcd depends on it; \
         remove its password from the spec"
    )]
    NoPassword { user: String },
    #[error("the host of {from} cannot connect to {member} at {url} as a peer: {problem}")]
    PeerUnreachable { member: MemberName, from: MemberName, url: String, problem: String },
    #[error("cannot read today's leases and users, which the older data should get: {why}")]
    HoldingsUnread { why: String },
    #[error("cannot read {what} of {member} in {path}")]
    DataUnread { member: MemberName, what: &'static str, path: String },
    #[error("the older data has not been staged by this run")]
    NoDraft,
    #[error("this kind of plan is not allowed to stop all members at once")]
    MayNotStopAll,
    #[error("cannot write the marker file next to the data directories: {reason}")]
    Note { reason: String },
    #[error("{member}: the plan does not specify how to re-add it")]
    NoReadding { member: MemberName },
    #[error("{member} was not removed from the member list: {reasons}, after {waited:.0?}")]
    OthersUnwell { member: MemberName, reasons: String, waited: Duration },
    #[error(
        "{member}: cannot roll back because no other member runs {minor}; removing {member} would raise the cluster \
         version and {minor} could no longer join, so the new binary was restarted"
    )]
    NotHeldBack { member: MemberName, minor: Minor },
    #[error("{member} has left the cluster and is being re-added, so its old data can no longer be used")]
    HasLeft { member: MemberName },
    #[error(
        "{member}: process {pid} is still running {waited:?} after SIGTERM; quorate does not kill it because that \
         could lose data{}",
        if *suspended { format!(". The process is suspended and handles no signals until you run `kill -CONT {pid}` on its host") } else { String::new() }
    )]
    WouldNotStop { member: MemberName, pid: u32, waited: Duration, suspended: bool },
    #[error("the change of {member} is not in every member list after {waited:?}: {obstacle}")]
    ListUnchanged { member: MemberName, waited: Duration, obstacle: String },
}

impl Hinted for ExecuteError {
    fn fixes(&self) -> Vec<Fix> {
        match self {
            Self::Runtime(error) => error.fixes(),
            Self::Etcd(error) => error.fixes(),
            Self::State(error) => error.fixes(),
            Self::Backup(error) => error.fixes(),
            Self::HoldingsUnread { .. } => vec![Fix::from(
                "to go ahead with those of the older data, add -restore-leases and -restore-users. A former holder may then \
                 get its lock back, and deleted users work again",
            )],
            _ => Vec::new(),
        }
    }
}

/// The result of an effect. An error becomes a failed result in the journal.
pub(crate) type Performed = Result<EffectResult, ExecuteError>;
