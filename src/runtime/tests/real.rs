//! Tests all operations on one member, with real etcd as a plain process.

use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::{Fixture, digest_of, until};
use crate::etcd::testing::free_port;
use crate::runtime::*;
use crate::spec::model::Runtime;
use crate::units::Version;
use crate::units::timestamp::time;

const LONG: Duration = Duration::from_secs(30);

/// The etcd binaries in `QUORATE_TEST_ETCD`, oldest first.
pub(super) fn releases() -> Vec<(Version, PathBuf)> {
    let dir = std::env::var_os("QUORATE_TEST_ETCD").expect("QUORATE_TEST_ETCD is not set");
    let mut found: Vec<(Version, PathBuf)> = std::fs::read_dir(dir)
        .unwrap()
        .flatten()
        .filter_map(|entry| {
            let version = entry.file_name().to_str()?.parse().ok()?;
            let etcd = entry.path().join("etcd");
            etcd.is_file().then_some((version, etcd))
        })
        .collect();
    found.sort();
    assert!(found.len() >= 2, "QUORATE_TEST_ETCD must hold at least two versions");
    found
}

pub(super) fn program(local: &Path) -> Program {
    Program { name: "etcd".into(), local: local.to_owned(), digest: digest_of(local) }
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn a_real_member_is_created_upgraded_and_rolled_back() {
    let releases = releases();
    for pair in releases.windows(2) {
        upgrade_one(&pair[0], &pair[1]).await;
    }
}

async fn upgrade_one((old_version, old): &(Version, PathBuf), (new_version, new): &(Version, PathBuf)) {
    let fixture = Fixture::new().await;
    let runtime = Runtime::Process(fixture.runtime());
    let store = layout(&runtime).store_dir().unwrap();
    let quiet = |_: &str, _| {};
    stage(&fixture.host, &store, old_version, &[program(old)], &quiet).await.unwrap();
    stage(&fixture.host, &store, new_version, &[program(new)], &quiet).await.unwrap();
    let client = free_port();
    let peer = free_port();
    let url = |port: u16| vec![format!("http://127.0.0.1:{port}")];
    let spec = CreateSpec {
        name: "m1".parse().unwrap(),
        runtime,
        version: old_version.clone(),
        data_dir: None,
        listen_client_urls: url(client),
        advertise_client_urls: url(client),
        listen_peer_urls: url(peer),
        advertise_peer_urls: url(peer),
        initial_cluster: vec![("m1".parse().unwrap(), url(peer).remove(0))],
        token: "runtime-test".into(),
        settings: BTreeMap::new(),
        environment: BTreeMap::new(),
        tells_ready: true,
        unit_template: None,
        joins: false,
        copied: None,
    };
    let site = super::create(&fixture.host, &spec, &Templates::default()).await.unwrap();
    let staged = staged_path(&store, new_version, "etcd");

    let mut check = Preflight {
        binary: staged.clone(),
        sha256: Some(digest_of(new)),
        user: None,
        args: member_args(&spec).unwrap(),
        unsupported_arch: None,
        wanted: new_version.clone(),
    };
    let accepted = preflight(&fixture.host, &check).await.unwrap();
    assert!(matches!(accepted, PreflightOutcome::Accepted { .. }), "{new_version}: {accepted:?}");
    check.args.push("--no-such-flag=1".into());
    let rejected = preflight(&fixture.host, &check).await.unwrap();
    assert!(
        matches!(&rejected, PreflightOutcome::Rejected { code: 2, complaint } if complaint.contains("no-such-flag")),
        "{new_version}: {rejected:?}"
    );

    start_and_wait(&fixture, &site, client).await;
    let error = copy_data_dir(&fixture.host, &site, &request(old_version), LONG, &|_| {}).await.unwrap_err();
    assert!(
        matches!(error, RuntimeError::Refused { refusal: Refusal::Busy, .. }),
        "{old_version} locks its data: {error}"
    );

    let old_digest = digest_of(old);
    let new_digest = digest_of(new);
    let kept = keep_binary(&fixture.host, &site.binary, old_digest, &store, old_version).await.unwrap();
    let swap = Swap::to_staged(&site.binary, &staged, old_digest, new_digest);
    let prepared = prepare_swap(&fixture.host, &swap, None).await.unwrap();

    let started_at = Instant::now();
    stop_cleanly(&fixture, &site).await;
    let gone = started_at.elapsed();
    commit_swap(&fixture.host, &prepared).await.unwrap();
    let swapped = started_at.elapsed();
    let outcome = member_runtime(&fixture.host, &site).start(Duration::ZERO).await.unwrap();
    assert!(matches!(outcome, StartOutcome::Running(_)), "{new_version}: {outcome:?}");
    let started = started_at.elapsed();
    eprintln!("{old_version} -> {new_version}: gone {gone:?}, swapped {swapped:?}, started {started:?}");
    reachable(client).await;
    assert_runs(&fixture, &site, new).await;

    stop_cleanly(&fixture, &site).await;
    copy_data_dir(&fixture.host, &site, &request(new_version), LONG, &|_| {}).await.unwrap();
    let back = SwapBack { path: site.binary.clone(), kept, old_target: None, old: old_digest, new: new_digest };
    swap_back(&fixture.host, &back).await.unwrap();
    assert_eq!(digest_of(site.binary.as_ref()), old_digest);
}

fn request(version: &Version) -> CopyRequest {
    CopyRequest {
        member: "m1".parse().unwrap(),
        run: "r1".into(),
        version: version.clone(),
        raft_index: None,
        cluster_id: None,
        member_id: None,
        listed: Default::default(),
        peer_urls: Vec::new(),
        taken_at: time("2026-01-02T03:04:05Z"),
    }
}

async fn start_and_wait(fixture: &Fixture, site: &Site, client: u16) {
    let outcome = member_runtime(&fixture.host, site).start(Duration::ZERO).await.unwrap();
    assert!(matches!(outcome, StartOutcome::Running(_)), "{outcome:?}");
    reachable(client).await;
    // Some versions listen before they create their data.
    let wal = Path::new(&site.data_dir).join("member/wal");
    until("etcd has created its data", async || std::fs::read_dir(&wal).ok()?.flatten().next()).await;
}

async fn reachable(client: u16) {
    let address = SocketAddr::from(([127, 0, 0, 1], client));
    until("etcd is listening", async || TcpStream::connect_timeout(&address, Duration::from_secs(1)).ok()).await;
}

async fn stop_cleanly(fixture: &Fixture, site: &Site) {
    let outcome = member_runtime(&fixture.host, site).stop(LONG, Room::Whatever).await.unwrap();
    assert!(matches!(outcome, StopOutcome::Stopped { exit: Some(exit), .. } if exit.is_clean()), "{outcome:?}");
}

async fn assert_runs(fixture: &Fixture, site: &Site, local: &Path) {
    let MemberNow::Running(now) = member_runtime(&fixture.host, site).is_running(Digest::Compute).await.unwrap() else {
        panic!("it is not running")
    };
    assert_eq!(now.exe_sha256, Some(digest_of(local)));
    assert!(!now.exe_replaced);
}
