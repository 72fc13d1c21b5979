//! Classifies each declared member by its current state.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::erased::CollectMap as _;
use crate::facts::inventory::{
    DataDirFacts, EtcdFacts, EtcdProcess, FailureKind, HostFacts, Inventory, ListedMember, ListedMembers, MemberFacts,
    MemberView, Observed,
};
use crate::facts::raft::{RaftMembers, RaftProgress, current_leader};
use crate::spec::capabilities::MemberAccess;
use crate::units::{ClusterId, Fix, MemberId, MemberName, Minor, Sha256, Version};

/// The state of a declared member.
#[derive(Debug, Clone, Copy)]
pub enum MemberState<'a> {
    /// The host did not respond.
    HostUnknown { why: &'a str },
    /// The member was not found on the host.
    Absent { host: &'a HostFacts },
    /// The member is configured but has no data, so it has never started.
    NeverStarted { facts: &'a MemberFacts },
    /// The member has data but no process. Also covers a member that quorate created and that never served, which is
    /// started the same way.
    Stopped { facts: &'a MemberFacts },
    /// The process is running, but etcd does not respond.
    Silent { facts: &'a MemberFacts, why: &'a str, kind: &'a FailureKind },
    Serving {
        /// `None` for an external member.
        facts: Option<&'a MemberFacts>,
        etcd: &'a EtcdFacts,
        running: Option<&'a EtcdProcess>,
    },
}

/// A member and its state.
#[derive(Debug, Clone, Copy)]
pub struct SurveyedMember<'a> {
    pub view: &'a MemberView,
    pub status: MemberState<'a>,
}

/// The state of all declared members, in spec order.
#[derive(Debug)]
pub struct Survey<'a> {
    pub members: Vec<SurveyedMember<'a>>,
    /// Cached for [`Survey::cluster_id`] and [`Survey::voters`], which are called once per member.
    cluster: Option<ClusterId>,
    voters: usize,
    leader: Option<&'a MemberName>,
    acting_leader: Option<MemberId>,
    agreed_list: Option<&'a [ListedMember]>,
    /// Indexes into `members`.
    by_name: BTreeMap<&'a MemberName, usize>,
    /// Indexes into `members`, for those serving in the declared cluster.
    by_id: BTreeMap<MemberId, usize>,
    listed_elsewhere: &'a BTreeSet<MemberName>,
    progress: Option<&'a RaftProgress>,
}

impl<'a> Survey<'a> {
    pub fn from_inventory(inventory: &'a Inventory) -> Self {
        let members: Vec<_> =
            inventory.members.iter().map(|view| SurveyedMember { view, status: status(view) }).collect();
        let by_name = members.iter().enumerate().map(|(index, member)| (&member.view.name, index)).collect_map();
        let mut survey = Self {
            members,
            cluster: None,
            voters: 0,
            leader: None,
            acting_leader: None,
            agreed_list: None,
            by_name,
            by_id: BTreeMap::new(),
            listed_elsewhere: &inventory.listed_elsewhere,
            progress: inventory.progress.as_ref().and_then(Observed::known),
        };
        survey.cluster = survey.declared_cluster();
        // If two members report the same ID, the first one wins.
        for (index, member) in survey.members.iter().enumerate() {
            if let Some(etcd) = member.etcd().filter(|etcd| Some(etcd.cluster_id) == survey.cluster) {
                survey.by_id.entry(etcd.member_id).or_insert(index);
            }
        }
        survey.voters = survey.listed_voters();
        survey.leader = survey.agreed_leader();
        survey.agreed_list = survey.common_list();
        let leader = current_leader(survey.serving_voters().map(|(_, etcd)| etcd));
        survey.acting_leader = if survey.infer_quorum() == Some(true) { leader } else { None };
        survey
    }

    /// Returns the declared member called `name`.
    pub fn member(&self, name: &MemberName) -> Option<&SurveyedMember<'a>> {
        self.members.get(*self.by_name.get(name)?)
    }

    /// Returns the member lists reported in the declared cluster, without consecutive duplicates.
    fn lists(&self) -> impl Iterator<Item = &'a ListedMembers> {
        let mut lists: Vec<_> = self.serving_in_cluster().map(|(_, etcd)| &etcd.members).collect();
        lists.dedup();
        lists.into_iter()
    }

    /// Returns the member list, if all members that serve the declared cluster report the same membership.
    pub fn agreed_list(&self) -> Option<&'a [ListedMember]> {
        self.agreed_list
    }

    fn common_list(&self) -> Option<&'a [ListedMember]> {
        let identities = |list: &'a ListedMembers| -> BTreeSet<_> {
            list.iter().map(|entry| (entry.id, &entry.peer_urls, entry.is_learner)).collect()
        };
        let mut lists = self.lists();
        let first = lists.next()?;
        lists.all(|other| identities(other) == identities(first)).then_some(first.as_slice())
    }

    pub fn serving(&self) -> impl Iterator<Item = (&'a MemberView, &'a EtcdFacts)> {
        self.members.iter().filter_map(|member| match member.status {
            MemberState::Serving { etcd, .. } => Some((member.view, etcd)),
            _ => None,
        })
    }

    /// Returns the names of the members for which `is_wanted` holds.
    pub(crate) fn names_where(&self, is_wanted: impl Fn(&SurveyedMember<'a>) -> bool) -> Vec<MemberName> {
        self.members.iter().filter(|member| is_wanted(member)).map(|member| member.view.name.clone()).collect()
    }

    /// Returns the oldest release that a serving member runs.
    pub(crate) fn oldest_running(&self) -> Option<&'a Version> {
        self.serving().map(|(_, etcd)| &etcd.server_version).min()
    }

    pub(crate) fn is_authentication_on(&self) -> bool {
        self.serving().any(|(_, etcd)| etcd.auth_enabled == Some(true))
    }

    /// Returns the number of open watch streams, which is all that etcd reports about the clients that are connected.
    pub(crate) fn watch_streams(&self) -> u64 {
        self.serving().filter_map(|(_, etcd)| etcd.watch_streams).fold(0, u64::saturating_add)
    }

    pub fn any_serving(&self) -> bool {
        self.serving().next().is_some()
    }

    /// Returns the cluster IDs of the serving members.
    pub fn cluster_ids(&self) -> BTreeSet<ClusterId> {
        self.serving().map(|(_, etcd)| etcd.cluster_id).collect()
    }

    /// Returns the ID of the declared cluster: the one that most serving members belong to. A tie goes to the cluster
    /// whose member list names more of the declared members. Returns `None` if no member is serving or the tie remains.
    pub fn cluster_id(&self) -> Option<ClusterId> {
        self.cluster
    }

    /// Returns the members that serve under the same member ID on different hosts, which cannot happen within one
    /// cluster. Each is a separate cluster with identical settings: the etcd that a package starts on install lists
    /// only `localhost`, and so derives the same IDs on every host.
    pub fn duplicate_ids(&self) -> Vec<(&'a MemberView, &'a EtcdFacts)> {
        let mut by_id: BTreeMap<MemberId, Vec<(SurveyedMember<'a>, &'a EtcdFacts)>> = BTreeMap::new();
        for member in &self.members {
            let Some(etcd) = member.etcd() else { continue };
            let same = by_id.entry(etcd.member_id).or_default();
            // Two addresses may reach the same host, and so the same process.
            if !same.iter().any(|(other, _)| other.process() == member.process()) {
                same.push((*member, etcd));
            }
        }
        let several = by_id.into_values().filter(|same| same.len() > 1);
        several.flatten().map(|(member, etcd)| (member.view, etcd)).collect()
    }

    fn declared_cluster(&self) -> Option<ClusterId> {
        if !self.duplicate_ids().is_empty() {
            return None;
        }
        let ids = self.cluster_ids();
        if ids.len() < 2 {
            return ids.first().copied();
        }
        let claims: Vec<(Claim, ClusterId)> = ids.into_iter().map(|id| (self.claim(id), id)).collect();
        let best = claims.iter().map(|(claim, _)| *claim).max()?;
        let mut with_best = claims.iter().filter(|(claim, _)| *claim == best).map(|(_, id)| *id);
        let id = with_best.next()?;
        with_best.next().is_none().then_some(id)
    }

    /// Returns the evidence that cluster `id` is the declared one.
    fn claim(&self, id: ClusterId) -> Claim {
        let its_members = || self.serving().map(|(_, etcd)| etcd).filter(|etcd| etcd.cluster_id == id);
        let named = its_members().map(|etcd| self.count_matches(&etcd.members)).max();
        let (named, named_with_url) = named.unwrap_or_default();
        Claim { serving: its_members().count(), named, named_with_url }
    }

    /// Counts the declared members that `list` matches by name or peer URL, and those that it matches by both. Members
    /// of different clusters often have the same names.
    fn count_matches(&self, list: &[ListedMember]) -> (usize, usize) {
        let found = |member: &SurveyedMember<'_>| {
            let urls = member.peer_urls();
            let by_name = list.iter().any(|listed| listed.name == member.view.name.as_str());
            let by_url = list.iter().flat_map(|listed| &listed.peer_urls).any(|url| urls.contains(&url.as_str()));
            (by_name || by_url, by_name && by_url)
        };
        let matches: Vec<(bool, bool)> = self.members.iter().map(found).collect();
        (matches.iter().filter(|(either, _)| *either).count(), matches.iter().filter(|(_, both)| *both).count())
    }

    /// Returns whether the member serves the data of another cluster. Always `false` if the declared cluster cannot be
    /// identified.
    pub fn is_in_other_cluster(&self, etcd: &EtcdFacts) -> bool {
        self.cluster_id().is_some_and(|id| id != etcd.cluster_id)
    }

    /// Returns the members serving in the declared cluster, or none if that cluster cannot be identified.
    pub fn serving_in_cluster(&self) -> impl Iterator<Item = (&'a MemberView, &'a EtcdFacts)> {
        let id = self.cluster_id();
        self.serving().filter(move |(_, etcd)| Some(etcd.cluster_id) == id)
    }

    /// Returns the voters serving in the declared cluster.
    pub fn serving_voters(&self) -> impl Iterator<Item = (&'a MemberView, &'a EtcdFacts)> {
        self.serving_in_cluster().filter(|(_, etcd)| !etcd.is_learner)
    }

    /// Returns the number of voters in the cluster's member lists, or the number of declared members if none is
    /// serving.
    pub fn voters(&self) -> usize {
        self.voters
    }

    fn listed_voters(&self) -> usize {
        let voters = |list: &ListedMembers| list.iter().filter(|member| !member.is_learner).count();
        self.lists().map(voters).max().unwrap_or(self.members.len())
    }

    /// Returns the number of voters needed for a quorum.
    pub fn quorum(&self) -> usize {
        self.voters() / 2 + 1
    }

    /// Returns whether the serving members form a quorum.
    pub fn has_quorum(&self) -> bool {
        (self.serving_voters().count() >= self.quorum() && !self.is_outvoted())
            || self.progress.is_some_and(RaftProgress::commits_with_stale_voters)
    }

    /// Returns whether no running member can become the leader, because each counts too many voters that are gone.
    pub(crate) fn is_outvoted(&self) -> bool {
        let running = || self.members.iter().filter(|member| member.has_process());
        let list = self.lists().next();
        let cannot_win = |members: &RaftMembers| {
            let voters = &members.counted.voters;
            // A member whose ID is unknown may be one of them.
            let votes = running().filter(|member| {
                list.and_then(|list| member.entry_in(list)).is_none_or(|entry| voters.contains(&entry.id))
            });
            votes.count() < members.counted.quorum()
        };
        running().next().is_some()
            && self.serving_voters().all(|(_, etcd)| etcd.leader.is_none())
            && running().all(|member| member.stale_snapshot().is_some_and(cannot_win))
    }

    /// Returns the leader's record of the members, if it has reported one.
    pub(crate) fn progress(&self) -> Option<&'a RaftProgress> {
        self.progress
    }

    /// Returns whether the cluster has quorum, counting voters that cannot be observed, or `None` if that is unknown.
    /// If some voters cannot be observed, the answer is inferred from the others: both a healthy status and an alarm
    /// list require a quorum read.
    pub fn infer_quorum(&self) -> Option<bool> {
        let unobserved = self.unobserved_voters();
        if unobserved == 0 || self.serving_voters().count() + unobserved < self.quorum() {
            return Some(self.has_quorum());
        }
        let reads = |etcd: &EtcdFacts| etcd.leader.is_some() && (etcd.unhealthy.is_none() || !etcd.alarms.is_empty());
        let serving: Vec<bool> = self.serving_in_cluster().map(|(_, etcd)| reads(etcd)).collect();
        (!serving.is_empty()).then(|| serving.contains(&true))
    }

    /// The hints for all members that could not be observed, without repeats.
    pub fn failure_hints(&self) -> Vec<Fix> {
        let hints = self.members.iter().flat_map(|member| member.view.failure.hints.iter().cloned());
        hints.collect::<std::collections::BTreeSet<_>>().into_iter().collect()
    }

    /// Like [`Self::failure_hints`], for some of the members.
    pub(crate) fn failure_hints_of(&self, names: &[MemberName]) -> Vec<Fix> {
        let hints = names.iter().filter_map(|name| self.member(name)).flat_map(|member| &member.view.failure.hints);
        hints.cloned().collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// Returns the number of voters that could not be queried: they are undeclared or at another address, their host is
    /// unreachable, or they denied access.
    pub fn unobserved_voters(&self) -> usize {
        let observed = || {
            self.members.iter().filter(|member| match member.status {
                // A host that the member has left may still run its removed predecessor, in a restart loop.
                _ if self.listed_elsewhere.contains(&member.view.name) => false,
                MemberState::HostUnknown { .. } => false,
                MemberState::Silent { kind, .. } => kind.is_unresponsive(),
                _ => true,
            })
        };
        let learners = self.serving_in_cluster().filter(|(_, etcd)| etcd.is_learner).count();
        let by_count = self.voters().saturating_sub(observed().count().saturating_sub(learners));
        let Some(list) = self.agreed_list else { return by_count };
        if self.has_quorum() {
            return by_count;
        }
        // A declared member that the cluster does not have says nothing about one that it has.
        let by_name = |member: &SurveyedMember<'_>| list.iter().find(|entry| entry.name == member.view.name.as_str());
        let observed_ids: BTreeSet<MemberId> =
            observed().filter_map(|member| Some(member.entry_in(list).or_else(|| by_name(member))?.id)).collect();
        let started = list.iter().filter(|entry| !entry.is_learner && !entry.name.is_empty());
        by_count.max(started.filter(|entry| !observed_ids.contains(&entry.id)).count())
    }

    /// Returns the members that have data but no process.
    pub fn stopped(&self) -> impl Iterator<Item = SurveyedMember<'a>> {
        self.members.iter().copied().filter(|member| matches!(member.status, MemberState::Stopped { .. }))
    }

    /// Returns the stopped members that the cluster lists as voters.
    pub fn stopped_voters(&self) -> impl Iterator<Item = SurveyedMember<'a>> {
        let listed = self.lists().flatten().filter(|listed| !listed.is_learner);
        let voters: BTreeSet<&str> = listed.map(|listed| listed.name.as_str()).collect();
        self.stopped().filter(move |member| voters.contains(member.view.name.as_str()))
    }

    /// Returns the leader, if all serving members of the cluster agree on it. Without quorum there is no leader,
    /// whatever members report: a former leader keeps claiming leadership for a while, and indefinitely in old
    /// versions.
    pub fn leader(&self) -> Option<&'a MemberName> {
        self.leader
    }

    /// Returns the leader of a cluster that has quorum, even if some members do not follow it, or it is not observed.
    pub(crate) fn acting_leader(&self) -> Option<MemberId> {
        self.acting_leader
    }

    fn agreed_leader(&self) -> Option<&'a MemberName> {
        if !self.has_quorum() {
            return None;
        }
        let id = self.agreed(|etcd| etcd.leader)??;
        self.name_of(id)
    }

    /// Returns the target of the enabled downgrade, if any member reports one.
    pub fn downgrade_to(&self) -> Option<Minor> {
        self.serving_in_cluster().find_map(|(_, etcd)| etcd.downgrade_to)
    }

    /// Groups the members by the hash of their data. Returns `None` unless the hashes cover the same revisions.
    pub(crate) fn by_hash(&self) -> Option<BTreeMap<u32, Vec<&'a MemberName>>> {
        let hashes = || self.serving_in_cluster().filter_map(|(view, etcd)| Some((&view.name, etcd.hash_kv?)));
        let (_, first) = hashes().next()?;
        let mut groups: BTreeMap<u32, Vec<_>> = BTreeMap::new();
        for (name, hash) in hashes() {
            let is_comparable = (hash.revision, hash.compact_revision) == (first.revision, first.compact_revision);
            groups.entry(is_comparable.then_some(hash.hash)?).or_default().push(name);
        }
        Some(groups)
    }

    pub fn name_of(&self, id: MemberId) -> Option<&'a MemberName> {
        self.members.get(*self.by_id.get(&id)?).map(|member| &member.view.name)
    }

    /// Returns the name of member `id` from the member lists, so it also works for a stopped member.
    pub fn listed_name(&self, id: MemberId) -> Option<&'a str> {
        let listed = self.lists().flatten().find(|listed| listed.id == id);
        listed.map(|listed| listed.name.as_str()).filter(|name| !name.is_empty())
    }

    /// Returns `value` if it is the same on all serving members of the cluster, or `None` if they disagree or none is
    /// serving.
    pub fn agreed<T: PartialEq>(&self, value: impl Fn(&'a EtcdFacts) -> T) -> Option<T> {
        let mut values = self.serving_in_cluster().map(|(_, etcd)| value(etcd));
        let first = values.next()?;
        values.all(|other| other == first).then_some(first)
    }
}

/// The evidence that a cluster is the declared one. The fields are in order of priority.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Claim {
    /// The number of declared members serving in it.
    serving: usize,
    /// The number of declared members that its member list matches.
    named: usize,
    /// The number of those matched by both name and peer URL.
    named_with_url: usize,
}

impl<'a> SurveyedMember<'a> {
    /// The error and its hints, if the member denied a request.
    pub fn denial(&self) -> Option<(&'a str, &'a [Fix])> {
        match self.status {
            MemberState::Silent { kind: FailureKind::Denied { error }, .. } => Some((error, &self.view.failure.hints)),
            MemberState::HostUnknown { .. } if let FailureKind::Denied { error } = &self.view.failure.kind => {
                Some((error, &self.view.failure.hints))
            }
            MemberState::Serving { etcd, .. } => Some((etcd.denied.as_ref()?, &etcd.denied_hints)),
            _ => None,
        }
    }

    /// Returns whether systemd is starting the member and it has written no data. A member that exits at startup is
    /// restarted in a loop, so an observation may or may not find its process.
    pub fn is_starting_without_data(&self) -> bool {
        let service = self.host().and_then(HostFacts::service);
        self.etcd().is_none()
            && self.facts().is_some_and(|facts| !facts.data_dir.has_member)
            && service.is_some_and(|service| service.is_starting())
    }

    /// Whether the cluster's only endpoint leads to another member.
    pub fn is_behind_endpoint(&self) -> bool {
        self.view.failure.kind == FailureKind::BehindEndpoint
    }

    pub(crate) fn stale_snapshot(&self) -> Option<&'a RaftMembers> {
        self.facts()?.data_dir.stale_snapshot()
    }

    pub fn has_process(&self) -> bool {
        matches!(self.status, MemberState::Serving { .. } | MemberState::Silent { .. })
    }

    /// Whether the member runs, and may well serve its clients although quorate cannot query it.
    pub fn is_running_unseen(&self) -> bool {
        matches!(self.status, MemberState::Silent { kind, .. } if !kind.is_unresponsive())
    }

    pub fn own_process(&self) -> Option<&'a EtcdProcess> {
        self.host()?.processes.iter().find(|process| process.is_declared_member)
    }

    /// Returns a key that distinguishes the member's process from processes on other hosts.
    fn process(&self) -> Option<(&'a str, Option<(u32, u64)>)> {
        Some((self.host()?.hostname.as_str(), self.own_process().map(|process| (process.pid, process.started))))
    }

    pub fn facts(&self) -> Option<&'a MemberFacts> {
        match self.status {
            MemberState::NeverStarted { facts }
            | MemberState::Stopped { facts }
            | MemberState::Silent { facts, .. } => Some(facts),
            MemberState::Serving { facts, .. } => facts,
            MemberState::HostUnknown { .. } | MemberState::Absent { .. } => None,
        }
    }

    /// Unlike [`MemberView::data_dir`], returns `None` for a directory that no configured member uses.
    pub(crate) fn data(&self) -> Option<&'a DataDirFacts> {
        self.facts().map(|facts| &facts.data_dir)
    }

    /// Whether the member is configured, and its directory has a member's data.
    pub(crate) fn has_data_on_disk(&self) -> bool {
        self.data().is_some_and(|data| data.has_member)
    }

    pub fn etcd(&self) -> Option<&'a EtcdFacts> {
        match self.status {
            MemberState::Serving { etcd, .. } => Some(etcd),
            _ => None,
        }
    }

    pub fn host(&self) -> Option<&'a HostFacts> {
        self.view.host.known()
    }

    /// Returns the member's entry in `list`. A serving member is matched by ID. Any other is matched by name, then by
    /// its configured peer URLs, because the spec may name it differently than etcd does.
    pub fn entry_in<'l>(&self, list: &'l [ListedMember]) -> Option<&'l ListedMember> {
        if let Some(etcd) = self.etcd() {
            // The list is usually sorted by ID.
            let sorted = list.binary_search_by_key(&etcd.member_id, |listed| listed.id);
            return sorted
                .ok()
                .and_then(|index| list.get(index))
                .or_else(|| list.iter().find(|candidate| candidate.id == etcd.member_id));
        }
        let urls = self.peer_urls();
        let has_peer_url = |listed: &&ListedMember| listed.peer_urls.iter().any(|url| urls.contains(&url.as_str()));
        list.iter().find(|listed| listed.name == self.view.name.as_str()).or_else(|| list.iter().find(has_peer_url))
    }

    /// Returns the member's configured peer URLs.
    pub fn peer_urls(&self) -> Vec<&'a str> {
        let configured = self.facts().and_then(|facts| facts.option("initial-advertise-peer-urls"));
        configured.map(|option| option.value.split(',').map(str::trim).collect()).unwrap_or_default()
    }

    /// Returns the digest of the running binary.
    pub fn running_sha256(&self) -> Option<Sha256> {
        match self.status {
            MemberState::Serving { running, .. } => running.and_then(|process| process.exe_sha256),
            _ => None,
        }
    }

    /// Returns whether the binary on disk was replaced after the process started.
    pub fn binary_was_replaced(&self) -> bool {
        match (self.running_sha256(), self.facts().and_then(|facts| facts.binary.sha256)) {
            (Some(running), Some(file)) => running != file,
            _ => false,
        }
    }
}

/// Messages refer to a member by its name.
impl fmt::Display for SurveyedMember<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.view.name.fmt(f)
    }
}

fn status(view: &MemberView) -> MemberState<'_> {
    let host = match &view.host {
        _ if view.access() == MemberAccess::EtcdApi
            && let Some(etcd) = view.etcd.known() =>
        {
            return MemberState::Serving { facts: None, etcd, running: None };
        }
        Observed::Unknown { why } => return MemberState::HostUnknown { why },
        Observed::Known(host) => host,
    };
    let Some(facts) = &host.member else {
        return MemberState::Absent { host };
    };
    let running = host.processes.iter().find(|process| process.is_declared_member);
    match &view.etcd {
        Observed::Known(etcd) => MemberState::Serving { facts: Some(facts), etcd, running },
        Observed::Unknown { why } if running.is_some() => MemberState::Silent { facts, why, kind: &view.failure.kind },
        Observed::Unknown { .. } if facts.data_dir.has_member => MemberState::Stopped { facts },
        Observed::Unknown { .. } => MemberState::NeverStarted { facts },
    }
}
