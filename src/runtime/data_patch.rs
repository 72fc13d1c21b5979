//! Installs what the controller has made of a database, in data that no member runs on.

use std::path::Path;

use super::data_swap::{RENAME_DEADLINE, check_id};
use super::response::{run_script, run_script_with_input};
use super::stored_data::DataLocation;
use super::{COPY_DEADLINE, RuntimeError, scripts};
use crate::etcd::DatabasePatch;
use crate::host::Host;
use crate::site::check_path;
use crate::units::{Bytes, Sha256};

/// A patch for a member's database, and the raft log that goes with the result.
pub(crate) struct DataPatch<'a> {
    pub database: &'a DatabasePatch,
    /// The name and the content of each file.
    pub raft_snapshot: &'a (String, Vec<u8>),
    pub wal: (String, Vec<u8>),
    /// Another patch has to follow before the data is moved into place.
    pub is_draft: bool,
    /// The digest of the meta pages that the patch was made for, if a member could have run on them since.
    pub old_meta_pages: Option<Sha256>,
}

pub(crate) async fn apply_patch(host: &Host, at: &DataLocation, patch: &DataPatch<'_>) -> Result<(), RuntimeError> {
    let DatabasePatch { page_size, meta_pages, first_page, appended } = patch.database;
    let (snapshot_name, snapshot) = patch.raft_snapshot;
    let (wal_name, wal) = &patch.wal;
    let input = [&meta_pages[..], appended, snapshot, wal].concat();
    let mut args = Vec::from(at.arguments()?);
    args.extend([
        if patch.is_draft { "draft" } else { "final" }.to_owned(),
        Sha256::of(&input).to_string(),
        patch.old_meta_pages.map(|digest| digest.to_string()).unwrap_or_default(),
        page_size.to_string(),
        first_page.to_string(),
        (appended.len() as u64 / page_size).to_string(),
        snapshot_name.clone(),
        snapshot.len().to_string(),
        wal_name.clone(),
    ]);
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    run_script_with_input(host, scripts::PATCH_DATA, &args, &input, COPY_DEADLINE).await.map(drop)
}

/// Replaces the whole database with a file on the controller.
pub(crate) async fn replace_database(
    host: &Host,
    at: &DataLocation,
    run: &str,
    (file, sha256): (&Path, Sha256),
    progress: &(dyn Fn(Bytes) + Send + Sync),
) -> Result<(), RuntimeError> {
    let [data, _, suffix] = at.arguments()?;
    let run = check_id(run)?;
    let prepared =
        run_script(host, scripts::REPLACE_DATABASE, &[&data, run, &suffix, "prepare"], RENAME_DEADLINE).await?;
    let target = format!("{}/db", check_path("directory", prepared.require("directory")?)?);
    host.send_file(file, &target, 0o600, sha256, progress).await?;
    run_script(host, scripts::REPLACE_DATABASE, &[&data, run, &suffix, "install"], COPY_DEADLINE).await.map(drop)
}
