//! Tests staging a backup next to a member's data directory.

use std::fs;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use super::{Fixture, digest_of, is_root};
use crate::runtime::*;
use crate::units::{Bytes, Sha256};

const ID: &str = "20261121T120000Z-0a1b2c3d";

static DATABASE: [u8; 100_000] = [3; 100_000];

struct Setup {
    site: Site,
    file: PathBuf,
}

fn setup(fixture: &Fixture) -> Setup {
    let file = fixture.path("snapshot");
    fs::write(&file, [&DATABASE[..], &Sha256::of(&DATABASE).0].concat()).unwrap();
    Setup { site: fixture.stand_in("true"), file }
}

impl Setup {
    fn request(&self, from: RestoreFrom) -> RestoreRequest<'_> {
        let size = Bytes(fs::metadata(&self.file).unwrap().len());
        RestoreRequest { id: ID, user: None, from, file: &self.file, size, sha256: digest_of(&self.file) }
    }

    fn snapshot(&self) -> RestoreRequest<'_> {
        RestoreRequest { sha256: Sha256::of(&DATABASE), ..self.request(RestoreFrom::Snapshot) }
    }

    fn data_path_with(&self, name: &str) -> PathBuf {
        PathBuf::from(format!("{}{name}", self.site.data_dir))
    }
}

fn data_siblings(site: &Site) -> Vec<String> {
    let mut names: Vec<String> = fs::read_dir(Path::new(&site.data_dir).parent().unwrap())
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .filter(|name| name.starts_with("data"))
        .collect();
    names.sort();
    names
}

#[tokio::test]
async fn a_snapshot_is_restored_beside_the_data_with_its_owner_and_mode() {
    let fixture = Fixture::new().await;
    let wanted = setup(&fixture);
    fs::set_permissions(&wanted.site.data_dir, fs::Permissions::from_mode(0o750)).unwrap();
    if is_root() {
        std::os::unix::fs::chown(&wanted.site.data_dir, Some(4321), Some(4322)).unwrap();
    }
    fs::write(Path::new(&wanted.site.data_dir).join("etcd.yml"), "name: m1").unwrap();
    // These were left by an earlier run that was killed, and no marker file refers to them.
    fs::create_dir(wanted.data_path_with(".quorate-restoring-old")).unwrap();
    fs::create_dir(wanted.data_path_with(".quorate-in-old")).unwrap();
    let staged = restore_beside(&fixture.host, &wanted.site, &wanted.snapshot(), &|_| {}).await.unwrap();
    let path = wanted.data_path_with(&format!(".quorate-in-{ID}"));
    assert_eq!(staged.path, path.to_str().unwrap());
    assert!(!staged.already && staged.size >= Bytes(100_000), "{staged:?}");
    assert_eq!(data_siblings(&wanted.site), ["data".to_owned(), format!("data.quorate-in-{ID}")]);
    assert_eq!(fs::read(path.join("member/snap/db")).unwrap(), DATABASE);
    let facts = fs::metadata(&path).unwrap();
    assert_eq!(facts.mode() & 0o7777, 0o750);
    if is_root() {
        let inside = fs::metadata(path.join("member/snap/db")).unwrap();
        assert_eq!((facts.uid(), facts.gid(), inside.uid(), inside.gid()), (4321, 4322, 4321, 4322));
    }
    assert!(path.join("member/quorate-draft").exists());
    assert_eq!(fs::read_to_string(path.join("etcd.yml")).unwrap(), "name: m1");
    let again = restore_beside(&fixture.host, &wanted.site, &wanted.snapshot(), &|_| {}).await.unwrap();
    assert!(again.already);
    assert_eq!(again.path, staged.path);
}

#[tokio::test]
async fn staged_data_is_left_alone_while_a_marker_file_exists() {
    let fixture = Fixture::new().await;
    let wanted = setup(&fixture);
    fs::create_dir(wanted.data_path_with(".quorate-in-old")).unwrap();
    fs::write(wanted.data_path_with(".quorate-replacing"), "{}").unwrap();
    restore_beside(&fixture.host, &wanted.site, &wanted.snapshot(), &|_| {}).await.unwrap();
    assert!(wanted.data_path_with(".quorate-in-old").exists());
}

#[tokio::test]
async fn a_dedicated_wal_directory_is_staged_next_to_itself() {
    let fixture = Fixture::new().await;
    let mut wanted = setup(&fixture);
    let wal = fixture.text("wal-disk/wal");
    fs::create_dir_all(&wal).unwrap();
    wanted.site.wal_dir = Some(wal.clone());
    restore_beside(&fixture.host, &wanted.site, &wanted.snapshot(), &|_| {}).await.unwrap();
    assert!(Path::new(&format!("{wal}.quorate-in-{ID}")).is_dir());
    let data = wanted.data_path_with(&format!(".quorate-in-{ID}"));
    assert!(data.join("member/snap/db").exists() && !data.join("member/wal").exists());
}

#[tokio::test]
async fn a_wal_link_into_the_data_finds_the_restored_wal() {
    for target in ["old-wal", "member/wal"] {
        let fixture = Fixture::new().await;
        let mut wanted = setup(&fixture);
        let wal = Path::new(&wanted.site.data_dir).join(target);
        fs::create_dir_all(&wal).unwrap();
        let link = fixture.path("link");
        std::os::unix::fs::symlink(wal, &link).unwrap();
        wanted.site.wal_dir = Some(link.to_str().unwrap().to_owned());
        let staged = restore_beside(&fixture.host, &wanted.site, &wanted.snapshot(), &|_| {}).await.unwrap();
        assert!(Path::new(&staged.path).join(target).is_dir(), "{target}");
    }
}

#[tokio::test]
async fn a_damaged_snapshot_leaves_no_staged_data() {
    let fixture = Fixture::new().await;
    let wanted = setup(&fixture);
    fs::write(&wanted.file, [&[4; 100_000][..], &Sha256::of(&DATABASE).0].concat()).unwrap();
    let error = restore_beside(&fixture.host, &wanted.site, &wanted.snapshot(), &|_| {}).await.unwrap_err().to_string();
    assert!(error.contains("does not match its checksum"), "{error}");
    assert!(!wanted.data_path_with(&format!(".quorate-in-{ID}")).exists());
    assert!(Path::new(&wanted.site.data_dir).join("member/snap").exists());
}

#[tokio::test]
async fn a_packed_data_directory_is_unpacked_and_a_broken_one_is_refused() {
    let fixture = Fixture::new().await;
    let wanted = setup(&fixture);
    let error = restore_beside(&fixture.host, &wanted.site, &wanted.request(RestoreFrom::DataDir), &|_| {}).await;
    assert!(matches!(error, Err(RuntimeError::Refused { .. })), "{error:?}");
    assert!(!wanted.data_path_with(&format!(".quorate-in-{ID}")).exists());

    let inside = fixture.path("made/member");
    fs::create_dir_all(inside.join("snap")).unwrap();
    fs::create_dir_all(inside.join("wal")).unwrap();
    fs::write(inside.join("wal/0.wal"), "wal").unwrap();
    let packed = std::process::Command::new("tar")
        .args(["-C", &fixture.text("made"), "-czf", wanted.file.to_str().unwrap(), "member"])
        .status();
    assert!(packed.unwrap().success());
    let staged =
        restore_beside(&fixture.host, &wanted.site, &wanted.request(RestoreFrom::DataDir), &|_| {}).await.unwrap();
    assert_eq!(fs::read_to_string(Path::new(&staged.path).join("member/wal/0.wal")).unwrap(), "wal");
    assert_eq!(data_siblings(&wanted.site).len(), 2);
}

#[tokio::test]
async fn a_restore_works_without_an_existing_data_directory() {
    let fixture = Fixture::new().await;
    let wanted = setup(&fixture);
    fs::remove_dir_all(&wanted.site.data_dir).unwrap();
    let staged = restore_beside(&fixture.host, &wanted.site, &wanted.snapshot(), &|_| {}).await.unwrap();
    assert_eq!(fs::metadata(staged.path).unwrap().mode() & 0o7777, 0o700);
}

#[tokio::test]
#[ignore = "needs root"]
async fn lack_of_disk_space_is_reported_before_anything_is_sent() {
    let fixture = Fixture::new().await;
    let disk = super::SmallDisk::mount(&fixture.path("run"), "1m");
    let wanted = setup(&fixture);
    let error = restore_beside(&fixture.host, &wanted.site, &wanted.snapshot(), &|_| {}).await.unwrap_err();
    assert!(matches!(error, RuntimeError::Refused { refusal: Refusal::NoSpace, .. }), "{error}");
    drop(disk);
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_restore_is_staged_inside_a_mount_point() {
    let fixture = Fixture::new().await;
    let wanted = setup(&fixture);
    let disk = super::SmallDisk::mount(wanted.site.data_dir.as_ref(), "200m");
    fs::create_dir(Path::new(&wanted.site.data_dir).join("member")).unwrap();
    let staged = restore_beside(&fixture.host, &wanted.site, &wanted.snapshot(), &|_| {}).await.unwrap();
    assert_eq!(staged.path, format!("{}/member.quorate-in-{ID}", wanted.site.data_dir));
    assert!(Path::new(&staged.path).join("snap/db").exists() && Path::new(&staged.path).join("wal").is_dir());
    drop(disk);
}

#[tokio::test]
async fn a_missing_wal_directory_gets_the_owner_of_the_data() {
    let fixture = Fixture::new().await;
    let mut wanted = setup(&fixture);
    fs::create_dir_all(&wanted.site.data_dir).unwrap();
    if is_root() {
        std::os::unix::fs::chown(&wanted.site.data_dir, Some(4711), Some(4711)).unwrap();
    }
    let wal = fixture.text("wal");
    wanted.site.wal_dir = Some(wal.clone());
    restore_beside(&fixture.host, &wanted.site, &wanted.snapshot(), &|_| {}).await.unwrap();
    let owner = |path: &str| fs::metadata(path).unwrap().uid();
    assert_eq!(owner(&format!("{wal}.quorate-in-{ID}")), owner(&wanted.site.data_dir));
}

#[tokio::test]
async fn a_database_file_is_missing_until_it_is_at_its_path() {
    let fixture = Fixture::new().await;
    let site = Site { data_dir: fixture.path("its data").to_str().unwrap().to_owned(), ..fixture.stand_in("true") };
    assert!(database_is_missing(&fixture.host, &site).await.unwrap());
    fs::create_dir_all(fixture.path("its data/member/snap")).unwrap();
    assert!(database_is_missing(&fixture.host, &site).await.unwrap());
    fs::write(fixture.path("its data/member/snap/db"), "").unwrap();
    assert!(!database_is_missing(&fixture.host, &site).await.unwrap());
}
