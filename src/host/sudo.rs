//! Answers sudo's prompt for a password.
//!
//! sudo reads the password from the input that then carries scripts and files. So it is sent only after a prompt that nothing else
//! prints, and the command gets its input only once it has started.

use std::collections::BTreeSet;
use std::sync::OnceLock;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::framing::{IN_C_LOCALE, Marker, NOISE_LIMIT, SUDO};
use super::link::{LinkError, Running};
use crate::spec::model::{Become, Password, Ssh};

/// Run as `sh -c ANNOUNCE sh MARK PROGRAM ARGS…`. It joins the two halves of its message, because sudo quotes a command that it denies.
const ANNOUNCE: &str = "echo \"$1-started\" >&2; shift; exec \"$@\"";

/// PAM takes seconds to reject a password, and longer if it asks a directory server.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(25);

/// The password of `-ask-become-pass`.
static TYPED: OnceLock<String> = OnceLock::new();

/// What this process knows of its passwords. It outlives every connection, so that neither a reconnect nor the next check of a
/// service tries a wrong one again.
static VERDICTS: Mutex<Verdicts> = Mutex::new(Verdicts { accepted: BTreeSet::new(), rejected: BTreeSet::new() });

/// Held during a host's first attempt. Hosts often share their accounts, so parallel failures would add up to a lockout.
pub(super) static FIRST_ATTEMPT: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

struct Verdicts {
    accepted: BTreeSet<SudoLogin>,
    rejected: BTreeSet<SudoLogin>,
}

/// Sets the password for the connections that use sudo and declare none.
pub(crate) fn use_typed_password(password: String) {
    crate::units::sensitive::register(&password);
    TYPED.get_or_init(|| password);
}

pub(crate) fn has_typed_password() -> bool {
    TYPED.get().is_some()
}

pub(crate) fn is_password_rejected(ssh: &Ssh) -> bool {
    SudoLogin::of(ssh).is_some_and(|login| login.rejected_by().is_some())
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SudoLogin {
    host: String,
    password: String,
}

/// One command's dialog with sudo.
pub(super) struct Dialog<'a> {
    login: &'a SudoLogin,
    prompt: String,
    started: String,
    pub words: Vec<String>,
}

enum Reply {
    Prompt,
    Started,
    Ended,
}

impl SudoLogin {
    pub fn of(ssh: &Ssh) -> Option<Self> {
        let password = match &ssh.become_password {
            _ if ssh.become_ == Become::No => return None,
            Some(Password::Inline(password)) => password,
            Some(Password::Absent(_) | Password::Sealed) | None => TYPED.get()?,
        };
        Some(Self { host: super::label(ssh), password: password.clone() })
    }

    /// Returns `None` unless the command goes through sudo.
    pub fn dialog(&self, words: &[String]) -> Result<Option<Dialog<'_>>, LinkError> {
        let Some((_, command)) = words.split_at_checked(SUDO.len()).filter(|(prefix, _)| *prefix == SUDO) else {
            return Ok(None);
        };
        if let Some(host) = self.rejected_by() {
            return Err(rejection(&host));
        }
        let marker =
            Marker::new().map_err(|error| LinkError::Start(format!("cannot generate random numbers: {error}")))?;
        let prompt = format!("{}-password", marker.text());
        let started = format!("{}-started\n", marker.text());
        let sudo = ["sh", "-c", IN_C_LOCALE, "sh", "sudo", "-S", "-p", &prompt, "--"];
        let announce = ["sh", "-c", ANNOUNCE, "sh", marker.text()];
        let words = sudo.into_iter().chain(announce).map(str::to_owned).chain(command.iter().cloned()).collect();
        Ok(Some(Dialog { login: self, prompt, started, words }))
    }

    /// Returns the host that has rejected this password. The others probably share its account, even if they have accepted it before.
    pub fn rejected_by(&self) -> Option<String> {
        let verdicts = VERDICTS.lock();
        verdicts.rejected.iter().find(|other| other.password == self.password).map(|other| other.host.clone())
    }

    pub fn is_accepted(&self) -> bool {
        VERDICTS.lock().accepted.contains(self)
    }
}

fn rejection(host: &str) -> LinkError {
    LinkError::Start(format!("sudo on {host} has rejected the password, so it is not tried again"))
}

impl Dialog<'_> {
    /// Returns the command once it runs, or once sudo has refused it for a reason that its output gives.
    pub async fn answer(&self, mut running: Running) -> Result<Running, LinkError> {
        let mut unread = Vec::new();
        let mut reply = self.read_reply(&mut running, &mut unread).await?;
        if let Reply::Prompt = reply {
            // A failed write shows as the end of the output.
            let _ = running.stdin.write_all(format!("{}\n", self.login.password).as_bytes()).await;
            let _ = running.stdin.flush().await;
            reply = self.read_reply(&mut running, &mut unread).await?;
        }
        let is_rejected = match reply {
            Reply::Started => {
                VERDICTS.lock().accepted.insert(self.login.clone());
                false
            }
            Reply::Prompt => true,
            // With passwd_tries=1, sudo does not ask again.
            Reply::Ended => String::from_utf8_lossy(&unread).contains("incorrect"),
        };
        if is_rejected {
            let mut verdicts = VERDICTS.lock();
            verdicts.accepted.retain(|other| other.password != self.login.password);
            verdicts.rejected.insert(self.login.clone());
            return Err(rejection(&self.login.host));
        }
        Ok(Running { stderr: Box::new(std::io::Cursor::new(unread).chain(running.stderr)), ..running })
    }

    /// Reads standard error up to the next reply, and leaves what follows it in `unread`.
    async fn read_reply(&self, running: &mut Running, unread: &mut Vec<u8>) -> Result<Reply, LinkError> {
        loop {
            for (text, reply) in [(&self.started, Reply::Started), (&self.prompt, Reply::Prompt)] {
                if let Some(at) = memchr::memmem::find(unread, text.as_bytes()) {
                    unread.drain(..at + text.len());
                    return Ok(reply);
                }
            }
            match tokio::time::timeout(ANSWER_TIMEOUT, running.stderr.read_buf(unread)).await {
                Ok(Ok(1..)) if unread.len() <= NOISE_LIMIT => {}
                Ok(Ok(0) | Err(_)) => return Ok(Reply::Ended),
                Ok(Ok(_)) | Err(_) => {
                    return Err(LinkError::Start(
                        "sudo has neither asked for the password nor run the command".to_owned(),
                    ));
                }
            }
        }
    }
}
