//! Starts every temporary etcd on the controller, so that it serves no other account and ends with quorate.
//!
//! A release that can listens on Unix sockets in a private directory. An older one listens on loopback: in a network namespace
//! of its own, which a relay connects to that directory, or else with TLS for one certificate that only this process knows.

use std::fs::File;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::os::unix::fs::{FileExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::sync::Arc;
use std::time::Duration;

use tokio::io::AsyncWriteExt as _;
use tokio::process::{Child, Command};

use super::network::Network;
use super::programs::{Release, TOOL_TIMEOUT, absolute, clean_command};
use super::request::TrialListens;
use super::{relay, root_login};
use crate::backup::error::BackupError;
use crate::backup::formats::directory::create_private;
use crate::etcd::{Client, Dialer, Endpoint, TlsAccess};
use crate::host::ByteStream;
use crate::sandbox::Access;

/// How many times a start is attempted, on new ports, if another process takes one.
pub(in crate::backup) const PORT_ATTEMPTS: u32 = 3;
/// The maximum part of a log that is shown.
const LOG_TAIL: u64 = 4096;
const LOG_LINES: usize = 12;

/// The wrapper script. It runs its arguments, and kills that process when its own stdin closes, which also happens if
/// quorate is killed. A line on stdin asks the process to stop gracefully first.
const WRAPPER_SCRIPT: &str = r#"
"$@" 3<&- &
etcd=$!
{ if read -r _; then kill -TERM "$etcd"; fi; cat >/dev/null; kill -9 "$etcd" $beside; } <&3 2>/dev/null &
watch=$!
exec 3<&- </dev/null
wait "$etcd"
status=$?
kill -9 "$watch" $beside 2>/dev/null
exit "$status"
"#;
/// The start of the wrapper script, before the network setup.
const WRAPPER_HEAD: &str = "relay=$1; shift\nexec 3<&0 </dev/null\n";

/// The addresses of a copy in an isolated network, where all ports are free.
const ISOLATED_CLIENT: &str = "127.0.0.1:2379";
const ISOLATED_PEER: &str = "127.0.0.1:2380";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Transport {
    UnixSockets,
    Relay,
    LoopbackTls,
}

/// Starts one etcd, or the members of one cluster. Dropping it removes their sockets.
pub(in crate::backup) struct Launcher {
    /// Their working directory. It is not in the backup directory, because the length of a socket path is limited.
    dir: PathBuf,
    /// It keeps other accounts out, even if a program changes the mode of its working directory.
    _parent: tempfile::TempDir,
    network: Network,
    transport: Transport,
    tls: Option<TlsAccess>,
}

/// Where one etcd listens.
pub(in crate::backup) struct Addresses {
    client_url: String,
    pub peer_url: String,
    dialer: Dialer,
}

/// One start of an etcd.
pub(in crate::backup) struct Launch<'a> {
    pub name: &'a str,
    pub data_dir: &'a Path,
    pub addresses: &'a Addresses,
    pub options: &'a [&'a str],
    pub serves_v2: bool,
    /// It connects to other members.
    pub has_peers: bool,
}

impl Launcher {
    /// With `logs_in_by_certificate`, the client is root without a password.
    pub(in crate::backup) fn new(
        release: &Release,
        network: Network,
        logs_in_by_certificate: bool,
    ) -> Result<Self, BackupError> {
        let parent = tempfile::Builder::new()
            .prefix("quorate-trial-")
            .permissions(std::fs::Permissions::from_mode(0o700))
            .tempdir()
            .map_err(|error| BackupError::file(std::env::temp_dir(), &error))?;
        let dir = parent.path().join("run");
        create_private(&dir)?;
        let transport = match (release.listens_on, network.relay()) {
            (TrialListens::UnixSocket, _) => Transport::UnixSockets,
            (TrialListens::Loopback, Some(_)) => Transport::Relay,
            (TrialListens::Loopback, None) => Transport::LoopbackTls,
        };
        let mut tls = None;
        if logs_in_by_certificate || transport == Transport::LoopbackTls {
            tls = Some(root_login::issue(&dir).map_err(|error| BackupError::file(&dir, &error))?);
        }
        Ok(Self { dir, _parent: parent, network, transport, tls })
    }

    /// Picks the addresses of the etcd with this number.
    pub(in crate::backup) fn addresses(&self, number: usize) -> Result<Addresses, BackupError> {
        match self.transport {
            Transport::UnixSockets => {
                // etcd creates the sockets in its working directory, named by host and port. A peer's must look like
                // loopback, or Go would dial it through the proxy.
                let port = number + 1;
                let scheme = if self.tls.is_some() { "unixs" } else { "unix" };
                Ok(Addresses {
                    client_url: format!("{scheme}://client:{port}"),
                    peer_url: format!("unix://127.0.0.1:{port}"),
                    dialer: dialer_to_socket(self.dir.join(format!("client:{port}"))),
                })
            }
            Transport::Relay => Ok(Addresses {
                client_url: format!("http://{ISOLATED_CLIENT}"),
                peer_url: format!("http://{ISOLATED_PEER}"),
                dialer: dialer_to_socket(self.dir.join(relay::SOCKET)),
            }),
            Transport::LoopbackTls => {
                let (client, peer) = free_ports().map_err(|error| BackupError::file(&self.dir, &error))?;
                let dialer = dialer_to(client);
                Ok(Addresses { client_url: format!("https://{client}"), peer_url: format!("https://{peer}"), dialer })
            }
        }
    }

    pub(in crate::backup) fn client(
        &self,
        release: &Release,
        addresses: &Addresses,
        label: String,
        deadline: Duration,
    ) -> Client {
        let dial = addresses.dialer.clone();
        let login = release.login.clone();
        Client::new(Endpoint { label, dial, tls: self.tls.clone(), http: Vec::new(), login, deadline })
    }

    pub(in crate::backup) fn launch(
        &self,
        release: &Release,
        launch: &Launch<'_>,
    ) -> Result<TemporaryEtcd, BackupError> {
        let data_dir = absolute(launch.data_dir)?;
        create_private(&data_dir)?;
        let Addresses { client_url, peer_url, .. } = launch.addresses;
        // After an earlier start, 3.1 would find its sockets in use.
        for socket in [client_url, peer_url].into_iter().filter_map(|url| url.strip_prefix("unix://")) {
            let _ = std::fs::remove_file(self.dir.join(socket));
        }
        let mut command = self.wrapper(release, &data_dir, launch.has_peers);
        command
            .arg(release.dir.join("etcd"))
            .args(["--name", launch.name, "--data-dir"])
            .arg(&data_dir)
            .args(["--listen-client-urls", client_url, "--advertise-client-urls", "http://localhost:2379"])
            .args(["--listen-peer-urls", peer_url])
            .args(launch.options);
        if self.tls.is_some() {
            command.args(root_login::CLIENT_OPTIONS);
        }
        match self.transport {
            Transport::UnixSockets => {}
            Transport::Relay => {
                command.env(relay::ADDRESS, ISOLATED_CLIENT);
            }
            Transport::LoopbackTls => {
                command.args(root_login::PEER_OPTIONS);
            }
        }
        if launch.serves_v2 {
            // The v2 API is off by default since 3.4. A variable is harmless to older versions that lack the option.
            command.env("ETCD_ENABLE_V2", "true");
        }
        block_outgoing_connections(&mut command);
        // The gateway is not needed, and 3.4.45 panics if its gateway cannot reach it on a socket.
        command.env("ETCD_ENABLE_GRPC_GATEWAY", "false");

        // The log has no name, so that the program cannot put a link in its place.
        let file_error = |error: std::io::Error| BackupError::file(&self.dir, &error);
        let log = tempfile::tempfile_in(&self.dir).map_err(file_error)?;
        command
            .current_dir(&self.dir)
            .stdin(Stdio::piped())
            .stdout(log.try_clone().map_err(file_error)?)
            .stderr(log.try_clone().map_err(file_error)?);
        let process = command.spawn().map_err(|error| BackupError::CannotRun {
            program: command.as_std().get_program().into(),
            reason: error.to_string(),
        })?;
        Ok(TemporaryEtcd { process, log })
    }

    /// Returns the command up to etcd's path. The wrapper script and the relay share etcd's network, but not its confinement.
    fn wrapper(&self, release: &Release, data_dir: &Path, has_peers: bool) -> Command {
        let own_network = self.transport != Transport::LoopbackTls;
        let enter = release.sandbox.and_then(|sandbox| sandbox.enter(own_network));
        let mut command = clean_command(enter.unwrap_or_else(|| self.network.prefix()), Path::new("/bin/sh"));
        let script = [WRAPPER_HEAD, &self.network.preparation(), WRAPPER_SCRIPT].concat();
        command.args(["-c", &script, "quorate-trial"]).arg(self.network.relay().unwrap_or(Path::new("")));
        if let Some(sandbox) = release.sandbox {
            command.args(sandbox.confine(&Access {
                read: vec![release.dir.clone()],
                write: vec![data_dir.to_owned(), self.dir.clone()],
                network: self.transport != Transport::UnixSockets,
                has_peers,
            }));
        }
        command
    }
}

/// A running etcd. Dropping it kills the process.
pub(in crate::backup) struct TemporaryEtcd {
    process: Child,
    log: File,
}

impl TemporaryEtcd {
    pub(in crate::backup) fn exit_status(&mut self) -> Option<ExitStatus> {
        self.process.try_wait().ok().flatten()
    }

    /// Returns the end of the log, escaped for display.
    pub(in crate::backup) fn log_tail(&self) -> String {
        let mut bytes = vec![0; LOG_TAIL as usize];
        let start = self.log.metadata().map(|log| log.len().saturating_sub(LOG_TAIL));
        let length = match start.and_then(|start| self.log.read_at(&mut bytes, start)) {
            Ok(length) => length,
            Err(error) => return format!("  (its log cannot be read: {error})"),
        };
        let text = String::from_utf8_lossy(&bytes[..length]);
        let lines: Vec<_> = text.lines().collect();
        let shown = lines.iter().skip(lines.len().saturating_sub(LOG_LINES));
        shown.map(|line| format!("  {}", line.escape_debug())).collect::<Vec<_>>().join("\n")
    }

    /// Kills it, and waits until it has exited.
    pub(in crate::backup) async fn kill(mut self) {
        drop(self.process.stdin.take());
        // The wrapper script kills it at once. If the wrapper hangs, `kill_on_drop` kills that.
        let _ = tokio::time::timeout(TOOL_TIMEOUT, self.process.wait()).await;
    }

    /// Stops it with SIGTERM, so that everything is flushed to disk. Returns `false` if it had to be killed.
    pub(in crate::backup) async fn stop(mut self, limit: Duration) -> bool {
        // Waiting would close it, and the wrapper script would then kill etcd at once.
        let mut stdin = self.process.stdin.take();
        if let Some(stdin) = &mut stdin {
            // If it has already exited, the write fails harmlessly.
            let _ = stdin.write_all(b"end\n").await;
            let _ = stdin.flush().await;
        }
        let has_stopped = tokio::time::timeout(limit, self.process.wait()).await.is_ok();
        drop(stdin);
        self.kill().await;
        has_stopped
    }
}

/// Blocks outgoing connections by pointing Go's HTTP client, which etcd dials its peers with, at a dead proxy. Go still
/// dials loopback addresses directly.
fn block_outgoing_connections(command: &mut Command) {
    for name in ["HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"] {
        command.env(name, "http://127.0.0.1:1");
    }
}

fn free_ports() -> std::io::Result<(SocketAddr, SocketAddr)> {
    // Bind both at once, so that they differ.
    let client = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let peer = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    Ok((client.local_addr()?, peer.local_addr()?))
}

fn dialer_to(address: SocketAddr) -> Dialer {
    Arc::new(move || {
        Box::pin(async move {
            let stream = tokio::net::TcpStream::connect(address).await?;
            stream.set_nodelay(true)?;
            Ok(Box::new(stream) as Box<dyn ByteStream>)
        })
    })
}

fn dialer_to_socket(path: PathBuf) -> Dialer {
    Arc::new(move || {
        let path = path.clone();
        Box::pin(async move { Ok(Box::new(tokio::net::UnixStream::connect(path).await?) as Box<dyn ByteStream>) })
    })
}
