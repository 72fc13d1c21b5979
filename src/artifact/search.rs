//! Searches for a release in the cache, then in each source in order.

use std::collections::BTreeMap;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use super::digests::DIGESTS;
use super::fetch::{self, DownloadError, DownloadLimits};
use super::unpack::{self, Limits, UnpackError};
use super::wanted::{Location, ResolvedSource, Sums, find_in_sums, redact_url, top_dir};
use super::{ArtifactError, Attempt, Binary, Checked, Fetched, Platform, Release, cache};
use crate::erased::tasks;
use crate::spec::model::ReleaseSource;
use crate::units::{Bytes, Sha256, Version};

pub(super) struct Search<'a> {
    pub version: &'a Version,
    pub platform: &'a Platform,
    pub cache: &'a Path,
    /// Built on first use, because building it takes longer than a cache lookup.
    pub client: OnceLock<reqwest::Client>,
    pub download_limits: DownloadLimits,
    pub limits: Limits,
}

/// The result of trying one source.
enum SearchOutcome {
    Found(Release),
    Missing(String),
}

impl Search<'_> {
    pub(super) async fn run(
        &self,
        sources: &[ReleaseSource],
        known: &dyn Fn(&str) -> Option<Sha256>,
        progress: &(dyn Fn(Fetched) + Send + Sync),
    ) -> Result<Release, ArtifactError> {
        if !self.platform.is_known() {
            return Err(ArtifactError::UnknownPlatform(self.platform.clone()));
        }
        let all: Vec<_> =
            sources.iter().map(|source| ResolvedSource::new(source, self.version, self.platform, known)).collect();
        if let Some(release) = self.find_cached(all.iter().flatten()).await? {
            return Ok(release);
        }
        let mut attempts = Vec::new();
        for wanted in all {
            let (source, reason) = match wanted {
                Ok(wanted) => match self.obtain(&wanted, progress).await? {
                    SearchOutcome::Found(release) => return Ok(release),
                    SearchOutcome::Missing(reason) => (wanted.name, reason),
                },
                Err(invalid) => invalid,
            };
            attempts.push(Attempt { source, seen: reason });
        }
        Err(ArtifactError::NoSource { version: self.version.clone(), platform: self.platform.clone(), attempts })
    }

    /// Returns the HTTP client. A failure is not fatal, because another source may be a local file.
    fn client(&self) -> Result<&reqwest::Client, DownloadError> {
        if let Some(client) = self.client.get() {
            return Ok(client);
        }
        let client = fetch::client(&self.download_limits).build().map_err(|error| fetch::client_error(&error))?;
        Ok(self.client.get_or_init(|| client))
    }

    async fn fetch_text(&self, url: &reqwest::Url) -> Result<String, DownloadError> {
        fetch::download_text(self.client()?, &self.download_limits, url).await
    }

    pub(super) async fn in_cache(&self, sources: &[ReleaseSource]) -> Option<Release> {
        let all = sources.iter().map(|source| ResolvedSource::new(source, self.version, self.platform, &|_| None));
        let all: Vec<_> = all.flatten().collect();
        self.find_cached(all.iter()).await.ok().flatten()
    }

    /// Returns the cached release if it came from a source that is still declared, and has the digest that the source
    /// pins. A local source is compared with the cache every time.
    async fn find_cached(
        &self,
        wanted: impl Iterator<Item = &ResolvedSource>,
    ) -> Result<Option<Release>, ArtifactError> {
        let place = cache::release_dir(self.cache, self.version, self.platform);
        let version = self.version.clone();
        let platform = self.platform.clone();
        let cache = self.cache.to_owned();
        let load = move || {
            DIGESTS.load(&cache);
            Ok(cache::load(&place, &version, &platform))
        };
        let Some(mut release) = self.blocking(load).await? else { return Ok(None) };
        for wanted in wanted.filter(|wanted| wanted.name == release.source) {
            if wanted.pin.is_some() && wanted.pin != release.archive_sha256 {
                continue;
            }
            if let Location::File(path) = &wanted.place {
                let path = path.clone();
                let known = release.clone();
                if !self.blocking(move || Ok(source_is_unchanged(&path, &known))).await? {
                    continue;
                }
            }
            if wanted.pin.is_some() {
                release.checked = Checked::Pinned;
            }
            return Ok(Some(release));
        }
        Ok(None)
    }

    async fn obtain(
        &self,
        wanted: &ResolvedSource,
        progress: &(dyn Fn(Fetched) + Send + Sync),
    ) -> Result<SearchOutcome, ArtifactError> {
        let cache = self.cache.to_owned();
        let staging_dir = self.blocking(move || cache::create_staging_dir(&cache)).await?;
        let archive = staging_dir.path().join("archive.part");
        let fetched = match &wanted.place {
            Location::File(path) if path.is_dir() => return self.import_directory(wanted, path, staging_dir).await,
            Location::File(path) => {
                let from = path.clone();
                let to = archive.clone();
                let max_size = self.download_limits.archive;
                self.blocking(move || Ok(copy_in(&from, &to, max_size))).await?
            }
            Location::Web(url) => {
                let mut file = tokio::fs::File::create(&archive).await.map_err(|error| self.cache_error(&error))?;
                match self.client() {
                    Ok(client) => fetch::download(client, &self.download_limits, url, &mut file, progress).await,
                    Err(miss) => Err(miss),
                }
                .map_err(DownloadError::into_message)
            }
        };
        let digest = match fetched {
            Ok(digest) => digest,
            Err(reason) => return Ok(SearchOutcome::Missing(reason)),
        };
        let checked = match self.expected(wanted).await? {
            Err(reason) => return Ok(SearchOutcome::Missing(reason)),
            Ok(None) => Checked::FirstUse,
            Ok(Some((expected, checked))) if expected == digest => {
                tracing::debug!(source = wanted.name, %digest, "the digest matches");
                checked
            }
            Ok(Some((expected, checked))) => return Err(wrong_digest(wanted, digest, expected, checked)),
        };
        let top = top_dir(self.version, self.platform);
        let platform = self.platform.clone();
        let limits = self.limits;
        let dir = staging_dir.path().join("release");
        let unpacking = tasks::spawn_blocking(move || {
            std::fs::DirBuilder::new().mode(0o700).create(&dir).map_err(UnpackError::Local)?;
            let archive = std::fs::File::open(&archive).map_err(UnpackError::Local)?;
            unpack::unpack(archive, &top, &platform, &dir, limits)
        });
        let binaries = self.check_unpacked(wanted, unpacking.await)?;
        self.install(wanted, staging_dir, binaries, Some(digest), checked).await.map(SearchOutcome::Found)
    }

    async fn import_directory(
        &self,
        wanted: &ResolvedSource,
        path: &Path,
        staging_dir: tempfile::TempDir,
    ) -> Result<SearchOutcome, ArtifactError> {
        if wanted.pin.is_some() || wanted.sums != Sums::None {
            return Err(ArtifactError::Refused {
                source_name: wanted.name.clone(),
                reason: "it is a directory, but `sha256` is the digest of an archive".into(),
                fix: "point the source at the .tar.gz file, or remove `sha256` and `sha256sums`".into(),
            });
        }
        let path = path.to_owned();
        let platform = self.platform.clone();
        let limits = self.limits;
        let dir = staging_dir.path().join("release");
        let copying = tasks::spawn_blocking(move || {
            std::fs::DirBuilder::new().mode(0o700).create(&dir).map_err(UnpackError::Local)?;
            unpack::copy_from_dir(&path, &platform, &dir, limits)
        });
        let binaries = self.check_unpacked(wanted, copying.await)?;
        self.install(wanted, staging_dir, binaries, None, Checked::FirstUse).await.map(SearchOutcome::Found)
    }

    async fn install(
        &self,
        wanted: &ResolvedSource,
        staging_dir: tempfile::TempDir,
        binaries: BTreeMap<String, Binary>,
        archive_sha256: Option<Sha256>,
        checked: Checked,
    ) -> Result<Release, ArtifactError> {
        let release = Release {
            version: self.version.clone(),
            platform: self.platform.clone(),
            dir: PathBuf::new(),
            binaries,
            source: wanted.name.clone(),
            archive_sha256,
            checked,
        };
        let place = cache::release_dir(self.cache, self.version, self.platform);
        self.blocking(move || {
            let place = match place.parent().map(Path::canonicalize) {
                Some(Ok(parent)) => parent.join(place.file_name().unwrap_or_default()),
                _ => place,
            };
            cache::install(&staging_dir.path().join("release"), &place, release)
        })
        .await
    }

    /// Returns the digest that the archive must have and where it comes from, or `None` if no digest is available. The
    /// inner error says why the checksum file could not be read.
    async fn expected(
        &self,
        wanted: &ResolvedSource,
    ) -> Result<Result<Option<(Sha256, Checked)>, String>, ArtifactError> {
        if let Some(pin) = wanted.pin {
            return Ok(Ok(Some((pin, Checked::Pinned))));
        }
        let (text, sums_name) = match &wanted.sums {
            Sums::None => return Ok(Ok(None)),
            Sums::Optional(url) => match self.fetch_text(url).await {
                Ok(text) => (text, redact_url(url)),
                Err(DownloadError::NotFound(_)) => return Ok(Ok(None)),
                Err(miss) => return Ok(Err(format!("{}: {}", redact_url(url), miss.into_message()))),
            },
            Sums::Declared(Location::Web(url)) => match self.fetch_text(url).await {
                Ok(text) => (text, redact_url(url)),
                Err(miss) => return Ok(Err(format!("{}: {}", redact_url(url), miss.into_message()))),
            },
            Sums::Declared(Location::File(path)) => match read_sums(path, self.download_limits.sums).await {
                Ok(text) => (text, path.display().to_string()),
                Err(error) => return Ok(Err(format!("{}: {error}", path.display()))),
            },
        };
        // A mirror may have renamed the archive, so its checksum file may list either name.
        let upstream = format!("{}.tar.gz", top_dir(self.version, self.platform));
        let own = wanted.name.rsplit('/').next().unwrap_or_default();
        match find_in_sums(&text, own).or_else(|| find_in_sums(&text, &upstream)) {
            Some(digest) => Ok(Ok(Some((digest, Checked::Sums)))),
            None => Err(ArtifactError::Refused {
                source_name: wanted.name.clone(),
                reason: format!("{sums_name} does not list {own}"),
                fix:
                    "check that the file belongs to this release, or pin its digest with `sha256` in the release block"
                        .into(),
            }),
        }
    }

    fn check_unpacked(
        &self,
        wanted: &ResolvedSource,
        result: Result<Result<BTreeMap<String, Binary>, UnpackError>, tokio::task::JoinError>,
    ) -> Result<BTreeMap<String, Binary>, ArtifactError> {
        match result {
            Ok(Ok(binaries)) => Ok(binaries),
            Ok(Err(UnpackError::Content(reason))) => Err(ArtifactError::Refused {
                source_name: wanted.name.clone(),
                reason,
                fix: format!("check the file at that source: it must be etcd {} for {}", self.version, self.platform),
            }),
            Ok(Err(UnpackError::Local(error))) => Err(self.cache_error(&error)),
            Err(error) => Err(self.cache_error(&std::io::Error::other(error))),
        }
    }

    async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> std::io::Result<T> + Send + 'static,
    ) -> Result<T, ArtifactError> {
        match tasks::spawn_blocking(work).await {
            Ok(result) => result.map_err(|error| self.cache_error(&error)),
            Err(error) => Err(self.cache_error(&std::io::Error::other(error))),
        }
    }

    fn cache_error(&self, error: &std::io::Error) -> ArtifactError {
        ArtifactError::Cache { path: self.cache.to_owned(), reason: format!("cannot cache the release: {error}") }
    }
}

/// Copies a local archive, so that the verified bytes are the ones that get unpacked. Returns its digest.
fn copy_in(from: &Path, to: &Path, max_size: Bytes) -> Result<Sha256, String> {
    let meta = std::fs::metadata(from).map_err(|error| error.to_string())?;
    if !meta.is_file() {
        return Err("it is neither a file nor a directory".into());
    }
    if meta.len() > max_size.0 {
        return Err(format!("it is larger than {max_size}, which is too large for an etcd release"));
    }
    std::fs::copy(from, to).and_then(|_| DIGESTS.digest(to)).map_err(|error| error.to_string())
}

async fn read_sums(path: &Path, max_size: Bytes) -> std::io::Result<String> {
    use tokio::io::AsyncReadExt;
    let mut text = String::new();
    tokio::fs::File::open(path).await?.take(max_size.0).read_to_string(&mut text).await?;
    Ok(text)
}

/// Returns whether `path` still has the contents that `release` was made from. A missing source does not invalidate the
/// cache.
fn source_is_unchanged(path: &Path, release: &Release) -> bool {
    match release.archive_sha256 {
        Some(digest) => DIGESTS.digest(path).map_or(!path.exists(), |now| now == digest),
        None if !path.exists() => true,
        None => unpack::PROGRAMS.iter().all(|(program, _)| match release.binaries.get(*program) {
            Some(binary) => DIGESTS.digest(&path.join(program)).is_ok_and(|now| now == binary.sha256),
            None => !path.join(program).exists(),
        }),
    }
}

fn wrong_digest(wanted: &ResolvedSource, actual: Sha256, expected: Sha256, checked: Checked) -> ArtifactError {
    let origin = match checked {
        Checked::Pinned => "the pinned digest",
        Checked::Sums | Checked::FirstUse | Checked::Image => "the digest in its SHA256SUMS",
    };
    ArtifactError::Refused {
        source_name: wanted.name.clone(),
        reason: format!(
            "its sha256 is {actual}, but {origin} is {expected}: the archive is corrupt, truncated or has been replaced"
        ),
        fix: "compare it with the digest on etcd's release page, then fetch it again or use another source".into(),
    }
}
