//! Tests members that systemd runs, on a booted host. `QUORATE_TEST_LAB` names the directory of a lab (tests/lab/up 1),
//! and the tests run in that lab's network. They create and remove their own units on host h1.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use tempfile::TempDir;

use super::digest_of;
use super::real::{program, releases};
use crate::facts::settings::{FileEdit, SettingsFile, SettingsKind};
use crate::host::{Command, Host};
use crate::runtime::*;
use crate::spec::model::{Become, Connection, Ownership, Runtime, Ssh, Systemd};
use crate::units::Span;
use crate::units::timestamp::time;

const LONG: Duration = Duration::from_secs(30);

struct Lab {
    host: Host,
    /// Holds the connection's socket.
    _sockets: TempDir,
}

impl Lab {
    async fn open() -> Self {
        let dir = PathBuf::from(std::env::var_os("QUORATE_TEST_LAB").expect("QUORATE_TEST_LAB is not set"));
        let sockets = tempfile::Builder::new().prefix("q").tempdir_in("/tmp").unwrap();
        let ssh = Ssh {
            destination: "h1".into(),
            user: Some("deploy".into()),
            port: None,
            identity_file: None,
            config_file: Some(dir.join("ssh_config")),
            known_hosts_file: None,
            connect_timeout: Span::from_secs(10),
            reconnect_for: Span::from_secs(30),
            become_password: None,
            dials_directly: false,
            uses_master: false,
            become_: Become::Sudo,
        };
        let host = Host::connect(&Connection::Ssh(ssh), sockets.path()).await.unwrap();
        Self { host, _sockets: sockets }
    }

    /// Runs a shell command on the host as root, to set up or inspect the member's environment.
    async fn sh(&self, line: &str) -> String {
        let output = self.host.run(&Command::new("sh", &["-c", line])).await.unwrap();
        String::from_utf8(output.stdout).unwrap()
    }

    async fn clear(&self, unit: &str, data: &str) {
        let line = format!(
            "systemctl unmask {unit}; systemctl disable --now {unit}; systemctl reset-failed {unit}; \
             rm -rf /etc/systemd/system/{unit} {data} {data}.quorate-* /opt/{unit}; systemctl daemon-reload"
        );
        self.sh(&line).await;
    }

    /// Installs a unit that quorate does not manage, with a shell named `etcd` and the given `[Service]` lines.
    async fn unit(&self, unit: &str, service: &[&str]) -> Site {
        self.clear(unit, &format!("/srv/{unit}")).await;
        self.sh(&format!("mkdir -p /srv/{unit}/member /opt/{unit}; cp /bin/sh /opt/{unit}/etcd")).await;
        let file = format!("/etc/systemd/system/{unit}");
        let line = "file=$1; shift; { echo '[Service]'; printf '%s\\n' \"$@\"; } >\"$file\"; systemctl daemon-reload";
        let mut args = vec!["-c", line, "sh", &file];
        args.extend(service);
        assert!(self.host.run(&Command::new("sh", &args)).await.unwrap().success());
        let runtime = Systemd {
            unit: unit.into(),
            ownership: Ownership::Adopted,
            bin_dir: "/opt".into(),
            user: "root".into(),
            store_dir: crate::spec::model::store_dir(),
        };
        let binary = format!("/opt/{unit}/etcd");
        let data_dir = format!("/srv/{unit}");
        let known = KnownPaths { binary: Some(&binary), data_dir: Some(&data_dir), ..KnownPaths::default() };
        crate::site::systemd_site(&runtime, known).unwrap()
    }
}

fn died(outcome: StartOutcome) -> Death {
    match outcome {
        StartOutcome::Died(death) => death,
        StartOutcome::Running(started) => panic!("it is still running: {started:?}"),
    }
}

fn running(outcome: StartOutcome) -> Started {
    match outcome {
        StartOutcome::Running(started) => started,
        StartOutcome::Died(death) => panic!("it died: {death:?}"),
    }
}

#[tokio::test]
#[ignore = "needs etcd and a lab"]
async fn a_member_is_created_upgraded_and_rolled_back_under_systemd() {
    let lab = Lab::open().await;
    let releases = releases();
    let host = &lab.host;
    let unit = "quorate-real.service";
    lab.clear(unit, "/var/lib/quorate-real").await;
    lab.sh("rm -rf /usr/local/lib/quorate /opt/quorate-real; userdel quorate-real").await;
    let pair: Vec<_> =
        releases.iter().filter(|(v, _)| [(3, 1), (3, 2)].contains(&(v.minor().major(), v.minor().number()))).collect();
    let [(old_version, old), (new_version, new)] = pair[..] else {
        panic!("QUORATE_TEST_ETCD must hold one 3.1 and one 3.2")
    };

    let runtime = Runtime::Systemd(Systemd {
        unit: unit.into(),
        ownership: Ownership::Managed,
        bin_dir: "/opt/quorate-real/bin".into(),
        user: "quorate-real".into(),
        store_dir: crate::spec::model::store_dir(),
    });
    let store = layout(&runtime).store_dir().unwrap();
    let both = |etcd: &std::path::Path| {
        let ctl = etcd.with_file_name("etcdctl");
        vec![program(etcd), Program { name: "etcdctl".into(), digest: digest_of(&ctl), local: ctl }]
    };
    let quiet = |_: &str, _| {};
    stage(host, &store, old_version, &both(old), &quiet).await.unwrap();
    stage(host, &store, new_version, &both(new), &quiet).await.unwrap();
    assert_eq!(
        lab.sh(&format!("stat -c '%U:%G %a' {store} {store}/{new_version}/etcd")).await,
        "root:root 755\nroot:root 755\n"
    );

    let url = |port: u16| vec![format!("http://127.0.0.1:{port}")];
    let spec = CreateSpec {
        name: "m1".parse().unwrap(),
        runtime,
        version: old_version.clone(),
        data_dir: Some("/var/lib/quorate-real".into()),
        listen_client_urls: url(23790),
        advertise_client_urls: url(23790),
        listen_peer_urls: url(23800),
        advertise_peer_urls: url(23800),
        initial_cluster: vec![("m1".parse().unwrap(), url(23800).remove(0))],
        token: "a b\" \\ %h $HOME ${HOME} ; 'x'".into(),
        settings: BTreeMap::new(),
        environment: BTreeMap::new(),
        tells_ready: true,
        unit_template: None,
        joins: false,
        copied: None,
    };
    let templates = Templates::default();
    let site = super::create(host, &spec, &templates).await.unwrap();
    super::create(host, &spec, &templates).await.expect("a repeated create succeeds");
    assert_eq!(lab.sh("stat -c '%U %a' /var/lib/quorate-real").await, "quorate-real 700\n");

    let cursor = member_runtime(host, &site).log_cursor().await.unwrap();
    let started = running(member_runtime(host, &site).start(LONG).await.unwrap());
    // systemd must parse the quoted arguments back to the original ones.
    let cmdline = lab.sh(&format!("tr '\\0' '\\n' </proc/{}/cmdline", started.pid)).await;
    assert_eq!(cmdline.lines().skip(1).map(str::to_owned).collect::<Vec<_>>(), member_args(&spec).unwrap());
    let log = member_runtime(host, &site).log_lines_since(&cursor, 200).await.unwrap();
    assert!(log.lines.iter().any(|line| line.contains(&old_version.to_string())), "{:?}", log.lines);
    let error = super::create(host, &spec, &templates).await.unwrap_err();
    assert!(matches!(error, RuntimeError::Refused { refusal: Refusal::Exists, .. }), "{error}");

    let staged = staged_path(&store, new_version, "etcd");
    let user = Some("quorate-real".to_owned());
    let check = Preflight {
        binary: staged.clone(),
        sha256: Some(digest_of(new)),
        user,
        args: member_args(&spec).unwrap(),
        unsupported_arch: None,
        wanted: new_version.clone(),
    };
    assert_eq!(preflight(host, &check).await.unwrap(), PreflightOutcome::Accepted { ran_as: "quorate-real".into() });

    let swap = Swap::to_staged(&site.binary, &staged, digest_of(old), digest_of(new));
    let prepared = prepare_swap(host, &swap, None).await.unwrap();
    let request = CopyRequest {
        member: spec.name.clone(),
        run: "r1".into(),
        version: old_version.clone(),
        raft_index: None,
        cluster_id: None,
        member_id: None,
        listed: Default::default(),
        peer_urls: Vec::new(),
        taken_at: time("2026-01-02T03:04:05Z"),
    };
    let error = copy_data_dir(host, &site, &request, LONG, &|_| {}).await.unwrap_err();
    assert!(matches!(error, RuntimeError::Refused { refusal: Refusal::Busy, .. }), "{error}");

    let started_at = Instant::now();
    let stopped = member_runtime(host, &site).stop(LONG, Room::Whatever).await.unwrap();
    assert!(matches!(stopped, StopOutcome::Stopped { exit: Some(exit), .. } if exit.is_clean()), "{stopped:?}");
    let gone = started_at.elapsed();
    let point = copy_data_dir(host, &site, &request, LONG, &|_| {}).await.unwrap();
    let copied = started_at.elapsed();
    commit_swap(host, &prepared).await.unwrap();
    let swapped = started_at.elapsed();
    let started = running(member_runtime(host, &site).start(LONG).await.unwrap());
    eprintln!(
        "gone {gone:?}, copied {copied:?} ({}), swapped {swapped:?}, ready {:?}",
        point.size,
        started_at.elapsed()
    );
    let MemberNow::Running(now) = member_runtime(host, &site).is_running(Digest::Compute).await.unwrap() else {
        panic!("it is down")
    };
    assert_eq!((now.pid, now.exe_sha256, now.exe_replaced), (started.pid, Some(digest_of(new)), false));
    assert_eq!(lab.sh(&format!("stat -c %U {}/member", point.path)).await, "quorate-real\n");

    assert!(matches!(
        member_runtime(host, &site).stop(LONG, Room::Whatever).await.unwrap(),
        StopOutcome::Stopped { .. }
    ));
    assert!(matches!(
        member_runtime(host, &site).stop(LONG, Room::Whatever).await.unwrap(),
        StopOutcome::AlreadyStopped
    ));
    let kept = find_kept(host, digest_of(old), &store, old_version).await.unwrap().expect("it is staged");
    let back = SwapBack { path: site.binary.clone(), kept, old_target: None, old: digest_of(old), new: digest_of(new) };
    assert_eq!(swap_back(host, &back).await.unwrap(), SwapState::Swapped);
    lab.clear(unit, "/var/lib/quorate-real").await;
}

#[tokio::test]
#[ignore = "needs etcd and a lab"]
async fn a_crash_at_startup_is_reported_and_the_start_limit_is_cleared() {
    let lab = Lab::open().await;
    let unit = "quorate-dies.service";
    let exec = "ExecStart=/opt/quorate-dies.service/etcd -c \"echo flag provided but not defined; exit 2\"";
    for restart in ["Restart=no", "Restart=always"] {
        let site = lab.unit(unit, &["Type=notify", restart, "RestartSec=30", exec]).await;
        for _ in 0..7 {
            let death = died(member_runtime(&lab.host, &site).start(LONG).await.unwrap());
            assert_eq!(death.exit, Some(Exit::Code(2)), "{death:?}");
            assert!(death.log.iter().any(|line| line.contains("flag provided but not defined")), "{death:?}");
            member_runtime(&lab.host, &site).stop(LONG, Room::Whatever).await.unwrap();
        }
        lab.clear(unit, &site.data_dir).await;
    }
}

#[tokio::test]
#[ignore = "needs etcd and a lab"]
async fn without_a_restart_counter_a_crash_loop_is_not_mistaken_for_a_slow_start() {
    let lab = Lab::open().await;
    let unit = "quorate-old.service";
    // The first process exits. The second is still starting when the unit is inspected.
    let exec =
        "ExecStart=/opt/quorate-old.service/etcd -c \"mkdir /srv/%n/ran || exec sleep 600; echo bad flag; exit 2\"";
    let site = lab.unit(unit, &["Type=notify", "Restart=always", "RestartSec=0", exec]).await;
    let install =
        "for name in systemctl journalctl; do printf %s \"$1\" | install /dev/stdin /usr/local/bin/$name; done";
    let shim = include_str!("../../../tests/lab/systemd-219");
    assert!(lab.host.run(&Command::new("sh", &["-c", install, "sh", shim])).await.unwrap().success());
    let started = member_runtime(&lab.host, &site).start(LONG).await;
    let stopped = member_runtime(&lab.host, &site).stop(LONG, Room::Whatever).await;
    lab.sh("rm /usr/local/bin/systemctl /usr/local/bin/journalctl").await;
    lab.clear(unit, &site.data_dir).await;
    let death = died(started.unwrap());
    assert!(death.log.iter().any(|line| line.contains("bad flag")), "{death:?}");
    assert!(matches!(stopped, Ok(StopOutcome::Stopped { .. })), "{stopped:?}");
}

#[tokio::test]
#[ignore = "needs etcd and a lab"]
async fn crashes_before_a_start_do_not_count_against_it() {
    let lab = Lab::open().await;
    let unit = "quorate-fixed.service";
    // The first process exits. The second waits, as etcd does without quorum.
    let exec = "ExecStart=/opt/%n/etcd -c \"mkdir /srv/%n/ran && exit 2; while :; do sleep 1; done\"";
    for (delay, reached) in [("RestartSec=1h", "SubState=auto-restart"), ("RestartSec=0", "NRestarts=1")] {
        let site = lab.unit(unit, &["Type=notify", "Restart=always", delay, exec]).await;
        let wait = format!("until systemctl show {unit} | grep -qx {reached}; do sleep 0.1; done");
        lab.sh(&format!("systemctl start --no-block {unit}; {wait}")).await;
        let started = member_runtime(&lab.host, &site).start(Duration::from_secs(2)).await;
        lab.clear(unit, &site.data_dir).await;
        assert!(matches!(started, Ok(StartOutcome::Running(_))), "{delay}: {started:?}");
    }
}

#[tokio::test]
#[ignore = "needs etcd and a lab"]
async fn a_stop_that_hangs_is_reported() {
    let lab = Lab::open().await;
    let unit = "quorate-hangs.service";
    let exec = "ExecStart=/opt/quorate-hangs.service/etcd -c \"trap '' TERM; while [ ! -e /srv/quorate-hangs.service/go ]; do sleep 0.1; done\"";
    let site = lab.unit(unit, &["Restart=always", "TimeoutStopSec=60", exec]).await;
    let started = running(member_runtime(&lab.host, &site).start(LONG).await.unwrap());
    let outcome = member_runtime(&lab.host, &site).stop(Duration::from_secs(1), Room::Whatever).await.unwrap();
    assert!(matches!(outcome, StopOutcome::StillAlive { pid, .. } if pid == started.pid), "{outcome:?}");
    lab.sh("touch /srv/quorate-hangs.service/go").await;
    let outcome = member_runtime(&lab.host, &site).stop(LONG, Room::Whatever).await.unwrap();
    assert!(matches!(outcome, StopOutcome::Stopped { .. } | StopOutcome::AlreadyStopped), "{outcome:?}");
    lab.clear(unit, &site.data_dir).await;
}

#[tokio::test]
#[ignore = "needs etcd and a lab"]
async fn masked_and_unknown_units_are_refused_and_a_crash_is_named() {
    let lab = Lab::open().await;
    let unit = "quorate-odd.service";
    let refusal = async |site: &Site| match member_runtime(&lab.host, site).start(LONG).await {
        Err(RuntimeError::Refused { refusal, .. }) => refusal,
        other => panic!("{other:?}"),
    };
    let exec = "ExecStart=/opt/quorate-odd.service/etcd -c \"kill -SEGV $$$$\"";
    let site = lab.unit(unit, &["Type=notify", exec]).await;
    assert_eq!(died(member_runtime(&lab.host, &site).start(LONG).await.unwrap()).exit, Some(Exit::Signal(11)));
    lab.sh(&format!("rm /etc/systemd/system/{unit}; systemctl reset-failed {unit}; systemctl mask {unit}")).await;
    assert_eq!(refusal(&site).await, Refusal::Masked);
    lab.clear(unit, &site.data_dir).await;
    assert_eq!(refusal(&site).await, Refusal::Missing);
}

/// A drop-in for a packaged unit is created with its directory, and removed without a trace.
#[tokio::test]
#[ignore = "needs etcd and a lab"]
async fn quorates_drop_in_is_installed_and_removed() {
    let lab = Lab::open().await;
    let host = &lab.host;
    let dir = "/etc/systemd/system/quorate-drop.service.d";
    let path = format!("{dir}/zz-quorate.conf");
    lab.sh(&format!("rm -rf {dir} /opt/quorate-drop")).await;
    let new = "# ours\n[Service]\nExecStart=\nExecStart=/usr/bin/etcd --name=%H\n";
    let nothing = SettingsFile { path: path.clone(), kind: SettingsKind::DropIn, text: String::new() };
    let edit = FileEdit::between(&nothing, new).unwrap();
    let keep = KeepSettings { path: "/opt/quorate-drop/settings.m1.0".to_owned(), note: "{}".to_owned() };
    assert_eq!(stage_settings(host, &edit, &keep).await.unwrap(), SettingsState::Ready);
    assert_eq!(lab.sh(&format!("ls {dir}")).await, "", "staging installs nothing");
    for state in [SettingsState::Changed, SettingsState::Already] {
        assert_eq!(place_settings(host, &edit, &keep).await.unwrap(), state);
        assert_eq!(lab.sh(&format!("cat {path}")).await, new);
    }
    assert_eq!(lab.sh("stat -c %s /opt/quorate-drop/settings.m1.0").await, "0\n");
    let back = edit.reversed();
    for state in [SettingsState::Changed, SettingsState::Already] {
        assert_eq!(restore_settings(host, &back, &keep.path).await.unwrap(), state);
        assert_eq!(lab.sh(&format!("ls -d {dir} || echo gone")).await, "gone\n");
    }
    // The same again, next to a user's own drop-in.
    lab.sh(&format!("mkdir {dir}; echo '[Service]' >{dir}/limits.conf")).await;
    place_settings(host, &edit, &keep).await.unwrap();
    restore_settings(host, &back, &keep.path).await.unwrap();
    assert_eq!(lab.sh(&format!("ls -A {dir}; rm -r {dir} /opt/quorate-drop")).await, "limits.conf\n");
}

/// After a reboot, a removed member exits and waits for its restart.
#[tokio::test]
#[ignore = "needs etcd and a lab"]
async fn a_retired_member_is_not_restarted_or_started_with_ignored_options() {
    let lab = Lab::open().await;
    let unit = "quorate-retired.service";
    let site = lab.unit(unit, &["ExecStart=/bin/false --config-file=/etc/x", "Restart=always", "RestartSec=1h"]).await;
    let state = async || lab.sh(&format!("systemctl show -P SubState {unit}")).await;
    lab.sh(&format!("systemctl start {unit}; until systemctl show {unit} | grep -qx MainPID=0; do sleep 0.1; done"))
        .await;
    assert_eq!(state().await, "auto-restart\n");
    let paths = DataPaths { data: &site.data_dir, wal: None };
    let runtime = member_runtime(&lab.host, &site);
    runtime.retire(paths, RetiredService::Reused, "run-1").await.unwrap();
    assert_eq!(state().await, "dead\n");
    let started = runtime.start_retired(&["--initial-cluster-state=existing".to_owned()], LONG).await;
    assert!(started.is_err_and(|error| error.to_string().contains("reads a config file")));
    assert_eq!(state().await, "dead\n");
    lab.clear(unit, &site.data_dir).await;
}
