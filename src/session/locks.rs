//! The locks of a command that changes something: one in the state, and one on every host, taken before anything is
//! looked at, so that what is planned is still so when it is done.

use crate::execute::locks::Locks;
use crate::host::{Host, HostLock, LockError, LockPlace, LockRequest};
use crate::session::connect::{Hosts, connect_each};
use crate::session::run::controller;
use crate::session::{Session, SessionError};
use crate::spec::model::Connection;
use crate::state::{Holder, State};
use crate::units::Hinted;

/// What is held on hosts, and on which hosts it could not be.
#[derive(Debug, Default)]
pub struct HostLocks {
    pub held: Locks,
    /// Each in a sentence.
    pub missing: Vec<String>,
}

impl Session {
    /// For a command that makes a run. Everything that is looked at from now on is looked at under locks.
    pub fn lock_for_run(&mut self, command: &str) -> Result<(), SessionError> {
        let run = self.state.next_run_id()?;
        self.lock(command, Some(run))
    }

    /// For a command that changes something without a run.
    pub fn lock_for_task(&mut self, command: &str) -> Result<(), SessionError> {
        self.lock(command, None)
    }

    fn lock(&mut self, command: &str, run: Option<String>) -> Result<(), SessionError> {
        let lock = self.state.lock(this_process(command, run.as_deref()))?;
        // Nobody else writes any more.
        self.state.repair_journals()?;
        self.lock = Some(lock);
        Ok(())
    }

    /// Who held the state before, and died without giving it back. Who had not begun to do anything left nothing.
    pub fn left_by(&self) -> Option<&Holder> {
        let left = self.lock.as_ref()?.left_by.as_ref()?;
        let runs = self.state.run_ids().unwrap_or_default();
        left.run.as_ref().is_none_or(|run| runs.contains(run)).then_some(left)
    }

    /// Connects, takes one lock a connection and place, and does `then`: each as soon as its host is connected to. The first
    /// member's lock decides: of two that begin at the same moment one gets all. Whoever holds one of them keeps all others
    /// from changing anything, so what is seen under it stays so.
    pub(super) async fn connect<T>(
        &self,
        then: impl AsyncFn(&Connection, &Host) -> T,
    ) -> Result<(Hosts, HostLocks, Vec<T>), SessionError> {
        let members = || self.cluster.members.iter();
        let first = members().min_by_key(|member| &member.name).map(|member| &member.connection);
        // Members that share a connection are plain processes, and share their lock.
        let lock_of = |connection: &Connection| {
            let member = members().find(|member| member.connection == *connection);
            member.map(|member| self.cluster.runtime_of(&member.name).lock())
        };
        let take = async |connection: &Connection, host: &Host| {
            let (Some(lock), Some((folder, name))) = (&self.lock, lock_of(connection)) else { return Ok(None) };
            let place = if Some(connection) == first { LockPlace::First } else { LockPlace::Other };
            let wanted = LockRequest { folder, name, record: lock.holder.line(), place };
            match host.lock(&wanted).await {
                Ok(lock) => Ok(Some(Ok(lock))),
                // Two names of one host: the lock there is ours already.
                Err(LockError::Taken { record, .. }) if record == wanted.record => Ok(None),
                Err(error @ LockError::Taken { .. }) => Err(taken(error)),
                Err(error) => Ok(Some(Err(error.advised().pack()))),
            }
        };
        let each = async |connection: &Connection, host: &Host| {
            Ok::<_, SessionError>((take(connection, host).await?, then(connection, host).await))
        };
        // A host that cannot be reached is a fact; what that means is for the plan to say.
        let (hosts, results) = connect_each(&self.cluster, &self.state.socket_dir(), each).await?;
        let (mut held, mut missing, mut done): (Vec<HostLock>, Vec<String>, Vec<T>) = Default::default();
        for (lock, then) in results {
            match lock {
                Some(Ok(lock)) => held.push(lock),
                Some(Err(why)) => missing.push(why),
                None => {}
            }
            done.push(then);
        }
        Ok((hosts, HostLocks { held: Locks::new(held), missing }, done))
    }
}

/// For the `unlock` command and others that only look.
pub fn this_process(command: &str, run: Option<&str>) -> Holder {
    let controller = controller();
    Holder::this_process(&controller.who, &controller.host, command, run)
}

/// Whether a holder is a process of this machine.
pub fn is_here(holder: &Holder) -> bool {
    holder.is_of_machine(&controller().host)
}

/// The run that goes on right now in this state, if one does.
pub fn run_under_way(state: &State) -> Result<Option<String>, SessionError> {
    Ok(match state.look_at_lock()? {
        crate::state::LockSeen::Held(Some(holder)) => holder.run,
        _ => None,
    })
}

fn taken(error: LockError) -> SessionError {
    let LockError::Taken { host, path, record } = error else {
        return SessionError::HostsNotLocked { missing: vec![error.advised().pack()] };
    };
    // It is what a host says: it is shown as a record, or not at all.
    let holder =
        Holder::read(&record).map_or_else(|| "by whom it does not say".to_owned(), |holder| holder.to_string());
    SessionError::HostLocked { host, path, holder }
}
