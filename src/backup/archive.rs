//! The v2 backup archive: a tar.gz of `member/snap/*.snap` and `member/wal/*.wal`. It comes from a host, so nothing
//! else is accepted: no links, no other names, and nothing beyond the size limits.

use std::fs::File;
use std::io::{BufReader, BufWriter, Read, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Component, Path, PathBuf};

use flate2::read::GzDecoder;

use super::BackupError;
use crate::etcd::shown;
use crate::units::{Bytes, RaftIndex};

/// The maximum size of a v2 backup, packed and unpacked.
pub(super) const PACKED_LIMIT: Bytes = Bytes::mebi(4 * 1024);
const UNPACKED_LIMIT: Bytes = Bytes::mebi(16 * 1024);
const MOST_FILES: u32 = 10_000;

/// A summary of an archive's contents.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Contents {
    pub wal_files: u32,
    /// The index of the newest `.snap`.
    pub snap_index: Option<RaftIndex>,
}

/// Whether an archive is only read, or also unpacked.
#[derive(Debug, Clone, Copy)]
pub(super) enum Into<'a> {
    Nothing,
    Folder(&'a Path),
}

/// Reads an archive to its end.
pub(super) async fn read(archive: &Path, into: Into<'_>) -> Result<Contents, BackupError> {
    let archive = archive.to_owned();
    let folder = match into {
        Into::Nothing => None,
        Into::Folder(folder) => Some(folder.to_owned()),
    };
    tokio::task::spawn_blocking(move || {
        let file = File::open(&archive).map_err(|error| BackupError::file(&archive, &error))?;
        read_from(BufReader::new(file), folder.as_deref())
    })
    .await
    .map_err(|error| unusable(error.to_string()))?
}

fn unusable(problem: impl std::convert::Into<String>) -> BackupError {
    BackupError::Archive { problem: problem.into() }
}

pub(super) fn read_from(packed: impl Read, folder: Option<&Path>) -> Result<Contents, BackupError> {
    let broken = |error: std::io::Error| unusable(format!("not a complete tar.gz: {error}"));
    let mut unpacked = GzDecoder::new(packed).take(UNPACKED_LIMIT.0);
    let mut contents = Contents::default();
    let mut files = 0;
    if let Some(folder) = folder {
        // Both directories are needed even if one is empty: 2.x does not start without `snap`.
        for name in ["member/snap", "member/wal"] {
            let path = folder.join(name);
            let made = std::fs::DirBuilder::new().recursive(true).mode(0o700).create(&path);
            made.map_err(|error| BackupError::file(&path, &error))?;
        }
    }
    {
        let mut tar = tar::Archive::new(&mut unpacked);
        for entry in tar.entries().map_err(broken)? {
            let mut entry = entry.map_err(broken)?;
            files += 1;
            if files > MOST_FILES {
                return Err(unusable(format!("more than {MOST_FILES} files")));
            }
            let name = entry.path_bytes().into_owned();
            let kind = entry.header().entry_type();
            match place(&entry.path().map_err(broken)?) {
                Some(Place::Folder) if kind.is_dir() => {}
                Some(Place::Wal(path)) if kind.is_file() => {
                    contents.wal_files += 1;
                    store(&mut entry, folder, &path)?;
                }
                Some(Place::Snap(path, index)) if kind.is_file() => {
                    contents.snap_index = contents.snap_index.max(Some(index));
                    store(&mut entry, folder, &path)?;
                }
                _ => return Err(unusable(format!("it contains {}, which etcdctl does not create", shown(&name)))),
            }
        }
    }
    // Read to the end, where the gzip checksum is.
    std::io::copy(&mut unpacked, &mut std::io::sink()).map_err(broken)?;
    if unpacked.limit() == 0 {
        return Err(unusable(format!("more than {UNPACKED_LIMIT} when unpacked")));
    }
    if contents.wal_files == 0 {
        return Err(unusable("it contains no write-ahead log"));
    }
    Ok(contents)
}

enum Place {
    Folder,
    Wal(PathBuf),
    Snap(PathBuf, RaftIndex),
}

/// Classifies an entry by its path. Returns `None` for anything that does not belong in the archive.
fn place(path: &Path) -> Option<Place> {
    let mut parts = Vec::new();
    for part in path.components() {
        match part {
            Component::CurDir => {}
            Component::Normal(name) => parts.push(name.to_str()?),
            _ => return None,
        }
    }
    match parts.as_slice() {
        [] | ["member"] | ["member", "snap" | "wal"] => Some(Place::Folder),
        ["member", "wal", name] => {
            let (sequence, index) = hex_pair(name.strip_suffix(".wal")?)?;
            Some(Place::Wal(format!("member/wal/{sequence:016x}-{index:016x}.wal").into()))
        }
        ["member", "snap", name] => {
            let (term, index) = hex_pair(name.strip_suffix(".snap")?)?;
            let path = format!("member/snap/{term:016x}-{index:016x}.snap").into();
            Some(Place::Snap(path, RaftIndex(index)))
        }
        _ => None,
    }
}

/// Parses a name such as `0000000000000002-0000000000002711`.
fn hex_pair(text: &str) -> Option<(u64, u64)> {
    let (one, other) = text.split_once('-')?;
    let number = |text: &str| {
        let plain = text.len() == 16 && text.bytes().all(|b| b.is_ascii_hexdigit() && !b.is_ascii_uppercase());
        if plain { u64::from_str_radix(text, 16).ok() } else { None }
    };
    Some((number(one)?, number(other)?))
}

fn store(entry: &mut impl Read, folder: Option<&Path>, name: &Path) -> Result<(), BackupError> {
    let Some(folder) = folder else {
        // Read the entry anyway, to check that it is complete.
        return std::io::copy(entry, &mut std::io::sink())
            .map(drop)
            .map_err(|error| unusable(format!("not a complete tar.gz: {error}")));
    };
    let path = folder.join(name);
    let wrong = |error: std::io::Error| BackupError::file(&path, &error);
    let mut file = std::fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path).map_err(wrong)?;
    if name.extension().is_some_and(|kind| kind == "wal") {
        return without_padding(BufReader::new(entry), BufWriter::new(file)).map_err(wrong);
    }
    std::io::copy(entry, &mut file).map(drop).map_err(wrong)
}

/// Copies a WAL into the format that every version reads. Since 3.0, etcdctl pads each record to a multiple of eight
/// bytes, records that in the highest byte of its length, and preallocates space after the last record. 2.x exits at
/// startup on either, and later versions need neither (code v3.0.17:wal/encoder.go, code v2.3.8:wal/decoder.go,
/// observed 2.3.8).
fn without_padding(mut log: impl Read, mut to: impl Write) -> std::io::Result<()> {
    loop {
        let mut length = [0; 8];
        let read = read_up_to(&mut log, &mut length)?;
        if read < length.len() {
            to.write_all(&length[..read])?;
            break;
        }
        let length = i64::from_le_bytes(length);
        if length == 0 {
            break;
        }
        // Only a padded record has a negative length.
        let (record, padding) =
            if length < 0 { (length & 0x00ff_ffff_ffff_ffff, (length >> 56) & 7) } else { (length, 0) };
        to.write_all(&record.to_le_bytes())?;
        std::io::copy(&mut log.by_ref().take(record.unsigned_abs()), &mut to)?;
        std::io::copy(&mut log.by_ref().take(padding.unsigned_abs()), &mut std::io::sink())?;
    }
    // Consume the rest of the archive entry.
    std::io::copy(&mut log, &mut std::io::sink())?;
    to.flush()
}

fn read_up_to(from: &mut impl Read, bytes: &mut [u8]) -> std::io::Result<usize> {
    let mut filled = 0;
    while filled < bytes.len() {
        match from.read(&mut bytes[filled..]) {
            Ok(0) => break,
            Ok(read) => filled += read,
            Err(error) if error.kind() == std::io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(filled)
}

#[cfg(test)]
mod tests {
    use flate2::Compression;
    use flate2::write::GzEncoder;
    use proptest::prelude::*;
    use tar::{EntryType, Header};

    use super::*;

    const WAL: &str = "member/wal/0000000000000000-0000000000000000.wal";
    const SNAP: &str = "member/snap/0000000000000002-0000000000002711.snap";

    /// Builds an archive with the names written verbatim, which the `tar` crate's builder refuses to do.
    fn packed(entries: &[(&str, EntryType, &[u8])]) -> Vec<u8> {
        let mut tar = Vec::new();
        for (name, kind, content) in entries {
            let mut header = Header::new_ustar();
            header.as_ustar_mut().unwrap().name[..name.len()].copy_from_slice(name.as_bytes());
            header.set_entry_type(*kind);
            header.set_size(content.len() as u64);
            header.set_mode(0o644);
            if matches!(kind, EntryType::Symlink | EntryType::Link) {
                header.set_link_name("/etc/passwd").unwrap();
            }
            header.set_cksum();
            tar.extend_from_slice(header.as_bytes());
            tar.extend_from_slice(content);
            tar.resize(tar.len().next_multiple_of(512), 0);
        }
        tar.resize(tar.len() + 1024, 0);
        let mut gz = GzEncoder::new(Vec::new(), Compression::fast());
        gz.write_all(&tar).unwrap();
        gz.finish().unwrap()
    }

    #[test]
    fn a_log_of_3_x_is_one_that_2_x_reads() {
        let record = |length: i64, bytes: &[u8]| [&length.to_le_bytes(), bytes].concat();
        let plain = |log: &[u8]| {
            let mut out = Vec::new();
            without_padding(log, &mut out).unwrap();
            out
        };
        // Five bytes plus three of padding: 0x80 | 3 in the highest byte.
        let padded = i64::from_le_bytes([5, 0, 0, 0, 0, 0, 0, 0x83]);
        let reserved = [0; 4096].as_slice();
        let log = [record(8, b"aligned!"), record(padded, b"fiveb\0\0\0"), record(8, b"the last"), reserved.to_vec()];
        let of_2_x = [record(8, b"aligned!"), record(5, b"fiveb"), record(8, b"the last")].concat();
        assert_eq!(plain(&log.concat()), of_2_x);
        assert_eq!(plain(&of_2_x), of_2_x);
        // Truncated in the middle of a length, or of a record.
        assert_eq!(plain(&of_2_x[..of_2_x.len() - 3]), of_2_x[..of_2_x.len() - 3]);
        assert_eq!(plain(&of_2_x[..19]), of_2_x[..19]);
    }

    fn good() -> Vec<u8> {
        packed(&[
            ("member/", EntryType::Directory, b""),
            ("./member/wal/", EntryType::Directory, b""),
            (WAL, EntryType::Regular, &[7; 3000]),
            (SNAP, EntryType::Regular, b"snap"),
        ])
    }

    fn problem(packed: &[u8]) -> String {
        let folder = tempfile::tempdir().unwrap();
        let error = read_from(packed, Some(folder.path())).unwrap_err();
        assert!(matches!(error, BackupError::Archive { .. }), "{error}");
        error.to_string()
    }

    #[test]
    fn unpacks_what_etcdctl_makes() {
        let folder = tempfile::tempdir().unwrap();
        let contents = read_from(good().as_slice(), Some(folder.path())).unwrap();
        assert_eq!(contents, Contents { wal_files: 1, snap_index: Some(RaftIndex(0x2711)) });
        assert_eq!(std::fs::read(folder.path().join(WAL)).unwrap(), [7; 3000]);
        assert_eq!(std::fs::read(folder.path().join(SNAP)).unwrap(), b"snap");
        assert_eq!(read_from(good().as_slice(), None).unwrap(), contents);
    }

    #[test]
    fn refuses_everything_else() {
        let wal = (WAL, EntryType::Regular, &b"wal"[..]);
        for (name, kind) in [
            ("../escape", EntryType::Regular),
            ("/etc/cron.d/x", EntryType::Regular),
            ("member/wal/../../escape", EntryType::Regular),
            ("member/wal/evil", EntryType::Regular),
            ("member/wal/0-0.wal", EntryType::Regular),
            ("member/snap/db", EntryType::Regular),
            (SNAP, EntryType::Symlink),
            ("member/wal/0000000000000001-0000000000000000.wal", EntryType::Link),
            ("member/snap", EntryType::Symlink),
            ("member/wal/0000000000000001-0000000000000000.wal", EntryType::Fifo),
            (WAL, EntryType::Directory),
        ] {
            let text = problem(&packed(&[wal, (name, kind, b"")]));
            assert!(text.contains("it contains"), "{name}: {text}");
        }
        assert!(problem(&packed(&[])).contains("no write-ahead log"));
        assert!(problem(b"").contains("not a complete tar.gz"));
        assert!(problem(b"<html>").contains("not a complete tar.gz"));
    }

    #[test]
    fn a_file_that_is_there_twice_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        let wal = (WAL, EntryType::Regular, &b"wal"[..]);
        assert!(read_from(packed(&[wal, wal]).as_slice(), Some(folder.path())).is_err());
    }

    proptest! {
        #[test]
        fn any_cut_is_noticed(at in 0usize..1000) {
            let good = good();
            prop_assume!(at < good.len());
            prop_assert!(read_from(&good[..at], None).is_err());
        }

        #[test]
        fn arbitrary_bytes_never_panic(bytes in prop::collection::vec(any::<u8>(), 0..2000)) {
            let mut gz = GzEncoder::new(Vec::new(), Compression::fast());
            gz.write_all(&bytes).unwrap();
            prop_assert!(read_from(gz.finish().unwrap().as_slice(), None).is_err());
            prop_assert!(read_from(bytes.as_slice(), None).is_err());
        }
    }
}
