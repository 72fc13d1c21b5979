//! The data files: the built-in ones, overlaid with a user's directory.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use super::error::KnowledgeError;
use crate::erased::CollectMap as _;

/// The relative path and text of each file in `modules/etcd` at build time. `build.rs` generates the list.
const BUILT_IN: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/knowledge.rs"));

/// Limits on the files in a knowledge directory. A directory that exceeds them is probably the wrong one.
const MAX_FILES: usize = 500;
const MAX_FILE_BYTES: u64 = 1024 * 1024;
const MAX_DEPTH: usize = 4;

/// The text of each file, by its path relative to the data directory.
pub(super) type Files = BTreeMap<String, String>;

pub(super) fn built_in() -> Files {
    BUILT_IN.iter().map(|(path, text)| ((*path).to_owned(), (*text).to_owned())).collect_map()
}

/// Returns the name and type of every built-in etcd option. It scans only the first lines of each block, which is
/// faster than loading all the knowledge.
pub fn option_types() -> Vec<(String, &'static str)> {
    let flags = BUILT_IN.iter().filter(|(path, _)| path.starts_with("flags/"));
    let mut options: Vec<(String, &str)> = Vec::new();
    for line in flags.flat_map(|(_, text)| text.lines()) {
        if let Some((name, _)) = line.strip_prefix("flag \"").and_then(|rest| rest.split_once('"')) {
            options.push((name.to_owned(), ""));
        } else if let Some((_, word)) = line.trim_start().strip_prefix("type ").and_then(|rest| rest.split_once('"'))
            && let Some((_, kind)) = options.last_mut()
        {
            *kind = word.trim_end_matches('"');
        }
    }
    options
}

/// Returns the built-in files, overlaid with those in `dir`. A file replaces the built-in file with the same path.
pub(super) fn with_overlay(dir: &Path) -> Result<Files, KnowledgeError> {
    let mut files = built_in();
    let mut count = 0;
    read_directory(dir, dir, MAX_DEPTH, &mut count, &mut files)?;
    Ok(files)
}

fn read_directory(
    root: &Path,
    dir: &Path,
    depth: usize,
    count: &mut usize,
    files: &mut Files,
) -> Result<(), KnowledgeError> {
    let failed = |path: &Path, why: String| KnowledgeError::Folder { dir: path.to_owned(), why };
    for entry in fs::read_dir(dir).map_err(|error| failed(dir, error.to_string()))? {
        let path = entry.map_err(|error| failed(dir, error.to_string()))?.path();
        let metadata = fs::metadata(&path).map_err(|error| failed(&path, error.to_string()))?;
        if metadata.is_dir() {
            if depth == 0 {
                return Err(failed(&path, format!("directories are nested more than {MAX_DEPTH} deep")));
            }
            read_directory(root, &path, depth - 1, count, files)?;
            continue;
        }
        if path.extension().is_none_or(|extension| extension != "hcl") {
            continue;
        }
        *count += 1;
        if *count > MAX_FILES {
            return Err(KnowledgeError::TooManyFiles { dir: root.to_owned(), limit: MAX_FILES });
        }
        if metadata.len() > MAX_FILE_BYTES {
            return Err(failed(&path, format!("the file is larger than {MAX_FILE_BYTES} bytes")));
        }
        let text = fs::read_to_string(&path).map_err(|error| failed(&path, error.to_string()))?;
        files.insert(relative(root, &path), text);
    }
    Ok(())
}

fn relative(root: &Path, path: &Path) -> String {
    let below = path.strip_prefix(root).unwrap_or(path);
    below.iter().map(|part| part.to_string_lossy()).collect::<Vec<_>>().join("/")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_data_file_is_built_in() {
        let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("modules/etcd");
        let mut found = Files::new();
        let mut count = 0;
        read_directory(&dir, &dir, MAX_DEPTH, &mut count, &mut found).unwrap();
        assert!(found.len() > 30 && built_in() == found, "build.rs must list every file in modules/etcd");
    }
}
