//! Finds the line of a log that says why etcd has exited, or is stuck.

use serde::Deserialize;
use serde_json::{Map, Value};

use super::{Knowledge, LogLevel};
use crate::erased::json;

/// What keeps a member from running.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Crash {
    DatabaseDamaged,
    WalDamaged,
    DataDiffers,
    DiskFull,
    DiskFailing,
    PortInUse,
    AddressMissing,
    PermissionDenied,
    CertificateUnusable,
    OptionsRejected,
    BinaryTooOld,
    OutOfMemory,
    TooManyFiles,
    TooManyThreads,
    FileTooLarge,
    /// Its own log or a peer has shown that it is no longer a member.
    Removed,
    /// systemd stopped it, because it had not reported that it is ready.
    StartTimedOut,
    /// A fatal error that no fact describes.
    Other,
}

/// What keeps a running member from serving.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Stall {
    DatabaseLocked,
    TooManyFiles,
    OtherCluster,
    SchemeDiffers,
    CertificateRejected,
    NameUnresolved,
    SlowDisk,
    CatchingUp,
}

impl Knowledge {
    /// Returns the newest reason that the lines give for being stuck, with its message.
    pub(crate) fn stall(&self, lines: &[String]) -> Option<(Stall, String)> {
        lines.iter().rev().find_map(|line| {
            let stall = self.logs.iter().find(|log| log.stall.is_some() && log.regex.is_match(line))?.stall?;
            Some((stall, message_of(line)))
        })
    }

    /// Returns what the last lines of a process mean. The first fact that matches wins. The version is not compared,
    /// because the binary on disk may not be the one that wrote them.
    pub(crate) fn crash(&self, lines: &[String]) -> Option<Crash> {
        self.logs.iter().find(|log| log.crash.is_some() && lines.iter().any(|line| log.regex.is_match(line)))?.crash
    }
}

/// etcd logs these as warnings or errors, and then exits.
const LAST_WARNINGS: [&str; 3] = ["failed to verify flags", "failed to start etcd", "error verifying flags"];

/// The starts of the lines that Go and its flag parser print before the process ends.
const RUNTIME_ERRORS: [&str; 6] = [
    "panic: ",
    "fatal error: ",
    "flag provided but not defined",
    "invalid value ",
    "invalid boolean ",
    "etcd on unsupported",
];

/// The fields of a JSON line that do not describe the error.
const OMITTED_FIELDS: [&str; 6] = ["level", "ts", "caller", "logger", "msg", "stacktrace"];

/// Returns the message with which etcd last exited, with all its details but without its time and stack trace.
pub(crate) fn fatal_message(log: &[String]) -> Option<String> {
    let newest = |is_wanted: fn(&str) -> bool| log.iter().rev().find(|line| is_wanted(line));
    // After a logged panic, Go repeats the message without its details.
    let line = newest(|line| LogLevel::from_line(line) == LogLevel::Critical)
        .or_else(|| newest(|line| RUNTIME_ERRORS.iter().any(|start| line.starts_with(start))))
        .or_else(|| newest(|line| LAST_WARNINGS.iter().any(|text| line.contains(text))))?;
    Some(message_of(line))
}

/// Returns the newest of the warnings that are most frequent, apart from their numbers and details.
pub(crate) fn most_repeated_warning(log: &[String]) -> Option<String> {
    let warnings: Vec<String> =
        log.iter().filter(|line| LogLevel::from_line(line).is_worth_showing()).map(|line| message_of(line)).collect();
    let gist = |message: &str| message.split(" (").next().unwrap_or_default().replace(char::is_numeric, "");
    let mut counts = std::collections::BTreeMap::<String, usize>::new();
    for warning in &warnings {
        *counts.entry(gist(warning)).or_default() += 1;
    }
    warnings.into_iter().max_by_key(|warning| counts[&gist(warning)])
}

/// If a joining member has exited because no peer gave it the member list, returns the error of its last request.
pub(crate) fn peer_error(log: &[String]) -> Option<String> {
    let fatal = fatal_message(log).filter(|fatal| fatal.contains("cannot fetch cluster info from peer urls"))?;
    let request = log.iter().rev().find(|line| line.contains(" get cluster response"));
    Some(request.map_or(fatal, |line| message_of(line)))
}

pub(super) fn message_of(line: &str) -> String {
    match json::from_str::<Map<String, Value>>(line) {
        Ok(fields) => from_fields(&fields),
        // Older versions log `DATE TIME C | package: message`.
        Err(_) => line.split_once(" | ").map_or(line, |(_, message)| message).to_owned(),
    }
}

fn from_fields(fields: &Map<String, Value>) -> String {
    // Parsing has undone the escapes of control characters.
    let text =
        |value: &Value| value.as_str().map_or_else(|| value.to_string(), |text| text.replace(char::is_control, " "));
    let mut message = fields.get("msg").map(text).unwrap_or_default();
    if let Some(error) = fields.get("error") {
        message = format!("{message}: {}", text(error));
    }
    let others = fields.iter().filter(|(name, _)| *name != "error" && !OMITTED_FIELDS.contains(&name.as_str()));
    let others: Vec<String> = others.map(|(name, value)| format!("{} {}", name.escape_debug(), text(value))).collect();
    if others.is_empty() { message } else { format!("{message} ({})", others.join(", ")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(lines: &[&str]) -> Option<String> {
        fatal_message(&lines.iter().map(|&line| line.to_owned()).collect::<Vec<_>>())
    }

    #[test]
    fn a_json_line_keeps_its_details() {
        let conflict = r#"{"level":"fatal","ts":"x","caller":"flag.go:85","msg":"conflicting environment variable","environment-variable":"ETCD_NAME","stacktrace":"main.main"}"#;
        let expected = "conflicting environment variable (environment-variable ETCD_NAME)";
        assert_eq!(message(&[conflict, "etcd.service: Failed with result 'exit-code'."]).unwrap(), expected);
        let panic = r#"{"level":"panic","msg":"failed to recover v3 backend","error":"no\u001b[1m snapshot file"}"#;
        let expected = "failed to recover v3 backend: no [1m snapshot file";
        assert_eq!(message(&[panic, "panic: failed to recover v3 backend", "main.go:1 +0x1ef"]).unwrap(), expected);
    }

    #[test]
    fn only_a_member_that_no_peer_has_answered_has_a_peer_error() {
        let request = r#"{"level":"warn","msg":"failed to get cluster response","error":"tls: bad certificate"}"#;
        let after = |error: &str| {
            peer_error(&[
                request.to_owned(),
                format!(r#"{{"level":"fatal","msg":"discovery failed","error":"{error}"}}"#),
            ])
        };
        let error = after("cannot fetch cluster info from peer urls: could not retrieve cluster information");
        assert_eq!(error.unwrap(), "failed to get cluster response: tls: bad certificate");
        assert_eq!(after("error validating peerURLs: member count is unequal"), None);
    }

    #[test]
    fn plain_lines_are_found_above_a_stack_trace() {
        let old = "2015-09-02 09:55:42.691384 C | etcdmain: cannot access data directory: permission denied";
        assert_eq!(message(&[old]).unwrap(), "etcdmain: cannot access data directory: permission denied");
        let crash = ["panic: invalid freelist page: 4", "goroutine 1 [running]:", "bbolt@v1.3.12/db.go:1202 +0x1ef"];
        assert_eq!(message(&crash).unwrap(), "panic: invalid freelist page: 4");
        let flags = r#"{"level":"warn","msg":"failed to verify flags","error":"--election-timeout is too short"}"#;
        assert_eq!(message(&[flags]).unwrap(), "failed to verify flags: --election-timeout is too short");
        assert_eq!(message(&[r#"{"level":"warn","msg":"slow fdatasync"}"#]), None);
    }
}
