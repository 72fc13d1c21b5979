//! Runs constant scripts, in the persistent session if that is free.

use std::time::{Duration, Instant};

use tokio::io::AsyncWrite;

use super::fence::{self, Fence};
use super::framing::{SCRIPT_END, SCRIPT_START};
use super::link::Link;
use super::lock_check;
use super::perform::{CommandInput, Job};
use super::spare::Loan;
use super::{Host, HostError, OUTPUT_LIMIT, Output, Privilege, Script};

/// A host with a longer round trip is at another site.
pub(super) const FAR: Duration = Duration::from_millis(20);

/// A line that divides a script into parts. A persistent session is sent each part only once.
macro_rules! part_separator {
    () => {
        "# ---\n"
    };
}
pub(crate) use part_separator;

/// Like a [`Script`], with a text that may be composed of several constants.
struct ScriptRun<'a> {
    name: &'a str,
    text: &'a str,
    privilege: Privilege,
    deadline: Duration,
}

impl Host {
    /// Runs a constant POSIX sh script, which is fed to `sh -s -- ARGS` on stdin. Over SSH, it uses the session that is
    /// kept open for scripts, if that is free.
    pub async fn script(&self, script: &Script, args: &[&str]) -> Result<Output, HostError> {
        let Script { name, text, privilege, deadline } = *script;
        let run = ScriptRun { name, text, privilege, deadline };
        let Some(fence) = self.fence_for(privilege) else { return self.run_script(&run, "", args).await };
        let args = [&[fence.dir.as_str(), &fence.token], args].concat();
        let output = self.run_script(&run, fence::CHECK, &args).await?;
        self.unless_refused(&fence, name, output)
    }

    /// Runs a script that controls the restart timer.
    pub(crate) async fn script_outside_fence(
        &self,
        name: &str,
        text: &str,
        args: &[&str],
        deadline: Duration,
    ) -> Result<Output, HostError> {
        self.run_script(&ScriptRun { name, text, privilege: Privilege::Elevated, deadline }, "", args).await
    }

    /// Runs a script that arms `fence` and then passes it before each of its later parts, and writes its output to `sink` as that
    /// arrives. The script gets the function `check_fence` for that, and the fence as its first two arguments.
    pub(crate) async fn script_with_own_fence(
        &self,
        (name, text, deadline): (&str, &str, Duration),
        fence: &Fence,
        args: &[&str],
        sink: &mut (dyn AsyncWrite + Send + Unpin),
    ) -> Result<Output, HostError> {
        let run = ScriptRun { name, text, privilege: Privilege::Elevated, deadline };
        let prologue = format!("check_fence() {{ {}; }}", fence::CHECK);
        let args = [&[fence.dir.as_str(), &fence.token], args].concat();
        let output = self.run_script_into(&run, &prologue, &args, sink).await?;
        self.unless_refused(fence, name, output)
    }

    /// Whether a round trip takes longer than a short script.
    pub(crate) fn is_far(&self) -> bool {
        self.latency().is_some_and(|latency| latency > FAR)
    }

    /// The login user cannot read the timer's directory, and changes nothing of a member.
    pub(super) fn fence_for(&self, privilege: Privilege) -> Option<Fence> {
        if privilege == Privilege::Elevated { self.fence() } else { None }
    }

    /// Opens the script session in advance, for when the latency of the next script matters.
    pub fn prepare_script_session(&self) {
        if let Link::Ssh(ssh) = self.link() {
            ssh.current().keep_spare(self.become_());
        }
    }

    async fn run_script(&self, script: &ScriptRun<'_>, prologue: &str, args: &[&str]) -> Result<Output, HostError> {
        let mut stdout = Vec::new();
        let output = self.run_script_into(script, prologue, args, &mut stdout).await?;
        Ok(Output { stdout, ..output })
    }

    async fn run_script_into(
        &self,
        script: &ScriptRun<'_>,
        prologue: &str,
        args: &[&str],
        sink: &mut (dyn AsyncWrite + Send + Unpin),
    ) -> Result<Output, HostError> {
        let started = Instant::now();
        let claim = self.lock_claim(script.privilege);
        let lock_check = if claim.is_some() { lock_check::CHECK } else { "" };
        let args: Vec<&str> = claim.iter().flatten().map(String::as_str).chain(args.iter().copied()).collect();
        let mut parts = vec![SCRIPT_START, lock_check, "\n", prologue, "\n"];
        parts.extend(script.text.split_inclusive(part_separator!()));
        parts.push(SCRIPT_END);
        let output = self.run_parts(script, &parts, &args, sink).await;
        tracing::debug!(host = self.label(), script = script.name, took = ?started.elapsed(), "ran a script");
        self.unless_overtaken(script.name, output?)
    }

    async fn run_parts(
        &self,
        script: &ScriptRun<'_>,
        parts: &[&str],
        args: &[&str],
        sink: &mut (dyn AsyncWrite + Send + Unpin),
    ) -> Result<Output, HostError> {
        let words = [&["-s", "--"], args].concat();
        if let Some(mut loan) = self.spare(script).await
            && let Some(request) = loan.request(args, parts)
        {
            match self.perform_in(&mut loan, script.job(&words, &[]), &request, sink).await {
                // That session had already ended, so nothing ran in it.
                Err(HostError::Access { .. }) => {}
                output => return output,
            }
        }
        self.perform(script.job(&words, parts.concat().as_bytes()), sink).await
    }

    async fn spare(&self, script: &ScriptRun<'_>) -> Option<Loan> {
        let (Link::Ssh(ssh), Privilege::Elevated) = (self.link(), script.privilege) else { return None };
        let link = ssh.current();
        tokio::time::timeout(script.deadline, link.take_spare(self.become_())).await.ok()?
    }
}

impl ScriptRun<'_> {
    fn job<'a>(&self, words: &'a [&'a str], input: &'a [u8]) -> Job<'a> {
        Job {
            what: format!("script {}", self.name),
            program: "sh",
            args: words,
            privilege: self.privilege,
            input: CommandInput::Bytes(input),
            deadline: self.deadline,
            stall: None,
            max_output: OUTPUT_LIMIT,
        }
    }
}
