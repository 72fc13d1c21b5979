//! Uploads files to a host. A partial file never has the final name, and a failed upload leaves nothing behind.

use std::path::Path;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWrite};

use super::command::{DEADLINE, Output, Privilege, Script};
use super::compression::{self, Encoding};
use super::error::last_line;
use super::helpers::LOADER;
use super::pace::{CHUNK_SIZE, pace, paced_chunks};
use super::perform::{CommandInput, Job};
use super::{Host, HostError};
use crate::units::{Bytes, Sha256};

const CHECK: &str = concat!(super::file_helpers!(), include_str!("check-upload.sh"));

const STORE: &str = concat!(super::file_helpers!(), include_str!("store-upload.sh"));

const FIND_GZIP: Script =
    Script { name: "find gzip", text: "command -v gzip", privilege: Privilege::Elevated, deadline: DEADLINE };

/// Acknowledges and discards chunks. Arguments: their number and size.
const MEASURE: &str = "n=$1; while [ \"$n\" -gt 0 ]; do \
    dd bs=\"$2\" count=1 iflag=fullblock status=none > /dev/null || exit; echo; n=$((n-1)); done; cat > /dev/null";

/// The first one also waits for the command to start.
const MEASURED_CHUNKS: u64 = 3;

#[derive(Clone, Copy)]
enum Content {
    Any,
    /// It ends in its digest, which the script that stages it verifies. So it is neither hashed nor synced.
    Snapshot,
}

/// The slowest connection that a transfer's timeout allows for, in bytes per second.
const MIN_BYTES_PER_SECOND: u64 = 32 * 1024;

/// The extra time for a transfer beyond sending its bytes: reading them back and waiting for the disk.
const OVERHEAD: Duration = Duration::from_secs(120);

/// A transfer is abandoned after this long without progress. Reading back and syncing a large file also counts as no
/// progress.
pub const TRANSFER_STALL: Duration = Duration::from_secs(120);

/// A file that was just stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stored {
    pub size: Bytes,
    /// The file's fingerprint (device, inode, size, times) after its digest was verified. Empty if the host cannot
    /// report it.
    pub print: String,
}

/// What was needed to get a file onto a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sent {
    /// The whole file was sent.
    Whole(Bytes),
    /// The file already existed with that digest, so nothing was sent.
    AlreadyThere,
}

impl Host {
    /// Uploads a local file to the absolute path `remote`, with the given `mode`. It is written to a partial file next
    /// to that path, verified by its digest, and then renamed. `progress` is called with the number of bytes sent so
    /// far. Nothing is sent if the path already has a file with that digest.
    pub async fn send_file(
        &self,
        local: &Path,
        remote: &str,
        mode: u32,
        digest: Sha256,
        progress: &(dyn Fn(Bytes) + Send + Sync),
    ) -> Result<Sent, HostError> {
        let (_, size) = self.open_local(local, remote).await?;
        let check = ["-c", LOADER, "sh", &CHECK.len().to_string(), remote, &digest.to_string(), &format!("{mode:04o}")];
        let mut nothing = tokio::io::sink();
        let existing = self
            .transfer_step(
                "check for",
                &check,
                CommandInput::Bytes(CHECK.as_bytes()),
                &mut nothing,
                remote,
                deadline(size),
            )
            .await?;
        match existing.status {
            Some(0) => Ok(Sent::AlreadyThere),
            Some(4) => {
                let stored = self.send_new_file(local, remote, mode, digest, progress).await?;
                Ok(Sent::Whole(stored.size))
            }
            _ => Err(self.transfer(remote, why_not_stored(&existing))),
        }
    }

    /// Like [`Self::send_file`], for when the host is already known not to have the file.
    pub async fn send_new_file(
        &self,
        local: &Path,
        remote: &str,
        mode: u32,
        digest: Sha256,
        progress: &(dyn Fn(Bytes) + Send + Sync),
    ) -> Result<Stored, HostError> {
        self.store(local, remote, mode, digest, Content::Any, progress).await
    }

    /// Uploads a snapshot for a restore. `digest` is the one at its end.
    pub(crate) async fn send_snapshot(
        &self,
        local: &Path,
        remote: &str,
        digest: Sha256,
        progress: &(dyn Fn(Bytes) + Send + Sync),
    ) -> Result<(), HostError> {
        self.store(local, remote, 0o600, digest, Content::Snapshot, progress).await.map(drop)
    }

    async fn choose_encoding(&self, local: &Path, remote: &str, digest: Sha256) -> Result<Encoding, HostError> {
        let (file, size) = self.open_local(local, remote).await?;
        if size < compression::MIN_SIZE || self.is_local() {
            return Ok(Encoding::Plain);
        }
        // Measuring the link to another site would take longer than compressing in vain.
        let is_slow = self.is_far() || self.is_link_slow(file, size, remote).await?;
        let pays = is_slow && compression::is_compressible(local, size).await.unwrap_or(false);
        Ok(if pays && self.script(&FIND_GZIP, &[]).await?.success() {
            Encoding::gzip_for(digest, size)
        } else {
            Encoding::Plain
        })
    }

    async fn is_link_slow(&self, file: tokio::fs::File, size: Bytes, remote: &str) -> Result<bool, HostError> {
        // A chunk begins once the one before is acknowledged.
        let beginnings = Mutex::new(Vec::new());
        let progress = |sent: Bytes| {
            let mut beginnings = beginnings.lock();
            if sent.0 > beginnings.len() as u64 * CHUNK_SIZE.0 {
                beginnings.push(Instant::now());
            }
        };
        let (mut acks, pace) = pace(MEASURED_CHUNKS);
        let file = file.take(MEASURED_CHUNKS * CHUNK_SIZE.0 + 1);
        let input = CommandInput::File { script: "", file, pace, encoding: Encoding::Plain, progress: &progress };
        let args = ["-c", MEASURE, "sh", &MEASURED_CHUNKS.to_string(), &CHUNK_SIZE.0.to_string()];
        let measured =
            self.transfer_step("measure the link for", &args, input, &mut acks, remote, deadline(size)).await?;
        let beginnings = beginnings.into_inner();
        Ok(measured.success() && compression::is_slow(beginnings.windows(2).map(|pair| pair[1] - pair[0])))
    }

    async fn store(
        &self,
        local: &Path,
        remote: &str,
        mode: u32,
        digest: Sha256,
        content: Content,
        progress: &(dyn Fn(Bytes) + Send + Sync),
    ) -> Result<Stored, HostError> {
        let (file, size) = self.open_local(local, remote).await?;
        let suffix = random_suffix()
            .map_err(|error| self.transfer(remote, format!("cannot generate random numbers: {error}")))?;
        let part = format!("{remote}.part-{suffix}");
        let encoding = self.choose_encoding(local, remote, digest).await?;
        let chunks = match (content, &encoding) {
            // A local transfer does not go through sshd, and a slow link cannot outrun the host.
            (Content::Any, Encoding::Plain) if !self.is_local() => paced_chunks(size),
            // Pacing protects a running member, and the one that gets a snapshot is about to be replaced.
            _ => 0,
        };
        let content = match content {
            Content::Any => "any",
            Content::Snapshot => "snapshot",
        };
        let (mut acks, pace) = pace(chunks);
        let digest = digest.to_string();
        let mode = format!("{mode:04o}");
        let store = [
            "-c",
            LOADER,
            "sh",
            &STORE.len().to_string(),
            remote,
            &part,
            &digest,
            &mode,
            &chunks.to_string(),
            &CHUNK_SIZE.0.to_string(),
            encoding.decoder(),
            content,
        ];
        let input = CommandInput::File { script: STORE, file: file.take(size.0), pace, encoding, progress };
        let stored = self.transfer_step("store", &store, input, &mut acks, remote, deadline(size)).await?;
        if !stored.success() {
            return Err(self.transfer(remote, why_not_stored(&stored)));
        }
        Ok(Stored { size, print: acks.rest() })
    }

    async fn open_local(&self, local: &Path, remote: &str) -> Result<(tokio::fs::File, Bytes), HostError> {
        if !remote.starts_with('/') || remote.ends_with('/') {
            return Err(self.transfer(remote, "a file on a host needs an absolute path"));
        }
        let unreadable = |error| self.transfer(remote, format!("{} cannot be read: {error}", local.display()));
        let file = tokio::fs::File::open(local).await.map_err(unreadable)?;
        let size = file.metadata().await.map_err(unreadable)?.len();
        Ok((file, Bytes(size)))
    }

    async fn transfer_step(
        &self,
        verb: &str,
        args: &[&str],
        input: CommandInput<'_>,
        sink: &mut (dyn AsyncWrite + Send + Unpin),
        remote: &str,
        deadline: Duration,
    ) -> Result<Output, HostError> {
        let what = format!("{verb} {remote}");
        let words = self.with_lock_check(Privilege::Elevated, "sh", args);
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        let job = Job {
            what: what.clone(),
            program: words[0],
            args: &words[1..],
            privilege: Privilege::Elevated,
            input,
            deadline,
            stall: Some(TRANSFER_STALL),
            max_output: Bytes(64 * 1024),
        };
        self.unless_overtaken(&what, self.perform(job, sink).await?)
    }
}

/// Describes an exit code of [`CHECK`] or [`STORE`], with the host's error message.
fn why_not_stored(output: &Output) -> String {
    let stderr = last_line(&output.stderr).map(|line| format!(" ({line})")).unwrap_or_default();
    let reason = match output.status {
        Some(3) => "a directory with that name exists",
        Some(5) => "its digest cannot be computed on the host",
        Some(6) => "its directory cannot be created",
        Some(7) => "it cannot be written",
        Some(8) => "the received file has a different digest than expected, and was discarded",
        Some(9) | None => "the transfer was interrupted, and the partial file was discarded",
        Some(10) => "it cannot be renamed to its final name",
        Some(11) => "its mode cannot be set",
        Some(_) => "it could not be stored",
    };
    format!("{reason}{stderr}")
}

fn deadline(size: Bytes) -> Duration {
    OVERHEAD + Duration::from_secs(size.0 / MIN_BYTES_PER_SECOND)
}

fn random_suffix() -> std::io::Result<String> {
    let mut bytes = [0; 8];
    getrandom::fill(&mut bytes).map_err(std::io::Error::other)?;
    Ok(hex::encode(bytes))
}
