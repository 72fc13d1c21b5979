//! Tests the findings for each situation that a cluster can be in.

mod backups;
mod exposure;
mod foreign_members;
mod restart;
mod unknown;

use crate::drift::status::{self, Role, Status};
use crate::drift::{
    Baseline, Check, Drift, Extras, Finding, Input, LastRun, Memory, NewestBackup, Outcome, RunOutcome, Severity, find,
};
use crate::facts::inventory::{FailureKind, IllHealth, Inventory, NextStart, Observed};
use crate::facts::survey::Survey;
use crate::knowledge::Knowledge;
use crate::plan::model::Replacement;
use crate::plan::tests::builders::*;
use crate::spec::model::{Cluster, DriftPolicy, Toggle};
use crate::units::timestamp::time;
use crate::units::{Bytes, ClusterId, RaftIndex, Sha256, Timestamp};
use crate::view::testing::fixtures::whole_rollback;

/// A situation, plus the other inputs of drift detection.
#[derive(Clone)]
pub(crate) struct DriftScenario {
    pub situation: Situation,
    pub policy: DriftPolicy,
    pub memory: Memory,
}

pub(crate) fn scenario(situation: Situation) -> DriftScenario {
    let as_left = Baseline::default().renewed(&situation.inventory, &KNOWLEDGE);
    let memory = Memory {
        last_run: Ok(None),
        newest_backup: Ok(None),
        backup_hints: Vec::new(),
        log_until: None,
        log_damage: None,
        as_left: Some(as_left),
    };
    DriftScenario { situation, policy: DriftPolicy::default(), memory }
}

impl DriftScenario {
    fn last_run(mut self, outcome: RunOutcome) -> Self {
        self.memory.last_run = Ok(Some(LastRun { id: "20260101T000000Z-a".to_owned(), outcome }));
        self
    }

    fn backup(mut self, taken_at: &str) -> Self {
        let id = "20251231T000000Z-b".to_owned();
        let taken_at = time(taken_at);
        self.memory.newest_backup = Ok(Some(NewestBackup { id, taken_at, interval: None }));
        self
    }

    fn policy(mut self, change: impl FnOnce(&mut DriftPolicy)) -> Self {
        change(&mut self.policy);
        self
    }

    pub(crate) fn input(&self) -> Input<'_> {
        Input {
            cluster: &self.situation.cluster,
            policy: &self.policy,
            inventory: &self.situation.inventory,
            knowledge: &KNOWLEDGE,
            releases: &self.situation.releases,
            unit_template: None,
            memory: &self.memory,
            now: now(),
        }
    }

    pub(crate) fn drift(&self) -> Drift {
        find(&self.input(), &Extras::default())
    }

    /// Asserts that exactly these checks have findings, and returns the findings.
    #[track_caller]
    pub(super) fn assert_findings(&self, checks: &[Check]) -> Vec<Finding> {
        let drift = self.drift();
        let mut found: Vec<Check> = drift.findings.iter().map(|finding| finding.rule).collect();
        let mut wanted = checks.to_vec();
        found.sort();
        wanted.sort();
        assert_eq!(found, wanted, "{:#?}", drift.findings);
        for result in &drift.checks {
            let has =
                drift.findings.iter().any(|finding| finding.rule == result.check && finding.member == result.member);
            assert_eq!(has, result.outcome == Outcome::Found, "{result:?}");
        }
        for finding in &drift.findings {
            assert!(
                !finding.expected.is_empty() && !finding.observed.is_empty() && !finding.fixes.is_empty(),
                "{finding:?}"
            );
        }
        drift.findings
    }
}

fn now() -> Timestamp {
    time("2026-01-02T03:04:05Z")
}

#[track_caller]
fn assert_findings(situation: Situation, checks: &[Check]) -> Finding {
    scenario(situation).assert_findings(checks).first().cloned().unwrap()
}

pub(super) fn status_of(situation: &Situation) -> Status {
    status_at(&situation.cluster, &situation.inventory, &KNOWLEDGE, now())
}

/// The status of a cluster that has no history.
pub fn status_at(cluster: &Cluster, inventory: &Inventory, knowledge: &Knowledge, now: Timestamp) -> status::Status {
    let policy = DriftPolicy { compare_harmlessly: crate::spec::model::Toggle::Off, ..DriftPolicy::default() };
    status::with_baseline(cluster, &policy, inventory, knowledge, None, &Extras::default(), now)
}

#[test]
fn a_cluster_as_declared_has_no_drift() {
    for version in ["2.1.1", "2.3.8", "3.1.20", "3.5.37"] {
        let drift = scenario(healthy(version).with_progress(|_| ())).drift();
        assert!(drift.is_none() && !drift.no_host_reached(), "{:#?}", drift.findings);
        let not_passed: Vec<_> =
            drift.checks.iter().filter(|result| !matches!(result.outcome, Outcome::Holds)).collect();
        assert!(
            not_passed.iter().all(|result| matches!(result.check, Check::LeaderStable | Check::DataEqual)),
            "{not_passed:?}"
        );
        assert!(drift.is_clear(), "{not_passed:?}");
    }
    assert!(
        scenario(healthy("3.5.37").processes()).drift().checks.iter().all(|result| result.check != Check::UnitEnabled)
    );
}

#[test]
fn a_version_that_differs_from_the_spec_is_reported() {
    let found = assert_findings(healthy("3.1.20").to("3.2.32"), &[Check::VersionAsDeclared; 3]);
    assert_eq!((found.expected.as_str(), found.observed.as_str()), ("3.2.32", "3.1.20"));
    let mixed = healthy("3.1.20").to("3.2.32").runs("m1", "3.2.32");
    assert_findings(mixed, &[Check::OneVersion, Check::VersionAsDeclared, Check::VersionAsDeclared]);
}

#[test]
fn a_lagging_cluster_version_is_reported() {
    let behind = healthy("3.2.32").every_etcd(|etcd| etcd.cluster_version = Some(version("3.1.0")));
    let found = assert_findings(behind, &[Check::ClusterVersionFollows]);
    assert_eq!(found.expected, "cluster version 3.2, which all members run");
    assert_eq!(found.observed, "all report 3.1");
    let open = healthy("3.2.32").etcd("m2", |etcd| etcd.cluster_version = None);
    assert!(
        assert_findings(open, &[Check::ClusterVersionFollows]).observed.contains("m2 reports that it is not decided")
    );
}

#[test]
fn a_binary_on_disk_that_differs_from_the_running_one_is_reported() {
    let found =
        assert_findings(healthy("3.1.20").to("3.2.32").binary_swapped("m2").to("3.1.20"), &[Check::BinaryOnDisk]);
    assert!(found.observed.starts_with("the file is 3.2.32") && found.expected.contains("3.1.20"), "{found:?}");
    assert_eq!(found.member, Some(name("m2")));
    let gone = healthy("3.1.20").facts("m1", |facts| {
        facts.binary.size = None;
        facts.binary.sha256 = None;
        facts.binary.version = None;
    });
    let found = assert_findings(gone, &[Check::BinaryOnDisk]);
    assert!(found.joined_fix().contains("cp /proc/700/exe /usr/bin/etcd"), "{found:?}");
}

#[test]
fn a_binary_that_differs_from_the_release_is_reported() {
    let other = Sha256::of(b"built by somebody");
    let patched = healthy("3.5.37")
        .host("m3", |host| host.processes[0].exe_sha256 = Some(other))
        .facts("m3", |facts| facts.binary.sha256 = Some(other));
    let found = assert_findings(patched.clone(), &[Check::BinaryOfRelease]);
    assert!(found.observed.contains("the process runs sha256") && found.observed.contains("the file has"), "{found:?}");
    // Without the release, the binary is compared with the other members'.
    let found = assert_findings(patched.release_missing("is not cached"), &[Check::BinaryOfRelease]);
    assert_eq!(found.member, Some(name("m3")));
    assert!(found.expected.starts_with("etcd 3.5.37 as on the other members, sha256 "), "{found:?}");
    // If all members were changed alike, it is compared with the baseline.
    let before = scenario(healthy("3.5.37").release_missing("is not cached"));
    let all = ["m1", "m2", "m3"].into_iter().fold(before.situation.clone(), |situation, member| {
        situation
            .host(member, |host| host.processes[0].exe_sha256 = Some(other))
            .facts(member, |facts| facts.binary.sha256 = Some(other))
    });
    let found = DriftScenario { situation: all, ..before }.assert_findings(&[Check::BinaryOfRelease; 3]);
    assert!(found[0].expected.starts_with("etcd 3.5.37 as of "), "{found:?}");
    // With nothing to compare against, the check is not reported as passed.
    let unknown = scenario(healthy("3.5.37").release_missing("is not cached"));
    let drift = DriftScenario { memory: Memory { as_left: None, ..unknown.memory }, ..unknown }.drift();
    assert!(drift.is_none());
    let result = drift.checks.iter().find(|result| result.check == Check::BinaryOfRelease).unwrap();
    assert!(matches!(&result.outcome, Outcome::NotMade { why } if why.contains("is not cached")), "{result:?}");
}

#[test]
fn unit_problems_are_reported() {
    let masked = healthy("3.5.37").unit("m1", |unit| unit.load_state = "masked".to_owned());
    let stale = healthy("3.5.37").unit("m1", |unit| unit.need_daemon_reload = true);
    let disabled = healthy("3.5.37").unit("m1", |unit| unit.file_state = "disabled".to_owned());
    for (situation, check, word) in [
        (masked, Check::UnitLoaded, "it is masked"),
        (stale, Check::UnitReloaded, "has not been reloaded"),
        (disabled, Check::UnitEnabled, "after a reboot"),
    ] {
        let found = assert_findings(situation, &[check]);
        assert!(found.observed.contains(word), "{found:?}");
    }
    let by_hand = healthy("3.5.37").host("m1", |host| host.processes[0].unit = None);
    assert!(assert_findings(by_hand, &[Check::MemberInUnit]).observed.contains("pid 700 belongs to no unit"));
    let own = healthy("3.5.37").declared(|cluster| cluster.members[0].unit = Some("etcd-two.service".to_owned()));
    let own = own.unit("m1", |unit| unit.name = "etcd-two.service".to_owned());
    let in_own = own.clone().host("m1", |host| host.processes[0].unit = Some("etcd-two.service".to_owned()));
    assert!(assert_findings(own, &[Check::MemberInUnit]).observed.contains("pid 700 belongs to etcd.service"));
    scenario(in_own).assert_findings(&[]);
    let by_alias = healthy("3.5.37").declared(|cluster| cluster.members[0].unit = Some("etcd2.service".to_owned()));
    scenario(by_alias).assert_findings(&[]);
    let no_systemd = healthy("3.5.37").host("m1", |host| {
        host.systemd = false;
        host.unit = None;
    });
    assert!(assert_findings(no_systemd, &[Check::UnitLoaded]).observed.contains("db1 does not run systemd"));
    let elsewhere = healthy("3.5.37").processes().host("m2", |host| host.processes.clear());
    assert!(assert_findings(elsewhere, &[Check::MemberInFolder]).observed.contains("no such process is running"));
}

#[test]
fn a_changed_peer_url_is_reported() {
    let before = scenario(healthy("3.5.37"));
    let now = healthy("3.5.37").every_etcd(|etcd| {
        etcd.members.iter_mut().find(|one| one.name == "m2").unwrap().peer_urls =
            vec!["http://10.0.0.99:2380".to_owned()];
    });
    let found =
        DriftScenario { situation: now, ..before }.assert_findings(&[Check::PeerUrlsUnchanged, Check::PeerUrlListed]);
    assert_eq!((found[0].member.clone(), found[0].observed.as_str()), (Some(name("m2")), "http://10.0.0.99:2380"));
}

#[test]
fn manual_changes_are_reported() {
    let before = scenario(
        healthy("3.5.37").option("m2", "max-txn-ops", "128").unit("m2", |unit| unit.sha256 = Some(Sha256([1; 32]))),
    );
    let by_hand =
        healthy("3.5.37").option("m2", "snapshot-count", "77").unit("m2", |unit| unit.sha256 = Some(Sha256([2; 32])));
    let now = DriftScenario { situation: by_hand, ..before };
    let found = now.assert_findings(&[Check::UnitUnchanged, Check::OptionsUnchanged, Check::OptionsUnchanged]);
    let texts: Vec<_> = found.iter().map(|finding| (finding.expected.as_str(), finding.observed.as_str())).collect();
    let declared = |text: &str| format!("{text}, as of {}", now.situation.inventory.taken_at.whole_second());
    assert!(texts[0].0.starts_with("etcd.service as of ") && texts[0].1.contains("has changed"), "{texts:?}");
    assert_eq!(texts[1], (declared("max-txn-ops = \"128\"").as_str(), "max-txn-ops is not set"));
    assert_eq!(texts[2], (declared("snapshot-count is not set").as_str(), "snapshot-count = \"77\""));
    // Declared options are compared with the spec. An interrupted run hides no change that it has not made.
    let declared = DriftScenario {
        situation: now.situation.clone().setting("snapshot-count", "77").setting("max-txn-ops", "128"),
        ..now
    };
    assert_eq!(declared.drift().findings.iter().filter(|finding| finding.rule == Check::OptionsUnchanged).count(), 0);
    let interrupted = declared.last_run(RunOutcome::Interrupted { signal: "SIGINT".to_owned() }).drift();
    assert!(
        interrupted.findings.iter().any(|finding| finding.rule == Check::UnitUnchanged),
        "{:?}",
        interrupted.findings
    );
}

#[test]
fn fragmentation_is_reported_only_if_much_space_can_be_reclaimed() {
    let with = |size, in_use| {
        healthy("3.5.37").etcd("m1", |etcd| {
            etcd.db_size = Some(Bytes::mebi(size));
            etcd.db_size_in_use = Some(Bytes::mebi(in_use));
        })
    };
    scenario(with(100, 1)).assert_findings(&[]);
    scenario(with(1000, 600)).assert_findings(&[]);
    assert_eq!(assert_findings(with(1000, 400), &[Check::Fragmentation]).member.unwrap().as_str(), "m1");
}

#[test]
fn settings_that_differ_from_the_spec_are_reported() {
    let set = healthy("3.5.37").setting("quota-backend-bytes", "8589934592").option("m1", "quota-backend-bytes", "1");
    let drift_scenario = scenario(set.option("m2", "quota-backend-bytes", "8589934592"));
    // A quota of one byte is also full.
    let found =
        drift_scenario.assert_findings(&[Check::SettingsAsDeclared, Check::SettingsAsDeclared, Check::QuotaRoom]);
    let texts: Vec<_> = found.iter().map(|finding| finding.observed.as_str()).collect();
    assert!(
        texts.contains(&"quota-backend-bytes = \"1\"") && texts.contains(&"quota-backend-bytes is not set"),
        "{texts:?}"
    );
    let moved = healthy("3.5.37").declared(|cluster| cluster.members[0].data_dir = Some("/srv/etcd".to_owned()));
    assert_eq!(assert_findings(moved, &[Check::DataDirAsDeclared]).expected, "/srv/etcd");
}

#[test]
fn the_settings_check_does_not_pass_if_some_options_are_unreadable() {
    let unread = |quota: &str| {
        let situation =
            healthy("3.5.37").setting("quota-backend-bytes", "8589934592").setting("snapshot-count", "5000");
        let situation = situation.every_facts(|facts| facts.environment_unread = true);
        ["m1", "m2", "m3"]
            .into_iter()
            .fold(situation, |situation, member| situation.option(member, "quota-backend-bytes", quota))
    };
    let drift = scenario(unread("8589934592")).drift();
    let settings_results: Vec<_> =
        drift.checks.iter().filter(|result| result.check == Check::SettingsAsDeclared).collect();
    assert_eq!(settings_results.len(), 3);
    assert!(
        settings_results.iter().all(|result| matches!(result.outcome, Outcome::NotMade { .. })),
        "{settings_results:?}"
    );
    // A visible mismatch is still reported.
    let found = scenario(unread("8589934591")).assert_findings(&[Check::SettingsAsDeclared; 3]);
    assert!(found.iter().all(|finding| finding.observed == "quota-backend-bytes = \"8589934591\""), "{found:?}");
}

#[test]
fn a_pending_configuration_change_is_reported() {
    let changed = healthy("3.5.37").facts("m1", |facts| {
        let mut options = facts.options.clone();
        options.push(argument("auto-compaction-retention", "1"));
        facts.next_start = Some(NextStart { args: Vec::new(), options });
    });
    let found = assert_findings(changed, &[Check::NextStart]);
    assert!(found.observed.contains("adds auto-compaction-retention=1 and drops nothing"), "{found:?}");
}

#[test]
fn a_member_list_that_differs_from_the_spec_is_reported() {
    let found = assert_findings(healthy("3.5.37").also_listed(|_| ()), &[Check::MemberDeclared]);
    assert!(found.observed.contains("m4") && found.expected == "the members are m1, m2, m3", "{found:?}");
    assert_findings(healthy("3.5.37").learner(), &[Check::NoLearner, Check::MemberDeclared]);
    assert_findings(healthy("3.5.37").also_listed(|fourth| fourth.name.clear()), &[Check::MemberStarted]);
    let same_name = healthy("3.5.37").also_listed(|fourth| fourth.name = "m1".to_owned());
    assert_findings(same_name, &[Check::MemberNamesUnique]);
    let removed = healthy("3.5.37").every_etcd(|etcd| etcd.members.retain(|listed| listed.name != "m3"));
    assert_eq!(assert_findings(removed, &[Check::MemberListed]).member, Some(name("m3")));
    let differ = healthy("3.5.37").etcd("m1", |etcd| etcd.members.truncate(2));
    assert_findings(differ, &[Check::MemberListAgreed]);
    let swapped = healthy("3.5.37").every_etcd(|etcd| etcd.members[0].name = "db-a".to_owned());
    assert!(assert_findings(swapped, &[Check::MemberNamed]).observed.contains("is named db-a ("));
    let down = healthy("3.5.37").down("m3").every_etcd(|etcd| etcd.members[2].name = "db-c".to_owned());
    assert_findings(down, &[Check::MemberRunning, Check::MemberNamed]);
    assert_findings(healthy("3.5.37").etcd("m1", |etcd| etcd.cluster_id = ClusterId(7)), &[Check::OneCluster]);
}

#[test]
fn a_cluster_that_does_not_exist_yet_is_one_finding() {
    let installed = ["m1", "m2", "m3"].into_iter().fold(healthy("3.5.37"), Situation::down);
    let found =
        assert_findings(installed.every_facts(|facts| facts.data_dir.has_member = false), &[Check::ClusterCreated]);
    assert!(found.observed.starts_with("3 of 3 members are installed"), "{found:?}");
    let found = assert_findings(empty_hosts("3.5.37"), &[Check::ClusterCreated]);
    assert!(found.observed.starts_with("no member exists"), "{found:?}");
}

#[test]
fn unhealthy_members_are_reported() {
    let found = assert_findings(healthy("3.5.37").down("m3"), &[Check::MemberRunning]);
    assert!(
        found.observed.contains("etcd.service is inactive (dead)") && found.severity() == Severity::Critical,
        "{found:?}"
    );
    let found = assert_findings(healthy("3.5.37").unreachable("m3"), &[Check::HostReachable]);
    assert!(found.observed.contains("no route to host"), "{found:?}");
    let absent = healthy("3.5.37").down("m1").host("m1", |host| host.member = None);
    assert_findings(absent, &[Check::MemberFound]);
    let empty = healthy("3.5.37").down("m1").facts("m1", |facts| facts.data_dir.has_member = false);
    assert_findings(empty, &[Check::MemberHasData, Check::MemberRunning]);
    let unhealthy = healthy("3.5.37")
        .etcd("m1", |etcd| etcd.unhealthy = Some(IllHealth::Reported("{\"health\":\"false\"}".to_owned())));
    assert_findings(unhealthy, &[Check::MembersHealthy]);
    let silent = |kind: FailureKind| {
        let mut situation = healthy("3.5.37");
        situation.view("m1").etcd = Observed::Unknown { why: "the same text".to_owned() };
        situation.view("m1").failure.kind = kind;
        situation
    };
    assert_findings(silent(FailureKind::NoAnswer), &[Check::MemberAnswers]);
    assert_findings(silent(FailureKind::NotAsked), &[Check::MemberAsked]);
    assert_findings(silent(FailureKind::Denied { error: "a certificate is wanted".to_owned() }), &[Check::LetIn]);
    assert_findings(
        healthy("3.5.37").etcd("m1", |etcd| etcd.denied = Some("permission denied".to_owned())),
        &[Check::LetIn],
    );
}

/// If members deny access, the quorum is unknown, unless too many others are down.
#[test]
fn quorum_is_reported_lost_only_if_that_is_certain() {
    let unanswered = |mut situation: Situation, members: &[&str], kind: &FailureKind| {
        for member in members {
            situation.view(member).etcd = Observed::Unknown { why: "the same text".to_owned() };
            situation.view(member).failure.kind = kind.clone();
        }
        Survey::from_inventory(&situation.inventory).infer_quorum()
    };
    let denied = FailureKind::Denied { error: "user name is empty".to_owned() };
    for why in [&denied, &FailureKind::Tls] {
        assert_eq!(unanswered(healthy("3.5.37"), &["m1", "m2", "m3"], why), None, "{why:?}");
        assert_eq!(unanswered(healthy("3.5.37").down("m2").down("m3"), &["m1"], why), Some(false), "{why:?}");
        assert_eq!(unanswered(healthy("3.5.37"), &["m1"], why), Some(true), "{why:?}");
    }
    assert_eq!(unanswered(healthy("3.5.37"), &["m1", "m2", "m3"], &FailureKind::NoAnswer), Some(false));
    let mut moved = healthy("3.5.37");
    moved.inventory.listed_elsewhere = [name("m1"), name("m3")].into();
    assert_eq!(unanswered(moved, &["m1", "m3"], &FailureKind::NoAnswer), Some(true));
}

#[test]
fn an_unhealthy_cluster_is_reported() {
    let found = assert_findings(healthy("3.5.37").alarm("NOSPACE", 2), &[Check::NoAlarm]);
    assert_eq!(found.observed, "alarm NOSPACE on m2");
    let inconsistent = healthy("3.5.37").etcd("m1", |etcd| etcd.leader = None);
    assert!(
        assert_findings(inconsistent, &[Check::OneLeader, Check::MemberReplicates])
            .observed
            .contains("m1 reports no leader")
    );
    let lost = healthy("3.5.37").down("m2").down("m3");
    let found = assert_findings(lost, &[Check::OneLeader, Check::MemberRunning, Check::MemberRunning]);
    assert!(found.observed.contains("1 of 3 voters respond, which is not a quorum"), "{found:?}");
    let full = healthy("3.5.37").every_etcd(|etcd| etcd.db_size = Some(Bytes::mebi(2040)));
    assert!(assert_findings(full, &[Check::QuotaRoom; 3]).observed.contains("99 %"));
    let full = healthy("3.5.37").facts("m2", |facts| facts.data_dir.free = Bytes(0));
    assert!(assert_findings(full, &[Check::DiskData]).observed.contains("a member whose disk is full exits"));
    let inconsistent = healthy("3.5.37").etcd("m1", |etcd| etcd.hash_kv.as_mut().unwrap().hash = 1);
    assert_findings(inconsistent.clone().alarm("CORRUPT", 1), &[Check::NoAlarm, Check::DataEqual]);
    scenario(inconsistent).policy(|policy| policy.compare_hashes = Toggle::On).assert_findings(&[Check::DataEqual]);
    let marked = healthy("3.5.37").facts("m1", |facts| facts.data_dir.replacing = Some("torn".to_owned()));
    assert_findings(marked, &[Check::ReplacementUnderWay]);
}

#[test]
fn hints_forbid_manual_starts_during_a_data_replacement() {
    let id = Some("20260102T040000Z-bbbbbbbb".to_owned());
    let note = Replacement { id, ..whole_rollback().replacement().unwrap().clone() };
    let text = serde_json::to_string(&note).unwrap();
    let mut situation = healthy("3.5.37").down("m2").down("m3");
    for member in ["m1", "m2"] {
        situation = situation.facts(member, |facts| facts.data_dir.replacing = Some(text.clone()));
    }
    let drift = scenario(situation).drift();
    assert!(drift.findings.iter().any(|finding| finding.rule == Check::MemberRunning));
    for finding in &drift.findings {
        if finding.rule == Check::ReplacementUnderWay {
            assert!(finding.observed.contains("20260102T040000Z-bbbbbbbb"), "{finding:?}");
            assert!(finding.joined_fix().contains("`quorate rollback`"), "{finding:?}");
        } else {
            assert!(finding.joined_fix().contains("do not start any member by hand"), "{finding:?}");
        }
    }
}

#[test]
fn certificates_that_expire_soon_are_reported() {
    let with = |not_after: &str, valid: bool| {
        healthy("3.5.37").facts("m1", |facts| {
            let mut own = certificate("cert-file", &["10.0.0.11"]);
            own.validity.as_mut().unwrap().not_after = time(not_after);
            own.valid_now = valid;
            facts.certificates = vec![own];
        })
    };
    let found = assert_findings(with("2026-01-20T00:00:00Z", true), &[Check::CertificateLasts]);
    assert!(found.observed.contains("in 17 days") && found.expected.contains("30d"), "{found:?}");
    assert!(scenario(with("2026-02-20T00:00:00Z", true)).drift().is_none());
    scenario(with("2026-02-20T00:00:00Z", true))
        .policy(|policy| policy.certificates = "60d".parse().unwrap())
        .assert_findings(&[Check::CertificateLasts]);
    assert_findings(with("2026-01-01T00:00:00Z", false), &[Check::CertificateValid]);
    // A CA file in which one certificate has expired and another is valid.
    assert!(scenario(with("2026-01-01T00:00:00Z", true)).drift().is_none());
    let unreadable = with("2026-02-20T00:00:00Z", true)
        .facts("m1", |facts| facts.certificates[0].problem = Some("it does not exist".to_owned()));
    assert_findings(unreadable, &[Check::CertificateReadable]);
    assert_eq!(
        scenario(with("2026-02-20T00:00:00Z", true)).drift().certificates[0].not_after,
        time("2026-02-20T00:00:00Z")
    );
}

#[test]
fn old_backups_are_reported_if_the_spec_sets_a_maximum_age() {
    let daily = |case: DriftScenario| case.policy(|policy| policy.backup = Some("1d".parse().unwrap()));
    assert!(scenario(healthy("3.5.37")).drift().is_none());
    assert!(daily(scenario(healthy("3.5.37")).backup("2026-01-01T12:00:00Z")).drift().is_none());
    let found =
        daily(scenario(healthy("3.5.37")).backup("2025-12-30T03:04:05Z")).assert_findings(&[Check::BackupRecent]);
    assert!(found[0].observed.ends_with("3 days ago"), "{found:?}");
    let none = daily(scenario(healthy("3.5.37"))).assert_findings(&[Check::BackupRecent]);
    assert_eq!(none[0].observed, "no backup of this cluster");
    let mut unreadable = daily(scenario(healthy("3.5.37")));
    unreadable.memory.newest_backup = Err("permission denied".to_owned());
    unreadable.assert_findings(&[Check::BackupRecent]);
}

#[test]
fn an_unfinished_run_is_reported_until_the_cluster_matches_the_spec() {
    let half = || scenario(healthy("3.1.20").to("3.2.32").runs("m1", "3.2.32"));
    let rest = [Check::OneVersion, Check::VersionAsDeclared, Check::VersionAsDeclared];
    let open = [&rest[..], &[Check::RunFinished]].concat();
    let failed = || RunOutcome::Failed { reason: "m2 did not start".to_owned() };
    for outcome in [
        RunOutcome::Held,
        RunOutcome::Interrupted { signal: "SIGINT".to_owned() },
        failed(),
        RunOutcome::Died { after_signal: None },
        RunOutcome::Unreadable { reason: "line 3".to_owned() },
    ] {
        half().last_run(outcome).assert_findings(&open);
    }
    half().last_run(RunOutcome::Succeeded).assert_findings(&rest);
    let under_way = half().last_run(RunOutcome::UnderWay);
    under_way.assert_findings(&rest);
    assert!(under_way.drift().under_way.is_some());
    // The user finished the run manually, or declared the old version again.
    let mut since = scenario(healthy("3.2.32").with_progress(|_| ())).last_run(failed());
    since.assert_findings(&[Check::RunFinished]);
    let approved = since.memory.as_left.take().unwrap().after(Some("20260101T000000Z-a".to_owned()));
    since.memory.as_left = Some(approved);
    assert!(since.drift().is_none());
    let mut unreadable = half();
    unreadable.memory.last_run = Err("permission denied".to_owned());
    unreadable.assert_findings(&rest);
}

/// The unit is disabled on purpose, because something else starts it.
#[test]
fn a_check_that_the_spec_ignores_finds_nothing() {
    let mut case = scenario(healthy("3.5.37").unit("m2", |unit| unit.file_state = "disabled".to_owned()));
    case.clone().assert_findings(&[Check::UnitEnabled]);
    case.policy.ignore = ["unit-enabled".to_owned()].into();
    let drift = case.drift();
    assert!(drift.is_none());
    let result = drift.checks.iter().find(|result| result.check == Check::UnitEnabled).unwrap();
    assert_eq!(result.outcome, Outcome::Ignored);
    assert!(!Check::ignorable_names().any(|name| name == "member-running"));
}

#[test]
fn checks_do_not_pass_on_unreachable_hosts() {
    let unreachable = scenario(healthy("3.5.37").unreachable("m1").unreachable("m2").unreachable("m3")).drift();
    assert!(unreachable.no_host_reached() && !unreachable.is_none());
    let passed: Vec<_> = unreachable
        .checks
        .iter()
        .filter(|result| result.outcome == Outcome::Holds)
        .map(|result| result.check)
        .collect();
    assert_eq!(passed, [Check::RunFinished]);
    let one = scenario(healthy("3.5.37").unreachable("m1")).drift();
    assert!(!one.no_host_reached());
    let m1_results =
        one.checks.iter().filter(|result| result.member == Some(name("m1")) && result.check != Check::MemberListed);
    assert!(m1_results.clone().count() > 15);
    assert!(m1_results.skip(1).all(|result| matches!(result.outcome, Outcome::NotMade { .. })));
}

#[test]
fn urgent_findings_come_first() {
    let drift = scenario(healthy("3.1.20").to("3.2.32").down("m3")).drift();
    let severities: Vec<Severity> = drift.findings.iter().map(|finding| finding.severity()).collect();
    assert!(severities.windows(2).all(|pair| pair[0] >= pair[1]), "{severities:?}");
    assert_eq!(drift.count(Severity::Critical), 1);
}

#[test]
fn status_describes_each_member_and_the_cluster() {
    let up = status_of(&healthy("3.5.37").etcd("m1", |etcd| {
        etcd.raft_index = Some(RaftIndex(24_300));
        etcd.raft_applied_index = Some(RaftIndex(24_298));
    }));
    assert!(up.is_healthy() && !up.no_host_reached());
    assert_eq!(up.leader, Some(name("m2")));
    let quorum = |status: &Status| status.quorum.unwrap();
    assert_eq!((quorum(&up).voters, quorum(&up).needed, quorum(&up).may_fail), (3, 2, Some(1)));
    let m1 = &up.members[0];
    assert_eq!((m1.role, m1.not_applied, m1.behind_leader), (Role::Follower, Some(2), Some(10)));
    assert_eq!(m1.quota, Some(Bytes(2 << 30)));
    assert_eq!(m1.runs_by.as_deref(), Some("etcd.service, active (running), enabled"));
    // A mere difference from the spec is not a health problem.
    assert!(status_of(&healthy("3.1.20").to("3.2.32")).is_healthy());
    let down = status_of(&healthy("3.5.37").down("m3"));
    assert_eq!((down.members[2].role, quorum(&down).may_fail, down.is_healthy()), (Role::Down, Some(0), false));
    let lost = status_of(&healthy("3.5.37").down("m3").down("m2"));
    assert_eq!((quorum(&lost).may_fail, lost.leader), (None, None));
    let unreachable = status_of(&healthy("3.5.37").unreachable("m1").unreachable("m2").unreachable("m3"));
    assert!(unreachable.no_host_reached());
    assert_eq!(
        (quorum(&unreachable).voters, quorum(&unreachable).serving, quorum(&unreachable).may_fail),
        (3, 0, None)
    );
    // Versions without a database have no quota and no v3 raft index.
    assert_eq!(status_of(&healthy("2.3.8")).members[0].quota, None);
}
