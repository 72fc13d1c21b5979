//! The current status of a cluster: each member, the cluster as a whole, and any health problems.

use serde::Serialize;

use crate::drift::{self, Baseline, Check, CheckResult, Drift, Finding, Memory};
use crate::erased::Order as _;
use crate::facts::clocks::ClockSkew;
use crate::facts::holds::Hold;
use crate::facts::identity::CopySource;
use crate::facts::inventory::{EtcdFacts, Inventory};
use crate::facts::survey::{MemberState, Survey, SurveyedMember};
use crate::health::catalogue::Nature;
use crate::health::causes::Cause;
use crate::health::{capacity, links, replication};
use crate::knowledge::Knowledge;
use crate::spec::capabilities::MemberAccess;
use crate::spec::model::{Cluster, DriftPolicy, Toggle};
use crate::units::{
    Bytes, ClusterId, ClusterIdentity, ClusterName, MemberId, MemberName, RaftIndex, RaftTerm, Revision, Timestamp,
    Version,
};

/// The current status of a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Status {
    pub cluster: ClusterName,
    pub declared: Version,
    /// When the cluster was observed, in RFC 3339 format (UTC).
    pub looked_at: Timestamp,
    /// The ID of a run in progress, if any. Whatever it is changing is in an intermediate state.
    pub under_way: Option<String>,
    /// The pauses of unattended work, and the reservation of a stop.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub holds: Vec<Hold>,
    /// The clocks that are wrong.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub clocks: Vec<ClockSkew>,
    /// `None` if no member responds, or if the members serve different clusters and it is unclear which is the declared
    /// one.
    pub cluster_id: Option<ClusterId>,
    /// The declared cluster's identity, which `identity` in the spec pins. Absent if it has never been observed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub identity: Option<ClusterIdentity>,
    /// Set if `restore -as-copy` has built the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copy_of: Option<CopySource>,
    /// The cluster version that all members of that cluster report, or `None` if they disagree. The same applies to the
    /// fields below.
    pub cluster_version: Option<Version>,
    /// The storage version (3.6 and later).
    pub storage_version: Option<Version>,
    pub leader: Option<MemberName>,
    /// `None` if the members serve different clusters and none of them is known to be the declared one.
    pub quorum: Option<Quorum>,
    /// The highest revision that any member of that cluster reports.
    pub revision: Option<Revision>,
    pub members: Vec<MemberStatus>,
    pub wrong: Vec<Finding>,
    /// The root causes of what is wrong, in the order in which to cure them. Some findings may have none.
    pub causes: Vec<Cause>,
    /// The checks of health that should have run and could not.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unknown: Vec<CheckResult>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Quorum {
    pub voters: usize,
    /// The number of voters that make a quorum.
    pub needed: usize,
    /// The number of declared voters that respond.
    pub serving: usize,
    /// How many of the serving voters can fail without losing quorum, assuming that all others are down. Broken links,
    /// voters that do not replicate and stale voters lower it. `None` if they are not a quorum by themselves.
    pub may_fail: Option<usize>,
    /// The number of voters that could not be queried because they are not declared, their host is unreachable, or they
    /// denied access.
    pub out_of_sight: usize,
    /// Whether the cluster has a quorum, according to its members. `None` if that is unknown.
    pub held: Option<bool>,
}

/// A member's role, or why it has none.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, strum::Display)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "DriftRole"))]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum Role {
    Leader,
    Follower,
    Learner,
    /// The member has the data of another cluster and serves that one, whatever its role there.
    Stranger,
    /// The process is running, but etcd does not respond.
    Silent,
    /// The process is running, but quorate lacks the certificate or credentials to query it.
    Unasked,
    /// The member's process is not running.
    Down,
    /// The member was not found on its host.
    NotFound,
    /// The member's host is unreachable.
    Unseen,
    /// An external member does not respond at its client URL.
    Unreachable,
    /// The cluster's only endpoint leads to another member.
    BehindEndpoint,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct MemberStatus {
    pub name: MemberName,
    pub address: String,
    /// The name of the host, such as `root@10.0.0.1` or `local`.
    pub host: String,
    /// The client URLs that the member advertises.
    pub client_urls: Vec<String>,
    pub role: Role,
    /// Why the member is not serving, or the health problem that it reports. `None` if it is healthy.
    pub unwell: Option<String>,
    pub member_id: Option<MemberId>,
    /// The version of the running process.
    pub version: Option<Version>,
    pub binary: Option<String>,
    /// The version of the binary on disk.
    pub binary_version: Option<Version>,
    pub raft_term: Option<RaftTerm>,
    pub raft_index: Option<RaftIndex>,
    pub raft_applied_index: Option<RaftIndex>,
    /// The number of entries that the member has but has not applied yet (3.4 and later).
    pub not_applied: Option<u64>,
    /// The number of entries by which the member lagged behind the leader when the two were queried.
    pub behind_leader: Option<u64>,
    pub revision: Option<Revision>,
    pub db_size: Option<Bytes>,
    pub db_size_in_use: Option<Bytes>,
    /// The database quota, or `None` if there is none or it is unknown.
    pub quota: Option<Bytes>,
    pub alarms: Vec<String>,
    /// What runs the member: its unit and the unit's state, or its process directory.
    pub runs_by: Option<String>,
    pub pid: Option<u32>,
    pub data_dir: Option<String>,
    pub data_dir_free: Option<Bytes>,
}

impl Status {
    /// Returns whether there are no findings.
    pub fn is_healthy(&self) -> bool {
        self.wrong.is_empty()
    }

    /// Returns whether no host could be reached, in which case nothing is known.
    pub fn no_host_reached(&self) -> bool {
        self.members.iter().all(|member| matches!(member.role, Role::Unseen | Role::Unreachable))
    }
}

/// The baseline tells where the members were before. `policy` says whether hashes are expected, and which checks may be
/// unknown.
pub(crate) fn with_baseline(
    cluster: &Cluster,
    policy: &DriftPolicy,
    inventory: &Inventory,
    knowledge: &Knowledge,
    as_left: Option<Baseline>,
    extras: &drift::Extras<'_>,
    now: Timestamp,
) -> Status {
    let survey = Survey::from_inventory(inventory);
    let has_hashes = survey.serving().any(|(_, etcd)| etcd.hash_kv.is_some());
    let policy = DriftPolicy {
        compare_hashes: if has_hashes { Toggle::On } else { policy.compare_hashes },
        ignore: Default::default(),
        ignore_unknown: policy.ignore_unknown.union(&policy.ignore).cloned().collect(),
        ..policy.clone()
    };
    let memory = Memory {
        last_run: Ok(None),
        newest_backup: Ok(None),
        backup_hints: Vec::new(),
        log_until: None,
        log_damage: None,
        as_left,
    };
    let input = drift::Input {
        cluster,
        policy: &policy,
        inventory,
        knowledge,
        releases: &[],
        unit_template: None,
        memory: &memory,
        now,
    };
    let Drift { findings: mut wrong, causes, checks, .. } = drift::find(&input, extras);
    // The health of an undeclared member is unknown, so a cluster with one cannot be called healthy.
    let affects_health = |check: Check| check.nature() == Nature::Unhealthy || check == Check::MemberDeclared;
    wrong.retain(|finding| affects_health(finding.rule));
    Status {
        cluster: cluster.name.clone(),
        declared: cluster.version.clone(),
        looked_at: inventory.taken_at,
        under_way: None,
        holds: inventory.pause_files().collect(),
        clocks: inventory.clock_skews(),
        cluster_id: survey.cluster_id(),
        identity: inventory.own_record().map(|own| own.identity),
        copy_of: inventory.own_record().and_then(|own| own.copy_of.clone()),
        cluster_version: survey.agreed(|etcd| etcd.cluster_version.clone()).flatten(),
        storage_version: survey.agreed(|etcd| etcd.storage_version.clone()).flatten(),
        leader: leader(&survey),
        quorum: quorum(&survey),
        revision: survey.serving_in_cluster().filter_map(|(_, etcd)| etcd.revision).max(),
        members: survey.members.iter().map(|each| member(cluster, &survey, each, knowledge)).collect(),
        unknown: checks.into_iter().filter(|result| result.unknown && affects_health(result.check)).collect(),
        causes: drift::causes_of(&wrong, causes),
        wrong,
    }
}

/// Returns the leader that the responding members report, even if it is undeclared or its host is unreachable.
fn leader(survey: &Survey<'_>) -> Option<MemberName> {
    let named = || survey.listed_name(survey.agreed(|etcd| etcd.leader)??)?.parse().ok();
    survey.leader().cloned().or_else(|| if survey.infer_quorum() == Some(true) { named() } else { None })
}

fn quorum(survey: &Survey<'_>) -> Option<Quorum> {
    if survey.any_serving() && survey.cluster_id().is_none() {
        return None;
    }
    let voters = survey.voters();
    let needed = survey.quorum();
    let serving = survey.serving_voters().count();
    Some(Quorum {
        voters,
        needed,
        serving,
        may_fail: replication::spare_voters(survey),
        out_of_sight: survey.unobserved_voters(),
        held: survey.infer_quorum(),
    })
}

fn role(survey: &Survey<'_>, member: &SurveyedMember<'_>) -> Role {
    match member.status {
        MemberState::HostUnknown { .. } if member.is_behind_endpoint() => Role::BehindEndpoint,
        MemberState::HostUnknown { .. } if member.denial().is_some() => Role::Unasked,
        MemberState::HostUnknown { .. } if let Some(pod) = &member.view.pod => {
            match member.view.failure.kind.is_unresponsive() {
                true if pod.is_running => Role::Silent,
                true => Role::Down,
                false => Role::Unasked,
            }
        }
        MemberState::HostUnknown { .. } if member.view.access() == MemberAccess::EtcdApi => Role::Unreachable,
        MemberState::HostUnknown { .. } => Role::Unseen,
        MemberState::Absent { .. } => Role::NotFound,
        MemberState::NeverStarted { .. } | MemberState::Stopped { .. } => Role::Down,
        MemberState::Silent { kind, .. } if kind.is_unresponsive() => Role::Silent,
        MemberState::Silent { .. } => Role::Unasked,
        MemberState::Serving { etcd, .. } if survey.is_in_other_cluster(etcd) => Role::Stranger,
        MemberState::Serving { etcd, .. } if etcd.is_learner => Role::Learner,
        MemberState::Serving { etcd, .. } if etcd.leader == Some(etcd.member_id) => Role::Leader,
        MemberState::Serving { .. } => Role::Follower,
    }
}

fn health_problem(survey: &Survey<'_>, member: &SurveyedMember<'_>) -> Option<String> {
    match member.status {
        MemberState::HostUnknown { .. } if member.is_behind_endpoint() => {
            links::misses(survey, member).map(|witness| format!("{witness} has no connection to it"))
        }
        MemberState::HostUnknown { why } => Some(why.to_owned()),
        MemberState::Absent { .. } => Some("the member was not found on its host".to_owned()),
        MemberState::NeverStarted { .. } => Some("it is not running, and its data directory has no data".to_owned()),
        MemberState::Stopped { .. } => {
            let ended = member.host().and_then(|host| host.ended.as_ref());
            Some(["it is not running".to_owned()].into_iter().chain(ended.cloned()).collect::<Vec<_>>().join(": "))
        }
        MemberState::Silent { why, .. } => Some(why.to_owned()),
        MemberState::Serving { etcd, .. } => {
            let subject = if etcd.has_timed_out() { "its health check" } else { "it reports" };
            let reported = etcd.unhealthy.as_ref().map(|reported| format!("{subject} {reported}"));
            let shortfall = replication::replicates(survey, member).ok().and_then(|mut problems| problems.pop());
            let reported = reported.or(shortfall.map(|problem| problem.observed));
            let both: Vec<String> = describe_other_cluster(survey, etcd).into_iter().chain(reported).collect();
            (!both.is_empty()).then(|| both.join("; "))
        }
    }
}

/// Describes a member that serves another cluster. If it is unclear which cluster is the declared one, says which one
/// the member serves.
fn describe_other_cluster(survey: &Survey<'_>, etcd: &EtcdFacts) -> Option<String> {
    let own = etcd.cluster_id;
    match survey.cluster_id() {
        Some(id) if id == own => None,
        Some(id) => {
            Some(format!("its data belongs to another cluster: it serves {own}, but the declared cluster is {id}"))
        }
        None if !survey.duplicate_ids().is_empty() => {
            Some("it serves its own separate cluster, as do the others".to_owned())
        }
        None => {
            let others: Vec<String> =
                survey.cluster_ids().iter().filter(|id| **id != own).map(ToString::to_string).collect();
            let others = others.join(" and ");
            Some(format!("it serves {own} and others serve {others}, so it is unclear which is the declared cluster"))
        }
    }
}

fn member(cluster: &Cluster, survey: &Survey<'_>, member: &SurveyedMember<'_>, knowledge: &Knowledge) -> MemberStatus {
    let facts = member.facts();
    let etcd = member.etcd();
    let declared = cluster.members.iter().find(|declared| declared.name == member.view.name);
    let leader =
        survey.serving_in_cluster().find(|(_, etcd)| etcd.leader == Some(etcd.member_id)).map(|(_, etcd)| etcd);
    // Indexes of different clusters' logs are not comparable.
    let leader = leader.filter(|leader| etcd.is_some_and(|etcd| etcd.cluster_id == leader.cluster_id));
    let entries = |ahead: Option<RaftIndex>, behind: Option<RaftIndex>| Some(ahead?.0.saturating_sub(behind?.0));
    let process = member.own_process();
    MemberStatus {
        name: member.view.name.clone(),
        address: declared.map(|declared| declared.address.clone()).unwrap_or_default(),
        host: member.view.host_label.clone(),
        client_urls: etcd.map(client_urls).unwrap_or_default(),
        role: role(survey, member),
        unwell: health_problem(survey, member),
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
        quota: capacity::running_quota(member, knowledge),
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

/// Returns this member's alarms, as reported by any member of its cluster.
fn alarms(survey: &Survey<'_>, member: &SurveyedMember<'_>) -> Vec<String> {
    let Some(own) = member.etcd() else { return Vec::new() };
    let its_cluster = survey.serving().filter(|(_, etcd)| etcd.cluster_id == own.cluster_id);
    let raised = its_cluster.flat_map(|(_, etcd)| &etcd.alarms).filter(|alarm| alarm.member == own.member_id);
    let mut kinds: Vec<String> = raised.map(|alarm| alarm.kind.clone()).collect();
    kinds.order();
    kinds.dedup();
    kinds
}
