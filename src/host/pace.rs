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
pub(super) const PIECE: Bytes = Bytes(1024 * 1024);

/// After this many chunks, the rest of a file is sent unpaced. The longer a transfer takes, the less the buffer's
/// growth matters.
const MOST_PIECES: u64 = 64;

/// Returns how many chunks of a file the host must acknowledge.
pub(super) fn pieces(size: Bytes) -> u64 {
    (size.0 / PIECE.0).min(MOST_PIECES)
}

/// Returns both ends of the pacing, for a file with this many acknowledged chunks.
pub(super) fn pace(pieces: u64) -> (Told, Pace) {
    let (written, seen) = watch::channel(0);
    (Told { text: Vec::new(), written }, Pace { written: seen, pieces })
}

/// Collects the output of the remote writer: an empty line for each chunk, and any other text.
pub(super) struct Told {
    text: Vec<u8>,
    written: watch::Sender<u64>,
}

impl Told {
    /// Returns the output other than the acknowledgments.
    pub fn rest(&self) -> String {
        String::from_utf8_lossy(&self.text).trim().to_owned()
    }
}

/// Throttles the sender.
pub(super) struct Pace {
    written: watch::Receiver<u64>,
    pieces: u64,
}

impl Pace {
    /// Waits until the host has written all complete chunks of the `sent` bytes, or its output has ended.
    pub async fn wait(&mut self, sent: Bytes) {
        let due = (sent.0 / PIECE.0).min(self.pieces);
        let _ = self.written.wait_for(|&written| written >= due).await;
    }
}

impl AsyncWrite for Told {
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
    async fn a_piece_waits_until_the_one_before_was_written() {
        let (mut told, mut pace) = pace(pieces(Bytes(PIECE.0 * 5 / 2)));
        assert!(pace.wait(Bytes(PIECE.0 - 1)).now_or_never().is_some(), "the first chunk is not complete yet");
        assert!(pace.wait(PIECE).now_or_never().is_none());
        told.write_all(b"\n").await.unwrap();
        assert!(pace.wait(PIECE).now_or_never().is_some());
        assert!(pace.wait(Bytes(PIECE.0 * 2)).now_or_never().is_none());
        told.write_all(b"\n8:1:2\n").await.unwrap();
        assert!(
            pace.wait(Bytes(PIECE.0 * 5 / 2)).now_or_never().is_some(),
            "the partial last chunk is not acknowledged"
        );
        assert_eq!(told.rest(), "8:1:2");
    }

    #[tokio::test]
    async fn nothing_waits_for_a_host_that_is_gone() {
        let (told, mut pace) = pace(3);
        drop(told);
        assert!(pace.wait(PIECE).now_or_never().is_some());
    }
}
