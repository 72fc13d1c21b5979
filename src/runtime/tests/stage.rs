//! Tests staging and the preflight check.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::sync::Mutex;

use super::{Fixture, digest_of, program};
use crate::host::Sent;
use crate::runtime::*;
use crate::units::{Sha256, Version};

const NEW: Version = Version::new(3, 2, 32);

#[tokio::test]
async fn a_release_is_staged_once_and_its_digests_are_checked() {
    let fixture = Fixture::new().await;
    let programs: Vec<Program> = ["etcd", "etcdctl"]
        .into_iter()
        .map(|name| {
            let local = fixture.path(&format!("cache/{name}"));
            let digest = program(&local, name);
            Program { name: name.into(), local, digest }
        })
        .collect();
    let sent = Mutex::new(Vec::new());
    let progress = |name: &str, _| sent.lock().unwrap().push(name.to_owned());
    let staged = stage(&fixture.host, &fixture.text("store"), &NEW, &programs, &progress).await.unwrap();
    assert!(staged.iter().all(|one| matches!(one.sent, Sent::Whole(_))), "{staged:?}");
    let paths: Vec<&str> = staged.iter().map(|one| one.path.as_str()).collect();
    assert_eq!(paths, [fixture.text("store/3.2.32/etcd"), fixture.text("store/3.2.32/etcdctl")]);
    assert!(sent.lock().unwrap().contains(&"etcdctl".to_owned()));
    assert_eq!(fs::metadata(paths[0]).unwrap().permissions().mode() & 0o7777, 0o755);
    // The second time, the files exist, so nothing is sent and no progress is reported.
    sent.lock().unwrap().clear();
    let again = stage(&fixture.host, &fixture.text("store"), &NEW, &programs, &progress).await.unwrap();
    assert!(again.iter().all(|one| one.sent == Sent::AlreadyThere), "{again:?}");
    assert!(sent.lock().unwrap().is_empty());
}

fn preflight_for(fixture: &Fixture, script: &str, args: &[&str]) -> Preflight {
    let binary = fixture.path("new/etcd");
    fs::create_dir_all(binary.parent().unwrap()).unwrap();
    fs::write(&binary, format!("#!/bin/sh\n{script}\n")).unwrap();
    fs::set_permissions(&binary, fs::Permissions::from_mode(0o755)).unwrap();
    Preflight {
        binary: binary.to_str().unwrap().to_owned(),
        sha256: None,
        user: None,
        args: args.iter().map(|&arg| arg.to_owned()).collect(),
        unsupported_arch: Some("arm64".into()),
        wanted: NEW,
    }
}

#[tokio::test]
async fn arguments_are_passed_verbatim_and_the_environment_is_cleared() {
    let fixture = Fixture::new().await;
    let script =
        "for word; do echo \"<$word>\"; done >\"${0%/*}/args\"; env >\"${0%/*}/env\"; echo 'etcd Version: 3.2.32'";
    let hostile = ["--name=a b", "--data-dir", "/x$(id)`id`;*", "'\"\\", "", "-x"];
    let outcome = preflight(&fixture.host, &preflight_for(&fixture, script, &hostile)).await.unwrap();
    assert!(matches!(outcome, PreflightOutcome::Accepted { .. }), "{outcome:?}");
    let received = fs::read_to_string(fixture.path("new/args")).unwrap();
    let expected: Vec<String> =
        ["--version"].iter().chain(&hostile).chain(&["--version"]).map(|word| format!("<{word}>")).collect();
    assert_eq!(received.lines().collect::<Vec<_>>(), expected);
    let environment = fs::read_to_string(fixture.path("new/env")).unwrap();
    let etcd: Vec<_> = environment.lines().filter(|line| line.starts_with("ETCD")).collect();
    assert_eq!(etcd, ["ETCD_UNSUPPORTED_ARCH=arm64"]);
    assert!(!environment.contains("CARGO"));
}

#[tokio::test]
async fn preflight_failures_are_classified() {
    let fixture = Fixture::new().await;
    let usage = "echo 'flag provided but not defined: -enable-v2' >&2; echo Usage: >&2; exit 2";
    let outcome = preflight(&fixture.host, &preflight_for(&fixture, usage, &["--enable-v2"])).await.unwrap();
    let complaint = "flag provided but not defined: -enable-v2".to_owned();
    assert_eq!(outcome, PreflightOutcome::Rejected { code: 2, complaint });

    let other = preflight(&fixture.host, &preflight_for(&fixture, "echo 'etcd Version: 3.2.31'", &[])).await.unwrap();
    assert_eq!(other, PreflightOutcome::WrongVersion { printed: "3.2.31".into() });

    let wrong_arch = preflight_for(&fixture, "", &[]);
    fs::write(&wrong_arch.binary, b"\x7fELF not really").unwrap();
    let outcome = preflight(&fixture.host, &wrong_arch).await.unwrap();
    assert!(matches!(outcome, PreflightOutcome::NotRunnable { .. }), "{outcome:?}");

    fs::set_permissions(&wrong_arch.binary, fs::Permissions::from_mode(0o644)).unwrap();
    let error = preflight(&fixture.host, &wrong_arch).await.unwrap_err();
    assert!(matches!(error, RuntimeError::Refused { refusal: Refusal::NotExecutable, .. }), "{error}");

    let leaves_a_mark = "echo ran >\"${0%/*}/ran\"; echo 'etcd Version: 3.2.32'";
    let changed =
        Preflight { sha256: Some(Sha256::of(b"what was kept")), ..preflight_for(&fixture, leaves_a_mark, &[]) };
    let error = preflight(&fixture.host, &changed).await.unwrap_err();
    assert!(matches!(error, RuntimeError::Refused { refusal: Refusal::Digest, .. }), "{error}");
    assert!(!fixture.path("new/ran").exists(), "the binary must not have been run");
    let as_kept = Preflight { sha256: Some(digest_of(changed.binary.as_ref())), ..changed };
    assert!(matches!(preflight(&fixture.host, &as_kept).await, Ok(PreflightOutcome::Accepted { .. })));
    assert!(fixture.path("new/ran").exists());

    for arg in ["--version=false", "-version=0"] {
        let dangerous = preflight_for(&fixture, "", &[arg]);
        assert!(matches!(preflight(&fixture.host, &dangerous).await, Err(RuntimeError::Value { .. })));
    }
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_noexec_file_system_is_detected() {
    let fixture = Fixture::new().await;
    let small = super::SmallDisk::mount(&fixture.path("small"), "1m,noexec");
    let mut request = preflight_for(&fixture, "echo 'etcd Version: 3.2.32'", &[]);
    fs::copy(&request.binary, small.path.join("etcd")).unwrap();
    request.binary = small.path.join("etcd").to_str().unwrap().to_owned();
    match preflight(&fixture.host, &request).await {
        Ok(PreflightOutcome::NotRunnable { said, .. }) => assert!(said.contains("Permission denied"), "{said}"),
        Err(RuntimeError::Refused { refusal: Refusal::NotExecutable, seen, .. }) => {
            assert!(seen.contains("noexec"), "{seen}")
        }
        other => panic!("{other:?}"),
    }
}
