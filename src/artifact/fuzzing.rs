//! Entry points for [`crate::fuzzing`], which take untrusted archives and records.

use std::path::Path;

use super::platform::{HEADER, check_program};
use super::unpack::{self, Limits, UnpackError};
use super::wanted::find_in_sums;
use super::{Platform, cache};
use crate::fuzzing::{assert_displayable, assert_no_control_chars, scratch};
use crate::units::{Bytes, Version};
use crate::view::{Style, error_text};

const VERSION: Version = Version::new(3, 5, 33);
const TOP: &str = "etcd-v3.5.33-linux-amd64";

/// Small enough for many runs per second, but large enough to reach every code path.
const LIMITS: Limits = Limits { program: Bytes::mebi(1), unpacked: Bytes::mebi(4), entries: 200 };

/// Checks that unpacking a release produces only etcd's programs, as regular files.
pub fn archive(packed: &[u8], into: &Path) {
    let path = scratch("packed").join("release.tar.gz");
    std::fs::write(&path, packed).expect("the file is writable");
    let file = std::fs::File::open(&path).expect("the directory exists");
    let result = unpack::unpack(file, TOP, &Platform::linux("amd64"), into, LIMITS);
    for entry in std::fs::read_dir(into).expect("the directory exists").flatten() {
        let name = entry.file_name();
        assert!(unpack::PROGRAMS.iter().any(|(program, _)| name == *program), "{name:?}");
        assert!(entry.file_type().expect("the directory exists").is_file(), "{name:?}");
        assert!(entry.metadata().expect("the directory exists").len() <= LIMITS.program.0 + 128 * 1024);
    }
    match result {
        Ok(found) => {
            for binary in found.values() {
                let bytes = std::fs::read(&binary.path).expect("it was unpacked");
                assert_eq!(crate::units::Sha256::of(&bytes), binary.sha256);
                assert_eq!(check_program(&bytes[..HEADER], &Platform::linux("amd64")), Ok(()));
            }
        }
        Err(UnpackError::Content(why)) => assert_displayable(&error_text(&why, &[], None, Style::plain(80))),
        Err(UnpackError::Local(error)) => panic!("{error}"),
    }
}

/// Loads `text` as the record of a cached release whose programs all contain `x`.
pub fn record(text: &[u8]) {
    let place = scratch("cache").join("release");
    std::fs::create_dir(&place).expect("the directory can be created");
    for (name, _) in unpack::PROGRAMS {
        std::fs::write(place.join(name), b"x").expect("the file is writable");
    }
    std::fs::write(place.join("release.json"), text).expect("the file is writable");
    if let Some(release) = cache::load(&place, &VERSION, &Platform::linux("amd64")) {
        let place = place.canonicalize().expect("the directory exists");
        assert!(release.binaries.iter().all(|(name, binary)| binary.path == place.join(name)));
        assert!(release.binaries.values().all(|binary| binary.sha256 == crate::units::Sha256::of(b"x")));
    }
}

/// Parses `text` both as a mirror's `SHA256SUMS` and as the header of a program.
pub fn sums(text: &[u8]) {
    if let Err(what) = check_program(&text[..text.len().min(HEADER)], &Platform::linux("amd64")) {
        assert_no_control_chars(&what);
    }
    let text = String::from_utf8_lossy(text);
    if let Some(digest) = find_in_sums(&text, "etcd-v3.5.33-linux-amd64.tar.gz") {
        assert!(text.to_ascii_lowercase().contains(&digest.to_string()), "{text:?}");
    }
}
