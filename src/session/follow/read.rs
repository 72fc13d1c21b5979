//! Watches one member at a time, and decides at each connection whether the cluster still has the log's history.

use std::cell::Cell;
use std::convert::Infallible;
use std::time::{Duration, Instant};

use tokio::time::{sleep, timeout};

use super::{Break, End, Follower, Host, RETRY_DELAY, ServiceEvent, Task};
use crate::backup::log::{Position, Recorder, TimelineId, tail_digest};
use crate::etcd::{AuthState, Client, EtcdError, Watch, Watched};
use crate::knowledge::Feature;
use crate::observe::Purpose;
use crate::plan::survey::Survey;
use crate::session::observe::Scope;
use crate::session::prelude::*;
use crate::session::restore_keys::live_leases;
use crate::units::{Advised, ClusterId, Revision, Sha256, Timestamp};

/// A member that stops waits for open watches, but refuses the next read. So this is also how long a follower delays it.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// A member that has lost quorum sends no error on a watch. It is left after this long without a linearizable read.
const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// A watch that is behind and delivers nothing for this long is begun again.
const STALL_TIMEOUT: Duration = Duration::from_secs(30);
/// A hash reads the whole database, so a member spends at most one part in this many on it.
const HASH_PAUSE_FACTOR: u32 = 100;

/// Why a watch ended.
enum Lost {
    Member(Advised),
    /// The observation that led to the member is outdated.
    Cluster,
    Timeline(Break),
}

impl From<EtcdError> for Lost {
    fn from(error: EtcdError) -> Self {
        Self::Member(error.advised())
    }
}

impl From<std::io::Error> for Lost {
    fn from(error: std::io::Error) -> Self {
        Self::Member(error.to_string().into())
    }
}

async fn linearizable_read(client: &Client) -> Result<(Revision, Timestamp), Lost> {
    let asked = Timestamp::now();
    let silent =
        |_| Lost::Member(format!("{}: no response to a quorum read within {READ_TIMEOUT:?}", client.label()).into());
    Ok((timeout(READ_TIMEOUT, client.linearizable_read()).await.map_err(silent)??, asked))
}

impl<H: Host> Follower<'_, H> {
    pub(super) async fn read(&self) -> End {
        loop {
            let Some(session) = self.reopen() else { return End::SpecChanged };
            if let Err(problem) = async { self.read_members(&session?).await }.await {
                self.problem(Task::Watch, problem);
            }
            sleep(RETRY_DELAY).await;
        }
    }

    /// Goes from member to member over the same connections, until none of them can be watched.
    async fn read_members(&self, session: &Session) -> Result<(), Advised> {
        let live = session.observe_in(Purpose::Check, Scope::Present, Toggle::Off).await.map_err(|it| it.advised())?;
        let survey = Survey::from_inventory(&live.observation.inventory);
        let is_too_old = |version| !session.modules.knowledge.features(version).has(Feature::WatchFragments);
        let mut result =
            match (survey.serving().find(|(_, etcd)| is_too_old(&etcd.server_version)), survey.cluster_id()) {
                (Some((view, etcd)), _) => Err(Advised::new(
                    format!("{} runs etcd {}", view.name, etcd.server_version),
                    "upgrade the cluster to 3.4 or later",
                )),
                (None, None) => {
                    Err(Advised::new("no member of the cluster is serving", "run `quorate status` to see why"))
                }
                (None, Some(cluster_id)) => Ok(cluster_id),
            };
        // The leader is the first to have each write.
        let mut members: Vec<_> = live.observation.clients.iter().collect();
        members.sort_by_key(|(name, _)| {
            (survey.member(name).and_then(|it| it.etcd()).is_none(), survey.leader() != Some(name))
        });
        let (mut turn, mut failures) = (0, 0);
        while let (&Ok(cluster_id), Some((name, client))) = (&result, members.get(turn)) {
            let started = Instant::now();
            let Err(lost) = self.watch((name, client), cluster_id).await;
            self.setup.set(None);
            client.close().await;
            failures = if started.elapsed() > READ_TIMEOUT * 2 { 1 } else { failures + 1 };
            match lost {
                Lost::Cluster => break,
                Lost::Timeline(reason) => self.broken.set(Some(reason)),
                Lost::Member(problem) if failures >= members.len() => result = Err(problem),
                Lost::Member(_) => turn = (turn + 1) % members.len(),
            }
            if failures > members.len() {
                break;
            }
        }
        live.close().await;
        result.map(drop)
    }

    async fn watch(&self, (member, client): (&MemberName, &Client), cluster_id: ClusterId) -> Result<Infallible, Lost> {
        let (revision, asked) = linearizable_read(client).await?;
        if client.status().await?.cluster_id != cluster_id {
            return Err(Lost::Cluster);
        }
        let start = self.choose_timeline(cluster_id, (revision, asked))?;
        // The last recorded revision comes first, to be compared.
        let watch = client.watch(start.revision).await?;
        self.host.report(ServiceEvent::Watching { member: member.clone(), revision: start.revision });
        let is_compared = Cell::new(start.tail.is_none());
        // A timeout closes a client's connection, which must not end the watch.
        let other = client.detached(client.deadline());
        let lost = tokio::select! {
            lost = self.receive((client, watch), start, &is_compared) => lost,
            lost = self.confirm(client, &is_compared) => lost,
            never = self.track_setup(&other) => Ok(never),
            never = self.add_checkpoints(&other) => Ok(never),
        };
        other.close().await;
        lost
    }

    fn choose_timeline(
        &self,
        cluster_id: ClusterId,
        (revision, until): (Revision, Timestamp),
    ) -> Result<Position, Lost> {
        let reason = match (self.with_recorder(|recorder| recorder.position()), self.broken.get()) {
            (None, _) => Break::NoLog,
            (Some(known), _) if known.timeline.cluster_id != cluster_id || known.revision > revision => Break::Rewound,
            (Some(_), Some(reason)) => reason,
            (Some(known), None) => return Ok(known),
        };
        let number = self.timeline().or(self.newest_timeline).map_or(1, |timeline| timeline.number.saturating_add(1));
        let timeline =
            TimelineId { number, cluster_id, nonce: getrandom::u32().unwrap_or_else(|_| std::process::id()) };
        let position = Position { timeline, revision, until, tail: None };
        if self.with_recorder(|recorder| recorder.switch(position)).transpose()?.is_none() {
            self.recorder.replace(Some(Recorder::new(position, self.cluster.backup.encrypt_to.clone())));
        }
        self.broken.set(None);
        self.host.report(ServiceEvent::NewTimeline { revision, reason });
        Ok(position)
    }

    async fn receive(
        &self,
        (client, mut watch): (&Client, Watch),
        start: Position,
        is_compared: &Cell<bool>,
    ) -> Result<Infallible, Lost> {
        let mut last = start.revision.0;
        loop {
            while self.with_recorder(|recorder| recorder.is_full()) == Some(true) {
                sleep(POLL_INTERVAL).await;
            }
            let is_behind = || self.with_recorder(|recorder| recorder.is_behind()) == Some(true);
            let was_behind = is_behind();
            let mut transactions = match timeout(STALL_TIMEOUT, watch.next()).await {
                Err(_) if was_behind && is_behind() => {
                    return Err(Lost::Member(format!("{}: the watch has stalled", client.label()).into()));
                }
                Err(_) => continue,
                Ok(watched) => match watched? {
                    Watched::Compacted(_) => return Err(Lost::Timeline(Break::Compacted)),
                    Watched::Revisions(transactions) => transactions,
                },
            };
            // It is missing only if etcd has compacted exactly that revision.
            if let Some(first) = transactions.first().filter(|it| it.revision == last && last == start.revision.0) {
                if start.tail.is_some_and(|tail| tail != tail_digest(first)) {
                    return Err(Lost::Timeline(Break::Rewound));
                }
                self.with_recorder(|recorder| recorder.set_tail(tail_digest(first)));
            }
            is_compared.set(true);
            transactions.retain(|transaction| transaction.revision > last);
            if !transactions.iter().map(|it| it.revision).eq((last + 1..).take(transactions.len())) {
                // A new watch usually has it.
                return Err(if last == start.revision.0 { Lost::Timeline(Break::Skipped) } else { Lost::Cluster });
            }
            last += transactions.len() as u64;
            let ttls = live_leases(client, transactions.iter().flat_map(|it| &it.changes).map(|it| &it.record)).await?;
            if self.with_recorder(|recorder| recorder.add(transactions, ttls)).transpose()? == Some(true) {
                self.sealed.notify_one();
            }
            // A watch that is catching up is always ready.
            tokio::task::yield_now().await;
        }
    }

    /// Learns up to which time the log is complete, once the member is known to have its history.
    async fn confirm(&self, client: &Client, is_compared: &Cell<bool>) -> Result<Infallible, Lost> {
        let started = Instant::now();
        loop {
            let (revision, asked) = linearizable_read(client).await?;
            if is_compared.get() || started.elapsed() > READ_TIMEOUT {
                self.with_recorder(|recorder| recorder.confirm(revision, asked));
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn track_setup(&self, client: &Client) -> Infallible {
        let mut auth = None;
        loop {
            match setup(client, &mut auth).await {
                Ok(setup) => self.setup.set(Some(setup)),
                Err(error) => {
                    self.problem(Task::Check, error.advised());
                    let of_base = self.base.borrow().as_ref().map(|(_, base)| base.setup);
                    self.setup.set(Some(self.setup.get().or(of_base).unwrap_or_default()));
                }
            }
            sleep(self.cluster.backup.retention.heartbeat() / 2).await;
        }
    }

    /// The first ones come soon, so that a new log can be verified.
    async fn add_checkpoints(&self, client: &Client) -> Infallible {
        let retention = self.cluster.backup.retention;
        let (mut pause, mut hashed) = (retention.log_interval.duration() * 2, None);
        loop {
            sleep(pause).await;
            let revision = self.with_recorder(|recorder| recorder.position().revision);
            let Some(revision) = revision.filter(|_| revision != hashed) else { continue };
            let started = Instant::now();
            match client.hash_kv(revision).await {
                Ok(hash) => drop(self.with_recorder(|recorder| recorder.add_checkpoint(hash))),
                Err(EtcdError::Compacted { .. }) => {}
                Err(error) => self.problem(Task::Check, error.advised()),
            }
            (hashed, pause) =
                (Some(revision), (pause * 2).min(retention.merge_period()).max(started.elapsed() * HASH_PAUSE_FACTOR));
        }
    }
}

/// Digests what a watch does not show. `auth` remembers the auth revision, and whether authentication was enabled at it.
///
/// The `AuthStatus` call is avoided, because it appends a raft entry on which etcd 3.4 panics after a downgrade.
async fn setup(client: &Client, auth: &mut Option<(Option<u64>, AuthState)>) -> Result<u32, EtcdError> {
    let revision = client.metrics().await?.auth_revision;
    // Enabling authentication leaves the revision as it is, but disabling it does not. A failed login is logged.
    if *auth != Some((revision, AuthState::On)) {
        *auth = Some(match client.auth_state().await? {
            AuthState::Unknown => (revision, client.auth_state_by_login().await?),
            known => (revision, known),
        });
    }
    let is_enabled = *auth == Some((revision, AuthState::On));
    let minor = client.version().await?.cluster.map(|version| version.minor().to_string()).unwrap_or_default();
    let [a, b, c, d, ..] = Sha256::of(format!("{} {is_enabled} {minor}", revision.unwrap_or(0)).as_bytes()).0;
    Ok(u32::from_be_bytes([a, b, c, d]))
}
