//! Replaces a stopped member's data. The new data is staged next to it and then moved in with renames. The old data is
//! moved aside, never deleted. The names are documented in the file that defines [`crate::plan::model::Replacement`].

use std::time::Duration;

use super::copy_progress::{CopyProgress, while_copying};
use crate::host::Host;
use crate::runtime::response::run_script;
use crate::runtime::{RuntimeError, scripts};
use crate::site::check_path;
use crate::units::Bytes;

/// The timeout for renaming, writing small files and flushing on a slow disk.
pub(super) const RENAME_DEADLINE: Duration = Duration::from_secs(120);

/// The maximum size of a marker file. It is passed as one script argument, which Linux limits to 128 KiB.
const MAX_MARKER_BYTES: usize = 100 * 1024;

/// The location of a member's data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DataPaths<'a> {
    pub data: &'a str,
    /// The WAL directory, if it is outside the data directory.
    pub wal: Option<&'a str>,
}

/// A staged copy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StagedCopy {
    pub size: Bytes,
    /// False if it was already staged or already in place.
    pub copied: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Replaced {
    /// Where the old data is now.
    pub aside: String,
    /// False if the data had already been replaced.
    pub replaced: bool,
}

/// Stages a copy of a rollback point next to the member's data. Refuses a point that has been modified since it was
/// taken. If it is called again, it keeps a complete copy. If the copy is already in place and the member has run on
/// it, it stages a new one.
pub async fn stage_rollback_point(
    host: &Host,
    to: DataPaths<'_>,
    id: &str,
    point: DataPaths<'_>,
    deadline: Duration,
    progress: CopyProgress<'_>,
) -> Result<StagedCopy, RuntimeError> {
    let (data, wal) = checked(to)?;
    let (point, point_wal) = checked(point)?;
    let args = [data.as_str(), &wal, check_id(id)?, &point, &point_wal];
    let copying = run_script(host, scripts::STAGE_POINT, &args, deadline);
    let dirs: Vec<&str> = [data.as_str(), &wal].into_iter().filter(|dir| !dir.is_empty()).collect();
    let response = while_copying(host, &dirs, &format!("in-{id}"), progress, copying).await?;
    Ok(StagedCopy {
        size: Bytes(response.require_number::<u64>("size")?.saturating_mul(1024)),
        copied: response.require("copied")? == "yes",
    })
}

/// Writes and flushes the marker file next to the data directory, and returns its path.
pub async fn mark_replacement(host: &Host, at: DataPaths<'_>, marker: &str) -> Result<String, RuntimeError> {
    let (data, wal) = checked(at)?;
    if marker.len() > MAX_MARKER_BYTES || marker.contains('\n') {
        return Err(RuntimeError::invalid("marker file", marker, "is too long or contains a line break"));
    }
    let response = run_script(host, scripts::MARK_REPLACEMENT, &[&data, &wal, marker], RENAME_DEADLINE).await?;
    Ok(response.require("path")?.to_owned())
}

/// Moves a stopped member's data aside and moves the staged data in. Refuses if a process has the data open, or if
/// there is no marker file.
pub async fn replace_data(host: &Host, at: DataPaths<'_>, id: &str) -> Result<Replaced, RuntimeError> {
    let (data, wal) = checked(at)?;
    let response = run_script(host, scripts::SWAP_DATA, &[&data, &wal, check_id(id)?], RENAME_DEADLINE).await?;
    Ok(Replaced { aside: response.require("aside")?.to_owned(), replaced: response.require("replaced")? == "yes" })
}

/// Removes the marker file, and any staged copies that were never used.
pub async fn unmark_replacement(host: &Host, at: DataPaths<'_>) -> Result<(), RuntimeError> {
    let (data, wal) = checked(at)?;
    run_script(host, scripts::UNMARK_REPLACEMENT, &[&data, &wal], RENAME_DEADLINE).await.map(drop)
}

pub(super) fn checked(paths: DataPaths<'_>) -> Result<(String, String), RuntimeError> {
    let wal = paths.wal.map(|wal| check_path("WAL directory", wal)).transpose()?.unwrap_or_default();
    Ok((check_path("data directory", paths.data)?, wal))
}

/// Validates a run ID, which becomes part of a file name.
pub(super) fn check_id(id: &str) -> Result<&str, RuntimeError> {
    let plain = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    if !id.is_empty() && id.len() <= 64 && id.chars().all(plain) {
        return Ok(id);
    }
    Err(RuntimeError::invalid("run ID", id, "must consist of letters, digits, - and _"))
}
