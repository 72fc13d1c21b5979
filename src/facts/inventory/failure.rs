//! Why a host or a member could not be observed, in a form that decisions can use.

use crate::etcd::EtcdError;
use crate::units::{Fix, Hinted, Problem};

/// Accompanies the message in [`Observed::Unknown`](super::Observed::Unknown). It has no meaning for a member that answered.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Failure {
    pub kind: FailureKind,
    /// What the underlying error suggests.
    pub hints: Vec<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum FailureKind {
    /// The host or the member gave no usable answer.
    #[default]
    NoAnswer,
    /// No request was sent, because a URL or a file that it needs is unusable.
    NotAsked,
    /// No request was sent, because a certificate or key file does not exist.
    FileMissing,
    /// The member rejected the credentials.
    Denied { error: String },
    /// The member's port is open, but the TLS handshake failed.
    Tls,
    /// The cluster's only endpoint leads to another member.
    BehindEndpoint,
    /// No request got through, because SSH does not forward it.
    Tunnel,
    /// Quorate cannot log in or run commands, but nothing shows that the host is down: it denies access, or its jump
    /// host fails.
    HostDenied,
}

impl FailureKind {
    /// Whether the member itself is unresponsive. After any other failure it may well be serving other clients.
    pub fn is_unresponsive(&self) -> bool {
        *self == Self::NoAnswer
    }

    /// Whether no request was sent.
    pub fn is_not_asked(&self) -> bool {
        matches!(self, Self::NotAsked | Self::FileMissing | Self::Tunnel)
    }
}

/// A [`Failure`] with its message.
#[derive(Debug, Clone)]
pub(crate) struct Unobserved {
    pub why: String,
    pub failure: Failure,
}

impl Unobserved {
    pub fn no_answer(why: String) -> Self {
        Self { why, failure: Failure::default() }
    }

    pub fn host_denied(Problem { observed: seen, fixes: advice, .. }: Problem) -> Self {
        Self { why: seen, failure: Failure { kind: FailureKind::HostDenied, hints: Fix::texts(&advice) } }
    }

    pub fn problem(&self) -> Problem {
        Problem::observed(self.why.clone()).fixes(self.failure.hints.clone())
    }

    pub fn not_asked(kind: FailureKind, why: &str) -> Self {
        Self { why: format!("etcd was not queried: {why}"), failure: Failure { kind, hints: Vec::new() } }
    }
}

impl From<Problem> for Unobserved {
    fn from(Problem { observed: seen, fixes: advice, .. }: Problem) -> Self {
        Self { why: seen, failure: Failure { kind: FailureKind::NoAnswer, hints: Fix::texts(&advice) } }
    }
}

impl From<EtcdError> for Unobserved {
    fn from(cause: EtcdError) -> Self {
        let Problem { observed: error, fixes: hints, .. } = cause.problem();
        let (why, kind) = match cause {
            EtcdError::Denied { .. } => (format!("access denied: {error}"), FailureKind::Denied { error }),
            EtcdError::Tls { .. } => (error, FailureKind::Tls),
            EtcdError::Tunnel { .. } => (format!("etcd was not queried: {error}"), FailureKind::Tunnel),
            _ => (error, FailureKind::NoAnswer),
        };
        Self { why, failure: Failure { kind, hints: Fix::texts(&hints) } }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kind_follows_the_error_and_not_its_text() {
        let tls = EtcdError::Tls { endpoint: "m1".into(), problem: "expired".into(), fix: "renew it".into() };
        let quoting = EtcdError::Dial { endpoint: "m1".into(), reason: tls.to_string() };
        assert_eq!(Unobserved::from(quoting).failure.kind, FailureKind::NoAnswer);
        assert_eq!(Unobserved::from(tls).failure, Failure { kind: FailureKind::Tls, hints: vec!["renew it".into()] });
    }
}
