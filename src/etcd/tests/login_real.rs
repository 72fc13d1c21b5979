//! Tests logins to real etcd from 3.0 to 3.7: who is authorized, who is not, and that a client survives a restart.
//! Needs `QUORATE_TEST_ETCD`.

use std::time::Duration;

use crate::etcd::testing::{RealMember, eventually, release};
use crate::etcd::{AuthState, Client, Consistency, Denial, Endpoint, EtcdError, Login};

/// Runs the release's `etcdctl` with `stdin`.
fn etcdctl(release: &std::path::Path, port: u16, args: &[&str], stdin: &str) {
    use std::io::Write as _;
    let mut child = std::process::Command::new(release.join("etcdctl"))
        .env("ETCDCTL_API", "3")
        .args(["--endpoints", &format!("http://127.0.0.1:{port}")])
        .args(args)
        .stdin(std::process::Stdio::piped())
        .stdout(std::process::Stdio::piped())
        .stderr(std::process::Stdio::piped())
        .spawn()
        .unwrap();
    child.stdin.take().unwrap().write_all(stdin.as_bytes()).unwrap();
    let output = child.wait_with_output().unwrap();
    assert!(output.status.success(), "{args:?}: {output:?}");
}

/// Makes every request that needs the root role. The snapshot comes first, so that it has to trigger the login.
async fn check_root_requests(client: &Client, hash_kv: bool) {
    client.may_take_snapshots().await.unwrap();
    client.snapshot(&mut tokio::io::sink(), &|_, _| {}).await.unwrap();
    let revision = client.linearizable_read().await.unwrap();
    client.status().await.unwrap();
    client.member_list().await.unwrap();
    assert_eq!(client.alarms().await.unwrap(), []);
    assert_eq!(client.count_keys(Consistency::Serializable).await.unwrap(), 1);
    assert_eq!(client.digest_at(None).await.unwrap().keys, 1);
    match client.hash_kv(revision).await {
        Ok(_) => assert!(hash_kv),
        Err(error) => assert!(!hash_kv && error.is_unsupported(), "{error}"),
    }
}

/// Who may take a snapshot on a version if authentication is enabled.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Snapshots {
    ToRoot,
    ToEverybody,
}

async fn logs_in(version: &str, hash_kv: bool, snapshots: Snapshots) {
    let release = release(version);
    let mut member = RealMember::start(&release, &[]).await;
    let port = member.setup.client_port;
    let as_user = |user: &str, password: &str| {
        let login = Login { user: user.to_owned(), password: password.to_owned(), new_password: None };
        let dial = crate::etcd::testing::dialer(port);
        let deadline = Duration::from_secs(10);
        Client::new(Endpoint {
            label: "m1".to_owned(),
            dial,
            tls: None,
            http: Vec::new(),
            login: Some(login),
            deadline,
        })
    };
    let root = as_user("root", "the-password");
    root.put(b"a", b"1").await.unwrap();
    assert_eq!(root.auth_state().await.unwrap(), AuthState::Off);
    for (args, stdin) in [
        (&["user", "add", "root", "--interactive=false"][..], "the-password\n"),
        (&["user", "add", "ann", "--interactive=false"], "the-password\n"),
        (&["role", "add", "root"], ""),
        (&["user", "grant-role", "root", "root"], ""),
        (&["auth", "enable"], ""),
    ] {
        etcdctl(&release, port, args, stdin);
    }
    // This client was already in use before authentication was enabled.
    assert_eq!(root.get(b"a").await.unwrap().unwrap().value, b"1");
    check_root_requests(&as_user("root", "the-password"), hash_kv).await;

    let anonymous = member.client();
    assert_eq!(anonymous.auth_state().await.unwrap(), AuthState::On);
    let denial = |error: EtcdError| match error {
        EtcdError::Denied { denial, .. } => denial,
        other => panic!("{other}"),
    };
    let denied = denial(anonymous.count_keys(Consistency::Serializable).await.unwrap_err());
    match snapshots {
        Snapshots::ToRoot => {
            assert_eq!(denied, Denial::NoUser);
            assert_eq!(denial(anonymous.may_take_snapshots().await.unwrap_err()), Denial::NoUser);
        }
        Snapshots::ToEverybody => assert_eq!(denied, Denial::NotPermitted),
    }
    for wrong in [as_user("root", "another"), as_user("nobody", "the-password")] {
        assert_eq!(denial(wrong.count_keys(Consistency::Serializable).await.unwrap_err()), Denial::WrongLogin);
    }
    let ann = as_user("ann", "the-password");
    assert_eq!(denial(ann.count_keys(Consistency::Serializable).await.unwrap_err()), Denial::NotPermitted);
    if snapshots == Snapshots::ToRoot {
        assert_eq!(denial(ann.may_take_snapshots().await.unwrap_err()), Denial::NotPermitted);
    }

    // A restart makes the member forget all tokens.
    member.kill();
    member.restart().await;
    eventually("the same client again", Duration::from_secs(30), || root.get(b"a")).await;
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn logs_in_to_3_1() {
    logs_in("3.1.20", false, Snapshots::ToRoot).await;
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn logs_in_to_3_2() {
    logs_in("3.2.32", false, Snapshots::ToRoot).await;
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn logs_in_to_3_3() {
    logs_in("3.3.27", true, Snapshots::ToRoot).await;
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn logs_in_to_3_4() {
    logs_in("3.4.23", true, Snapshots::ToRoot).await;
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn logs_in_to_3_5() {
    logs_in("3.5.33", true, Snapshots::ToRoot).await;
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn logs_in_to_3_6() {
    logs_in("3.6.14", true, Snapshots::ToRoot).await;
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn logs_in_to_3_7() {
    logs_in("3.7.1", true, Snapshots::ToRoot).await;
}

/// 3.0 reports a missing user in the same way as a missing permission, and serves snapshots and status to any client.
#[tokio::test]
#[ignore = "needs etcd"]
async fn logs_in_to_3_0() {
    logs_in("3.0.17", false, Snapshots::ToEverybody).await;
}
