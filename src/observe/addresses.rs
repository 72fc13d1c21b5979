//! Finds which of two addresses a host has, and at which one a member listens.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use super::access::{self, Target};
use super::wal;
use crate::etcd::{Client, Dialer};
use crate::facts::inventory::{HostAddresses, MemberFacts, MovedData};
use crate::host::{Command, Host};
use crate::knowledge::Knowledge;
use crate::spec::model::{Cluster, Member};
use crate::units::MemberId;

const DEADLINE: Duration = Duration::from_secs(10);

/// Finds which of the two addresses the host has. Names are not resolved.
pub(crate) async fn on_host(host: &Host, live: &str, declared: &str) -> HostAddresses {
    /// Prints the interface of each address, or an empty line.
    const SCRIPT: &str = r#"PATH=$PATH:/usr/sbin:/sbin
for address in "$0" "$1"; do ip -o addr show to "$address" | { read -r _ name _; printf '%s\n' "$name"; }; done"#;
    if [live, declared].iter().any(|host| host.parse::<IpAddr>().is_err()) {
        return HostAddresses::Unknown;
    }
    let command = Command::new("sh", &["-c", SCRIPT, live, declared]).deadline(DEADLINE);
    let Ok(output) = host.run(&command).await else { return HostAddresses::Unknown };
    match String::from_utf8_lossy(&output.stdout).lines().collect::<Vec<_>>()[..] {
        [_, ""] => HostAddresses::Unknown,
        ["", _] => HostAddresses::OnlyDeclared,
        [of_live, of_declared] if of_live == of_declared => HostAddresses::BothOnOneInterface,
        [_, _] => HostAddresses::OnSeparateInterfaces,
        _ => HostAddresses::Unknown,
    }
}

/// Compares the log on the host with the leader's record. Returns `None` if the leader has none.
pub(crate) async fn moved_data(host: &Host, facts: &MemberFacts, id: MemberId, leader: &Client) -> Option<MovedData> {
    // The leader is asked first, because the log of a member that runs can only grow.
    let acknowledged = *leader.replicated_indexes().await.ok()?.get(&id)?;
    Some(match wal::log_end(host, &facts.data_dir).await {
        Some(end) if end.last >= acknowledged => MovedData::Current,
        Some(end) => MovedData::LacksEntries(acknowledged.0 - end.last.0),
        None => MovedData::Unreadable,
    })
}

/// Returns the addresses from which the host connects to these others. etcd requires a peer's certificate to name the source of
/// its connections, and a host with several addresses may use another than the one in its URL.
pub(crate) async fn source_addresses(host: &Host, others: &[String]) -> Vec<String> {
    const SCRIPT: &str = r#"PATH=$PATH:/usr/sbin:/sbin
for other; do
    address=$(getent ahosts -- "$other" | { read -r first _; printf '%s' "$first"; })
    ip -o route get "${address:-$other}"
done"#;
    let mut args = vec!["-c", SCRIPT, "sh"];
    args.extend(others.iter().map(String::as_str));
    let Ok(output) = host.run(&Command::new("sh", &args).deadline(DEADLINE)).await else { return Vec::new() };
    let routes = String::from_utf8_lossy(&output.stdout);
    let source =
        |route: &str| route.split_whitespace().skip_while(|word| *word != "src").nth(1)?.parse::<IpAddr>().ok();
    routes
        .lines()
        .filter_map(source)
        .filter(|address| !address.is_loopback())
        .map(|address| address.to_string())
        .collect()
}

/// Returns the addresses that the host no longer has, but from which it still has connections to these ports.
pub(super) async fn stale_sources(host: &Host, ports: &str) -> Vec<String> {
    const SCRIPT: &str = r#"PATH=$PATH:/usr/sbin:/sbin
command -v ip >/dev/null || exit
ss -tn state established | while read -r _ _ own other _; do
    case " $0 " in *" ${other##*:} "*) ;; *) continue ;; esac
    own=${own%:*}
    own=${own#\[}
    own=${own%\]}
    printf '%s\n' "${own#::ffff:}"
done | sort -u | while read -r own; do
    found=$(ip -o addr show to "$own") && [ -z "$found" ] && printf '%s\n' "$own"
done"#;
    let Ok(output) = host.run(&Command::new("sh", &["-c", SCRIPT, ports]).deadline(DEADLINE)).await else {
        return Vec::new();
    };
    let lines = String::from_utf8_lossy(&output.stdout);
    let addresses = lines.lines().filter_map(|line| line.parse::<IpAddr>().ok());
    addresses.filter(|address| !address.is_loopback()).map(|address| address.to_string()).collect()
}

/// Returns a client that finds the member at either address, for a run that moves it or may move it back.
pub(crate) fn following(
    (client, host): (&Client, &Host),
    (cluster, member, facts): (&Cluster, &Member, &MemberFacts),
    (from, to): (&str, &str),
    knowledge: &Knowledge,
) -> Client {
    let facts = access::as_dialed(cluster, member, facts);
    let Ok(grpc) = access::target(Some(&facts), "", member, knowledge) else { return client.clone() };
    let http = access::http_targets(Some(&facts), &cluster.settings, &grpc, member);
    // A member at a host name listens on all addresses.
    let to = if to.parse::<IpAddr>().is_ok() || host.dials_directly() { to } else { "127.0.0.1" };
    client.with_dialers(|index, old| match index.map_or(Some(&grpc), |index| http.get(index)) {
        Some(target) if target.address == from => either(old, host.clone(), target.clone(), to.to_owned()),
        _ => old,
    })
}

fn either(old: Dialer, host: Host, target: Target, to: String) -> Dialer {
    Arc::new(move || {
        let old = old.clone();
        let host = host.clone();
        let target = target.clone();
        let to = to.clone();
        Box::pin(async move {
            let pattern = listener_pattern(&target);
            let command =
                Command::new("grep", &["-qsE", &pattern, "/proc/net/tcp", "/proc/net/tcp6"]).deadline(DEADLINE);
            if host.run(&command).await.is_ok_and(|output| output.success()) {
                return old().await;
            }
            host.dial(&to, target.port, DEADLINE).await.map_err(super::endpoint::dial_error)
        })
    })
}

/// Matches a listening socket in `/proc/net/tcp`, which prints each four bytes of an address in the host's byte order.
fn listener_pattern(target: &Target) -> String {
    let bytes = match target.address.parse() {
        Ok(IpAddr::V4(address)) => address.octets().to_vec(),
        Ok(IpAddr::V6(address)) => address.octets().to_vec(),
        Err(_) => Vec::new(),
    };
    let reversed: Vec<u8> = bytes.chunks(4).flat_map(|word| word.iter().rev().copied()).collect();
    format!(": ({}|{}):{:04X} 0+:0000 0A ", hex::encode_upper(reversed), hex::encode_upper(bytes), target.port)
}
