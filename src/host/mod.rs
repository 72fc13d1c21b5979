//! Access to one machine, over SSH, locally or in a pod. Commands are argument lists, and nothing from a spec or a host is ever
//! pasted into shell text. This module knows nothing about etcd or plans.
//!
//! The inputs are a declared connection, commands, constant scripts and files. The outputs are exit codes, bytes and
//! byte streams, or an error that says whether anything ran. Anything that a login shell, an rc file or a banner prints
//! is stripped from a command's output. Every operation has a timeout, and a command that exceeds it is terminated on
//! its host.
//!
//! Each host has one SSH connection, which closes when its last user is gone, even after kill -9. A lost connection is
//! reestablished, within a time limit. A command that had not started is then run. One that had started is terminated,
//! and its caller decides what to do.

mod command;
mod compat;
mod compression;
mod connect_errors;
mod control_dir;
mod error;
mod forward;
mod framing;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) mod fuzzing;
mod jump;
mod link;
mod lock;
mod login;
mod login_shell;
mod mux;
mod pace;
mod perform;
mod plain_path;
mod reconnect;
mod session_script;
mod spare;
mod ssh;
mod ssh_config;
pub(crate) mod sudo;
#[cfg(test)]
mod tests;
mod transfer;
mod user_master;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

pub use command::{Command, OUTPUT_LIMIT, Output, Privilege, STDERR_LIMIT, Script};
pub use error::HostError;
pub(crate) use forward::is_loopback;
pub use lock::{HostLock, LockError, LockPlace, LockRequest};
use tokio::io::{AsyncRead, AsyncWrite};
pub use transfer::{Sent, Stored, TRANSFER_STALL};

use self::framing::whole_script;
use self::link::Link;
use self::perform::{CommandInput, Job};
use self::reconnect::Reconnecting;
use self::spare::Loan;
use crate::kubernetes::{Helper, KubeError};
use crate::spec::model::{Become, Connection, Ssh};
use crate::units::{Bytes, Hinted};

/// A byte stream to an address as seen from a host.
pub trait ByteStream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> ByteStream for T {}

/// An open connection to one machine. It is cheap to clone, and closes when the last clone is dropped.
#[derive(Clone)]
pub struct Host(Arc<Inner>);

struct Inner {
    label: String,
    become_: Become,
    link: Link,
    /// The settings for opening another connection to the same machine.
    ssh_settings: Option<(Ssh, PathBuf)>,
    round_trips: AtomicU64,
}

pub(crate) struct NotConnected {
    pub error: HostError,
    /// No server answered, so the host may be gone.
    pub is_unanswered: bool,
}

impl Host {
    /// Opens the connection that all other operations use. Sockets are created in `socket_dir` (mode 0700).
    pub async fn connect(connection: &Connection, socket_dir: &Path) -> Result<Self, HostError> {
        Self::open(connection, socket_dir).await.map_err(|failure| failure.error)
    }

    /// Like [`Self::connect`], for a caller that has to tell a lost host from a denied login.
    pub(crate) async fn open(connection: &Connection, socket_dir: &Path) -> Result<Self, NotConnected> {
        let (label, become_, link) = match connection {
            Connection::Local { become_ } => ("local".to_owned(), *become_, Link::Local),
            Connection::Ssh(ssh) => {
                let label = label(ssh);
                match Reconnecting::connect(ssh, socket_dir).await {
                    Ok(link) => (label, ssh.become_, Link::Ssh(Box::new(link))),
                    Err(failure) => {
                        let error = HostError::Connect { host: label, reason: failure.reason, fix: failure.fix };
                        return Err(NotConnected { error, is_unanswered: failure.is_unanswered });
                    }
                }
            }
        };
        let ssh_settings = match connection {
            Connection::Local { .. } => None,
            Connection::Ssh(ssh) => Some((ssh.clone(), socket_dir.to_owned())),
        };
        let round_trips = AtomicU64::new(0);
        Ok(Self(Arc::new(Inner { label, become_, link, ssh_settings, round_trips })))
    }

    pub(crate) fn of_helper(helper: Helper) -> Self {
        let label = format!("{}/{}", helper.set.namespace.name, helper.member);
        let link = Link::Pod(Box::new(helper));
        Self(Arc::new(Inner { label, become_: Become::No, link, ssh_settings: None, round_trips: AtomicU64::new(0) }))
    }

    pub(crate) fn is_pod(&self) -> bool {
        matches!(self.link(), Link::Pod(_))
    }

    /// Returns the pod that this host is, for a member of a StatefulSet.
    pub(crate) fn helper(&self) -> Option<&Helper> {
        if let Link::Pod(helper) = self.link() { Some(helper) } else { None }
    }

    pub(crate) fn kubernetes_error(&self, error: &KubeError) -> HostError {
        HostError::Kubernetes { host: self.label().to_owned(), reason: error.to_string(), fix: error.hints().concat() }
    }

    /// Returns the host's name for messages: `deploy@10.0.0.11`, `local`.
    pub fn label(&self) -> &str {
        &self.0.label
    }

    /// Returns how long a short command may go without a response: its own timeout plus the time allowed for
    /// reconnecting.
    pub fn response_timeout(&self) -> Duration {
        let reconnect = self.ssh().map_or(Duration::ZERO, |(ssh, _)| ssh.reconnect_for.duration());
        command::DEADLINE.saturating_add(reconnect)
    }

    /// Runs a command to completion. A non-zero exit status is not an error: it is returned in the [`Output`].
    pub async fn run(&self, command: &Command) -> Result<Output, HostError> {
        let mut stdout = Vec::new();
        let output = self.receive(command, &mut stdout, OUTPUT_LIMIT).await?;
        Ok(Output { stdout, ..output })
    }

    /// Runs a constant POSIX sh script, which is fed to `sh -s -- ARGS` on stdin. Over SSH, it uses the session that is
    /// kept open for scripts, if that is free.
    pub async fn script(&self, script: &Script, args: &[&str]) -> Result<Output, HostError> {
        let started = Instant::now();
        let output = self.run_script(script, args).await;
        tracing::debug!(host = self.label(), script = script.name, took = ?started.elapsed(), "ran a script");
        output
    }

    async fn run_script(&self, script: &Script, args: &[&str]) -> Result<Output, HostError> {
        let mut words = vec!["-s", "--"];
        words.extend(args);
        let text = whole_script(script.text);
        let mut stdout = Vec::new();
        if let Some((mut loan, mut input)) = self.spare(script, args).await {
            input.extend_from_slice(&text);
            match self.perform_in(&mut loan, script_job(script, &words, &[]), &input, &mut stdout).await {
                // That session had already ended, so nothing ran in it.
                Err(HostError::Access { .. }) => stdout.clear(),
                output => return output.map(|output| Output { stdout, ..output }),
            }
        }
        let output = self.perform(script_job(script, &words, &text), &mut stdout).await?;
        Ok(Output { stdout, ..output })
    }

    /// Opens the script session in advance, for when the latency of the next script matters.
    pub fn prepare_script_session(&self) {
        if let Link::Ssh(ssh) = self.link() {
            ssh.current().keep_spare(self.become_());
        }
    }

    async fn spare(&self, script: &Script, args: &[&str]) -> Option<(Loan, Vec<u8>)> {
        let (Link::Ssh(ssh), Privilege::Elevated) = (self.link(), script.privilege) else { return None };
        let link = ssh.current();
        let opened = tokio::time::timeout(script.deadline, link.take_spare(self.become_())).await;
        let loan = opened.ok()??;
        let header = loan.header(args)?;
        Some((loan, header))
    }

    /// Runs a command and streams its stdout into `sink`. The `stdout` of the [`Output`] stays empty.
    pub async fn receive(
        &self,
        command: &Command,
        sink: &mut (dyn AsyncWrite + Send + Unpin),
        limit: Bytes,
    ) -> Result<Output, HostError> {
        let args: Vec<&str> = command.args.iter().map(String::as_str).collect();
        let job = Job {
            what: command.program.clone(),
            program: &command.program,
            args: &args,
            privilege: command.privilege,
            input: CommandInput::Bytes(&command.stdin),
            deadline: command.deadline,
            stall: None,
            max_output: limit,
        };
        self.perform(job, sink).await
    }

    /// Connects to `address`:`port` as seen from the host. Over SSH, only the first read shows whether anything is
    /// listening. If not, that read fails with `ConnectionRefused` and the reason.
    pub async fn dial(&self, address: &str, port: u16, deadline: Duration) -> Result<Box<dyn ByteStream>, HostError> {
        self.dial_within(address, port, deadline).await
    }

    /// Returns the number of round trips to the host so far. Commands, scripts and transfers count, but traffic on open
    /// streams does not.
    pub fn round_trips(&self) -> u64 {
        self.0.round_trips.load(Ordering::Relaxed)
    }

    /// Drops this clone. If it was the last one, the connection closes immediately.
    pub async fn close(self) {
        drop(self);
    }

    fn link(&self) -> &Link {
        &self.0.link
    }

    fn ssh(&self) -> Option<(&Ssh, &Path)> {
        self.0.ssh_settings.as_ref().map(|(ssh, socket_dir)| (ssh, socket_dir.as_path()))
    }

    fn become_(&self) -> Become {
        self.0.become_
    }

    fn count_round_trip(&self) {
        self.0.round_trips.fetch_add(1, Ordering::Relaxed);
    }
}

fn label(ssh: &Ssh) -> String {
    let mut label = match &ssh.user {
        Some(user) => format!("{user}@{}", ssh.destination),
        None => ssh.destination.clone(),
    };
    if let Some(port) = ssh.port {
        label.push_str(&format!(" port {port}"));
    }
    label
}

fn script_job<'a>(script: &Script, words: &'a [&'a str], input: &'a [u8]) -> Job<'a> {
    Job {
        what: format!("script {}", script.name),
        program: "sh",
        args: words,
        privilege: script.privilege,
        input: CommandInput::Bytes(input),
        deadline: script.deadline,
        stall: None,
        max_output: OUTPUT_LIMIT,
    }
}
