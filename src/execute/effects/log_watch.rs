//! Follows the members' logs during a long wait, to show what holds a member up and to notice that it will never come up.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::erased::join_all;
use crate::execute::interfaces::environment::Environment;
use crate::knowledge::{Knowledge, Stall, most_repeated_warning};
use crate::runtime::LogCursor;
use crate::units::MemberName;

/// A member retries its peers every five seconds, so each read sees at least one attempt.
pub(in crate::execute) const READ_INTERVAL: Duration = Duration::from_secs(6);

const MAX_LINES: u32 = 200;

/// A wait is given up once this many reads have found a rejected certificate. The first may have lines from before the start.
const MAX_REJECTIONS: u32 = 3;

/// What the logs have shown during one wait.
pub(in crate::execute) struct LogWatch {
    cursors: BTreeMap<MemberName, LogCursor>,
    /// The newest line of each member that says most about why it is stuck.
    telling: BTreeMap<MemberName, TellingLine>,
    /// The reads that have found a rejected peer certificate, and the last such line with its member.
    rejections: Option<(u32, MemberName, String)>,
}

struct TellingLine {
    message: String,
    /// It is a known reason for being stuck, which a later warning does not replace.
    is_known: bool,
}

impl LogWatch {
    /// `cursors` are the positions from which to read.
    pub fn new(cursors: BTreeMap<MemberName, LogCursor>) -> Self {
        Self { cursors, telling: BTreeMap::new(), rejections: None }
    }

    /// Reads what all members have logged since the last call. A certificate is rejected in the log of the member that checks it.
    pub async fn read(&mut self, world: &Environment<'_>) {
        let each = self.cursors.iter_mut().map(async |(name, cursor)| {
            // An unreadable log only leaves the wait unexplained.
            let read = world.member(name).ok()?.runtime.log_lines_since(cursor, MAX_LINES).await.ok()?;
            *cursor = read.cursor;
            Some((name.clone(), read.lines))
        });
        let logs: Vec<(MemberName, Vec<String>)> = join_all(each).await.into_iter().flatten().collect();
        self.record(world.knowledge, logs);
        // Peers reject a new pod only until DNS has its address.
        if world.cluster.runtime.changes_address_at_start() {
            self.rejections = None;
        }
    }

    fn record(&mut self, knowledge: &Knowledge, logs: Vec<(MemberName, Vec<String>)>) {
        let mut rejected = None;
        let mut is_catching_up = false;
        for (name, lines) in logs {
            if let Some((stall, message)) = knowledge.stall(&lines) {
                is_catching_up |= stall == Stall::CatchingUp;
                if stall == Stall::CertificateRejected {
                    rejected = Some((name.clone(), message.clone()));
                }
                self.telling.insert(name, TellingLine { message, is_known: true });
            } else if let Some(message) = most_repeated_warning(&lines)
                && self.telling.get(&name).is_none_or(|line| !line.is_known)
            {
                self.telling.insert(name, TellingLine { message, is_known: false });
            }
        }
        if is_catching_up {
            self.rejections = None;
        } else if let Some((name, message)) = rejected {
            let count = self.rejections.as_ref().map_or(0, |(count, ..)| *count);
            self.rejections = Some((count + 1, name, message));
        }
    }

    /// Quotes the member's most telling line.
    pub fn quote(&self, member: &MemberName) -> Option<String> {
        self.telling.get(member).map(|line| format!("{member} logs: {}", line.message))
    }

    /// Returns why a member that has not come up by now never will.
    pub fn why_hopeless(&self) -> Option<String> {
        let (_, name, message) = self.rejections.as_ref().filter(|(count, ..)| *count >= MAX_REJECTIONS)?;
        Some(format!("a peer certificate keeps being rejected; {name} logs: {message}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::KNOWLEDGE;

    const REJECTED: &str = r#"{"level":"warn","msg":"prober detected unhealthy status","error":"x509: certificate signed by unknown authority"}"#;
    const WRONG_SOURCE: &str = r#"{"level":"warn","msg":"rejected connection","error":"tls: \"10.0.0.1\" does not match any of DNSNames [\"localhost\"]"}"#;
    const CATCHING_UP: &str = r#"{"level":"info","msg":"receiving database snapshot"}"#;
    const WARNING: &str = r#"{"level":"warn","msg":"failed to publish local member to cluster through raft"}"#;

    fn after_reads(lines: &[&str]) -> LogWatch {
        let mut watch = LogWatch::new(BTreeMap::new());
        for line in lines {
            watch.record(&KNOWLEDGE, vec![("m1".parse().unwrap(), vec![(*line).to_owned()])]);
        }
        watch
    }

    #[test]
    fn a_wait_is_hopeless_only_after_repeated_rejections() {
        assert_eq!(after_reads(&[REJECTED, WARNING, WARNING, WARNING]).why_hopeless(), None);
        assert_eq!(after_reads(&[REJECTED, REJECTED, CATCHING_UP, REJECTED]).why_hopeless(), None);
        assert!(after_reads(&[REJECTED; 3]).why_hopeless().unwrap().contains("unknown authority"));
        assert!(after_reads(&[WRONG_SOURCE; 3]).why_hopeless().unwrap().contains("10.0.0.1"));
    }

    #[test]
    fn a_known_reason_tells_more_than_a_later_warning() {
        let quote = |lines| after_reads(lines).quote(&"m1".parse().unwrap()).unwrap();
        assert!(quote(&[WARNING]).starts_with("m1 logs: failed to publish"));
        assert!(quote(&[REJECTED, WARNING]).contains("unknown authority"));
    }
}
