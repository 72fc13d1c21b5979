//! Entry points for [`crate::fuzzing`]: backups that come from a host or from disk.

use std::collections::BTreeMap;
use std::path::Path;

use super::error::BackupError;
use super::formats::archive::{self, Contents};
use super::formats::listing::list;
use super::formats::manifest::{self, Manifest};
use super::formats::surplus::decide_pruning;
use super::taking::v2_compare::{Compared, compare};
use crate::etcd::V2Tree;
use crate::fuzzing::{assert_displayable, assert_no_control_chars, scratch};
use crate::view::{Style, error_text};

fn assert_error_displayable(error: &BackupError) {
    assert_displayable(&error_text(&error.to_string(), &[], None, Style::plain(80)));
}

/// Checks that unpacking a v2 backup yields only WAL and raft snapshot files, under names that quorate generates.
pub fn archive(packed: &[u8], into: &Path) {
    let listed = archive::read_from(packed, None);
    let unpacked = archive::read_from(packed, Some(into));
    match (&listed, &unpacked) {
        (Ok(listed), Ok(unpacked)) => assert_eq!(listed, unpacked),
        (Ok(Contents { .. }), Err(error)) | (Err(error), _) => assert_error_displayable(error),
    }
    for kind in ["wal", "snap"] {
        let folder = into.join("member").join(kind);
        for entry in std::fs::read_dir(folder).into_iter().flatten().flatten() {
            let name = entry.file_name().into_string().expect("quorate generates the names");
            let (stem, extension) = name.split_once('.').expect("quorate generates the names");
            assert!(extension == kind && stem.len() == 33 && entry.file_type().is_ok_and(|kind| kind.is_file()));
        }
    }
    let top: Vec<_> = std::fs::read_dir(into).into_iter().flatten().flatten().map(|entry| entry.file_name()).collect();
    assert!(top.is_empty() || top == ["member"], "{top:?}");
}

/// Checks a manifest in a backup directory. It is listed only if its ID matches the directory, and removing it removes
/// nothing else.
pub fn manifest(text: &[u8]) {
    let dir = scratch("backups");
    let id = serde_json::from_slice::<Manifest>(text).map_or_else(|_| "b1".to_owned(), |manifest| manifest.id);
    let name = Path::new(&id).components().collect::<Vec<_>>();
    let is_safe = matches!(name.as_slice(), [std::path::Component::Normal(_)]) && id.len() < 200 && !id.contains('\0');
    let folder = dir.join("kept").join(if is_safe { id.as_str() } else { "b1" });
    std::fs::create_dir_all(&folder).expect("the directory can be created");
    std::fs::write(folder.join(manifest::FILE), text).expect("a file can be written");
    std::fs::write(dir.join("beside"), b"beside").expect("a file can be written");
    let listing = list(&dir.join("kept")).expect("the directory can be listed");
    for broken in &listing.broken {
        assert_error_displayable(&broken.error);
    }
    for backup in &listing.complete {
        let written = serde_json::to_vec(&backup.manifest).expect("a manifest serializes to JSON");
        assert_eq!(
            serde_json::from_slice::<Manifest>(&written).expect("a serialized manifest parses"),
            backup.manifest
        );
        let _ = backup.manifest.size();
    }
    let Some(backup) = listing.complete.first().cloned() else { return };
    let cluster = backup.manifest.cluster.clone();
    let pruning = decide_pruning(listing, &cluster, 0, &BTreeMap::new());
    assert!(pruning.remove.is_empty(), "the newest backup is always kept");
    match super::formats::directory::remove(&dir.join("kept"), &backup.manifest.id) {
        Ok(()) => assert!(!folder.exists()),
        Err(error) => assert_error_displayable(&error),
    }
    assert!(dir.join("beside").exists() && dir.join("kept").exists());
}

/// Compares a restored v2 key space with the live one before and after the backup.
pub fn compare_trees(before: &V2Tree, after: &V2Tree, restored: &V2Tree) {
    if let Err(why) = compare(before, after, restored) {
        assert_no_control_chars(&why);
    }
    let complete = V2Tree { index: u64::MAX, nodes: after.nodes.clone() };
    let equal = complete.nodes.len() as u64;
    assert_eq!(compare(&complete, &complete, &complete), Ok(Compared { equal, changed_meanwhile: 0, expired: 0 }));
}
