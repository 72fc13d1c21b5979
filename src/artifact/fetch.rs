//! Streams downloads to a file, with limits on time and size, and retries transient failures.

use std::io;
use std::time::Duration;

use futures_util::StreamExt;
use reqwest::{Client, Response, StatusCode, Url};
use sha2::Digest;
use tokio::fs::File;
use tokio::io::AsyncWriteExt;

use super::Fetched;
use crate::units::{Bytes, Sha256};

/// A download fails if no data arrives for this long.
pub const FETCH_STALL: Duration = Duration::from_secs(30);

/// The time and size limits of a download. Tests use smaller ones.
#[derive(Debug, Clone)]
pub(super) struct Bounds {
    /// The connect timeout.
    pub connect: Duration,
    /// The longest time without receiving data.
    pub stall: Duration,
    /// The timeout for one whole attempt.
    pub total: Duration,
    /// The maximum archive size. An etcd archive is 10 to 25 MB.
    pub archive: Bytes,
    pub sums: Bytes,
    pub tries: u32,
    /// The delay before the second attempt. It doubles before the third.
    pub pause: Duration,
}

impl Default for Bounds {
    fn default() -> Self {
        Self {
            connect: Duration::from_secs(15),
            stall: FETCH_STALL,
            total: Duration::from_secs(30 * 60),
            archive: Bytes::mebi(256),
            sums: Bytes::mebi(1),
            tries: 3,
            pause: Duration::from_secs(1),
        }
    }
}

/// Release pages redirect once or twice.
const MOST_REDIRECTS: usize = 5;

/// Why a download failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Miss {
    /// The source reports that it does not have the file.
    NotThere(String),
    /// The source may have the file. Holds the error of the last attempt.
    Failed(String),
}

impl Miss {
    pub(super) fn seen(self) -> String {
        match self {
            Self::NotThere(seen) | Self::Failed(seen) => seen,
        }
    }
}

pub(super) fn client(bounds: &Bounds) -> reqwest::ClientBuilder {
    crate::crypto::install();
    let redirects = reqwest::redirect::Policy::custom(|attempt| {
        let from_https = attempt.previous().last().is_some_and(|url| url.scheme() == "https");
        if from_https && attempt.url().scheme() != "https" {
            attempt.error("it redirects from https to an insecure URL")
        } else if attempt.previous().len() > MOST_REDIRECTS {
            attempt.error("too many redirects")
        } else {
            attempt.follow()
        }
    });
    Client::builder()
        .user_agent(concat!("quorate/", env!("CARGO_PKG_VERSION")))
        .connect_timeout(bounds.connect)
        .read_timeout(bounds.stall)
        .referer(false)
        .redirect(redirects)
}

/// Explains why the HTTP client could not be built. The usual cause is a machine without CA certificates.
pub(super) fn no_client(error: &reqwest::Error) -> Miss {
    Miss::Failed(format!(
        "cannot make https requests from this machine: {}; if it has no CA certificates, install the ca-certificates \
         package",
        deepest_cause(error).unwrap_or_else(|| error.to_string())
    ))
}

/// Downloads `url` into `file`, replacing its contents, and returns the digest.
pub(super) async fn download(
    client: &Client,
    bounds: &Bounds,
    url: &Url,
    file: &mut File,
    progress: &(dyn Fn(Fetched) + Send + Sync),
) -> Result<Sha256, Miss> {
    let mut tries = 0;
    loop {
        tries += 1;
        let once = download_once(client, bounds, url, file, progress);
        let failure = match tokio::time::timeout(bounds.total, once).await {
            Ok(Ok(digest)) => return Ok(digest),
            Ok(Err(failure)) => failure,
            Err(_) => Failure::Final(Miss::Failed(format!("the download did not finish within {:?}", bounds.total))),
        };
        match failure {
            Failure::Final(miss) => return Err(miss),
            Failure::Passing(seen) if tries >= bounds.tries => {
                return Err(Miss::Failed(format!("{seen} (tried {tries} times)")));
            }
            Failure::Passing(_) => tokio::time::sleep(bounds.pause * tries).await,
        }
    }
}

/// Downloads a small text file, such as SHA256SUMS.
pub(super) async fn download_text(client: &Client, bounds: &Bounds, url: &Url) -> Result<String, Miss> {
    let local = |error: io::Error| Miss::Failed(format!("cannot save the download: {error}"));
    let bounds = Bounds { archive: bounds.sums, ..bounds.clone() };
    let mut file = File::from_std(tempfile::tempfile().map_err(local)?);
    download(client, &bounds, url, &mut file, &|_| {}).await?;
    let mut text = String::new();
    tokio::io::AsyncSeekExt::rewind(&mut file).await.map_err(local)?;
    tokio::io::AsyncReadExt::read_to_string(&mut file, &mut text)
        .await
        .map_err(|_| Miss::Failed("it is not a text file".into()))?;
    Ok(text)
}

enum Failure {
    /// Retrying will not help.
    Final(Miss),
    Passing(String),
}

async fn download_once(
    client: &Client,
    bounds: &Bounds,
    url: &Url,
    file: &mut File,
    progress: &(dyn Fn(Fetched) + Send + Sync),
) -> Result<Sha256, Failure> {
    let response = client.get(url.clone()).send().await.map_err(|error| classify(&error))?;
    check_status(&response)?;
    let total = response.content_length().map(Bytes);
    let too_big = || {
        Failure::Final(Miss::Failed(format!(
            "it is larger than {}, which is too large for an etcd release",
            bounds.archive
        )))
    };
    if total.is_some_and(|total| total > bounds.archive) {
        return Err(too_big());
    }
    let local = |error: io::Error| Failure::Final(Miss::Failed(format!("cannot save the download: {error}")));
    // Discard what an earlier attempt wrote.
    file.set_len(0).await.map_err(local)?;
    tokio::io::AsyncSeekExt::rewind(file).await.map_err(local)?;
    let mut hasher = sha2::Sha256::new();
    let mut done = 0;
    let mut body = response.bytes_stream();
    while let Some(piece) = body.next().await {
        let piece = piece.map_err(|error| classify(&error))?;
        done += piece.len() as u64;
        if Bytes(done) > bounds.archive {
            return Err(too_big());
        }
        hasher.update(&piece);
        file.write_all(&piece).await.map_err(local)?;
        progress(Fetched { done: Bytes(done), total });
    }
    file.flush().await.map_err(local)?;
    Ok(Sha256(hasher.finalize().into()))
}

fn check_status(response: &Response) -> Result<(), Failure> {
    let status = response.status();
    if status == StatusCode::OK {
        return Ok(());
    }
    let seen = format!("the server returned {status}");
    Err(match status {
        StatusCode::NOT_FOUND | StatusCode::GONE => Failure::Final(Miss::NotThere(seen)),
        StatusCode::TOO_MANY_REQUESTS | StatusCode::REQUEST_TIMEOUT => Failure::Passing(seen),
        status if status.is_server_error() => Failure::Passing(seen),
        _ => Failure::Final(Miss::Failed(seen)),
    })
}

/// Returns the root cause of `error`. reqwest's own message includes the URL, which may contain a secret, but its
/// causes do not.
fn deepest_cause(error: &reqwest::Error) -> Option<String> {
    let mut deepest = std::error::Error::source(error)?;
    while let Some(inner) = deepest.source() {
        deepest = inner;
    }
    Some(deepest.to_string().chars().take(300).collect())
}

fn classify(error: &reqwest::Error) -> Failure {
    let seen = match (error.is_timeout(), deepest_cause(error)) {
        (true, _) => "the request timed out".to_owned(),
        (false, Some(deepest)) => deepest,
        (false, None) => "the request failed".to_owned(),
    };
    if error.is_redirect() { Failure::Final(Miss::Failed(seen)) } else { Failure::Passing(seen) }
}
