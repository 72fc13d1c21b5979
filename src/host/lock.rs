//! A lock on a host that is tied to the connection. A constant script holds it there for as long as quorate sends
//! heartbeats. It is released when quorate exits (even by kill -9), when the connection is lost, or when no heartbeat
//! arrives for too long.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::sync::{Notify, oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::command::Privilege;
use super::connect_errors::{ConnectFailure, explain_not_started};
use super::framing::{Marker, MarkerFinder, words};
use super::link::{Exit, Link, LinkError, Running};
use super::reconnect::Reconnecting;
use super::{Host, HostError};
use crate::clock::since_boot;
use crate::erased::tasks;
use crate::kubernetes::Lease;
use crate::spec::model::Become;
use crate::units::host_text::sanitize;
use crate::units::{Fix, Hinted};

pub(super) const SCRIPT: &str =
    concat!("# shellcheck disable=SC2317,SC2034,SC2030,SC2031\n", super::file_helpers!(), include_str!("lock.sh"));

/// The interval between heartbeats.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(5);

/// A busy host responds as late as a distant one. So while it seems distant, its first heartbeats follow each other closely.
const MEASURING_BEATS: u32 = 20;
const MEASURING_INTERVAL: Duration = Duration::from_millis(100);

/// How long to wait for the response to a heartbeat before the lock counts as lost.
const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(20);

/// A heartbeat response that is at most this old counts as current.
const MAX_HEARTBEAT_AGE: Duration = Duration::from_secs(10);

/// How long the host keeps the lock without a heartbeat. This is longer than quorate takes to notice the loss, so no
/// other run can take the lock while this one still relies on it.
const LOCK_TTL: Duration = Duration::from_secs(60);

/// How many times the script tries to take the lock, 0.1 s apart, because the previous holder may be about to exit.
const FIRST_LOCK_ATTEMPTS: u32 = 20;

/// The holder of the first lock waits longer for the other locks than a competitor waits for the first. So if two runs
/// start at the same moment, the second gives up first, and the first gets all locks.
const OTHER_LOCK_ATTEMPTS: u32 = 60;

/// The timeout from the start of the script to its first line of output.
const ACQUIRE_TIMEOUT: Duration = Duration::from_secs(30);

/// How long the script has to exit after it is told to.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(5);

/// The maximum length of a line from the script, which truncates a holder's record to 4000 bytes.
const MAX_LINE_LEN: usize = 8 * 1024;

/// The maximum amount of the script's stderr that is kept.
const MAX_STDERR: usize = 4 * 1024;

const TAKEN: &str = "another run has taken it";

/// Without a confirmation for this long, another run may soon take the lock. A Lease lasts 40 seconds.
const MAX_UNCONFIRMED: Duration = Duration::from_secs(30);

/// A request for a lock.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LockRequest {
    /// An absolute directory on the host. It is created if it is missing.
    pub folder: String,
    /// The lock is `FOLDER/NAME.lock`.
    pub name: String,
    /// One line that identifies this run to any other that finds the lock taken.
    pub record: String,
    /// The lock's role among the locks that are taken together.
    pub place: LockPlace,
}

/// Distinguishes the first of several locks, which decides who gets them all, from the others.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LockPlace {
    First,
    Other,
}

impl LockPlace {
    fn tries(self) -> u32 {
        match self {
            Self::First => FIRST_LOCK_ATTEMPTS,
            Self::Other => OTHER_LOCK_ATTEMPTS,
        }
    }
}

#[derive(Debug, thiserror::Error)]
pub enum LockError {
    /// Another run holds the lock. `record` is its self-description, which may be empty or arbitrary.
    #[error("{host}: {path} is held")]
    Taken { host: String, path: String, record: String },
    #[error("{host}: cannot take the lock {path}: {reason}")]
    Failed { host: String, path: String, reason: String },
    #[error(transparent)]
    Host(#[from] HostError),
}

impl Hinted for LockError {
    fn fixes(&self) -> Vec<Fix> {
        match self {
            Self::Host(error) => error.fixes(),
            Self::Taken { .. } | Self::Failed { .. } => Vec::new(),
        }
    }
}

/// A held lock. It is released on drop.
#[derive(Debug)]
pub struct HostLock {
    host: String,
    path: String,
    kind: LockKind,
    pulse: LockPulse,
    task: JoinHandle<()>,
}

enum LockKind {
    Script {
        host: Host,
        request: LockRequest,
        /// An earlier run had left a restart timer when this lock was taken.
        found_timer: bool,
        /// Dropping this releases the lock.
        hold: Option<oneshot::Sender<()>>,
    },
    Lease {
        _held: Arc<Lease>,
    },
}

impl std::fmt::Debug for LockKind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Script { request, .. } => request.fmt(f),
            Self::Lease { _held: lease } => lease.fmt(f),
        }
    }
}

/// The heartbeats of a lock. They also show whether the link to its host works.
#[derive(Debug, Clone)]
pub(crate) struct LockPulse {
    state: watch::Receiver<State>,
    request: Arc<Notify>,
}

impl LockPulse {
    /// Sends a heartbeat now, and waits for its response.
    pub async fn echo(&self) -> Result<(), String> {
        self.confirm_since(since_boot()).await
    }

    /// Returns the time since the last heartbeat that got a response was sent, or `None` if the lock is lost.
    pub fn age(&self) -> Option<Duration> {
        match &*self.state.borrow() {
            State::LockProcess { at } => Some(since_boot().saturating_sub(*at)),
            State::Lost { .. } => None,
        }
    }

    /// Waits for the response to a heartbeat that was sent after `since`.
    async fn confirm_since(&self, since: Duration) -> Result<(), String> {
        let mut state = self.state.clone();
        let confirmed = async {
            loop {
                match &*state.borrow_and_update() {
                    State::Lost { why, .. } => return Err(why.clone()),
                    State::LockProcess { at } if *at >= since => return Ok(()),
                    State::LockProcess { .. } => {}
                }
                self.request.notify_one();
                if state.changed().await.is_err() {
                    return Err("it was released".to_owned());
                }
            }
        };
        let limit = HEARTBEAT_TIMEOUT + HEARTBEAT_INTERVAL;
        timeout(limit, confirmed).await.unwrap_or_else(|_| Err(format!("its host did not respond within {limit:?}")))
    }
}

/// The result of an attempt to keep a lock through a lost connection. A failure has its reason.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Relocked {
    Held,
    Unreachable(String),
    /// Another run holds it, or has held it meanwhile.
    Taken(String),
    /// The host no longer knows this run.
    Lost(String),
}

/// Whether a run takes a lock for the first time.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Attempt {
    First,
    Resumed,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum State {
    /// When the last heartbeat that got a response was sent, since boot.
    LockProcess { at: Duration },
    Lost {
        why: String,
        /// When the loss was noticed, since boot.
        at: Duration,
    },
}

impl HostLock {
    /// Keeps renewing a Lease, which locks all pods of a StatefulSet.
    pub(crate) fn of_lease(lease: Lease, host: String, path: String) -> Self {
        let (sender, state) = watch::channel(State::LockProcess { at: since_boot() });
        let lease = Arc::new(lease);
        let pulse = LockPulse { state, request: Arc::default() };
        let task = tasks::spawn(keep_renewed(Arc::downgrade(&lease), sender, Arc::clone(&pulse.request)));
        Self { host, path, pulse, task, kind: LockKind::Lease { _held: lease } }
    }

    pub fn host(&self) -> &str {
        &self.host
    }

    /// Returns the lock's path on the host.
    pub fn path(&self) -> &str {
        &self.path
    }

    /// Returns the request that takes the same lock again.
    pub(crate) fn request(&self) -> Option<&LockRequest> {
        if let LockKind::Script { request, .. } = &self.kind { Some(request) } else { None }
    }

    /// Checks that the lock is still held. This only sends a heartbeat if the last response is too old.
    pub async fn check(&self) -> Result<(), String> {
        self.pulse.confirm_since(since_boot().saturating_sub(MAX_HEARTBEAT_AGE)).await
    }

    /// Returns whether another run is known to have held the lock, without asking the host.
    pub(crate) fn is_taken(&self) -> bool {
        match &self.kind {
            LockKind::Script { host, .. } => host.is_overtaken(),
            LockKind::Lease { .. } => self.pulse.age().is_none(),
        }
    }

    /// Returns whether the lock has gone unconfirmed for so long that it proves nothing.
    pub(crate) fn has_lapsed(&self) -> bool {
        let (State::LockProcess { at } | State::Lost { at, .. }) = *self.pulse.state.borrow();
        since_boot().saturating_sub(at) > MAX_UNCONFIRMED
    }

    pub(crate) fn pulse(&self) -> LockPulse {
        self.pulse.clone()
    }

    /// Returns whether an earlier run had left a restart timer on the host when this lock was taken.
    pub(crate) fn found_timer(&self) -> bool {
        matches!(self.kind, LockKind::Script { found_timer: true, .. })
    }

    /// Checks the lock, and takes it again if it was lost with its connection.
    pub(crate) async fn restore(&mut self) -> Relocked {
        if self.is_taken() {
            return Relocked::Taken(TAKEN.to_owned());
        }
        let Err(why) = self.pulse.echo().await else { return Relocked::Held };
        let LockKind::Script { host, request, .. } = &self.kind else {
            // A Lease goes on trying to renew itself until another run has taken it.
            return if self.pulse.age().is_some() { Relocked::Unreachable(why) } else { Relocked::Taken(why) };
        };
        match host.resume_lock(request).await {
            Ok(lock) => {
                *self = lock;
                Relocked::Held
            }
            Err(LockError::Taken { .. }) => Relocked::Taken(TAKEN.to_owned()),
            Err(LockError::Failed { reason, .. }) => Relocked::Lost(reason),
            Err(LockError::Host(HostError::Connect { reason, .. })) => Relocked::Unreachable(reason),
            Err(LockError::Host(error)) => Relocked::Unreachable(error.to_string()),
        }
    }

    /// Releases the lock, and waits for the host to do so.
    pub async fn release(mut self) {
        let LockKind::Script { hold, .. } = &mut self.kind else { return };
        drop(hold.take());
        // A timeout is harmless, because the lock expires without heartbeats.
        let _ = timeout(RELEASE_TIMEOUT, &mut self.task).await;
    }
}

impl Drop for HostLock {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Host {
    /// Takes a lock on this host. If the host allows only one session per connection, the lock gets a dedicated
    /// connection.
    pub async fn lock(&self, request: &LockRequest) -> Result<HostLock, LockError> {
        self.take_lock(request, Attempt::First).await
    }

    async fn resume_lock(&self, request: &LockRequest) -> Result<HostLock, LockError> {
        let Link::Ssh(ssh) = self.link() else { return self.take_lock(request, Attempt::Resumed).await };
        let link = ssh.current();
        match self.take_lock(request, Attempt::Resumed).await {
            Err(LockError::Host(HostError::Lost { .. })) => {}
            taken => return taken,
        }
        let not_connected = |failure: ConnectFailure| HostError::Connect {
            host: self.label().to_owned(),
            reason: failure.reason,
            fix: failure.fix,
        };
        ssh.reconnect(&link).await.map_err(not_connected)?;
        self.take_lock(request, Attempt::Resumed).await
    }

    async fn take_lock(&self, request: &LockRequest, attempt: Attempt) -> Result<HostLock, LockError> {
        let process = self.start_lock(self.link(), request, attempt).await?;
        let Link::Ssh(link) = self.link() else { return Ok(self.keep(request, process, None)) };
        if link.current().can_open_another_session(self.become_()).await {
            return Ok(self.keep(request, process, None));
        }
        process.end().await;
        let own = self.another_link().await?;
        let process = self.start_lock(&own, request, attempt).await?;
        Ok(self.keep(request, process, Some(own)))
    }

    async fn another_link(&self) -> Result<Link, LockError> {
        let Some((ssh, socket_dir)) = self.ssh() else { return Ok(Link::Local) };
        let link = Reconnecting::connect(ssh, socket_dir).await.map_err(|failure| HostError::Connect {
            host: self.label().to_owned(),
            reason: format!(
                "the host allows only one session per connection, and a second connection failed: {}",
                failure.reason
            ),
            fix: failure.fix,
        })?;
        Ok(Link::Ssh(Box::new(link)))
    }

    async fn start_lock(&self, link: &Link, request: &LockRequest, attempt: Attempt) -> Result<LockProcess, LockError> {
        let command = "script lock".to_owned();
        let host = || self.label().to_owned();
        let start_error = |reason: String| HostError::Start { host: host(), command: command.clone(), reason };
        let one_line = |text: &String| !text.contains(['\n', '\0']);
        let parts = [&request.folder, &request.name, &request.record];
        if !request.folder.starts_with('/') || request.name.contains('/') || !parts.into_iter().all(one_line) {
            let rule = "a lock's directory must be absolute, its name must have no slash, and no part may contain a line \
                 break";
            return Err(start_error(rule.to_owned()).into());
        }
        let marker = Marker::new().map_err(|error| start_error(format!("cannot generate random numbers: {error}")))?;
        let tries = request.place.tries().to_string();
        let ttl = LOCK_TTL.as_secs().to_string();
        let resumes = if attempt == Attempt::Resumed { "yes" } else { "no" };
        let args = ["-s", "--", &request.folder, &request.name, &request.record, &tries, &ttl, resumes];
        let words = words(self.become_(), Privilege::Elevated, &marker, "sh", &args);
        self.count_round_trip();
        let running = link.spawn_resident(&words).await.map_err(|error| self.link_error(&command, error))?;
        let mut process = LockProcess::new(running, &marker);
        let response = timeout(ACQUIRE_TIMEOUT, process.start()).await;
        let path = process.path_of(request, "lock");
        if matches!(&response, Ok(Some(line)) if !line.starts_with("failed")) {
            self.set_timer_dir(process.path_of(request, "timer"));
            self.claim_lock(process.path_of(request, "last"), request.record.clone());
        }
        match response {
            Err(_) => Err(HostError::Deadline { host: host(), command, deadline: ACQUIRE_TIMEOUT }.into()),
            Ok(Some(line)) => match line.split_once(' ').unwrap_or((&line, "")) {
                ("held", rest) => Ok(LockProcess { found_timer: rest == "timer", ..process }),
                ("taken", record) => Err(LockError::Taken { host: host(), path, record: record.to_owned() }),
                ("failed", reason) => {
                    Err(LockError::Failed { host: host(), path, reason: sanitize(reason.as_bytes()) })
                }
                _ => Err(LockError::Failed {
                    host: host(),
                    path,
                    reason: format!("unexpected output {:?}", sanitize(line.as_bytes())),
                }),
            },
            Ok(None) => Err(process.why_not_started(self.become_(), host(), command, path).await),
        }
    }

    fn keep(&self, request: &LockRequest, process: LockProcess, own: Option<Link>) -> HostLock {
        let (sender, state) = watch::channel(State::LockProcess { at: since_boot() });
        let (hold, released) = oneshot::channel();
        let pulse = LockPulse { state, request: Arc::default() };
        let found_timer = process.found_timer;
        let path = process.path_of(request, "lock");
        let heartbeats =
            Heartbeats { state: sender, request: Arc::clone(&pulse.request), latency: Arc::clone(&self.0.latency) };
        let task = tasks::spawn(keep_alive(process, own, heartbeats, released));
        HostLock {
            host: self.label().to_owned(),
            path,
            kind: LockKind::Script { host: self.clone(), request: request.clone(), found_timer, hold: Some(hold) },
            pulse,
            task,
        }
    }
}

async fn keep_renewed(lease: std::sync::Weak<Lease>, state: watch::Sender<State>, request: Arc<Notify>) {
    loop {
        let _ = timeout(HEARTBEAT_INTERVAL, request.notified()).await;
        let Some(lease) = lease.upgrade() else { return };
        let at = since_boot();
        let Ok(renewed) = timeout(HEARTBEAT_TIMEOUT, lease.renew()).await else { continue };
        match renewed {
            Ok(true) => drop(state.send(State::LockProcess { at })),
            Ok(false) => return drop(state.send(State::Lost { why: TAKEN.to_owned(), at })),
            // Until a renewal succeeds, a check of the lock waits, and then fails.
            Err(error) => tracing::debug!(%error, "cannot renew the Lease"),
        }
    }
}

/// What the task that keeps a lock shares with the run.
struct Heartbeats {
    state: watch::Sender<State>,
    request: Arc<Notify>,
    /// The shortest round trip so far, in microseconds.
    latency: Arc<AtomicU64>,
}

/// Sends heartbeats and reads the responses, until the lock is released or lost.
async fn keep_alive(
    mut process: LockProcess,
    own: Option<Link>,
    Heartbeats { state, request, latency }: Heartbeats,
    mut released: oneshot::Receiver<()>,
) {
    let mut beats = 0_u32;
    let why = loop {
        let seems_far = Duration::from_micros(latency.load(Ordering::Relaxed)) > super::script::FAR;
        let interval = if seems_far && beats < MEASURING_BEATS { MEASURING_INTERVAL } else { HEARTBEAT_INTERVAL };
        beats = beats.saturating_add(1);
        tokio::select! {
            () = tokio::time::sleep(interval) => {}
            () = request.notified() => {}
            // The script prints nothing unprompted, so this means that it has ended.
            _ = process.line() => break "its process on the host has exited, or the connection was lost".to_owned(),
            _ = &mut released => {
                process.end().await;
                drop(own);
                return;
            }
        }
        let at = since_boot();
        match timeout(HEARTBEAT_TIMEOUT, process.heartbeat()).await {
            Ok(true) => {
                let took = since_boot().saturating_sub(at);
                latency.fetch_min(u64::try_from(took.as_micros()).unwrap_or(u64::MAX), Ordering::Relaxed);
                let _ = state.send(State::LockProcess { at });
            }
            Ok(false) => break "its process on the host has exited, or the connection was lost".to_owned(),
            Err(_) => break format!("its host did not respond within {HEARTBEAT_TIMEOUT:?}"),
        }
    };
    let _ = state.send(State::Lost { why, at: since_boot() });
}

/// The lock script on the host, and its streams.
struct LockProcess {
    stdin: Box<dyn AsyncWrite + Send + Unpin>,
    stdout: Box<dyn AsyncRead + Send + Unpin>,
    ended: std::pin::Pin<Box<dyn std::future::Future<Output = Result<Exit, LinkError>> + Send>>,
    finder: MarkerFinder,
    /// Bytes that have been read but not yet returned as a line.
    read: Vec<u8>,
    errors: JoinHandle<Vec<u8>>,
    found_timer: bool,
    /// The directory that the script uses in place of the requested one.
    other_dir: Option<String>,
}

impl LockProcess {
    fn new(running: Running, marker: &Marker) -> Self {
        let Running { stdin, stdout, stderr, ended } = running;
        let errors = tokio::spawn(read_tail(stderr));
        Self {
            stdin,
            stdout,
            ended,
            finder: MarkerFinder::new(marker),
            read: Vec::new(),
            errors,
            found_timer: false,
            other_dir: None,
        }
    }

    fn path_of(&self, request: &LockRequest, extension: &str) -> String {
        let dir = self.other_dir.as_ref().unwrap_or(&request.folder);
        format!("{dir}/{}.{extension}", request.name)
    }

    /// Sends the script, and returns the line that says whether it has the lock.
    async fn start(&mut self) -> Option<String> {
        // The shell reads the whole script before running it. The rest of stdin carries the heartbeats.
        let text = format!("{{\n{SCRIPT}\nexit\n}}\n");
        let sent = async {
            self.stdin.write_all(text.as_bytes()).await?;
            self.stdin.flush().await
        };
        // A failed write shows up in the response.
        let _ = sent.await;
        let line = self.line().await?;
        let Some(dir) = line.strip_prefix("in ") else { return Some(line) };
        self.other_dir = Some(dir.to_owned());
        self.line().await
    }

    async fn heartbeat(&mut self) -> bool {
        let sent = async {
            self.stdin.write_all(b"beat\n").await?;
            self.stdin.flush().await
        };
        sent.await.is_ok() && self.line().await.as_deref() == Some("beat")
    }

    /// Returns the script's next line, or `None` at the end. This is cancel safe.
    async fn line(&mut self) -> Option<String> {
        let mut chunk = [0; 1024];
        loop {
            if let Some(end) = self.read.iter().position(|&b| b == b'\n') {
                let line: Vec<u8> = self.read.drain(..=end).collect();
                return Some(String::from_utf8_lossy(&line[..end]).into_owned());
            }
            if self.read.len() > MAX_LINE_LEN {
                return None;
            }
            let length = match self.stdout.read(&mut chunk).await {
                Ok(0) | Err(_) => return None,
                Ok(length) => length,
            };
            let output = super::perform::after_marker(&mut self.finder, &chunk[..length], None).ok()?;
            self.read.extend_from_slice(&output);
        }
    }

    /// Closes the script's input and waits for it to exit.
    async fn end(mut self) {
        let _ = self.stdin.shutdown().await;
        drop(self.stdin);
        let drain = async {
            let mut rest = Vec::new();
            let _ = (&mut self.stdout).take(MAX_LINE_LEN as u64).read_to_end(&mut rest).await;
            let _ = self.ended.await;
        };
        let _ = timeout(RELEASE_TIMEOUT, drain).await;
    }

    async fn why_not_started(mut self, become_: Become, host: String, command: String, path: String) -> LockError {
        drop(self.stdin);
        let status = match timeout(RELEASE_TIMEOUT, &mut self.ended).await {
            Ok(Ok(status)) => status,
            Ok(Err(LinkError::Lost(reason))) => return HostError::Lost { host, command, reason }.into(),
            _ => None,
        };
        let errors = timeout(RELEASE_TIMEOUT, &mut self.errors).await.ok().and_then(Result::ok).unwrap_or_default();
        if self.finder.is_found {
            let reason = format!("its script exited without a response: {}", sanitize(&errors));
            return LockError::Failed { host, path, reason };
        }
        let failure = explain_not_started(become_, status, self.finder.noise(), &errors);
        HostError::Access { host, command, reason: failure.reason, fix: failure.fix }.into()
    }
}

async fn read_tail(mut stream: Box<dyn AsyncRead + Send + Unpin>) -> Vec<u8> {
    let mut kept = Vec::new();
    let mut chunk = [0; 1024];
    while let Ok(length @ 1..) = stream.read(&mut chunk).await {
        kept.extend_from_slice(&chunk[..length]);
        if kept.len() > 2 * MAX_STDERR {
            kept.drain(..kept.len() - MAX_STDERR);
        }
    }
    kept
}
