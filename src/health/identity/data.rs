//! Compares the cluster's position with the recorded one, and brings the record up to date.

use super::history_break::HistoryBreak;
use super::{Case, Need, Reading, Rewind};
use crate::erased::Order as _;
use crate::facts::identity::{
    DataDoubt, DataVerdict, IdentityRecord, KeySample, KnownMember, Likeness, Loss, Position,
};
use crate::facts::inventory::{EtcdFacts, ListedMember};
use crate::facts::survey::SurveyedMember;
use crate::facts::urls::is_same_place;
use crate::health::member_list::newest;
use crate::units::{BranchId, Bytes, RaftPosition};

/// Reading the first keys walks the member's whole index, and writes wait meanwhile. Up to these limits, that is some
/// milliseconds.
const MAX_CHEAP_KEYS: u64 = 20_000;
const MAX_CHEAP_SIZE: Bytes = Bytes::mebi(64);

pub(super) enum DataOutcome {
    Judged(DataVerdict),
    /// What serves at the cluster's old addresses has a history of its own.
    OtherCluster,
}

pub(super) fn judge(case: &Case<'_>, own: &mut IdentityRecord) -> Result<DataOutcome, Need> {
    if case.members.iter().any(|member| member.is_being_replaced) {
        return Ok(DataOutcome::Judged(DataVerdict::Unknown(DataDoubt::RunUnderWay)));
    }
    let Some(observed) = live_position(case) else {
        if own.loss.is_some() && unrecorded_rewind(case, own)?.is_some() {
            own.begin_history(case.evidence.now);
        }
        return Ok(unknown(own, DataDoubt::NoQuorum));
    };
    if is_mixed(case, own, &observed) {
        return Ok(unknown(own, DataDoubt::MixedData));
    }
    if may_be_stray(case, own, &observed) {
        return Ok(unknown(own, DataDoubt::NoQuorum));
    }
    if case.evidence.rewind.made().is_some() && unrecorded_rewind(case, own)?.is_some() {
        own.begin_history(case.evidence.now);
    }
    let recorded = match own.position.clone() {
        Some(recorded) if own.loss.is_some() || !continues(&recorded, &observed) => recorded,
        _ => {
            if is_sample_due(case, own, &observed) {
                case.evidence.reading.or_need(Need::Reading)?;
            }
            record_observation(case, own);
            return Ok(DataOutcome::Judged(DataVerdict::Kept));
        }
    };
    // Another source may know of a restore. And a member may lag, or a record be newer than the observation.
    case.evidence.backups.or_need(Need::Backups)?;
    case.evidence.rewind.or_need(Need::Rewind)?;
    if case.evidence.reading.or_need(Need::Reading)?.is_none() {
        return Ok(unknown(own, DataDoubt::NoQuorum));
    }
    if case.evidence.is_run_under_way {
        return Ok(unknown(own, DataDoubt::RunUnderWay));
    }
    Ok(judge_break(case, own, &recorded, &observed))
}

/// A loss on record stands until the data is shown to be back.
fn unknown(own: &IdentityRecord, doubt: DataDoubt) -> DataOutcome {
    DataOutcome::Judged(if own.loss.is_some() { DataVerdict::Lost } else { DataVerdict::Unknown(doubt) })
}

/// The cluster is not where its recorded history leads, and no run of quorate explains that.
fn judge_break(case: &Case<'_>, own: &mut IdentityRecord, recorded: &Position, observed: &Position) -> DataOutcome {
    let likeness = likeness(case, recorded);
    let has_own_marker = case.has_marker_of(own);
    let found = HistoryBreak { recorded, observed, likeness, has_own_marker };
    if found.explain(own.loss.as_ref()).is_some() {
        begin_history(case, own);
        record_observation(case, own);
        return DataOutcome::Judged(DataVerdict::Kept);
    }
    // Without a marker, the address may have been given to another cluster. A restore must not replace that one's data.
    if !own.cluster_ids.contains(&observed.cluster_id) && !has_own_marker && observed.has_data() {
        return DataOutcome::OtherCluster;
    }
    own.cluster_ids.insert(observed.cluster_id);
    let loss = own.loss.get_or_insert(Loss {
        at: observed.at,
        cluster_id: observed.cluster_id,
        revision: observed.revision,
        had_own_data: false,
    });
    loss.had_own_data |= likeness == Some(Likeness::Same);
    DataOutcome::Judged(DataVerdict::Lost)
}

/// Begins the history of a cluster that another tool has restored. At other addresses, that is a new branch too. Its ID comes
/// from the cluster ID, so that all checkouts agree on it.
pub(super) fn begin_history(case: &Case<'_>, own: &mut IdentityRecord) {
    let recorded_id = own.position.as_ref().map(|position| position.cluster_id);
    if let Some((id, list)) = case.survey.cluster_id().zip(newest(case.survey))
        && recorded_id != Some(id)
        && own.has_branch_served()
    {
        let is_listed = |url: &str| list.iter().flat_map(|entry| &entry.peer_urls).any(|own| is_same_place(own, url));
        let has_marker = case.members.iter().any(|member| member.marker.is_some());
        if !has_marker && !own.members.iter().any(|member| is_listed(&member.peer_url)) {
            own.begin_branch(BranchId::derived_from(&id.to_string()), own.members.clone(), case.evidence.now);
        }
    }
    own.begin_history(case.evidence.now);
}

fn continues(recorded: &Position, observed: &Position) -> bool {
    let is_contradictory = KeySample::compare(&recorded.keys, &observed.keys) == Likeness::Contradictory;
    recorded.cluster_id == observed.cluster_id && !recorded.is_ahead_of(observed) && !is_contradictory
}

/// Whether the members that serve have another cluster ID than the recorded one, which some member still has.
fn is_mixed(case: &Case<'_>, own: &IdentityRecord, observed: &Position) -> bool {
    let recorded = own.position.as_ref().map(|position| position.cluster_id).filter(|id| *id != observed.cluster_id);
    recorded.is_some() && case.members.iter().any(|member| member.cluster_id == recorded)
}

/// Whether one member has formed a cluster of its own, while others that cannot be asked may have the recorded one.
fn may_be_stray(case: &Case<'_>, own: &IdentityRecord, observed: &Position) -> bool {
    let has_new_id = own.position.as_ref().is_some_and(|recorded| recorded.cluster_id != observed.cluster_id);
    let is_hidden = |member: &SurveyedMember<'_>| member.etcd().is_none() && member.host().is_none();
    let is_recorded = |name: &str| own.members.iter().any(|known| known.name == name);
    has_new_id
        && newest(case.survey).is_some_and(|list| list.len() == 1)
        && case.survey.members.iter().any(|member| is_hidden(member) && is_recorded(member.view.name.as_str()))
}

/// Returns the latest rewind, if the record was last brought up to date before it.
pub(super) fn unrecorded_rewind<'a>(case: &Case<'a>, own: &IdentityRecord) -> Result<Option<&'a Rewind>, Need> {
    let Some(rewind) = case.evidence.rewind.or_need(Need::Rewind)? else { return Ok(None) };
    // A recovery keeps one member's data, which may be as empty as the loss has left it.
    if rewind.is_recovery && own.loss.is_some() {
        return Ok(None);
    }
    Ok((Some(rewind.ended) > own.last_updated()).then_some(rewind))
}

fn reading<'a>(case: &Case<'a>) -> Option<&'a Reading> {
    case.evidence.reading.made()?.as_ref()
}

/// Returns `None` if the keys of either side are unknown.
fn likeness(case: &Case<'_>, recorded: &Position) -> Option<Likeness> {
    let live = reading(case)?.keys.as_ref()?;
    if recorded.keys.is_empty() {
        return None;
    }
    Some(KeySample::compare(&recorded.keys, live))
}

/// Whether the serving members are shown to have keys of the recorded history.
pub(super) fn has_own_keys(case: &Case<'_>, own: &IdentityRecord) -> Result<bool, Need> {
    let Some(recorded) = own.position.as_ref().filter(|position| !position.keys.is_empty()) else { return Ok(false) };
    case.evidence.reading.or_need(Need::Reading)?;
    Ok(likeness(case, recorded) == Some(Likeness::Same))
}

/// Whether the raft log shows that the serving cluster was built from a snapshot.
pub(super) fn is_restored(case: &Case<'_>) -> bool {
    live_position(case).is_some_and(|position| position.is_restored)
}

fn is_sample_due(case: &Case<'_>, own: &IdentityRecord, observed: &Position) -> bool {
    let is_current = |recorded: &Position| recorded.revision == observed.revision && !recorded.keys.is_empty();
    let is_cheap = |etcd: &EtcdFacts| {
        etcd.v3_keys.is_some_and(|keys| keys <= MAX_CHEAP_KEYS)
            && etcd.db_size.is_some_and(|size| size < MAX_CHEAP_SIZE)
    };
    let voters = || case.survey.serving_voters().map(|(_, etcd)| etcd);
    let has_keys = voters().any(|etcd| etcd.v3_keys.is_some_and(|keys| keys > 0));
    let may_read = case.evidence.may_read_many_keys || voters().any(is_cheap);
    has_keys && may_read && !own.position.as_ref().is_some_and(is_current)
}

/// Returns `None` without a quorum, because the members that respond may then be behind the others.
fn live_position(case: &Case<'_>) -> Option<Position> {
    let cluster_id = case.survey.cluster_id()?;
    if case.survey.infer_quorum() != Some(true) {
        return None;
    }
    let voters = || case.survey.serving_voters().map(|(_, etcd)| etcd);
    let read = reading(case).and_then(|reading| reading.revision);
    let reported = voters().filter_map(|etcd| etcd.revision).max();
    let raft_index = voters().filter_map(|etcd| etcd.raft_index).max();
    // Each revision takes a raft entry. A restore begins a new log: etcd's with a snapshot of one entry for each member.
    let is_log_too_short = reported.zip(raft_index).is_some_and(|(revision, index)| revision.0 > index.0);
    let mut snapshots = case.members.iter().filter_map(|member| member.surveyed.facts()?.data_dir.newest_snap.as_ref());
    let has_first_snapshot = snapshots.any(|snapshot| {
        snapshot.index.0 <= case.survey.voters() as u64 || RaftPosition::is_start_of_new_log(snapshot.index)
    });
    Some(Position {
        at: case.evidence.now,
        cluster_id,
        revision: read.max(reported),
        raft_index,
        has_v2_keys: voters().any(|etcd| etcd.v2_keys.is_some_and(|keys| keys > 0)),
        keys: reading(case).and_then(|reading| reading.keys.clone()).unwrap_or_default(),
        is_restored: is_log_too_short || has_first_snapshot,
    })
}

/// Whether the observation shows something that the record lacks.
fn adds_to(recorded: &Position, observed: &Position) -> bool {
    let has_other_apis =
        observed.revision.is_some() != recorded.revision.is_some() || observed.has_v2_keys != recorded.has_v2_keys;
    let is_first_sample = recorded.keys.is_empty() && !observed.keys.is_empty();
    observed.is_ahead_of(recorded) || has_other_apis || is_first_sample
}

/// Records the cluster's position and its members. A cluster that has not changed leaves the record as it is.
pub(super) fn record_observation(case: &Case<'_>, own: &mut IdentityRecord) {
    let Some(observed) = live_position(case) else { return };
    if !own.has_branch_served() {
        own.served_at = Some(observed.at).max(own.branch_began_at());
    }
    if own.position.as_ref().is_none_or(|recorded| adds_to(recorded, &observed)) {
        own.reach(observed);
    }
    let known = |entry: &ListedMember| {
        Some(KnownMember {
            name: entry.name.clone(),
            peer_url: entry.peer_urls.first()?.clone(),
            client_url: entry.client_urls.iter().max().cloned(),
        })
    };
    if let Some(list) = newest(case.survey) {
        let mut members: Vec<KnownMember> = list.iter().filter_map(known).collect();
        members.order();
        own.set_members(members, case.evidence.now);
    }
}
