//! The locks of a command that makes changes: one on the state and one on each host. They are taken before observing,
//! so that the plan is still valid when it is executed.

use crate::execute::locks::Locks;
use crate::host::{Host, HostLock, LockError, LockPlace, LockRequest};
use crate::session::connect::{Hosts, connect_each};
use crate::session::lock_wait::RETRY_DELAY;
use crate::session::run::controller;
use crate::session::{Session, SessionError};
use crate::spec::model::{Cluster, Connection};
use crate::state::{Holder, State, StateError};
use crate::units::{Hinted, Problem};

/// The host locks that are held, and those that could not be taken.
#[derive(Debug, Default)]
pub struct HostLocks {
    pub held: Locks,
    /// One message for each lock that could not be taken.
    pub missing: Vec<Problem>,
}

impl Session {
    /// Locks the state for a command that records a run. All later observations also lock the hosts.
    pub fn lock_for_run(&mut self, command: &str) -> Result<(), SessionError> {
        self.lock(command, true, |_| ())
    }

    /// Locks the state for a command that makes changes without recording a run.
    pub fn lock_for_task(&mut self, command: &str) -> Result<(), SessionError> {
        self.lock(command, false, |_| ())
    }

    /// `on_wait` is called if another command holds the lock, and this one waits for it.
    pub(crate) fn lock(
        &mut self,
        command: &str,
        is_run: bool,
        on_wait: impl FnOnce(&StateError),
    ) -> Result<(), SessionError> {
        self.state.check_migrated(&self.cluster.name)?;
        // Each attempt needs a new ID, which must sort after the runs that it waited for.
        let attempt = || {
            let run = if is_run { Some(self.state.next_run_id()?) } else { None };
            self.state.lock(this_process(command, run.as_deref()))
        };
        let lock = self.lock_wait.retry(attempt, on_wait)?;
        // Safe now, because no other process can be writing.
        self.state.repair_journals()?;
        self.lock = Some(lock);
        Ok(())
    }

    pub(crate) fn unlock(&mut self) {
        self.lock = None;
    }

    /// Returns the previous holder if it died without releasing the lock. A holder that never started its run is
    /// ignored.
    pub fn left_by(&self) -> Option<&Holder> {
        let left = self.lock.as_ref()?.left_by.as_ref()?;
        let runs = self.state.run_ids().unwrap_or_default();
        left.run.as_ref().is_none_or(|run| runs.contains(run)).then_some(left)
    }

    /// Connects to each host, takes its lock, and calls `then`, without waiting for the other hosts. The first member's
    /// lock breaks ties, so one of two simultaneous runs gets all locks. Holding any lock blocks all other runs, so
    /// what is observed under it stays valid.
    pub(super) async fn lock_hosts<T>(
        &self,
        cluster: &Cluster,
        then: impl AsyncFn(&Connection, &Host) -> T,
    ) -> Result<(Hosts, HostLocks, Vec<T>), SessionError> {
        let members = || cluster.members.iter();
        let first = members().min_by_key(|member| &member.name).map(|member| &member.connection);
        // Members that share a connection share a lock.
        let lock_of = |connection: &Connection| {
            let member = members().find(|member| member.connection == *connection && cluster.runtime.has_hosts());
            member.map(|member| self.cluster.runtime_of(&member.name).lock())
        };
        let take = async |connection: &Connection, host: &Host| {
            let (Some(lock), Some((dir, name))) = (&self.lock, lock_of(connection)) else { return Ok(None) };
            let place = if Some(connection) == first { LockPlace::First } else { LockPlace::Other };
            let wanted = LockRequest { folder: dir, name, record: lock.holder.line(), place };
            match host.lock(&wanted).await {
                Ok(lock) => Ok(Some(Ok(lock))),
                // The host has two names, and this run already holds its lock.
                Err(LockError::Taken { record, .. }) if record == wanted.record => Ok(None),
                Err(error @ LockError::Taken { .. }) => Err(lock_error(error)),
                Err(error) => Ok(Some(Err(error.problem()))),
            }
        };
        let each = async |connection: &Connection, host: &Host| {
            Ok::<_, SessionError>((take(connection, host).await?, then(connection, host).await))
        };
        // An unreachable host is a fact for the planner to evaluate, not an error.
        let since = std::time::Instant::now();
        let (hosts, results) = loop {
            match connect_each(cluster, &self.state.socket_dir(), &each).await {
                Err(SessionError::HostLocked { .. }) if self.lock_wait.continues(since) => {
                    tokio::time::sleep(RETRY_DELAY).await;
                }
                connected => break connected?,
            }
        };
        let mut held: Vec<HostLock> = Vec::new();
        let mut missing = Vec::new();
        let mut outputs = Vec::new();
        for (lock, output) in results {
            match lock {
                Some(Ok(lock)) => held.push(lock),
                Some(Err(why)) => missing.push(why),
                None => {}
            }
            outputs.push(output);
        }
        Ok((hosts, HostLocks { held: Locks::new(held), missing }, outputs))
    }
}

/// Describes this process as a lock holder, for `unlock` and read-only commands.
pub fn this_process(command: &str, run: Option<&str>) -> Holder {
    let controller = controller();
    Holder::this_process(&controller.who, &controller.host, command, run)
}

/// Returns whether the holder is a process on this machine.
pub fn is_here(holder: &Holder) -> bool {
    holder.is_of_machine(&controller().host)
}

/// Returns the ID of the active run in this state, if any.
pub fn run_under_way(state: &State) -> Result<Option<String>, SessionError> {
    Ok(match state.lock_status()? {
        crate::state::LockSeen::Held(Some(holder)) => holder.run,
        _ => None,
    })
}

pub(super) fn lock_error(error: LockError) -> SessionError {
    let LockError::Taken { host, path, record } = error else {
        return SessionError::from_causes(&[error.problem()], |missing| SessionError::HostsNotLocked { missing });
    };
    // The record comes from a host, so show it only if it parses.
    let holder = Holder::read(&record).map_or_else(|| "unknown holder".to_owned(), |holder| holder.to_string());
    SessionError::HostLocked { host, path, holder }
}
