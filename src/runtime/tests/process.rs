//! Tests starting, stopping and checking plain processes.

use std::collections::BTreeMap;
use std::fs;
use std::time::Duration;

use super::{Fixture, SERVES, digest_of, program, stopped, until};
use crate::runtime::*;
use crate::spec::model::Runtime;
use crate::units::Version;

const NO_WATCH: Duration = Duration::ZERO;
const LONG: Duration = Duration::from_secs(20);

fn running(outcome: StartOutcome) -> Started {
    match outcome {
        StartOutcome::Running(started) => started,
        StartOutcome::Died(death) => panic!("it died: {death:?}"),
    }
}

async fn now(fixture: &Fixture, site: &Site) -> ProcessNow {
    match member_runtime(&fixture.host, site).is_running(Digest::Compute).await.unwrap() {
        MemberNow::Running(now) => now,
        MemberNow::Stopped => panic!("it is not running"),
    }
}

/// Waits until the stand-in logs that it is serving, which means that its trap is set.
async fn serving(fixture: &Fixture) {
    until("the stand-in is serving", async || {
        fs::read_to_string(fixture.path("run/m1/log")).ok().filter(|log| log.contains("serving"))
    })
    .await;
}

#[tokio::test]
async fn starts_once_shows_what_runs_and_stops_cleanly() {
    let fixture = Fixture::new().await;
    let site = fixture.stand_in(SERVES);
    let first = running(member_runtime(&fixture.host, &site).start(NO_WATCH).await.unwrap());
    assert!(!first.already);
    let again = running(member_runtime(&fixture.host, &site).start(NO_WATCH).await.unwrap());
    assert_eq!((again.pid, again.already), (first.pid, true));

    serving(&fixture).await;
    let process = now(&fixture, &site).await;
    assert_eq!(process.pid, first.pid);
    assert_eq!(process.exe, site.binary);
    assert!(!process.exe_replaced);
    assert_eq!(process.exe_sha256, Some(digest_of(site.binary.as_ref())));

    let StopOutcome::Stopped { exit, took } =
        member_runtime(&fixture.host, &site).stop(LONG, Room::Whatever).await.unwrap()
    else {
        panic!("it was not stopped")
    };
    assert_eq!(exit, Some(Exit::Signal(15)));
    assert!(took < LONG);
    assert_eq!(
        member_runtime(&fixture.host, &site).stop(LONG, Room::Whatever).await.unwrap(),
        StopOutcome::AlreadyStopped
    );
}

#[tokio::test]
async fn the_running_binary_is_identified_after_its_file_is_replaced() {
    let fixture = Fixture::new().await;
    let site = fixture.stand_in(SERVES);
    running(member_runtime(&fixture.host, &site).start(NO_WATCH).await.unwrap());
    serving(&fixture).await;
    let old = digest_of(site.binary.as_ref());
    program(&fixture.path("fresh"), "new build");
    fs::rename(fixture.path("fresh"), &site.binary).unwrap();
    let process = now(&fixture, &site).await;
    assert!(process.exe_replaced);
    assert_eq!(process.exe_sha256, Some(old));
    member_runtime(&fixture.host, &site).stop(LONG, Room::Whatever).await.unwrap();
}

#[tokio::test]
async fn a_death_at_start_comes_with_its_status_and_last_lines() {
    let fixture = Fixture::new().await;
    let site = fixture.stand_in("echo first; printf 'flag provided but not defined: \\033[31m-x\\n'; exit 2");
    let StartOutcome::Died(death) = member_runtime(&fixture.host, &site).start(LONG).await.unwrap() else {
        panic!("it is still running")
    };
    assert_eq!(death.exit, Some(Exit::Code(2)));
    assert_eq!(death.log, ["first", "flag provided but not defined: \\u{1b}[31m-x"]);
    // The next crash reports only its own lines.
    fs::write(fixture.path("run/m1/args"), "-c\necho second; kill -9 $$\n").unwrap();
    let StartOutcome::Died(death) = member_runtime(&fixture.host, &site).start(LONG).await.unwrap() else {
        panic!("it is still running")
    };
    assert_eq!((death.exit, death.log), (Some(Exit::Signal(9)), vec!["second".to_owned()]));
    stopped(&fixture.host, &site).await;
}

#[tokio::test]
async fn a_process_that_ignores_sigterm_is_reported_and_not_killed() {
    let fixture = Fixture::new().await;
    let site = fixture.stand_in("trap '' TERM; echo serving; while [ ! -e stop-now ]; do sleep 0.02; done");
    let started = running(member_runtime(&fixture.host, &site).start(NO_WATCH).await.unwrap());
    serving(&fixture).await;
    let outcome = member_runtime(&fixture.host, &site).stop(Duration::from_millis(100), Room::Whatever).await.unwrap();
    assert!(matches!(outcome, StopOutcome::StillAlive { pid, .. } if pid == started.pid), "{outcome:?}");
    assert_eq!(now(&fixture, &site).await.pid, started.pid);
    // A suspended process does not handle the signal.
    let signal =
        |name: &str| std::process::Command::new("kill").args([name, &started.pid.to_string()]).status().unwrap();
    signal("-STOP");
    let outcome = member_runtime(&fixture.host, &site).stop(Duration::from_millis(100), Room::Whatever).await.unwrap();
    assert!(matches!(outcome, StopOutcome::StillAlive { suspended: true, .. }), "{outcome:?}");
    signal("-CONT");
    fs::write(fixture.path("run/m1/stop-now"), "").unwrap();
    stopped(&fixture.host, &site).await;
}

#[tokio::test]
async fn a_reused_pid_is_never_signaled() {
    let fixture = Fixture::new().await;
    let site = fixture.stand_in(SERVES);
    // Use this test's own pid, first with the wrong start time, and then with the right one but another program.
    let own = std::process::id();
    fs::write(fixture.path("run/m1/pid"), format!("{own}\n1\n")).unwrap();
    assert_eq!(
        member_runtime(&fixture.host, &site).stop(LONG, Room::Whatever).await.unwrap(),
        StopOutcome::AlreadyStopped
    );
    let stat = fs::read_to_string("/proc/self/stat").unwrap();
    let started = stat.rsplit(") ").next().unwrap().split(' ').nth(19).unwrap().to_owned();
    fs::write(fixture.path("run/m1/pid"), format!("{own}\n{started}\n")).unwrap();
    assert_eq!(
        member_runtime(&fixture.host, &site).stop(LONG, Room::Whatever).await.unwrap(),
        StopOutcome::AlreadyStopped
    );
}

#[tokio::test]
async fn a_lost_or_garbled_pid_file_does_not_hide_the_process() {
    let fixture = Fixture::new().await;
    let site = fixture.stand_in(SERVES);
    let started = running(member_runtime(&fixture.host, &site).start(NO_WATCH).await.unwrap());
    serving(&fixture).await;
    for text in ["", "nonsense\n$(id)\n", "1\n"] {
        fs::write(fixture.path("run/m1/pid"), text).unwrap();
        assert_eq!(now(&fixture, &site).await.pid, started.pid, "{text:?}");
    }
    fs::remove_file(fixture.path("run/m1/pid")).unwrap();
    assert!(matches!(
        member_runtime(&fixture.host, &site).stop(LONG, Room::Whatever).await.unwrap(),
        StopOutcome::Stopped { .. }
    ));
}

/// Starts the member's binary outside quorate. The process is killed on drop.
fn start_by_hand(site: &Site, argument: &str) -> tokio::process::Child {
    let mut command = tokio::process::Command::new(&site.binary);
    command.args(["-c", "read -r line", argument]).stdin(std::process::Stdio::piped());
    command.kill_on_drop(true).spawn().unwrap()
}

#[tokio::test]
async fn a_member_started_by_hand_after_a_stop_is_not_started_twice() {
    let fixture = Fixture::new().await;
    let site = fixture.stand_in(SERVES);
    running(member_runtime(&fixture.host, &site).start(NO_WATCH).await.unwrap());
    serving(&fixture).await;
    member_runtime(&fixture.host, &site).stop(LONG, Room::Whatever).await.unwrap();
    stopped(&fixture.host, &site).await;
    let by_hand = start_by_hand(&site, "--name=m1");

    let started = running(member_runtime(&fixture.host, &site).start(NO_WATCH).await.unwrap());
    assert_eq!((Some(started.pid), started.already), (by_hand.id(), true));
    let pid_file = fs::read_to_string(fixture.path("run/m1/pid")).unwrap();
    assert_eq!(pid_file.lines().next(), Some(started.pid.to_string().as_str()));
    assert!(!fixture.path("run/m1/exit").exists());
}

#[tokio::test]
async fn a_version_check_is_not_mistaken_for_the_member() {
    let fixture = Fixture::new().await;
    let site = fixture.stand_in(SERVES);
    let _check = start_by_hand(&site, "--version");
    assert!(!running(member_runtime(&fixture.host, &site).start(NO_WATCH).await.unwrap()).already);
    member_runtime(&fixture.host, &site).stop(LONG, Room::Whatever).await.unwrap();
}

#[tokio::test]
async fn nothing_is_started_on_data_that_another_program_has_locked() {
    let fixture = Fixture::new().await;
    let site = fixture.stand_in(SERVES);
    let db = fs::File::create(fixture.path("run/m1/data/member/snap/db")).unwrap();
    db.lock().unwrap();
    let error = member_runtime(&fixture.host, &site).start(NO_WATCH).await.unwrap_err();
    assert!(matches!(&error, RuntimeError::Refused { refusal: Refusal::Busy, .. }), "{error}");
    assert!(!fixture.path("run/m1/pid").exists());
}

#[tokio::test]
async fn a_process_that_still_uses_the_data_is_named_after_the_stop() {
    let fixture = Fixture::new().await;
    let site = fixture.stand_in(SERVES);
    fs::write(fixture.path("run/m1/data/member/snap/db"), "db").unwrap();
    let db = fs::File::open(fixture.path("run/m1/data/member/snap/db")).unwrap();
    running(member_runtime(&fixture.host, &site).start(NO_WATCH).await.unwrap());
    serving(&fixture).await;
    db.lock().unwrap();
    let error = member_runtime(&fixture.host, &site).stop(LONG, Room::Whatever).await.unwrap_err();
    assert!(
        matches!(&error, RuntimeError::Refused { refusal: Refusal::Busy, seen, .. } if seen.contains(&std::process::id().to_string())),
        "{error}"
    );
    drop(db);
    assert!(matches!(
        member_runtime(&fixture.host, &site).stop(LONG, Room::Whatever).await.unwrap(),
        StopOutcome::AlreadyStopped
    ));
}

#[tokio::test]
async fn log_lines_since_a_cursor_are_bounded_and_escaped() {
    let fixture = Fixture::new().await;
    let site = fixture.stand_in(SERVES);
    let log = fixture.path("run/m1/log");
    let cursor = member_runtime(&fixture.host, &site).log_cursor().await.unwrap();
    fs::write(&log, "one\n  two \u{202e}\n").unwrap();
    let first = member_runtime(&fixture.host, &site).log_lines_since(&cursor, 10).await.unwrap();
    assert_eq!(first.lines, ["one", "  two \\u{202e}"]);
    assert!(member_runtime(&fixture.host, &site).log_lines_since(&first.cursor, 10).await.unwrap().lines.is_empty());
    let many: String = (0..5000).map(|n| format!("line {n} {}\n", "x".repeat(900))).collect();
    fs::write(&log, format!("one\n  two \u{202e}\n{many}")).unwrap();
    let next = member_runtime(&fixture.host, &site).log_lines_since(&first.cursor, 3).await.unwrap();
    assert_eq!(next.lines.len(), 3);
    assert!(next.lines[2].starts_with("line 4999") && next.lines[2].len() <= 500);
    // After the log is truncated, all of its lines are new.
    fs::write(&log, "fresh\n").unwrap();
    assert_eq!(member_runtime(&fixture.host, &site).log_lines_since(&next.cursor, 3).await.unwrap().lines, ["fresh"]);
}

fn spec(fixture: &Fixture) -> CreateSpec {
    let url = |port: u16| vec![format!("http://127.0.0.1:{port}")];
    CreateSpec {
        name: "m1".parse().unwrap(),
        runtime: Runtime::Process(fixture.runtime()),
        version: Version::new(3, 5, 33),
        data_dir: None,
        listen_client_urls: url(2379),
        advertise_client_urls: url(2379),
        listen_peer_urls: url(2380),
        advertise_peer_urls: url(2380),
        initial_cluster: vec![("m1".parse().unwrap(), "http://127.0.0.1:2380".into())],
        token: "it's a \"test\" $(touch /nowhere) %h".into(),
        settings: BTreeMap::new(),
        environment: BTreeMap::from([("ETCD_UNSUPPORTED_ARCH".to_owned(), "arm 64".to_owned())]),
        tells_ready: true,
        unit_template: None,
        joins: false,
        copied: None,
    }
}

#[tokio::test]
async fn creates_and_starts_a_member_and_passes_arguments_verbatim() {
    let fixture = Fixture::new().await;
    let spec = spec(&fixture);
    program(&fixture.path("run/.quorate/3.5.33/etcd"), "");
    let templates = Templates::default();
    let site = super::create(&fixture.host, &spec, &templates).await.unwrap();
    assert_eq!(site, fixture.site());
    super::create(&fixture.host, &spec, &templates).await.expect("a repeated create succeeds");

    // The stand-in is a shell that prints its arguments and its environment.
    let args = fs::read_to_string(fixture.path("run/m1/args")).unwrap();
    assert_eq!(args.lines().map(str::to_owned).collect::<Vec<_>>(), member_args(&spec).unwrap());
    let script = "env >seen-env; for word; do printf '%s\\n' \"$word\"; done >seen.part; mv seen.part seen; echo serving; trap 'exit 0' TERM; while :; do sleep 0.02; done";
    fs::write(fixture.path("run/m1/args"), format!("-c\n{script}\nsh\n{args}")).unwrap();
    running(member_runtime(&fixture.host, &site).start(NO_WATCH).await.unwrap());
    serving(&fixture).await;
    assert_eq!(fs::read_to_string(fixture.path("run/m1/seen")).unwrap(), args);
    let environment = fs::read_to_string(fixture.path("run/m1/seen-env")).unwrap();
    assert!(environment.contains("ETCD_UNSUPPORTED_ARCH=arm 64\n"), "{environment}");
    assert!(!environment.contains("CARGO"), "{environment}");

    member_runtime(&fixture.host, &site).stop(LONG, Room::Whatever).await.unwrap();
}

#[tokio::test]
async fn refuses_to_create_over_existing_files() {
    let fixture = Fixture::new().await;
    let spec = spec(&fixture);
    let templates = Templates::default();
    let missing = super::create(&fixture.host, &spec, &templates).await.unwrap_err();
    assert!(matches!(missing, RuntimeError::Refused { refusal: Refusal::Missing, .. }), "{missing}");
    program(&fixture.path("run/.quorate/3.5.33/etcd"), "");
    for (file, content) in
        [("data/member", None), ("args", Some("--name=other\n")), ("etcd", Some("x")), ("notes", Some("x"))]
    {
        let path = fixture.path("run/m1").join(file);
        match content {
            None => fs::create_dir_all(&path).unwrap(),
            Some(text) => {
                fs::create_dir_all(path.parent().unwrap()).unwrap();
                fs::write(&path, text).unwrap();
            }
        }
        let error = super::create(&fixture.host, &spec, &templates).await.unwrap_err();
        let is_refused = matches!(error, RuntimeError::Refused { refusal: Refusal::Exists, .. });
        assert!(is_refused, "{file}: {error}");
        fs::remove_dir_all(fixture.path("run/m1")).unwrap();
    }
    // A member with arguments that the program does not know dies at its first start, and logs why.
    let site = super::create(&fixture.host, &spec, &templates).await.unwrap();
    let StartOutcome::Died(death) = member_runtime(&fixture.host, &site).start(LONG).await.unwrap() else {
        panic!("it is still running")
    };
    assert!(death.exit.is_some_and(|exit| !exit.is_clean()));
    assert!(!death.log.is_empty());
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_member_on_a_disk_that_is_too_full_to_start_again_is_not_stopped() {
    let fixture = Fixture::new().await;
    let home = fixture.stand_in(SERVES);
    let disk = super::SmallDisk::mount(&fixture.path("run/m1/disk"), "80m");
    fs::create_dir_all(disk.path.join("data/member")).unwrap();
    let site = Site { data_dir: disk.path.join("data").to_str().unwrap().to_owned(), ..home };
    let started = running(member_runtime(&fixture.host, &site).start(NO_WATCH).await.unwrap());
    serving(&fixture).await;
    fs::write(disk.path.join("data/member/db"), vec![1; 10 << 20]).unwrap();
    // 70 MB are free, which is enough to start but not to copy 10 MB as well.
    let error = member_runtime(&fixture.host, &site).stop(LONG, Room::ForCopy).await.unwrap_err();
    assert!(matches!(error, RuntimeError::Refused { refusal: Refusal::NoSpace, .. }), "{error}");
    assert_eq!(now(&fixture, &site).await.pid, started.pid);
    fs::write(disk.path.join("filler"), vec![1; 10 << 20]).unwrap();
    let error = member_runtime(&fixture.host, &site).stop(LONG, Room::ForStart).await.unwrap_err();
    assert!(matches!(error, RuntimeError::Refused { refusal: Refusal::NoSpace, .. }), "{error}");
    assert_eq!(now(&fixture, &site).await.pid, started.pid);
    // For a rollback, it is stopped regardless of disk space.
    assert!(matches!(
        member_runtime(&fixture.host, &site).stop(LONG, Room::Whatever).await.unwrap(),
        StopOutcome::Stopped { .. }
    ));
}

#[tokio::test]
async fn join_arguments_come_last_and_apply_to_one_start() {
    let fixture = Fixture::new().await;
    let site = fixture.stand_in(SERVES);
    let script = "for word; do printf '%s\\n' \"$word\"; done >seen.part; mv seen.part seen; echo serving; trap 'exit 0' TERM; while :; do sleep 0.02; done";
    let args = format!("-c\n{script}\nsh\n--name=m1\n\n");
    fs::write(fixture.path("run/m1/args"), &args).unwrap();
    let more = ["--initial-cluster-state=existing".to_owned(), "--x=a b $c".to_owned()];
    running(member_runtime(&fixture.host, &site).start_joining(&more, NO_WATCH).await.unwrap());
    serving(&fixture).await;
    let received_args = || fs::read_to_string(fixture.path("run/m1/seen")).unwrap();
    assert_eq!(received_args(), "--name=m1\n\n--initial-cluster-state=existing\n--x=a b $c\n");
    member_runtime(&fixture.host, &site).stop(LONG, Room::Whatever).await.unwrap();
    member_runtime(&fixture.host, &site).end_joining().await.unwrap();
    assert_eq!(fs::read_to_string(fixture.path("run/m1/args")).unwrap(), args);
    fs::remove_file(fixture.path("run/m1/seen")).unwrap();
    fs::write(fixture.path("run/m1/log"), "").unwrap();
    running(member_runtime(&fixture.host, &site).start(NO_WATCH).await.unwrap());
    serving(&fixture).await;
    assert_eq!(received_args(), "--name=m1\n\n");
    member_runtime(&fixture.host, &site).stop(LONG, Room::Whatever).await.unwrap();
    let two_lines = ["--x=a\nb".to_owned()];
    assert!(member_runtime(&fixture.host, &site).start_joining(&two_lines, NO_WATCH).await.is_err());
}
