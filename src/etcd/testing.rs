//! Test support for this module and `backup`: scripted servers, and real etcd members as plain processes.

use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::{Duration, Instant};

use tokio::net::{TcpListener, TcpStream};

use super::{Client, Dialer, Endpoint, Health, TlsAccess};
use crate::host::ByteStream;

/// Returns a dialer for a local port.
pub(crate) fn dialer(port: u16) -> Dialer {
    Arc::new(move || {
        Box::pin(async move {
            let stream = TcpStream::connect(("127.0.0.1", port)).await?;
            stream.set_nodelay(true)?;
            Ok(Box::new(stream) as Box<dyn ByteStream>)
        })
    })
}

pub(crate) fn client(port: u16, tls: Option<TlsAccess>, deadline: Duration) -> Client {
    Client::new(Endpoint {
        label: "m1 (test)".to_owned(),
        dial: dialer(port),
        tls,
        http: Vec::new(),
        login: None,
        deadline,
    })
}

/// Starts a server that passes each connection to `handle`. It lives as long as the test's runtime.
pub(crate) async fn serve<F, Fut>(handle: F) -> u16
where
    F: Fn(TcpStream) -> Fut + Send + 'static,
    Fut: Future<Output = ()> + Send + 'static,
{
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(handle(stream));
        }
    });
    port
}

/// Polls until `check` returns a value. After `limit`, fails the test with the last error.
pub(crate) async fn eventually<T, E: std::fmt::Display, Fut: Future<Output = Result<T, E>>>(
    what: &str,
    limit: Duration,
    mut check: impl FnMut() -> Fut,
) -> T {
    let end = Instant::now() + limit;
    let mut tick = tokio::time::interval(Duration::from_millis(50));
    loop {
        tick.tick().await;
        match check().await {
            Ok(value) => return value,
            Err(error) if Instant::now() >= end => panic!("{what}: timed out after {limit:?}: {error}"),
            Err(_) => {}
        }
    }
}

/// Returns the directory of a real etcd release. `QUORATE_TEST_ETCD` names a directory that contains `VERSION/etcd` or
/// `KEY/VERSION/etcd`.
pub(crate) fn release(version: &str) -> PathBuf {
    let root = PathBuf::from(std::env::var_os("QUORATE_TEST_ETCD").expect("QUORATE_TEST_ETCD is not set"));
    let nested = std::fs::read_dir(&root).into_iter().flatten().flatten().map(|entry| entry.path());
    let found =
        std::iter::once(root.clone()).chain(nested).map(|dir| dir.join(version)).find(|dir| dir.join("etcd").is_file());
    found.unwrap_or_else(|| panic!("no etcd {version} under {}", root.display()))
}

/// A real single-member cluster. It is killed on drop.
pub(crate) struct RealMember {
    process: Child,
    pub setup: MemberSetup,
}

/// Where and how a real member runs.
pub(crate) struct MemberSetup {
    release: PathBuf,
    scheme: &'static str,
    extra: Vec<String>,
    pub client_port: u16,
    pub peer_port: u16,
    pub data_dir: PathBuf,
    /// Holds the data directory and the log.
    scratch: tempfile::TempDir,
}

impl Drop for RealMember {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Returns a free local port. It is below the ephemeral range, because an outgoing connection could otherwise take it
/// before the server starts.
pub(crate) fn free_port() -> u16 {
    static NEXT: AtomicU16 = AtomicU16::new(0);
    const FIRST: u16 = 30_000;
    const PORTS: u16 = 2_700;
    // Different test processes start at different offsets.
    let offset = u16::try_from(std::process::id().wrapping_mul(97) % u32::from(PORTS)).unwrap();
    for _ in 0..PORTS {
        let step = NEXT.fetch_add(1, Ordering::Relaxed) % PORTS;
        let port = FIRST + (offset + step) % PORTS;
        if std::net::TcpListener::bind(("127.0.0.1", port)).is_ok() {
            return port;
        }
    }
    panic!("no free port at or above {FIRST}");
}

impl RealMember {
    /// Starts the member and waits until it is healthy.
    pub(crate) async fn start(release: &Path, extra: &[&str]) -> Self {
        let member = Self::launch(release, "http", extra);
        member.await_healthy().await;
        member
    }

    /// Starts the member with `scheme` on its client port.
    pub(crate) fn launch(release: &Path, scheme: &'static str, extra: &[&str]) -> Self {
        let scratch = tempfile::tempdir().unwrap();
        let data_dir = scratch.path().join("data");
        let client_port = free_port();
        let peer_port = free_port();
        let extra: Vec<_> = extra.iter().map(|&arg| arg.to_owned()).collect();
        let release = release.to_owned();
        let setup = MemberSetup { release, client_port, peer_port, data_dir, scheme, extra, scratch };
        Self { process: setup.spawn(), setup }
    }

    pub(crate) fn client(&self) -> Client {
        client(self.setup.client_port, None, Duration::from_secs(10))
    }

    pub(crate) async fn await_healthy(&self) {
        let client = client(self.setup.client_port, None, Duration::from_secs(2));
        eventually("healthy", Duration::from_secs(60), || async {
            match client.health().await {
                Ok(Health::Healthy) => Ok(()),
                Ok(Health::Unhealthy { said }) => Err(said),
                Err(error) => Err(format!("{error}; its log ends with: {}", self.setup.log_tail())),
            }
        })
        .await;
        client.close().await;
    }

    /// Restarts the member after it was killed.
    pub(crate) async fn restart(&mut self) {
        self.process = self.setup.spawn();
        self.await_healthy().await;
    }

    /// Stops the member with SIGTERM, and starts another release on its data without waiting for it.
    pub(crate) async fn replace(&mut self, release: &Path) {
        let status = std::process::Command::new("kill").arg(self.process.id().to_string()).status().unwrap();
        assert!(status.success());
        assert!(self.wait_for_exit(Duration::from_secs(30)).await.is_some(), "the member did not stop");
        self.setup.release = release.to_owned();
        self.process = self.setup.spawn();
    }

    /// Returns the exit code and the log, if the member exits within this time.
    pub(crate) async fn wait_for_exit(&mut self, within: Duration) -> Option<(Option<i32>, String)> {
        let end = Instant::now() + within;
        while Instant::now() < end {
            if let Ok(Some(status)) = self.process.try_wait() {
                let log = std::fs::read(self.setup.scratch.path().join("etcd.log")).unwrap_or_default();
                return Some((status.code(), String::from_utf8_lossy(&log).into_owned()));
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        None
    }

    /// Kills the member with SIGKILL. The data directory is kept until this is dropped.
    pub(crate) fn kill(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

impl MemberSetup {
    fn log_tail(&self) -> String {
        let log = std::fs::read(self.scratch.path().join("etcd.log")).unwrap_or_default();
        String::from_utf8_lossy(&log[log.len().saturating_sub(1000)..]).into_owned()
    }

    fn spawn(&self) -> Child {
        let client = format!("{}://127.0.0.1:{}", self.scheme, self.client_port);
        let peer = format!("http://127.0.0.1:{}", self.peer_port);
        let log = std::fs::File::create(self.scratch.path().join("etcd.log")).unwrap();
        std::process::Command::new(self.release.join("etcd"))
            .args(["--name", "m1", "--data-dir"])
            .arg(&self.data_dir)
            .args(["--listen-client-urls", &client, "--advertise-client-urls", &client])
            .args(["--listen-peer-urls", &peer, "--initial-advertise-peer-urls", &peer])
            .args(["--initial-cluster", &format!("m1={peer}")])
            .args(&self.extra)
            .stdin(Stdio::null())
            .stdout(log.try_clone().unwrap())
            .stderr(log)
            .spawn()
            .unwrap()
    }
}
