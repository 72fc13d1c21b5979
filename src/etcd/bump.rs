//! Raises the revision of a member's database, and leaves its identity and its place in the raft log as they are.
//!
//! The edit is that of `etcdutl snapshot restore --bump-revision --mark-compacted`: an empty record at the new revision, and a
//! compaction there that etcd carries out when it starts. That tool cannot be used, because it also creates a new cluster.

use std::collections::BTreeMap;
use std::fs::File;

use super::bolt::BoltError;
use super::bolt_writer::BoltWriter;
use super::snapshot_db::{SCHEDULED_COMPACTION, SnapshotDb, position};
use crate::units::Revision;

impl SnapshotDb {
    /// Writes the database with a revision that is higher by `amount`, and returns that revision.
    pub(crate) fn write_bumped(&self, amount: u64, to: File) -> Result<Revision, BoltError> {
        let bumped = Revision(self.revisions()?.current.0.saturating_add(amount));
        let bumped_position = position(bumped, 0, false);
        let mut writer = BoltWriter::new(to)?;
        for (name, bucket) in self.bolt.buckets()? {
            if name == b"meta" {
                let mut entries = BTreeMap::new();
                self.bolt.for_each(&bucket, |key, value| {
                    entries.insert(key.to_vec(), value.to_vec());
                    Ok(())
                })?;
                entries.insert(SCHEDULED_COMPACTION.into(), bumped_position.clone());
                entries.iter().try_for_each(|(key, value)| writer.put(key, value))?;
            } else {
                self.bolt.for_each(&bucket, |key, value| Ok(writer.put(key, value)?))?;
            }
            if name == b"key" {
                writer.put(&bumped_position, &[])?;
            }
            writer.end_bucket(&name)?;
        }
        writer.finish()?;
        Ok(bumped)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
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
        assert_eq!(original.write_bumped(1_000, file.try_clone().unwrap()).unwrap(), Revision(1_002));
        let bumped = SnapshotDb::open(file).unwrap();
        bumped.check_pages().unwrap();
        assert_eq!(bumped.revisions().unwrap().last_record, Revision(1_002));
        assert_eq!(bumped.compacted().unwrap(), Revision(1_002));
        assert_eq!(bumped.current_keys(|key| !key.is_empty()).unwrap(), [record]);
        assert_eq!(bumped.applied_index().unwrap(), original.applied_index().unwrap());
    }
}
