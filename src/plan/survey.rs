//! Survey: what each declared member is right now, in the words that the planner decides by.

use std::collections::{BTreeMap, BTreeSet};

use crate::observe::inventory::{
    EtcdFacts, EtcdProcess, FailureKind, HostFacts, Inventory, ListedMember, ListedMembers, MemberFacts, MemberView,
    Seen,
};
use crate::units::{ClusterId, MemberId, MemberName, Minor, Sha256};

/// How a declared member stands.
#[derive(Debug, Clone, Copy)]
pub enum Standing<'a> {
    /// The host did not answer.
    HostUnknown {
        why: &'a str,
    },
    /// Nothing on the host looks like this member.
    Absent {
        host: &'a HostFacts,
    },
    /// Configured, but never started: no data.
    NeverStarted {
        facts: &'a MemberFacts,
    },
    /// It has data and no process; or it was made by quorate and never served, and is started just the same.
    Stopped {
        facts: &'a MemberFacts,
    },
    /// Its process runs, etcd does not answer.
    Silent {
        facts: &'a MemberFacts,
        why: &'a str,
        kind: &'a FailureKind,
    },
    Serving {
        facts: &'a MemberFacts,
        etcd: &'a EtcdFacts,
        running: Option<&'a EtcdProcess>,
    },
}

/// A member and its standing.
#[derive(Debug, Clone, Copy)]
pub struct Surveyed<'a> {
    pub view: &'a MemberView,
    pub standing: Standing<'a>,
}

/// All of them, in the order of the spec.
#[derive(Debug)]
pub struct Survey<'a> {
    pub members: Vec<Surveyed<'a>>,
    /// See [`Survey::cluster_id`] and [`Survey::voters`]: asked for each member, and the same for all.
    cluster: Option<ClusterId>,
    voters: usize,
    leader: Option<&'a MemberName>,
    /// Places in `members`.
    by_name: BTreeMap<&'a MemberName, usize>,
    /// The same, of those that serve together.
    by_id: BTreeMap<MemberId, usize>,
}

impl<'a> Survey<'a> {
    pub fn of(inventory: &'a Inventory) -> Self {
        let members: Vec<_> =
            inventory.members.iter().map(|view| Surveyed { view, standing: standing(view) }).collect();
        let by_name = members.iter().enumerate().map(|(place, member)| (&member.view.name, place)).collect();
        let mut survey = Self { members, cluster: None, voters: 0, leader: None, by_name, by_id: BTreeMap::new() };
        survey.cluster = survey.declared_cluster();
        // Where two tell the same id, the first one counts.
        for (place, member) in survey.members.iter().enumerate() {
            if let Some(etcd) = member.etcd().filter(|etcd| Some(etcd.cluster_id) == survey.cluster) {
                survey.by_id.entry(etcd.member_id).or_insert(place);
            }
        }
        survey.voters = survey.listed_voters();
        survey.leader = survey.agreed_leader();
        survey
    }

    /// The declared member of this name.
    pub fn member(&self, name: &MemberName) -> Option<&Surveyed<'a>> {
        self.members.get(*self.by_name.get(name)?)
    }

    /// The lists of those that serve together; of equal ones after each other one.
    fn lists(&self) -> impl Iterator<Item = &'a ListedMembers> {
        let mut lists: Vec<_> = self.serving_together().map(|(_, etcd)| &etcd.members).collect();
        lists.dedup();
        lists.into_iter()
    }

    pub fn serving(&self) -> impl Iterator<Item = (&'a MemberView, &'a EtcdFacts)> {
        self.members.iter().filter_map(|member| match member.standing {
            Standing::Serving { etcd, .. } => Some((member.view, etcd)),
            _ => None,
        })
    }

    pub fn anybody_serves(&self) -> bool {
        self.serving().next().is_some()
    }

    /// The clusters of those that serve.
    pub fn cluster_ids(&self) -> BTreeSet<ClusterId> {
        self.serving().map(|(_, etcd)| etcd.cluster_id).collect()
    }

    /// The declared cluster: the one that most of those that serve belong to; of several alike, the one whose own list names
    /// more of the declared members. `None` where nobody serves, and where these are alike in that too: then it cannot be told.
    pub fn cluster_id(&self) -> Option<ClusterId> {
        self.cluster
    }

    /// Those that serve under one id on several hosts: in one cluster nobody does. Each is a cluster of its own, made with the same
    /// settings: what a package starts when it is installed lists `localhost` alone, and so comes to the same ids everywhere.
    pub fn namesakes(&self) -> Vec<(&'a MemberView, &'a EtcdFacts)> {
        let mut by_id: BTreeMap<MemberId, Vec<(Surveyed<'a>, &'a EtcdFacts)>> = BTreeMap::new();
        for member in &self.members {
            let Some(etcd) = member.etcd() else { continue };
            let same = by_id.entry(etcd.member_id).or_default();
            // Two addresses may lead to one host: that is one process.
            if !same.iter().any(|(other, _)| other.process() == member.process()) {
                same.push((*member, etcd));
            }
        }
        let several = by_id.into_values().filter(|same| same.len() > 1);
        several.flatten().map(|(member, etcd)| (member.view, etcd)).collect()
    }

    fn declared_cluster(&self) -> Option<ClusterId> {
        if !self.namesakes().is_empty() {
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

    /// What speaks for this cluster being the declared one.
    fn claim(&self, id: ClusterId) -> Claim {
        let of_it = || self.serving().map(|(_, etcd)| etcd).filter(|etcd| etcd.cluster_id == id);
        let named = of_it().map(|etcd| self.named_in(&etcd.members)).max();
        let (named, named_with_url) = named.unwrap_or_default();
        Claim { serving: of_it().count(), named, named_with_url }
    }

    /// How many declared members a list names, by their name or a peer URL; and how many by both. Members of two clusters often
    /// have the same names.
    fn named_in(&self, list: &[ListedMember]) -> (usize, usize) {
        let found = |member: &Surveyed<'_>| {
            let urls = member.peer_urls();
            let by_name = list.iter().any(|listed| listed.name == member.view.name.as_str());
            let by_url = list.iter().flat_map(|listed| &listed.peer_urls).any(|url| urls.contains(&url.as_str()));
            (by_name || by_url, by_name && by_url)
        };
        let each: Vec<(bool, bool)> = self.members.iter().map(found).collect();
        (each.iter().filter(|(either, _)| *either).count(), each.iter().filter(|(_, both)| *both).count())
    }

    /// It serves another cluster than the declared one: its data is of that. Where that cannot be told, nobody does.
    pub fn is_stranger(&self, etcd: &EtcdFacts) -> bool {
        self.cluster_id().is_some_and(|id| id != etcd.cluster_id)
    }

    /// Those that serve in the declared cluster: a stranger is of no use to it. Nobody where it cannot be told which that is.
    pub fn serving_together(&self) -> impl Iterator<Item = (&'a MemberView, &'a EtcdFacts)> {
        let id = self.cluster_id();
        self.serving().filter(move |(_, etcd)| Some(etcd.cluster_id) == id)
    }

    /// Those of them that vote.
    pub fn serving_voters(&self) -> impl Iterator<Item = (&'a MemberView, &'a EtcdFacts)> {
        self.serving_together().filter(|(_, etcd)| !etcd.is_learner)
    }

    /// Voters by the lists of those that serve together; the declared members where nobody does.
    pub fn voters(&self) -> usize {
        self.voters
    }

    fn listed_voters(&self) -> usize {
        let voters = |list: &ListedMembers| list.iter().filter(|member| !member.is_learner).count();
        self.lists().map(voters).max().unwrap_or(self.members.len())
    }

    /// So many of the voters are a quorum.
    pub fn quorum(&self) -> usize {
        self.voters() / 2 + 1
    }

    /// Whether those that serve hold quorum.
    pub fn has_quorum(&self) -> bool {
        self.serving_voters().count() >= self.quorum()
    }

    /// Whether the cluster has a quorum, whoever holds it; `None`: it cannot be told. Where not all voters are in sight, members tell:
    /// one says that it is healthy when it has just read something through a quorum, and the list of alarms comes through one as well.
    pub fn holds_quorum(&self) -> Option<bool> {
        let out_of_sight = self.voters_out_of_sight();
        if out_of_sight == 0 || self.serving_voters().count() + out_of_sight < self.quorum() {
            return Some(self.has_quorum());
        }
        let reads = |etcd: &EtcdFacts| etcd.leader.is_some() && (etcd.unhealthy.is_none() || !etcd.alarms.is_empty());
        let serving: Vec<bool> = self.serving_together().map(|(_, etcd)| reads(etcd)).collect();
        (!serving.is_empty()).then(|| serving.contains(&true))
    }

    /// The hints for all members that could not be observed, without repeats.
    pub fn failure_hints(&self) -> Vec<String> {
        let hints = self.members.iter().flat_map(|member| member.view.failure.hints.iter().cloned());
        hints.collect::<std::collections::BTreeSet<_>>().into_iter().collect()
    }

    /// Voters that nobody could ask: those that are not declared, those whose host cannot be seen, and those that did not let us
    /// in.
    pub fn voters_out_of_sight(&self) -> usize {
        let seen = self.members.iter().filter(|member| match member.standing {
            Standing::HostUnknown { .. } => false,
            Standing::Silent { kind, .. } => kind.is_unresponsive(),
            _ => true,
        });
        let learners = self.serving_together().filter(|(_, etcd)| etcd.is_learner).count();
        self.voters().saturating_sub(seen.count().saturating_sub(learners))
    }

    /// Members that have data and no process.
    pub fn stopped(&self) -> impl Iterator<Item = Surveyed<'a>> {
        self.members.iter().copied().filter(|member| matches!(member.standing, Standing::Stopped { .. }))
    }

    /// Those of them that vote, by the lists of those that serve together.
    pub fn stopped_voters(&self) -> impl Iterator<Item = Surveyed<'a>> {
        let listed = self.lists().flatten().filter(|listed| !listed.is_learner);
        let voters: BTreeSet<&str> = listed.map(|listed| listed.name.as_str()).collect();
        self.stopped().filter(move |member| voters.contains(member.view.name.as_str()))
    }

    /// The leader, when all that serve together agree on it. Without quorum there is none, whatever they say: one that led goes
    /// on to say so for a while, an old version for good.
    pub fn leader(&self) -> Option<&'a MemberName> {
        self.leader
    }

    fn agreed_leader(&self) -> Option<&'a MemberName> {
        if !self.has_quorum() {
            return None;
        }
        let id = self.agreed(|etcd| etcd.leader)??;
        self.name_of(id)
    }

    /// Where etcd was told to go down, by the members that tell.
    pub fn downgrade_to(&self) -> Option<Minor> {
        self.serving_together().find_map(|(_, etcd)| etcd.downgrade_to)
    }

    pub fn name_of(&self, id: MemberId) -> Option<&'a MemberName> {
        self.members.get(*self.by_id.get(&id)?).map(|member| &member.view.name)
    }

    /// What a member of this id is called: also one that is down, by the lists of the others.
    pub fn listed_name(&self, id: MemberId) -> Option<&'a str> {
        let listed = self.lists().flatten().find(|listed| listed.id == id);
        listed.map(|listed| listed.name.as_str()).filter(|name| !name.is_empty())
    }

    /// A value that all who serve together answer alike; `None` when they differ or nobody serves.
    pub fn agreed<T: PartialEq>(&self, value: impl Fn(&'a EtcdFacts) -> T) -> Option<T> {
        let mut values = self.serving_together().map(|(_, etcd)| value(etcd));
        let first = values.next()?;
        values.all(|other| other == first).then_some(first)
    }
}

/// What speaks for a cluster being the declared one, in the order in which it counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Claim {
    /// Declared members that serve it.
    serving: usize,
    /// Declared members that its list names.
    named: usize,
    /// Those that it names with a peer URL of theirs.
    named_with_url: usize,
}

impl<'a> Surveyed<'a> {
    /// The error and its hints, if the member denied a request.
    pub fn denial(&self) -> Option<(&'a str, &'a [String])> {
        match self.standing {
            Standing::Silent { kind: FailureKind::Denied { error }, .. } => Some((error, &self.view.failure.hints)),
            Standing::Serving { etcd, .. } => Some((etcd.denied.as_ref()?, &etcd.denied_hints)),
            _ => None,
        }
    }

    /// systemd is starting it, and it has written nothing. One that ends at each start is tried again and again: whether a look finds
    /// a process of it is chance.
    pub fn is_starting_without_data(&self) -> bool {
        let service = self.host().and_then(HostFacts::service);
        self.etcd().is_none()
            && self.facts().is_some_and(|facts| !facts.data_dir.has_member)
            && service.is_some_and(|service| service.is_starting())
    }

    /// What tells a process from those of other hosts.
    fn process(&self) -> Option<(&'a str, Option<(u32, u64)>)> {
        let host = self.host()?;
        let own = host.processes.iter().find(|process| process.is_declared_member);
        Some((host.hostname.as_str(), own.map(|process| (process.pid, process.started))))
    }

    pub fn facts(&self) -> Option<&'a MemberFacts> {
        match self.standing {
            Standing::NeverStarted { facts }
            | Standing::Stopped { facts }
            | Standing::Silent { facts, .. }
            | Standing::Serving { facts, .. } => Some(facts),
            Standing::HostUnknown { .. } | Standing::Absent { .. } => None,
        }
    }

    pub fn etcd(&self) -> Option<&'a EtcdFacts> {
        match self.standing {
            Standing::Serving { etcd, .. } => Some(etcd),
            _ => None,
        }
    }

    pub fn host(&self) -> Option<&'a HostFacts> {
        self.view.host.known()
    }

    /// What a member list says of it: by its id; where it does not serve, by its name or else by the peer URLs that it is started
    /// with, for a spec may call it otherwise than etcd does.
    pub fn entry_in<'l>(&self, list: &'l [ListedMember]) -> Option<&'l ListedMember> {
        if let Some(etcd) = self.etcd() {
            // They are sorted by it, as a rule.
            let sorted = list.binary_search_by_key(&etcd.member_id, |listed| listed.id);
            return sorted
                .ok()
                .and_then(|place| list.get(place))
                .or_else(|| list.iter().find(|one| one.id == etcd.member_id));
        }
        let urls = self.peer_urls();
        let is_there = |listed: &&ListedMember| listed.peer_urls.iter().any(|url| urls.contains(&url.as_str()));
        list.iter().find(|listed| listed.name == self.view.name.as_str()).or_else(|| list.iter().find(is_there))
    }

    /// The peer URLs that it is started with.
    fn peer_urls(&self) -> Vec<&'a str> {
        let set = self.facts().and_then(|facts| facts.option("initial-advertise-peer-urls"));
        set.map(|option| option.value.split(',').map(str::trim).collect()).unwrap_or_default()
    }

    /// Digest of what runs now.
    pub fn running_sha256(&self) -> Option<Sha256> {
        match self.standing {
            Standing::Serving { running, .. } => running.and_then(|process| process.exe_sha256),
            _ => None,
        }
    }

    /// The process that runs is not what the binary's path holds now (somebody replaced the file).
    pub fn runs_something_else_than_its_file(&self) -> bool {
        match (self.running_sha256(), self.facts().and_then(|facts| facts.binary.sha256)) {
            (Some(running), Some(file)) => running != file,
            _ => false,
        }
    }
}

fn standing(view: &MemberView) -> Standing<'_> {
    let host = match &view.host {
        Seen::Unknown { why } => return Standing::HostUnknown { why },
        Seen::Known(host) => host,
    };
    let Some(facts) = &host.member else {
        return Standing::Absent { host };
    };
    let running = host.processes.iter().find(|process| process.is_declared_member);
    match &view.etcd {
        Seen::Known(etcd) => Standing::Serving { facts, etcd, running },
        Seen::Unknown { why } if running.is_some() => Standing::Silent { facts, why, kind: &view.failure.kind },
        Seen::Unknown { .. } if facts.data_dir.has_member => Standing::Stopped { facts },
        Seen::Unknown { .. } => Standing::NeverStarted { facts },
    }
}
