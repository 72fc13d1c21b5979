//! Ends the connections of a member's clients.

use std::time::Duration;

use crate::host::Host;
use crate::runtime::response::run_script;
use crate::runtime::{RuntimeError, scripts};

const DEADLINE: Duration = Duration::from_secs(10);

/// Resets the connections that a process has accepted on these ports, as far as the host can.
pub(crate) async fn drop_clients(host: &Host, pid: u32, ports: &[u16]) -> Result<(), RuntimeError> {
    let mut args = vec![pid.to_string()];
    args.extend(ports.iter().map(u16::to_string));
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    run_script(host, scripts::DROP_CLIENTS, &args, DEADLINE).await.map(drop)
}
