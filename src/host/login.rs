//! Logs in to a host, by starting the system's `ssh` as a master in the background.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::num::NonZeroU32;
use std::path::Path;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Semaphore;

use super::connect_errors::{ConnectFailure, Obstacle, UNNAMED_PEER, explain, is_host_key_error, ssh_command};
use super::control_dir::{self, read_log};
use super::denials::Account;
use super::jump::{Jump, Sharing};
use super::plain_path;
use super::ssh_config::SshConfig;
use crate::spec::model::Ssh;

/// How long the master outlives a controller that was killed.
const LINGER: NonZeroU32 = NonZeroU32::new(5).unwrap();

/// The keepalive interval in seconds. After three missed keepalives in a row, the connection counts as lost.
pub(super) const ALIVE_INTERVAL: u32 = 5;

/// The time allowed for logging in, in addition to the TCP connect timeout.
pub(super) const LOGIN_TIMEOUT: Duration = Duration::from_secs(20);

/// How many seconds longer the master waits than the ssh for its jump host, so that the latter can log its own timeout.
const JUMP_MARGIN: u64 = 2;

/// The maximum number of logins in progress at one sshd. With the default `MaxStartups`, it drops some from 10 on.
const MAX_LOGINS: usize = 8;

/// The pauses before a dropped login is tried again, in milliseconds. Other clients count toward `MaxStartups` too.
const RETRY_PAUSES: [u64; 5] = [250, 500, 750, 1000, 1500];

/// The permits for logins, by first hop. All clusters of a fleet share them.
static PERMITS: Mutex<BTreeMap<String, Arc<Semaphore>>> = Mutex::new(BTreeMap::new());

fn permits_of(first_hop: String) -> Arc<Semaphore> {
    let mut permits = PERMITS.lock();
    Arc::clone(permits.entry(first_hop).or_insert_with(|| Arc::new(Semaphore::new(MAX_LOGINS))))
}

/// Starts the master with strict host key checking, and then with the user's more lenient setting if that fails. A
/// known_hosts file that the spec names is always enforced.
pub(super) async fn launch_master(ssh: &Ssh, dir: &Path) -> Result<(), ConnectFailure> {
    let linked = plain_path::link_files(ssh, dir).map_err(|error| {
        ConnectFailure::new(
            format!("cannot create a symbolic link in {}: {error}", dir.display()),
            "move the spec and its SSH files to a path without spaces, quotes, % or $",
        )
    })?;
    let config = read_config(master_arguments(&linked, dir)).await.unwrap_or_default();
    let jump = Jump::of(&config, linked.config_file.as_deref());
    let mut login = Login { ssh, linked, dir, config, jump, host_keys: "yes" };
    let strict = login.run().await;
    if strict.is_err()
        && is_host_key_error(&login.log(control_dir::LOG))
        && ssh.known_hosts_file.is_none()
        && let Some(lenient) = login.config.lenient_host_key_policy()
    {
        login.host_keys = lenient;
        return login.run().await;
    }
    strict
}

struct Login<'a> {
    ssh: &'a Ssh,
    /// The same settings with plain paths.
    linked: Ssh,
    dir: &'a Path,
    config: SshConfig,
    jump: Option<Jump>,
    /// The value for `StrictHostKeyChecking`.
    host_keys: &'static str,
}

impl Login<'_> {
    async fn run(&self) -> Result<(), ConnectFailure> {
        let Err(failure) = self.retry_while_dropped(Sharing::AsConfigured).await else { return Ok(()) };
        if failure.obstacle != Obstacle::UnexplainedJump {
            return Err(failure);
        }
        // A connection of its own to the jump host logs the reason, unless only the user can log in there.
        match self.retry_while_dropped(Sharing::Off).await {
            Err(unshared) if unshared.obstacle == Obstacle::JumpCredentials => Err(failure),
            outcome => outcome,
        }
    }

    async fn retry_while_dropped(&self, sharing: Sharing) -> Result<(), ConnectFailure> {
        for pause in RETRY_PAUSES {
            match self.attempt(sharing).await {
                Err(failure) if failure.obstacle == Obstacle::Dropped => {
                    tracing::debug!("the login was dropped: {}", failure.reason);
                }
                outcome => return outcome,
            }
            tokio::time::sleep(Duration::from_millis(pause)).await;
        }
        self.attempt(sharing).await
    }

    async fn attempt(&self, sharing: Sharing) -> Result<(), ConnectFailure> {
        let permits = permits_of(self.config.first_hop());
        let _permit = permits.acquire().await;
        let through_jump = async {
            let login = Box::pin(self.run_ssh(sharing));
            match &self.jump {
                Some(jump) => jump.account(self.ssh, sharing).unless_denied(Obstacle::JumpCredentials, login).await,
                None => login.await,
            }
        };
        // The login that only shows whether the host answers offers no key, so its denial says nothing of another.
        let account = Account::with(format!("{} {}", ssh_command(self.ssh), self.ssh.uses_master));
        account.unless_denied(Obstacle::Credentials, through_jump).await
    }

    async fn run_ssh(&self, sharing: Sharing) -> Result<(), ConnectFailure> {
        // ssh appends to its log.
        let _ = std::fs::remove_file(self.dir.join(control_dir::LOG));
        let _ = std::fs::remove_file(self.dir.join(control_dir::JUMP_LOG));
        let mut master = self.command(sharing).spawn().map_err(|error| match error.kind() {
            std::io::ErrorKind::NotFound => ConnectFailure::new(
                "the program `ssh` was not found",
                "install the OpenSSH client (package openssh-client)",
            ),
            _ => ConnectFailure::new(format!("cannot start ssh: {error}"), "see the reason above"),
        })?;
        let limit = self.ssh.connect_timeout.duration() + LOGIN_TIMEOUT;
        match tokio::time::timeout(limit, master.wait()).await {
            Ok(Ok(status)) if status.success() => Ok(()),
            Ok(Ok(_)) => Err(self.failure()),
            Ok(Err(error)) => Err(ConnectFailure::new(format!("waiting for ssh: {error}"), "see the reason above")),
            Err(_) => Err(ConnectFailure::new(
                format!("the login did not complete within {limit:?}"),
                "run `ssh` by hand to check whether it prompts for something (a passphrase, or a touch of a security \
                 key), or raise connect_timeout",
            )),
        }
    }

    fn command(&self, sharing: Sharing) -> tokio::process::Command {
        let mut command = ssh_process();
        if let Some(ciphers) = self.config.faster_ciphers() {
            command.args(["-c", &ciphers]);
        }
        let mut timeout = self.ssh.connect_timeout.duration().as_secs().max(1);
        if let Some(jump) = &self.jump {
            let proxy = jump.command(&self.dir.join(control_dir::JUMP_LOG), timeout, sharing);
            command.arg("-o").arg(format!("ProxyCommand={proxy}"));
            command.args(["-o", "ProxyUseFdpass=no"]);
            timeout += JUMP_MARGIN;
        }
        command.arg("-o").arg(format!("ConnectTimeout={timeout}"));
        command.arg("-o").arg(format!("StrictHostKeyChecking={}", self.host_keys));
        // Keep Ctrl-C away from ssh, because a reconnect in the middle of a step must survive it.
        command.args(master_arguments(&self.linked, self.dir)).process_group(0);
        command
    }

    /// Explains why ssh has exited.
    fn failure(&self) -> ConnectFailure {
        let log = self.log(control_dir::LOG).replace(UNNAMED_PEER, &self.ssh.destination);
        let apparent = explain(self.ssh, &log);
        match &self.jump {
            Some(jump) => jump.explain(self.ssh, apparent, &self.log(control_dir::JUMP_LOG)),
            None => apparent,
        }
    }

    fn log(&self, name: &str) -> String {
        let log = read_log(&self.dir.join(name));
        plain_path::with_declared_paths(&String::from_utf8_lossy(&log), &self.linked, self.ssh)
    }
}

/// Returns the configuration that ssh would use with these arguments. ssh takes the first value of an option, so they
/// must not set one that the caller reads.
pub(super) async fn read_config(arguments: Vec<OsString>) -> Option<SshConfig> {
    let mut command = ssh_process();
    let query = command.arg("-G").args(arguments).stdout(Stdio::piped()).output();
    let output = tokio::time::timeout(LOGIN_TIMEOUT, query).await.ok()?.ok()?;
    Some(SshConfig(String::from_utf8_lossy(&output.stdout).into_owned()))
}

fn ssh_process() -> tokio::process::Command {
    let mut command = tokio::process::Command::new("ssh");
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).env("LC_ALL", "C").kill_on_drop(true);
    command
}

/// Returns the master's arguments. Connection settings come from here or from the user's ssh configuration, but
/// interactive extras in that configuration (forwards, agents, commands to run) are disabled.
fn master_arguments(ssh: &Ssh, dir: &Path) -> Vec<OsString> {
    let mut args: Vec<OsString> = vec!["-E".into(), dir.join(control_dir::LOG).into()];
    args.extend(["-S".into(), dir.join(control_dir::SOCKET).into()]);
    args.extend(["-M", "-f", "-N", "-T", "-x", "-a"].map(Into::into));
    let mut option = |text: String| args.extend(["-o".into(), text.into()]);
    for fixed in [
        "BatchMode=yes",
        "LogLevel=INFO",
        "ClearAllForwardings=yes",
        "PermitLocalCommand=no",
        "RemoteCommand=none",
        "Tunnel=no",
        "ServerAliveCountMax=3",
    ] {
        option(fixed.into());
    }
    option(format!("ServerAliveInterval={ALIVE_INTERVAL}"));
    option(format!("ControlPersist={LINGER}s"));
    if ssh.uses_master {
        // This login only shows whether the host answers, and must not start the user's second factor.
        option("PreferredAuthentications=none".into());
    }
    if let Some(file) = &ssh.known_hosts_file {
        option(format!("UserKnownHostsFile={}", file.display()));
    }
    if let Some(file) = &ssh.identity_file {
        option("IdentitiesOnly=yes".into());
        args.extend(["-i".into(), file.into()]);
    }
    args.extend(destination_arguments(ssh));
    args
}

/// Returns the last arguments of ssh, which select the host, the account and their configuration.
pub(super) fn destination_arguments(ssh: &Ssh) -> Vec<OsString> {
    let mut args: Vec<OsString> = Vec::new();
    if let Some(file) = &ssh.config_file {
        args.extend(["-F".into(), file.into()]);
    }
    if let Some(port) = ssh.port {
        args.extend(["-p".into(), port.to_string().into()]);
    }
    if let Some(user) = &ssh.user {
        args.extend(["-l".into(), user.into()]);
    }
    args.extend(["--".into(), ssh.destination.as_str().into()]);
    args
}
