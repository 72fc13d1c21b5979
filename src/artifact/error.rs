//! The reasons why no release can be installed. Every message names the source and what went wrong with it.

use std::fmt;
use std::path::PathBuf;

use super::Platform;
use crate::units::Version;

#[derive(Debug, thiserror::Error)]
pub enum ArtifactError {
    #[error("etcd {version} for {platform}: no source has it{}", list(.attempts))]
    NoSource { version: Version, platform: Platform, attempts: Vec<Attempt> },
    /// A source serves something that must not be installed. Later sources are not tried, because the user has to
    /// investigate.
    #[error("{source_name}: refused: {reason}")]
    Refused { source_name: String, reason: String },
    #[error(
        "there are no etcd releases for {0}: the supported platforms are linux on amd64, arm64, ppc64le, s390x, 386 \
         and arm"
    )]
    UnknownPlatform(Platform),
    #[error("{}: {reason}", .path.display())]
    Cache { path: PathBuf, reason: String },
}

/// A source that was tried, and the result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Attempt {
    pub source: String,
    pub seen: String,
}

impl fmt::Display for Attempt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.source, self.seen)
    }
}

fn list(attempts: &[Attempt]) -> String {
    attempts.iter().map(|attempt| format!("\n  {attempt}")).collect()
}
