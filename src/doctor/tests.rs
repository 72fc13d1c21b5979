//! The findings for each measurement.

use std::time::Duration;

use super::{ClockOffset, DoctorInput, DoctorReport, Keys, examine};
use crate::drift::NewestBackup;
use crate::drift::tests::status_at;
use crate::facts::inventory::{HashKv, KeyUsage, Usage};
use crate::health::catalogue::{DoctorCheck, DoctorSeverity};
use crate::health::causes::tests::NOW;
use crate::plan::tests::builders::*;
use crate::spec::model::DriftPolicy;
use crate::units::timestamp::time;
use crate::units::{Bytes, Histogram, Revision};
use crate::view::Style;
use crate::view::health::doctor::doctor_text;
use crate::view::health::doctor_page::doctor_html;

const MEMBERS: [&str; 3] = ["m1", "m2", "m3"];

fn quiet(version: &str) -> Situation {
    let hash = HashKv { revision: Revision(9), hash: 1, compact_revision: Revision(0) };
    MEMBERS.into_iter().fold(healthy(version).every_etcd(|etcd| etcd.hash_kv = Some(hash)), |situation, name| {
        let situation = situation.option(name, "auto-compaction-retention", "1");
        situation.metrics(name, |it| {
            (it.wal_fsync, it.backend_commit) = (Histogram::of(&[(1, 900)]), Histogram::of(&[(2, 90)]))
        })
    })
}

/// Everything that `doctor` gathers.
struct Case {
    before: Situation,
    after: Situation,
    keys: KeyUsage,
    clocks_ms: [i64; 3],
    backup_at: &'static str,
}

fn case(change: impl FnOnce(Situation) -> Situation) -> Case {
    let before = quiet("3.5.37");
    let keys = KeyUsage::default();
    Case { after: change(before.clone()), before, keys, clocks_ms: [0; 3], backup_at: "2026-01-02T00:00:00Z" }
}

impl Case {
    fn report(&self) -> DoctorReport {
        let clock =
            |(name, ahead_ms): (&str, i64)| (name.parse().unwrap(), ClockOffset { ahead_ms, uncertainty_ms: 20 });
        let input = DoctorInput {
            cluster: &self.after.cluster,
            policy: &DriftPolicy::default(),
            knowledge: &KNOWLEDGE,
            before: &self.before.inventory,
            after: &self.after.inventory,
            window: Duration::from_secs(10),
            clocks: &MEMBERS.into_iter().zip(self.clocks_ms).map(clock).collect(),
            newest_backup: Ok(Some(NewestBackup {
                id: "b".to_owned(),
                taken_at: time(self.backup_at),
                interval: None,
            })),
            now: NOW,
        };
        let status = status_at(input.cluster, input.after, &KNOWLEDGE, NOW);
        examine(&input, status, Ok(Keys { source: "member m1".to_owned(), usage: self.keys.clone() }))
    }

    #[track_caller]
    fn finds(&self, expected: &[(DoctorCheck, DoctorSeverity, &str)]) -> DoctorReport {
        let report = self.report();
        let found: Vec<_> =
            report.findings.iter().map(|it| (it.check, it.severity, crate::units::listed(&it.members))).collect();
        let expected: Vec<_> =
            expected.iter().map(|(check, severity, names)| (*check, *severity, (*names).to_owned())).collect();
        assert_eq!(found, expected, "{}", doctor_text(&report, true, Style::plain(100)));
        report
    }
}

#[test]
fn a_healthy_cluster_gets_five_lines() {
    let report = case(|it| it).finds(&[]);
    let text = doctor_text(&report, false, Style::plain(100));
    assert!(report.is_healthy() && text.lines().count() == 5, "{text}");
}

#[test]
fn a_disk_is_judged_by_the_sample_and_not_by_its_past() {
    let synced = |ms, count| case(|it| it.metrics("m3", |it| it.wal_fsync = Histogram::of(&[(1, 920), (ms, count)])));
    assert!(!synced(40, 5).finds(&[(DoctorCheck::WalFsync, DoctorSeverity::Warning, "m3")]).is_healthy());
    synced(900, 5).finds(&[(DoctorCheck::WalFsync, DoctorSeverity::Critical, "m3")]);
    synced(40, 2).finds(&[]);
    let mut healed = synced(40, 50);
    healed.before = healed.before.metrics("m3", |it| it.wal_fsync = Histogram::of(&[(1, 900), (40, 50)]));
    healed.finds(&[]);
}

#[test]
fn a_slow_link_is_named_once_and_needs_longer_timeouts() {
    let slow = |it: Situation, from: &str, to: &str| {
        let to = it.id(to);
        it.metrics(from, |metrics| _ = metrics.round_trips.insert(to, Histogram::of(&[(200, 4)])))
    };
    let expected = [
        (DoctorCheck::RoundTrip, DoctorSeverity::Warning, "m1 and m3"),
        (DoctorCheck::Timeouts, DoctorSeverity::Warning, "none"),
    ];
    let report = case(|it| slow(slow(it, "m1", "m3"), "m3", "m1")).finds(&expected);
    assert!(
        report.findings[1].cures[0].fix().to_string().contains("election-timeout = \"2000\""),
        "{:?}",
        report.findings[1]
    );
}

#[test]
fn elections_applies_and_clocks() {
    let elected = case(|it| it.metrics("m1", |it| it.leader_changes = 2).metrics("m2", |it| it.late_heartbeats = 9));
    elected.finds(&[(DoctorCheck::Elections, DoctorSeverity::Warning, "m2")]);
    case(|it| it.metrics("m1", |it| it.slow_applies = 9)).finds(&[(
        DoctorCheck::SlowApplies,
        DoctorSeverity::Warning,
        "m1",
    )]);
    Case { clocks_ms: [-4000, 60, 0], ..case(|it| it) }.finds(&[(DoctorCheck::Clocks, DoctorSeverity::Warning, "m1")]);
    // Only the controller's clock is wrong.
    Case { clocks_ms: [9000, 9060, 9000], ..case(|it| it) }.finds(&[]);
}

#[test]
fn growth_and_free_pages() {
    let sized = |it: Situation, size, used| {
        it.every_etcd(|etcd| (etcd.db_size, etcd.db_size_in_use) = (Some(Bytes::mebi(size)), Some(Bytes::mebi(used))))
    };
    let growing = Case { before: sized(quiet("3.5.37"), 1038, 1038), ..case(|it| sized(it, 1048, 1048)) };
    assert_eq!(
        growing.finds(&[(DoctorCheck::Growth, DoctorSeverity::Warning, "none")]).members[0].seconds_to_quota,
        Some(1000)
    );
    let compacted = Case { before: growing.before, ..case(|it| sized(it, 1048, 100)) };
    compacted.finds(&[(DoctorCheck::Fragmentation, DoctorSeverity::Warning, "m1, m2 and m3")]);
}

#[test]
fn a_busy_key_is_named_and_stays_text() {
    let name = "/jobs/<script>\u{1b}[2J".to_owned();
    let key = Usage { name, keys: 1, revisions: 900, live: Bytes(9), history: Bytes::mebi(90) };
    let keys =
        KeyUsage { total: key.clone(), busiest: vec![key.clone()], most_history: Some(key), ..KeyUsage::default() };
    let report = Case { keys, ..case(|it| it) }.finds(&[(DoctorCheck::BusyKey, DoctorSeverity::Warning, "none")]);
    let text = doctor_text(&report, false, Style::plain(100));
    let html = doctor_html(&report).unwrap();
    assert!(text.contains("/jobs/<script>") && !text.contains('\u{1b}'), "{text}");
    assert!(html.contains("&lt;script&gt;") && !html.contains("<script") && !html.contains('\u{1b}'), "{html}");
}

#[test]
fn upkeep_is_advice_unless_the_release_is_known_to_be_bad() {
    let uncompacted =
        || case(|it| it.every_facts(|facts| facts.options.retain(|it| !it.name.starts_with("auto-comp"))));
    let expected = [
        (DoctorCheck::AutoCompaction, DoctorSeverity::Advice, "none"),
        (DoctorCheck::BackupRecent, DoctorSeverity::Advice, "none"),
    ];
    assert!(Case { backup_at: "2025-12-01T00:00:00Z", ..uncompacted() }.finds(&expected).is_healthy());
    Case { keys: KeyUsage { is_kubernetes: true, ..KeyUsage::default() }, ..uncompacted() }.finds(&[]);
    let first = case(|_| quiet("3.5.1")).report().findings.remove(0);
    assert_eq!((first.check, first.severity), (DoctorCheck::KnownDefect, DoctorSeverity::Warning));
}

#[test]
fn a_user_with_the_name_of_a_members_certificate_is_reported() {
    let with_user = |user: &str| {
        case(|situation| {
            let mut situation = situation.option("m2", "client-cert-auth", "true").facts("m2", |facts| {
                let mut certificate = crate::plan::tests::builders::certificate("cert-file", &[]);
                "CN=admin, O=ops".clone_into(&mut certificate.subject);
                facts.certificates.push(certificate);
            });
            let mut auth = crate::facts::auth::AuthFacts::default();
            auth.accounts.users.insert(user.to_owned(), Default::default());
            situation.inventory.auth = Some(crate::facts::inventory::Observed::Known(auth));
            situation
        })
    };
    with_user("admin").finds(&[(DoctorCheck::GatewayUser, DoctorSeverity::Warning, "m2")]);
    with_user("app").finds(&[]);
}
