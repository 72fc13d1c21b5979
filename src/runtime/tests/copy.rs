//! Tests rollback points.

use std::fs;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink};
use std::path::Path;
use std::time::Duration;

use super::{Fixture, digest_of, is_root};
use crate::runtime::*;
use crate::units::timestamp::time;
use crate::units::{Bytes, ClusterId, MemberId, RaftIndex, Sha256, Version};

const DEADLINE: Duration = Duration::from_secs(60);

fn request() -> CopyRequest {
    CopyRequest {
        member: "m1".parse().unwrap(),
        run: "01J-run_1".into(),
        version: Version::new(3, 1, 20),
        raft_index: Some(RaftIndex(77)),
        cluster_id: Some(ClusterId(0xc0ffee)),
        member_id: Some(MemberId(0xa1)),
        listed: [MemberId(0xa1), MemberId(0xa2)].into(),
        peer_urls: Vec::new(),
        taken_at: time("2026-01-02T03:04:05Z"),
    }
}

/// Every file system that etcd runs on supports this extended attribute.
const ATTRIBUTE: &str = "user.note";

fn data(fixture: &Fixture) -> Site {
    let site = fixture.stand_in("true");
    let data = Path::new(&site.data_dir);
    fs::write(data.join("member/snap/db"), vec![7u8; 300_000]).unwrap();
    fs::write(data.join("member/wal/0000000000000000-0000000000000000.wal"), "wal").unwrap();
    fs::set_permissions(data, fs::Permissions::from_mode(0o700)).unwrap();
    fs::set_permissions(data.join("member/snap/db"), fs::Permissions::from_mode(0o600)).unwrap();
    for file in ["member/snap/db", "member/wal/0000000000000000-0000000000000000.wal"] {
        rustix::fs::setxattr(data.join(file), ATTRIBUTE, b"kept", rustix::fs::XattrFlags::empty()).unwrap();
    }
    site
}

#[tokio::test]
async fn an_abandoned_point_records_the_run_that_abandoned_it() {
    let fixture = Fixture::new().await;
    let site = data(&fixture);
    let point = copy_data_dir(&fixture.host, &site, &request(), DEADLINE, &|_| {}).await.unwrap();
    let marker = || -> serde_json::Value {
        serde_json::from_str(&fs::read_to_string(format!("{}.json", point.path)).unwrap()).unwrap()
    };
    let before = marker();
    assert_eq!(before["given_up"].as_str(), None);
    let gone = format!("{}-gone", point.path);
    for run in ["r2", "r3"] {
        abandon_points(&fixture.host, run, &[point.path.clone(), gone.clone()]).await.unwrap();
        assert_eq!(marker()["given_up"].as_str(), Some("r2"));
    }
    assert_eq!((&marker()["raft_index"], &marker()["listed"]), (&before["raft_index"], &before["listed"]));
    assert!(!Path::new(&format!("{gone}.json")).exists());
}

/// A file's path, ownership and mode, mtime, extended attribute and digest.
type Entry = (String, [u32; 3], [i64; 2], Vec<u8>, Option<Sha256>);

/// Returns an entry for everything under a directory.
fn list_tree(dir: &Path) -> Vec<Entry> {
    let mut entries = Vec::new();
    let mut dirs = vec![dir.to_owned()];
    while let Some(next) = dirs.pop() {
        for entry in fs::read_dir(&next).unwrap() {
            let path = entry.unwrap().path();
            let facts = fs::symlink_metadata(&path).unwrap();
            let content = facts.is_file().then(|| digest_of(&path));
            let name = path.strip_prefix(dir).unwrap().to_str().unwrap().to_owned();
            let mut attribute = vec![0; 16];
            let length = rustix::fs::getxattr(&path, ATTRIBUTE, &mut attribute[..]).unwrap_or(0);
            attribute.truncate(length);
            let ownership = [facts.uid(), facts.gid(), facts.mode()];
            let mtime = [facts.mtime(), facts.mtime_nsec()];
            entries.push((name, ownership, mtime, attribute, content));
            if facts.is_dir() {
                dirs.push(path);
            }
        }
    }
    entries.sort();
    entries
}

fn names(dir: &Path) -> Vec<String> {
    let mut names: Vec<_> =
        fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

#[tokio::test]
async fn the_copy_is_exact_and_has_a_marker_file() {
    let fixture = Fixture::new().await;
    let site = data(&fixture);
    if is_root() {
        std::os::unix::fs::chown(Path::new(&site.data_dir).join("member/snap/db"), Some(4321), Some(4321)).unwrap();
    }
    let point = copy_data_dir(&fixture.host, &site, &request(), DEADLINE, &|_| {}).await.unwrap();
    assert_eq!(point.path, format!("{}.quorate-01J-run_1-v3.1.20", site.data_dir));
    assert!(point.copied && point.size >= Bytes(300_000), "{point:?}");
    assert_eq!(list_tree(site.data_dir.as_ref()), list_tree(point.path.as_ref()));
    assert_eq!(fs::metadata(&point.path).unwrap().mode() & 0o7777, 0o700);
    let marker: serde_json::Value = serde_json::from_slice(&fs::read(format!("{}.json", point.path)).unwrap()).unwrap();
    assert_eq!((marker["member"].as_str(), marker["raft_index"].as_u64()), (Some("m1"), Some(77)));
    assert_eq!(marker["cluster_id"].as_str(), Some("c0ffee"));
    let files = |dir: &str| std::fs::read_dir(Path::new(&point.path).join(dir)).map_or(0, Iterator::count);
    assert_eq!(marker["files"].as_u64(), Some((files("member/wal") + files("member/snap")) as u64));
    flush_rollback_point(&fixture.host, &point).await.unwrap();
    seal_rollback_point(&fixture.host, &point).await.unwrap();
    let marker = fs::read_to_string(format!("{}.json", point.path)).unwrap();
    assert_eq!(serde_json::from_str::<serde_json::Value>(&marker).unwrap()["sha256"].as_str().map(str::len), Some(64));
    assert_eq!(
        names(&fixture.path("run/m1")),
        ["args", "data", "data.quorate-01J-run_1-v3.1.20", "data.quorate-01J-run_1-v3.1.20.json", "etcd"]
    );
}

/// Preallocates 64 MB and writes from the start, as etcd does with a WAL file.
fn reserve(wal: &Path) {
    let status = std::process::Command::new("fallocate").args(["-l", "64000000"]).arg(wal).status().unwrap();
    assert!(status.success(), "fallocate: {status}");
    let mut file = fs::OpenOptions::new().write(true).open(wal).unwrap();
    std::io::Write::write_all(&mut file, &[7; 123_457]).unwrap();
    std::os::unix::fs::FileExt::write_all_at(&file, b"in the middle", 31_000_001).unwrap();
    file.sync_all().unwrap();
}

#[tokio::test]
async fn preallocated_wal_space_is_sparse_in_the_copy() {
    let fixture = Fixture::new().await;
    let mut site = data(&fixture);
    let elsewhere = fixture.path("wal of m1");
    fs::create_dir(&elsewhere).unwrap();
    let names = ["0000000000000000-0000000000000000.wal", "0000000000000001-0000000000000100.wal"];
    for name in names {
        reserve(&Path::new(&site.data_dir).join("member/wal").join(name));
        reserve(&elsewhere.join(name));
    }
    site.wal_dir = Some(elsewhere.to_str().unwrap().to_owned());
    let point = copy_data_dir(&fixture.host, &site, &request(), DEADLINE, &|_| {}).await.unwrap();
    let wal_path = point.wal_path.unwrap();
    assert_eq!(list_tree(site.data_dir.as_ref()), list_tree(point.path.as_ref()));
    assert_eq!(list_tree(&elsewhere), list_tree(wal_path.as_ref()));
    for dir in [Path::new(&point.path).join("member/wal"), wal_path.into()] {
        let taken = fs::metadata(dir.join(names[1])).unwrap().blocks() * 512;
        assert!(taken < 8_000_000, "{taken} bytes in {}", dir.display());
    }
}

#[tokio::test]
async fn an_equal_copy_is_kept_and_an_older_one_made_again() {
    let fixture = Fixture::new().await;
    let site = data(&fixture);
    let first = copy_data_dir(&fixture.host, &site, &request(), DEADLINE, &|_| {}).await.unwrap();
    assert!(!copy_data_dir(&fixture.host, &site, &request(), DEADLINE, &|_| {}).await.unwrap().copied);
    // The member ran again and was stopped again in the same run.
    fs::write(Path::new(&site.data_dir).join("member/wal/0000000000000000-0000000000000000.wal"), "more").unwrap();
    let second = copy_data_dir(&fixture.host, &site, &request(), DEADLINE, &|_| {}).await.unwrap();
    assert!(second.copied);
    assert_eq!(first.path, second.path);
    assert_eq!(list_tree(site.data_dir.as_ref()), list_tree(second.path.as_ref()));
}

#[tokio::test]
async fn a_copy_made_ahead_is_brought_up_to_date() {
    use std::os::unix::fs::FileExt as _;
    for (length, keeps_database) in [(50 << 20, true), (17 << 20, true), (0, false)] {
        let fixture = Fixture::new().await;
        let site = data(&fixture);
        let file = |name: &str| Path::new(&site.data_dir).join("member").join(name);
        let db = fs::File::options().write(true).open(file("snap/db")).unwrap();
        db.write_all_at(b"old", 40 << 20).unwrap();
        for name in ["wal/1.wal", "wal/2.wal", "wal/3.wal"] {
            fs::write(file(name), name).unwrap();
        }
        if !copy_ahead(&fixture.host, &site, &request(), DEADLINE, &|_| {}).await.unwrap() {
            // The file system has reflinks, so nothing may be left.
            assert!(!names(Path::new(&site.data_dir).parent().unwrap()).iter().any(|name| name.ends_with("-ahead")));
            return;
        }
        let ahead = format!("{}.part.quorate-01J-run_1-v3.1.20-ahead", site.data_dir);
        let inode = |path: String| fs::metadata(path).unwrap().ino();
        let reused = [inode(format!("{ahead}/db")), inode(format!("{ahead}/2.wal"))];

        // The member goes on. A write need not change a file's size or time.
        let modified = db.metadata().unwrap().modified().unwrap();
        db.write_all_at(b"across two windows", (16 << 20) - 5).unwrap();
        db.write_all_at(b"new", 40 << 20).unwrap();
        db.set_len(length).unwrap();
        db.set_modified(modified).unwrap();
        fs::remove_file(file("wal/1.wal")).unwrap();
        fs::write(file("wal/3.wal"), "closed since").unwrap();
        fs::write(file("wal/4.wal"), "new").unwrap();
        fs::write(file("snap/1.snap"), "new").unwrap();
        if !keeps_database {
            fs::remove_file(format!("{ahead}/db")).unwrap();
        }
        assert_eq!(crate::runtime::preload_copy(&fixture.host, &site).await.is_ok(), keeps_database);

        let point = copy_data_dir(&fixture.host, &site, &request(), DEADLINE, &|_| {}).await.unwrap();
        assert_eq!(list_tree(Path::new(&point.path)), list_tree(Path::new(&site.data_dir)));
        let found = ["snap/db", "wal/2.wal"].map(|name| inode(format!("{}/member/{name}", point.path)));
        assert!(!keeps_database || found == reused, "the data was copied again");
        assert!(!Path::new(&ahead).exists());
    }
}

#[tokio::test]
async fn a_part_of_an_interrupted_copy_is_replaced() {
    let fixture = Fixture::new().await;
    let site = data(&fixture);
    let part = format!("{}.part.quorate-01J-run_1-v3.1.20", site.data_dir);
    fs::create_dir_all(format!("{part}/member/junk")).unwrap();
    let point = copy_data_dir(&fixture.host, &site, &request(), DEADLINE, &|_| {}).await.unwrap();
    assert!(!Path::new(&part).exists());
    assert_eq!(list_tree(site.data_dir.as_ref()), list_tree(point.path.as_ref()));
}

#[tokio::test]
async fn a_dedicated_wal_directory_is_copied_next_to_itself() {
    let fixture = Fixture::new().await;
    let mut site = data(&fixture);
    fs::create_dir_all(fixture.path("fast/wal")).unwrap();
    fs::write(fixture.path("fast/wal/0.wal"), "w").unwrap();
    site.wal_dir = Some(fixture.text("fast/wal"));
    let point = copy_data_dir(&fixture.host, &site, &request(), DEADLINE, &|_| {}).await.unwrap();
    let wal = point.wal_path.unwrap();
    assert_eq!(wal, format!("{}.quorate-01J-run_1-v3.1.20", fixture.text("fast/wal")));
    assert_eq!(list_tree(&fixture.path("fast/wal")), list_tree(wal.as_ref()));
    // A WAL directory inside the data directory is part of the same copy.
    site.wal_dir = Some(format!("{}/member/wal", site.data_dir));
    assert_eq!(copy_data_dir(&fixture.host, &site, &request(), DEADLINE, &|_| {}).await.unwrap().wal_path, None);
}

#[tokio::test]
async fn a_data_directory_behind_a_link_is_copied_where_it_really_is() {
    let fixture = Fixture::new().await;
    let mut site = data(&fixture);
    let real = site.data_dir.clone();
    symlink(&real, fixture.path("alias")).unwrap();
    site.data_dir = fixture.text("alias");
    let point = copy_data_dir(&fixture.host, &site, &request(), DEADLINE, &|_| {}).await.unwrap();
    assert_eq!(point.path, format!("{real}.quorate-01J-run_1-v3.1.20"));
}

#[tokio::test]
async fn refuses_locked_or_incomplete_data() {
    let fixture = Fixture::new().await;
    let mut site = data(&fixture);
    let copy = async |site: &Site| match copy_data_dir(&fixture.host, site, &request(), DEADLINE, &|_| {}).await {
        Err(RuntimeError::Refused { refusal, seen, .. }) => (refusal, seen),
        other => panic!("{other:?}"),
    };
    for file in ["member/snap/db", "member/wal/0000000000000000-0000000000000000.wal"] {
        let held = fs::File::open(Path::new(&site.data_dir).join(file)).unwrap();
        held.lock().unwrap();
        let (refusal, seen) = copy(&site).await;
        assert_eq!(refusal, Refusal::Busy);
        assert!(seen.contains(&format!("process {}", std::process::id())), "{seen}");
    }
    symlink("/etc", Path::new(&site.data_dir).join("member/elsewhere")).unwrap();
    assert_eq!(copy(&site).await.0, Refusal::LinkInside);
    fs::remove_file(Path::new(&site.data_dir).join("member/elsewhere")).unwrap();
    site.data_dir = fixture.text("run");
    assert_eq!(copy(&site).await.0, Refusal::Missing);
    assert!(!fixture.path("run.quorate-01J-run_1-v3.1.20").exists());
    let mut bad = request();
    bad.run = "../x".into();
    assert!(matches!(
        copy_data_dir(&fixture.host, &site, &bad, DEADLINE, &|_| {}).await,
        Err(RuntimeError::Value { .. })
    ));
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_full_disk_leaves_no_partial_copy() {
    let fixture = Fixture::new().await;
    let mut site = data(&fixture);
    let small = super::SmallDisk::mount(&fixture.path("small"), "500k");
    let status = std::process::Command::new("cp").arg("-a").arg(&site.data_dir).arg(&small.path).status().unwrap();
    assert!(status.success());
    site.data_dir = small.path.join("data").to_str().unwrap().to_owned();
    let error = copy_data_dir(&fixture.host, &site, &request(), DEADLINE, &|_| {}).await.unwrap_err();
    assert!(matches!(error, RuntimeError::Refused { refusal: Refusal::NoSpace, .. }), "{error}");
    assert_eq!(names(&small.path), ["data"]);
}

/// On a slow disk, progress is reported while the copy is still running.
#[tokio::test]
async fn copy_progress_is_reported() {
    let fixture = Fixture::new().await;
    let site = data(&fixture);
    let part = format!("{}.part.quorate-run-v3.1.20", site.data_dir);
    fs::create_dir(&part).unwrap();
    fs::write(format!("{part}/db"), vec![7u8; 3 << 20]).unwrap();
    let (sender, mut receiver) = tokio::sync::mpsc::unbounded_channel();
    let progress = move |done| sender.send(done).unwrap();
    // The fake copy lasts until progress is reported.
    let copying = tokio::time::timeout(DEADLINE, receiver.recv());
    let reported = crate::runtime::copy_progress::while_copying(
        &fixture.host,
        &[&site.data_dir],
        "run-v3.1.20",
        &progress,
        copying,
    )
    .await;
    let done: Bytes = reported.unwrap().unwrap();
    assert!((3 << 20..4 << 20).contains(&done.0), "{done:?}");
}
