//! Tests with members that serve another cluster. The cluster checks leave them out.

use crate::drift::status::{Quorum, Role, Status};
use crate::drift::tests::{scenario, status_of};
use crate::drift::{Check, Outcome};
use crate::facts::inventory::{Alarm, IllHealth};
use crate::plan::tests::builders::*;
use crate::units::{Bytes, ClusterId, MemberId, Revision};
use crate::view::{Style, status_text};

const DECLARED: ClusterId = ClusterId(0xc0ff_ee00);

fn why(status: &Status, member: usize) -> &str {
    status.members[member].unwell.as_deref().unwrap_or_default()
}

fn checks(status: &Status) -> Vec<Check> {
    status.wrong.iter().map(|finding| finding.rule).collect()
}

#[test]
fn a_foreign_member_among_healthy_members() {
    let with_alarm = healthy("3.5.37").in_other_cluster("m1").etcd("m1", |etcd| {
        etcd.alarms = vec![Alarm { member: etcd.member_id, kind: "NOSPACE".to_owned() }];
    });
    let status = status_of(&with_alarm);
    assert_eq!(
        status.quorum,
        Some(Quorum { voters: 3, needed: 2, serving: 2, may_fail: Some(0), out_of_sight: 0, held: Some(true) })
    );
    assert_eq!((status.cluster_id, status.leader.as_ref()), (Some(DECLARED), Some(&name("m2"))));
    assert_eq!(status.cluster_version, Some(version("3.5.0")));
    assert_eq!(status.revision, Some(Revision(18_231)), "the other cluster's revision is ignored");
    let [m1, m2, m3] = status.members.as_slice() else { panic!("{:?}", status.members) };
    assert_eq!([m1.role, m2.role, m3.role], [Role::Stranger, Role::Leader, Role::Follower]);
    // Its raft log is not comparable.
    assert_eq!([m1.behind_leader, m2.behind_leader, m3.behind_leader], [None, Some(0), Some(0)]);
    assert_eq!(m1.alarms, ["NOSPACE"]);
    assert_eq!(
        why(&status, 0),
        "its data belongs to another cluster: it serves bad, but the declared cluster is c0ffee00"
    );
    assert_eq!((&m2.unwell, &m3.unwell), (&None, &None));
    let text = status_text(&status, Style::plain(100));
    assert!(text.lines().any(|row| row.starts_with("| m1 ") && row.contains("in another cluster, NOSPACE")), "{text}");
    // That is the only finding, because its leader, member list, alarm and version do not belong to this cluster.
    assert_eq!(checks(&status), [Check::OneCluster]);
    let older = with_alarm.etcd("m1", |etcd| etcd.cluster_version = Some(version("3.4.0")));
    let found = scenario(older).assert_findings(&[Check::OneCluster]);
    assert_eq!(
        found[0].observed,
        "m1 belongs to cluster bad, m2 belongs to cluster c0ffee00, m3 belongs to cluster c0ffee00"
    );
}

#[test]
fn a_foreign_member_in_a_cluster_that_has_lost_quorum() {
    // In the second case, the member of the other cluster comes last in the spec.
    for (foreign, last, down) in [(0, 1, "m3"), (2, 1, "m1")] {
        let situation = healthy("3.5.37").in_other_cluster(&format!("m{}", foreign + 1)).down(down);
        let status = status_of(&situation);
        assert_eq!(
            status.quorum,
            Some(Quorum { voters: 3, needed: 2, serving: 1, may_fail: None, out_of_sight: 0, held: Some(false) })
        );
        assert_eq!((status.cluster_id, status.leader.as_ref()), (Some(DECLARED), None));
        assert!(why(&status, foreign).starts_with("its data belongs to another cluster"), "{status:?}");
        assert_eq!(status.members[last].unwell, None, "it may have the good data");
        let found = scenario(situation).assert_findings(&[Check::OneCluster, Check::OneLeader, Check::MemberRunning]);
        let found_by = |check| found.iter().find(|finding| finding.rule == check).unwrap().observed.as_str();
        assert!(found_by(Check::OneLeader).ends_with("is down; 1 of 3 voters respond, which is not a quorum"));
    }
}

#[test]
fn a_foreign_cluster_with_the_same_names_is_detected_by_peer_urls() {
    let situation = healthy("3.5.37").in_other_cluster("m1").down("m3").etcd("m1", |etcd| {
        etcd.members = (1..=3).map(listed).collect();
        for listed in &mut etcd.members {
            listed.peer_urls = vec![format!("http://192.0.2.{}:2380", listed.id.0 % 256)];
        }
    });
    let status = status_of(&situation);
    assert_eq!((status.cluster_id, status.members[0].role), (Some(DECLARED), Role::Stranger));
    assert_eq!((status.quorum.map(|quorum| quorum.may_fail), why(&status, 1)), (Some(None), ""));
}

#[test]
fn no_member_is_blamed_if_the_declared_cluster_is_unclear() {
    let situation = healthy("3.5.37").in_other_cluster("m1").in_other_cluster("m2").down("m3");
    let status = status_of(&situation);
    assert_eq!((status.quorum, status.cluster_id, &status.leader, status.revision), (None, None, &None, None));
    assert_eq!(why(&status, 0), "it serves bad and others serve bae, so it is unclear which is the declared cluster");
    assert_eq!(why(&status, 1), "it serves bae and others serve bad, so it is unclear which is the declared cluster");
    assert!(status.members.iter().all(|member| member.role != Role::Stranger && member.behind_leader.is_none()));
    let text = status_text(&status, Style::plain(100));
    assert!(text.contains("may have lost quorum"), "{text}");
    assert!(text.contains("unknown: the members belong to different clusters"), "{text}");
    assert!(!text.contains("| unhealthy") && !text.contains("in another cluster"), "{text}");
    let case = scenario(situation);
    case.assert_findings(&[Check::OneCluster, Check::MemberRunning]);
    let drift = case.drift();
    for check in [Check::OneLeader, Check::MemberListAgreed, Check::MemberListed, Check::OneVersion] {
        let result = drift.checks.iter().find(|result| result.check == check).unwrap();
        assert!(
            matches!(&result.outcome, Outcome::NotMade { why } if why.contains("it is unclear which is the declared one")),
            "{result:?}"
        );
    }
    // The other cluster's members are now the majority.
    let more = healthy("3.5.37")
        .in_other_cluster("m1")
        .in_other_cluster("m2")
        .etcd("m2", |etcd| etcd.cluster_id = ClusterId(0xbad));
    assert_eq!(status_of(&more).cluster_id, Some(ClusterId(0xbad)));
}

#[test]
fn learners_do_not_count_toward_quorum() {
    let is_learner = |situation: Situation| {
        let situation = situation.every_etcd(|etcd| etcd.members[2].is_learner = true);
        situation.etcd("m3", |etcd| etcd.is_learner = true)
    };
    let found = scenario(is_learner(healthy("3.5.37")).down("m1")).assert_findings(&[
        Check::OneLeader,
        Check::NoLearner,
        Check::MemberRunning,
    ]);
    let leader = found.iter().find(|finding| finding.rule == Check::OneLeader).unwrap();
    assert!(leader.observed.ends_with("; 1 of 2 voters respond, which is not a quorum"), "{leader:?}");
}

/// Quorum depends on which members can reach each other, not on which ones quorate can reach.
#[test]
fn an_unreachable_member_is_not_assumed_dead() {
    let hosts_gone =
        healthy("3.7.5").unreachable("m1").unreachable("m3").every_etcd(|etcd| etcd.leader = Some(member_id(1)));
    let status = status_of(&hosts_gone);
    let quorum = status.quorum.unwrap();
    assert_eq!((quorum.serving, quorum.out_of_sight, quorum.held), (1, 2, Some(true)));
    let text = status_text(&status, Style::plain(100));
    assert!(text.starts_with("Cluster prod is degraded: "), "{text}");
    assert!(!checks(&status).contains(&Check::OneLeader), "{text}");
    let partitioned = hosts_gone
        .every_etcd(|etcd| (etcd.leader, etcd.unhealthy) = (None, Some(IllHealth::Reported("false".to_owned()))));
    assert_eq!(status_of(&partitioned).quorum.unwrap().held, Some(false));
}

#[test]
fn an_undeclared_voter_may_be_dead() {
    let situation = healthy("3.7.5").also_listed(|listed| listed.name = "m4".to_owned());
    let status = status_of(&situation);
    let quorum = status.quorum.unwrap();
    assert_eq!((quorum.voters, quorum.out_of_sight, quorum.held), (4, 1, Some(true)));
    assert_eq!(checks(&status), [Check::MemberDeclared]);
    // The undeclared voter forms a quorum with two others, and may be the leader.
    let one_down = situation.down("m3").every_etcd(|etcd| etcd.leader = Some(MemberId(0xdead)));
    let status = status_of(&one_down);
    assert_eq!(status.quorum.unwrap().held, Some(true));
    assert!(!checks(&status).contains(&Check::OneLeader), "{:?}", status.wrong);
}

#[test]
fn a_full_cluster_takes_no_writes() {
    let status =
        status_of(&healthy("3.7.5").alarm("NOSPACE", 2).every_etcd(|etcd| etcd.db_size = Some(Bytes::mebi(2049))));
    let text = status_text(&status, Style::plain(100));
    assert!(text.starts_with("Cluster prod is out of space and rejects writes:"), "{text}");
    assert!(text.contains("quorate defrag -compact"), "{text}");
}

/// This is what `apt install etcd-server` leaves on each host. Each member list contains only `localhost`, so all
/// members have the same IDs.
#[test]
fn separate_single_member_clusters_are_not_a_healthy_cluster() {
    let apart = ["m1", "m2", "m3"].iter().fold(healthy("3.5.37"), |all, member| {
        all.etcd(member, |etcd| {
            etcd.member_id = member_id(1);
            etcd.leader = Some(member_id(1));
            etcd.members = vec![listed(1)].into();
        })
    });
    let drift = scenario(apart.clone()).drift();
    let found = drift.findings.iter().find(|finding| finding.rule == Check::OneCluster).unwrap();
    assert!(found.observed.starts_with("m1, m2 and m3 do not form one cluster"), "{found:?}");
    let status = status_of(&apart);
    assert!(!status.is_healthy() && status.quorum.is_none() && status.leader.is_none());
    // Two names for the same host refer to one process.
    let host = apart.inventory.members[0].host.clone();
    let mut twice = apart;
    twice.inventory.members.iter_mut().for_each(|view| view.host = host.clone());
    assert_eq!(status_of(&twice).quorum.map(|quorum| quorum.voters), Some(1));
}
