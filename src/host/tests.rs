//! Tests the whole module, locally and through a real sshd.

mod lock;
mod logins;
pub(crate) mod sshd;

use std::collections::HashSet;
use std::path::Path;
use std::time::{Duration, Instant};

use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::framing::{SCRIPT_END, SCRIPT_START};
use super::*;
use crate::host::tests::sshd::Sshd;
use crate::spec::model::Ssh;
use crate::units::{Hinted, Sha256, Span};

const HOSTILE: &[&str] = &[
    "",
    " ",
    "a b  c",
    "-rf",
    "--",
    "'",
    "\"",
    "it's \"both\"",
    "$(touch /tmp/pwned)",
    "`id`",
    "${HOME}",
    "$1",
    "a\nb\n",
    "\n",
    "tab\there",
    "back\\slash\\n",
    "*?[a-z]",
    "~root",
    "!history!!",
    "#comment",
    ";|&<>()",
    "{a,b}",
    "ünïcödé 日本語 🦀",
    "\u{202e}bidi",
    "\u{1b}[31mred",
    "%s%d",
    "a=b",
    "\\",
    "'\\''",
];

fn local() -> Connection {
    Connection::Local { become_: Become::No }
}

/// Returns both kinds of host that this machine offers: local and SSH.
async fn hosts() -> Vec<(Host, Option<Sshd>)> {
    let sshd = Sshd::start("");
    vec![(Host::connect(&local(), Path::new("/nonexistent")).await.unwrap(), None), (sshd.connect().await, Some(sshd))]
}

fn sha256(bytes: &[u8]) -> Sha256 {
    Sha256::of(bytes)
}

const ECHO: Script = Script {
    name: "echo",
    text: "for arg in \"$@\"; do printf '%s\\0' \"$arg\"; done",
    privilege: Privilege::Elevated,
    deadline: Duration::from_secs(20),
};

#[tokio::test]
#[ignore = "needs sshd"]
async fn hostile_arguments_arrive_as_they_are() {
    for (host, _sshd) in hosts().await {
        let expected: Vec<u8> = HOSTILE.iter().flat_map(|arg| [arg.as_bytes(), b"\0"].concat()).collect();
        let mut args = vec!["%s\\0"];
        args.extend(HOSTILE);
        let output = host.run(&Command::new("printf", &args)).await.unwrap();
        assert!(output.success(), "{output:?}");
        assert_eq!(String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&expected), "{}", host.label());
        let output = host.script(&ECHO, HOSTILE).await.unwrap();
        assert_eq!(String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&expected), "{}", host.label());
        assert!(!Path::new("/tmp/pwned").exists());
    }
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn invalid_arguments_are_refused_before_anything_runs() {
    for (host, _sshd) in hosts().await {
        for command in [Command::new("echo", &["a\0b"]), Command::new("-c", &[]), Command::new("", &[])] {
            assert!(matches!(host.run(&command).await, Err(HostError::Start { .. })), "{command:?}");
        }
        assert_eq!(host.round_trips(), 0);
    }
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn exit_codes_signals_and_locale_come_through() {
    for (host, _sshd) in hosts().await {
        let sh = |text: &str| Command::new("sh", &["-c", text]);
        for code in [0, 1, 42, 126, 127, 255] {
            let output = host.run(&sh(&format!("echo out; echo err >&2; exit {code}"))).await.unwrap();
            assert_eq!(output.status, Some(code));
            assert_eq!((output.stdout.as_slice(), output.stderr.as_slice()), (&b"out\n"[..], &b"err\n"[..]));
        }
        let output = host.run(&sh("kill -s KILL $$")).await.unwrap();
        assert!(matches!(output.status, None | Some(137)), "{output:?}");
        let output = host.run(&Command::new("/no/such/program", &[])).await.unwrap();
        assert_eq!(output.status, Some(127));
        assert!(String::from_utf8_lossy(&output.stderr).contains("not found"), "{output:?}");
        let output = host.run(&sh("printf %s \"$LC_ALL\"")).await.unwrap();
        assert_eq!(output.stdout, b"C");
        let output = host.run(&Command::new("cat", &[]).stdin(vec![7; 1_000_000])).await.unwrap();
        assert_eq!(output.stdout, vec![7; 1_000_000]);
        assert_eq!(host.round_trips(), 10);
    }
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn timed_out_command_is_stopped_on_its_host() {
    for (host, _sshd) in hosts().await {
        let dir = tempfile::tempdir().unwrap();
        let pid_file = dir.path().join("pid");
        let text = "echo $$ > \"$1\"; sleep 600 & sleep 600";
        let command = Command::new("sh", &["-c", text, "sh", pid_file.to_str().unwrap()]);
        let error = host.run(&command.deadline(Duration::from_millis(700))).await.unwrap_err();
        assert!(matches!(error, HostError::Deadline { .. }), "{error}");
        let pid = std::fs::read_to_string(&pid_file).unwrap();
        let proc = format!("/proc/{}", pid.trim());
        wait_until("the process is gone", || !Path::new(&proc).exists()).await;
        assert!(host.run(&Command::new("true", &[])).await.unwrap().success(), "the host is still usable");
    }
}

async fn wait_until(what: &str, done: impl Fn() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(20);
    while !done() {
        assert!(Instant::now() < deadline, "timed out waiting until {what}");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn endless_output_stops_the_command() {
    for (host, _sshd) in hosts().await {
        let started = Instant::now();
        let error = host.run(&Command::new("yes", &[])).await.unwrap_err();
        assert!(matches!(error, HostError::TooMuchOutput { .. }), "{error}");
        assert!(started.elapsed() < Duration::from_secs(20));
        let noisy = Command::new("sh", &["-c", "head -c 300000 /dev/zero >&2; echo end >&2"]);
        let output = host.run(&noisy).await.unwrap();
        assert!(output.stderr.len() <= STDERR_LIMIT && output.stderr.ends_with(b"end\n"));
    }
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn receive_streams_up_to_its_limit() {
    for (host, _sshd) in hosts().await {
        let command = Command::new("head", &["-c", "20000000", "/dev/zero"]);
        let mut sink = Vec::new();
        let output = host.receive(&command, &mut sink, Bytes::mebi(64)).await.unwrap();
        assert!(output.success() && output.stdout.is_empty());
        assert_eq!(sink.len(), 20_000_000);
        let error = host.receive(&command, &mut Vec::new(), Bytes::mebi(1)).await.unwrap_err();
        assert!(matches!(error, HostError::TooMuchOutput { .. }), "{error}");
    }
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn a_script_has_no_input_and_runs_whole_or_not_at_all() {
    for (host, _sshd) in hosts().await {
        let greedy = Script { text: "cat; echo after", ..ECHO };
        assert_eq!(host.script(&greedy, &[]).await.unwrap().stdout, b"after\n");
        let code = Script { text: "exit 7", ..ECHO };
        assert_eq!(host.script(&code, &[]).await.unwrap().status, Some(7));
        let last = Script { text: "false # a comment", ..ECHO };
        assert_eq!(host.script(&last, &[]).await.unwrap().status, Some(1));
        // A script that a lost connection has truncated.
        let whole = [SCRIPT_START, "echo one\necho two", SCRIPT_END].concat().into_bytes();
        for cut in 1..whole.len() - 20 {
            let output = host.run(&Command::new("sh", &["-s"]).stdin(&whole[..cut])).await.unwrap();
            assert_eq!(output.stdout, b"", "truncated at {cut}");
            if host.label() != "local" {
                break;
            }
        }
    }
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn a_big_file_arrives_whole_and_is_sent_once() {
    for (host, _sshd) in hosts().await {
        let dir = tempfile::tempdir().unwrap();
        let bytes = noise(70_000_123);
        let source = dir.path().join("source");
        std::fs::write(&source, &bytes).unwrap();
        let target = dir.path().join("new dir/it's $(a) file");
        let remote = target.to_str().unwrap();
        let last = std::sync::Mutex::new(Vec::new());
        let progress = |sent: Bytes| last.lock().unwrap().push(sent);
        let digest = sha256(&bytes);
        let started = Instant::now();
        host.send_file(&source, remote, 0o750, digest, &progress).await.unwrap();
        println!("{}: 70 MB sent and checked in {:?}", host.label(), started.elapsed());
        assert!(std::fs::read(&target).unwrap() == bytes);
        assert_eq!(mode(&target), 0o750);
        assert_eq!(mode(target.parent().unwrap()), 0o755);
        // Over SSH, the link is measured too, and a slow one leads to the search for gzip.
        let round_trips = host.round_trips();
        assert!((2..=if host.is_local() { 2 } else { 4 }).contains(&round_trips), "{round_trips}");
        assert!(last.lock().unwrap().len() > 100);
        assert_eq!(last.lock().unwrap().last(), Some(&Bytes(70_000_123)));

        last.lock().unwrap().clear();
        let sent = host.send_file(&source, remote, 0o755, digest, &progress).await.unwrap();
        assert_eq!((sent, host.round_trips()), (Sent::AlreadyThere, round_trips + 1));
        assert!(last.lock().unwrap().is_empty(), "nothing was sent");
        assert_eq!(mode(&target), 0o755);
    }
}

fn noise(length: u32) -> Vec<u8> {
    (0..length).map(|i| (i.wrapping_mul(2_654_435_761) >> 24) as u8).collect()
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn file_arrives_if_dd_lacks_fullblock() {
    let dir = tempfile::tempdir().unwrap();
    let bin = dir.path().join("bin");
    std::fs::create_dir(&bin).unwrap();
    std::fs::write(bin.join("dd"), "#!/bin/sh\ncase \"$*\" in *fullblock*) exit 1 ;; esac\nexec /bin/dd \"$@\"\n")
        .unwrap();
    std::fs::set_permissions(bin.join("dd"), std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
    let environment = format!("SetEnv PATH={}:/usr/bin:/bin HOME={}", bin.display(), dir.path().display());
    let sshd = Sshd::start(&environment);
    let host = sshd.connect().await;
    let source = dir.path().join("source");
    let target = dir.path().join("target");
    let bytes = noise(5_000_000);
    std::fs::write(&source, &bytes).unwrap();
    host.send_file(&source, target.to_str().unwrap(), 0o755, sha256(&bytes), &|_| {}).await.unwrap();
    assert!(std::fs::read(&target).unwrap() == bytes);
}

fn mode(path: &Path) -> u32 {
    use std::os::unix::fs::PermissionsExt;
    path.metadata().unwrap().permissions().mode() & 0o7777
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn file_with_a_wrong_digest_is_discarded() {
    for (host, _sshd) in hosts().await {
        let dir = tempfile::tempdir().unwrap();
        let source = dir.path().join("source");
        std::fs::write(&source, b"flipped").unwrap();
        let target_dir = dir.path().join("to");
        let target = target_dir.join("etcd");
        let remote = target.to_str().unwrap().to_owned();
        let error = host.send_file(&source, &remote, 0o755, sha256(b"as expected"), &|_| {}).await.unwrap_err();
        assert!(error.to_string().contains("different digest"), "{error}");
        assert_eq!(std::fs::read_dir(&target_dir).unwrap().count(), 0, "nothing is left");

        std::fs::write(&target, b"old").unwrap();
        host.send_file(&source, &remote, 0o755, sha256(b"as expected"), &|_| {}).await.unwrap_err();
        assert_eq!(std::fs::read(&target).unwrap(), b"old", "the existing file is unchanged");

        let error =
            host.send_file(&source, target_dir.to_str().unwrap(), 0o755, sha256(b"x"), &|_| {}).await.unwrap_err();
        assert!(error.to_string().contains("directory with that name"), "{error}");
        let error = host.send_file(&source, "/proc/x/y", 0o755, sha256(b"flipped"), &|_| {}).await.unwrap_err();
        assert!(error.to_string().contains("directory cannot be created"), "{error}");
        for bad in ["relative", "/ends/with/", ""] {
            assert!(host.send_file(&source, bad, 0o755, sha256(b"flipped"), &|_| {}).await.is_err());
        }
    }
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn dials_what_listens_on_the_host() {
    for (host, _sshd) in hosts().await {
        for address in ["127.0.0.1", "localhost", "::1", "[::1]"] {
            let bare = address.trim_matches(['[', ']']);
            let Ok(listener) = tokio::net::TcpListener::bind((bare, 0)).await else {
                println!("skipped: cannot listen on {address}");
                continue;
            };
            let port = listener.local_addr().unwrap().port();
            tokio::spawn(async move {
                while let Ok((mut stream, _)) = listener.accept().await {
                    tokio::spawn(async move {
                        let (mut read, mut write) = stream.split();
                        let _ = tokio::io::copy(&mut read, &mut write).await;
                    });
                }
            });
            for round in 0..3u8 {
                let mut stream = host.dial(address, port, Duration::from_secs(10)).await.unwrap();
                stream.write_all(&[round; 5000]).await.unwrap();
                let mut back = [0; 5000];
                stream.read_exact(&mut back).await.unwrap();
                assert_eq!(back, [round; 5000]);
            }
        }
        assert_eq!(host.round_trips(), 0);
    }
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn paths_that_ssh_would_expand_are_used_as_they_are() {
    let sshd = Sshd::start("");
    for name in ["feature%2Fetcd", "100%", "%h", "${HOME} \"it's\" #1"] {
        let dir = sshd.path(name);
        std::fs::create_dir(&dir).unwrap();
        let copy = |file: &str| {
            std::fs::copy(sshd.path(file), dir.join(file)).unwrap();
            Some(dir.join(file))
        };
        let ssh = Ssh {
            identity_file: copy("user"),
            known_hosts_file: copy("known_hosts"),
            config_file: copy("ssh_config"),
            ..sshd.ssh()
        };
        // With a jump host, ssh passes the path of its configuration to a shell.
        let port = ssh.port.unwrap();
        let key = sshd.path("user");
        let known = sshd.path("known_hosts");
        let config = format!(
            "Host jump\nHostName 127.0.0.1\nPort {port}\nIdentityFile {}\nUserKnownHostsFile {}\nHost 127.0.0.1\nProxyJump jump\n",
            key.display(),
            known.display()
        );
        std::fs::write(dir.join("ssh_config"), config).unwrap();
        let connection = Connection::Ssh(ssh);
        let host = Host::connect(&connection, &dir.join(".quorate")).await.unwrap();
        let mut banner = [0; 4];
        let mut stream = host.dial("127.0.0.1", port, Duration::from_secs(10)).await.unwrap();
        stream.read_exact(&mut banner).await.unwrap();
        assert_eq!(&banner, b"SSH-", "{name}");

        std::fs::write(dir.join("ssh_config"), "NoSuchOption yes\n").unwrap();
        let error = Host::connect(&connection, &dir.join(".quorate")).await.err().unwrap().with_fixes();
        assert!(error.contains(name) && !error.contains("quorate-ssh-"), "{error}");
    }
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn closed_port_is_reported_as_refused() {
    for (host, _sshd) in hosts().await {
        let port = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        let reason = match host.dial("127.0.0.1", port, Duration::from_secs(10)).await {
            Err(error) => error.to_string(),
            Ok(mut stream) => {
                let error = stream.read_u8().await.unwrap_err();
                assert_eq!(error.kind(), std::io::ErrorKind::ConnectionRefused);
                error.to_string()
            }
        };
        assert!(reason.contains("refused") && reason.contains(&port.to_string()), "{reason}");
    }
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn host_and_user_keys_are_checked_and_the_fix_is_named() {
    let sshd = Sshd::start("");
    let connect_error = async |ssh: Ssh| match sshd.connect_as(ssh).await {
        Err(error @ HostError::Connect { .. }) => error.with_fixes(),
        Err(other) => panic!("{other}"),
        Ok(_) => panic!("connected"),
    };
    let empty = sshd.path("empty");
    std::fs::write(&empty, "").unwrap();
    let unknown = connect_error(Ssh { known_hosts_file: Some(empty), ..sshd.ssh() }).await;
    assert!(unknown.contains("host key is unknown") && unknown.contains("compare the key's fingerprint"), "{unknown}");

    let changed = sshd.path("changed");
    let other_key = std::fs::read_to_string(sshd.path("stranger.pub")).unwrap();
    let port = sshd.ssh().port.unwrap();
    std::fs::write(&changed, format!("[127.0.0.1]:{port} {other_key}")).unwrap();
    let changed = connect_error(Ssh { known_hosts_file: Some(changed), ..sshd.ssh() }).await;
    assert!(changed.contains("host key has changed") && changed.contains("ssh-keygen -R"), "{changed}");

    // If the user's ssh configuration accepts unknown hosts, so does quorate.
    for (checking, is_accepted) in [("no", true), ("accept-new", true), ("ask", false)] {
        let config = sshd.path("config");
        let text = format!("StrictHostKeyChecking {checking}\nUserKnownHostsFile {}\n", sshd.path("none").display());
        std::fs::write(&config, text).unwrap();
        let _ = std::fs::remove_file(sshd.path("none"));
        let ssh = Ssh { known_hosts_file: None, config_file: Some(config), ..sshd.ssh() };
        assert_eq!(sshd.connect_as(ssh).await.is_ok(), is_accepted, "{checking}");
    }

    let refused = connect_error(Ssh { identity_file: Some(sshd.path("stranger")), ..sshd.ssh() }).await;
    assert!(refused.contains("none of the offered keys") && refused.contains("authorized_keys"), "{refused}");

    let unresolved = connect_error(Ssh { destination: "no-such-host.invalid".into(), ..sshd.ssh() }).await;
    assert!(unresolved.contains("no-such-host.invalid") && unresolved.contains("do: correct the name"), "{unresolved}");

    let dash = connect_error(Ssh { destination: "-oProxyCommand=touch /tmp/pwned".into(), ..sshd.ssh() }).await;
    assert!(dash.contains("starts with a dash"), "{dash}");

    let free = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
    let closed = connect_error(Ssh { port: Some(free), ..sshd.ssh() }).await;
    assert!(closed.contains("nothing listens on that port"), "{closed}");
    assert_eq!(std::fs::read_dir(sshd.path("sockets")).unwrap().count(), 0, "no directory is left behind");
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn what_a_login_shell_prints_is_not_the_commands_output() {
    let noise = "echo 'Welcome to m1'; printf 'no newline'; echo 'be careful' >&2; eval \"$SSH_ORIGINAL_COMMAND\"";
    let sshd = Sshd::start(&format!("ForceCommand {noise}"));
    let host = sshd.connect().await;
    let output = host.run(&Command::new("sh", &["-c", "printf 'a\\0b'; echo c >&2"])).await.unwrap();
    assert_eq!((output.stdout.as_slice(), output.stderr.as_slice()), (&b"a\0b"[..], &b"c\n"[..]));
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn account_without_a_shell_is_an_access_error() {
    let sshd = Sshd::start("ForceCommand echo 'This account is currently not available.'; exit 1");
    let host = sshd.connect().await;
    let error = host.run(&Command::new("true", &[])).await.unwrap_err();
    assert!(matches!(error, HostError::Access { .. }), "{error}");
    assert!(error.to_string().contains("not available") && error.problem().joined_fix().contains("/bin/sh"), "{error}");
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn sudo_is_used_and_its_refusals_are_classified() {
    let bin = tempfile::tempdir().unwrap();
    let sshd = Sshd::start(&format!("SetEnv HOME=/ PATH={}:/usr/bin:/bin", bin.path().display()));
    let with_sudo = |text: &str| {
        use std::os::unix::fs::PermissionsExt;
        let file = bin.path().join("sudo");
        std::fs::write(&file, format!("#!/bin/sh\n{text}\n")).unwrap();
        std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o755)).unwrap();
    };
    let host = sshd.connect_as(Ssh { become_: Become::Sudo, ..sshd.ssh() }).await.unwrap();
    let command = Command::new("sh", &["-c", "echo \"by=$BY\""]);

    with_sudo(
        "echo 'sudo: unable to resolve host m1' >&2; [ \"$1 $2\" = '-n --' ] && shift 2 && BY=sudo exec env BY=sudo \"$@\"",
    );
    let output = host.run(&command).await.unwrap();
    assert_eq!((output.stdout.as_slice(), output.stderr.as_slice()), (&b"by=sudo\n"[..], &b""[..]));
    let output = host.run(&command.clone().privilege(Privilege::Login)).await.unwrap();
    assert_eq!(output.stdout, b"by=\n");

    with_sudo("echo 'sudo: a password is required' >&2; exit 1");
    let error = host.run(&command).await.unwrap_err().with_fixes();
    assert!(error.contains("sudo requires a password") && error.contains("NOPASSWD"), "{error}");
    // A command that fails by itself and mentions sudo is not a sudo refusal.
    let output = host
        .run(
            &Command::new("sh", &["-c", "echo 'sudo: a password is required' >&2; exit 1"]).privilege(Privilege::Login),
        )
        .await
        .unwrap();
    assert_eq!(output.status, Some(1));
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn killed_connection_stops_the_command_and_reconnects() {
    let sshd = Sshd::start("");
    let host = sshd.connect().await;
    let started = sshd.path("started");
    let text = "echo $$ > \"$1.part\"; mv \"$1.part\" \"$1\"; sleep 30";
    let command = Command::new("sh", &["-c", text, "sh", started.to_str().unwrap()]);
    let running = tokio::spawn({
        let host = host.clone();
        async move { host.run(&command).await }
    });
    wait_until("the command runs", || started.exists()).await;
    let masters = sshd.masters();
    assert_eq!(masters.len(), 1);
    assert!(std::process::Command::new("kill").args(["-9", &masters[0].to_string()]).status().unwrap().success());
    let error = tokio::time::timeout(Duration::from_secs(20), running).await.unwrap().unwrap().unwrap_err();
    assert!(matches!(error, HostError::Interrupted { .. }), "{error}");
    // No part of the command keeps running alongside the next action.
    let pid = std::fs::read_to_string(&started).unwrap();
    assert!(!Path::new(&format!("/proc/{}", pid.trim())).exists());
    assert!(host.run(&Command::new("true", &[])).await.unwrap().success(), "the connection was reestablished");
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn connection_lost_while_idle_is_reestablished() {
    let sshd = Sshd::start("");
    let host = sshd.connect().await;
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    host.dial("127.0.0.1", port, Duration::from_secs(10)).await.unwrap();
    sshd.end_sessions();
    wait_until("the master is gone", || sshd.masters().is_empty()).await;
    assert!(host.run(&Command::new("true", &[])).await.unwrap().success());
    sshd.end_sessions();
    wait_until("the master is gone", || sshd.masters().is_empty()).await;
    // With several concurrent commands, one reconnects and all continue.
    let all = (0..4).map(|_| async { host.run(&Command::new("true", &[])).await.unwrap().success() });
    assert!(futures_util::future::join_all(all).await.into_iter().all(|success| success));
    assert_eq!(sshd.masters().len(), 1);
    host.dial("127.0.0.1", port, Duration::from_secs(10)).await.unwrap();
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn reconnecting_gives_up_after_the_limit() {
    let sshd = Sshd::start("");
    let limit = Span::from_secs(4);
    let host = sshd.connect_as(Ssh { reconnect_for: limit, ..sshd.ssh() }).await.unwrap();
    sshd.end_sessions();
    drop(sshd);
    let started = Instant::now();
    let error = host.run(&Command::new("true", &[])).await.unwrap_err();
    assert!(
        matches!(error, HostError::Lost { .. }) && error.to_string().contains("could not reconnect within 4s"),
        "{error}"
    );
    let took = started.elapsed();
    assert!(took > limit.duration() / 2 && took < limit.duration() * 10, "{took:?}");
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn commands_are_serialized_if_the_host_allows_one_session() {
    let sshd = Sshd::start("MaxSessions 1");
    let host = sshd.connect().await;
    let mut running = tokio::task::JoinSet::new();
    for number in 0..12 {
        let host = host.clone();
        running.spawn(async move { host.run(&Command::new("echo", &[&format!("{number}")])).await.unwrap().stdout });
    }
    let seen: HashSet<Vec<u8>> = running.join_all().await.into_iter().collect();
    assert_eq!(seen.len(), 12);
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn connection_closes_with_its_last_clone() {
    let sshd = Sshd::start("");
    let host = sshd.connect().await;
    let clone = host.clone();
    host.close().await;
    assert!(clone.run(&Command::new("true", &[])).await.unwrap().success());
    drop(clone);
    wait_until("the master is gone", || sshd.masters().is_empty()).await;
    assert_eq!(std::fs::read_dir(sshd.path("sockets")).unwrap().count(), 0);
}

/// Not a real test: the next test starts and kills this.
#[tokio::test]
#[ignore = "started by a_killed_controller_leaves_no_connection_behind"]
async fn controller_that_is_killed() {
    let given = std::env::var("QUORATE_TEST_CONNECTION").unwrap();
    let (connection, sockets, ready): (Connection, String, String) = serde_json::from_str(&given).unwrap();
    let _host = Host::connect(&connection, Path::new(&sockets)).await.unwrap();
    std::fs::write(ready, "").unwrap();
    std::future::pending::<()>().await;
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn a_killed_controller_leaves_no_connection_behind() {
    let sshd = Sshd::start("");
    let ready = sshd.path("ready");
    let given = (Connection::Ssh(sshd.ssh()), sshd.path("sockets"), &ready);
    let mut controller = std::process::Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "host::tests::controller_that_is_killed", "--ignored"])
        .env("QUORATE_TEST_CONNECTION", serde_json::to_string(&given).unwrap())
        .stdout(std::process::Stdio::null())
        .spawn()
        .unwrap();
    wait_until("the controller is connected", || ready.exists()).await;
    assert_eq!(sshd.masters().len(), 1);
    controller.kill().unwrap();
    controller.wait().unwrap();
    let killed = Instant::now();
    wait_until("the master is gone", || sshd.masters().is_empty()).await;
    println!("the master of a killed controller was gone after {:?}", killed.elapsed());
    let leftovers = || std::fs::read_dir(sshd.path("sockets")).unwrap().count();
    assert_eq!(leftovers(), 1);
    drop(sshd.connect().await);
    assert_eq!(leftovers(), 0, "the next connection removes the leftovers");
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn an_idle_connection_stays_open() {
    let sshd = Sshd::start("");
    let host = sshd.connect().await;
    assert!(host.run(&Command::new("true", &[])).await.unwrap().success());
    // This is longer than the master outlives its controller.
    let idle = Instant::now() + Duration::from_secs(7);
    wait_until("seven idle seconds have passed", || sshd.masters().is_empty() || Instant::now() > idle).await;
    assert!(host.run(&Command::new("true", &[])).await.unwrap().success());
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn measures_connect_and_command_times() {
    let sshd = Sshd::start("");
    let started = Instant::now();
    let host = sshd.connect().await;
    let connected = started.elapsed();
    let rounds = 50;
    let started = Instant::now();
    for _ in 0..rounds {
        assert!(host.run(&Command::new("true", &[])).await.unwrap().success());
    }
    let command = started.elapsed() / rounds;
    println!("connect {connected:?}, a command {command:?}");
    assert_eq!(host.round_trips(), u64::from(rounds));
}
