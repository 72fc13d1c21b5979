//! Packed data directories on the controller, kept until they are in place on their hosts. A run that resumes after a
//! crash must send these same ones, because members from different assemblies do not know each other.

use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use super::assemble::Assembled;
use super::{BackupError, folder};
use crate::atomic_file::{self, Kind};

const FILE: &str = "set.json";
/// The maximum size of the set's index file.
const LARGEST: u64 = 1024 * 1024;

/// Creates an empty directory for a run's set. Sets of earlier runs are removed, complete or not: they belong to the
/// same cluster and will not be needed again.
pub fn begin(dir: &Path, run: &str) -> Result<PathBuf, BackupError> {
    let place = of_run(dir, run)?;
    forget(dir)?;
    let made = std::fs::DirBuilder::new().recursive(true).mode(0o700).create(&place);
    made.map_err(|error| BackupError::file(&place, &error))?;
    Ok(place)
}

/// Writes the set's index file. It is written last, so its presence means that the set is complete.
pub async fn save(dir: &Path, run: &str, set: &[Assembled]) -> Result<(), BackupError> {
    let place = of_run(dir, run)?;
    let path = place.join(FILE);
    let wrong = |error: std::io::Error| BackupError::file(&path, &error);
    let text = serde_json::to_vec_pretty(set).map_err(|error| wrong(error.into()))?;
    atomic_file::write(&path, &text, Kind::Private).map_err(wrong)
}

/// Returns the complete set of a run, if it exists.
pub fn load(dir: &Path, run: &str) -> Result<Option<Vec<Assembled>>, BackupError> {
    let path = of_run(dir, run)?.join(FILE);
    let wrong = |reason: String| BackupError::File { path: path.clone(), reason };
    let size = match path.metadata() {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
        facts => facts.map_err(|error| wrong(error.to_string()))?.len(),
    };
    if size > LARGEST {
        return Err(wrong(format!("{size} bytes is too large")));
    }
    let text = std::fs::read(&path).map_err(|error| wrong(error.to_string()))?;
    serde_json::from_slice(&text)
        .map(Some)
        .map_err(|error| wrong(format!("not a list of packed data directories: {error}")))
}

/// Removes one cluster's sets, once all data is in place on the hosts.
pub fn forget(dir: &Path) -> Result<(), BackupError> {
    match std::fs::remove_dir_all(dir) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(BackupError::file(dir, &error)),
        _ => Ok(()),
    }
}

/// Returns the directory of a run's set. The run ID comes from a marker file on a host, so it must not escape `dir`.
fn of_run(dir: &Path, run: &str) -> Result<PathBuf, BackupError> {
    folder::check_id(run)?;
    Ok(dir.join(run))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backup::Packed;
    use crate::units::{Bytes, Sha256};

    #[tokio::test]
    async fn a_set_is_whole_or_not_there() {
        let root = tempfile::tempdir().unwrap();
        let dir = root.path().join("prod");
        let place = begin(&dir, "r1").unwrap();
        std::fs::write(place.join("m1.tar.gz"), "x").unwrap();
        assert!(load(&dir, "r1").unwrap().is_none());
        let packed =
            Packed { path: place.join("m1.tar.gz"), size: Bytes(1), sha256: Sha256::of(b"x"), unpacked: Bytes(9) };
        let set = vec![Assembled { member: "m1".parse().unwrap(), packed }];
        save(&dir, "r1", &set).await.unwrap();
        assert_eq!(load(&dir, "r1").unwrap(), Some(set));
        begin(&dir, "r2").unwrap();
        assert!(load(&dir, "r1").unwrap().is_none() && !dir.join("r1").exists());
        forget(&dir).unwrap();
        forget(&dir).unwrap();
        assert!(load(&dir, "../r1").is_err());
    }
}
