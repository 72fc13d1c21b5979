//! Remembers across commands what is slow to establish: the digests of large local files, the programs in an archive, and
//! what a checksum file on the web lists. The digest file is sealed, and one that another account wrote is ignored.
//!
//! A file is identified by its fingerprint: its device, inode, size and timestamps. Only the kernel can set the ctime.

use std::collections::BTreeMap;
use std::fs::{File, Metadata};
use std::io::{self, Read as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::{Duration, SystemTime};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::Release;
use super::seal::SealKey;
use crate::atomic_file::{self, WriteMode};
use crate::erased::{CollectMap as _, json};
use crate::units::{Hasher, Sha256};

/// Device, inode, size, mtime and ctime. Each time is given as seconds and nanoseconds.
type Fingerprint = (u64, u64, u64, i64, i64, i64, i64);

const DIGEST_FILE: &str = "digests.json";

/// The format version of the digest file. With any other version, all files are hashed again.
const FORMAT: u32 = 2;

/// The maximum number of entries of each kind.
const MAX_ENTRIES: usize = 64;
/// The maximum size of the digest file.
const MAX_DIGEST_FILE_BYTES: u64 = 256 * 1024;

/// A file can be written twice within one tick of the file system's clock.
const TICK: Duration = Duration::from_millis(20);

/// The digests known to this process. One command needs the same large files several times.
pub(super) static DIGESTS: Digests = Digests::new();

pub(super) struct Digests {
    state: Mutex<DigestState>,
    /// Without a key, nothing is kept for later commands.
    key: OnceLock<Option<SealKey>>,
}

struct DigestState {
    known: Known,
    /// The cache directory whose digest file has been loaded.
    loaded_from: Option<PathBuf>,
    /// Whether there are digests that are not in that file yet.
    dirty: bool,
}

#[derive(Serialize, Deserialize)]
struct Known {
    files: BTreeMap<PathBuf, (Fingerprint, Sha256)>,
    programs: Vec<(Origin, BTreeMap<String, Sha256>)>,
    listings: Vec<(SumsEntry, Listed)>,
}

/// What programs were taken from. A host reports the digest of an image, so that one says nothing about an archive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Origin {
    Archive(Sha256),
    Image(Sha256),
}

/// An archive in a checksum file, by their URLs without secrets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SumsEntry {
    pub sums: String,
    pub archive: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Listed {
    Digest(Sha256),
    /// The server has no such checksum file.
    NoFile,
}

#[derive(Serialize, Deserialize)]
struct DigestRecord {
    form: u32,
    /// [`Known`] as JSON.
    known: String,
    seal: String,
}

impl Digests {
    const fn new() -> Self {
        let known = Known { files: BTreeMap::new(), programs: Vec::new(), listings: Vec::new() };
        Self { state: Mutex::new(DigestState { known, loaded_from: None, dirty: false }), key: OnceLock::new() }
    }

    fn key(&self) -> Option<&SealKey> {
        self.key.get_or_init(SealKey::of_account).as_ref()
    }

    /// Loads the digests that earlier commands saved in this cache. Any that cannot be read are computed again.
    pub(super) fn load(&self, cache: &Path) {
        let mut state = self.state.lock();
        if state.loaded_from.as_deref() == Some(cache) {
            return;
        }
        state.loaded_from = Some(cache.to_owned());
        let Some(saved) = self.read(cache) else { return };
        for (path, entry) in saved.files {
            state.known.files.entry(path).or_insert(entry);
        }
        add_missing(&mut state.known.programs, saved.programs);
        add_missing(&mut state.known.listings, saved.listings);
    }

    fn read(&self, cache: &Path) -> Option<Known> {
        let mut text = String::new();
        File::open(cache.join(DIGEST_FILE)).ok()?.take(MAX_DIGEST_FILE_BYTES).read_to_string(&mut text).ok()?;
        let DigestRecord { form: FORMAT, known, seal } = json::from_str(&text).ok()? else { return None };
        if !self.key()?.has_sealed(&known, &seal) {
            return None;
        }
        json::from_str(&known).ok()
    }

    /// Saves the digests for later commands, if there are new ones. A failure only costs time.
    pub(super) fn save(&self, cache: &Path) {
        if let Err(error) = self.write(cache) {
            tracing::debug!(%error, "cannot save the digest cache");
        }
    }

    fn write(&self, cache: &Path) -> io::Result<()> {
        let mut state = self.state.lock();
        if !state.dirty {
            return Ok(());
        }
        state.dirty = false;
        let known = serde_json::to_string(&state.known)?;
        drop(state);
        let Some(key) = self.key() else { return Ok(()) };
        let record = DigestRecord { form: FORMAT, seal: key.seal(&known), known };
        atomic_file::write(&cache.join(DIGEST_FILE), &serde_json::to_vec(&record)?, WriteMode::Cache)
    }

    /// Records that the programs of `release` were just taken from `origin`.
    pub(super) fn remember_programs(&self, origin: Origin, release: &Release) {
        let mut state = self.state.lock();
        replace(&mut state.known.programs, origin, program_digests(release));
        state.dirty = true;
    }

    /// Returns whether `release` has exactly the programs that this account once took from `origin`.
    pub(super) fn came_from(&self, origin: Origin, release: &Release) -> bool {
        self.state.lock().known.programs.contains(&(origin, program_digests(release)))
    }

    pub(super) fn remember_listing(&self, entry: SumsEntry, listed: Listed) {
        let mut state = self.state.lock();
        replace(&mut state.known.listings, entry, listed);
        state.dirty = true;
    }

    pub(super) fn listing(&self, entry: &SumsEntry) -> Option<Listed> {
        self.state.lock().known.listings.iter().find(|(known, _)| known == entry).map(|(_, listed)| *listed)
    }

    /// Returns a file's digest, without reading the file again if it is unchanged.
    pub(super) fn digest(&self, path: &Path) -> io::Result<Sha256> {
        let mut file = File::open(path)?;
        let fingerprint = fingerprint_of(&file.metadata()?);
        if let Some((_, digest)) = self.state.lock().known.files.get(path).filter(|(before, _)| *before == fingerprint)
        {
            return Ok(*digest);
        }
        let digest = read_digest(&mut file)?;
        let after = file.metadata()?;
        // Cache the digest only if the file did not change while it was read, and any later write would change its
        // timestamps.
        if fingerprint_of(&after) == fingerprint && is_older_than_a_tick(&after) {
            let mut state = self.state.lock();
            if state.known.files.len() >= MAX_ENTRIES {
                state.known.files.clear();
            }
            state.known.files.insert(path.to_owned(), (fingerprint, digest));
            state.dirty = true;
        }
        Ok(digest)
    }
}

fn program_digests(release: &Release) -> BTreeMap<String, Sha256> {
    release.binaries.iter().map(|(name, binary)| (name.clone(), binary.sha256)).collect_map()
}

/// The oldest entry makes way for a new one.
fn replace<K: PartialEq, V>(entries: &mut Vec<(K, V)>, key: K, value: V) {
    entries.retain(|(known, _)| *known != key);
    if entries.len() >= MAX_ENTRIES {
        entries.remove(0);
    }
    entries.push((key, value));
}

fn add_missing<K: PartialEq, V>(entries: &mut Vec<(K, V)>, saved: Vec<(K, V)>) {
    for (key, value) in saved {
        if !entries.iter().any(|(known, _)| *known == key) {
            replace(entries, key, value);
        }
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

    /// Returns the digests of a new command, whose account has a key of these bytes.
    fn loaded(cache: &Path, key: u8) -> Digests {
        let digests = Digests { key: OnceLock::from(Some(SealKey::new(&[key; 32]))), ..Digests::new() };
        digests.load(cache);
        digests
    }

    #[test]
    fn a_digest_is_cached_until_its_file_changes() {
        let cache = tempfile::tempdir().unwrap();
        let path = cache.path().join("etcd");
        std::fs::write(&path, "one").unwrap();
        std::thread::sleep(TICK * 2);
        let first = loaded(cache.path(), 1);
        first.digest(&path).unwrap();
        // Only a digest that was not computed again can be this one.
        let substitute = Sha256([7; 32]);
        first.state.lock().known.files.get_mut(&path).unwrap().1 = substitute;
        first.save(cache.path());
        let second = loaded(cache.path(), 1);
        assert_eq!(second.digest(&path).unwrap(), substitute);
        // The same size, but a different timestamp.
        std::fs::write(&path, "two").unwrap();
        assert_eq!(second.digest(&path).unwrap(), Sha256::of(b"two"));
    }

    #[test]
    fn a_digest_file_that_is_edited_or_from_another_account_is_ignored() {
        let cache = tempfile::tempdir().unwrap();
        let entry = SumsEntry { sums: "https://mirror/SHA256SUMS".into(), archive: "https://mirror/etcd.tgz".into() };
        let digest = Sha256::of(b"archive");
        let first = loaded(cache.path(), 1);
        first.remember_listing(entry.clone(), Listed::Digest(digest));
        first.save(cache.path());
        assert_eq!(loaded(cache.path(), 1).listing(&entry), Some(Listed::Digest(digest)));
        assert_eq!(loaded(cache.path(), 2).listing(&entry), None);

        let kept = std::fs::read_to_string(cache.path().join(DIGEST_FILE)).unwrap();
        let edited = kept.replace(&digest.to_string(), &Sha256::of(b"other").to_string());
        for damaged in ["", "{}", &kept[..kept.len() / 2], &kept.replace("\"form\":2", "\"form\":3"), &edited] {
            std::fs::write(cache.path().join(DIGEST_FILE), damaged).unwrap();
            assert_eq!(loaded(cache.path(), 1).listing(&entry), None, "{damaged}");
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
        assert!(is_older_than_a_tick(&meta) || digests.state.lock().known.files.is_empty());
    }
}
