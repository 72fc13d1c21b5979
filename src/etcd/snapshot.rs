//! Streams snapshots of the v3 key space from a member, and verifies snapshot files.
//!
//! A snapshot is the member's bbolt file followed by its SHA-256, so its size is 32 more than a multiple of 512. Files
//! are later read back from disk or supplied by users, so each kind of damage has its own error.

use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::time::Instant;

use super::bolt::MAGIC;
use super::client::Client;
use super::error::EtcdError;
use super::grpc::{self, Channel, Responses};
use super::stream::Fault;
use super::{pb, rpc};
use crate::units::{Bytes, Hasher, Sha256};

/// The size of the trailing digest.
const TRAILER_SIZE: usize = 32;
/// bbolt writes whole sectors.
const SECTOR: u64 = 512;
/// The minimum that a stream must deliver in each window, unless it ends.
const MIN_PROGRESS: Bytes = Bytes(16 * 1024);
/// The file must hold at least its two meta pages.
const MIN_SIZE: u64 = 2 * 1024;
pub(super) const CALL: &str = "Snapshot";

/// The size and digest of a snapshot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SnapshotFacts {
    /// The size, including the trailing digest.
    pub size: Bytes,
    /// The digest of the database, which is stored at the end of the file.
    pub sha256: Sha256,
}

/// Why a file is not a valid snapshot.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotFileError {
    #[error("{path}: cannot be read: {reason}")]
    Unreadable { path: PathBuf, reason: String },
    #[error("{path}: {size} bytes is too small for a snapshot")]
    TooSmall { path: PathBuf, size: u64 },
    #[error(
        "{path}: no digest at its end ({size} bytes, a multiple of {SECTOR}): this is a copied database file, not a \
         saved snapshot"
    )]
    NoDigest { path: PathBuf, size: u64 },
    #[error(
        "{path}: truncated or appended to: {size} bytes is not a whole number of {SECTOR}-byte sectors plus a \
         {TRAILER_SIZE}-byte digest"
    )]
    Cut { path: PathBuf, size: u64 },
    #[error("{path}: damaged: the digest at its end is {told}, but its content has {computed}")]
    Damaged { path: PathBuf, told: Sha256, computed: Sha256 },
    #[error("{path}: the digest matches, but the content is not a bbolt database")]
    NotADatabase { path: PathBuf },
    #[error("{path}: a valid snapshot, but not the expected one: its digest is {found}, but {expected} was recorded")]
    AnotherSnapshot { path: PathBuf, found: Sha256, expected: Sha256 },
}

/// Hashes a snapshot as it arrives in chunks of any size, holding back the last 32 bytes.
#[derive(Default)]
struct SnapshotHasher {
    hash: Hasher,
    tail: Vec<u8>,
    size: u64,
}

impl SnapshotHasher {
    fn update(&mut self, chunk: &[u8]) {
        self.size += chunk.len() as u64;
        let (body, end) = chunk.split_at(chunk.len().saturating_sub(TRAILER_SIZE));
        if !body.is_empty() {
            self.hash.update(std::mem::take(&mut self.tail));
            self.hash.update(body);
        }
        self.tail.extend_from_slice(end);
        let hashable = self.tail.len().saturating_sub(TRAILER_SIZE);
        self.hash.update(&self.tail[..hashable]);
        self.tail.drain(..hashable);
    }

    /// Returns the trailing digest (`None` if fewer than 32 bytes arrived) and the computed one.
    fn finish(self) -> (Option<Sha256>, Sha256) {
        let reported = <[u8; TRAILER_SIZE]>::try_from(self.tail.as_slice()).ok().map(Sha256);
        (reported, self.hash.finish())
    }
}

/// Detects a stream that is too slow to ever finish.
pub(super) struct StallDetector {
    window: Duration,
    since: Instant,
    received: u64,
}

impl StallDetector {
    pub(super) fn new(window: Duration) -> Self {
        Self { window, since: Instant::now(), received: 0 }
    }

    pub(super) fn record(&mut self, bytes: usize) {
        self.received += bytes as u64;
        if self.received >= MIN_PROGRESS.0 {
            self.received = 0;
            self.since = Instant::now();
        }
    }

    pub(super) async fn wait_for<T>(
        &self,
        endpoint: &str,
        request: &str,
        next: impl Future<Output = T>,
    ) -> Result<T, EtcdError> {
        tokio::time::timeout_at(self.since + self.window, next).await.map_err(|_| EtcdError::Stalled {
            endpoint: endpoint.to_owned(),
            request: request.to_owned(),
            received: Bytes(self.received),
            least: MIN_PROGRESS,
            window: self.window,
        })
    }
}

/// A snapshot whose first chunk has arrived.
pub(super) struct Chunks {
    first: Option<pb::SnapshotResponse>,
    rest: Responses<pb::SnapshotResponse>,
}

impl Chunks {
    async fn next_chunk(&mut self) -> Result<Option<pb::SnapshotResponse>, tonic::Status> {
        match self.first.take() {
            Some(chunk) => Ok(Some(chunk)),
            None => self.rest.message().await,
        }
    }
}

/// Called with the bytes received so far and the size that the member announced.
pub type SnapshotProgress<'a> = &'a (dyn Fn(Bytes, Bytes) + Send + Sync);

impl Client {
    /// Streams a snapshot into `sink`, and checks its size and digest. After an error, the contents of `sink` are
    /// invalid.
    pub async fn snapshot(
        &self,
        sink: &mut (dyn AsyncWrite + Send + Unpin),
        progress: SnapshotProgress<'_>,
    ) -> Result<SnapshotFacts, EtcdError> {
        let endpoint = &self.inner.endpoint;
        let (mut stream, fault) = self.begin_snapshot().await?;
        let sink_error = |error: std::io::Error| EtcdError::Sink {
            endpoint: endpoint.label.clone(),
            request: CALL.to_owned(),
            reason: error.to_string(),
        };
        let mut pace = StallDetector::new(endpoint.deadline);
        let mut hasher = SnapshotHasher::default();
        let mut announced = None;
        while let Some(chunk) = pace
            .wait_for(&endpoint.label, CALL, stream.next_chunk())
            .await?
            .map_err(|status| grpc::explain(endpoint, &fault, CALL, &status))?
        {
            let total = announced.get_or_insert_with(|| {
                chunk.remaining_bytes.saturating_add(chunk.blob.len() as u64).saturating_add(TRAILER_SIZE as u64)
            });
            // etcd would send empty chunks forever (observed 3.1.20).
            if chunk.blob.is_empty() && chunk.remaining_bytes > 0 {
                return Err(self.snapshot_error(format!(
                    "etcd sends none of the remaining {} bytes, because it cannot read its database file; check that \
                     the file is still in the member's data directory",
                    chunk.remaining_bytes
                )));
            }
            pace.record(chunk.blob.len());
            hasher.update(&chunk.blob);
            if hasher.size > *total {
                return Err(self.snapshot_error(format!("{} bytes were announced, but {} arrived", total, hasher.size)));
            }
            sink.write_all(&chunk.blob).await.map_err(sink_error)?;
            progress(Bytes(hasher.size), Bytes(*total));
        }
        sink.flush().await.map_err(sink_error)?;
        self.check_snapshot(hasher, announced.unwrap_or(0))
    }

    /// Waits for the first chunk, because over TLS a denial follows the response headers, and must lead to a login.
    pub(super) async fn begin_snapshot(&self) -> Result<(Chunks, Fault), EtcdError> {
        let call = |channel: Channel| async move {
            let mut rest = channel.stream(rpc::SNAPSHOT, futures_util::stream::iter([()])).await?;
            Ok(Chunks { first: rest.message().await?, rest })
        };
        self.call_with_login(CALL, self.deadline(), call).await
    }

    /// Begins a snapshot, and returns the rest of it, at least `length` bytes of its start if it has them, and its size.
    pub(super) async fn snapshot_head(&self, length: impl Fn(u64) -> u64) -> Result<(Chunks, Vec<u8>, u64), EtcdError> {
        let endpoint = &self.inner.endpoint;
        let (mut stream, fault) = self.begin_snapshot().await?;
        let pace = StallDetector::new(endpoint.deadline);
        let mut head = Vec::new();
        let mut remaining = u64::MAX;
        while remaining > 0 && (head.len() as u64) < length(remaining.saturating_add(head.len() as u64)) {
            let chunk = pace.wait_for(&endpoint.label, CALL, stream.next_chunk()).await?;
            let chunk = chunk.map_err(|status| grpc::explain(endpoint, &fault, CALL, &status))?;
            let Some(chunk) = chunk.filter(|chunk| !chunk.blob.is_empty()) else {
                return Err(self.snapshot_error("etcd has stopped sending it".to_owned()));
            };
            head.extend_from_slice(&chunk.blob);
            remaining = chunk.remaining_bytes;
        }
        let size = remaining.saturating_add(head.len() as u64);
        Ok((stream, head, size))
    }

    fn check_snapshot(&self, hasher: SnapshotHasher, announced: u64) -> Result<SnapshotFacts, EtcdError> {
        let size = hasher.size;
        if size != announced {
            return Err(self.snapshot_error(format!("{announced} bytes were announced, but {size} arrived")));
        }
        if size < MIN_SIZE || size % SECTOR != TRAILER_SIZE as u64 {
            return Err(self.snapshot_error(format!("{size} bytes cannot be a database and a digest")));
        }
        match hasher.finish() {
            (Some(reported), computed) if reported == computed => {
                Ok(SnapshotFacts { size: Bytes(size), sha256: reported })
            }
            (reported, computed) => {
                let reported = reported.map_or_else(|| "missing".to_owned(), |reported| reported.to_string());
                Err(self.snapshot_error(format!(
                    "the digest that etcd sent is {reported}, but the received data has {computed}"
                )))
            }
        }
    }

    pub(super) fn snapshot_error(&self, problem: String) -> EtcdError {
        let endpoint = self.inner.endpoint.label.clone();
        let request = CALL.to_owned();
        EtcdError::Snapshot { endpoint, request, problem }
    }
}

/// Returns what a file with the size of a snapshot claims, without verifying it.
pub(crate) fn read_trailer(path: &Path) -> Option<SnapshotFacts> {
    let size = path.metadata().ok()?.len();
    if size % SECTOR != TRAILER_SIZE as u64 {
        return None;
    }
    let mut trailer = [0; TRAILER_SIZE];
    std::fs::File::open(path).ok()?.read_exact_at(&mut trailer, size - TRAILER_SIZE as u64).ok()?;
    Some(SnapshotFacts { size: Bytes(size), sha256: Sha256(trailer) })
}

/// Verifies a whole snapshot file. `expected` is the digest that was recorded when it was taken, if known.
pub async fn verify(path: &Path, expected: Option<Sha256>) -> Result<SnapshotFacts, SnapshotFileError> {
    Ok(verify_and_digest(path, expected, &|_| ()).await?.0)
}

/// Like [`verify`]. The same pass gives the digest of the whole file.
pub(crate) async fn verify_and_digest(
    path: &Path,
    expected: Option<Sha256>,
    progress: &(dyn Fn(Bytes) + Send + Sync),
) -> Result<(SnapshotFacts, Sha256), SnapshotFileError> {
    let unreadable =
        |error: std::io::Error| SnapshotFileError::Unreadable { path: path.to_owned(), reason: error.to_string() };
    let path = path.to_owned();
    let mut file = tokio::fs::File::open(&path).await.map_err(unreadable)?;
    let size = file.metadata().await.map_err(unreadable)?.len();
    if size < MIN_SIZE {
        return Err(SnapshotFileError::TooSmall { path, size });
    }
    match size % SECTOR {
        0 => return Err(SnapshotFileError::NoDigest { path, size }),
        rest if rest == TRAILER_SIZE as u64 => {}
        _ => return Err(SnapshotFileError::Cut { path, size }),
    }
    let mut hasher = SnapshotHasher::default();
    let mut head = Vec::new();
    let mut chunk = vec![0; 1024 * 1024];
    while let read @ 1.. = file.read(&mut chunk).await.map_err(unreadable)? {
        if head.is_empty() {
            head.extend_from_slice(&chunk[..read.min(64)]);
        }
        hasher.update(&chunk[..read]);
        progress(Bytes(hasher.size));
    }
    if hasher.size != size {
        return Err(SnapshotFileError::Cut { path, size: hasher.size });
    }
    let whole = hasher.hash.clone().finish_with(&hasher.tail);
    let (reported, computed) = hasher.finish();
    let reported = reported.unwrap_or(Sha256([0; 32]));
    if reported != computed {
        return Err(SnapshotFileError::Damaged { path, told: reported, computed });
    }
    if !is_bbolt(&head) {
        return Err(SnapshotFileError::NotADatabase { path });
    }
    match expected {
        Some(expected) if expected != reported => {
            Err(SnapshotFileError::AnotherSnapshot { path, found: reported, expected })
        }
        _ => Ok((SnapshotFacts { size: Bytes(size), sha256: reported }, whole)),
    }
}

/// Checks bbolt's first page: a 16-byte page header, then the magic number in the byte order of the member's machine.
pub(crate) fn is_bbolt(head: &[u8]) -> bool {
    let Some(magic) = head.get(16..20).and_then(|bytes| <[u8; 4]>::try_from(bytes).ok()) else { return false };
    u32::from_le_bytes(magic) == MAGIC || u32::from_be_bytes(magic) == MAGIC
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn whole_snapshot() -> Vec<u8> {
        let mut content = vec![7u8; 8192];
        content[16..20].copy_from_slice(&0xED0C_DAEDu32.to_le_bytes());
        let digest = Sha256::of(&content).0;
        content.extend_from_slice(&digest);
        content
    }

    async fn verify_content(content: &[u8], expected: Option<Sha256>) -> Result<SnapshotFacts, SnapshotFileError> {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("snapshot.db");
        std::fs::write(&path, content).unwrap();
        verify(&path, expected).await
    }

    #[tokio::test]
    async fn each_kind_of_damage_has_its_own_error() {
        let good = whole_snapshot();
        let facts = verify_content(&good, None).await.unwrap();
        assert_eq!(facts.size, Bytes(8192 + 32));

        let mut flipped = good.clone();
        flipped[5000] ^= 1;
        assert!(matches!(verify_content(&flipped, None).await, Err(SnapshotFileError::Damaged { .. })));
        let mut wrong_digest = good.clone();
        wrong_digest[8192] ^= 1;
        assert!(matches!(verify_content(&wrong_digest, None).await, Err(SnapshotFileError::Damaged { .. })));
        assert!(matches!(verify_content(&good[..8000], None).await, Err(SnapshotFileError::Cut { .. })));
        assert!(matches!(verify_content(&good[..8192], None).await, Err(SnapshotFileError::NoDigest { .. })));
        assert!(matches!(verify_content(&good[..4096 + 32], None).await, Err(SnapshotFileError::Damaged { .. })));
        assert!(matches!(verify_content(&[], None).await, Err(SnapshotFileError::TooSmall { .. })));
        let other = Some(Sha256([1; 32]));
        assert!(matches!(verify_content(&good, other).await, Err(SnapshotFileError::AnotherSnapshot { .. })));

        let mut text = vec![b'x'; 4096];
        let digest = Sha256::of(&text).0;
        text.extend_from_slice(&digest);
        assert!(matches!(verify_content(&text, None).await, Err(SnapshotFileError::NotADatabase { .. })));
        let nowhere = verify(Path::new("/nowhere/snapshot.db"), None).await;
        assert!(matches!(nowhere, Err(SnapshotFileError::Unreadable { .. })));
    }

    proptest! {
        #[test]
        fn chunk_size_does_not_affect_the_digest(
            content in prop::collection::vec(any::<u8>(), 0..300),
            cuts in prop::collection::vec(1usize..50, 0..40),
        ) {
            let mut hasher = SnapshotHasher::default();
            let mut rest = content.as_slice();
            for cut in cuts {
                let (chunk, after) = rest.split_at(cut.min(rest.len()));
                hasher.update(chunk);
                rest = after;
            }
            hasher.update(rest);
            prop_assert_eq!(hasher.size, content.len() as u64);
            let (reported, computed) = hasher.finish();
            let boundary = content.len().saturating_sub(TRAILER_SIZE);
            let digest = Sha256::of(&content[..boundary]).0;
            prop_assert_eq!(computed, Sha256(digest));
            prop_assert_eq!(reported.is_some(), content.len() >= TRAILER_SIZE);
            if let Some(reported) = reported {
                prop_assert_eq!(reported.0.as_slice(), &content[boundary..]);
            }
        }
    }
}
