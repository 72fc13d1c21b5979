//! A jump host, and whether a failed login is its fault or that of the host behind it.
//!
//! ssh reaches a jump host by running a second ssh, whose errors a master discards. Its own log reads the same for a
//! dead host as for a dead jump host. So that second ssh is given a log of its own.

use std::path::Path;
use std::sync::Arc;

use super::connect_errors::{ConnectFailure, Obstacle, UNNAMED_PEER, explain, ssh_command};
use super::denials::Account;
use super::ssh_config::SshConfig;
use crate::spec::model::Ssh;
use crate::units::host_text::sanitize;

/// The ssh that connects to the host from the last jump host.
pub(super) struct Jump {
    /// For messages.
    name: String,
    /// The value of `ProxyJump` or `ProxyCommand`.
    declared: String,
    program: String,
    /// Shell text from the user's ssh configuration, as ssh itself would run it.
    arguments: String,
}

/// Whether the jump host may be reached through a master, if the user's configuration has one for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Sharing {
    AsConfigured,
    Off,
}

impl Jump {
    /// Returns `None` for a direct connection, and for a `ProxyCommand` other than ssh. `config_file` must be a plain path.
    pub(super) fn of(config: &SshConfig, config_file: Option<&Path>) -> Option<Self> {
        match config.proxy_jump() {
            Some(hops) => Some(Self::of_hops(hops, config_file)),
            None => Self::of_command(config.proxy_command()?),
        }
    }

    /// Builds the command that ssh derives from `ProxyJump`. Each hop is `[USER@]HOST[:PORT]`.
    fn of_hops(hops: &str, config_file: Option<&Path>) -> Self {
        let mut words = Vec::new();
        let mut host = hops;
        if let Some((earlier, last)) = host.rsplit_once(',') {
            words.push(format!("-J {earlier}"));
            host = last;
        }
        if let Some((user, rest)) = host.rsplit_once('@') {
            words.push(format!("-l {user}"));
            host = rest;
        }
        if let Some((rest, port)) = host.rsplit_once(':')
            && !port.ends_with(']')
        {
            words.push(format!("-p {port}"));
            host = rest;
        }
        words.extend(config_file.map(|file| format!("-F {}", file.display())));
        words.push(format!("-W '[%h]:%p' {}", host.trim_matches(['[', ']'])));
        let name = format!("the jump host {}", sanitize(hops.as_bytes()));
        Self { name, declared: hops.to_owned(), program: "ssh".to_owned(), arguments: words.join(" ") }
    }

    fn of_command(command: &str) -> Option<Self> {
        let (program, arguments) = command.split_once(' ')?;
        if program != "ssh" && !program.ends_with("/ssh") {
            return None;
        }
        // -q would leave the log empty. Without -W, a later one may belong to the command that ssh runs, such as nc.
        let arguments = if arguments.contains("-W") || arguments.contains("-qW") {
            format!(" {arguments} ").replace(" -q ", " ").replace(" -qW", " -W").trim().to_owned()
        } else {
            arguments.trim_start_matches("-q ").to_owned()
        };
        let name = "the jump host in ProxyCommand".to_owned();
        Some(Self { name, declared: command.to_owned(), program: program.to_owned(), arguments })
    }

    /// Returns the account on the jump host, which the hosts behind it share.
    pub(super) fn account(&self, ssh: &Ssh, sharing: Sharing) -> Arc<Account> {
        // Beyond the address to forward to, tokens such as %r may select another account for each host.
        let is_shared = !self.declared.replacen("%h", "", 1).replacen("%p", "", 1).contains('%');
        let host = if is_shared { String::new() } else { ssh_command(ssh) };
        Account::with(format!("{} {:?} {sharing:?} {host}", self.declared, ssh.config_file))
    }

    /// Returns the value for `ProxyCommand`. `log` must be a plain path.
    pub(super) fn command(&self, log: &Path, timeout_seconds: u64, sharing: Sharing) -> String {
        // ssh uses the first value of an option, so these override the user's.
        let mut options = format!("-o LogLevel=VERBOSE -o BatchMode=yes -o ConnectTimeout={timeout_seconds}");
        if sharing == Sharing::Off {
            options.push_str(" -o ControlPath=none");
        }
        let command = format!("{} -E {} {options} {}", self.program, log.display(), self.arguments);
        if !self.arguments.contains("-J") {
            return command;
        }
        // The ssh for an earlier hop reports a denial only on standard error, for which the user's shell may have no redirection.
        format!("sh -c 'exec \"$@\" 2>>\"$0\"' {} {command}", log.display())
    }

    /// Corrects `apparent`, which is what the master's log shows, by the log of [`Self::command`]. The host counts as
    /// unanswered only if the jump host has accepted the login and was willing to connect to it.
    pub(super) fn explain(&self, ssh: &Ssh, apparent: ConnectFailure, log: &str) -> ConnectFailure {
        let is_dropped = apparent.obstacle == Obstacle::Dropped;
        if !apparent.is_unanswered && !is_dropped {
            return apparent;
        }
        if let Some((_, why)) = log.lines().find_map(|line| line.split_once("open failed: ")) {
            return self.not_forwarded(ssh, &sanitize(why.as_bytes()));
        }
        if log.contains("Authenticated to ") {
            return apparent;
        }
        // Through a master there is no login to log, and the reason for a refusal goes to that master's log.
        let is_silent = log.lines().all(|line| line.starts_with("Killed by signal"));
        if is_silent && is_dropped {
            return apparent;
        }
        if is_silent || log.contains("Session open refused by peer") {
            let reason = format!("{} gives no connection to this host, and no reason", self.name);
            let fix = format!("run `{}` to see the error", ssh_command(ssh));
            return ConnectFailure::denied(reason, fix).because(Obstacle::UnexplainedJump);
        }
        let login = explain(ssh, &log.replace(UNNAMED_PEER, "a jump host"));
        let reason = format!("the login to {} failed, so this host was not tried: {}", self.name, login.reason);
        let obstacle = if login.obstacle == Obstacle::Credentials { Obstacle::JumpCredentials } else { login.obstacle };
        ConnectFailure::denied(reason, format!("for {}, {}", self.name, login.fix)).because(obstacle)
    }

    fn not_forwarded(&self, ssh: &Ssh, why: &str) -> ConnectFailure {
        match why.strip_prefix("connect failed: ") {
            Some(error) => ConnectFailure::new(
                format!("{} cannot connect to this host: {error}", self.name),
                format!("check that the host is up and that its sshd is running; test with `{}`", ssh_command(ssh)),
            ),
            None => ConnectFailure::denied(
                format!("{} does not forward to this host ({why})", self.name),
                format!("on {}, allow that in sshd_config (AllowTcpForwarding, PermitOpen)", self.name),
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::host::connect_errors::tests::ssh;

    fn jump(line: &str) -> Option<Jump> {
        Jump::of(&SshConfig(format!("user root\n{line}\n")), Some(Path::new("/c")))
    }

    #[test]
    fn the_command_is_the_one_that_ssh_would_run() {
        for (line, arguments) in [
            ("proxyjump gate", Some("-F /c -W '[%h]:%p' gate")),
            ("proxyjump [::1]", Some("-F /c -W '[%h]:%p' ::1")),
            ("proxyjump a,b:2,me@corp@[10.0.0.1]:5", Some("-J a,b:2 -l me@corp -p 5 -F /c -W '[%h]:%p' 10.0.0.1")),
            ("proxycommand ssh -q -W %h:%p gate", Some("-W %h:%p gate")),
            ("proxycommand /usr/bin/ssh gate -qW %h:%p", Some("gate -W %h:%p")),
            ("proxycommand ssh -q gate nc -q 0 %h %p", Some("gate nc -q 0 %h %p")),
            ("proxycommand connect -W %h", None),
            ("port 22", None),
        ] {
            assert_eq!(jump(line).map(|jump| jump.arguments).as_deref(), arguments, "{line}");
        }
    }

    #[test]
    fn only_a_working_jump_host_shows_that_a_host_is_down() {
        const CLOSED: &str = "kex_exchange_identification: Connection closed by remote host\n";
        const TIMED_OUT: &str = "Connection timed out during banner exchange\n";
        let logged_in = |rest: &str| format!("Authenticated to gate ([10.0.0.1]:22) using \"publickey\".\n{rest}\n");
        let refused = "Stdio forwarding request failed: Session open refused by peer\n";
        let gate = jump("proxyjump gate").unwrap();
        for (master_log, jump_log, is_unanswered, obstacle) in [
            (CLOSED, logged_in("channel 0: open failed: connect failed: No route to host"), true, Obstacle::Other),
            (TIMED_OUT, logged_in("Killed by signal 1."), true, Obstacle::Other),
            (CLOSED, logged_in("channel 0: open failed: administratively prohibited: x"), false, Obstacle::Other),
            (CLOSED, logged_in(""), false, Obstacle::Dropped),
            (CLOSED, CLOSED.to_owned(), false, Obstacle::Dropped),
            (CLOSED, "ssh: connect to host gate port 22: Connection timed out\n".to_owned(), false, Obstacle::Other),
            (CLOSED, "me@gate: Permission denied (publickey).\n".to_owned(), false, Obstacle::JumpCredentials),
            (CLOSED, refused.to_owned(), false, Obstacle::UnexplainedJump),
            (TIMED_OUT, "Killed by signal 1.\n".to_owned(), false, Obstacle::UnexplainedJump),
            ("me@m1: Permission denied (publickey).\n", String::new(), false, Obstacle::Credentials),
        ] {
            let failure = gate.explain(&ssh(), explain(&ssh(), master_log), &jump_log);
            assert_eq!((failure.is_unanswered, failure.obstacle), (is_unanswered, obstacle), "{jump_log}: {failure:?}");
        }
    }
}
