//! Byte streams that share one scratch file. Each keeps only its last chunk in memory.

use std::cell::Cell;
use std::fs::File;
use std::io::{self, BufRead, Read};
use std::os::unix::fs::FileExt as _;

const CHUNK_SIZE: usize = 32 * 1024;

pub(super) struct SpillFile {
    file: File,
    size: Cell<u64>,
}

impl SpillFile {
    /// `file` must be empty.
    pub(super) fn new(file: File) -> Self {
        Self { file, size: Cell::new(0) }
    }

    /// Returns the chunk's offset.
    fn append(&self, chunk: &[u8]) -> io::Result<u64> {
        let offset = self.size.get();
        self.file.write_all_at(chunk, offset)?;
        self.size.set(offset + chunk.len() as u64);
        Ok(offset)
    }
}

#[derive(Default)]
pub(super) struct Stream {
    /// The offsets of its full chunks in the file.
    chunks: Vec<u64>,
    tail: Vec<u8>,
}

impl Stream {
    pub(super) fn write(&mut self, file: &SpillFile, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            let space = CHUNK_SIZE - self.tail.len();
            let (fitting, rest) = bytes.split_at(space.min(bytes.len()));
            self.tail.reserve_exact(space);
            self.tail.extend_from_slice(fitting);
            bytes = rest;
            if self.tail.len() == CHUNK_SIZE {
                self.chunks.push(file.append(&self.tail)?);
                self.tail.clear();
            }
        }
        Ok(())
    }

    pub(super) fn write_number(&mut self, file: &SpillFile, number: u64) -> io::Result<()> {
        self.write(file, &number.to_ne_bytes())
    }

    /// Writes the bytes with their length, for [`StreamReader::read_field`].
    pub(super) fn write_field(&mut self, file: &SpillFile, bytes: &[u8]) -> io::Result<()> {
        let length = u32::try_from(bytes.len()).map_err(io::Error::other)?;
        self.write(file, &length.to_ne_bytes())?;
        self.write(file, bytes)
    }

    pub(super) fn reader<'s>(&'s self, file: &'s SpillFile) -> StreamReader<'s> {
        StreamReader { file, chunks: &self.chunks, tail: &self.tail, buffer: Vec::new(), consumed: 0 }
    }
}

pub(super) struct StreamReader<'s> {
    file: &'s SpillFile,
    /// What has not been in the buffer yet.
    chunks: &'s [u64],
    tail: &'s [u8],
    buffer: Vec<u8>,
    consumed: usize,
}

impl StreamReader<'_> {
    pub(super) fn is_at_end(&mut self) -> io::Result<bool> {
        Ok(self.fill_buf()?.is_empty())
    }

    pub(super) fn read_number(&mut self) -> io::Result<u64> {
        let mut bytes = [0; size_of::<u64>()];
        self.read_exact(&mut bytes)?;
        Ok(u64::from_ne_bytes(bytes))
    }

    /// Replaces the content of `into`.
    pub(super) fn read_field(&mut self, into: &mut Vec<u8>) -> io::Result<()> {
        let mut length = [0; size_of::<u32>()];
        self.read_exact(&mut length)?;
        into.resize(u32::from_ne_bytes(length) as usize, 0);
        self.read_exact(into)
    }
}

impl BufRead for StreamReader<'_> {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        if self.consumed == self.buffer.len() {
            self.consumed = 0;
            match self.chunks.split_off_first() {
                Some(offset) => {
                    self.buffer.resize(CHUNK_SIZE, 0);
                    self.file.file.read_exact_at(&mut self.buffer, *offset)?;
                }
                None => std::mem::take(&mut self.tail).clone_into(&mut self.buffer),
            }
        }
        Ok(&self.buffer[self.consumed..])
    }

    fn consume(&mut self, amount: usize) {
        self.consumed += amount;
    }
}

impl Read for StreamReader<'_> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let read = self.fill_buf()?.read(into)?;
        self.consume(read);
        Ok(read)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(32))]
        #[test]
        fn interleaved_streams_are_read_back(writes in prop::collection::vec((0usize..3, 0..3 * CHUNK_SIZE), 0..12)) {
            let file = SpillFile::new(tempfile::tempfile().unwrap());
            let mut streams: [Stream; 3] = Default::default();
            let mut expected: [Vec<Vec<u8>>; 3] = Default::default();
            for (byte, (stream, size)) in (1..).zip(writes) {
                streams[stream].write_field(&file, &vec![byte; size]).unwrap();
                expected[stream].push(vec![byte; size]);
            }
            for (stream, expected) in streams.iter().zip(expected) {
                let mut reader = stream.reader(&file);
                let mut field = Vec::new();
                for written in expected {
                    reader.read_field(&mut field).unwrap();
                    prop_assert!(field == written);
                }
                prop_assert!(reader.is_at_end().unwrap());
            }
        }
    }
}
