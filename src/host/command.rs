//! Commands and scripts to run on a host.

use std::time::Duration;

use crate::units::Bytes;

/// The maximum amount of stdout that is kept for one command.
pub const OUTPUT_LIMIT: Bytes = Bytes::mebi(16);

/// The maximum amount of stderr that is kept for one command, counted from the end.
pub const STDERR_LIMIT: usize = 64 * 1024;

/// The default timeout of a command.
pub(super) const DEADLINE: Duration = Duration::from_secs(30);

/// A program and its arguments, never shell text. It runs with `LC_ALL=C`.
///
/// A command is complete when it has exited and its stdout and stderr are closed. A background program must have them
/// redirected, or the command that started it times out.
#[derive(Debug, Clone)]
pub struct Command {
    pub program: String,
    pub args: Vec<String>,
    pub privilege: Privilege,
    pub stdin: Vec<u8>,
    pub deadline: Duration,
}

/// The account that a command runs as.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Privilege {
    /// The login user.
    Login,
    /// The account that the connection's `become` selects: root through `sudo -n`, or the login user if `become` is not
    /// set.
    Elevated,
}

impl Command {
    pub fn new(program: &str, args: &[&str]) -> Self {
        Self {
            program: program.to_owned(),
            args: args.iter().map(|&arg| arg.to_owned()).collect(),
            privilege: Privilege::Elevated,
            stdin: Vec::new(),
            deadline: DEADLINE,
        }
    }

    #[must_use]
    pub fn deadline(mut self, deadline: Duration) -> Self {
        self.deadline = deadline;
        self
    }

    #[must_use]
    pub fn privilege(mut self, privilege: Privilege) -> Self {
        self.privilege = privilege;
        self
    }

    #[must_use]
    pub fn stdin(mut self, bytes: impl Into<Vec<u8>>) -> Self {
        self.stdin = bytes.into();
        self
    }
}

/// A constant POSIX sh script that is compiled into this program. Values reach it only as arguments.
///
/// Its stdin is `/dev/null`. It is read completely before its first line runs, so nothing runs if the connection is
/// lost while it is being sent.
#[derive(Debug, Clone, Copy)]
pub struct Script {
    /// For messages: `probe`, `swap`, …
    pub name: &'static str,
    pub text: &'static str,
    pub privilege: Privilege,
    pub deadline: Duration,
}

/// The result of a command.
#[derive(Debug, Clone)]
pub struct Output {
    /// The exit code: 127 if the program was not found, and `None` if a signal ended it. Some login shells report a
    /// signal as 128 plus its number.
    pub status: Option<i32>,
    pub stdout: Vec<u8>,
    /// The last 64 KiB at most.
    pub stderr: Vec<u8>,
}

impl Output {
    pub fn success(&self) -> bool {
        self.status == Some(0)
    }
}
