//! Suspends the probe of a member while it is being stopped. An open connection delays the shutdown of newer versions
//! by a second, which clients would notice.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::watch;

use crate::etcd::Client;

/// Coordinates one member's probe with the code that stops the member.
#[derive(Clone)]
pub struct Quiet(Arc<Shared>);

struct Shared {
    away: watch::Sender<bool>,
    /// The probe's client, once a probe exists.
    client: Mutex<Option<Client>>,
}

impl Default for Quiet {
    fn default() -> Self {
        Self(Arc::new(Shared { away: watch::Sender::new(false), client: Mutex::new(None) }))
    }
}

impl Quiet {
    /// Registers the probe. It sends requests only while the returned value is false, and abandons a request as soon as
    /// it becomes true.
    pub(in crate::execute) fn begin(&self, client: &Client) -> watch::Receiver<bool> {
        *self.0.client.lock() = Some(client.clone());
        self.0.away.subscribe()
    }

    /// Closes the probe's connection to the member. The probe does not reconnect until the returned guard is dropped.
    pub async fn suspend(&self) -> Away {
        self.0.away.send_replace(true);
        let away = Away(self.clone());
        let client = self.0.client.lock().clone();
        if let Some(client) = client {
            client.close().await;
        }
        away
    }
}

/// A guard that keeps the probe suspended.
#[must_use]
pub struct Away(Quiet);

impl Drop for Away {
    fn drop(&mut self) {
        self.0.0.away.send_replace(false);
    }
}
