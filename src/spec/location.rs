//! Places in an S3-compatible store.

use serde::{Deserialize, Serialize};

use super::model::Cluster;
use crate::units::Span;

const SCHEME: &str = "s3://";
const MAX_BUCKET_LEN: usize = 255;
/// Leaves room for the rest of a key, which can have 1,024 bytes.
const MAX_PREFIX_LEN: usize = 512;

/// The `state "s3"` block.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SharedState {
    pub location: S3Location,
    /// How long a lock outlives its holder.
    pub lock_ttl: Span,
}

/// A prefix in a bucket. It has no credentials.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct S3Location {
    pub bucket: String,
    /// Without a slash at either end. May be empty.
    pub prefix: String,
    /// If unset, it comes from the environment.
    pub region: Option<String>,
    /// If unset, it comes from the environment, or is AWS.
    pub endpoint: Option<String>,
}

impl Cluster {
    /// Returns a location in the store that an `s3://` URL on the command line refers to.
    pub(crate) fn s3_service(&self) -> Option<&S3Location> {
        self.backup.s3.as_ref().or(self.shared_state.as_ref().map(|shared| &shared.location))
    }
}

impl S3Location {
    /// Parses `s3://BUCKET/PREFIX`, in the same store as `beside`. Returns `None` for anything but an `s3://` URL.
    pub(crate) fn from_url(url: &str, beside: Option<&Self>) -> Option<Result<Self, &'static str>> {
        let rest = url.strip_prefix(SCHEME)?;
        let (bucket, prefix) = rest.split_once('/').unwrap_or((rest, ""));
        let (region, endpoint) = beside.map(|other| (other.region.clone(), other.endpoint.clone())).unwrap_or_default();
        let prefix = Self::check_bucket(bucket).and_then(|()| Self::parse_prefix(prefix));
        Some(prefix.map(|prefix| Self { bucket: bucket.to_owned(), prefix, region, endpoint }))
    }

    pub(crate) fn url(&self) -> String {
        format!("{SCHEME}{}/{}", self.bucket, self.prefix).trim_end_matches('/').to_owned()
    }

    pub(crate) fn child(&self, key: &str) -> Self {
        Self { prefix: format!("{}/{key}", self.prefix).trim_matches('/').to_owned(), ..self.clone() }
    }

    pub(super) fn check_bucket(name: &str) -> Result<(), &'static str> {
        let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || "-._".contains(c));
        if is_plain && name.starts_with(|c: char| c.is_ascii_alphanumeric()) && name.len() <= MAX_BUCKET_LEN {
            return Ok(());
        }
        Err("A bucket name consists of letters, digits, \"-\" and \".\", such as \"etcd-state\".")
    }

    pub(super) fn parse_prefix(prefix: &str) -> Result<String, &'static str> {
        let prefix = prefix.trim_matches('/');
        let is_bad = |part: &str| matches!(part, "" | "." | "..") || part.chars().any(char::is_control);
        if prefix.len() > MAX_PREFIX_LEN || (!prefix.is_empty() && prefix.split('/').any(is_bad)) {
            return Err(
                "A prefix is a path such as \"teams/platform\", of at most 512 bytes, without \"//\", \".\" or \"..\".",
            );
        }
        Ok(prefix.to_owned())
    }

    /// Returns whether a URL can be an endpoint. A user or a query could hold a secret, and plans store the URL.
    pub(crate) fn is_endpoint(url: &str) -> bool {
        let has_scheme = url.starts_with("http://") || url.starts_with("https://");
        let is_valid = url.parse::<http::Uri>().is_ok() && reqwest::Url::parse(url).is_ok();
        has_scheme && is_valid && !url.contains(['@', '?', '#'])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_is_normalized_or_refused() {
        let url =
            |text: &str| S3Location::from_url(text, None).map(|parsed| parsed.map(|one| one.child("x").url()).ok());
        assert_eq!(url("s3://b"), Some(Some("s3://b/x".to_owned())));
        assert_eq!(url("s3://b/my team/ä/"), Some(Some("s3://b/my team/ä/x".to_owned())));
        for bad in ["s3://", "s3:///p", "s3://b/../c", "s3://b/a//c", "s3://key:secret@b/p"] {
            assert_eq!(url(bad), Some(None), "{bad}");
        }
        assert_eq!(url("backups"), None);
    }
}
