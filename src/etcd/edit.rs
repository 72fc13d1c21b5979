//! Gives a database other holdings or a higher revision, and leaves its identity and its place in the raft log as they are.
//!
//! The bump is that of `etcdutl snapshot restore --bump-revision --mark-compacted`: an empty record at the new revision, and a
//! compaction there that etcd carries out when it starts. That tool cannot bump a member's database, because it also creates a
//! new cluster.

use std::collections::BTreeSet;
use std::fs::File;

use prost::Message as _;

use super::Record;
use super::bolt::BoltError;
use super::bolt_writer::BoltWriter;
use super::history::Head;
use super::holdings::{Entries, Holdings};
use super::snapshot_db::{SCHEDULED_COMPACTION, SnapshotDb, position, revision_of};
use crate::units::Revision;

#[derive(Default)]
pub(crate) struct DatabaseEdit<'a> {
    /// Those that the database has, and those that it gets.
    pub holdings: Option<(&'a Holdings, &'a Holdings)>,
    /// The amount to add to the revision.
    pub bump: Option<u64>,
    /// The restore tool will raise the revision.
    pub is_bumped_later: bool,
}

impl DatabaseEdit<'_> {
    /// Returns the records of the keys that are new or different.
    fn carried(&self) -> impl Iterator<Item = &Record> {
        self.holdings
            .into_iter()
            .flat_map(|(old, new)| new.keys.values().filter(move |record| old.keys.get(&record.key) != Some(record)))
    }

    /// Returns the records to add after revision `current`, by position.
    fn appended(&self, current: Revision) -> Entries {
        let next = Revision(current.0 + 1);
        let mut records = Entries::new();
        let mut indexes = 0..;
        for (record, index) in self.carried().zip(&mut indexes) {
            // Without a bump, the revision has to reach that of each key, or a later key would seem to be older.
            let own = Revision(record.mod_revision.unsigned_abs());
            let revision = if self.bump.is_some() || self.is_bumped_later { next } else { next.max(own) };
            records.insert(position(revision, index, false), record.encode_to_vec());
        }
        let dropped =
            self.holdings.into_iter().flat_map(|(old, new)| old.keys.keys().filter(|key| !new.keys.contains_key(*key)));
        for (key, index) in dropped.zip(indexes) {
            records
                .insert(position(next, index, true), Record { key: key.clone(), ..Record::default() }.encode_to_vec());
        }
        records
    }
}

impl SnapshotDb {
    /// Writes the edited database, and returns its revision.
    pub(crate) fn write_edited(&self, edit: &DatabaseEdit<'_>, to: File) -> Result<Revision, BoltError> {
        let current = self.revisions()?.current;
        let mut appended = edit.appended(current);
        let mut revision = appended.keys().next_back().map_or(Ok(current), |last| revision_of(last))?;
        if let Some(amount) = edit.bump {
            revision = Revision(revision.0.saturating_add(amount));
            appended.insert(position(revision, 0, false), Vec::new());
        }
        // etcd takes a key's creation from its first record, so a carried key must have no earlier one.
        let carried: BTreeSet<&[u8]> = edit.carried().map(|record| &record.key[..]).collect();
        let is_superseded = |record: &[u8]| {
            !carried.is_empty() && Head::decode(record).is_ok_and(|head| carried.contains(&head.key[..]))
        };

        let mut writer = BoltWriter::new(to)?;
        for (name, bucket) in self.bolt.buckets()? {
            let rest = if name == b"key" {
                self.bolt.for_each(&bucket, |position, record| {
                    Ok(if is_superseded(record) { Ok(()) } else { writer.put(position, record) }?)
                })?;
                std::mem::take(&mut appended)
            } else if let Some(entries) = edit.holdings.and_then(|(_, new)| new.bucket(&name)) {
                entries.clone()
            } else {
                let mut entries = self.entries(&name)?;
                if name == b"meta" && edit.bump.is_some() {
                    entries.insert(SCHEDULED_COMPACTION.into(), position(revision, 0, false));
                }
                entries
            };
            rest.iter().try_for_each(|(key, value)| writer.put(key, value))?;
            writer.end_bucket(&name)?;
        }
        writer.finish()?;
        Ok(revision)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::etcd::holdings::tests::leased;
    use crate::etcd::{History, KeyChange, Record, Transaction, empty_database};

    #[test]
    fn the_keys_stay_and_all_earlier_revisions_count_as_compacted() {
        let new_file = || tempfile::tempfile().unwrap();
        let mut history = History::open(empty_database(), new_file()).unwrap();
        let record = Record { key: b"key".to_vec(), value: b"value".to_vec(), ..Record::default() };
        let changes = vec![KeyChange { record: record.clone(), is_deletion: false }];
        history.append(&Transaction { revision: 2, changes, ..Transaction::default() }).unwrap();
        let original = SnapshotDb::open(history.write(Revision(0), new_file()).unwrap()).unwrap();

        let file = new_file();
        assert_eq!(
            original
                .write_edited(&DatabaseEdit { bump: Some(1_000), ..Default::default() }, file.try_clone().unwrap())
                .unwrap(),
            Revision(1_002)
        );
        let bumped = SnapshotDb::open(file).unwrap();
        bumped.check_pages().unwrap();
        assert_eq!(bumped.revisions().unwrap().last_record, Revision(1_002));
        assert_eq!(bumped.compacted().unwrap(), Revision(1_002));
        assert_eq!(bumped.current_keys(|_| true).unwrap(), [record]);
        assert_eq!(bumped.newest_keys(2).unwrap(), original.newest_keys(2).unwrap());
        assert_eq!(bumped.hash_keys(Revision(1_002)).unwrap().unwrap().keys, 1);
        assert_eq!(bumped.applied_index().unwrap(), original.applied_index().unwrap());
    }

    #[test]
    fn a_carried_key_has_only_todays_record_and_a_dropped_one_is_gone() {
        let new_file = || tempfile::tempfile().unwrap();
        let edited = |db: &SnapshotDb, new: &Holdings, is_bumped_later| {
            let old = db.holdings().unwrap();
            let file = new_file();
            let edit = DatabaseEdit { holdings: Some((&old, new)), is_bumped_later, bump: None };
            db.write_edited(&edit, file.try_clone().unwrap()).unwrap();
            SnapshotDb::open(file).unwrap()
        };
        let empty = SnapshotDb::open(empty_database()).unwrap();
        let backup = edited(&empty, &leased(5, &[("leader", "a", 1, 30), ("released", "a", 2, 30)]), false);
        assert_eq!(backup.revisions().unwrap().current, Revision(5), "no key may be newer than the store");

        let today = leased(900, &[("leader", "b", 3, 30)]);
        let restored = edited(&backup, &today, true);
        restored.check_pages().unwrap();
        assert_eq!(restored.revisions().unwrap().current, Revision(6));
        assert_eq!(restored.current_keys(|_| true).unwrap(), Vec::from_iter(today.keys.values().cloned()));
        assert_eq!(restored.holdings().unwrap().bucket(b"lease"), today.bucket(b"lease"));
        assert_eq!(restored.scan_for_kubernetes(crate::etcd::Direction::Forward, 9).unwrap().records, 3);
    }
}
