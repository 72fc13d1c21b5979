//! Decides which of a cluster's data is the newest that is sound. `latest`, `recover`, `drift`, pruning and all advice ask here.

use serde::{Deserialize, Serialize};

use super::{IdentityRecord, KnownBackup, Ownership};
use crate::units::{MemberName, RaftIndex, Revision};

/// How far some data has got, whether a member, a backup or the change log has it. It compares only within one history.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct DataPosition {
    pub revision: Option<Revision>,
    /// Changes of v2 keys, users and leases raise only this.
    pub raft_index: RaftIndex,
}

/// The members that had other data than a backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Disagreement {
    pub members: Vec<MemberName>,
    /// More members had the backup's data than other data.
    pub has_majority: bool,
}

/// Why a backup must not be relied on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BackupFlaw {
    /// Its files are not what was written.
    Damaged,
    /// Another member had other data, and no majority shows which is right.
    Contradicted,
}

impl KnownBackup {
    pub fn data_position(&self) -> DataPosition {
        DataPosition { revision: self.revision, raft_index: self.raft_index }
    }

    /// A backup from after a loss has only what was left, and one that precedes a restore has what the user wanted to be rid of.
    pub fn is_sound(&self) -> bool {
        self.flaw.is_none() && !self.follows_loss() && !self.precedes_restore
    }
}

impl IdentityRecord {
    /// Whether it is of the history that the members have, so that its position compares with theirs.
    pub fn is_current(&self, backup: &KnownBackup) -> bool {
        // A change log goes on from its old base after a recovery that has kept the revision.
        let continues = backup.is_moment && self.history_started_at.is_none_or(|start| backup.taken_at > start);
        let has_current_id = self.position.as_ref().is_none_or(|position| position.cluster_id == backup.cluster_id);
        has_current_id && (self.is_in_history(backup) || continues)
    }
}

/// Returns the newest sound data among the backups and the ends of change logs in `stored`, which has the oldest data first. Without a
/// record, all of them count as the cluster's own.
pub(crate) fn newest_sound<'b>(
    record: Option<&IdentityRecord>,
    stored: impl IntoIterator<Item = &'b KnownBackup>,
) -> Option<&'b KnownBackup> {
    let mut own: Vec<&KnownBackup> = stored.into_iter().collect();
    let Some(record) = record else { return own.into_iter().rfind(|backup| backup.is_sound()) };
    own.retain(|backup| record.ownership(backup) == Ownership::Own || is_of_any_branch(record, backup));
    // Another controller may have restored the cluster since this record was stored.
    let mut record = record.clone();
    own.iter().rev().for_each(|backup| record.merge_backup(backup));
    own.retain(|backup| backup.is_sound());
    // Among equals, the last one wins.
    own.into_iter().max_by_key(|backup| record.is_current(backup).then(|| backup.data_position()))
}

/// A record that only has a pinned identity does not know its branch.
fn is_of_any_branch(record: &IdentityRecord, backup: &KnownBackup) -> bool {
    !record.knows_branch() && record.ownership_of(backup.cluster_id, backup.record.as_ref()) == Ownership::Own
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::tests::recover::logged;
    use crate::units::Timestamp;

    fn backup(id: &str, revision: u64) -> KnownBackup {
        KnownBackup { id: id.to_owned(), is_moment: false, record: Some(record()), ..logged(revision) }
    }

    fn record() -> IdentityRecord {
        IdentityRecord::of_cluster_id(logged(1).cluster_id, "prod".parse().unwrap())
    }

    fn newest(stored: &[KnownBackup]) -> Option<&str> {
        newest_sound(Some(&record()), stored).map(|backup| backup.id.as_str())
    }

    #[test]
    fn the_change_log_counts_only_if_it_is_further() {
        let log = |revision| KnownBackup { is_moment: true, ..backup("log", revision) };
        assert_eq!(newest(&[backup("base", 5), log(9)]), Some("log"));
        assert_eq!(newest(&[backup("base", 5), backup("later", 12), log(9)]), Some("later"));
    }

    #[test]
    fn a_change_of_users_makes_a_backup_newer() {
        let with_users = KnownBackup { raft_index: RaftIndex(70), ..backup("users", 5) };
        assert_eq!(newest(&[with_users, backup("other", 5)]), Some("users"));
    }

    #[test]
    fn unsound_data_is_never_the_newest() {
        let unsound = [
            KnownBackup { flaw: Some(BackupFlaw::Damaged), ..backup("damaged", 6) },
            KnownBackup { flaw: Some(BackupFlaw::Contradicted), ..backup("contradicted", 7) },
            KnownBackup { precedes_restore: true, ..backup("replaced", 8) },
        ];
        assert_eq!(newest(&unsound), None);
        assert_eq!(newest(&[&[backup("good", 5)][..], &unsound].concat()), Some("good"));
    }

    #[test]
    fn a_restore_by_another_controller_outranks_higher_revisions() {
        let mut restored = record();
        restored.begin_history(Timestamp::from_unix_seconds(1_800_000_000));
        let after = KnownBackup { record: Some(restored), ..backup("after", 3) };
        assert_eq!(newest(&[backup("before", 900), after]), Some("after"));
    }
}
