//! Authenticates what this account has written into a cache. A cache may come with a checkout or from a CI system, so the
//! key is kept elsewhere: in the account's own state directory.

use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use aws_lc_rs::hmac;

const KEY_BYTES: usize = 32;

pub(super) struct SealKey(hmac::Key);

impl SealKey {
    pub(super) fn new(bytes: &[u8; KEY_BYTES]) -> Self {
        Self(hmac::Key::new(hmac::HMAC_SHA256, bytes))
    }

    /// Reads the account's key, or creates it. Returns `None` if the account has no writable home directory.
    pub(super) fn of_account() -> Option<Self> {
        let path = key_path()?;
        if !path.exists()
            && let Err(error) = create(&path)
        {
            tracing::debug!(%error, path = %path.display(), "cannot create the cache key");
        }
        let bytes: [u8; KEY_BYTES] = std::fs::read(&path).ok()?.try_into().ok()?;
        Some(Self::new(&bytes))
    }

    pub(super) fn seal(&self, text: &str) -> String {
        hex::encode(hmac::sign(&self.0, text.as_bytes()))
    }

    pub(super) fn has_sealed(&self, text: &str, seal: &str) -> bool {
        hex::decode(seal).is_ok_and(|seal| hmac::verify(&self.0, text.as_bytes(), &seal).is_ok())
    }
}

fn key_path() -> Option<PathBuf> {
    let absolute = |name: &str| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let state_home = absolute("XDG_STATE_HOME").or_else(|| Some(absolute("HOME")?.join(".local/state")))?;
    Some(state_home.join("quorate/cache-key"))
}

/// Fails if another process has created the key first.
fn create(path: &Path) -> io::Result<()> {
    let dir = path.parent().unwrap_or(path);
    std::fs::DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
    let mut bytes = [0; KEY_BYTES];
    getrandom::fill(&mut bytes).map_err(|error| io::Error::other(error.to_string()))?;
    let mut file = tempfile::NamedTempFile::new_in(dir)?;
    file.write_all(&bytes)?;
    file.as_file().sync_all()?;
    file.persist_noclobber(path).map(drop).map_err(|error| error.error)
}
