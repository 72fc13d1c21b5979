//! Checks whether a host can reach a peer port.

use super::RuntimeError;
use super::response::run_script;
use super::scripts;
use super::service::MARGIN;
use crate::host::Host;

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
