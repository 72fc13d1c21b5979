//! Why a request to the store failed, and what to do about it.

use std::error::Error;
use std::time::Duration;

use object_store::client::HttpError;
use rustls::CertificateError;

use super::ca_bundle::BundleProblem;
use super::s3::CliFailure;
use super::service::{self, Hints};
use crate::spec::model::StoreLocation;
use crate::units::{Fix, Hinted};

/// The maximum length of a store's message that is shown.
const MAX_MESSAGE_CHARS: usize = 200;

/// A failed request to an object store.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{url}: {cause}")]
pub struct StoreError {
    url: String,
    cause: Cause,
    hints: &'static Hints,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum Cause {
    #[error("the store is unavailable: {reason}")]
    Unavailable { reason: String },
    #[error("there are no credentials for the store: {reason}")]
    NoCredentials { reason: String },
    #[error("the AWS profile {profile:?} is not in {files}")]
    NoProfile { profile: String, files: String },
    #[error("the AWS profile {profile:?} has no usable credentials: {failure}")]
    Profile { profile: String, failure: CliFailure },
    #[error("the CA bundle {path} {problem}")]
    Bundle { path: String, problem: BundleProblem },
    #[error("the server's certificate is not trusted: {reason}")]
    Untrusted { reason: String },
    #[error("the store does not allow changing the object yet: {reason}")]
    Retained { reason: String },
    #[error("the store rejected the upload's checksum, or requires one: {reason}")]
    Checksum { reason: String },
    #[error("the store denied access: {reason}")]
    Denied { reason: String },
    #[error("the {noun} does not exist")]
    NoBucket { noun: &'static str },
    #[error("the object is in an archive tier")]
    Archived,
    #[error("the object does not exist")]
    NoObject,
    #[error("the object was changed by another writer")]
    ConditionFailed,
    #[error("the object has {size} bytes, but the limit is {max}")]
    TooLarge { size: u64, max: u64 },
    #[error("the settings for the store are invalid: {reason}")]
    Settings { reason: String },
    #[error("the request failed: {reason}")]
    Failed { reason: String },
}

impl StoreError {
    pub(super) fn new(object: &StoreLocation, cause: Cause) -> Self {
        Self { url: object.url(), cause, hints: service::hints(object) }
    }

    /// Returns whether only this object is unusable, and not the store.
    pub(crate) fn is_about_object(&self) -> bool {
        matches!(self.cause, Cause::NoObject | Cause::TooLarge { .. })
    }

    pub(crate) fn is_archived(&self) -> bool {
        self.cause == Cause::Archived
    }

    /// Returns whether Object Lock or a retention policy protects the object.
    pub(crate) fn is_retained(&self) -> bool {
        matches!(self.cause, Cause::Retained { .. })
    }
}

impl Hinted for StoreError {
    fn fixes(&self) -> Vec<Fix> {
        let ca_variable = self.hints.ca_variable;
        let hint: &str = match &self.cause {
            Cause::Unavailable { .. } => "check the store's `endpoint` and the network, then run the command again",
            Cause::NoCredentials { .. } => self.hints.no_credentials,
            Cause::NoProfile { .. } => "set AWS_PROFILE to one that `aws configure list-profiles` shows, or unset it",
            Cause::Profile { profile, failure } => return vec![Fix::from(failure.hint(profile))],
            Cause::Bundle { .. } => &format!(
                "set {ca_variable} to a readable file of PEM certificates. `openssl x509 -in FILE` converts other formats"
            ),
            Cause::Untrusted { .. } => &format!(
                "set {ca_variable} to a file with the store's CA or its self-signed certificate, and check that the \
                 certificate is current and names the host in `endpoint`"
            ),
            Cause::Archived => "move the backup to an online tier, and exclude its folder from the lifecycle rule",
            Cause::Retained { .. } => "wait until its retention ends, or use a bucket that allows replacing objects",
            Cause::Checksum { .. } => {
                "set AWS_REQUEST_CHECKSUM_CALCULATION=when_required if the store does not support SHA-256 checksums, \
                 and unset it otherwise"
            }
            Cause::Denied { .. } => self.hints.denied,
            Cause::NoBucket { noun } => &format!("create the {noun}, or correct its name in the spec"),
            Cause::Settings { .. } | Cause::Failed { .. } => self.hints.settings,
            Cause::NoObject | Cause::ConditionFailed | Cause::TooLarge { .. } => "find out what changed the object",
        };
        vec![hint.to_owned().into()]
    }
}

impl Cause {
    pub fn timeout(after: Duration) -> Self {
        Self::Unavailable { reason: format!("no response within {} s", after.as_secs()) }
    }

    pub fn settings(error: &object_store::Error) -> Self {
        Self::Settings { reason: shown(&innermost(error)) }
    }
}

impl From<object_store::Error> for Cause {
    fn from(error: object_store::Error) -> Self {
        Self::from(&error)
    }
}

impl From<&object_store::Error> for Cause {
    fn from(error: &object_store::Error) -> Self {
        use object_store::Error as Kind;
        if let Some(rejected) = certificate_error(error) {
            return Self::Untrusted { reason: shown(&certificate_problem(rejected)) };
        }
        let text = innermost(error);
        let code = element(&text, "Code");
        // The rest of a response may repeat the request, with its session token.
        let message = element(&text, "Message").and_then(|message| message.lines().next());
        let reason = shown(&match (code, message) {
            (Some(code), Some(message)) => format!("{message} ({code})"),
            (Some(code), None) => code.to_owned(),
            (None, _) => text.split('<').next().unwrap_or_default().trim_end_matches([' ', ':']).to_owned(),
        });
        if let Some(cause) = code.and_then(|code| service::cause_of_code(code, &reason)) {
            return cause;
        }
        // A gateway's response has no code, nor has a rate limit a common one. `object_store` passes on the status only as text.
        let is_temporary =
            ["429", "502", "503", "504"].iter().any(|status| text.contains(&format!("status code: {status}")));
        match error {
            Kind::NotFound { .. } => Self::NoObject,
            Kind::AlreadyExists { .. } | Kind::Precondition { .. } => Self::ConditionFailed,
            Kind::PermissionDenied { .. } | Kind::Unauthenticated { .. } => Self::Denied { reason },
            _ if is_temporary || transport_error(error).is_some() => Self::Unavailable { reason },
            _ => Self::Failed { reason },
        }
    }
}

fn chain<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    std::iter::successors(Some(error), |&error| error.source())
}

/// Returns the error of a request that got no complete response.
pub(super) fn transport_error(error: &object_store::Error) -> Option<&HttpError> {
    chain(error).find_map(|cause| cause.downcast_ref())
}

/// Returns why the server's certificate was rejected, if it was.
pub(super) fn certificate_error<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a CertificateError> {
    if let Some(rustls::Error::InvalidCertificate(rejected)) = error.downcast_ref() {
        return Some(rejected);
    }
    // The `source` of an I/O error skips the error that it wraps.
    match error.downcast_ref::<std::io::Error>().and_then(std::io::Error::get_ref) {
        Some(wrapped) => certificate_error(wrapped),
        None => certificate_error(error.source()?),
    }
}

fn certificate_problem(rejected: &CertificateError) -> String {
    let is_ca = |other: &rustls::OtherError| matches!(other.0.downcast_ref(), Some(webpki::Error::CaUsedAsEndEntity));
    match rejected {
        CertificateError::UnknownIssuer => "its issuer is unknown".to_owned(),
        CertificateError::Other(other) if is_ca(other) => "it is self-signed, or a CA's own certificate".to_owned(),
        CertificateError::NotValidForName => "it is for another host".to_owned(),
        CertificateError::Expired => "it has expired".to_owned(),
        CertificateError::NotValidYet => "it is not valid yet".to_owned(),
        other => other.to_string(),
    }
}

pub(super) fn innermost(error: &object_store::Error) -> String {
    chain(error).last().map(ToString::to_string).unwrap_or_default()
}

/// Returns the text of an element in an error response, which `object_store` passes on only as text.
fn element<'a>(xml: &'a str, name: &str) -> Option<&'a str> {
    Some(xml.split_once(&format!("<{name}>"))?.1.split_once('<')?.0)
}

pub(super) fn shown(text: &str) -> String {
    text.chars().take(MAX_MESSAGE_CHARS).map(|c| if c.is_ascii_graphic() { c } else { ' ' }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cause_of(body: &str) -> Cause {
        object_store::Error::Generic { store: "S3", source: body.into() }.into()
    }

    #[test]
    fn only_the_code_and_message_of_a_response_are_shown() {
        let body = "403: <Error><Code>SignatureDoesNotMatch</Code><Message>No\u{1b}match</Message>\
                    <CanonicalRequest>x-amz-security-token:hush</CanonicalRequest></Error>";
        assert_eq!(cause_of(body), Cause::Denied { reason: "No match (SignatureDoesNotMatch)".to_owned() });
        assert_eq!(cause_of("502: <html>hush</html>"), Cause::Failed { reason: "502".to_owned() });
    }

    #[test]
    fn retention_is_not_a_lack_of_permission() {
        let cause = |code: &str, message: &str| cause_of(&format!("<Code>{code}</Code><Message>{message}</Message>"));
        for (code, message) in [
            ("AccessDenied", "Access Denied because object protected by object lock."),
            ("InvalidRequest", "Object is WORM protected and cannot be overwritten."),
            ("RetentionPolicyNotMet", "Object cannot be deleted"),
        ] {
            assert!(matches!(cause(code, message), Cause::Retained { .. }), "{message}");
        }
        assert!(matches!(cause("AccessDenied", "Access Denied"), Cause::Denied { .. }));
        let required = "Content-MD5 HTTP header is required for Put Object requests with Object Lock parameters";
        assert!(matches!(cause("InvalidRequest", required), Cause::Checksum { .. }));
    }

    #[test]
    fn a_missing_bucket_is_not_a_missing_object() {
        let missing = |code: &str| {
            Cause::from(object_store::Error::NotFound {
                path: String::new(),
                source: format!("<Code>{code}</Code>").into(),
            })
        };
        assert_eq!(missing("NoSuchBucket"), Cause::NoBucket { noun: "bucket" });
        assert_eq!(missing("ContainerNotFound"), Cause::NoBucket { noun: "container" });
        assert_eq!(missing("NoSuchKey"), Cause::NoObject);
        assert_eq!(missing("BlobNotFound"), Cause::NoObject);
    }

    #[test]
    fn only_some_conflicts_mean_that_another_writer_has_won() {
        let conflict = |code: &str| {
            let source = format!("<Code>{code}</Code>").into();
            Cause::from(object_store::Error::AlreadyExists { path: String::new(), source })
        };
        assert_eq!(conflict("BlobAlreadyExists"), Cause::ConditionFailed);
        assert_eq!(conflict("BlobArchived"), Cause::Archived);
        assert!(matches!(conflict("BlobImmutableDueToPolicy"), Cause::Retained { .. }));
    }
}
