//! The cause and the cure of each way in which a cluster breaks.

mod access;
mod planned;
mod quota;
mod silence;
mod surroundings;
mod unlisted;
mod votes;

use std::sync::Arc;

use super::cure::CureAction;
use super::{Cause, CauseKind as Kind, DiagnosisInput, diagnose};
use crate::drift::status::Status;
use crate::drift::tests::status_at;
use crate::facts::inventory::{HashKv, Metrics, Observed};
use crate::knowledge::Crash;
use crate::plan::base::cures::advise_refusals;
use crate::plan::model::ReplacementPhase;
use crate::plan::tests::builders::*;
use crate::units::timestamp::time;
use crate::units::{Bytes, Histogram, MemberId, Revision, Timestamp};
use crate::view::{Style, status_text};

pub(crate) const NOW: Timestamp = Timestamp::from_utc(jiff::civil::datetime(2026, 1, 2, 3, 4, 5, 0));

const REPLACE_OR_REMOVE: &str = "apply -replace=m1 | SetState, apply";

fn cluster() -> Situation {
    healthy("3.5.37")
}

fn status(situation: &Situation) -> Status {
    status_at(&situation.cluster, &situation.inventory, &KNOWLEDGE, NOW)
}

impl Situation {
    fn crashing(self, member: &str, crash: Crash) -> Self {
        self.down(member).host(member, |host| host.crash = Some(crash))
    }

    fn emptied(self, member: &str) -> Self {
        self.down(member).facts(member, |facts| facts.data_dir.has_member = false)
    }

    pub(crate) fn silent(mut self, member: &str) -> Self {
        self.view(member).etcd = Observed::Unknown { why: "no response within 2s".to_owned() };
        self
    }

    /// Gives a member the metrics of a process that is ten minutes old and connected to all peers, and changes them.
    pub(crate) fn metrics(self, member: &str, change: impl FnOnce(&mut Metrics)) -> Self {
        self.etcd(member, |etcd| {
            let peers = etcd.members.iter().map(|listed| listed.id).filter(|id| *id != etcd.member_id).collect();
            let started_at = Some(NOW.unix_seconds().unsigned_abs() - 600);
            let fresh = || Metrics { started_at, active_peers: [(etcd.member_id, peers)].into(), ..Metrics::default() };
            let mut metrics =
                etcd.metrics.as_deref().filter(|it| it.started_at.is_some()).cloned().unwrap_or_else(fresh);
            change(&mut metrics);
            etcd.metrics = Some(Arc::new(metrics));
        })
    }

    pub(crate) fn id(&self, member: &str) -> MemberId {
        self.inventory.member(&member.parse().unwrap()).unwrap().etcd.known().unwrap().member_id
    }

    /// Only `from` reports that it has lost the connection.
    fn disconnected(self, from: &str, to: &str) -> Self {
        let id = self.id(to);
        self.metrics(to, |_| ()).metrics(from, |it| it.active_peers.values_mut().for_each(|ids| _ = ids.remove(&id)))
    }

    pub(crate) fn cut(self, one: &str, other: &str) -> Self {
        self.disconnected(one, other).disconnected(other, one)
    }

    fn hashes(self, hashes: [u32; 3]) -> Self {
        let mut each = hashes.into_iter();
        let hash = |hash| HashKv { revision: Revision(9), hash, compact_revision: Revision(0) };
        self.every_etcd(|etcd| etcd.hash_kv = each.next().map(hash))
    }
}

/// Each cure as its steps: the arguments of a command, or the name of an edit or of an action on a host.
fn cures(cause: &Cause) -> String {
    let step = |step: &super::CureStep| match &step.action {
        CureAction::Command { args } => args.join(" "),
        CureAction::Edit { edit, .. } => format!("{edit:?}"),
        CureAction::Host { action, .. } => format!("{action:?}"),
    };
    let each = cause.cures.iter().map(|cure| cure.steps.iter().map(step).collect::<Vec<_>>().join(", "));
    each.collect::<Vec<_>>().join(" | ")
}

/// Also checks that the causes explain every finding, and that `status` fits on a screen if there is one cause.
#[track_caller]
fn assert_causes(situation: &Situation, expected: &[(Kind, &str)]) -> Status {
    let status = status(situation);
    let text = status_text(&status, Style::plain(100));
    let found: Vec<(Kind, String)> = status.causes.iter().map(|cause| (cause.kind, cures(cause))).collect();
    let found: Vec<(Kind, &str)> = found.iter().map(|(kind, cures)| (*kind, cures.as_str())).collect();
    assert_eq!(found, expected, "{text}");
    assert!(status.wrong.iter().all(|finding| finding.cause(&status.causes).is_some()), "{text}");
    assert!(expected.len() > 1 || text.lines().count() <= 28, "{text}");
    status
}

#[test]
fn a_healthy_cluster_has_no_cause() {
    assert!(assert_causes(&cluster(), &[]).is_healthy());
}

#[test]
fn one_member_that_is_down() {
    for (crash, kind, cure) in [
        (Crash::DatabaseDamaged, Kind::DatabaseDamaged, REPLACE_OR_REMOVE),
        (Crash::WalDamaged, Kind::WalDamaged, REPLACE_OR_REMOVE),
        (Crash::DataDiffers, Kind::DataDiffers, REPLACE_OR_REMOVE),
        (Crash::DiskFull, Kind::DiskFull, "FreeDiskSpace, apply | SetDataDir, apply"),
        (Crash::DiskFailing, Kind::DiskFailing, "RepairDisk, apply | apply -replace=m1"),
        (Crash::PortInUse, Kind::PortInUse, "FreePort, apply"),
        (Crash::AddressMissing, Kind::AddressChanged, "RestoreAddress, apply | SetAddress, apply"),
        (Crash::PermissionDenied, Kind::PermissionDenied, "FixPermissions, apply"),
        (Crash::CertificateUnusable, Kind::CertificateUnusable, "FixCertificates, apply"),
        (Crash::OptionsRejected, Kind::OptionsRejected, "FixOptions, apply"),
        (Crash::BinaryTooOld, Kind::BinaryTooOld, "apply"),
        (Crash::OutOfMemory, Kind::OutOfMemory, "RaiseLimit, apply"),
        (Crash::TooManyFiles, Kind::TooManyFiles, "RaiseLimit, apply"),
        (Crash::Other, Kind::Crashed, "ReadLog, apply"),
        (Crash::TooManyThreads, Kind::TooManyThreads, "RaiseLimit, apply"),
        (Crash::FileTooLarge, Kind::FileSizeLimited, "RaiseLimit, apply"),
        (Crash::Removed, Kind::Removed, REPLACE_OR_REMOVE),
        (Crash::StartTimedOut, Kind::StartTimedOut, "RaiseLimit, apply"),
    ] {
        assert_causes(&cluster().crashing("m1", crash), &[(kind, cure)]);
    }
    assert_causes(&cluster().down("m1"), &[(Kind::Stopped, "apply")]);
    assert_causes(&cluster().emptied("m1"), &[(Kind::DataMissing, REPLACE_OR_REMOVE)]);
    assert_causes(&cluster().silent("m1"), &[(Kind::Unresponsive, "Restart")]);
    let suspended = cluster().silent("m1").host("m1", |host| host.processes[0].suspended = true);
    assert_causes(&suspended, &[(Kind::Suspended, "Continue")]);
    let unmounted = cluster().emptied("m1").facts("m1", |facts| facts.data_dir.unmounted = Some("/var/lib".to_owned()));
    assert_causes(&unmounted, &[(Kind::DiskUnmounted, "MountDisk, apply | apply -replace=m1")]);
    let lost_host = [(Kind::HostUnreachable, "MakeReachable | SetAddress, apply -replace=m1 | SetState, apply")];
    assert_causes(&cluster().unreachable("m1"), &lost_host);
}

#[test]
fn a_member_that_its_peers_still_reach_is_not_replaced() {
    assert_causes(&cluster().metrics("m2", |_| ()).unreachable("m1"), &[(Kind::HostInaccessible, "MakeReachable")]);
}

#[test]
fn apply_is_suggested_only_once_every_stopped_member_can_start() {
    let two = cluster().without_leader().down("m1").crashing("m2", Crash::PortInUse);
    assert_causes(&two, &[(Kind::Stopped, "Start"), (Kind::PortInUse, "FreePort, apply")]);
}

#[test]
fn members_that_need_the_same_repair_share_one_step() {
    let as_etcd = |situation: Situation, name| {
        let denied = situation.crashing(name, Crash::PermissionDenied);
        denied.host(name, |host| host.vitals.account = Some("etcd".to_owned())).facts(name, |facts| {
            facts.data_dir.path = "/var/lib/my etcd".to_owned();
            facts.data_dir.owner = "root".to_owned();
        })
    };
    let situation = ["m1", "m2"].into_iter().fold(cluster().without_leader(), as_etcd);
    let status = assert_causes(&situation, &[(Kind::PermissionDenied, "FixPermissions, apply")]);
    let step = &status.causes[0].cures[0].steps[0];
    assert!(
        step.text.to_string().starts_with("on m1 and m2, /var/lib/my etcd belongs to root, but etcd runs as etcd"),
        "{step:?}"
    );
    assert_eq!(step.command.as_deref(), Some("chown -R -- etcd '/var/lib/my etcd'"));
}

#[test]
fn the_alarm_of_a_member_that_has_left_is_only_disarmed() {
    for kind in ["NOSPACE", "CORRUPT"] {
        let situation = cluster()
            .alarm(kind, 1)
            .every_etcd(|etcd| etcd.alarms.iter_mut().for_each(|alarm| alarm.member = MemberId(77)));
        assert_causes(&situation, &[(Kind::StaleAlarm, "DisarmAlarm")]);
        let refusal = situation.to("3.6.18").refused("no-alarm");
        assert!(
            refusal.contains("alarm disarm") && !refusal.contains("-compact") && !refusal.contains("-replace"),
            "{refusal}"
        );
    }
}

#[test]
fn recovery_is_suggested_only_if_too_few_voters_have_their_data() {
    let full =
        |it: Situation, name| it.crashing(name, Crash::DatabaseDamaged).facts(name, |it| it.data_dir.free = Bytes(0));
    let alone = || cluster().without_leader();
    assert_causes(&alone().down("m1").down("m2"), &[(Kind::Stopped, "apply")]);
    assert_causes(
        &full(full(alone(), "m1"), "m2"),
        &[(Kind::DiskFull, "FreeDiskSpace, apply | SetDataDir, SetDataDir, apply")],
    );
    let one_of_each = [(Kind::Stopped, "Start"), (Kind::DataMissing, "apply -replace=m2")];
    assert_causes(&alone().down("m1").emptied("m2"), &one_of_each);
    assert_causes(&alone().emptied("m1").emptied("m2"), &[(Kind::DataMissing, "recover")]);
    assert_causes(&alone().emptied("m1").emptied("m2").silent("m3"), &[(Kind::DataMissing, "recover")]);
    assert_causes(&alone().emptied("m1").emptied("m2").down("m3"), &[(Kind::DataMissing, "recover")]);
    let damaged = ["m1", "m2", "m3"].into_iter().fold(alone(), |it, name| it.crashing(name, Crash::WalDamaged));
    assert_causes(&damaged, &[(Kind::WalDamaged, "backup list, restore BACKUP")]);
}

#[test]
fn two_lost_hosts() {
    let situation = cluster().without_leader().unreachable("m1").unreachable("m3");
    let status = assert_causes(&situation, &[(Kind::HostUnreachable, "MakeReachable | recover -lost=m1 -lost=m3")]);
    insta::assert_snapshot!(status_text(&status, Style::plain(100)));
    let mut refusals = situation.plan().unwrap_err();
    advise_refusals(&status.causes, &mut refusals);
    assert!(refusals.iter().all(|refusal| refusal.fixes == status.wrong[0].fixes), "{refusals:#?}");
}

#[test]
fn a_refusal_of_a_member_without_quorum_advises_to_start_the_others() {
    let status = assert_causes(&cluster().silent("m1").down("m2").down("m3"), &[(Kind::Stopped, "Start")]);
    let mut refusals = cluster().silent("m1").plan().unwrap_err();
    advise_refusals(&status.causes, &mut refusals);
    let refusal = refusals.iter().find(|refusal| refusal.rule == "member-answers").unwrap();
    assert_eq!(refusal.joined_fix(), status.causes[0].fix());
}

#[test]
fn members_that_never_started() {
    let voter = cluster().also_listed(|fourth| fourth.name.clear());
    assert_causes(&voter, &[(Kind::VoterNeverStarted, "AddMember, apply")]);
    let learner = cluster().also_listed(|fourth| (fourth.name, fourth.is_learner) = (String::new(), true));
    assert_causes(&learner, &[(Kind::LearnerNeverStarted, "AddMember, apply")]);
    let failed_join = with_members("3.5.37", 1).without_leader().also_listed(|second| second.name.clear());
    assert_causes(&failed_join, &[(Kind::VoterNeverStarted, "recover")]);
    assert_causes(&cluster().also_listed(|_| ()), &[(Kind::Undeclared, "AddMember | AddMember, apply")]);
}

#[test]
fn a_broken_link_lowers_the_tolerance_and_stops_a_restart() {
    let situation = cluster().cut("m1", "m3");
    let status = assert_causes(&situation, &[(Kind::LinkBroken, "RepairNetwork")]);
    assert_eq!(status.causes[0].summary, "m1 and m3 cannot reach each other");
    assert_eq!(status.quorum.unwrap().may_fail, Some(0));
    let planned = situation.planned();
    assert!(planned.contains("m1 and m3 cannot reach each other") && !planned.contains("healthy"), "{planned}");
    situation.to("3.6.18").refused("peer-links");
    let isolated = assert_causes(&cluster().cut("m1", "m3").cut("m2", "m3"), &[(Kind::LinkBroken, "RepairNetwork")]);
    assert_eq!(isolated.causes[0].summary, "m3 is cut off from several peers");
    // One end alone may simply not have reconnected yet.
    assert_causes(&cluster().disconnected("m1", "m3"), &[]);
}

#[test]
fn elections_are_blamed_on_the_slow_member() {
    let elected = |counts: [u64; 3]| {
        let each = ["m1", "m2", "m3"].into_iter().zip(counts);
        each.fold(cluster(), |it, (name, count)| it.metrics(name, |metrics| metrics.leader_changes = count))
    };
    let blamed = |situation: &Situation| {
        let status = assert_causes(situation, &[(Kind::RepeatedElections, "SpeedUp | doctor -for=1m")]);
        status.causes[0].members[0].to_string()
    };
    // m1 starts the elections, and so sees the most.
    let stalls = elected([12, 9, 9]).metrics("m3", |it| it.wal_fsync = Histogram::of(&[(1, 900), (1500, 5)]));
    assert_eq!(blamed(&stalls), "m3");
    assert_eq!(blamed(&elected([12, 9, 9]).metrics("m2", |it| it.late_heartbeats = 30)), "m2");
    assert_causes(&elected([9, 9, 9]), &[(Kind::RepeatedElections, "doctor -for=1m")]);
    assert_causes(&elected([9, 9, 1]), &[]);
}

#[test]
fn the_member_whose_data_differs_is_named() {
    let status = assert_causes(&cluster().hashes([1, 1, 2]), &[(Kind::DataDiffers, "apply -replace=m3")]);
    assert_eq!(status.causes[0].summary, "m3 has different data from m1 and m2");
    let wrongly_accused = cluster().hashes([1, 2, 1]).alarm("CORRUPT", 1);
    assert_causes(&wrongly_accused, &[(Kind::DataDiffers, "Stop, DisarmAlarm, apply -replace=m2")]);
    assert_causes(&cluster().alarm("CORRUPT", 1), &[(Kind::DataDiffers, "apply -replace=m1")]);
    let no_majority = [(Kind::DataDiffers, "ReadLog, apply -replace=NAME | backup list, restore BACKUP")];
    assert_causes(&cluster().hashes([1, 2, 3]), &no_majority);
}

#[test]
fn states_that_a_command_or_a_block_cures() {
    assert_causes(&healthy("3.4.45").runs("m1", "3.5.37"), &[(Kind::UnfinishedUpgrade, "apply | rollback")]);
    let expired = cluster().without_leader().every_facts(|facts| {
        let mut certificate = certificate("peer-cert-file", &[]);
        certificate.valid_now = false;
        certificate.validity.as_mut().unwrap().not_after = time("2025-12-31T00:00:00Z");
        facts.certificates = vec![certificate];
    });
    assert_causes(&expired, &[(Kind::CertificateExpired, "AddCertificates, apply | FixCertificates")]);
    assert_causes(&cluster().without_leader(), &[(Kind::NoLeader, "RepairNetwork")]);
}

#[test]
fn empty_hosts_are_judged_by_where_the_cluster_was_last_seen() {
    let situation = empty_hosts("3.5.37");
    let cause = |url: Option<&str>| {
        let last_seen = Vec::from_iter(url.map(|url| ("m1".parse().unwrap(), url.to_owned())));
        let cluster = &situation.cluster;
        let inventory = &situation.inventory;
        let cause = diagnose(&DiagnosisInput {
            history: &Default::default(),
            cluster,
            inventory,
            knowledge: &KNOWLEDGE,
            last_seen: &last_seen,
            last_cluster_id: None,
            now: NOW,
        })
        .remove(0);
        (cause.kind, cures(&cause))
    };
    assert_eq!(cause(None), (Kind::NotCreated, "apply | backup list, restore BACKUP".to_owned()));
    assert_eq!(cause(Some("http://10.0.0.11:2380")), (Kind::AllDataLost, "backup list, restore BACKUP".to_owned()));
    let elsewhere =
        (Kind::WrongHosts, "SetAddress, status | restore -as-copy BACKUP | backup list, restore BACKUP".to_owned());
    assert_eq!(cause(Some("http://10.9.0.11:2380")), elsewhere);
    let mut left = situation.clone();
    left.inventory.running_absent = vec!["old".parse().unwrap()];
    let status = assert_causes(&left, &[(Kind::OnlyAbsentRun, "SetState, apply")]);
    assert!(!status_text(&status, Style::plain(100)).contains("no data"));
}

#[test]
fn the_cluster_on_record_is_not_outvoted() {
    let recorded = crate::units::ClusterId(7);
    let situation = cluster().etcd("m1", |etcd| etcd.cluster_id = recorded);
    let blamed = |last_cluster_id| {
        let cluster = &situation.cluster;
        let inventory = &situation.inventory;
        let causes = diagnose(&DiagnosisInput {
            history: &Default::default(),
            cluster,
            inventory,
            knowledge: &KNOWLEDGE,
            last_seen: &[],
            last_cluster_id,
            now: NOW,
        });
        (super::names(&causes[0].members), cures(&causes[0]))
    };
    assert_eq!(blamed(None), ("m1".to_owned(), "Stop, apply -replace=m1 | SetState, apply".to_owned()));
    assert_eq!(blamed(Some(recorded)), ("m2 and m3".to_owned(), "Stop | Stop, apply -replace=m1".to_owned()));
}

#[test]
fn a_stopped_member_is_started_in_spite_of_a_broken_link() {
    let situation = cluster().cut("m1", "m2").down("m3");
    assert_causes(&situation, &[(Kind::LinkBroken, "RepairNetwork"), (Kind::Stopped, "Start")]);
    assert!(situation.plan().is_ok());
}

#[test]
fn fatal_lines_name_their_crash() {
    for (crash, line) in [
        (Crash::DatabaseDamaged, "go.etcd.io/bbolt.(*freelist).read(0xc0001a2000, 0x7f2d40007000)"),
        (Crash::DatabaseDamaged, r#"{"level":"panic","msg":"failed to open database","error":"invalid database"}"#),
        (Crash::WalDamaged, "2026-01-02 03:04:05.807600 C | etcdserver: read wal error (walpb: crc mismatch)"),
        (
            Crash::WalDamaged,
            "panic: tocommit(9) is out of range [lastIndex(3)]. Was the raft log corrupted, truncated, or lost?",
        ),
        (Crash::DiskFull, r#"{"level":"panic","msg":"failed to open database","error":"no space left on device"}"#),
        (Crash::PermissionDenied, r#"{"level":"fatal","msg":"failed to open WAL","error":"permission denied"}"#),
        (
            Crash::DiskFailing,
            r#"{"level":"fatal","msg":"failed to read WAL, cannot be repaired","error":"input/output error"}"#,
        ),
        (Crash::AddressMissing, "listen tcp 10.0.0.13:2380: bind: cannot assign requested address"),
        (Crash::PortInUse, "listen tcp 10.0.0.13:2380: bind: address already in use"),
        (Crash::OptionsRejected, "flag provided but not defined: -debug"),
    ] {
        assert_eq!(KNOWLEDGE.crash(&[line.to_owned()]), Some(crash), "{line}");
    }
    assert_eq!(KNOWLEDGE.crash(&["panic: runtime error: invalid memory address".to_owned()]), None);
}

#[test]
fn a_crash_is_remembered_while_the_next_process_starts() {
    let starting = |pid| cluster().silent("m1").host("m1", |host| host.processes[0].pid = pid);
    let mut later = starting(701);
    assert!(!super::crash_loop::settle(&starting(700).inventory, &mut later.inventory));
    assert!(super::crash_loop::settle(&starting(701).inventory, &mut later.inventory));
    assert_eq!(status(&later).causes[0].kind, Kind::RestartLoop);
    assert!(super::crash_loop::settle(&cluster().crashing("m1", Crash::WalDamaged).inventory, &mut later.inventory));
    assert_eq!(status(&later).causes[0].kind, Kind::WalDamaged);
}

#[test]
fn a_mistyped_data_dir_is_not_lost_data() {
    let emptied = cluster().emptied("m2").emptied("m3").without_leader();
    let lost = assert_causes(&emptied, &[(Kind::DataMissing, "recover")]);
    assert!(lost.causes[0].fix().to_string().contains("If a disk is not mounted, mount it. Otherwise"), "{lost:?}");
    let declare = |member: &mut crate::spec::model::Member| member.data_dir = Some("/data/etcd".to_owned());
    let mistyped = emptied.declared(|cluster| cluster.members[1..].iter_mut().for_each(declare));
    assert_causes(&mistyped, &[(Kind::WrongDataDir, "FixOptions, apply")]);
    let refusals = mistyped.recovery(&Default::default()).unwrap_err();
    assert!(refusals.iter().all(|refusal| refusal.rule == "data-dir-as-declared"), "{refusals:?}");
}

#[test]
fn an_unfinished_restore_gets_a_command_that_is_accepted() {
    const BACKUP: &str = "20260101T020304Z-5eed5eed";
    let advice = |situation: Situation| cures(&status(&situation).causes[0]);
    let starting = || cluster().restoring(ReplacementPhase::Starting);
    assert_eq!(advice(starting()), format!("restore {BACKUP}"));
    assert_eq!(advice(starting().to("3.6.18")), format!("SetVersion, restore {BACKUP}"));
    assert_eq!(advice(starting().emptied("m2")), format!("restore -from-scratch {BACKUP}"));
    // Between two renames a member has no data, and has lost none.
    assert_eq!(advice(cluster().restoring(ReplacementPhase::Replacing).emptied("m2")), format!("restore {BACKUP}"));
}
