//! Runs one script in a persistent session, where its output ends with a marker instead of the end of the stream.

use std::borrow::Cow;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use super::framing::{Marker, MarkerFinder};
use super::link::Running;
use super::perform::{CHUNK_SIZE, CommandState, StreamError, Tail, after_marker};
use crate::units::Bytes;

/// The result of a script.
pub(super) struct ScriptResult {
    /// The script's exit status. `None` if the stream ended before it was reported.
    pub status: Option<i32>,
    /// Both streams delivered the end marker, so another script may follow.
    pub is_complete: bool,
    pub stderr: Vec<u8>,
    /// The output on both streams before the start marker, for when that never arrived.
    pub noise: [Vec<u8>; 2],
}

/// Sends `input`, and reads until both streams have delivered the end marker.
pub(super) async fn run_script(
    running: &mut Running,
    marker: &Marker,
    input: &[u8],
    (sink, max_output): (&mut (dyn AsyncWrite + Send + Unpin), Bytes),
    state: &CommandState,
) -> Result<ScriptResult, StreamError> {
    let Running { stdin, stdout, stderr, .. } = running;
    let send = async {
        // A session that has ended rejects the input, which the output streams will show.
        if stdin.write_all(input).await.is_ok() {
            let _ = stdin.flush().await;
        }
        state.count(input.len());
        std::future::pending::<()>().await;
    };
    let mut out_finder = MarkerFinder::new(marker);
    let mut err_finder = MarkerFinder::new(marker);
    let mut errors = Tail::default();
    let read = async {
        tokio::try_join!(
            read_out(stdout, &mut out_finder, Some(EndFinder::new(marker)), (sink, max_output), state),
            read_err(stderr, &mut err_finder, Some(EndFinder::new(marker)), &mut errors, state),
        )
    };
    let (status, has_end_marker) = tokio::select! {
        read = read => read?,
        () = send => (None, false),
    };
    Ok(ScriptResult {
        status,
        is_complete: status.is_some() && has_end_marker,
        stderr: errors.into_bytes(),
        noise: [out_finder.noise().to_vec(), err_finder.noise().to_vec()],
    })
}

/// Reads up to the end marker, and returns the status in its line. Without `end`, it reads the whole stream. A broken stream counts
/// as ended, and the exit status explains the rest.
pub(super) async fn read_out(
    stream: &mut (dyn AsyncRead + Send + Unpin),
    finder: &mut MarkerFinder,
    mut end: Option<EndFinder>,
    (sink, max_output): (&mut (dyn AsyncWrite + Send + Unpin), Bytes),
    state: &CommandState,
) -> Result<Option<i32>, StreamError> {
    let mut chunk = vec![0; CHUNK_SIZE];
    let mut total = 0;
    let mut status = None;
    while let Ok(length @ 1..) = stream.read(&mut chunk).await {
        state.count(length);
        let bytes = &after_marker(finder, &chunk[..length], Some(state))?;
        let (before, line) = until_end(&mut end, bytes);
        total += before.len() as u64;
        if total > max_output.0 {
            return Err(StreamError::TooMuch);
        }
        sink.write_all(&before).await.map_err(StreamError::Sink)?;
        if let Some(line) = line {
            status = std::str::from_utf8(&line).ok().and_then(|line| line.trim().parse().ok());
            break;
        }
    }
    sink.write_all(&end.map(EndFinder::rest).unwrap_or_default()).await.map_err(StreamError::Sink)?;
    sink.flush().await.map_err(StreamError::Sink)?;
    Ok(status)
}

pub(super) async fn read_err(
    stream: &mut (dyn AsyncRead + Send + Unpin),
    finder: &mut MarkerFinder,
    mut end: Option<EndFinder>,
    errors: &mut Tail,
    state: &CommandState,
) -> Result<bool, StreamError> {
    let mut chunk = vec![0; 16 * 1024];
    let mut has_end_marker = false;
    while let Ok(length @ 1..) = stream.read(&mut chunk).await {
        state.count(length);
        let bytes = &after_marker(finder, &chunk[..length], None)?;
        let (before, line) = until_end(&mut end, bytes);
        errors.push(&before);
        if line.is_some() {
            has_end_marker = true;
            break;
        }
    }
    errors.push(&end.map(EndFinder::rest).unwrap_or_default());
    Ok(has_end_marker)
}

fn until_end<'c>(end: &mut Option<EndFinder>, chunk: &'c [u8]) -> (Cow<'c, [u8]>, Option<Vec<u8>>) {
    let Some(end) = end else { return (chunk.into(), None) };
    let (before, line) = end.feed(chunk);
    (before.into(), line)
}

/// Finds the end marker's line in a stream that arrives in chunks.
pub(super) struct EndFinder {
    marker: Vec<u8>,
    /// Bytes that may be the start of that line.
    pending: Vec<u8>,
}

impl EndFinder {
    fn new(marker: &Marker) -> Self {
        Self { marker: format!("\n{}-end", marker.text()).into_bytes(), pending: Vec::new() }
    }

    /// Returns the output before the line, and the rest of the line once it is complete.
    fn feed(&mut self, chunk: &[u8]) -> (Vec<u8>, Option<Vec<u8>>) {
        self.pending.extend_from_slice(chunk);
        let found = self.pending.windows(self.marker.len()).position(|part| part == self.marker);
        let Some(at) = found else {
            let may_begin_line = |&length: &usize| self.pending.ends_with(&self.marker[..length]);
            let keep = (1..self.marker.len()).rfind(may_begin_line).unwrap_or(0);
            return (self.pending.drain(..self.pending.len() - keep).collect(), None);
        };
        let before = self.pending.drain(..at).collect();
        let line = &self.pending[self.marker.len()..];
        let Some(end) = line.iter().position(|&byte| byte == b'\n') else { return (before, None) };
        let line = line[..end].to_vec();
        self.pending.clear();
        (before, Some(line))
    }

    /// Returns the bytes that were held back, at the end of the stream.
    fn rest(self) -> Vec<u8> {
        self.pending
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn end_is_found_wherever_the_stream_is_split() {
        let marker = Marker::fixed("quorate-00ff");
        for text in [&b"out\nquorate-00f\n"[..], b"", b"\n", b"quorate-00ff-en"] {
            let stream = [text, b"\nquorate-00ff-end 3\n"].concat();
            for first in 0..stream.len() {
                for second in first..stream.len() {
                    let mut finder = EndFinder::new(&marker);
                    let mut before = Vec::new();
                    let mut line = None;
                    for chunk in [&stream[..first], &stream[first..second], &stream[second..]] {
                        assert_eq!(line, None);
                        let (more, end) = finder.feed(chunk);
                        before.extend(more);
                        line = end;
                    }
                    assert_eq!(
                        (&before[..], line.as_deref()),
                        (text, Some(&b" 3"[..])),
                        "split at {first} and {second}"
                    );
                    assert_eq!(finder.rest(), b"");
                }
            }
        }
    }

    #[test]
    fn pending_bytes_are_kept_if_the_end_never_arrives() {
        let mut finder = EndFinder::new(&Marker::fixed("quorate-00ff"));
        let (before, line) = finder.feed(b"text\nquorate-00ff-e");
        assert_eq!((line, [before, finder.rest()].concat()), (None, b"text\nquorate-00ff-e".to_vec()));
    }
}
