//! The test restore: restores a backup in a scratch directory on the controller, and starts it with the release's own
//! binaries. The copy is private: it listens on a Unix socket in a private directory if the release supports that, has
//! a clean environment, and cannot connect out. A restored v2 member dials its old peers at startup, so it runs in an
//! isolated network namespace if this machine allows one.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use tokio::process::{Child, Command};
use tokio::time::Instant;

use super::network::{Network, PATH};
use super::request::{Tools, TrialListens};
use super::{relay, root_login};
use crate::backup::error::BackupError;
use crate::etcd::{Client, Dialer, Endpoint, EtcdError, Login, quote_untrusted};
use crate::host::ByteStream;
use crate::units::{Bytes, Version};

/// The timeout for a tool that only prints something.
pub(in crate::backup) const TOOL_TIMEOUT: Duration = Duration::from_secs(20);
/// The base timeout for a restore, a start or a request. One second is added for every `BYTES_PER_SECOND` bytes.
const BASE_TIMEOUT: Duration = Duration::from_secs(60);
const BYTES_PER_SECOND: u64 = 4 * 1024 * 1024;
/// How many times a start is attempted, on new ports, if another process takes one.
const PORT_ATTEMPTS: u32 = 3;
/// The maximum part of a log that is shown.
const LOG_TAIL: u64 = 4096;
const LOG_LINES: usize = 12;

/// The wrapper script. It runs its arguments, and kills that process when its own stdin closes, which also happens if
/// quorate is killed. A line on stdin asks the process to stop gracefully first.
pub(in crate::backup) const WRAPPER_SCRIPT: &str = r#"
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
pub(in crate::backup) const WRAPPER_HEAD: &str = "relay=$1; shift\nexec 3<&0 </dev/null\n";

/// A release's binaries on this machine, verified to run.
pub(in crate::backup) struct Release {
    pub version: Version,
    pub dir: PathBuf,
    pub listens_on: TrialListens,
    pub login: Option<Login>,
}

/// Returns the timeout for work on this many bytes.
pub(in crate::backup) fn deadline_for(size: Bytes) -> Duration {
    BASE_TIMEOUT + Duration::from_secs(size.0 / BYTES_PER_SECOND)
}

impl Release {
    pub(in crate::backup) async fn find(tools: &Tools<'_>) -> Result<Self, BackupError> {
        let version = tools.version.clone();
        let dir = tools.local_release_dir.to_owned();
        let release = Self { version, dir, listens_on: tools.listens_on, login: tools.login.clone() };
        let program = release.dir.join("etcd");
        let printed = run(&program, &["--version"], TOOL_TIMEOUT).await?;
        let reported = printed.lines().find_map(|line| line.strip_prefix("etcd Version: ")).unwrap_or_default();
        if reported.trim().parse::<Version>().ok().as_ref() != Some(&release.version) {
            let found = quote_untrusted(reported.as_bytes());
            return Err(BackupError::WrongRelease { program, found, expected: release.version });
        }
        Ok(release)
    }

    /// Restores a snapshot into a data directory.
    pub(in crate::backup) async fn restore_snapshot(
        &self,
        snapshot: &Path,
        data_dir: &Path,
        size: Bytes,
        bump: Option<u64>,
    ) -> Result<(), BackupError> {
        // Since 3.6 only etcdutl can restore, and before 3.5 it does not exist.
        let etcdutl = self.dir.join("etcdutl");
        let tool = if etcdutl.is_file() { etcdutl } else { self.dir.join("etcdctl") };
        let snapshot = path_text(snapshot)?;
        let data_dir = path_text(data_dir)?;
        let bump = bump.map(|bump| bump.to_string());
        let mut args = vec![
            "snapshot",
            "restore",
            snapshot,
            // The caller has verified that, or the hosts do so meanwhile.
            "--skip-hash-check",
            "--data-dir",
            data_dir,
            "--name",
            NAME,
            "--initial-cluster",
            INITIAL_CLUSTER,
            "--initial-advertise-peer-urls",
            PEER_URL,
            "--initial-cluster-token",
            "quorate-trial",
        ];
        if let Some(bump) = &bump {
            args.extend(["--bump-revision", bump, "--mark-compacted"]);
        }
        run(&tool, &args, deadline_for(size)).await.map(drop)
    }
}

const NAME: &str = "trial";
/// Never listened on and never dialed: a single member has no peers.
const PEER_URL: &str = "http://localhost:2380";
const INITIAL_CLUSTER: &str = "trial=http://localhost:2380";

pub(in crate::backup) fn path_text(path: &Path) -> Result<&str, BackupError> {
    path.to_str()
        .ok_or_else(|| BackupError::File { path: path.to_owned(), reason: "the path is not valid UTF-8".to_owned() })
}

/// Returns a command with a clean environment, because an inherited `ETCD_…` variable would change what is started.
pub(in crate::backup) fn clean_command(program: &Path) -> Command {
    let mut command = Command::new(program);
    command.env_clear().env("ETCDCTL_API", "3").env("PATH", PATH);
    // A release that supports this architecture ignores the variable.
    if !cfg!(target_arch = "x86_64") {
        command.env("ETCD_UNSUPPORTED_ARCH", crate::artifact::Platform::of_controller().arch);
    }
    // Use a separate process group, so that Ctrl-C reaches only quorate, which then stops the process itself. Otherwise
    // an interrupted test restore would be reported as a bad backup.
    command.kill_on_drop(true).process_group(0);
    command
}

/// Blocks outgoing connections by pointing Go's HTTP client, which etcd dials its peers with, at a dead proxy. Go still
/// dials loopback addresses directly.
pub(in crate::backup) fn block_outgoing_connections(command: &mut Command) {
    for name in ["HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"] {
        command.env(name, "http://127.0.0.1:1");
    }
}

/// Enables the v2 API, which is off by default since 3.4. A variable is harmless to older versions that lack the
/// option.
pub(in crate::backup) fn enable_v2(command: &mut Command) {
    command.env("ETCD_ENABLE_V2", "true");
}

pub(in crate::backup) async fn run(program: &Path, args: &[&str], deadline: Duration) -> Result<String, BackupError> {
    run_command(program, clean_command(program), args, deadline).await
}

/// Like [`run`], with the v2 commands of etcdctl.
pub(in crate::backup) async fn run_v2(
    program: &Path,
    args: &[&str],
    deadline: Duration,
) -> Result<String, BackupError> {
    let mut command = clean_command(program);
    command.env("ETCDCTL_API", "2");
    run_command(program, command, args, deadline).await
}

async fn run_command(
    program: &Path,
    mut command: Command,
    args: &[&str],
    deadline: Duration,
) -> Result<String, BackupError> {
    let cannot_run = |reason: String| BackupError::CannotRun { program: program.to_owned(), reason };
    command.args(args).stdin(Stdio::null());
    let name = program.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let line = std::iter::once(name.as_str()).chain(args.iter().take(2).copied()).collect::<Vec<_>>().join(" ");
    let output = match tokio::time::timeout(deadline, command.output()).await {
        Ok(output) => output.map_err(|error| cannot_run(error.to_string()))?,
        Err(_) => {
            let status = format!("timed out after {deadline:?}");
            let message = "nothing".to_owned();
            return Err(BackupError::Tool { command: line, status, said: message });
        }
    };
    if !output.status.success() {
        let message = if output.stderr.is_empty() { &output.stdout } else { &output.stderr };
        let tail = &message[message.len().saturating_sub(400)..];
        return Err(BackupError::Tool {
            command: line,
            status: output.status.to_string(),
            said: quote_untrusted(tail),
        });
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// How a test restore is started.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::backup) enum Start<'a> {
    /// From a restored snapshot, which has no peers.
    Plain,
    /// From a v2 backup.
    ForceNewCluster { network: &'a Network },
}

const NO_PEERS: &Network = &Network::Shared { why: String::new() };

impl<'a> Start<'a> {
    fn network(self) -> &'a Network {
        match self {
            Self::Plain => NO_PEERS,
            Self::ForceNewCluster { network } => network,
        }
    }
}

/// A running restored copy. Stopping or dropping it ends the process and removes its socket directory.
pub(in crate::backup) struct TestRestore {
    pub client: Client,
    process: Child,
    log: PathBuf,
    _dir: tempfile::TempDir,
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
        let network = start.network();
        // Do not use the backup directory, because the length of a socket path is limited.
        let socket_dir = tempfile::Builder::new()
            .prefix("quorate-trial-")
            .permissions(std::fs::Permissions::from_mode(0o700))
            .tempdir()
            .map_err(|error| BackupError::file(std::env::temp_dir(), &error))?;
        let file_error = |error: std::io::Error| BackupError::file(socket_dir.path(), &error);
        let log = socket_dir.path().join("log");
        let log_file = std::fs::File::create(&log).map_err(file_error)?;
        let addresses = Addresses::pick(release, socket_dir.path(), network).map_err(file_error)?;
        let client_url = if by_certificate { addresses.client.replace("://", "s://") } else { addresses.client };
        let wrapper = [WRAPPER_HEAD, &network.preparation(), WRAPPER_SCRIPT].concat();
        let prefix = network.prefix();
        let mut words = prefix.iter().copied().chain(["/bin/sh", "-c", &wrapper, "quorate-trial"]);
        let program = words.next().unwrap_or("/bin/sh");
        let mut command = clean_command(Path::new(program));
        command
            .args(words)
            .arg(network.relay().unwrap_or(Path::new("")))
            .arg(release.dir.join("etcd"))
            .args(["--name", NAME, "--data-dir"])
            .arg(data_dir)
            .args(["--listen-client-urls", &client_url, "--advertise-client-urls", "http://localhost:2379"])
            .args(["--listen-peer-urls", &addresses.peer, "--initial-advertise-peer-urls", PEER_URL])
            .args(["--initial-cluster", INITIAL_CLUSTER]);
        if matches!(start, Start::ForceNewCluster { .. }) {
            command.arg("--force-new-cluster");
            enable_v2(&mut command);
        } else {
            // Even a lone member waits for a random part of its election timeout before it leads.
            command.args(["--heartbeat-interval", "10", "--election-timeout", "100"]);
        }
        if network.relay().is_some() {
            command.env(relay::ADDRESS, ISOLATED_CLIENT);
        }
        let mut tls = None;
        if by_certificate {
            tls = Some(root_login::set_up(&mut command, socket_dir.path()).map_err(file_error)?);
        }
        block_outgoing_connections(&mut command);
        // The gateway is not needed, and 3.4.45 panics if its gateway cannot reach it on a socket.
        command.env("ETCD_ENABLE_GRPC_GATEWAY", "false");
        command
            .current_dir(socket_dir.path())
            .stdin(Stdio::piped())
            .stdout(log_file.try_clone().map_err(file_error)?)
            .stderr(log_file);
        let process = command
            .spawn()
            .map_err(|error| BackupError::CannotRun { program: program.into(), reason: error.to_string() })?;
        let client = Client::new(Endpoint {
            label: format!("the restored copy under etcd {}", release.version),
            dial: addresses.dialer,
            tls,
            http: Vec::new(),
            login: release.login.clone(),
            deadline: deadline_for(size),
        });
        Ok(Self { client, process, log, _dir: socket_dir })
    }

    async fn await_ready(&mut self, release: &Release, size: Bytes, start: Start<'_>) -> Result<(), BackupError> {
        let limit = deadline_for(size);
        let end = Instant::now() + limit;
        let mut tick = tokio::time::interval(Duration::from_millis(50));
        loop {
            tick.tick().await;
            if let Ok(Some(status)) = self.process.try_wait() {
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
        BackupError::TrialStart { version: release.version.clone(), reason, log: tail(&self.log) }
    }

    /// Stops the copy and waits until it has exited.
    pub(in crate::backup) async fn stop(mut self) {
        self.client.close().await;
        drop(self.process.stdin.take());
        // The wrapper script kills it at once. If the wrapper hangs, `kill_on_drop` kills that.
        let _ = tokio::time::timeout(TOOL_TIMEOUT, self.process.wait()).await;
    }
}

/// The addresses of a copy in an isolated network, where all ports are free.
const ISOLATED_CLIENT: &str = "127.0.0.1:2379";
const ISOLATED_PEER: &str = "127.0.0.1:2380";

/// The addresses that a test restore listens on.
struct Addresses {
    client: String,
    peer: String,
    dialer: Dialer,
}

impl Addresses {
    fn pick(release: &Release, socket_dir: &Path, network: &Network) -> std::io::Result<Self> {
        if release.listens_on == TrialListens::UnixSocket {
            // etcd creates the sockets in its working directory, named by host and port.
            let dialer = dialer_to_socket(socket_dir.join("client:1"));
            return Ok(Self { client: "unix://client:1".to_owned(), peer: "unix://peer:1".to_owned(), dialer });
        }
        if network.relay().is_some() {
            let dialer = dialer_to_socket(socket_dir.join(relay::SOCKET));
            return Ok(Self {
                client: format!("http://{ISOLATED_CLIENT}"),
                peer: format!("http://{ISOLATED_PEER}"),
                dialer,
            });
        }
        // Bind both ports at once, so that they differ.
        let client = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let peer = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let client = client.local_addr()?;
        let peer = peer.local_addr()?;
        Ok(Self { client: format!("http://{client}"), peer: format!("http://{peer}"), dialer: dialer_to(client) })
    }
}

pub(in crate::backup) fn dialer_to(address: SocketAddr) -> Dialer {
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

/// Returns the end of a log, escaped for display.
pub(in crate::backup) fn tail(log: &Path) -> String {
    use std::io::{Read, Seek, SeekFrom};
    let mut bytes = Vec::new();
    let read = std::fs::File::open(log).and_then(|mut file| {
        let length = file.metadata()?.len();
        file.seek(SeekFrom::Start(length.saturating_sub(LOG_TAIL)))?;
        file.take(LOG_TAIL).read_to_end(&mut bytes)
    });
    if let Err(error) = read {
        return format!("  (its log cannot be read: {error})");
    }
    let text = String::from_utf8_lossy(&bytes);
    let lines: Vec<_> = text.lines().collect();
    let shown = lines.iter().skip(lines.len().saturating_sub(LOG_LINES));
    shown.map(|line| format!("  {}", line.escape_debug())).collect::<Vec<_>>().join("\n")
}
