//! The record of a lock's holder, which a blocked run displays. Used for both state and host locks.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::erased::json;
use crate::units::{Sha256, Timestamp};

const FORMAT: u32 = 1;

/// The maximum length of a record. Hosts truncate theirs to 4000 bytes.
const MAX_RECORD_BYTES: usize = 4096;

/// The holder of a lock.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Holder {
    pub format: u32,
    pub who: String,
    /// The host name of the holder's machine.
    pub controller: String,
    /// A digest of the machine ID, which distinguishes machines with the same name.
    pub machine: Option<String>,
    pub pid: u32,
    /// The process start time, in clock ticks since boot. Needed because process IDs are reused.
    pub started: u64,
    /// The command, such as `apply` or `backup`.
    pub command: String,
    /// When the lock was taken, in RFC 3339, UTC.
    pub since: Timestamp,
    /// The run ID, if the command records a run.
    pub run: Option<String>,
}

impl Holder {
    /// Returns a record for the current process.
    pub fn this_process(who: &str, controller: &str, command: &str, run: Option<&str>) -> Self {
        let pid = std::process::id();
        Self {
            format: FORMAT,
            who: who.to_owned(),
            controller: controller.to_owned(),
            machine: this_machine(),
            pid,
            started: start_of(pid).unwrap_or_default(),
            command: command.to_owned(),
            since: Timestamp::now(),
            run: run.map(str::to_owned),
        }
    }

    /// Serializes the record as one line.
    pub fn line(&self) -> String {
        // Strings and numbers always serialize.
        serde_json::to_string(self).unwrap_or_default()
    }

    /// Parses a record. Returns `None` if the text is not a valid one.
    pub fn read(text: &str) -> Option<Self> {
        let line = text.lines().next()?;
        if line.len() > MAX_RECORD_BYTES {
            return None;
        }
        json::from_str(line).ok()
    }

    /// Returns whether the holder is a process on this machine.
    pub fn is_of_machine(&self, controller: &str) -> bool {
        self.controller == controller && self.machine == this_machine()
    }

    /// Returns whether the process is still running. Only meaningful for a holder on this machine.
    pub fn is_running(&self) -> bool {
        start_of(self.pid) == Some(self.started)
    }

    /// Like [`Self::line`], with what [`Self::line_has_exited`] needs.
    pub(crate) fn line_with_scope(&self) -> String {
        serde_json::to_string(&ScopedHolder { holder: self.clone(), pid_scope: pid_scope() }).unwrap_or_default()
    }

    pub(crate) fn line_has_exited(line: &str) -> bool {
        json::from_str::<ScopedHolder>(line).is_ok_and(|record| record.holder.has_exited(record.pid_scope.as_deref()))
    }

    /// Whether there is proof that the process is gone. `scope` is its [`pid_scope`].
    pub(crate) fn has_exited(&self, scope: Option<&str>) -> bool {
        // The mount option hidepid hides other users' processes.
        let sees_all = start_of(1).is_some();
        scope.is_some() && scope == pid_scope().as_deref() && sees_all && !self.is_running()
    }

    /// Returns how long the lock has been held. This compares the clocks of two machines.
    pub fn held_for(&self, now: Timestamp) -> Option<Duration> {
        (self.since <= now).then(|| now.since(self.since))
    }
}

impl fmt::Display for Holder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { who, controller, command, pid, since, .. } = self;
        write!(f, "{who} on {controller}, running `quorate {command}` (process {pid}) since {since}")?;
        if let Some(run) = &self.run {
            write!(f, ", run {run}")?;
        }
        Ok(())
    }
}

#[derive(Serialize, Deserialize)]
struct ScopedHolder {
    #[serde(flatten)]
    holder: Holder,
    pid_scope: Option<String>,
}

/// Returns where this process's ID is valid. Containers may share a host name and a machine ID.
pub(super) fn pid_scope() -> Option<String> {
    // The /proc of another namespace has other IDs.
    if std::fs::read_link("/proc/self").ok()?.to_str()? != std::process::id().to_string() {
        return None;
    }
    let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    let namespace = std::fs::read_link("/proc/self/ns/pid").ok()?;
    Some(format!("{} {}", boot.trim(), namespace.display()))
}

/// Returns a process's start time in clock ticks since boot, or `None` if it has exited or there is no /proc.
fn start_of(pid: u32) -> Option<u64> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    // proc(5): the name in field 2 may contain anything. Field 3 is the state, and field 22 is the start time.
    let (_, rest) = stat.rsplit_once(") ")?;
    let mut fields = rest.split_ascii_whitespace();
    let state = fields.next()?;
    if matches!(state, "Z" | "X" | "x") {
        return None;
    }
    fields.nth(18)?.parse().ok()
}

fn this_machine() -> Option<String> {
    let id = std::fs::read_to_string("/etc/machine-id").ok()?;
    let id = id.trim();
    (!id.is_empty()).then(|| Sha256::of(format!("quorate {id}").as_bytes()).short())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::units::timestamp::time;

    #[test]
    fn a_record_round_trips() {
        let holder = Holder::this_process("alice", "ops1", "apply", Some("r1"));
        assert_eq!(Holder::read(&format!("{}\nmore", holder.line())), Some(holder.clone()));
        assert!(holder.is_running() && holder.is_of_machine("ops1") && !holder.is_of_machine("ops2"));
        assert!(holder.to_string().starts_with("alice on ops1, running `quorate apply` (process "), "{holder}");
    }

    #[test]
    fn a_reused_process_id_is_not_the_holder() {
        let holder = Holder { started: 1, ..Holder::this_process("a", "b", "apply", None) };
        assert!(!holder.is_running());
        assert!(!Holder { pid: 4_194_999, ..holder }.is_running());
    }

    #[test]
    fn a_holder_is_dead_only_on_proof() {
        let live = Holder::this_process("a", "b", "apply", None);
        let unseen = Holder { pid: 4_194_999, ..live.clone() };
        assert!(Holder::line_has_exited(&unseen.line_with_scope()));
        assert!(!Holder::line_has_exited(&live.line_with_scope()));
        assert!(!Holder::line_has_exited(&unseen.line()), "it had no /proc, or is of an earlier release");
        assert!(!Holder::line_has_exited(&unseen.line_with_scope().replace("pid:[", "pid:[1")), "another namespace");
        assert_eq!(Holder::read(&live.line_with_scope()), Some(live));
    }

    #[test]
    fn an_invalid_record_is_rejected() {
        for text in ["", "\n", "{}", "null", "{\"format\":1", &"x".repeat(10_000)] {
            assert_eq!(Holder::read(text), None);
        }
    }

    #[test]
    fn reports_how_long_the_lock_was_held() {
        let holder = Holder { since: time("2026-11-21T12:00:00.000Z"), ..Holder::this_process("a", "b", "c", None) };
        assert_eq!(holder.held_for(time("2026-11-21T12:03:00Z")), Some(Duration::from_secs(180)));
        assert_eq!(holder.held_for(time("2026-11-21T11:00:00Z")), None);
    }
}
