//! Checks whether a host can reach a peer port.

use crate::host::Host;
use crate::runtime::response::run_script;
use crate::runtime::service::MARGIN;
use crate::runtime::{RuntimeError, scripts};

/// The result of one connection attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PortState {
    Open,
    /// The other host refused the connection: nothing listens there, or a firewall rejects it.
    Closed,
    /// The name does not resolve, there is no route, or nothing came back in time.
    Unreachable,
    /// The host has no program to try it with.
    Unknown,
}

pub(super) async fn probe_port(host: &Host, address: &str, port: &str) -> Result<PortState, RuntimeError> {
    Ok(match run_script(host, scripts::PROBE_PORT, &[address, port], MARGIN).await?.require("port")? {
        "open" => PortState::Open,
        "closed" => PortState::Closed,
        "unreachable" => PortState::Unreachable,
        _ => PortState::Unknown,
    })
}

/// A listener ends by itself after this many seconds, in case the controller dies.
const LISTEN_SECONDS: &str = "20";

/// A process that accepts connections on a port, and does nothing with them.
pub(crate) struct Listener {
    pid: String,
}

/// Starts a listener with the program `etcd`. Returns `None` if it cannot listen there.
pub(super) async fn listen(
    host: &Host,
    etcd: &str,
    address: &str,
    port: &str,
) -> Result<Option<Listener>, RuntimeError> {
    let response =
        run_script(host, scripts::LISTEN_PORT, &["start", etcd, address, port, LISTEN_SECONDS], MARGIN).await?;
    Ok(response.get("pid").map(|pid| Listener { pid: pid.to_owned() }))
}

pub(super) async fn stop_listening(host: &Host, listener: Listener) -> Result<(), RuntimeError> {
    run_script(host, scripts::LISTEN_PORT, &["stop", &listener.pid], MARGIN).await.map(drop)
}
