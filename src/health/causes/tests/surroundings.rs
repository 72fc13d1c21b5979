//! Causes below etcd, and causes that all members share.

use super::*;
use crate::facts::inventory::{Dial, DialOutcome};
use crate::facts::surroundings::{NearbyData, RunnerFault, RunnerState};

fn with_failed_runner(situation: Situation) -> Situation {
    let fault = RunnerFault {
        unit: "kubelet.service".to_owned(),
        state: RunnerState::Failed,
        error: Some("swap is on".to_owned()),
    };
    situation.host("m1", |host| host.vitals.surroundings.runner_fault = Some(fault))
}

#[test]
fn the_error_of_a_failing_runner_is_shown() {
    let status =
        assert_causes(&with_failed_runner(cluster().down("m1")), &[(Kind::RunnerFails, "RepairRunner, apply")]);
    assert_eq!(status.causes[0].evidence, ["m1: kubelet.service fails: swap is on"]);
}

#[test]
fn a_proxy_on_all_members_explains_a_missing_leader() {
    let situation = cluster().option("m1", "initial-advertise-peer-urls", "http://10.0.0.11:2380").without_leader();
    let proxied = situation.every_host(|host| host.vitals.surroundings.proxies.set("HTTP_PROXY", "proxy:3128"));
    let names_proxy = |situation: &Situation| status(situation).causes[0].cures[0].steps[0].text.contains("NO_PROXY");
    assert!(names_proxy(&proxied));
    assert!(!names_proxy(&proxied.every_host(|host| host.vitals.surroundings.proxies.set("NO_PROXY", "10.0.0.0/8"))));
}

#[test]
fn data_behind_a_failed_mount_is_not_lost() {
    let mount = RunnerFault { unit: "data.mount".to_owned(), state: RunnerState::Failed, error: None };
    for size in [1, 3] {
        let situation = with_members("3.5.37", size)
            .emptied("m1")
            .host("m1", |host| host.vitals.surroundings.runner_fault = Some(mount.clone()));
        assert_causes(&situation, &[(Kind::RunnerFails, "RepairRunner, apply")]);
    }
}

#[test]
fn data_beside_an_empty_directory_comes_before_a_restore() {
    let nearby = NearbyData { written: "2026-01-01 10:00:00".to_owned(), path: "/var/lib/prod".to_owned() };
    let empty = with_members("3.5.37", 1).emptied("m1");
    let situation = empty.host("m1", |host| host.vitals.surroundings.data_nearby.push(nearby));
    assert!(cures(&status(&situation).causes[0]).starts_with("FixOptions, apply |"));
}

#[test]
fn a_failed_dial_is_explained_by_a_name_or_a_listener() {
    for (outcome, advice) in [(DialOutcome::Unresolved, "/etc/hosts"), (DialOutcome::Refused, "listen-peer-urls")] {
        let dial = Dial { to: "m3".parse().unwrap(), url: "http://m3:2380".to_owned(), outcome };
        let situation = cluster()
            .host("m1", |host| host.vitals.dials.push(dial))
            .facts("m3", |facts| facts.options.retain(|option| option.name != "listen-peer-urls"));
        assert!(status(&situation).causes[0].fix().to_string().contains(advice), "{outcome}");
    }
}
