//! Tests saving, swapping and restoring binaries.

use std::fs;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink};

use futures_util::future::join_all;

use super::{Fixture, digest_of, is_root, program};
use crate::runtime::*;
use crate::units::{Sha256, Version};

const OLD: Version = Version::new(3, 1, 20);

struct Binaries {
    path: String,
    staged: String,
    old: Sha256,
    new: Sha256,
}

fn binaries(fixture: &Fixture) -> Binaries {
    let old = program(&fixture.path("bin/etcd"), "old build");
    let new = program(&fixture.path("store/3.2.32/etcd"), "new build");
    Binaries { path: fixture.text("bin/etcd"), staged: fixture.text("store/3.2.32/etcd"), old, new }
}

impl Binaries {
    fn swap(&self) -> Swap {
        Swap::to_staged(&self.path, &self.staged, self.old, self.new)
    }

    fn now(&self) -> Sha256 {
        digest_of(self.path.as_ref())
    }
}

fn assert_no_partial_files(fixture: &Fixture) {
    for dir in ["bin", "store/3.1.20"] {
        for entry in fs::read_dir(fixture.path(dir)).into_iter().flatten() {
            let name = entry.unwrap().file_name().into_string().unwrap();
            assert!(!name.contains("quorate-new") && !name.contains("part"), "{dir}/{name}");
        }
    }
}

async fn swap_binary(host: &crate::host::Host, swap: &Swap) -> Result<(SwapState, PreparedSwap), RuntimeError> {
    let prepared = prepare_swap(host, swap, None).await?;
    Ok((commit_swap(host, &prepared).await?, prepared))
}

#[tokio::test]
async fn a_file_is_replaced_in_one_rename_and_keeps_its_owner_and_mode() {
    let fixture = Fixture::new().await;
    let b = binaries(&fixture);
    fs::set_permissions(&b.path, fs::Permissions::from_mode(0o710)).unwrap();
    if is_root() {
        std::os::unix::fs::chown(&b.path, Some(12345), Some(54321)).unwrap();
    }
    let before = fs::metadata(&b.path).unwrap();
    let prepared = prepare_swap(&fixture.host, &b.swap(), None).await.unwrap();
    assert_eq!(b.now(), b.old, "preparing changes nothing");
    assert_eq!(commit_swap(&fixture.host, &prepared).await.unwrap(), SwapState::Swapped);
    assert_eq!(b.now(), b.new);
    let after = fs::metadata(&b.path).unwrap();
    assert_eq!((before.uid(), before.gid(), before.mode()), (after.uid(), after.gid(), after.mode()));
    assert_no_partial_files(&fixture);
    // Each step can be repeated.
    assert_eq!(commit_swap(&fixture.host, &prepared).await.unwrap(), SwapState::Already);
    let (state, prepared) = swap_binary(&fixture.host, &b.swap()).await.unwrap();
    assert_eq!((state, prepared.already), (SwapState::Already, true));
}

#[tokio::test]
async fn a_link_is_retargeted_and_restored() {
    let fixture = Fixture::new().await;
    let mut b = binaries(&fixture);
    fs::create_dir_all(fixture.path("link")).unwrap();
    symlink("../bin/etcd", fixture.path("link/etcd")).unwrap();
    b.path = fixture.text("link/etcd");
    let kept = keep_binary(&fixture.host, &b.path, b.old, &fixture.text("store"), &OLD).await.unwrap();
    let (state, _) = swap_binary(&fixture.host, &b.swap()).await.unwrap();
    assert_eq!(state, SwapState::Swapped);
    assert_eq!(fs::read_link(&b.path).unwrap().to_str().unwrap(), b.staged);
    assert_eq!(digest_of(&fixture.path("bin/etcd")), b.old, "the link's old target is unchanged");

    let mut back = SwapBack {
        path: b.path.clone(),
        kept: kept.clone(),
        old_target: Some("../bin/etcd".to_owned()),
        old: b.old,
        new: b.new,
    };
    assert_eq!(swap_back(&fixture.host, &back).await.unwrap(), SwapState::Swapped);
    assert_eq!(fs::read_link(&b.path).unwrap().to_str().unwrap(), "../bin/etcd");
    // The old target is gone, so the saved binary is used.
    swap_binary(&fixture.host, &b.swap()).await.unwrap();
    fs::remove_file(fixture.path("bin/etcd")).unwrap();
    back.old_target = Some("../bin/etcd".to_owned());
    assert_eq!(swap_back(&fixture.host, &back).await.unwrap(), SwapState::Swapped);
    assert_eq!(fs::read_link(&b.path).unwrap().to_str().unwrap(), kept);
}

#[tokio::test]
async fn the_old_binary_is_saved_and_restored() {
    let fixture = Fixture::new().await;
    let b = binaries(&fixture);
    let store = fixture.text("store");
    let kept = keep_binary(&fixture.host, &b.path, b.old, &store, &OLD).await.unwrap();
    assert_eq!(kept, format!("{store}/3.1.20/etcd"));
    let inode = fs::metadata(&kept).unwrap().ino();
    keep_binary(&fixture.host, &b.path, b.old, &store, &OLD).await.unwrap();
    assert_eq!(fs::metadata(&kept).unwrap().ino(), inode, "it is not copied again");
    assert_eq!(find_kept(&fixture.host, b.old, &store, &OLD).await.unwrap().as_ref(), Some(&kept));
    assert_eq!(find_kept(&fixture.host, b.new, &store, &OLD).await.unwrap(), None);
    swap_binary(&fixture.host, &b.swap()).await.unwrap();
    let back = SwapBack { path: b.path.clone(), kept, old_target: None, old: b.old, new: b.new };
    assert_eq!(swap_back(&fixture.host, &back).await.unwrap(), SwapState::Swapped);
    assert_eq!(b.now(), b.old);
    assert_eq!(swap_back(&fixture.host, &back).await.unwrap(), SwapState::Already);
    assert_no_partial_files(&fixture);
}

#[tokio::test]
async fn preparing_keeps_the_old_binary_and_the_swap_leaves_it_alone() {
    let fixture = Fixture::new().await;
    let b = binaries(&fixture);
    let store = fixture.text("store");
    let keep = Keep { store: &store, version: &OLD };
    let prepared = prepare_swap(&fixture.host, &b.swap(), Some(&keep)).await.unwrap();
    let kept = prepared.kept.clone().unwrap();
    assert_eq!(kept, format!("{store}/3.1.20/etcd"));
    assert_eq!(digest_of(kept.as_ref()), b.old);
    assert_eq!(commit_swap(&fixture.host, &prepared).await.unwrap(), SwapState::Swapped);
    assert_eq!((b.now(), digest_of(kept.as_ref())), (b.new, b.old));
    // Writing to the new file does not affect the saved one. The staged file may be the same inode, which its digest
    // reveals.
    fs::write(&b.path, "written over").unwrap();
    assert_eq!(digest_of(kept.as_ref()), b.old);
    let back = SwapBack { path: b.path.clone(), kept, old_target: None, old: b.old, new: b.new };
    fs::remove_file(&b.path).unwrap();
    swap_back(&fixture.host, &back).await.unwrap();
    let error = swap_binary(&fixture.host, &b.swap()).await.unwrap_err();
    assert!(matches!(error, RuntimeError::Refused { refusal: Refusal::Digest, .. }), "{error}");
}

/// The digest file is in the format that `sha256sum -c` reads.
#[tokio::test]
async fn a_saved_binary_has_a_digest_file_until_it_is_replaced() {
    let fixture = Fixture::new().await;
    let b = binaries(&fixture);
    let store = fixture.text("store");
    let kept = keep_binary(&fixture.host, &b.path, b.old, &store, &OLD).await.unwrap();
    let digest_file = format!("{kept}.sha256");
    assert_eq!(fs::read_to_string(&digest_file).unwrap(), format!("{}  etcd\n", b.old));
    let other = Program { name: "etcd".to_owned(), local: b.staged.clone().into(), digest: b.new };
    stage(&fixture.host, &store, &OLD, &[other], &|_, _| ()).await.unwrap();
    assert!(!fs::exists(&digest_file).unwrap());
}

/// Members on one host, whose binaries are hard links to one file, save it concurrently to an empty store.
#[tokio::test]
async fn hard_linked_binaries_can_be_saved_concurrently() {
    let fixture = Fixture::new().await;
    let b = binaries(&fixture);
    let names: Vec<String> = (0..8).map(|number| format!("{}-{number}", b.path)).collect();
    for name in &names {
        fs::hard_link(&b.path, name).unwrap();
    }
    let store = fixture.text("store");
    for _ in 0..5 {
        let kept =
            join_all(names.iter().map(async |name| keep_binary(&fixture.host, name, b.old, &store, &OLD).await)).await;
        for kept in kept {
            assert_eq!(digest_of(kept.unwrap().as_ref()), b.old);
        }
        assert_no_partial_files(&fixture);
        fs::remove_dir_all(&store).unwrap();
    }
}

#[tokio::test]
async fn an_overwritten_saved_binary_is_not_mistaken_for_the_old_one() {
    let fixture = Fixture::new().await;
    let b = binaries(&fixture);
    let store = fixture.text("store");
    let keep = Keep { store: &store, version: &OLD };
    prepare_swap(&fixture.host, &b.swap(), Some(&keep)).await.unwrap();
    fs::write(&b.path, "written over in place").unwrap();
    assert_eq!(find_kept(&fixture.host, b.old, &store, &OLD).await.unwrap(), None);
    let error = prepare_swap(&fixture.host, &b.swap(), Some(&keep)).await.unwrap_err();
    assert!(matches!(error, RuntimeError::Refused { refusal: Refusal::Digest, .. }), "{error}");
}

#[tokio::test]
async fn another_build_of_the_same_version_is_kept_beside_the_staged_one() {
    let fixture = Fixture::new().await;
    let b = binaries(&fixture);
    let store = fixture.text("store");
    let staged = program(&fixture.path("store/3.1.20/etcd"), "upstream's build");
    let kept = keep_binary(&fixture.host, &b.path, b.old, &store, &OLD).await.unwrap();
    assert_eq!(kept, format!("{store}/3.1.20/etcd.{}", b.old.short()));
    assert_eq!(digest_of(&fixture.path("store/3.1.20/etcd")), staged);
    assert_eq!(find_kept(&fixture.host, b.old, &store, &OLD).await.unwrap(), Some(kept));
}

#[tokio::test]
async fn an_externally_replaced_binary_is_not_touched() {
    let fixture = Fixture::new().await;
    let b = binaries(&fixture);
    let refused = |error: &RuntimeError| matches!(error, RuntimeError::Refused { refusal: Refusal::Digest, .. });
    let prepared = prepare_swap(&fixture.host, &b.swap(), None).await.unwrap();
    let other = program(&fixture.path("bin/etcd"), "a third build");
    let error = commit_swap(&fixture.host, &prepared).await.unwrap_err();
    assert!(refused(&error), "{error}");
    assert!(refused(&prepare_swap(&fixture.host, &b.swap(), None).await.unwrap_err()));
    assert!(refused(&keep_binary(&fixture.host, &b.path, b.old, &fixture.text("store"), &OLD).await.unwrap_err()));
    assert_eq!(b.now(), other);
    assert_no_partial_files(&fixture);
}

#[tokio::test]
async fn prepared_files_are_verified_again_if_they_changed() {
    let fixture = Fixture::new().await;
    let b = binaries(&fixture);
    let prepared = prepare_swap(&fixture.host, &b.swap(), None).await.unwrap();
    fs::write(fixture.path("bin/.etcd.quorate-new"), "torn").unwrap();
    let error = commit_swap(&fixture.host, &prepared).await.unwrap_err();
    assert!(matches!(error, RuntimeError::Refused { refusal: Refusal::Digest, .. }), "{error}");
    discard_swap(&fixture.host, &b.path).await.unwrap();
    discard_swap(&fixture.host, &b.path).await.unwrap();
    let error = commit_swap(&fixture.host, &prepared).await.unwrap_err();
    assert!(matches!(error, RuntimeError::Refused { refusal: Refusal::NotPrepared, .. }), "{error}");
    assert_eq!(b.now(), b.old);
    // It may have been a hard link to the staged file.
    program(b.staged.as_ref(), "new build");
    // A rewritten file with the same contents still counts as the old binary.
    let prepared = prepare_swap(&fixture.host, &b.swap(), None).await.unwrap();
    program(&fixture.path("bin/etcd"), "old build");
    assert_eq!(commit_swap(&fixture.host, &prepared).await.unwrap(), SwapState::Swapped);
}

#[tokio::test]
async fn a_staged_file_with_the_wrong_digest_is_never_installed() {
    let fixture = Fixture::new().await;
    let b = binaries(&fixture);
    program(&fixture.path("store/3.2.32/etcd"), "flipped");
    let error = swap_binary(&fixture.host, &b.swap()).await.unwrap_err();
    assert!(matches!(error, RuntimeError::Refused { refusal: Refusal::Digest, .. }), "{error}");
    assert_eq!(b.now(), b.old);
    assert_no_partial_files(&fixture);
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_full_disk_is_found_before_the_stop_and_leaves_nothing_behind() {
    let fixture = Fixture::new().await;
    let mut b = binaries(&fixture);
    let small = super::SmallDisk::mount(&fixture.path("small"), "200k");
    fs::copy(&b.path, small.path.join("etcd")).unwrap();
    fs::set_permissions(small.path.join("etcd"), fs::Permissions::from_mode(0o755)).unwrap();
    b.path = small.path.join("etcd").to_str().unwrap().to_owned();
    let error = prepare_swap(&fixture.host, &b.swap(), None).await.unwrap_err();
    assert!(matches!(error, RuntimeError::Refused { refusal: Refusal::NoSpace, .. }), "{error}");
    let names: Vec<_> = fs::read_dir(&small.path).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    assert_eq!(names, ["etcd"]);
    assert_eq!(b.now(), b.old);
}

struct Swapped {
    b: Binaries,
    back: SwapBack,
}

/// Installs the new binary and saves the old one.
async fn swapped(fixture: &Fixture) -> Swapped {
    let b = binaries(fixture);
    let store = fixture.text("store");
    let prepared = prepare_swap(&fixture.host, &b.swap(), Some(&Keep { store: &store, version: &OLD })).await.unwrap();
    commit_swap(&fixture.host, &prepared).await.unwrap();
    let kept = prepared.kept.unwrap();
    let back = SwapBack { path: b.path.clone(), kept, old_target: None, old: b.old, new: b.new };
    Swapped { b, back }
}

#[tokio::test]
async fn the_old_binary_is_restored_if_the_file_is_missing() {
    let fixture = Fixture::new().await;
    let Swapped { b, back } = swapped(&fixture).await;
    fs::remove_file(&b.path).unwrap();
    assert_eq!(swap_back(&fixture.host, &back).await.unwrap(), SwapState::Swapped);
    assert_eq!(b.now(), b.old);
    assert_eq!(fs::metadata(&b.path).unwrap().mode() & 0o777, 0o755);
    // The same applies if it was a symbolic link.
    fs::remove_file(&b.path).unwrap();
    let link = SwapBack { old_target: Some("../gone/etcd".to_owned()), ..back.clone() };
    assert_eq!(swap_back(&fixture.host, &link).await.unwrap(), SwapState::Swapped);
    assert_eq!(fs::read_link(&b.path).unwrap().to_str().unwrap(), back.kept);
    assert_no_partial_files(&fixture);
}

#[tokio::test]
async fn a_rollback_does_not_overwrite_an_externally_installed_binary() {
    let fixture = Fixture::new().await;
    let Swapped { b, back } = swapped(&fixture).await;
    let other = program(&fixture.path("bin/etcd"), "a third build");
    let error = swap_back(&fixture.host, &back).await.unwrap_err();
    assert!(matches!(error, RuntimeError::Refused { refusal: Refusal::Digest, .. }), "{error}");
    assert_eq!(b.now(), other);
}

#[tokio::test]
async fn a_corrupt_saved_binary_is_never_restored() {
    let fixture = Fixture::new().await;
    let Swapped { b, back } = swapped(&fixture).await;
    fs::write(&back.kept, "torn").unwrap();
    let error = swap_back(&fixture.host, &back).await.unwrap_err();
    assert!(matches!(error, RuntimeError::Refused { refusal: Refusal::Digest, .. }), "{error}");
    assert_eq!(b.now(), b.new);
}

#[tokio::test]
#[ignore = "needs root"]
async fn restoring_needs_no_disk_space() {
    let fixture = Fixture::new().await;
    let small = super::SmallDisk::mount(&fixture.path("small"), "4m");
    let on_disk = |name: &str| small.path.join(name).to_str().unwrap().to_owned();
    let old = program(&small.path.join("etcd"), "old build");
    let new = program(&fixture.path("staged/etcd"), "new build");
    let swap = Swap::to_staged(&on_disk("etcd"), &fixture.text("staged/etcd"), old, new);
    let store = on_disk("store");
    let prepared = prepare_swap(&fixture.host, &swap, Some(&Keep { store: &store, version: &OLD })).await.unwrap();
    commit_swap(&fixture.host, &prepared).await.unwrap();
    let kept = prepared.kept.unwrap();
    // The service account may own the file. The saved binary is unchanged.
    for owner in [0, 12345] {
        std::os::unix::fs::chown(on_disk("etcd"), Some(owner), Some(owner)).unwrap();
        let filled = std::process::Command::new("sh")
            .args(["-c", "cat /dev/zero >\"$1\"", "sh", &on_disk("filler")])
            .stderr(std::process::Stdio::null())
            .status()
            .unwrap();
        assert!(!filled.success(), "the disk is full");
        let back = SwapBack { path: on_disk("etcd"), kept: kept.clone(), old_target: None, old, new };
        assert_eq!(swap_back(&fixture.host, &back).await.unwrap(), SwapState::Swapped);
        assert_eq!(digest_of(on_disk("etcd").as_ref()), old);
        fs::remove_file(on_disk("filler")).unwrap();
        let prepared = prepare_swap(&fixture.host, &swap, None).await.unwrap();
        commit_swap(&fixture.host, &prepared).await.unwrap();
    }
}
