//! Reads a member's data from its files, wherever a run has staged or moved them.

use std::ops::Range;
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use super::data_swap::{DataPaths, check_id, checked};
use super::response::{Response, run_script};
use super::{RuntimeError, scripts};
use crate::host::Host;
use crate::units::RaftIndex;

/// One call reads a few megabytes, but perhaps over a slow link.
const READ_TIMEOUT: Duration = Duration::from_secs(300);

/// Which of the data at a member's paths is meant.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum DataGeneration {
    InPlace,
    /// Staged under this ID.
    Staged(String),
    /// Moved aside under this ID.
    Replaced(String),
}

/// A data directory on a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DataLocation {
    pub data: String,
    pub wal: Option<String>,
    pub generation: DataGeneration,
}

impl DataLocation {
    /// Returns the arguments of `locate_data`.
    pub(super) fn arguments(&self) -> Result<[String; 3], RuntimeError> {
        let (data, wal) = checked(DataPaths { data: &self.data, wal: self.wal.as_deref() })?;
        let suffix = match &self.generation {
            DataGeneration::InPlace => String::new(),
            DataGeneration::Staged(id) => format!(".quorate-in-{}", check_id(id)?),
            DataGeneration::Replaced(id) => {
                // An undo moves data aside under its run's ID with `.1`.
                check_id(id.trim_end_matches(".1"))?;
                format!(".quorate-replaced-{id}")
            }
        };
        Ok([data, wal, suffix])
    }
}

/// Some blocks of a database, and where its member's files are.
pub(crate) struct DatabaseBlocks {
    /// The directory that has `snap`.
    pub member_dir: String,
    pub wal_dir: String,
    /// The ranges one after another. The end of the file cuts them short.
    pub bytes: Vec<u8>,
}

/// Returns `None` if there is no data, and no bytes if that has no database. The ranges must ascend.
pub(crate) async fn read_blocks(
    host: &Host,
    at: &DataLocation,
    block_size: u64,
    ranges: &[Range<u64>],
) -> Result<Option<DatabaseBlocks>, RuntimeError> {
    let numbers = ranges.iter().flat_map(|range| [range.start, range.end - range.start]);
    let args: Vec<String> =
        at.arguments()?.into_iter().chain([block_size].into_iter().chain(numbers).map(|it| it.to_string())).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    let response = run_script(host, scripts::READ_DATABASE, &args, READ_TIMEOUT).await?;
    let Some(member_dir) = response.get("member") else { return Ok(None) };
    Ok(Some(DatabaseBlocks {
        member_dir: member_dir.to_owned(),
        wal_dir: response.require("wal")?.to_owned(),
        bytes: decode(&response)?,
    }))
}

fn decode(response: &Response) -> Result<Vec<u8>, RuntimeError> {
    BASE64_STANDARD.decode(response.require("blocks")?).map_err(|_| response.malformed("it is not base64", ""))
}

/// What a member's files have besides its database.
pub(crate) struct LogFiles {
    /// The names of the raft snapshots, each with its index.
    pub snapshots: Vec<(RaftIndex, String)>,
    /// In the newest of them.
    pub has_v2_keys: bool,
    pub may_have_v2_requests: bool,
}

pub(crate) async fn inspect_log(host: &Host, member_dir: &str, wal_dir: &str) -> Result<LogFiles, RuntimeError> {
    let response = run_script(host, scripts::INSPECT_LOG, &[member_dir, wal_dir], READ_TIMEOUT).await?;
    let names = response.texts("snap").into_iter();
    Ok(LogFiles {
        snapshots: names.filter_map(|name| Some((RaftIndex::of_snap_file(&name)?, name))).collect(),
        has_v2_keys: response.get("v2-keys").is_some(),
        may_have_v2_requests: response.get("v2").is_some(),
    })
}
