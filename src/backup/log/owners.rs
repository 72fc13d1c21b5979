//! Which cluster each timeline belongs to. The recorder marks its timeline with an object `IDENTITY.owner`, or
//! `IDENTITY.BRANCH.owner` in a cluster that has been rebuilt.

use std::collections::BTreeMap;

use super::catalog::{self, Objects, TimelineId};
use crate::backup::formats::scope::BackupScope;
use crate::facts::identity::IdentityRecord;
use crate::units::{BranchId, ClusterIdentity};

pub(super) const SUFFIX: &str = ".owner";

/// Which timelines of earlier branches a log shows, each up to the rebuild.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Inherited {
    /// For restoring.
    All,
    /// For merging and pruning.
    Prunable,
    /// For recording.
    None,
}

pub(super) fn timeline(key: &str) -> Option<TimelineId> {
    TimelineId::parse(key.split_once('/')?.0)
}

pub(super) fn owner_name(record: &IdentityRecord) -> String {
    match record.branch() {
        BranchId::ORIGINAL => record.identity.to_string(),
        branch => format!("{}.{branch}", record.identity),
    }
}

pub(super) fn owner(key: &str) -> Option<(ClusterIdentity, BranchId)> {
    let name = key.split_once('/')?.1.strip_suffix(SUFFIX)?;
    match name.split_once('.') {
        Some((identity, branch)) => Some((identity.parse().ok()?, branch.parse().ok()?)),
        None => Some((name.parse().ok()?, BranchId::ORIGINAL)),
    }
}

/// A timeline of an earlier release has no marker, and is recognized by its cluster ID.
pub(super) fn only_own(mut objects: Objects, scope: &BackupScope, inherited: Inherited) -> Objects {
    let Some(record) = &scope.record else { return objects };
    // A timeline of another cluster has no branch here.
    let mut claimed: BTreeMap<TimelineId, Option<BranchId>> = BTreeMap::new();
    for (id, (identity, branch)) in objects.keys().filter_map(|key| timeline(key).zip(owner(key))) {
        let entry = claimed.entry(id).or_default();
        if record.has_identity(identity) {
            *entry = Some(branch);
        }
    }
    let branch_of = |id: TimelineId| match claimed.get(&id) {
        Some(branch) => *branch,
        None => record.cluster_ids.contains(&id.cluster_id).then_some(BranchId::ORIGINAL),
    };
    objects.retain(|key, _| {
        let Some(branch) = timeline(key).and_then(branch_of) else { return false };
        if branch == record.branch() {
            return true;
        }
        let is_in_past = record.includes(branch, catalog::time_of(key).unwrap_or_default());
        match inherited {
            Inherited::All => is_in_past || !record.knows_branch(),
            Inherited::Prunable => is_in_past && record.may_prune(branch),
            Inherited::None => false,
        }
    });
    objects
}
