//! Rollbacks after completion: rollback points, the user's options, and what would lose writes.

use super::*;

#[test]
fn points_are_refused_if_a_lossless_rollback_is_possible() {
    let case = points(mixed("3.1.20", "3.2.32"), "3.1.20", &[("m1", 1, 1), ("m2", 2, 2), ("m3", 3, 3)]);
    assert_snapshot!(rollback_of(case).by_points().refused(&["points-needed"]));
}

#[test]
fn refusals_of_a_swap_back() {
    let case = mixed("3.1.20", "3.2.32");
    rollback_of(case.clone().unreachable("m2")).refused(&["host-reachable"]);
    rollback_of(case.clone().to("3.3.27")).to("3.3.27").refused(&["rollback-target"]);
    rollback_of(case.clone().runs("m1", "3.1.19")).refused(&["rollback-target"]);
    rollback_of(case.clone().alarm("NOSPACE", 1)).refused(&["no-alarm"]);
    rollback_of(case.clone().host("m3", |host| host.staged.clear())).refused(&["old-binary-kept"]);
    rollback_of(case.clone().every_etcd(|etcd| etcd.cluster_version = None)).refused(&["cluster-version-decided"]);
    rollback_of(all_down(case)).refused(&["cluster-answers"]);
    rollback_of(kept(healthy("3.3.27"), "3.1.20")).to("3.1.20").refused(&["one-minor-at-a-time"]);
}

#[test]
fn another_build_of_the_old_version_is_found_under_its_digest() {
    let case = mixed("3.1.20", "3.2.32");
    let mut back = rollback_of(case).after_run("3.1.20", "3.2.32");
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
    let far = rollback_of(kept(healthy("3.3.27"), "3.1.20")).to("3.1.20").backed_up_on("3.1.20");
    let refused = far.result().unwrap_err().remove(0);
    assert!(
        refused.joined_fix().contains("`quorate restore 20260102T030000Z-aaaaaaaa` to return to the data"),
        "{refused:?}"
    );
    let choices = rollback_of(completed("3.1.20", "3.2.32")).to("3.1.20").backed_up_on("3.1.20").choices();
    assert!(choices.contains("restore the last backup of 3.1"), "{choices}");
}

#[test]
fn after_completion_the_user_chooses() {
    assert_snapshot!(rollback_of(completed("3.1.20", "3.2.32")).after_run("3.1.20", "3.2.32").choices());
}

#[test]
fn after_completion_with_neither_points_nor_a_backup() {
    let case = completed("3.1.20", "3.2.32").facts("m2", |facts| facts.data_dir.rollback_points.clear());
    let mut back = rollback_of(case).after_run("3.1.20", "3.2.32");
    back.last.as_mut().unwrap().backup = None;
    assert_snapshot!(back.choices());
}

#[test]
fn supported_downgrade_is_offered() {
    assert_snapshot!(rollback_of(completed("3.5.37", "3.6.18")).choices());
}

#[test]
fn all_members_roll_back_to_their_points() {
    assert_snapshot!(rollback_of(completed("3.1.20", "3.2.32")).after_run("3.1.20", "3.2.32").by_points().planned());
}

#[test]
fn points_work_for_a_stopped_cluster() {
    let plan = rollback_of(all_down(completed("3.1.20", "3.2.32"))).by_points().plan();
    assert_eq!(shape(&plan), POINTS_ROLLBACK_STEPS);
}

/// A restore creates a new cluster, so earlier points are not part of its history.
#[test]
fn points_from_before_a_restore_are_refused() {
    let restored = completed("3.1.20", "3.2.32").every_etcd(|etcd| etcd.cluster_id = ClusterId(7));
    let text = rollback_of(restored.clone()).to("3.1.20").by_points().refused(&["rollback-points"]);
    assert!(unwrapped(&text).contains("cluster ID to 7"), "{text}");
    // After another upgrade the new points are usable, but not mixed with an old one.
    let again = points(restored, "3.1.20", &[("m1", 51, 30), ("m3", 52, 31), ("m2", 53, 32)]);
    let set_current_cluster =
        |facts: &mut MemberFacts| facts.data_dir.rollback_points[1].cluster_id = Some(ClusterId(7));
    let again =
        again.facts("m1", set_current_cluster).facts("m2", set_current_cluster).facts("m3", set_current_cluster);
    let plan = rollback_of(again.clone()).to("3.1.20").by_points().plan();
    let copies: Vec<String> = plan
        .replacement()
        .unwrap()
        .members
        .values()
        .filter_map(|one| Some(one.copy_of.as_ref()?.data.clone()))
        .collect();
    assert_eq!(copies.len(), 3);
    let lost = again.clone().facts("m3", |facts| drop(facts.data_dir.rollback_points.remove(1)));
    rollback_of(lost.clone()).to("3.1.20").by_points().refused(&["rollback-points"]);
    // Also refused if no member is serving to report the cluster ID.
    rollback_of(all_down(lost)).to("3.1.20").by_points().refused(&["rollback-points"]);
    // If the newest point is unusable, an older one from the same cluster is not substituted.
    let older = points(completed("3.1.20", "3.2.32"), "3.1.20", &[("m1", 51, 25_000)])
        .facts("m1", |facts| facts.data_dir.rollback_points[1].changed_since = true);
    assert!(rollback_of(older).to("3.1.20").by_points().refused(&["rollback-points"]).contains("was modified"));
}

#[test]
fn refusals_of_rollback_points() {
    let case = completed("3.1.20", "3.2.32");
    let without = case.clone().facts("m2", |facts| facts.data_dir.rollback_points.clear());
    assert_snapshot!(rollback_of(without).to("3.1.20").by_points().refused(&["rollback-points"]));
    let changed = case.clone().facts("m1", |facts| facts.data_dir.rollback_points[0].changed_since = true);
    assert!(rollback_of(changed).to("3.1.20").by_points().refused(&["rollback-points"]).contains("was modified"));
    let cut = case.clone().facts("m1", |facts| facts.data_dir.rollback_points[0].files = 0);
    assert!(
        rollback_of(cut).to("3.1.20").by_points().refused(&["rollback-points"]).contains("had 3 when it was taken")
    );
    let foreign = case.clone().facts("m1", |facts| facts.data_dir.rollback_points[0].member = name("m9"));
    rollback_of(foreign).to("3.1.20").by_points().refused(&["rollback-points"]);
    let no_wal = case.clone().facts("m1", |facts| facts.data_dir.wal_dir = Some("/wal".to_owned()));
    assert!(rollback_of(no_wal).to("3.1.20").by_points().refused(&["rollback-points"]).contains("WAL"));
    rollback_of(case.clone().host("m3", |host| host.staged.clear())).by_points().refused(&["old-binary-kept"]);
    rollback_of(case.clone().unreachable("m2")).by_points().refused(&["host-reachable"]);
    rollback_of(case.unit("m1", |unit| unit.load_state = "masked".to_owned())).by_points().refused(&["unit-loaded"]);
}

#[test]
fn the_longest_log_is_in_the_first_quorum_also_where_it_was_not_taken_last() {
    let case = kept(healthy("3.2.32"), "3.1.20");
    let case = points(case, "3.1.20", &[("m1", 21, 24_900), ("m3", 22, 24_100), ("m2", 23, 24_200)]);
    let plan = rollback_of(case).by_points().plan();
    let replacement = plan.replacement().unwrap();
    assert_eq!(replacement.first, [name("m1"), name("m2")]);
    assert_eq!(replacement.then, [name("m3")]);
}

/// A member that was unresponsive when it was stopped has an unknown index, and may have had the longest log.
#[test]
fn where_one_index_is_not_known_the_last_point_is_the_newest() {
    let first = |case: Situation| {
        let plan = rollback_of(case).by_points().plan();
        plan.replacement().unwrap().first.iter().map(ToString::to_string).collect::<Vec<_>>()
    };
    let case = completed("3.1.20", "3.2.32");
    assert_eq!(first(case.clone()), ["m2", "m3"]);
    assert_eq!(first(case.facts("m2", |facts| facts.data_dir.rollback_points[0].raft_index = None)), ["m2", "m3"]);
}

/// A saved plan is stale if there are newer points, or its points were abandoned or removed.
#[test]
fn saved_rollback_is_stale_if_its_points_change() {
    use crate::plan::preconditions::data_swap::differs;
    let case = completed("3.1.20", "3.2.32");
    let saved = rollback_of(case.clone()).by_points().plan();
    let newer = points(case.clone(), "3.1.20", &[("m2", 59, 25_000)]).facts("m2", |facts| {
        facts.data_dir.rollback_points.last_mut().unwrap().path.push_str("-again");
    });
    assert!(differs(&saved, &newer.inventory).unwrap().contains("m2 has a newer rollback point"));
    let abandoned =
        case.clone().facts("m1", |facts| facts.data_dir.rollback_points[0].given_up = Some("r9".to_owned()));
    assert!(differs(&saved, &abandoned.inventory).unwrap().contains("that run r9 abandoned"));
    let gone = case.facts("m3", |facts| facts.data_dir.rollback_points.clear());
    assert!(differs(&saved, &gone.inventory).unwrap().contains("no longer exists"));
}

/// A downgrade is finished or reverted by declaring a version, not by a rollback.
#[test]
fn rollback_does_not_revert_a_downgrade() {
    let middle = healthy("3.7.5").to("3.6.18").cluster_at("3.6").runs("m1", "3.6.18").downgrade_enabled("3.6");
    assert_snapshot!(rollback_of(middle.clone()).after_run("3.7.5", "3.6.18").refused(&["downgrade-under-way"]));
    rollback_of(middle).by_points().refused(&["downgrade-under-way"]);
    // A 3.5 leader has cleared the downgrade state, so only the last run shows the downgrade.
    let early = healthy("3.6.18").to("3.5.37").cluster_at("3.5").runs("m1", "3.5.37");
    rollback_of(early).after_run("3.6.18", "3.5.37").refused(&["downgrade-under-way"]);
    let done = rollback_of(healthy("3.6.18").downgrade_enabled("3.6")).after_run("3.7.5", "3.6.18").nothing();
    assert!(done.contains("declare version = \"3.7.5\""), "{done}");
}

#[test]
fn downgrade_is_offered_with_its_command_after_completion() {
    assert_snapshot!(rollback_of(completed("3.6.18", "3.7.5")).after_run("3.6.18", "3.7.5").choices());
}

#[test]
fn points_from_a_larger_cluster_are_refused() {
    let shrunk = completed("3.1.20", "3.2.32").every_facts(|facts| {
        facts.data_dir.rollback_points[0].listed = (1..=5).map(crate::testing::member_id).collect();
    });
    let refusal = rollback_of(shrunk).after_run("3.1.20", "3.2.32").by_points().refused(&["rollback-points"]);
    assert!(
        refusal.split_whitespace().collect::<Vec<_>>().join(" ").contains("of 5 members, but 3 are declared"),
        "{refusal}"
    );
}
