//! Which flaws of a release are reported, and how.

use super::scenario;
use crate::drift::Check;
use crate::facts::survey::Survey;
use crate::health::exposure::{ApplicableFlaw, Exposure, outdated_facts};
use crate::knowledge::FlawKind;
use crate::plan::tests::builders::*;
use crate::spec::model::ExposurePolicy;
use crate::units::Timestamp;

fn exposure(situation: Situation) -> Exposure {
    scenario(situation).drift().exposure.unwrap()
}

fn advisories(situation: Situation) -> Vec<String> {
    let flaws = exposure(situation).flaws;
    flaws.iter().filter(|flaw| flaw.kind == FlawKind::Security).map(ApplicableFlaw::label).collect()
}

#[test]
fn an_advisory_applies_only_under_its_condition() {
    let with_auth = |enabled| healthy("3.6.12").every_etcd(|etcd| etcd.auth_enabled = enabled);
    assert!(advisories(with_auth(Some(false))).is_empty());
    assert_eq!(advisories(with_auth(Some(true))), ["GHSA-xg4h-6gfc-h4m8", "empty-range-end-permissions"]);
    assert_eq!(
        advisories(with_auth(None)),
        ["GHSA-xg4h-6gfc-h4m8 (may apply)", "empty-range-end-permissions (may apply)"]
    );

    let with_tls = with_auth(Some(false)).option("m3", "listen-client-urls", "https://10.0.0.13:2379");
    let with_list = with_tls.option("m3", "client-crl-file", "/etc/etcd/crl");
    assert_eq!(advisories(with_list.clone()), ["GHSA-6vch-q96h-7gc3"]);
    let with_both = with_list.option("m3", "listen-client-http-urls", "https://10.0.0.13:2381");
    assert_eq!(advisories(with_both), ["GHSA-3wh4-j44w-pg92", "GHSA-6vch-q96h-7gc3"]);
}

#[test]
fn the_release_to_declare_is_never_older_than_that_of_a_member() {
    assert!(exposure(healthy("3.6.18")).is_none());
    assert_eq!(exposure(healthy("3.6.14")).patch, Some(version("3.6.18")));
    assert_eq!(exposure(healthy("3.5.33").runs("m1", "3.6.99")).patch, Some(version("3.6.99")));
    assert_eq!(exposure(healthy("3.5.33").to("3.7.1")).patch, Some(version("3.7.5")));
    let last = exposure(healthy("3.4.45"));
    assert_eq!((last.end_of_life, last.patch), (Some(version("3.4.45").minor()), None));
    assert_eq!(last.supported, Some(version("3.5.37")));
}

#[test]
fn exposure_is_one_finding_only_if_the_spec_asks_for_it() {
    let advised = scenario(healthy("3.6.14"));
    advised.assert_findings(&[]);
    assert!(advised.drift().advised_exposure().is_some());
    let warned = advised.policy(|policy| policy.releases = ExposurePolicy::Warn);
    let finding = &warned.assert_findings(&[Check::ReleaseExposure])[0];
    assert!(finding.observed.contains("defrag-not-synced") && finding.joined_fix().contains("3.6.18"), "{finding:?}");
    assert!(warned.drift().advised_exposure().is_none());
}

#[test]
fn a_flaw_that_no_patch_fixes_is_named_but_is_no_drift() {
    let warned = scenario(healthy("3.6.18")).policy(|policy| policy.releases = ExposurePolicy::Warn);
    warned.assert_findings(&[]);
    let unfixed = warned.drift().exposure.unwrap().unfixed;
    let named: Vec<_> = unfixed.iter().map(|one| (one.flaw.name.as_str(), one.fixed_in)).collect();
    assert_eq!(named, [("txn-reads-compacted", Some(version("3.7.0").minor()))]);
    assert!(exposure(healthy("3.7.5")).unfixed.is_empty());
}

#[test]
fn a_release_that_the_facts_lack_is_advice() {
    let unknown = scenario(healthy("3.6.99")).policy(|policy| policy.releases = ExposurePolicy::Warn);
    unknown.assert_findings(&[]);
    assert!(unknown.drift().advice[0].observed.contains("3.6.99"));
    assert!(scenario(healthy("3.6.18")).drift().advice.is_empty());
}

#[test]
fn facts_are_outdated_after_six_months() {
    let situation = healthy("3.6.18");
    let survey = Survey::from_inventory(&situation.inventory);
    let released = Timestamp::from_utc(KNOWLEDGE.newest_release_date().unwrap().into());
    let after = |days: u64| outdated_facts(&survey, &KNOWLEDGE, released + std::time::Duration::from_hours(days * 24));
    assert!(after(180).is_none());
    assert!(after(190).is_some());
}
