//! The drift service: checks on a schedule, serves the latest result, and sends notifications about changes.
//!
//! It takes a check function, a schedule and a listen address, and produces metrics, a status page and notifications.
//! Checks never overlap, and only the latest is kept, so memory use does not grow. Pure functions decide when to check
//! and what to send ([`schedule`], [`change`]). This module knows nothing about hosts and changes nothing.

mod schedule;
mod send;
mod serve;
#[cfg(test)]
mod tests;

use std::io::ErrorKind;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use time::OffsetDateTime;
use tokio::net::TcpListener;
use tokio::sync::watch;

use crate::drift::Drift;
pub use crate::drift::change;
use crate::drift::latest::LONGEST_LOOK;
pub use crate::drift::latest::{Counts, Last};
use crate::spec::model::DriftPolicy;
use crate::units::{ClusterName, Hinted, Span};
use change::Told;
use send::Sender;

#[cfg(test)]
pub use crate::drift::trouble::WatchRule;
pub use crate::drift::trouble::{RULES, Trouble};

/// The result of one check.
#[derive(Debug, Clone)]
pub struct Look {
    /// `None` if the spec could not be read.
    pub cluster: Option<ClusterName>,
    /// Whom to notify. `None` if the spec could not be read, in which case the previous policy applies.
    pub policy: Option<DriftPolicy>,
    /// The findings, or the reason that the check failed.
    pub drift: Result<Drift, Trouble>,
}

/// The latest result, written by the check loop and read by the HTTP server.
#[derive(Debug, Default)]
struct Shown {
    last: Mutex<Option<(Last, Instant)>>,
}

impl Shown {
    fn last(&self) -> Option<(Last, Instant)> {
        self.last.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

#[derive(Debug, thiserror::Error)]
pub enum WatchError {
    #[error("cannot listen on {address}: {reason}")]
    Listen { address: SocketAddr, reason: std::io::Error },
}

impl Hinted for WatchError {
    fn hints(&self) -> Vec<String> {
        let hint: &str = match self {
            Self::Listen { .. } => "choose a local address and a free port",
        };
        vec![hint.to_owned()]
    }
}

/// The check interval and the listen address.
#[derive(Debug, Clone, Copy)]
pub struct Options {
    pub every: Span,
    pub listen: Option<SocketAddr>,
}

/// Runs the service until `stop` has a value. The callback receives every check, for logging.
pub async fn run(
    options: Options,
    look: impl AsyncFn() -> Look,
    tell: impl Fn(&Last, &[Trouble]),
    mut stop: watch::Receiver<Option<String>>,
) -> Result<(), WatchError> {
    let shown = Arc::new(Shown::default());
    let server = match options.listen {
        Some(address) => {
            let listener = listen(address).await.map_err(|reason| WatchError::Listen { address, reason })?;
            Some(tokio::spawn(serve::serve(listener, shown.clone(), options.every)))
        }
        None => None,
    };
    tokio::select! {
        () = looks(options.every, &look, &tell, &shown) => {}
        // A dropped sender also stops the service.
        _ = stop.wait_for(Option::is_some) => {}
    }
    if let Some(server) = server {
        server.abort();
    }
    Ok(())
}

async fn listen(address: SocketAddr) -> std::io::Result<TcpListener> {
    match TcpListener::bind(address).await {
        // Fall back to the IPv4 wildcard on a machine without IPv6.
        Err(error) if address.ip() == Ipv6Addr::UNSPECIFIED && error.kind() != ErrorKind::AddrInUse => {
            TcpListener::bind((Ipv4Addr::UNSPECIFIED, address.port())).await
        }
        bound => bound,
    }
}

/// Runs checks one after another, forever.
async fn looks(every: Span, look: &impl AsyncFn() -> Look, tell: &impl Fn(&Last, &[Trouble]), shown: &Shown) {
    let sender = Sender::default();
    let mut counts = Counts::default();
    let mut policy = DriftPolicy::default();
    let mut told = Told::default();
    loop {
        let began = Instant::now();
        let looked = tokio::time::timeout(LONGEST_LOOK, look()).await.unwrap_or_else(|_| Look {
            cluster: None,
            policy: None,
            drift: Err(Trouble::late()),
        });
        counts.looks += 1;
        counts.failed_looks += u64::from(looked.drift.is_err());
        policy = looked.policy.unwrap_or(policy);
        let cluster = looked.cluster.or_else(|| told.cluster.clone());
        let at = OffsetDateTime::now_utc();
        let mut last = Last { cluster, drift: looked.drift, took: began.elapsed(), at, counts };
        // Publish the result before notifying, because a recipient may open the page immediately.
        *shown.last.lock().unwrap_or_else(PoisonError::into_inner) = Some((last.clone(), Instant::now()));
        let problems = sender.tell(&policy, &mut told, &last, every, &mut counts).await;
        last.counts = counts;
        tell(&last, &problems);
        *shown.last.lock().unwrap_or_else(PoisonError::into_inner) = Some((last, Instant::now()));
        let pause = schedule::pause(every, began.elapsed(), schedule::random());
        tokio::time::sleep(pause).await;
    }
}
