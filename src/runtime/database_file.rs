//! Operations on the database file of a member.

use std::time::Duration;

use crate::etcd::PageRange;
use crate::host::Command;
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

/// The clients whose keys a database has.
pub(crate) struct KnownKeys {
    pub of_kubernetes: bool,
    pub of_patroni: bool,
}

/// No member has to run for this.
pub(crate) async fn find_known_keys(host: &Host, data_dirs: &[&str]) -> Result<KnownKeys, RuntimeError> {
    let response = run_script(host, scripts::FIND_CLIENTS, data_dirs, FIND_DEADLINE).await?;
    Ok(KnownKeys { of_kubernetes: response.get("kubernetes").is_some(), of_patroni: response.get("patroni").is_some() })
}
