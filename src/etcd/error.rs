//! Errors between quorate and an etcd member. Every message names the endpoint, the request, and what was received.
//! External text is truncated and escaped before it gets here.

use std::time::Duration;

use crate::units::host_text::hide_secrets;
use crate::units::{Bytes, Fix, Hinted, Revision, fix, quorate};

/// The maximum number of characters of external text that an error shows.
const MAX_CHARS: usize = 160;

/// What is expected from the HTTP port.
pub(super) const AN_HTTP_RESPONSE: &str = "an HTTP/1.1 response";
/// A learner's response to calls that it does not serve (etcd 3.4 to 3.7, `rpctypes.ErrGRPCNotSupportedForLearner`).
pub const NOT_FOR_LEARNERS: &str = "not supported for learner";

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EtcdError {
    #[error("{endpoint}: cannot connect: {reason}")]
    Dial { endpoint: String, reason: String },
    #[error("{endpoint}: no TLS connection: {problem}")]
    Tls { endpoint: String, problem: String, fix: String },
    #[error("{endpoint}: {request}: no complete response within {deadline:?}")]
    Deadline { endpoint: String, request: String, deadline: Duration },
    #[error("{endpoint}: {request}: no response to a quorum read within {deadline:?}: there may be no quorum")]
    NoQuorum { endpoint: String, request: String, deadline: Duration },
    #[error(
        "{endpoint}: {request}: the response stalled: received {received} in {window:?}, expected at least {least}"
    )]
    Stalled { endpoint: String, request: String, received: Bytes, least: Bytes, window: Duration },
    #[error("{endpoint}: {request}: the connection was lost: {reason}")]
    Broken { endpoint: String, request: String, reason: String },
    #[error("{endpoint}: {request}: the response exceeds the limit of {most}")]
    TooLarge { endpoint: String, request: String, most: Bytes },
    #[error("{endpoint}: {request}: expected {expected}, got {seen}")]
    Malformed { endpoint: String, request: String, expected: &'static str, seen: String },
    #[error("{endpoint}: {request}: HTTP status {status}: {said}")]
    HttpStatus { endpoint: String, request: String, status: u16, said: String },
    #[error(
        "{endpoint}: {request}: this member does not serve the v2 API (HTTP 404): it is disabled (enable-v2), or the \
         version lacks it"
    )]
    V2NotServed { endpoint: String, request: String },
    #[error("{endpoint}: {request}: this version of etcd does not support the call")]
    Unsupported { endpoint: String, request: String },
    /// `to` describes the client's identity, followed by etcd's message.
    #[error("{endpoint}: {request}: denied to {to}")]
    Denied { endpoint: String, request: String, denial: Denial, to: String, fix: String },
    #[error("{endpoint}: {request}: revision {revision} has been compacted")]
    Compacted { endpoint: String, request: String, revision: Revision },
    #[error("{endpoint}: {request}: etcd returned: {said} ({code})")]
    Refused { endpoint: String, request: String, code: String, said: String },
    #[error("{endpoint}: {request}: cannot write the received data: {reason}")]
    Sink { endpoint: String, request: String, reason: String },
    #[error("{endpoint}: {request}: the snapshot is incomplete or damaged: {problem}")]
    Snapshot { endpoint: String, request: String, problem: String },
    /// Like [`Self::Dial`], with the hints of the SSH connection that the request goes through.
    #[error("{endpoint}: cannot connect: {reason}")]
    Tunnel { endpoint: String, reason: String, hints: Vec<Fix> },
}

impl Hinted for EtcdError {
    fn fixes(&self) -> Vec<Fix> {
        let fix: Fix = match self {
            Self::Tunnel { hints, .. } => return hints.clone(),
            Self::Tls { fix, .. } => Fix::from(fix),
            Self::NoQuorum { .. } => fix!("run ", quorate!("plan"), " to see which members are down, and start them"),
            Self::Denied { fix, .. } => Fix::from(fix),
            _ => return Vec::new(),
        };
        vec![fix]
    }
}

/// Why a client was denied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Denial {
    /// The client did not identify a user.
    NoUser,
    /// The user does not exist, or the password is wrong. etcd does not reveal which.
    WrongLogin,
    /// The token is stale: the member has forgotten it, or users have changed since it was issued.
    StaleToken,
    /// The user lacks the permission.
    NotPermitted,
}

impl EtcdError {
    /// Whether the member responded that its version lacks the call. This is a fact about the version, not a fault.
    pub fn is_unsupported(&self) -> bool {
        matches!(self, Self::Unsupported { .. } | Self::V2NotServed { .. })
    }

    /// Whether the port does not speak HTTP/1.1, because nothing listens on it or it serves only gRPC.
    pub(super) fn is_no_http(&self) -> bool {
        matches!(self, Self::Dial { .. } | Self::Tunnel { .. } | Self::Tls { .. })
            || matches!(self, Self::Malformed { expected, .. } if *expected == AN_HTTP_RESPONSE)
    }

    /// Whether the call was refused because only voting members serve it.
    pub fn is_for_voters(&self) -> bool {
        matches!(self, Self::Refused { said: message, .. } if message.contains(NOT_FOR_LEARNERS))
    }

    /// Turns the timeout of a quorum read into `NoQuorum`. Without a quorum, etcd does not respond at all.
    #[must_use]
    pub(super) fn for_quorum_read(self) -> Self {
        match self {
            Self::Deadline { endpoint, request, deadline } => Self::NoQuorum { endpoint, request, deadline },
            other => other,
        }
    }

    /// Turns the refusal of a request for this revision into `Compacted`, if that was the cause.
    #[must_use]
    pub(super) fn for_revision(self, revision: Revision) -> Self {
        match self {
            Self::Refused { endpoint, request, said: message, .. } if message.contains("has been compacted") => {
                Self::Compacted { endpoint, request, revision }
            }
            other => other,
        }
    }

    /// Whether an election can cause this, so that the same request may succeed a moment later.
    pub(crate) fn may_be_an_election(&self) -> bool {
        const MESSAGES: [&str; 3] = ["leader changed", "no leader", "request timed out"];
        match self {
            Self::NoQuorum { .. } | Self::HttpStatus { status: 500 | 503, .. } => true,
            Self::Refused { said: message, .. } => MESSAGES.iter().any(|known| message.contains(known)),
            _ => false,
        }
    }

    /// Whether there was no response at all, because the member is down or unreachable.
    pub fn is_unreachable(&self) -> bool {
        matches!(
            self,
            Self::Dial { .. }
                | Self::Tunnel { .. }
                | Self::Broken { .. }
                | Self::Deadline { .. }
                | Self::NoQuorum { .. }
        )
    }
}

/// Formats external text for a message: quoted, truncated, on one line, with control characters and bidi marks escaped.
pub(crate) fn quote_untrusted(bytes: &[u8]) -> String {
    if bytes.is_empty() {
        return "nothing".to_owned();
    }
    // A character has at most four bytes, so decoding more than this would not show more characters.
    let cut = &bytes[..bytes.len().min(MAX_CHARS * 4)];
    let text = hide_secrets(&String::from_utf8_lossy(cut));
    let mut out = String::from("\"");
    let mut count = 0;
    for character in text.chars().take(MAX_CHARS) {
        // `escape_debug` leaves printable characters alone and escapes controls, format and unassigned characters.
        out.extend(character.escape_debug());
        count += 1;
    }
    out.push('"');
    if count == MAX_CHARS || cut.len() < bytes.len() {
        out.push('…');
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn foreign_text_is_cut_and_escaped() {
        assert_eq!(quote_untrusted(b""), "nothing");
        assert_eq!(quote_untrusted(b"a\nb\x1b[31m"), r#""a\nb\u{1b}[31m""#);
        assert_eq!(quote_untrusted("\u{202e}x".as_bytes()), r#""\u{202e}x""#);
        assert_eq!(quote_untrusted(&[0xff, 0xfe]), "\"\u{fffd}\u{fffd}\"");
        let long = quote_untrusted(&vec![b'x'; 1_000_000]);
        assert!(long.ends_with('…') && long.chars().count() < MAX_CHARS + 4, "{}", long.len());
    }
}
