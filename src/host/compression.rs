//! Decides whether a file is compressed on its way to a host. That pays only if the link is slower than gzip.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io::{self, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::{Arc, Weak};
use std::time::Duration;

use flate2::Compression;
use flate2::write::GzEncoder;
use parking_lot::Mutex;
use tokio::sync::OnceCell;

use super::pace::CHUNK_SIZE;
use crate::erased::tasks::spawn_blocking;
use crate::units::{Bytes, Sha256};

/// A smaller file does not repay the measuring of the link.
pub(super) const MIN_SIZE: Bytes = Bytes::mebi(8);

/// A little above 100 Mbit/s. One processor compresses about that much for each of three hosts.
const SLOW_BYTES_PER_SECOND: u64 = 16 * 1024 * 1024;

const SAMPLES: u64 = 32;
const SAMPLE_SIZE: usize = 64 * 1024;

/// Up to this size, a file is compressed thoroughly and only once for all hosts, which keeps the result in memory.
const MAX_SHARED_SIZE: Bytes = Bytes::mebi(64);

#[derive(Clone)]
pub(super) enum Encoding {
    Plain,
    /// Each chunk is a gzip file of its own. `gzip -d` joins them.
    Gzip,
    /// The same, with chunks that the transfers to other hosts also use.
    SharedGzip(Arc<SharedChunks>),
}

/// The compressed chunks of a file, by their offset and length.
#[derive(Default)]
pub(super) struct SharedChunks(Mutex<BTreeMap<(u64, usize), SharedChunk>>);

type SharedChunk = Arc<OnceCell<Vec<u8>>>;

/// The files that are being sent, by their digest.
static IN_TRANSFER: Mutex<Vec<(Sha256, Weak<SharedChunks>)>> = Mutex::new(Vec::new());

impl Encoding {
    pub fn gzip_for(digest: Sha256, size: Bytes) -> Self {
        if size > MAX_SHARED_SIZE {
            return Self::Gzip;
        }
        let mut files = IN_TRANSFER.lock();
        files.retain(|(_, chunks)| chunks.strong_count() > 0);
        if let Some(chunks) =
            files.iter().filter(|(other, _)| *other == digest).find_map(|(_, chunks)| chunks.upgrade())
        {
            return Self::SharedGzip(chunks);
        }
        let chunks = Arc::default();
        files.push((digest, Arc::downgrade(&chunks)));
        Self::SharedGzip(chunks)
    }

    pub async fn encode<'c>(&self, offset: u64, chunk: &'c [u8]) -> io::Result<Cow<'c, [u8]>> {
        let packed = match self {
            Self::Plain => return Ok(Cow::Borrowed(chunk)),
            Self::Gzip => gzip(chunk, Compression::fast()).await?,
            Self::SharedGzip(chunks) => {
                let cell = chunks.at(offset, chunk.len());
                cell.get_or_try_init(|| gzip(chunk, Compression::new(5))).await?.clone()
            }
        };
        Ok(Cow::Owned(packed))
    }

    /// Returns the command with which the host restores the file.
    pub fn decoder(&self) -> &'static str {
        match self {
            Self::Plain => "cat",
            Self::Gzip | Self::SharedGzip(_) => "gzip -dc",
        }
    }
}

impl SharedChunks {
    fn at(&self, offset: u64, length: usize) -> SharedChunk {
        Arc::clone(self.0.lock().entry((offset, length)).or_default())
    }
}

/// `chunk_times` has how long the host took to receive each paced chunk. A busy machine delays some, so the fastest counts.
pub(super) fn is_slow(chunk_times: impl IntoIterator<Item = Duration>) -> bool {
    let limit = Duration::from_millis(CHUNK_SIZE.0 * 1000 / SLOW_BYTES_PER_SECOND);
    chunk_times.into_iter().min().is_some_and(|fastest| fastest > limit)
}

/// Whether samples from all over the file shrink by a fifth. Encrypted values do not.
pub(super) async fn is_compressible(path: &Path, size: Bytes) -> io::Result<bool> {
    let file = std::fs::File::open(path)?;
    let mut samples = Vec::new();
    for number in 0..SAMPLES {
        let mut sample = vec![0; SAMPLE_SIZE];
        file.read_exact_at(&mut sample, size.0 / SAMPLES * number)?;
        samples.append(&mut sample);
    }
    Ok(gzip(&samples, Compression::fast()).await?.len() < samples.len() / 5 * 4)
}

async fn gzip(chunk: &[u8], level: Compression) -> io::Result<Vec<u8>> {
    let chunk = chunk.to_vec();
    let compress = move || {
        let mut encoder = GzEncoder::new(Vec::new(), level);
        encoder.write_all(&chunk)?;
        encoder.finish()
    };
    spawn_blocking(compress).await.map_err(io::Error::other)?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_fast_chunk_shows_a_fast_link() {
        assert!(is_slow([90, 250].map(Duration::from_millis)));
        assert!(!is_slow([400, 10].map(Duration::from_millis)));
        assert!(!is_slow([]));
    }

    #[tokio::test]
    async fn transfers_of_one_file_share_its_chunks() {
        let size = Bytes::mebi(1);
        let [first, same, other] = [b"a", b"a", b"b"].map(|file| Encoding::gzip_for(Sha256::of(file), size));
        let packed = first.encode(0, b"text").await.unwrap();
        assert_eq!(same.encode(0, b"read").await.unwrap(), packed);
        assert_ne!(other.encode(0, b"read").await.unwrap(), packed);
        assert_ne!(same.encode(4, b"read").await.unwrap(), packed);
    }

    #[tokio::test]
    async fn random_data_is_not_compressed() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let mut data = vec![0; 4 << 20];
        for (random_bytes, expected) in [(2 << 20, true), (4 << 20, false)] {
            getrandom::fill(&mut data[..random_bytes]).unwrap();
            std::fs::write(file.path(), &data).unwrap();
            assert_eq!(is_compressible(file.path(), Bytes::mebi(4)).await.unwrap(), expected);
        }
    }
}
