//! Reads how far a member's raft log has got, for a member that cannot be asked.

use std::collections::BTreeMap;

use super::format::new_log::{KeptEntries, LogTail, TailScan};
use super::format::{EndScan, FileScan, ScanProgress, owner_of};
use super::{BLOCK_SIZE, GROWTH, MAX_BLOCKS_PER_READ, MAX_RECORD_SIZE, files_from, output_of, parse_name, read_blocks};
use crate::erased::{CollectMap as _, join_all};
use crate::facts::inventory::{DataDirFacts, Inventory, Unobserved};
use crate::facts::log_end::{AsideData, LastWrite, LogEnd};
use crate::host::Host;
use crate::units::{ClusterId, MemberId, MemberName, RaftIndex};

/// etcd starts a new file after 64 MB, and the last batch of entries may exceed that.
const MAX_BLOCKS: u64 = 16 * 1024;

/// Returns the end of the log of each member that has data and does not respond. Unreadable logs are left out.
pub(crate) async fn log_ends(
    inventory: &Inventory,
    hosts: &BTreeMap<MemberName, Result<Host, Unobserved>>,
) -> BTreeMap<MemberName, LogEnd> {
    let each = inventory.members.iter().filter(|view| view.etcd.known().is_none()).map(async |view| {
        let host = hosts.get(&view.name)?.as_ref().ok()?;
        let data = &view.host.known()?.member.as_ref()?.data_dir;
        Some((view.name.clone(), log_end(host, data).await?))
    });
    join_all(each).await.into_iter().flatten().collect_map()
}

/// The newest file is enough, because each one begins with the member's identity and its raft state.
pub(crate) async fn log_end(host: &Host, data: &DataDirFacts) -> Option<LogEnd> {
    read_end(host, &data.wal_dir.clone().unwrap_or_else(|| format!("{}/member/wal", data.path))).await
}

async fn scan_file(host: &Host, path: &str) -> Option<EndScan> {
    let mut scan = EndScan::default();
    feed_file(host, path, &mut scan).await.map(|()| scan)
}

async fn feed_file(host: &Host, path: &str, scan: &mut (impl FileScan + Send)) -> Option<()> {
    scan.pending().clear();
    let mut skip = 0;
    let mut count = 1;
    while skip < MAX_BLOCKS && scan.pending().len() <= MAX_RECORD_SIZE {
        let chunk = read_blocks(host, path, skip, count).await?;
        if scan.feed(&chunk) == ScanProgress::FileDone || (chunk.len() as u64) < count * BLOCK_SIZE {
            return Some(());
        }
        skip += count;
        count = (count * GROWTH).min(MAX_BLOCKS_PER_READ);
    }
    None
}

/// Reads the entries that a new log has to keep from the WAL in `dir`. Returns `None` if that is unreadable or has a gap.
pub(crate) async fn read_tail(host: &Host, dir: &str, kept: KeptEntries) -> Option<LogTail> {
    let Some(start) = kept.start() else { return Some(LogTail::default()) };
    let listing = list_all(host, dir).await?;
    let mut scan = TailScan::new(kept);
    for name in files_from(&listing, start) {
        feed_file(host, &format!("{dir}/{name}"), &mut scan).await?;
    }
    scan.result()
}

/// Returns the member and the cluster of the WAL in `dir`, if there is one.
pub(crate) async fn read_owner(host: &Host, dir: &str) -> Option<(MemberId, ClusterId)> {
    let listing = list_all(host, dir).await?;
    let newest = files_from(&listing, RaftIndex(u64::MAX)).pop()?;
    owner_of(&read_blocks(host, &format!("{dir}/{newest}"), 0, 1).await?)
}

/// Returns how far the WAL in `dir` has got.
pub(crate) async fn read_end(host: &Host, dir: &str) -> Option<LogEnd> {
    let listing = list_all(host, dir).await?;
    let newest = files_from(&listing, RaftIndex(u64::MAX)).pop()?;
    scan_file(host, &format!("{dir}/{newest}")).await?.result()
}

/// Finds the last write in data that a run has moved aside.
///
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
    let (sequence, first_index) = parse_name(newest)?;
    let in_older_files = RaftIndex(first_index.saturating_sub(1));
    Some(LastWrite {
        cluster_id: scan.result()?.cluster_id,
        index: scan.last_write().max(in_older_files),
        precedes_log: sequence == 0 && scan.last_write() == RaftIndex(0),
    })
}
