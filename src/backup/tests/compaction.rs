//! Tests comparisons while the live cluster compacts, and with a follower.

use super::{Api, Fixture, write};
use crate::backup::taking::request::{V3Compare, V3Part};
use crate::backup::taking::v3_compare::LiveMember;
use crate::etcd::testing::{RealMember, release};
use crate::etcd::{Client, Comparison, KeyMismatch, SnapshotDb, compare_copy, compare_members};
use crate::units::Revision;

/// Overwrites one key and compacts to the result, so that no earlier revision can be read.
async fn compact_all(client: &Client) {
    let revision = client.put(b"key-0", b"changed").await.unwrap();
    client.compact(revision).await.unwrap();
}

async fn survives_constant_compaction(live: &str, compare: V3Compare) {
    let live = release(live);
    let fixture = Fixture::new(&live, &live, &[]).await;
    for number in 0..100 {
        write(&fixture.client, Api::V3, "key", number).await;
    }
    let client = fixture.client.clone();
    let compactor = tokio::spawn(async move {
        loop {
            compact_all(&client).await;
        }
    });
    let taken = fixture.take("b1", |request| request.v3 = Some(V3Part { not_older_than: None, compare })).await;
    compactor.abort();
    let v3 = taken.unwrap().manifest.v3.unwrap();
    assert!(v3.revision > Revision(100) && v3.keys.is_none_or(|keys| keys.keys == 100));
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn a_backup_of_3_1_survives_constant_compaction() {
    survives_constant_compaction("3.1.20", V3Compare::Digest).await;
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn a_backup_of_3_6_survives_constant_compaction() {
    survives_constant_compaction("3.6.14", V3Compare::HashKv).await;
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn differences_are_found_after_the_revision_was_compacted() {
    let etcd = release("3.1.20");
    let members = [RealMember::start(&etcd, &[]).await, RealMember::start(&etcd, &[]).await];
    let [copy, live] = [members[0].client(), members[1].client()];
    for number in 0..40 {
        write(&copy, Api::V3, "key", number).await;
        write(&live, Api::V3, "key", number).await;
    }
    let Comparison::Equal(digest) = compare_members(&live, &[&copy]).await.unwrap() else {
        panic!("the members must be equal")
    };
    assert_eq!(digest.digest, live.digest_at(None).await.unwrap().digest);

    let same = copy.linearizable_read().await.unwrap();
    let differing = copy.put(b"only in the copy", b"").await.unwrap();
    live.put(b"only live", b"").await.unwrap();
    let Comparison::Differs(page) = compare_members(&live, &[&live, &copy]).await.unwrap() else { panic!("equal") };
    assert_eq!((page.member, page.key.as_str()), (1, "\"only in the copy\""));

    live.delete(b"key-1").await.unwrap();
    compact_all(&live).await;
    let Comparison::Equal(coverage) = compare_copy(&copy, &live, same, &[b"key-2".to_vec()]).await.unwrap() else {
        panic!("the copy must match")
    };
    assert_eq!((coverage.digest, coverage.changed_since), (copy.digest_at(Some(same)).await.unwrap(), 2));
    let lacking = KeyMismatch { key: "\"only live\"".to_owned(), copy: None, live: Some(differing) };
    assert_eq!(compare_copy(&copy, &live, differing, &[]).await.unwrap(), Comparison::Differs(lacking));
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn diverged_follower_is_recorded_and_does_not_fail_the_backup() {
    let etcd = release("3.2.32");
    let fixture = Fixture::new(&etcd, &etcd, &[]).await;
    let other = RealMember::start(&etcd, &[]).await;
    let name = "m2".parse().unwrap();
    let client = other.client();
    write(&fixture.client, Api::V3, "key", 1).await;
    write(&client, Api::V3, "key", 2).await;
    let follower = LiveMember { name: &name, client: &client };
    let taken = fixture.take_with_follower("b1", Some(follower), |_| {}).await.unwrap();
    let checks: Vec<_> = taken.manifest.checks.iter().map(ToString::to_string).collect();
    assert!(checks[2].starts_with("comparison with follower m2: failed, so m1 was used"), "{checks:?}");
    assert!(checks[3].ends_with("matches the live cluster"), "{checks:?}");
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn the_revision_of_a_snapshot_counts_compacted_deletions() {
    let etcd = release("3.1.20");
    let fixture = Fixture::new(&etcd, &etcd, &[]).await;
    let last_record = fixture.client.put(b"kept", b"").await.unwrap();
    fixture.client.put(b"gone", b"").await.unwrap();
    let current = fixture.client.delete(b"gone").await.unwrap();
    fixture.client.compact(current).await.unwrap();
    let taken = fixture.take("b1", |_| {}).await.unwrap();
    let revisions = SnapshotDb::read(&taken.path.join("snapshot.db"), SnapshotDb::revisions).await.unwrap();
    assert_eq!((revisions.current, revisions.last_record), (current, last_record));
}
