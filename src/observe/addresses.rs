//! Finds which of two addresses a host has, and at which one a member listens.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use super::access::{self, Target};
use crate::etcd::{Client, Dialer};
use crate::facts::inventory::MemberFacts;
use crate::host::{Command, Host};
use crate::knowledge::Knowledge;
use crate::spec::model::{Cluster, Member};

const DEADLINE: Duration = Duration::from_secs(10);

/// Whether the host has the address `to` and not `from`. False if that is unknown.
pub(crate) async fn has_moved(host: &Host, from: &str, to: &str) -> bool {
    const SCRIPT: &str =
        r#"PATH=$PATH:/usr/sbin:/sbin; [ -z "$(ip -o addr show to "$0")" ] && [ -n "$(ip -o addr show to "$1")" ]"#;
    let are_addresses = [from, to].iter().all(|host| host.parse::<IpAddr>().is_ok());
    let command = Command::new("sh", &["-c", SCRIPT, from, to]).deadline(DEADLINE);
    are_addresses && host.run(&command).await.is_ok_and(|output| output.success())
}

/// Returns a client that finds the member at either address, for a run that moves it or may move it back.
pub(crate) fn following(
    (client, host): (&Client, &Host),
    (cluster, member, facts): (&Cluster, &Member, &MemberFacts),
    (from, to): (&str, &str),
    knowledge: &Knowledge,
) -> Client {
    let facts = access::as_dialed(cluster, facts);
    let Ok(grpc) = access::target(Some(&facts), "", member, knowledge) else { return client.clone() };
    let http = access::http_targets(Some(&facts), &cluster.settings, &grpc, member);
    // A member at a host name listens on all addresses.
    let to = if to.parse::<IpAddr>().is_ok() { to } else { "127.0.0.1" };
    client.with_dialers(|index, old| match index.map_or(Some(&grpc), |index| http.get(index)) {
        Some(target) if target.address == from => either(old, host.clone(), target.clone(), to.to_owned()),
        _ => old,
    })
}

fn either(old: Dialer, host: Host, target: Target, to: String) -> Dialer {
    Arc::new(move || {
        let (old, host, target, to) = (old.clone(), host.clone(), target.clone(), to.clone());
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
