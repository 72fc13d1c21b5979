//! Gets a profile's credentials from the AWS CLI, which implements SSO, roles and `credential_process`.

use std::process::{Output, Stdio};
use std::sync::Arc;
use std::time::Duration;

use object_store::CredentialProvider;
use object_store::aws::AwsCredential;
use serde::Deserialize;
use tokio::sync::Mutex;

use crate::store::cloud::error::{Cause, shown};
use crate::units::Timestamp;

/// Leaves time to confirm a password manager's prompt.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The timeout while the old credentials still work. It is shorter because lock renewals wait meanwhile.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(15);
/// How long before they expire credentials are refreshed. The CLI returns its cached ones until 15 minutes before.
const REFRESH_MARGIN: Duration = Duration::from_mins(5);
/// The minimum time between two calls, so that parallel requests share a result.
const MIN_INTERVAL: Duration = Duration::from_secs(2);

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(in crate::store::cloud) enum CliFailure {
    #[error("it needs the AWS CLI, and `aws` is not in PATH")]
    NotInstalled,
    #[error("this AWS CLI has no `configure export-credentials`")]
    TooOld,
    #[error("its SSO session has expired, or was never started")]
    SsoExpired,
    #[error("its credential_process failed")]
    ProcessFailed,
    #[error("the AWS CLI did not finish within {} s", .0.as_secs())]
    Timeout(Duration),
    #[error("the output of the AWS CLI is not valid credentials")]
    InvalidOutput,
    #[error("the AWS CLI failed: {0}")]
    Other(String),
}

impl CliFailure {
    pub fn hint(&self, profile: &str) -> String {
        let is_word = profile.chars().all(|c| c.is_ascii_alphanumeric() || "-_.@/".contains(c));
        let profile = if is_word { profile.to_owned() } else { format!("'{}'", profile.replace('\'', r"'\''")) };
        match self {
            Self::NotInstalled | Self::TooOld => {
                "install the AWS CLI 2.9 or later, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY".to_owned()
            }
            Self::SsoExpired => format!("run `aws sso login --profile {profile}`"),
            Self::ProcessFailed | Self::Timeout(_) | Self::InvalidOutput | Self::Other(_) => format!(
                "run `aws configure export-credentials --profile {profile} >/dev/null` to see the whole error, and fix \
                 the profile"
            ),
        }
    }

    fn of(output: &Output) -> Self {
        let message = String::from_utf8_lossy(&output.stderr);
        let mentions = |parts: &[&str]| parts.iter().any(|part| message.contains(part));
        // The message then includes what the process printed, which may be secret.
        if mentions(&["custom-process"]) {
            return Self::ProcessFailed;
        }
        if mentions(&["Error loading SSO Token", "retrieving token from sso", "aws sso login", "InvalidGrantException"])
        {
            return Self::SsoExpired;
        }
        // These are the usage errors of versions 1 and 2.
        if matches!(output.status.code(), Some(2 | 252)) {
            return Self::TooOld;
        }
        let last = message.trim().lines().last();
        Self::Other(
            last.map_or_else(|| output.status.to_string(), |line| shown(line.trim_start_matches("aws: [ERROR]: "))),
        )
    }
}

/// The credentials of one profile, which are refreshed before they expire.
#[derive(Debug)]
pub(super) struct CliCredentials {
    profile: String,
    latest: Mutex<Option<Latest>>,
}

#[derive(Debug)]
struct Latest {
    result: Result<Exported, CliFailure>,
    /// `None` for credentials that never expire.
    refresh_at: Option<Timestamp>,
}

#[derive(Debug, Clone)]
struct Exported {
    credential: Arc<AwsCredential>,
    expires: Option<Timestamp>,
}

impl CliCredentials {
    pub fn new(profile: &str) -> Self {
        Self { profile: profile.to_owned(), latest: Mutex::default() }
    }

    pub async fn current(&self) -> Result<Arc<AwsCredential>, Cause> {
        let now = Timestamp::now;
        let mut latest = self.latest.lock().await;
        let result = match &*latest {
            Some(latest) if latest.refresh_at.is_none_or(|at| now() < at) => latest.result.clone(),
            _ => {
                let old = latest.as_ref().and_then(|latest| latest.result.clone().ok());
                let still_valid = || old.clone().filter(|old| old.expires.is_some_and(|at| now() < at));
                let timeout = if still_valid().is_some() { REFRESH_TIMEOUT } else { TIMEOUT };
                let result = export(&self.profile, timeout).await.or_else(|failure| still_valid().ok_or(failure));
                let expires = result.as_ref().map_or(Some(now()), |exported| exported.expires);
                *latest =
                    Some(Latest { result: result.clone(), refresh_at: expires.map(|at| refresh_time(now(), at)) });
                result
            }
        };
        result
            .map(|exported| exported.credential)
            .map_err(|failure| Cause::Profile { profile: self.profile.clone(), failure })
    }
}

#[async_trait::async_trait]
impl CredentialProvider for CliCredentials {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        self.current().await.map_err(|cause| object_store::Error::Generic { store: "S3", source: Box::new(cause) })
    }
}

/// Credentials with little time left are refreshed after half of it, so a failed refresh is tried again.
fn refresh_time(now: Timestamp, expires: Timestamp) -> Timestamp {
    let left = expires.since(now);
    now + left.saturating_sub(REFRESH_MARGIN).max(left / 2).max(MIN_INTERVAL)
}

async fn export(profile: &str, timeout: Duration) -> Result<Exported, CliFailure> {
    let mut command = tokio::process::Command::new("aws");
    command.args(["configure", "export-credentials", "--format", "process"]).stdin(Stdio::null()).kill_on_drop(true);
    // The CLI would not treat an empty variable as unset.
    for (name, value) in std::env::vars_os() {
        if name.as_encoded_bytes().starts_with(b"AWS_") && value.as_encoded_bytes().trim_ascii().is_empty() {
            command.env_remove(name);
        }
    }
    command.env("AWS_PROFILE", profile).env_remove("AWS_DEFAULT_PROFILE").env("AWS_CLI_AUTO_PROMPT", "off");
    match tokio::time::timeout(timeout, command.output()).await.map_err(|_| CliFailure::Timeout(timeout))? {
        Ok(output) if output.status.success() => parse(&output.stdout).ok_or(CliFailure::InvalidOutput),
        Ok(output) => Err(CliFailure::of(&output)),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Err(CliFailure::NotInstalled),
        Err(error) => Err(CliFailure::Other(error.to_string())),
    }
}

/// Returns no reason, because a parser's error may quote a secret.
fn parse(json: &[u8]) -> Option<Exported> {
    #[derive(Deserialize)]
    #[serde(rename_all = "PascalCase")]
    struct Fields {
        access_key_id: String,
        secret_access_key: String,
        session_token: Option<String>,
        #[serde(default)]
        expiration: Option<Timestamp>,
    }
    let fields: Fields = serde_json::from_slice(json).ok()?;
    let token = fields.session_token.filter(|token| !token.is_empty());
    // They are sent in headers.
    let is_sendable =
        token.iter().chain([&fields.access_key_id]).all(|text| text.chars().all(|c| c.is_ascii_graphic()));
    let credential = AwsCredential { key_id: fields.access_key_id, secret_key: fields.secret_access_key, token };
    is_sendable.then(|| Exported { credential: Arc::new(credential), expires: fields.expiration })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_refreshed_before_they_expire() {
        let now = Timestamp::EPOCH;
        let after =
            |left: i64| refresh_time(now, Timestamp::from_unix_seconds(now.unix_seconds() + left)).since(now).as_secs();
        assert_eq!([3600, 300, 10, -5].map(after), [3300, 150, 5, 2]);
    }

    #[test]
    fn only_credentials_that_fit_in_a_header_are_accepted() {
        let with = |more: &str| parse(format!(r#"{{"AccessKeyId": "a", "SecretAccessKey": "b"{more}}}"#).as_bytes());
        assert_eq!(with("").unwrap().expires, None);
        let temporary = with(r#", "SessionToken": "t", "Expiration": "1970-01-01T00:01:00+00:00""#).unwrap();
        assert_eq!(temporary.expires.map(Timestamp::unix_seconds), Some(60));
        assert!(with(r#", "SessionToken": "a\nb""#).is_none());
    }
}
