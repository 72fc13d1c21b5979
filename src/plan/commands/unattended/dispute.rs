//! Remembers that the members' data has differed with no majority.
//!
//! A member that lags gets the leader's whole database, with whatever is wrong in it. Two members then agree, although only
//! one has computed that data, and the member that they outvote may be the only one that is right.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::erased::CollectMap as _;
use crate::facts::inventory::{Inventory, MemberFacts};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::units::{MemberName, RaftIndex};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Dispute {
    /// A snapshot that is sent later has at least this index.
    raft_index: RaftIndex,
    /// Each member's process, as of the last time that it was shown to have received no snapshot since.
    cleared: BTreeMap<MemberName, Reception>,
    /// The members that have received one, or may have.
    copies: BTreeSet<MemberName>,
}

/// How many snapshots one process has received.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Reception {
    started_at: u64,
    snapshots: u64,
}

impl Reception {
    fn of(member: &SurveyedMember<'_>) -> Option<Self> {
        let metrics = member.etcd()?.metrics.as_ref()?;
        Some(Self { started_at: metrics.started_at?, snapshots: metrics.snapshots_received })
    }
}

impl Dispute {
    /// Returns the dispute after one more observation. It ends once all members hold the same data.
    pub fn track(before: Option<Self>, inventory: &Inventory) -> Option<Self> {
        let survey = Survey::from_inventory(inventory);
        let groups = survey.by_hash().unwrap_or_default();
        let largest = groups.values().map(Vec::len).max().unwrap_or_default();
        if largest == survey.members.len() {
            return None;
        }
        let has_no_majority = groups.len() > 1 && largest < survey.quorum();
        let mut dispute = before.or_else(|| has_no_majority.then(|| Self::begin(&survey)))?;
        for member in &survey.members {
            let Some(reception) = Reception::of(member) else { continue };
            if dispute.may_be_copy(member, reception) {
                dispute.copies.insert(member.view.name.clone());
            } else {
                dispute.cleared.insert(member.view.name.clone(), reception);
            }
        }
        Some(dispute)
    }

    /// Whether the member's data counts toward a majority. Call it with the observation that was tracked last.
    pub fn is_witness(&self, member: &SurveyedMember<'_>) -> bool {
        Reception::of(member).is_some() && !self.copies.contains(&member.view.name)
    }

    fn begin(survey: &Survey<'_>) -> Self {
        let indexes = survey.serving().filter_map(|(_, etcd)| etcd.raft_applied_index.or(etcd.raft_index));
        let named = |member: &SurveyedMember<'_>| Some((member.view.name.clone(), Reception::of(member)?));
        Self {
            raft_index: indexes.min().unwrap_or(RaftIndex(0)),
            cleared: survey.members.iter().filter_map(named).collect_map(),
            copies: BTreeSet::new(),
        }
    }

    fn may_be_copy(&self, member: &SurveyedMember<'_>, now: Reception) -> bool {
        if let Some(then) = self.cleared.get(&member.view.name).filter(|then| then.started_at == now.started_at) {
            return now.snapshots > then.snapshots;
        }
        // A process that was never observed may have received one, and then has left it on disk.
        let is_recent = |facts: &MemberFacts| {
            facts.data_dir.newest_snap.as_ref().is_some_and(|snapshot| snapshot.index >= self.raft_index)
        };
        let leaves_no_trace = member.host().is_some_and(|host| host.vitals.lacks_snap_files);
        now.snapshots > 0 || leaves_no_trace || member.facts().is_none_or(is_recent)
    }
}
