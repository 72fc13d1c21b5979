//! The part of the gates that counts votes. What a member reports about itself does not show that it votes, so these gates
//! also need the leader's record and the links between the members.

use std::collections::BTreeSet;

use crate::execute::gates::{GateObservation, Judgement, QUORUM_LAG, applied, is_healthy};
use crate::execute::interfaces::environment::Environment;
use crate::facts::inventory::EtcdFacts;
use crate::facts::raft::current_leader;
use crate::health::{raft_voters, replication};
use crate::observe::progress::{self, Awaited};
use crate::plan::model::Gate;
use crate::units::{MemberId, MemberName};

/// Adds what `gates` need besides the members' own responses.
pub(super) async fn gather(world: &Environment<'_>, gates: &[Gate], observation: &mut GateObservation) {
    let mut relied_on: Vec<(&MemberName, &EtcdFacts)> = Vec::new();
    let mut awaited = Awaited::default();
    for (name, facts) in observation.responding() {
        let relies = |gate: &Gate| match gate {
            Gate::QuorumWithout { member, .. } => member != name && !facts.is_learner,
            Gate::Voters { members, .. } => members.contains(name),
            _ => false,
        };
        let awaits = |gate: &Gate| matches!(gate, Gate::CaughtUp { member, .. } if member == name);
        if gates.iter().any(relies) {
            relied_on.push((name, facts));
        }
        if gates.iter().any(|gate| relies(gate) || awaits(gate)) {
            awaited.responding.insert(facts.member_id);
        }
    }
    if awaited.responding.is_empty() {
        return;
    }
    let leader = current_leader(observation.responding().map(|(_, facts)| facts));
    let leader = observation.responding().find(|(_, facts)| Some(facts.member_id) == leader);
    let ask_leader = async {
        let (name, facts) = leader?;
        let client = world.member(name).ok()?.client;
        progress::ask(|| client.replicated_indexes(), facts, &awaited).await
    };
    let (progress, broken_links) = tokio::join!(ask_leader, world.observer.broken_links(&relied_on));
    observation.progress = progress;
    observation.broken_links = broken_links;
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

/// Checks that raft counts the listed voters, and that the members that the gate relies on reach each other.
pub(super) fn check_voters_and_links(observation: &GateObservation, judgement: &mut Judgement) {
    if let Some(progress) = observation.progress.as_ref().filter(|progress| progress.members.are_stale())
        && let Some(leader) = observation.name_of(progress.leader)
    {
        let name_of = |id| observation.name_of(id).map_or_else(|| format!("member {id}"), MemberName::to_string);
        judgement.blame(leader, format!("raft on {leader} {}", raft_voters::describe(&progress.members, name_of)));
    }
    for [one, other] in &observation.broken_links {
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
    check_voters_and_links(observation, judgement);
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
