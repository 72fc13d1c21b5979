//! Streams large objects in parts, so that memory does not grow with their size.

use std::collections::VecDeque;
use std::io::{self, Read, Write};
use std::time::Duration;

use bytes::{Buf as _, Bytes};
use object_store::multipart::PartId;
use object_store::{MultipartId, ObjectStoreExt as _, PutPayload};

use super::client::Pending;
use super::{Bucket, LONG_TIMEOUT, REQUEST_TIMEOUT, StoreError, retry};

/// S3 allows 10,000 parts and Azure 50,000, so the largest object has at least 78 GiB.
const PART_BYTES: usize = 8 * 1024 * 1024;
/// How many parts are in transit, besides the one being filled or read.
const PARALLEL_PARTS: usize = 2;
/// The timeout of all attempts at one part.
const PART_TIMEOUT: Duration = LONG_TIMEOUT.saturating_mul(retry::MAX_ATTEMPTS);

/// Writes one object, which appears only when [`Self::finish`] succeeds. An [`io::Error`] contains the [`StoreError`].
pub(crate) struct Upload {
    bucket: Bucket,
    key: String,
    part: Vec<u8>,
    /// Set while the store has an unfinished upload.
    id: Option<MultipartId>,
    sent: Vec<PartId>,
    sending: VecDeque<Pending<PartId>>,
}

/// Reads one object. An [`io::Error`] contains the [`StoreError`].
pub(crate) struct Download {
    bucket: Bucket,
    key: String,
    size: u64,
    /// The number of bytes that were requested so far.
    requested: u64,
    part: Bytes,
    receiving: VecDeque<Pending<Bytes>>,
}

impl Bucket {
    pub fn upload(&self, key: &str) -> Upload {
        Upload {
            bucket: self.clone(),
            key: key.to_owned(),
            part: Vec::new(),
            id: None,
            sent: Vec::new(),
            sending: VecDeque::new(),
        }
    }

    /// Reads the first `size` bytes of an object.
    pub fn download(&self, key: &str, size: u64) -> Download {
        let bucket = self.clone();
        let key = key.to_owned();
        Download { bucket, key, size, requested: 0, part: Bytes::new(), receiving: VecDeque::new() }
    }
}

impl Upload {
    pub fn finish(mut self) -> Result<(), StoreError> {
        // Azure refuses an empty part.
        if self.id.is_none() && self.part.is_empty() {
            return self.bucket.put(&self.key, Vec::new());
        }
        let id = self.send_part()?;
        while let Some(pending) = self.sending.pop_front() {
            self.sent.push(pending.wait()?);
        }
        let parts = std::mem::take(&mut self.sent);
        let complete = self.bucket.start(&self.key, LONG_TIMEOUT, |store, path| async move {
            Ok(store.complete_multipart(&path, &id, parts).await?)
        });
        complete?.wait()?;
        self.id = None;
        Ok(())
    }

    /// Returns the ID of the upload, which begins with the first part.
    fn send_part(&mut self) -> Result<MultipartId, StoreError> {
        let id = match &mut self.id {
            Some(id) => id.clone(),
            none => {
                let begin = self.bucket.start(&self.key, REQUEST_TIMEOUT, |store, path| async move {
                    Ok(store.create_multipart(&path).await?)
                });
                none.insert(begin?.wait()?).clone()
            }
        };
        if self.sending.len() >= PARALLEL_PARTS
            && let Some(oldest) = self.sending.pop_front()
        {
            self.sent.push(oldest.wait()?);
        }
        let upload = id.clone();
        let index = self.sent.len() + self.sending.len();
        let part = PutPayload::from(std::mem::take(&mut self.part));
        self.sending.push_back(self.bucket.start(&self.key, PART_TIMEOUT, |store, path| async move {
            Ok(retry::while_unavailable(|| store.put_part(&path, &upload, index, part.clone())).await?)
        })?);
        Ok(id)
    }
}

impl Write for Upload {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.part.len() == PART_BYTES {
            self.send_part().map_err(io::Error::other)?;
        }
        let space = PART_BYTES - self.part.len();
        let taken = bytes.len().min(space);
        self.part.reserve_exact(space);
        self.part.extend_from_slice(&bytes[..taken]);
        Ok(taken)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Drop for Upload {
    /// Discards the parts of an unfinished upload, which S3 would keep and charge for. Azure drops them in a week.
    fn drop(&mut self) {
        let Some(id) = self.id.take() else { return };
        let abort = self.bucket.start(&self.key, REQUEST_TIMEOUT, |store, path| async move {
            Ok(store.abort_multipart(&path, &id).await?)
        });
        if let Err(error) = abort.and_then(Pending::wait) {
            tracing::debug!(%error, "cannot abort an upload");
        }
    }
}

impl Download {
    /// Each part is a request of its own, so a broken connection repeats only that part.
    fn next_part(&mut self) -> Result<Bytes, StoreError> {
        while self.receiving.len() <= PARALLEL_PARTS && self.requested < self.size {
            let range = self.requested..self.size.min(self.requested + PART_BYTES as u64);
            self.requested = range.end;
            self.receiving.push_back(self.bucket.start(&self.key, PART_TIMEOUT, |store, path| async move {
                Ok(retry::while_unavailable(|| store.get_range(&path, range.clone())).await?)
            })?);
        }
        self.receiving.pop_front().map_or(Ok(Bytes::new()), Pending::wait)
    }
}

impl Read for Download {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.part.is_empty() {
            // Free the old part first.
            self.part = Bytes::new();
            self.part = self.next_part().map_err(io::Error::other)?;
        }
        let length = into.len().min(self.part.len());
        self.part.copy_to_slice(&mut into[..length]);
        Ok(length)
    }
}
