//! Checks the known config file keys and types against real etcd binaries.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::json;

use crate::etcd::testing;
use crate::knowledge::{ConfigRuleKind, Flag, FlagKind};
use crate::settings::config_file::add_option;
use crate::testing::{KNOWLEDGE, version};

/// Makes etcd exit after it has read its config file and before it listens.
const NO_DATA: &str = "data-dir: /dev/null/none\n";

/// Returns etcd's output for a config file.
fn output_for(etcd: &Path, text: &str) -> String {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, text).unwrap();
    let mut command = Command::new(etcd);
    let output = command.arg("--config-file").arg(file.path()).env_clear().stdin(Stdio::null()).output().unwrap();
    String::from_utf8_lossy(&[output.stderr, output.stdout].concat()).into_owned()
}

/// Returns etcd's output if a value in the file has the wrong type.
fn type_error(etcd: &Path, text: &str) -> Option<String> {
    Some(output_for(etcd, text)).filter(|output| output.contains("cannot unmarshal"))
}

/// Whether etcd reads the key. No option takes a map, so if etcd accepts one, it ignores that key.
fn reads(etcd: &Path, key: &str) -> bool {
    let (top, below) = key.split_once('.').unwrap_or((key, ""));
    let value = below.rsplit_terminator('.').fold(json!({"a": 1}), |inner, name| json!({name: inner}));
    type_error(etcd, &format!("{NO_DATA}{top}: {value}\n")).is_some()
}

fn sample(flag: &Flag) -> &'static str {
    match flag.kind {
        FlagKind::Bool => "true",
        FlagKind::Duration => "1m30s",
        _ => "1",
    }
}

#[test]
#[ignore = "needs etcd"]
fn each_version_reads_its_known_keys_as_written() {
    for text in ["3.0.17", "3.1.20", "3.2.32", "3.3.27", "3.4.23", "3.5.33", "3.6.14", "3.7.1"] {
        let release = testing::release(text);
        let etcd = release.join("etcd");
        let version = version(text);
        let mut all = NO_DATA.to_owned();
        for flag in KNOWLEDGE.flags().iter().filter(|flag| flag.versions.contains(&version) && flag.name != "data-dir")
        {
            let is_read = flag.is_read_from_config(&version);
            assert_eq!(reads(&etcd, flag.key()), is_read, "whether {text} reads {}", flag.key());
            // Keys that are nested more than one section deep are not written.
            if is_read && flag.key().matches('.').count() < 2 {
                all = add_option(&all, (&flag.name, sample(flag)), &version, &KNOWLEDGE).expect(&flag.name);
            }
        }
        assert_eq!(type_error(&etcd, &all), None, "{text}: {all}");
    }
}

/// Whether etcd accepts these keys without values. If it does, it reads the whole file and rejects the election
/// timeout.
fn accepts_empty_keys(etcd: &Path, keys: &[&str]) -> bool {
    let empty: String = keys.iter().map(|key| format!("{key}:\n")).collect();
    output_for(etcd, &format!("{empty}{NO_DATA}election-timeout: 999999\n")).contains("too long")
}

#[test]
#[ignore = "needs etcd"]
fn each_version_rejects_exactly_the_known_empty_keys() {
    for text in ["3.4.23", "3.5.33", "3.6.14", "3.7.1"] {
        let release = testing::release(text);
        let etcd = release.join("etcd");
        let version = version(text);
        let from_rules = KNOWLEDGE.config_rules(&version).filter_map(|rule| match &rule.rule {
            ConfigRuleKind::ConfigKeysHaveValues { keys } => Some(keys),
            _ => None,
        });
        let fatal: Vec<&str> = from_rules.flatten().map(String::as_str).collect();
        assert_eq!(fatal.iter().find(|key| accepts_empty_keys(&etcd, &[key])), None, "{text}");
        let tops = KNOWLEDGE.flags().iter().filter_map(|flag| flag.key().split('.').next());
        let others: BTreeSet<&str> =
            tops.filter(|key| !fatal.contains(key) && !["data-dir", "election-timeout"].contains(key)).collect();
        // etcd rejects old and new names together, even when both are empty.
        let (old, new): (Vec<&str>, Vec<&str>) =
            others.into_iter().partition(|key| key.starts_with("experimental-") || *key == "log-output");
        assert!([old, new].iter().all(|keys| accepts_empty_keys(&etcd, keys)), "{text}");
    }
}
