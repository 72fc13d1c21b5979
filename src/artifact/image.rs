//! Caches the programs that a host has copied from an image. They have a directory of their own, so that they never take the
//! place of a verified release, and so that their path shows where they came from.

use std::path::{Path, PathBuf};

use super::digests::{DIGESTS, Origin};
use super::unpack::{self, Limits, UnpackError};
use super::{Platform, Release, cache};
use crate::units::{Sha256, Verification, Version};

/// Ends the name of the directory.
const SUFFIX: &str = "image";

/// Returns whether only a host has supplied the programs in the directory of a [`Release`].
pub(crate) fn is_from_host(release_dir: &Path) -> bool {
    release_dir.extension().is_some_and(|extension| extension == SUFFIX)
}

/// Marks a directory whose etcdutl is the image's own, and not that of an archive.
const OWN_ETCDUTL: &str = "etcdutl.from-image";

/// Returns whether a program is an etcdutl that may be sent to a host whose image has none. One that a host has supplied may not.
pub(crate) fn may_supplement_image(program: &Path) -> bool {
    program.ends_with("etcdutl") && !program.with_file_name(OWN_ETCDUTL).exists()
}

/// An image of one release.
#[derive(Clone)]
pub(crate) struct Image {
    pub name: String,
    pub digest: Sha256,
    pub version: Version,
    pub platform: Platform,
}

impl Image {
    fn place(&self, cache: &Path) -> PathBuf {
        cache::release_dir(cache, &self.version, &self.platform).with_added_extension(SUFFIX)
    }

    fn load(&self, place: &Path) -> Option<Release> {
        let release = cache::load(place, &self.version, &self.platform)?;
        let is_this_image = release.source == self.name && release.archive_sha256 == Some(self.digest);
        is_this_image.then_some(Release { checked: Verification::Image, ..release })
    }

    /// Reads and hashes files.
    pub(crate) fn cached(&self, cache: &Path) -> Option<Release> {
        DIGESTS.load(cache);
        // Behind a link, the directory would have another name.
        let release = self.load(&self.place(cache)).filter(|release| is_from_host(&release.dir));
        DIGESTS.save(cache);
        release
    }

    /// Returns whether this account has put exactly these programs into the cache.
    pub(crate) fn was_installed_as(&self, cached: &Release) -> bool {
        DIGESTS.came_from(Origin::Image(self.digest), cached)
    }

    /// Copies the programs in `dir` into the cache. The error is a sentence for the user.
    pub(crate) fn install(self, dir: &Path, has_own_etcdutl: bool, cache: &Path) -> Result<Release, String> {
        let local = |error: std::io::Error| format!("cannot cache the release in {}: {error}", cache.display());
        let staging = cache::create_staging_dir(cache).map_err(local)?;
        let prepared = staging.path().join("release");
        std::fs::create_dir(&prepared).map_err(local)?;
        let binaries = match unpack::copy_from_dir(dir, &self.platform, &prepared, Limits::default()) {
            Ok(binaries) => binaries,
            Err(UnpackError::Content(why)) => return Err(format!("{}: {why}", self.name)),
            Err(UnpackError::Local(error)) => return Err(local(error)),
        };
        if has_own_etcdutl {
            std::fs::write(prepared.join(OWN_ETCDUTL), "").map_err(local)?;
        }
        let place = self.place(&cache.canonicalize().map_err(local)?);
        let Self { name, digest, version, platform } = self;
        let dir = place.clone();
        let archive_sha256 = Some(digest);
        let checked = Verification::Image;
        let release = Release { version, platform, dir, binaries, source: name, archive_sha256, checked };
        let release = cache::install(&prepared, &place, release).map_err(local)?;
        DIGESTS.remember_programs(Origin::Image(digest), &release);
        DIGESTS.save(cache);
        Ok(release)
    }
}
