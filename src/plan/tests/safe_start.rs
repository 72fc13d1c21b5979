//! A member is not started if that would lose its data or form a new cluster.

use super::builders::*;
use crate::facts::inventory::{NextStart, OptionSource};
use crate::units::{Bytes, Minor};

#[test]
fn force_new_cluster_is_refused_before_any_start() {
    let forced = |value: &str| healthy("3.1.20").to("3.2.32").option("m1", "force-new-cluster", value);
    assert!(forced("true").refused("no-forced-cluster").contains("m1 is configured to start with force-new-cluster"));
    forced("").refused("no-forced-cluster");
    assert!(forced("false").plan().is_ok());
    // Also refused if the member has been running since the recovery and nothing is to be upgraded, because its next
    // restart would use the option.
    healthy("3.1.20")
        .option_from("m2", "force-new-cluster", "1", OptionSource::Environment)
        .refused("no-forced-cluster");
    // Only the options of the next start matter.
    let removed = forced("true").facts("m1", |facts| {
        let options = facts.options.iter().filter(|option| option.name != "force-new-cluster").cloned().collect();
        facts.next_start = Some(NextStart { args: facts.args.clone(), options });
    });
    assert!(removed.plan().is_ok());
}

#[test]
fn member_without_wal_is_not_started() {
    let down = healthy("3.2.32").managed().down("m3").facts("m3", |facts| facts.data_dir.lacks_log = true);
    assert!(down.refused("log-there").contains("/var/lib/etcd/member/wal"));
    let elsewhere = down.facts("m3", |facts| facts.data_dir.wal_dir = Some("/fast/wal".to_owned()));
    assert!(elsewhere.refused("log-there").contains("no WAL in /fast/wal"));
}

/// A package was upgraded and then the hosts went down. Starting the members unchanged would upgrade them all at once.
#[test]
fn stopped_cluster_is_not_started_on_a_newer_binary_quorate_did_not_install() {
    let down = |binary: &str, was: Minor| {
        let all = super::creation::created(&NAMES, true).to(binary);
        all.every_facts(|facts| {
            facts.binary.version = Some(version(binary));
            facts.data_dir.log_ends = Some(was);
        })
    };
    let old = Minor::new(3, 1);
    let new = Minor::new(3, 2);
    assert!(down("3.2.32", new).plan().is_ok());
    assert!(down("3.2.32", old).refused_by(&["binary-of-the-data"; 3]).contains("has data from cluster version 3.1"));
    down("3.4.45", old).refused_by(&["binary-of-the-data"; 3]);
    // One member on the old minor version holds the cluster version back.
    let one_on_old_minor = down("3.2.32", old).facts("m2", |facts| facts.binary.version = Some(version("3.1.20")));
    assert!(one_on_old_minor.plan().is_ok());
    // An interrupted quorate run leaves a rollback point or, if none is taken, the kept old binary.
    let completed = super::rollback::completed("3.1.20", "3.2.32").inventory;
    let points = &completed.members[0].host.known().unwrap().member.as_ref().unwrap().data_dir.rollback_points;
    let interrupted = down("3.2.32", old).every_facts(|facts| facts.data_dir.rollback_points.clone_from(points));
    assert!(interrupted.plan().is_ok());
    let too_large = down("3.2.32", old).every_facts(|facts| facts.data_dir.size = Bytes::mebi(900 * 1024));
    too_large.clone().refused_by(&["binary-of-the-data"; 3]);
    let kept = too_large.every_host(|host| {
        host.staged.insert(version("3.1.20"), etcd_digest("3.1.20"));
    });
    assert!(kept.plan().is_ok());
}
