//! Status: each member as it is right now, what they are together, and what is not well.

use serde::Serialize;
use time::OffsetDateTime;

use crate::drift::checks::Nature;
use crate::drift::{self, Check, Finding, Memory};
use crate::knowledge::Knowledge;
use crate::observe::inventory::{EtcdFacts, Inventory};
use crate::plan::survey::{Standing, Survey, Surveyed};
use crate::spec::model::{Cluster, DriftPolicy};
use crate::units::{Bytes, ClusterId, ClusterName, MemberId, MemberName, RaftIndex, RaftTerm, Revision, Version};

/// A cluster as it is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Status {
    pub cluster: ClusterName,
    pub declared: Version,
    /// RFC 3339, UTC.
    pub looked_at: String,
    /// A run that goes on right now: what it changes is not as it was, and not yet as it will be.
    pub under_way: Option<String>,
    /// `None` where nobody answers, or members serve different clusters and it cannot be told which is the declared one.
    pub cluster_id: Option<ClusterId>,
    /// As all members of that cluster tell it, so with those below; `None` where they do not agree.
    pub cluster_version: Option<Version>,
    /// 3.6+.
    pub storage_version: Option<Version>,
    pub leader: Option<MemberName>,
    /// `None`: it cannot be told, for members serve different clusters, and none of these is known to be the declared one.
    pub quorum: Option<Quorum>,
    /// The newest that any member of that cluster tells.
    pub revision: Option<Revision>,
    pub members: Vec<MemberStatus>,
    pub wrong: Vec<Finding>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Quorum {
    pub voters: usize,
    /// So many have to answer.
    pub needed: usize,
    /// Voters among the declared members that do.
    pub serving: usize,
    /// How many of these may fail until there is no quorum, were all others down; `None`: with these alone there is none.
    pub may_fail: Option<usize>,
    /// Voters that could not be asked: they are not declared, their host cannot be seen, or they did not let us in.
    pub out_of_sight: usize,
    /// Whether there is a quorum now, by what members say of themselves; `None`: it cannot be told.
    pub held: Option<bool>,
}

/// What a member is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "DriftRole"))]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    Leader,
    Follower,
    Learner,
    /// It serves another cluster than the declared one: its data is of that. Whether it leads there is no matter here.
    Stranger,
    /// Its process runs, and etcd does not answer.
    Silent,
    /// Its process runs, and could not be asked: for want of a certificate, or of a user that it lets in.
    Unasked,
    /// No process of it runs.
    Down,
    /// Nothing on its host looks like it.
    NotFound,
    /// Its host was not seen.
    Unseen,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct MemberStatus {
    pub name: MemberName,
    pub address: String,
    /// How the host is called: `root@10.0.0.1`, `local`.
    pub host: String,
    /// Where clients reach it, as it tells them.
    pub client_urls: Vec<String>,
    pub role: Role,
    /// Why it does not serve, or what it says of its health; `None` where it is well.
    pub unwell: Option<String>,
    pub member_id: Option<MemberId>,
    /// Of the process.
    pub version: Option<Version>,
    pub binary: Option<String>,
    /// Of the file that it is started from.
    pub binary_version: Option<Version>,
    pub raft_term: Option<RaftTerm>,
    pub raft_index: Option<RaftIndex>,
    pub raft_applied_index: Option<RaftIndex>,
    /// Entries that it has and has not applied yet; 3.4+.
    pub not_applied: Option<u64>,
    /// Entries that the leader has and this member had not, when each was asked.
    pub behind_leader: Option<u64>,
    pub revision: Option<Revision>,
    pub db_size: Option<Bytes>,
    pub db_size_in_use: Option<Bytes>,
    /// `None`: not known, or there is none.
    pub quota: Option<Bytes>,
    pub alarms: Vec<String>,
    /// How it is run: its unit and how that stands, or its folder.
    pub runs_by: Option<String>,
    pub pid: Option<u32>,
    pub data_dir: Option<String>,
    pub data_dir_free: Option<Bytes>,
}

impl Status {
    /// Nothing is wrong.
    #[must_use]
    pub fn is_well(&self) -> bool {
        self.wrong.is_empty()
    }

    /// No host could be looked at: then nothing is known.
    #[must_use]
    pub fn is_blind(&self) -> bool {
        self.members.iter().all(|member| member.role == Role::Unseen)
    }
}

/// Tells what one look saw.
#[must_use]
pub fn of(cluster: &Cluster, inventory: &Inventory, knowledge: &Knowledge, now: OffsetDateTime) -> Status {
    let survey = Survey::of(inventory);
    let (policy, memory) =
        (DriftPolicy::default(), Memory { last_run: Ok(None), newest_backup: Ok(None), as_left: None });
    let input = drift::Input { cluster, policy: &policy, inventory, knowledge, releases: &[], memory: &memory, now };
    let mut wrong = drift::find(&input).findings;
    // How a member is that nobody has declared is not known: with it the cluster is not known to be well.
    let is_of_now = |check: Check| check.nature() == Nature::Unwell || check == Check::MemberDeclared;
    wrong.retain(|finding| is_of_now(finding.check));
    Status {
        cluster: cluster.name.clone(),
        declared: cluster.version.clone(),
        looked_at: inventory.taken_at.clone(),
        under_way: None,
        cluster_id: survey.cluster_id(),
        cluster_version: survey.agreed(|etcd| etcd.cluster_version.clone()).flatten(),
        storage_version: survey.agreed(|etcd| etcd.storage_version.clone()).flatten(),
        leader: leader(&survey),
        quorum: quorum(&survey),
        revision: survey.serving_together().filter_map(|(_, etcd)| etcd.revision).max(),
        members: survey.members.iter().map(|each| member(cluster, &survey, each, knowledge)).collect(),
        wrong,
    }
}

/// Also one that is not declared, or whose host cannot be seen: those that answer name it.
fn leader(survey: &Survey<'_>) -> Option<MemberName> {
    let named = || survey.listed_name(survey.agreed(|etcd| etcd.leader)??)?.parse().ok();
    survey.leader().cloned().or_else(|| named().filter(|_| survey.holds_quorum() == Some(true)))
}

fn quorum(survey: &Survey<'_>) -> Option<Quorum> {
    if survey.anybody_serves() && survey.cluster_id().is_none() {
        return None;
    }
    let (voters, needed, serving) = (survey.voters(), survey.quorum(), survey.serving_voters().count());
    Some(Quorum {
        voters,
        needed,
        serving,
        may_fail: serving.checked_sub(needed),
        out_of_sight: survey.voters_out_of_sight(),
        held: survey.holds_quorum(),
    })
}

/// The size of its database at which a member stops to take writes; `None` where there is no bound, or none is known.
/// Versions before 3.0 have no database, and no such option.
pub fn quota(member: &Surveyed<'_>, knowledge: &Knowledge) -> Option<Bytes> {
    let flag = knowledge.flag("quota-backend-bytes")?;
    let set = member.facts()?.option(&flag.name).map(|option| option.value.as_str());
    // Below zero there is none.
    flag.effective(set, &member.etcd()?.server_version)?.trim().parse().ok().map(Bytes)
}

fn role(survey: &Survey<'_>, member: &Surveyed<'_>) -> Role {
    match member.standing {
        Standing::HostUnknown { .. } => Role::Unseen,
        Standing::Absent { .. } => Role::NotFound,
        Standing::NeverStarted { .. } | Standing::Stopped { .. } => Role::Down,
        Standing::Silent { kind, .. } if kind.is_unresponsive() => Role::Silent,
        Standing::Silent { .. } => Role::Unasked,
        Standing::Serving { etcd, .. } if survey.is_stranger(etcd) => Role::Stranger,
        Standing::Serving { etcd, .. } if etcd.is_learner => Role::Learner,
        Standing::Serving { etcd, .. } if etcd.leader == Some(etcd.member_id) => Role::Leader,
        Standing::Serving { .. } => Role::Follower,
    }
}

fn unwell(survey: &Survey<'_>, member: &Surveyed<'_>) -> Option<String> {
    match member.standing {
        Standing::HostUnknown { why } => Some(why.to_owned()),
        Standing::Absent { .. } => Some("nothing on its host looks like this member".to_owned()),
        Standing::NeverStarted { .. } => {
            Some("it does not run, and has no data where it is configured to have it".to_owned())
        }
        Standing::Stopped { .. } => {
            let ended = member.host().and_then(|host| host.ended.as_ref());
            Some(["no process of it runs".to_owned()].into_iter().chain(ended.cloned()).collect::<Vec<_>>().join(": "))
        }
        Standing::Silent { why, .. } => Some(why.to_owned()),
        Standing::Serving { etcd, .. } => {
            let said = etcd.unhealthy.as_ref().map(|said| format!("it says {said}"));
            let both: Vec<String> = elsewhere(survey, etcd).into_iter().chain(said).collect();
            (!both.is_empty()).then(|| both.join("; "))
        }
    }
}

/// That it serves another cluster, or, where it cannot be told which is the declared one, which it serves.
fn elsewhere(survey: &Survey<'_>, etcd: &EtcdFacts) -> Option<String> {
    let own = etcd.cluster_id;
    match survey.cluster_id() {
        Some(id) if id == own => None,
        Some(id) => Some(format!("its data is of another cluster: it serves {own}, and the declared one is {id}")),
        None if !survey.namesakes().is_empty() => Some("it serves a cluster of its own, as the others do".to_owned()),
        None => {
            let others: Vec<String> =
                survey.cluster_ids().iter().filter(|id| **id != own).map(ToString::to_string).collect();
            let others = others.join(" and ");
            Some(format!("it serves {own}, others serve {others}: which is the declared cluster cannot be told"))
        }
    }
}

fn member(cluster: &Cluster, survey: &Survey<'_>, member: &Surveyed<'_>, knowledge: &Knowledge) -> MemberStatus {
    let (facts, etcd) = (member.facts(), member.etcd());
    let declared = cluster.members.iter().find(|declared| declared.name == member.view.name);
    let leader = survey.serving_together().find(|(_, etcd)| etcd.leader == Some(etcd.member_id)).map(|(_, etcd)| etcd);
    // Indexes of two logs have nothing to do with each other.
    let leader = leader.filter(|leader| etcd.is_some_and(|etcd| etcd.cluster_id == leader.cluster_id));
    let entries = |ahead: Option<RaftIndex>, behind: Option<RaftIndex>| Some(ahead?.0.saturating_sub(behind?.0));
    let process = member.host().and_then(|host| host.processes.iter().find(|process| process.is_declared_member));
    MemberStatus {
        name: member.view.name.clone(),
        address: declared.map(|declared| declared.address.clone()).unwrap_or_default(),
        host: member.view.host_label.clone(),
        client_urls: etcd.map(client_urls).unwrap_or_default(),
        role: role(survey, member),
        unwell: unwell(survey, member),
        member_id: etcd.map(|etcd| etcd.member_id),
        version: etcd.map(|etcd| etcd.server_version.clone()),
        binary: facts.map(|facts| facts.binary.path.clone()),
        binary_version: facts.and_then(|facts| facts.binary.version.clone()),
        raft_term: etcd.and_then(|etcd| etcd.raft_term),
        raft_index: etcd.and_then(|etcd| etcd.raft_index),
        raft_applied_index: etcd.and_then(|etcd| etcd.raft_applied_index),
        not_applied: etcd.and_then(|etcd| entries(etcd.raft_index, etcd.raft_applied_index)),
        behind_leader: etcd.and_then(|etcd| entries(leader?.raft_index, etcd.raft_index)),
        revision: etcd.and_then(|etcd| etcd.revision),
        db_size: etcd.and_then(|etcd| etcd.db_size),
        db_size_in_use: etcd.and_then(|etcd| etcd.db_size_in_use),
        quota: quota(member, knowledge),
        alarms: alarms(survey, member),
        runs_by: member.host().and_then(|host| host.service()?.describe_status(facts.is_some())),
        pid: process.map(|process| process.pid),
        data_dir: facts.map(|facts| facts.data_dir.path.clone()),
        data_dir_free: facts.map(|facts| facts.data_dir.free),
    }
}

fn client_urls(etcd: &EtcdFacts) -> Vec<String> {
    let own = etcd.members.iter().find(|listed| listed.id == etcd.member_id);
    own.map(|listed| listed.client_urls.clone()).unwrap_or_default()
}

/// Those that any member of its cluster tells of this one.
fn alarms(survey: &Survey<'_>, member: &Surveyed<'_>) -> Vec<String> {
    let Some(own) = member.etcd() else { return Vec::new() };
    let its_cluster = survey.serving().filter(|(_, etcd)| etcd.cluster_id == own.cluster_id);
    let told = its_cluster.flat_map(|(_, etcd)| &etcd.alarms).filter(|alarm| alarm.member == own.member_id);
    let mut kinds: Vec<String> = told.map(|alarm| alarm.kind.clone()).collect();
    kinds.sort();
    kinds.dedup();
    kinds
}
