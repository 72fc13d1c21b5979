//! Membership according to the spec, the cluster and the hosts.

use insta::assert_snapshot;

use super::builders::*;
use crate::facts::inventory::EtcdFacts;
use crate::units::ClusterId;

#[test]
fn a_learner() {
    assert_snapshot!(healthy("3.4.45").to("3.5.37").learner().refused("no-learner"));
}

#[test]
fn a_member_that_was_added_and_never_started() {
    let added = healthy("3.1.20").to("3.2.32").also_listed(|fourth| fourth.name = String::new());
    assert_snapshot!(added.refused("member-started"));
}

#[test]
fn a_member_that_the_spec_does_not_declare() {
    assert_snapshot!(healthy("3.1.20").to("3.2.32").also_listed(|_| {}).refused("member-declared"));
}

#[test]
fn a_declared_member_that_the_cluster_has_removed() {
    let removed = healthy("3.1.20").to("3.2.32").down("m3").every_etcd(|etcd| etcd.members.truncate(2));
    assert_snapshot!(removed.refused("member-listed"));
}

/// Its peer URLs identify it as the declared member, so the hint must not suggest removing it.
#[test]
fn stopped_member_has_another_name_in_etcd() {
    let named = |etcd: &mut EtcdFacts| etcd.members[2].name = "db-c".to_owned();
    assert_snapshot!(
        healthy("3.1.20").to("3.2.32").down("m3").every_etcd(named).exiting_at_start().refused("member-named")
    );
}

#[test]
fn duplicate_member_names() {
    let twice = healthy("3.1.20").to("3.2.32").also_listed(|fourth| fourth.name = "m1".to_owned());
    assert_snapshot!(twice.refused("member-names-unique"));
}

#[test]
fn members_of_two_clusters() {
    let foreign = healthy("3.1.20").to("3.2.32").etcd("m3", |etcd| {
        etcd.cluster_id = ClusterId(0xbad);
        etcd.members = vec![listed(3)].into();
        etcd.leader = Some(member_id(3));
    });
    assert_snapshot!(foreign.refused("one-cluster"));
}

/// The state after `apt install etcd-server` on each host: each member list has only `localhost`, so all have the same
/// IDs.
#[test]
fn each_host_runs_a_separate_cluster() {
    let separate = (2..=3).fold(healthy("3.4.23").to("3.5.37"), |all, number| {
        all.etcd(&format!("m{number}"), |etcd| {
            etcd.member_id = member_id(1);
            etcd.leader = Some(member_id(1));
            etcd.members = vec![listed(1)].into();
        })
    });
    let separate = separate.etcd("m1", |etcd| etcd.members = vec![listed(1)].into());
    assert_snapshot!(separate.refused("one-cluster"));
}

#[test]
fn members_report_different_lists() {
    let partitioned = healthy("3.1.20").to("3.2.32").etcd("m3", |etcd| etcd.members.push(listed(4)));
    assert_snapshot!(partitioned.refused("member-list-agreed"));
}

#[test]
fn a_declared_member_whose_data_is_gone() {
    let gone = healthy("3.1.20").to("3.2.32").down("m3").facts("m3", |facts| facts.data_dir.has_member = false);
    assert_snapshot!(gone.refused("member-has-data"));
}

#[test]
fn a_declared_member_that_is_not_on_its_host() {
    let absent = healthy("3.1.20").to("3.2.32").down("m3").host("m3", |host| {
        host.member = None;
        host.unit = None;
    });
    assert_snapshot!(absent.refused("member-found"));
}

#[test]
fn a_member_that_cannot_be_recognized_on_its_host() {
    let wrapped = healthy("3.1.20").to("3.2.32").down("m3").host("m3", |host| {
        host.member = None;
        host.notes =
            vec!["the config file /etc/etcd.yml cannot be read, so the member's options are unknown".to_owned()];
    });
    assert_snapshot!(wrapped.refused("member-found"));
}

#[test]
fn two_members_are_too_few() {
    assert_snapshot!(with_members("3.1.20", 2).to("3.2.32").refused("quorum-without-member"));
}

#[test]
fn one_member_is_too_few() {
    assert_snapshot!(with_members("3.1.20", 1).to("3.2.32").refused("quorum-without-member"));
}

#[test]
fn five_members() {
    assert_snapshot!(with_members("3.1.20", 5).to("3.2.32").planned());
}

#[test]
fn label_differs_from_the_etcd_name() {
    let renamed = healthy("3.1.20").to("3.2.32").every_etcd(|etcd| {
        for listed in etcd.members.iter_mut().filter(|listed| listed.id == member_id(2)) {
            listed.name = "h2".to_owned();
        }
    });
    assert_snapshot!(renamed.refused("member-named"));
    // Also refused if there is nothing to do.
    let mut same = renamed;
    same = same.to("3.1.20");
    same.refused("member-named");
}

#[test]
fn two_addresses_that_were_swapped() {
    let swapped = healthy("3.1.20").to("3.2.32").every_etcd(|etcd| {
        for listed in &mut etcd.members {
            listed.name = match listed.name.as_str() {
                "m1" => "m2".to_owned(),
                "m2" => "m1".to_owned(),
                other => other.to_owned(),
            };
        }
    });
    assert_snapshot!(swapped.refused_by(&["member-named", "member-named"]));
}
