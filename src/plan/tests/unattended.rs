//! The limits on unattended work, which depend on earlier runs.

use std::time::Duration;

use time::OffsetDateTime;

use super::builders::{KNOWLEDGE, Situation, healthy};
use crate::facts::boot::BootFacts;
use crate::plan::membership::RunOutcome;
use crate::plan::testing::name;
use crate::plan::unattended::{self, Agenda, Chore, Fault, FaultKind, Hindrance, RecentRun};
use crate::spec::maintenance::Maintenance;

const POLICY: Maintenance = Maintenance {
    window: None,
    defrag: None,
    renew_certificates: false,
    reboot_if_required: true,
    replace_damaged: true,
};

/// Returns the service's agenda for a cluster in which the host of m2 asks for a reboot.
fn agenda(case: &Situation, faults: &[Fault], recent: &[RecentRun]) -> Agenda {
    let boot = |member: &str| BootFacts {
        boot_id: member.to_owned(),
        is_required: Some(member == "m2"),
        obstacles: Vec::new(),
    };
    let situation = unattended::Situation {
        cluster: &case.cluster,
        inventory: &case.inventory,
        knowledge: &KNOWLEDGE,
        faults,
        certificates: None,
        boots: &["m1", "m2", "m3"].map(|member| (name(member), Ok(boot(member)))).into(),
        recent,
        unfinished_run: None,
        is_service: true,
        now: OffsetDateTime::UNIX_EPOCH,
    };
    unattended::agenda(&POLICY, &situation)
}

fn due(agenda: Agenda) -> Vec<Chore> {
    agenda.due.iter().map(|due| due.chore).collect()
}

fn fault(kind: FaultKind, member: &str) -> Fault {
    Fault { kind, members: vec![name(member)], summary: String::new() }
}

fn run_on_m2(chore: Chore, outcome: RunOutcome) -> RecentRun {
    let handled = if chore == Chore::Replace { vec![name("m2")] } else { Vec::new() };
    RecentRun {
        id: "run".to_owned(),
        chore: Some(chore),
        age: Duration::ZERO,
        outcome,
        handled,
        current: Some(name("m2")),
    }
}

#[test]
fn damage_is_repaired_only_if_it_is_the_only_fault() {
    let (case, damaged) = (healthy("3.5.33").down("m2"), fault(FaultKind::Damaged, "m2"));
    assert_eq!(due(agenda(&case, std::slice::from_ref(&damaged), &[])), [Chore::Replace]);
    for kind in [FaultKind::Damaged, FaultKind::Stopped, FaultKind::QuotaReached, FaultKind::Other] {
        assert_eq!(due(agenda(&case, &[damaged.clone(), fault(kind, "m3")], &[])), [], "{kind:?}");
    }
    let without_wal = case.facts("m2", |facts| facts.data_dir.lacks_log = true);
    assert_eq!(due(agenda(&without_wal, &[damaged], &[])), []);
}

#[test]
fn an_interrupted_replacement_is_finished_and_a_failed_one_is_not_repeated() {
    let (case, faults) = (healthy("3.5.33").down("m2"), [fault(FaultKind::HalfReplaced, "m2")]);
    assert_eq!(due(agenda(&case, &faults, &[run_on_m2(Chore::Replace, RunOutcome::Unfinished)])), [Chore::Replace]);
    assert_eq!(due(agenda(&case, &faults, &[run_on_m2(Chore::Replace, RunOutcome::Failed)])), []);
    assert_eq!(due(agenda(&case, &faults, &[])), []);
}

#[test]
fn only_a_member_that_the_interrupted_run_has_stopped_is_started() {
    let killed = [run_on_m2(Chore::Reboot, RunOutcome::Unfinished)];
    let with_stopped =
        |member, recent| due(agenda(&healthy("3.5.33").down(member), &[fault(FaultKind::Stopped, member)], recent));
    assert_eq!(with_stopped("m2", &killed[..]), [Chore::Reboot]);
    assert_eq!(with_stopped("m3", &killed[..]), []);
    assert_eq!(with_stopped("m2", &[]), []);
}

#[test]
fn the_service_does_not_repeat_a_failed_chore() {
    let case = healthy("3.5.33");
    assert_eq!(due(agenda(&case, &[], &[])), [Chore::Reboot]);
    let after_failure = agenda(&case, &[], &[run_on_m2(Chore::Reboot, RunOutcome::Failed)]);
    assert_eq!(after_failure.hindrances, [Hindrance::FailedBefore { chore: Chore::Reboot, run: "run".to_owned() }]);
    assert_eq!(due(after_failure), []);
}
