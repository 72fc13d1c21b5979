//! Tests staging, installing, saving and restoring settings files, including after an interruption.

use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};

use proptest::prelude::*;

use super::Fixture;
use crate::facts::settings::{FileEdit, SettingsFile, SettingsKind};
use crate::runtime::*;

const OLD: &str = "--name=m1\n--debug\n--data-dir=/srv/a b\\c $X\n";
const NEW: &str = "--name=m1\n--log-level=debug\n--data-dir=/srv/a b\\c $X\n";

fn edit(path: &str, old: &str, new: &str) -> FileEdit {
    let file = SettingsFile { path: path.to_owned(), kind: SettingsKind::Arguments, text: old.to_owned() };
    FileEdit::between(&file, new).unwrap()
}

fn keep(fixture: &Fixture) -> KeepSettings {
    KeepSettings { path: fixture.text("store/3.4.23/settings.m1.0123"), note: "{\"a\": \"it's $HOME\"}".to_owned() }
}

/// Writes a file with this text that other users cannot read.
fn file(fixture: &Fixture, text: &str) -> String {
    let path = fixture.text("args");
    fs::write(&path, text).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o640)).unwrap();
    path
}

fn read(path: &str) -> String {
    fs::read_to_string(path).unwrap()
}

fn assert_nothing_staged(fixture: &Fixture) {
    assert!(!fixture.path(".args.quorate-new").exists());
}

#[tokio::test]
async fn a_staged_file_can_be_discarded() {
    let fixture = Fixture::new().await;
    let path = file(&fixture, OLD);
    let edit = edit(&path, OLD, NEW);
    stage_settings(&fixture.host, &edit, &keep(&fixture)).await.unwrap();
    assert!(fixture.path(".args.quorate-new").exists());
    fixture.host.discard_settings(&edit).await.unwrap();
    assert_nothing_staged(&fixture);
    assert_eq!(read(&path), OLD);
}

#[tokio::test]
async fn the_new_file_replaces_the_old_one_which_is_saved_with_its_mode() {
    let fixture = Fixture::new().await;
    let path = file(&fixture, OLD);
    let edit = edit(&path, OLD, NEW);
    let keep = keep(&fixture);
    assert_eq!(stage_settings(&fixture.host, &edit, &keep).await.unwrap(), SettingsState::Ready);
    assert_eq!(read(&path), OLD, "staging does not change the file");
    assert_eq!(place_settings(&fixture.host, &edit, &keep).await.unwrap(), SettingsState::Changed);
    assert_eq!(read(&path), NEW);
    assert_eq!(read(&keep.path), OLD);
    assert_eq!(read(&format!("{}.json", keep.path)).trim_end(), keep.note);
    for path in [&path, &keep.path] {
        assert_eq!(fs::metadata(path).unwrap().permissions().mode() & 0o777, 0o640, "{path}");
    }
    assert_eq!(place_settings(&fixture.host, &edit, &keep).await.unwrap(), SettingsState::Already);
    let back = edit.reversed();
    assert_eq!(restore_settings(&fixture.host, &back, &keep.path).await.unwrap(), SettingsState::Changed);
    assert_eq!(read(&path), OLD);
    assert_eq!(restore_settings(&fixture.host, &back, &keep.path).await.unwrap(), SettingsState::Already);
    assert_nothing_staged(&fixture);
}

#[tokio::test]
async fn an_interrupted_edit_is_resumed() {
    let fixture = Fixture::new().await;
    let path = file(&fixture, OLD);
    let edit = edit(&path, OLD, NEW);
    let keep = keep(&fixture);
    // Nothing was staged, or only part of the file was.
    for half in [None, Some("--name=m1\n--lo")] {
        fs::write(&path, OLD).unwrap();
        if let Some(half) = half {
            fs::write(fixture.path(".args.quorate-new"), half).unwrap();
        }
        assert_eq!(place_settings(&fixture.host, &edit, &keep).await.unwrap(), SettingsState::Changed);
        assert_eq!(read(&path), NEW);
        assert_nothing_staged(&fixture);
    }
    // The file was installed, but the staged copy was left behind.
    fs::write(fixture.path(".args.quorate-new"), NEW).unwrap();
    assert_eq!(place_settings(&fixture.host, &edit, &keep).await.unwrap(), SettingsState::Already);
    assert_nothing_staged(&fixture);
}

#[tokio::test]
async fn an_externally_changed_file_is_not_touched() {
    let fixture = Fixture::new().await;
    let path = file(&fixture, "--name=m1\n--debug=false\n");
    let edit = edit(&path, OLD, NEW);
    for result in [
        stage_settings(&fixture.host, &edit, &keep(&fixture)).await,
        place_settings(&fixture.host, &edit, &keep(&fixture)).await,
        restore_settings(&fixture.host, &edit.reversed(), "/nothing").await,
    ] {
        assert!(matches!(result, Err(RuntimeError::Refused { refusal: Refusal::Digest, .. })), "{result:?}");
    }
    assert_eq!(read(&path), "--name=m1\n--debug=false\n");
    assert!(!fixture.path("store").exists(), "nothing was saved");
    fs::remove_file(&path).unwrap();
    let result = place_settings(&fixture.host, &edit, &keep(&fixture)).await;
    assert!(matches!(result, Err(RuntimeError::Refused { refusal: Refusal::Missing, .. })), "{result:?}");
}

#[tokio::test]
async fn a_links_target_is_edited_and_the_link_stays() {
    let fixture = Fixture::new().await;
    let path = file(&fixture, OLD);
    let link = fixture.text("link");
    symlink(&path, &link).unwrap();
    place_settings(&fixture.host, &edit(&link, OLD, NEW), &keep(&fixture)).await.unwrap();
    assert_eq!(read(&path), NEW);
    assert!(fs::symlink_metadata(&link).unwrap().is_symlink());
}

#[tokio::test]
#[ignore = "needs root"]
async fn restoring_needs_no_disk_space() {
    let fixture = Fixture::new().await;
    let small = super::SmallDisk::mount(&fixture.path("small"), "4m");
    let on_disk = |name: &str| small.path.join(name).to_str().unwrap().to_owned();
    fs::write(on_disk("args"), OLD).unwrap();
    let edit = edit(&on_disk("args"), OLD, NEW);
    let keep = KeepSettings { path: on_disk("store/settings.m1.0123"), note: String::new() };
    place_settings(&fixture.host, &edit, &keep).await.unwrap();
    let filled = std::process::Command::new("sh")
        .args(["-c", "cat /dev/zero >\"$1\"", "sh", &on_disk("filler")])
        .stderr(std::process::Stdio::null())
        .status()
        .unwrap();
    assert!(!filled.success(), "the disk is full");
    let back = restore_settings(&fixture.host, &edit.reversed(), &keep.path).await;
    assert_eq!(back.unwrap(), SettingsState::Changed);
    assert_eq!(read(&on_disk("args")), OLD);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]
    /// The shell produces exactly the planned lines, with and without a trailing newline.
    #[test]
    fn the_host_edits_a_file_exactly_as_planned(
        old in proptest::collection::vec("[ab\\\\ \t\r'\"$%*-]{0,3}", 0..9),
        new in proptest::collection::vec("[ab\\\\ \t\r'\"$%*-]{0,3}", 0..9),
    ) {
        let old = old.join("\n");
        let new = new.join("\n");
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let edited = runtime.block_on(async {
            let fixture = Fixture::new().await;
            let path = file(&fixture, &old);
            let edit = edit(&path, &old, &new);
            place_settings(&fixture.host, &edit, &keep(&fixture)).await.unwrap();
            let edited = read(&path);
            restore_settings(&fixture.host, &edit.reversed(), "/nothing").await.unwrap();
            (edited, read(&path))
        });
        prop_assert_eq!(edited, (new, old));
    }
}
