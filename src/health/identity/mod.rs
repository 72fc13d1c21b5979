//! Decides whether the declared addresses lead to the declared cluster, and whether that still has its data.
//!
//! [`identify`] first gathers what is known of the declared cluster, from the spec's pin, the state, the hosts and the
//! backups. It then asks whose each member is, and last compares the cluster's position with the recorded one. Evidence that
//! is slow to get is asked for as a [`Need`], and only if the rest leaves a doubt.

pub(crate) mod checks;
mod data;
pub(crate) mod forks;
mod history_break;
mod known;
mod member_evidence;
mod members;
pub(crate) mod moved;
#[cfg(test)]
pub(crate) mod tests;

use std::borrow::Cow;

pub(crate) use known::accepted_record;
use member_evidence::MemberEvidence;

use crate::facts::identity::{
    BranchBasis, Branches, Conflict, DataVerdict, Identification, IdentityRecord, IdentityVerdict, KeySample,
    KnownBackup,
};
use crate::facts::inventory::Inventory;
use crate::facts::survey::Survey;
use crate::spec::model::Cluster;
use crate::units::{BranchId, Problem, Revision, Timestamp};

/// What is known besides the observation.
#[derive(Debug, Clone, Default)]
pub(crate) struct Evidence {
    pub now: Timestamp,
    /// The state's record.
    pub recorded: Option<IdentityRecord>,
    /// Records of further branches: from the state, from the store, and from asking former addresses.
    pub branches: Vec<IdentityRecord>,
    /// The branch that the user has named.
    pub chosen_branch: Option<BranchId>,
    /// The record of the copy that the command builds, unless the hosts already have one.
    pub new_copy: Option<IdentityRecord>,
    /// Another run holds the cluster.
    pub is_run_under_way: bool,
    /// The keys may be read even if there are so many that writes wait for it.
    pub may_read_many_keys: bool,
    /// The backups with the cluster's name, oldest first.
    pub backups: Lookup<Result<Vec<KnownBackup>, Problem>>,
    /// The latest run in the state that took the data back in time.
    pub rewind: Lookup<Option<Rewind>>,
    /// `Made(None)` if no member gave an answer.
    pub reading: Lookup<Option<Reading>>,
    /// The peer URLs of the undeclared members that serve the cluster with a quorum.
    pub elsewhere: Lookup<Vec<String>>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) enum Lookup<T> {
    #[default]
    NotMade,
    Made(T),
}

/// A restore, a rollback of the data, or a recovery.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Rewind {
    pub ended: Timestamp,
    /// It has kept one member's data, so it cures a loss only if that member had it all.
    pub is_recovery: bool,
    /// The addresses that its spec declared.
    pub addresses: Vec<String>,
}

/// The result of a quorum read, which was made after every record had been read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Reading {
    pub revision: Option<Revision>,
    /// The first keys. `None` if quorate may not read them.
    pub keys: Option<Vec<KeySample>>,
}

/// Evidence that has to be gathered before [`identify`] is called again.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Need {
    Backups,
    Rewind,
    Reading,
    /// Ask the members on this record that the spec does not declare.
    Elsewhere(Box<IdentityRecord>),
}

impl<T> Lookup<T> {
    pub fn made(&self) -> Option<&T> {
        match self {
            Self::Made(result) => Some(result),
            Self::NotMade => None,
        }
    }

    fn or_need(&self, need: Need) -> Result<&T, Need> {
        self.made().ok_or(need)
    }
}

/// The input of each part of the comparison.
struct Case<'a> {
    cluster: &'a Cluster,
    survey: &'a Survey<'a>,
    members: &'a [MemberEvidence<'a>],
    evidence: &'a Evidence,
}

impl Case<'_> {
    fn has_marker_of(&self, own: &IdentityRecord) -> bool {
        self.members.iter().filter_map(|member| member.marker).any(|marker| own.is_same_cluster(&marker.record))
    }
}

/// Compares an observation with all that is on record.
pub(crate) fn identify(cluster: &Cluster, inventory: &Inventory, evidence: &Evidence) -> Result<Identification, Need> {
    let mut inventory = member_evidence::relevant(cluster, inventory);
    let returned = forks::returned(&inventory, evidence.now);
    let mut evidence = Cow::Borrowed(evidence);
    // Their revision and their member list are not this branch's, and a reading may come from one of them.
    if let Some(returned) = &returned {
        inventory.to_mut().members.retain(|view| !returned.members.contains(&view.name));
        evidence.to_mut().reading = Lookup::Made(None);
    }
    let returned_branch = returned.as_ref().and_then(|returned| returned.branch.as_ref());
    let survey = Survey::from_inventory(&inventory);
    let members = member_evidence::all(cluster, &survey);
    let case = Case { cluster, survey: &survey, members: &members, evidence: &evidence };
    let mut record = known::own_record(&case)?;
    let branches = record.as_ref().map(|own| known::branches(&case, own, returned_branch)).unwrap_or_default();
    let mut branch_basis = BranchBasis::OnlyBranch;
    if let Some(own) = &mut record
        && let Some((branch, basis)) = forks::choose(&case, own, &branches)
    {
        known::follow_branch(&case, own, branch);
        branch_basis = basis;
    }
    let mut identity = match known::conflict_with_pin(&case, record.as_ref()) {
        Some(conflict) => IdentityVerdict::Conflict(conflict),
        None => members::judge(&case, record.as_ref())?,
    };
    let mut data = DataVerdict::NotApplicable;
    if let Some(record) = &mut record
        && matches!(identity, IdentityVerdict::Own | IdentityVerdict::OtherName(_))
    {
        match data::judge(&case, record)? {
            data::DataOutcome::Judged(verdict) => data = verdict,
            data::DataOutcome::OtherCluster => identity = IdentityVerdict::Conflict(members::all_unknown(&case)),
        }
    }
    let has_foreign_members = matches!(identity, IdentityVerdict::Conflict(Conflict::Members(_)));
    let lacks_parts =
        survey.members.iter().filter_map(|member| member.host()).any(|host| !host.vitals.missing_parts.is_empty());
    // The cure of each names a backup.
    if data == DataVerdict::Lost || has_foreign_members || lacks_parts || is_down_and_damaged(&survey) {
        evidence.backups.or_need(Need::Backups)?;
    }
    let mut rivals = Vec::new();
    if let Some(own) = &mut record
        && branch_basis == BranchBasis::Members
        && !matches!(identity, IdentityVerdict::Conflict(_))
    {
        rivals = note_rivals(&case, own, &branches, returned_branch);
    }
    let own_branch = record.as_ref().map(IdentityRecord::branch);
    let other_branches = branches.served().filter(|other| Some(other.branch()) != own_branch).cloned().collect();
    let backups = evidence.backups.made().cloned();
    let returned = match returned {
        Some(forks::Returned { members, branch: Some(_) }) => members,
        _ => Vec::new(),
    };
    Ok(Identification { record, identity, data, backups, branch_basis, other_branches, rivals, returned })
}

fn is_down_and_damaged(survey: &Survey<'_>) -> bool {
    if survey.any_serving() {
        return false;
    }
    let has_crashed =
        survey.members.iter().any(|member| member.view.host.known().is_some_and(|host| host.crash.is_some()));
    let lacks_log = survey.members.iter().any(|member| member.view.data_dir().is_some_and(|data| data.lacks_log));
    has_crashed || lacks_log
}

/// Returns the other sides of a fork, and records in `own` that it has served beside them.
fn note_rivals(
    case: &Case<'_>,
    own: &mut IdentityRecord,
    branches: &Branches,
    returned: Option<&IdentityRecord>,
) -> Vec<IdentityRecord> {
    let mut rivals = forks::rivals(own, branches);
    // No settlement hides a second cluster at the declared addresses.
    if rivals.is_empty() {
        rivals.extend(returned.cloned());
    }
    for rival in &mut rivals {
        forks::drop_own_members(rival, own);
    }
    // An idle cluster leaves its record as it is, and would then seem to have ended with the rebuild.
    if case.survey.infer_quorum() == Some(true) && rivals.iter().any(|rival| !own.has_served_beside(rival)) {
        own.served_at = Some(case.evidence.now);
    }
    rivals
}
