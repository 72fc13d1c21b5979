//! Recognizes a snapshot of Kubernetes, and counts the records of any other.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;

use crate::backup::error::BackupError;
use crate::backup::formats::opened::Opened;
use crate::backup::stores::background::{Job, in_background};
use crate::etcd::{Direction, KeyScan, SnapshotDb};
use crate::units::Bytes;

/// Kubernetes renews its leases all the time, so it is nearly always among this many of the newest records.
const NEWEST_RECORDS: u64 = 1_000;
const CHUNK_BYTES: usize = 256 * 1024;

/// An unreadable database is left for the test restore to report.
pub(crate) async fn scan_keys(opened: &Opened, progress: &(dyn Fn(Bytes) + Send + Sync)) -> KeyScan {
    let Some(snapshot) = &opened.snapshot else { return KeyScan::default() };
    let newest = scan(&snapshot.path, Direction::Backward, NEWEST_RECORDS).await;
    if newest.is_kubernetes || newest.records < NEWEST_RECORDS {
        return newest;
    }
    let path = snapshot.path.clone();
    let _ =
        in_background(progress, move |job| preload(&path, job).map_err(|error| BackupError::file(&path, &error))).await;
    scan(&snapshot.path, Direction::Forward, u64::MAX).await
}

async fn scan(path: &Path, direction: Direction, limit: u64) -> KeyScan {
    SnapshotDb::read(path, move |db| db.scan_for_kubernetes(direction, limit)).await.unwrap_or_default()
}

/// Fills the page cache. A scan jumps between pages, which takes many times longer from a disk.
fn preload(path: &Path, job: &Job) -> io::Result<()> {
    let mut file = File::open(path)?;
    let mut chunk = vec![0; CHUNK_BYTES];
    while let read @ 1.. = file.read(&mut chunk)? {
        job.advance(read as u64)?;
    }
    Ok(())
}
