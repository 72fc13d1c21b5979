//! Compares the voters that raft counts with the member list.
//!
//! The leader reports its own. A follower does not, but its newest raft snapshot has both raft's voters and the member list.
//! They differ there if the follower counts stale voters, or will do so from its next start on.

use super::cluster::{display_name, require_serving_member};
use super::{Judged, NotMade, Problem, member, member_list};
use crate::facts::inventory::Observed;
use crate::facts::raft::RaftMembers;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::knowledge::{Feature, Knowledge};
use crate::spec::listed;
use crate::units::MemberId;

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
    stale(survey).iter().any(|(other, members)| other.has_process() && members.leave_out(entry.id))
}

pub(crate) fn as_listed(survey: &Survey<'_>, member: &SurveyedMember<'_>, knowledge: &Knowledge) -> Judged {
    if let Some(members) = stale_on(survey, member) {
        let observed = format!("raft on {} {}", member.view.name, describe(members, |id| display_name(survey, id)));
        return Ok(vec![Problem::new("raft counts the voters of the member list", observed)]);
    }
    let etcd = member.etcd();
    let is_leader = etcd.is_some_and(|etcd| etcd.leader == Some(etcd.member_id));
    let is_reported = is_leader && survey.progress().is_some();
    let version = etcd.map(|etcd| &etcd.server_version).or_else(|| member.facts()?.binary.version.as_ref());
    if version.is_some_and(|version| !knowledge.features(version).has(Feature::KeepsStaleVoters)) {
        return match is_reported {
            true => Ok(Vec::new()),
            false => Err(NotMade::not_applicable("its version is not known to keep stale voters")),
        };
    }
    if member.view.is_external && is_leader {
        require_serving_member(survey)?;
        return match is_reported {
            true => Ok(Vec::new()),
            false => Err(NotMade::unknown("the leader does not report its voters at /debug/vars")),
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
        (!names.is_empty()).then(|| listed(names.iter().map(String::as_str)))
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
