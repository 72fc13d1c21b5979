//! Sends a file no faster than its host writes it.
//!
//! Data that a host has not written yet is buffered in its sshd, up to 2 MB. That buffer grows by one packet at a time,
//! and is copied and cleared each time. On a busy host this was more than half of sshd's CPU time for the whole file,
//! while etcd waited for a processor. So the host acknowledges each chunk once it is written, and the next chunk waits
//! for that. With a 20 ms round trip, this adds 0.2 s for a 10 MB release.

use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::AsyncWrite;
use tokio::sync::watch;

use crate::units::Bytes;

/// The size of a chunk that is written and acknowledged at once.
pub(super) const CHUNK_SIZE: Bytes = Bytes(1024 * 1024);

/// After this many chunks, the rest of a file is sent unpaced. The longer a transfer takes, the less the buffer's
/// growth matters.
const MAX_PACED_CHUNKS: u64 = 64;

/// Returns how many chunks of a file the host must acknowledge.
pub(super) fn paced_chunks(size: Bytes) -> u64 {
    (size.0 / CHUNK_SIZE.0).min(MAX_PACED_CHUNKS)
}

/// Returns both ends of the pacing, for a file with this many acknowledged chunks.
pub(super) fn pace(paced_chunks: u64) -> (Acknowledgments, Pace) {
    let (written, receiver) = watch::channel(0);
    (Acknowledgments { text: Vec::new(), written }, Pace { written: receiver, paced_chunks })
}

/// Collects the output of the remote writer: an empty line for each chunk, and any other text.
pub(super) struct Acknowledgments {
    text: Vec<u8>,
    written: watch::Sender<u64>,
}

impl Acknowledgments {
    /// Returns the output other than the acknowledgments.
    pub fn rest(&self) -> String {
        String::from_utf8_lossy(&self.text).trim().to_owned()
    }
}

/// Throttles the sender.
pub(super) struct Pace {
    written: watch::Receiver<u64>,
    paced_chunks: u64,
}

impl Pace {
    /// Waits until the host has written all complete chunks of the `sent` bytes, or its output has ended.
    pub async fn wait(&mut self, sent: Bytes) {
        let due = (sent.0 / CHUNK_SIZE.0).min(self.paced_chunks);
        let _ = self.written.wait_for(|&written| written >= due).await;
    }
}

impl AsyncWrite for Acknowledgments {
    fn poll_write(mut self: Pin<&mut Self>, _: &mut Context<'_>, bytes: &[u8]) -> Poll<std::io::Result<usize>> {
        self.text.extend_from_slice(bytes);
        let lines = bytes.iter().filter(|&&byte| byte == b'\n').count() as u64;
        self.written.send_modify(|written| *written += lines);
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use tokio::io::AsyncWriteExt;

    use super::*;

    #[tokio::test]
    async fn chunk_waits_until_the_previous_one_is_written() {
        let (mut acks, mut pace) = pace(paced_chunks(Bytes(CHUNK_SIZE.0 * 5 / 2)));
        assert!(pace.wait(Bytes(CHUNK_SIZE.0 - 1)).now_or_never().is_some(), "the first chunk is not complete yet");
        assert!(pace.wait(CHUNK_SIZE).now_or_never().is_none());
        acks.write_all(b"\n").await.unwrap();
        assert!(pace.wait(CHUNK_SIZE).now_or_never().is_some());
        assert!(pace.wait(Bytes(CHUNK_SIZE.0 * 2)).now_or_never().is_none());
        acks.write_all(b"\n8:1:2\n").await.unwrap();
        assert!(
            pace.wait(Bytes(CHUNK_SIZE.0 * 5 / 2)).now_or_never().is_some(),
            "the partial last chunk is not acknowledged"
        );
        assert_eq!(acks.rest(), "8:1:2");
    }

    #[tokio::test]
    async fn nothing_waits_for_a_host_that_is_gone() {
        let (acks, mut pace) = pace(3);
        drop(acks);
        assert!(pace.wait(CHUNK_SIZE).now_or_never().is_some());
    }
}
