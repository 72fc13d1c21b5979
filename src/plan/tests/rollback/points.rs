//! Rollbacks after completion: rollback points, the user's options, and what would lose writes.

use super::*;

#[test]
fn what_would_lose_writes_is_refused_where_nothing_has_to_be_lost() {
    let there = points(mixed("3.1.20", "3.2.32"), "3.1.20", &[("m1", 1, 1), ("m2", 2, 2), ("m3", 3, 3)]);
    assert_snapshot!(back(there).by_points().refused(&["points-needed"]));
}

#[test]
fn refusals_of_a_swap_back() {
    let there = mixed("3.1.20", "3.2.32");
    back(there.clone().unreachable("m2")).refused(&["host-reachable"]);
    back(there.clone().to("3.3.27")).to("3.3.27").refused(&["rollback-target"]);
    back(there.clone().runs("m1", "3.1.19")).refused(&["rollback-target"]);
    back(there.clone().alarm("NOSPACE", 1)).refused(&["no-alarm"]);
    back(there.clone().host("m3", |host| host.staged.clear())).refused(&["old-binary-kept"]);
    back(there.clone().every_etcd(|etcd| etcd.cluster_version = None)).refused(&["cluster-version-decided"]);
    back(all_down(there)).refused(&["cluster-answers"]);
    back(kept(healthy("3.3.27"), "3.1.20")).to("3.1.20").refused(&["one-minor-at-a-time"]);
}

#[test]
fn another_build_of_the_old_version_is_found_under_its_digest() {
    let there = mixed("3.1.20", "3.2.32");
    let mut back = back(there).after_run("3.1.20", "3.2.32");
    let digest = crate::units::Sha256::of(b"another build");
    back.last.as_mut().unwrap().binaries.insert(name("m1"), digest);
    let plan = back.plan();
    let m1 = plan.steps().filter_map(member_of).find(|action| action.member.as_str() == "m1").unwrap();
    assert_eq!(m1.binary.new_sha256, digest);
    assert_eq!(m1.binary.staged, format!("/usr/local/lib/quorate/3.1.20/etcd.{}", &digest.to_string()[..8]));
}

/// Across several rungs, or after an intervening run, only a backup remains. The hint names it if there is one.
#[test]
fn a_backup_that_is_kept_is_named() {
    let far = back(kept(healthy("3.3.27"), "3.1.20")).to("3.1.20").backed_up_on("3.1.20");
    let refused = far.result().unwrap_err().remove(0);
    assert!(refused.fix.contains("`quorate restore 20260102T030000Z-aaaaaaaa` to return to the data"), "{refused:?}");
    let choices = back(completed("3.1.20", "3.2.32")).to("3.1.20").backed_up_on("3.1.20").choices();
    assert!(choices.contains("restore the last backup taken before all members ran 3.2.32"), "{choices}");
}

#[test]
fn after_completion_a_person_chooses() {
    assert_snapshot!(back(completed("3.1.20", "3.2.32")).after_run("3.1.20", "3.2.32").choices());
}

#[test]
fn after_completion_with_neither_points_nor_a_backup() {
    let there = completed("3.1.20", "3.2.32").facts("m2", |facts| facts.data_dir.rollback_points.clear());
    let mut back = back(there).after_run("3.1.20", "3.2.32");
    back.last.as_mut().unwrap().backup = None;
    assert_snapshot!(back.choices());
}

#[test]
fn where_etcd_has_a_way_down_it_is_named() {
    assert_snapshot!(back(completed("3.5.33", "3.6.14")).choices());
}

#[test]
fn all_members_go_back_to_their_points() {
    assert_snapshot!(back(completed("3.1.20", "3.2.32")).after_run("3.1.20", "3.2.32").by_points().planned());
}

#[test]
fn points_of_a_cluster_that_is_down_are_right_as_well() {
    let plan = back(all_down(completed("3.1.20", "3.2.32"))).by_points().plan();
    assert_eq!(shape(&plan), WHOLE);
}

/// A restore creates a new cluster, so earlier points are not part of its history.
#[test]
fn points_from_before_a_restore_are_no_way_back() {
    let restored = completed("3.1.20", "3.2.32").every_etcd(|etcd| etcd.cluster_id = ClusterId(7));
    let said = back(restored.clone()).to("3.1.20").by_points().refused(&["rollback-points"]);
    assert!(unwrapped(&said).contains("cluster ID to 7"), "{said}");
    // After another upgrade the new points are usable, but not mixed with an old one.
    let again = points(restored, "3.1.20", &[("m1", 51, 30), ("m3", 52, 31), ("m2", 53, 32)]);
    let of_now = |facts: &mut MemberFacts| facts.data_dir.rollback_points[1].cluster_id = Some(ClusterId(7));
    let again = again.facts("m1", of_now).facts("m2", of_now).facts("m3", of_now);
    let plan = back(again.clone()).to("3.1.20").by_points().plan();
    let copies: Vec<String> = plan
        .replacement()
        .unwrap()
        .members
        .values()
        .filter_map(|one| Some(one.copy_of.as_ref()?.data.clone()))
        .collect();
    assert_eq!(copies.len(), 3);
    let lost = again.clone().facts("m3", |facts| drop(facts.data_dir.rollback_points.remove(1)));
    back(lost.clone()).to("3.1.20").by_points().refused(&["rollback-points"]);
    // Also refused if no member is serving to report the cluster ID.
    back(all_down(lost)).to("3.1.20").by_points().refused(&["rollback-points"]);
    // If the newest point is unusable, an older one from the same cluster is not substituted.
    let older = points(completed("3.1.20", "3.2.32"), "3.1.20", &[("m1", 51, 25_000)])
        .facts("m1", |facts| facts.data_dir.rollback_points[1].changed_since = true);
    assert!(back(older).to("3.1.20").by_points().refused(&["rollback-points"]).contains("was modified"));
}

#[test]
fn refusals_of_rollback_points() {
    let there = completed("3.1.20", "3.2.32");
    let without = there.clone().facts("m2", |facts| facts.data_dir.rollback_points.clear());
    assert_snapshot!(back(without).to("3.1.20").by_points().refused(&["rollback-points"]));
    let changed = there.clone().facts("m1", |facts| facts.data_dir.rollback_points[0].changed_since = true);
    assert!(back(changed).to("3.1.20").by_points().refused(&["rollback-points"]).contains("was modified"));
    let cut = there.clone().facts("m1", |facts| facts.data_dir.rollback_points[0].files = 0);
    assert!(back(cut).to("3.1.20").by_points().refused(&["rollback-points"]).contains("had 3 when it was taken"));
    let foreign = there.clone().facts("m1", |facts| facts.data_dir.rollback_points[0].member = name("m9"));
    back(foreign).to("3.1.20").by_points().refused(&["rollback-points"]);
    let no_wal = there.clone().facts("m1", |facts| facts.data_dir.wal_dir = Some("/wal".to_owned()));
    assert!(back(no_wal).to("3.1.20").by_points().refused(&["rollback-points"]).contains("WAL"));
    back(there.clone().host("m3", |host| host.staged.clear())).by_points().refused(&["old-binary-kept"]);
    back(there.clone().unreachable("m2")).by_points().refused(&["host-reachable"]);
    back(there.unit("m1", |unit| unit.load_state = "masked".to_owned())).by_points().refused(&["unit-loaded"]);
}

#[test]
fn the_longest_log_is_in_the_first_quorum_also_where_it_was_not_taken_last() {
    let there = kept(healthy("3.2.32"), "3.1.20");
    let there = points(there, "3.1.20", &[("m1", 21, 24_900), ("m3", 22, 24_100), ("m2", 23, 24_200)]);
    let plan = back(there).by_points().plan();
    let replacement = plan.replacement().unwrap();
    assert_eq!(replacement.first, [name("m1"), name("m2")]);
    assert_eq!(replacement.then, [name("m3")]);
}

/// A member that was unresponsive when it was stopped has an unknown index, and may have had the longest log.
#[test]
fn where_one_index_is_not_known_the_last_point_is_the_newest() {
    let first = |there: Situation| {
        let plan = back(there).by_points().plan();
        plan.replacement().unwrap().first.iter().map(ToString::to_string).collect::<Vec<_>>()
    };
    let there = completed("3.1.20", "3.2.32");
    assert_eq!(first(there.clone()), ["m2", "m3"]);
    assert_eq!(first(there.facts("m2", |facts| facts.data_dir.rollback_points[0].raft_index = None)), ["m2", "m3"]);
}

/// A saved plan is stale if there are newer points, or its points were abandoned or removed.
#[test]
fn a_saved_way_back_is_of_the_points_that_it_was_made_for() {
    use crate::plan::replacing::differs;
    let there = completed("3.1.20", "3.2.32");
    let saved = back(there.clone()).by_points().plan();
    let newer = points(there.clone(), "3.1.20", &[("m2", 59, 25_000)]).facts("m2", |facts| {
        facts.data_dir.rollback_points.last_mut().unwrap().path.push_str("-again");
    });
    assert!(differs(&saved, &newer.inventory).unwrap().contains("m2 has a newer rollback point"));
    let given_up =
        there.clone().facts("m1", |facts| facts.data_dir.rollback_points[0].given_up = Some("r9".to_owned()));
    assert!(differs(&saved, &given_up.inventory).unwrap().contains("that run r9 abandoned"));
    let gone = there.facts("m3", |facts| facts.data_dir.rollback_points.clear());
    assert!(differs(&saved, &gone.inventory).unwrap().contains("no longer exists"));
}

/// A downgrade is finished or reverted by declaring a version, not by a rollback.
#[test]
fn a_way_down_is_not_what_a_rollback_undoes() {
    let middle = healthy("3.7.1").to("3.6.14").cluster_at("3.6").runs("m1", "3.6.14").told_down_to("3.6");
    assert_snapshot!(back(middle.clone()).after_run("3.7.1", "3.6.14").refused(&["downgrade-under-way"]));
    back(middle).by_points().refused(&["downgrade-under-way"]);
    // A 3.5 leader has cleared the downgrade state, so only the last run shows the downgrade.
    let early = healthy("3.6.14").to("3.5.33").cluster_at("3.5").runs("m1", "3.5.33");
    back(early).after_run("3.6.14", "3.5.33").refused(&["downgrade-under-way"]);
    let done = back(healthy("3.6.14").told_down_to("3.6")).after_run("3.7.1", "3.6.14").nothing();
    assert!(done.contains("declare version = \"3.7.1\""), "{done}");
}

#[test]
fn of_a_completed_upgrade_etcds_own_way_down_is_named_with_its_command() {
    assert_snapshot!(back(completed("3.6.14", "3.7.1")).after_run("3.6.14", "3.7.1").choices());
}

#[test]
fn points_of_more_members_than_there_are_now_are_not_put_back() {
    let shrunk = completed("3.1.20", "3.2.32").every_facts(|facts| {
        facts.data_dir.rollback_points[0].listed = (1..=5).map(crate::plan::testing::member_id).collect();
    });
    let refusal = back(shrunk).after_run("3.1.20", "3.2.32").by_points().refused(&["rollback-points"]);
    assert!(
        refusal.split_whitespace().collect::<Vec<_>>().join(" ").contains("of 5 members, but 3 are declared"),
        "{refusal}"
    );
}
