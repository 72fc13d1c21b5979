//! Tests that a test restore stops with its parent, shows its log, and dials no peers.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use super::{Api, listens_on, version_of, write};
use crate::backup::error::BackupError;
use crate::backup::taking::network::Network;
use crate::backup::taking::programs::Release;
use crate::backup::taking::request::Tools;
use crate::backup::taking::test_restore::{Start, TestRestore};
use crate::etcd::Consistency;
use crate::etcd::testing::{RealMember, eventually, release, serve};
use crate::units::Bytes;

/// Returns the PIDs of all other processes that have this text in their arguments.
fn processes_with(text: &str) -> Vec<u32> {
    let entries = std::fs::read_dir("/proc").into_iter().flatten().flatten();
    entries
        .filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok())
        .filter(|pid| *pid != std::process::id())
        .filter(|pid| {
            let args = std::fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
            args.windows(text.len()).any(|part| part == text.as_bytes())
        })
        .collect()
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn test_restore_stops_with_its_parent() {
    let tools = release("3.2.32");
    let root = tempfile::tempdir().unwrap();
    let data_dir = root.path().join("data");
    let version = version_of(&tools);
    let listens_on = listens_on(&version);
    let tools = Tools { version: &version, host_etcdctl: None, local_release_dir: &tools, listens_on, login: None };
    let found = Release::find(&tools).await.unwrap();
    let marker = data_dir.to_str().unwrap().to_owned();
    let restored = TestRestore::start(&found, &data_dir, Bytes(0), Start::Plain).await.unwrap();
    assert_eq!(processes_with(&marker).len(), 3, "the wrapper, its watcher, and etcd");
    // Drop it without stopping. As when the controller is killed, only its ends of the pipes close.
    drop(restored);
    eventually("gone", Duration::from_secs(10), || async {
        let left = processes_with(&marker);
        if left.is_empty() { Ok(()) } else { Err(format!("{left:?}")) }
    })
    .await;
    let restored = TestRestore::start(&found, &data_dir, Bytes(0), Start::Plain).await.unwrap();
    restored.stop().await;
    assert!(processes_with(&marker).is_empty());
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn failed_start_shows_its_log() {
    let tools = release("3.2.32");
    let root = tempfile::tempdir().unwrap();
    let data_dir = root.path().join("data");
    std::fs::create_dir_all(data_dir.join("member/wal")).unwrap();
    std::fs::write(data_dir.join("member/wal/0000000000000000-0000000000000000.wal"), "no log").unwrap();
    let version = version_of(&tools);
    let listens_on = listens_on(&version);
    let tools = Tools { version: &version, host_etcdctl: None, local_release_dir: &tools, listens_on, login: None };
    let found = Release::find(&tools).await.unwrap();
    let Err(error) = TestRestore::start(&found, &data_dir, Bytes(0), Start::Plain).await else { panic!("it started") };
    let text = error.to_string();
    assert!(matches!(&error, BackupError::TrialStart { .. }), "{text}");
    assert!(text.contains("it exited (exit status: ") && text.lines().count() > 2, "{text}");
}

/// A fake peer that a member remembers. It counts how often it is dialed.
struct OldPeer {
    url: String,
    dialed: Arc<AtomicU64>,
}

impl OldPeer {
    async fn listen() -> Self {
        let dialed = Arc::new(AtomicU64::new(0));
        let count = dialed.clone();
        let port = serve(move |_| {
            count.fetch_add(1, Ordering::SeqCst);
            std::future::ready(())
        })
        .await;
        Self { url: format!("http://127.0.0.1:{port}"), dialed }
    }

    fn dialed(&self) -> u64 {
        self.dialed.load(Ordering::SeqCst)
    }
}

/// Creates a v2 backup of a cluster that has `peer` as its second member.
async fn backup_with_old_peer(tools: &Path, peer: &OldPeer, into: &Path) {
    let mut member = RealMember::start(tools, &[]).await;
    write(&member.client(), Api::V2, "key", 1).await;
    let endpoint = format!("http://127.0.0.1:{}", member.setup.client_port);
    let etcdctl = |args: &[&str]| {
        let mut command = std::process::Command::new(tools.join("etcdctl"));
        let output = command.env("ETCDCTL_API", "2").args(args).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    };
    etcdctl(&["--endpoint", &endpoint, "member", "add", "m2", &peer.url]);
    eventually("the live member dials its new peer", Duration::from_secs(30), || {
        std::future::ready(if peer.dialed() > 0 { Ok(()) } else { Err("not yet") })
    })
    .await;
    member.kill();
    let data_dir = member.setup.data_dir.to_str().unwrap();
    etcdctl(&["backup", "--data-dir", data_dir, "--backup-dir", into.to_str().unwrap()]);
}

/// The maximum number of copies that are started to see one dial its old peers.
const MAX_CONTROL_ATTEMPTS: usize = 8;

async fn dials_no_old_peer(tools: &str) {
    let tools = release(tools);
    let version = version_of(&tools);
    let root = tempfile::tempdir().unwrap();
    let peer = OldPeer::listen().await;
    let listens_on = listens_on(&version);
    let network = Network::isolate(listens_on).await;
    if let Network::Shared { why } = &network {
        panic!("cannot create a network namespace: {why}");
    }
    let data_dirs = [root.path().join("apart"), root.path().join("shared")];
    backup_with_old_peer(&tools, &peer, &data_dirs[0]).await;
    let copied = std::process::Command::new("cp").arg("-a").args(&data_dirs).status().unwrap();
    assert!(copied.success());
    let found = Tools { version: &version, host_etcdctl: None, local_release_dir: &tools, listens_on, login: None };
    let found = Release::find(&found).await.unwrap();
    let before = peer.dialed();
    let restored = TestRestore::start(&found, &data_dirs[0], Bytes(0), Start::ForceNewCluster { network: &network })
        .await
        .unwrap();
    assert_eq!(restored.client.v2_tree(Consistency::Linearizable).await.unwrap().digest().keys, 1);
    restored.stop().await;
    assert_eq!(peer.dialed(), before, "an isolated copy reached its old peer");
    // As a control, the same copy in this machine's network does dial the peer. It has only a moment to do so, so this
    // may take several attempts.
    let network = Network::Shared { why: "the control".to_owned() };
    for _ in 0..MAX_CONTROL_ATTEMPTS {
        let copy = root.path().join("control");
        assert!(std::process::Command::new("cp").arg("-a").args([&data_dirs[1], &copy]).status().unwrap().success());
        let restored =
            TestRestore::start(&found, &copy, Bytes(0), Start::ForceNewCluster { network: &network }).await.unwrap();
        restored.stop().await;
        std::fs::remove_dir_all(&copy).unwrap();
        if peer.dialed() > before {
            return;
        }
    }
    panic!("the control never dialed the peer, so this test proves nothing");
}

#[tokio::test]
#[ignore = "needs etcd and a network namespace"]
async fn a_restored_copy_of_2_2_dials_no_old_peer() {
    dials_no_old_peer("2.2.5").await;
}

#[tokio::test]
#[ignore = "needs etcd and a network namespace"]
async fn a_restored_copy_of_3_2_dials_no_old_peer() {
    dials_no_old_peer("3.2.32").await;
}
