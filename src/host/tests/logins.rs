//! Tests the ways in which users log in: other login shells, jump hosts, a busy sshd, and their own master.

use std::net::{TcpListener, TcpStream};
use std::path::PathBuf;
use std::process::{Child, Stdio};
use std::time::Duration;

use futures_util::future::join_all;
use tokio::io::AsyncReadExt as _;

use super::sshd::Sshd;
use super::{ECHO, HOSTILE, wait_until};
use crate::host::{Command, Host, HostError, NotConnected};
use crate::spec::model::{Connection, Ssh};
use crate::units::{Hinted as _, Span};

fn port_of(sshd: &Sshd) -> u16 {
    sshd.ssh().port.unwrap()
}

fn closed_port() -> u16 {
    TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port()
}

async fn failure_of(sshd: &Sshd, ssh: Ssh) -> NotConnected {
    Host::open(&Connection::Ssh(ssh), &sshd.path("sockets")).await.err().unwrap()
}

#[track_caller]
fn assert_failure(failure: &NotConnected, is_unanswered: bool, part: &str) {
    let text = failure.error.with_fixes();
    assert!(text.contains(part), "{text}");
    assert_eq!(failure.is_unanswered, is_unanswered, "{text}");
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn every_login_shell_passes_any_words() {
    let long_script = "echo 'it is' \"$1\" \\! # ünï\n".repeat(1000);
    let long_word = "x".repeat(20_000);
    let words = [HOSTILE, &[long_script.as_str(), long_word.as_str(), "\\c", "=ls", "+", ".", ":"][..]].concat();
    let expected = words.join("\0") + "\0";
    for shell in ["tcsh", "fish", "zsh"] {
        if std::process::Command::new(shell).arg("--version").output().is_err() {
            println!("skipped: {shell} is not installed");
            continue;
        }
        let sshd = Sshd::start(&format!("ForceCommand exec {shell} -c \"$SSH_ORIGINAL_COMMAND\""));
        let host = sshd.connect().await;
        let output = host.script(&ECHO, &words).await.unwrap();
        assert!(output.stdout == expected.as_bytes(), "{shell}: {}", String::from_utf8_lossy(&output.stderr));
        assert_eq!(host.script(&ECHO, &["a!"]).await.unwrap().stdout, b"a!\0", "{shell}");
        let output = host.run(&Command::new("sh", &["-c", "cat\nexit 3"]).stdin("input")).await.unwrap();
        assert_eq!((output.status, output.stdout.as_slice()), (Some(3), &b"input"[..]), "{shell}");
        let error = host.run(&Command::new("echo", &[&"\n".repeat(30_000)])).await.unwrap_err();
        assert!(matches!(error, HostError::Start { .. }), "{shell}: {error}");
    }
}

/// Has connections to 127.0.0.1 go through `proxy`, in which `jump` stands for this sshd. `options` override its settings.
fn route(sshd: &Sshd, proxy: &str, options: &str) {
    let config = format!(
        "Host jump\n{options}\nHostName 127.0.0.1\nPort {}\nIdentityFile {}\nUserKnownHostsFile {}\nHost 127.0.0.1\n{proxy}\n",
        port_of(sshd),
        sshd.path("user").display(),
        sshd.path("known_hosts").display(),
    );
    std::fs::write(sshd.path("ssh_config"), config).unwrap();
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn a_dead_host_is_told_from_a_dead_jump_host() {
    let sshd = Sshd::start("");
    // It accepts connections and never answers, which to ssh is the same as a host that drops packets.
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let silent_port = silent.local_addr().unwrap().port();
    route(&sshd, "ProxyJump jump", "");
    let timed_out = Ssh { port: Some(silent_port), connect_timeout: Span::from_secs(5), ..sshd.ssh() };
    assert_failure(&failure_of(&sshd, timed_out).await, true, "no response");
    route(&sshd, "ProxyJump jump", &format!("Port {silent_port}"));
    let impatient = Ssh { connect_timeout: Span::from_secs(1), ..sshd.ssh() };
    assert_failure(&failure_of(&sshd, impatient).await, false, "the jump host");

    let command = format!("ProxyCommand ssh -q -F {} -W %h:%p jump", sshd.path("ssh_config").display());
    for proxy in ["ProxyJump jump", command.as_str()] {
        route(&sshd, proxy, "");
        drop(sshd.connect().await);
        let refused = failure_of(&sshd, Ssh { port: Some(closed_port()), ..sshd.ssh() }).await;
        assert_failure(&refused, true, "cannot connect to this host: Connection refused");
        let denied = failure_of(&sshd, Ssh { identity_file: Some(sshd.path("stranger")), ..sshd.ssh() }).await;
        assert_failure(&denied, false, "none of the offered keys");

        for options in [format!("Port {}", closed_port()), "PubkeyAuthentication no".to_owned()] {
            route(&sshd, proxy, &options);
            assert_failure(&failure_of(&sshd, sshd.ssh()).await, false, "the login to the jump host");
        }
    }
}

/// Waits for the first denial in sshd's log, and counts them.
async fn denials(sshd: &Sshd) -> usize {
    let count = || std::fs::read_to_string(sshd.path("sshd_log")).unwrap().matches("by authenticating user").count();
    wait_until("sshd logs a denial", || count() > 0).await;
    count()
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn a_denied_login_is_not_repeated() {
    let sshd = Sshd::start("");
    std::fs::write(sshd.path("ssh_config"), "KexAlgorithms curve25519-sha256\n").unwrap();
    let stranger = Ssh { identity_file: Some(sshd.path("stranger")), ..sshd.ssh() };
    for failure in join_all((0..12).map(|_| failure_of(&sshd, stranger.clone()))).await {
        assert_failure(&failure, false, "none of the offered keys");
    }
    assert_eq!(denials(&sshd).await, 1);
    drop(sshd.connect().await);
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn a_jump_host_denies_one_login_for_all_hosts_behind_it() {
    for proxy in ["ProxyJump jump", "ProxyJump jump,127.0.0.2", "ProxyCommand ssh -q -F CONFIG jump nc %h %p"] {
        let sshd = Sshd::start("");
        let proxy = proxy.replace("CONFIG", &sshd.path("ssh_config").display().to_string());
        route(&sshd, &proxy, "PubkeyAuthentication no\nKexAlgorithms curve25519-sha256");
        let hosts = (0..5).map(|_| Ssh { port: Some(closed_port()), ..sshd.ssh() });
        for failure in join_all(hosts.map(|ssh| failure_of(&sshd, ssh))).await {
            assert_failure(&failure, false, "none of the offered keys");
        }
        assert_eq!(denials(&sshd).await, 1, "{proxy}");
    }
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn a_jump_host_that_does_not_forward_proves_nothing() {
    let sshd = Sshd::start("AllowTcpForwarding no");
    route(&sshd, "ProxyJump jump", "");
    assert_failure(&failure_of(&sshd, sshd.ssh()).await, false, "does not forward to this host");
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn a_dead_host_is_found_behind_a_shared_connection_to_the_jump_host() {
    let sshd = Sshd::start("");
    let master = Master::open(&sshd).await;
    route(&sshd, "ProxyJump jump", &format!("ControlPath {}", master.socket.display()));
    let failure = failure_of(&sshd, Ssh { port: Some(closed_port()), ..sshd.ssh() }).await;
    assert_failure(&failure, true, "Connection refused");
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn thirty_logins_stay_below_the_default_max_startups() {
    let sshd = Sshd::start("MaxStartups 10:30:100");
    // The default key exchange takes most of a login's processor time.
    std::fs::write(sshd.path("ssh_config"), "KexAlgorithms curve25519-sha256\n").unwrap();
    let logins = (0..30).map(|_| sshd.connect());
    assert_eq!(join_all(logins).await.len(), 30);
    let log = std::fs::read_to_string(sshd.path("sshd_log")).unwrap();
    assert!(!log.contains("drop connection"), "{log}");
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn a_dropped_login_is_tried_again() {
    let sshd = Sshd::start("MaxStartups 1");
    let log = || std::fs::read_to_string(sshd.path("sshd_log")).unwrap();
    // The fixture's own test connection has had the only place.
    wait_until("sshd is idle", || log().contains("Connection ")).await;
    let other_client = TcpStream::connect(("127.0.0.1", port_of(&sshd))).unwrap();
    let leave = async {
        wait_until("sshd drops a login", || log().contains("drop connection")).await;
        drop(other_client);
    };
    let (host, ()) = tokio::join!(sshd.connect(), leave);
    assert!(host.run(&Command::new("true", &[])).await.unwrap().success());
}

/// A master as a user would open it.
struct Master {
    process: Child,
    socket: PathBuf,
}

impl Master {
    async fn open(sshd: &Sshd) -> Self {
        let socket = sshd.path("own");
        std::fs::write(sshd.path("ssh_config"), format!("ControlPath {}\n", socket.display())).unwrap();
        let mut command = std::process::Command::new("ssh");
        command.args(["-M", "-N", "-o", "BatchMode=yes"]);
        command.arg("-o").arg(format!("UserKnownHostsFile={}", sshd.path("known_hosts").display()));
        command.arg("-F").arg(sshd.path("ssh_config"));
        command.arg("-i").arg(sshd.path("user"));
        command.arg("-p").arg(port_of(sshd).to_string());
        command.arg("127.0.0.1").stdin(Stdio::null()).stderr(Stdio::null());
        let master = Self { process: command.spawn().unwrap(), socket };
        wait_until("the master listens", || master.socket.exists()).await;
        master
    }
}

impl Drop for Master {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Its key is not accepted, so only a master gets in.
fn through_master(sshd: &Sshd) -> Ssh {
    Ssh { uses_master: true, identity_file: Some(sshd.path("stranger")), ..sshd.ssh() }
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn the_users_master_is_used_and_left_as_it_was() {
    let sshd = Sshd::start("");
    let _master = Master::open(&sshd).await;
    let own_dir = sshd.path("sockets").display().to_string();
    let has_forwards = || String::from_utf8_lossy(&std::fs::read("/proc/net/unix").unwrap()).contains(&own_dir);
    // The second round needs the master to have survived the first.
    for _ in 0..2 {
        let host = sshd.connect_as(through_master(&sshd)).await.unwrap();
        assert!(host.run(&Command::new("true", &[])).await.unwrap().success());
        let mut open = host.dial("127.0.0.1", port_of(&sshd), Duration::from_secs(10)).await.unwrap();
        assert_eq!(open.read_u8().await.unwrap(), b'S');
        let mut closed = host.dial("127.0.0.1", closed_port(), Duration::from_secs(10)).await.unwrap();
        let error = closed.read_u8().await.unwrap_err().to_string();
        assert!(error.contains("closed before the first byte"), "{error}");
        assert!(has_forwards());
        drop((open, closed, host));
        wait_until("the forwards are canceled", || !has_forwards()).await;
    }
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn prohibited_forwarding_is_recognized_through_the_users_master() {
    let sshd = Sshd::start("AllowTcpForwarding no");
    let _master = Master::open(&sshd).await;
    let host = sshd.connect_as(through_master(&sshd)).await.unwrap();
    let mut stream = host.dial("127.0.0.1", port_of(&sshd), Duration::from_secs(10)).await.unwrap();
    let error = stream.read_u8().await.unwrap_err().to_string();
    assert!(error.contains("does not allow forwarding"), "{error}");
}

#[tokio::test]
#[ignore = "needs sshd"]
async fn a_second_factor_leads_to_the_command_that_opens_a_master() {
    let sshd = Sshd::start("KbdInteractiveAuthentication yes\nAuthenticationMethods publickey,keyboard-interactive");
    assert_failure(&failure_of(&sshd, sshd.ssh()).await, false, "use_master = true");
    assert_failure(&failure_of(&sshd, through_master(&sshd)).await, false, "run `ssh -fN -o ControlMaster=auto");
    let dead = Ssh { port: Some(closed_port()), ..through_master(&sshd) };
    assert_failure(&failure_of(&sshd, dead).await, true, "nothing listens");
}
