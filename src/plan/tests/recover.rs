//! Recovering from a lost quorum.

use std::path::Path;

use super::builders::*;
use super::membership_changes::{outline, warns};
use crate::observe::wal::LogEnd;
use crate::plan::Input;
use crate::plan::membership::recover::{self, Request};
use crate::plan::model::{Plan, Refusal};
use crate::plan::testing::member_id;
use crate::runtime::Templates;
use crate::units::{ClusterId, RaftIndex};
use crate::view::{Style, plan_text};

const ALL_STEPS_FROM_M1: &str =
    "copy m1, retire m2, retire m3, force m1, backup m1, create m2, join m2, create m3, join m3";

fn cluster_id() -> ClusterId {
    healthy("3.5.33").inventory.members[0].etcd.known().unwrap().cluster_id
}

/// A request with the commit index in the WAL of each numbered member.
fn with_logs(commits: &[(usize, u64)]) -> Request {
    let log = |&(number, commit): &(usize, u64)| {
        let (commit, cluster_id) = (RaftIndex(commit), cluster_id());
        (name(&format!("m{number}")), LogEnd { member_id: member_id(number), cluster_id, commit, last: commit })
    };
    Request { logs: commits.iter().map(log).collect(), ..Request::default() }
}

fn lost(members: &[&str]) -> Request {
    Request { lost: members.iter().map(|member| name(member)).collect(), ..Request::default() }
}

fn all_down() -> Situation {
    healthy("3.5.33").managed().down("m1").down("m2").down("m3")
}

impl Situation {
    fn recovery(&self, request: &Request) -> Result<Plan, Vec<Refusal>> {
        let input = Input {
            cluster: &self.cluster,
            state_dir: Path::new("/srv/prod/.quorate"),
            modules_dir: None,
            templates: &Templates::default(),
            inventory: &self.inventory,
            knowledge: &KNOWLEDGE,
            releases: &self.releases,
            missing_releases: &self.missing,
            held: None,
            creation: self.creation,
            cut_off: self.interrupted,
            until: None,
        };
        recover::plan(&input, request)
    }

    #[track_caller]
    fn not_recovered(&self, request: &Request) -> String {
        let refusals = self.recovery(request).unwrap_err();
        refusals.iter().map(|refusal| refusal.rule.as_str()).collect::<Vec<_>>().join(", ")
    }
}

#[test]
fn the_others_lose_their_data_before_the_newest_log_is_forced() {
    let plan = all_down().recovery(&with_logs(&[(1, 90), (2, 80), (3, 70)])).unwrap();
    assert_eq!(outline(&plan), ALL_STEPS_FROM_M1);
    assert_eq!(plan.finished_by(), ["recover", "-from=m1"]);
    assert!(warns(&plan, "quorum-lost"), "starting them would lose nothing");
    let plan = all_down().recovery(&with_logs(&[(1, 80), (3, 90)])).unwrap();
    assert_eq!(plan.survivor().unwrap().0, &name("m3"));
}

#[test]
fn an_older_survivor_is_told_what_it_lacks() {
    let request = Request { from: Some(name("m1")), ..with_logs(&[(1, 80), (3, 90)]) };
    let text = unwrapped(&plan_text(&all_down().recovery(&request).unwrap(), Style::plain(100)));
    assert!(text.contains("m3 has committed 10 more entries. How far m2 got is unknown."), "{text}");
}

#[test]
fn unreachable_members_that_could_be_a_quorum_must_be_named() {
    let situation = healthy("3.5.33").managed().without_leader().unreachable("m2").unreachable("m3");
    let refusals = situation.recovery(&Request::default()).unwrap_err();
    assert!(refusals[0].fix.contains("`quorate recover -lost=m2 -lost=m3`"), "{refusals:?}");
    assert_eq!(situation.not_recovered(&lost(&["m2", "m9"])), "member-declared");
    let plan = situation.recovery(&lost(&["m2", "m3"])).unwrap();
    assert_eq!(outline(&plan), "copy m1, force m1, backup m1");
    assert!(warns(&plan, "lost-members"));
}

#[test]
fn an_old_host_is_not_forgotten_when_the_address_changes() {
    let moved = healthy("3.5.33").managed().without_leader().off_its_host("m2").off_its_host("m3");
    assert!(moved.recovery(&Request::default()).is_ok(), "the declared hosts were checked");
    let moved = moved.declared(|cluster| {
        cluster.members[1].address = "10.0.9.2".to_owned();
        cluster.members[2].address = "10.0.9.3".to_owned();
    });
    assert_eq!(moved.not_recovered(&Request::default()), "quorum-lost");
    let plan = moved.recovery(&lost(&["m2", "m3"])).unwrap();
    assert_eq!(outline(&plan), "copy m1, force m1, backup m1, create m2, join m2, create m3, join m3");
}

#[test]
fn unsafe_recoveries_are_refused() {
    let (plain, from_m1) = (Request::default(), Request { from: Some(name("m1")), ..Request::default() });
    let alone = || healthy("3.5.33").managed().without_leader().down("m2").down("m3");
    assert_eq!(healthy("3.5.33").down("m3").not_recovered(&plain), "quorum-lost");
    assert_eq!(all_down().not_recovered(&plain), "survivor-found");
    assert_eq!(alone().alarm("CORRUPT", 1).not_recovered(&from_m1), "survivor-found");
    assert_eq!(alone().option("m1", "force-new-cluster", "true").not_recovered(&plain), "no-forced-cluster");
    let mut two_clusters = with_logs(&[(1, 90), (2, 95)]);
    two_clusters.logs.get_mut(&name("m2")).unwrap().cluster_id = ClusterId(0xbad);
    assert_eq!(all_down().not_recovered(&two_clusters), "data-of-one-cluster");
}

#[test]
fn an_interrupted_recovery_keeps_its_survivor() {
    let request = Request { forced: Some(name("m1")), ..with_logs(&[(1, 80), (2, 90)]) };
    assert_eq!(outline(&all_down().recovery(&request).unwrap()), ALL_STEPS_FROM_M1);
    let serving = || {
        let alone = healthy("3.5.33").managed().down("m2").down("m3").unlisted("m2").unlisted("m3");
        alone.etcd("m1", |etcd| etcd.leader = Some(member_id(1)))
    };
    let rest = "backup m1, retire m2, retire m3, create m2, join m2, create m3, join m3";
    assert_eq!(outline(&serving().recovery(&request).unwrap()), rest);
    let still_forced = serving().option("m1", "force-new-cluster", "true");
    assert_eq!(outline(&still_forced.recovery(&request).unwrap()), ALL_STEPS_FROM_M1);
    assert_eq!(still_forced.rules_against(&["m2", "m3"]), ["no-forced-cluster"]);
}

#[test]
fn an_interrupted_recovery_waits_for_the_host_of_its_survivor() {
    let situation = all_down().unreachable("m1");
    let request = Request { forced: Some(name("m1")), ..with_logs(&[(2, 10), (3, 10)]) };
    assert_eq!(situation.not_recovered(&request), "host-reachable");
    let plan = situation.recovery(&Request { lost: vec![name("m1")], ..request }).unwrap();
    assert_eq!(plan.survivor().unwrap().0, &name("m2"));
}

#[test]
fn a_full_database_does_not_prevent_a_recovery() {
    let full = all_down().facts("m1", |facts| facts.data_dir.db_size = Some(crate::units::Bytes::mebi(2049)));
    let plan = full.recovery(&with_logs(&[(1, 90)])).unwrap();
    assert_eq!(outline(&plan), ALL_STEPS_FROM_M1);
    assert!(warns(&plan, "quota-room") && plan.tolerates_no_space());
}
