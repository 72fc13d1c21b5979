//! All that is known of the branches of one cluster.

use super::{IdentityRecord, KnownBackup};
use crate::erased::Order as _;
use crate::units::BranchId;

/// One merged record for each branch, oldest first.
#[derive(Debug, Clone, Default)]
pub(crate) struct Branches(Vec<IdentityRecord>);

impl Branches {
    /// Leaves out the records and backups that are not of `cluster`.
    pub fn gather<'r>(
        cluster: &IdentityRecord,
        records: impl IntoIterator<Item = &'r IdentityRecord>,
        backups: &[KnownBackup],
    ) -> Self {
        let mut branches = Self::default();
        for record in records.into_iter().filter(|record| cluster.is_same_cluster(record)) {
            branches.add(record);
        }
        for backup in backups {
            let Some(record) = backup.record.as_ref().filter(|record| cluster.is_same_cluster(record)) else {
                continue;
            };
            let merged = branches.add(record);
            merged.served_at = merged.served_at.max(Some(backup.served_until));
        }
        // The record of an unfinished rebuild may be all that is left of the branch before it.
        let unfinished: Vec<_> = branches.0.iter().filter(|record| !record.has_branch_served()).cloned().collect();
        for mut record in unfinished {
            record.lineage.pop();
            if branches.get(record.branch()).is_none() {
                branches.add(&record);
            }
        }
        let settlement = branches.0.iter().filter_map(|record| record.settlement.clone()).max();
        for record in &mut branches.0 {
            record.settlement.clone_from(&settlement);
        }
        branches.0.order_by_key(IdentityRecord::branch_began_at);
        branches
    }

    fn add(&mut self, record: &IdentityRecord) -> &mut IdentityRecord {
        let index = self.0.iter().position(|known| known.branch() == record.branch()).unwrap_or(self.0.len());
        match self.0.get_mut(index) {
            Some(known) => known.merge(record),
            None => self.0.push(record.clone()),
        }
        &mut self.0[index]
    }

    pub fn has_rebuild(&self) -> bool {
        self.0.iter().any(|record| record.branch() != BranchId::ORIGINAL)
    }

    pub fn get(&self, branch: BranchId) -> Option<&IdentityRecord> {
        self.0.iter().find(|record| record.branch() == branch)
    }

    pub fn served(&self) -> impl DoubleEndedIterator<Item = &IdentityRecord> {
        self.0.iter().filter(|record| record.knows_branch() && record.has_branch_served())
    }

    /// Returns the branches that may have the cluster's current data.
    pub fn open(&self) -> Vec<&IdentityRecord> {
        self.served().filter(|record| !record.is_given_up() && !self.is_replaced(record)).collect()
    }

    /// Whether the branch was rebuilt, and has not been known to serve since.
    fn is_replaced(&self, record: &IdentityRecord) -> bool {
        self.served().any(|successor| successor.parted_from(record.branch()) > record.last_served())
    }
}
