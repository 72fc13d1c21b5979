//! Causes below etcd, and causes that all members share.

use super::*;
use crate::facts::surroundings::{RunnerFault, RunnerState};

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
