//! Proves from their files that the data directories of an assembled cluster will form one cluster.
//!
//! Their logs need not end alike: a leader of the v2 API appends an entry twice a second, and the members cannot stop at the same
//! instant. Raft repairs such a difference, provided that each member starts with all voters and knows where they are.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use crate::erased::Order as _;
use crate::facts::log_end::LogEnd;
use crate::observe::snap_file::counted_voters;
use crate::observe::wal::format::EndScan;
use crate::units::{MemberId, MemberName, RaftIndex};

/// What a member will know when it starts.
#[derive(Debug, Clone)]
pub(super) struct RaftState {
    pub member: MemberName,
    /// Those of its newest raft snapshot. It may campaign with them before it has replayed its log.
    pub voters: BTreeSet<MemberId>,
    pub log: LogEnd,
    /// The last change sets a real peer URL.
    pub last_membership_change: RaftIndex,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum Disagreement {
    #[error("its raft snapshot or its WAL cannot be read")]
    Unreadable,
    #[error("its data belongs to another cluster")]
    OtherCluster,
    #[error("its raft snapshot has {counted} of {all} voters, so it could lead without the others")]
    OtherVoters { counted: usize, all: usize },
    #[error("it has committed entry {commit}, but needs {needed} to know all peer URLs")]
    Behind { commit: RaftIndex, needed: RaftIndex },
}

impl RaftState {
    /// The member must be stopped.
    pub(super) fn read(member: &MemberName, data_dir: &Path) -> Option<Self> {
        let snapshot = files_in(&data_dir.join("member/snap"), "snap")?.pop()?;
        let voters = counted_voters(&std::fs::read(snapshot).ok()?)?;
        let mut scan = EndScan::default();
        for file in files_in(&data_dir.join("member/wal"), "wal")? {
            scan.start_file();
            scan.feed(&std::fs::read(file).ok()?);
        }
        let last_membership_change = scan.last_membership_change();
        Some(Self { member: member.clone(), voters, log: scan.result()?, last_membership_change })
    }
}

/// Their names sort by age.
pub(super) fn files_in(dir: &Path, extension: &str) -> Option<Vec<PathBuf>> {
    let paths = std::fs::read_dir(dir).ok()?.flatten().map(|entry| entry.path());
    let mut files: Vec<PathBuf> = paths.filter(|path| path.extension().is_some_and(|own| own == extension)).collect();
    files.order();
    Some(files)
}

/// Returns the first member that would not join the others.
pub(super) fn find_disagreement(states: &[RaftState]) -> Option<(&MemberName, Disagreement)> {
    let all: BTreeSet<MemberId> = states.iter().map(|state| state.log.member_id).collect();
    let cluster_id = states.first()?.log.cluster_id;
    let needed = states.iter().map(|state| state.last_membership_change).max()?;
    states.iter().find_map(|state| {
        let disagreement = if state.log.cluster_id != cluster_id {
            Disagreement::OtherCluster
        } else if state.voters != all {
            Disagreement::OtherVoters { counted: state.voters.len(), all: states.len() }
        } else if state.log.commit < needed {
            Disagreement::Behind { commit: state.log.commit, needed }
        } else {
            return None;
        };
        Some((&state.member, disagreement))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::units::ClusterId;

    fn states(log_ends: [u64; 3]) -> Vec<RaftState> {
        let state = |(number, end): (u64, u64)| RaftState {
            member: format!("h{number}").parse().unwrap(),
            voters: (1..=3).map(MemberId).collect(),
            log: LogEnd {
                member_id: MemberId(number),
                cluster_id: ClusterId(7),
                commit: RaftIndex(end),
                last: RaftIndex(end),
            },
            last_membership_change: RaftIndex(end.min(130)),
        };
        (1..).zip(log_ends).map(state).collect()
    }

    fn disagreement(states: &[RaftState]) -> Option<(String, Disagreement)> {
        find_disagreement(states).map(|(member, why)| (member.to_string(), why))
    }

    #[test]
    fn logs_may_differ_after_the_last_membership_change() {
        assert_eq!(disagreement(&states([134, 147, 147])), None);
        let behind = Disagreement::Behind { commit: RaftIndex(129), needed: RaftIndex(130) };
        assert_eq!(disagreement(&states([147, 129, 147])), Some(("h2".to_owned(), behind)));
    }

    #[test]
    fn a_member_whose_snapshot_lists_only_itself_is_found() {
        let mut states = states([134, 147, 147]);
        states[0].voters = BTreeSet::from([MemberId(1)]);
        assert_eq!(disagreement(&states), Some(("h1".to_owned(), Disagreement::OtherVoters { counted: 1, all: 3 })));
    }

    #[test]
    fn directories_of_two_assemblies_do_not_mix() {
        let mut states = states([147, 147, 147]);
        states[2].log.cluster_id = ClusterId(8);
        assert_eq!(disagreement(&states), Some(("h3".to_owned(), Disagreement::OtherCluster)));
    }
}
