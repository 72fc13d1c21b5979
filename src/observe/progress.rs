//! Asks the leader which members its raft counts, and which of them replicate its log.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::etcd::EtcdError;
use crate::facts::inventory::{EtcdFacts, Observed};
use crate::facts::raft::{RaftMembers, RaftProgress, current_leader};
use crate::facts::survey::{MemberState, Survey, SurveyedMember};
use crate::observe::Observation;
use crate::units::{MemberId, RaftIndex};

/// The pauses in milliseconds between two requests, while a member that responds has not caught up. They add up to three
/// seconds, which is three election timeouts at etcd's defaults.
const PAUSES: [u64; 8] = [10, 40, 150, 300, 500, 500, 500, 1000];
/// A member that does not respond is probably down, so it gets only the first of those pauses.
const PAUSES_FOR_UNSEEN: usize = 3;

/// The members whose acknowledgment is worth waiting for.
#[derive(Default)]
pub(crate) struct Awaited {
    pub responding: BTreeSet<MemberId>,
    pub unseen: BTreeSet<MemberId>,
}

/// The observation has just listed the alarms, which appends an entry. So a member that has stopped replicating is behind
/// even in an idle cluster.
pub(crate) async fn look_up(observation: &mut Observation) {
    let survey = Survey::from_inventory(&observation.inventory);
    let members = || survey.serving_in_cluster().map(|(_, etcd)| etcd);
    let Some(id) = current_leader(members()) else { return };
    let Some((view, leader)) = survey.serving_in_cluster().find(|(_, etcd)| etcd.member_id == id) else { return };
    let Some(client) = observation.clients.get(&view.name) else { return };
    let is_unseen = |member: &&SurveyedMember<'_>| {
        matches!(member.status, MemberState::HostUnknown { .. } | MemberState::Silent { .. })
            && !member.is_behind_endpoint()
    };
    let unseen = survey.members.iter().filter(is_unseen).filter_map(|member| member.entry_in(&leader.members));
    let awaited = Awaited {
        responding: members().filter(|etcd| etcd.leader == Some(id)).map(|etcd| etcd.member_id).collect(),
        unseen: unseen.map(|entry| entry.id).collect(),
    };
    let progress = ask(|| client.replicated_indexes(), leader, &awaited).await;
    observation.inventory.progress = Some(match progress {
        Some(progress) => Observed::Known(progress),
        None => Observed::Unknown { why: format!("the leader {} does not report them at /debug/vars", view.name) },
    });
}

/// Returns `None` if the member does not report its progress, or is no longer the leader.
pub(crate) async fn ask<F: Future<Output = Result<BTreeMap<MemberId, RaftIndex>, EtcdError>>>(
    replicated_indexes: impl Fn() -> F,
    leader: &EtcdFacts,
    awaited: &Awaited,
) -> Option<RaftProgress> {
    let mut indexes = replicated_indexes().await.ok()?;
    let newest = indexes.values().copied().max()?;
    for (round, pause) in PAUSES.into_iter().enumerate() {
        let is_behind = |id: &MemberId| indexes.get(id).is_some_and(|index| *index < newest);
        let awaits_unseen = round < PAUSES_FOR_UNSEEN && awaited.unseen.iter().any(is_behind);
        if !awaits_unseen && !awaited.responding.iter().any(is_behind) {
            break;
        }
        tokio::time::sleep(Duration::from_millis(pause)).await;
        indexes = replicated_indexes().await.ok().filter(|indexes| !indexes.is_empty())?;
    }
    Some(progress(leader, &indexes, newest, awaited))
}

fn progress(
    leader: &EtcdFacts,
    indexes: &BTreeMap<MemberId, RaftIndex>,
    newest: RaftIndex,
    awaited: &Awaited,
) -> RaftProgress {
    let mut members = RaftMembers::default();
    for entry in &leader.members {
        members.listed.insert(entry.id, entry.is_learner);
    }
    let mut up_to_date = BTreeSet::new();
    let mut behind = BTreeMap::new();
    for (&id, index) in indexes {
        // etcd does not report the roles here.
        members.counted.insert(id, members.listed.learners.contains(&id));
        // etcd 2 has no alarms to list, so there may be no entry that a stopped member lacks.
        if *index >= newest && (leader.revision.is_some() || awaited.responding.contains(&id)) {
            up_to_date.insert(id);
        } else if awaited.responding.contains(&id) {
            behind.insert(id, newest.0.saturating_sub(index.0));
        }
    }
    RaftProgress { leader: leader.member_id, members, up_to_date, behind }
}
