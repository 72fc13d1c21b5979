//! Copies a backup's files between directories and buckets, verifying, encrypting and decrypting them on the way. Memory
//! does not depend on their size. Everything here blocks, and is run by [`in_background`].

use std::io::{self, Read, Write};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use super::folder::interface::{Folder, stream_error};
use super::signed;
use crate::backup::error::BackupError;
use crate::backup::formats::identities::Identities;
use crate::backup::formats::manifest::{EncryptedFile, Encryption, FILE, Manifest, Part};
use crate::crypto::{DecryptError, SigningKey};
use crate::erased::tasks;
use crate::store::StoreError;
use crate::units::{Bytes, Hasher, Sha256};

const CHUNK: usize = 256 * 1024;
const PROGRESS_INTERVAL: Duration = Duration::from_millis(250);

/// What a copy shares with the task that awaits it.
#[derive(Default)]
pub(in crate::backup) struct Job {
    done: AtomicU64,
    is_cancelled: AtomicBool,
}

impl Job {
    /// Counts bytes as done. Fails if the result is no longer awaited.
    pub fn advance(&self, bytes: u64) -> io::Result<()> {
        self.done.fetch_add(bytes, Ordering::Relaxed);
        if self.is_cancelled.load(Ordering::Relaxed) { Err(io::ErrorKind::Interrupted.into()) } else { Ok(()) }
    }
}

/// Runs a copy on its own thread, and reports the bytes done. Dropping the future ends the copy at its next chunk.
pub(in crate::backup) async fn in_background<T: Send + 'static>(
    progress: &(dyn Fn(Bytes) + Send + Sync),
    work: impl FnOnce(&Job) -> Result<T, BackupError> + Send + 'static,
) -> Result<T, BackupError> {
    struct Cancel(Arc<Job>);
    impl Drop for Cancel {
        fn drop(&mut self) {
            self.0.is_cancelled.store(true, Ordering::Relaxed);
        }
    }
    let cancel = Cancel(Arc::default());
    let job = cancel.0.clone();
    let mut task = tasks::spawn_blocking(move || work(&job));
    loop {
        let ended = tokio::time::timeout(PROGRESS_INTERVAL, &mut task).await;
        progress(Bytes(cancel.0.done.load(Ordering::Relaxed)));
        if let Ok(ended) = ended {
            return ended.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()));
        }
    }
}

/// Digests what is written through it.
struct Digesting<W> {
    to: W,
    hash: Hasher,
    size: u64,
}

impl<W: Write> Write for Digesting<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.to.write(bytes)?;
        self.hash.update(&bytes[..written]);
        self.size += written as u64;
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.to.flush()
    }
}

/// One file of a backup.
pub(in crate::backup) struct StoredPart<'a> {
    pub folder: &'a dyn Folder,
    pub part: &'a Part,
    pub job: &'a Job,
}

impl StoredPart<'_> {
    /// Writes the file to `to`, which is at `to_path`, and verifies it against the manifest. An encrypted file is decrypted
    /// if there are identities. Returns the digest of what was written.
    pub fn copy(&self, identities: &Identities, to: &mut dyn Write, to_path: PathBuf) -> Result<Sha256, BackupError> {
        let part = self.part;
        let path = self.folder.path().join(part.stored_name());
        let damaged =
            |reason: String| BackupError::Damaged { path: path.clone(), reason: format!("damaged: {reason}") };
        let read_error = |error: io::Error| match error.downcast::<StoreError>() {
            Ok(error) => BackupError::Store(error),
            Err(error) => damaged(error.to_string()),
        };
        let stored = self.folder.open(&part.stored_name(), part.stored_size()).map_err(|error| match error.kind() {
            io::ErrorKind::NotFound => BackupError::damaged(&path, &error),
            _ => BackupError::file(&path, &error),
        })?;
        let (mut from, size, sha256, has_trailer) = match &part.encrypted {
            None => (stored, part.size, part.sha256, part.has_trailer),
            Some(file) if identities.is_empty() => (stored, file.size, file.sha256, false),
            Some(_) => {
                let plain = identities.decrypt(stored).map_err(|error| match error {
                    DecryptError::WrongIdentity => BackupError::WrongIdentity { path: path.clone() },
                    DecryptError::Io(error) => read_error(error),
                    DecryptError::Damaged(reason) => damaged(reason),
                })?;
                (plain, part.size, part.sha256, part.has_trailer)
            }
        };
        let mut to = Digesting { to, hash: Hasher::default(), size: 0 };
        let mut chunk = vec![0; CHUNK];
        let mut pass = |limit: u64, to: &mut Digesting<&mut dyn Write>| {
            let mut from = (&mut from).take(limit);
            while !self.job.is_cancelled.load(Ordering::Relaxed) {
                let read = from.read(&mut chunk).map_err(read_error)?;
                if read == 0 {
                    return Ok(to.hash.clone().finish());
                }
                to.write_all(&chunk[..read]).map_err(|error| stream_error(&to_path, error))?;
                self.job.done.fetch_add(read as u64, Ordering::Relaxed);
            }
            Err(BackupError::file(&to_path, &io::ErrorKind::Interrupted.into()))
        };
        let trailer: &[u8] = if has_trailer { &sha256.0 } else { &[] };
        let found = pass(size.0.saturating_sub(trailer.len() as u64), &mut to)?;
        let expected_whole = to.hash.clone().finish_with(trailer);
        // One more byte finds a file that is too long, and makes age check that it has seen the last chunk.
        let whole = pass(trailer.len() as u64 + 1, &mut to)?;
        if to.size != size.0 {
            return Err(damaged(format!("it does not have the {} bytes that were written", size.0)));
        }
        if found != sha256 {
            return Err(damaged(format!("its SHA-256 is {found}, but {sha256} was written")));
        }
        if whole != expected_whole {
            return Err(damaged("the digest at its end was changed".to_owned()));
        }
        Ok(whole)
    }
}

/// Copies a backup, and encrypts its data to `recipients` unless it already is encrypted. Signs the copy's manifest with
/// `key`, and returns it.
pub(in crate::backup) fn copy_backup(
    from: &dyn Folder,
    to: &dyn Folder,
    manifest: &Manifest,
    recipients: &[String],
    key: Option<&SigningKey>,
    job: &Job,
) -> Result<Manifest, BackupError> {
    if let Some(setup) = &manifest.setup {
        for (name, bytes) in setup.contents(from)? {
            to.write(name, bytes)?;
        }
    }
    let mut copied = manifest.clone();
    for part in &manifest.parts() {
        let source = StoredPart { folder: from, part, job };
        if recipients.is_empty() || part.encrypted.is_some() {
            let mut sink = to.create(&part.stored_name())?;
            let path = to.path().join(part.stored_name());
            source.copy(&Identities::default(), &mut sink, path.clone())?;
            sink.finish().map_err(|error| stream_error(&path, error))?;
            continue;
        }
        let sink = to.create(&part.encrypted_name())?;
        let path = to.path().join(part.encrypted_name());
        let encryptor = crate::crypto::Encryptor::new(recipients)
            .map_err(|error| BackupError::File { path: path.clone(), reason: error.to_string() })?;
        let digesting = Digesting { to: sink, hash: Hasher::default(), size: 0 };
        let mut encrypting = encryptor.wrap_output(digesting).map_err(|error| stream_error(&path, error))?;
        source.copy(&Identities::default(), &mut encrypting, path.clone())?;
        let Digesting { to: sink, hash, size } = encrypting.finish().map_err(|error| stream_error(&path, error))?;
        sink.finish().map_err(|error| stream_error(&path, error))?;
        let encryption =
            copied.encryption.get_or_insert_with(|| Encryption { recipients: recipients.to_vec(), v3: None, v2: None });
        let file = if part.has_trailer { &mut encryption.v3 } else { &mut encryption.v2 };
        *file = Some(EncryptedFile { size: Bytes(size), sha256: hash.finish() });
    }
    signed::write_signature(to, FILE, &copied.text(), key)?;
    for (name, text) in copied.files() {
        to.write(name, text)?;
    }
    Ok(copied)
}
