//! A check whose source is cut off is unknown, and never disappears.

use super::*;
use crate::view::{Style, drift_text};

fn names(drift: &Drift) -> Vec<(Check, Option<String>)> {
    drift.checks.iter().map(|result| (result.check, result.member.as_ref().map(ToString::to_string))).collect()
}

#[test]
fn no_check_disappears_with_its_source() {
    let mut whole = scenario(healthy("3.5.37")).policy(|policy| policy.compare_harmlessly = Toggle::Off);
    whole.memory.log_until = Some(Ok(now()));
    whole.memory.log_damage = Some(Vec::new());
    assert!(whole.drift().is_clear(), "{}", drift_text(&whole.drift(), Style::plain(100)));
    let on_hosts = |cut: &dyn Fn(Situation) -> Situation| DriftScenario {
        situation: cut(whole.situation.clone()),
        ..whole.clone()
    };
    let in_memory = |memory: Memory| DriftScenario { memory, ..whole.clone() };
    let denied = FailureKind::Denied { error: "denied".to_owned() };
    for (cut, unknown) in [
        (on_hosts(&|all| all.unreachable("m1")), Check::DiskData),
        (on_hosts(&|all| all.denying_login("m1")), Check::UnitLoaded),
        (on_hosts(&|all| all.host("m1", |host| host.unprivileged = true)), Check::StartPermitted),
        (on_hosts(&|all| all.hidden("m1", FailureKind::Tunnel)), Check::MemberAnswers),
        (on_hosts(&|all| all.silent("m1")), Check::QuotaRoom),
        (on_hosts(&|all| all.etcd("m1", |etcd| etcd.metrics = None)), Check::LeaderStable),
        (on_hosts(&|all| all.hidden("m1", denied.clone())), Check::MembersHealthy),
        (
            in_memory(Memory { last_run: Err("away".to_owned()), as_left: None, ..whole.memory.clone() }),
            Check::RunFinished,
        ),
        (
            in_memory(Memory { log_until: Some(Err("away".to_owned())), log_damage: None, ..whole.memory.clone() }),
            Check::LogIntact,
        ),
    ] {
        let drift = cut.drift();
        let text = drift_text(&drift, Style::plain(1000));
        assert_eq!(names(&drift), names(&whole.drift()), "{text}");
        assert!(drift.unknown().any(|result| result.check == unknown), "{unknown:?}: {text}");
        // The checks of a member that a cause names are only counted.
        let shown = text.split_once("  unknown  ").unwrap().1;
        assert!(shown.contains(unknown.name()) || shown.contains(" checks, while m1 cannot be checked"), "{text}");
        assert!(!drift.is_clear() && !text.contains("no drift"), "{text}");
    }
}

#[test]
fn a_damaged_baseline_is_reported_even_after_an_observation_has_filled_it() {
    let mut case = scenario(healthy("3.5.37"));
    let text = serde_json::to_vec(&case.memory.as_left).unwrap();
    assert_eq!(Some(Baseline::parse(&text)), case.memory.as_left);
    for damaged in [&text[..0], &text[..text.len() / 2], b"{}"] {
        let filled = Baseline::parse(damaged).with_new_members(&case.situation.inventory, &KNOWLEDGE);
        case.memory.as_left = Some(Baseline::parse(&serde_json::to_vec(&filled).unwrap()));
        case.assert_findings(&[Check::BaselineIntact]);
        assert!(case.drift().unknown().any(|result| result.check == Check::OptionsUnchanged));
    }
}

#[test]
fn only_the_gap_is_ignored_and_not_the_finding() {
    let ignoring = |situation| {
        scenario(situation).policy(|policy| {
            policy.compare_harmlessly = Toggle::Off;
            policy.ignore_unknown = ["leader-stable".to_owned(), "no-alarm".to_owned()].into();
        })
    };
    assert!(ignoring(healthy("3.5.37").etcd("m1", |etcd| etcd.metrics = None)).drift().is_clear());
    assert_eq!(ignoring(healthy("3.5.37").alarm("NOSPACE", 1)).drift().findings[0].rule, Check::NoAlarm);
}

#[test]
fn what_members_share_is_printed_once() {
    let text = drift_text(&scenario(healthy("3.5.37").to("3.6.18")).drift(), Style::plain(100));
    assert!(text.contains("m1, m2, m3: version-as-declared"), "{text}");
    assert_eq!(text.matches("declared  3.6.18").count(), 1, "{text}");
}

#[test]
fn a_baseline_with_plain_values_is_read_without_them_and_has_to_be_rewritten() {
    let mut stored = serde_json::to_value(scenario(healthy("3.5.37")).memory.as_left).unwrap();
    let line = "Environment=ETCDCTL_USER=root:hunter2";
    stored["members"]["m1"]["outline"] = serde_json::json!({ "/etc/systemd/system/etcd.service": [line] });
    stored["written"] = serde_json::json!({ "m1": { "added_lines": [line] } });
    stored["unaccepted"] = serde_json::json!({ "m1": { "removed_lines": [line] } });
    stored["healthy"] = serde_json::json!({ "m1": { "option": { "admin": "root:hunter2" } } });
    let baseline = Baseline::parse(stored.to_string().as_bytes());
    let rewritten = serde_json::to_string(&baseline).unwrap();
    assert!(baseline.needs_rewrite && !baseline.was_damaged);
    assert!(!rewritten.contains("hunter2") && rewritten.contains("ETCDCTL_USER=(sha256:"), "{rewritten}");
    assert!(!Baseline::parse(rewritten.as_bytes()).needs_rewrite);
}
