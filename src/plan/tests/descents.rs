//! Downgrades by one or more minor versions: from a fully upgraded cluster, from any interrupted state, and canceled
//! partway.

use insta::assert_snapshot;

use super::builders::*;
use super::settings::by_its_unit;
use crate::observe::inventory::{MemberFacts, OptionSource};
use crate::plan::model::{Action, Kind, Plan};
use crate::plan::path::climb;
use crate::plan::wanted_releases;
use crate::spec::model::{HoldPoint, SettingsPolicy, Verify};
use crate::units::{Minor, Version};

/// Summarizes the plan's downgrade and member steps, in order.
fn course(plan: &Plan) -> Vec<String> {
    let course = plan.steps().filter_map(|step| match &step.action {
        Action::EnableDowngrade(order) => Some(format!("enable downgrade to {}", order.to)),
        Action::CancelDowngrade(order) => Some(format!("cancel downgrade to {}", order.to)),
        Action::Member(action) if action.only_starts() => Some(format!("start {}", action.member)),
        Action::Member(action) => Some(format!("{} {} -> {}", action.member, action.from, action.to)),
        _ => None,
    });
    course.collect()
}

fn legs(plan: &Plan) -> Vec<String> {
    let later = plan.later.iter().map(|later| later.to.to_string());
    std::iter::once(plan.summary.to.to_string()).chain(later).collect()
}

fn down() -> Situation {
    healthy("3.7.1").to("3.6.14").by(&["3.7.1"])
}

/// Returns a cluster whose cluster version has been lowered while all members still run the newer release.
fn told() -> Situation {
    down().told_down_to("3.6").cluster_at("3.6")
}

#[test]
fn one_minor_down() {
    assert_snapshot!(down().planned());
}

#[test]
fn down_to_a_version_that_has_no_such_call() {
    let plan = healthy("3.6.14").to("3.5.33").by(&["3.6.14"]).plan().unwrap();
    assert_eq!(
        (plan.kind, plan.rungs[0].from, plan.rungs[0].to),
        (Kind::Downgrade, Some(Minor::new(3, 6)), Minor::new(3, 5))
    );
    assert_eq!(
        course(&plan),
        ["enable downgrade to 3.5", "m1 3.6.14 -> 3.5.33", "m3 3.6.14 -> 3.5.33", "m2 3.6.14 -> 3.5.33"]
    );
}

#[test]
fn two_minors_down() {
    let plan = healthy("3.7.1").to("3.5.33").by(&["3.6.14", "3.7.1"]).plan().unwrap();
    assert_eq!((plan.kind, legs(&plan)), (Kind::Downgrade, vec!["3.6.14".to_owned(), "3.5.33".to_owned()]));
    assert_eq!(plan.later[0].rung.from, Some(Minor::new(3, 6)));
    assert_eq!(
        crate::view::last_line(&plan).split(". ").next(),
        Some("Plan: 3 members to downgrade; then 1 more rung, down to 3.5.33")
    );
    let mut first = plan.clone();
    assert!(first.stop_at(Minor::new(3, 6)) && first.later.is_empty());
    let mut nothing = plan;
    assert!(nothing.stop_at(Minor::new(3, 7)) && nothing.is_empty());
    assert_eq!(
        crate::view::last_line(&nothing),
        "No changes down to 3.7. Cluster prod: 3 members at 3.7.1; the spec declares 3.5.33."
    );
}

/// The older release cannot read the newer one's backup, so the test restore needs the newer release.
#[test]
fn the_release_that_runs_is_needed_for_the_trial_restore() {
    let without = healthy("3.7.1").to("3.6.14");
    assert_snapshot!(without.refused("release-available"));
    let by_hash = without.declared(|cluster| cluster.backup.verify = Verify::Hash);
    assert_eq!(by_hash.plan().unwrap().kind, Kind::Downgrade);
    let wanted = |situation: &Situation| {
        let wanted = wanted_releases(&situation.cluster, &situation.inventory, &KNOWLEDGE);
        wanted.into_iter().map(|(version, _)| version.to_string()).collect::<Vec<_>>()
    };
    assert_eq!(wanted(&healthy("3.7.1").to("3.5.33")), ["3.5.33", "3.6.14", "3.7.1"]);
    assert_eq!(wanted(&by_hash), ["3.6.14"]);
    assert_eq!(wanted(&healthy("3.6.14").to("3.7.1")), ["3.7.1"]);
}

#[test]
fn told_to_go_down_and_no_member_is_there_yet() {
    let plan = told().plan().unwrap();
    assert_eq!(course(&plan), ["m1 3.7.1 -> 3.6.14", "m3 3.7.1 -> 3.6.14", "m2 3.7.1 -> 3.6.14"]);
    // The downgrade is enabled, but the cluster version has not changed yet. Enabling it again is a no-op, and the step
    // waits for the change.
    let at_once = down().told_down_to("3.6").plan().unwrap();
    assert_eq!(course(&at_once)[0], "enable downgrade to 3.6");
}

#[test]
fn some_members_are_down_already() {
    let some = || told().runs("m1", "3.6.14").told_down_to("3.6");
    assert_snapshot!(some().planned());
    assert_eq!(course(&some().plan().unwrap()), ["m3 3.7.1 -> 3.6.14", "m2 3.7.1 -> 3.6.14"]);
    // A 3.5 leader clears the downgrade state as soon as it is elected. The plan is the same.
    let early = healthy("3.6.14").to("3.5.33").by(&["3.6.14"]).cluster_at("3.5").runs("m1", "3.5.33");
    assert_eq!(course(&early.plan().unwrap()), ["m3 3.6.14 -> 3.5.33", "m2 3.6.14 -> 3.5.33"]);
}

#[test]
fn all_members_are_down_already() {
    let all = healthy("3.6.14");
    assert_eq!(all.plan().unwrap().kind, Kind::NothingToDo);
    // The leader has not cleared the downgrade state yet, but the downgrade is complete.
    assert_eq!(all.told_down_to("3.6").plan().unwrap().kind, Kind::NothingToDo);
}

#[test]
fn the_next_leg_begins_while_the_one_before_is_still_enabled() {
    let plan = healthy("3.6.14").to("3.5.33").by(&["3.6.14"]).told_down_to("3.6").plan().unwrap();
    assert_eq!(course(&plan)[0], "enable downgrade to 3.5");
}

#[test]
fn a_change_of_mind_before_the_first_member() {
    let back = told().to("3.7.1");
    assert_snapshot!(back.planned());
    let plan = back.plan().unwrap();
    assert_eq!((plan.kind, course(&plan)), (Kind::Upgrade, vec!["cancel downgrade to 3.6".to_owned()]));
    // The cluster version has not changed yet.
    let early = healthy("3.7.1").told_down_to("3.6").plan().unwrap();
    assert_eq!(course(&early), ["cancel downgrade to 3.6"]);
}

#[test]
fn a_change_of_mind_in_the_middle() {
    let back = told().runs("m1", "3.6.14").told_down_to("3.6").to("3.7.1");
    assert_eq!(course(&back.plan().unwrap()), ["cancel downgrade to 3.6", "m1 3.6.14 -> 3.7.1"]);
    // The downgrade was canceled and is then declared again.
    let again = told().runs("m1", "3.6.14").every_etcd(|etcd| etcd.downgrade_to = None);
    assert_eq!(course(&again.plan().unwrap()), ["m3 3.7.1 -> 3.6.14", "m2 3.7.1 -> 3.6.14"]);
}

#[test]
fn further_down_from_the_middle() {
    let further = told().runs("m1", "3.6.14").told_down_to("3.6").to("3.5.33").by(&["3.6.14", "3.7.1"]);
    let plan = further.plan().unwrap();
    assert_eq!(legs(&plan), ["3.6.14", "3.5.33"]);
    assert_eq!(course(&plan), ["m3 3.7.1 -> 3.6.14", "m2 3.7.1 -> 3.6.14"]);
}

#[test]
fn a_member_that_is_down_in_the_middle_is_started_on_what_it_has() {
    let on_newer = told().down("m3");
    assert_eq!(course(&on_newer.plan().unwrap())[0], "start m3");
    let on_older = told().stopped_with_new_binary("m3").host("m3", |host| {
        host.staged.insert(version("3.7.1"), etcd_digest("3.7.1"));
    });
    let plan = on_older.plan().unwrap();
    assert_eq!(course(&plan), ["start m3", "m1 3.7.1 -> 3.6.14", "m2 3.7.1 -> 3.6.14"]);
    // If the member fails to start, it is rolled back to the kept newer binary.
    let started = plan.steps().find_map(|step| match &step.action {
        Action::Member(action) if action.only_starts() => Some(action.clone()),
        _ => None,
    });
    let started = started.unwrap();
    assert_eq!((started.from, started.binary.old_sha256), (version("3.7.1"), Some(etcd_digest("3.7.1"))));
}

#[test]
fn an_older_binary_is_not_started_before_the_cluster_version_has_come_down() {
    assert_snapshot!(down().stopped_with_new_binary("m3").refused("binary-on-disk"));
}

/// The last member of an upgrade may be down with the newer binary installed when a lower version is declared.
#[test]
fn where_the_cluster_version_is_about_to_move_the_way_up_is_finished_first() {
    let moving = down().cluster_at("3.6");
    let plan = moving.plan().unwrap();
    assert_eq!((plan.kind, legs(&plan)), (Kind::Upgrade, vec!["3.7.1".to_owned(), "3.6.14".to_owned()]));
    assert!(course(&plan).is_empty());
    assert_eq!(plan.later[0].rung.from, Some(Minor::new(3, 7)));
    let last_line = crate::view::last_line(&plan);
    assert!(last_line.starts_with("Plan: no member changes; then 1 more rung, down to 3.6.14"), "{last_line}");
    let waits = moving.down("m2").every_etcd(|etcd| etcd.leader = Some(member_id(1)));
    assert_eq!(course(&waits.plan().unwrap()), ["start m2"]);
    let further = down().cluster_at("3.6").to("3.5.33").by(&["3.6.14", "3.7.1"]);
    assert_eq!(legs(&further.plan().unwrap()), ["3.7.1", "3.6.14", "3.5.33"]);
}

#[test]
fn told_to_go_further_down_than_declared() {
    let elsewhere = healthy("3.7.1").to("3.6.14").by(&["3.7.1"]).told_down_to("3.5");
    elsewhere.refused("downgrade-under-way");
}

#[test]
fn a_newer_patch_than_the_declared_one_stays() {
    let newer = told().runs("m1", "3.6.14").told_down_to("3.6").to("3.6.13").by(&["3.7.1"]);
    newer.refused("no-step-down");
}

#[test]
fn what_etcd_has_no_way_down_to() {
    assert_snapshot!(healthy("3.7.1").to("3.3.27").by(&["3.7.1"]).refused("no-step-down"));
    healthy("3.5.33").to("3.3.27").refused("no-step-down");
    healthy("3.4.45").to("3.3.27").refused("no-step-down");
}

/// A 3.4 binary accepts a 3.5 cluster only with an option that 3.5 does not recognize, so the option is set with the
/// binary.
#[test]
fn down_to_3_4_members_are_told_to_bear_the_cluster() {
    let there = || healthy("3.5.33").to("3.4.45").by(&["3.5.33"]).every_facts(by_its_unit);
    assert_snapshot!(there().refused("downgrade-3.5-3.4"));
    let allowed = there().declared(|cluster| cluster.rollout.settings = SettingsPolicy::Rewrite);
    let plan = allowed.plan().unwrap();
    assert!(!plan.steps().any(|step| matches!(step.action, Action::EnableDowngrade(_))));
    assert_snapshot!(allowed.planned());
}

/// The downgrade was interrupted at the first member, before the cluster version dropped, and the user then reverts it.
#[test]
fn a_member_that_went_to_3_4_alone_is_taken_up_again() {
    let option = KNOWLEDGE.rung_down_from(Minor::new(3, 5)).and_then(crate::knowledge::Rung::borne_by).unwrap();
    let there = healthy("3.5.33").by(&["3.5.33"]).runs("m1", "3.4.45");
    there.refused("members-near-cluster-version");
    let there = there.facts("m1", |facts| facts.args.push(format!("--{option}=true"))).every_facts(by_its_unit);
    let there = there.declared(|cluster| cluster.rollout.settings = SettingsPolicy::Rewrite);
    assert_eq!(course(&there.plan().unwrap()), ["m1 3.4.45 -> 3.5.33"]);
    let further = there.to("3.6.14").by(&["3.5.33", "3.6.14"]);
    assert_eq!(legs(&further.plan().unwrap()), ["3.5.33", "3.6.14"]);
}

#[test]
fn what_stands_in_the_way_to_3_4() {
    let there = healthy("3.5.33")
        .to("3.4.23")
        .declared(|cluster| cluster.backup.verify = Verify::Hash)
        .every_etcd(|etcd| etcd.auth_enabled = Some(true));
    let there = there.option("m2", "socket-reuse-port", "true");
    assert_snapshot!(there.refused_by(&["option-removed", "downgrade-3.5-3.4", "auth-disabled-to-3.4"]));
}

#[test]
fn a_3_4_release_that_cannot_bear_the_cluster_is_not_given_an_option_that_it_lacks() {
    let there = healthy("3.5.33").to("3.4.23").by(&["3.5.33"]).every_facts(by_its_unit);
    let there = there.declared(|cluster| cluster.rollout.settings = SettingsPolicy::Rewrite);
    there.refused("downgrade-3.5-3.4");
}

/// Across all pairs of minor versions, exactly the downgrades in the knowledge are planned.
#[test]
fn only_rungs_that_etcd_has_a_way_down_for_are_gone_down() {
    let minors = KNOWLEDGE.minors();
    for (low, to) in minors.iter().enumerate() {
        for from in minors.iter().skip(low + 1) {
            let (Some(running), Some(declared)) = (KNOWLEDGE.latest(*from), KNOWLEDGE.latest(*to)) else { continue };
            let situation = healthy(&running.to_string()).to(&declared.to_string());
            let legs = climb::legs(&situation.cluster, &situation.inventory, &KNOWLEDGE);
            let way: Vec<Minor> = legs.iter().map(Version::minor).collect();
            let below: Vec<Minor> = minors.iter().rev().copied().filter(|minor| minor < from && minor >= to).collect();
            let has_calls = below
                .iter()
                .zip(std::iter::once(from).chain(&below))
                .all(|(to, from)| KNOWLEDGE.rung(*to, *from).is_some_and(|rung| rung.downgrade.is_some()));
            if has_calls {
                assert_eq!(way, below, "{running} to {declared}");
            } else {
                assert_eq!(legs, std::slice::from_ref(declared));
                situation.refused("no-step-down");
            }
        }
    }
}

#[test]
fn feature_gates_and_options_that_the_older_version_does_not_know() {
    let gates = down().option("m2", "feature-gates", "FastLeaseKeepAlive=true,LeaseCheckpoint=true");
    assert_snapshot!(gates.refused("feature-gates-3.6"));
    down().option("m2", "feature-gates", "LeaseCheckpoint=true").planned();
    let below = || healthy("3.6.14").to("3.5.33").by(&["3.6.14"]);
    assert_snapshot!(below().option("m2", "feature-gates", "InitialCorruptCheck=true").refused("option-removed"));
    let renamed = below().option("m1", "compact-hash-check-time", "1m").refused("option-removed");
    assert!(renamed.contains("--experimental-compact-hash-check-time=1m"), "{renamed}");
    // In a config file, the option is silently ignored.
    let source =
        OptionSource::ConfigFile { key: "watch-progress-notify-interval".to_owned(), yaml_type: "string".to_owned() };
    let ignored = below().option_from("m1", "watch-progress-notify-interval", "10m", source).planned();
    assert!(ignored.contains("option-without-effect"), "{ignored}");
}

#[test]
fn two_minors_down_with_an_option_that_is_declared_as_the_lower_one_calls_it() {
    let with_gate = |facts: &mut MemberFacts| {
        facts.args.push("--feature-gates=InitialCorruptCheck=true".to_owned());
        by_its_unit(facts);
    };
    let below = healthy("3.7.1").to("3.5.33").by(&["3.6.14", "3.7.1"]).every_facts(with_gate).declared(|cluster| {
        cluster.settings.insert("experimental-initial-corrupt-check".to_owned(), "true".to_owned());
        cluster.rollout.settings = SettingsPolicy::Rewrite;
    });
    let planned = below.planned();
    let written: Vec<&str> = planned.lines().filter(|line| line.contains("+ExecStart=")).collect();
    assert_eq!(written.len(), 3, "one rewrite for each member, on the leg to 3.5: {planned}");
    assert!(written.iter().all(|line| line.ends_with(" --experimental-initial-corrupt-check=true")), "{planned}");
}

#[test]
fn it_can_be_held_before_the_last_member() {
    let held = down().declared(|cluster| cluster.rollout.hold_before = Some(HoldPoint::NoReturn)).planned();
    assert!(held.contains("the run pauses here (hold_before = \"no-return\")"), "{held}");
}
