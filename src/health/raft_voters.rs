//! Compares the voters that raft counts with the member list.
//!
//! The leader reports its own. A follower does not, but its newest raft snapshot has both raft's voters and the member list.
//! They differ there if the follower counts stale voters, or will do so from its next start on.

use super::cluster::display_name;
use super::{Judged, NotMade, member, member_list};
use crate::facts::inventory::Observed;
use crate::facts::raft::{RaftMembers, RaftProgress};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::knowledge::{Feature, Knowledge};
use crate::spec::capabilities::MemberAccess;
use crate::units::{MemberId, Problem, listed};

/// Returns the members whose raft has other voters than the member list, with what it has.
pub(crate) fn stale<'a>(survey: &Survey<'a>) -> Vec<(SurveyedMember<'a>, &'a RaftMembers)> {
    survey.members.iter().filter_map(|member| Some((*member, stale_on(survey, member)?))).collect()
}

pub(crate) fn stale_on<'a>(survey: &Survey<'a>, member: &SurveyedMember<'a>) -> Option<&'a RaftMembers> {
    if member.etcd().is_some_and(|etcd| survey.is_in_other_cluster(etcd)) {
        return None;
    }
    let is_leader = |id| member.etcd().is_some_and(|etcd| etcd.member_id == id);
    let reported = survey.progress().filter(|progress| is_leader(progress.leader)).map(|progress| &progress.members);
    reported.filter(|members| members.are_stale()).or(member.stale_snapshot())
}

/// Returns whether a running member has stale voters that do not include `member`, which then depends on who leads.
pub(crate) fn is_left_out(survey: &Survey<'_>, member: &SurveyedMember<'_>) -> bool {
    let Some(entry) = member_list::newest(survey).and_then(|list| member.entry_in(list)) else { return false };
    !has_correct_leader(survey)
        && stale(survey).iter().any(|(other, members)| other.has_process() && members.leave_out(entry.id))
}

/// Whether the running leader's raft has the listed members, whatever its snapshot has.
pub(crate) fn has_correct_leader(survey: &Survey<'_>) -> bool {
    let is_correct =
        |progress: &RaftProgress| !progress.members.are_stale() && survey.acting_leader() == Some(progress.leader);
    survey.progress().is_some_and(is_correct)
}

/// Returns the stale voters under which writes may have been committed that a majority of the listed voters lacks. A
/// corrected member could then win an election without them, by the votes of members that the stale ones leave out.
pub(crate) fn disjoint<'a>(survey: &Survey<'a>) -> Option<&'a RaftMembers> {
    // A leader with the listed voters has brought all earlier writes to a majority of them.
    if has_correct_leader(survey) {
        return None;
    }
    stale(survey).into_iter().map(|(_, members)| members).find(|members| members.may_be_disjoint())
}

/// What a correction has to respect while the quorums may be [`disjoint`].
pub(crate) struct Precautions<'a> {
    /// The members that the stale voters leave out. They must stay stopped until the others are corrected.
    pub left_out: Vec<SurveyedMember<'a>>,
    /// The other members that have their data are a majority of the listed voters.
    pub can_do_without: bool,
}

pub(crate) fn precautions<'a>(survey: &Survey<'a>) -> Option<Precautions<'a>> {
    let members = disjoint(survey)?;
    let list = member_list::newest(survey)?;
    let is_counted = |member: &SurveyedMember<'_>| {
        member.entry_in(list).is_some_and(|entry| members.counted.voters.contains(&entry.id))
    };
    let (counted, left_out): (Vec<_>, Vec<_>) = survey.members.iter().copied().partition(is_counted);
    let has_data = |member: &&SurveyedMember<'_>| member.facts().is_some_and(|facts| facts.data_dir.has_member);
    Some(Precautions { left_out, can_do_without: counted.iter().filter(has_data).count() >= survey.quorum() })
}

/// Returns whether a stopped member has a raft snapshot with stale voters, and gets the listed ones before it is started.
pub(crate) fn is_corrected_at_start(survey: &Survey<'_>, member: &SurveyedMember<'_>) -> bool {
    // The database of 3.5 may list members that were removed long ago. Their votes must not be added unchecked.
    let has_only_declared = |members: &RaftMembers| members.listed.voters.len() <= survey.members.len();
    !member.has_process() && member.stale_snapshot().is_some_and(has_only_declared) && disjoint(survey).is_none()
}

pub(crate) fn as_listed(survey: &Survey<'_>, member: &SurveyedMember<'_>, knowledge: &Knowledge) -> Judged {
    if let Some(members) = stale_on(survey, member) {
        let observed = format!("raft on {} {}", member.view.name, describe(members, |id| display_name(survey, id)));
        return Ok(vec![Problem::new("raft counts the voters of the member list", observed)]);
    }
    let etcd = member.etcd();
    let is_leader = etcd.is_some_and(|etcd| etcd.leader == Some(etcd.member_id));
    let version = etcd.map(|etcd| &etcd.server_version).or_else(|| member.facts()?.binary.version.as_ref());
    let is_affected = version.is_none_or(|version| knowledge.features(version).has(Feature::KeepsStaleVoters));
    // Without the defect, all members derive the same voters from the log, so the leader speaks for them.
    if !is_affected || (member.view.access() == MemberAccess::EtcdApi && is_leader) {
        return match survey.progress() {
            Some(_) => Ok(Vec::new()),
            None if is_affected => Err(NotMade::unknown("the leader does not report its voters at /debug/vars")),
            None => Err(NotMade::not_applicable("no leader reports its voters, and this version keeps no stale ones")),
        };
    }
    let data = &member::facts(member)?.data_dir;
    match &data.snapshot_members {
        Some(Observed::Unknown { why }) => Err(NotMade::unknown(why)),
        // Without a snapshot, it has replayed every membership change.
        Some(Observed::Known(_)) | None => Ok(Vec::new()),
    }
}

/// `still counts the vote of member 91bc3c398fb3c146, and does not count the vote of m3`.
pub(crate) fn describe(members: &RaftMembers, name_of: impl Fn(MemberId) -> String) -> String {
    let RaftMembers { counted, listed: in_list } = members;
    let names = |ids: Vec<&MemberId>| {
        let names: Vec<String> = ids.into_iter().map(|id| name_of(*id)).collect();
        (!names.is_empty()).then(|| listed(names.iter()))
    };
    let extra = names(counted.voters.difference(&in_list.voters).collect());
    let missing = names(in_list.voters.difference(&counted.voters).collect());
    let parts = [
        extra.map(|names| format!("still counts the vote of {names}")),
        missing.map(|names| format!("does not count the vote of {names}")),
    ];
    let parts: Vec<String> = parts.into_iter().flatten().collect();
    if parts.is_empty() { "has other learners than the member list".to_owned() } else { parts.join(", and ") }
}
