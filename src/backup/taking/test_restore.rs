//! The test restore: starts a restored backup on the controller, with the release's own etcd. A restored v2 member dials its
//! old peers at startup, so it runs in an isolated network namespace if this machine allows one.

use std::path::Path;
use std::time::Duration;

use tokio::time::Instant;

use super::launcher::{Launch, Launcher, PORT_ATTEMPTS, TemporaryEtcd};
use super::network::Network;
use super::programs::{LONE_CLUSTER, LONE_NAME, LONE_PEER_URL, Release, deadline_for};
use super::root_login;
use crate::backup::error::BackupError;
use crate::etcd::{Client, EtcdError};
use crate::units::Bytes;

/// How a test restore is started.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::backup) enum Start<'a> {
    /// From a restored snapshot, which has no peers.
    Plain,
    /// From a v2 backup.
    ForceNewCluster { network: &'a Network },
}

/// A running restored copy. Stopping or dropping it ends the process and removes its socket directory.
pub(in crate::backup) struct TestRestore {
    pub client: Client,
    etcd: TemporaryEtcd,
    _launcher: Launcher,
}

impl TestRestore {
    /// Starts the copy and waits until it serves a quorum read.
    pub(in crate::backup) async fn start(
        release: &Release,
        data_dir: &Path,
        size: Bytes,
        start: Start<'_>,
    ) -> Result<Self, BackupError> {
        let by_certificate =
            start == Start::Plain && release.login.is_none() && root_login::is_needed(data_dir, &release.version).await;
        let mut attempt = 0;
        loop {
            attempt += 1;
            let mut copy = Self::launch(release, data_dir, size, start, by_certificate)?;
            match copy.await_ready(release, size, start).await {
                Ok(()) => return Ok(copy),
                Err(BackupError::TrialStart { log, .. })
                    if attempt < PORT_ATTEMPTS && log.contains("address already in use") => {}
                Err(error) => return Err(error),
            }
            copy.stop().await;
        }
    }

    fn launch(
        release: &Release,
        data_dir: &Path,
        size: Bytes,
        start: Start<'_>,
        by_certificate: bool,
    ) -> Result<Self, BackupError> {
        let mut options = vec!["--initial-advertise-peer-urls", LONE_PEER_URL, "--initial-cluster", LONE_CLUSTER];
        let network = match start {
            Start::Plain => {
                // Even a lone member waits for a random part of its election timeout before it leads.
                options.extend(["--heartbeat-interval", "10", "--election-timeout", "100"]);
                Network::UNISOLATED
            }
            Start::ForceNewCluster { network } => {
                options.push("--force-new-cluster");
                network.clone()
            }
        };
        let launcher = Launcher::new(release, network, by_certificate)?;
        let addresses = &launcher.addresses(0)?;
        let serves_v2 = start != Start::Plain;
        let etcd = launcher.launch(
            release,
            &Launch { name: LONE_NAME, data_dir, addresses, options: &options, serves_v2, has_peers: false },
        )?;
        let label = format!("the restored copy under etcd {}", release.version);
        let client = launcher.client(release, addresses, label, deadline_for(size));
        Ok(Self { client, etcd, _launcher: launcher })
    }

    async fn await_ready(&mut self, release: &Release, size: Bytes, start: Start<'_>) -> Result<(), BackupError> {
        let limit = deadline_for(size);
        let end = Instant::now() + limit;
        let mut tick = tokio::time::interval(Duration::from_millis(50));
        loop {
            tick.tick().await;
            if let Some(status) = self.etcd.exit_status() {
                return Err(self.start_error(release, format!("it exited ({status})")));
            }
            let remaining = end.saturating_duration_since(Instant::now());
            let response = tokio::time::timeout(remaining, async {
                match start {
                    Start::Plain => self.client.has_quorum().await,
                    Start::ForceNewCluster { .. } => self.client.v2_barrier().await,
                }
            });
            match response.await {
                Ok(Ok(())) => return Ok(()),
                Ok(Err(error @ EtcdError::Denied { .. })) => return Err(BackupError::from_restored_copy(error)),
                Ok(Err(error)) if Instant::now() >= end => {
                    return Err(self.start_error(release, format!("not ready within {limit:?}: {error}")));
                }
                Err(_) => return Err(self.start_error(release, format!("not ready within {limit:?}"))),
                Ok(Err(_)) => {}
            }
        }
    }

    fn start_error(&self, release: &Release, reason: String) -> BackupError {
        BackupError::TrialStart { version: release.version.clone(), reason, log: self.etcd.log_tail() }
    }

    /// Stops the copy and waits until it has exited.
    pub(in crate::backup) async fn stop(self) {
        self.client.close().await;
        self.etcd.kill().await;
    }
}
