//! Clusters with authentication enabled: which users are authorized, and which are refused.

use insta::assert_snapshot;

use super::builders::*;
use crate::etcd::{Denial, EtcdError};
use crate::facts::inventory::IllHealth;
use crate::spec::model::{Users, Verify};
use crate::units::Hinted;

fn denial() -> EtcdError {
    EtcdError::Denied {
        endpoint: "m1 (http://10.0.0.11:2379)".to_owned(),
        request: "Snapshot".to_owned(),
        denial: Denial::NotPermitted,
        to: "user \"ann\": \"etcdserver: permission denied\"".to_owned(),
        fix: "grant the user the root role: `etcdctl user grant-role ann root`".to_owned(),
    }
}

fn with_authentication() -> Situation {
    healthy("3.1.20").to("3.2.32").every_etcd(|etcd| etcd.auth_enabled = Some(true))
}

#[test]
fn authorized_user_gets_a_plan() {
    with_authentication().with_a_user().plan().unwrap();
}

#[test]
fn user_without_permission_is_refused() {
    let denied = with_authentication().with_a_user().etcd("m1", |etcd| {
        etcd.denied = Some(denial().to_string());
        etcd.denied_hints = denial().fixes();
        etcd.unhealthy = Some(IllHealth::Reported("its keys cannot be counted".to_owned()));
    });
    assert_snapshot!(denied.refused("let-in"));
    denied.refused_by(&["let-in"]);
}

#[test]
fn rejected_login_is_not_reported_as_unresponsive() {
    let mut closed = with_authentication().with_a_user();
    for member in ["m1", "m2", "m3"] {
        closed.view(member).set_unobserved(denial());
    }
    let shown = closed.refused_by(&["let-in"; 3]);
    assert!(!shown.contains("does not respond:"), "{shown}");
}

#[test]
fn certificate_auth_suffices_except_for_the_test_restore() {
    with_authentication().plan().unwrap();
    let with_v2_keys = with_authentication().every_etcd(|etcd| etcd.v2_keys = Some(1));
    assert_snapshot!(with_v2_keys.clone().refused("trial-let-in"));
    with_v2_keys.declared(|cluster| cluster.backup.verify = Verify::Hash).plan().unwrap();
}

/// The upgrade guide calls this unsupported. It is safe only if users are not changed during the upgrade.
#[test]
fn upgrade_to_3_5_with_auth_needs_frozen_users() {
    let rung = healthy("3.4.45").to("3.5.37").with_a_user().every_etcd(|etcd| etcd.auth_enabled = Some(true));
    rung.clone().refused_by(&["auth-frozen-3.5"]);
    let frozen = rung.declared(|cluster| cluster.rollout.users = Users::Frozen);
    let plan = frozen.plan().unwrap();
    assert!(
        plan.warnings.iter().any(|note| note.rule == "auth-frozen-3.5" && note.observed.contains("users = \"frozen\""))
    );
}
