//! Tells a silent member from a slow or lost link, by echoes that take the same way as the probe's requests but need no etcd.

use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::Shared;
use crate::etcd::{Client, EtcdError};
use crate::execute::interfaces::availability::RequestOutcome;
use crate::execute::live::locks::Locks;
use crate::host::Host;
use crate::units::MemberName;

/// An echo is sent once nothing has come over the link for this long.
const ECHO_AFTER: Duration = Duration::from_millis(250);

/// Beyond two round trips, a link may be silent for this long and still count as working.
pub(super) const MAX_GAP: Duration = Duration::from_millis(750);

/// What answers an echo.
pub(super) enum EchoSource {
    /// The member's host is the controller.
    Nothing,
    /// The process that holds the host's lock, or the API server that has the Lease.
    Lock(Locks, Host),
    /// etcd, which reports its version without a quorum.
    Version(Client),
}

impl EchoSource {
    async fn echo(&self) -> bool {
        match self {
            Self::Nothing => true,
            Self::Lock(locks, host) => match locks.pulse_of(host).await {
                Some(pulse) => pulse.echo().await.is_ok(),
                // The run holds this host's lock under another of its names.
                None => true,
            },
            Self::Version(client) => !matches!(client.version().await, Err(EtcdError::Deadline { .. })),
        }
    }
}

/// The link to one member.
pub(super) struct ProbedLink {
    shared: Arc<Shared>,
    name: MemberName,
    source: EchoSource,
    state: Mutex<LinkHistory>,
}

struct LinkHistory {
    /// When something last came over the link.
    heard_at: Instant,
    /// The shortest round trip so far.
    latency: Option<Duration>,
    /// When the latest gap ended, until a later request has ended too. Before that, the probe is still reconnecting.
    gap_ended_at: Option<Instant>,
}

impl LinkHistory {
    fn max_gap(&self) -> Duration {
        MAX_GAP + self.latency.unwrap_or_default() * 2
    }

    /// Notes that a response has come, after this round trip.
    fn hear(&mut self, took: Duration) {
        self.latency = Some(self.latency.map_or(took, |latency| latency.min(took)));
        if self.heard_at.elapsed() > self.max_gap() {
            self.gap_ended_at = Some(Instant::now());
        }
        self.heard_at = Instant::now();
    }
}

impl ProbedLink {
    pub fn new(shared: Arc<Shared>, name: MemberName, source: EchoSource) -> Self {
        let state = Mutex::new(LinkHistory { heard_at: Instant::now(), latency: None, gap_ended_at: None });
        Self { shared, name, source, state }
    }

    pub fn latency(&self) -> Duration {
        self.state.lock().latency.unwrap_or_default()
    }

    /// Sends echoes whenever the member is silent.
    pub async fn watch(self: Arc<Self>) {
        while self.shared.denied.borrow().is_none() {
            let silent_for = self.state.lock().heard_at.elapsed();
            if silent_for < ECHO_AFTER {
                tokio::time::sleep(ECHO_AFTER - silent_for).await;
            } else if !self.echo().await {
                tokio::time::sleep(ECHO_AFTER).await;
            }
        }
    }

    /// Records a request that has just ended. A failure counts only if the link has worked all along.
    pub async fn record(&self, outcome: RequestOutcome, started: Instant) {
        let took = started.elapsed();
        if outcome == RequestOutcome::Answered {
            self.state.lock().hear(took);
        } else if !self.echo().await || self.state.lock().gap_ended_at.is_some_and(|at| at > started) {
            return;
        }
        let mut state = self.state.lock();
        state.gap_ended_at = None;
        self.shared.update(|record, now| record.record_over_link(&self.name, (outcome, took), now, state.max_gap()));
    }

    async fn echo(&self) -> bool {
        let sent = Instant::now();
        if !self.source.echo().await {
            return false;
        }
        let mut state = self.state.lock();
        state.hear(sent.elapsed());
        if state.gap_ended_at.is_none() {
            self.shared.update(|record, now| record.confirm_link(&self.name, now, state.max_gap()));
        }
        true
    }
}
