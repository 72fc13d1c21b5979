//! Tests gates on synthetic observations of three members, where m2 is the leader.

use std::time::Duration;

use crate::execute::effects::membership::readd::is_cluster_version_pinned;
use crate::execute::gates::{GateObservation, Judgement, judge, rollback_blocker};
use crate::facts::inventory::{Alarm, EtcdFacts, IllHealth, ListedMember, ListedMembers, Observed};
use crate::plan::model::{
    BinaryChange, Gate, MemberAction, REPLACEMENT_FORMAT, Replacement, ReplacementKind, ReplacementPhase, Role,
};
use crate::spec::model::OnFailure;
use crate::units::{ClusterId, MemberId, MemberName, Minor, RaftIndex, RaftTerm, Sha256, Span, Version};

pub(super) fn name(text: &str) -> MemberName {
    text.parse().unwrap()
}

fn listed() -> ListedMembers {
    let one = |id: u64| ListedMember {
        id: MemberId(id),
        name: format!("m{id}"),
        peer_urls: vec![format!("http://10.0.0.1{id}:2380")],
        client_urls: Vec::new(),
        is_learner: false,
    };
    (1..=3).map(one).collect()
}

fn facts(id: u64) -> EtcdFacts {
    EtcdFacts {
        member_id: MemberId(id),
        cluster_id: ClusterId(7),
        server_version: Version::new(3, 2, 32),
        cluster_version: Some(Version::new(3, 1, 0)),
        storage_version: None,
        downgrade_to: None,
        unhealthy: None,
        leader: Some(MemberId(2)),
        raft_term: Some(RaftTerm(3)),
        raft_index: Some(RaftIndex(5000)),
        raft_applied_index: None,
        revision: None,
        db_size: None,
        db_size_in_use: None,
        is_learner: false,
        members: listed(),
        alarms: Vec::new(),
        v2_others: Vec::new(),
        v2_keys: None,
        v2_size: None,
        v3_keys: None,
        hash_kv: None,
        watch_streams: None,
        auth_enabled: None,
        denied: None,
        denied_hints: Vec::new(),
        metrics: None,
    }
}

pub(super) fn observation() -> GateObservation {
    let members = (1..=3).map(|id| (name(&format!("m{id}")), Observed::Known(facts(id)))).collect();
    GateObservation { members, ..GateObservation::default() }
}

pub(super) fn change(observation: &mut GateObservation, member: &str, change: impl FnOnce(&mut EtcdFacts)) {
    if let Some(Observed::Known(facts)) = observation.members.get_mut(&name(member)) {
        change(facts);
    }
}

pub(super) fn unresponsive(observation: &mut GateObservation, member: &str) {
    observation.members.insert(name(member), Observed::Unknown { why: "connection refused".to_owned() });
}

const WITHIN: Span = Span::from_secs(60);

fn judged(gate: Gate, observation: &GateObservation) -> Judgement {
    judge(&[gate], observation, Duration::ZERO)
}

fn assert_culprits(judgement: &Judgement, members: &[&str]) {
    let blamed: Vec<_> = judgement.culprits.iter().map(MemberName::as_str).collect();
    assert_eq!(blamed, members, "{:?}", judgement.waiting);
}

#[test]
fn all_gates_pass_on_a_healthy_cluster() {
    let gates = [
        Gate::AllHealthy { within: WITHIN },
        Gate::OneLeader { within: WITHIN },
        Gate::MemberList { members: listed(), within: WITHIN },
        Gate::QuorumWithout { member: name("m1"), within: WITHIN },
        Gate::CaughtUp { member: name("m1"), entries: RaftIndex(500), within: WITHIN },
        Gate::ClusterVersion { minor: Minor::new(3, 1), within: WITHIN },
        Gate::DeclaredMembers { names: ["m1", "m2", "m3"].map(name).to_vec(), within: WITHIN },
    ];
    let judgement = judge(&gates, &observation(), Duration::ZERO);
    assert!(judgement.passes(), "{:?}", judgement.waiting);
    assert_eq!(observation().leader(), Some(&name("m2")));
}

#[test]
fn a_member_is_not_stopped_while_another_is_unhealthy() {
    let mut look = observation();
    change(&mut look, "m3", |facts| facts.unhealthy = Some(IllHealth::Reported("no leader".to_owned())));
    assert_culprits(&judged(Gate::AllHealthy { within: WITHIN }, &look), &["m3"]);
    // Without m1, only m2 would be serving, which is not a quorum of three.
    assert_culprits(&judged(Gate::QuorumWithout { member: name("m1"), within: WITHIN }, &look), &["m1"]);
}

#[test]
fn a_member_is_not_stopped_while_another_is_unresponsive() {
    let mut look = observation();
    unresponsive(&mut look, "m3");
    assert!(!judged(Gate::QuorumWithout { member: name("m1"), within: WITHIN }, &look).passes());
    assert_culprits(&judged(Gate::AllHealthy { within: WITHIN }, &look), &["m3"]);
}

#[test]
fn a_member_that_lags_far_behind_does_not_count_for_quorum() {
    let mut look = observation();
    change(&mut look, "m3", |facts| facts.raft_index = Some(RaftIndex(100)));
    let judgement = judged(Gate::QuorumWithout { member: name("m1"), within: WITHIN }, &look);
    assert!(judgement.culprits.contains(&name("m3")), "{:?}", judgement.waiting);
    assert_culprits(
        &judged(Gate::CaughtUp { member: name("m3"), entries: RaftIndex(500), within: WITHIN }, &look),
        &["m3"],
    );
}

#[test]
fn the_applied_index_counts_where_it_is_known() {
    let mut look = observation();
    change(&mut look, "m1", |facts| facts.raft_applied_index = Some(RaftIndex(10)));
    assert!(!judged(Gate::CaughtUp { member: name("m1"), entries: RaftIndex(500), within: WITHIN }, &look).passes());
}

#[test]
fn a_learner_is_not_a_voter() {
    let mut look = observation();
    for member in ["m1", "m2", "m3"] {
        change(&mut look, member, |facts| facts.members[2].is_learner = true);
    }
    // With two voters, one alone is not a quorum.
    assert!(!judged(Gate::QuorumWithout { member: name("m1"), within: WITHIN }, &look).passes());
}

#[test]
fn the_leader_gate_fails_with_two_leaders_or_none() {
    let mut look = observation();
    change(&mut look, "m3", |facts| facts.leader = Some(MemberId(1)));
    assert!(!judged(Gate::OneLeader { within: WITHIN }, &look).passes());
    for member in ["m1", "m2", "m3"] {
        change(&mut look, member, |facts| facts.leader = None);
    }
    assert!(!judged(Gate::OneLeader { within: WITHIN }, &look).passes());
}

/// A member that sees no leader while a quorum agrees on one must be the only culprit, or it would not be rolled back.
#[test]
fn a_member_that_disagrees_with_the_quorum_about_the_leader_is_blamed() {
    let mut look = observation();
    change(&mut look, "m3", |facts| facts.leader = None);
    assert_culprits(&judged(Gate::OneLeader { within: WITHIN }, &look), &["m3"]);
    unresponsive(&mut look, "m1");
    assert_culprits(&judged(Gate::OneLeader { within: WITHIN }, &look), &["m1", "m2", "m3"]);
}

fn action_on_m1() -> MemberAction {
    let digest = Sha256::of(b"x");
    let binary = BinaryChange {
        path: "/usr/bin/etcd".to_owned(),
        old_sha256: Some(digest),
        new_sha256: digest,
        staged: String::new(),
        kept: String::new(),
    };
    MemberAction {
        member: name("m1"),
        role: Role::Follower,
        from: Version::new(3, 1, 20),
        to: Version::new(3, 2, 32),
        binary,
        operations: Vec::new(),
        on_failure: OnFailure::RollbackMember,
        readd: None,
        settings: None,
        corrects_voters: false,
        data_move: None,
    }
}

fn rollback_blocker_of_m1(observation: &GateObservation) -> Option<String> {
    rollback_blocker(&action_on_m1(), observation).map(|error| error.to_string())
}

/// A follower may lag. If all other members may run the new minor version, only the leader knows whether the old binary
/// would keep running.
#[test]
fn rollback_requires_a_confirmed_old_cluster_version() {
    let mut look = observation();
    unresponsive(&mut look, "m1");
    assert_eq!(rollback_blocker_of_m1(&look), None);
    // The leader is unreachable. The other member runs the new minor version and reports the old cluster version.
    unresponsive(&mut look, "m2");
    assert!(rollback_blocker_of_m1(&look).unwrap().contains("cannot confirm"));
    // It runs the old minor version, so the cluster version cannot have changed.
    change(&mut look, "m3", |facts| facts.server_version = Version::new(3, 1, 20));
    assert_eq!(rollback_blocker_of_m1(&look), None);
    change(&mut look, "m3", |facts| facts.cluster_version = Some(Version::new(3, 2, 0)));
    assert!(rollback_blocker_of_m1(&look).unwrap().contains("the cluster version is now 3.2"));
}

#[test]
fn an_alarm_is_the_fault_of_the_member_it_is_about() {
    let mut look = observation();
    for member in ["m1", "m2", "m3"] {
        let alarm = Alarm { member: MemberId(3), kind: "NOSPACE".to_owned() };
        change(&mut look, member, |facts| facts.alarms.push(alarm));
    }
    let judgement = judged(Gate::AllHealthy { within: WITHIN }, &look);
    assert_culprits(&judgement, &["m3"]);
    assert_eq!(judgement.waiting, ["alarm NOSPACE on m3"]);
}

/// A backup of a full cluster includes its alarm, and etcd reports itself unhealthy while an alarm is active.
#[test]
fn a_restored_cluster_may_have_only_a_nospace_alarm() {
    let with = |kind: &str| {
        let mut look = observation();
        for member in ["m1", "m2", "m3"] {
            let alarm = Alarm { member: MemberId(3), kind: kind.to_owned() };
            change(&mut look, member, |facts| {
                facts.alarms.push(alarm);
                facts.unhealthy = Some(IllHealth::Reported("unhealthy".to_owned()));
            });
        }
        look
    };
    assert!(judged(Gate::AllServe { within: WITHIN }, &with(Alarm::NO_SPACE)).passes());
    assert!(!judged(Gate::AllHealthy { within: WITHIN }, &with(Alarm::NO_SPACE)).passes());
    assert!(!judged(Gate::AllServe { within: WITHIN }, &with("CORRUPT")).passes());

    // The members of a full cluster count toward quorum only in a step that tolerates the alarm.
    let quorum = Gate::QuorumWithout { member: "m1".parse().unwrap(), within: WITHIN };
    assert!(!judged(quorum.clone(), &with(Alarm::NO_SPACE)).passes());
    assert!(judge(&[Gate::AllServe { within: WITHIN }, quorum], &with(Alarm::NO_SPACE), Duration::ZERO).passes());
    let mut unhealthy = observation();
    change(&mut unhealthy, "m2", |facts| facts.unhealthy = Some(IllHealth::Reported("no leader".to_owned())));
    assert_culprits(&judged(Gate::AllServe { within: WITHIN }, &unhealthy), &["m2"]);
}

#[test]
fn a_changed_member_list_is_reported_with_the_difference() {
    let mut look = observation();
    change(&mut look, "m2", |facts| facts.members[0].peer_urls = vec!["http://10.9.9.9:2380".to_owned()]);
    let judgement = judged(Gate::MemberList { members: listed(), within: WITHIN }, &look);
    assert_culprits(&judgement, &["m2"]);
    assert!(judgement.waiting[0].contains("10.9.9.9") && judgement.waiting[0].contains("10.0.0.11"));
}

#[test]
fn client_urls_are_not_part_of_the_membership() {
    let mut look = observation();
    change(&mut look, "m1", |facts| facts.members[0].client_urls = vec!["http://10.0.0.11:2379".to_owned()]);
    assert!(judged(Gate::MemberList { members: listed(), within: WITHIN }, &look).passes());
}

#[test]
fn the_version_gate_checks_the_reported_version_and_the_binary() {
    let sha256 = Sha256::of(b"3.2.32");
    let gate = |version: &str| Gate::RunsVersion {
        member: name("m1"),
        version: version.parse().unwrap(),
        sha256,
        within: WITHIN,
    };
    let mut look = observation();
    assert!(!judged(gate("3.2.32"), &look).passes(), "its running binary has not been checked");
    look.running.insert(name("m1"), Sha256::of(b"another"));
    assert!(!judged(gate("3.2.32"), &look).passes());
    look.running.insert(name("m1"), sha256);
    assert!(judged(gate("3.2.32"), &look).passes());
    let another = judged(gate("3.1.20"), &look);
    assert!(!another.passes() && another.hopeless, "waiting cannot change the version of a process");
}

#[test]
fn a_process_that_is_gone_is_not_waited_for() {
    let mut look = observation();
    unresponsive(&mut look, "m1");
    look.dead.insert(name("m1"));
    let gate = Gate::RunsVersion {
        member: name("m1"),
        version: Version::new(3, 2, 32),
        sha256: Sha256::of(b"x"),
        within: WITHIN,
    };
    assert!(judged(gate, &look).hopeless);
}

#[test]
fn the_cluster_version_has_to_move_on_every_member() {
    let mut look = observation();
    for member in ["m1", "m2"] {
        change(&mut look, member, |facts| facts.cluster_version = Some(Version::new(3, 2, 0)));
    }
    let gate = Gate::ClusterVersion { minor: Minor::new(3, 2), within: WITHIN };
    assert_culprits(&judged(gate, &look), &["m3"]);
}

#[test]
fn only_a_reverted_member_is_blamed_for_the_cluster_version() {
    let mut look = observation();
    for member in ["m1", "m2", "m3"] {
        change(&mut look, member, |facts| facts.server_version = Version::new(3, 2, 32));
    }
    change(&mut look, "m2", |facts| facts.server_version = Version::new(3, 1, 20));
    let judgement = judged(Gate::ClusterVersion { minor: Minor::new(3, 2), within: WITHIN }, &look);
    assert_culprits(&judgement, &["m2"]);
    assert!(judgement.hopeless && judgement.waiting.iter().any(|sentence| sentence.contains("m2 runs 3.1.20 again")));
}

#[test]
fn a_soak_counts_only_while_all_other_gates_pass() {
    let gates = [Gate::AllHealthy { within: WITHIN }, Gate::Soak { span: Span::from_secs(10) }];
    let half = judge(&gates, &observation(), Duration::from_secs(5));
    assert!(!half.passes() && half.culprits.is_empty());
    assert!(judge(&gates, &observation(), Duration::from_secs(10)).passes());
    let mut look = observation();
    unresponsive(&mut look, "m2");
    assert!(!judge(&gates, &look, Duration::from_secs(10)).passes());
}

/// Returns three 3.7.1 members in a cluster whose version was downgraded to 3.6.
fn downgrading_cluster() -> GateObservation {
    let mut look = observation();
    for member in ["m1", "m2", "m3"] {
        change(&mut look, member, |facts| {
            facts.server_version = Version::new(3, 7, 1);
            facts.cluster_version = Some(Version::new(3, 6, 0));
            facts.storage_version = Some(Version::new(3, 6, 0));
            facts.downgrade_to = Some(Minor::new(3, 6));
        });
    }
    look
}

#[test]
fn every_members_storage_version_must_be_downgraded() {
    let gate = || Gate::StorageReadable { minor: Minor::new(3, 6), within: WITHIN };
    let mut observation = downgrading_cluster();
    assert!(judged(gate(), &observation).passes());
    change(&mut observation, "m3", |facts| facts.storage_version = Some(Version::new(3, 7, 0)));
    assert_culprits(&judged(gate(), &observation), &["m3"]);
    // A newer member that reports no storage version does not count as downgraded. An older member cannot have newer
    // storage.
    change(&mut observation, "m3", |facts| facts.storage_version = None);
    assert_culprits(&judged(gate(), &observation), &["m3"]);
    change(&mut observation, "m3", |facts| facts.server_version = Version::new(3, 6, 14));
    assert!(judged(gate(), &observation).passes());
    unresponsive(&mut observation, "m1");
    assert_culprits(&judged(gate(), &observation), &["m1"]);
}

#[test]
fn the_cluster_version_gate_mentions_an_enabled_downgrade() {
    let judgement = judged(Gate::ClusterVersion { minor: Minor::new(3, 7), within: WITHIN }, &downgrading_cluster());
    assert!(judgement.waiting[0].contains("a downgrade to 3.6 is enabled"), "{:?}", judgement.waiting);
}

#[test]
fn a_newer_binary_can_always_be_restored() {
    let mut observation = downgrading_cluster();
    for member in ["m1", "m2", "m3"] {
        change(&mut observation, member, |facts| facts.leader = None);
    }
    let action = MemberAction { from: Version::new(3, 7, 1), to: Version::new(3, 6, 14), ..action_on_m1() };
    assert!(rollback_blocker(&action, &observation).is_none());
    // These members count as done when deciding whether a member is the last.
    change(&mut observation, "m3", |facts| facts.server_version = Version::new(3, 6, 14));
    assert_eq!(observation.others_at(&action).collect::<Vec<_>>(), [&name("m3")]);
}

/// Returns a replacement in which m1 leaves and rejoins with 3.1.
fn readding_m1() -> Replacement {
    Replacement {
        format: REPLACEMENT_FORMAT,
        kind: ReplacementKind::Readd,
        id: None,
        phase: ReplacementPhase::Replacing,
        from: Version::new(3, 2, 32),
        to: Version::new(3, 1, 20),
        over: None,
        source: String::new(),
        bump_revision: None,
        has_holdings: false,
        restores_leases: false,
        restores_users: false,
        first: Vec::new(),
        then: Vec::new(),
        member_list: listed().to_vec(),
        members: [].into(),
    }
}

#[test]
fn readding_requires_another_member_on_the_older_minor() {
    let m1 = name("m1");
    let replacement = readding_m1();
    let mut observed = observation();
    // Without m1, all remaining members run 3.2.
    assert!(!is_cluster_version_pinned(&replacement, &m1, &observed));
    // It does not help that m1 itself runs 3.1.
    change(&mut observed, "m1", |facts| facts.server_version = Version::new(3, 1, 20));
    assert!(!is_cluster_version_pinned(&replacement, &m1, &observed));
    change(&mut observed, "m3", |facts| facts.server_version = Version::new(3, 1, 20));
    assert!(is_cluster_version_pinned(&replacement, &m1, &observed));
    // An unresponsive member is not known to run 3.1.
    let mut unresponsive = observed.clone();
    unresponsive.members.insert(name("m3"), Observed::Unknown { why: "no answer".to_owned() });
    assert!(!is_cluster_version_pinned(&replacement, &m1, &unresponsive));
    // The cluster version has already advanced.
    change(&mut observed, "m2", |facts| facts.cluster_version = Some(Version::new(3, 2, 0)));
    assert!(!is_cluster_version_pinned(&replacement, &m1, &observed));
}

#[test]
fn leader_of_others_ignores_the_member_itself() {
    let mut observed = observation();
    change(&mut observed, "m1", |facts| facts.leader = None);
    assert_eq!(observed.leader_of_others(&name("m1")), Some(&name("m2")));
    // The leader is the member that is leaving.
    assert_eq!(observed.leader_of_others(&name("m2")), None);
    change(&mut observed, "m3", |facts| facts.leader = None);
    assert_eq!(observed.leader_of_others(&name("m1")), None);
}

#[test]
fn a_stop_needs_voters_that_replicate_and_reach_each_other() {
    use crate::facts::raft::{RaftMembers, RaftProgress, Roles};

    let [m1, m2, m3]: [MemberName; 3] = ["m1", "m2", "m3"].map(|name| name.parse().unwrap());
    let gates = [Gate::QuorumWithout { member: m1, within: Span::from_secs(1) }];
    let id = |name: &MemberName| observation().members[name].known().unwrap().member_id;
    let listed =
        Roles { voters: observation().responding().map(|(_, facts)| facts.member_id).collect(), ..Roles::default() };
    let progress = RaftProgress {
        leader: id(observation().leader().unwrap()),
        up_to_date: listed.voters.clone(),
        behind: Default::default(),
        members: RaftMembers { counted: listed.clone(), listed },
    };
    let waiting = |progress: &RaftProgress, broken_links| {
        let observation = GateObservation { progress: Some(progress.clone()), broken_links, ..observation() };
        judge(&gates, &observation, Duration::ZERO).waiting.join("; ")
    };
    assert_eq!(waiting(&progress, Vec::new()), "");
    assert_eq!(waiting(&progress, vec![[m2, m3.clone()]]), "m2 and m3 cannot reach each other");

    let behind = RaftProgress { behind: [(id(&m3), 2)].into(), ..progress.clone() };
    assert!(
        waiting(&behind, Vec::new()).starts_with("m3 has not acknowledged the leader's last 2 entries; without m1")
    );
    let mut stale = progress;
    stale.members.counted.insert(MemberId(0xdead), false);
    assert!(waiting(&stale, Vec::new()).ends_with("still counts the vote of member dead"));
}

#[test]
fn a_transfer_that_ends_without_a_leader_is_reported_as_that() {
    let message =
        |leads| crate::execute::effects::member::transfer_failure(&"m1".parse().unwrap(), true, leads).to_string();
    assert!(message(true).contains("still the leader"));
    assert!(message(false).contains("agree on no leader"));
}
