//! A read-only view of the bbolt database in a snapshot file. It walks top-level buckets, and nothing else.
//!
//! The layout is that of bbolt's `internal/common/{page,meta,bucket}.go`, format version 2, in this machine's byte order.
//! The file is untrusted: every offset is checked, and a walk reads no more pages than the file has.

use std::collections::BTreeSet;
use std::fs::File;
use std::ops::{ControlFlow, Range};
use std::os::unix::fs::FileExt as _;

pub(super) const MAGIC: u32 = 0xED0C_DAED;
pub(super) const FORMAT: u32 = 2;
/// A page starts with its ID (8 bytes), flags (2), number of elements (2) and number of overflow pages (4).
pub(super) const PAGE_HEADER: usize = 16;
pub(super) const ELEMENT: usize = 16;
/// A bucket's value starts with its root page (8 bytes) and sequence (8). With root page 0, its only page follows inline.
const BUCKET_HEADER: usize = 16;
pub(super) const BRANCH_PAGE: u16 = 1;
pub(super) const LEAF_PAGE: u16 = 2;
/// No database that fits a disk has a tree this deep. It limits the recursion on a hostile file.
pub(super) const MAX_DEPTH: usize = 32;

#[derive(Debug, thiserror::Error)]
pub(crate) enum BoltError {
    #[error(transparent)]
    Io(#[from] std::io::Error),
    #[error("it is not a bbolt database of format version {FORMAT} in this machine's byte order")]
    UnknownFormat,
    #[error("its bbolt pages are corrupt")]
    Corrupt,
    #[error("its bbolt page {0} is missing or corrupt")]
    NoPage(u64),
    #[error("some of its bbolt pages have not been read")]
    Unfetched(Vec<Range<u64>>),
    #[error("its bbolt database has no etcd key space")]
    NotEtcd,
}

pub(super) struct Bolt {
    file: File,
    pub page_size: u64,
    pages: u64,
    root: u64,
    pub used_pages: u64,
    pub transaction: u64,
    is_intact: bool,
    /// Set if the file has only these pages.
    pub fetched: Option<BTreeSet<u64>>,
}

#[derive(Clone, Copy)]
struct Meta {
    page_size: u64,
    root: u64,
    used_pages: u64,
    transaction: u64,
    is_intact: bool,
}

/// The FNV-1a hash that ends a meta page.
pub(super) fn meta_checksum(meta: &[u8]) -> u64 {
    meta.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3))
}

impl Meta {
    fn read(file: &File, at: u64) -> Result<Self, BoltError> {
        let mut page = [0; PAGE_HEADER + 64];
        file.read_exact_at(&mut page, at)?;
        let word = |index: usize| field(&page, PAGE_HEADER + 4 * index).map(u32::from_ne_bytes);
        let long = |index: usize| field(&page, PAGE_HEADER + 8 * index).map(u64::from_ne_bytes);
        let page_size = u64::from(word(2)?);
        if word(0)? != MAGIC || word(1)? != FORMAT || page_size < 512 {
            return Err(BoltError::UnknownFormat);
        }
        let is_intact = meta_checksum(&page[PAGE_HEADER..PAGE_HEADER + 56]) == long(7)?;
        Ok(Self { page_size, root: long(2)?, used_pages: long(5)?, transaction: long(6)?, is_intact })
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Direction {
    Forward,
    Backward,
}

/// The root page of a bucket.
pub(super) struct Bucket {
    /// `None` if the page is inline.
    pub id: Option<u64>,
    pub page: Vec<u8>,
}

/// The content of a page.
pub(super) enum BoltNode<'a> {
    /// Each child's first key and page.
    Branch(Vec<(&'a [u8], u64)>),
    Leaf(Vec<(&'a [u8], &'a [u8])>),
}

impl<'a> BoltNode<'a> {
    pub(super) fn parse(page: &'a [u8]) -> Result<Self, BoltError> {
        let count = usize::from(u16::from_ne_bytes(field(page, 10)?));
        let elements = (0..count).map(|number| PAGE_HEADER + number * ELEMENT);
        match u16::from_ne_bytes(field(page, 8)?) {
            BRANCH_PAGE if count > 0 => {
                elements.map(|at| branch_element(page, at)).collect::<Result<_, _>>().map(Self::Branch)
            }
            LEAF_PAGE => elements.map(|at| leaf_element(page, at)).collect::<Result<_, _>>().map(Self::Leaf),
            _ => Err(BoltError::Corrupt),
        }
    }
}

/// What [`Bolt::walk`] does with the pages of a bucket.
pub(super) trait PageVisitor {
    /// Whether to read the page that has the keys from `first` on, up to `next` or the end of the bucket.
    fn follows(&self, _first: &[u8], _next: Option<&[u8]>) -> bool {
        true
    }

    /// `ids` includes the overflow pages, and is empty for an inline bucket.
    fn visit(&mut self, ids: Range<u64>, node: &BoltNode<'_>) -> Result<(), BoltError>;
}

/// The state of one [`Bolt::walk`].
struct Walk<'a> {
    bolt: &'a Bolt,
    visitor: &'a mut dyn PageVisitor,
    unfetched: Vec<Range<u64>>,
    pages_read: u64,
}

impl Walk<'_> {
    fn descend(&mut self, id: Option<u64>, page: &[u8], end: Option<&[u8]>, depth: usize) -> Result<(), BoltError> {
        let ids = self.bolt.ids_of(id, page);
        self.pages_read += ids.end - ids.start;
        if depth > MAX_DEPTH || self.pages_read > self.bolt.pages {
            return Err(BoltError::Corrupt);
        }
        let node = BoltNode::parse(page)?;
        self.visitor.visit(ids, &node)?;
        let BoltNode::Branch(children) = node else { return Ok(()) };
        for (number, &(first, child)) in children.iter().enumerate() {
            let next = children.get(number + 1).map(|(key, _)| *key).or(end);
            if !self.visitor.follows(first, next) {
                continue;
            }
            match self.bolt.page(child) {
                Err(BoltError::Unfetched(ranges)) => self.unfetched.extend(ranges),
                page => self.descend(Some(child), &page?, next, depth + 1)?,
            }
        }
        Ok(())
    }
}

impl Bolt {
    /// Opens the newer of the two transactions that the meta pages describe.
    pub(super) fn open(file: File) -> Result<Self, BoltError> {
        let first = Meta::read(&file, 0)?;
        let rank = |meta: &Meta| (meta.is_intact, meta.transaction);
        let second = Meta::read(&file, first.page_size).ok().filter(|second| rank(second) > rank(&first));
        let Meta { root, used_pages, transaction, is_intact, .. } = second.unwrap_or(first);
        let page_size = first.page_size;
        let pages = file.metadata()?.len() / page_size;
        Ok(Self { file, page_size, pages, root, used_pages, transaction, is_intact, fetched: None })
    }

    /// Visits the pages of a bucket in the order of their keys. In a partial file, it goes on past the pages that are missing, and
    /// then fails with all of them.
    pub(super) fn walk(&self, bucket: &Bucket, visitor: &mut dyn PageVisitor) -> Result<(), BoltError> {
        let mut walk = Walk { bolt: self, visitor, unfetched: Vec::new(), pages_read: 0 };
        walk.descend(bucket.id, &bucket.page, None, 0)?;
        if walk.unfetched.is_empty() { Ok(()) } else { Err(BoltError::Unfetched(walk.unfetched)) }
    }

    /// Returns the IDs that a page takes up.
    pub(super) fn ids_of(&self, id: Option<u64>, page: &[u8]) -> Range<u64> {
        id.map_or(0..0, |id| id..id + page.len() as u64 / self.page_size)
    }

    /// Returns the bucket whose values are the top-level buckets.
    pub(super) fn root_bucket(&self) -> Result<Bucket, BoltError> {
        Ok(Bucket { id: Some(self.root), page: self.page(self.root)? })
    }

    /// Returns the top-level buckets in ascending order of their names. Fails if the file is truncated.
    pub(super) fn buckets(&self) -> Result<Vec<(Vec<u8>, Bucket)>, BoltError> {
        if self.pages < self.used_pages || !self.is_intact {
            return Err(BoltError::Corrupt);
        }
        let mut buckets = Vec::new();
        self.for_each(&self.root_bucket()?, |name, value| {
            buckets.push((name.to_vec(), self.root_of(value)?));
            Ok(())
        })?;
        Ok(buckets)
    }

    /// Reads every page of every top-level bucket.
    pub(super) fn check(&self) -> Result<(), BoltError> {
        self.buckets()?.iter().try_for_each(|(_, bucket)| self.for_each(bucket, |_, _| Ok(())))
    }

    pub(super) fn bucket(&self, name: &str) -> Result<Option<Bucket>, BoltError> {
        self.get(&self.root_bucket()?, name)?.map(|value| self.root_of(&value)).transpose()
    }

    pub(super) fn root_of(&self, value: &[u8]) -> Result<Bucket, BoltError> {
        Ok(match u64::from_ne_bytes(field(value, 0)?) {
            0 => Bucket { id: None, page: value.get(BUCKET_HEADER..).ok_or(BoltError::Corrupt)?.to_vec() },
            root => Bucket { id: Some(root), page: self.page(root)? },
        })
    }

    /// Looks a key up by scanning, which suits small buckets only.
    pub(super) fn get(&self, bucket: &Bucket, key: &str) -> Result<Option<Vec<u8>>, BoltError> {
        self.scan_backwards(bucket, |found, value| match found == key.as_bytes() {
            true => ControlFlow::Break(value.to_vec()),
            false => ControlFlow::Continue(()),
        })
    }

    /// Visits keys and values from the last to the first, until `visit` breaks.
    pub(super) fn scan_backwards<T>(
        &self,
        bucket: &Bucket,
        visit: impl FnMut(&[u8], &[u8]) -> ControlFlow<T>,
    ) -> Result<Option<T>, BoltError> {
        self.scan(bucket, Direction::Backward, visit)
    }

    /// Visits keys and values from the first to the last. Keys that are out of order are corruption.
    pub(super) fn for_each(
        &self,
        bucket: &Bucket,
        mut visit: impl FnMut(&[u8], &[u8]) -> Result<(), BoltError>,
    ) -> Result<(), BoltError> {
        let mut previous = Vec::new();
        let in_order = |key: &[u8], value: &[u8]| {
            let visited = if key > previous.as_slice() { visit(key, value) } else { Err(BoltError::Corrupt) };
            key.clone_into(&mut previous);
            visited.map_or_else(ControlFlow::Break, ControlFlow::Continue)
        };
        self.scan(bucket, Direction::Forward, in_order)?.map_or(Ok(()), Err)
    }

    /// Visits keys and values until `visit` breaks.
    pub(super) fn scan<T>(
        &self,
        bucket: &Bucket,
        direction: Direction,
        mut visit: impl FnMut(&[u8], &[u8]) -> ControlFlow<T>,
    ) -> Result<Option<T>, BoltError> {
        let mut page = bucket.page.clone();
        let mut pending = Vec::new();
        let mut pages_read = 0;
        loop {
            let count = usize::from(u16::from_ne_bytes(field(&page, 10)?));
            let elements = (0..count).map(|turn| match direction {
                Direction::Forward => PAGE_HEADER + turn * ELEMENT,
                Direction::Backward => PAGE_HEADER + (count - 1 - turn) * ELEMENT,
            });
            match u16::from_ne_bytes(field(&page, 8)?) {
                BRANCH_PAGE => {
                    for element in elements.rev() {
                        pending.push(u64::from_ne_bytes(field(&page, element + 8)?));
                    }
                }
                LEAF_PAGE => {
                    for element in elements {
                        let (key, value) = leaf_element(&page, element)?;
                        if let ControlFlow::Break(found) = visit(key, value) {
                            return Ok(Some(found));
                        }
                    }
                }
                _ => return Err(BoltError::Corrupt),
            }
            let Some(id) = pending.pop() else { return Ok(None) };
            page = self.page(id)?;
            pages_read += page.len() as u64 / self.page_size;
            if pages_read > self.pages {
                return Err(BoltError::Corrupt);
            }
        }
    }

    /// Reads a page with its overflow pages.
    pub(super) fn page(&self, id: u64) -> Result<Vec<u8>, BoltError> {
        if id >= self.pages {
            return Err(BoltError::Corrupt);
        }
        self.require_fetched(id..id + 1)?;
        let mut header = [0; PAGE_HEADER];
        self.file.read_exact_at(&mut header, id * self.page_size)?;
        if header == [0; PAGE_HEADER] {
            return Err(BoltError::NoPage(id));
        }
        let page_count = u64::from(u32::from_ne_bytes(field(&header, 12)?)) + 1;
        if id + page_count > self.pages {
            return Err(BoltError::Corrupt);
        }
        self.require_fetched(id..id + page_count)?;
        let mut page = vec![0; usize::try_from(page_count * self.page_size).map_err(|_| BoltError::Corrupt)?];
        self.file.read_exact_at(&mut page, id * self.page_size)?;
        Ok(page)
    }

    fn require_fetched(&self, ids: Range<u64>) -> Result<(), BoltError> {
        match &self.fetched {
            Some(fetched) if !ids.clone().all(|id| fetched.contains(&id)) => Err(BoltError::Unfetched(vec![ids])),
            _ => Ok(()),
        }
    }
}

/// A branch element holds the offset of its key from the element and the key's size (4 bytes each), and the child's ID.
fn branch_element(page: &[u8], element: usize) -> Result<(&[u8], u64), BoltError> {
    let word = |index: usize| field(page, element + 4 * index).map(|bytes| u32::from_ne_bytes(bytes) as usize);
    let data = page.get(element.saturating_add(word(0)?)..).ok_or(BoltError::Corrupt)?;
    Ok((data.get(..word(1)?).ok_or(BoltError::Corrupt)?, u64::from_ne_bytes(field(page, element + 8)?)))
}

/// A leaf element holds flags, the offset of its key from the element, and the sizes of key and value (4 bytes each).
fn leaf_element(page: &[u8], element: usize) -> Result<(&[u8], &[u8]), BoltError> {
    let word = |index: usize| field(page, element + 4 * index).map(|bytes| u32::from_ne_bytes(bytes) as usize);
    let data = page.get(element.saturating_add(word(1)?)..).ok_or(BoltError::Corrupt)?;
    let (key, rest) = data.split_at_checked(word(2)?).ok_or(BoltError::Corrupt)?;
    Ok((key, rest.get(..word(3)?).ok_or(BoltError::Corrupt)?))
}

pub(super) fn field<const N: usize>(bytes: &[u8], at: usize) -> Result<[u8; N], BoltError> {
    bytes.get(at..).and_then(<[u8]>::first_chunk).copied().ok_or(BoltError::Corrupt)
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use proptest::prelude::*;

    use super::*;

    const PAGE: usize = 512;

    fn page(flags: u16, elements: &[[u32; 4]], data: &[u8]) -> Vec<u8> {
        let count = u16::try_from(elements.len()).unwrap();
        let mut page = [&[0; 8][..], &flags.to_ne_bytes(), &count.to_ne_bytes(), &[0; 4]].concat();
        page.extend(elements.iter().flatten().flat_map(|word| word.to_ne_bytes()));
        page.extend(data);
        page.resize(PAGE, 0);
        page
    }

    /// Bucket `key` is a branch (page 2) over `children`. Pages 3 and 4 are leaves.
    fn database(children: [u32; 2]) -> Vec<u8> {
        [
            page(4, &[[MAGIC, FORMAT, PAGE as u32, 0], [1, 0, 0, 0]], b""),
            page(LEAF_PAGE, &[[1, 16, 3, 16]], b"key\x02"),
            page(BRANCH_PAGE, &children.map(|child| [0, 0, child, 0]), b""),
            page(LEAF_PAGE, &[[0, 32, 1, 1], [0, 18, 1, 1]], b"a1b2"),
            page(LEAF_PAGE, &[[0, 16, 1, 1]], b"c3"),
        ]
        .concat()
    }

    fn entries(bytes: &[u8]) -> Result<Vec<u8>, BoltError> {
        let mut file = tempfile::tempfile().unwrap();
        file.write_all(bytes).unwrap();
        let bolt = Bolt::open(file)?;
        let mut entries = Vec::new();
        bolt.scan_backwards(&bolt.bucket("key")?.ok_or(BoltError::NotEtcd)?, |key, value| {
            entries.extend([key, value].concat());
            ControlFlow::<()>::Continue(())
        })?;
        Ok(entries)
    }

    #[test]
    fn a_bucket_is_scanned_from_its_last_key() {
        assert_eq!(entries(&database([3, 4])).unwrap(), b"c3b2a1");
    }

    #[test]
    fn cycles_and_pages_outside_the_file_are_corruption() {
        assert!(matches!(entries(&database([3, 2])), Err(BoltError::Corrupt)));
        assert!(matches!(entries(&database([3, 5])), Err(BoltError::Corrupt)));
    }

    proptest! {
        #[test]
        fn damage_never_panics(damage in prop::collection::vec((0usize..5, 0usize..52, any::<u8>()), 1..6)) {
            let mut bytes = database([3, 4]);
            for (page, offset, byte) in damage {
                bytes[page * PAGE + offset] = byte;
            }
            drop(entries(&bytes));
        }
    }
}
