//! What the commands that run as a service share.

use std::net::SocketAddr;

use crate::units::{Span, SpanError};
use crate::view::{Style, Terminal, TerminalKind};

/// Parses the interval of a service. The minimum keeps it from overloading a host.
pub(super) fn parse_interval(text: &str) -> Result<Span, String> {
    const MIN_INTERVAL: Span = Span::from_secs(1);
    let interval: Span = text.parse().map_err(|error: SpanError| error.to_string())?;
    if interval < MIN_INTERVAL { Err(format!("must be at least {MIN_INTERVAL}")) } else { Ok(interval) }
}

pub(super) fn parse_listen_address(text: &str) -> Result<SocketAddr, String> {
    // As in Prometheus exporters, a bare port means all addresses. The IPv6 wildcard also accepts IPv4.
    let address = match text.strip_prefix("localhost:") {
        Some(port) => format!("127.0.0.1:{port}"),
        None if text.starts_with(':') => format!("[::]{text}"),
        None => text.to_owned(),
    };
    address.parse().map_err(|_| "expected an address and a port, such as 127.0.0.1:9799 or :9799".to_owned())
}

pub(super) fn log_style(terminal: &Terminal) -> Style {
    match terminal.kind {
        TerminalKind::Live => terminal.style,
        TerminalKind::Lines => terminal.style.unwrapped(),
    }
}
