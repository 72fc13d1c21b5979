//! An SSH connection that is reestablished when it is lost, within a time limit. One caller reconnects on behalf of
//! all.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::RwLock;
use tokio::sync::Mutex;

use super::connect_errors::ConnectFailure;
use super::ssh::SshLink;
use super::user_master;
use crate::spec::model::Ssh;

/// The pause after the first failed attempt. It doubles up to [`MAX_PAUSE`].
const FIRST_PAUSE: Duration = Duration::from_millis(200);
const MAX_PAUSE: Duration = Duration::from_secs(3);

pub(super) struct Reconnecting {
    ssh: Ssh,
    socket_dir: PathBuf,
    link: RwLock<Arc<SshLink>>,
    /// Held by the caller that is reconnecting.
    reconnect_lock: Mutex<()>,
}

impl Reconnecting {
    pub(super) async fn connect(ssh: &Ssh, socket_dir: &Path) -> Result<Self, ConnectFailure> {
        let link = match SshLink::connect(ssh, socket_dir).await {
            Ok(link) => link,
            // A reconnect does not ask this, because the host would count each attempt as a failed login.
            Err(failure) if ssh.uses_master => {
                let unanswered = Box::pin(user_master::why_unanswered(ssh, socket_dir)).await;
                return Err(unanswered.unwrap_or(failure));
            }
            Err(failure) => return Err(failure),
        };
        link.check_password().await?;
        Ok(Self {
            ssh: ssh.clone(),
            socket_dir: socket_dir.to_owned(),
            link: RwLock::new(Arc::new(link)),
            reconnect_lock: Mutex::new(()),
        })
    }

    pub(super) fn current(&self) -> Arc<SshLink> {
        Arc::clone(&self.link.read())
    }

    /// Replaces the `lost` connection, unless another caller already has. The error is that of the last attempt, and
    /// includes how long reconnecting was tried.
    pub(super) async fn reconnect(&self, lost: &Arc<SshLink>) -> Result<(), ConnectFailure> {
        let _guard = self.reconnect_lock.lock().await;
        if !Arc::ptr_eq(&self.current(), lost) {
            return Ok(());
        }
        let started = Instant::now();
        let limit = self.ssh.reconnect_for;
        let mut pause = FIRST_PAUSE;
        loop {
            match SshLink::connect(&self.ssh, &self.socket_dir).await {
                Ok(link) => {
                    *self.link.write() = Arc::new(link);
                    return Ok(());
                }
                Err(mut failure) if started.elapsed() + pause >= limit.duration() => {
                    failure.reason = format!("could not reconnect within {limit}: {}", failure.reason);
                    return Err(failure);
                }
                Err(failure) => tracing::debug!("reconnect attempt failed: {}", failure.reason),
            }
            tokio::time::sleep(pause).await;
            pause = (pause * 2).min(MAX_PAUSE);
        }
    }
}
