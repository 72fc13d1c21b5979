//! Why a host or a member could not be observed, in a form that decisions can use.

use super::Observed;
use crate::etcd::EtcdError;
use crate::units::{Fix, Hinted, Problem};

/// Accompanies the message in [`Observed::Unknown`](super::Observed::Unknown). It has no meaning for a member that answered.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Failure {
    pub kind: FailureKind,
    /// What the underlying error suggests.
    pub hints: Vec<Fix>,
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

/// Why a host or a member was not observed. Its kind takes the place of a rule.
pub(crate) type Unobserved = Problem<FailureKind>;

impl Unobserved {
    pub fn no_answer(why: String) -> Self {
        Problem::observed(why).into()
    }

    pub fn host_denied(problem: Problem) -> Self {
        problem.under(FailureKind::HostDenied)
    }

    pub fn not_asked(kind: FailureKind, why: &str) -> Self {
        Problem::observed(why).context(NOT_QUERIED).under(kind)
    }

    /// Returns it in the two parts that a [`MemberView`](super::MemberView) has.
    pub fn split<T>(self) -> (Observed<T>, Failure) {
        (Observed::Unknown { why: self.observed }, Failure { kind: self.rule, hints: self.fixes })
    }
}

const NOT_QUERIED: &str = "etcd was not queried";

impl From<Problem> for Unobserved {
    fn from(problem: Problem) -> Self {
        problem.under(FailureKind::NoAnswer)
    }
}

impl From<EtcdError> for Unobserved {
    fn from(cause: EtcdError) -> Self {
        let problem = cause.problem();
        match cause {
            EtcdError::Denied { .. } => {
                let kind = FailureKind::Denied { error: problem.observed.clone() };
                problem.context("access denied").under(kind)
            }
            EtcdError::Tls { .. } => problem.under(FailureKind::Tls),
            EtcdError::Tunnel { .. } => problem.context(NOT_QUERIED).under(FailureKind::Tunnel),
            _ => problem.into(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kind_follows_the_error_and_not_its_text() {
        let tls = EtcdError::Tls { endpoint: "m1".into(), problem: "expired".into(), fix: "renew it".into() };
        let quoting = EtcdError::Dial { endpoint: "m1".into(), reason: tls.to_string() };
        assert_eq!(Unobserved::from(quoting).rule, FailureKind::NoAnswer);
        assert_eq!(
            Unobserved::from(tls).split::<()>().1,
            Failure { kind: FailureKind::Tls, hints: vec!["renew it".into()] }
        );
    }
}
