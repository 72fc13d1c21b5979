//! Faults that have no entry of their own: differences, errors of the operating system, and earlier runs.

use super::*;
use crate::drift::status::with_baseline;
use crate::facts::profile::{DATA_DIR, Facet, Profile};
use crate::health::causes::{FailedCommand, LeftByRun, RepairCommand, RunHistory, crash_loop};
use crate::knowledge::OsError;
use crate::units::{Invocation, quorate};

impl Situation {
    /// m1 has the first value, and the others the second.
    fn differing(self, facet: Facet, name: &str, own: &str, usual: &str) -> Self {
        let each = [("m1", own), ("m2", usual), ("m3", usual)].into_iter();
        each.fold(self, |all, (member, value)| all.host(member, |host| host.vitals.profile.set(facet, name, value)))
    }

    fn exiting_with(self, crash: Crash, line: &str) -> Self {
        self.crashing("m1", crash).host("m1", |host| {
            host.ended = Some(line.to_owned());
            host.vitals.os_error = OsError::newest(&[line.to_owned()]);
        })
    }
}

fn causes_after(history: RunHistory, now: &Situation) -> Vec<Cause> {
    with_baseline(
        &now.cluster,
        &Default::default(),
        &now.inventory,
        &KNOWLEDGE,
        None,
        &crate::drift::Extras { history, ..Default::default() },
        NOW,
    )
    .causes
}

#[test]
fn a_difference_is_the_cause_only_if_it_explains_the_symptom() {
    let differing = || {
        cluster().differing(Facet::Option, "cipher-suites", "TLS_MISTYPED", "TLS_AES_128_GCM_SHA256").differing(
            Facet::Option,
            "listen-peer-urls",
            "http://10.0.0.11:2380",
            "http://0.0.0.0:2380",
        )
    };
    let unknown =
        assert_causes(&differing().exiting_with(Crash::Other, "a new panic"), &[(Kind::Crashed, "ReadLog, apply")]);
    assert!(unknown.causes[0].summary.contains("does not know"));
    let shown = "m1: the option cipher-suites is TLS_MISTYPED, but TLS_AES_128_GCM_SHA256 on m2 and m3";
    assert_eq!(unknown.causes[0].differences, [shown]);
    let quoted = differing().exiting_with(Crash::Other, "unexpected TLS cipher suite TLS_MISTYPED");
    assert_causes(&quoted, &[(Kind::SetupDiffers, "FixOptions, apply")]);
}

#[test]
fn a_failed_start_in_a_mistyped_data_dir_is_not_lost_data() {
    let mut mistyped = cluster();
    for name in ["m2", "m3"] {
        mistyped = mistyped.crashing(name, Crash::Other);
        mistyped = mistyped.host(name, |host| host.member.as_mut().unwrap().data_dir.lacks_log = true);
    }
    let declare = |member: &mut crate::spec::model::Member| member.data_dir = Some("/data/etcd".to_owned());
    let mistyped = mistyped.without_leader().declared(|cluster| cluster.members[1..].iter_mut().for_each(declare));
    assert_causes(&mistyped, &[(Kind::WrongDataDir, "FixOptions, apply")]);
    let refusals = mistyped.recovery(&Default::default()).unwrap_err();
    assert!(refusals.iter().any(|refusal| refusal.rule == "data-dir-as-declared"));
}

#[test]
fn a_wal_that_cannot_be_opened_is_not_called_damaged() {
    let blocked = cluster().exiting_with(Crash::WalDamaged, "open wal error: open /data/0.tmp: is a directory");
    let status = assert_causes(&blocked, &[(Kind::SystemError, "ReadLog, apply")]);
    assert!(status.causes[0].fix().to_string().contains("EISDIR for /data/0.tmp"));
}

#[test]
fn a_disk_that_was_mounted_by_hand_is_missed() {
    let mut past = Profile::default();
    past.set(Facet::Mount, DATA_DIR, "/var/lib/etcd (xfs)");
    let history = RunHistory { healthy: [("m1".parse().unwrap(), past)].into(), ..RunHistory::default() };
    let causes =
        causes_after(history, &cluster().emptied("m1").differing(Facet::Mount, DATA_DIR, "/ (ext4)", "/ (ext4)"));
    assert_eq!(cures(&causes[0]), "MountDisk, apply | apply -replace=m1");
}

fn after_failure_of(command: Invocation, left: &Situation) -> RunHistory {
    let failed =
        FailedCommand::new(command.args, "busy".to_owned(), &left.cluster, &left.inventory, &status(left).causes);
    RunHistory { failed: Some(failed), ..RunHistory::default() }
}

#[test]
fn a_failed_restore_or_recovery_is_not_repeated_unchanged() {
    let empty = cluster().emptied("m1").emptied("m2").emptied("m3");
    let history = after_failure_of(quorate!("restore", "-accept=users-go-back", "/tmp/db"), &empty);
    assert_eq!(cures(&causes_after(history.clone(), &empty)[0]), "apply | ReadLog, backup list, restore BACKUP");
    let repaired = empty.differing(Facet::Owner, DATA_DIR, "etcd", "etcd");
    assert_eq!(cures(&causes_after(history, &repaired)[0]), "apply | backup list, restore BACKUP");

    let lost = cluster().emptied("m1").emptied("m2").without_leader();
    let history = after_failure_of(quorate!("recover", "-from=m3"), &lost);
    let causes = causes_after(history, &lost);
    assert!(causes.iter().any(|cause| cures(cause).contains("ReadLog, recover")), "{causes:?}");
}

#[test]
fn a_member_that_crashes_in_another_way_is_no_change() {
    let history = after_failure_of(quorate!("apply"), &cluster().crashing("m1", Crash::Other));
    assert_eq!(cures(&causes_after(history, &cluster().down("m1"))[0]), "ReadLog, apply");
}

#[test]
fn a_failed_command_after_a_repair_names_its_error() {
    let full = cluster().crashing("m1", Crash::DiskFull);
    let causes = causes_after(after_failure_of(quorate!("apply"), &full), &full);
    assert!(cures(&causes[0]).starts_with("FreeDiskSpace, apply"), "{causes:?}");
    assert!(causes[0].fix().contains("`quorate apply` again (it has failed: busy)"), "{causes:?}");
}

#[test]
fn healthy_members_do_not_end_a_failure_that_left_them_healthy() {
    let mixed = cluster().to("3.6.18").runs("m1", "3.6.18");
    for (left, is_kept) in [(mixed.clone(), true), (mixed.clone().down("m2"), false)] {
        let mut baseline = crate::drift::Baseline::default();
        baseline.failed = after_failure_of(quorate!("apply"), &left).failed;
        baseline.remember_healthy(&mixed.inventory);
        assert_eq!(baseline.failed.is_some(), is_kept);
    }
    let causes = causes_after(after_failure_of(quorate!("apply"), &mixed), &mixed);
    assert_eq!(cures(&causes[0]), "ReadLog, apply | rollback");
}

#[test]
fn a_failed_command_is_suggested_again_only_after_a_change() {
    let broken = cluster().emptied("m1");
    let history = after_failure_of(quorate!("apply", "-accept=shared-ca", "-replace=m1"), &broken);
    assert_eq!(cures(&causes_after(history.clone(), &broken)[0]), "ReadLog, apply -replace=m1 | SetState, apply");
    let changed = broken.differing(Facet::Kernel, "release", "6.1", "6.1");
    assert_eq!(cures(&causes_after(history, &changed)[0]), REPLACE_OR_REMOVE);
}

#[test]
fn an_interrupted_recovery_is_finished() {
    let left = LeftByRun::PartlyRecovered {
        finish: RepairCommand::Recover { from: "m1".parse().ok(), lost: Vec::new() },
        survivor: "m1".parse().unwrap(),
    };
    let history = RunHistory { left: Some(left), ..RunHistory::default() };
    let causes = causes_after(history.clone(), &cluster().down("m1").down("m2").emptied("m3"));
    assert_eq!(causes.iter().map(cures).collect::<Vec<_>>(), ["recover -from=m1"]);
    // The cluster has been repaired in another way since then.
    assert_eq!(cures(&causes_after(history, &cluster().down("m2"))[0]), "apply");
}

#[test]
fn a_member_whose_process_changes_restarts_in_a_loop() {
    let mut later = cluster().silent("m1").host("m1", |host| host.processes[0].pid += 1);
    crash_loop::settle(&cluster().silent("m1").inventory, &mut later.inventory);
    assert_eq!(status(&later).causes[0].kind, Kind::RestartLoop);
}
