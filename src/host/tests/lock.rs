//! Tests locks locally and through a real sshd, and the lock script under every installed shell.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, ChildStdin, Command as Process, Stdio};
use std::time::{Duration, Instant};

use crate::host::lock::SCRIPT;
use crate::host::tests::sshd::Sshd;
use crate::host::*;
use crate::spec::model::Connection;

fn request(dir: &Path, record: &str) -> LockRequest {
    let folder = dir.join("store").display().to_string();
    LockRequest { folder, name: "m 1".to_owned(), record: record.to_owned(), place: LockPlace::First }
}

async fn local() -> Host {
    Host::connect(&Connection::Local { become_: Become::No }, Path::new("/nonexistent")).await.unwrap()
}

async fn until<T>(what: &str, mut check: impl AsyncFnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + Duration::from_secs(60);
    loop {
        if let Some(value) = check().await {
            return value;
        }
        assert!(Instant::now() < deadline, "timed out waiting until {what}");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

async fn assert_excludes(first: &Host, second: &Host) {
    let dir = tempfile::tempdir().unwrap();
    let mine = request(dir.path(), "alice; $(touch /tmp/pwned) 'x' \u{1b}[2J");
    let theirs = request(dir.path(), "bob");
    let held = first.lock(&mine).await.unwrap();
    held.check().await.unwrap();
    let error = second.lock(&theirs).await.unwrap_err();
    assert!(matches!(&error, LockError::Taken { record, .. } if *record == mine.record), "{error:?}");
    held.check().await.unwrap();
    held.release().await;
    assert!(!dir.path().join("store/m 1.lock").exists(), "a released lock leaves no file");
    let held = second.lock(&theirs).await.unwrap();
    drop(held);
    let again = first.lock(&mine).await.unwrap();
    again.check().await.unwrap();
}

#[tokio::test]
#[ignore = "needs root"]
async fn root_keeps_its_lock_and_timer_out_of_another_accounts_directory() {
    let dir = tempfile::tempdir().unwrap();
    std::os::unix::fs::chown(dir.path(), Some(4100), None).unwrap();
    let instead = format!("/run/quorate/for{}", dir.path().canonicalize().unwrap().display());
    let host = local().await;
    let held = host.lock(&request(dir.path(), "alice")).await.unwrap();
    assert_eq!(std::fs::read_dir(dir.path().join("store")).unwrap().count(), 0);
    assert_eq!(host.timer_place().unwrap().dir, format!("{instead}/store/m 1.timer"));
    let error = local().await.lock(&request(dir.path(), "bob")).await.unwrap_err();
    assert!(matches!(&error, LockError::Taken { path, .. } if path.starts_with(&instead)), "{error:?}");
    held.release().await;
    std::fs::remove_dir_all(instead).unwrap();
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn second_request_is_refused_and_names_the_holder() {
    assert_excludes(&local().await, &local().await).await;
    let sshd = Sshd::start("");
    assert_excludes(&sshd.connect().await, &sshd.connect().await).await;
    assert_excludes(&sshd.connect().await, &local().await).await;
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn a_host_that_allows_few_sessions_has_locks_as_well() {
    for max_sessions in [1, 2] {
        let sshd = Sshd::start(&format!("MaxSessions {max_sessions}"));
        let host = sshd.connect().await;
        let dir = tempfile::tempdir().unwrap();
        let held = host.lock(&request(dir.path(), "alice")).await.unwrap();
        let commands = (0..4).map(|_| async { host.run(&Command::new("true", &[])).await });
        for output in futures_util::future::join_all(commands).await {
            assert!(output.unwrap().success(), "MaxSessions {max_sessions}");
        }
        held.check().await.unwrap();
        let other = sshd.connect().await;
        assert!(matches!(other.lock(&request(dir.path(), "bob")).await, Err(LockError::Taken { .. })));
    }
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn lost_lock_is_detected() {
    let sshd = Sshd::start("");
    for host in [local().await, sshd.connect().await] {
        let dir = tempfile::tempdir().unwrap();
        let held = host.lock(&request(dir.path(), "alice")).await.unwrap();
        // Kill exactly the processes that have the file open.
        let path = dir.path().join("store/m 1.lock").display().to_string();
        let kill = "k=1; for fd in $(find /proc/[0-9]*/fd -lname \"$1\" 2>/dev/null); do \
                    pid=${fd#/proc/}; kill -9 \"${pid%%/*}\" && k=0; done; exit $k";
        // Retry, because shells move their file descriptors and the search may miss one.
        let killed =
            async || host.run(&Command::new("sh", &["-c", kill, "sh", &path])).await.unwrap().success().then_some(());
        until("its holder is killed", killed).await;
        let why = until("the lock is known to be lost", async || held.check().await.err()).await;
        assert!(why.contains("exited"), "{why}");
        let next = host.lock(&request(dir.path(), "bob")).await.unwrap();
        next.check().await.unwrap();
    }
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn locks_are_released_with_their_connection() {
    let sshd = Sshd::start("");
    let host = sshd.connect().await;
    let dir = tempfile::tempdir().unwrap();
    let held = host.lock(&request(dir.path(), "alice")).await.unwrap();
    for master in sshd.masters() {
        assert!(Process::new("kill").args(["-9", &master.to_string()]).status().unwrap().success());
    }
    let other = sshd.connect().await;
    let next = until("the lock is free", async || other.lock(&request(dir.path(), "bob")).await.ok()).await;
    until("its loss is detected", async || held.check().await.err()).await;
    next.check().await.unwrap();
}

#[tokio::test]
async fn failed_lock_reports_the_cause() {
    let host = local().await;
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("store"), "a file").unwrap();
    let error = host.lock(&request(dir.path(), "alice")).await.unwrap_err();
    assert!(matches!(&error, LockError::Failed { reason, .. } if reason.contains("exists")), "{error}");
    std::fs::remove_file(dir.path().join("store")).unwrap();
    std::fs::create_dir(dir.path().join("store")).unwrap();
    std::os::unix::fs::symlink(dir.path().join("precious"), dir.path().join("store/m 1.lock")).unwrap();
    let error = host.lock(&request(dir.path(), "alice")).await.unwrap_err();
    assert!(matches!(&error, LockError::Failed { reason, .. } if reason.contains("symbolic link")), "{error}");
    assert!(!dir.path().join("precious").exists());
    let above = LockRequest { name: "../x".to_owned(), ..request(dir.path(), "alice") };
    assert!(matches!(host.lock(&above).await, Err(LockError::Host(HostError::Start { .. }))));
    let error = host.lock(&request(dir.path(), "two\nlines")).await.unwrap_err();
    assert!(matches!(error, LockError::Host(HostError::Start { .. })), "{error}");
}

/// The lock script under one shell, fed in the same way as by `Host::lock`.
struct Scripted {
    child: Child,
    stdin: Option<ChildStdin>,
    first: String,
}

impl Scripted {
    /// Returns `None` if the shell is not installed.
    fn start(shell: &[&str], script: &str, dir: &Path, record: &str, ttl: &str) -> Option<Self> {
        Self::start_with(shell, script, dir, [record, "3", ttl, "no"])
    }

    /// Asks for a lock that this run has held before.
    fn resume(dir: &Path, record: &str) -> Self {
        Self::start_with(&["sh"], SCRIPT, dir, [record, "3", "60", "yes"]).unwrap()
    }

    fn start_with(shell: &[&str], script: &str, dir: &Path, arguments: [&str; 4]) -> Option<Self> {
        let folder = dir.join("a/b").display().to_string();
        let mut child = Process::new(shell[0])
            .args(&shell[1..])
            .args(["-s", "--", &folder, "m1"])
            .args(arguments)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .ok()?;
        let mut stdin = child.stdin.take().unwrap();
        stdin.write_all(format!("{{\n{script}\nexit\n}}\n").as_bytes()).unwrap();
        let mut first = String::new();
        BufReader::new(child.stdout.as_mut().unwrap()).read_line(&mut first).unwrap();
        Some(Self { child, stdin: Some(stdin), first: first.trim_end().to_owned() })
    }

    fn beat(&mut self) -> String {
        self.stdin.as_mut().unwrap().write_all(b"beat\n").unwrap();
        let mut line = String::new();
        BufReader::new(self.child.stdout.as_mut().unwrap()).read_line(&mut line).unwrap();
        line
    }

    fn end(mut self) {
        self.stdin.take();
        self.child.wait().unwrap();
    }
}

#[test]
fn the_script_does_the_same_under_every_shell_and_without_flock() {
    let without_flock = SCRIPT.replace("command -v flock", "command -v no-such-program");
    assert_ne!(without_flock, SCRIPT);
    let mut tried = 0;
    for shell in [&["sh"][..], &["dash"], &["bash"], &["busybox", "sh"]] {
        for script in [SCRIPT, &without_flock] {
            let dir = tempfile::tempdir().unwrap();
            let start = |record: &str| Scripted::start(shell, script, dir.path(), record, "60");
            let Some(mut first) = start("alice") else { continue };
            assert_eq!(first.first, "held", "{shell:?}");
            assert_eq!((first.beat(), first.beat()), ("beat\n".to_owned(), "beat\n".to_owned()), "{shell:?}");
            let second = start("bob").unwrap();
            assert_eq!(second.first, "taken alice", "{shell:?}");
            second.end();
            assert_eq!(first.beat(), "beat\n", "{shell:?}");
            first.child.kill().unwrap();
            first.child.wait().unwrap();
            let third = start("carol").unwrap();
            assert_eq!(third.first, "held", "after kill -9, {shell:?}");
            let fourth = start("dave").unwrap();
            assert_eq!(fourth.first, "taken carol", "{shell:?}");
            fourth.end();
            third.end();
            assert!(
                !dir.path().join("a/b/m1.lock").exists() && !dir.path().join("a/b/m1.lock.1").exists(),
                "{shell:?}"
            );
            tried += 1;
        }
    }
    assert!(tried >= 2);
}

#[test]
fn exactly_one_contender_gets_the_lock() {
    let without_flock = SCRIPT.replace("command -v flock", "command -v no-such-program");
    for script in [SCRIPT, &without_flock] {
        let dir = tempfile::tempdir().unwrap();
        // All contenders find a dead holder, and only one may replace it.
        let mut dead = Scripted::start(&["sh"], script, dir.path(), "dead", "60").unwrap();
        dead.child.kill().unwrap();
        dead.child.wait().unwrap();
        let contenders: Vec<_> = (0..8)
            .map(|number| {
                let script = script.to_owned();
                let path = dir.path().to_owned();
                std::thread::spawn(move || {
                    Scripted::start(&["sh"], &script, &path, &format!("number {number}"), "60").unwrap()
                })
            })
            .map(|thread| thread.join().unwrap())
            .collect();
        let held = contenders.iter().filter(|one| one.first == "held").count();
        assert_eq!(held, 1, "{:?}", contenders.iter().map(|one| &one.first).collect::<Vec<_>>());
        contenders.into_iter().for_each(Scripted::end);
    }
}

#[test]
fn lock_expires_without_heartbeats() {
    let dir = tempfile::tempdir().unwrap();
    let mut held = Scripted::start(&["sh"], SCRIPT, dir.path(), "alice", "1").unwrap();
    assert_eq!(held.first, "held");
    let deadline = Instant::now() + Duration::from_secs(20);
    while held.child.try_wait().unwrap().is_none() {
        assert!(Instant::now() < deadline, "it is still held");
        std::thread::yield_now();
    }
    assert!(!dir.path().join("a/b/m1.lock").exists());
}

#[test]
#[ignore = "needs shellcheck"]
fn shellcheck_finds_nothing() {
    let mut child = Process::new("shellcheck")
        .args(["-s", "sh", "-f", "gcc", "-"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("shellcheck is not installed");
    child.stdin.take().unwrap().write_all(SCRIPT.as_bytes()).unwrap();
    let output = child.wait_with_output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
}

#[test]
fn a_run_gets_its_lock_again_unless_another_has_had_it() {
    let dir = tempfile::tempdir().unwrap();
    // The host has not noticed yet that this connection is lost.
    let stale = Scripted::start(&["sh"], SCRIPT, dir.path(), "alice", "60").unwrap();
    let resumed = Scripted::resume(dir.path(), "alice");
    assert_eq!(resumed.first, "held");
    stale.end();
    resumed.end();
    Scripted::start(&["sh"], SCRIPT, dir.path(), "bob", "60").unwrap().end();
    let late = Scripted::resume(dir.path(), "alice");
    assert_eq!(late.first, "taken bob");
    late.end();
}
