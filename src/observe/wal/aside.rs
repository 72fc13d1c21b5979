//! Finds the last write in data that a run has moved aside.

use super::end::scan_file;
use super::{files_from, output_of, parse_name};
use crate::facts::log_end::{AsideData, LastWrite};
use crate::host::Host;
use crate::units::RaftIndex;

/// `path` may have been a data directory, its subdirectory `member`, or a WAL directory.
pub(crate) async fn read_aside(host: &Host, path: &str) -> AsideData {
    if list_all(host, path).await.is_some_and(|names| names.is_empty()) {
        return AsideData::Empty;
    }
    for dir in [format!("{path}/member/wal"), format!("{path}/wal"), path.to_owned()] {
        let listing = list_all(host, &dir).await.unwrap_or_default();
        if let Some(newest) = files_from(&listing, RaftIndex(u64::MAX)).pop() {
            return last_write(host, &dir, newest).await.map_or(AsideData::NoReadableLog, AsideData::Log);
        }
    }
    AsideData::NoReadableLog
}

async fn list_all(host: &Host, dir: &str) -> Option<String> {
    let listing = output_of(host, "ls", &["-A", "--", &format!("{dir}/")]).await?;
    Some(String::from_utf8_lossy(&listing).into_owned())
}

async fn last_write(host: &Host, dir: &str, newest: &str) -> Option<LastWrite> {
    let scan = scan_file(host, &format!("{dir}/{newest}")).await?;
    // The older files are not read, so their last entry counts as a write.
    let (_, first_index) = parse_name(newest)?;
    let in_older_files = RaftIndex(first_index.saturating_sub(1));
    Some(LastWrite { cluster_id: scan.result()?.cluster_id, index: scan.last_write().max(in_older_files) })
}
