//! Tests that leftovers are found by name, and removed only if they are quorate's and unused.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use super::{Fixture, program};
use crate::runtime::*;

const POINT: &str = "quorate-20260101T000000Z-aa-v3.1.20";

/// Creates a store, and a member whose data and WAL directories have unusual names.
fn odd_site(fixture: &Fixture) -> (Site, String) {
    let store = fixture.text("my store");
    let binary = fixture.path("bin/etcd");
    program(&binary, "");
    for dir in ["my data", "my wal [1]"] {
        fs::create_dir_all(fixture.path(dir)).unwrap();
    }
    fs::create_dir_all(&store).unwrap();
    let site = Site {
        service: Service::Process { dir: fixture.text("bin") },
        binary: binary.display().to_string(),
        data_dir: fixture.text("my data"),
        wal_dir: Some(fixture.text("my wal [1]")),
    };
    (site, store)
}

fn make_dir(fixture: &Fixture, name: &str) -> String {
    fs::create_dir_all(fixture.path(name)).unwrap();
    fs::write(fixture.path(name).join("x"), vec![7; 100_000]).unwrap();
    fixture.text(name)
}

async fn found(fixture: &Fixture, site: &Site, store: &str) -> Vec<(String, LeftoverKind)> {
    let here = fixture.path("").display().to_string();
    let all = leftovers(&fixture.host, site, store).await.unwrap();
    let mut all: Vec<_> = all
        .into_iter()
        // Ignore the backups of other tests that run on this machine.
        .filter_map(|left| Some((left.path.strip_prefix(&here)?.to_owned(), left.kind)))
        .collect();
    all.sort_by(|one, other| one.0.cmp(&other.0));
    all
}

#[tokio::test]
async fn only_quorates_leftovers_are_found() {
    let fixture = Fixture::new().await;
    let (site, store) = odd_site(&fixture);
    let version: crate::units::Version = "3.1.20".parse().unwrap();
    let point = LeftoverKind::RollbackPoint { run: "20260101T000000Z-aa".to_owned(), version: version.clone() };
    for name in [
        &format!("my data.{POINT}"),
        &format!("my wal [1].{POINT}"),
        &format!("my data.part.{POINT}"),
        "my store/3.1.20",
        "my data.quorate-replaced-r2",
        // These are not quorate's.
        "my data.bak",
        "my data 2.quorate-x",
        "my store/notes",
        "my store/.hidden",
        "my wal 1.quorate-x",
        "my data.quorate-two words",
    ] {
        make_dir(&fixture, name);
    }
    let marker = format!("my data.{POINT}.json");
    for file in [&marker, "my data.quorate-r0-v1.0.0.json", "my store/3.1.20/etcd.part-01", "bin/.etcd.quorate-new"] {
        fs::write(fixture.path(file), "{}").unwrap();
    }
    symlink(fixture.path("my data.bak"), fixture.path("my data.quorate-r9-v3.1.20")).unwrap();
    symlink(fixture.path("my data.bak"), fixture.path("my store/3.9.9")).unwrap();
    let part = LeftoverKind::Part;
    assert_eq!(
        found(&fixture, &site, &store).await,
        [
            ("bin/.etcd.quorate-new".to_owned(), part.clone()),
            (format!("my data.part.{POINT}"), part.clone()),
            (format!("my data.{POINT}"), point.clone()),
            ("my data.quorate-r0-v1.0.0.json".to_owned(), part.clone()),
            ("my data.quorate-replaced-r2".to_owned(), LeftoverKind::Replaced { run: "r2".to_owned() }),
            ("my store/3.1.20".to_owned(), LeftoverKind::Release { version }),
            ("my store/3.1.20/etcd.part-01".to_owned(), part),
            (format!("my wal [1].{POINT}"), point),
        ]
    );
    let paths: Vec<String> =
        found(&fixture, &site, &store).await.into_iter().map(|(path, _)| fixture.text(&path)).collect();
    let removed = remove_leftovers(&fixture.host, &site, &store, &paths).await.unwrap();
    assert_eq!((removed.gone.len(), removed.kept), (8, Vec::new()));
    assert!(found(&fixture, &site, &store).await.is_empty());
    assert!(!fixture.path(&marker).exists(), "the marker file is removed with its rollback point");
    for stays in [
        "my data.bak/x",
        "my data 2.quorate-x/x",
        "my store/notes/x",
        "my data.quorate-two words/x",
        "my wal 1.quorate-x/x",
    ] {
        assert!(fixture.path(stays).exists(), "{stays}");
    }
}

#[tokio::test]
async fn only_unused_quorate_leftovers_can_be_removed() {
    let fixture = Fixture::new().await;
    let (site, store) = odd_site(&fixture);
    let others = [
        make_dir(&fixture, "my data"),
        make_dir(&fixture, "my data.bak"),
        make_dir(&fixture, "my store/notes"),
        format!("{store}/3.1.20/../notes"),
        format!("{}.quorate-x/../../etc", site.data_dir),
        fixture.text(""),
        store.clone(),
        "/var/tmp".to_owned(),
        "/".to_owned(),
    ];
    let removed = remove_leftovers(&fixture.host, &site, &store, &others).await.unwrap();
    assert!(removed.gone.iter().all(|path| !Path::new(path).exists()), "{removed:?}");
    for path in &others[..3] {
        assert!(Path::new(path).join("x").exists(), "{path}");
    }
    // Two things are in use: a release that the member's binary links to, and a copy that a process has open.
    let kept_binary = fixture.path("my store/3.2.32/etcd");
    program(&kept_binary, "new");
    fs::remove_file(&site.binary).unwrap();
    symlink(&kept_binary, &site.binary).unwrap();
    let point = make_dir(&fixture, &format!("my data.{POINT}"));
    let open = fs::File::open(Path::new(&point).join("x")).unwrap();
    let release = fixture.text("my store/3.2.32");
    assert!(found(&fixture, &site, &store).await.contains(&("my store/3.2.32".to_owned(), LeftoverKind::UsedRelease)));
    let removed = remove_leftovers(&fixture.host, &site, &store, &[release, point.clone()]).await.unwrap();
    assert_eq!((removed.gone.len(), removed.kept.len()), (0, 2), "{removed:?}");
    assert!(removed.kept[1].contains("has it open"), "{removed:?}");
    assert!(kept_binary.exists() && Path::new(&point).exists());
    drop(open);
    // Nothing next to the data is removed while it is being replaced.
    fs::write(fixture.path("my data.quorate-replacing"), "{}").unwrap();
    let removed = remove_leftovers(&fixture.host, &site, &store, std::slice::from_ref(&point)).await.unwrap();
    assert_eq!(removed.gone, Vec::<String>::new());
    fs::remove_file(fixture.path("my data.quorate-replacing")).unwrap();
    let removed = remove_leftovers(&fixture.host, &site, &store, std::slice::from_ref(&point)).await.unwrap();
    assert_eq!(removed.gone, [point]);
}

#[tokio::test]
async fn leftovers_inside_the_data_directory_are_found_and_removed() {
    let fixture = Fixture::new().await;
    let (site, store) = odd_site(&fixture);
    let run = || "r2".to_owned();
    let expected = [
        ("my data.quorate-trial-5f2a", LeftoverKind::Trial),
        ("my data/member.part.quorate-in-r2", LeftoverKind::Part),
        ("my data/member.quorate-in-r2", LeftoverKind::Incoming { run: run() }),
        ("my data/member.quorate-replaced-r2", LeftoverKind::Replaced { run: run() }),
        ("my data/member.quorate-replaced-r2.2", LeftoverKind::Replaced { run: run() }),
        ("my data/member.quorate-restoring-r2", LeftoverKind::Incoming { run: run() }),
        ("my data/member.quorate-trial-5f2a", LeftoverKind::Trial),
    ];
    let paths: Vec<String> = expected.iter().map(|(name, _)| make_dir(&fixture, name)).collect();
    let others = ["my data/member", "my data/member.bak", "my data/member/snap.quorate-in-r2"];
    let others = others.map(|name| make_dir(&fixture, name));
    assert_eq!(found(&fixture, &site, &store).await, expected.map(|(name, kind)| (name.to_owned(), kind)));

    // An unfinished replacement needs everything but the trials.
    fs::write(fixture.path("my data.quorate-replacing"), "{}").unwrap();
    let removed = remove_leftovers(&fixture.host, &site, &store, &paths).await.unwrap();
    assert_eq!(
        removed.gone,
        ["my data.quorate-trial-5f2a", "my data/member.quorate-trial-5f2a"].map(|name| fixture.text(name))
    );
    fs::remove_file(fixture.path("my data.quorate-replacing")).unwrap();

    let all = [paths.as_slice(), &others].concat();
    let removed = remove_leftovers(&fixture.host, &site, &store, &all).await.unwrap();
    assert_eq!((removed.gone, removed.kept.len()), (paths, others.len()));
    assert_eq!(found(&fixture, &site, &store).await, []);
    assert!(others.iter().all(|path| Path::new(path).join("x").exists()));
}
