//! Backups of real etcd members under concurrent writes. Needs `QUORATE_TEST_ETCD`.

mod compaction;
mod refused;
mod test_restore;

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::task::JoinHandle;

use super::error::BackupError;
use super::formats::listing::list;
use super::formats::manifest::{self, StoredBackup};
use super::restoring::open::open_path;
use super::taking::request::{Request, Source, Tools, TrialListens, V2Part, V3Compare, V3Part};
use super::taking::take::take_hidden;
use super::taking::v3_compare::LiveMember;
use super::{Identities, Repository};
use crate::etcd::snapshot::SnapshotFileError;
use crate::etcd::testing::{RealMember, release};
use crate::etcd::{Client, SnapshotDb};
use crate::host::Host;
use crate::spec::model::{Become, Connection, Verify};
use crate::units::{ClusterId, ClusterName, MemberName, Timestamp, Version};

struct Fixture {
    member: RealMember,
    client: Client,
    host: Host,
    root: tempfile::TempDir,
    dir: PathBuf,
    release_dir: PathBuf,
    host_etcdctl: PathBuf,
    tools: Version,
    cluster: ClusterName,
    name: MemberName,
    cluster_id: ClusterId,
}

async fn verify_stored(backup: &StoredBackup) -> Result<(), BackupError> {
    Repository::in_dir(backup.path.parent().unwrap()).verify(backup, &Identities::default()).await
}

fn version_of(dir: &Path) -> Version {
    dir.file_name().unwrap().to_str().unwrap().parse().unwrap()
}

impl Fixture {
    async fn new(live: &Path, tools: &Path, options: &[&str]) -> Self {
        let member = RealMember::start(live, options).await;
        let client = member.client();
        let cluster_id = client.v2_status().await.map(|status| status.cluster_id);
        let cluster_id = match cluster_id {
            Ok(id) => id,
            Err(_) => client.status().await.unwrap().cluster_id,
        };
        let local = Connection::Local { become_: Become::No };
        let host = Host::connect(&local, Path::new("/nonexistent")).await.unwrap();
        let root = tempfile::tempdir().unwrap();
        Self {
            member,
            client,
            host,
            dir: root.path().join("backups"),
            root,
            release_dir: tools.to_owned(),
            host_etcdctl: tools.join("etcdctl"),
            tools: version_of(tools),
            cluster: "prod".parse().unwrap(),
            name: "m1".parse().unwrap(),
            cluster_id,
        }
    }

    async fn take<'a>(
        &'a self,
        id: &'a str,
        change: impl FnOnce(&mut Request<'a>),
    ) -> Result<StoredBackup, BackupError> {
        self.take_with_follower(id, None, change).await
    }

    async fn take_with_follower<'a>(
        &'a self,
        id: &'a str,
        follower: Option<LiveMember<'a>>,
        change: impl FnOnce(&mut Request<'a>),
    ) -> Result<StoredBackup, BackupError> {
        let mut request = Request {
            cluster: &self.cluster,
            id,
            dir: &self.dir,
            before: None,
            verify: Verify::Restore,
            source: Source { name: &self.name, host: &self.host, client: &self.client, cluster_id: self.cluster_id },
            v3: Some(V3Part { not_older_than: None, compare: V3Compare::Digest }),
            v2: None,
            tools: Tools {
                version: &self.tools,
                host_etcdctl: self.host_etcdctl.to_str(),
                local_release_dir: &self.release_dir,
                listens_on: listens_on(&self.tools),
                login: None,
            },
            now: Timestamp::EPOCH,
            progress: &|_| {},
        };
        change(&mut request);
        let taken = take_hidden(&request, follower.as_slice(), Default::default()).await?.keep()?;
        manifest::assert_matches_schema(&taken.path);
        Ok(taken)
    }

    fn assert_nothing_is_left(&self) {
        let entries = std::fs::read_dir(&self.dir).into_iter().flatten().flatten();
        let left: Vec<_> = entries.map(|entry| entry.file_name()).filter(|name| name != ".gitignore").collect();
        assert!(left.is_empty(), "{left:?}");
    }
}

/// Writes unique keys until it is stopped, and returns how many were acknowledged.
struct Writer {
    stop: Arc<AtomicBool>,
    task: JoinHandle<u64>,
}

#[derive(Clone, Copy, PartialEq)]
enum Api {
    V2,
    V3,
}

impl Writer {
    fn start(client: &Client, api: Api) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let client = client.clone();
        let stopped = stop.clone();
        let task = tokio::spawn(async move {
            let mut count = 0;
            while !stopped.load(Ordering::Relaxed) {
                write(&client, api, "busy", count).await;
                // In addition to the unique keys, one key changes all the time.
                write(&client, api, "same", 0).await;
                count += 1;
            }
            count
        });
        Self { stop, task }
    }

    async fn stop(self) -> u64 {
        self.stop.store(true, Ordering::Relaxed);
        self.task.await.unwrap()
    }
}

async fn write(client: &Client, api: Api, name: &str, number: u64) {
    let value = format!("value-{number}");
    match api {
        Api::V2 => client.v2_put(&format!("/app/{name}-{number}"), &value).await.unwrap(),
        Api::V3 => drop(client.put(format!("{name}-{number}").as_bytes(), value.as_bytes()).await.unwrap()),
    }
}

fn files(path: &Path) -> Vec<String> {
    let mut names: Vec<_> = std::fs::read_dir(path)
        .unwrap()
        .map(|entry| {
            let entry = entry.unwrap();
            assert_eq!(entry.metadata().unwrap().permissions().mode() & 0o777, 0o600, "{:?}", entry.path());
            entry.file_name().into_string().unwrap()
        })
        .collect();
    names.sort();
    names
}

async fn backs_up_v3(live: &str, tools: &str, compare: V3Compare, expected: &str) {
    let live = release(live);
    let tools = release(tools);
    let fixture = Fixture::new(&live, &tools, &[]).await;
    for number in 0..200 {
        write(&fixture.client, Api::V3, "key", number).await;
    }
    let wanted = fixture.client.linearizable_read().await.unwrap();
    let writer = Writer::start(&fixture.client, Api::V3);
    let part = V3Part { not_older_than: Some(wanted), compare };
    let taken = fixture.take("b1", |request| request.v3 = Some(part)).await.unwrap();
    let written = writer.stop().await;
    assert!(written > 0);
    let v3 = taken.manifest.v3.as_ref().unwrap();
    assert!(v3.revision >= wanted);
    assert_eq!(files(&taken.path), ["manifest.json", "manifest.json.sha256", "snapshot.db"]);
    assert_eq!(std::fs::metadata(&taken.path).unwrap().permissions().mode() & 0o777, 0o700);
    let checks: Vec<_> = taken.manifest.checks.iter().map(ToString::to_string).collect();
    assert!(
        checks.iter().any(|check| check.contains(expected) && check.contains("matches the live cluster")),
        "{checks:?}"
    );
    println!("{checks:#?} in {} ms", taken.manifest.duration_ms);

    let kept = list(&fixture.dir).unwrap().complete.remove(0);
    assert_eq!(kept.manifest, taken.manifest);
    verify_stored(&kept).await.unwrap();
    let file = taken.path.join("snapshot.db");
    let mut content = std::fs::read(&file).unwrap();
    content[12_345] ^= 4;
    std::fs::write(&file, content).unwrap();
    let error = verify_stored(&kept).await.unwrap_err();
    assert!(matches!(error, BackupError::SnapshotFile(SnapshotFileError::Damaged { .. })), "{error}");
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn v3_of_3_1_restored_under_3_2_by_a_digest_of_all_keys() {
    backs_up_v3("3.1.20", "3.2.32", V3Compare::Digest, "all keys at revision").await;
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn v3_of_3_3_restored_under_3_4_by_hash_kv() {
    backs_up_v3("3.3.27", "3.4.23", V3Compare::HashKv, "HashKV at revision").await;
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn v3_of_3_5_restored_under_3_6_by_etcdutl() {
    backs_up_v3("3.5.33", "3.6.14", V3Compare::HashKv, "HashKV at revision").await;
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn all_keys_are_read_if_one_side_lacks_hash_kv() {
    backs_up_v3("3.2.32", "3.2.32", V3Compare::HashKv, "all keys at revision").await;
}

/// An idle cluster that was compacted to its newest revision. Up to 3.4 that revision has no hash, but its keys can be
/// read.
async fn backs_up_a_fully_compacted_cluster(live: &str) {
    let live = release(live);
    let fixture = Fixture::new(&live, &live, &[]).await;
    for number in 0..5 {
        write(&fixture.client, Api::V3, "key", number).await;
    }
    let newest = fixture.client.linearizable_read().await.unwrap();
    fixture.client.compact(newest).await.unwrap();
    let part = V3Part { not_older_than: Some(newest), compare: V3Compare::HashKv };
    let taken = fixture.take("b1", |request| request.v3 = Some(part)).await.unwrap();
    assert_eq!(taken.manifest.v3.unwrap().revision, newest);
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn fully_compacted_on_3_3() {
    backs_up_a_fully_compacted_cluster("3.3.27").await;
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn fully_compacted_on_3_4() {
    backs_up_a_fully_compacted_cluster("3.4.23").await;
}

async fn backs_up_v2(live: &str, tools: &str, with_snap: bool) {
    let live = release(live);
    let tools = release(tools);
    let snapshot_count = if with_snap { "1500" } else { "100000" };
    let fixture = Fixture::new(&live, &tools, &["--snapshot-count", snapshot_count]).await;
    for number in 0..if with_snap { 1600 } else { 100 } {
        write(&fixture.client, Api::V2, "key", number).await;
    }
    let data_dir = fixture.member.setup.data_dir.to_str().unwrap();
    let writer = Writer::start(&fixture.client, Api::V2);
    let part = V2Part { data_dir, wal_dir: None };
    let taken = fixture
        .take("b1", |request| {
            request.v3 = None;
            request.v2 = Some(part);
        })
        .await
        .unwrap();
    assert!(writer.stop().await > 0);
    let v2 = taken.manifest.v2.as_ref().unwrap();
    assert_eq!(v2.snap_index.is_some(), with_snap);
    assert_eq!(files(&taken.path), ["manifest.json", "manifest.json.sha256", "v2.tar.gz"]);
    assert!(v2.keys.as_ref().unwrap().keys >= if with_snap { 1600 } else { 100 });
    println!("{:#?}", taken.manifest.checks);
    let kept = list(&fixture.dir).unwrap().complete.remove(0);
    verify_stored(&kept).await.unwrap();
    let file = taken.path.join("v2.tar.gz");
    let mut content = std::fs::read(&file).unwrap();
    content.pop();
    std::fs::write(&file, content).unwrap();
    assert!(verify_stored(&kept).await.unwrap_err().to_string().contains("damaged"));
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn v2_of_2_1_restored_under_2_2() {
    backs_up_v2("2.1.1", "2.2.5", false).await;
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn v2_of_2_1_with_a_raft_snapshot() {
    backs_up_v2("2.1.1", "2.2.5", true).await;
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn v2_of_2_2_restored_under_2_3() {
    backs_up_v2("2.2.5", "2.3.8", true).await;
}

/// Backs up both key spaces of a member with a raft snapshot. Without the db, the restored copy would panic at startup.
async fn backs_up_both(live: &str, tools: &str, v3_keys: u64, busy: Api) {
    let live = release(live);
    let tools = release(tools);
    let mut options = vec!["--snapshot-count", "3000"];
    options.extend((version_of(&live) >= Version::new(3, 4, 0)).then_some("--enable-v2=true"));
    let fixture = Fixture::new(&live, &tools, &options).await;
    for number in 0..3100 {
        write(&fixture.client, Api::V2, "key", number).await;
    }
    for number in 0..v3_keys {
        write(&fixture.client, Api::V3, "key", number).await;
    }
    let data_dir = fixture.member.setup.data_dir.to_str().unwrap();
    let writer = Writer::start(&fixture.client, busy);
    let taken = fixture.take("b1", |request| request.v2 = Some(V2Part { data_dir, wal_dir: None })).await.unwrap();
    assert!(writer.stop().await > 0);
    assert_eq!(files(&taken.path), ["manifest.json", "manifest.json.sha256", "snapshot.db", "v2.tar.gz"]);
    let v2 = taken.manifest.v2.unwrap();
    let v3 = taken.manifest.v3.unwrap();
    assert!(v2.snap_index.is_some());
    assert!(v2.keys.unwrap().keys >= 3100 && v3.keys.unwrap().keys >= v3_keys);
    println!("{:#?}", taken.manifest.checks);
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn both_of_3_1_without_v3_keys() {
    backs_up_both("3.1.20", "3.2.32", 0, Api::V2).await;
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn both_of_3_1_with_v3_keys() {
    backs_up_both("3.1.20", "3.2.32", 50, Api::V3).await;
}

/// Since 3.3, etcdctl puts a database into a v2 backup.
#[tokio::test]
#[ignore = "needs etcd"]
async fn both_of_3_2_with_the_tools_of_3_3() {
    backs_up_both("3.2.32", "3.3.27", 50, Api::V2).await;
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn both_of_3_3_with_the_tools_of_3_4() {
    backs_up_both("3.3.27", "3.4.23", 50, Api::V3).await;
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn both_of_3_4_with_the_tools_of_3_5() {
    backs_up_both("3.4.23", "3.5.33", 50, Api::V2).await;
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn dedicated_wal_directory() {
    let live = release("2.2.5");
    let tools = release("2.2.5");
    let wal = tempfile::tempdir().unwrap();
    let wal_dir = wal.path().join("wal");
    let wal_dir = wal_dir.to_str().unwrap();
    let fixture = Fixture::new(&live, &tools, &["--wal-dir", wal_dir]).await;
    write(&fixture.client, Api::V2, "key", 1).await;
    let data_dir = fixture.member.setup.data_dir.to_str().unwrap();
    let taken = fixture
        .take("b1", |request| {
            request.v3 = None;
            request.v2 = Some(V2Part { data_dir, wal_dir: Some(wal_dir) });
        })
        .await
        .unwrap();
    assert_eq!(taken.manifest.v2.unwrap().keys.unwrap().keys, 1);
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn concurrent_raft_snapshot_is_detected() {
    let live = release("3.1.20");
    let tools = release("3.2.32");
    let fixture = Fixture::new(&live, &tools, &["--snapshot-count", "5"]).await;
    for number in 0..20 {
        write(&fixture.client, Api::V2, "key", number).await;
    }
    let data_dir = fixture.member.setup.data_dir.to_str().unwrap();
    let writer = Writer::start(&fixture.client, Api::V2);
    let result = fixture.take("b1", |request| request.v2 = Some(V2Part { data_dir, wal_dir: None })).await;
    writer.stop().await;
    let error = result.unwrap_err();
    assert!(matches!(&error, BackupError::TooBusy { attempts: 3, .. }), "{error}");
    fixture.assert_nothing_is_left();
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn hash_verification_needs_no_release_and_older_backups_are_pruned() {
    let live = release("3.1.20");
    let mut fixture = Fixture::new(&live, &live, &[]).await;
    fixture.release_dir = "/nowhere".into();
    write(&fixture.client, Api::V3, "key", 1).await;
    let taken = fixture.take("b3", |request| request.verify = Verify::Hash).await.unwrap();
    assert_eq!(taken.manifest.v3.unwrap().keys, None);
    let again = fixture.take("b3", |request| request.verify = Verify::Hash).await.unwrap_err();
    assert!(matches!(again, BackupError::AlreadyThere { .. }), "{again}");
}

fn listens_on(version: &Version) -> TrialListens {
    let knowledge = crate::knowledge::Knowledge::embedded().unwrap();
    if knowledge.features(version).has(crate::knowledge::Feature::UnixClientSockets) {
        TrialListens::UnixSocket
    } else {
        TrialListens::Loopback
    }
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn a_snapshot_file_gives_its_version_its_revision_and_its_kind_of_keys() {
    for version in ["3.0.17", "3.3.27", "3.6.14"] {
        let etcd = release(version);
        let fixture = Fixture::new(&etcd, &etcd, &[]).await;
        let decided = || async { fixture.client.version().await.unwrap().cluster.ok_or("no cluster version") };
        crate::etcd::testing::eventually("the cluster version", Duration::from_secs(30), || async {
            decided().await?.minor().eq(&fixture.tools.minor()).then_some(()).ok_or("an older cluster version")
        })
        .await;
        for (key, kubernetes) in [("/app/registry/a", false), ("/registry/pods/default/web", true)] {
            // Larger than a page, so that the record has overflow pages.
            let revision = fixture.client.put(key.as_bytes(), &[b'x'; 20_000]).await.unwrap();
            let path = fixture.root.path().join("etcd.db");
            fixture.client.snapshot(&mut tokio::fs::File::create(&path).await.unwrap(), &|_, _| {}).await.unwrap();
            let opened = open_path(&path, &std::env::temp_dir(), &|_| ()).await.unwrap();
            assert!(opened.is_snapshot_file());
            assert_eq!(opened.kept.manifest.server_version.minor(), fixture.tools.minor());
            assert_eq!(opened.kept.manifest.v3.unwrap().revision, revision);
            assert_eq!(SnapshotDb::read(&path, SnapshotDb::has_kubernetes_keys).await.unwrap(), kubernetes);
        }
    }
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn a_scan_counts_the_records_and_finds_an_old_key_of_kubernetes() {
    let etcd = release("3.6.14");
    let fixture = Fixture::new(&etcd, &etcd, &[]).await;
    let path = fixture.root.path().join("etcd.db");
    for (key, is_kubernetes) in [("/app/first", false), ("/registry/pods/default/web", true)] {
        fixture.client.put(key.as_bytes(), b"x").await.unwrap();
        for _ in 0..1_100 {
            fixture.client.put(b"/app/later", b"x").await.unwrap();
        }
        fixture.client.snapshot(&mut tokio::fs::File::create(&path).await.unwrap(), &|_, _| {}).await.unwrap();
        let opened = open_path(&path, fixture.root.path(), &|_| ()).await.unwrap();
        let scan = super::scan_keys(&opened, &|_| ()).await;
        assert_eq!(scan.is_kubernetes, is_kubernetes);
        assert!(scan.records > 1_100);
    }
}
