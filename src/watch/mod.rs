//! Watch: looks on a schedule, serves what the last look saw, and tells when something changed.
//!
//! In come a way to look, a schedule, where to listen; out go metrics, a page, notices. Looks never overlap, and nothing
//! of them is kept but the last one: memory does not grow with time. When to look and what is to be told is decided by
//! pure functions ([`schedule`], [`change`]); this room knows nothing of hosts and changes nothing.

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

/// What came of a look.
#[derive(Debug, Clone)]
pub struct Look {
    /// `None` where the spec could not be read.
    pub cluster: Option<ClusterName>,
    /// Whom to tell; `None` where the spec could not be read: then whom the last one named.
    pub policy: Option<DriftPolicy>,
    /// What was found, or why nobody could look.
    pub drift: Result<Drift, Trouble>,
}

/// What the pages are made of; by the loop, for whoever asks.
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
    #[error("{address}: cannot be listened on: {reason}")]
    Listen { address: SocketAddr, reason: std::io::Error },
}

impl Hinted for WatchError {
    fn hints(&self) -> Vec<String> {
        let hint: &str = match self {
            Self::Listen { .. } => "name an address of this machine and a port that is free",
        };
        vec![hint.to_owned()]
    }
}

/// When to look, and where to show it.
#[derive(Debug, Clone, Copy)]
pub struct Options {
    pub every: Span,
    pub listen: Option<SocketAddr>,
}

/// Looks, shows and tells until `stop` has a value. `tell` gets every look, for the log.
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
        // A sender that is gone asks for the end as well.
        _ = stop.wait_for(Option::is_some) => {}
    }
    if let Some(server) = server {
        server.abort();
    }
    Ok(())
}

async fn listen(address: SocketAddr) -> std::io::Result<TcpListener> {
    match TcpListener::bind(address).await {
        // All addresses, on a machine without IPv6.
        Err(error) if address.ip() == Ipv6Addr::UNSPECIFIED && error.kind() != ErrorKind::AddrInUse => {
            TcpListener::bind((Ipv4Addr::UNSPECIFIED, address.port())).await
        }
        bound => bound,
    }
}

/// One after the other, for ever.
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
        // Shown before anybody is told: whoever is told may come and look.
        *shown.last.lock().unwrap_or_else(PoisonError::into_inner) = Some((last.clone(), Instant::now()));
        let problems = sender.tell(&policy, &mut told, &last, every, &mut counts).await;
        last.counts = counts;
        tell(&last, &problems);
        *shown.last.lock().unwrap_or_else(PoisonError::into_inner) = Some((last, Instant::now()));
        let pause = schedule::pause(every, began.elapsed(), schedule::random());
        tokio::time::sleep(pause).await;
    }
}
