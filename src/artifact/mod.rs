//! Fetches, verifies and caches etcd releases.
//!
//! The input is the declared sources, a version and a platform. The output is a [`Release`] (the cached programs, their
//! digests and how they were verified), or an error that lists each source and why it failed. An archive's digest is
//! checked before it is unpacked, only etcd's own programs are extracted, and they must match the requested platform.
//! Cached programs are checked against the declared digest too.
//! This module never runs what it fetches, and knows nothing about hosts or plans.

mod cache;
mod digests;
mod error;
mod fetch;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) mod fuzzing;
mod image;
mod platform;
mod seal;
mod search;
#[cfg(test)]
mod tests;
mod unpack;
mod wanted;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

pub use error::{ArtifactError, Attempt};
pub use fetch::FETCH_STALL;
pub(crate) use image::{Image, is_from_host, may_supplement_image};
pub use platform::Platform;
use serde::{Deserialize, Serialize};

use self::digests::DIGESTS;
use self::search::Search;
use crate::spec::model::ReleaseSource;
use crate::units::{Bytes, Sha256, Verification, Version};

/// A verified release on this machine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Release {
    pub version: Version,
    pub platform: Platform,
    /// The absolute path of the release's directory in the cache.
    pub dir: PathBuf,
    /// The programs by name: `etcd`, `etcdctl`, and `etcdutl` if the release has it.
    pub binaries: BTreeMap<String, Binary>,
    /// The URL that the release came from, without user name, password or query.
    pub source: String,
    /// The digest of the archive, or `None` if the source was a directory.
    pub archive_sha256: Option<Sha256>,
    pub checked: Verification,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Binary {
    pub path: PathBuf,
    pub sha256: Sha256,
    pub size: Bytes,
}

/// A release that a search has found.
#[derive(Debug)]
pub(crate) struct Found {
    pub release: Release,
    /// It is from the cache, and nothing could be reached to check it against the declared checksum.
    pub is_unproved: bool,
}

/// The progress of a download.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fetched {
    pub done: Bytes,
    /// The total size, if the source reports it.
    pub total: Option<Bytes>,
}

/// Hashes a cached release in advance, so that a later [`resolve`] in this process already has its digests. Call it
/// while waiting for something else.
pub async fn warm_up(sources: &[ReleaseSource], version: &Version, platform: &Platform, cache: &Path) {
    // Read errors are reported later, when the release is needed.
    let _ = in_cache(sources, version, platform, cache).await;
}

/// Returns the release if it is cached and still matches one of `sources`. Fetches nothing.
pub async fn in_cache(
    sources: &[ReleaseSource],
    version: &Version,
    platform: &Platform,
    cache: &Path,
) -> Option<Release> {
    let found = Search::new(version, platform, cache).in_cache(sources).await;
    DIGESTS.save(cache);
    found
}

/// Returns a release from the cache, or fetches it from the first of `sources` that has it.
///
/// Also reports whether the cache had to be believed.
pub(crate) async fn find(
    sources: &[ReleaseSource],
    version: &Version,
    platform: &Platform,
    cache: &Path,

    progress: &(dyn Fn(Fetched) + Send + Sync),
) -> Result<Found, ArtifactError> {
    let found = Search::new(version, platform, cache).run(sources, progress).await;
    DIGESTS.save(cache);
    found
}
