//! Amazon S3, and the stores that are compatible with it.

mod aws_cli;
mod profile;
mod settings;

use std::sync::Arc;

use aws_cli::CliCredentials;
pub(super) use aws_cli::CliFailure;
use object_store::aws::AmazonS3;

use super::REQUEST_TIMEOUT;
use super::error::Cause;
use super::service::{Hints, Objects, Service};
use crate::spec::model::StoreLocation;

pub(super) const HINTS: Hints = Hints {
    no_credentials: "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, select a profile with AWS_PROFILE, or run with \
                     an IAM role",
    denied: "check that the credentials are current, and that they allow s3:ListBucket, s3:GetObject, s3:PutObject and \
             s3:DeleteObject",
    settings: "check the store's `region` and `endpoint` in the spec, and the AWS_ environment variables",
    ca_variable: "AWS_CA_BUNDLE",
};

/// Stores have no common error code for a retained object, but the code or the message has one of these.
const RETENTION_WORDS: [&str; 5] = ["object lock", "objectlocked", "worm protected", "retentionpolicy", "legal hold"];

pub(super) struct S3 {
    store: Arc<AmazonS3>,
    /// The store's credentials, if they come from a profile.
    from_cli: Option<Arc<CliCredentials>>,
}

impl S3 {
    pub fn new(location: &StoreLocation) -> Result<Self, Cause> {
        let (builder, from_cli) = settings::from_environment(location)?;
        let store = builder.build().map_err(|error| Cause::settings(&error))?;
        Ok(Self { store: Arc::new(store), from_cli })
    }
}

#[async_trait::async_trait]
impl Service for S3 {
    fn objects(&self) -> Arc<dyn Objects> {
        self.store.clone()
    }

    async fn check_credentials(&self) -> Result<(), Cause> {
        if let Some(from_cli) = &self.from_cli {
            return from_cli.current().await.map(drop);
        }
        let reason = match tokio::time::timeout(REQUEST_TIMEOUT, self.store.credentials().get_credential()).await {
            Ok(Ok(_)) => return Ok(()),
            Ok(Err(error)) => Cause::from(error).to_string(),
            Err(_) => Cause::timeout(REQUEST_TIMEOUT).to_string(),
        };
        Err(Cause::NoCredentials {
            reason: format!("AWS_ACCESS_KEY_ID is not set, and no role is available ({reason})"),
        })
    }
}

pub(super) fn cause_of_code(code: &str, reason: String) -> Option<Cause> {
    let lowercase = reason.to_ascii_lowercase();
    let mentions = |words: &[&str]| words.iter().any(|word| lowercase.contains(word));
    Some(match code {
        "NoSuchBucket" => Cause::NoBucket { noun: "bucket" },
        "InvalidRequest" | "InvalidArgument" | "NotImplemented" | "BadDigest"
            if mentions(&["checksum", "content-md5", "digest"]) =>
        {
            Cause::Checksum { reason }
        }
        "InvalidObjectState" => Cause::Archived,
        _ if mentions(&RETENTION_WORDS) => Cause::Retained { reason },
        "AccessDenied" | "InvalidAccessKeyId" | "SignatureDoesNotMatch" | "ExpiredToken" | "InvalidToken" => {
            Cause::Denied { reason }
        }
        "InternalError" | "ServiceUnavailable" | "SlowDown" | "RequestTimeout" => Cause::Unavailable { reason },
        _ => return None,
    })
}
