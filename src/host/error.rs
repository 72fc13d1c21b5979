//! Errors between quorate and a host. Every message names the host and what was attempted.

use std::time::Duration;

use super::connect_errors::ConnectFailure;
use crate::units::host_text::sanitize;
use crate::units::{Fix, Hinted};
use crate::units::{fix, quorate};

#[derive(Debug, thiserror::Error)]
pub enum HostError {
    /// The connection failed. Nothing was run.
    #[error("{host}: cannot connect: {reason}")]
    Connect { host: String, reason: String, fix: String },
    /// The login succeeded, but the account cannot run commands as declared, because it lacks a shell or sudo. Nothing
    /// was run.
    #[error("{host}: `{command}` was not run: {reason}")]
    Access { host: String, command: String, reason: String, fix: String },
    /// The connection was lost while the command ran, and was reestablished. Whatever remained of the command was asked
    /// to stop. Its effect is unknown: run it again if that is safe, or observe the host before deciding.
    #[error("{host}: the connection was lost during `{command}`: {reason}")]
    Interrupted { host: String, command: String, reason: String },
    /// The connection was lost, and could not be reestablished in time. It is unknown whether the command had any
    /// effect.
    #[error("{host}: the connection was lost during `{command}`: {reason}")]
    Lost { host: String, command: String, reason: String },
    /// The command timed out and, if possible, was asked to stop. It is unknown whether it took effect.
    #[error("{host}: `{command}` did not exit and close its output within {deadline:?}")]
    Deadline { host: String, command: String, deadline: Duration },
    #[error("{host}: `{command}` exceeded the output limit")]
    TooMuchOutput { host: String, command: String },
    /// Nothing was run.
    #[error("{host}: cannot start `{command}`: {reason}")]
    Start { host: String, command: String, reason: String },
    /// The host has refused the command, or the rest of a script.
    #[error("{host}: `{command}` was refused, because another run has taken the lock")]
    Overtaken { host: String, command: String },
    #[error("{host}: cannot connect to {address}:{port}: {reason}")]
    Dial { host: String, address: String, port: u16, reason: String },
    #[error("{host}: {path}: {reason}")]
    Transfer { host: String, path: String, reason: String },
    /// A request about the member's pod has failed.
    #[error("{host}: {reason}")]
    Kubernetes { host: String, reason: String, fixes: Vec<Fix> },
}

impl Hinted for HostError {
    fn fixes(&self) -> Vec<Fix> {
        let hint: &str = match self {
            Self::Connect { fix, .. } => fix,
            Self::Access { fix, .. } => fix,
            Self::Kubernetes { fixes, .. } => return fixes.clone(),
            Self::Overtaken { .. } => {
                return vec![fix!("run ", quorate!("status"), " to see what the cluster needs now")];
            }
            Self::Lost { .. } => "check that the host is up and reachable, then continue",
            _ => return Vec::new(),
        };
        vec![hint.into()]
    }
}

/// Joins the reason why a connection was lost with the reason why reconnecting failed.
pub(super) fn reconnect_failed(reason: &str, failure: &ConnectFailure) -> String {
    format!("{reason}; {}", failure.reason)
}

/// Returns the last non-blank line of `bytes`, sanitized for display.
pub(super) fn last_line(bytes: &[u8]) -> Option<String> {
    let line = bytes.split(|&b| b == b'\n').rev().find(|line| !line.trim_ascii().is_empty())?;
    Some(sanitize(line))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_line_is_not_blank() {
        assert_eq!(last_line(b"one\ntwo\n \n").as_deref(), Some("two"));
        assert_eq!(last_line(b"\n"), None);
    }
}
