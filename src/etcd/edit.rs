//! Gives a database other holdings, a higher revision, other members and a later place in the raft log.
//!
//! The bump is that of `etcdutl snapshot restore --bump-revision --mark-compacted`: an empty record at the new revision, and a
//! compaction there that etcd carries out when it starts.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::fs::File;
use std::hash::{BuildHasher as _, RandomState};
use std::ops::Range;

use prost::Message as _;

use super::bolt::{BoltError, BoltNode, PageVisitor, field};
use super::bolt_patch::{self, DatabasePatch, KeyPages, RecordChanges};
use super::history::Head;
use super::holdings::Holdings;
use super::snapshot_db::{META_BUCKET, SCHEDULED_COMPACTION, SnapshotDb, position};
use super::stored_cluster::StoredCluster;
use crate::units::{RaftPosition, Revision};

/// What a database is to have.
pub(crate) struct DatabaseEdit<'a> {
    pub holdings: &'a Holdings,
    /// The revision to go on from. All earlier ones count as compacted.
    pub bumped_to: Option<Revision>,
    pub cluster: &'a StoredCluster,
    pub position: RaftPosition,
}

/// Edits a private copy of a database, as often as needed. Opening reads all of it, and an edit only what it changes.
pub(crate) struct DatabaseEditor {
    file: File,
    original: OriginalRecords,
    key_pages: KeyPages,
    holdings: Holdings,
    /// The position of each record that an edit has added, by key.
    added: BTreeMap<Vec<u8>, Vec<u8>>,
    /// No record has a higher index in its transaction, so the next one gives a free position at any revision.
    highest_index: u64,
    revision: Revision,
}

/// The database before any edit. Edits only append pages, so it stays readable.
struct OriginalRecords {
    db: SnapshotDb,
    holdings: Holdings,
    hasher: RandomState,
    /// For each record, a hash of its key and the ID of its leaf. There may be millions.
    leaves: Vec<(u32, u32)>,
}

impl OriginalRecords {
    /// Returns the positions of all records of these keys, including their history.
    fn positions_of(&self, keys: &BTreeSet<&[u8]>) -> Result<Vec<Vec<u8>>, BoltError> {
        let hashes: HashSet<u32> = keys.iter().map(|key| self.hasher.hash_one(key) as u32).collect();
        let leaves: BTreeSet<u32> =
            self.leaves.iter().filter(|(hash, _)| hashes.contains(hash)).map(|it| it.1).collect();
        let mut positions = Vec::new();
        for id in leaves {
            let page = if id == 0 { self.db.keys.page.clone() } else { self.db.bolt.page(id.into())? };
            let BoltNode::Leaf(records) = BoltNode::parse(&page)? else { return Err(BoltError::Corrupt) };
            for (position, record) in records {
                if keys.contains(&Head::decode(record).map_err(|_| BoltError::Corrupt)?.key[..]) {
                    positions.push(position.to_vec());
                }
            }
        }
        Ok(positions)
    }
}

#[derive(Default)]
struct FirstPass {
    hasher: RandomState,
    leaves: Vec<(u32, u32)>,
    key_pages: KeyPages,
    highest_index: u64,
}

impl PageVisitor for FirstPass {
    fn visit(&mut self, ids: Range<u64>, node: &BoltNode<'_>) -> Result<(), BoltError> {
        let leaf = u32::try_from(ids.start).map_err(|_| BoltError::Corrupt)?;
        self.key_pages.set(ids, true);
        let BoltNode::Leaf(records) = node else { return Ok(()) };
        for (position, record) in records {
            let key = Head::decode(*record).map_err(|_| BoltError::Corrupt)?.key;
            self.leaves.push((self.hasher.hash_one(&key[..]) as u32, leaf));
            self.highest_index = self.highest_index.max(u64::from_be_bytes(field(position, 9)?));
        }
        Ok(())
    }
}

impl DatabaseEditor {
    /// `file` must be open for writing.
    pub fn open(file: File) -> Result<Self, BoltError> {
        let db = SnapshotDb::open(file.try_clone()?)?;
        // This also fails if the file is truncated.
        db.bolt.buckets()?;
        let mut pass = FirstPass::default();
        db.bolt.walk(&db.keys, &mut pass)?;
        let FirstPass { hasher, leaves, key_pages, highest_index } = pass;
        let holdings = db.holdings()?;
        let revision = holdings.revision;
        let original = OriginalRecords { db, holdings: holdings.clone(), hasher, leaves };
        Ok(Self { file, original, key_pages, holdings, added: BTreeMap::new(), highest_index, revision })
    }

    pub fn original(&self) -> &SnapshotDb {
        &self.original.db
    }

    pub fn original_holdings(&self) -> &Holdings {
        &self.original.holdings
    }

    /// Returns the number of pages before any edit.
    pub fn original_pages(&self) -> u64 {
        self.original.db.bolt.used_pages
    }

    /// Returns the revision that members start at.
    pub fn revision(&self) -> Revision {
        self.revision
    }

    pub fn has_other_holdings(&self) -> bool {
        self.holdings != self.original.holdings
    }

    pub fn edit(&mut self, edit: &DatabaseEdit<'_>) -> Result<(), BoltError> {
        let mut changes = self.carry(edit.holdings)?;
        let bumped_to = edit.bumped_to.filter(|bumped| *bumped > self.revision);
        if bumped_to.is_some() || !changes.is_empty() {
            // etcd goes on from its last record, which may just have been removed.
            self.revision = bumped_to.unwrap_or(self.revision);
            changes.insert(self.free_position(self.revision), Some(Vec::new()));
        }

        let mut buckets = SnapshotDb::open(self.file.try_clone()?)?.small_buckets()?;
        buckets.extend(edit.holdings.buckets().map(|(name, entries)| (name.to_vec(), entries.clone())));
        edit.cluster.write_to(&mut buckets, edit.position);
        if let Some(revision) = bumped_to {
            let meta = buckets.entry(META_BUCKET.into()).or_default();
            meta.insert(SCHEDULED_COMPACTION.into(), position(revision, 0, false));
        }
        bolt_patch::commit(&self.file, &mut self.key_pages, &changes, &buckets)
    }

    /// Returns the changes that give the database these leased keys, and no others.
    ///
    /// Each has one record, at its own revision. etcd takes a key's creation and version from its first record, and from 3.7 on it
    /// answers some reads with the revision of a record's position.
    fn carry(&mut self, new: &Holdings) -> Result<RecordChanges, BoltError> {
        let old = std::mem::replace(&mut self.holdings, new.clone());
        let all_keys = old.keys.keys().chain(new.keys.keys());
        let changed: BTreeSet<&[u8]> =
            all_keys.filter(|key| old.keys.get(*key) != new.keys.get(*key)).map(|key| &key[..]).collect();
        let mut changes = RecordChanges::new();
        if changed.is_empty() {
            return Ok(changes);
        }
        changes.extend(self.original.positions_of(&changed)?.into_iter().map(|position| (position, None)));
        for key in changed {
            changes.extend(self.added.remove(key).map(|position| (position, None)));
            let Some(record) = new.keys.get(key) else { continue };
            let revision = Revision(record.mod_revision.unsigned_abs());
            let position = self.free_position(revision);
            self.revision = self.revision.max(revision);
            self.added.insert(key.to_vec(), position.clone());
            changes.insert(position, Some(record.encode_to_vec()));
        }
        Ok(changes)
    }

    fn free_position(&mut self, revision: Revision) -> Vec<u8> {
        self.highest_index = self.highest_index.saturating_add(1);
        position(revision, self.highest_index, false)
    }

    /// Returns the patch for a file that is the same as this one up to `first_page`.
    pub fn patch_from(&self, first_page: u64) -> Result<DatabasePatch, BoltError> {
        DatabasePatch::read(&self.file, first_page)
    }

    /// Gives `copy`, which has the content of the edited file, other members.
    pub fn regroup_copy(&self, copy: &File, cluster: &StoredCluster, position: RaftPosition) -> Result<(), BoltError> {
        let mut buckets = SnapshotDb::open(copy.try_clone()?)?.small_buckets()?;
        cluster.write_to(&mut buckets, position);
        bolt_patch::commit(copy, &mut self.key_pages.clone(), &RecordChanges::new(), &buckets)
    }
}

#[cfg(test)]
mod tests;
