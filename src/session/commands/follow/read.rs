//! Watches one member at a time, and decides at each connection whether the cluster still has the log's history.

use std::cell::Cell;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use tokio::time::{sleep, timeout};

use super::clock::SteadyClock;
use super::receive::Receiver;
use super::{Break, End, Host, RETRY_DELAY, Recorder, ServiceEvent, Task, advised, none_serving};
use crate::backup::log::{BlockQueue, Position, TIME_TOLERANCE, TimelineId};
use crate::erased::Order as _;
use crate::etcd::{Client, EtcdError, MAX_WATCHED_BACKLOG};
use crate::facts::survey::Survey;
use crate::knowledge::Feature;
use crate::plan::preconditions::identity::Intent;
use crate::session::base::Session;
use crate::session::observation::Observer;
use crate::units::{ClusterId, Hinted, MemberName, Problem, Revision, Timestamp};

/// A member that stops waits for open watches, but refuses the next read. So this is also how long a recorder delays it.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// A member that has lost quorum sends no error on a watch. It is left after this long without a linearizable read.
pub(super) const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// Missed revisions are read by a watch at most this often without progress, and then from a snapshot.
pub(super) const WATCH_ATTEMPTS: u32 = 2;
/// After this many attempts in all, the log begins again. Each costs the member work that will not finish next time either.
const MAX_ATTEMPTS: u32 = 5;

/// The members that one observation has found.
pub(super) struct Members<'a> {
    pub cluster_id: ClusterId,
    /// The serving ones first, beginning with the leader.
    pub clients: Vec<(&'a MemberName, &'a Client)>,
    pub scratch: PathBuf,
}

/// Why a watch ended.
pub(super) enum Lost {
    Member(Problem),
    /// The observation that led to the member is outdated.
    Cluster,
    /// The member works, but the backlog has to be read in another way.
    Behind,
    Timeline(Break),
}

impl From<EtcdError> for Lost {
    fn from(error: EtcdError) -> Self {
        Self::Member(error.problem())
    }
}

impl From<std::io::Error> for Lost {
    fn from(error: std::io::Error) -> Self {
        Self::Member(error.to_string().into())
    }
}

/// Every write that was acknowledged before `asked` is at or below `revision`.
struct QuorumRead {
    revision: Revision,
    asked: Timestamp,
}

/// Returns the time for the log, or ends the timeline.
pub(super) fn time_by(clock: SteadyClock) -> Result<Timestamp, Lost> {
    clock.now().ok_or(Lost::Timeline(Break::ClockJumped))
}

async fn linearizable_read(client: &Client, clock: SteadyClock) -> Result<QuorumRead, Lost> {
    let asked = time_by(clock)?;
    let silent =
        |_| Lost::Member(format!("{}: no response to a quorum read within {READ_TIMEOUT:?}", client.label()).into());
    let revision = timeout(READ_TIMEOUT, client.linearizable_read()).await.map_err(silent)??;
    Ok(QuorumRead { revision, asked })
}

impl<H: Host> Recorder<'_, H> {
    pub(super) async fn read(&self) -> End {
        loop {
            let Some(session) = self.reopen() else { return End::SpecChanged };
            let read = match &session {
                Ok(session) => self.read_members(session).await,
                Err(problem) => Err(problem.clone()),
            };
            if session.is_ok_and(|session| self.is_for_other(&session) || self.has_observed_other_branch(&session)) {
                return End::SpecChanged;
            }
            if let Err(problem) = read {
                self.problem(Task::Watch, problem);
            }
            sleep(RETRY_DELAY).await;
        }
    }

    /// Goes from member to member over the same connections, until none of them can be watched.
    async fn read_members(&self, session: &Session) -> Result<(), Problem> {
        let observer = Observer::new(session);
        let live = observer.check().await.map_err(|error| error.problem())?;
        let identified = observer.require_identity(&live, Intent::Preserve).map_err(advised);
        if identified.is_err() || self.is_for_other(session) || self.has_observed_other_branch(session) {
            live.close().await;
            return identified;
        }
        let survey = Survey::from_inventory(&live.observation.inventory);
        let is_too_old = |version| !session.modules.knowledge.features(version).has(Feature::WatchFragments);
        let result = match (survey.serving().find(|(_, etcd)| is_too_old(&etcd.server_version)), survey.cluster_id()) {
            (Some((view, etcd)), _) => {
                Err(Problem::observed(format!("{} runs etcd {}", view.name, etcd.server_version))
                    .fix("upgrade the cluster to 3.4 or later"))
            }
            (None, None) => Err(none_serving()),
            (None, Some(cluster_id)) => {
                // The leader is the first to have each write, and the bases are taken from it.
                let mut clients: Vec<_> = live.observation.clients.iter().collect();
                clients.order_by_key(|(name, _)| {
                    (survey.member(name).and_then(|member| member.etcd()).is_none(), survey.leader() != Some(name))
                });
                let scratch = session.state.lasting_scratch_dir().unwrap_or_else(|_| std::env::temp_dir());
                self.watch_in_turn(&Members { cluster_id, clients, scratch }).await
            }
        };
        live.close().await;
        result
    }

    async fn watch_in_turn(&self, members: &Members<'_>) -> Result<(), Problem> {
        let mut turn = 0;
        let mut failures = 0;
        let count = members.clients.len();
        while let Some((name, client)) = members.clients.get(turn)
            && failures <= count
        {
            let started = Instant::now();
            let Err(lost) = self.watch(name, client, members).await;
            self.setup.set(None);
            client.close().await;
            failures = if started.elapsed() > READ_TIMEOUT * 2 { 1 } else { failures + 1 };
            match lost {
                Lost::Cluster => break,
                Lost::Behind => {}
                Lost::Timeline(reason) => self.broken.set(Some(reason)),
                Lost::Member(problem) if failures >= count => return Err(problem),
                Lost::Member(_) => turn = (turn + 1) % count,
            }
        }
        Ok(())
    }

    async fn watch(&self, member: &MemberName, client: &Client, members: &Members<'_>) -> Result<!, Lost> {
        self.wait_for_store().await;
        let clock = SteadyClock::start();
        let QuorumRead { revision, asked } = linearizable_read(client, clock).await?;
        if client.status().await?.cluster_id != members.cluster_id {
            return Err(Lost::Cluster);
        }
        let start = self.choose_timeline(members.cluster_id, revision, asked, clock)?;
        let backlog = revision.0 - start.revision.0;
        let needs_snapshot = backlog > MAX_WATCHED_BACKLOG || self.attempts.get() >= WATCH_ATTEMPTS;
        // The last recorded revision comes first, to be compared.
        let mut watch = client.watch(if needs_snapshot { Revision(revision.0 + 1) } else { start.revision }).await?;
        if backlog > 0 || needs_snapshot {
            self.attempts.set(self.attempts.get() + 1);
        }
        let is_compared = Cell::new(start.tail.is_none());
        let mut receiver = Receiver::new(self, client, start, &is_compared);
        if needs_snapshot {
            self.host.report(ServiceEvent::CatchingUp { member: member.clone(), revisions: backlog });
            // The watch must stay current meanwhile, or there would be a new backlog afterwards.
            tokio::select! {
                caught_up = receiver.catch_up(revision, &members.scratch) => caught_up?,
                never = watch.read_ahead() => match never {},
            }
            self.with_queue(|queue| queue.confirm(revision, asked));
        }
        self.host.report(ServiceEvent::Watching { member: member.clone(), revision: receiver.last() });
        // A timeout closes a client's connection, which must not end the watch.
        let other = client.detached(client.deadline());
        let lost = tokio::select! {
            lost = receiver.receive(watch) => lost,
            lost = self.confirm(client, &is_compared) => lost,
            never = self.track(&other) => Ok(never),
            never = self.add_checkpoints(members) => Ok(never),
        };
        other.close().await;
        lost
    }

    /// While the store takes nothing, the recorder relies on etcd's history.
    pub(super) async fn wait_for_store(&self) {
        while self.with_queue(|queue| queue.is_full()) == Some(true) {
            sleep(POLL_INTERVAL / 10).await;
        }
    }

    /// `until` is by `clock`, which a new timeline keeps.
    fn choose_timeline(
        &self,
        cluster_id: ClusterId,
        revision: Revision,
        until: Timestamp,
        clock: SteadyClock,
    ) -> Result<Position, Lost> {
        let reason = match (self.with_queue(|queue| queue.position()), self.broken.get()) {
            (None, _) if self.newest_timeline.is_some_and(|newest| newest.cluster_id != cluster_id) => Break::Rewound,
            (None, _) => Break::NoLog,
            (Some(known), _) if known.timeline.cluster_id != cluster_id || known.revision > revision => Break::Rewound,
            (Some(_), Some(reason)) => reason,
            (Some(_), None) if self.attempts.get() >= MAX_ATTEMPTS => Break::Backlog,
            (Some(_), None) if self.clock.get().now().is_none() => Break::ClockJumped,
            // The previous recorder's clock was ahead of this one.
            (Some(known), None) if known.until.since(until) > TIME_TOLERANCE => Break::ClockJumped,
            (Some(known), None) => return Ok(known),
        };
        let number = self.timeline().or(self.newest_timeline).map_or(1, |timeline| timeline.number.saturating_add(1));
        let timeline =
            TimelineId { number, cluster_id, nonce: getrandom::u32().unwrap_or_else(|_| std::process::id()) };
        let position = Position { timeline, revision, until, tail: None };
        if self.with_queue(|queue| queue.switch(position)).transpose()?.is_none() {
            let recipients = self.cluster.backup.encrypt_to.clone();
            self.queue.replace(Some(BlockQueue::new(position, recipients, self.signing_key.clone())));
        }
        self.clock.set(clock);
        self.broken.set(None);
        self.attempts.set(0);
        self.host.report(ServiceEvent::NewTimeline { revision, reason });
        Ok(position)
    }

    /// Learns up to which time the log is complete, once the member is known to have its history.
    async fn confirm(&self, client: &Client, is_compared: &Cell<bool>) -> Result<!, Lost> {
        let started = Instant::now();
        loop {
            let QuorumRead { revision, asked } = linearizable_read(client, self.clock.get()).await?;
            if is_compared.get() || started.elapsed() > READ_TIMEOUT {
                self.with_queue(|queue| queue.confirm(revision, asked));
            }
            sleep(POLL_INTERVAL).await;
        }
    }
}
