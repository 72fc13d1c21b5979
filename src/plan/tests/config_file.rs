//! Config files that work with one version but are read differently by the next.

use super::builders::*;
use crate::facts::settings::{SettingsFile, SettingsKind};
use crate::formats::config_file;
use crate::plan::model::Action;
use crate::spec::model::SettingsPolicy;
use crate::testing::{KNOWLEDGE, version};

const PATH: &str = "/etc/etcd.yml";

/// m1 has a config file with its options, and these lines.
pub(super) fn with_lines(from: &str, to: &str, lines: &str) -> Situation {
    healthy(from).to(to).facts("m1", |facts| {
        let own: String = facts.options.iter().map(|set| format!("{}: \"{}\"\n", set.name, set.value)).collect();
        let text = own + lines;
        facts.options = config_file::options(&config_file::parse(&text).unwrap(), Some(&version(from)), &KNOWLEDGE);
        facts.args = vec![format!("--config-file={PATH}")];
        facts.config_file = Some(PATH.to_owned());
        facts.files = vec![SettingsFile { path: PATH.to_owned(), kind: SettingsKind::ConfigFile, text }];
    })
}

#[test]
fn gateway_is_not_silently_disabled() {
    let refused = with_lines("3.3.27", "3.4.23", "").refused("gateway-off-in-config-file");
    assert!(refused.contains("+enable-grpc-gateway: true"), "{refused}");
    with_lines("3.3.27", "3.4.23", "enable-grpc-gateway: false\n").plan().unwrap();
    // The gateway is already off in 3.4.
    with_lines("3.4.23", "3.4.45", "").plan().unwrap();
}

#[test]
fn the_gateway_is_kept_on_where_settings_may_be_rewritten() {
    let rewriting =
        with_lines("3.3.27", "3.4.23", "").declared(|cluster| cluster.rollout.settings = SettingsPolicy::Rewrite);
    let plan = rewriting.plan().unwrap();
    let changes = plan.steps().filter_map(|step| match &step.action {
        Action::Member(action) => Some(action.settings.as_ref()?.diff()),
        _ => None,
    });
    let lines: Vec<String> = changes.flatten().collect();
    assert_eq!(lines.iter().filter(|line| *line == "+enable-grpc-gateway: true").count(), 1, "{lines:?}");
}

#[test]
fn clients_are_not_locked_out_by_a_key_that_was_ignored() {
    let lines = "client-transport-security:\n  allowed-cn: [m1]\n";
    with_lines("3.4.45", "3.5.37", lines).refused("option-that-guards");
    with_lines("3.5.37", "3.6.18", lines).plan().unwrap();
}

#[test]
fn config_that_makes_the_new_version_exit_is_refused() {
    for (lines, rule) in [
        ("peer-transport-security:\n  # cert-file: /a\n", "peer-section-not-empty"),
        ("experimental-initial-corrupt-check:\n", "experimental-keys-not-empty"),
        ("experimental-compaction-batch-limit: 100\ncompaction-batch-limit:\n", "old-and-new-name-together"),
        ("corrupt-check-time: 10m\n", "config-value-type"),
        ("feature-gates:\n  InitialCorruptCheck: true\n", "config-value-type"),
    ] {
        with_lines("3.5.37", "3.6.18", lines).refused(rule);
    }
    let valid =
        "corrupt-check-time: 600000000000\nfeature-gates: InitialCorruptCheck=true\nclient-transport-security:\n";
    with_lines("3.5.37", "3.6.18", valid).plan().unwrap();
}
