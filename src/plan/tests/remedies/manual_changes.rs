//! Which manual changes a plan reverts.

use super::causes::editable;
use super::{Drifted, by_hand, shows};
use crate::drift::{Baseline, Check};
use crate::plan::commands::decision::Decision as _;
use crate::plan::tests::builders::*;
use crate::spec::model::SettingsPolicy;
use crate::spec::model::StandingDecision;
use crate::units::Bytes;

/// Returns the arguments that the plan leaves each member with, or `None` if it restarts none.
fn arguments_after(drifted: &Drifted) -> Option<Vec<String>> {
    let (plan, _) = drifted.plan().unwrap();
    let mut turns = plan.member_actions();
    turns.next().map(|turn| turn.settings.as_ref().unwrap().args.clone())
}

fn with_fsync_off(situation: Situation) -> Drifted {
    by_hand(situation, |it| it.started_with("--unsafe-no-fsync=true"))
}

#[test]
fn an_option_that_was_added_is_removed_and_the_owners_stay() {
    let arguments = arguments_after(&with_fsync_off(editable().started_with("--max-txn-ops=256"))).unwrap();
    assert!(arguments.contains(&"--max-txn-ops=256".to_owned()), "{arguments:?}");
    assert!(!arguments.iter().any(|argument| argument.contains("fsync")), "{arguments:?}");
}

#[test]
fn without_rewrites_the_plan_shows_and_counts_the_change() {
    let drifted = with_fsync_off(editable().declared(|cluster| cluster.rollout.settings = SettingsPolicy::Keep));
    let (plan, _) = drifted.plan().unwrap();
    let findings = drifted.findings(Check::OptionsUnchanged);
    assert_eq!((findings.len(), plan.differences_left, plan.steps().count()), (3, 3, 0));
    assert!(findings.iter().all(|finding| shows(&plan, finding)));
}

#[test]
fn what_the_spec_ignores_is_not_reverted() {
    let mut drifted = with_fsync_off(editable());
    drifted.scenario.policy.ignore = [Check::OptionsUnchanged.name().to_owned()].into();
    assert_eq!(arguments_after(&drifted), None);
}

#[test]
fn an_address_that_was_added_by_hand_is_left_to_a_person() {
    let drifted = by_hand(editable(), |it| it.started_with("--listen-metrics-urls=http://127.0.0.1:2381"));
    assert_eq!(drifted.findings(Check::OptionsUnchanged).len(), 3);
    assert_eq!(arguments_after(&drifted), None);
}

#[test]
fn an_empty_value_removes_an_option_of_the_owner() {
    let drifted = Drifted::from(editable().started_with("--max-txn-ops=256").setting("max-txn-ops", ""));
    let arguments = arguments_after(&drifted).unwrap();
    assert!(!arguments.iter().any(|argument| argument.contains("max-txn-ops")), "{arguments:?}");
}

#[test]
fn a_quota_that_was_raised_by_hand_stays_while_the_database_needs_it() {
    let large = editable().every_etcd(|etcd| etcd.db_size = Some(Bytes::mebi(3000)));
    let raised = by_hand(large, |it| it.started_with("--quota-backend-bytes=8000000000"));
    let refusals = raised.plan().unwrap_err();
    assert!(refusals.iter().all(|refusal| refusal.rule == "quota-room"), "{refusals:?}");
}

#[test]
fn a_mode_alone_does_not_turn_hours_of_history_into_revisions() {
    let hourly = editable().started_with("--auto-compaction-retention=1").setting("auto-compaction-mode", "revision");
    assert!(unwrapped(&hourly.refused("settings-as-declared")).contains("would count revisions"));
    assert_eq!(hourly.setting("auto-compaction-retention", "10000").plan().unwrap().member_actions().count(), 3);
}

#[test]
fn a_created_cluster_keeps_an_undeclared_option_only_if_a_person_has_accepted_it() {
    let mut drifted = Drifted::from(editable().managed().started_with("--max-txn-ops=256"));
    assert_eq!(drifted.findings(Check::OptionsUnchanged).len(), 0);
    let first_seen = Baseline::default().with_new_members(&drifted.scenario.situation.inventory, &KNOWLEDGE);
    drifted.scenario.memory.as_left = Some(first_seen);
    assert_eq!(drifted.findings(Check::OptionsUnchanged).len(), 3);
}

fn decisions(drifted: &Drifted) -> Vec<String> {
    let (plan, _) = drifted.plan().unwrap();
    let mut observed = drifted.scenario.situation.clone();
    observed.inventory = crate::drift::with_reverts(&drifted.scenario.input());
    let plan = observed.with_input(|input| plan.reviewed(input)).unwrap();
    plan.open_decisions().map(|note| note.rule.to_string()).collect()
}

#[test]
fn a_revert_that_restarts_a_member_is_a_decision_unless_the_spec_accepts_it() {
    assert_eq!(decisions(&with_fsync_off(editable())), ["manual-change"]);
    let accepting = editable().declared(|cluster| cluster.accepted.extend([StandingDecision::ManualChange]));
    assert_eq!(decisions(&with_fsync_off(accepting)), [""; 0]);
}

#[test]
fn a_declared_option_is_a_manual_change_only_if_the_member_has_changed() {
    let applied = editable().started_with("--max-txn-ops=256").setting("max-txn-ops", "256");
    let after_a_run = |mut drifted: Drifted| {
        let memory = &mut drifted.scenario.memory;
        memory.as_left = memory.as_left.take().map(|baseline| baseline.after(Some("run".to_owned())));
        drifted
    };
    let raised = editable().started_with("--max-txn-ops=512").setting("max-txn-ops", "256");
    assert_eq!(decisions(&after_a_run(by_hand(applied.clone(), |_| raised))), ["manual-change"]);
    assert_eq!(decisions(&after_a_run(by_hand(applied, |it| it.setting("max-txn-ops", "512")))), [""; 0]);
}
