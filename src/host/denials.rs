//! Keeps a denied login from being repeated into a penalty.
//!
//! From OpenSSH 9.8 on, sshd charges the client's address five seconds for each denied login, and drops all its connections once it
//! owes more than fifteen (`PerSourcePenalties`). That would lock out the right key too, and a jump host's other users.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::connect_errors::{ConnectFailure, Obstacle};

/// How long the outcome of a login stands for others with the same account. sshd has forgiven one denial in half that time.
const MEMORY: Duration = Duration::from_secs(10);

/// How long other logins wait for the first one. A denial takes less, and a host that does not answer must not hold them up.
const HEAD_START: Duration = Duration::from_secs(3);

/// All clusters of a fleet, and all connections of a service, share these.
static ACCOUNTS: Mutex<BTreeMap<String, Arc<Account>>> = Mutex::new(BTreeMap::new());

/// A user with its keys at one sshd.
#[derive(Default)]
pub(super) struct Account {
    last_login: Mutex<Option<(Instant, Result<(), ConnectFailure>)>>,
    /// Held during a login whose outcome nothing predicts.
    first_login: tokio::sync::Mutex<()>,
}

impl Account {
    /// `settings` is everything that selects the server, the user and the keys.
    pub(super) fn with(settings: String) -> Arc<Self> {
        Arc::clone(ACCOUNTS.lock().entry(settings).or_default())
    }

    /// Runs `login`, unless this account has just been denied. `denial` is the obstacle that means that.
    pub(super) async fn unless_denied(
        &self,
        denial: Obstacle,
        login: impl Future<Output = Result<(), ConnectFailure>>,
    ) -> Result<(), ConnectFailure> {
        let first_login = tokio::time::timeout(HEAD_START, self.first_login.lock()).await;
        match self.recent_outcome() {
            Some(Err(denied)) => return Err(denied),
            Some(Ok(())) => drop(first_login),
            None => {}
        }
        let outcome = login.await;
        if outcome.as_ref().err().is_none_or(|failure| failure.obstacle == denial) {
            *self.last_login.lock() = Some((Instant::now(), outcome.clone()));
        }
        outcome
    }

    fn recent_outcome(&self) -> Option<Result<(), ConnectFailure>> {
        let (ended_at, outcome) = self.last_login.lock().clone()?;
        (ended_at.elapsed() < MEMORY).then_some(outcome)
    }
}
