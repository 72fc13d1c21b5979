//! A run's host locks, which are checked before each effect.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::sync::Mutex;

use crate::erased::join_all;
use crate::execute::interfaces::environment::LinkState;
use crate::host::{Host, HostLock, LockError, LockPulse, Relocked};

/// A host that takes longer to answer a heartbeat may have been out of reach.
const MAX_STEADY_DELAY: Duration = Duration::from_secs(5);

/// Two heartbeats are missing after this long.
const MIN_SILENCE: Duration = Duration::from_secs(12);

/// One lock for each host and path. All are released when the last clone is dropped.
#[derive(Debug, Clone, Default)]
pub struct Locks {
    all: Arc<Vec<Mutex<HostLock>>>,
    /// An attempt to take them again has failed for good.
    are_forfeited: Arc<AtomicBool>,
}

impl Locks {
    pub fn new(locks: Vec<HostLock>) -> Self {
        Self { all: Arc::new(locks.into_iter().map(Mutex::new).collect()), are_forfeited: Arc::default() }
    }

    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    /// Releases the locks on the other hosts. It must be called before the locks are shared.
    pub(crate) fn keep_hosts(&mut self, is_kept: impl Fn(&str) -> bool) {
        if let Some(locks) = Arc::get_mut(&mut self.all) {
            locks.retain_mut(|lock| is_kept(lock.get_mut().host()));
        }
    }

    /// Takes the locks of a rebooted host again. The locks on the other hosts have kept other runs away meanwhile.
    pub(crate) async fn take_again(&self, host: &Host) -> Result<(), LockError> {
        for lock in self.all.iter() {
            let mut lock = lock.lock().await;
            if lock.host() == host.label()
                && let Some(request) = lock.request()
            {
                *lock = host.lock(request).await?;
            }
        }
        Ok(())
    }

    /// Checks that all locks are held. The error says which one was lost, and why.
    pub async fn check(&self) -> Result<(), String> {
        let checks = self.all.iter().map(async |lock| {
            let lock = lock.lock().await;
            lock.check().await.map_err(|why| describe_loss(&lock, &why))
        });
        join_all(checks).await.into_iter().collect()
    }

    pub(super) async fn are_steady(&self) -> bool {
        let echoes = self.all.iter().map(async |lock| {
            let pulse = lock.lock().await.pulse();
            matches!(tokio::time::timeout(MAX_STEADY_DELAY, pulse.echo()).await, Ok(Ok(())))
        });
        !join_all(echoes).await.contains(&false)
    }

    /// Returns whether no host has answered a heartbeat lately.
    pub(crate) fn are_silent(&self) -> bool {
        let is_silent = |lock: &Mutex<HostLock>| {
            lock.try_lock().is_ok_and(|lock| lock.pulse().age().is_none_or(|age| age > MIN_SILENCE))
        };
        !self.is_empty() && self.all.iter().all(is_silent)
    }

    /// Returns whether the run can no longer act on its hosts, nor trust what it sees there.
    pub(crate) fn are_lost(&self) -> bool {
        self.are_forfeited.load(Ordering::Relaxed) || self.are_silent()
    }

    /// Returns whether another run has taken a lock, or may have taken all. Holding any one keeps other runs away.
    pub(super) fn have_lapsed(&self) -> bool {
        let is = |lock: &Mutex<HostLock>, test: fn(&HostLock) -> bool| lock.try_lock().is_ok_and(|lock| test(&lock));
        self.all.iter().any(|lock| is(lock, HostLock::is_taken))
            || (!self.is_empty() && self.all.iter().all(|lock| is(lock, HostLock::has_lapsed)))
    }

    /// Takes expired locks again. Fails with the reason if another run may have held them meanwhile.
    pub(crate) async fn require_not_overtaken(&self) -> Result<(), String> {
        if self.check().await.is_ok() {
            return Ok(());
        }
        match self.restore().await {
            LinkState::AllLocksLost(why) | LinkState::LockTaken(why) => Err(why),
            LinkState::Up | LinkState::Down(_) | LinkState::Partial(_) | LinkState::LockLost(_) => Ok(()),
        }
    }

    /// Returns the heartbeats that use the same link as a host. A Lease stands for all pods.
    pub(super) async fn pulse_of(&self, host: &Host) -> Option<LockPulse> {
        for lock in self.all.iter() {
            // Taking a lock again can hold it for long, so only the one that may be this host's is awaited.
            let is_other = lock.try_lock().is_ok_and(|lock| lock.request().is_some() && lock.host() != host.label());
            if is_other {
                continue;
            }
            let lock = lock.lock().await;
            if lock.request().is_none() || lock.host() == host.label() {
                return Some(lock.pulse());
            }
        }
        None
    }

    /// Returns whether an earlier run had left a restart timer on the host when it was locked.
    pub(crate) async fn found_timer_on(&self, host: &Host) -> bool {
        for lock in self.all.iter() {
            let lock = lock.lock().await;
            if lock.host() == host.label() && lock.found_timer() {
                return true;
            }
        }
        false
    }

    pub(super) async fn restore(&self) -> LinkState {
        let attempts = self.all.iter().map(async |lock| {
            let mut lock = lock.lock().await;
            match lock.restore().await {
                Relocked::Held => LinkState::Up,
                Relocked::Unreachable(why) => LinkState::Down(format!("{}: {why}", lock.host())),
                Relocked::Lost(why) => LinkState::LockLost(describe_loss(&lock, &why)),
                Relocked::Taken(why) => LinkState::LockTaken(describe_loss(&lock, &why)),
            }
        });
        let state = combined(join_all(attempts).await);
        if matches!(state, LinkState::AllLocksLost(_) | LinkState::LockTaken(_)) {
            self.are_forfeited.store(true, Ordering::Relaxed);
        }
        state
    }

    /// Releases the locks and waits for the hosts to confirm. If another clone still exists, they are released when it
    /// is dropped.
    pub async fn release(self) {
        let Ok(locks) = Arc::try_unwrap(self.all) else { return };
        join_all(locks.into_iter().map(|lock| lock.into_inner().release())).await;
    }
}

fn describe_loss(lock: &HostLock, why: &str) -> String {
    format!("lost the lock on {} ({}): {why}", lock.host(), lock.path())
}

/// Returns the state of the whole link from that of each host.
fn combined(hosts: Vec<LinkState>) -> LinkState {
    let any_responds = hosts.iter().any(|state| !matches!(state, LinkState::Down(_)));
    let any_is_held = hosts.contains(&LinkState::Up);
    let gravity = |state: &LinkState| match state {
        LinkState::Up => 0,
        LinkState::Down(_) | LinkState::Partial(_) => 1,
        LinkState::LockLost(_) | LinkState::AllLocksLost(_) => 2,
        LinkState::LockTaken(_) => 3,
    };
    // Of equally grave states, the first host's is kept.
    match hosts.into_iter().rev().max_by_key(gravity) {
        Some(LinkState::Down(why)) if any_responds => LinkState::Partial(format!("lost the lock on {why}")),
        Some(LinkState::LockLost(why)) if !any_is_held => LinkState::AllLocksLost(why),
        Some(gravest) => gravest,
        None => LinkState::Up,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_link_is_down_only_if_no_host_responds() {
        let down = |host: &str| LinkState::Down(host.to_owned());
        assert_eq!(combined(vec![down("h1"), down("h2")]), down("h1"));
        assert_eq!(combined(vec![LinkState::Up, down("h2")]), LinkState::Partial("lost the lock on h2".to_owned()));
        let taken = LinkState::LockTaken("h2".to_owned());
        assert_eq!(combined(vec![down("h1"), taken.clone(), LinkState::Up]), taken);
    }
}
