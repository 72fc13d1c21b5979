//! Checks the rules about option values against the real binary, both as flags and in a config file.

use std::time::Duration;

use super::super::{ConfigRule, ConfigRuleKind, Effect, LooksAt};
use super::{knowledge, version};
use crate::etcd::testing::{RealMember, client, free_port, release};
use crate::etcd::{Client, Health};

const STARTUP_TIMEOUT: Duration = Duration::from_secs(30);

/// Returns an option and a value that violate the rule, if a single value can.
fn violating_setting(rule: &ConfigRule) -> Option<(&str, &str)> {
    if !rule.when.is_empty() {
        return None;
    }
    match &rule.rule {
        ConfigRuleKind::BeginsWith { option, .. } => Some((option, "not-yet")),
        ConfigRuleKind::ValueRefused { option, values, .. } => Some((option, values.first()?)),
        ConfigRuleKind::ValueOneOf { option, .. } => Some((option, "not-yet")),
        ConfigRuleKind::NumberOrDuration { option, .. } => Some((option, "1d")),
        ConfigRuleKind::AboveZero { options } => {
            options.iter().find(|name| !name.contains("hash")).map(|name| (&**name, "0"))
        }
        ConfigRuleKind::UrlsHaveHosts { options } => Some((options.first()?, "http://:4")),
        _ => None,
    }
}

/// Returns true if the member starts serving, and false if it exits.
async fn serves(member: &mut RealMember, client: &Client) -> bool {
    let started = std::time::Instant::now();
    while started.elapsed() < STARTUP_TIMEOUT {
        if member.wait_for_exit(Duration::from_millis(50)).await.is_some() {
            return false;
        }
        if matches!(client.health().await, Ok(Health::Healthy)) {
            return true;
        }
    }
    panic!("the member neither serves nor exits");
}

async fn config_rules_match_the_binary(text: &str) {
    let etcd = release(text);
    let knowledge = knowledge();
    let running = version(text);
    let mut tested = 0;
    for rule in knowledge.config_rules(&running).filter(|rule| rule.effect == Effect::Exits) {
        let Some((option, value)) = violating_setting(rule) else { continue };
        tested += 1;
        let name = &rule.fact.name;
        let mut by_argument = RealMember::launch(&etcd, "http", &[&format!("--{option}={value}")]);
        let probe = by_argument.client();
        assert!(!serves(&mut by_argument, &probe).await, "{text} serves with --{option}={value}: {name}");

        let port = free_port();
        let peer = free_port();
        let dir = tempfile::tempdir().unwrap();
        let lines = [
            ("name", "m".to_owned()),
            ("data-dir", dir.path().join("data").display().to_string()),
            ("listen-client-urls", format!("http://127.0.0.1:{port}")),
            ("advertise-client-urls", format!("http://127.0.0.1:{port}")),
            ("listen-peer-urls", format!("http://127.0.0.1:{peer}")),
            ("initial-advertise-peer-urls", format!("http://127.0.0.1:{peer}")),
            ("initial-cluster", format!("m=http://127.0.0.1:{peer}")),
        ];
        let others = lines.iter().filter(|(key, _)| *key != option).map(|(key, value)| format!("{key}: {value}\n"));
        let quoted = if value == "0" { value.to_owned() } else { format!("\"{value}\"") };
        let file = dir.path().join("etcd.yml");
        std::fs::write(&file, others.collect::<String>() + &format!("{option}: {quoted}\n")).unwrap();
        let mut by_file = RealMember::launch(&etcd, "http", &["--config-file", file.to_str().unwrap()]);
        let probe = client(port, None, Duration::from_secs(2));
        let is_enforced = rule.looks_at == LooksAt::Everything;
        assert_eq!(
            serves(&mut by_file, &probe).await,
            !is_enforced,
            "{text} with {option}: {quoted} in its config file: {name}"
        );
    }
    assert!(tested > 1, "only {tested} rules of {text} were tested");
}

macro_rules! config_rules_match_the_binary {
    ($($name:ident $version:literal)*) => {$(
        #[tokio::test]
        #[ignore = "needs etcd"]
        async fn $name() {
            config_rules_match_the_binary($version).await;
        }
    )*};
}

config_rules_match_the_binary! {
    of_3_4 "3.4.23"
    of_3_5 "3.5.33"
    of_3_6 "3.6.14"
    of_3_7 "3.7.1"
}
