//! Decides whether a cluster that has left its recorded history still has its data.

use crate::facts::identity::{Likeness, Loss, Position};

/// The cluster has another ID than on record, is behind the record, or has other keys.
pub(super) struct HistoryBreak<'a> {
    pub recorded: &'a Position,
    pub observed: &'a Position,
    /// How the first keys compare. `None` if those of either side are unknown.
    pub likeness: Option<Likeness>,
    pub has_own_marker: bool,
}

/// Why a break is no loss of data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Explanation {
    RestoredByHand,
    /// The cluster has a new ID on its own hosts, with its keys and all its revisions.
    RebuiltInPlace,
    /// The data that seemed lost is back as it was.
    DiskRemounted,
    /// There was nothing to lose.
    WasEmpty,
}

impl HistoryBreak<'_> {
    /// Returns `None` if data is lost, or if another cluster answers.
    pub fn explain(&self, loss: Option<&Loss>) -> Option<Explanation> {
        if let Some(loss) = loss {
            return self.explain_end_of(loss);
        }
        if self.recorded.revision.is_some() && !self.recorded.has_data() {
            // Data of unknown origin on unmarked hosts may be another cluster's.
            let is_own = self.has_own_marker || self.looks_restored() || !self.observed.has_data();
            return is_own.then_some(Explanation::WasEmpty);
        }
        if self.has_new_id() {
            return self.explain_new_id();
        }
        // The sign of a restore lasts, so it counts only if it is new.
        let is_newly_restored = self.observed.is_restored && !self.recorded.is_restored;
        (self.has_same_keys() && is_newly_restored).then_some(Explanation::RestoredByHand)
    }

    fn explain_end_of(&self, loss: &Loss) -> Option<Explanation> {
        if !self.has_same_keys() {
            return None;
        }
        // This cluster had the same keys when the loss was found, so they show no change.
        if loss.cluster_id == self.observed.cluster_id && loss.had_own_data {
            return None;
        }
        if self.observed.is_restored {
            return Some(Explanation::RestoredByHand);
        }
        (!self.has_new_id() && !self.is_behind()).then_some(Explanation::DiskRemounted)
    }

    fn explain_new_id(&self) -> Option<Explanation> {
        if self.likeness.is_some_and(|likeness| likeness != Likeness::Same) {
            return None;
        }
        if self.looks_restored() {
            return Some(Explanation::RestoredByHand);
        }
        // An application may write the same first keys into an empty cluster, so those alone prove nothing.
        let has_all_data = self.has_same_keys() && !self.is_behind();
        (has_all_data && self.has_own_marker).then_some(Explanation::RebuiltInPlace)
    }

    fn has_same_keys(&self) -> bool {
        self.likeness == Some(Likeness::Same)
    }

    fn has_new_id(&self) -> bool {
        self.observed.cluster_id != self.recorded.cluster_id
    }

    fn is_behind(&self) -> bool {
        self.recorded.is_ahead_of(self.observed)
    }

    /// A v2 restore keeps the raft log, so it leaves no sign there.
    fn looks_restored(&self) -> bool {
        self.observed.is_restored || (self.observed.has_v2_keys && self.recorded.has_v2_keys)
    }
}
