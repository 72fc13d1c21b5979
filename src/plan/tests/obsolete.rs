//! Specs that declare options that the new version has dropped, as earlier releases of `import` wrote them.

use super::builders::*;
use super::config_file::with_lines;
use crate::drift::tests::scenario as observed;
use crate::facts::inventory::{OptionFact, OptionSource};
use crate::units::Bytes;

const DECLARED: [(&str, &str); 7] = [
    ("enable-v2", "true"),
    ("proxy-failure-wait", "1000"),
    ("discovery-fallback", "proxy"),
    ("logger", "capnslog"),
    ("debug", "true"),
    ("experimental-corrupt-check-time", "5m"),
    ("experimental-initial-corrupt-check", "true"),
];

const AFTER_THE_UPGRADE: &str = "--discovery-fallback=exit --logger=zap --log-level=debug --corrupt-check-time=5m \
                                 --feature-gates=InitialCorruptCheck=true";

fn with_old_spec(situation: Situation) -> Situation {
    DECLARED.iter().fold(situation, |situation, (option, value)| situation.setting(option, value)).with_rewrites()
}

#[test]
fn obsolete_settings_do_not_block_the_upgrade() {
    let args: String = DECLARED.iter().map(|(option, value)| format!(" --{option}={value}")).collect();
    let before = with_old_spec(healthy("3.4.45").v2_data(0, Bytes(1)).started_with(&args));
    let before = before.to("3.7.5").by(&["3.5.37", "3.6.18"]);
    let plan = before.plan().unwrap();
    assert_eq!(plan.warnings.iter().filter(|note| note.rule == "settings-obsolete").count(), DECLARED.len());
    assert_eq!(plan.declared, before.cluster.sealed());
}

#[test]
fn the_upgrade_continues_after_the_v2_api_was_turned_off() {
    let between = healthy("3.5.37").to("3.6.18").started_with("--enable-v2=false");
    assert_eq!(between.with_rewrites().setting("enable-v2", "true").plan().unwrap().members_changed(), 3);
}

#[test]
fn plan_and_drift_are_clean_afterwards() {
    let after = with_old_spec(healthy("3.7.5").started_with(AFTER_THE_UPGRADE));
    assert!(after.plan().unwrap().is_empty());
    assert_eq!(observed(after).drift().findings, []);
}

#[test]
fn an_obsolete_setting_that_a_member_contradicts_is_refused() {
    let changed = with_old_spec(healthy("3.7.5").started_with(AFTER_THE_UPGRADE));
    let refused = changed.option("m2", "corrupt-check-time", "1h").refused("option-removed");
    assert!(refused.contains("experimental-corrupt-check-time"), "{refused}");
    let never_set = healthy("3.5.37").to("3.6.18").with_rewrites().setting("proxy-failure-wait", "1000");
    never_set.refused("option-removed");
}

#[test]
fn an_empty_section_that_3_6_rejects_is_removed() {
    let empty = with_lines("3.5.37", "3.6.18", "peer-transport-security:\n  # cert-file:\n");
    assert!(empty.refused("peer-section-not-empty").contains("-peer-transport-security:"));
    assert!(empty.with_rewrites().planned().contains("-peer-transport-security:"));
}

#[test]
fn a_key_that_3_6_no_longer_reads_from_a_config_file_is_obsolete() {
    let in_config_files = |option: &str, value: &str| {
        let source = OptionSource::ConfigFile { key: option.to_owned(), yaml_type: "string".to_owned() };
        let ignored = OptionFact { source, effective: false, ..argument(option, value) };
        let situation = healthy("3.6.18").every_facts(|facts| {
            facts.config_file = Some("/etc/etcd.yml".to_owned());
            facts.options.push(ignored.clone());
        });
        situation.with_rewrites().setting(option, value)
    };
    for value in ["proxy", "exit"] {
        let after = in_config_files("discovery-fallback", value);
        assert!(after.plan().unwrap().is_empty());
        assert_eq!(observed(after).drift().findings, []);
    }
    // No version has read this one from a config file.
    in_config_files("client-crl-file", "/etc/crl").refused_by(&["settings-as-declared"; 3]);
}
