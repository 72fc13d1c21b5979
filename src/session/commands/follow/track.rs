//! Tracks what a watch does not show: users, the cluster version, compactions, and the members' hashes.

use std::time::{Duration, Instant};

use tokio::time::sleep;

use super::read::Members;
use super::{Host, Recorder, Task};
use crate::etcd::{AuthState, Client, EtcdError, HashKv, Metrics};
use crate::health::cluster::is_cheap_database;
use crate::units::{ClusterId, Hinted, Problem, Revision, Sha256, fix, quorate};

/// A member spends at most one part in this many on hashes.
const HASH_PAUSE_FACTOR: u32 = 100;
/// Two members are hashed, so that one with wrong data does not make a correct log fail its checks.
const HASHED_MEMBERS: usize = 2;
/// etcd's alert on failed requests fires if they go on for five minutes, and looks back five more.
const FAILING_LOGIN_PAUSE: Duration = Duration::from_secs(15 * 60);

/// Whether authentication was enabled at an auth revision.
#[derive(Clone, Copy)]
struct KnownAuth {
    revision: Option<u64>,
    is_enabled: bool,
    /// When a login showed that, if nothing else could.
    login_at: Option<Instant>,
}

impl<H: Host> Recorder<'_, H> {
    pub(super) async fn track(&self, client: &Client) -> ! {
        let mut auth = None;
        let mut compacted = Revision(0);
        loop {
            let tracked = async {
                let metrics = client.metrics().await?;
                if let Some(newer) = metrics.compacted.filter(|revision| *revision > compacted) {
                    compacted = newer;
                    self.with_queue(|queue| queue.add_compaction(newer));
                }
                setup(client, &metrics, &mut auth).await
            };
            match tracked.await {
                Ok(setup) => self.setup.set(Some(setup)),
                Err(error) => {
                    self.problem(Task::Check, error.problem());
                    let of_base = self.base.borrow().as_ref().map(|(_, base)| base.setup);
                    self.setup.set(Some(self.setup.get().or(of_base).unwrap_or_default()));
                }
            }
            sleep(self.cluster.backup.retention.heartbeat() / 2).await;
        }
    }

    /// The first ones come soon, so that a new log can be verified.
    pub(super) async fn add_checkpoints(&self, members: &Members<'_>) -> ! {
        let retention = self.cluster.backup.retention;
        let mut pause = retention.log_interval.duration() * 2;
        let mut hashed = None;
        loop {
            sleep(pause).await;
            let revision = self.with_queue(|queue| queue.position().revision);
            if revision == hashed {
                continue;
            }
            let Some(revision) = revision else { continue };
            let started = Instant::now();
            match checkpoint(members, revision).await {
                Ok(Some(hash)) => drop(self.with_queue(|queue| queue.add_checkpoint(hash))),
                Ok(None) => {}
                Err(problem) => self.problem(Task::Check, problem),
            }
            hashed = Some(revision);
            pause = (pause * 2).min(retention.merge_period()).max(started.elapsed() * HASH_PAUSE_FACTOR);
        }
    }
}

/// Returns the hash that the members other than the leader agree on, if it is cheap to ask for.
async fn checkpoint(members: &Members<'_>, revision: Revision) -> Result<Option<HashKv>, Problem> {
    let mut hashes = Vec::new();
    for (name, client) in members.clients.iter().rev() {
        if hashes.len() == HASHED_MEMBERS {
            break;
        }
        let client = client.detached(client.deadline());
        let hash = hash_if_cheap(&client, members.cluster_id, revision).await;
        client.close().await;
        // A member that is down is for `status` to report, and must not keep the others from being hashed.
        hashes.extend(hash.ok().flatten().map(|hash| (name, hash)));
    }
    match hashes[..] {
        [(one, first), (other, second)] if first.compact_revision == second.compact_revision && first != second => {
            Err(Problem::observed(format!("{other} and {one} have different data at revision {revision}")).fix(fix!(
                "run ",
                quorate!("doctor"),
                " to find the member that is wrong"
            )))
        }
        _ => Ok(hashes.first().map(|(_, hash)| *hash)),
    }
}

async fn hash_if_cheap(
    client: &Client,
    cluster_id: ClusterId,
    revision: Revision,
) -> Result<Option<HashKv>, EtcdError> {
    let status = client.status().await?;
    let size = status.db_size_in_use.unwrap_or(status.db_size);
    let is_cheap = is_cheap_database(size, status.revision, None, client.metrics().await.ok().as_ref());
    if status.cluster_id != cluster_id || status.is_learner || !is_cheap {
        return Ok(None);
    }
    if status.leader == Some(status.member_id) && client.member_list().await?.len() > 1 {
        return Ok(None);
    }
    // After this read, the member has applied the revision.
    client.linearizable_read().await?;
    client.hash_kv(revision).await.map(Some)
}

/// Digests the users' revision, whether authentication is enabled, and the cluster version.
///
/// The `AuthStatus` call is avoided, because it appends a raft entry on which etcd 3.4 panics after a downgrade.
async fn setup(client: &Client, metrics: &Metrics, known: &mut Option<KnownAuth>) -> Result<u32, EtcdError> {
    let revision = metrics.auth_revision;
    // Enabling authentication leaves the revision as it is, but disabling it does not.
    let still_holds = |known: &KnownAuth| {
        let was_costly = known.login_at.is_some_and(|at| at.elapsed() < FAILING_LOGIN_PAUSE);
        known.revision == revision && (known.is_enabled || was_costly)
    };
    let auth = match known.filter(still_holds) {
        Some(auth) => auth,
        None if client.login().is_none() && metrics.shows_no_users() => {
            KnownAuth { revision, is_enabled: false, login_at: None }
        }
        None => match client.auth_state().await? {
            AuthState::Unknown => {
                let is_enabled = client.auth_state_by_login().await? == AuthState::On;
                KnownAuth { revision, is_enabled, login_at: Some(Instant::now()) }
            }
            state => KnownAuth { revision, is_enabled: state == AuthState::On, login_at: None },
        },
    };
    *known = Some(auth);
    let minor = client.version().await?.cluster.map(|version| version.minor().to_string()).unwrap_or_default();
    let [a, b, c, d, ..] = Sha256::of(format!("{} {} {minor}", revision.unwrap_or(0), auth.is_enabled).as_bytes()).0;
    Ok(u32::from_be_bytes([a, b, c, d]))
}
