//! Members that run well, but would not come through their next start.

use super::apply::refusals;
use super::builders::*;
use crate::drift::tests::scenario;
use crate::drift::{Check, Severity};
use crate::facts::inventory::{NextStart, PeerIdentity, Untried};
use crate::plan::commands::decision::Decision as _;
use crate::plan::commands::prepare_stop;
use crate::plan::model::{ClusterOp, Operation};
use crate::plan::rules::PlanRule;

fn critical_checks(situation: &Situation) -> Vec<Check> {
    let findings = scenario(situation.clone()).drift().findings;
    assert!(findings.iter().all(|finding| finding.rule.severity() == Severity::Critical), "{findings:?}");
    let mut checks: Vec<Check> = findings.iter().map(|finding| finding.rule).collect();
    checks.dedup();
    checks
}

fn refusing_rules(situation: Situation) -> Vec<String> {
    let mut rules: Vec<String> =
        refusals(situation.apply(&[]).0).into_iter().map(|refusal| refusal.rule.to_string()).collect();
    rules.dedup();
    rules
}

/// A tool has written an option of 3.5 back into each unit.
fn with_option_written_back() -> Situation {
    healthy("3.6.18").by(&["3.6.18"]).started_with("--enable-v2=false").every_facts(|facts| {
        facts.next_start = Some(NextStart { args: facts.args.clone(), options: facts.options.clone() });
        facts.args.retain(|argument| !argument.contains("enable-v2"));
        facts.options.retain(|option| option.name != "enable-v2");
    })
}

#[test]
fn an_option_that_the_running_version_rejects_is_critical_and_refused() {
    assert_eq!(critical_checks(&with_option_written_back()), [Check::OptionsAtNextStart]);
    assert_eq!(refusing_rules(with_option_written_back()), ["option-removed"]);
}

#[test]
fn such_an_option_is_removed_if_the_spec_allows_rewrites() {
    let managed = with_option_written_back().with_rewrites().every_facts(|facts| {
        facts.files[0].text.insert_str(0, "# Ansible managed\n");
    });
    let plan = managed.apply(&[]).0.unwrap();
    let arguments: Vec<_> = plan.member_actions().map(|turn| &turn.settings.as_ref().unwrap().args).collect();
    assert_eq!(arguments.len(), 3);
    assert!(arguments.into_iter().flatten().all(|argument| !argument.contains("enable-v2")));
    let warning = plan.warnings.iter().find(|note| note.is(PlanRule::FileManaged)).unwrap();
    assert!(
        warning.observed.starts_with("Ansible manages") && warning.joined_fix().contains("enable-v2"),
        "{warning:?}"
    );
    assert_eq!(managed.with_input(|input| plan.reviewed(input)).unwrap().decisions().count(), 0);
}

#[test]
fn a_certificate_that_the_running_peers_reject_stops_every_pass() {
    let replaced = healthy("3.5.37").host("m1", |host| {
        let identity = PeerIdentity { certificate: "/pki/peer.crt".to_owned(), ..Default::default() };
        host.vitals.peer_identity = Some(identity);
        host.vitals.rejected_by = vec![name("m2"), name("m3")];
    });
    assert_eq!(critical_checks(&replaced), [Check::CaAtNextStart]);
    assert_eq!(refusing_rules(replaced.to("3.6.18")), ["ca-at-next-start"]);
}

#[test]
fn a_proxy_that_cuts_a_member_off_is_refused_until_its_next_start_is_without_it() {
    let with_proxy = |is_kept: bool| {
        healthy("3.5.37").host("m1", |host| {
            host.vitals.cut_off_by_proxy = vec!["http://10.0.0.12:2380".to_owned()];
            let surroundings = &mut host.vitals.surroundings;
            surroundings.proxies.set("HTTP_PROXY", "proxy:3128");
            surroundings.next_proxies.set("HTTP_PROXY", if is_kept { "proxy:3128" } else { "" });
        })
    };
    assert_eq!(critical_checks(&with_proxy(true)), [Check::ProxySparesPeers]);
    assert_eq!(refusing_rules(with_proxy(true).to("3.6.18")), ["proxy-spares-peers"]);
    assert_eq!(with_proxy(false).to("3.6.18").apply(&[]).0.unwrap().member_actions().count(), 3);
}

#[test]
fn stored_learners_are_repaired_only_before_the_first_member_gets_3_6() {
    let repairs = |situation: Situation| {
        let plan = situation.host("m2", |host| host.vitals.may_list_learner = true).apply(&[]).0.unwrap();
        let mut before_any_stop = plan.operations().take_while(|it| !matches!(it, Operation::Turn(..)));
        before_any_stop.any(|it| it == Operation::Cluster(&ClusterOp::RewriteMemberList))
    };
    assert!(repairs(healthy("3.5.37").to("3.6.18")));
    assert!(!repairs(healthy("3.5.37").to("3.6.18").runs("m3", "3.6.18")));
    assert!(!repairs(healthy("3.5.33").to("3.5.37")));
    assert!(!repairs(healthy("3.6.18").to("3.7.5")));
}

#[test]
fn an_argument_that_no_release_has_stops_a_restart_and_another_tool() {
    let mistyped = healthy("3.6.18").by(&["3.6.18"]).started_with("--max-txn-opps=256").every_facts(|facts| {
        facts.next_start = Some(NextStart { args: facts.args.clone(), options: facts.options.clone() });
        facts.args.retain(|argument| !argument.contains("opps"));
        facts.options.retain(|option| option.name != "max-txn-opps");
    });
    assert_eq!(critical_checks(&mistyped), [Check::OptionsAtNextStart]);
    let name = "m2".parse().unwrap();
    let refusals = mistyped.with_input(|input| prepare_stop::decide(input, &name, &Default::default())).unwrap_err();
    assert!(refusals.iter().all(|refusal| refusal.is(PlanRule::OptionRemoved)), "{refusals:?}");
}

#[test]
fn another_tool_needs_the_decisions_of_a_restart() {
    let untried = healthy("3.6.18").host("m2", |host| host.vitals.untried.push(Untried::Access));
    let decide = |member: &str, accepted: &[PlanRule]| {
        let accepted = accepted.iter().map(|rule| (*rule).into()).collect();
        untried.with_input(|input| prepare_stop::decide(input, &member.parse().unwrap(), &accepted))
    };
    assert!(decide("m2", &[]).unwrap_err()[0].is(PlanRule::StartUnproved));
    assert!(decide("m2", &[PlanRule::StartUnproved]).is_ok());
    assert!(decide("m1", &[]).is_ok());
}
