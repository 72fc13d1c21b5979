//! Clusters with authentication enabled: which users are authorized, and which are refused.

use insta::assert_snapshot;

use super::builders::*;
use crate::etcd::{Denial, EtcdError};
use crate::spec::model::{Users, Verify};
use crate::units::Hinted;

fn denial() -> EtcdError {
    EtcdError::Denied {
        endpoint: "m1 (http://10.0.0.11:2379)".to_owned(),
        request: "Snapshot".to_owned(),
        denial: Denial::NotPermitted,
        to: "user \"ann\": \"etcdserver: permission denied\"".to_owned(),
        fix: "give it the role root: `etcdctl user grant-role ann root`".to_owned(),
    }
}

fn with_authentication() -> Situation {
    healthy("3.1.20").to("3.2.32").every_etcd(|etcd| etcd.auth_enabled = Some(true))
}

#[test]
fn a_user_who_may_do_everything() {
    with_authentication().with_a_user().plan().unwrap();
}

#[test]
fn a_user_who_lacks_the_right() {
    let denied = with_authentication().with_a_user().etcd("m1", |etcd| {
        etcd.denied = Some(denial().to_string());
        etcd.denied_hints = denial().hints();
        etcd.unhealthy = Some("its keys cannot be counted".to_owned());
    });
    assert_snapshot!(denied.refused("let-in"));
    denied.refused_by(&["let-in"]);
}

#[test]
fn a_member_that_answers_nothing_to_whom_it_does_not_know() {
    let mut closed = with_authentication().with_a_user();
    for member in ["m1", "m2", "m3"] {
        closed.view(member).set_unobserved(denial());
    }
    let shown = closed.refused_by(&["let-in"; 3]);
    assert!(!shown.contains("does not respond:"), "{shown}");
}

#[test]
fn a_certificate_alone_does_for_all_but_the_trial_restore() {
    assert_snapshot!(with_authentication().refused("trial-let-in"));
    with_authentication().declared(|cluster| cluster.backup.verify = Verify::Hash).plan().unwrap();
}

/// The upgrade guide calls this unsupported. It is safe only if users are not changed during the upgrade.
#[test]
fn the_rung_that_is_not_supported_with_authentication() {
    let rung = healthy("3.4.45").to("3.5.33").with_a_user().every_etcd(|etcd| etcd.auth_enabled = Some(true));
    rung.clone().refused_by(&["auth-frozen-3.5"]);
    let frozen = rung.declared(|cluster| cluster.rollout.users = Users::Frozen);
    let plan = frozen.plan().unwrap();
    assert!(
        plan.warnings.iter().any(|note| note.rule == "auth-frozen-3.5" && note.text.contains("users = \"frozen\""))
    );
}
