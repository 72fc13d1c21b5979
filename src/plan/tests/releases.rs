//! Which releases a plan passes through, and what it says about the last one.

use std::collections::BTreeMap;

use super::apply::refusals;
use super::builders::*;
use crate::facts::inventory::StartScript;
use crate::plan::changes::versions::intermediate;
use crate::plan::model::Plan;
use crate::plan::preconditions::needs::Gathered;
use crate::plan::rules::PlanRule;
use crate::spec::model::{ReleaseSource, UrlSource};
use crate::units::Sha256;

/// An upgrade from 3.5 to 3.7, from a mirror that has these patches of 3.6.
fn with_mirror(available: &[&str], pinned: &[&str]) -> Situation {
    let sha256 = pinned.iter().map(|key| ((*key).to_owned(), Sha256::of(b"archive"))).collect();
    let mirror =
        ReleaseSource::Url(UrlSource { url: "https://mirror.example/etcd".to_owned(), sha256, sha256sums: None });
    healthy("3.5.37").to("3.7.5").by(available).declared(|cluster| cluster.releases = vec![mirror])
}

fn planned(situation: Situation) -> Plan {
    situation.apply(&[]).0.unwrap()
}

#[test]
fn an_intermediate_rung_uses_the_newest_patch_that_the_mirror_has() {
    assert_eq!(planned(with_mirror(&["3.6.14", "3.6.18"], &[])).summary.to, version("3.6.18"));
    let plan = planned(with_mirror(&["3.6.12", "3.6.14"], &[]));
    assert_eq!((&plan.summary.to, plan.goal()), (&version("3.6.14"), &version("3.7.5")));
    assert!(plan.declared.via.is_empty(), "a saved plan is compared with the spec as written");
}

#[test]
fn a_pinned_patch_comes_before_a_newer_one_without_a_digest() {
    assert_eq!(planned(with_mirror(&["3.6.14", "3.6.18"], &["3.6.14-amd64"])).summary.to, version("3.6.14"));
}

#[test]
fn a_patch_that_is_defective_or_too_old_for_the_next_rung_is_not_used() {
    let refused = refusals(with_mirror(&["3.6.4", "3.6.10"], &["3.6.4"]).apply(&[]).0);
    assert!(refused.iter().all(|refusal| refusal.is(PlanRule::ReleaseAvailable)), "{refused:?}");
    assert!(refused[0].expected.contains("3.6.18"), "{refused:?}");
}

#[test]
fn a_later_stage_keeps_the_patch_that_was_approved() {
    let gathered = Gathered { approved: vec![version("3.6.14"), version("3.7.5")], ..Gathered::default() };
    let situation = with_mirror(&["3.6.14", "3.6.18"], &[]);
    let (via, _) = situation.gathering(None, BTreeMap::new(), |input, _| Ok(intermediate::choose(input, &gathered)));
    assert_eq!(Vec::from_iter(via.unwrap().into_values()), [version("3.6.14")]);
}

#[test]
fn a_plan_names_only_the_flaws_that_apply_and_that_it_fixes() {
    let notes = planned(healthy("3.6.8").to("3.6.15")).notes;
    assert_eq!(Vec::from_iter(notes.iter().map(|note| note.observed.as_str())), ["3.6.15 fixes snapshot-not-synced"]);
    assert_eq!(planned(healthy("3.6.8")).notes, []);
}

#[test]
fn a_patch_that_is_newer_than_the_facts_is_only_a_note() {
    let plan = planned(healthy("3.6.18").to("3.6.99"));
    assert!(plan.notes.iter().any(|note| note.is(PlanRule::ReleaseKnown)));
    assert!(!plan.warnings.iter().any(|note| note.is(PlanRule::ReleaseKnown)));
}

#[test]
fn a_start_that_may_fail_is_refused_if_a_script_would_then_delete_the_data() {
    let scripted = |situation: Situation, has_peers| {
        situation.every_host(|host| host.launch.start_script = Some(StartScript { has_peers, recovers: false }))
    };
    assert!(refusals(scripted(healthy("3.5.37").to("3.6.18"), true).apply(&[]).0)[0].is(PlanRule::StartScript));
    assert!(!planned(scripted(healthy("3.5.37").to("3.6.18"), false)).is_empty());
    assert!(!planned(scripted(healthy("3.5.33").to("3.5.37"), true)).is_empty());
}

#[test]
fn a_patch_that_can_lock_out_clients_is_announced_where_it_applies() {
    let warned = |situation: Situation| {
        Vec::from_iter(planned(situation).warnings.into_iter().map(|note| note.rule.to_string()))
    };
    let with_auth = |running, enabled| healthy(running).to("3.5.33").every_etcd(|etcd| etcd.auth_enabled = enabled);
    let login = "clients-locked-out".to_owned();
    assert!(warned(with_auth("3.5.16", Some(true))).contains(&login));
    assert!(!warned(with_auth("3.5.16", Some(false))).contains(&login));
    assert!(!warned(with_auth("3.5.30", Some(true))).contains(&login));

    let is_asked = |goal, text: &str| {
        let plan = planned(with_auth("3.5.16", Some(true)).to(goal));
        plan.open_decisions().any(|note| note.observed.contains(text))
    };
    assert!(is_asked("3.5.33", "write permission") && !is_asked("3.5.27", "write permission"));
    assert!(is_asked("3.5.28", "alarms needs the root role") && !is_asked("3.5.29", "alarms needs the root role"));

    let with_tls = || with_auth("3.5.16", Some(false)).option("m3", "listen-client-urls", "https://10.0.0.13:2379");
    let triple_des = "no-3des".to_owned();
    assert!(warned(with_tls()).contains(&triple_des));
    assert!(!warned(with_tls()).contains(&"no-rsa-key-exchange".to_owned()));
    assert!(!warned(with_tls().option("m3", "cipher-suites", "TLS_AES_128_GCM_SHA256")).contains(&triple_des));
}
