//! Resolves a source in the spec to a location and its expected digests, without I/O.

use std::path::PathBuf;

use reqwest::Url;

use super::Platform;
use crate::spec::model::{ReleaseSource, UrlSource};
use crate::units::{Sha256, Version};

/// A source, resolved for one release.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ResolvedSource {
    /// The URL without user name, password or query, for messages and records.
    pub name: String,
    pub place: Location,
    /// The pinned digest of the archive.
    pub pin: Option<Sha256>,
    pub sums: Sums,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Location {
    Web(Url),
    /// A local .tar.gz file or directory.
    File(PathBuf),
}

/// The location of a checksum file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Sums {
    None,
    /// A file that may be missing, because upstream publishes none before 3.4.1.
    Optional(Url),
    /// The place where a mirror of upstream would have one. Any other server may answer with anything.
    Guessed(Url),
    Declared(Location),
}

impl ResolvedSource {
    /// Resolves `source`. An error holds the source's name and why its declaration is invalid.
    pub(super) fn new(
        source: &ReleaseSource,
        version: &Version,
        platform: &Platform,
    ) -> Result<Self, (String, String)> {
        let mut wanted = match source {
            ReleaseSource::Upstream => {
                let upstream = UrlSource { url: UrlSource::upstream_url(), sha256: [].into(), sha256sums: None };
                Self::declared(&upstream, version, platform)?
            }
            ReleaseSource::Url(source) => Self::declared(source, version, platform)?,
            ReleaseSource::Image(source) => {
                let name = UrlSource::expand(&source.image, version, "", "");
                return Err((name, format!("no reachable host can pull it for {platform}")));
            }
        };
        if let (Sums::None, Location::Web(url)) = (&wanted.sums, &wanted.place) {
            let sums = url.join("SHA256SUMS").map_err(|error| (wanted.name.clone(), error.to_string()))?;
            wanted.sums = if source.is_upstream() { Sums::Optional(sums) } else { Sums::Guessed(sums) };
        }
        Ok(wanted)
    }

    fn declared(source: &UrlSource, version: &Version, platform: &Platform) -> Result<Self, (String, String)> {
        let expand = |template: &str| UrlSource::expand(template, version, &platform.arch, &platform.os);
        let (name, place) = place(&expand(&source.url))?;
        let by_arch = source.sha256.get(&format!("{version}-{}", platform.arch));
        let pin = by_arch.or_else(|| source.sha256.get(&version.to_string())).copied();
        if matches!(&place, Location::Web(url) if url.scheme() == "http") && pin.is_none() {
            return Err((
                name,
                format!("http:// is accepted only with a pinned digest: `sha256 = {{ \"{version}\" = … }}`"),
            ));
        }
        let sums = match &source.sha256sums {
            None => Sums::None,
            Some(template) => {
                let (sums_name, sums) = self::place(&expand(template))?;
                if matches!(&sums, Location::Web(url) if url.scheme() == "http") && pin.is_none() {
                    return Err((
                        sums_name,
                        "checksums fetched over http:// cannot be trusted: use https:// or file://".into(),
                    ));
                }
                Sums::Declared(sums)
            }
        };
        Ok(Self { name, place, pin, sums })
    }
}

/// Returns the name of the top-level directory in an etcd archive.
pub(super) fn top_dir(version: &Version, platform: &Platform) -> String {
    format!("etcd-v{version}-{}-{}", platform.os, platform.arch)
}

fn place(text: &str) -> Result<(String, Location), (String, String)> {
    let url = Url::parse(text).map_err(|error| (text.chars().take(200).collect(), format!("invalid URL: {error}")))?;
    let name = redact_url(&url);
    match url.scheme() {
        "http" | "https" => Ok((name, Location::Web(url))),
        "file" => match url.to_file_path() {
            Ok(path) => Ok((name, Location::File(path))),
            Err(()) => Err((name, "a file:// URL needs an absolute path: file:///srv/etcd.tar.gz".into())),
        },
        other => Err((name, format!("{other}:// is not supported: use https://, http:// or file://"))),
    }
}

/// Returns the URL without the parts that may contain secrets.
pub(super) fn redact_url(url: &Url) -> String {
    let mut url = url.clone();
    // This fails only for URLs that cannot have credentials, such as file:///x.
    let _ = url.set_username("");
    let _ = url.set_password(None);
    url.set_query(None);
    url.set_fragment(None);
    url.to_string()
}

/// Finds the digest of `file` in a `SHA256SUMS` text. Each line has a digest and a name, which may be prefixed with
/// `*`.
pub(super) fn find_in_sums(text: &str, file: &str) -> Option<Sha256> {
    text.lines().find_map(|line| {
        let (digest, name) = line.trim().split_once(char::is_whitespace)?;
        let name = name.trim_start().trim_start_matches('*').trim_start_matches("./");
        (name == file).then(|| digest.parse().ok()).flatten()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn url(url: &str) -> UrlSource {
        UrlSource { url: url.into(), sha256: [].into(), sha256sums: None }
    }

    fn wanted(source: UrlSource) -> Result<ResolvedSource, (String, String)> {
        ResolvedSource::new(&ReleaseSource::Url(source), &Version::new(3, 2, 32), &Platform::linux("amd64"))
    }

    #[test]
    fn upstream_uses_the_official_release_url() {
        let version = Version::new(3, 2, 32);
        let wanted = ResolvedSource::new(&ReleaseSource::Upstream, &version, &Platform::linux("arm64")).unwrap();
        assert_eq!(
            wanted.name,
            "https://github.com/etcd-io/etcd/releases/download/v3.2.32/etcd-v3.2.32-linux-arm64.tar.gz"
        );
    }

    #[test]
    fn unpinned_upstream_releases_use_upstream_checksums() {
        let digest = Sha256::of(b"x");
        let pinned = |key: &str| UrlSource { sha256: [(key.into(), digest)].into(), ..url(&UrlSource::upstream_url()) };
        let base = "https://github.com/etcd-io/etcd/releases/download/v3.2.32";
        let found = wanted(pinned("3.2.32-amd64")).unwrap();
        assert_eq!((found.name, found.pin), (format!("{base}/etcd-v3.2.32-linux-amd64.tar.gz"), Some(digest)));
        let other = wanted(pinned("3.3.27-amd64")).unwrap();
        assert_eq!((other.pin, other.sums), (None, Sums::Optional(format!("{base}/SHA256SUMS").parse().unwrap())));
    }

    #[test]
    fn a_declared_source_is_expanded_and_its_pin_is_found() {
        let [version, arch] = ["version", "arch"].map(UrlSource::placeholder);
        let mut source = url(&format!("https://u:secret@mirror.example/{version}/{arch}.tgz?token=secret"));
        source.sha256 = [("3.2.32".into(), Sha256::of(b"all")), ("3.2.32-amd64".into(), Sha256::of(b"amd64"))].into();
        let found = wanted(source).unwrap();
        assert_eq!(found.name, "https://mirror.example/3.2.32/amd64.tgz");
        assert_eq!(found.pin, Some(Sha256::of(b"amd64")));
        assert!(matches!(found.place, Location::Web(url) if url.query() == Some("token=secret")));
    }

    #[test]
    fn http_needs_a_pin_and_other_schemes_are_refused() {
        assert!(wanted(url("http://mirror/etcd.tar.gz")).unwrap_err().1.contains("pinned"));
        let mut pinned = url("http://mirror/etcd.tar.gz");
        pinned.sha256 = [("3.2.32".into(), Sha256::of(b""))].into();
        assert!(wanted(pinned).is_ok());
        let mut sums = url("https://mirror/etcd.tar.gz");
        sums.sha256sums = Some("http://mirror/SHA256SUMS".into());
        assert!(wanted(sums).unwrap_err().1.contains("cannot be trusted"));
        for bad in ["ftp://mirror/x", "etcd.tar.gz", "", "file://host/etcd.tar.gz", "javascript:alert(1)"] {
            assert!(wanted(url(bad)).is_err(), "{bad}");
        }
    }

    #[test]
    fn parses_checksum_files_from_release_pages() {
        let a = Sha256::of(b"a");
        let b = Sha256::of(b"b");
        let text = format!("{a}  etcd-a.tar.gz\r\n{b} *./etcd-b.tar.gz\nnonsense\nabcd  etcd-c.tar.gz\n");
        assert_eq!(find_in_sums(&text, "etcd-a.tar.gz"), Some(a));
        assert_eq!(find_in_sums(&text, "etcd-b.tar.gz"), Some(b));
        assert_eq!(find_in_sums(&text, "etcd-c.tar.gz"), None);
        assert_eq!(find_in_sums(&text, "a.tar.gz"), None);
    }
}
