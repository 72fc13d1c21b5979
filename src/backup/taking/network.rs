//! The network of a restored copy. At startup a v2 copy briefly dials its old peers, before `--force-new-cluster`
//! removes them. So it runs in an isolated network namespace.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use tokio::process::Command;

use super::relay;
use super::request::TrialListens;
use crate::etcd::quote_untrusted;
use crate::sandbox::PATH;

/// The timeout of the command that tests whether a network namespace can be created.
const UNSHARE_TIMEOUT: Duration = Duration::from_secs(10);
/// The `unshare` flags to try: first as root, then as any user if user namespaces are allowed.
const UNSHARE_FLAGS: [&[&str]; 2] = [&["-n"], &["-r", "-n"]];
/// The loopback interface of a new namespace is down, and a copy that listens on TCP needs it.
const LOOPBACK_UP: &str = "ip link set lo up 2>/dev/null || ifconfig lo up";

/// The network that a copy runs in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::backup) enum Network {
    /// An isolated namespace. If the copy cannot listen on a Unix socket, a `relay` in the namespace forwards one to
    /// its port.
    Isolated { unshare: &'static [&'static str], relay: Option<PathBuf> },
    /// This machine's network.
    Shared { why: String },
}

impl Network {
    /// For an etcd that needs no isolation, or cannot have it.
    pub(in crate::backup) const UNISOLATED: Self = Self::Shared { why: String::new() };

    /// Returns the best isolation that this machine offers for a copy that would dial its old peers.
    pub(in crate::backup) async fn isolate(listens_on: TrialListens) -> Self {
        let (script, relay) = match listens_on {
            TrialListens::UnixSocket => (":", None),
            TrialListens::Loopback => match std::env::current_exe() {
                Ok(program) if program.is_file() => (LOOPBACK_UP, Some(program)),
                _ => return Self::Shared { why: "the running quorate binary is no longer on disk".to_owned() },
            },
        };
        let mut why = String::new();
        for flags in UNSHARE_FLAGS {
            match try_unshare(flags, script).await {
                Ok(()) => return Self::Isolated { unshare: flags, relay },
                Err(reason) => why = reason,
            }
        }
        Self::Shared { why }
    }

    /// Describes the network for the check result of a restored copy.
    pub(in crate::backup) fn describe(&self) -> String {
        match self {
            Self::Isolated { .. } => "in an isolated network".to_owned(),
            Self::Shared { why } => format!(
                "in this machine's network, because it cannot be isolated ({why}): at startup it may have briefly \
                 dialed members on this machine's loopback, which refused it"
            ),
        }
    }

    /// Returns the arguments that precede the wrapper script's command.
    pub(in crate::backup) fn prefix(&self) -> Vec<OsString> {
        match self {
            Self::Isolated { unshare, .. } => {
                std::iter::once("unshare").chain(unshare.iter().copied()).map(OsString::from).collect()
            }
            Self::Shared { .. } => Vec::new(),
        }
    }

    /// Returns the first lines of the wrapper script. `$beside` is the process that is stopped together with etcd.
    pub(in crate::backup) fn preparation(&self) -> String {
        match self {
            Self::Isolated { relay: Some(_), .. } => {
                format!("{LOOPBACK_UP} || exit 69\n\"$relay\" {} 3<&- &\nbeside=$!\n", relay::ARGUMENTS)
            }
            _ => "beside=\n".to_owned(),
        }
    }

    pub(in crate::backup) fn relay(&self) -> Option<&std::path::Path> {
        match self {
            Self::Isolated { relay, .. } => relay.as_deref(),
            Self::Shared { .. } => None,
        }
    }
}

async fn try_unshare(flags: &[&str], script: &str) -> Result<(), String> {
    let mut command = Command::new("unshare");
    command.env_clear().env("PATH", PATH).args(flags).args(["sh", "-c", script]);
    command.stdin(std::process::Stdio::null()).kill_on_drop(true);
    match tokio::time::timeout(UNSHARE_TIMEOUT, command.output()).await {
        Ok(Ok(output)) if output.status.success() => Ok(()),
        Ok(Ok(output)) => {
            let stderr = quote_untrusted(&output.stderr[..output.stderr.len().min(200)]);
            Err(if stderr.trim().is_empty() { format!("unshare: {}", output.status) } else { stderr.trim().to_owned() })
        }
        Ok(Err(error)) => Err(format!("cannot run unshare: {error}")),
        Err(_) => Err(format!("unshare did not finish within {UNSHARE_TIMEOUT:?}")),
    }
}
