//! Runs one command over a link: feeds its input, reads its output, enforces its limits, and reports how it exited.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::OnceCell;

use super::command::{Output, Privilege, STDERR_LIMIT};
use super::connect_errors::explain_not_started;
use super::error::not_again;
use super::framing::{Mark, MarkFinder, Progress, RemoteProcess, STOP, words};
use super::link::{Ended, Link, LinkError, Running, spawn_local};
use super::pace::Pace;
use super::spare::{Loan, Spare};
use super::ssh::SshLink;
use super::talk::talk;
use super::{Host, HostError};
use crate::spec::model::Become;
use crate::units::Bytes;

/// The size of the chunks that are read and sent.
pub(super) const PIECE: usize = 256 * 1024;

/// The timeout for stopping a command. The stop script itself waits two seconds before it kills.
const STOP_TIME: Duration = Duration::from_secs(5);

/// How many times a command is started if the connection is lost each time before the host accepts it.
const MOST_BEGINS: u32 = 3;

/// A started command, and the connection that it runs through.
type Begun = (Running, Option<Arc<SshLink>>);

/// One command with its limits.
pub(super) struct Job<'a> {
    /// For messages.
    pub what: String,
    pub program: &'a str,
    pub args: &'a [&'a str],
    pub privilege: Privilege,
    pub input: Input<'a>,
    pub deadline: Duration,
    /// The command also times out if no byte is sent or received for this long.
    pub stall: Option<Duration>,
    /// The maximum size of stdout.
    pub most: Bytes,
}

pub(super) enum Input<'a> {
    Bytes(&'a [u8]),
    File { file: tokio::fs::File, pace: Pace, progress: &'a (dyn Fn(Bytes) + Send + Sync) },
}

impl<'a> Job<'a> {
    /// Returns a copy for a retry, unless the input is a file, which may already be partly read.
    fn again(&self) -> Option<Job<'a>> {
        let Input::Bytes(bytes) = self.input else { return None };
        Some(Job { what: self.what.clone(), input: Input::Bytes(bytes), ..*self })
    }
}

/// Why a command's streams were abandoned.
pub(super) enum Broken {
    TooMuch,
    Sink(std::io::Error),
    Source(std::io::Error),
}

/// What is known about a command while it runs.
#[derive(Default)]
pub(super) struct Watch {
    /// The number of bytes transferred in either direction.
    moved: AtomicU64,
    /// Set once the command has started. Contains its process, if the host reported it.
    pub started: OnceCell<Option<RemoteProcess>>,
    /// A signal killed it before it started.
    killed_at_birth: AtomicBool,
}

impl Watch {
    pub(super) fn count(&self, bytes: usize) {
        self.moved.fetch_add(bytes as u64, Ordering::Relaxed);
    }
}

impl Host {
    /// Runs `job`, and writes its stdout to `sink`.
    pub(super) async fn perform(
        &self,
        job: Job<'_>,
        sink: &mut (dyn AsyncWrite + Send + Unpin),
    ) -> Result<Output, HostError> {
        let start_error =
            |reason: String| HostError::Start { host: self.label().into(), command: job.what.clone(), reason };
        if job.program.is_empty() || job.program.starts_with('-') {
            return Err(start_error("a program name must not be empty or start with a dash".into()));
        }
        if job.program.contains('\0') || job.args.iter().any(|arg| arg.contains('\0')) {
            return Err(start_error("an argument contains a NUL byte".into()));
        }
        let mark = Mark::new().map_err(|error| start_error(format!("cannot generate random numbers: {error}")))?;
        let words = words(self.become_(), job.privilege, &mark, job.program, job.args);
        let mut job = job;
        let mut begins = 0;
        loop {
            begins += 1;
            // Retry locally, because Ctrl-C in the terminal reaches a new process before it has its own process group.
            let again = job.again().filter(|_| matches!(self.link(), Link::Local) && begins < MOST_BEGINS);
            let watch = Watch::default();
            let Some(begun) = self.begin(&job.what, &words, job.deadline).await? else {
                return Err(self.overdue(job.what, job.deadline, job.privilege, &watch).await);
            };
            let result = self.drive(job, &mark, begun, &mut *sink, &watch).await;
            match again {
                Some(same) if watch.killed_at_birth.load(Ordering::Relaxed) => job = same,
                _ => return result,
            }
        }
    }

    /// Like [`Self::perform`], in a persistent session. `input` is what that session reads.
    pub(super) async fn perform_in(
        &self,
        loan: &mut Loan,
        job: Job<'_>,
        input: &[u8],
        sink: &mut (dyn AsyncWrite + Send + Unpin),
    ) -> Result<Output, HostError> {
        let Some(spare) = loan.take() else {
            return Err(self.transfer(&job.what, "its session is in use"));
        };
        self.count_round_trip();
        let watch = Watch::default();
        let bounds = (job.deadline, job.stall);
        let (what, privilege, link) = (job.what.clone(), job.privilege, Some(loan.link()));
        let become_ = if privilege == Privilege::Elevated { self.become_() } else { Become::No };
        let work = self.talk_in(loan, spare, become_, (&job.what, input), (sink, job.most), &watch);
        self.bounded(work, (what, privilege, link), bounds, &watch).await
    }

    async fn talk_in(
        &self,
        loan: &mut Loan,
        mut spare: Spare,
        become_: Become,
        (what, input): (&str, &[u8]),
        output: (&mut (dyn AsyncWrite + Send + Unpin), Bytes),
        watch: &Watch,
    ) -> Result<Output, HostError> {
        let talked = talk(&mut spare.running, &spare.mark, input, output, watch).await;
        let talked = talked.map_err(|broken| self.broken(what, broken))?;
        if let Some(status) = talked.status {
            if talked.whole {
                loan.give_back(spare);
            }
            return Ok(Output { status: Some(status), stdout: Vec::new(), stderr: talked.stderr });
        }
        let [out, err] = &talked.noise;
        self.ended(what, become_, spare.running.ended, (talked.stderr, out, err), watch).await
    }

    async fn drive(
        &self,
        job: Job<'_>,
        mark: &Mark,
        (running, link): Begun,
        sink: &mut (dyn AsyncWrite + Send + Unpin),
        watch: &Watch,
    ) -> Result<Output, HostError> {
        let Job { what, privilege, input, deadline, stall, most, .. } = job;
        let become_ = if privilege == Privilege::Elevated { self.become_() } else { Become::No };
        let work = self.converse(&what, (become_, mark), running, (input, sink, most), watch);
        self.bounded(work, (what.clone(), privilege, link), (deadline, stall), watch).await
    }

    /// Waits for `work` within its limits. A command that is abandoned is stopped on the host.
    async fn bounded(
        &self,
        work: impl Future<Output = Result<Output, HostError>>,
        (what, privilege, link): (String, Privilege, Option<Arc<SshLink>>),
        (deadline, stall): (Duration, Option<Duration>),
        watch: &Watch,
    ) -> Result<Output, HostError> {
        tokio::select! {
            result = tokio::time::timeout(deadline, work) => match result {
                Ok(result) => match result {
                    Err(HostError::TooMuchOutput { .. } | HostError::Transfer { .. }) => {
                        self.stop(privilege, watch).await;
                        result
                    }
                    Err(HostError::Lost { host, command, reason }) => {
                        Err(self.interrupted((host, command, reason), link, privilege, watch).await)
                    }
                    other => other,
                }
                Err(_) => Err(self.overdue(what, deadline, privilege, watch).await),
            },
            bound = stalled(watch, stall) => Err(self.overdue(what, bound, privilege, watch).await),
        }
    }

    /// Starts the command, and returns it with the connection that it runs through, which stays open while it is held.
    /// If the connection was lost, nothing has run, so this reconnects first. Returns `None` if the host did not accept
    /// the command within the deadline.
    async fn begin(&self, what: &str, words: &[String], deadline: Duration) -> Result<Option<Begun>, HostError> {
        let mut tries = 0;
        loop {
            tries += 1;
            self.count_round_trip();
            let (spawned, ssh) = match self.link() {
                Link::Local => (Ok(spawn_local(words)), None),
                Link::Ssh(ssh) => {
                    let link = ssh.current();
                    (tokio::time::timeout(deadline, link.spawn(words)).await, Some((ssh, link)))
                }
            };
            let Ok(spawned) = spawned else { return Ok(None) };
            match (spawned, ssh) {
                (Ok(running), ssh) => return Ok(Some((running, ssh.map(|(_, link)| link)))),
                (Err(LinkError::Lost(reason)), Some((ssh, lost))) if tries < MOST_BEGINS => {
                    let gone = |trouble| self.link_error(what, LinkError::Lost(not_again(&reason, &trouble)));
                    ssh.again(&lost).await.map_err(gone)?;
                }
                (Err(error), _) => return Err(self.link_error(what, error)),
            }
        }
    }

    fn link_error(&self, what: &str, error: LinkError) -> HostError {
        let (host, command) = (self.label().to_owned(), what.to_owned());
        match error {
            LinkError::Lost(reason) => HostError::Lost { host, command, reason },
            LinkError::Start(reason) => HostError::Start { host, command, reason },
        }
    }

    /// Handles a connection that was lost while the command ran. It reconnects and stops what remains of the command,
    /// so that this does not overlap with the next action.
    async fn interrupted(
        &self,
        (host, command, reason): (String, String, String),
        link: Option<Arc<SshLink>>,
        privilege: Privilege,
        watch: &Watch,
    ) -> HostError {
        let (Link::Ssh(ssh), Some(lost)) = (self.link(), link) else {
            return HostError::Lost { host, command, reason };
        };
        match ssh.again(&lost).await {
            Ok(()) => {
                self.stop(privilege, watch).await;
                HostError::Interrupted { host, command, reason }
            }
            Err(trouble) => HostError::Lost { host, command, reason: not_again(&reason, &trouble) },
        }
    }

    async fn converse(
        &self,
        what: &str,
        (become_, mark): (Become, &Mark),
        running: Running,
        (input, sink, most): (Input<'_>, &mut (dyn AsyncWrite + Send + Unpin), Bytes),
        watch: &Watch,
    ) -> Result<Output, HostError> {
        let Running { stdin, stdout, stderr, ended } = running;
        let mut out_finder = MarkFinder::new(mark);
        let mut err_finder = MarkFinder::new(mark);
        let mut errors = Tail::default();
        let streams = async {
            tokio::try_join!(
                pump_out(stdout, &mut out_finder, sink, most, watch),
                pump_err(stderr, &mut err_finder, &mut errors, watch),
            )
        };
        // Once both output streams have ended, nothing reads the input, so do not wait for it.
        let read = tokio::select! {
            read = streams => read.map(|_| ()),
            broken = feed(stdin, input, watch) => Err(broken),
        };
        read.map_err(|broken| self.broken(what, broken))?;
        self.ended(what, become_, ended, (errors.into_bytes(), out_finder.noise(), err_finder.noise()), watch).await
    }

    fn broken(&self, what: &str, broken: Broken) -> HostError {
        match broken {
            Broken::TooMuch => HostError::TooMuchOutput { host: self.label().to_owned(), command: what.into() },
            Broken::Sink(error) => self.transfer(what, format!("cannot store its output: {error}")),
            Broken::Source(error) => self.transfer(what, format!("cannot read its input: {error}")),
        }
    }

    /// Called once both streams have ended. Returns how the command exited, or explains from their noise why it never
    /// started.
    async fn ended(
        &self,
        what: &str,
        become_: Become,
        ended: impl Future<Output = Result<Ended, LinkError>>,
        (stderr, out_noise, err_noise): (Vec<u8>, &[u8], &[u8]),
        watch: &Watch,
    ) -> Result<Output, HostError> {
        let status = match ended.await.map_err(|error| self.link_error(what, error))? {
            Ended::Code(code) => Some(code),
            Ended::Signal => None,
        };
        if watch.started.initialized() {
            return Ok(Output { status, stdout: Vec::new(), stderr });
        }
        watch.killed_at_birth.store(status.is_none(), Ordering::Relaxed);
        let trouble = explain_not_started(become_, status, out_noise, err_noise);
        let host = self.label().to_owned();
        Err(HostError::Access { host, command: what.into(), reason: trouble.reason, fix: trouble.fix })
    }

    pub(super) fn transfer(&self, path: &str, reason: impl Into<String>) -> HostError {
        HostError::Transfer { host: self.label().to_owned(), path: path.to_owned(), reason: reason.into() }
    }

    /// Stops a command that timed out. If the host does not accept the stop command either, the connection counts as
    /// lost.
    async fn overdue(&self, command: String, bound: Duration, privilege: Privilege, watch: &Watch) -> HostError {
        let host = self.label().to_owned();
        match self.stop(privilege, watch).await {
            Stopped::Told | Stopped::NothingToTell => HostError::Deadline { host, command, deadline: bound },
            Stopped::NoAnswer => HostError::Lost {
                host,
                command,
                reason: format!("no response within {bound:?}, and the host does not respond to a second command"),
            },
        }
    }

    async fn stop(&self, privilege: Privilege, watch: &Watch) -> Stopped {
        let Some(Some(process)) = watch.started.get() else { return Stopped::NothingToTell };
        let Ok(mark) = Mark::new() else { return Stopped::NothingToTell };
        let (pid, started, group) = (process.pid.to_string(), process.started.to_string(), process.group.to_string());
        let args = ["-c", STOP, "sh", &pid, &started, &group];
        let words = words(self.become_(), privilege, &mark, "sh", &args);
        self.count_round_trip();
        let tell = async {
            let Running { stdin, mut stdout, mut stderr, ended } = self.link().spawn(&words).await?;
            drop(stdin);
            let (mut out, mut err) = (tokio::io::sink(), tokio::io::sink());
            // Its output is not needed, and a broken stream shows up in its exit status.
            let _ = tokio::join!(tokio::io::copy(&mut stdout, &mut out), tokio::io::copy(&mut stderr, &mut err));
            ended.await
        };
        match tokio::time::timeout(STOP_TIME, tell).await {
            Ok(Ok(_)) => Stopped::Told,
            Ok(Err(LinkError::Start(_))) => Stopped::NothingToTell,
            Ok(Err(LinkError::Lost(_))) | Err(_) => Stopped::NoAnswer,
        }
    }
}

enum Stopped {
    Told,
    /// The command's process is unknown or never started, or the host refuses a second session.
    NothingToTell,
    NoAnswer,
}

/// Completes when no bytes have been transferred for `bound`.
async fn stalled(watch: &Watch, bound: Option<Duration>) -> Duration {
    let Some(bound) = bound else { return std::future::pending().await };
    loop {
        let before = watch.moved.load(Ordering::Relaxed);
        tokio::time::sleep(bound).await;
        if watch.moved.load(Ordering::Relaxed) == before {
            return bound;
        }
    }
}

/// Sends the input and closes it. This only returns if the source cannot be read. Write errors are ignored, because a
/// command may exit without reading all of its input.
async fn feed(mut stdin: Box<dyn AsyncWrite + Send + Unpin>, input: Input<'_>, watch: &Watch) -> Broken {
    match input {
        Input::Bytes(bytes) => {
            for piece in bytes.chunks(PIECE) {
                if stdin.write_all(piece).await.is_err() {
                    break;
                }
                watch.count(piece.len());
            }
        }
        Input::File { mut file, mut pace, progress } => {
            let mut piece = vec![0; PIECE];
            let mut sent = 0;
            loop {
                match file.read(&mut piece).await {
                    Ok(0) => break,
                    Ok(length) => {
                        if stdin.write_all(&piece[..length]).await.is_err() {
                            break;
                        }
                        sent += length as u64;
                        watch.count(length);
                        progress(Bytes(sent));
                        pace.wait(Bytes(sent)).await;
                    }
                    Err(error) => return Broken::Source(error),
                }
            }
        }
    }
    let _ = stdin.shutdown().await;
    drop(stdin);
    std::future::pending().await
}

async fn pump_out(
    mut stream: Box<dyn AsyncRead + Send + Unpin>,
    finder: &mut MarkFinder,
    sink: &mut (dyn AsyncWrite + Send + Unpin),
    most: Bytes,
    watch: &Watch,
) -> Result<(), Broken> {
    let mut piece = vec![0; PIECE];
    let mut total = 0;
    // Treat a broken stream as ended. The command's exit status explains the rest.
    while let Ok(length @ 1..) = stream.read(&mut piece).await {
        watch.count(length);
        let first;
        let bytes = if watch.started.initialized() {
            &piece[..length]
        } else {
            match finder.feed(&piece[..length]) {
                Progress::Waiting => continue,
                Progress::Flooded => return Err(Broken::TooMuch),
                Progress::Started { process, first: bytes } => {
                    let _ = watch.started.set(process);
                    first = bytes;
                    &first[..]
                }
            }
        };
        total += bytes.len() as u64;
        if total > most.0 {
            return Err(Broken::TooMuch);
        }
        sink.write_all(bytes).await.map_err(Broken::Sink)?;
    }
    sink.flush().await.map_err(Broken::Sink)
}

async fn pump_err(
    mut stream: Box<dyn AsyncRead + Send + Unpin>,
    finder: &mut MarkFinder,
    errors: &mut Tail,
    watch: &Watch,
) -> Result<(), Broken> {
    let mut piece = vec![0; 16 * 1024];
    let mut started = false;
    while let Ok(length @ 1..) = stream.read(&mut piece).await {
        watch.count(length);
        if started {
            errors.push(&piece[..length]);
        } else {
            match finder.feed(&piece[..length]) {
                Progress::Waiting => {}
                Progress::Flooded => return Err(Broken::TooMuch),
                Progress::Started { first, .. } => {
                    started = true;
                    errors.push(&first);
                }
            }
        }
    }
    Ok(())
}

/// The last bytes of a stream.
#[derive(Default)]
pub(super) struct Tail(Vec<u8>);

impl Tail {
    pub(super) fn push(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
        if self.0.len() > 2 * STDERR_LIMIT {
            self.0.drain(..self.0.len() - STDERR_LIMIT);
        }
    }

    pub(super) fn into_bytes(mut self) -> Vec<u8> {
        let from = self.0.len().saturating_sub(STDERR_LIMIT);
        self.0.split_off(from)
    }
}
