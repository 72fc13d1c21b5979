//! Operations on the database file of a member.

use std::path::Path;
use std::time::Duration;

use super::data_swap::{RENAME_DEADLINE, check_id};
use crate::etcd::PageRange;
use crate::host::Command;
use crate::host::Host;
use crate::runtime::response::run_script;
use crate::runtime::{RuntimeError, Site, scripts};
use crate::site::check_path;
use crate::units::{Bytes, RaftIndex, Sha256};

/// The timeout for finding a member's database file.
const FIND_DEADLINE: Duration = Duration::from_secs(60);

/// Returns whether `member/snap/db` is known to be missing, for example because a disk was mounted over the data
/// directory.
pub(crate) async fn database_is_missing(host: &Host, site: &Site) -> Result<bool, RuntimeError> {
    let response = run_script(host, scripts::FIND_DATABASE, &[&site.data_dir], FIND_DEADLINE).await?;
    Ok(response.get("missing").is_some())
}

/// Returns `false` only if the database certainly lists no member as a learner.
pub(crate) async fn may_list_learner(host: &Host, data_dir: &str) -> bool {
    match run_script(host, scripts::FIND_LEARNER_RECORD, &[data_dir], FIND_DEADLINE).await {
        Ok(response) => response.get("record").is_some(),
        Err(_) => true,
    }
}

/// Reads pages of a running member's database. Fewer are returned at the end of the file.
pub(crate) async fn read_pages(host: &Host, site: &Site, pages: PageRange) -> Option<Vec<u8>> {
    let PageRange { page_size, first, count } = pages;
    let path = format!("if={}/member/snap/db", site.data_dir);
    let operands = [path, format!("bs={page_size}"), format!("skip={first}"), format!("count={count}")];
    let output = host.run(&Command::new("dd", &operands.each_ref().map(String::as_str))).await.ok()?;
    output.success().then_some(output.stdout)
}

/// Syncs the directory of the database file.
pub(super) async fn sync_database_dir(host: &Host, site: &Site) -> Result<(), RuntimeError> {
    run_script(host, scripts::SYNC_DATABASE, &[&site.data_dir], super::COPY_DEADLINE).await.map(drop)
}

/// What some data directories of one host show about a bump of their revision.
pub(crate) struct BumpFacts {
    pub has_kubernetes_keys: bool,
    pub has_patroni_keys: bool,
    pub with_raft_snapshot: Vec<String>,
}

/// No member has to run for this. Only the first two databases are read.
pub(crate) async fn inspect_for_bump(host: &Host, data_dirs: &[&str]) -> Result<BumpFacts, RuntimeError> {
    let response = run_script(host, scripts::INSPECT_FOR_BUMP, data_dirs, FIND_DEADLINE).await?;
    let has_kubernetes_keys = response.get("kubernetes").is_some();
    let has_patroni_keys = response.get("patroni").is_some();
    Ok(BumpFacts { has_kubernetes_keys, has_patroni_keys, with_raft_snapshot: response.texts("raft-snapshot") })
}

/// A database on the controller that takes the place of a member's.
pub(crate) struct NewDatabase<'a> {
    pub file: &'a Path,
    pub sha256: Sha256,
    /// The last raft entry that it contains.
    pub applied: RaftIndex,
}

/// Replaces the database of a stopped member, or that in its copy which was staged under `staged_id`.
pub(crate) async fn replace_database(
    host: &Host,
    data_dir: &str,
    (run, staged_id): (&str, Option<&str>),
    new: &NewDatabase<'_>,
    progress: &(dyn Fn(Bytes) + Send + Sync),
) -> Result<(), RuntimeError> {
    let mut args = vec![data_dir, check_id(run)?, staged_id.map(check_id).transpose()?.unwrap_or_default()];
    let prepared = run_script(host, scripts::REPLACE_DATABASE, &args, RENAME_DEADLINE).await?;
    let Some(directory) = prepared.get("directory") else { return Ok(()) };
    let target = format!("{}/db", check_path("directory", directory)?);
    host.send_file(new.file, &target, 0o600, new.sha256, progress).await?;
    let applied = new.applied.0.to_string();
    args.push(&applied);
    run_script(host, scripts::REPLACE_DATABASE, &args, super::COPY_DEADLINE).await.map(drop)
}
