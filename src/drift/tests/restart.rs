//! Drift reports what makes the planner refuse to restart a member.

use crate::drift::tests::{DriftScenario, scenario};
use crate::drift::{Check, Outcome};
use crate::facts::inventory::{DeniedFile, NextStart, OptionSource, Permission};
use crate::plan::tests::builders::*;
use crate::units::Bytes;

fn with_next_start(option: &str, value: &str) -> Situation {
    healthy("3.5.37").facts("m1", |facts| {
        let mut options = facts.options.clone();
        options.retain(|set| set.name != option);
        options.push(argument(option, value));
        facts.next_start = Some(NextStart { args: Vec::new(), options });
    })
}

#[test]
fn every_refusal_of_a_restart_is_a_finding() {
    let cluster = || healthy("3.5.37");
    let denied = DeniedFile {
        path: "/usr/bin/etcd".to_owned(),
        needs: Permission::Run,
        account: "etcd".to_owned(),
        owner: "root".to_owned(),
        mode: "700".to_owned(),
    };
    let stopped = || cluster().down("m1").interrupted();
    for (rule, situation) in [
        ("no-forced-cluster", cluster().option_from("m1", "force-new-cluster", "true", OptionSource::Environment)),
        ("log-there", stopped().facts("m1", |facts| facts.data_dir.lacks_log = true)),
        ("data-at-next-start", with_next_start("data-dir", "/srv/other")),
        ("start-permitted", cluster().facts("m1", |facts| facts.restart.denied = vec![denied])),
        ("option-removed", with_next_start("debug", "true")),
        ("logger-not-capnslog", with_next_start("logger", "capnslog")),
        ("option-in-one-place", cluster().option_from("m1", "name", "m1", OptionSource::Environment)),
        ("store-writable", cluster().host("m1", |host| host.store_read_only = true)),
        ("disk-store", cluster().host("m1", |host| host.store_free = Some(Bytes(0)))),
        ("member-binary", stopped().facts("m1", |facts| facts.binary.version = None)),
        ("binary-on-disk", stopped().facts("m1", |facts| facts.binary.version = Some(version("3.7.5")))),
        ("data-of-one-cluster", stopped().facts("m1", |facts| facts.data_dir.member_id = Some(member_id(2)))),
    ] {
        let restart = situation.clone().with_rewrites().setting("snapshot-count", "5000");
        let refusals = restart.every_facts(|facts| facts.files.clear()).plan().unwrap_err();
        // `apply` installs the binary again, which a restart by any other means would not.
        let is_repaired = matches!(rule, "member-binary" | "binary-on-disk");
        assert_eq!(refusals.iter().any(|refusal| refusal.rule == rule), !is_repaired, "{rule}: {refusals:#?}");

        let findings = scenario(situation).drift().findings;
        let matching = findings.iter().filter(|finding| finding.rule.name() == rule || finding.subject == rule);
        let members: Vec<_> = matching.map(|finding| finding.member.clone()).collect();
        assert_eq!(members, [Some(name("m1"))], "{rule}: {findings:#?}");
    }
}

#[test]
fn an_option_that_only_the_next_version_rejects_is_not_a_finding() {
    let situation = healthy("3.5.37").started_with("--enable-v2=true").to("3.6.18");
    scenario(situation).assert_findings(&[Check::VersionAsDeclared; 3]);
}

#[test]
fn a_single_member_is_not_a_finding() {
    scenario(with_members("3.5.37", 1)).assert_findings(&[]);
}

#[test]
fn an_ignored_check_is_not_reported_under_another_name() {
    let mut observed = scenario(healthy("3.5.37").unit("m1", |unit| unit.need_daemon_reload = true));
    observed.policy.ignore = ["unit-reloaded".to_owned()].into();
    observed.assert_findings(&[]);
}

#[test]
fn a_hint_to_apply_names_the_blocking_finding() {
    let forced = healthy("3.5.37").option("m1", "force-new-cluster", "true");
    let observed = DriftScenario { situation: forced, ..scenario(healthy("3.5.37")) };
    let findings = observed.assert_findings(&[Check::NoForcedCluster, Check::OptionsUnchanged]);
    assert!(findings[1].joined_fix().to_string().starts_with("Resolve no-forced-cluster first"), "{findings:?}");
}

#[test]
fn checks_that_need_root_neither_pass_nor_fail_without_it() {
    let as_root = healthy("3.5.37").option_from("m1", "snapshot-count", "5000", OptionSource::Environment);
    let as_user = as_root.clone().every_host(|host| (host.unprivileged, host.store_read_only) = (true, true));
    let observed = scenario(as_user.every_facts(|facts| facts.environment_unread = true));
    observed.assert_findings(&[]);
    for check in [Check::NoForcedCluster, Check::DataAtNextStart, Check::StartPermitted, Check::MemberRestartable] {
        let result = observed.drift().checks.into_iter().find(|result| result.check == check).unwrap();
        assert!(matches!(result.outcome, Outcome::NotMade { .. }), "{result:?}");
    }
    // Options that become visible with root were not changed.
    DriftScenario { situation: as_root, ..observed }.assert_findings(&[]);
}
