//! Tests with malformed and malicious archives.

use std::io::{Seek, Write};

use flate2::Compression;
use flate2::write::GzEncoder;
use tar::Header;

use super::super::platform::tests::elf;
use super::*;
use crate::units::Sha256;

const TOP: &str = "etcd-v3.5.33-linux-amd64";

fn program(arch: &str) -> Vec<u8> {
    [elf(arch), vec![0xab; 50_000]].concat()
}

/// A tar archive whose entries are written exactly as given, without sanitizing their paths.
struct Tar(Vec<u8>);

impl Tar {
    /// Returns an archive like upstream's, with documents, a directory and three programs.
    fn good() -> Self {
        let mut tar = Self(Vec::new());
        tar.add(&format!("{TOP}/"), EntryType::Directory, b"");
        tar.add(&format!("{TOP}/README.md"), EntryType::Regular, b"read me");
        tar.link(&format!("{TOP}/Documentation/README.md"), EntryType::Symlink, "docs.md");
        for (name, _) in PROGRAMS {
            tar.add(&format!("{TOP}/{name}"), EntryType::Regular, &program("amd64"));
        }
        tar
    }

    fn add(&mut self, path: &str, kind: EntryType, content: &[u8]) -> &mut Self {
        self.raw(path, kind, "", content, content.len() as u64)
    }

    fn link(&mut self, path: &str, kind: EntryType, target: &str) -> &mut Self {
        self.raw(path, kind, target, b"", 0)
    }

    fn raw(&mut self, path: &str, kind: EntryType, target: &str, content: &[u8], size: u64) -> &mut Self {
        let mut header = Header::new_gnu();
        header.as_old_mut().name[..path.len()].copy_from_slice(path.as_bytes());
        header.as_old_mut().linkname[..target.len()].copy_from_slice(target.as_bytes());
        header.set_entry_type(kind);
        header.set_size(size);
        header.set_mode(0o755);
        header.set_cksum();
        self.0.extend_from_slice(header.as_bytes());
        self.0.extend_from_slice(content);
        self.0.resize(self.0.len().next_multiple_of(512), 0);
        self
    }

    fn gzip(&self) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(&self.0).unwrap();
        encoder.write_all(&[0; 1024]).unwrap();
        encoder.finish().unwrap()
    }
}

/// Unpacks `bytes`, and also returns the directory so that the test can inspect what was written.
fn try_unpack(bytes: &[u8], limits: Limits) -> (tempfile::TempDir, Result<BTreeMap<String, Binary>, String>) {
    let dir = tempfile::tempdir().unwrap();
    let into = dir.path().join("a/b/into");
    std::fs::create_dir_all(&into).unwrap();
    let mut file = tempfile::tempfile().unwrap();
    file.write_all(bytes).unwrap();
    file.rewind().unwrap();
    let result = unpack(file, TOP, &Platform::linux("amd64"), &into, limits).map_err(|refusal| match refusal {
        UnpackError::Content(reason) => reason,
        UnpackError::Local(error) => panic!("{error}"),
    });
    (dir, result)
}

fn refusal(tar: &Tar) -> String {
    let (dir, result) = try_unpack(&tar.gzip(), Limits::default());
    for entry in std::fs::read_dir(dir.path()).unwrap() {
        assert_eq!(entry.unwrap().file_name(), "a", "nothing is written outside the target directory");
    }
    result.unwrap_err()
}

#[test]
fn extracts_only_the_programs() {
    let (dir, result) = try_unpack(&Tar::good().gzip(), Limits::default());
    let found = result.unwrap();
    assert_eq!(found.keys().map(String::as_str).collect::<Vec<_>>(), ["etcd", "etcdctl", "etcdutl"]);
    assert_eq!(found["etcd"].sha256, Sha256::of(&program("amd64")));
    assert_eq!(found["etcd"].size, Bytes(program("amd64").len() as u64));
    let into = dir.path().join("a/b/into");
    assert_eq!(std::fs::read_dir(&into).unwrap().count(), 3);
    assert_eq!(std::fs::read(into.join("etcd")).unwrap(), program("amd64"));
}

#[test]
fn an_older_release_has_no_etcdutl() {
    let mut tar = Tar(Vec::new());
    tar.add(&format!("./{TOP}/etcd"), EntryType::Regular, &program("amd64"));
    tar.add(&format!("./{TOP}/etcdctl"), EntryType::Regular, &program("amd64"));
    assert_eq!(try_unpack(&tar.gzip(), Limits::default()).1.unwrap().len(), 2);
}

#[test]
fn paths_outside_the_directory_are_refused() {
    for path in ["/etc/passwd", "../evil", &format!("{TOP}/../../evil"), &format!("{TOP}/../{TOP}/etcd"), ".."] {
        let reason = refusal(Tar::good().add(path, EntryType::Regular, b"evil"));
        assert!(reason.contains("a path outside its directory"), "{path}: {reason}");
    }
}

#[test]
fn links_and_devices_are_never_programs() {
    for (kind, target) in [
        (EntryType::Symlink, "/bin/sh"),
        (EntryType::Symlink, "../../../../bin/sh"),
        (EntryType::Link, "/etc/passwd"),
        (EntryType::Directory, ""),
        (EntryType::GNUSparse, ""),
    ] {
        let mut tar = Tar(Vec::new());
        let reason = refusal(tar.link(&format!("{TOP}/etcd"), kind, target));
        assert!(reason.contains("not a regular file") || reason.contains("corrupt"), "{kind:?}: {reason}");
    }
    for kind in [EntryType::Char, EntryType::Block, EntryType::Fifo] {
        let reason = refusal(Tar::good().link(&format!("{TOP}/dev"), kind, ""));
        assert!(reason.contains("device"), "{reason}");
    }
    // A link, followed by a file whose path goes through it. The link is never created.
    let mut tar = Tar(Vec::new());
    tar.link(&format!("{TOP}/sub"), EntryType::Symlink, "/tmp");
    tar.add(&format!("{TOP}/sub/etcd"), EntryType::Regular, b"evil");
    assert!(refusal(&tar).contains("does not contain etcd"));
}

#[test]
fn another_version_or_platform_inside_is_refused() {
    let mut tar = Tar(Vec::new());
    let reason = refusal(tar.add("etcd-v3.5.32-linux-amd64/etcd", EntryType::Regular, &program("amd64")));
    assert!(reason.contains("etcd-v3.5.32-linux-amd64") && reason.contains(TOP), "{reason}");
    let mut tar = Tar(Vec::new());
    let reason = refusal(tar.add("etcd", EntryType::Regular, &program("amd64")));
    assert!(reason.contains("everything should be under"), "{reason}");
    let mut tar = Tar(Vec::new());
    let reason = refusal(tar.add(&format!("{TOP}/etcd"), EntryType::Regular, &program("arm64")));
    assert_eq!(reason, "etcd is a program for arm64, not for amd64");
    let mut tar = Tar(Vec::new());
    let reason = refusal(tar.add(&format!("{TOP}/etcd"), EntryType::Regular, b"#!/bin/sh\n"));
    assert_eq!(reason, "etcd is a script");
}

#[test]
fn missing_and_duplicate_programs_are_reported() {
    assert_eq!(refusal(&Tar(Vec::new())), "it does not contain etcd");
    let mut tar = Tar(Vec::new());
    assert_eq!(
        refusal(tar.add(&format!("{TOP}/etcd"), EntryType::Regular, &program("amd64"))),
        "it does not contain etcdctl"
    );
    let twice = refusal(Tar::good().add(&format!("{TOP}/etcd"), EntryType::Regular, &program("amd64")));
    assert_eq!(twice, "it contains etcd twice");
}

#[test]
fn size_bombs_are_stopped_early() {
    let limits = Limits { program: Bytes(100_000), unpacked: Bytes(1_000_000), entries: 20 };
    let mut tar = Tar(Vec::new());
    tar.add(&format!("{TOP}/etcd"), EntryType::Regular, &[program("amd64"), vec![0; 100_000]].concat());
    assert!(try_unpack(&tar.gzip(), limits).1.unwrap_err().contains("larger than"));

    let mut tar = Tar::good();
    tar.add(&format!("{TOP}/zeros"), EntryType::Regular, &vec![0; 2_000_000]);
    assert!(try_unpack(&tar.gzip(), limits).1.unwrap_err().contains("far larger"));

    // Zeros after the last entry.
    let mut tar = Tar::good();
    tar.0.resize(tar.0.len() + 3_000_000, 0);
    assert!(try_unpack(&tar.gzip(), limits).1.unwrap_err().contains("far larger"));

    // An oversized long name.
    let mut tar = Tar(Vec::new());
    tar.add("././@LongLink", EntryType::GNULongName, &vec![b'a'; 3_000_000]);
    assert!(try_unpack(&tar.gzip(), limits).1.unwrap_err().contains("far larger"));

    let mut tar = Tar::good();
    for number in 0..30 {
        tar.add(&format!("{TOP}/doc{number}"), EntryType::Regular, b"");
    }
    assert!(try_unpack(&tar.gzip(), limits).1.unwrap_err().contains("more than 20 entries"));

    // The header declares more data than there is.
    let mut tar = Tar(Vec::new());
    tar.raw(&format!("{TOP}/etcd"), EntryType::Regular, "", &program("amd64"), u64::from(u32::MAX));
    assert!(try_unpack(&tar.gzip(), Limits::default()).1.unwrap_err().contains("corrupt"));
}

#[test]
fn a_truncated_or_modified_archive_is_never_accepted() {
    let good = Tar::good().gzip();
    for cut in (0..good.len()).step_by(97).chain([good.len() - 1, good.len() - 8]) {
        assert!(try_unpack(&good[..cut], Limits::default()).1.is_err(), "truncated at {cut}");
    }
    // Skip the first ten bytes, because gzip's header has fields that do not matter (time, operating system).
    let digests = |found: BTreeMap<String, Binary>| found.into_values().map(|binary| binary.sha256).collect::<Vec<_>>();
    let whole = digests(try_unpack(&good, Limits::default()).1.unwrap());
    let mut refused = 0;
    for at in (10..good.len()).step_by(41) {
        let mut flipped = good.clone();
        flipped[at] ^= 0x10;
        match try_unpack(&flipped, Limits::default()).1 {
            Err(_) => refused += 1,
            // Deflate can encode the same data differently, such as a run that is copied from two bytes back instead of
            // one.
            Ok(found) => assert_eq!(digests(found), whole, "flipped at {at}"),
        }
    }
    assert!(refused > 10);
    for garbage in [&b""[..], b"<!DOCTYPE html><html>not found</html>", &[0; 4096], &[0x1f, 0x8b, 8, 0]] {
        assert!(try_unpack(garbage, Limits::default()).1.is_err());
    }
}

#[test]
fn programs_are_copied_from_a_directory() {
    let dir = tempfile::tempdir().unwrap();
    let from = dir.path().join("from");
    let into = dir.path().join("into");
    for path in [&from, &into] {
        std::fs::create_dir(path).unwrap();
    }
    let take = || {
        let _ = std::fs::remove_dir_all(&into);
        std::fs::create_dir(&into).unwrap();
        match copy_from_dir(&from, &Platform::linux("amd64"), &into, Limits::default()) {
            Ok(found) => Ok(found.len()),
            Err(UnpackError::Content(reason)) => Err(reason),
            Err(UnpackError::Local(error)) => panic!("{error}"),
        }
    };
    assert_eq!(take(), Err("it does not contain etcd".into()));
    std::fs::write(from.join("etcd"), program("amd64")).unwrap();
    std::fs::create_dir(from.join("etcdctl")).unwrap();
    assert_eq!(take(), Err("etcdctl is not a file".into()));
    std::fs::remove_dir(from.join("etcdctl")).unwrap();
    std::fs::write(from.join("etcdctl"), program("arm64")).unwrap();
    assert_eq!(take(), Err("etcdctl is a program for arm64, not for amd64".into()));
    std::fs::write(from.join("etcdctl"), program("amd64")).unwrap();
    assert_eq!(take(), Ok(2));
}

/// Returns a complete archive like upstream's, for the module's other tests.
pub fn good_archive() -> Vec<u8> {
    Tar::good().gzip()
}
