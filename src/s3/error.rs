//! Why a request to the store failed, and what to do about it.

use std::error::Error;
use std::time::Duration;

use object_store::client::HttpError;

use crate::spec::model::S3Location;
use crate::units::Hinted;

/// The maximum length of a store's message that is shown.
const MAX_MESSAGE_CHARS: usize = 200;

/// A failed request to an S3-compatible store.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{url}: {cause}")]
pub struct S3Error {
    url: String,
    cause: Cause,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum Cause {
    #[error("the store is unavailable: {reason}")]
    Unavailable { reason: String },
    #[error("there are no credentials for the store: {reason}")]
    NoCredentials { reason: String },
    #[error("the store denied access: {reason}")]
    Denied { reason: String },
    #[error("the bucket does not exist")]
    NoBucket,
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

impl S3Error {
    pub(super) fn new(object: &S3Location, cause: Cause) -> Self {
        Self { url: object.url(), cause }
    }

    /// Returns whether only this object is unusable, and not the store.
    pub(crate) fn is_about_object(&self) -> bool {
        matches!(self.cause, Cause::NoObject | Cause::TooLarge { .. })
    }
}

impl Hinted for S3Error {
    fn hints(&self) -> Vec<String> {
        let hint = match self.cause {
            Cause::Unavailable { .. } => {
                "check the store's `endpoint` and the network, then run the command again. For a private CA, set \
                 AWS_CA_BUNDLE"
            }
            Cause::NoCredentials { .. } => {
                "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or run with an IAM role. For a profile or SSO, first run \
                 `eval \"$(aws configure export-credentials --format env)\"`"
            }
            Cause::Denied { .. } => {
                "check that the credentials are current, and that they allow s3:ListBucket, s3:GetObject, s3:PutObject \
                 and s3:DeleteObject"
            }
            Cause::NoBucket => "create the bucket, or correct its name in the spec",
            Cause::Settings { .. } | Cause::Failed { .. } => {
                "check the store's `region` and `endpoint` in the spec, and the AWS_ environment variables"
            }
            Cause::NoObject | Cause::ConditionFailed | Cause::TooLarge { .. } => "find out what changed the object",
        };
        vec![hint.to_owned()]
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
        use object_store::Error as Kind;
        let text = innermost(&error);
        let code = element(&text, "Code");
        // The rest of a response may repeat the request, with its session token.
        let reason = shown(&match (code, element(&text, "Message")) {
            (Some(code), Some(message)) => format!("{message} ({code})"),
            (Some(code), None) => code.to_owned(),
            (None, _) => text.split('<').next().unwrap_or_default().trim_end_matches([' ', ':']).to_owned(),
        });
        match (&error, code) {
            (_, Some("NoSuchBucket")) => Self::NoBucket,
            (Kind::NotFound { .. }, _) => Self::NoObject,
            (Kind::AlreadyExists { .. } | Kind::Precondition { .. }, _) => Self::ConditionFailed,
            (Kind::PermissionDenied { .. } | Kind::Unauthenticated { .. }, _)
            | (
                _,
                Some("AccessDenied" | "InvalidAccessKeyId" | "SignatureDoesNotMatch" | "ExpiredToken" | "InvalidToken"),
            ) => Self::Denied { reason },
            (_, Some("InternalError" | "ServiceUnavailable" | "SlowDown")) => Self::Unavailable { reason },
            _ if chain(&error).any(|cause| cause.is::<HttpError>()) => Self::Unavailable { reason },
            _ => Self::Failed { reason },
        }
    }
}

fn chain<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    std::iter::successors(Some(error), |&error| error.source())
}

fn innermost(error: &object_store::Error) -> String {
    chain(error).last().map(ToString::to_string).unwrap_or_default()
}

/// Returns the text of an element in an S3 error response, which `object_store` passes on only as text.
fn element<'a>(xml: &'a str, name: &str) -> Option<&'a str> {
    Some(xml.split_once(&format!("<{name}>"))?.1.split_once('<')?.0)
}

fn shown(text: &str) -> String {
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
    fn a_missing_bucket_is_not_a_missing_object() {
        let missing = |code: &str| {
            Cause::from(object_store::Error::NotFound {
                path: String::new(),
                source: format!("<Code>{code}</Code>").into(),
            })
        };
        assert_eq!((missing("NoSuchBucket"), missing("NoSuchKey")), (Cause::NoBucket, Cause::NoObject));
    }
}
