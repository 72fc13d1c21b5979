//! Values are checked against the live cluster and against the other options that a member would have.

use std::collections::BTreeMap;

use super::builders::*;
use super::settings::write_args_to_unit;
use crate::facts::inventory::{IllHealth, OptionSource};
use crate::plan::invalid_settings;
use crate::spec::model::SettingsPolicy;
use crate::units::Bytes;

const QUOTA: &str = "quota-backend-bytes";
const AES_128: &str = "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256";
const AES_256: &str = "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384";

/// Returns members whose editable units have these arguments, and whose databases have 41 MB.
fn running_with(args: &str) -> Situation {
    let case = healthy("3.5.37").every_facts(|facts| {
        facts.args.extend(args.split_whitespace().map(str::to_owned));
        write_args_to_unit(facts);
    });
    case.declared(|cluster| cluster.rollout.settings = SettingsPolicy::Rewrite)
}

/// Returns the rules that refuse the plan, each once.
fn rules(case: &Situation) -> Vec<String> {
    let refusals = case.plan().err().unwrap_or_default();
    let mut rules: Vec<String> = refusals.iter().map(|refusal| refusal.rule.to_string()).collect();
    rules.dedup();
    rules
}

fn settings(text: &str) -> BTreeMap<String, String> {
    let pairs = text.split(';').filter_map(|pair| pair.split_once('='));
    pairs.map(|(option, value)| (option.to_owned(), value.to_owned())).collect()
}

fn broken_rules(release: &str, text: &str) -> Vec<String> {
    let invalid = invalid_settings(&settings(text), &version(release), &KNOWLEDGE);
    invalid.into_iter().map(|invalid| invalid.rule.to_string()).collect()
}

#[test]
fn a_quota_below_the_database_is_refused_once() {
    let text = unwrapped(&running_with("").setting(QUOTA, "512000").refused_by(&["quota-room"]));
    assert!(text.contains("of 500 KB, but the database is 41 MB") && !text.contains("defrag"), "{text}");
    assert_eq!(rules(&running_with("--quota-backend-bytes=-1").setting(QUOTA, "43000000")), ["quota-room"]);
}

#[test]
fn the_default_quota_counts_like_any_other() {
    let large =
        running_with("--quota-backend-bytes=8589934592").every_etcd(|etcd| etcd.db_size = Some(Bytes::mebi(3000)));
    assert_eq!(rules(&large.setting(QUOTA, "0")), ["quota-room"]);
}

#[test]
fn a_lower_quota_with_room_and_no_quota_at_all_are_planned() {
    for quota in ["67108864", "-1"] {
        assert!(running_with("").setting(QUOTA, quota).plan().unwrap().steps().count() > 3, "{quota}");
    }
}

#[test]
fn one_members_low_quota_can_be_raised_under_its_alarm() {
    let case = running_with("").facts("m1", |facts| {
        facts.args.push("--quota-backend-bytes=512000".to_owned());
        write_args_to_unit(facts);
    });
    let case =
        case.alarm("NOSPACE", 1).every_etcd(|etcd| etcd.unhealthy = Some(IllHealth::Reported("ALARM".to_owned())));
    assert!(case.setting(QUOTA, "2147483648").planned().contains("disarm NOSPACE"));
}

#[test]
fn a_member_does_not_join_with_a_quota_below_the_database() {
    let growing = with_members("3.5.37", 4).not_created("m4");
    assert_eq!(growing.setting(QUOTA, "512000").rules_against(&[]), ["quota-room"]);
    let emptied = healthy("3.5.37").down("m1").option("m1", QUOTA, "512000");
    assert_eq!(emptied.rules_against(&["m1"]), ["quota-room"]);
}

#[test]
fn a_declared_value_is_combined_with_the_undeclared_ones() {
    let ciphers = format!("--cipher-suites={AES_128}");
    let conflicts = [
        (
            "--heartbeat-interval=500 --election-timeout=5000",
            "election-timeout",
            "2000",
            "election-timeout-fits-heartbeat",
        ),
        ("", "heartbeat-interval", "500", "election-timeout-fits-heartbeat"),
        (&ciphers, "tls-min-version", "TLS1.3", "no-cipher-suites-with-tls-1.3"),
        ("--tls-min-version=TLS1.3", "cipher-suites", AES_128, "no-cipher-suites-with-tls-1.3"),
        ("--tls-max-version=TLS1.2", "tls-min-version", "TLS1.3", "tls-versions-in-order"),
        ("--auto-tls", "cipher-suites", AES_256, "cipher-suites-fit-http2"),
    ];
    for (args, option, value, rule) in conflicts {
        assert_eq!(rules(&running_with(args).setting(option, value)), [rule], "{args}");
    }
    running_with("--election-timeout=5000").setting("heartbeat-interval", "500").plan().unwrap();
    // Peers do not speak HTTP/2.
    running_with("--peer-auto-tls").setting("cipher-suites", AES_256).plan().unwrap();
}

#[test]
fn a_retention_that_would_never_compact_is_a_warning() {
    let warns =
        |case: Situation, rule: &str| case.plan().unwrap().warnings.iter().any(|note| note.rule.as_str() == rule);
    let by_revision = |case: Situation| case.setting("auto-compaction-mode", "revision");
    assert!(warns(by_revision(running_with("--auto-compaction-retention=1h")), "revisions-are-a-number"));
    let counted = running_with("--auto-compaction-retention=1000").setting("auto-compaction-retention", "1000");
    assert!(!warns(by_revision(counted), "revisions-are-a-number"));
    let created = by_revision(empty_hosts("3.6.18")).setting("auto-compaction-retention", "1h");
    assert!(warns(created, "revisions-are-a-number"));

    let in_file =
        OptionSource::ConfigFile { key: "auto-compaction-retention".to_owned(), yaml_type: "string".to_owned() };
    let upgraded = healthy("3.2.32").to("3.3.27").option_from("m1", "auto-compaction-retention", "1", in_file);
    let upgraded = upgraded.facts("m1", |facts| facts.config_file = Some("/etc/etcd.yml".to_owned()));
    assert!(warns(upgraded, "retention-needs-mode-in-config-file"));
}

#[test]
fn a_new_cluster_is_checked_with_etcds_defaults() {
    assert_eq!(rules(&empty_hosts("3.6.18").setting(QUOTA, "8")), ["quota-above-empty-database"]);
    assert_eq!(rules(&empty_hosts("3.6.18").setting("heartbeat-interval", "500")), ["election-timeout-fits-heartbeat"]);
}

#[test]
fn declared_values_that_etcd_rejects() {
    let cases = [
        ("3.6.18", "cipher-suites=ECDHE-RSA-AES128-GCM-SHA256", "cipher-suites-known"),
        ("3.6.18", &format!("cipher-suites={AES_128}, {AES_256}"), "cipher-suites-known"),
        ("3.3.27", "cipher-suites=TLS_AES_128_GCM_SHA256", "cipher-suites-known-3.2"),
        ("3.6.18", &format!("cert-file=/c;cipher-suites={AES_256}"), "cipher-suites-fit-http2"),
        ("3.6.18", "election-timeout=50001", "election-timeout-fits-heartbeat"),
        ("3.6.18", "peer-cert-file=/c;peer-cert-allowed-cn=a;peer-cert-allowed-hostname=b", "peer-names-one-way"),
        ("3.6.18", "peer-cert-file=/c;peer-client-cert-file=/d", "peer-client-cert-has-key"),
        ("3.5.37", "experimental-enable-lease-checkpoint-persist=true", "lease-persist-needs-checkpoint"),
        ("3.7.5", "feature-gates=LeaseCheckpointPersist=true", "lease-persist-needs-checkpoint"),
        ("3.7.5", "enable-distributed-tracing=1;distributed-tracing-sampling-rate=1000001", "tracing-rate-per-million"),
        ("3.6.18", "log-outputs=default,/var/log/etcd", "default-log-output-alone"),
        ("3.6.18", "enable-log-rotation=true", "log-rotation-needs-one-file"),
        ("3.6.18", "enable-log-rotation=true;log-outputs=/a,/b", "log-rotation-needs-one-file"),
        ("3.6.18", "auth-token=JWT,pub-key=/k", "auth-token-known"),
    ];
    for (release, text, rule) in cases {
        assert_eq!(broken_rules(release, text), [rule], "{text}");
    }
}

#[test]
fn ordinary_and_empty_values_are_accepted() {
    let cases = [
        &format!("cert-file=/c;cipher-suites={AES_256},{AES_128},TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305"),
        "cert-file=/c;tls-min-version=TLS1.3;tls-max-version=TLS1.3;cipher-suites=",
        "auto-compaction-mode=;auto-compaction-retention=;log-format=;enable-v2=",
        "heartbeat-interval=10000;election-timeout=50000",
        "feature-gates=LeaseCheckpoint=true;experimental-enable-lease-checkpoint-persist=true",
        "enable-log-rotation=true;log-outputs=stderr,/var/log/etcd",
        "enable-log-rotation=false;distributed-tracing-sampling-rate=1000001",
        "auth-token=jwt,pub-key=/a,priv-key=/b,sign-method=RS256;quota-backend-bytes=0",
    ];
    for text in cases {
        assert_eq!(broken_rules("3.6.18", text), [""; 0], "{text}");
    }
}

/// `validate` leaves those to the plan if the members are adopted.
#[test]
fn a_conflict_with_an_undeclared_default_is_marked() {
    let assumes_default = |text| invalid_settings(&settings(text), &version("3.6.18"), &KNOWLEDGE)[0].assumes_default;
    assert!(assumes_default("heartbeat-interval=500"));
    assert!(!assumes_default("heartbeat-interval=500;election-timeout=1000"));
    assert!(!assumes_default("election-timeout=60000"));
}
