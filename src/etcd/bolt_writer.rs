//! Writes bbolt pages from sorted keys, one after another: a new database, or a new transaction at the end of one.
//! See [`super::bolt`] for the layout.

use std::fs::File;
use std::io::{self, BufWriter, Seek as _, SeekFrom, Write as _};

use super::bolt::{BRANCH_PAGE, ELEMENT, FORMAT, LEAF_PAGE, MAGIC, PAGE_HEADER, meta_checksum};
use crate::erased::Order as _;

const NEW_PAGE_SIZE: usize = 4096;
const META_PAGE: u16 = 4;
const FREELIST_PAGE: u16 = 16;
/// The meta pages come first.
pub(super) const META_PAGES: u64 = 2;
/// The flag of a leaf element whose value is a bucket.
const BUCKET_ELEMENT: u32 = 1;
/// A leaf takes another page rather than be less full than this. The file must not be larger than the one that etcd wrote,
/// or data that was within the quota would not fit it.
const MIN_FILL_PERCENT: usize = 98;

/// A page's first key, and its ID.
pub(super) type Child = (Vec<u8>, u64);

pub(super) struct BoltWriter {
    out: BufWriter<File>,
    page_size: usize,
    pub next_page: u64,
    /// The keys and values of the leaf that is being filled, and the sizes of each pair.
    data: Vec<u8>,
    sizes: Vec<(usize, usize)>,
    element_flags: u32,
    /// The finished leaves of the current bucket.
    leaves: Vec<Child>,
    buckets: Vec<Child>,
}

fn word(number: usize) -> io::Result<[u8; 4]> {
    u32::try_from(number).map(u32::to_ne_bytes).map_err(io::Error::other)
}

impl BoltWriter {
    pub(super) fn new(file: File) -> io::Result<Self> {
        Self::append(file, NEW_PAGE_SIZE, META_PAGES)
    }

    /// Writes pages from `first_page` on.
    pub(super) fn append(file: File, page_size: usize, first_page: u64) -> io::Result<Self> {
        let mut out = BufWriter::with_capacity(1024 * 1024, file);
        out.seek(SeekFrom::Start(first_page * page_size as u64))?;
        let (data, sizes, leaves, buckets) = Default::default();
        Ok(Self { out, page_size, next_page: first_page, data, sizes, element_flags: 0, leaves, buckets })
    }

    /// Adds a key to the current bucket. Keys must ascend.
    pub(super) fn put(&mut self, key: &[u8], value: &[u8]) -> io::Result<()> {
        let size = PAGE_HEADER + ELEMENT * self.sizes.len() + self.data.len();
        let allocated = size.next_multiple_of(self.page_size);
        if size + ELEMENT + key.len() + value.len() > allocated && size * 100 >= allocated * MIN_FILL_PERCENT {
            self.end_leaf()?;
        }
        self.data.extend_from_slice(key);
        self.data.extend_from_slice(value);
        self.sizes.push((key.len(), value.len()));
        Ok(())
    }

    /// Makes a bucket of the keys since the last one. Names must ascend.
    pub(super) fn end_bucket(&mut self, name: &[u8]) -> io::Result<()> {
        let leaves = self.end_leaves()?;
        self.add_bucket(name, leaves)
    }

    /// Makes a bucket of pages that have the same depth.
    pub(super) fn add_bucket(&mut self, name: &[u8], pages: Vec<Child>) -> io::Result<()> {
        let root = self.root_over(pages)?;
        self.buckets.push((name.to_vec(), root));
        Ok(())
    }

    pub(super) fn finish(self) -> io::Result<File> {
        self.commit(&[], 0)
    }

    /// Writes the list of buckets and that of the `free` pages, and then both meta pages, so that no earlier transaction is left.
    pub(super) fn commit(mut self, free: &[u64], first_transaction: u64) -> io::Result<File> {
        self.element_flags = BUCKET_ELEMENT;
        let mut buckets = std::mem::take(&mut self.buckets);
        buckets.order();
        for (name, root) in buckets {
            self.put(&name, &[root.to_ne_bytes(), [0; 8]].concat())?;
        }
        let leaves = self.end_leaves()?;
        let root = self.root_over(leaves)?;
        let freelist = self.freelist(free)?;
        let pages = self.next_page;
        self.out.rewind()?;
        self.next_page = 0;
        // bbolt writes each transaction to the meta page of its parity.
        let even = first_transaction.next_multiple_of(2);
        for transaction in [even, even + 1] {
            let mut meta = [MAGIC.to_ne_bytes(), FORMAT.to_ne_bytes(), word(self.page_size)?, [0; 4]].concat();
            meta.extend([root, 0, freelist, pages, transaction].into_iter().flat_map(u64::to_ne_bytes));
            self.page(META_PAGE, 0, &[&meta, &meta_checksum(&meta).to_ne_bytes()])?;
        }
        self.out.into_inner().map_err(io::IntoInnerError::into_error)
    }

    /// A count that does not fit the header precedes the IDs.
    fn freelist(&mut self, free: &[u64]) -> io::Result<u64> {
        let count = free.len().min(usize::from(u16::MAX));
        let long_count = (count == usize::from(u16::MAX)).then_some(free.len() as u64);
        let ids: Vec<u8> = long_count.iter().chain(free).flat_map(|id| id.to_ne_bytes()).collect();
        self.page(FREELIST_PAGE, count, &[&ids])
    }

    fn end_leaf(&mut self) -> io::Result<()> {
        let mut data = std::mem::take(&mut self.data);
        let mut elements = Vec::new();
        // Each offset counts from its own element.
        let mut offset = ELEMENT * self.sizes.len();
        let first = data[..self.sizes.first().map_or(0, |(key, _)| *key)].to_vec();
        for (key, value) in self.sizes.drain(..) {
            elements.extend([self.element_flags.to_ne_bytes(), word(offset)?, word(key)?, word(value)?].as_flattened());
            offset = offset + key + value - ELEMENT;
        }
        let id = self.page(LEAF_PAGE, elements.len() / ELEMENT, &[&elements, &data])?;
        self.leaves.push((first, id));
        data.clear();
        self.data = data;
        Ok(())
    }

    /// Returns the leaves with the keys since the last call. There is at least one.
    pub(super) fn end_leaves(&mut self) -> io::Result<Vec<Child>> {
        self.end_leaf()?;
        Ok(std::mem::take(&mut self.leaves))
    }

    fn root_over(&mut self, mut level: Vec<Child>) -> io::Result<u64> {
        while level.len() > 1 {
            level = self.branches_over(&level)?;
        }
        Ok(level[0].1)
    }

    /// Writes one level of branches.
    pub(super) fn branches_over(&mut self, level: &[Child]) -> io::Result<Vec<Child>> {
        let longest = level.iter().map(|(key, _)| key.len()).max().unwrap_or_default();
        // bbolt requires two children in each branch, so they are spread evenly over branches of at least three.
        let branches = level.len().div_ceil(((self.page_size - PAGE_HEADER) / (ELEMENT + longest)).max(3));
        let start = |branch: usize| branch * level.len() / branches;
        (0..branches).map(|it| self.branch(&level[start(it)..start(it + 1)])).collect()
    }

    fn branch(&mut self, children: &[Child]) -> io::Result<Child> {
        let mut elements = Vec::new();
        let mut keys = Vec::new();
        for (index, (key, id)) in children.iter().enumerate() {
            let offset = ELEMENT * (children.len() - index) + keys.len();
            elements.extend([&word(offset)?[..], &word(key.len())?, &id.to_ne_bytes()].concat());
            keys.extend(key);
        }
        Ok((children[0].0.clone(), self.page(BRANCH_PAGE, children.len(), &[&elements, &keys])?))
    }

    /// Writes a page with the overflow pages that it needs, and returns its ID.
    fn page(&mut self, flags: u16, count: usize, content: &[&[u8]]) -> io::Result<u64> {
        let id = self.next_page;
        let size = PAGE_HEADER + content.iter().map(|part| part.len()).sum::<usize>();
        let pages = size.div_ceil(self.page_size);
        let count = u16::try_from(count).map_err(io::Error::other)?;
        let header = [&id.to_ne_bytes()[..], &flags.to_ne_bytes(), &count.to_ne_bytes(), &word(pages - 1)?];
        for part in header.iter().chain(content) {
            self.out.write_all(part)?;
        }
        self.out.write_all(&vec![0; pages * self.page_size - size])?;
        self.next_page += pages as u64;
        Ok(id)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::collection::{btree_map, vec};
    use proptest::prelude::*;

    use super::super::bolt::Bolt;
    use super::*;

    #[test]
    fn values_of_any_size_waste_little_space() {
        for size in [100usize, 600, 2100, 3400, 4500, 10_000, 50_000] {
            let mut writer = BoltWriter::new(tempfile::tempfile().unwrap()).unwrap();
            let count = 4_000_000 / size;
            (0..count).for_each(|key| writer.put(&key.to_be_bytes(), &vec![0; size]).unwrap());
            writer.end_bucket(b"key").unwrap();
            let written = writer.finish().unwrap().metadata().unwrap().len() as usize;
            assert!(written * 100 < count * (ELEMENT + 8 + size) * 104, "{written} bytes for values of {size}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(32))]
        #[test]
        fn what_is_written_is_read_back(
            buckets in btree_map(vec(any::<u8>(), 1..9), btree_map((any::<u8>(), 1usize..2000), 0usize..9000, 0..60), 0..4),
        ) {
            let expand = |((byte, key), value): (&(u8, usize), &usize)| (vec![*byte; *key], vec![*byte; *value]);
            let buckets: BTreeMap<_, BTreeMap<_, _>> =
                buckets.into_iter().map(|(name, keys)| (name, keys.iter().map(expand).collect())).collect();
            let mut writer = BoltWriter::new(tempfile::tempfile().unwrap()).unwrap();
            for (name, keys) in &buckets {
                keys.iter().for_each(|(key, value)| writer.put(key, value).unwrap());
                writer.end_bucket(name).unwrap();
            }
            let bolt = Bolt::open(writer.finish().unwrap()).unwrap();
            let mut read = BTreeMap::new();
            for (name, bucket) in bolt.buckets().unwrap() {
                let keys: &mut BTreeMap<_, _> = read.entry(name).or_default();
                bolt.for_each(&bucket, |key, value| { keys.insert(key.to_vec(), value.to_vec()); Ok(()) }).unwrap();
            }
            prop_assert!(read == buckets);
        }
    }
}
