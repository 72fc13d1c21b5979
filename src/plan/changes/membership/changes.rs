//! Compares the declared members with the member list and the hosts.

use crate::diff::members::{has_foreign_data, has_remains};
use crate::erased::Order as _;
use crate::facts::inventory::{Alarm, EtcdFacts, ListedMember};
use crate::facts::survey::{MemberState, Survey, SurveyedMember};
use crate::facts::urls::host_of;
use crate::plan::base::input::Input;
use crate::spec::model::{Cluster, Member};
use crate::units::{ClusterId, MemberId, MemberName, Version};

/// What happens to one member.
pub struct MemberChange<'a> {
    pub declared: &'a Member,
    pub member: SurveyedMember<'a>,
    /// Its entry in the member list, which is removed.
    pub entry: Option<&'a ListedMember>,
    /// Its host has a service or data to retire.
    pub retires: bool,
    pub joins: bool,
}

impl MemberChange<'_> {
    pub fn name(&self) -> &MemberName {
        &self.declared.name
    }

    /// Returns whether the member is a healthy voter, and so counts toward quorum until it is removed.
    pub fn is_up(&self) -> bool {
        // Under a NOSPACE alarm, a member reports itself unhealthy although it votes and replicates.
        let is_healthy = |etcd: &EtcdFacts| {
            etcd.unhealthy.is_none()
                || (!etcd.alarms.is_empty() && etcd.alarms.iter().all(|alarm| alarm.kind == Alarm::NO_SPACE))
        };
        self.is_voting() && self.member.etcd().is_some_and(is_healthy)
    }

    /// Returns whether the member responds as a voter of this cluster.
    pub fn is_voting(&self) -> bool {
        self.member.etcd().zip(self.entry).is_some_and(|(etcd, entry)| etcd.member_id == entry.id && !entry.is_learner)
    }
}

/// All changes, and the cluster that they start from.
pub struct Changes<'a> {
    /// In the order of execution: members that are down or new, unhealthy ones, then replacements, then removals.
    pub all: Vec<MemberChange<'a>>,
    /// The declared members that do not change.
    pub kept: Vec<SurveyedMember<'a>>,
    pub list: &'a [ListedMember],
    pub cluster_id: ClusterId,
    pub leader_id: Option<MemberId>,
    /// The leader, if it is a member that responds.
    pub leader: Option<&'a MemberName>,
    /// The oldest running version, which new members get, so that the cluster version stays as it is. If no kept member
    /// is on that minor, the cluster version rises before they join, and they get the oldest version of the kept ones.
    pub version: Version,
    /// The members with a CORRUPT alarm that are removed, or are no longer listed. etcd uses 0 if it cannot tell which
    /// member differs.
    pub corrupt: Vec<MemberId>,
}

impl<'a> Changes<'a> {
    /// Returns `None` if nothing changes, or no voter is serving.
    pub fn find(input: &Input<'a>, survey: &Survey<'a>, replace: &[MemberName]) -> Option<Self> {
        Self::compare(input, survey, replace).filter(|changes| !changes.all.is_empty())
    }

    /// Like [`Self::find`], but the result may have no changes.
    pub fn compare(input: &Input<'a>, survey: &Survey<'a>, replace: &[MemberName]) -> Option<Self> {
        // A member that was just removed may still report the old list.
        let (_, newest) = survey.serving_voters().max_by_key(|(_, etcd)| etcd.raft_index)?;
        let mut all = Vec::new();
        let mut kept = Vec::new();
        for declared in &input.cluster.members {
            let member = *survey.member(&declared.name)?;
            let entry = entry(input.cluster, declared, &member, &newest.members);
            let is_half_added = entry.is_none_or(|entry| entry.is_learner || entry.name.is_empty());
            let is_resumed = input.cut_off && is_half_added && !has_foreign_data(&member, newest);
            let is_rebuilt = replace.contains(&declared.name) || is_resumed;
            let is_empty = matches!(member.status, MemberState::Absent { .. } | MemberState::NeverStarted { .. });
            if is_rebuilt || (entry.is_none() && is_empty) {
                let retires = member.facts().is_some() || (is_rebuilt && is_partly_created(&member));
                all.push(MemberChange { declared, member, entry, retires, joins: true });
            } else {
                kept.push(member);
            }
        }
        for declared in &input.cluster.absent {
            let Some(&member) = survey.member(&declared.name) else { continue };
            let entry = entry(input.cluster, declared, &member, &newest.members);
            let retires = has_remains(input.cluster, &member, newest);
            if entry.is_some() || retires {
                all.push(MemberChange { declared, member, entry, retires, joins: false });
            }
        }
        all.order_by_key(|change| input.cluster.runtime.position_of(change.declared));
        // An unhealthy member still votes, as all do under a CORRUPT alarm, so quorum may need it until the dead ones have
        // left. The leader goes last within its group, so that leadership moves at most once.
        let is_leader = |change: &MemberChange<'_>| change.entry.map(|entry| entry.id) == newest.leader;
        all.order_by_key(|change| (change.is_up(), change.is_voting(), !change.joins, is_leader(change)));
        let oldest = survey.serving_in_cluster().map(|(_, etcd)| &etcd.server_version).min()?;
        let oldest_kept = kept.iter().filter_map(|member| Some(&member.etcd()?.server_version)).min();
        let version = oldest_kept.filter(|version| version.minor() > oldest.minor()).unwrap_or(oldest).clone();
        let stays = |id: MemberId| {
            let is_removed = all.iter().any(|change| change.entry.is_some_and(|entry| entry.id == id));
            !is_removed && newest.members.iter().any(|listed| listed.id == id)
        };
        let alarms = newest.alarms.iter().filter(|alarm| alarm.kind == Alarm::CORRUPT);
        let corrupt = alarms.map(|alarm| alarm.member).filter(|id| !stays(*id)).collect();
        Some(Self {
            corrupt,
            all,
            kept,
            list: &newest.members,
            cluster_id: newest.cluster_id,
            leader_id: newest.leader,
            leader: newest.leader.and_then(|id| survey.name_of(id)),
            version,
        })
    }

    pub fn joining(&self) -> impl Iterator<Item = &MemberChange<'a>> {
        self.all.iter().filter(|change| change.joins)
    }

    pub fn removes(&self, id: MemberId) -> bool {
        self.all.iter().any(|change| change.entry.is_some_and(|entry| entry.id == id))
    }
}

/// Returns the member's entry. The name also finds a member that responds under an ID that is no longer listed.
fn entry<'l>(
    spec: &Cluster,
    declared: &Member,
    member: &SurveyedMember<'_>,
    list: &'l [ListedMember],
) -> Option<&'l ListedMember> {
    let named = || list.iter().find(|listed| listed.name == declared.name.as_str());
    // A member that never started has no name. If its host is empty or gone, only the spec has its URL.
    let is_own = |url: &String| {
        let is_derived = declared.peer_url.is_none() && !spec.runtime.is_managed();
        spec.is_peer_url_of(declared, url) || (is_derived && host_of(url) == Some(declared.address.as_str()))
    };
    let is_unstarted = |listed: &&ListedMember| listed.name.is_empty() && listed.peer_urls.iter().any(is_own);
    let unstarted = || if member.facts().is_none() { list.iter().find(is_unstarted) } else { None };
    member.entry_in(list).or_else(named).or_else(unstarted)
}

/// Returns whether the member's own directory exists, although it has no arguments yet.
fn is_partly_created(member: &SurveyedMember<'_>) -> bool {
    member.host().is_some_and(|host| host.managed.is_some())
}
