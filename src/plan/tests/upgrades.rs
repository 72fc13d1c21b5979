//! Rungs of a healthy cluster, including partly finished ones.

use insta::assert_snapshot;

use super::builders::*;
use crate::facts::inventory::SnapFile;
use crate::plan::model::{Action, ClusterOp, Plan};
use crate::units::{Bytes, RaftIndex, Revision};

#[test]
fn from_3_1_to_3_2() {
    assert_snapshot!(healthy("3.1.20").to("3.2.32").planned());
}

#[test]
fn from_2_1_to_2_2() {
    assert_snapshot!(healthy("2.1.3").to("2.2.5").planned());
}

#[test]
fn a_cluster_that_holds_v2_and_v3_keys_gets_both_backups() {
    assert_snapshot!(healthy("3.1.20").to("3.2.32").v2_data(310, Bytes::mebi(2)).planned());
}

#[test]
fn where_hash_kv_is_known_members_are_compared_before_and_after() {
    assert_snapshot!(healthy("3.3.27").to("3.4.45").planned());
}

#[test]
fn nothing_to_do() {
    assert_snapshot!(healthy("3.2.32").planned());
}

#[test]
fn nothing_to_do_needs_no_release() {
    assert_snapshot!(healthy("3.2.32").release_missing("https://mirror.example: connection refused").planned());
}

#[test]
fn patch_upgrade_is_not_a_rung() {
    assert_snapshot!(healthy("3.2.20").to("3.2.32").planned());
}

#[test]
fn m1_is_done_two_are_left() {
    assert_snapshot!(healthy("3.1.20").to("3.2.32").runs("m1", "3.2.32").planned());
}

#[test]
fn only_the_leader_is_left() {
    assert_snapshot!(healthy("3.1.20").to("3.2.32").runs("m1", "3.2.32").runs("m3", "3.2.32").planned());
}

#[test]
fn all_are_done_and_the_cluster_version_has_not_moved() {
    let done = NAMES.iter().fold(healthy("3.1.20").to("3.2.32"), |done, member| done.runs(member, "3.2.32"));
    // The release is no longer needed.
    assert_snapshot!(done.release_missing("https://mirror.example: connection refused").planned());
}

#[test]
fn the_new_binary_is_in_place_and_the_process_is_old() {
    assert_snapshot!(healthy("3.1.20").to("3.2.32").binary_swapped("m1").planned());
}

#[test]
fn new_binary_is_installed_and_the_release_is_not_fetched_yet() {
    let swapped = healthy("3.1.20").to("3.2.32").binary_swapped("m1").release_missing("not searched for yet");
    let refusals = swapped.plan().unwrap_err();
    let rules: Vec<&str> = refusals.iter().map(|refusal| refusal.rule.as_str()).collect();
    assert_eq!(rules, ["release-available"]);
}

#[test]
fn unknown_binary_is_never_discarded_by_a_swap() {
    let other = |declared: &str| {
        healthy("3.1.20").to(declared).facts("m1", |facts| {
            facts.binary.version = Some(version("3.1.19"));
            facts.binary.sha256 = Some(etcd_digest("3.1.19"));
        })
    };
    assert_snapshot!(other("3.2.32").refused("binary-on-disk"));
    // Also refused if nothing is to be upgraded, because the next restart would run that file.
    other("3.1.20").refused("binary-on-disk");
}

/// A host rebooted during a swap, the controller died, and the spec was reverted to the release that is still running.
#[test]
fn binary_left_by_a_run_is_identified() {
    let reverted = healthy("3.1.20").to("3.2.32").binary_swapped("m1").to("3.1.20");
    let reverted = reverted.host("m1", |host| {
        host.staged.insert(version("3.2.32"), etcd_digest("3.2.32"));
    });
    assert_snapshot!(reverted.refused("binary-on-disk"));
}

/// Old binaries are kept where new ones are staged, so a match does not show who installed the file.
#[test]
fn kept_old_binary_is_identified() {
    let back = healthy("3.2.32").to("3.2.32").facts("m1", |facts| {
        facts.binary.sha256 = Some(etcd_digest("3.1.20"));
        facts.binary.version = Some(version("3.1.20"));
    });
    let back = back.host("m1", |host| {
        host.staged.insert(version("3.1.20"), etcd_digest("3.1.20"));
    });
    assert_snapshot!(back.refused("binary-on-disk"));
}

#[test]
fn the_releases_are_on_the_hosts_already() {
    let staged = healthy("3.1.20").to("3.2.32").every_host(|host| {
        host.staged.insert(version("3.2.32"), etcd_digest("3.2.32"));
    });
    assert_snapshot!(staged.planned());
}

#[test]
fn sixty_megabytes_of_v2_data_settle_two_minutes() {
    assert_snapshot!(healthy("2.1.3").to("2.2.5").v2_data(64_210, Bytes::mebi(60)).planned());
}

#[test]
fn v2_data_also_settles_without_a_raft_snapshot() {
    let with = |log: Bytes| {
        healthy("2.1.3").to("2.2.5").v2_data(64, Bytes::mebi(1)).every_facts(|facts| {
            facts.data_dir.newest_snap = None;
            facts.data_dir.log_size = Some(log);
        })
    };
    let output = |log| unwrapped(&with(log).planned());
    assert!(output(Bytes::mebi(60)).contains("2 min for v2 data of 60 MB to settle"));
    assert!(!output(Bytes::mebi(49)).contains("to settle"));
}

/// A few large keys can exist long before the first raft snapshot.
#[test]
fn v2_key_size_is_used_if_it_is_larger() {
    let large = healthy("3.1.20").to("3.2.32").every_etcd(|etcd| {
        etcd.v2_keys = Some(60);
        etcd.v2_size = Some(Bytes::mebi(60));
    });
    assert!(unwrapped(&large.planned()).contains("2 min for v2 data of 60 MB to settle"));
}

#[test]
fn over_100_mb_of_v2_data_doubles_the_declared_wait() {
    let much = healthy("2.1.3").to("2.2.5").v2_data(130_000, Bytes::mebi(120));
    assert_snapshot!(much.declared(|cluster| cluster.rollout.v2_settle = "3m".parse().unwrap()).planned());
}

/// Returns the hazard that the plan's first write clears, if it has one.
fn first_write_hazard(plan: &Plan) -> Option<String> {
    plan.steps().find_map(|step| match &step.action {
        Action::Cluster(ClusterOp::FirstWrite(write)) => Some(write.hazard.clone()),
        _ => None,
    })
}

/// 3.5.26 and later replay the whole WAL into a database that was never written, and then treat members as removed.
#[test]
fn a_database_that_was_never_written_is_written_before_3_5() {
    let with = |revision, snap: Option<u64>| {
        let newest = snap.map(|index| SnapFile { size: Bytes(20_000), index: RaftIndex(index), v2_keys: false });
        healthy("3.4.23")
            .to("3.5.37")
            .every_etcd(|etcd| etcd.revision = Some(Revision(revision)))
            .every_facts(|facts| facts.data_dir.newest_snap = newest.clone())
    };
    assert_eq!(first_write_hazard(&with(1, None).plan().unwrap()).as_deref(), Some("members-taken-for-removed"));
    assert_eq!(first_write_hazard(&with(2, None).plan().unwrap()), None);
    assert_eq!(first_write_hazard(&with(1, Some(100_001)).plan().unwrap()), None);
    for snap in [None, Some(100_001)] {
        let grown = with(2, snap).option("m3", "initial-cluster-state", "existing");
        assert_eq!(first_write_hazard(&grown.plan().unwrap()).as_deref(), Some("members-taken-for-removed"));
    }
}

#[test]
fn where_only_the_v2_api_ever_wrote_one_key_is_written_through_v3_before_3_2() {
    let v2_only = healthy("3.1.10").to("3.2.32").v2_data(310, Bytes::mebi(2)).every_etcd(|etcd| {
        etcd.revision = Some(crate::units::Revision(1));
        etcd.v3_keys = Some(0);
    });
    assert_eq!(first_write_hazard(&v2_only.plan().unwrap()).as_deref(), Some("v2-only-data-3.2"));
    assert_snapshot!(v2_only.planned());
}

#[test]
fn open_watches_lengthen_the_estimate_of_every_stop() {
    let plan = |from: &str, to: &str, streams: u64| {
        let situation = healthy(from).to(to).option("m1", "election-timeout", "2500");
        situation.etcd("m2", |etcd| etcd.watch_streams = Some(streams)).plan().unwrap()
    };
    let seconds = |plan: &Plan| plan.summary.estimate.duration().as_secs();
    let notes = |plan: &Plan| plan.rungs[0].clients.join("\n");
    let idle = plan("3.4.45", "3.5.37", 0);
    let watched = plan("3.4.45", "3.5.37", 40);
    // The watches are reset soon, but the request timeout is 5 s plus two election timeouts.
    assert_eq!(seconds(&watched), seconds(&idle) + 3);
    assert!(!notes(&watched).contains("watch streams"), "{}", notes(&watched));
    assert!(notes(&idle).contains("can hang for 10s"), "{}", notes(&idle));
    // 3.1 does not wait for streams.
    assert_eq!(seconds(&plan("3.1.20", "3.2.32", 40)), seconds(&plan("3.1.20", "3.2.32", 0)));
}
