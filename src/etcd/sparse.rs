//! Reads a small bucket of a running member's database, without transferring the rest.
//!
//! bbolt never overwrites a page that an open transaction can reach. A snapshot that has begun is such a transaction, and its
//! first pages name its root. So while its stream stays open, the other pages can be read from the member's file in any order.
//! etcd ends the transaction once it has handed over the last byte, so a database that may fit the buffers is read whole.

use std::fs::File;
use std::os::unix::fs::FileExt;

use super::bolt::{PAGE_HEADER, field};
use super::{BoltError, Client, EtcdError, SnapshotDb};

/// This much of a snapshot has its two meta pages, whatever their size.
const HEAD_SIZE: u64 = 128 * 1024;

/// The stream's window and the buffers of gRPC and the sockets hold less than this.
const MAX_BUFFERED: u64 = 8 * 1024 * 1024;

/// The number of pages that are read at once. They include the overflow pages of the first.
const PAGES_PER_READ: u64 = 16;

/// A small bucket takes three reads: the list of buckets, the root of the keys, and its own root.
const MAX_READS: usize = 16;

/// A part of the member's database file.
#[derive(Clone, Copy)]
pub(crate) struct PageRange {
    pub page_size: u64,
    pub first: u64,
    pub count: u64,
}

impl Client {
    /// Calls `read` on a file that has only the pages that it needs. `fetch` reads those on the member's host.
    pub(crate) async fn read_sparse_snapshot<T>(
        &self,
        fetch: impl AsyncFn(PageRange) -> Option<Vec<u8>>,
        read: impl Fn(&SnapshotDb) -> Result<T, BoltError>,
    ) -> Result<T, EtcdError> {
        let length = |size| if size <= MAX_BUFFERED { size } else { HEAD_SIZE };
        let (_open_transaction, head, size) = self.snapshot_head(length).await?;
        let found = match head.len() as u64 == size {
            true => read_whole(&head, read),
            false => read_on_demand(&head, size, fetch, read).await,
        };
        found.map_err(|error| self.snapshot_error(format!("its database file cannot be read: {error}")))
    }
}

fn read_whole<T>(database: &[u8], read: impl Fn(&SnapshotDb) -> Result<T, BoltError>) -> Result<T, BoltError> {
    let file = tempfile::tempfile()?;
    file.write_all_at(database, 0)?;
    read(&SnapshotDb::open(file)?)
}

async fn read_on_demand<T>(
    head: &[u8],
    size: u64,
    fetch: impl AsyncFn(PageRange) -> Option<Vec<u8>>,
    read: impl Fn(&SnapshotDb) -> Result<T, BoltError>,
) -> Result<T, BoltError> {
    let page_size = u64::from(u32::from_ne_bytes(field(head, PAGE_HEADER + 8)?));
    let file = tempfile::tempfile()?;
    file.set_len(size)?;
    write_pages(&file, head, PageRange { page_size, first: 0, count: 2 })?;
    for _ in 0..MAX_READS {
        let first = match SnapshotDb::open(file.try_clone()?).and_then(|db| read(&db)) {
            Err(BoltError::NoPage(id)) => id,
            found => return found,
        };
        let wanted = PageRange { page_size, first, count: PAGES_PER_READ };
        let pages = fetch(wanted).await.ok_or(BoltError::NoPage(first))?;
        // The pages after its overflow may belong to a later transaction.
        let count = u64::from(u32::from_ne_bytes(field(&pages, 12)?)) + 1;
        write_pages(&file, &pages, PageRange { count, ..wanted })?;
    }
    Err(BoltError::Corrupt)
}

fn write_pages(file: &File, bytes: &[u8], range: PageRange) -> Result<(), BoltError> {
    let pages = bytes.get(..(range.count * range.page_size) as usize).ok_or(BoltError::Corrupt)?;
    Ok(file.write_all_at(pages, range.first * range.page_size)?)
}
