//! Makes a host refuse the commands of a run once another run has held its lock, whatever the first one believes.
//!
//! The record of the last holder stays on the host after a release. Every command of a run that has asked for the lock begins by
//! reading it.

use super::helpers::{LOAD, LOADER};
use super::{Host, HostError, Output, Privilege};

/// Consumes two arguments: the file with the last holder, and this run's record. It leaves the function `require_lock`, with which
/// a long script checks again. A host that has been rebooted has no last holder.
pub(super) const CHECK: &str = "quorate_lock=$1 quorate_run=$2; shift 2; require_lock() { \
    { IFS= read -r quorate_holder < \"$quorate_lock\"; } 2> /dev/null || return 0; \
    [ \"$quorate_holder\" = \"$quorate_run\" ] || { echo another run has taken the lock >&2; exit 76; }; }; require_lock";

const REFUSED: i32 = 76;
const REFUSAL: &[u8] = b"another run has taken the lock";

#[derive(Default)]
pub(super) struct LockCheckState {
    /// The arguments of [`CHECK`].
    claim: Option<[String; 2]>,
    has_refused: bool,
}

impl Host {
    pub(super) fn claim_lock(&self, last_holder_file: String, record: String) {
        *self.0.lock_check.lock() = LockCheckState { claim: Some([last_holder_file, record]), has_refused: false };
    }

    /// Returns the arguments of [`CHECK`], if a command needs it. The login user changes nothing.
    pub(super) fn lock_claim(&self, privilege: Privilege) -> Option<[String; 2]> {
        self.0.lock_check.lock().claim.clone().filter(|_| privilege == Privilege::Elevated)
    }

    /// Returns the program and the arguments that run a command behind the check.
    pub(super) fn with_lock_check(&self, privilege: Privilege, program: &str, args: &[&str]) -> Vec<String> {
        let owned = |words: &[&str]| words.iter().map(|&word| word.to_owned()).collect();
        let Some([file, record]) = self.lock_claim(privilege) else { return owned(&[&[program], args].concat()) };
        match args {
            // The script arrives on standard input, which may take any time, so the check comes after that.
            ["-c", LOADER, "sh", length, rest @ ..] => {
                let loader = format!("{LOAD}; {CHECK}; eval \"$quorate_script\"");
                owned(&[&["sh", "-c", &loader, "sh", length, &file, &record], rest].concat())
            }
            _ => {
                owned(&[&["sh", "-c", &format!("{CHECK}; exec \"$@\""), "sh", &file, &record, program], args].concat())
            }
        }
    }

    /// Returns whether the host has refused a command, because another run has held its lock.
    pub(super) fn is_overtaken(&self) -> bool {
        self.0.lock_check.lock().has_refused
    }

    /// Turns the output of a command that the check has refused into an error.
    pub(super) fn unless_overtaken(&self, command: &str, output: Output) -> Result<Output, HostError> {
        if output.status != Some(REFUSED) || !output.stderr.trim_ascii().ends_with(REFUSAL) {
            return Ok(output);
        }
        self.0.lock_check.lock().has_refused = true;
        Err(HostError::Overtaken { host: self.label().to_owned(), command: command.to_owned() })
    }
}
