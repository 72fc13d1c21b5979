//! The part of the gates that counts votes. What a member reports about itself does not show that it votes, so these gates
//! also need the leader's record and the links between the members.

use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::sync::Arc;

use crate::erased::CollectMap as _;
use crate::etcd::Metrics;
use crate::execute::gates::{GateObservation, Judgement, QUORUM_LAG, applied, is_healthy};
use crate::execute::interfaces::environment::Environment;
use crate::execute::interfaces::environment::Links;
use crate::facts::inventory::EtcdFacts;
use crate::facts::raft::current_leader;
use crate::health::{raft_voters, replication};
use crate::observe::progress::{self, Awaited};
use crate::plan::model::Gate;
use crate::units::{MemberId, MemberName};

/// Whose links and progress to look up.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Extent {
    /// Only of the members that the gates rely on.
    Needed,
    /// Of every voter, so that the gates before the next stop can be judged on the same observation.
    AllVoters,
}

/// Adds what `gates` need besides the members' own responses, and returns the metrics that were read for that.
pub(super) async fn gather(
    world: &Environment<'_>,
    (gates, extent): (&[Gate], Extent),
    observation: &mut GateObservation,
) -> BTreeMap<MemberName, Arc<Metrics>> {
    let mut relied_on: Vec<(&MemberName, &EtcdFacts)> = Vec::new();
    let mut awaited = Awaited::default();
    for (name, facts) in observation.responding() {
        let relies = |gate: &Gate| match gate {
            Gate::QuorumWithout { member, .. } => member != name && !facts.is_learner,
            Gate::Voters { members, .. } => members.contains(name),
            _ => false,
        };
        let awaits = |gate: &Gate| matches!(gate, Gate::CaughtUp { member, .. } if member == name);
        if gates.iter().any(relies) || (extent == Extent::AllVoters && !facts.is_learner) {
            relied_on.push((name, facts));
        }
        if gates.iter().any(|gate| relies(gate) || awaits(gate)) {
            awaited.responding.insert(facts.member_id);
        }
    }
    if awaited.responding.is_empty() && relied_on.is_empty() {
        return BTreeMap::new();
    }
    let leader = current_leader(observation.responding().map(|(_, facts)| facts));
    let leader = observation.responding().find(|(_, facts)| Some(facts.member_id) == leader);
    let ask_leader = async {
        let (name, facts) = leader?;
        let client = world.member(name).ok()?.client;
        progress::ask(|| client.replicated_indexes(), facts, &awaited).await
    };
    let (progress, Links { broken, metrics }) = tokio::join!(ask_leader, world.observer.links(&relied_on));
    observation.progress = progress;
    observation.broken_links = broken;
    observation.watch_streams =
        metrics.iter().filter_map(|(name, metrics)| Some((name.clone(), metrics.watch_streams?))).collect_map();
    metrics
}

/// Blames the member unless it replicates, and returns whether it does.
pub(super) fn replicates(
    observation: &GateObservation,
    name: &MemberName,
    facts: &EtcdFacts,
    judgement: &mut Judgement,
) -> bool {
    let shortfall = replication::shortfall(facts, facts.leader, observation.progress.as_ref());
    if let Some(shortfall) = shortfall {
        judgement.blame(name, format!("{name} {shortfall}"));
    }
    shortfall.is_none()
}

/// Checks that raft counts the listed voters.
pub(super) fn check_voters(observation: &GateObservation, judgement: &mut Judgement) {
    if let Some(progress) = observation.progress.as_ref().filter(|progress| progress.members.are_stale())
        && let Some(leader) = observation.name_of(progress.leader)
    {
        let name_of = |id| observation.name_of(id).map_or_else(|| format!("member {id}"), MemberName::to_string);
        judgement.blame(leader, format!("raft on {leader} {}", raft_voters::describe(&progress.members, name_of)));
    }
}

/// Checks that the members of each pair that the gate relies on reach each other.
pub(super) fn check_links(
    observation: &GateObservation,
    relies_on: impl Fn(&[MemberName; 2]) -> bool,
    judgement: &mut Judgement,
) {
    for [one, other] in observation.broken_links.iter().filter(|pair| relies_on(pair)) {
        judgement.culprits.insert(other.clone());
        judgement.blame(one, format!("{one} and {other} cannot reach each other"));
    }
}

pub(super) fn quorum_without(
    observation: &GateObservation,
    stopped: &MemberName,
    tolerates_no_space: bool,
    judgement: &mut Judgement,
) {
    let voters: BTreeSet<MemberId> = observation
        .responding()
        .flat_map(|(_, facts)| &facts.members)
        .filter(|member| !member.is_learner)
        .map(|member| member.id)
        .collect();
    let leader = current_leader(observation.responding().map(|(_, facts)| facts));
    let leader_index = observation.leader().and_then(|leader| observation.facts(leader)).and_then(applied);
    let mut ready = 0;
    for (name, facts) in observation.responding().filter(|(name, _)| *name != stopped) {
        let follows = leader.is_some() && facts.leader == leader;
        if !voters.contains(&facts.member_id) || !is_healthy(facts, tolerates_no_space) || !follows {
            continue;
        }
        match (leader_index, applied(facts)) {
            (Some(leader), Some(own)) if leader.0.saturating_sub(own.0) > QUORUM_LAG.0 => {
                judgement.blame(name, format!("{name} is {} entries behind the leader", leader.0 - own.0));
            }
            _ if replicates(observation, name, facts, judgement) => ready += 1,
            _ => {}
        }
    }
    check_voters(observation, judgement);
    check_links(observation, |pair| !pair.contains(stopped), judgement);
    let quorum = voters.len() / 2 + 1;
    if voters.is_empty() || ready < quorum {
        judgement.blame(
            stopped,
            format!(
                "without {stopped}, only {ready} of {} voters would be serving, but quorum is {quorum}",
                voters.len()
            ),
        );
    }
}
