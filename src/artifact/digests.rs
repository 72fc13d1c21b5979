//! Caches the digests of large local files across commands. A file is identified by its fingerprint: its device, inode,
//! size and timestamps. Only the kernel can set the ctime.

use std::collections::BTreeMap;
use std::fs::{File, Metadata};
use std::io::{self, Read as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime};

use serde::{Deserialize, Serialize};

use crate::atomic_file::{self, WriteMode};
use crate::erased::json;
use crate::units::{Hasher, Sha256};

/// Device, inode, size, mtime and ctime. Each time is given as seconds and nanoseconds.
type Fingerprint = (u64, u64, u64, i64, i64, i64, i64);

const DIGEST_FILE: &str = "digests.json";

/// The format version of the digest file. With any other version, all files are hashed again.
const FORMAT: u32 = 1;

/// The maximum number of files whose digests are cached.
const MAX_FILES: usize = 64;
/// The maximum size of the digest file.
const MAX_DIGEST_FILE_BYTES: u64 = 256 * 1024;

/// A file can be written twice within one tick of the file system's clock.
const TICK: Duration = Duration::from_millis(20);

/// The digests known to this process. One command needs the same large files several times.
pub(super) static DIGESTS: Digests = Digests::new();

pub(super) struct Digests(Mutex<DigestState>);

struct DigestState {
    files: BTreeMap<PathBuf, (Fingerprint, Sha256)>,
    /// The cache directory whose digest file has been loaded.
    loaded_from: Option<PathBuf>,
    /// Whether there are digests that are not in that file yet.
    dirty: bool,
}

#[derive(Serialize, Deserialize)]
struct DigestRecord {
    form: u32,
    files: Vec<(PathBuf, Fingerprint, Sha256)>,
}

impl Digests {
    const fn new() -> Self {
        Self(Mutex::new(DigestState { files: BTreeMap::new(), loaded_from: None, dirty: false }))
    }

    fn state(&self) -> MutexGuard<'_, DigestState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Loads the digests that earlier commands saved in this cache. Any that cannot be read are computed again.
    pub(super) fn load(&self, cache: &Path) {
        let mut state = self.state();
        if state.loaded_from.as_deref() == Some(cache) {
            return;
        }
        state.loaded_from = Some(cache.to_owned());
        let mut text = String::new();
        let read = File::open(cache.join(DIGEST_FILE))
            .and_then(|file| file.take(MAX_DIGEST_FILE_BYTES).read_to_string(&mut text));
        let record = read.ok().and_then(|_| json::from_str::<DigestRecord>(&text).ok());
        for (path, fingerprint, digest) in
            record.filter(|record| record.form == FORMAT).map(|record| record.files).unwrap_or_default()
        {
            state.files.entry(path).or_insert((fingerprint, digest));
        }
    }

    /// Saves the digests for later commands, if there are new ones. A failure only costs time.
    pub(super) fn save(&self, cache: &Path) {
        let mut state = self.state();
        if !state.dirty {
            return;
        }
        state.dirty = false;
        let files =
            state.files.iter().map(|(path, (fingerprint, digest))| (path.clone(), *fingerprint, *digest)).collect();
        drop(state);
        let write = || -> io::Result<()> {
            atomic_file::write(
                &cache.join(DIGEST_FILE),
                &serde_json::to_vec(&DigestRecord { form: FORMAT, files })?,
                WriteMode::Cache,
            )
        };
        if let Err(error) = write() {
            tracing::debug!(%error, "cannot save the digest cache");
        }
    }

    /// Returns a file's digest, without reading the file again if it is unchanged.
    pub(super) fn digest(&self, path: &Path) -> io::Result<Sha256> {
        let mut file = File::open(path)?;
        let fingerprint = fingerprint_of(&file.metadata()?);
        if let Some((_, digest)) = self.state().files.get(path).filter(|(before, _)| *before == fingerprint) {
            return Ok(*digest);
        }
        let digest = read_digest(&mut file)?;
        let after = file.metadata()?;
        // Cache the digest only if the file did not change while it was read, and any later write would change its
        // timestamps.
        if fingerprint_of(&after) == fingerprint && is_older_than_a_tick(&after) {
            let mut state = self.state();
            if state.files.len() >= MAX_FILES {
                state.files.clear();
            }
            state.files.insert(path.to_owned(), (fingerprint, digest));
            state.dirty = true;
        }
        Ok(digest)
    }
}

fn fingerprint_of(meta: &Metadata) -> Fingerprint {
    (meta.dev(), meta.ino(), meta.len(), meta.mtime(), meta.mtime_nsec(), meta.ctime(), meta.ctime_nsec())
}

fn is_older_than_a_tick(meta: &Metadata) -> bool {
    let changed = u64::try_from(meta.ctime()).ok().zip(u32::try_from(meta.ctime_nsec()).ok());
    let changed =
        changed.and_then(|(seconds, nanos)| SystemTime::UNIX_EPOCH.checked_add(Duration::new(seconds, nanos)));
    changed.and_then(|at| at.elapsed().ok()).is_some_and(|age| age > TICK)
}

fn read_digest(file: &mut File) -> io::Result<Sha256> {
    let mut hasher = Hasher::default();
    let mut buffer = vec![0; 256 * 1024];
    loop {
        match file.read(&mut buffer)? {
            0 => return Ok(hasher.finish()),
            length => hasher.update(&buffer[..length]),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_digest_is_cached_until_its_file_changes() {
        let cache = tempfile::tempdir().unwrap();
        let path = cache.path().join("etcd");
        std::fs::write(&path, "one").unwrap();
        std::thread::sleep(TICK * 2);
        let first = Digests::new();
        let digest = first.digest(&path).unwrap();
        first.save(cache.path());
        // The saved digest is trusted, so a substituted one is returned.
        let kept = std::fs::read_to_string(cache.path().join(DIGEST_FILE)).unwrap();
        assert!(kept.contains(&digest.to_string()), "{kept}");
        let other = Sha256([7; 32]);
        std::fs::write(cache.path().join(DIGEST_FILE), kept.replace(&digest.to_string(), &other.to_string())).unwrap();
        let second = Digests::new();
        second.load(cache.path());
        assert_eq!(second.digest(&path).unwrap(), other);
        // The same size, but a different timestamp.
        std::fs::write(&path, "two").unwrap();
        let changed = second.digest(&path).unwrap();
        assert!(changed != other && changed != digest);
        for damaged in ["", "{}", &kept[..kept.len() / 2], &kept.replace("\"form\":1", "\"form\":2")] {
            std::fs::write(cache.path().join(DIGEST_FILE), damaged).unwrap();
            let third = Digests::new();
            third.load(cache.path());
            assert_eq!(third.digest(&path).unwrap(), changed);
        }
    }

    #[test]
    fn a_just_written_file_is_hashed_each_time() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("etcd");
        std::fs::write(&path, "one").unwrap();
        let digests = Digests::new();
        let meta = std::fs::metadata(&path).unwrap();
        digests.digest(&path).unwrap();
        assert!(is_older_than_a_tick(&meta) || digests.state().files.is_empty());
    }
}
