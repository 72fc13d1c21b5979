//! The cures of NOSPACE. Only a cluster whose data fills its quota is asked to discard history.

use super::*;
use crate::spec::model::SettingsPolicy;

const QUOTA: &str = "quota-backend-bytes";

/// The database has 41 MB.
fn m1_has_a_lower_quota() -> Situation {
    cluster().option("m1", QUOTA, "512000").alarm("NOSPACE", 1)
}

#[test]
fn a_full_cluster_is_compacted_or_gets_a_larger_quota() {
    let cures = [(Kind::QuotaReached, "defrag -compact | SetSettings, apply")];
    let with_size = |size| cluster().alarm("NOSPACE", 1).every_etcd(|etcd| etcd.db_size = Some(size));
    assert_causes(&with_size(Bytes::mebi(2049)), &cures);
    // A large write raises the alarm well before a small database reaches its quota.
    let small = ["m1", "m2", "m3"].iter().fold(with_size(Bytes::mebi(3)), |all, it| all.option(it, QUOTA, "4194304"));
    assert_causes(&small, &cures);
}

#[test]
fn a_member_with_a_lower_quota_gets_that_of_the_others() {
    assert_causes(&m1_has_a_lower_quota(), &[(Kind::QuotaReached, "SetSettings, apply")]);
    let text = unwrapped(&status_text(&status(&m1_has_a_lower_quota()), Style::plain(100)));
    assert!(text.contains("the quota of m1 is lower") && text.contains("\"2147483648\""), "{text}");
    assert!(!text.contains("-compact"), "{text}");
}

#[test]
fn a_declared_quota_that_has_room_only_needs_to_be_applied() {
    let declaring = |quota| {
        let case = m1_has_a_lower_quota().setting(QUOTA, quota);
        case.declared(|cluster| cluster.rollout.settings = SettingsPolicy::Rewrite)
    };
    assert_causes(&declaring("1073741824"), &[(Kind::QuotaReached, "apply")]);
    assert_causes(&declaring("512000"), &[(Kind::QuotaReached, "SetSettings, apply")]);
}

#[test]
fn an_alarm_that_has_outlived_its_reason_is_disarmed_without_a_compaction() {
    assert_causes(&cluster().alarm("NOSPACE", 1), &[(Kind::QuotaReached, "defrag")]);
}
