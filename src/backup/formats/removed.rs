//! Finds the current cluster members that a saved v3 database records as removed.
//!
//! etcd keeps removed members in a dedicated bucket, as the hexadecimal ID followed by the word "removed", and the two
//! are adjacent in the file (etcd `server/mvcc/buckets`, bbolt's leaf pages). IDs are never reused, so a current member
//! should never appear there. It is therefore enough to search the whole file for the two together.

use std::collections::BTreeSet;
use std::io::Read;
use std::path::Path;

use super::manifest::SNAPSHOT;
use crate::backup::error::BackupError;
use crate::erased::tasks;
use crate::units::MemberId;

const WORD: &[u8] = b"removed";
/// The maximum number of digits in an ID.
const MAX_ID_DIGITS: usize = 16;
const CHUNK: usize = 1 << 20;

/// Returns those of `members` that the snapshot of the backup in `dir` records as removed.
pub async fn removed_members(dir: &Path, members: &[MemberId]) -> Result<Vec<MemberId>, BackupError> {
    let path = dir.join(SNAPSHOT);
    let members = members.to_vec();
    let searched = path.clone();
    let task = tasks::spawn_blocking(move || search(std::fs::File::open(&searched)?, &members, CHUNK));
    let found = task.await.map_err(std::io::Error::other).and_then(|found| found);
    found.map_err(|error| BackupError::file(&path, &error))
}

fn search(mut file: impl Read, members: &[MemberId], chunk: usize) -> std::io::Result<Vec<MemberId>> {
    let keys: Vec<(MemberId, String)> = members.iter().map(|member| (*member, format!("{:x}", member.0))).collect();
    let word = memchr::memmem::Finder::new(WORD);
    let overlap = MAX_ID_DIGITS + WORD.len();
    let mut found = BTreeSet::new();
    let mut bytes = vec![0; chunk + overlap];
    let mut carried = 0;
    loop {
        let read = file.read(&mut bytes[carried..])?;
        if read == 0 {
            return Ok(found.into_iter().collect());
        }
        let filled = carried + read;
        for at in word.find_iter(&bytes[..filled]) {
            let before = &bytes[..at];
            found.extend(keys.iter().filter(|(_, key)| before.ends_with(key.as_bytes())).map(|(member, _)| *member));
        }
        carried = filled.min(overlap);
        bytes.copy_within(filled - carried..filled, 0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A reader that returns a few bytes at a time.
    struct Slow<'a>(&'a [u8], usize);

    impl Read for Slow<'_> {
        fn read(&mut self, into: &mut [u8]) -> std::io::Result<usize> {
            let len = self.1.min(into.len());
            self.0.read(&mut into[..len])
        }
    }

    #[test]
    fn removed_members_are_found_at_any_offset() {
        let members = [MemberId(0xe985_8ccb_664c_aba9), MemberId(0x500d_c23f_b06a_eed9), MemberId(0xabc)];
        let mut file = vec![7; 5000];
        file.extend(b"62837767155440e1removede9858ccb664caba9removed");
        file.extend([0; 300]);
        file.extend(b"500dc23fb06aeed9 removed, abcremove");
        for (chunk, step) in [(1 << 20, usize::MAX), (64, usize::MAX), (64, 1), (1, 3)] {
            assert_eq!(search(Slow(&file, step), &members, chunk).unwrap(), [members[0]], "{chunk} {step}");
        }
        assert_eq!(search(&b""[..], &members, 64).unwrap(), []);
    }
}
