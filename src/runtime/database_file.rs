//! Operations on the database file of a running member.

use std::time::Duration;

use crate::host::Host;
use crate::runtime::response::run_script;
use crate::runtime::{RuntimeError, Site, scripts};

/// The timeout for finding a member's database file.
const FIND_DEADLINE: Duration = Duration::from_secs(60);

/// Returns whether `member/snap/db` is known to be missing, for example because a disk was mounted over the data
/// directory.
pub(crate) async fn database_is_missing(host: &Host, site: &Site) -> Result<bool, RuntimeError> {
    let response = run_script(host, scripts::FIND_DATABASE, &[&site.data_dir], FIND_DEADLINE).await?;
    Ok(response.get("missing").is_some())
}

/// Syncs the directory of the database file.
pub(super) async fn sync_database_dir(host: &Host, site: &Site) -> Result<(), RuntimeError> {
    run_script(host, scripts::SYNC_DATABASE, &[&site.data_dir], super::COPY_DEADLINE).await.map(drop)
}
