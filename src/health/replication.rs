//! Which voters count toward quorum: those that are shown to replicate the leader's log.

use std::fmt;

use super::{Judged, NotMade, links, member, one, raft_voters};
use crate::facts::inventory::EtcdFacts;
use crate::facts::raft::RaftProgress;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::units::{MemberId, Problem};

/// Why a voter that responds does not count.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Shortfall {
    NoLeader,
    OtherLeader,
    /// The leader's raft does not have it.
    NotCounted,
    Behind {
        entries: u64,
    },
}

impl fmt::Display for Shortfall {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoLeader => formatter.write_str("has no leader"),
            Self::OtherLeader => formatter.write_str("follows a former leader"),
            Self::NotCounted => formatter.write_str("is not among the members of the leader's raft"),
            Self::Behind { entries: 1 } => formatter.write_str("has not acknowledged the leader's last entry"),
            Self::Behind { entries } => write!(formatter, "has not acknowledged the leader's last {entries} entries"),
        }
    }
}

/// Returns `None` if the member counts. `status`, `drift`, the planner and the gates all decide by this.
pub(crate) fn shortfall(
    etcd: &EtcdFacts,
    leader: Option<MemberId>,
    progress: Option<&RaftProgress>,
) -> Option<Shortfall> {
    let id = etcd.member_id;
    if progress.is_some_and(|progress| progress.members.leave_out(id)) {
        Some(Shortfall::NotCounted)
    } else if etcd.leader.is_none() {
        Some(Shortfall::NoLeader)
    } else if etcd.leader != leader {
        Some(Shortfall::OtherLeader)
    } else {
        Some(Shortfall::Behind { entries: *progress?.behind.get(&id)? })
    }
}

/// Returns the serving voters that fall short. Without a leader, that is no fault of any one of them.
pub(crate) fn falling_short<'a>(survey: &Survey<'a>) -> Vec<(SurveyedMember<'a>, Shortfall)> {
    let Some(leader) = survey.acting_leader() else { return Vec::new() };
    let of_voter = |member: &SurveyedMember<'a>| {
        let etcd = member.etcd().filter(|etcd| !etcd.is_learner && !survey.is_in_other_cluster(etcd))?;
        Some((*member, shortfall(etcd, Some(leader), survey.progress())?))
    };
    survey.members.iter().filter_map(of_voter).collect()
}

pub(crate) fn replicates(survey: &Survey<'_>, member: &SurveyedMember<'_>) -> Judged {
    let etcd = member::etcd(member)?;
    if etcd.is_learner || survey.is_in_other_cluster(etcd) {
        return Err(NotMade::not_applicable("it is not a voter of this cluster"));
    }
    let leader = survey.acting_leader().ok_or_else(|| NotMade::not_applicable("the cluster has no leader"))?;
    let problem = |shortfall| {
        let observed = format!("{} responds, but {shortfall}", member.view.name);
        Problem::new("the member replicates the leader's log", observed)
    };
    one(shortfall(etcd, Some(leader), survey.progress()).map(problem))
}

/// Returns how many of the serving voters may fail, or `None` if they are no quorum.
pub(crate) fn spare_voters(survey: &Survey<'_>) -> Option<usize> {
    if !survey.has_quorum() {
        return None;
    }
    // Each member may need other votes than the next, and may need others again after a restart.
    if !raft_voters::stale(survey).is_empty() {
        return Some(0);
    }
    // Such a member does not come back, and no connection that breaks does.
    if survey.members.iter().filter_map(|member| member.host()).any(|host| !host.vitals.rejected_by.is_empty()) {
        return Some(0);
    }
    let mut uncounted = links::at_fault(links::broken(survey));
    uncounted.extend(falling_short(survey).into_iter().map(|(member, _)| &member.view.name));
    // Without the leader's record, only a member's own read through the quorum shows that it replicates.
    let is_shown = |etcd: &EtcdFacts| {
        etcd.leader.is_some() && (survey.progress().is_some() || etcd.unhealthy.is_none() || !etcd.alarms.is_empty())
    };
    let counted = survey.serving_voters().filter(|(view, etcd)| is_shown(etcd) && !uncounted.contains(&view.name));
    Some(counted.count().saturating_sub(survey.quorum()))
}
