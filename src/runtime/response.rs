//! Runs a script and parses its response. Each response line starts with a nonce that only this call knows, so output
//! from a login shell or a log is never mistaken for one.

use std::time::Duration;

use super::error::{Refusal, RuntimeError};
use super::scripts::Text;
use crate::host::{Command, Host, HostError, Privilege, Script};
use crate::units::Sha256;
use crate::units::host_text::sanitize_line;

/// How often a script or a transfer is attempted if the connection is lost each time.
const MAX_ATTEMPTS: u32 = 4;

/// A boxed future, so that the compiler proves only once that it is `Send`.
type HostCall<'a, T> = futures_util::future::BoxFuture<'a, Result<T, RuntimeError>>;

/// The lines of a script's response, in order.
#[derive(Debug)]
pub(super) struct Response {
    host: String,
    operation: &'static str,
    lines: Vec<(String, String)>,
}

/// A script with its arguments, which can be run alone or as a part of a [turn](super::turn).
pub(super) struct ScriptCall {
    pub name: &'static str,
    pub text: &'static str,
    /// Shell functions that are defined before it.
    pub prologue: String,
    pub args: Vec<String>,
    pub deadline: Duration,
}

impl ScriptCall {
    pub fn new(script: Text, args: &[&str], deadline: Duration) -> Self {
        let args = args.iter().map(|&arg| arg.to_owned()).collect();
        Self { name: script.name, text: script.text, prologue: String::new(), args, deadline }
    }

    pub async fn run(&self, host: &Host) -> Result<Response, RuntimeError> {
        let args: Vec<&str> = self.args.iter().map(String::as_str).collect();
        run_script(host, Text { name: self.name, text: self.text }, &args, self.deadline).await
    }
}

/// Runs `script` with `args` and returns its response. A refusal is returned as an error.
pub(super) fn run_script<'a>(
    host: &'a Host,
    script: Text,
    args: &'a [&'a str],
    deadline: Duration,
) -> HostCall<'a, Response> {
    Box::pin(async move {
        for arg in args {
            if arg.contains('\0') {
                return Err(RuntimeError::invalid("argument", arg, "contains a NUL byte"));
            }
        }
        let nonce = nonce(host, script)?;
        let all = [&[nonce.as_str()], args].concat();
        let to_run = Script { name: script.name, text: script.text, privilege: Privilege::Elevated, deadline };
        // It is unknown how far an interrupted script got, but every script checks the state first and can be repeated.
        let output = retry_interrupted(|| host.script(&to_run, &all)).await?;
        let response = Response::read(host.label(), script.name, &nonce, &output.stdout, &output.stderr)?;
        response.lift_fence_if_disarmed(host);
        Ok(response)
    })
}

/// Like [`run_script`], for a script that reads a secret from standard input, which no process list shows.
pub(super) fn run_script_with_input<'a>(
    host: &'a Host,
    script: Text,
    args: &'a [&'a str],
    input: &'a [u8],
    deadline: Duration,
) -> HostCall<'a, Response> {
    Box::pin(async move {
        let nonce = nonce(host, script)?;
        let words = [&[nonce.as_str()], args].concat();
        let output = host.run(&Command::script(script.text, &words, input).deadline(deadline)).await?;
        Response::read(host.label(), script.name, &nonce, &output.stdout, &output.stderr)
    })
}

/// Repeats a call whose connection was lost and then reestablished.
pub(super) async fn retry_interrupted<T, F: Future<Output = Result<T, HostError>>>(
    call: impl Fn() -> F,
) -> Result<T, HostError> {
    for _ in 1..MAX_ATTEMPTS {
        match call().await {
            Err(HostError::Interrupted { .. }) => {}
            done => return done,
        }
    }
    call().await
}

pub(super) fn nonce(host: &Host, script: Text) -> Result<String, RuntimeError> {
    let mut bytes = [0; 12];
    getrandom::fill(&mut bytes).map_err(|error| RuntimeError::Answer {
        host: host.label().to_owned(),
        operation: script.name,
        reason: format!("cannot generate random numbers on this machine: {error}"),
        stderr: String::new(),
    })?;
    Ok(hex::encode(bytes))
}

impl Response {
    pub(super) fn read(
        host: &str,
        operation: &'static str,
        nonce: &str,
        stdout: &[u8],
        stderr: &[u8],
    ) -> Result<Self, RuntimeError> {
        let text = String::from_utf8_lossy(stdout);
        let mut response = Self { host: host.to_owned(), operation, lines: Vec::new() };
        let mut ended = false;
        for line in text.lines() {
            let Some(rest) = line.strip_prefix(nonce).and_then(|rest| rest.strip_prefix(' ')) else { continue };
            let (key, value) = rest.split_once(' ').unwrap_or((rest, ""));
            if key == "end" {
                ended = true;
                break;
            }
            response.lines.push((key.to_owned(), value.to_owned()));
        }
        if !ended {
            return Err(response.malformed("it was truncated", &String::from_utf8_lossy(stderr)));
        }
        if let Some(word) = response.get("refused") {
            let refusal = Refusal::from_word(word).unwrap_or(Refusal::Failed);
            let seen = sanitize_line(&response.all("seen").join("; "));
            return Err(RuntimeError::Refused { host: response.host, operation, refusal, seen });
        }
        Ok(response)
    }

    pub(super) fn lift_fence_if_disarmed(&self, host: &Host) {
        if self.get("timer") == Some("disarmed") {
            host.set_fence(None);
        }
    }

    pub fn get(&self, key: &str) -> Option<&str> {
        self.lines.iter().find(|(name, _)| name == key).map(|(_, value)| value.as_str())
    }

    /// Returns the value of a key that this script always outputs.
    pub fn require(&self, key: &str) -> Result<&str, RuntimeError> {
        self.get(key).ok_or_else(|| self.malformed(&format!("it has no `{key}`"), ""))
    }

    pub fn all(&self, key: &str) -> Vec<&str> {
        self.lines.iter().filter(|(name, _)| name == key).map(|(_, value)| value.as_str()).collect()
    }

    pub fn number<N: std::str::FromStr>(&self, key: &str) -> Result<Option<N>, RuntimeError> {
        let Some(text) = self.get(key) else { return Ok(None) };
        text.parse().map(Some).map_err(|_| self.malformed(&format!("`{key}` is {:?}", sanitize_line(text)), ""))
    }

    pub fn require_number<N: std::str::FromStr>(&self, key: &str) -> Result<N, RuntimeError> {
        self.number(key)?.ok_or_else(|| self.malformed(&format!("it has no `{key}`"), ""))
    }

    /// Parses a duration in hundredths of a second, the unit that scripts use.
    pub fn duration(&self, key: &str) -> Result<Duration, RuntimeError> {
        Ok(Duration::from_millis(self.require_number::<u64>(key)?.saturating_mul(10)))
    }

    pub fn digest(&self, key: &str) -> Option<Sha256> {
        self.get(key)?.parse().ok()
    }

    /// Returns lines of untrusted text, sanitized for display.
    pub fn texts(&self, key: &str) -> Vec<String> {
        self.all(key).into_iter().map(sanitize_line).collect()
    }

    pub fn malformed(&self, reason: &str, stderr: &str) -> RuntimeError {
        RuntimeError::Answer {
            host: self.host.clone(),
            operation: self.operation,
            reason: reason.to_owned(),
            stderr: sanitize_line(stderr.trim()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::units::Hinted;

    fn read(text: &str) -> Result<Response, RuntimeError> {
        Response::read("m1", "stop", "abc123", text.as_bytes(), b"sh: oops\n")
    }

    #[test]
    fn login_shell_output_is_ignored() {
        let response =
            read("Welcome!\npid 7\n\nabc123 pid 42\nno newline\nabc123 log  indented\n\nabc123 end ok\nabc123 pid 9\n");
        let response = response.unwrap();
        assert_eq!(response.get("pid"), Some("42"));
        assert_eq!(response.get("log"), Some(" indented"));
    }

    #[test]
    fn a_truncated_response_is_an_error_that_shows_stderr() {
        let error = read("\nabc123 pid 42\n").unwrap_err().to_string();
        assert!(error.contains("truncated") && error.contains("sh: oops"), "{error}");
    }

    #[test]
    fn a_refusal_has_the_host_the_problem_and_a_hint() {
        let error = read("\nabc123 refused busy\nabc123 seen pid 7 \u{1b}[31m\n\nabc123 end refused\n").unwrap_err();
        assert_eq!(
            error.with_fixes(),
            "m1: stop: in use: pid 7 \\u{1b}[31m\n  do: find out what started it (a watchdog such as monit, Puppet, \
             cron or a person), pause that, and run this again"
        );
    }

    #[test]
    fn an_invalid_or_missing_number_is_an_error() {
        assert!(read("abc123 pid x\nabc123 end ok\n").unwrap().require_number::<u32>("pid").is_err());
        assert!(read("abc123 end ok\n").unwrap().require_number::<u32>("pid").is_err());
    }
}
