//! Decides whether data that a run has moved aside may be the only copy of some writes. Performs no I/O.

use std::collections::{BTreeMap, BTreeSet};

use crate::facts::log_end::{AsideData, LastWrite};
use crate::plan::model::{Kind, Plan};
use crate::site::{Leftover, LeftoverKind};
use crate::units::{ClusterId, MemberName, RaftIndex};

/// A run after which the cluster has other data, or none. What any other run moves aside is still in the living cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum DataReplacement {
    /// It has taken these backups before it stopped the members.
    AfterBackups(Vec<BackupEnd>),
    /// Its backup is taken afterwards, and so has none of the writes that were given up.
    Recovery,
}

/// A backup has every entry of the cluster's raft log up to this one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct BackupEnd {
    pub cluster_id: ClusterId,
    pub index: RaftIndex,
}

impl DataReplacement {
    /// `backups` are those of the run that still exist. No other backup counts, because it may be of another history, in which
    /// the same index is another entry. A change of members may finish the work of an interrupted recovery.
    pub fn of_run(
        plan: &Plan,
        follows_unfinished_recovery: bool,
        backups: impl Fn() -> Vec<BackupEnd>,
    ) -> Option<Self> {
        match plan.kind {
            Kind::Restore | Kind::Destroy => Some(Self::AfterBackups(backups())),
            Kind::Rollback if plan.replacement().is_some() || plan.request.undoes_restore() => {
                Some(Self::AfterBackups(Vec::new()))
            }
            Kind::Recover => Some(Self::Recovery),
            Kind::Membership if follows_unfinished_recovery => Some(Self::Recovery),
            _ => None,
        }
    }

    fn covers(&self, write: LastWrite) -> bool {
        match self {
            Self::AfterBackups(backups) => {
                backups.iter().any(|backup| backup.cluster_id == write.cluster_id && backup.index >= write.index)
            }
            Self::Recovery => false,
        }
    }
}

/// Returns the run that has left this data behind when it replaced the cluster's.
pub(crate) fn replaced_by<'a>(leftover: &'a Leftover, runs: &BTreeMap<String, DataReplacement>) -> Option<&'a str> {
    match &leftover.kind {
        LeftoverKind::Replaced { run } if runs.contains_key(run) => Some(run),
        // The copy of the survivor has the entries that its forced start has discarded.
        LeftoverKind::RollbackPoint { run, .. } if runs.get(run) == Some(&DataReplacement::Recovery) => Some(run),
        _ => None,
    }
}

/// A directory that [`replaced_by`] attributes to a run.
pub(crate) struct ReplacedData<'a> {
    pub run: &'a str,
    pub member: &'a MemberName,
    pub path: &'a str,
    pub data: AsideData,
}

impl ReplacedData<'_> {
    /// A member's data and its separate WAL are moved aside with the same suffix.
    fn belongs_with(&self, other: &Self) -> bool {
        self.member == other.member && self.path.rsplit(".quorate-").next() == other.path.rsplit(".quorate-").next()
    }
}

/// Returns the paths to keep. If one member's data has a write that no backup has, that of all members of the run is kept.
pub(crate) fn sole_copies(found: &[ReplacedData<'_>], runs: &BTreeMap<String, DataReplacement>) -> BTreeSet<String> {
    let is_covered = |one: &ReplacedData<'_>| match one.data {
        AsideData::Empty => true,
        AsideData::Log(write) => runs.get(one.run).is_some_and(|run| run.covers(write)),
        // Its WAL decides, if that is in a directory of its own.
        AsideData::NoReadableLog => {
            found.iter().any(|other| one.belongs_with(other) && matches!(other.data, AsideData::Log(_)))
        }
    };
    let uncovered: BTreeSet<&str> = found.iter().filter(|one| !is_covered(one)).map(|one| one.run).collect();
    let kept = found.iter().filter(|one| one.data != AsideData::Empty && uncovered.contains(one.run));
    kept.map(|one| one.path.to_owned()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::units::Bytes;

    fn log(cluster_id: u64, index: u64) -> AsideData {
        AsideData::Log(LastWrite { cluster_id: ClusterId(cluster_id), index: RaftIndex(index), precedes_log: false })
    }

    fn backed_up_to(index: u64) -> DataReplacement {
        DataReplacement::AfterBackups(vec![BackupEnd { cluster_id: ClusterId(1), index: RaftIndex(index) }])
    }

    /// Each entry is a member, a path and its content.
    fn kept(replacement: DataReplacement, entries: &[(&str, &str, AsideData)]) -> Vec<String> {
        let members: Vec<MemberName> = entries.iter().map(|(member, ..)| member.parse().unwrap()).collect();
        let found: Vec<ReplacedData<'_>> = (members.iter().zip(entries))
            .map(|(member, &(_, path, data))| ReplacedData { run: "r", member, path, data })
            .collect();
        sole_copies(&found, &[("r".to_owned(), replacement)].into()).into_iter().collect()
    }

    #[test]
    fn a_write_after_the_backup_keeps_the_data_of_all_members() {
        let data = [("m1", "/a", log(1, 90)), ("m2", "/b", log(1, 91)), ("m3", "/c", AsideData::Empty)];
        assert!(kept(backed_up_to(91), &data).is_empty());
        assert_eq!(kept(backed_up_to(90), &data), ["/a", "/b"]);
        assert_eq!(kept(DataReplacement::AfterBackups(Vec::new()), &data), ["/a", "/b"]);
        assert_eq!(kept(DataReplacement::Recovery, &data), ["/a", "/b"]);
        assert_eq!(kept(backed_up_to(91), &[("m1", "/a", log(2, 5))]), ["/a"], "it is of another cluster");
    }

    #[test]
    fn data_without_a_log_is_covered_only_with_its_separate_wal() {
        let data = ("m1", "/data.quorate-replaced-r", AsideData::NoReadableLog);
        assert!(kept(backed_up_to(9), &[data, ("m1", "/wal.quorate-replaced-r", log(1, 9))]).is_empty());
        assert_eq!(kept(backed_up_to(9), &[data, ("m1", "/wal.quorate-replaced-r.2", log(1, 9))]).len(), 2);
        assert_eq!(kept(backed_up_to(9), &[data, ("m2", "/wal.quorate-replaced-r", log(1, 9))]).len(), 2);
    }

    #[test]
    fn the_copy_of_a_survivor_counts_and_a_replaced_member_does_not() {
        let runs = [("recovery".to_owned(), DataReplacement::Recovery)].into();
        let counts = |kind| replaced_by(&Leftover { kind, size: Bytes(1), path: String::new() }, &runs).is_some();
        assert!(counts(LeftoverKind::RollbackPoint { run: "recovery".to_owned(), version: "3.5.37".parse().unwrap() }));
        assert!(!counts(LeftoverKind::Replaced { run: "replacement".to_owned() }));
        let upgrade = crate::view::testing::fixtures::upgrade();
        assert_eq!(DataReplacement::of_run(&upgrade, true, Vec::new), None);
    }
}
