//! Decides which branch of a rebuilt cluster the spec means, and which others claim its identity.

use super::{Case, known};
use crate::facts::identity::{BranchBasis, Branches, IdentityRecord};
use crate::facts::inventory::{Inventory, MemberView};
use crate::spec::model::Cluster;
use crate::units::{MemberName, Timestamp};

/// Declared members that run on an earlier branch than the others.
pub(super) struct Returned {
    pub members: Vec<MemberName>,
    /// Set if they have a leader of their own.
    pub branch: Option<IdentityRecord>,
}

/// After a recovery, the spec still declares the lost members, and both sides have one cluster ID.
pub(super) fn returned(inventory: &Inventory, now: Timestamp) -> Option<Returned> {
    let with_data = inventory.members.iter().filter(|view| view.has_data());
    let marked: Vec<(&MemberView, &IdentityRecord)> =
        with_data.filter_map(|view| Some((view, &view.marker()?.record))).collect();
    let newest = marked.iter().map(|(_, record)| *record).max_by_key(|record| record.branch_began_at())?;
    if !newest.has_branch_served() {
        return None;
    }
    let current = marked.iter().filter(|(_, record)| record.branch() == newest.branch());
    let lists: Vec<_> = current.filter_map(|(view, _)| Some(&view.etcd.known()?.members)).collect();

    let mut members = Vec::new();
    let mut branch = None;
    for view in &inventory.members {
        let Some((etcd, ancestor)) = view.etcd.known().zip(newest.ancestor_with(view.name.as_str())) else { continue };
        let is_earlier = match view.marker() {
            Some(marker) => newest.is_same_cluster(&marker.record) && marker.record.branch() != newest.branch(),
            // The recovery may have been the first run on an imported cluster.
            None => newest.cluster_ids.contains(&etcd.cluster_id) && !lists.is_empty(),
        };
        // A member that has joined again keeps its old marker until the end of that run.
        let has_joined = lists.iter().any(|list| list.iter().any(|listed| listed.id == etcd.member_id));
        if !is_earlier || has_joined {
            continue;
        }
        members.push(view.name.clone());
        if etcd.leader == Some(etcd.member_id) {
            branch = Some(IdentityRecord { served_at: Some(now).max(newest.branch_began_at()), ..ancestor });
        }
    }
    (!members.is_empty()).then_some(Returned { members, branch })
}

/// Drops the members that this branch has taken over, such as the survivor of a recovery. If that would be all, the rival is
/// at another site with the same addresses.
pub(super) fn drop_own_members(rival: &mut IdentityRecord, own: &IdentityRecord) {
    if !rival.members.iter().all(|member| own.has_member_at(&member.peer_url)) {
        rival.members.retain(|member| !own.has_member_at(&member.peer_url));
    }
}

/// Returns `None` if no rebuild is on record. A branch that is [`BranchBasis::Undecided`] only stands in for the user's choice.
pub(super) fn choose<'b>(
    case: &Case<'_>,
    own: &IdentityRecord,
    branches: &'b Branches,
) -> Option<(&'b IdentityRecord, BranchBasis)> {
    if !branches.has_rebuild() {
        return None;
    }
    if let Some(observed) = by_markers(case, own, branches).or_else(|| by_cluster_id(case, branches)) {
        return Some((observed, BranchBasis::Members));
    }
    if let Some(chosen) = case.evidence.chosen_branch.and_then(|id| branches.get(id)) {
        return Some((chosen, BranchBasis::Records));
    }
    let open = branches.open();
    if let Some(remembered) = by_state(case, branches) {
        // If it has been rebuilt since, the user may be moving back to the old site. Or that rebuild was a drill.
        let basis = if open.contains(&remembered) { BranchBasis::Records } else { BranchBasis::Undecided };
        return Some((remembered, basis));
    }
    match open[..] {
        [] => None,
        [only] => Some((only, BranchBasis::Records)),
        [.., newest] => Some((newest, BranchBasis::Undecided)),
    }
}

/// A marker outlives the data beside it, and a member that was left behind may return. So only members with data count, and
/// of those the ones on the newest branch.
fn by_markers<'b>(case: &Case<'_>, own: &IdentityRecord, branches: &'b Branches) -> Option<&'b IdentityRecord> {
    let with_data = case.members.iter().filter(|member| member.has_data || member.is_being_replaced);
    let records = with_data.filter_map(|member| Some(&member.marker?.record));
    let newest = records.filter(|record| own.is_same_cluster(record)).max_by_key(|record| record.branch_began_at())?;
    branches.get(newest.branch())
}

/// A recovery keeps the cluster ID, so the addresses decide among branches that have the same.
fn by_cluster_id<'b>(case: &Case<'_>, branches: &'b Branches) -> Option<&'b IdentityRecord> {
    let id = known::observed_id(case)?;
    let has_id = |record: &&IdentityRecord| record.position.as_ref().is_some_and(|position| position.cluster_id == id);
    branches.served().filter(has_id).max_by_key(|record| is_at_declared_addresses(case.cluster, record))
}

/// Returns the state's branch if the spec has its addresses, and those of no other open branch. The state alone is not
/// enough, because two sites may share it.
fn by_state<'b>(case: &Case<'_>, branches: &'b Branches) -> Option<&'b IdentityRecord> {
    let recorded = case.evidence.recorded.as_ref().filter(|recorded| recorded.knows_branch())?;
    let remembered = branches.served().find(|record| record.branch() == recorded.branch())?;
    if remembered.is_given_up() || !is_at_declared_addresses(case.cluster, remembered) {
        return None;
    }
    let mut others = branches.open().into_iter().filter(|other| other.branch() != remembered.branch());
    if others.any(|other| is_at_declared_addresses(case.cluster, other)) {
        return None;
    }
    Some(remembered)
}

/// Whether the spec declares most of the record's members.
pub(crate) fn is_at_declared_addresses(cluster: &Cluster, record: &IdentityRecord) -> bool {
    let is_declared = |url: &str| cluster.members.iter().any(|declared| cluster.is_address_of(declared, url));
    let declared = record.members.iter().filter(|member| is_declared(&member.peer_url));
    declared.count() > record.members.len() / 2
}

/// Returns the other branches that have writes of their own, or may get them.
pub(super) fn rivals(own: &IdentityRecord, branches: &Branches) -> Vec<IdentityRecord> {
    let mut rivals = branches.open();
    rivals.retain(|other| other.branch() != own.branch() && !is_same_live_cluster(own, other));
    // A rebuild that is under way has not taken the place of its predecessor yet.
    rivals.retain(|other| other.last_served() >= own.parted_from(other.branch()));
    rivals.into_iter().cloned().collect()
}

/// An account that cannot read the markers may have recorded the rebuilt cluster under its former branch.
fn is_same_live_cluster(own: &IdentityRecord, other: &IdentityRecord) -> bool {
    let cluster_id = |record: &IdentityRecord| record.position.as_ref().map(|position| position.cluster_id);
    cluster_id(own) == cluster_id(other) && own.members == other.members
}
