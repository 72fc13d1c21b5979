//! Evaluates gates, as pure functions of one fresh observation of the cluster.

pub(super) mod alarm;
pub(super) mod observer;
mod votes;
pub mod wait;
mod watched;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::erased::Order as _;
use crate::execute::interfaces::error::ExecuteError;
use crate::facts::inventory::{Alarm, EtcdFacts, ListedMember, Observed};
use crate::facts::raft::RaftProgress;
use crate::plan::model::{Gate, MemberAction};
use crate::plan::preconditions::checks::quorum::MIN_VOTERS;
use crate::units::{MemberId, MemberName, Minor, RaftIndex, RaftTerm, Sha256, Version};

/// How far a voter may lag behind the leader and still count as caught up when another member is about to be stopped.
pub const QUORUM_LAG: RaftIndex = RaftIndex(1000);

/// An observation of all members at one time.
#[derive(Debug, Clone, Default)]
pub struct GateObservation {
    pub members: BTreeMap<MemberName, Observed<EtcdFacts>>,
    /// The digest of each member's running binary, if it was checked.
    pub running: BTreeMap<MemberName, Sha256>,
    /// The members whose process is known not to be running.
    pub dead: BTreeSet<MemberName>,
    /// The leader's record of the members. It is looked up, like `broken_links`, once the gates pass without it.
    pub progress: Option<RaftProgress>,
    pub broken_links: Vec<[MemberName; 2]>,
    /// The open watch streams of the members whose links were tried.
    pub watch_streams: BTreeMap<MemberName, u64>,
    /// The watched members that have applied writes since their start, and committed none.
    pub uncommitted: BTreeSet<MemberName>,
    /// The watched members whose process is no longer the one that the run has started.
    pub restarted: BTreeSet<MemberName>,
}

/// The result of evaluating a step's gates.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Judgement {
    /// One sentence for each unmet condition. Empty if all gates pass.
    pub waiting: Vec<String>,
    /// The members that these sentences are about.
    pub culprits: BTreeSet<MemberName>,
    /// The culprits that are not serving properly. The other culprits only lag behind, or report an unexpected member
    /// list.
    pub unwell: BTreeSet<MemberName>,
    /// The culprits whose process is known to have exited.
    pub dead: BTreeSet<MemberName>,
    /// The highest cluster version that any member reported.
    pub cluster_version: Option<Minor>,
    /// The highest raft term. Each election starts a new one.
    pub term: Option<RaftTerm>,
    /// Waiting longer cannot help.
    pub hopeless: bool,
    /// A member that was started is not serving the expected version yet. That has its own timeout.
    pub not_up: bool,
    /// The unmet conditions do not keep any member from serving.
    pub serves: bool,
    /// The indexes of the failing gates, excluding gates that only wait for time to pass.
    pub unmet: BTreeSet<usize>,
    /// Only the soak time is left.
    pub soaking: bool,
    /// The remaining time of the timed waits, once all other gates pass.
    pub time_left: Duration,
}

impl Judgement {
    pub fn passes(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(super) fn blame(&mut self, member: &MemberName, what: String) {
        self.culprits.insert(member.clone());
        self.waiting.push(what);
    }
}

impl GateObservation {
    /// Returns the leader, if all responding members agree on it and it is a declared member.
    pub fn leader(&self) -> Option<&MemberName> {
        let mut leaders = self.responding().map(|(_, facts)| facts.leader);
        let first = leaders.next()??;
        leaders.all(|leader| leader == Some(first)).then_some(())?;
        self.name_of(first)
    }

    /// Returns the leader according to all members except this one.
    pub fn leader_of_others(&self, member: &MemberName) -> Option<&MemberName> {
        let mut leaders = self.responding().filter(|(name, _)| *name != member).map(|(_, facts)| facts.leader);
        let first = leaders.next()??;
        leaders.all(|leader| leader == Some(first)).then_some(())?;
        self.name_of(first).filter(|name| *name != member)
    }

    /// Returns the highest cluster version that any member reports.
    pub fn cluster_version(&self) -> Option<Minor> {
        self.responding().filter_map(|(_, facts)| facts.cluster_version.as_ref().map(Version::minor)).max()
    }

    /// Returns the other responding members that have reached or passed this member's target minor version.
    pub fn others_at(&self, action: &MemberAction) -> impl Iterator<Item = &MemberName> {
        let is_downgrade = action.to < action.from;
        let to = action.to.minor();
        let is_at_target = move |minor: Minor| if is_downgrade { minor <= to } else { minor >= to };
        self.responding()
            .filter(move |(name, facts)| **name != action.member && is_at_target(facts.server_version.minor()))
            .map(|(name, _)| name)
    }

    /// Returns whether all other members may be running `minor` or newer. An unresponsive member is assumed to.
    pub fn others_may_all_run(&self, member: &MemberName, minor: Minor) -> bool {
        let others = self.members.iter().filter(|(name, _)| *name != member);
        others.filter_map(|(_, observed)| observed.known()).all(|facts| facts.server_version.minor() >= minor)
    }

    pub fn responding(&self) -> impl Iterator<Item = (&MemberName, &EtcdFacts)> {
        self.members.iter().filter_map(|(name, observed)| Some((name, observed.known()?)))
    }

    pub(super) fn name_of(&self, id: MemberId) -> Option<&MemberName> {
        self.responding().find(|(_, facts)| facts.member_id == id).map(|(name, _)| name)
    }

    pub(super) fn facts(&self, name: &MemberName) -> Option<&EtcdFacts> {
        self.members.get(name)?.known()
    }
}

/// Evaluates all gates. `steady` is how long all gates other than the timed waits have passed without interruption.
pub fn judge(gates: &[Gate], observation: &GateObservation, steady: Duration) -> Judgement {
    let mut judgement = Judgement::default();
    let mut non_disruptive = Judgement::default();
    let tolerates_no_space = gates.iter().any(|gate| matches!(gate, Gate::AllServe { .. }));
    for (index, gate) in gates.iter().enumerate() {
        let one = judge_one(gate, observation, tolerates_no_space);
        if !one.passes() {
            judgement.unmet.insert(index);
        }
        judgement.not_up |= one.not_up;
        judgement.hopeless |= one.hopeless;
        let target = if one.serves { &mut non_disruptive } else { &mut judgement };
        target.culprits.extend(one.culprits);
        target.waiting.extend(one.waiting);
    }
    for member in &observation.restarted {
        judgement.blame(member, format!("{member} has restarted since this run started it, so it may have crashed"));
        judgement.hopeless = true;
    }
    judgement.unwell = judgement.culprits.clone();
    judgement.waiting.extend(non_disruptive.waiting);
    judgement.culprits.extend(non_disruptive.culprits);
    if judgement.passes() {
        for gate in gates {
            if let Gate::Soak { span } | Gate::V2Settle { span, .. } = gate
                && steady < span.duration()
            {
                let left = span.duration() - steady;
                let left_s = left.as_secs_f32().ceil();
                let is_only_wait = judgement.waiting.is_empty() || judgement.soaking;
                judgement.soaking = is_only_wait && matches!(gate, Gate::Soak { .. });
                judgement.waiting.push(match gate {
                    Gate::Soak { .. } => format!("soak: all members must stay healthy for another {left_s:.0} s"),
                    _ => format!("v2 data is settling: {left_s:.0} s left"),
                });
                judgement.time_left = judgement.time_left.max(left);
            }
        }
    }
    // Two gates may wait for the same condition, so report it only once.
    let mut reported = BTreeSet::new();
    judgement.waiting.retain(|sentence| reported.insert(sentence.clone()));
    judgement.dead = observation.dead.intersection(&judgement.culprits).cloned().collect();
    judgement.hopeless |= !judgement.dead.is_empty();
    judgement.cluster_version = observation.cluster_version();
    judgement.term = observation.responding().filter_map(|(_, facts)| facts.raft_term).max();
    judgement
}

/// Evaluates one gate in isolation. Timed waits always pass here.
fn judge_one(gate: &Gate, observation: &GateObservation, tolerates_no_space: bool) -> Judgement {
    let mut judgement = Judgement::default();
    match gate {
        Gate::AllHealthy { .. } => check_health(observation, |_| false, &mut judgement),
        // etcd reports itself unhealthy while any alarm is active.
        Gate::AllServe { .. } => check_health(observation, |alarm| alarm.kind == Alarm::NO_SPACE, &mut judgement),
        Gate::OneLeader { .. } => one_leader(observation, &mut judgement),
        Gate::MemberList { members, .. } => {
            member_list(observation, members, &mut judgement);
            judgement.serves = true;
        }
        Gate::QuorumWithout { member, .. } => {
            votes::quorum_without(observation, member, tolerates_no_space, &mut judgement)
        }
        Gate::RunsVersion { member, version, sha256, .. } => {
            runs_version(observation, member, &version.to_string(), *sha256, &mut judgement);
            judgement.not_up = !judgement.passes();
        }
        Gate::CaughtUp { member, entries, .. } => caught_up(observation, member, *entries, &mut judgement),
        Gate::Settled { member, watchers, .. } => {
            settled(observation, member, *watchers, &mut judgement);
            judgement.serves = true;
        }
        Gate::ClusterVersion { minor, .. } => {
            cluster_version(observation, *minor, &mut judgement);
            judgement.serves = true;
        }
        Gate::StorageReadable { minor, .. } => {
            storage_version(observation, *minor, &mut judgement);
            judgement.serves = true;
        }
        Gate::Serving { members, .. } => serving(observation, members, &mut judgement),
        Gate::DeclaredMembers { names, .. } => declared_members(observation, names, &mut judgement),
        Gate::Voters { members, peer_urls, corrupt, no_space, .. } => {
            voters(observation, members, peer_urls, corrupt, *no_space, &mut judgement)
        }
        Gate::Soak { .. } | Gate::V2Settle { .. } => {}
    }
    judgement
}

fn settled(observation: &GateObservation, member: &MemberName, watchers: u64, judgement: &mut Judgement) {
    if observation.uncommitted.contains(member) {
        judgement.blame(member, format!("{member} has not committed the writes that it has applied"));
    }
    votes::check_links(observation, |pair| pair.contains(member), judgement);
    if let Some(&open) = observation.watch_streams.get(member)
        && open < watchers
    {
        let what = format!("the API server has not returned to {member}, which has {open} of {watchers} watch streams");
        judgement.blame(member, what);
    }
}

fn cluster_version(observation: &GateObservation, minor: Minor, judgement: &mut Judgement) {
    // The cluster version never exceeds that of the oldest member.
    let older: Vec<_> = observation.responding().filter(|(_, facts)| facts.server_version.minor() < minor).collect();
    for (name, facts) in &older {
        judgement.blame(name, runs_older(name, &facts.server_version));
        judgement.hopeless = true;
    }
    if !older.is_empty() {
        return;
    }
    for (name, facts) in observation.responding() {
        let reported = facts.cluster_version.as_ref().map(Version::minor);
        if reported != Some(minor) {
            let reported = reported.map_or_else(|| "no cluster version".to_owned(), |minor| minor.to_string());
            let downgrade_note = facts.downgrade_to.filter(|to| *to < minor).map_or_else(String::new, |to| {
                format!(" (a downgrade to {to} is enabled, which keeps the version there until it is canceled)")
            });
            judgement
                .blame(name, format!("{name} is at cluster version {reported}, not yet at {minor}{downgrade_note}"));
        }
    }
    blame_unresponsive(observation, judgement);
}

/// Describes a member that runs an older version again after it was upgraded.
pub fn runs_older(name: &MemberName, version: &Version) -> String {
    format!("{name} runs {version} again: its binary was replaced and it was restarted outside this run")
}

/// Checks the storage version of members above `minor`, because the older binary will have to read that storage. A
/// member already at `minor` need not report one.
fn storage_version(observation: &GateObservation, minor: Minor, judgement: &mut Judgement) {
    for (name, facts) in observation.responding() {
        let is_above = facts.server_version.minor() > minor;
        match facts.storage_version.as_ref().map(Version::minor) {
            Some(reported) if reported == minor => {}
            None if !is_above => {}
            Some(reported) => judgement.blame(name, format!("{name} has storage version {reported}, not yet {minor}")),
            None => judgement.blame(name, format!("{name} does not report its storage version")),
        }
    }
    blame_unresponsive(observation, judgement);
}

fn blame_unresponsive(observation: &GateObservation, judgement: &mut Judgement) {
    for (name, observed) in &observation.members {
        if let Observed::Unknown { why } = observed {
            judgement.blame(name, format!("{name} does not respond: {why}"));
        }
    }
}

fn check_health(observation: &GateObservation, is_tolerated: impl Fn(&Alarm) -> bool, judgement: &mut Judgement) {
    blame_unresponsive(observation, judgement);
    for (name, facts) in observation.responding() {
        if let Some(complaint) = facts.describe_ill_health()
            && !facts.alarms.iter().any(&is_tolerated)
        {
            judgement.blame(name, format!("{name} {complaint}"));
        }
        for alarm in facts.alarms.iter().filter(|alarm| !is_tolerated(alarm)) {
            // Every member lists all of the cluster's alarms, so blame only the member that the alarm is about.
            let affected = observation.name_of(alarm.member).unwrap_or(name);
            judgement.blame(affected, format!("alarm {} on {affected}", alarm.kind));
        }
    }
}

fn one_leader(observation: &GateObservation, judgement: &mut Judgement) {
    blame_unresponsive(observation, judgement);
    if observation.leader().is_some() {
        return;
    }
    let agreed = agreed_leader(observation);
    for (name, facts) in observation.responding() {
        let sees = facts.leader.map_or_else(|| "no leader".to_owned(), |leader| format!("{leader} as leader"));
        if agreed.is_some() && facts.leader == agreed {
            judgement.waiting.push(format!("{name} sees {sees}"));
        } else {
            judgement.blame(name, format!("{name} sees {sees}"));
        }
    }
}

/// Returns the responding leader that a quorum of members agrees on. Only the members that disagree are at fault.
fn agreed_leader(observation: &GateObservation) -> Option<MemberId> {
    let sees = |id: MemberId| observation.responding().filter(|(_, facts)| facts.leader == Some(id)).count();
    let quorum = observation.members.len() / 2 + 1;
    observation.responding().map(|(_, facts)| facts.member_id).find(|&id| sees(id) >= quorum)
}

fn member_list(observation: &GateObservation, expected: &[ListedMember], judgement: &mut Judgement) {
    blame_unresponsive(observation, judgement);
    // Ignore client URLs. Each member announces them when it starts, so they may lag, unlike the membership itself.
    let identity = |members: &[ListedMember]| -> BTreeSet<(MemberId, Vec<String>, bool)> {
        members.iter().map(|member| (member.id, member.peer_urls.clone(), member.is_learner)).collect()
    };
    let wanted = identity(expected);
    for (name, facts) in observation.responding() {
        let observed = identity(&facts.members);
        let describe = |(id, urls, learner): &(MemberId, Vec<String>, bool)| {
            format!("{id} at {}{}", urls.join(","), if *learner { " (learner)" } else { "" })
        };
        let added: Vec<String> = observed.difference(&wanted).map(describe).collect();
        let removed: Vec<String> = wanted.difference(&observed).map(describe).collect();
        if !added.is_empty() || !removed.is_empty() {
            let difference = format!(
                "{name} reports a member list that differs from the plan: added [{}], removed [{}]",
                added.join("; "),
                removed.join("; ")
            );
            judgement.blame(name, difference);
        }
    }
}

/// Under a NOSPACE alarm, etcd reports itself unhealthy although it still votes and replicates.
pub(super) fn is_healthy(facts: &EtcdFacts, tolerates_no_space: bool) -> bool {
    facts.unhealthy.is_none() || (tolerates_no_space && facts.alarms.iter().any(|alarm| alarm.kind == Alarm::NO_SPACE))
}

fn runs_version(
    observation: &GateObservation,
    member: &MemberName,
    version: &str,
    sha256: Sha256,
    judgement: &mut Judgement,
) {
    if observation.dead.contains(member) {
        judgement.blame(member, format!("{member}: its process has exited"));
        return;
    }
    match observation.facts(member) {
        None => blame_unresponsive_member(observation, member, judgement),
        Some(facts) if facts.server_version.to_string() != version => {
            let observed = &facts.server_version;
            judgement.blame(
                member,
                format!(
                    "{member} reports version {observed}, not {version}: its unit or start script runs another file, or \
                     has replaced the binary"
                ),
            );
            // A running process cannot change its version.
            judgement.hopeless = true;
        }
        Some(_) => {}
    }
    match observation.running.get(member) {
        Some(running) if *running == sha256 => {}
        Some(running) => judgement
            .blame(member, format!("{member} runs a binary with sha256 {}, not {}", running.short(), sha256.short())),
        None => judgement.blame(member, format!("{member}: its running binary has not been checked yet")),
    }
}

fn blame_unresponsive_member(observation: &GateObservation, member: &MemberName, judgement: &mut Judgement) {
    let why = observation.members.get(member).and_then(Observed::why).unwrap_or("it was not queried");
    judgement.blame(member, format!("{member} does not respond: {why}"));
}

fn caught_up(observation: &GateObservation, member: &MemberName, entries: RaftIndex, judgement: &mut Judgement) {
    let leader = observation.leader().and_then(|leader| observation.facts(leader)).and_then(applied);
    let own = observation.facts(member).and_then(applied);
    match (leader, own) {
        (Some(leader), Some(own)) if leader.0.saturating_sub(own.0) <= entries.0 => {
            if let Some(facts) = observation.facts(member) {
                judgement.serves = !votes::replicates(observation, member, facts, judgement);
            }
        }
        (Some(leader), Some(own)) => {
            judgement.blame(member, format!("{member} is {} raft entries behind the leader", leader.0 - own.0));
            judgement.serves = true;
        }
        _ => judgement.blame(member, format!("{member}: its raft index or the leader's is not known yet")),
    }
}

/// Returns a member's applied index, or its raft index if its version does not report that.
pub(super) fn applied(facts: &EtcdFacts) -> Option<RaftIndex> {
    facts.raft_applied_index.or(facts.raft_index)
}

/// Checks only these members. The others may be down, and are ignored. A full database keeps no member from voting.
fn serving(observation: &GateObservation, members: &[MemberName], judgement: &mut Judgement) {
    let mut leaders = BTreeSet::new();
    for name in members {
        let Some(facts) = observation.facts(name) else {
            blame_unresponsive_member(observation, name, judgement);
            continue;
        };
        if let Some(complaint) = facts.describe_ill_health()
            && !is_healthy(facts, true)
        {
            judgement.blame(name, format!("{name} {complaint}"));
        }
        match facts.leader.and_then(|leader| observation.name_of(leader)) {
            Some(leader) if members.contains(leader) => {
                leaders.insert(leader);
            }
            _ => judgement.blame(name, format!("{name} sees no leader among {}", list(members))),
        }
    }
    if leaders.len() > 1 {
        for name in members {
            judgement.blame(name, format!("{} do not see the same leader", list(members)));
        }
    }
}

/// Checks only these members. The leader may be another one, which is about to be removed.
fn voters(
    observation: &GateObservation,
    members: &[MemberName],
    peer_urls: &[String],
    corrupt: &[MemberId],
    no_space: bool,
    judgement: &mut Judgement,
) {
    let responding = || members.iter().filter_map(|name| observation.facts(name));
    let newest = responding().filter_map(applied).max().unwrap_or_default();
    let leader = responding().find_map(|facts| facts.leader);
    for name in members {
        let Some(facts) = observation.facts(name) else {
            blame_unresponsive_member(observation, name, judgement);
            continue;
        };
        let voters = facts.members.iter().filter(|listed| !listed.is_learner);
        let mut listed: Vec<&str> = voters.flat_map(|listed| &listed.peer_urls).map(String::as_str).collect();
        listed.order();
        let lag = newest.0.saturating_sub(applied(facts).unwrap_or(newest).0);
        let is_allowed = |alarm: &Alarm| {
            (alarm.kind == Alarm::CORRUPT && corrupt.contains(&alarm.member))
                || (alarm.kind == Alarm::NO_SPACE && no_space)
        };
        let problem = if let Some(complaint) = facts.describe_ill_health()
            && !facts.alarms.iter().any(is_allowed)
        {
            complaint
        } else if let Some(alarm) = facts.alarms.iter().find(|alarm| !is_allowed(alarm)) {
            format!("reports the alarm {}", alarm.kind)
        } else if facts.leader.is_none() || facts.leader != leader {
            "sees no leader, or a different one than the others".to_owned()
        } else if listed != peer_urls {
            format!("lists the voters [{}], but the plan expects [{}]", listed.join(", "), peer_urls.join(", "))
        } else if lag > QUORUM_LAG.0 {
            format!("is {lag} entries behind")
        } else {
            votes::replicates(observation, name, facts, judgement);
            continue;
        };
        judgement.blame(name, format!("{name} {problem}"));
    }
    votes::check_voters(observation, judgement);
    votes::check_links(observation, |pair| pair.iter().all(|name| members.contains(name)), judgement);
}

fn list(members: &[MemberName]) -> String {
    members.iter().map(MemberName::as_str).collect::<Vec<_>>().join(", ")
}

fn declared_members(observation: &GateObservation, names: &[MemberName], judgement: &mut Judgement) {
    blame_unresponsive(observation, judgement);
    let wanted: BTreeSet<&str> = names.iter().map(MemberName::as_str).collect();
    for (name, facts) in observation.responding() {
        let listed: BTreeSet<&str> = facts.members.iter().map(|member| member.name.as_str()).collect();
        if listed != wanted {
            let listed = listed.into_iter().collect::<Vec<_>>().join(", ");
            judgement.blame(name, format!("{name} lists the members [{listed}]"));
        }
    }
}

/// Returns an error if the old binary would exit after a rollback, or if that cannot be ruled out. The leader raises
/// the cluster version once all members run the new one, and a lagging follower may still report the old version.
pub fn rollback_blocker(action: &MemberAction, observation: &GateObservation) -> Option<ExecuteError> {
    // A newer binary starts in a cluster of either version.
    if action.from.minor() > action.to.minor() {
        return None;
    }
    let member = action.member.clone();
    let from = action.from.clone();
    if let Some(minor) = observation.cluster_version().filter(|minor| *minor > action.from.minor()) {
        return Some(ExecuteError::NoWayBack { member, minor, from });
    }
    // One or two members never have a leader at this point, and another patch cannot have moved the cluster version.
    if observation.members.len() < MIN_VOTERS && action.from.minor() == action.to.minor() {
        return None;
    }
    (observation.leader().is_none() && observation.others_may_all_run(&member, action.to.minor()))
        .then_some(ExecuteError::WayBackNotKnown { member, from })
}
