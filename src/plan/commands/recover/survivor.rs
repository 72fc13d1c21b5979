//! The members that a cluster can be recovered from, and how one is proven before a recovery depends on it.

use super::RecoveryRequest;
use crate::facts::inventory::{Alarm, EtcdFacts, ListedMember, MemberFacts};
use crate::facts::survey::SurveyedMember;
use crate::facts::url_list;
use crate::health::capacity::DISK_HEADROOM;
use crate::knowledge::{Feature, Knowledge};
use crate::plan::base::input::Input;
use crate::plan::changes::membership::joining::{all_as_flags, instead_of_config_file, split_urls};
use crate::plan::changes::membership::trial::Existing;
use crate::plan::preconditions::checks::hosts::rollback_point_size;
use crate::plan::preconditions::needs::{Proof, ProofVerdict};
use crate::spec::model::{Cluster, Member};
use crate::units::{Bytes, ClusterId, MemberId, MemberName, RaftIndex, Version};

/// A member with data that it can start on.
#[derive(Clone)]
pub struct Survivor<'a> {
    pub declared: &'a Member,
    pub member: SurveyedMember<'a>,
    pub facts: &'a MemberFacts,
    /// The version of the binary that it will start with.
    pub version: &'a Version,
    pub id: MemberId,
    pub cluster_id: ClusterId,
    /// The last entry that it knows to be committed. A forced start discards all later ones.
    pub commit: RaftIndex,
    /// The last entry in its log, if that was read.
    pub last: Option<RaftIndex>,
    /// Why it is chosen, for the plan.
    pub reason: &'static str,
}

impl<'a> Survivor<'a> {
    /// Returns the member as a survivor, or why it is none.
    pub fn new(
        declared: &'a Member,
        member: SurveyedMember<'a>,
        request: &RecoveryRequest,
    ) -> Result<Self, &'static str> {
        member.host().ok_or("its host cannot be reached")?;
        let facts = member.facts().filter(|facts| facts.data_dir.has_member).ok_or("it has no data")?;
        if member.etcd().is_some_and(|etcd| etcd.is_learner) {
            return Err("it is a learner");
        }
        let (id, cluster_id, commit, last) = match (member.etcd(), request.logs.get(&declared.name)) {
            (Some(etcd), _) => (etcd.member_id, etcd.cluster_id, etcd.raft_index.unwrap_or_default(), None),
            (None, Some(log)) => (log.member_id, log.cluster_id, log.commit, Some(log.last)),
            (None, None) => return Err("its WAL is missing or unreadable"),
        };
        if member.etcd().is_none() && facts.data_dir.db_size.is_none() {
            return Err("it has no database file");
        }
        let version = facts.binary.version.as_ref().ok_or("its binary is missing or does not run")?;
        let reason = "it has the newest log";
        Ok(Self { declared, member, facts, version, id, cluster_id, commit, last, reason })
    }

    pub fn name(&self) -> &'a MemberName {
        &self.declared.name
    }

    /// Returns why etcd could not, or should not, make a cluster of this member, according to a member that responds.
    pub fn objection(&self, witness: &EtcdFacts) -> Option<&'static str> {
        let is_corrupt = |alarm: &Alarm| alarm.kind == Alarm::CORRUPT && alarm.member == self.id;
        match witness.members.iter().find(|listed| listed.id == self.id) {
            _ if witness.cluster_id != self.cluster_id => None,
            Some(listed) if listed.is_learner => Some("it is a learner"),
            Some(_) => witness.alarms.iter().any(is_corrupt).then_some("it has a CORRUPT alarm"),
            None => Some("it is not in the member list"),
        }
    }

    /// Returns the extra arguments of its forced start.
    pub fn forced_arguments(&self, knowledge: &Knowledge) -> Vec<String> {
        let mut arguments =
            match self.facts.container.as_ref().filter(|container| container.file_kind.starts_container()) {
                Some(_) => all_as_flags(self.facts, self.version, knowledge),
                None => instead_of_config_file(self.facts, self.version, knowledge),
            };
        if !knowledge.features(self.version).has(Feature::ForcedStartKeepsApplied) {
            // The database may contain entries that the log loses, so members that replay the log would differ from the
            // survivor. After a raft snapshot and a restart, they get its database instead.
            arguments.push("--snapshot-count=1".to_owned());
        }
        arguments.push("--force-new-cluster=true".to_owned());
        arguments
    }

    /// Returns the proof that is still due after `verdict`.
    pub fn missing_proof(&self, verdict: Option<&ProofVerdict>, knowledge: &Knowledge) -> Option<Proof> {
        match verdict {
            // A copy with stale voters would never elect itself.
            None if self.facts.data_dir.free >= self.space_for_copy() && self.member.stale_snapshot().is_none() => {
                Some(Proof::Trial(self.forced_trial(knowledge)))
            }
            None | Some(ProofVerdict::NotTried) => Some(Proof::ReadOnly(self.id)),
            Some(_) => None,
        }
    }

    pub fn forced_trial(&self, knowledge: &Knowledge) -> crate::site::Trial {
        let arch = self.member.host().map_or("", |host| host.arch.as_str());
        let member = Existing { facts: self.facts, version: self.version, arch, knowledge };
        member.of_forced_start(&self.forced_arguments(knowledge))
    }

    /// Returns whether a copy of its data fits next to the original.
    pub fn has_space_for_copy(&self) -> bool {
        let data = &self.facts.data_dir;
        data.beside.map_or(data.free, |beside| beside.free) >= self.space_for_copy()
    }

    /// A backup of its files needs the store, and has no v2 keys.
    pub fn can_be_backed_up(&self, input: &Input<'_>) -> bool {
        let is_store_down =
            input.inventory.identity.as_ref().is_some_and(|found| matches!(found.backups, Some(Err(_))));
        let has_v2_keys = self.member.etcd().is_some_and(|etcd| etcd.v2_keys > Some(0));
        self.facts.data_dir.db_size.is_some() && !is_store_down && !has_v2_keys
    }

    pub fn space_for_copy(&self) -> Bytes {
        Bytes(rollback_point_size(self.facts).0.saturating_add(DISK_HEADROOM.0))
    }

    pub fn peer_urls(&self, cluster: &Cluster) -> Vec<String> {
        let entry = self.member.etcd().and_then(|etcd| etcd.members.iter().find(|listed| listed.id == self.id));
        let known = entry.map(|entry| entry.peer_urls.clone()).or_else(|| self.urls("initial-advertise-peer-urls"));
        known.unwrap_or_else(|| vec![cluster.peer_url(self.declared)])
    }

    /// Returns what the member will report as a cluster of one, as far as that is known.
    pub fn alone(&self, cluster: &Cluster) -> EtcdFacts {
        let etcd = self.member.etcd();
        let alarms = etcd.into_iter().flat_map(|etcd| &etcd.alarms);
        let entry = ListedMember {
            id: self.id,
            name: self.facts.option("name").map_or_else(|| self.name().to_string(), |name| name.value.clone()),
            peer_urls: self.peer_urls(cluster),
            client_urls: self.urls("advertise-client-urls").unwrap_or_else(|| vec![cluster.client_url(self.declared)]),
            is_learner: false,
        };
        EtcdFacts {
            member_id: self.id,
            cluster_id: self.cluster_id,
            server_version: self.version.clone(),
            cluster_version: Some(self.version.clone()),
            storage_version: None,
            downgrade_to: None,
            unhealthy: None,
            leader: Some(self.id),
            raft_term: None,
            raft_index: Some(self.commit),
            raft_applied_index: None,
            revision: etcd.and_then(|etcd| etcd.revision),
            db_size: etcd.and_then(|etcd| etcd.db_size).or(self.facts.data_dir.db_size),
            db_size_in_use: None,
            is_learner: false,
            members: vec![entry].into(),
            alarms: alarms.filter(|alarm| alarm.kind == Alarm::NO_SPACE && alarm.member == self.id).cloned().collect(),
            v2_keys: etcd.and_then(|etcd| etcd.v2_keys),
            v2_size: etcd.and_then(|etcd| etcd.v2_size),
            v2_others: Vec::new(),
            v3_keys: etcd.and_then(|etcd| etcd.v3_keys),
            hash_kv: None,
            watch_streams: None,
            auth_enabled: etcd.and_then(|etcd| etcd.auth_enabled),
            denied: None,
            denied_hints: Vec::new(),
            metrics: None,
        }
    }

    fn urls(&self, option: &str) -> Option<Vec<String>> {
        url_list::value(self.facts, option).map(split_urls)
    }
}

impl ProofVerdict {
    /// Returns why the member cannot be the survivor.
    pub(super) fn objection(&self) -> Option<String> {
        match self {
            Self::Served | Self::Intact | Self::NotTried | Self::TimedOut => None,
            Self::Exited { fatal: Some(fatal) } => Some(format!("a copy of its data exits at startup: {fatal}")),
            Self::Exited { fatal: None } => Some("a copy of its data exits at startup".to_owned()),
            Self::Unusable { seen } => Some(seen.clone()),
            Self::Damaged(damage) => Some(damage.to_string()),
        }
    }
}
