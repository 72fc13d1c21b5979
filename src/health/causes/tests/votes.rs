//! Voters that respond, and do not count.

use std::sync::Arc;

use super::{Crash, assert_causes, cluster, status};
use crate::facts::inventory::{Metrics, Observed};
use crate::facts::raft::RaftMembers;
use crate::facts::survey::Survey;
use crate::health::causes::CauseKind as Kind;
use crate::health::elections::leader_stable;
use crate::plan::tests::builders::*;
use crate::units::{MemberId, Timestamp};

fn with_stale_snapshot(situation: Situation, member: &str) -> Situation {
    let mut members: RaftMembers = situation.progress().members;
    members.counted.insert(MemberId(0xdead), false);
    situation.facts(member, |facts| facts.data_dir.snapshot_members = Some(Observed::Known(Arc::new(members.clone()))))
}

#[test]
fn a_voter_that_the_leader_has_behind_is_no_spare() {
    let behind = cluster().id("m1");
    let situation = cluster().with_progress(|progress| {
        progress.behind.insert(behind, 3);
    });
    let status = assert_causes(&situation, &[(Kind::NotReplicating, "RepairNetwork | SpeedUp")]);
    assert_eq!(status.quorum.unwrap().may_fail, Some(0));
    situation.to("3.6.18").refused_by(&["member-replicates"]);
}

#[test]
fn the_links_of_the_leader_are_suspected_if_every_follower_is_behind() {
    let followers = [cluster().id("m1"), cluster().id("m3")];
    let situation = cluster().with_progress(|progress| {
        for follower in followers {
            progress.behind.insert(follower, 3);
        }
    });
    let status = assert_causes(&situation, &[(Kind::NotReplicating, "RepairNetwork | SpeedUp")]);
    let repair = &status.causes[0].cures[0].steps[0];
    assert!(repair.text.to_string().starts_with("check the links from m2 to m1 and m3."), "{}", repair.text);
}

#[test]
fn a_voter_that_is_behind_is_cured_after_a_start_and_before_a_replacement() {
    let behind = cluster().id("m3");
    for (situation, expected) in [
        (cluster().down("m1"), [Kind::Stopped, Kind::NotReplicating]),
        (cluster().crashing("m1", Crash::WalDamaged), [Kind::NotReplicating, Kind::WalDamaged]),
        (cluster().crashing("m1", Crash::DataDiffers), [Kind::NotReplicating, Kind::DataDiffers]),
        (cluster().emptied("m1"), [Kind::NotReplicating, Kind::DataMissing]),
    ] {
        let situation = situation.with_progress(|progress| {
            progress.behind.insert(behind, 3);
        });
        let kinds: Vec<Kind> = status(&situation).causes.iter().map(|cause| cause.kind).collect();
        assert_eq!(kinds, expected);
    }
}

#[test]
fn stale_voters_on_one_follower_block_every_stop() {
    let situation = with_stale_snapshot(cluster(), "m3");
    let status = assert_causes(&situation, &[(Kind::StaleVoters, "restart -correct-voters")]);
    assert_eq!(status.quorum.unwrap().may_fail, Some(0));
    situation.to("3.6.18").refused_by(&["raft-voters"]);
}

#[test]
fn a_burst_of_elections_is_found_on_members_that_have_run_for_months() {
    let now = Timestamp::from_unix_seconds(1_800_000_000);
    let problems_after = |minutes_ago: i64| {
        let metrics = Metrics { started_at: Some(1_790_000_000), leader_changes: 40, ..Metrics::default() };
        let mut situation = cluster().every_etcd(|etcd| etcd.metrics = Some(Arc::new(metrics.clone())));
        for view in &mut situation.inventory.members {
            let Observed::Known(host) = &mut view.host else { panic!("{} is unreachable", view.name) };
            host.vitals.elections = vec![now.unix_seconds() - minutes_ago * 60; 6];
        }
        leader_stable(&Survey::from_inventory(&situation.inventory), now).unwrap().len()
    };
    assert_eq!((problems_after(5), problems_after(20)), (1, 0));
}
