//! Decides whether a file is compressed on its way to a host. That pays only if the link is slower than gzip.

use std::io::{self, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::Duration;

use flate2::Compression;
use flate2::write::GzEncoder;

use super::pace::CHUNK_SIZE;
use crate::erased::tasks::spawn_blocking;
use crate::units::Bytes;

/// A smaller file does not repay the measuring of the link.
pub(super) const MIN_SIZE: Bytes = Bytes::mebi(8);

/// A host with a longer round trip is at another site. Measuring such a link would take longer than compressing in vain.
pub(super) const FAR: Duration = Duration::from_millis(20);

/// A little above 100 Mbit/s. One processor compresses about that much for each of three hosts.
const SLOW_BYTES_PER_SECOND: u64 = 16 * 1024 * 1024;

const SAMPLES: u64 = 32;
const SAMPLE_SIZE: usize = 64 * 1024;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Encoding {
    Plain,
    /// Each chunk is a gzip file of its own. `gzip -d` joins them.
    Gzip,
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
    Ok(gzip(&samples).await?.len() < samples.len() / 5 * 4)
}

pub(super) async fn gzip(chunk: &[u8]) -> io::Result<Vec<u8>> {
    let chunk = chunk.to_vec();
    let compress = move || {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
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
