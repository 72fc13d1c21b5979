//! Finds and returns a member's data that a run has moved or copied aside.

use std::time::Duration;

use super::data_swap::check_id;
use crate::host::Host;
use crate::runtime::response::run_script;
use crate::runtime::service::MARGIN;
use crate::runtime::{RuntimeError, Site, scripts};
use crate::units::Version;

/// The timeout of a script that may copy a whole data directory.
pub(super) const COPY_DEADLINE: Duration = Duration::from_secs(3600);

/// Where the data is.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Aside<'a> {
    /// This run has retired the member. `files` are the other paths that it may have moved.
    Retired { run: &'a str, files: &'a [String] },
    /// This run has copied the data.
    Copied { run: &'a str, version: &'a Version },
}

/// Returns the newest run that has moved the member's data aside. `files` are those of
/// [`MemberRuntime::own_files`](super::MemberRuntime::own_files).
pub(crate) async fn find_retired(host: &Host, site: &Site, files: &[String]) -> Result<Option<String>, RuntimeError> {
    let mut args = vec![&site.data_dir, site.wal_dir.as_deref().unwrap_or_default()];
    args.extend(files.iter().map(String::as_str));
    let response = run_script(host, scripts::FIND_RETIRED, &args, MARGIN).await?;
    Ok(response.get("run").and_then(|run| check_id(run).ok()).map(str::to_owned))
}

/// Moves the data of a stopped member back into place. What was there is moved aside under `id`.
pub(super) async fn move_back(host: &Host, site: &Site, from: Aside<'_>, id: &str) -> Result<(), RuntimeError> {
    let (suffix, files) = match from {
        Aside::Retired { run, files } => (format!("replaced-{}", check_id(run)?), files),
        Aside::Copied { run, version } => (format!("{}-v{version}", check_id(run)?), &[][..]),
    };
    let mut args = vec![&suffix, check_id(id)?, &site.data_dir, site.wal_dir.as_deref().unwrap_or_default()];
    args.extend(files.iter().map(String::as_str));
    run_script(host, scripts::MOVE_BACK, &args, COPY_DEADLINE).await.map(drop)
}
