//! A fast checksum of a file that was just written, which spares a second pass of SHA-256. It finds accidents, and is never
//! stored.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;

use crc_fast::{CrcAlgorithm, Digest};

use crate::backup::error::BackupError;
use crate::erased::tasks;

const CHUNK: usize = 256 * 1024;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::backup) struct Checksum {
    size: u64,
    crc: u64,
}

pub(in crate::backup) struct Checksummer(Digest);

impl Checksummer {
    pub fn new() -> Self {
        Self(Digest::new(CrcAlgorithm::Crc64Nvme))
    }

    pub fn update(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    pub fn finish(&self) -> Checksum {
        Checksum { size: self.0.get_amount(), crc: self.0.finalize() }
    }
}

impl Checksum {
    /// Fails unless `found`, which was read from `path`, is what was written there.
    pub fn require(self, found: Self, path: &Path) -> Result<(), BackupError> {
        if found == self {
            return Ok(());
        }
        Err(BackupError::File { path: path.to_owned(), reason: "it no longer has what etcd has sent".to_owned() })
    }

    /// Reads the file back.
    pub async fn verify(self, path: &Path) -> Result<(), BackupError> {
        let owned = path.to_owned();
        let read = tasks::spawn_blocking(move || of_file(&owned)).await.map_err(io::Error::other).flatten();
        self.require(read.map_err(|error| BackupError::file(path, &error))?, path)
    }
}

fn of_file(path: &Path) -> io::Result<Checksum> {
    let mut file = File::open(path)?;
    let mut checksummer = Checksummer::new();
    let mut chunk = vec![0; CHUNK];
    while let read @ 1.. = file.read(&mut chunk)? {
        checksummer.update(&chunk[..read]);
    }
    Ok(checksummer.finish())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_changed_or_shortened_file_is_noticed() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("snapshot.db");
        let mut content = vec![0; CHUNK + 100];
        let mut checksummer = Checksummer::new();
        content.chunks(1000).for_each(|chunk| checksummer.update(chunk));
        let written = checksummer.finish();
        std::fs::write(&path, &content).unwrap();
        written.verify(&path).await.unwrap();
        std::fs::write(&path, &content[32..]).unwrap();
        assert!(written.verify(&path).await.is_err());
        content[CHUNK] = 1;
        std::fs::write(&path, &content).unwrap();
        assert!(written.verify(&path).await.is_err());
    }
}
