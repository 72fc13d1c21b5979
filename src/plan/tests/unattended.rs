//! The limits on unattended work, which depend on earlier runs and on what people have said.

use std::time::Duration;

use super::builders::{KNOWLEDGE, Situation, healthy};
use crate::facts::boot::{BootFacts, BootObstacle};
use crate::facts::holds::{Hold, Reservation};
use crate::plan::changes::membership::RunOutcome;
use crate::plan::commands::unattended::{
    self, Agenda, Cadence, Chore, Fault, FaultKind, Hindrance, Owed, OwedTurn, RecentRun,
};
use crate::spec::hooks::RollingOperation;
use crate::spec::maintenance::{DefragThreshold, Maintenance, Window};
use crate::testing::name;
use crate::units::{Bytes, Timestamp};

const DAY: Duration = Duration::from_secs(24 * 3600);
const NOW: Timestamp = Timestamp::from_utc(jiff::civil::datetime(2027, 1, 15, 8, 0, 0, 0));

/// A cluster in which the hosts of m2 and m3 ask for a reboot.
struct Case {
    cluster: Situation,
    faults: Vec<Fault>,
    recent: Vec<RecentRun>,
    owed: Vec<Owed>,
    holds: Vec<Hold>,
    replacements: Vec<Timestamp>,
    obstacles_of_m2: Vec<BootObstacle>,
    window: Option<Window>,
    defrag: Option<DefragThreshold>,
    cadence: Cadence,
}

impl Case {
    fn healthy() -> Self {
        Self {
            cluster: healthy("3.5.33"),
            faults: Vec::new(),
            recent: Vec::new(),
            owed: Vec::new(),
            holds: Vec::new(),
            replacements: Vec::new(),
            obstacles_of_m2: Vec::new(),
            window: None,
            defrag: None,
            cadence: Cadence::Service,
        }
    }

    fn down(member: &str, kind: FaultKind) -> Self {
        let mut cluster = healthy("3.5.33").down(member);
        if kind == FaultKind::Damaged {
            cluster = cluster.unit(member, |unit| unit.active_state = "failed".to_owned());
        }
        Self { cluster, faults: vec![fault(kind, member)], ..Self::healthy() }
    }

    fn agenda(&self) -> Agenda {
        let boot = |member: &str| BootFacts {
            boot_id: member.to_owned(),
            is_required: Some(member != "m1"),
            obstacles: if member == "m2" { self.obstacles_of_m2.clone() } else { Vec::new() },
        };
        let situation = unattended::Situation {
            cluster: &self.cluster.cluster,
            inventory: &self.cluster.inventory,
            knowledge: &KNOWLEDGE,
            faults: &self.faults,
            certificates: None,
            boots: &["m1", "m2", "m3"].map(|member| (name(member), Ok(boot(member)))).into(),
            holds: &self.holds,
            edited: &[],
            owed: &self.owed,
            replacements: &self.replacements,
            dispute: None,
            recent: &self.recent,
            unfinished_run: None,
            cadence: self.cadence,
            now: NOW,
        };
        let policy = Maintenance {
            window: self.window.clone(),
            defrag: self.defrag.clone(),
            reboot_if_required: true,
            replace_damaged: true,
            ..Maintenance::default()
        };
        unattended::agenda(&policy, &situation)
    }

    /// Returns each chore that is due with its members, such as `reboot m2 m3`.
    fn due(&self) -> String {
        let words = |due: &unattended::DueChore| {
            let members = due.members.iter().map(ToString::to_string);
            std::iter::once(due.chore.word().to_owned()).chain(members).collect::<Vec<_>>()
        };
        self.agenda().due.iter().flat_map(words).collect::<Vec<_>>().join(" ")
    }
}

fn fault(kind: FaultKind, member: &str) -> Fault {
    Fault { kind, members: vec![name(member)], summary: String::new() }
}

fn replacement_of_m2(outcome: RunOutcome, age: Duration) -> Vec<RecentRun> {
    let id = "run".to_owned();
    let chore = Some(Chore::Replace);
    vec![RecentRun { id, chore, age, outcome, handled: vec![name("m2")], has_failed_to_finish: false }]
}

fn turn_of_m2(may_start: bool) -> Vec<Owed> {
    let hooks = Some(RollingOperation::Reboot);
    vec![Owed::Turn(OwedTurn {
        run: "run".to_owned(),
        member: name("m2"),
        hooks,
        may_start,
        rebooted_from: None,
        hook_ends_by: None,
    })]
}

#[test]
fn damage_is_repaired_only_if_it_is_the_only_fault() {
    let damaged = || Case::down("m2", FaultKind::Damaged);
    assert_eq!(damaged().due(), "replace m2");
    for kind in [FaultKind::Damaged, FaultKind::Stopped, FaultKind::QuotaReached, FaultKind::Other] {
        let faults = vec![fault(FaultKind::Damaged, "m2"), fault(kind, "m3")];
        assert_eq!(Case { faults, ..damaged() }.due(), "", "{kind:?}");
    }
    let stopped_by_hand = healthy("3.5.33").down("m2");
    assert_eq!(Case { cluster: stopped_by_hand, ..damaged() }.due(), "");
    let cluster = damaged().cluster.facts("m2", |facts| facts.data_dir.lacks_log = true);
    assert_eq!(Case { cluster, ..damaged() }.due(), "");
}

#[test]
fn an_interrupted_replacement_is_finished_however_late_and_a_failed_one_is_not_repeated() {
    let after = |recent| Case { recent, ..Case::down("m2", FaultKind::HalfReplaced) }.due();
    assert_eq!(after(replacement_of_m2(RunOutcome::Unfinished, 30 * DAY)), "replace m2");
    assert_eq!(after(replacement_of_m2(RunOutcome::Failed, Duration::ZERO)), "");
    assert_eq!(after(Vec::new()), "");
}

#[test]
fn replacements_in_a_week_have_a_cap() {
    let after = |days: [u32; 2]| Case {
        replacements: days.map(|days| NOW - days * DAY).into(),
        ..Case::down("m3", FaultKind::Damaged)
    };
    assert_eq!(after([6, 2]).agenda().hindrances, [Hindrance::TooManyReplacements { member: name("m3") }]);
    assert_eq!(after([6, 2]).due(), "");
    assert_eq!(after([8, 2]).due(), "replace m3");
}

#[test]
fn only_a_member_that_the_interrupted_run_has_stopped_is_started() {
    let with_stopped = |member, owed| Case { owed, ..Case::down(member, FaultKind::Stopped) }.due();
    assert_eq!(with_stopped("m2", turn_of_m2(true)), "finish m2");
    assert_eq!(with_stopped("m2", turn_of_m2(false)), "");
    assert_eq!(with_stopped("m3", turn_of_m2(true)), "");
    assert_eq!(with_stopped("m2", Vec::new()), "");
}

#[test]
fn an_owed_turn_comes_first_and_ignores_the_window() {
    let closed = || Some(Window { days: Vec::new(), from: 0, to: 0, zone: "UTC".to_owned() });
    assert_eq!(Case::healthy().due(), "reboot m2 m3");
    assert_eq!(Case { window: closed(), ..Case::healthy() }.due(), "");
    assert_eq!(Case { owed: turn_of_m2(false), ..Case::healthy() }.due(), "finish m2");
    assert_eq!(Case { owed: turn_of_m2(false), window: closed(), ..Case::healthy() }.due(), "finish m2");
}

#[test]
fn only_a_person_repeats_a_failed_job_and_no_other_job_goes_on() {
    let after =
        |task, cadence| Case { owed: vec![Owed::Job { run: "run".to_owned(), task }], cadence, ..Case::healthy() };
    for cadence in [Cadence::Once, Cadence::Service] {
        let case = after(Chore::Reboot, cadence);
        assert_eq!(case.agenda().hindrances, [Hindrance::Owed(case.owed[0].clone())]);
        assert_eq!(case.due(), "");
        assert!(case.agenda().is_held_back(Chore::Reboot));
    }
    assert_eq!(after(Chore::Reboot, Cadence::Attended).due(), "reboot m2 m3");
    assert_eq!(after(Chore::Defrag, Cadence::Attended).due(), "");
}

#[test]
fn a_release_that_can_lose_writes_after_a_defragmentation_needs_a_host_to_sync_on() {
    let fragmented = |version: &str, is_external: bool| {
        let mut cluster = healthy(version).every_etcd(|etcd| {
            etcd.db_size = Some(Bytes(900_000_000));
            etcd.db_size_in_use = Some(Bytes(1_000_000));
        });
        cluster.view("m1").is_external = is_external;
        let defrag = Some(DefragThreshold { free_percent: 50, min_gain: Bytes(100_000_000) });
        Case { cluster, defrag, ..Case::healthy() }
    };
    assert!(fragmented("3.5.33", false).due().contains("defrag m1"));
    assert!(fragmented("3.5.37", true).due().contains("defrag m1"));
    let unsynced = fragmented("3.5.33", true);
    assert!(!unsynced.due().contains("defrag"));
    assert!(unsynced.agenda().hindrances.iter().any(|hindrance| matches!(hindrance, Hindrance::UnsyncedDefrag { .. })));
}

#[test]
fn a_hold_keeps_back_the_members_that_it_covers() {
    let file = || vec![Hold::PauseFile { member: name("m2"), reason: String::new() }];
    assert_eq!(Case { holds: file(), ..Case::healthy() }.due(), "reboot m3");
    assert_eq!(Case { obstacles_of_m2: vec![BootObstacle::ShutdownPending], ..Case::healthy() }.due(), "reboot m3");
    let reservation = Reservation { member: name("m1"), who: String::new(), until: NOW + DAY, process: None };
    assert_eq!(Case { holds: vec![Hold::Reservation(reservation)], ..Case::healthy() }.due(), "");
    let paused_damage = Case { holds: file(), ..Case::down("m2", FaultKind::Damaged) };
    assert_eq!((paused_damage.due().as_str(), paused_damage.agenda().hindrances.len()), ("", 1));
}
