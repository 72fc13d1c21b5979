//! Decides what a backup contains, which member it is taken from, and which release verifies it.

use crate::facts::inventory::{EtcdFacts, MemberFacts};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::health::cluster::is_cheap_member;
use crate::knowledge::{Feature, KeySpace, Knowledge};
use crate::plan::base::transition::Transition;
use crate::plan::model::{BackupAction, V2Backup, V3Backup};
use crate::spec::model::{Cluster, Verify};
use crate::units::{Bytes, Version};

/// Returns the backup action that uses the tools of release `tools`, or `None` if no member is serving.
pub fn action(cluster: &Cluster, survey: &Survey<'_>, knowledge: &Knowledge, tools: &Version) -> Option<BackupAction> {
    let source = source(survey)?;
    let etcd = source.etcd()?;
    let features = knowledge.features(&etcd.server_version);
    let v3 = knowledge.backup_rules(&etcd.server_version).any(|rule| rule.saves == KeySpace::V3).then(|| V3Backup {
        not_older_than: survey.serving_in_cluster().filter_map(|(_, etcd)| etcd.revision).max().unwrap_or_default(),
        compare_by_hash_kv: features.has(Feature::HashKv)
            && knowledge.features(tools).has(Feature::HashKv)
            && survey.serving().all(|(_, etcd)| is_cheap_member(etcd)),
    });
    // An upgrade to a release without the v2 store makes sure by itself that no unserved key is left.
    let is_left_to_upgrade = etcd.v2_keys.is_none() && !knowledge.backs_up_v2(tools);
    // A version without v3 has only v2 keys, so they are backed up even if there are none.
    let holds_v2 = v3.is_none() || (has_v2_keys(&source) && !is_left_to_upgrade);
    let saves_v2 = holds_v2 && knowledge.backs_up_v2(&etcd.server_version);
    let v2 = if saves_v2 {
        source.facts().map(|facts| V2Backup {
            data_dir: facts.data_dir.path.clone(),
            wal_dir: facts.data_dir.wal_dir.clone(),
            size: v2_size(facts, Some(etcd)),
        })
    } else {
        None
    };
    Some(BackupAction {
        member: source.view.name.clone(),
        verify: cluster.backup.verify,
        v3,
        v2,
        tools: tools.clone(),
        interval: None,
        follows_change: false,
    })
}

/// Returns whether the member may have v2 keys, even if its v2 API is off.
pub fn has_v2_keys(member: &SurveyedMember<'_>) -> bool {
    if let Some(keys) = member.etcd().and_then(|etcd| etcd.v2_keys) {
        return keys > 0;
    }
    let Some(facts) = member.facts() else { return false };
    match &facts.data_dir.v2_left {
        Some(left) => left.keys > 0 || left.may_have_more,
        // The search has failed, or is yet to be made.
        None => facts.data_dir.newest_snap.as_ref().is_some_and(|snap| snap.v2_keys),
    }
}

/// Returns the release whose tools verify the backup before a rung. A downgrade's test restore needs the release that
/// wrote the data.
pub fn tools<'w>(cluster: &Cluster, path: &'w Transition) -> &'w Version {
    match cluster.backup.verify {
        Verify::Restore if path.is_downgrade() => &path.from,
        Verify::Restore | Verify::Hash => &path.to,
    }
}

/// Returns the program that takes the v2 backup on the member's host, if one is needed.
pub fn host_program(action: &BackupAction) -> Option<String> {
    action.v2.is_some().then(|| "etcdctl".to_owned())
}

/// Returns the member to back up: the leader, which has all acknowledged writes, otherwise any member serving in the
/// cluster.
pub fn source<'a>(survey: &Survey<'a>) -> Option<SurveyedMember<'a>> {
    let leader = survey.leader();
    let is_in_cluster = |etcd: &EtcdFacts| survey.cluster_id() == Some(etcd.cluster_id);
    let serving = survey.members.iter().filter(|member| member.etcd().is_some_and(is_in_cluster));
    let is_denied = |member: &SurveyedMember<'_>| member.etcd().is_some_and(|etcd| etcd.denied.is_some());
    serving.min_by_key(|member| (is_denied(member), Some(&member.view.name) != leader)).copied()
}

/// Estimates a member's v2 data as the guides do, by the size of its newest raft snapshot. Later writes, or all writes
/// if there is no snapshot, are only in the WAL, so the size of the keys themselves is used if it is larger.
pub fn v2_size(facts: &MemberFacts, etcd: Option<&EtcdFacts>) -> Option<Bytes> {
    let on_disk = facts.data_dir.newest_snap.as_ref().map(|snap| snap.size).or(facts.data_dir.log_size);
    on_disk.max(etcd.and_then(|etcd| etcd.v2_size))
}
