//! Reads a running member's write-ahead log to find v2 entries, which etcd 3.6 and 3.7 fail to replay.
//!
//! The files are read in growing chunks, because most of the newest one is preallocated and not worth transferring.

mod end;
pub(crate) mod format;

use std::collections::BTreeMap;

pub(crate) use self::end::{log_end, log_ends, read_aside, read_end, read_owner, read_tail};
use self::format::{Scan, ScanProgress};
use crate::erased::{CollectMap as _, Order as _, join_all};
use crate::facts::inventory::{MemberView, Observed, Unobserved, V2Entries};
use crate::host::{Command, Host};
use crate::units::{Bytes, MemberName, RaftIndex};

/// A plan must be quick, so it reads less than a run does. Its estimate then assumes that the log needs clearing.
const MAX_READ_FOR_PLAN: Bytes = Bytes::mebi(64);

/// The unit in which `dd` reads and skips.
const BLOCK_SIZE: u64 = 64 * 1024;
/// Blocks of a WAL file in one read.
const MAX_BLOCKS_PER_READ: u64 = 64;
/// Each read is this many times as large as the one before.
const GROWTH: u64 = 8;

/// A longer record is corrupt: this is far above etcd's request size limit.
const MAX_RECORD_SIZE: usize = 64 * 1024 * 1024;

/// The part of a member's log that its next start replays.
pub(crate) struct WalTail<'a> {
    pub data_dir: &'a str,
    pub wal_dir: Option<&'a str>,
    pub snapshot: Option<RaftIndex>,
    /// The member's applied index, observed before the log is read.
    pub applied: RaftIndex,
}

/// Returns the v2 entries of every member that responds.
pub(crate) async fn look_up(
    members: &[MemberView],
    hosts: &BTreeMap<MemberName, Result<Host, Unobserved>>,
) -> BTreeMap<MemberName, V2Entries> {
    let each = members.iter().map(async |view| {
        let host = hosts.get(&view.name)?.as_ref().ok()?;
        let data = &view.host.known()?.member.as_ref()?.data_dir;
        let tail = WalTail {
            data_dir: &data.path,
            wal_dir: data.wal_dir.as_deref(),
            snapshot: data.newest_snap.as_ref().map(|snap| snap.index),
            applied: view.etcd.known()?.raft_applied_index?,
        };
        Some((view.name.clone(), v2_entries(host, &tail, MAX_READ_FOR_PLAN).await?))
    });
    join_all(each).await.into_iter().flatten().collect_map()
}

pub(crate) fn record(members: &mut [MemberView], found: &BTreeMap<MemberName, V2Entries>) {
    for view in members {
        if let Observed::Known(host) = &mut view.host
            && let Some(facts) = &mut host.member
        {
            facts.data_dir.wal_v2_entries = found.get(&view.name).copied();
        }
    }
}

/// Returns the v2 entries in the tail, or `None` if the tail is unreadable, incomplete or larger than `limit`.
pub(crate) async fn v2_entries(host: &Host, tail: &WalTail<'_>, limit: Bytes) -> Option<V2Entries> {
    let (dir, listing) = list(host, tail.data_dir, tail.wal_dir).await?;
    let mut scan = Scan::after(tail.snapshot);
    let mut remaining = limit.0;
    for name in files_from(&listing, tail.snapshot.unwrap_or_default()) {
        scan.start_file();
        let mut skip = 0;
        let mut count = 1;
        while !scan.is_decided() {
            let chunk = read_blocks(host, &format!("{dir}/{name}"), skip, count).await?;
            let size = chunk.len() as u64;
            if scan.feed(&chunk) == ScanProgress::FileDone || size < count * BLOCK_SIZE {
                remaining = remaining.saturating_sub(size);
                break;
            }
            if scan.pending() > MAX_RECORD_SIZE {
                return None;
            }
            remaining = remaining.checked_sub(size)?;
            skip += count;
            count = (count * GROWTH).min(MAX_BLOCKS_PER_READ);
        }
    }
    scan.result(tail.applied)
}

/// Returns a member's WAL directory, and the names in it.
pub(super) async fn list(host: &Host, data_dir: &str, wal_dir: Option<&str>) -> Option<(String, String)> {
    let dir = wal_dir.map_or_else(|| format!("{data_dir}/member/wal"), str::to_owned);
    let listing = output_of(host, "ls", &["--", &format!("{dir}/")]).await?;
    Some((dir, String::from_utf8_lossy(&listing).into_owned()))
}

async fn read_blocks(host: &Host, path: &str, skip: u64, count: u64) -> Option<Vec<u8>> {
    let operands = [format!("if={path}"), format!("bs={BLOCK_SIZE}"), format!("skip={skip}"), format!("count={count}")];
    output_of(host, "dd", &operands.each_ref().map(String::as_str)).await
}

async fn output_of(host: &Host, program: &str, args: &[&str]) -> Option<Vec<u8>> {
    match host.run(&Command::new(program, args)).await {
        Ok(output) if output.success() => return Some(output.stdout),
        Ok(output) => tracing::debug!(stderr = %String::from_utf8_lossy(&output.stderr), "cannot read the WAL"),
        Err(error) => tracing::debug!(%error, "cannot read the WAL"),
    }
    None
}

/// A file is named `SEQUENCE-FIRST_INDEX.wal`, in hexadecimal.
fn parse_name(name: &str) -> Option<(u64, u64)> {
    let (sequence, first) = name.strip_suffix(".wal")?.split_once('-')?;
    Some((u64::from_str_radix(sequence, 16).ok()?, u64::from_str_radix(first, 16).ok()?))
}

/// Returns the files that hold `index` and all later entries, in order.
pub(super) fn files_from(listing: &str, index: RaftIndex) -> Vec<&str> {
    let mut files: Vec<(u64, u64, &str)> =
        listing.lines().filter_map(|name| parse_name(name).map(|(sequence, first)| (sequence, first, name))).collect();
    files.order();
    let start = files.iter().rposition(|(_, first, _)| *first <= index.0).unwrap_or_default();
    files[start..].iter().map(|(.., name)| *name).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_from_the_file_that_holds_the_snapshot() {
        let listing = "0.tmp\n2-30.wal\n0-0.wal\n1-10.wal\n1-10.wal.broken\n";
        assert_eq!(files_from(listing, RaftIndex(0)), ["0-0.wal", "1-10.wal", "2-30.wal"]);
        assert_eq!(files_from(listing, RaftIndex(0x2f)), ["1-10.wal", "2-30.wal"]);
        assert_eq!(files_from(listing, RaftIndex(0x30)), ["2-30.wal"]);
        assert!(files_from("", RaftIndex(0)).is_empty());
    }
}
