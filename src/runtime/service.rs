//! Stops and starts a member, and reports what is currently running.

use std::time::Duration;

use super::response::Response;
use crate::runtime::RuntimeError;
use crate::units::Sha256;
use crate::units::host_text::identifier;

/// The extra time that a script may take beyond what it waits for.
pub(super) const MARGIN: Duration = Duration::from_secs(30);

/// The number of log lines that are reported when a member dies.
pub(super) const LAST_LINES: &str = "20";

/// How long a plain process is watched after it starts. A Type=notify unit reports its own readiness.
pub(crate) const START_WATCH: Duration = Duration::from_millis(60);

const SIGTERM: i32 = 15;

/// How a process exited.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Exit {
    Code(i32),
    Signal(i32),
    /// systemd reports that the kernel's OOM killer killed it.
    OutOfMemory,
}

impl Exit {
    /// Returns whether this is a clean stop. etcd re-raises the signal that stopped it. As PID 1 it exits with 0, and
    /// under a wrapper with 143.
    pub fn is_clean(self) -> bool {
        matches!(self, Self::Code(0 | 143) | Self::Signal(SIGTERM))
    }
}

impl std::fmt::Display for Exit {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Code(code) => write!(f, "exit status {code}"),
            // With cgroups v1, systemd cannot detect an OOM kill.
            Self::Signal(9) => f.write_str(
                "killed by signal 9, either by the kernel's OOM killer (check `journalctl -k`) or by another process",
            ),
            Self::Signal(signal) => write!(f, "killed by signal {signal}"),
            Self::OutOfMemory => f.write_str("killed by the kernel: out of memory"),
        }
    }
}

/// The disk space that a member must have before it is stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Room {
    /// No check, because the member is being rolled back.
    Whatever,
    /// Enough for the next start.
    ForStart,
    /// Enough for a copy of its data as well.
    ForCopy,
}

impl Room {
    pub(super) fn word(self) -> &'static str {
        match self {
            Self::Whatever => "",
            Self::ForStart => "start",
            Self::ForCopy => "copy",
        }
    }
}

/// The outcome of a stop.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StopOutcome {
    /// It was running, and no process has its data open any more.
    Stopped { exit: Option<Exit>, took: Duration },
    /// It was not running.
    AlreadyStopped,
    /// It is still running or stopping after the timeout. It was not killed.
    StillAlive {
        pid: u32,
        waited: Duration,
        /// Whether the process is suspended (SIGSTOP), and so does not handle signals.
        suspended: bool,
    },
}

/// The outcome of a start.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StartOutcome {
    Running(Started),
    Died(Death),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Started {
    pub pid: u32,
    /// The resolved path of the running binary, and whether the file at that path has since been replaced.
    pub exe: String,
    pub exe_replaced: bool,
    /// True if it was already running. Only the process runtime reports this.
    pub already: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Death {
    pub exit: Option<Exit>,
    /// The output of systemctl, if any.
    pub said: Vec<String>,
    /// The last log lines since the start, sanitized for display.
    pub log: Vec<String>,
    pub unit: Option<UnitState>,
}

/// The state of a systemd unit after an operation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnitState {
    pub active: String,
    pub sub: String,
    /// `success`, `exit-code`, `signal`, `oom-kill`, `start-limit-hit`, `timeout`, …
    pub result: String,
}

/// Whether to compute the digest of the running binary, which takes about 0.1 s.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Digest {
    Compute,
    Skip,
}

impl Digest {
    pub(super) fn word(self) -> &'static str {
        if self == Self::Compute { "yes" } else { "no" }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MemberNow {
    Running(ProcessNow),
    Stopped,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProcessNow {
    pub pid: u32,
    pub started: u64,
    /// The resolved path of the running binary.
    pub exe: String,
    /// Whether the file at that path has since been replaced.
    pub exe_replaced: bool,
    /// The digest of the running binary, or `None` if it was not requested or is unreadable.
    pub exe_sha256: Option<Sha256>,
}

pub(super) fn stopped(response: &Response) -> Result<StopOutcome, RuntimeError> {
    if let Some(pid) = response.number("alive")? {
        return Ok(StopOutcome::StillAlive {
            pid,
            waited: response.duration("took")?,
            suspended: response.get("suspended").is_some(),
        });
    }
    if matches!(response.require("was")?, "inactive" | "failed") {
        return Ok(StopOutcome::AlreadyStopped);
    }
    Ok(StopOutcome::Stopped { exit: exit(response)?, took: response.duration("took")? })
}

pub(super) fn started(response: &Response) -> Result<StartOutcome, RuntimeError> {
    if response.get("died").is_some() {
        let output = response.texts("said");
        let log = response.texts("log");
        return Ok(StartOutcome::Died(Death { exit: exit(response)?, said: output, log, unit: unit_state(response)? }));
    }
    Ok(StartOutcome::Running(Started {
        pid: response.require_number("pid")?,
        exe: identifier(response.require("exe")?),
        exe_replaced: response.require("replaced")? == "yes",
        already: response.get("already").is_some(),
    }))
}

pub(super) fn parse_state(response: &Response) -> Result<MemberNow, RuntimeError> {
    let Some(pid) = response.number("pid")? else {
        return Ok(MemberNow::Stopped);
    };
    Ok(MemberNow::Running(ProcessNow {
        pid,
        started: response.require_number("started")?,
        exe: identifier(response.require("exe")?),
        exe_replaced: response.require("replaced")? == "yes",
        exe_sha256: response.digest("digest"),
    }))
}

fn exit(response: &Response) -> Result<Option<Exit>, RuntimeError> {
    if response.get("result") == Some("oom-kill") {
        return Ok(Some(Exit::OutOfMemory));
    }
    if let Some(signal) = response.number("exit-signal")? {
        return Ok(Some(Exit::Signal(signal)));
    }
    Ok(response.number("exit-code")?.map(Exit::Code))
}

fn unit_state(response: &Response) -> Result<Option<UnitState>, RuntimeError> {
    if response.get("sub").is_none() {
        return Ok(None);
    }
    Ok(Some(UnitState {
        active: identifier(response.require("active")?),
        sub: identifier(response.require("sub")?),
        result: identifier(response.require("result")?),
    }))
}

/// The timeout of a script that starts a member and watches it.
pub(super) fn start_deadline(watch: Duration) -> Duration {
    watch.saturating_mul(2).saturating_add(MARGIN)
}
