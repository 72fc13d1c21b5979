//! Commits a transaction to etcd's database by appending pages and replacing the two meta pages. Every other byte stays, so a host
//! that has the same file needs only those pages, however large the database is.

use std::collections::BTreeMap;
use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;

use super::bolt::{Bolt, BoltError, BoltNode, Bucket, MAX_DEPTH};
use super::bolt_writer::{BoltWriter, Child, META_PAGES};
use super::holdings::Entries;
use super::snapshot_db::{KEY_BUCKET, POSITION_SIZE, SnapshotDb};

/// The records to write by position, with `None` for those to remove.
pub(super) type RecordChanges = BTreeMap<Vec<u8>, Option<Vec<u8>>>;

type RecordChange<'a> = (&'a [u8], Option<&'a [u8]>);

/// What turns an earlier state of a database file into its present one.
#[derive(Debug, Clone, Default)]
pub(crate) struct DatabasePatch {
    pub page_size: u64,
    /// The new content of the first two pages.
    pub meta_pages: Vec<u8>,
    /// The page at which `appended` replaces the rest of the file.
    pub first_page: u64,
    pub appended: Vec<u8>,
}

impl DatabasePatch {
    pub(super) fn read(file: &File, first_page: u64) -> Result<Self, BoltError> {
        let Bolt { page_size, used_pages, .. } = Bolt::open(file.try_clone()?)?;
        let read = |pages: Range<u64>| {
            let mut bytes = vec![0; ((pages.end - pages.start) * page_size) as usize];
            file.read_exact_at(&mut bytes, pages.start * page_size).map(|()| bytes)
        };
        Ok(Self { page_size, meta_pages: read(0..META_PAGES)?, first_page, appended: read(first_page..used_pages)? })
    }
}

/// The pages that the `key` bucket takes up. Each commit writes all other buckets again, so every other page is free.
#[derive(Clone, Default)]
pub(super) struct KeyPages(Vec<bool>);

impl KeyPages {
    pub fn set(&mut self, ids: Range<u64>, is_used: bool) {
        let ids = ids.start as usize..ids.end as usize;
        if self.0.len() < ids.end {
            self.0.resize(ids.end, false);
        }
        self.0[ids].fill(is_used);
    }

    fn free_before(&self, end: u64) -> Vec<u64> {
        (META_PAGES..end).filter(|id| self.0.get(*id as usize) != Some(&true)).collect()
    }
}

/// Changes the records, and replaces all other buckets with `others`.
pub(super) fn commit(
    file: &File,
    key_pages: &mut KeyPages,
    changes: &RecordChanges,
    others: &BTreeMap<Vec<u8>, Entries>,
) -> Result<(), BoltError> {
    let SnapshotDb { bolt, keys } = SnapshotDb::open(file.try_clone()?)?;
    // A snapshot ends with its checksum, and a member's file with space to grow into.
    file.set_len(bolt.used_pages * bolt.page_size)?;
    let writer = BoltWriter::append(file.try_clone()?, bolt.page_size as usize, bolt.used_pages)?;
    let mut rewrite = TreeRewrite { bolt: &bolt, writer, key_pages };
    let changes: Vec<RecordChange<'_>> =
        changes.iter().map(|(position, record)| (&position[..], record.as_deref())).collect();
    let top = rewrite.page(&keys, &changes, 0)?;

    let mut writer = rewrite.writer;
    writer.add_bucket(KEY_BUCKET, top)?;
    key_pages.set(bolt.used_pages..writer.next_page, true);
    for (name, entries) in others {
        entries.iter().try_for_each(|(key, value)| writer.put(key, value))?;
        writer.end_bucket(name)?;
    }
    writer.commit(&key_pages.free_before(bolt.used_pages), bolt.transaction.saturating_add(1))?;
    Ok(())
}

/// Writes the pages on the paths to the changed records again.
struct TreeRewrite<'a> {
    bolt: &'a Bolt,
    writer: BoltWriter,
    key_pages: &'a mut KeyPages,
}

impl TreeRewrite<'_> {
    /// Returns the pages that take the place of `old`. There is at least one, so no branch has to be merged with another.
    fn page(&mut self, old: &Bucket, changes: &[RecordChange<'_>], depth: usize) -> Result<Vec<Child>, BoltError> {
        if depth > MAX_DEPTH {
            return Err(BoltError::Corrupt);
        }
        self.key_pages.set(self.bolt.ids_of(old.id, &old.page), false);
        match BoltNode::parse(&old.page)? {
            BoltNode::Leaf(records) => self.leaf(&records, changes),
            BoltNode::Branch(children) => self.branch(&children, changes, depth),
        }
    }

    fn leaf(&mut self, old: &[(&[u8], &[u8])], changes: &[RecordChange<'_>]) -> Result<Vec<Child>, BoltError> {
        let mut records = BTreeMap::new();
        records.extend(old.iter().copied());
        for &(position, record) in changes {
            match record {
                Some(record) => records.insert(position, record),
                None => records.remove(position),
            };
        }
        // bbolt has no empty leaves. A record without a key, like that of a bump, shows to no client, and a compaction removes it.
        if records.is_empty()
            && let Some((first, _)) = old.first()
        {
            records.insert(first.get(..POSITION_SIZE).ok_or(BoltError::Corrupt)?, &[]);
        }
        records.iter().try_for_each(|(position, record)| self.writer.put(position, record))?;
        Ok(self.writer.end_leaves()?)
    }

    fn branch(
        &mut self,
        children: &[(&[u8], u64)],
        mut changes: &[RecordChange<'_>],
        depth: usize,
    ) -> Result<Vec<Child>, BoltError> {
        let mut new_children = Vec::new();
        for (number, &(first, id)) in children.iter().enumerate() {
            let own_count = match children.get(number + 1) {
                Some((next, _)) => changes.partition_point(|(position, _)| position < next),
                None => changes.len(),
            };
            let (own, later) = changes.split_at(own_count);
            changes = later;
            if own.is_empty() {
                new_children.push((first.to_vec(), id));
            } else {
                let child = Bucket { id: Some(id), page: self.bolt.page(id)? };
                new_children.extend(self.page(&child, own, depth + 1)?);
            }
        }
        Ok(self.writer.branches_over(&new_children)?)
    }
}
