//! Tests that refused backups leave nothing behind.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::{Api, Fixture, write};
use crate::backup::error::BackupError;
use crate::backup::taking::request::{V2Part, V3Compare, V3Part};
use crate::etcd::testing::{dialer, release};
use crate::etcd::{Client, Dialer, Endpoint, EtcdError};
use crate::host::ByteStream;
use crate::spec::model::Verify;
use crate::units::{ClusterId, Hinted, Revision};

#[tokio::test]
#[ignore = "needs etcd"]
async fn invalid_requests_are_refused_and_leave_nothing() {
    let live = release("3.1.20");
    let tools = release("3.2.32");
    let mut fixture = Fixture::new(&live, &tools, &[]).await;
    write(&fixture.client, Api::V3, "key", 1).await;
    let newer = V3Part { not_older_than: Some(Revision(1000)), compare: V3Compare::Digest };
    let error = fixture.take("b1", |request| request.v3 = Some(newer)).await.unwrap_err();
    assert!(error.to_string().contains("at revision 2, but the backup must include revision 1000"), "{error}");

    let error = fixture.take("b1", |request| request.source.cluster_id = ClusterId(7)).await.unwrap_err();
    assert!(matches!(&error, BackupError::AnotherCluster { expected: ClusterId(7), .. }), "{error}");

    let nowhere = V2Part { data_dir: "/nowhere", wal_dir: None };
    let error = fixture.take("b1", |request| request.v2 = Some(nowhere)).await.unwrap_err();
    assert!(matches!(&error, BackupError::Tool { command, .. } if command == "etcdctl backup"), "{error}");
    let error = fixture
        .take("b1", |request| {
            request.v2 = Some(nowhere);
            request.tools.host_etcdctl = None;
        })
        .await
        .unwrap_err();
    assert!(matches!(&error, BackupError::NoHostTool { .. }), "{error}");

    let fake = fixture.root.path().join("fake");
    std::fs::create_dir(&fake).unwrap();
    std::fs::write(fake.join("etcd"), [0x7f, b'E', b'L', b'F', 9, 9, 9]).unwrap();
    std::fs::set_permissions(fake.join("etcd"), std::fs::Permissions::from_mode(0o755)).unwrap();
    fixture.release_dir = fake;
    let error = fixture.take("b1", |_| {}).await.unwrap_err();
    assert!(matches!(&error, BackupError::CannotRun { .. }), "{error}");
    assert!(error.with_fixes().contains("verify = \"hash\""), "{error}");
    fixture.release_dir = live;
    let error = fixture.take("b1", |_| {}).await.unwrap_err();
    assert!(matches!(&error, BackupError::WrongRelease { .. }), "{error}");
    fixture.assert_nothing_is_left();
}

/// Returns a release whose `etcdctl` restores a different snapshot than it is given.
fn release_that_restores(fixture: &Fixture, other: &Path) -> PathBuf {
    let dir = fixture.root.path().join("crooked");
    std::fs::create_dir(&dir).unwrap();
    std::os::unix::fs::symlink(fixture.release_dir.join("etcd"), dir.join("etcd")).unwrap();
    let real = fixture.release_dir.join("etcdctl");
    let script =
        format!("#!/bin/sh\nshift 3\nexec '{}' snapshot restore '{}' \"$@\"\n", real.display(), other.display());
    std::fs::write(dir.join("etcdctl"), script).unwrap();
    std::fs::set_permissions(dir.join("etcdctl"), std::fs::Permissions::from_mode(0o755)).unwrap();
    dir
}

/// Returns a cluster whose test restore uses another cluster's backup, with the same number of revisions and keys but
/// one different value.
async fn with_swapped_snapshot(live: &Path, tools: &Path) -> (Fixture, Fixture) {
    let other = Fixture::new(live, tools, &[]).await;
    let mut fixture = Fixture::new(live, tools, &[]).await;
    for number in 0..10 {
        write(&fixture.client, Api::V3, "key", number).await;
        write(&other.client, Api::V3, "key", number + u64::from(number == 9)).await;
    }
    let other_backup = other.take("other", |request| request.verify = Verify::Hash).await.unwrap();
    fixture.release_dir = release_that_restores(&fixture, &other_backup.path.join("snapshot.db"));
    (fixture, other)
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn a_copy_whose_hash_differs_is_refused_with_both_values() {
    let release = release("3.4.23");
    let (fixture, _other) = with_swapped_snapshot(&release, &release).await;
    let by_hash = V3Part { not_older_than: None, compare: V3Compare::HashKv };
    let error = fixture.take("b1", |request| request.v3 = Some(by_hash)).await.unwrap_err();
    assert!(matches!(&error, BackupError::Differs { what: "HashKV", .. }), "{error}");
    fixture.assert_nothing_is_left();
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn a_copy_that_differs_is_refused_with_both_values() {
    let live = release("3.1.20");
    let tools = release("3.2.32");
    let (fixture, _other) = with_swapped_snapshot(&live, &tools).await;
    let error = fixture.take("b1", |_| {}).await.unwrap_err();
    let text = error.to_string();
    assert!(matches!(&error, BackupError::Differs { what: "keys", .. }), "{text}");
    assert!(text.contains("restored 10 keys, digest") && text.contains("live 10 keys, digest"), "{text}");
    fixture.assert_nothing_is_left();
    // A copy that is merely older.
    write(&fixture.client, Api::V3, "key", 11).await;
    let error = fixture.take("b1", |_| {}).await.unwrap_err();
    assert!(matches!(&error, BackupError::Differs { what: "revision", .. }), "{error}");
    fixture.assert_nothing_is_left();
}

/// The fault to inject into a member's response after a number of bytes.
#[derive(Clone, Copy)]
enum InjectedFault {
    Flip,
    Cut,
}

struct Mangled {
    stream: Box<dyn ByteStream>,
    received: usize,
    at: usize,
    fault: InjectedFault,
}

impl AsyncRead for Mangled {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<std::io::Result<()>> {
        let before = into.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(cx, into))?;
        let count = into.filled().len() - before;
        let at = self.at.wrapping_sub(self.received);
        match self.fault {
            InjectedFault::Flip if at < count => into.filled_mut()[before + at] ^= 0x10,
            InjectedFault::Cut if self.received + count > self.at => into.set_filled(before),
            _ => {}
        }
        self.received += count;
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Mangled {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<std::io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

fn mangling(port: u16, at: usize, fault: InjectedFault) -> Client {
    let direct = dialer(port);
    let dial: Dialer = Arc::new(move || {
        let dialing = direct();
        Box::pin(async move {
            let stream = dialing.await?;
            Ok(Box::new(Mangled { stream, received: 0, at, fault }) as Box<dyn ByteStream>)
        })
    });
    Client::new(Endpoint {
        label: "m1 (mangled)".to_owned(),
        dial,
        tls: None,
        http: Vec::new(),
        login: None,
        deadline: Duration::from_secs(5),
    })
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn flipped_byte_and_truncated_stream_are_refused() {
    let live = release("3.1.20");
    let tools = release("3.2.32");
    let mut fixture = Fixture::new(&live, &tools, &[]).await;
    let value = vec![b'x'; 200_000];
    fixture.client.put(b"key", &value).await.unwrap();
    let port = fixture.member.setup.client_port;
    // This offset is in the middle of the value, which is most of the file, and well after the requests that precede
    // the snapshot.
    fixture.client = mangling(port, 100_000, InjectedFault::Flip);
    let error = fixture.take("b1", |_| {}).await.unwrap_err();
    assert!(matches!(&error, BackupError::Etcd(EtcdError::Snapshot { .. })), "{error}");
    assert!(error.to_string().contains("the digest that etcd sent is"), "{error}");
    fixture.assert_nothing_is_left();
    fixture.client = mangling(port, 100_000, InjectedFault::Cut);
    let error = fixture.take("b1", |_| {}).await.unwrap_err();
    assert!(matches!(&error, BackupError::Etcd(EtcdError::Broken { .. })), "{error}");
    fixture.assert_nothing_is_left();
}
