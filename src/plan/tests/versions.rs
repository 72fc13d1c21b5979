//! Which versions may be declared for a given cluster, and the releases that they need.

use insta::assert_snapshot;

use super::builders::*;
use crate::spec::model::PreReleases;

/// The rung that was already started is finished first.
#[test]
fn a_member_two_minors_behind() {
    let behind = healthy("3.1.20").to("3.2.32").by(&["3.1.20"]).runs("m3", "3.0.17");
    let behind = behind.every_etcd(|etcd| etcd.cluster_version = Some(version("3.0.0")));
    assert_snapshot!(behind.planned());
}

#[test]
fn a_member_newer_than_declared() {
    let newer = healthy("3.1.20").to("3.2.31").runs("m3", "3.2.32");
    assert_snapshot!(newer.refused("no-step-down"));
}

#[test]
fn member_on_neither_the_live_nor_the_declared_minor() {
    let mixed = healthy("3.1.20").to("3.1.20").runs("m3", "3.3.27");
    assert_snapshot!(mixed.refused("members-near-cluster-version"));
}

#[test]
fn a_downgrade() {
    assert_snapshot!(healthy("3.2.32").to("3.1.20").refused("no-step-down"));
}

#[test]
fn an_older_patch() {
    assert_snapshot!(healthy("3.2.32").to("3.2.31").refused("no-step-down"));
}

#[test]
fn unknown_minor() {
    assert_snapshot!(healthy("3.1.20").to("3.9.0").refused("release-known"));
}

#[test]
fn a_release_that_is_known_to_be_bad() {
    assert_snapshot!(healthy("3.1.20").to("3.2.0").refused("release-known"));
}

#[test]
fn a_pre_release() {
    assert_snapshot!(healthy("3.1.20").to("3.2.0-rc.1").refused("release-known"));
}

#[test]
fn a_pre_release_that_the_spec_allows() {
    let to_3_8 = healthy("3.7.5").to("3.8.0-alpha.0");
    to_3_8.refused("release-known");
    let allowed = to_3_8.declared(|cluster| cluster.rollout.pre_releases = PreReleases::Allow);
    let plan = allowed.plan().unwrap();
    assert_eq!(plan.rungs[0].to, crate::units::Minor::new(3, 8));
    assert!(plan.warnings.iter().any(|note| note.rule == "release-known"), "{:?}", plan.warnings);
    // The facts of a pre-release may not hold for the final one.
    let release = healthy("3.7.5").to("3.8.0").refused("release-known");
    assert!(release.contains("update quorate") && !release.contains("declare a final"), "{release}");
}

#[test]
fn unavailable_release() {
    let unavailable =
        healthy("3.1.20").to("3.2.32").release_missing("https://mirror.example/etcd-v3.2.32-linux-amd64.tar.gz: 404");
    assert_snapshot!(unavailable.refused("release-available"));
}

#[test]
fn hosts_of_two_architectures_and_a_release_for_one() {
    let mixed = healthy("3.1.20").to("3.2.32").host("m3", |host| host.arch = "arm64".to_owned());
    let mixed =
        mixed.option_from("m3", "unsupported-arch", "arm64", crate::facts::inventory::OptionSource::Environment);
    assert_snapshot!(mixed.release_missing_for("arm64").refused("release-available"));
}

#[test]
fn unverified_checksum() {
    let mut first = healthy("3.1.20").to("3.2.32");
    first.releases[0].checked = crate::units::Verification::FirstUse;
    assert_snapshot!(first.planned());
}

impl Situation {
    fn release_missing_for(self, arch: &str) -> Self {
        self.lacks_release("3.2.32", arch, &format!("https://mirror.example has no etcd 3.2.32 for linux-{arch}"))
    }
}
