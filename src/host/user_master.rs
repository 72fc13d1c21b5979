//! A master connection that the user has opened, because the login needs a person. Quorate only adds sessions and
//! forwards to it.

use std::ffi::OsString;
use std::os::unix::fs::MetadataExt as _;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::io::AsyncReadExt as _;
use tokio::time::timeout;

use super::connect_errors::{ConnectFailure, ssh_command, ssh_command_with};
use super::control_dir;
use super::error::last_line;
use super::framing::NOISE_LIMIT;
use super::login::{self, ALIVE_INTERVAL, LOGIN_TIMEOUT};
use super::ssh::SshLink;
use crate::spec::model::Ssh;

/// The master's socket if the user's configuration has no `ControlPath`. ssh expands it.
const DEFAULT_PATH: &str = "ControlPath=~/.ssh/quorate-%C";

/// How long the host's sshd may take to greet a connection from the host itself.
const BANNER_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) struct UserMaster {
    pub socket: PathBuf,
    /// The command that opens it.
    command: String,
}

impl UserMaster {
    /// Returns the master for this host, which must be running.
    pub(super) async fn find(ssh: &Ssh) -> Result<Self, ConnectFailure> {
        let master = Self::locate(ssh).await?;
        let socket = master.socket.display();
        if UnixStream::connect(&master.socket).is_err() {
            return Err(ConnectFailure::denied(
                format!("use_master is set, but no master connection is open at {socket}"),
                format!("run `{}`, and likewise for the other hosts", master.command),
            ));
        }
        // An account that listens there would get the scripts, the files and the sudo password.
        if owner(&master.socket) != owner(Path::new("/proc/self")) {
            return Err(ConnectFailure::denied(
                format!("the master connection at {socket} belongs to another account"),
                "set ControlPath in the ssh configuration to a directory that only you can write to",
            ));
        }
        Ok(master)
    }

    async fn locate(ssh: &Ssh) -> Result<Self, ConnectFailure> {
        let keepalive = format!("ServerAliveInterval={ALIVE_INTERVAL}");
        // Unlike -M, `auto` replaces the socket of a master that was killed.
        let mut options = vec!["-fN", "-o", "ControlMaster=auto", "-o", "ControlPersist=1h", "-o", keepalive.as_str()];
        let mut socket = control_path(ssh, &[]).await;
        if socket.is_none() {
            options.extend(["-o", DEFAULT_PATH]);
            socket = control_path(ssh, &["-o", DEFAULT_PATH]).await;
        }
        let Some(socket) = socket else {
            let fix = format!("run `{}` to see the error", ssh_command(ssh));
            return Err(ConnectFailure::denied("ssh does not print its configuration for this host", fix));
        };
        Ok(Self { socket, command: ssh_command_with(ssh, &options) })
    }

    /// Returns whether sshd refuses all forwards, and fails if the master has lost its host.
    ///
    /// Only the master's log tells a prohibited forward from a closed port, and Quorate cannot read this one's. A
    /// healthy member would then look unresponsive. So this tries a port that is known to be open: that of sshd.
    pub(super) async fn refuses_forwards(&self, link: &SshLink, ssh: &Ssh) -> Result<bool, ConnectFailure> {
        let Ok(sshd) = timeout(LOGIN_TIMEOUT, sshd_address(link)).await else {
            return Err(ConnectFailure::denied(
                format!("the master connection at {} does not respond", self.socket.display()),
                format!("end that ssh process, then run `{}`", self.command),
            ));
        };
        let Some((address, port)) = sshd else { return Ok(false) };
        if ssh.dials_directly {
            return Ok(false);
        }
        let is_closed = timeout(BANNER_TIMEOUT, is_closed_at_once(link, &address, port)).await;
        Ok(is_closed.unwrap_or(false))
    }
}

/// Returns why the host does not answer, if it does not. The user cannot open a master to a host that is down, and the
/// diagnosis must not ask for one.
pub(super) async fn why_unanswered(ssh: &Ssh, socket_dir: &Path) -> Option<ConnectFailure> {
    let dir = control_dir::create(socket_dir).ok()?;
    let failure = login::launch_master(ssh, dir.path()).await.err()?;
    failure.is_unanswered.then_some(failure)
}

async fn control_path(ssh: &Ssh, options: &[&str]) -> Option<PathBuf> {
    let mut arguments: Vec<OsString> = options.iter().map(OsString::from).collect();
    arguments.extend(login::destination_arguments(ssh));
    let config = login::read_config(arguments).await?;
    config.control_path().map(PathBuf::from)
}

fn owner(path: &Path) -> Option<u32> {
    std::fs::metadata(path).ok().map(|metadata| metadata.uid())
}

/// Returns the address and the port at which the host has accepted this connection.
async fn sshd_address(link: &SshLink) -> Option<(String, u16)> {
    // The first line break ends whatever the login shell has printed.
    let words = ["sh", "-c", "echo; echo \"$SSH_CONNECTION\""].map(str::to_owned);
    let mut running = link.spawn(&words).await.ok()?;
    let mut output = Vec::new();
    let mut stdout = (&mut running.stdout).take(NOISE_LIMIT as u64);
    stdout.read_to_end(&mut output).await.ok()?;
    let line = last_line(&output)?;
    let mut fields = line.split(' ');
    let address = fields.nth(2)?.to_owned();
    let port = fields.next()?.parse().ok()?;
    Some((address, port))
}

async fn is_closed_at_once(link: &SshLink, address: &str, port: u16) -> bool {
    let Ok(path) = link.forward(address, port).await else { return false };
    let Ok(mut stream) = tokio::net::UnixStream::connect(path).await else { return false };
    stream.read_u8().await.is_err()
}
