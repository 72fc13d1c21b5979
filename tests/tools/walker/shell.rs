//! Runs the programs that a walk needs.

use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use crate::{Checked, FailureKind};

/// Returns what the command has printed, if it succeeds.
pub fn output(command: &mut Command) -> Checked<String> {
    let output = command.stdin(Stdio::null()).output()?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let said = String::from_utf8_lossy(&output.stderr);
    Err(FailureKind::Setup.because(format!("{command:?}: {}: {}", output.status, said.trim())))
}

/// Repeats an attempt until it succeeds. Returns its last error once the time is up.
pub fn retry<T, E>(seconds: u64, mut attempt: impl FnMut() -> Result<T, E>) -> Result<T, E> {
    let deadline = Instant::now() + Duration::from_secs(seconds);
    loop {
        match attempt() {
            Err(_) if Instant::now() < deadline => std::thread::sleep(Duration::from_millis(500)),
            result => return result,
        }
    }
}
